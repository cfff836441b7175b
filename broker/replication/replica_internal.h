/* Shared by the files of this room. Each file keeps its waiting requests and its timers in a struct that no other file can read:
 *
 *   replica_manager.c     the replicas, and their periodic checks          struct replica_set
 *   replica_table.c       finds them by topic and partition                struct replica_table
 *   replica_metadata.c    applies metadata to them                         nothing
 *   replica_settings.c    the settings that replicas of one topic share    struct settings_cache
 *   replica_produce.c     batches on their way into the logs               struct produce_queue
 *   replica_txn.c         guards, markers, open transactions               nothing
 *   replica_fetch.c       fetch sessions, and requests that wait for news  struct fetch_queue
 *   replica_offsets.c     look-ups that wait for the disk                  struct offset_queue
 *   replica_admin.c       deletions of records                             struct deletion_queue
 *   replica_deleted.c     logs of deleted topics                           struct deleted_logs
 *   replica_markers.c     markers that an undeleted partition is owed      struct pending_markers
 *   replica_retention.c   deletion by age and size                         struct retention
 *   replica_priority.c    disk.priority: who is refused or trimmed first   nothing
 *   replica_cleaner.c     compaction                                       struct cleaner
 *   replica_fetcher.c     the connections to leaders elsewhere             struct replica_fetchers
 *   replica_peers.c       questions to other replicas                      struct peers
 *   replica_repair.c      repairs damaged logs from other replicas         struct repairs
 *   replica_aside.c       keeps records that a leader lacks                struct aside_turns
 *   replica_report.c      tells the controller where logs end              struct log_reporter
 *   replica_missing.c     deals with oldest segments that are missing      nothing
 *   replica_scrub.c       looks for damage                                 struct scrubber
 *   replica_tier_internal.h        tiered storage                                   struct tiers
 *   disks.h               log directories, and the logs in them            struct disks
 *   replica_disk.c        between replicas and disks                       timers of flush.ms
 *   replica_metrics.c     counters */
#ifndef SKIFF_BROKER_REPLICATION_REPLICA_INTERNAL_H
#define SKIFF_BROKER_REPLICATION_REPLICA_INTERNAL_H

#include "broker/cluster/controller_channel.h"
#include "broker/replication/replica_manager.h"
#include "broker/replication/replica_metrics_internal.h"
#include "broker/replication/replica_parts_internal.h"
#include "broker/replication/replica_producers_internal.h"
#include "broker/storage/disks/disks.h"
#include "common/log_limit.h"

struct replica_fetchers;
struct replica_set;
struct produce_queue;
struct fetch_queue;
struct offset_queue;
struct deletion_queue;
struct retention;

/* One partition on this node. It is passed as a pointer to const: only replica_manager.c changes these fields. */
struct replica {
    struct partition partition;
    struct disk_log *disk;  /* the log and its directory, for calls to disks.h */
    const struct plog *log; /* for reading; see replica_use_log() */
    const struct log_dir *dir;
    struct replica_manager *manager;
    struct topic_id_partition target;
    const struct topic_settings *settings; /* one reference */
    bool is_throttled[THROTTLE_SIDES];     /* as the leader, as a follower */
    bool is_moved_here;                    /* by the controller, which has a throttle of its own (move_control.h) */
    struct topic_traffic *traffic;         /* counters of its topic; one reference */
    int64_t durable_start;                 /* the log start in the last checkpoint that was written, which a crash leaves */
    struct replica_parts parts;            /* not behind pointers, which would cost allocations and cache misses */
};

/* A file may change its own part of a replica, though it has the replica as const. */
#define REPLICA_PART(replica_, name) (&((struct replica *)(uintptr_t)(replica_))->parts.name)

/* The copies of records that replicas set aside. */
struct aside_turns {
    struct list copying, waiting; /* struct replica_aside */
    size_t copying_count;
};

/* All files of this room may read this. Only replica_manager.c changes it. Each pointer at the end leads to the state of one file. */
struct replica_manager {
    struct env *env;
    struct replica_manager_options options;
    const struct image *image;
    struct controller_channel *channel;
    struct handover schemas_handover;
    struct peer_network network;
    struct log_limit wrong_broker_lines;
    int64_t broker_epoch;
    bool is_closing;
    bool are_flushes_late;           /* replica_disk.c */
    struct env_turn_end turn_end;
    struct replica_counters counters; /* each file updates its own counters */

