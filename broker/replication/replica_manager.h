/* All partitions of one broker: their logs, their state machines (broker/replication/core/partition.h), and the requests that wait for
 * them.
 *
 *   handlers ----> replica_manager <---- metadata deltas
 *                   |    |     |
 *                disks   |   controller_channel (ISR proposals)
 *                     replica_fetcher (leaders elsewhere)
 *
 * The work of a loop turn is done together at its end: first one append for each partition, then one commit for each log directory, then
 * the answers. A log directory has one commit under way at a time. Logs that need one meanwhile share the next.
 *
 * A request is a struct of the caller. It also holds the answer, and must live until done(). done() comes exactly once, and never from
 * inside the call that began the request. One owner thread: the env's. */
#ifndef SKIFF_BROKER_REPLICATION_REPLICA_MANAGER_H
#define SKIFF_BROKER_REPLICATION_REPLICA_MANAGER_H

#include "broker/cluster/cleaner_settings.h"
#include "broker/cluster/controller_channel.h"
#include "broker/cluster/peers.h"
#include "broker/cluster/topic_settings.h"
#include "broker/replication/core/fetch_session.h"
#include "broker/replication/core/partition.h"
#include "broker/replication/replica_throttle.h"
#include "broker/storage/disks/shard_layout.h"
#include "broker/storage/log/log.h"
#include "broker/storage/log/producer_state.h"
#include "common/shared_bytes.h"
#include "common/store.h"
#include "controller/metadata/delta.h"
#include "proto/store_access.h"

struct replica_manager;

/* Kafka's replica id for a consumer that looks at one replica as it is: it may ask followers, and gets empty batches, too. */
#define DEBUGGING_CONSUMER (-2)

/* ---- life ---------------------------------------------------------------------------------------------------------- */

struct replica_share replica_manager_share(const struct replica_manager *manager);

/* Tiered storage. */
struct tier_options {
    struct store_options store; /* without a url there is none. The texts are used only while the manager is created */
    int64_t interval_ms;        /* remote.log.manager.task.interval.ms */
    int64_t fetch_wait_ms;      /* remote.fetch.max.wait.ms */
    int64_t look_up_timeout_ms; /* remote.list.offsets.request.timeout.ms */
    int64_t cache_bytes;        /* remote.log.cache.bytes */
    int64_t chunk_bytes;
    bool always_downloads;         /* remote.log.storage.verify=download */
    int64_t copy_rate, fetch_rate; /* remote.log.manager.copy., fetch.max.bytes.per.second */
};

