/* See group_lag.h. */
#include "broker/client/views/group_lag.h"

#include "common/checked.h"
#include "proto/codec_build.h"

/* ---- offsets ---- */

/* Records before the log's start are gone, and a group without an offset may have to read all the others. */
int64_t group_position_of_row(const struct group_row *row)
{
    if (row->end == ROW_UNKNOWN) return ROW_UNKNOWN;
    int64_t first = max_i64(row->committed, row->start);
    return row->share_lag == ROW_UNKNOWN ? first : max_i64(row->end - row->share_lag, first);
}

int64_t group_lag_of_row(const struct group_row *row)
{
    return row->end == ROW_UNKNOWN ? ROW_UNKNOWN : max_i64(row->end - group_position_of_row(row), 0);
}

static void keep_rows_of_topic(struct group_rows *rows, const char *topic)
{
    size_t kept = 0;
    for (size_t i = 0; i < rows->count; i++)
        if (slice_equal_str(rows->at[i].topic, topic)) rows->at[kept++] = rows->at[i];
    rows->count = kept;
}

int16_t group_lag_load(struct client *client, const struct describe_groups_response_groups *group, const char *topic, struct group_lag *lag)
{
    struct group_rows *rows = &lag->rows;
    *lag = (struct group_lag){
        .rows = {.arena = client_arena(client)}, .records = ROW_UNKNOWN, .oldest_ms = ROW_UNKNOWN, .has_members = group->members_count > 0};
    int16_t error = (group_is_share(group) ? group_fetch_share_offsets : group_fetch_offsets)(client, group->group_id, rows);
    if (error) return error;
    group_add_assigned(client, group, rows);
    if (topic) keep_rows_of_topic(rows, topic);
    group_rows_sort(rows);
    if (!group_find_leaders(client, rows)) group_measure_logs(client, rows);
    for (size_t i = 0; i < rows->count; i++) {
        int64_t records = group_lag_of_row(&rows->at[i]);
        if (records != ROW_UNKNOWN) lag->records = saturating_add_i64(max_i64(lag->records, 0), records);
        lag->unknown += records == ROW_UNKNOWN;
        lag->uncommitted += rows->at[i].committed == ROW_UNKNOWN;
        if (records == ROW_UNKNOWN || rows->at[i].committed == ROW_UNKNOWN) continue;
        lag->beyond_end += rows->at[i].committed > rows->at[i].end;
        lag->deleted = saturating_add_i64(lag->deleted, max_i64(rows->at[i].start - rows->at[i].committed, 0));
    }
    return KAFKA_NONE;
}

/* ---- the brokers' history ---- */

int64_t history_value_at(const struct api_versions_response_skiff_history *series, int64_t minute)
{
    int64_t value = HISTORY_UNKNOWN;
    for (int32_t i = 0; i < series->points_count && series->points[i].minute <= minute; i++) value = series->points[i].value;
    return value;
}

/* The history of one topic on one broker. */
struct leader_history {
    struct leader_history *next;
    int32_t leader;
    struct slice topic;
    struct api_versions_response *response; /* NULL: it has not answered */
};

/* The end offsets of the row's partition, or NULL. `known` has the responses about the topic of the last row. */
static const struct api_versions_response_skiff_history *find_end_history(struct client *client, const struct group_row *row,
                                                                          struct leader_history **known)
{
    if (*known && !slice_equal((*known)->topic, row->topic)) *known = NULL;
    struct leader_history *history = *known;
    while (history && history->leader != row->leader) history = history->next;
    if (!history) {
        history = arena_alloc(client_arena(client), sizeof *history);
        *history = (struct leader_history){.next = *known, .leader = row->leader, .topic = row->topic};
        *known = history;
        (void)admin_read_history(client, row->leader, HISTORY_OF_TOPIC, row->topic, &history->response);
    }
    if (!history->response) return NULL;
    CODEC_EACH (series, history->response, skiff_history)
        if (series->kind == HISTORY_END_OFFSET && series->partition == row->partition) return series;
    return NULL;
}

struct written_ago history_written_ago(const struct api_versions_response_skiff_history *ends, int64_t offset, int64_t now_ms)
{
    struct written_ago ago = {0, INT64_MAX};
    for (int64_t back = 0; ends && back < HISTORY_MINUTES && ago.most_ms == INT64_MAX; back++) {
        int64_t minute = now_ms / HISTORY_MINUTE_MS - back, end = history_value_at(ends, minute);
        if (end != HISTORY_UNKNOWN) *(end > offset ? &ago.least_ms : &ago.most_ms) = now_ms - minute * HISTORY_MINUTE_MS;
    }
    return ago;
}

/* ---- the verdict ---- */

/* Sets `lag_ms`, and returns how long the row's next record has waited, or ROW_UNKNOWN. Producers choose the timestamps, so the history
 * corrects the age in both directions. Without a fetch it alone can show a long wait, for more than the one offset of a marker. */
