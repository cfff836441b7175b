/* Look-ups in the index files of a closed segment, which have up to 5 MB for a gigabyte. Each reads a few pages of them.
 *
 * A window is a run of entries of the offset index, which segment->index holds while is_index_loaded is false. An index is sparse anyway,
 * so a search in a window is right for every offset, and quick for those in the window. */
#include "broker/storage/log/segment.h"

#include "common/checked.h"
#include "common/mem.h"

#define PROBE_ENTRIES 256
#define GUESSES_MAX   4 /* so many probes take the keys for evenly spread; later ones halve the range */

struct index_search {
    struct segment *segment;
    struct plog_want *want;
    bool is_by_time;
    struct env_file *file;
    int64_t count;            /* of the entries in the file */
    struct segment_index run; /* the entries that were read last */
};

static int64_t search_entry_bytes(const struct index_search *search)
{
    return search->is_by_time ? TIME_INDEX_ENTRY_BYTES : OFFSET_INDEX_ENTRY_BYTES;
}

static int64_t key_in_run(const struct index_search *search, int64_t i)
{
    return search->is_by_time ? search->run.times[i].timestamp_ms : search->run.offsets[i].relative;
}

static enum err begin_index_search(struct index_search *search)
{
    const struct segment *segment = search->segment;
    int64_t size = 0;
    char *path = segment_path(segment->directory, segment->base_offset, search->is_by_time ? ".timeindex" : ".index");
    enum err err = env_open(segment->shared->env, path, ENV_OPEN_READ, &search->file);
    mem_free(path);
    if (!err) err = env_file_size(search->file, &size);
    search->count = size / search_entry_bytes(search);
    return !err && size > SEGMENT_INDEX_BYTES_MAX ? ERR_CORRUPT : err;
}

/* segment_load_index() knows what to do without a good index. */
static enum err end_index_search(struct index_search *search, enum err err)
{
    env_file_unref(search->file);
    segment_index_deinit(&search->run);
    return err == ERR_NOT_FOUND || err == ERR_CORRUPT ? segment_load_index(search->segment, search->want) : err;
}

static enum err read_index_run(struct index_search *search, int64_t first, int64_t count)
{
    const struct segment *segment = search->segment;
    int64_t position = first * search_entry_bytes(search);
    size_t size = (size_t)(count * search_entry_bytes(search));
    struct buf *buf = buf_create(size);
    enum err err = size > 0 ? env_pread_now(segment->shared->env, search->file, buf->data, size, position, &buf->size) : ERR_OK;
    if (err == ERR_AGAIN) *search->want = (struct plog_want){.file = env_file_ref(search->file), .position = position, .size = size};
    struct slice offsets = slice_make(buf->data, search->is_by_time ? 0 : size), times = slice_make(buf->data, size - offsets.n);
    if (!err && (buf->size < size || !segment_index_parse(&search->run, offsets, times, segment->size))) err = ERR_CORRUPT;
    buf_unref(buf);
    return err;
}

/* Where `key` lies between the two others, from 0 to 1. */
static double share_between(int64_t low_key, int64_t key, int64_t high_key)
{
    if (key <= low_key || key >= high_key) return key > low_key;
    return (double)((uint64_t)key - (uint64_t)low_key) / (double)((uint64_t)high_key - (uint64_t)low_key);
}

/* Finds the number of the last entry whose key is not above `key`, or 0 if there is none. search->run then contains that entry. The other
 * two keys are guesses of those at the ends of the file. */
static enum err find_floor_entry(struct index_search *search, int64_t low_key, int64_t key, int64_t high_key, int64_t *number)
{
    *number = 0;
    for (int64_t low = 0, high = search->count, probes = 0; low < high; probes++) {
        double share = probes < GUESSES_MAX ? share_between(low_key, key, high_key) : 0.5;
        int64_t count = min_i64(PROBE_ENTRIES, high - low), middle = low + (int64_t)(share * (double)(high - low));
        int64_t first = max_i64(low, min_i64(middle - count / 2, high - count)), below = 0;
        enum err err = read_index_run(search, first, count);
        if (err) return err;
        while (below < count && key_in_run(search, below) <= key) below++;
        *number = max_i64(first + below - 1, first);
        if (below == 0 && first > low) {
            high = first;
            high_key = key_in_run(search, 0);
        } else if (below == count && first + count < high) {
            low = *number;
            low_key = key_in_run(search, count - 1);
        } else {
            break;
        }
    }
    return ERR_OK;
}

static bool is_in_window(const struct segment_index *window, uint32_t relative, int64_t bytes)
{
    if (window->offset_count == 0) return window->has_first && window->has_last;
    if (!window->has_first && relative < window->offsets[0].relative) return false;
    return window->has_last || segment_index_floor(window, relative) + bytes < window->offsets[window->offset_count - 1].position;
}

enum err segment_load_index_at(struct segment *segment, int64_t offset, int64_t bytes, struct plog_want *want)
{
    uint32_t relative = (uint32_t)max_i64(0, min_i64(offset - segment->base_offset, SEGMENT_POSITION_MAX));
    if (segment->is_index_loaded || is_in_window(&segment->index, relative, bytes)) return ERR_OK;
    struct index_search search = {.segment = segment, .want = want};
    int64_t first = 0;
    enum err err = begin_index_search(&search);
    if (!err) err = find_floor_entry(&search, 0, relative, segment->next_offset - segment->base_offset, &first);
    if (err) return end_index_search(&search, err);
    /* Enough for the reader's next few fetches, too. */
    int64_t count = min_i64(search.count - first, PROBE_ENTRIES / 4 + 4 * bytes * search.count / segment->size);
    err = read_index_run(&search, first, count);
    search.run.has_first = first == 0;
    search.run.has_last = first + count == search.count;
    if (!err) segment_take_window(segment, &search.run);
    return end_index_search(&search, err);
}

enum err segment_floor_time(struct segment *segment, int64_t timestamp_ms, int64_t earlier_ms, struct plog_want *want, int64_t *offset)
{
    *offset = segment->base_offset + segment_index_floor_time(&segment->index, timestamp_ms);
    if (segment->is_index_loaded) return ERR_OK;
    struct index_search search = {.segment = segment, .want = want, .is_by_time = true};
    int64_t number = 0;
    enum err err = begin_index_search(&search);
    if (!err) err = find_floor_entry(&search, earlier_ms < 0 ? timestamp_ms : earlier_ms, timestamp_ms, segment->max_timestamp_ms, &number);
    if (!err) *offset = segment->base_offset + segment_index_floor_time(&search.run, timestamp_ms);
    return end_index_search(&search, err);
}
