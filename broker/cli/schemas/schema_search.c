#include "broker/cli/schemas/schema_search.h"

#include "broker/registry/core/document.h"
#include "broker/registry/core/subject_name.h"
#include "common/str.h"

#include <ctype.h>
#include <time.h>

#define CONTEXTS_MAX    100
#define DEFAULT_CONTEXT ":.:"

/* Whose a subject is, from the worst to the best. */
enum use_rank { USE_OTHER_CONTEXT, USE_OTHER_TOPIC, USE_NO_TOPIC, USE_SOURCE_TOPIC, USE_OWN };

/* The schema that has the id in one context. */
struct candidate {
    const json_t *uses; /* its versions */
    int32_t id;
    const char *subject; /* of the best use, as are the next two */
    int32_t version;
    enum use_rank rank;
};

struct candidate_search {
    struct schema_search *asked;
    struct schema_fetch *fetch;
    const char *name;       /* of the schema, for a sentence: its id or GUID */
    const json_t *document; /* what a deserializer would get; NULL if it would get none */
    const char *format;     /* the topic's subject, as the registry resolves it; NULL if there is none, or it was not asked for */
    bool is_format_unknown;
    struct candidate candidates[CONTEXTS_MAX];
    size_t count;
};

/* ---- whose a subject is ---- */

/* The topic in "orders-value", or in TopicRecordNameStrategy's "orders-com.acme.Order". Null for RecordNameStrategy's and other names. */
static struct slice topic_in_subject(const char *subject, bool *names_record)
{
    const char *name = subject_without_context(subject), *dash = strrchr(name, '-');
    struct slice topic = subject_topic(subject);
    *names_record = topic.n == strlen(name) && dash && dash > name && (strchr(dash, '.') || isupper((unsigned char)dash[1]));
    if (*names_record) return slice_make(name, (size_t)(dash - name));
    return topic.n < strlen(name) ? topic : SLICE_NULL;
}

/* Copies, retries and dead letters: "eu.orders", "orders-retry-1", "orders.DLT". */
static bool is_named_after_topic(struct slice topic, struct slice source)
{
    for (size_t at = 0, end = source.n; end <= topic.n; at++, end++)
        if (memcmp(topic.p + at, source.p, source.n) == 0 && (at == 0 || ispunct(topic.p[at - 1])) &&
            (end == topic.n || ispunct(topic.p[end])))
            return true;
    return false;
}

static bool is_in_default_context(const char *subject) { return subject_context(subject).n == 0; }

static enum use_rank rank_schema_use(const struct candidate_search *search, const char *subject)
{
    const char *asked = subject_without_context(search->asked->subject);
    bool names_record = false;
    struct slice topic = subject_topic(asked), owner = topic_in_subject(subject, &names_record);
    if (!*asked || strcmp(subject_without_context(subject), asked) == 0 || (names_record && slice_equal(owner, topic))) return USE_OWN;
    if (search->format && strcmp(subject, search->format) == 0) return USE_OWN;
    if (!owner.p && is_in_default_context(subject)) return USE_NO_TOPIC;
    if (search->format && !slice_equal(subject_context(subject), subject_context(search->format))) return USE_OTHER_CONTEXT;
    if (!owner.p) return USE_NO_TOPIC;
    return !search->format && is_named_after_topic(topic, owner) ? USE_SOURCE_TOPIC : USE_OTHER_TOPIC;
}

/* Returns the first of the best. */
static const struct candidate *rank_candidates(struct candidate_search *search)
{
    const struct candidate *best = search->candidates;
    for (struct candidate *candidate = search->candidates; candidate < search->candidates + search->count; candidate++) {
        for (size_t i = 0; i < doc_size(candidate->uses); i++) {
            const char *subject = doc_text(doc_at(candidate->uses, i), "subject");
            enum use_rank rank = subject ? rank_schema_use(search, subject) : USE_OTHER_CONTEXT;
            if (i > 0 && (!subject || rank <= candidate->rank)) continue;
            *candidate = (struct candidate){candidate->uses, candidate->id, subject, -1, rank};
            (void)doc_number(doc_at(candidate->uses, i), "version", &candidate->version);
        }
        if (candidate->rank > best->rank) best = candidate;
    }
    return best;
}

/* ---- the contexts that have the id ---- */

/* Returns false if the registry has not said whether there is one. */
static bool add_candidate(struct candidate_search *search, int32_t id, const char *scope)
{
    const json_t *uses = schema_fetch_document(search->fetch, "/schemas/ids/%d/versions?deleted=true&subject=%s", id,
                                               schema_fetch_escape(search->fetch, scope));
    const char *subject = doc_text(doc_at(uses, 0), "subject");
    if (subject && search->count < CONTEXTS_MAX) search->candidates[search->count++] = (struct candidate){uses, id, subject, -1, 0};
    return uses || search->fetch->failure == FETCH_MISSING;
}

