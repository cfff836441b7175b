/* Passes requests to their handlers: looks the API up in handlers.def, checks the version and the permission, decodes the request and calls
 * the handler. One owner thread: the broker's. */
#ifndef SKIFF_BROKER_HANDLERS_DISPATCH_H
#define SKIFF_BROKER_HANDLERS_DISPATCH_H

#include "broker/handlers/late_brokers.h"
#include "broker/handlers/leader_hold.h"
#include "common/config/config.h"
#include "common/histogram.h"
#include "controller/metadata/acl.h"
#include "controller/metadata/quota.h"
#include "proto/net/connection.h"

struct call;
struct image;
struct replica_manager;
struct controller_channel;
struct group_coordinator;
struct txn_coordinator;
struct queues;
struct hanging_watch;
struct history;
struct listener_config;

enum handler_scope { SCOPE_WHOLE, SCOPE_EACH, SCOPE_NONE };
struct handler {
    int16_t api_key, version_min, version_max;
    enum request_progress (*handle)(struct call *call, const void *message);
    enum acl_operation operation;
    enum acl_resource resource;
    enum handler_scope scope;
};
extern const struct handler handlers[];
extern const size_t handler_count;
/* NULL: this broker does not serve the API. */
const struct handler *handler_find(int16_t api_key);

/* The file descriptors of the process, as they were last counted. */
struct descriptor_count {
    void (*count)(int64_t *used, int64_t *max); /* NULL: there is no process to ask */
    int64_t used, max, valid_until_us;
};

/* What all handlers share. The parts that it points to belong to broker_node, and outlive all calls. */
struct dispatch {
    struct env *env;
    const struct config *config;
    const struct image *image;
    struct replica_manager *replicas;
    struct controller_channel *controller;
    struct group_coordinator *groups;
    struct txn_coordinator *transactions;
    struct queues *queues;
    const struct hanging_watch *hanging;
    const int32_t *table_partitions_behind; /* may be NULL */
    struct links *links;
    struct history *history; /* optional */
    struct node_security *security;
    struct authorizer *authorizer;
    struct shard_faults *faults; /* NULL without --allow-faults */
    int32_t node_id;
    uint32_t shard, shard_count;
    struct dispatch *const *shards; /* of the node, if it has several. Of another one only env and `shard` may be read. */
    /* For requests from other shards. It passes them to dispatch_request() when it would those of its own connections. */
    enum request_progress (*admit)(void *user, struct request *request);
    void *admit_user;
    struct list visitors;         /* such requests that are not finished */
    bool is_stopping;             /* no request may begin to wait any more */
    struct list creations;        /* struct topic_creation: topics that are being created because a client asked for them */
    struct list failed_creations; /* struct failed_creation, the oldest first */
    uint32_t creation_count, failed_creation_count;
    int64_t brokers_awaited_until_us; /* 0 before the first of them */
    struct log_limit creation_log;
    struct leader_hold hold;
    struct late_brokers late_brokers;
    struct quotas quotas;
    struct descriptor_count descriptors;
    int32_t (*busy_percent)(struct env *env); /* optional */
    const struct server *server;              /* with the shard's connections; optional */
    const struct listener_config *registry;   /* of the node's schema registry; NULL without one */
    const _Atomic int32_t *registry_percent;  /* how full it is */
    size_t waiting_fetch_bytes;               /* memory of unanswered fetches; above their budget new fetches do not wait for records */
    size_t marker_bytes;                      /* memory of unanswered WriteTxnMarkers requests */
    struct histogram *times;                  /* one for each API, in the order of handlers[], then one for the fetches of followers */
    uint64_t *throttled;                      /* in the same order: answers after which the client had to be silent for a while */
    struct call *running;                     /* the call whose handler runs now; NULL as soon as it has ended */
    uint64_t tag_count;                       /* of connections that have got a tag */
    uint64_t refused_count;                   /* requests that no handler served, or whose connection was closed for them */
};

void dispatch_init(struct dispatch *dispatch, struct env *env, const struct config *config, const struct image *image,
                   struct replica_manager *replicas, struct controller_channel *controller, struct group_coordinator *groups,
                   int32_t node_id);
/* Treats the requests from other shards as if their connections had broken. To be called where this shard closes its own for good. */
void dispatch_dismiss_visitors(struct dispatch *dispatch);
void dispatch_deinit(struct dispatch *dispatch);
/* The on_request() of struct server_handler; `user` is the dispatch. */
enum request_progress dispatch_request(void *user, struct request *request);

/* How full a limit is that fills over days; -1 for the others. */
int32_t dispatch_percent_used(const struct dispatch *dispatch, enum budget budget);
/* Adds the counts and times of requests, by API. */
struct metrics;
void dispatch_measure(const struct dispatch *dispatch, struct metrics *metrics);

static inline const struct image *dispatch_image(const struct dispatch *dispatch) { return dispatch->image; }

#endif
