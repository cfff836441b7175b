#include "broker/cluster/lease.h"

#include "common/checked.h"
#include "common/mutant.h"

static const struct lease_time NEVER = {INT64_MIN, INT64_MIN};

void lease_init(struct lease *lease) { *lease = (struct lease){.until = NEVER, .pending_until = NEVER}; }

void lease_on_applied(struct lease *lease, int64_t applied_index)
{
    if (lease->pending_until.now_us == INT64_MIN || applied_index < lease->pending_index) return;
    if (lease->pending_until.now_us > lease->until.now_us) lease->until = lease->pending_until;
    lease->others_applied = lease->pending_others_applied;
    lease->pending_until = NEVER;
}

void lease_on_promise(struct lease *lease, const struct lease_promise *promise, struct lease_time sent, int64_t applied_index)
{
    int64_t lasts_us = LEASE_SHARE(promise->session_timeout_us) - promise->confirmed_ago_us;
    if (promise->session_timeout_us <= 0 || promise->confirmed_ago_us < 0) return;
    lease->session_timeout_us = promise->session_timeout_us;
    lease_on_applied(lease, applied_index);
    /* A pending lease is not replaced by a newer one. If it were, a broker whose metadata is always a little late would never get one. */
    if (lease->pending_until.now_us != INT64_MIN || lasts_us <= 0) return;
    lease->pending_until =
        (struct lease_time){saturating_add_i64(sent.now_us, lasts_us), saturating_add_i64(sent.wall_ms, lasts_us / 1000)};
    lease->pending_since_us = sent.now_us;
    lease->pending_index = promise->index;
    lease->pending_others_applied = promise->others_applied;
    lease_on_applied(lease, applied_index);
}

void lease_drop(struct lease *lease) { lease->until = lease->pending_until = NEVER; }

bool lease_holds(const struct lease *lease, struct lease_time now)
{
    return (now.now_us < lease->until.now_us && now.wall_ms < lease->until.wall_ms) || MUTANT("coordinator_without_lease");
}

int64_t lease_behind_us(const struct lease *lease, int64_t now_us)
{
    return lease->pending_until.now_us == INT64_MIN || lease->pending_since_us == INT64_MIN ? 0 : now_us - lease->pending_since_us;
}

/* Whether a broker may still believe that it leads the partition: the leader before, if it is another broker and active or unregistered,
 * or an unknown one if this broker has not seen every leader epoch. */
static bool may_old_leader_answer(const struct image *image, int32_t node_id, const struct partition_change *change)
{
    int32_t epoch = partition_change_now(change)->leader_epoch;
    if (epoch == change->old_leader_epoch || (change->is_new && epoch == 0)) return false;
    if (change->is_new || epoch > change->old_leader_epoch + 1) return true;
    if (change->old_leader == node_id || change->old_leader == NO_LEADER) return false;
    return image_is_active(image, change->old_leader) || !image_broker_get(image, change->old_leader);
}

void handover_on_change(struct handover *handover, const struct image *image, int32_t node_id, const struct partition_change *change,
                        int64_t now_us)
{
    if (!may_old_leader_answer(image, node_id, change)) return;
    handover->index = image->index;
    handover->seen_us = now_us;
    handover->from = change->is_new ? NO_LEADER : change->old_leader;
    handover_on_brokers(handover, image);
}

void handover_on_brokers(struct handover *handover, const struct image *image)
{
    if (handover->index == 0 || handover->from == NO_LEADER || image_broker_get(image, handover->from)) return;
    handover->is_from_unregistered = true;
    handover->unregistered_seen_us = handover->seen_us;
}

static bool has_session_passed(const struct lease *lease, int64_t since_us, int64_t now_us)
{
    return lease->session_timeout_us > 0 && now_us - since_us >= lease->session_timeout_us;
}

bool lease_is_handed_over(const struct lease *lease, const struct handover *handover, int64_t now_us)
{
    if (handover->is_from_unregistered && !has_session_passed(lease, handover->unregistered_seen_us, now_us)) return false;
    return handover->index == 0 || lease->others_applied >= handover->index || has_session_passed(lease, handover->seen_us, now_us);
}
