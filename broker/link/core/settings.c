#include "broker/link/core/settings.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/mutant.h"
#include "common/str.h"
#include "common/wildcard.h"
#include "controller/metadata/config_resource.h"
#include "proto/codec_build.h"

/* ---- the rules ---- */

#define HARMLESS(id)        [TOPIC_CONFIG_##id] = {.rule = LINK_SETTING_HARMLESS}
#define OF_CLUSTER(id)      [TOPIC_CONFIG_##id] = {.rule = LINK_SETTING_OF_CLUSTER}
#define OF_STORAGE(id)      [TOPIC_CONFIG_##id] = {.rule = LINK_SETTING_OF_STORAGE}
#define HELD(id, when, ...) [TOPIC_CONFIG_##id] = {LINK_SETTING_HELD_IF_##when, __VA_ARGS__}

static const struct copy_rule {
    enum link_setting_rule rule;
    bool copies_default; /* otherwise this cluster's default could delete records that the source keeps */
    const char *policy;  /* it has an effect only if cleanup.policy has this; NULL: always */
    const char *order;   /* its values, from the safest one on */
} COPY_RULES[TOPIC_CONFIG_COUNT] = {
    HELD(CLEANUP_POLICY, GAINED, .copies_default = true),
    HELD(RETENTION_MS, LOWER, .policy = "delete", .copies_default = true),
    HELD(RETENTION_BYTES, LOWER, .policy = "delete", .copies_default = true),
    HELD(DELETE_RETENTION_MS, LOWER, .policy = "compact", .copies_default = true),
    HELD(MIN_COMPACTION_LAG_MS, LOWER, .policy = "compact", .copies_default = true),
    HELD(MAX_COMPACTION_LAG_MS, LOWER, .policy = "compact"),
    HELD(FILE_DELETE_DELAY_MS, LOWER, .policy = NULL),
    HELD(RETENTION_BY_ARRIVAL, LATER, .policy = "delete", .order = "true,false"),
    HELD(DISK_PRIORITY, LATER, .order = "normal,low,expendable"),
    HELD(FLUSH_POLICY, LATER, .order = "fsync,node,os"),
    HELD(FLUSH_MESSAGES, HIGHER, .policy = NULL),
    HELD(FLUSH_MS, HIGHER, .policy = NULL),

    OF_CLUSTER(MIN_INSYNC_REPLICAS),
    OF_CLUSTER(UNCLEAN_LEADER_ELECTION_ENABLE),
    OF_STORAGE(LEADER_REPLICATION_THROTTLED_REPLICAS),
    OF_STORAGE(FOLLOWER_REPLICATION_THROTTLED_REPLICAS),
    OF_STORAGE(ICEBERG_COMMIT_MS),
    OF_STORAGE(ICEBERG_HOLD_BYTES),
    OF_STORAGE(ICEBERG_MODE),
    OF_STORAGE(ICEBERG_RETENTION_MS),
    OF_STORAGE(ICEBERG_VALUE_FIELD),
    OF_STORAGE(LOCAL_RETENTION_BYTES),
    OF_STORAGE(LOCAL_RETENTION_MS),
    OF_STORAGE(REMOTE_LOG_COPY_DISABLE),
    OF_STORAGE(REMOTE_LOG_DELETE_ON_DISABLE),
    OF_STORAGE(REMOTE_STORAGE_ENABLE),

    /* These decide how soon a log does what the settings above allow. */
    HARMLESS(SEGMENT_BYTES),
    HARMLESS(INTERNAL_SEGMENT_BYTES),
    HARMLESS(SEGMENT_INDEX_BYTES),
    HARMLESS(SEGMENT_MS),
    HARMLESS(SEGMENT_JITTER_MS),
    HARMLESS(MIN_CLEANABLE_DIRTY_RATIO),
    /* These apply to producers, and not to copied batches. */
    HARMLESS(COMPRESSION_TYPE),
    HARMLESS(COMPRESSION_GZIP_LEVEL),
    HARMLESS(COMPRESSION_LZ4_LEVEL),
    HARMLESS(COMPRESSION_ZSTD_LEVEL),
    HARMLESS(MAX_MESSAGE_BYTES),
    HARMLESS(MESSAGE_TIMESTAMP_TYPE),
    HARMLESS(MESSAGE_TIMESTAMP_AFTER_MAX_MS),
    HARMLESS(MESSAGE_TIMESTAMP_BEFORE_MAX_MS),
    HARMLESS(SCHEMA_CHECK),
    HARMLESS(SCHEMA_CHECK_KEYS),
    HARMLESS(CONFLUENT_KEY_VALIDATION),
    HARMLESS(CONFLUENT_KEY_STRATEGY),
    HARMLESS(CONFLUENT_VALUE_VALIDATION),
    HARMLESS(CONFLUENT_VALUE_STRATEGY),
    /* These remove nothing. */
    HARMLESS(BALANCER_ENABLE),
    HARMLESS(ERRORS_DEADLETTERQUEUE_GROUP_ENABLE),
    HARMLESS(INDEX_INTERVAL_BYTES),
    HARMLESS(PREALLOCATE),
    HARMLESS(SHARE_DELAY_HEADERS_ENABLE),
    HARMLESS(SHARE_DELAY_MS),
};