struct replica_manager_options {
    int32_t node_id;
    struct replica_share share;
    struct shared_bytes *long_checks; /* optional: the memory of the long checks of batches in all shards */
    const char *const *log_dirs;      /* log.dirs; created when missing */
    size_t log_dir_count;
    uint64_t locked_dirs;                /* from shard_layout_settle() */
    struct dialer *dialer;               /* towards other brokers; NULL: neither TLS nor SASL */
    struct local_calls *local;           /* towards this broker; see struct peer_network */
    struct schema_finder *schema_finder; /* for topics with schema.check; of the first shard */
    const char *listener_name; /* inter.broker.listener.name: the listener of other brokers to connect to; NULL: their first one */
    struct topic_settings topic_defaults;
    struct cleaner_settings cleaner;
    struct tier_options tier;
    bool counts_unflushed;                   /* log.flush.policy=os */
    bool trusts_producers;                   /* produce.records.check=headers */
    int64_t flush_stall_ms;                  /* log.flush.stall.ms */
    int64_t replica_lag_max_ms;              /* replica.lag.time.max.ms */
    int64_t fetch_wait_max_ms;               /* replica.fetch.wait.max.ms */
    int32_t fetch_partition_bytes;           /* replica.fetch.max.bytes */
    int32_t fetch_response_bytes;            /* replica.fetch.response.max.bytes */
    int64_t fetch_backoff_ms;                /* replica.fetch.backoff.ms */
    int64_t socket_timeout_ms;               /* replica.socket.timeout.ms */
    int64_t checkpoint_interval_ms;          /* replica.high.watermark.checkpoint.interval.ms */
    int64_t retention_check_ms;              /* log.retention.check.interval.ms */
    int64_t producer_check_ms;               /* producer.id.expiration.check.interval.ms */
    int64_t reserved_bytes;                  /* log.dir.reserved.bytes; -1: by the size of the file system */
    int64_t priority_bytes;                  /* log.dir.priority.bytes; -1: by the size of the file system */
    int64_t full_warning_ms;                 /* log.dir.full.warning.ms */
    int64_t journal_bytes;                   /* log.journal.bytes; -1: by the size of the file system; 0: no journal */
    int64_t journal_append_max;              /* log.journal.append.max.bytes */
    bool adapts_journal;                     /* that is not set, and grows on a disk with slow flushes */
    bool keeps_direct_min;                   /* log.flush.direct.min.bytes is set, and does not grow with it */
    int64_t direct_bytes_min;                /* log.flush.direct.min.bytes */
    int64_t scrub_bytes_per_second;          /* log.scrub.bytes.per.second; 0: no scrubber */
    int64_t scrub_interval_ms;               /* log.scrub.interval.ms */
    int64_t throttled_rates[THROTTLE_SIDES]; /* leader., follower.replication.throttled.rate */
    int64_t dir_move_rate;                   /* replica.alter.log.dirs.io.max.bytes.per.second */
    struct slice cordoned_dirs;              /* cordoned.log.dirs of the file; borrowed */
    bool is_rack_aware;                      /* replica.selector.class=RackAwareReplicaSelector */
    uint32_t fetch_sessions_max;             /* max.incremental.fetch.session.cache.slots */
    int64_t memory_limit_bytes;              /* of the node, for its budgets; 0: it has none */
    uint32_t open_files_max;
    uint32_t recovery_threads;                   /* num.recovery.threads.per.data.dir */
    struct recovery_progress *recovery_progress; /* optional */
    size_t tail_bytes_max;
    /* The last log directory went offline, so the broker can serve nothing any more. `reason` names the directory. */
    void (*on_failed)(void *user, const char *reason);
    /* The connection to a leader of our replicas broke. Optional. */
    void (*on_leader_lost)(void *user, int32_t broker_id, int64_t now_us);
    void *user;
};
/* Kafka's defaults; the caller sets node_id, log_dirs and the callback. */
extern const struct replica_manager_options replica_manager_options_default;

/* Opens the log directories and recovers the logs in them, waiting for the disk. On an error *reason (REPLICA_REASON_MAX bytes)
 * says what, where and what to do, and *out is NULL. The image must outlive the manager, which only reads it. */
#define REPLICA_REASON_MAX 512
enum err replica_manager_create(struct env *env, const struct replica_manager_options *options, const struct image *image,
                                struct replica_manager **out, char reason[REPLICA_REASON_MAX]);
/* Sets the channel for ISR proposals. To be called before the first metadata. */
void replica_manager_set_channel(struct replica_manager *manager, struct controller_channel *channel);
const struct peer_network *replica_manager_network(const struct replica_manager *manager);
/* How long acknowledgements have been waiting for a disk. Always 0 with log.flush.policy=os, where long flushes are normal. */
int64_t replica_manager_flush_wait_us(const struct replica_manager *manager);
/* While they are late, this broker may soon be demoted. Its leaders then let their followers catch up with acks=1. */
void replica_manager_set_flushes_late(struct replica_manager *manager, bool are_late);
/* Grows whenever records are committed with the help of another broker. */
uint64_t replica_manager_replicated_commits(const struct replica_manager *manager);
/* The object store. NULL: this node has none. Calls to it must have ended before the manager is destroyed. */
struct store *replica_manager_store(const struct replica_manager *manager);
/* For other users of that store: a failed call shows in the metrics and in the node's health. */
void replica_manager_count_store_error(struct replica_manager *manager);
/* To be called when the image has changed by `delta`, or was replaced by a snapshot. Both do nothing before replica_manager_start(),
 * because until then the image may contain the roles of an earlier process of this node. */
