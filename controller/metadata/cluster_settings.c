#include "controller/metadata/cluster_settings.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/str.h"
#include "controller/metadata/notes.h"

enum { POLICY_DELETE = 1, POLICY_COMPACT = 2 };

const struct cluster_setting CLUSTER_SETTINGS[CLUSTER_SETTING_COUNT] = {
    {CONFIG_LOG_RETENTION_MS, NOTE_SETTINGS ".retention.ms", CLUSTER_LIMIT},
    {CONFIG_LOG_RETENTION_BYTES, NOTE_SETTINGS ".retention.bytes", CLUSTER_LIMIT},
    {CONFIG_LOG_RETENTION_BY_ARRIVAL, NOTE_SETTINGS ".retention.by.arrival", CLUSTER_PROTECTION},
    {CONFIG_LOG_CLEANUP_POLICY, NOTE_SETTINGS ".cleanup.policy", CLUSTER_POLICY},
    {CONFIG_LOG_CLEANER_DELETE_RETENTION_MS, NOTE_SETTINGS ".delete.retention.ms", CLUSTER_LIMIT},
    {CONFIG_LOG_CLEANER_MIN_COMPACTION_LAG_MS, NOTE_SETTINGS ".min.compaction.lag.ms", CLUSTER_LIMIT},
    {CONFIG_OFFSETS_RETENTION_MINUTES, NOTE_SETTINGS ".offsets.retention.minutes", CLUSTER_LIMIT},
    {CONFIG_DELETE_TOPIC_ENABLE, NOTE_SETTINGS ".delete.topic.enable", CLUSTER_PERMISSION},
};

/* ---- values ---- */

int64_t cluster_setting_parse(const struct cluster_setting *setting, struct slice text)
{
    char reason[SETTING_REASON_MAX];
    int64_t number = 0;
    if (slice_is_null(text) || !setting_parse(&config_table[setting->key], text, &number, reason)) return CLUSTER_SETTING_UNSET;
    if (setting->kind != CLUSTER_POLICY) return max_i64(number, -1);
    return (str_list_has(text, SLICE_LITERAL("delete")) ? POLICY_DELETE : 0) |
           (str_list_has(text, SLICE_LITERAL("compact")) ? POLICY_COMPACT : 0);
}

const char *cluster_setting_format(const struct cluster_setting *setting, int64_t value, struct arena *arena)
{
    static const char *const POLICIES[] = {"", "delete", "compact", "compact,delete"};
    ASSERT(value != CLUSTER_SETTING_UNSET);
    if (setting->kind == CLUSTER_LIMIT) return ARENA_TEXT(arena, "%lld", (long long)value);
    if (setting->kind == CLUSTER_POLICY) return POLICIES[value];
    return value ? "true" : "false";
}

/* The default of log.retention.ms is that of log.retention.hours, which only the topic's setting has in milliseconds. */
int64_t cluster_setting_default(const struct cluster_setting *setting)
{
    const char *text = config_table[setting->key].default_text;
    if (setting->key == CONFIG_OFFSETS_RETENTION_MINUTES) return -1; /* any time that is set lets unread offsets expire */
    return cluster_setting_parse(setting, slice_str(text ? text : topic_config_table[TOPIC_CONFIG_RETENTION_MS].default_text));
}

int64_t cluster_setting_safer(const struct cluster_setting *setting, int64_t a, int64_t b)
{
    if (a == CLUSTER_SETTING_UNSET || b == CLUSTER_SETTING_UNSET) return max_i64(a, b);
    if (setting->kind == CLUSTER_PERMISSION || setting->kind == CLUSTER_POLICY) return a & b;
    return a == -1 || b == -1 ? -1 : max_i64(a, b);
}

static int64_t value_of_file(const struct cluster_setting *setting, const struct config *file, struct arena *arena)
{
    const char *name = NULL;
    if (setting->key == CONFIG_LOG_RETENTION_MS)
        return cluster_setting_parse(setting, topic_config_of_file(file, TOPIC_CONFIG_RETENTION_MS, arena, &name));
    return config_is_set(file, setting->key) ? cluster_setting_parse(setting, file->values[setting->key].text) : CLUSTER_SETTING_UNSET;
}

/* ---- what is in force ---- */

bool cluster_settings_are_stored(const struct image *image) { return note_of_broker(image, NO_BROKER, NOTE_SETTINGS) != NULL; }

/* NULL: the files decide. */
static const struct cluster_setting *find_stored_setting(const struct image *image, enum config_key key)
{
    for (const struct cluster_setting *setting = CLUSTER_SETTINGS; setting < CLUSTER_SETTINGS + CLUSTER_SETTING_COUNT; setting++)
        if (setting->key == key) return cluster_settings_are_stored(image) ? setting : NULL;
    return NULL;
}

