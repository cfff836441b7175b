/* /commands/NOUN/VERB: runs `skiff NOUN VERB --json` in this process, with the visitor's rights. routes.def says which parameters a
 * command takes. A visitor's text only follows the "=" of such an option, or the "--" that ends the options. */
#include "broker/cli/command/options.h"
#include "broker/cli/console/page_internal.h"
#include "common/os/os.h"
#include "common/str.h"

#include <sys/mman.h>
#include <unistd.h>

#define PATH_PREFIX    "/commands/"
#define ARGUMENTS_MAX  (PAGE_PARAMETERS_MAX + 16)
#define CLIENT_CONFIG  "default.api.timeout.ms=8000\n" /* so that a command gives up before the node ends the worker */
#define NO_FILES       "this node has no room for a few more open files"
#define MESSAGES_READ  65536
#define MESSAGES_SHOWN 900

struct command_line {
    char *at[ARGUMENTS_MAX];
    int count;
};
/* Takes the place of a standard stream for a while. */
struct captured_stream {
    FILE *stream;
    int file, saved;
};

/* ---- arguments ---- */

#define ADD_ARGUMENT(job, line, ...) add_command_argument((job), (line), arena_printf(&(job)->texts, __VA_ARGS__))
static void add_command_argument(struct page_job *job, struct command_line *line, struct slice text)
{
    line->at[line->count++] = memcpy(arena_alloc(&job->texts, text.n + 1), text.p, text.n);
}

/* The file is in memory, and stays open until the process ends. */
static bool add_file_option(struct page_job *job, struct command_line *line, const char *option, struct slice content)
{
    int file = os_anonymous_file("option");
    if (file < 0 || pwrite(file, content.p, content.n, 0) != (ssize_t)content.n) return page_fail(job, HTTP_UNAVAILABLE, NO_FILES);
    ADD_ARGUMENT(job, line, "%s=%s/%d", option, access("/proc/self/fd", F_OK) == 0 ? "/proc/self/fd" : "/dev/fd", file);
    return true;
}

static bool add_command_option(struct page_job *job, struct command_line *line, struct page_parameter parameter)
{
    if (memchr(parameter.value.p, 0, parameter.value.n))
        return page_fail(job, HTTP_BAD_REQUEST, "%.*s has a NUL byte, which no command takes", SLICE_ARG(parameter.name));
    if (slice_equal_str(parameter.name, "name") || slice_equal_str(parameter.name, "argument")) return true;
    if (slice_equal_str(parameter.name, "password")) return add_file_option(job, line, "--password-file", parameter.value);
    if (!str_list_has(slice_str(job->parameter_names), arena_printf(job->arena, "%.*s?", SLICE_ARG(parameter.name))))
        ADD_ARGUMENT(job, line, "--%.*s=%.*s", SLICE_ARG(parameter.name), SLICE_ARG(parameter.value));
    else if (slice_equal_str(parameter.value, "1"))
        ADD_ARGUMENT(job, line, "--%.*s", SLICE_ARG(parameter.name));
    else
        return page_fail(job, HTTP_BAD_REQUEST, "%.*s is a flag: give it the value 1, or leave it out", SLICE_ARG(parameter.name));
    return true;
}

/* The file of client settings also keeps a profile or $SKIFF_COMMAND_CONFIG of the node's own user out. */
static bool build_command_line(struct page_job *job, struct command_line *line)
{
    struct slice name = page_parameter(job, "name");
    if (!name.p && page_parameter(job, "argument").p && str_list_has(slice_str(job->parameter_names), SLICE_LITERAL("name")))
        return page_fail(job, HTTP_BAD_REQUEST, "an argument needs name in the URL, where the audit log finds it");
    ADD_ARGUMENT(job, line, "%s", job->path + strlen(PATH_PREFIX));
    for (char *slash = line->at[0]; (slash = strchr(slash, '/'));) *slash = ' ';
    ADD_ARGUMENT(job, line, "--json");
    ADD_ARGUMENT(job, line, "--bootstrap-server=%s", client_list_addresses(job->client, job->arena, SIZE_MAX));
    if (!add_file_option(job, line, "--command-config", SLICE_LITERAL(CLIENT_CONFIG))) return false;
    for (struct slice rest = slice_str(job->parameter_names), listed; str_split(&rest, ',', &listed);) {
        listed = str_trim(listed);
        if (listed.n > 0 && listed.p[listed.n - 1] == '!') ADD_ARGUMENT(job, line, "--%.*s", (int)listed.n - 1, listed.p);
    }
    for (size_t i = 0; i < job->order.parameter_count; i++)
        if (!add_command_option(job, line, job->parameters[i])) return false;
    ADD_ARGUMENT(job, line, "--");
    if (name.p) add_command_argument(job, line, name);
    for (size_t i = 0; i < job->order.parameter_count; i++)
        if (slice_equal_str(job->parameters[i].name, "argument")) add_command_argument(job, line, job->parameters[i].value);
    return true;
}

