/* The life of one model member. See member.h. */
#include "tests/sim/workloads/client.h"

#include "broker/coordinators/groups/group_coordinator.h"
#include "proto/api.h"
#include "tests/sim/features/undeletes.h"
#include "tests/sim/workloads/counted_offsets.h"

#include <stdio.h>

#define REQUEST_TIMEOUT_US (3 * (int64_t)SIM_SECOND)
#define ROUND_TIMEOUT_US   (10 * (int64_t)SIM_SECOND) /* of what waits for others */
#define PAUSE_US           (30 * SIM_MS)
#define NO_COORDINATOR     (-1)
#define ZOMBIE_OFFSET      GROUP_COMMITS_MAX /* what a former process commits */
#define ANYBODY            (-1)

static void rest(struct member *member)
{
    struct client *client = member->client;
    env_timer_set(client->env, &member->timer, env_now_us(client->env) + client_pause_us(client, PAUSE_US));
}

static struct group_history *history_of(const struct member *member) { return member->client->workload->groups; }
static struct slice id_of(const struct member *member) { return slice_str(member->id); }

struct slice member_instance(const struct member *member) { return member->instance[0] ? slice_str(member->instance) : SLICE_NULL; }

static void set_id(struct member *member, struct slice id)
{
    ASSERT(id.n < sizeof member->id);
    (void)snprintf(member->id, sizeof member->id, "%.*s", (int)id.n, (const char *)id.p);
}

static void ask_node(struct member *member, int32_t node, int16_t api_key, int16_t version, const void *request)
{
    bool waits_for_others = api_key == API_JOIN_GROUP || api_key == API_SYNC_GROUP;
    member->asked_us = sim_now_us(member->client->workload->sim);
    member->stored_before = history_of(member)->protocols == MEMBERS_CLASSIC ? history_of(member)->stored_generation : -1;
    member->is_asking_anybody = node != member->coordinator;
    client_send(&member->call, node, api_key, version, request, waits_for_others ? ROUND_TIMEOUT_US : REQUEST_TIMEOUT_US);
}

void member_ask(struct member *member, int16_t api_key, int16_t version, const void *request)
{
    ask_node(member, member->coordinator, api_key, version, request);
}

static void forget_id(struct member *member)
{
    enum member_protocols protocols = history_of(member)->protocols;
    if (member->instance[0] && member->id[0]) memcpy(member->former_id, member->id, sizeof member->id);
    member->id[0] = 0;
    member->step = MEMBER_JOINING;
    member->may_linger = false;
    member->is_consumer = protocols == MEMBERS_CONSUMER || (protocols == MEMBERS_MIXED && prng_chance(&member->client->prng, 1, 3));
}

/* ---- sets of partitions -------------------------------------------------------------------------------------------- */

static struct slice topic_name(const struct member *member, uint32_t t)
{
    return slice_str(t ? OFFSETS_TOPIC : history_of(member)->topic->name);
}
static bool is_second_topic(struct slice name) { return slice_equal_str(name, OFFSETS_TOPIC); }

/* The first client always reads the first topic, so that it gets commits. */
static void draw_subscription(struct member *member)
{
    static const uint32_t sets[] = {GROUP_FIRST_SET, GROUP_FIRST_SET | GROUP_SECOND_SET, GROUP_SECOND_SET};
    member->subscribed = sets[history_of(member)->has_second_topic ? prng_below(&member->client->prng, member->client->index ? 3 : 2) : 0];
    member->is_resubscribed = true;
    if (!member->is_consumer) member->step = MEMBER_JOINING;
}

int32_t member_list_topics(const struct member *member, struct slice names[static GROUP_TOPICS])
{
    int32_t count = 0;
    for (uint32_t t = 0; t < GROUP_TOPICS; t++)
        if (member->subscribed >> t * GROUP_PARTITIONS & 1) names[count++] = topic_name(member, t);
    return count;
}

void member_hold(struct member *member, uint32_t partitions)
{
    group_history_taken(history_of(member), member->client->index, partitions & ~member->owned, sim_now_us(member->client->workload->sim));
    member->owned = partitions;
}

