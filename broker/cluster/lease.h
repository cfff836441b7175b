/* How long this broker may answer from memory, and when a new group coordinator may begin to.
 *
 * A broker that is cut off does not learn that another broker took over what it led. Its logs stay safe all the same: nothing that it
 * appends is committed. But its memory may be out of date. So a group coordinator, which answers from memory, asks its lease first.
 *
 * Lease: the right to answer from memory until a certain time.
 *
 * Handover: a leadership that comes from a broker which was not fenced, and which may not know yet that it has lost it.
 *
 * Why no two brokers answer for the same group, step by step. T is the session timeout (broker.session.timeout.ms).
 *
 *  1. The broker notes the time s at which its heartbeat leaves.
 *
 *  2. The active controller answers with x, the index at which its metadata ends, and with c: so long before the heartbeat came in, a
 *     majority of the controllers still followed this one (raft_confirmed_us()).
 *
 *  3. So no other controller was active before s - c, and x covers every change of leadership up to then.
 *
 *  4. A broker that has applied x and still leads was therefore the leader at s - c. The lease begins only when x is applied.
 *
 *  5. A silent broker is fenced no sooner than T after s - c: its controller waits that long after the heartbeat, and a new controller
 *     gives every broker a whole T from the moment at which it takes office.
 *
 *  6. The lease ends at s - c + LEASE_SHARE(T), which is earlier. The rest of T is for clocks that run at different speeds.
 *
 *  7. The lease ends by the monotonic or by the wall clock, whichever comes first: one of them may stand still while the machine sleeps or
 *     a virtual machine is stopped. If the wall clock is put forward the lease ends too early, and the next heartbeat renews it.
 *
 * Leadership also moves away from brokers that are not fenced: to preferred replicas, by reassignments, from a machine that is cut off
 * (controller/control/reach.h), or from a demoted broker. Then the new coordinator waits:
 *
 *  8. It begins when all other active brokers have applied the change, so that the old leader knows (`others_applied`).
 *
 *  9. Or it begins T after it saw the change itself. A lease that the old leader got before the change is over by then, and it gets none
 *     after it without applying the change (step 4).
 *
 * 10. Brokers that are not active need no waiting for: a fenced one has no lease any more, and one that shuts down gives its lease up
 *     before it tells the controller.
 *
 * 11. But an operator may unregister a broker that runs. It keeps its lease, and step 8 does not count it, so only step 9 ends a handover
 *     from it. `others_applied` counts when x is applied: by then this broker knows whom the controller has left out. This
 *     covers only the leader just before the last change. A start that replays such a handover waits for it again.
 *
 * Assumed: the clocks of the nodes run alike within a tenth, and an endpoint that refuses connections belongs to a process that has ended.
 * The controller fences on that evidence at once, without waiting for T. `skiff recover` fences all brokers, so they must be stopped.
 *
 * Pure; one owner thread: the broker's. */
#ifndef SKIFF_BROKER_CLUSTER_LEASE_H
#define SKIFF_BROKER_CLUSTER_LEASE_H

#include "controller/metadata/delta.h"

#define LEASE_SHARE(timeout_us) ((timeout_us) / 4 * 3)

/* One moment on both clocks. */
struct lease_time {
    int64_t now_us;  /* monotonic */
    int64_t wall_ms; /* since 1970 */
};

struct lease {
    struct lease_time until;         /* the end of the lease; now_us INT64_MIN: there is none */
    struct lease_time pending_until; /* its end once pending_index is applied; now_us INT64_MIN: nothing is pending */
    int64_t pending_index, pending_others_applied, pending_since_us;
    int64_t session_timeout_us; /* T; 0: no controller has told it yet */
    int64_t others_applied;     /* all other active brokers have applied the metadata up to this index */
};

/* What the answer to a heartbeat says. */
struct lease_promise {
    int64_t session_timeout_us;                      /* T; 0: the answer promises nothing */
    int64_t confirmed_ago_us, index, others_applied; /* c, x, and as in struct lease */
};

void lease_init(struct lease *lease);
/* Takes the answer to the heartbeat that left at `sent`. This broker has applied the metadata up to `applied_index`. */
void lease_on_promise(struct lease *lease, const struct lease_promise *promise, struct lease_time sent, int64_t applied_index);
void lease_on_applied(struct lease *lease, int64_t applied_index);
/* Ends the lease at once: the broker was fenced, is shutting down, or registers anew. */
void lease_drop(struct lease *lease);
bool lease_holds(const struct lease *lease, struct lease_time now);
/* For how long this broker has lacked metadata of which the controller has told it. */
int64_t lease_behind_us(const struct lease *lease, int64_t now_us);

/* All zero: the leadership came from nobody who may still believe to have it. */
struct handover {
    int64_t index;   /* of the metadata with the change */
    int64_t seen_us; /* when this broker applied that */
    int32_t from;    /* the leader before */
    bool is_from_unregistered;    /* this handover, or an earlier one of the partition ... */
    int64_t unregistered_seen_us; /* ... which was seen then */
};
/* To be called for each change of the partition, and of any broker. `node_id` is this broker. */
void handover_on_change(struct handover *handover, const struct image *image, int32_t node_id, const struct partition_change *change,
                        int64_t now_us);
void handover_on_brokers(struct handover *handover, const struct image *image);
/* Whether the new coordinator may begin (steps 8, 9 and 11). */
bool lease_is_handed_over(const struct lease *lease, const struct handover *handover, int64_t now_us);

#endif
