/* Plain search. Users paste what they see, and a record is shown in several forms: compact or indented, with or without escapes, as hex,
 * with dates for its timestamps. So the wanted text is turned into what each form would stand for, once, and a record is rarely rewritten.
 */
#include "broker/cli/reader/filter_internal.h"
#include "broker/cli/reader/json_text.h"
#include "common/json.h"
#include "common/str.h"

#define DATE_SIZE       (sizeof "2026-12-27" - 1)
#define BETWEEN_MEMBERS "{}[],"
#define WORDS_MAX       8
#define DAY_MS          86400000

/* The times that are shown with the wanted text. */
struct shown_span {
    int64_t from_ms, size_ms; /* a size of 0: the text is no date */
    int64_t zone_ms;          /* to subtract for an instant, since the text names no zone */
    bool is_whole;            /* it has seconds and a zone, as the record's own timestamp is shown */
};

struct text_search {
    unsigned places;
    struct slice text;
    struct slice words[WORDS_MAX]; /* its parts that are the same in all forms of JSON, unless that has escapes */
    size_t word_count;
    struct slice unescaped;               /* what it stands for if it is copied from a terminal or a JSON string; or null */
    struct slice binary;                  /* what it stands for if it is hex; or null */
    struct slice outside, inside, quoted; /* in compact JSON: beginning outside a string, inside one, and as a string's content */
    bool may_span_members, may_span_header;
    struct shown_span span;
};

static bool is_byte_of(uint8_t c, const char *set) { return c && strchr(set, c); }

static bool has_one_of(struct slice text, const char *set)
{
    for (size_t i = 0; i < text.n; i++)
        if (is_byte_of(text.p[i], set)) return true;
    return false;
}

static const uint8_t *find_bytes_in(struct slice text, struct slice wanted)
{
    if (!text.p || !wanted.p || wanted.n > text.n) return NULL;
    const uint8_t *at = text.p, *last = text.p + text.n - wanted.n;
    if (wanted.n == 0) return at;
    for (; at <= last && (at = memchr(at, wanted.p[0], (size_t)(last - at) + 1)); at++)
        if (at[wanted.n - 1] == wanted.p[wanted.n - 1] && memcmp(at, wanted.p, wanted.n) == 0) return at;
    return NULL;
}

/* ---- the forms of the wanted text ---- */

static struct slice keep_search_form(struct record_filter *filter) { return arena_copy(&filter->arena, writer_slice(&filter->scratch[0])); }

static void split_search_words(struct text_search *search, struct slice text)
{
    for (size_t begin = 0, end = 0; end <= text.n && search->word_count < WORDS_MAX; end++) {
        if (end < text.n && !is_byte_of(text.p[end], BETWEEN_MEMBERS ":\"\\ \t\r\n")) continue;
        if (end > begin) search->words[search->word_count++] = slice_make(text.p + begin, end - begin);
        if (end < text.n && text.p[end] == '\\') return;
        begin = end + 1;
    }
}

/* -1 unless two hex digits stand at that place. */
static int hex_pair_at(struct slice text, size_t at)
{
    static const char DIGITS[] = "0123456789abcdef";
    int byte = 0;
    for (size_t i = at; i < at + 2; i++) {
        const char *digit = i < text.n && text.p[i] >= '0' ? strchr(DIGITS, text.p[i] | 0x20) : NULL;
        if (!digit) return -1;
        byte = byte << 4 | (int)(digit - DIGITS);
    }
    return byte;
}

/* A single pair is more likely a number or a word. */
static struct slice make_binary_form(struct record_filter *filter, struct slice text)
{
    struct writer *out = filter_scratch(filter, 0);
    if (text.n < sizeof "00 00" - 1 || text.n % 3 != 2) return SLICE_NULL;
    for (size_t at = 0; at < text.n; at += 3) {
        if (hex_pair_at(text, at) < 0 || (at > 0 && text.p[at - 1] != ' ')) return SLICE_NULL;
        writer_u8(out, (uint8_t)hex_pair_at(text, at));
    }
    return keep_search_form(filter);
}

