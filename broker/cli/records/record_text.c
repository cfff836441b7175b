#include "broker/cli/records/record_text.h"

#include "broker/cli/command/units.h"
#include "common/array.h"
#include "common/base64.h"
#include "common/charset.h"
#include "common/str.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>

#define TEXT_TOKENS    "tksvE"
#define NUMBER_TOKENS  "poTdKSVRHi"
#define HEADER_TOKENS  "kKsvSVR"
#define COLUMN_TOKENS  "tDpokhvE" /* in the order of RECORD_COLUMN_NAMES. D is a date, which no format has. */
#define TIME_BYTES_MAX 256

enum piece_style { STYLE_PLAIN, STYLE_HEX, STYLE_BASE64, STYLE_BASE64_RAW, STYLE_BIG, STYLE_LITTLE, STYLE_BOOL, STYLE_STRFTIME };

static const struct piece_modifier {
    const char *name;
    bool is_for_text;
    enum piece_style style;
    unsigned bits;
} MODIFIERS[] = {
    {"hex", true, STYLE_HEX, 0},           {"base64", true, STYLE_BASE64, 0},     {"base64raw", true, STYLE_BASE64_RAW, 0},
    {"ascii", false, STYLE_PLAIN, 0},      {"bool", false, STYLE_BOOL, 0},        {"byte", false, STYLE_BIG, 8},
    {"hex4", false, STYLE_HEX, 4},         {"hex8", false, STYLE_HEX, 8},         {"hex16", false, STYLE_HEX, 16},
    {"hex32", false, STYLE_HEX, 32},       {"hex64", false, STYLE_HEX, 64},       {"big8", false, STYLE_BIG, 8},
    {"big16", false, STYLE_BIG, 16},       {"big32", false, STYLE_BIG, 32},       {"big64", false, STYLE_BIG, 64},
    {"little8", false, STYLE_LITTLE, 8},   {"little16", false, STYLE_LITTLE, 16}, {"little32", false, STYLE_LITTLE, 32},
    {"little64", false, STYLE_LITTLE, 64},
};

struct text_piece {
    struct text_piece *next;
    char token;        /* 0: `text` is printed */
    struct slice text; /* also the format of STYLE_STRFTIME */
    enum piece_style style;
    unsigned bits;
    struct text_piece *inner; /* of %h: for each header */
};

/* ---- parsing ---- */

struct format_parser {
    struct record_layout *layout;
    const char *at, *error;
};

static struct text_piece *add_text_piece(struct record_layout *layout, struct text_piece ***link, char token, struct slice text)
{
    struct text_piece *piece = arena_alloc(layout->arena, sizeof *piece);
    *piece = (struct text_piece){.token = token, .text = text};
    **link = piece;
    *link = &piece->next;
    return piece;
}

bool record_layout_set_columns(struct record_layout *layout, const char *columns)
{
    struct text_piece **link = &layout->pieces;
    struct slice rest = slice_str(columns), given, name;
    layout->null_text = layout->null_header_text = "null";
    while (str_split(&rest, ',', &given)) {
        struct slice names = SLICE_LITERAL(RECORD_COLUMN_NAMES);
        const char *token = COLUMN_TOKENS;
        while (str_split(&names, ',', &name) && !slice_equal(name, str_trim(given))) token++;
        if (!*token) return false;
        (void)add_text_piece(layout, &link, *token, SLICE_NULL);
        (void)add_text_piece(layout, &link, 0, slice_str(rest.p ? "\t" : "\n"));
    }
    return true;
}

static char take_format_escape(struct format_parser *parser)
{
    char letter = *parser->at++;
    if (letter == 'x' && isxdigit((unsigned char)parser->at[0]) && isxdigit((unsigned char)parser->at[1])) {
        const char digits[] = {parser->at[0], parser->at[1], 0};
        parser->at += 2;
        return (char)strtol(digits, NULL, 16);
    }
    if (isalnum((unsigned char)letter) && !strchr("nrt", letter))
        parser->error = ARENA_TEXT(parser->layout->arena, "\\%c is unknown: write \\n, \\r, \\t, \\\\ or \\xNN", letter);
    return (char)(letter == 'n' ? '\n' : letter == 'r' ? '\r' : letter == 't' ? '\t' : letter);
}

