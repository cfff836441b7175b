/* Model clients of a simulated cluster, and the history of what they saw.
 *
 * Each client is a process on a node of its own: an idempotent acks=all producer for every partition, with up to five batches
 * under way, and a consumer of every partition that starts over from time to time. They speak Kafka's protocol over
 * proto/net/channel. What they are told goes into the history, which finds contradictions at once:
 *
 *   L-OFF1   an offset of a partition has one content, whoever tells it
 *   Q-REPEAT nothing at or above the answer's high watermark is handed out
 *   I-GAP    the batch after an acknowledged one is never out of order
 *   I-DUP    no record at two offsets; the sequence of each producer without gap or change of order (final read)
 *   Q-LOST   every acknowledged record is there in the end, at the offset of its acknowledgement (final read)
 *   Q-RANGE  no offset that was once readable is ever out of range, unless its deletion was asked for
 *            After an unclean election all this begins anew, for what is acknowledged and read from then on
 *   Q-TRIM   what was deleted stays so, and nothing above it goes: in the end a partition starts where it was asked to
 *   C-LATEST a compacted partition gives the same map as its full history, from its leader and in the files of each replica
 *
 * Memory: a client's belongs to its node; the history is the test program's. */
#ifndef SKIFF_TESTS_SIM_WORKLOADS_WORKLOAD_H
#define SKIFF_TESTS_SIM_WORKLOADS_WORKLOAD_H

#include "common/uuid.h"
#include "proto/errors.h"
#include "proto/net/channel.h"
#include "proto/records/record_batch.h"
#include "tests/sim/kernel/seed.h"

#define WORKLOAD_NODES_MAX      9
#define WORKLOAD_TOPICS_MAX     8
#define WORKLOAD_PARTITIONS_MAX 16 /* of all topics together */
#define WORKLOAD_CLIENTS_MAX    4
#define GROUP_PARTITIONS        4 /* that the model group shares out */
#define WORKLOAD_NOBODY         (-1)
#define PRODUCER_WINDOW_MAX     5 /* what an idempotent producer may have under way */

/* ---- history ------------------------------------------------------------------------------------------------------- */

/* Who produced a record, and its place in the producer's sequence for the partition. Never 0. */
static inline uint64_t record_value(uint32_t client, uint32_t partition, uint32_t number)
{
    return UINT64_C(1) << 63 | (uint64_t)client << 48 | (uint64_t)partition << 32 | number;
}
static inline uint32_t record_client(uint64_t value) { return (uint32_t)(value >> 48 & 0x7fff); }
static inline uint32_t record_partition(uint64_t value) { return (uint32_t)(value >> 32 & 0xffff); }
static inline uint32_t record_number(uint64_t value) { return (uint32_t)value; }
/* The value that a record stands for; 0: none. A tombstone has it in a header. */
uint64_t record_identity(const struct record *record);
typedef void workload_record_fn(void *context, const struct record_batch *batch, const struct record *record);
/* In compacted topics. Some records have a key of their own. The others share keys, each of which is used only for a while. */
static inline bool record_is_unique(uint64_t value) { return record_number(value) % 16 == 7; }
static inline uint64_t record_key(uint64_t value)
{
    return record_is_unique(value) ? value : record_number(value) / 64 * 4 + record_number(value) % 4;
}
static inline bool record_is_tombstone(uint64_t value) { return !record_is_unique(value) && record_number(value) % 3 == 0; }

