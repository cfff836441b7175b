#include "broker/cli/records/sender.h"

#include "broker/cli/offline/value_type.h"
#include "common/array.h"
#include "common/mem.h"
#include "common/str.h"
#include "gen/kmsg.h"

#define FAILURES_TOLD_MAX        10
#define LAST_FLUSH_US            3000000
#define CREATION_WAIT_MS         2000
#define CREATION_PAUSE_MS        20
#define JAVA_BATCH_BYTES         16384
#define RDKAFKA_BATCH_BYTES      1000000
#define LIMIT_WAIT_MS            2000
#define RECORD_OVERHEAD          8
#define IDEMPOTENT_IN_FLIGHT     5

static const struct send_failure {
    rd_kafka_resp_err_t err;
    bool is_hopeless;
    const char *cure;
} SEND_FAILURES[] = {
    {RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE, false,
     "raise max.request.size (a client setting) and the topic's max.message.bytes; for small records, lower batch.size"},
    {RD_KAFKA_RESP_ERR_INVALID_RECORD, false,
     "a compacted topic needs keys, one with schema.check needs skiff produce --encode, and timestamps must be near the broker's clock"},
    {RD_KAFKA_RESP_ERR_INVALID_TIMESTAMP, false,
     "a timestamp in its batch is beyond the topic's message.timestamp.before.max.ms or message.timestamp.after.max.ms"},
    {RD_KAFKA_RESP_ERR_NOT_ENOUGH_REPLICAS, false,
     "too few replicas can store it; skiff doctor says if brokers are down or disks are full"},
    {RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED, false, "this user needs Write on the topic: skiff acl add --producer"},
    {RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED, false, "this user needs Write on the topic: skiff acl add --producer"},
    {RD_KAFKA_RESP_ERR_POLICY_VIOLATION, false,
     "a topic is read-only while a link copies it here or moves it away, so write to the other cluster; skiff link list shows the links"},
    {RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART, true, "create it with skiff topic create"},
    {RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC, true, "create it with skiff topic create"},
    {RD_KAFKA_RESP_ERR_TOPIC_EXCEPTION, true, "a name has only a-z, A-Z, 0-9, '.', '_' and '-', and internal topics take no records"},
    {RD_KAFKA_RESP_ERR__MSG_TIMED_OUT, true, "no broker confirmed it within delivery.timeout.ms; skiff doctor looks for the cause"},
    {RD_KAFKA_RESP_ERR__PURGE_QUEUE, true, "the command exited before a broker took it"},
    {RD_KAFKA_RESP_ERR__PURGE_INFLIGHT, true, "the command exited before the broker answered, so it may be written"},
};

static bool has_replica_of_topic(struct client *client, int32_t node, const char *name)
{
    struct metadata_response_topics *topic;
    (void)admin_describe_topic(client, node, slice_str(name), &topic);
    for (int32_t p = 0; topic && p < topic->partitions_count; p++)
        for (int32_t r = 0; r < topic->partitions[p].replica_nodes_count; r++)
            if (topic->partitions[p].replica_nodes[r] == node) return true;
    return false;
}

/* The protocol has no error for a full disk. NULL: no broker tells this user about its disks. */
static const char *explain_lacking_replicas(struct console *console, const char *topic)
{
    struct client *client = client_create_unconnected(LIMIT_WAIT_MS);
    const char *text = NULL;
    size_t count = 0;
    const struct client_node *nodes =
        client_connect(client, console->bootstrap.addresses, CLIENT_BROKERS) ? client_nodes(client, &count) : NULL;
    for (size_t i = 0; i < count; i++) {
        struct api_versions_response *facts;
        (void)admin_node_facts(client, nodes[i].id, &facts);
        if (facts && facts->skiff_clock_ms > 0 && !text)
            text = "start the missing brokers, or ask skiff doctor why replicas are not in sync";
        if (facts && facts->skiff_full_log_dirs_count > 0 && has_replica_of_topic(client, nodes[i].id, topic))
            text = CONSOLE_TEXT(console, "the disk of node %d is full; skiff doctor says how to free space", nodes[i].id);
    }
    client_destroy(client);
    return text;
}

