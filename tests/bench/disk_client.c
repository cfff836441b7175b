/* librdkafka in the rows on slow disks, with records of 1 KiB.
 *
 *   disk-client ADDRESS WORK NUMBER SECONDS COUNT [KEY=VALUE]...
 *
 *     single        one record at a time
 *     paced         NUMBER records a second, to the partitions in turn. A latency counts from the time at which the record was due
 *     full          NUMBER producers at full speed, each to the partitions in turn
 *     commit        one offset commit at a time
 *     transaction   one at a time, with a record for each of two partitions
 *
 * The topic `first` takes what it needs to connect and to find its coordinator. Then it prints `ready`, and waits for a line. It works on
 * the topic `row` for SECONDS, or until it has done COUNT operations, and prints lines of `NAME VALUE`. */
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/str.h"
#include "tests/bench/open_loop.h"
#include "tests/bench/raw.h"

#include <librdkafka/rdkafka.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum { RECORD_BYTES = 1024, CLIENTS_MAX = 32, TIMEOUT_MS = 60000, POLL_MS = 10, SECOND_US = 1000000 };
/* The default queue of librdkafka, for all producers together. */
enum { QUEUED_MAX = 100000 };

struct samples {
    int64_t *us;
    size_t count;
};

struct disk_topic {
    rd_kafka_topic_t *handle;
    int32_t partitions;
};

/* Owned by its thread. With `paced`, another thread sends. */
struct disk_client {
    const struct disk_run *run;
    rd_kafka_t *kafka;
    struct disk_topic first, row;
    pthread_t thread;
    _Atomic int64_t sent;
    int64_t acked, done;
    bool times_records;
    struct samples all, first_second;
};

struct disk_work {
    const char *name;
    rd_kafka_type_t type;
    void (*prepare)(struct disk_client *client);
    void *(*run)(void *client);
    /* For run_one_at_a_time(). */
    void (*step)(struct disk_client *client, const struct disk_topic *topic);
};

/* Constant while the clients' threads run. */
struct disk_run {
    const struct disk_work *work;
    int64_t number, seconds, count, began_us, until_us;
    int clients;
};

static void client_needs(bool is_true, const char *what, const char *why)
{
    if (is_true) return;
    (void)fprintf(stderr, "disk-client: %s: %s\n", what, why);
    _exit(1);
}

static void expect_code(rd_kafka_resp_err_t code, const char *what) { client_needs(!code, what, rd_kafka_err2str(code)); }
static void expect_no_error(const rd_kafka_error_t *error, const char *what) { client_needs(!error, what, rd_kafka_error_string(error)); }

static void add_sample(struct samples *samples, int64_t us)
{
    if ((samples->count & (samples->count - 1)) == 0) samples->us = mem_realloc(samples->us, 2 * samples->count + 1, sizeof us);
    samples->us[samples->count++] = us;
}

static void time_operation(struct disk_client *c, int64_t due_us)
{
    int64_t us = raw_now_us() - due_us;
    add_sample(&c->all, us);
    if (due_us < c->run->began_us + SECOND_US) add_sample(&c->first_second, us);
    c->done++;
}

/* ---- operations ---- */

static void on_delivery(rd_kafka_t *, const rd_kafka_message_t *message, void *client)
{
    struct disk_client *c = client;
    expect_code(message->err, "a record");
    c->acked++;
    if (c->times_records) time_operation(c, (intptr_t)message->_private);
}

static void send_record(struct disk_client *c, const struct disk_topic *topic, int64_t due_us)
{
    static char value[RECORD_BYTES];
    int32_t partition = (int32_t)(c->sent++ % topic->partitions);
    if (rd_kafka_produce(topic->handle, partition, 0, value, sizeof value, NULL, 0, (void *)(intptr_t)due_us) != 0)
        expect_code(rd_kafka_last_error(), "produce");
}

static void await_deliveries(struct disk_client *c)
{
    while (c->acked < c->sent) (void)rd_kafka_poll(c->kafka, POLL_MS);
}

static void step_record(struct disk_client *c, const struct disk_topic *topic)
{
    send_record(c, topic, 0);
    await_deliveries(c);
}

