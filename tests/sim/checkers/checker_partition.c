/* The partitions' part of the checker. */
#include "tests/sim/checkers/checker_internal.h"
#include "tests/sim/kernel/sim_internal.h"

#include "broker/replication/replica_internal.h"
#include "broker/storage/disks/disks_internal.h"
#include "common/checked.h"
#include "controller/metadata/features.h"
#include "controller/metadata/image_deleted.h"
#include "controller/metadata/salvage.h"
#include "tests/sim/features/undeletes.h"
#include "tests/sim/workloads/client.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- names --------------------------------------------------------------------------------------------------------- */

static const struct image_topic *topic_of(const struct checker *checker, uint32_t partition, int32_t *index)
{
    const struct workload_topic *topic = workload_topic_of(checker->workload, partition);
    *index = (int32_t)(partition - topic->first);
    return checker->newest && !uuid_is_zero(topic->id) ? image_topic_or_deleted(checker->newest, topic->id) : NULL;
}

/* The committed state; NULL before the topic exists, and while nobody who runs knows it. */
static const struct image_partition *committed_state(const struct checker *checker, uint32_t partition)
{
    int32_t index = 0;
    if (!checker->newest || checker->newest->index < checker->truth_index) return NULL;
    if (workload_topic_of(checker->workload, partition)->is_deleted) return NULL; /* nothing is owed */
    const struct image_topic *topic = topic_of(checker, partition, &index);
    return topic && index < topic->partition_count ? &topic->partitions[index] : NULL;
}

static bool is_counted_on(const struct image_partition *state, uint32_t node)
{
    return node_ids_contain(image_isr(state), (int32_t)node) || node_ids_contain(image_elr(state), (int32_t)node);
}

/* ---- what the checker sees, for people: SIM_TRACE=PARTITION ------------------------------------------------------------ */

static bool is_traced(const struct checker *checker, uint32_t partition)
{
    return checker->traced && strtoul(checker->traced, NULL, 10) == partition;
}

static void print_ids(const char *label, struct node_ids nodes)
{
    (void)fprintf(stderr, " %s", label);
    for (uint32_t i = 0; i < nodes.count; i++) (void)fprintf(stderr, "%s%d", i ? "," : " ", nodes.ids[i]);
}

static void trace_state(const struct checker *checker, uint32_t partition, const struct image_partition *state)
{
    if (!is_traced(checker, partition)) return;
    (void)fprintf(stderr, "%12.6f metadata %lld: leader %d epochs %d %d", (double)sim_now_us(checker->workload->sim) / SIM_SECOND,
                  (long long)checker->newest->index, state->leader, state->leader_epoch, state->partition_epoch);
    print_ids("replicas", image_replicas(state));
    print_ids("isr", image_isr(state));
    print_ids("elr", image_elr(state));
    (void)fprintf(stderr, " flush rule %d%s\n", state->flush_rule, state->has_crashed_elr ? ", crashed" : "");
}

static void trace_replica(const struct checker *checker, uint32_t partition, const struct replica_info *info)
{
    if (!is_traced(checker, partition)) return;
    (void)fprintf(stderr, "%12.6f node %u %s of %d epoch %d: start %lld, high watermark %lld, durable %lld, end %lld\n",
                  (double)sim_now_us(checker->workload->sim) / SIM_SECOND, checker->current_node, partition_role_name(info->role),
                  info->leader_id, info->leader_epoch, (long long)info->log_start, (long long)info->high_watermark,
                  (long long)info->durable_end, (long long)info->log_end);
}

/* ---- one partition against the committed state ---------------------------------------------------------------------- */

/* Q-LOST: who may be elected holds everything that was ever below a high watermark. */
static void check_candidates(struct checker *checker, uint32_t partition, const struct image_partition *state)
{
    struct checker_partition *p = &checker->partitions[partition];
    struct node_ids sets[] = {image_isr(state), image_elr(state)};
    for (size_t s = 0; s < 2; s++) {
        for (uint32_t i = 0; i < sets[s].count; i++) {
            const struct checker_replica *replica = &p->replicas[sets[s].ids[i]];
            if (replica->owes_nothing || replica->log_end >= p->watermark) continue;
            verdict_fail(checker->verdict, "Q-LOST",
                         "partition %u: node %d is in the %s and holds offsets below %lld only; %lld were committed", partition,
                         sets[s].ids[i], s == 0 ? "ISR" : "ELR", (long long)replica->log_end, (long long)p->watermark);
        }
    }
}

