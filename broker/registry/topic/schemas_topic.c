#include "broker/registry/topic/schemas_topic.h"

#include "broker/registry/core/records.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/mutant.h"
#include "common/str.h"
#include "controller/metadata/cordon.h"
#include "controller/metadata/notes.h"
#include "controller/metadata/safe_defaults.h"
#include "proto/api.h"
#include "proto/codec.h"
#include "proto/net/dialer.h"

#include <stdarg.h>
#include <stdio.h>

#define LIST_OFFSETS_VERSION  10
#define FETCH_VERSION         16
#define PRODUCE_VERSION       13
#define CREATE_TOPICS_VERSION 5
#define OFFSET_OF_END         (-1)
#define OFFSET_OF_START       (-2)
#define CALL_US               5000000
#define BROKER_WAIT_MS        4000 /* less than CALL_US, so that the broker's reason arrives */
#define RETRY_US              50000
#define NEWS_WAIT_MS          100
#define FETCH_BYTES           (1 << 20)
#define FRAME_BYTES_MAX       (100 << 20)
#define REFUSALS_MAX          (3000000 / RETRY_US) /* more than a change of the leader causes */
#define CATALOG_LIFE_US       600000000            /* compaction may remove a tombstone that a catalog has not seen for longer */

static const struct image_topic *find_schemas_topic(const struct schemas_topic *topic)
{
    return image_topic_by_name(topic->image, SLICE_LITERAL(SCHEMAS_TOPIC));
}

bool schemas_topic_exists(const struct schemas_topic *topic) { return find_schemas_topic(topic) != NULL; }

static int32_t find_schemas_leader(const struct schemas_topic *topic)
{
    const struct image_topic *known = find_schemas_topic(topic);
    if (!known) return NO_LEADER;
    const struct image_partition *partition = &known->partitions[0];
    if (topic->refusals < REFUSALS_MAX || topic->refused_epoch != partition->leader_epoch) return partition->leader;
    return image_replicas(partition).ids[topic->refusals % image_replicas(partition).count];
}

/* A node whose metadata log hangs hears of no new leader, but keeps leading its partitions with acks=1. So after many refusals in one
 * leader epoch it asks the replicas in turn. Only the true leader tells the log's end. */
static void count_failed_lookup(struct schemas_topic *topic, bool is_refused)
{
    const struct image_topic *known = find_schemas_topic(topic);
    if (!known) return;
    if (topic->refused_epoch != known->partitions[0].leader_epoch) topic->refusals = 0;
    topic->refused_epoch = known->partitions[0].leader_epoch;
    if (is_refused || topic->refusals >= REFUSALS_MAX) topic->refusals++;
}

static void count_good_lookup(struct schemas_topic *topic)
{
    const struct image_topic *known = find_schemas_topic(topic);
    if (known && find_schemas_leader(topic) == known->partitions[0].leader) topic->refusals = 0;
}

PRINTF_LIKE(2, 3) static void note_topic_trouble(struct schemas_topic *topic, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(topic->trouble, sizeof topic->trouble, format, arguments);
    va_end(arguments);
}

static void note_broker_error(struct schemas_topic *topic, enum kafka_error error, struct slice message)
{
    if (error == KAFKA_TOPIC_AUTHORIZATION_FAILED) message = SLICE_LITERAL("Add the principal of this node to super.users.");
    note_topic_trouble(topic, "%s: %.*s", kafka_error_name(error), SLICE_ARG(message.n ? message : slice_str(kafka_error_message(error))));
}

static void step_topic_after(struct schemas_topic *topic, int64_t delay_us)
{
    env_timer_set(topic->env, &topic->timer, env_now_us(topic->env) + delay_us);
}

/* ---- links ---- */

static void close_topic_link(struct topic_link *link)
{
    if (link->channel) channel_close(link->channel);
    link->channel = NULL;
}

static void on_topic_link_answer(struct typed_call *call, enum err err, const void *response, int64_t)
{
    struct topic_link *link = CONTAINER_OF(call, struct topic_link, request);
    const struct dialer *dialer = link->topic->dialer;
    if (err) {
        note_topic_trouble(link->topic, "broker %d does not answer: %.300s", link->broker_id,
                           dialer && (err == ERR_TLS || err == ERR_LOGIN) ? dialer->failure : err_text(err));
        close_topic_link(link);
    }
    link->done(link->topic, response);
}

