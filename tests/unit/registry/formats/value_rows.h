/* The tables of test_value_*.c. Data is in hexadecimal, with blanks anywhere. As in schema_rows.h, ` stands for a double quote. */
#ifndef SKIFF_TESTS_UNIT_REGISTRY_FORMATS_VALUE_ROWS_H
#define SKIFF_TESTS_UNIT_REGISTRY_FORMATS_VALUE_ROWS_H

#include "broker/registry/formats/value.h"
#include "tests/unit/registry/formats/schema_rows.h"

#include <stdlib.h>

static inline struct slice row_bytes(const char *hex)
{
    uint8_t *bytes = arena_alloc(&row_arena, strlen(hex));
    size_t size = 0;
    for (; *hex; hex += *hex == ' ' ? 1 : 2) {
        if (*hex != ' ') bytes[size++] = (uint8_t)strtoul((char[]){hex[0], hex[1], 0}, NULL, 16);
    }
    return slice_make(bytes, size);
}

enum row_call { ROW_CHECK, ROW_DECODE, ROW_ENCODE };

/* The JSON, or the bytes behind the id, or "" after a check. Null after a refusal. */
static inline struct slice row_call(enum schema_type type, const char *row, enum row_call call, struct slice input,
                                    struct value_error *error)
{
    struct schema *schema = row_schema(type, row);
    struct value_codec *codec = value_codec_create(schema);
    struct value_frame frame = {.data = input};
    struct slice result = SLICE_NULL;
    *error = (struct value_error){0};
    if (call == ROW_CHECK && value_check(codec, &frame, error)) result = SLICE_LITERAL("");
    if (call == ROW_DECODE) result = value_decode(codec, &frame, error);
    if (call == ROW_ENCODE) result = value_encode(codec, 7, SLICE_NULL, input, error);
    if (call == ROW_ENCODE && result.p) {
        ck_assert(value_read_frame(result, SLICE_NULL, &frame, error) && frame.id == 7);
        result = frame.data;
    }
    result = arena_copy(&row_arena, result);
    value_codec_destroy(codec);
    schema_destroy(schema);
    return result;
}

static inline void expect_decoded(enum schema_type type, const char *row, const char *hex, const char *json)
{
    struct value_error error;
    ck_assert_msg(row_call(type, row, ROW_CHECK, row_bytes(hex), &error).p, "%.200s: %s", hex, error.message);
    struct slice printed = row_call(type, row, ROW_DECODE, row_bytes(hex), &error);
    ck_assert_msg(slice_equal(printed, row_text(json)), "%.200s: %.*s %s", hex, SLICE_ARG(printed), error.message);
}

static inline void expect_encoded(enum schema_type type, const char *row, const char *hex, const char *json)
{
    struct value_error error;
    struct slice bytes = row_call(type, row, ROW_ENCODE, row_text(json), &error);
    ck_assert_msg(slice_equal(bytes, row_bytes(hex)), "%.200s: %zu bytes %s", json, bytes.n, error.message);
}

static inline void expect_both_ways(enum schema_type type, const char *row, const char *hex, const char *json)
{
    expect_decoded(type, row, hex, json);
    expect_encoded(type, row, hex, json);
}

static inline void expect_error(enum schema_type type, const char *row, enum row_call call, struct slice input, const char *words)
{
    struct value_error error;
    bool is_refused = !row_call(type, row, call, input, &error).p;
    ck_assert_msg(is_refused && strstr(error.message, (const char *)row_text(words).p), "%s: %s", words, error.message);
}

static inline void expect_bad_data(enum schema_type type, const char *row, const char *hex, const char *words)
{
    expect_error(type, row, ROW_CHECK, row_bytes(hex), words);
    expect_error(type, row, ROW_DECODE, row_bytes(hex), words);
}

#endif