/* ---- output ---- */

static bool begin_capture(struct captured_stream *captured, FILE *stream)
{
    *captured = (struct captured_stream){stream, os_anonymous_file("output"), dup(fileno(stream))};
    return captured->file >= 0 && captured->saved >= 0 && dup2(captured->file, fileno(stream)) >= 0;
}

/* The text stays mapped until the process ends. */
static struct slice end_capture(const struct captured_stream *captured)
{
    (void)fflush(captured->stream);
    clearerr(captured->stream);
    (void)dup2(captured->saved, fileno(captured->stream));
    off_t size = lseek(captured->file, 0, SEEK_END);
    const void *text = size > 0 ? mmap(NULL, (size_t)size, PROT_READ, MAP_PRIVATE, captured->file, 0) : MAP_FAILED;
    return text == MAP_FAILED ? SLICE_LITERAL("") : str_trim(slice_make(text, (size_t)size));
}

/* stderr stays the node's file, so that the node sees why a command has ended the process. Otherwise it must not log these messages. */
static struct slice take_command_messages(struct page_job *job)
{
    uint8_t *text = arena_alloc(&job->texts, MESSAGES_READ);
    ssize_t size = pread(STDERR_FILENO, text, MESSAGES_READ, 0);
    if (ftruncate(STDERR_FILENO, 0) == 0) (void)fseek(stderr, 0, SEEK_SET);
    return str_trim(slice_make(text, size > 0 ? (size_t)size : 0));
}

/* Leaves out the "skiff NOUN VERB: " in front of each line, and the hint at --help behind it. */
static struct slice tidy_command_messages(struct page_job *job, const char *command, struct slice text)
{
    const char *prefix = ARENA_TEXT(job->arena, "skiff %s: ", command);
    const char *hint = ARENA_TEXT(job->arena, "; see skiff %s --help", command);
    struct slice tidy = SLICE_LITERAL("");
    for (struct slice line; tidy.n < MESSAGES_SHOWN && str_split(&text, '\n', &line);) {
        size_t skipped = str_begins_with(line, prefix) ? strlen(prefix) : 0;
        bool has_hint = line.n >= skipped + strlen(hint) && memcmp(line.p + line.n - strlen(hint), hint, strlen(hint)) == 0;
        if (has_hint) line.n -= strlen(hint);
        if (line.n > 0)
            tidy = arena_printf(job->arena, "%.*s%s%.*s", SLICE_ARG(tidy), tidy.n ? "\n" : "", (int)(line.n - skipped), line.p + skipped);
    }
    return tidy;
}

static unsigned status_of_command_error(enum kafka_error error)
{
    switch ((int)error) {
    case KAFKA_TOPIC_AUTHORIZATION_FAILED:
    case KAFKA_GROUP_AUTHORIZATION_FAILED:
    case KAFKA_CLUSTER_AUTHORIZATION_FAILED:
    case KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED: return HTTP_FORBIDDEN;
    case KAFKA_UNKNOWN_TOPIC_OR_PARTITION:
    case KAFKA_UNKNOWN_TOPIC_ID:
    case KAFKA_GROUP_ID_NOT_FOUND:
    case KAFKA_TRANSACTIONAL_ID_NOT_FOUND:
    case KAFKA_RESOURCE_NOT_FOUND: return HTTP_NOT_FOUND;
    case KAFKA_OPERATION_NOT_ATTEMPTED: return HTTP_CONFLICT; /* the change would delete records */
    default: return error && kafka_error_is_retriable(error) ? HTTP_UNAVAILABLE : HTTP_BAD_REQUEST;
    }
}

static void put_command_output(struct page_job *job, struct slice output, struct slice messages)
{
    struct json *json = &job->json;
    bool is_complete = true;
    json_begin_object(json, NULL);
    json_begin_array(json, "output");
    for (struct slice line; str_split(&output, '\n', &line) && (is_complete = page_has_room());)
        if (str_begins_with(line, "{")) json_put_members(json, line);
    json_end(json);
    json_put_flag(json, "complete", is_complete);
    json_put_text(json, "messages", messages);
    json_end(json);
}

void page_run_command(struct page_job *job)
{
    struct command_line line = {0};
    struct captured_stream output;
    if (!page_connect(job, PAGE_QUESTION_MS) || !build_command_line(job, &line)) return;
    const char *command = ARENA_TEXT(job->arena, "%s", line.at[0]);
    if (!begin_capture(&output, stdout)) {
        page_fail(job, HTTP_UNAVAILABLE, NO_FILES);
        return;
    }
    int status = job->run_verb(line.count, line.at);
    struct slice printed = end_capture(&output), messages = tidy_command_messages(job, command, take_command_messages(job));
    if (status == CLI_OK)
        put_command_output(job, printed, messages);
    else
        page_fail(job, status_of_command_error(cli_error()), "%.*s", SLICE_ARG(messages.n ? messages : printed));
}
