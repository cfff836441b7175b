/* Turns the last metadata of a lost quorum into the first of a new one (`skiff recover`).
 *
 * The old quorum may have decided more than this image has, and brokers and clients may remember that. So:
 *
 *  1. Leader epochs, partition epochs, broker epochs and producer ids jump ahead, and none is given twice. Otherwise two different records
 *     could have the same offset and leader epoch, and a new producer's batches could be taken for duplicates.
 *
 *  2. All brokers are fenced, and every replica that held all committed records is in the ELR, as after a power cut of all. The first of
 *     them that registers with its disk leads. If they were fenced one by one, only the last ones would stay eligible: the lost ones.
 *
 *  3. Empty nodes will start under the ids of the lost ones. An unclean election must not prefer them to a survivor, which would then cut
 *     off all its records. So survivors come first where none was in sync, and one of them counts as the last leader.
 *
 *  4. Topics no longer allow unclean elections: the broker that starts first would lead, even if one that was in sync is about to start. */
#ifndef SKIFF_CONTROLLER_METADATA_SALVAGE_H
#define SKIFF_CONTROLLER_METADATA_SALVAGE_H

#include "common/config/config.h"
#include "common/node_bits.h"
#include "controller/metadata/image.h"

#define SALVAGE_EPOCH_JUMP 1000000

/* Leader epochs below the result were given before the last `skiff recover` that came before `leader_epoch`. */
static inline int32_t salvage_first_epoch(int32_t leader_epoch) { return leader_epoch - leader_epoch % SALVAGE_EPOCH_JUMP; }

/* `generations`: how many lie between the one that wrote the image and the new one; at least 1. `lost`: nodes whose records are gone.
 * `file`: the config of the controller, or NULL. */
void image_salvage(struct image *image, int32_t generations, struct node_ids lost, const struct config *file);

/* To be called after image_salvage() if the recovery ends a rollback. Nothing is lost then, but replicas may be of two histories.
 *
 * `diverged` are the nodes that have worked on the old copy. All other replicas are eligible, whatever the image says of them, and the
 * longest log among them leads. With `keeps_diverged` it is the other way round. Where that leaves none, all are eligible. */
void image_salvage_rollback(struct image *image, const struct node_bits *diverged, bool keeps_diverged, struct node_ids lost);
bool salvage_follows_rollback(const struct image *image);
/* Whether that holds, and the partition has had no leader since. */
bool salvage_awaits_first_leader(const struct image *image, const struct image_partition *partition);

/* The part of image_salvage() that marks the owner of the object store as recovered. */
void salvage_store_owner(struct image *image);

#endif
