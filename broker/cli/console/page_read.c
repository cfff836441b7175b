/* GET /topics/NAME/records. A place is what `from` and `to` name: an offset in each partition. A cursor is a place spelled out,
 * "0:12,1:40". For a partition without a leader it may have "1:latest" or "1:@MILLISECONDS". */
#include "broker/cli/command/units.h"
#include "broker/cli/console/page_internal.h"
#include "broker/cli/console/record_json.h"
#include "broker/cli/console/record_scan.h"
#include "common/checked.h"
#include "common/str.h"

#include <ctype.h>

#define LIMIT_DEFAULT  100
#define LIMIT_MAX      1000
#define PARTITIONS_MAX 256 /* their cursor must fit into the head of a request */
#define SCAN_MS_MIN       100
#define SEARCHED_BACK_MAX 10000000
#define NOT_ALL_READ      "the scan has ended before it had read all that was asked for: go on with 'previous' as to"

/* A place in one partition. */
struct partition_place {
    int64_t offset;     /* means nothing if the partition has no leader */
    struct slice words; /* what a cursor says in that case */
};

struct read_plan {
    bool is_of_last;                   /* `from` is -N */
    struct partition_place *from, *to; /* one for each row */
};

/* ---- places ---------------------------------------------------------------------------------------------------------- */

static bool parse_page_time(struct page_job *job, struct slice text, int64_t *ms)
{
    char *time = arena_text(job->arena, text), *clock = strchr(time, ':'), *blank = clock ? strrchr(clock, ' ') : NULL;
    if (*time == '@') return str_parse_i64(slice_str(time + 1), ms);
    if (blank && isdigit((unsigned char)blank[1])) *blank = '+'; /* the "+" of a zone, as a URL reads it */
    return units_parse_time(slice_str(time), env_wall_ms(client_env(job->client)), ms);
}

static void find_time_place(struct page_job *job, struct group_rows *rows, int64_t ms, struct partition_place *places)
{
    struct slice words = arena_printf(job->arena, "@%lld", (long long)ms);
    if (rows->count > 1 || rows->at->end != ROW_UNKNOWN) (void)group_ask_offsets(job->client, rows, max_i64(ms, 0));
    for (size_t i = 0; i < rows->count; i++) {
        struct group_row *row = &rows->at[i];
        if (row->error) row->end = ROW_UNKNOWN;
        places[i] = (struct partition_place){row->found == ROW_UNKNOWN ? row->end : row->found, words};
    }
}

/* A place that is the same for all these rows. */
static bool find_common_place(struct page_job *job, struct group_rows *rows, struct slice text, struct partition_place *places)
{
    int64_t number = 0;
    bool is_latest = slice_equal_str(text, "latest");
    if (slice_equal_str(text, "earliest")) text = SLICE_LITERAL("0");
    if (is_latest || (str_parse_i64(text, &number) && number >= 0)) {
        for (size_t i = 0; i < rows->count; i++) places[i] = (struct partition_place){is_latest ? rows->at[i].end : number, text};
        return true;
    }
    if (!parse_page_time(job, text, &number)) return false;
    find_time_place(job, rows, number, places);
    return true;
}

/* A partition that the cursor does not name is newer than the cursor, so all its records come behind that place. */
static bool find_cursor_place(struct page_job *job, struct group_rows *rows, struct slice text, struct partition_place *places)
{
    for (struct slice pair, first; str_split(&text, ',', &pair);) {
        int64_t partition = 0;
        int64_t number = 0;
        if (!str_split(&pair, ':', &first) || !str_parse_i64(first, &partition) || partition < 0 || partition > INT32_MAX) return false;
        if (!slice_equal_str(pair, "latest") && !str_begins_with(pair, "@") && !(str_parse_i64(pair, &number) && number >= 0)) return false;
        struct group_row *row = group_rows_find(rows, rows->at[0].topic, (int32_t)partition);
        struct group_rows one = {.arena = rows->arena, .at = row, .count = 1};
        if (row && !find_common_place(job, &one, pair, &places[row - rows->at])) return false;
    }
    return true;
}

/* `text` is the value of the parameter `name`. Returns NULL if the job has failed. */
static struct partition_place *find_page_place(struct page_job *job, struct group_rows *rows, const char *name, struct slice text)
{
    struct partition_place *places = arena_calloc(job->arena, rows->count, sizeof *places);
    for (size_t i = 0; i < rows->count; i++) places[i].words = SLICE_LITERAL("0");
    if (find_cursor_place(job, rows, text, places) || find_common_place(job, rows, text, places)) return places;
    page_fail(job, HTTP_BAD_REQUEST,
              "%s must be earliest, latest, an offset, a time such as 2026-01-31T12:00:00Z, or the 'next' of a response, not '%.*s'; "
              "from=-N gives the newest N records, up to %d",
              name, SLICE_ARG(text), LIMIT_MAX);
    return NULL;
}

