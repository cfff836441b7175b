/* GET /groups and /groups/NAME. */
#include "broker/cli/command/list_gaps.h"
#include "broker/cli/console/page_internal.h"
#include "broker/client/views/group_lag.h"

struct page_group {
    const struct group_listing *listing;
    const struct describe_groups_response_groups *described; /* NULL: not known */
    struct group_lag lag;
};

static struct lag_budget begin_page_budget(struct page_job *job)
{
    return (struct lag_budget){.until_us = client_now_us(job->client) + (int64_t)PAGE_WORK_MS * 1000};
}

/* Groups that come after the end of the budget are listed without numbers. */
static struct page_group measure_page_group(struct page_job *job, const struct group_listing *listing, struct lag_budget *budget)
{
    struct page_group group = {.listing = listing, .lag = {.records = ROW_UNKNOWN, .oldest_ms = ROW_UNKNOWN}};
    struct group_description described;
    if (client_now_us(job->client) > budget->until_us || group_describe_any(job->client, listing->group, &described)) return group;
    group.described = described.group;
    if (!group_lag_load(job->client, described.group, NULL, &group.lag)) group_lag_judge(job->client, &group.lag, budget);
    return group;
}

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
    put_page_lag(json, group_lag_total(&group->lag), group->lag.oldest_ms);
    json_put_text(json, "verdict", lag_verdict_name(group->lag.verdict));
    if (group->lag.uncommitted) json_put_number(json, "uncommitted_partitions", (int64_t)group->lag.uncommitted);
    json_begin_array(json, "topics");
    for (size_t i = 0; i < group->lag.rows.count; i = group_rows_topic_end(&group->lag.rows, i))
        json_put_text(json, NULL, group->lag.rows.at[i].topic);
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
        put_page_lag(json, group_lag_of_row(row), row->lag_ms);
        json_put_text(json, "member", row->owner ? row->owner->member_id : SLICE_NULL);
        json_end(json);
    }
    json_end(json);
}

static void answer_one_group(struct page_job *job, const struct group_listing *listing)
{
    struct lag_budget budget = begin_page_budget(job);
    struct page_group group = measure_page_group(job, listing, &budget);
    json_begin_object(&job->json, NULL);
    put_group_summary(&job->json, &group);
    put_page_offsets(job, &group.lag.rows);
    put_page_members(job, group.described);
    json_put_flag(&job->json, "complete", group.described && page_has_room());
    json_end(&job->json);
}

static void answer_all_groups(struct page_job *job, const struct group_listing *listings, size_t count, bool is_complete)
{
    struct json *json = &job->json;
    struct lag_budget budget = begin_page_budget(job);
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
    if (is_complete && (slice_is_null(name) || at == count))
        is_complete = !list_gaps_lacks_coordinator(job->client, COORDINATORS_OF_GROUPS);
    if (slice_is_null(name))
        answer_all_groups(job, listings, count, is_complete);
    else if (at < count)
        answer_one_group(job, &listings[at]);
    else if (is_complete)
        page_fail(job, HTTP_NOT_FOUND, "there is no group '%.*s': /groups lists them", SLICE_ARG(name));
    else
        page_fail(job, HTTP_UNAVAILABLE, "the group was not found, but not every coordinator answers: /cluster says what is wrong");
}