    struct disks *disks;
    struct replica_set *set;          /* replica_manager.c */
    struct replica_table *table;      /* replica_table.c */
    struct settings_cache *settings;  /* replica_settings.c */
    struct produce_queue *produces;   /* replica_produce.c */
    struct producer_census producers; /* replica_producers.c */
    struct fetch_queue *fetches;      /* replica_fetch.c */
    struct offset_queue *offsets;     /* replica_offsets.c */
    struct deletion_queue *deletions; /* replica_admin.c */
    struct retention *retention;      /* replica_retention.c */
    struct deleted_logs *deleted;     /* replica_deleted.c */
    struct pending_markers *markers;  /* replica_markers.c */
    struct cleaner *cleaner;          /* replica_cleaner.c */
    struct repairs *repairs;          /* replica_repair.c */
    struct aside_turns asides;        /* replica_aside.c */
    struct log_reporter *reporter;    /* replica_report.c */
    struct scrubber *scrubber;        /* replica_scrub.c */
    struct tiers *tiers;              /* replica_tier.c */
    struct replica_fetchers *fetchers;
    struct peers *peers;
};

/* ---- replica_manager.c ---- */

/* Iterates over all replicas, in the order in which they were created. Begins with NULL. No replica may be deleted meanwhile. */
const struct replica *replica_next(const struct replica_manager *manager, const struct replica *previous);
/* The error for a partition without a replica here: NOT_LEADER_OR_FOLLOWER if the image has the partition, otherwise UNKNOWN_TOPIC_ID or
 * UNKNOWN_TOPIC_OR_PARTITION. */
enum kafka_error replica_absent_error(const struct replica_manager *manager, struct uuid topic_id, int32_t partition);
/* Whether this leader has reason to doubt that its log is the newest: it may be cut off, and another replica could have taken over. */
bool replica_may_be_replaced(const struct replica *replica);
/* REG-FRESH: whether an earlier leader of `_schemas` may still answer registries by its lease. If so, asks the controller for news. */
bool replica_awaits_schemas_handover(const struct replica_manager *manager);
/* The current leader, for an answer with NOT_LEADER_OR_FOLLOWER or FENCED_LEADER_EPOCH; -1 and -1 with other errors. */
void replica_leader_hint(const struct replica_manager *manager, struct uuid topic_id, int32_t partition, enum kafka_error error,
                         int32_t *leader_id, int32_t *leader_epoch);
/* Gives an event to the state machine of the partition, and carries out the actions that this asks for. */
void replica_feed(const struct replica *replica, const struct partition_event *event);
void replica_feed_log(const struct replica *replica, enum partition_event_type type, int64_t offset);
/* Creates a replica, with the log that was found at the start or with a new one. NULL: this is not possible yet, and
 * replica_manager_apply_all() will be called when it is. */
const struct replica *replica_create(struct replica_manager *manager, const struct image_topic *topic, int32_t partition);
/* The log, for a change. An unused replica gets its own only now (disk_log_use()), so periodic work should leave it alone. */
struct plog *replica_use_log(const struct replica *replica);
/* NULL: the replica is unused. */
static inline struct plog *replica_used_log(const struct replica *replica) { return disk_log_plog(replica->disk); }
/* TOPIC-PARTITION, for messages. It lives until the end of the block. */
#define REPLICA_NAME_SIZE     (TOPIC_NAME_MAX + 16)
#define REPLICA_NAME(replica) replica_write_name(replica, (char[REPLICA_NAME_SIZE]){0})
const char *replica_write_name(const struct replica *replica, char name[static REPLICA_NAME_SIZE]);
/* To be called when settings of the topic or the node have changed. */
void replica_reconfigure(const struct replica *replica, const struct image_topic *topic);
/* To be called when a checkpoint with this log start has been written. */
void replica_on_start_durable(void *owner, int64_t log_start);
/* See on_moved() in disks.h. */
void replica_on_moved(void *owner);
/* Ends the role of the replica until its next assignment. */
void replica_stand_by(const struct replica *replica);
/* Deletes the replica and its log. */
void replica_delete(const struct replica *replica, struct removal_cause cause);
/* The same, but a log that is not blank is kept (disks.h). */
void replica_delete_but_keep_log(const struct replica *replica);
/* Asks for a call at the end of this loop turn. */
static inline void replica_manager_schedule(struct replica_manager *manager) { env_at_turn_end(manager->env, &manager->turn_end); }
/* Tells the controller at the end of the turn which replicas have no space. */
void replica_tell_full_soon(struct replica_manager *manager);
/* The last stable offset, or else the high watermark. */
int64_t replica_committed_end(const struct replica *replica, bool is_read_committed);
/* The same for consumers, whose log never ends in the empty batches that end a link (X-ENDING). */
int64_t replica_visible_end(const struct replica *replica, bool is_read_committed);

