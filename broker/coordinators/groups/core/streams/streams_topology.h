/* The topology of a streams group (KIP-1071), and how it fits the topics of the cluster. One owner thread.
 *
 * Terms
 *
 *   subtopology   A part of the application. Its inputs are source topics, which the user creates, and repartition topics.
 *
 *   task          A subtopology for one partition number. A subtopology has as many tasks as its widest input has partitions.
 *
 *   internal      Repartition topics carry records from one subtopology to another, and a changelog has the state of the tasks. The
 *   topics        coordinator decides how many partitions they have.
 *
 *   task key      Stands for a subtopology and a role where a held_partition has a topic's id. So tasks are kept like partitions. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_STREAMS_STREAMS_TOPOLOGY_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_STREAMS_STREAMS_TOPOLOGY_H

#include "broker/coordinators/groups/core/base/group_cluster.h"

#include "common/limits.h"
#include "common/map.h"
#include "proto/codec.h"

#define TOPOLOGY_BYTES_MAX (900u << 10) /* its record fits into the default max.message.bytes */
#define SUBTOPOLOGIES_MAX  2000
#define TOPOLOGY_TASKS_MAX 100000 /* the same for the record of a member that has them all */

/* An active task processes records. A standby only follows the changelog. Kafka 4.3 stores warm-up tasks, but assigns none. */
enum task_role { TASK_ACTIVE, TASK_STANDBY, TASK_WARMUP };
struct uuid task_key(struct slice subtopology_id, enum task_role role);
static inline enum task_role task_key_role(struct uuid key) { return (enum task_role)key.bytes[0]; }
static inline struct uuid task_key_as(struct uuid key, enum task_role role)
{
    key.bytes[0] = (uint8_t)role;
    return key;
}

/* The numbers are those of StreamsGroupHeartbeat. */
enum streams_status {
    STREAMS_READY = -1,
    STREAMS_STALE_TOPOLOGY,
    STREAMS_MISSING_SOURCE_TOPICS,
    STREAMS_INCORRECTLY_PARTITIONED,
    STREAMS_MISSING_INTERNAL_TOPICS,
    STREAMS_SHUTDOWN_APPLICATION,
    STREAMS_ASSIGNMENT_DELAYED,
};

struct topology_topic {
    struct slice name;
    struct subtopology *reader; /* NULL: it is no input */
    bool is_source;
    const struct streams_group_topology_value_topic_info *internal; /* NULL: not to be created */
    /* Numbers of partitions, of the last fit. */
    int32_t found;   /* 0: the topic does not exist */
    int32_t planned; /* of an internal topic */
};

struct subtopology {
    const struct streams_group_topology_value_subtopologies *told;
    struct uuid key;                /* of its active tasks */
    struct topology_topic **inputs; /* the source topics, then the repartition topics, as in `told` */
    int32_t input_count;
    /* Of the last fit. */
    int32_t first_task, task_count; /* only if the topology is ready; tasks are numbered through all subtopologies */
    bool is_fed, has_fed;           /* the partitions of an input are known; those of its repartition sinks are planned */
};

struct topology {
    struct arena arena;
    struct slice bytes;                        /* the value of its record; equal topologies have the same */
    struct streams_group_topology_value value; /* sorted by id, the shorter first: that is the order of Kafka Streams' numbers */
    struct subtopology *subtopologies;
    int32_t count;
    struct map by_key; /* -> struct subtopology */
    struct map topics; /* name -> struct topology_topic */
    /* Of the last fit. */
    int64_t fitted_version; /* of the cluster; -1: there was none */
    int64_t topics_hash;
    int32_t task_count;
    enum streams_status status;
    char detail[EXPLANATION_MAX];
};

/* Copies the value. Returns NULL if no cluster could run it; then `flaw` says why. */
struct topology *topology_create(const struct streams_group_topology_value *value, uint64_t seed, char flaw[static EXPLANATION_MAX]);
/* Takes NULL. */
void topology_destroy(struct topology *topology);
/* Its heap, estimated; 0 for NULL. */
size_t topology_heap_bytes(const struct topology *topology);
/* By a task key of any role. NULL if there is no such subtopology, or `topology` is NULL. */
const struct subtopology *topology_find(const struct topology *topology, struct uuid key);

/* ---- streams_fit.c ---- */

/* Plans the repartition topics from `found` of the source topics. Returns NULL, or why some cannot be planned. */
const char *topology_plan_repartitions(struct topology *topology);
/* Plans all internal topics, counts the tasks, and sets the status. Cheap if the cluster has not changed. */
void topology_fit(struct topology *topology, const struct group_cluster *cluster);

#endif