/* Any number of [, { or # may wrap it. */
static bool take_strftime_format(struct format_parser *parser, struct text_piece *piece)
{
    const char *begin = parser->at + strlen("strftime"), *closer = *begin == '[' ? "]" : *begin == '{' ? "}" : "#";
    size_t count = *begin && strchr("[{#", *begin) ? strspn(begin, (char[]){*begin, 0}) : 0;
    for (const char *end = begin + count; count && *end; end++) {
        if (strspn(end, closer) < count || end[count] != '}') continue;
        piece->style = STYLE_STRFTIME;
        piece->text = slice_str(arena_text(parser->layout->arena, slice_make(begin + count, (size_t)(end - begin) - count)));
        parser->at = end + count + 1;
        return true;
    }
    return false;
}

static void parse_piece_modifier(struct format_parser *parser, struct text_piece *piece)
{
    bool is_text = strchr(TEXT_TOKENS, piece->token) != NULL, is_time = piece->token == 'd' || piece->token == 'T';
    struct slice name = slice_make(parser->at, strcspn(parser->at, "}"));
    if (is_time && str_begins_with(name, "strftime") && take_strftime_format(parser, piece)) return;
    for (size_t i = 0; i < ARRAY_COUNT(MODIFIERS) && parser->at[name.n]; i++) {
        if (MODIFIERS[i].is_for_text != is_text || !slice_equal_str(name, MODIFIERS[i].name)) continue;
        piece->style = MODIFIERS[i].style;
        piece->bits = MODIFIERS[i].bits;
        parser->at += name.n + 1;
        return;
    }
    parser->error = ARENA_TEXT(parser->layout->arena, "%%%c takes %s, not {%.*s}; %%{ prints a brace", piece->token,
                               is_text   ? "{hex}, {base64} or {base64raw} (--decoder reads numbers)"
                               : is_time ? "{strftime[%F %T]}, or a form of numbers such as {big64}"
                                         : "a form of numbers such as {hex16}, {big32} or {little64}",
                               SLICE_ARG(name));
}

static struct text_piece *parse_format_pieces(struct format_parser *parser, bool is_in_headers);

static void parse_format_token(struct format_parser *parser, struct text_piece *piece, bool is_in_headers)
{
    if (!piece->token || !strchr(is_in_headers ? HEADER_TOKENS : TEXT_TOKENS NUMBER_TOKENS "h", piece->token)) {
        parser->error = ARENA_TEXT(parser->layout->arena, "%%%.1s is unknown: write %s", parser->at,
                                   is_in_headers ? "%k, %v, %K or %V for a header" : "%t, %p, %o, %T, %k, %s, %h, %K, %S, %E or %%");
        return;
    }
    parser->layout->counts_records |= piece->token == 'i';
    if (piece->token == 'R') piece->style = STYLE_BIG, piece->bits = 32;
    if (*++parser->at != '{') return;
    parser->at++;
    if (piece->token == 'h')
        piece->inner = parse_format_pieces(parser, true);
    else
        parse_piece_modifier(parser, piece);
}

static struct text_piece *parse_format_pieces(struct format_parser *parser, bool is_in_headers)
{
    struct text_piece *first = NULL, **link = &first;
    (void)add_text_piece(parser->layout, &link, 0, SLICE_LITERAL(""));
    while (*parser->at && !parser->error) {
        char c = *parser->at++;
        if (c == '}' && is_in_headers) return first;
        if (c == '%' && !(*parser->at && strchr("%{}", *parser->at))) {
            parse_format_token(parser, add_text_piece(parser->layout, &link, *parser->at, SLICE_NULL), is_in_headers);
            continue;
        }
        if (c == '%')
            c = *parser->at++;
        else if (c == '\\' && *parser->at)
            c = take_format_escape(parser);
        (void)add_text_piece(parser->layout, &link, 0, arena_copy(parser->layout->arena, slice_make(&c, 1)));
    }
    if (is_in_headers && !parser->error) parser->error = "%h{ is not closed: add a }";
    return first;
}

