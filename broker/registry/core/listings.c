/* Requests that only read. See registry_internal.h. */
#include "broker/registry/core/registry_internal.h"
#include "common/array.h"
#include "common/crypto/crypto.h"
#include "common/str.h"
#include "common/version.h"

#include <stdlib.h>

/* ---- the registry itself ---- */

void serve_root(struct rest_call *call) { rest_answer(call, doc_object()); }

void serve_cluster_id(struct rest_call *call)
{
    json_t *answer = doc_object(), *scope = doc_object(), *clusters = doc_object();
    doc_put_text(clusters, "kafka-cluster", call->request->cluster_id);
    doc_put_text(clusters, "schema-registry-cluster", "schema-registry");
    doc_put(scope, "path", doc_array());
    doc_put(scope, "clusters", clusters);
    doc_put(answer, "scope", scope);
    doc_put_text(answer, "id", "");
    rest_answer(call, answer);
}

void serve_release(struct rest_call *call)
{
    json_t *answer = doc_object();
    const char *commit = strchr(SKIFF_VERSION, '+');
    doc_put_text(answer, "version", SKIFF_VERSION);
    doc_put_text(answer, "commitId", commit ? commit + 1 : "");
    rest_answer(call, answer);
}

void serve_schema_types(struct rest_call *call)
{
    json_t *types = doc_array();
    for (enum schema_type type = SCHEMA_AVRO; type <= SCHEMA_PROTOBUF; type++)
        doc_append(types, doc_string(slice_str(schema_type_name(type))));
    rest_answer(call, types);
}

/* Confluent's serializers ask which subject is associated with their topic, and take the usual name if there is none. They must go on
 * while the topic of the schemas is unavailable. */
void serve_associations(struct rest_call *call)
{
    call->answer->is_lasting = true;
    rest_answer(call, doc_array());
}

void serve_deployment(struct rest_call *call)
{
    json_t *answer = doc_object();
    doc_put(answer, "attributes", doc_array());
    rest_answer(call, answer);
}

/* ---- one version ---- */

struct subject *rest_find_subject(struct rest_call *call, bool with_deleted)
{
    struct subject *subject = catalog_subject(call->catalog, call->subject);
    if (subject && (with_deleted || subject_find_version(subject, VERSION_LATEST))) return subject;
    (void)rest_refuse(call, REGISTRY_NO_SUBJECT, "Subject '%s' not found.", call->subject);
    return NULL;
}

struct subject_version *rest_find_version(struct rest_call *call, bool with_deleted)
{
    struct subject_version *version = subject_find_version(rest_find_subject(call, with_deleted), call->version);
    if (version && (with_deleted || !version->is_deleted)) return version;
    (void)rest_refuse(call, REGISTRY_NO_VERSION, "Version %d not found.", call->version);
    return NULL;
}

/* Old Java clients fail on a member that they do not know, so only clients that ask for it get what came after Protobuf. */
static void put_body_members(const struct rest_call *call, json_t *object, json_t *body, const char *guid)
{
    bool is_avro = slice_equal_str(slice_str(doc_text(body, "schemaType")), schema_type_name(SCHEMA_AVRO));
    if (call->request->takes_new_members && *guid) doc_put_text(object, "guid", guid);
    doc_put_all(object, body);
    if (is_avro && !call->request->takes_new_members) doc_put(object, "schemaType", NULL);
}

json_t *rest_describe(const struct rest_call *call, const char *subject, int32_t number, int32_t id, json_t *body, const char *guid)
{
    json_t *object = doc_object();
    doc_put_text(object, "subject", subject);
    doc_put(object, "version", doc_integer(number));
    doc_put(object, "id", doc_integer(id));
    put_body_members(call, object, body, guid);
    return object;
}

static void put_state_members(const struct rest_call *call, json_t *object, const struct subject_version *version)
{
    if (!call->request->takes_new_members) return;
    doc_put(object, "ts", doc_integer(version->stored_ms));
    doc_put(object, "deleted", doc_flag(version->is_deleted));
}

static json_t *describe_stored_version(const struct rest_call *call, const struct subject_version *version)
{
    json_t *object = rest_describe(call, version->subject->name, version->number, version->id, version->body, version->guid);
    put_state_members(call, object, version);
    return object;
}

