/* One replica of one partition. See partition.h.
 *
 * Invariants. partition_invariants() checks P1, P3 and P4 after every step, partition_step() P5. In brackets: the rule of
 * tests/INVARIANTS.md.
 *  P1  log_start <= high_watermark <= log_end; log_start <= durable_end <= log_end.
 *  P2  The leader's high watermark moves only when the committed ISR has min.insync.replicas members. Then it moves at most to
 *      the least offset up to which every member of the maximal ISR holds the log. It never moves back. A follower's moves
 *      back only with the end of its log, when that is truncated (Q-HW).
 *  P3  A produce waits only at a leader, for an offset above the high watermark. It is acknowledged only in the leader epoch
 *      of its append, or in the next ones if this node has led without a break (Q-ACK).
 *  P4  ISR and proposal are subsets of the replicas; only a leader proposes; the leader is in its ISR.
 *  P5  Leader epoch and partition epoch never decrease.
 *  P6  A follower's fetch counts as progress only if its log matches ours up to there, if it comes from the registered
 *      incarnation of the broker, and if it names our leader epoch (Q-MATCH).
 *  P7  A follower fetches only when its appends and truncations are durable (Q-TRUNC).
 *  P8  While the committed or the proposed leader_acks is OFF, every member of the maximal ISR holds all that this leader has
 *      acknowledged (Q-ACKS1).
 *  P9  Every member of the ISR and the ELR has flushed each committed record that is part of a transaction, or was committed under another
 *      rule than FLUSH_OS by nodes that flush. A leader proposes to end FLUSH_PENDING only when they have flushed all (Q-POLICY).
 *
 *                    leader is another            leader is this node
 *        +--------+ ------------------> +----------+ ------------> +--------+
 *        |  IDLE  |                     | FOLLOWER | <------------ | LEADER |
 *        +--------+ <------------------ +----------+               +--------+
 *             ^       no leader known                                   |
 *             +---------------------------------------------------------+        any --- directory failed ---> OFFLINE
 *
 *   event           IDLE            FOLLOWER                 LEADER                            function
 *   ASSIGNED        role by leader_id; a new leader epoch starts the role anew                on_assigned
 *   CONFIGURED      remember        remember                 watermark, waiters                on_configured
 *   APPENDED        -               log_end                  log_end, watermark (policy os)    on_appended
 *   FLUSHED         durable_end     durable_end              durable_end, watermark            on_flushed
 *   TRUNCATED       ends, watermark back                     asserts                           on_truncated
 *   TRIMMED         log_start       log_start, watermark up  log_start                         on_trimmed
 *   RESET           all at offset   all at offset            only forward, if empty (a link)   on_reset
 *   FETCHED_BY      -               -                        progress, watermark, ISR joins    on_fetched_by
 *   FETCHED         -               watermark                -                                 on_fetched
 *   WAITING         asserts         asserts                  wait, or complete at once         on_waiting
 *   ISR_ANSWERED    -               -                        await metadata                     on_isr_answered
 *   TICK            -               -                        ISR shrinks, ISR joins            on_tick
 *   DISK_LATE       remember        remember                 gives up its leader acks          on_disk_late
 *   REPORTED        remember        remember                 remember                          on_reported
 *   REMOVED         role IDLE; waiters fail                                                    on_removed
 *   FAILED          role OFFLINE; waiters fail                                                 on_failed
 *
 * In OFFLINE every event is ignored. */
#include "broker/replication/core/partition.h"

#include "common/array.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#define PROPOSE_AGAIN_US 500000 /* pause after a refusal: longer than our metadata needs to catch up, far shorter than lag_max_us */
#define JOIN_WITHIN_US   1000000 /* after the flush that a follower makes for that under FLUSH_OS */
#define ACKS_IDLE_LAGS   10     /* leader acks are given up after so many times lag_max_us without acks=1: five minutes by default */

const char *partition_role_name(enum partition_role role)
{
    static const char *const names[] = {"idle", "leader", "follower", "offline"};
    ASSERT((size_t)role < ARRAY_COUNT(names));
    return names[role];
}

/* ---- questions ---- */

int32_t partition_find(const struct partition *p, int32_t broker_id)
{
    for (size_t i = 0; i < p->replica_count; i++)
        if (p->replicas[i].id == broker_id) return (int32_t)i;
    return -1;
}

isr_set partition_maximal_isr(const struct partition *p)
{
    return isr_maximal(p->isr, p->proposal_state == PROPOSAL_NONE ? 0 : p->proposal.isr);
}

bool partition_counts_unflushed(const struct partition *p)
{
    return p->flush_rule == FLUSH_BY_NODE ? p->settings->counts_unflushed : p->flush_rule == FLUSH_OS;
}

static int64_t counted_end(const struct partition *p)
{
    if (!partition_counts_unflushed(p)) return p->durable_end;
    return p->flush_rule == FLUSH_OS ? min_i64(p->allowed_end, p->cached_end) : p->allowed_end;
}

int64_t partition_held_end(const struct partition *p) { return MUTANT("hw_ignores_own_flush") ? p->log_end : counted_end(p); }

/* The topic asks for flushes that the followers do not make yet, so nothing is committed until the new rule is. */
static bool awaits_stricter_rule(const struct partition *p)
{
    return partition_counts_unflushed(p) && flush_rule_next(p->flush_rule, p->wanted_flush_rule) == FLUSH_PENDING &&
           !MUTANT("old_flush_rule_goes_on");
}

static bool can_commit(const struct partition *p) { return isr_count(p->isr) >= isr_effective_minimum(p->min_insync, p->replica_count); }

/* Whether this leader is about to be replaced, so that acks=1 must wait for the followers. Without enough of them it would wait in vain. */
static bool is_giving_way(const struct partition *p)
{
    return (p->leader_acks == LEADER_ACKS_ENDING || p->is_disk_late) && can_commit(p) && isr_count(p->isr) > 1;
}

