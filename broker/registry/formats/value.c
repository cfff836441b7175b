/* The entry points for values: the frame, the limits of a call, errors with their path, and the output. */
#include "broker/registry/formats/value_internal.h"

#include "common/charset.h"
#include "common/checked.h"
#include "common/json.h"
#include "common/mem.h"
#include "common/pattern.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

enum { MAGIC_ID, MAGIC_GUID };
#define NAME_SHOWN_MAX        60
#define OUTPUT_BYTES_PER_STEP 16u
#define OUTPUT_KEPT_MAX       (1u << 20) /* a larger buffer is freed by the next call */
#define STACK_KEPT_MAX        1024u

static const struct {
    bool (*read)(struct value_codec *codec, const struct value_frame *frame);
    bool (*write)(struct value_codec *codec, struct slice message, const struct tree *json);
    struct slice (*type_name)(struct value_codec *codec, const struct value_frame *frame);
} value_formats[] = {
    [SCHEMA_AVRO] = {avro_read_value, avro_write_value, avro_type_name},
    [SCHEMA_JSON] = {json_schema_read_value, json_schema_write_value, json_schema_type_name},
    [SCHEMA_PROTOBUF] = {protobuf_read_value, protobuf_write_value, protobuf_type_name},
};

/* Names and values in an error come from a record, and may have been cut within a character. */
static void make_legible(char *text)
{
    charset_mend_utf8((uint8_t *)text, strlen(text));
    charset_make_printable((uint8_t *)text, strlen(text));
}

static PRINTF_LIKE(2, 3) bool refuse_frame(struct value_error *error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    error->path[0] = 0;
    (void)vsnprintf(error->message, sizeof error->message, format, arguments);
    va_end(arguments);
    return false;
}

bool value_read_frame(struct slice bytes, struct slice header, struct value_frame *frame, struct value_error *error)
{
    struct slice prefix = header.p ? header : bytes;
    const char *subject = header.p ? "the header with the schema id" : "it";
    struct reader in = reader_make(prefix);
    uint8_t magic = reader_u8(&in);
    if (magic > MAGIC_GUID)
        return refuse_frame(error, "%s begins with the byte 0x%02x, not with the magic byte 0 and a schema id", subject, magic);
    *frame = (struct value_frame){.id = -1};
    if (magic == MAGIC_GUID) frame->guid = reader_bytes(&in, VALUE_GUID_SIZE);
    if (magic == MAGIC_ID) frame->id = reader_i32(&in);
    if (!reader_ok(&in)) return refuse_frame(error, "%s has %zu bytes, too few for the magic byte and a schema id", subject, prefix.n);
    if (magic == MAGIC_ID && frame->id < 0) return refuse_frame(error, "%s has the negative schema id %d", subject, frame->id);
    if (header.p) frame->indexes = slice_make(in.p, in.left);
    frame->data = header.p ? bytes : slice_make(in.p, in.left);
    return true;
}

struct value_codec *value_codec_create(const struct schema *schema)
{
    struct value_codec *codec = mem_alloc(sizeof *codec);
    codec->type = schema->type;
    codec->parsed = schema->parsed;
    work_init(&codec->work, schema->seed);
    codec->work.subject = "record";
    work_init(&codec->lasting, schema->seed);
    codec->plans = work_map(&codec->lasting);
    codec->budget = UINT64_MAX;
    return codec;
}

void value_codec_destroy(struct value_codec *codec)
{
    if (!codec) return;
    for (uint32_t i = 0; i < codec->patterns.count; i++) pattern_destroy(codec->patterns.at[i]);
    mem_free(codec->pb_values);
    work_deinit(&codec->lasting);
    writer_deinit(&codec->out);
    mem_free(codec);
}

static void allow_value_steps(struct value_codec *codec, uint64_t steps)
{
    codec->work.steps_max = steps < codec->budget ? steps : codec->budget;
}

bool value_pay_for_plans(struct value_codec *codec)
{
    uint64_t steps = codec->lasting.steps - codec->plan_steps;
    codec->plan_steps += steps;
    allow_value_steps(codec, codec->work.steps_max + steps);
    if (codec->lasting.failed) work_fail(&codec->work, "%s", codec->lasting.error);
    work_spend(&codec->work, steps);
    return !codec->work.failed;
}

