#include "controller/control/config_control.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/config/client_metrics_config.h"
#include "common/config/config_rules.h"
#include "common/config/group_config.h"
#include "common/config/listener_settings.h"
#include "common/config/table_order.h"
#include "common/limits.h"
#include "common/mutant.h"
#include "common/str.h"
#include "controller/control/feature_control.h"
#include "controller/control/group_settings_usage.h"
#include "controller/control/replication_control.h"
#include "controller/control/topic_control.h"
#include "controller/metadata/cordon.h"
#include "controller/metadata/dynamic_rules.h"
#include "controller/metadata/notes.h"
#include "controller/metadata/safe_defaults.h"
#include "controller/metadata/topic_rules.h"
#include "proto/table_status.h"

#include <stdio.h>

#define CONFIGS_MAX 1000 /* in one resource of a request: there are fewer keys, and the search for duplicates is quadratic */

#define CONFIG_VALUE_MAX INT16_MAX /* Kafka's longest string; CONFIG_APPEND could make a list longer */

/* Settings of groups and of client metrics stay in the memory of every node until somebody removes them. */
#define SUBSCRIPTIONS_MAX   1000
#define CONFIGURED_NAME_MAX 1000
#define GROUP_VALUE_MAX     100

#define BROKER_CONFIGS_MANY 200

_Static_assert((int)GROUP_CONFIG_COUNT <= (int)TOPIC_CONFIG_COUNT, "config_edit.own holds the values of a group, too");

/* One resource of a request, with the values that it would have. */
struct config_edit {
    struct control *control;
    int8_t type; /* enum config_resource; records have the same numbers */
    struct setting_table table;
    const char *resource_name;
    const struct image_topic *topic; /* NULL: it is missing, or the resource is no topic */
    const struct image_configs *now;
    bool is_min_isr_changed;
    int64_t min_isr;
    struct slice own[TOPIC_CONFIG_COUNT]; /* its own values after the changes so far, but not of a broker; null: not set */
    struct alteration *alteration;
};

/* What the resources of one request share. */
struct alteration {
    bool changes_brokers, changes_topics; /* whether min.insync.replicas has changed for them so far */
    const struct topic_default *defaults; /* NULL until they are needed */
    uint32_t subscriptions_added;         /* at most so many get their first config */
    struct group_settings_usage usage;
};

/* ---- the resource ---------------------------------------------------------------------------------------------------- */

/* NULL: unknown. */
static const struct setting *setting_of(const struct config_edit *edit, struct slice name)
{
    return setting_find(edit->table.settings, edit->table.count, name);
}

static void read_stored(const struct config_edit *edit, struct slice own[static TOPIC_CONFIG_COUNT])
{
    for (uint32_t i = 0; i < edit->now->count; i++) {
        const struct setting *setting = setting_of(edit, slice_str(edit->now->items[i].name));
        if (setting) own[setting - edit->table.settings] = slice_str(edit->now->items[i].value);
    }
}

/* As in Kafka, a missing topic is refused only after its values are checked: see check_config_changes(). */
static struct refusal begin_topic(struct config_edit *edit, struct slice name)
{
    static const struct image_configs none;
    struct refusal refusal = topic_check_name(edit->control->arena, name);
    if (name.n == 0) return REFUSE(edit->control, INVALID_REQUEST, "Default topic resources are not allowed.");
    if (is_refused(refusal)) return refusal;
    edit->topic = image_topic_by_name(edit->control->image, name);
    edit->resource_name = arena_text(edit->control->arena, name);
    edit->now = edit->topic ? &edit->topic->configs : &none;
    read_stored(edit, edit->own);
    return NOT_REFUSED;
}

static struct refusal begin_broker(struct config_edit *edit, struct slice name)
{
    int64_t id = NO_BROKER;
    if (name.n > 0 && (!str_parse_i64(name, &id) || id < 0 || id > INT32_MAX))
        return REFUSE(edit->control, INVALID_REQUEST, "Unable to parse broker name '%.*s' as a base 10 number.", SLICE_ARG(name));
    bool is_controller = edit->control->asked && node_ids_contain(edit->control->asked->controllers, (int32_t)id);
    if (id != NO_BROKER && !is_controller && !image_broker_get(edit->control->image, (int32_t)id))
        return REFUSE(edit->control, BROKER_ID_NOT_REGISTERED, "No node with id %lld found.", (long long)id);
    edit->resource_name = id == NO_BROKER ? "" : (const char *)arena_printf(edit->control->arena, "%lld", (long long)id).p;
    edit->now = image_broker_configs(edit->control->image, (int32_t)id);
    return NOT_REFUSED;
}

