#include "broker/storage/log/segment.h"

#include "broker/storage/log/abort_index.h"
#include "broker/storage/log/checkpoint.h"
#include "broker/storage/log/log_direct_internal.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"

#include <stdio.h>

/* Space is reserved ahead in steps: not for small segments, and at most half of the segment's size. */
#define ALLOCATE_FROM     ((int64_t)4 * 1024 * 1024)
#define ALLOCATE_STEP_MAX ((int64_t)32 * 1024 * 1024)

char *segment_path(const char *directory, int64_t base_offset, const char *suffix)
{
    size_t size = strlen(directory) + strlen(suffix) + 24;
    char *path = mem_alloc(size);
    (void)snprintf(path, size, "%s/%020lld%s", directory, (long long)base_offset, suffix);
    return path;
}

/* ---- life, file ---------------------------------------------------------------------------------------------------- */

static void close_file(struct segment *segment)
{
    env_file_unref(segment->file);
    segment->file = NULL;
}

static void unload_index(struct segment *segment)
{
    segment_index_deinit(&segment->index);
    segment->is_index_loaded = false;
    segment_unload_aborts(segment);
}

static bool keeps_descriptor(const struct segment *segment) { return (segment->is_dirty && !segment->is_only_scanned) || segment->direct; }

static void on_evict(struct file_cache_entry *entry)
{
    struct segment *segment = CONTAINER_OF(entry, struct segment, cached);
    ASSERT(!keeps_descriptor(segment));
    file_cache_remove(&segment->shared->files, entry);
    close_file(segment);
    if (segment->is_closed) unload_index(segment);
}

struct segment *segment_create(struct plog_shared *shared, const char *directory, int64_t base_offset)
{
    ASSERT(base_offset >= 0);
    struct segment *segment = mem_alloc(sizeof *segment);
    int64_t now_us = env_now_us(shared->env);
    *segment = (struct segment){.shared = shared,
                                .directory = directory,
                                .base_offset = base_offset,
                                .next_offset = base_offset,
                                .first_timestamp_ms = -1,
                                .max_timestamp_ms = -1,
                                .max_timestamp_last = -1,
                                .created_us = now_us,
                                .appended_us = now_us,
                                .newest_us = SEGMENT_NO_APPEND,
                                .file_ms = -1,
                                .is_index_loaded = true,
                                .index_state = SEGMENT_INDEX_DURABLE};
    segment->cached.evict = on_evict;
    segment_index_init(&segment->index);
    return segment;
}

void segment_destroy(struct segment *segment)
{
    segment_health_reset(&segment->health);
    file_cache_remove(&segment->shared->files, &segment->cached);
    close_file(segment);
    segment_index_deinit(&segment->index);
    segment_free_aborts(segment);
    segment_free_direct(segment);
    mem_free(segment);
}

/* Tells the cache what the segment can give back. A dirty segment keeps its descriptor, because the kernel reports a failed write only to
 * descriptors that were open at that time. */
void segment_update_cache(struct segment *segment)
{
    struct file_cache *cache = &segment->shared->files;
    size_t index_bytes = segment->is_closed ? segment_index_bytes(&segment->index) + segment_aborts(segment).n : 0;
    if (keeps_descriptor(segment) || (!segment->file && index_bytes == 0))
        file_cache_remove(cache, &segment->cached);
    else
        file_cache_use(cache, &segment->cached, segment->file != NULL, index_bytes);
}

static enum err open_log_file(struct segment *segment, bool may_create, bool *is_created)
{
    char *path = segment_path(segment->directory, segment->base_offset, ".log");
    enum err err = env_open(segment->shared->env, path, ENV_OPEN_READ | ENV_OPEN_WRITE, &segment->file);
    if (err == ERR_NOT_FOUND && may_create) {
        err = env_open(segment->shared->env, path, ENV_OPEN_READ | ENV_OPEN_WRITE | ENV_OPEN_CREATE, &segment->file);
        *is_created = err == ERR_OK;
    }
    mem_free(path);
    return err;
}

enum err segment_open_to_append(struct segment *segment, bool may_create, bool *is_created, struct env_file **file)
{
    *is_created = false;
    if (!segment->file) {
        enum err err = open_log_file(segment, may_create, is_created);
        if (err) return err;
        if (segment->file->is_from_reserve) {
            file_cache_remove(&segment->shared->files, &segment->cached);
            file_cache_evict_all(&segment->shared->files);
        }
    }
    segment_update_cache(segment);
    *file = segment->file;
    return ERR_OK;
}

