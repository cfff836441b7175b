#include "broker/cli/records/record_line.h"

#include "broker/cli/command/units.h"
#include "broker/cli/offline/value_type.h"
#include "common/charset.h"
#include "common/str.h"

#include <unistd.h>

#define FAILURES_NOTED_MAX 3

/* In the order of RECORD_COLUMN_NAMES. */
enum line_column { LINE_TIMESTAMP, LINE_PARTITION, LINE_OFFSET, LINE_KEY, LINE_HEADERS, LINE_VALUE };

/* A key or a value. */
struct line_part {
    struct slice bytes; /* its JSON, if it is decoded */
    bool is_decoded;
    int32_t schema_id;
    const char *failure;
};

struct line_record {
    const struct rdkafka *rd;
    const rd_kafka_message_t *message;
    struct line_part key, value;
};

bool record_lines_init(struct record_lines *lines, const char *columns)
{
    struct slice rest = slice_str(columns), given, name;
    lines->escapes = isatty(STDOUT_FILENO);
    while (str_split(&rest, ',', &given)) {
        struct slice names = SLICE_LITERAL(RECORD_COLUMN_NAMES);
        uint8_t column = 0;
        while (str_split(&names, ',', &name) && !slice_equal(name, str_trim(given))) column++;
        if (column > LINE_VALUE || lines->column_count == RECORD_COLUMNS_MAX) return false;
        lines->columns[lines->column_count++] = column;
    }
    return true;
}

/* ---- decoding ---- */

static struct slice last_header_named(const struct line_record *record, const char *name)
{
    struct slice value, found = SLICE_NULL;
    const char *key = NULL;
    for (size_t i = 0; (key = header_of_message(record->rd, record->message, i, &value)); i++)
        if (strcmp(key, name) == 0) found = value;
    return found;
}

/* Any bytes may begin like those with a schema, so a failure is only a note. */
static struct line_part decode_line_part(struct record_lines *lines, const struct line_record *record, struct slice bytes,
                                         const char *header, const char *what)
{
    if (lines->is_raw) return (struct line_part){bytes, false, -1, NULL};
    struct decoded_value decoded = record_codec_decode(lines->access->codec, bytes, last_header_named(record, header));
    if (!slice_is_null(decoded.json)) return (struct line_part){decoded.json, true, decoded.schema_id, NULL};
    if (decoded.failure && lines->undecoded_count++ < FAILURES_NOTED_MAX)
        cli_note(lines->console->command, "the %s at offset %lld of partition %d is not decoded: %s", what,
                 (long long)record->message->offset, record->message->partition, decoded.failure);
    return (struct line_part){bytes, false, decoded.schema_id,
                              decoded.failure ? CONSOLE_TEXT(lines->console, "%s", decoded.failure) : NULL};
}

/* ---- filters ---- */

static bool bytes_contain(struct slice bytes, const char *text) { return bytes.p && memmem(bytes.p, bytes.n, text, strlen(text)); }

static bool record_has_text(const struct line_record *record, const char *text)
{
    struct slice value;
    const char *name = NULL;
    if (bytes_contain(record->key.bytes, text) || bytes_contain(record->value.bytes, text)) return true;
    for (size_t i = 0; (name = header_of_message(record->rd, record->message, i, &value)); i++)
        if (strstr(name, text) || bytes_contain(value, text)) return true;
    return false;
}

/* `wanted` is NAME, or NAME=VALUE. */
static bool record_has_header(const struct line_record *record, const char *wanted)
{
    struct slice value, wanted_value = slice_str(wanted), wanted_name;
    const char *name = NULL;
    (void)str_split(&wanted_value, '=', &wanted_name);
    for (size_t i = 0; (name = header_of_message(record->rd, record->message, i, &value)); i++)
        if (slice_equal_str(wanted_name, name) && (slice_is_null(wanted_value) || slice_equal(value, wanted_value))) return true;
    return false;
}

/* A key that decodes to a string also matches without its quotes. */
static bool record_has_key(const struct line_part *key, const char *wanted)
{
    bool is_string = key->is_decoded && key->bytes.n >= 2 && key->bytes.p[0] == '"';
    return !slice_is_null(key->bytes) &&
           (slice_equal_str(key->bytes, wanted) || (is_string && slice_equal_str(slice_make(key->bytes.p + 1, key->bytes.n - 2), wanted)));
}

static bool passes_line_filters(const struct record_lines *lines, const struct line_record *record)
{
    for (size_t i = 0; i < lines->texts.count; i++)
        if (!record_has_text(record, lines->texts.at[i])) return false;
    for (size_t i = 0; i < lines->headers.count; i++)
        if (!record_has_header(record, lines->headers.at[i])) return false;
    return true;
}

/* ---- text ---- */

