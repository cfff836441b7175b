/* A note is something that the controller has to remember about the cluster, a broker or a topic. It is stored like a setting, under a name
 * that no setting has. So clients neither see nor change it, and every release can replay it and keep it in its snapshots. */
#ifndef SKIFF_CONTROLLER_METADATA_NOTES_H
#define SKIFF_CONTROLLER_METADATA_NOTES_H

#include "controller/metadata/image.h"

#define NOTE_PREFIX "skiff.note."
#define NOTE_SET    "true" /* the value of a note that is only there or not */

/* -- of the cluster (NO_BROKER) -- */
#define NOTE_BALANCER          NOTE_PREFIX "balancer"  /* since when brokers that join get NOTE_SHARE_DUE: */
#define NOTE_BALANCER_FOUNDED  "founded"               /* since the cluster was founded */
#define NOTE_BALANCER_UPGRADED "upgraded"              /* since an upgrade; the older brokers have got it, too */
#define NOTE_MOVE_RATE         NOTE_PREFIX "move.rate" /* bytes a second; it is there as long as any NOTE_MOVE is */

#define NOTE_KEEPS_DELETED NOTE_PREFIX "keeps.deleted" /* it keeps deleted topics for an hour, unless a delay is set */
#define NOTE_ROLLBACK      NOTE_PREFIX "rollback"      /* the last `skiff recover` ended a rollback (salvage.h) */
#define NOTE_SETTINGS      NOTE_PREFIX "settings"      /* it has stored those of cluster_settings.h, under names that begin like this */
#define NOTE_HAS_REGISTRY  NOTE_PREFIX "registry"      /* a broker has served the schema registry, so SCHEMAS_TOPIC is the cluster's own */
#define NOTE_SCHEMA_IDS    NOTE_PREFIX "schema.ids"    /* new schema ids are above this, because an earlier SCHEMAS_TOPIC was deleted */
/* -- of a broker -- */
#define NOTE_SHARE_DUE NOTE_PREFIX "share.due" /* the balancer has yet to give it its share */
#define NOTE_CORDONED  NOTE_PREFIX "cordoned"  /* all its log directories are cordoned */
#define NOTE_DEMOTION  NOTE_PREFIX "demotion"  /* demotion.h */
#define NOTE_REMOVED   NOTE_PREFIX "removed"   /* it was drained and removed; the id of its first log directory */
/* -- of a topic -- */
#define NOTE_PINNED       NOTE_PREFIX "pinned"    /* an operator has chosen brokers for it */
#define NOTE_GROWS        NOTE_PREFIX "grows"     /* nobody has chosen its replication factor (safe_defaults.h) */
#define NOTE_REPLICATED   NOTE_PREFIX "replicated" /* controller/control/min_isr_control.h */
#define NOTE_OFFLINE      NOTE_PREFIX "offline."  /* offline_notes.h */
#define NOTE_OLD_COPY     NOTE_PREFIX "old.copy." /* followed by a broker (link_old_copies.h) */
#define NOTE_MOVE         NOTE_PREFIX "moving."   /* followed by a partition that the controller moves, and why: */
#define NOTE_MOVE_BALANCE "balance"
#define NOTE_MOVE_DRAIN   "drain"
#define NOTE_MOVE_GROW    "grow"
#define NOTE_MOVE_RUSH    "rush" /* a drain without the throttle, because producers wait for it (move_plan.h) */

bool note_is_name(const char *name);
/* NULL: there is no such note. */
const char *note_of_broker(const struct image *image, int32_t broker_id, const char *name);
const char *note_of_move(const struct image_topic *topic, int32_t partition);
/* The partition of a NOTE_MOVE; -1 for any other name. */
int32_t note_moved_partition(const char *name);

#define NOTE_NAME_MAX 48
const char *move_note_name(int32_t partition, char name[static NOTE_NAME_MAX]);
const char *old_copy_note_name(int32_t broker_id, char name[static NOTE_NAME_MAX]);

#endif
