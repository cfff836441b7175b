/* txn-client bank|copy BOOTSTRAP RUN [PHASE]: the transactional clients of bank.sh, with librdkafka.
 *
 * bank writes transfers to `ledger`: a debit and a credit in different partitions, as "RUN.NUMBER AMOUNT". copy consumes `ledger` and
 * writes each record to the same partition of `statement`. Both abort every fourth transaction, and print "committed|aborted RUN.NUMBER".
 *
 * With PHASE (written, offsets, committing, committed) the process kills itself there in its third transaction. SIGTERM ends it after the
 * current one. Exit status 3: it was fenced. With TXN_CLIENT_PATIENCE_MS it gives a silent broker up after that time. */
#include <librdkafka/rdkafka.h>

#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define PARTITIONS 3
#define WAIT_MS    60000
#define PACE_MS    10
#define COPIES_MAX 50 /* in one transaction */

static const char *bootstrap, *run, *patience_ms, *last_phase = "";
static int number;
static rd_kafka_t *producer, *consumer;
static volatile sig_atomic_t is_stopping;

static void on_term(int signal_number) { is_stopping = signal_number; }

static _Noreturn void fail(const char *what)
{
    char reason[512] = "";
    bool is_fenced = producer && rd_kafka_fatal_error(producer, reason, sizeof reason) == RD_KAFKA_RESP_ERR__FENCED;
    (void)fprintf(stderr, "%s.%d: %s %s\n", run, number, what, reason);
    _Exit(is_fenced ? 3 : 1);
}

static void require(rd_kafka_error_t *error)
{
    if (error) fail(rd_kafka_error_string(error));
}

/* False: the transaction must be aborted. */
static bool succeeds(rd_kafka_error_t *error)
{
    if (!error) return true;
    if (!rd_kafka_error_txn_requires_abort(error)) require(error);
    rd_kafka_error_destroy(error);
    return false;
}

/* Drops what is not delivered yet. Else the kernel would deliver an old EndTxn when the network is back, and before version 2 of
 * transactions (KIP-890) no broker can tell that it is not meant for the current one. */
static int reset_connection(int fd, void *)
{
    const struct linger at_once = {.l_onoff = 1};
    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
    return close(fd);
}

static rd_kafka_t *open_client(rd_kafka_type_t type, const char *role)
{
    const char *const shared[][2] = {{"bootstrap.servers", bootstrap}, {"reconnect.backoff.max.ms", "200"}, {"log_level", "2"}};
    const char *const own[][5][2] = {
        [RD_KAFKA_PRODUCER] = {{"transactional.id", role},
                               {"linger.ms", "0"},
                               {"retry.backoff.ms", "20"},
                               {"connections.max.idle.ms", "20000"}, /* docs/use/transactions.md says why */
                               {"socket.nagle.disable", "true"}},
        [RD_KAFKA_CONSUMER] = {{"group.id", role},
                               {"enable.auto.commit", "false"},
                               {"auto.offset.reset", "earliest"},
                               {"fetch.wait.max.ms", "20"}},
    };
    char reason[512];
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    for (size_t i = 0; i < sizeof shared / sizeof *shared; i++)
        if (rd_kafka_conf_set(conf, shared[i][0], shared[i][1], reason, sizeof reason)) fail(reason);
    for (size_t i = 0; i < sizeof *own / sizeof **own && own[type][i][0]; i++)
        if (rd_kafka_conf_set(conf, own[type][i][0], own[type][i][1], reason, sizeof reason)) fail(reason);
    const char *const timers[] = {"socket.timeout.ms", "socket.connection.setup.timeout.ms", "topic.metadata.refresh.interval.ms"};
    for (size_t i = 0; patience_ms && i < sizeof timers / sizeof *timers; i++)
        if (rd_kafka_conf_set(conf, timers[i], patience_ms, reason, sizeof reason)) fail(reason);
    if (patience_ms) rd_kafka_conf_set_closesocket_cb(conf, reset_connection);
    rd_kafka_t *client = rd_kafka_new(type, conf, reason, sizeof reason);
    if (!client) fail(reason);
    return client;
}

static bool is_last_phase(const char *phase) { return number >= 3 && strcmp(phase, last_phase) == 0; }

static void reach_phase(const char *phase)
{
    if (is_last_phase(phase)) (void)raise(SIGKILL);
}

static bool write_record(const char *topic, int32_t partition, void *value, size_t size)
{
    const rd_kafka_vu_t fields[] = {{RD_KAFKA_VTYPE_TOPIC, {.cstr = topic}},
                                    {RD_KAFKA_VTYPE_PARTITION, {.i32 = partition}},
                                    {RD_KAFKA_VTYPE_VALUE, {.mem = {value, size}}},
                                    {RD_KAFKA_VTYPE_MSGFLAGS, {.i = RD_KAFKA_MSG_F_COPY}}};
    rd_kafka_error_t *error = rd_kafka_produceva(producer, fields, sizeof fields / sizeof *fields);
    if (!error) return true;
    rd_kafka_error_destroy(error);
    return false;
}

