/* Sends the changes of a plan, many to a request. */
#include "broker/cli/admin/acl_change.h"
#include "broker/cli/admin/config_users.h"
#include "broker/cli/admin/topic_change.h"
#include "broker/cli/apply/plan.h"

/* A controller takes 10,000 records at once: one for each partition and setting. The default number of partitions is not known here. */
#define CHANGES_PER_REQUEST 50
#define RECORDS_PER_REQUEST 2000

/* The changes of one request. */
struct plan_batch {
    struct tool *tool;
    const struct plan *plan;
    plan_printer *print;
    struct plan_change *changes;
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

static void settle_plan_change(struct plan_batch *batch, const struct plan_change *change, enum kafka_error error, struct slice message)
{
    struct tool *tool = batch->tool;
    const char *reason = tool_error_text(tool, error, message);
    batch->settled_count++;
    batch->has_failed |= error != KAFKA_NONE;
    if (error && !batch->plan->path) reason = TEXT_OF(tool->arena, "%s: %s", kafka_error_name(error), reason);
    if (error) plan_report(tool, batch->plan, change->entry, ": ", reason);
    if (!error && batch->print) batch->print(tool, change);
}

/* Kafka returns the results for topics in any order. */
static void settle_topic_change(struct plan_batch *batch, struct slice topic, enum kafka_error error, struct slice message)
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
        struct topic_shape shape = {
            .partitions = entry->topic.partitions, .factor = entry->topic.replication_factor, .edit = batch->changes[i].edit};
        topics[i] = topic_make_creation(batch->tool, entry->title, &shape);
    }
    (void)admin_create_topics(batch->tool->client, CLIENT_ANY_NODE, topics, batch->count, batch->only_validates, &response);
    if (!has_plan_response(batch)) return;
    for (const struct create_topics_response_topics *made = response->topics; made < response->topics + response->topics_count; made++)
        for (struct plan_change *change = batch->changes; change < batch->changes + batch->count; change++) {
            if (!slice_equal(change->entry->key, made->name)) continue;
            change->partitions = made->num_partitions;
            change->replication_factor = made->replication_factor;
            settle_plan_change(batch, change, made->error_code, made->error_message);
        }
}

static void alter_planned_topics(struct plan_batch *batch)
{
    struct incremental_alter_configs_request_resources *resources = NEW_FOR_BATCH(batch, resources);
    struct incremental_alter_configs_response *response;
    for (int32_t i = 0; i < batch->count; i++)
        resources[i] = config_edit_request(batch->tool, CONFIG_RESOURCE_TOPIC, batch->changes[i].entry->title, &batch->changes[i].edit);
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

static void alter_planned_quotas(struct plan_batch *batch)
{
    for (const struct plan_change *change = batch->changes; change < batch->changes + batch->count && !batch->has_failed; change++) {
        enum kafka_error error = config_quotas_send(batch->tool, &change->entry->quota, &change->edit, batch->only_validates);
        if (has_plan_response(batch)) settle_plan_change(batch, change, error, slice_str(client_reason(batch->tool->client)));
    }
}

/* A new password keeps the iterations of the old one. */
static void alter_planned_users(struct plan_batch *batch)
{
    struct arena *arena = batch->tool->arena;
    for (const struct plan_change *change = batch->changes; change < batch->changes + batch->count && !batch->has_failed; change++) {
        struct config_edit edit = config_edit_begin(batch->tool);
        for (size_t i = 0; i < change->edit.keys.count; i++) {
            const char *mechanism = change->edit.keys.at[i];
            const char *iterations = change->before ? state_find_setting(change->before, mechanism) : NULL;
            const char *first = iterations ? TEXT_OF(arena, "iterations=%s,", iterations) : "";
            config_edit_put(&edit, mechanism,
                            change->edit.values.at[i] ? TEXT_OF(arena, "%spassword=%s", first, change->entry->user.password) : NULL);
        }
        if (config_users_alter(batch->tool, change->entry->title, &edit))
            settle_plan_change(batch, change, KAFKA_NONE, SLICE_NULL);
        else
            settle_plan_change(batch, change, KAFKA_UNKNOWN_SERVER_ERROR, SLICE_LITERAL("its change has failed"));
        if (change->before && !batch->has_failed) config_users_settle_tokens(batch->tool, change->entry->title, false);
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
        records += (int64_t)changes[count].edit.keys.count + (entry->kind == STATE_TOPIC ? entry->topic.partitions : 0);
        if (count > 0 && records > RECORDS_PER_REQUEST) break;
    }
    return count;
}

static bool send_plan(struct tool *tool, const struct plan *plan, plan_printer *print, bool only_validates)
{
    for (enum plan_action action = 0; action < PLAN_ACTIONS; action++)
        for (enum state_kind kind = 0; kind < STATE_KINDS; kind++) {
            const struct plan_step *step = &plan->steps[action][kind];
            const struct plan_sender *sender = &PLAN_SENDERS[action][kind];
            for (size_t at = 0; at < step->count && (sender->can_validate || !only_validates);) {
                struct plan_batch batch = {.tool = tool,
                                           .plan = plan,
                                           .print = print,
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

bool plan_validate(struct tool *tool, const struct plan *plan, plan_printer *print) { return send_plan(tool, plan, print, true); }
bool plan_apply(struct tool *tool, const struct plan *plan, plan_printer *print) { return send_plan(tool, plan, print, false); }