/* ---- what to scan -------------------------------------------------------------------------------------------------- */

static bool choose_read_partitions(struct page_job *job, struct group_rows *rows)
{
    int64_t partition = -1;
    if (!page_number(job, "partition", 0, (int64_t)rows->count - 1, &partition)) return false;
    if (partition >= 0) page_keep_partition(rows, (size_t)partition);
    if (rows->count <= PARTITIONS_MAX) return true;
    return page_fail(job, HTTP_BAD_REQUEST, "the topic has %zu partitions, and one request reads at most %d: choose one with partition=N",
                     rows->count, PARTITIONS_MAX);
}

static const char *why_unread(const struct group_row *row, const char *otherwise)
{
    return row->error == KAFKA_UNSUPPORTED_COMPRESSION_TYPE ? "the leader cannot search by time, because " SNAPPY_MISSING : otherwise;
}

static void fit_range_to_log(struct scan_range *range)
{
    const struct group_row *row = range->row;
    if (row->end == ROW_UNKNOWN) {
        range->to = range->from = 0;
        (void)snprintf(range->trouble, sizeof range->trouble, "%s", why_unread(row, "it has no leader that answers"));
        return;
    }
    range->from = min_i64(max_i64(range->from, row->start), row->end);
    range->to = min_i64(max_i64(range->to, range->from), row->end);
}

static bool plan_record_scan(struct page_job *job, struct group_rows *rows, struct record_scan *scan, struct read_plan *plan)
{
    int64_t back = 0, markers = 0, backward = 0;
    if (!page_number(job, "markers", 0, 1, &markers) || !page_number(job, "backward", 0, 1, &backward)) return false;
    scan->wants_markers = markers && !scan->matches;
    int64_t back_max = scan->matches ? SEARCHED_BACK_MAX : LIMIT_MAX;
    struct slice from = page_parameter(job, "from");
    struct slice to = page_parameter(job, "to");
    plan->is_of_last = str_parse_i64(from, &back) && back < 0 && back >= -back_max;
    int64_t limit = plan->is_of_last ? min_i64(-back, LIMIT_MAX) : LIMIT_DEFAULT;
    if (!page_number(job, "limit", 1, LIMIT_MAX, &limit)) return false;
    plan->to = find_page_place(job, rows, "to", to.p ? to : SLICE_LITERAL("latest"));
    if (plan->to) plan->from = find_page_place(job, rows, "from", from.p && !plan->is_of_last ? from : SLICE_LITERAL("earliest"));
    if (!plan->from) return false;
    scan->picks.limit = (size_t)(plan->is_of_last ? min_i64(limit, -back) : limit);
    scan->picks.wants_newest = plan->is_of_last || backward;
    scan->range_count = rows->count;
    scan->ranges = arena_calloc(job->arena, rows->count, sizeof *scan->ranges);
    bool is_any_led = false;
    for (size_t i = 0; i < rows->count; i++) {
        const struct group_row *row = &rows->at[i];
        struct scan_range *range = &scan->ranges[i];
        *range = (struct scan_range){.row = row, .from = plan->from[i].offset, .to = min_i64(plan->to[i].offset, row->end)};
        if (plan->is_of_last && scan->matches) range->from = range->to + back; /* N records may lie further back than N offsets */
        range->is_unread = row->end == ROW_UNKNOWN && !slice_equal_str(plan->to[i].words, "0");
        fit_range_to_log(range);
        is_any_led |= row->end != ROW_UNKNOWN;
    }
    if (is_any_led) return true;
    return page_fail(job, HTTP_UNAVAILABLE, "%s",
                     why_unread(rows->at, "no leader of these partitions answers: /cluster says what is wrong"));
}

/* ---- the answer ---------------------------------------------------------------------------------------------------- */

/* A partition without a leader keeps the place at which the scan was to begin. */
static struct slice spell_cursor(struct page_job *job, const struct record_scan *scan, const struct read_plan *plan, bool is_next)
{
    LOCAL_WRITER(cursor, 0);
    for (size_t i = 0; i < scan->range_count; i++) {
        const struct scan_range *range = &scan->ranges[i];
        struct slice place = (scan->picks.wants_newest ? plan->to : plan->from)[i].words;
        if (range->row->end != ROW_UNKNOWN) place = arena_printf(job->arena, "%lld", (long long)(is_next ? range->to : range->from));
        writer_bytes(&cursor, arena_printf(job->arena, "%s%d:%.*s", i ? "," : "", range->row->partition, SLICE_ARG(place)));
    }
    return arena_copy(job->arena, writer_slice(&cursor));
}

