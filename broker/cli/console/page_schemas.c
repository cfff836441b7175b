/* The routes below /schemas: the cluster's registry, asked with the visitor's login. */
#include "broker/cli/console/page_internal.h"
#include "broker/cli/schemas/record_codec.h"
#include "broker/registry/core/document.h"

#define VERSIONS_MAX 200 /* the newest of a subject */

/* The node's own registry comes first, since it always believes its console. */
struct registry_client *page_registry(struct page_job *job)
{
    struct registry_options options = {job->client, .timeout_ms = PAGE_RECORDS_MS, .first_broker = &job->order.node_id};
    if (!job->registry) job->registry = registry_client_create(&options);
    return job->registry;
}

struct record_codec *page_codec(struct page_job *job)
{
    if (!job->codec) job->codec = record_codec_create(page_registry(job));
    return job->codec;
}

/* The registry's 401 must not end the console's session: the node has just found it valid. */
static unsigned status_of_registry(long status)
{
    if (status == HTTP_UNAUTHORIZED || status == HTTP_FORBIDDEN) return HTTP_FORBIDDEN;
    if (status == HTTP_NOT_FOUND) return HTTP_NOT_FOUND;
    return status >= HTTP_BAD_REQUEST && status < 500 ? HTTP_BAD_REQUEST : HTTP_UNAVAILABLE;
}

/* Takes `body`, which may be NULL. Returns NULL if the job has failed. */
static const struct registry_response *call_page_registry(struct page_job *job, const char *method, const char *path, json_t *body)
{
    LOCAL_WRITER(text, 0);
    if (body) doc_write(body, &text);
    const struct registry_response *response = registry_request(page_registry(job), method, path, body ? writer_slice(&text) : SLICE_NULL);
    doc_unref(body);
    if (response->json) return response;
    if (registry_is_absent(job->registry))
        page_fail(job, HTTP_NOT_FOUND, "no broker has a schema registry: set schema.registry.listener on the brokers");
    else
        page_fail(job, status_of_registry(response->status), "%s", registry_reason(job->registry));
    return NULL;
}

/* Connects, and returns the subject as a part of a path. NULL: the job has failed. */
static const char *begin_subject_route(struct page_job *job)
{
    struct slice name = page_parameter(job, "name");
    if (name.n == 0) page_fail(job, HTTP_BAD_REQUEST, "name the subject");
    if (!jansson()) page_fail(job, HTTP_UNAVAILABLE, JANSSON_MISSING);
    return job->status == HTTP_OK && page_connect(job, PAGE_QUESTION_MS) ? registry_escape(job->arena, name) : NULL;
}

static void put_subject_version(struct json *json, const json_t *version, bool has_text)
{
    int32_t number = -1, id = -1;
    const char *type = doc_text(version, "schemaType");
    (void)doc_number(version, "version", &number);
    (void)doc_number(version, "id", &id);
    json_begin_object(json, NULL);
    json_put_text(json, "name", slice_str(doc_text(version, "subject")));
    json_put_known(json, "version", number);
    json_put_known(json, "id", id);
    json_put_text(json, "type", slice_str(type ? type : "AVRO"));
    if (has_text) json_put_text(json, "schema", slice_str(doc_text(version, "schema")));
    json_begin_array(json, "references");
    for (size_t i = 0; i < doc_size(doc_get(version, "references")); i++) {
        const json_t *reference = doc_at(doc_get(version, "references"), i);
        json_begin_object(json, NULL);
        json_put_text(json, "name", slice_str(doc_text(reference, "name")));
        json_put_text(json, "subject", slice_str(doc_text(reference, "subject")));
        json_put_known(json, "version", doc_number(reference, "version", &number) ? number : -1);
        json_end(json);
    }
    json_end(json);
    json_end(json);
}