/* The other replicas that could be elected. Old metadata names all of them, because only the leader adds any. */
static isr_set successors(const struct partition *p)
{
    isr_set set = partition_maximal_isr(p);
    for (size_t i = 0; i < p->replica_count; i++)
        if (p->replicas[i].is_electable) set |= isr_of(i);
    return set & ~isr_of(p->local);
}

/* A leader without new metadata cannot change its ISR, and would not hear of a successor. */
static bool is_stuck_leader(const struct partition *p)
{
    return p->settings->metadata_lag >= METADATA_LATE && p->role == PARTITION_LEADER && successors(p) != 0;
}

/* While a successor is away, acks=1 would wait in vain. The leader then goes on as in Kafka, unless it may have been replaced. */
static bool gives_way_as_stuck(const struct partition *p)
{
    return is_stuck_leader(p) && (p->are_successors_close || p->was_reported) && !MUTANT("stuck_leader_acks_alone");
}

static bool acks_alone(const struct partition *p)
{
    if (p->replica_count == 1 || MUTANT("leader_acks_without_consent")) return true;
    if (is_giving_way(p) || gives_way_as_stuck(p)) return false;
    return p->leader_acks != LEADER_ACKS_OFF && (p->proposal_state == PROPOSAL_NONE || p->proposal.wants_leader_acks);
}

/* How far all other members of the maximal ISR hold the log; INT64_MAX if there are none. */
static int64_t followers_end(const struct partition *p)
{
    int64_t end = INT64_MAX;
    for (size_t i = 0; i < p->replica_count; i++)
        if (i != p->local && isr_has(partition_maximal_isr(p), i)) end = min_i64(end, p->replicas[i].end_offset);
    return end;
}

/* Records below it are on each other replica that could be elected. Below min.insync.replicas that includes the ELR. */
static int64_t replicated_end(const struct partition *p)
{
    int64_t end = can_commit(p) && isr_count(p->isr) > 1 ? max_i64(p->high_watermark, followers_end(p)) : p->high_watermark;
    if (!is_stuck_leader(p)) return end;
    int64_t everywhere = p->log_end;
    for (size_t i = 0; i < p->replica_count; i++)
        if (isr_has(successors(p), i)) everywhere = min_i64(everywhere, p->replicas[i].copied_end);
    return max_i64(end, everywhere);
}

static bool commits_alone(const struct partition *p)
{
    return isr_count(p->isr) == 1 && isr_effective_minimum(p->min_insync, p->replica_count) == 1;
}

bool partition_may_ack_unflushed(const struct partition *p, int64_t end)
{
    return commits_alone(p) && acks_alone(p) && !p->is_disk_late && end > partition_held_end(p) && end <= p->allowed_end;
}

int64_t partition_local_ack_end(const struct partition *p)
{
    if (!acks_alone(p)) return min_i64(replicated_end(p), p->allowed_end);
    if (!commits_alone(p)) return p->allowed_end;
    return awaits_stricter_rule(p) ? p->high_watermark : partition_held_end(p);
}

bool partition_has_unreplicated_acks(const struct partition *p)
{
    return p->role == PARTITION_LEADER && (p->acked_end > replicated_end(p) || (p->leader_acks != LEADER_ACKS_OFF && acks_alone(p)));
}

bool partition_resigns_as_stuck(const struct partition *p)
{
    bool may_have_consent = p->leader_acks != LEADER_ACKS_OFF || (p->proposal_state != PROPOSAL_NONE && p->proposal.wants_leader_acks);
    return p->settings->metadata_lag == METADATA_STUCK && gives_way_as_stuck(p) && may_have_consent && !partition_has_unreplicated_acks(p);
}

int64_t partition_low_watermark(const struct partition *p, int64_t own_start)
{
    ASSERT(own_start <= p->log_start);
    int64_t low = own_start;
    for (size_t i = 0; i < p->replica_count; i++) {
        const struct partition_replica *replica = &p->replicas[i];
        int64_t kept = MUTANT("deletion_overlooks_kept_offsets") ? 0 : replica->kept_offsets;
        if (i != p->local && (replica->is_eligible || replica->is_electable)) low = min_i64(low, replica->log_start - kept);
    }
    return low;
}

bool partition_needs_flush(const struct partition *p)
{
    return p->role != PARTITION_OFFLINE && (p->durable_end < p->log_end || !p->is_truncation_durable);
}

bool partition_wants_flush(const struct partition *p)
{
    return partition_needs_flush(p) && (!partition_counts_unflushed(p) || counted_end(p) < p->log_end);
}

bool partition_can_fetch(const struct partition *p)
{
    if (p->role != PARTITION_FOLLOWER) return false;
    bool counts = p->is_truncation_durable && counted_end(p) == p->log_end;
    return counts || !partition_needs_flush(p) || MUTANT("fetch_before_flush");
}

bool partition_is_vouched_for(const struct partition *p) { return isr_has(p->isr, p->local) || p->replicas[p->local].is_electable; }

int64_t partition_cut_offset(const struct partition *p, int64_t leader_epoch_end, int64_t own_epoch_end)
{
    if (MUTANT("truncate_to_watermark")) return p->high_watermark;
    return max_i64(min_i64(own_epoch_end, leader_epoch_end), p->log_start);
}

static int32_t effective_partition_minimum(const struct partition *p) { return isr_effective_minimum(p->min_insync, p->replica_count); }

enum kafka_error partition_check_leader(const struct partition *p, int32_t leader_epoch)
{
    if (p->role == PARTITION_OFFLINE) return KAFKA_KAFKA_STORAGE_ERROR;
    if (leader_epoch != EPOCH_UNSAID && leader_epoch < p->leader_epoch) return KAFKA_FENCED_LEADER_EPOCH;
    if (leader_epoch > p->leader_epoch) return KAFKA_UNKNOWN_LEADER_EPOCH;
    return p->role == PARTITION_LEADER ? KAFKA_NONE : KAFKA_NOT_LEADER_OR_FOLLOWER;
}

