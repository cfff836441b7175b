/* `skiff consume`: prints the records of a topic, decoded. */
#include "broker/cli/command/cli.h"
#include "broker/cli/command/progress.h"
#include "broker/cli/records/last_records.h"
#include "broker/cli/records/receiver.h"
#include "common/array.h"
#include "common/checked.h"

#define TIMEOUT_MS 30000
#define NOT_GIVEN  INT64_MIN

struct consume_run {
    struct console console;
    struct topic_access access;
    struct record_lines lines;
    const char *group, *columns;
    int64_t from_ms, until_ms, offset; /* or NOT_GIVEN */
    int64_t last, count_max, timeout_ms;
    int64_t count;
};

/* ---- output ---- */

static void print_consumed(struct consume_run *run, const rd_kafka_message_t *message)
{
    struct writer line = {0};
    if (!record_lines_format(&run->lines, message, &line)) return;
    run->count++;
    if (fwrite(writer_slice(&line).p, 1, writer_size(&line), stdout) < writer_size(&line)) (void)console_flush(&run->console);
    writer_deinit(&line);
}

static bool wants_more_records(const struct consume_run *run)
{
    return !run->console.output_errno && (!run->count_max || run->count < run->count_max);
}

/* ---- without a group ---- */

static bool begin_at_given_offset(struct consume_run *run, struct range_reader *reader)
{
    int32_t partition = run->access.partition == ALL_PARTITIONS ? 0 : (int32_t)run->access.partition;
    struct read_range *range = &reader->ranges[partition];
    if (run->access.partition == ALL_PARTITIONS && reader->count > 1)
        return !cli_failed(run->console.command, "each of the %d partitions has offsets of its own: add --partition", reader->count);
    if (range->is_skipped) return false;
    if (run->offset > range->end)
        return !cli_failed(run->console.command, "partition %d ends at offset %lld, before %lld", partition, (long long)range->end,
                           (long long)run->offset);
    if (run->offset < range->start)
        cli_note(run->console.command, "partition %d begins at offset %lld", partition, (long long)range->start);
    range->from = max_i64(run->offset, range->start);
    return true;
}

static bool choose_consumed_ranges(struct consume_run *run, struct range_reader *reader)
{
    const int64_t *from = run->from_ms == NOT_GIVEN ? NULL : range_reader_find_time(reader, run->from_ms);
    const int64_t *to = run->until_ms == NOT_GIVEN ? NULL : range_reader_find_time(reader, run->until_ms);
    if ((!from && run->from_ms != NOT_GIVEN) || (!to && run->until_ms != NOT_GIVEN)) return false;
    for (int32_t p = 0; p < reader->count; p++) {
        struct read_range *range = &reader->ranges[p];
        if (from) range->from = from[p];
        if (to) range->to = to[p];
        if (cli_has(run->console.command, "--from-end")) range->from = range->end;
    }
    return run->offset == NOT_GIVEN || begin_at_given_offset(run, reader);
}

static void print_consumed_ranges(struct consume_run *run, struct range_reader *reader)
{
    bool is_filtered = cli_count(run->console.command, "--filter --key --header") > 0;
    struct progress *progress = is_filtered && !reader->follows ? progress_begin("searching %s", run->access.topic) : NULL;
    range_reader_start(reader);
    for (int64_t read_count = 0; wants_more_records(run) && range_reader_has_more(reader);) {
        rd_kafka_message_t *message = range_reader_next(reader, 0);
        if (!message && console_flush(&run->console) && range_reader_has_more(reader)) message = range_reader_next(reader, CONSOLE_POLL_MS);
        if (!message) continue;
        progress_update(progress, ++read_count, 0);
        print_consumed(run, message);
        run->console.rd.message_destroy(message);
        if (!run->count) continue;
        progress_end(progress); /* from here on the records show the progress */
        progress = NULL;
    }
    progress_end(progress);
}

static bool consume_without_group(struct consume_run *run)
{
    const struct cli_command *command = run->console.command;
    struct range_reader reader = {.console = &run->console, .access = &run->access, .timeout_ms = run->timeout_ms};
    bool is_open = range_reader_open(&reader) && choose_consumed_ranges(run, &reader);
    if (is_open && run->last) last_records_print(&reader, &run->lines, (size_t)run->last);
    reader.follows = run->last ? cli_has(command, "--follow") : !cli_count(command, "--until --exit-at-end");
    if (is_open && !console_signal()) print_consumed_ranges(run, &reader);
    return range_reader_close(&reader) && is_open;
}

/* ---- with a group ---- */

/* A record is committed only after it has left this process, so the next run begins with the first one that was not printed. */
static bool consume_with_group(struct consume_run *run)
{
    struct receiver receiver = {&run->console, run->access.topic, .partition = RECEIVER_ALL_PARTITIONS, .group = run->group};
    pairs_default(&run->console.settings, "auto.offset.reset", cli_has(run->console.command, "--from-end") ? "latest" : "earliest");
    if (!receiver_open(&receiver)) return false;
    while (wants_more_records(run) && receiver_may_go_on(&receiver)) {
        rd_kafka_message_t *message = receiver_next(&receiver, CONSOLE_POLL_MS);
        if (!message) continue;
        print_consumed(run, message);
        if (console_flush(&run->console)) receiver_confirm(&receiver, message);
        run->console.rd.message_destroy(message);
    }
    return receiver_close(&receiver);
}