static struct refusal begin_named(struct config_edit *edit, enum named_kind kind, struct slice name)
{
    struct control *control = edit->control;
    const char *what = kind == NAMED_GROUP ? "Settings of groups" : "Settings of client metrics";
    if (name.n == 0) return REFUSE(control, INVALID_REQUEST, "%s need a name: there is no default resource.", what);
    if (memchr(name.p, 0, name.n)) return REFUSE(control, INVALID_REQUEST, "%s cannot be stored under a name with a zero byte.", what);
    if (name.n > CONFIGURED_NAME_MAX)
        return REFUSE(control, POLICY_VIOLATION, "%s need a name of at most %d bytes, not %zu.", what, CONFIGURED_NAME_MAX, name.n);
    edit->resource_name = arena_text(control->arena, name);
    edit->now = image_named_configs(control->image, kind, name);
    read_stored(edit, edit->own);
    if (kind != NAMED_GROUP && edit->now->count == 0 &&
        map_count(&control->image->named[kind]) + ++edit->alteration->subscriptions_added > SUBSCRIPTIONS_MAX)
        return REFUSE(control, POLICY_VIOLATION, "%s are kept for at most %d names: remove those that are not used.", what,
                      SUBSCRIPTIONS_MAX);
    return NOT_REFUSED;
}

/* A request may name each resource only once, because each is decided on the state before the request. A resource that it names twice is
 * not changed. `counts` has the resources of the whole request. */
static struct slice resource_key(struct control *control, int8_t type, struct slice name)
{
    return arena_printf(control->arena, "%d:%.*s", type, SLICE_ARG(name));
}
static void count_resource(struct control *control, struct map *counts, int8_t type, struct slice name)
{
    struct slice key = resource_key(control, type, name);
    uint32_t *count = map_get(counts, key);
    if (!count) map_put(counts, key, count = arena_calloc(control->arena, 1, sizeof *count));
    ++*count;
}
static bool is_config_repeated(struct control *control, const struct map *counts, int8_t type, struct slice name)
{
    const uint32_t *count = map_get(counts, resource_key(control, type, name));
    ASSERT(count != NULL);
    return *count > 1;
}

static struct refusal begin_config(struct config_edit *edit, int8_t type, struct slice name, int32_t count)
{
    struct control *control = edit->control;
    struct refusal refusal = refusal_of_error(access_check_config(control->access, ACL_ALTER_CONFIGS, type, name));
    if (is_refused(refusal)) return refusal;
    if (count > CONFIGS_MAX) return REFUSE(control, INVALID_REQUEST, "More than %d configs for one resource.", CONFIGS_MAX);
    edit->type = type;
    edit->table = config_resource_table(type);
    if (type == CONFIG_RESOURCE_TOPIC) return begin_topic(edit, name);
    if (type == CONFIG_RESOURCE_BROKER) return begin_broker(edit, name);
    if (type == CONFIG_RESOURCE_GROUP) return begin_named(edit, NAMED_GROUP, name);
    if (type == CONFIG_RESOURCE_CLIENT_METRICS) return begin_named(edit, NAMED_CLIENT_METRICS, name);
    return REFUSE(control, INVALID_REQUEST, "Unsupported config resource type %d.", type);
}

/* ---- one value ------------------------------------------------------------------------------------------------------- */

/* "a, b" for an error text, which is cut at EXPLANATION_MAX anyway. */
static struct slice shown_list(struct control *control, struct slice list)
{
    struct slice item;
    LOCAL_WRITER(out, min_size(list.n, EXPLANATION_MAX) + 2);
    while (list.n > 0 && writer_size(&out) < EXPLANATION_MAX && str_split(&list, ',', &item)) {
        if (writer_size(&out)) writer_bytes(&out, SLICE_LITERAL(", "));
        writer_bytes(&out, str_trim(item));
    }
    return arena_copy(control->arena, writer_slice(&out));
}

static struct refusal check_value(struct control *control, const struct setting *setting, struct slice value)
{
    char why[SETTING_REASON_MAX];
    int64_t number = 0;
    bool is_fine = setting_parse(setting, value, &number, why);
    if (!is_fine && strcmp(setting->range, SETTING_REPLICAS) == 0)
        return REFUSE(control, INVALID_CONFIG, "Invalid value [%.*s] for configuration %s: %s", SLICE_ARG(shown_list(control, value)),
                      setting->name, why);
    if (!is_fine)
        return REFUSE(control, INVALID_CONFIG, "Invalid value %.*s for configuration %s: %s", SLICE_ARG(value), setting->name, why);
    /* This version cannot turn some switches on. `false` is accepted for them, so that scripts that set the default work. */
    if (setting->type == SETTING_BOOLEAN && strcmp(setting->range, "false") == 0 && number)
        return REFUSE(control, INVALID_CONFIG, "Invalid value true for configuration %s: %s", setting->name, setting->doc);
    return NOT_REFUSED;
}

