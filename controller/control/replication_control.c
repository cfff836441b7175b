#include "controller/control/replication_control.h"

#include "common/assert.h"
#include "common/mutant.h"
#include "controller/control/partition_edit.h"
#include "controller/control/reach.h"
#include "controller/control/told_replicas.h"
#include "controller/metadata/demotion.h"
#include "controller/metadata/image_deleted.h"
#include "controller/metadata/offline_notes.h"
#include "proto/pb.h"

/* ---- brokers come and go --------------------------------------------------------------------------------------------- */

static bool holds(const struct image_partition *partition, int32_t broker_id)
{
    return node_ids_contain(image_isr(partition), broker_id) || node_ids_contain(image_elr(partition), broker_id);
}

static void leave_partitions(struct control *control, const struct image_topic *topic, int32_t partition, int32_t broker_id,
                             enum broker_leaves how)
{
    struct partition_edit edit NOT_ZEROED;
    partition_edit_begin(&edit, control, topic, partition);
    if (how == BROKER_LEAVES_ISR)
        partition_edit_leave(&edit, broker_id);
    else
        partition_edit_drop(&edit, broker_id);
    partition_edit_commit(&edit, control->records);
    records_cut(control->records);
}

/* Key of a replica in a set: topic id and partition. */
static struct slice replica_key(struct arena *arena, struct slice topic_id, int32_t partition)
{
    uint8_t *key = arena_alloc(arena, topic_id.n + sizeof partition);
    memcpy(key, topic_id.p, topic_id.n);
    memcpy(key + topic_id.n, &partition, sizeof partition);
    return slice_make(key, topic_id.n + sizeof partition);
}

/* Returns false if the replica was in the set already. */
static bool replica_set_add(struct map *set, struct arena *arena, struct slice topic_id, int32_t partition)
{
    struct slice key = replica_key(arena, topic_id, partition);
    if (map_get(set, key)) return false;
    map_put(set, key, set);
    return true;
}

static bool replica_set_has(const struct map *set, const struct image_topic *topic, int32_t partition)
{
    uint8_t key[sizeof topic->id.bytes + sizeof partition];
    if (map_count(set) == 0) return false;
    memcpy(key, topic->id.bytes, sizeof topic->id.bytes);
    memcpy(key + sizeof topic->id.bytes, &partition, sizeof partition);
    return map_get(set, slice_make(key, sizeof key)) != NULL;
}

/* The broker's replicas in `lost` leave the ISR, and `how` applies to all others. What it leads comes first: with many partitions the
 * records fill several batches, and those have no leader meanwhile. */
static void leave_replication_all(struct control *control, int32_t broker_id, enum broker_leaves how, Skiff__PartitionList *const *lost,
                                  size_t lost_count)
{
    LOCAL_MAP(set, 0);
    for (size_t l = 0; l < lost_count; l++)
        for (size_t p = 0; p < lost[l]->n_partitions; p++)
            replica_set_add(&set, control->arena, pb_slice(lost[l]->topic_id), lost[l]->partitions[p]);
    for (int pass = 0; pass < 2; pass++) {
        struct image_topic *topic;
        for (uint32_t at = 0; (topic = image_next_topic_or_deleted(control->image, &at));) {
            for (int32_t i = 0; i < topic->partition_count; i++) {
                if ((topic->partitions[i].leader == broker_id) != (pass == 0) || !holds(&topic->partitions[i], broker_id)) continue;
                enum broker_leaves here = replica_set_has(&set, topic, i) ? BROKER_LEAVES_ISR : how;
                if (here != BROKER_LEAVES_NOTHING) leave_partitions(control, topic, i, broker_id, here);
            }
        }
    }
}

void replication_broker_leaves(struct control *control, int32_t broker_id, enum broker_leaves how)
{
    leave_replication_all(control, broker_id, how, NULL, 0);
}

uint32_t replication_leader_leaves(struct control *control, int32_t broker_id, uint32_t count_max)
{
    uint32_t count = 0;
    struct image_topic *topic;
    for (uint32_t at = 0; count < count_max && (topic = image_next_topic(control->image, &at));) {
        for (int32_t i = 0; i < topic->partition_count && count < count_max; i++) {
            if (topic->partitions[i].leader != broker_id) continue;
            leave_partitions(control, topic, i, broker_id, BROKER_LEAVES_ISR);
            count++;
        }
    }
    return count;
}

