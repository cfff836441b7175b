/* The broker's link to the active controller: registration, heartbeats, ISR proposals, producer ids, forwarded admin requests.
 *
 *   START --register--> REGISTERED --recovered, own registration applied--> ACTIVE (unfenced) --shut down--> LEAVING --> LEFT
 *                           ^                                                  |
 *                           +--------- STALE_BROKER_EPOCH: register anew ------+
 *
 * The controller half of this process tells which controller is active (METADATA_UPDATE_LEADER). Requests wait until there is one. If
 * another one becomes active, they are sent to it again; each gets one answer. An ISR proposal is repeated until the controller says what
 * became of it: the controller takes it only for the epochs that it names, so a second copy is harmless. Heartbeats leave every 2 s, and at
 * once when there is news. One owner thread: the env's. */
#ifndef SKIFF_BROKER_CLUSTER_CONTROLLER_CHANNEL_H
#define SKIFF_BROKER_CLUSTER_CONTROLLER_CHANNEL_H

#include "broker/cluster/lease.h"
#include "broker/storage/disks/disks.h"
#include "common/env.h"
#include "controller/metadata/access.h"
#include "controller/metadata/cluster_settings.h"
#include "controller/metadata/image.h"
#include "proto/net/channel.h"
#include "proto/partition_ids.h"

struct controller_channel;

struct controller_channel_listener {
    const char *name, *host; /* advertised */
    uint16_t port;
    int16_t security_protocol;
};

/* What the channel needs of this node's partitions. */
struct controller_channel_disks {
    struct disk_claims (*claims)(const void *user);
    /* Writes the broker epoch and the cluster id into every usable directory. done(ERR_OK): every directory has them, or has failed. */
    void (*write_epoch)(void *user, int64_t broker_epoch, const char *cluster_id,
                        void (*done)(void *done_user, enum err err, int64_t now_us), void *done_user);
    /* The image has this process's registration: from now on obey what it says of the partitions. */
    void (*start)(void *user, int64_t broker_epoch);
    void *user;
    /* Optional. Brings what claims() returns up to date, before each registration. */
    void (*gather)(void *user, void (*done)(void *done_user), void *done_user);
};
struct controller_channel_options {
    struct dialer *dialer; /* towards the controllers; NULL: neither TLS nor SASL */
    struct dialer *own_dialer; /* in its place while the controller of this process is active; NULL: the same */
    int32_t node_id;
    struct uuid incarnation;                             /* a new one for each process */
    const struct controller_channel_listener *listeners; /* the first one is for other brokers; copied */
    size_t listener_count;
    struct slice log_dirs, cordoned_dirs; /* as the file has them; borrowed */
    const char *rack;                     /* "" : none; copied */
    char file_settings[CLUSTER_REPORT_MAX]; /* cluster_settings_report() */
    int64_t heartbeat_interval_ms;        /* broker.heartbeat.interval.ms */
    int64_t request_timeout_ms;           /* controller.socket.timeout.ms */
    /* The broker was unfenced (true) or fenced: clients may be told that the node is ready. Optional. */
    void (*on_active)(void *user, bool is_active, int64_t now_us);
    /* The registration was refused for good: another living process has this node id, the cluster is another one, ... */
    void (*on_refused)(void *user, enum kafka_error error, const char *message);
    void *user;
};

struct controller_channel *controller_channel_create(struct env *env, const struct controller_channel_options *options,
                                                     const struct controller_channel_disks *disks, const struct image *image);
/* For the shards of a node, before their loops run. Only the first one's channel registers and sends heartbeats, for all. The others need
 * only start() of their disks. All loops must have ended before one of the channels is destroyed. */
void controller_channel_add_follower(struct controller_channel *first, struct controller_channel *follower);
/* Drops the calls under way: no callback comes any more. */
void controller_channel_destroy(struct controller_channel *channel);

/* Takes METADATA_UPDATE_LEADER: which controller is active. leader_id -1: none is known. */
void controller_channel_on_leader(struct controller_channel *channel, int32_t leader_id, const char *host, uint16_t port, int64_t term);
/* To be called when the partitions have applied a newer image. `announce`: the controller waits to hear that (image_delta.announce). */
void controller_channel_on_applied(struct controller_channel *channel, bool announce);
/* A log directory went offline, with these replicas in it. */
void controller_channel_on_offline(struct controller_channel *channel, const struct topic_id_partition *replicas, size_t count);
/* Tells the controller which replicas are in a full log directory. Each call replaces the list before, which is copied; count 0: all have
 * space again. Where another in-sync replica has space, the controller takes them out of the ISR and lets another replica lead. They may
 * come back when a later list does not have them. Do not fetch records for them meanwhile: their leaders would propose them for the ISR
 * again and again. */
void controller_channel_set_full(struct controller_channel *channel, const struct topic_id_partition *replicas, size_t count);

bool controller_channel_is_active(const struct controller_channel *channel);
/* The broker's lease. It changes with each heartbeat. */
const struct lease *controller_channel_lease(const struct controller_channel *channel);
/* Whether the lease holds now: no other coordinator serves what this broker leads, so it may answer from memory. */
bool controller_channel_holds_lease(const struct controller_channel *channel);
/* Takes METADATA_UPDATE_SILENCE. */
void controller_channel_on_silence(struct controller_channel *channel);
/* Whether the lease holds, and was confirmed after the last silence. Partitions, unlike coordinators, move before a lease is over. */
bool controller_channel_is_in_touch(const struct controller_channel *channel);
/* This broker cannot be demoted for a stall before `until_us` (neighbours.h). Reaching that time counts as a silence. */
void controller_channel_set_trusted(struct controller_channel *channel, int64_t until_us);
/* Replaces what heartbeats report of this broker's neighbours, and sends one if there is or was anything to report. */
struct health_reports;
void controller_channel_report_health(struct controller_channel *channel, const struct health_reports *reports);
/* To be called when a client was refused because there is no lease: the next heartbeat leaves soon, not after its interval. */
void controller_channel_renew_lease(struct controller_channel *channel);
/* Sends a heartbeat at once, because something waits for its answer. */
void controller_channel_ask(struct controller_channel *channel);
/* The broker epoch of the current registration; -1 before the first one. Fetches to other leaders carry it as the replica epoch. */
int64_t controller_channel_broker_epoch(const struct controller_channel *channel);

