/* The group coordinator of one partition of __consumer_offsets, as a state machine: groups of both protocols, their members, their offsets.
 *
 * It knows the log as records that it asks to append and that come back as committed. The caller
 * (broker/coordinators/groups/group_coordinator.h) turns what happens into events, and carries out the actions of each step, in this order:
 *     1. append each batch of actions.appends: all batches of a loop turn in one log append, in the order given;
 *     2. encode and send the answers of actions.completed, in order;
 *     3. call again with GROUP_EVENT_TICK at actions.deadline_ms, or any event before.
 *
 * A shard lives for one leader epoch of the partition:
 *     1. group_shard_init();
 *     2. GROUP_EVENT_RECORD for each record, from the log's start to the end that the log had when the epoch began;
 *     3. GROUP_EVENT_LOADED when the high watermark has reached that end in the same epoch (G-OFFDUR);
 *     4. GROUP_EVENT_REQUEST and all the others. No answer to an append of an earlier epoch may reach this shard (G-RACE);
 *     5. GROUP_EVENT_UNLOADED when another broker leads the partition, or this one shuts down;
 *     6. group_shard_deinit().
 *
 * An append ends in one of three ways:
 *
 *     committed  Feed APPENDED with KAFKA_NONE, in the order of the batches. Only then the records take effect and the answer leaves.
 *
 *     refused    Feed APPENDED with the error. Nothing of the batch is in the log.
 *
 *     in doubt   The batch is in the log, but too few replicas are in sync (NOT_ENOUGH_REPLICAS_AFTER_APPEND). Feed nothing until the
 *                high watermark passes it, or UNLOADED. The clients that wait get COORDINATOR_NOT_AVAILABLE after
 *                offsets.commit.timeout.ms. If the batch is committed later, it takes effect then.
 *
 * Time and randomness come inside each event. One owner thread. Invariants stand at the top of group_step.c, those of a group, with
 * its states, at the top of classic_group.c. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_BASE_GROUP_SHARD_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_BASE_GROUP_SHARD_H

#include "broker/coordinators/groups/core/assignors/assignor.h"
#include "broker/coordinators/groups/core/base/group_type.h"
#include "broker/coordinators/groups/core/base/stamp_age.h"

#include "common/heap.h"

/* The settings' names are Kafka's. May change between steps. */
struct group_config {
    int32_t group_initial_rebalance_delay_ms;
    int32_t group_max_size;
    int32_t group_min_session_timeout_ms, group_max_session_timeout_ms;
    int32_t offset_metadata_max_bytes;
    int32_t offsets_commit_timeout_ms;
    int64_t offsets_retention_ms;
    int64_t offsets_retention_check_interval_ms;
    /* Optional. An offset stays beyond its retention while this is true. A true may be a guess; GROUP_EVENT_LOGS_KNOWN then follows. */
    bool (*may_have_record)(void *user, const struct known_topic *topic, int32_t partition, int64_t offset);
    void *user;
    struct pool *pool; /* the memory of the groups of all shards */
    /* For groups whose members only send heartbeats. */
    const struct group_cluster *cluster;
    int32_t group_consumer_max_size, group_share_max_size, group_streams_max_size;
    bool may_upgrade, may_downgrade;         /* group.consumer.migration.policy */
    enum assignor assignors[ASSIGNOR_COUNT]; /* the first one is the default */
    uint32_t assignor_count;
};

enum group_shard_state {
    GROUP_SHARD_LOADING,
    GROUP_SHARD_ACTIVE,
    GROUP_SHARD_UNLOADED, /* final */
};

/* Records to append: owned by the shard, alive until the APPENDED event with its token. */
struct group_append {
    struct list_node node; /* in actions.appends */
    uint64_t token;        /* rising */
    const struct group_record *records;
    size_t count;
    size_t bytes; /* of keys and values */
    /* Not NULL: the records belong to the transaction of this request, and need a record batch of their own. Valid until it is answered. */
    struct group_request *transactional;
};

struct group_counters {
    uint64_t records_loaded, records_skipped, records_malformed;
    uint64_t rebalances_started, rebalances_completed;
    uint64_t epochs[GROUP_KINDS]; /* how often groups of each kind have raised their epochs */
    uint64_t offset_commits, offsets_expired, offsets_deleted, groups_deleted;
};

/* The whole state, written to the end of the log again (group_snapshot.c). Before the caller feeds GROUP_EVENT_SNAPSHOT, it notes an offset
 * below which all records are committed and were fed as such. When the state is DONE, the log may begin there. FAILED: an append was
 * refused meanwhile, and the log must keep its beginning. If the coordinator changes in between, half a snapshot only repeats what the log
 * has. */
struct group_snapshot {
    enum { GROUP_SNAPSHOT_NONE, GROUP_SNAPSHOT_RUNNING, GROUP_SNAPSHOT_DONE, GROUP_SNAPSHOT_FAILED } state;
    uint32_t serial;
    uint32_t pending;         /* its batches that are on their way to the log, even after it has failed */
    uint64_t last_token;      /* of the batches that must be committed before it goes on */
    struct list groups;       /* struct group, by in_snapshot: those that are still to be written */
    struct list put_off, due; /* struct staged_key: keys that wait for the end of a transaction, and those that have seen it */
    uint64_t records, bytes;
};

