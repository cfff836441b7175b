#include "broker/cli/link/link_cluster.h"

#include "common/str.h"

#define BRIEF_REQUEST_MS      3000 /* for what a broker of the destination answers from memory */
#define CHANGE_MS             10000
#define FETCH_BY_NAME_VERSION 12
#define REPLICA_DEBUGGING     (-2) /* gets log ends, and from Skiff also empty batches */

static void *request_own_address(struct client *client, const char *address, int16_t api_key, int16_t version, const void *request)
{
    struct slice host = SLICE_NULL;
    uint16_t port = 0;
    size_t count = 0;
    const struct client_node *nodes = client_nodes(client, &count);
    (void)str_parse_host_port(slice_str(address), &host, &port);
    for (size_t i = 0; i < count; i++)
        if (nodes[i].port == port && slice_equal_str(host, nodes[i].host))
            return client_ask(client, nodes[i].id, api_key, version, request);
    return client_ask_address(client, host, port, api_key, version, request);
}

/* NOLINTBEGIN(misc-no-recursion): a request passes through two clusters at most */
static void *request_at_address(struct link_cluster *cluster, const char *address, int16_t api_key, int16_t version, const void *request)
{
    struct arena *arena = client_arena(cluster->client);
    struct writer body = {0};
    if (!api_has_version(api_key, version) || (cluster->via && codec_encode(api_request(api_key), version, request, &body) != ERR_OK)) {
        writer_deinit(&body);
        client_complain(cluster->client, "%s is too old for this %s request: a link needs Kafka 2.1 or later", address, api_name(api_key));
        return NULL;
    }
    if (!cluster->via) return request_own_address(cluster->client, address, api_key, version, request);
    Skiff__LinkQuery *query = PB_NEW(arena, link_query);
    query->relay = PB_NEW(arena, link_relay);
    query->relay->config_path = cluster->link->config_path;
    query->relay->address = pb_lend(address);
    query->relay->api_key = api_key;
    query->relay->api_version = version;
    if (body.buf) query->relay->body = pb_lend_bytes(writer_slice(&body));
    const Skiff__LinkAnswer *answer = link_cluster_query(cluster->via, cluster->via_broker, 0, query);
    writer_deinit(&body);
    void *response = answer ? codec_decode_response(arena, api_key, version, pb_slice(answer->relayed)) : NULL;
    if (answer && !response) client_complain(cluster->client, "the %s response of %s is malformed", api_name(api_key), address);
    return response;
}

void *link_cluster_request(struct link_cluster *cluster, int32_t broker_id, int16_t api_key, int16_t version_max, const void *request)
{
    const struct metadata_response_brokers *broker = source_broker(&cluster->view, broker_id);
    const char *address = broker ? link_address_text(client_arena(cluster->client), broker->host, broker->port) : cluster->address;
    void *response = request_at_address(cluster, address, api_key, source_version(cluster->view.versions, api_key, version_max), request);
    cluster->is_unreachable = !response;
    return response;
}

const Skiff__LinkAnswer *link_cluster_query(struct link_cluster *cluster, int32_t broker_id, uint32_t shard, const Skiff__LinkQuery *query)
{
    struct arena *arena = client_arena(cluster->client);
    struct describe_cluster_request *request = CODEC_NEW(arena, describe_cluster_request, 1);
    request->skiff_link = pb_pack_in(arena, &query->base);
    request->skiff_shard = (int32_t)shard;
    client_set_timeout(cluster->client, query->relay ? LINK_REQUEST_MS : BRIEF_REQUEST_MS);
    const struct describe_cluster_response *response = link_cluster_request(cluster, broker_id, API_DESCRIBE_CLUSTER, 0, request);
    client_set_timeout(cluster->client, LINK_REQUEST_MS);
    if (!response) return NULL;
    const Skiff__LinkAnswer *answer = pb_unpack_in(arena, &skiff__link_answer__descriptor, response->skiff_link);
    if (response->error_code)
        client_complain(cluster->client, "%.*s", SLICE_ARG(response->error_message));
    else if (!answer)
        client_complain(cluster->client, "that broker has no links: it is not Skiff, or an older one. Send the command to the destination");
    return answer;
}
/* NOLINTEND(misc-no-recursion) */

