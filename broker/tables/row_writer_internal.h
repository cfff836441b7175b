/* Turns records into rows, and stores those as data files: one for each value of the table's partition field. It changes the view's columns
 * as the records need. */
#ifndef SKIFF_BROKER_TABLES_ROW_WRITER_INTERNAL_H
#define SKIFF_BROKER_TABLES_ROW_WRITER_INTERNAL_H

#include "broker/cli/reader/record_reader.h"
#include "broker/tables/round_internal.h"
#include "common/map.h"

struct row_writer {
    struct table_round *round;
    struct manifest_entries files; /* that are stored */
    int64_t *bad_rows;             /* by partition */
    /* A sum over the rows, so that of two ranges together is the sum of theirs. Reading a range again gives the same unless its records or
     * the types of their values have changed. */
    uint64_t check;
    bool has_failed; /* rows that it has taken are not stored */

    struct record_reader *reader;
    bool lacks_registry;                      /* or a library for a schema */
    const struct record_schema *older_format; /* stands in for the latest schema while one value is read; otherwise NULL */
    struct map bindings, open_files;
    struct row_binding *last_binding;
    struct open_file *last_file;
    size_t memory;
    struct arena scratch; /* of one row, from `scratch_start` on */
    struct arena_mark scratch_start;
};

void row_writer_init(struct row_writer *writer, struct table_round *round);
void row_writer_deinit(struct row_writer *writer);
/* As take() of a scan. After TAKE_ENOUGH the rows fill the round's memory. */
enum take_result row_writer_add(struct row_writer *writer, int32_t partition, const struct record *record, const char *flaw);
/* Stores the rows so far. */
NODISCARD bool row_writer_flush(struct row_writer *writer);

#endif
