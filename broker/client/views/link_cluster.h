/* Requests of `skiff link` to either cluster. Those to a source go through a broker of the destination, which has the way there and the
 * login. Results live in the client's arena. After NULL or false, client_reason() says why. */
#ifndef SKIFF_BROKER_CLIENT_VIEWS_LINK_CLUSTER_H
#define SKIFF_BROKER_CLIENT_VIEWS_LINK_CLUSTER_H

#include "broker/client/admin.h"
#include "broker/link/core/source_view.h"
#include "controller/metadata/links.h"
#include "proto/codec_build.h"
#include "proto/errors.h"

#define LINK_REQUEST_MS 20000 /* longer than a broker waits for the source */
#define ANY_BROKER      (-1)

struct link_cluster {
    struct client *client;    /* a relayed one with `via` */
    struct link_cluster *via; /* NULL: the client reaches it */
    int32_t via_broker;
    const Skiff__Link *link; /* with `via` */
    struct source_view view;
    const char *address; /* of the broker that has given the view */
    char id[128];        /* with `via`, from the first view on */
    bool is_skiff;       /* likewise */
    bool has_met_other;  /* an address has led to a cluster with another id */
};

/* The cluster at the other end of a link of `via`. */
struct link_cluster link_cluster_behind(struct link_cluster *via);
/* Loads the view, also anew. */
NODISCARD bool link_cluster_load(struct link_cluster *cluster);
/* Likewise, but the first view is of another cluster than `id` only if no address leads to that one. */
NODISCARD bool link_cluster_load_preferring(struct link_cluster *cluster, const char *id);
/* Whether all addresses of the link lead to the cluster of the view. */
bool link_cluster_is_at_each_address(struct link_cluster *cluster);
void link_cluster_deinit(struct link_cluster *cluster);
/* The `node` for a request to that broker with the cluster's client. */
int32_t link_cluster_node(struct link_cluster *cluster, int32_t broker_id);
const Skiff__LinkAnswer *link_cluster_query(struct link_cluster *cluster, int32_t broker_id, uint32_t shard, const Skiff__LinkQuery *query);
/* Returns the cluster's error, or KAFKA_NETWORK_EXCEPTION. */
enum kafka_error link_cluster_change(struct link_cluster *cluster, const Skiff__LinkChange *change);

struct topic_offsets {
    const char *name; /* in */
    int64_t *of;
    int32_t count; /* 0: the cluster lacks the topic */
};
/* ListOffsets for all partitions of these topics. */
NODISCARD bool link_cluster_offsets(struct link_cluster *cluster, struct topic_offsets *topics, size_t count, int64_t timestamp);
/* The same, as that kind of reader sees the logs. */
NODISCARD bool link_cluster_offsets_for(struct link_cluster *cluster, struct topic_offsets *topics, size_t count, int64_t timestamp,
                                        enum admin_reader reader);

struct log_place {
    const char *topic;
    int32_t partition;
    int64_t offset;
};
/* Gets at least one batch, if there is one. */
const struct fetch_response_partitions *link_cluster_fetch(struct link_cluster *cluster, struct log_place place, int32_t bytes_max,
                                                           bool is_read_committed);

#endif
