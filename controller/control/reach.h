/* Which brokers are cut off: no other node reaches their machines, whether the broker is alive or not. What such a broker leads moves to
 * others at once, while its session goes on for as long as Kafka's.
 *
 * Watch: a request that every node always has waiting at the active controller. It is answered after a moment, or at once when the
 * controller wants something. A node is silent while its watch is missing.
 *
 * Probe: an attempt to connect to the machine of a silent node. Its kernel answers, even for a process that stands still.
 *
 * Witness: a node whose own probe got no answer.
 *
 *   silent for REACH_SILENCE_US
 *        |
 *        v               no answer                           no answer to a majority
 *   the controller probes  --------> all who watch probe, too  ----------------------> cut off: its leaderships move
 *        |                                  |                                             |
 *        +----------------------------------+                                             | heard of again
 *        | any answer                                                                     v
 *        v                                                                             returning: it must apply those moves
 *   not cut off; the next probe comes later                                               |
 *                                                                                         v
 *                                                                                      fenced and unfenced at once: as before
 *
 * Why it is safe to move what a cut off broker leads:
 *
 *  1. Only the active controller moves it, by records that a majority of the controllers commits. A controller that is itself cut off
 *     commits nothing.
 *
 *  2. The new leader was in the ISR, so it holds every acknowledged record (broker/replication/core/README.md). A leader that
 *     acknowledges acks=1 alone is not replaced (E9 in partition_edit.h).
 *
 *  3. The old leader acknowledges nothing more with acks=all. For that it needs the ISR, which follows the new leader.
 *
 *  4. The broker is not fenced before its session is over, so its group coordinators may still hold a lease. A new coordinator therefore
 *     waits, as after any handover (broker/cluster/lease.h), and answers nobody before that lease is over.
 *
 *  5. A new controller does not know who is cut off, and need not: the moves are in the log, and the broker's session begins anew.
 *
 *  6. A broker that returns is fenced for a moment after it has applied the moves. Other leaders take that as a restart: what they remember
 *     of its replicas counts again, so that replicas without traffic join the ISR again, too. The broker answers nothing from memory for
 *     what it has lost, since it knows by then that it does not lead it. It is not fenced if that could move another leadership.
 *
 * Why brokers that are only slow are left to demotion_control.h:
 *
 *  7. A kernel accepts connections for a process that is stopped, starved or waiting for a disk, so the first probe ends the suspicion.
 *
 *  8. One broken link is no majority. More than half of the living nodes must be witnesses, the silent node counted among the living: both
 *     others of three, three of four or five. Of two nodes nobody can tell which one is cut off, so there the session timeout decides.
 *
 *  9. Only a node that has kept a watch can fall silent. Brokers of versions without watches keep the whole session timeout.
 *
 * Pure: the caller probes, asks and tells the time. One owner thread: the controller's. */
#ifndef SKIFF_CONTROLLER_CONTROL_REACH_H
#define SKIFF_CONTROLLER_CONTROL_REACH_H

#include "common/map.h"

#define REACH_SILENCE_US  500000  /* more than two rounds of a watch */
#define REACH_EVIDENCE_US 2000000 /* what was seen longer ago does not count */

struct reach {
    struct map nodes; /* node id -> struct reach_node */
};

void reach_init(struct reach *reach);
void reach_deinit(struct reach *reach);
/* This controller becomes active, or ceases to be: forgets all nodes. */
void reach_clear(struct reach *reach);

/* The controller got a request from the node; `is_watching`: it was a watch. Returns true if the node was cut off until now. Then it is
 * returning, and goes on counting as cut off until reach_on_returned(). */
bool reach_on_word(struct reach *reach, int32_t node_id, bool is_watching, int64_t now_us);
bool reach_is_returning(const struct reach *reach, int32_t node_id);
void reach_on_returned(struct reach *reach, int32_t node_id);
/* The next node whose kernel is to be probed now, or -1. The probe is under way until reach_on_probed() is told its serial. */
int32_t reach_next_probe(struct reach *reach, uint64_t *serial, int64_t now_us);
/* This controller's own probe has ended. `is_silent` false: the machine answered, or the probe showed nothing. */
void reach_on_probed(struct reach *reach, int32_t self, int32_t node_id, uint64_t serial, bool is_silent, int64_t began_us, int64_t now_us);
/* The probe of another node, `witness`, which began at `began_us`, has ended. */
void reach_on_report(struct reach *reach, int32_t witness, int32_t node_id, bool is_silent, int64_t began_us, int64_t now_us);
/* From *at on, the next node that `witness` is to probe now; -1 at the end. */
int32_t reach_next_question(const struct reach *reach, int32_t witness, uint32_t *at, int64_t now_us);
/* The next node that has become cut off, or -1. `alive_count` nodes are alive, including the silent one. *witnesses of them got no answer
 * from it. */
int32_t reach_next_cut_off(struct reach *reach, uint32_t alive_count, uint32_t *witnesses, int64_t now_us);
/* The node has had the time to find this controller. If it has sent nothing yet, it counts as silent until it does. */
void reach_expect(struct reach *reach, int32_t node_id);
/* Whether this controller misses the node, which the others may still reach. Both are false when `reach` is NULL. */
bool reach_is_silent(const struct reach *reach, int32_t node_id);
bool reach_is_cut_off(const struct reach *reach, int32_t node_id);
bool reach_has_cut_off(const struct reach *reach);
/* Whether the node's watch was here within the last second. */
bool reach_is_watching(const struct reach *reach, int32_t node_id, int64_t now_us);
/* When the node last sent a request; INT64_MIN: not to this controller. */
int64_t reach_heard_us(const struct reach *reach, int32_t node_id);
/* The time at which the caller must look again at the latest. */
int64_t reach_deadline_us(const struct reach *reach);

#endif