/* ---- replica_table.c ---- */

const struct replica *replica_find(const struct replica_manager *manager, struct uuid topic_id, int32_t partition);
void replica_table_add(struct replica_table *table, const struct replica *replica);
void replica_table_remove(struct replica_table *table, const struct replica *replica);
/* `visit` must not add or remove a replica. */
void replica_table_visit(const struct replica_table *table, void (*visit)(const struct replica *replica, void *user), void *user);
struct replica_table *replica_table_create(uint64_t seed);
void replica_table_destroy(struct replica_table *table);

/* ---- replica_metadata.c ---- */

/* For a follower whose log start is not part of its leader's history, because an unclean election has thrown away records. If it went on
 * from its start, it would lack acknowledged records below. So this deletes the replica and its log, and creates an empty one. */
void replica_begin_anew(const struct replica *replica);
/* The same for another reason, which the caller logs. */
void replica_recreate(const struct replica *replica, struct removal_cause cause);
/* Gives the replica the role that the image has for it. */
void replica_apply_assignment(const struct replica *replica);

/* ---- replica_settings.c ---- */

const struct topic_settings *replica_settings_ref(struct replica_manager *manager, const struct image_topic *topic);
void replica_settings_unref(const struct topic_settings *settings);
struct settings_cache *settings_cache_create(void);
/* To be called when the image has changed. */
void settings_cache_clear(struct settings_cache *cache);
void settings_cache_destroy(struct settings_cache *cache);

/* ---- replica_retention.c ---- */

/* The offset up to which records may be deleted: they are committed, and durable here. The high watermark alone is not enough: after an
 * unclean election it may be above what is durable on the leader's disk. And when all records are deleted, the log start alone says which
 * records this replica had. */
int64_t replica_deletable_end(const struct replica *replica);
/* The same for retention, which must also leave what the object store has yet to get. */
int64_t replica_retained_from(const struct replica *replica);
/* TB-HOLD. The first offset that the topic's table lacks; INT64_MAX if nothing is held for a table. */
int64_t replica_table_offset(const struct replica *replica);
/* The same, but no more of the local log than iceberg.hold.bytes lies above it. */
int64_t replica_held_from(const struct replica *replica);
/* Whether the log may start at `offset`. NOT_LEADER_OR_FOLLOWER: not yet, because the records below are not durable here. Clients then try
 * again. */
enum kafka_error replica_check_new_start(const struct replica *replica, int64_t offset);
/* To be called when the log start has moved up. Deletes whole segments below it at the end of the turn. */
void replica_retain_soon(const struct replica *replica);
void replica_retain_cancel(const struct replica *replica);
void replica_retain_queued(struct replica_manager *manager);
/* Deletes old segments in one directory at once, also those of unclaimed logs (disks.h). */
void replica_retain_dir(void *manager, struct log_dir *dir);
/* Deletes old segments as retention.bytes=`bytes` would. */
void replica_retain_bytes(const struct replica *replica, int64_t bytes);
struct retention *retention_create(struct replica_manager *manager);
/* Ends the timers. */
void retention_stop(struct retention *retention);
void retention_destroy(struct retention *retention);

/* ---- replica_priority.c ---- */

/* Whether the replica takes no records: its directory is full, or scarce while its topic has a low priority. */
bool replica_lacks_space(const struct replica *replica);
/* To be called when replica_lacks_space() may have changed. */
void replica_on_space_change(const struct replica *replica);
/* These two are for struct disk_events. */
void replica_on_scarcity(void *manager, const struct log_dir *dir);
int64_t replica_trim_dir(void *manager, struct log_dir *dir, int64_t wanted_bytes);

/* ---- replica_disk.c ---- */

/* A follower sends this as the partition's limit of bytes when its log directory is full, or when its log is an old copy. The leader then
 * answers with offsets, but without records. */
