/* One model client: connections, metadata, calls. Internal to the workload. */
#ifndef SKIFF_TESTS_SIM_WORKLOADS_CLIENT_H
#define SKIFF_TESTS_SIM_WORKLOADS_CLIENT_H

#include "common/assert.h"
#include "common/mem.h"
#include "proto/codec.h"
#include "tests/sim/workloads/member.h"
#include "tests/sim/workloads/workload.h"

/* A client has these connections to each broker, so that a request that waits does not hold up other features. */
enum client_connection {
    CONNECTION_MAIN,
    CONNECTION_FETCH,
    CONNECTION_LOOKUPS,
    CONNECTION_GROUP,
    CONNECTION_GROUP_ADMIN,
    CONNECTION_STREAMS,
    CONNECTION_TXN_ADMIN,
    CONNECTION_TXNS,
    CONNECTION_SHARES,
    CONNECTION_SCHEMAS,
    CONNECTION_BAD_RECORDS,
    CONNECTION_COUNT
};
struct client_broker {
    struct client *client;
    struct channel *channel; /* NULL: none */
};
struct client_partition {
    int32_t leader, leader_epoch; /* -1: unknown */
};

/* A request under way; embedded in what waits for it. */
struct client_call {
    struct channel_call call;
    struct client *client;
    /* `response` is the API's struct, valid during the call; NULL with an error. */
    void (*done)(struct client_call *call, enum err err, const void *response, int64_t now_us);
    enum client_connection connection;
};

struct batch {
    struct list_node node;
    struct model_producer *producer;
    struct client_call call;
    struct buf *records;
    uint32_t first_number, count;
    int32_t base_sequence;
    int64_t made_us;
    struct client_partition asked; /* the leader that it was sent to */
    uint32_t timeouts;
    bool is_sent, is_acked;
};
struct model_producer {
    struct client *client;
    uint32_t partition;
    struct list batches; /* not acknowledged, oldest first */
    uint32_t batch_count, next_number;
    int32_t next_sequence;
    bool has_acked; /* ever, and it was not deleted */
    int64_t acked_made_us; /* when the last batch that was acknowledged was made */
    struct env_timer timer;
};
struct consumer {
    struct client *client;
    uint32_t partition;
    int64_t offset;
    int32_t asked_epoch; /* of the leader that was asked */
    struct client_call call;
    struct env_timer timer;
    /* The final read: from the start to the high watermark, into values. */
    bool is_final, is_done;
    int64_t final_until_us; /* then what is missing is lost */
    int64_t start;          /* of the log, as an answer said that we had asked below it */
    uint64_t *values;
    int64_t count, capacity;
};

enum member_step { MEMBER_JOINING, MEMBER_SYNCING, MEMBER_READING, MEMBER_STABLE };
struct member {
    struct client *client;
    struct client_call call;
    struct env_timer timer;
    enum member_step step;
    int32_t coordinator, generation; /* -1 */
    char id[MEMBER_ID_MAX];
    char others[WORKLOAD_CLIENTS_MAX][MEMBER_ID_MAX]; /* for a leader: who shares the partitions */
    uint32_t other_count, other_subscriptions[WORKLOAD_CLIENTS_MAX];
    uint32_t subscribed, owned;    /* sets of partitions */
    char instance[24];             /* empty: the member is not static */
    char former_id[MEMBER_ID_MAX]; /* of the instance's last process */
    bool has_lost_request;         /* ever */
    uint32_t commit_partition;
    int64_t commit_offset;
    int64_t asked_us;       /* when the question left ... */
    int32_t stored_before;  /* ... and the newest generation that was stored then */
    bool is_asking_anybody; /* not the coordinator that it knows */
    /* The consumer protocol. `generation` is the member epoch. */
    bool is_consumer;
    uint32_t lives;              /* how many ids it has had */
    uint32_t assigned, reported; /* sets of partitions: in the last answer, and in the last heartbeat */
    uint32_t unanswered;         /* heartbeats since the last answer without an error */
    bool is_ack_due;             /* for a new assignment */
    bool is_resubscribed;
    bool may_linger;             /* a request under this id had no answer, and may arrive late */
};

