/* A table on a terminal. Cells are given row after row; columns are as wide as they have to be. Cells live in the arena. */
#ifndef SKIFF_BROKER_CLI_COMMAND_TABLE_H
#define SKIFF_BROKER_CLI_COMMAND_TABLE_H

#include "common/arena.h"

#define TABLE_COLUMNS_MAX 11

struct table {
    struct arena *arena;
    size_t columns, count, capacity;
    struct slice *cells; /* the first row has the titles */
};

/* `titles` is "ID,STATE". */
void table_begin(struct table *table, struct arena *arena, const char *titles);
/* Replaces characters that could control the terminal, because clients choose the names. */
struct slice table_printable(struct arena *arena, struct slice text);
void table_put(struct table *table, struct slice text);
static inline struct slice table_or_dash(struct slice text) { return text.n ? text : SLICE_LITERAL("-"); }
/* -1 means unknown and becomes "-". */
void table_put_number(struct table *table, int64_t number);
/* A size for people, such as "1.5 GiB"; "-" if it is negative. */
struct slice table_bytes(struct arena *arena, int64_t bytes);
/* Prints to stdout. */
void table_print(const struct table *table);

#endif
