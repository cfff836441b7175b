/* From bodies to the schemas of broker/registry/formats, and their comparison. See registry_internal.h.
 *
 * A stored schema is parsed each time that it is needed: parsed schemas take many times the memory of their texts, and are needed only when
 * a subject gets a new version. */
#include "broker/registry/core/registry_internal.h"
#include "broker/registry/formats/value.h"
#include "common/checked.h"

#include <stdlib.h>
#include <strings.h>

#define SHOWN_SCHEMA_MAX 2000 /* bytes of the old schema among the conflicts */

/* ---- references ---- */

struct reference_walk {
    struct rest_call *call;
    bool is_new;
    bool is_shown;    /* the answer will have the referenced schemas */
    struct map names; /* that have been met */
    struct schema_reference *found;
    size_t count;
    struct slice error;
};

static struct subject_version *find_referenced_version(struct rest_call *call, const char *subject, const json_t *reference)
{
    const char *target = doc_text(reference, "subject");
    int32_t number = 0;
    if (!target || !doc_text(reference, "name") || !doc_number(reference, "version", &number)) return NULL;
    struct arena_mark mark = arena_mark(&call->arena);
    const struct subject *found = catalog_subject(call->catalog, subject_qualify(target, subject, &call->arena));
    arena_rewind(&call->arena, mark);
    return subject_find_version(found, number);
}

static struct slice explain_missing_reference(struct rest_call *call, const json_t *reference)
{
    int32_t number = 0;
    (void)doc_number(reference, "version", &number);
    return arena_explain(&call->arena,
                         "The reference '%.*s' names version %d of subject '%.*s', which does not exist: register that first.",
                         QUOTE_ARG(slice_str(doc_text(reference, "name"))), number, QUOTE_ARG(slice_str(doc_text(reference, "subject"))));
}

/* Depth first, so that each comes behind those that it refers to. Each level adds a name, which bounds the depth and ends cycles. */
static bool walk_references(struct reference_walk *walk, const char *subject, const json_t *body)
{
    const json_t *references = doc_get(body, "references");
    for (size_t i = 0; i < doc_size(references); i++) {
        const json_t *reference = doc_at(references, i);
        struct slice name = slice_str(doc_text(reference, "name"));
        if (name.p && map_get(&walk->names, name)) continue;
        struct subject_version *target = find_referenced_version(walk->call, subject, reference);
        if (!target || (walk->is_new && target->is_deleted))
            walk->error = explain_missing_reference(walk->call, reference);
        else if (map_count(&walk->names) == SCHEMA_REFERENCES_MAX)
            walk->error =
                arena_printf(&walk->call->arena, "It has more than %u references, with those of its references.", SCHEMA_REFERENCES_MAX);
        else if (walk->is_shown && !rest_demand(walk->call, ACL_DESCRIBE, target->subject->name))
            return false;
        if (!target || walk->error.p) return false;
        map_put(&walk->names, name, target);
        if (!walk_references(walk, target->subject->name, target->body)) return false;
        walk->found[walk->count++] = (struct schema_reference){name, slice_str(doc_text(target->body, "schema"))};
    }
    return true;
}

bool rest_demand_references(struct rest_call *call, const char *subject, const json_t *body)
{
    struct reference_walk walk = {
        .call = call, .is_shown = true, .found = arena_calloc(&call->arena, SCHEMA_REFERENCES_MAX, sizeof *walk.found)};
    map_init(&walk.names, call->catalog->seed);
    (void)walk_references(&walk, subject, body);
    map_deinit(&walk.names);
    return !rest_is_refused(call);
}

bool rest_pin_references(struct rest_call *call, json_t *body)
{
    const json_t *references = doc_get(body, "references");
    for (size_t i = 0; i < doc_size(references); i++) {
        json_t *reference = doc_at(references, i);
        const struct subject_version *target = find_referenced_version(call, call->subject, reference);
        if (!rest_demand(call, ACL_DESCRIBE, subject_qualify(doc_text(reference, "subject"), call->subject, &call->arena))) return false;
        if (target) doc_put(reference, "version", doc_integer(target->number));
    }
    return true;
}

static int compare_reference_texts(const json_t *a, const json_t *b, const char *member)
{
    const char *first = doc_text(a, member), *second = doc_text(b, member);
    return strcmp(first ? first : "", second ? second : "");
}

static int compare_references(const void *a, const void *b)
{
    const json_t *first = *(const json_t *const *)a, *second = *(const json_t *const *)b;
    int32_t numbers[2] = {0, 0};
    (void)doc_number(first, "version", &numbers[0]);
    (void)doc_number(second, "version", &numbers[1]);
    int order = compare_reference_texts(first, second, "subject");
    if (order == 0) order = (numbers[0] > numbers[1]) - (numbers[0] < numbers[1]);
    return order ? order : compare_reference_texts(first, second, "name");
}

