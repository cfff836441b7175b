/* See group_lag.h. */
#include "broker/client/views/group_lag.h"

#include "common/checked.h"
#include "common/str.h"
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

enum kafka_error group_lag_load(struct client *client, const struct describe_groups_response_groups *group, const char *topic,
                                struct group_lag *lag)
{
    struct group_rows *rows = &lag->rows;
    *lag = (struct group_lag){
        .rows = {.arena = client_arena(client)}, .records = ROW_UNKNOWN, .oldest_ms = ROW_UNKNOWN, .has_members = group->members_count > 0};
    if (group_is_share(group)) lag->share_group = group->group_id;
    enum kafka_error error = (group_is_share(group) ? group_fetch_share_offsets : group_fetch_offsets)(client, group->group_id, rows);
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

void group_lag_leave_out_overdue(struct group_lag *lag)
{
    for (struct group_row *row = lag->rows.at; row < lag->rows.at + lag->rows.count; row++) {
        if (!row->is_overdue || group_lag_of_row(row) == ROW_UNKNOWN) continue;
        lag->records -= group_lag_of_row(row);
        row->committed = row->end;
    }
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

/* ---- share groups ---- */

/* A share group's isolation level is a setting on the brokers. It matters only if the first search has passed over something. */
static void heed_share_isolation(struct client *client, struct slice group, struct group_row *row)
{
    struct slice level;
    struct group_row all = *row;
    if (row->lag_ms == ROW_UNKNOWN || row->next_record == max_i64(row->committed, row->start)) return;
    enum kafka_error error = admin_read_setting(client, row->leader, CONFIG_RESOURCE_GROUP, group, "share.isolation.level", &level);
    if (slice_equal_str(level, "read_committed")) return;
    all.reads_uncommitted = true;
    all.lag_ms = all.next_record = ROW_UNKNOWN;
    group_find_next_record(client, &all);
    if (error && all.next_record != row->next_record) all.lag_ms = all.next_record = ROW_UNKNOWN;
    *row = all;
}

/* A delayed record waits only from when it is due. Returns what is left of `waited_ms`, or ROW_UNKNOWN. */
static int64_t heed_share_delay(struct client *client, const struct group_row *row, int64_t waited_ms)
{
    struct describe_configs_response_results *settings;
    int64_t delay_ms = 0;
    struct arena_mark mark = arena_mark(client_arena(client));
    if (admin_topic_configs(client, row->leader, row->topic, &settings)) return ROW_UNKNOWN;
    bool heeds_headers = slice_equal_str(admin_setting_value(settings, "share.delay.headers.enable"), "true");
    bool has_delay = str_parse_i64(admin_setting_value(settings, "share.delay.ms"), &delay_ms) && delay_ms > 0;
    arena_rewind(client_arena(client), mark);
    if (!heeds_headers && !has_delay) return waited_ms;
    if (row->lag_ms == ROW_UNKNOWN) return ROW_UNKNOWN;
    int64_t overdue_ms = has_delay ? row->lag_ms - delay_ms : waited_ms;
    if (heeds_headers && row->header_due_ms != ROW_UNKNOWN) overdue_ms = env_wall_ms(client_env(client)) - row->header_due_ms;
    /* With headers, a later record may have been due for much longer. */
    if (heeds_headers && overdue_ms < min_i64(waited_ms, LAG_BEHIND_MS) && group_lag_of_row(row) > 1) return ROW_UNKNOWN;
    return min_i64(waited_ms, max_i64(overdue_ms, 0));
}

/* Apache Kafka, which has no history, can report a start offset whose record is long finished. */
static int64_t correct_share_wait(struct client *client, const struct group_row *row, struct leader_history **known, int64_t waited_ms)
{
    bool has_finished_some = group_position_of_row(row) > max_i64(row->committed, row->start);
    return has_finished_some && !find_end_history(client, row, known) ? ROW_UNKNOWN : heed_share_delay(client, row, waited_ms);
}

/* ---- the verdict ---- */

/* Sets `lag_ms`, and returns how long the row's next record has waited, or ROW_UNKNOWN. Producers choose the timestamps, so the history
 * corrects the age in both directions. Without a fetch it alone can show a long wait, for more than the one offset of a marker. */
static int64_t measure_row_wait(struct client *client, const struct group_lag *lag, struct group_row *row, struct leader_history **known,
                                const struct lag_budget *budget)
{
    bool skips_recent = budget->seeks_only_behind && lag->records <= LAG_RECORDS_MAX;
    if (client_now_us(client) > budget->until_us) return ROW_UNKNOWN;
    const struct api_versions_response_skiff_history *ends = find_end_history(client, row, known);
    int64_t now_ms = env_wall_ms(client_env(client)), position = max_i64(row->committed, row->start);
    if (skips_recent && history_written_ago(ends, position, now_ms).most_ms < LAG_BEHIND_MS) return 0;
    struct arena_mark mark = arena_mark(client_arena(client));
    group_find_next_record(client, row);
    if (lag->share_group.p) heed_share_isolation(client, lag->share_group, row);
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
    lag->oldest_ms = lag->rows.count ? 0 : ROW_UNKNOWN;
    for (size_t i = 0; i < lag->rows.count; i++) {
        struct group_row *row = &lag->rows.at[i];
        int64_t records = group_lag_of_row(row);
        if (records == 0) row->lag_ms = 0;
        int64_t waited_ms = records > 0 ? measure_row_wait(client, lag, row, &known, budget) : records;
        if (lag->share_group.p && waited_ms >= LAG_KEEP_UP_MS) waited_ms = correct_share_wait(client, row, &known, waited_ms);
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
