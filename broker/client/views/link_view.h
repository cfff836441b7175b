/* The state of a link, put together from all brokers and shards. For `skiff link`, the doctor and the console. */
#ifndef SKIFF_BROKER_CLIENT_VIEWS_LINK_VIEW_H
#define SKIFF_BROKER_CLIENT_VIEWS_LINK_VIEW_H

#include "broker/client/views/link_cluster.h"
#include "common/json.h"

#define LINK_QUIET_MS 1500

struct linked_view {
    const char *name;
    const Skiff__LinkedTopic *linked; /* NULL for a topic that is merely read-only */
    const Skiff__LinkProgress **rows; /* NULL where no leader has answered */
    int32_t count;
};

struct link_view {
    Skiff__Link *link;                 /* NULL: there is none of this name */
    const Skiff__LinkSyncStatus *sync; /* may be NULL */
    struct linked_view *topics;        /* by name */
    size_t topic_count;
    uint64_t generation;                                  /* the highest of LinkAhead that any broker knows */
    const Skiff__LinkAhead *ahead;                        /* may be NULL */
    const Skiff__LinkMoment *exact_moment, *later_moment; /* likewise; only with wants_moments */
};
/* NOLINTBEGIN(bugprone-macro-parentheses): `topic` is declared */
#define LINKED_EACH(topic, view)                                                                                                           \
    for (const struct linked_view *topic = (view)->topics; (topic) < (view)->topics + (view)->topic_count; (topic)++)
/* NOLINTEND(bugprone-macro-parentheses) */

struct link_selection {
    const char *name;
    char **patterns; /* none: all topics */
    size_t pattern_count;
    bool is_urgent, wants_read_only, wants_moments, wants_last_failover; /* see LinkQuery */
};
static inline bool link_selects(const struct link_selection *selection, struct slice topic)
{
    return selection->pattern_count == 0 || link_patterns_match(selection->patterns, selection->pattern_count, topic);
}

/* Fails only if no broker answers. */
NODISCARD bool link_view_load(struct link_view *view, struct link_cluster *cluster, const struct link_selection *selection);
/* All links of the client's cluster. NULL: client_reason() says why. */
const struct link_view *link_view_load_all(struct client *client, size_t *count);
const struct linked_view *link_view_find(const struct link_view *view, const char *topic);
bool linked_view_is_compacted(const struct linked_view *topic);
/* Whether compaction here has passed over records of a linked partition, although the source keeps all. */
bool linked_view_may_lack_records(const struct linked_view *topic, int32_t partition);
/* Whether the source has deleted the topic. Its copy stays, and nobody needs to act. */
bool linked_view_is_deleted(const struct linked_view *topic);
enum link_state linked_view_state(const struct linked_view *topic, int32_t partition);

/* -1 means unknown. */
struct link_lag {
    int64_t records, ms;
    int64_t least_ms;      /* never unknown, so that one partition with an unknown lag does not hide that the link is behind */
    enum link_state state; /* the one that needs most attention */
};
struct link_lag link_lag_of(const struct linked_view *topic);
/* Of the whole link. The topics that the source has deleted count only if there are no others. */
struct link_lag link_view_lag(const struct link_view *view);

#define LINK_LINES_MAX 20
struct link_lines {
    const char *first[LINK_LINES_MAX];
    size_t count; /* may be more */
};
void link_lines_add(struct link_lines *lines, const char *line);
/* "TOPIC-0 to -3: TEXT", for the partitions from `first` up to, but without, `end`. */
const char *link_partitions_line(struct arena *arena, const char *topic, int32_t first, int32_t end, const char *text);
/* Why this partition could not be promoted now, or NULL. `row` may be NULL. */
const char *link_partition_blocker(const Skiff__LinkProgress *row, int64_t quiet_ms, struct arena *arena);
/* Whether the link has not ended for one of the view's topics. */
bool link_view_copies_any(const struct link_view *view);
/* Why a promotion would not succeed now. Records that came in the last `quiet_ms` are a reason. */
struct link_lines link_view_blockers(const struct link_view *view, int64_t quiet_ms, struct arena *arena);
/* Those that are groups. */
void link_view_active_groups(const struct link_view *view, struct link_lines *lines, struct arena *arena);
struct link_lines link_view_active_group_names(const struct link_view *view);
/* The members of an object. */
void link_view_put_json(const struct link_view *view, struct json *json, struct arena *arena);

#endif
