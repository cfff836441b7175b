/* Questions to a consumer group that change nothing: its state, ConsumerGroupDescribe, and who may commit or fetch offsets. */
#include "broker/coordinators/groups/core/consumer/consumer_steps.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mutant.h"

#define MEMBER_EPOCH_TOLD_FROM 9 /* OffsetCommit */
enum { MEMBER_TYPE_CLASSIC, MEMBER_TYPE_CONSUMER };

enum consumer_group_state consumer_group_state(const struct consumer_group *consumer)
{
    return map_count(&consumer->members) == 0 ? CONSUMER_GROUP_EMPTY : consumer->type->state(consumer);
}

enum consumer_group_state consumer_assignment_state(const struct consumer_group *consumer)
{
    if (consumer->assignment_epoch != consumer->epoch) return CONSUMER_GROUP_ASSIGNING;
    MAP_FOR_EACH (&consumer->members, const struct consumer_member, member)
        if (member->holding.progress != CONSUMER_SETTLED || member->holding.epoch != consumer->epoch) return CONSUMER_GROUP_RECONCILING;
    return CONSUMER_GROUP_STABLE;
}

const char *consumer_group_state_name(enum consumer_group_state state)
{
    static const char *const names[] = {"Empty", "Assigning", "Reconciling", "Stable", "NotReady"};
    ASSERT((size_t)state < ARRAY_COUNT(names));
    return names[state];
}

uint32_t consumer_member_count(const struct group *group) { return map_count(&group->consumer->members); }

void consumer_describe(const struct group *group, struct list_groups_response_groups *out)
{
    out->protocol_type = slice_str(group->type->name);
    out->group_state = slice_str(consumer_group_state_name(consumer_group_state(group->consumer)));
}

/* ---- ConsumerGroupDescribe ---- */

static struct consumer_group_describe_response_assignment describe_held_set(const struct group_cluster *cluster, const struct held_set *set,
                                                                            struct arena *arena)
{
    int32_t count = 0;
    const struct held_topic *topics = held_set_by_topic(set, arena, &count);
    struct consumer_group_describe_response_assignment out = {.topic_partitions =
                                                                  arena_calloc(arena, (size_t)count, sizeof *out.topic_partitions)};
    for (int32_t i = 0; i < count; i++) {
        struct known_topic topic;
        if (cluster->topic_by_id(cluster, topics[i].id, &topic))
            out.topic_partitions[out.topic_partitions_count++] =
                (struct consumer_group_describe_response_topic_partitions){topic.id, topic.name, topics[i].partitions, topics[i].count};
    }
    return out;
}

static void describe_consumer_member(const struct group_cluster *cluster, const struct consumer_member *member, struct arena *arena,
                                     struct consumer_group_describe_response_members *out)
{
    struct held_set held = {0};
    if (member->holding.revoking.count > 0) {
        held_set_add_all(&held, &member->holding.assigned);
        held_set_add_all(&held, &member->holding.revoking);
        held_set_sort(&held);
    }
    *out = (struct consumer_group_describe_response_members){
        .member_id = member->id,
        .instance_id = member->profile.instance_id,
        .rack_id = member->profile.rack,
        .member_epoch = member->holding.epoch,
        .client_id = member->profile.client_id,
        .client_host = member->profile.client_host,
        .subscribed_topic_names = member->profile.topics.items,
        .subscribed_topic_names_count = member->profile.topics.count,
        .subscribed_topic_regex = member->profile.regex,
        .assignment = describe_held_set(cluster, held.count > 0 ? &held : &member->holding.assigned, arena),
        .target_assignment = describe_held_set(cluster, &member->target, arena),
        .member_type = consumer_member_is_classic(member) ? MEMBER_TYPE_CLASSIC : MEMBER_TYPE_CONSUMER,
    };
    held_set_deinit(&held);
}

void group_shard_describe_consumer(const struct group_shard *shard, struct slice group_id, struct arena *arena,
                                   struct consumer_group_describe_response_groups *out)
{
    const struct group *group = group_shard_find(shard, group_id);
    CODEC_INIT(consumer_group_describe_response_groups, out);
    out->group_id = group_id;
    if (!group_is_of_kind(group, GROUP_KIND_CONSUMER)) {
        out->error_code = KAFKA_GROUP_ID_NOT_FOUND;
        out->error_message = arena_explain(arena, "Group %.*s %s.", QUOTE_ARG(group_id), group ? "is not a consumer group" : "not found");
        return;
    }
    const struct consumer_group *consumer = group->consumer;
    out->group_state = slice_str(consumer_group_state_name(consumer_group_state(consumer)));
    out->group_epoch = consumer->epoch;
    out->assignment_epoch = consumer->assignment_epoch;
    out->assignor_name = slice_str(assignor_name(consumer_assignor(shard, consumer)));
    out->members = arena_calloc(arena, group_size(group), sizeof *out->members);
    out->members_count = (int32_t)group_size(group);
    int32_t at = out->members_count; /* the newest member comes first */
    MAP_FOR_EACH (&consumer->members, const struct consumer_member, member)
        describe_consumer_member(shard->config->cluster, member, arena, &out->members[--at]);
}

