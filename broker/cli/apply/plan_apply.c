/* Sends the changes of a plan, many to a request. */
#include "broker/cli/admin/acl_change.h"
#include "broker/cli/admin/config_users.h"
#include "broker/cli/apply/plan.h"
#include "controller/metadata/config_resource.h"

#include <stdlib.h>

/* A controller takes 10,000 records at once: one for each partition and setting. The default number of partitions is not known here. */
#define CHANGES_PER_REQUEST 50
#define RECORDS_PER_REQUEST 2000

/* The changes of one request. */
struct plan_batch {
    struct tool *tool;
    const struct plan *plan;
    const struct plan_change *changes;
    int32_t count;
    bool only_validates;
    int32_t settled_count;
    bool has_failed;
};

#define NEW_FOR_BATCH(batch, items) arena_calloc((batch)->tool->arena, (size_t)(batch)->count, sizeof *(items))

/* After a request. The errors in a response are reported for each change. */
static bool has_plan_response(struct plan_batch *batch)
{
    bool has_response = client_failure(batch->tool->client) == ERR_OK;
    if (!has_response) tool_report_reason(batch->tool);
    batch->has_failed |= !has_response;
    return has_response;
}

static void settle_plan_change(struct plan_batch *batch, const struct plan_change *change, int16_t error, struct slice message)
{
    struct tool *tool = batch->tool;
    const struct state_entry *entry = change->entry;
    const char *place = entry->line ? TEXT_OF(tool->arena, "%s:%zu: ", batch->plan->path, entry->line) : "";
    batch->settled_count++;
    batch->has_failed |= error != KAFKA_NONE;
    if (error)
        tool_report_failure(tool, "%s%s %s: %s", place, state_kind_name(entry->kind), entry->title, tool_error_text(tool, error, message));
    if (!error && !batch->only_validates) plan_print_change(tool, change);
}

/* Kafka returns the results for topics in any order. */
static void settle_topic_change(struct plan_batch *batch, struct slice topic, int16_t error, struct slice message)
{
    for (int32_t i = 0; i < batch->count; i++)
        if (slice_equal(batch->changes[i].entry->key, topic)) settle_plan_change(batch, &batch->changes[i], error, message);
}

/* ---- topics ---- */

static void create_planned_topics(struct plan_batch *batch)
{
    struct create_topics_request_topics *topics = NEW_FOR_BATCH(batch, topics);
    struct create_topics_response *response;
    for (int32_t i = 0; i < batch->count; i++) {
        const struct state_entry *entry = batch->changes[i].entry;
        struct create_topics_request_topics *topic = &topics[i];
        *topic = (struct create_topics_request_topics){.name = entry->key,
                                                       .num_partitions = entry->topic.partitions,
                                                       .replication_factor = (int16_t)entry->topic.replication_factor,
                                                       .configs =
                                                           arena_calloc(batch->tool->arena, entry->setting_count, sizeof *topic->configs)};
        for (size_t s = 0; s < entry->setting_count; s++)
            topic->configs[topic->configs_count++] = (struct create_topics_request_configs){.name = slice_str(entry->settings[s].name),
                                                                                            .value = slice_str(entry->settings[s].value)};
    }
    (void)admin_create_topics(batch->tool->client, CLIENT_ANY_NODE, topics, batch->count, batch->only_validates, &response);
    if (!has_plan_response(batch)) return;
    for (int32_t i = 0; i < response->topics_count; i++)
        settle_topic_change(batch, response->topics[i].name, response->topics[i].error_code, response->topics[i].error_message);
}

