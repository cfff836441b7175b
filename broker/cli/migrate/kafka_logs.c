/* The partitions of a Kafka broker: what Skiff cannot serve, and what it must know of the rest. */
#include "broker/cli/migrate/migration_internal.h"
#include "broker/cli/reader/coordinator_record.h"
#include "broker/storage/log/epoch_cache.h"
#include "broker/storage/log/log_clean.h"
#include "broker/storage/log/removal.h"
#include "common/checked.h"
#include "common/str.h"
#include "proto/records/record_batch.h"

#define OPENED_BYTES_MAX ((size_t)256 << 20)

/* The records of a coordinator's partition that Skiff cannot read and that no later record has replaced. */
struct coordinator_scan {
    struct migration *migration;
    enum coordinator_topic topic;
    struct map foreign; /* key -> struct slice, the same key */
};

static void scan_coordinator_record(struct coordinator_scan *scan, const struct record *record)
{
    struct coordinator_record decoded;
    if (slice_is_null(record->key)) return;
    bool is_foreign = coordinator_record_init(&decoded, scan->topic, record->key, record->value) && !slice_is_null(record->value);
    coordinator_record_deinit(&decoded);
    if (!is_foreign) {
        (void)map_remove(&scan->foreign, record->key);
    } else if (!map_get(&scan->foreign, record->key)) {
        struct slice *key = arena_alloc(&scan->migration->arena, sizeof *key);
        *key = arena_copy(&scan->migration->arena, record->key);
        map_put(&scan->foreign, *key, key);
    }
}

static enum err scan_coordinator_batch(struct coordinator_scan *scan, const struct record_batch *batch)
{
    struct record_iterator records;
    struct record record;
    if (record_batch_is_control(batch)) return ERR_OK;
    enum err err = record_iterator_init(&records, batch, OPENED_BYTES_MAX);
    while (!err && record_iterator_next(&records, &record)) scan_coordinator_record(scan, &record);
    if (!err && !record_iterator_is_whole(&records)) err = ERR_CORRUPT;
    record_iterator_deinit(&records);
    return err;
}

static void scan_coordinator_segment(struct coordinator_scan *scan, const char *path, struct slice bytes)
{
    struct record_batch batch;
    for (size_t at = 0; at < bytes.n; at += record_batch_size(&batch)) {
        enum err err =
            record_batch_parse(slice_make(bytes.p + at, bytes.n - at), &batch) ? ERR_CORRUPT : scan_coordinator_batch(scan, &batch);
        if (!err) continue;
        findings_refuse(&scan->migration->findings, "%s cannot be read at byte %zu: %s", path, at, err_text(err));
        return;
    }
}

/* Every key is its type, and then the name of the group or the transactional id. */
static void refuse_foreign_records(struct coordinator_scan *scan, const char *path)
{
    LOCAL_MAP(named, 0);
    MAP_FOR_EACH (&scan->foreign, struct slice, key) {
        struct reader r = reader_make(*key);
        int16_t type = reader_i16(&r);
        struct slice name = reader_bytes(&r, reader_u16(&r));
        if (!reader_ok(&r)) name = SLICE_LITERAL("");
        if (map_get(&named, name)) continue;
        map_put(&named, name, key);
        findings_refuse(&scan->migration->findings,
                        "%s has a record of type %d for '%.*s', which Skiff cannot read: delete that group or transactional id first", path,
                        type, SLICE_ARG(name));
    }
}

/* A partition's format has only ever been raised, so the first batch of each segment tells. */
static bool has_old_format(struct slice segment)
{
    return segment.n > RECORD_BATCH_MAGIC_AT && segment.p[RECORD_BATCH_MAGIC_AT] < RECORD_BATCH_MAGIC;
}

static enum err read_first_bytes(struct env *env, const char *path, uint8_t into[static RECORD_BATCH_HEADER], size_t *got)
{
    struct env_file *file = NULL;
    enum err err = env_open(env, path, ENV_OPEN_READ, &file);
    if (!err) err = env_pread_wait(env, file, into, RECORD_BATCH_HEADER, 0, got);
    env_file_unref(file);
    return err;
}

/* `scan` is NULL for the partitions of clients. */
static enum err check_kafka_segment(struct migration *migration, const char *path, struct coordinator_scan *scan)
{
    uint8_t head[RECORD_BATCH_HEADER] = {0};
    struct slice bytes = slice_make(head, 0);
    enum err err = read_first_bytes(migration->env, path, head, &bytes.n);
    if (!err && has_old_format(bytes)) {
        findings_refuse(&migration->findings,
                        "%s has records in a format from before Kafka 0.11: delete them, or copy the topic with a client", path);
    } else if (!err && scan) {
        err = file_map(path, &bytes);
        scan_coordinator_segment(scan, path, bytes);
        file_unmap(bytes);
    }
    return err;
}

enum err kafka_log_check(struct migration *migration, const struct surveyed_log *log)
{
    if (!log->topic) return ERR_OK;
    bool is_of_groups = strcmp(log->topic->name, coordinator_topic_name(TOPIC_OF_GROUPS)) == 0;
    struct coordinator_scan scan = {.migration = migration, .topic = is_of_groups ? TOPIC_OF_GROUPS : TOPIC_OF_TRANSACTIONS};
    bool is_of_coordinator = strcmp(log->topic->name, coordinator_topic_name(scan.topic)) == 0;
    enum err err = ERR_OK;
    map_init(&scan.foreign, env_random64(migration->env));
    for (size_t i = 0; !err && i < log->files.count; i++) {
        const char *name = log->files.entries[i].name;
        if (str_ends_with(name, ".log"))
            err = check_kafka_segment(migration, folder_join(&migration->arena, log->path, name), is_of_coordinator ? &scan : NULL);
    }
    refuse_foreign_records(&scan, log->path);
    map_deinit(&scan.foreign);
    return err;
}

