/* The directories of a stopped node, of Kafka or of Skiff: whether they are ready to change hands. */
#include "broker/cli/migrate/kraft_log.h"
#include "broker/cli/migrate/migration_internal.h"
#include "broker/storage/log/log.h"
#include "common/mutant.h"
#include "common/str.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/* ---- opening ---- */

static void add_surveyed_dir(struct migration *migration, struct slice path, bool has_logs)
{
    struct stat status, other;
    const char *text = (const char *)arena_printf(&migration->arena, "%.*s", SLICE_ARG(path)).p;
    bool is_there = stat(text, &status) == 0;
    for (size_t i = 0; is_there && i < migration->dir_count; i++) {
        if (stat(migration->dirs[i].path, &other) != 0 || other.st_dev != status.st_dev || other.st_ino != status.st_ino) continue;
        migration->dirs[i].has_logs |= has_logs;
        return;
    }
    if (migration->dir_count <= LOG_DIRS_MAX)
        migration->dirs[migration->dir_count++] = (struct migrated_dir){.path = text, .has_logs = has_logs, .lock = -1};
}

/* Skiff locks with flock() and Kafka with fcntl(). A dry run makes no file, and keeps no node from starting. Returns 0 or an errno. */
static int lock_surveyed_dir(struct migration *migration, struct migrated_dir *dir, const char *folder)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET}, found = lock;
    int fd = open(folder_join(&migration->arena, folder, ".lock"), O_RDWR | O_CLOEXEC | (migration->is_dry || !dir ? 0 : O_CREAT), 0640);
    if (fd < 0) return errno == ENOENT ? 0 : errno;
    bool is_free = fcntl(fd, F_GETLK, &found) == 0 && found.l_type == F_UNLCK && flock(fd, LOCK_EX | LOCK_NB) == 0;
    if (is_free && dir && !migration->is_dry) {
        (void)fcntl(fd, F_SETLK, &lock); /* fails on NFS, where the first lock counts for both */
        dir->lock = fd;
    } else {
        close(fd);
    }
    return is_free ? 0 : EWOULDBLOCK;
}

/* A broker that has come from ZooKeeper keeps version 0 of the file, in which node.id is broker.id. */
static bool read_surveyed_meta(struct migration *migration, struct migrated_dir *dir)
{
    struct buf *file = NULL;
    if (file_read_wait(migration->env, dir->path, CHECKPOINT_META, SMALL_FILE_BYTES_MAX, &file)) return false;
    bool has_kraft = folder_has(migration->dirs[0].path, KRAFT_FOLDER);
    LOCAL_WRITER(text, file->size + 1);
    for (struct slice rest = buf_slice(file), line, key; str_split(&rest, '\n', &line);) {
        struct slice value = line;
        (void)str_split(&value, '=', &key);
        if (has_kraft && slice_equal_str(str_trim(line), "version=0")) continue;
        writer_bytes(&text, slice_equal_str(key, "broker.id") ? arena_printf(&migration->arena, "node.id=%.*s", SLICE_ARG(value)) : line);
        writer_u8(&text, '\n');
    }
    bool is_read = log_dir_meta_parse(&dir->meta, writer_slice(&text));
    buf_unref(file);
    return is_read;
}

static bool open_surveyed_dir(struct migration *migration, struct migrated_dir *dir)
{
    struct findings *findings = &migration->findings;
    struct stat status;
    if (stat(dir->path, &status) != 0)
        return findings_refuse(findings, "%s: %s: give the config with which the node ran", dir->path, strerror(errno));
    /* A mounted folder often belongs to a user of the host and is open to all, so the node's own file says who the node runs as. */
    struct stat of_meta;
    if (stat(folder_join(&migration->arena, dir->path, CHECKPOINT_META), &of_meta) == 0) status = of_meta;
    if (status.st_uid != geteuid() && !migration->is_dry)
        return findings_refuse(findings, "%s belongs to user %u, whose node could not use files of yours: run this with sudo -u '#%u'",
                               dir->path, status.st_uid, status.st_uid);
    int error = lock_surveyed_dir(migration, dir, dir->path);
    if (!error) error = lock_surveyed_dir(migration, NULL, folder_join(&migration->arena, dir->path, "controller"));
    if (error) {
        findings_refuse(findings, "%s: %s", dir->path, error == EWOULDBLOCK ? "a node runs there: stop it" : strerror(error));
        /* Kafka's files are only read, so a dry run can find the other refusals before anything is stopped. */
        if (!migration->is_dry || !migration->direction->is_from_kafka) return false;
    }
    if (!read_surveyed_meta(migration, dir)) {
        /* Skiff writes none where a broker keeps only its copy of the metadata. */
        if (dir->has_logs || config_has_role(&migration->config, "controller") || folder_has(dir->path, CHECKPOINT_META))
            return findings_refuse(
                findings, "%s has no " CHECKPOINT_META " of version 1. A cluster with ZooKeeper must move to KRaft first", dir->path);
        dir->meta = (struct log_dir_meta){.node_id = migration->raft.node_id, .broker_epoch = -1};
        dir->meta.directory_id = env_random_uuid(migration->env);
    }
    if (uuid_is_zero(dir->meta.directory_id))
        return findings_refuse(findings, "%s has no directory.id: start Kafka 3.9 or newer on it once", dir->path);
    return dir->meta.node_id == migration->raft.node_id || findings_refuse(findings, "%s belongs to node %d, and the config to node %d",
                                                                           dir->path, dir->meta.node_id, migration->raft.node_id);
}

