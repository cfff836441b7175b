/* ABORT_LIST_FILE names the segments that have an index of aborted transactions. Without it, a segment that has lost both the index and
 * its seal would look like one without aborts.
 *
 *   the file   the base offsets, each int64 | their CRC-32C. Big-endian.
 *
 * It is only a further witness, so it is never committed and no error counts. A surplus name costs one needless rebuild. */
#include "broker/storage/log/recovery_internal.h"

#include "common/crc32c.h"

#include <stdio.h>

#define ABORT_LIST_BYTES_MAX ((size_t)16 << 20)

static enum err write_abort_list(const struct plog *log, struct slice bytes)
{
    struct env *env = log->shared->env;
    struct env_file *file = NULL;
    char path[PATH_BYTES_MAX];
    (void)snprintf(path, sizeof path, "%s/" ABORT_LIST_FILE, log->directory);
    enum err err = env_open(env, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE, &file);
    if (!err) err = env_pwritev(env, file, &bytes, 1, 0);
    if (!err) err = env_truncate(env, file, (int64_t)bytes.n);
    env_file_unref(file);
    return err;
}

static bool has_abort_files(const struct abort_index *index)
{
    return index && (!index->is_loaded || index->is_doubted || index->sealed_end >= 0);
}

void plog_update_abort_list(struct plog *log)
{
    if (!log->txns) return;
    LOCAL_WRITER(w, 64);
    for (uint32_t i = 0; i < log->segment_count; i++)
        if (has_abort_files(log->segments[i]->aborts)) writer_i64(&w, log->segments[i]->base_offset);
    uint32_t crc = crc32c(writer_slice(&w));
    writer_u32(&w, crc);
    if (crc != log->abort_list_crc && write_abort_list(log, writer_slice(&w)) == ERR_OK) log->abort_list_crc = crc;
}

static void doubt_listed_segments(struct plog *log, struct slice bytes)
{
    if (bytes.n % sizeof(int64_t) != sizeof(uint32_t)) return;
    struct slice offsets = slice_make(bytes.p, bytes.n - sizeof(uint32_t));
    struct reader tail = reader_make(slice_make(bytes.p + offsets.n, sizeof(uint32_t)));
    uint32_t crc = reader_u32(&tail);
    if (crc != crc32c(offsets)) return;
    log->abort_list_crc = crc;
    for (struct reader r = reader_make(offsets); r.left > 0 && log->segment_count > 0;) {
        int64_t base_offset = reader_i64(&r);
        struct segment *segment = log->segments[plog_segment_at(log, base_offset)];
        if (segment->base_offset == base_offset && segment->size > 0 && !segment->aborts) plog_doubt_aborts(log, segment);
    }
}

void recovery_check_abort_list(const struct recovery *recovery)
{
    struct plog *log = recovery->log;
    struct buf *bytes = NULL;
    if (!recovery->has_abort_list || file_read_wait(log->shared->env, log->directory, ABORT_LIST_FILE, ABORT_LIST_BYTES_MAX, &bytes))
        return;
    doubt_listed_segments(log, buf_slice(bytes));
    buf_unref(bytes);
}
