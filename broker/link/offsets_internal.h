/* The parts of the job that copies group offsets. offsets_job.c has their order, and core/snapshots.h the decisions. */
#ifndef SKIFF_BROKER_LINK_OFFSETS_INTERNAL_H
#define SKIFF_BROKER_LINK_OFFSETS_INTERNAL_H

#include "broker/link/core/snapshots.h"
#include "broker/link/link_job_internal.h"

#define FIND_COORDINATOR_VERSION 2
#define DESCRIBE_GROUPS_VERSION  2
#define MOMENT_INTERVAL_US       5000000 /* at the least */

/* A group of the source. */
struct link_group {
    char *name;
    bool is_share;
    /* offsets_members.c */
    bool has_consumer_protocol; /* KIP-848 */
    char *assigned;             /* the linked topics that its members read, with a comma after each; may be NULL */
    int64_t described_us;       /* the last time outside a rebalance; 0: never */
    /* offsets_read.c, of this round. */
    struct group_listing *listings; /* one for each broker that has listed it */
    int32_t source_coordinator;     /* -1: unknown */
    struct slice state;
    Skiff__LinkMomentGroup *read;
    uint64_t read_hash;
    /* offsets_commit.c. The hashes are 0 until a commit has succeeded. */
    uint64_t copied_hash, placed_hash; /* of the offsets, and of their partitions */
    int64_t compared_us;
    int64_t renewed_us; /* when all its copied offsets were last written; 0: not by this job */
};

enum source_rights { RIGHTS_UNKNOWN, RIGHTS_MISSING, RIGHTS_GRANTED };
/* Those that the link has copied below skiff.version 9. */
enum old_offsets { OLD_OFFSETS_UNKNOWN, OLD_OFFSETS_UNMARKED, OLD_OFFSETS_MARKED };

struct offsets_job {
    struct link_job job;
    struct map groups; /* name -> struct link_group */
    struct snapshots snapshots;
    uint64_t generation;     /* of LinkAhead, for the snapshots */
    Skiff__LinkQuery *hurry; /* of the promotion that waits; may be NULL */
    int64_t began_us;
    int64_t exact_read_us, exact_reached_us; /* of the last exact snapshot; at first, when the job began */
    int64_t stored_us;                       /* of the last moment */
    enum source_rights transaction_rights;
    int64_t rights_asked_us;
    enum old_offsets old_offsets;
    bool is_too_large;            /* for a moment */
    Skiff__LinkSyncStatus *lacks; /* the last count of offsets_lacks.c; may be NULL */
    int64_t lacks_due_us;
    /* Of the last commit. */
    bool has_copied, is_copy_exact;
    Skiff__LinkAhead *passed; /* the topics that it did not wait for; may be NULL */

    /* Of this round. */
    bool is_urgent, seeks_exact;
    struct snapshot *taken; /* until it is in the queue */
    Skiff__LinkMoment *moment;
    struct map places;     /* name of a listed topic -> its element of moment->topics */
    uint64_t coordinators; /* a hash of those of the source's transactions */
    struct map progress;   /* name -> struct topic_progress */
    int64_t polled_us;
    struct snapshot_choice choice;
    Skiff__LinkAhead *ahead;         /* the topics that do not fit choice.offsets */
    Skiff__LinkSyncStatus *counting; /* NULL: this round does not count what the copies lack */
    const struct snapshot *stored;   /* log starts may follow this one; may be NULL */
};

static inline struct offsets_job *offsets_of(struct link_job *job) { return CONTAINER_OF(job, struct offsets_job, job); }

static inline bool link_group_has_members(const struct link_group *group)
{
    return !slice_equal_str(group->state, "Empty") && !slice_equal_str(group->state, "Dead");
}

/* ---- offsets_members.c ---- */

/* A step. It comes after the second look at the offsets, because a delay before that would make exact moments rarer. */
void offsets_read_assignments(struct link_job *job);
/* Adds the offset -1 to group->read for each topic that the members read without a commit. */
void offsets_add_assigned_topics(struct link_job *job, const struct link_group *group);

/* ---- steps of offsets_read.c, in this order ---- */

void offsets_begin_snapshot(struct link_job *job);
void offsets_read_groups(struct link_job *job);
void offsets_list_transactions(struct link_job *job);
void offsets_list_ends(struct link_job *job);
void offsets_read_groups_again(struct link_job *job);
/* Needs metadata of the source that is newer than the steps before. */
void offsets_end_snapshot(struct link_job *job);
void offsets_forget_group(struct offsets_job *offsets, struct link_group *group);

/* ---- steps of offsets_commit.c ---- */

void offsets_recall_share_groups(struct link_job *job);
void offsets_commit_chosen(struct link_job *job);
/* Gives each group of the newest snapshot the log start where it has no offset yet. */
void offsets_commit_starts(struct link_job *job);

/* ---- steps of offsets_lacks.c ---- */

void offsets_count_lacks(struct link_job *job);
void offsets_keep_lacks(struct link_job *job);

/* ---- steps of offsets_notes.c: what the controller stores, before and after the commit ---- */

void offsets_note_choice(struct link_job *job);
void offsets_note_commit(struct link_job *job);
int64_t offsets_moment_interval_us(const struct offsets_job *offsets);

#endif
