/* Requests of both protocols to the consumer group "g" of a shard (group_fixture.h), and failovers.
 *
 * A set of partitions is a mask: bits 0 to 15 are those of topic t0, bits 16 to 31 those of t1. */
#ifndef SKIFF_TESTS_UNIT_COORDINATORS_GROUPS_CONSUMER_FIXTURE_H
#define SKIFF_TESTS_UNIT_COORDINATORS_GROUPS_CONSUMER_FIXTURE_H

#include "broker/coordinators/groups/core/streams/streams_topology.h"
#include "tests/unit/coordinators/groups/group_fixture.h"
#include "tests/unit/coordinators/groups/topics_fixture.h"

#define OWNS(mask) .says_owned = true, .owned = (mask)
#define NOT_TOLD   UINT32_MAX /* the answer has no assignment */
enum { T0 = 1, T1 = 2 };      /* a subscription is a mask of these */

static inline int32_t *partitions_of(struct arena *arena, uint32_t mask, uint32_t topic, int32_t *count)
{
    int32_t *partitions = arena_calloc(arena, 16, sizeof *partitions);
    *count = 0;
    for (uint32_t p = 0; p < 16; p++)
        if (mask >> (16 * topic + p) & 1) partitions[(*count)++] = (int32_t)p;
    return partitions;
}

static inline uint32_t mask_of(uint32_t topic, const int32_t *partitions, int32_t count)
{
    uint32_t mask = 0;
    for (int32_t i = 0; i < count; i++) mask |= 1u << (16 * topic + (uint32_t)partitions[i]);
    return mask;
}

static inline struct slice *names_of(struct arena *arena, uint32_t topics, int32_t *count)
{
    struct slice *names = arena_calloc(arena, 2, sizeof *names);
    *count = 0;
    if (topics & T1) names[(*count)++] = T("t1");
    if (topics & T0) names[(*count)++] = T("t0");
    return names;
}

/* ---- the consumer protocol ---- */

/* Epoch 0 sends all fields, and subscribes to t0 by default. */
struct beater {
    const char *member, *instance, *regex, *rack, *assignor;
    int32_t epoch;
    uint32_t topics, owned;
    bool says_owned, is_full, is_unsure;
};

static inline struct ask *prepare_beat(struct fixture *f, struct beater b, struct consumer_group_heartbeat_request **request)
{
    struct ask *ask = new_ask(f, GROUP_CONSUMER_HEARTBEAT, 1, "g");
    struct arena *arena = &ask->request.arena;
    struct consumer_group_heartbeat_request *in = CODEC_NEW(arena, consumer_group_heartbeat_request, 1);
    b.is_full |= b.epoch == 0;
    in->group_id = T("g");
    in->member_id = arena_copy(arena, T(b.member));
    in->member_epoch = b.epoch;
    in->instance_id = T(b.instance);
    in->rack_id = T(b.rack);
    in->server_assignor = T(b.assignor);
    in->subscribed_topic_regex = T(b.regex);
    if (b.is_full) in->rebalance_timeout_ms = 30000;
    if (b.is_full || b.topics)
        in->subscribed_topic_names = names_of(arena, b.topics || b.regex ? b.topics : T0, &in->subscribed_topic_names_count);
    if (b.is_full || b.says_owned) {
        in->topic_partitions = arena_calloc(arena, 2, sizeof *in->topic_partitions);
        in->topic_partitions_count = b.owned ? 2 : 0;
        for (uint32_t t = 0; t < 2; t++) {
            in->topic_partitions[t].topic_id = topic_id(t);
            in->topic_partitions[t].partitions = partitions_of(arena, b.owned, t, &in->topic_partitions[t].partitions_count);
        }
    }
    ask->request.client_id = T("client");
    ask->request.client_host = T("/127.0.0.1");
    ask->request.is_unsure = b.is_unsure;
    ask->request.in.consumer_heartbeat = *request = in;
    return ask;
}

static inline struct ask *beat(struct fixture *f, struct beater b)
{
    struct consumer_group_heartbeat_request *in = NULL;
    struct ask *ask = prepare_beat(f, b, &in);
    enum kafka_error error = group_check_consumer_heartbeat(&f->config, &ask->request);
    ask->is_done = error != KAFKA_NONE;
    if (error)
        group_request_fail(&ask->request, error);
    else
        send(f, ask);
    return ask;
}