/* Q-HW: the watermark has just moved. The members' ends are what was last seen of them. */
static void check_members(struct checker *checker, uint32_t partition, const struct image_partition *state,
                          const struct checker_replica *leader)
{
    struct checker_partition *p = &checker->partitions[partition];
    if (leader->high_watermark > leader->durable_end) {
        verdict_fail(checker->verdict, "Q-HW", "partition %u: leader %u has high watermark %lld and is durable up to %lld", partition,
                     checker->current_node, (long long)leader->high_watermark, (long long)leader->durable_end);
    }
    if (!state || state->leader_epoch != leader->leader_epoch) return;
    struct node_ids isr = image_isr(state);
    for (uint32_t i = 0; i < isr.count; i++) {
        const struct checker_replica *member = &p->replicas[isr.ids[i]];
        if (member->owes_nothing || member->durable_end >= leader->high_watermark) continue;
        verdict_fail(checker->verdict, "Q-HW",
                     "partition %u: leader %u has high watermark %lld; member %d of the ISR is durable up to %lld", partition,
                     checker->current_node, (long long)leader->high_watermark, isr.ids[i], (long long)member->durable_end);
    }
}

static void check_new_leader(struct checker *checker, uint32_t partition, const struct replica_info *info)
{
    struct checker_partition *p = &checker->partitions[partition];
    int64_t count = p->epoch_count;
    /* The epochs after a recovery of the quorum get the odd slots. */
    const int32_t first = salvage_first_epoch(info->leader_epoch);
    int32_t *leader = checker_slot(&p->leaders, &count, (info->leader_epoch - first) * 2L + (first > 0));
    p->epoch_count = (int32_t)count;
    if (*leader >= 0 && *leader != (int32_t)checker->current_node) {
        verdict_fail(checker->verdict, "L-EPOCH", "partition %u: leader epoch %d has the leaders %d and %u", partition, info->leader_epoch,
                     *leader, checker->current_node);
    }
    if (*leader < 0) checker->leader_changes++;
    *leader = (int32_t)checker->current_node;
    /* A node that slept takes offices that have ended since: nobody follows it there. */
    const struct image_partition *state = committed_state(checker, partition);
    if (state && state->leader_epoch == info->leader_epoch && info->log_end < p->watermark) {
        verdict_fail(checker->verdict, "Q-LEADER", "partition %u: node %u leads epoch %d with offsets below %lld; %lld were committed",
                     partition, checker->current_node, info->leader_epoch, (long long)info->log_end, (long long)p->watermark);
    }
}

/* ---- one replica --------------------------------------------------------------------------------------------------- */

static void check_ends(struct checker *checker, uint32_t partition, const struct replica_info *info)
{
    bool is_ordered =
        info->log_start <= info->high_watermark && info->high_watermark <= info->log_end && info->durable_end <= info->log_end;
    if (is_ordered) return;
    verdict_fail(checker->verdict, "L-ENDS", "partition %u on node %u: start %lld, high watermark %lld, durable end %lld, end %lld",
                 partition, checker->current_node, (long long)info->log_start, (long long)info->high_watermark,
                 (long long)info->durable_end, (long long)info->log_end);
}

/* Retention counts from a record's timestamp. That is older than its append if the batch had to wait, for example for a full disk. */
static int32_t oldest_waiting_batch_ms(const struct workload *workload, uint32_t partition)
{
    int64_t oldest_us = sim_now_us(workload->sim);
    for (uint32_t i = 0; i < workload->client_count; i++) {
        const struct model_producer *producer = workload->clients[i] ? &workload->clients[i]->producers[partition] : NULL;
        if (!producer || producer->batch_count == 0) continue;
        LIST_FOR_EACH (&producer->batches, node) oldest_us = min_i64(oldest_us, CONTAINER_OF(node, struct batch, node)->made_us);
    }
    return (int32_t)(oldest_us / SIM_MS);
}

