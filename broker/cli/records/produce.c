/* `skiff produce`: sends arguments, a file or the lines of stdin, as they are or encoded by a schema. */
#include "broker/cli/command/cli.h"
#include "broker/cli/records/line_format.h"
#include "broker/cli/records/line_producer.h"
#include "broker/cli/records/send_checks.h"
#include "common/array.h"
#include "common/str.h"

#include <errno.h>

struct produce_run {
    struct console console;
    struct topic_access access;
    struct line_producer lines;
    struct send_checks checks;
    struct cli_texts headers;
    const char *key, *key_separator, *null_text, *message;
    int64_t version, timestamp;                         /* 0: the latest; the time of sending */
    struct record_encoder *key_encoder, *value_encoder; /* NULL: the bytes are sent as they are */
};

/* ---- one record ---- */

static bool encode_produced_part(struct produce_run *run, struct record_encoder *encoder, const char *what, struct slice *bytes)
{
    struct value_error error;
    if (!encoder || slice_is_null(*bytes)) return true;
    *bytes = record_encode(encoder, slice_str(encoder == run->value_encoder ? run->message : NULL), *bytes, &error);
    if (!slice_is_null(*bytes)) return true;
    cli_note(run->console.command, "the %s of %s %lld does not fit its schema: %s; it and those after it are not sent", what,
             run->lines.sender.unit, (long long)run->lines.line_number, error.message);
    return false;
}

static rd_kafka_headers_t *make_produced_headers(const struct produce_run *run)
{
    const struct rdkafka *rd = &run->console.rd;
    rd_kafka_headers_t *headers = run->headers.count ? rd->headers_new(run->headers.count) : NULL;
    for (size_t i = 0; i < run->headers.count; i++) {
        const char *name = run->headers.at[i], *value = strchr(name, '=') + 1;
        (void)rd->header_add(headers, name, value - 1 - name, value, (ssize_t)strlen(value));
    }
    return headers;
}

/* An empty line is no JSON, and editors leave such lines. */
static bool send_produced_line(struct line_producer *lines, struct slice value)
{
    struct produce_run *run = CONTAINER_OF(lines, struct produce_run, lines);
    struct slice key = slice_str(run->key);
    if (!lines->given && (run->value_encoder || run->key_separator) && str_trim(value).n == 0) {
        lines->sender.skipped++;
        return true;
    }
    if (run->key_separator && !line_cut(&value, run->key_separator, &key))
        return !cli_failed(run->console.command, "%s %lld has no '%s' behind its key; it and those after it are not sent",
                           lines->sender.unit, (long long)lines->line_number, cli_value(run->console.command, "--key-separator"));
    if (run->null_text && slice_equal_str(value, run->null_text)) value = SLICE_NULL;
    if (!encode_produced_part(run, run->key_encoder, "key", &key) || !encode_produced_part(run, run->value_encoder, "value", &value))
        return false;
    struct outgoing_record record = {
        key, value, NULL, run->timestamp, run->access.partition != ALL_PARTITIONS, (int32_t)run->access.partition};
    if (!send_checks_pass(&run->checks, &record)) return false;
    record.headers = make_produced_headers(run);
    sender_send(&lines->sender, record);
    return true;
}

/* ---- the command ---- */

static bool open_produce_encoder(struct produce_run *run, const char *flag, const char *option, const char *part, int64_t version,
                                 struct record_encoder **encoder)
{
    struct console *console = &run->console;
    const char *subject = cli_value(console->command, option);
    if (!subject && !cli_has(console->command, flag)) return true;
    if (!subject) subject = CONSOLE_TEXT(console, "%s-%s", run->access.topic, part);
    *encoder =
        record_codec_encoder(run->access.codec, slice_str(subject), version ? CONSOLE_TEXT(console, "%lld", (long long)version) : NULL);
    return *encoder || !cli_failed(console->command, "the schema of %s is needed, so nothing was sent: %s", subject,
                                   record_codec_reason(run->access.codec));
}

/* JSON may be saved in any encoding of text. Other files are bytes. */
static bool read_produced_file(struct produce_run *run, const char *path, struct slice *value)
{
    struct console *console = &run->console;
    if (strcmp(path, "-") == 0) path = "/dev/stdin";
    if (run->value_encoder) return text_file_read(console->command, path, &console->arena, value);
    int error = text_file_load(path, LINE_BYTES_MAX, false, &console->arena, value);
    return !error ||
           !cli_failed(console->command, "cannot read %s: %s", path, error == EFBIG ? "it has more than 128 MiB" : strerror(error));
}

static bool choose_produced_values(struct produce_run *run)
{
    const struct cli_command *command = run->console.command;
    const char *path = cli_value(command, "--file");
    struct slice *values = arena_calloc(&run->console.arena, command->word_count, sizeof *values);
    for (size_t i = 1; i < command->word_count; i++) values[run->lines.given_count++] = slice_str(command->words[i]);
    if (path && !read_produced_file(run, path, &values[run->lines.given_count++])) return false;
    run->lines.given = run->lines.given_count ? values : NULL;
    run->lines.sender.unit = run->lines.given ? "record" : "line";
    return true;
}