bool survey_open_dirs(struct migration *migration)
{
    struct slice rest = config_log_dirs(&migration->config), logs = rest,
                 path = str_trim(migration->config.values[CONFIG_METADATA_LOG_DIR].text);
    while (path.n == 0 && str_split(&rest, ',', &path)) path = str_trim(path);
    add_surveyed_dir(migration, path, false);
    while (config_has_role(&migration->config, "broker") && str_split(&logs, ',', &path))
        if (str_trim(path).n > 0) add_surveyed_dir(migration, str_trim(path), true);
    for (size_t i = 0; i < migration->dir_count; i++)
        if (!open_surveyed_dir(migration, &migration->dirs[i])) return false;
    return true;
}

void survey_close_dirs(struct migration *migration)
{
    for (size_t i = 0; i < migration->dir_count; i++)
        if (migration->dirs[i].lock >= 0) close(migration->dirs[i].lock);
}

/* ---- partitions ---- */

/* NULL: this node has no such replica. */
static const struct image_topic *topic_of_replica(const struct migration *migration, struct slice name, int32_t partition)
{
    const struct image_topic *topic = image_topic_by_name(&migration->image, name);
    bool is_here = topic && partition < topic->partition_count &&
                   node_ids_contain(image_replicas(&topic->partitions[partition]), migration->raft.node_id);
    return is_here ? topic : NULL;
}

static enum err visit_surveyed_log(struct migration *migration, const struct migrated_dir *dir, const char *name,
                                   enum err (*visit)(struct migration *migration, const struct surveyed_log *log))
{
    struct slice topic;
    int32_t partition = 0;
    if (!plog_parse_name(slice_str(name), &topic, &partition) || slice_equal_str(topic, "__cluster_metadata")) return ERR_OK;
    struct arena_mark mark = arena_mark(&migration->arena);
    struct surveyed_log log = {folder_join(&migration->arena, dir->path, name), topic_of_replica(migration, topic, partition), {0}};
    enum err err = folder_list(migration->env, &migration->arena, log.path, &log.files);
    if (!err) err = visit(migration, &log);
    if (err) findings_refuse(&migration->findings, "%s: %s", log.path, err_text(err));
    arena_rewind(&migration->arena, mark);
    return err;
}

enum err survey_each_log(struct migration *migration, enum err (*visit)(struct migration *migration, const struct surveyed_log *log))
{
    enum err err = ERR_OK;
    for (const struct migrated_dir *dir = migration->dirs; !err && dir < migration->dirs + migration->dir_count; dir++) {
        struct folder folder = {0};
        if (dir->has_logs) err = folder_list(migration->env, &migration->arena, dir->path, &folder);
        if (err) findings_refuse(&migration->findings, "%s: %s", dir->path, err_text(err));
        for (size_t i = 0; !err && i < folder.count; i++)
            if (folder.entries[i].is_directory) err = visit_surveyed_log(migration, dir, folder.entries[i].name, visit);
    }
    return err;
}

/* Both programs set a log aside that has the id of another topic. Without any id they would do that to one that is needed. */
static enum err check_surveyed_log(struct migration *migration, const struct surveyed_log *log)
{
    struct buf *text = NULL;
    struct uuid id = UUID_ZERO;
    bool has_id = !file_read_wait(migration->env, log->path, CHECKPOINT_PARTITION, SMALL_FILE_BYTES_MAX, &text) &&
                  partition_metadata_parse(buf_slice(text), &id);
    buf_unref(text);
    if (log->topic && !has_id)
        findings_refuse(&migration->findings, "%s has no topic id in " CHECKPOINT_PARTITION ": start %s once more", log->path,
                        migration->direction->from);
    else if (!log->topic || !uuid_equal(id, log->topic->id))
        findings_remark(&migration->findings, "%s is no replica of this node any more, and will be set aside", log->path);
    for (size_t i = 0; i < log->files.count; i++)
        if (plog_is_unfinished_work(log->files.entries[i].name))
            findings_refuse(&migration->findings, "%s/%s is left from a compaction or a repair: start %s once more, and let it finish that",
                            log->path, log->files.entries[i].name, migration->direction->from);
    return ERR_OK;
}

struct checkpoint_survey {
    struct migration *migration;
    const struct migrated_dir *dir;
};