static rd_kafka_resp_err_t try_offset_commit(struct disk_client *c, const struct disk_topic *topic)
{
    rd_kafka_topic_partition_list_t *offsets = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(offsets, rd_kafka_topic_name(topic->handle), 0)->offset = c->done;
    rd_kafka_resp_err_t code = rd_kafka_commit(c->kafka, offsets, false);
    rd_kafka_topic_partition_list_destroy(offsets);
    return code;
}

static void step_commit(struct disk_client *c, const struct disk_topic *topic) { expect_code(try_offset_commit(c, topic), "commit"); }

static void step_transaction(struct disk_client *c, const struct disk_topic *topic)
{
    expect_no_error(rd_kafka_begin_transaction(c->kafka), "begin");
    send_record(c, topic, 0);
    send_record(c, topic, 0);
    expect_no_error(rd_kafka_commit_transaction(c->kafka, TIMEOUT_MS), "commit");
}

/* ---- before the clock starts ---- */

static void prepare_producer(struct disk_client *c)
{
    while (c->sent < min_i32(c->first.partitions, 3)) send_record(c, &c->first, 0);
    await_deliveries(c);
}

/* The coordinator may have to load first. */
static void prepare_commits(struct disk_client *c)
{
    int64_t deadline_us = raw_now_us() + (int64_t)TIMEOUT_MS * 1000;
    while (raw_is_coming_up(try_offset_commit(c, &c->first)) && raw_now_us() < deadline_us) (void)usleep(POLL_MS * 1000);
    step_commit(c, &c->first);
}

static void prepare_transactions(struct disk_client *c)
{
    expect_no_error(rd_kafka_init_transactions(c->kafka, TIMEOUT_MS), "init");
    for (int i = 0; i < 2; i++) step_transaction(c, &c->first);
}

/* ---- the work ---- */

static void *run_one_at_a_time(void *client)
{
    struct disk_client *c = client;
    for (int64_t now_us = raw_now_us(); now_us < c->run->until_us && c->done < c->run->count; now_us = raw_now_us()) {
        c->run->work->step(c, &c->row);
        time_operation(c, now_us);
    }
    return NULL;
}

static int64_t paced_count(const struct disk_run *run) { return min_i64(run->count, run->number * run->seconds); }

static void *send_when_due(void *client)
{
    struct disk_client *c = client;
    (void)prctl(PR_SET_TIMERSLACK, 1);
    for (int64_t i = 0; i < paced_count(c->run); i++) {
        int64_t due_us = c->run->began_us + i * SECOND_US / c->run->number;
        (void)clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &(struct timespec){due_us / SECOND_US, due_us % SECOND_US * 1000}, NULL);
        send_record(c, &c->row, due_us);
    }
    return NULL;
}

static void *run_paced(void *client)
{
    struct disk_client *c = client;
    pthread_t sender;
    c->times_records = true;
    ASSERT(pthread_create(&sender, NULL, send_when_due, c) == 0);
    while (c->done < paced_count(c->run)) (void)rd_kafka_poll(c->kafka, POLL_MS);
    ASSERT(pthread_join(sender, NULL) == 0);
    return NULL;
}

/* What is still in the queue at the end does not count. */
static void *run_at_full_speed(void *client)
{
    struct disk_client *c = client;
    int64_t share = (c->run->count + c->run->clients - 1) / c->run->clients;
    while (c->acked < share && raw_now_us() < c->run->until_us) {
        while (c->sent < min_i64(share, c->acked + QUEUED_MAX / c->run->clients)) send_record(c, &c->row, 0);
        (void)rd_kafka_poll(c->kafka, POLL_MS);
    }
    c->done = c->acked;
    return NULL;
}

static const struct disk_work disk_works[] = {
    {"single", RD_KAFKA_PRODUCER, prepare_producer, run_one_at_a_time, step_record},
    {"paced", RD_KAFKA_PRODUCER, prepare_producer, run_paced, NULL},
    {"full", RD_KAFKA_PRODUCER, prepare_producer, run_at_full_speed, NULL},
    {"commit", RD_KAFKA_CONSUMER, prepare_commits, run_one_at_a_time, step_commit},
    {"transaction", RD_KAFKA_PRODUCER, prepare_transactions, run_one_at_a_time, step_transaction},
};

/* ---- the program ---- */

static void set_property(rd_kafka_conf_t *conf, const char *key, const char *value)
{
    char why[512] = "it has no value";
    client_needs(value && rd_kafka_conf_set(conf, key, value, why, sizeof why) == RD_KAFKA_CONF_OK, key, why);
}

