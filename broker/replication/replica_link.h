/* What a link (broker/link) does to the replicas of linked partitions. Their leader appends the source's batches as a follower would, and
 * its followers copy them as always. One owner thread: the broker's. */
#ifndef SKIFF_BROKER_REPLICATION_REPLICA_LINK_H
#define SKIFF_BROKER_REPLICATION_REPLICA_LINK_H

#include "broker/replication/replica_manager.h"
#include "controller/metadata/links.h"
#include "proto/records/record_batch.h"

/* A leadership. Calls for one that has ended have no effect. */
struct linked_leader {
    struct replica_manager *manager;
    struct topic_id_partition target;
    int32_t leader_epoch;
};

struct linked_log {
    int64_t start, end, high_watermark;
    int32_t last_epoch; /* -1: the log has never had a batch */
    int64_t delete_retention_ms;
    int64_t open_transactions;
    bool lacks_space;
    bool takes_batches; /* now: it is copying, and waits neither for space nor for its disk */
};
/* False: the leadership has ended. */
NODISCARD bool linked_log_describe(const struct linked_leader *leader, struct linked_log *log);
/* Reads the header of the last batch. ERR_NOT_FOUND: it is deleted. ERR_AGAIN: as in plog_read(). */
enum err linked_log_last_batch(const struct linked_leader *leader, struct record_batch *head, struct plog_want *want);

/* The next two need `takes_batches`. This one moves a log that has never had a batch up to `offset`. */
void linked_log_begin_at(const struct linked_leader *leader, int64_t offset);
/* Appends whole batches that lie in `buf`, perhaps only the first ones. ERR_AGAIN: the rest follows a gap, and is taken when the log has
 * noted that the source is compacted up to `source_end`. */
enum err linked_log_append(const struct linked_leader *leader, struct buf *buf, struct slice batches, int64_t source_end, size_t *bytes);

/* A broker whose replica may have batches that the leader lacks, because it has not fetched in this leader epoch; or NO_BROKER. */
int32_t linked_log_unmatched_broker(const struct linked_leader *leader);
/* Returns the next batch for a gap (one reference), which is the same on each replica: the marker that aborts the oldest open transaction,
 * or else an empty batch of `span` offsets that makes the log forget its producers. */
struct buf *linked_log_make_filler(const struct linked_leader *leader, int32_t span);

/* Begins as all zeros. */
struct linked_ending {
    bool has_begun, is_appended;
    int64_t copied_end, producer_id_max;
};
/* Goes on with LINK_ENDING. Returns whether it is committed. */
bool linked_log_end(const struct linked_leader *leader, struct linked_ending *ending);

/* Goes on with LINK_CUTTING on this broker's replica, if it has one. */
void replica_manager_go_on_cutting(struct replica_manager *manager, struct topic_id_partition target);
/* A broker whose replica has yet to make the cut, or NO_BROKER. */
int32_t linked_log_awaited_broker(const struct linked_leader *leader);

#endif
