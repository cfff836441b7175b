#include "controller/quorum/raft_store_log.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/crc32c.h"
#include "common/mem.h"
#include "common/mutant.h"

#include <inttypes.h>
#include <stdio.h>

/* ---- segments -------------------------------------------------------------------------------------------------------- */

static struct log_segment *last_segment(struct store_log *log)
{
    struct list_node *node = list_last(&log->segments);
    return node ? CONTAINER_OF(node, struct log_segment, node) : NULL;
}

static void destroy_segment(struct log_segment *segment)
{
    if (list_is_linked(&segment->node)) list_remove(&segment->node);
    if (segment->file) env_file_unref(segment->file);
    mem_free(segment->frames);
    mem_free(segment);
}

struct log_segment *store_log_add_segment(struct store_log *log, const char *name, uint64_t generation, int64_t first_index)
{
    struct log_segment *segment = mem_alloc(sizeof *segment);
    segment->generation = generation;
    segment->first_index = first_index;
    (void)snprintf(segment->path, sizeof segment->path, "%s/%s", log->directory, name);
    list_push_back(&log->segments, &segment->node);
    return segment;
}

void store_log_add_frame(struct log_segment *segment, int64_t position, uint32_t previous_crc)
{
    ARRAY_GROW(segment->frames, segment->count, segment->capacity, 64);
    segment->frames[segment->count++] = (struct log_frame){position, previous_crc};
}

/* Removes the file. If that fails, recovery skips what is left. */
void store_log_drop_segment(struct store_log *log, struct log_segment *segment)
{
    enum err err = env_unlink(log->env, segment->path);
    if (err != ERR_OK) log_line(env_logger(log->env), LOG_WARN, "raft", "cannot remove %s: %s", segment->path, err_text(err));
    destroy_segment(segment);
}

size_t store_log_segment_count(const struct store_log *log)
{
    size_t count = 0;
    LIST_FOR_EACH (&log->segments, node) count++;
    LIST_FOR_EACH (&log->replaced, node) count++;
    return count;
}

void store_log_init(struct store_log *log)
{
    *log = (struct store_log){.next_generation = 1};
    list_init(&log->segments);
    list_init(&log->replaced);
}

void store_log_close(struct store_log *log)
{
    LIST_FOR_EACH (&log->segments, node) destroy_segment(CONTAINER_OF(node, struct log_segment, node));
    LIST_FOR_EACH (&log->replaced, node) destroy_segment(CONTAINER_OF(node, struct log_segment, node));
    if (log->reserve) env_file_unref(log->reserve);
    log->reserve = NULL;
}

void store_log_clear(struct store_log *log)
{
    LIST_FOR_EACH (&log->segments, node) store_log_drop_segment(log, CONTAINER_OF(node, struct log_segment, node));
    log->next_index = 1;
    log->last_crc = 0;
}

/* ---- the next segment ------------------------------------------------------------------------------------------------ */

static void reserve_path(const struct store_log *log, char path[static PATH_BYTES_MAX])
{
    (void)snprintf(path, PATH_BYTES_MAX, "%s/%s", log->directory, RESERVE_NAME);
}

bool store_log_keep_reserve(struct store_log *log)
{
    char path[PATH_BYTES_MAX];
    if (log->reserve) return true;
    reserve_path(log, path);
    enum err err = env_open(log->env, path, ENV_OPEN_READ | ENV_OPEN_WRITE | ENV_OPEN_CREATE, &log->reserve);
    if (err == ERR_OK) err = env_allocate(log->env, log->reserve, 0, RESERVE_BYTES);
    log->is_on_reserve &= err != ERR_OK;
    if (err == ERR_OK) return true;
    if (log->reserve) env_file_unref(log->reserve);
    log->reserve = NULL;
    /* Other files need the space that it did get. */
    if (env_unlink(log->env, path) != ERR_OK) log_line(env_logger(log->env), LOG_DEBUG, "raft", "%s stays for the next attempt", path);
    return false;
}

