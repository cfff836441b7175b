#include "broker/cli/console/record_json.h"

#include "broker/cli/reader/json_line.h"
#include "common/charset.h"
#include "common/checked.h"

#define RECORD_BYTES_MAX                                                                                                                   \
    ((size_t)1200 << 10) /* above the default of max.message.bytes; fits an answer even if every byte needs an escape */
#define PAGE_BYTES_MAX  ((size_t)4 << 20)   /* but always one record */
#define TIMES_BYTES_MAX   ((size_t)256 << 10) /* of one key or value; each time repeats its path */
#define HEADERS_MAX       1000
#define DECODED_BYTES_MAX ((size_t)1 << 20)

struct record_room {
    size_t bytes;
    bool is_truncated;
};

static size_t measured_bytes;

static void measure_json(struct slice bytes, bool) { measured_bytes += bytes.n; }

/* Control characters count as binary: a number in four bytes is often valid UTF-8. */
static bool is_record_text(struct slice bytes)
{
    for (size_t at = 0, size = 0; at < bytes.n; at += size) {
        uint8_t c = bytes.p[at];
        size = charset_utf8_size(bytes.p + at, bytes.n - at);
        if (size == 0 || (c < ' ' && c != '\t' && c != '\n' && c != '\r')) return false;
    }
    return true;
}

static void put_record_bytes(struct json *json, const char *key, struct slice bytes, struct record_room *room)
{
    struct slice shown = slice_make(bytes.p, min_size(bytes.n, room->bytes));
    room->bytes -= shown.n;
    room->is_truncated |= shown.n < bytes.n;
    json_line_put_bytes(json, key, shown, is_record_text(bytes));
}

static void put_key_and_value(struct json *json, struct slice key, struct slice value, struct record_room *room)
{
    put_record_bytes(json, "key", key, room);
    put_record_bytes(json, "value", value, room);
}

static void put_part_schema(struct json *json, const struct record_part *part)
{
    json_put_known(json, "schema_id", part->schema_id);
    json_put_text(json, "schema_type", slice_str(part->schema_type));
    if (part->subject) json_put_text(json, "subject", slice_str(part->subject));
    if (part->version >= 0) json_put_number(json, "version", part->version);
    if (part->message) json_put_text(json, "message", slice_str(part->message));
}

static void put_part_times(struct json *json, const struct record_part *part)
{
    size_t before = measured_bytes;
    record_part_put_times(part, &(struct json){.print = measure_json}, NULL);
    size_t bytes = measured_bytes - before;
    measured_bytes = before;
    if (bytes <= TIMES_BYTES_MAX) record_part_put_times(part, json, "times");
}

/* The JSON is a string, because a browser's parser would round integers of 64 bits. What the other decoders show follows from the bytes. */
static void put_decoded_part(struct json *json, const char *key, const struct record_part *part, bool has_times)
{
    static const char *const MARKS[] = {[MARK_UNSURE] = "unsure", [MARK_UNDECODED] = "undecoded", [MARK_BAD] = "bad"};
    if (part->decoder == DECODER_RAW && part->mark == MARK_NONE) return;
    json_begin_object(json, key);
    put_part_schema(json, part);
    json_put_text(json, "decoder", decoder_name(part->decoder));
    if (part->mark != MARK_NONE) json_put_text(json, "mark", slice_str(MARKS[part->mark]));
    bool is_too_large = part->is_json && part->text.n > DECODED_BYTES_MAX;
    if (part->mark == MARK_UNSURE) json_put_text(json, "warning", slice_str(part->reason));
    if (part->mark > MARK_UNSURE || is_too_large)
        json_put_text(json, "error", slice_str(part->mark > MARK_UNSURE ? part->reason : "its JSON has more than 1 MiB"));
    if (part->is_json && !is_too_large) {
        json_put_text(json, "json", part->text);
        if (has_times) put_part_times(json, part);
    }
    json_end(json);
}

static void put_picked_record(struct page_job *job, struct json *json, const struct scan_pick *pick, struct record_form form)
{
    struct record record = pick->record;
    struct record_room room = {RECORD_BYTES_MAX, record.header_count > HEADERS_MAX};
    struct record_header header;
    json_begin_object(json, NULL);
    json_put_number(json, "partition", pick->range->row->partition);
    json_put_number(json, "offset", record.offset);
    json_put_known(json, "timestamp", record.timestamp);
    if (pick->transaction.is_marker) record.key = record.value = SLICE_NULL;
    put_key_and_value(json, record.key, record.value, &room);
    if (form.is_decoded && !pick->transaction.is_marker) {
        page_read_pick(job, pick);
        put_decoded_part(json, "decoded_key", record_reader_part(job->reader, PART_KEY, form.has_defaults), form.has_times);
        put_decoded_part(json, "decoded_value", record_reader_part(job->reader, PART_VALUE, form.has_defaults), form.has_times);
    }
    json_begin_array(json, "headers");
    for (size_t i = 0; i < HEADERS_MAX && record_next_header(&record, &header); i++) {
        json_begin_object(json, NULL);
        put_key_and_value(json, header.key, header.value, &room);
        json_end(json);
    }
    json_end(json);
    if (pick->transaction.state) {
        json_put_text(json, "transaction", slice_str(pick->transaction.state));
        json_put_number(json, "producer_id", pick->transaction.producer_id);
    }
    if (pick->transaction.is_marker) json_put_flag(json, "marker", true);
    if (room.is_truncated) json_put_flag(json, "truncated", true);
    json_put_number(json, "checksum", scan_pick_checksum(pick));
    json_end(json);
}

/* Picks are weighed by their stored bytes, but decoding can make many times as much of them. */
static size_t count_fitting_picks(struct page_job *job, const struct record_picks *picks, struct record_form form)
{
    measured_bytes = 0;
    for (size_t i = 0; i < picks->count; i++) {
        put_picked_record(job, &(struct json){.print = measure_json}, &picks->at[picks->wants_newest ? picks->count - 1 - i : i], form);
        if (measured_bytes > PAGE_BYTES_MAX) return max_size(i, 1);
    }
    return picks->count;
}

void page_put_records(struct page_job *job, struct record_picks *picks, struct record_form form)
{
    size_t fitting = form.is_decoded ? count_fitting_picks(job, picks, form) : picks->count;
    while (picks->count > fitting) record_picks_drop_worst(picks);
    json_begin_array(&job->json, "records");
    for (size_t i = 0; i < picks->count; i++) put_picked_record(job, &job->json, &picks->at[i], form);
    json_end(&job->json);
}