struct workload_topic;
struct history_producer {
    int64_t *offsets; /* of each record's acknowledgement; -1: none yet */
    uint32_t count, capacity;
};
struct history_partition {
    uint64_t *values; /* by offset; 0: not seen */
    int64_t count, capacity;
    int64_t readable_end; /* the greatest high watermark that a consumer was told */
    int64_t trim_asked;   /* the records below it were asked to be deleted ... */
    int64_t trim_done;    /* ... and the answer was that those below this one are */
    bool has_expired;     /* trim_asked is where retention has got to on some replica; it is asked for only in the end */
    bool trim_lingers;    /* a request had no answer, and may come late */
    int32_t since_epoch;  /* the leader epoch of the last unclean election: what older leaders told counts no more */
    struct history_producer producers[WORKLOAD_CLIENTS_MAX];
};
struct history {
    struct verdict *verdict;
    struct history_partition partitions[WORKLOAD_PARTITIONS_MAX];
    uint64_t acked, read;
    int64_t last_ack_us;
    void (*on_acked)(void *context, uint32_t partition, int64_t offset); /* optional */
    void *context;
};
void history_init(struct history *history, struct verdict *verdict);
void history_deinit(struct history *history);
/* Someone was told that `value` is at `offset`. */
void history_place(struct history *history, uint32_t partition, int64_t offset, uint64_t value, const char *told_by);
void history_acked(struct history *history, uint64_t value, int64_t offset, int64_t now_us);
/* An unclean election: the new leader's log is the truth, and what was told before is forgiven, from offset `from` on. */
void history_forget(struct history *history, uint32_t partition, int32_t leader_epoch, int64_t from);
static inline bool history_counts(const struct history *history, uint32_t partition, int32_t leader_epoch)
{
    return leader_epoch >= history->partitions[partition].since_epoch;
}
void history_readable(struct history *history, uint32_t partition, int64_t end);
/* Where the last record is that was acknowledged with all before it; 0: there is none. */
int64_t history_settled(const struct history *history, uint32_t partition, uint32_t client);
/* When all is acknowledged: `values` has 0 where `reader` found no record. Checks that each of these could go, and puts it back. */
void history_fill_gaps(struct history *history, uint32_t partition, uint64_t *values, int64_t start, int64_t count, const char *reader);
/* The whole partition as it is in the end, by offset; it begins at `start`. */
void history_check_final(struct history *history, uint32_t partition, const uint64_t *values, int64_t start, int64_t count,
                         const struct workload_topic *topic);

/* ---- workload ------------------------------------------------------------------------------------------------------ */

