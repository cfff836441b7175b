/* GET /topics/NAME/lines: given records as the lines of `skiff consume --json`, for a download. A line is whole or left out. */
#include "broker/cli/console/page_internal.h"
#include "broker/cli/console/record_scan.h"
#include "broker/cli/reader/json_line.h"
#include "common/str.h"

#define LINE_BYTES_MAX  ((size_t)3 << 20) /* fits a response even if each byte needs an escape */
#define LINES_BYTES_MAX ((size_t)1 << 20) /* of the lines before the last one */

bool page_parse_place(struct slice text, struct record_place *place)
{
    int64_t numbers[] = {-1, -1, -1};
    struct slice word;
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers && str_split(&text, ':', &word); i++)
        if (!str_parse_i64(word, &numbers[i]) || numbers[i] < 0) return false;
    *place = (struct record_place){(int32_t)numbers[0], numbers[1], numbers[2]};
    return !text.p && numbers[0] <= INT32_MAX && place->offset >= 0;
}

unsigned page_fetch_record(struct page_job *job, const struct group_rows *rows, struct record_place place, struct record_picks *picks,
                           const char **why)
{
    const struct group_row *row = group_rows_find(rows, rows->at->topic, place.partition);
    int64_t offset = place.offset;
    *picks = (struct record_picks){.limit = 1};
    *why = "its partition has no leader that answers";
    if (row && row->end == ROW_UNKNOWN) return HTTP_UNAVAILABLE;
    *why = "there is no such record; retention or compaction may have removed it";
    if (!row || offset < row->start || offset >= row->end) return HTTP_NOT_FOUND;
    struct scan_range *range = arena_alloc(job->arena, sizeof *range);
    *range = (struct scan_range){.row = row, .from = offset, .to = offset + 1};
    struct record_scan scan = {
        .client = job->client, .ranges = range, .range_count = 1, .memory_bytes = job->order.memory_bytes, .picks = *picks};
    record_scan_run(&scan, PAGE_WORK_MS);
    *picks = scan.picks;
    if (*range->trouble) *why = range->trouble;
    if (scan.is_denied) return HTTP_FORBIDDEN;
    if (*range->trouble) return HTTP_UNAVAILABLE;
    if (picks->count == 0) return HTTP_NOT_FOUND;
    *why = "another record is at its offset now, as when a topic is deleted and created again";
    return place.checksum < 0 || place.checksum == scan_pick_checksum(picks->at) ? HTTP_OK : HTTP_NOT_FOUND;
}

/* `consume` prints no uncommitted record. With this member, `produce` leaves it out, where it would otherwise make it count. */
static void add_line_transaction(struct page_job *job, const struct scan_pick *pick, struct writer *line)
{
    line->buf->size -= strlen("}\n");
    writer_bytes(line, arena_printf(job->arena, ",\"transaction\":\"%s\"}\n", pick->transaction.state));
}

/* Returns NULL, or why there is no line. */
static const char *write_pick_line(struct page_job *job, const struct scan_pick *pick, struct writer *line)
{
    bool may_fit = pick->record.key.n + pick->record.value.n + pick->record.headers.n <= LINE_BYTES_MAX;
    if (may_fit) {
        page_read_pick(job, pick);
        json_line_write(job->reader, false, line);
        if (scan_pick_is_uncommitted(pick)) add_line_transaction(job, pick, line);
    }
    return may_fit && writer_size(line) <= LINE_BYTES_MAX ? NULL : "its line has more than 3 MiB: use skiff consume --json";
}

/* Begins the response with its first element, since only a fetch tells whether the user may read. Returns false if not. */
static bool put_record_line(struct page_job *job, const struct group_rows *rows, struct record_place place, size_t *bytes)
{
    struct json *json = &job->json;
    struct record_picks picks;
    struct writer line = {0};
    const char *why = NULL;
    unsigned status = page_fetch_record(job, rows, place, &picks, &why);
    if (status == HTTP_OK) why = write_pick_line(job, picks.at, &line);
    const char *transaction = status == HTTP_OK && scan_pick_is_uncommitted(picks.at) ? picks.at->transaction.state : NULL;
    record_picks_deinit(&picks);
    if (json->depth == 0 && status == HTTP_FORBIDDEN) return page_lacks_right(job, "Read the topic", rows->at->topic);
    if (json->depth == 0) {
        json_begin_object(json, NULL);
        json_begin_array(json, "records");
    }
    json_begin_object(json, NULL);
    json_put_number(json, "partition", place.partition);
    json_put_number(json, "offset", place.offset);
    if (transaction) json_put_text(json, "transaction", slice_str(transaction));
    json_put_text(json, why ? "error" : "line", why ? slice_str(why) : writer_slice(&line));
    json_end(json);
    *bytes += why ? 0 : writer_size(&line);
    writer_deinit(&line);
    return true;
}

static bool are_record_places(struct slice list)
{
    struct record_place place;
    bool is_good = list.n > 0;
    for (struct slice text; is_good && str_split(&list, ',', &text);) is_good = page_parse_place(text, &place);
    return is_good;
}

void page_record_lines(struct page_job *job)
{
    struct group_rows rows;
    struct slice rest = page_parameter(job, "records");
    struct slice text;
    struct record_place place;
    size_t bytes = 0;
    if (!are_record_places(rest)) page_fail(job, HTTP_BAD_REQUEST, "records must be PARTITION:OFFSET,..., not '%.*s'", SLICE_ARG(rest));
    if (job->status != HTTP_OK || !page_load_topic(job, &rows) || !page_make_reader(job, true)) return;
    group_measure_logs(job->client, &rows);
    int64_t until_ms = page_now_ms(job) + PAGE_WORK_MS;
    while (str_split(&rest, ',', &text) && page_parse_place(text, &place)) {
        if (!put_record_line(job, &rows, place, &bytes)) return;
        if (bytes > LINES_BYTES_MAX || page_now_ms(job) > until_ms) break;
    }
    json_end(&job->json);
    json_put_flag(&job->json, "complete", rest.n == 0);
    json_end(&job->json);
}