enum kafka_error partition_check_reader(const struct partition *p, int32_t leader_epoch)
{
    enum kafka_error error = partition_check_leader(p, leader_epoch);
    return error == KAFKA_NOT_LEADER_OR_FOLLOWER && p->role == PARTITION_FOLLOWER ? KAFKA_NONE : error;
}

enum kafka_error partition_check_produce(const struct partition *p, int16_t acks)
{
    enum kafka_error error = partition_check_leader(p, -1);
    if (error != KAFKA_NONE) return error;
    if (acks == -1 && isr_count(p->isr) < effective_partition_minimum(p)) return KAFKA_NOT_ENOUGH_REPLICAS;
    return KAFKA_NONE;
}

/* Returns false for a broker that is not registered. Its epoch is stored as -1, and a request without an epoch also carries -1: without
 * this check the two would match. */
static bool is_registered_as(const struct partition_replica *replica, int64_t broker_epoch)
{
    return replica->broker_epoch >= 0 && broker_epoch == replica->broker_epoch;
}

/* A stuck leader lets a follower that has restarted copy its log, so that it can resign without a loss. That commits nothing (P6). */
static bool may_copy(const struct partition *p, const struct partition_replica *replica, int64_t broker_epoch)
{
    return is_registered_as(replica, broker_epoch) || (is_stuck_leader(p) && broker_epoch > replica->broker_epoch);
}

enum kafka_error partition_check_follower(const struct partition *p, int32_t replica_id, int64_t broker_epoch, int32_t leader_epoch)
{
    enum kafka_error error = partition_check_leader(p, leader_epoch);
    if (error != KAFKA_NONE) return error;
    int32_t at = partition_find(p, replica_id);
    /* A follower that names our leader epoch may know of an assignment that has not come here yet. One that names no epoch may itself be
     * the one that is behind. Both errors make it ask again. */
    if (at < 0 || (size_t)at == p->local) return leader_epoch == EPOCH_UNSAID ? KAFKA_NOT_LEADER_OR_FOLLOWER : KAFKA_UNKNOWN_LEADER_EPOCH;
    return may_copy(p, &p->replicas[at], broker_epoch) ? KAFKA_NONE : KAFKA_NOT_LEADER_OR_FOLLOWER;
}

/* ---- the high watermark ---- */

static void collect_ends(const struct partition *p, int64_t ends[static REPLICAS_MAX])
{
    for (size_t i = 0; i < p->replica_count; i++) ends[i] = i == p->local ? partition_held_end(p) : p->replicas[i].end_offset;
}

/* To be called whenever partition_local_ack_end() may have grown. */
static void complete_local_waiters(struct partition *p, struct partition_actions *actions)
{
    if (purgatory_is_empty(&p->flushes)) return;
    int64_t end = partition_local_ack_end(p);
    if (!acks_alone(p))
        p->acked_end = max_i64(p->acked_end, end);
    else if (p->leader_acks != LEADER_ACKS_OFF)
        p->acked_end = p->allowed_end; /* not `end`, which a batch that precedes its flush passes */
    purgatory_complete(&p->flushes, end, &actions->completed);
}

/* Leader: moves the high watermark up if it may. To be called whenever a replica has made progress or the ISR has changed. */
static void advance_watermark(struct partition *p, struct partition_actions *actions)
{
    ASSERT(p->role == PARTITION_LEADER);
    if (awaits_stricter_rule(p)) return;
    int64_t ends[REPLICAS_MAX] NOT_ZEROED;
    collect_ends(p, ends);
    struct isr_watermark_input input = {
        .ends = ends,
        .count = p->replica_count,
        .committed = p->isr,
        .proposed = p->proposal_state == PROPOSAL_NONE || MUTANT("hw_of_committed_isr") ? 0 : p->proposal.isr,
        .min_insync = p->min_insync,
        .high_watermark = p->high_watermark,
    };
    int64_t watermark = isr_high_watermark(&input);
    if (watermark == p->high_watermark) return;
    ASSERT(watermark > p->high_watermark);
    ASSERT(watermark <= partition_held_end(p));
    p->high_watermark = watermark;
    actions->changed |= PARTITION_WATERMARK_MOVED;
    purgatory_complete(&p->produce, watermark, &actions->completed);
    complete_local_waiters(p, actions);
}

/* With fewer than min.insync.replicas members in the ISR the high watermark stands still. So waiting requests fail now, not by timeout. */
static void fail_waiters_below_minimum(struct partition *p, struct partition_actions *actions)
{
    if (isr_count(p->isr) < effective_partition_minimum(p))
        purgatory_fail(&p->produce, KAFKA_NOT_ENOUGH_REPLICAS_AFTER_APPEND, &actions->completed);
}

/* ---- the in-sync set ---- */

static void propose_with_rule(struct partition *p, isr_set isr, bool wants_leader_acks, enum flush_rule rule,
                              struct partition_actions *actions)
{
    ASSERT(p->proposal_state == PROPOSAL_NONE);
    ASSERT(isr_has(isr, p->local));
    p->proposal = (struct isr_proposal){.leader_epoch = p->leader_epoch,
                                        .partition_epoch = p->partition_epoch,
                                        .isr = isr,
                                        .wants_leader_acks = wants_leader_acks,
                                        .flush_rule = rule};
    p->proposal_state = PROPOSAL_SENT;
    if (isr_contains(p->isr, isr) && MUTANT("isr_shrink_without_cas")) p->isr = isr;
    actions->propose = true;
    actions->proposal = p->proposal;
}

static void propose_partition(struct partition *p, isr_set isr, bool wants_leader_acks, struct partition_actions *actions)
{
    propose_with_rule(p, isr, wants_leader_acks, p->flush_rule, actions);
}

/* P9. FLUSH_PENDING began with a leader epoch, so each fetch in this one says what is durable. A smaller ISR would have an ELR beside it.
 */
static bool has_isr_flushed(const struct partition *p)
{
    return (can_commit(p) && min_i64(p->durable_end, followers_end(p)) >= p->epoch_start) || MUTANT("fsync_counts_at_once");
}

