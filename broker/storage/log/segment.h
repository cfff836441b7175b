/* One segment of a log: BASE.log with its indexes. The last segment of a log is open: batches are added to it; the others are
 * closed. Files are opened on first use. The file cache may close them again between two calls, but not while the segment has bytes that no
 * commit has covered. Owner: the log.
 *
 * [0, size) of the file contains whole batches. After that there may be reserved space, or the rest of a failed write. */
#ifndef SKIFF_BROKER_STORAGE_LOG_SEGMENT_H
#define SKIFF_BROKER_STORAGE_LOG_SEGMENT_H

#include "broker/storage/log/file_set.h"
#include "broker/storage/log/log.h"
#include "broker/storage/log/segment_health.h"
#include "broker/storage/log/segment_index.h"
#include "proto/records/record_batch.h"

#define SEGMENT_POSITION_MAX INT32_MAX /* positions and relative offsets are int32 in the index files */
/* An index file may have segment.index.bytes, for which Kafka allows any int32. A larger file than this is not read. */
#define SEGMENT_INDEX_BYTES_MAX ((int64_t)64 * 1024 * 1024)

#define SEGMENT_NO_APPEND INT64_MIN

struct segment {
    struct plog_shared *shared;
    const char *directory; /* the log's, borrowed */
    int64_t base_offset;
    int64_t next_offset; /* the offset after its last batch; base_offset while it is empty */
    int64_t size;
    int64_t first_timestamp_ms; /* the largest in the first batch; -1: unknown */
    int64_t max_timestamp_ms;   /* -1 while there is none */
    int64_t max_timestamp_last; /* last offset of the batch with this timestamp */
    /* For the age of the segment (log_age.c). *_us are times of the monotonic clock. */
    int64_t created_us;  /* when this process created or opened it */
    int64_t appended_us; /* the last append of this process; created_us if there was none */
    int64_t newest_us;   /* the time in the newest record that this process appended; SEGMENT_NO_APPEND: none */
    int64_t file_ms;     /* when an earlier process wrote the file, by the wall clock; -1: this process created it */
    int64_t jitter_ms;   /* the segment is closed so much earlier than segment.ms says */
    int64_t bytes_since_index;
    int64_t published;          /* readers may have got file ranges up to this position */
    int64_t plain_end;          /* no batch in [0, plain_end) has zstd; later ones were not looked at */
    int64_t allocated;          /* position up to which space is reserved on the disk */
    struct env_file *file;      /* NULL while no descriptor is open */
    struct segment_index index; /* whole if is_index_loaded, which is always true for an open segment; otherwise a window */
    struct abort_index *aborts; /* NULL: no transaction was aborted in it */
    struct direct_append *direct; /* log_direct_internal.h; NULL: appends go to the page cache */
    struct file_cache_entry cached;
    uint64_t edition; /* random; to be set to 0 when bytes below `size` change, or the index files of a closed segment */
    struct segment_health health;
    uint32_t saved_count;     /* offset entries of the open segment that its last save covers (log_save.c) */
    bool is_index_written;    /* the index files of the open segment are as a clean stop writes them */
    bool is_time_unconfirmed; /* max_timestamp_ms comes from an index file (log_age.c) */
    bool is_closed;
    bool is_index_loaded;
    bool is_dirty; /* it has bytes that no commit covers */
    bool is_only_scanned; /* an earlier process wrote those, so no descriptor need stay open for them */
    enum segment_index_state {
        SEGMENT_INDEX_WRITTEN,
        SEGMENT_INDEX_FLUSHING,
        SEGMENT_INDEX_DURABLE
    } index_state; /* of the files of a closed segment */
};

struct segment *segment_create(struct plog_shared *shared, const char *directory, int64_t base_offset);
/* Closes the file and frees the memory. The files stay on the disk. */
void segment_destroy(struct segment *segment);

/* Opens the file if it is not open; *file is borrowed. With `may_create` a missing file is created, and *is_created is set. */
enum err segment_open(struct segment *segment, bool may_create, bool *is_created, struct env_file **file);
/* The same, but leaves direct appends as they are. */
enum err segment_open_to_append(struct segment *segment, bool may_create, bool *is_created, struct env_file **file);
/* Counts the batch of `size` bytes that is now at the end of the file, and adds index entries. */
void segment_add(struct segment *segment, const struct record_batch *head, size_t size, int64_t index_interval_bytes);
/* Returns false if the batch at `position` has zstd. Otherwise remembers that in plain_end. */
bool segment_note_plain(struct segment *segment, int64_t position, const struct record_batch *head, size_t size);
/* Closes the segment and writes its index files. They are added to `unsynced`, which the caller commits. On a full disk there will be no
 * index files, and the next start makes them again. */
enum err segment_close(struct segment *segment, struct file_set *unsynced);
/* The next three functions are the steps of segment_close(). The first gives back the reserved space after the last batch. */
enum err segment_give_back(struct segment *segment);
/* Adds the largest timestamp so far as the last entry of the time index. */
void segment_finish_index(struct segment *segment);
/* Writes the index in memory to .index and .timeindex. */
enum err segment_write_index(struct segment *segment, struct file_set *unsynced);
/* Reads only the last entry of both index files, for the largest timestamp. *is_good is false if a file is missing or cannot belong to this
 * segment. Waits for the disk. */
enum err segment_check_index_wait(struct segment *segment, bool *is_good);
/* Reads both index files. *is_good as above. Waits for the disk. */
enum err segment_read_index_wait(struct segment *segment, bool *is_good);
/* Loads the index of a closed segment without waiting. ERR_AGAIN: read *want from the disk first. */
enum err segment_load_index(struct segment *segment, struct plog_want *want);
/* The same, but loads only what a read of `bytes` at `offset` needs. */
enum err segment_load_index_at(struct segment *segment, int64_t offset, int64_t bytes, struct plog_want *want);
/* Finds an offset below which all records of the segment have smaller timestamps. `earlier_ms` is about the time at which the segment
 * begins, or -1. ERR_AGAIN as above. */
