/* The lives and heartbeats of a member of a share group. See share_client.h. */
#include "tests/sim/workloads/share_client.h"

#include "proto/api.h"

#include <stdio.h>

#define HEARTBEAT_US       (300 * SIM_MS)
#define BACKOFF_US         (50 * SIM_MS)
#define REQUEST_TIMEOUT_US (2 * (int64_t)SIM_SECOND)
#define EPOCH_LEAVE        (-1)

uint32_t share_partition_number(const struct workload *workload, struct uuid topic_id, int32_t index)
{
    const struct workload_topic *topic = workload->topics;
    while (topic < workload->topics + workload->shares->topic_count - 1 && !uuid_equal(topic->id, topic_id)) topic++;
    ASSERT(uuid_equal(topic->id, topic_id) && index >= 0 && index < topic->partition_count);
    return topic->first + (uint32_t)index;
}

static void wake_share_member(struct share_member *member, int64_t mean_us)
{
    struct client *client = member->client;
    env_timer_set(client->env, &member->timer, env_now_us(client->env) + client_pause_us(client, mean_us));
}

/* ---- heartbeats ---------------------------------------------------------------------------------------------------- */

static void send_share_heartbeat(struct share_member *member, int32_t epoch)
{
    struct workload *workload = member->client->workload;
    struct slice names[WORKLOAD_TOPICS_MAX];
    for (uint32_t t = 0; t < workload->shares->topic_count; t++) names[t] = slice_str(workload->topics[t].name);
    const struct share_group_heartbeat_request request = {.group_id = share_group_name(member),
                                                          .member_id = slice_str(member->id),
                                                          .member_epoch = epoch,
                                                          .rack_id = SLICE_NULL,
                                                          .subscribed_topic_names = names,
                                                          .subscribed_topic_names_count =
                                                              epoch == 0 ? (int32_t)workload->shares->topic_count : -1};
    share_history_join(workload->shares, member->group);
    if (!member->assigned) workload->shares->on_request(workload->context, API_SHARE_GROUP_HEARTBEAT, member->coordinator);
    client_send(&member->call, member->coordinator, API_SHARE_GROUP_HEARTBEAT, 1, &request, REQUEST_TIMEOUT_US);
}

static void take_share_assignment(struct share_member *member, const struct share_group_heartbeat_response_assignment *assignment)
{
    member->assigned = 0;
    for (int32_t t = 0; t < assignment->topic_partitions_count; t++) {
        const struct share_group_heartbeat_response_topic_partitions *topic = &assignment->topic_partitions[t];
        for (int32_t i = 0; i < topic->partitions_count; i++)
            member->assigned |= 1u << share_partition_number(member->client->workload, topic->topic_id, topic->partitions[i]);
    }
}

static void on_share_heartbeat_answer(struct share_member *member, const struct share_group_heartbeat_response *answer)
{
    int16_t error = answer->error_code;
    if (error == KAFKA_NONE) {
        member->epoch = answer->member_epoch;
        if (answer->assignment) take_share_assignment(member, answer->assignment);
    } else if (error == KAFKA_UNKNOWN_MEMBER_ID || error == KAFKA_FENCED_MEMBER_EPOCH) {
        member->epoch = 0;
        member->assigned = 0;
    } else if (kafka_error_is_retriable(error)) {
        member->coordinator = -1;
    } else {
        verdict_fail(member->client->workload->verdict, "G-ERROR", "%s of %.*s gets %s", member->id, SLICE_ARG(share_group_name(member)),
                     kafka_error_name(error));
    }
}

static void on_share_member_answer(struct client_call *call, enum err err, const void *response, int64_t)
{
    struct share_member *member = CONTAINER_OF(call, struct share_member, call);
    const struct find_coordinator_response *found = response;
    if (!member->is_alive) return;
    if (err != ERR_OK)
        member->coordinator = -1;
    else if (call->call.api_key == API_SHARE_GROUP_HEARTBEAT)
        on_share_heartbeat_answer(member, response);
    else if (found->error_code == KAFKA_NONE)
        member->coordinator = found->node_id;
    wake_share_member(member, member->assigned && member->coordinator >= 0 ? HEARTBEAT_US : BACKOFF_US);
}

/* ---- life ---------------------------------------------------------------------------------------------------------- */

static void revive_share_member(struct share_member *member)
{
    struct client *client = member->client;
    channel_cancel(&member->call.call);
    member->number += WORKLOAD_CLIENTS_MAX;
    (void)snprintf(member->id, sizeof member->id, "member%u", member->number);
    member->is_alive = true;
    member->is_greedy = prng_chance(&client->prng, 1, 2);
    member->epoch = 0;
    for (uint32_t node = client->workload->first_broker; node < client->workload->node_count; node++)
        share_link_begin(&member->links[node], member, (int32_t)node);
}

/* Half of them say that they leave. */
void share_member_die(struct share_member *member)
{
    struct client *client = member->client;
    for (uint32_t node = client->workload->first_broker; node < client->workload->node_count; node++) share_link_end(&member->links[node]);
    channel_cancel(&member->call.call);
    if (member->coordinator >= 0 && member->epoch > 0 && prng_chance(&client->prng, 1, 2)) send_share_heartbeat(member, EPOCH_LEAVE);
    member->is_alive = false;
    member->assigned = 0;
    share_history_of(member)->counts.deaths++;
    wake_share_member(member, INT64_C(10000) << prng_below(&client->prng, 8));
}

static void on_share_member_timer(struct env_timer *timer, int64_t)
{
    struct share_member *member = CONTAINER_OF(timer, struct share_member, timer);
    const struct find_coordinator_request find = {.key = share_group_name(member)};
    if (!share_history_of(member)->is_open) { /* it keeps its sessions, like a member whose host has lost power */
        member->epoch = 0;
        member->assigned = 0;
        wake_share_member(member, SIM_SECOND);
        return;
    }
    if (!member->is_alive) revive_share_member(member);
    if (member->coordinator < 0)
        client_send(&member->call, -1, API_FIND_COORDINATOR, 3, &find, REQUEST_TIMEOUT_US);
    else
        send_share_heartbeat(member, member->epoch);
}

void share_client_begin(struct client *client)
{
    client->shares = mem_alloc(sizeof *client->shares);
    for (uint32_t group = 0; group < SHARE_GROUPS; group++) {
        struct share_member *member = &client->shares->members[group];
        member->client = client;
        member->group = group;
        member->number = client->index;
        member->call = (struct client_call){.client = client, .done = on_share_member_answer, .connection = CONNECTION_SHARES};
        member->coordinator = -1;
        env_timer_init(&member->timer, on_share_member_timer);
        wake_share_member(member, SIM_SECOND);
    }
    if (client->index == 0) share_admin_begin(client);
}
