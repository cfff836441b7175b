/* One change of one partition: its ISR and ELR, its leader, and the epochs that follow from them.
 *
 *   partition_edit_begin()  ->  which replicas leave or come, and what is wanted  ->  partition_edit_finish()
 *
 * These rules keep P-ISR, P-PE and Q-LEADER (tests/INVARIANTS.md). The ELR is that of KIP-966.
 *
 *  E1  While the ISR has at least min.insync.replicas members (or all replicas) the ELR is empty. With fewer members the high watermark
 *      stands still. So a replica that leaves the ISR then holds every committed record, and joins the ELR.
 *
 *  E2  A replica that may have lost data leaves both ISR and ELR.
 *
 *  E3  The leader is active (unfenced, not shutting down) and in the ISR. If there is no such replica, an active one of the ELR leads, and
 *      becomes the whole ISR. Within each of the two, demoted brokers come last (controller/metadata/demotion.h). Just before them
 *      come silent ones (reach.h), which would not learn that they lead. A leader that can stay never gives way to a silent broker.
 *
 *  E4  If there is none either, and unclean election is allowed, an active replica leads: of those that have reported their logs
 *      (log_reports.h), the one with the longest log of the newest epoch. It becomes the whole ISR, and the partition is marked as
 *      recovering. With log.flush.policy=os that is always allowed when ISR and ELR are empty, because every crash takes a replica out of
 *      them. This election waits for the report of the last leader, and for the others up to unclean.recovery.timeout.ms.
 *
 *  E5  The leader epoch grows by one when the leader changes, also to none, and when a replica is removed. The broker of a removed replica
 *      may fetch until it learns of that and deletes the log. Should the replica come back, these fetches must not count, and their leader
 *      epoch is too old. The partition epoch grows with each change.
 *
 *  E6  A reassignment ends when all replicas that it adds are in the ISR, and min.insync.replicas of those that stay are, too (Kafka: one).
 *      The same change takes the replicas that it removes out of replicas, ISR and ELR.
 *
 *  E7  A replica whose log directory is offline leaves the ISR and may not lead. E1 says whether it joins the ELR, as after a crash: when
 *      its broker registers again, it must prove what it still has.
 *
 *  E8  A follower that refuses to truncate committed records proves that the leader has lost them. The ISR has followed that leader, so
 *      all its members leave it. If the follower is in ISR or ELR, it leads. Otherwise the ELR has them, unless it is empty. In that case
 *      the follower with the longest log leads, after a short wait for the others, and the election counts as unclean. A follower whose
 *      leader lacks only its oldest segments counts only if it is in ISR or ELR.
 *
 *  E9  A leader with leader_acks (proto/partition_ids.h) may hold the only copy of acknowledged records. It is replaced when Kafka would
 *      replace it, too: after a fence, a failed or full directory, a reassignment, or an operator's election. If another replica is merely
 *      preferred or less demoted, the leader is asked to let its followers catch up, and is replaced when it has proposed OFF.
 *      A leader that applies no metadata is replaced when it resigns in its heartbeat.
 *
 *  E10 A member of the ELR that has crashed may run on an old copy of its disk, which only a longer log shows. So an election from the ELR
 *      takes the reported log with the highest last epoch, and then the highest end. It waits for the running members of the ELR,
 *      and if all candidates have crashed for each replica, but only for five seconds from the first candidate's report. A replica outside
 *      the ELR wins if it is longer, and its epochs show that it contains the best log. A higher last epoch alone would not.
 *
 *  E11 Under FLUSH_OS and FLUSH_PENDING (proto/partition_ids.h), a replica that has crashed still has every record that was promised a
 *      flush, but perhaps not the others. So it stays in the ELR, which is marked. The election of E10 then waits for all members of the
 *      ELR, and for the other replicas up to unclean.recovery.timeout.ms. It counts as unclean. The leader epoch grows when a partition
 *      enters one of these two rules.
 *
 *  E12 Each unclean election records the end of the new leader's log (controller/metadata/image_losses.h), so that groups skip none of the
 *      records that follow. It therefore needs a report. One that an operator asks for needs those of all replicas that may lead. Only
 *      an undelete has none, and its command lowers the offsets. */
