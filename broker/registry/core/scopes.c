/* Configs and modes. Each belongs to a scope: a subject, a context, or the context that stands for all. See registry_internal.h. */
#include "broker/registry/core/registry_internal.h"

#include <strings.h>

#define DEFAULT_LEVEL "BACKWARD"
#define DEFAULT_MODE  "READWRITE"
#define OVERRIDE_MODE "READONLY_OVERRIDE" /* of a context: it also holds for subjects with a mode of their own */
#define SCOPE_LEVELS  3

bool is_subject_in_scope(const char *subject, const char *scope)
{
    return *subject_without_context(scope) ? strcmp(subject, scope) == 0 : slice_equal_str(subject_context(subject), scope);
}

/* From the widest scope to the call's own. */
static void find_scope_settings(const struct rest_call *call, enum setting_kind kind, json_t *settings[static SCOPE_LEVELS])
{
    const struct subject_setting *of_context = map_get(&call->catalog->settings[kind], subject_context(call->subject));
    settings[0] = catalog_setting(call->catalog, kind, GLOBAL_CONTEXT);
    settings[1] = of_context ? of_context->value : NULL;
    settings[2] = catalog_setting(call->catalog, kind, call->subject);
}

/* These scopes always have a config and a mode, if only the defaults. */
static bool is_top_scope(const char *scope) { return !*scope || strcmp(scope, GLOBAL_CONTEXT) == 0; }

static bool check_scope_name(struct rest_call *call)
{
    return subject_is_valid(call->subject) ||
           rest_refuse(call, REGISTRY_INVALID_SUBJECT,
                       "'%s' cannot be a subject: it is reserved, has control characters or more than %d bytes.", call->subject,
                       SUBJECT_BYTES_MAX);
}

/* ---- configs ---- */

json_t *rest_config_in_force(struct rest_call *call)
{
    json_t *settings[SCOPE_LEVELS], *config = rest_keep(call, doc_object());
    find_scope_settings(call, SETTING_CONFIG, settings);
    doc_put_text(config, "compatibilityLevel", DEFAULT_LEVEL);
    for (size_t i = 0; i < SCOPE_LEVELS; i++) doc_put_all(config, settings[i]);
    return config;
}

/* A subject's own config always shows a level: the one that holds. */
static json_t *find_own_config(struct rest_call *call, enum registry_error otherwise)
{
    json_t *own = catalog_setting(call->catalog, SETTING_CONFIG, call->subject), *in_force = rest_config_in_force(call);
    if (is_top_scope(call->subject) || rest_flag(call, "defaultToGlobal")) return in_force;
    if (!own) {
        (void)rest_refuse(call, otherwise, "Subject '%s' has no config of its own: defaultToGlobal=true shows the one that holds.",
                          call->subject);
        return NULL;
    }
    own = rest_keep(call, doc_copy(own));
    doc_put(own, "compatibilityLevel", json_incref(doc_get(in_force, "compatibilityLevel")));
    return own;
}

void serve_config(struct rest_call *call)
{
    json_t *config = find_own_config(call, REGISTRY_NO_CONFIG);
    if (config) rest_answer(call, json_incref(config));
}

/* Looks only at the request: what another registry has stored does not stand in the way of a change. */
static bool check_config_is_served(struct rest_call *call)
{
    const char *policy = doc_text(call->body, "compatibilityPolicy");
    bool is_lenient = policy && strcasecmp(policy, "LENIENT") == 0;
    if (policy && *policy && !is_lenient && strcasecmp(policy, "STRICT") != 0)
        return rest_refuse(call, REGISTRY_INVALID_LEVEL, "The compatibilityPolicy must be STRICT or LENIENT.");
    if (doc_loose_flag(call->body, "validateRules") == doc_flag(true))
        return rest_refuse(call, REGISTRY_NOT_PERMITTED, "This registry does not evaluate rules: leave validateRules out.");
    if (slice_str(doc_text(call->body, "aliasForDeks")).n > 0)
        return rest_refuse(call, REGISTRY_NOT_PERMITTED, "This registry keeps no keys for encrypted fields: leave aliasForDeks out.");
    return true;
}

