#include "broker/cli/verify/own_topics.h"

#include "common/checked.h"

#define DEFAULT_REPLICAS  3
#define CREATE_TIMEOUT_MS 30000
#define DELETE_TIMEOUT_MS 5000

struct topic_admin {
    struct verifier *v;
    rd_kafka_t *handle;
    rd_kafka_queue_t *queue;
    rd_kafka_AdminOptions_t *options;
};

static bool with_topic_admin(struct verifier *v, int timeout_ms, bool (*act)(const struct topic_admin *admin))
{
    struct topic_admin admin = {.v = v, .handle = verifier_open_producer(v, (const char *const[]){NULL}, NULL)};
    if (!admin.handle) return false;
    admin.queue = v->rd->queue_new(admin.handle);
    admin.options = v->rd->AdminOptions_new(admin.handle, RD_KAFKA_ADMIN_OP_ANY);
    (void)v->rd->AdminOptions_set_request_timeout(admin.options, timeout_ms, NULL, 0);
    bool is_done = act(&admin);
    v->rd->AdminOptions_destroy(admin.options);
    v->rd->queue_destroy(admin.queue);
    v->rd->destroy(admin.handle);
    return is_done;
}

/* `done_before` is the error for a request that was carried out and then repeated, as after a change of the controller. Nobody else can
 * have caused it, because the names are random. */
static bool await_topic_results(const struct topic_admin *admin, const char *action, rd_kafka_resp_err_t done_before,
                                const rd_kafka_topic_result_t **(*results_of)(const rd_kafka_event_t *, size_t *))
{
    const struct rdkafka *rd = admin->v->rd;
    size_t count = 0;
    rd_kafka_event_t *event = rd->queue_poll(admin->queue, -1);
    bool is_good = verifier_check(admin->v, action, rd->event_error(event), rd->event_error_string(event));
    const rd_kafka_topic_result_t **results = is_good ? results_of(event, &count) : NULL;
    for (size_t i = 0; i < count && is_good; i++) {
        rd_kafka_resp_err_t error = rd->topic_result_error(results[i]);
        is_good = error == done_before || verifier_check(admin->v, action, error, rd->topic_result_error_string(results[i]));
    }
    rd->event_destroy(event);
    return is_good;
}

static bool create_own_topics(const struct topic_admin *admin)
{
    struct verifier *v = admin->v;
    struct verify_options *options = &v->options;
    const struct rd_kafka_metadata *metadata = NULL;
    rd_kafka_NewTopic_t *topics[JUDGE_TOPICS];
    if (!verifier_check(v, "reach the advertised brokers", v->rd->metadata(admin->handle, false, NULL, &metadata, VERIFY_REQUEST_MS), NULL))
        return false;
    if (!options->replication_factor) options->replication_factor = min_i64(DEFAULT_REPLICAS, metadata->broker_cnt);
    v->rd->metadata_destroy(metadata);
    for (size_t i = 0; i < JUDGE_TOPICS; i++) {
        topics[i] = v->rd->NewTopic_new(v->topics[i], (int)options->partitions, (int)options->replication_factor, NULL, 0);
        for (const struct pair *pair = options->topic_config.first; pair; pair = pair->next)
            (void)v->rd->NewTopic_set_config(topics[i], pair->key, pair->value);
    }
    v->rd->CreateTopics(admin->handle, topics, JUDGE_TOPICS, admin->options, admin->queue);
    for (size_t i = 0; i < JUDGE_TOPICS; i++) v->rd->NewTopic_destroy(topics[i]);
    return await_topic_results(admin, "create topics", RD_KAFKA_RESP_ERR_TOPIC_ALREADY_EXISTS, v->rd->CreateTopics_result_topics);
}

static void delete_own_group(const struct topic_admin *admin, const char *name)
{
    const struct rdkafka *rd = admin->v->rd;
    rd_kafka_DeleteGroup_t *group = rd->DeleteGroup_new(name);
    rd->DeleteGroups(admin->handle, &group, 1, admin->options, admin->queue);
    rd->DeleteGroup_destroy(group);
    rd->event_destroy(rd->queue_poll(admin->queue, -1));
}

static bool delete_own_topics(const struct topic_admin *admin)
{
    const struct verifier *v = admin->v;
    rd_kafka_DeleteTopic_t *topics[JUDGE_TOPICS];
    for (size_t i = 0; i < JUDGE_TOPICS; i++) topics[i] = v->rd->DeleteTopic_new(v->topics[i]);
    v->rd->DeleteTopics(admin->handle, topics, JUDGE_TOPICS, admin->options, admin->queue);
    for (size_t i = 0; i < JUDGE_TOPICS; i++) v->rd->DeleteTopic_destroy(topics[i]);
    if (!await_topic_results(admin, "delete topics", RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART, v->rd->DeleteTopics_result_topics))
        return false;
    delete_own_group(admin, v->group);
    delete_own_group(admin, v->pipeline);
    return true;
}

bool own_topics_create(struct verifier *v) { return with_topic_admin(v, CREATE_TIMEOUT_MS, create_own_topics); }
bool own_topics_delete(struct verifier *v) { return with_topic_admin(v, DELETE_TIMEOUT_MS, delete_own_topics); }
