/* Batches of idempotent producers that this node has refused, and that will come again.
 *
 * A producer that the log does not know may begin with any sequence number, because retention may have deleted its earlier batches
 * (I-NOSTATE). But a producer sends several batches without waiting. If this node has just refused its batch 0 (too few replicas, no space,
 * not the leader yet, the topic not known yet), it must not take batch 1 for such a beginning: batch 0 could never follow. So the node
 * remembers the first batch that it refused, and refuses all later ones until that one has come.
 *
 * The refused batch may never come here, because another leader has taken it. Then the log knows the producer, unless that batch was
 * deleted since. So a refusal no longer counts if another node may have led since, and the log start has moved. In any case it counts only
 * for the time in which a producer gets the answer or gives up waiting. Refusals of the later batches do not prolong that time.
 *
 * There is one table for all partitions, because a refusal can be older than the replica. When it is full, the oldest refusal is forgotten.
 * Time comes with each call. Pure; one owner thread. */
#ifndef SKIFF_BROKER_REPLICATION_CORE_PRODUCER_GAPS_H
#define SKIFF_BROKER_REPLICATION_CORE_PRODUCER_GAPS_H

#include "common/list.h"
#include "common/map.h"
#include "common/uuid.h"

#define PRODUCER_GAPS_MAX    50000 /* pairs of a producer and a partition: some 5 MB */
#define PRODUCER_GAP_LIFE_MS 60000 /* twice the time that clients wait for an answer by default */

struct producer_gaps {
    struct map by_key;
    struct list by_age; /* the oldest first */
};

/* One producer in one partition. Without padding: its bytes are the key of a map. */
struct producer_gap_key {
    struct uuid topic_id;
    int64_t partition;
    int64_t producer_id;
};

/* A batch, and the partition at the time when the batch comes. */
struct producer_attempt {
    int16_t epoch;
    int32_t sequence;
    int32_t led_epoch; /* the leader epoch if this node leads, otherwise -1 */
    int64_t log_start; /* 0 without a replica */
};

/* Stands for the id of a topic of which only the name is known. */
struct uuid producer_gaps_id_of_name(struct slice name);

void producer_gaps_init(struct producer_gaps *gaps, uint64_t seed);
void producer_gaps_deinit(struct producer_gaps *gaps);
/* Remembers that this batch was refused. */
void producer_gaps_note(struct producer_gaps *gaps, const struct producer_gap_key *key, struct producer_attempt attempt, int64_t now_us);
/* Forgets the refusals of `until_us` and before. */
void producer_gaps_expire(struct producer_gaps *gaps, int64_t until_us);
/* Whether the log may take this as the producer's first batch. If so, forgets the refusal. */
bool producer_gaps_admit(struct producer_gaps *gaps, const struct producer_gap_key *key, struct producer_attempt attempt);

#endif