enum err segment_open(struct segment *segment, bool may_create, bool *is_created, struct env_file **file)
{
    segment_end_direct(segment);
    return segment_open_to_append(segment, may_create, is_created, file);
}

void segment_close_file(struct segment *segment)
{
    close_file(segment);
    segment_update_cache(segment);
}

void segment_hand_over(struct segment *segment, struct plog_shared *shared)
{
    file_cache_remove(&segment->shared->files, &segment->cached);
    close_file(segment);
    if (segment->is_closed) unload_index(segment);
    segment->shared = shared;
}

uint64_t segment_edition(struct segment *segment)
{
    if (segment->edition == 0) segment->edition = env_random64(segment->shared->env) | 1;
    return segment->edition;
}

void segment_mark_dirty(struct segment *segment, bool is_dirty)
{
    segment->is_dirty = is_dirty;
    segment->is_only_scanned = false;
    segment_update_cache(segment);
}

void segment_replace_file(struct segment *segment, struct env_file *file)
{
    close_file(segment);
    segment->file = file;
    segment->published = 0;
    segment->edition = 0;
    segment->allocated = 0;
    segment_update_cache(segment);
}

enum err segment_reserve_to(struct segment *segment, int64_t end, int64_t segment_bytes)
{
    ASSERT(segment->file != NULL);
    if (end <= segment->allocated) return ERR_OK;
    /* On ext4 a failed reservation would keep all the space that was left. */
    if (segment->shared->is_space_short) return ERR_NO_SPACE;
    int64_t until = min_i64(end + min_i64(ALLOCATE_STEP_MAX, end / 2), max_i64(segment_bytes, end));
    enum err err = env_allocate(segment->shared->env, segment->file, segment->size, until - segment->size);
    if (!err) segment->allocated = until;
    return err;
}

enum err segment_reserve(struct segment *segment, int64_t size, int64_t segment_bytes)
{
    if (segment->size + size < ALLOCATE_FROM || segment->size >= segment_bytes) return ERR_OK;
    enum err err = segment_reserve_to(segment, segment->size + size, segment_bytes);
    /* There may still be enough space for the write itself. */
    return err == ERR_NO_SPACE ? ERR_OK : err;
}

/* ---- batches ------------------------------------------------------------------------------------------------------- */

static uint32_t relative_of(const struct segment *segment, int64_t offset)
{
    ASSERT(offset >= segment->base_offset);
    return (uint32_t)min_i64(offset - segment->base_offset, SEGMENT_POSITION_MAX);
}

/* Called before a batch is added, if index.interval.bytes have passed since the last entry. Kafka has the same rule, so both write the same
 * index. */
static void add_index_entries(struct segment *segment, int64_t last_offset)
{
    segment_index_add_offset(&segment->index, relative_of(segment, last_offset), (uint32_t)segment->size);
    if (segment->max_timestamp_ms >= 0)
        segment_index_add_time(&segment->index, segment->max_timestamp_ms, relative_of(segment, segment->max_timestamp_last));
    segment->bytes_since_index = 0;
}

static void note_timestamp(struct segment *segment, const struct record_batch *head)
{
    if (head->count == 0 || head->max_timestamp <= segment->max_timestamp_ms) return;
    segment->max_timestamp_ms = head->max_timestamp;
    segment->max_timestamp_last = record_batch_last_offset(head);
}

bool segment_note_plain(struct segment *segment, int64_t position, const struct record_batch *head, size_t size)
{
    if (record_batch_compression(head) == COMPRESSION_ZSTD) return false;
    if (segment->plain_end == position) segment->plain_end += (int64_t)size;
    return true;
}

void segment_add(struct segment *segment, const struct record_batch *head, size_t size, int64_t index_interval_bytes)
{
    int64_t last_offset = record_batch_last_offset(head);
    ASSERT(!segment->is_closed && segment->is_index_loaded);
    ASSERT(head->base_offset >= segment->next_offset && segment->size + (int64_t)size <= SEGMENT_POSITION_MAX);
    if (segment->size == 0) segment->first_timestamp_ms = head->max_timestamp;
    note_timestamp(segment, head);
    if (segment->bytes_since_index > index_interval_bytes) add_index_entries(segment, last_offset);
    (void)segment_note_plain(segment, segment->size, head, size);
    segment->size += (int64_t)size;
    segment->health.added_bytes += (int32_t)size;
    segment->bytes_since_index += (int64_t)size;
    segment->next_offset = last_offset + 1;
    segment->is_index_written = false;
}