static bool may_have_extensions(const json_t *body)
{
    const char *text = doc_text(body, "schema");
    return slice_equal_str(slice_str(doc_text(body, "schemaType")), schema_type_name(SCHEMA_PROTOBUF)) &&
           (strstr(text, "extend ") || strstr(text, "extensions ") || strchr(text, '('));
}

/* The schema in the format that the request names. A format that does not apply to its type changes nothing. */
static struct slice format_stored_schema(struct rest_call *call, const char *subject, json_t *body)
{
    struct slice format = slice_str(rest_parameter(call, "format")), error;
    bool is_resolved = slice_equal_str(format, "resolved");
    if (slice_equal_str(format, "ignore_extensions") && may_have_extensions(body))
        (void)rest_refuse(call, REGISTRY_NOT_PERMITTED, "This registry cannot take extensions out of a schema: leave the format out.");
    if (!is_resolved && !slice_equal_str(format, "serialized")) return slice_str(doc_text(body, "schema"));
    if (is_resolved && !rest_demand_references(call, subject, body)) return SLICE_LITERAL("");
    struct slice text = rest_schema_text(call, subject, body, false, is_resolved ? SCHEMA_RESOLVED : SCHEMA_SERIALIZED, &error);
    if (slice_is_null(text)) (void)rest_refuse(call, REGISTRY_INVALID_SCHEMA, "The schema cannot be formatted: %.*s", SLICE_ARG(error));
    return text.n > 0 ? text : slice_str(doc_text(body, "schema")); /* a .proto file may have nothing but comments */
}

static json_t *qualify_references(struct rest_call *call, const char *subject, const json_t *references)
{
    json_t *qualified = doc_array();
    for (size_t i = 0; i < doc_size(references); i++) {
        json_t *reference = doc_copy(doc_at(references, i));
        const char *target = doc_text(reference, "subject");
        if (target) doc_put_text(reference, "subject", subject_qualify(target, subject, &call->arena));
        doc_append(qualified, reference);
    }
    return qualified;
}

void rest_answer_formatted(struct rest_call *call, json_t *object, const char *subject, json_t *body)
{
    if (rest_parameter(call, "format")) doc_put(object, "schema", doc_string(format_stored_schema(call, subject, body)));
    if (slice_equal_str(slice_str(rest_parameter(call, "referenceFormat")), "qualified") && doc_get(body, "references"))
        doc_put(object, "references", qualify_references(call, subject, doc_get(body, "references")));
    rest_answer(call, object);
}

static void answer_bare_schema(struct rest_call *call, const struct subject_version *version)
{
    struct slice text = version ? format_stored_schema(call, version->subject->name, version->body) : SLICE_NULL;
    if (!rest_is_refused(call)) writer_bytes(&call->answer->body, text);
}

void rest_answer_version(struct rest_call *call, const struct subject_version *version)
{
    if (version) rest_answer_formatted(call, describe_stored_version(call, version), version->subject->name, version->body);
}

static const struct subject_version *find_version_to_show(struct rest_call *call)
{
    bool with_deleted = rest_flag(call, "deleted");
    (void)rest_move_to_other_context(call, with_deleted);
    return rest_find_version(call, with_deleted);
}

void serve_version(struct rest_call *call) { rest_answer_version(call, find_version_to_show(call)); }
void serve_text_of_version(struct rest_call *call) { answer_bare_schema(call, find_version_to_show(call)); }

/* The n-th parameter `key` goes with the n-th `value`. */
static bool has_asked_properties(const struct rest_call *call, const struct subject_version *version)
{
    const json_t *properties = doc_get(doc_get(version->body, "metadata"), "properties");
    const struct rest_parameter *key = call->parameters, *value = call->parameters, *end = call->parameters + call->parameter_count;
    for (;; key++, value++) {
        while (key < end && strcmp(key->name, "key") != 0) key++;
        while (value < end && strcmp(value->name, "value") != 0) value++;
        if (key == end || value == end) return properties != NULL;
        if (!slice_equal_str(slice_str(doc_text(properties, key->value)), value->value)) return false;
    }
}

void serve_version_with_metadata(struct rest_call *call)
{
    bool with_deleted = rest_flag(call, "deleted");
    const struct subject *subject = rest_find_subject(call, with_deleted);
    for (size_t i = subject ? subject->count : 0; i-- > 0;) {
        const struct subject_version *version = subject->versions[i];
        if ((version->is_deleted && !with_deleted) || !has_asked_properties(call, version)) continue;
        rest_answer_version(call, version);
        return;
    }
    (void)rest_refuse(call, REGISTRY_NO_SCHEMA, "Schema not found: no version of '%s' has these properties.", call->subject);
}

