#include "broker/cli/records/send_checks.h"

#include "broker/cli/command/units.h"
#include "broker/client/admin.h"
#include "common/str.h"

#define BEFORE_MAX_SETTING "message.timestamp.before.max.ms"
#define AFTER_MAX_SETTING  "message.timestamp.after.max.ms"

static struct console *console_of(const struct send_checks *checks) { return checks->lines->sender.console; }

static const char *current_place(const struct send_checks *checks)
{
    return CONSOLE_TEXT(console_of(checks), "%s %lld", checks->lines->sender.unit, (long long)checks->lines->line_number);
}

/* ---- the topic's settings ---- */

/* Empty if it is not known. */
static const char *topic_setting(const struct send_checks *checks, const char *name)
{
    for (int32_t i = 0; checks->settings && i < checks->settings->configs_count; i++) {
        if (slice_equal_str(checks->settings->configs[i].name, name) && checks->settings->configs[i].value.p)
            return arena_text(&console_of(checks)->arena, checks->settings->configs[i].value);
    }
    return "";
}

static int64_t topic_limit(const struct send_checks *checks, const char *name)
{
    int64_t limit;
    return str_parse_i64(slice_str(topic_setting(checks, name)), &limit) && limit >= 0 ? limit : INT64_MAX;
}

static void load_topic_settings(struct send_checks *checks)
{
    if (checks->has_settings) return;
    checks->has_settings = true;
    if (admin_topic_configs(checks->access->client, CLIENT_ANY_NODE, slice_str(checks->access->topic), &checks->settings))
        checks->settings = NULL;
    bool is_replaced = strcmp(topic_setting(checks, "message.timestamp.type"), "LogAppendTime") == 0;
    checks->before_max_ms = is_replaced ? INT64_MAX : topic_limit(checks, BEFORE_MAX_SETTING);
    checks->after_max_ms = is_replaced ? INT64_MAX : topic_limit(checks, AFTER_MAX_SETTING);
    checks->retention_ms = strstr(topic_setting(checks, "cleanup.policy"), "delete") ? topic_limit(checks, "retention.ms") : INT64_MAX;
}

/* ---- timestamps ---- */

static bool refuse_timestamp(const struct send_checks *checks, int64_t timestamp, bool is_old)
{
    struct arena *arena = &console_of(checks)->arena;
    cli_note(
        console_of(checks)->command,
        "%s has the timestamp %s, but topic %s takes none that is more than %s %s (%s); it and those after it are not sent. Raise that "
        "setting, or give --timestamp now",
        current_place(checks), units_time_text(arena, timestamp), checks->access->topic,
        units_duration_text(arena, is_old ? checks->before_max_ms : checks->after_max_ms), is_old ? "old" : "ahead",
        is_old ? BEFORE_MAX_SETTING : AFTER_MAX_SETTING);
    return false;
}

/* The broker would refuse the whole batch, and take the records behind it. */
static bool check_timestamp(struct send_checks *checks, int64_t timestamp)
{
    struct console *console = console_of(checks);
    bool is_first = !checks->has_settings;
    load_topic_settings(checks);
    if (is_first && strcmp(topic_setting(checks, "message.timestamp.type"), "LogAppendTime") == 0) {
        cli_note(console->command, "topic %s has message.timestamp.type=LogAppendTime, so it replaces the timestamps",
                 checks->access->topic);
        checks->is_done_with_times = true;
    }
    int64_t age_ms = console_wall_ms() - timestamp;
    if (age_ms > checks->before_max_ms || -age_ms > checks->after_max_ms) return refuse_timestamp(checks, timestamp, age_ms > 0);
    if (checks->is_done_with_times || age_ms <= checks->retention_ms) return true;
    checks->is_done_with_times = true;
    cli_note(console->command,
             "%s has the timestamp %s, and topic %s keeps records for %s, so it may be deleted soon; --timestamp now avoids that",
             current_place(checks), units_time_text(&console->arena, timestamp), checks->access->topic,
             units_duration_text(&console->arena, checks->retention_ms));
    return true;
}

/* ---- keys ---- */

static void check_key_partition(struct send_checks *checks, struct slice key)
{
    struct console *console = console_of(checks);
    const struct topic_access *access = checks->access;
    if (!checks->sample) checks->sample = key_sample_take(access->client, slice_str(access->topic), access->partition_count, key);
    int32_t chosen = partitioner_choose(checks->lines->sender.partitioner, key, access->partition_count);
    struct key_home home = key_sample_find(checks->sample, key, chosen);
    if (home.partition < 0) return;
    checks->is_done_with_keys = true;
    const char *option = home.partitioner < PARTITIONER_COUNT
                             ? CONSOLE_TEXT(console, "--partitioner %s", partitioner_name(home.partitioner))
                             : CONSOLE_TEXT(console, "--partition %d", home.partition);
    cli_note(console->command, "%s: %s; with %s it would join the key's records", current_place(checks),
             key_home_text(&console->arena, home, chosen), option);
}

/* ---- the interface ---- */

static bool lacks_schema_id(struct slice bytes)
{
    struct value_frame frame;
    struct value_error error NOT_ZEROED;
    return bytes.p && !value_read_frame(bytes, SLICE_NULL, &frame, &error);
}

bool send_checks_pass(struct send_checks *checks, const struct outgoing_record *record)
{
    if (record->timestamp > 0 && !check_timestamp(checks, record->timestamp)) return false;
    bool is_hashed = record->key.p && !record->has_partition && !checks->lines->sender.ignores_keys;
    if (is_hashed && !checks->is_done_with_keys) check_key_partition(checks, record->key);
    checks->has_lacked_key |= !record->key.p;
    checks->has_lacked_key_id = checks->has_lacked_key_id || lacks_schema_id(record->key);
    checks->has_lacked_value_id = checks->has_lacked_value_id || lacks_schema_id(record->value);
    return true;
}

static bool topic_checks(const struct send_checks *checks, const char *own, const char *confluents)
{
    const char *level = topic_setting(checks, own);
    return (*level && strcmp(level, "none") != 0) || strcmp(topic_setting(checks, confluents), "true") == 0;
}

const char *send_checks_explain_invalid(struct send_checks *checks)
{
    load_topic_settings(checks);
    bool checks_values = topic_checks(checks, "schema.check", "confluent.value.schema.validation");
    bool checks_keys = topic_checks(checks, "schema.check.keys", "confluent.key.schema.validation");
    if (checks->has_lacked_key && strstr(topic_setting(checks, "cleanup.policy"), "compact"))
        return "the topic is compacted, so each record needs a key";
    if (checks->has_lacked_value_id && checks_values) return "the topic has schema.check, so values need a schema: --encode adds it";
    if (checks->has_lacked_key_id && checks_keys) return "the topic has schema.check.keys, so keys need a schema: --encode-key adds it";
    if (checks_values || checks_keys)
        return "the topic's schema check refuses a record of its batch, as it does if the schema is not in the topic's subject; the log of "
               "the partition's leader says which and why";
    return checks->has_lacked_value_id ? NULL : "a compacted topic needs keys, and the log of the partition's leader has any other reason";
}