/* In a container the advertised address often works only from outside. But a certificate names that one. */
static bool open_topic_link(struct topic_link *link, int32_t broker_id)
{
    struct schemas_topic *topic = link->topic;
    const struct image_broker *broker = image_broker_get(topic->image, broker_id);
    const struct channel_handler handler = {.on_closed = channel_clear_pointer, .user = &link->channel};
    if (link->channel && link->broker_id == broker_id) return true;
    close_topic_link(link);
    if (!broker || broker->listener_count == 0) return false;
    bool is_direct = broker_id == config_node_id(topic->config);
    if (topic->dialer) topic->dialer->tls_name = broker->listeners[0].host;
    link->broker_id = broker_id;
    link->channel =
        channel_open(topic->env, topic->dialer, is_direct ? topic->own_host : broker->listeners[0].host,
                     is_direct ? topic->own_port : broker->listeners[0].port, "schema-registry", CALL_US, FRAME_BYTES_MAX, &handler);
    if (topic->dialer) topic->dialer->tls_name = NULL;
    if (!is_direct) channel_expect_broker(link->channel, topic->image->cluster_id, broker_id, &topic->wrong_broker_lines);
    return true;
}

static void send_topic_request(struct topic_link *link, int32_t broker_id, int16_t api_key, int16_t version, const void *request,
                               void (*done)(struct schemas_topic *topic, const void *response))
{
    if (!open_topic_link(link, broker_id)) {
        note_topic_trouble(link->topic, "its partition has no leader");
        done(link->topic, NULL);
        return;
    }
    link->done = done;
    link->request = (struct typed_call){.api_key = api_key, .api_version = version, .done = on_topic_link_answer};
    enum err err = channel_request(link->channel, &link->request, request, CALL_US);
    ASSERT(err == ERR_OK);
}

/* A leader that is cut off or stands still would keep a request for its whole time. */
static void leave_old_leader(struct topic_link *link)
{
    if (!channel_call_is_pending(&link->request.call) || link->request.api_key == API_CREATE_TOPICS ||
        link->broker_id == find_schemas_leader(link->topic))
        return;
    close_topic_link(link);
    link->done(link->topic, NULL);
}

void schemas_topic_on_image(struct schemas_topic *topic)
{
    leave_old_leader(&topic->reader);
    leave_old_leader(&topic->writer);
}

/* ---- appending ---- */

const char *schemas_topic_check_policy(const struct schemas_topic *topic)
{
    const struct image_topic *known = find_schemas_topic(topic);
    const char *policy = known ? image_configs_get(&known->configs, "cleanup.policy") : "compact";
    if (strcmp(policy ? policy : setting_text_in_force(topic->image, topic->config, CONFIG_LOG_CLEANUP_POLICY), "compact") != 0)
        return "The topic " SCHEMAS_TOPIC " would delete old schemas: run `skiff configs --alter --topic " SCHEMAS_TOPIC
               " --add-config cleanup.policy=compact`.";
    return NULL;
}

void schemas_topic_abandon_append(struct schemas_topic *topic)
{
    if (channel_call_is_pending(&topic->writer.request.call)) close_topic_link(&topic->writer);
    buf_unref(topic->batch);
    topic->batch = NULL;
}

static void end_append(struct schemas_topic *topic, enum append_outcome outcome)
{
    schemas_topic_abandon_append(topic);
    topic->on_appended(topic, outcome);
}

/* Whatever may pass, or leaves it open whether the batch is stored, is decided by the next round. */
static void on_change_produced(struct schemas_topic *topic, const void *message)
{
    const struct produce_response *response = message;
    if (response && response->responses_count == 1 && response->responses->partition_responses_count == 1) {
        const struct produce_response_partition_responses *answer = response->responses->partition_responses;
        enum kafka_error error = answer->error_code;
        if (error) note_broker_error(topic, error, answer->error_message);
        topic->is_batch_stored |= !error;
        if (error && error != KAFKA_OFFSET_OUT_OF_RANGE && !kafka_error_is_retriable(error) && !topic->is_batch_stored) {
            end_append(topic, error == KAFKA_MESSAGE_TOO_LARGE || error == KAFKA_RECORD_LIST_TOO_LARGE ? APPEND_TOO_LARGE : APPEND_REFUSED);
            return;
        }
    }
    schemas_topic_sync(topic);
}