void replica_manager_apply(struct replica_manager *manager, const struct image_delta *delta);
void replica_manager_apply_all(struct replica_manager *manager);
/* Ends all replicas, and answers waiting requests with NOT_LEADER_OR_FOLLOWER. When the disks have ended their operations, flushes all logs
 * and writes the checkpoints and the mark of a clean shutdown. done() says whether that succeeded; otherwise the next start recovers the
 * logs. May be called once. */
void replica_manager_stop(struct replica_manager *manager, void (*done)(void *user, bool is_clean), void *user);
/* For the end of the process. Drops all requests, and operations under way never complete. Without replica_manager_stop() before, the logs
 * are left as if the process had been killed. */
void replica_manager_destroy(struct replica_manager *manager);

/* ---- produce ------------------------------------------------------------------------------------------------------- */

/* From replica_manager_guard() (replica_txn.h). */
struct txn_guard {
    bool is_taken;           /* false: the append checks nothing */
    bool needs_verification; /* the producer has no open transaction in this epoch */
    int32_t leader_epoch;
    int64_t log_end;
};

struct produce_partition {
    /* In. */
    struct uuid topic_id;
    int32_t partition;
    struct slice records;     /* one record batch, inside the request's buf; not yet checked */
    struct txn_guard guard;   /* for a transactional batch */
    enum kafka_error refusal; /* by verification or a fault. The manager must know, or the producer's next batch could overtake it */
    /* Out. */
    enum kafka_error error;
    const char *error_message;         /* NULL: the text of the error code */
    const struct record_fault *faults; /* the invalid records, in the request's arena */
    int32_t fault_count;
    int64_t base_offset;    /* -1 with an error */
    int64_t append_time_ms; /* -1: CreateTime */
    int64_t log_start_offset;
    int32_t leader_id, leader_epoch; /* the current leader, with NOT_LEADER_OR_FOLLOWER and FENCED_LEADER_EPOCH; -1: unknown */
    /* For the manager. */
    struct list_node node;
    struct replica_produce *request;
    const struct replica *replica;
    struct produce_waiter waiter;
    struct buf *buf;                     /* contains `records` while they wait for the append */
    struct batch_check *check;           /* NULL: no check is under way */
    struct record_check *failed_schemas; /* the batch is to be refused when it is the first in the queue; otherwise NULL */
    enum { CONVERSION_EARLY, CONVERSION_PUT_OFF, CONVERSION_DUE } conversion; /* see take_checked() */
    size_t grown_bytes;
    int32_t last_offset_delta;
    int64_t producer_id; /* -1: not idempotent */
    int16_t producer_epoch;
    bool is_marker;
    int32_t sequence;
    struct {
        int32_t leader_epoch;
        int64_t until_us;
    } doubt; /* replica_doubt_internal.h */
};
struct replica_produce {
    /* In. */
    struct buf *buf;  /* borrowed during the call. Nobody else may read it any more, because the log writes offsets into its batches. */
    int16_t acks;     /* -1, 0, 1 */
    uint64_t user_id; /* pool_user_of(), for the memory of its schemas */
    uint64_t sender;  /* the batches of different senders take turns for their checks */
    const char *postponement; /* mostly NULL; otherwise the reason why all batches are refused, to be sent again */
    int16_t api_version;
    bool is_restore; /* see struct record_batch_rules */
    struct plog_condition condition;
    bool has_transactional_id;
    bool may_use_reserve;       /* of a full log directory */
    bool is_from_coordinator;   /* the batches may be markers, and their sequence numbers (always 0) are not checked */
    int8_t transaction_version; /* of transactional batches and markers */
    int64_t timeout_ms;
    struct produce_partition *partitions;
    size_t partition_count;
    struct arena *arena; /* for `faults` and `error_message`; NULL: the caller does not need them */
    /* Optional. No batch waits for its check or its append any more. Comes before done(), perhaps from inside the call, and not while the
     * manager closes. */
    void (*on_dequeued)(struct replica_produce *request);
    void (*done)(struct replica_produce *request, int64_t now_us);
    void *user;
    /* For the manager. */
    struct replica_manager *manager;
    struct env_timer timer;
    struct list_node node;
    size_t pending, queued;
};
void replica_manager_produce(struct replica_manager *manager, struct replica_produce *request);
/* How full BUDGET_PRODUCER_BYTES is. */
int32_t replica_manager_producers_percent(const struct replica_manager *m);