static void tell_send_failure(struct sender *sender, int64_t number, rd_kafka_resp_err_t err)
{
    rd_kafka_resp_err_t fatal = sender->console->rd.fatal_error(sender->handle, (char[CONSOLE_ERROR_MAX]){0}, CONSOLE_ERROR_MAX);
    if (fatal && (err == RD_KAFKA_RESP_ERR__FATAL || err == RD_KAFKA_RESP_ERR__PURGE_QUEUE)) err = fatal; /* it purges the queue */
    struct send_failure failure = {.cure = "skiff doctor looks for the cause"};
    for (size_t i = 0; i < ARRAY_COUNT(SEND_FAILURES); i++)
        if (SEND_FAILURES[i].err == err) failure = SEND_FAILURES[i];
    sender->is_hopeless |= failure.is_hopeless;
    sender->failed++;
    bool is_consequence = sender->copy && err == RD_KAFKA_RESP_ERR__GAPLESS_GUARANTEE;
    if (is_consequence || ++sender->told > (sender->copy ? 1 : FAILURES_TOLD_MAX)) return;
    const char *cause = err == RD_KAFKA_RESP_ERR_NOT_ENOUGH_REPLICAS ? explain_lacking_replicas(sender->console, sender->topic) : NULL;
    if (err == RD_KAFKA_RESP_ERR_INVALID_RECORD && sender->explain_invalid) cause = sender->explain_invalid(sender);
    if (cause) failure.cure = cause;
    cli_note(sender->console->command, "%s %lld for topic %s has failed (%s): %s", sender->unit, (long long)number, sender->topic,
             sender->console->rd.err2str(err), failure.cure);
}

static void settle_record(struct sender *sender, const rd_kafka_message_t *message, bool may_be_written)
{
    struct ticket *ticket = message->_private;
    if (message->err)
        tell_send_failure(sender, ticket->number, message->err);
    else
        progress_update(sender->progress, ++sender->written, 0);
    if (sender->copy)
        copy_progress_settle(sender->copy, ticket->place, !message->err ? COPY_WRITTEN : may_be_written ? COPY_UNANSWERED : COPY_FAILED);
    if (sender->on_outcome) sender->on_outcome(sender, ticket, message);
    mem_free(ticket);
}

static void on_record_outcome(rd_kafka_t *, const rd_kafka_message_t *message, void *user)
{
    const struct console *console = user;
    settle_record(console->owner, message, console->rd.message_status(message) != RD_KAFKA_MSG_STATUS_NOT_PERSISTED);
}

/* The Java client moves on after batch.size bytes (KIP-794), so a few typed lines keep their order. librdkafka would move on by time. */
static int32_t choose_record_partition(const rd_kafka_topic_t *topic, const void *key, size_t size, int32_t count, void *user, void *ticket)
{
    struct sender *sender = user;
    const struct rdkafka *rd = &sender->console->rd;
    if (key && !sender->ignores_keys) return partitioner_choose(sender->partitioner, slice_make(key, size), count);
    /* At the start partitions become available one by one, which must not split a run. */
    uint64_t run = ((const struct ticket *)ticket)->run, last = sender->last_choice;
    if (last && last >> 32 == run) return (int32_t)(((uint32_t)last - 1) % (uint32_t)count);
    int32_t partition = (int32_t)(run % (uint32_t)count);
    for (int32_t tried = 0; tried < count && !rd->topic_partition_available(topic, partition); tried++) partition = (partition + 1) % count;
    sender->last_choice = run << 32 | (uint32_t)(partition + 1);
    return partition;
}

static bool choose_partitioner(struct sender *sender)
{
    struct pairs *settings = &sender->console->settings;
    const char *name = java_simple_name(pairs_get(settings, "partitioner.class", ""));
    bool is_round_robin = strcmp(name, "RoundRobinPartitioner") == 0, is_uniform = strcmp(name, "UniformStickyPartitioner") == 0;
    sender->ignores_keys = is_round_robin || is_uniform || pairs_flag(settings, "partitioner.ignore.keys", false);
    sender->run_bytes_max = is_round_robin ? 0 : pairs_number(settings, "batch.size", JAVA_BATCH_BYTES);
    sender->run = console_random();
    pairs_default(settings, "sticky.partitioning.linger.ms", "0"); /* otherwise the partitioner is not asked about records without a key */
    if (is_round_robin || is_uniform || !*name || strcmp(name, "DefaultPartitioner") == 0) return true;
    cli_note(sender->console->command, "the partitioner %s is not built in, and Java classes cannot be loaded; nothing was sent", name);
    return false;
}

