/* A group changes its kind while its members run. See consumer_group.h.
 *
 * Upgrade: a classic group becomes a consumer group when the first member of the consumer protocol joins. Downgrade: it becomes classic
 * again when the last one has gone. Generation and group epoch continue each other (G-GEN), and the offsets stay.
 *
 * group.consumer.migration.policy allows either direction, both or none. With none, no classic member may join a consumer group. An empty
 * group takes the type of the member that joins, whatever the policy. */
#include "broker/coordinators/groups/core/consumer/consumer_steps.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mutant.h"

#define EMBEDDED_VERSION_MAX 3 /* of subscriptions and assignments; later versions only add fields at the end */
#define MALFORMED_PROTOCOL   "the embedded consumer protocol is malformed"

/* ---- the bytes of classic members ---- */

/* A classic member that has not rejoined since a topic was deleted reads on after an undelete. So a kept topic counts as held. */
static bool find_held_by_name(const struct group_cluster *cluster, struct slice name, struct known_topic *out)
{
    return cluster->topic_by_name(cluster, name, out) ||
           (cluster->deleted_by_name && cluster->deleted_by_name(cluster, name, out) && !MUTANT("migration_forgets_deleted"));
}

/* Classic members know only names, so a kept topic does not count once another one has its name. */
static bool find_held_by_id(const struct group_cluster *cluster, struct uuid id, struct known_topic *out)
{
    return cluster->topic_by_id(cluster, id, out) ||
           (cluster_has_deleted(cluster, id, out) && find_held_by_name(cluster, out->name, out) && uuid_equal(out->id, id));
}

static bool parse_embedded(enum kmsg kmsg, struct slice bytes, struct arena *arena, void *out)
{
    struct reader r = reader_make(bytes);
    int16_t version = reader_i16(&r);
    if (!reader_ok(&r) || version < 0 || bytes.n > CONSUMER_RECORD_BYTES_MAX) return false;
    return codec_decode(kmsg, (int16_t)min_i32(version, EMBEDDED_VERSION_MAX), &r, arena, out) == ERR_OK;
}

bool consumer_parse_subscription(struct slice metadata, struct arena *arena, struct consumer_protocol_subscription *out)
{
    return parse_embedded(KMSG_CONSUMER_PROTOCOL_SUBSCRIPTION, metadata, arena, out);
}

struct consumer_owned consumer_owned_by(const struct group_shard *shard, const struct consumer_protocol_subscription *subscription,
                                        struct arena *arena)
{
    const struct group_cluster *cluster = shard->config->cluster;
    struct consumer_group_heartbeat_request_topic_partitions *topics =
        arena_calloc(arena, (size_t)subscription->owned_partitions_count, sizeof *topics);
    int32_t count = 0;
    for (int32_t i = 0; i < subscription->owned_partitions_count; i++) {
        const struct consumer_protocol_subscription_owned_partitions *from = &subscription->owned_partitions[i];
        struct known_topic topic;
        if (find_held_by_name(cluster, from->topic, &topic))
            topics[count++] =
                (struct consumer_group_heartbeat_request_topic_partitions){topic.id, from->partitions, from->partitions_count};
    }
    return (struct consumer_owned){topics, count};
}

/* In the version of the member's subscription. */
struct slice consumer_encode_assignment(const struct group_shard *shard, const struct consumer_member *member, bool with_deleted,
                                        struct arena *arena)
{
    const struct group_cluster *cluster = shard->config->cluster;
    struct reader r = reader_make(member->profile.protocols[0].metadata);
    int16_t version = (int16_t)min_i32(max_i32(reader_i16(&r), 0), EMBEDDED_VERSION_MAX);
    int32_t count = 0;
    const struct held_topic *topics = held_set_by_topic(&member->holding.assigned, arena, &count);
    struct consumer_protocol_assignment out = {.assigned_partitions = arena_calloc(arena, (size_t)count, sizeof *out.assigned_partitions)};
    for (int32_t i = 0; i < count; i++) {
        struct known_topic topic;
        if (with_deleted ? find_held_by_id(cluster, topics[i].id, &topic) : cluster->topic_by_id(cluster, topics[i].id, &topic))
            out.assigned_partitions[out.assigned_partitions_count++] =
                (struct consumer_protocol_assignment_assigned_partitions){topic.name, topics[i].partitions, topics[i].count};
    }
    LOCAL_WRITER(w, 128);
    writer_i16(&w, version);
    enum err err = codec_encode(KMSG_CONSUMER_PROTOCOL_ASSIGNMENT, version, &out, &w);
    ASSERT(err == ERR_OK);
    return arena_copy(arena, writer_slice(&w));
}

