/* `skiff doctor` and `skiff health` (docs/operate/troubleshooting.md): one examination from the client's side, told at length or in a line.
 */
#include "broker/cli/command/bootstrap.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/progress.h"
#include "broker/cli/command/table.h"
#include "broker/cli/doctor/exam_internal.h"
#include "common/array.h"
#include "common/os/terminal.h"

#define TIMEOUT_MS      5000
#define STATUS_DEGRADED 3
#define STATUS_HELP     "Exit status: 0 healthy, 1 unhealthy (some client fails), 3 degraded (it serves with fewer nodes or copies).\n"

static const struct {
    const char *name, *verdict;
    int status;
} LEVELS[] = {[FINDING_OK] = {"ok", "healthy", CLI_OK},
              [FINDING_WARNING] = {"warning", "healthy", CLI_OK},
              [FINDING_DEGRADED] = {"degraded", "degraded", STATUS_DEGRADED},
              [FINDING_ERROR] = {"error", "unhealthy", CLI_FAILED}};

/* Names come from the other side, and must not control the terminal. */
static const char *printable_finding(struct exam *exam, const char *text)
{
    struct slice printable = table_printable(client_arena(exam->client), slice_str(text));
    return EXAM_TEXT(exam, "%.*s", SLICE_ARG(printable));
}

void exam_add(struct exam *exam, enum finding_level level, const char *check, int32_t node, const char *text, const char *cure)
{
    struct finding *finding = arena_alloc(client_arena(exam->client), sizeof *finding);
    *finding = (struct finding){.level = level,
                                .check = check,
                                .node = node,
                                .text = printable_finding(exam, text),
                                .cure = cure ? printable_finding(exam, cure) : NULL};
    *(exam->last ? &exam->last->next : &exam->first) = finding;
    exam->last = finding;
    if (level <= exam->level) return;
    exam->level = level;
    exam->worst = finding->text;
}

static const char *counted_noun(struct exam *exam, size_t count, const char *noun)
{
    return EXAM_TEXT(exam, "%zu %s%s", count, noun, count == 1 ? "" : "s");
}

static const char *summarize_exam(struct exam *exam)
{
    size_t count = 0;
    for (const struct finding *finding = exam->first; finding; finding = finding->next) count += finding->level != FINDING_OK;
    if (exam->level > FINDING_WARNING)
        return count > 1 ? EXAM_TEXT(exam, "%s; %s", exam->worst, counted_noun(exam, count - 1, "more finding")) : exam->worst;
    return EXAM_TEXT(exam, "%s, %s%s%s", counted_noun(exam, exam->reached_count, "broker"),
                     counted_noun(exam, exam->partition_count, "partition"), count ? "; " : "",
                     count ? counted_noun(exam, count, "warning") : "");
}

static void print_exam_json(struct exam *exam, bool is_short)
{
    struct json json = {.print = terminal_print_json};
    json_begin_object(&json, NULL);
    json_put_text(&json, "verdict", slice_str(LEVELS[exam->level].verdict));
    json_put_text(&json, "summary", slice_str(summarize_exam(exam)));
    json_begin_array(&json, "findings");
    for (const struct finding *finding = exam->first; finding; finding = finding->next) {
        if (is_short && finding->level == FINDING_OK) continue;
        json_begin_object(&json, NULL);
        json_put_text(&json, "level", slice_str(LEVELS[finding->level].name));
        json_put_text(&json, "check", slice_str(finding->check));
        json_put_known(&json, "node", finding->node);
        json_put_text(&json, "text", slice_str(finding->text));
        json_put_text(&json, "cure", slice_str(finding->cure));
        json_put_text(&json, "manual", slice_str(exam_link(finding)));
        json_end(&json);
    }
    json_end(&json);
    json_end(&json);
}

static bool is_first_of_its_check(const struct exam *exam, const struct finding *finding)
{
    for (const struct finding *each = exam->first; each && each != finding; each = each->next)
        if (each->level == finding->level && strcmp(each->check, finding->check) == 0) return false;
    return true;
}

