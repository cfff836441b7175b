#include "broker/cli/records/last_records.h"

#include "broker/cli/command/progress.h"
#include "common/array.h"
#include "common/checked.h"

#include <stdlib.h>

#define FIRST_WINDOW_MIN 16
#define WINDOW_GROWTH    4

/* The rank is the timestamp, corrected so that it never falls within a partition, whatever the producers' clocks did. */
struct last_record {
    int64_t rank;
    int32_t range;
    int64_t offset;
    struct record_line line;
};

struct last_search {
    struct range_reader *reader;
    struct record_lines *lines;
    size_t wanted;
    struct last_record *kept;
    size_t count, capacity;
    struct last_window {
        int64_t lowest, highest;  /* the offsets that may be searched */
        int64_t searched;         /* all from here on have been read */
        int64_t rank_max;         /* that of the oldest record of the windows before */
        int64_t first_rank, rank; /* in this window; INT64_MIN before its first record */
    } *windows;
};

static int compare_last_records(const void *left, const void *right)
{
    const struct last_record *a = left, *b = right;
    if (a->rank != b->rank) return a->rank < b->rank ? -1 : 1;
    if (a->range != b->range) return a->range < b->range ? -1 : 1;
    return (a->offset > b->offset) - (a->offset < b->offset);
}

/* Leaves the kept records sorted. */
static void drop_older_records(struct last_search *search)
{
    size_t surplus = search->count > search->wanted ? search->count - search->wanted : 0;
    if (!search->count) return;
    qsort(search->kept, search->count, sizeof *search->kept, compare_last_records);
    for (size_t i = 0; i < surplus; i++) record_line_deinit(&search->kept[i].line);
    search->count -= surplus;
    memmove(search->kept, search->kept + surplus, search->count * sizeof *search->kept);
}

static void add_to_last_records(struct last_search *search, const rd_kafka_message_t *message)
{
    int32_t range = range_reader_index_of(search->reader, message);
    struct last_window *window = &search->windows[range];
    struct record_line line = {0};
    int64_t timestamp = 0;
    (void)timestamp_of_message(&search->reader->console->rd, message, &timestamp);
    window->rank = min_i64(max_i64(window->rank, max_i64(timestamp, 0)), window->rank_max);
    if (window->first_rank == INT64_MIN) window->first_rank = window->rank;
    if (!record_lines_format(search->lines, message, &line)) return;
    line.text.buf = writer_take(&line.text); /* without spare room */
    ARRAY_GROW(search->kept, search->count, search->capacity, 16);
    search->kept[search->count++] = (struct last_record){window->rank, range, message->offset, line};
    if (search->count == 2 * search->wanted) drop_older_records(search);
}

/* Returns whether a partition has one. */
static bool choose_next_windows(struct last_search *search, int64_t size)
{
    bool has_window = false;
    drop_older_records(search);
    for (int32_t p = 0; p < search->reader->count; p++) {
        struct last_window *window = &search->windows[p];
        struct read_range *range = &search->reader->ranges[p];
        if (window->first_rank != INT64_MIN) window->rank_max = window->first_rank;
        window->first_rank = window->rank = INT64_MIN;
        struct last_record best = {window->rank_max, p, window->searched - 1, .line.notes = NULL};
        bool may_matter = !search->count || search->count < search->wanted || compare_last_records(&best, &search->kept[0]) > 0;
        range->to = window->searched;
        if (may_matter) window->searched -= min_i64(size, window->searched - window->lowest);
        range->from = window->searched;
        has_window |= range->from < range->to;
    }
    return has_window;
}

static void search_last_records(struct last_search *search)
{
    struct range_reader *reader = search->reader;
    struct progress *progress = progress_begin("searching %s from its end", topic_list_text(reader->list));
    int64_t size = max_i64((int64_t)search->wanted, FIRST_WINDOW_MIN);
    for (; !console_signal() && !reader->console->is_broken && choose_next_windows(search, size);
         size = min_i64(size, INT64_MAX / WINDOW_GROWTH) * WINDOW_GROWTH) {
        range_reader_start(reader);
        while (range_reader_has_more(reader)) {
            rd_kafka_message_t *message = range_reader_next(reader, CONSOLE_POLL_MS);
            if (!message) continue;
            add_to_last_records(search, message);
            reader->console->rd.message_destroy(message);
            progress_update(progress, search->lines->read_count, 0);
        }
    }
    progress_end(progress);
}

bool last_records_print(struct range_reader *reader, struct record_lines *lines, size_t count)
{
    struct last_search search = {reader, lines, count, .windows = mem_calloc((size_t)reader->count, sizeof *search.windows)};
    for (int32_t p = 0; p < reader->count; p++) {
        const struct read_range *range = &reader->ranges[p];
        search.windows[p] = (struct last_window){min_i64(range->from, range->to), range->to, range->to, INT64_MAX, INT64_MIN, INT64_MIN};
    }
    search_last_records(&search);
    drop_older_records(&search);
    bool is_whole = !console_signal() && !reader->console->is_broken; /* a search that was cut short has not found the newest */
    for (size_t i = 0; i < search.count; i++) {
        if (is_whole) record_lines_print(lines, &search.kept[i].line);
        record_line_deinit(&search.kept[i].line);
    }
    for (int32_t p = 0; p < reader->count; p++) reader->ranges[p].from = reader->ranges[p].to = search.windows[p].highest;
    mem_free(search.kept);
    mem_free(search.windows);
    return is_whole;
}
