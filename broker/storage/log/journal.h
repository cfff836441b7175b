/* The journal file of a log directory: a ring of frames (journal_frame.h has the terms), written one at a time.
 *
 * The owner adds entries, writes the frame, and tells when segment files have made older frames needless. Their space is used again only
 * when a durable frame says that they are released (J-REUSE): recovery can then tell a torn write from a lost frame. One block always stays
 * free for that frame.
 *
 * Knows nothing of logs. One owner thread: the env's. */
#ifndef SKIFF_BROKER_STORAGE_LOG_JOURNAL_H
#define SKIFF_BROKER_STORAGE_LOG_JOURNAL_H

#include "broker/storage/log/journal_frame.h"

#define JOURNAL_FILE      "skiff.journal"
#define JOURNAL_BYTES_MIN ((int64_t)32 << 10)
#define JOURNAL_BYTES_MAX ((int64_t)1 << 30)

struct journal;

/* Reserves `bytes` for the file in `directory`, and writes a first, empty frame over whatever is there. Waits for the disk. The name of a
 * new file is durable with the next commit of the directory. */
enum err journal_create(struct env *env, const char *directory, struct journal_identity identity, int64_t bytes, struct journal **out);
/* Writes and flushes that frame once more, so that the caller can time a durable write. No other frame may have been written. */
enum err journal_repeat_first_frame(struct journal *journal);
void journal_destroy(struct journal *journal);
/* A missing file is no error. */
enum err journal_remove(struct env *env, const char *directory);

enum journal_room {
    JOURNAL_ROOM_NOW,
    JOURNAL_ROOM_NEXT, /* the frame is full; ask again when it is written */
    JOURNAL_ROOM_NONE, /* the ring is full, or no frame is so large */
};
/* Whether an entry with so many bytes of batches can be added. */
enum journal_room journal_room(const struct journal *journal, size_t batch_bytes);
void journal_add(struct journal *journal, const struct journal_entry *entry);
/* Whether there are entries or a release to write. */
bool journal_has_news(const struct journal *journal);
/* Writes the frame, and returns its size on the disk. If op->done() brings ERR_OK, the owner calls journal_written(); until then no entry
 * may be added. After ERR_NO_SPACE another call writes the same frame again. After any other error the journal is of no more use. */
size_t journal_write(struct journal *journal, struct env_op *op);
void journal_written(struct journal *journal);

/* Whether the file is new, and has blocks that were never written. A frame there costs the file system a second flush. */
bool journal_is_unprepared(const struct journal *journal);
/* Writes zeros to the next such blocks, and returns their size. Until journal_prepared() no entry may be added. */
size_t journal_prepare(struct journal *journal, struct env_op *op);
/* After an error nothing more is prepared. */
void journal_prepared(struct journal *journal, enum err err);
/* The most bytes of batches that an entry can have. */
size_t journal_entry_max(const struct journal *journal);

/* The position after all frames that are written or being written. */
int64_t journal_end(const struct journal *journal);
/* The entries below `position`, an earlier journal_end(), are durable in their segment files. */
void journal_release(struct journal *journal, int64_t position);
/* Bytes of the frames that are not released, and of the ring. */
int64_t journal_used_bytes(const struct journal *journal);
int64_t journal_ring_bytes(const struct journal *journal);

/* Memory for all of a journal file, which the caller reads with env_pread() or env_pread_wait() from position 0. */
struct journal_copy {
    struct env_file *file;
    struct buf *buf;
    uint8_t *bytes; /* in `buf` */
    size_t size;
};
/* journal_copy_deinit() is needed after an error, too. */
enum err journal_copy_init(struct journal_copy *copy, struct env *env, const char *directory);
void journal_copy_deinit(struct journal_copy *copy);

#endif
