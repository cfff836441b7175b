#include "broker/tables/format/table_json.h"

#include "common/assert.h"

json_t *table_json_parse(struct slice text)
{
    return text.p && text.n <= TABLE_JSON_BYTES_MAX ? jansson()->json_loadb((const char *)text.p, text.n, 0, NULL) : NULL;
}

json_t *table_json_make(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    json_t *json = jansson()->json_vpack_ex(NULL, 0, format, arguments);
    va_end(arguments);
    ASSERT(json);
    return json;
}

const char *table_json_print(const json_t *json, struct arena *arena)
{
    LOCAL_WRITER(out, 0);
    doc_write(json, &out);
    return arena_text(arena, writer_slice(&out));
}

int64_t table_json_number(const json_t *object, const char *name, int64_t fallback)
{
    const json_t *member = doc_get(object, name);
    return json_is_integer(member) ? jansson()->json_integer_value(member) : fallback;
}

json_t *table_json_find(const json_t *array, const char *name, int64_t number)
{
    for (size_t i = 0; i < doc_size(array); i++) {
        if (table_json_number(doc_at(array, i), name, ~number) == number) return doc_at(array, i);
    }
    return NULL;
}

json_t *table_json_ensure(json_t *object, const char *name, json_type type)
{
    const json_t *member = doc_get(object, name);
    if (!member || json_typeof(member) != type) doc_put(object, name, type == JSON_ARRAY ? doc_array() : doc_object());
    return doc_get(object, name);
}
