/* From bodies to the schemas of broker/schemas, and their comparison. See registry_internal.h.
 *
 * A stored schema is parsed each time that it is needed: parsed schemas take many times the memory of their texts, and are needed only when
 * a subject gets a new version. */
#include "broker/registry/registry_internal.h"

#define CONFLICTS_MAX 20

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
                         SLICE_ARG(slice_str(doc_text(reference, "name"))), number, SLICE_ARG(slice_str(doc_text(reference, "subject"))));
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

bool rest_demand_references(struct rest_call *call, const struct subject_version *version)
{
    struct reference_walk walk = {
        .call = call, .is_shown = true, .found = arena_calloc(&call->arena, SCHEMA_REFERENCES_MAX, sizeof *walk.found)};
    map_init(&walk.names, call->catalog->seed);
    (void)walk_references(&walk, version->subject->name, version->body);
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

/* ---- texts ---- */

/* NULL: see *error. */
static struct schema *parse_schema_body(struct rest_call *call, const char *subject, const json_t *body, bool is_new, struct slice *error)
{
    struct reference_walk walk = {.call = call, .is_new = is_new};
    struct schema_source source = {.text = slice_str(doc_text(body, "schema")), .is_new = is_new, .seed = call->catalog->seed};
    if (!schema_type_parse(slice_str(doc_text(body, "schemaType")), &source.type)) {
        *error = SLICE_LITERAL("Its type is not AVRO, JSON or PROTOBUF.");
        return NULL;
    }
    if (doc_get(body, "references")) walk.found = arena_calloc(&call->arena, SCHEMA_REFERENCES_MAX, sizeof *walk.found);
    map_init(&walk.names, call->catalog->seed);
    bool is_complete = walk_references(&walk, subject, body);
    map_deinit(&walk.names);
    *error = walk.error;
    source.references = walk.found;
    source.reference_count = walk.count;
    return is_complete ? schema_parse(&source, &call->arena, error) : NULL;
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

bool rest_has_text(struct rest_call *call, struct subject_version *version, const char *text, struct fingerprint print)
{
    const char *stored = doc_text(version->body, "schema");
    if (strcmp(stored, text) == 0) return true;
    if (!version->knows_canonical) {
        struct arena_mark mark = arena_mark(&call->arena);
        struct slice error, canonical = rest_schema_text(call, version->subject->name, version->body, false, SCHEMA_CANONICAL, &error);
        version->canonical = catalog_fingerprint(call->catalog, canonical.p ? canonical : slice_str(stored));
        version->knows_canonical = canonical.p != NULL; /* a missing reference may still come */
        arena_rewind(&call->arena, mark);
    }
    return memcmp(&version->canonical, &print, sizeof print) == 0;
}

/* ---- compatibility ---- */

struct comparison {
    struct rest_call *call;
    const json_t *body;
    struct schema *schema;
    bool is_backward, is_forward;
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
    if (schema_can_read(reader, writer, is_new_reading, &comparison->call->arena, &findings)) return true;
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
        add_conflict(comparison, arena_explain(&call->arena, "The old schema cannot be read: %.*s", SLICE_ARG(error)));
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

json_t *rest_find_conflicts(struct rest_call *call, json_t *body, struct subject_version *const *versions, size_t count)
{
    const json_t *config = rest_config_in_force(call);
    const char *level = doc_text(config, "compatibilityLevel");
    struct slice error;
    struct comparison comparison = {call,
                                    body,
                                    NULL,
                                    strstr(level, "BACKWARD") || strstr(level, "FULL"),
                                    strstr(level, "FORWARD") || strstr(level, "FULL"),
                                    rest_keep(call, doc_array())};
    if (count == 0 || strcmp(level, "NONE") == 0) return comparison.conflicts;
    if (!(comparison.schema = parse_schema_body(call, call->subject, body, false, &error))) {
        (void)rest_refuse(call, REGISTRY_INVALID_SCHEMA, "Invalid schema: %.*s", SLICE_ARG(error));
        return NULL;
    }
    for (size_t i = count, compared = 0; i-- > 0;) {
        if (versions[i]->is_deleted || !is_in_same_group(doc_text(config, "compatibilityGroup"), body, versions[i]->body)) continue;
        if (compared++ > 0 && !rest_has_time(call)) break;
        struct arena_mark mark = arena_mark(&call->arena);
        bool is_good = check_against_version(&comparison, versions[i]);
        if (!is_good) {
            doc_append(comparison.conflicts, doc_string(arena_printf(&call->arena, "{oldSchemaVersion: %d}", versions[i]->number)));
            doc_append(comparison.conflicts, doc_string(arena_printf(&call->arena, "{compatibility: '%s'}", level)));
        }
        arena_rewind(&call->arena, mark);
        if (!is_good || !strstr(level, "TRANSITIVE")) break;
    }
    schema_destroy(comparison.schema);
    return rest_is_refused(call) ? NULL : comparison.conflicts;
}
