/* The states in one partition of __share_group_state: for each share group and partition, how far it has come. The records are Kafka's: a
 * snapshot has a whole state, an update has what one write adds.
 *
 * A request becomes a record, and that takes effect when it is committed, through the code that also loads the log. The caller lets only
 * one record of a key be on its way. Even a read writes one. It has the reader's leader epoch, and so turns away all later writes of the
 * leaders before it. And a coordinator that was replaced cannot commit it, so it gives no old answer.
 *
 * A state with a leader epoch from before a loss of its partition (struct log_losses) counts only up to the end that the log had then. Its
 * next snapshot stores that, with the epoch of the loss (G-LOSS). `losses` is NULL if there are none.
 *
 * One owner thread. */
#ifndef SKIFF_BROKER_COORDINATORS_SHARE_CORE_STATE_TABLE_H
#define SKIFF_BROKER_COORDINATORS_SHARE_CORE_STATE_TABLE_H

#include "broker/coordinators/share/core/order_fence.h"
#include "broker/coordinators/share/core/share_progress.h"
#include "common/list.h"
#include "common/map.h"
#include "common/pool.h"
#include "common/uuid.h"
#include "common/writer.h"
#include "proto/errors.h"
#include "proto/partition_ids.h"

struct state_key {
    struct slice group;
    struct uuid topic_id;
    int32_t partition;
};
/* The bytes of the key in the log, without the type in front. The group has at most INT16_MAX bytes. */
void state_key_write(const struct state_key *key, struct writer *w);
/* The text whose hash tells the partition of __share_group_state. */
struct slice state_key_text(const struct state_key *key, struct arena *arena);

enum state_op {
    STATE_INITIALIZE,
    STATE_READ,
    STATE_WRITE,
    STATE_DELETE,
    STATE_SUMMARY, /* from memory, without ranges */
    STATE_REWRITE, /* a snapshot of what is there, so that the log can begin behind the older records */
};

struct state_request {
    enum state_op op;
    struct state_key key;
    int32_t state_epoch;            /* in: INITIALIZE, WRITE; out: READ, SUMMARY. It rises each time that the state is made anew */
    int32_t leader_epoch;           /* in: READ, WRITE, where -1 is not checked; out: SUMMARY */
    int64_t created_ms;             /* in: WRITE, where 0 is not checked; out: READ */
    struct share_progress progress; /* owned. In: WRITE, and the start of INITIALIZE; out: READ, SUMMARY */
    struct order_stamp stamp;       /* in: INITIALIZE, DELETE */
    enum kafka_error error;
};

struct share_state {
    struct pool_holding memory;
    struct state_key key; /* points into `name` */
    int32_t snapshot_epoch, state_epoch, leader_epoch;
    int64_t created_ms;
    struct share_progress progress;
    struct list_node by_snapshot;
    uint64_t round; /* of the table when its last snapshot took effect */
    size_t name_size;
    uint8_t name[]; /* state_key_write() */
};

struct state_table {
    struct map states;       /* name -> struct share_state */
    struct list by_snapshot; /* the oldest snapshot first */
    uint64_t round;          /* the caller raises it to find out which states have got a snapshot since */
    int64_t newest_ms;       /* the greatest created_ms so far, also of states that are deleted */
    size_t bytes;            /* heap, estimated */
    struct pool *pool;       /* counts that for all tables, with groups as its users; may be NULL */
};

void state_table_init(struct state_table *table, uint64_t seed);
void state_table_deinit(struct state_table *table);
/* Lets a committed record take effect; a null value is a tombstone. Returns false if it is malformed, or of an unknown kind. */
bool state_table_apply(struct state_table *table, struct slice key, struct slice value);
/* Writes the record for a request other than STATE_SUMMARY, or returns why there is none. An empty value is a tombstone. */
enum kafka_error state_table_decide(const struct state_table *table, const struct state_request *request, const struct log_losses *losses,
                                    int64_t wall_ms, struct writer *key, struct writer *value);
/* Fills in the answer of a STATE_SUMMARY, or of a STATE_READ whose record has just taken effect. */
void state_table_answer(const struct state_table *table, struct state_request *request, const struct log_losses *losses);
bool share_state_precedes_loss(const struct share_state *state, const struct log_losses *losses);

#endif