static void produce_change(struct schemas_topic *topic)
{
    struct produce_request_partition_data partition = {.records = buf_slice(topic->batch)};
    struct produce_request_topic_data data = {.topic_id = topic->id, .partition_data = &partition, .partition_data_count = 1};
    struct produce_request request = {.acks = -1,
                                      .timeout_ms = BROKER_WAIT_MS,
                                      .topic_data = &data,
                                      .topic_data_count = 1,
                                      .is_conditional = true,
                                      .expected_offset = topic->batch_offset};
    send_topic_request(&topic->writer, find_schemas_leader(topic), API_PRODUCE, PRODUCE_VERSION, &request, on_change_produced);
}

void schemas_topic_append(struct schemas_topic *topic, struct buf *batch)
{
    ASSERT(!topic->batch && topic->synced_us > 0);
    topic->batch = buf_ref(batch);
    topic->batch_offset = topic->catalog.next_offset;
    topic->is_batch_stored = false;
    produce_change(topic);
}

static bool is_append_open(const struct schemas_topic *topic)
{
    return topic->batch && !channel_call_is_pending(&topic->writer.request.call);
}

/* After a round. */
static void judge_append(struct schemas_topic *topic)
{
    if (!is_append_open(topic)) return;
    if (topic->catalog.next_offset > topic->batch_offset)
        end_append(topic, topic->is_batch_stored ? APPEND_STORED : APPEND_OVERTAKEN);
    else if (!topic->is_batch_stored)
        produce_change(topic);
}

/* ---- rounds ---- */

static void forget_catalog(struct schemas_topic *topic, const char *why)
{
    if (topic->catalog.next_offset > 0)
        log_line(env_logger(topic->env), LOG_WARN, "registry", "reads " SCHEMAS_TOPIC " again from its start: %s", why);
    catalog_deinit(&topic->catalog);
    catalog_init(&topic->catalog, env_random64(topic->env));
    topic->synced_us = 0;
    topic->knows_start = false;
    topic->end = topic->last_epoch = -1;
    if (topic->batch) end_append(topic, APPEND_OVERTAKEN);
}

static void on_schemas_topic_created(struct schemas_topic *topic, const void *message)
{
    const struct create_topics_response *response = message;
    if (response && response->topics_count == 1 && response->topics->error_code)
        note_broker_error(topic, response->topics->error_code, response->topics->error_message);
    step_topic_after(topic, schemas_topic_exists(topic) ? 0 : RETRY_US);
}

/* The controller gives it more replicas when brokers come, as it does for the consumers' offsets. */
static void create_schemas_topic(struct schemas_topic *topic)
{
    int64_t brokers = -(int64_t)cordon_count_closed(topic->image);
    const struct image_broker *broker = NULL;
    for (uint32_t at = 0; (broker = image_next_broker(topic->image, &at));) brokers += image_broker_is_active(broker);
    struct create_topics_request_configs configs[] = {
        {.name = SLICE_LITERAL("cleanup.policy"), .value = SLICE_LITERAL("compact")},
        {.name = SLICE_LITERAL("unclean.leader.election.enable"), .value = SLICE_LITERAL("false")}};
    struct create_topics_request_topics wanted = {
        .name = SLICE_LITERAL(SCHEMAS_TOPIC),
        .num_partitions = 1,
        .replication_factor = (int16_t)min_i64(config_number(topic->config, CONFIG_OFFSETS_TOPIC_REPLICATION_FACTOR), max_i64(brokers, 1)),
        .configs = configs,
        .configs_count = ARRAY_COUNT(configs)};
    struct create_topics_request request = {.topics = &wanted, .topics_count = 1, .timeout_ms = BROKER_WAIT_MS};
    note_topic_trouble(topic, "it is being created");
    send_topic_request(&topic->reader, config_node_id(topic->config), API_CREATE_TOPICS, CREATE_TOPICS_VERSION, &request,
                       on_schemas_topic_created);
}

static void take_log_end(struct schemas_topic *topic, int64_t end)
{
    topic->end = end;
    if (end < topic->catalog.next_offset)
        forget_catalog(topic, "the topic has lost records");
    else if (end > topic->catalog.next_offset && topic->synced_us > 0 && env_now_us(topic->env) - topic->synced_us > CATALOG_LIFE_US)
        forget_catalog(topic, "this node has not reached it for a long time");
}

/* Each id has needed a record, so the records below the log's start had no higher ids than that, unless they were imported. */
static int32_t find_lost_id_max(const struct schemas_topic *topic, int64_t log_start)
{
    int64_t deleted = 0;
    (void)str_parse_i64(slice_str(note_of_broker(topic->image, NO_BROKER, NOTE_SCHEMA_IDS)), &deleted);
    return (int32_t)min_i64(saturating_add_i64(deleted, log_start), INT32_MAX / 2);
}

