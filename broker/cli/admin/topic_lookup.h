/* The topics of the cluster, chosen by name or by pattern. */
#ifndef SKIFF_BROKER_CLI_ADMIN_TOPIC_LOOKUP_H
#define SKIFF_BROKER_CLI_ADMIN_TOPIC_LOOKUP_H

#include "broker/cli/admin/tool.h"

/* Brokers, topics and partitions, each sorted. */
struct metadata_response *topic_lookup_all(struct tool *tool);
/* These return NULL, and say nothing, if there is none. */
const struct metadata_response_topics *topic_lookup(const struct metadata_response *metadata, struct slice name);
const struct metadata_response_partitions *topic_lookup_partition(const struct metadata_response *metadata, struct slice name,
                                                                  int32_t index);
/* Like topic_lookup(), but a missing topic is reported. */
const struct metadata_response_topics *topic_lookup_named(struct tool *tool, const struct metadata_response *metadata, const char *name);
/* The sorted partitions of the tool's `--partition N,...`, or all of them. */
NODISCARD bool topic_lookup_chosen_partitions(struct tool *tool, const struct metadata_response_topics *topic, struct ids *chosen);
/* Prints "did you mean", if a topic has a similar name. */
void topic_lookup_suggest(struct tool *tool, const struct metadata_response *metadata, const char *name);

/* The directories of one broker, with the replicas in them. */
const struct describe_log_dirs_response *topic_lookup_log_dirs(struct tool *tool, int32_t broker);
/* The reassignments in progress. With `may_be_denied`, a user without Describe on the cluster gets an empty list. */
const struct list_partition_reassignments_response *topic_lookup_moves(struct tool *tool, bool may_be_denied);
/* NULL: the partition is not being moved. */
const struct list_partition_reassignments_response_partitions *topic_lookup_move(const struct list_partition_reassignments_response *moves,
                                                                                 struct slice name, int32_t index);

/* Sets `chosen[i]` for each topic whose whole name matches. As in Kafka, a comma means "or". NULL matches all. */
NODISCARD bool topic_lookup_match(struct tool *tool, const struct metadata_response *metadata, const char *text, bool **chosen);
/* The parts of such a pattern between its outermost commas and bars. */
struct names topic_lookup_alternatives(struct arena *arena, const char *text);

#endif
