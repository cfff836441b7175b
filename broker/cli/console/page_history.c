/* GET /history: the last hour of the cluster's traffic, of a topic's, or of a group's lag. Each broker has a part (proto/history.h), and
 * shows a user only what that user may describe. */
#include "broker/cli/console/page_internal.h"
#include "broker/client/views/group_lag.h"
#include "common/array.h"
#include "common/checked.h"
#include "proto/history.h"

#include <stdlib.h>

#define POINT_COUNT      (HISTORY_MINUTES + 1) /* the last one is the present */
#define SHORTEST_SPAN_MS 2000                  /* a broker's present value may be a second old */

struct page_history {
    struct page_job *job;
    int64_t now_ms, first_minute;
    int64_t began_ms; /* of the broker that has run longest */
    struct api_versions_response_skiff_history *series;
    size_t count;
    struct writer notes; /* elements of a JSON array */
    struct json notes_json;
};

static int64_t time_of_point(const struct page_history *history, int64_t index)
{
    return min_i64((history->first_minute + index) * HISTORY_MINUTE_MS, history->now_ms);
}

/* ---- collecting ---- */

static void note_history_gap(struct page_history *history, int32_t node, const struct api_versions_response *response)
{
    struct arena *arena = history->job->arena;
    struct slice note = SLICE_NULL;
    int64_t began_ms = response ? response->skiff_history_began_ms : 0;
    if (began_ms == 0)
        note = arena_printf(arena, "node %d %s, so its part is missing", node, response ? "keeps no history" : "does not answer");
    else if (response->skiff_history_is_partial)
        note = arena_printf(arena, "node %d has more partitions and offsets than its history holds, so some may be missing", node);
    else if (began_ms > time_of_point(history, 0) && began_ms > history->began_ms + HISTORY_MINUTE_MS)
        note = arena_printf(arena, "node %d started %lld min ago, so its part before that is missing", node,
                            (long long)(history->now_ms - began_ms) / HISTORY_MINUTE_MS);
    if (note.n) json_put_text(&history->notes_json, NULL, note);
}

/* The client knows only the brokers that answer. */
static void note_absent_brokers(struct page_history *history)
{
    struct client *client = history->job->client;
    struct describe_cluster_response *response;
    (void)admin_describe_cluster(client, CLIENT_ANY_NODE, CLIENT_BROKERS, true, &response);
    for (int32_t i = 0; response && i < response->brokers_count; i++)
        if (!client_find_node(client, response->brokers[i].broker_id)) note_history_gap(history, response->brokers[i].broker_id, NULL);
}

static void keep_history_series(struct page_history *history, const struct api_versions_response *response)
{
    size_t added = (size_t)response->skiff_history_count;
    if (response->skiff_history_began_ms) history->began_ms = min_i64(history->began_ms, response->skiff_history_began_ms);
    if (added == 0) return;
    history->series = mem_realloc(history->series, history->count + added, sizeof *history->series);
    memcpy(history->series + history->count, response->skiff_history, added * sizeof *history->series);
    history->count += added;
}

/* Returns false if the user may not see it. Only the first call makes notes, which would repeat. */
static bool collect_history(struct page_history *history, enum history_scope scope, struct slice name)
{
    struct client *client = history->job->client;
    size_t count = 0;
    bool is_first = history->began_ms == INT64_MAX;
    const struct client_node *nodes = client_nodes(client, &count);
    struct api_versions_response **responses = arena_calloc(history->job->arena, count, sizeof(void *));
    for (size_t i = 0; i < count; i++) {
        (void)admin_read_history(client, nodes[i].id, scope, name, &responses[i]);
        if (responses[i] && responses[i]->skiff_history_is_denied) return false;
        if (responses[i]) keep_history_series(history, responses[i]);
    }
    for (size_t i = 0; is_first && i < count; i++) note_history_gap(history, nodes[i].id, responses[i]);
    return true;
}

ORDER_BY_TWO(compare_history_series, api_versions_response_skiff_history, topic, partition)

static void sort_history_series(struct page_history *history)
{
    if (history->count) qsort(history->series, history->count, sizeof *history->series, compare_history_series);
}

static void collect_topics_of_group(struct page_history *history)
{
    sort_history_series(history);
    for (size_t i = 0, count = history->count; i < count; i++)
        if (i == 0 || !slice_equal(history->series[i].topic, history->series[i - 1].topic))
            (void)collect_history(history, HISTORY_OF_TOPIC, history->series[i].topic);
    sort_history_series(history);
}

/* ---- computing ---- */

/* Per second, in the time before the point. Negative: unknown. */
static double rate_at_point(const struct page_history *history, enum history_kind kind, int64_t index)
{
    int64_t minute = history->first_minute + index, sum = 0;
    int64_t from_ms = max_i64(time_of_point(history, index - 1), history->began_ms), to_ms = time_of_point(history, index);
    if (from_ms > to_ms - SHORTEST_SPAN_MS) return -1;
    for (size_t i = 0; i < history->count; i++) {
        if (history->series[i].kind != (int)kind) continue;
        int64_t before = history_value_at(&history->series[i], minute - 1), after = history_value_at(&history->series[i], minute);
        if (before != HISTORY_UNKNOWN && after != HISTORY_UNKNOWN) sum += after >= before ? after - before : after; /* it began again */
    }
    return (double)sum * 1000 / (double)(to_ms - from_ms);
}

