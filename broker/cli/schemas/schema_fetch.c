#include "broker/cli/schemas/schema_fetch.h"

#include "broker/registry/core/document.h"
#include "broker/registry/core/subject_name.h"
#include "common/array.h"
#include "common/map.h"
#include "common/str.h"

#define HTTP_NOT_FOUND         404
#define HTTP_TOO_MANY_REQUESTS 429
#define HTTP_SERVER_ERROR      500

/* A schema's references and theirs, while they are fetched. */
struct reference_list {
    struct map seen; /* of names */
    struct schema_reference *at;
    size_t count, capacity, bytes;
};

void schema_fetch_init(struct schema_fetch *fetch, struct registry_client *registry)
{
    *fetch = (struct schema_fetch){.registry = registry};
    arena_init(&fetch->arena, SIZE_MAX);
}

void schema_fetch_deinit(struct schema_fetch *fetch)
{
    if (fetch->documents) doc_unref(fetch->documents);
    arena_deinit(&fetch->arena);
}

static bool fail_schema_fetch(struct schema_fetch *fetch, enum fetch_failure failure, const char *reason)
{
    fetch->failure = failure;
    fetch->reason = arena_text(&fetch->arena, slice_str(reason));
    return false;
}

/* A proxy without a backend, or another server at that address, also gives 404. Only a registry adds a code of its own. */
static bool has_registry_error_code(const struct registry_response *response)
{
    json_t *error = doc_parse_object(response->body);
    int32_t code = 0;
    bool has_code = doc_number(error, "error_code", &code);
    doc_unref(error);
    return has_code;
}

json_t *schema_fetch_document(struct schema_fetch *fetch, const char *format, ...)
{
    char path[PATH_BYTES_MAX];
    STR_FORMAT_ARGUMENTS(path, format);
    const struct registry_response *response = registry_request(fetch->registry, "GET", path, SLICE_NULL);
    if (response->json) {
        if (!fetch->documents) fetch->documents = doc_array();
        doc_append(fetch->documents, json_incref(response->json));
        return response->json;
    }
    bool may_pass = response->status == 0 || response->status == HTTP_TOO_MANY_REQUESTS || response->status >= HTTP_SERVER_ERROR;
    /* A registry that has answered before may only lack this path. */
    may_pass |= response->status == HTTP_NOT_FOUND && !fetch->documents && !has_registry_error_code(response);
    enum fetch_failure failure = response->status == HTTP_NOT_FOUND ? FETCH_MISSING : FETCH_REFUSED;
    (void)fail_schema_fetch(fetch, may_pass ? FETCH_OUTAGE : failure, registry_reason(fetch->registry));
    return NULL;
}

const char *schema_fetch_escape(struct schema_fetch *fetch, const char *text) { return registry_escape(&fetch->arena, slice_str(text)); }

/* A reference without a context means that of its parent. The default context is spelled out if the URL may name the parent's. */
static const char *qualify_referred_subject(struct schema_fetch *fetch, const char *subject, const char *parent)
{
    const char *qualified = subject_qualify(subject ? subject : "", parent, &fetch->arena);
    return subject_context(parent).n > 0 && subject_context(qualified).n == 0 ? ARENA_TEXT(&fetch->arena, ":.:%s", qualified) : qualified;
}

/* Adds each reference behind those that it refers to. */
static bool fetch_schema_references(struct schema_fetch *fetch, struct reference_list *list, const json_t *document, const char *parent)
{
    const json_t *references = doc_get(document, "references");
    for (size_t i = 0; i < doc_size(references); i++) {
        const json_t *reference = doc_at(references, i);
        struct slice name = slice_str(arena_text(&fetch->arena, slice_str(doc_text(reference, "name"))));
        const char *subject = qualify_referred_subject(fetch, doc_text(reference, "subject"), parent);
        int32_t version = -1;
        if (map_get(&list->seen, name)) continue;
        if (map_count(&list->seen) == SCHEMA_REFERENCES_MAX || list->bytes > SCHEMA_BYTES_MAX)
            return fail_schema_fetch(fetch, FETCH_UNREADABLE, "the schema has more than 1,000 references, or 4 MiB of them");
        map_put(&list->seen, name, list);
        (void)doc_number(reference, "version", &version);
        json_t *referred =
            schema_fetch_document(fetch, "/subjects/%s/versions/%d?deleted=true", schema_fetch_escape(fetch, subject), version);
        if (!referred && fetch->failure == FETCH_MISSING) fetch->failure = FETCH_UNREADABLE; /* the schema itself is there */
        if (!referred) return false;
        const char *text = doc_text(referred, "schema");
        list->bytes += slice_str(text).n;
        if (!fetch_schema_references(fetch, list, referred, subject)) return false;
        ARRAY_GROW_IN(&fetch->arena, list->at, list->count, list->capacity, 8);
        list->at[list->count++] = (struct schema_reference){name, slice_str(text ? text : "")};
    }
    return true;
}

bool schema_fetch_load(struct schema_fetch *fetch, const json_t *document, const char *subject, struct loaded_schema *loaded)
{
    const char *type = doc_text(document, "schemaType");
    struct schema_source source = {.text = slice_str(doc_text(document, "schema"))};
    struct reference_list list = {0};
    if (!source.text.p || !schema_type_parse(slice_str(type ? type : "AVRO"), &source.type))
        return fail_schema_fetch(fetch, FETCH_REFUSED, "the registry has returned no schema of Avro, Protobuf or JSON");
    map_init(&list.seen, 0);
    bool is_fetched = fetch_schema_references(fetch, &list, document, subject ? subject : "");
    map_deinit(&list.seen);
    if (!is_fetched) return false;
    source.references = list.at;
    source.reference_count = list.count;
    const char *error = loaded_schema_parse(loaded, &source, &fetch->arena);
    if (error) return fail_schema_fetch(fetch, FETCH_UNREADABLE, error);
    loaded->schema.subject = loaded->subject = subject ? mem_strdup(subject) : NULL;
    (void)doc_number(document, "id", &loaded->schema.id);
    (void)doc_number(document, "version", &loaded->schema.version);
    return true;
}

/* The response names the subject with its context, which the registry may have chosen, and resolves an alias. */
bool schema_fetch_version(struct schema_fetch *fetch, const char *subject, const char *version, struct loaded_schema *loaded)
{
    const json_t *document =
        schema_fetch_document(fetch, "/subjects/%s/versions/%s", schema_fetch_escape(fetch, subject), schema_fetch_escape(fetch, version));
    const char *found = doc_text(document, "subject");
    return document && schema_fetch_load(fetch, document, found ? subject_qualify(found, subject, &fetch->arena) : subject, loaded);
}

const char *loaded_schema_parse(struct loaded_schema *loaded, const struct schema_source *source, struct arena *arena)
{
    struct slice error = SLICE_NULL;
    loaded->parsed = schema_parse(source, arena, &error);
    if (!loaded->parsed) return ARENA_TEXT(arena, "the schema cannot be read: %.*s", SLICE_ARG(error));
    loaded->text = mem_strdup(arena_text(arena, source->text));
    loaded->schema = (struct record_schema){value_codec_create(loaded->parsed), source->type, loaded->text, .id = -1, .version = -1};
    return NULL;
}

void loaded_schema_deinit(struct loaded_schema *loaded)
{
    value_codec_destroy(loaded->schema.values);
    if (loaded->parsed) schema_destroy(loaded->parsed);
    mem_free(loaded->text);
    mem_free(loaded->subject);
}
