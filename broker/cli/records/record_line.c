#include "broker/cli/records/record_line.h"

#include "broker/cli/reader/json_line.h"
#include "common/array.h"

#define NOTED_REASONS_MAX 10
#define NOTE_WINDOW_US    1000000
#define WINDOW_NOTES_MAX  10 /* so that a topic full of bad records does not bury the output */

struct line_note {
    struct line_note *next;
    enum part_mark mark;
    enum part_side side;
    bool is_decoded;
    int32_t partition;
    int64_t offset;
    char *topic, *reason;
};

/* ---- from a message to a line ---- */

static void take_consumed_message(struct record_lines *lines, const rd_kafka_message_t *message)
{
    const struct rdkafka *rd = &lines->console->rd;
    struct plain_record record = {rd->topic_name(message->rkt), message->partition, message->offset, .key = key_of_message(message),
                                  .value = value_of_message(message)};
    struct slice value;
    record.timestamp_type = timestamp_of_message(rd, message, &record.timestamp);
    for (const char *name; (name = header_of_message(rd, message, record.header_count, &value));) {
        ARRAY_GROW(lines->headers, record.header_count, lines->header_capacity, 8);
        lines->headers[record.header_count++] = (struct record_header){slice_str(name), value};
    }
    record.headers = lines->headers;
    record_reader_take(lines->reader, &record);
}

static void add_line_note(struct record_lines *lines, enum part_side side, struct record_line *line)
{
    const struct plain_record *record = record_reader_record(lines->reader);
    const struct record_part *part = record_reader_part(lines->reader, side, lines->layout.with_defaults);
    if (!part->mark) return;
    struct line_note *note = mem_alloc(sizeof *note);
    *note = (struct line_note){line->notes,
                               part->mark,
                               side,
                               part->is_json,
                               record->partition,
                               record->offset,
                               mem_strdup(record->topic),
                               mem_strdup(part->reason)};
    line->notes = note;
}

static void note_first_untested(struct record_lines *lines, const rd_kafka_message_t *message)
{
    struct filter_doubts doubts = record_filter_doubts(lines->filter);
    if (!doubts.unchecked_count || lines->has_noted_untested) return;
    lines->has_noted_untested = true;
    cli_note(lines->console->command, "records that cannot be tested are left out, the first at offset %lld of partition %d: %s",
             (long long)message->offset, message->partition, doubts.unchecked_reason);
}

bool record_lines_format(struct record_lines *lines, const rd_kafka_message_t *message, struct record_line *line)
{
    lines->read_count++;
    take_consumed_message(lines, message);
    if (!record_filter_matches(lines->filter, lines->reader)) {
        if (lines->follows && !(lines->needs_lookups && record_reader_has_failed_lookup(lines->reader)))
            note_first_untested(lines, message);
        return false;
    }
    if (lines->console->is_json)
        json_line_write(lines->reader, lines->layout.with_defaults, &line->text);
    else
        record_layout_write(&lines->layout, lines->reader, &line->text);
    add_line_note(lines, PART_VALUE, line);
    add_line_note(lines, PART_KEY, line);
    return true;
}

/* ---- notes ---- */

/* A bad record is worth a note of its own. A doubt has one for each reason. */
static bool is_note_due(struct record_lines *lines, const struct line_note *note)
{
    if (note->mark != MARK_BAD) {
        lines->noted_reasons.arena = &lines->console->arena;
        if (lines->noted_reasons.count == NOTED_REASONS_MAX || names_contain(&lines->noted_reasons, note->reason)) return false;
        NAMES_ADD(&lines->noted_reasons, "%s", note->reason);
        return true;
    }
    int64_t now_us = console_now_us();
    if (now_us - lines->note_window_us > NOTE_WINDOW_US) lines->note_window_us = now_us, lines->window_note_count = 0;
    bool is_due = lines->window_note_count++ < WINDOW_NOTES_MAX;
    lines->noted_bad_count += is_due;
    return is_due;
}

static void print_line_note(struct record_lines *lines, const struct line_note *note)
{
    const char *verdict = note->mark == MARK_BAD         ? "cannot be decoded"
                          : note->mark == MARK_UNDECODED ? "is not decoded"
                          : note->is_decoded             ? "and others like it are decoded by a schema that may not be theirs"
                                                         : "is not checked";
    if (note->mark != MARK_UNSURE) lines->mark_counts[note->mark]++;
    if (is_note_due(lines, note))
        cli_note(lines->console->command, "the %s at offset %lld of partition %d%s%s %s: %s", part_side_name(note->side),
                 (long long)note->offset, note->partition, lines->names_topics ? " of " : "", lines->names_topics ? note->topic : "",
                 verdict, note->reason);
}

static void drop_line_notes(struct record_line *line)
{
    for (struct line_note *next; line->notes; line->notes = next) {
        next = line->notes->next;
        mem_free(line->notes->topic);
        mem_free(line->notes->reason);
        mem_free(line->notes);
    }
}

void record_lines_print(struct record_lines *lines, struct record_line *line)
{
    struct slice text = writer_slice(&line->text);
    lines->printed_count++;
    if (fwrite(text.p, 1, text.n, stdout) < text.n) (void)console_flush(lines->console);
    if (line->text.buf) line->text.buf->size = 0;
    for (const struct line_note *note = line->notes; note; note = note->next) print_line_note(lines, note);
    drop_line_notes(line);
}

void record_lines_end(struct record_lines *lines)
{
    const struct cli_command *command = lines->console->command;
    if (lines->mark_counts[MARK_BAD] > lines->noted_bad_count)
        cli_note(command, "%lld keys and values cannot be decoded; --print offset,error names each, and --raw does not try",
                 (long long)lines->mark_counts[MARK_BAD]);
    if (lines->mark_counts[MARK_UNDECODED] > 1)
        cli_note(command, "%lld keys and values were not decoded; --decoder and --key-decoder choose how, and --raw does not try",
                 (long long)lines->mark_counts[MARK_UNDECODED]);
    record_filter_destroy(lines->filter);
    record_reader_destroy(lines->reader);
    mem_free(lines->headers);
}

void record_line_deinit(struct record_line *line)
{
    writer_deinit(&line->text);
    drop_line_notes(line);
}
