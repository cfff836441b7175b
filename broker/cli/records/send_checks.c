#include "broker/cli/records/send_checks.h"

#include "broker/cli/command/units.h"
#include "broker/client/admin.h"
#include "common/mutant.h"
#include "common/str.h"

#define NOTE_BYTES_MAX     2048
#define BEFORE_MAX_SETTING "message.timestamp.before.max.ms"
#define AFTER_MAX_SETTING  "message.timestamp.after.max.ms"

static struct console *console_of(const struct send_checks *checks) { return checks->lines->sender.console; }

static void note_next_record(const struct send_checks *checks, const char *text, const char *ending)
{
    const struct sender *sender = &checks->lines->sender;
    cli_note(sender->console->command, "%s %lld: %s%s", sender->unit, (long long)sender->sent + sender->skipped + 1, text, ending);
}

void send_checks_note(const struct send_checks *checks, const char *format, ...)
{
    char text[NOTE_BYTES_MAX];
    STR_FORMAT_ARGUMENTS(text, format);
    note_next_record(checks, text, "");
}

bool send_checks_refuse(const struct send_checks *checks, const char *format, ...)
{
    char text[NOTE_BYTES_MAX];
    STR_FORMAT_ARGUMENTS(text, format);
    note_next_record(checks, text, "; it and those after it are not sent");
    return false;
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

static enum schema_check_level topic_check_level(const struct send_checks *checks, const char *own, const char *confluents)
{
    const char *level = topic_setting(checks, own);
    if (strcmp(level, "content") == 0) return CHECKS_CONTENT;
    return strcmp(level, "id") == 0 || strcmp(topic_setting(checks, confluents), "true") == 0 ? CHECKS_ID : CHECKS_NOTHING;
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
    checks->is_compacted = strstr(topic_setting(checks, "cleanup.policy"), "compact") != NULL;
    checks->levels[PART_KEY] = topic_check_level(checks, "schema.check.keys", "confluent.key.schema.validation");
    checks->levels[PART_VALUE] = topic_check_level(checks, "schema.check", "confluent.value.schema.validation");
}

void send_checks_allow_topic_size(struct send_checks *checks)
{
    struct pairs *settings = &console_of(checks)->settings;
    load_topic_settings(checks);
    const char *limit = topic_setting(checks, "max.message.bytes");
    const char *compression = pairs_get(settings, "compression.type", pairs_get(settings, "compression.codec", "none"));
    if (*limit && strcmp(compression, "none") == 0 && !pairs_get(settings, "message.max.bytes", NULL))
        pairs_default(settings, "max.request.size", limit);
}

/* ---- timestamps ---- */

static bool refuse_timestamp(const struct send_checks *checks, int64_t timestamp, bool is_old)
{
    struct arena *arena = &console_of(checks)->arena;
    return send_checks_refuse(checks,
                              "its timestamp is %s, but topic %s takes none that is more than %s %s. Raise %s, or give --timestamp now",
                              units_time_text(arena, timestamp), checks->access->topic,
                              units_duration_text(arena, is_old ? checks->before_max_ms : checks->after_max_ms), is_old ? "old" : "ahead",
                              is_old ? BEFORE_MAX_SETTING : AFTER_MAX_SETTING);
}

/* The broker would refuse the whole batch, and take the records behind it. */
static bool check_timestamp(struct send_checks *checks, int64_t timestamp)
{
    struct console *console = console_of(checks);
    bool is_first = !checks->has_seen_timestamp;
    checks->has_seen_timestamp = true;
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
    if (admin_retains_by_arrival(checks->access->client, slice_str(checks->access->topic))) return true;
    send_checks_note(
        checks, "its timestamp is %s, and topic %s keeps records for %s, so it may be deleted soon; --timestamp now avoids that",
        units_time_text(&console->arena, timestamp), checks->access->topic, units_duration_text(&console->arena, checks->retention_ms));
    return true;
}

/* ---- keys ---- */

static void check_key_partition(struct send_checks *checks, struct slice key, int32_t former)
{
    struct console *console = console_of(checks);
    const struct topic_access *access = checks->access;
    if (!checks->sample) checks->sample = key_sample_take(access->client, slice_str(access->topic), access->partition_count, key);
    int32_t chosen = partitioner_choose(checks->lines->sender.partitioner, key, access->partition_count);
    struct key_home home = key_sample_find(checks->sample, key, chosen);
    if (former >= 0 && former != chosen && former < access->partition_count)
        send_checks_note(checks, "it comes from partition %d, but goes to partition %d; --keep-partitions keeps it there", former, chosen);
    else if (home.partition >= 0 && home.partitioner < PARTITIONER_COUNT)
        send_checks_note(checks, "%s; add --partitioner %s to send it there", key_home_text(&console->arena, home, chosen),
                         partitioner_name(home.partitioner));
    else if (home.partition >= 0)
        send_checks_note(checks, "%s; add --partition %d to send it there", key_home_text(&console->arena, home, chosen), home.partition);
    else if (key_sample_doubt(checks->sample))
        send_checks_note(checks, "%s", key_sample_doubt(checks->sample));
    else
        return;
    checks->is_done_with_keys = true;
}

/* ---- formats ---- */

struct record_reader *send_checks_reader(struct send_checks *checks)
{
    if (!checks->reader) checks->reader = record_reader_create(record_codec_supplier(checks->access->codec), NULL);
    return checks->reader;
}

const struct record_part *send_checks_read(struct send_checks *checks, const struct plain_record *record, enum part_side side)
{
    record_reader_take(send_checks_reader(checks), record);
    return record_reader_part(checks->reader, side, false);
}

void send_checks_note_format(struct send_checks *checks, enum part_side side, const struct record_part *part)
{
    if (checks->is_done_with_format[side]) return;
    checks->is_done_with_format[side] = true;
    const char *option = side == PART_KEY ? "--encode-key" : "--encode";
    bool is_plain = part->schema_id < 0 && !part->schema_type;
    send_checks_note(checks, "its %s %s in the format of topic %s: %s%s", part_side_name(side),
                     part->mark == MARK_BAD ? "is not" : "may not be", checks->access->topic, part->reason,
                     is_plain ? CONSOLE_TEXT(console_of(checks), "; %s encodes JSON by the topic's schema", option) : "");
}

/* A copy stops before a record for which the broker would refuse the whole batch. */
static bool check_part_format(struct send_checks *checks, const struct produced_record *record, enum part_side side)
{
    const struct plain_record *plain = &record->plain;
    struct slice bytes = side == PART_KEY ? plain->key : plain->value;
    if (!bytes.p) return true;
    bool has_id = (bytes.n > 0 && bytes.p[0] <= 1) || plain_record_id_header(plain, side).p;
    enum schema_check_level level = checks->has_copies ? checks->levels[side] : CHECKS_NOTHING;
    checks->has_lacked_id[side] |= !has_id;
    if (level && !has_id && !MUTANT("cli_copy_sends_without_schema_id"))
        return send_checks_refuse(checks, "its %s has no schema id, which the schema check of topic %s demands", part_side_name(side),
                                  checks->access->topic);
    if (record->is_judged[side] || (checks->is_done_with_format[side] && !level)) return true;
    const struct record_part *part = send_checks_read(checks, plain, side);
    if (part->mark == MARK_BAD && level >= (part->schema_type ? CHECKS_CONTENT : CHECKS_ID))
        return send_checks_refuse(checks, "its %s would fail the schema check of topic %s: %s", part_side_name(side), checks->access->topic,
                                  part->reason);
    if (part->mark == MARK_BAD || (part->mark && has_id && checks->has_copies)) send_checks_note_format(checks, side, part);
    return true;
}

/* ---- the interface ---- */

static rd_kafka_headers_t *make_sent_headers(const struct rdkafka *rd, const struct plain_record *record)
{
    rd_kafka_headers_t *headers = record->header_count ? rd->headers_new(record->header_count) : NULL;
    for (size_t i = 0; i < record->header_count; i++) {
        const struct record_header *header = &record->headers[i];
        (void)rd->header_add(headers, (const char *)header->key.p, (ssize_t)header->key.n, header->value.p, (ssize_t)header->value.n);
    }
    return headers;
}

/* A broker refuses the batches behind one that is missing, except behind a producer's first. So a copy waits for the first record of each
 * partition. Records without a key go where sender.c's `run` points. */
static bool begins_copy_partition(struct send_checks *checks, const struct plain_record *record)
{
    const struct sender *sender = &checks->lines->sender;
    int32_t count = checks->access->partition_count, partition = record->partition;
    if (partition < 0 && record->key.p && !sender->ignores_keys) partition = partitioner_choose(sender->partitioner, record->key, count);
    if (partition < 0) partition = (int32_t)(sender->run % (uint32_t)count);
    if (!checks->has_begun) checks->has_begun = arena_calloc(&sender->console->arena, (size_t)count, sizeof *checks->has_begun);
    bool is_first = !checks->has_begun[partition];
    checks->has_begun[partition] = true;
    return is_first;
}

bool send_checks_send(struct send_checks *checks, const struct produced_record *record)
{
    const struct plain_record *plain = &record->plain;
    struct sender *sender = &checks->lines->sender;
    if (plain->timestamp > 0 && !check_timestamp(checks, plain->timestamp)) return false;
    if (plain->key.p && plain->partition < 0 && !sender->ignores_keys && !checks->is_done_with_keys)
        check_key_partition(checks, plain->key, record->former_partition);
    checks->has_lacked_key |= !plain->key.p;
    if (!plain->key.p && checks->has_copies && checks->is_compacted)
        return send_checks_refuse(checks, "it has no key, which the compacted topic %s demands", checks->access->topic);
    if (!check_part_format(checks, record, PART_KEY) || !check_part_format(checks, record, PART_VALUE)) return false;
    bool must_wait = checks->has_copies && begins_copy_partition(checks, plain);
    sender_send(sender, (struct outgoing_record){plain->key, plain->value, make_sent_headers(&sender->console->rd, plain), plain->timestamp,
                                                 plain->partition >= 0, plain->partition});
    if (must_wait) sender_flush(sender);
    return true;
}

void send_checks_deinit(struct send_checks *checks) { record_reader_destroy(checks->reader); }

const char *send_checks_explain_invalid(struct send_checks *checks)
{
    load_topic_settings(checks);
    bool checks_values = checks->levels[PART_VALUE], checks_keys = checks->levels[PART_KEY];
    if (checks->has_lacked_key && checks->is_compacted) return "the topic is compacted, so each record needs a key";
    if (checks->has_lacked_id[PART_VALUE] && checks_values) return "the topic has schema.check, so values need a schema: --encode adds it";
    if (checks->has_lacked_id[PART_KEY] && checks_keys)
        return "the topic has schema.check.keys, so keys need a schema: --encode-key adds it";
    if (checks_values || checks_keys)
        return "the topic's schema check refuses a record of its batch, as it does if the schema is not in the topic's subject; the log of "
               "the partition's leader says which and why";
    return checks->has_lacked_id[PART_VALUE] ? NULL
                                             : "a compacted topic needs keys, and the log of the partition's leader has any other reason";
}