void replication_directory_fails(struct control *control, int32_t broker_id, Skiff__PartitionList *const *lists, size_t list_count)
{
    leave_replication_all(control, broker_id, BROKER_LEAVES_NOTHING, lists, list_count);
}

void replication_broker_arrives(struct control *control, int32_t broker_id)
{
    struct image_topic *topic;
    for (uint32_t at = 0; (topic = image_next_topic(control->image, &at));) {
        for (int32_t i = 0; i < topic->partition_count; i++) {
            const struct image_partition *partition = &topic->partitions[i];
            if (partition->leader != NO_LEADER || !node_ids_contain(image_replicas(partition), broker_id)) continue;
            struct partition_edit edit;
            partition_edit_begin(&edit, control, topic, i);
            edit.arriving = broker_id;
            partition_edit_commit(&edit, control->records);
            records_cut(control->records);
        }
    }
}

/* Whether the replica's log directory has space, and other nodes reach the broker's machine. */
static bool can_take_records(const struct control *control, int32_t broker_id, const struct image_topic *topic, int32_t partition)
{
    return !told_replicas_has(control->full, broker_id, topic->id, partition) && !reach_is_cut_off(control->reach, broker_id);
}

bool replication_can_take_over(const struct control *control, int32_t broker_id, const struct image_topic *topic, int32_t partition)
{
    return can_take_records(control, broker_id, topic, partition) && !offline_note_is_away(topic, partition, broker_id) &&
           !told_replicas_has(control->offline, broker_id, topic->id, partition);
}

/* E9. A leader that has reported its replica is out of space, or waits for its followers. */
static bool acknowledges_alone(const struct control *control, const struct image_topic *topic, int32_t partition)
{
    const struct image_partition *now = &topic->partitions[partition];
    return now->leader_acks != LEADER_ACKS_OFF && !told_replicas_has(control->full, now->leader, topic->id, partition);
}

/* The in-sync replicas that can take records; returns how many. A leader that is only cut off counts while it may have the only copy of
 * acknowledged records (E9). */
static uint32_t able_isr(const struct control *control, const struct image_topic *topic, int32_t partition,
                         int32_t out[static REPLICAS_MAX])
{
    const struct image_partition *now = &topic->partitions[partition];
    struct node_ids isr = image_isr(now);
    bool keeps_leader = acknowledges_alone(control, topic, partition) && !MUTANT("cut_off_ignores_leader_acks");
    uint32_t count = 0;
    for (uint32_t i = 0; i < isr.count; i++)
        if (can_take_records(control, isr.ids[i], topic, partition) || (keeps_leader && isr.ids[i] == now->leader))
            out[count++] = isr.ids[i];
    return count;
}

/* A sole member of the ISR would acknowledge acks=all with one copy. So one that is only cut off stays beside it until it is fenced, as in
 * Kafka, and does not lead. */
static void keep_second_copy(struct partition_edit *edit, const struct control *control, int32_t staying[static 2])
{
    struct node_ids isr = image_isr(edit->before);
    for (uint32_t i = 0; i < isr.count; i++) {
        if (isr.ids[i] == staying[0] || told_replicas_has(control->full, isr.ids[i], edit->topic->id, edit->partition)) continue;
        staying[1] = isr.ids[i];
        if (isr.count > 2) partition_edit_set_isr(edit, (struct node_ids){staying, 2});
        edit->barred = (struct node_ids){&staying[1], 1};
        return;
    }
    partition_edit_set_isr(edit, (struct node_ids){staying, 1});
}

static bool are_all_stuck(const struct heartbeats *heartbeats, struct node_ids brokers)
{
    for (uint32_t i = 0; i < brokers.count; i++)
        if (!heartbeats || !heartbeats_is_stuck(heartbeats, brokers.ids[i])) return false;
    return !MUTANT("stuck_broker_takes_over");
}

void replication_set_aside(struct control *control, const struct heartbeats *heartbeats)
{
    struct image_topic *topic;
    if (told_replicas_is_empty(control->full) && !reach_has_cut_off(control->reach)) return;
    for (uint32_t at = 0; (topic = image_next_topic(control->image, &at));) {
        for (int32_t i = 0; i < topic->partition_count; i++) {
            int32_t staying[REPLICAS_MAX];
            uint32_t count = able_isr(control, topic, i, staying);
            if (count == 0 || count == topic->partitions[i].isr_count || are_all_stuck(heartbeats, (struct node_ids){staying, count}))
                continue;
            struct partition_edit edit;
            partition_edit_begin(&edit, control, topic, i);
            if (count == 1 && edit.min_isr == 1)
                keep_second_copy(&edit, control, staying);
            else
                partition_edit_set_isr(&edit, (struct node_ids){staying, count});
            partition_edit_commit(&edit, control->records);
            records_cut(control->records);
        }
    }
}

