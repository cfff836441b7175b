/* Requests that offer a schema: to register it, to look it up, or to ask whether it could be registered. See registry_internal.h. */
#include "broker/registry/core/registry_internal.h"
#include "common/checked.h"
#include "common/str.h"

#define VERSION_PROPERTY "confluent:version" /* in the metadata of a schema that was registered for a certain version */

struct offer {
    json_t *body;            /* tidy and kept, with the canonical text */
    json_t *given;           /* the same with the client's text */
    json_t *config;          /* in force */
    struct subject *subject; /* NULL: it has no version yet */
    int32_t id, version;     /* that the client asks for. None: -1 and 0. */
    bool is_import, normalizes;
    bool knows_identity; /* most lookups find the very text, and need none */
    struct fingerprint identity;
};

/* ---- the request ---- */

static json_t *latest_body(const struct offer *offer)
{
    const struct subject_version *latest = subject_find_version(offer->subject, VERSION_LATEST);
    return latest ? latest->body : NULL;
}

static bool read_offered_numbers(struct rest_call *call, struct offer *offer)
{
    offer->id = -1;
    if (doc_get(call->body, "id") && !doc_loose_number(call->body, "id", &offer->id))
        return rest_refuse(call, REGISTRY_UNPROCESSABLE, "The id must be a number up to 2147483647.");
    if ((doc_get(call->body, "version") && !doc_loose_number(call->body, "version", &offer->version)) || offer->version < VERSION_LATEST)
        return rest_refuse(call, REGISTRY_INVALID_VERSION, "The version must be a number from 1 to 2147483647.");
    return true;
}

/* A request without a schema changes only the metadata or the rules of the latest version. */
static bool read_offer(struct rest_call *call, struct offer *offer)
{
    const char *misfit = NULL;
    *offer = (struct offer){.given = rest_keep(call, shape_tidy(&BODY_SHAPE, call->body, &misfit)),
                            .config = rest_config_in_force(call),
                            .subject = catalog_subject(call->catalog, call->subject),
                            .is_import = strcmp(rest_mode_in_force(call), "IMPORT") == 0};
    if (misfit)
        return rest_refuse(call, REGISTRY_INVALID_SCHEMA, "Invalid schema: '%s' is missing or has a wrong value.%s", misfit,
                           shape_advice(misfit));
    if (!read_offered_numbers(call, offer) || !rest_pin_references(call, offer->given)) return false;
    offer->normalizes = !offer->is_import && (rest_flag(call, "normalize") || json_is_true(doc_get(offer->config, "normalize")));
    if (offer->normalizes) doc_put(offer->given, "references", rest_sort_references(call, doc_get(offer->given, "references")));
    if (doc_get(offer->given, "schema")) return true;
    if (!latest_body(offer) || (!doc_get(offer->given, "metadata") && !doc_get(offer->given, "ruleSet")))
        return rest_refuse(call, REGISTRY_INVALID_SCHEMA, "Invalid schema: it is empty.");
    json_t *whole = rest_keep(call, doc_copy(latest_body(offer)));
    doc_put(whole, "metadata", json_incref(doc_get(offer->given, "metadata")));
    doc_put(whole, "ruleSet", json_incref(doc_get(offer->given, "ruleSet")));
    offer->given = whole;
    return true;
}

/* Returns null, or why the schema is invalid. */
static struct slice canonicalize_offer(struct rest_call *call, struct offer *offer, bool is_new)
{
    struct slice error, text = rest_schema_text(call, call->subject, offer->given, is_new,
                                                offer->normalizes ? SCHEMA_NORMALIZED : SCHEMA_CANONICAL, &error);
    if (slice_is_null(text)) return error;
    offer->body = rest_keep(call, doc_copy(offer->given));
    doc_put(offer->body, "schema", doc_string(text));
    return text.n > 0 ? SLICE_NULL : SLICE_LITERAL("It is empty.");
}

static bool take_offered_schema(struct rest_call *call, struct offer *offer, bool is_new)
{
    struct slice error = canonicalize_offer(call, offer, is_new);
    return slice_is_null(error) || rest_refuse(call, REGISTRY_INVALID_SCHEMA, "Invalid schema: %.*s", SLICE_ARG(error));
}

/* ---- metadata and rules ---- */