void segment_take_last_time(struct segment *segment)
{
    const struct segment_index *index = &segment->index;
    const struct time_entry *last = index->time_count ? &index->times[index->time_count - 1] : NULL;
    segment->max_timestamp_ms = last ? last->timestamp_ms : -1;
    segment->max_timestamp_last = last ? segment->base_offset + last->relative : -1;
}

/* Whether entries for batches from `next_offset` on could follow those that the indexes have. */
static bool is_index_below(const struct segment *segment, int64_t next_offset)
{
    const struct segment_index *index = &segment->index;
    if (index->offset_count && segment->base_offset + index->offsets[index->offset_count - 1].relative >= next_offset) return false;
    if (index->time_count && segment->base_offset + index->times[index->time_count - 1].relative > segment->max_timestamp_last)
        return false;
    return segment->max_timestamp_last < next_offset;
}

/* The largest timestamp is in the last entry of the time index, or in a batch after the last index entry. */
enum err segment_read_rest_wait(struct segment *segment, int64_t *next_offset)
{
    const struct segment_index *index = &segment->index;
    int64_t position = index->offset_count ? index->offsets[index->offset_count - 1].position : 0;
    segment_take_last_time(segment);
    segment->bytes_since_index = segment->size - position;

    struct segment_cursor cursor;
    segment_cursor_init(&cursor, segment, SEGMENT_CHUNK_LOOKUP, true);
    enum err err = ERR_OK;
    while (!err && position < segment->size) {
        struct record_batch head;
        size_t size = 0;
        err = segment_cursor_head(&cursor, position, &head, &size);
        if (err) break;
        note_timestamp(segment, &head);
        *next_offset = record_batch_next_offset(&head);
        position += (int64_t)size;
    }
    segment_cursor_deinit(&cursor);
    return err || is_index_below(segment, *next_offset) ? err : ERR_CORRUPT;
}

enum err segment_cut_wait(struct segment *segment, int64_t position, int64_t next_offset)
{
    ASSERT(position <= segment->size && segment->is_index_loaded);
    ASSERT(next_offset >= segment->base_offset);
    segment->size = position;
    segment_health_reset(&segment->health);
    segment->edition = 0;
    segment->plain_end = min_i64(segment->plain_end, position);
    segment->next_offset = next_offset;
    segment->is_closed = false;
    segment->allocated = 0;
    segment->index_state = SEGMENT_INDEX_DURABLE;
    segment_index_truncate(&segment->index, relative_of(segment, next_offset), (uint32_t)position);
    if (position > 0) segment->index.offset_count = segment_index_count_up_to(&segment->index, relative_of(segment, next_offset) - 1);
    segment_forget_index_files(segment);
    if (position == 0) segment->first_timestamp_ms = -1;
    segment_update_cache(segment);
    int64_t end_of_batches = 0;
    enum err err = segment_read_rest_wait(segment, &end_of_batches);
    if (!err && end_of_batches > next_offset) err = ERR_CORRUPT;
    if (err) segment_take_last_time(segment);
    return err;
}

/* ---- index files --------------------------------------------------------------------------------------------------- */

/* Does not empty the file first: freeing and allocating its blocks is slow, and a power cut would take the entries of the last save. */
static enum err write_file(struct segment *segment, const char *suffix, struct slice bytes, struct file_set *unsynced)
{
    struct env *env = segment->shared->env;
    struct env_file *file = NULL;
    char *path = segment_path(segment->directory, segment->base_offset, suffix);
    int64_t size = 0;
    enum err err = env_open(env, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE, &file);
    if (!err) err = env_file_size(file, &size);
    if (!err && size > (int64_t)bytes.n) err = env_truncate(env, file, (int64_t)bytes.n);
    if (!err && bytes.n) err = env_pwritev(env, file, &bytes, 1, 0);
    if (!err) file_set_add_file(unsynced, file);
    env_file_unref(file);
    if (err == ERR_NO_SPACE) {
        err = removal_unlink_other(env, path);
        if (err == ERR_NOT_FOUND) err = ERR_OK;
    }
    mem_free(path);
    file_set_add_directory(unsynced, segment->directory);
    return err;
}

