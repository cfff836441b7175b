#include "broker/handlers/topic_creation.h"

#include "broker/coordinators/share/state_coordinator.h"
#include "broker/coordinators/transactions/txn_coordinator.h"
#include "common/checked.h"
#include "common/config/topic_config.h"
#include "controller/metadata/cordon.h"

#include <stdio.h>

#define CREATE_TOPICS_VERSION 5       /* in this version -1 partitions or replicas ask for the cluster's default */
#define BROKERS_WAIT_US       5000000 /* see count_nodes() */
#define CREATIONS_MAX         1000    /* at once; clients that ask for another topic get "unknown" until some are done */
#define CREATION_CONFIGS_MAX  5
#define CREATION_TIMEOUT_MS   10000
#define FAILURE_TEXT_MAX      256

struct topic_creation {
    struct list_node node; /* dispatch->creations */
    struct dispatch *dispatch;
    struct forward forward;
    struct buf *request;
    bool is_for_client;
    size_t name_size;
    char name[TOPIC_NAME_MAX];
};

/* The client does not wait for the outcome, so it is told with its next request. */
struct failed_creation {
    struct list_node node; /* dispatch->failed_creations */
    int64_t failed_us;
    char name[TOPIC_NAME_MAX + 1], reason[FAILURE_TEXT_MAX];
};

static void forget_failed_creation(struct dispatch *dispatch, struct list_node *node)
{
    ASSERT(node != NULL);
    list_remove(node);
    dispatch->failed_creation_count--;
    mem_free(CONTAINER_OF(node, struct failed_creation, node));
}

static struct failed_creation *find_failed_creation(const struct dispatch *dispatch, struct slice name)
{
    LIST_FOR_EACH (&dispatch->failed_creations, node) {
        struct failed_creation *failed = CONTAINER_OF(node, struct failed_creation, node);
        if (slice_equal_str(name, failed->name)) return failed;
    }
    return NULL;
}

static void note_creation_outcome(const struct topic_creation *creation, enum kafka_error error, struct slice reason, int64_t now_us)
{
    struct dispatch *dispatch = creation->dispatch;
    struct failed_creation *before = find_failed_creation(dispatch, slice_make(creation->name, creation->name_size));
    if (before) forget_failed_creation(dispatch, &before->node);
    if (!error || error == KAFKA_TOPIC_ALREADY_EXISTS) return;
    if (dispatch->failed_creation_count == CREATIONS_MAX) forget_failed_creation(dispatch, list_first(&dispatch->failed_creations));
    struct failed_creation *failed = mem_alloc(sizeof *failed);
    failed->failed_us = now_us;
    memcpy(failed->name, creation->name, creation->name_size);
    (void)snprintf(failed->reason, sizeof failed->reason, "%.*s", SLICE_ARG(reason));
    list_push_back(&dispatch->failed_creations, &failed->node);
    dispatch->failed_creation_count++;
}

static void creation_destroy(struct topic_creation *creation)
{
    list_remove(&creation->node);
    creation->dispatch->creation_count--;
    buf_unref(creation->request);
    mem_free(creation);
}

static void on_created(struct forward *forward, enum kafka_error error, struct buf *, struct slice body, int64_t now_us)
{
    struct topic_creation *creation = forward->user;
    struct create_topics_response response;
    struct slice reason = SLICE_NULL;
    LOCAL_ARENA(arena, codec_decode_budget(body.n));
    if (!error && !codec_decode_exact(KMSG_CREATE_TOPICS_RESPONSE, CREATE_TOPICS_VERSION, body, &arena, &response) &&
        response.topics_count == 1) {
        error = (enum kafka_error)response.topics[0].error_code;
        reason = response.topics[0].error_message;
    }
    if (creation->is_for_client) note_creation_outcome(creation, error, reason.n ? reason : error_text(error), now_us);
    if (error && error != KAFKA_TOPIC_ALREADY_EXISTS)
        log_line_limited(env_logger(creation->dispatch->env), &creation->dispatch->creation_log, now_us, "topics that could not be created",
                         "handlers", "topic %.*s was asked for and could not be created: %s", (int)creation->name_size, creation->name,
                         kafka_error_name(error));
    creation_destroy(creation);
}

/* The number of brokers that take replicas. Right after the start not all may have registered, so a combined node also counts the
 * controllers in its config, but only for a while: some of them may be no brokers. The topic grows if they come later. */
