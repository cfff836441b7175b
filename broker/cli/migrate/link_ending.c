/* Kafka would hand consumers the empty batch that ends a link, and some clients cannot wait after it (X-ENDING). So where a log ends in
 * such batches, an export gives their offsets to the batch before them, which then looks as if compaction had removed its last records.
 *
 * The log keeps its end, because a group may have committed that offset, and only its coordinator would know. The snapshot at that end
 * stays, too, so Kafka does not load the producers that were copied.
 *
 * The batch is written first, and the empty ones go when that is durable. So a second run finishes an interrupted one. */
#include "broker/cli/migrate/migration_internal.h"
#include "broker/storage/log/epoch_cache.h"
#include "broker/storage/log/log_clean.h"
#include "broker/storage/log/removal.h"
#include "broker/storage/log/segment_index.h"
#include "common/big_endian.h"
#include "common/str.h"
#include "proto/records/record_batch.h"

#define LAST_OFFSET_DELTA_AT 23

struct log_tail {
    int64_t first, end; /* the offsets of the empty batches; 0 if there are none */
    /* The batch before them, in the arena. `segment` is NULL if there is none. */
    const char *segment;
    size_t position, index_size; /* the latter without the entries of later batches */
    struct record_batch batch;
};

static const char *path_of_sibling(struct migration *migration, const struct surveyed_log *log, const char *segment, const char *suffix)
{
    return ARENA_TEXT(&migration->arena, "%s/%.*s%s", log->path, (int)strcspn(segment, "."), segment, suffix);
}

/* ---- reading ---- */

/* Takes the entries from `position` on out of the index, and returns the position in the last one that is left. */
static size_t shorten_index(struct slice *index, size_t position)
{
    for (; index->n >= OFFSET_INDEX_ENTRY_BYTES; index->n -= OFFSET_INDEX_ENTRY_BYTES) {
        struct reader r = reader_make(slice_make(index->p + index->n - 4, 4));
        size_t found = reader_u32(&r);
        if (found < position) return found;
    }
    return 0;
}

/* The bytes at the end of a file cannot tell, because a record may look like a batch. So this walks there from the index. */
static bool parse_batch_before(struct slice bytes, struct slice *index, size_t end, struct record_batch *batch)
{
    size_t at = shorten_index(index, end);
    while (at < end && !record_batch_parse(slice_make(bytes.p + at, end - at), batch)) at += record_batch_size(batch);
    return at == end;
}

/* Returns whether the segment has only the empty batches. Damage is left to `skiff check-log`. */
static bool search_segment_tail(struct migration *migration, const char *name, struct slice bytes, struct slice index,
                                struct log_tail *tail)
{
    struct record_batch batch = {0};
    size_t end = bytes.n;
    for (; end > 0 && parse_batch_before(bytes, &index, end, &batch); end -= record_batch_size(&batch)) {
        if (!record_batch_forgets_producers(&batch)) {
            if (tail->end == 0) return false;
            batch.bytes = arena_copy(&migration->arena, batch.bytes);
            *tail = (struct log_tail){tail->first, tail->end, name, end - batch.bytes.n, index.n, batch};
            return false;
        }
        tail->first = batch.base_offset;
        if (tail->end == 0) tail->end = record_batch_next_offset(&batch);
    }
    return end == 0;
}

static enum err find_log_tail(struct migration *migration, const struct surveyed_log *log, struct log_tail *tail)
{
    bool goes_on = log->topic != NULL;
    *tail = (struct log_tail){0};
    for (size_t i = log->files.count; goes_on && i-- > 0;) {
        const char *name = log->files.entries[i].name;
        struct slice bytes, index;
        if (!str_ends_with(name, ".log")) continue;
        enum err err = file_map(folder_join(&migration->arena, log->path, name), &bytes);
        if (err) return err;
        if (file_map(path_of_sibling(migration, log, name, ".index"), &index)) index = SLICE_LITERAL("");
        goes_on = search_segment_tail(migration, name, bytes, index, tail);
        file_unmap(index);
        file_unmap(bytes);
    }
    /* An index has 32 bits for the offsets of a segment. */
    if (tail->segment && tail->end - offset_in_file_name(tail->segment) > INT32_MAX) tail->segment = NULL;
    return ERR_OK;
}

