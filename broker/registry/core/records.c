#include "broker/registry/core/records.h"

#include "broker/registry/core/subject_name.h"

#define OPENED_BYTES_MAX (64u << 20) /* of a compressed batch */
#define TENANT           "default"
#define HIGHEST_ID_OF    "highestIdOf"

static const char *const SETTING_KEY_TYPES[SETTING_KINDS] = {"CONFIG", "MODE"};

/* ---- reading; the functions return false for a record that makes no sense ---- */

struct stored_record {
    struct slice key_text;
    json_t *key, *value; /* value NULL: a tombstone */
    const char *subject; /* "": the key has none */
    int64_t wall_ms;
};

static void raise_highest_id(struct catalog *catalog, const char *subject, int32_t id)
{
    struct subject_context *context = catalog_open_context(catalog, subject);
    if (id > context->highest_id) context->highest_id = id;
}

/* Two registries that both took themselves for the leader may have given one id to two schemas. The first one keeps it. */
static bool apply_schema_record(struct catalog *catalog, const struct stored_record *record)
{
    int32_t number = 0, id = -1;
    const char *misfit = NULL;
    if (!doc_number(record->key, "version", &number) || number < 1) return false;
    if (!record->value) {
        struct subject_version *version = subject_find_version(catalog_subject(catalog, record->subject), number);
        if (version) catalog_remove_version(catalog, version);
        return true;
    }
    const char *text = doc_text(record->value, "schema");
    if (!text || !*text || !doc_number(record->value, "id", &id) || id < 0) return false;
    const struct version_link *owner = catalog_with_id(catalog, record->subject, id);
    if (owner && !doc_equal(doc_get(owner->version->body, "schema"), doc_get(record->value, "schema"))) return false;
    json_t *body = shape_tidy(&BODY_SHAPE, record->value, &misfit);
    bool is_readable = doc_text(body, "schemaType") != NULL;
    raise_highest_id(catalog, record->subject, id);
    if (is_readable) {
        catalog_put_version(catalog, record->subject, number, id, body, record->key_text);
        struct subject_version *version = subject_find_version(catalog_subject(catalog, record->subject), number);
        ASSERT(version != NULL);
        version->is_deleted = json_is_true(doc_get(record->value, "deleted"));
        version->stored_ms = record->wall_ms;
    }
    doc_unref(body);
    return is_readable;
}

static bool apply_subject_deletion(const struct catalog *catalog, const struct stored_record *record)
{
    const struct subject *subject = catalog_subject(catalog, record->subject);
    int32_t last = 0;
    if (!doc_number(record->value, "version", &last)) return false;
    for (size_t i = 0; subject && i < subject->count && subject->versions[i]->number <= last; i++) subject->versions[i]->is_deleted = true;
    return true;
}

static void clear_deleted_versions(struct catalog *catalog, const struct subject *subject)
{
    for (size_t i = subject->count; i-- > 0;)
        if (subject->versions[i]->is_deleted) catalog_remove_version(catalog, subject->versions[i]);
}

static bool apply_subject_clearing(struct catalog *catalog, const char *name)
{
    if (*subject_without_context(name)) {
        const struct subject *subject = catalog_subject(catalog, name);
        if (subject) clear_deleted_versions(catalog, subject);
        return true;
    }
    MAP_FOR_EACH (&catalog->subjects, struct subject, subject)
        if (slice_equal_str(subject_context(subject->name), name)) clear_deleted_versions(catalog, subject);
    return true;
}

static bool apply_setting_record(struct catalog *catalog, enum setting_kind kind, const struct stored_record *record)
{
    const char *misfit = NULL;
    if (record->value && kind == SETTING_MODE && !doc_text(record->value, "mode")) return false;
    json_t *value =
        record->value && kind == SETTING_CONFIG ? shape_tidy(&CONFIG_SHAPE, record->value, &misfit) : json_incref(record->value);
    if (!misfit) catalog_put_setting(catalog, kind, record->subject, value, record->key_text);
    doc_unref(value);
    return !misfit;
}