static enum err create_file(struct store_log *log, struct log_segment *segment)
{
    char path[PATH_BYTES_MAX];
    if (!log->reserve)
        return env_open(log->env, segment->path, ENV_OPEN_READ | ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, &segment->file);
    reserve_path(log, path);
    enum err err = env_rename(log->env, path, segment->path);
    if (err != ERR_OK) return err;
    segment->file = log->reserve;
    log->reserve = NULL;
    return ERR_OK;
}

static enum err write_header(struct store_log *log, struct log_segment *segment, bool is_restart)
{
    LOCAL_WRITER(w, SEGMENT_HEADER_BYTES);
    writer_u32(&w, SEGMENT_MAGIC);
    writer_u16(&w, SEGMENT_VERSION);
    writer_u8(&w, is_restart);
    writer_u8(&w, 0);
    writer_i64(&w, (int64_t)segment->generation);
    writer_i64(&w, segment->first_index);
    writer_u32(&w, is_restart ? 0 : log->last_crc);
    writer_u32(&w, crc32c(writer_slice(&w)));
    ASSERT(writer_size(&w) == SEGMENT_HEADER_BYTES);
    struct slice header = writer_slice(&w);
    enum err err = env_pwritev(log->env, segment->file, &header, 1, 0);
    segment->size = SEGMENT_HEADER_BYTES;
    return err;
}

/* Begins a new last segment, at log->next_index. */
static enum err begin_segment(struct store_log *log, bool is_restart)
{
    char name[64];
    (void)snprintf(name, sizeof name, "%020" PRId64 "-%010" PRIu64 ".log", log->next_index, log->next_generation);
    struct log_segment *segment = store_log_add_segment(log, name, log->next_generation, log->next_index);
    enum err err = create_file(log, segment);
    if (err == ERR_OK) err = write_header(log, segment, is_restart);
    if (err != ERR_OK) {
        if (segment->file)
            store_log_drop_segment(log, segment);
        else
            destroy_segment(segment);
        return err;
    }
    log->next_generation++;
    if (is_restart) log->last_crc = 0;
    segment->is_dirty = true;
    log->has_new_names = true;
    return ERR_OK;
}

/* ---- appending ------------------------------------------------------------------------------------------------------- */

/* Appends the frame to `w`. Returns its crc, which is the previous crc of the next frame. */
static uint32_t write_frame(struct writer *w, const struct log_entry *entry, uint32_t previous_crc, int64_t durable_index)
{
    size_t start = writer_size(w);
    writer_u32(w, (uint32_t)(FRAME_HEADER_BYTES - 8 + entry->bytes->size));
    writer_u32(w, 0);
    writer_u32(w, previous_crc);
    writer_i64(w, entry->index);
    writer_i64(w, entry->term);
    writer_i64(w, durable_index);
    writer_u8(w, (uint8_t)entry->type);
    ASSERT(writer_size(w) - start == FRAME_HEADER_BYTES);
    writer_bytes(w, buf_slice(entry->bytes));
    struct slice all = writer_slice(w);
    uint32_t crc = crc32c(slice_make(all.p + start + 8, all.n - start - 8));
    writer_patch_i32(w, start + 4, (int32_t)crc);
    return crc;
}

/* Writes the frames to the end of the last segment. If there is no space for all of them, it writes none. */
static enum err write_entries(struct store_log *log, const struct log_entry *entries, size_t count)
{
    struct log_segment *segment = last_segment(log);
    ASSERT(segment);
    int64_t before = segment->count, durable_index = log->next_index - 1; /* by contract: everything before is */
    uint32_t crc = log->last_crc;
    LOCAL_WRITER(w, 4096);
    for (size_t i = 0; i < count; i++) {
        ASSERT(entries[i].index == log->next_index + (int64_t)i);
        store_log_add_frame(segment, segment->size + (int64_t)writer_size(&w), crc);
        crc = write_frame(&w, &entries[i], crc, durable_index);
    }
    struct slice frames = writer_slice(&w);
    enum err err = env_pwritev(log->env, segment->file, &frames, 1, segment->size);
    segment->is_dirty = true;
    if (err == ERR_OK) {
        segment->size += (int64_t)frames.n;
        log->last_crc = crc;
        log->next_index += (int64_t)count;
    } else {
        segment->count = before;
        if (store_log_is_passing(err) && env_truncate(log->env, segment->file, segment->size) != ERR_OK) err = ERR_IO;
    }
    return err;
}