enum err link_ending_check(struct migration *migration, const struct surveyed_log *log)
{
    struct log_tail tail;
    enum err err = find_log_tail(migration, log, &tail);
    if (err || tail.end == 0) return err;
    if (!tail.segment)
        findings_remark(&migration->findings,
                        "%s has only the empty batch that ends a link, so kafka-go and KafkaJS fetch in a loop until it gets a record",
                        log->path);
    else if (!migration->is_resumed && !record_batch_is_crc_valid(&tail.batch))
        findings_refuse(&migration->findings, "%s/%s is corrupt at offset %lld: see `skiff check-log`", log->path, tail.segment,
                        (long long)tail.batch.base_offset);
    return ERR_OK;
}

/* ---- writing ---- */

/* A new replica takes its epochs from the batches. If the leader's last one began inside a batch, it would cut that off for ever. */
static enum err forget_ending_epochs(struct migration *migration, const struct surveyed_log *log, const struct log_tail *tail)
{
    struct epoch_cache epochs;
    struct buf *text = NULL;
    epoch_cache_init(&epochs);
    LOCAL_WRITER(w, 64);
    enum err err = file_read_wait(migration->env, log->path, LEADER_EPOCH_FILE, SMALL_FILE_BYTES_MAX, &text);
    if (!err && epoch_cache_parse(&epochs, buf_slice(text)) && epoch_cache_cut_end(&epochs, tail->first)) {
        if (epochs.count == 0) (void)epoch_cache_assign(&epochs, tail->batch.partition_leader_epoch, tail->batch.base_offset);
        epoch_cache_write(&epochs, &w);
        err = file_replace_wait(migration->env, log->path, LEADER_EPOCH_FILE, writer_slice(&w));
    }
    epoch_cache_deinit(&epochs);
    buf_unref(text);
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* A wrong CRC here is a write of an earlier run that a power cut has torn, because link_ending_check() has passed. */
static enum err widen_last_batch(struct migration *migration, const struct log_tail *tail, struct env_file *segment)
{
    const struct record_batch *batch = &tail->batch;
    if (record_batch_next_offset(batch) >= tail->end && record_batch_is_crc_valid(batch)) return ERR_OK;
    uint8_t *bytes = arena_alloc(&migration->arena, batch->bytes.n);
    memcpy(bytes, batch->bytes.p, batch->bytes.n);
    big_endian_store(bytes + LAST_OFFSET_DELTA_AT, (uint64_t)(tail->end - 1 - batch->base_offset), 4);
    record_batch_set_crc(bytes, batch->bytes.n);
    struct slice header = slice_make(bytes, RECORD_BATCH_HEADER);
    return env_pwritev(migration->env, segment, &header, 1, (int64_t)tail->position);
}

static enum err rewrite_segment_tail(struct migration *migration, const struct surveyed_log *log, const struct log_tail *tail)
{
    struct env *env = migration->env;
    struct env_file *files[2] = {NULL, NULL};
    enum err err = env_open(env, path_of_sibling(migration, log, tail->segment, ".log"), ENV_OPEN_WRITE, &files[0]);
    if (!err) err = env_open(env, path_of_sibling(migration, log, tail->segment, ".index"), ENV_OPEN_WRITE | ENV_OPEN_CREATE, &files[1]);
    if (!err) err = widen_last_batch(migration, tail, files[0]);
    if (!err) err = env_truncate(env, files[1], (int64_t)tail->index_size);
    if (!err) err = env_commit_wait(env, files, 2, &log->path, 1);
    if (!err) err = removal_truncate(removal_without_loss(env), files[0], (int64_t)(tail->position + tail->batch.bytes.n));
    env_file_unref(files[0]);
    env_file_unref(files[1]);
    return err;
}

enum err link_ending_remove(struct migration *migration, const struct surveyed_log *log)
{
    struct log_tail tail;
    enum err err = find_log_tail(migration, log, &tail);
    if (err || !tail.segment) return err;
    /* After another adoption, Skiff's followers take such a batch only from a log that is marked as compacted. */
    err = plog_mark_as_kafkas(migration->env, log->path, tail.end, true, find_gaps_mark(log));
    if (!err) err = forget_ending_epochs(migration, log, &tail);
    if (!err) err = rewrite_segment_tail(migration, log, &tail);
    for (size_t i = 0; !err && i < log->files.count; i++) {
        const char *name = log->files.entries[i].name;
        int64_t base = offset_in_file_name(name);
        if (base >= tail.first && base < tail.end)
            err = removal_unlink(removal_without_loss(migration->env), folder_join(&migration->arena, log->path, name));
    }
    return err;
}
