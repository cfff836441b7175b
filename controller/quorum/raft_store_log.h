/* The segments of the metadata log.
 *
 *     segment:  magic "SKRL" | version u16 | is_restart u8 | 0 u8 | generation u64 | first index i64 | previous crc u32 | crc u32
 *     frame:    length u32 | crc u32 | previous crc u32 | index i64 | term i64 | durable index i64 | type u8 | bytes
 *
 * All numbers are big-endian. A crc (CRC-32C) covers what follows it in its frame, or what precedes it in the segment's header. `length`
 * counts the bytes after the crc. `previous crc` is the crc of the entry before. So the log is a chain: whatever the disk brings back after
 * a crash, a frame that was truncated can never continue a newer one.
 *
 * A segment is only ever appended to, each time after everything before is durable. A truncation begins a segment of a new generation. So
 * does a restart behind an installed snapshot, which sets is_restart. Recovery goes through the generations in order: a later one replaces
 * the entries from its first index on. Nothing old is changed before the new generation is durable. Then the segments that it replaced as a
 * whole are removed.
 *
 * The next segment exists in advance, empty, under the name of RESERVE_NAME, and owns RESERVE_BYTES of the volume. When other files have
 * taken the rest, the log goes on there.
 *
 * The log may end in frames that were never durable. A damaged frame counts as such a torn end, and is cut off. But a later frame may say
 * that it was written when that place was already durable ("durable index"). Then something acknowledged is lost, and the store refuses to
 * open. */
#ifndef SKIFF_CONTROLLER_QUORUM_RAFT_STORE_LOG_H
#define SKIFF_CONTROLLER_QUORUM_RAFT_STORE_LOG_H

#include "common/env.h"
#include "common/writer.h"
#include "controller/raft/raft.h"

#define SEGMENT_HEADER_BYTES 32
#define FRAME_HEADER_BYTES   37        /* up to and with the type */
#define SEGMENT_ROLL_BYTES   (4 << 20) /* small enough that compaction frees space soon, large enough to be rare */
#define RESERVE_NAME         "next-segment.tmp"
#define RESERVE_BYTES        (2 << 20) /* 20,000 changes of partitions */

struct log_frame {
    int64_t position;
    uint32_t previous_crc;
};

struct log_segment {
    struct list_node node;
    uint64_t generation;
    int64_t first_index;
    struct env_file *file;
    int64_t size;
    struct log_frame *frames; /* frames[i] has the entry first_index + i */
    int64_t count, capacity;
    bool is_dirty; /* written since the last commit */
    char path[PATH_BYTES_MAX];
};

struct store_log {
    struct env *env;
    const char *directory;
    struct list segments;     /* struct log_segment, by generation; the last one takes appends */
    struct list replaced;     /* segments that a later generation replaced as a whole; they are removed when it is durable */
    struct env_file *reserve; /* the next segment; NULL: there was no space for it */
    bool has_new_names;       /* since the last commit */
    bool is_on_reserve;       /* the volume is full, and the last segment is the reserve: until there is a new one */
    int64_t next_index;
    uint32_t last_crc; /* of the frame next_index - 1 */
    uint64_t next_generation;
    /* Recovery: the greatest "durable index" of a frame. 0: the log is one write, which may never have been durable. */
    int64_t known_durable;
};

struct log_entry {
    int64_t index, term;
    enum raft_entry_type type;
    struct buf *bytes;
};

/* Recovers the log. Nothing is durable before the caller commits all segments and the directory. *entries (mem_free) and their references
 * belong to the caller. `snapshot` says which entries must be there. */
enum err store_log_open(struct store_log *log, struct env *env, const char *directory, const struct raft_snapshot *snapshot,
                        struct raft_entry **entries, int64_t *first_index, int64_t *count);
void store_log_close(struct store_log *log);
/* A snapshot covers the whole log. The segments are removed after the next commit, and the next entry begins a new one. */
void store_log_abandon(struct store_log *log);
/* Removes every segment, because nothing in them was ever acknowledged. */
void store_log_clear(struct store_log *log);
/* Includes segments that are replaced and still exist. */
size_t store_log_segment_count(const struct store_log *log);
/* Makes an empty log. Call it before anything else. */
void store_log_init(struct store_log *log);

/* Whether the error is no fault of the disk: the volume is full, or this process has no file descriptor left. */
static inline bool store_log_is_passing(enum err err) { return err == ERR_NO_SPACE || err == ERR_LIMIT; }

/* The three changes of a log. Everything before must be durable. A change is durable with the next commit of what store_log_dirty() names.
 * After a passing error the log is as it was before the call. */
enum err store_log_append(struct store_log *log, const struct log_entry *entries, size_t count);
enum err store_log_truncate(struct store_log *log, int64_t from);
enum err store_log_restart(struct store_log *log, int64_t after_index);
/* Names what a commit must include now: fills `files` (room for store_log_segment_count(); no references), and says whether the directory
 * must be included, too. What it has named once it does not name again. */
size_t store_log_dirty(struct store_log *log, struct env_file **files, bool *has_new_names);
/* The last commit is done. */
void store_log_durable(struct store_log *log);
/* Reserves space for the next segment, if that is missing and possible. True: it is there. */
bool store_log_keep_reserve(struct store_log *log);
/* For recovery. */
struct log_segment *store_log_add_segment(struct store_log *log, const char *name, uint64_t generation, int64_t first_index);
void store_log_add_frame(struct log_segment *segment, int64_t position, uint32_t previous_crc);
void store_log_drop_segment(struct store_log *log, struct log_segment *segment);
#define SEGMENT_MAGIC   0x534b524cu
#define SEGMENT_VERSION 1

/* Removes segments that have only entries up to `index`. Needs no commit: recovery skips those that come back after a crash. */
void store_log_compact(struct store_log *log, int64_t index);

#endif
