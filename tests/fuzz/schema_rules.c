#include "tests/fuzz/schema_rules.h"

#include "broker/registry/formats/work_internal.h"
#include "common/assert.h"
#include "common/str.h"

static void check_message(struct slice message) { ASSERT(message.n > 0 && message.n <= SCHEMA_MESSAGE_MAX && text_is_utf8(message)); }

static struct schema *parsed_or_explained(struct schema_source source, struct arena *arena, struct slice *error)
{
    struct schema *schema = schema_parse(&source, arena, error);
    if (!schema) check_message(*error);
    return schema;
}

/* What a registry stores, it must be able to load; and it must find that text again when a client sends it back. */
static void check_stored_form(const struct schema *schema, struct schema_source source, enum schema_form form, struct arena *arena)
{
    struct slice error = SLICE_NULL;
    source.text = schema_text(schema, form, arena, &error);
    source.is_new = false;
    if (!source.text.p) {
        check_message(error);
        return;
    }
    ASSERT(text_is_utf8(source.text));
    if (form != SCHEMA_CANONICAL && form != SCHEMA_NORMALIZED) return;
    struct schema *again = parsed_or_explained(source, arena, &error);
    ASSERT(again && slice_equal(schema_text(again, form, arena, &error), source.text));
    schema_destroy(again);
}

static void check_verdict(const struct schema *reader, const struct schema *writer, struct arena *arena)
{
    struct schema_findings findings;
    bool reads = schema_can_read(reader, writer, (struct schema_question){.reader_is_new = true}, arena, &findings);
    ASSERT(reads == (findings.count == 0) && findings.count <= SCHEMA_MESSAGES_MAX);
    for (size_t i = 0; i < findings.count; i++) check_message(findings.messages[i]);
    ASSERT(reads || reader != writer || str_begins_with(findings.messages[0], "{errorType:'NOT_COMPARED'") ||
           str_begins_with(findings.messages[0], "{errorType:'AMBIGUOUS_ALIAS'") ||
           str_begins_with(findings.messages[0], "{errorType:'MISSING_UNION"));
}

/* A small input never meets a bound. So each call is also run with only a few steps left, to fail in the middle of its work. */
static void check_running_out(const struct schema_source *source, uint64_t dice)
{
    const struct schema_format *format = schema_format(source->type);
    struct work whole;
    work_init(&whole, 0);
    const void *schema = format->parse(&whole, source);
    for (int call = 0; call < (whole.failed ? 1 : 5); call++) {
        struct work work;
        work_init(&work, 0);
        work.steps = WORK_STEPS_MAX - dice % (1 + (call ? whole.steps / 2 : whole.steps));
        if (call == 0) (void)format->parse(&work, source);
        if (call == 1) format->compare(&work, schema, schema, (struct sides){"new", "old", dice % 2});
        if (call > 1) (void)format->print(&work, schema, call == 2 ? SCHEMA_CANONICAL : call == 3 ? SCHEMA_NORMALIZED : SCHEMA_SERIALIZED);
        work_deinit(&work);
    }
    work_deinit(&whole);
}

void schema_rules_check(enum schema_type type, struct slice input)
{
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    struct slice rest = input, texts[2] = {SLICE_NULL, SLICE_NULL}, error;
    for (size_t i = 0; i < 2; i++) (void)str_split(&rest, '\f', &texts[i]);
    struct schema_reference reference = {SLICE_LITERAL("ref"), rest};
    struct schema *schemas[2] = {NULL, NULL};
    for (size_t i = 0; i < 2 && texts[i].p; i++) {
        struct schema_source source = {type, texts[i], &reference, rest.p != NULL, .is_new = i == 0, .needs_imports = input.n % 2};
        schemas[i] = parsed_or_explained(source, &arena, &error);
        if (text_is_utf8(input)) check_running_out(&source, map_hash(i, input));
        if (!schemas[i]) continue;
        for (int form = 0; form <= SCHEMA_IDENTITY; form++) check_stored_form(schemas[i], source, (enum schema_form)form, &arena);
        check_verdict(schemas[i], schemas[i], &arena);
    }
    if (schemas[0] && schemas[1]) check_verdict(schemas[0], schemas[1], &arena);
    schema_destroy(schemas[0]);
    schema_destroy(schemas[1]);
    arena_deinit(&arena);
}