/* One life of a topic: what is created again under its name is another one, with partitions of its own. */
struct workload_topic {
    char name[32];
    struct uuid id; /* zero until committed metadata has it */
    bool is_created;
    bool is_deleted; /* its deletion was asked for: nothing is owed any more */
    bool is_gone;    /* its deletion was answered */
    int32_t partition_count;
    int16_t replication_factor, min_insync;
    bool is_unclean;           /* any replica may lead */
    bool has_acks_one;         /* its producers use acks=1. It is then unclean, too */
    bool loses_only_unflushed; /* it is unclean only because its flush.policy changes, and allows no unclean elections */
    bool is_compacted;
    bool has_defaults;     /* it is created without a replication factor, and without the settings that would only repeat defaults */
    bool is_transactional; /* only transactions write and read it (txn_history.h) */
    bool is_expendable;    /* only producers and consumers use it, so it may go for good */
    bool is_undeletable;   /* it is deleted by mistake, and brought back (undeletes.h) */
    bool is_tailed;        /* consumers read it before the end, too */
    uint32_t records_max;  /* of each producer */
    int64_t think_us;      /* mean pause between batches */
    int32_t retention_ms;  /* 0: nothing expires */
    int32_t delete_delay_ms;
    bool is_kept;                        /* retention was switched off, for the final read */
    bool is_trimmable, has_low_priority; /* disk.priority is expendable, or low */
    bool checks_schemas;                 /* schema.check=content */
    bool is_tiered;
    int32_t local_retention_ms, local_retention_bytes; /* if it is */
    uint32_t first;                                    /* number of its partition 0 among all */
};
/* A replica that never had a producer's last batches cannot recognize their retries: so it is after a loss, and after they expired. */
static inline bool topic_is_idempotent(const struct workload_topic *topic) { return !topic->is_unclean && topic->retention_ms == 0; }
struct client;
struct group_history;
struct share_history;
struct txn_history;
struct workload {
    struct sim *sim;
    struct verdict *verdict;
    struct history history;
    uint32_t node_count;
    uint32_t voter_count;  /* the nodes before this one are controllers ... */
    uint32_t first_broker; /* ... and those from this one on brokers: some are both */
    uint32_t absent;       /* the nodes that an operator has switched off or not yet added, as bits */
    bool do_voters_change; /* a controller may have no vote for a while */
    char hosts[WORKLOAD_NODES_MAX][16];
    uint16_t port;
    bool has_tls, has_sasl;         /* that port, and the one of the controllers */
    const char *const *directories; /* log.dirs of each broker */
    uint32_t directory_count;
    uint32_t topic_count, partition_count, client_count;
    uint32_t first_life_count; /* the topics that are created at the start; the others were created again */
    struct workload_topic topics[WORKLOAD_TOPICS_MAX];
    uint32_t window;  /* batches under way of a producer */
    int64_t think_us; /* mean pause between the steps of a transaction */
    bool compresses, has_large_batches;
    int32_t schema_id; /* the newest, for topics that check schemas; 0: none yet */
    int16_t produce_version, fetch_version, metadata_version;
    /* Whether that node leads the partition in that epoch, as committed metadata has it. */
    bool (*leads)(void *context, uint32_t partition, int32_t node, int32_t leader_epoch);
    void (*on_any_ack)(void *context, uint64_t value); /* optional; also for those that the history does not count */
    workload_record_fn *on_final_record;               /* optional */
    void (*on_client_ready)(void *context, struct client *client);
    void *context;
    struct group_history *groups; /* NULL: no group; else every client is a member (member.h) */
    struct txn_history *txns;     /* not NULL: every client has transactional producers (txn_history.h) */
    struct share_history *shares; /* not NULL: every client has members of share groups, too (share_history.h) */
    struct undeletes *undeletes;  /* undeletes.h */
    int64_t move_us;              /* mean pause between reassignments of replicas; 0: none */
    bool fetches_beside_writes;   /* on one connection, where a Fetch that waits holds up the requests behind it */
    bool may_lose_records;        /* any new leader may lack some, though no topic allows unclean elections (mistakes.h) */
    bool may_lower_counters;      /* any topic may have an unclean election that loses nothing (counted_offsets.h) */
    bool has_lowered_counters;    /* one has had it */
    int64_t elects_until_us;      /* an admin's election in all partitions may be under way */
    bool keeps_leaders;           /* Kafka would replace no leader now, so acks=1 may lose nothing */
    bool wants_election;          /* an unclean one, of all partitions without a leader */
    bool wants_change;            /* of some topic's setting */
    int32_t unregisters;          /* a broker whose registration is to go; WORKLOAD_NOBODY */
    int64_t rests_until_us;       /* no new batches before: logs can be emptied */
    bool is_stopping;             /* no new batches; those under way are finished */
    struct client *clients[WORKLOAD_CLIENTS_MAX];
    struct sim_node *client_nodes[WORKLOAD_CLIENTS_MAX];
};
/* Adds a topic that is created at the start, with three replicas and min.insync.replicas=2. */
struct workload_topic *workload_add_topic(struct workload *workload, int32_t partition_count);
/* Producers go on beyond their limit, at an easy pace. */
void workload_resume_producers(struct workload *workload);
#define SUPER_USER        "admin"
#define PLAIN_PASSWORD    "sesame" /* of every user */
#define CLIENT_TRUSTSTORE "/clients/truststore"
#define CLIENT_KEYSTORES  "/clients/" /* and the user's name */
static inline const char *workload_protocol(const struct workload *workload)
{
    if (workload->has_sasl) return workload->has_tls ? "SASL_SSL" : "SASL_PLAINTEXT";
    return workload->has_tls ? "SSL" : "PLAINTEXT";
}
/* Creates what channel_open() needs to connect as `user`, in the memory of the calling process. */
struct dialer *workload_dialer(const struct workload *workload, struct env *env, const char *user);
/* Adds the client nodes (not started). Topics and the rest are set by the caller before. */
void workload_add_clients(struct workload *workload);
/* Every batch that was ever begun is acknowledged. */
bool workload_is_quiet(const struct workload *workload);
/* Asks for the topic to be deleted and created again. False: not possible now. */
bool workload_recreate(struct workload *workload, uint32_t topic);
/* Asks for the records below some offset to be deleted. False: not possible now. */
bool workload_trim(struct workload *workload, uint32_t partition, struct prng *prng);
/* Committed metadata has a topic of that name and id. */
void workload_learn(struct workload *workload, struct slice name, struct uuid id);
const struct workload_topic *workload_topic_of(const struct workload *workload, uint32_t partition);
/* Someone found no records in [from, to) of a compacted partition. */
void workload_check_gap(struct workload *workload, uint32_t partition, int64_t from, int64_t to);
/* Reads every partition from the start to the high watermark and checks it. Drives the simulation. */
void workload_final_read(struct workload *workload, int64_t timeout_us);

#endif