static void print_exam_text(struct exam *exam, bool is_short)
{
    for (const struct finding *finding = exam->first; finding && !is_short; finding = finding->next) {
        terminal_printf(stdout, "%-9s%s\n", LEVELS[finding->level].name, finding->text);
        if (finding->cure) terminal_printf(stdout, "%-9s%s\n", "  cure", finding->cure);
        if (exam_link(finding)) terminal_printf(stdout, "%-9s%s\n", "  see", exam_link(finding));
    }
    terminal_printf(stdout, is_short ? "%s: %s" : "\n%s: %s", LEVELS[exam->level].verdict, summarize_exam(exam));
    for (const struct finding *finding = exam->first; finding && is_short && exam->level == FINDING_WARNING; finding = finding->next)
        if (finding->level == FINDING_WARNING && is_first_of_its_check(exam, finding)) terminal_printf(stdout, "; %s", finding->text);
    (void)putchar('\n');
}

static struct exam take_exam(const struct cli_command *command, struct bootstrap *bootstrap)
{
    struct exam exam = {.client = bootstrap_connect(command, bootstrap)};
    if (!exam.client) {
        exam.client = client_create_unconnected(TIMEOUT_MS);
        if (bootstrap->rollback[0])
            exam_add(&exam, FINDING_ERROR, "rollback", EXAM_NO_NODE, bootstrap->rollback,
                     "start all nodes first, so that the advice knows what each one has; do not empty or restore any disk");
        else
            exam_add(&exam, FINDING_ERROR, "bootstrap", EXAM_NO_NODE, "no broker is reached",
                     "start one, or give an address of its `listeners` with --bootstrap-server");
        return exam;
    }
    struct progress *progress = progress_begin("asking the brokers");
    exam_addresses(&exam, bootstrap->addresses);
    exam_store(&exam);
    exam_cluster(&exam);
    progress_end(progress);
    return exam;
}

static int run_examination(struct cli_command command, int argc, char **argv, bool is_short)
{
    struct bootstrap bootstrap = {.timeout_ms = TIMEOUT_MS, .start_wait_ms = BOOTSTRAP_NO_WAIT};
    bool is_json = false;
    int status = CLI_OK;
    const struct cli_option options[] = {
        BOOTSTRAP_OPTIONS(&bootstrap),
        {"--timeout-ms", "MS", "how long to wait for each response (5000)", .number = &bootstrap.timeout_ms},
        CLI_OPTION_JSON(&is_json),
    };
    command.options = options;
    command.option_count = ARRAY_COUNT(options);
    command.example = "--bootstrap-server kafka1:9092,kafka2:9092";
    if (!cli_parse(&command, argc, argv, &status)) return status;
    if (command.word_count)
        return cli_misused(&command, "'%s' belongs to no option: an address goes after --bootstrap-server", command.words[0]);
    struct exam exam = take_exam(&command, &bootstrap);
    (is_json ? print_exam_json : print_exam_text)(&exam, is_short);
    client_destroy(exam.client);
    return LEVELS[exam.level].status;
}

int command_doctor(int argc, char **argv)
{
    struct cli_command command = {
        .name = "doctor",
        .usage =
            "usage: skiff doctor [OPTION]...\n\n"
            "Checks the addresses, clocks, disks, open files, versions and partitions of a cluster, and suggests a fix for each problem.\n"
            "Run it where the client runs, with the client's addresses. It changes nothing.\n" STATUS_HELP};
    return run_examination(command, argc, argv, false);
}

int verb_cluster_health(int argc, char **argv)
{
    struct cli_command command = {.name = "cluster health", .arguments = "", .usage = "skiff doctor explains the findings.\n" STATUS_HELP};
    return run_examination(command, argc, argv, true);
}

int command_health(int argc, char **argv)
{
    struct cli_command command = {
        .name = "health",
        .usage = "usage: skiff health [OPTION]...\n\nThe verdict of skiff doctor in one line, for scripts.\n" STATUS_HELP};
    return run_examination(command, argc, argv, true);
}
