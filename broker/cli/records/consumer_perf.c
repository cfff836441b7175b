/* `skiff consumer-perf-test`: reads records in a group, and reports the throughput. */
#include "broker/cli/command/cli.h"
#include "broker/cli/command/progress.h"
#include "broker/cli/records/receiver.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/os/terminal.h"

#include <ctype.h>
#include <time.h>

#define MEBIBYTE     1048576.0
#define DATE_LETTERS "yMdHmsS"

/* The counters at one moment. */
struct read_mark {
    int64_t now_us, wall_ms, count, bytes, joining_us;
};

struct read_test {
    struct console console;
    struct receiver receiver;
    int64_t wanted, interval_ms, timeout_ms;
    const char *date_format;
    bool is_detailed;
    int64_t count, bytes;
};

/* The numeric fields of Java's SimpleDateFormat, and text in single quotes. */
static bool is_date_format_known(const char *format)
{
    for (bool is_quoted = false; *format; format++) {
        is_quoted ^= *format == '\'';
        if (!is_quoted && isalpha((uint8_t)*format) && !strchr(DATE_LETTERS, *format)) return false;
    }
    return true;
}

static void print_date_column(const char *format, int64_t wall_ms)
{
    struct tm date = {0};
    (void)localtime_r(&(time_t){wall_ms / 1000}, &date);
    const int fields[] = {date.tm_year + 1900, date.tm_mon + 1, date.tm_mday,         date.tm_hour,
                          date.tm_min,         date.tm_sec,     (int)(wall_ms % 1000)};
    for (bool is_quoted = false; *format;) {
        const char letter[] = {*format, '\0'};
        size_t field = strcspn(DATE_LETTERS, letter);
        int width = (int)strspn(format, letter);
        if (*format == '\'')
            is_quoted ^= width % 2 == 1;
        else if (is_quoted || field >= ARRAY_COUNT(fields))
            (void)printf("%.*s", width, format);
        else
            (void)printf("%0*d", width, *format == 'y' && width == 2 ? fields[field] % 100 : fields[field]);
        format += width;
    }
    (void)fputs(", ", stdout);
}

static struct read_mark mark_reading(const struct read_test *test)
{
    return (struct read_mark){console_now_us(), console_wall_ms(), test->count, test->bytes, test->receiver.joining_us};
}

static double per_second_of(double amount, int64_t span_us) { return span_us > 0 ? amount * 1e6 / (double)span_us : 0; }

/* As in Kafka, the amounts are those since the start, and the rates those since `from`. */
static void print_read_report(const struct read_test *test, struct read_mark from, bool is_total)
{
    struct read_mark to = mark_reading(test);
    int64_t span_us = to.now_us - from.now_us, joining_us = min_i64(to.joining_us - from.joining_us, span_us),
            fetch_us = span_us - joining_us;
    double mb = (double)(to.bytes - from.bytes) / MEBIBYTE, count = (double)(to.count - from.count);
    const struct {
        const char *key;
        int decimals;
        double value;
    } columns[] = {{"mb", 4, (double)to.bytes / MEBIBYTE},
                   {"mb_per_second", 4, per_second_of(mb, span_us)},
                   {"records", 0, (double)to.count},
                   {"records_per_second", 4, per_second_of(count, span_us)},
                   {"rebalance_ms", 0, (double)joining_us / 1000},
                   {"fetch_ms", 0, (double)fetch_us / 1000},
                   {"fetch_mb_per_second", 4, per_second_of(mb, fetch_us)},
                   {"fetch_records_per_second", 4, per_second_of(count, fetch_us)}};
    size_t column_count = ARRAY_COUNT(columns);
    if (test->console.is_json) {
        struct json json = {.print = terminal_print_json};
        json_begin_object(&json, NULL);
        json_put_text(&json, "span", slice_str(is_total ? "total" : "interval"));
        json_put_number(&json, "start_ms", from.wall_ms);
        json_put_number(&json, "end_ms", to.wall_ms);
        for (size_t i = 0; i < column_count; i++) json_put_real(&json, columns[i].key, columns[i].value);
        json_end(&json);
        return;
    }
    if (is_total) print_date_column(test->date_format, from.wall_ms);
    print_date_column(test->date_format, to.wall_ms);
    if (!is_total) (void)fputs("0, ", stdout); /* the thread */
    for (size_t i = 0; i < column_count; i++)
        (void)printf("%.*f%s", columns[i].decimals, columns[i].value, i + 1 < column_count ? ", " : "\n");
    (void)fflush(stdout);
}

static void read_load(struct read_test *test)
{
    struct receiver *receiver = &test->receiver;
    struct read_mark reported = mark_reading(test);
    struct progress *progress = progress_begin("reading records");
    for (int64_t last_us = reported.now_us; test->count < test->wanted && receiver_may_go_on(receiver);) {
        rd_kafka_message_t *message = receiver_next(receiver, CONSOLE_POLL_MS);
        if (!message && (console_now_us() - last_us) / 1000 > test->timeout_ms) break;
        if (!message) continue;
        last_us = console_now_us();
        test->bytes += (int64_t)(message->key_len + message->len);
        progress_update(progress, ++test->count, test->wanted);
        receiver_confirm(receiver, message);
        test->console.rd.message_destroy(message);
        if (!test->is_detailed || last_us - reported.now_us < test->interval_ms * 1000) continue;
        progress_end(progress);
        print_read_report(test, reported, false);
        reported = mark_reading(test);
        progress = progress_begin("reading records");
    }
    progress_end(progress);
}

