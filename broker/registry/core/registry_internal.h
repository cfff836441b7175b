/* Shared by the files that serve a request:
 *
 *   routing.c        from the target to a function of routes.def; rights; answers
 *   listings.c       requests that only read
 *   registration.c   registering a schema, and looking one up
 *   parsing.c        stored and offered schemas with their references; compatibility
 *   deletion.c       soft and permanent deletes
 *   scopes.c         configs and modes
 *   contexts.c       the list of contexts
 *   contracts.c      checks of rules and of reserved fields
 *   tagging.c        requests that change tags
 *
 * A function that returns bool or a pointer has refused the request when it returns false or NULL, unless its comment says otherwise. */
#ifndef SKIFF_BROKER_REGISTRY_CORE_REGISTRY_INTERNAL_H
#define SKIFF_BROKER_REGISTRY_CORE_REGISTRY_INTERNAL_H

#include "broker/registry/core/records.h"
#include "broker/registry/core/registry.h"
#include "broker/registry/core/subject_name.h"
#include "broker/registry/formats/schema.h"

#define REST_PARAMETERS_MAX 64
#define CONFLICTS_MAX       20
#define CHANGE_BYTES_MAX    (256u << 10) /* a change that removes more versions takes several batches */

struct rest_call {
    struct catalog *catalog;
    const struct registry_request *request;
    struct registry_answer *answer;
    struct catalog_change change;
    struct arena arena;
    json_t *kept; /* values that live as long as the call */
    /* From the request. */
    const char *context;      /* of a path that begins with /contexts/NAME; otherwise "" */
    bool names_context;       /* the path has one, if only the default one */
    const char *subject;      /* with its context. Without a subject: the context alone. */
    const char *alias_target; /* the last subject that an alias has led to. A refusal does not name it. */
    const char *guid;         /* NULL: none */
    int32_t version, id;      /* version 0: none */
    json_t *body;             /* of POST and PUT */
    bool drops_features;      /* see struct schema_source */
    struct rest_parameter {
        const char *name, *value;
    } parameters[REST_PARAMETERS_MAX];
    size_t parameter_count;
    /* Of an answer that is a list. */
    int64_t items_to_skip, items_left;
};

#define ROUTE(method, path, right, function) void function(struct rest_call *call);
#include "broker/registry/core/routes.def"
#undef ROUTE

/* ---- routing.c ---- */

/* Takes over the reference, and returns the value. */
json_t *rest_keep(struct rest_call *call, json_t *value);
/* Always returns false. */
bool rest_refuse(struct rest_call *call, enum registry_error error, const char *format, ...) PRINTF_LIKE(3, 4);
static inline bool rest_is_refused(const struct rest_call *call) { return call->answer->status >= 400; }
bool rest_has_time(struct rest_call *call);
/* Whether the catalog may grow. */
bool rest_has_room(struct rest_call *call);
/* NULL: it is absent. These two never refuse. */
const char *rest_parameter(const struct rest_call *call, const char *name);
bool rest_flag(const struct rest_call *call, const char *name);
/* A name as the client gave it, with its context, and replaced by what it is an alias of. */
const char *rest_resolve_subject(struct rest_call *call, const char *name);
bool rest_demand(struct rest_call *call, enum acl_operation operation, const char *subject);
/* These two never refuse. */
bool rest_may_see(const struct rest_call *call, const struct subject *subject);
bool rest_may_see_name(const struct rest_call *call, const char *subject);

/* These take over the reference to the value. */
void rest_answer(struct rest_call *call, json_t *value);
/* An answer that is a list, of which the parameters offset and limit choose a part. */
bool rest_begin_list(struct rest_call *call);
/* Whether the next item is in that part. Call it once for each item. Never refuses. */
bool rest_wants_item(struct rest_call *call);
void rest_add_item(struct rest_call *call, json_t *item);
void rest_end_list(struct rest_call *call);

/* ---- listings.c ---- */