int32_t member_list_partitions(uint32_t set, int32_t indexes[static GROUP_PARTITIONS])
{
    int32_t count = 0;
    for (int32_t p = 0; p < GROUP_PARTITIONS; p++)
        if (set >> p & 1) indexes[count++] = p;
    return count;
}

uint32_t member_set_of(const int32_t *indexes, int32_t count)
{
    uint32_t set = 0;
    for (int32_t i = 0; i < count; i++) set |= 1u << indexes[i];
    return set;
}

/* Subscriptions and assignments are real ones, of version 0: the coordinator reads them when the group migrates. */
static struct slice encode_embedded(struct writer *w, enum kmsg kmsg, const void *message)
{
    writer_init(w, 64);
    writer_i16(w, 0);
    enum err err = codec_encode(kmsg, 0, message, w);
    ASSERT(err == ERR_OK);
    return writer_slice(w);
}

static struct slice encode_assignment(struct writer *w, const struct member *member, uint32_t set)
{
    int32_t indexes[GROUP_TOPICS][GROUP_PARTITIONS];
    struct consumer_protocol_assignment_assigned_partitions topics[GROUP_TOPICS];
    for (uint32_t t = 0; t < GROUP_TOPICS; t++)
        topics[t] = (struct consumer_protocol_assignment_assigned_partitions){
            topic_name(member, t), indexes[t], member_list_partitions(set >> t * GROUP_PARTITIONS, indexes[t])};
    return encode_embedded(w, KMSG_CONSUMER_PROTOCOL_ASSIGNMENT, &(struct consumer_protocol_assignment){topics, GROUP_TOPICS, SLICE_NULL});
}

/* The caller frees the arena. */
static void decode_embedded(struct slice bytes, enum kmsg kmsg, struct arena *arena, void *message)
{
    arena_init(arena, codec_decode_budget(bytes.n));
    enum err err = codec_decode_exact(kmsg, 0, slice_make(bytes.p + 2, bytes.n - 2), arena, message);
    ASSERT(err == ERR_OK);
}

static uint32_t decode_assignment(struct slice bytes)
{
    struct consumer_protocol_assignment assignment;
    struct arena arena;
    uint32_t set = 0;
    if (bytes.n == 0) return 0;
    decode_embedded(bytes, KMSG_CONSUMER_PROTOCOL_ASSIGNMENT, &arena, &assignment);
    for (int32_t i = 0; i < assignment.assigned_partitions_count; i++) {
        const struct consumer_protocol_assignment_assigned_partitions *topic = &assignment.assigned_partitions[i];
        set |= member_set_of(topic->partitions, topic->partitions_count) << (is_second_topic(topic->topic) ? GROUP_PARTITIONS : 0);
    }
    arena_deinit(&arena);
    return set;
}

static uint32_t decode_subscription(struct slice bytes)
{
    struct consumer_protocol_subscription subscription;
    struct arena arena;
    uint32_t set = 0;
    decode_embedded(bytes, KMSG_CONSUMER_PROTOCOL_SUBSCRIPTION, &arena, &subscription);
    for (int32_t i = 0; i < subscription.topics_count; i++)
        set |= is_second_topic(subscription.topics[i]) ? GROUP_SECOND_SET : GROUP_FIRST_SET;
    arena_deinit(&arena);
    return set;
}

/* ---- questions ----------------------------------------------------------------------------------------------------- */

static void find(struct member *member)
{
    struct find_coordinator_request request = {.key = SLICE_LITERAL(MEMBER_GROUP)};
    member_ask(member, API_FIND_COORDINATOR, 3, &request);
}

