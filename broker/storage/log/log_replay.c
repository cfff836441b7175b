/* Makes the state of the producers again after a start or a truncation, from the newest good snapshot and the headers of the batches after
 * it. These can be a whole segment. At a start this waits for the disk. In a truncation other threads read piece by piece, and the loop
 * only parses. */
#include "broker/storage/log/damage_internal.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"

#define REPLAYED_TXNS_MAX ((size_t)1 << 19)   /* 20 MiB */
#define PIECE_BYTES       ((size_t)64 * 1024) /* each log that is being truncated has one in memory */

struct producer_replay {
    struct plog *log;
    struct producer_state producers; /* replaces the log's when all is read */
    uint32_t snapshots;              /* number of snapshots that were not tried yet; the newest of them is the last */
    bool is_unsure;                  /* of `txns` */
    bool has_begun;                  /* the snapshot was read, and the batches follow */
    int64_t end;                     /* snapshots above it are not used */
    int64_t scanned_end;             /* of the batches that a scan has passed on */
    int64_t from;                    /* offset of the snapshot */
    struct replayed_txns txns;       /* only at a start */
    uint32_t segment;
    int64_t position;
    /* The file from which the next piece is read. NULL: everything was read. */
    struct env_file *file;
    struct buf *piece;
    size_t wanted;
    struct env_op op;
};

static void want(struct producer_replay *replay, struct env_file *file, size_t size)
{
    replay->file = file;
    replay->wanted = size;
    if (replay->piece && replay->piece->capacity >= size) return;
    buf_unref(replay->piece);
    replay->piece = buf_create(max_size(size, PIECE_BYTES));
}

/* ---- the snapshot -------------------------------------------------------------------------------------------------- */

static void begin_batches(struct producer_replay *replay, int64_t from)
{
    struct plog *log = replay->log;
    replay->has_begun = true;
    replay->from = replay->txns.from = replay->txns.sure_end = from;
    replay->segment = plog_segment_at(log, from);
    const struct segment *segment = log->segments[replay->segment];
    int64_t relative = min_i64(from - segment->base_offset, SEGMENT_POSITION_MAX);
    replay->position = segment->is_index_loaded ? segment_index_floor(&segment->index, (uint32_t)relative) : 0;
    if (from == replay->end) replay->position = segment->size;
}

/* Otherwise the log would take it for written. */
static enum err drop_tried_snapshot(struct producer_replay *replay)
{
    replay->log->has_lost_snapshot = true;
    return plog_remove_snapshot(replay->log, replay->snapshots);
}

/* Leaves replay->file NULL if the file is missing or cannot be a snapshot. */
static enum err open_snapshot(struct producer_replay *replay, int64_t offset)
{
    struct env_file *file = NULL;
    int64_t size = 0;
    char *path = segment_path(replay->log->directory, offset, ".snapshot");
    enum err err = env_open(replay->log->shared->env, path, ENV_OPEN_READ, &file);
    mem_free(path);
    if (err) return err == ERR_IO || err == ERR_LIMIT ? err : ERR_OK;
    err = env_file_size(file, &size);
    if (!err && size > 0 && size <= PRODUCER_SNAPSHOT_BYTES_MAX)
        want(replay, file, (size_t)size);
    else
        env_file_unref(file);
    return err || size > 0 ? err : drop_tried_snapshot(replay);
}

/* Opens the newest snapshot that was not tried yet and is not above the log end. If there is none, reads all batches from the first segment
 * on. */
static enum err find_snapshot(struct producer_replay *replay)
{
    const struct plog *log = replay->log;
    enum err err = ERR_OK;
    while (!err && !replay->file && replay->snapshots > 0) {
        replay->from = log->snapshots[--replay->snapshots];
        if (replay->from <= replay->end && replay->from >= log->segments[0]->base_offset) err = open_snapshot(replay, replay->from);
    }
    if (!err && !replay->file) begin_batches(replay, log->segments[0]->base_offset);
    return err;
}

static enum err take_replay_snapshot(struct producer_replay *replay)
{
    struct env *env = replay->log->shared->env;
    if (producer_snapshot_parse(&replay->producers, buf_slice(replay->piece), plog_producer_time_us(replay->log)))
        begin_batches(replay, replay->from);
    else
        env_mark(env, "log: a producer snapshot is torn");
    return replay->has_begun ? ERR_OK : drop_tried_snapshot(replay);
}

/* ---- the batches --------------------------------------------------------------------------------------------------- */