/* Allows the start of this log if all below it is old enough, or if a full disk may trim it. A node's clock may run fast by a tenth. */
static void allow_expiry(struct checker *checker, uint32_t partition, const struct replica_info *info, int32_t retention_ms)
{
    struct checker_partition *p = &checker->partitions[partition];
    struct history_partition *known = &checker->history->partitions[partition];
    int32_t now_ms = (int32_t)(sim_now_us(checker->workload->sim) / SIM_MS);
    while (p->written_end < info->log_end)
        *checker_slot(&p->written_ms, &p->written_capacity, p->written_end++) = oldest_waiting_batch_ms(checker->workload, partition);
    if (info->log_start <= known->trim_asked || info->log_start > p->written_end) return;
    bool is_trimmed = workload_topic_of(checker->workload, partition)->is_trimmable && checker->has_full_disk;
    if (now_ms - p->written_ms[info->log_start - 1] < retention_ms * 9 / 10) {
        if (!is_trimmed) return;
        checker->trims++;
    }
    known->trim_asked = info->log_start;
    known->has_expired = true;
}

/* Between what was asked and what was answered nothing is promised. An office that has ended is nobody's leader. */
static void check_start(struct checker *checker, uint32_t partition, const struct replica_info *info, const struct image_partition *state)
{
    const struct history_partition *known = &checker->workload->history.partitions[partition];
    if (info->log_start > known->trim_asked) {
        verdict_fail(checker->verdict, "L-START", "partition %u on node %u starts at %lld; records below %lld were to be deleted",
                     partition, checker->current_node, (long long)info->log_start, (long long)known->trim_asked);
    }
    bool is_leader = info->role == PARTITION_LEADER && state && state->leader_epoch == info->leader_epoch;
    if (is_leader && info->log_start < known->trim_done) {
        verdict_fail(checker->verdict, "Q-TRIM", "partition %u: leader %u of epoch %d starts at %lld; what is below %lld was deleted",
                     partition, checker->current_node, info->leader_epoch, (long long)info->log_start, (long long)known->trim_done);
    }
}

/* Also when nobody counts on it any more: it may have been counted while it ran. What was to be deleted may go in any way. */
static void check_restart(struct checker *checker, uint32_t partition, const struct checker_replica *before,
                          const struct replica_info *info, const struct image_partition *state)
{
    /* Behind another history it may have begun anew in its last turn. Or a power cut has undone its new start at the store's end. */
    bool is_empty = info->log_end == info->local_start || before->is_empty;
    if (is_empty && state && !is_counted_on(state, checker->current_node)) return;
    bool is_owed = before->durable_end > checker->workload->history.partitions[partition].trim_asked;
    if (before->is_seen || !before->is_known || info->log_end >= before->durable_end || !is_owed) return;
    verdict_fail(checker->verdict, "Q-DUR", "partition %u: node %u restarts with offsets below %lld; those below %lld were durable",
                 partition, checker->current_node, (long long)info->log_end, (long long)before->durable_end);
}

static void check_leader(struct checker *checker, uint32_t partition, const struct checker_replica *before,
                         const struct checker_replica *now, const struct replica_info *info)
{
    struct checker_partition *p = &checker->partitions[partition];
    bool is_same_reign = before->is_seen && before->role == PARTITION_LEADER && before->leader_epoch == now->leader_epoch;
    if (!is_same_reign) check_new_leader(checker, partition, info);
    if (is_same_reign && now->high_watermark < before->high_watermark) {
        verdict_fail(checker->verdict, "Q-HW", "partition %u: the high watermark of leader %u went from %lld to %lld", partition,
                     checker->current_node, (long long)before->high_watermark, (long long)now->high_watermark);
    }
    bool has_moved = now->high_watermark > p->watermark;
    if (has_moved) p->watermark = now->high_watermark;
    if (has_moved || (is_same_reign && now->high_watermark > before->high_watermark))
        check_members(checker, partition, committed_state(checker, partition), now);
}

