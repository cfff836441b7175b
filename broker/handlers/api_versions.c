#include "broker/handlers/api_versions.h"

#include "common/array.h"
#include "common/config/listeners.h"
#include "common/version.h"
#include "proto/net/connection_list.h"
#include "proto/without_topic_ids.h"

#define SUPPORTED_WITH_LEVEL_0_FROM 4 /* older clients fail on features whose lowest level is 0 (KAFKA-17492) */

static const struct api_versions_response_api_keys SERVED_APIS[] = {
#define HANDLER(api_key, version_min, version_max, ...) {api_key, version_min, version_max},
#include "broker/handlers/handlers.def"
#undef HANDLER
};

int16_t api_versions_served_max(const struct dispatch *dispatch, int16_t api_key, int16_t listed_max)
{
    bool has_unstable = api_key == API_INIT_PRODUCER_ID && config_flag(dispatch->config, CONFIG_UNSTABLE_API_VERSIONS_ENABLE);
    return (int16_t)(listed_max + has_unstable);
}

static bool is_word(struct slice text)
{
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i], letter = c | 0x20;
        bool is_inner = i > 0 && i + 1 < text.n && (c == '-' || c == '.');
        if (!(letter >= 'a' && letter <= 'z') && !(c >= '0' && c <= '9') && !is_inner) return false;
    }
    return text.n > 0;
}

static void answer_error(struct call *call, enum kafka_error error)
{
    struct api_versions_response_api_keys key = {0};
    struct api_versions_response response = {.error_code = error, .finalized_features_epoch = -1};
    if (error == KAFKA_UNSUPPORTED_VERSION) {
        /* Answer in version 0, with a single row for ApiVersions: clients ask again with the greatest version there. franz-go does so only
         * if there is no other row. */
        key = (struct api_versions_response_api_keys){API_API_VERSIONS, 0, call->handler->version_max};
        response.api_keys = &key;
        response.api_keys_count = 1;
        call->api_version = 0;
    }
    call_respond(call, &response);
}

static void add_versions_features(struct call *call, struct api_versions_response *response)
{
    const struct image *image = call_image(call);
    const struct image_broker *self = image_broker_get(image, call->dispatch->node_id);
    uint32_t supported = self ? self->feature_count : 0;
    response->finalized_features_epoch = image->index > 0 ? image->index : -1;
    response->supported_features = arena_calloc(&call->arena, supported, sizeof *response->supported_features);
    response->finalized_features = arena_calloc(&call->arena, image->feature_count, sizeof *response->finalized_features);
    for (uint32_t i = 0; i < supported; i++) {
        const struct image_feature *feature = &self->features[i];
        if (feature->level_min == 0 && call->api_version < SUPPORTED_WITH_LEVEL_0_FROM) continue;
        response->supported_features[response->supported_features_count++] = (struct api_versions_response_supported_features){
            .name = slice_str(feature->name), .min_version = (int16_t)feature->level_min, .max_version = (int16_t)feature->level_max};
    }
    for (uint32_t i = 0; i < image->feature_count; i++) {
        const struct image_feature *feature = &image->features[i];
        if (feature->level_max == 0) continue;
        response->finalized_features[response->finalized_features_count++] =
            (struct api_versions_response_finalized_features){.name = slice_str(feature->name),
                                                              .max_version_level = (int16_t)feature->level_max,
                                                              .min_version_level = (int16_t)feature->level_max};
    }
}

static void add_skiff_fields(struct call *call, struct api_versions_response *response)
{
    const struct listener_config *registry = call->dispatch->registry;
    response->skiff_version = slice_str(SKIFF_VERSION);
    response->skiff_api_keys = arena_calloc(&call->arena, PRIVATE_API_TOOL_COUNT, sizeof *response->skiff_api_keys);
    for (size_t i = 0; i < ARRAY_COUNT(SERVED_APIS); i++)
        if (private_api_is_of_tools(SERVED_APIS[i].api_key))
            response->skiff_api_keys[response->skiff_api_keys_count++] = SERVED_APIS[i].api_key;
    if (!registry) return;
    response->skiff_registry_port = registry->port;
    response->skiff_registry_protocol = (int8_t)registry->protocol;
}