enum link_setting_rule link_setting_rule(enum topic_config key) { return COPY_RULES[key].rule; }

bool link_copies_setting(const char *name)
{
    const struct setting *known = setting_find(topic_config_table, TOPIC_CONFIG_COUNT, slice_str(name));
    if (!known) return false;
    enum link_setting_rule rule = COPY_RULES[known - topic_config_table].rule;
    return rule != LINK_SETTING_OF_CLUSTER && rule != LINK_SETTING_OF_STORAGE;
}

/* ---- choosing ---- */

static Skiff__LinkSetting *new_copied_setting(struct arena *arena, const char *name, const char *value)
{
    Skiff__LinkSetting *setting = PB_NEW(arena, link_setting);
    setting->name = pb_lend(name);
    setting->value = pb_lend(value);
    return setting;
}

/* The first value of a name counts. */
static void add_link_setting(struct arena *arena, Skiff__LinkTopicChange *change, const char *name, const char *value)
{
    if (!link_setting_find(change->settings, change->n_settings, name))
        PB_ADD(arena, change, settings, new_copied_setting(arena, name, value));
}

/* False: it should be copied, but this cluster does not know its name or value. */
static bool take_described_setting(struct arena *arena, const struct describe_configs_response_configs *config,
                                   Skiff__LinkTopicChange *change)
{
    const struct setting *known = setting_find(topic_config_table, TOPIC_CONFIG_COUNT, config->name);
    bool is_set = config->config_source == CONFIG_SOURCE_TOPIC;
    if (slice_is_null(config->value)) return true;
    if (!known) return !is_set || str_begins_with(config->name, "remote.") || str_begins_with(config->name, "local.");
    const struct copy_rule *rule = &COPY_RULES[known - topic_config_table];
    ASSERT(rule->rule != LINK_SETTING_WITHOUT_RULE);
    bool is_copied = link_copies_setting(known->name) && (is_set || rule->copies_default);
    if (!setting_allows(known, arena_text(arena, config->value))) return !is_copied;
    char *value = arena_text(arena, setting_canonical(known, config->value, arena));
    change->source_settings[known - topic_config_table]->value = value;
    if (is_copied) add_link_setting(arena, change, known->name, value);
    return true;
}

const char *link_choose_settings(struct arena *arena, const Skiff__Link *link, const struct describe_configs_response_results *described,
                                 Skiff__LinkTopicChange *change)
{
    const char *remark = NULL;
    ASSERT(change->n_settings == 0 && change->n_source_settings == 0);
    for (size_t i = 0; i < link->n_settings; i++) add_link_setting(arena, change, link->settings[i]->name, link->settings[i]->value);
    for (size_t i = 0; i < TOPIC_CONFIG_COUNT && !described->error_code; i++)
        PB_ADD(arena, change, source_settings, new_copied_setting(arena, topic_config_table[i].name, topic_config_table[i].default_text));
    for (int32_t i = 0; i < described->configs_count && !described->error_code; i++) {
        const struct describe_configs_response_configs *config = &described->configs[i];
        if (take_described_setting(arena, config, change)) continue;
        remark = arena_text(arena, arena_explain(arena, "%s %.*s=%.*s", remark ? remark : "unknown or invalid here, and not copied:",
                                                 QUOTE_ARG(config->name), QUOTE_ARG(config->value)));
    }
    add_link_setting(arena, change, "cleanup.policy", "delete");
    add_link_setting(arena, change, "retention.ms", "-1");
    add_link_setting(arena, change, "retention.bytes", "-1");
    return described->error_code ? "the link lacks DescribeConfigs, so settings do not follow, and a new copy keeps all records" : remark;
}