const char *record_layout_set_format(struct record_layout *layout, const char *format)
{
    struct format_parser parser = {layout, format, NULL};
    layout->null_text = "";
    layout->null_header_text = "NULL";
    layout->pieces = parse_format_pieces(&parser, false);
    return parser.error;
}

/* ---- writing ---- */

struct layout_output {
    const struct record_layout *layout;
    struct record_reader *reader;
    const struct record_header *header; /* within %h{...} */
    struct writer *out;
};

static void put_layout_bytes(const struct layout_output *output, struct slice bytes)
{
    if (!output->layout->is_for_terminal) writer_bytes(output->out, bytes);
    for (size_t at = 0, size = 0; output->layout->is_for_terminal && at < bytes.n; at += size) {
        char escape[sizeof "\\xFF"];
        size = charset_utf8_size(bytes.p + at, bytes.n - at);
        if (size && !charset_is_control(bytes.p + at, size)) {
            writer_bytes(output->out, slice_make(bytes.p + at, size));
            continue;
        }
        size = 1;
        (void)snprintf(escape, sizeof escape, bytes.p[at] == '\n' ? "\\n" : bytes.p[at] == '\t' ? "\\t" : "\\x%02X", bytes.p[at]);
        writer_bytes(output->out, slice_str(escape));
    }
}

static void put_layout_text(const struct layout_output *output, const struct text_piece *piece, struct slice bytes)
{
    if (piece->style == STYLE_PLAIN) put_layout_bytes(output, bytes.p ? bytes : slice_str(output->layout->null_text));
    for (size_t i = 0; piece->style == STYLE_HEX && i < bytes.n; i++)
        writer_bytes(output->out, slice_make((char[]){"0123456789abcdef"[bytes.p[i] >> 4], "0123456789abcdef"[bytes.p[i] & 15]}, 2));
    if (piece->style != STYLE_BASE64 && piece->style != STYLE_BASE64_RAW) return;
    LOCAL_ARENA(arena, SIZE_MAX);
    struct slice text = base64_encode(&arena, BASE64_PADDED, bytes);
    while (piece->style == STYLE_BASE64_RAW && text.n > 0 && text.p[text.n - 1] == '=') text.n--;
    writer_bytes(output->out, text);
}

/* %s is filled in first, because strftime() would take the time for a local one there. */
static size_t format_utc_time(char *text, size_t size, const char *format, time_t seconds)
{
    struct writer filled = {0};
    struct tm parts;
    if (!gmtime_r(&seconds, &parts)) return 0;
    (void)snprintf(text, size, "%lld", (long long)seconds);
    for (const char *at = format; *at;) {
        struct slice next = slice_make(at, *at == '%' && at[1] ? 2 : 1);
        writer_bytes(&filled, slice_equal_str(next, "%s") ? slice_str(text) : next);
        at += next.n;
    }
    writer_u8(&filled, 0);
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral" /* strftime() takes no arguments that a format could misread */
    size = strftime(text, size, (const char *)writer_slice(&filled).p, &parts);
#pragma GCC diagnostic pop
    writer_deinit(&filled);
    return size;
}

static void put_layout_number(const struct layout_output *output, const struct text_piece *piece, int64_t number)
{
    char text[TIME_BYTES_MAX];
    uint64_t bits = piece->bits ? (uint64_t)number & UINT64_MAX >> (64 - piece->bits) : 0;
    size_t size = 0;
    if (piece->style == STYLE_PLAIN) size = (size_t)snprintf(text, sizeof text, "%" PRId64, number);
    if (piece->style == STYLE_HEX) size = (size_t)snprintf(text, sizeof text, "%0*" PRIx64, (int)piece->bits / 4, bits);
    if (piece->style == STYLE_BOOL) size = (size_t)snprintf(text, sizeof text, number ? "true" : "false");
    for (; (piece->style == STYLE_BIG || piece->style == STYLE_LITTLE) && size < piece->bits / 8; size++)
        text[size] = (char)(bits >> (piece->style == STYLE_BIG ? piece->bits - 8 - 8 * size : 8 * size));
    if (piece->style == STYLE_STRFTIME) size = format_utc_time(text, sizeof text, (const char *)piece->text.p, (time_t)(number / 1000));
    writer_bytes(output->out, slice_make(text, size));
}

