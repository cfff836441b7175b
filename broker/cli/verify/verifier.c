#include "broker/cli/verify/verifier.h"

#include "broker/cli/records/java_login.h"
#include "broker/cli/records/java_settings.h"
#include "common/array.h"
#include "common/str.h"

/* The verdict depends on these, so the user's file cannot change them. */
#define FIXED_SETTINGS                                                                                                                     \
    "acks,request.required.acks,enable.idempotence,retries,delivery.timeout.ms,message.timeout.ms,linger.ms,batch.size,"                   \
    "max.in.flight.requests.per.connection,transactional.id,transaction.timeout.ms,group.id,group.instance.id,enable.auto.commit,"         \
    "auto.offset.reset,isolation.level,check.crcs"

/* Short timeouts, so that the clients soon give up on a node that hangs. */
static const char *const DEFAULT_SETTINGS[][2] = {
    {"client.id", "skiff-verify"},   {"metadata.max.age.ms", "3000"},   {"socket.timeout.ms", "10000"},    {"request.timeout.ms", "8000"},
    {"session.timeout.ms", "10000"}, {"heartbeat.interval.ms", "1000"}, {"max.poll.interval.ms", "45000"}, {"fetch.max.wait.ms", "250"},
};

/* Like a missing permission, these stay after a retry. */
static const rd_kafka_resp_err_t REFUSALS[] = {
    RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE,
    RD_KAFKA_RESP_ERR_INVALID_SESSION_TIMEOUT,
    RD_KAFKA_RESP_ERR_INVALID_TRANSACTION_TIMEOUT,
    RD_KAFKA_RESP_ERR__INVALID_ARG,
};

struct judge *verifier_lock(struct verifier *v)
{
    (void)pthread_mutex_lock(&v->mutex);
    v->judge.now_ms = verifier_now_ms();
    return &v->judge;
}

void verifier_unlock(struct verifier *v) { (void)pthread_mutex_unlock(&v->mutex); }

struct judge_totals verifier_totals(struct verifier *v)
{
    judge_settle(verifier_lock(v));
    struct judge_totals totals = v->judge.totals;
    verifier_unlock(v);
    return totals;
}

void verifier_set_phase(struct verifier *v, enum verify_phase phase)
{
    (void)verifier_lock(v);
    v->phase = phase;
    (void)pthread_cond_broadcast(&v->phase_changed);
    verifier_unlock(v);
}

void verifier_sleep(struct verifier *v, int64_t ms)
{
    (void)verifier_lock(v);
    if (v->phase != VERIFY_ENDED && ms > 0) (void)uv_cond_timedwait(&v->phase_changed, &v->mutex, (uint64_t)ms * 1000000);
    verifier_unlock(v);
}

bool verifier_check(struct verifier *v, const char *action, rd_kafka_resp_err_t error, const char *text)
{
    if (!error) return true;
    bool is_denied = error == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED || error == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED ||
                     error == RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED ||
                     error == RD_KAFKA_RESP_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    bool is_refusal = is_denied;
    for (size_t i = 0; i < ARRAY_COUNT(REFUSALS); i++) is_refusal |= error == REFUSALS[i];
    v->client_errors++;
    (void)verifier_lock(v);
    (void)snprintf(v->last_error, sizeof v->last_error, "%s: %s", action, text ? text : v->rd->err2str(error));
    size_t size = strlen(v->last_error);
    if (is_denied)
        (void)snprintf(v->last_error + size, sizeof v->last_error - size,
                       " (the user needs ACLs on the topics, groups and transactional ids with the prefix %s)", v->options.prefix);
    if (is_refusal && !*v->refusal) memcpy(v->refusal, v->last_error, sizeof v->refusal);
    verifier_unlock(v);
    return false;
}

/* ---- clients ---- */

static void on_verifier_error(rd_kafka_t *, int error, const char *reason, void *console)
{
    (void)verifier_check(((struct console *)console)->owner, "client", error, reason);
}

/* All clients share one token, and each renews it on its own thread. */
static void give_shared_token(rd_kafka_t *handle, const char *config, void *console)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    (void)pthread_mutex_lock(&mutex);
    java_login_give_token(handle, config, console);
    (void)pthread_mutex_unlock(&mutex);
}

bool verifier_configure(struct verifier *v)
{
    struct console *console = &v->console;
    for (struct pair **link = &console->settings.first; *link;) {
        if (str_list_has(SLICE_LITERAL(FIXED_SETTINGS), slice_str((*link)->key))) {
            cli_note(console->command, "the setting %s is ignored: the checks need their own value", (*link)->key);
            *link = (*link)->next;
        } else {
            link = &(*link)->next;
        }
    }
    for (size_t i = 0; i < ARRAY_COUNT(DEFAULT_SETTINGS); i++)
        pairs_default(&console->settings, DEFAULT_SETTINGS[i][0], DEFAULT_SETTINGS[i][1]);
    v->conf = v->rd->conf_new();
    if (!java_settings_apply(console, v->conf)) return false;
    (void)v->rd->conf_set(v->conf, "allow.auto.create.topics", "false", NULL, 0);
    if (!pairs_get(&console->settings, "debug", NULL)) v->rd->conf_set_log_cb(v->conf, NULL); /* it logs fatal errors at any level */
    v->rd->conf_set_opaque(v->conf, console);
    v->rd->conf_set_error_cb(v->conf, on_verifier_error);
    v->rd->conf_set_oauthbearer_token_refresh_cb(v->conf, give_shared_token);
    return true;
}