enum err segment_floor_time(struct segment *segment, int64_t timestamp_ms, int64_t earlier_ms, struct plog_want *want, int64_t *offset);
/* Moves the entries of `window` to the segment. */
void segment_take_window(struct segment *segment, struct segment_index *window);
/* Reads the first entries of both index files, and waits for the disk. ERR_CORRUPT: the files do not have so many good ones. */
enum err segment_read_index_front_wait(struct segment *segment, uint32_t offset_count, uint32_t time_count);
/* Takes the segment's largest timestamp from the last entry of its time index. */
void segment_take_last_time(struct segment *segment);
/* To be called when the index files of the open segment are removed, or no longer agree with its index. */
void segment_forget_index_files(struct segment *segment);
/* Gives the segment to the logs that have `shared`. It leaves its file cache, and does not enter theirs. */
void segment_hand_over(struct segment *segment, struct plog_shared *shared);
/* Reads the batch headers after the last index entry, and waits for the disk. Sets the segment's largest timestamp, and *next_offset to the
 * offset after the last batch. ERR_CORRUPT: a header is bad, or the indexes reach beyond the batches. */
enum err segment_read_rest_wait(struct segment *segment, int64_t *next_offset);
/* Cuts the segment at `position` and opens it again, in memory only. `next_offset` is its new end. The index must be loaded. Waits for the
 * disk, to read the batch headers after the last index entry. ERR_CORRUPT: these are damaged, but the segment is cut. */
enum err segment_cut_wait(struct segment *segment, int64_t position, int64_t next_offset);
/* To be called when a copy of [0, size) was renamed over the file. Takes over the reference to the copy. */
void segment_replace_file(struct segment *segment, struct env_file *file);
/* Closes the file, also of a dirty segment. Only for recovery, which writes nothing through this descriptor. */
void segment_close_file(struct segment *segment);
/* Draws `edition` if there is none. */
uint64_t segment_edition(struct segment *segment);
/* True after bytes were written; false when a commit covers all of them. */
void segment_mark_dirty(struct segment *segment, bool is_dirty);
/* Reserves space on the disk for `size` more bytes. This is done in large steps, up to `segment_bytes`. */
enum err segment_reserve(struct segment *segment, int64_t size, int64_t segment_bytes);
/* The same up to position `end`, also for a small segment. ERR_NO_SPACE: it is not reserved. */
enum err segment_reserve_to(struct segment *segment, int64_t end, int64_t segment_bytes);

/* To be called when the segment has loaded an index, or uses one. */
void segment_update_cache(struct segment *segment);
/* Reads one of its small files. With `want` NULL this waits for the disk. Otherwise ERR_AGAIN: read *want from the disk first. */
enum err segment_read_file(struct segment *segment, const char *suffix, struct plog_want *want, struct buf **out);

/* DIRECTORY/%020d.SUFFIX; the caller frees it. */
char *segment_path(const char *directory, int64_t base_offset, const char *suffix);

/* ---- walking the batch headers ------------------------------------------------------------------------------------- */

#define SEGMENT_CHUNK_LOOKUP 4096                 /* to find one batch: the default index interval */
#define SEGMENT_CHUNK_SCAN   ((size_t)256 * 1024) /* to read a whole segment */

/* Parses the batch header at the start of `bytes`; head->bytes is the header alone. ERR_CORRUPT: this cannot be a batch of this segment, or
 * it would be longer than `room` bytes. */
enum err segment_parse_head(const struct segment *segment, struct slice bytes, int64_t room, struct record_batch *head, size_t *size);

/* Reads a segment through one buffer. */
struct segment_cursor {
    struct segment *segment;
    bool may_wait;          /* true for start-up and truncation; otherwise a read that would wait returns ERR_AGAIN and sets *want */
    struct plog_want *want; /* needed if may_wait is false */
    size_t want_size;       /* the size for *want: what the caller expects to read next */
    struct buf *chunk;      /* NULL before the first read */
    size_t chunk_capacity;
    int64_t chunk_at;
};
void segment_cursor_init(struct segment_cursor *cursor, struct segment *segment, size_t chunk_capacity, bool may_wait);
void segment_cursor_deinit(struct segment_cursor *cursor);
/* Returns `size` bytes at `position`, at most chunk_capacity. They are valid until the next call. ERR_NOT_FOUND: the file ends before. */
enum err segment_cursor_bytes(struct segment_cursor *cursor, int64_t position, size_t size, struct slice *bytes);
/* The most to ask for at `position`, so that no byte is read twice. */
size_t segment_cursor_reach(const struct segment_cursor *cursor, int64_t position);
/* As segment_cursor_head(), but the batches end at `end`: recovery does not know segment->size yet. */
enum err segment_cursor_head_within(struct segment_cursor *cursor, int64_t position, int64_t end, struct record_batch *head, size_t *size);
/* Reads the header of the batch at `position`, which must be below segment->size. head->bytes is the header alone. ERR_CORRUPT: there is no
 * batch. */
enum err segment_cursor_head(struct segment_cursor *cursor, int64_t position, struct record_batch *head, size_t *size);
/* Finds the first batch whose last offset is `offset` or above. Starts where the index says. ERR_NOT_FOUND: the segment has none. */
enum err segment_cursor_seek(struct segment_cursor *cursor, int64_t offset, int64_t *position, struct record_batch *head, size_t *size);

#endif
