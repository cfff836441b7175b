/* `skiff producer-perf-test`: sends records, and reports throughput and latency. */
#include "broker/cli/command/cli.h"
#include "broker/cli/records/line_format.h"
#include "broker/cli/records/send_transactions.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/os/terminal.h"
#include "common/prng.h"
#include "proto/records/compression.h"

#include <limits.h>
#include <math.h>
#include <stdlib.h>
#include <unistd.h>

#define LATENCY_MS_MAX   131071 /* above the default delivery timeout; longer ones count as this in the percentiles */
#define RECORD_BYTES_MAX (128 << 20)
#define LETTERS_BYTES    (4 << 20) /* more than a batch, so that compression finds no repetition */
#define OLD_RECORD_BYTES 100       /* the default before Kafka 0.9 */
#define MEBIBYTE         1048576.0

/* The written records of a span of time. */
struct tally {
    int64_t began_us, count, bytes, latency_sum_us, latency_max_us;
    int64_t *by_latency_ms; /* NULL for an interval */
};

struct load_test {
    struct console console;
    struct sender sender;
    struct send_transactions transactions;
    int64_t count, warmup_count, record_bytes, interval_ms;
    double per_second; /* not above 0: no limit */
    struct prng prng;
    uint8_t *letters;       /* with --record-size */
    struct slice *payloads; /* with --payload-file */
    size_t payload_count;
    char digits[24]; /* with --payload-monotonic */
    struct tally total, steady, interval;
};

/* ---- reports ---- */

static const struct percentile {
    int64_t per_mille;
    const char *label, *key;
} PERCENTILES[] = {{500, "50th", "p50_ms"}, {950, "95th", "p95_ms"}, {990, "99th", "p99_ms"}, {999, "99.9th", "p999_ms"}};

struct load_figures {
    double per_second, mb_per_second, mean_ms, max_ms;
};

static int latency_percentile_ms(const struct tally *tally, const struct percentile *percentile)
{
    int ms = 0;
    for (int64_t left = tally->count * percentile->per_mille / 1000; tally->count && left >= tally->by_latency_ms[ms]; ms++)
        left -= tally->by_latency_ms[ms];
    return ms;
}

static void print_tally_json(const struct tally *tally, const char *span, struct load_figures figures)
{
    struct json json = {.print = terminal_print_json};
    json_begin_object(&json, NULL);
    json_put_text(&json, "span", slice_str(span));
    json_put_number(&json, "records", tally->count);
    json_put_real(&json, "records_per_second", figures.per_second);
    json_put_real(&json, "mb_per_second", figures.mb_per_second);
    json_put_real(&json, "mean_ms", figures.mean_ms);
    json_put_real(&json, "max_ms", figures.max_ms);
    for (size_t i = 0; tally->by_latency_ms && i < ARRAY_COUNT(PERCENTILES); i++)
        json_put_number(&json, PERCENTILES[i].key, latency_percentile_ms(tally, &PERCENTILES[i]));
    json_end(&json);
}

static void print_tally(const struct load_test *test, const struct tally *tally)
{
    bool is_interval = tally == &test->interval, is_steady = tally == &test->steady;
    double seconds = (double)max_i64(console_now_us() - tally->began_us, 1) / 1e6;
    struct load_figures figures = {.per_second = (double)tally->count / seconds,
                                   .mb_per_second = (double)tally->bytes / MEBIBYTE / seconds,
                                   .mean_ms = (double)tally->latency_sum_us / (double)max_i64(tally->count, 1) / 1000,
                                   .max_ms = (double)tally->latency_max_us / 1000};
    if (test->console.is_json) {
        print_tally_json(tally, is_interval ? "interval" : is_steady ? "steady" : "total", figures);
        return;
    }
    (void)printf(is_interval ? "%lld%s records sent, %.1f records/sec (%.2f MB/sec), %.1f ms avg latency, %.1f ms max latency"
                             : "%lld%s records sent, %f records/sec (%.2f MB/sec), %.2f ms avg latency, %.2f ms max latency",
                 (long long)tally->count, is_steady ? " steady state" : "", figures.per_second, figures.mb_per_second, figures.mean_ms,
                 figures.max_ms);
    for (size_t i = 0; !is_interval && i < ARRAY_COUNT(PERCENTILES); i++)
        (void)printf(", %d ms %s", latency_percentile_ms(tally, &PERCENTILES[i]), PERCENTILES[i].label);
    (void)puts(".");
    (void)fflush(stdout);
}

static void add_to_tally(struct tally *tally, int64_t latency_us, size_t bytes)
{
    tally->count++;
    tally->bytes += (int64_t)bytes;
    tally->latency_sum_us += latency_us;
    tally->latency_max_us = max_i64(tally->latency_max_us, latency_us);
    if (tally->by_latency_ms) tally->by_latency_ms[min_i64(latency_us / 1000, LATENCY_MS_MAX)]++;
}