struct slice consumer_protocol_metadata(const struct consumer_member *member, struct slice protocol)
{
    for (uint32_t i = 0; i < member->profile.protocol_count; i++)
        if (slice_equal(member->profile.protocols[i].name, protocol)) return member->profile.protocols[i].metadata;
    return SLICE_NULL;
}

bool consumer_all_support(const struct consumer_group *consumer, struct slice protocol)
{
    MAP_FOR_EACH (&consumer->members, const struct consumer_member, member)
        if (consumer_member_is_classic(member) && slice_is_null(consumer_protocol_metadata(member, protocol))) return false;
    return true;
}

struct slice consumer_common_protocol(const struct consumer_group *consumer)
{
    uint32_t position = 0;
    const struct consumer_member *first = map_next(&consumer->members, &position);
    for (uint32_t i = 0; first && i < first->profile.protocol_count; i++)
        if (consumer_all_support(consumer, first->profile.protocols[i].name)) return first->profile.protocols[i].name;
    return SLICE_NULL;
}

static void queue_classic_record(struct group *group, struct slice value)
{
    LOCAL_WRITER(key, 128);
    group_record_write_metadata_key(&key, group->id);
    consumer_queue_record(group, writer_slice(&key), value);
}

/* ---- upgrade ---- */

/* A classic member with its bytes read. */
struct migrant {
    struct slice id, profile;
    struct consumer_protocol_assignment assignment;
    struct consumer_owned owned; /* by its last JoinGroup */
    struct consumer_holding holding;
};

static const char *read_migrant(const struct group_shard *shard, const struct group_member *member, struct arena *arena,
                                struct migrant *out)
{
    struct consumer_protocol_subscription subscription;
    if (!consumer_parse_subscription(member->protocols[0].metadata, arena, &subscription)) return MALFORMED_PROTOCOL;
    if (member->assignment.n && !parse_embedded(KMSG_CONSUMER_PROTOCOL_ASSIGNMENT, member->assignment, arena, &out->assignment))
        return MALFORMED_PROTOCOL;
    /* librdkafka's own sticky assignor leaves user data in assignments, which its members can do without. */
    if (out->assignment.user_data.n > 0 && !slice_equal_str(member->group->protocol_name, "cooperative-sticky"))
        return "an unsupported custom assignor is in use. Please refer to the documentation or switch to a default assignor before "
               "re-attempting the upgrade";
    struct consumer_profile profile = {
        .instance_id = member->instance_id,
        .rack = subscription.rack_id.n ? subscription.rack_id : SLICE_NULL,
        .client_id = member->client_id,
        .client_host = member->client_host,
        .topics = name_set_make(subscription.topics, subscription.topics_count),
        .regex = SLICE_LITERAL(""),
        .rebalance_timeout_ms = member->rebalance_timeout_ms,
        .session_timeout_ms = member->session_timeout_ms,
        .protocols = member->protocols,
        .protocol_count = member->protocol_count,
    };
    out->id = member->id;
    out->profile = consumer_encode_profile(GROUP_KIND_CONSUMER, &profile, arena);
    out->owned = consumer_owned_by(shard, &subscription, arena);
    name_set_deinit(&profile.topics);
    return slice_is_null(out->profile) ? "the protocols of a member are too many or too large" : NULL;
}

