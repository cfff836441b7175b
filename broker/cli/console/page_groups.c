/* GET /groups and /groups/NAME. The lag in seconds is the age of the oldest record that a group has not committed. */
#include "broker/cli/console/page_internal.h"
#include "broker/client/views/diagnosis.h"
#include "common/checked.h"

#define LAGGARDS_MS       300                /* the overview is asked for often */
#define FETCHED_BYTES_MAX ((size_t)64 << 20) /* for the ages of records: each costs a batch */

/* What is left for one request. Groups that come after its end are listed without numbers. */
struct group_budget {
    int64_t until_ms;
    size_t fetched_bytes;
};
struct page_group {
    const struct group_listing *listing;
    const struct describe_groups_response_groups *described; /* NULL: not known */
    struct group_rows rows;
    size_t uncommitted;  /* assigned partitions without an offset */
    int64_t lag, lag_ms; /* the sum and the greatest of the rows; ROW_UNKNOWN */
};

/* ---- measuring ----------------------------------------------------------------------------------------------------- */

/* Records that retention has deleted cannot be read any more, so they do not count. A member that has committed nothing may hang in its
 * first record, so all records count. */
static int64_t unread_records(const struct group_row *row)
{
    if ((row->committed == ROW_UNKNOWN && !row->owner) || row->end == ROW_UNKNOWN) return ROW_UNKNOWN;
    return max_i64(0, row->end - max_i64(row->committed, row->start));
}

static void add_assigned_rows(struct page_job *job, struct page_group *group)
{
    if (!group->described || !group_has_readers(group->described->protocol_type)) return;
    for (int32_t m = 0; m < group->described->members_count; m++) {
        const struct describe_groups_response_members *member = &group->described->members[m];
        const struct consumer_protocol_assignment *assignment = group_parse_assignment(job->client, member->member_assignment);
        for (int32_t t = 0; assignment && t < assignment->assigned_partitions_count; t++) {
            const struct consumer_protocol_assignment_assigned_partitions *of = &assignment->assigned_partitions[t];
            for (int32_t p = 0; p < of->partitions_count; p++) group_rows_add(&group->rows, of->topic, of->partitions[p])->owner = member;
        }
    }
}

/* One partition that cannot be measured makes the sum unknown: a smaller number would look like good news. */
static int64_t measure_group_lag(struct page_job *job, struct page_group *group)
{
    int64_t lag = ROW_UNKNOWN;
    bool is_share = group->described && group_is_share(group->described);
    if ((is_share ? group_fetch_share_offsets : group_fetch_offsets)(job->client, group->listing->group, &group->rows)) return ROW_UNKNOWN;
    add_assigned_rows(job, group);
    group_rows_sort(&group->rows);
    if (group_find_leaders(job->client, &group->rows)) return ROW_UNKNOWN;
    page_measure_logs(job, &group->rows);
    for (size_t i = 0; i < group->rows.count; i++) {
        const struct group_row *row = &group->rows.at[i];
        if (row->leader == LEADER_ABSENT) continue;
        group->uncommitted += row->committed == ROW_UNKNOWN;
        if (row->end == ROW_UNKNOWN) return ROW_UNKNOWN;
        lag = saturating_add_i64(max_i64(lag, 0), unread_records(row));
    }
    return lag;
}

static int64_t measure_row_age(struct page_job *job, struct group_row row, struct group_budget *budget)
{
    if (page_now_ms(job) > budget->until_ms || budget->fetched_bytes > FETCHED_BYTES_MAX) return ROW_UNKNOWN;
    struct arena_mark mark = arena_mark(job->arena);
    row.committed = max_i64(row.committed, row.start);
    int64_t age_ms = group_ask_lag_ms(job->client, &row);
    budget->fetched_bytes += job->arena->used - mark.used;
    arena_rewind(job->arena, mark);
    return age_ms;
}

static struct page_group measure_page_group(struct page_job *job, const struct group_listing *listing, struct group_budget *budget)
{
    struct page_group group = {.listing = listing, .rows = {.arena = job->arena}, .lag = ROW_UNKNOWN, .lag_ms = ROW_UNKNOWN};
    struct group_description described;
    if (page_now_ms(job) > budget->until_ms || group_describe_any(job->client, listing->group, &described)) return group;
    group.described = described.group;
    group.lag = measure_group_lag(job, &group);
    bool is_known = group.lag != ROW_UNKNOWN;
    for (size_t i = 0; i < group.rows.count; i++) {
        struct group_row *row = &group.rows.at[i];
        if (unread_records(row) == ROW_UNKNOWN) continue;
        row->lag_ms = unread_records(row) ? measure_row_age(job, *row, budget) : 0;
        is_known &= row->lag_ms != ROW_UNKNOWN;
        group.lag_ms = max_i64(group.lag_ms, row->lag_ms);
    }
    if (!is_known) group.lag_ms = ROW_UNKNOWN;
    return group;
}

