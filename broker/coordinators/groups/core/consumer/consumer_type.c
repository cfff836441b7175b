/* The table of functions for consumer groups. */
#include "broker/coordinators/groups/core/consumer/consumer_steps.h"

static struct held_set *consumer_compute_targets(const struct group_shard *shard, const struct group *group,
                                                 struct consumer_member *const *members, struct arena *arena)
{
    struct target_plan plan;
    target_plan_begin(&plan, shard, group, members, arena);
    return target_plan_end(&plan, consumer_assignor(shard, group->consumer));
}

const struct consumer_type consumer_group_type = {
    .group = {.name = "consumer",
              .has_offsets = true,
              .on_classic_request = on_classic_member,
              .defers_delete = consumer_defers_delete,
              CONSUMER_GROUP_FUNCTIONS},
    .kind = GROUP_KIND_CONSUMER,
    .group_bytes = sizeof(struct consumer_group),
    .member_bytes = sizeof(struct consumer_member),
    .apply = consumer_apply_value,
    .write_epoch = consumer_write_epoch,
    .write_target = consumer_write_target,
    .write_holding = consumer_write_holding,
    .hash_topics = consumer_hash_topics,
    .compute_targets = consumer_compute_targets,
    .wants_topic = consumer_wants_topic,
    .unreleased = consumer_unreleased,
    .state = consumer_assignment_state,
};
