/* Checks of what comes with a schema: its rules, and the fields that its metadata reserves. See registry_internal.h. */
#include "broker/registry/core/registry_internal.h"
#include "common/str.h"

#define RESERVED_PROPERTY "confluent:reserved"

static const char *const RULE_LISTS[] = {"migrationRules", "domainRules", "encodingRules", NULL};

/* ---- rules ---- */

static bool has_two_actions(const json_t *rule, const char *member)
{
    const char *actions = doc_text(rule, member);
    return actions && strchr(actions, ',');
}

static bool check_one_rule(struct rest_call *call, const char *list, const json_t *rule, json_t *names)
{
    const char *name = doc_text(rule, "name"), *modes = list == RULE_LISTS[0] ? "UPGRADE,DOWNGRADE,UPDOWN" : "WRITE,READ,WRITEREAD";
    struct slice mode = slice_str(doc_text(rule, "mode"));
    if (doc_get(names, name)) return rest_refuse(call, REGISTRY_INVALID_RULES, "Two rules are named '%s': rename one.", name);
    doc_put(names, name, doc_flag(true));
    if (!str_list_has(slice_str(modes), mode))
        return rest_refuse(call, REGISTRY_INVALID_RULES, "The rule '%s' has the mode %.*s, but %s take only %s.", name, SLICE_ARG(mode),
                           list, modes);
    if (!has_two_actions(rule, "onSuccess") && !has_two_actions(rule, "onFailure")) return true;
    return str_list_has(SLICE_LITERAL("UPDOWN,WRITEREAD"), mode) ||
           rest_refuse(call, REGISTRY_INVALID_RULES, "The rule '%s' has two actions, which needs the mode UPDOWN or WRITEREAD.", name);
}

bool rest_check_rules(struct rest_call *call, const json_t *rule_set)
{
    json_t *names = rest_keep(call, doc_object());
    for (const char *const *list = RULE_LISTS; *list; list++) {
        const json_t *rules = doc_get(rule_set, *list);
        for (size_t i = 0; i < doc_size(rules); i++)
            if (!check_one_rule(call, *list, doc_at(rules, i), names)) return false;
    }
    return true;
}

bool has_rule_of_type(const json_t *rule_set, const char *type)
{
    for (const char *const *list = RULE_LISTS; *list; list++) {
        const json_t *rules = doc_get(rule_set, *list);
        for (size_t i = 0; i < doc_size(rules); i++)
            if (slice_equal_str(slice_str(doc_text(doc_at(rules, i), "type")), type)) return true;
    }
    return false;
}

/* ---- reserved fields ---- */

struct reservation {
    struct rest_call *call;
    struct map names;
    json_t *conflicts;
};

static struct slice reserved_names_of(const json_t *body)
{
    return slice_str(doc_text(doc_get(doc_get(body, "metadata"), "properties"), RESERVED_PROPERTY));
}

static bool next_reserved_name(struct slice *rest, struct slice *name)
{
    while (str_split(rest, ',', name)) {
        *name = str_trim(*name);
        if (name->n > 0) return true;
    }
    return false;
}

static void report_reserved_name(const struct reservation *reservation, struct slice name, const char *what)
{
    if (doc_size(reservation->conflicts) >= CONFLICTS_MAX) return;
    doc_append(reservation->conflicts, doc_string(arena_explain(&reservation->call->arena, "The field '%.*s' %s.", QUOTE_ARG(name), what)));
}

static void check_field_is_free(void *user, struct slice name)
{
    const struct reservation *reservation = user;
    if (map_get(&reservation->names, name)) report_reserved_name(reservation, name, "is in the new schema and in its " RESERVED_PROPERTY);
    if (str_begins_with(name, "$$")) report_reserved_name(reservation, name, "begins with $$, which is reserved");
}

void rest_check_reserved(struct rest_call *call, const struct schema *schema, const json_t *body, const json_t *previous, json_t *conflicts)
{
    struct reservation reservation = {.call = call, .conflicts = conflicts};
    map_init(&reservation.names, call->catalog->seed);
    for (struct slice rest = reserved_names_of(body), name; !rest_is_refused(call) && next_reserved_name(&rest, &name);) {
        if (!map_get(&reservation.names, name)) map_put(&reservation.names, name, call);
        if (map_count(&reservation.names) > DOC_VALUES_MAX)
            (void)rest_refuse(call, REGISTRY_SCHEMA_TOO_LARGE, RESERVED_PROPERTY " may have %d names.", DOC_VALUES_MAX);
    }
    for (struct slice rest = reserved_names_of(previous), name; next_reserved_name(&rest, &name);)
        if (!map_get(&reservation.names, name))
            report_reserved_name(&reservation, name, "was in " RESERVED_PROPERTY ", and must stay there");
    schema_visit_fields(schema, check_field_is_free, &reservation);
    map_deinit(&reservation.names);
}