enum kafka_error link_cluster_change(struct link_cluster *cluster, const Skiff__LinkChange *change)
{
    struct update_features_request request = {.timeout_ms = CHANGE_MS,
                                              .skiff_link = pb_pack_in(client_arena(cluster->client), &change->base)};
    const struct update_features_response *response = link_cluster_request(cluster, ANY_BROKER, API_UPDATE_FEATURES, 0, &request);
    if (!response) return KAFKA_NETWORK_EXCEPTION;
    if (response->error_code) client_complain(cluster->client, "%.*s", SLICE_ARG(response->error_message));
    return (enum kafka_error)response->error_code;
}

/* ---- the view ---- */

const char *link_address_text(struct arena *arena, struct slice host, int32_t port)
{
    return ARENA_TEXT(arena, memchr(host.p, ':', host.n) ? "[%.*s]:%d" : "%.*s:%d", SLICE_ARG(host), port);
}

static bool load_view_from(struct link_cluster *cluster, const char *address)
{
    struct api_versions_request *hello = CODEC_NEW(client_arena(cluster->client), api_versions_request, 1);
    struct metadata_request request;
    client_set_timeout(cluster->client, BRIEF_REQUEST_MS);
    const struct api_versions_response *versions = request_at_address(cluster, address, API_API_VERSIONS, 0, hello);
    client_set_timeout(cluster->client, LINK_REQUEST_MS);
    struct metadata_response *metadata =
        versions ? request_at_address(cluster, address, API_METADATA, source_metadata_request(versions, &request), &request) : NULL;
    if (!metadata) return false;
    source_view_deinit(&cluster->view);
    source_view_init(&cluster->view, versions, metadata, 0);
    cluster->address = address;
    return true;
}

bool link_cluster_load(struct link_cluster *cluster)
{
    struct arena *arena = client_arena(cluster->client);
    size_t count = 0;
    const struct client_node *nodes = client_nodes(cluster->client, &count);
    for (size_t i = 0; !cluster->via && i < count; i++) {
        const struct client_node *node = &nodes[(client_seed_index(cluster->client) + i) % count];
        if (load_view_from(cluster, link_address_text(arena, slice_str(node->host), node->port))) return true;
    }
    for (struct slice rest = slice_str(cluster->via ? cluster->link->source : NULL), address; str_split(&rest, ',', &address);)
        if (load_view_from(cluster, arena_text(arena, str_trim(address)))) return true;
    return false;
}

void link_cluster_deinit(struct link_cluster *cluster) { source_view_deinit(&cluster->view); }

/* ---- logs ---- */

static bool complain_of_partition(const struct link_cluster *cluster, struct slice topic, int32_t partition, int16_t error)
{
    client_complain(cluster->client, "%.*s-%d %s: %s", SLICE_ARG(topic), partition, cluster->via ? "at the source" : "here",
                    kafka_error_name(error));
    return false;
}

static bool list_offsets_at(struct link_cluster *cluster, int32_t broker_id, const struct map *topics, int64_t timestamp)
{
    struct list_offsets_request request = {.replica_id = REPLICA_DEBUGGING};
    MAP_FOR_EACH (topics, const struct topic_offsets, topic) {
        const struct metadata_response_topics *known = source_topic(&cluster->view, slice_str(topic->name));
        CODEC_EACH (partition, known, partitions)
            if (partition->leader_id == broker_id)
                list_offsets_add(client_arena(cluster->client), &request, known->name, partition->partition_index, partition->leader_epoch,
                                 timestamp);
    }
    if (request.topics_count == 0) return true;
    const struct list_offsets_response *response =
        link_cluster_request(cluster, broker_id, API_LIST_OFFSETS, LINK_LIST_OFFSETS_VERSION, &request);
    if (!response) return false;
    CODEC_EACH (listed, response, topics)
        CODEC_EACH (partition, listed, partitions) {
            struct topic_offsets *topic = map_get(topics, listed->name);
            if (partition->error_code)
                return complain_of_partition(cluster, listed->name, partition->partition_index, partition->error_code);
            if (topic && partition->partition_index >= 0 && partition->partition_index < topic->count)
                topic->of[partition->partition_index] = partition->offset;
        }
    return true;
}

