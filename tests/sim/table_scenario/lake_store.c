/* The object store, and a REST catalog with the rules of Iceberg's own server. See lake.h. */
#include "tests/sim/table_scenario/lake.h"

#include "common/array.h"
#include "common/str.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- objects ---- */

static bool is_unmounted(const struct lake *lake) { return lake->now_ms < lake->unmounted_until_ms; }

static struct lake_object *find_present_object(const struct lake *lake, const char *key)
{
    struct lake_object *object = map_get(&lake->objects, slice_str(key));
    return object && object->bytes ? object : NULL;
}

void lake_remove_object(struct lake_object *object)
{
    buf_unref(object->bytes);
    object->bytes = NULL;
}

struct lake_object *lake_put_object(struct lake *lake, const char *key, struct buf *bytes)
{
    struct lake_object *object = map_get(&lake->objects, slice_str(key));
    if (!object) {
        object = arena_alloc(&lake->arena, sizeof *object);
        object->key = arena_text(&lake->arena, slice_str(key));
        map_put(&lake->objects, slice_str(object->key), object);
    }
    lake_remove_object(object);
    object->bytes = bytes;
    return object;
}

static void list_lake_objects(const struct lake *lake, struct store_call *call)
{
    const char **keys = (const char **)mem_calloc(map_count(&lake->objects), sizeof *keys);
    struct writer page = {0};
    size_t count = 0;
    MAP_FOR_EACH (&lake->objects, const struct lake_object, object) {
        if (!is_unmounted(lake) && object->bytes && strcmp(object->key, call->after) > 0 &&
            str_begins_with(slice_str(object->key), call->key))
            keys[count++] = object->key;
    }
    qsort((void *)keys, count, sizeof *keys, compare_strings);
    for (size_t i = 0; i < count && i < lake->page_keys; i++) {
        writer_bytes(&page, slice_str(keys[i]));
        writer_u8(&page, '\n');
    }
    call->has_more = count > lake->page_keys;
    call->bytes = count > 0 ? writer_take(&page) : buf_create(0);
    mem_free((void *)keys);
}

static enum err read_lake_store(const struct lake *lake, struct store_call *call)
{
    const struct lake_object *object = is_unmounted(lake) ? NULL : find_present_object(lake, call->key);
    if (call->verb == STORE_LIST) list_lake_objects(lake, call);
    if (call->verb == STORE_GET && object) call->bytes = buf_ref(object->bytes);
    return call->bytes ? ERR_OK : ERR_NOT_FOUND;
}

static void delete_for_writer(struct lake *lake, struct lake_object *object)
{
    int64_t version = folder_catalog_version_of(slice_str(object->key));
    if (object->named_in == lake->version || (version > 0 && version == lake->folder_version))
        lake_fail(lake, "TB-FILES", "%s is deleted, which the table needs", object->key);
    if (version == 0 && !strstr(object->key, "/skiff-")) lake_fail(lake, "TB-FOREIGN", "%s is deleted, which is not Skiff's", object->key);
    *(version > 0 ? &lake->swept_versions : &lake->swept_files) += 1;
    lake_remove_object(object);
}

/* In the built-in catalog, the metadata file with the highest number is the table. */
static enum err change_lake_store(struct lake *lake, const struct lake_change *change)
{
    const struct store_call *call = &change->call;
    struct lake_object *object = find_present_object(lake, call->key);
    if (call->verb == STORE_DELETE && object) delete_for_writer(lake, object);
    if (call->verb == STORE_DELETE) return ERR_OK;
    if (object && call->condition == STORE_IF_ABSENT) return ERR_STALE;
    object = lake_put_object(lake, call->key, buf_ref(call->body.buf));
    if (str_begins_with(slice_str(call->key), "data/")) lake_read_data_file(lake, object);
    int64_t version = folder_catalog_version_of(slice_str(call->key));
    if (version > 0 && version >= lake->folder_version) {
        lake->folder_version = version;
        lake_check_version(lake, table_json_parse(buf_slice(object->bytes)), &change->author);
    }
    return ERR_OK;
}

/* ---- the REST catalog ---- */