/* Regular expressions whose topics are being looked for (consumer_regex.c). */
struct regex_scans {
    struct list line;           /* struct consumer_regex */
    struct regex_scan *running; /* NULL: the first one has not begun */
    struct group_timer timer;
    int64_t period_end_ms;
    uint64_t steps; /* in this period */
};

struct group_shard {
    const struct group_config *config; /* the caller's; outlives the shard */
    enum group_shard_state state;
    uint64_t seed;
    struct map groups; /* id -> struct group, including those whose first record is not committed yet */
    struct topic_names names;
    struct map transactions; /* producer id -> its staged offsets (group_staged.h) */
    uint64_t offset_count;   /* of all groups */
    size_t bytes;            /* heap of all groups, estimated, without `names` */
    struct heap timers;      /* struct group_timer */
    struct group_timer expiry;
    struct stamp_clock clock; /* for the age of offsets */
    struct list batches;      /* struct group_batch on their way to the log, in its order */
    uint64_t last_token;
    uint32_t waiting_count; /* requests that wait for the deletion of their group */
    struct group_snapshot snapshot;
    struct regex_scans scans;
    struct {
        struct group_timer timer;
        uint64_t last_token; /* passes go on until the batches up to this one have ended */
    } moves, losses;         /* group_deleted.c, group_losses.c */
    struct group_counters counters;
    /* Of the step under way. */
    int64_t now_ms, wall_ms;
    struct group_actions *actions;
    const struct group_request *request; /* may be NULL */
};

enum group_event_type {
    GROUP_EVENT_RECORD,     /* loading: one committed record, in the order of the log */
    GROUP_EVENT_TXN_RECORD, /* the same from a transactional batch */
    GROUP_EVENT_MARKER,     /* a committed marker, in the order of the log: among the records, and later among the APPENDED events */
    GROUP_EVENT_LOADED,
    GROUP_EVENT_REQUEST,
    GROUP_EVENT_APPENDED, /* a batch was committed or refused */
    GROUP_EVENT_TICK,
    GROUP_EVENT_TOPIC_DELETED,
    GROUP_EVENT_SNAPSHOT, /* asserts group_shard_can_snapshot() */
    GROUP_EVENT_UNLOADED, /* all waiting requests get NOT_COORDINATOR; batches on their way are forgotten */

    GROUP_EVENT_LOG_LOSS,        /* an unclean election may have shortened the log of some partition */
    GROUP_EVENT_DELETED_CHANGED, /* a deleted topic that was kept may have been brought back, or purged */
    GROUP_EVENT_LOGS_KNOWN,      /* may_have_record() has better answers now */
    GROUP_EVENT_EVICT,           /* the overdue offsets of the group with `group_id` expire, though their records are unread */
};

struct group_event {
    enum group_event_type type;
    int64_t now_ms;      /* monotonic */
    int64_t wall_ms;     /* goes into records */
    uint64_t random[2];  /* REQUEST: for the id of a new member */
    int64_t producer_id; /* TXN_RECORD, MARKER */
    union {
        bool is_abort;
        struct slice group_id;
        struct group_record record;
        struct group_request *request;
        struct {
            uint64_t token;
            enum kafka_error error;
        } appended;
        struct {
            struct slice name;
            struct uuid id;
        } topic;
    };
};

struct group_actions {
    struct list appends;   /* struct group_append */
    struct list completed; /* struct group_request */
    int64_t deadline_ms;   /* INT64_MAX: none */
    bool lacks_memory;     /* something could not grow */
    bool wants_memory;     /* that will happen soon */
};

/* ---- questions: they change nothing, and see only groups that are committed in the log ---- */

/* NULL: no such group. */
const struct group *group_shard_find(const struct group_shard *shard, struct slice group_id);
/* All groups, in the order in which they came: start with *position = 0; NULL at the end. */
const struct group *group_shard_next(const struct group_shard *shard, uint32_t *position);
/* Does ListGroups with these filters name the group? Case does not count, as in Kafka. */
bool group_matches_filters(const struct group *group, const struct slice *states, int32_t states_count, const struct slice *types,
                           int32_t types_count);
void group_list_entry(const struct group *group, struct list_groups_response_groups *out);
/* From when the offset's retention counts. Returns false if it does not run now. */
bool group_offset_unused_since(const struct group *group, const struct committed_offset *offset, int64_t *since_ms);
/* Whether its retention is over, so that only its unread records keep it. This believes the wall clock, so it must delete nothing. */
bool group_offset_is_overdue(const struct group_shard *shard, const struct group *group, const struct group_topic *topic,
                             const struct committed_offset *offset, int64_t wall_ms);
/* An estimate of the heap that the shard takes, in bytes. */
size_t group_shard_bytes(const struct group_shard *shard);

#endif