/* The series are sorted. One partition without a known end makes the sum unknown. */
static int64_t lag_at_point(const struct page_history *history, int64_t index)
{
    int64_t lag = HISTORY_UNKNOWN, committed = HISTORY_UNKNOWN, end = HISTORY_UNKNOWN;
    for (size_t i = 0; i < history->count; i++) {
        const struct api_versions_response_skiff_history *series = &history->series[i];
        int64_t value = history_value_at(series, history->first_minute + index);
        if (series->kind == HISTORY_COMMITTED_OFFSET) committed = max_i64(committed, value);
        if (series->kind == HISTORY_END_OFFSET) end = max_i64(end, value);
        if (i + 1 < history->count && compare_history_series(series, series + 1) == 0) continue;
        if (committed != HISTORY_UNKNOWN && end == HISTORY_UNKNOWN) return HISTORY_UNKNOWN;
        if (committed != HISTORY_UNKNOWN) lag = saturating_add_i64(max_i64(lag, 0), max_i64(end - committed, 0));
        committed = end = HISTORY_UNKNOWN;
    }
    return lag;
}

/* The present is measured as on every other page. The brokers keep no log start offsets, so earlier points can count deleted records. */
static int64_t measure_present_lag(struct page_history *history, struct slice group)
{
    struct client *client = history->job->client;
    struct group_description described;
    struct group_lag lag;
    bool is_cut = false;
    struct group_listing *listings = NULL;
    size_t count = 0;
    (void)group_list(client, &listings, &count); /* asking for a coordinator would create the offsets topic in a new cluster */
    if (count == 0 || group_describe_any(client, group, &described) || group_lag_load(client, described.group, NULL, &lag))
        return HISTORY_UNKNOWN;
    for (size_t i = 0; i < lag.rows.count; i++) is_cut |= lag.rows.at[i].committed >= 0 && lag.rows.at[i].committed < lag.rows.at[i].start;
    if (is_cut)
        json_put_text(&history->notes_json, NULL, SLICE_LITERAL("unread records were deleted, and earlier points still count them"));
    return group_lag_total(&lag);
}

/* ---- answering ---- */

static void put_history_rates(const struct page_history *history, const char *key, enum history_kind kind)
{
    struct json *json = &history->job->json;
    json_begin_array(json, key);
    for (int64_t i = 0; i < POINT_COUNT; i++) {
        double rate = rate_at_point(history, kind, i);
        if (rate < 0)
            json_put_text(json, NULL, SLICE_NULL);
        else
            json_put_real(json, NULL, rate);
    }
    json_end(json);
}

static void put_history_answer(struct page_history *history, struct slice group)
{
    struct json *json = &history->job->json;
    json_begin_object(json, NULL);
    json_begin_array(json, "times");
    for (int64_t i = 0; i < POINT_COUNT; i++) json_put_number(json, NULL, time_of_point(history, i));
    json_end(json);
    if (group.p) {
        json_begin_array(json, "lag");
        for (int64_t i = 0; i < POINT_COUNT - 1; i++) json_put_known(json, NULL, lag_at_point(history, i));
        json_put_known(json, NULL, measure_present_lag(history, group));
        json_end(json);
    } else {
        put_history_rates(history, "records_in", HISTORY_RECORDS_IN);
        put_history_rates(history, "bytes_in", HISTORY_BYTES_IN);
        put_history_rates(history, "bytes_out", HISTORY_BYTES_OUT);
    }
    note_absent_brokers(history);
    json_begin_array(json, "warnings");
    json_put_members(json, writer_slice(&history->notes));
    json_end(json);
    json_end(json);
}

void page_history(struct page_job *job)
{
    struct slice topic = page_parameter(job, "topic"), group = page_parameter(job, "group");
    enum history_scope scope = group.p ? HISTORY_OF_GROUP : topic.p ? HISTORY_OF_TOPIC : HISTORY_OF_BROKER;
    if (topic.p && group.p) page_fail(job, HTTP_BAD_REQUEST, "give topic or group, not both");
    if (job->status != HTTP_OK || !page_connect(job, PAGE_QUESTION_MS)) return;
    struct page_history history = {.job = job, .now_ms = env_wall_ms(client_env(job->client)), .began_ms = INT64_MAX};
    history.first_minute = history.now_ms / HISTORY_MINUTE_MS + 1 - HISTORY_MINUTES;
    history.notes_json = (struct json){.buffer = &history.notes, .closers = "]", .depth = 1};
    if (collect_history(&history, scope, group.p ? group : topic.p ? topic : SLICE_LITERAL(""))) {
        if (group.p) collect_topics_of_group(&history);
        put_history_answer(&history, group);
    } else {
        page_fail(job, HTTP_FORBIDDEN, "this user may not Describe the %s", group.p ? "group" : topic.p ? "topic" : "cluster");
    }
    writer_deinit(&history.notes);
    mem_free(history.series);
}