static void propose_flush_rule(struct partition *p, int64_t now_us, struct partition_actions *actions)
{
    if (p->flush_rule == p->wanted_flush_rule || p->proposal_state != PROPOSAL_NONE || now_us < p->propose_after_us) return;
    enum flush_rule next = flush_rule_next(p->flush_rule, p->wanted_flush_rule);
    if (p->flush_rule == FLUSH_PENDING && next != FLUSH_OS && !has_isr_flushed(p)) return;
    propose_with_rule(p, p->isr, p->leader_acks != LEADER_ACKS_OFF, next, actions);
}

static bool may_join(const struct partition *p, size_t i)
{
    const struct partition_replica *replica = &p->replicas[i];
    if (isr_has(p->isr, i) || i == p->local) return false;
    if (!replica->is_eligible || replica->is_ousted || replica->is_full) return false;
    if (replica->is_stalled && isr_count(p->isr) >= demotion_isr_floor(effective_partition_minimum(p))) return false;
    if (p->leader_acks == LEADER_ACKS_OFF && replica->end_offset < p->acked_end) return false; /* P8 */
    if (replica->fetched_epoch != replica->broker_epoch && !MUTANT("join_of_old_incarnation")) return false;
    /* As leader it would bring back records that DeleteRecords has called deleted. */
    if (replica->log_start < p->log_start && !MUTANT("join_below_log_start")) return false;
    /* Both are needed. While the high watermark is still below epoch_start, a replica may have reached it and lack committed records of the
     * earlier epoch; as leader it would lose them. */
    return replica->end_offset >= p->high_watermark && (replica->end_offset >= p->epoch_start || MUTANT("join_before_epoch_start"));
}

static void propose_joins(struct partition *p, int64_t now_us, struct partition_actions *actions)
{
    if (p->proposal_state != PROPOSAL_NONE || now_us < p->propose_after_us) return;
    isr_set isr = p->isr;
    for (size_t i = 0; i < p->replica_count; i++)
        if (may_join(p, i)) isr |= isr_of(i);
    if (isr != p->isr) propose_partition(p, isr, p->leader_acks != LEADER_ACKS_OFF, actions);
}

static bool is_lagging(const struct partition *p, size_t i, int64_t now_us)
{
    const struct partition_replica *replica = &p->replicas[i];
    if (i == p->local || replica->end_offset == p->log_end) return false;
    if (replica->is_full) return true; /* it cannot catch up, and acknowledgements would wait for it */
    return now_us - replica->caught_up_us > p->settings->lag_max_us;
}

static void propose_leaves(struct partition *p, int64_t now_us, struct partition_actions *actions)
{
    if (p->proposal_state != PROPOSAL_NONE) return;
    isr_set isr = p->isr;
    for (size_t i = 0; i < p->replica_count; i++)
        if (isr_has(isr, i) && is_lagging(p, i, now_us)) isr &= ~isr_of(i);
    if (isr != p->isr) propose_partition(p, isr, p->leader_acks != LEADER_ACKS_OFF, actions);
}

/* Leader: asks for the consent when a batch waits for it, and gives it up when it is in the way or unused (P8). */
static void propose_leader_acks(struct partition *p, int64_t now_us, struct partition_actions *actions)
{
    if (p->proposal_state != PROPOSAL_NONE) return;
    if (p->leader_acks == LEADER_ACKS_OFF) {
        if (!purgatory_is_empty(&p->flushes) && p->replica_count > 1 && !is_giving_way(p)) propose_partition(p, p->isr, true, actions);
        return;
    }
    bool is_unused = (now_us - p->acks_wanted_us) / ACKS_IDLE_LAGS > p->settings->lag_max_us;
    if (!is_unused && !is_giving_way(p)) return;
    if (p->acked_end <= replicated_end(p) || MUTANT("leader_acks_end_early")) propose_partition(p, p->isr, false, actions);
}

/* Takes a committed ISR from the metadata, which ends any proposal. */
static void commit_isr(struct partition *p, isr_set isr, int32_t partition_epoch, struct partition_actions *actions)
{
    ASSERT(partition_epoch >= p->partition_epoch);
    p->proposal_state = PROPOSAL_NONE;
    p->partition_epoch = partition_epoch;
    p->isr = isr;
    actions->changed |= PARTITION_ISR_CHANGED;
}

/* ---- roles ---- */

static void leave_partition_office(struct partition *p, enum kafka_error error, struct partition_actions *actions)
{
    if (MUTANT("fenced_leader_acks")) purgatory_complete(&p->produce, INT64_MAX, &actions->completed);
    purgatory_fail(&p->produce, error, &actions->completed);
    purgatory_fail(&p->flushes, error, &actions->completed);
    p->proposal_state = PROPOSAL_NONE;
    p->propose_after_us = p->acked_end = 0;
    actions->changed |= PARTITION_ROLE_CHANGED;
}

static void forget_progress(struct partition *p, int64_t now_us)
{
    for (size_t i = 0; i < p->replica_count; i++) {
        struct partition_replica *replica = &p->replicas[i];
        replica->is_ousted = replica->is_full = false;
        replica->end_offset = ISR_OFFSET_UNKNOWN;
        replica->fetched_epoch = -1;
        replica->caught_up_us = replica->fetched_us = now_us;
        replica->leader_end_then = INT64_MAX;
        replica->log_start = -1;
        replica->kept_offsets = replica->copied_end = 0;
    }
}

static void become_leader(struct partition *p, int64_t now_us, struct partition_actions *actions)
{
    p->role = PARTITION_LEADER;
    p->epoch_start = p->log_end;
    if (p->leader_acks != LEADER_ACKS_OFF) p->acked_end = p->allowed_end;
    forget_progress(p, now_us);
    advance_watermark(p, actions);
}

static void become_follower(struct partition *p)
{
    ASSERT(purgatory_is_empty(&p->produce));
    p->role = PARTITION_FOLLOWER;
    p->joins_until_us = 0;
    p->epoch_start = 0;
}

static void become_idle(struct partition *p)
{
    ASSERT(purgatory_is_empty(&p->produce));
    p->role = PARTITION_IDLE;
    p->epoch_start = 0;
}