static bool check_new_config(struct rest_call *call, const json_t *config, const char *misfit)
{
    if (misfit && strcmp(misfit, "compatibilityLevel") == 0)
        return rest_refuse(call, REGISTRY_INVALID_LEVEL,
                           "The compatibility must be NONE, BACKWARD, FORWARD, FULL, or one of the last three with _TRANSITIVE.");
    if (misfit)
        return rest_refuse(call, REGISTRY_UNPROCESSABLE, "In the config, '%s' is missing or has a wrong value.%s", misfit,
                           shape_advice(misfit));
    if (doc_get(call->body, "defaultRuleSet") && !rest_check_rules(call, doc_get(config, "defaultRuleSet"))) return false;
    if (doc_get(call->body, "overrideRuleSet") && !rest_check_rules(call, doc_get(config, "overrideRuleSet"))) return false;
    return check_config_is_served(call) && check_scope_name(call) && rest_check_writable(call) && rest_has_room(call);
}

/* The level is called "compatibility" in this request and its answer, and "compatibilityLevel" everywhere else. */
void serve_config_change(struct rest_call *call)
{
    const char *misfit = NULL;
    json_t *level = jansson()->json_object_get(call->body, "compatibility");
    if (level) doc_put(call->body, "compatibilityLevel", json_incref(level));
    json_t *updated =
        rest_keep(call, shape_update(&CONFIG_SHAPE, catalog_setting(call->catalog, SETTING_CONFIG, call->subject), call->body));
    json_t *config = rest_keep(call, shape_tidy(&CONFIG_SHAPE, updated, &misfit));
    if (!check_new_config(call, config, misfit)) return;
    change_put_setting(&call->change, SETTING_CONFIG, call->subject, config);
    json_t *answer = doc_copy(config);
    doc_put(answer, "compatibility", json_incref(doc_get(config, "compatibilityLevel")));
    doc_put(answer, "compatibilityLevel", NULL);
    rest_answer(call, answer);
}

void serve_config_removal(struct rest_call *call)
{
    json_t *config = find_own_config(call, REGISTRY_NO_SUBJECT);
    if (!config || !rest_check_writable(call)) return;
    change_put_setting(&call->change, SETTING_CONFIG, call->subject, NULL);
    rest_answer(call, json_incref(config));
}

/* ---- modes ---- */

const char *rest_mode_in_force(const struct rest_call *call)
{
    json_t *settings[SCOPE_LEVELS];
    const char *mode = DEFAULT_MODE;
    find_scope_settings(call, SETTING_MODE, settings);
    for (size_t i = 0; i < SCOPE_LEVELS && strcmp(mode, OVERRIDE_MODE) != 0; i++)
        if (settings[i]) mode = doc_text(settings[i], "mode");
    return mode;
}

bool rest_check_writable(struct rest_call *call)
{
    const char *mode = rest_mode_in_force(call);
    return strcmp(mode, DEFAULT_MODE) == 0 || strcmp(mode, "IMPORT") == 0 ||
           rest_refuse(call, REGISTRY_NOT_PERMITTED, "Subject '%s' is in read-only mode (%s): PUT /mode changes that.", call->subject,
                       mode);
}

static json_t *describe_mode(const char *mode)
{
    json_t *object = doc_object();
    doc_put_text(object, "mode", mode);
    return object;
}

static bool has_own_mode(const struct rest_call *call)
{
    return catalog_setting(call->catalog, SETTING_MODE, call->subject) || is_top_scope(call->subject);
}

static bool check_own_mode(struct rest_call *call, enum registry_error otherwise)
{
    return has_own_mode(call) ||
           rest_refuse(call, otherwise, "Subject '%s' has no mode of its own: defaultToGlobal=true shows the one that holds.",
                       call->subject);
}