/* The subject's defaults, then what the client or else the latest version has, then the subject's overrides. */
static json_t *inherit_part(struct rest_call *call, const struct offer *offer, bool is_metadata)
{
    const struct shape *shape = is_metadata ? &METADATA_SHAPE : &RULE_SET_SHAPE;
    const char *name = is_metadata ? "metadata" : "ruleSet";
    json_t *own = doc_get(doc_get(offer->body, name) ? offer->body : latest_body(offer), name);
    json_t *lower = rest_keep(call, shape_merge(shape, doc_get(offer->config, is_metadata ? "defaultMetadata" : "defaultRuleSet"), own));
    return shape_merge(shape, lower, doc_get(offer->config, is_metadata ? "overrideMetadata" : "overrideRuleSet"));
}

static const char *version_property(const json_t *metadata) { return doc_text(doc_get(metadata, "properties"), VERSION_PROPERTY); }

/* A kept, tidy copy. `text` NULL removes the property. Returns NULL if nothing is left. */
static json_t *with_version_property(struct rest_call *call, json_t *metadata, const char *text)
{
    const char *misfit = NULL;
    json_t *copy = rest_keep(call, doc_copy(metadata)), *properties = doc_copy(doc_get(metadata, "properties"));
    doc_put_text(properties, VERSION_PROPERTY, text);
    doc_put(copy, "properties", properties);
    json_t *tidy = rest_keep(call, shape_tidy(&METADATA_SHAPE, copy, &misfit));
    return jansson()->json_object_size(tidy) > 0 ? tidy : NULL;
}

/* The body as it would be stored as version `number`; 0: as any version. */
static json_t *complete_offered_body(struct rest_call *call, const struct offer *offer, int32_t number)
{
    const char *misfit = NULL;
    json_t *body = rest_keep(call, doc_copy(offer->body)), *metadata = rest_keep(call, inherit_part(call, offer, true));
    if (number > 0 && (offer->version != 0 || version_property(metadata)))
        metadata = with_version_property(call, metadata, (const char *)arena_printf(&call->arena, "%d", number).p);
    else if (version_property(metadata) && !version_property(doc_get(offer->body, "metadata")))
        metadata = with_version_property(call, metadata, NULL);
    doc_put(body, "metadata", json_incref(metadata));
    doc_put(body, "ruleSet", inherit_part(call, offer, false));
    return rest_keep(call, shape_tidy(&BODY_SHAPE, body, &misfit));
}

/* ---- looking up ---- */

static bool is_same_without_version(struct rest_call *call, json_t *numbered, const json_t *other)
{
    return doc_equal(jansson()->json_object_size(other) > 0 ? other : NULL, with_version_property(call, numbered, NULL));
}

/* One side may lack the version's number. */
static bool has_same_metadata(struct rest_call *call, json_t *offered, const struct subject_version *version)
{
    json_t *stored = doc_get(version->body, "metadata");
    int64_t number = 0;
    if (doc_equal(offered, stored)) return true;
    if (version_property(stored)) return !version_property(offered) && is_same_without_version(call, stored, offered);
    return version_property(offered) && str_parse_i64(slice_str(version_property(offered)), &number) && number == version->number &&
           is_same_without_version(call, offered, stored);
}

/* A client that leaves the references out finds a version that has some: a generated class has their types written out. */
static bool has_same_references(struct rest_call *call, const struct offer *offer, const struct subject_version *version)
{
    const json_t *offered = doc_get(offer->body, "references"), *stored = doc_get(version->body, "references");
    if (!offered || doc_equal(offered, stored)) return true;
    if (!offer->normalizes || doc_size(offered) > doc_size(stored)) return false;
    json_t *first = rest_sort_references(call, offered), *second = rest_sort_references(call, stored);
    bool is_same = doc_equal(first, second);
    doc_unref(first);
    doc_unref(second);
    return is_same;
}

static bool has_same_schema(struct rest_call *call, struct offer *offer, struct subject_version *version)
{
    if (doc_equal(doc_get(offer->body, "schema"), doc_get(version->body, "schema"))) return true;
    if (!offer->knows_identity) (void)rest_identify(call, call->subject, offer->body, &offer->identity);
    offer->knows_identity = true;
    if (!version->knows_identity) /* a missing reference may still come */
        version->knows_identity = rest_identify(call, version->subject->name, version->body, &version->identity);
    return memcmp(&version->identity, &offer->identity, sizeof offer->identity) == 0;
}