static int32_t count_nodes(const struct dispatch *dispatch)
{
    struct slice voters = dispatch->config->values[CONFIG_CONTROLLER_QUORUM_VOTERS].text;
    int32_t brokers = (int32_t)map_count(&dispatch->image->brokers), listed = voters.n > 0;
    for (size_t i = 0; i < voters.n; i++) listed += voters.p[i] == ',';
    bool is_waiting = env_now_us(dispatch->env) < dispatch->brokers_awaited_until_us;
    int32_t nodes = max_i32(brokers, is_waiting && config_has_role(dispatch->config, "controller") ? listed : 0);
    return max_i32(nodes - (int32_t)cordon_count_closed(dispatch->image), 1);
}

static void add_creation_config(struct create_topics_request_topics *topic, const char *name, const char *value)
{
    ASSERT(topic->configs_count < CREATION_CONFIGS_MAX);
    topic->configs[topic->configs_count++] = (struct create_topics_request_configs){.name = slice_str(name), .value = slice_str(value)};
}

/* Kafka's settings for this topic, but with no more replicas than there are nodes: otherwise a cluster of one node could not create it. */
static void describe_offsets_topic(const struct dispatch *dispatch, struct create_topics_request_topics *topic)
{
    const struct config *config = dispatch->config;
    add_creation_config(topic, "cleanup.policy", "compact");
    add_creation_config(topic, "compression.type", "producer");
    add_creation_config(topic, "segment.bytes", config_text(config, CONFIG_OFFSETS_TOPIC_SEGMENT_BYTES));
    topic->num_partitions = (int32_t)config_number(config, CONFIG_OFFSETS_TOPIC_NUM_PARTITIONS);
    topic->replication_factor = (int16_t)min_i64(config_number(config, CONFIG_OFFSETS_TOPIC_REPLICATION_FACTOR), count_nodes(dispatch));
}

/* The same. min.insync.replicas counts only up to the number of replicas, so it holds in full once the topic has grown. */
static void describe_transactions_topic(const struct dispatch *dispatch, struct create_topics_request_topics *topic)
{
    const struct config *config = dispatch->config;
    add_creation_config(topic, "cleanup.policy", "compact");
    add_creation_config(topic, "compression.type", "uncompressed");
    add_creation_config(topic, "min.insync.replicas", config_text(config, CONFIG_TRANSACTION_STATE_LOG_MIN_ISR));
    add_creation_config(topic, "segment.bytes", config_text(config, CONFIG_TRANSACTION_STATE_LOG_SEGMENT_BYTES));
    add_creation_config(topic, "unclean.leader.election.enable", "false");
    topic->num_partitions = (int32_t)config_number(config, CONFIG_TRANSACTION_STATE_LOG_NUM_PARTITIONS);
    topic->replication_factor =
        (int16_t)min_i64(config_number(config, CONFIG_TRANSACTION_STATE_LOG_REPLICATION_FACTOR), count_nodes(dispatch));
}

/* The same. Its coordinators delete what they no longer need. */
static void describe_share_state_topic(const struct dispatch *dispatch, struct create_topics_request_topics *topic)
{
    const struct config *config = dispatch->config;
    add_creation_config(topic, "cleanup.policy", "delete");
    add_creation_config(topic, "compression.type", "producer");
    add_creation_config(topic, "min.insync.replicas", config_text(config, CONFIG_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR));
    add_creation_config(topic, "segment.bytes", config_text(config, CONFIG_SHARE_COORDINATOR_STATE_TOPIC_SEGMENT_BYTES));
    add_creation_config(topic, "retention.ms", "-1");
    topic->num_partitions = (int32_t)config_number(config, CONFIG_SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS);
    topic->replication_factor =
        (int16_t)min_i64(config_number(config, CONFIG_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR), count_nodes(dispatch));
}

/* Takes num.partitions and default.replication.factor from this broker's server.properties. If they are not set there, the controller
 * decides. */
static void describe_topic(const struct config *config, struct create_topics_request_topics *topic)
{
    if (config_is_set(config, CONFIG_NUM_PARTITIONS)) topic->num_partitions = (int32_t)config_number(config, CONFIG_NUM_PARTITIONS);
    if (config_is_set(config, CONFIG_DEFAULT_REPLICATION_FACTOR))
        topic->replication_factor = (int16_t)config_number(config, CONFIG_DEFAULT_REPLICATION_FACTOR);
}

static bool may_begin_creation(const struct dispatch *dispatch, struct slice name)
{
    ASSERT(name.n <= TOPIC_NAME_MAX);
    if (dispatch->creation_count >= CREATIONS_MAX || dispatch->is_stopping) return false;
    LIST_FOR_EACH (&dispatch->creations, node) {
        const struct topic_creation *other = CONTAINER_OF(node, struct topic_creation, node);
        if (slice_equal(name, slice_make(other->name, other->name_size))) return false;
    }
    return true;
}

