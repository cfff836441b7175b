#include "broker/process/cluster_id_file.h"

#include "broker/process/refuse.h"
#include "broker/storage/log/checkpoint.h"
#include "common/str.h"

#include <errno.h>
#include <stdio.h>

bool cluster_id_file_read(const struct config *config, struct uuid *id)
{
    const char *path = config_text(config, CONFIG_CLUSTER_ID_FILE);
    char line[64] = "";
    *id = UUID_ZERO;
    if (!*path) return true;
    if (*path != '/') return refuse_start("cluster.id.file=%s: give an absolute path", path);
    FILE *file = fopen(path, "re");
    if (!file) return errno == ENOENT || refuse_start("cluster.id.file: cannot read %s: %s", path, strerror(errno));
    bool has_id = fgets(line, sizeof line, file) && uuid_parse(str_trim(slice_str(line)), id);
    (void)fclose(file);
    return has_id || refuse_start("cluster.id.file: %s has no cluster id: remove it, and the node writes it again", path);
}

void cluster_id_file_write(struct env *env, const struct config *config, struct uuid id)
{
    const char *path = config_text(config, CONFIG_CLUSTER_ID_FILE);
    char directory[PATH_BYTES_MAX], text[UUID_TEXT_SIZE];
    if (!*path) return;
    const char *name = strrchr(path, '/') + 1;
    (void)snprintf(directory, sizeof directory, "%.*s", (int)(name - path), path);
    uuid_text(id, text);
    text[UUID_TEXT_SIZE - 1] = '\n';
    enum err err = file_replace_wait(env, directory, name, slice_make(text, sizeof text));
    if (err)
        log_line(env_logger(env), LOG_WARN, "config", "cluster.id.file: cannot write %s: %s. So a missing volume would not be noticed",
                 path, err_text(err));
}

void cluster_id_file_explain(const struct config *config, struct uuid noted, const char *directory,
                             char reason[static CLUSTER_ID_REASON_MAX])
{
    char id[UUID_TEXT_SIZE];
    uuid_text(noted, id);
    (void)snprintf(reason, CLUSTER_ID_REASON_MAX,
                   "this node belongs to cluster %s, whose data is not in %.300s: mount its volume. To begin a new cluster instead, remove "
                   "%.300s",
                   id, directory, config_text(config, CONFIG_CLUSTER_ID_FILE));
}
