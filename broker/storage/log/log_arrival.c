/* When records arrived whose timestamps do not tell (L-ARRIVAL). Most logs have no such records, and then this file does nothing.
 *
 * An arrival mark is an empty file whose name has an offset and a time: the records from that offset on may have arrived as late as that.
 * The time lies a step ahead, so that a stream of late records renames the file only once in each step. A mark is by offset, so it
 * outlives compaction, and a follower takes it from its leader. Kafka and earlier releases ignore the file. */
#include "broker/storage/log/log_internal.h"

#include "common/array.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/str.h"

#define ARRIVAL_PREFIX "skiff-arrived-"

#define ARRIVAL_STEP_MS_MIN  200
#define ARRIVAL_STEP_MS_MAX  3600000
#define ARRIVAL_SLACK_MS_MAX 60000
#define ARRIVAL_MARKS_MAX    256 /* with so many, the newest covers further segments, which then stay longer */

int64_t plog_arrival_step_ms(int64_t retention_ms)
{
    return retention_ms < 0 ? ARRIVAL_STEP_MS_MAX : min_i64(max_i64(retention_ms / 100, ARRIVAL_STEP_MS_MIN), ARRIVAL_STEP_MS_MAX);
}

int64_t plog_arrival_slack_ms(const struct plog_config *config) { return min_i64(config->arrival_step_ms, ARRIVAL_SLACK_MS_MAX); }

int64_t plog_arrival_ms(const struct plog *log, int64_t end)
{
    int64_t until_ms = 0;
    for (uint32_t i = 0; i < log->arrival_count; i++)
        if (log->arrivals[i].from < end) until_ms = max_i64(until_ms, log->arrivals[i].until_ms);
    return until_ms;
}

int64_t plog_first_arrived_since(const struct plog *log, int64_t since_ms)
{
    int64_t first = INT64_MAX;
    for (uint32_t i = 0; log->config.arrival_step_ms > 0 && i < log->arrival_count; i++)
        if (log->arrivals[i].until_ms >= since_ms) first = min_i64(first, log->arrivals[i].from);
    return first;
}

static void path_of_arrival(const struct plog *log, struct arrival_mark mark, char path[static PATH_BYTES_MAX])
{
    (void)snprintf(path, PATH_BYTES_MAX, "%s/" ARRIVAL_PREFIX "%lld-%lld", log->directory, (long long)mark.from, (long long)mark.until_ms);
}

static void keep_arrival(struct plog *log, struct arrival_mark mark)
{
    ARRAY_GROW(log->arrivals, log->arrival_count, log->arrival_capacity, 1);
    log->arrivals[log->arrival_count++] = mark;
}

void plog_note_arrival_file(struct plog *log, const char *file_name)
{
    struct arrival_mark mark;
    if (!str_begins_with(slice_str(file_name), ARRIVAL_PREFIX) || MUTANT("restart_forgets_arrival")) return;
    struct slice rest = slice_str(file_name + strlen(ARRIVAL_PREFIX)), from;
    if (str_split(&rest, '-', &from) && str_parse_i64(from, &mark.from) && str_parse_i64(rest, &mark.until_ms)) keep_arrival(log, mark);
}

/* The directory is unsynced afterwards. So the next flush commits it, and the mark is durable with the records. */
enum err plog_write_arrival(struct plog *log, int64_t until_ms)
{
    char from[PATH_BYTES_MAX], to[PATH_BYTES_MAX];
    struct arrival_mark *newest = NULL, mark = {plog_active(log)->next_offset, until_ms};
    int64_t from_min = log->arrival_count < ARRIVAL_MARKS_MAX ? plog_active(log)->base_offset : 0;
    for (struct arrival_mark *each = log->arrivals; each < log->arrivals + log->arrival_count; each++)
        if (each->from >= (newest ? newest->from : from_min) && each->from <= mark.from) newest = each;
    if (newest) mark.from = newest->from;
    path_of_arrival(log, mark, to);
    if (newest) path_of_arrival(log, *newest, from);
    enum err err = newest ? removal_rename_other(log->shared->env, from, to) : ERR_NOT_FOUND;
    if (err == ERR_NOT_FOUND) err = file_create_empty(log->shared->env, to);
    if (err) return err;
    file_set_add_directory(&log->unsynced, log->directory);
    if (newest)
        *newest = mark;
    else
        keep_arrival(log, mark);
    return ERR_OK;
}

/* Of the marks below the first segment, the latest still counts for the records that follow. */
void plog_drop_old_arrivals(struct plog *log)
{
    char path[PATH_BYTES_MAX];
    int64_t first = log->segments[0]->base_offset, until_ms = plog_arrival_ms(log, first + 1);
    uint32_t kept = 0;
    if (!file_set_is_empty(&log->unsynced)) return; /* the latest may not be durable yet */
    for (uint32_t i = 0; i < log->arrival_count; i++) {
        struct arrival_mark mark = log->arrivals[i];
        bool is_old = mark.from <= first && mark.until_ms < until_ms;
        if (is_old) path_of_arrival(log, mark, path);
        if (!is_old || removal_unlink_other(log->shared->env, path) != ERR_OK) log->arrivals[kept++] = mark;
    }
    log->arrival_count = kept;
}