static rd_kafka_conf_t *make_conf(const char *address, char **settings)
{
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    set_property(conf, "bootstrap.servers", address);
    set_property(conf, "log_level", "3");
    for (; *settings; settings++) {
        char *value = *settings;
        const char *key = strsep(&value, "=");
        set_property(conf, key, value);
    }
    rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
    return conf;
}

static struct disk_topic open_disk_topic(rd_kafka_t *kafka, const char *name)
{
    const struct rd_kafka_metadata *metadata = NULL;
    struct disk_topic topic = {.handle = rd_kafka_topic_new(kafka, name, NULL)};
    expect_code(rd_kafka_metadata(kafka, false, topic.handle, &metadata, TIMEOUT_MS), name);
    expect_code(metadata->topics[0].err, name);
    topic.partitions = metadata->topics[0].partition_cnt;
    rd_kafka_metadata_destroy(metadata);
    return topic;
}

static void open_disk_client(struct disk_client *c, const struct disk_run *run, rd_kafka_conf_t *conf)
{
    char why[512] = "";
    rd_kafka_conf_set_opaque(conf, c);
    c->run = run;
    c->kafka = rd_kafka_new(run->work->type, conf, why, sizeof why);
    client_needs(c->kafka != NULL, "the settings", why);
    c->first = open_disk_topic(c->kafka, "first");
    c->row = open_disk_topic(c->kafka, "row");
}

static void print_samples(const char *prefix, struct samples *samples)
{
    if (samples->count == 0) return;
    sort_i64(samples->us, samples->count);
    (void)printf("%sp50-us %lld\n%sp99-us %lld\n", prefix, (long long)samples->us[samples->count / 2], prefix,
                 (long long)samples->us[samples->count * 99 / 100]);
}

static void run_disk_clients(struct disk_run *run, struct disk_client *clients)
{
    int64_t done = 0;
    run->began_us = raw_now_us();
    run->until_us = run->began_us + run->seconds * SECOND_US;
    for (struct disk_client *c = clients; c < clients + run->clients; c++) {
        c->sent = c->acked = 0;
        ASSERT(pthread_create(&c->thread, NULL, run->work->run, c) == 0);
    }
    for (struct disk_client *c = clients; c < clients + run->clients; c++) {
        ASSERT(pthread_join(c->thread, NULL) == 0);
        done += c->done;
    }
    (void)printf("count %lld\nper-s %.1f\n", (long long)done, (double)done * (double)SECOND_US / (double)(raw_now_us() - run->began_us));
    print_samples("", &clients->all);
    print_samples("first-", &clients->first_second);
}

static bool parse_positive(const char *text, int64_t *out) { return str_parse_i64(slice_str(text), out) && *out > 0 && *out <= INT32_MAX; }

static bool parse_disk_run(struct disk_run *run, char **arguments)
{
    for (size_t i = 0; i < sizeof disk_works / sizeof *disk_works; i++)
        if (strcmp(arguments[0], disk_works[i].name) == 0) run->work = &disk_works[i];
    if (!run->work || !parse_positive(arguments[1], &run->number)) return false;
    run->clients = run->work->run == run_at_full_speed ? (int)run->number : 1;
    return run->clients <= CLIENTS_MAX && parse_positive(arguments[2], &run->seconds) && parse_positive(arguments[3], &run->count);
}

int main(int argc, char **argv)
{
    static struct disk_client clients[CLIENTS_MAX];
    static struct disk_run run;
    if (argc < 6 || !parse_disk_run(&run, argv + 2)) {
        (void)fprintf(stderr, "usage: disk-client ADDRESS single|paced|full|commit|transaction NUMBER SECONDS COUNT [KEY=VALUE]...\n");
        return 2;
    }
    rd_kafka_conf_t *conf = make_conf(argv[1], argv + 6);
    for (int i = 0; i < run.clients; i++) open_disk_client(&clients[i], &run, rd_kafka_conf_dup(conf));
    for (int i = 0; i < run.clients; i++) run.work->prepare(&clients[i]);
    client_needs(puts("ready") >= 0 && fflush(stdout) == 0 && getchar() == '\n', "the start", "no line has come");
    run_disk_clients(&run, clients);
    _exit(fflush(stdout) != 0); /* an orderly end would send what is in the queues */
}