/* Whether this node goes on leading in a new leader epoch. That happens when a replica was removed (rule E5 in
 * controller/control/partition_edit.h). If another node had led in between, the epoch would have grown by more than one. */
static bool stays_in_office(const struct partition *p, const struct partition_assignment *a)
{
    return p->role == PARTITION_LEADER && a->leader_id == p->leader_id && a->leader_epoch == p->leader_epoch + 1;
}

/* The same leader goes on with the same log in a new epoch, so produce requests go on waiting. */
static void renew_office(struct partition *p, int32_t leader_epoch, struct partition_actions *actions)
{
    purgatory_renew(&p->produce, leader_epoch);
    purgatory_renew(&p->flushes, leader_epoch);
    p->propose_after_us = 0;
    actions->changed |= PARTITION_ROLE_CHANGED;
}

static void take_role(struct partition *p, const struct partition_assignment *a, int64_t now_us, struct partition_actions *actions)
{
    ASSERT(p->proposal_state == PROPOSAL_NONE); /* commit_isr() has ended it */
    if (stays_in_office(p, a))
        renew_office(p, a->leader_epoch, actions);
    else
        leave_partition_office(p, KAFKA_NOT_LEADER_OR_FOLLOWER, actions);
    p->leader_id = a->leader_id;
    p->leader_epoch = a->leader_epoch;
    if (a->leader_id < 0)
        become_idle(p);
    else if (a->leader_id == p->settings->local_id)
        become_leader(p, now_us, actions);
    else
        become_follower(p);
}

static bool is_partition_listed(const int32_t *ids, size_t count, int32_t id)
{
    for (size_t i = 0; i < count; i++)
        if (ids[i] == id) return true;
    return false;
}

/* Whether the broker itself has reported that it lost this replica, because its log directory failed (KIP-112). The replica has then left
 * the ISR though we did not propose that and the broker is not fenced. It must not join again by the progress that we remember: only a new
 * fetch clears this.
 *
 * A fence may look the same for a moment: its records may come in several batches, those of the partitions first. Then is_ousted is cleared
 * when the broker is unfenced. A demotion looks the same, too, and its end clears it. */
static bool is_ousted(const struct partition *p, size_t i, const struct partition_member *member, const struct partition_assignment *a)
{
    const struct partition_replica *before = &p->replicas[i];
    bool is_back = member->is_eligible && (!before->is_eligible || (before->is_stalled && !member->is_stalled));
    if (before->is_ousted) return !is_back;
    if (!before->is_eligible || !member->is_eligible || !isr_has(p->isr, i)) return false;
    bool is_ours = p->proposal_state != PROPOSAL_NONE && !isr_has(p->proposal.isr, i);
    return !is_ours && !is_partition_listed(a->isr, a->isr_count, member->id);
}

/* Takes the new list of replicas, and keeps the progress of those that were in the old one. */
static void take_replicas(struct partition *p, const struct partition_assignment *a, int64_t now_us)
{
    ASSERT(a->member_count > 0 && a->member_count <= REPLICAS_MAX);
    bool is_same_list = a->member_count == p->replica_count;
    for (size_t i = 0; is_same_list && i < a->member_count; i++) is_same_list = a->members[i].id == p->replicas[i].id;
    struct partition_replica *replicas = is_same_list ? p->replicas : mem_calloc(a->member_count, sizeof *replicas);
    p->local = SIZE_MAX;
    for (size_t i = 0; i < a->member_count; i++) {
        const struct partition_member *member = &a->members[i];
        int32_t old = partition_find(p, member->id);
        if (old >= 0)
            replicas[i] = p->replicas[old];
        else
            replicas[i] = (struct partition_replica){.id = member->id,
                                                     .end_offset = ISR_OFFSET_UNKNOWN,
                                                     .fetched_epoch = -1,
                                                     .caught_up_us = now_us,
                                                     .leader_end_then = INT64_MAX,
                                                     .log_start = -1};
        replicas[i].is_ousted = old >= 0 && is_ousted(p, (size_t)old, member, a);
        replicas[i].is_eligible = member->is_eligible;
        replicas[i].is_electable = member->is_electable;
        replicas[i].is_stalled = member->is_stalled;
        replicas[i].broker_epoch = member->broker_epoch;
        if (member->id == p->settings->local_id) p->local = i;
    }
    ASSERT(p->local != SIZE_MAX);
    if (!is_same_list) mem_free(p->replicas);
    p->replicas = replicas;
    p->replica_count = a->member_count;
}

static isr_set isr_of_ids(const struct partition *p, const int32_t *ids, size_t count)
{
    isr_set isr = 0;
    for (size_t i = 0; i < count; i++) {
        int32_t at = partition_find(p, ids[i]);
        ASSERT(at >= 0);
        isr |= isr_of((size_t)at);
    }
    return isr;
}

/* ---- events ---- */

/* To be called when an end of the log or flush.messages has changed. */
static void move_allowed_end(struct partition *p, struct partition_actions *actions)
{
    p->promised_end = min_i64(p->promised_end, p->log_end);
    p->cached_end = p->durable_end >= p->promised_end ? p->log_end : max_i64(min_i64(p->cached_end, p->log_end), p->durable_end);
    bool is_met = p->flush_messages == 0 || p->log_end - p->durable_end < p->flush_messages || MUTANT("flush_messages_is_ignored");
    p->allowed_end = is_met ? p->log_end : max_i64(min_i64(p->allowed_end, p->log_end), p->durable_end);
    complete_local_waiters(p, actions);
}