static void write_line_bytes(const struct record_lines *lines, struct slice bytes, struct writer *out)
{
    if (slice_is_null(bytes)) bytes = SLICE_LITERAL("null");
    if (!lines->escapes) writer_bytes(out, bytes);
    for (size_t at = 0, size = 0; lines->escapes && at < bytes.n; at += size) {
        char escape[sizeof "\\xFF"];
        size = charset_utf8_size(bytes.p + at, bytes.n - at);
        if (size && !charset_is_control(bytes.p + at, size)) {
            writer_bytes(out, slice_make(bytes.p + at, size));
            continue;
        }
        size = 1;
        (void)snprintf(escape, sizeof escape, bytes.p[at] == '\n' ? "\\n" : bytes.p[at] == '\t' ? "\\t" : "\\x%02X", bytes.p[at]);
        writer_bytes(out, slice_str(escape));
    }
}

static void write_line_headers(const struct record_lines *lines, const struct line_record *record, struct writer *out)
{
    struct slice value;
    const char *name = NULL;
    for (size_t i = 0; (name = header_of_message(record->rd, record->message, i, &value)); i++) {
        if (i) writer_u8(out, ',');
        write_line_bytes(lines, slice_str(name), out);
        writer_u8(out, '=');
        write_line_bytes(lines, value, out);
    }
}

static void write_line_column(const struct record_lines *lines, const struct line_record *record, enum line_column column,
                              struct writer *out)
{
    struct arena *arena = &lines->console->arena;
    int64_t timestamp = 0;
    switch (column) {
    case LINE_TIMESTAMP:
        writer_bytes(out,
                     slice_str(timestamp_of_message(record->rd, record->message, &timestamp) ? units_time_text(arena, timestamp) : "-"));
        break;
    case LINE_PARTITION: writer_bytes(out, arena_printf(arena, "%d", record->message->partition)); break;
    case LINE_OFFSET: writer_bytes(out, arena_printf(arena, "%lld", (long long)record->message->offset)); break;
    case LINE_KEY: write_line_bytes(lines, record->key.bytes, out); break;
    case LINE_HEADERS: write_line_headers(lines, record, out); break;
    case LINE_VALUE: write_line_bytes(lines, record->value.bytes, out); break;
    }
}

/* ---- JSON ---- */

static void put_line_part(struct arena *arena, struct json *json, const char *name, const struct line_part *part)
{
    if (part->is_decoded) {
        json_put_members(json, arena_printf(arena, "\"%s\":", name));
        writer_bytes(json->buffer, part->bytes);
    } else {
        value_put_json(NULL, json, name, part->bytes);
    }
    if (part->is_decoded || part->failure) json_put_known(json, ARENA_TEXT(arena, "%s_schema_id", name), part->schema_id);
    if (part->failure) json_put_text(json, ARENA_TEXT(arena, "%s_error", name), slice_str(part->failure));
}

static void write_json_line(const struct record_lines *lines, const struct line_record *record, struct writer *out)
{
    struct json json = {.buffer = out, .is_inline = true};
    struct slice value;
    int64_t timestamp = 0;
    const char *name = NULL, *timestamp_type = timestamp_of_message(record->rd, record->message, &timestamp);
    json_begin_object(&json, NULL);
    json_put_text(&json, "topic", slice_str(lines->access->topic));
    json_put_number(&json, "partition", record->message->partition);
    json_put_number(&json, "offset", record->message->offset);
    json_put_known(&json, "timestamp", timestamp);
    json_put_text(&json, "timestamp_type", slice_str(timestamp_type));
    json_begin_array(&json, "headers");
    for (size_t i = 0; (name = header_of_message(record->rd, record->message, i, &value)); i++) {
        json_begin_object(&json, NULL);
        json_put_text(&json, "key", slice_str(name));
        value_put_json(NULL, &json, "value", value);
        json_end(&json);
    }
    json_end(&json);
    put_line_part(&lines->console->arena, &json, "key", &record->key);
    put_line_part(&lines->console->arena, &json, "value", &record->value);
    json_end(&json);
}

static bool write_record_line(struct record_lines *lines, struct line_record *record, struct writer *out)
{
    record->key = decode_line_part(lines, record, key_of_message(record->message), VALUE_KEY_HEADER, "key");
    if (lines->key && !record_has_key(&record->key, lines->key)) return false;
    if (record->key.is_decoded) record->key.bytes = arena_copy(&lines->console->arena, record->key.bytes); /* the codec keeps one result */
    record->value = decode_line_part(lines, record, value_of_message(record->message), VALUE_VALUE_HEADER, "value");
    if (!passes_line_filters(lines, record)) return false;
    if (lines->console->is_json) write_json_line(lines, record, out);
    for (size_t i = 0; !lines->console->is_json && i < lines->column_count; i++) {
        if (i) writer_u8(out, '\t');
        write_line_column(lines, record, (enum line_column)lines->columns[i], out);
    }
    writer_u8(out, '\n');
    return true;
}

bool record_lines_format(struct record_lines *lines, const rd_kafka_message_t *message, struct writer *out)
{
    struct arena_mark mark = arena_mark(&lines->console->arena);
    bool is_written = write_record_line(lines, &(struct line_record){.rd = &lines->console->rd, .message = message}, out);
    arena_rewind(&lines->console->arena, mark);
    return is_written;
}
