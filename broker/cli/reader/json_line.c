#include "broker/cli/reader/json_line.h"

#include "broker/cli/reader/json_text.h"
#include "common/crc32c.h"

#define LISTED_TIMES_MAX 1000 /* of one key or value; each repeats its path */

/* The name of a member that belongs to the key or the value. */
#define MEMBER(side, ending) ((side) == PART_KEY ? "key" ending : "value" ending)

static bool is_utf8_text(struct slice bytes) { return decoder_utf8_prefix(bytes) == bytes.n; }

void json_line_put_bytes(struct json *json, const char *name, struct slice bytes, bool is_text)
{
    if (is_text) {
        json_put_text(json, name, bytes);
        return;
    }
    json_begin_object(json, name);
    json_put_base64(json, "base64", bytes);
    json_end(json);
}

static void put_line_headers(struct json *json, const struct plain_record *record)
{
    json_begin_array(json, "headers");
    for (size_t i = 0; i < record->header_count; i++) {
        const struct record_header *header = &record->headers[i];
        json_begin_object(json, NULL);
        json_put_text(json, "key", header->key);
        if (!is_utf8_text(header->key)) json_put_base64(json, "key_base64", header->key);
        json_line_put_bytes(json, "value", header->value, is_utf8_text(header->value));
        json_end(json);
    }
    json_end(json);
}

static void put_line_schema(struct json *json, enum part_side side, const struct record_part *part)
{
    if (part->decoder == DECODER_REGISTRY || part->mark >= MARK_UNDECODED || part->schema_id >= 0)
        json_put_known(json, MEMBER(side, "_schema_id"), part->schema_id);
    if (part->subject) json_put_text(json, MEMBER(side, "_subject"), slice_str(part->subject));
    if (part->version >= 0) json_put_number(json, MEMBER(side, "_version"), part->version);
    if (part->message) json_put_text(json, MEMBER(side, "_message"), slice_str(part->message));
}

static void put_shown_part(struct json *json, enum part_side side, const struct record_part *part)
{
    if (part->is_json) {
        json_put_members(json, slice_str(side == PART_KEY ? "\"key\":" : "\"value\":"));
        writer_bytes(json->buffer, part->text);
    } else {
        json_line_put_bytes(json, MEMBER(side, ""), part->text, is_utf8_text(part->text));
    }
    if (part->mark || part->decoder != DECODER_RAW) put_line_schema(json, side, part);
    /* That the topic's format is not known says nothing about this record. */
    if (part->mark && (part->mark != MARK_UNSURE || part->is_json))
        json_put_text(json, part->mark == MARK_UNSURE ? MEMBER(side, "_warning") : MEMBER(side, "_error"), slice_str(part->reason));
    if (part->mark == MARK_BAD) json_put_flag(json, MEMBER(side, "_bad"), true);
    if (part->decoder == DECODER_RAW) return;
    if (part->decoder != DECODER_REGISTRY) json_put_text(json, MEMBER(side, "_decoder"), decoder_name(part->decoder));
    if (part->decoder == DECODER_SCHEMA) json_put_number(json, MEMBER(side, "_crc32c"), crc32c(part->text));
    json_put_base64(json, MEMBER(side, "_base64"), part->bytes);
}

void json_line_write(struct record_reader *reader, bool with_defaults, struct writer *out)
{
    const struct plain_record *record = record_reader_record(reader);
    struct json json = {.buffer = out};
    json_begin_object(&json, NULL);
    json_put_text(&json, "topic", slice_str(record->topic));
    json_put_number(&json, "partition", record->partition);
    json_put_number(&json, "offset", record->offset);
    json_put_known(&json, "timestamp", record->timestamp);
    json_put_text(&json, "timestamp_type", slice_str(record->timestamp_type));
    put_line_headers(&json, record);
    for (enum part_side side = PART_KEY; side < PART_SIDES; side++)
        put_shown_part(&json, side, record_reader_part(reader, side, with_defaults));
    json_end(&json);
}

/* ---- times ---- */

struct time_path {
    const struct time_path *outer;
    struct slice name; /* as the JSON has it; null in an array */
    int64_t index;
};

struct time_walk {
    const struct record_part *part;
    struct json *json;
    size_t next; /* of the part's notes */
    size_t room; /* for times */
};

static void put_time_path(struct json *json, const struct time_path *path)
{
    if (!path) return;
    put_time_path(json, path->outer);
    if (path->name.p) json_put_members(json, slice_make(path->name.p - 1, path->name.n + 2));
    if (!path->name.p) json_put_number(json, NULL, path->index);
}

static bool has_next_time(struct time_walk *walk, struct slice value)
{
    const struct value_notes *notes = &walk->part->notes;
    while (walk->next < notes->count && !value_note_is_time(&notes->at[walk->next])) walk->next++;
    return walk->room > 0 && walk->next < notes->count && walk->part->text.p + notes->at[walk->next].at < value.p + value.n;
}

static void put_times_within(struct time_walk *walk, struct slice value, const struct time_path *path)
{
    static const char *const KINDS[] = {[VALUE_TIME_INSTANT] = "instant", [VALUE_TIME_LOCAL] = "local", [VALUE_TIME_DATE] = "date"};
    if (!has_next_time(walk, value)) return;
    if (value.p[0] == '{' || value.p[0] == '[') {
        struct json_items items = json_items_of(value);
        struct slice inner;
        for (struct time_path step = {.outer = path}; has_next_time(walk, value) && json_items_next(&items, &step.name, &inner);
             step.index++)
            put_times_within(walk, inner, &step);
        return;
    }
    const struct value_note *time = &walk->part->notes.at[walk->next++];
    walk->room--;
    json_begin_object(walk->json, NULL);
    json_begin_array(walk->json, "path");
    put_time_path(walk->json, path);
    json_end(walk->json);
    json_put_number(walk->json, "ms", time->ms);
    json_put_text(walk->json, "kind", slice_str(KINDS[time->kind]));
    json_end(walk->json);
}

void record_part_put_times(const struct record_part *part, struct json *json, const char *key)
{
    struct time_walk walk = {part, json, 0, LISTED_TIMES_MAX};
    if (!has_next_time(&walk, part->text)) return;
    json_begin_array(json, key);
    put_times_within(&walk, part->text, NULL);
    json_end(json);
}