/* Nodes of 0.3.0 would ignore these. */
static bool needs_safe_defaults(const struct control *control, const struct setting *setting)
{
    return !safe_defaults_apply(control->image) && (setting == &topic_config_table[TOPIC_CONFIG_RETENTION_BY_ARRIVAL] ||
                                                    setting == &config_table[CONFIG_LOG_RETENTION_BY_ARRIVAL] ||
                                                    setting == &group_config_table[GROUP_CONFIG_SHARE_DELIVERY_BACKOFF_MS] ||
                                                    setting == &config_table[CONFIG_DELETE_INTERNAL_TOPIC_ENABLE]);
}

static struct refusal refuse_below_safe_defaults(struct control *control, const struct setting *setting)
{
    return REFUSE(control, INVALID_CONFIG, "%s needs skiff.version %d: run `skiff cluster upgrade`.", setting->name,
                  SKIFF_LEVEL_SAFE_DEFAULTS);
}

static struct refusal check_table_setting(struct control *control, struct slice topic, const struct setting *setting, struct slice value)
{
    const struct config *file = control->settings->file;
    bool begins_table = setting == &topic_config_table[TOPIC_CONFIG_ICEBERG_MODE] && table_mode_parse(str_trim(value)) != TABLE_OFF;
    if (topic_is_written_by_brokers(topic))
        return REFUSE(control, INVALID_CONFIG, "%s cannot be set on %.*s: internal topics have no tables.", setting->name,
                      SLICE_ARG(topic));
    int64_t ms = -1;
    if (setting == &topic_config_table[TOPIC_CONFIG_ICEBERG_RETENTION_MS] && str_parse_i64(str_trim(value), &ms) && ms >= 0 &&
        ms < TABLE_RETENTION_MS_LEAST)
        return REFUSE(control, INVALID_CONFIG, "iceberg.retention.ms=%lld is below a day, which is 86400000: a table drops whole days.",
                      (long long)ms);
    if (begins_table && (!file || !config_has_tables(file)))
        return REFUSE(control, INVALID_CONFIG,
                      "iceberg.mode needs a place for the table: set iceberg.warehouse on all nodes, such as file:///var/lake or "
                      "s3://lake/kafka, and restart them.");
    return NOT_REFUSED;
}

/* The writer reads with its own rights, and no ACL protects the warehouse. `value` is new, and null if the setting is removed. */
static struct refusal check_table_export(struct control *control, struct slice topic, const struct setting *setting, struct slice value)
{
    bool exports = setting == &topic_config_table[TOPIC_CONFIG_ICEBERG_VALUE_FIELD] ||
                   (setting == &topic_config_table[TOPIC_CONFIG_ICEBERG_MODE] && value.p && table_mode_parse(str_trim(value)) != TABLE_OFF);
    if (!exports || access_allows(control->access, ACL_READ, ACL_TOPIC, topic)) return NOT_REFUSED;
    return REFUSE(control, TOPIC_AUTHORIZATION_FAILED,
                  "%s exports the records of %.*s to the warehouse, so it needs the Read permission on the topic.", setting->name,
                  SLICE_ARG(topic));
}

static struct refusal check_tiering(struct control *control)
{
    const struct config *file = control->settings->file;
    if (!file || !config_number(file, CONFIG_REMOTE_LOG_STORAGE_SYSTEM_ENABLE))
        return REFUSE(control, INVALID_CONFIG,
                      "remote.storage.enable=true needs tiered storage: set remote.log.storage.system.enable=true on all nodes, and "
                      "remote.log.storage.url on all brokers.");
    return NOT_REFUSED;
}

static struct refusal check_topic_value(struct control *control, struct slice topic, struct slice name, struct slice value)
{
    const struct setting *setting = setting_find(topic_config_table, TOPIC_CONFIG_COUNT, name);
    if (!setting) return REFUSE(control, INVALID_CONFIG, "Unknown topic config name: %.*s", SLICE_ARG(name));
    if (needs_safe_defaults(control, setting)) return refuse_below_safe_defaults(control, setting);
    if (setting == &topic_config_table[TOPIC_CONFIG_REMOTE_STORAGE_ENABLE] && topic_flag_is_on(value)) return check_tiering(control);
    if (topic_config_is_of_schemas(setting) && topic_is_written_by_brokers(topic))
        return REFUSE(control, INVALID_CONFIG, "%s cannot be set on %.*s: its records have no schemas.", setting->name, SLICE_ARG(topic));
    if (setting == &topic_config_table[TOPIC_CONFIG_FLUSH_POLICY] && topic_is_written_by_brokers(topic))
        return REFUSE(control, INVALID_CONFIG, "flush.policy cannot be set on %.*s: internal topics follow log.flush.policy.",
                      SLICE_ARG(topic));
    if (topic_config_is_of_tables(setting)) {
        struct refusal refusal = check_table_setting(control, topic, setting, value);
        if (is_refused(refusal)) return refusal;
    }
    return check_value(control, setting, value);
}

