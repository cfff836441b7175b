/* The view of a cluster (broker/client/views/cluster_view.h) for verbs that show topics and nodes. */
#ifndef SKIFF_BROKER_CLI_NOUNS_VIEW_H
#define SKIFF_BROKER_CLI_NOUNS_VIEW_H

#include "broker/cli/admin/tool.h"
#include "broker/client/views/cluster_view.h"

/* A broker that hangs costs this much, and then counts as unreachable. */
#define NOUN_VIEW_TIMEOUT_MS 5000

/* Connects, and loads the view without the quorum. */
NODISCARD bool noun_view_load(struct tool *tool, struct cluster_view *view);
/* Reports a topic that is missing. */
NODISCARD bool noun_view_find_topic(struct tool *tool, const struct cluster_view *view, const char *name, struct topic_span *topic);

#endif
