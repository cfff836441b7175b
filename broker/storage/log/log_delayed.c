/* Segments that wait for file.delete.delay.ms, as files with Kafka's suffix .deleted. The log no longer has them, and the next start
 * removes them at once. Removing a large file takes long, so each loop turn removes only one of a log. */
#include "broker/storage/log/log_internal.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"

#define REMOVE_EVERY_US 1000

struct delayed_segment {
    struct list_node node;
    int64_t base_offset, bytes;
    int64_t since_us;
    struct removal_permit permit;
};

struct delayed_segments {
    struct plog *log;
    struct list segments; /* never empty; the oldest first */
    int64_t bytes;
    bool is_hurried;
    struct env_timer timer;
};

static struct delayed_segment *oldest_delayed(const struct delayed_segments *delayed)
{
    struct list_node *node = list_first(&delayed->segments);
    ASSERT(node != NULL);
    return CONTAINER_OF(node, struct delayed_segment, node);
}

void plog_plan_delayed(struct plog *log)
{
    struct env *env = log->shared->env;
    if (!log->delayed) return;
    int64_t delay_ms = log->delayed->is_hurried ? 0 : min_i64(log->config.delete_delay_ms, INT64_MAX / 1000);
    int64_t due_us = saturating_add_i64(oldest_delayed(log->delayed)->since_us, delay_ms * 1000);
    env_timer_set(env, &log->delayed->timer, max_i64(due_us, env_now_us(env) + REMOVE_EVERY_US));
}

static void forget_oldest_delayed(struct plog *log)
{
    struct delayed_segments *delayed = log->delayed;
    struct delayed_segment *segment = oldest_delayed(delayed);
    delayed->bytes -= segment->bytes;
    list_remove(&segment->node);
    mem_free(segment);
    if (!list_is_empty(&delayed->segments)) return;
    env_timer_clear(log->shared->env, &delayed->timer);
    mem_free(delayed);
    log->delayed = NULL;
    log->shared->delaying_logs--;
}

void plog_forget_delayed(struct plog *log)
{
    while (log->delayed) forget_oldest_delayed(log);
}

enum err plog_remove_oldest_delayed(struct plog *log)
{
    enum err err = plog_unlink_deleted(log, oldest_delayed(log->delayed)->permit, oldest_delayed(log->delayed)->base_offset);
    forget_oldest_delayed(log);
    return err;
}

static void on_delay_over(struct env_timer *timer, int64_t)
{
    struct plog *log = CONTAINER_OF(timer, struct delayed_segments, timer)->log;
    if (log->is_failed || log->is_deleted) return;
    enum err err = plog_remove_oldest_delayed(log);
    if (err) plog_fail(log, err);
    plog_plan_delayed(log);
}

bool plog_delay_removal(struct plog *log, const struct removal *removal)
{
    struct plog_shared *shared = log->shared;
    if (log->config.delete_delay_ms <= 0 || (shared->is_filling && shared->is_filling(shared->filling_user, log->log_dir))) return false;
    struct delayed_segment *segment = mem_alloc(sizeof *segment);
    *segment = (struct delayed_segment){
        .base_offset = removal->base_offset, .bytes = removal->bytes, .since_us = env_now_us(shared->env), .permit = removal->permit};
    if (!log->delayed) {
        log->delayed = mem_alloc(sizeof *log->delayed);
        log->delayed->log = log;
        list_init(&log->delayed->segments);
        env_timer_init(&log->delayed->timer, on_delay_over);
        shared->delaying_logs++;
    }
    list_push_back(&log->delayed->segments, &segment->node);
    log->delayed->bytes += removal->bytes;
    plog_plan_delayed(log);
    return true;
}

int64_t plog_delayed_bytes(const struct plog *log) { return log->delayed ? log->delayed->bytes : 0; }

void plog_end_delays(struct plog *log)
{
    if (log->delayed) log->delayed->is_hurried = true;
    plog_plan_delayed(log);
}