/* `body` is the offer's, maybe with inherited metadata and rules. */
static bool is_offered_version(struct rest_call *call, struct offer *offer, const json_t *body, struct subject_version *version)
{
    return doc_equal(doc_get(body, "schemaType"), doc_get(version->body, "schemaType")) &&
           doc_equal(doc_get(body, "ruleSet"), doc_get(version->body, "ruleSet")) && has_same_references(call, offer, version) &&
           has_same_schema(call, offer, version) && has_same_metadata(call, doc_get(body, "metadata"), version);
}

static bool is_wanted_version(const struct offer *offer, const struct subject_version *version, bool with_deleted)
{
    if (version->subject != offer->subject || (version->is_deleted && !with_deleted) || (offer->id >= 0 && offer->id != version->id))
        return false;
    return offer->version == 0 || version == subject_find_version(offer->subject, offer->version);
}

/* NULL: there is none, or the call is refused. */
static const struct subject_version *find_offered_version(struct rest_call *call, struct offer *offer, const json_t *body,
                                                          bool with_deleted)
{
    const struct subject_version *found = NULL;
    for (const struct version_link *link = catalog_with_body(call->catalog, call->subject, body); link; link = version_link_next(link))
        if (is_wanted_version(offer, link->version, with_deleted) && (!found || link->version->number > found->number))
            found = link->version;
    if (found || !offer->subject) return found;
    for (size_t i = offer->subject->count, parsed = 0; i-- > 0;) {
        struct subject_version *version = offer->subject->versions[i];
        if (!is_wanted_version(offer, version, with_deleted)) continue;
        if (!version->knows_identity && parsed++ > 0 && !rest_has_time(call)) return NULL;
        if (is_offered_version(call, offer, body, version)) return version;
    }
    return NULL;
}

static const struct subject_version *look_offer_up(struct rest_call *call, struct offer *offer, bool as_given, bool with_deleted)
{
    const struct subject_version *version = as_given ? find_offered_version(call, offer, offer->body, with_deleted) : NULL;
    if (version || offer->is_import || (as_given && offer->version == VERSION_LATEST)) return version;
    const json_t *complete = complete_offered_body(call, offer, 0);
    return as_given && doc_equal(complete, offer->body) ? NULL : find_offered_version(call, offer, complete, with_deleted);
}

/* Older versions of the registry stored a Protobuf edition without its features, and producers that may not register still look for it. */
static const struct subject_version *look_up_without_features(struct rest_call *call, struct offer *offer, bool with_deleted)
{
    const char *text = doc_text(offer->body, "schema");
    if (rest_is_refused(call) || !strstr(text, "features = {")) return NULL;
    call->drops_features = true;
    bool is_valid = slice_is_null(canonicalize_offer(call, offer, false));
    call->drops_features = false;
    offer->knows_identity = false;
    return is_valid ? look_offer_up(call, offer, true, with_deleted) : NULL;
}

void serve_lookup(struct rest_call *call)
{
    struct offer offer;
    bool with_deleted = rest_flag(call, "deleted"), is_elsewhere = rest_move_to_other_context(call, with_deleted);
    if (!rest_find_subject(call, with_deleted) || !read_offer(call, &offer) || !take_offered_schema(call, &offer, false)) return;
    offer.id = -1;
    offer.version = 0;
    const struct subject_version *version = look_offer_up(call, &offer, true, with_deleted);
    if (!version) version = look_up_without_features(call, &offer, with_deleted);
    call->answer->is_lasting = !is_elsewhere;
    if (version)
        rest_answer_version(call, version);
    else
        (void)rest_refuse(call, REGISTRY_NO_SCHEMA, "Schema not found");
}

/* ---- registering ---- */

static void answer_registration(struct rest_call *call, const struct offer *offer, int32_t number, int32_t id, json_t *body)
{
    char guid[GUID_TEXT_MAX];
    if (call->request->takes_new_members || doc_get(body, "metadata") || doc_get(body, "ruleSet") || offer->version == VERSION_LATEST) {
        shape_guid(body, guid);
        rest_answer_formatted(call, rest_describe(call, NULL, number, id, body, guid), call->subject, body);
        return;
    }
    json_t *answer = doc_object();
    doc_put(answer, "id", doc_integer(id));
    rest_answer(call, answer);
}

