/* Writes one Parquet file in memory: one row group, pages of version 1 with zstd, plain and dictionary encoding. README.md says why this is
 * no library. One owner thread. */
#ifndef SKIFF_BROKER_TABLES_FORMAT_PARQUET_H
#define SKIFF_BROKER_TABLES_FORMAT_PARQUET_H

#include "broker/tables/format/columns.h"

/* What a file has in a column that lies in no list or map. */
struct column_statistics {
    int32_t id;
    int64_t bytes;             /* in the file */
    int64_t values, nulls;     /* the values include the nulls */
    int64_t nans;              /* -1 unless it is a float or a double, or if all values are NaN */
    struct slice lower, upper; /* in Iceberg's form; null if there is no such bound */
};

struct parquet_file {
    struct buf *bytes; /* one reference */
    int64_t rows;
    struct column_statistics *statistics;
    size_t statistics_count;
};

struct parquet_writer;

/* The columns must not change while the writer lives. `seed` is for hashes; the file does not depend on it unless they collide. */
struct parquet_writer *parquet_writer_create(const struct column *root, uint64_t seed);
/* `row` is a struct of the type that was bound. */
void parquet_writer_add(struct parquet_writer *writer, const struct binding *binding, const struct datum *row);
/* About the bytes that it holds. */
size_t parquet_writer_memory(const struct parquet_writer *writer);
/* Needs at least one row. The statistics are in `arena`. Only parquet_writer_destroy() may follow. */
struct parquet_file parquet_writer_finish(struct parquet_writer *writer, struct arena *arena);
void parquet_writer_destroy(struct parquet_writer *writer);

/* The values and nulls that a row puts into a file, counted up to about `limit`. A null in a list is one in each column below it, so a
 * small record can have very many. */
size_t parquet_count_values(const struct column *column, const struct binding *binding, const struct datum *datum, size_t limit);

#endif
