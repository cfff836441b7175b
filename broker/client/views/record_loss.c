#include "broker/client/views/record_loss.h"

#include "broker/client/group_questions.h"
#include "broker/client/views/table_list.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/config/config_rules.h"
#include "common/config/topic_config.h"
#include "common/str.h"
#include "proto/codec_build.h"

#include <strings.h>

#define TOPICS_PER_REQUEST     100
#define BRIEF_RETENTION_MS     1000
#define SOON_MS                60000 /* records that expire within this time count, since a prompt and the broker's next check take time */
#define OFFSETS_EARLIEST_LOCAL (-4)
#define NO_LIMIT               INT64_MAX
#define ANY_TOPIC              "__consumer_offsets" /* stands for the topics that only an ACL for all topics covers */

static const enum topic_config DELETING_KEYS[] = {TOPIC_CONFIG_CLEANUP_POLICY,      TOPIC_CONFIG_RETENTION_MS,
                                                  TOPIC_CONFIG_RETENTION_BYTES,     TOPIC_CONFIG_MIN_COMPACTION_LAG_MS,
                                                  TOPIC_CONFIG_DELETE_RETENTION_MS, TOPIC_CONFIG_REMOTE_STORAGE_ENABLE,
                                                  TOPIC_CONFIG_RETENTION_BY_ARRIVAL};

/* What the settings of a topic keep. A limit that its cleanup.policy does not apply is NO_LIMIT. */
struct keeping {
    int64_t ms, bytes, uncompacted_ms, tombstone_ms;
    bool is_tiered, is_by_arrival;
};

/* A topic whose settings become stricter. */
struct stricter_topic {
    struct slice name;
    struct keeping before, after;
};

struct loss_survey {
    struct client *client;
    const struct incremental_alter_configs_request_resources *change;
    enum config_source level; /* of the change */
    struct record_losses *losses;
    int64_t now_ms;
    /* The rest is about one broker. */
    int32_t broker;
    struct describe_log_dirs_response *dirs; /* NULL: not asked for, or refused */
    bool has_asked_dirs;
    struct slice file_retention; /* in milliseconds; null: not asked for, or refused */
};

static int64_t add_known(int64_t a, int64_t b) { return a == LOSS_UNKNOWN || b == LOSS_UNKNOWN ? LOSS_UNKNOWN : saturating_add_i64(a, b); }

int64_t record_loss_sum(const struct record_losses *losses)
{
    int64_t sum = 0;
    for (size_t i = 0; i < losses->count; i++) sum = add_known(sum, losses->at[i].records);
    return sum;
}

static void add_record_loss(const struct loss_survey *survey, struct slice topic, int64_t records, unsigned causes)
{
    struct record_losses *losses = survey->losses;
    size_t i = losses->count;
    while (i > 0 && !slice_equal(losses->at[i - 1].topic, topic)) i--;
    if (i == 0) {
        ARRAY_GROW_IN(client_arena(survey->client), losses->at, losses->count, losses->capacity, 4);
        losses->at[losses->count++] = (struct record_loss){.topic = topic};
        i = losses->count;
    }
    losses->at[i - 1].records = add_known(losses->at[i - 1].records, records);
    losses->at[i - 1].causes |= causes;
}

/* ---- the settings before and after ---- */

static const struct incremental_alter_configs_request_configs *find_changed(const struct loss_survey *survey, const struct setting *setting)
{
    const char *name = survey->level == CONFIG_SOURCE_TOPIC ? setting->name : setting->broker_name;
    CODEC_EACH (config, survey->change, configs)
        if (name && slice_equal_str(config->name, name)) return config;
    return NULL;
}

/* Kafka may give the retention of a broker's file in hours or minutes. */
static struct slice retention_in_ms(const struct loss_survey *survey, struct slice name, struct slice value)
{
    int64_t factor = slice_equal_str(name, "log.retention.hours") ? 3600000 : slice_equal_str(name, "log.retention.minutes") ? 60000 : 1;
    int64_t number = 0;
    if (factor == 1 || !str_parse_i64(str_trim(value), &number)) return value;
    return arena_printf(client_arena(survey->client), "%lld", (long long)(number < 0 ? -1 : number * factor));
}