static void set_java_producer_defaults(struct pairs *settings)
{
    bool can_be_idempotent = pairs_number(settings, "acks", pairs_number(settings, "request.required.acks", -1)) == -1 &&
                             pairs_number(settings, "retries", 1) > 0 &&
                             pairs_number(settings, "max.in.flight.requests.per.connection", 1) <= IDEMPOTENT_IN_FLIGHT;
    if (pairs_get(settings, "partition.assignment.strategy", NULL))
        pairs_set(settings, "partition.assignment.strategy", "range"); /* unused */
    pairs_default(settings, "enable.idempotence", can_be_idempotent ? "true" : "false");
    if (!pairs_get(settings, "message.max.bytes", NULL)) pairs_default(settings, "max.request.size", "1048576");
    /* A transaction's records have its timeout: librdkafka refuses a longer one. */
    if (!pairs_get(settings, "message.timeout.ms", NULL) && !pairs_get(settings, "transactional.id", NULL))
        pairs_default(settings, "delivery.timeout.ms", "120000");
    if (!pairs_get(settings, "queue.buffering.max.kbytes", NULL)) pairs_default(settings, "buffer.memory", "33554432");
}

/* Otherwise librdkafka goes on behind a batch that has failed. It would log the stop in its own words, at any log level. */
static void stop_at_first_failure(const struct sender *sender, rd_kafka_conf_t *conf)
{
    struct pairs *settings = &sender->console->settings;
    if (pairs_flag(settings, "enable.idempotence", false)) pairs_default(settings, "enable.gapless.guarantee", "true");
    if (pairs_number(settings, "log_level", 1) == 0) sender->console->rd.conf_set_log_cb(conf, NULL);
}

/* The Java client splits a batch that is too large for the topic; librdkafka fails all its records. Without an answer nothing changes. */
static void fit_batches_to_topic(const struct sender *sender)
{
    struct pairs *settings = &sender->console->settings;
    struct client *client = client_create_unconnected(LIMIT_WAIT_MS);
    struct slice value = SLICE_NULL;
    int64_t limit = 0;
    if (client_connect(client, sender->console->bootstrap.addresses, CLIENT_BROKERS))
        (void)admin_read_setting(client, client_any_node(client), CONFIG_RESOURCE_TOPIC, slice_str(sender->topic), "max.message.bytes",
                                 &value);
    if (str_parse_i64(value, &limit) && limit > 0 && limit < pairs_number(settings, "batch.size", RDKAFKA_BATCH_BYTES))
        pairs_set(settings, "batch.size", CONSOLE_TEXT(sender->console, "%lld", (long long)limit));
    client_destroy(client);
}

/* The first question makes the broker create a missing topic. librdkafka would ask again only after a second. */
static void await_topic_creation(struct sender *sender)
{
    const struct rdkafka *rd = &sender->console->rd;
    for (int waited_ms = 0; waited_ms < CREATION_WAIT_MS; waited_ms += CREATION_PAUSE_MS) {
        const rd_kafka_metadata_t *metadata = NULL;
        if (console_signal() || rd->metadata(sender->handle, 0, sender->topic_handle, &metadata, CREATION_WAIT_MS)) return;
        bool is_missing = metadata->topic_cnt == 1 && metadata->topics[0].err == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART;
        rd->metadata_destroy(metadata);
        if (!is_missing) return;
        sender_poll(sender, CREATION_PAUSE_MS);
    }
    cli_note(sender->console->command, "topic %s is not there; waiting for it (skiff topic create)", sender->topic);
}

bool sender_open(struct sender *sender)
{
    struct console *console = sender->console;
    const struct rdkafka *rd = &console->rd;
    if (!sender->is_transactional && pairs_get(&console->settings, "transactional.id", NULL)) {
        cli_note(console->command,
                 "this command begins no transactions: leave out transactional.id, or take producer-perf-test; nothing was sent");
        return false;
    }
    set_java_producer_defaults(&console->settings);
    if (!choose_partitioner(sender) || !console_connect(console, true)) return false;
    fit_batches_to_topic(sender);
    rd_kafka_conf_t *conf = rd->conf_new();
    rd_kafka_topic_conf_t *topic_conf = rd->topic_conf_new();
    if (!pairs_get(&console->settings, "partitioner", NULL)) rd->topic_conf_set_partitioner_cb(topic_conf, choose_record_partition);
    rd->topic_conf_set_opaque(topic_conf, sender);
    rd->conf_set_default_topic_conf(conf, topic_conf);
    rd->conf_set_dr_msg_cb(conf, on_record_outcome);
    if (sender->copy) stop_at_first_failure(sender, conf);
    console->owner = sender;
    sender->handle = console_open(console, RD_KAFKA_PRODUCER, conf);
    if (!sender->handle) return false;
    sender->topic_handle = rd->topic_new(sender->handle, sender->topic, NULL);
    if (sender->topic_handle) {
        await_topic_creation(sender);
        return true;
    }
    cli_note(console->command, "cannot send to topic %s: %s", sender->topic, rd->err2str(rd->last_error()));
    rd->destroy(sender->handle);
    return false;
}

