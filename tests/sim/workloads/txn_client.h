/* The transactional part of a model client. Internal to the workload.
 *
 * Each client has a producer for every transactional id, a read_committed reader for every partition, and a reader of every group's
 * offsets. A session of a producer lasts from its InitProducerId until it is fenced or plays dead. */
#ifndef SKIFF_TESTS_SIM_WORKLOADS_TXN_CLIENT_H
#define SKIFF_TESTS_SIM_WORKLOADS_TXN_CLIENT_H

#include "tests/sim/checkers/txn_history.h"
#include "tests/sim/workloads/client.h"

/* A key names a coordinator: first those of the ids, then those of the groups. */
#define TXN_KEYS (TXN_IDS + TXN_GROUPS)

/* A request that is repeated until it has an answer without a retriable error. */
struct txn_call {
    struct client_call call;
    struct env_timer timer;
    void (*ask)(struct txn_call *call);
    void (*answered)(struct txn_call *call, int16_t error, const void *response);
    struct txn_producer *producer; /* NULL: it is a reader's, and has no mishaps */
    int32_t key;                   /* -1: it did not go to a coordinator */
    int64_t asked_us;
    bool loses_answer;
};

struct txn_writer {
    struct txn_call call;
    struct buf *records; /* NULL: an offset */
    struct client_partition asked;
    bool is_added, is_acked;
    bool may_overtake; /* it left before an earlier batch of its partition was acknowledged */
};

enum txn_step { STEP_DEAD, STEP_INITING, STEP_READY, STEP_WRITING, STEP_ENDING };
struct txn_producer {
    struct txn_call call;
    uint32_t id;
    enum txn_step step;
    bool is_v2;
    int64_t producer_id; /* -1: none */
    int16_t epoch;
    int32_t sequences[TXN_PARTITIONS];
    struct model_txn *txn;
    struct txn_writer writers[TXN_WRITES_MAX];
    int64_t session_us; /* when the session got its first epoch */
    int64_t began_us;   /* of the last transaction, or else of the session */
    int64_t active_us;  /* the coordinator has written the id's state since then */
    bool is_hasty;      /* it aborts this transaction without waiting for its writes */
    bool needs_epoch;   /* a request of this epoch may still arrive, or a sequence is in doubt */
    bool has_rival;     /* another InitProducerId may have fenced this session ... */
    bool is_zombie;     /* ... or has done so */
};

struct txn_reader {
    struct txn_call call;
    uint32_t partition;
    int64_t offset;
    int32_t asked_epoch; /* -1: it did not ask the leader */
    int32_t stable_epoch;
    int64_t stable, high_watermark; /* as the leader of stable_epoch told them */
    int32_t final_node;             /* -1: this is not the final read */
    bool is_done;
};
struct txn_offset_reader {
    struct txn_call call;
    uint32_t group;
    int64_t offsets[TXN_IDS]; /* that it read last */
    bool wants_stable, is_final, is_done;
};

struct txn_client {
    int32_t coordinators[TXN_KEYS]; /* -1: unknown */
    struct txn_call version_call;
    struct txn_producer producers[TXN_IDS];
    struct txn_reader readers[TXN_PARTITIONS];
    struct txn_offset_reader offset_readers[TXN_GROUPS];
};

static inline struct client *txn_client_of(const struct txn_call *call) { return call->call.client; }
static inline struct txn_history *txn_history_of(const struct txn_call *call) { return txn_client_of(call)->workload->txns; }
static inline int64_t txn_now_us(const struct txn_call *call) { return sim_now_us(txn_client_of(call)->workload->sim); }
static inline bool txn_chance(const struct txn_call *call, uint32_t percent)
{
    return prng_chance(&txn_client_of(call)->prng, percent, 100);
}

/* txn_client.c */
struct slice txn_key_name(uint32_t key);
/* The caller has set `ask`, `answered` and `producer`. */
void txn_call_init(struct txn_call *call, struct client *client);
/* Calls ask() after about that time. */
void txn_call_later(struct txn_call *call, int64_t mean_us);
void txn_call_cancel(struct txn_call *call);
/* `node` -1: any. */
void txn_call_node(struct txn_call *call, int32_t node, int16_t api_key, int16_t version, const void *request);
/* If the coordinator is unknown, this looks for it instead, and ask() is called again. */
void txn_call_coordinator(struct txn_call *call, uint32_t key, int16_t api_key, int16_t version, const void *request);

/* txn_producer.c */
void txn_producer_begin(struct txn_producer *producer, struct client *client, uint32_t id);
void txn_producer_begin_session(struct txn_producer *producer);
/* A request of the producer may arrive at any later time. */
void txn_producer_on_lingering(struct txn_producer *producer, int16_t api_key);
void txn_producer_on_written(struct txn_producer *producer);
void txn_producer_on_refused(struct txn_producer *producer, int16_t api_key, int16_t error);
void txn_producer_abort(struct txn_producer *producer);

/* txn_writer.c */
void txn_writer_init(struct txn_writer *writer, struct txn_producer *producer);
/* Draws its write in the producer's transaction, and sends it soon. */
void txn_writer_begin(struct txn_writer *writer);

/* txn_admin.c */
struct cluster;
void txn_admin_begin(struct cluster *cluster, struct client *client);

/* txn_reader.c */
void txn_readers_begin(struct client *client);
void txn_reader_begin_final(struct txn_reader *reader, int32_t node);
void txn_offset_reader_begin_final(struct txn_offset_reader *reader);

#endif
