/* What controller_channel.c (connection, registration, heartbeats), controller_calls.c (requests for other parts of the broker) and
 * controller_shards.c (the channels of other shards) share. */
#ifndef SKIFF_BROKER_CLUSTER_CONTROLLER_INTERNAL_H
#define SKIFF_BROKER_CLUSTER_CONTROLLER_INTERNAL_H

#include "broker/cluster/controller_channel.h"
#include "controller/metadata/demotion.h"
#include "gen/controller_rpc.pb-c.h"
#include "proto/pb.h"
#include "proto/private_api.h"

struct controller_rpc;
/* `message` is the decoded response, and lives during the call. NULL: none came, or it is malformed. */
typedef void controller_answer_fn(struct controller_rpc *rpc, const void *message, int64_t now_us);

/* One kind of request that this broker sends by itself. At most one of each kind is under way. */
struct controller_rpc {
    struct typed_call typed;
    controller_answer_fn *done;
    struct controller_channel *owner;
    bool is_out;
    int64_t not_before_us; /* after a failure: when the next one may leave */
    uint32_t failures;
};

enum channel_phase {
    PHASE_UNREGISTERED,
    PHASE_WRITING,    /* registered; the broker epoch is being written to the log directories */
    PHASE_REGISTERED, /* still fenced: the image does not have the registration yet */
    PHASE_STARTED,    /* the image has it: heartbeats ask to be unfenced */
};

/* What the first shard's channel has heard from a follower. */
struct follower_view {
    struct controller_channel *channel;
    int64_t applied_index, started_epoch;
    struct topic_id_partition *full;
    size_t full_count;
};

struct controller_channel {
    struct env *env;
    struct controller_channel_options options;
    Skiff__Listener *listeners; /* owned, with their texts */
    char *rack;
    struct controller_channel_disks disks;
    const struct image *image;

    int32_t leader_id; /* -1: unknown */
    char host[HOST_MAX + 1];
    uint16_t port;
    struct channel *channel; /* NULL: not open */
    int64_t reconnect_at_us;
    uint32_t connect_failures;
    struct env_turn_end pump;
    struct env_timer timer;

    enum channel_phase phase;
    int64_t broker_epoch;
    char cluster_id[64];
    int32_t refusal;        /* why the controller refused the last registration, ... */
    uint32_t refusal_count; /* ... and how often in a row */
    bool is_refused;
    bool is_active;
    bool ignores_case;   /* as the last registration found it */
    bool is_gathering;   /* the claims for the next registration */
    bool is_damage_told; /* damaged replicas are named once: when this process registers again, they may be whole again */
    struct controller_rpc registration, heartbeat, alteration, allocation, tiering, reporting, log_reporting;
    bool is_heartbeat_due;
    int64_t next_heartbeat_us;
    int64_t heartbeat_left_us;        /* when the last heartbeat left */
    struct lease_time heartbeat_sent; /* the same on both clocks; INT64_MIN if its answer must not bring a lease any more */
    struct lease lease;
    int64_t silence_us; /* when this node last missed the controllers; INT64_MIN: never */
    int64_t trusted_until_us;
    struct health_reports unhealthy;

    struct topic_id_partition *offline; /* not yet told to the controller */
    size_t offline_count, offline_told;
    struct topic_id_partition *full; /* named in each heartbeat */
    size_t full_count;

    bool is_leaving;
    bool may_leave; /* the controller has moved the leaderships */
    int64_t leave_deadline_us;
    int64_t leaderless_since_us; /* no controller has been known since; counts while leader_id < 0 */
    void (*on_left)(void *user, bool is_moved);
    void *on_left_user;

    struct list proposals;    /* struct alter_partition; those with is_sent are in the request under way */
    struct list tier_changes; /* struct alter_tier */
    struct replica_log_report *log_reports;
    size_t log_report_count; /* those that are not sent yet */
    struct list id_requests;
    int64_t next_id, ids_left;
    struct list forwards;
    struct channel *forward_channel; /* the connection for `forwards`; NULL: not open */

