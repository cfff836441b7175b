#include "broker/cli/records/line_format.h"

#include "broker/cli/command/table.h"
#include "common/array.h"
#include "common/checked.h"

#define QUOTED_BYTES_MAX 200

static bool are_separators_distinct(const struct line_format *format)
{
    const char *marks[] = {format->headers_end, format->header_end, format->header_key_end, format->null_marker};
    for (size_t i = 1; i < ARRAY_COUNT(marks); i++)
        for (size_t k = 0; k < i; k++)
            if (slice_equal_str(slice_str(marks[i]), marks[k])) return false;
    return !slice_equal_str(slice_str(format->null_marker), format->key_end);
}

bool line_format_init(struct line_format *format, struct console *console)
{
    struct pairs given = {.arena = &console->arena};
    if (!pairs_load(&given, console->command, cli_value(console->command, "--reader-config"), console->format_properties)) return false;
    *format = (struct line_format){.has_key = pairs_flag(&given, "parse.key", false),
                                   .has_headers = pairs_flag(&given, "parse.headers", false),
                                   .ignores_errors = pairs_flag(&given, "ignore.error", false),
                                   .key_end = pairs_get(&given, "key.separator", "\t"),
                                   .headers_end = pairs_get(&given, "headers.delimiter", "\t"),
                                   .header_end = pairs_get(&given, "headers.separator", ","),
                                   .header_key_end = pairs_get(&given, "headers.key.separator", ":"),
                                   .null_marker = pairs_get(&given, "null.marker", NULL)};
    pairs_note_unread(&given, console->command);
    if (*format->header_end && are_separators_distinct(format)) return true;
    cli_note(console->command, "headers.delimiter, headers.separator, headers.key.separator and null.marker must all differ, null.marker "
                               "also from key.separator, and headers.separator must not be empty");
    return false;
}

bool line_cut(struct slice *rest, const char *separator, struct slice *part)
{
    size_t size = strlen(separator);
    const uint8_t *found = memmem(rest->p, rest->n, separator, size);
    if (!found) return false;
    *part = slice_make(rest->p, (size_t)(found - rest->p));
    *rest = slice_make(found + size, rest->n - part->n - size);
    return true;
}

static struct slice unless_null_marker(const struct line_format *format, struct slice text)
{
    return slice_equal_str(text, format->null_marker) ? SLICE_NULL : text;
}

static bool refuse_input_line(const struct sender *sender, const char *missing, const char *separator, struct slice text)
{
    struct console *console = sender->console;
    struct slice shown = table_printable(&console->arena, slice_make(text.p, min_size(text.n, QUOTED_BYTES_MAX)));
    cli_note(console->command, "No %s found on line number %lld: '%.*s'. The separator is %s; this line and those after it are not sent",
             missing, (long long)sender->sent + 1, SLICE_ARG(shown),
             strcmp(separator, "\t") == 0 ? "a tab" : CONSOLE_TEXT(console, "'%s'", separator));
    return false;
}

static bool add_line_header(const struct line_format *format, const struct sender *sender, struct slice pair, rd_kafka_headers_t *headers)
{
    struct slice key = pair, value = pair;
    bool is_cut = line_cut(&value, format->header_key_end, &key);
    if (!is_cut && !format->ignores_errors) return refuse_input_line(sender, "header key separator", format->header_key_end, pair);
    if (slice_equal_str(key, format->null_marker)) return refuse_input_line(sender, "header key", format->header_key_end, pair);
    value = is_cut ? unless_null_marker(format, value) : SLICE_NULL;
    (void)sender->console->rd.header_add(headers, (const char *)key.p, (ssize_t)key.n, value.p, (ssize_t)value.n);
    return true;
}

static bool add_line_headers(const struct line_format *format, const struct sender *sender, struct slice text, rd_kafka_headers_t *headers)
{
    for (struct slice pair; line_cut(&text, format->header_end, &pair);)
        if (!add_line_header(format, sender, pair, headers)) return false;
    return text.n == 0 || add_line_header(format, sender, text, headers);
}

bool line_format_send(const struct line_format *format, struct sender *sender, struct slice line)
{
    const struct rdkafka *rd = &sender->console->rd;
    struct slice header_text = SLICE_NULL, key = SLICE_NULL, value = line;
    if (format->has_headers && !line_cut(&value, format->headers_end, &header_text) && !format->ignores_errors)
        return refuse_input_line(sender, "headers delimiter", format->headers_end, line);
    if (format->has_key && !line_cut(&value, format->key_end, &key) && !format->ignores_errors)
        return refuse_input_line(sender, "key separator", format->key_end, line);
    header_text = unless_null_marker(format, header_text);
    rd_kafka_headers_t *headers = header_text.p ? rd->headers_new(1) : NULL;
    if (headers && !add_line_headers(format, sender, header_text, headers)) {
        rd->headers_destroy(headers);
        return false;
    }
    sender_send(sender, (struct outgoing_record){unless_null_marker(format, key), unless_null_marker(format, value), .headers = headers});
    return true;
}