#define FETCH_WITHOUT_SPACE (-1)

struct disks *replica_create_disks(struct replica_manager *manager);
/* Begins the flush that the flush policy or flush.messages asks for, or plans a later one. */
void replica_flush_when_due(const struct replica *replica);
/* To be called after work that may roll the log without an append. If a flush is under way, the next check of retention tries again. */
void replica_flush_idle_files(const struct replica *replica);
void replica_flush_cancel(const struct replica *replica);
/* Takes the replica offline. The caller tells the controller. */
void replica_fail(const struct replica *replica);
/* Reports that a log could not be read. The replica may have been deleted meanwhile. */
void replica_on_read_error(struct replica_manager *manager, struct topic_id_partition target, enum err err);
/* Cuts the log at `offset`, after replica_may_drop(). The replica can fetch again when the cut is durable. */
void replica_truncate(const struct replica *replica, int64_t offset);
/* The same, but empties the log, which then starts at `offset`. */
void replica_restart_log(const struct replica *replica, int64_t offset);
/* Tells the partition whether its disk is late, if that has changed. */
void replica_update_lateness(const struct replica *replica);
/* Tells the controller which replicas have no space, or give way for another reason. */
void replica_tell_full(struct replica_manager *manager);
/* Writes a reason for too few replicas in sync: the log directories of some brokers are full. Returns false if none is full. */
bool replica_explain_full_followers(const struct replica *replica, char reason[static REPLICA_REASON_MAX]);

/* ---- replica_aside.c ---- */

/* To be asked before the records from this offset on are cut off, or deleted with the log. False: some may have been acknowledged, and are
 * being set aside; ask again. */
NODISCARD bool replica_may_drop(const struct replica *replica, int64_t from);
/* The same, for a caller who knows better than the high watermark what was committed. */
NODISCARD bool replica_may_drop_committed(const struct replica *replica, int64_t from, int64_t committed_end);
/* In place of replica_may_drop(), for a caller who has seen another copy of the records. */
void replica_allow_drop(const struct replica *replica, struct removal_cause cause);
/* Why the records may go for which replica_may_drop() has just returned true. */
struct removal_cause replica_take_drop_cause(const struct replica *replica);
/* As replica_may_drop(), for the records below `end`, whether they were committed or not. */
NODISCARD bool replica_set_aside(const struct replica *replica, int64_t from, int64_t end);
/* For struct disk_events. */
bool replica_may_be_last_copy(void *manager, const struct plog *log, int64_t earlier_broker_epoch);
void replica_aside_forget(const struct replica *replica);
/* Removes what recovery has set aside of replicas that have their records again. */
void replica_discard_refilled(struct replica_manager *manager);
/* Removes the unconfirmed tails that lie below their partition's start. */
void replica_discard_expired_tails(struct replica_manager *manager);
/* Whether there was an unclean election or `skiff recover` since this log's last batch, so that the leader may lack committed records. */
bool replica_follows_unclean_election(const struct replica *replica);
/* Whether the start of a follower's empty log may belong to the history before an unclean election. No record shows that by its epoch. The
 * leader's records below that start were never deleted, so the follower must fetch them before it joins the ISR. */
bool replica_is_start_doubtful(const struct replica *replica, int64_t start, int32_t last_epoch, int64_t leader_start);

/* ---- replica_report.c ---- */

struct log_reporter *log_reporter_create(struct replica_manager *manager);
void log_reporter_stop(struct log_reporter *reporter);
void log_reporter_destroy(struct log_reporter *reporter);
/* To be called when a partition has lost its leader. */
void replica_report_soon(struct replica_manager *manager);
void replica_report_on_stop(const struct replica *replica);
void replica_report_on_assigned(const struct replica *replica, const struct image_partition *now);
/* To be asked when the leader lacks this follower's records from `offset` on. True: the log stays as it is for this leader epoch. */
NODISCARD bool replica_refuses_truncation(const struct replica *replica, int64_t offset, int64_t leader_high_watermark);
/* The same when the leader lacks its oldest segments, with these offsets. It refuses only while it may be elected. */
void replica_refuse_start(const struct replica *replica, int64_t from, int64_t end);
bool replica_is_refusing(const struct replica *replica);

/* ---- replica_missing.c ---- */

