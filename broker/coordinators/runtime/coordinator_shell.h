/* What every kind of coordinator needs around its state machine, the core: the partitions of one internal topic that this broker leads,
 * read into the core and written for it.
 *
 *   handlers --requests--> binding --events--> core
 *                           |   ^
 *             office_append()   struct shell_binding
 *                           v   |
 *                           shell <--> replica_manager
 *
 * An office is one partition in one leader epoch:
 *
 *  1. It loads the log up to the end that the log had when the epoch began. All of that must be below the high watermark (G-OFFDUR).
 *
 *  2. It waits until the coordinator before it can no longer answer (broker/cluster/lease.h).
 *
 *  3. It serves. The binding may answer from memory only while shell_holds_lease() (G-OFFMON).
 *
 *  4. A newer leader epoch closes it. Nothing that it began reaches the next office (G-RACE).
 *
 * An append is committed, or refused (nothing of it is in the log), or in doubt: in the log, but with too few replicas in sync. The binding
 * hears nothing of a doubt until the high watermark has passed the append, so a core needs a timeout of its own for its clients.
 *
 * One owner thread: the broker's. */
#ifndef SKIFF_BROKER_COORDINATORS_RUNTIME_COORDINATOR_SHELL_H
#define SKIFF_BROKER_COORDINATORS_RUNTIME_COORDINATOR_SHELL_H

#include "broker/cluster/controller_channel.h"
#include "broker/replication/replica_txn.h"
#include "proto/records/record_batch.h"

struct office {
    /* The binding may read these. */
    struct coordinator_shell *shell;
    void *core; /* core_size bytes for the binding, zero before each open() */
    struct uuid topic_id;
    int32_t partition, leader_epoch;
    bool is_serving;           /* from loaded() on, and no longer in close() */
    int64_t began_us;          /* when the load began */
    int64_t end_offset;        /* where the log ended when the epoch began; -1: not known yet */
    int64_t log_bytes;         /* how large the log was then */
    uint64_t unreadable_count; /* batches that the load could not open */
    bool has_skipped_records;  /* set by the binding: its core did not understand them */
    /* For the shell. */
    int64_t cleaned_end; /* how far the log was compacted when the load began */
    bool is_fetching;
    struct replica_fetch fetch;
    struct fetch_position position;
    struct env_timer load_again, doubt_poll, deadline;
    struct list unsent, sent;  /* struct shell_store, in the order of the log */
    struct list_node to_store; /* in shell->to_store */
};

/* How the shell reaches one kind of core. None of these is called from inside an office_...() function. */
struct shell_binding {
    const char *topic;
    size_t core_size;
    /* A load begins. If a cleaning overtakes it, close() and open() come again. */
    void (*open)(struct office *office);
    /* Loading: each record that has a key, in the order of the log. */
    void (*replay)(struct office *office, const struct record_batch *batch, const struct record *record, int64_t now_us);
    /* Optional. A committed transaction marker, in the order of the log: while loading, and later between the appends. */
    void (*replay_marker)(struct office *office, int64_t producer_id, bool is_abort, int64_t now_us);
    void (*loaded)(struct office *office, int64_t now_us);
    /* NONE: committed; these come in the order of the appends. Otherwise the error of the partition, which may come before the outcome of
     * earlier appends, and says nothing about later ones. */
    void (*appended)(struct office *office, uint64_t token, enum kafka_error error, int64_t now_us);
    /* Optional. A record batch of `bytes` is committed, and the binding has heard of all that lies below `end` (-1: not known). */
    void (*grown)(struct office *office, int64_t bytes, int64_t end, int64_t now_us);
    /* The time of office_wake_at() has come. NULL in a binding that never calls that. */
    void (*tick)(struct office *office, int64_t now_us);
    /* Answers all that waits and frees the core. No outcome of an append comes any more. */
    void (*close)(struct office *office, int64_t now_us);
};