static void join(struct member *member)
{
    struct slice topics[GROUP_TOPICS];
    struct consumer_protocol_subscription subscription = {
        .topics = topics, .topics_count = member_list_topics(member, topics), .generation_id = -1, .rack_id = SLICE_NULL};
    struct writer w;
    member_hold(member, 0);
    struct join_group_request_protocols protocol = {.name = SLICE_LITERAL("model"),
                                                    .metadata = encode_embedded(&w, KMSG_CONSUMER_PROTOCOL_SUBSCRIPTION, &subscription)};
    struct join_group_request request = {.group_id = SLICE_LITERAL(MEMBER_GROUP),
                                         .session_timeout_ms = MEMBER_SESSION_MS,
                                         .rebalance_timeout_ms = MEMBER_REBALANCE_MS,
                                         .member_id = id_of(member),
                                         .group_instance_id = member_instance(member),
                                         .protocol_type = SLICE_LITERAL("consumer"),
                                         .protocols = &protocol,
                                         .protocols_count = 1,
                                         .reason = SLICE_NULL};
    member_ask(member, API_JOIN_GROUP, 9, &request);
    writer_deinit(&w);
}

/* Round robin among the subscribers. */
static void assign_partition(const struct member *leader, uint32_t p, uint32_t owned[static WORKLOAD_CLIENTS_MAX])
{
    for (uint32_t i = 0; i < leader->other_count; i++) {
        const uint32_t other = (p + i) % leader->other_count;
        if (!(leader->other_subscriptions[other] >> p & 1)) continue;
        owned[other] |= 1u << p;
        return;
    }
}

static void sync(struct member *member)
{
    struct sync_group_request_assignments assignments[WORKLOAD_CLIENTS_MAX];
    struct writer writers[WORKLOAD_CLIENTS_MAX];
    uint32_t owned[WORKLOAD_CLIENTS_MAX] = {0};
    for (uint32_t p = 0; p < GROUP_SET_BITS; p++) assign_partition(member, p, owned);
    for (uint32_t i = 0; i < member->other_count; i++)
        assignments[i] = (struct sync_group_request_assignments){.member_id = slice_str(member->others[i]),
                                                                 .assignment = encode_assignment(&writers[i], member, owned[i])};
    struct sync_group_request request = {.group_id = SLICE_LITERAL(MEMBER_GROUP),
                                         .generation_id = member->generation,
                                         .member_id = id_of(member),
                                         .group_instance_id = member_instance(member),
                                         .protocol_type = SLICE_LITERAL("consumer"),
                                         .protocol_name = SLICE_LITERAL("model"),
                                         .assignments = assignments,
                                         .assignments_count = (int32_t)member->other_count};
    member_ask(member, API_SYNC_GROUP, 5, &request);
    for (uint32_t i = 0; i < member->other_count; i++) writer_deinit(&writers[i]);
}

static void read_offsets(struct member *member, int32_t node)
{
    int32_t indexes[GROUP_PARTITIONS];
    for (int32_t p = 0; p < GROUP_PARTITIONS; p++) indexes[p] = p;
    struct offset_fetch_request_topics topic = {
        .name = slice_str(history_of(member)->topic->name), .partition_indexes = indexes, .partition_indexes_count = GROUP_PARTITIONS};
    struct offset_fetch_request request = {.group_id = SLICE_LITERAL(MEMBER_GROUP), .topics = &topic, .topics_count = 1};
    ask_node(member, node, API_OFFSET_FETCH, 6, &request);
}

static void heartbeat(struct member *member)
{
    struct heartbeat_request request = {.group_id = SLICE_LITERAL(MEMBER_GROUP),
                                        .generation_id = member->generation,
                                        .member_id = id_of(member),
                                        .group_instance_id = member_instance(member)};
    member_ask(member, API_HEARTBEAT, 4, &request);
}

/* A static member mostly restarts: with the classic protocol it then sends nothing. */
static void leave(struct member *member)
{
    struct leave_group_request_members one = {
        .member_id = id_of(member), .group_instance_id = member_instance(member), .reason = SLICE_NULL};
    struct leave_group_request request = {
        .group_id = SLICE_LITERAL(MEMBER_GROUP), .member_id = SLICE_LITERAL(""), .members = &one, .members_count = 1};
    if (member->is_consumer)
        member_send_last_heartbeat(member);
    else if (member->instance[0] && prng_chance(&member->client->prng, 3, 4))
        rest(member);
    else
        member_ask(member, API_LEAVE_GROUP, 5, &request);
    forget_id(member);
}