bool replication_leads_followers(const struct image *image, int32_t broker_id)
{
    const struct image_topic *topic = NULL;
    for (uint32_t at = 0; (topic = image_next_topic(image, &at));)
        for (int32_t i = 0; i < topic->partition_count; i++)
            if (topic->partitions[i].leader == broker_id && topic->partitions[i].replica_count > 1) return true;
    return false;
}

static bool replace_stuck_leader(struct control *control, const struct heartbeats *heartbeats, const struct image_topic *topic,
                                 int32_t index)
{
    struct node_ids replicas = image_replicas(&topic->partitions[index]);
    struct partition_edit edit;
    int32_t barred[REPLICAS_MAX];
    partition_edit_begin(&edit, control, topic, index);
    edit.barred = (struct node_ids){barred, 0};
    for (uint32_t i = 0; i < replicas.count; i++)
        if (heartbeats_is_stuck(heartbeats, replicas.ids[i]) || !can_take_records(control, replicas.ids[i], topic, index))
            barred[edit.barred.count++] = replicas.ids[i];
    edit.refusals = &(struct refusal_log){0};
    edit.is_unclean_allowed = false;
    edit.elects_at_once = true;
    partition_edit_leave(&edit, topic->partitions[index].leader);
    struct partition_edit trial = edit;
    if (!partition_edit_finish(&trial) || trial.after.leader == NO_LEADER) return false;
    partition_edit_commit(&edit, control->records);
    records_cut(control->records);
    return true;
}

struct stuck_leaderships replication_replace_stuck_leader(struct control *control, const struct heartbeats *heartbeats, int32_t broker_id)
{
    struct stuck_leaderships found = {0};
    struct image_topic *topic;
    for (uint32_t at = 0; (topic = image_next_topic(control->image, &at));) {
        for (int32_t i = 0; i < topic->partition_count; i++) {
            const struct image_partition *partition = &topic->partitions[i];
            if (partition->leader != broker_id || partition->isr_count + partition->elr_count < 2) continue;
            /* E9. It would never hear of its successor, and go on acknowledging. */
            if (acknowledges_alone(control, topic, i) && !MUTANT("stuck_ignores_leader_acks")) continue;
            found.movable++;
            found.moved += replace_stuck_leader(control, heartbeats, topic, i);
        }
    }
    return found;
}

static bool wants_another_leader(const struct control *control, const struct image_topic *topic, int32_t index, bool preferred_too)
{
    const struct image_partition *partition = &topic->partitions[index];
    int32_t preferred = image_replicas(partition).ids[0];
    if (partition->leader == preferred) return false;
    if (partition->leader == NO_LEADER) return true;
    if (!can_take_records(control, preferred, topic, index) || demotion_of(control->image, preferred).level != DEMOTION_NONE) return false;
    return preferred_too && image_is_active(control->image, preferred) && node_ids_contain(image_isr(partition), preferred);
}

uint32_t replication_balance(struct control *control, bool preferred_too, uint32_t count_max)
{
    uint32_t done = 0;
    struct image_topic *topic;
    for (uint32_t at = 0; done < count_max && (topic = image_next_topic(control->image, &at));) {
        for (int32_t i = 0; i < topic->partition_count && done < count_max; i++) {
            if (!wants_another_leader(control, topic, i, preferred_too)) continue;
            struct partition_edit edit;
            partition_edit_begin(&edit, control, topic, i);
            edit.wants_preferred = preferred_too;
            done += partition_edit_commit(&edit, control->records);
            records_cut(control->records);
        }
    }
    return done;
}

static void apply_min_isr(struct control *control, const struct image_topic *topic, int32_t min_isr)
{
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct image_partition *partition = &topic->partitions[i];
        if (partition->elr_count == 0 && !image_reassignment_get(control->image, topic->id, i)) continue;
        struct partition_edit edit;
        partition_edit_begin(&edit, control, topic, i);
        edit.min_isr = min_isr > 0 ? min_isr : image_min_isr_unset(topic);
        partition_edit_commit(&edit, control->records);
    }
}