/* Kafka does not list these two among the synonyms of a topic's retention.ms. Null: the broker does not tell. */
static struct slice ask_retention_of_file(struct loss_survey *survey)
{
    static const char *const NAMES[] = {"log.retention.minutes", "log.retention.hours"};
    struct slice id = arena_printf(client_arena(survey->client), "%d", survey->broker), value;
    for (size_t i = 0; i < ARRAY_COUNT(NAMES) && !survey->file_retention.p; i++)
        if (!admin_read_setting(survey->client, survey->broker, CONFIG_RESOURCE_BROKER, id, NAMES[i], &value) && value.n)
            survey->file_retention = retention_in_ms(survey, slice_str(NAMES[i]), value);
    return survey->file_retention;
}

/* The synonyms are the values of all levels, the one that counts first. So a change has no effect below a level that has a value, and a
 * deletion uncovers the next level. Null: it is not known. */
static struct slice value_after(struct loss_survey *survey, const struct setting *setting,
                                const struct describe_configs_response_configs *now)
{
    const struct incremental_alter_configs_request_configs *changed = find_changed(survey, setting);
    if (!changed || now->config_source < (int8_t)survey->level) return now->value;
    if (changed->config_operation == CONFIG_SET) return changed->value;
    if (now->config_source > (int8_t)survey->level) return now->value;
    CODEC_EACH (synonym, now, synonyms)
        if (synonym->source > (int8_t)survey->level) return retention_in_ms(survey, synonym->name, synonym->value);
    return setting == &topic_config_table[TOPIC_CONFIG_RETENTION_MS] ? ask_retention_of_file(survey) : slice_str(setting->default_text);
}

/* A value that the broker's parser refuses sets no limit here, because the change will fail. */
static int64_t keeping_limit(const struct slice *values, enum topic_config key, bool applies)
{
    char reason[SETTING_REASON_MAX];
    int64_t number = 0;
    return applies && values[key].n && setting_parse(&topic_config_table[key], values[key], &number, reason) && number >= 0 ? number
                                                                                                                            : NO_LIMIT;
}

static struct keeping keeping_of(const struct slice *values)
{
    bool deletes = str_list_has(values[TOPIC_CONFIG_CLEANUP_POLICY], SLICE_LITERAL("delete"));
    bool compacts = str_list_has(values[TOPIC_CONFIG_CLEANUP_POLICY], SLICE_LITERAL("compact"));
    return (struct keeping){.ms = keeping_limit(values, TOPIC_CONFIG_RETENTION_MS, deletes),
                            .bytes = keeping_limit(values, TOPIC_CONFIG_RETENTION_BYTES, deletes),
                            .uncompacted_ms = keeping_limit(values, TOPIC_CONFIG_MIN_COMPACTION_LAG_MS, compacts),
                            .tombstone_ms = keeping_limit(values, TOPIC_CONFIG_DELETE_RETENTION_MS, compacts),
                            .is_tiered = topic_flag_is_on(values[TOPIC_CONFIG_REMOTE_STORAGE_ENABLE]),
                            .is_by_arrival = topic_flag_is_on(values[TOPIC_CONFIG_RETENTION_BY_ARRIVAL])};
}

/* A setting that is not described has its default. */
static struct stricter_topic compare_keeping(struct loss_survey *survey, const struct describe_configs_response_results *described)
{
    struct slice before[TOPIC_CONFIG_COUNT] = {0}, after[TOPIC_CONFIG_COUNT] = {0};
    for (size_t i = 0; i < ARRAY_COUNT(DELETING_KEYS); i++) {
        const struct setting *setting = &topic_config_table[DELETING_KEYS[i]];
        struct describe_configs_response_configs now = {.value = slice_str(setting->default_text), .config_source = CONFIG_SOURCE_DEFAULT};
        CODEC_EACH (config, described, configs)
            if (slice_equal_str(config->name, setting->name)) now = *config;
        before[DELETING_KEYS[i]] = now.value;
        after[DELETING_KEYS[i]] = value_after(survey, setting, &now);
        if (now.value.p && !after[DELETING_KEYS[i]].p) add_record_loss(survey, described->resource_name, LOSS_UNKNOWN, LOSS_UNCHECKED);
    }
    return (struct stricter_topic){described->resource_name, keeping_of(before), keeping_of(after)};
}

static unsigned causes_of(const struct stricter_topic *topic)
{
    const struct keeping *before = &topic->before, *after = &topic->after;
    unsigned causes = 0;
    if (after->ms < before->ms || (before->is_by_arrival && !after->is_by_arrival && after->ms != NO_LIMIT)) causes |= LOSS_BY_AGE;
    if (after->ms < before->ms && after->ms < BRIEF_RETENTION_MS) causes |= LOSS_AT_ONCE;
    if (after->bytes < before->bytes) causes |= LOSS_BY_SIZE;
    if (after->uncompacted_ms < before->uncompacted_ms || after->tombstone_ms < before->tombstone_ms) causes |= LOSS_BY_COMPACTION;
    if (before->is_tiered && !after->is_tiered) causes |= LOSS_OF_STORE;
    return causes;
}

