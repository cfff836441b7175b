/* Keeps a view of a link's source. Each refresh goes to another broker, since one may be cut off from its cluster. One owner thread. */
#ifndef SKIFF_BROKER_LINK_SOURCE_METADATA_H
#define SKIFF_BROKER_LINK_SOURCE_METADATA_H

#include "broker/link/core/source_view.h"
#include "broker/link/source_client.h"

struct source_metadata {
    /* The owner sets these, and leaves the rest zero. */
    struct env *env;
    struct source_client *client;
    const char *bootstrap, *cluster_id;
    void (*on_refreshed)(struct source_metadata *source); /* also after a failure */
    /* Adds the topics that the owner misses in the view. The list of all topics also lacks those that the login may not describe. */
    void (*add_missing)(struct source_metadata *source, struct arena *arena, struct metadata_request *request);

    /* For reading. The view is valid until the next event. */
    struct source_view view;
    int64_t requested_us;           /* of the view; -1: there is none */
    struct map deleted;             /* by name: those of the missing topics of which the source says that it has none */
    bool is_other_cluster;          /* it has answered, and no broker of the source does */
    char problem[LINK_PROBLEM_MAX]; /* of the last refresh */

    struct arena arena, next_arena;
    const struct api_versions_response *next_versions;
    const struct metadata_response *next_missing; /* may be NULL */
    bool is_asking_for_missing;
    struct slice host;
    uint16_t port;
    struct source_call call;
    struct env_timer timer;
    int64_t began_us, wanted_us;
    int64_t first_try_us; /* since the last refresh that has succeeded */
    uint32_t turn, failures;
};

void source_metadata_init(struct source_metadata *source);
void source_metadata_deinit(struct source_metadata *source);
/* Returns whether the view was requested at this time or later. If not, such a view is fetched. */
bool source_metadata_is_since(struct source_metadata *source, int64_t since_us);

#endif