static void on_schemas_offset(struct schemas_topic *topic, const void *message)
{
    const struct list_offsets_response *response = message;
    const struct list_offsets_response_partitions *answer =
        response && response->topics_count == 1 && response->topics->partitions_count == 1 ? response->topics->partitions : NULL;
    bool is_good = answer && !answer->error_code && answer->offset >= 0;
    if (answer && answer->error_code) note_broker_error(topic, answer->error_code, SLICE_NULL);
    if (!is_good) count_failed_lookup(topic, answer && answer->error_code == KAFKA_NOT_LEADER_OR_FOLLOWER);
    if (is_good) count_good_lookup(topic);
    if (is_good && topic->knows_start) {
        take_log_end(topic, answer->offset);
    } else if (is_good) {
        topic->knows_start = true;
        topic->catalog.next_offset = answer->offset;
        topic->catalog.lost_id_max = find_lost_id_max(topic, answer->offset);
    }
    step_topic_after(topic, is_good ? 0 : RETRY_US);
}

static void ask_schemas_offset(struct schemas_topic *topic)
{
    struct list_offsets_request_partitions partition = {.current_leader_epoch = -1,
                                                        .timestamp = topic->knows_start ? OFFSET_OF_END : OFFSET_OF_START};
    struct list_offsets_request_topics wanted = {.name = SLICE_LITERAL(SCHEMAS_TOPIC), .partitions = &partition, .partitions_count = 1};
    struct list_offsets_request request = {.replica_id = -1, .topics = &wanted, .topics_count = 1, .needs_sure_leader = true};
    send_topic_request(&topic->reader, find_schemas_leader(topic), API_LIST_OFFSETS, LIST_OFFSETS_VERSION, &request, on_schemas_offset);
}

/* Twice the limit leaves room for nodes whose limits differ, and for versions that a later record removes. */
static bool has_catalog_room(struct schemas_topic *topic)
{
    int64_t bytes_max = config_number(topic->config, CONFIG_SCHEMA_REGISTRY_MAX_BYTES);
    if ((int64_t)(topic->catalog.bytes / 2) <= max_i64(bytes_max, FETCH_BYTES)) return true;
    note_topic_trouble(topic, "its schemas need more than twice schema.registry.max.bytes=%lld: raise that", (long long)bytes_max);
    return false;
}

static bool is_own_batch(const struct schemas_topic *topic, const struct record_batch *batch)
{
    struct record_batch own;
    return topic->batch && batch->base_offset == topic->batch_offset && record_batch_parse(buf_slice(topic->batch), &own) == ERR_OK &&
           own.crc == batch->crc && slice_equal(record_batch_payload(&own), record_batch_payload(batch));
}

/* A record that compaction has removed before this catalog read it may be the tombstone of a version that the catalog has. */
static bool has_missed_records(const struct schemas_topic *topic, const struct record_batch *batch)
{
    bool has_gap = batch->base_offset > topic->catalog.next_offset || batch->count <= batch->last_offset_delta;
    return topic->synced_us > 0 && has_gap && !MUTANT("registry_misses_tombstones");
}

static void apply_fetched_batches(struct schemas_topic *topic, struct slice records)
{
    struct record_batch batch;
    while (record_batch_parse(records, &batch) == ERR_OK && has_catalog_room(topic)) {
        if (has_missed_records(topic, &batch)) {
            forget_catalog(topic, "compaction has removed records that this node had not read");
            return;
        }
        enum err err = catalog_apply(&topic->catalog, &batch);
        if (err) {
            note_topic_trouble(topic, "the batch at offset %lld %s", (long long)batch.base_offset,
                               err == ERR_NO_SNAPPY ? "cannot be opened: " SNAPPY_MISSING : "is damaged");
            return;
        }
        topic->is_batch_stored |= is_own_batch(topic, &batch);
        topic->last_epoch = batch.partition_leader_epoch;
        records = slice_make(records.p + record_batch_size(&batch), records.n - record_batch_size(&batch));
    }
}

static void on_schemas_fetched(struct schemas_topic *topic, const void *message)
{
    const struct fetch_response *response = message;
    const struct fetch_response_partitions *answer =
        response && response->responses_count == 1 && response->responses->partitions_count == 1 ? response->responses->partitions : NULL;
    int64_t before = topic->catalog.next_offset;
    if (answer && (answer->error_code == KAFKA_OFFSET_OUT_OF_RANGE || answer->diverging_epoch.end_offset >= 0))
        forget_catalog(topic, "the topic has lost records");
    else if (answer && answer->error_code)
        note_broker_error(topic, answer->error_code, SLICE_NULL);
    else if (answer)
        apply_fetched_batches(topic, answer->records);
    step_topic_after(topic, topic->catalog.next_offset > before ? 0 : RETRY_US);
}