/* The other program would make an empty log in its place, and count it as in sync. */
static void check_log_is_there(void *context, struct slice topic, int32_t partition, int64_t offset)
{
    const struct checkpoint_survey *survey = context;
    struct migration *migration = survey->migration;
    const char *name = (const char *)arena_printf(&migration->arena, "%.*s-%d", SLICE_ARG(topic), partition).p;
    if (offset == 0 || !topic_of_replica(migration, topic, partition)) return;
    for (size_t i = 0; i < migration->dir_count; i++)
        if (folder_has(migration->dirs[i].path, name)) return;
    findings_refuse(&migration->findings, "%s/%s had records up to offset %" PRId64 ", and is gone: bring it back, or let %s refill it",
                    survey->dir->path, name, offset, migration->direction->from);
}

/* ---- a log directory ---- */

/* The broker epoch in Kafka's mark of a clean stop, {"version":0,"brokerEpoch":N}; -1: it has none. */
static int64_t parse_marked_epoch(struct slice mark)
{
    const char key[] = "\"brokerEpoch\":";
    const uint8_t *at = memmem(mark.p, mark.n, key, strlen(key));
    struct slice rest = at ? slice_make(at + strlen(key), (size_t)(mark.p + mark.n - at) - strlen(key)) : SLICE_NULL, number;
    int64_t epoch = -1;
    return str_split(&rest, '}', &number) && str_parse_i64(str_trim(number), &epoch) ? epoch : -1;
}

static void check_dir_is_current(struct migration *migration, const struct migrated_dir *dir, const struct image_broker *broker)
{
    struct buf *mark = NULL;
    const char *from = migration->direction->from;
    if (file_read_wait(migration->env, dir->path, CHECKPOINT_CLEAN_SHUTDOWN, SMALL_FILE_BYTES_MAX, &mark) ||
        !uuid_is_zero(dir->meta.journal_id)) {
        findings_refuse(&migration->findings, "%s was not closed cleanly: let %s run on it, stop it with SIGTERM, and wait until it exits",
                        dir->path, from);
    } else if (broker) {
        int64_t epoch = parse_marked_epoch(buf_slice(mark));
        if (epoch < 0 && !migration->direction->is_from_kafka) epoch = dir->meta.broker_epoch;
        if (epoch < broker->unfenced_epoch || epoch > broker->epoch)
            findings_refuse(&migration->findings,
                            "%s was closed in broker epoch %" PRId64 ", but the metadata has %" PRId64
                            ", so one of them is outdated: run the whole "
                            "cluster with %s once more, and begin again",
                            dir->path, epoch, broker->epoch, from);
    }
    buf_unref(mark);
}

static void check_log_dir(struct migration *migration, const struct migrated_dir *dir, const struct image_broker *broker)
{
    struct checkpoint_survey survey = {migration, dir};
    struct folder folder;
    struct buf *text = NULL;
    if (!migration->is_resumed && !MUTANT("cli_migrate_takes_unclean_stop")) check_dir_is_current(migration, dir, broker);
    if (dir->meta.more_shards > 0 || dir->meta.is_resharding)
        findings_refuse(&migration->findings, "%s is divided among shards: start and stop the node once with num.shards=1", dir->path);
    if (!file_read_wait(migration->env, dir->path, CHECKPOINT_RECOVERY_POINT, SMALL_FILE_BYTES_MAX, &text) && text->size > 0 &&
        !offset_checkpoint_parse(buf_slice(text), check_log_is_there, &survey))
        findings_refuse(&migration->findings, "%s/" CHECKPOINT_RECOVERY_POINT " is damaged", dir->path);
    buf_unref(text);
    if (folder_list(migration->env, &migration->arena, dir->path, &folder)) return; /* survey_each_log() says that */
    for (size_t i = 0; i < folder.count; i++)
        if (str_ends_with(folder.entries[i].name, "-future"))
            findings_refuse(&migration->findings, "%s/%s is being moved between directories: let %s finish that", dir->path,
                            folder.entries[i].name, migration->direction->from);
}

static void check_registered_dirs(struct migration *migration, const struct image_broker *broker)
{
    for (uint32_t k = 0; k < broker->directory_count; k++) {
        char id[UUID_TEXT_SIZE];
        bool is_found = false;
        for (size_t i = 0; i < migration->dir_count; i++)
            is_found |= migration->dirs[i].has_logs && uuid_equal(migration->dirs[i].meta.directory_id, broker->directories[k]);
        uuid_text(broker->directories[k], id);
        if (!is_found)
            findings_refuse(&migration->findings, "broker %d ran with the log directory %s, which is not in log.dirs", broker->id, id);
    }
}

void survey_check_broker(struct migration *migration)
{
    const struct image_broker *broker = image_broker_get(&migration->image, migration->raft.node_id);
    for (const struct migrated_dir *dir = migration->dirs; dir < migration->dirs + migration->dir_count; dir++) {
        if (dir->meta.cluster_id[0] && strcmp(dir->meta.cluster_id, migration->image.cluster_id) != 0) {
            findings_refuse(&migration->findings, "%s belongs to cluster %s, and the files to %s", dir->path, dir->meta.cluster_id,
                            migration->image.cluster_id);
            return;
        }
        if (dir->has_logs) check_log_dir(migration, dir, broker);
    }
    if (broker && config_has_role(&migration->config, "broker")) check_registered_dirs(migration, broker);
    (void)survey_each_log(migration, check_surveyed_log);
}