static bool is_requirement_met(const json_t *metadata, const json_t *requirement)
{
    const char *type = doc_text(requirement, "type");
    if (strcmp(type, "assert-table-uuid") == 0) return doc_equal(doc_get(requirement, "uuid"), doc_get(metadata, "table-uuid"));
    if (strcmp(type, "assert-ref-snapshot-id") == 0) {
        const json_t *reference = doc_get(doc_get(metadata, "refs"), doc_text(requirement, "ref"));
        return doc_equal(doc_get(requirement, "snapshot-id"), doc_get(reference, "snapshot-id"));
    }
    if (strcmp(type, "assert-current-schema-id") == 0)
        return doc_equal(doc_get(requirement, "current-schema-id"), doc_get(metadata, "current-schema-id"));
    ASSERT(strcmp(type, "assert-last-assigned-field-id") == 0);
    return doc_equal(doc_get(requirement, "last-assigned-field-id"), doc_get(metadata, "last-column-id"));
}

static bool may_catalog_apply(const json_t *metadata, const json_t *request)
{
    const json_t *requirements = doc_get(request, "requirements"), *updates = doc_get(request, "updates");
    for (size_t i = 0; i < doc_size(requirements); i++)
        if (!is_requirement_met(metadata, doc_at(requirements, i))) return false;
    for (size_t i = 0; i < doc_size(updates); i++) {
        int64_t sequence = table_json_number(doc_get(doc_at(updates, i), "snapshot"), "sequence-number", INT64_MAX);
        if (sequence <= table_json_number(metadata, "last-sequence-number", 0)) return false;
    }
    return true;
}

static enum err change_rest_catalog(struct lake *lake, const struct lake_change *change)
{
    const json_t *updates = doc_get(change->request, "updates");
    if (!updates) {
        if (lake->metadata) return ERR_STALE;
        doc_put_text(change->request, "location", LAKE_LOCATION);
        const char *uuid = ARENA_TEXT(&lake->arena, "table-%llu", (unsigned long long)lake->version);
        lake_check_version(lake, metadata_create(change->request, uuid, lake->now_ms), &change->author);
        return ERR_OK;
    }
    if (!lake->metadata) return ERR_NOT_FOUND;
    if (!may_catalog_apply(lake->metadata, change->request)) return ERR_STALE;
    json_t *changed = metadata_apply(lake->metadata, updates, lake->now_ms), *references = doc_get(changed, "refs");
    size_t count = 0;
    const char **names = doc_sorted_names(references, &lake->arena, &count);
    for (size_t i = 0; i < count; i++) {
        if (!metadata_snapshot(changed, table_json_number(doc_get(references, names[i]), "snapshot-id", NO_SNAPSHOT)))
            doc_put(references, names[i], NULL);
    }
    lake_check_version(lake, changed, &change->author);
    return ERR_OK;
}

/* ---- the fates of calls ---- */

/* Takes the change's references. */
static enum err apply_lake_change(struct lake *lake, struct lake_change change)
{
    enum err err = change.request ? change_rest_catalog(lake, &change) : change_lake_store(lake, &change);
    doc_unref(change.request);
    buf_unref(change.call.body.buf);
    return err;
}

void lake_apply_late_change(struct lake *lake, size_t index)
{
    struct lake_change change = lake->late[index];
    lake->late[index] = lake->late[--lake->late_count];
    lake_trace(lake, "a late call arrives: %s", change.call.key);
    (void)apply_lake_change(lake, change);
}

static enum lake_event draw_fate_of_call(struct lake_writer *writer, bool is_commit)
{
    enum lake_event fate = lake_before_call(writer, is_commit);
    world_fail(&writer->world, "the call has failed");
    return writer->lake->now_ms < writer->lake->store_down_until_ms ? LAKE_REFUSAL : fate;
}