void replication_min_isr_changes(struct control *control, const struct image_topic *topic, int32_t min_isr)
{
    ASSERT(min_isr >= 0);
    if (topic) {
        apply_min_isr(control, topic, min_isr);
        return;
    }
    struct image_topic *each;
    for (uint32_t at = 0; (each = image_next_topic(control->image, &at));)
        if (!image_configs_get(&each->configs, "min.insync.replicas")) apply_min_isr(control, each, min_isr);
}

/* ---- reports of where logs end --------------------------------------------------------------------------------------- */

static void elect_by_reports(struct control *control, const struct image_topic *topic, int32_t partition)
{
    struct partition_edit edit;
    partition_edit_begin(&edit, control, topic, partition);
    int32_t leader = edit.before->leader, refusing = partition_edit_obey_refusal(&edit);
    if (!edit.logs || (leader != NO_LEADER && refusing == NO_BROKER)) return;
    if (refusing != NO_BROKER)
        refusal_log_write(&control->refusals, REFUSAL_ELECTION,
                          "%s-%d loses its leader %d, which lacks committed records that broker %d has", topic->name, partition, leader,
                          refusing);
    partition_edit_commit(&edit, control->records);
    records_cut(control->records);
}

void replication_elect_reported(struct control *control, const Skiff__ReportLogsRequest *request)
{
    LOCAL_MAP(seen, 0);
    for (size_t i = 0; i < request->n_logs; i++) {
        const Skiff__LogReport *log = request->logs[i];
        struct uuid id;
        const struct image_topic *topic = pb_uuid(log->topic_id, &id) ? image_topic_by_id(control->image, id) : NULL;
        if (!topic || log->partition < 0 || log->partition >= topic->partition_count) continue;
        if (replica_set_add(&seen, control->arena, pb_slice(log->topic_id), log->partition))
            elect_by_reports(control, topic, log->partition);
    }
}

/* ---- AlterPartition -------------------------------------------------------------------------------------------------- */

/* Epochs are checked first: a leader that is behind must learn that, whatever else is wrong in its request. */
static enum kafka_error check_epochs(const struct image_partition *partition, int32_t broker_id, const Skiff__AlterPartitionItem *item)
{
    if (item->leader_epoch < partition->leader_epoch) return KAFKA_FENCED_LEADER_EPOCH;
    /* The leader knows more than this controller, so there is a newer controller. */
    if (item->leader_epoch > partition->leader_epoch || item->partition_epoch > partition->partition_epoch) return KAFKA_NOT_CONTROLLER;
    if (broker_id != partition->leader) return KAFKA_INVALID_REQUEST;
    if (item->partition_epoch < partition->partition_epoch) return KAFKA_INVALID_UPDATE_VERSION;
    return KAFKA_NONE;
}

/* NULL: the replica may be in the ISR. KIP-841, KIP-903: only a live incarnation that the leader has seen itself may join. */
static const char *why_ineligible(const struct control *control, const struct image_topic *topic, int32_t partition,
                                  const Skiff__IsrMember *member)
{
    int32_t id = member->broker_id;
    const struct image_broker *broker = image_broker_get(control->image, id);
    if (!broker) return "is not registered";
    if (!image_broker_is_active(broker)) return broker->fenced ? "is fenced" : "is shutting down";
    if (member->broker_epoch != broker->epoch) return "has registered again since the leader heard from it";
    /* A replica that cannot take records would be taken out of the ISR again at once. */
    if (node_ids_contain(image_isr(&topic->partitions[partition]), id) || can_take_records(control, id, topic, partition)) return NULL;
    return reach_is_cut_off(control->reach, id) ? "is cut off" : "has no disk space, or its disk hangs";
}

static enum kafka_error check_isr(const struct control *control, const struct image_topic *topic, const Skiff__AlterPartitionItem *item,
                                  int32_t isr[static REPLICAS_MAX])
{
    const struct image_partition *partition = &topic->partitions[item->partition];
    if (item->n_isr == 0 || item->n_isr > partition->replica_count) return KAFKA_INVALID_REQUEST;
    for (uint32_t i = 0; i < item->n_isr; i++) {
        isr[i] = item->isr[i]->broker_id;
        if (!node_ids_contain(image_replicas(partition), isr[i])) return KAFKA_INVALID_REQUEST;
        if (node_ids_contain((struct node_ids){isr, i}, isr[i])) return KAFKA_INVALID_REQUEST;
    }
    if (!node_ids_contain((struct node_ids){isr, (uint32_t)item->n_isr}, partition->leader)) return KAFKA_INVALID_REQUEST;
    if (item->recovering && (item->n_isr > 1 || !partition->recovering)) return KAFKA_INVALID_REQUEST;
    if (item->flush_rule > FLUSH_FSYNC) return KAFKA_INVALID_REQUEST;
    for (uint32_t i = 0; i < item->n_isr; i++) {
        const char *why = why_ineligible(control, topic, item->partition, item->isr[i]);
        if (!why) continue;
        refusal_log_write(&control->refusals, REFUSAL_ISR, "%s-%d does not get the ISR that its leader proposes: broker %d %s", topic->name,
                          item->partition, isr[i], why);
        return KAFKA_INELIGIBLE_REPLICA;
    }
    return KAFKA_NONE;
}

