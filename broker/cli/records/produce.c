/* `skiff produce`: sends arguments, a file or the lines of stdin: as they are, encoded by a schema, or as whole records. */
#include "broker/cli/command/cli.h"
#include "broker/cli/records/line_format.h"
#include "broker/cli/records/line_producer.h"
#include "broker/cli/records/resend.h"
#include "common/array.h"
#include "common/str.h"

#include <errno.h>

struct produce_run {
    struct console console;
    struct topic_access access;
    struct line_producer lines;
    struct send_checks checks;
    struct resend resend;          /* its encoders and its message are those of plain lines, too */
    struct produced_record common; /* what the options give to each record */
    struct writer encoded_key;
    struct cli_texts headers;
    const char *key, *key_separator, *null_text;
    int64_t version; /* 0: the latest */
    bool has_noted_key_version;
};

/* ---- one record ---- */

static bool encode_produced_part(struct produce_run *run, enum part_side side, struct slice *bytes)
{
    struct value_error error;
    struct record_encoder *encoder = run->resend.encoders[side];
    if (!encoder || slice_is_null(*bytes)) return true;
    *bytes = record_encode(encoder, slice_str(side == PART_VALUE ? run->resend.message : NULL), *bytes, &error);
    if (!slice_is_null(*bytes)) return true;
    cli_note(run->console.command, "the %s of %s %lld does not fit its schema: %s; it and those after it are not sent",
             part_side_name(side), run->lines.sender.unit, (long long)run->lines.line_number, error.message);
    return false;
}

/* The value may be encoded by the same schema, which keeps only one result. */
static struct slice keep_encoded_key(struct produce_run *run, struct slice key)
{
    if (!run->resend.encoders[PART_KEY] || slice_is_null(key)) return key;
    if (run->encoded_key.buf) run->encoded_key.buf->size = 0;
    writer_bytes(&run->encoded_key, key);
    return writer_slice(&run->encoded_key);
}

/* Compaction compares the bytes of keys, and those include the schema's id. */
static void note_tombstone_key_version(struct produce_run *run)
{
    const struct record_schema *schema = run->resend.encoders[PART_KEY] ? record_encoder_schema(run->resend.encoders[PART_KEY]) : NULL;
    if (!schema || schema->version <= 1 || run->has_noted_key_version) return;
    run->has_noted_key_version = true;
    cli_note(run->console.command,
             "a tombstone deletes only the records whose key has version %d of its schema, too. For an older record, set the value in "
             "its line from consume --json to null, and send that with --records",
             schema->version);
}

static bool send_record_line(struct line_producer *lines, struct slice line)
{
    struct produce_run *run = CONTAINER_OF(lines, struct produce_run, lines);
    return resend_line(&run->resend, line, &run->common);
}

/* An empty line is no JSON, and editors leave such lines. */
static bool send_produced_line(struct line_producer *lines, struct slice value)
{
    struct produce_run *run = CONTAINER_OF(lines, struct produce_run, lines);
    struct slice key = slice_str(run->key);
    if (!lines->given && (run->resend.encoders[PART_VALUE] || run->key_separator) && str_trim(value).n == 0) {
        lines->sender.skipped++;
        return true;
    }
    if (run->key_separator && !line_cut(&value, run->key_separator, &key))
        return !cli_failed(run->console.command, "%s %lld has no '%s' behind its key; it and those after it are not sent",
                           lines->sender.unit, (long long)lines->line_number, cli_value(run->console.command, "--key-separator"));
    if (run->null_text && slice_equal_str(value, run->null_text)) value = SLICE_NULL;
    if (!encode_produced_part(run, PART_KEY, &key)) return false;
    struct produced_record record = run->common;
    record.plain.key = keep_encoded_key(run, key);
    if (!encode_produced_part(run, PART_VALUE, &value)) return false;
    record.plain.value = value;
    if (slice_is_null(value)) note_tombstone_key_version(run);
    /* All that an encoder writes has the format of its first record. */
    for (enum part_side side = PART_KEY; side < PART_SIDES; side++)
        record.is_judged[side] = run->resend.encoders[side] && lines->sender.sent > 0;
    return send_checks_send(&run->checks, &record);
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
    if (run->resend.encoders[PART_VALUE]) return text_file_read(console->command, path, &console->arena, value);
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
    if (cli_count(command, "--encode-key --key-subject") && !cli_count(command, "--key --key-separator --records"))
        return cli_misused(command, "there is no key to encode: add --key or --key-separator");
    for (size_t i = 0; i < run->headers.count; i++)
        if (!strchr(run->headers.at[i], '=')) return cli_misused(command, "--header takes NAME=VALUE, not '%s'", run->headers.at[i]);
    if (slice_equal_str(slice_str(cli_value(command, "--timestamp")), "now"))
        run->common.plain.timestamp = 0;
    else if (cli_has(command, "--timestamp") && run->common.plain.timestamp <= 0)
        return cli_misused(command, "--timestamp must be after the start of 1970");
    return choose_produce_partitioner(run);
}

static const char *explain_invalid_record(struct sender *sender)
{
    return send_checks_explain_invalid(&CONTAINER_OF(sender, struct produce_run, lines.sender)->checks);
}