/* ---- counting ---- */

/* The records before the offset that was found last. Without an error, none is found if all records are older than the time asked for. */
static int64_t count_before_found(const struct group_row *row)
{
    return row->error ? LOSS_UNKNOWN : max_i64((row->found == ROW_UNKNOWN ? row->end : row->found) - row->start, 0);
}

static int64_t ask_log_bytes(struct loss_survey *survey, const struct group_row *row)
{
    if (!survey->has_asked_dirs) (void)admin_describe_log_dirs(survey->client, survey->broker, true, &survey->dirs);
    survey->has_asked_dirs = true;
    for (int32_t d = 0; survey->dirs && d < survey->dirs->results_count; d++)
        CODEC_EACH (topic, &survey->dirs->results[d], topics) {
            if (!slice_equal(topic->name, row->topic)) continue;
            CODEC_EACH (log, topic, partitions)
                if (log->partition_index == row->partition && !log->is_future_key) return log->partition_size;
        }
    return LOSS_UNKNOWN;
}

/* Takes all records to be of one size. A broker does not tell how much the object store has. */
static int64_t count_beyond_size(struct loss_survey *survey, const struct stricter_topic *topic, const struct group_row *row)
{
    int64_t bytes = topic->before.is_tiered ? LOSS_UNKNOWN : ask_log_bytes(survey, row);
    if (bytes == LOSS_UNKNOWN) return LOSS_UNKNOWN;
    if (bytes <= topic->after.bytes) return 0;
    int64_t records = row->end - row->start;
    return records - (int64_t)((double)records * (double)topic->after.bytes / (double)bytes);
}

/* Age, size and the store each take the oldest records of a partition, so the largest number counts. It is kept in the row's target. */
static void count_cause(struct loss_survey *survey, const struct stricter_topic *topic, struct group_rows *rows, enum loss_cause cause)
{
    if (cause == LOSS_BY_AGE) (void)group_ask_offsets(survey->client, rows, max_i64(survey->now_ms + SOON_MS - topic->after.ms, 0));
    if (cause == LOSS_OF_STORE) (void)group_ask_offsets(survey->client, rows, OFFSETS_EARLIEST_LOCAL);
    for (struct group_row *row = rows->at; row < rows->at + rows->count; row++) {
        bool is_measured = row->start != ROW_UNKNOWN && row->end != ROW_UNKNOWN;
        if (is_measured && row->start >= row->end) continue;
        int64_t records = LOSS_UNKNOWN;
        if (is_measured && cause == LOSS_BY_SIZE) records = count_beyond_size(survey, topic, row);
        if (is_measured && (cause == LOSS_BY_AGE || cause == LOSS_OF_STORE)) records = count_before_found(row);
        if (records == 0) continue;
        bool is_known = records != LOSS_UNKNOWN && row->target != LOSS_UNKNOWN;
        add_record_loss(survey, topic->name, is_known ? max_i64(records - row->target, 0) : LOSS_UNKNOWN, cause);
        row->target = is_known ? max_i64(records, row->target) : LOSS_UNKNOWN;
    }
}

static void count_topic_loss(struct loss_survey *survey, const struct stricter_topic *topic, struct group_rows *rows)
{
    unsigned causes = causes_of(topic);
    if (!causes) return;
    if (causes & LOSS_AT_ONCE) add_record_loss(survey, topic->name, 0, LOSS_AT_ONCE);
    if ((causes & (LOSS_BY_AGE | LOSS_BY_SIZE)) && topic_is_written_by_brokers(topic->name))
        add_record_loss(survey, topic->name, LOSS_UNKNOWN, LOSS_OF_STATE);
    group_rows_sort(rows);
    (void)group_ask_offsets(survey->client, rows, OFFSETS_EARLIEST);
    for (size_t i = 0; i < rows->count; i++) rows->at[i].start = rows->at[i].found;
    (void)group_ask_offsets(survey->client, rows, OFFSETS_LATEST);
    for (size_t i = 0; i < rows->count; i++) {
        rows->at[i].end = rows->at[i].found;
        rows->at[i].target = 0;
    }
    for (unsigned cause = LOSS_BY_AGE; cause <= LOSS_OF_STORE; cause *= 2)
        if (causes & cause) count_cause(survey, topic, rows, (enum loss_cause)cause);
}