/* Kafka has another code for an unknown name and for a number out of range here. */
static struct refusal check_client_metrics_value(const struct config_edit *edit, struct slice name, struct slice value)
{
    const struct setting *setting = setting_of(edit, name);
    int64_t number = 0;
    if (!setting) return REFUSE(edit->control, INVALID_REQUEST, "Unknown client metrics configuration: %.*s", SLICE_ARG(name));
    struct refusal refusal = check_value(edit->control, setting, value);
    if (is_refused(refusal) && setting->type == SETTING_INT && str_parse_i64(value, &number)) refusal.error = KAFKA_INVALID_REQUEST;
    return refusal;
}

/* Kafka takes these settings at any share.version, and then drops the records without a letter. */
static struct refusal check_dead_letter_value(struct control *control, const struct setting *setting, struct slice value)
{
    struct slice name = str_trim(value);
    if (image_feature_level(control->image, FEATURE_SHARE) < 2)
        return REFUSE(control, INVALID_CONFIG, "%s needs share.version 2: run `skiff features upgrade --feature share.version=2`.",
                      setting->name);
    if (setting->type == SETTING_STRING && name.n > 0 && (name.n > TOPIC_NAME_MAX || (name.n >= 2 && memcmp(name.p, "__", 2) == 0)))
        return REFUSE(control, INVALID_CONFIG, "%s: DLQ topic name must not start with '__', and has at most 249 characters.",
                      setting->name);
    struct refusal bad_name = setting->type == SETTING_STRING && name.n > 0 ? topic_check_name(control->arena, name) : NOT_REFUSED;
    if (bad_name.error) return REFUSE(control, INVALID_CONFIG, "%s: %.*s.", setting->name, SLICE_ARG(bad_name.message));
    return check_value(control, setting, value);
}

/* Only a broker knows its directories. A controller can lift cordons, also those of a broker that is down. */
static bool adds_unchecked_cordon(const struct config_edit *edit, const struct setting *setting, struct slice value)
{
    if (!edit->control->asked || setting != &config_table[CONFIG_CORDONED_LOG_DIRS]) return false;
    struct slice now = slice_str(image_configs_get(edit->now, setting->name));
    return !slice_equal(value, now) && (slice_equal_str(value, "*") || !slice_is_null(cordon_find_unknown(value, now)));
}

/* As in Kafka, a broker takes any name. Every node keeps these in memory, so there are limits. */
static struct refusal check_unknown_of_broker(const struct config_edit *edit, struct slice name)
{
    struct control *control = edit->control;
    ASSERT(edit->now);
    if (name.n == 0 || name.n > CONFIGURED_NAME_MAX)
        return REFUSE(control, INVALID_CONFIG, "The name of a setting has 1 to %d bytes, not %zu.", CONFIGURED_NAME_MAX, name.n);
    if (edit->now->count >= BROKER_CONFIGS_MANY && !image_configs_get(edit->now, arena_text(control->arena, name)))
        return REFUSE(control, POLICY_VIOLATION,
                      "Skiff has no setting %.*s, and %u settings are stored here. From %d on it takes no unknown ones: delete some.",
                      SLICE_ARG(name), edit->now->count, BROKER_CONFIGS_MANY);
    return NOT_REFUSED;
}

/* The broker that forwards the request has checked broker configs with its own table. That of an older version allows more. */
static struct refusal check_named(const struct config_edit *edit, struct slice name, struct slice value)
{
    if (edit->type == CONFIG_RESOURCE_TOPIC) return check_topic_value(edit->control, slice_str(edit->resource_name), name, value);
    if (edit->type == CONFIG_RESOURCE_CLIENT_METRICS) return check_client_metrics_value(edit, name, value);
    const struct setting *setting = setting_of(edit, name);
    if (needs_safe_defaults(edit->control, setting)) return refuse_below_safe_defaults(edit->control, setting);
    if (!setting && edit->type == CONFIG_RESOURCE_GROUP)
        return REFUSE(edit->control, INVALID_CONFIG, "Unknown group config name: %.*s", SLICE_ARG(name));
    if (setting == &group_config_table[GROUP_CONFIG_ERRORS_DEADLETTERQUEUE_TOPIC_NAME] ||
        setting == &group_config_table[GROUP_CONFIG_ERRORS_DEADLETTERQUEUE_COPY_RECORD_ENABLE])
        return check_dead_letter_value(edit->control, setting, value);
    struct listener_key of_listener;
    if (listener_key_parse(name, &of_listener) && !is_limit_of_listener(of_listener.key)) return NOT_REFUSED;
    if (!setting) return check_unknown_of_broker(edit, name);
    if (adds_unchecked_cordon(edit, setting, value))
        return REFUSE(edit->control, INVALID_CONFIG,
                      "A controller can only take directories out of cordoned.log.dirs: ask the broker itself, with --bootstrap-server.");
    return check_value(edit->control, setting, value);
}