static void on_load_outcome(struct sender *sender, const struct ticket *ticket, const rd_kafka_message_t *message)
{
    struct load_test *test = CONTAINER_OF(sender, struct load_test, sender);
    int64_t now_us = console_now_us(), latency_us = now_us - ticket->sent_us;
    if (message->err) return;
    add_to_tally(&test->total, latency_us, message->len);
    add_to_tally(&test->interval, latency_us, message->len);
    if (test->warmup_count && ticket->number > test->warmup_count) add_to_tally(&test->steady, latency_us, message->len);
    if (now_us - test->interval.began_us < test->interval_ms * 1000) return;
    progress_end(sender->progress);
    if (test->steady.count && test->steady.count <= test->interval.count && !test->console.is_json) (void)puts("In steady state.");
    print_tally(test, &test->interval);
    test->interval = (struct tally){.began_us = now_us};
    sender->progress = progress_begin("sending %lld records", (long long)test->count);
}

/* ---- payloads ---- */

/* Only counts them if `payloads` is NULL. */
static size_t cut_payloads(struct slice text, const char *delimiter, struct slice *payloads)
{
    size_t count = 0;
    for (; text.n; count++) {
        struct slice payload = text;
        if (!line_cut(&text, delimiter, &payload)) text.n = 0;
        if (payloads) payloads[count] = payload;
    }
    return count;
}

static bool read_payload_file(struct load_test *test, const char *path)
{
    struct console *console = &test->console;
    const char *delimiter = cli_value(console->command, "--payload-delimiter");
    char folder[PATH_MAX] = "";
    struct slice text;
    if (!delimiter || !*delimiter || strcmp(delimiter, "\\n") == 0) delimiter = "\n";
    bool is_relative = *path != '/' && getcwd(folder, sizeof folder);
    if (!console->is_json) (void)printf("Reading payloads from: %s%s%s\n", folder, is_relative ? "/" : "", path);
    if (!text_file_read(console->command, path, &console->arena, &text)) return false;
    test->payloads = arena_calloc(&console->arena, cut_payloads(text, delimiter, NULL), sizeof *test->payloads);
    test->payload_count = cut_payloads(text, delimiter, test->payloads);
    if (test->payload_count == 0)
        cli_note(console->command, "%s is empty: write one payload a line into it", path);
    else if (!console->is_json)
        (void)printf("Number of records read: %zu\n", test->payload_count);
    return test->payload_count > 0;
}

static bool prepare_payloads(struct load_test *test)
{
    const char *path = cli_value(test->console.command, "--payload-file");
    size_t size = LETTERS_BYTES + (size_t)test->record_bytes;
    prng_init(&test->prng, 0);
    if (path) return read_payload_file(test, path);
    if (cli_has(test->console.command, "--payload-monotonic")) return true;
    test->letters = arena_alloc(&test->console.arena, size);
    for (size_t i = 0; i < size; i++) test->letters[i] = (uint8_t)prng_range(&test->prng, 'A', 'Z');
    return true;
}

static struct slice next_payload(struct load_test *test, int64_t index)
{
    if (test->letters)
        return slice_make(test->letters + (uint64_t)index * (uint64_t)test->record_bytes % LETTERS_BYTES, (size_t)test->record_bytes);
    if (test->payloads) return test->payloads[prng_below(&test->prng, test->payload_count)];
    (void)snprintf(test->digits, sizeof test->digits, "%lld", (long long)index);
    return slice_str(test->digits);
}

/* ---- the run ---- */

static void send_load(struct load_test *test)
{
    struct sender *sender = &test->sender;
    test->total.by_latency_ms = arena_calloc(&test->console.arena, LATENCY_MS_MAX + 1, sizeof(int64_t));
    test->steady.by_latency_ms = arena_calloc(&test->console.arena, LATENCY_MS_MAX + 1, sizeof(int64_t));
    test->total.began_us = test->interval.began_us = console_now_us();
    sender->progress = progress_begin("sending %lld records", (long long)test->count);
    while (sender->sent < test->count && sender_may_go_on(sender)) {
        double early_ms = test->per_second > 0
                              ? (double)sender->sent * 1000 / test->per_second - (double)(console_now_us() - test->total.began_us) / 1000
                              : 0;
        if (sender->sent == test->warmup_count) test->steady.began_us = console_now_us();
        if (early_ms >= 1)
            sender_poll(sender, early_ms < CONSOLE_POLL_MS ? (int)early_ms : CONSOLE_POLL_MS);
        else if (send_transactions_enter(&test->transactions))
            sender_send(sender, (struct outgoing_record){.value = next_payload(test, sender->sent)});
        send_transactions_settle(&test->transactions, false);
    }
    send_transactions_settle(&test->transactions, true);
}

static void choose_transactional_id(struct load_test *test)
{
    struct console *console = &test->console;
    if (cli_has(console->command, "--transaction-duration-ms"))
        pairs_default(&console->settings, "transactional.id", CONSOLE_TEXT(console, "performance-producer-%08x", console_random()));
    test->sender.is_transactional = pairs_get(&console->settings, "transactional.id", NULL) != NULL;
}

