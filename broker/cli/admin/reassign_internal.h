/* The parts of `skiff reassign-partitions`. A plan lists partitions with the replicas that they are to have. */
#ifndef SKIFF_BROKER_CLI_ADMIN_REASSIGN_INTERNAL_H
#define SKIFF_BROKER_CLI_ADMIN_REASSIGN_INTERNAL_H

#include "broker/cli/admin/partition_file.h"
#include "broker/cli/admin/topic_lookup.h"

struct reassign_run {
    struct tool *tool;
    const struct metadata_response *metadata;
    const struct list_partition_reassignments_response *moves;
    struct partition_entries plan;
    struct partition_entries current;  /* the same partitions as they are */
    struct partition_entries *stored;  /* for each broker of `metadata`: its replicas, each with its directory */
    struct partition_entries *futures; /* the same for the copies that moves between its directories make */
    struct names *log_dirs;            /* for each broker of `metadata` */
};

static inline const char *plural_ending(size_t count) { return count == 1 ? "" : "s"; }

/* reassign.c */
NODISCARD bool reassign_send_moves(struct tool *tool, const struct partition_entries *entries, bool is_cancel);
NODISCARD bool reassign_cancel_moves(const struct reassign_run *run);

/* reassign_plan.c */
/* Fills `current`, `stored`, `futures` and `log_dirs`. A partition that does not exist has no replicas. */
NODISCARD bool reassign_load_current(struct reassign_run *run);
/* Whether the partitions exist, the brokers run, and they have the directories. */
NODISCARD bool reassign_check_plan(const struct reassign_run *run);
/* The directory of that partition's replica on the broker, or REASSIGN_ANY_DIR. */
#define REASSIGN_ANY_DIR "any"
const char *reassign_replica_dir(const struct reassign_run *run, const struct partition_entry *entry, int32_t broker);
/* The copy that the broker makes of that replica, or NULL. */
const struct partition_entry *reassign_future(const struct reassign_run *run, const struct partition_entry *entry, int32_t broker);
/* The index in the metadata; -1 if the broker does not run. */
int32_t reassign_broker_index(const struct reassign_run *run, int32_t id);
/* In the form that --reassignment-json-file reads. `key` is its name inside another object. */
void reassign_put_plan(struct tool *tool, const char *key, const struct partition_entries *plan);
NODISCARD bool reassign_generate(struct reassign_run *run);
/* Gives each entry of the plan that many replicas. It keeps those that it has as far as it can, and adds them on these brokers. */
NODISCARD bool reassign_plan_factor(struct reassign_run *run, struct ids brokers, int32_t factor);

/* reassign_dirs.c */
enum plan_state { PLAN_COMPLETED, PLAN_DIFFERENT, PLAN_MOVING };
/* The brokers for which the plan names a directory. */
struct names reassign_dir_brokers(const struct reassign_run *run);
NODISCARD bool reassign_start_dirs(const struct reassign_run *run);
NODISCARD bool reassign_cancel_dirs(const struct reassign_run *run);
/* Adds a line for each directory that the entry names. */
enum plan_state reassign_verify_dirs(const struct reassign_run *run, const struct partition_entry *entry, struct names *lines);

/* reassign_throttle.c */
/* For the plan, and for the moves in progress. */
NODISCARD bool reassign_set_throttle(const struct reassign_run *run, int64_t rate);
NODISCARD bool reassign_set_dir_throttle(const struct reassign_run *run, int64_t rate);
NODISCARD bool reassign_clear_throttle(const struct reassign_run *run);

#endif