struct client {
    struct workload *workload;
    struct env *env;
    struct dialer *dialer;
    uint32_t index;
    struct prng prng;
    struct client_broker brokers[WORKLOAD_NODES_MAX][CONNECTION_COUNT];
    struct client_partition partitions[WORKLOAD_PARTITIONS_MAX];
    bool has_begun[WORKLOAD_TOPICS_MAX]; /* to produce and to consume */
    struct client_call metadata_call, create_call, delete_call, move_call, trim_call, change_call, unregister_call, producer_id_call;
    struct client_call keep_call, elect_call;
    uint32_t keeping;   /* the topic of keep_call */
    int64_t move_at_us; /* the next reassignment */
    struct client_call dirs_call;
    int64_t dirs_at_us; /* the next move between directories */
    bool is_refresh_due, is_set_up;
    struct env_timer refresh_timer, setup_timer;
    uint32_t creating, deleting; /* the topic that the call is about */
    uint32_t trimming;           /* the partition */
    int64_t trim_offset;
    int64_t producer_id; /* -1: none yet */
    int16_t producer_epoch;
    struct model_producer producers[WORKLOAD_PARTITIONS_MAX];
    struct consumer consumers[WORKLOAD_PARTITIONS_MAX];
    struct member member;
    struct txn_client *txns;     /* NULL: none, or not yet */
    struct share_client *shares; /* the same */
};

struct channel *client_dial(struct client *client, int32_t broker, const struct channel_handler *handler);
/* Returns the body of the request, and sets what `call` needs for its header. */
struct env_piece client_encode(struct channel_call *call, int16_t api_key, int16_t version, const void *request);
/* `broker` -1: any. The call must not be under way. */
void client_send(struct client_call *call, int32_t broker, int16_t api_key, int16_t version, const void *request, int64_t timeout_us);
/* The same on a connection of the caller's own. */
void client_send_on(struct client_call *call, struct channel *channel, int16_t api_key, int16_t version, const void *request,
                    int64_t timeout_us);
static inline bool client_call_is_pending(const struct client_call *call) { return channel_call_is_pending(&call->call); }
/* What we know of leaders is wrong: ask again soon. */
void client_refresh(struct client *client);
int64_t client_pause_us(struct client *client, int64_t mean_us);

/* admin.c: topics come and go, records are deleted. Client 0 does it for all. */
void admin_init(struct client *client);
/* The next thing to do; false: nothing now. */
bool admin_step(struct client *client);
bool admin_is_done(const struct workload *workload);
/* One of the coordinators' topics, with as much of it as a move needs. */
const struct workload_topic *admin_draw_internal_topic(struct client *client);
/* admin_dirs.c */
void admin_move_between_dirs(struct client *client);
/* admin_changes.c */
void admin_changes_init(struct client *client);
void admin_make_changes(struct client *client);

void producer_init(struct model_producer *producer, struct client *client, uint32_t partition);
void producer_begin(struct model_producer *producer);
void member_init(struct member *member, struct client *client);
void member_begin(struct member *member);
void consumer_init(struct consumer *consumer, struct client *client, uint32_t partition);
void consumer_begin(struct consumer *consumer);
void consumer_begin_final(struct consumer *consumer);
/* Lets a finished final read go on if another consumer has read further since. Returns whether it does. */
bool consumer_resume_final(struct consumer *consumer);
void txn_client_begin(struct client *client);
void share_client_begin(struct client *client);

/* member.c, for both protocols */
void member_ask(struct member *member, int16_t api_key, int16_t version, const void *request);
/* Does what the error asks for. True: there is none. */
bool member_is_fine(struct member *member, int16_t error);
struct slice member_instance(const struct member *member);
/* Returns the number of the topics that it subscribes to. */
int32_t member_list_topics(const struct member *member, struct slice names[static GROUP_TOPICS]);
/* From now on the member works on this set of partitions. */
void member_hold(struct member *member, uint32_t partitions);
/* From a set of partitions to a list, whose length is returned, and back. */
int32_t member_list_partitions(uint32_t set, int32_t indexes[static GROUP_PARTITIONS]);
uint32_t member_set_of(const int32_t *indexes, int32_t count);
/* member_heartbeat.c */
void member_send_heartbeat(struct member *member);
void member_send_last_heartbeat(struct member *member);
void member_on_heartbeat(struct member *member, const struct consumer_group_heartbeat_response *answer);

#endif