/* ---- fetch --------------------------------------------------------------------------------------------------------- */

/* One partition of the answer. */
struct fetch_result {
    struct uuid topic_id;
    int32_t partition;
    enum kafka_error error;
    int64_t high_watermark;     /* -1 with an error */
    int64_t last_stable_offset; /* -1 with an error */
    int64_t log_start_offset;   /* -1 with an error, except OFFSET_OUT_OF_RANGE */
    int64_t missing_from;       /* for a follower: replica_missing_from(); otherwise -1 */
    int64_t arrived_ms;         /* for a follower: plog_arrival_ms() of the records; otherwise 0 */
    bool is_diverging;          /* the log of the client diverges from ours; only if the request has last_fetched_epoch */
    int32_t diverging_epoch;
    int64_t diverging_end_offset;
    int32_t leader_id, leader_epoch; /* the current leader, with NOT_LEADER_OR_FOLLOWER and FENCED_LEADER_EPOCH; -1: unknown */
    int32_t preferred_replica; /* the broker that the consumer should fetch from instead (KIP-392); there are no records then. -1: none */
    struct env_piece *pieces;  /* whole batches, `bytes` in all */
    size_t piece_count;
    int64_t bytes;
    struct plog_aborted aborted; /* for read_committed */
};
void fetch_result_refuse(struct fetch_result *result, enum kafka_error error); /* keeps only its topic_id and partition */
struct replica_fetch {
    /* In. `partitions` and `forgotten` are only read during the call. */
    int32_t replica_id;    /* -1: a consumer. The caller must have authorized a follower */
    int64_t replica_epoch; /* the follower's broker epoch (KIP-903); -1: none */
    int64_t max_wait_ms;
    int32_t min_bytes, max_bytes;
    bool is_read_committed;
    bool may_read_followers; /* a consumer that knows KIP-392 */
    struct slice rack;       /* of the consumer; must live as long as the request; "": unknown */
    bool is_in_memory;       /* the connection cannot send file ranges (TLS) */
    bool refuses_zstd;       /* Fetch before version 10: the answer ends before the first batch with zstd */
    bool has_sessions;       /* false: the request finds no session, and begins none */
    int32_t session_id, session_epoch;
    uint64_t session_owner;       /* a session is found only by the number with which it was made */
    int32_t new_session_id;       /* that a new session must have; 0: any */
    _Atomic int64_t *found_bytes; /* optional: shared with fetches at other managers, whose bytes count for min_bytes, too */
    const struct fetch_position *partitions;
    size_t partition_count;
    const struct topic_id_partition *forgotten;
    size_t forgotten_count;
    void (*done)(struct replica_fetch *request, int64_t now_us);
    void *user;
    /* Out. */
    enum kafka_error error; /* for the whole request: its session is wrong */
    int32_t answer_session_id;
    struct fetch_result *results; /* valid until replica_manager_release_fetch() */
    size_t result_count;
    /* For the manager. */
    struct replica_manager *manager;
    struct fetch_session *session;
    struct env_timer timer;
    struct list_node node;
    int64_t arrived_us, deadline_us, disk_deadline_us, store_deadline_us;
    int64_t told_bytes; /* its part of *found_bytes */
    bool is_hurried, has_backlog_elsewhere;
    struct fetch_cold_read *cold;
};
void replica_manager_fetch(struct replica_manager *manager, struct replica_fetch *request);
/* A client that gets so many bytes is behind, and its Fetch waits for no flush. */
#define FETCH_BACKLOG_BYTES (256 << 10)
/* Ends the wait: done() comes with the records that are in memory now. `has_backlog`: another part of the request has that many bytes. */
void replica_manager_hurry_fetch(struct replica_fetch *request, bool has_backlog);
/* To be called after done(). Frees the results and their references to pieces. The caller must take a reference of its own for each piece
 * that it still needs. */