/* A wiped node owes again once its new life has begun, which its registration does: no set may count on the old one then. Before, one may
 * still come to count on what the old one had fetched. Old logs of the same broker epoch keep their claim, so they owe from when they
 * have caught up, or lead. */
static bool still_owes_nothing(const struct checker *checker, const struct checker_replica *before, bool is_behind)
{
    const struct checker_node *node = &checker->nodes[checker->current_node];
    return before->owes_nothing && (node->broker_epoch <= node->lost_epoch || (node->has_old_logs && is_behind));
}

/* A leader may answer in the turn in which its replica moves elsewhere: nobody sees its last high watermark. */
static bool is_on_all_members(const struct checker_partition *p, int64_t offset)
{
    for (uint32_t n = 0; n < WORKLOAD_NODES_MAX; n++) {
        const struct checker_replica *replica = &p->replicas[n];
        if ((p->counted_on >> n & 1) && !replica->owes_nothing && replica->durable_end <= offset) return false;
    }
    return p->counted_on != 0;
}

static void look_at_replica(struct checker *checker, uint32_t partition, const struct replica_info *info)
{
    struct checker_partition *p = &checker->partitions[partition];
    struct checker_replica *replica = &p->replicas[checker->current_node];
    const struct image_partition *committed = committed_state(checker, partition);
    /* It was moved elsewhere, perhaps back since, and does not know that yet: a leader may still tell what everybody held before. */
    bool is_moved = info->partition_epoch < replica->moved_before;
    if (committed && (is_moved || !node_ids_contain(image_replicas(committed), (int32_t)checker->current_node))) {
        if (info->role == PARTITION_LEADER && info->high_watermark > p->watermark) p->watermark = info->high_watermark;
        check_candidates(checker, partition, committed);
        return;
    }
    struct checker_replica before = *replica;
    bool is_same = before.is_seen && before.role == info->role && before.leader_epoch == info->leader_epoch &&
                   before.log_start == info->log_start && before.log_end == info->log_end && before.durable_end >= info->durable_end &&
                   before.high_watermark == info->high_watermark;
    /* In one turn a leader can move its watermark, answer, and lose its directory. */
    bool has_led = before.is_seen && before.role == PARTITION_LEADER;
    if (has_led && info->role == PARTITION_OFFLINE) p->watermark = max_i64(p->watermark, info->high_watermark);
    if ((is_same && !before.owes_nothing) || info->role == PARTITION_OFFLINE) return;
    trace_replica(checker, partition, info);
    check_ends(checker, partition, info);
    check_start(checker, partition, info, committed);
    check_restart(checker, partition, &before, info, committed);
    bool is_behind = info->role != PARTITION_LEADER && info->log_end < p->watermark;
    /* After a restart a node calls less durable than is: what was durable once stays so until it is cut. */
    *replica = (struct checker_replica){.is_seen = true,
                                        .is_known = true,
                                        .owes_nothing = still_owes_nothing(checker, &before, is_behind),
                                        .is_empty = info->log_end == info->local_start,
                                        .moved_before = before.moved_before,
                                        .role = info->role,
                                        .leader_epoch = info->leader_epoch,
                                        .log_start = info->log_start,
                                        .log_end = info->log_end,
                                        .durable_end = max_i64(info->durable_end, min_i64(before.durable_end, info->log_end)),
                                        .high_watermark = info->high_watermark};
    /* In one turn a leader can move its watermark, answer, and lose its office. */
    if (has_led && info->high_watermark > p->watermark) p->watermark = info->high_watermark;
    if (info->role == PARTITION_LEADER) check_leader(checker, partition, &before, replica, info);
    /* Or take it, after a pause, and lose it again. */
    if (info->high_watermark > p->watermark && is_on_all_members(p, info->high_watermark - 1)) p->watermark = info->high_watermark;
    if (info->high_watermark > p->watermark) {
        verdict_fail(checker->verdict, "Q-HW", "partition %u: node %u has the high watermark %lld; no leader had one above %lld", partition,
                     checker->current_node, (long long)info->high_watermark, (long long)p->watermark);
    }
    const struct image_partition *state = committed_state(checker, partition);
    if (state) check_candidates(checker, partition, state);
}

