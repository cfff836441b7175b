#include "broker/process/node_dirs.h"

#include "broker/process/refuse.h"
#include "broker/storage/disks/log_dir.h"
#include "broker/storage/log/checkpoint.h"
#include "common/str.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define META_BYTES_MAX 65536

static bool explain_dir(const char *path, enum err err)
{
    if (err == ERR_IN_USE) return refuse_start("the data in %s is in use by another process: stop it, or choose other log.dirs", path);
    if (err == ERR_EXISTS)
        return refuse_start("cannot make the directory %s: a file is in the way: remove it, or choose other log.dirs", path);
    if (err == ERR_NO_SPACE) return refuse_start("there is no space left for %s: free some, or choose other log.dirs", path);
    if (getenv("STATE_DIRECTORY")) /* set by systemd, whose sandbox makes all other directories read-only */
        return refuse_start("cannot use the directory %s: %s: make it writable for the user of the service, and name it in "
                            "ReadWritePaths= of the unit (systemctl edit skiff)",
                            path, err_text(err));
    return refuse_start("cannot use the directory %s: %s: make it writable, or choose other log.dirs", path, err_text(err));
}

/* ---- Kafka's own directories --------------------------------------------------------------------------------------- */

/* Counts directories named "TOPIC-PARTITION". The one that Kafka's tool makes for its metadata does not count: it has no records of
 * clients. */
static void count_partition(void *context, const char *name, bool is_directory)
{
    size_t *count = context;
    const char *dash = strrchr(name, '-');
    int64_t partition = 0;
    if (is_directory && dash && dash > name && str_parse_i64(slice_str(dash + 1), &partition) && strcmp(name, "__cluster_metadata-0") != 0)
        ++*count;
}

bool node_dirs_read_meta(struct env *env, const char *path, struct log_dir_meta *meta)
{
    struct buf *text = NULL;
    if (file_read_wait(env, path, CHECKPOINT_META, META_BYTES_MAX, &text) != ERR_OK) return false;
    bool is_good = log_dir_meta_parse(meta, buf_slice(text));
    buf_unref(text);
    return is_good;
}

/* Takes the cluster's id from a directory that Kafka's tool has formatted. A directory that one of our nodes has used also has a broker
 * epoch. */
static bool take_given_id(struct node_dirs *dirs, struct env *env, const char *path)
{
    struct log_dir_meta meta;
    size_t partitions = 0;
    if (!node_dirs_read_meta(env, path, &meta) || !meta.cluster_id[0] || meta.broker_epoch >= 0 || meta.has_inventory) return true;
    if (env_list(env, path, count_partition, &partitions) != ERR_OK) return true; /* opening it later will say what is wrong */
    if (partitions > 0)
        return refuse_start("%s has %zu partitions of an Apache Kafka broker: take them over with `skiff adopt`, or choose other log.dirs",
                            path, partitions);
    struct uuid id = uuid_of_name(slice_str(meta.cluster_id));
    memcpy(dirs->given_cluster_name, meta.cluster_id, sizeof dirs->given_cluster_name);
    if (uuid_is_zero(dirs->given_cluster_id)) dirs->given_cluster_id = id;
    if (uuid_equal(dirs->given_cluster_id, id)) return true;
    return refuse_start("%s is formatted for cluster %s, another of the log.dirs for another one: format all with one id", path,
                        meta.cluster_id);
}

static bool check_no_migration(const char *path)
{
    char adopting[PATH_BYTES_MAX + 32], exporting[PATH_BYTES_MAX + 32];
    (void)snprintf(adopting, sizeof adopting, "%s/" NODE_DIRS_ADOPTING, path);
    (void)snprintf(exporting, sizeof exporting, "%s/" NODE_DIRS_EXPORTING, path);
    const char *command = access(adopting, F_OK) == 0 ? "adopt" : access(exporting, F_OK) == 0 ? "export-kafka" : NULL;
    return !command || refuse_start("`skiff %s` has not finished in %s: run it again, as before", command, path);
}

/* Writes the file where no broker will. Only Kafka's tool needs it, so a node also starts without. */
static void take_formatted_id(struct node_dirs *dirs, struct env *env, const struct config *config)
{
    char path[PATH_BYTES_MAX];
    struct log_dir_meta meta;
    (void)snprintf(path, sizeof path, "%.*s", (int)(strlen(dirs->controller) - strlen("/controller")), dirs->controller);
    if (node_dirs_read_meta(env, path, &meta)) {
        dirs->formatted_id = meta.directory_id;
        return;
    }
    bool is_of_broker = config_has_role(config, "broker") && config->values[CONFIG_METADATA_LOG_DIR].text.n == 0;
    if (is_of_broker || !config_has_role(config, "controller")) return;
    meta = (struct log_dir_meta){.node_id = config_node_id(config), .broker_epoch = -1};
    meta.directory_id = env_random_uuid(env);
    LOCAL_WRITER(w, 256);
    log_dir_meta_write(&meta, &w);
    if (file_replace_wait(env, path, CHECKPOINT_META, writer_slice(&w)) == ERR_OK) dirs->formatted_id = meta.directory_id;
}

