/* `skiff consume`: prints the records of some topics, decoded. */
#include "broker/cli/command/cli.h"
#include "broker/cli/command/progress.h"
#include "broker/cli/records/last_records.h"
#include "broker/cli/records/receiver.h"
#include "broker/cli/records/record_choices.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/str.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#define TIMEOUT_MS       30000
#define NOT_GIVEN        INT64_MIN
#define NAMED_RANGES_MAX 10

struct consume_run {
    struct console console;
    struct topic_access access;
    struct topic_list topics;
    struct record_choices choices;
    struct record_lines lines;
    struct record_line line;
    const char *group;
    int64_t from_ms, until_ms, offset; /* or NOT_GIVEN */
    int64_t last, count_max, timeout_ms;
    bool is_filtered;
};

/* ---- output ---- */

static bool wants_more_records(const struct consume_run *run)
{
    return !run->console.output_errno && (!run->count_max || run->lines.printed_count < run->count_max);
}

/* ---- how far a search got ---- */

/* `ending` follows the offsets. The list names only the first ranges, and *count counts all. */
static void add_unsearched(struct names *parts, size_t *count, const char *name, int64_t from, int64_t to, const char *ending)
{
    if (from < to && (*count)++ < NAMED_RANGES_MAX)
        NAMES_ADD(parts, "%s from offset %lld to %lld%s", name, (long long)from, (long long)(to - 1), ending);
}

/* NULL if all that was asked for has been read. */
static const char *describe_unsearched(struct consume_run *run, const struct range_reader *reader)
{
    struct names parts = {.arena = &run->console.arena};
    size_t count = 0;
    for (const struct read_range *range = reader->ranges; range < reader->ranges + reader->count; range++) {
        const char *name = range_reader_name(reader, range);
        if (range->is_leaderless && count++ < NAMED_RANGES_MAX) names_add(&parts, name);
        add_unsearched(&parts, &count, name, range->from, range->from + range_reader_offsets_left(range), "");
        if (range->to >= range->end && !range->late_bytes)
            add_unsearched(&parts, &count, name, max_i64(range->from, range->end), range->high_watermark,
                           " (behind an open transaction; --uncommitted reads it)");
    }
    if (count > NAMED_RANGES_MAX) NAMES_ADD(&parts, "and parts of %zu more", count - NAMED_RANGES_MAX);
    return count ? names_join(&parts, ", ") : reader->has_failed ? "the records that are named above" : NULL;
}

/* Scripts with the older filters get no such line after a search that went well. Returns false if a condition could not be decided. */
static bool report_search(struct consume_run *run, const char *unsearched)
{
    const struct cli_command *command = run->console.command;
    struct filter_doubts doubts = record_filter_doubts(run->lines.filter);
    long long found = run->lines.printed_count;
    bool has_condition = cli_has(command, "--where"), is_cut_short = unsearched && (console_signal() || wants_more_records(run));
    bool is_printed = console_flush(&run->console);
    if (!run->is_filtered || (!is_printed && !console_signal())) return true;
    if (!is_printed) cli_note(command, "the last records that were found are not printed");
    if (has_condition || is_cut_short || doubts.unchecked_count || isatty(STDERR_FILENO))
        cli_note(command, "%lld record%s found among %s%lld%s%s", found, found == 1 ? "" : "s",
                 run->last && !cli_has(command, "--follow") ? "the newest " : "", (long long)run->lines.read_count,
                 unsearched ? "; not searched: " : "", unsearched ? unsearched : "");
    if (doubts.unseen_field) cli_note(command, "no record that was tested has %s", doubts.unseen_field);
    if (doubts.advice) cli_note(command, "%s", doubts.advice);
    if (doubts.unchecked_count)
        cli_note(command, "%lld of them could not be tested: %s", (long long)doubts.unchecked_count, doubts.unchecked_reason);
    return !has_condition || !doubts.unchecked_count;
}

/* ---- without a group ---- */

