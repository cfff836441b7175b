/* Q-MISSING. Oldest segments that went behind a node's back raise its log start, and followers delete what lies below their leader's start.
 * So a leader tells them which part of its start nobody has asked for (plog_recorded_start()). A follower keeps those records, joins the
 * ISR, and then asks to lead. A follower that lacks them copies its leader's log again. */
#include "broker/replication/replica_tier_internal.h"
#include "common/checked.h"
#include "common/mutant.h"

static struct missing_part *missing_part(const struct replica *replica) { return REPLICA_PART(replica, missing); }

/* What the object store has is not missing. */
int64_t replica_missing_from(const struct replica *replica)
{
    const struct image_tier *tier = replica_tier_state(replica);
    int64_t from = max_i64(plog_recorded_start(replica->log), tier->is_on ? tier->end : 0);
    return from < replica->partition.log_start && !MUTANT("missing_segments_pass_for_retention") ? from : -1;
}

/* ---- the leader lacks segments ---- */

static bool find_what_leader_lacks(const struct replica *replica, int64_t *from, int64_t *end)
{
    const struct partition *p = &replica->partition;
    const struct missing_part *part = missing_part(replica);
    *from = max_i64(part->from, p->log_start);
    *end = min_i64(part->end, p->log_end);
    return p->role == PARTITION_FOLLOWER && part->leader_epoch == p->leader_epoch && *from < *end;
}

static void refuse_if_electable(const struct replica *replica)
{
    int64_t from = 0, end = 0;
    if (find_what_leader_lacks(replica, &from, &end) && !replica_is_refusing(replica)) replica_refuse_start(replica, from, end);
}

void replica_missing_on_answer(const struct replica *replica, int64_t missing_from, int64_t leader_start)
{
    struct missing_part *part = missing_part(replica);
    int64_t end = missing_from < 0 ? 0 : leader_start;
    part->is_saved &= part->end == end && part->leader_epoch == replica->partition.leader_epoch;
    part->from = missing_from;
    part->end = end;
    part->leader_epoch = replica->partition.leader_epoch;
    refuse_if_electable(replica);
}

/* The controller refuses what a leader of an earlier epoch has proposed. */
void replica_missing_on_assignment(const struct replica *replica)
{
    struct missing_part *part = missing_part(replica);
    int32_t epoch = replica->partition.leader_epoch;
    if (part->leader_epoch != epoch) *part = (struct missing_part){.leader_epoch = epoch};
    refuse_if_electable(replica);
}

bool replica_may_drop_missing(const struct replica *replica)
{
    struct missing_part *part = missing_part(replica);
    int64_t from = 0, end = 0;
    if (part->is_saved || !find_what_leader_lacks(replica, &from, &end)) return true;
    part->is_saved = replica_set_aside(replica, from, end);
    return part->is_saved;
}

/* Otherwise this replica would pass the leader's start on as a deletion when it leads. */
void replica_missing_on_restart(const struct replica *replica)
{
    const struct missing_part *part = missing_part(replica);
    if (part->end > 0 && part->end == replica->partition.log_start && !MUTANT("copied_log_hides_missing_segments"))
        plog_note_missing(replica_use_log(replica), part->from);
}

/* No leader takes a follower into the ISR whose start is below its own. Where segments are missing, the name of the first file makes the
 * start durable, not the checkpoint. */
struct told_start replica_missing_told_start(const struct replica *replica, int64_t start)
{
    struct missing_part *part = missing_part(replica);
    int64_t from = 0, end = 0;
    part->is_only_looking = !part->has_tried_isr && replica_missing_from(replica) >= 0 && !partition_is_vouched_for(&replica->partition);
    part->has_tried_isr = !part->is_only_looking;
    if (part->is_only_looking) return (struct told_start){.offset = -1};
    if (replica_missing_from(replica) >= 0) start = max_i64(start, replica->partition.log_start);
    int64_t told = find_what_leader_lacks(replica, &from, &end) && start >= part->from ? max_i64(start, end) : start;
    return (struct told_start){.offset = told, .kept_offsets = told - start};
}

/* ---- this follower lacks segments ---- */

enum start_answer replica_on_leader_start(const struct replica *replica, int64_t missing_from, int64_t leader_start)
{
    const struct partition *p = &replica->partition;
    struct missing_part *part = missing_part(replica);
    bool was_only_looking = part->is_only_looking;
    part->is_only_looking = false;
    if (replica_missing_from(replica) >= 0 && missing_from < 0 && leader_start >= p->log_start) {
        plog_accept_start(replica_use_log(replica));
        disk_log_want_durable_start(replica->disk);
    }
    if (!was_only_looking) return missing_from >= 0 ? START_ASK_AGAIN : START_KEPT;
    part->has_tried_isr = true;
    if (leader_start >= p->log_start || partition_is_vouched_for(p) || disk_log_is_truncating(replica->disk)) return START_ASK_AGAIN;
    env_mark(replica->manager->env, "a follower copies missing segments again");
    log_line(env_logger(replica->manager->env), LOG_WARN, "replica",
             "%s: offsets %lld to %lld are missing here. Leader %d has them and all our records: copying its log again",
             REPLICA_NAME(replica), (long long)leader_start, (long long)p->log_start - 1, p->leader_id);
    return START_OVER;
}
