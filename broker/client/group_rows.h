/* The partitions that `skiff consumer-groups` asks about, and what it has learned of each. Slices live in the client's arena. */
#ifndef SKIFF_BROKER_CLIENT_GROUP_ROWS_H
#define SKIFF_BROKER_CLIENT_GROUP_ROWS_H

#include "common/arena.h"
#include "gen/kmsg.h"
#include "proto/errors.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ROW_UNKNOWN   (-1)
#define LEADER_NONE   (-1)
#define LEADER_ABSENT (-2) /* there is no such partition */

struct group_row {
    struct slice topic;
    int32_t partition;
    int32_t leader;                                       /* LEADER_... */
    int64_t committed;                                    /* the group's offset; ROW_UNKNOWN */
    int32_t committed_epoch;                              /* the leader epoch that was committed with it; ROW_UNKNOWN */
    int64_t found;                                        /* the last answer of group_ask_offsets(); ROW_UNKNOWN */
    int64_t start, end;                                   /* of the log; ROW_UNKNOWN */
    int64_t target;                                       /* the offset to commit */
    int64_t lag_ms;                                       /* age of the next record for the group; 0: there is none; ROW_UNKNOWN */
    int64_t next_record;                                  /* its offset; ROW_UNKNOWN */
    int64_t header_due_ms;                                /* when its headers make it due for a share group; ROW_UNKNOWN */
    int64_t share_lag;                                    /* records that a share group has yet to finish; ROW_UNKNOWN */
    const struct describe_groups_response_members *owner; /* NULL: no member has the partition */
    enum kafka_error error;                               /* of the last request about this partition */
    bool is_overdue;                                      /* the offset has not been used for offsets.retention.minutes */
    bool reads_uncommitted;                               /* the group is known to get aborted records, too */
    bool is_at_open_transaction;                          /* only records behind the last stable offset are left */
};
struct group_rows {
    struct arena *arena;
    struct group_row *at;
    size_t count, capacity;
    bool is_read_committed; /* for group_ask_offsets(), a log ends at its last stable offset */
};

/* Adds a row in which everything is unknown. The pointer is valid until the next call. */
struct group_row *group_rows_add(struct group_rows *rows, struct slice topic, int32_t partition);
/* Sorts by topic, then partition. Rows of one partition become one, with the target of the later row, and what either of them knows. */
void group_rows_sort(struct group_rows *rows);
/* For sorted rows. NULL: there is no such row. */
struct group_row *group_rows_find(const struct group_rows *rows, struct slice topic, int32_t partition);
/* For sorted rows: the index of the first row behind those of the topic of row `from`. */
size_t group_rows_topic_end(const struct group_rows *rows, size_t from);

#endif
