/* Direct appends: the batches of a busy log stay in memory until its next flush, which writes them past the page cache. DESIGN.md
 * has the rules. Meanwhile the file of the active segment lacks the newest batches, and may end in padding. So whoever else needs that
 * file first ends the direct appends, as segment_open() does. */
#ifndef SKIFF_BROKER_STORAGE_LOG_LOG_DIRECT_INTERNAL_H
#define SKIFF_BROKER_STORAGE_LOG_LOG_DIRECT_INTERNAL_H

#include "broker/storage/log/log_internal.h"

/* Takes the batches, which continue the active segment, and references to their buffers. False: the caller must write them. */
NODISCARD bool plog_append_direct(struct plog *log, const struct slice *batches, struct buf *const *bufs, size_t count, int64_t bytes);
/* To be called when any flush begins. */
void plog_count_flush_size(struct plog *log);
/* To be called before the commit of the log's files, and when the flush has ended. */
void plog_begin_direct_write(struct plog *log);
void plog_finish_direct_write(struct plog *log, enum err err);
/* Whether a write takes so long that the disk may hang. Periodic work must not wait for it then. */
bool plog_is_write_stalled(const struct plog *log);
void plog_release_direct_file(struct plog *log);
/* Afterwards the file has exactly the segment's batches. Waits for a write that is running. An error makes the log failed. */
void segment_end_direct(struct segment *segment);
/* The same, and they begin again only after another run of large flushes. */
void plog_use_page_cache(struct plog *log);
void segment_free_direct(struct segment *segment);
/* For requests, before they read the segment's file. ERR_AGAIN as in plog_read(). */
enum err plog_prepare_file_read(struct plog *log, struct segment *segment, struct plog_want *want);
/* To be called when a reader is behind the tail cache. Appends then go through the page cache for a while. */
void plog_note_lagging_read(struct plog *log);

#endif