void serve_mode(struct rest_call *call)
{
    if (rest_flag(call, "defaultToGlobal") || check_own_mode(call, REGISTRY_NO_MODE))
        rest_answer(call, describe_mode(rest_mode_in_force(call)));
}

/* An import begins with an empty scope. What is softly deleted there goes for good, so that its ids and versions are free. */
static bool clear_scope_for_import(struct rest_call *call)
{
    MAP_FOR_EACH (&call->catalog->subjects, struct subject, subject) {
        if (!is_subject_in_scope(subject->name, call->subject)) continue;
        if (subject_find_version(subject, VERSION_LATEST))
            return rest_refuse(call, REGISTRY_NOT_PERMITTED,
                               "An import needs an empty registry, but subject '%s' exists: delete it, or add force=true.", subject->name);
        for (size_t i = 0; i < subject->count; i++) {
            if (!rest_check_unreferenced(call, subject->versions[i], true, call->subject)) return false;
            rest_remove_version(call, subject->versions[i]);
        }
    }
    return true;
}

/* Ids are shared by all subjects of a context, so choosing them is a right on the cluster. */
void serve_mode_change(struct rest_call *call)
{
    const char *misfit = NULL;
    json_t *value = rest_keep(call, shape_tidy(&MODE_SHAPE, call->body, &misfit));
    const char *mode = doc_text(value, "mode");
    /* Java's client clears a mode in this way. A misspelled member must not. */
    if (jansson()->json_object_size(call->body) == 0 || (!doc_get(call->body, "mode") && jansson()->json_object_get(call->body, "mode"))) {
        change_put_setting(&call->change, SETTING_MODE, call->subject, NULL);
        rest_answer(call, doc_object());
        return;
    }
    if (misfit || !mode) {
        (void)rest_refuse(call, REGISTRY_INVALID_MODE,
                          "The mode must be READWRITE, READONLY, " OVERRIDE_MODE
                          " or IMPORT. This registry does not FORWARD to another one.");
        return;
    }
    bool is_import = strcmp(mode, "IMPORT") == 0;
    if (!check_scope_name(call) || (is_import && !rest_demand(call, ACL_ALTER_CONFIGS, ""))) return;
    if (!has_own_mode(call) && !rest_has_room(call)) return;
    if (is_import && strcmp(rest_mode_in_force(call), mode) != 0 && !rest_flag(call, "force") && !clear_scope_for_import(call)) return;
    if (!call->answer->has_more) change_put_setting(&call->change, SETTING_MODE, call->subject, value);
    rest_answer(call, json_incref(value));
}

/* The refusal names no subject: the caller may not be allowed to see it. */
static bool remove_modes_within(struct rest_call *call)
{
    const struct access *access = call->request->access;
    MAP_FOR_EACH (&call->catalog->settings[SETTING_MODE], struct subject_setting, setting) {
        if (strcmp(setting->name, call->subject) == 0 || !is_subject_in_scope(setting->name, call->subject)) continue;
        if (!access_allows(access, ACL_ALTER_CONFIGS, ACL_TOPIC, subject_topic(setting->name)))
            return rest_refuse(call, REGISTRY_DENIED, "%s is denied this: it needs AlterConfigs on the topic of each subject with a mode.",
                               access->principal);
        if (record_batch_builder_size(&call->change.builder) < CHANGE_BYTES_MAX)
            change_put_setting(&call->change, SETTING_MODE, setting->name, NULL);
        else
            call->answer->has_more = true;
    }
    return true;
}

void serve_mode_removal(struct rest_call *call)
{
    if (!(rest_flag(call, "recursive") ? remove_modes_within(call) : check_own_mode(call, REGISTRY_NO_SUBJECT))) return;
    if (!call->answer->has_more) change_put_setting(&call->change, SETTING_MODE, call->subject, NULL);
    rest_answer(call, describe_mode(has_own_mode(call) ? rest_mode_in_force(call) : NULL));
}