static void on_assigned(struct partition *p, const struct partition_event *event, struct partition_actions *actions)
{
    const struct partition_assignment *a = &event->assigned;
    /* The assignment is older than the one that we have. */
    if (a->leader_epoch < p->leader_epoch || a->partition_epoch < p->partition_epoch) return;
    bool is_newer = a->partition_epoch > p->partition_epoch;
    bool is_new_role = a->leader_epoch > p->leader_epoch || a->leader_id != p->leader_id;
    ASSERT_IMPLIES(is_new_role, is_newer);
    ASSERT_IMPLIES(!is_newer, a->member_count == p->replica_count);
    take_replicas(p, a, event->now_us);
    p->leader_acks = a->leader_acks;
    p->flush_rule = a->flush_rule;
    if (is_newer) commit_isr(p, isr_of_ids(p, a->isr, a->isr_count), a->partition_epoch, actions);
    if (is_new_role) take_role(p, a, event->now_us, actions);
    if (p->role != PARTITION_LEADER) return;
    advance_watermark(p, actions);
    complete_local_waiters(p, actions);
    fail_waiters_below_minimum(p, actions);
    propose_flush_rule(p, event->now_us, actions);
    propose_leader_acks(p, event->now_us, actions);
    propose_joins(p, event->now_us, actions);
}

static void on_configured(struct partition *p, const struct partition_event *event, struct partition_actions *actions)
{
    ASSERT(event->configured.min_insync > 0);
    p->min_insync = event->configured.min_insync;
    p->flush_messages = event->configured.flush_messages;
    p->wanted_flush_rule = event->configured.flush_rule;
    move_allowed_end(p, actions);
    if (p->role != PARTITION_LEADER) return;
    advance_watermark(p, actions);
    fail_waiters_below_minimum(p, actions);
    propose_flush_rule(p, event->now_us, actions);
}

/* Followers do not fetch from a partition that has no new records. So those that hold everything have been caught up until this append. */
static void note_end_of_idleness(struct partition *p, int64_t now_us)
{
    for (size_t i = 0; i < p->replica_count; i++)
        if (p->replicas[i].end_offset == p->log_end) p->replicas[i].caught_up_us = now_us;
}

/* P9. Records of earlier leader epochs may have been committed under another rule. A member of the ISR has flushed those already. */
static bool is_flush_promised(const struct partition *p, const struct partition_event *event)
{
    if (p->flush_rule != FLUSH_OS || (event->log.has_transaction && !MUTANT("os_transaction_is_not_flushed"))) return true;
    return event->log.has_older_epoch && !isr_has(p->isr, p->local) && !MUTANT("os_follower_flushes_no_history");
}

static void on_partition_appended(struct partition *p, const struct partition_event *event, struct partition_actions *actions)
{
    ASSERT(p->role == PARTITION_LEADER || p->role == PARTITION_FOLLOWER);
    ASSERT(event->log.offset >= p->log_end);
    note_end_of_idleness(p, event->now_us);
    p->log_end = event->log.offset;
    if (is_flush_promised(p, event)) p->promised_end = p->log_end;
    move_allowed_end(p, actions);
    actions->changed |= PARTITION_END_MOVED;
    if (p->role == PARTITION_LEADER && partition_counts_unflushed(p)) advance_watermark(p, actions);
}

static void on_flushed(struct partition *p, const struct partition_event *event, struct partition_actions *actions)
{
    /* The log was truncated after the flush began: what the flush wrote may not be what the log has now. */
    if (event->log.truncations != p->truncations && !MUTANT("stale_flush_counts")) return;
    p->is_truncation_durable = true;
    p->durable_end = max_i64(p->durable_end, min_i64(event->log.offset, p->log_end));
    if (p->joins_until_us == INT64_MAX && p->durable_end >= p->promised_end) p->joins_until_us = event->now_us + JOIN_WITHIN_US;
    move_allowed_end(p, actions);
    if (p->role != PARTITION_LEADER) return;
    advance_watermark(p, actions);
    propose_flush_rule(p, event->now_us, actions);
}

static void on_truncated(struct partition *p, const struct partition_event *event, struct partition_actions *actions)
{
    ASSERT(p->role != PARTITION_LEADER);
    ASSERT(event->log.offset >= p->log_start && event->log.offset <= p->log_end);
    p->log_end = event->log.offset;
    p->durable_end = min_i64(p->durable_end, p->log_end);
    move_allowed_end(p, actions);
    p->truncations++;
    p->is_truncation_durable = false;
    p->high_watermark = min_i64(p->high_watermark, p->log_end);
    actions->changed |= PARTITION_END_MOVED;
}

static void on_trimmed(struct partition *p, const struct partition_event *event, struct partition_actions *actions)
{
    ASSERT(event->log.offset >= p->log_start && event->log.offset <= p->log_end);
    ASSERT_IMPLIES(p->role == PARTITION_LEADER, event->log.offset <= p->high_watermark);
    /* durable_end moves up with the start, so it must not pass what this node holds: the replica would claim records that were never
     * flushed. */
    ASSERT(event->log.offset <= partition_held_end(p));
    p->log_start = event->log.offset;
    p->high_watermark = max_i64(p->high_watermark, p->log_start);
    p->durable_end = max_i64(p->durable_end, p->log_start);
    move_allowed_end(p, actions);
    actions->changed |= PARTITION_START_MOVED;
}

static void on_reset(struct partition *p, const struct partition_event *event, struct partition_actions *actions)
{
    ASSERT(p->role != PARTITION_LEADER || (p->log_start == p->log_end && event->log.offset > p->log_end));
    p->log_start = p->log_end = p->durable_end = p->allowed_end = p->high_watermark = event->log.offset;
    p->promised_end = p->cached_end = event->log.offset;
    p->truncations++;
    p->is_truncation_durable = false;
    actions->changed |= PARTITION_END_MOVED | PARTITION_START_MOVED;
}

/* Notes a follower's progress. It is caught up now if it holds everything that we hold. It was caught up at its previous fetch if it now
 * holds everything that we held then. */