static bool begin_at_given_offset(struct consume_run *run, struct range_reader *reader)
{
    int32_t partition = run->access.partition == ALL_PARTITIONS ? 0 : (int32_t)run->access.partition;
    struct read_range *range = &reader->ranges[partition];
    if (run->access.partition == ALL_PARTITIONS && reader->count > 1)
        return !cli_failed(run->console.command, "each of the %d partitions has offsets of its own: add --partition", reader->count);
    if (range->is_skipped) return false;
    if (run->offset > range->end && run->offset <= range->high_watermark)
        return !cli_failed(run->console.command, "offset %lld is behind an open transaction, which begins at %lld; --uncommitted reads it",
                           (long long)run->offset, (long long)range->end);
    if (run->offset > range->end)
        return !cli_failed(run->console.command, "partition %d ends at offset %lld, before %lld", partition,
                           (long long)max_i64(range->end, range->high_watermark), (long long)run->offset);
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
    struct progress *progress = run->is_filtered && !reader->follows ? progress_begin("searching %s", topic_list_text(&run->topics)) : NULL;
    int64_t offset_count = 0;
    for (int32_t i = 0; i < reader->count; i++) offset_count += range_reader_offsets_left(&reader->ranges[i]);
    range_reader_start(reader);
    while (wants_more_records(run) && range_reader_has_more(reader)) {
        rd_kafka_message_t *message = range_reader_next(reader, 0);
        if (!message && console_flush(&run->console) && range_reader_has_more(reader)) message = range_reader_next(reader, CONSOLE_POLL_MS);
        if (!message) continue;
        bool is_found = record_lines_format(&run->lines, message, &run->line);
        run->console.rd.message_destroy(message);
        progress_update(progress, run->lines.read_count, offset_count);
        if (!is_found) continue;
        progress_end(progress); /* from here on the records show the progress */
        progress = NULL;
        record_lines_print(&run->lines, &run->line);
    }
    progress_end(progress);
}

/* Only the end of a log proves that no record with an earlier timestamp follows. */
static bool is_end_left_unread(const struct range_reader *reader)
{
    for (const struct read_range *range = reader->ranges; range < reader->ranges + reader->count; range++)
        if (!range->is_skipped && range->to < range->end) return true;
    return false;
}

static bool read_consumed_ranges(struct consume_run *run, struct range_reader *reader)
{
    const struct cli_command *command = run->console.command;
    bool is_end_unread = is_end_left_unread(reader); /* --last moves the ranges */
    if (run->last && !last_records_print(reader, &run->lines, (size_t)run->last)) {
        cli_note(command, "stopped after %lld records, before the newest were known", (long long)run->lines.read_count);
        return true;
    }
    reader->follows = run->last ? cli_has(command, "--follow") : !cli_count(command, "--until --exit-at-end");
    run->lines.follows = reader->follows;
    if (!console_signal()) print_consumed_ranges(run, reader);
    if (!run->last) is_end_unread = is_end_left_unread(reader) && wants_more_records(run);
    if (is_end_unread && !console_signal() && console_flush(&run->console))
        cli_note(command, "--until has stopped before the end of the log. If records with earlier timestamps were written later, they are "
                          "missing; -e --where 'time < TIME' finds them all");
    const char *unread = describe_unsearched(run, reader);
    bool has_ended = !reader->follows && !reader->has_failed && !console_signal() && wants_more_records(run);
    if (unread && has_ended && !run->is_filtered && console_flush(&run->console)) cli_note(command, "not read: %s", unread);
    return report_search(run, unread);
}

static bool consume_without_group(struct consume_run *run)
{
    struct range_reader reader = {.console = &run->console,
                                  .access = &run->access,
                                  .list = &run->topics,
                                  .timeout_ms = run->timeout_ms,
                                  .from_ms = run->from_ms,
                                  .until_ms = run->until_ms == NOT_GIVEN ? INT64_MAX : run->until_ms,
                                  .reads_ahead = run->until_ms != NOT_GIVEN && !run->last};
    bool is_read = range_reader_open(&reader) && choose_consumed_ranges(run, &reader) && read_consumed_ranges(run, &reader);
    return range_reader_close(&reader) && is_read;
}

/* ---- with a group ---- */

/* No writer can know what the reader of its pipe has handled, and a short output is committed before that reader fails. Lines of JSON
 * are mostly for a copy, which must not lose any. */
static bool check_piped_commits(const struct consume_run *run)
{
    struct stat output;
    if (!run->console.is_json || fstat(STDOUT_FILENO, &output) != 0 || !S_ISFIFO(output.st_mode)) return true;
    return cli_has(run->console.command, "--yes") ||
           !cli_failed(run->console.command,
                       "group %s would commit each record that enters the pipe, even if the next program fails to handle it. To copy "
                       "records, leave out --group: skiff produce --records can resume. To go on as it is, add --yes",
                       run->group);
}

