/* FindCoordinator: the coordinator of a group is the leader of the partition of __consumer_offsets that has the group. For a transactional
 * id the topic is __transaction_state, for the state of a share group __share_group_state. The first request creates the topic. */
#include "broker/coordinators/transactions/txn_coordinator.h"
#include "broker/handlers/faults.h"
#include "broker/handlers/group_call.h"
#include "broker/handlers/leader_hold.h"
#include "broker/handlers/share_calls.h"
#include "broker/handlers/topic_creation.h"
#include "common/str.h"

#define BATCHES_FROM       4 /* the version from which a request may have several keys (KIP-699) */
#define STATES_FROM        6
#define GROUPS_AWAITED_MAX 16 /* a request with more groups is not held, because each group is checked after every change of metadata */

enum coordinator_key_type { COORDINATOR_OF_GROUP = 0, COORDINATOR_OF_TRANSACTION = 1, COORDINATOR_OF_STATE = 2 };

static void refuse_coordinator(struct find_coordinator_response_coordinators *to, enum kafka_error error, const char *text)
{
    to->node_id = to->port = -1;
    to->host = SLICE_LITERAL("");
    to->error_code = error;
    to->error_message = text ? slice_str(text) : error_text(error);
}

static bool has_coordinators(const struct call *call, int8_t type)
{
    if (type == COORDINATOR_OF_STATE) return call->api_version >= STATES_FROM && has_share_groups(call);
    return type == COORDINATOR_OF_GROUP || type == COORDINATOR_OF_TRANSACTION;
}

static const char *topic_of_key_type(int8_t type)
{
    return type == COORDINATOR_OF_GROUP ? OFFSETS_TOPIC : type == COORDINATOR_OF_STATE ? SHARE_STATE_TOPIC : TRANSACTIONS_TOPIC;
}

/* The topic that has keys of this type, if it is still to be created; otherwise null. */
static struct slice missing_coordinator_topic(const struct call *call, int8_t type)
{
    struct slice name = slice_str(topic_of_key_type(type));
    return has_coordinators(call, type) && !image_topic_by_name(call_image(call), name) ? name : SLICE_NULL;
}

static int32_t leader_of(const struct call *call, int8_t type, struct slice key)
{
    const struct image_topic *topic = image_topic_by_name(call_image(call), slice_str(topic_of_key_type(type)));
    return topic ? topic->partitions[partition_of_key(topic, key)].leader : NO_LEADER;
}

static void name_coordinator(struct call *call, int8_t type, struct find_coordinator_response_coordinators *to)
{
    bool is_group = type == COORDINATOR_OF_GROUP;
    struct slice missing = missing_coordinator_topic(call, type);
    if (!slice_is_null(missing)) {
        topic_creation_start(call->dispatch, missing);
        refuse_coordinator(to, KAFKA_COORDINATOR_NOT_AVAILABLE,
                           is_group ? "The offsets topic is being created."
                                    : (const char *)arena_printf(&call->arena, "%s is being created.", topic_of_key_type(type)).p);
        return;
    }
    const struct image_broker *leader = image_broker_get(call_image(call), leader_of(call, type, to->key));
    const struct image_listener *listener = leader && !leader->fenced ? call_endpoint(call, leader) : NULL;
    if (!listener) {
        refuse_coordinator(to, KAFKA_COORDINATOR_NOT_AVAILABLE,
                           is_group ? "The partition of the offsets topic that has this group has no leader."
                                    : (const char *)arena_printf(&call->arena, "The partition of %s that has this id has no leader.",
                                                                 topic_of_key_type(type))
                                          .p);
        return;
    }
    to->node_id = leader->id;
    to->host = slice_str(listener->host);
    to->port = listener->port;
    to->error_message = call->api_version < BATCHES_FROM ? SLICE_LITERAL("NONE") : SLICE_LITERAL(""); /* as Kafka answers */
}

static enum acl_resource resource_of_key(int8_t type)
{
    return type == COORDINATOR_OF_GROUP ? ACL_GROUP : type == COORDINATOR_OF_STATE ? ACL_CLUSTER : ACL_TRANSACTIONAL_ID;
}

static bool may_find_coordinator(const struct call *call, int8_t type, struct slice key, bool is_logged)
{
    if (type == COORDINATOR_OF_STATE)
        return (is_logged ? access_allows_cluster : access_would_allow_cluster)(&call->access, ACL_CLUSTER_ACTION);
    return (is_logged ? access_allows : access_would_allow)(&call->access, ACL_DESCRIBE, resource_of_key(type), key);
}

/* Cuts the text at its last colon, and returns what stood behind that. */
static struct slice cut_last_field(struct slice *text)
{
    size_t end = text->n;
    while (text->n > 0 && text->p[--text->n] != ':') continue;
    return text->n > 0 ? slice_make(text->p + text->n + 1, end - text->n - 1) : SLICE_LITERAL("");
}