static void measure_reading(struct read_test *test)
{
    struct console *console = &test->console;
    struct read_mark start = mark_reading(test);
    if (!console->is_json && !cli_has(console->command, "--hide-header"))
        (void)printf("%s, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, fetch.MB.sec, "
                     "fetch.nMsg.sec\n",
                     test->is_detailed ? "time, threadId" : "start.time, end.time");
    read_load(test);
    if (test->count < test->wanted && receiver_may_go_on(&test->receiver))
        (void)fprintf(console->is_json ? stderr : stdout,
                      "WARNING: Exiting before consuming the expected number of records: timeout (%lld ms) exceeded. "
                      "You can use the --timeout option to increase the timeout.\n",
                      (long long)test->timeout_ms);
    if (!test->is_detailed || console->is_json) print_read_report(test, start, true);
    if (test->receiver.member) console_print_metrics(console, test->receiver.member);
}

static int run_consumer_perf_test(struct console *console)
{
    struct read_test *test = CONTAINER_OF(console, struct read_test, console);
    struct receiver *receiver = &test->receiver;
    if (!receiver->topic == !receiver->pattern) return cli_misused(console->command, "give either --topic or --include");
    if (!test->wanted) return cli_misused(console->command, "say with --num-records how many to read");
    if (!is_date_format_known(test->date_format))
        return cli_misused(console->command, "--date-format knows the letters " DATE_LETTERS "; other text in %s needs single quotes",
                           test->date_format);
    if (!receiver->group) receiver->group = CONSOLE_TEXT(console, "perf-consumer-%u", console_random() % 100000);
    pairs_set(&console->settings, "auto.offset.reset", cli_has(console->command, "--from-latest") ? "latest" : "earliest");
    pairs_default(&console->settings, "client.id", "perf-consumer-client");
    /* librdkafka pauses for up to a second when its queue is full, which the test would measure. */
    pairs_default(&console->settings, "queued.min.messages", "1000000");
    pairs_default(&console->settings, "queued.max.messages.kbytes", "262144");
    if (!receiver_open(receiver)) return CLI_FAILED;
    measure_reading(test);
    return receiver_close(receiver) ? CLI_OK : CLI_FAILED;
}

int command_consumer_perf_test(int argc, char **argv)
{
    struct read_test test = {.receiver = {&test.console, .partition = RECEIVER_ALL_PARTITIONS},
                             .interval_ms = 5000,
                             .timeout_ms = 10000,
                             .date_format = "yyyy-MM-dd HH:mm:ss:SSS"};
    const struct cli_option options[] = {
        {"--topic", "TOPIC", "the topic to read", .text = &test.receiver.topic},
        {"--include", "REGEX", "read all topics whose whole name matches", .text = &test.receiver.pattern},
        {"--num-records", "N", "how many records", .integer = &test.wanted, .min = 1, .max = INT64_MAX},
        {"--group", "GROUP", "the group (a new one)", .text = &test.receiver.group},
        {"--from-latest", NULL, .help = "without a committed offset, read only new records"},
        {"--timeout", "MS", "exit when no record has arrived for this long (10000)", .integer = &test.timeout_ms, .max = INT64_MAX},
        {"--show-detailed-stats", NULL, "a line for each interval, not one for all", .flag = &test.is_detailed},
        {"--reporting-interval", "MS", "the length of an interval (5000)", .number = &test.interval_ms},
        {"--date-format", "FORMAT", "the format of timestamps (yyyy-MM-dd HH:mm:ss:SSS)", .text = &test.date_format},
        {"--hide-header", NULL, .help = "leave out the names of the columns"},
        {"--print-metrics", NULL, "add librdkafka's statistics, as JSON", .flag = &test.console.prints_metrics},
        {"--fetch-size", "BYTES", .help = HELP_SETS "max.partition.fetch.bytes"},
        {"--socket-buffer-size", "BYTES", .help = HELP_SETS "receive.buffer.bytes"},
        CONSOLE_OPTIONS(&test.console, "consumer"),
        {"--messages", "N", HELP_OLD_NAME "--num-records", .integer = &test.wanted, .min = 1, .max = INT64_MAX,
         .not_with = "--num-records"},
        {"--threads", "N", .help = HELP_NO_EFFECT},
        {"--num-fetch-threads", "N", .help = HELP_NO_EFFECT},
        {"--message-size", "BYTES", .help = HELP_NO_EFFECT},
        {"--batch-size", "N", .help = HELP_NO_EFFECT},
        {"--compression-codec", "N", .help = HELP_NO_EFFECT},
        {"--new-consumer", NULL, .help = HELP_NO_EFFECT},
    };
    struct cli_command command = {.name = "consumer-perf-test",
                                  .usage = "usage: skiff consumer-perf-test --topic TOPIC --num-records N [OPTION]...\n\nReads records in "
                                           "a group, and reports the throughput.\n",
                                  .example = "--bootstrap-server localhost:9092 --topic test --num-records 100000",
                                  .options = options,
                                  .option_count = ARRAY_COUNT(options),
                                  .dialect = CLI_KAFKA};
    return console_run(&test.console, &command, argc, argv, run_consumer_perf_test);
}
