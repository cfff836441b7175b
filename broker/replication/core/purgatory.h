/* Produce requests that wait for the high watermark (acks=all), one list per partition in offset order.
 *
 * The waiter is a part of the request, which owns it. Adding is O(1), because offsets grow and a new waiter belongs at the end; only the
 * retry of an older batch has to look for its place. Completing takes waiters from the front. The purgatory knows no deadlines: the request
 * has a timer of its own, which calls purgatory_cancel(). One owner thread. */
#ifndef SKIFF_BROKER_REPLICATION_CORE_PURGATORY_H
#define SKIFF_BROKER_REPLICATION_CORE_PURGATORY_H

#include "common/list.h"
#include "proto/errors.h"

#include <stdint.h>

struct produce_waiter {
    struct list_node node;
    int64_t required_offset; /* last offset of the batch + 1: the batch is acknowledged when the high watermark has reached it */
    int32_t leader_epoch;    /* of the append, or a later one if the same node went on leading. No acknowledgement in others (Q-ACK). */
    enum kafka_error error;  /* set on completion */
    bool is_local;           /* acks=1: it waits for the leader's own flush in place of the high watermark */
    bool precedes_flush;     /* acks=1: partition_may_ack_unflushed() holds, and it is to be answered at once */
};

struct purgatory {
    struct list waiters;
};

void purgatory_init(struct purgatory *purgatory);
void purgatory_deinit(struct purgatory *purgatory); /* asserts that nobody waits */
static inline bool purgatory_is_empty(const struct purgatory *purgatory) { return list_is_empty(&purgatory->waiters); }

void purgatory_add(struct purgatory *purgatory, struct produce_waiter *waiter);
/* Moves the waiters that the high watermark has reached to the end of `completed`, in the order of their offsets, without an error. */
void purgatory_complete(struct purgatory *purgatory, int64_t high_watermark, struct list *completed);
/* Moves all waiters to the end of `completed`, in the order of their offsets, with `error`. */
void purgatory_fail(struct purgatory *purgatory, enum kafka_error error, struct list *completed);
/* The same node goes on leading in a new leader epoch: the waiters go on waiting in that. */
void purgatory_renew(struct purgatory *purgatory, int32_t leader_epoch);
/* Removes the waiter without completing it. Does nothing if it does not wait. */
void purgatory_cancel(struct produce_waiter *waiter);

#endif
