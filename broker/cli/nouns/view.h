/* The view of a cluster (broker/client/views/cluster_view.h) for verbs that show topics and nodes. */
#ifndef SKIFF_BROKER_CLI_NOUNS_VIEW_H
#define SKIFF_BROKER_CLI_NOUNS_VIEW_H

#include "broker/cli/admin/tool.h"
#include "broker/client/views/cluster_view.h"

/* A broker that hangs costs this much, and then counts as unreachable. */
#define NOUN_VIEW_TIMEOUT_MS 5000

/* The partitions of one topic in a view. */
struct topic_span {
    const struct view_partition *at;
    int32_t count;
    int32_t factor;                    /* of its first partition, without replicas that are being added */
    int32_t offline, under_replicated; /* partitions */
    int64_t bytes;                     /* of one replica of each partition; VIEW_UNKNOWN if that of any is unknown */
};

/* Connects, and loads the view without the quorum. */
NODISCARD bool noun_view_load(struct tool *tool, struct cluster_view *view);
/* The topic whose first partition has this index. */
struct topic_span noun_view_topic_at(const struct cluster_view *view, size_t index);
/* Reports a topic that is missing. */
NODISCARD bool noun_view_find_topic(struct tool *tool, const struct cluster_view *view, const char *name, struct topic_span *topic);
/* The size of the largest replica whose broker has answered, or VIEW_UNKNOWN. */
int64_t noun_view_partition_bytes(const struct cluster_view *view, const struct view_partition *partition);

#endif