static size_t count_version_links(const struct version_link *link)
{
    size_t count = 0;
    for (; link; link = version_link_next(link)) count++;
    return count;
}

void serve_referrers(struct rest_call *call)
{
    const struct subject_version *version = rest_find_version(call, true);
    if (!version || !rest_begin_list(call)) return;
    const struct version_link *link = catalog_referring_to(call->catalog, version);
    int32_t *ids = arena_calloc(&call->arena, count_version_links(link), sizeof *ids);
    size_t count = 0;
    for (; link; link = version_link_next(link))
        if ((!link->version->is_deleted || rest_flag(call, "deleted")) && rest_may_see(call, link->version->subject))
            ids[count++] = link->version->id;
    qsort(ids, count, sizeof *ids, compare_i32);
    for (size_t i = 0; i < count; i++)
        if ((i == 0 || ids[i] != ids[i - 1]) && rest_wants_item(call)) rest_add_item(call, doc_integer(ids[i]));
    rest_end_list(call);
}

/* ---- lists ---- */

static bool is_listed_by_deletion(const struct rest_call *call, bool is_deleted)
{
    return rest_flag(call, "deletedOnly") ? is_deleted : !is_deleted || rest_flag(call, "deleted");
}

void serve_version_list(struct rest_call *call)
{
    const struct subject *subject = rest_find_subject(call, is_listed_by_deletion(call, true));
    if (!subject || !rest_begin_list(call)) return;
    bool negates = rest_flag(call, "deletedAsNegative");
    for (size_t i = 0; i < subject->count; i++) {
        const struct subject_version *version = subject->versions[i];
        if ((negates || is_listed_by_deletion(call, version->is_deleted)) && rest_wants_item(call))
            rest_add_item(call, doc_integer(negates && version->is_deleted ? -version->number : version->number));
    }
    rest_end_list(call);
}

static int compare_subject_names(const void *a, const void *b)
{
    return strcmp((*(const struct subject *const *)a)->name, (*(const struct subject *const *)b)->name);
}

static const char *read_subject_prefix(struct rest_call *call, const char *otherwise)
{
    const char *prefix = rest_parameter(call, "subjectPrefix");
    if (!prefix) prefix = call->names_context ? "" : otherwise;
    return str_begins_with(slice_str(prefix), ALL_CONTEXTS) ? prefix : subject_qualify(prefix, call->context, &call->arena);
}

static bool has_subject_prefix(const char *name, const char *prefix)
{
    if (str_begins_with(slice_str(prefix), ALL_CONTEXTS))
        return str_begins_with(slice_str(subject_without_context(name)), prefix + strlen(ALL_CONTEXTS));
    return slice_equal(subject_context(name), subject_context(prefix)) && str_begins_with(slice_str(name), prefix);
}

/* A kept object: for each subject its aliases that have the prefix and that the caller may see, sorted. */
static json_t *find_chosen_aliases(struct rest_call *call, const char *prefix)
{
    json_t *chosen = rest_keep(call, doc_array()), *by_subject = rest_keep(call, doc_object());
    size_t count = 0;
    MAP_FOR_EACH (&call->catalog->settings[SETTING_CONFIG], struct subject_setting, config)
        if (doc_text(config->value, "alias") && has_subject_prefix(config->name, prefix) && rest_may_see_name(call, config->name))
            doc_append(chosen, doc_string(slice_str(config->name)));
    const char **names = doc_sorted_names(chosen, &call->arena, &count);
    for (size_t i = 0; i < count; i++) {
        const json_t *config = catalog_setting(call->catalog, SETTING_CONFIG, names[i]);
        const char *subject = subject_qualify(doc_text(config, "alias"), names[i], &call->arena);
        if (!doc_get(by_subject, subject)) doc_put(by_subject, subject, doc_array());
        doc_append(doc_get(by_subject, subject), doc_string(slice_str(names[i])));
    }
    return by_subject;
}

/* Those with the prefix or among `aliases` that the caller may see, by name. The list ends with NULL. */
static const struct subject **list_chosen_subjects(struct rest_call *call, const char *prefix, const json_t *aliases)
{
    const struct subject **subjects = arena_calloc(&call->arena, map_count(&call->catalog->subjects) + 1, sizeof(struct subject *));
    size_t count = 0;
    MAP_FOR_EACH (&call->catalog->subjects, struct subject, subject)
        if ((has_subject_prefix(subject->name, prefix) || doc_get(aliases, subject->name)) && rest_may_see(call, subject))
            subjects[count++] = subject;
    qsort(subjects, count, sizeof(struct subject *), compare_subject_names);
    return subjects;
}