static void put_scan_cursors(struct page_job *job, const struct record_scan *scan, const struct read_plan *plan)
{
    int64_t older = 0, remaining = 0, covered = 0, covered_records = 0;
    bool is_backward = scan->picks.wants_newest && !plan->is_of_last;
    bool has_unread = false;
    for (size_t i = 0; i < scan->range_count; i++) {
        const struct scan_range *range = &scan->ranges[i];
        has_unread |= range->is_unread;
        if (range->row->end == ROW_UNKNOWN) continue;
        covered = saturating_add_i64(covered, max_i64(range->to - range->from, 0));
        covered_records += range->records;
        int64_t first = max_i64(range->row->start, is_backward ? plan->from[i].offset : 0);
        older = saturating_add_i64(older, max_i64(range->from - first, 0));
        remaining = saturating_add_i64(remaining, max_i64(min_i64(plan->to[i].offset, range->row->end) - range->to, 0));
    }
    json_put_text(&job->json, "previous", older > 0 || (is_backward && has_unread) ? spell_cursor(job, scan, plan, false) : SLICE_NULL);
    json_put_text(&job->json, "next", spell_cursor(job, scan, plan, true));
    json_put_flag(&job->json, "more", remaining > 0);
    json_put_number(&job->json, "remaining", remaining);
    json_put_number(&job->json, "older", older);
    json_put_number(&job->json, "covered", covered);
    json_put_number(&job->json, "covered_records", covered_records);
    json_begin_array(&job->json, "unread");
    for (size_t i = 0; i < scan->range_count; i++)
        if (scan->ranges[i].is_unread) json_put_number(&job->json, NULL, scan->ranges[i].row->partition);
    json_end(&job->json);
}

/* What limits the worth of a search. */
static void put_filter_doubts(struct json *json, const struct record_filter *filter)
{
    struct filter_doubts doubts = record_filter_doubts(filter);
    if (doubts.unchecked_count > 0) json_put_text(json, "unchecked", slice_str(doubts.unchecked_reason));
    if (doubts.advice) json_put_text(json, "advice", slice_str(doubts.advice));
    if (doubts.unseen_field) json_put_text(json, "unseen_field", slice_str(doubts.unseen_field));
}

static void put_scan_answer(struct page_job *job, struct record_scan *scan, struct record_form form, const struct read_plan *plan)
{
    struct json *json = &job->json;
    json_begin_object(json, NULL);
    page_put_records(job, &scan->picks, form);
    put_scan_cursors(job, scan, plan);
    json_put_number(json, "scanned", scan->scanned_records);
    if (job->filter) put_filter_doubts(json, job->filter);
    json_begin_array(json, "warnings");
    if (plan->is_of_last && scan->is_exhausted) json_put_text(json, NULL, SLICE_LITERAL(NOT_ALL_READ));
    for (size_t i = 0; i < scan->range_count; i++)
        if (*scan->ranges[i].trouble)
            json_put_text(json, NULL,
                          arena_printf(job->arena, "partition %d: %s", scan->ranges[i].row->partition, scan->ranges[i].trouble));
    json_end(json);
    json_end(json);
}

static bool pick_passes_filter(void *user, const struct scan_pick *candidate)
{
    struct page_job *job = user;
    page_read_pick(job, candidate);
    return record_filter_matches(job->filter, job->reader);
}

/* A parameter that needs decoding implies it. */
static bool read_record_form(struct page_job *job, struct record_form *form)
{
    bool names_decoder = false;
    for (enum part_side side = PART_KEY; side < PART_SIDES; side++)
        names_decoder |= page_part_parameter(job, side, "decoder") || page_part_parameter(job, side, "subject");
    int64_t decodes = names_decoder || page_parameter(job, "filter").p || slice_equal_str(page_parameter(job, "in"), "auto"), defaults = 0;
    if (!page_number(job, "decode", 0, 1, &decodes) || !page_number(job, "defaults", 0, 1, &defaults)) return false;
    *form = (struct record_form){.is_decoded = decodes, .has_defaults = defaults, .has_times = names_decoder};
    return page_make_reader(job, decodes);
}

void page_read_records(struct page_job *job)
{
    struct group_rows rows;
    struct record_form form;
    int64_t time_ms = PAGE_WORK_MS;
    struct read_plan plan = {0};
    if (!page_load_topic(job, &rows) || !choose_read_partitions(job, &rows) || !read_record_form(job, &form) || !page_make_filter(job) ||
        !page_number(job, "scan_ms", SCAN_MS_MIN, PAGE_WORK_MS, &time_ms))
        return;
    group_measure_logs(job->client, &rows);
    struct record_scan scan = {
        .client = job->client, .memory_bytes = job->order.memory_bytes, .matches = job->filter ? pick_passes_filter : NULL, .user = job};
    if (!plan_record_scan(job, &rows, &scan, &plan)) return;
    record_scan_run(&scan, time_ms);
    if (scan.is_denied)
        page_lacks_right(job, "Read the topic", rows.at[0].topic);
    else
        put_scan_answer(job, &scan, form, &plan);
    record_picks_deinit(&scan.picks);
}
