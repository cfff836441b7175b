#include "broker/cli/schemas/record_codec.h"

#include "broker/registry/core/document.h"
#include "common/array.h"
#include "common/map.h"

#include <stdio.h>
#include <time.h>

#define CACHED_SCHEMAS_MAX 1000 /* for decoding; one more empties the cache */
#define RETRY_AFTER_S      10   /* so that a registry that is down does not delay each record */
#define PATH_BYTES         64
#define HTTP_SERVER_ERROR  500

/* Also an entry of the cache for decoding. */
struct record_encoder {
    char path[PATH_BYTES]; /* the key in the cache */
    int32_t id;
    enum schema_type type;
    struct schema *schema;
    struct value_codec *values; /* NULL: `failure` says why */
    char *failure;
    struct record_encoder *next;
};

struct record_codec {
    struct registry_client *registry;
    struct map cache; /* path -> struct record_encoder */
    struct record_encoder *encoders;
    int64_t retry_at_s;
    bool may_recover; /* the last request has failed, and the next may not */
    struct value_error error;
    char reason[SCHEMA_MESSAGE_MAX * 2];
};

/* A schema's references and theirs, while they are fetched. */
struct reference_list {
    struct arena arena;
    struct map seen; /* of names */
    struct schema_reference *at;
    size_t count, capacity, bytes;
};

static bool fail_codec(struct record_codec *codec, const char *reason)
{
    (void)snprintf(codec->reason, sizeof codec->reason, "%s", reason);
    return false;
}

/* The caller drops the reference. */
static json_t *fetch_schema_document(struct record_codec *codec, const char *path)
{
    const struct registry_response *response = registry_request(codec->registry, "GET", path, SLICE_NULL);
    codec->may_recover = response->status == 0 || response->status >= HTTP_SERVER_ERROR;
    if (!response->json) (void)fail_codec(codec, registry_reason(codec->registry));
    return json_incref(response->json);
}

/* Adds each reference behind those that it refers to. `document` is a schema as the registry returns it. */
static bool fetch_schema_references(struct record_codec *codec, struct reference_list *list, json_t *document)
{
    json_t *references = doc_get(document, "references");
    for (size_t i = 0; i < doc_size(references); i++) {
        const json_t *reference = doc_at(references, i);
        struct slice name = slice_str(arena_text(&list->arena, slice_str(doc_text(reference, "name"))));
        int32_t version = -1;
        if (map_get(&list->seen, name)) continue;
        if (map_count(&list->seen) == SCHEMA_REFERENCES_MAX || list->bytes > SCHEMA_BYTES_MAX)
            return fail_codec(codec, "the schema has more than 1,000 references, or 4 MiB of them");
        map_put(&list->seen, name, list);
        (void)doc_number(reference, "version", &version);
        const char *path = ARENA_TEXT(&list->arena, "/subjects/%s/versions/%d?deleted=true",
                                      registry_escape(&list->arena, slice_str(doc_text(reference, "subject"))), version);
        json_t *referred = fetch_schema_document(codec, path);
        if (!referred) return false;
        struct slice text = slice_str(arena_text(&list->arena, slice_str(doc_text(referred, "schema"))));
        list->bytes += text.n;
        bool is_fetched = fetch_schema_references(codec, list, referred);
        doc_unref(referred);
        if (!is_fetched) return false;
        ARRAY_GROW_IN(&list->arena, list->at, list->count, list->capacity, 8);
        list->at[list->count++] = (struct schema_reference){name, text};
    }
    return true;
}

static bool parse_fetched_schema(struct record_codec *codec, json_t *document, struct record_encoder *entry)
{
    const char *type = doc_text(document, "schemaType");
    struct reference_list list = {0};
    struct slice error = SLICE_NULL;
    if (!doc_text(document, "schema") || !schema_type_parse(slice_str(type ? type : "AVRO"), &entry->type))
        return fail_codec(codec, "the registry has returned no schema of Avro, Protobuf or JSON");
    (void)doc_number(document, "id", &entry->id);
    arena_init(&list.arena, SIZE_MAX);
    map_init(&list.seen, 0);
    if (fetch_schema_references(codec, &list, document)) {
        struct schema_source source = {
            .type = entry->type, .text = slice_str(doc_text(document, "schema")), .references = list.at, .reference_count = list.count};
        entry->schema = schema_parse(&source, &list.arena, &error);
        if (!entry->schema) (void)fail_codec(codec, ARENA_TEXT(&list.arena, "the schema cannot be read: %.*s", SLICE_ARG(error)));
    }
    map_deinit(&list.seen);
    arena_deinit(&list.arena);
    if (entry->schema) entry->values = value_codec_create(entry->schema);
    return entry->schema != NULL;
}

