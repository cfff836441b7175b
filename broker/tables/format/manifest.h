/* Iceberg's manifests and manifest lists, of format 2. Those of any engine are read. Those that are written have one partition field, which
 * is a day or an int. One owner thread. */
#ifndef SKIFF_BROKER_TABLES_FORMAT_MANIFEST_H
#define SKIFF_BROKER_TABLES_FORMAT_MANIFEST_H

#include "broker/tables/format/avro_file.h"
#include "broker/tables/format/parquet.h"

#define NO_PARTITION INT64_MIN /* the partition's value is null */

enum entry_status { ENTRY_EXISTING, ENTRY_ADDED, ENTRY_DELETED, ENTRY_STATUSES };

/* A data file, as a manifest has it. */
struct manifest_entry {
    enum entry_status status;
    int64_t snapshot_id;
    int64_t sequence, file_sequence; /* -1: that of the snapshot which adds it */
    struct slice path, format;
    int64_t partition;
    int64_t rows, bytes;
    struct slice statistics; /* encoded */
};
struct manifest_entries {
    struct manifest_entry *at;
    size_t count, capacity;
};

/* A manifest, as a list has it. */
struct manifest {
    struct slice path;
    int64_t bytes;
    int32_t spec_id;
    bool has_deletes; /* its files are delete files */
    int64_t sequence, min_sequence, snapshot_id;
    int64_t files[ENTRY_STATUSES], rows[ENTRY_STATUSES];
    int64_t least_partition; /* of its first partition field, if that has four bytes; otherwise NO_PARTITION */
    struct slice summaries;  /* of its partition fields, encoded */
};
struct manifests {
    struct manifest *at;
    size_t count, capacity;
};
static inline int64_t manifest_live_files(const struct manifest *manifest)
{
    return manifest->files[ENTRY_EXISTING] + manifest->files[ENTRY_ADDED];
}

/* The rows in the data files, including those that delete files hide. */
static inline int64_t manifests_count_rows(struct manifests manifests)
{
    int64_t rows = 0;
    for (size_t i = 0; i < manifests.count; i++)
        if (!manifests.at[i].has_deletes) rows += manifests.at[i].rows[ENTRY_ADDED] + manifests.at[i].rows[ENTRY_EXISTING];
    return rows;
}

/* What a manifest's header says. */
struct manifest_context {
    const json_t *schema, *spec; /* the table's, with their ids. The spec has one field */
    int64_t snapshot_id, sequence;
    const char *note; /* Skiff's own; may be NULL */
};
#define MANIFEST_NOTE "skiff.range"

void manifest_entries_add(struct manifest_entries *entries, struct arena *arena, struct manifest_entry entry);
void manifests_add(struct manifests *manifests, struct arena *arena, struct manifest manifest);
struct slice manifest_encode_statistics(const struct column_statistics *columns, size_t count, struct arena *arena);

/* Sets all of *manifest but its path. */
struct buf *manifest_file_encode(const struct manifest_context *context, struct manifest_entries entries, struct arena *arena,
                                 struct manifest *manifest);
struct buf *manifest_list_encode(const struct manifest_context *context, struct manifests manifests, struct arena *arena);

/* These two add to `out`, with copies in `arena`. They return NULL, or why the file cannot be read. The first leaves deleted entries out,
 * and makes the others ENTRY_EXISTING with all that they inherit from `manifest`. */
const char *manifest_file_decode(struct slice file, const struct manifest *manifest, struct arena *arena, struct manifest_entries *out);
const char *manifest_list_decode(struct slice file, struct arena *arena, struct manifests *out);

#endif
