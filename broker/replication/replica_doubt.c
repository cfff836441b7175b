/* See replica_doubt_internal.h. */
#include "broker/replication/replica_doubt_internal.h"

#include "broker/replication/replica_internal.h"
#include "common/mutant.h"

#define DOUBT_CHECK_US 2000
#define DOUBT_MAX_US   4000000 /* for two slow flushes; if the disk hangs, the producer waits so long for the new leader */

/* Whether sending the batch again could store it twice. */
static bool may_be_stored_twice(const struct produce_partition *part)
{
    return part->producer_id < 0 && !part->request->is_from_coordinator && !part->request->condition.is_set;
}

/* The leader epoch of the batch's last offset, as a follower has it now; -1: there is no such follower or offset. */
static int32_t epoch_at_follower(const struct replica *replica, const struct produce_partition *part)
{
    int64_t last = part->waiter.required_offset - 1;
    if (!replica || replica->partition.role != PARTITION_FOLLOWER || replica->manager->is_closing) return -1;
    return last >= replica->partition.log_start && last < replica->partition.log_end ? plog_epoch_at(replica->log, last) : -1;
}

bool doubts_add(struct doubts *doubts, struct produce_partition *part)
{
    if (part->waiter.error != KAFKA_NOT_LEADER_OR_FOLLOWER || !may_be_stored_twice(part)) return false;
    part->doubt.leader_epoch = epoch_at_follower(part->replica, part);
    if (part->doubt.leader_epoch < 0) return false;
    struct env *env = part->request->manager->env;
    doubts->manager = part->request->manager;
    part->doubt.until_us = env_now_us(env) + DOUBT_MAX_US;
    if (list_is_empty(&doubts->waiters)) env_timer_set(env, &doubts->timer, env_now_us(env) + DOUBT_CHECK_US);
    list_push_back(&doubts->waiters, &part->waiter.node);
    return true;
}

static void settle_doubt(struct doubts *doubts, struct produce_partition *part, bool is_committed)
{
    if (is_committed) env_mark(doubts->manager->env, "a former leader acknowledged a batch");
    list_remove(&part->waiter.node);
    doubts->settle(part, is_committed);
}

void doubts_confirm(struct doubts *doubts, struct topic_id_partition target, int32_t leader_epoch, int64_t end)
{
    LIST_FOR_EACH (&doubts->waiters, node) {
        struct produce_partition *part = CONTAINER_OF(node, struct produce_partition, waiter.node);
        bool is_of_target = part->partition == target.partition && uuid_equal(part->topic_id, target.topic_id);
        if (is_of_target && part->doubt.leader_epoch == leader_epoch && part->waiter.required_offset <= end)
            settle_doubt(doubts, part, true);
    }
}

/* The replica may have left this broker, so it is looked up each time. */
void doubts_check(struct doubts *doubts)
{
    LIST_FOR_EACH (&doubts->waiters, node) {
        struct produce_partition *part = CONTAINER_OF(node, struct produce_partition, waiter.node);
        const struct replica *replica = replica_find(doubts->manager, part->topic_id, part->partition);
        int32_t epoch = epoch_at_follower(replica, part);
        bool is_kept = epoch == part->doubt.leader_epoch || MUTANT("former_leader_acks_lost_batch");
        bool is_committed = is_kept && replica && replica->partition.high_watermark >= part->waiter.required_offset;
        if (!is_kept || is_committed || env_now_us(doubts->manager->env) >= part->doubt.until_us) settle_doubt(doubts, part, is_committed);
    }
}

static void on_doubts_due(struct env_timer *timer, int64_t now_us)
{
    struct doubts *doubts = CONTAINER_OF(timer, struct doubts, timer);
    doubts_check(doubts);
    if (!list_is_empty(&doubts->waiters)) env_timer_set(doubts->manager->env, timer, now_us + DOUBT_CHECK_US);
}

void doubts_init(struct doubts *doubts, void (*settle)(struct produce_partition *part, bool is_committed))
{
    *doubts = (struct doubts){.settle = settle};
    list_init(&doubts->waiters);
    env_timer_init(&doubts->timer, on_doubts_due);
}

void doubts_deinit(struct doubts *doubts, struct env *env)
{
    env_timer_clear(env, &doubts->timer);
    while (list_pop_front(&doubts->waiters) != NULL) continue;
}