void replica_manager_release_fetch(struct replica_fetch *request);
/* Takes the records out of one result. Any thread, like the function before. */
void fetch_result_drop_records(struct fetch_result *result);
/* To be called when the connection broke before done(). Frees what the request holds; done() does not come. */
void replica_manager_abandon_fetch(struct replica_fetch *request);

/* ---- offsets ------------------------------------------------------------------------------------------------------- */

#define LIST_OFFSETS_LATEST                  (-1)
#define LIST_OFFSETS_EARLIEST                (-2)
#define LIST_OFFSETS_MAX_TIMESTAMP           (-3)
#define LIST_OFFSETS_EARLIEST_LOCAL          (-4)
#define LIST_OFFSETS_LATEST_TIERED           (-5)
#define LIST_OFFSETS_EARLIEST_PENDING_UPLOAD (-6)

/* One partition of ListOffsets. May wait for the disk, or for the object store. */
struct replica_list_offset {
    /* In. */
    struct uuid topic_id;
    int32_t partition;
    int32_t current_leader_epoch; /* -1: the client does not say */
    int64_t timestamp;            /* or one of the above */
    bool is_read_committed;
    bool is_replica;         /* a follower or a debugging client may see the log end */
    bool may_read_followers; /* a debugging client may ask any replica */
    bool needs_sure_leader;  /* a leader that may have been replaced does not answer */
    bool counts_arrival;     /* records that retention keeps for their late arrival count as that young */
    void (*done)(struct replica_list_offset *request, int64_t now_us);
    void *user;
    /* Out. */
    enum kafka_error error;
    int64_t offset, found_timestamp; /* -1: none */
    int32_t leader_epoch;            /* of that offset */
    /* For the manager. */
    struct replica_manager *manager;
    struct list_node node;
    struct offset_cold_read *cold;
    int64_t arrived_us;
};
void replica_manager_list_offset(struct replica_manager *manager, struct replica_list_offset *request);
/* To be called when the connection broke. done() does not come. */
void replica_manager_abandon_list_offset(struct replica_list_offset *request);

struct replica_epoch_end {
    enum kafka_error error;
    int32_t leader_epoch; /* -1: undefined */
    int64_t end_offset;   /* -1: undefined */
};
/* OffsetForLeaderEpoch. Never waits. */
struct replica_epoch_end replica_manager_epoch_end(struct replica_manager *manager, struct uuid topic_id, int32_t partition,
                                                   int32_t current_leader_epoch, int32_t leader_epoch);

/* ---- for operators ------------------------------------------------------------------------------------------------- */

#define DELETE_RECORDS_TO_WATERMARK (-1)

/* One partition of DeleteRecords. Moves the log start up, and waits until the new start is durable here and on every live replica
 * (Q-DELETE). */
struct replica_delete_records {
    /* In. */
    struct uuid topic_id;
    int32_t partition;
    int64_t offset; /* or DELETE_RECORDS_TO_WATERMARK */
    int64_t timeout_ms;
    void (*done)(struct replica_delete_records *request, int64_t now_us);
    /* Out. */
    enum kafka_error error; /* REQUEST_TIMED_OUT: the start has moved, but not yet on every replica */
    int64_t low_watermark;  /* no live replica has records below it; -1 with an error other than REQUEST_TIMED_OUT */
    /* For the manager. */
    struct replica_manager *manager;
    const struct replica *replica;
    struct list_node node;
    struct env_timer timer;
    int64_t arrived_us;
    bool has_begun; /* false: it waits until acknowledged records are committed */
    bool is_late;   /* the time is up: the request still waits for our own disk, but not for other replicas */
};
void replica_manager_delete_records(struct replica_manager *manager, struct replica_delete_records *request);

