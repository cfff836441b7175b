/* Metadata: lists brokers, topics and leaders. May also create a topic that the client names (auto.create.topics.enable). */
#include "broker/handlers/faults.h"
#include "broker/handlers/leader_hold.h"
#include "broker/handlers/topic_creation.h"
#include "broker/handlers/topic_view.h"
#include "common/map.h"
#include "common/mutant.h"

#define OPERATIONS_UNKNOWN INT32_MIN /* the client did not ask */

static bool is_late_broker(const struct call *call, const struct image_broker *broker)
{
    struct connection *connection = call->request->connection;
    return connection && connection_notes(connection)->needs_late_brokers && call_endpoint(call, broker) &&
           late_brokers_has(&call->dispatch->late_brokers, broker->id, env_now_us(call->dispatch->env));
}

static void add_metadata_brokers(struct call *call, struct metadata_response *response)
{
    const struct image *image = call_image(call);
    struct image_broker *broker = NULL;
    response->brokers = arena_calloc(&call->arena, map_count(&image->brokers), sizeof *response->brokers);
    for (uint32_t at = 0; (broker = image_next_broker(image, &at));) {
        if (!is_visible_broker(call, broker) && !is_late_broker(call, broker)) continue;
        const struct image_listener *listener = call_endpoint(call, broker);
        response->brokers[response->brokers_count++] =
            (struct metadata_response_brokers){.node_id = broker->id,
                                               .host = slice_str(listener->host),
                                               .port = listener->port,
                                               .rack = *broker->rack ? slice_str(broker->rack) : SLICE_NULL};
    }
}

static void fill_metadata_partition(struct call *call, const struct image_topic *topic, int32_t index,
                                    struct metadata_response_partitions *out)
{
    enum kafka_error no_listener = call->api_version >= 6 ? KAFKA_LISTENER_NOT_FOUND : KAFKA_LEADER_NOT_AVAILABLE;
    struct partition_view view = partition_view(call, topic, index, no_listener);
    *out = (struct metadata_response_partitions){.error_code = view.error,
                                                 .partition_index = index,
                                                 .leader_id = view.leader_id,
                                                 .leader_epoch = view.leader_epoch,
                                                 .replica_nodes = view.replicas.items,
                                                 .replica_nodes_count = view.replicas.count,
                                                 .isr_nodes = view.isr.items,
                                                 .isr_nodes_count = view.isr.count,
                                                 .offline_replicas = view.offline.items,
                                                 .offline_replicas_count = view.offline.count};
}

static void fill_topic(struct call *call, const struct metadata_request *request, const struct image_topic *topic,
                       struct metadata_response_topics *out)
{
    struct slice name = slice_make(topic->name, topic->name_size);
    *out = (struct metadata_response_topics){.name = name,
                                             .topic_id = topic->id,
                                             .is_internal = is_internal_topic(name),
                                             .partitions_count = topic->partition_count,
                                             .topic_authorized_operations = OPERATIONS_UNKNOWN};
    if (call->request->connection && connection_notes(call->request->connection)->hides_topic_ids) out->topic_id = (struct uuid){0};
    if (request->include_topic_authorized_operations) out->topic_authorized_operations = access_operations(&call->access, ACL_TOPIC, name);
    out->partitions = arena_calloc(&call->arena, (size_t)topic->partition_count, sizeof *out->partitions);
    for (int32_t i = 0; i < topic->partition_count; i++) fill_metadata_partition(call, topic, i, &out->partitions[i]);
}

/* Whether the request means the topic by its id. If it has both an id and a name, the id counts. */
static bool is_by_id(const struct metadata_request_topics *wanted)
{
    return slice_is_null(wanted->name) || !uuid_is_zero(wanted->topic_id);
}

static const struct image_topic *find_metadata_topic(const struct image *image, const struct metadata_request_topics *wanted)
{
    return is_by_id(wanted) ? image_topic_by_id(image, wanted->topic_id) : image_topic_by_name(image, wanted->name);
}

/* May also begin to create it. As with Kafka's KRaft brokers, the answer is still "unknown": the client waits a little and asks again. */
static enum kafka_error error_of_missing_topic(struct call *call, const struct metadata_request *request,
                                               const struct metadata_request_topics *wanted)
{
    if (is_by_id(wanted)) return KAFKA_UNKNOWN_TOPIC_ID;
    bool is_wanted = request->allow_auto_topic_creation && config_flag(call->dispatch->config, CONFIG_AUTO_CREATE_TOPICS_ENABLE);
    if (is_wanted && !access_allows_topic_or_cluster(&call->access, ACL_CREATE, wanted->name)) return KAFKA_TOPIC_AUTHORIZATION_FAILED;
    if (!is_valid_topic_name(wanted->name)) return KAFKA_INVALID_TOPIC_EXCEPTION;
    if (is_wanted) topic_creation_start(call->dispatch, wanted->name);
    return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
}

