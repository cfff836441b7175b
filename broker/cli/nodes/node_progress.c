#include "broker/cli/nodes/node_progress.h"

#include "broker/cli/command/table.h"
#include "common/checked.h"
#include "common/limits.h"
#include "common/os/terminal.h"
#include "common/str.h"

#define SECOND_US       INT64_C(1000000)
#define WARM_UP_US      (3 * SECOND_US)  /* a shorter time says too little about the speed */
#define HALF_WINDOW_US  (30 * SECOND_US) /* the speed is measured over once to twice this time */
#define LINE_GAP_MAX_US (30 * SECOND_US)

void node_progress_measure(struct node_progress *progress, const struct node_work *work, int64_t now_us)
{
    progress->latest = (struct progress_sample){now_us, work->bytes, work->replicas};
    if (!progress->has_begun) {
        progress->has_begun = true;
        progress->began_us = progress->print_from_us = now_us;
        progress->base = progress->next_base = progress->latest;
    }
    if (now_us - progress->next_base.at_us >= HALF_WINDOW_US) {
        progress->base = progress->next_base;
        progress->next_base = progress->latest;
    }
    progress->busiest_bytes = work->busiest_bytes;
    progress->replicas_total = max_i64(progress->replicas_total, work->replicas);
    progress->bytes_total = max_i64(progress->bytes_total, work->bytes);
}

int64_t node_progress_seconds_left(const struct node_progress *progress)
{
    const struct progress_sample *from = &progress->base, *to = &progress->latest;
    int64_t elapsed_us = to->at_us - from->at_us;
    if (to->replicas_left == 0) return 0;
    if (elapsed_us < WARM_UP_US) return progress->rate ? max_i64(progress->busiest_bytes / progress->rate, 1) : -1;
    int64_t left = to->bytes_left ? to->bytes_left : to->replicas_left;
    int64_t gained = (to->bytes_left ? from->bytes_left : from->replicas_left) - left;
    return gained > 0 ? max_i64(left * (elapsed_us / SECOND_US) / gained, 1) : -1;
}

static struct slice describe_time_left(const struct node_progress *progress, struct arena *arena)
{
    long long seconds = node_progress_seconds_left(progress);
    if (seconds >= 3600) return arena_printf(arena, ", about %lld h %lld min", seconds / 3600, seconds % 3600 / 60);
    if (seconds >= 120) return arena_printf(arena, ", about %lld min", seconds / 60);
    if (seconds >= 0) return arena_printf(arena, ", about %lld s", seconds);
    if (progress->latest.at_us - progress->base.at_us < HALF_WINDOW_US) return SLICE_LITERAL("");
    if (progress->latest.bytes_left == 0) return SLICE_LITERAL(", waiting for replicas to be in sync: see whether a broker is down");
    return SLICE_LITERAL(", and not gaining: raise --throttle if producers write faster, or see the active controller's log");
}

void node_progress_print(struct node_progress *progress, struct arena *arena)
{
    int64_t now_us = progress->latest.at_us;
    if (now_us < progress->print_from_us) return;
    /* Lines come more rarely as time passes: a drain may take hours. */
    progress->print_from_us = now_us + min_i64(SECOND_US + (now_us - progress->began_us) / 20, LINE_GAP_MAX_US);
    struct slice left = table_bytes(arena, progress->latest.bytes_left), total = table_bytes(arena, progress->bytes_total);
    struct slice time_left = describe_time_left(progress, arena);
    node_progress_say(progress, "progress", "  left: %lld of %lld replicas, %.*s of %.*s%.*s", (long long)progress->latest.replicas_left,
                      (long long)progress->replicas_total, SLICE_ARG(left), SLICE_ARG(total), SLICE_ARG(time_left));
}

void node_progress_say(const struct node_progress *progress, const char *event, const char *format, ...)
{
    char line[LOG_LINE_MAX];
    STR_FORMAT_ARGUMENTS(line, format);
    if (!progress->job->is_json) {
        (void)puts(line);
        (void)fflush(stdout);
        return;
    }
    struct json json = {.print = terminal_print_json};
    json_begin_object(&json, NULL);
    json_put_text(&json, "event", slice_str(event));
    json_put_number(&json, "node", progress->job->id);
    json_put_text(&json, "message", slice_str(line + strspn(line, " ")));
    if (progress->has_begun) {
        json_put_number(&json, "replicas_left", progress->latest.replicas_left);
        json_put_number(&json, "replicas_total", progress->replicas_total);
        json_put_number(&json, "bytes_left", progress->latest.bytes_left);
        json_put_number(&json, "bytes_total", progress->bytes_total);
        json_put_known(&json, "seconds_left", node_progress_seconds_left(progress));
    }
    json_end(&json);
}