/* Where the committed metadata has last said that the object store ends. */
static int64_t stored_end_of(struct checker *checker, uint32_t partition)
{
    int32_t index = 0;
    const struct image_topic *topic = topic_of(checker, partition, &index);
    int64_t *end = &checker->partitions[partition].stored_end;
    if (topic) *end = max_i64(*end, image_tier_get(checker->newest, topic->id, index)->end);
    return *end;
}

/* Q-POLICY. What a leader commits while it knows that the topic wants flushes is promised one. */
static void note_promise(struct checker *checker, uint32_t partition, const struct replica_info *info, struct uuid topic_id, int32_t index)
{
    struct checker_partition *p = &checker->partitions[partition];
    int64_t *before = &p->led_watermarks[checker->current_node];
    const struct replica *replica = NULL;
    for (uint32_t i = 0; !replica && i < checker->current.shard_count; i++)
        replica = replica_find(checker->current.replicas[i], topic_id, index);
    bool is_leader = replica && info->role == PARTITION_LEADER && history_counts(checker->history, partition, info->leader_epoch);
    enum flush_rule wanted = is_leader ? replica->settings->flush_rule : FLUSH_OS;
    bool is_promising = wanted == FLUSH_FSYNC || (wanted == FLUSH_BY_NODE && !checker->counts_memory);
    if (is_promising && info->high_watermark > *before) p->promised_end = max_i64(p->promised_end, info->high_watermark);
    if (is_leader) p->watermark = max_i64(p->watermark, info->high_watermark);
    *before = is_promising ? info->high_watermark : INT64_MAX;
}

static void look_at_one(void *context, struct uuid topic_id, int32_t index, const struct replica_info *info)
{
    struct checker *checker = context;
    for (uint32_t t = 0; t < checker->workload->topic_count; t++) {
        const struct workload_topic *topic = &checker->workload->topics[t];
        /* What is being deleted goes in the turn in which it may still have advanced. */
        if (!uuid_equal(topic->id, topic_id) || topic->is_deleted) continue;
        checker->present |= 1u << (topic->first + (uint32_t)index);
        struct replica_info seen = *info;
        if (checker->counts_memory) seen.durable_end = info->log_end;
        if (topic->retention_ms) allow_expiry(checker, topic->first + (uint32_t)index, &seen, topic->retention_ms);
        /* A replica of a node that stops has forgotten the store, and serves nobody. A follower with old metadata may not know of the
         * store yet, and sends consumers of older records back to the leader. Both may lack only what the store has. */
        bool is_only_local = info->role == PARTITION_IDLE || (info->role == PARTITION_FOLLOWER && info->log_start == info->local_start);
        if (topic->is_tiered && is_only_local && info->log_start <= stored_end_of(checker, topic->first + (uint32_t)index))
            seen.log_start = min_i64(info->log_start, checker->history->partitions[topic->first + (uint32_t)index].trim_asked);
        if (topic->loses_only_unflushed) note_promise(checker, topic->first + (uint32_t)index, info, topic_id, index);
        if (topic->is_unclean)
            trace_replica(checker, topic->first + (uint32_t)index, info);
        else
            look_at_replica(checker, topic->first + (uint32_t)index, &seen);
    }
}

/* Q-ACKS1. Without any leader in between, the only copy of a record may have been in the old leader's page cache. */
static bool may_have_lost_acks_one(struct checker *checker, uint32_t partition, const struct image_partition *state)
{
    const struct checker_partition *p = &checker->partitions[partition];
    if (!workload_topic_of(checker->workload, partition)->has_acks_one) return false;
    if (p->leader == NO_LEADER || !node_ids_contain(image_replicas(state), p->leader)) return true;
    bool is_missed = state->leader_epoch > p->leader_epoch + 1;
    /* Kafka, too, obeys an election that an admin asks for. */
    bool is_asked_for =
        state->leader == image_replicas(state).ids[0] && sim_now_us(checker->workload->sim) < checker->workload->elects_until_us;
    bool may_lose =
        is_missed || (state->leader != p->leader && p->may_lose_acks_one && (!checker->workload->keeps_leaders || is_asked_for));
    checker->lossless_changes += !may_lose && state->leader != p->leader;
    return may_lose;
}