/* The client setting leaves the choice to librdkafka, and the checks must know what that will choose. */
static int choose_produce_partitioner(struct produce_run *run)
{
    const struct cli_command *command = run->console.command;
    const char *own = cli_value(command, "--partitioner"), *setting = pairs_find(&run->console.settings, "partitioner");
    enum partitioner *partitioner = &run->lines.sender.partitioner;
    if (own && setting) return cli_misused(command, "give --partitioner or the client setting partitioner, not both");
    if (own && !partitioner_parse(slice_str(own), partitioner))
        return cli_misused(command, "--partitioner takes " PARTITIONER_CHOICES ", not '%s'", own);
    if (setting && !partitioner_parse(slice_str(setting), partitioner)) run->checks.is_done_with_keys = true;
    return CLI_OK;
}

static int check_produce_options(struct produce_run *run)
{
    const struct cli_command *command = run->console.command;
    if (cli_has(command, "--file") && command->word_count > 1) return cli_misused(command, "give values or --file, not both");
    if (run->key_separator && !*run->key_separator) return cli_misused(command, "--key-separator is empty");
    if (run->key_separator && strcmp(run->key_separator, "\\t") == 0) run->key_separator = "\t";
    if (cli_count(command, "--encode-key --key-subject") && !run->key && !run->key_separator)
        return cli_misused(command, "there is no key to encode: add --key or --key-separator");
    for (size_t i = 0; i < run->headers.count; i++)
        if (!strchr(run->headers.at[i], '=')) return cli_misused(command, "--header takes NAME=VALUE, not '%s'", run->headers.at[i]);
    if (slice_equal_str(slice_str(cli_value(command, "--timestamp")), "now"))
        run->timestamp = 0;
    else if (cli_has(command, "--timestamp") && run->timestamp <= 0)
        return cli_misused(command, "--timestamp must be after the start of 1970");
    return choose_produce_partitioner(run);
}

static const char *explain_invalid_record(struct sender *sender)
{
    return send_checks_explain_invalid(&CONTAINER_OF(sender, struct produce_run, lines.sender)->checks);
}

static bool send_produced_records(struct produce_run *run)
{
    struct sender *sender = &run->lines.sender;
    sender->console = &run->console;
    sender->topic = run->access.topic;
    sender->explain_invalid = explain_invalid_record;
    pairs_default(&run->console.settings, "client.id", "skiff-produce");
    if (!open_produce_encoder(run, "--encode", "--subject", "value", run->version, &run->value_encoder) ||
        !open_produce_encoder(run, "--encode-key", "--key-subject", "key", 0, &run->key_encoder) || !choose_produced_values(run) ||
        !sender_open(sender))
        return false;
    bool is_whole = line_producer_run(&run->lines);
    if (!run->console.is_json)
        (void)printf("Wrote %lld record%s to %s.\n", (long long)sender->written, sender->written == 1 ? "" : "s", sender->topic);
    return is_whole;
}

static int run_produce(struct console *console)
{
    struct produce_run *run = CONTAINER_OF(console, struct produce_run, console);
    int status = check_produce_options(run);
    if (status != CLI_OK) return status;
    bool is_whole = topic_access_open(&run->access, console) && send_produced_records(run);
    topic_access_close(&run->access);
    return is_whole ? CLI_OK : CLI_FAILED;
}

int command_produce(int argc, char **argv)
{
    struct produce_run run = {.access.partition = ALL_PARTITIONS, .lines = {.send = send_produced_line, .drops_mark = true}};
    run.checks = (struct send_checks){.lines = &run.lines, .access = &run.access};
    const struct cli_option options[] = {
        {"--key", "KEY", "the key of each record", .text = &run.key, .letter = 'k', .not_with = "--key-separator"},
        {"--key-separator", "TEXT", "each line is a key, this text and a value; \\t is a tab", .text = &run.key_separator},
        {"--header", "NAME=VALUE", "a header of each record; may be repeated", .texts = &run.headers, .letter = 'H'},
        {"--partition", "N", "send there, whatever the key", .integer = &run.access.partition, .max = INT32_MAX, .letter = 'p'},
        {"--partitioner", "NAME", .help = "of keys: " PARTITIONER_CHOICES, .not_with = "--partition"},
        {"--timestamp", "TIME", "of each record (now)", .time_ms = &run.timestamp},
        {"--file", "FILE", .help = "send the whole file as one value; - is stdin", .not_with = "--key-separator"},
        {"--null", "TEXT", "a value that stands for null, which is a tombstone", .text = &run.null_text},
        {"--encode", .help = "values are JSON; encode them by the schema of TOPIC-value"},
        {"--subject", "SUBJECT", .help = "like --encode, by the schema of this subject"},
        {"--version", "N", "of the values' schema (the latest)", .number = &run.version, .only_with = "--encode --subject"},
        {"--message", "NAME", "of a Protobuf schema (its first)", .text = &run.message, .only_with = "--encode --subject"},
        {"--encode-key", .help = "keys are JSON; encode them by the schema of TOPIC-key"},
        {"--key-subject", "SUBJECT", .help = "like --encode-key, by the schema of this subject"},
        TOPIC_ACCESS_OPTIONS(&run.console, &run.access),
    };
    struct cli_command command = {.name = "produce",
                                  .arguments = "TOPIC [VALUE]...",
                                  .usage = "Without values, each line of stdin is one. The status is 0 when all are acknowledged.\n",
                                  .example = "greetings hello\nusers --key-separator : <users.txt\norders --encode --key 17 '{\"id\": 17}'",
                                  .options = options,
                                  .option_count = ARRAY_COUNT(options)};
    return console_run(&run.console, &command, argc, argv, run_produce);
}