static const struct record_part *layout_part(const struct layout_output *output, enum part_side side)
{
    return record_reader_part(output->reader, side, output->layout->with_defaults);
}

static const char *label_of_mark(const struct record_part *part)
{
    if (part->mark == MARK_BAD) return "[cannot be decoded] ";
    return part->mark == MARK_UNDECODED ? "[not decoded] " : part->mark == MARK_UNSURE && part->is_json ? "[unsure] " : "";
}

/* Hex, base64 and sizes are those of the stored bytes, as in kcat and rpk. But a size in binary frames what is printed. */
static void put_layout_part(const struct layout_output *output, const struct text_piece *piece)
{
    enum part_side side = tolower(piece->token) == 'k' ? PART_KEY : PART_VALUE;
    const struct plain_record *record = record_reader_record(output->reader);
    const struct record_header *header = output->header;
    struct slice bytes = side == PART_KEY ? (header ? header->key : record->key) : header ? header->value : record->value;
    bool is_size = isupper(piece->token), is_shown = is_size ? piece->style == STYLE_BIG || piece->style == STYLE_LITTLE : !piece->style;
    const struct record_part *part = is_shown && !header ? layout_part(output, side) : NULL;
    if (part) bytes = part->text;
    if (part && !is_size && output->layout->is_for_terminal) writer_bytes(output->out, slice_str(label_of_mark(part)));
    if (is_size)
        put_layout_number(output, piece, bytes.p || piece->token == 'V' ? (int64_t)bytes.n : -1);
    else
        put_layout_text(output, piece, bytes);
}

static void put_layout_reasons(const struct layout_output *output)
{
    const char *separator = "";
    for (enum part_side side = PART_KEY; side < PART_SIDES; side++) {
        const char *const words[] = {separator, part_side_name(side), ": ", layout_part(output, side)->reason};
        for (size_t i = 0; words[3] && i < ARRAY_COUNT(words); i++) put_layout_bytes(output, slice_str(words[i]));
        if (words[3]) separator = "; ";
    }
}

static void put_layout_date(const struct layout_output *output, const struct plain_record *record)
{
    LOCAL_ARENA(arena, SIZE_MAX);
    writer_bytes(output->out, slice_str(record->timestamp_type ? units_time_text(&arena, record->timestamp) : "-"));
}

static void put_layout_pieces(const struct layout_output *output, const struct text_piece *piece);

static void put_layout_headers(struct layout_output output, const struct text_piece *inner, const struct plain_record *record)
{
    for (size_t i = 0; i < record->header_count; i++) {
        output.header = &record->headers[i];
        put_layout_pieces(&output, inner);
        if (inner) continue;
        if (i) writer_u8(output.out, ',');
        put_layout_bytes(&output, output.header->key);
        writer_u8(output.out, '=');
        put_layout_bytes(&output, output.header->value.p ? output.header->value : slice_str(output.layout->null_header_text));
    }
}

static void put_layout_pieces(const struct layout_output *output, const struct text_piece *piece)
{
    const struct plain_record *record = record_reader_record(output->reader);
    for (; piece; piece = piece->next) {
        switch (piece->token) {
        case 0: writer_bytes(output->out, piece->text); break;
        case 't': put_layout_text(output, piece, slice_str(record->topic)); break;
        case 'p': put_layout_number(output, piece, record->partition); break;
        case 'o': put_layout_number(output, piece, record->offset); break;
        case 'T':
        case 'd': put_layout_number(output, piece, record->timestamp); break;
        case 'D': put_layout_date(output, record); break;
        case 'H': put_layout_number(output, piece, (int64_t)record->header_count); break;
        case 'i': put_layout_number(output, piece, output->layout->count); break;
        case 'h': put_layout_headers(*output, piece->inner, record); break;
        case 'E': put_layout_reasons(output); break;
        default: put_layout_part(output, piece); break;
        }
    }
}

void record_layout_write(struct record_layout *layout, struct record_reader *reader, struct writer *out)
{
    layout->count++;
    put_layout_pieces(&(struct layout_output){layout, reader, NULL, out}, layout->pieces);
}