static void note_partition_progress(struct partition *p, struct partition_replica *replica, const struct partition_event *event)
{
    int64_t offset = event->fetched_by.offset;
    if (offset >= p->log_end)
        replica->caught_up_us = event->now_us;
    else if (offset >= replica->leader_end_then)
        replica->caught_up_us = max_i64(replica->caught_up_us, replica->fetched_us);
    replica->is_ousted = false;
    replica->is_full = event->fetched_by.is_full;
    replica->end_offset = offset;
    replica->fetched_epoch = event->fetched_by.broker_epoch;
    replica->fetched_us = event->now_us;
    replica->leader_end_then = p->log_end;
    replica->log_start = event->fetched_by.log_start;
    replica->kept_offsets = max_i64(min_i64(event->fetched_by.kept_offsets, replica->log_start), 0);
}

static void on_fetched_by(struct partition *p, const struct partition_event *event, struct partition_actions *actions)
{
    if (p->role != PARTITION_LEADER || !event->fetched_by.is_matching) return;
    int32_t at = partition_find(p, event->fetched_by.replica_id);
    if (at < 0 || (size_t)at == p->local || event->fetched_by.offset > p->log_end) return;
    struct partition_replica *replica = &p->replicas[at];
    if (may_copy(p, replica, event->fetched_by.broker_epoch)) replica->copied_end = event->fetched_by.offset;
    if (!is_registered_as(replica, event->fetched_by.broker_epoch) && !MUTANT("join_of_old_incarnation")) {
        complete_local_waiters(p, actions);
        return;
    }
    note_partition_progress(p, replica, event);
    if (isr_has(partition_maximal_isr(p), (size_t)at)) advance_watermark(p, actions);
    complete_local_waiters(p, actions);
    if (!isr_has(p->isr, (size_t)at)) propose_joins(p, event->now_us, actions);
    if (replica->is_full) propose_leaves(p, event->now_us, actions);
    if (p->leader_acks != LEADER_ACKS_OFF) propose_leader_acks(p, event->now_us, actions);
    propose_flush_rule(p, event->now_us, actions);
}

/* Under FLUSH_OS a follower that has caught up flushes once, because its next fetch may let it join the ISR, and replace a replica that has
 * the old records on its disk. What comes meanwhile need not be flushed, or under load it would never reach the high watermark. */
static void flush_before_joining(struct partition *p, const struct partition_event *event, struct partition_actions *actions)
{
    bool has_caught_up = p->log_end >= event->fetched.leader_high_watermark;
    if (p->flush_rule != FLUSH_OS || isr_has(p->isr, p->local) || !has_caught_up || event->now_us < p->joins_until_us) return;
    if (p->durable_end == p->log_end || MUTANT("os_follower_joins_unflushed")) return;
    p->joins_until_us = INT64_MAX;
    p->promised_end = p->log_end;
    p->cached_end = p->durable_end;
    move_allowed_end(p, actions);
}

static void on_partition_fetched(struct partition *p, const struct partition_event *event, struct partition_actions *actions)
{
    if (p->role != PARTITION_FOLLOWER) return;
    flush_before_joining(p, event, actions);
    int64_t watermark = min_i64(event->fetched.leader_high_watermark, p->log_end);
    if (watermark <= p->high_watermark) return;
    p->high_watermark = watermark;
    actions->changed |= PARTITION_WATERMARK_MOVED;
}

static void on_waiting(struct partition *p, const struct partition_event *event, struct partition_actions *actions)
{
    struct produce_waiter *waiter = event->waiting;
    ASSERT(p->role == PARTITION_LEADER);
    ASSERT(waiter->leader_epoch == p->leader_epoch);
    ASSERT(waiter->required_offset <= p->log_end);
    ASSERT_IMPLIES(waiter->precedes_flush, waiter->is_local && partition_may_ack_unflushed(p, waiter->required_offset));
    purgatory_add(waiter->is_local ? &p->flushes : &p->produce, waiter);
    if (waiter->is_local) p->acks_wanted_us = event->now_us;
    complete_local_waiters(p, actions);
    if (waiter->precedes_flush) purgatory_complete(&p->flushes, waiter->required_offset, &actions->completed);
    purgatory_complete(&p->produce, p->high_watermark, &actions->completed);
    fail_waiters_below_minimum(p, actions);
    if (waiter->is_local) propose_leader_acks(p, event->now_us, actions);
}

static bool is_same_proposal(const struct isr_proposal *a, const struct isr_proposal *b)
{
    return a->leader_epoch == b->leader_epoch && a->partition_epoch == b->partition_epoch && a->isr == b->isr &&
           a->wants_leader_acks == b->wants_leader_acks && a->flush_rule == b->flush_rule;
}

static void on_isr_answered(struct partition *p, const struct partition_event *event)
{
    /* Newer metadata came before the answer, and has ended the proposal. */
    if (p->proposal_state != PROPOSAL_SENT || !is_same_proposal(&p->proposal, &event->isr_answered.proposal)) return;
    /* The proposal was committed, refused (INELIGIBLE_REPLICA; the controller raises the partition epoch then, too), or out of date
     * (INVALID_UPDATE_VERSION, FENCED_LEADER_EPOCH, NEW_LEADER_ELECTED, UNKNOWN_TOPIC_ID, ...). In each case new metadata is on its way,
     * and only that tells which ISR holds, for two reasons:
     *
     *  1. An earlier copy of the proposal may have been committed.
     *
     *  2. Only in the metadata the new ISR comes in order with changes of min.insync.replicas. If the answer came before a raised
     *     minimum, this leader could acknowledge alone what a member of the ELR does not have. */
    p->proposal_state = PROPOSAL_IN_DOUBT;
    if (event->isr_answered.error == KAFKA_INELIGIBLE_REPLICA) p->propose_after_us = saturating_add_i64(event->now_us, PROPOSE_AGAIN_US);
}

/* A successor that has fallen behind is no obstacle if it has all that was acknowledged, and another one keeps up. */
static bool do_successors_keep_up(const struct partition *p, isr_set live)
{
    isr_set ready = MUTANT("resigns_for_a_dead_follower") ? successors(p) : successors(p) & live;
    if (replicated_end(p) < min_i64(p->ticked_end, p->acked_end)) return false;
    for (size_t i = 0; i < p->replica_count; i++)
        if (isr_has(ready, i) && p->replicas[i].copied_end >= p->ticked_end) return true;
    return false;
}

