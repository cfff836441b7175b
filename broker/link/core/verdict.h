/* What a step of `skiff link` does to the records and groups of a link. The caller gathers the facts, and verdict_judge() draws the
 * conclusions, for a dry run as for the real one. Any thread.
 *
 * "Here" is the cluster that the step changes. A *loss* is a difference by which consumers would miss records, keys or offsets. */
#ifndef SKIFF_BROKER_LINK_CORE_VERDICT_H
#define SKIFF_BROKER_LINK_CORE_VERDICT_H

#include "controller/metadata/acl.h"
#include "controller/metadata/links.h"

#define VERDICT_NONE (-1) /* as an offset or a count: there is none, or it is unknown */

enum verdict_step {
    STEP_PROMOTION_PLANNED, /* the link has yet to copy the last records and offsets */
    STEP_PROMOTION,
    STEP_FAILOVER,
    STEP_RESYNC,
    STEP_FOLLOW,
    STEP_REVERSAL, /* at the old source */
};

struct verdict_log {
    int64_t log_start, log_end, lowest_cut; /* now, as in LinkProgress */
    int64_t start, end;                     /* of the copy after the step */
    int64_t cut;
    int64_t emptied_at; /* a cut at or below the log's start, where the log then begins again at 0; otherwise 0 */
    int64_t source_start, source_end;
    bool lacks_only_expired;  /* what the source has below `start` is beyond its retention */
    const char *expiry_doubt; /* why that is unknown, or NULL */
    struct link_gaps gaps;
    int64_t first_unread; /* a conclusion: the lowest offset of a group, or INT64_MAX */
    bool has_open_transaction;
    bool may_have_deleted_keys;
    bool may_lack_records;      /* it has been compacted here, and the source keeps all records */
    const char *key_difference; /* what a comparison has found for one of these two, or NULL */
};

enum topic_fate {
    TOPIC_COPIED,
    TOPIC_NOT_COPIED, /* the link's patterns select it at the source, but it is no topic of the link */
    TOPIC_REPLACED,   /* the source has another topic of this name */
    TOPIC_DELETED,
    TOPIC_HIDDEN, /* the source does not say whether it has the topic */
};

struct verdict_topic {
    const char *name;
    enum topic_fate fate;
    bool is_selected;   /* by --topic */
    bool is_in_step;    /* the step changes it, so its offsets and settings count */
    bool was_own;       /* its link had ended before the step */
    bool is_ahead;      /* LinkAhead names it */
    bool ended_earlier; /* by something else than the last failover, so its groups do not go back */
    bool is_forgotten;  /* its link has ended and was deleted, so it is not copied, and this cluster has it as its own */
    bool is_compacted;
    struct uuid id;
    const Skiff__LinkedTopic *linked; /* NULL: it is not copied, or the step is a reversal */
    int32_t count, source_count;
    struct verdict_log *logs;
    Skiff__LinkSetting **settings, **source_settings; /* those in effect */
    size_t n_settings, n_source_settings;
};

struct verdict_offset {
    int64_t before, source;
    bool is_copied;
    int32_t leader_epoch; /* these two belong to `before` */
    struct slice metadata;
    /* The conclusions. */
    const Skiff__LinkMomentOffset *moment; /* of the moment to go back to, or NULL */
    int64_t last_seen;                     /* in the newest moment */
    int64_t after;
    int64_t repeats, skips; /* if the source's offsets are unknown, the group may repeat more */
    bool is_withdrawn;      /* it is a copy of an offset that the source has deleted */
    bool needs_commit;
    bool needs_deletion; /* after that commit, which stays in effect if the deletion is refused */
};

/* The offsets of one group in one topic. */
struct verdict_reader {
    struct verdict_reader_key {
        struct verdict_group *group;
        const struct verdict_topic *topic;
    } key;
    bool is_assigned;  /* members here read the topic */
    bool is_in_moment; /* a conclusion: the group had offsets in the topic then, or members that read it */
    struct verdict_offset offsets[];
};

struct verdict_group {
    struct slice name;
    bool is_share;
    bool has_members, has_source_members;
    bool is_at_source;
    bool has_other_type;     /* it is a share group in only one of the clusters */
    bool is_hidden;          /* the login may not read its offsets here */
    bool has_staged_offsets; /* in an open transaction here, for a topic that the step cuts */
    bool is_source_known, still_commits;
    int32_t coordinator; /* here; VERDICT_NONE: the group is not here */
    struct verdict_reader **readers;
    size_t n_readers;
    bool is_blocked; /* a conclusion: its members keep the step from setting its offsets */
};

