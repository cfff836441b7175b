/* The bytes of a journal: building a frame, and finding out what a journal file holds. Pure. docs/reference/file-formats.md shows the
 * layout.
 *
 * Terms
 *
 *   entry       Record batches that were appended to one log, and where in which segment file they belong.
 *
 *   frame       The entries of one write. It begins at a block of the file, and has one checksum: it counts whole or not at all.
 *
 *   position    Where a frame lies, counted as if the file had no end. The file is a ring: the frame begins at position % ring_bytes.
 *
 *   released    A position. The entries of all frames below it are durable in their segment files. */
#ifndef SKIFF_BROKER_STORAGE_LOG_JOURNAL_FRAME_H
#define SKIFF_BROKER_STORAGE_LOG_JOURNAL_FRAME_H

#include "common/env.h"
#include "common/uuid.h"

#define JOURNAL_FRAME_HEAD ((size_t)68)
#define JOURNAL_ENTRY_HEAD ((size_t)52)
#define JOURNAL_FRAME_MAX  ((size_t)1 << 20)

/* Tells the frames of this journal from all other bytes in its file. */
struct journal_identity {
    struct uuid directory_id;
    struct uuid journal_id; /* random, and new at each start. No client learns it, so no record can pose as a frame. */
};

struct journal_entry {
    struct uuid topic_id;
    int32_t partition;
    int64_t generation;   /* of the log: a truncation or a new directory raises it (log_journal.c) */
    int64_t segment_base; /* names the segment file */
    int64_t at;           /* the place of the batches in that file */
    int64_t next_offset;  /* after the last batch */
    struct slice batches;
};

struct journal_frame {
    struct journal_identity identity;
    int64_t ring_bytes;
    int64_t position, released;
    size_t size; /* head and entries, without the zeros that fill the last block */
};

/* Writes the entry to `into`, and returns its size. */
size_t journal_entry_put(uint8_t *into, const struct journal_entry *entry);
/* `bytes` has entries from JOURNAL_FRAME_HEAD up to frame->size. Adds the head and fills the last block. Returns the bytes to write. */
size_t journal_frame_seal(uint8_t *bytes, const struct journal_frame *frame);
/* The position of the frame after this one. A frame is never split: the last one of a lap may reach beyond the ring. */
int64_t journal_frame_next(const struct journal_frame *frame);

/* From the first JOURNAL_FRAME_HEAD bytes of a file. A frame always begins there, so they are never those of a record. False: no journal.
 */
NODISCARD bool journal_read_identity(struct slice head, struct journal_identity *identity);

/* What segment files may lack. */
struct journal_contents {
    struct journal_entry *entries; /* by log; those of a log by generation and offset. They point into the bytes of the file. */
    size_t count;
    int64_t batch_bytes;
    bool is_damaged;  /* a frame that was durable is wrong or missing. A torn last frame is no damage. */
    bool has_bad_end; /* a frame begins after the last whole one. It is torn, or corrupt: nothing tells which */
};
void journal_contents_parse(struct journal_contents *contents, struct slice file, struct journal_identity identity);
void journal_contents_deinit(struct journal_contents *contents);
/* The entries of one log are contents->entries[*first] and those that follow. Returns their number. */
size_t journal_contents_find(const struct journal_contents *contents, struct uuid topic_id, int32_t partition, size_t *first);

#endif