struct page_laggards page_find_laggards(struct page_job *job, int64_t lag_max)
{
    struct page_laggards laggards = {0};
    struct group_listing *listings = NULL;
    size_t count = 0;
    (void)group_list(job->client, &listings, &count);
    int64_t until_ms = page_now_ms(job) + LAGGARDS_MS;
    for (size_t i = 0; i < count && page_now_ms(job) <= until_ms; i++) {
        if (slice_equal_str(listings[i].type, "share")) continue; /* its offsets are on other brokers, which may be down */
        struct arena_mark mark = arena_mark(job->arena);
        struct page_group group = {.listing = &listings[i], .rows = {.arena = job->arena}};
        struct group_description described;
        if (!group_describe_any(job->client, listings[i].group, &described)) group.described = described.group;
        int64_t lag = measure_group_lag(job, &group);
        const char *text = group.described && !laggards.rebalancing ? diagnose_rebalances(job->client, group.described) : NULL;
        if (text) laggards.rebalancing_group = listings[i].group;
        if (text)
            laggards.rebalancing = ARENA_TEXT(job->arena, "Group %.*s %s.", SLICE_ARG(listings[i].group), text);
        else
            arena_rewind(job->arena, mark);
        laggards.count += lag > lag_max;
        if (lag <= laggards.worst_lag) continue;
        laggards.worst = listings[i].group;
        laggards.worst_lag = lag;
        laggards.worst_uncommitted = group.uncommitted;
    }
    return laggards;
}

/* ---- answering ----------------------------------------------------------------------------------------------------- */

static void put_page_lag(struct json *json, int64_t lag, int64_t lag_ms)
{
    json_put_known(json, "lag", lag);
    json_put_known(json, "lag_seconds", lag_ms < 0 ? ROW_UNKNOWN : lag_ms / 1000);
}

static void put_group_summary(struct json *json, const struct page_group *group)
{
    json_put_text(json, "name", group->listing->group);
    json_put_text(json, "state", group->listing->state);
    json_put_text(json, "type", group->listing->type);
    json_put_known(json, "member_count", group->described ? group->described->members_count : ROW_UNKNOWN);
    put_page_lag(json, group->lag, group->lag_ms);
    if (group->uncommitted) json_put_number(json, "uncommitted_partitions", (int64_t)group->uncommitted);
    json_begin_array(json, "topics");
    for (size_t i = 0; i < group->rows.count; i = group_rows_topic_end(&group->rows, i)) json_put_text(json, NULL, group->rows.at[i].topic);
    json_end(json);
}

static void put_page_members(struct page_job *job, const struct describe_groups_response_groups *group)
{
    struct json *json = &job->json;
    json_begin_array(json, "members");
    for (int32_t i = 0; group && i < group->members_count && page_has_room(); i++) {
        json_begin_object(json, NULL);
        json_put_text(json, "id", group->members[i].member_id);
        json_put_text(json, "client_id", group->members[i].client_id);
        json_put_text(json, "host", group->members[i].client_host);
        json_end(json);
    }
    json_end(json);
}

static void put_page_offsets(struct page_job *job, const struct group_rows *rows)
{
    struct json *json = &job->json;
    json_begin_array(json, "partitions");
    for (size_t i = 0; i < rows->count && page_has_room(); i++) {
        const struct group_row *row = &rows->at[i];
        json_begin_object(json, NULL);
        json_put_text(json, "topic", row->topic);
        json_put_number(json, "partition", row->partition);
        json_put_known(json, "committed_offset", row->committed);
        json_put_known(json, "end_offset", row->end);
        put_page_lag(json, unread_records(row), row->lag_ms);
        json_put_text(json, "member", row->owner ? row->owner->member_id : SLICE_NULL);
        json_end(json);
    }
    json_end(json);
}

static void answer_one_group(struct page_job *job, const struct group_listing *listing)
{
    struct group_budget budget = {.until_ms = page_now_ms(job) + PAGE_WORK_MS};
    struct page_group group = measure_page_group(job, listing, &budget);
    json_begin_object(&job->json, NULL);
    put_group_summary(&job->json, &group);
    put_page_offsets(job, &group.rows);
    put_page_members(job, group.described);
    json_put_flag(&job->json, "complete", group.described && page_has_room());
    json_end(&job->json);
}

static void answer_all_groups(struct page_job *job, const struct group_listing *listings, size_t count, bool is_complete)
{
    struct json *json = &job->json;
    struct group_budget budget = {.until_ms = page_now_ms(job) + PAGE_WORK_MS};
    json_begin_object(json, NULL);
    json_begin_array(json, "groups");
    for (size_t i = 0; i < count && page_has_room(); i++) {
        struct arena_mark mark = arena_mark(job->arena);
        struct page_group group = measure_page_group(job, &listings[i], &budget);
        is_complete &= group.described != NULL;
        json_begin_object(json, NULL);
        put_group_summary(json, &group);
        json_end(json);
        arena_rewind(job->arena, mark);
    }
    json_end(json);
    json_put_flag(json, "complete", is_complete && page_has_room());
    json_end(json);
}

/* A single group is looked up in the list, too: asking for its coordinator would create the offsets topic in a new cluster. */
void page_groups(struct page_job *job)
{
    struct slice name = page_parameter(job, "name");
    struct group_listing *listings = NULL;
    size_t count = 0, at = 0;
    if (!page_connect(job, PAGE_QUESTION_MS)) return;
    bool is_complete = group_list(job->client, &listings, &count) && !job->lacks_brokers;
    while (at < count && !slice_equal(listings[at].group, name)) at++;
    if (slice_is_null(name))
        answer_all_groups(job, listings, count, is_complete);
    else if (at < count)
        answer_one_group(job, &listings[at]);
    else if (is_complete)
        page_fail(job, HTTP_NOT_FOUND, "there is no group '%.*s': /groups lists them", SLICE_ARG(name));
    else
        page_fail(job, HTTP_UNAVAILABLE, "the group was not found, but not every coordinator answers: /cluster says what is wrong");
}
