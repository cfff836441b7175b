/* Shared by the files of the controller node. No other file includes it.
 *
 * Office: the time in which this node is the active controller.
 *
 *   controller_node.c       construction; Raft's callbacks; what the broker is told
 *   controller_operation.c  operations: locks, proposals, commits, answers
 *   controller_requests.c   requests of brokers (20100-20103, 20106)
 *   controller_log_reports.c  reports of where logs end (20110)
 *   controller_forward.c    clients' admin requests (20104)
 *   controller_tools.c      Kafka's own APIs, for tools
 *   controller_security.c   those of them about ACLs and credentials
 *   controller_voters.c     requests that change the voters
 *   controller_sessions.c   dialing, fencing, preferred leaders
 *   controller_watch.c      which brokers are cut off
 *   controller_demotion.c   brokers that their neighbours report as unhealthy
 *   controller_mover.c      drains, the balancer, cordons
 *   controller_settings.c   the settings that the cluster takes from its brokers' files
 *   controller_deleted.c    deleted topics that are kept: their clock, undelete, reports of brokers
 *   controller_audit.c      audit lines for changes that no client has asked for
 *   controller_recall.c     the metadata as this node last knew it, until it has caught up
 *   controller_upgrade.c    a cluster below the lowest skiff.version raises itself
 *   controller_news.c       log lines about changes, for people
 *   controller_metrics.c    its part of /metrics */
#ifndef SKIFF_CONTROLLER_NODE_CONTROLLER_INTERNAL_H
#define SKIFF_CONTROLLER_NODE_CONTROLLER_INTERNAL_H

#include "controller/control/heartbeat.h"
#include "controller/control/log_reports.h"
#include "controller/control/reach.h"
#include "controller/control/told_replicas.h"
#include "controller/metadata/delta.h"
#include "controller/metadata/quota.h"
#include "controller/node/change_text.h"
#include "controller/node/controller_locks.h"
#include "controller/node/controller_node.h"
#include "gen/controller_rpc.pb-c.h"
#include "gen/kmsg.h"
#include "proto/private_api.h"
#include "proto/request_cost.h"

/* ---- operations ------------------------------------------------------------------------------------------------------ */

struct operation;

struct operation_kind {
    const char *name;
    /* Names the locks for what the operation reads and writes. Called again if the image has changed while the operation waited. */
    void (*locks)(struct operation *operation);
    /* Writes the records and the answer from the current image, and changes nothing else. Called once, with the locks held. */
    void (*decide)(struct operation *operation);
    /* Optional: called when the records are replayed. */
    void (*committed)(struct operation *operation, int64_t now_us);
    /* The answer waits until the active brokers have applied the records. Without records it waits until a majority has confirmed that
     * this controller is still the active one. */
    bool waits_for_brokers;
};

enum operation_state {
    OPERATION_WAITING,   /* for locks */
    OPERATION_PROPOSED,  /* its batches go through the log, one after the other */
    OPERATION_COMMITTED, /* the brokers apply it */
    OPERATION_UNCONFIRMED, /* it has no records, and was decided on an image that may be outdated */
};

