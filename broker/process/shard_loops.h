/* The loops and threads of a broker's shards, but for the first, which runs on the main thread. The functions are for that thread. */
#ifndef SKIFF_BROKER_PROCESS_SHARD_LOOPS_H
#define SKIFF_BROKER_PROCESS_SHARD_LOOPS_H

#include "broker/http/admin.h"
#include "broker/process/service_manager.h"
#include "broker/server/broker_node.h"

/* Zeroed memory has none. */
struct shard_loops {
    struct shard_loop {
        struct io *io;
        char name[16];
    } loops[SHARDS_MAX - 1];
    uint32_t count;
};

/* For the create_loop() of the broker. */
struct env *shard_loops_add(struct shard_loops *loops, const struct logger *logger);
/* `admin` and `service` may be NULL. */
void shard_loops_start(struct shard_loops *loops, struct broker_node *broker, struct admin *admin, struct service_manager *service);
/* Waits for the threads. Only after shard_loops_start(). */
void shard_loops_stop(struct shard_loops *loops);
/* The first before the broker is destroyed, the second after it. */
void shard_loops_drop_operations(struct shard_loops *loops);
void shard_loops_deinit(struct shard_loops *loops);

/* How the HTTP port asks a shard, also the first. */
struct admin_loop shard_admin_loop(struct env *env, struct broker_shard *shard);

#endif
