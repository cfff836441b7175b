/* Reads the batches of one segment, and checks their CRCs, offsets and epochs. Goes on after a fault, at the next good batch. */
#include "broker/cli/offline/audit_internal.h"
#include "broker/storage/log/log.h"
#include "common/checked.h"
#include "common/crc32c.h"
#include "common/mem.h"
#include "common/os/os.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define WINDOW_BYTES ((int64_t)1 << 20)
#define WASTED_TIMES 8 /* the search for good batches ends when wrong CRCs have cost so many times the file's size */

struct audited_segment {
    struct audit_partition *partition;
    const char *path;
    int fd, error; /* the errno of a failed read */
    int64_t base_offset, size;
    uint8_t *window;
    int64_t window_from, window_end;
    int64_t wasted_bytes;
    bool has_fault;
};

/* The bytes from `position` on: `least` or more, or none after an error. */
static struct slice audited_bytes(struct audited_segment *segment, int64_t position, int64_t least)
{
    if (position < segment->window_from || position + least > segment->window_end) {
        ssize_t got = pread(segment->fd, segment->window, (size_t)min_i64(WINDOW_BYTES, segment->size - position), position);
        if (got < least) segment->error = got < 0 ? errno : EIO;
        segment->window_from = position;
        segment->window_end = position + (got < least ? 0 : got);
    }
    return slice_make(segment->window + (position - segment->window_from), (size_t)(segment->window_end - position));
}

static uint32_t audited_crc(struct audited_segment *segment, int64_t from, int64_t end)
{
    uint32_t crc = 0;
    while (from < end && !segment->error) {
        struct slice bytes = audited_bytes(segment, from, 1);
        bytes.n = min_size(bytes.n, (size_t)(end - from));
        crc = crc32c_extend(crc, bytes);
        from += (int64_t)bytes.n;
    }
    return crc;
}

/* Returns what is wrong with the batch by itself, or NULL. */
static const char *read_audited_batch(struct audited_segment *segment, int64_t position, struct record_batch *head, int64_t *end)
{
    size_t size = 0;
    if (segment->size - position < RECORD_BATCH_HEADER) return "the file ends inside a batch";
    if (record_batch_parse_header(audited_bytes(segment, position, RECORD_BATCH_HEADER), head, &size) != ERR_OK)
        return "no batch of format 2 begins here";
    *end = position + (int64_t)size;
    if (*end > min_i64(segment->size, INT32_MAX)) return "the batch is longer than the rest of the file";
    int64_t last_offset = saturating_add_i64(head->base_offset, head->last_offset_delta);
    if (head->base_offset < segment->base_offset || head->last_offset_delta < 0 || last_offset == INT64_MAX ||
        last_offset - segment->base_offset > INT32_MAX)
        return "the batch's offsets cannot be in this segment";
    if (audited_crc(segment, position + RECORD_BATCH_CRC_FROM, *end) == head->crc) return NULL;
    segment->wasted_bytes += (int64_t)size;
    return "the batch's CRC is wrong";
}

static enum audit_finding note_audited_fault(struct audited_segment *segment)
{
    segment->has_fault = true;
    return segment->partition->next_offset < segment->partition->settled_end ? AUDIT_DAMAGE : AUDIT_UNSETTLED;
}

/* The first position from `at` on with the magic byte of a batch in its place, or the file's size. */
static int64_t find_audited_magic(struct audited_segment *segment, int64_t at)
{
    while (at + RECORD_BATCH_HEADER <= segment->size && !segment->error) {
        struct slice bytes = audited_bytes(segment, at + RECORD_BATCH_MAGIC_AT, 1);
        const uint8_t *magic = memchr(bytes.p, RECORD_BATCH_MAGIC, bytes.n);
        if (magic) return at + (magic - bytes.p);
        at += (int64_t)bytes.n;
    }
    return segment->size;
}

/* The next good batch may begin at any byte, because the length of the bad one may be wrong. Returns its position, or the file's size. */
static int64_t skip_audited_fault(struct audited_segment *segment, int64_t position, const char *fault)
{
    struct audit_partition *partition = segment->partition;
    struct audit_place place = {segment->path, position, max_i64(partition->next_offset, segment->base_offset)};
    enum audit_finding finding = note_audited_fault(segment);
    struct record_batch head = {0};
    partition->is_after_fault = true;
    for (int64_t at = position + 1, end = 0; (at = find_audited_magic(segment, at)) < segment->size; at++) {
        if (segment->wasted_bytes / WASTED_TIMES > segment->size) break;
        if (read_audited_batch(segment, at, &head, &end) || head.base_offset <= place.offset) continue;
        audit_report(partition->audit, finding, place, "%s; good batches go on at position %lld, offset %lld", fault, (long long)at,
                     (long long)head.base_offset);
        return at;
    }
    audit_report(partition->audit, finding, place, "%s; no good batch was found in the remaining %lld bytes",
                 segment->error ? strerror(segment->error) : fault, (long long)(segment->size - position));
    return segment->size;
}