static const char *context_as_subject(struct candidate_search *search, const char *context)
{
    return ARENA_TEXT(&search->fetch->arena, ":%s:", context ? context : ".");
}

static const char *context_of_candidate(struct candidate_search *search, const struct candidate *candidate)
{
    struct slice context = subject_context(candidate->subject);
    return context.n > 0 ? arena_text(&search->fetch->arena, context) : DEFAULT_CONTEXT;
}

/* A registry without contexts refuses the request for their list. */
static const json_t *list_known_contexts(struct candidate_search *search)
{
    struct known_contexts *known = search->asked->contexts;
    if (time(NULL) < known->expires_s) return known->names;
    json_t *names = schema_fetch_document(search->fetch, "/contexts");
    if (!names && search->fetch->failure == FETCH_OUTAGE) return known->names;
    if (known->names) doc_unref(known->names);
    *known = (struct known_contexts){json_incref(names), time(NULL) + SCHEMA_RECHECK_AFTER_S};
    return names;
}

static void add_other_contexts(struct candidate_search *search)
{
    if (subject_context(search->asked->subject).n > 0 || registry_names_context(search->fetch->registry)) return;
    const char *known = search->count ? context_of_candidate(search, search->candidates) : DEFAULT_CONTEXT;
    const json_t *contexts = list_known_contexts(search);
    for (size_t i = 0; i < doc_size(contexts) && i < CONTEXTS_MAX; i++) {
        const char *context = context_as_subject(search, jansson()->json_string_value(doc_at(contexts, i)));
        if (strcmp(context, known) != 0 && !add_candidate(search, search->asked->frame->id, context)) return;
    }
}

static void add_contexts_of_guid(struct candidate_search *search)
{
    const json_t *ids = schema_fetch_document(search->fetch, "/schemas/guids/%s/ids", search->name);
    for (size_t i = 0; i < doc_size(ids) && i < CONTEXTS_MAX; i++) {
        int32_t id = -1;
        (void)doc_number(doc_at(ids, i), "id", &id);
        if (!add_candidate(search, id, context_as_subject(search, doc_text(doc_at(ids, i), "context")))) return;
    }
}

/* ---- choosing ---- */

static const json_t *fetch_candidate(struct candidate_search *search, const struct candidate *candidate)
{
    if (search->document && candidate == search->candidates && !search->asked->frame->guid.p) return search->document;
    return schema_fetch_document(search->fetch, "/schemas/ids/%d?subject=%s", candidate->id,
                                 schema_fetch_escape(search->fetch, context_of_candidate(search, candidate)));
}

/* Equal references may mean other schemas in another context. */
static bool have_same_schema(struct candidate_search *search, const struct candidate *one, const struct candidate *other)
{
    const json_t *first = fetch_candidate(search, one), *second = first ? fetch_candidate(search, other) : NULL;
    return second && doc_equal(doc_get(first, "schema"), doc_get(second, "schema")) && doc_size(doc_get(first, "references")) == 0;
}

static void look_up_format(struct candidate_search *search)
{
    const struct schema_search *asked = search->asked;
    struct schema_match latest = asked->supplier.latest(asked->supplier.user, asked->subject, true);
    search->format = latest.schema ? latest.schema->subject : NULL;
    search->is_format_unknown = latest.relation == RELATION_UNKNOWN;
}

/* A topic's context is that of its subject, or else the default one. NULL if that does not have the id. */
static const struct candidate *find_home_candidate(const struct candidate_search *search)
{
    struct slice home = subject_context(search->format ? search->format : "");
    for (const struct candidate *candidate = search->candidates; candidate < search->candidates + search->count; candidate++)
        if (slice_equal(subject_context(candidate->subject), home)) return candidate;
    return NULL;
}

/* An id means first what it means in the topic's context, even if another context has it under a subject of the same name. */
static const struct candidate *choose_candidate(struct candidate_search *search)
{
    const struct candidate *best = rank_candidates(search);
    if (best->rank != USE_OWN || (search->count > 1 && !is_in_default_context(best->subject))) look_up_format(search);
    if (search->format) best = rank_candidates(search);
    const struct candidate *home = search->asked->frame->guid.p ? NULL : find_home_candidate(search);
    if (!home || home == best) return best;
    if (home->rank == best->rank) return home;
    if (!search->format) return best->rank >= USE_SOURCE_TOPIC ? best : home;
    return best->rank == USE_OWN && !have_same_schema(search, best, home) ? home : best;
}

/* Most clients know only the default context, and any topic may have its subjects of no topic. */
static bool may_be_rival(const struct candidate_search *search, const struct candidate *best, const struct candidate *other)
{
    if (best->rank != USE_OWN) return !search->format || other->rank >= USE_NO_TOPIC;
    return other->rank == USE_OWN || (is_in_default_context(other->subject) && (other->rank >= USE_NO_TOPIC || search->is_format_unknown));
}

