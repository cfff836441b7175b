/* Small requests for train.sh, in the versions that current clients send. The benchmark's load generator has only older ones.
 *
 *   train-client ADDRESS TOPIC ROUNDS      each round produces a record to partition 0, fetches it, and commits its offset */
#include "common/array.h"
#include "common/str.h"
#include "proto/api.h"
#include "proto/codec.h"
#include "proto/records/record_batch.h"
#include "tests/bench/raw.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { METADATA_VERSION = 12, FETCH_BYTES = 1 << 20, RETRY_US = 1000, RETRIES_MAX = 30000 };

static const struct client_kind {
    int16_t produce, fetch, commit;
    bool has_session;
} CLIENT_KINDS[] = {{7, 11, 7, false}, {9, 12, 8, true}, {10, 16, 9, false}, {13, 18, 10, true}};

struct trainer {
    struct wire leader, coordinator;
    struct arena arena; /* of one round */
    struct slice topic;
    struct uuid topic_id;
    int32_t session_id, session_epoch;
};

static void require(bool is_done, int16_t api_key, int error)
{
    if (is_done) return;
    (void)fprintf(stderr, "train-client: %s has failed with error %d\n", api_name(api_key), error);
    exit(1);
}

/* Returns the response, in the arena. */
static const void *exchange(struct trainer *t, struct wire *w, int16_t api_key, int16_t version, const void *request)
{
    struct writer body = {0};
    struct reader r = {0};
    void *response = arena_alloc(&t->arena, codec_struct_size(api_response(api_key)));
    enum err err = codec_encode(api_request(api_key), version, request, &body);
    ASSERT(err == ERR_OK);
    struct buf *frame = wire_call(w, api_key, version, version >= api_flexible_min(api_key), writer_slice(&body), &r);
    require(frame != NULL, api_key, RAW_NO_ANSWER);
    err = codec_decode_exact(api_response(api_key), version, arena_copy(&t->arena, slice_make(r.p, r.left)), &t->arena, response);
    ASSERT(err == ERR_OK);
    buf_unref(frame);
    writer_deinit(&body);
    return response;
}

static void find_topic_id(struct trainer *t)
{
    struct metadata_request request = {.topics = &(struct metadata_request_topics){.name = t->topic}, .topics_count = 1};
    const struct metadata_response *response = exchange(t, &t->leader, API_METADATA, METADATA_VERSION, &request);
    t->topic_id = response->topics->topic_id;
}

/* Returns the record's offset. */
static int64_t produce_record(struct trainer *t, int16_t version)
{
    static const uint8_t value[100];
    struct record_batch_spec spec;
    struct record_batch_builder builder;
    record_batch_spec_init(&spec);
    record_batch_builder_init(&builder, &spec);
    record_batch_builder_add(&builder, 1, SLICE_NULL, slice_make(value, sizeof value), NULL, 0);
    struct buf *batch = record_batch_builder_finish(&builder);
    struct produce_request_partition_data partition = {.records = buf_slice(batch)};
    struct produce_request_topic_data topic = {t->topic, t->topic_id, &partition, 1};
    struct produce_request request;
    codec_set_defaults(KMSG_PRODUCE_REQUEST, &request);
    request.acks = -1;
    request.timeout_ms = RAW_TIMEOUT_MS;
    request.topic_data = &topic;
    request.topic_data_count = 1;
    const struct produce_response *response = exchange(t, &t->leader, API_PRODUCE, version, &request);
    const struct produce_response_partition_responses *result = response->responses->partition_responses;
    require(result->error_code == 0, API_PRODUCE, result->error_code);
    buf_unref(batch);
    return result->base_offset;
}

static void fetch_record(struct trainer *t, const struct client_kind *kind, int64_t offset)
{
    struct fetch_request_topics topic = {t->topic, t->topic_id, CODEC_NEW(&t->arena, fetch_request_partitions, 1), 1};
    struct fetch_request request;
    topic.partitions->fetch_offset = offset;
    topic.partitions->partition_max_bytes = FETCH_BYTES;
    codec_set_defaults(KMSG_FETCH_REQUEST, &request);
    request.max_wait_ms = RAW_TIMEOUT_MS;
    request.min_bytes = 1;
    request.topics = &topic;
    request.topics_count = 1;
    request.session_id = kind->has_session ? t->session_id : 0;
    request.session_epoch = kind->has_session ? t->session_epoch++ : -1;
    const struct fetch_response *response = exchange(t, &t->leader, API_FETCH, kind->fetch, &request);
    require(response->responses_count == 1, API_FETCH, response->error_code);
    require(response->responses->partitions->records.n > 0, API_FETCH, response->responses->partitions->error_code);
    if (kind->has_session) t->session_id = response->session_id;
}

/* The group has the topic's name. */
static void commit_offset(struct trainer *t, int16_t version, int64_t offset)
{
    struct offset_commit_request_partitions partition = {.committed_offset = offset, .committed_metadata = SLICE_LITERAL("")};
    struct offset_commit_request_topics topic = {t->topic, t->topic_id, &partition, 1};
    struct offset_commit_request request;
    codec_set_defaults(KMSG_OFFSET_COMMIT_REQUEST, &request);
    request.group_id = t->topic;
    request.topics = &topic;
    request.topics_count = 1;
    for (int retries = 0;; retries++) {
        const struct offset_commit_response *response = exchange(t, &t->coordinator, API_OFFSET_COMMIT, version, &request);
        int error = response->topics->partitions->error_code;
        if (error == 0) return;
        require(raw_is_coming_up(error) && retries < RETRIES_MAX, API_OFFSET_COMMIT, error);
        (void)usleep(RETRY_US);
    }
}

int main(int argc, char **argv)
{
    int64_t rounds = 0;
    char coordinator[RAW_ADDRESS_MAX];
    if (argc != 4 || !str_parse_i64(slice_str(argv[3]), &rounds)) {
        (void)fprintf(stderr, "usage: train-client ADDRESS TOPIC ROUNDS\n");
        return 2;
    }
    struct trainer t = {.topic = slice_str(argv[2])};
    arena_init(&t.arena, SIZE_MAX);
    require(raw_open_leader(argv[1], argv[2], 0, &t.leader), API_METADATA, RAW_NO_ANSWER);
    require(raw_await_coordinator(argv[1], RAW_GROUP, argv[2], coordinator) && wire_open(&t.coordinator, coordinator, RAW_TIMEOUT_MS),
            API_FIND_COORDINATOR, RAW_NO_ANSWER);
    find_topic_id(&t);
    for (int64_t round = 0; round < rounds; round++) {
        const struct client_kind *kind = &CLIENT_KINDS[(size_t)round % ARRAY_COUNT(CLIENT_KINDS)];
        int64_t offset = produce_record(&t, kind->produce);
        fetch_record(&t, kind, offset);
        commit_offset(&t, kind->commit, offset + 1);
        arena_deinit(&t.arena);
    }
    return 0;
}