static bool has_elr_kept_a_cache(const struct checker *checker, const struct checker_partition *p)
{
    for (uint32_t n = 0; n < checker->node_count; n++)
        if ((p->counted_on >> n & 1) && p->uncached_until[n] == 0) return true;
    return false;
}

/* Q-POLICY. Once the metadata no longer expects a loss, all that was committed counts as flushed. Nodes that do not flush promise nothing.
 */
static void see_flush_rule(struct checker *checker, uint32_t partition, const struct image_partition *state)
{
    struct checker_partition *p = &checker->partitions[partition];
    bool is_by_node = state->flush_rule == FLUSH_BY_NODE;
    if (state->recovering && state->leader != NO_LEADER && state->unclean_epoch > p->leader_epoch) {
        bool keeps_all = !is_by_node && has_elr_kept_a_cache(checker, p);
        checker->kept_caches += keeps_all;
        checker->lost_caches += !keeps_all;
        if (!keeps_all) history_forget(checker->history, partition, state->leader_epoch, p->watermark = p->promised_end);
    }
    if (!flush_rule_risks_records((enum flush_rule)state->flush_rule))
        p->promised_end = is_by_node && checker->counts_memory ? 0 : p->watermark;
    struct node_ids isr = image_isr(state);
    for (const int32_t *id = isr.ids; id < isr.ids + isr.count; id++)
        if (checker->nodes[*id].broker_epoch >= p->uncached_until[*id]) p->uncached_until[*id] = 0;
}

/* Records that any leader may lose say nothing: only the history knows what was acknowledged since. */
static void see_unclean_election(struct checker *checker, uint32_t partition, const struct image_partition *state)
{
    const struct checker_partition *p = &checker->partitions[partition];
    if (state->leader == NO_LEADER || state->leader_epoch == p->leader_epoch) return;
    bool is_clean = !state->recovering && (p->counted_on >> state->leader & 1) && !checker->workload->may_lose_records;
    if (is_clean && !may_have_lost_acks_one(checker, partition, state)) return;
    checker->unclean_elections++;
    history_forget(checker->history, partition, state->leader_epoch, 0);
}

/* Recovery has cut this log at a flipped bit. As after a wipe, the replica owes nothing until its node has registered again. */
static void excuse_rotten_log(struct checker *checker, const struct topic_id_partition *target)
{
    struct checker_node *node = &checker->nodes[checker->current_node];
    for (uint32_t t = 0; t < checker->workload->topic_count; t++) {
        const struct workload_topic *topic = &checker->workload->topics[t];
        if (!uuid_equal(topic->id, target->topic_id)) continue;
        struct checker_replica *replica = &checker->partitions[topic->first + (uint32_t)target->partition].replicas[checker->current_node];
        if (replica->is_seen || !replica->is_known) continue;
        *replica = (struct checker_replica){.owes_nothing = true, .moved_before = replica->moved_before};
        node->lost_epoch = node->broker_epoch;
    }
}

/* L-TORN. */
static void check_recovery(struct checker *checker, const struct replica_manager *replicas)
{
    struct checker_node *node = &checker->nodes[checker->current_node];
    size_t count = replicas->disks->damaged_count;
    for (size_t i = 0; node->has_rot && i < replicas->disks->dir_count; i++)
        node->lost_claims |= replicas->disks->dirs[i]->meta.broker_epoch < 0 && replicas->disks->dirs[i]->meta.has_inventory;
    for (size_t i = 0; i < count; i++) excuse_rotten_log(checker, &replicas->disks->damaged[i]);
    if (count > 0 && !node->has_rot)
        verdict_fail(checker->verdict, "L-TORN", "node %u calls %zu logs damaged that only a power cut has seen", checker->current_node,
                     count);
}

