/* Decides when a coordinator writes a snapshot of its state into its log (struct group_snapshot), and where the log may then begin. It is
 * time when the log has grown by more than offsets.topic.snapshot.min.bytes and by four times its state. A log that the cleaner looks after
 * gets a snapshot only if the cleaner falls far behind. There is one for each partition of
 * __consumer_offsets that the broker leads. No I/O. One owner thread: the broker's. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_GROUP_LOG_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_GROUP_LOG_H

#include "broker/coordinators/groups/core/group_step.h"

struct group_log {
    int64_t bytes_min;
    bool is_cleanable;
    int64_t told_end;    /* all records below this offset are committed, and the shard was told so */
    int64_t grown_bytes; /* appended since the beginning of the last snapshot, or of the log */
    int64_t begun_bytes; /* grown_bytes when the snapshot under way began */
    int64_t next_start;  /* where the log may begin when the snapshot under way is committed */
};

/* The log was loaded up to `end`. */
void group_log_init(struct group_log *log, int64_t end, int64_t bytes, int64_t bytes_min);
void group_log_appended(struct group_log *log, int64_t bytes);
/* All that lies below `end` is committed, and the shard was told. */
void group_log_told(struct group_log *log, int64_t end);
/* Whether the cleaner looks after the log, and how large that is now. */
void group_log_measured(struct group_log *log, bool is_cleanable, int64_t bytes);
/* Returns true if it is time for a snapshot: feed GROUP_EVENT_SNAPSHOT. */
bool group_log_begin(struct group_log *log, const struct group_shard *shard);
/* After a snapshot is committed, returns once where the log may now begin; otherwise -1. */
int64_t group_log_end(struct group_log *log, const struct group_shard *shard);

#endif