json_t *rest_sort_references(struct rest_call *call, const json_t *references)
{
    size_t count = doc_size(references);
    if (count == 0) return NULL;
    struct arena_mark mark = arena_mark(&call->arena);
    json_t **all = arena_calloc(&call->arena, count, sizeof(json_t *)), *sorted = doc_array();
    for (size_t i = 0; i < count; i++) all[i] = doc_at(references, i);
    qsort(all, count, sizeof(json_t *), compare_references);
    for (size_t i = 0; i < count; i++)
        if (i == 0 || !doc_equal(all[i - 1], all[i])) doc_append(sorted, json_incref(all[i]));
    arena_rewind(&call->arena, mark);
    return sorted;
}

/* ---- texts ---- */

bool rest_fill_source(struct rest_call *call, const char *subject, const json_t *body, struct schema_source *source, struct slice *error)
{
    struct reference_walk walk = {.call = call, .is_new = source->is_new};
    source->text = slice_str(doc_text(body, "schema"));
    source->drops_features = call->drops_features;
    source->seed = call->catalog->seed;
    if (call->request) source->memory_max = max_size(call->request->catalog_bytes_max / 2, SCHEMA_MEMORY_LEAST);
    if (!schema_type_parse(slice_str(doc_text(body, "schemaType")), &source->type)) {
        *error = SLICE_LITERAL("Its type is not AVRO, JSON or PROTOBUF.");
        return false;
    }
    const json_t *config = source->is_new ? rest_config_in_force(call) : NULL;
    source->needs_imports = json_is_true(doc_get(config, "validateFields"));
    if (json_is_false(doc_get(config, "validateNewSchemas"))) {
        walk.is_new = false;
        source->is_new = source->type != SCHEMA_AVRO; /* no client could load what fails the checks of the other types */
    }
    if (doc_get(body, "references")) walk.found = arena_calloc(&call->arena, SCHEMA_REFERENCES_MAX, sizeof *walk.found);
    map_init(&walk.names, call->catalog->seed);
    bool is_complete = walk_references(&walk, subject, body);
    map_deinit(&walk.names);
    *error = walk.error;
    source->references = walk.found;
    source->reference_count = walk.count;
    return is_complete;
}

/* `source` says only how to parse. NULL: see *error. */
static struct schema *parse_body_as(struct rest_call *call, const char *subject, const json_t *body, struct schema_source source,
                                    struct slice *error)
{
    return rest_fill_source(call, subject, body, &source, error) ? schema_parse(&source, &call->arena, error) : NULL;
}

static struct schema *parse_schema_body(struct rest_call *call, const char *subject, const json_t *body, bool is_new, struct slice *error)
{
    return parse_body_as(call, subject, body, (struct schema_source){.is_new = is_new}, error);
}

void rest_warn_of_unchecked(struct rest_call *call, const json_t *body, int32_t id)
{
    struct slice error;
    struct schema *schema = parse_schema_body(call, call->subject, body, false, &error);
    struct slice parts = schema ? value_unchecked(schema, &call->arena) : SLICE_NULL;
    schema_destroy(schema);
    if (!parts.p) return;
    writer_bytes(&call->answer->warning, arena_printf(&call->arena, "schema %d of subject %s " VALUE_UNCHECKED_WORDS ": %.*s", id,
                                                      call->subject, SLICE_ARG(parts)));
}

bool rest_edit_tags(struct rest_call *call, json_t *body, struct schema_tag_edits edits)
{
    struct slice error;
    struct schema *schema = parse_body_as(call, call->subject, body, (struct schema_source){.tag_edits = edits}, &error);
    struct slice text = schema ? schema_text(schema, SCHEMA_CANONICAL, &call->arena, &error) : SLICE_NULL;
    schema_destroy(schema);
    if (!text.p) return rest_refuse(call, REGISTRY_INVALID_SCHEMA, "Invalid schema: %.*s", SLICE_ARG(error));
    doc_put(body, "schema", doc_string(text));
    return true;
}

struct slice rest_schema_text(struct rest_call *call, const char *subject, json_t *body, bool is_new, enum schema_form form,
                              struct slice *error)
{
    struct schema *schema = parse_schema_body(call, subject, body, is_new, error);
    if (!schema) return SLICE_NULL;
    struct slice text = schema_text(schema, form, &call->arena, error);
    schema_destroy(schema);
    return text;
}

bool rest_identify(struct rest_call *call, const char *subject, const json_t *body, struct fingerprint *identity)
{
    struct arena_mark mark = arena_mark(&call->arena);
    struct slice error;
    struct schema *schema = parse_schema_body(call, subject, body, false, &error);
    struct slice text = schema ? schema_text(schema, SCHEMA_IDENTITY, &call->arena, &error) : SLICE_NULL;
    if (schema && !text.p) text = schema_text(schema, SCHEMA_CANONICAL, &call->arena, &error); /* too deep with its references */
    *identity = catalog_fingerprint(call->catalog, text.p ? text : slice_str(doc_text(body, "schema")));
    schema_destroy(schema);
    arena_rewind(&call->arena, mark);
    return text.p != NULL;
}

/* ---- compatibility ---- */