static rd_kafka_t *open_verifier_client(struct verifier *v, rd_kafka_type_t type, rd_kafka_conf_t *conf, const char *const *settings)
{
    char why[CONSOLE_ERROR_MAX] = "";
    while (*settings && v->rd->conf_set(conf, settings[0], settings[1], why, sizeof why) == RD_KAFKA_CONF_OK) settings += 2;
    rd_kafka_t *handle = *settings ? NULL : v->rd->new(type, conf, why, sizeof why);
    if (handle) {
        give_shared_token(handle, NULL, &v->console);
        return handle;
    }
    v->rd->conf_destroy(conf);
    (void)verifier_check(v, "start a client", RD_KAFKA_RESP_ERR__INVALID_ARG, why);
    verifier_sleep(v, VERIFY_POLL_MS);
    return NULL;
}

rd_kafka_t *verifier_open_producer(struct verifier *v, const char *const *settings,
                                   void (*on_delivery)(rd_kafka_t *, const rd_kafka_message_t *, void *console))
{
    rd_kafka_conf_t *conf = v->rd->conf_dup(v->conf);
    if (on_delivery) v->rd->conf_set_dr_msg_cb(conf, on_delivery);
    return open_verifier_client(v, RD_KAFKA_PRODUCER, conf, settings);
}

rd_kafka_t *verifier_open_consumer(struct verifier *v, const char *group, bool is_bulk)
{
    const char *const settings[] = {"group.id",
                                    group,
                                    "enable.auto.commit",
                                    "false",
                                    "auto.offset.reset",
                                    "earliest",
                                    "isolation.level",
                                    "read_committed",
                                    "check.crcs",
                                    "true",
                                    "queued.max.messages.kbytes",
                                    is_bulk ? "32768" : "2048",
                                    NULL};
    rd_kafka_t *consumer = open_verifier_client(v, RD_KAFKA_CONSUMER, v->rd->conf_dup(v->conf), settings);
    if (consumer) (void)v->rd->poll_set_consumer(consumer);
    return consumer;
}

/* ---- records ---- */

bool verifier_produce(struct verifier *v, rd_kafka_t *producer, enum judge_topic topic, const struct stamp *stamp, struct slice value)
{
    uint8_t key[STAMP_SIZE];
    stamp_encode(stamp, v->id + topic, value, key);
    rd_kafka_resp_err_t error =
        v->rd->producev(producer, RD_KAFKA_VTYPE_TOPIC, v->topics[topic], RD_KAFKA_VTYPE_PARTITION, stamp->partition, RD_KAFKA_VTYPE_KEY,
                        key, sizeof key, RD_KAFKA_VTYPE_VALUE, value.p, value.n, RD_KAFKA_VTYPE_MSGFLAGS, RD_KAFKA_MSG_F_COPY,
                        RD_KAFKA_VTYPE_OPAQUE, (void *)(uintptr_t)stamp->sequence, RD_KAFKA_VTYPE_END);
    return verifier_check(v, "produce", error, NULL);
}

struct judge_place verifier_place(const struct verifier *v, const rd_kafka_message_t *message)
{
    bool is_input = strcmp(v->rd->topic_name(message->rkt), v->topics[JUDGE_INPUT]) == 0;
    return (struct judge_place){is_input ? JUDGE_INPUT : JUDGE_OUTPUT, message->partition, message->offset};
}

bool verifier_decode(const struct verifier *v, const rd_kafka_message_t *message, struct stamp *stamp)
{
    return stamp_decode(slice_make(message->key, message->key_len), v->id + verifier_place(v, message).topic,
                        slice_make(message->payload, message->len), stamp) &&
           stamp->partition == message->partition;
}

rd_kafka_message_t *verifier_poll(struct verifier *v, rd_kafka_t *consumer)
{
    rd_kafka_message_t *message = v->rd->consumer_poll(consumer, VERIFY_POLL_MS);
    if (!message) return NULL;
    const char *text = v->rd->message_errstr(message);
    bool is_ours = message->rkt && message->partition >= 0 && message->partition < v->options.partitions;
    if (verifier_check(v, "consume", message->err, text) && is_ours) return message;
    if (is_ours && message->err == RD_KAFKA_RESP_ERR__BAD_MSG && strstr(text, "CRC")) {
        judge_read(verifier_lock(v), &(struct judge_record){.place = verifier_place(v, message)});
        verifier_unlock(v);
    }
    v->rd->message_destroy(message);
    return NULL;
}

bool verifier_is_stalled(struct verifier *v, enum judge_stage stage, int64_t opened_ms)
{
    if (verifier_now_ms() - opened_ms < VERIFY_STALL_MS) return false;
    int64_t pause_ms = verifier_lock(v)->totals.pauses[stage].current_ms;
    verifier_unlock(v);
    return pause_ms >= VERIFY_STALL_MS;
}

int64_t verifier_log_start(struct verifier *v, rd_kafka_t *consumer, struct judge_place place)
{
    while (v->phase != VERIFY_ENDED) {
        int64_t start = -1, end = -1;
        rd_kafka_resp_err_t error =
            v->rd->query_watermark_offsets(consumer, v->topics[place.topic], place.partition, &start, &end, VERIFY_REQUEST_MS);
        if (verifier_check(v, "list offsets", error, NULL) && start >= 0) return start;
        verifier_sleep(v, VERIFY_POLL_MS);
    }
    return INT64_MAX;
}

rd_kafka_topic_partition_list_t *verifier_partitions(const struct verifier *v, enum judge_topic first, enum judge_topic last)
{
    rd_kafka_topic_partition_list_t *list = v->rd->topic_partition_list_new(0);
    for (enum judge_topic topic = first; topic <= last; topic++)
        for (int32_t i = 0; i < v->options.partitions; i++)
            v->rd->topic_partition_list_add(list, v->topics[topic], i)->offset = RD_KAFKA_OFFSET_BEGINNING;
    return list;
}