static inline const struct consumer_group_heartbeat_response *answer_of(const struct ask *ask)
{
    ASSERT(ask->is_done);
    return &ask->request.out.consumer_heartbeat;
}

static inline uint32_t told(const struct ask *ask)
{
    const struct consumer_group_heartbeat_response_assignment *assignment = answer_of(ask)->assignment;
    uint32_t mask = 0;
    if (!assignment) return NOT_TOLD;
    for (int32_t i = 0; i < assignment->topic_partitions_count; i++) {
        const struct consumer_group_heartbeat_response_topic_partitions *topic = &assignment->topic_partitions[i];
        mask |= mask_of(topic_number(topic->topic_id), topic->partitions, topic->partitions_count);
    }
    return mask;
}

/* ---- the classic protocol ---- */

static inline struct slice embed(struct arena *arena, enum kmsg kmsg, const void *message)
{
    struct writer w;
    writer_init(&w, 64);
    writer_i16(&w, 3);
    ASSERT(codec_encode(kmsg, 3, message, &w) == ERR_OK);
    struct slice bytes = arena_copy(arena, writer_slice(&w));
    writer_deinit(&w);
    return bytes;
}

static inline void unembed(struct arena *arena, enum kmsg kmsg, struct slice bytes, void *message)
{
    ASSERT(bytes.n >= 2 && bytes.p[1] == 3);
    ASSERT(codec_decode_exact(kmsg, 3, slice_make(bytes.p + 2, bytes.n - 2), arena, message) == ERR_OK);
}

static inline struct slice assignment_bytes(struct arena *arena, uint32_t mask)
{
    struct consumer_protocol_assignment_assigned_partitions topics[] = {{.topic = T("t0")}, {.topic = T("t1")}};
    for (uint32_t t = 0; t < 2; t++) topics[t].partitions = partitions_of(arena, mask, t, &topics[t].partitions_count);
    return embed(arena, KMSG_CONSUMER_PROTOCOL_ASSIGNMENT, &(struct consumer_protocol_assignment){topics, 2, SLICE_NULL});
}

/* Subscribes to both topics. */
static inline struct ask *join_owning(struct fixture *f, struct joiner j, uint32_t owned)
{
    struct ask *ask = prepare_join(f, j);
    struct arena *arena = &ask->request.arena;
    struct consumer_protocol_subscription_owned_partitions topics[] = {{.topic = T("t0")}, {.topic = T("t1")}};
    struct consumer_protocol_subscription subscription = {.owned_partitions = topics, .owned_partitions_count = 2};
    subscription.topics = names_of(arena, T0 | T1, &subscription.topics_count);
    for (uint32_t t = 0; t < 2; t++) topics[t].partitions = partitions_of(arena, owned, t, &topics[t].partitions_count);
    ask->protocols[0].metadata = embed(arena, KMSG_CONSUMER_PROTOCOL_SUBSCRIPTION, &subscription);
    send(f, ask);
    return ask;
}

/* The SyncGroup after this JoinGroup. A leader gives `masks` to the members, in the order in which it was told them. */
static inline struct ask *sync_after(struct fixture *f, const struct ask *joined, const uint32_t *masks)
{
    const struct join_group_response *from = &joined->request.out.join;
    struct ask *ask = new_ask(f, GROUP_SYNC, 5, "g");
    ask->sync = (struct sync_group_request){.generation_id = from->generation_id,
                                            .member_id = from->member_id,
                                            .protocol_type = from->protocol_type,
                                            .protocol_name = from->protocol_name,
                                            .assignments_count = masks ? from->members_count : 0};
    ask->sync.assignments = arena_calloc(&ask->request.arena, (size_t)ask->sync.assignments_count, sizeof *ask->sync.assignments);
    for (int32_t i = 0; masks && i < from->members_count; i++)
        ask->sync.assignments[i] =
            (struct sync_group_request_assignments){from->members[i].member_id, assignment_bytes(&ask->request.arena, masks[i])};
    ask->request.in.sync = &ask->sync;
    send(f, ask);
    return ask;
}

