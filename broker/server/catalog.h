/* Writes the catalog: what `skiff restore` needs from the object store besides the records (proto/catalog.proto).
 *
 *   a tiered topic's name, size and settings      by the leader of its partition 0
 *   the offsets that groups have in such topics   by their coordinator, one object for each partition of __consumer_offsets
 *
 * A round begins at most every remote.log.manager.task.interval.ms, and writes the objects that have changed. It does a little in each turn
 * of the loop, and nothing waits for it. It writes only under the broker's lease: without it the image may be old.
 *
 * A write that has failed, or that of the leader before, may still arrive and replace a newer one. So in both cases the object is written
 * once more when that can no longer happen.
 *
 * A late write may also arrive after its topic was deleted. It does not bring the topic back:
 *
 *  1. A topic is described only when the store has a manifest of it, or a *sign of life*: an empty object, for topics without a manifest.
 *
 *  2. The deletion of the topic removes those objects.
 *
 *  3. A restore ignores a topic that has neither.
 *
 * One owner thread: the broker's. */
#ifndef SKIFF_BROKER_SERVER_CATALOG_H
#define SKIFF_BROKER_SERVER_CATALOG_H

#include "broker/coordinators/groups/group_coordinator.h"
#include "common/store.h"

struct catalog;

/* All of it must live until catalog_destroy(). */
struct catalog_sources {
    struct env *env;
    const struct config *config;
    const struct image *image;
    struct replica_manager *replicas;
    struct controller_channel *controller;
    const struct group_coordinator *groups;
};

/* NULL: the broker has no store. */
struct catalog *catalog_create(const struct catalog_sources *sources);
/* Does not wait for the store. Takes NULL. */
void catalog_destroy(struct catalog *catalog);

#endif