bool cluster_decides_setting(const struct image *image, enum config_key key) { return find_stored_setting(image, key) != NULL; }

const char *cluster_setting_text(const struct image *image, const struct config *file, enum config_key key)
{
    const struct cluster_setting *setting = find_stored_setting(image, key);
    if (setting) return note_of_broker(image, NO_BROKER, setting->note);
    return file && config_is_set(file, key) ? config_text(file, key) : NULL;
}

bool cluster_overrules_file(const struct image *image, const struct config *file, enum config_key key, struct arena *arena)
{
    const struct cluster_setting *setting = find_stored_setting(image, key);
    return setting &&
           value_of_file(setting, file, arena) != cluster_setting_parse(setting, slice_str(cluster_setting_text(image, NULL, key)));
}

/* A file that agrees keeps its own name for the setting, because Kafka describes log.retention.hours otherwise than log.retention.ms. */
struct slice cluster_topic_default(const struct image *image, const struct config *file, enum topic_config key, struct arena *arena,
                                   const char **name)
{
    enum config_key broker_key = topic_config_broker_key(key);
    if (file && !cluster_overrules_file(image, file, broker_key, arena)) return topic_config_of_file(file, key, arena, name);
    *name = topic_config_table[key].broker_name;
    return slice_str(cluster_setting_text(image, NULL, broker_key));
}

const struct config_finding *cluster_settings_review(const struct image *image, const struct config *file, struct arena *arena,
                                                     const struct config_finding *rest)
{
    if (!cluster_settings_are_stored(image) || !config_has_role(file, "broker")) return rest;
    for (const struct cluster_setting *setting = CLUSTER_SETTINGS; setting < CLUSTER_SETTINGS + CLUSTER_SETTING_COUNT; setting++) {
        int64_t own = value_of_file(setting, file, arena), usual = cluster_setting_default(setting);
        int64_t stored = cluster_setting_parse(setting, slice_str(note_of_broker(image, NO_BROKER, setting->note)));
        if (stored == CLUSTER_SETTING_UNSET) stored = usual;
        if (stored == (own == CLUSTER_SETTING_UNSET ? usual : own)) continue;
        const char *name = config_table[setting->key].name;
        const char *here = own == CLUSTER_SETTING_UNSET ? "no value" : cluster_setting_format(setting, own, arena);
        const char *there = cluster_setting_format(setting, stored, arena);
        struct config_finding *finding = arena_alloc(arena, sizeof *finding);
        *finding =
            (struct config_finding){rest, CONFIG_DISAGREES,
                                    ARENA_TEXT(arena, "the cluster uses %s=%s, but this node's settings have %s for it", name,
                                               *there ? there : "(none, so nothing is deleted)", here),
                                    "give all brokers the same value, and restart them: a new value applies once all of them name it"};
        rest = finding;
    }
    return rest;
}

/* ---- reports ---- */

void cluster_settings_report(const struct config *file, char report[static CLUSTER_REPORT_MAX])
{
    LOCAL_ARENA(arena, SIZE_MAX);
    const char *text = ";";
    for (const struct cluster_setting *setting = CLUSTER_SETTINGS; setting < CLUSTER_SETTINGS + CLUSTER_SETTING_COUNT; setting++) {
        int64_t value = value_of_file(setting, file, &arena);
        if (value != CLUSTER_SETTING_UNSET)
            text = ARENA_TEXT(&arena, "%s%s=%s;", text, config_table[setting->key].name, cluster_setting_format(setting, value, &arena));
    }
    if (config_is_set(file, CONFIG_MIN_INSYNC_REPLICAS))
        text = ARENA_TEXT(&arena, "%smin.insync.replicas=%lld;", text, (long long)config_number(file, CONFIG_MIN_INSYNC_REPLICAS));
    if (file->values[CONFIG_SCHEMA_REGISTRY_LISTENER].text.n > 0) text = ARENA_TEXT(&arena, "%sschema.registry.listener=set;", text);
    ASSERT(strlen(text) < CLUSTER_REPORT_MAX);
    memcpy(report, text, strlen(text) + 1);
}

struct slice cluster_report_value(const char *report, enum config_key key)
{
    for (struct slice rest = slice_str(report), item, name; str_split(&rest, ';', &item);)
        if (str_split(&item, '=', &name) && slice_equal_str(name, config_table[key].name)) return item;
    return SLICE_NULL;
}
