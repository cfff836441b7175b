#include "tests/bench/floor_answers.h"

#include "common/assert.h"
#include "proto/codec_build.h"
#include "proto/frame.h"

struct floor_call {
    const struct floor_cluster *cluster;
    struct arena arena;
    void *request, *response;
    enum floor_promise promise;
};

static void floor_produce(struct floor_call *call)
{
    struct produce_request *request = call->request;
    struct produce_response *response = call->response;
    if (request->acks == 1) call->promise = FLOOR_WRITTEN;
    CODEC_EACH (topic, request, topic_data) {
        struct produce_response_responses *answer = CODEC_ADD(&call->arena, response, responses, produce_response_responses);
        answer->name = topic->name;
        CODEC_EACH (partition, topic, partition_data)
            CODEC_ADD(&call->arena, answer, partition_responses, produce_response_partition_responses)->index = partition->index;
    }
}

static void floor_describe(struct floor_call *call, struct metadata_response_topics *topic)
{
    for (int32_t i = 0; i < call->cluster->partitions; i++) {
        struct metadata_response_partitions *partition = CODEC_ADD(&call->arena, topic, partitions, metadata_response_partitions);
        partition->partition_index = i;
        partition->leader_id = i % call->cluster->nodes;
    }
}

static void floor_metadata(struct floor_call *call)
{
    struct metadata_request *request = call->request;
    struct metadata_response *response = call->response;
    response->cluster_id = slice_str("floor");
    for (int32_t i = 0; i < call->cluster->nodes; i++)
        *CODEC_ADD(&call->arena, response, brokers, metadata_response_brokers) =
            (struct metadata_response_brokers){.node_id = i, .host = slice_str(FLOOR_HOST), .port = call->cluster->ports[i]};
    CODEC_EACH (topic, request, topics) {
        struct metadata_response_topics *answer = CODEC_ADD(&call->arena, response, topics, metadata_response_topics);
        answer->name = topic->name;
        floor_describe(call, answer);
    }
}

static void floor_find_coordinator(struct floor_call *call)
{
    struct find_coordinator_response *response = call->response;
    response->host = slice_str(FLOOR_HOST);
    response->port = call->cluster->ports[0];
}

static void floor_offset_commit(struct floor_call *call)
{
    struct offset_commit_request *request = call->request;
    struct offset_commit_response *response = call->response;
    CODEC_EACH (topic, request, topics) {
        struct offset_commit_response_topics *answer = CODEC_ADD(&call->arena, response, topics, offset_commit_response_topics);
        answer->name = topic->name;
        CODEC_EACH (partition, topic, partitions)
            CODEC_ADD(&call->arena, answer, partitions, offset_commit_response_partitions)->partition_index = partition->partition_index;
    }
}

static void floor_init_producer_id(struct floor_call *call) { ((struct init_producer_id_response *)call->response)->producer_id = 1; }

static void floor_add_partitions(struct floor_call *call)
{
    struct add_partitions_to_txn_request *request = call->request;
    struct add_partitions_to_txn_response *response = call->response;
    CODEC_EACH (topic, request, v3_and_below_topics) {
        struct add_partitions_to_txn_response_add_partitions_to_txn_topic_result *answer = CODEC_ADD(
            &call->arena, response, results_by_topic_v3_and_below, add_partitions_to_txn_response_add_partitions_to_txn_topic_result);
        answer->name = topic->name;
        CODEC_EACH (index, topic, partitions)
            CODEC_ADD(&call->arena, answer, results_by_partition, add_partitions_to_txn_response_results_by_partition)->partition_index =
                *index;
    }
}

static void floor_api_versions(struct floor_call *call);

/* The versions end before topic ids and batches of coordinators. Without a function, the response's defaults are the answer. */
static const struct floor_api {
    int16_t key, version_max;
    enum floor_promise promise;
    void (*fill)(struct floor_call *call);
} floor_apis[] = {
    {API_PRODUCE, 9, FLOOR_DURABLE, floor_produce},
    {API_FETCH, 4, FLOOR_NOTHING, NULL}, /* without it, librdkafka would write an old format of records */
    {API_METADATA, 9, FLOOR_NOTHING, floor_metadata},
    {API_OFFSET_COMMIT, 7, FLOOR_DURABLE, floor_offset_commit},
    {API_FIND_COORDINATOR, 2, FLOOR_NOTHING, floor_find_coordinator},
    {API_API_VERSIONS, 4, FLOOR_NOTHING, floor_api_versions},
    {API_INIT_PRODUCER_ID, 4, FLOOR_NOTHING, floor_init_producer_id},
    {API_ADD_PARTITIONS_TO_TXN, 3, FLOOR_DURABLE, floor_add_partitions},
    {API_END_TXN, 3, FLOOR_DURABLE, NULL},
};
enum { FLOOR_APIS = sizeof floor_apis / sizeof *floor_apis };

static void floor_api_versions(struct floor_call *call)
{
    struct api_versions_response *response = call->response;
    for (const struct floor_api *api = floor_apis; api < floor_apis + FLOOR_APIS; api++)
        *CODEC_ADD(&call->arena, response, api_keys, api_versions_response_api_keys) =
            (struct api_versions_response_api_keys){api->key, api_version_min(api->key), api->version_max};
}

static const struct floor_api *find_floor_api(int16_t key)
{
    for (const struct floor_api *api = floor_apis; api < floor_apis + FLOOR_APIS; api++)
        if (api->key == key) return api;
    UNREACHABLE();
}

enum floor_promise floor_answer(const struct floor_cluster *cluster, struct slice frame, struct writer *out)
{
    struct frame_request header;
    ASSERT(frame_parse_request(frame, &header) == ERR_OK);
    const struct floor_api *api = find_floor_api(header.api_key);
    struct floor_call call = {.cluster = cluster, .promise = api->promise};
    arena_init(&call.arena, DECODE_BYTES_MAX);
    call.request = arena_alloc(&call.arena, codec_struct_size(api_request(api->key)));
    call.response = arena_alloc(&call.arena, codec_struct_size(api_response(api->key)));
    ASSERT(codec_decode_request(api_request(api->key), header.api_version, header.body, &call.arena, call.request) == ERR_OK);
    codec_set_defaults(api_response(api->key), call.response);
    if (api->fill) api->fill(&call);
    ASSERT(frame_encode_response(api->key, header.api_version, header.correlation_id, call.response, out, NULL, NULL) == ERR_OK);
    arena_deinit(&call.arena);
    return call.promise;
}