/* A leader may send a proposal several times, and the copies may come late and in any order. After a refusal no copy may succeed, even if
 * the replica has become eligible meanwhile. So a refusal raises the partition epoch, which makes every copy out of date. */
static void make_copies_stale(struct control *control, const struct image_topic *topic, int32_t partition)
{
    struct partition_edit edit;
    partition_edit_begin(&edit, control, topic, partition);
    edit.moves_on = true;
    partition_edit_commit(&edit, control->records);
    records_cut(control->records);
}

/* E9. The election that the leader was asked for is in the same change as its answer. Otherwise its next batch would come first. */
static void take_leader_acks(struct partition_edit *edit, const struct control *control, bool is_wanted)
{
    enum leader_acks *acks = &edit->after.leader_acks;
    if (!is_wanted && *acks == LEADER_ACKS_ENDING) {
        edit->wants_preferred = wants_another_leader(control, edit->topic, edit->partition, true);
        edit->replaces_demoted = true;
    }
    if (!is_wanted) *acks = LEADER_ACKS_OFF;
    if (is_wanted && *acks == LEADER_ACKS_OFF) *acks = LEADER_ACKS_ON;
}

static enum kafka_error alter_one_replication(struct control *control, int32_t broker_id, const Skiff__AlterPartitionItem *item)
{
    struct uuid id;
    const struct image_topic *topic = pb_uuid(item->topic_id, &id) ? image_topic_by_id(control->image, id) : NULL;
    if (!topic) return KAFKA_UNKNOWN_TOPIC_ID;
    if (item->partition < 0 || item->partition >= topic->partition_count) return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    const struct image_partition *partition = &topic->partitions[item->partition];
    enum kafka_error error = check_epochs(partition, broker_id, item);
    int32_t isr[REPLICAS_MAX];
    if (error == KAFKA_NONE) error = check_isr(control, topic, item, isr);
    if (error == KAFKA_INELIGIBLE_REPLICA && !MUTANT("late_copy_of_proposal_wins")) make_copies_stale(control, topic, item->partition);
    if (error != KAFKA_NONE) return error;
    struct partition_edit edit;
    partition_edit_begin(&edit, control, topic, item->partition);
    partition_edit_set_isr(&edit, (struct node_ids){isr, (uint32_t)item->n_isr});
    if (item->flush_rule != partition->flush_rule && !partition_edit_set_flush_rule(&edit, (enum flush_rule)item->flush_rule))
        return KAFKA_INVALID_REQUEST;
    edit.after.recovering = item->recovering;
    take_leader_acks(&edit, control, item->wants_leader_acks);
    partition_edit_commit(&edit, control->records);
    records_cut(control->records);
    return KAFKA_NONE;
}

void replication_alter_partition(struct control *control, const Skiff__AlterPartitionRequest *request,
                                 Skiff__AlterPartitionResponse *response)
{
    const struct image_broker *broker = image_broker_get(control->image, request->broker_id);
    if (!broker || broker->epoch != request->broker_epoch) {
        response->outcome->error_code = KAFKA_STALE_BROKER_EPOCH;
        return;
    }
    LOCAL_MAP(seen, 0);
    response->n_results = request->n_items;
    response->results = arena_calloc(control->arena, request->n_items, sizeof(void *));
    for (size_t i = 0; i < request->n_items; i++) {
        Skiff__AlterPartitionResult *result = response->results[i] = arena_alloc(control->arena, sizeof *result);
        skiff__alter_partition_result__init(result);
        result->topic_id = request->items[i]->topic_id;
        result->partition = request->items[i]->partition;
        /* A second item for a partition is refused: it would be decided on the state before the first. */
        bool is_first = replica_set_add(&seen, control->arena, pb_slice(request->items[i]->topic_id), request->items[i]->partition);
        result->error_code = !is_first ? KAFKA_INVALID_REQUEST : alter_one_replication(control, request->broker_id, request->items[i]);
    }
}
