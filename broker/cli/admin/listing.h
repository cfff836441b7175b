/* A list that a verb prints: a table for people, or with --json an object for each row. Cells are given row after row. */
#ifndef SKIFF_BROKER_CLI_ADMIN_LISTING_H
#define SKIFF_BROKER_CLI_ADMIN_LISTING_H

#include "broker/cli/admin/tool.h"
#include "broker/cli/command/table.h"

struct listing {
    struct tool *tool;
    struct names keys;
    bool *is_in_table; /* by column */
    size_t cell_count;
    struct table table;
};

/* `columns` is "topic,partition_count:PARTITIONS,internal:". Each has its key in JSON, and after a colon its title if that is not the key
 * in capitals. A column with an empty title is only in JSON, and one with an empty key only in the table. If a JSON array is open, the
 * rows become its items. */
void listing_begin(struct listing *listing, struct tool *tool, const char *columns);
/* A null text and a negative number are unknown: "-" in the table, null in JSON. */
void listing_text(struct listing *listing, struct slice text);
void listing_number(struct listing *listing, int64_t number);
void listing_bytes(struct listing *listing, int64_t bytes);
void listing_duration(struct listing *listing, int64_t ms);
void listing_time(struct listing *listing, int64_t wall_ms);
void listing_flag(struct listing *listing, bool flag);
void listing_ids(struct listing *listing, struct ids ids);
void listing_names(struct listing *listing, const struct names *names);
/* Prints the table, or `if_empty` in place of one without rows. That may be NULL. */
void listing_end(struct listing *listing, const char *if_empty);

#endif
