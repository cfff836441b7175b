/* What the members of a group read, and how far they are behind (group_questions.h). */
#include "broker/client/group_questions.h"
#include "common/checked.h"
#include "proto/codec.h"
#include "proto/records/delay_header.h"

#define ASSIGNMENT_VERSION 3
#define BATCH_BYTES_MAX    (64 << 20)
#define LAG_FETCHES_MAX    32
#define LAG_FETCH_BYTES    (32 << 10)

/* The bytes are a version, then the message. */
const struct consumer_protocol_assignment *group_parse_assignment(struct client *client, struct slice bytes)
{
    struct reader r = reader_make(bytes);
    int16_t version = reader_i16(&r);
    struct consumer_protocol_assignment *assignment = arena_alloc(client_arena(client), sizeof *assignment);
    if (!reader_ok(&r) || version < 0) return NULL;
    if (version > ASSIGNMENT_VERSION) version = ASSIGNMENT_VERSION; /* newer ones only add to it */
    return codec_decode(KMSG_CONSUMER_PROTOCOL_ASSIGNMENT, version, &r, client_arena(client), assignment) ? NULL : assignment;
}

void group_add_assigned(struct client *client, const struct describe_groups_response_groups *group, struct group_rows *rows)
{
    bool has_partitions = group_has_readers(group->protocol_type) || group_is_share(group);
    for (int32_t m = 0; has_partitions && m < group->members_count; m++) {
        const struct consumer_protocol_assignment *assignment = group_parse_assignment(client, group->members[m].member_assignment);
        for (int32_t t = 0; assignment && t < assignment->assigned_partitions_count; t++) {
            const struct consumer_protocol_assignment_assigned_partitions *of = &assignment->assigned_partitions[t];
            for (int32_t p = 0; p < of->partitions_count; p++)
                group_rows_add(rows, of->topic, of->partitions[p])->owner = &group->members[m];
        }
    }
}

/* Fetches about `bytes` from the row's leader, but at least one whole batch. The last batch may be cut. Asks only once. */
static struct fetch_response_partitions group_fetch_batches(struct client *client, const struct group_row *row, int64_t offset,
                                                            int32_t bytes, bool is_read_committed)
{
    struct admin_fetch fetch = {.partition = {.topic = row->topic, .index = row->partition},
                                .leader_epoch = -1,
                                .last_fetched_epoch = -1,
                                .offset = offset,
                                .bytes = bytes,
                                .is_read_committed = is_read_committed};
    struct fetch_response_partitions *fetched;
    (void)admin_fetch(client, row->leader, fetch, &fetched);
    return fetched ? *fetched : (struct fetch_response_partitions){.error_code = KAFKA_REQUEST_TIMED_OUT};
}

/* Only a read_committed fetch names the aborted transactions, and it ends at the last stable offset. */
struct fetch_response_partitions group_fetch_with_outcomes(struct client *client, const struct group_row *row, int64_t at, int32_t bytes)
{
    struct fetch_response_partitions stable = group_fetch_batches(client, row, at, bytes, true);
    if (stable.error_code || at < stable.last_stable_offset) return stable;
    struct fetch_response_partitions all = group_fetch_batches(client, row, at, bytes, false);
    all.last_stable_offset = stable.last_stable_offset;
    return all;
}

struct batch_transaction group_transaction_of_batch(struct fetch_response_partitions *fetched, const struct record_batch *batch)
{
    struct txn_marker marker = {0};
    struct batch_transaction found = {.producer_id = batch->producer_id};
    if (!record_batch_is_transactional(batch)) return found;
    found.is_marker = record_batch_read_marker(batch, &marker);
    found.state = record_batch_last_offset(batch) < fetched->last_stable_offset ? "committed" : "pending";
    for (int32_t i = 0; i < fetched->aborted_transactions_count; i++) {
        struct fetch_response_aborted_transactions *aborted = &fetched->aborted_transactions[i];
        if (aborted->producer_id != batch->producer_id || aborted->first_offset > record_batch_last_offset(batch)) continue;
        found.state = "aborted";
        if (record_batch_is_control(batch)) *aborted = fetched->aborted_transactions[--fetched->aborted_transactions_count];
        break;
    }
    if (found.is_marker) found.state = marker.is_abort ? "aborted" : "committed";
    return found;
}

static int64_t read_due_header(struct record *record)
{
    struct delay_header header = record_delay_header(record);
    if (!header.is_present) return ROW_UNKNOWN;
    return max_i64(header.is_time ? header.ms : saturating_add_i64(record->timestamp, header.ms), 0);
}

enum record_search { RECORD_FOUND, RECORD_NOT_HERE, RECORD_UNREADABLE };

/* Looks for the first record from *offset on, and moves *offset to it, or behind the batches. */
static enum record_search find_first_record(struct fetch_response_partitions *fetched, bool is_read_committed, int64_t *offset,
                                            int64_t *timestamp, int64_t *due_ms)
{
    struct slice batches = fetched->records;
    struct record_batch batch;
    struct record_iterator it;
    struct record record;
    if (fetched->error_code || record_batch_parse(batches, &batch)) return RECORD_UNREADABLE;
    do {
        bool is_aborted = slice_equal_str(slice_str(group_transaction_of_batch(fetched, &batch).state), "aborted"), is_found = false;
        if (!record_batch_is_control(&batch) && !(is_aborted && is_read_committed)) {
            enum err err = record_iterator_init(&it, &batch, BATCH_BYTES_MAX);
            while (!err && !is_found && record_iterator_next(&it, &record)) is_found = record.offset >= *offset;
            if (is_found) *due_ms = read_due_header(&record);
            bool is_whole = record_iterator_is_whole(&it);
            record_iterator_deinit(&it);
            if (!is_found && !is_whole) return RECORD_UNREADABLE;
        }
        *offset = is_found ? record.offset : record_batch_next_offset(&batch);
        if (is_found) *timestamp = record.timestamp;
        if (is_found) return RECORD_FOUND;
        batches = slice_make(batches.p + batch.bytes.n, batches.n - batch.bytes.n);
    } while (!record_batch_parse(batches, &batch));
    return RECORD_NOT_HERE;
}

void group_find_next_record(struct client *client, struct group_row *row)
{
    int64_t offset = max_i64(row->committed, row->start), timestamp = ROW_UNKNOWN;
    enum record_search search = RECORD_NOT_HERE;
    for (int i = 0; i < LAG_FETCHES_MAX && search == RECORD_NOT_HERE && offset < row->end; i++) {
        struct fetch_response_partitions fetched = group_fetch_with_outcomes(client, row, offset, i == 0 ? 1 : i * LAG_FETCH_BYTES);
        bool is_read_committed = !row->reads_uncommitted && !fetched.error_code && row->committed <= fetched.last_stable_offset;
        row->is_at_open_transaction = is_read_committed && offset >= fetched.last_stable_offset;
        if (row->is_at_open_transaction) break;
        search = find_first_record(&fetched, is_read_committed, &offset, &timestamp, &row->header_due_ms);
    }
    if (search == RECORD_FOUND) row->next_record = offset;
    if (search == RECORD_FOUND && timestamp >= 0) row->lag_ms = max_i64(env_wall_ms(client_env(client)) - timestamp, 0);
    if (search == RECORD_NOT_HERE && (offset >= row->end || row->is_at_open_transaction)) row->lag_ms = 0;
}
