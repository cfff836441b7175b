/* The two sparse indexes of one segment, in memory, and their files in Kafka's format:
 *     .index      8 bytes an entry: relative offset of the last record of a batch, position of that batch
 *     .timeindex 12 bytes an entry: largest timestamp so far, relative last offset of the batch that brought it
 * Offsets are relative to the segment's base offset. Both columns of both tables increase strictly, but the offset may repeat in the time
 * index.
 *
 * The files are written when the segment is closed, and at a clean shutdown. Before that they have the entries of the last save
 * (log_save.c), and after a crash recovery makes the others again from the batches. Pure. Owner: the segment. */
#ifndef SKIFF_BROKER_STORAGE_LOG_SEGMENT_INDEX_H
#define SKIFF_BROKER_STORAGE_LOG_SEGMENT_INDEX_H

#include "common/attr.h"
#include "common/slice.h"
#include "common/writer.h"

#define OFFSET_INDEX_ENTRY_BYTES 8
#define TIME_INDEX_ENTRY_BYTES   12

struct offset_entry {
    uint32_t relative, position;
};
struct time_entry {
    int64_t timestamp_ms;
    uint32_t relative;
    uint32_t zero; /* in place of padding, for segment_index_crc() */
};
struct segment_index {
    struct offset_entry *offsets;
    struct time_entry *times;
    uint32_t offset_count, offset_capacity;
    uint32_t time_count, time_capacity;
    bool has_first, has_last; /* only for a window (segment_window.c): it reaches that end of the file */
};

void segment_index_init(struct segment_index *index);
/* Frees the memory. The index is then empty, and may be used again. */
void segment_index_deinit(struct segment_index *index);
size_t segment_index_bytes(const struct segment_index *index);

void segment_index_add_offset(struct segment_index *index, uint32_t relative, uint32_t position);
/* Does nothing if the timestamp is not larger than in the last entry. */
void segment_index_add_time(struct segment_index *index, int64_t timestamp_ms, uint32_t relative);
/* Drops entries of batches at or above `position` and `relative`. */
void segment_index_truncate(struct segment_index *index, uint32_t relative, uint32_t position);

/* The index as it was when it got offset entry number `count`. The result shares the memory of `index`. */
struct segment_index segment_index_front(const struct segment_index *index, uint32_t count);
/* Of the entries as they are in memory, which is quick. A machine with another byte order gets another value. */
uint32_t segment_index_crc(const struct segment_index *index);

/* The number of offset entries that are not above `relative`. */
uint32_t segment_index_count_up_to(const struct segment_index *index, uint32_t relative);
/* Where to start the search for the batch that contains `relative`: the position of that batch, or of an earlier one. */
uint32_t segment_index_floor(const struct segment_index *index, uint32_t relative);
/* The position in the last entry that is above neither `relative` nor `position`; 0 if there is none. */
uint32_t segment_index_floor_position(const struct segment_index *index, uint32_t relative, uint32_t position);
/* Where to start the search for `timestamp_ms`: a relative offset. All records below it have smaller timestamps. */
uint32_t segment_index_floor_time(const struct segment_index *index, int64_t timestamp_ms);

void segment_index_write_offsets(const struct segment_index *index, struct writer *w);
void segment_index_write_times(const struct segment_index *index, struct writer *w);
/* Returns false if the bytes cannot be the index of a segment of this size. The index is then empty. */
NODISCARD bool segment_index_parse(struct segment_index *index, struct slice offsets, struct slice times, int64_t segment_bytes);

#endif
