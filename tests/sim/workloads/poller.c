/* See poller.h. */
#include "tests/sim/workloads/poller.h"

#define REQUEST_TIMEOUT_US (3L * SIM_SECOND)

static void pause_poller(struct poller *poller)
{
    struct client *client = poller->call.client;
    env_timer_set(client->env, &poller->timer, env_now_us(client->env) + client_pause_us(client, poller->pause_us));
}

static void on_poller_timer(struct env_timer *timer, int64_t)
{
    struct poller *poller = CONTAINER_OF(timer, struct poller, timer);
    poller->step(poller);
    if (!client_call_is_pending(&poller->call)) pause_poller(poller);
}

static void on_poller_response(struct client_call *call, enum err err, const void *response, int64_t)
{
    struct poller *poller = CONTAINER_OF(call, struct poller, call);
    const struct find_coordinator_response *found = response;
    pause_poller(poller);
    if (err && poller->key) poller->key->is_found = false;
    if (call->call.api_key != API_FIND_COORDINATOR) {
        poller->on_response(poller, call->call.api_key, response);
    } else if (poller->key && found && !found->error_code) {
        poller->key->is_found = true;
        poller->key->node = found->node_id;
    }
}

void poller_start(struct poller *poller, struct client *client, enum client_connection connection)
{
    poller->call = (struct client_call){.client = client, .done = on_poller_response, .connection = connection};
    env_timer_init(&poller->timer, on_poller_timer);
    pause_poller(poller);
}

void poller_send_to(struct poller *poller, int32_t broker, int16_t api_key, int16_t version, const void *request)
{
    poller->key = NULL;
    poller->sent_us = poller_now_us(poller);
    client_send(&poller->call, broker, api_key, version, request, REQUEST_TIMEOUT_US);
}

void poller_send(struct poller *poller, struct coordinator_key *key, int16_t api_key, int16_t version, const void *request)
{
    poller_send_to(poller, key && key->is_found ? key->node : ANY_BROKER, api_key, version, request);
    poller->key = key;
}

bool poller_find(struct poller *poller, struct coordinator_key *key)
{
    const struct find_coordinator_request request = {.key = slice_str(key->name), .key_type = (int8_t)key->is_transactional};
    if (!key->is_found) poller_send(poller, key, API_FIND_COORDINATOR, 3, &request);
    return key->is_found;
}

bool poller_must_retry(struct poller *poller, int16_t error)
{
    const bool has_moved = error == KAFKA_NOT_COORDINATOR || error == KAFKA_COORDINATOR_NOT_AVAILABLE;
    log_line(env_logger(poller->call.client->env), LOG_INFO, "poller", "%s for %s: %s", api_name(poller->call.call.api_key),
             poller->key ? poller->key->name : "any broker", kafka_error_name(error));
    if (has_moved && poller->key) poller->key->is_found = false;
    return has_moved || error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
}

void poller_create_topic(struct poller *poller, const char *name, int32_t partition_count, const char *delete_delay_ms)
{
    struct create_topics_request_configs config = {SLICE_LITERAL("file.delete.delay.ms"), slice_str(delete_delay_ms)};
    struct create_topics_request_topics topic = {
        .name = slice_str(name), .num_partitions = partition_count, .replication_factor = 3, .configs = &config, .configs_count = 1};
    const struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = 2000};
    poller_send(poller, NULL, API_CREATE_TOPICS, 7, &request);
}
