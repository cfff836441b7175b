/* Looks into the partitions of a Kafka broker for what Skiff cannot serve. */
#include "broker/dump/coordinator_record.h"
#include "broker/migrate/migration_internal.h"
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

static bool scan_coordinator_batch(struct coordinator_scan *scan, const struct record_batch *batch)
{
    struct record_iterator records;
    struct record record;
    if (record_batch_is_control(batch)) return true;
    bool is_open = record_iterator_init(&records, batch, OPENED_BYTES_MAX) == ERR_OK;
    while (is_open && record_iterator_next(&records, &record)) scan_coordinator_record(scan, &record);
    bool is_whole = is_open && record_iterator_is_whole(&records);
    record_iterator_deinit(&records);
    return is_whole;
}

static void scan_coordinator_segment(struct coordinator_scan *scan, const char *path, struct slice bytes)
{
    struct record_batch batch;
    for (size_t at = 0; at < bytes.n; at += record_batch_size(&batch)) {
        if (!record_batch_parse(slice_make(bytes.p + at, bytes.n - at), &batch) && scan_coordinator_batch(scan, &batch)) continue;
        findings_refuse(&scan->migration->findings, "%s cannot be read at byte %zu", path, at);
        return;
    }
}

/* Every key is its type, and then the name of the group or the transactional id. */
static void refuse_foreign_records(struct coordinator_scan *scan, const char *path)
{
    struct map named;
    map_init(&named, 0);
    MAP_FOR_EACH (&scan->foreign, struct slice, key) {
        struct reader r = reader_make(*key);
        int16_t type = reader_i16(&r);
        struct slice name = reader_bytes(&r, reader_u16(&r));
        if (!reader_ok(&r)) name = SLICE_LITERAL("");
        if (map_get(&named, name)) continue;
        map_put(&named, name, key);
        findings_refuse(
            &scan->migration->findings,
            "%s has a record of type %d for '%.*s', which Skiff cannot read. Share groups and streams groups must be deleted first", path,
            type, SLICE_ARG(name));
    }
    map_deinit(&named);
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
    uint8_t head[RECORD_BATCH_HEADER];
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
        if (name_ends_with(name, ".log"))
            err = check_kafka_segment(migration, folder_join(&migration->arena, log->path, name), is_of_coordinator ? &scan : NULL);
    }
    refuse_foreign_records(&scan, log->path);
    map_deinit(&scan.foreign);
    return err;
}
