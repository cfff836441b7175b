#include "broker/cli/records/line_producer.h"

#include "common/os/terminal.h"
#include "common/str.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#define READ_BYTES 8192
#define UTF8_MARK  "\xEF\xBB\xBF"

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
static bool check_byte_order_mark(const struct line_producer *producer, struct slice *line)
{
    const struct cli_command *command = producer->sender.console->command;
    bool has_mark = str_begins_with(*line, UTF8_MARK);
    if (has_mark && producer->drops_mark) *line = slice_make(line->p + strlen(UTF8_MARK), line->n - strlen(UTF8_MARK));
    if (has_mark && !producer->drops_mark)
        cli_note(command, "the input begins with a byte-order mark, which becomes a part of the first record; `tail -c +4` removes it");
    if (!str_begins_with(*line, "\xFF\xFE") && !str_begins_with(*line, "\xFE\xFF")) return true;
    cli_note(command, "the input is UTF-16: pass it through `iconv -f UTF-16 -t UTF-8`; nothing was sent");
    return false;
}

static bool send_input_line(struct line_producer *producer)
{
    struct sender *sender = &producer->sender;
    struct slice line = writer_slice(&producer->line);
    if (producer->line_number++ == 0 && !check_byte_order_mark(producer, &line)) return false;
    if (!producer->send(producer, line)) return false;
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
             (long long)producer->line_number + 1, LINE_BYTES_MAX >> 20);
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

static bool send_given_lines(struct line_producer *producer)
{
    for (size_t i = 0; i < producer->given_count && sender_may_go_on(&producer->sender); i++) {
        producer->line_number++;
        if (!producer->send(producer, producer->given[i])) return false;
    }
    return true;
}

bool line_producer_run(struct line_producer *producer)
{
    struct sender *sender = &producer->sender;
    const struct console *console = sender->console;
    producer->prompts = !producer->given && isatty(STDIN_FILENO) && isatty(STDOUT_FILENO) && !console->is_json;
    if (console->is_json) sender->on_outcome = print_line_outcome;
    if (!isatty(STDIN_FILENO) && !console->is_json) sender->progress = progress_begin("sending lines to %s", sender->topic);
    bool is_read = producer->given ? send_given_lines(producer) : send_all_input(producer);
    bool is_cut_short = console_signal() && !isatty(STDIN_FILENO);
    if (producer->prompts) (void)putchar('\n');
    bool is_written = sender_finish(sender);
    if (is_cut_short)
        cli_note(console->command, "stopped by a signal after line %lld: the rest of the input is not sent",
                 (long long)producer->line_number);
    sender_close(sender);
    writer_deinit(&producer->line);
    return is_read && is_written;
}