static void begin_value_call(struct value_codec *codec, size_t input_size, bool prints, struct value_error *error)
{
    codec->work.steps = 0;
    allow_value_steps(codec, VALUE_STEPS_BASE + (uint64_t)VALUE_STEPS_PER_BYTE * input_size);
    codec->work.failed = false;
    codec->prints = prints;
    codec->error = error;
    if (writer_size(&codec->out) > OUTPUT_KEPT_MAX) writer_deinit(&codec->out);
    value_truncate(codec, 0);
}

static bool end_value_call(struct value_codec *codec, bool fits)
{
    const char *failure = codec->work.error;
    arena_deinit(&codec->work.arena);
    if (codec->pb_value_capacity > STACK_KEPT_MAX) {
        mem_free(codec->pb_values);
        codec->pb_values = NULL;
        codec->pb_value_capacity = 0;
    }
    if (!codec->work.failed) return fits;
    /* The work's sentence continues that of the caller. */
    bool is_capital = failure[0] >= 'A' && failure[0] <= 'Z';
    (void)refuse_frame(codec->error, "%c%.500s", failure[0] | (is_capital ? 0x20 : 0), failure + 1);
    make_legible(codec->error->message);
    return false;
}

static bool read_value_frame(struct value_codec *codec, const struct value_frame *frame, bool prints, struct value_error *error)
{
    begin_value_call(codec, frame->data.n, prints, error);
    return end_value_call(codec, value_formats[codec->type].read(codec, frame));
}

bool value_check(struct value_codec *codec, const struct value_frame *frame, struct value_error *error)
{
    return read_value_frame(codec, frame, false, error);
}

static void end_value_budget(struct value_codec *codec, uint64_t *steps_left)
{
    codec->budget = UINT64_MAX;
    *steps_left -= codec->work.steps < *steps_left ? codec->work.steps : *steps_left;
}

bool value_check_within(struct value_codec *codec, const struct value_frame *frame, uint64_t *steps_left, struct value_error *error)
{
    codec->budget = *steps_left;
    bool fits = value_check(codec, frame, error);
    end_value_budget(codec, steps_left);
    return fits;
}

struct slice value_type_name(struct value_codec *codec, const struct value_frame *frame, uint64_t *steps_left, struct value_error *error)
{
    codec->budget = *steps_left;
    begin_value_call(codec, frame->data.n, false, error);
    struct slice name = value_formats[codec->type].type_name(codec, frame);
    end_value_budget(codec, steps_left);
    return end_value_call(codec, name.p != NULL) ? name : SLICE_NULL;
}

struct slice value_decode(struct value_codec *codec, const struct value_frame *frame, struct value_error *error)
{
    return read_value_frame(codec, frame, true, error) ? writer_slice(&codec->out) : SLICE_NULL;
}

struct slice value_encode(struct value_codec *codec, int32_t id, struct slice message, struct slice json, struct value_error *error)
{
    begin_value_call(codec, json.n, true, error);
    writer_u8(&codec->out, MAGIC_ID);
    writer_i32(&codec->out, id);
    if (!text_is_utf8(json)) work_fail(&codec->work, "The JSON is not valid UTF-8");
    if (message.p && codec->type != SCHEMA_PROTOBUF) work_fail(&codec->work, "Only a Protobuf schema has messages to choose from");
    const struct tree *tree = tree_parse(&codec->work, json, TREE_VALUE);
    bool fits = !codec->work.failed && value_formats[codec->type].write(codec, message, tree);
    return end_value_call(codec, fits) ? writer_slice(&codec->out) : SLICE_NULL;
}

/* ---- errors ---- */

/* Of a long path the end is kept. */
static void format_value_path(const struct value_codec *codec, char *path, size_t capacity)
{
    static const char cut[] = "...";
    size_t start = capacity - 1;
    path[start] = 0;
    for (unsigned depth = codec->depth; depth > 0; depth--) {
        const struct value_level *level = &codec->path[depth];
        char part[NAME_SHOWN_MAX + 8] = "";
        if (level->name.p) (void)snprintf(part, sizeof part, ".%.*s", (int)min_size(level->name.n, NAME_SHOWN_MAX), level->name.p);
        if (!level->name.p && level->index >= 0) (void)snprintf(part, sizeof part, "[%" PRId64 "]", level->index);
        bool fits = strlen(part) + strlen(cut) <= start;
        size_t size = strlen(fits ? part : cut);
        start -= size;
        memcpy(path + start, fits ? part : cut, size);
        if (!fits) break;
    }
    start += path[start] == '.';
    memmove(path, path + start, capacity - start);
}

