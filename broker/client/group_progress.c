/* What the members of a group read, and how far they are behind (group_questions.h). */
#include "broker/client/group_questions.h"
#include "proto/codec.h"
#include "proto/records/record_batch.h"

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

/* The time of the first record from *offset on, or ROW_UNKNOWN if it cannot be read. False: compaction has left none in these batches, and
 * *offset is behind them. */
static bool find_first_timestamp(struct slice batches, int64_t *offset, int64_t *timestamp)
{
    struct record_batch batch;
    struct record_iterator it;
    struct record record;
    *timestamp = ROW_UNKNOWN;
    if (record_batch_parse(batches, &batch)) return true;
    do {
        bool is_found = false;
        enum err err = record_iterator_init(&it, &batch, BATCH_BYTES_MAX);
        while (!err && !is_found && record_iterator_next(&it, &record)) is_found = record.offset >= *offset;
        bool is_whole = record_iterator_is_whole(&it);
        record_iterator_deinit(&it);
        if (is_found) *timestamp = record.timestamp;
        if (is_found || !is_whole) return true;
        *offset = record_batch_next_offset(&batch);
        batches = slice_make(batches.p + batch.bytes.n, batches.n - batch.bytes.n);
    } while (!record_batch_parse(batches, &batch));
    return false;
}

struct fetch_response_partitions group_fetch_batches(struct client *client, const struct group_row *row, int64_t offset, int32_t bytes,
                                                     bool is_read_committed)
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

int64_t group_ask_lag_ms(struct client *client, const struct group_row *row)
{
    int64_t offset = row->committed, timestamp = ROW_UNKNOWN;
    for (int i = 0; i < LAG_FETCHES_MAX; i++) {
        struct fetch_response_partitions fetched = group_fetch_batches(client, row, offset, i == 0 ? 1 : LAG_FETCH_BYTES, false);
        if (fetched.error_code) return ROW_UNKNOWN;
        if (find_first_timestamp(fetched.records, &offset, &timestamp)) break;
        if (offset >= row->end) return 0;
    }
    int64_t now_ms = env_wall_ms(client_env(client));
    return timestamp < 0 ? ROW_UNKNOWN : now_ms > timestamp ? now_ms - timestamp : 0;
}
