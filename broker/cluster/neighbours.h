/* What a broker knows of the health of its neighbours (controller/metadata/demotion.h), and they of its own.
 *
 * Neighbours ping each other on the listener that replication uses, each over a connection of its own. A neighbour is reported
 *
 *  - as unresponsive, if for the timeout it has sent no ping, or has answered none: so a cut in either direction counts;
 *  - for its disk, if its pings show that a flush has waited for the timeout;
 *  - for its clock, if two pings in a row were so far behind that it would refuse records with this broker's time.
 *
 * Trouble that brokers share must move nothing. So the time in which this broker itself did not run, or waited long for its own disk,
 * counts against nobody. And a broker that finds most of its neighbours unhealthy takes itself for the cause, and reports none.
 *
 * Each ping also promises until when its sender will not report a stall of the receiver. A broker is *trusted* while those promises rule
 * out a majority. So a leader that resumes after a pause knows that it may have been replaced before it reads its first request.
 *
 * Pure: the caller sends, receives and tells the time. One owner thread: the first shard's. */
#ifndef SKIFF_BROKER_CLUSTER_NEIGHBOURS_H
#define SKIFF_BROKER_CLUSTER_NEIGHBOURS_H

#include "controller/metadata/demotion.h"

struct ping {
    int64_t sent_us, wall_ms; /* by the sender's clocks */
    int64_t flush_wait_us;
    int64_t promised_us; /* by the receiver's clock; INT64_MIN: no promise */
};

struct neighbour {
    int32_t id; /* NO_BROKER: the slot is free */
    int64_t epoch;
    int64_t timeout_us;                         /* its own; the longer of the two counts. 0: it takes no part */
    int64_t pinged_us, answered_us, flushed_us; /* the last signs of health */
    int64_t offset_us;                          /* its monotonic clock is at least so far ahead; INT64_MIN: unknown */
    int64_t promised_us;
    uint32_t pings_behind; /* in a row */
};

struct neighbours {
    struct neighbour slots[NEIGHBOURS_MAX];
    uint32_t count;
    int64_t timeout_us;
};

void neighbours_init(struct neighbours *neighbours);
/* Follows the metadata. With a timeout of 0 there are no neighbours. Returns a bit for each slot that has lost its broker. */
uint32_t neighbours_update(struct neighbours *neighbours, const struct image *image, int32_t node_id, int64_t timeout_us, int64_t now_us);
/* NULL: that broker is no neighbour. */
struct neighbour *neighbours_find(struct neighbours *neighbours, int32_t broker_id);

/* A wall clock below `wall_min_ms` is too far behind. */
void neighbour_on_ping(struct neighbour *neighbour, const struct ping *ping, int64_t wall_min_ms, int64_t now_us);
void neighbour_on_answer(struct neighbour *neighbour, int64_t its_timeout_us, int64_t now_us);
/* Its port refuses connections. Unless it still pings, its process has ended and reports nobody. */
void neighbour_on_refused(struct neighbour *neighbour, int64_t now_us);
/* This broker itself has stalled for so long. */
void neighbours_forgive(struct neighbours *neighbours, int64_t stalled_us, int64_t now_us);

/* For the next ping to that neighbour. */
int64_t neighbours_promise_us(const struct neighbours *neighbours, const struct neighbour *neighbour);
struct health_reports neighbours_reports(const struct neighbours *neighbours, int64_t now_us);
/* When the next neighbour would become overdue; INT64_MAX: never. */
int64_t neighbours_deadline_us(const struct neighbours *neighbours, int64_t now_us);
/* INT64_MAX: there are too few neighbours for a majority. */
int64_t neighbours_trusted_until_us(const struct neighbours *neighbours);

#endif
