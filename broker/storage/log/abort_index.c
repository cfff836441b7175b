/* See abort_index.h. All numbers are big-endian.
 *
 *   an entry   version int16 = 0 | producer id | first offset | offset of the marker | last stable offset, each int64
 *
 *   the seal   end offset int64 | CRC-32C of the entries, the segment's base offset and the end offset */
#include "broker/storage/log/abort_index.h"

#include "common/assert.h"
#include "common/crc32c.h"
#include "common/mem.h"
#include "common/mutant.h"

/* ---- entries ---- */

struct ended_txn abort_entries_get(struct slice entries, size_t i)
{
    ASSERT(i < abort_entries_count(entries));
    struct reader r = reader_make(slice_make(entries.p + i * ABORT_ENTRY_BYTES, ABORT_ENTRY_BYTES));
    struct ended_txn ended = {.is_aborted = true};
    (void)reader_i16(&r);
    ended.producer_id = reader_i64(&r);
    ended.first_offset = reader_i64(&r);
    ended.marker_offset = reader_i64(&r);
    ended.stable_offset = reader_i64(&r);
    return ended;
}

size_t abort_entries_below(struct slice entries, int64_t offset)
{
    size_t low = 0;
    for (size_t high = abort_entries_count(entries); low < high;) {
        size_t middle = low + (high - low) / 2;
        if (abort_entries_get(entries, middle).marker_offset < offset)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool needs_abort_entry(struct ended_txn ended) { return ended.is_aborted && ended.first_offset >= 0; }

void abort_entries_add(struct writer *entries, struct ended_txn ended)
{
    if (!needs_abort_entry(ended)) return;
    writer_i16(entries, 0);
    writer_i64(entries, ended.producer_id);
    writer_i64(entries, ended.first_offset);
    writer_i64(entries, ended.marker_offset);
    writer_i64(entries, ended.stable_offset);
}

static uint32_t abort_seal_crc(struct slice entries, int64_t base_offset, int64_t end)
{
    LOCAL_WRITER(range, 0);
    writer_i64(&range, base_offset);
    writer_i64(&range, end);
    return crc32c_extend(crc32c(entries), writer_slice(&range));
}

int64_t abort_seal_end(struct slice seal, struct slice entries, int64_t base_offset)
{
    struct reader r = reader_make(seal);
    int64_t end = reader_i64(&r);
    bool fits = reader_u32(&r) == abort_seal_crc(entries, base_offset, end) || MUTANT("aborts_without_checksum");
    return fits && reader_done(&r) && end > base_offset ? end : -1;
}

/* ---- in memory ---- */

void segment_free_aborts(struct segment *segment)
{
    if (segment->aborts) writer_deinit(&segment->aborts->entries);
    mem_free(segment->aborts);
    segment->aborts = NULL;
}

static struct abort_index *begin_abort_index(struct segment *segment)
{
    segment_free_aborts(segment);
    segment->aborts = mem_alloc(sizeof *segment->aborts);
    *segment->aborts = (struct abort_index){.sealed_end = -1, .is_loaded = true};
    return segment->aborts;
}

void segment_expect_aborts(struct segment *segment) { begin_abort_index(segment)->is_loaded = false; }

void segment_doubt_aborts(struct segment *segment)
{
    if (!segment_doubts_aborts(segment)) begin_abort_index(segment)->is_doubted = true;
}

void segment_unload_aborts(struct segment *segment)
{
    if (segment->aborts && segment->aborts->sealed_end == segment->next_offset) segment_expect_aborts(segment);
}

void segment_add_abort(struct segment *segment, struct ended_txn ended)
{
    if (!needs_abort_entry(ended)) return;
    struct abort_index *index = segment->aborts ? segment->aborts : begin_abort_index(segment);
    ASSERT(index->is_loaded);
    abort_entries_add(&index->entries, ended);
}

void segment_cut_aborts(struct segment *segment, int64_t offset)
{
    struct abort_index *index = segment->aborts;
    if (!index) return;
    if (offset <= segment->base_offset) index = begin_abort_index(segment);
    ASSERT(index->is_loaded);
    if (index->entries.buf) index->entries.buf->size = abort_entries_below(segment_aborts(segment), offset) * ABORT_ENTRY_BYTES;
    if (index->sealed_end > offset) index->sealed_end = -1;
}

void segment_replace_aborts(struct segment *segment, struct writer *entries, int64_t end)
{
    struct slice added = segment_aborts(segment);
    for (size_t i = abort_entries_below(added, end); i < abort_entries_count(added); i++)
        abort_entries_add(entries, abort_entries_get(added, i));
    begin_abort_index(segment)->entries.buf = writer_take(entries);
}

/* ---- files ---- */

enum err segment_load_aborts(struct segment *segment, int64_t end, struct plog_want *want)
{
    struct buf *seal = NULL, *entries = NULL;
    if (!segment->aborts || segment->aborts->is_loaded) return ERR_OK;
    enum err err = segment_read_file(segment, SEAL_SUFFIX, want, &seal);
    if (!err) err = segment_read_file(segment, ABORTS_SUFFIX, want, &entries);
    int64_t sealed_end = err ? -1 : abort_seal_end(buf_slice(seal), buf_slice(entries), segment->base_offset);
    buf_unref(seal);
    if (err && err != ERR_NOT_FOUND && err != ERR_CORRUPT) return err;
    if (!err && sealed_end >= end) {
        *segment->aborts =
            (struct abort_index){.entries = {entries}, .sealed_end = sealed_end, .sealed_bytes = entries->size, .is_loaded = true};
        return ERR_OK;
    }
    buf_unref(entries);
    segment_doubt_aborts(segment);
    return ERR_OK;
}

/* Makes the file hold `bytes`. It has those before `from` already. */
static enum err write_abort_file(const struct segment *segment, const char *suffix, struct slice bytes, size_t from, struct file_set *set)
{
    struct env *env = segment->shared->env;
    struct env_file *file = NULL;
    struct slice rest = slice_make(bytes.p + from, bytes.n - from);
    int64_t size = 0;
    char *path = segment_path(segment->directory, segment->base_offset, suffix);
    enum err err = env_open(env, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE, &file);
    mem_free(path);
    if (!err) err = env_file_size(file, &size);
    if (!err && rest.n > 0) err = env_pwritev(env, file, &rest, 1, (int64_t)from);
    if (!err && size > (int64_t)bytes.n) err = env_truncate(env, file, (int64_t)bytes.n);
    if (!err) file_set_add_file(set, file);
    env_file_unref(file);
    return err;
}

static enum err write_sealed_aborts(struct segment *segment, const char *suffix, const char *seal_suffix, struct file_set *set)
{
    struct abort_index *index = segment->aborts;
    struct slice entries = segment_aborts(segment);
    LOCAL_WRITER(seal, 0);
    writer_i64(&seal, segment->next_offset);
    writer_u32(&seal, abort_seal_crc(entries, segment->base_offset, segment->next_offset));
    enum err err = write_abort_file(segment, suffix, entries, index->sealed_end < 0 ? 0 : index->sealed_bytes, set);
    if (!err) err = write_abort_file(segment, seal_suffix, writer_slice(&seal), 0, set);
    index->sealed_end = err ? -1 : segment->next_offset;
    index->sealed_bytes = entries.n;
    return err;
}

static enum err unlink_abort_file(const struct segment *segment, const char *suffix)
{
    char *path = segment_path(segment->directory, segment->base_offset, suffix);
    enum err err = removal_unlink_other(segment->shared->env, path);
    mem_free(path);
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* Leaves an index without a seal, which a start doubts. This changes only names, whose order the file system keeps. */
static enum err unseal_aborts(const struct segment *segment)
{
    struct env_file *file = NULL;
    char *path = segment_path(segment->directory, segment->base_offset, ABORTS_SUFFIX);
    enum err err = env_open(segment->shared->env, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE, &file);
    env_file_unref(file);
    mem_free(path);
    return err ? err : unlink_abort_file(segment, SEAL_SUFFIX);
}

static enum err remove_empty_aborts(struct segment *segment)
{
    enum err err = unlink_abort_file(segment, SEAL_SUFFIX);
    if (!err) err = unlink_abort_file(segment, ABORTS_SUFFIX);
    if (!err) segment_free_aborts(segment);
    return err;
}

enum err segment_write_aborts(struct segment *segment, struct file_set *set)
{
    struct abort_index *index = segment->aborts;
    if (!index || !index->is_loaded || index->is_doubt_written || index->sealed_end == segment->next_offset) return ERR_OK;
    file_set_add_directory(set, segment->directory);
    if (segment->is_closed) segment->edition = 0;
    if (!index->is_doubted && writer_size(&index->entries) == 0) return remove_empty_aborts(segment);
    enum err err = index->sealed_end < 0 ? unseal_aborts(segment) : ERR_OK;
    index->is_doubt_written = index->is_doubted && !err;
    return err || index->is_doubted ? err : write_sealed_aborts(segment, ABORTS_SUFFIX, SEAL_SUFFIX, set);
}

enum err segment_write_cleaned_aborts(struct segment *segment, struct file_set *set)
{
    return segment->aborts ? write_sealed_aborts(segment, CLEANED_ABORTS, CLEANED_SEAL, set) : ERR_OK;
}