static void note_min_isr(struct config_edit *edit, struct slice name, struct slice value)
{
    if (!slice_equal_str(name, "min.insync.replicas")) return;
    edit->is_min_isr_changed = true;
    if (slice_is_null(value)) {
        const char *cluster =
            edit->topic ? image_configs_get(image_broker_configs(edit->control->image, NO_BROKER), "min.insync.replicas") : NULL;
        value = slice_str(cluster);
    }
    edit->min_isr = 0;
    if (!slice_is_null(value) && (!str_parse_i64(str_trim(value), &edit->min_isr) || edit->min_isr < 1)) edit->min_isr = 1;
}

/* Elections use only the value for all brokers (image_min_isr()). A value for one broker would have no effect. */
static bool is_min_isr_of_one_broker(const struct config_edit *edit, struct slice name)
{
    return edit->type == CONFIG_RESOURCE_BROKER && edit->resource_name[0] && slice_equal_str(name, "min.insync.replicas");
}

/* One request must not change this setting both for a topic and for all brokers. Each change also changes partitions, and would be decided
 * without the other: on a minimum that is about to go, and twice. */
static struct refusal check_min_isr_alone(struct config_edit *edit, struct slice name)
{
    struct alteration *alteration = edit->alteration;
    if (!slice_equal_str(name, "min.insync.replicas")) return NOT_REFUSED;
    if (edit->topic ? alteration->changes_brokers : alteration->changes_topics)
        return REFUSE(edit->control, INVALID_REQUEST,
                      "min.insync.replicas of a topic and of all brokers cannot be changed in one request: change one after the other.");
    *(edit->topic ? &alteration->changes_topics : &alteration->changes_brokers) = true;
    return NOT_REFUSED;
}

/* Values are stored in one canonical form, so "+7" becomes "7". */
static struct slice stored_form(const struct config_edit *edit, struct slice name, struct slice value)
{
    const struct setting *setting = setting_of(edit, name);
    return setting ? setting_canonical(setting, value, edit->control->arena) : value;
}

/* Refuses a change that must not be stored. `value` null removes the setting. */
static struct refusal check_change(const struct config_edit *edit, struct slice name, struct slice value)
{
    struct control *control = edit->control;
    /* The stored text would end at the zero byte, and be another name or value than the one that was checked. */
    if ((name.n && memchr(name.p, 0, name.n)) || (value.n && memchr(value.p, 0, value.n)))
        return REFUSE(control, INVALID_CONFIG, "A config contains a zero byte.");
    if (note_is_name(arena_text(control->arena, name)))
        return REFUSE(control, INVALID_CONFIG, "Unknown config name: %.*s", SLICE_ARG(name));
    size_t value_max = edit->type == CONFIG_RESOURCE_GROUP ? GROUP_VALUE_MAX : CONFIG_VALUE_MAX;
    if (value.n > value_max)
        return REFUSE(control, INVALID_CONFIG, "%.*s has %zu bytes; at most %zu can be stored.", SLICE_ARG(name), value.n, value_max);
    if (is_min_isr_of_one_broker(edit, name))
        return REFUSE(control, INVALID_CONFIG, "min.insync.replicas cannot be set for one broker: set it for a topic, or for all brokers.");
    /* As in Kafka if the file names it, and it would be stored again at once (settings_control.h). */
    const struct config *file = control->settings->file;
    bool must_be_stored = !safe_defaults_apply(control->image) || (file && config_is_set(file, CONFIG_MIN_INSYNC_REPLICAS));
    if (edit->type == CONFIG_RESOURCE_BROKER && slice_is_null(value) && slice_equal_str(name, "min.insync.replicas") && must_be_stored)
        return REFUSE(control, INVALID_CONFIG, "min.insync.replicas of all brokers cannot be removed %s.",
                      safe_defaults_apply(control->image) ? "while their configs name it: remove it there first"
                                                          : "below skiff.version 10: run `skiff cluster upgrade` first");
    return slice_is_null(value) ? NOT_REFUSED : check_named(edit, name, str_trim(value));
}

/* `value` null removes the setting. */
static struct refusal put_config(struct config_edit *edit, struct slice name, struct slice value)
{
    struct refusal refusal = check_change(edit, name, value);
    if (is_refused(refusal)) return refusal;
    if (!slice_is_null(value)) value = stored_form(edit, name, value);
    const struct setting *setting = edit->type == CONFIG_RESOURCE_BROKER ? NULL : setting_of(edit, name);
    if (setting) edit->own[setting - edit->table.settings] = value;
    const char *key = arena_text(edit->control->arena, name);
    const char *now = image_configs_get(edit->now, key);
    bool is_same = now ? slice_equal_str(value, now) : slice_is_null(value);
    if (is_same || (edit->type == CONFIG_RESOURCE_TOPIC && !edit->topic)) return NOT_REFUSED;
    refusal = check_table_export(edit->control, slice_str(edit->resource_name), setting, value);
    if (!is_refused(refusal)) refusal = check_min_isr_alone(edit, name);
    if (is_refused(refusal)) return refusal;
    records_add_config(edit->control->records, (Skiff__ConfigResource)edit->type, edit->resource_name, key,
                       slice_is_null(value) ? NULL : arena_text(edit->control->arena, value));
    note_min_isr(edit, name, value);
    return NOT_REFUSED;
}

