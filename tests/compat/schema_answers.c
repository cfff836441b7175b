/* Answers the questions of tests/compat/schemas/beside.py with broker/registry/formats; Answers.java answers them with the Java libraries.
 *
 * A question is a line of words: TYPE, then one schema to print or two to compare (reader, writer). A schema is "TEXT,NAME,TEXT,...": its
 * own text, then its references. The answer is "refused WHY", "texts CANONICAL NORMALIZED RESOLVED SERIALIZED", "reads" or "fails WHY".
 * Everything but the first word is in base64. LENIENT in the environment chooses that policy.
 *
 * A question about a value is "check|decode|encode TYPE SCHEMA BYTES", and its answer "refused WHY" or "fits BYTES". BYTES are hexadecimal
 * digits, in base64 like the rest: JSON, or a record without its magic byte and id. */
#include "broker/registry/formats/value.h"
#include "common/assert.h"
#include "common/base64.h"
#include "common/str.h"

#include <stdio.h>
#include <stdlib.h>

static struct slice next_part(struct arena *arena, struct slice *rest)
{
    struct slice part;
    return str_split(rest, ',', &part) ? base64_decode(arena, BASE64_PADDED, part) : SLICE_NULL;
}

static struct schema *parse(struct arena *arena, enum schema_type type, struct slice word, struct slice *error)
{
    static struct schema_reference references[SCHEMA_REFERENCES_MAX];
    struct schema_source source = {.type = type, .text = next_part(arena, &word), .references = references, .is_new = true};
    while (word.p && source.reference_count < SCHEMA_REFERENCES_MAX) {
        references[source.reference_count].name = next_part(arena, &word);
        references[source.reference_count++].text = next_part(arena, &word);
    }
    return schema_parse(&source, arena, error);
}

static void say(struct arena *arena, const char *word, const struct slice *texts, size_t count)
{
    fputs(word, stdout);
    for (size_t i = 0; i < count; i++) printf(" %s", (const char *)base64_encode(arena, BASE64_PADDED, texts[i]).p);
    putchar('\n');
}

static struct slice from_hex(struct arena *arena, struct slice hex)
{
    uint8_t *bytes = arena_alloc(arena, hex.n / 2);
    for (size_t i = 0; i < hex.n / 2; i++) bytes[i] = (uint8_t)strtoul((char[]){(char)hex.p[2 * i], (char)hex.p[2 * i + 1], 0}, NULL, 16);
    return slice_make(bytes, hex.n / 2);
}

static struct slice to_hex(struct arena *arena, struct slice bytes)
{
    char *hex = arena_alloc(arena, 2 * bytes.n + 1);
    for (size_t i = 0; i < bytes.n; i++) snprintf(hex + 2 * i, 3, "%02x", bytes.p[i]);
    return slice_make(hex, 2 * bytes.n);
}

static struct slice call_codec(struct value_codec *codec, struct slice call, struct slice input, struct value_error *error)
{
    struct value_frame frame = {.data = input};
    if (slice_equal_str(call, "check")) return value_check(codec, &frame, error) ? SLICE_LITERAL("") : SLICE_NULL;
    if (slice_equal_str(call, "decode")) return value_decode(codec, &frame, error);
    struct slice bytes = value_encode(codec, 0, SLICE_NULL, input, error);
    return bytes.p && value_read_frame(bytes, SLICE_NULL, &frame, error) ? frame.data : SLICE_NULL;
}

static void answer_value(struct arena *arena, struct slice call, struct slice line)
{
    struct slice word, reason = SLICE_NULL;
    struct value_error error;
    enum schema_type type;
    bool known = str_split(&line, ' ', &word) && schema_type_parse(word, &type) && str_split(&line, ' ', &word);
    ASSERT(known);
    struct schema *schema = parse(arena, type, word, &reason);
    struct value_codec *codec = schema ? value_codec_create(schema) : NULL;
    struct slice result = codec ? call_codec(codec, call, from_hex(arena, next_part(arena, &line)), &error) : SLICE_NULL;
    struct slice text = result.p ? to_hex(arena, result)
                        : codec  ? slice_str(error.message)
                                 : arena_printf(arena, "schema: %.*s", SLICE_ARG(reason));
    say(arena, result.p ? "fits" : "refused", &text, 1);
    value_codec_destroy(codec);
    schema_destroy(schema);
}

static void answer(struct arena *arena, struct slice line)
{
    struct slice word, error = SLICE_NULL, texts[SCHEMA_SERIALIZED + 1];
    struct schema *schemas[2] = {NULL, NULL};
    enum schema_type type;
    (void)str_split(&line, ' ', &word);
    if (!schema_type_parse(word, &type)) {
        answer_value(arena, word, line);
        return;
    }
    for (size_t i = 0; i < 2 && !error.p && str_split(&line, ' ', &word); i++) schemas[i] = parse(arena, type, word, &error);
    for (int form = 0; form <= SCHEMA_SERIALIZED && !error.p && !schemas[1]; form++) {
        texts[form] = schema_text(schemas[0], (enum schema_form)form, arena, &error);
    }
    if (error.p) {
        say(arena, "refused", &error, 1);
    } else if (!schemas[1]) {
        say(arena, "texts", texts, SCHEMA_SERIALIZED + 1);
    } else {
        struct schema_findings findings;
        bool reads =
            schema_can_read(schemas[0], schemas[1],
                            (struct schema_question){.reader_is_new = true, .is_lenient = getenv("LENIENT") != NULL}, arena, &findings);
        say(arena, reads ? "reads" : "fails", findings.messages, findings.count);
    }
    schema_destroy(schemas[0]);
    schema_destroy(schemas[1]);
}

int main(void)
{
    char *line = NULL;
    size_t capacity = 0;
    for (ssize_t n; (n = getline(&line, &capacity, stdin)) > 0;) {
        struct arena arena;
        arena_init(&arena, SIZE_MAX);
        answer(&arena, str_trim(slice_make(line, (size_t)n)));
        arena_deinit(&arena);
    }
    free(line);
    return 0;
}
