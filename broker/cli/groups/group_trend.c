/* See group_trend.h. */
#include "broker/cli/groups/group_trend.h"

#include "broker/cli/command/progress.h"
#include "common/checked.h"

#include <time.h>

#define SAMPLE_PAUSE_NS 250000000
#define WINDOW_MIN_US   2000000
#define STEADY_SHARE    0.05 /* of the write rate: a smaller difference is noise */
#define GONE_MS_MAX     1e15

void partition_pace_add(struct partition_pace *pace, int64_t now_us, int64_t position, int64_t end)
{
    if (!pace->has_begun)
        *pace = (struct partition_pace){
            .first_end = end, .first_position = position, .last_position = position, .first_us = now_us, .has_begun = true};
    if (position != pace->last_position) {
        if (pace->commits++ == 0) {
            pace->first_commit_us = now_us;
            pace->first_commit_position = position;
        }
        pace->last_commit_us = now_us;
    }
    pace->last_position = position;
    pace->last_end = end;
    pace->last_us = now_us;
}

static double records_a_second(int64_t records, int64_t us) { return us > 0 && records > 0 ? (double)records * 1e6 / (double)us : 0; }

/* A pause after the last commit counts if it is longer than those between commits. */
static double read_rate_of(const struct partition_pace *pace)
{
    if (pace->commits < 2) return records_a_second(pace->last_position - pace->first_position, pace->last_us - pace->first_us);
    int64_t span_us = pace->last_commit_us - pace->first_commit_us, usual_us = span_us / (pace->commits - 1);
    return records_a_second(pace->last_position - pace->first_commit_position,
                            max_i64(span_us, pace->last_us - pace->first_commit_us - usual_us));
}

static enum lag_direction direction_of(const struct lag_trend *trend, int64_t lag)
{
    double gain = trend->read_rate - trend->write_rate, noise = trend->write_rate * STEADY_SHARE;
    if (lag == 0) return LAG_NONE;
    if (trend->read_rate <= 0 && trend->write_rate <= 0) return LAG_STALLED;
    return gain > noise ? LAG_SHRINKS : gain < -noise ? LAG_GROWS : LAG_STEADY;
}

/* Partitions are read apart from each other, so the slowest decides when the lag is gone. One that keeps up has only the records since its
 * last commit. */
struct lag_trend lag_trend_of(const struct partition_pace *paces, size_t count)
{
    struct lag_trend trend = {0};
    int64_t total = 0;
    bool is_endless = false;
    for (const struct partition_pace *pace = paces; pace < paces + count; pace++) {
        double read = read_rate_of(pace), written = records_a_second(pace->last_end - pace->first_end, pace->last_us - pace->first_us);
        int64_t lag = max_i64(pace->last_end - pace->last_position, 0);
        bool is_behind = pace->last_position < pace->first_end;
        total += lag;
        trend.read_rate += read;
        trend.write_rate += written;
        trend.window_ms = max_i64(trend.window_ms, (pace->last_us - pace->first_us) / 1000);
        trend.stalled += is_behind && pace->commits == 0;
        if (lag == 0) continue;
        double ms = read > written * (1 + STEADY_SHARE) ? (double)lag * 1000 / (read - written) : GONE_MS_MAX;
        if (ms < GONE_MS_MAX) trend.gone_in_ms = max_i64(trend.gone_in_ms, (int64_t)ms);
        is_endless |= ms >= GONE_MS_MAX && is_behind;
    }
    trend.direction = trend.window_ms ? direction_of(&trend, total) : LAG_NOT_MEASURED;
    if (trend.direction != LAG_NONE && (trend.direction != LAG_SHRINKS || is_endless)) trend.gone_in_ms = -1;
    return trend;
}

/* Returns whether each partition that was behind has caught up, or has shown two commits. */
static bool add_lag_sample(const struct group_rows *first, const struct group_rows *now, int64_t now_us, struct partition_pace *paces)
{
    bool is_enough = true;
    for (size_t i = 0; i < first->count; i++) {
        const struct group_row *row = group_rows_find(now, first->at[i].topic, first->at[i].partition);
        if (!row || group_lag_of_row(row) == ROW_UNKNOWN) continue;
        if (first->at[i].lag_ms == 0 && first->at[i].next_record == ROW_UNKNOWN && row->end == first->at[i].end) continue; /* no record */
        partition_pace_add(&paces[i], now_us, group_position_of_row(row), row->end);
        is_enough &= paces[i].commits >= 2 || group_lag_of_row(row) == 0;
    }
    return is_enough;
}

struct lag_trend group_lag_watch(struct client *client, const struct group_description *described, const struct group_lag *lag,
                                 int64_t window_ms)
{
    if (lag->verdict == VERDICT_CAUGHT_UP) return (struct lag_trend){.direction = LAG_NONE};
    if (lag->records <= 0 || lag->verdict == VERDICT_OPEN_TRANSACTION || window_ms == 0) return (struct lag_trend){.gone_in_ms = -1};
    struct partition_pace *paces = arena_calloc(client_arena(client), lag->rows.count, sizeof *paces);
    struct progress *progress = progress_begin("watching the lag for up to %lld s", (long long)(window_ms + 999) / 1000);
    struct arena_mark mark = arena_mark(client_arena(client));
    int64_t began_us = client_now_us(client);
    for (struct group_lag now; !group_lag_load(client, described->group, NULL, &now);) {
        int64_t now_us = client_now_us(client);
        bool is_enough = add_lag_sample(&lag->rows, &now.rows, now_us, paces) || described->group->members_count == 0;
        arena_rewind(client_arena(client), mark);
        if ((now_us - began_us) / 1000 >= window_ms || (is_enough && now_us - began_us >= WINDOW_MIN_US)) break;
        (void)nanosleep(&(struct timespec){.tv_nsec = SAMPLE_PAUSE_NS}, NULL);
    }
    progress_end(progress);
    struct lag_trend trend = lag_trend_of(paces, lag->rows.count);
    /* The lag of a group that keeps up rises and falls with its load and its commits, so only a large difference is a trend. */
    bool is_noise = trend.direction == LAG_STALLED || (trend.direction == LAG_GROWS && trend.read_rate * 2 >= trend.write_rate);
    if (lag->verdict == VERDICT_KEEPING_UP && is_noise) trend.direction = LAG_STEADY;
    return trend;
}
