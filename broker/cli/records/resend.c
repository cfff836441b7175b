#include "broker/cli/records/resend.h"

#include "broker/cli/reader/json_text.h"
#include "common/str.h"

/* ---- one record ---- */

static bool place_resent_record(struct resend *resend, const struct input_record *input, struct produced_record *record)
{
    const struct topic_access *access = resend->checks->access;
    if (input->topic && strcmp(input->topic, access->topic) == 0) record->former_partition = input->partition;
    if (!resend->keeps_partitions) return true;
    record->plain.partition = input->partition;
    if (input->partition < 0) return send_checks_refuse(resend->checks, "it names no partition, which --keep-partitions needs");
    return input->partition < access->partition_count ||
           send_checks_refuse(resend->checks,
                              "it is of partition %d, but topic %s has the partitions 0 to %d: add some, or leave out --keep-partitions",
                              input->partition, access->topic, access->partition_count - 1);
}

static void time_resent_record(struct resend *resend, const struct input_record *input, struct produced_record *record)
{
    if (resend->replaces_timestamps || input->timestamp < 0) return;
    record->plain.timestamp = input->timestamp > 0 ? input->timestamp : 1;
    if (input->timestamp > 0 || resend->has_noted_epoch) return;
    resend->has_noted_epoch = true;
    send_checks_note(resend->checks, "its timestamp 0 becomes 1 ms, since librdkafka would take 0 for the present time");
}

static void join_resent_headers(struct resend *resend, const struct input_record *input, struct plain_record *record)
{
    size_t count = input->header_count + record->header_count;
    struct record_header *all = arena_calloc(&resend->arena, count, sizeof *all);
    for (size_t i = 0; i < count; i++) all[i] = i < input->header_count ? input->headers[i] : record->headers[i - input->header_count];
    record->headers = all;
    record->header_count = count;
}

static bool resend_record(struct resend *resend, struct slice json, const struct produced_record *common)
{
    struct input_record input;
    struct produced_record record = *common;
    const char *fault = record_input_parse(json, console_wall_ms(), &resend->arena, &input);
    if (fault) return send_checks_refuse(resend->checks, "%s", fault);
    resend->markers += input.is_marker;
    resend->uncommitted += input.is_uncommitted && !input.is_marker;
    if (input.is_marker || input.is_uncommitted) return true;
    struct copy_progress *progress = resend->checks->lines->sender.copy;
    if (!copy_progress_next(progress, input.topic, input.partition, input.offset, resend->first_line)) return true;
    if (input.is_truncated) return send_checks_refuse(resend->checks, "the console has truncated it; skiff consume --json prints it whole");
    if (input.unknown_member.p && !resend->has_noted_member) {
        resend->has_noted_member = true;
        send_checks_note(resend->checks, "its member \"%.*s\" is no part of a record, and is ignored", QUOTE_ARG(input.unknown_member));
    }
    time_resent_record(resend, &input, &record);
    join_resent_headers(resend, &input, &record.plain);
    return place_resent_record(resend, &input, &record) && resend_part(resend, &input, PART_KEY, &record) &&
           resend_part(resend, &input, PART_VALUE, &record) && send_checks_send(resend->checks, &record);
}

/* ---- from lines to records ---- */

/* Outcomes are numbered by the line in which their record begins. */
static void number_next_record(struct resend *resend)
{
    struct sender *sender = &resend->checks->lines->sender;
    sender->skipped = resend->first_line - 1 - sender->sent;
}

static bool resend_json(struct resend *resend, struct slice json, const struct produced_record *common)
{
    number_next_record(resend);
    if (!resend->arena.cap) {
        arena_init(&resend->arena, SIZE_MAX);
        (void)arena_alloc(&resend->arena, 1); /* so that the first chunk stays, and most records allocate nothing */
    }
    struct arena_mark mark = arena_mark(&resend->arena);
    bool is_sent = resend_record(resend, json, common);
    arena_rewind(&resend->arena, mark);
    return is_sent;
}

/* A record, or an array of them as `jq -s` writes it. */
static bool resend_text(struct resend *resend, struct slice text, const struct produced_record *common)
{
    struct slice name, element;
    if (text.p[0] != '[') return resend_json(resend, text, common);
    const uint8_t *counted = text.p;
    for (struct json_items items = json_items_of(text); json_items_next(&items, &name, &element);) {
        for (; counted < element.p; counted++) resend->first_line += *counted == '\n';
        if (!sender_may_go_on(&resend->checks->lines->sender)) break;
        if (!resend_json(resend, element, common)) return false;
    }
    return true;
}

/* False if the line ends within a string, which JSON does not allow. */
static bool count_open_brackets(struct resend *resend, struct slice line)
{
    bool is_in_string = false;
    for (size_t i = 0; i < line.n; i += line.p[i] == '\\' ? 2 : 1) {
        is_in_string ^= line.p[i] == '"';
        if (!is_in_string) resend->open_brackets += ((line.p[i] | 0x20) == '{') - ((line.p[i] | 0x20) == '}');
    }
    return !is_in_string;
}

static bool refuse_resent_syntax(struct resend *resend)
{
    number_next_record(resend);
    return send_checks_refuse(resend->checks, "it is not valid JSON, or is cut short%s",
                              resend->checks->lines->given ? "; to send a file, write <FILE" : "");
}

/* jq and editors spread a record over several lines. One that is only cut short shows by the start of the next. */
static bool resend_spread_line(struct resend *resend, struct slice line, const struct produced_record *common)
{
    bool begins_next = writer_size(&resend->unended) > 0 && writer_slice(&resend->unended).p[0] == '{' && str_begins_with(line, "{\"");
    if (begins_next || !count_open_brackets(resend, line) || writer_size(&resend->unended) > LINE_BYTES_MAX)
        return refuse_resent_syntax(resend);
    writer_bytes(&resend->unended, json_text_trim(line));
    writer_u8(&resend->unended, '\n');
    if (resend->open_brackets > 0) return true;
    struct slice text = json_text_trim(writer_slice(&resend->unended));
    bool is_sent = json_text_is_value(text) ? resend_text(resend, text, common) : refuse_resent_syntax(resend);
    writer_deinit(&resend->unended);
    return is_sent;
}

bool resend_line(struct resend *resend, struct slice line, const struct produced_record *common)
{
    bool is_first = writer_size(&resend->unended) == 0;
    struct slice text = is_first ? str_trim(line) : line;
    if (is_first) resend->first_line = resend->checks->lines->line_number;
    if (decoder_utf8_prefix(line) < line.n) {
        number_next_record(resend);
        return send_checks_refuse(resend->checks, "it is not UTF-8: save the file as that");
    }
    if (is_first && text.n == 0) return true;
    return is_first && json_text_is_value(text) ? resend_text(resend, text, common) : resend_spread_line(resend, text, common);
}

bool resend_finish(struct resend *resend, bool is_read)
{
    const struct cli_command *command = resend->checks->lines->sender.console->command;
    bool is_whole = !is_read || writer_size(&resend->unended) == 0 || refuse_resent_syntax(resend);
    if (resend->markers > 0)
        cli_note(command, "%lld transaction marker%s left out, since only brokers write those", (long long)resend->markers,
                 resend->markers == 1 ? " was" : "s were");
    if (resend->uncommitted > 0)
        cli_note(command, "%lld record%s of aborted or open transactions %s left out; a line without the member \"transaction\" is sent",
                 (long long)resend->uncommitted, resend->uncommitted == 1 ? "" : "s", resend->uncommitted == 1 ? "was" : "were");
    writer_deinit(&resend->unended);
    arena_deinit(&resend->arena);
    return is_whole;
}
