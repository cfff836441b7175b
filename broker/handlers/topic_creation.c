#include "broker/handlers/topic_creation.h"

#include "broker/groups/txn_coordinator.h"
#include "broker/queues/state_coordinator.h"
#include "common/checked.h"
#include "common/config/topic_config.h"
#include "controller/metadata/cordon.h"

#define CREATE_TOPICS_VERSION 5       /* in this version -1 partitions or replicas ask for the cluster's default */
#define BROKERS_WAIT_US       5000000 /* see count_nodes() */
#define CREATIONS_MAX         1000    /* at once; clients that ask for another topic get "unknown" until some are done */
#define CREATION_CONFIGS_MAX  5
#define CREATION_TIMEOUT_MS   10000

struct topic_creation {
    struct list_node node; /* dispatch->creations */
    struct dispatch *dispatch;
    struct forward forward;
    struct buf *request;
    size_t name_size;
    char name[TOPIC_NAME_MAX];
};

static void creation_destroy(struct topic_creation *creation)
{
    list_remove(&creation->node);
    creation->dispatch->creation_count--;
    buf_unref(creation->request);
    mem_free(creation);
}

static void on_created(struct forward *forward, enum kafka_error error, struct buf *frame, struct slice body, int64_t now_us)
{
    struct topic_creation *creation = forward->user;
    struct create_topics_response response;
    struct arena arena;
    (void)frame;
    arena_init(&arena, codec_decode_budget(body.n));
    if (!error && !codec_decode_exact(KMSG_CREATE_TOPICS_RESPONSE, CREATE_TOPICS_VERSION, body, &arena, &response) &&
        response.topics_count == 1)
        error = (enum kafka_error)response.topics[0].error_code;
    if (error && error != KAFKA_TOPIC_ALREADY_EXISTS)
        log_line_limited(env_logger(creation->dispatch->env), &creation->dispatch->creation_log, now_us, "topics that could not be created",
                         "handlers", "topic %.*s was asked for and could not be created: %s", (int)creation->name_size, creation->name,
                         kafka_error_name((int16_t)error));
    arena_deinit(&arena);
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

static struct buf *encode_request(const struct dispatch *dispatch, struct slice name, bool is_for_letters)
{
    struct create_topics_request_configs configs[CREATION_CONFIGS_MAX];
    struct create_topics_request_topics topic = {.name = name, .num_partitions = -1, .replication_factor = -1, .configs = configs};
    struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = CREATION_TIMEOUT_MS};
    struct writer w;
    if (slice_equal_str(name, OFFSETS_TOPIC))
        describe_offsets_topic(dispatch, &topic);
    else if (slice_equal_str(name, TRANSACTIONS_TOPIC))
        describe_transactions_topic(dispatch, &topic);
    else if (slice_equal_str(name, SHARE_STATE_TOPIC))
        describe_share_state_topic(dispatch, &topic);
    else {
        describe_topic(dispatch->config, &topic);
        if (is_for_letters) add_creation_config(&topic, topic_config_table[TOPIC_CONFIG_ERRORS_DEADLETTERQUEUE_GROUP_ENABLE].name, "true");
    }
    writer_init(&w, 256);
    enum err err = codec_encode(KMSG_CREATE_TOPICS_REQUEST, CREATE_TOPICS_VERSION, &request, &w);
    ASSERT(err == ERR_OK);
    return writer_take(&w);
}

static void begin_topic_creation(struct dispatch *dispatch, struct slice name, bool is_for_letters)
{
    ASSERT(name.n <= TOPIC_NAME_MAX);
    if (dispatch->creation_count >= CREATIONS_MAX || dispatch->is_stopping) return;
    LIST_FOR_EACH (&dispatch->creations, node) {
        const struct topic_creation *other = CONTAINER_OF(node, struct topic_creation, node);
        if (slice_equal(name, slice_make(other->name, other->name_size))) return;
    }
    if (dispatch->brokers_awaited_until_us == 0) dispatch->brokers_awaited_until_us = env_now_us(dispatch->env) + BROKERS_WAIT_US;
    struct topic_creation *creation = mem_alloc(sizeof *creation);
    creation->dispatch = dispatch;
    creation->name_size = name.n;
    memcpy(creation->name, name.p, name.n);
    creation->request = encode_request(dispatch, name, is_for_letters);
    list_push_back(&dispatch->creations, &creation->node);
    dispatch->creation_count++;
    creation->forward = (struct forward){.api_key = API_CREATE_TOPICS,
                                         .api_version = CREATE_TOPICS_VERSION,
                                         .body = buf_slice(creation->request),
                                         .timeout_ms = CREATION_TIMEOUT_MS,
                                         .done = on_created,
                                         .user = creation};
    controller_channel_forward(dispatch->controller, &creation->forward);
}

void topic_creation_start(struct dispatch *dispatch, struct slice name) { begin_topic_creation(dispatch, name, false); }

void topic_creation_for_queues(struct dispatch *dispatch, struct slice name) { begin_topic_creation(dispatch, name, true); }

void dispatch_deinit(struct dispatch *dispatch)
{
    quotas_deinit(&dispatch->quotas);
    mem_free(dispatch->throttled);
    for (struct list_node *node; (node = list_first(&dispatch->creations));) {
        struct topic_creation *creation = CONTAINER_OF(node, struct topic_creation, node);
        controller_channel_cancel_forward(&creation->forward);
        creation_destroy(creation);
    }
    leader_hold_deinit(&dispatch->hold);
    mem_free(dispatch->times);
}