bool link_cluster_offsets(struct link_cluster *cluster, struct topic_offsets *topics, size_t count, int64_t timestamp)
{
    struct map by_name;
    bool is_whole = true;
    map_init(&by_name, 0);
    for (struct topic_offsets *topic = topics; topic < topics + count; topic++) {
        const struct metadata_response_topics *known = source_topic(&cluster->view, slice_str(topic->name));
        topic->count = known ? known->partitions_count : 0;
        topic->of = arena_calloc(client_arena(cluster->client), (size_t)topic->count, sizeof *topic->of);
        for (int32_t i = 0; i < topic->count; i++) topic->of[i] = INT64_MIN;
        if (known) map_put(&by_name, known->name, topic);
    }
    CODEC_EACH (broker, cluster->view.metadata, brokers)
        is_whole = is_whole && list_offsets_at(cluster, broker->node_id, &by_name, timestamp);
    MAP_FOR_EACH (&by_name, const struct topic_offsets, topic)
        for (int32_t i = 0; is_whole && i < topic->count; i++)
            if (topic->of[i] == INT64_MIN) is_whole = complain_of_partition(cluster, slice_str(topic->name), i, KAFKA_LEADER_NOT_AVAILABLE);
    map_deinit(&by_name);
    return is_whole;
}

const struct fetch_response_partitions *link_cluster_fetch(struct link_cluster *cluster, struct log_place place, int32_t bytes_max,
                                                           bool is_read_committed)
{
    struct arena *arena = client_arena(cluster->client);
    const struct metadata_response_partitions *known =
        source_partition(source_topic(&cluster->view, slice_str(place.topic)), place.partition);
    if (!known || known->leader_id < 0) {
        (void)complain_of_partition(cluster, slice_str(place.topic), place.partition,
                                    known ? KAFKA_LEADER_NOT_AVAILABLE : KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
        return NULL;
    }
    struct fetch_request *request = CODEC_NEW(arena, fetch_request, 1);
    struct fetch_request_topics *topic = CODEC_ADD(arena, request, topics, fetch_request_topics);
    struct fetch_request_partitions *wanted = CODEC_ADD(arena, topic, partitions, fetch_request_partitions);
    if (!cluster->via || cluster->link->is_skiff) request->replica_id = REPLICA_DEBUGGING;
    request->isolation_level = is_read_committed ? 1 : 0;
    request->min_bytes = 1;
    request->max_wait_ms = BRIEF_REQUEST_MS;
    topic->topic = slice_str(place.topic);
    wanted->partition = place.partition;
    wanted->current_leader_epoch = known->leader_epoch;
    wanted->fetch_offset = place.offset;
    wanted->partition_max_bytes = bytes_max;
    const struct fetch_response *response = link_cluster_request(cluster, known->leader_id, API_FETCH, FETCH_BY_NAME_VERSION, request);
    if (!response) return NULL;
    const struct fetch_response_partitions *fetched =
        response->responses_count && response->responses->partitions_count ? response->responses->partitions : NULL;
    if (fetched && !fetched->error_code) return fetched;
    (void)complain_of_partition(cluster, topic->topic, place.partition,
                                (int16_t)(fetched ? fetched->error_code : KAFKA_THROTTLING_QUOTA_EXCEEDED));
    return NULL;
}