enum err segment_write_index(struct segment *segment, struct file_set *unsynced)
{
    ASSERT(segment->is_index_loaded);
    struct writer w;
    writer_init(&w, segment_index_bytes(&segment->index));
    segment_index_write_offsets(&segment->index, &w);
    enum err err = write_file(segment, ".index", writer_slice(&w), unsynced);
    writer_deinit(&w);
    if (err) return err;
    writer_init(&w, segment_index_bytes(&segment->index));
    segment_index_write_times(&segment->index, &w);
    err = write_file(segment, ".timeindex", writer_slice(&w), unsynced);
    writer_deinit(&w);
    segment->index_state = SEGMENT_INDEX_WRITTEN;
    return err;
}

void segment_forget_index_files(struct segment *segment)
{
    segment->saved_count = 0;
    segment->is_index_written = false;
}

void segment_finish_index(struct segment *segment)
{
    ASSERT(segment->is_index_loaded);
    if (segment->max_timestamp_ms >= 0)
        segment_index_add_time(&segment->index, segment->max_timestamp_ms, relative_of(segment, segment->max_timestamp_last));
}

enum err segment_give_back(struct segment *segment)
{
    struct env_file *file = NULL;
    bool is_created = false;
    /* Does not rely on segment->allocated, because an earlier process may have reserved the space. */
    if (segment->size < ALLOCATE_FROM && segment->allocated == 0) return ERR_OK;
    segment->allocated = 0;
    enum err err = segment_open(segment, false, &is_created, &file);
    return err ? err : env_truncate(segment->shared->env, file, segment->size);
}

enum err segment_close(struct segment *segment, struct file_set *unsynced)
{
    ASSERT(!segment->is_closed && segment->size > 0);
    enum err err = segment_give_back(segment);
    if (err) return err;
    segment_finish_index(segment);
    err = segment_write_index(segment, unsynced);
    if (!err) err = segment_write_aborts(segment, unsynced);
    if (err && err != ERR_NO_SPACE) return err;
    segment->is_closed = true;
    segment_update_cache(segment);
    return ERR_OK;
}

static enum err read_file_wait(struct segment *segment, const char *suffix, struct buf **out)
{
    char name[64];
    (void)snprintf(name, sizeof name, "%020lld%s", (long long)segment->base_offset, suffix);
    return file_read_wait(segment->shared->env, segment->directory, name, (size_t)SEGMENT_INDEX_BYTES_MAX, out);
}

/* Reads the last entry of an index file. ERR_CORRUPT: the file does not consist of whole entries. */
static enum err read_last_wait(struct segment *segment, const char *suffix, size_t entry_bytes, uint8_t *entry, bool *is_empty)
{
    struct env *env = segment->shared->env;
    struct env_file *file = NULL;
    int64_t size = 0;
    size_t got = 0;
    char *path = segment_path(segment->directory, segment->base_offset, suffix);
    enum err err = env_open(env, path, ENV_OPEN_READ, &file);
    mem_free(path);
    if (err) return err;
    err = env_file_size(file, &size);
    *is_empty = size == 0;
    if (!err && size % (int64_t)entry_bytes != 0) err = ERR_CORRUPT;
    if (!err && size > 0) err = env_pread_wait(env, file, entry, entry_bytes, size - (int64_t)entry_bytes, &got);
    if (!err && size > 0 && got < entry_bytes) err = ERR_CORRUPT;
    env_file_unref(file);
    return err;
}

enum err segment_check_index_wait(struct segment *segment, bool *is_good)
{
    uint8_t offset_entry[OFFSET_INDEX_ENTRY_BYTES] = {0}, time_entry[TIME_INDEX_ENTRY_BYTES] = {0};
    bool no_offsets = true, no_times = true;
    *is_good = false;
    enum err err = read_last_wait(segment, ".index", sizeof offset_entry, offset_entry, &no_offsets);
    if (!err) err = read_last_wait(segment, ".timeindex", sizeof time_entry, time_entry, &no_times);
    if (err) return err == ERR_IO ? err : ERR_OK;
    if (!no_offsets) {
        struct reader r = reader_make(slice_make(offset_entry, sizeof offset_entry));
        int32_t relative = reader_i32(&r), position = reader_i32(&r);
        if (relative < 0 || position < 0 || position >= segment->size) return ERR_OK;
    }
    if (!no_times) {
        struct reader r = reader_make(slice_make(time_entry, sizeof time_entry));
        segment->max_timestamp_ms = reader_i64(&r);
        int32_t relative = reader_i32(&r);
        /* After a power cut the file may have its size and only zeros, which would be a record of 1970. The batches know better. */
        if (relative < 0 || (relative == 0 && segment->max_timestamp_ms == 0)) return ERR_OK;
        segment->max_timestamp_last = segment->base_offset + relative;
    }
    *is_good = true;
    return ERR_OK;
}