static enum err find_batches(struct producer_replay *replay)
{
    struct plog *log = replay->log;
    struct env_file *file = NULL;
    bool is_created = false;
    for (; replay->segment < log->segment_count && replay->position >= log->segments[replay->segment]->size; replay->segment++)
        replay->position = 0;
    if (replay->segment == log->segment_count) return ERR_OK;
    struct segment *segment = log->segments[replay->segment];
    enum err err = segment_open(segment, false, &is_created, &file);
    if (!err && segment_health_is_damaged(&segment->health)) err = plog_doubt_producers(log, segment->base_offset);
    if (!err) want(replay, env_file_ref(file), (size_t)min_i64(segment->size - replay->position, (int64_t)PIECE_BYTES));
    return err;
}

/* After a missing batch or a rotten marker sure_end stays where it is. */
static void note_replayed_txn(struct producer_replay *replay, const struct record_batch *head, struct ended_txn ended)
{
    struct replayed_txns *txns = &replay->txns;
    bool is_whole_marker = record_batch_is_control(head) && head->bytes.n > RECORD_BATCH_HEADER;
    replay->is_unsure |= head->base_offset > max_i64(txns->sure_end, plog_tolerated_gaps_end(replay->log)) ||
                         (is_whole_marker && !record_batch_is_crc_valid(head)) || txns->count == REPLAYED_TXNS_MAX;
    if (replay->is_unsure) return;
    txns->sure_end = record_batch_next_offset(head);
    if (ended.first_offset < 0) return;
    ARRAY_GROW_BY_COUNT(txns->ended, txns->count);
    txns->ended[txns->count++] = ended;
}

/* Returns false if the batch is a marker whose record is not wholly in this piece. The next piece then begins with it. */
static bool replay_log_batch(struct producer_replay *replay, struct record_batch *head, struct slice bytes, size_t size)
{
    struct producer_event event;
    if (record_batch_is_control(head) && size <= TXN_MARKER_BYTES_MAX) {
        if (bytes.n < size) return false;
        if (record_batch_parse(slice_make(bytes.p, size), head)) return true;
    }
    if (head->base_offset < replay->from) return true;
    struct ended_txn ended = {.first_offset = -1};
    if (record_batch_forgets_producers(head)) producer_state_forget_all(&replay->producers);
    if (plog_producer_event(head, &event)) ended = producer_state_append(&replay->producers, &event, plog_producer_time_us(replay->log));
    if (replay->log->truncation == TRUNCATION_NONE) note_replayed_txn(replay, head, ended);
    return true;
}

/* Goes on at the next batch that the index knows. A start does so only in a suspect segment, and otherwise reports the log as damaged. */
static enum err skip_bad_header(struct producer_replay *replay)
{
    struct plog *log = replay->log;
    const struct segment *segment = log->segments[replay->segment];
    const struct segment_index *index = &segment->index;
    if (log->truncation == TRUNCATION_NONE && !segment->health.is_suspect) return ERR_CORRUPT;
    plog_suspect(log, segment->base_offset);
    replay->is_unsure = true;
    uint32_t i = 0;
    while (i < index->offset_count && index->offsets[i].position <= replay->position) i++;
    replay->position = i < index->offset_count ? index->offsets[i].position : segment->size;
    return plog_doubt_producers(log, segment->base_offset);
}

static enum err take_batches(struct producer_replay *replay)
{
    const struct segment *segment = replay->log->segments[replay->segment];
    const struct buf *piece = replay->piece;
    size_t at = 0, size = 0;
    for (; at + RECORD_BATCH_HEADER <= piece->size; at += size) {
        struct record_batch head;
        struct slice bytes = slice_make(piece->data + at, piece->size - at);
        enum err err = segment_parse_head(segment, slice_make(bytes.p, RECORD_BATCH_HEADER), segment->size - replay->position - (int64_t)at,
                                          &head, &size);
        if (err || !replay_log_batch(replay, &head, bytes, size)) break;
    }
    replay->position += (int64_t)at;
    return at > 0 ? ERR_OK : skip_bad_header(replay);
}

/* ---- both ---------------------------------------------------------------------------------------------------------- */

static enum err find_piece(struct producer_replay *replay)
{
    env_file_unref(replay->file);
    replay->file = NULL;
    enum err err = replay->has_begun ? ERR_OK : find_snapshot(replay);
    return err || replay->file ? err : find_batches(replay);
}

