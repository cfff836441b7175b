/* A model member while it speaks the consumer protocol (KIP-848). See member.h.
 *
 * It takes new partitions at once, and gives partitions up a few heartbeats later. It loses some answers, so the coordinator gets those
 * heartbeats twice. Like the Java client it sends all fields after a failure, and otherwise only what has changed. */
#include "tests/sim/workloads/client.h"

#include <stdio.h>

#define LEAVE_EPOCH (-1)
#define AWAY_EPOCH  (-2) /* a static member will be back */

static struct consumer_group_heartbeat_request bare_heartbeat(const struct member *member, int32_t epoch)
{
    struct consumer_group_heartbeat_request request;
    codec_set_defaults(KMSG_CONSUMER_GROUP_HEARTBEAT_REQUEST, &request);
    request.group_id = SLICE_LITERAL(MEMBER_GROUP);
    request.member_id = slice_str(member->id);
    request.instance_id = member_instance(member);
    request.member_epoch = epoch;
    return request;
}

static void prepare_join(struct member *member)
{
    member->generation = 0;
    member->assigned = 0;
    member_hold(member, 0);
    if (!member->id[0]) (void)snprintf(member->id, sizeof member->id, "client%u-%u", member->client->index, ++member->lives);
}

void member_send_heartbeat(struct member *member)
{
    const struct workload *workload = member->client->workload;
    const struct workload_topic *topic = workload->groups->topic;
    if (member->step == MEMBER_JOINING) prepare_join(member);
    if (prng_chance(&member->client->prng, 1, 2)) member_hold(member, member->assigned);
    struct consumer_group_heartbeat_request request = bare_heartbeat(member, member->generation);
    /* A late heartbeat may bring an old subscription back, so a member that has lost one repeats its own now and then. */
    bool is_full = member->generation == 0 || member->unanswered > 0 || member->is_resubscribed ||
                   (member->may_linger && prng_chance(&member->client->prng, 1, 10));
    bool has_regex = member->lives % 3 == 0 && (member->subscribed & GROUP_FIRST_SET);
    int32_t indexes[GROUP_TOPICS][GROUP_PARTITIONS];
    struct consumer_group_heartbeat_request_topic_partitions owned[GROUP_TOPICS] = {
        {topic->id, indexes[0], member_list_partitions(member->owned, indexes[0])},
        {workload->groups->second_id, indexes[1], member_list_partitions(member->owned >> GROUP_PARTITIONS, indexes[1])}};
    struct slice names[GROUP_TOPICS];
    char pattern[sizeof topic->name + 8];
    (void)snprintf(pattern, sizeof pattern, "%s[a-z]*", topic->name);
    if (is_full) {
        request.rebalance_timeout_ms = MEMBER_REBALANCE_MS;
        request.subscribed_topic_names = names + has_regex;
        request.subscribed_topic_names_count = member_list_topics(member, names) - has_regex;
        request.subscribed_topic_regex = slice_str(has_regex ? pattern : "");
        if (workload->groups->has_racks)
            request.rack_id = slice_str(workload->hosts[(member->client->index + member->lives) % workload->node_count]);
        if (member->lives % 4 == 0) request.server_assignor = SLICE_LITERAL("range");
    }
    if (is_full || member->owned != member->reported || member->is_ack_due) {
        request.topic_partitions = owned + !owned[0].partitions_count;
        request.topic_partitions_count = (owned[0].partitions_count > 0) + (owned[1].partitions_count > 0);
    }
    member->reported = member->owned;
    member->is_ack_due = member->is_resubscribed = false;
    member->unanswered++;
    member_ask(member, API_CONSUMER_GROUP_HEARTBEAT, 1, &request);
}

void member_send_last_heartbeat(struct member *member)
{
    const bool restarts = member->instance[0] && prng_chance(&member->client->prng, 3, 4);
    struct consumer_group_heartbeat_request request = bare_heartbeat(member, restarts ? AWAY_EPOCH : LEAVE_EPOCH);
    member_ask(member, API_CONSUMER_GROUP_HEARTBEAT, 1, &request);
}

static void take_assignment(struct member *member, const struct consumer_group_heartbeat_response_assignment *assignment)
{
    struct group_history *history = member->client->workload->groups;
    member->assigned = 0;
    for (int32_t i = 0; i < assignment->topic_partitions_count; i++) {
        const struct consumer_group_heartbeat_response_topic_partitions *topic = &assignment->topic_partitions[i];
        const bool is_second = !uuid_equal(topic->topic_id, history->topic->id);
        if (is_second) history->second_id = topic->topic_id;
        member->assigned |= member_set_of(topic->partitions, topic->partitions_count) << (is_second ? GROUP_PARTITIONS : 0);
    }
    member->is_ack_due = true;
    member_hold(member, member->owned | member->assigned);
}

void member_on_heartbeat(struct member *member, const struct consumer_group_heartbeat_response *answer)
{
    struct workload *workload = member->client->workload;
    bool has_left = !member->id[0];
    if (has_left || (!workload->is_stopping && prng_chance(&member->client->prng, 1, 10))) return;
    /* The coordinator accepts the previous epoch, so one lost answer must do no harm. */
    if (answer->error_code == KAFKA_FENCED_MEMBER_EPOCH && member->unanswered <= 2 && !member->may_linger)
        verdict_fail(workload->verdict, "G-ERROR", "member %s is fenced in epoch %d after %u lost answers", member->id, member->generation,
                     member->unanswered - 1);
    if (!member_is_fine(member, answer->error_code)) return;
    if (answer->member_epoch < member->generation)
        verdict_fail(workload->verdict, "G-GEN", "member %s goes from epoch %d to %d", member->id, member->generation,
                     answer->member_epoch);
    group_history_confirmed(workload->groups, member->client->index, member->owned, member->asked_us);
    member->unanswered = 0;
    member->generation = answer->member_epoch;
    if (answer->assignment) take_assignment(member, answer->assignment);
    group_history_synced(workload->groups, member->client->index, member->generation, member->assigned);
    workload->groups->heartbeats++;
    if (member->step == MEMBER_JOINING) member->step = MEMBER_READING;
}
