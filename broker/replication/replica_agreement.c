/* What the replicas of a compacted partition ask each other.
 *
 * A tombstone may go only when every replica has removed the older values of its key (C-AGREE). Otherwise a replica that is away for longer
 * than delete.retention.ms never gets the tombstone, and the deleted key is back when that replica leads. */
#include "broker/replication/replica_cleaner_internal.h"

#include "broker/replication/replica_tier_internal.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

/* Allocated when a replica first asks or is asked. */
struct agreement {
    const struct replica *replica;
    int64_t agreed_end, wanted_end;
    int32_t agreed_epoch; /* the partition epoch in which agreed_end counts: a later one may have other replicas, or another history */
    /* The replicas are asked one after the other. */
    struct peer_call round;
    int32_t round_epoch;
    size_t asked_count;
    int64_t least_end, awaited_end;
    struct peer_call gaps;
    int64_t missed_end;    /* the leader has removed tombstones up to here that this log may need */
    int64_t restarted_end; /* the log was emptied when they had been removed up to here */
};

static struct agreement_part *agreement_part(const struct replica *replica) { return REPLICA_PART(replica, agreement); }

static struct agreement *agreement_of(const struct replica *replica)
{
    struct agreement_part *part = agreement_part(replica);
    if (!part->agreement) part->agreement = mem_alloc(sizeof *part->agreement);
    part->agreement->replica = replica;
    return part->agreement;
}

void replica_agreement_forget(const struct replica *replica)
{
    struct agreement *agreement = agreement_part(replica)->agreement;
    if (!agreement) return;
    peer_cancel(&agreement->round);
    peer_cancel(&agreement->gaps);
    mem_free(agreement);
    agreement_part(replica)->agreement = NULL;
}

int64_t replica_agreed_end(const struct replica *replica)
{
    const struct agreement *agreement = agreement_part(replica)->agreement;
    if (replica_is_offloaded(replica)) return 0; /* the object store may have older values, which no cleaner sees */
    if (replica->partition.replica_count == 1) return INT64_MAX;
    return agreement && agreement->agreed_epoch == replica->partition.partition_epoch ? agreement->agreed_end : 0;
}

int64_t replica_wanted_end(const struct replica *replica)
{
    const struct agreement *agreement = agreement_part(replica)->agreement;
    return agreement ? agreement->wanted_end : 0;
}

/* ---- the question ---- */

/* If it cannot be sent, the next look or fetch asks again. */
static void ask_cleaner(struct peer_call *call, const struct replica *replica, int32_t broker_id, int64_t wanted_end)
{
    if (replica_send_cleaner_request(call, replica, broker_id, wanted_end))
        env_mark(replica->manager->env, "a replica asked how far another is compacted");
}

void replica_answer_cleaner(const struct replica *replica, struct request *request, const Skiff__CleanerRequest *question)
{
    Skiff__CleanerResponse answer = SKIFF__CLEANER_RESPONSE__INIT;
    Skiff__ReplicaResponse response = SKIFF__REPLICA_RESPONSE__INIT;
    answer.partition_epoch = replica->partition.partition_epoch;
    answer.cleaned_end = plog_cleaned_end(replica->log);
    answer.purged_end = plog_purged_end(replica->log);
    answer.gaps_end = plog_gaps_end(replica->log);
    if (question->wanted_end > answer.cleaned_end)
        agreement_of(replica)->wanted_end = min_i64(question->wanted_end, plog_end(replica->log));
    if (replica_is_offloaded(replica)) answer.cleaned_end = 0;
    response.body_case = SKIFF__REPLICA_RESPONSE__BODY_CLEANER;
    response.cleaner = &answer;
    peer_respond(request, &response);
}

/* ---- tombstones ---- */

static void ask_next_replica(struct agreement *agreement)
{
    const struct partition *p = &agreement->replica->partition;
    if (agreement->asked_count == p->local) agreement->asked_count++;
    if (agreement->asked_count < p->replica_count) {
        ask_cleaner(&agreement->round, agreement->replica, p->replicas[agreement->asked_count++].id, agreement->awaited_end);
        return;
    }
    agreement->agreed_end = agreement->least_end;
    agreement->agreed_epoch = agreement->round_epoch;
}

/* The other replica must be in the same partition epoch. In a later one it may have given old values to a replica that is unknown here. */
static void on_round_answer(struct peer_call *call, const void *response, int64_t)
{
    struct agreement *agreement = CONTAINER_OF(call, struct agreement, round);
    const Skiff__CleanerResponse *answer = replica_cleaner_response(response);
    int32_t epoch = agreement->round_epoch;
    if (!answer || answer->partition_epoch != epoch || agreement->replica->partition.partition_epoch != epoch) return;
    agreement->least_end = min_i64(agreement->least_end, answer->cleaned_end);
    ask_next_replica(agreement);
}

void replica_seek_agreement(const struct replica *replica, int64_t awaited_end)
{
    struct agreement *agreement = agreement_of(replica);
    if (peer_call_is_pending(&agreement->round) || replica->partition.replica_count < 2) return;
    agreement->round.done = on_round_answer;
    agreement->round_epoch = replica->partition.partition_epoch;
    agreement->awaited_end = awaited_end;
    agreement->asked_count = 0;
    agreement->least_end = INT64_MAX;
    ask_next_replica(agreement);
}

/* ---- gaps ---- */

/* The leader did not wait for this log if it is an old copy, or if its broker was no replica for a while. */
static bool may_miss_tombstones(const struct agreement *agreement, int64_t purged_end)
{
    const struct plog *log = agreement->replica->log;
    if (plog_size(log) == 0 || MUTANT("old_copy_misses_tombstones")) return false;
    return purged_end > max_i64(plog_end(log), max_i64(plog_purged_end(log), agreement->restarted_end));
}

static void on_gaps_answer(struct peer_call *call, const void *response, int64_t)
{
    struct agreement *agreement = CONTAINER_OF(call, struct agreement, gaps);
    const struct replica *replica = agreement->replica;
    const Skiff__CleanerResponse *answer = replica_cleaner_response(response);
    if (!answer || replica->partition.role != PARTITION_FOLLOWER || plog_is_busy(replica->log)) return;
    agreement->missed_end = answer->purged_end;
    if (may_miss_tombstones(agreement, answer->purged_end)) return;
    env_mark(replica->manager->env, "a follower copied a compacted log");
    enum err err = plog_allow_gaps(replica_use_log(replica), answer->gaps_end, answer->purged_end);
    if (err) disk_log_on_error(replica->disk, "noting the gaps of compaction", err);
}

void replica_agreement_on_restart(const struct replica *replica)
{
    struct agreement *agreement = agreement_part(replica)->agreement;
    if (agreement) agreement->restarted_end = agreement->missed_end;
}

bool replica_misses_tombstones(const struct replica *replica)
{
    const struct agreement *agreement = agreement_part(replica)->agreement;
    return agreement && may_miss_tombstones(agreement, agreement->missed_end);
}

bool replica_ask_about_gaps(const struct replica *replica)
{
    struct agreement *agreement = agreement_of(replica);
    if (replica_misses_tombstones(replica)) {
        log_line(env_logger(replica->manager->env), LOG_INFO, "cleaner",
                 "%s: the leader has removed tombstones below offset %lld that this log has not seen", REPLICA_NAME(replica),
                 (long long)agreement->missed_end);
        return false;
    }
    agreement->gaps.done = on_gaps_answer;
    if (!peer_call_is_pending(&agreement->gaps)) ask_cleaner(&agreement->gaps, replica, replica->partition.leader_id, 0);
    return true;
}