/* For DescribeProducers. The first function returns an error if this node has no replica of the partition that may answer. The second one
 * iterates over the producers that the replica remembers: *at begins at 0; NULL: no more. */
enum kafka_error replica_manager_check_replica(const struct replica_manager *manager, struct uuid topic_id, int32_t partition);
const struct producer *replica_manager_next_producer(const struct replica_manager *manager, struct uuid topic_id, int32_t partition,
                                                     uint32_t *at);

struct replica_dir_info {
    const char *path;
    struct uuid id;
    bool is_online, is_cordoned, is_full;
    int64_t total_bytes, usable_bytes; /* of its file system; -1: unknown */
    int32_t flush_us;                  /* 0: not measured */
    int32_t full_in_seconds;           /* -1: not within log.dir.full.warning.ms */
};
/* Describes all directories of log.dirs. Returns their number. */
size_t replica_manager_dir_infos(const struct replica_manager *manager, struct replica_dir_info infos[static LOG_DIRS_MAX]);
/* What a directory has of a replica: its log, or the copy that a move makes there. */
struct replica_stored {
    int64_t bytes, offset_lag;
    bool is_future;
};
/* `dir_index` is the place in log.dirs. False: it has nothing. */
bool replica_manager_stored(const struct replica_manager *manager, struct uuid topic_id, int32_t partition, size_t dir_index,
                            struct replica_stored *stored);
/* One partition of AlterReplicaLogDirs. A replica that is not here is refused, but will be made in that directory if it comes. */
enum kafka_error replica_manager_move(struct replica_manager *manager, struct slice topic_name, int32_t partition, struct slice path);
/* Moves the log start of a leader up to `offset`. Does nothing if the log starts there or later. OFFSET_OUT_OF_RANGE: `offset` is above the
 * high watermark. Whole segments below the start are deleted. Followers learn the new start with their next fetch. It is not yet durable:
 * after a crash, records that are still in the files may be back. */
enum kafka_error replica_manager_advance_start(struct replica_manager *manager, struct uuid topic_id, int32_t partition, int64_t offset);
/* The topic's table has the records below `offset`, so retention and compaction may take those. Does nothing without such a replica. */
void replica_manager_note_table_offset(struct replica_manager *manager, struct uuid topic_id, int32_t partition, int64_t offset);
/* How many offsets the table could take now; -1 without such a replica. */
int64_t replica_manager_table_lag(const struct replica_manager *manager, struct uuid topic_id, int32_t partition);
/* Whether this broker leads the partition, the table lacks more than half of iceberg.hold.bytes of it, and may miss records beyond that
 * limit. Compaction is no danger unless the table needs every record. */
bool replica_manager_is_table_behind(const struct replica_manager *manager, struct uuid topic_id, int32_t partition,
                                     bool needs_every_record);

/* ---- for other brokers --------------------------------------------------------------------------------------------- */

struct request;
/* The partition that a request with PRIVATE_API_REPLICA is about. False: it is malformed. */
bool replica_peer_target(const struct request *request, struct topic_id_partition *target);
/* Answers a request with PRIVATE_API_REPLICA, which the caller has authorized. False: the answer comes later. */
bool replica_manager_answer_peer(struct replica_manager *manager, struct request *request);

/* ---- for the controller channel ------------------------------------------------------------------------------------ */

/* What a restarting broker may claim about its disks. The pointers are valid until the next call. */
struct disk_claims replica_manager_claims(const struct replica_manager *manager);
/* Writes and syncs the epoch (and the cluster's id) in every usable directory. done(OK) comes when each of them has it or has failed, an
 * error when all have failed. A directory without space is waited for. */