/* Records that are still queued would be dropped by an abort, and never test the broker. */
static bool flush_records(void)
{
    bool is_flushed = rd_kafka_flush(producer, WAIT_MS) == RD_KAFKA_RESP_ERR_NO_ERROR;
    reach_phase("written");
    return is_flushed;
}

static bool transfer(void)
{
    (void)rd_kafka_poll(producer, PACE_MS);
    for (int side = 0; side < 2; side++) {
        char text[128];
        int size = snprintf(text, sizeof text, "%.64s.%d %d", run, number, side ? number : -number);
        if (!write_record("ledger", (number + side) % PARTITIONS, text, (size_t)size)) return false;
    }
    return flush_records();
}

static void rewind_to_committed(void)
{
    rd_kafka_topic_partition_list_t *all = rd_kafka_topic_partition_list_new(PARTITIONS);
    rd_kafka_topic_partition_list_add_range(all, "ledger", 0, PARTITIONS - 1);
    if (rd_kafka_assign(consumer, NULL) || rd_kafka_assign(consumer, all)) fail("the partitions cannot be assigned");
    rd_kafka_topic_partition_list_destroy(all);
}

static bool copy_record(const rd_kafka_message_t *message, rd_kafka_topic_partition_list_t *offsets)
{
    rd_kafka_topic_partition_t *at = rd_kafka_topic_partition_list_find(offsets, "ledger", message->partition);
    if (!at) at = rd_kafka_topic_partition_list_add(offsets, "ledger", message->partition);
    at->offset = message->offset + 1;
    return write_record("statement", message->partition, message->payload, message->len);
}

static bool copy_some(void)
{
    rd_kafka_topic_partition_list_t *offsets = rd_kafka_topic_partition_list_new(PARTITIONS);
    rd_kafka_consumer_group_metadata_t *group = rd_kafka_consumer_group_metadata(consumer);
    bool is_sound = true;
    for (int count = 0; is_sound && count < COPIES_MAX && !is_stopping;) {
        rd_kafka_message_t *message = rd_kafka_consumer_poll(consumer, count > 0 ? 0 : 100);
        if (!message && count > 0) break;
        if (!message) continue;
        /* After NOT_COORDINATOR to its OffsetFetch librdkafka stands still until it is assigned again, which follows the abort. */
        if (message->err) (void)fprintf(stderr, "%s.%d: %s\n", run, number, rd_kafka_message_errstr(message));
        is_sound = !message->err && copy_record(message, offsets);
        count++;
        rd_kafka_message_destroy(message);
    }
    is_sound = is_sound && flush_records() && succeeds(rd_kafka_send_offsets_to_transaction(producer, offsets, group, WAIT_MS));
    reach_phase("offsets");
    rd_kafka_consumer_group_metadata_destroy(group);
    rd_kafka_topic_partition_list_destroy(offsets);
    return is_sound;
}

static bool commit(void)
{
    rd_kafka_error_t *error = rd_kafka_commit_transaction(producer, is_last_phase("committing") ? 1 : WAIT_MS);
    reach_phase("committing");
    if (!succeeds(error)) return false;
    reach_phase("committed");
    return true;
}

int main(int argc, char **argv)
{
    if (argc < 4) {
        (void)fputs("usage: txn-client bank|copy BOOTSTRAP RUN [PHASE]\n", stderr);
        return 2;
    }
    bootstrap = argv[2];
    run = argv[3];
    patience_ms = getenv("TXN_CLIENT_PATIENCE_MS");
    if (argc > 4) last_phase = argv[4];
    (void)signal(SIGTERM, on_term);
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    producer = open_client(RD_KAFKA_PRODUCER, argv[1]);
    require(rd_kafka_init_transactions(producer, WAIT_MS));
    if (strcmp(argv[1], "copy") == 0) consumer = open_client(RD_KAFKA_CONSUMER, argv[1]);
    for (bool is_committed = false; !is_stopping;) {
        number++;
        if (consumer && !is_committed) rewind_to_committed();
        require(rd_kafka_begin_transaction(producer));
        is_committed = (consumer ? copy_some() : transfer()) && number % 4 != 0 && commit();
        if (!is_committed) require(rd_kafka_abort_transaction(producer, WAIT_MS));
        printf("%s %s.%d\n", is_committed ? "committed" : "aborted", run, number);
    }
    _Exit(0); /* librdkafka's threads still run */
}