/* Other members may have read the new topic properly, so only the user can decide whether the group goes back. */
static void warn_of_recreated_topics(struct consume_run *run, struct receiver *receiver)
{
    struct names names = topic_list_find_recreated(&run->topics, &run->access, &run->console, receiver->member);
    for (size_t i = 0; i < names.count; i++)
        cli_note(run->console.command,
                 "topic %s was deleted and created anew, and group %s may have skipped its first records. To read them, stop the group "
                 "and use skiff group reset. This command may get no more records of that topic until you start it again",
                 names.at[i], run->group);
    receiver->has_skipped |= names.count > 0;
}

/* Returns false if the group must not pass the record, because it may match once the registry supplies its schema. */
static bool print_for_group(struct consume_run *run, const rd_kafka_message_t *message)
{
    int64_t untested = record_filter_doubts(run->lines.filter).unchecked_count;
    if (record_lines_format(&run->lines, message, &run->line)) record_lines_print(&run->lines, &run->line);
    if (!record_reader_has_failed_lookup(run->lines.reader) || record_filter_doubts(run->lines.filter).unchecked_count == untested)
        return true;
    return !cli_failed(run->console.command,
                       "group %s stops before offset %lld of partition %d of %s, which cannot be tested without its schema. The next run "
                       "begins there; to skip the record, use skiff group reset",
                       run->group, (long long)message->offset, message->partition, run->console.rd.topic_name(message->rkt));
}

/* An application's settings can say so, too. That start must also be committed, or each run would skip what came since the last one. */
static bool does_group_begin_at_end(struct consume_run *run)
{
    struct slice reset = slice_str(pairs_get(&run->console.settings, "auto.offset.reset", "earliest"));
    return cli_has(run->console.command, "--from-end") ||
           (run->from_ms == NOT_GIVEN && str_list_has(SLICE_LITERAL("latest,largest,end"), reset));
}

/* A record is committed only after it has left this process, so the next run begins with the first one that was not printed. */
static bool consume_with_group(struct consume_run *run)
{
    struct receiver receiver = {&run->console,           run->topics.pattern ? NULL : run->access.topic,
                                run->topics.pattern,     .partition = RECEIVER_ALL_PARTITIONS,
                                .group = run->group,     .stops_at_end = cli_has(run->console.command, "--exit-at-end"),
                                .skips_forbidden = true, .from_ms = run->from_ms == NOT_GIVEN ? 0 : max_i64(run->from_ms, 1)};
    if (!run->topics.is_regex && run->topics.pattern) pairs_set(&run->console.settings, "exclude.internal.topics", "false");
    pairs_default(&run->console.settings, "auto.offset.reset", "earliest");
    receiver.places_group = true;
    receiver.offset = does_group_begin_at_end(run) ? RD_KAFKA_OFFSET_END : RD_KAFKA_OFFSET_BEGINNING;
    run->lines.follows = !receiver.stops_at_end;
    run->lines.needs_lookups = true;
    if (!check_piped_commits(run) || !receiver_open(&receiver)) return false;
    int64_t checked_us = console_now_us();
    bool is_stuck = false;
    while (!is_stuck && wants_more_records(run) && receiver_may_go_on(&receiver)) {
        if (console_now_us() - checked_us >= TOPIC_LIST_REFRESH_US) {
            warn_of_recreated_topics(run, &receiver);
            checked_us = console_now_us();
        }
        rd_kafka_message_t *message = receiver_next(&receiver, CONSOLE_POLL_MS);
        if (!message) continue;
        is_stuck = !print_for_group(run, message);
        if (!is_stuck && console_flush(&run->console)) receiver_confirm(&receiver, message);
        run->console.rd.message_destroy(message);
    }
    warn_of_recreated_topics(run, &receiver);
    if (run->console.output_errno == EPIPE && run->lines.printed_count > 1)
        cli_note(run->console.command,
                 "the next program has ended early, but group %s commits all %lld records that have entered the pipe. To read them "
                 "again, use skiff group reset",
                 run->group, (long long)run->lines.printed_count - 1);
    bool is_cut_short = is_stuck || receiver.has_skipped || (receiver.stops_at_end && (!receiver.has_joined || receiver.unfinished.count));
    bool is_decided = report_search(run, is_cut_short ? "the records behind the group's offsets" : NULL);
    return receiver_close(&receiver) && is_decided && !is_stuck;
}

/* ---- the command ---- */