/* ---- holding back ---- */

/* An operator has set it here, so the controller leaves it alone. */
static bool is_set_here(const struct link_copy_settings *copy, const char *name)
{
    const char *here = image_configs_get(copy->configs, name);
    return here && !slice_equal_str(slice_str(here), link_setting_find(copy->linked->settings, copy->linked->n_settings, name));
}

static const char *setting_before(const struct link_copy_settings *copy, enum topic_config key)
{
    const char *here = image_configs_get(copy->configs, topic_config_table[key].name);
    return here ? here : copy->defaults[key];
}

const char *link_setting_after(const struct link_copy_settings *copy, const Skiff__LinkTopicChange *change, enum topic_config key)
{
    if (is_set_here(copy, topic_config_table[key].name)) return setting_before(copy, key);
    const char *wanted = link_setting_find(change->settings, change->n_settings, topic_config_table[key].name);
    return wanted ? wanted : copy->defaults[key];
}

static int64_t limit_of_setting(const char *value)
{
    int64_t number = 0;
    return str_parse_i64(str_trim(slice_str(value)), &number) && number >= 0 ? number : INT64_MAX;
}

static bool policy_has(const char *policy, const char *item) { return str_list_has(slice_str(policy), slice_str(item)); }

/* Whether a cleanup.policy with delete would delete anything. */
static bool has_retention_limit(const struct link_copy_settings *copy, const Skiff__LinkTopicChange *change)
{
    return limit_of_setting(link_setting_after(copy, change, TOPIC_CONFIG_RETENTION_MS)) < INT64_MAX ||
           limit_of_setting(link_setting_after(copy, change, TOPIC_CONFIG_RETENTION_BYTES)) < INT64_MAX ||
           strcmp(setting_before(copy, TOPIC_CONFIG_DISK_PRIORITY), "expendable") == 0;
}

/* What the source's policy drops is dropped here at once. After a change from delete to compact, the copy would otherwise go on deleting
 * old keys that the source keeps. Returns NULL if the source's policy is safe. */
static const char *held_policy(const Skiff__Link *link, const struct link_copy_settings *copy, const Skiff__LinkTopicChange *change)
{
    const char *before = setting_before(copy, TOPIC_CONFIG_CLEANUP_POLICY);
    const char *after = link_setting_after(copy, change, TOPIC_CONFIG_CLEANUP_POLICY);
    bool may_compact = policy_has(before, "compact");
    bool may_delete =
        policy_has(before, "delete") || link_follows_start(link, slice_str(change->name)) || !has_retention_limit(copy, change);
    bool compacts = policy_has(after, "compact"), deletes = policy_has(after, "delete");
    if ((may_compact || !compacts) && (may_delete || !deletes)) return NULL;
    if (compacts && may_compact) return "compact";
    return deletes && may_delete ? "delete" : "";
}

static bool is_riskier(const struct copy_rule *rule, const char *before, const char *after)
{
    if (rule->rule == LINK_SETTING_HELD_IF_LOWER) return limit_of_setting(after) < limit_of_setting(before);
    if (rule->rule == LINK_SETTING_HELD_IF_HIGHER) return limit_of_setting(after) > limit_of_setting(before);
    if (rule->rule != LINK_SETTING_HELD_IF_LATER) return false;
    const char *place_before = strstr(rule->order, before), *place_after = strstr(rule->order, after);
    return place_before && place_after && place_after > place_before;
}

static bool must_hold_setting(const Skiff__Link *link, const struct link_copy_settings *copy, const Skiff__LinkTopicChange *change,
                              enum topic_config key)
{
    const struct copy_rule *rule = &COPY_RULES[key];
    if (link_setting_find(link->settings, link->n_settings, topic_config_table[key].name)) return false;
    if (key == TOPIC_CONFIG_CLEANUP_POLICY) return held_policy(link, copy, change) != NULL;
    if (rule->policy && !policy_has(link_setting_after(copy, change, TOPIC_CONFIG_CLEANUP_POLICY), rule->policy)) return false;
    if (rule->policy && strcmp(rule->policy, "delete") == 0 && link_follows_start(link, slice_str(change->name))) return false;
    return is_riskier(rule, setting_before(copy, key), link_setting_after(copy, change, key));
}