/* The first offset of the oldest segments, if they are missing for no known reason; otherwise -1. */
int64_t replica_missing_from(const struct replica *replica);
/* To be called with each answer of the leader, whose replica_missing_from() is `missing_from`. */
void replica_missing_on_answer(const struct replica *replica, int64_t missing_from, int64_t leader_start);
void replica_missing_on_assignment(const struct replica *replica);
/* To be asked before a follower starts over. False: it has records that the leader lacks, and they are being set aside; ask again. */
NODISCARD bool replica_may_drop_missing(const struct replica *replica);
/* To be called when a follower has started over. It then lacks what its leader lacks. */
void replica_missing_on_restart(const struct replica *replica);
struct told_start {
    int64_t offset;
    int64_t kept_offsets; /* how many below it are still here. DeleteRecords must wait for them. */
};
/* To be called for each fetch: the log start that it names in place of `start`. */
struct told_start replica_missing_told_start(const struct replica *replica, int64_t start);
enum start_answer { START_KEPT, START_ASK_AGAIN, START_OVER };
/* To be called with each answer that shows that the leader has this follower's history. */
NODISCARD enum start_answer replica_on_leader_start(const struct replica *replica, int64_t missing_from, int64_t leader_start);

/* ---- replica_produce.c ---- */

void replica_produce_init(const struct replica *replica);
/* Appends the batches of this turn to the logs. */
void replica_produce_append(struct replica_manager *manager, int64_t now_us);
/* Batches wait in their queue while the log is frozen. */
void replica_produce_resume(const struct replica *replica);
void replica_produce_on_flush(const struct replica *replica);
void replica_refuse_queued(const struct replica *replica, enum kafka_error error);
/* Forgets refused batches that no longer count (producer_gaps.h). */
void replica_produce_expire_gaps(const struct replica_manager *manager);
void replica_produce_complete(struct produce_waiter *waiter);
/* As doubts_confirm() in replica_doubt_internal.h. */
void replica_produce_confirm(const struct replica *replica, int32_t leader_epoch, int64_t end);
/* Refuses the batches that former leaders still wait for. */
void replica_produce_stop(struct replica_manager *manager);
/* Calls done() of all requests that have their answer. */
void replica_produce_answer(struct replica_manager *manager, int64_t now_us);
static inline size_t replica_budget(const struct replica_manager *m, enum budget budget)
{
    return budget_size(budget, m->options.memory_limit_bytes, m->options.share.count > 0 ? m->options.share.count : 1);
}

struct produce_queue *produce_queue_create(const struct replica_manager *manager);
/* Drops the remaining requests. */
void produce_queue_destroy(struct produce_queue *queue, struct env *env);

/* ---- replica_fetch.c ---- */

void replica_fetch_init(const struct replica *replica);
void replica_fetch_wake(const struct replica *replica);
/* A follower does not name an idle partition in its requests, so only its session shows that it still fetches. */
isr_set replica_fetch_live_followers(const struct replica *replica, int64_t now_us);
void replica_fetch_unwatch(const struct replica *replica);
void replica_fetch_run_woken(struct replica_manager *manager, int64_t now_us);
void replica_fetch_finish_all(struct replica_manager *manager);
void replica_fetch_answer(struct replica_manager *manager, int64_t now_us);
/* leader.replication.throttled.rate, in bytes a second; 0: no limit. */
void replica_fetch_set_rate(struct replica_manager *manager, double rate);
struct fetch_queue *fetch_queue_create(struct replica_manager *manager);
/* After replica_fetch_finish_all(). */
void fetch_queue_destroy(struct fetch_queue *queue);

/* ---- replica_offsets.c ---- */

/* To be called when something has come from the object store. */
void replica_offsets_wake(struct replica_manager *manager);
void replica_offsets_answer(struct replica_manager *manager, int64_t now_us);
struct offset_queue *offset_queue_create(struct replica_manager *manager);
void offset_queue_destroy(struct offset_queue *queue);

/* ---- replica_admin.c ---- */

void replica_admin_init(const struct replica *replica);
/* To be called when something has changed that a DeleteRecords may wait for. */
void replica_check_deletions(const struct replica *replica);
/* Drops the waiting requests without calling done(). */
void replica_drop_deletions(const struct replica *replica);
void replica_deletions_answer(struct replica_manager *manager, int64_t now_us);
struct deletion_queue *deletion_queue_create(void);
void deletion_queue_destroy(struct deletion_queue *queue);

#endif
