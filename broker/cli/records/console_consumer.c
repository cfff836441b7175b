/* `skiff console-consumer`: prints records. */
#include "broker/cli/command/cli.h"
#include "broker/cli/command/progress.h"
#include "broker/cli/records/formatter.h"
#include "broker/cli/records/receiver.h"
#include "common/array.h"
#include "common/str.h"

#include <strings.h>

struct record_printer {
    struct console console;
    struct receiver receiver;
    struct formatter formatter;
    int64_t count_max, timeout_ms; /* negative: none */
    bool skips_errors;
    int64_t count;
};

/* Returns NULL if the command is to end. */
static rd_kafka_message_t *await_record(struct record_printer *printer)
{
    struct receiver *receiver = &printer->receiver;
    rd_kafka_message_t *message = receiver_next(receiver, 0);
    if (message || !console_flush(&printer->console)) return message;
    struct progress *progress =
        receiver->group && receiver->member && !receiver->has_joined ? progress_begin("joining group %s", receiver->group) : NULL;
    bool is_late = false;
    for (int64_t began_us = console_now_us(); !message && !is_late && receiver_may_go_on(receiver);) {
        message = receiver_next(receiver, CONSOLE_POLL_MS);
        is_late = !message && printer->timeout_ms >= 0 && (console_now_us() - began_us) / 1000 >= printer->timeout_ms;
        if (!receiver->has_joined) continue;
        progress_end(progress);
        progress = NULL;
    }
    progress_end(progress);
    if (is_late) cli_note(printer->console.command, "no record has come for %lld ms (--timeout-ms)", (long long)printer->timeout_ms);
    return message;
}

/* A group commits a record only after it has left this process, so the next run begins with the first one that was not printed. */
static bool print_received_records(struct record_printer *printer)
{
    struct receiver *receiver = &printer->receiver;
    while (printer->count != printer->count_max && receiver_may_go_on(receiver) && !printer->console.output_errno) {
        rd_kafka_message_t *message = await_record(printer);
        if (!message) break;
        printer->count++;
        bool is_done = printer->formatter.print(&printer->formatter, message) || printer->skips_errors;
        if (is_done && (receiver->group || ferror(stdout)) && console_flush(&printer->console)) receiver_confirm(receiver, message);
        printer->console.rd.message_destroy(message);
        if (!is_done) return false;
    }
    return console_end_output(&printer->console);
}

static int choose_first_offset(struct console *console, int64_t *offset)
{
    const char *given = cli_value(console->command, "--offset");
    bool is_from_beginning = cli_has(console->command, "--from-beginning");
    const char *reset = pairs_get(&console->settings, "auto.offset.reset", is_from_beginning ? "earliest" : "latest");
    bool is_earliest = strcasecmp(reset, "earliest") == 0 || strcasecmp(reset, "smallest") == 0;
    if (is_from_beginning && !is_earliest)
        return cli_misused(console->command, "--from-beginning cannot be used with auto.offset.reset=%s", reset);
    pairs_set(&console->settings, "auto.offset.reset", reset);
    if (given) is_earliest = strcasecmp(given, "earliest") == 0;
    *offset = is_earliest ? RD_KAFKA_OFFSET_BEGINNING : RD_KAFKA_OFFSET_END;
    if (!given || is_earliest || strcasecmp(given, "latest") == 0 || (str_parse_i64(slice_str(given), offset) && *offset >= 0))
        return CLI_OK;
    return cli_misused(console->command, "--offset takes earliest, latest or a number from 0 on, not '%s'", given);
}

static int choose_consumer_group(struct console *console, struct receiver *receiver)
{
    const char *group = pairs_get(&console->settings, "group.id", receiver->group);
    if (!group) return CLI_OK;
    if (!*group) return cli_misused(console->command, "the name of the group is empty");
    if (receiver->group && strcmp(group, receiver->group) != 0)
        return cli_misused(console->command, "--group %s and group.id=%s name two groups", receiver->group, group);
    if (receiver->partition != RECEIVER_ALL_PARTITIONS)
        return cli_misused(console->command, "--partition cannot be used with the group %s, which assigns the partitions itself", group);
    receiver->group = group;
    return CLI_OK;
}