static const char *read_migrants(const struct group_shard *shard, const struct group *group, struct arena *arena, struct migrant *out)
{
    if (group_member_count(group) == 0) return NULL;
    if (!shard->config->may_upgrade) return "online upgrade is disabled";
    if (!group_is_consumer(group)) return "the group does not use the consumer embedded protocol";
    if (group_member_count(group) * group->id.n > GROUP_BATCH_BYTES_MAX)
        return "its id, which each record repeats, is too long for so many members";
    MAP_FOR_EACH (&group->members, const struct group_member, member) {
        const char *obstacle = read_migrant(shard, member, arena, out++);
        if (obstacle) return obstacle;
    }
    return NULL;
}

/* The partitions that migrants hold. Clients chose them, so some may not exist, or be named twice: then the first member has them. */
struct claims {
    const struct group_cluster *cluster;
    struct arena *arena;
    struct map taken;
    int32_t generation;
};

static void claim_partitions(struct claims *claims, const struct known_topic *topic, const int32_t *partitions, int32_t count,
                             struct held_set *set)
{
    for (int32_t i = 0; i < count; i++) {
        struct held_partition held = {topic->id, partitions[i], 0};
        if (held.partition < 0 || held.partition >= topic->partition_count || map_get(&claims->taken, held_partition_key(&held))) continue;
        map_put(&claims->taken, arena_copy(claims->arena, held_partition_key(&held)), set);
        held_set_add(set, topic->id, held.partition, claims->generation);
    }
}

static void claim_assigned(struct claims *claims, struct migrant *migrant)
{
    for (int32_t i = 0; i < migrant->assignment.assigned_partitions_count; i++) {
        const struct consumer_protocol_assignment_assigned_partitions *from = &migrant->assignment.assigned_partitions[i];
        struct known_topic topic;
        if (find_held_by_name(claims->cluster, from->topic, &topic))
            claim_partitions(claims, &topic, from->partitions, from->partitions_count, &migrant->holding.assigned);
    }
    held_set_sort(&migrant->holding.assigned);
}

/* In the middle of a cooperative rebalance a member still reads partitions that its assignment does not have. */
static void claim_still_owned(struct claims *claims, struct migrant *migrant)
{
    for (int32_t i = 0; i < migrant->owned.count && !MUTANT("upgrade_forgets_owned"); i++) {
        const struct consumer_group_heartbeat_request_topic_partitions *from = &migrant->owned.topics[i];
        struct known_topic topic;
        if (find_held_by_id(claims->cluster, from->topic_id, &topic))
            claim_partitions(claims, &topic, from->partitions, from->partitions_count, &migrant->holding.revoking);
    }
    held_set_sort(&migrant->holding.revoking);
}

/* Only the holdings must be in one batch with the classic group's tombstone, and they are about as large as its record. If the rest is
 * lost, members join anew, and their partitions are held until their old sessions end.
 *
 * The hash of 0 raises the epoch at once, because the classic group may not have assigned all partitions. */
static void write_migrants(struct group_shard *shard, struct group *group, struct migrant *migrants, uint32_t count)
{
    int32_t epoch = max_i32(group->generation, CONSUMER_FIRST_EPOCH);
    if (!slice_is_null(group->logged)) queue_classic_record(group, SLICE_NULL);
    group->consumer->type->write_epoch(shard, group, epoch, 0);
    consumer_write_assignment_epoch(shard, group, epoch);
    for (uint32_t i = 0; i < count; i++) {
        struct consumer_holding *holding = &migrants[i].holding;
        holding->epoch = holding->previous_epoch = group->generation;
        holding->progress = holding->revoking.count ? CONSUMER_REVOKING : CONSUMER_SETTLED;
        group->consumer->type->write_holding(shard, group, migrants[i].id, holding);
    }
    for (uint32_t i = 0; i < count; i++) {
        consumer_end_unit(group);
        consumer_write(shard, group, CONSUMER_RECORD_PROFILE, migrants[i].id, migrants[i].profile);
        group->consumer->type->write_target(shard, group, migrants[i].id, &migrants[i].holding.assigned);
        held_set_deinit(&migrants[i].holding.assigned);
        held_set_deinit(&migrants[i].holding.revoking);
    }
}

