/* The files of Kafka's metadata log: the newest snapshot, OFFSET-EPOCH.checkpoint, and the segments behind it.
 *
 * Both are record batches. A metadata record is three unsigned varints (1, its type, its version) and the message. Control records are
 * Raft's: the head and the foot of a snapshot, and the voters of a dynamic quorum. */
#ifndef SKIFF_BROKER_CLI_MIGRATE_KRAFT_LOG_H
#define SKIFF_BROKER_CLI_MIGRATE_KRAFT_LOG_H

#include "broker/cli/migrate/findings.h"
#include "common/env.h"
#include "proto/codec.h"
#include "proto/records/record_batch.h"

#define KRAFT_FOLDER "__cluster_metadata-0"

/* ---- reading ---- */

struct kraft_record {
    enum kmsg kmsg;
    void *fields;
};
struct kraft_log {
    struct arena arena;
    int64_t end_offset;
    int32_t epoch;
    struct voters_record *voters; /* NULL: the quorum is static */
    struct kraft_record *records; /* without those of a metadata transaction that was aborted or is open */
    size_t count;
    /* Private. */
    size_t read_count, capacity;
    bool is_in_transaction, has_footer;
};

void kraft_log_init(struct kraft_log *log);
void kraft_log_deinit(struct kraft_log *log);
/* These return false after a refusal. The snapshot comes first, then the segments in their order. `path` is for messages. */
NODISCARD bool kraft_log_add_snapshot(struct kraft_log *log, const char *path, struct slice bytes, struct findings *findings);
NODISCARD bool kraft_log_add_segment(struct kraft_log *log, const char *path, struct slice bytes, struct findings *findings);
NODISCARD bool kraft_log_read_folder(struct kraft_log *log, struct env *env, const char *folder, struct findings *findings);

/* ---- writing a snapshot ---- */

struct kraft_snapshot {
    struct writer bytes;
    int64_t end_offset; /* the log goes on from here */
    enum err err;       /* of the first record that could not be encoded */
    /* Private. */
    struct record_batch_builder batch;
    bool has_batch;
    int64_t next_offset, timestamp;
};

/* `voters` is NULL for a static quorum. */
void kraft_snapshot_begin(struct kraft_snapshot *snapshot, int64_t end_offset, int64_t timestamp, const struct voters_record *voters);
void kraft_snapshot_add(struct kraft_snapshot *snapshot, enum kmsg kmsg, int16_t version, const void *fields);
/* Returns the name of the file. The caller frees snapshot->bytes. */
const char *kraft_snapshot_end(struct kraft_snapshot *snapshot, struct arena *arena);

#endif