/* The call's subject, if it has a version that is not deleted, or `with_deleted`. */
struct subject *rest_find_subject(struct rest_call *call, bool with_deleted);
struct subject_version *rest_find_version(struct rest_call *call, bool with_deleted);
/* As the API shows a version. */
json_t *rest_describe(const struct rest_call *call, const char *subject, int32_t number, int32_t id, json_t *body, const char *guid);
/* These answer with that, in the formats that the request names. The first takes over the reference to `object`. */
void rest_answer_formatted(struct rest_call *call, json_t *object, const char *subject, json_t *body);
void rest_answer_version(struct rest_call *call, const struct subject_version *version);

/* ---- parsing.c ---- */

/* Adds the type, the text and the references of `body` to a source that says only how to parse. False: see *error. */
bool rest_fill_source(struct rest_call *call, const char *subject, const json_t *body, struct schema_source *source, struct slice *error);
/* Parses a body as a schema of this subject, and returns its text in the arena. Null: *error says why; the call is not refused. */
struct slice rest_schema_text(struct rest_call *call, const char *subject, json_t *body, bool is_new, enum schema_form form,
                              struct slice *error);
/* Sets the answer's warning if a check of records would pass over parts of this new schema. Never refuses. */
void rest_warn_of_unchecked(struct rest_call *call, const json_t *body, int32_t id);
/* Replaces the schema of an offered body by one with these changes. */
bool rest_edit_tags(struct rest_call *call, json_t *body, struct schema_tag_edits edits);
/* Replaces the version "latest" in the references of an offered body, and checks the right to see each. */
bool rest_pin_references(struct rest_call *call, json_t *body);
/* Tidy references by subject and version, each once. Returns one reference, or NULL for none. Never refuses. */
json_t *rest_sort_references(struct rest_call *call, const json_t *references);
/* Demands Describe on all that the body refers to, also indirectly. */
bool rest_demand_references(struct rest_call *call, const char *subject, const json_t *body);
/* Finds what equal schemas have in common. False: it cannot be parsed, so *identity is that of its text. Never refuses. */
bool rest_identify(struct rest_call *call, const char *subject, const json_t *body, struct fingerprint *identity);
/* Compares a body with versions, of which those count that the subject's level names. Returns the reasons against it as a kept array. */
json_t *rest_find_conflicts(struct rest_call *call, json_t *body, struct subject_version *const *versions, size_t count);

/* ---- deletion.c ---- */

/* Whether no version outside `scope`, a subject or a context, refers to this one. `scope` may be NULL. */
bool rest_check_unreferenced(struct rest_call *call, const struct subject_version *version, bool is_permanent, const char *scope);
/* Adds a tombstone, or sets has_more if the change is full. */
void rest_remove_version(struct rest_call *call, const struct subject_version *version);

/* ---- scopes.c ---- */

/* What holds for the call's subject: its own setting, else its context's, else the default. The config is kept. */
json_t *rest_config_in_force(struct rest_call *call);
const char *rest_mode_in_force(const struct rest_call *call);
bool rest_check_writable(struct rest_call *call);
bool is_subject_in_scope(const char *subject, const char *scope);

/* ---- contexts.c ---- */

/* ":.staging:" is shown as ".staging", the default context as ".". */
json_t *rest_describe_context(struct slice context);
/* If the call names no context and the default one lacks its subject, it gets that of the first context that has it. Returns whether the
 * subject has changed. Never refuses. */
bool rest_move_to_other_context(struct rest_call *call, bool with_deleted);

/* ---- contracts.c ---- */

/* `rule_set` is tidy without a misfit, or NULL. */
bool rest_check_rules(struct rest_call *call, const json_t *rule_set);
bool has_rule_of_type(const json_t *rule_set, const char *type);
/* Adds to `conflicts` the reserved fields that the schema has, and those that only the `previous` body reserves. That may be NULL. */
void rest_check_reserved(struct rest_call *call, const struct schema *schema, const json_t *body, const json_t *previous,
                         json_t *conflicts);

/* ---- tagging.c ---- */

/* Those of a registration; there may be none. */
bool rest_read_tag_edits(struct rest_call *call, struct schema_tag_edits *edits);

#endif