static void fetch_schemas(struct schemas_topic *topic)
{
    struct fetch_request_partitions partition = {.current_leader_epoch = -1,
                                                 .fetch_offset = topic->catalog.next_offset,
                                                 .last_fetched_epoch = topic->last_epoch,
                                                 .log_start_offset = -1,
                                                 .partition_max_bytes = topic->fetch_bytes ? topic->fetch_bytes : FETCH_BYTES,
                                                 .high_watermark = INT64_MAX};
    struct fetch_request_topics wanted = {.topic_id = topic->id, .partitions = &partition, .partitions_count = 1};
    struct fetch_request request;
    codec_set_defaults(KMSG_FETCH_REQUEST, &request);
    request.max_wait_ms = NEWS_WAIT_MS;
    request.min_bytes = 1;
    request.topics = &wanted;
    request.topics_count = 1;
    send_topic_request(&topic->reader, find_schemas_leader(topic), API_FETCH, FETCH_VERSION, &request, on_schemas_fetched);
}

static void end_topic_round(struct schemas_topic *topic)
{
    topic->round_begun_us = 0;
    topic->synced_us = env_now_us(topic->env);
    if (topic->wants_round) step_topic_after(topic, 0);
    judge_append(topic);
    topic->on_round_over(topic);
}

/* If another node's change has the offset but is not committed yet, the round waits for it. This node then hears of it before that node
 * does, and writes next: so a busy node cannot keep the others out. */
static void step_round(struct schemas_topic *topic)
{
    const struct image_topic *known = find_schemas_topic(topic);
    struct uuid id = known ? known->id : (struct uuid){0};
    if (!uuid_equal(id, topic->id)) {
        topic->id = id;
        forget_catalog(topic, "the topic has been deleted");
    }
    bool waits_for_news = is_append_open(topic) && !topic->has_waited && topic->catalog.next_offset == topic->batch_offset;
    if (!known) {
        create_schemas_topic(topic);
    } else if (topic->end < 0) {
        ask_schemas_offset(topic);
    } else if (topic->catalog.next_offset >= topic->end && !waits_for_news) {
        end_topic_round(topic);
    } else if (has_catalog_room(topic)) {
        topic->has_waited = true;
        fetch_schemas(topic);
    } else {
        step_topic_after(topic, CALL_US);
    }
}

static void on_topic_timer(struct env_timer *timer, int64_t now_us)
{
    struct schemas_topic *topic = CONTAINER_OF(timer, struct schemas_topic, timer);
    if (topic->round_begun_us == 0) {
        topic->round_begun_us = max_i64(now_us, 1);
        topic->wants_round = topic->has_waited = false;
        topic->end = -1;
        topic->on_round_begun(topic);
    }
    step_round(topic);
}

void schemas_topic_sync(struct schemas_topic *topic)
{
    topic->wants_round = true;
    if (topic->round_begun_us == 0) step_topic_after(topic, 0);
}

void schemas_topic_set_own_address(struct schemas_topic *topic, const char *host, uint16_t port)
{
    if (!*host || strcmp(host, "0.0.0.0") == 0) host = "127.0.0.1";
    (void)snprintf(topic->own_host, sizeof topic->own_host, "%s", strcmp(host, "::") == 0 ? "::1" : host);
    topic->own_port = port;
}

void schemas_topic_init(struct schemas_topic *topic)
{
    topic->reader.topic = topic->writer.topic = topic;
    topic->last_epoch = -1;
    catalog_init(&topic->catalog, env_random64(topic->env));
    env_timer_init(&topic->timer, on_topic_timer);
}

void schemas_topic_deinit(struct schemas_topic *topic)
{
    schemas_topic_abandon_append(topic);
    close_topic_link(&topic->reader);
    close_topic_link(&topic->writer);
    env_timer_clear(topic->env, &topic->timer);
    catalog_deinit(&topic->catalog);
}

size_t schemas_bytes_max(const struct config *config)
{
    bool is_set = config_is_set(config, CONFIG_SCHEMA_REGISTRY_MAX_BYTES);
    return is_set ? (size_t)config_number(config, CONFIG_SCHEMA_REGISTRY_MAX_BYTES) : config_budget(config, BUDGET_SCHEMA_BYTES);
}