static int64_t measure_row_wait(struct client *client, struct group_row *row, struct leader_history **known,
                                const struct lag_budget *budget, bool skips_recent)
{
    if (client_now_us(client) > budget->until_us) return ROW_UNKNOWN;
    const struct api_versions_response_skiff_history *ends = find_end_history(client, row, known);
    int64_t now_ms = env_wall_ms(client_env(client)), position = max_i64(row->committed, row->start);
    if (skips_recent && history_written_ago(ends, position, now_ms).most_ms < LAG_BEHIND_MS) return 0;
    struct arena_mark mark = arena_mark(client_arena(client));
    group_find_next_record(client, row);
    arena_rewind(client_arena(client), mark);
    if (row->lag_ms == ROW_UNKNOWN) {
        int64_t least_ms = history_written_ago(ends, position + 1, now_ms).least_ms;
        return least_ms >= LAG_BEHIND_MS ? least_ms : ROW_UNKNOWN;
    }
    if (row->next_record == ROW_UNKNOWN) return 0;
    struct written_ago ago = history_written_ago(ends, row->next_record, now_ms);
    return min_i64(max_i64(row->lag_ms, ago.least_ms), ago.most_ms);
}

struct lag_evidence {
    bool is_partial, has_records, has_open_transaction;
};

static enum lag_verdict verdict_of(const struct group_lag *lag, struct lag_evidence seen)
{
    if (lag->waited_ms >= LAG_BEHIND_MS) return VERDICT_BEHIND;
    bool is_far = lag->records > LAG_RECORDS_MAX, may_keep_up = lag->has_members && lag->waited_ms < LAG_KEEP_UP_MS;
    if (seen.is_partial) return is_far && (!may_keep_up || lag->uncommitted) ? VERDICT_BEHIND : VERDICT_UNKNOWN;
    /* No broker knows whether the group reads only committed records. Either way so many are a problem. */
    if (!seen.has_records && seen.has_open_transaction) return is_far ? VERDICT_BEHIND : VERDICT_OPEN_TRANSACTION;
    if (!seen.has_records) return lag->beyond_end || lag->unlisted ? VERDICT_UNKNOWN : VERDICT_CAUGHT_UP;
    return may_keep_up ? VERDICT_KEEPING_UP : is_far ? VERDICT_BEHIND : VERDICT_LAGGING;
}

/* Without members nothing shows which partitions a group reads. So those without an offset add no lag, but may hold unread records. */
static size_t count_unlisted_partitions(struct client *client, const struct group_rows *rows)
{
    struct group_rows others = group_find_other_partitions(client, rows);
    size_t count = 0;
    group_measure_logs(client, &others);
    for (size_t i = 0; i < others.count; i++) count += group_lag_of_row(&others.at[i]) != 0;
    return count;
}

void group_lag_judge(struct client *client, struct group_lag *lag, const struct lag_budget *budget)
{
    struct lag_evidence seen = {.is_partial = lag->rows.count == 0};
    struct leader_history *known = NULL;
    bool skips_recent = budget->seeks_only_behind && lag->records <= LAG_RECORDS_MAX;
    lag->oldest_ms = lag->rows.count ? 0 : ROW_UNKNOWN;
    for (size_t i = 0; i < lag->rows.count; i++) {
        struct group_row *row = &lag->rows.at[i];
        int64_t records = group_lag_of_row(row);
        if (records == 0) row->lag_ms = 0;
        int64_t waited_ms = records > 0 ? measure_row_wait(client, row, &known, budget, skips_recent) : records;
        /* A member that has committed nothing may have begun at the end, and then these records do not wait for it. */
        if (row->committed == ROW_UNKNOWN && row->next_record != ROW_UNKNOWN) waited_ms = ROW_UNKNOWN;
        if (row->committed != ROW_UNKNOWN) lag->waited_ms = max_i64(lag->waited_ms, waited_ms);
        lag->oldest_ms = row->lag_ms == ROW_UNKNOWN || lag->oldest_ms == ROW_UNKNOWN ? ROW_UNKNOWN : max_i64(lag->oldest_ms, row->lag_ms);
        lag->unjudged += waited_ms == ROW_UNKNOWN;
        seen.is_partial |= waited_ms == ROW_UNKNOWN || row->lag_ms == ROW_UNKNOWN;
        seen.has_records |= row->next_record != ROW_UNKNOWN;
        seen.has_open_transaction |= row->is_at_open_transaction;
    }
    if (!lag->has_members && !budget->seeks_only_behind) lag->unlisted = count_unlisted_partitions(client, &lag->rows);
    lag->verdict = verdict_of(lag, seen);
}

struct slice lag_verdict_name(enum lag_verdict verdict)
{
    static const char *const NAMES[] = {[VERDICT_UNKNOWN] = NULL,
                                        [VERDICT_CAUGHT_UP] = "caught-up",
                                        [VERDICT_OPEN_TRANSACTION] = "open-transaction",
                                        [VERDICT_KEEPING_UP] = "keeping-up",
                                        [VERDICT_LAGGING] = "lagging",
                                        [VERDICT_BEHIND] = "behind"};
    return slice_str(NAMES[verdict]);
}
