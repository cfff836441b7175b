#include "broker/registry/core/document.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/charset.h"
#include "common/mem.h"
#include "common/str.h"

#include <stdlib.h>
#include <strings.h>

/* An upper bound: every value but the first follows a comma or a bracket. */
static size_t count_json_values(struct slice text)
{
    size_t count = 1;
    bool is_in_string = false;
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        if (c == '"')
            is_in_string = !is_in_string;
        else if (is_in_string)
            i += c == '\\';
        else
            count += c == ',' || c == '[' || c == '{';
    }
    return count;
}

json_t *doc_parse_object(struct slice text)
{
    if (text.n == 0 || count_json_values(text) > DOC_VALUES_MAX) return NULL;
    json_t *value = jansson()->json_loadb((const char *)text.p, text.n, 0, NULL);
    if (json_is_object(value)) return value;
    doc_unref(value);
    return NULL;
}

struct slice doc_explain_refusal(struct slice text, struct arena *arena)
{
    json_error_t error;
    if (text.n == 0) return SLICE_LITERAL("is empty");
    if (count_json_values(text) > DOC_VALUES_MAX) return arena_printf(arena, "has more than %d values", DOC_VALUES_MAX);
    json_t *value = jansson()->json_loadb((const char *)text.p, text.n, JSON_DECODE_ANY, &error);
    if (!value) return arena_printf(arena, "is not JSON at line %d, column %d: %s", error.line, error.column, error.text);
    doc_unref(value);
    return SLICE_LITERAL("is not an object");
}

/* json_decref() would link the library. True, false and null have the greatest count, and are never freed. */
void doc_unref(json_t *value)
{
    if (value && value->refcount != SIZE_MAX && --value->refcount == 0) jansson()->json_delete(value);
}

static int write_json_piece(const char *piece, size_t size, void *out)
{
    writer_bytes(out, slice_make(piece, size));
    return 0;
}

void doc_write(const json_t *value, struct writer *out)
{
    int failed = jansson()->json_dump_callback(value, write_json_piece, out, JSON_COMPACT | JSON_ENCODE_ANY);
    ASSERT(!failed);
}

bool doc_equal(const json_t *a, const json_t *b) { return a == b || jansson()->json_equal(a, b); }

json_t *doc_get(const json_t *object, const char *name)
{
    json_t *value = jansson()->json_object_get(object, name);
    return json_is_null(value) ? NULL : value;
}

const char *doc_text(const json_t *object, const char *name) { return jansson()->json_string_value(doc_get(object, name)); }

bool doc_number(const json_t *object, const char *name, int32_t *number)
{
    const json_t *value = doc_get(object, name);
    json_int_t wide = jansson()->json_integer_value(value);
    if (!json_is_integer(value) || wide < INT32_MIN || wide > INT32_MAX) return false;
    *number = (int32_t)wide;
    return true;
}

bool doc_loose_number(const json_t *object, const char *name, int32_t *number)
{
    const json_t *value = doc_get(object, name);
    int64_t quoted = 0;
    if (json_is_string(value) ? !str_parse_i64(str_trim(slice_str(doc_text(object, name))), &quoted) : !json_is_number(value)) return false;
    double real = json_is_string(value) ? (double)quoted : jansson()->json_number_value(value);
    if (real < INT32_MIN || real > INT32_MAX || real < (int32_t)real || real > (int32_t)real) return false;
    *number = (int32_t)real;
    return true;
}

json_t *doc_loose_flag(const json_t *object, const char *name)
{
    json_t *value = doc_get(object, name);
    const char *text = doc_text(object, name);
    if (!text) return json_is_boolean(value) ? value : NULL;
    if (strcasecmp(text, "true") == 0) return doc_flag(true);
    return strcasecmp(text, "false") == 0 ? doc_flag(false) : NULL;
}

const char **doc_sorted_names(json_t *container, struct arena *arena, size_t *count)
{
    const struct jansson *lib = jansson();
    const char **names = arena_calloc(arena, doc_size(container) + lib->json_object_size(container), sizeof *names);
    size_t found = 0;
    for (void *at = lib->json_object_iter(container); at; at = lib->json_object_iter_next(container, at))
        names[found++] = lib->json_object_iter_key(at);
    for (size_t i = 0; i < doc_size(container); i++) {
        const char *name = lib->json_string_value(doc_at(container, i));
        if (name) names[found++] = name;
    }
    qsort(names, found, sizeof *names, compare_strings);
    *count = 0;
    for (size_t i = 0; i < found; i++)
        if (*count == 0 || strcmp(names[*count - 1], names[i]) != 0) names[(*count)++] = names[i];
    return names;
}

json_t *doc_string(struct slice text)
{
    char *copy = mem_alloc(text.n + 1);
    for (size_t i = 0; i < text.n; i++) copy[i] = (char)(text.p[i] ? text.p[i] : '?');
    charset_mend_utf8((uint8_t *)copy, text.n);
    json_t *value = jansson()->json_stringn(copy, text.n);
    ASSERT(value != NULL);
    mem_free(copy);
    return value;
}

json_t *doc_copy(json_t *object) { return json_is_object(object) ? jansson()->json_copy(object) : doc_object(); }

void doc_put(json_t *object, const char *name, json_t *value)
{
    if (!value) {
        (void)jansson()->json_object_del(object, name);
        return;
    }
    int failed = jansson()->json_object_set_new(object, name, value);
    ASSERT(!failed);
}

void doc_append(json_t *array, json_t *value)
{
    int failed = jansson()->json_array_append_new(array, value);
    ASSERT(!failed);
}

void doc_put_all(json_t *object, json_t *from)
{
    int failed = json_is_object(from) ? jansson()->json_object_update(object, from) : 0;
    ASSERT(!failed);
}