static int run_console_consumer(struct console *console)
{
    struct record_printer *printer = CONTAINER_OF(console, struct record_printer, console);
    struct receiver *receiver = &printer->receiver;
    if (!receiver->topic == !receiver->pattern) return cli_misused(console->command, "give either --topic or --include");
    if (choose_consumer_group(console, receiver) != CLI_OK || choose_first_offset(console, &receiver->offset) != CLI_OK) return CLI_FAILED;
    receiver->is_negated = cli_has(console->command, "--blacklist");
    pairs_default(&console->settings, "client.id", "console-consumer");
    pairs_default(&console->settings, "check.crcs", "true");
    if (!formatter_init(&printer->formatter, console) || !receiver_open(receiver)) return CLI_FAILED;
    bool is_printed = print_received_records(printer);
    (void)fprintf(stderr, "Processed a total of %lld messages\n", (long long)printer->count);
    bool is_closed = receiver_close(receiver);
    if (cli_has(console->command, "--enable-systest-events")) (void)puts("shutdown_complete");
    return is_printed && is_closed ? CLI_OK : CLI_FAILED;
}

int command_console_consumer(int argc, char **argv)
{
    struct record_printer printer = {
        .receiver = {&printer.console, .partition = RECEIVER_ALL_PARTITIONS}, .count_max = -1, .timeout_ms = -1};
    struct console *console = &printer.console;
    const struct cli_option options[] = {
        {"--topic", "TOPIC", "the topic to read", .text = &printer.receiver.topic},
        {"--include", "REGEX", "read all topics whose whole name matches", .text = &printer.receiver.pattern},
        {"--from-beginning", NULL, "begin with the oldest record, unless the group has an offset", .not_with = "--offset"},
        {"--group", "GROUP", "share the partitions with its members, and commit offsets", .text = &printer.receiver.group},
        {"--partition", "N", "read only this one", .integer = &printer.receiver.partition, .max = INT32_MAX, .only_with = "--topic"},
        {"--offset", "N", "begin there; or earliest, latest", .only_with = "--partition"},
        {"--max-messages", "N", "exit after this many records", .integer = &printer.count_max, .min = -1, .max = INT64_MAX},
        {"--timeout-ms", "MS", "exit when no record has arrived for this long", .integer = &printer.timeout_ms},
        CONSOLE_OPTIONS(console, "consumer"),
        {"--formatter-property", "KEY=VALUE", "what is printed, see above; may be repeated", .texts = &console->format_properties},
        {"--formatter-config", "FILE", .help = "properties from a file, as KEY=VALUE lines"},
        {"--formatter", "CLASS", .help = "Default-, NoOp-, Offsets- or GroupMetadataMessageFormatter"},
        {"--key-deserializer", "CLASS", .help = "one of Kafka's, such as LongDeserializer"},
        {"--value-deserializer", "CLASS", .help = "the class that decodes values"},
        {"--skip-message-on-error", NULL, "continue after a record that cannot be deserialized", .flag = &printer.skips_errors},
        {"--isolation-level", "read_committed|read_uncommitted", .help = HELP_SETS "isolation.level"},
        {"--enable-systest-events", NULL, .help = "print shutdown_complete at the end"},
        {"--property", "KEY=VALUE", HELP_OLD_NAME "--formatter-property", .texts = &console->format_properties},
        {"--consumer-property", "KEY=VALUE", HELP_OLD_NAME "--command-property", .texts = &console->client_properties},
        {"--whitelist", "REGEX", HELP_OLD_NAME "--include", .text = &printer.receiver.pattern, .not_with = "--include"},
        {"--blacklist", "REGEX", "for old scripts: all topics but these", .text = &printer.receiver.pattern,
         .not_with = "--include --whitelist"},
        {"--consumer-timeout-ms", "MS", HELP_OLD_NAME "--timeout-ms", .integer = &printer.timeout_ms},
        {"--new-consumer", NULL, .help = HELP_NO_EFFECT},
        {"--delete-consumer-offsets", NULL, .help = HELP_NO_EFFECT},
    };
    struct cli_command command = {
        .name = "console-consumer",
        .usage = "usage: skiff console-consumer --topic TOPIC [OPTION]...\n\n"
                 "Prints the records that arrive, until ^C. Formatter properties, with their defaults:\n"
                 "  print.value=true  print.key, print.timestamp, print.partition, print.offset, print.epoch, print.headers=false\n"
                 "  key.separator=TAB  line.separator=NEWLINE  headers.separator=,  null.literal=null\n"
                 "  key.deserializer, value.deserializer, headers.deserializer (none)\n",
        .example = "--bootstrap-server localhost:9092 --topic events --from-beginning\n"
                   "--topic counts --formatter-property print.key=true --value-deserializer LongDeserializer",
        .options = options,
        .option_count = ARRAY_COUNT(options),
        .dialect = CLI_KAFKA};
    return console_run(console, &command, argc, argv, run_console_consumer);
}
