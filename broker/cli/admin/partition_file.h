/* The JSON files in which Kafka's tools are given topics or partitions: {"version":1,"partitions":[{"topic":"t","partition":0,...}]}.
 * jansson reads them, and is loaded only for that. */
#ifndef SKIFF_BROKER_CLI_ADMIN_PARTITION_FILE_H
#define SKIFF_BROKER_CLI_ADMIN_PARTITION_FILE_H

#include "broker/cli/admin/tool.h"

enum partition_file_kind {
    FILE_OF_TOPICS, /* the list is called "topics", and has no partitions */
    FILE_OF_PARTITIONS,
    FILE_OF_OFFSETS,
    FILE_OF_REPLICAS
};
struct partition_entry {
    struct slice topic;
    int32_t partition;
    const char *label; /* "orders-0" */
    int64_t offset;
    struct ids replicas;
    struct names log_dirs; /* none, or one for each replica */
};
struct partition_entries {
    struct partition_entry *at;
    size_t count;
};

struct partition_entry partition_entry_make(struct arena *arena, struct slice topic, int32_t partition);
void partition_entries_sort(struct partition_entries *entries);
/* In a sorted list. NULL: there is none. */
const struct partition_entry *partition_entries_find(const struct partition_entries *entries, struct slice topic, int32_t partition);
/* Whether entry `i` of a sorted list is the first of its topic. */
bool partition_entries_begin_topic(const struct partition_entries *entries, size_t i);
/* The entries are sorted. A file that names a partition twice is refused. */
NODISCARD bool partition_file_read(struct tool *tool, const char *path, enum partition_file_kind kind, struct partition_entries *entries);

#endif