/* ---- ISR proposals ---- */

struct alter_partition_member {
    int32_t broker_id;
    int64_t broker_epoch;
};
struct alter_partition {
    struct list_node node;
    struct uuid topic_id;
    int32_t partition;
    struct isr_proposal proposal; /* the caller gets it back with the answer */
    struct alter_partition_member members[REPLICAS_MAX];
    size_t member_count;
    bool is_recovering;
    enum kafka_error error; /* the answer; the new ISR itself comes with the metadata */
    void (*done)(struct alter_partition *item, int64_t now_us);
    void *user;
    bool is_sent;
};
/* One request is under way at a time. Proposals that come meanwhile leave together in the next one. */
void controller_channel_alter_partition(struct controller_channel *channel, struct alter_partition *item);
/* Forgets the item. Does nothing if it is not under way. */
void controller_channel_cancel_alter(struct controller_channel *channel, struct alter_partition *item);

/* ---- tiered storage ---- */

/* TierChange of proto/controller_rpc.proto. Begins as zeros. */
struct alter_tier {
    struct list_node node;
    int32_t leader_epoch;
    int64_t prior_sequence;
    struct image_tier wanted;
    bool is_topic_cleared; /* in place of all that: the store has nothing of the deleted topic in wanted.key */
    struct image_store_owner owner; /* in place of all that, unless its sequence is 0 */
};
/* Sends the item once, as it is when it leaves. There is no answer: the caller repeats it until the metadata shows the change. */
void controller_channel_alter_tier(struct controller_channel *channel, struct alter_tier *item);
/* Does nothing if the item has left. */
void controller_channel_cancel_tier(struct alter_tier *item);

/* ---- where logs end ---- */

/* LogReport of proto/controller_rpc.proto. */
struct replica_log_report {
    struct topic_id_partition target;
    int32_t leader_epoch, last_epoch;
    int64_t start_offset, end_offset;
    struct log_epochs epochs;
    bool refuses_truncation, lacks_only_oldest, has_crashed, is_complete;
};
/* Takes over the array, and sends each report once, in place of those that have not left yet. There is no answer: the caller repeats them
 * until the metadata shows an election. */
void controller_channel_report_logs(struct controller_channel *channel, struct replica_log_report *reports, size_t count);

/* ---- deleted topics that are kept ---- */

/* DeletedTopicReport and PendingMarkerRecord of proto/controller_rpc.proto. There is no answer: the caller repeats a report until the
 * metadata shows its effect. */
struct image_marker;
void controller_channel_report_deleted(struct controller_channel *channel, struct uuid topic_id, bool wants_drop, int64_t delay_ms);
void controller_channel_report_marker(struct controller_channel *channel, const struct image_marker *marker, bool is_removed);

/* ---- producer ids ---- */

struct producer_id_request {
    struct list_node node;
    void (*done)(struct producer_id_request *request, enum kafka_error error, int64_t producer_id, int64_t now_us);
    void *user;
};
/* Gives out one id of the block that this node has from the controller, and asks for a new block when none is left. done() may come from
 * inside the call. */
void controller_channel_next_producer_id(struct controller_channel *channel, struct producer_id_request *request);
void controller_channel_cancel_producer_id(struct producer_id_request *request);

/* ---- forwarding ---- */

struct forward_topic {
    struct slice name;
    struct uuid id;
};
struct forward {
    /* In; the texts and the body are copied. */
    const struct access *client; /* NULL: the request is this broker's own */
    int16_t api_key, api_version;
    struct slice body; /* a request body without header */
    /* The topics that the request means, by name and id. So a repeated request does not meet a new topic of the same name. Copied. */
    const struct forward_topic *resolved;
    size_t resolved_count;
    int64_t timeout_ms;
    /* KAFKA_NONE: `body` is the body of the response in the version of the request, inside `frame`. Otherwise REQUEST_TIMED_OUT, or the
     * error of the controller. Never called from inside controller_channel_forward(). */
    void (*done)(struct forward *forward, enum kafka_error error, struct buf *frame, struct slice body, int64_t now_us);
    void *user;
    /* the channel's: */
    struct list_node node;
    struct env_timer timer;
    struct controller_channel *owner;
    struct buf *encoded;
    struct channel_call call;
    int64_t not_before_us;
};
void controller_channel_forward(struct controller_channel *channel, struct forward *forward);
void controller_channel_cancel_forward(struct forward *forward);

/* ---- shutdown ---- */

/* Gives up the lease for good. All followers must have done so before the first channel shuts down. */
void controller_channel_resign(struct controller_channel *channel);
/* Asks the controller to move the leaderships of this broker to others. done() comes when this broker has applied the moves, after
 * timeout_ms, or if no controller can be found. `is_moved` is the controller's word. Heartbeats go on until then. */
void controller_channel_shut_down(struct controller_channel *channel, int64_t timeout_ms, void (*done)(void *user, bool is_moved),
                                  void *user);

#endif