static void fill_refused_topic(struct call *call, const struct metadata_request *request, const struct metadata_request_topics *wanted,
                               enum kafka_error error, struct metadata_response_topics *out)
{
    bool has_id = is_by_id(wanted);
    *out = (struct metadata_response_topics){.error_code = error,
                                             .name = !has_id                  ? wanted->name
                                                     : call->api_version < 12 ? SLICE_LITERAL("")
                                                                              : SLICE_NULL,
                                             .topic_id = wanted->topic_id,
                                             .is_internal = !has_id && is_internal_topic(wanted->name),
                                             .topic_authorized_operations = OPERATIONS_UNKNOWN};
    if (request->include_topic_authorized_operations && !has_id && error != KAFKA_TOPIC_AUTHORIZATION_FAILED)
        out->topic_authorized_operations = access_operations(&call->access, ACL_TOPIC, wanted->name);
}

static void add_all_topics(struct call *call, const struct metadata_request *request, struct metadata_response *response)
{
    const struct image *image = call_image(call);
    struct image_topic *topic = NULL;
    response->topics = arena_calloc(&call->arena, map_count(&image->topics), sizeof *response->topics);
    for (uint32_t at = 0; (topic = image_next_topic(image, &at));)
        if (call_may_see(call, slice_make(topic->name, topic->name_size)))
            fill_topic(call, request, topic, &response->topics[response->topics_count++]);
}

/* Whether the answer has this topic already. If not, notes it in `told`: a topic that is named twice is described once. */
static bool is_told(struct map *told, const struct image_topic *topic, const struct metadata_request_topics *wanted)
{
    struct slice name = topic ? slice_make(topic->name, topic->name_size) : is_by_id(wanted) ? SLICE_NULL : wanted->name;
    if (slice_is_null(name)) return false;
    if (map_get(told, name)) return true;
    map_put(told, name, told);
    return false;
}

static void add_wanted_topics(struct call *call, const struct metadata_request *request, struct metadata_response *response)
{
    const struct image *image = call_image(call);
    LOCAL_MAP(told, image_seed(call_image(call)));
    response->topics = arena_calloc(&call->arena, (size_t)request->topics_count, sizeof *response->topics);
    for (int32_t i = 0; i < request->topics_count; i++) {
        const struct metadata_request_topics *wanted = &request->topics[i];
        const struct image_topic *topic = find_metadata_topic(image, wanted);
        bool is_denied =
            topic ? !call_may(call, slice_make(topic->name, topic->name_size)) : !is_by_id(wanted) && !call_may(call, wanted->name);
        if (is_denied && !MUTANT("metadata_shows_denied")) topic = NULL;
        if (is_told(&told, topic, wanted)) continue;
        struct metadata_response_topics *out = &response->topics[response->topics_count++];
        enum kafka_error injected = call_injected_error(call, topic ? slice_make(topic->name, topic->name_size) : wanted->name);
        if (injected && !is_denied)
            fill_refused_topic(call, request, wanted, injected, out);
        else if (topic)
            fill_topic(call, request, topic, out);
        else
            fill_refused_topic(call, request, wanted,
                               is_denied ? KAFKA_TOPIC_AUTHORIZATION_FAILED : error_of_missing_topic(call, request, wanted), out);
    }
}

static void answer_metadata(struct call *call, const void *message)
{
    const struct metadata_request *request = message;
    const struct image *image = call_image(call);
    /* Version 0 has no null: its empty array means all topics. */
    bool wants_all = request->topics_count < 0 || (call->api_version == 0 && request->topics_count == 0);
    struct metadata_response response = {
        .cluster_id = slice_str(image->cluster_id),
        .controller_id = visible_controller(call),
        .cluster_authorized_operations = request->include_cluster_authorized_operations ? cluster_operations(call) : OPERATIONS_UNKNOWN};
    add_metadata_brokers(call, &response);
    if (wants_all)
        add_all_topics(call, request, &response);
    else
        add_wanted_topics(call, request, &response);
    call_respond(call, &response);
}

/* An id with different names beside it is no repeat for the decoder. */
static void each_metadata_leader(const struct call *call, const void *message, leader_visit_fn *visit, void *context)
{
    const struct metadata_request *request = message;
    bool is_done = false;
    LOCAL_MAP(visited, image_seed(call_image(call)));
    for (int32_t i = 0; !is_done && i < request->topics_count; i++) {
        const struct image_topic *topic = find_metadata_topic(call_image(call), &request->topics[i]);
        if (!topic || is_told(&visited, topic, &request->topics[i]) || !call_may_see(call, slice_make(topic->name, topic->name_size)))
            continue;
        for (int32_t p = 0; !is_done && p < topic->partition_count; p++) is_done = visit(context, topic->partitions[p].leader);
    }
}

static const struct leader_question WHO_LEADS = {each_metadata_leader, answer_metadata, 0};

enum request_progress handle_metadata(struct call *call, const void *message)
{
    return leader_hold_ask(&call->dispatch->hold, call, &WHO_LEADS, message);
}