static void fetch_schema(struct record_codec *codec, const char *path, struct record_encoder *entry)
{
    json_t *document = fetch_schema_document(codec, path);
    if (document) (void)parse_fetched_schema(codec, document, entry);
    doc_unref(document);
}

static void destroy_codec_entry(struct record_encoder *entry)
{
    value_codec_destroy(entry->values);
    if (entry->schema) schema_destroy(entry->schema);
    mem_free(entry->failure);
    mem_free(entry);
}

static void empty_schema_cache(struct record_codec *codec)
{
    MAP_FOR_EACH (&codec->cache, struct record_encoder, entry) destroy_codec_entry(entry);
    map_deinit(&codec->cache);
    map_init(&codec->cache, 0);
}

/* ---- decoding ---- */

static void write_schema_path(const struct value_frame *frame, char path[static PATH_BYTES])
{
    if (slice_is_null(frame->guid)) {
        (void)snprintf(path, PATH_BYTES, "/schemas/ids/%d", frame->id);
        return;
    }
    char *end = path + snprintf(path, PATH_BYTES, "/schemas/guids/");
    for (size_t i = 0; i < VALUE_GUID_SIZE; i++)
        end += snprintf(end, 4, i >= 4 && i <= 10 && i % 2 == 0 ? "-%02x" : "%02x", frame->guid.p[i]);
}

/* Returns NULL if the registry has failed in a way that may pass. A record is written after its schema, so an unknown id stays unknown. */
static struct record_encoder *find_schema_of_frame(struct record_codec *codec, const struct value_frame *frame)
{
    char path[PATH_BYTES];
    write_schema_path(frame, path);
    struct record_encoder *entry = map_get(&codec->cache, slice_str(path));
    if (entry || time(NULL) < codec->retry_at_s) return entry;
    entry = mem_alloc(sizeof *entry);
    fetch_schema(codec, path, entry);
    if (codec->may_recover) {
        codec->retry_at_s = time(NULL) + RETRY_AFTER_S;
        destroy_codec_entry(entry);
        return NULL;
    }
    if (!entry->values) entry->failure = mem_strdup(codec->reason);
    if (map_count(&codec->cache) == CACHED_SCHEMAS_MAX) empty_schema_cache(codec);
    memcpy(entry->path, path, sizeof path);
    map_put(&codec->cache, slice_str(entry->path), entry);
    return entry;
}

struct decoded_value record_codec_decode(struct record_codec *codec, struct slice bytes, struct slice header)
{
    struct decoded_value decoded = {.schema_id = -1};
    struct value_frame frame;
    /* No schema has the id 0, but a small number in eight bytes begins with five zeros. */
    if (slice_is_null(bytes) || !value_read_frame(bytes, header, &frame, &codec->error) || frame.id == 0) return decoded;
    decoded.schema_id = frame.id;
    const struct record_encoder *entry = find_schema_of_frame(codec, &frame);
    if (!entry || !entry->values) {
        decoded.failure = entry ? entry->failure : codec->reason;
        return decoded;
    }
    decoded.schema_type = schema_type_name(entry->type);
    decoded.json = value_decode(entry->values, &frame, &codec->error);
    if (slice_is_null(decoded.json)) decoded.failure = codec->error.message;
    return decoded;
}

/* ---- encoding ---- */

struct record_encoder *record_codec_encoder(struct record_codec *codec, struct slice subject, const char *version)
{
    struct record_encoder *encoder = mem_alloc(sizeof *encoder);
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    encoder->next = codec->encoders;
    codec->encoders = encoder;
    fetch_schema(codec,
                 ARENA_TEXT(&arena, "/subjects/%s/versions/%s", registry_escape(&arena, subject),
                            registry_escape(&arena, slice_str(version ? version : "latest"))),
                 encoder);
    arena_deinit(&arena);
    return encoder->values ? encoder : NULL;
}

struct slice record_encode(struct record_encoder *encoder, struct slice message, struct slice json, struct value_error *error)
{
    return value_encode(encoder->values, encoder->id, message, json, error);
}

/* ---- the codec ---- */

struct record_codec *record_codec_create(struct registry_client *registry)
{
    struct record_codec *codec = mem_alloc(sizeof *codec);
    codec->registry = registry;
    map_init(&codec->cache, 0);
    return codec;
}

void record_codec_destroy(struct record_codec *codec)
{
    if (!codec) return;
    empty_schema_cache(codec);
    map_deinit(&codec->cache);
    for (struct record_encoder *next = NULL; codec->encoders; codec->encoders = next) {
        next = codec->encoders->next;
        destroy_codec_entry(codec->encoders);
    }
    mem_free(codec);
}

const char *record_codec_reason(const struct record_codec *codec) { return codec->reason; }