struct api_versions_response api_versions_describe(struct call *call, bool is_for_tool)
{
    struct api_versions_response response = {.finalized_features_epoch = -1};
    response.api_keys = arena_calloc(&call->arena, ARRAY_COUNT(SERVED_APIS), sizeof *response.api_keys);
    for (size_t i = 0; i < ARRAY_COUNT(SERVED_APIS); i++) {
        struct api_versions_response_api_keys api = SERVED_APIS[i];
        if (private_api_is_of_tools(api.api_key)) continue;
        /* librdkafka before 2.11.1 turns compression off unless Produce version 0 is listed (KAFKA-18659). Versions 0 to 2 are listed only
         * for that; the broker refuses them. */
        if (api.api_key == API_PRODUCE) api.min_version = 0;
        api.max_version = api_versions_served_max(call->dispatch, api.api_key, api.max_version);
        response.api_keys[response.api_keys_count++] = api;
    }
    if (call->api_version >= 3) add_versions_features(call, &response);
    if (is_for_tool) add_skiff_fields(call, &response);
    return response;
}

static void hide_topic_ids(struct connection *connection, struct api_versions_response *response)
{
    connection_notes(connection)->hides_topic_ids = true;
    for (struct api_versions_response_api_keys *api = response->api_keys; api < response->api_keys + response->api_keys_count; api++)
        if (api->api_key == API_FETCH) api->max_version = LAST_FETCH_WITHOUT_TOPIC_IDS;
}

static bool is_for_another_broker(const struct call *call, const struct api_versions_request *request)
{
    if (request->skiff_cluster_id.n == 0) return false;
    return request->skiff_node_id != config_node_id(call->dispatch->config) ||
           !slice_equal_str(request->skiff_cluster_id, call_image(call)->cluster_id);
}

enum request_progress handle_api_versions(struct call *call, const void *message)
{
    const struct api_versions_request *request = message;
    if (call->api_version < 0 || call->api_version > call->handler->version_max) {
        answer_error(call, KAFKA_UNSUPPORTED_VERSION);
        return REQUEST_DONE;
    }
    if (call->api_version >= 3 && (!is_word(request->client_software_name) || !is_word(request->client_software_version))) {
        answer_error(call, KAFKA_INVALID_REQUEST);
        return REQUEST_DONE;
    }
    struct connection *connection = call->request->connection;
    if (is_for_another_broker(call, request)) {
        if (connection) connection_end_in_order(connection); /* the requests behind this one are meant for that broker, too */
        answer_error(call, KAFKA_REBOOTSTRAP_REQUIRED);
        return REQUEST_DONE;
    }
    if (connection) connection_notes(connection)->needs_late_brokers = late_brokers_are_needed_by(request->client_software_name);
    if (connection && call->api_version >= 3)
        connection_set_software(connection, request->client_software_name, request->client_software_version);
    bool is_known = request_origin(call->request).proof != PROOF_PENDING;
    /* A quota would hold up the calls that follow this check on a broker's connection. */
    if (is_known && request->skiff_cluster_id.n > 0 && access_allows_cluster(&call->access, ACL_CLUSTER_ACTION)) call_is_of_broker(call);
    struct api_versions_response response =
        api_versions_describe(call, is_known && slice_equal_str(request->client_software_name, PRIVATE_SOFTWARE_NAME));
    if (connection && slice_equal_str(request->client_software_name, SOFTWARE_WITHOUT_TOPIC_IDS)) hide_topic_ids(connection, &response);
    call_respond(call, &response);
    return REQUEST_DONE;
}