static bool check_registration_mode(struct rest_call *call, const struct offer *offer)
{
    if (!subject_is_valid(call->subject))
        return rest_refuse(call, REGISTRY_INVALID_SUBJECT,
                           "'%s' cannot be a subject: it is reserved, has control characters or more than %d bytes.", call->subject,
                           SUBJECT_BYTES_MAX);
    if (!rest_check_writable(call)) return false;
    if (offer->is_import == (offer->id >= 0)) return rest_has_room(call);
    return rest_refuse(call, REGISTRY_NOT_PERMITTED,
                       offer->is_import ? "Subject '%s' is in import mode: give the schema's id, or set the mode READWRITE."
                                        : "Subject '%s' is not in import mode, so the registry chooses the id: leave it out.",
                       call->subject);
}

/* 0: refused. */
static int32_t choose_version_number(struct rest_call *call, const struct offer *offer)
{
    int32_t last = offer->subject ? offer->subject->versions[offer->subject->count - 1]->number : 0;
    const struct subject_version *taken = offer->version > 0 ? subject_find_version(offer->subject, offer->version) : NULL;
    if (offer->is_import && offer->version > 0) {
        if (!taken || taken->id == offer->id) return offer->version;
        return rest_refuse(call, REGISTRY_NOT_PERMITTED, "Version %d of '%s' has the schema %d already: delete it permanently first.",
                           taken->number, call->subject, taken->id);
    }
    if (last == INT32_MAX)
        return rest_refuse(call, REGISTRY_NOT_PERMITTED, "Subject '%s' has the highest version that there is.", call->subject);
    if (offer->version <= 0 || offer->version == last + 1) return last + 1;
    return rest_refuse(call, REGISTRY_INVALID_SCHEMA, "The next version of '%s' is %d, not %d.", call->subject, last + 1, offer->version);
}

/* An id may be stored with the text of another registry, which later records must repeat: so *body becomes the stored one. -1: refused. */
static int32_t check_imported_id(struct rest_call *call, struct offer *offer, json_t **body)
{
    int32_t id = offer->id;
    const struct version_link *owner = catalog_with_id(call->catalog, call->subject, id);
    if (!owner) return id;
    if (!is_offered_version(call, offer, *body, owner->version)) {
        (void)rest_refuse(call, REGISTRY_NOT_PERMITTED, "The id %d belongs to another schema, which cannot be overwritten.", id);
        return -1;
    }
    *body = owner->version->body;
    return id;
}

static int32_t choose_schema_id(struct rest_call *call, struct offer *offer, json_t **body)
{
    if (offer->is_import) return check_imported_id(call, offer, body);
    const struct version_link *same = catalog_with_body(call->catalog, call->subject, *body);
    const struct subject_context *context = catalog_context(call->catalog, call->subject);
    if (same && doc_equal(same->version->body, *body)) return same->version->id;
    int32_t highest = max_i32(context ? context->highest_id : 0, call->catalog->lost_id_max);
    if (highest < INT32_MAX) return highest + 1;
    (void)rest_refuse(call, REGISTRY_NOT_PERMITTED, "There are no more ids: 2147483647 has been given. Use another context.");
    return -1;
}

static bool check_offer_compatible(struct rest_call *call, const struct offer *offer, json_t *body)
{
    struct writer details = {0};
    const struct subject *subject = offer->subject;
    if (offer->is_import) return true;
    const json_t *conflicts = rest_find_conflicts(call, body, subject ? subject->versions : NULL, subject ? subject->count : 0);
    if (doc_size(conflicts) == 0) return conflicts != NULL;
    if (rest_flag(call, "force")) return rest_demand(call, ACL_ALTER_CONFIGS, call->subject); /* it is like the level NONE */
    for (size_t i = 0; i < doc_size(conflicts); i++) {
        if (i > 0) writer_bytes(&details, SLICE_LITERAL(", "));
        writer_bytes(&details, slice_str(jansson()->json_string_value(doc_at(conflicts, i))));
    }
    (void)rest_refuse(call, REGISTRY_INCOMPATIBLE, "The schema is incompatible with an earlier schema of subject '%s': [%.*s]",
                      call->subject, SLICE_ARG(writer_slice(&details)));
    writer_deinit(&details);
    return false;
}

