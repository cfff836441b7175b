/* Five whole nodes and one partition whose replicas are on the first two or three. The others keep the quorum. */
#ifndef SKIFF_TESTS_NODE_ONE_PARTITION_H
#define SKIFF_TESTS_NODE_ONE_PARTITION_H

#include "tests/node/fixture/await.h"
#include "tests/node/fixture/nodes.h"

#include "proto/errors.h"
#include "tests/unit/suite.h"

#define TOPIC          "kept"
#define RESOURCE_TOPIC 2

static struct fixture *f;
static struct uuid topic_id;

static inline struct sim_node *host_of(int32_t node) { return f->nodes[node].host.node; }

static inline struct replica_info replica_on(int32_t node)
{
    struct replica_info info = {0};
    (void)broker_node_replica_info(f->nodes[node].broker, topic_id, 0, &info);
    return info;
}

static inline void set_topic(const char *name, const char *value)
{
    CHECK_EQ(fixture_alter_config(f, 1, RESOURCE_TOPIC, TOPIC, name, 0, value), KAFKA_NONE);
}

/* Node 0 leads, and min.insync.replicas is 2. */
static inline void begin_with(const char *settings, int32_t replicas)
{
    f = fixture_create_nodes(settings, 5);
    fixture_create_topic_on(f, TOPIC, (int32_t[]){0, 1, 2}, replicas);
    topic_id = fixture_topic(f, 0, TOPIC)->id;
    set_topic("min.insync.replicas", "2");
}

static inline void begin(const char *settings) { begin_with(settings, 2); }

#endif