static void send_commit(struct member *member, const char *id, uint32_t p, int64_t offset)
{
    char text[COUNTER_TEXT_SIZE];
    struct slice metadata = counter_metadata(member->client->workload, offset, text, SLICE_LITERAL(""));
    struct offset_commit_request_partitions partition = {
        .partition_index = (int32_t)p, .committed_offset = offset, .committed_leader_epoch = -1, .committed_metadata = metadata};
    struct offset_commit_request_topics topic = {
        .name = slice_str(history_of(member)->topic->name), .partitions = &partition, .partitions_count = 1};
    struct offset_commit_request request = {.group_id = SLICE_LITERAL(MEMBER_GROUP),
                                            .generation_id_or_member_epoch = member->generation,
                                            .member_id = slice_str(id),
                                            .group_instance_id = member_instance(member),
                                            .retention_time_ms = -1,
                                            .topics = &topic,
                                            .topics_count = 1};
    member->commit_partition = p;
    member->commit_offset = offset;
    member_ask(member, API_OFFSET_COMMIT, member->is_consumer ? 9 : 8, &request);
}

/* One of its partitions; false: it has none, or has committed enough. */
static bool commit(struct member *member)
{
    uint32_t p = (uint32_t)prng_below(&member->client->prng, GROUP_PARTITIONS);
    if (!(member->owned & GROUP_FIRST_SET)) return false;
    while (!(member->owned >> p & 1)) p = (p + 1) % GROUP_PARTITIONS;
    int64_t offset = group_history_begin(history_of(member), p, sim_now_us(member->client->workload->sim));
    if (offset >= 0) send_commit(member, member->id, p, offset);
    return offset >= 0;
}

static void be_stable(struct member *member)
{
    struct client *client = member->client;
    uint64_t what = prng_below(&client->prng, 100);
    /* As in Kafka, a classic group does not rebalance when a static member comes back with other topics. */
    if (what == 99 && history_of(member)->has_second_topic && !member->instance[0] && !client->workload->is_stopping)
        draw_subscription(member);
    if (what < (history_of(member)->protocols == MEMBERS_CLASSIC ? 2 : 4) && !client->workload->is_stopping)
        leave(member);
    else if (what < 7 && member->former_id[0] && !member->has_lost_request)
        send_commit(member, member->former_id, 0, ZOMBIE_OFFSET);
    else if (what < 20)
        read_offsets(member, member->coordinator);
    else if (what < 35)
        read_offsets(member, ANYBODY); /* who is no coordinator any more must not answer */
    else if (what < 60 || !commit(member))
        (member->is_consumer ? member_send_heartbeat : heartbeat)(member);
}

static void on_timer(struct env_timer *timer, int64_t)
{
    struct member *member = CONTAINER_OF(timer, struct member, timer);
    if (client_call_is_pending(&member->call)) return;
    if (member->coordinator == NO_COORDINATOR) {
        find(member);
        return;
    }
    switch (member->step) {
    case MEMBER_JOINING: (member->is_consumer ? member_send_heartbeat : join)(member); break;
    case MEMBER_SYNCING: sync(member); break;
    case MEMBER_READING: read_offsets(member, member->coordinator); break;
    case MEMBER_STABLE: be_stable(member); break;
    }
}

/* ---- answers ------------------------------------------------------------------------------------------------------- */