/* Returns the argument that accepts the source's value. */
static const char *hold_setting(struct arena *arena, const Skiff__Link *link, const struct link_copy_settings *copy,
                                Skiff__LinkTopicChange *change, enum topic_config key)
{
    const char *name = topic_config_table[key].name, *wanted = link_setting_find(change->settings, change->n_settings, name);
    const char *kept = COPY_RULES[key].copies_default ? setting_before(copy, key) : image_configs_get(copy->configs, name);
    size_t count = 0;
    ASSERT(!is_set_here(copy, name));
    if (key == TOPIC_CONFIG_CLEANUP_POLICY) kept = held_policy(link, copy, change);
    for (size_t i = 0; i < change->n_settings; i++)
        if (strcmp(change->settings[i]->name, name) != 0) change->settings[count++] = change->settings[i];
    change->n_settings = count;
    if (kept) add_link_setting(arena, change, name, arena_text(arena, slice_str(kept)));
    return wanted ? ARENA_TEXT(arena, "%s=%s", name, wanted) : ARENA_TEXT(arena, "--unset %s", name);
}

const char *link_hold_settings(struct arena *arena, const Skiff__Link *link, const struct link_copy_settings *copy,
                               Skiff__LinkTopicChange *change)
{
    const char *arguments = NULL;
    if (MUTANT("link_follows_any_setting")) return NULL;
    if (copy->linked->n_settings == 0) return NULL; /* an empty topic was taken over, so this is its first copy */
    /* The policy comes first, because it decides which of the others have an effect. */
    if (must_hold_setting(link, copy, change, TOPIC_CONFIG_CLEANUP_POLICY))
        arguments = hold_setting(arena, link, copy, change, TOPIC_CONFIG_CLEANUP_POLICY);
    for (enum topic_config key = 0; key < TOPIC_CONFIG_COUNT; key++) {
        if (!must_hold_setting(link, copy, change, key)) continue;
        const char *argument = hold_setting(arena, link, copy, change, key);
        arguments = arguments ? ARENA_TEXT(arena, "%s %s", arguments, argument) : argument;
    }
    for (enum topic_config key = 0; key < TOPIC_CONFIG_COUNT; key++) ASSERT(!must_hold_setting(link, copy, change, key));
    return arguments;
}

/* ---- the source's values ---- */

bool link_setting_differs(const Skiff__Link *link, enum topic_config key, const char *here, const char *theirs)
{
    const char *chosen = link_setting_find(link->settings, link->n_settings, topic_config_table[key].name);
    return COPY_RULES[key].rule != LINK_SETTING_OF_STORAGE && strcmp(here, chosen ? chosen : theirs) != 0 && strcmp(here, theirs) != 0;
}

void link_trim_source_settings(Skiff__LinkTopicChange *change)
{
    size_t count = 0;
    ASSERT(change->n_source_settings == 0 || change->n_source_settings == TOPIC_CONFIG_COUNT);
    for (size_t i = 0; i < change->n_source_settings; i++) {
        const char *copied = link_setting_find(change->settings, change->n_settings, topic_config_table[i].name);
        if (strcmp(change->source_settings[i]->value, copied ? copied : topic_config_table[i].default_text) != 0)
            change->source_settings[count++] = change->source_settings[i];
    }
    change->n_source_settings = count;
}

/* Kafka Streams purges what it has read of these topics, and gives them an endless retention. */
bool link_follows_start(const Skiff__Link *link, struct slice topic)
{
    static const char *const purged[] = {"*-repartition", "*-subscription-registration-topic", "*-subscription-response-topic",
                                         "*-KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION-*-topic",
                                         "*-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-*-topic"};
    for (size_t i = 0; i < ARRAY_COUNT(purged); i++)
        if (wildcard_matches(purged[i], topic)) return true;
    return link->follows_start;
}

const char *link_source_setting(const Skiff__LinkedTopic *linked, const char *name)
{
    const struct setting *known = setting_find(topic_config_table, TOPIC_CONFIG_COUNT, slice_str(name));
    ASSERT(known);
    const char *value = link_setting_find(linked->source_settings, linked->n_source_settings, name);
    if (!value) value = link_setting_find(linked->settings, linked->n_settings, name);
    return value ? value : known->default_text;
}