static void alter_planned_topics(struct plan_batch *batch)
{
    struct incremental_alter_configs_request_resources *resources = NEW_FOR_BATCH(batch, resources);
    struct incremental_alter_configs_response *response;
    for (int32_t i = 0; i < batch->count; i++) {
        const struct plan_change *change = &batch->changes[i];
        struct incremental_alter_configs_request_resources *resource = &resources[i];
        *resource = (struct incremental_alter_configs_request_resources){
            .resource_type = CONFIG_RESOURCE_TOPIC,
            .resource_name = change->entry->key,
            .configs = arena_calloc(batch->tool->arena, change->setting_count, sizeof *resource->configs)};
        for (const struct state_setting *setting = change->settings; setting < change->settings + change->setting_count; setting++)
            resource->configs[resource->configs_count++] =
                (struct incremental_alter_configs_request_configs){.name = slice_str(setting->name),
                                                                   .config_operation = setting->value ? CONFIG_SET : CONFIG_DELETE,
                                                                   .value = slice_str(setting->value)};
    }
    (void)admin_alter_configs(batch->tool->client, CLIENT_ANY_NODE, resources, batch->count, batch->only_validates, &response);
    if (!has_plan_response(batch)) return;
    for (int32_t i = 0; i < response->responses_count; i++)
        settle_topic_change(batch, response->responses[i].resource_name, response->responses[i].error_code,
                            response->responses[i].error_message);
}

static void grow_planned_topics(struct plan_batch *batch)
{
    struct create_partitions_request_topics *topics = NEW_FOR_BATCH(batch, topics);
    struct create_partitions_response *response;
    for (int32_t i = 0; i < batch->count; i++)
        topics[i] = (struct create_partitions_request_topics){
            .name = batch->changes[i].entry->key, .count = batch->changes[i].entry->topic.partitions, .assignments_count = -1};
    (void)admin_grow_topics(batch->tool->client, CLIENT_ANY_NODE, topics, batch->count, batch->only_validates, &response);
    if (!has_plan_response(batch)) return;
    for (int32_t i = 0; i < response->results_count; i++)
        settle_topic_change(batch, response->results[i].name, response->results[i].error_code, response->results[i].error_message);
}

static void delete_planned_topics(struct plan_batch *batch)
{
    struct slice *names = NEW_FOR_BATCH(batch, names);
    struct delete_topics_response *response;
    for (int32_t i = 0; i < batch->count; i++) names[i] = batch->changes[i].entry->key;
    (void)admin_delete_topics(batch->tool->client, CLIENT_ANY_NODE, names, batch->count, &response);
    if (!has_plan_response(batch)) return;
    for (int32_t i = 0; i < response->responses_count; i++)
        settle_topic_change(batch, response->responses[i].name, response->responses[i].error_code, response->responses[i].error_message);
}

/* ---- quotas and users: a request for each ---- */

static void alter_planned_quota(struct plan_batch *batch, const struct plan_change *change)
{
    const struct quota_subject *subject = &change->entry->quota;
    struct alter_client_quotas_request_entity parts[QUOTA_PARTS_MAX] = {0};
    struct alter_client_quotas_request_entries entry = {
        .entity = parts, .entity_count = subject->count, .ops = arena_calloc(batch->tool->arena, change->setting_count, sizeof *entry.ops)};
    for (int32_t i = 0; i < subject->count; i++) {
        parts[i].entity_type = slice_str(subject->types[i]);
        if (*subject->names[i]) parts[i].entity_name = slice_str(subject->names[i]);
    }
    for (const struct state_setting *limit = change->settings; limit < change->settings + change->setting_count; limit++)
        entry.ops[entry.ops_count++] = (struct alter_client_quotas_request_ops){
            .key = slice_str(limit->name), .value = limit->value ? strtod(limit->value, NULL) : 0, .remove = !limit->value};
    int16_t error = admin_alter_quota(batch->tool->client, CLIENT_ANY_NODE, &entry, batch->only_validates);
    if (has_plan_response(batch)) settle_plan_change(batch, change, error, slice_str(client_reason(batch->tool->client)));
}

static void alter_planned_quotas(struct plan_batch *batch)
{
    for (int32_t i = 0; i < batch->count && !batch->has_failed; i++) alter_planned_quota(batch, &batch->changes[i]);
}

