/* The links of one shard (DESIGN.md). Without any, nothing here runs. One owner thread: the shard's. */
#ifndef SKIFF_BROKER_LINK_LINKS_H
#define SKIFF_BROKER_LINK_LINKS_H

#include "broker/link/source_client.h"
#include "broker/replication/replica_manager.h"
#include "controller/metadata/links.h"

struct links;
struct links_options {
    struct env *env;
    const struct config *config;
    const struct image *image;
    struct replica_manager *replicas;
    credentials_reader *read_credentials; /* may be NULL */
    struct audit *audit;
};

struct links *links_create(const struct links_options *options);
/* To be called when the broker has become active. */
void links_start(struct links *links);
/* To be called after replica_manager_apply(). */
void links_apply(struct links *links, const struct image_delta *delta);
/* To be called before the replica manager stops. Later calls find no links. */
void links_stop(struct links *links);
void links_destroy(struct links *links);

/* The answer lives in the arena. */
Skiff__LinkAnswer *links_answer(struct links *links, const Skiff__LinkQuery *query, struct arena *arena);
void links_measure(const struct links *links, struct metrics *metrics);

/* A client for the requests that `skiff link` sends to a source through this broker. It lasts longer than a call. NULL: there are too many.
 */
struct source_client *links_relay_client(struct links *links, const char *config_path);

#endif