static enum err take_piece(struct producer_replay *replay)
{
    return replay->has_begun ? take_batches(replay) : take_replay_snapshot(replay);
}

static struct producer_replay *replay_create(struct plog *log)
{
    struct producer_replay *replay = mem_alloc(sizeof *replay);
    *replay = (struct producer_replay){.log = log, .snapshots = log->snapshot_count, .end = plog_end(log)};
    producer_state_init(&replay->producers, env_random64(log->shared->env));
    return replay;
}

static void replay_destroy(struct producer_replay *replay)
{
    if (!replay) return;
    producer_state_deinit(&replay->producers);
    env_file_unref(replay->file);
    buf_unref(replay->piece);
    mem_free(replay->txns.ended);
    mem_free(replay);
}

static void take_producers(struct plog *log, struct producer_replay *replay, struct replayed_txns *txns)
{
    struct producer_state old = log->producers;
    log->producers = replay->producers;
    replay->producers = old;
    if (!txns) return;
    *txns = replay->txns;
    replay->txns.ended = NULL;
}

static enum err read_piece_wait(struct producer_replay *replay)
{
    struct buf *piece = replay->piece;
    enum err err = env_pread_wait(replay->log->shared->env, replay->file, piece->data, replay->wanted, replay->position, &piece->size);
    if (!err) err = take_piece(replay);
    env_file_unref(replay->file);
    replay->file = NULL;
    return err;
}

enum err plog_replay_with_scan(struct plog *log, int64_t offset)
{
    struct producer_replay *replay = log->replay = replay_create(log);
    enum err err = ERR_OK;
    replay->end = INT64_MAX;
    replay->scanned_end = offset;
    while (!err && !replay->has_begun) err = replay->file ? read_piece_wait(replay) : find_snapshot(replay);
    if (err || replay->from < offset) plog_abandon_replay(log);
    return err;
}

enum err plog_replay_scanned(struct plog *log, struct segment_cursor *cursor, int64_t position, struct record_batch head, size_t size)
{
    struct slice bytes = SLICE_NULL;
    if (!log->replay) return ERR_OK;
    bool is_control = record_batch_is_control(&head);
    log->replay->scanned_end = record_batch_next_offset(&head);
    if (is_control && size > TXN_MARKER_BYTES_MAX) return ERR_OK;
    enum err err = is_control ? segment_cursor_bytes(cursor, position, size, &bytes) : ERR_OK;
    if (!err) (void)replay_log_batch(log->replay, &head, bytes, size);
    return err;
}

enum err plog_rebuild_producers_wait(struct plog *log, struct replayed_txns *txns)
{
    /* The scan may have found that the log ends below the snapshot. */
    bool is_done = log->replay && log->replay->from <= plog_end(log) && log->replay->scanned_end == plog_end(log);
    if (is_done) take_producers(log, log->replay, txns);
    plog_abandon_replay(log);
    if (is_done) return ERR_OK;
    struct producer_replay *replay = replay_create(log);
    enum err err = find_piece(replay);
    while (!err && replay->file) {
        err = read_piece_wait(replay);
        if (!err) err = find_piece(replay);
    }
    if (!err) take_producers(log, replay, txns);
    replay_destroy(replay);
    return err;
}

static void read_on(struct producer_replay *replay, enum err err, int64_t now_us)
{
    struct plog *log = replay->log;
    if (!err && !log->is_deleted) err = find_piece(replay);
    if (!err && !log->is_deleted && replay->file) {
        env_pread(log->shared->env, &replay->op, replay->file, replay->piece->data, replay->wanted, replay->position, &replay->piece->size);
        return;
    }
    if (!err && !log->is_deleted) take_producers(log, replay, NULL);
    if (!err && !log->is_deleted) err = plog_replace_lost_snapshot(log);
    plog_abandon_replay(log);
    plog_continue_truncation(log, err, now_us);
}

static void on_replay_piece(struct env_op *op, enum err err, int64_t now_us)
{
    struct producer_replay *replay = CONTAINER_OF(op, struct producer_replay, op);
    if (!err && !replay->log->is_deleted) err = take_piece(replay);
    read_on(replay, err, now_us);
}

void plog_rebuild_producers(struct plog *log, int64_t now_us)
{
    ASSERT(!log->replay);
    log->replay = replay_create(log);
    log->replay->op.done = on_replay_piece;
    read_on(log->replay, ERR_OK, now_us);
}

void plog_abandon_replay(struct plog *log)
{
    replay_destroy(log->replay);
    log->replay = NULL;
}