/* ---- offsets ---- */

static bool holds_topic_since(const struct group_shard *shard, const struct consumer_member *member,
                              const struct offset_commit_request_topics *in, int32_t epoch)
{
    const struct consumer_group *consumer = member->group->consumer;
    const struct consumer_holding *holding = &member->holding;
    struct known_topic topic;
    bool is_known = shard->config->cluster->topic_by_name(shard->config->cluster, in->name, &topic) &&
                    (!consumer->type->key_of_topic || consumer->type->key_of_topic(member->group, in->name, &topic.id));
    for (int32_t i = 0; i < in->partitions_count; i++) {
        if (offset_metadata_is_too_large(shard, in->partitions[i].committed_metadata)) continue; /* it gets that error instead */
        if (!is_known) return false;
        const struct held_partition *held = held_set_find(&holding->assigned, topic.id, in->partitions[i].partition_index);
        if (!held) held = held_set_find(&holding->revoking, topic.id, in->partitions[i].partition_index);
        if (!held || held->since_epoch > epoch) return false;
    }
    return true;
}

/* A heartbeat may raise the epoch while a commit is on its way. So an older epoch is good for partitions that the member has held ever
 * since (KIP-1251). */
static bool is_commit_epoch_good(const struct group_shard *shard, const struct consumer_member *member,
                                 const struct offset_commit_request *in)
{
    int32_t epoch = in->generation_id_or_member_epoch;
    if (epoch >= member->holding.epoch) return epoch == member->holding.epoch;
    for (int32_t i = 0; i < in->topics_count && !MUTANT("consumer_commits_stale"); i++)
        if (!holds_topic_since(shard, member, &in->topics[i], epoch)) return false;
    return true;
}

enum kafka_error consumer_check_commit(struct group_shard *shard, const struct group *group, const struct group_request *request)
{
    const struct offset_commit_request *in = request->in.commit;
    if (in->generation_id_or_member_epoch < 0 && group_size(group) == 0) return KAFKA_NONE;
    bool is_nameless = in->generation_id_or_member_epoch == -1 && in->member_id.n == 0 && slice_is_null(in->group_instance_id);
    if (request->is_transactional && is_nameless) return KAFKA_NONE; /* a producer from before KIP-447 */
    const struct consumer_member *member = consumer_find_member(group, in->member_id);
    if (!member || slice_is_null(member->profile_bytes)) return KAFKA_UNKNOWN_MEMBER_ID;
    bool knows_generations_only = request->is_transactional || consumer_member_is_classic(member);
    if (!knows_generations_only && request->version < MEMBER_EPOCH_TOLD_FROM) return KAFKA_UNSUPPORTED_VERSION;
    if (is_commit_epoch_good(shard, member, in)) return KAFKA_NONE;
    return knows_generations_only ? KAFKA_ILLEGAL_GENERATION : KAFKA_STALE_MEMBER_EPOCH;
}

enum kafka_error consumer_check_fetch(const struct group *group, const struct offset_fetch_request_groups *in)
{
    if (slice_is_null(in->member_id) && in->member_epoch < 0) return KAFKA_NONE;
    const struct consumer_member *member = consumer_find_member(group, in->member_id);
    if (!member) return KAFKA_UNKNOWN_MEMBER_ID;
    if (in->member_epoch == member->holding.epoch) return KAFKA_NONE;
    return consumer_member_is_classic(member) ? KAFKA_ILLEGAL_GENERATION : KAFKA_STALE_MEMBER_EPOCH;
}

void consumer_mark_subscribed(const struct group *group, const struct map *topics)
{
    if (group_size(group) == 0) return;
    MAP_FOR_EACH (&group->consumer->topics.keys, const struct counted_key, name) {
        bool *is_subscribed = map_get(topics, counted_key_text(name));
        if (is_subscribed) *is_subscribed = true;
    }
}

bool consumer_unused_since(const struct group *group, int64_t *since_ms)
{
    if (group_size(group) == 0) *since_ms = max_i64(*since_ms, group->consumer->assigned_wall_ms);
    return true;
}
