/* `skiff doctor` and `skiff health` (docs/operate/troubleshooting.md): one examination from the client's side, told at length or in a line.
 */
#include "broker/cli/command/bootstrap.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/progress.h"
#include "broker/cli/command/table.h"
#include "broker/cli/doctor/exam_internal.h"
#include "common/array.h"
#include "common/mutant.h"
#include "common/os/terminal.h"

#define TIMEOUT_MS      5000
#define GROUPS_MS       3000
#define STATUS_DEGRADED 3
#define STATUS_HELP     "Exit status: 0 healthy, 1 unhealthy (some client fails), 3 degraded (it serves with fewer nodes or copies).\n"

static const struct {
    const char *name, *verdict;
    int status;
} LEVELS[] = {[FINDING_OK] = {"ok", "healthy", CLI_OK},
              [FINDING_WARNING] = {"warning", "healthy", CLI_OK},
              [FINDING_DEGRADED] = {"degraded", "degraded", STATUS_DEGRADED},
              [FINDING_ERROR] = {"error", "unhealthy", CLI_FAILED}};

struct exam {
    struct findings findings;
    size_t reached_count, partition_count;
};

/* Names come from the other side, and must not control the terminal. */
static const char *printable_finding(struct arena *arena, const char *text)
{
    return text ? arena_text(arena, table_printable(arena, slice_str(text))) : NULL;
}

static const char *counted_noun(struct exam *exam, size_t count, const char *noun)
{
    return EXAM_TEXT(&exam->findings, "%zu %s%s", count, noun, count == 1 ? "" : "s");
}

static const char *summarize_exam(struct exam *exam)
{
    struct findings *findings = &exam->findings;
    size_t count = 0;
    for (const struct finding *finding = findings->first; finding; finding = finding->next) count += finding->kind.level != FINDING_OK;
    if (findings_level(findings) > FINDING_WARNING)
        return count > 1 ? EXAM_TEXT(findings, "%s; %s", findings->worst->text, counted_noun(exam, count - 1, "more finding"))
                         : findings->worst->text;
    return EXAM_TEXT(
        findings, "%s, %s%s%s%s", counted_noun(exam, exam->reached_count, "broker"), counted_noun(exam, exam->partition_count, "partition"),
        count ? "; " : "", count ? counted_noun(exam, count, "warning") : "",
        findings->skipped_groups ? EXAM_TEXT(findings, "; no time to check %s", counted_noun(exam, findings->skipped_groups, "group"))
                                 : "");
}

static void print_exam_json(struct exam *exam, bool is_short)
{
    struct json json = {.print = terminal_print_json};
    json_begin_object(&json, NULL);
    json_put_text(&json, "verdict", slice_str(LEVELS[findings_level(&exam->findings)].verdict));
    json_put_text(&json, "summary", slice_str(summarize_exam(exam)));
    json_begin_array(&json, "findings");
    for (const struct finding *finding = exam->findings.first; finding; finding = finding->next) {
        if (is_short && finding->kind.level == FINDING_OK) continue;
        json_begin_object(&json, NULL);
        json_put_text(&json, "level", slice_str(LEVELS[finding->kind.level].name));
        json_put_text(&json, "check", slice_str(finding->kind.check));
        json_put_known(&json, "node", finding->node);
        json_put_text(&json, "text", slice_str(finding->text));
        json_put_text(&json, "cure", slice_str(finding->kind.advice));
        json_put_text(&json, "manual", slice_str(finding->kind.manual));
        json_end(&json);
    }
    json_end(&json);
    json_end(&json);
}

static bool is_first_of_its_check(const struct exam *exam, const struct finding *finding)
{
    for (const struct finding *each = exam->findings.first; each && each != finding; each = each->next)
        if (each->kind.level == finding->kind.level && strcmp(each->kind.check, finding->kind.check) == 0) return false;
    return true;
}

static void print_exam_text(struct exam *exam, bool is_short)
{
    for (const struct finding *finding = exam->findings.first; finding && !is_short; finding = finding->next) {
        terminal_printf(stdout, "%-9s%s\n", LEVELS[finding->kind.level].name, finding->text);
        if (finding->kind.advice) terminal_printf(stdout, "%-9s%s\n", "  cure", finding->kind.advice);
        if (finding->kind.manual) terminal_printf(stdout, "%-9s%s\n", "  see", finding->kind.manual);
    }
    terminal_printf(stdout, is_short ? "%s: %s" : "\n%s: %s", LEVELS[findings_level(&exam->findings)].verdict, summarize_exam(exam));
    for (const struct finding *finding = exam->findings.first; finding && is_short && findings_level(&exam->findings) == FINDING_WARNING;
         finding = finding->next)
        if (finding->kind.level == FINDING_WARNING && is_first_of_its_check(exam, finding)) terminal_printf(stdout, "; %s", finding->text);
    (void)putchar('\n');
}

static void examine_cluster(struct exam *exam)
{
    struct findings *findings = &exam->findings;
    struct cluster_view view;
    bool is_loaded = view_load(&view, findings->client);
    bool lacks_controller = is_loaded && view.active_controller == VIEW_UNKNOWN && !view.is_denied;
    if (!is_loaded || (!lacks_controller && !view_load_min_isr(&view))) { /* without a controller that would wait for its timeout */
        findings_add(findings, PROBLEM_NOT_DESCRIBED, FINDING_NO_NODE, "no broker describes the cluster: %s",
                     client_reason(findings->client));
        return;
    }
    if (!slice_equal(view.cluster_id, client_cluster_id(findings->client))) return; /* an advertised address has led astray */
    view_load_versions(&view);
    for (const struct view_node *node = view.nodes; node < view.nodes + view.node_count; node++)
        if (node->is_up && !node->is_broker) exam_config(findings, node->id, node->facts);
    findings_check_cluster(findings, &view, lacks_controller, GROUPS_MS);
    exam->partition_count = view.partition_count;
}

static struct exam take_exam(const struct cli_command *command, struct bootstrap *bootstrap)
{
    struct exam exam = {.findings = {.client = bootstrap_connect(command, bootstrap)}};
    if (!exam.findings.client) {
        exam.findings.client = client_create_unconnected(TIMEOUT_MS);
        findings_add(&exam.findings, bootstrap->rollback[0] ? PROBLEM_ROLLED_BACK : PROBLEM_NO_BROKER, FINDING_NO_NODE, "%s",
                     bootstrap->rollback[0] ? bootstrap->rollback : "no broker is reached");
        return exam;
    }
    struct progress *progress = progress_begin("asking the brokers");
    exam.reached_count = exam_addresses(&exam.findings, bootstrap->addresses);
    if (exam.reached_count > 0) examine_cluster(&exam);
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
    struct arena *arena = client_arena(exam.findings.client);
    for (struct finding *finding = exam.findings.first; finding; finding = finding->next) {
        finding->text = printable_finding(arena, finding->text);
        finding->kind.advice = printable_finding(arena, finding->kind.advice);
    }
    (is_json ? print_exam_json : print_exam_text)(&exam, is_short);
    if (!MUTANT("cli_doctor_always_succeeds")) status = LEVELS[findings_level(&exam.findings)].status;
    client_destroy(exam.findings.client);
    return status;
}

int command_doctor(int argc, char **argv)
{
    struct cli_command command = {
        .name = "doctor",
        .usage = "usage: skiff doctor [OPTION]...\n\n"
                 "Checks the addresses, clocks, disks, versions, partitions, groups and links of a cluster, and suggests fixes.\n"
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
