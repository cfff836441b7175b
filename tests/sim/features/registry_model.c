/* The requests to the registries, and what their responses must fit. See registry.h.
 *
 * A version number is used again after the permanent deletion of a subject's last version. So that one is never deleted, except in one
 * subject, of which only the ids are checked. */
#include "tests/sim/features/registry.h"

#include "broker/registry/core/document.h"
#include "common/array.h"
#include "common/checked.h"

#include <stdio.h>
#include <stdlib.h>

#define SCRATCH_SUBJECT (MODEL_SUBJECTS - 1)
#define SCHEMA_TYPES    3 /* the type of a subject or a schema is its number modulo this */
#define MARK            "field_"

/* ---- requests ---- */

/* All schemas of a type are compatible. */
static void print_schema(struct schema_request *request)
{
    char *body = request->body;
    const int32_t n = request->schema;
    if (n % SCHEMA_TYPES == 0)
        (void)snprintf(body, sizeof request->body,
                       "{'schema':'{\\'type\\':\\'record\\',\\'name\\':\\'R\\',\\'fields\\':"
                       "[{\\'name\\':\\'" MARK "%d\\',\\'type\\':\\'int\\',\\'default\\':0}]}'}",
                       n);
    else if (n % SCHEMA_TYPES == 1)
        (void)snprintf(body, sizeof request->body,
                       "{'schemaType':'JSON','schema':'{\\'type\\':\\'object\\',\\'title\\':\\'" MARK "%d\\'}'}", n);
    else
        (void)snprintf(body, sizeof request->body, "{'schemaType':'PROTOBUF','schema':'message M { optional int32 " MARK "%d = %d; }'}", n,
                       n);
    while ((body = strchr(body, '\''))) *body = '"';
}

#define SET_TARGET(request, verb, ...) ((request)->method = (verb), (void)snprintf((request)->target, sizeof(request)->target, __VA_ARGS__))

static void print_request(struct registry_model *model, struct schema_request *request)
{
    const uint32_t s = request->subject;
    const struct model_version *version = &model->subjects[s].versions[request->version];
    const char *permanent = (s == SCRATCH_SUBJECT ? prng_chance(&model->prng, 1, 2) : version->deleted_us > 0) ? "?permanent=true" : "";
    switch (request->operation) {
    case SCHEMA_REGISTER: SET_TARGET(request, "POST", "/subjects/s%u/versions", s); break;
    case SCHEMA_LOOK_UP: SET_TARGET(request, "POST", "/subjects/s%u", s); break;
    case SCHEMA_GET_ID: SET_TARGET(request, "GET", "/schemas/ids/%d", version->id); break;
    case SCHEMA_GET_VERSION: SET_TARGET(request, "GET", "/subjects/s%u/versions/%d", s, request->version); break;
    case SCHEMA_LIST: SET_TARGET(request, "GET", "/schemas?subjectPrefix=s%u", s); break;
    case SCHEMA_DELETE: SET_TARGET(request, "DELETE", "/subjects/s%u/versions/%d%s", s, request->version, permanent); break;
    case SCHEMA_DELETE_SUBJECT: SET_TARGET(request, "DELETE", "/subjects/s%u%s", s, permanent); break;
    case SCHEMA_DUMP: SET_TARGET(request, "GET", "/schemas?deleted=true"); break;
    }
    if (request->operation <= SCHEMA_LOOK_UP) print_schema(request);
}

/* Several registrations in a row have the same schema, so that registries race for it. */
void registry_model_draw(struct registry_model *model, struct schema_request *request, bool is_final, int64_t now_us)
{
    static const enum schema_operation mix[] = {SCHEMA_REGISTER,    SCHEMA_REGISTER, SCHEMA_REGISTER, SCHEMA_LOOK_UP, SCHEMA_GET_ID,
                                                SCHEMA_GET_VERSION, SCHEMA_LIST,     SCHEMA_DELETE,   SCHEMA_DELETE};
    enum schema_operation operation = mix[prng_below(&model->prng, ARRAY_COUNT(mix))];
    const uint32_t s = (uint32_t)prng_below(&model->prng, MODEL_SUBJECTS);
    struct model_subject *subject = &model->subjects[s];
    const int32_t number = max_i32(subject->last_version - (int32_t)prng_below(&model->prng, 3) - (operation == SCHEMA_DELETE), 0);
    if (s == SCRATCH_SUBJECT && operation != SCHEMA_REGISTER)
        operation = SCHEMA_DELETE_SUBJECT;
    else if (subject->versions[number].id == 0)
        operation = SCHEMA_REGISTER;
    if (is_final || model->registrations_sent == MODEL_CHANGES_MAX) operation = SCHEMA_DUMP;
    *request = (struct schema_request){operation, s, subject->versions[number].schema, number, .sent_us = now_us};
    if (operation == SCHEMA_REGISTER) request->schema = (model->registrations_sent++ / 4 + 1) * SCHEMA_TYPES + (int32_t)(s % SCHEMA_TYPES);
    subject->versions[number].is_delete_sent |= operation == SCHEMA_DELETE;
    print_request(model, request);
}

/* ---- responses ---- */

