/* Answers the questions of tests/compat/schemas/beside.py with broker/registry/formats; Answers.java answers them with the Java libraries.
 *
 * A question is a line of words: TYPE, then one schema to print or two to compare (reader, writer). A schema is "TEXT,NAME,TEXT,...": its
 * own text, then its references. The answer is "refused WHY", "texts CANONICAL NORMALIZED RESOLVED SERIALIZED", "reads" or "fails WHY".
 * Everything but the first word is in base64. LENIENT in the environment chooses that policy. */
#include "broker/registry/formats/schema.h"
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

static void answer(struct arena *arena, struct slice line)
{
    struct slice word, error = SLICE_NULL, texts[SCHEMA_SERIALIZED + 1];
    struct schema *schemas[2] = {NULL, NULL};
    enum schema_type type;
    bool known = str_split(&line, ' ', &word) && schema_type_parse(word, &type);
    ASSERT(known);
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
