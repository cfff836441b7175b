/* See tier_control.h. */
#include "controller/control/tier_control.h"

#include "common/checked.h"
#include "common/mutant.h"
#include "proto/pb.h"

/* ---- records ---- */

/* ---- decisions ---- */

/* Neither offset goes back while tiering is on: replicas have deleted their own copies by them. */
static struct image_tier merge_tiers(const struct image_tier *now, const struct image_tier *wanted, bool is_next)
{
    struct image_tier next = is_next ? *wanted : *now;
    if (!now->is_on || !next.is_on) return next;
    next.start = max_i64(now->start, wanted->start);
    if (next.end < now->end) next.end = now->end, next.last_epoch = now->last_epoch;
    if (next.end < next.start) next.end = next.start, next.last_epoch = -1;
    return next;
}

static void alter_one_tier(struct control *control, int32_t broker_id, const Skiff__TierChange *change)
{
    struct image_tier wanted;
    if (!change->wanted || !tier_from_record(change->wanted, &wanted)) return;
    const struct image_partition *partition = image_partition_get(control->image, wanted.key.topic_id, wanted.key.partition);
    bool is_leader = partition && partition->leader == broker_id && partition->leader_epoch == change->leader_epoch;
    if (!is_leader && !(partition && MUTANT("tier_takes_old_leader"))) return;
    const struct image_tier *now = image_tier_get(control->image, wanted.key.topic_id, wanted.key.partition);
    bool is_next = change->prior_sequence == now->sequence && wanted.sequence > now->sequence;
    struct image_tier next = merge_tiers(now, &wanted, is_next);
    if (is_next || next.start > now->start) records_add_tier(control->records, next);
}

static void store_owner_alter(struct control *control, const Skiff__StoreOwnerRecord *proposal)
{
    const struct image_store_owner *now = &control->image->store_owner;
    struct image_store_owner wanted;
    if (!store_owner_from_record(proposal, &wanted)) return;
    bool keeps_id = now->owner_id == 0 || wanted.owner_id == now->owner_id;
    if (wanted.sequence == now->sequence + 1 && wanted.generation >= now->generation && keeps_id)
        records_add_store_owner(control->records, &wanted);
}

void tier_alter(struct control *control, const Skiff__AlterTierRequest *request)
{
    if (request->store_owner) store_owner_alter(control, request->store_owner);
    for (size_t i = 0; i < request->n_changes; i++) alter_one_tier(control, request->broker_id, request->changes[i]);
    for (size_t i = 0; i < request->n_cleared_topics; i++) {
        struct uuid id;
        if (pb_uuid(request->cleared_topics[i], &id) && map_get(&control->image->leftovers, MAP_KEY(&id)))
            records_add_leftovers(control->records, id, true);
    }
}