/* ---- a resource's settings together ---------------------------------------------------------------------------------- */

static bool go_together(const struct slice own[static TOPIC_CONFIG_COUNT], const struct topic_default *defaults,
                        char reason[static CONFIG_LINE_MAX])
{
    struct slice values[TOPIC_CONFIG_COUNT];
    for (size_t i = 0; i < TOPIC_CONFIG_COUNT; i++) values[i] = slice_is_null(own[i]) ? defaults[i].text : own[i];
    return topic_rules_check(values, reason);
}

/* Brokers apply no retention to such a topic, so the setting would have no effect. */
static struct refusal check_protected_topic(const struct config_edit *edit, const struct slice before[static TOPIC_CONFIG_COUNT])
{
    static const enum topic_config KEYS[] = {TOPIC_CONFIG_CLEANUP_POLICY, TOPIC_CONFIG_RETENTION_MS, TOPIC_CONFIG_RETENTION_BYTES};
    struct control *control = edit->control;
    struct slice values[ARRAY_COUNT(KEYS)];
    bool is_changed = false;
    if (!topic_is_protected(control->image, control->settings->file, slice_str(edit->resource_name))) return NOT_REFUSED;
    for (size_t i = 0; i < ARRAY_COUNT(KEYS); i++) {
        values[i] = slice_is_null(edit->own[KEYS[i]]) ? edit->alteration->defaults[KEYS[i]].text : edit->own[KEYS[i]];
        is_changed |= !slice_equal(edit->own[KEYS[i]], before[KEYS[i]]);
    }
    bool has_limit = !str_begins_with(values[1], "-") || !str_begins_with(values[2], "-");
    if (!is_changed || !has_limit || !str_list_has(values[0], SLICE_LITERAL("delete"))) return NOT_REFUSED;
    return REFUSE(control, POLICY_VIOLATION, "%s holds the cluster's own state, which retention would delete. " TOPIC_PROTECTED_ADVICE,
                  edit->resource_name);
}

/* Older versions accepted settings that break a rule. They stay as they are until a request changes them. */
static struct refusal check_config_changes(struct config_edit *edit)
{
    struct slice before[TOPIC_CONFIG_COUNT] = {{0}};
    char now[CONFIG_LINE_MAX], after[CONFIG_LINE_MAX];
    if (edit->type == CONFIG_RESOURCE_GROUP && !group_config_check(edit->control->settings->file, edit->own, after))
        return REFUSE(edit->control, INVALID_CONFIG, "%s", after);
    if (edit->type == CONFIG_RESOURCE_GROUP)
        return group_settings_admit(edit->control, &edit->alteration->usage, edit->resource_name, edit->own);
    if (edit->type != CONFIG_RESOURCE_TOPIC) return NOT_REFUSED;
    if (!edit->alteration->defaults) edit->alteration->defaults = topic_defaults_find(edit->control);
    read_stored(edit, before);
    if (topic_flag_is_on(before[TOPIC_CONFIG_REMOTE_STORAGE_ENABLE]) && !topic_flag_is_on(edit->own[TOPIC_CONFIG_REMOTE_STORAGE_ENABLE]) &&
        !topic_flag_is_on(edit->own[TOPIC_CONFIG_REMOTE_LOG_DELETE_ON_DISABLE]))
        return REFUSE(edit->control, INVALID_CONFIG,
                      "Without remote.storage.enable the records that only the object store has are deleted. To keep them, set "
                      "remote.log.copy.disable=true instead. To delete them, also set remote.log.delete.on.disable=true.");
    if (!go_together(edit->own, edit->alteration->defaults, after) &&
        (go_together(before, edit->alteration->defaults, now) || strcmp(now, after) != 0))
        return REFUSE(edit->control, INVALID_CONFIG, "%s", after);
    if (!edit->topic) return REFUSE(edit->control, UNKNOWN_TOPIC_OR_PARTITION, "The topic '%s' does not exist.", edit->resource_name);
    return check_protected_topic(edit, before);
}

/* ---- lists ----------------------------------------------------------------------------------------------------------- */

static void note_items(struct map *seen, struct slice items)
{
    struct slice part;
    while (items.n > 0 && str_split(&items, ',', &part)) {
        part = str_trim(part);
        if (part.n > 0 && !map_get(seen, part)) map_put(seen, part, seen);
    }
}

/* Appends the items that are not in `seen`, and adds them to it. `seen` is a map because a list may be long. */
static void append_items(struct writer *out, struct slice items, struct map *seen)
{
    struct slice part;
    while (items.n > 0 && str_split(&items, ',', &part)) {
        part = str_trim(part);
        if (part.n == 0 || map_get(seen, part)) continue;
        map_put(seen, part, seen);
        if (writer_size(out)) writer_u8(out, ',');
        writer_bytes(out, part);
    }
}

