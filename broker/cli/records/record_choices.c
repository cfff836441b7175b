#include "broker/cli/records/record_choices.h"

#include "broker/cli/command/units.h"
#include "broker/cli/schemas/schema_file.h"
#include "broker/registry/core/subject_name.h"
#include "common/checked.h"
#include "common/os/terminal.h"
#include "common/str.h"

#include <unistd.h>

#define SHOWN_AROUND_ERROR 50 /* bytes of a condition on each side */

/* ---- filters ---- */

static bool is_utf8_continuation(uint8_t byte) { return byte >> 6 == 2; }

static int report_filter_error(struct console *console, const char *text, const struct filter_error *error)
{
    size_t begin = error->at - min_size(error->at, SHOWN_AROUND_ERROR), end = min_size(strlen(text), error->at + SHOWN_AROUND_ERROR);
    int column = 0;
    while (begin < error->at && is_utf8_continuation((uint8_t)text[begin])) begin++;
    while (is_utf8_continuation((uint8_t)text[end])) end++;
    char *shown = arena_text(&console->arena, slice_make(text + begin, end - begin));
    for (char *at = shown; *at; at++) {
        if ((uint8_t)*at < ' ') *at = ' ';
        column += at < shown + (error->at - begin) && !is_utf8_continuation((uint8_t)*at);
    }
    cli_note(console->command, "--where: %s", error->message);
    terminal_printf(stderr, "  %s\n  %*s^\n", shown, column, "");
    return CLI_MISUSED;
}

static int read_filter_choices(const struct record_choices *choices, struct record_lines *lines)
{
    const char *key = cli_value(lines->console->command, "--key");
    struct filter_error error;
    lines->filter = record_filter_create((struct filter_clock){units_parse_time, console_wall_ms(), 0});
    if (key) record_filter_add_key(lines->filter, slice_str(key));
    for (size_t i = 0; i < choices->texts.count; i++) record_filter_add_text(lines->filter, slice_str(choices->texts.at[i]), SEARCH_ALL);
    for (size_t i = 0; i < choices->headers.count; i++) {
        struct slice value = slice_str(choices->headers.at[i]), name;
        (void)str_split(&value, '=', &name);
        record_filter_add_header(lines->filter, name, value);
    }
    for (size_t i = 0; i < choices->expressions.count; i++)
        if (!record_filter_add_expression(lines->filter, slice_str(choices->expressions.at[i]), &error))
            return report_filter_error(lines->console, choices->expressions.at[i], &error);
    return CLI_OK;
}

/* ---- the layout ---- */

static int read_layout_choices(struct record_lines *lines)
{
    const struct cli_command *command = lines->console->command;
    const char *columns = cli_value(command, "--print"), *format = cli_value(command, "--format");
    lines->layout =
        (struct record_layout){&lines->console->arena, cli_has(command, "--defaults"), .is_for_terminal = isatty(STDOUT_FILENO)};
    lines->console->is_json |= format && strcmp(format, "json") == 0;
    if (!format && !record_layout_set_columns(&lines->layout, columns ? columns : "value"))
        return cli_misused(command, "--print takes some of " RECORD_COLUMN_NAMES ", not '%s'", columns);
    const char *error = format ? record_layout_set_format(&lines->layout, format) : NULL;
    if (error) return cli_misused(command, "--format: %s", error);
    if (lines->layout.counts_records && cli_has(command, "--last")) return cli_misused(command, "--format: %%i cannot be used with --last");
    return CLI_OK;
}

/* ---- decoders ---- */

static const char *side_option_value(struct console *console, enum part_side side, const char *name)
{
    return cli_value(console->command, CONSOLE_TEXT(console, "--%s%s", side == PART_KEY ? "key-" : "", name));
}

static int read_decoder_choice(struct record_choices *choices, struct console *console, enum part_side side)
{
    const char *name = side_option_value(console, side, "decoder"), *path = side_option_value(console, side, "schema");
    struct decoder *decoder = &choices->decoders[side];
    *decoder =
        (struct decoder){.subject = side_option_value(console, side, "subject"), .message = side_option_value(console, side, "message")};
    if (cli_has(console->command, "--raw")) decoder->kind = DECODER_RAW;
    if (name && !decoder_parse(slice_str(name), &decoder->kind))
        return cli_misused(console->command, "a decoder is one of " DECODER_NAMES ", not '%s'", name);
    if (decoder->subject && !*decoder->subject) return cli_misused(console->command, "the name of the subject is empty");
    if (path && !schema_file_load(console->command, path, choices->references, &choices->files[side])) return CLI_FAILED;
    if (path) decoder->schema = &choices->files[side].schema;
    if (path || decoder->subject) decoder->kind = DECODER_SCHEMA;
    return CLI_OK;
}

int record_choices_read(struct record_choices *choices, struct record_lines *lines)
{
    int status = read_layout_choices(lines);
    if (status == CLI_OK) status = read_filter_choices(choices, lines);
    for (enum part_side side = PART_KEY; side < PART_SIDES && status == CLI_OK; side++)
        status = read_decoder_choice(choices, lines->console, side);
    if (choices->decoders[PART_VALUE].kind == DECODER_INTERNAL && choices->decoders[PART_KEY].kind == DECODER_AUTO)
        choices->decoders[PART_KEY].kind = DECODER_INTERNAL;
    return status;
}

/* A context alone has no latest version. */
static bool check_chosen_schema(const struct cli_command *command, const struct decoder *decoder, struct schema_supplier supplier)
{
    struct schema_match match = {.schema = decoder->schema};
    struct value_error error;
    if (decoder->subject && *subject_without_context(decoder->subject)) match = supplier.latest(supplier.user, decoder->subject, true);
    if (match.reason) return !cli_failed(command, "the schema of %s is needed: %s", decoder->subject, match.reason);
    if (!decoder->message || !match.schema) return true;
    if (match.schema->type != SCHEMA_PROTOBUF) return !cli_failed(command, "only a Protobuf schema has messages to choose from");
    return value_example(match.schema->values, slice_str(decoder->message), &error).p || !cli_failed(command, "%s", error.message);
}

bool record_choices_open(struct record_choices *choices, struct record_lines *lines, struct schema_supplier supplier)
{
    lines->reader = record_reader_create(supplier, choices->decoders);
    return check_chosen_schema(lines->console->command, &choices->decoders[PART_KEY], supplier) &&
           check_chosen_schema(lines->console->command, &choices->decoders[PART_VALUE], supplier);
}

void record_choices_deinit(struct record_choices *choices)
{
    for (enum part_side side = PART_KEY; side < PART_SIDES; side++) loaded_schema_deinit(&choices->files[side]);
}