bool member_is_fine(struct member *member, int16_t error)
{
    log_line(env_logger(member->client->env), LOG_INFO, "member", "%s in generation %d, holding %#x: %s: %s", member->id,
             member->generation, member->owned, api_name(member->call.call.api_key), kafka_error_name(error));
    switch (error) {
    case KAFKA_NONE: return true;
    case KAFKA_NOT_COORDINATOR:
    case KAFKA_COORDINATOR_NOT_AVAILABLE:
        if (!member->is_asking_anybody) member->coordinator = NO_COORDINATOR;
        break;
    case KAFKA_GROUP_ID_NOT_FOUND:
    case KAFKA_UNKNOWN_MEMBER_ID: forget_id(member); break;
    case KAFKA_FENCED_INSTANCE_ID:
        /* Its own join may come late. And as in Kafka, an id that is given during a rebalance is stored only with the assignment. */
        if (member->step == MEMBER_STABLE && !member->has_lost_request)
            verdict_fail(member->client->workload->verdict, "G-STATIC", "%s is fenced, though no other process has its instance id",
                         member->id);
        forget_id(member);
        break;
    case KAFKA_FENCED_MEMBER_EPOCH:
    case KAFKA_REBALANCE_IN_PROGRESS:
    case KAFKA_ILLEGAL_GENERATION: member->step = MEMBER_JOINING; break;
    case KAFKA_UNRELEASED_INSTANCE_ID:     /* until the session of its former process ends */
    case KAFKA_STALE_MEMBER_EPOCH:         /* the next heartbeat brings the new one */
    case KAFKA_UNKNOWN_TOPIC_OR_PARTITION: /* it is about to be created */
    case KAFKA_COORDINATOR_LOAD_IN_PROGRESS: break;
    case KAFKA_MEMBER_ID_REQUIRED: break; /* the answer has it */
    default: verdict_fail(member->client->workload->verdict, "G-ERROR", "a member is told %s", kafka_error_name(error));
    }
    return false;
}

static void on_found(struct member *member, const struct find_coordinator_response *answer)
{
    if (!answer->error_code) member->coordinator = answer->node_id;
}

static void on_joined(struct member *member, const struct join_group_response *answer)
{
    if (answer->error_code == KAFKA_MEMBER_ID_REQUIRED) set_id(member, answer->member_id);
    if (!member_is_fine(member, answer->error_code)) return;
    /* As in Kafka, a group expires when it has neither members nor offsets. The next one of that name counts from 1. */
    if (answer->generation_id == 1 && member->stored_before > 1 && history_of(member)->acked == 0)
        group_history_forget_generations(history_of(member));
    else if (answer->generation_id < member->stored_before)
        verdict_fail(member->client->workload->verdict, "G-GEN", "generation %d after %d was stored", answer->generation_id,
                     member->stored_before);
    set_id(member, answer->member_id);
    member->generation = answer->generation_id;
    member->other_count = (uint32_t)answer->members_count;
    ASSERT(member->other_count <= WORKLOAD_CLIENTS_MAX * 4);
    for (uint32_t i = 0; i < member->other_count && i < WORKLOAD_CLIENTS_MAX; i++) {
        member->other_subscriptions[i] = decode_subscription(answer->members[i].metadata);
        (void)snprintf(member->others[i], sizeof member->others[i], "%.*s", (int)answer->members[i].member_id.n,
                       (const char *)answer->members[i].member_id.p);
    }
    /* Those who have left without a word are still listed: they get nothing. */
    if (member->other_count > WORKLOAD_CLIENTS_MAX) member->other_count = WORKLOAD_CLIENTS_MAX;
    member->step = MEMBER_SYNCING;
}

static void on_synced(struct member *member, const struct sync_group_response *answer)
{
    if (!member_is_fine(member, answer->error_code)) return;
    if (member->generation < member->stored_before)
        verdict_fail(member->client->workload->verdict, "G-GEN", "generation %d is served after %d was stored", member->generation,
                     member->stored_before);
    member_hold(member, decode_assignment(answer->assignment));
    group_history_synced(history_of(member), member->client->index, member->generation, member->owned);
    member->step = MEMBER_READING;
}

/* Its success proves nothing: as in Kafka, a coordinator that is loading accepts every Heartbeat. */
static void on_classic_heartbeat(struct member *member, const struct heartbeat_response *answer)
{
    (void)member_is_fine(member, answer->error_code);
}