/* ---- the topics of each broker ---- */

/* Brokers may have different defaults. A change of one broker's bears on all its replicas. Otherwise the leader's settings count, and for a
 * partition without a leader those of any broker. */
static bool is_judged_here(const struct loss_survey *survey, const struct metadata_response_partitions *partition, int32_t any_broker)
{
    if (survey->level != CONFIG_SOURCE_BROKER)
        return survey->broker == (client_find_node(survey->client, partition->leader_id) ? partition->leader_id : any_broker);
    for (int32_t i = 0; i < partition->replica_nodes_count; i++)
        if (partition->replica_nodes[i] == survey->broker) return true;
    return false;
}

/* `topics` has the rows of each name in the query. */
static void survey_topics(struct loss_survey *survey, struct admin_configs_query query, struct group_rows *topics)
{
    struct describe_configs_response *response;
    (void)admin_describe_configs(survey->client, survey->broker, query, &response);
    for (int32_t i = 0; i < query.count; i++) {
        const struct describe_configs_response_results *described = NULL;
        for (int32_t r = 0; response && r < response->results_count; r++)
            if (slice_equal(response->results[r].resource_name, query.names[i])) described = &response->results[r];
        if (described && !described->error_code) {
            struct stricter_topic topic = compare_keeping(survey, described);
            count_topic_loss(survey, &topic, &topics[i]);
        } else if (!described || described->error_code != KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
            add_record_loss(survey, query.names[i], LOSS_UNKNOWN, LOSS_UNCHECKED);
        }
    }
}

static void survey_broker(struct loss_survey survey, const struct metadata_response *metadata, int32_t any_broker)
{
    struct slice names[TOPICS_PER_REQUEST];
    struct group_rows topics[TOPICS_PER_REQUEST];
    struct admin_configs_query query = {.type = CONFIG_RESOURCE_TOPIC, .names = names, .has_synonyms = true};
    CODEC_EACH (topic, metadata, topics) {
        struct group_rows *rows = &topics[query.count];
        *rows = (struct group_rows){.arena = client_arena(survey.client)};
        CODEC_EACH (partition, topic, partitions)
            if (is_judged_here(&survey, partition, any_broker))
                group_rows_add(rows, topic->name, partition->partition_index)->leader = partition->leader_id;
        if (rows->count) names[query.count++] = topic->name;
        if (query.count < TOPICS_PER_REQUEST) continue;
        survey_topics(&survey, query, topics);
        query.count = 0;
    }
    if (query.count) survey_topics(&survey, query, topics);
}

/* Metadata leaves out the topics that the user may not describe, without a sign. */
static bool may_miss_topics(struct client *client)
{
    struct metadata_response_topics *topic;
    return admin_describe_topic(client, CLIENT_ANY_NODE, SLICE_LITERAL(ANY_TOPIC), &topic) == KAFKA_TOPIC_AUTHORIZATION_FAILED;
}

static void survey_cluster(struct loss_survey *survey)
{
    struct client *client = survey->client;
    const struct slice *name = &survey->change->resource_name;
    bool is_of_topic = survey->level == CONFIG_SOURCE_TOPIC;
    struct metadata_response *metadata;
    size_t count = 0;
    int64_t only = -1;
    if (admin_metadata(client, CLIENT_ANY_NODE, is_of_topic ? name : NULL, is_of_topic ? 1 : ADMIN_ALL, &metadata)) {
        add_record_loss(survey, is_of_topic ? *name : SLICE_NULL, LOSS_UNKNOWN, LOSS_UNCHECKED);
        return;
    }
    CODEC_EACH (topic, metadata, topics)
        if (!topic->partitions_count && topic->error_code != KAFKA_UNKNOWN_TOPIC_OR_PARTITION)
            add_record_loss(survey, topic->name, LOSS_UNKNOWN, LOSS_UNCHECKED);
    const struct client_node *nodes = client_nodes(client, &count);
    int32_t any_broker = client_any_node(client);
    bool is_of_one = survey->level == CONFIG_SOURCE_BROKER && str_parse_i64(*name, &only);
    for (size_t i = 0; i < count; i++) {
        survey->broker = nodes[i].id;
        if (!is_of_one || only == survey->broker) survey_broker(*survey, metadata, any_broker);
    }
    if (!is_of_topic && may_miss_topics(client)) add_record_loss(survey, SLICE_NULL, LOSS_UNKNOWN, LOSS_UNCHECKED);
}

