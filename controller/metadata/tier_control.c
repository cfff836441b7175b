/* See tier_control.h. */
#include "controller/metadata/tier_control.h"

#include "common/checked.h"
#include "common/mutant.h"
#include "controller/metadata/feature_control.h"
#include "controller/metadata/store_owner.h"
#include "proto/pb.h"

/* ---- records ---- */

Skiff__TierRecord tier_to_record(struct image_tier *tier)
{
    Skiff__TierRecord record = SKIFF__TIER_RECORD__INIT;
    record.topic_id = pb_uuid_data(&tier->key.topic_id);
    record.partition = tier->key.partition;
    record.is_on = tier->is_on;
    record.start = tier->start;
    record.end = tier->end;
    record.last_epoch = tier->last_epoch;
    record.sequence = tier->sequence;
    record.manifest_epoch = tier->manifest_epoch;
    record.manifest_token = tier->manifest_token;
    return record;
}

bool tier_from_record(const Skiff__TierRecord *record, struct image_tier *tier)
{
    *tier = (struct image_tier){.key.partition = record->partition,
                                .is_on = record->is_on,
                                .start = record->start,
                                .end = record->end,
                                .last_epoch = record->last_epoch,
                                .sequence = record->sequence,
                                .manifest_epoch = record->manifest_epoch,
                                .manifest_token = record->manifest_token};
    return pb_uuid(record->topic_id, &tier->key.topic_id) && tier->start >= 0 && tier->start <= tier->end && tier->sequence >= 0 &&
           tier->sequence < INT64_MAX && tier->manifest_epoch >= 0;
}

void records_add_tier(struct records *records, struct image_tier tier)
{
    Skiff__TierRecord body = tier_to_record(&tier);
    Skiff__MetadataRecord record = SKIFF__METADATA_RECORD__INIT;
    record.body_case = SKIFF__METADATA_RECORD__BODY_TIER, record.tier = &body;
    records_add(records, &record);
    records_cut(records);
}

void records_add_leftovers(struct records *records, struct uuid topic_id, bool is_removed)
{
    Skiff__LeftoversRecord body = SKIFF__LEFTOVERS_RECORD__INIT;
    Skiff__MetadataRecord record = SKIFF__METADATA_RECORD__INIT;
    body.topic_id = pb_uuid_data(&topic_id);
    body.removed = is_removed;
    record.body_case = SKIFF__METADATA_RECORD__BODY_LEFTOVERS, record.leftovers = &body;
    records_add(records, &record);
    records_cut(records);
}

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

void tier_alter(struct control *control, const Skiff__AlterTierRequest *request)
{
    if (image_feature_level(control->image, FEATURE_SKIFF) < SKIFF_LEVEL_TIERS) return;
    if (request->store_owner) store_owner_alter(control, request->store_owner);
    for (size_t i = 0; i < request->n_changes; i++) alter_one_tier(control, request->broker_id, request->changes[i]);
    for (size_t i = 0; i < request->n_cleared_topics; i++) {
        struct uuid id;
        if (pb_uuid(request->cleared_topics[i], &id) && map_get(&control->image->leftovers, MAP_KEY(&id)))
            records_add_leftovers(control->records, id, true);
    }
}
