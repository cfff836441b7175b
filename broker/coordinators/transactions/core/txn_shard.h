/* The transaction coordinator of one partition of __transaction_state, as a state machine. README.md explains it.
 *
 * The state of an id changes only when its record is committed, and by the function that also loads the log. An id has one append under
 * way at a time. Its requests wait for their turn, in the order in which they came. Pure; one owner thread. */
#ifndef SKIFF_BROKER_COORDINATORS_TRANSACTIONS_CORE_TXN_SHARD_H
#define SKIFF_BROKER_COORDINATORS_TRANSACTIONS_CORE_TXN_SHARD_H

#include "broker/coordinators/transactions/core/txn_record.h"
#include "common/clock_trust.h"
#include "common/heap.h"
#include "common/list.h"
#include "common/pool.h"
#include "proto/errors.h"

#define TXN_WAIT_MS              5000         /* every request is answered within this time */
#define TXN_MARKERS_SLOW_MS      1000         /* no request of another broker waits for markers that are older */
#define TXN_REQUESTS_MAX         10000        /* unanswered in one shard */
#define TXN_CROWDED_PERCENT      90           /* of the pool, or of a user's share: from there on, ids expire early ... */
#define TXN_IDLE_LEAST_MS        3600000      /* ... if they have not been used for this long */
#define TXN_PARTITIONS_BYTES_MAX (512u << 10) /* in one record: 130,000 partitions, and half of max.message.bytes */

struct txn_config {
    int32_t timeout_max_ms;
    int64_t expiration_ms, expiration_interval_ms;
    struct pool *pool;   /* of all shards. When it is used up there are no new ids, and a quarter later no new partitions. */
    int16_t first_epoch; /* of a new id */
};

enum txn_request_type { TXN_INIT, TXN_ADD, TXN_VERIFY, TXN_COMMIT, TXN_ABORT };

/* The caller's. It must live, with all that it points to, until it comes back in txn_actions.completed. */
struct txn_request {
    enum txn_request_type type;
    struct slice transactional_id;
    struct txn_producer producer;     /* TXN_INIT: TXN_NO_PRODUCER from a client that has just started */
    bool is_v2;                       /* KIP-890 */
    bool is_of_broker;                /* its connection also carries the requests of other ids */
    int32_t timeout_ms;               /* TXN_INIT */
    struct txn_partition *partitions; /* TXN_ADD, TXN_VERIFY */
    size_t partition_count;
    uint64_t user; /* of common/pool.h */
    /* Out. */
    enum kafka_error error;
    struct txn_producer granted; /* what the client goes on with */
    /* For the shard. */
    struct list_node node, by_age;
    struct txn_entry *entry;
    int64_t deadline_ms;
    bool is_written; /* its answer is known, and counts when the append under way is committed */
};

/* Why a transaction ends. */
enum txn_cause { TXN_BY_COMMIT, TXN_BY_ABORT, TXN_BY_TIMEOUT, TXN_BY_FENCE, TXN_BY_EARLIER_COORDINATOR };

/* Records of one id, to be committed all or none: perhaps the completion of a transaction, and perhaps what follows it. */
struct txn_append {
    struct list_node node;
    uint64_t token;
    struct txn_entry *entry;
    struct buf *key, *values[2]; /* NULL: a tombstone */
    size_t count;
    enum txn_cause cause; /* if the last record prepares an end */
    bool is_ending;       /* it only prepares or completes the end of a transaction: at most two are committed for each */
};

struct txn_entry {
    struct slice id;
    struct txn_value value; /* committed */
    enum txn_cause cause;   /* of a prepared end */
    struct list_node decided;
    /* For the shard. Times are monotonic. */
    struct buf *record;        /* holds the names of value.partitions */
    struct txn_append *append; /* NULL: none is under way */
    struct list requests;
    struct pool_holding memory;
    struct list_node starved;
    struct heap_node timer;
    int64_t opened_ms, touched_ms;
    int64_t resume_ms; /* nothing is decided before this time */
    uint8_t burst;     /* records that were committed at touched_ms */
    uint8_t ended_count; /* transactions under this coordinator, up to two */
    bool is_loaded;    /* an earlier coordinator wrote the value */
    bool is_marked;    /* all markers of the prepared end are written */
    uint8_t id_bytes[];
};

enum txn_event_type {
    TXN_EVENT_RECORD, /* while loading */
    TXN_EVENT_LOADED,
    TXN_EVENT_REQUEST,
    TXN_EVENT_APPENDED,
    TXN_EVENT_MARKED, /* all partitions of a decided entry have their marker */
    TXN_EVENT_PRODUCER_ID,
    TXN_EVENT_TICK,
    TXN_EVENT_UNLOADED, /* answers all requests; only txn_shard_deinit() may follow */
};

struct txn_event {
    enum txn_event_type type;
    /* Not needed with TXN_EVENT_RECORD: */
    int64_t now_ms, wall_ms;
    const struct clock_trust *trust; /* has looked at these two */
    int64_t expiration_ms;           /* replaces that of the config, unless it is 0 */
    bool is_sure;                    /* no other coordinator can have taken over */
    bool is_flexible;                /* see txn_record_value() */
    bool has_pending_marker;         /* TXN_EVENT_MARKED: that of a deleted partition is only in the metadata */
    union {
        struct {
            struct slice key, value;
        } record;
        struct txn_request *request;
        struct {
            uint64_t token;
            bool is_committed; /* false: nothing of it is in the log */
        } appended;
        struct txn_entry *marked;
        int64_t producer_id; /* that nobody has had */
    };
};

/* The caller empties the lists, the first two before the next step. */
struct txn_actions {
    struct list appends;    /* struct txn_append, the shard's: write it, and feed TXN_EVENT_APPENDED */
    struct list decided;    /* struct txn_entry: write its markers. It stays as it is until TXN_EVENT_MARKED. */
    struct list completed;  /* struct txn_request */
    int64_t deadline_ms;    /* for TXN_EVENT_TICK; INT64_MAX: none */
    bool wants_producer_id; /* comes again only after TXN_EVENT_PRODUCER_ID */
};

struct txn_shard {
    struct txn_config config;
    struct map entries; /* by id. One in TXN_DEAD has requests or an append, but no record. */
    uint32_t counts[TXN_STATE_COUNT];
    uint64_t records_loaded, records_skipped;
    /* For the shard. */
    struct map appends; /* by token */
    struct heap timers;
    struct list requests; /* by_age */
    struct list starved;  /* entries that wait for a producer id */
    size_t request_count;
    uint64_t last_token;
    int64_t spare_producer_id; /* -1: none */
    int64_t sweep_ms;          /* of the next look for expired ids */
    int64_t early_from_ms;     /* before this time, a new id does not bring that look forward */
    uint64_t expired_early_count;
    bool is_serving, has_asked_for_id;
    const struct txn_event *event; /* these two only during a step */
    struct txn_actions *actions;
};

void txn_shard_init(struct txn_shard *shard, const struct txn_config *config, uint64_t seed);
void txn_shard_deinit(struct txn_shard *shard);
void txn_shard_step(struct txn_shard *shard, const struct txn_event *event, struct txn_actions *actions);
/* The committed state of the id, or NULL. */
const struct txn_value *txn_shard_find(const struct txn_shard *shard, struct slice transactional_id);

#endif
