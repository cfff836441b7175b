/* Decides when a coordinator writes a snapshot of its state into its log, and where the log may then start. It is time when the log has
 * grown by more than `bytes_min` and by four times the state. A log that the cleaner looks after gets a snapshot only if the cleaner falls
 * far behind. There is one for each partition that the broker leads. No I/O. One owner thread: the broker's. */
#ifndef SKIFF_BROKER_COORDINATORS_RUNTIME_SNAPSHOT_POLICY_H
#define SKIFF_BROKER_COORDINATORS_RUNTIME_SNAPSHOT_POLICY_H

#include <stdbool.h>
#include <stdint.h>

/* The owner sets the first three fields when the log is loaded, and zeroes the rest. */
struct snapshot_policy {
    int64_t bytes_min;
    int64_t applied_end; /* all records below this offset are committed, and in the state */
    int64_t grown_bytes; /* appended since the beginning of the last snapshot, or of the log */
    bool is_cleanable, is_running;
    int64_t begun_bytes; /* grown_bytes when the running snapshot began */
    int64_t next_start;  /* where the log may start when that snapshot is committed */
};

/* Takes the arguments of shell_binding.grown(). */
void snapshot_policy_grown(struct snapshot_policy *policy, int64_t bytes, int64_t end);
/* Whether the cleaner looks after the log, and how large that is now. */
void snapshot_policy_measured(struct snapshot_policy *policy, bool is_cleanable, int64_t bytes);
/* Takes the size of the state in memory and as the last snapshot (0: unknown). The larger counts: records repeat names, memory does not. */
bool snapshot_policy_is_due(const struct snapshot_policy *policy, uint64_t memory_bytes, uint64_t snapshot_bytes);
void snapshot_policy_begin(struct snapshot_policy *policy);
/* Ends the running snapshot. Returns where the log may now start; -1 if none was running, or it has failed. */
int64_t snapshot_policy_end(struct snapshot_policy *policy, bool is_committed);

#endif