void serve_subject_list(struct rest_call *call)
{
    if (!rest_begin_list(call)) return;
    for (const struct subject **at = list_chosen_subjects(call, read_subject_prefix(call, ALL_CONTEXTS), NULL); *at; at++)
        if (is_listed_by_deletion(call, !subject_find_version(*at, VERSION_LATEST)) && rest_wants_item(call))
            rest_add_item(call, doc_string(slice_str((*at)->name)));
    rest_end_list(call);
}

void serve_schema_list(struct rest_call *call)
{
    bool with_deleted = rest_flag(call, "deleted"), is_latest_only = rest_flag(call, "latestOnly");
    const char *prefix = read_subject_prefix(call, ""), *rule_type = rest_parameter(call, "ruleType");
    const json_t *aliases = rest_flag(call, "aliases") ? find_chosen_aliases(call, prefix) : NULL;
    if (!rest_begin_list(call)) return;
    for (const struct subject **at = list_chosen_subjects(call, prefix, aliases); *at; at++) {
        const struct subject *subject = *at;
        const struct subject_version *latest =
            with_deleted ? subject->versions[subject->count - 1] : subject_find_version(subject, VERSION_LATEST);
        for (size_t i = 0; i < subject->count; i++) {
            const struct subject_version *version = subject->versions[i];
            if (rule_type && *rule_type && !has_rule_of_type(doc_get(version->body, "ruleSet"), rule_type)) continue;
            if (!(is_latest_only ? version == latest : with_deleted || !version->is_deleted) || !rest_wants_item(call)) continue;
            json_t *item = describe_stored_version(call, version);
            doc_put(item, "aliases", json_incref(doc_get(aliases, subject->name)));
            rest_add_item(call, item);
        }
    }
    rest_end_list(call);
}

/* ---- by id ---- */

static const struct version_link *first_visible_link(const struct rest_call *call, const struct version_link *link)
{
    while (link && !rest_may_see(call, link->version->subject)) link = version_link_next(link);
    return link;
}

static const struct version_link *find_id_under_name(const struct rest_call *call, const char *context, const char *name)
{
    const struct version_link *first = catalog_with_id(call->catalog, context, call->id), *link = first;
    while (link && strcmp(subject_without_context(link->version->subject->name), name) != 0) link = version_link_next(link);
    return link && rest_may_see(call, link->version->subject) ? first : NULL;
}

/* A deserializer knows the id and the subject's name, but maybe not its context: records may have been copied from another cluster. */
static const struct version_link *choose_chain_of_id(struct rest_call *call)
{
    const char *given = rest_parameter(call, "subject"), *subject = rest_resolve_subject(call, given ? given : "");
    const struct version_link *link = NULL;
    if (*subject && subject_context(subject).n == 0) {
        uint32_t at = 0;
        for (const struct subject_context *context; !link && (context = map_next(&call->catalog->contexts, &at));)
            link = find_id_under_name(call, context->name, subject);
    }
    return link ? link : catalog_with_id(call->catalog, subject, call->id);
}

/* A schema that the caller may not see is refused like one that does not exist. */
static const struct version_link *find_asked_schema(struct rest_call *call)
{
    if (call->guid && !crypto_load()) {
        (void)rest_refuse(call, REGISTRY_STORE_FAILED, "This node cannot find a schema by its GUID: " CRYPTO_MISSING);
        return NULL;
    }
    const struct version_link *first = call->guid ? catalog_with_guid(call->catalog, call->guid) : choose_chain_of_id(call);
    const struct version_link *link = first_visible_link(call, first);
    if (link) return link;
    if (first)
        (void)access_allows(call->request->access, ACL_DESCRIBE, ACL_TOPIC, subject_topic(first->version->subject->name)); /* logs it */
    const char *name = call->guid ? call->guid : (const char *)arena_printf(&call->arena, "%d", call->id).p;
    (void)rest_refuse(call, REGISTRY_NO_SCHEMA, "Schema %s not found%s", name,
                      access_is_unlimited(call->request->access) ? "" : ", or this user may not describe a topic that has it");
    return NULL;
}

