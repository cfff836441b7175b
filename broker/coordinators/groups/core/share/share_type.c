/* The table of functions for share groups, and how their partitions are assigned. */
#include "broker/coordinators/groups/core/share/share_internal.h"

_Static_assert(sizeof(struct share_group) <= CONSUMER_GROUP_BYTES, "the estimate covers a share group");

static void share_reset(struct group *group) { share_apply_ledger(group, NULL); }

static bool share_apply(struct group_shard *shard, struct group *group, const struct group_record_key *key,
                        const union consumer_value *value, struct slice bytes)
{
    if (key->kind == CONSUMER_RECORD_LEDGER) share_apply_ledger(group, value ? &value->ledger : NULL);
    return consumer_apply_value(shard, group, key, value, bytes);
}

/* An order that never left gets no report, so the next one need not wait. */
static void share_on_answer_lost(struct group *group, const struct group_request *request)
{
    if (request->order.count > 0) share_of(group)->order_until_ms = 0;
}

/* A partition of a share group may have several owners. The assignor gives each partition to one member, so it is told of several copies of
 * it, a topic's partition count apart. There are just enough copies for every member to get one: each member claims an equal part of all
 * partitions that it could get, and a partition has as many copies as the claims on it come to. */
static void plan_shared_copies(struct target_plan *plan)
{
    const uint64_t whole = (uint64_t)1 << 32;
    uint64_t *claims = arena_calloc(plan->arena, plan->topic_count, sizeof *claims);
    for (const struct assignor_member *member = plan->spec_members; member < plan->spec_members + plan->member_count; member++) {
        uint64_t partitions = 0;
        for (uint32_t i = 0; i < member->topic_count; i++) partitions += (uint64_t)plan->topics[member->topics[i]].partition_count;
        for (uint32_t i = 0; partitions > 0 && i < member->topic_count; i++) claims[member->topics[i]] += whole / partitions;
    }
    for (uint32_t t = 0; t < plan->topic_count; t++)
        plan->spec_topics[t].partition_count = plan->topics[t].partition_count * (int32_t)((claims[t] + whole - 1) / whole);
}

static struct held_set *share_compute_targets(const struct group_shard *shard, const struct group *group,
                                              struct consumer_member *const *members, struct arena *arena)
{
    struct target_plan plan;
    target_plan_begin(&plan, shard, group, members, arena);
    for (uint32_t t = 0; t < plan.topic_count; t++) plan.topics[t].partition_count = share_ready_count(group, &plan.topics[t]);
    plan_shared_copies(&plan);
    return target_plan_end(&plan, ASSIGNOR_UNIFORM);
}

static enum consumer_group_state share_group_state(const struct consumer_group *) { return CONSUMER_GROUP_STABLE; }

const struct consumer_type share_group_type = {
    .group = {.name = "share",
              .has_offsets = false,
              .on_classic_request = refuse_classic_member,
              .defers_delete = share_defers_delete,
              CONSUMER_GROUP_FUNCTIONS},
    .kind = GROUP_KIND_SHARE,
    .group_bytes = sizeof(struct share_group),
    .member_bytes = sizeof(struct consumer_member),
    .reset = share_reset,
    .apply = share_apply,
    .write_epoch = consumer_write_epoch,
    .write_target = consumer_write_target,
    .write_holding = consumer_write_holding,
    .on_answer_lost = share_on_answer_lost,
    .hash_topics = consumer_hash_topics,
    .compute_targets = share_compute_targets,
    .wants_topic = consumer_wants_topic,
    .state = share_group_state,
};