void page_schemas(struct page_job *job)
{
    struct json *json = &job->json;
    const struct registry_response *response =
        page_connect(job, PAGE_QUESTION_MS) ? call_page_registry(job, "GET", "/schemas?latestOnly=true", NULL) : NULL;
    size_t at = 0;
    if (!response) return;
    json_begin_object(json, NULL);
    json_begin_array(json, "subjects");
    for (; at < doc_size(response->json) && page_has_room(); at++) put_subject_version(json, doc_at(response->json, at), false);
    json_end(json);
    json_put_flag(json, "complete", at == doc_size(response->json));
    json_end(json);
}

/* The versions come newest first. */
void page_subject(struct page_job *job)
{
    struct json *json = &job->json;
    const char *subject = begin_subject_route(job);
    const char *path = subject ? ARENA_TEXT(job->arena, "/subjects/%s/versions", subject) : NULL;
    const struct registry_response *response = path ? call_page_registry(job, "GET", path, NULL) : NULL;
    long long numbers[VERSIONS_MAX];
    size_t count = 0, total = response ? doc_size(response->json) : 0, at = 0;
    if (!response) return;
    for (; count < total && count < VERSIONS_MAX; count++)
        numbers[count] = jansson()->json_integer_value(doc_at(response->json, total - 1 - count));
    response = registry_request(job->registry, "GET", ARENA_TEXT(job->arena, "/config/%s?defaultToGlobal=true", subject), SLICE_NULL);
    json_begin_object(json, NULL);
    json_put_text(json, "compatibility", slice_str(doc_text(response->json, "compatibilityLevel")));
    json_begin_array(json, "versions");
    for (; at < count && page_has_room(); at++) {
        response = registry_request(job->registry, "GET", ARENA_TEXT(job->arena, "%s/%lld", path, numbers[at]), SLICE_NULL);
        if (!response->json) break;
        put_subject_version(json, response->json, true);
    }
    json_end(json);
    json_put_flag(json, "complete", at == total);
    json_end(json);
}

static void pass_on_registry_change(struct page_job *job, const char *method, const char *path, json_t *body)
{
    const struct registry_response *response = call_page_registry(job, method, path, body);
    if (response) terminal_print_json(response->body, true);
}

/* Returns false if the parameter is not UTF-8. An absent one is left out. */
static bool copy_schema_parameter(struct page_job *job, const char *name, json_t *body, const char *member)
{
    struct slice text = page_parameter(job, name);
    json_t *value = text.p ? doc_string(text) : NULL;
    doc_put(body, member, value);
    return value || !text.p || page_fail(job, HTTP_BAD_REQUEST, "%s is not UTF-8", name);
}

void page_register_schema(struct page_job *job)
{
    const char *subject = begin_subject_route(job);
    struct slice references = page_parameter(job, "references");
    if (!subject) return;
    json_t *body = doc_object(), *list = references.n ? jansson()->json_loadb((const char *)references.p, references.n, 0, NULL) : NULL;
    doc_put(body, "references", list);
    if (references.n && !list)
        page_fail(job, HTTP_BAD_REQUEST, "references must be a JSON array of objects with name, subject and version");
    if (job->status == HTTP_OK && copy_schema_parameter(job, "schema", body, "schema") &&
        copy_schema_parameter(job, "type", body, "schemaType"))
        pass_on_registry_change(job, "POST", ARENA_TEXT(job->arena, "/subjects/%s/versions", subject), body);
    else
        doc_unref(body);
}

void page_set_compatibility(struct page_job *job)
{
    const char *subject = begin_subject_route(job);
    json_t *body = subject ? doc_object() : NULL;
    if (body && copy_schema_parameter(job, "level", body, "compatibility"))
        pass_on_registry_change(job, "PUT", ARENA_TEXT(job->arena, "/config/%s", subject), body);
    else
        doc_unref(body);
}

void page_delete_subject(struct page_job *job)
{
    const char *subject = begin_subject_route(job);
    if (subject) pass_on_registry_change(job, "DELETE", ARENA_TEXT(job->arena, "/subjects/%s", subject), NULL);
}