struct operation {
    struct list_node node; /* in the list of its state */
    struct controller_node *controller;
    const struct operation_kind *kind;
    enum operation_state state;
    struct request *request; /* NULL: the controller's own */
    struct access *access;   /* of the client that has asked; NULL: a node has */
    struct change_text change; /* what a client's request changes, in words (change_text.h); in the arena */
    struct change_part *unaudited; /* the same for the records that are on their way, if no client's words cover them */
    int32_t sender_id;             /* the node that has asked, or this one */
    void *message;             /* the decoded request, or what decide() leaves for committed(); in the arena */
    struct arena arena;
    struct records records;
    struct lock_set locks;
    struct arena_mark before_locks;
    int64_t locks_index; /* index of the image that `locks` was made from; -1: not made yet */
    struct buf *answer;  /* body of the response; NULL without a request, or if it would be too large */
    struct buf **batches;
    uint32_t batch_count, batch_next;
    int64_t index, term;  /* of the batch that was proposed last; 0: no batch is on its way */
    int64_t answer_by_us; /* OPERATION_COMMITTED: it waits no longer than this */
    int64_t decided_us;   /* OPERATION_UNCONFIRMED */
    uint64_t connection;  /* the one that the request came on */
    int64_t broker_id;    /* the broker that the request is about */
    int64_t forgotten_epoch; /* of a registration: cluster_forgotten_epoch() */
    bool is_shutdown;     /* a heartbeat that starts a controlled shutdown */
    bool has_more_steps;  /* set by decide(): it keeps its locks, and decides again when these records are replayed */
    bool is_told_by_records; /* a client's request whose summary does not name all that it changes */
    bool has_evidence;    /* a fence that did not wait for the session timeout */
};

/* ---- the node -------------------------------------------------------------------------------------------------------- */

#define ELECTION_WAIT_US 1000000

struct controller_node {
    struct env *env;
    struct controller_node_config config;
    struct server server;
    struct node_security *security;
    struct authorizer *authorizer; /* in `security` */
    int64_t applied_term;
    uint16_t port;
    uint16_t own_port; /* of OWN_LISTENER_NAME; 0: there is none */
    uint64_t last_connection;
    struct raft_node *raft;
    struct prng prng;
    /* The replicated state. */
    struct image image;
    struct image_delta delta;
    struct uuid cluster_id;
    struct upgrade *upgrade;
    /* Office. */
    struct raft_node_leader raft_leader; /* as Raft has said it */
    struct raft_node_leader leader;      /* the same, but is_self is false while the cluster needs an upgrade */
    bool awaits_election; /* the leader was lost a moment ago, and no other is known yet */
    struct env_timer election_timer;
    struct heartbeats heartbeats;
    struct told_replicas full, offline;
    struct log_reports log_reports;
    struct reach reach;
    int64_t set_aside_index; /* of the last records that took leaderships from live brokers */
    struct watch *watch;
    struct news *news;
    struct demoter *demoter;             /* NULL outside the office */
    struct mover *mover;                 /* NULL outside the office */
    struct file_reports *file_reports;   /* NULL outside the office */
    struct env_timer settings_timer;
    struct deletion_clock *deletions;    /* NULL outside the office */
    struct voter_request *voter_request; /* the one under way, or NULL */
    struct env_timer voter_timer;
    uint64_t voters_hash; /* as the audit log last saw them; 0: not yet */
    struct locks locks;
    struct quotas quotas;                     /* for partitions that clients create and delete */
    struct list waiting, proposed, committed; /* struct operation */
    struct list unconfirmed;                  /* the same */
    struct list held;                         /* struct held_request: waits for evidence, for other brokers or for the office */
    struct list dials;                        /* struct dial */
    struct env_timer session_timer, balance_timer, answer_timer, retry_timer, confirm_timer;
    int64_t session_timer_us; /* when it is to fire */
    bool is_balance_due;      /* balance_timer runs */
    bool has_failed;          /* the log holds a record that this version cannot replay: the image is void */
    bool is_pumping, is_retrying;
    uint64_t elections, unclean_elections; /* of partition leaders, while in office */
};

static inline bool controller_is_active(const struct controller_node *node) { return node->leader.is_self && !node->has_failed; }

/* controller_node.c */
void controller_fail(struct controller_node *node, const char *reason);
void controller_publish_silence(struct controller_node *node);
/* Lets the authorizer decide once the image has all that was committed before this node started (U-DENY). */
void controller_check_caught_up(struct controller_node *node);

/* controller_operation.c */
struct operation *operation_create(struct controller_node *node, const struct operation_kind *kind, struct request *request,
                                   size_t memory_max);