static void on_partition_tick(struct partition *p, const struct partition_event *event, struct partition_actions *actions)
{
    if (p->role != PARTITION_LEADER) return;
    if (p->settings->metadata_lag == METADATA_CURRENT) p->was_reported = p->is_reported;
    p->are_successors_close = is_stuck_leader(p) && do_successors_keep_up(p, event->live_followers);
    p->ticked_end = p->log_end;
    complete_local_waiters(p, actions);
    propose_leaves(p, event->now_us, actions);
    propose_joins(p, event->now_us, actions);
    propose_flush_rule(p, event->now_us, actions);
    propose_leader_acks(p, event->now_us, actions);
}

static void on_disk_late(struct partition *p, const struct partition_event *event, struct partition_actions *actions)
{
    p->is_disk_late = event->is_disk_late;
    if (p->role != PARTITION_LEADER) return;
    complete_local_waiters(p, actions);
    propose_leader_acks(p, event->now_us, actions);
}

static void on_reported(struct partition *p, const struct partition_event *event)
{
    p->is_reported = event->is_reported;
    p->was_reported |= event->is_reported;
}

static void on_partition_removed(struct partition *p, struct partition_actions *actions)
{
    leave_partition_office(p, KAFKA_NOT_LEADER_OR_FOLLOWER, actions);
    p->leader_id = -1;
    become_idle(p);
}

static void on_failed(struct partition *p, struct partition_actions *actions)
{
    leave_partition_office(p, KAFKA_KAFKA_STORAGE_ERROR, actions);
    p->role = PARTITION_OFFLINE;
}

/* ---- life ---- */

void partition_init(struct partition *p, const struct partition_settings *settings, struct uuid topic_id, int32_t index, int64_t log_start,
                    int64_t log_end, int64_t durable_end, int64_t high_watermark)
{
    *p = (struct partition){
        .settings = settings,
        .topic_id = topic_id,
        .index = index,
        .leader_id = -1,
        .leader_epoch = -1,
        .partition_epoch = -1,
        .min_insync = 1,
        .log_start = log_start,
        .log_end = log_end,
        .durable_end = max_i64(durable_end, log_start), /* after a crash the recovery point may be below the start of the log */
        .allowed_end = log_end,
        .promised_end = log_end,
        .cached_end = max_i64(durable_end, log_start),
        .is_truncation_durable = true,
        .high_watermark = min_i64(max_i64(high_watermark, log_start), log_end),
    };
    purgatory_init(&p->produce);
    purgatory_init(&p->flushes);
    partition_invariants(p);
}

void partition_deinit(struct partition *p)
{
    purgatory_deinit(&p->produce);
    purgatory_deinit(&p->flushes);
    mem_free(p->replicas);
}

static void dispatch_partition(struct partition *p, const struct partition_event *event, struct partition_actions *actions)
{
    switch (event->type) {
    case PARTITION_ASSIGNED: on_assigned(p, event, actions); break;
    case PARTITION_CONFIGURED: on_configured(p, event, actions); break;
    case PARTITION_APPENDED: on_partition_appended(p, event, actions); break;
    case PARTITION_FLUSHED: on_flushed(p, event, actions); break;
    case PARTITION_TRUNCATED: on_truncated(p, event, actions); break;
    case PARTITION_TRIMMED: on_trimmed(p, event, actions); break;
    case PARTITION_RESET: on_reset(p, event, actions); break;
    case PARTITION_FETCHED_BY: on_fetched_by(p, event, actions); break;
    case PARTITION_FETCHED: on_partition_fetched(p, event, actions); break;
    case PARTITION_WAITING: on_waiting(p, event, actions); break;
    case PARTITION_ISR_ANSWERED: on_isr_answered(p, event); break;
    case PARTITION_TICK: on_partition_tick(p, event, actions); break;
    case PARTITION_REPORTED: on_reported(p, event); break;
    case PARTITION_DISK_LATE: on_disk_late(p, event, actions); break;
    case PARTITION_REMOVED: on_partition_removed(p, actions); break;
    case PARTITION_FAILED: on_failed(p, actions); break;
    }
}

void partition_step(struct partition *p, const struct partition_event *event, struct partition_actions *actions)
{
    *actions = (struct partition_actions){0};
    list_init(&actions->completed);
    if (p->role == PARTITION_OFFLINE) return;
    int32_t leader_epoch = p->leader_epoch, partition_epoch = p->partition_epoch;
    dispatch_partition(p, event, actions);
    ASSERT(p->leader_epoch >= leader_epoch); /* P5 */
    ASSERT(p->partition_epoch >= partition_epoch);
    partition_invariants(p);
}

static void check_waiters(const struct partition *p)
{
    ASSERT_IMPLIES(p->role != PARTITION_LEADER, purgatory_is_empty(&p->produce) && purgatory_is_empty(&p->flushes));
    if (purgatory_is_empty(&p->produce)) return;
    const struct produce_waiter *first = CONTAINER_OF(list_first(&p->produce.waiters), struct produce_waiter, node);
    ASSERT(first->required_offset > p->high_watermark);
    ASSERT(first->leader_epoch == p->leader_epoch);
}

void partition_invariants(const struct partition *p)
{
    ASSERT(p->log_start <= p->high_watermark && p->high_watermark <= p->log_end); /* P1 */
    ASSERT(p->log_start <= p->durable_end && p->durable_end <= p->log_end);
    check_waiters(p); /* P3 */
    if (p->role == PARTITION_IDLE || p->role == PARTITION_OFFLINE) return;
    ASSERT(isr_contains(isr_all(p->replica_count), partition_maximal_isr(p))); /* P4 */
    ASSERT_IMPLIES(p->proposal_state != PROPOSAL_NONE, p->role == PARTITION_LEADER);
    ASSERT_IMPLIES(p->role == PARTITION_LEADER, isr_has(p->isr, p->local));
    ASSERT_IMPLIES(p->role == PARTITION_LEADER, p->leader_id == p->settings->local_id);
}