/* A table that runs can still be days behind, as during its first copy. */
static bool may_table_hold_records(struct client *client, struct slice topic)
{
    struct listed_table *table = NULL;
    size_t count = 0;
    if (table_list_load(client, topic, true, &table, &count)) return true;
    return count > 0 && (table->status.condition != TABLE_RUNNING || table->lag != 0);
}

static enum table_mode table_mode_of(const struct slice *values) { return table_mode_parse(str_trim(values[TOPIC_CONFIG_ICEBERG_MODE])); }

static bool is_limit_lower(const struct slice *before, const struct slice *after, enum topic_config key)
{
    return keeping_limit(after, key, true) < keeping_limit(before, key, true);
}

/* A table is often the only copy of its old rows. A topic that has never had iceberg.mode has none. */
static void survey_table(struct loss_survey *survey)
{
    static const enum topic_config KEYS[] = {TOPIC_CONFIG_ICEBERG_MODE, TOPIC_CONFIG_ICEBERG_HOLD_BYTES, TOPIC_CONFIG_ICEBERG_RETENTION_MS};
    struct slice topic = survey->change->resource_name, before[TOPIC_CONFIG_COUNT] = {0}, after[TOPIC_CONFIG_COUNT] = {0};
    struct describe_configs_response_results *described = NULL;
    bool is_changed = false, has_had_mode = false;
    for (size_t i = 0; i < ARRAY_COUNT(KEYS); i++) is_changed |= find_changed(survey, &topic_config_table[KEYS[i]]) != NULL;
    if (!is_changed) return;
    enum kafka_error error = admin_topic_configs(survey->client, CLIENT_ANY_NODE, topic, &described);
    if (error && error != KAFKA_UNKNOWN_TOPIC_OR_PARTITION) add_record_loss(survey, topic, LOSS_UNKNOWN, LOSS_UNCHECKED);
    if (error) return;
    for (const enum topic_config *key = KEYS; key < KEYS + ARRAY_COUNT(KEYS); key++) {
        const struct setting *setting = &topic_config_table[*key];
        const struct incremental_alter_configs_request_configs *changed = find_changed(survey, setting);
        before[*key] = slice_str(setting->default_text);
        CODEC_EACH (config, described, configs) {
            if (config->config_source != CONFIG_SOURCE_TOPIC || !slice_equal_str(config->name, setting->name)) continue;
            before[*key] = config->value;
            has_had_mode |= *key == TOPIC_CONFIG_ICEBERG_MODE;
        }
        after[*key] = before[*key];
        if (changed) after[*key] = changed->config_operation == CONFIG_SET ? changed->value : slice_str(setting->default_text);
    }
    if (has_had_mode && is_limit_lower(before, after, TOPIC_CONFIG_ICEBERG_RETENTION_MS))
        add_record_loss(survey, topic, LOSS_UNKNOWN, LOSS_OF_TABLE);
    bool holds_less = table_mode_of(after) == TABLE_OFF || is_limit_lower(before, after, TOPIC_CONFIG_ICEBERG_HOLD_BYTES);
    if (table_mode_of(before) != TABLE_OFF && holds_less && may_table_hold_records(survey->client, topic))
        add_record_loss(survey, topic, LOSS_UNKNOWN, LOSS_OF_HOLD);
}

void record_loss_estimate(struct client *client, const struct incremental_alter_configs_request_resources *change, bool is_new,
                          struct record_losses *losses)
{
    struct loss_survey survey = {.client = client, .change = change, .losses = losses, .level = CONFIG_SOURCE_TOPIC};
    bool may_delete = false;
    if (change->resource_type == CONFIG_RESOURCE_BROKER)
        survey.level = change->resource_name.n ? CONFIG_SOURCE_BROKER : CONFIG_SOURCE_BROKER_DEFAULT;
    else if (change->resource_type != CONFIG_RESOURCE_TOPIC)
        return;
    for (size_t i = 0; i < ARRAY_COUNT(DELETING_KEYS); i++)
        may_delete |= find_changed(&survey, &topic_config_table[DELETING_KEYS[i]]) != NULL;
    survey.now_ms = env_wall_ms(client_env(client));
    if (may_delete && !is_new) survey_cluster(&survey);
    if (!is_new) survey_table(&survey);
    if (!is_new) return;
    struct stricter_topic topic = compare_keeping(&survey, &(struct describe_configs_response_results){0});
    if (causes_of(&topic) & LOSS_AT_ONCE) add_record_loss(&survey, change->resource_name, 0, LOSS_AT_ONCE);
}