/* Starts the operation, now or when its locks are free. It ends by itself. */
void operation_submit(struct operation *operation);
/* Decides and answers at once: for operations that write no records. */
void operation_decide_now(struct operation *operation);
/* Sends operation->answer, and ends the operation. */
void operation_answer(struct operation *operation);
/* Ends the operation without an answer. The request belongs to the caller again. */
void operation_forget(struct operation *operation);
/* Whether such an operation waits or is proposed. NO_BROKER: about any broker. */
bool operation_is_under_way(const struct controller_node *node, const struct operation_kind *kind, int32_t broker_id);
/* What a control function needs, for decide(). */
struct control operation_control(struct operation *operation);
/* A batch was committed and replayed. */
void operations_on_committed(struct controller_node *node, int64_t index, int64_t term, int64_t now_us);
/* The active brokers have changed, or the indexes that they have applied. */
void operations_on_applied(struct controller_node *node, int64_t now_us);
/* The office has ended. */
void operations_drop_all(struct controller_node *node);
void operations_on_retry(struct env_timer *timer, int64_t now_us);
void operations_on_answer_time(struct env_timer *timer, int64_t now_us);
void operations_on_confirm_time(struct env_timer *timer, int64_t now_us);
/* For locks(). */
void operation_lock_brokers(struct operation *operation, enum lock_mode mode);
void operation_lock_all_brokers(struct operation *operation); /* exclusively */
void operation_lock_topic(struct operation *operation, struct slice name);
void operation_lock_topic_id(struct operation *operation, ProtobufCBinaryData topic_id);
void operation_lock_name(struct operation *operation, const char *name);

/* controller_requests.c */
enum request_progress controller_on_request(void *user, struct request *request);
void controller_on_closed(void *user, struct connection *connection);
void controller_refuse(struct controller_node *node, struct request *request, enum kafka_error error, const char *message);
/* The request is served anew when something happens, and at the latest `wait_us` after it was received. */
void controller_hold_request(struct controller_node *node, struct request *request, int64_t wait_us);
/* Looks at the held requests again. */
void controller_retry_held(struct controller_node *node);
/* When the first held request has waited long enough; INT64_MAX: none is held. */
int64_t controller_held_until_us(const struct controller_node *node);
uint64_t controller_connection_id(struct controller_node *node, struct request *request);

/* controller_forward.c */
void controller_on_forward(struct operation *operation);
/* A client has sent the request to this node, the active controller, without a broker in between. */
void controller_on_direct(struct controller_node *node, struct request *request, struct slice body);
/* For decide(): the client's request, and its answer. */
void *forward_request(struct operation *operation);
void forward_answer(struct operation *operation, const void *response);
int16_t forward_version(const struct operation *operation);
void forward_answer_error(struct operation *operation, enum kafka_error error, struct slice message);
/* End an operation that was never submitted: with Kafka's response, or with an error in place of one. */
void forward_finish(struct operation *operation, const void *response);
void forward_refuse(struct operation *operation, enum kafka_error error, const char *message);

/* controller_security.c */
void security_lock(struct operation *operation);
void security_decide_create_acls(struct operation *operation);
void security_decide_delete_acls(struct operation *operation);
void security_decide_users(struct operation *operation);
void security_decide_create_token(struct operation *operation);
void security_decide_renew_token(struct operation *operation);
void security_decide_expire_token(struct operation *operation);

/* controller_voters.c */
void voters_on_add(struct operation *operation, const void *message);
void voters_on_remove(struct operation *operation, const void *message);
void voters_on_update(struct operation *operation, const void *message);
void voters_on_timer(struct env_timer *timer, int64_t now_us);
void voters_end_office(struct controller_node *node);
struct controllers_level voters_lowest_level(const struct controller_node *node, uint32_t level_if_unheard);