void replica_manager_write_epoch(struct replica_manager *manager, int64_t broker_epoch, const char *cluster_id,
                                 void (*done)(void *user, enum err err, int64_t now_us), void *user);
struct term_history;
void replica_manager_note_history(struct replica_manager *manager, const struct term_history *history, bool is_urgent);
/* To be called when the image contains the registration of this process, and again with each new broker epoch. Begins to lead and follow
 * partitions as the image says. The first call sets aside logs that the image does not know. */
void replica_manager_start(struct replica_manager *manager, int64_t broker_epoch);
/* The three functions above, for controller_channel_create(). */
struct controller_channel_disks replica_manager_disks(struct replica_manager *manager);
/* The controller refuses this broker for good. The next start must not take this one for a crash. Waits for the disks. */
void replica_manager_on_refused(struct replica_manager *m);

/* ---- looking at it ------------------------------------------------------------------------------------------------- */

struct replica_info {
    enum partition_role role;
    int32_t leader_id, leader_epoch, partition_epoch;
    int64_t local_start; /* above log_start if only the object store has the first records */
    int64_t log_start, log_end, durable_end, high_watermark, last_stable_offset;
    int64_t visible_end; /* the high watermark as consumers see it */
    int64_t size_bytes;
    size_t replica_count, isr_count;
    bool is_under_min_isr;
    bool is_cleanable;   /* its topic and this node allow compaction */
    int64_t cleaned_end; /* plog_cleaned_end() */
    int64_t lowest_cut;  /* replica_lowest_cut() */
    struct uuid directory_id;
};
/* Returns false if the partition has no replica on this broker. */
bool replica_manager_info(const struct replica_manager *manager, struct uuid topic_id, int32_t partition, struct replica_info *info);
/* The settings that a replica of the topic has on this node, whether or not there is one. */
void replica_manager_topic_settings(const struct replica_manager *manager, const struct image_topic *topic, struct topic_settings *out);
/* Whether the replica is here, and refuses records for lack of space. */
bool replica_manager_lacks_space(const struct replica_manager *manager, struct uuid topic_id, int32_t partition);
/* The segments of a replica that hold no offset below its first one, in the object store and on the disk together. */
struct replica_whole_size {
    int64_t bytes;                          /* 0 also if the replica is not here, or has not loaded its manifest */
    int64_t start;                          /* the first offset in them */
    int64_t uncounted_start, uncounted_end; /* the rest of a local segment that begins below the end of the store */
};
struct replica_whole_size replica_manager_whole_size(const struct replica_manager *manager, struct uuid topic_id, int32_t partition);
size_t replica_manager_count(const struct replica_manager *manager);
/* For metrics and checkers: every partition of the node, in the order in which it came here. */
void replica_manager_each(const struct replica_manager *manager,
                          void (*each)(void *context, struct uuid topic_id, int32_t partition, const struct replica_info *info),
                          void *context);
struct metrics;
/* Adds the metrics of traffic, replicas, logs and flushes. Takes O(partitions). */
void replica_manager_measure(const struct replica_manager *manager, struct metrics *metrics);
/* A few of those numbers, without a walk over the replicas. */
struct replica_activity {
    int64_t records_in, bytes_in, bytes_out, median_flush_us;
    uint32_t damaged_replicas;
    int32_t set_aside_logs, unconfirmed_tails, stalled_dirs;
    bool is_filling;         /* log_dir_is_filling() of any directory */
    int32_t store_failing_s; /* for how long calls to the object store have kept failing */
    enum store_access store_access;
    int32_t store_traits; /* bits of enum store_trait */
};
struct replica_activity replica_manager_activity(const struct replica_manager *manager);
/* idle: replicas that do not yet have the role that metadata gives them. offline: replicas in failed log directories. */
struct replica_readiness {
    size_t idle_count, offline_count;
    size_t lagging_count; /* outside the ISR of a partition that has a leader; not those that a reassignment adds */
};
struct replica_readiness replica_manager_readiness(const struct replica_manager *manager);

#endif
