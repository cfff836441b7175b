/* The model admin moves replicas between the log directories of a broker. It asks blindly: for replicas that are elsewhere, that are
 * there already, or that are on their way to a third directory. */
#include "tests/sim/workloads/client.h"

#define REQUEST_TIMEOUT_US (2 * (int64_t)SIM_SECOND)
#define DIR_MOVE_PAUSE_US  (200 * (int64_t)SIM_MS)

static void on_dirs_altered(struct client_call *call, enum err, const void *, int64_t now_us)
{
    call->client->dirs_at_us = now_us + client_pause_us(call->client, DIR_MOVE_PAUSE_US);
}

void admin_move_between_dirs(struct client *client)
{
    const struct workload *workload = client->workload;
    if (workload->directory_count < 2 || workload->is_stopping) return;
    if (env_now_us(client->env) < client->dirs_at_us || client_call_is_pending(&client->dirs_call)) return;
    const char *name = workload->topics[prng_below(&client->prng, workload->topic_count)].name;
    if (workload->groups && prng_chance(&client->prng, 1, 2)) name = "__consumer_offsets";
    if ((workload->txns || workload->shares) && prng_chance(&client->prng, 1, 2)) name = admin_draw_internal_topic(client)->name;
    const char *path = workload->directories[prng_below(&client->prng, workload->directory_count)];
    int32_t broker = (int32_t)prng_range(&client->prng, workload->first_broker, workload->node_count - 1), partitions[] = {0, 1, 2};
    struct alter_replica_log_dirs_request_topics topic = {
        .name = slice_str(name), .partitions = partitions, .partitions_count = (int32_t)prng_range(&client->prng, 1, 3)};
    struct alter_replica_log_dirs_request_dirs dir = {.path = slice_str(path), .topics = &topic, .topics_count = 1};
    struct alter_replica_log_dirs_request request = {.dirs = &dir, .dirs_count = 1};
    client->dirs_call = (struct client_call){.client = client, .done = on_dirs_altered};
    client_send(&client->dirs_call, broker, API_ALTER_REPLICA_LOG_DIRS, 2, &request, REQUEST_TIMEOUT_US);
}