/* The items of `list`, and with `is_append` those of `value` that it lacks; otherwise without those of `value`. */
static struct slice change_list(struct control *control, struct slice list, struct slice value, bool is_append)
{
    LOCAL_MAP(seen, image_seed(control->image));
    LOCAL_WRITER(out, list.n + value.n + 1);
    if (!is_append) note_items(&seen, value);
    append_items(&out, list, &seen);
    if (is_append) append_items(&out, value, &seen);
    return arena_copy(control->arena, writer_slice(&out));
}

static struct refusal put_list(struct config_edit *edit, struct slice name, struct slice value, bool is_append)
{
    const struct setting *setting = setting_of(edit, name);
    if (!setting || setting->type != SETTING_LIST)
        return REFUSE(edit->control, INVALID_CONFIG, "Can't %s config %.*s because it is not a list.",
                      is_append ? "append to" : "subtract from", SLICE_ARG(name));
    /* A list that is not set begins with the setting's default, as in Kafka, whatever is set for the brokers. */
    const char *own = image_configs_get(edit->now, arena_text(edit->control->arena, name));
    struct slice list = slice_str(own ? own : setting->default_text ? setting->default_text : "");
    return put_config(edit, name, change_list(edit->control, list, value, is_append));
}

/* ---- requests -------------------------------------------------------------------------------------------------------- */

static void finish_config(struct config_edit *edit, struct refusal refusal, bool validate_only)
{
    struct control *control = edit->control;
    if (!is_refused(refusal) && edit->is_min_isr_changed) replication_min_isr_changes(control, edit->topic, (int32_t)edit->min_isr);
    if ((is_refused(refusal) && !MUTANT("refusal_keeps_configs")) || validate_only) records_rollback(control->records);
    records_cut(control->records);
}

static bool has_key_before(const struct slice *keys, int32_t at, int32_t stride, struct slice key)
{
    for (int32_t i = 0; i < at; i++) {
        const struct slice *other = (const struct slice *)(const void *)((const uint8_t *)keys + (size_t)i * (size_t)stride);
        if (slice_compare(*other, key) == 0) return true;
    }
    return false;
}

static struct refusal refusal_by_rules(struct slice reason)
{
    return (struct refusal){reason.p ? KAFKA_INVALID_REQUEST : KAFKA_NONE, reason};
}

static struct refusal alter_one_config(struct config_edit *edit, const struct incremental_alter_configs_request_configs *change)
{
    struct control *control = edit->control;
    switch (change->config_operation) {
    case CONFIG_SET: return put_config(edit, change->name, change->value);
    case CONFIG_DELETE: return put_config(edit, change->name, SLICE_NULL);
    case CONFIG_APPEND: return put_list(edit, change->name, change->value, true);
    case CONFIG_SUBTRACT: return put_list(edit, change->name, change->value, false);
    default:
        return REFUSE(control, INVALID_REQUEST, "Unknown operation %d for config %.*s.", change->config_operation, SLICE_ARG(change->name));
    }
}

/* As in Kafka, this error comes before any about the resource or the other values. */
static struct refusal refuse_null_value(struct control *control, struct slice name)
{
    return REFUSE(control, INVALID_REQUEST, "Null value not supported for : %.*s", SLICE_ARG(name));
}

static struct refusal alter_incrementally(struct config_edit *edit, const struct incremental_alter_configs_request_resources *resource)
{
    for (int32_t i = 0; i < resource->configs_count; i++)
        if (resource->configs[i].config_operation != CONFIG_DELETE && slice_is_null(resource->configs[i].value))
            return refuse_null_value(edit->control, resource->configs[i].name);
    struct refusal refusal = begin_config(edit, resource->resource_type, resource->resource_name, resource->configs_count);
    if (!is_refused(refusal) && edit->control->asked)
        refusal = refusal_by_rules(dynamic_rules_check_incremental(edit->control->asked, resource));
    for (int32_t i = 0; !is_refused(refusal) && i < resource->configs_count; i++) {
        if (has_key_before(&resource->configs->name, i, sizeof *resource->configs, resource->configs[i].name))
            refusal = REFUSE(edit->control, INVALID_REQUEST, "Error due to duplicate config keys");
        else
            refusal = alter_one_config(edit, &resource->configs[i]);
    }
    return is_refused(refusal) ? refusal : check_config_changes(edit);
}

