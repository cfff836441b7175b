/* What the walk over a value needs in every format: its steps, errors with their path, and the output. */
#include "broker/registry/formats/value_internal.h"

#include "common/array.h"
#include "common/charset.h"
#include "common/checked.h"
#include "common/json.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#define NAME_SHOWN_MAX        60
#define OUTPUT_BYTES_PER_STEP 16u
#define EXAMPLE_VALUES_MAX    2000u
#define EXAMPLE_DEPTH_MAX     16u

void value_allow_steps(struct value_codec *codec, uint64_t steps) { codec->work.steps_max = steps < codec->budget ? steps : codec->budget; }

size_t value_codec_memory(const struct value_codec *codec)
{
    return codec ? sizeof *codec + codec->lasting.arena.used + codec->lasting.pattern_bytes : 0;
}

void value_allow_memory(struct value_codec *codec)
{
    size_t kept = value_codec_memory(codec);
    codec->work.memory_max = min_size(codec->memory_max - min_size(codec->memory_max, kept), WORK_MEMORY_MAX);
    (void)work_has_room(&codec->work, kept > codec->memory_max);
}

bool value_pay_for_plans(struct value_codec *codec)
{
    uint64_t steps = codec->lasting.steps - codec->plan_steps;
    codec->plan_steps += steps;
    value_allow_steps(codec, codec->work.steps_max + steps);
    if (codec->lasting.failed) work_fail(&codec->work, "%s", codec->lasting.error);
    value_allow_memory(codec);
    work_spend(&codec->work, steps);
    return !codec->work.failed;
}

/* ---- errors ---- */

void value_make_legible(char *text)
{
    charset_mend_utf8((uint8_t *)text, strlen(text));
    charset_make_printable((uint8_t *)text, strlen(text));
}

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
    value_make_legible(error->path);
    value_make_legible(error->message);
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

void value_note_unchecked(struct value_codec *codec, const char *what, struct slice text, const char *why)
{
    if (++codec->unchecked_parts > UNCHECKED_NAMED_MAX) return;
    const char *before = codec->unchecked_parts > 1 ? "; " : "";
    value_put(codec, work_printf(&codec->work, "%s%s \"%.*s\" (%s)", before, what, BRIEF(text), why));
}

bool value_enter(struct value_codec *codec)
{
    if (codec->depth == VALUE_DEPTH_MAX) work_fail(&codec->work, "The record is nested more than %u levels deep", VALUE_DEPTH_MAX);
    if (!work_goes_on(&codec->work)) return false;
    codec->depth++;
    value_at_container(codec);
    return true;
}

/* ---- examples ---- */

bool example_is_within(const struct example_scope *scope, const void *type)
{
    while (scope && scope->type != type) scope = scope->outer;
    return scope != NULL;
}

bool example_has_room(struct value_codec *codec)
{
    return ++codec->example_values <= EXAMPLE_VALUES_MAX && codec->depth < EXAMPLE_DEPTH_MAX;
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

struct printed_entry {
    struct slice key;  /* as it is printed */
    size_t start, end; /* in the output, with the comma before it */
    bool is_replaced;
};

void value_begin_entry(struct value_codec *codec, struct items *entries)
{
    if (!codec->prints) return;
    struct printed_entry *entry = WORK_NEW(&codec->work, struct printed_entry);
    entry->start = writer_size(&codec->out);
    items_add(&codec->work, entries, entry);
}

static struct slice printed_key(const uint8_t *entry)
{
    const uint8_t *key = entry + (*entry == ',');
    size_t size = 1;
    while (key[size] != '"') size += key[size] == '\\' ? 2 : 1;
    return slice_make(key, size);
}

static void drop_replaced_entries(struct value_codec *codec, struct items entries)
{
    uint8_t *out = codec->out.buf->data;
    size_t first = ((struct printed_entry *)entries.at[0])->start, size = first, note = 0;
    while (note < codec->notes.count && codec->notes.at[note].at < first) note++;
    size_t kept_notes = note;
    ITEMS_FOR_EACH (&codec->work, entries, const struct printed_entry, entry) {
        size_t from = entry->start + (size == first && out[entry->start] == ',');
        for (; note < codec->notes.count && codec->notes.at[note].at < entry->end; note++) {
            codec->notes.at[note].at -= (uint32_t)(from - size);
            if (!entry->is_replaced) codec->notes.at[kept_notes++] = codec->notes.at[note];
        }
        if (entry->is_replaced) continue;
        memmove(out + size, out + from, entry->end - from);
        size += entry->end - from;
    }
    codec->notes.count = kept_notes;
    value_truncate(codec, size);
}

void value_end_entries(struct value_codec *codec, struct items entries)
{
    if (entries.count < 2 || codec->work.failed) return;
    uint8_t *out = codec->out.buf->data;
    for (uint32_t i = 0; i < entries.count; i++) {
        struct printed_entry *entry = entries.at[i];
        entry->key = printed_key(out + entry->start);
        entry->end = i + 1 < entries.count ? ((struct printed_entry *)entries.at[i + 1])->start : writer_size(&codec->out);
    }
    struct items sorted = items_by_name(&codec->work, entries);
    if (!items_repeated(sorted)) return;
    for (uint32_t i = 1; i < sorted.count; i++) {
        struct printed_entry *earlier = sorted.at[i - 1];
        earlier->is_replaced = slice_equal(earlier->key, ((struct printed_entry *)sorted.at[i])->key);
    }
    drop_replaced_entries(codec, entries);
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

static void add_value_note(struct value_codec *codec, size_t at, struct value_note note)
{
    struct value_notes *notes = &codec->notes;
    notes->is_cut |= notes->count == VALUE_NOTES_MAX;
    if (!codec->prints || codec->work.failed || notes->is_cut) return;
    ARRAY_GROW(notes->at, notes->count, codec->note_capacity, 4);
    note.at = (uint32_t)at;
    notes->at[notes->count++] = note;
}

void value_note_time(struct value_codec *codec, int64_t ms, enum value_note_kind kind)
{
    add_value_note(codec, writer_size(&codec->out), (struct value_note){.kind = kind, .ms = ms});
}

void value_note_union(struct value_codec *codec)
{
    add_value_note(codec, writer_size(&codec->out), (struct value_note){.kind = VALUE_UNION});
}

void value_put_field_name(struct value_codec *codec, struct slice json_name, struct slice name)
{
    value_put_name(codec, json_name);
    if (!slice_equal(json_name, name))
        add_value_note(codec, writer_size(&codec->out) - 1, (struct value_note){.kind = VALUE_FIELD_NAME, .name = name});
}

struct value_notes value_notes(const struct value_codec *codec) { return codec->notes; }

void value_truncate(struct value_codec *codec, size_t size)
{
    while (codec->notes.count > 0 && codec->notes.at[codec->notes.count - 1].at >= size) codec->notes.count--;
    if (codec->out.buf) codec->out.buf->size = size;
}

uint64_t value_little_endian(struct slice bytes)
{
    uint64_t bits = 0;
    for (size_t i = bytes.n; i > 0; i--) bits = bits << 8 | bytes.p[i - 1];
    return bits;
}
