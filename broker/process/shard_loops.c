/* See shard_loops.h. */
#include "broker/process/shard_loops.h"

#include "common/assert.h"
#include "common/io/io.h"

#include <stdio.h>

static void report_shard(void *shard, struct report *report)
{
    if (report->wants_metrics) broker_shard_measure(shard, &report->metrics);
    report->is_ready = broker_shard_is_ready(shard, report->reason, &report->lagging_count);
}

static void report_shard_lags(void *shard, struct report *report) { broker_shard_measure_lags(shard, &report->metrics); }

struct admin_loop shard_admin_loop(struct env *env, struct broker_shard *shard)
{
    return (struct admin_loop){.env = env, .fill = report_shard, .add_lags = report_shard_lags, .user = shard};
}

struct env *shard_loops_add(struct shard_loops *loops, const struct logger *logger)
{
    ASSERT(loops->count < SHARDS_MAX - 1);
    struct shard_loop *loop = &loops->loops[loops->count++];
    (void)snprintf(loop->name, sizeof loop->name, "shard%u", loops->count % SHARDS_MAX);
    loop->io = io_create(logger);
    return io_env(loop->io);
}

void shard_loops_start(struct shard_loops *loops, struct broker_node *broker, struct admin *admin, struct service_manager *service)
{
    for (uint32_t i = 0; i < loops->count; i++) {
        struct shard_loop *loop = &loops->loops[i];
        service_manager_watch(service, loop->name, io_env(loop->io), NULL, NULL);
        io_start_thread(loop->io, loop->name);
        if (admin) admin_add_loop(admin, shard_admin_loop(io_env(loop->io), broker_node_shard(broker, i + 1)));
    }
}

void shard_loops_stop(struct shard_loops *loops)
{
    for (uint32_t i = 0; i < loops->count; i++) io_stop(loops->loops[i].io);
    for (uint32_t i = 0; i < loops->count; i++) io_join_thread(loops->loops[i].io);
}

void shard_loops_drop_operations(struct shard_loops *loops)
{
    for (uint32_t i = 0; i < loops->count; i++) io_drop_operations(loops->loops[i].io);
}

void shard_loops_deinit(struct shard_loops *loops)
{
    for (uint32_t i = 0; i < loops->count; i++) io_destroy(loops->loops[i].io);
}