bool value_refuse(struct value_codec *codec, const char *format, ...)
{
    struct value_error *error = codec->error;
    if (codec->trials > 0 || codec->work.failed) return false;
    format_value_path(codec, error->path, sizeof error->path);
    int at = error->path[0] ? snprintf(error->message, sizeof error->message, "field %s: ", error->path) : 0;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(error->message + at, sizeof error->message - (size_t)at, format, arguments);
    va_end(arguments);
    make_legible(error->path);
    make_legible(error->message);
    return false;
}

bool value_expected(struct value_codec *codec, const char *wanted, const struct tree *found)
{
    if (found->kind > TREE_STRING)
        return value_refuse(codec, "expected %s, but found an %s", wanted, found->kind == TREE_ARRAY ? "array" : "object");
    const char *quote = found->kind == TREE_STRING ? "\"" : "";
    return value_refuse(codec, "expected %s, but found %s%.*s%s%s", wanted, quote, (int)min_size(found->text.n, NAME_SHOWN_MAX),
                        found->text.p, found->text.n > NAME_SHOWN_MAX ? "..." : "", quote);
}

bool value_enter(struct value_codec *codec)
{
    if (codec->depth == VALUE_DEPTH_MAX) work_fail(&codec->work, "The record is nested more than %u levels deep", VALUE_DEPTH_MAX);
    if (!work_goes_on(&codec->work)) return false;
    codec->depth++;
    value_at_container(codec);
    return true;
}

/* ---- output ---- */

/* Pays for `size` bytes of output. False if they are not to be written. */
static bool reserve_value_output(struct value_codec *codec, size_t size)
{
    if (!codec->prints) return false;
    work_spend(&codec->work, size / OUTPUT_BYTES_PER_STEP);
    if (writer_size(&codec->out) + size > VALUE_OUTPUT_MAX)
        work_fail(&codec->work, "The record is too large: the result has more than %u MiB", VALUE_OUTPUT_MAX >> 20);
    return !codec->work.failed;
}

void value_put(struct value_codec *codec, struct slice bytes)
{
    if (reserve_value_output(codec, bytes.n)) writer_bytes(&codec->out, bytes);
}

void value_put_format(struct value_codec *codec, const char *format, ...)
{
    if (!codec->prints) return;
    char text[64];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    value_put(codec, slice_str(text));
}

void value_put_string(struct value_codec *codec, struct slice text)
{
    const size_t escape_size = sizeof "\\u0000" - 1;
    if (!codec->prints) return;
    size_t size = text.n + 2;
    for (size_t i = 0; i < text.n; i++) size += text.p[i] < ' ' || text.p[i] == 0x7f ? escape_size - 1 : 0;
    if (reserve_value_output(codec, size)) json_put_text(&(struct json){.buffer = &codec->out}, NULL, text.p ? text : SLICE_LITERAL(""));
}

void value_put_base64(struct value_codec *codec, struct slice bytes)
{
    if (reserve_value_output(codec, bytes.n / 3 * 4 + 6))
        json_put_base64(&(struct json){.buffer = &codec->out}, NULL, bytes.p ? bytes : SLICE_LITERAL(""));
}

void value_put_comma(struct value_codec *codec)
{
    if (!codec->prints) return;
    struct slice printed = writer_slice(&codec->out);
    if (printed.n > 0 && printed.p[printed.n - 1] != '[' && printed.p[printed.n - 1] != '{') value_put_word(codec, ",");
}

void value_put_name(struct value_codec *codec, struct slice name)
{
    if (!codec->prints) return;
    value_put_comma(codec);
    value_put_string(codec, name);
    value_put_word(codec, ":");
}

void value_put_varint(struct value_codec *codec, uint64_t number)
{
    if (reserve_value_output(codec, uvarint_size(number))) writer_uvarint(&codec->out, number);
}

void value_put_little_endian(struct value_codec *codec, uint64_t bits, size_t size)
{
    uint8_t bytes[sizeof bits];
    for (size_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t)(bits >> 8 * i);
    value_put(codec, slice_make(bytes, size));
}

void value_truncate(struct value_codec *codec, size_t size)
{
    if (codec->out.buf) codec->out.buf->size = size;
}

uint64_t value_little_endian(struct slice bytes)
{
    uint64_t bits = 0;
    for (size_t i = bytes.n; i > 0; i--) bits = bits << 8 | bytes.p[i - 1];
    return bits;
}
