/* A cluster for a shard of the group coordinator (broker/coordinators/groups/core/base/group_cluster.h): topics in an array, and the
 * settings.
 */
#ifndef SKIFF_TESTS_UNIT_COORDINATORS_GROUPS_TOPICS_FIXTURE_H
#define SKIFF_TESTS_UNIT_COORDINATORS_GROUPS_TOPICS_FIXTURE_H

#include "broker/coordinators/groups/core/group_step.h"

#include <stdio.h>
#include <stdlib.h>

#define TOPICS_MAX 6000

/* Topic N is called "tN", and exists if it has partitions. Even partitions are in rack "a", odd ones in "b". */
static struct {
    struct group_cluster cluster;
    uint32_t count;
    struct {
        char name[TOPIC_NAME_MAX + 1];
        int32_t partitions;
    } topics[TOPICS_MAX];
    int32_t settings[STREAMS_NUM_STANDBY_REPLICAS + 1];
} world;

static inline struct uuid topic_id(uint32_t n) { return (struct uuid){{1, (uint8_t)(n >> 8), (uint8_t)n}}; }
static inline uint32_t topic_number(struct uuid id) { return (uint32_t)id.bytes[1] << 8 | id.bytes[2]; }

static inline bool world_topic(uint32_t n, struct known_topic *out)
{
    if (n >= world.count || world.topics[n].partitions == 0) return false;
    *out = (struct known_topic){slice_str(world.topics[n].name), topic_id(n), world.topics[n].partitions, NULL, false};
    return true;
}

static inline bool world_by_name(const struct group_cluster *, struct slice name, struct known_topic *out)
{
    uint32_t n = 0;
    for (size_t i = 1; i < name.n && n < TOPICS_MAX; i++) n = n * 10 + (name.p[i] & 15u);
    return world_topic(n, out) && slice_equal(out->name, name);
}

static inline bool world_by_id(const struct group_cluster *, struct uuid id, struct known_topic *out)
{
    return world_topic(topic_number(id), out) && uuid_equal(out->id, id);
}

static inline bool world_next(const struct group_cluster *, uint32_t *position, struct known_topic *out)
{
    while (*position < world.count)
        if (world_topic((*position)++, out)) return true;
    return false;
}

static inline struct slice world_rack(const struct group_cluster *, const struct known_topic *, int32_t partition, uint32_t replica)
{
    return replica > 0 ? SLICE_NULL : slice_str(partition % 2 ? "b" : "a");
}

static inline int32_t world_setting(const struct group_cluster *, struct slice, enum group_kind, enum consumer_setting setting)
{
    return world.settings[setting];
}

/* Creates, grows or deletes a topic. Its number is written with at least `digits`. */
static inline void set_wide_topic(uint32_t n, int32_t partitions, uint8_t digits)
{
    while (world.count <= n) world.topics[world.count++].partitions = 0;
    world.cluster.version++;
    world.cluster.names_version += !partitions != !world.topics[n].partitions;
    world.topics[n].partitions = partitions;
    if (snprintf(world.topics[n].name, sizeof world.topics[n].name, "t%0*u", digits, n) > TOPIC_NAME_MAX) abort();
}
static inline void set_topic(uint32_t n, int32_t partitions) { set_wide_topic(n, partitions, 1); }

/* A subscriber sees the topics that do not begin with its name. */
static inline bool world_may_see(const struct group_cluster *, struct slice subscriber, struct slice topic)
{
    return topic.n < subscriber.n || memcmp(topic.p, subscriber.p, subscriber.n) != 0;
}

/* No topics, Kafka's defaults, but targets are made at once. */
static inline void world_init(struct group_config *config)
{
    world.cluster = (struct group_cluster){0,    0,    world_by_name, world_by_id, world_next, world_may_see, world_rack,
                                           NULL, NULL, world_setting, NULL,        NULL,       NULL};
    world.count = 0;
    world.settings[CONSUMER_SESSION_TIMEOUT_MS] = 45000;
    world.settings[CONSUMER_HEARTBEAT_INTERVAL_MS] = 5000;
    world.settings[CONSUMER_ASSIGNMENT_INTERVAL_MS] = 0;
    world.settings[STREAMS_INITIAL_REBALANCE_DELAY_MS] = 0;
    world.settings[STREAMS_NUM_STANDBY_REPLICAS] = 0;
    config->cluster = &world.cluster;
    config->group_consumer_max_size = config->group_share_max_size = config->group_streams_max_size = INT32_MAX;
    config->may_upgrade = config->may_downgrade = true;
    config->assignor_count = assignor_list(SLICE_LITERAL("uniform,range"), config->assignors);
}

#endif