static struct slice make_unescaped_form(struct record_filter *filter, struct slice text)
{
    struct writer *out = filter_scratch(filter, 0);
    size_t copied = 0;
    if (!has_one_of(text, "\\")) return SLICE_NULL;
    for (size_t at = 0; at + 1 < text.n; at++) {
        if (text.p[at] != '\\') continue;
        at++;
        if (text.p[at] != 'x' || hex_pair_at(text, at + 1) < 0) continue;
        json_text_unescape(slice_make(text.p + copied, at - 1 - copied), out);
        writer_u8(out, (uint8_t)hex_pair_at(text, at + 1));
        copied = at + 3;
    }
    json_text_unescape(slice_make(text.p + copied, text.n - copied), out);
    return keep_search_form(filter);
}

static struct slice make_compact_form(struct record_filter *filter, struct slice text, bool begins_in_string)
{
    json_text_compact(text, begins_in_string, filter_scratch(filter, 0));
    return keep_search_form(filter);
}

static struct slice make_quoted_form(struct record_filter *filter, struct slice text)
{
    json_put_text(&(struct json){.buffer = filter_scratch(filter, 0)}, NULL, text);
    struct slice quoted = keep_search_form(filter);
    return slice_make(quoted.p + 1, quoted.n - 2);
}

/* "2026-12-27 09:30" stands for that minute. */
static struct shown_span make_shown_span(const struct filter_clock *clock, struct slice text)
{
    struct shown_span span = {.size_ms = DAY_MS, .zone_ms = clock->zone_ms};
    size_t at = DATE_SIZE + 1;
    if (!filter_looks_like_date(text) || !clock->parse_time(text, clock->now_ms, &span.from_ms)) return (struct shown_span){0};
    if (text.n > DATE_SIZE) span.size_ms = DAY_MS / 24;
    for (bool is_fraction = false; at < text.n && is_byte_of(text.p[at], "0123456789:."); at++) {
        if (text.p[at] == ':') span.size_ms /= 60;
        if (is_fraction && span.size_ms > 1) span.size_ms /= 10;
        is_fraction |= text.p[at] == '.';
    }
    if (at < text.n) span.zone_ms = 0;
    span.is_whole = at < text.n && text.p[DATE_SIZE] == ' ' && span.size_ms <= 1000;
    return span;
}

struct text_search *text_search_create(struct record_filter *filter, struct slice text, unsigned places)
{
    struct text_search *search = arena_alloc(&filter->arena, sizeof *search);
    text = slice_make(arena_text(&filter->arena, text), text.n);
    *search = (struct text_search){.places = places, .text = text};
    split_search_words(search, text);
    search->unescaped = make_unescaped_form(filter, text);
    search->binary = make_binary_form(filter, str_trim(text));
    search->outside = make_compact_form(filter, text, false);
    search->inside = make_compact_form(filter, text, true);
    search->quoted = make_quoted_form(filter, text);
    search->may_span_members = has_one_of(text, BETWEEN_MEMBERS);
    search->may_span_header = has_one_of(text, "=:,");
    search->span = make_shown_span(&filter->clock, str_trim(text));
    return search;
}

/* ---- searching ---- */

/* Whether the form occurs at a place that is inside a string, or outside all. */
static bool is_form_in_json(struct slice json, struct slice form, bool begins_in_string)
{
    const uint8_t *end = json.p + json.n, *at = json.p;
    bool is_in_string = false;
    for (const uint8_t *hit = json.p; form.n > 0 && (hit = find_bytes_in(slice_make(hit, (size_t)(end - hit)), form)); hit++) {
        for (; at < hit; at += is_in_string && *at == '\\' && at + 1 < end ? 2 : 1) is_in_string ^= *at == '"';
        if (at == hit && is_in_string == begins_in_string) return true;
    }
    return false;
}

static bool may_be_in_text(const struct text_search *search, struct slice text)
{
    for (size_t i = search->word_count; text.p && i-- > 0;)
        if (!find_bytes_in(text, search->words[i])) return memchr(text.p, '\\', text.n) != NULL;
    return text.p != NULL;
}

static bool is_in_compact_json(const struct text_search *search, struct slice json)
{
    return is_form_in_json(json, search->outside, false) || is_form_in_json(json, search->inside, true) ||
           is_form_in_json(json, search->quoted, true);
}

static bool is_in_decoded_json(const struct text_search *search, struct slice json)
{
    return may_be_in_text(search, json) && (find_bytes_in(json, search->text) || is_in_compact_json(search, json));
}

static bool is_shown_as_hex(struct slice bytes)
{
    for (size_t i = 0; i < bytes.n; i++)
        if (bytes.p[i] < ' ' && !is_byte_of(bytes.p[i], "\t\r\n")) return true;
    return decoder_utf8_prefix(bytes) < bytes.n;
}

