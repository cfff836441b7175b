/* Compaction of the replicas of a node. */
#ifndef SKIFF_BROKER_REPLICATION_REPLICA_CLEANER_INTERNAL_H
#define SKIFF_BROKER_REPLICATION_REPLICA_CLEANER_INTERNAL_H

#include "broker/replication/replica_peers_internal.h"

/* ---- replica_cleaner.c ---- */

struct cleaner *cleaner_create(struct replica_manager *manager);
/* Before the replicas and their logs are freed. */
void cleaner_destroy(struct cleaner *cleaner);
/* To be called when settings of brokers have changed. */
void cleaner_configure(struct cleaner *cleaner);
void cleaner_measure(const struct cleaner *cleaner, struct metrics *metrics);
/* Ends the cleaning and the questions of a replica that goes away. */
void replica_cleaner_forget(const struct replica *replica);
bool replica_is_cleanable(const struct replica *replica);

/* ---- replica_agreement.c ---- */

/* All other replicas have cleaned their logs up to here, as far as this one knows. */
int64_t replica_agreed_end(const struct replica *replica);
/* Another replica waits for this one to clean its log up to here. */
int64_t replica_wanted_end(const struct replica *replica);
/* Asks the other replicas, so that replica_agreed_end() can rise. Those that are not cleaned up to `awaited_end` do that now. */
void replica_seek_agreement(const struct replica *replica, int64_t awaited_end);
/* For a follower that got a batch after a gap. Its log takes the batch later, if the leader says that compaction made the gap. False: the
 * caller must empty the log, because it may have values whose tombstones are gone. */
NODISCARD bool replica_ask_about_gaps(const struct replica *replica);
void replica_answer_cleaner(const struct replica *replica, struct request *request, const Skiff__CleanerRequest *question);
void replica_agreement_forget(const struct replica *replica);
/* Whether the leader has answered that it has removed tombstones beyond the end of this log. */
bool replica_misses_tombstones(const struct replica *replica);
/* To be called when the log is emptied. That may be long after replica_ask_about_gaps() has asked for it: records are set aside first. */
void replica_agreement_on_restart(const struct replica *replica);

#endif