/* ---- the command ---- */

static int check_consume_options(struct consume_run *run)
{
    const struct cli_command *command = run->console.command;
    if (!record_lines_init(&run->lines, run->columns))
        return cli_misused(command, "--print takes some of " RECORD_COLUMN_NAMES ", not '%s'", run->columns);
    if (run->group && !*run->group) return cli_misused(command, "the name of the group is empty");
    if (!run->timeout_ms) return cli_misused(command, "--timeout must be more than 0");
    if (run->until_ms != NOT_GIVEN && run->from_ms >= run->until_ms) return cli_misused(command, "--from must be earlier than --until");
    return CLI_OK;
}

static int run_consume(struct console *console)
{
    struct consume_run *run = CONTAINER_OF(console, struct consume_run, console);
    int status = check_consume_options(run);
    if (status != CLI_OK) return status;
    pairs_default(&console->settings, "client.id", "skiff-consume");
    pairs_default(&console->settings, "check.crcs", "true");
    if (cli_has(console->command, "--uncommitted")) pairs_set(&console->settings, "isolation.level", "read_uncommitted");
    pairs_default(&console->settings, "isolation.level", "read_committed");
    bool is_whole = topic_access_open(&run->access, console) && (run->group ? consume_with_group(run) : consume_without_group(run));
    topic_access_close(&run->access);
    if (run->lines.undecoded_count > 1)
        cli_note(console->command, "%lld keys and values were not decoded; --raw does not try", (long long)run->lines.undecoded_count);
    return console_end_output(console) && is_whole ? CLI_OK : CLI_FAILED;
}

int command_consume(int argc, char **argv)
{
    struct consume_run run = {.access.partition = ALL_PARTITIONS,
                              .lines = {.console = &run.console, .access = &run.access},
                              .columns = "value",
                              .from_ms = NOT_GIVEN,
                              .until_ms = NOT_GIVEN,
                              .offset = NOT_GIVEN,
                              .timeout_ms = TIMEOUT_MS};
    const struct cli_option options[] = {
        {"--last", "N", "only the newest N records, then stop", .integer = &run.last, .min = 1, .max = LAST_RECORDS_MAX,
         .not_with = "--group --max --from-end"},
        {"--follow", NULL, "after those of --last, wait for new records", .letter = 'f', .only_with = "--last",
         .not_with = "--until --exit-at-end"},
        {"--from", "TIME", "begin at a time: 2026-12-27T09:30, or 1h for an hour ago", .time_ms = &run.from_ms,
         .not_with = "--group --offset --from-end"},
        {"--from-end", NULL, "only new records", .not_with = "--offset --until --exit-at-end"},
        {"--offset", "N", "begin at this offset", .integer = &run.offset, .max = INT64_MAX, .not_with = "--group"},
        {"--until", "TIME", "stop before a time, or at the end", .time_ms = &run.until_ms, .not_with = "--group"},
        {"--exit-at-end", NULL, "stop behind the records that are there now", .letter = 'e', .not_with = "--group"},
        {"--max", "N", "stop after printing N records", .number = &run.count_max, .letter = 'n'},
        {"--partition", "N", "only this partition", .integer = &run.access.partition, .max = INT32_MAX, .letter = 'p',
         .not_with = "--group"},
        {"--filter", "TEXT", "only records with this text in key, value or headers", .texts = &run.lines.texts},
        {"--key", "KEY", "only records with this key", .text = &run.lines.key, .letter = 'k'},
        {"--header", "NAME[=VALUE]", "only records with this header", .texts = &run.lines.headers, .letter = 'H'},
        {"--group", "GROUP", "go on where this group stopped, and commit what is read", .text = &run.group, .letter = 'g'},
        {"--print", "COLUMN,...", "some of " RECORD_COLUMN_NAMES " (value)", .text = &run.columns, .not_with = "--json"},
        {"--raw", NULL, "do not decode by schemas", .flag = &run.lines.is_raw},
        {"--uncommitted", .help = "also the records of open and aborted transactions"},
        {"--timeout", "DURATION", "fail if records that are there do not come (30s)", .duration_ms = &run.timeout_ms,
         .not_with = "--group"},
        TOPIC_ACCESS_OPTIONS(&run.console, &run.access),
    };
    struct cli_command command = {
        .name = "consume",
        .arguments = "TOPIC",
        .usage = "It begins with the oldest record, and waits for new ones until ^C. Records with a\n"
                 "schema are printed as JSON, which the filters see. Filters may be repeated.\n",
        .example = "orders --last 10\norders --from 2h --until 1h --filter '\"city\":\"Oslo\"'\norders -e --print offset,key,value",
        .options = options,
        .option_count = ARRAY_COUNT(options)};
    return console_run(&run.console, &command, argc, argv, run_consume);
}