/* A client that repeats a request whose answer was lost is told that its own commit is a conflict. */
static enum err send_lake_change(struct lake_writer *writer, struct lake_change change, bool is_commit)
{
    struct lake *lake = writer->lake;
    enum lake_event fate = draw_fate_of_call(writer, is_commit);
    bool creates =
        change.request ? !doc_get(change.request, "updates") : is_commit && folder_catalog_version_of(slice_str(change.call.key)) == 1;
    if (creates && writer->author.knows_table && !writer->author.resumes) lake_fail(lake, "TB-KNOWN", "a writer begins a second table");
    if (fate == LAKE_REFUSAL || is_unmounted(lake) || (fate == LAKE_LATE_EFFECT && lake->late_count == LAKE_LATE_MAX)) return ERR_IO;
    change.author = writer->author;
    if (change.request) change.request = jansson()->json_deep_copy(change.request);
    if (change.call.body.buf) (void)buf_ref(change.call.body.buf);
    if (fate == LAKE_LATE_EFFECT) {
        lake->late[lake->late_count++] = change;
        return ERR_IO;
    }
    enum err err = apply_lake_change(lake, change);
    if (fate != LAKE_LOST_ANSWER) return err;
    return is_commit && prng_chance(&lake->prng, 1, 2) ? ERR_STALE : ERR_IO;
}

static enum err call_lake_store(struct table_world *world, const char *location, struct store_call *call)
{
    struct lake_writer *writer = CONTAINER_OF(world, struct lake_writer, world);
    bool is_version = folder_catalog_version_of(slice_str(call->key)) > 0;
    ASSERT(strcmp(location, LAKE_LOCATION) == 0);
    (void)snprintf(call->reason, sizeof call->reason, "the call for %s has failed", call->key);
    writer->is_changing_versions = is_version && call->verb != STORE_GET;
    if (call->verb == STORE_PUT || call->verb == STORE_DELETE)
        return send_lake_change(writer, (struct lake_change){.call = *call}, is_version && call->verb == STORE_PUT);
    call->bytes = NULL;
    return draw_fate_of_call(writer, false) == LAKE_EVENT_KINDS ? read_lake_store(writer->lake, call) : ERR_IO;
}

static enum err load_from_rest_model(struct table_catalog *catalog, const char *, struct loaded_table *out)
{
    struct lake_writer *writer = CONTAINER_OF(catalog, struct lake_writer, rest);
    *out = (struct loaded_table){0};
    if (draw_fate_of_call(writer, false) != LAKE_EVENT_KINDS) return ERR_IO;
    out->metadata = is_unmounted(writer->lake) ? NULL : jansson()->json_deep_copy(writer->lake->metadata);
    return out->metadata ? ERR_OK : ERR_NOT_FOUND;
}

static enum err send_to_rest_model(struct table_catalog *catalog, const char *, json_t *request)
{
    return send_lake_change(CONTAINER_OF(catalog, struct lake_writer, rest), (struct lake_change){.request = request}, true);
}

static enum err commit_in_rest_model(struct table_catalog *catalog, const char *topic, const struct loaded_table *, json_t *request)
{
    return send_to_rest_model(catalog, topic, request);
}

void lake_store_attach(struct lake_writer *writer)
{
    writer->rest = (struct table_catalog){load_from_rest_model, send_to_rest_model, commit_in_rest_model};
    writer->world.call_store = call_lake_store;
    writer->world.catalog = writer->lake->has_rest_catalog ? &writer->rest : &writer->folder.catalog;
}

/* ---- other users ---- */

void lake_commit_as_stranger(struct lake *lake, json_t *metadata)
{
    if (!lake->has_rest_catalog) {
        struct writer file = {0};
        doc_write(metadata, &file);
        (void)lake_put_object(lake, ARENA_TEXT(&lake->arena, METADATA_KEY_FORMAT, (long long)++lake->folder_version), writer_take(&file));
    }
    lake_check_version(lake, metadata, &(struct lake_author){.is_stranger = true});
}

/* A store cannot make a call depend on another object. So the built-in catalog promises nothing if the folder is removed while a PUT or a
 * DELETE of a metadata file is under way: broker/tables/DESIGN.md says so. */
bool lake_drop_table(struct lake *lake)
{
    for (size_t i = 0; i < LAKE_WRITERS; i++)
        if (lake->writers[i].is_changing_versions) return false;
    for (size_t i = 0; i < lake->late_count; i++)
        if (folder_catalog_version_of(slice_str(lake->late[i].call.key)) > 0) return false;
    MAP_FOR_EACH (&lake->objects, struct lake_object, object) lake_remove_object(object);
    doc_unref(lake->metadata);
    lake->metadata = NULL;
    lake->current = lake->last_own = NULL;
    lake->folder_version = 0;
    lake->version++;
    return true;
}
