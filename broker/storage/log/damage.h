/* Finds and repairs damage in the segments of an open log. docs/operate/corruption.md has the operator's view.
 *
 * Terms
 *
 *   suspect      Something was wrong in the segment, and no inspection has told yet what.
 *
 *   inspection   Reads and checks a whole segment on another thread. It lists the flaws, and makes a wrong index again.
 *
 *   flaw         The bytes between two good batches of a segment. plog_read() returns the batches around them, and ERR_CORRUPT for them.
 *
 *   patch        Batches of another replica that take the place of a flaw. No other byte changes, so no good copy is ever destroyed.
 *
 * Flaws are known only in memory. After a restart every read checks its batches, and finds them again. */
#ifndef SKIFF_BROKER_STORAGE_LOG_DAMAGE_H
#define SKIFF_BROKER_STORAGE_LOG_DAMAGE_H

#include "broker/storage/log/log.h"

/* The first batch of a disputed flaw has a right CRC and fits between its neighbours. Only a file without a checksum contradicts it. */
enum plog_dispute { PLOG_UNDISPUTED, PLOG_DISPUTED_EPOCH, PLOG_DISPUTED_OFFSET };

struct plog_flaw {
    int64_t segment;             /* its base offset */
    int64_t position, size;      /* size 0: the file ends too early */
    int64_t offset, next_offset; /* the records that belong there */
    enum plog_dispute dispute;
    int32_t epoch; /* in the header of a disputed batch */
};

/* Makes the segment that contains `offset` suspect, and tells plog_shared.on_suspect. */
void plog_suspect(struct plog *log, int64_t offset);
/* These two return the base offset of the first such segment that ends above `offset`, or -1. */
int64_t plog_next_segment(const struct plog *log, int64_t offset);
int64_t plog_next_suspect(const struct plog *log, int64_t offset);
/* The same for a segment that begins at or above `offset`, and is suspect or has a flaw above the log start. */
int64_t plog_next_damaged(const struct plog *log, int64_t offset);
/* Finds the first flaw that ends above `offset` and above the log start. */
NODISCARD bool plog_next_flaw(const struct plog *log, int64_t offset, struct plog_flaw *flaw);
/* Decides a dispute for the batch. The segment becomes suspect in place of the flaw. No patch may be under way. */
void plog_believe_batch(struct plog *log, const struct plog_flaw *flaw);

/* An inspection or a patch. The struct is the caller's, and must live until done() or plog_care_cancel(). The log may go meanwhile.
 *
 * done() comes only if the call that began the work returned ERR_OK. ERR_AGAIN, from either: the segment is in other use, or was cut or
 * removed. ERR_IO does not make the log fail: the caller decides. */
struct plog_care {
    void (*done)(struct plog_care *care, enum err err, int64_t now_us);
    int64_t next_offset;                               /* where the segment or the patch ends */
    uint64_t read_bytes, found_flaws, rebuilt_indexes; /* sums over all uses of this struct */
    struct care_job *job;                              /* NULL: nothing is under way */
};
/* Inspects the suspect segment with this base offset, as fast as the disk allows. */
enum err plog_inspect(struct plog *log, int64_t segment, struct plog_care *care);
/* Inspects any segment, slowly and past the page cache. If it has flaws, plog_shared.on_suspect is told. */
enum err plog_scrub(struct plog *log, int64_t segment, int64_t bytes_per_second, struct plog_care *care);
/* Patches the flaw that begins at `offset`, or its first part. `batches` are what another replica has from that offset on, and are copied.
 * Below plog_purged_end(), that replica must be cleaned up to there.
 * ERR_CORRUPT: they are damaged themselves, or belong to another history. */
enum err plog_patch(struct plog *log, int64_t offset, struct slice batches, struct plog_care *care);
/* The base offset of the first segment at or above `offset` whose index of aborted transactions is doubted (abort_index.h), or -1. */
int64_t plog_next_doubted(const struct plog *log, int64_t offset);
/* Makes that index again. ERR_CORRUPT: a flaw must be patched first. */
enum err plog_rebuild_aborts(struct plog *log, int64_t segment, struct plog_care *care);
/* Whether the state of the producers was made from damaged segments. */
bool plog_doubts_producers(const struct plog *log);
/* Makes it again, beside appends. Indexes of aborted transactions become doubted. ERR_CORRUPT: a flaw must be patched first. */
enum err plog_remake_producers(struct plog *log, struct plog_care *care);
/* Whether plog_delete_old_segments() has stopped at a segment whose age must be read from the disk. plog_confirm_age() does that. */
bool plog_awaits_age(const struct plog *log);
enum err plog_confirm_age(struct plog *log, struct plog_care *care);
/* Does nothing if nothing is under way. */
void plog_care_cancel(struct plog_care *care);

#endif
