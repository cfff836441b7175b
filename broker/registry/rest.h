/* The schema registry of a node (docs/use/schema-registry.md): the shell around broker/registry/core.
 *
 *   client --> registry loop: TLS --socket pair--> libmicrohttpd's thread --> registry loop: login, catalog, answer
 *                                                                                   |  as a client of the brokers
 *                                                                             the leader of _schemas
 *
 * The registry loop has a metadata image of its own, like a shard of the broker, for the leader, the users and the ACLs. So it asks no
 * other loop of the process for anything, and no other loop waits for it: a slow schema delays only other requests to the registry.
 *
 * Owned by the thread that starts the node. */
#ifndef SKIFF_BROKER_REGISTRY_REST_H
#define SKIFF_BROKER_REGISTRY_REST_H

#include "broker/faults/fault_rule.h"
#include "common/config/listeners.h"
#include "common/metrics.h"
#include "controller/metadata/update.h"
#include "controller/security/audit.h"

struct rest;
struct rest_options {
    const struct config *config; /* this and the next outlive the registry */
    const struct listeners *listeners;
    uint16_t broker_port; /* of the listener for brokers */
    struct audit_sink audit;
    const struct logger *logger;
    /* Nobody has configured it. Its HTTP server is loaded for the first client, and it takes a free port if its own is busy. */
    bool is_implicit;
};

bool rest_is_wanted(const struct config *config);
/* Checks the settings, and says where the registry would listen. */
NODISCARD bool rest_check(const struct config *config, const struct listeners *listeners, struct env *env, struct listener_config *listener,
                          char reason[static CONFIG_LINE_MAX]);
/* Takes the port. On an error `reason` says what is wrong and what to do. */
enum err rest_open(const struct rest_options *options, struct rest **out, char reason[static CONFIG_LINE_MAX]);
/* With the port that it has taken. */
const struct listener_config *rest_listener(const struct rest *rest);
/* How much of its memory the catalog takes. Any thread may read it. */
const _Atomic int32_t *rest_percent_used(const struct rest *rest);
/* Takes the rules of `skiff fault` that are for the registry, from any thread. */
struct fault_sink rest_fault_sink(struct rest *rest);
void rest_start(struct rest *rest);
/* Each update that the broker gets. It stays the caller's. */
void rest_take_update(struct rest *rest, const struct metadata_update *update);
/* The broker is active, so the metadata has all users and ACLs. Requests are served from now on. */
void rest_activate(struct rest *rest);
/* Any thread. Does not wait for the registry loop. */
void rest_measure(struct rest *rest, struct metrics *metrics);
/* Those that made room for new ones. Any thread. */
uint64_t rest_closed_connections(const struct rest *rest);
/* The changes that were refused for lack of room. Any thread. */
uint64_t rest_full_count(const struct rest *rest);
/* NULL is a no-op. */
void rest_close(struct rest *rest);

#endif