static bool apply_context_record(struct catalog *catalog, const struct stored_record *record)
{
    const char *name = doc_text(record->key, "context");
    if (!name || name[0] != '.' || !name[1] || strchr(name, ':')) return false;
    LOCAL_ARENA(arena, SIZE_MAX);
    catalog_open_context(catalog, (const char *)arena_printf(&arena, ":%s:", name).p)->is_listed = record->value != NULL;
    return true;
}

static bool apply_noop_record(struct catalog *catalog, const struct stored_record *record)
{
    const char *context = doc_text(record->key, HIGHEST_ID_OF);
    int32_t id = 0;
    if (context && doc_number(record->value, "id", &id)) raise_highest_id(catalog, context, id);
    return true;
}

static bool apply_by_key_type(struct catalog *catalog, const struct stored_record *record)
{
    const char *type = doc_text(record->key, "keytype");
    if (!type) return false;
    if (strcmp(type, "SCHEMA") == 0) return apply_schema_record(catalog, record);
    if (strcmp(type, "DELETE_SUBJECT") == 0) return !record->value || apply_subject_deletion(catalog, record);
    if (strcmp(type, "CLEAR_SUBJECT") == 0) return !record->value || apply_subject_clearing(catalog, record->subject);
    if (strcmp(type, "CONTEXT") == 0) return apply_context_record(catalog, record);
    for (enum setting_kind kind = 0; kind < SETTING_KINDS; kind++)
        if (strcmp(type, SETTING_KEY_TYPES[kind]) == 0) return apply_setting_record(catalog, kind, record);
    return strcmp(type, "NOOP") == 0 && apply_noop_record(catalog, record);
}

static void apply_stored_record(struct catalog *catalog, const struct record *raw)
{
    struct stored_record record = {raw->key, doc_parse_object(raw->key), doc_parse_object(raw->value), NULL, raw->timestamp};
    const char *subject = doc_text(record.key, "subject");
    record.subject = subject ? subject : "";
    if ((!record.value && !slice_is_null(raw->value)) || !apply_by_key_type(catalog, &record)) catalog->skipped_count++;
    doc_unref(record.key);
    doc_unref(record.value);
}

enum err catalog_apply(struct catalog *catalog, const struct record_batch *batch)
{
    struct record_iterator records;
    struct record record;
    if (!record_batch_is_crc_valid(batch)) return ERR_CORRUPT;
    if (record_batch_next_offset(batch) <= catalog->next_offset) return ERR_OK;
    if (!record_batch_is_control(batch) && batch->count > 0) {
        enum err err = record_iterator_init(&records, batch, OPENED_BYTES_MAX);
        while (!err && record_iterator_next(&records, &record)) {
            if (record.offset < catalog->next_offset) continue;
            apply_stored_record(catalog, &record);
            catalog->next_offset = record.offset + 1;
        }
        bool is_whole = !err && record_iterator_is_whole(&records);
        record_iterator_deinit(&records);
        if (!is_whole) return err == ERR_NO_SNAPPY ? err : ERR_CORRUPT;
    }
    catalog->next_offset = record_batch_next_offset(batch);
    return ERR_OK;
}

/* ---- writing ---- */

void change_init(struct catalog_change *change, const struct catalog *catalog, int64_t wall_ms)
{
    struct record_batch_spec spec;
    *change = (struct catalog_change){.catalog = catalog, .wall_ms = wall_ms};
    record_batch_spec_init(&spec);
    record_batch_builder_init(&change->builder, &spec);
}

struct buf *change_finish(struct catalog_change *change)
{
    if (change->builder.count > 0) return record_batch_builder_finish(&change->builder);
    record_batch_builder_deinit(&change->builder);
    return NULL;
}

static json_t *begin_record_key(const char *type, const char *subject)
{
    json_t *key = doc_object();
    doc_put_text(key, "keytype", type);
    if (*subject) doc_put_text(key, "subject", subject);
    return key;
}

static json_t *begin_record_value(const char *subject)
{
    json_t *value = doc_object();
    if (*subject) doc_put_text(value, "subject", subject);
    return value;
}