void sender_poll(struct sender *sender, int timeout_ms) { (void)sender->console->rd.poll(sender->handle, timeout_ms); }
static bool is_worth_waiting(const struct sender *sender)
{
    return !console_signal() && !sender->is_hopeless && !sender->console->is_broken;
}
bool sender_may_go_on(const struct sender *sender) { return is_worth_waiting(sender) && !(sender->copy && sender->failed); }
static int64_t pending_records(const struct sender *sender) { return sender->sent - sender->written - sender->failed; }

static struct ticket *issue_ticket(struct sender *sender, size_t bytes)
{
    struct ticket *ticket = mem_alloc(sizeof *ticket);
    *ticket = (struct ticket){.number = ++sender->sent + sender->skipped, .sent_us = console_now_us(), .run = sender->run};
    if (sender->copy) ticket->place = copy_progress_send(sender->copy);
    sender->run_bytes += (int64_t)bytes + RECORD_OVERHEAD;
    if (sender->run_bytes >= sender->run_bytes_max) {
        sender->run++;
        sender->run_bytes = 0;
    }
    return ticket;
}

void sender_send(struct sender *sender, struct outgoing_record record)
{
    const struct rdkafka *rd = &sender->console->rd;
    struct ticket *ticket = issue_ticket(sender, record.key.n + record.value.n);
    int32_t partition = record.has_partition ? record.partition : RD_KAFKA_PARTITION_UA;
    rd_kafka_resp_err_t err;
    for (;;) {
        err = rd->producev(sender->handle, RD_KAFKA_VTYPE_RKT, sender->topic_handle, RD_KAFKA_VTYPE_MSGFLAGS, RD_KAFKA_MSG_F_COPY,
                           RD_KAFKA_VTYPE_KEY, record.key.p, record.key.n, RD_KAFKA_VTYPE_VALUE, record.value.p, record.value.n,
                           RD_KAFKA_VTYPE_HEADERS, record.headers, RD_KAFKA_VTYPE_PARTITION, partition, RD_KAFKA_VTYPE_TIMESTAMP,
                           record.timestamp, RD_KAFKA_VTYPE_OPAQUE, ticket, RD_KAFKA_VTYPE_END);
        /* A record that does not fit into the empty buffer never will. */
        if (err != RD_KAFKA_RESP_ERR__QUEUE_FULL || pending_records(sender) == 1 || !sender_may_go_on(sender)) break;
        sender_poll(sender, CONSOLE_POLL_MS);
    }
    if (err && record.headers) rd->headers_destroy(record.headers);
    rd_kafka_message_t refused = {.err = err, ._private = ticket};
    if (err) settle_record(sender, &refused, false);
    sender_poll(sender, 0);
}

void sender_flush(struct sender *sender)
{
    const struct rdkafka *rd = &sender->console->rd;
    for (int64_t deadline_us = console_now_us() + LAST_FLUSH_US; pending_records(sender) > 0;) {
        if (is_worth_waiting(sender)) deadline_us = console_now_us() + LAST_FLUSH_US;
        if (console_now_us() > deadline_us)
            (void)rd->purge(sender->handle, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT | RD_KAFKA_PURGE_F_NON_BLOCKING);
        (void)rd->flush(sender->handle, CONSOLE_POLL_MS);
    }
}

bool sender_finish(struct sender *sender)
{
    if (!sender->progress) sender->progress = progress_begin("waiting for the brokers of %s", sender->topic);
    sender_flush(sender);
    progress_end(sender->progress);
    sender->progress = NULL;
    if (sender->failed && !sender->copy)
        cli_note(sender->console->command, "%lld of %lld %ss have failed%s", (long long)sender->failed, (long long)sender->sent,
                 sender->unit, sender->is_hopeless ? ", and no further one was tried" : "");
    return !sender->failed && !sender->console->is_broken;
}

void sender_close(struct sender *sender)
{
    sender->console->rd.topic_destroy(sender->topic_handle);
    sender->console->rd.destroy(sender->handle);
}
