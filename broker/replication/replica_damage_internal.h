/* Damage in the logs of a running node (broker/storage/log/damage.h, docs/operate/corruption.md). replica_scrub.c looks for it,
 * replica_repair.c repairs it. */
#ifndef SKIFF_BROKER_REPLICATION_REPLICA_DAMAGE_INTERNAL_H
#define SKIFF_BROKER_REPLICATION_REPLICA_DAMAGE_INTERNAL_H

#include "broker/replication/replica_internal.h"
#include "broker/storage/log/damage.h"

/* ---- replica_repair.c ---- */

struct repairs *repairs_create(struct replica_manager *manager);
/* Ends timers and work under way. */
void repairs_stop(struct repairs *repairs);
void repairs_destroy(struct repairs *repairs);
/* To be called for a new replica: recovery may have left suspects in its log. */
void replica_repair_init(const struct replica *replica);
/* The error for a client that asks for damaged records. */
enum kafka_error replica_damage_error(const struct replica *replica);
/* Whether idempotent producers must wait for a repair: the log may have batches of theirs that it would not recognize in a retry. */
bool replica_awaits_producers(const struct replica *replica);
/* Whether the replica wants another one to lead, because of damage. */
bool replica_is_resigning(const struct replica *replica);
/* Iterates over the replicas that may be damaged. *at begins at 0. */
const struct replica *replica_next_damaged(const struct replica_manager *manager, uint32_t *at);
/* `scrubbed` has the sums of the scrubber. */
/* The replicas that have damage now. */
uint32_t repairs_count(const struct repairs *repairs);
void repairs_measure(const struct repairs *repairs, const struct plog_care *scrubbed, uint64_t scrub_errors, struct metrics *metrics);

/* ---- replica_scrub.c ---- */

struct scrubber *scrubber_create(struct replica_manager *manager);
/* Reads the notes of the last process, waiting for the disk: after the recovery. */
void scrubber_load(struct scrubber *scrubber);
/* To be called when the replicas exist. */
void scrubber_start(struct scrubber *scrubber);
/* To be called when segments have become damaged or whole. */
void scrubber_save(struct scrubber *scrubber);
void scrubber_stop(struct scrubber *scrubber);
void scrubber_destroy(struct scrubber *scrubber);
/* The metrics of both files. */
void scrubber_measure(const struct scrubber *scrubber, struct metrics *metrics);

#endif
