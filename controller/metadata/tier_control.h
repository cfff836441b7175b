/* What leaders tell the controller of the object store (broker/tier/README.md). Control functions: see control.h. */
#ifndef SKIFF_CONTROLLER_METADATA_TIER_CONTROL_H
#define SKIFF_CONTROLLER_METADATA_TIER_CONTROL_H

#include "controller/metadata/control.h"
#include "gen/controller_rpc.pb-c.h"

/* Ignores what is out of date. Leaders learn the outcome from the metadata. */
void tier_alter(struct control *control, const Skiff__AlterTierRequest *request);

/* The record borrows the topic's id from `tier`. */
Skiff__TierRecord tier_to_record(struct image_tier *tier);
/* False: the record makes no sense. */
NODISCARD bool tier_from_record(const Skiff__TierRecord *record, struct image_tier *tier);
void records_add_tier(struct records *records, struct image_tier tier);
void records_add_leftovers(struct records *records, struct uuid topic_id, bool is_removed);

#endif