static int32_t schema_in(const json_t *object)
{
    const char *text = doc_text(object, "schema"), *mark = text ? strstr(text, MARK) : NULL;
    return mark ? (int32_t)strtol(mark + strlen(MARK), NULL, 10) : -1;
}

static int32_t number_in(const json_t *object, const char *name)
{
    int32_t number = 0;
    (void)doc_number(object, name, &number);
    ASSERT(number > 0 && number <= MODEL_CHANGES_MAX);
    return number;
}

static void learn_version(struct registry_model *model, uint32_t s, const json_t *object, int64_t now_us)
{
    struct model_subject *subject = &model->subjects[s];
    const int32_t id = number_in(object, "id"), number = number_in(object, "version"), schema = schema_in(object);
    struct model_version *version = &subject->versions[number];
    if (model->schema_of_id[id] && model->schema_of_id[id] != schema)
        verdict_fail(model->verdict, "REG-ID", "the id %d stands for the schemas %d and %d", id, model->schema_of_id[id], schema);
    model->schema_of_id[id] = schema;
    if (s == SCRATCH_SUBJECT || version->id == id) return;
    if (version->id) verdict_fail(model->verdict, "REG-KEEP", "version %d of s%u had the id %d, and has %d", number, s, version->id, id);
    for (int32_t other = 1; other <= subject->last_version; other++)
        if (subject->versions[other].schema == schema && !subject->versions[min_i32(other, number)].is_delete_sent)
            verdict_fail(model->verdict, "REG-KEEP", "schema %d is the versions %d and %d of s%u", schema, other, number, s);
    *version = (struct model_version){schema, id, .seen_us = now_us};
    subject->last_version = max_i32(subject->last_version, number);
    model->versions++;
}

static void check_presence(struct registry_model *model, const struct schema_request *request, uint32_t s, int32_t number, bool is_there)
{
    const struct model_version *version = &model->subjects[s].versions[number];
    model->reads++;
    if (!is_there && version->id && version->seen_us < request->sent_us && !version->is_delete_sent)
        verdict_fail(model->verdict, "REG-FRESH", "%s %s lacks version %d of s%u", request->method, request->target, number, s);
    if (is_there && version->deleted_us && version->deleted_us < request->sent_us && request->operation != SCHEMA_DUMP)
        verdict_fail(model->verdict, "REG-FRESH", "%s %s has the deleted version %d of s%u", request->method, request->target, number, s);
}

static void check_list(struct registry_model *model, const struct schema_request *request, uint32_t s, const json_t *list, int64_t now_us)
{
    bool is_listed[MODEL_CHANGES_MAX + 1] = {false};
    for (size_t i = 0; i < doc_size(list); i++) {
        if (strtoul(doc_text(doc_at(list, i), "subject") + 1, NULL, 10) != s) continue;
        learn_version(model, s, doc_at(list, i), now_us);
        is_listed[number_in(doc_at(list, i), "version")] = true;
    }
    for (int32_t number = 1; number <= model->subjects[s].last_version; number++)
        check_presence(model, request, s, number, is_listed[number]);
}

/* A registry that cannot read the topic still says which id a schema has, so the first three operations may find a deleted version. */
static void check_success(struct registry_model *model, const struct schema_request *request, const json_t *json, int64_t now_us)
{
    struct model_version *version = &model->subjects[request->subject].versions[request->version];
    const uint64_t versions_before = model->versions;
    if (request->operation <= SCHEMA_GET_VERSION && schema_in(json) != request->schema)
        verdict_fail(model->verdict, "REG-ID", "%s %s returns schema %d instead of %d", request->method, request->target, schema_in(json),
                     request->schema);
    switch (request->operation) {
    case SCHEMA_REGISTER:
    case SCHEMA_LOOK_UP: learn_version(model, request->subject, json, now_us); break;
    case SCHEMA_GET_ID: model->reads++; break;
    case SCHEMA_GET_VERSION: check_presence(model, request, request->subject, request->version, true); break;
    case SCHEMA_LIST: check_list(model, request, request->subject, json, now_us); break;
    case SCHEMA_DELETE:
        if (!version->deleted_us) version->deleted_us = now_us;
        model->deletions++;
        break;
    case SCHEMA_DELETE_SUBJECT: model->deletions++; break;
    case SCHEMA_DUMP:
        for (uint32_t s = 0; s < MODEL_SUBJECTS; s++) check_list(model, request, s, json, now_us);
    }
    if (request->operation == SCHEMA_REGISTER && model->versions > versions_before) model->progress_us = request->sent_us;
}

void registry_model_check(struct registry_model *model, const struct schema_request *request, unsigned status, struct slice body,
                          int64_t now_us)
{
    json_t *json = status == 200 ? jansson()->json_loadb((const char *)body.p, body.n, JSON_DECODE_ANY, NULL) : NULL;
    if (json)
        check_success(model, request, json, now_us);
    else if (status == 404 && request->operation != SCHEMA_REGISTER)
        check_presence(model, request, request->subject, request->version, false);
    else if (status != 500)
        verdict_fail(model->verdict, "REG-KEEP", "%s %s gets %u: %.*s", request->method, request->target, status, SLICE_ARG(body));
    doc_unref(json);
}