/* A replica that is deleted while its node runs, to begin anew or because it was moved, holds nothing any more. */
static void see_absent(struct checker *checker, uint32_t partition)
{
    struct checker_replica *replica = &checker->partitions[partition].replicas[checker->current_node];
    if (!replica->is_seen || (checker->present >> partition & 1)) return;
    *replica = (struct checker_replica){.owes_nothing = replica->owes_nothing, .moved_before = replica->moved_before};
    const struct image_partition *state = committed_state(checker, partition);
    if (state) check_candidates(checker, partition, state);
}

void checker_look_at_replicas(struct checker *checker)
{
    checker->present = 0;
    for (uint32_t i = 0; i < checker->current.shard_count; i++) {
        check_recovery(checker, checker->current.replicas[i]);
        replica_manager_each(checker->current.replicas[i], look_at_one, checker);
    }
    undeletes_each_kept(&checker->current, look_at_one, checker);
    for (uint32_t partition = 0; partition < checker->workload->partition_count; partition++) see_absent(checker, partition);
}

/* What was moved elsewhere is deleted; should it come back it begins anew. */
static void forget_moved(struct checker *checker, struct checker_partition *p, const struct image_partition *state)
{
    for (uint32_t n = 0; n < checker->node_count; n++) {
        if (node_ids_contain(image_replicas(state), (int32_t)n)) continue;
        p->replicas[n] = (struct checker_replica){.owes_nothing = p->replicas[n].owes_nothing, .moved_before = state->partition_epoch + 1};
    }
}

/* ---- committed metadata -------------------------------------------------------------------------------------------- */

void checker_look_at_truth(struct checker *checker)
{
    for (uint32_t n = 0; n < checker->node_count; n++) {
        const struct image_broker *broker = image_broker_get(checker->newest, (int32_t)n);
        if (broker) checker->nodes[n].broker_epoch = broker->epoch;
    }
    for (uint32_t partition = 0; partition < checker->workload->partition_count; partition++) {
        const struct image_partition *state = committed_state(checker, partition);
        struct checker_partition *p = &checker->partitions[partition];
        if (!state) continue;
        if (p->is_known && state->partition_epoch == p->partition_epoch) continue;
        p->is_known = true;
        if (state->leader_epoch < p->leader_epoch || state->partition_epoch < p->partition_epoch)
            verdict_fail(checker->verdict, "P-PE", "partition %u went back from epochs (%d, %d) to (%d, %d)", partition, p->leader_epoch,
                         p->partition_epoch, state->leader_epoch, state->partition_epoch);
        bool is_unclean = workload_topic_of(checker->workload, partition)->is_unclean;
        if (workload_topic_of(checker->workload, partition)->loses_only_unflushed)
            see_flush_rule(checker, partition, state);
        else if (is_unclean)
            see_unclean_election(checker, partition, state);
        p->leader = state->leader;
        p->leader_epoch = state->leader_epoch;
        p->partition_epoch = state->partition_epoch;
        p->may_lose_acks_one = state->leader_acks != LEADER_ACKS_OFF;
        p->counted_on = 0;
        for (uint32_t n = 0; n < checker->node_count; n++) p->counted_on |= (uint32_t)is_counted_on(state, n) << n;
        forget_moved(checker, p, state);
        trace_state(checker, partition, state);
        if (!is_unclean) check_candidates(checker, partition, state);
    }
}

bool checker_is_leader(const struct checker *checker, uint32_t partition, int32_t node, int32_t leader_epoch)
{
    const struct checker_partition *p = &checker->partitions[partition];
    return p->is_known && p->leader == node && p->leader_epoch == leader_epoch;
}

void checker_acked(struct checker *checker, uint32_t partition, int64_t offset)
{
    struct checker_partition *p = &checker->partitions[partition];
    if (workload_topic_of(checker->workload, partition)->is_unclean) return;
    if (offset >= p->watermark && is_on_all_members(p, offset)) p->watermark = offset + 1;
    if (offset < p->watermark) return;
    verdict_fail(checker->verdict, "Q-ACK", "partition %u: offset %lld was acknowledged; no leader had a high watermark above %lld",
                 partition, (long long)offset, (long long)p->watermark);
}