#ifndef SKIFF_CONTROLLER_CONTROL_PARTITION_EDIT_H
#define SKIFF_CONTROLLER_CONTROL_PARTITION_EDIT_H

#include "controller/control/control.h"
#include "controller/control/log_reports.h"

struct partition_edit {
    const struct image *image;
    const struct told_replicas *offline;  /* replicas that may not lead */
    const struct partition_reports *logs; /* may be NULL */
    const struct reach *reach;            /* may be NULL */
    int64_t unclean_recovery_us, wall_ms;
    const struct refusal_log *refusals;
    const struct image_topic *topic;
    int32_t partition;
    const struct image_partition *before;
    struct partition_state after;
    int32_t min_isr;         /* as configured in the image; set it when the same batch changes it */
    int32_t leaving;         /* broker that the same batch fences or shuts down; NO_BROKER */
    int32_t arriving;        /* broker that the same batch unfences; NO_BROKER */
    int32_t dropped;         /* broker that may have lost data (E2); NO_BROKER */
    bool is_dropped_empty;   /* that broker has lost the whole replica, and no longer counts as the last leader (E4) */
    bool is_unclean_allowed; /* unclean.leader.election.enable: the topic's, else that of all brokers, else this controller's file */
    bool wants_preferred;    /* prefer the first replica to the current leader */
    bool replaces_demoted;   /* prefer a replica that is less demoted to the current leader */
    bool elects_at_once;     /* waits neither for the leader (E9) nor for reports (E10) */
    bool needs_no_report;    /* an unclean election may choose a replica that has not reported its log (E12) */
    bool is_from_elr;        /* out: E10 has chosen the leader */
    bool is_isr_dropped;     /* the members of the ISR before lack committed records (E8) */
    bool is_unclean;         /* out: the election is unclean */
    bool moves_on;           /* the partition epoch grows even if nothing else changes */
    struct node_ids barred;  /* replicas that may not lead: all, if the topic is deleted (image_deleted.h) */
};

void partition_edit_begin(struct partition_edit *edit, const struct control *control, const struct image_topic *topic, int32_t partition);
/* Takes the broker out of the ISR, and sets `leaving`. */
void partition_edit_leave(struct partition_edit *edit, int32_t broker_id);
/* Takes the broker out of ISR and ELR (E2). */
void partition_edit_drop(struct partition_edit *edit, int32_t broker_id);
/* Takes the flush rule that the leader proposes, with its ISR. Returns false if that step is not allowed. */
bool partition_edit_set_flush_rule(struct partition_edit *edit, enum flush_rule rule);
void partition_edit_set_isr(struct partition_edit *edit, struct node_ids isr);
/* Changes the replicas to `target`, followed by those that are to be removed (KIP-455). Returns false if too few replicas that hold every
 * committed record would be left. */
bool partition_edit_reassign(struct partition_edit *edit, struct node_ids target);
/* Cancels a reassignment. Returns false in the same case. */
bool partition_edit_revert(struct partition_edit *edit);
/* Ends a reassignment that cannot be cancelled, with as many replicas as it began with. Those of ISR and ELR are the last to leave. */
void partition_edit_cut_short(struct partition_edit *edit);
/* E8, in place of any other change. Returns the follower whose refusal counts, or NO_BROKER if there is none yet. */
int32_t partition_edit_obey_refusal(struct partition_edit *edit);
/* Before any change to a partition without a leader: a replica that may lead and has not reported its log yet (E12), or NO_BROKER. */
int32_t partition_edit_awaited_replica(const struct partition_edit *edit);
/* Applies the rules. Returns false if nothing changes. */
bool partition_edit_finish(struct partition_edit *edit);
/* Does the same, and adds the record of the change. */
bool partition_edit_commit(struct partition_edit *edit, struct records *records);
/* After the edit: logs for each replica that was wanted why it does not lead. */
void partition_edit_explain(const struct partition_edit *edit);

#endif