/* `client` is NULL if the broker asks by its own right. */
static void send_topic_creation(struct dispatch *dispatch, struct create_topics_request_topics *topic, const struct access *client)
{
    struct create_topics_request request = {.topics = topic, .topics_count = 1, .timeout_ms = CREATION_TIMEOUT_MS};
    struct writer w;
    writer_init(&w, 256);
    enum err err = codec_encode(KMSG_CREATE_TOPICS_REQUEST, CREATE_TOPICS_VERSION, &request, &w);
    ASSERT(err == ERR_OK);
    struct topic_creation *creation = mem_alloc(sizeof *creation);
    creation->dispatch = dispatch;
    creation->is_for_client = client != NULL;
    creation->name_size = topic->name.n;
    memcpy(creation->name, topic->name.p, topic->name.n);
    creation->request = writer_take(&w);
    list_push_back(&dispatch->creations, &creation->node);
    dispatch->creation_count++;
    creation->forward = (struct forward){.client = client,
                                         .api_key = API_CREATE_TOPICS,
                                         .api_version = CREATE_TOPICS_VERSION,
                                         .body = buf_slice(creation->request),
                                         .timeout_ms = CREATION_TIMEOUT_MS,
                                         .done = on_created,
                                         .user = creation};
    controller_channel_forward(dispatch->controller, &creation->forward);
}

static void begin_topic_creation(struct dispatch *dispatch, struct slice name, bool is_for_letters)
{
    if (!may_begin_creation(dispatch, name)) return;
    if (dispatch->brokers_awaited_until_us == 0) dispatch->brokers_awaited_until_us = env_now_us(dispatch->env) + BROKERS_WAIT_US;
    struct create_topics_request_configs configs[CREATION_CONFIGS_MAX];
    struct create_topics_request_topics topic = {.name = name, .num_partitions = -1, .replication_factor = -1, .configs = configs};
    if (slice_equal_str(name, OFFSETS_TOPIC))
        describe_offsets_topic(dispatch, &topic);
    else if (slice_equal_str(name, TRANSACTIONS_TOPIC))
        describe_transactions_topic(dispatch, &topic);
    else if (slice_equal_str(name, SHARE_STATE_TOPIC))
        describe_share_state_topic(dispatch, &topic);
    else {
        describe_topic(dispatch->config, &topic);
        if (is_for_letters) add_creation_config(&topic, topic_config_table[TOPIC_CONFIG_ERRORS_DEADLETTERQUEUE_GROUP_ENABLE].name, "true");
        /* These letters are the only trace of their records, so they stay until somebody has dealt with them. */
        if (is_for_letters && slice_equal_str(name, DEAD_LETTER_TOPIC)) {
            add_creation_config(&topic, "cleanup.policy", "delete");
            add_creation_config(&topic, "retention.ms", "-1");
            add_creation_config(&topic, "retention.bytes", "-1");
            topic.num_partitions = 1;
        }
    }
    send_topic_creation(dispatch, &topic, NULL);
}

void topic_creation_start(struct dispatch *dispatch, struct slice name) { begin_topic_creation(dispatch, name, false); }

void topic_creation_for_queues(struct dispatch *dispatch, struct slice name) { begin_topic_creation(dispatch, name, true); }

/* Clients get half of the room, so that they cannot hold up the broker's own topics. */
struct slice topic_creation_for_client(const struct call *call, struct create_topics_request_topics *topic, int64_t pause_ms)
{
    struct dispatch *dispatch = call->dispatch;
    const struct failed_creation *failed = find_failed_creation(dispatch, topic->name);
    bool is_due = !failed || env_now_us(dispatch->env) >= failed->failed_us + pause_ms * 1000;
    if (is_due && dispatch->creation_count < CREATIONS_MAX / 2 && may_begin_creation(dispatch, topic->name))
        send_topic_creation(dispatch, topic, &call->access);
    return failed ? slice_str(failed->reason) : SLICE_NULL;
}

void dispatch_deinit(struct dispatch *dispatch)
{
    quotas_deinit(&dispatch->quotas);
    mem_free(dispatch->throttled);
    for (struct list_node *node; (node = list_first(&dispatch->creations));) {
        struct topic_creation *creation = CONTAINER_OF(node, struct topic_creation, node);
        controller_channel_cancel_forward(&creation->forward);
        creation_destroy(creation);
    }
    for (struct list_node *node; (node = list_first(&dispatch->failed_creations));) forget_failed_creation(dispatch, node);
    leader_hold_deinit(&dispatch->hold);
    mem_free(dispatch->times);
}