static void take_migrants_over(struct group_shard *shard, struct group *group, const struct consumer_type *type, struct arena *arena,
                               struct migrant *migrants)
{
    uint32_t count = group_member_count(group);
    struct claims claims = {.cluster = shard->config->cluster, .arena = arena, .generation = group->generation};
    map_init(&claims.taken, shard->seed);
    for (uint32_t i = 0; i < count; i++) claim_assigned(&claims, &migrants[i]);
    for (uint32_t i = 0; i < count; i++) claim_still_owned(&claims, &migrants[i]);
    map_deinit(&claims.taken);
    consumer_create(shard, group, type);
    write_migrants(shard, group, migrants, count);
    consumer_start_timers(shard, group);
    classic_group_type.fail_requests(shard, group, KAFKA_REBALANCE_IN_PROGRESS);
    group_forget_classic(shard, group);
}

const char *consumer_upgrade(struct group_shard *shard, struct group *group, const struct consumer_type *type)
{
    LOCAL_ARENA(arena, SIZE_MAX);
    struct migrant *migrants = arena_calloc(&arena, group_member_count(group), sizeof *migrants);
    const char *obstacle = read_migrants(shard, group, &arena, migrants);
    if (!obstacle) take_migrants_over(shard, group, type, &arena, migrants);
    return obstacle;
}

/* ---- downgrade ---- */

bool consumer_can_downgrade(const struct group_shard *shard, const struct group *group)
{
    const struct consumer_group *consumer = group->consumer;
    if (consumer->classic_count == 0) return false; /* true of all share and streams groups */
    if (!shard->config->may_downgrade || consumer->classic_count != group_size(group)) return false;
    if ((int64_t)group_size(group) > shard->config->group_max_size || consumer->is_too_large_to_downgrade) return false;
    if (consumer->bytes > GROUP_BATCH_BYTES_MAX) return false;
    MAP_FOR_EACH (&consumer->members, const struct consumer_member, member)
        if (!slice_is_null(member->profile.instance_id) && consumer_find_instance(group, member->profile.instance_id) != member)
            return false;
    return !slice_is_null(consumer_common_protocol(consumer));
}

static void queue_consumer_tombstone(void *group, struct slice key) { consumer_queue_record(group, key, SLICE_NULL); }

/* Each member gets what is assigned to it. Its target could have partitions that another member still reads. */
static void list_classic_members(const struct group_shard *shard, const struct group *group, struct arena *arena,
                                 struct group_metadata_value *value)
{
    value->members = arena_calloc(arena, group_size(group), sizeof *value->members);
    MAP_FOR_EACH (&group->consumer->members, const struct consumer_member, member)
        value->members[value->members_count++] = (struct group_metadata_value_members){
            .member_id = member->id,
            .group_instance_id = member->profile.instance_id,
            .client_id = member->profile.client_id,
            .client_host = member->profile.client_host,
            .rebalance_timeout = member->profile.rebalance_timeout_ms,
            .session_timeout = member->profile.session_timeout_ms,
            .subscription = consumer_protocol_metadata(member, value->protocol),
            .assignment = consumer_encode_assignment(shard, member, true, arena),
        };
}

/* A record without a leader makes each coordinator that loads it begin a rebalance. Otherwise the partitions of the member that has left
 * would stay without an owner after a failover. */
void consumer_downgrade(struct group_shard *shard, struct group *group, bool must_rebalance)
{
    struct group_metadata_value value = {
        .protocol_type = SLICE_LITERAL("consumer"),
        .generation = group->consumer->epoch,
        .protocol = consumer_common_protocol(group->consumer),
        .current_state_timestamp = shard->wall_ms,
    };
    LOCAL_ARENA(arena, SIZE_MAX);
    LOCAL_WRITER(w, 256);
    list_classic_members(shard, group, &arena, &value);
    if (value.members_count > 0 && (!must_rebalance || MUTANT("downgrade_stays_stable"))) value.leader = value.members[0].member_id;
    group_record_write_metadata(&w, &value);
    consumer_each_key(group, queue_consumer_tombstone, group);
    queue_classic_record(group, writer_slice(&w));
    group->consumer->is_downgrading = true;
}