    struct map topic_reports, marker_reports; /* controller_deleted.c */

    struct follower_view followers[SHARDS_MAX - 1];
    size_t follower_count;
    /* Only of a follower: */
    struct controller_channel *first;
    struct follower_view *view; /* belongs to the first one's thread */
    int64_t told_index;
    bool wants_lease;
};

static inline bool controller_is_registered(const struct controller_channel *cc)
{
    return cc->phase == PHASE_REGISTERED || cc->phase == PHASE_STARTED;
}
void controller_set_active(struct controller_channel *cc, bool is_active, int64_t now_us);

/* Sends what is due at the end of this turn of the loop. */
static inline void controller_schedule(struct controller_channel *cc) { env_at_turn_end(cc->env, &cc->pump); }

void controller_send(struct controller_channel *cc, struct controller_rpc *rpc, enum private_api api, const ProtobufCMessage *message,
                     const ProtobufCMessageDescriptor *response, controller_answer_fn *done);
Skiff__Sender controller_sender(struct controller_channel *cc);
/* The request failed: the next one waits, longer after each failure. */
void controller_rpc_failed(struct controller_rpc *rpc, int64_t now_us);
static inline bool controller_rpc_may_go(const struct controller_rpc *rpc, int64_t now_us)
{
    return !rpc->is_out && now_us >= rpc->not_before_us;
}
/* Handles errors that any answer may have, and returns true if it did: after STALE_BROKER_EPOCH the broker registers again, after
 * NOT_CONTROLLER the request waits. */
bool controller_handle_outcome(struct controller_channel *cc, struct controller_rpc *rpc, const Skiff__Outcome *outcome, int64_t now_us);

/* Groups the replicas by topic, as requests need them. The result lives in the arena. */
Skiff__PartitionList **controller_partition_lists(struct arena *arena, const struct topic_id_partition *targets, size_t count,
                                                  size_t *list_count);

/* Opens a connection to the active controller. */
struct channel *controller_connect(struct controller_channel *cc, const char *purpose, const struct channel_handler *handler);

/* ---- controller_shards.c ---- */

/* All zero: the lease stays as it is. */
struct lease_change {
    bool is_dropped;
    struct lease_promise promise;
    struct lease_time sent;
};
/* To be called when the registration, is_active or the lease has changed. */
void controller_tell_followers(const struct controller_channel *cc, struct lease_change lease);
/* What a follower does in place of registering and sending heartbeats. */
void controller_tell_first(struct controller_channel *cc);
void controller_speak_for_followers(const struct controller_channel *cc, struct arena *arena, Skiff__BrokerHeartbeatRequest *request);

/* ---- controller_deleted.c ---- */

static inline bool controller_has_reports(const struct controller_channel *cc)
{
    return map_count(&cc->topic_reports) + map_count(&cc->marker_reports) > 0;
}
void controller_send_reports(struct controller_channel *cc);
void controller_drop_reports(struct controller_channel *cc);

/* ---- controller_tier.c ---- */

void controller_send_tier_changes(struct controller_channel *cc);

/* ---- controller_log_reports.c ---- */

void controller_send_log_reports(struct controller_channel *cc);

/* ---- controller_calls.c ---- */

/* Closes the connection for forwarded requests, because another controller is active now. */
void controller_calls_hang_up(struct controller_channel *cc);

void controller_calls_pump(struct controller_channel *cc, int64_t now_us);
/* The connection to the controller is gone: what was under way will be sent again. */
void controller_calls_disconnected(struct controller_channel *cc);
/* The earliest time at which one of the waiting requests may leave, or INT64_MAX. */
int64_t controller_calls_next_us(const struct controller_channel *cc);
void controller_calls_drop(struct controller_channel *cc);

#endif
