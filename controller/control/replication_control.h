/* ISR, ELR and leadership of partitions as brokers come and go: AlterPartition, fencing, unfencing, preferred leaders.
 * The rules of a single change are in partition_edit.h. */
#ifndef SKIFF_CONTROLLER_CONTROL_REPLICATION_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_REPLICATION_CONTROL_H

#include "controller/control/control.h"
#include "controller/control/heartbeat.h"
#include "gen/controller_rpc.pb-c.h"

/* KIP-497 with KIP-841 and KIP-903: compare-and-set of ISRs on (leader epoch, partition epoch). The response lives in the arena;
 * its states hold once the records are committed. */
void replication_alter_partition(struct control *control, const Skiff__AlterPartitionRequest *request,
                                 Skiff__AlterPartitionResponse *response);

enum broker_leaves {
    BROKER_LEAVES_NOTHING,
    BROKER_LEAVES_ISR,         /* fenced, or shutting down: it may be in the ELR afterwards */
    BROKER_LEAVES_ISR_AND_ELR, /* what it held may be lost */
};
/* Takes the broker out of the ISRs of all partitions, and moves its leaderships. The records must be committed before the broker's own
 * record, or with it. */
void replication_broker_leaves(struct control *control, int32_t broker_id, enum broker_leaves how);
/* The urgent part of a fence, which must follow: the broker leaves up to `count_max` partitions that it leads. Returns how many. */
uint32_t replication_leader_leaves(struct control *control, int32_t broker_id, uint32_t count_max);
/* The log directory of these replicas is offline (unknown ones are skipped). control->offline must have them already. */
void replication_directory_fails(struct control *control, int32_t broker_id, Skiff__PartitionList *const *lists, size_t list_count);
/* Elects leaders for partitions without one. The records must be committed with the record that unfences the broker, or after it. */
void replication_broker_arrives(struct control *control, int32_t broker_id);
/* Some replicas cannot take records now, because their log directory is full (control->full) or their broker is cut off (control->reach).
 * They leave the ISR, and lose their leadership, if another in-sync replica can take records. Otherwise all stay: clients can go on
 * reading, and could not write to another leader either. A broker that applies no metadata would not learn that it leads.
 * `heartbeats` may be NULL. */
struct heartbeats;
void replication_set_aside(struct control *control, const struct heartbeats *heartbeats);
/* Whether the broker leads a partition that has other replicas. */
bool replication_leads_followers(const struct image *image, int32_t broker_id);
/* Whether the replica is neither full, cut off nor offline. */
bool replication_can_take_over(const struct control *control, int32_t broker_id, const struct image_topic *topic, int32_t partition);
/* A broker whose metadata log hangs or is full stays unfenced, but learns of no election and no change of an ISR. Its partitions get
 * another leader where one with all committed records is not stuck, too. */
struct stuck_leaderships {
    uint32_t movable; /* have another replica in ISR or ELR */
    uint32_t moved;
};
struct stuck_leaderships replication_replace_stuck_leader(struct control *control, const struct heartbeats *heartbeats, int32_t broker_id);
/* Elects leaders where that has become possible, and with `preferred_too` gives leaderships back to the preferred replicas. Changes at most
 * `count_max` partitions, and returns how many. */
uint32_t replication_balance(struct control *control, bool preferred_too, uint32_t count_max);
/* Adapts the partitions of `topic` (NULL: of all topics) to a change of min.insync.replicas that is in the same batch (P-ISR).
 * With 0, it is not set any more. */
void replication_min_isr_changes(struct control *control, const struct image_topic *topic, int32_t min_isr);
/* Holds the elections that control->logs allows now, for the partitions of the request. */
void replication_elect_reported(struct control *control, const Skiff__ReportLogsRequest *request);

#endif