struct comparison {
    struct rest_call *call;
    const json_t *body;
    struct schema *schema;
    bool is_backward, is_forward, is_lenient;
    json_t *conflicts;
};

static void add_conflict(struct comparison *comparison, struct slice message)
{
    if (doc_size(comparison->conflicts) < CONFLICTS_MAX) doc_append(comparison->conflicts, doc_string(message));
}

static bool check_one_direction(struct comparison *comparison, const struct schema *old, bool is_new_reading)
{
    struct schema_findings findings = {0};
    const struct schema *reader = is_new_reading ? comparison->schema : old, *writer = is_new_reading ? old : comparison->schema;
    struct schema_question question = {is_new_reading, comparison->is_lenient};
    if (schema_can_read(reader, writer, question, &comparison->call->arena, &findings)) return true;
    for (size_t i = 0; i < findings.count; i++) add_conflict(comparison, findings.messages[i]);
    return false;
}

static bool check_against_version(struct comparison *comparison, const struct subject_version *version)
{
    struct rest_call *call = comparison->call;
    struct slice error;
    if (!doc_equal(doc_get(comparison->body, "schemaType"), doc_get(version->body, "schemaType"))) {
        add_conflict(comparison,
                     arena_explain(&call->arena, "{errorType:'TYPE_MISMATCH', description:'The old schema is %s, the new one %s'}",
                                   doc_text(version->body, "schemaType"), doc_text(comparison->body, "schemaType")));
        return false;
    }
    struct schema *old = parse_schema_body(call, version->subject->name, version->body, false, &error);
    if (!old) {
        add_conflict(comparison, arena_explain(&call->arena, "The old schema cannot be read: %.*s", QUOTE_ARG(error)));
        return false;
    }
    bool is_good = !comparison->is_backward || check_one_direction(comparison, old, true);
    if (comparison->is_forward && !check_one_direction(comparison, old, false)) is_good = false;
    schema_destroy(old);
    return is_good;
}

/* With a compatibility group, only versions count that have the same value in that property of their metadata. */
static bool is_in_same_group(const char *group, const json_t *body, const json_t *other)
{
    return !group || doc_equal(doc_get(doc_get(doc_get(body, "metadata"), "properties"), group),
                               doc_get(doc_get(doc_get(other, "metadata"), "properties"), group));
}

static void name_conflicting_version(const struct comparison *comparison, const struct subject_version *version, const char *level)
{
    struct arena *arena = &comparison->call->arena;
    const char *text = doc_text(version->body, "schema"), *end = strlen(text) > SHOWN_SCHEMA_MAX ? "..." : "";
    doc_append(comparison->conflicts, doc_string(arena_printf(arena, "{oldSchemaVersion: %d}", version->number)));
    doc_append(comparison->conflicts, doc_string(arena_printf(arena, "{oldSchema: '%.*s%s'}", SHOWN_SCHEMA_MAX, text, end)));
    doc_append(comparison->conflicts, doc_string(arena_printf(arena, "{compatibility: '%s'}", level)));
}

json_t *rest_find_conflicts(struct rest_call *call, json_t *body, struct subject_version *const *versions, size_t count)
{
    const json_t *config = rest_config_in_force(call);
    const char *level = doc_text(config, "compatibilityLevel"), *policy = doc_text(config, "compatibilityPolicy");
    struct slice error;
    struct comparison comparison = {call,
                                    body,
                                    NULL,
                                    strstr(level, "BACKWARD") || strstr(level, "FULL"),
                                    strstr(level, "FORWARD") || strstr(level, "FULL"),
                                    policy && strcasecmp(policy, "LENIENT") == 0,
                                    rest_keep(call, doc_array())};
    while (count > 0 && versions[count - 1]->is_deleted) count--;
    bool checks_fields = json_is_true(doc_get(config, "validateFields")), compares = count > 0 && strcmp(level, "NONE") != 0;
    if (!checks_fields && !compares) return comparison.conflicts;
    if (!(comparison.schema = parse_schema_body(call, call->subject, body, false, &error))) {
        (void)rest_refuse(call, REGISTRY_INVALID_SCHEMA, "Invalid schema: %.*s", SLICE_ARG(error));
        return NULL;
    }
    if (checks_fields) rest_check_reserved(call, comparison.schema, body, count ? versions[count - 1]->body : NULL, comparison.conflicts);
    for (size_t i = count, compared = 0; compares && i-- > 0;) {
        if (versions[i]->is_deleted || !is_in_same_group(doc_text(config, "compatibilityGroup"), body, versions[i]->body)) continue;
        if (compared++ > 0 && !rest_has_time(call)) break;
        struct arena_mark mark = arena_mark(&call->arena);
        bool is_good = check_against_version(&comparison, versions[i]);
        if (!is_good) name_conflicting_version(&comparison, versions[i], level);
        arena_rewind(&call->arena, mark);
        if (!is_good || !strstr(level, "TRANSITIVE")) break;
    }
    schema_destroy(comparison.schema);
    return rest_is_refused(call) ? NULL : comparison.conflicts;
}
