/* The tables of test_schema_*.c. In a row, ` stands for a double quote. */
#ifndef SKIFF_TESTS_UNIT_REGISTRY_FORMATS_SCHEMA_ROWS_H
#define SKIFF_TESTS_UNIT_REGISTRY_FORMATS_SCHEMA_ROWS_H

#include "broker/registry/formats/schema.h"
#include "common/writer.h"
#include "tests/support/suite.h"

#include <stdio.h>

static struct arena row_arena;
static inline void rows_setup(void) { arena_init(&row_arena, SIZE_MAX); }
static inline void rows_teardown(void) { arena_deinit(&row_arena); }

static inline struct slice row_text(const char *row)
{
    size_t n = strlen(row);
    char *text = arena_alloc(&row_arena, n + 1);
    for (size_t i = 0; i < n; i++) text[i] = row[i] == '`' ? '"' : row[i];
    return slice_make(text, n);
}

/* A form feed in the row begins a reference with the name "ref". */
static inline struct schema *row_parse(enum schema_type type, const char *row, bool is_new, struct slice *error)
{
    struct schema_source source = {.type = type, .text = row_text(row), .is_new = is_new};
    struct schema_reference reference = {SLICE_LITERAL("ref"), SLICE_NULL};
    const char *mark = strchr(row, '\f');
    if (mark) {
        source.text.n = (size_t)(mark - row);
        reference.text = row_text(mark + 1);
        source.references = &reference;
        source.reference_count = 1;
    }
    return schema_parse(&source, &row_arena, error);
}

static inline struct schema *row_schema(enum schema_type type, const char *row)
{
    struct slice error = SLICE_NULL;
    struct schema *schema = row_parse(type, row, true, &error);
    ck_assert_msg(schema, "%.300s: %.*s", row, SLICE_ARG(error));
    return schema;
}

static inline const char *row_printed(enum schema_type type, const char *row, enum schema_form form)
{
    struct schema *schema = row_schema(type, row);
    struct slice error = SLICE_NULL, text = schema_text(schema, form, &row_arena, &error);
    schema_destroy(schema);
    return (const char *)(text.p ? text.p : error.p);
}

static inline void expect_text(enum schema_type type, const char *row, enum schema_form form, const char *expected)
{
    ck_assert_str_eq(row_printed(type, row, form), (const char *)row_text(expected).p);
}

static inline void expect_refusal(enum schema_type type, const char *row, const char *words)
{
    struct slice error = SLICE_NULL;
    struct schema *schema = row_parse(type, row, true, &error);
    ck_assert_msg(!schema && strstr((const char *)error.p, words), "%.300s: %.*s", row, SLICE_ARG(error));
}

/* `words` are part of a finding; NULL: the reader reads the writer. */
static inline void expect_verdict(enum schema_type type, const char *reader_row, const char *writer_row, const char *words)
{
    struct schema *reader = row_schema(type, reader_row), *writer = row_schema(type, writer_row);
    struct schema_findings findings = {0};
    bool reads = schema_can_read(reader, writer, (struct schema_question){.reader_is_new = true}, &row_arena, &findings), found = false;
    for (size_t i = 0; words && i < findings.count; i++) found |= strstr((const char *)findings.messages[i].p, words) != NULL;
    ck_assert_msg(words ? !reads && found : reads, "%.300s from %.300s: %.*s", reader_row, writer_row, SLICE_ARG(findings.messages[0]));
    schema_destroy(reader);
    schema_destroy(writer);
}

/* Large rows: `count` times `part`, in which # stands for the number of the round and @ for the next one. */
static inline const char *row_repeated(const char *before, const char *part, int count, const char *after)
{
    struct writer out;
    writer_init(&out, 0);
    writer_bytes(&out, slice_str(before));
    for (int i = 0; i < count; i++) {
        for (const char *c = part; *c; c++) {
            char number[16];
            if (*c == '#' || *c == '@') snprintf(number, sizeof number, "%d", i + (*c == '@'));
            writer_bytes(&out, *c == '#' || *c == '@' ? slice_str(number) : slice_make(c, 1));
        }
    }
    struct slice row = arena_printf(&row_arena, "%.*s%s", SLICE_ARG(writer_slice(&out)), after);
    writer_deinit(&out);
    return (const char *)row.p;
}

#endif
