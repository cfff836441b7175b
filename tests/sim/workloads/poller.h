/* A part of a client that has one request under way at a time, and pauses after each response. It finds coordinators as needed. */
#ifndef SKIFF_TESTS_SIM_WORKLOADS_POLLER_H
#define SKIFF_TESTS_SIM_WORKLOADS_POLLER_H

#include "proto/api.h"
#include "tests/sim/workloads/client.h"

#define ANY_BROKER (-1)

/* A group id or a transactional id, and where its coordinator was last found. */
struct coordinator_key {
    const char *name;
    bool is_transactional, is_found;
    int32_t node;
};

struct poller {
    /* Set by the owner. */
    void (*step)(struct poller *poller); /* sends at most one request */
    /* `response` NULL: there is none, and the request may still take effect. */
    void (*on_response)(struct poller *poller, int16_t api_key, const void *response);
    int64_t pause_us;
    /* For the owner to read. */
    struct coordinator_key *key; /* of the last request, if that went to its coordinator */
    int64_t sent_us;
    struct client_call call;
    struct env_timer timer;
};

void poller_start(struct poller *poller, struct client *client, enum client_connection connection);
/* Returns whether the coordinator is known. If not, it sends a FindCoordinator, which ends the step. */
bool poller_find(struct poller *poller, struct coordinator_key *key);
/* Sends to the coordinator of `key`, or without a key to any broker. */
void poller_send(struct poller *poller, struct coordinator_key *key, int16_t api_key, int16_t version, const void *request);
void poller_send_to(struct poller *poller, int32_t broker, int16_t api_key, int16_t version, const void *request);
/* Returns whether the error says that no coordinator has served the request. The next poller_find() then looks for it again. */
bool poller_must_retry(struct poller *poller, int16_t error);
/* Sends a CreateTopics for three replicas. */
void poller_create_topic(struct poller *poller, const char *name, int32_t partition_count, const char *delete_delay_ms);

static inline struct workload *poller_workload(const struct poller *poller) { return poller->call.client->workload; }
static inline int64_t poller_now_us(const struct poller *poller) { return sim_now_us(poller_workload(poller)->sim); }
static inline uint32_t poller_draw(const struct poller *poller, uint32_t below)
{
    return (uint32_t)prng_below(&poller->call.client->prng, below);
}

#endif