static void on_read(struct member *member, const struct offset_fetch_response *answer)
{
    if (!member_is_fine(member, answer->error_code)) return;
    ASSERT(answer->topics_count == 1 && answer->topics[0].partitions_count == GROUP_PARTITIONS);
    for (uint32_t p = 0; p < GROUP_PARTITIONS; p++) {
        const struct offset_fetch_response_topics_partitions *found = &answer->topics[0].partitions[p];
        int64_t offset = counter_of_offset(member->client->workload, found->committed_offset, found->metadata);
        if (!undeletes_hide_offset(member->client->workload, offset, member->asked_us))
            group_history_read(history_of(member), p, offset, member->asked_us);
    }
    if (member->step == MEMBER_READING) member->step = MEMBER_STABLE;
}

static void on_committed(struct member *member, const struct offset_commit_response *answer)
{
    ASSERT(answer->topics_count == 1);
    const int16_t error = answer->topics[0].partitions[0].error_code;
    if (member->commit_offset == ZOMBIE_OFFSET) {
        if (!error) verdict_fail(member->client->workload->verdict, "G-STATIC", "%s commits after it was replaced", member->former_id);
        history_of(member)->fencings += error == KAFKA_FENCED_INSTANCE_ID || error == KAFKA_UNKNOWN_MEMBER_ID;
        return;
    }
    if (!member_is_fine(member, error)) return;
    group_history_acked(history_of(member), member->commit_partition, member->commit_offset, sim_now_us(member->client->workload->sim));
    if (!member->is_consumer) group_history_confirmed(history_of(member), member->client->index, member->owned, member->asked_us);
}

static void on_answer(struct client_call *call, enum err err, const void *message, int64_t)
{
    struct member *member = CONTAINER_OF(call, struct member, call);
    rest(member);
    if (err) {
        member->has_lost_request |= call->call.api_key == API_CONSUMER_GROUP_HEARTBEAT || call->call.api_key == API_JOIN_GROUP;
        member->may_linger |= call->call.api_key == API_CONSUMER_GROUP_HEARTBEAT;
        if (!member->is_asking_anybody) member->coordinator = NO_COORDINATOR;
        return;
    }
    switch (call->call.api_key) {
    case API_FIND_COORDINATOR: on_found(member, message); break;
    case API_JOIN_GROUP: on_joined(member, message); break;
    case API_SYNC_GROUP: on_synced(member, message); break;
    case API_HEARTBEAT: on_classic_heartbeat(member, message); break;
    case API_CONSUMER_GROUP_HEARTBEAT: member_on_heartbeat(member, message); break;
    case API_OFFSET_FETCH: on_read(member, message); break;
    case API_OFFSET_COMMIT: on_committed(member, message); break;
    case API_LEAVE_GROUP: break; /* whatever it says: the id is not used again */
    default: UNREACHABLE();
    }
}

/* ---- life ---------------------------------------------------------------------------------------------------------- */

void member_init(struct member *member, struct client *client)
{
    member->client = client;
    member->coordinator = NO_COORDINATOR;
    member->generation = -1;
    member->call = (struct client_call){.client = client, .done = on_answer, .connection = CONNECTION_GROUP};
    env_timer_init(&member->timer, on_timer);
}

void member_begin(struct member *member)
{
    const uint32_t index = member->client->index;
    if (history_of(member)->static_clients >> index & 1) (void)snprintf(member->instance, sizeof member->instance, "instance%u", index);
    draw_subscription(member);
    forget_id(member);
    rest(member);
}

bool members_are_stable(const struct workload *workload)
{
    uint32_t owned = 0, subscribed = 0;
    for (uint32_t i = 0; i < workload->client_count; i++) {
        const struct member *member = &workload->clients[i]->member;
        if (member->step != MEMBER_STABLE || member->generation != workload->clients[0]->member.generation) return false;
        if (member->owned & (owned | ~member->subscribed)) return false;
        subscribed |= member->subscribed;
        owned |= member->owned;
    }
    return owned == subscribed;
}