/* A new password keeps the iterations of the old one. */
static void alter_planned_users(struct plan_batch *batch)
{
    struct arena *arena = batch->tool->arena;
    for (const struct plan_change *change = batch->changes; change < batch->changes + batch->count && !batch->has_failed; change++) {
        struct config_edit edit = {.keys.arena = arena, .values.arena = arena};
        for (const struct state_setting *mechanism = change->settings; mechanism < change->settings + change->setting_count; mechanism++) {
            const char *iterations = change->before ? state_find_setting(change->before, mechanism->name) : NULL;
            const char *first = iterations ? TEXT_OF(arena, "iterations=%s,", iterations) : "";
            names_add(&edit.keys, mechanism->name);
            names_add(&edit.values, mechanism->value ? TEXT_OF(arena, "%spassword=%s", first, change->entry->user.password) : NULL);
        }
        if (config_users_alter(batch->tool, change->entry->title, &edit))
            settle_plan_change(batch, change, KAFKA_NONE, SLICE_NULL);
        else
            settle_plan_change(batch, change, KAFKA_UNKNOWN_SERVER_ERROR, SLICE_LITERAL("its change has failed"));
    }
}

/* ---- ACLs ---- */

static void send_planned_acls(struct plan_batch *batch)
{
    struct acl_list list = {0};
    int32_t removed_count = 0;
    for (int32_t i = 0; i < batch->count; i++) acl_list_add(batch->tool, &list, batch->changes[i].entry->acl);
    bool is_deletion = batch->changes->action == PLAN_DELETE;
    batch->has_failed = is_deletion ? !acl_send_delete(batch->tool, &list, &removed_count) : !acl_send_create(batch->tool, &list);
    for (int32_t i = 0; i < batch->count && !batch->has_failed; i++) settle_plan_change(batch, &batch->changes[i], KAFKA_NONE, SLICE_NULL);
}

/* ---- the plan ---- */

static const struct plan_sender {
    void (*send)(struct plan_batch *batch);
    bool can_validate;
} PLAN_SENDERS[PLAN_ACTIONS][STATE_KINDS] = {
    [PLAN_CREATE] = {{create_planned_topics, true}, {alter_planned_quotas, true}, {alter_planned_users, false}, {send_planned_acls, false}},
    [PLAN_ALTER] = {{alter_planned_topics, true}, {alter_planned_quotas, true}, {alter_planned_users, false}},
    [PLAN_GROW] = {{grow_planned_topics, true}},
    [PLAN_DELETE] = {{delete_planned_topics, false},
                     {alter_planned_quotas, true},
                     {alter_planned_users, false},
                     {send_planned_acls, false}},
};

static int32_t count_changes_of_batch(const struct plan_change *changes, size_t left)
{
    int32_t count = 0;
    for (int64_t records = 0; (size_t)count < left && count < CHANGES_PER_REQUEST; count++) {
        const struct state_entry *entry = changes[count].entry;
        records += (int64_t)changes[count].setting_count + (entry->kind == STATE_TOPIC ? entry->topic.partitions : 0);
        if (count > 0 && records > RECORDS_PER_REQUEST) break;
    }
    return count;
}

static bool send_plan(struct tool *tool, const struct plan *plan, bool only_validates)
{
    for (enum plan_action action = 0; action < PLAN_ACTIONS; action++)
        for (enum state_kind kind = 0; kind < STATE_KINDS; kind++) {
            const struct plan_step *step = &plan->steps[action][kind];
            const struct plan_sender *sender = &PLAN_SENDERS[action][kind];
            for (size_t at = 0; at < step->count && (sender->can_validate || !only_validates);) {
                struct plan_batch batch = {.tool = tool,
                                           .plan = plan,
                                           .changes = step->at + at,
                                           .count = count_changes_of_batch(step->at + at, step->count - at),
                                           .only_validates = only_validates};
                sender->send(&batch);
                if (batch.has_failed) return false;
                if (batch.settled_count != batch.count)
                    return TOOL_FAIL(tool, "the broker has returned %d results for %d changes", batch.settled_count, batch.count);
                at += (size_t)batch.count;
            }
        }
    return true;
}

bool plan_validate(struct tool *tool, const struct plan *plan) { return send_plan(tool, plan, true); }
bool plan_apply(struct tool *tool, const struct plan *plan) { return send_plan(tool, plan, false); }