/* controller_tools.c */
void controller_on_tool_request(struct controller_node *node, struct request *request);
/* The part of an answer to a Kafka request that follows the correlation id; NULL: it would be too large. */
struct buf *controller_encode_answer(int16_t api_key, int16_t api_version, const void *response);
/* Sends the error in the form of the request's API and version. Closes the connection if the request cannot be read. */
void controller_refuse_tool(struct controller_node *node, struct request *request, enum kafka_error error, const char *message);
struct request_cost controller_cost_of(const struct controller_node *node, int16_t api_key, int16_t api_version);
/* Answers a tool whose request has passed the limit in `cost`. */
void controller_refuse_cost(struct controller_node *node, struct request *request, const struct request_cost *cost);
/* For a request about settings that no broker has checked. The result lives in the arena. */
const struct asked_node *controller_as_asked(const struct controller_node *node, const struct access *access, struct arena *arena);
/* The response borrows from the request, and has the rest in the arena. */
void controller_describe_quorum(const struct controller_node *node, const struct describe_quorum_request *request, int16_t api_version,
                                struct arena *arena, struct describe_quorum_response *response);

/* controller_sessions.c */
void sessions_begin(struct controller_node *node, int64_t now_us);
void sessions_end(struct controller_node *node);
/* Does all dials and fences that are due, and sets the timer. */
void sessions_update(struct controller_node *node, int64_t now_us);
bool sessions_is_fencing(const struct controller_node *node, int32_t broker_id);
/* Whether this broker shall leave its ISRs only after another one, which does not run. */
bool sessions_must_leave_later(const struct controller_node *node, int32_t broker_id, int64_t now_us);
void sessions_on_timer(struct env_timer *timer, int64_t now_us);
/* Something has changed, so leaders may have to move. */
void sessions_balance_soon(struct controller_node *node, int64_t now_us);
void sessions_on_balance(struct env_timer *timer, int64_t now_us);
void sessions_on_settings(struct env_timer *timer, int64_t now_us);

/* Takes leaderships from replicas that cannot take records now, at once (replication_set_aside()). */
void sessions_set_aside(struct controller_node *node);
void sessions_on_committed(struct controller_node *node);
/* A broker that was cut off sends heartbeats again. It comes back when it has applied the records that moved its leaderships. */
void sessions_on_returning(struct controller_node *node, const Skiff__BrokerHeartbeatRequest *heartbeat);
/* Whether the broker is between the two batches that fence and unfence it for that. */
bool sessions_is_stepping(const struct controller_node *node, int32_t broker_id);
/* A broker told which of its replicas have no space. */
void sessions_on_full(struct controller_node *node, const Skiff__BrokerHeartbeatRequest *heartbeat);
/* A broker told which of its replicas are in a log directory that has failed. */
void sessions_on_offline(struct controller_node *node, const Skiff__BrokerHeartbeatRequest *heartbeat);
/* A broker that applies no metadata loses its leaderships. */
void sessions_on_applied(struct controller_node *node, const Skiff__BrokerHeartbeatRequest *heartbeat, int64_t now_us);

/* controller_watch.c */
void watch_create(struct controller_node *node);
void watch_destroy(struct controller_node *node);
/* node->leader changed. */
void watch_on_leader(struct controller_node *node, int64_t now_us);
void watch_begin_office(struct controller_node *node, int64_t now_us);
void watch_end_office(struct controller_node *node);
/* A node has sent a request to the active controller; `is_watching`: a WATCH. */
void watch_on_word(struct controller_node *node, int32_t node_id, bool is_watching, int64_t now_us);
void watch_on_request(struct operation *operation);

/* controller_demotion.c */
void demoter_begin_office(struct controller_node *node, int64_t now_us);
void demoter_end_office(struct controller_node *node);
/* The delta has the changes of a committed batch. */
void demoter_on_committed(struct controller_node *node);
void demoter_on_heartbeat(struct controller_node *node, const Skiff__BrokerHeartbeatRequest *heartbeat, int64_t now_us);

