/* ApiVersions: the first request of every client (docs/reference/protocol.md; KIP-511, KIP-584). */
#include "broker/coordinators/transactions/hanging_watch.h"
#include "broker/handlers/handler.h"
#include "broker/history/history.h"
#include "common/config/listeners.h"
#include "common/version.h"
#include "controller/metadata/config_describe.h"
#include "proto/net/connection_list.h"
#include "proto/private_api.h"

#define SUPPORTED_WITH_LEVEL_0_FROM 4       /* older clients fail on features whose lowest level is 0 (KAFKA-17492) */
#define DESCRIPTORS_VALID_US        1000000 /* counting takes long when there are many, and any client may ask */
#define CONNECTIONS_LISTED_MAX      10000   /* by one broker: at most 5 MB */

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
    struct api_versions_response response = {.error_code = (int16_t)error, .finalized_features_epoch = -1};
    if (error == KAFKA_UNSUPPORTED_VERSION) {
        /* Answer in version 0, with a single row for ApiVersions: clients ask again with the greatest version there. franz-go does so only
         * if there is no other row. */
        key = (struct api_versions_response_api_keys){API_API_VERSIONS, 0, handler_find(API_API_VERSIONS)->version_max};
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

static void add_doctor_facts(struct call *call, struct api_versions_response *response)
{
    struct env *env = call->dispatch->env;
    struct descriptor_count *descriptors = &call->dispatch->descriptors;
    if (descriptors->count && env_now_us(env) >= descriptors->valid_until_us) {
        descriptors->count(&descriptors->used, &descriptors->max);
        descriptors->valid_until_us = env_now_us(env) + DESCRIPTORS_VALID_US;
    }
    response->skiff_open_files = descriptors->used;
    response->skiff_open_files_max = descriptors->max;
    if (call->dispatch->busy_percent) {
        response->skiff_busy_percents = arena_alloc(&call->arena, sizeof *response->skiff_busy_percents);
        response->skiff_busy_percents[response->skiff_busy_percents_count++] = call->dispatch->busy_percent(env);
    }
    response->skiff_clock_ms = env_wall_ms(env);
    const struct image_broker *self = image_broker_get(call->dispatch->image, call->dispatch->node_id);
    response->skiff_is_stopping = call->dispatch->is_stopping || !self || self->fenced || self->in_controlled_shutdown;
    if (access_would_allow_cluster(&call->access, ACL_DESCRIBE_CONFIGS))
        config_describe_findings(call->dispatch->config, call->dispatch->image, &call->arena, response);

    struct replica_activity activity = replica_manager_activity(call->dispatch->replicas);
    response->skiff_records_in = activity.records_in;
    response->skiff_bytes_in = activity.bytes_in;
    response->skiff_bytes_out = activity.bytes_out;
    response->skiff_flush_us = activity.median_flush_us;
    response->skiff_damaged_replicas = (int32_t)activity.damaged_replicas;
    response->skiff_set_aside_logs = activity.set_aside_logs;
    response->skiff_unconfirmed_tails = activity.unconfirmed_tails;
    response->skiff_stalled_log_dirs = activity.stalled_dirs;
    response->skiff_is_short_of_space = activity.is_filling;
    response->skiff_store_failing_seconds = activity.store_failing_s;
    response->skiff_store_access = (int32_t)activity.store_access;
    response->skiff_store_traits = activity.store_traits;
    response->skiff_store_generation = call->dispatch->image->store_owner.generation;
    response->skiff_stuck_transactions = (int32_t)hanging_watch_count(call->dispatch->hanging);

    struct replica_dir_info dirs[LOG_DIRS_MAX];
    size_t count = replica_manager_dir_infos(call->dispatch->replicas, dirs);
    response->skiff_full_log_dirs = arena_calloc(&call->arena, count, sizeof *response->skiff_full_log_dirs);
    for (size_t i = 0; i < count; i++)
        if (dirs[i].is_full) response->skiff_full_log_dirs[response->skiff_full_log_dirs_count++] = (int32_t)i;
    response->skiff_log_dirs_full_in = arena_calloc(&call->arena, count, sizeof *response->skiff_log_dirs_full_in);
    response->skiff_log_dirs_full_in_count = (int32_t)count;
    for (size_t i = 0; i < count; i++) response->skiff_log_dirs_full_in[i] = dirs[i].full_in_seconds;
    response->skiff_log_dirs_flush_us = arena_calloc(&call->arena, count, sizeof *response->skiff_log_dirs_flush_us);
    response->skiff_log_dirs_flush_us_count = (int32_t)count;
    for (size_t i = 0; i < count; i++) response->skiff_log_dirs_flush_us[i] = dirs[i].flush_us;
}

static void add_connection_list(struct call *call, struct api_versions_response *response)
{
    const struct server *server = call->dispatch->server;
    if (!access_allows_cluster(&call->access, ACL_DESCRIBE)) response->error_code = KAFKA_CLUSTER_AUTHORIZATION_FAILED;
    if (response->error_code || !server) return;
    response->skiff_connection_count = (int32_t)server->own_count;
    response->skiff_connections_count = server_list_connections(server, CONNECTIONS_LISTED_MAX / call->dispatch->shard_count, &call->arena,
                                                                &response->skiff_connections);
}

static void add_skiff_fields(struct call *call, const struct api_versions_request *request, struct api_versions_response *response)
{
    struct slice software_version = request->client_software_version;
    const struct listener_config *registry = call->dispatch->registry;
    response->skiff_version = slice_str(SKIFF_VERSION);
    if (registry) {
        response->skiff_registry_port = registry->port;
        response->skiff_registry_protocol = (int8_t)registry->protocol;
    }
    if (slice_equal_str(software_version, PRIVATE_CONNECTIONS_VERSION)) add_connection_list(call, response);
    if (slice_equal_str(software_version, PRIVATE_HISTORY_VERSION) && call->dispatch->history)
        history_describe(call->dispatch->history, request, &call->access, &call->arena, response);
    if (slice_equal_str(software_version, PRIVATE_DOCTOR_VERSION) && access_would_allow_cluster(&call->access, ACL_DESCRIBE))
        add_doctor_facts(call, response);
}

enum request_progress handle_api_versions(struct call *call, const void *message)
{
    const struct api_versions_request *request = message;
    if (call->api_version < 0 || call->api_version > handler_find(API_API_VERSIONS)->version_max) {
        answer_error(call, KAFKA_UNSUPPORTED_VERSION);
        return REQUEST_DONE;
    }
    if (call->api_version >= 3 && (!is_word(request->client_software_name) || !is_word(request->client_software_version))) {
        answer_error(call, KAFKA_INVALID_REQUEST);
        return REQUEST_DONE;
    }
    struct connection *connection = call->request->connection;
    if (connection) connection_notes(connection)->needs_late_brokers = late_brokers_are_needed_by(request->client_software_name);
    if (connection && call->api_version >= 3)
        connection_set_software(connection, request->client_software_name, request->client_software_version);
    struct api_versions_response response = {.finalized_features_epoch = -1};
    response.api_keys = arena_calloc(&call->arena, handler_count, sizeof *response.api_keys);
    for (size_t i = 0; i < handler_count; i++) {
        const struct handler *handler = &handlers[i];
        /* librdkafka before 2.11.1 turns compression off unless Produce version 0 is listed (KAFKA-18659). Versions 0 to 2 are listed only
         * for that; the broker refuses them. */
        int16_t version_min = handler->version_min;
        if (handler->api_key == API_PRODUCE) version_min = 0;
        response.api_keys[i] =
            (struct api_versions_response_api_keys){handler->api_key, version_min, handler_version_max(call->dispatch, handler)};
    }
    response.api_keys_count = (int32_t)handler_count;
    if (call->api_version >= 3) add_versions_features(call, &response);
    bool is_known = request_origin(call->request).proof != PROOF_PENDING;
    if (is_known && slice_equal_str(request->client_software_name, PRIVATE_SOFTWARE_NAME)) add_skiff_fields(call, request, &response);
    call_respond(call, &response);
    return REQUEST_DONE;
}
