/* Brings a topic's table up to date, one round at a time. It keeps nothing between two rounds that it would need after a crash, so any
 * number of writers may run for one table. DESIGN.md says why each record arrives exactly once. One owner thread. */
#ifndef SKIFF_BROKER_TABLES_TABLE_WRITER_H
#define SKIFF_BROKER_TABLES_TABLE_WRITER_H

#include "broker/tables/table_state.h"
#include "broker/tables/table_world.h"

#define ROUND_BYTES_DEFAULT ((size_t)64 << 20)

struct table_options {
    const char *topic;
    enum table_mode mode;
    bool is_compacted;       /* the topic is */
    const char *value_field; /* the path to the field that holds the row, with dots; NULL or empty: the whole value */
    int64_t retention_ms;    /* -1: rows stay */
    bool maintains;          /* merges small files, and removes old snapshots and unused files */
    bool resumes;            /* a person has accepted why the table is stopped */
    bool keeps_offsets;      /* and says that another topic is a copy with the same offsets */
    const char *known_table; /* the uuid of the table that has been written so far; NULL: there was none */
    size_t round_bytes;      /* of rows that are held in memory */
    size_t key_bytes;        /* for the keys of one partition in mode latest; 0: any */
};

/* What only saves work. Zeros are a new one. */
struct table_memory {
    int64_t sweep_ms;    /* when the store is next searched for unused files */
    int64_t merge_after; /* the files of the appends up to this one cannot be merged */
};

/* What it points to is in the caller's arena. */
struct table_outcome {
    struct table_status status;
    const struct table_state *state; /* as the catalog has it. NULL unless it was loaded, and its offsets are those of this topic */
    bool is_behind;                  /* the next round has work at once */
    bool lacks_maintenance;          /* it waits, but has all records */
};

void table_run_round(struct table_world *world, const struct table_options *options, struct table_memory *memory, struct arena *arena,
                     struct table_outcome *out);

#endif