enum difference_kind {
    DIFFERENCE_TOPIC, /* the topic's fate says which */
    DIFFERENCE_PARTITION_COUNT,
    DIFFERENCE_OLD_RECORDS, /* only the source has the offsets from `first` to below `end` */
    DIFFERENCE_NEW_RECORDS,
    DIFFERENCE_SHORTER_SOURCE, /* it has lost the offsets from `first` to below `end` since the link ended */
    DIFFERENCE_GAP,
    DIFFERENCE_DELETED_KEYS,
    DIFFERENCE_COMPACTED_RECORDS,
    DIFFERENCE_SET_ASIDE,
    DIFFERENCE_SETTING,
    DIFFERENCE_ACL,
    DIFFERENCE_GROUP_OFFSETS,
    DIFFERENCE_GROUP_AHEAD, /* its offset here is no copy, and is above the source's */
    DIFFERENCE_GROUP_COMMITS,
    DIFFERENCE_UNKNOWN,         /* `name` says what could not be compared, and why */
    DIFFERENCE_UNKNOWN_OFFSETS, /* likewise, but a loss may be behind it */
};

/* What the differences come to. Each is worse than the one before, and only the first may be called "nothing is lost". */
enum verdict_outcome {
    OUTCOME_WHOLE,
    OUTCOME_LACKS_OLD_RECORDS, /* that the source has deleted or may delete, and that no group is known to need */
    OUTCOME_UNKNOWN,
    OUTCOME_LOSS,
};

struct difference {
    enum difference_kind kind;
    bool is_loss;
    const struct verdict_topic *topic;
    int32_t partition;
    const struct verdict_group *group;
    const struct verdict_offset *offset; /* of that group */
    int64_t first, end;
    const char *name, *here, *source; /* of a setting; `here` may be NULL */
    const struct acl *acl;
    bool is_only_here; /* otherwise only the source has the ACL */
};

struct verdict {
    struct arena *arena;
    enum verdict_step step;
    const Skiff__Link *link;
    bool is_source_known; /* it was asked just now */
    bool keeps_offsets, is_exact;
    bool is_ahead;
    const Skiff__LinkMoment *exact_moment, *later_moment; /* may be NULL */
    struct verdict_topic *topics;                         /* by name */
    size_t topic_count;
    struct map groups, readers;
    const struct acl *acls, *source_acls; /* both narrowed to the link */
    size_t acl_count, source_acl_count;
    /* The conclusions. */
    const Skiff__LinkMoment *moment; /* to which the groups go back, or NULL */
    struct difference *differences;
    size_t difference_count, difference_capacity;
    enum verdict_outcome outcome;
};
/* NOLINTBEGIN(bugprone-macro-parentheses): `topic` is declared */
#define VERDICT_EACH(topic, verdict)                                                                                                       \
    for (struct verdict_topic *topic = (verdict)->topics; (topic) < (verdict)->topics + (verdict)->topic_count; (topic)++)
/* NOLINTEND(bugprone-macro-parentheses) */

/* ---- facts (verdict_facts.c) ---- */

void verdict_init(struct verdict *verdict, struct arena *arena, enum verdict_step step, const Skiff__Link *link, uint64_t seed);
void verdict_deinit(struct verdict *verdict);
/* All topics are added before the first group. Nothing is known of the new one's logs. */
struct verdict_topic *verdict_add_topic(struct verdict *verdict, const char *name, int32_t count);
void verdict_sort_topics(struct verdict *verdict);
struct verdict_topic *verdict_find_topic(const struct verdict *verdict, struct slice name);
/* These two add what is missing. The name is borrowed. */
struct verdict_group *verdict_open_group(struct verdict *verdict, struct slice name);
struct verdict_reader *verdict_open_reader(struct verdict *verdict, struct verdict_group *group, const struct verdict_topic *topic);
/* Notes that the step cuts the log there. */
void verdict_cut(struct verdict_log *log, int64_t offset);
void verdict_add_difference(struct verdict *verdict, struct difference difference);
/* For old records that the copy lacks, why it is unknown whether they have expired. Otherwise NULL. */
const char *verdict_expiry_doubt(const struct difference *difference);

/* ---- group offsets (offset_plan.c) ---- */

/* Notes the cuts that take the logs back to the exact moment. Returns why that is not possible, or NULL. */
const char *verdict_cut_at_moment(struct verdict *verdict);
/* A part of verdict_judge(). */
void verdict_plan_offsets(struct verdict *verdict);

/* ---- differences (verdict.c) ---- */

/* Call it once. */
void verdict_judge(struct verdict *verdict);
/* After verdict_judge(): whether a setting may differ only because the link has not seen the source's value yet. */
bool verdict_may_have_new_settings(const struct verdict *verdict);
/* Whether a compacted partition has records from before a gap. The source may have changed or deleted their keys in the gap. */
bool verdict_has_keys_before_gap(const struct verdict_topic *topic, int32_t partition, int64_t gap_start);
/* Whether a group without members has records left to read at the source. A consumer that assigns itself partitions may be at work. */
bool verdict_may_have_readers(const struct verdict *verdict);
/* Marks the groups whose offsets at the source have changed since `earlier`, and returns whether there is one. */
bool verdict_note_commits(struct verdict *verdict, const struct verdict *earlier);

#define RHYTHM_MS_MAX 60000
/* The longest of the last pauses between a partition's batches, if those pauses are alike. Otherwise 0. */
int64_t verdict_rhythm_ms(const int64_t *timestamps, size_t count);

#endif