/* A schema that comes back after a soft delete moves to the new version, unless something refers to the old one. */
static void remove_deleted_twins(struct rest_call *call, const struct offer *offer, int32_t number, int32_t id)
{
    for (const struct version_link *link = catalog_with_id(call->catalog, call->subject, id); link; link = version_link_next(link)) {
        const struct subject_version *twin = link->version;
        if (twin->subject == offer->subject && twin->is_deleted && twin->number < number && !catalog_referring_to(call->catalog, twin))
            change_remove_version(&call->change, twin);
    }
}

static bool has_metadata_settings(const json_t *config)
{
    return doc_get(config, "defaultMetadata") || doc_get(config, "overrideMetadata") || doc_get(config, "defaultRuleSet") ||
           doc_get(config, "overrideRuleSet");
}

/* The tags must hold from now on, so an earlier version that has them does not count. */
static bool tag_offered_schema(struct rest_call *call, struct offer *offer)
{
    struct schema_tag_edits edits;
    if (!rest_read_tag_edits(call, &edits)) return false;
    if (edits.count > 0 && offer->version == 0) offer->version = VERSION_LATEST;
    return edits.count == 0 || rest_edit_tags(call, offer->given, edits);
}

/* A schema that the subject has is found in any mode, and even if today's checks would refuse it: producers register at every start. */
void serve_registration(struct rest_call *call)
{
    struct offer offer;
    if (!read_offer(call, &offer) || !tag_offered_schema(call, &offer) || !take_offered_schema(call, &offer, false)) return;
    bool claims_number = offer.version > 0 && offer.id < 0 && !offer.is_import; /* of several such writers only one may succeed */
    const struct subject_version *known =
        claims_number ? NULL : look_offer_up(call, &offer, offer.is_import || !has_metadata_settings(offer.config), false);
    if (known) {
        call->answer->is_lasting = true;
        answer_registration(call, &offer, known->number, known->id, known->body);
        return;
    }
    if (rest_is_refused(call) || !check_registration_mode(call, &offer)) return;
    if (!offer.is_import && !(take_offered_schema(call, &offer, true) && rest_check_rules(call, doc_get(offer.body, "ruleSet")))) return;
    int32_t number = choose_version_number(call, &offer);
    if (number == 0) return;
    json_t *body = offer.is_import ? offer.body : complete_offered_body(call, &offer, number);
    int32_t id = choose_schema_id(call, &offer, &body);
    if (id < 0 || !check_offer_compatible(call, &offer, body)) return;
    change_put_version(&call->change, call->subject, number, id, body, false);
    remove_deleted_twins(call, &offer, number, id);
    rest_warn_of_unchecked(call, body, id);
    answer_registration(call, &offer, number, id, body);
}

/* ---- asking ---- */

static json_t *find_asked_conflicts(struct rest_call *call, struct offer *offer)
{
    struct subject_version *one = call->version ? subject_find_version(offer->subject, call->version) : NULL;
    if (call->version > 0 && (!one || one->is_deleted)) {
        (void)rest_refuse(call, REGISTRY_NO_VERSION, "Version %d not found.", call->version);
        return NULL;
    }
    struct slice error = canonicalize_offer(call, offer, true);
    if (!slice_is_null(error)) {
        json_t *conflicts = rest_keep(call, doc_array());
        doc_append(conflicts, doc_string(arena_printf(&call->arena, "Invalid schema: %.*s", SLICE_ARG(error))));
        return rest_flag(call, "verbose") || rest_refuse(call, REGISTRY_INVALID_SCHEMA, "Invalid schema: %.*s", SLICE_ARG(error))
                   ? conflicts
                   : NULL;
    }
    json_t *body = complete_offered_body(call, offer, 0);
    if (call->version || !offer->subject) return rest_find_conflicts(call, body, &one, one != NULL);
    return rest_find_conflicts(call, body, offer->subject->versions, offer->subject->count);
}

void serve_compatibility(struct rest_call *call)
{
    struct offer offer;
    json_t *conflicts = read_offer(call, &offer) ? find_asked_conflicts(call, &offer) : NULL;
    if (!conflicts) return;
    json_t *answer = doc_object();
    doc_put(answer, "is_compatible", doc_flag(doc_size(conflicts) == 0));
    if (rest_flag(call, "verbose")) doc_put(answer, "messages", json_incref(conflicts));
    rest_answer(call, answer);
}