static inline uint32_t synced(struct ask *ask)
{
    struct consumer_protocol_assignment assignment = {0};
    uint32_t mask = 0;
    ASSERT(ask->is_done && ask->request.out.sync.error_code == KAFKA_NONE);
    if (ask->request.out.sync.assignment.n)
        unembed(&ask->request.arena, KMSG_CONSUMER_PROTOCOL_ASSIGNMENT, ask->request.out.sync.assignment, &assignment);
    for (int32_t i = 0; i < assignment.assigned_partitions_count; i++) {
        const struct consumer_protocol_assignment_assigned_partitions *topic = &assignment.assigned_partitions[i];
        mask |= mask_of(slice_equal_str(topic->topic, "t1"), topic->partitions, topic->partitions_count);
    }
    return mask;
}

/* ---- the log ---- */

static inline const struct consumer_group *consumer_of(const struct fixture *f)
{
    const struct group *group = find_group(f, "g");
    ASSERT(group && group->consumer);
    return group->consumer;
}

/* Removes the records before `start`, or else what compaction would, tombstones included. */
static inline void clean_log(struct fixture *f, size_t start)
{
    size_t kept = 0;
    for (size_t i = 0; i < f->log_count; i++) {
        bool is_dropped = start ? i < start : slice_is_null(f->log[i].value);
        for (size_t k = i + 1; !start && !is_dropped && k < f->log_count; k++) is_dropped = slice_equal(f->log[i].key, f->log[k].key);
        if (is_dropped) {
            drop(f->log[i].key);
            drop(f->log[i].value);
        } else
            f->log[kept++] = f->log[i];
    }
    f->log_count = kept;
}

/* A new coordinator loads what is committed. */
static inline void fail_over(struct fixture *f)
{
    f->flight_count = 0;
    step(f, (struct group_event){.type = GROUP_EVENT_UNLOADED});
    ck_assert_uint_eq(group_shard_bytes(&f->shard), 0);
    group_shard_deinit(&f->shard);
    group_shard_init(&f->shard, &f->config, f->ids);
    for (size_t i = 0; i < f->log_count; i++) step(f, (struct group_event){.type = GROUP_EVENT_RECORD, .record = f->log[i]});
    step(f, (struct group_event){.type = GROUP_EVENT_LOADED});
    ck_assert(group_shard_can_snapshot(&f->shard));
}

static inline void compare_consumers(const struct consumer_group *a, const struct consumer_group *b)
{
    ASSERT(a->epoch == b->epoch && a->assignment_epoch == b->assignment_epoch && a->topics_hash == b->topics_hash);
    ASSERT(map_count(&a->members) == map_count(&b->members) && map_count(&a->instances) == map_count(&b->instances));
    ASSERT(a->bytes == b->bytes && a->held.bytes == b->held.bytes && a->topics.bytes == b->topics.bytes);
    MAP_FOR_EACH (&a->members, const struct consumer_member, member) {
        const struct consumer_member *other = map_get(&b->members, member->id);
        ASSERT(other && slice_equal(member->profile_bytes, other->profile_bytes) && held_set_equal(&member->target, &other->target));
        ASSERT(member->holding.epoch == other->holding.epoch && member->holding.progress == other->holding.progress);
        ASSERT(held_set_equal(&member->holding.assigned, &other->holding.assigned));
        ASSERT(held_set_equal(&member->holding.revoking, &other->holding.revoking));
    }
    MAP_FOR_EACH (&a->held.keys, const struct counted_key, held)
        ASSERT(held->count == 1 || a->kind == GROUP_KIND_SHARE || (a->kind == GROUP_KIND_STREAMS && held->bytes[0] == TASK_STANDBY));
}

/* With nothing on its way, memory has exactly what the log has. */
static inline void check_consumer_replay(const struct fixture *f)
{
    struct fixture successor;
    load_into(&successor, f);
    const struct group *group = find_group(f, "g"), *other = find_group(&successor, "g");
    ck_assert((group && group->consumer) == (other && other->consumer));
    ck_assert_uint_eq(f->shard.offset_count, successor.shard.offset_count);
    if (group && group->consumer) compare_consumers(group->consumer, consumer_of(&successor));
    fixture_deinit(&successor);
}

#endif