enum err store_log_append(struct store_log *log, const struct log_entry *entries, size_t count)
{
    ASSERT(count > 0);
    ASSERT(entries[0].index == log->next_index);
    struct log_segment *segment = last_segment(log);
    enum err err = ERR_OK;
    if (!segment || segment->size >= SEGMENT_ROLL_BYTES) err = begin_segment(log, segment == NULL);
    if (segment && store_log_is_passing(err)) err = ERR_OK; /* a segment may be longer */
    if (err == ERR_OK) err = write_entries(log, entries, count);
    if (err != ERR_NO_SPACE || !log->reserve) return err;
    err = begin_segment(log, false);
    log->is_on_reserve = err == ERR_OK;
    return err == ERR_OK ? write_entries(log, entries, count) : err;
}

/* ---- cutting --------------------------------------------------------------------------------------------------------- */

/* Segments other than `new_one` that begin at `from` or later have no valid entries any more. */
static void replace_from(struct store_log *log, int64_t from, const struct log_segment *new_one)
{
    LIST_FOR_EACH (&log->segments, node) {
        struct log_segment *segment = CONTAINER_OF(node, struct log_segment, node);
        if (segment == new_one || segment->first_index < from) continue;
        list_remove(&segment->node);
        list_push_back(&log->replaced, &segment->node);
    }
}

enum err store_log_truncate(struct store_log *log, int64_t from)
{
    ASSERT(from < log->next_index);
    struct log_segment *segment = last_segment(log);
    ASSERT(segment != NULL);
    while (segment->first_index > from) {
        ASSERT(segment->node.prev != &log->segments.head); /* what is committed is never truncated, and the log reaches back that far */
        segment = CONTAINER_OF(segment->node.prev, struct log_segment, node);
    }
    int64_t keep = from - segment->first_index, next_index = log->next_index;
    uint32_t last_crc = log->last_crc;
    ASSERT(keep < segment->count);
    log->last_crc = segment->frames[keep].previous_crc;
    log->next_index = from;
    enum err err = begin_segment(log, false);
    if (err != ERR_OK) {
        log->next_index = next_index;
        log->last_crc = last_crc;
        return err;
    }
    segment->size = segment->frames[keep].position;
    segment->count = keep;
    replace_from(log, from, last_segment(log));
    if (MUTANT("cut_before_durable")) store_log_durable(log);
    return ERR_OK;
}

enum err store_log_restart(struct store_log *log, int64_t after_index)
{
    ASSERT(after_index > 0);
    int64_t next_index = log->next_index;
    log->next_index = after_index + 1;
    enum err err = begin_segment(log, true);
    if (err == ERR_OK)
        replace_from(log, 0, last_segment(log));
    else
        log->next_index = next_index;
    return err;
}

void store_log_abandon(struct store_log *log) { replace_from(log, 0, NULL); }

/* ---- making durable -------------------------------------------------------------------------------------------------- */

static size_t take_dirty(struct list *segments, struct env_file **files)
{
    size_t count = 0;
    LIST_FOR_EACH (segments, node) {
        struct log_segment *segment = CONTAINER_OF(node, struct log_segment, node);
        if (segment->is_dirty) files[count++] = segment->file;
        segment->is_dirty = false;
    }
    return count;
}

size_t store_log_dirty(struct store_log *log, struct env_file **files, bool *has_new_names)
{
    size_t count = take_dirty(&log->segments, files);
    count += take_dirty(&log->replaced, files + count); /* recovery looks at their headers */
    *has_new_names = log->has_new_names;
    log->has_new_names = false;
    return count;
}

void store_log_durable(struct store_log *log)
{
    LIST_FOR_EACH (&log->replaced, node) store_log_drop_segment(log, CONTAINER_OF(node, struct log_segment, node));
}

void store_log_compact(struct store_log *log, int64_t index)
{
    LIST_FOR_EACH (&log->segments, node) {
        struct list_node *next = list_next(&log->segments, node);
        if (!next || CONTAINER_OF(next, struct log_segment, node)->first_index > index + 1) break;
        store_log_drop_segment(log, CONTAINER_OF(node, struct log_segment, node));
    }
}
