/* `skiff console-producer`: each line of stdin becomes a record. */
#include "broker/cli/command/cli.h"
#include "broker/cli/console/line_format.h"
#include "broker/cli/offline/value_type.h"
#include "broker/client/terminal.h"
#include "common/array.h"
#include "common/writer.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#define READ_BYTES     8192
#define LINE_BYTES_MAX (128 << 20)

struct line_producer {
    struct sender sender;
    struct line_format format;
    struct writer line; /* what has been read of the next one */
    bool prompts, is_synchronous, is_behind_return;
};

static void print_line_outcome(struct sender *sender, const struct ticket *ticket, const rd_kafka_message_t *message)
{
    struct json json = {.print = terminal_print_json};
    json_begin_object(&json, NULL);
    json_put_number(&json, "line", ticket->number);
    json_put_text(&json, "topic", slice_str(sender->topic));
    json_put_known(&json, "partition", message->err ? -1 : message->partition);
    json_put_known(&json, "offset", message->err ? -1 : message->offset);
    json_put_text(&json, "error", message->err ? slice_str(sender->console->rd.err2str(message->err)) : SLICE_NULL);
    json_end(&json);
}

static void prompt_for_line(const struct line_producer *producer)
{
    if (!producer->prompts) return;
    (void)putchar('>');
    (void)fflush(stdout);
}

/* Records are bytes, so nothing is converted. But UTF-16 would be cut in the middle of its line ends. */
static bool check_byte_order_mark(const struct cli_command *command, struct slice line)
{
    if (line.n >= 3 && memcmp(line.p, "\xEF\xBB\xBF", 3) == 0)
        cli_note(command, "the input begins with a byte-order mark, which becomes a part of the first record; `tail -c +4` removes it");
    if (line.n < 2 || (memcmp(line.p, "\xFF\xFE", 2) != 0 && memcmp(line.p, "\xFE\xFF", 2) != 0)) return true;
    cli_note(command, "the input is UTF-16: pass it through `iconv -f UTF-16 -t UTF-8`; nothing was sent");
    return false;
}

static bool send_input_line(struct line_producer *producer)
{
    struct sender *sender = &producer->sender;
    struct slice line = writer_slice(&producer->line);
    if (sender->sent == 0 && !check_byte_order_mark(sender->console->command, line)) return false;
    if (!line_format_send(&producer->format, sender, line)) return false;
    buf_unref(writer_take(&producer->line));
    if (producer->is_synchronous) sender_flush(sender);
    prompt_for_line(producer);
    return !producer->is_synchronous || !sender->failed;
}

/* As in Java, a line ends with LF, CR or both. */
static bool take_input_bytes(struct line_producer *producer, struct slice bytes)
{
    size_t from = 0;
    for (size_t at = 0; at < bytes.n; at++) {
        bool has_ended = producer->is_behind_return && bytes.p[at] == '\n';
        producer->is_behind_return = bytes.p[at] == '\r';
        if (bytes.p[at] != '\n' && bytes.p[at] != '\r') continue;
        if (!sender_may_go_on(&producer->sender)) return true;
        writer_bytes(&producer->line, slice_make(bytes.p + from, at - from));
        from = at + 1;
        if (!has_ended && !send_input_line(producer)) return false;
    }
    writer_bytes(&producer->line, slice_make(bytes.p + from, bytes.n - from));
    if (writer_size(&producer->line) <= LINE_BYTES_MAX) return true;
    cli_note(producer->sender.console->command, "line %lld has more than %d MiB: it and those after it are not sent",
             (long long)producer->sender.sent + 1, LINE_BYTES_MAX >> 20);
    return false;
}

static bool send_all_input(struct line_producer *producer)
{
    uint8_t bytes[READ_BYTES];
    prompt_for_line(producer);
    for (; sender_may_go_on(&producer->sender); sender_poll(&producer->sender, 0)) {
        struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
        if (poll(&input, 1, CONSOLE_POLL_MS) <= 0) continue;
        ssize_t size = read(STDIN_FILENO, bytes, sizeof bytes);
        if (size == 0) return writer_size(&producer->line) == 0 || send_input_line(producer);
        if (size > 0 && !take_input_bytes(producer, slice_make(bytes, (size_t)size))) return false;
        if (size > 0 || errno == EINTR || errno == EAGAIN) continue;
        cli_note(producer->sender.console->command, "cannot read the input: %s", strerror(errno));
        return false;
    }
    return true;
}

static int run_console_producer(struct console *console)
{
    const struct cli_command *command = console->command;
    const char *reader = cli_value(command, "--line-reader"), *codec = cli_value(command, "--compression-codec");
    struct line_producer producer = {
        .sender = {console, cli_value(command, "--topic"), "line", .on_outcome = console->is_json ? print_line_outcome : NULL},
        .prompts = isatty(STDIN_FILENO) && isatty(STDOUT_FILENO) && !console->is_json,
        .is_synchronous = cli_has(command, "--sync")};
    struct sender *sender = &producer.sender;
    if (!sender->topic || !*sender->topic) return cli_misused(command, "say with --topic where the lines go");
    if (reader && strcmp(java_simple_name(reader), "LineMessageReader") != 0)
        return cli_failed(command, "%s is not built in, and Java classes cannot be loaded: leave --line-reader out", reader);
    if (codec || cli_has(command, "--compress")) pairs_set(&console->settings, "compression.type", codec && *codec ? codec : "gzip");
    pairs_default(&console->settings, "client.id", "console-producer");
    pairs_default(&console->settings, "retries", "3");
    /* librdkafka does not split a batch that is too large for the topic, and its own batches have up to 1 MB. */
    pairs_default(&console->settings, "batch.size", "16384");
    if (!line_format_init(&producer.format, console) || !sender_open(sender)) return CLI_FAILED;
    if (!isatty(STDIN_FILENO) && !console->is_json) sender->progress = progress_begin("sending lines to %s", sender->topic);
    bool is_read = send_all_input(&producer);
    bool is_cut_short = console_signal() && !isatty(STDIN_FILENO);
    if (producer.prompts) (void)putchar('\n');
    bool is_written = sender_finish(sender);
    if (is_cut_short) cli_note(command, "stopped by a signal after line %lld: the rest of the input is not sent", (long long)sender->sent);
    sender_close(sender);
    writer_deinit(&producer.line);
    return is_read && is_written ? CLI_OK : CLI_FAILED;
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