void config_incremental_alter(struct control *control, const struct incremental_alter_configs_request *request,
                              struct incremental_alter_configs_response *response)
{
    struct alteration alteration = {0};
    LOCAL_MAP(counts, image_seed(control->image));
    for (int32_t i = 0; i < request->resources_count; i++)
        count_resource(control, &counts, request->resources[i].resource_type, request->resources[i].resource_name);
    response->responses_count = request->resources_count;
    response->responses = arena_calloc(control->arena, (size_t)request->resources_count, sizeof *response->responses);
    for (int32_t i = 0; i < request->resources_count; i++) {
        struct config_edit edit = {.control = control, .alteration = &alteration};
        bool repeated = is_config_repeated(control, &counts, request->resources[i].resource_type, request->resources[i].resource_name);
        struct refusal refusal = repeated ? REFUSE(control, INVALID_REQUEST, "Each resource must appear at most once.")
                                          : alter_incrementally(&edit, &request->resources[i]);
        finish_config(&edit, refusal, request->validate_only);
        response->responses[i].resource_type = request->resources[i].resource_type;
        response->responses[i].resource_name = request->resources[i].resource_name;
        response->responses[i].error_code = refusal.error;
        response->responses[i].error_message = refusal.message;
    }
}

/* AlterConfigs, the old request: settings that it does not name go back to their defaults. */
static struct refusal alter_whole(struct config_edit *edit, const struct alter_configs_request_resources *resource)
{
    for (int32_t i = 0; i < resource->configs_count; i++)
        if (slice_is_null(resource->configs[i].value)) return refuse_null_value(edit->control, resource->configs[i].name);
    struct refusal refusal = begin_config(edit, resource->resource_type, resource->resource_name, resource->configs_count);
    if (!is_refused(refusal) && edit->control->asked) refusal = refusal_by_rules(dynamic_rules_check_whole(edit->control->asked, resource));
    for (int32_t i = 0; !is_refused(refusal) && i < resource->configs_count; i++) {
        const struct alter_configs_request_configs *config = &resource->configs[i];
        if (has_key_before(&resource->configs->name, i, sizeof *resource->configs, config->name))
            refusal = REFUSE(edit->control, INVALID_REQUEST, "Error due to duplicate config keys");
        else
            refusal = put_config(edit, config->name, config->value);
    }
    for (uint32_t i = 0; !is_refused(refusal) && i < edit->now->count; i++) {
        if (note_is_name(edit->now->items[i].name)) continue;
        struct slice name = slice_str(edit->now->items[i].name);
        if (resource->configs_count == 0 ||
            !has_key_before(&resource->configs->name, resource->configs_count, sizeof *resource->configs, name))
            refusal = put_config(edit, name, SLICE_NULL);
    }
    return is_refused(refusal) ? refusal : check_config_changes(edit);
}

void config_alter(struct control *control, const struct alter_configs_request *request, struct alter_configs_response *response)
{
    struct alteration alteration = {0};
    LOCAL_MAP(counts, image_seed(control->image));
    for (int32_t i = 0; i < request->resources_count; i++)
        count_resource(control, &counts, request->resources[i].resource_type, request->resources[i].resource_name);
    response->responses_count = request->resources_count;
    response->responses = arena_calloc(control->arena, (size_t)request->resources_count, sizeof *response->responses);
    for (int32_t i = 0; i < request->resources_count; i++) {
        struct config_edit edit = {.control = control, .alteration = &alteration};
        bool repeated = is_config_repeated(control, &counts, request->resources[i].resource_type, request->resources[i].resource_name);
        struct refusal refusal = repeated ? REFUSE(control, INVALID_REQUEST, "Each resource must appear at most once.")
                                          : alter_whole(&edit, &request->resources[i]);
        finish_config(&edit, refusal, request->validate_only);
        response->responses[i].resource_type = request->resources[i].resource_type;
        response->responses[i].resource_name = request->resources[i].resource_name;
        response->responses[i].error_code = refusal.error;
        response->responses[i].error_message = refusal.message;
    }
}

struct refusal config_check_new_topic(struct control *control, struct slice topic, const struct create_topics_request_configs *configs,
                                      int32_t count, const struct topic_default *defaults)
{
    struct slice own[TOPIC_CONFIG_COUNT] = {{0}};
    char reason[CONFIG_LINE_MAX];
    if (count > CONFIGS_MAX) return REFUSE(control, INVALID_REQUEST, "More than %d configs for one topic.", CONFIGS_MAX);
    for (int32_t i = 0; i < count; i++) {
        if (slice_is_null(configs[i].value))
            return REFUSE(control, INVALID_CONFIG, "Null value not supported for topic configs: %.*s", SLICE_ARG(configs[i].name));
        if (has_key_before(&configs->name, i, sizeof *configs, configs[i].name))
            return REFUSE(control, INVALID_CONFIG, "Duplicate topic config: %.*s", SLICE_ARG(configs[i].name));
        const struct setting *setting = setting_find(topic_config_table, TOPIC_CONFIG_COUNT, configs[i].name);
        struct refusal refusal = check_topic_value(control, topic, configs[i].name, configs[i].value);
        if (!is_refused(refusal)) refusal = check_table_export(control, topic, setting, configs[i].value);
        if (is_refused(refusal)) return refusal;
        own[setting - topic_config_table] = configs[i].value;
    }
    return count == 0 || go_together(own, defaults, reason) ? NOT_REFUSED : REFUSE(control, INVALID_CONFIG, "%s", reason);
}