/* Takes over key and value. `spelling` is the key as it is stored already, or NULL. */
static void add_change_record(struct catalog_change *change, json_t *key, int magic, const char *spelling, json_t *value)
{
    struct writer key_text = {0}, value_text = {0};
    doc_put(key, "magic", doc_integer(magic));
    doc_write(key, &key_text);
    if (value) {
        doc_write(value, &value_text);
        json_t *read_back = doc_parse_object(writer_slice(&value_text));
        change->has_too_many_values |= !read_back;
        doc_unref(read_back);
    }
    record_batch_builder_add(&change->builder, change->wall_ms, spelling ? slice_str(spelling) : writer_slice(&key_text),
                             value ? writer_slice(&value_text) : SLICE_NULL, NULL, 0);
    writer_deinit(&key_text);
    writer_deinit(&value_text);
    doc_unref(key);
    doc_unref(value);
}

static void add_version_record(struct catalog_change *change, const char *subject, int32_t number, json_t *value)
{
    const struct subject_version *stored = subject_find_version(catalog_subject(change->catalog, subject), number);
    json_t *key = begin_record_key("SCHEMA", subject);
    doc_put(key, "version", doc_integer(number));
    add_change_record(change, key, 1, stored ? stored->key : NULL, value);
}

void change_list_context(struct catalog_change *change, const char *subject, bool is_listed)
{
    const struct subject_context *context = catalog_context(change->catalog, subject);
    struct slice name = subject_context(subject);
    if ((context && context->is_listed) == is_listed) return;
    json_t *key = begin_record_key("CONTEXT", ""), *value = doc_object();
    doc_put_text(value, "tenant", TENANT);
    doc_put(value, "context", doc_string(slice_make(name.p + 1, name.n - 2)));
    doc_put_all(key, value);
    add_change_record(change, key, 0, NULL, is_listed ? json_incref(value) : NULL);
    doc_unref(value);
}

void change_put_version(struct catalog_change *change, const char *subject, int32_t number, int32_t id, json_t *body, bool is_deleted)
{
    json_t *value = begin_record_value(subject);
    change_list_context(change, subject, true);
    doc_put(value, "version", doc_integer(number));
    doc_put(value, "id", doc_integer(id));
    doc_put_all(value, body);
    if (slice_equal_str(slice_str(doc_text(body, "schemaType")), "AVRO")) doc_put(value, "schemaType", NULL);
    doc_put(value, "deleted", doc_flag(is_deleted));
    add_version_record(change, subject, number, value);
}

void change_remove_version(struct catalog_change *change, const struct subject_version *version)
{
    add_version_record(change, version->subject->name, version->number, NULL);
}

void change_keep_highest_id(struct catalog_change *change, const char *subject)
{
    const struct subject_context *context = catalog_context(change->catalog, subject);
    json_t *key = begin_record_key("NOOP", ""), *value = doc_object();
    ASSERT(context != NULL);
    doc_put_text(key, HIGHEST_ID_OF, context->name);
    doc_put(value, "id", doc_integer(context->highest_id));
    add_change_record(change, key, 0, NULL, value);
}

/* The record replaces an earlier one of the subject, so it must also cover the versions that are deleted already. */
void change_delete_subject(struct catalog_change *change, const struct subject *subject)
{
    json_t *value = begin_record_value(subject->name);
    doc_put(value, "version", doc_integer(subject->versions[subject->count - 1]->number));
    add_change_record(change, begin_record_key("DELETE_SUBJECT", subject->name), 0, NULL, value);
}

void change_put_setting(struct catalog_change *change, enum setting_kind kind, const char *name, json_t *value)
{
    const struct subject_setting *stored = map_get(&change->catalog->settings[kind], slice_make(name, strlen(name)));
    json_t *named = value ? begin_record_value(name) : NULL;
    if (!value && !stored) return;
    if (value) doc_put_all(named, value);
    add_change_record(change, begin_record_key(SETTING_KEY_TYPES[kind], name), 0, stored ? stored->key : NULL, named);
}