/* Part of the binding's own struct. The image and the replicas must outlive it; the channel, until it is stopped. */
struct coordinator_shell {
    /* To be set before shell_init(). */
    const struct shell_binding *binding;
    struct env *env;
    const struct image *image;
    struct replica_manager *replicas;
    struct controller_channel *controller;
    int32_t node_id;
    /* For the shell. */
    struct office **offices;    /* [partition_count]; NULL: led elsewhere */
    struct handover *handovers; /* [partition_count]: the last one */
    int32_t partition_count;
    struct list to_store; /* struct office with appends of this turn */
    struct list orphans;  /* struct shell_store of closed offices, until the replica manager gives them back */
    struct env_turn_end turn_end;
    bool is_stopped;
};

void shell_init(struct coordinator_shell *shell);
/* To be called when the image has changed by `delta`, after the replica manager has applied that. */
void shell_apply(struct coordinator_shell *shell, const struct image_delta *delta, int64_t now_us);
/* Closes all offices for good. To be called before replica_manager_stop() or replica_manager_destroy(). */
void shell_stop(struct coordinator_shell *shell, int64_t now_us);
/* To be called after shell_stop(), when the replica manager is gone. */
void shell_deinit(struct coordinator_shell *shell);

/* Finds the partition that has this group or transactional id, by Kafka's hash. COORDINATOR_NOT_AVAILABLE if the topic does not exist. */
enum kafka_error shell_partition_of(const struct coordinator_shell *shell, struct slice key, int32_t *partition);
/* The office that serves the partition, or the key. NULL: *error is NOT_COORDINATOR or COORDINATOR_LOAD_IN_PROGRESS. */
struct office *shell_office_at(const struct coordinator_shell *shell, int32_t partition, enum kafka_error *error);
struct office *shell_office_of(const struct coordinator_shell *shell, struct slice key, enum kafka_error *error);
/* The offices that serve, one after the other: start with *position = 0; NULL at the end. */
struct office *shell_next_office(const struct coordinator_shell *shell, uint32_t *position);
/* Whether no other broker can have taken over what this one coordinates. controller_channel_renew_lease() hurries a missing lease. */
bool shell_holds_lease(const struct coordinator_shell *shell);
/* NONE if all partitions that this broker leads are loaded, and no other broker can have taken them over. */
enum kafka_error shell_check_all(const struct coordinator_shell *shell);

/* Begins an append, whose keys and values have about `bytes`. office_add_record() must follow at least once, and copies. An append is never
 * split: it is committed as a whole or not at all. Those of one loop turn share record batches, which are written with acks=all. */
void office_append(struct office *office, uint64_t token, size_t bytes);
/* The same, but it may use the reserve of a full disk. The caller must bound the number of these. */
void office_append_urgent(struct office *office, uint64_t token, size_t bytes);
void office_add_record(struct office *office, struct slice key, struct slice value);
/* Begins an append that is a part of a producer's transaction. */
struct office_txn {
    int64_t producer_id;
    int16_t producer_epoch;
    int8_t transaction_version;
    struct txn_guard guard;
};
void office_append_in_txn(struct office *office, uint64_t token, const struct office_txn *txn);
/* replica_manager_write_marker() behind the appends so far. replay_marker() comes before a done() without an error. It also comes for a
 * marker that was in doubt, and so got an error, when that is committed after all. */
void office_write_marker(struct office *office, struct replica_marker *marker);
/* Replaces the time of the next tick(), on the monotonic clock. INT64_MAX: none. */
void office_wake_at(struct office *office, int64_t deadline_ms);

/* Java's String.hashCode() of a UTF-8 text, which Java computes over UTF-16. */
int32_t java_string_hash(struct slice text);
/* The partition of a coordinator's topic that has this group or transactional id. */
int32_t partition_of_key(const struct image_topic *topic, struct slice key);
int32_t partition_of_hash(const struct image_topic *topic, int32_t hash);
/* The internal topic. NULL: it does not exist. */
static inline const struct image_topic *shell_topic(const struct coordinator_shell *shell)
{
    return image_topic_by_name(shell->image, slice_str(shell->binding->topic));
}
/* Whether this shard of this broker leads the partition. `topic` may be NULL. The broker's other shards are reached like other brokers. */
bool shell_leads(const struct coordinator_shell *shell, const struct image_topic *topic, int32_t partition);

#endif
