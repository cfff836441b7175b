/* What the files of this folder share. */
#ifndef SKIFF_BROKER_LINK_LINK_INTERNAL_H
#define SKIFF_BROKER_LINK_LINK_INTERNAL_H

#include "broker/link/core/copy.h"
#include "broker/link/links.h"
#include "broker/link/source_metadata.h"
#include "broker/replication/replica_link.h"
#include "common/checked.h"
#include "common/log_limit.h"

#define LINK_OWN_CALL_MS 10000

struct links {
    struct links_options options;
    struct source_rules source_rules;
    struct env *env;
    int32_t node_id;
    struct peers *peers;
    struct map by_name; /* struct link */
    struct list relays;
    bool is_running;
    struct env_timer tick;
    int64_t tick_at_us, tick_pause_us;
};

/* Is made again when the link's options change. */
struct link {
    struct links *links;
    struct arena arena;
    Skiff__Link *options;
    const char *note;  /* NULL: the link was deleted, and one of its topics undeleted */
    struct map topics; /* name -> struct link_topic */
    struct source_metadata source;
    struct map fetchers; /* id of a source's broker -> struct link_fetcher */
    struct rate_limit throttle;
    uint64_t copied_bytes;
    int64_t urgent_until_us; /* a promotion waits */
    struct peer_call report;
    struct log_limit log_limit;
    /* Only one shard of the cluster has these. */
    struct topics_job *topics_job;
    struct offsets_job *offsets_job; /* NULL while the link is paused */
};

struct link_topic {
    struct link *link;
    struct uuid id;
    char *name;
    struct arena arena; /* of the next two */
    const char *note;
    Skiff__LinkedTopic *linked;
    struct link_partition **partitions; /* NULL where this shard does not lead */
    int32_t partition_count;
};

enum fetch_phase {
    FETCH_WAITING, /* its history is to be verified */
    FETCH_RANGING, /* the source is asked for its offsets */
    FETCH_RUNNING,
};

/* A linked partition that this shard leads. It lasts for one leader epoch and one state. */
struct link_partition {
    struct link_topic *topic;
    struct linked_leader leader;
    enum link_state state;
    struct linked_ending ending;
    struct copy copy;
    bool has_read_last;
    struct last_batch_read *read;
    enum link_fault passing_fault; /* one that is not stored */
    int64_t suspect_since_us;      /* of the source's metadata; 0: it fits */
    const char *problem;           /* static, or NULL */
    int64_t created_us, appended_us, confirmed_us;
    int64_t window_end, window_bytes;
    int64_t source_delete_retention_ms;
    /* link_fetcher.c */
    struct link_fetcher *fetcher;
    struct list_node node;
    struct uuid source_id;
    int32_t source_epoch;
    enum fetch_phase phase;
    struct source_range range;
    int64_t session_offset; /* -1: it is not in the fetch session */
    int64_t retry_at_us;
    uint32_t failures;
    struct slice records; /* of the last response, not yet appended */
};

static inline void links_tick_by(struct links *links, int64_t at_us)
{
    if (at_us >= links->tick_at_us || !links->is_running) return;
    links->tick_at_us = at_us;
    env_timer_set(links->env, &links->tick, at_us);
}

/* NULL: the controller has stored nothing about it. */
static inline const Skiff__LinkedPartition *link_partition_stored(const struct link_partition *part)
{
    const Skiff__LinkedTopic *linked = part->topic->linked;
    size_t index = (size_t)part->leader.target.partition;
    return index < linked->n_partitions ? linked->partitions[index] : NULL;
}

/* The wall clock when the copy began. 0: it began with records of this cluster, whose age is unknown. */
static inline int64_t link_partition_began_ms(const struct link_partition *part)
{
    const Skiff__LinkedPartition *stored = link_partition_stored(part);
    return max_i64(part->topic->linked->began_ms, stored ? stored->began_ms : 0);
}

/* -1: the metadata does not say that the copy was empty. */
static inline int64_t link_partition_empty_at(const struct link_partition *part)
{
    const Skiff__LinkedPartition *stored = link_partition_stored(part);
    return stored && stored->was_empty ? stored->empty_at : -1;
}

static inline int64_t link_now_us(const struct link *link) { return env_now_us(link->links->env); }

/* ---- link_append.c ---- */

/* Reads what the log knows into part->copy. False: it takes no batches yet. */
bool link_partition_prepare(struct link_partition *part);
enum link_append { LINK_APPEND_DONE, LINK_APPEND_LATER, LINK_APPEND_FAILED };
/* Appends part->records, which lie in `frame`. */
enum link_append link_partition_append(struct link_partition *part, struct buf *frame);
/* Goes on filling the stored gap, as far as the log takes batches now. */
void link_partition_fill_gap(struct link_partition *part);
void link_partition_cancel_read(struct link_partition *part);

/* ---- link_fetcher.c ---- */

void link_fetcher_join(struct link_partition *part, const struct metadata_response_topics *topic,
                       const struct metadata_response_partitions *source);
void link_fetcher_leave(struct link_partition *part);
/* NULL: its last call has succeeded. */
const char *link_fetcher_problem(const struct link_fetcher *fetcher);

/* ---- link_partitions.c ---- */

/* Brings the partitions in line with both clusters' metadata, and reports what the controller must store. */
void link_tend_partitions(struct link *link);
void link_topic_drop_partitions(struct link_topic *topic);

/* ---- topics_job.c, offsets_job.c ---- */

struct topics_job *topics_job_create(struct link *link);
void topics_job_destroy(struct topics_job *job);
void topics_job_describe(const struct topics_job *job, struct arena *arena, Skiff__LinkSyncStatus *status);
struct offsets_job *offsets_job_create(struct link *link);
void offsets_job_destroy(struct offsets_job *job);
void offsets_job_describe(const struct offsets_job *job, const Skiff__LinkQuery *query, struct arena *arena, Skiff__LinkSyncStatus *status);
/* Has rounds follow each other for a moment, for the topics that the query selects. */
void offsets_job_hurry(struct offsets_job *job, const Skiff__LinkQuery *query);
/* Since the offsets here were read, or else since the job began. */
int64_t offsets_job_age_us(const struct offsets_job *job);

#endif