static void prepare_common_record(struct produce_run *run)
{
    struct plain_record *plain = &run->common.plain;
    struct record_header *headers = arena_calloc(&run->console.arena, run->headers.count, sizeof *headers);
    for (size_t i = 0; i < run->headers.count; i++) {
        headers[i].value = slice_str(run->headers.at[i]);
        (void)str_split(&headers[i].value, '=', &headers[i].key);
    }
    plain->topic = run->access.topic;
    plain->partition = (int32_t)run->access.partition;
    plain->headers = headers;
    plain->header_count = run->headers.count;
    run->common.former_partition = -1;
    run->resend.replaces_timestamps = cli_has(run->console.command, "--timestamp");
    if (run->checks.has_copies) run->lines.send = send_record_line;
}

static bool prepare_copy(struct produce_run *run)
{
    if (!run->checks.has_copies) return true;
    send_checks_allow_topic_size(&run->checks);
    run->lines.sender.copy = copy_progress_open(run->console.command, run->access.topic, cli_value(run->console.command, "--resume"));
    return run->lines.sender.copy != NULL;
}

static bool send_produced_records(struct produce_run *run)
{
    struct sender *sender = &run->lines.sender;
    sender->console = &run->console;
    sender->topic = run->access.topic;
    sender->explain_invalid = explain_invalid_record;
    prepare_common_record(run);
    pairs_default(&run->console.settings, "client.id", "skiff-produce");
    if (!open_produce_encoder(run, "--encode", "--subject", "value", run->version, &run->resend.encoders[PART_VALUE]) ||
        !open_produce_encoder(run, "--encode-key", "--key-subject", "key", 0, &run->resend.encoders[PART_KEY]) ||
        !choose_produced_values(run) || !prepare_copy(run) || !sender_open(sender))
        return false;
    bool is_sent = line_producer_run(&run->lines), is_whole = resend_finish(&run->resend, is_sent) && is_sent;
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
    copy_progress_close(run->lines.sender.copy, is_whole && !console_signal());
    send_checks_deinit(&run->checks);
    writer_deinit(&run->encoded_key);
    topic_access_close(&run->access);
    return is_whole ? CLI_OK : CLI_FAILED;
}

int command_produce(int argc, char **argv)
{
    struct produce_run run = {.access.partition = ALL_PARTITIONS, .lines = {.send = send_produced_line, .drops_mark = true}};
    run.checks = (struct send_checks){.lines = &run.lines, .access = &run.access};
    run.resend.checks = &run.checks;
    const struct cli_option options[] = {
        {"--key", "KEY", "the key of each record", .text = &run.key, .letter = 'k', .not_with = "--key-separator"},
        {"--key-separator", "TEXT", "each line is a key, this text and a value; \\t is a tab", .text = &run.key_separator},
        {"--header", "NAME=VALUE", "a header of each record; may be repeated", .texts = &run.headers, .letter = 'H'},
        {"--partition", "N", "send there, whatever the key", .integer = &run.access.partition, .max = INT32_MAX, .letter = 'p'},
        {"--partitioner", "NAME", .help = "of keys: " PARTITIONER_CHOICES, .not_with = "--partition"},
        {"--timestamp", "TIME", "of each record (now)", .time_ms = &run.common.plain.timestamp},
        {"--file", "FILE", .help = "send the whole file as one value; - is stdin", .not_with = "--key-separator"},
        {"--null", "TEXT", "a value that stands for null, which is a tombstone", .text = &run.null_text},
        {"--records", .help = "lines are records, from consume --json or the console", .flag = &run.checks.has_copies,
         .not_with = "--key --key-separator --file --null"},
        {"--keep-partitions", .help = "send each record to the partition that it names", .flag = &run.resend.keeps_partitions,
         .only_with = "--records", .not_with = "--partition --partitioner"},
        {"--keep-bytes", .help = "send the records' bytes, and ignore corrections", .flag = &run.resend.keeps_bytes,
         .only_with = "--records"},
        {"--resume", "FILE", .help = "skip the records that a stopped run has written", .only_with = "--records"},
        {"--encode", .help = "values are JSON; encode them by the schema of TOPIC-value"},
        {"--subject", "SUBJECT", .help = "like --encode, by the schema of this subject"},
        {"--version", "N", "of the values' schema (the latest)", .number = &run.version, .only_with = "--encode --subject"},
        {"--message", "NAME", "of a Protobuf schema (its first)", .text = &run.resend.message, .only_with = "--encode --subject"},
        {"--encode-key", .help = "keys are JSON; encode them by the schema of TOPIC-key"},
        {"--key-subject", "SUBJECT", .help = "like --encode-key, by the schema of this subject"},
        TOPIC_ACCESS_OPTIONS(&run.console, &run.access),
    };
    struct cli_command command = {.name = "produce",
                                  .arguments = "TOPIC [VALUE]...",
                                  .usage = "Without values, each line of stdin is one. The status is 0 when all are acknowledged.\n",
                                  .example =
                                      "greetings hello\nusers --key-separator : <users.txt\norders --encode --key 17 '{\"id\": 17}'\n"
                                      "orders --records <corrected.jsonl",
                                  .options = options,
                                  .option_count = ARRAY_COUNT(options)};
    return console_run(&run.console, &command, argc, argv, run_produce);
}