/* Another context whose schema may as well be the record's. */
static const struct candidate *find_rival_candidate(struct candidate_search *search, const struct candidate *best)
{
    for (const struct candidate *rival = search->candidates; rival < search->candidates + search->count; rival++)
        if (rival != best && may_be_rival(search, best, rival) && !have_same_schema(search, best, rival)) return rival;
    return NULL;
}

static enum schema_relation relation_of_failure(const struct schema_fetch *fetch)
{
    return fetch->failure == FETCH_MISSING ? RELATION_MISSING : RELATION_UNKNOWN;
}

static enum schema_relation load_best_candidate(struct candidate_search *search, struct loaded_schema *loaded)
{
    static const enum schema_relation RELATIONS[] = {[USE_OTHER_CONTEXT] = RELATION_FOREIGN,
                                                     [USE_OTHER_TOPIC] = RELATION_FOREIGN,
                                                     [USE_NO_TOPIC] = RELATION_LIKELY,
                                                     [USE_SOURCE_TOPIC] = RELATION_SOURCE,
                                                     [USE_OWN] = RELATION_OWN};
    struct schema_fetch *fetch = search->fetch;
    const struct candidate *best = choose_candidate(search);
    const struct candidate *rival = search->asked->frame->guid.p ? NULL : find_rival_candidate(search, best);
    const json_t *document = fetch_candidate(search, best);
    if (!document || !schema_fetch_load(fetch, document, best->subject, loaded)) return relation_of_failure(fetch);
    loaded->schema.id = best->id;
    loaded->schema.version = best->version;
    search->asked->rival = rival ? context_of_candidate(search, rival) : NULL;
    fetch->reason =
        rival ? ARENA_TEXT(&fetch->arena, "schema %s may be that of %s or that of %s; choose the subject, or a context such as '%s'",
                           search->name, best->subject, rival->subject, search->asked->rival)
              : ARENA_TEXT(&fetch->arena, "schema %s is registered under %s, not under %s", search->name, best->subject,
                           search->format ? search->format : search->asked->subject);
    return rival && best->rank == USE_OWN ? RELATION_SHARED : RELATIONS[best->rank];
}

/* A registry may know an id while it cannot list subjects, as Skiff's does while its topic is unavailable. */
static enum schema_relation load_without_subject(struct candidate_search *search, struct loaded_schema *loaded)
{
    struct schema_fetch *fetch = search->fetch;
    const char *reason = ARENA_TEXT(&fetch->arena, "the registry does not say whether schema %s is one of %s: %s", search->name,
                                    search->asked->subject, fetch->reason ? fetch->reason : "it names no subject");
    if (!schema_fetch_load(fetch, search->document, NULL, loaded)) return relation_of_failure(fetch);
    loaded->schema.id = search->asked->frame->id;
    fetch->reason = reason;
    return RELATION_LIKELY;
}

static const char *name_schema_of_frame(struct arena *arena, const struct value_frame *frame)
{
    if (!frame->guid.p) return ARENA_TEXT(arena, "%d", frame->id);
    char *text = arena_alloc(arena, 3 * (size_t)VALUE_GUID_SIZE), *end = text;
    for (size_t i = 0; i < VALUE_GUID_SIZE; i++)
        end += snprintf(end, 4, i >= 4 && i <= 10 && i % 2 == 0 ? "-%02x" : "%02x", frame->guid.p[i]);
    return text;
}

enum schema_relation schema_search_run(struct schema_search *asked, struct loaded_schema *loaded)
{
    struct schema_fetch *fetch = asked->fetch;
    struct candidate_search search = {.asked = asked, .fetch = fetch, .name = name_schema_of_frame(&fetch->arena, asked->frame)};
    bool has_guid = asked->frame->guid.p != NULL;
    search.document =
        has_guid ? schema_fetch_document(fetch, "/schemas/guids/%s", search.name)
                 : schema_fetch_document(fetch, "/schemas/ids/%s?subject=%s", search.name, schema_fetch_escape(fetch, asked->subject));
    const char *missing = fetch->reason;
    if (!search.document && (has_guid || fetch->failure != FETCH_MISSING)) return relation_of_failure(fetch);
    if (has_guid) add_contexts_of_guid(&search);
    if (!has_guid && search.document) (void)add_candidate(&search, asked->frame->id, asked->subject);
    if (search.document && search.count == 0) return load_without_subject(&search, loaded);
    if (!has_guid) add_other_contexts(&search);
    if (search.count > 0) return load_best_candidate(&search, loaded);
    fetch->reason = missing;
    return RELATION_MISSING;
}