/* ---- all of them --------------------------------------------------------------------------------------------------- */

typedef enum err make_dir_fn(struct env *env, const char *path);

/* Whether the directory could be made and written: the nearest part of the path that exists must be a writable directory. */
static enum err pretend_mkdir(struct env *, const char *path)
{
    char part[PATH_BYTES_MAX];
    struct stat status;
    (void)snprintf(part, sizeof part, "%s", path);
    while (stat(*part ? part : "/", &status) != 0) {
        char *slash = strrchr(part, '/');
        if (!slash || (errno != ENOENT && errno != ENOTDIR)) return errno == EACCES ? ERR_DENIED : ERR_IO;
        *slash = '\0';
    }
    if (!S_ISDIR(status.st_mode)) return ERR_EXISTS;
    return access(*part ? part : "/", W_OK | X_OK) == 0 ? ERR_OK : ERR_DENIED;
}

static bool prepare(struct node_dirs *dirs, struct env *env, const struct config *config, struct slice dir, make_dir_fn *make_dir)
{
    char path[PATH_BYTES_MAX], reason[CONFIG_LINE_MAX];
    (void)snprintf(path, sizeof path, "%.*s", SLICE_ARG(dir));
    enum err err = make_dir(env, path);
    if (err) return explain_dir(path, err);
    if (log_dir_check(env, path, config_node_id(config), reason, sizeof reason)) return refuse_start("%s", reason);
    return check_no_migration(path) && take_given_id(dirs, env, path);
}

/* Whether the directory cannot be used, and the broker will go on without it. */
static bool is_left_to_broker(struct env *env, const struct config *config, struct slice dir)
{
    char path[PATH_BYTES_MAX], reason[CONFIG_LINE_MAX];
    (void)snprintf(path, sizeof path, "%.*s", SLICE_ARG(dir));
    enum err err = env_mkdir(env, path);
    if (!log_dir_is_disk_error(err ? err : log_dir_check(env, path, config_node_id(config), reason, sizeof reason))) return false;
    for (struct slice rest = config_log_dirs(config), other; str_split(&rest, ',', &other);) {
        (void)snprintf(path, sizeof path, "%.*s", SLICE_ARG(str_trim(other)));
        if (log_dir_has_served(env, path, config_node_id(config))) return true;
    }
    return false;
}

static bool prepare_each_dir(struct node_dirs *dirs, struct env *env, const struct config *config, make_dir_fn *make_dir)
{
    const char *own = config_text(config, CONFIG_METADATA_LOG_DIR);
    struct slice rest = config_log_dirs(config), dir, metadata = own && *own ? str_trim(slice_str(own)) : SLICE_NULL;
    bool is_broker = config_has_role(config, "broker");
    *dirs = (struct node_dirs){.given_cluster_id = {{0}}};
    if (!slice_is_null(metadata) && !prepare(dirs, env, config, metadata, make_dir)) return false;
    /* A node that is only a controller needs just one directory. */
    while ((is_broker || slice_is_null(metadata)) && str_split(&rest, ',', &dir)) {
        dir = str_trim(dir);
        if (dir.n == 0) continue;
        if (make_dir == env_mkdir && !slice_is_null(metadata) && is_left_to_broker(env, config, dir)) continue;
        if (slice_is_null(metadata)) metadata = dir;
        if (!prepare(dirs, env, config, dir, make_dir)) return false;
    }
    (void)snprintf(dirs->controller, sizeof dirs->controller, "%.*s/controller", SLICE_ARG(metadata));
    enum err err = make_dir(env, dirs->controller);
    return err ? explain_dir(dirs->controller, err) : true;
}

bool node_dirs_prepare(struct node_dirs *dirs, struct env *env, const struct config *config)
{
    char lock[PATH_BYTES_MAX + 8];
    if (!prepare_each_dir(dirs, env, config, env_mkdir)) return false;
    (void)snprintf(lock, sizeof lock, "%s/.lock", dirs->controller);
    enum err err = env_lock_file(env, lock);
    if (!err) take_formatted_id(dirs, env, config);
    return err ? explain_dir(dirs->controller, err) : true;
}

bool node_dirs_check(struct node_dirs *dirs, struct env *env, const struct config *config)
{
    return prepare_each_dir(dirs, env, config, pretend_mkdir);
}
