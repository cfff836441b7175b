/* Chooses where replicas move: away from a drained broker, or to a broker that is due its share. The controller carries the plan out
 * (move_control.h). `skiff node` makes the same plan first, to refuse what cannot be done.
 *
 * The caller describes brokers and partitions, calls plan_begin(), and then asks for one change after the other. A change rewrites the
 * replicas of a partition in place. Every change keeps these rules:
 *
 *  M1  Each replica has a broker of its own. Only plan_grow() changes their number.
 *
 *  M2  Only an active broker that is not closed and has the space gets a replica.
 *
 *  M3  A replica does not move to a rack where it meets more of the others than it does now. A drain breaks this rule only if no broker
 *      is left that could keep it, not even one that is down or full, and then sets `loses_rack`.
 *
 *  M4  A partition without a leader, or one that somebody else is moving, stays as it is.
 *
 * No allocation and no state but the plan: the same description always gives the same changes. */
#ifndef SKIFF_CONTROLLER_CONTROL_MOVE_PLAN_H
#define SKIFF_CONTROLLER_CONTROL_MOVE_PLAN_H

#include "common/arena.h"
#include "controller/metadata/image.h"
#include "gen/kmsg.h"

struct plan_load {
    int64_t replicas, bytes;
    int64_t leaders, led_bytes; /* of the partitions whose first replica it has */
};

struct plan_broker {
    int32_t id;
    struct slice rack; /* empty or null: none */
    bool is_active;
    bool is_closed; /* takes no new replicas; true for a drained broker, too */
    bool is_drained;
    bool is_due;       /* it is to get its share */
    int32_t successor; /* of a drained broker: the one that is to get its replicas; NO_BROKER: any */
    int64_t free_bytes;
    struct plan_load load; /* kept by the plan */
};

struct plan_partition {
    struct slice topic;
    int32_t index;
    int32_t *replicas; /* during a reassignment: its target. For plan_grow() it has room for SAFE_REPLICAS */
    uint32_t replica_count;
    int32_t min_isr; /* as configured */
    int64_t bytes;
    bool has_leader, is_in_sync, is_moving;
    bool is_pinned;              /* only a drain may change it */
    bool grows;                  /* nobody has chosen its replication factor */
    bool is_changed, loses_rack; /* set by the plan */
};

struct plan {
    struct plan_broker *brokers;
    size_t broker_count;
    struct plan_partition *partitions;
    size_t partition_count;
};

/* Sorts the brokers by id and the partitions by size, the largest first, and counts the loads. */
void plan_begin(struct plan *plan);
/* After plan_begin(). NULL: there is no such broker. */
struct plan_broker *plan_broker(const struct plan *plan, int32_t id);
static inline struct node_ids plan_replicas(const struct plan_partition *p) { return (struct node_ids){p->replicas, p->replica_count}; }
/* How many bytes of new replicas a broker with these directories can take. */
int64_t plan_free_bytes(const struct describe_log_dirs_response *dirs);

/* If min.insync.replicas is above the number of replicas, all replicas must be in sync, also one that is being added. Such a partition
 * takes no acks=all records while it moves. The balancer leaves it alone. A drain copies it without the throttle, if it is small. */
static inline bool plan_pauses_writes(const struct plan_partition *p) { return p->min_isr > (int32_t)p->replica_count; }
#define PLAN_PAUSE_BYTES_MAX (64 << 20)

enum plan_obstacle {
    PLAN_NO_OBSTACLE,
    PLAN_TOO_FEW_BROKERS,
    PLAN_NO_LEADER,
    PLAN_BROKER_DOWN,
    PLAN_NO_SPACE,
    PLAN_LONG_PAUSE,
};
/* Replaces all drained brokers among the replicas. Changes nothing if there is an obstacle. */
enum plan_obstacle plan_drain(struct plan *plan, struct plan_partition *partition);
/* Adds replicas until the partition has `factor`, in racks that have none if it can. With an obstacle, it may have added some. */
enum plan_obstacle plan_grow(struct plan *plan, struct plan_partition *partition, uint32_t factor);
/* What is in the way, and what to do about it. */
struct slice plan_explain(struct arena *arena, const struct plan_partition *partition, enum plan_obstacle obstacle);

/* Of the active and open brokers that are due their share, the one that holds the least. NULL: none is due. */
struct plan_broker *plan_next_due(const struct plan *plan);
/* Gives the broker one more replica or, if it has enough of them, one more leadership. Returns the partition, or NULL if the broker has its
 * share. Each change lowers a measure of imbalance, so repeated calls end, for whichever brokers they are made. */
struct plan_partition *plan_share(struct plan *plan, const struct plan_broker *receiver);

#endif