/* controller_mover.c */
void mover_begin_office(struct controller_node *node, int64_t now_us);
void mover_end_office(struct controller_node *node);
/* The delta has the changes of a committed batch. */
void mover_on_committed(struct controller_node *node, int64_t now_us);
/* Notes whether the broker has cordoned all its log directories. */
void mover_on_heartbeat(struct controller_node *node, const struct image_broker *broker, const Skiff__BrokerHeartbeatRequest *heartbeat);

/* controller_settings.c */
void file_reports_begin(struct controller_node *node, int64_t now_us);
void file_reports_end(struct controller_node *node);
/* Adds the records that store what the brokers agree on, and returns those settings as text. */
struct slice file_reports_decide(struct controller_node *node, struct control *control);
/* The delta has the changes of a committed batch. */
void file_reports_on_committed(struct controller_node *node, int64_t now_us);
void file_reports_on_heartbeat(struct controller_node *node, const Skiff__BrokerHeartbeatRequest *heartbeat, int64_t now_us);

/* controller_deleted.c */
extern const struct operation_kind REPORT_DELETED;
void deletions_begin_office(struct controller_node *node, int64_t now_us);
void deletions_end_office(struct controller_node *node);
/* The delta has the changes of a committed batch. */
void deletions_on_committed(struct controller_node *node, int64_t now_us);
/* For struct control. */
int64_t deletions_uncounted_ms(const struct controller_node *node);
/* For a DeleteTopics request with an action (proto/deleted_action.h). */
void deletions_decide_action(struct operation *operation);

/* controller_news.c */
void news_create(struct controller_node *node);
void news_destroy(struct controller_node *node);
/* The delta has the changes of a committed batch. */
void news_on_committed(struct controller_node *node, int64_t now_us);
/* The change that a client requested is committed (change_text.h). */
void news_on_change(struct controller_node *node, const Skiff__ForwardRequest *request, struct slice change);
/* Warns if the metadata still has an old setting that overrules the file. */
void news_begin_office(struct controller_node *node);
/* For the decisions of this moment. */
struct refusal_log news_refusals(const struct controller_node *node);
/* Writes the log lines for what was collected. */
void news_end_office(struct controller_node *node);

/* controller_metrics.c */
/* The delta has the changes of a committed batch. */
void controller_count_elections(struct controller_node *node);

/* ---- controller_log_reports.c ---- */

extern const struct operation_kind REPORT_LOGS;
void controller_on_log_reports(struct operation *operation);

/* ---- controller_audit.c ---- */

/* When the operation has its batches, and when those are committed. */
void own_change_on_decided(struct operation *operation);
void own_change_on_committed(struct operation *operation);
/* After an entry of Raft's own. */
void own_change_of_voters(struct controller_node *node);

/* ---- controller_upgrade.c ---- */

/* While the node waits for the raise, no broker sends a request that would make it check whether it has caught up. So the upgrade calls
 * `check_caught_up` itself. It calls `follow_leader` if this node leads when the level has risen. */
struct upgrade_calls {
    void (*check_caught_up)(struct controller_node *node);
    void (*follow_leader)(struct controller_node *node, int64_t now_us);
};
void upgrade_create(struct controller_node *node, struct upgrade_calls calls);
void upgrade_destroy(struct controller_node *node);
/* After the snapshot is loaded, and before Raft starts. */
void upgrade_begin(struct controller_node *node);
/* The image has changed, or has caught up. */
void upgrade_on_applied(struct controller_node *node);
/* The callback `admits` of raft_node.h; `user` is the controller_node. */
bool upgrade_admits(void *user, int32_t node_id, const struct raft_card *card);

/* ---- controller_recall.c ---- */

/* After the snapshot is loaded, and before Raft starts. */
void recall_begin(struct controller_node *node);
void recall_end(struct controller_node *node);

#endif
