#include "broker/cli/faults/fault_client.h"

#include "common/checked.h"

static void merge_fault_rules(struct arena *arena, struct fault_result *result, const Skiff__FaultResponse *response)
{
    Skiff__FaultStatus *rules = arena_calloc(arena, result->rule_count + response->n_rules, sizeof *rules);
    for (size_t i = 0; i < result->rule_count; i++) rules[i] = result->rules[i];
    for (size_t i = 0; i < response->n_rules; i++) {
        size_t at = 0;
        while (at < result->rule_count && rules[at].id != response->rules[i]->id) at++;
        if (at < result->rule_count)
            rules[at].hits += response->rules[i]->hits;
        else if (response->rules[i]->rule)
            rules[result->rule_count++] = *response->rules[i];
    }
    result->rules = rules;
    result->last_id = max_i64(result->last_id, response->last_id);
}

/* Stops at the first refusal, or at the coordinator of an action. The first broker chooses the id of a new rule. */
static struct fault_result ask_each_broker(struct client *client, Skiff__FaultRequest request)
{
    struct fault_result result = {.error = KAFKA_BROKER_NOT_AVAILABLE};
    size_t count = 0;
    const struct client_node *nodes = client_nodes(client, &count);
    if (request.body_case != SKIFF__FAULT_REQUEST__BODY__NOT_SET) client_announce_change(client);
    for (size_t i = 0; i < count; i++) {
        const Skiff__FaultResponse *response = NULL;
        if (!nodes[i].is_silent) (void)admin_send_fault(client, nodes[i].id, &request, &response);
        result.is_partial |= !response;
        if (!response) continue;
        result.error = (enum kafka_error)response->error;
        result.member = response->member;
        if (client_is_coordinator_moving(result.error)) continue;
        if (result.error || request.body_case == SKIFF__FAULT_REQUEST__BODY_ACTION) break;
        merge_fault_rules(client_arena(client), &result, response);
        if (request.body_case == SKIFF__FAULT_REQUEST__BODY_ADD && result.rule_count > 0) request.id = result.rules->id;
    }
    return result;
}

/* The list shows whether all brokers take faults, and has the ids that a restarted broker has forgotten. */
static struct fault_result add_on_all_brokers(struct client *client, Skiff__FaultRequest request)
{
    struct fault_result result = ask_each_broker(client, (Skiff__FaultRequest)SKIFF__FAULT_REQUEST__INIT);
    if (result.error) return result;
    request.last_id = result.last_id;
    result = ask_each_broker(client, request);
    if (!result.error || result.rule_count == 0) return result;
    request.body_case = SKIFF__FAULT_REQUEST__BODY_REMOVE;
    request.remove = true;
    request.id = result.rules->id;
    (void)ask_each_broker(client, request);
    return result;
}

struct fault_result fault_client_send(struct client *client, const Skiff__FaultRequest *request)
{
    if (request->body_case == SKIFF__FAULT_REQUEST__BODY_ADD) return add_on_all_brokers(client, *request);
    int64_t began_us = client_now_us(client);
    struct fault_result result = ask_each_broker(client, *request);
    while (client_is_coordinator_moving(result.error) && client_may_try_again(client, began_us)) result = ask_each_broker(client, *request);
    if (!result.error && request->id && result.rule_count == 0) {
        result.error = KAFKA_RESOURCE_NOT_FOUND;
        client_complain(client, "there is no fault %lld: it was removed, or its brokers have restarted", (long long)request->id);
    }
    return result;
}
