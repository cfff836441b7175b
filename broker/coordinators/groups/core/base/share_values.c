/* See share_values.h. */
#include "broker/coordinators/groups/core/base/share_values.h"

bool share_value_differs(enum kmsg kmsg)
{
    return kmsg == KMSG_SHARE_GROUP_METADATA_VALUE || kmsg == KMSG_SHARE_GROUP_MEMBER_METADATA_VALUE ||
           kmsg == KMSG_SHARE_GROUP_CURRENT_MEMBER_ASSIGNMENT_VALUE;
}

/* A member of a share group never waits for another one, so its state is always the first: settled. */
static void widen_share_holding(const struct share_group_current_member_assignment_value *from, struct arena *arena,
                                struct consumer_group_current_member_assignment_value *to)
{
    *to = (struct consumer_group_current_member_assignment_value){.member_epoch = from->member_epoch,
                                                                  .previous_member_epoch = from->previous_member_epoch,
                                                                  .assigned_partitions_count = from->assigned_partitions_count};
    to->assigned_partitions = arena_calloc(arena, (size_t)to->assigned_partitions_count, sizeof *to->assigned_partitions);
    for (int32_t i = 0; i < to->assigned_partitions_count; i++) {
        const struct share_group_current_member_assignment_value_assigned_partitions *topic = &from->assigned_partitions[i];
        to->assigned_partitions[i] = (struct consumer_group_current_member_assignment_value_topic_partitions){
            .topic_id = topic->topic_id, .partitions = topic->partitions, .partitions_count = topic->partitions_count};
    }
}

void share_value_widen(enum kmsg kmsg, const union share_value *from, struct arena *arena, union consumer_value *to)
{
    if (kmsg == KMSG_SHARE_GROUP_METADATA_VALUE)
        to->epoch = (struct consumer_group_metadata_value){from->epoch.epoch, from->epoch.metadata_hash};
    else if (kmsg == KMSG_SHARE_GROUP_MEMBER_METADATA_VALUE)
        to->profile = (struct consumer_group_member_metadata_value){
            .rack_id = from->profile.rack_id,
            .client_id = from->profile.client_id,
            .client_host = from->profile.client_host,
            .subscribed_topic_names = from->profile.subscribed_topic_names,
            .subscribed_topic_names_count = from->profile.subscribed_topic_names_count,
            .rebalance_timeout_ms = -1,
        };
    else
        widen_share_holding(&from->holding, arena, &to->holding);
}

static void narrow_share_holding(const struct consumer_group_current_member_assignment_value *from, struct arena *arena,
                                 struct share_group_current_member_assignment_value *to)
{
    *to = (struct share_group_current_member_assignment_value){.member_epoch = from->member_epoch,
                                                               .previous_member_epoch = from->previous_member_epoch,
                                                               .assigned_partitions_count = from->assigned_partitions_count};
    to->assigned_partitions = arena_calloc(arena, (size_t)to->assigned_partitions_count, sizeof *to->assigned_partitions);
    for (int32_t i = 0; i < to->assigned_partitions_count; i++) {
        const struct consumer_group_current_member_assignment_value_topic_partitions *topic = &from->assigned_partitions[i];
        to->assigned_partitions[i] = (struct share_group_current_member_assignment_value_assigned_partitions){
            topic->topic_id, topic->partitions, topic->partitions_count};
    }
}

void share_value_narrow(enum kmsg kmsg, const union consumer_value *from, struct arena *arena, union share_value *to)
{
    if (kmsg == KMSG_SHARE_GROUP_METADATA_VALUE)
        to->epoch = (struct share_group_metadata_value){from->epoch.epoch, from->epoch.metadata_hash};
    else if (kmsg == KMSG_SHARE_GROUP_MEMBER_METADATA_VALUE)
        to->profile =
            (struct share_group_member_metadata_value){from->profile.rack_id, from->profile.client_id, from->profile.client_host,
                                                       from->profile.subscribed_topic_names, from->profile.subscribed_topic_names_count};
    else
        narrow_share_holding(&from->holding, arena, &to->holding);
}
