/* Two admins race to change topics, configs and quotas of their own, make mistakes, and describe the cluster. metadata_history.h has the
 * invariants, besides these:
 *
 *   M-PLACE   a new partition has the replicas that were assigned to it, or else as many racks as possible
 *   N-METRIC  a node's metrics agree with what the checker knows of it, and no counter falls while its process runs */
#ifndef SKIFF_TESTS_SIM_FEATURES_ADMIN_ADMIN_MODEL_H
#define SKIFF_TESTS_SIM_FEATURES_ADMIN_ADMIN_MODEL_H

#include "common/metrics.h"
#include "tests/sim/features/admin_session.h"

#define ADMIN_CLIENT_ID "first-admin"
#define QUOTA_ENTITIES  6

enum admin_object {
    OBJECT_PLACED_TOPIC,   /* the controller places its replicas */
    OBJECT_ASSIGNED_TOPIC, /* the admin assigns them */
    OBJECT_GROUP,
    OBJECT_SUBSCRIPTION,
    OBJECT_ALL_BROKERS,
    OBJECT_FIRST_BROKER,
    OBJECT_FIRST_QUOTA = OBJECT_FIRST_BROKER + WORKLOAD_NODES_MAX,
    OBJECT_COUNT = OBJECT_FIRST_QUOTA + QUOTA_ENTITIES
};
#define ADMIN_TOPICS 2
/* The first fields of a resource are its configs. */
#define CONFIG_FIELDS    3
#define FIELD_PARTITIONS CONFIG_FIELDS /* of a topic; 0: it does not exist */

struct admin_model {
    struct metadata_history history;
    struct admin_session sessions[2];
    uint32_t rack_count;                 /* 0: brokers have no rack */
    uint32_t first_broker, broker_count; /* at the start */
    struct admin_topic {
        struct uuid id; /* of its latest life */
        int32_t partition_count;
        int64_t preferred_index; /* up to which partition 0 may have had its preferred leader */
    } topics[ADMIN_TOPICS];
    struct prng scrape_draws;
    struct scrape {
        int64_t started_us;
        double counters[METRIC_COUNT];
    } scrapes[WORKLOAD_NODES_MAX];
    uint64_t scrape_count, placed_count;
};
static inline struct admin_model *admin_model_of(const struct cluster *cluster) { return cluster_state(cluster, SIM_FEATURE_ADMIN); }
static inline const char *admin_topic_name(uint32_t object) { return object == OBJECT_PLACED_TOPIC ? "admin.placed" : "admin-assigned"; }

/* admin_topics.c */
void admin_read_topics(struct cluster *cluster, const struct image *image, struct object_state *states);
enum kafka_error admin_topic_exists_rule(const struct object_change *change, const struct object_state *before, struct object_state *after);
session_step_fn admin_create_topic, admin_delete_topic, admin_grow_topic, admin_describe_topics, step_elect_leaders, admin_reassign_wrongly;

/* admin_configs.c */
void admin_read_configs(const struct image *image, struct object_state *states);
/* Draws all configs of the change's object. Returns how many it has put into `configs`. */
int32_t admin_draw_configs(struct admin_session *session, struct object_change *change,
                           struct alter_configs_request_configs configs[static CONFIG_FIELDS + 2]);
session_step_fn step_alter_configs, admin_replace_configs, admin_alter_wrong_resource, step_describe_configs, admin_list_resources;

/* admin_quotas.c */
void admin_read_quotas(const struct image *image, struct object_state *states);
session_step_fn admin_alter_quotas, step_describe_quotas;

/* admin_views.c */
session_step_fn step_describe_cluster, step_describe_quorum, step_list_reassignments;

/* admin_metrics.c */
void admin_scrape_metrics(struct cluster *cluster);

#endif