static int rank_use_of_id(const struct subject_version *version, const char *name)
{
    return 2 * (strcmp(subject_without_context(version->subject->name), name) == 0) + !version->is_deleted;
}

/* Of the visible versions with an id: one of the subject that the request names, then one that is not deleted. */
static const struct subject_version *choose_use_of_id(struct rest_call *call, const struct version_link *link)
{
    const char *given = rest_parameter(call, "subject"), *name = subject_without_context(rest_resolve_subject(call, given ? given : ""));
    const struct subject_version *best = link->version;
    while ((link = version_link_next(link)) != NULL)
        if (rank_use_of_id(link->version, name) > rank_use_of_id(best, name) && rest_may_see(call, link->version->subject))
            best = link->version;
    return best;
}

void serve_schema_of_id(struct rest_call *call)
{
    const struct version_link *link = find_asked_schema(call);
    if (!link) return;
    json_t *object = doc_object();
    const struct subject_version *version = choose_use_of_id(call, link);
    const struct subject_context *context = catalog_context(call->catalog, version->subject->name);
    if (call->request->takes_new_members && rest_parameter(call, "subject")) {
        doc_put_text(object, "subject", version->subject->name);
        doc_put(object, "version", doc_integer(version->number));
    }
    put_body_members(call, object, version->body, version->guid);
    put_state_members(call, object, version);
    if (rest_flag(call, "fetchMaxId"))
        doc_put(object, "maxId", doc_integer(context->highest_id));
    else
        call->answer->is_lasting = true;
    rest_answer_formatted(call, object, version->subject->name, version->body);
}

void serve_text_of_id(struct rest_call *call)
{
    const struct version_link *link = find_asked_schema(call);
    call->answer->is_lasting = true;
    answer_bare_schema(call, link ? link->version : NULL);
}

static int compare_subject_versions(const void *a, const void *b)
{
    const struct subject_version *first = *(const struct subject_version *const *)a, *second = *(const struct subject_version *const *)b;
    int order = strcmp(first->subject->name, second->subject->name);
    return order ? order : compare_i32(&first->number, &second->number);
}

/* The versions of the id or GUID, by subject and number. The list ends with NULL, and is begun as the answer. */
static const struct subject_version **begin_list_of_uses(struct rest_call *call, bool with_deleted)
{
    const struct version_link *link = find_asked_schema(call);
    if (!link || !rest_begin_list(call)) return NULL;
    const struct subject_version **uses = arena_calloc(&call->arena, count_version_links(link) + 1, sizeof(struct subject_version *));
    size_t count = 0;
    for (; link; link = first_visible_link(call, version_link_next(link)))
        if (with_deleted || !link->version->is_deleted) uses[count++] = link->version;
    qsort(uses, count, sizeof(struct subject_version *), compare_subject_versions);
    return uses;
}

void serve_subjects_of_id(struct rest_call *call)
{
    const struct subject_version **uses = begin_list_of_uses(call, rest_flag(call, "deleted"));
    for (size_t i = 0; uses && uses[i]; i++)
        if ((i == 0 || uses[i]->subject != uses[i - 1]->subject) && rest_wants_item(call))
            rest_add_item(call, doc_string(slice_str(uses[i]->subject->name)));
    rest_end_list(call);
}

void serve_versions_of_id(struct rest_call *call)
{
    for (const struct subject_version **use = begin_list_of_uses(call, rest_flag(call, "deleted")); use && *use; use++) {
        if (!rest_wants_item(call)) continue;
        json_t *item = doc_object();
        doc_put_text(item, "subject", (*use)->subject->name);
        doc_put(item, "version", doc_integer((*use)->number));
        rest_add_item(call, item);
    }
    rest_end_list(call);
}

void serve_ids_of_guid(struct rest_call *call)
{
    json_t *seen = rest_keep(call, doc_object());
    for (const struct subject_version **use = begin_list_of_uses(call, true); use && *use; use++) {
        struct slice context = subject_context((*use)->subject->name);
        const char *name = (const char *)arena_printf(&call->arena, "%d%.*s", (*use)->id, SLICE_ARG(context)).p;
        if (doc_get(seen, name)) continue;
        doc_put(seen, name, doc_flag(true));
        if (!rest_wants_item(call)) continue;
        json_t *item = doc_object();
        doc_put(item, "context", rest_describe_context(context));
        doc_put(item, "id", doc_integer((*use)->id));
        rest_add_item(call, item);
    }
    rest_end_list(call);
}
