#include "broker/registry/core/record_schemas.h"

#include "broker/registry/core/registry_internal.h"
#include "common/crypto/crypto.h"

struct version_search {
    const struct catalog *catalog;
    const char *subject; /* without a context; NULL: any */
    struct arena *arena;
    const struct subject_version *deleted; /* of the subject */
    bool is_registered;                    /* under any subject */
};

static bool is_of_searched_subject(const struct version_search *search, const struct subject_version *version)
{
    if (!search->subject) return true;
    struct arena_mark mark = arena_mark(search->arena);
    const char *name = subject_qualify(search->subject, version->subject->name, search->arena);
    const char *alias = doc_text(catalog_setting(search->catalog, SETTING_CONFIG, name), "alias");
    bool is_same = strcmp(alias ? subject_qualify(alias, name, search->arena) : name, version->subject->name) == 0;
    arena_rewind(search->arena, mark);
    return is_same;
}

static const struct subject_version *search_version_chain(struct version_search *search, const struct version_link *link)
{
    for (; link; link = version_link_next(link)) {
        search->is_registered = true;
        if (!is_of_searched_subject(search, link->version)) continue;
        if (!link->version->is_deleted) return link->version;
        search->deleted = link->version;
    }
    return NULL;
}

/* A record does not name its context. Like a deserializer, this takes the first context that has the id under the subject. */
const struct subject_version *catalog_find_for_record(const struct catalog *catalog, int32_t id, const char *guid, const char *subject,
                                                      struct arena *arena, struct slice *reason)
{
    struct version_search search = {.catalog = catalog, .subject = subject, .arena = arena};
    const struct subject_version *found =
        search_version_chain(&search, guid ? catalog_with_guid(catalog, guid) : catalog_with_id(catalog, "", id));
    MAP_FOR_EACH (&catalog->contexts, const struct subject_context, context) {
        if (!found && !guid && *context->name) found = search_version_chain(&search, catalog_with_id(catalog, context->name, id));
    }
    if (found) return found;
    const char *name = guid ? guid : ARENA_TEXT(arena, "%d", id);
    if (search.deleted)
        *reason = arena_explain(arena, "schema %s is deleted (version %d of subject %s)", name, search.deleted->number,
                                search.deleted->subject->name);
    else if (search.is_registered)
        *reason = arena_explain(arena, "schema %s is not registered under subject %s", name, subject);
    else if (guid && !crypto_load())
        *reason = arena_explain(arena, "this broker cannot find schema %s by its GUID: " CRYPTO_MISSING, name);
    else
        *reason = arena_explain(arena, "schema %s is not in the registry", name);
    return NULL;
}

bool catalog_schema_source(struct catalog *catalog, const struct subject_version *version, struct arena *arena,
                           struct schema_source *source, struct slice *error)
{
    struct rest_call call = {.catalog = catalog, .arena = *arena};
    *source = (struct schema_source){0};
    bool is_complete = rest_fill_source(&call, version->subject->name, version->body, source, error);
    *arena = call.arena;
    return is_complete;
}
