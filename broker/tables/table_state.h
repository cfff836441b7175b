/* What a table has of its topic. Each commit stores this with its files, in the snapshot's summary and in a property of the table. */
#ifndef SKIFF_BROKER_TABLES_TABLE_STATE_H
#define SKIFF_BROKER_TABLES_TABLE_STATE_H

#include "common/arena.h"
#include "common/attr.h"
#include "proto/table_status.h"

#define STATE_PROPERTY   "skiff.state"
#define ORIGINS_PROPERTY "skiff.columns"
#define STATE_GAPS_MAX   20u

struct table_partition {
    int64_t next;      /* the table has the records below */
    int32_t epoch;     /* as in struct log_position */
    int64_t first_end; /* the log's end when the table began. The cleaner may have worked below that without a loss to the table */
    int64_t bad_rows;
};

#define GAP_FIRST_UNKNOWN (-1)

/* Records between these offsets were deleted before the table had them. With GAP_FIRST_UNKNOWN, the log may have records below `end` that
 * an unclean election has put in the place of the table's rows. */
struct table_gap {
    int32_t partition;
    int64_t first, end, noticed_ms;
};

struct table_state {
    const char *topic, *cluster_id, *topic_id;
    enum table_mode mode;
    const char *value_field; /* in mode latest, from which all rows were made */
    int64_t sequence;        /* of the snapshot; 0 before the first one */
    int64_t snapshot_id;     /* 0 before the first one */
    int64_t token;           /* random, so that a writer knows its own commit */
    int64_t committed_ms;
    int64_t appends; /* that have added files */
    int64_t resumed; /* the appends up to this one have read another log than the topic's present one */
    int64_t missed_offsets;
    int64_t rows;         /* in the snapshot's data files */
    int64_t earlier_rows; /* the most in a snapshot that existed before the last append or deletion */
    int64_t doubted_ms;   /* when a writer last found a change that may have been a rollback; 0: never */
    struct table_partition *partitions;
    int32_t partition_count;
    struct table_gap gaps[STATE_GAPS_MAX]; /* the last ones */
    size_t gap_count;
};

NODISCARD bool table_state_parse(const char *text, struct arena *arena, struct table_state *out);
const char *table_state_print(const struct table_state *state, struct arena *arena);
/* A copy with at least that many partitions. New ones begin at offset 0. */
struct table_state table_state_copy(const struct table_state *state, int32_t partition_count, struct arena *arena);
void table_state_note_gap(struct table_state *state, struct table_gap gap);

#endif