static bool is_in_plain_bytes(struct record_filter *filter, const struct text_search *search, struct slice bytes)
{
    if (find_bytes_in(bytes, search->binary) && is_shown_as_hex(bytes)) return true;
    if (!may_be_in_text(search, bytes)) return false;
    if (find_bytes_in(bytes, search->text) || find_bytes_in(bytes, search->unescaped)) return true;
    struct slice json = json_text_trim(bytes);
    if (json.n == 0 || !is_byte_of(json.p[0], "{[\"")) return false;
    json_text_compact(json, false, filter_scratch(filter, 0));
    return is_in_compact_json(search, writer_slice(&filter->scratch[0]));
}

static bool is_time_in_span(const struct shown_span *span, int64_t ms, bool is_instant)
{
    int64_t from_ms = span->from_ms - (is_instant ? span->zone_ms : 0);
    return span->size_ms > 0 && ms >= from_ms && ms < from_ms + span->size_ms;
}

static bool has_members_of_form(struct slice json, struct slice form)
{
    for (size_t begin = 0, end = 0; end <= form.n; end++) {
        if (end < form.n && !is_byte_of(form.p[end], BETWEEN_MEMBERS)) continue;
        if (!find_bytes_in(json, slice_make(form.p + begin, end - begin))) return false;
        begin = end + 1;
    }
    return true;
}

/* What lies within one member of Protobuf's JSON is also in the form with defaults, so the other is rarely needed. */
static bool is_in_record_part(struct record_filter *filter, const struct text_search *search, struct record_reader *reader,
                              enum part_side side)
{
    const struct record_part *part = record_reader_part(reader, side, true);
    if (!part->is_json) return is_in_plain_bytes(filter, search, part->text);
    for (size_t i = 0; search->span.size_ms > 0 && i < part->notes.count; i++) {
        const struct value_note *note = &part->notes.at[i];
        if (value_note_is_time(note) && is_time_in_span(&search->span, note->ms, note->kind == VALUE_TIME_INSTANT)) return true;
    }
    if (is_in_decoded_json(search, part->text) || (part->decoder == DECODER_JSON && find_bytes_in(part->bytes, search->text))) return true;
    return part->message && search->may_span_members &&
           (has_members_of_form(part->text, search->outside) || has_members_of_form(part->text, search->inside)) &&
           is_in_decoded_json(search, record_reader_part(reader, side, false)->text);
}

/* The console shows `name: value` on a line each, and `skiff consume` shows `a=1,b=2`. */
static bool is_in_joined_headers(struct record_filter *filter, const struct text_search *search, const struct plain_record *record,
                                 bool is_console)
{
    struct writer *out = filter_scratch(filter, 0);
    for (size_t i = 0; i < record->header_count; i++) {
        if (i) writer_u8(out, is_console ? '\n' : ',');
        writer_bytes(out, record->headers[i].key);
        writer_bytes(out, slice_str(is_console ? ": " : "="));
        struct slice value = record->headers[i].value.p ? record->headers[i].value : SLICE_LITERAL("null");
        if (!is_console || !is_shown_as_hex(value) || !decode_without_schema(DECODER_HEX, value, out, NULL)) writer_bytes(out, value);
    }
    return find_bytes_in(writer_slice(out), search->text) || find_bytes_in(writer_slice(out), search->unescaped);
}

static bool is_in_record_headers(struct record_filter *filter, const struct text_search *search, const struct plain_record *record)
{
    for (size_t i = 0; i < record->header_count; i++)
        if (is_in_plain_bytes(filter, search, record->headers[i].key) || is_in_plain_bytes(filter, search, record->headers[i].value))
            return true;
    return search->may_span_header &&
           (is_in_joined_headers(filter, search, record, false) || is_in_joined_headers(filter, search, record, true));
}

bool text_search_matches(struct record_filter *filter, const struct text_search *search, struct record_reader *reader)
{
    const struct plain_record *record = record_reader_record(reader);
    return (search->places & SEARCH_TIMESTAMP && search->span.is_whole && is_time_in_span(&search->span, record->timestamp, true)) ||
           (search->places & SEARCH_HEADERS && is_in_record_headers(filter, search, record)) ||
           (search->places & SEARCH_KEY && is_in_record_part(filter, search, reader, PART_KEY)) ||
           (search->places & SEARCH_VALUE && is_in_record_part(filter, search, reader, PART_VALUE));
}
