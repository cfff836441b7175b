/* Decides which of the source's group offsets may be committed here (X-OFFSETS). One owner thread.
 *
 * A snapshot has the source's group offsets, and the log ends that were read after them. The copy of a topic *fits* a snapshot when it has
 * all output that those offsets count as done. Snapshots wait in a queue, because a long transaction or a slow copy can take minutes to
 * fit, and waiting for ever newer ends would never succeed. */
#ifndef SKIFF_BROKER_LINK_CORE_SNAPSHOTS_H
#define SKIFF_BROKER_LINK_CORE_SNAPSHOTS_H

#include "common/map.h"
#include "controller/metadata/links.h"

#define SNAPSHOTS_MAX    16
#define SNAPSHOT_HOLD_US 15000000 /* a topic that is behind holds the offsets back for so long */

enum snapshot_role {
    SNAPSHOT_LISTED,  /* the source has the topic that is copied here */
    SNAPSHOT_LACKING, /* the link selects it, but had no copy of it, or not of all its partitions */
    SNAPSHOT_DELETED, /* the source has deleted the topic that was copied, and may have another of its name */
};

struct snapshot_topic {
    char *name;
    struct uuid id; /* here */
    enum snapshot_role role;
    int32_t count;
    int64_t *starts, *ends; /* at the source; -1: not listed */
    int64_t copied_us;      /* the copy has all that the source had then; at first, when the topic was first seen */
};

struct snapshot {
    struct arena arena;
    int64_t read_us, ended_us; /* before the offsets were read, and after the ends were */
    int64_t wall_ms;
    bool has_all_markers; /* each transaction whose offsets it has was committed in all partitions before the ends were read */
    bool is_exact;        /* it also has the offsets of each transaction that was committed before them */
    bool lacks_offsets;   /* those in open transactions, which a promotion must not pass over */
    struct map topics;    /* name -> struct snapshot_topic */
    struct slice moment;  /* a packed LinkMoment without its time and `is_exact` */
};

struct snapshot *snapshot_create(int64_t read_us, int64_t wall_ms, uint64_t seed);
void snapshot_destroy(struct snapshot *snapshot);
struct snapshot_topic *snapshot_add_topic(struct snapshot *snapshot, struct slice name, struct uuid id, enum snapshot_role role,
                                          int32_t count);

/* What the leaders here have said about a topic. */
struct topic_progress {
    struct uuid id;
    int32_t count;
    struct partition_progress {
        bool is_known;
        enum link_state state;
        enum link_fault fault;
        int64_t start, end, high_watermark, stable_end;
        int64_t bytes;        /* of whole segments */
        int64_t confirmed_us; /* the source had the copy's history at this time; -1: unknown */
    } partitions[];
};

/* `progress` maps names to struct topic_progress. Returns the first partition that does not fit, or -1. */
int32_t snapshot_find_unfit(const struct snapshot *snapshot, const struct snapshot_topic *topic, const struct map *progress);

struct snapshots {
    struct snapshot *queue[SNAPSHOTS_MAX + 1]; /* the oldest first */
    size_t count;
    int64_t committed_us; /* read_us of the last one that was committed */
};

/* Takes the snapshot over. */
void snapshots_push(struct snapshots *snapshots, struct snapshot *snapshot);
void snapshots_clear(struct snapshots *snapshots);

struct snapshot_rules {
    int64_t now_us;
    bool may_pass_slow; /* over a topic that has been behind for SNAPSHOT_HOLD_US */
    /* A promotion waits for the topics that these patterns select, and for no others. */
    bool is_urgent;
    char *const *patterns;
    size_t pattern_count;
};

/* Each may be NULL. */
struct snapshot_choice {
    const struct snapshot *offsets; /* to be committed. The topics that do not fit it are passed over */
    const struct snapshot *fitting; /* the newest one that all topics fit */
    const struct snapshot *exact;   /* the newest such one that is exact */
};
struct snapshot_choice snapshots_choose(struct snapshots *snapshots, const struct map *progress, const struct snapshot_rules *rules);
/* The choice was carried out. Its snapshots may be gone afterwards. */
void snapshots_on_committed(struct snapshots *snapshots, struct snapshot_choice choice);

#endif