enum err segment_read_index_wait(struct segment *segment, bool *is_good)
{
    struct buf *offsets = NULL, *times = NULL;
    enum err err = read_file_wait(segment, ".index", &offsets);
    if (!err) err = read_file_wait(segment, ".timeindex", &times);
    *is_good = !err && segment_index_parse(&segment->index, buf_slice(offsets), buf_slice(times), segment->size);
    segment->is_index_loaded = *is_good;
    if (!*is_good) segment_index_deinit(&segment->index);
    if (segment->index.time_count) segment_take_last_time(segment);
    buf_unref(offsets);
    buf_unref(times);
    segment_update_cache(segment);
    return err == ERR_IO ? ERR_IO : ERR_OK;
}

enum err segment_read_index_front_wait(struct segment *segment, uint32_t offset_count, uint32_t time_count)
{
    struct buf *offsets = NULL, *times = NULL;
    size_t offset_bytes = (size_t)offset_count * OFFSET_INDEX_ENTRY_BYTES, time_bytes = (size_t)time_count * TIME_INDEX_ENTRY_BYTES;
    enum err err = read_file_wait(segment, ".index", &offsets);
    if (!err) err = read_file_wait(segment, ".timeindex", &times);
    bool is_good =
        !err && offsets->size >= offset_bytes && times->size >= time_bytes &&
        segment_index_parse(&segment->index, slice_make(offsets->data, offset_bytes), slice_make(times->data, time_bytes), segment->size);
    buf_unref(offsets);
    buf_unref(times);
    return is_good || err == ERR_IO ? err : ERR_CORRUPT;
}

void segment_take_window(struct segment *segment, struct segment_index *window)
{
    ASSERT(segment->is_closed && !segment->is_index_loaded);
    segment_index_deinit(&segment->index);
    segment->index = *window;
    segment_index_init(window);
    segment_update_cache(segment);
}

static enum err read_file_now(struct segment *segment, const char *suffix, struct plog_want *want, struct buf **out)
{
    struct env *env = segment->shared->env;
    struct env_file *file = NULL;
    int64_t size = 0;
    char *path = segment_path(segment->directory, segment->base_offset, suffix);
    enum err err = env_open(env, path, ENV_OPEN_READ, &file);
    mem_free(path);
    if (err) return err;
    err = env_file_size(file, &size);
    if (!err && size > SEGMENT_INDEX_BYTES_MAX) err = ERR_LIMIT;
    if (!err) {
        struct buf *buf = buf_create((size_t)size);
        err = env_pread_now(env, file, buf->data, (size_t)size, 0, &buf->size);
        if (err)
            buf_unref(buf);
        else
            *out = buf;
    }
    if (err == ERR_AGAIN) *want = (struct plog_want){.file = env_file_ref(file), .size = (size_t)size};
    env_file_unref(file);
    return err;
}

enum err segment_read_file(struct segment *segment, const char *suffix, struct plog_want *want, struct buf **out)
{
    return want ? read_file_now(segment, suffix, want, out) : read_file_wait(segment, suffix, out);
}

enum err segment_load_index(struct segment *segment, struct plog_want *want)
{
    if (segment->is_index_loaded) return ERR_OK;
    ASSERT(segment->is_closed);
    struct buf *offsets = NULL, *times = NULL;
    enum err err = read_file_now(segment, ".index", want, &offsets);
    if (!err) err = read_file_now(segment, ".timeindex", want, &times);
    /* Without index files every search reads from the start of the segment. The next start of the node makes them again. */
    bool is_good = !err && segment_index_parse(&segment->index, buf_slice(offsets), buf_slice(times), segment->size);
    buf_unref(offsets);
    buf_unref(times);
    if (err && err != ERR_NOT_FOUND) return err;
    if (!is_good) segment_index_deinit(&segment->index);
    if (!is_good) env_mark(segment->shared->env, "log: a closed segment has no index");
    segment->is_index_loaded = true;
    segment_update_cache(segment);
    return ERR_OK;
}
