/* `skiff console-producer`: each line of stdin becomes a record. */
#include "broker/cli/command/cli.h"
#include "broker/cli/records/line_format.h"
#include "broker/cli/records/line_producer.h"
#include "broker/cli/offline/value_type.h"
#include "common/array.h"

struct console_producer {
    struct line_producer lines;
    struct line_format format;
};

static bool send_formatted_line(struct line_producer *lines, struct slice line)
{
    return line_format_send(&CONTAINER_OF(lines, struct console_producer, lines)->format, &lines->sender, line);
}

static int run_console_producer(struct console *console)
{
    const struct cli_command *command = console->command;
    const char *reader = cli_value(command, "--line-reader"), *codec = cli_value(command, "--compression-codec");
    struct console_producer producer = {.lines = {.sender = {.console = console, .topic = cli_value(command, "--topic"), .unit = "line"},
                                                  .send = send_formatted_line,
                                                  .is_synchronous = cli_has(command, "--sync")}};
    struct sender *sender = &producer.lines.sender;
    if (!sender->topic || !*sender->topic) return cli_misused(command, "say with --topic where the lines go");
    if (reader && strcmp(java_simple_name(reader), "LineMessageReader") != 0)
        return cli_failed(command, "%s is not built in, and Java classes cannot be loaded: leave --line-reader out", reader);
    if (codec || cli_has(command, "--compress")) pairs_set(&console->settings, "compression.type", codec && *codec ? codec : "gzip");
    pairs_default(&console->settings, "client.id", "console-producer");
    pairs_default(&console->settings, "retries", "3");
    /* librdkafka does not split a batch that is too large for the topic, and its own batches have up to 1 MB. */
    pairs_default(&console->settings, "batch.size", "16384");
    if (!line_format_init(&producer.format, console) || !sender_open(sender)) return CLI_FAILED;
    return line_producer_run(&producer.lines) ? CLI_OK : CLI_FAILED;
}

int command_console_producer(int argc, char **argv)
{
    struct console console = {0};
    const struct cli_option options[] = {
        {"--topic", "TOPIC", .help = "where the records go"},
        CONSOLE_OPTIONS(&console, "producer"),
        {"--reader-property", "KEY=VALUE", "how lines are parsed, see above; may be repeated", .texts = &console.format_properties},
        {"--reader-config", "FILE", .help = "properties from a file, as KEY=VALUE lines"},
        {"--line-reader", "CLASS", .help = "only LineMessageReader"},
        {"--sync", NULL, .help = "wait for each record, and stop at the first that fails"},
        {"--compression-codec", "[CODEC]", .help = "none, gzip (without a value), snappy, lz4 or zstd"},
        {"--request-required-acks", "0|1|all", .help = HELP_SETS "acks"},
        {"--batch-size", "BYTES", .help = HELP_SETS "batch.size"},
        {"--max-partition-memory-bytes", "BYTES", .help = HELP_SETS "batch.size"},
        {"--timeout", "MS", .help = HELP_SETS "linger.ms"},
        {"--message-send-max-retries", "N", .help = HELP_SETS "retries"},
        {"--retry-backoff-ms", "MS", .help = HELP_SETS "retry.backoff.ms"},
        {"--request-timeout-ms", "MS", .help = HELP_SETS "request.timeout.ms"},
        {"--metadata-expiry-ms", "MS", .help = HELP_SETS "metadata.max.age.ms"},
        {"--max-block-ms", "MS", .help = HELP_SETS "max.block.ms"},
        {"--max-memory-bytes", "BYTES", .help = HELP_SETS "buffer.memory"},
        {"--socket-buffer-size", "BYTES", .help = HELP_SETS "send.buffer.bytes"},
        {"--property", "KEY=VALUE", HELP_OLD_NAME "--reader-property", .texts = &console.format_properties},
        {"--producer-property", "KEY=VALUE", HELP_OLD_NAME "--command-property", .texts = &console.client_properties},
        {"--compress", NULL, .help = HELP_OLD_NAME "--compression-codec"},
        {"--new-producer", NULL, .help = HELP_NO_EFFECT},
        {"--old-producer", NULL, .help = HELP_NO_EFFECT},
        {"--key-serializer", "CLASS", .help = HELP_NO_EFFECT},
        {"--value-serializer", "CLASS", .help = HELP_NO_EFFECT},
        {"--queue-size", "N", .help = HELP_NO_EFFECT},
    };
    struct cli_command command = {
        .name = "console-producer",
        .usage = "usage: skiff console-producer --topic TOPIC [OPTION]...\n\n"
                 "Sends each line of the input as a record, until the input ends (^D). Reader properties, with their defaults:\n"
                 "  parse.key=false  key.separator=TAB  parse.headers=false  headers.delimiter=TAB  headers.separator=,\n"
                 "  headers.key.separator=:  null.marker (none)  ignore.error=false\n",
        .example = "--bootstrap-server localhost:9092 --topic events\n"
                   "--topic users --reader-property parse.key=true --reader-property key.separator=: <users.txt",
        .options = options,
        .option_count = ARRAY_COUNT(options),
        .dialect = CLI_KAFKA};
    return console_run(&console, &command, argc, argv, run_console_producer);
}