static int check_consume_options(struct consume_run *run)
{
    const struct cli_command *command = run->console.command;
    if (run->offset != NOT_GIVEN && (command->word_count > 1 || cli_has(command, "--regex")))
        return cli_misused(command, "each topic has offsets of its own: --offset takes one topic");
    if (run->group && !*run->group) return cli_misused(command, "the name of the group is empty");
    if (!run->timeout_ms) return cli_misused(command, "--timeout must be more than 0");
    if (run->until_ms != NOT_GIVEN && run->from_ms >= run->until_ms) return cli_misused(command, "--from must be earlier than --until");
    return record_choices_read(&run->choices, &run->lines);
}

static bool consume_listed_topics(struct consume_run *run)
{
    struct console *console = &run->console;
    pairs_default(&console->settings, "client.id", "skiff-consume");
    pairs_default(&console->settings, "check.crcs", "true");
    if (cli_has(console->command, "--uncommitted")) pairs_set(&console->settings, "isolation.level", "read_uncommitted");
    pairs_default(&console->settings, "isolation.level", "read_committed");
    if (!topic_list_open(&run->topics, &run->access, console) ||
        !record_choices_open(&run->choices, &run->lines, record_codec_supplier(run->access.codec)))
        return false;
    run->is_filtered = cli_count(console->command, FILTER_OPTION_NAMES) > 0;
    run->lines.names_topics = run->topics.pattern != NULL;
    if (decoder_is_internal_topic(run->topics.at->name) && run->choices.decoders[PART_VALUE].kind == DECODER_AUTO)
        cli_note(console->command, "--decoder internal prints the records of %s as JSON", run->topics.at->name);
    return run->group ? consume_with_group(run) : consume_without_group(run);
}

static int run_consume(struct console *console)
{
    struct consume_run *run = CONTAINER_OF(console, struct consume_run, console);
    int status = check_consume_options(run);
    if (status == CLI_OK && !consume_listed_topics(run)) status = CLI_FAILED;
    record_line_deinit(&run->line);
    record_lines_end(&run->lines);
    record_choices_deinit(&run->choices);
    topic_list_close(&run->topics);
    topic_access_close(&run->access);
    return console_end_output(console) ? status : CLI_FAILED;
}

int command_consume(int argc, char **argv)
{
    struct consume_run run = {.access.partition = ALL_PARTITIONS,
                              .lines.console = &run.console,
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
         .not_with = "--offset --from-end"},
        {"--from-end", NULL, "only new records", .not_with = "--offset --until --exit-at-end"},
        {"--offset", "N", "begin at this offset", .integer = &run.offset, .max = INT64_MAX, .not_with = "--group"},
        {"--until", "TIME", "stop before a time, or at the end", .time_ms = &run.until_ms, .not_with = "--group"},
        {"--exit-at-end", NULL, "stop behind the records that are there now", .letter = 'e'},
        {"--max", "N", "stop after printing N records", .number = &run.count_max, .letter = 'n'},
        {"--partition", "N", "only this partition", .integer = &run.access.partition, .max = INT32_MAX, .letter = 'p',
         .not_with = "--group"},
        {"--regex", .help = "each TOPIC is a regular expression for whole names", .letter = 'r'},
        {"--group", "GROUP", "go on where this group stopped, and commit what is read", .text = &run.group, .letter = 'g'},
        {"--yes", NULL, "with --json, commit records also when they only have entered a pipe", .only_with = "--group"},
        RECORD_CHOICE_OPTIONS(&run.choices),
        {"--uncommitted", .help = "also the records of open and aborted transactions"},
        {"--timeout", "DURATION", "fail if records that are there do not come (30s)", .duration_ms = &run.timeout_ms,
         .not_with = "--group"},
        TOPIC_ACCESS_OPTIONS(&run.console, &run.access),
    };
    struct cli_command command = {
        .name = "consume",
        .arguments = "TOPIC...",
        .usage = "It begins with the oldest record, and waits for new ones until ^C. Records with a\n"
                 "schema are printed as JSON, which the filters see. Filters may be repeated.\n"
                 "With --group, --from and --from-end apply where the group has no offset yet.\n",
        .example = "orders --last 10\norders --from 2h --until 1h --filter '\"city\":\"Oslo\"'\norders -e --print offset,key,value\n"
                   "orders -e --where 'value.status == \"NEW\" and value.total > 100'\norders -e --where 'cannot be decoded' --json\n"
                   "--regex 'orders.*' --format '%t %p %o %s\\n'",
        .options = options,
        .option_count = ARRAY_COUNT(options)};
    return console_run(&run.console, &command, argc, argv, run_consume);
}