/* ---- making them ours ---- */

static void note_cleaned_log(void *context, struct slice topic, int32_t partition, int64_t offset)
{
    struct migration *migration = context;
    struct slice name = arena_printf(&migration->arena, "%.*s-%d", SLICE_ARG(topic), partition);
    if (offset > 0 && !map_get(&migration->cleaned_logs, name)) map_put(&migration->cleaned_logs, name, migration);
}

static bool has_compacting_policy(const struct migration *migration, const struct image_topic *topic)
{
    const char *policy = image_configs_get(&topic->configs, "cleanup.policy");
    if (!policy) policy = image_configs_get(image_broker_configs(&migration->image, migration->raft.node_id), "log.cleanup.policy");
    if (!policy) policy = image_configs_get(image_broker_configs(&migration->image, NO_BROKER), "log.cleanup.policy");
    return strstr(policy ? policy : config_text(&migration->config, CONFIG_LOG_CLEANUP_POLICY), "compact") != NULL;
}

int64_t offset_in_file_name(const char *name)
{
    int64_t offset = 0;
    return str_parse_i64(slice_make(name, strcspn(name, ".")), &offset) ? offset : 0;
}

/* file_replace_wait() refuses the name of a segment. The folder is flushed with all others, before the old metadata goes. */
static enum err replace_empty_segment(struct migration *migration, const char *folder, const char *name, struct slice bytes)
{
    const char *draft = "gap-segment";
    enum err err = file_replace_wait(migration->env, folder, draft, bytes);
    if (err) return err;
    return removal_rename(removal_without_loss(migration->env), folder_join(&migration->arena, folder, draft),
                          folder_join(&migration->arena, folder, name));
}

static enum err write_gap_segment(struct migration *migration, const char *folder, const char *name, int64_t last_offset)
{
    struct env *env = migration->env;
    struct epoch_cache epochs;
    struct buf *text = NULL, *gap = record_batch_make_gap(1);
    epoch_cache_init(&epochs);
    bool has_epochs =
        !file_read_wait(env, folder, LEADER_EPOCH_FILE, SMALL_FILE_BYTES_MAX, &text) && epoch_cache_parse(&epochs, buf_slice(text));
    record_batch_stamp(gap->data, last_offset, has_epochs ? max_i32(epoch_cache_at(&epochs, last_offset), 0) : 0);
    enum err err = replace_empty_segment(migration, folder, name, buf_slice(gap));
    epoch_cache_deinit(&epochs);
    buf_unref(text);
    buf_unref(gap);
    return err;
}

/* Kafka's compaction can leave a closed segment empty. Our recovery would remove it, and so move the log's start past the positions of
 * consumers. So it gets a batch without records. */
static enum err fill_empty_segments(struct migration *migration, const struct surveyed_log *log)
{
    const char *empty = NULL;
    enum err err = ERR_OK;
    for (size_t i = 0; !err && i < log->files.count; i++) {
        const char *name = log->files.entries[i].name;
        uint8_t head[RECORD_BATCH_HEADER];
        size_t size = 0;
        if (!str_ends_with(name, ".log")) continue;
        if (empty) err = write_gap_segment(migration, log->path, empty, offset_in_file_name(name) - 1);
        if (!err) err = read_first_bytes(migration->env, folder_join(&migration->arena, log->path, name), head, &size);
        empty = size == 0 ? name : NULL;
    }
    return err;
}

const char *find_gaps_mark(const struct surveyed_log *log)
{
    for (size_t i = log->files.count; i-- > 0;)
        if (plog_gaps_end_of_name(log->files.entries[i].name) > 0) return log->files.entries[i].name;
    return NULL;
}

/* A clean stop leaves a snapshot of the producers, whose name is the log's end. */
static enum err mark_adopted_log(struct migration *migration, const struct surveyed_log *log)
{
    const char *old_marks = find_gaps_mark(log);
    int64_t end = 0;
    for (size_t i = 0; i < log->files.count; i++) {
        const char *name = log->files.entries[i].name;
        if (str_ends_with(name, ".log") || str_ends_with(name, ".snapshot")) end = max_i64(end, offset_in_file_name(name));
    }
    if (!log->topic || end == 0) return ERR_OK;
    bool is_compacted =
        has_compacting_policy(migration, log->topic) || map_get(&migration->cleaned_logs, slice_str(strrchr(log->path, '/') + 1));
    enum err err = is_compacted || old_marks ? fill_empty_segments(migration, log) : ERR_OK;
    return err ? err : plog_mark_as_kafkas(migration->env, log->path, end, is_compacted, old_marks);
}

/* Kafka's list of what it has cleaned also has logs whose policy has changed since. */
enum err kafka_logs_prepare(struct migration *migration)
{
    map_init(&migration->cleaned_logs, env_random64(migration->env));
    for (size_t i = 0; i < migration->dir_count; i++) {
        struct buf *text = NULL;
        bool is_read = !file_read_wait(migration->env, migration->dirs[i].path, CHECKPOINT_KAFKA_CLEANER, SMALL_FILE_BYTES_MAX, &text);
        if (is_read && text->size > 0 && !offset_checkpoint_parse(buf_slice(text), note_cleaned_log, migration))
            findings_remark(&migration->findings, "%s/" CHECKPOINT_KAFKA_CLEANER " cannot be read as a whole", migration->dirs[i].path);
        buf_unref(text);
    }
    enum err err = survey_each_log(migration, mark_adopted_log);
    map_deinit(&migration->cleaned_logs);
    return err;
}