static int check_load_options(struct load_test *test)
{
    const struct cli_command *command = test->console.command;
    const char *rate = cli_value(command, "--throughput");
    size_t payload_kinds = cli_count(command, "--record-size --message-size --payload-file --payload-monotonic");
    char *end = NULL;
    if (!test->sender.topic || !test->count) return cli_misused(command, "give --topic and --num-records");
    if (payload_kinds > 1 || (payload_kinds == 0 && !cli_has(command, "--messages")))
        return cli_misused(command, "give one of --record-size, --payload-file and --payload-monotonic");
    if (test->warmup_count >= test->count)
        return cli_misused(command, "--warmup-records must be fewer than the %lld records", (long long)test->count);
    if (!rate) return CLI_OK;
    test->per_second = strtod(rate, &end);
    if (!*end && test->per_second != 0 && isfinite(test->per_second)) return CLI_OK;
    return cli_misused(command, "--throughput takes records a second, or -1 for no limit, not '%s'", rate);
}

static int run_producer_perf_test(struct console *console)
{
    struct load_test *test = CONTAINER_OF(console, struct load_test, console);
    const char *codec = cli_value(console->command, "--compression-codec");
    if (codec && strlen(codec) == 1) codec = compression_name((enum compression)(*codec - '0'));
    pairs_set(&console->settings, "compression.type", codec);
    pairs_default(&console->settings, "client.id", "perf-producer-client");
    choose_transactional_id(test);
    if (check_load_options(test) != CLI_OK || !prepare_payloads(test) || !sender_open(&test->sender)) return CLI_FAILED;
    if (test->warmup_count && !console->is_json)
        (void)printf("Warmup first %lld records. Steady state results will print after the complete test summary.\n",
                     (long long)test->warmup_count);
    send_transactions_start(&test->transactions);
    send_load(test);
    bool is_written = sender_finish(&test->sender);
    print_tally(test, &test->total);
    if (test->steady.count) print_tally(test, &test->steady);
    console_print_metrics(console, test->sender.handle);
    sender_close(&test->sender);
    return is_written ? CLI_OK : CLI_FAILED;
}

int command_producer_perf_test(int argc, char **argv)
{
    struct load_test test = {.sender = {&test.console, .unit = "record", .on_outcome = on_load_outcome},
                             .record_bytes = OLD_RECORD_BYTES,
                             .interval_ms = 5000,
                             .transactions = {.sender = &test.sender, .duration_ms = 3000}};
    const struct cli_option options[] = {
        {"--topic", "TOPIC", "where the records go", .text = &test.sender.topic},
        {"--num-records", "N", "how many", .integer = &test.count, .min = 1, .max = INT64_MAX},
        {"--throughput", "N", .help = "at most this many a second (-1: no limit)"},
        {"--record-size", "BYTES", "send random letters of this size", .integer = &test.record_bytes, .min = 1, .max = RECORD_BYTES_MAX},
        {"--payload-file", "FILE", .help = "send random lines of this file"},
        {"--payload-delimiter", "TEXT", .help = "the delimiter in the payload file (newline)"},
        {"--payload-monotonic", NULL, .help = "send each record's sequence number"},
        {"--warmup-records", "N", "add a report without the first N", .integer = &test.warmup_count, .max = INT64_MAX},
        {"--reporting-interval", "MS", "time between reports (5000)", .number = &test.interval_ms},
        {"--print-metrics", NULL, "add librdkafka's statistics, as JSON", .flag = &test.console.prints_metrics},
        CONSOLE_OPTIONS(&test.console, "producer"),
        {"--transactional-id", "ID", .help = HELP_SETS "transactional.id"},
        {"--transaction-duration-ms", "MS", "send in transactions of this length (3000 with an id)",
         .number = &test.transactions.duration_ms},
        {"--producer-props", "KEY=VALUE", HELP_OLD_NAME "--command-property", .texts = &test.console.client_properties},
        {"--topics", "TOPIC", HELP_OLD_NAME "--topic", .text = &test.sender.topic},
        {"--messages", "N", HELP_OLD_NAME "--num-records", .integer = &test.count, .min = 1, .max = INT64_MAX},
        {"--message-size", "BYTES", HELP_OLD_NAME "--record-size", .integer = &test.record_bytes, .min = 1, .max = RECORD_BYTES_MAX},
        {"--compression-codec", "N", .help = HELP_OLD_NAME "--command-property compression.type=CODEC"},
        {"--request-num-acks", "N", .help = HELP_SETS "acks"},
        {"--threads", "N", .help = HELP_NO_EFFECT},
        {"--batch-size", "N", .help = HELP_NO_EFFECT},
        {"--show-detailed-stats", NULL, .help = HELP_NO_EFFECT},
    };
    struct cli_command command = {
        .name = "producer-perf-test",
        .usage = "usage: skiff producer-perf-test --topic TOPIC --num-records N --record-size BYTES [OPTION]...\n\n"
                 "Sends records, and reports throughput and the time until each is acknowledged.\n",
        .example = "--topic test --num-records 100000 --record-size 1000 --throughput -1 --command-property acks=1 linger.ms=10",
        .options = options,
        .option_count = ARRAY_COUNT(options),
        .dialect = CLI_KAFKA_ARGPARSE,
        .takes_words = true};
    return console_run(&test.console, &command, argc, argv, run_producer_perf_test);
}
