/* NodeFacts, ListConnections and ReadHistory: what a broker reports about itself to Skiff's tools. Each shard adds its part to what
 * ApiVersions says, and shard_routes.c merges the parts. */
#include "broker/coordinators/share/queues.h"
#include "broker/coordinators/transactions/hanging_watch.h"
#include "broker/handlers/api_versions.h"
#include "broker/history/history.h"
#include "common/pool.h"
#include "controller/metadata/config_describe.h"
#include "controller/metadata/image_limits.h"
#include "controller/security/node_security.h"
#include "proto/net/connection_list.h"

#define DESCRIPTORS_VALID_US   1000000 /* counting takes long when there are many, and any client may ask */
#define CONNECTIONS_LISTED_MAX 10000   /* by one broker: at most 5 MB */

/* ---- NodeFacts ---- */

static void add_process_facts(struct call *call, struct api_versions_response *response)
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
    if (!access_would_allow_cluster(&call->access, ACL_DESCRIBE_CONFIGS)) return;
    config_describe_findings(call->dispatch->config, call->dispatch->image, &call->arena, response);
    node_security_review(call->dispatch->security, &call->arena, response);
}

static void add_replica_facts(struct call *call, struct api_versions_response *response)
{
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
    response->skiff_waiting_dead_letters = queues_count_waiting_letters(call->dispatch->queues);
    if (call->dispatch->table_partitions_behind) response->skiff_table_partitions_behind = *call->dispatch->table_partitions_behind;
}

static void add_log_dir_facts(struct call *call, struct api_versions_response *response)
{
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

int32_t dispatch_percent_used(const struct dispatch *dispatch, enum budget budget)
{
    const struct pool *pool = env_budgets(dispatch->env)->pools[budget];
    if (budget == BUDGET_PRODUCER_BYTES) return replica_manager_producers_percent(dispatch->replicas);
    int32_t percent = pool ? (int32_t)pool_percent_of_fullest(pool) : image_percent_used(dispatch->image, dispatch->config, budget);
    /* The registry's texts and the parsed schemas of the checks each have this much. */
    int32_t stored = budget == BUDGET_SCHEMA_BYTES && dispatch->registry_percent ? *dispatch->registry_percent : -1;
    return stored > percent ? stored : percent;
}

static void add_limit_facts(struct call *call, struct api_versions_response *response)
{
    response->skiff_limits = arena_calloc(&call->arena, BUDGET_COUNT, sizeof *response->skiff_limits);
    for (enum budget budget = 0; budget < BUDGET_COUNT; budget++) {
        int32_t percent = dispatch_percent_used(call->dispatch, budget);
        if (percent < 0) continue;
        response->skiff_limits[response->skiff_limits_count].name = slice_str(budget_label(budget));
        response->skiff_limits[response->skiff_limits_count++].percent_used = percent;
    }
}

/* A client without the right still learns the version, which every command may need. */
enum request_progress handle_node_facts(struct call *call, const void *)
{
    struct api_versions_response response = api_versions_describe(call, true);
    if (access_would_allow_cluster(&call->access, call->handler->operation)) {
        add_process_facts(call, &response);
        add_replica_facts(call, &response);
        add_log_dir_facts(call, &response);
        add_limit_facts(call, &response);
    }
    call_respond(call, &response);
    return REQUEST_DONE;
}

/* ---- ListConnections ---- */

enum request_progress handle_list_connections(struct call *call, const void *)
{
    const struct server *server = call->dispatch->server;
    struct api_versions_response response = api_versions_describe(call, true);
    if (server) {
        response.skiff_connection_count = (int32_t)server->own_count;
        response.skiff_connections_count = server_list_connections(server, CONNECTIONS_LISTED_MAX / call->dispatch->shard_count,
                                                                   &call->arena, &response.skiff_connections);
    }
    call_respond(call, &response);
    return REQUEST_DONE;
}

/* ---- ReadHistory ---- */

static bool may_read_history(const struct call *call, enum history_scope scope, struct slice name)
{
    if (slice_is_null(name)) return false;
    if (scope == HISTORY_OF_BROKER) return access_would_allow_cluster(&call->access, call->handler->operation);
    return access_would_allow(&call->access, call->handler->operation, scope == HISTORY_OF_GROUP ? ACL_GROUP : ACL_TOPIC, name);
}

static void add_history(struct call *call, enum history_scope scope, struct slice name, struct api_versions_response *response)
{
    int32_t kept = 0;
    response->skiff_history_began_ms = history_began_ms(call->dispatch->history);
    response->skiff_history_is_denied = !may_read_history(call, scope, name);
    if (response->skiff_history_is_denied) return;
    history_describe(call->dispatch->history, scope, name, &call->arena, response);
    if (scope != HISTORY_OF_GROUP) return;
    for (int32_t i = 0; i < response->skiff_history_count; i++)
        if (call_may_see(call, response->skiff_history[i].topic)) response->skiff_history[kept++] = response->skiff_history[i];
    response->skiff_history_count = kept;
}

enum request_progress handle_read_history(struct call *call, const void *message)
{
    const struct api_versions_request *request = message;
    struct api_versions_response response = api_versions_describe(call, true);
    if (call->dispatch->history)
        add_history(call, (enum history_scope)request->skiff_history_scope, request->skiff_history_name, &response);
    call_respond(call, &response);
    return REQUEST_DONE;
}