/* The CRC covers neither the base offset nor the epoch. */
static void audit_batch_offset(struct audited_segment *segment, const struct record_batch *head, int64_t position)
{
    struct audit_partition *partition = segment->partition;
    int64_t expected = partition->next_offset;
    bool is_in_order = head->base_offset == expected || (head->base_offset > expected && head->base_offset <= partition->gaps_end);
    partition->is_after_fault = !is_in_order && !partition->is_after_fault;
    if (partition->is_after_fault)
        audit_report(partition->audit, note_audited_fault(segment), (struct audit_place){segment->path, position, expected},
                     "the batch begins with offset %lld instead%s", (long long)head->base_offset,
                     head->base_offset > expected ? ", and compaction does not explain the gap" : "");
}

static void audit_batch_epoch(struct audited_segment *segment, const struct record_batch *head, int64_t position)
{
    struct audit_partition *partition = segment->partition;
    int32_t epoch = head->partition_leader_epoch;
    int32_t listed = head->base_offset < partition->settled_end ? epoch_cache_at(&partition->epochs, head->base_offset) : -1;
    bool is_wrong = listed >= 0 ? epoch != listed : epoch < partition->epoch;
    if (is_wrong && (!partition->is_epoch_wrong || epoch != partition->epoch))
        audit_report(partition->audit, note_audited_fault(segment), (struct audit_place){segment->path, position, head->base_offset},
                     "the batch has leader epoch %d, but %s has %d", epoch, listed >= 0 ? LEADER_EPOCH_FILE : "the batch before it",
                     listed >= 0 ? listed : partition->epoch);
    partition->is_epoch_wrong = is_wrong;
    partition->epoch = epoch;
}

static bool is_audited_padding(struct audited_segment *segment, int64_t position)
{
    int64_t left = segment->size - position;
    if (segment->partition->next_offset < segment->partition->settled_end || left >= (int64_t)ENV_BLOCK) return false;
    return plog_is_padding(position, audited_bytes(segment, position, left));
}

static void audit_batches(struct audited_segment *segment, struct audit_indexes *indexes)
{
    struct audit_partition *partition = segment->partition;
    for (int64_t position = 0, end = 0; position < segment->size; position = end) {
        struct record_batch head = {0};
        const char *fault = read_audited_batch(segment, position, &head, &end);
        if (fault && is_audited_padding(segment, position)) {
            end = segment->size;
        } else if (fault) {
            end = skip_audited_fault(segment, position, fault);
        } else {
            audit_batch_offset(segment, &head, position);
            if (!partition->is_after_fault) audit_batch_epoch(segment, &head, position);
            if (!segment->has_fault) audit_indexes_add(indexes, &head, position);
            partition->next_offset = record_batch_next_offset(&head);
            partition->audit->batches++;
        }
        audit_count_bytes(partition->audit, end - position);
    }
}

/* An empty segment has only its name to show where the log goes on. */
static void audit_empty_segment(struct audited_segment *segment)
{
    struct audit_partition *partition = segment->partition;
    if (!partition->is_after_fault && segment->base_offset > max_i64(partition->next_offset, partition->gaps_end))
        audit_report(partition->audit, note_audited_fault(segment), (struct audit_place){segment->path, 0, partition->next_offset},
                     "the records from this offset up to the segment are missing");
    partition->next_offset = max_i64(partition->next_offset, segment->base_offset);
}

void audit_segment(struct audit_partition *partition, const char *path, int64_t base_offset, int64_t next_base)
{
    struct audited_segment segment = {.partition = partition, .path = path, .base_offset = base_offset};
    int error = audit_open(path, &segment.fd, &segment.size);
    if (error) {
        partition->is_after_fault = true;
        if (error != ENOENT || !partition->is_in_use)
            audit_report(partition->audit, AUDIT_DAMAGE, audit_whole(path), "cannot read it: %s", strerror(error));
        return;
    }
    /* The page cache may have good bytes where the disk has bad ones. A running node needs its cache. */
    if (!partition->is_in_use) os_drop_cache(segment.fd, 0);
    struct audit_indexes indexes;
    audit_indexes_init(&indexes, partition, base_offset, next_base >= 0);
    segment.window = mem_alloc((size_t)min_i64(segment.size, WINDOW_BYTES));
    partition->audit->segments++;
    audit_batches(&segment, &indexes);
    bool is_settled = partition->is_clean || (next_base >= 0 && next_base < partition->settled_end);
    /* The index of a damaged segment is left alone: it still leads to the batches behind the damage. */
    if (segment.size == 0)
        audit_empty_segment(&segment);
    else if (is_settled && !segment.has_fault)
        audit_indexes_judge(&indexes, path);
    audit_indexes_deinit(&indexes);
    mem_free(segment.window);
    (void)close(segment.fd);
}