static bool is_state_key_text(struct slice key)
{
    struct uuid topic_id;
    int64_t partition = 0;
    return str_parse_i64(cut_last_field(&key), &partition) && uuid_parse(cut_last_field(&key), &topic_id);
}

static void find_coordinator_of(struct call *call, int8_t type, struct slice key, struct find_coordinator_response_coordinators *to)
{
    *to = (struct find_coordinator_response_coordinators){.key = key};
    if (has_coordinators(call, type) && !may_find_coordinator(call, type, key, true))
        refuse_coordinator(to, access_error(resource_of_key(type)), NULL);
    else if (call_injected_error(call, key))
        refuse_coordinator(to, call->fault->error, NULL);
    else if (has_coordinators(call, type) && type == COORDINATOR_OF_STATE && !is_state_key_text(key))
        refuse_coordinator(to, KAFKA_INVALID_REQUEST, "The key of a share group's state is GROUP:TOPIC-ID:PARTITION.");
    else if (has_coordinators(call, type))
        name_coordinator(call, type, to);
    else
        refuse_coordinator(to, KAFKA_INVALID_REQUEST,
                           "Only groups (0), transactions (1) and, with share.version, the states of share groups (2) have coordinators.");
}

static int8_t coordinator_type_of(const struct call *call, const struct find_coordinator_request *request)
{
    if (call->api_version > 0) return request->key_type;
    return COORDINATOR_OF_GROUP;
}

static void respond_one(struct call *call, const struct find_coordinator_request *request)
{
    struct find_coordinator_response_coordinators found;
    find_coordinator_of(call, coordinator_type_of(call, request), request->key, &found);
    struct find_coordinator_response response = {.error_code = found.error_code,
                                                 .error_message = found.error_message,
                                                 .node_id = found.node_id,
                                                 .host = found.host,
                                                 .port = found.port};
    call_respond(call, &response);
}

static void respond_all(struct call *call, const struct find_coordinator_request *request)
{
    struct find_coordinator_response response = {.host = SLICE_LITERAL(""), .coordinators_count = request->coordinator_keys_count};
    response.coordinators = arena_calloc(&call->arena, (size_t)request->coordinator_keys_count, sizeof *response.coordinators);
    for (int32_t i = 0; i < request->coordinator_keys_count; i++)
        find_coordinator_of(call, request->key_type, request->coordinator_keys[i], &response.coordinators[i]);
    call_respond(call, &response);
}

static void answer_coordinator(struct call *call, const void *message)
{
    if (call->api_version < BATCHES_FROM)
        respond_one(call, message);
    else
        respond_all(call, message);
}

/* ---- holding the request (leader_hold.h) ------------------------------------------------------------------------- */

/* Visits no leader if the request has many groups, so that it is not held: it comes from a tool, which can ask again. */
static void each_coordinator_leader(const struct call *call, const void *message, leader_visit_fn *visit, void *context)
{
    const struct find_coordinator_request *request = message;
    int8_t type = coordinator_type_of(call, request);
    if (!has_coordinators(call, type) || request->coordinator_keys_count > GROUPS_AWAITED_MAX) return;
    if (call->api_version < BATCHES_FROM) {
        (void)visit(context, leader_of(call, type, request->key));
        return;
    }
    for (int32_t i = 0; i < request->coordinator_keys_count; i++)
        if (visit(context, leader_of(call, type, request->coordinator_keys[i]))) return;
}

/* Whether the request must wait until the topic exists. If it were refused instead, the client would ask again only after its own
 * backoff, and a new group would get its first message that much later. */
static bool awaits_coordinator_topic(const struct call *call, const void *message)
{
    return !slice_is_null(missing_coordinator_topic(call, coordinator_type_of(call, message)));
}

static const struct leader_question WHO_COORDINATES = {each_coordinator_leader, answer_coordinator, LEADER_BIRTH_US};

enum request_progress handle_find_coordinator(struct call *call, const void *message)
{
    const struct find_coordinator_request *request = message;
    int8_t type = coordinator_type_of(call, request);
    struct slice first = request->coordinator_keys_count > 0 ? request->coordinator_keys[0] : request->key;
    /* A client without the right must not cause the topic to be created. */
    if (!may_find_coordinator(call, type, first, false)) {
        answer_coordinator(call, message);
        return REQUEST_DONE;
    }
    struct slice missing = missing_coordinator_topic(call, type);
    if (!slice_is_null(missing)) topic_creation_start(call->dispatch, missing);
    return leader_hold_ask_early(&call->dispatch->hold, call, &WHO_COORDINATES, awaits_coordinator_topic, message);
}
