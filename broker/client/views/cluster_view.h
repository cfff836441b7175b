/* The nodes and partitions of a cluster as a command sees them, put together from Kafka's admin requests. Everything in a view lives in the
 * client's arena. */
#ifndef SKIFF_BROKER_CLIENT_VIEWS_CLUSTER_VIEW_H
#define SKIFF_BROKER_CLIENT_VIEWS_CLUSTER_VIEW_H

#include "broker/client/admin.h"
#include "controller/metadata/image.h"
#include "gen/kmsg.h"

#define VIEW_UNKNOWN (-1)
#define VIEW_DENIED_TEXT "this user may not Describe the cluster"

/* A registered broker, a voter, or an id that partitions or drained.brokers still name. */
struct view_node {
    int32_t id;
    bool is_broker; /* registered as one */
    bool is_controller, is_voter;
    bool is_up;                       /* a broker: unfenced; another node: is_voting */
    bool is_voting;                   /* a voter in contact with the active controller, with the disk that the quorum knows */
    bool is_drained;                  /* or being drained */
    bool is_cordoned;                 /* none of its log directories takes new replicas */
    struct slice host, rack, version; /* null: none, or not known */
    int32_t port;
    struct uuid voter_directory;
    int64_t replicas, leaders;
    int64_t bytes, free_bytes;                         /* VIEW_UNKNOWN: it has not answered */
    const struct describe_log_dirs_response *log_dirs; /* its answer, or NULL */
    bool has_answered;                                 /* also if only with a refusal */
    const struct api_versions_response *facts;         /* NULL before view_load_versions(), and without an answer */
};

struct view_partition {
    struct slice topic;
    int32_t index, leader;
    bool is_internal;
    int32_t min_isr; /* 0 before view_load_min_isr() */
    struct node_ids replicas, isr, adding, removing;
    int64_t *sizes; /* of the log of each replica; 0 if its broker has not answered */
};

struct cluster_view {
    struct client *client;
    int32_t source; /* the broker that has described the cluster */
    bool is_denied; /* the user may not describe the cluster, so quorum, disks and sizes are not known */
    struct slice cluster_id;
    struct slice drain_orders; /* drained.brokers */
    int32_t active_controller; /* VIEW_UNKNOWN: the quorum has not answered, so the voters are not known either */
    struct view_node *nodes;   /* in the order of their ids */
    size_t node_count, node_capacity;
    size_t idle_controllers;           /* nodes that follow the quorum, and are neither voters nor brokers */
    struct view_partition *partitions; /* in the order of topic and index */
    size_t partition_count;
    int64_t under_replicated, offline; /* partitions; replicas that a reassignment is adding do not count as missing */
};

/* The partitions of one topic in a view. */
struct topic_span {
    const struct view_partition *at;
    int32_t count;
    int32_t factor;                    /* of its first partition, without replicas that are being added */
    int32_t offline, under_replicated; /* partitions */
    int64_t bytes;                     /* of one replica of each partition; VIEW_UNKNOWN if that of any is unknown */
};

/* Returns false if no broker describes the cluster: client_reason() says why. */
NODISCARD bool view_load(struct cluster_view *view, struct client *client);
/* The two halves of view_load(). Without an active controller the second one waits for the client's timeout. */
NODISCARD bool view_load_without_quorum(struct cluster_view *view, struct client *client);
void view_load_quorum(struct cluster_view *view);
/* Asks each running node for its version, its roles and its facts. */
void view_load_versions(struct cluster_view *view);
/* Asks for min.insync.replicas of all topics. Returns false like view_load(). */
NODISCARD bool view_load_min_isr(struct cluster_view *view);
/* Asks that broker whether all its replicas are in sync. One that is behind may still show the ISRs from before its restart. */
bool view_is_in_sync_by_own_account(const struct cluster_view *view, int32_t broker_id);
/* NULL: there is no such node. */
struct view_node *view_node(const struct cluster_view *view, int32_t id);
bool view_is_under_replicated(const struct view_partition *partition);
/* The size of the partition's log on that broker; 0 if it has none. */
int64_t view_replica_bytes(const struct view_partition *partition, int32_t broker_id);
/* The size of the largest replica whose broker has answered. VIEW_UNKNOWN without one, and without a leader: the replicas that are left
 * may lack anything. */
int64_t view_partition_bytes(const struct cluster_view *view, const struct view_partition *partition);
/* The topic whose first partition has this index. */
struct topic_span view_topic_at(const struct cluster_view *view, size_t index);
/* Such as "1.5 GiB"; "-" if it is unknown. */
struct slice view_bytes_text(struct arena *arena, int64_t bytes);

#endif
