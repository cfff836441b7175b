#include "broker/cli/verify/report.h"

#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/os/terminal.h"

#include <inttypes.h>
#include <unistd.h>

#define PROGRESS_PERIOD_S 10
#define NOTABLE_PAUSE_MS  3000
#define COUNTERS          13

static const char *const STAGE_NAMES[JUDGE_STAGES] = {"produce", "consume", "pipeline"};
static const char *const VERDICT_NAMES[] = {[CLI_OK] = "ok", [CLI_FAILED] = "failed", [VERIFY_UNKNOWN] = "unknown"};
static const char *const FINDING_TEXTS[ANOMALY_COUNT] = {
    [ANOMALY_LOST] = "acknowledged records are missing before",
    [ANOMALY_DUPLICATED] = "a record appears again at",
    [ANOMALY_REORDERED] = "a record follows a later one at",
    [ANOMALY_CORRUPT] = "bytes that this run did not write are at",
    [ANOMALY_ABORTED_READ] = "read_committed returned an aborted record at",
    [ANOMALY_WRONG_OFFSET] = "a record that was acknowledged elsewhere is at",
    [ANOMALY_LOG_REWIND] = "the log went back to",
    [ANOMALY_COMMIT_REWIND] = "the committed offset fell below the acknowledged",
};

struct verify_counters {
    struct {
        const char *name, *help;
        int64_t value;
    } at[COUNTERS];
};

static int64_t count_read_in_pass(const struct judge_totals *totals, enum judge_pass pass)
{
    return totals->read[pass][JUDGE_INPUT] + totals->read[pass][JUDGE_OUTPUT];
}

static struct verify_counters list_verify_counters(const struct verifier *v, const struct judge_totals *totals)
{
    return (struct verify_counters){{
        {"records_sent", "Records given to the producers", totals->sent},
        {"records_acknowledged", "Records that the cluster acknowledged", totals->acked},
        {"records_unknown", "Records whose request failed", totals->unknown},
        {"records_consumed", "Records that the group read", totals->read[JUDGE_TAIL][JUDGE_INPUT]},
        {"records_copied", "Records read from the pipeline's output", totals->read[JUDGE_TAIL][JUDGE_OUTPUT]},
        {"records_reread", "Records read again from the log start",
         count_read_in_pass(totals, JUDGE_HISTORY) + count_read_in_pass(totals, JUDGE_FINAL)},
        {"records_expired", "Records that retention deleted before their first read", totals->expired},
        {"offset_commits", "Acknowledged commits of the group", totals->commits},
        {"transactions_committed", "Transactions that were committed", v->committed_transactions},
        {"transactions_aborted", "Transactions that were aborted on purpose", v->aborted_transactions},
        {"history_passes", "Complete reads from the log start", v->history_passes},
        {"client_errors", "Errors that the clients reported", v->client_errors},
        {"consumers_replaced", "Consumers that were replaced after a long pause", v->replaced_consumers},
    }};
}

static double in_seconds(int64_t ms) { return (double)ms / 1000; }
static int64_t seconds_into_run(const struct verifier *v, int64_t at_ms) { return max_i64(0, at_ms - v->began_ms) / 1000; }

static void erase_live_line(void)
{
    if (isatty(STDERR_FILENO)) (void)fputs("\r\033[K", stderr);
}

static struct json begin_json_line(const struct verifier *v, const char *type)
{
    struct json json = {.print = terminal_print_json};
    json_begin_object(&json, NULL);
    json_put_text(&json, "type", slice_str(type));
    json_put_number(&json, "elapsed_ms", verifier_now_ms() - v->began_ms);
    return json;
}

static void put_verify_totals(const struct verifier *v, struct json *json, const struct judge_totals *totals)
{
    struct verify_counters counters = list_verify_counters(v, totals);
    for (size_t i = 0; i < COUNTERS; i++) json_put_number(json, counters.at[i].name, counters.at[i].value);
    json_begin_object(json, "anomalies");
    for (size_t i = 0; i < ANOMALY_COUNT; i++) json_put_number(json, ANOMALY_NAMES[i], totals->anomalies[i]);
    json_end(json);
    json_begin_object(json, "longest_pause_ms");
    for (size_t i = 0; i < JUDGE_STAGES; i++) json_put_number(json, STAGE_NAMES[i], totals->pauses[i].longest_ms);
    json_end(json);
}

void verify_report_event(const struct verifier *v, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    char *text = terminal_vformat(format, arguments);
    va_end(arguments);
    if (v->console.is_json) {
        struct json json = begin_json_line(v, "event");
        json_put_text(&json, "text", slice_str(text));
        json_end(&json);
    } else {
        erase_live_line();
        (void)fprintf(stderr, "%4" PRId64 " s  %s\n", seconds_into_run(v, verifier_now_ms()), text);
    }
    mem_free(text);
}

void verify_report_finding(const struct verifier *v, const struct judge_finding *finding)
{
    verify_report_event(v, "%s: %s offset %" PRId64 " of %s-%d", ANOMALY_NAMES[finding->anomaly], FINDING_TEXTS[finding->anomaly],
                        finding->place.offset, v->topics[finding->place.topic], finding->place.partition);
}

void verify_report_progress(const struct verifier *v, const struct judge_totals *totals)
{
    int64_t seconds = seconds_into_run(v, verifier_now_ms());
    bool is_live = !v->console.is_json && isatty(STDERR_FILENO);
    char pause[64] = "";
    if (!is_live && seconds % PROGRESS_PERIOD_S != 0) return;
    if (v->console.is_json) {
        struct json json = begin_json_line(v, "progress");
        put_verify_totals(v, &json, totals);
        json_end(&json);
        return;
    }
    for (size_t i = 0; i < JUDGE_STAGES && !*pause; i++)
        if (totals->pauses[i].current_ms >= NOTABLE_PAUSE_MS)
            (void)snprintf(pause, sizeof pause, "; %s waits %" PRId64 " s", STAGE_NAMES[i], totals->pauses[i].current_ms / 1000);
    erase_live_line();
    /* A live line must not wrap, or it could not be erased. */
    (void)fprintf(stderr, "%s%4" PRId64 " s  acked %" PRId64 ", consumed %" PRId64 ", copied %" PRId64 ", anomalies %" PRId64 "%s%s",
                  is_live ? "\033[?7l" : "", seconds, totals->acked, totals->read[JUDGE_TAIL][JUDGE_INPUT],
                  totals->read[JUDGE_TAIL][JUDGE_OUTPUT], judge_anomaly_count(totals), pause, is_live ? "\033[?7h" : "\n");
}

static void print_verify_totals(const struct verifier *v, const struct judge_totals *totals)
{
    (void)printf("produced       %" PRId64 " acknowledged, %" PRId64 " with unknown outcome\n", totals->acked, totals->unknown);
    (void)printf("consumed       %" PRId64 ", with %" PRId64 " commits\n", totals->read[JUDGE_TAIL][JUDGE_INPUT], totals->commits);
    (void)printf("copied         %" PRId64 " in %" PRId64 " transactions; %" PRId64 " aborted on purpose\n",
                 totals->read[JUDGE_TAIL][JUDGE_OUTPUT], atomic_load(&v->committed_transactions), atomic_load(&v->aborted_transactions));
    (void)printf("read again     %" PRId64 " during the run, %" PRId64 " at the end\n", count_read_in_pass(totals, JUDGE_HISTORY),
                 count_read_in_pass(totals, JUDGE_FINAL));
    for (size_t i = 0; i < JUDGE_STAGES; i++) {
        const struct judge_pause *pause = &totals->pauses[i];
        (void)printf("%-15s%s %.2f s (partition %d, at %" PRId64 " s)\n", i ? "" : "longest pause", STAGE_NAMES[i],
                     in_seconds(pause->longest_ms), pause->partition, seconds_into_run(v, pause->began_ms));
    }
    if (v->replaced_consumers > 0)
        (void)printf("replaced       %" PRId64 " consumer(s) after a long pause\n", atomic_load(&v->replaced_consumers));
    for (size_t i = 0; i < ANOMALY_COUNT; i++)
        (void)printf("%s%s %" PRId64, i ? ", " : "anomalies      ", ANOMALY_NAMES[i], totals->anomalies[i]);
    (void)printf("\n");
    for (const struct judge_finding *finding = totals->findings; finding < totals->findings + totals->finding_count; finding++)
        (void)printf("  %s-%d: %s %" PRId64 ", first at offset %" PRId64 ", found at %" PRId64 " s\n", v->topics[finding->place.topic],
                     finding->place.partition, ANOMALY_NAMES[finding->anomaly], finding->count, finding->place.offset,
                     seconds_into_run(v, finding->at_ms));
}

int verify_report_verdict(struct verifier *v, const char *obstacle)
{
    struct judge_totals totals = verifier_totals(v);
    int status = obstacle && !MUTANT("cli_verify_passes_unchecked") ? VERIFY_UNKNOWN : CLI_OK;
    if (judge_anomaly_count(&totals) > 0) status = CLI_FAILED;
    if (v->console.is_json) {
        struct json json = begin_json_line(v, "verdict");
        json_put_text(&json, "verdict", slice_str(VERDICT_NAMES[status]));
        json_put_text(&json, "incomplete", obstacle ? slice_str(obstacle) : (struct slice){0});
        put_verify_totals(v, &json, &totals);
        json_end(&json);
        return status;
    }
    erase_live_line();
    if (totals.acked > 0 || status == CLI_FAILED) print_verify_totals(v, &totals);
    if (obstacle) terminal_printf(stdout, "COULD NOT CHECK%s: %s\n", totals.acked > 0 ? " EVERYTHING" : "", obstacle);
    if (status == CLI_FAILED) (void)printf("FAILED: anomalies were found\n");
    if (status == CLI_OK && v->judge.kept_ms == 0)
        (void)printf("With this retention, records that are missing at the start of a log count as expired, not as lost.\n");
    if (status == CLI_OK) (void)printf("OK: no anomaly was found\n");
    (void)fflush(stdout);
    return status;
}

static void print_metric_head(FILE *out, const char *name, bool is_counter, const char *help)
{
    const char *suffix = is_counter ? "_total" : "";
    (void)fprintf(out, "# HELP skiff_verify_%s%s %s.\n# TYPE skiff_verify_%s%s %s\n", name, suffix, help, name, suffix,
                  is_counter ? "counter" : "gauge");
}

void verify_report_metrics(struct verifier *v, FILE *out)
{
    struct judge_totals totals = verifier_totals(v);
    struct verify_counters counters = list_verify_counters(v, &totals);
    for (size_t i = 0; i < COUNTERS; i++) {
        print_metric_head(out, counters.at[i].name, true, counters.at[i].help);
        (void)fprintf(out, "skiff_verify_%s_total %" PRId64 "\n", counters.at[i].name, counters.at[i].value);
    }
    print_metric_head(out, "anomalies", true, "Violations of a guarantee");
    for (size_t i = 0; i < ANOMALY_COUNT; i++)
        (void)fprintf(out, "skiff_verify_anomalies_total{kind=\"%s\"} %" PRId64 "\n", ANOMALY_NAMES[i], totals.anomalies[i]);
    print_metric_head(out, "pause_seconds", false, "How long the slowest partition has been waiting");
    for (size_t i = 0; i < JUDGE_STAGES; i++)
        (void)fprintf(out, "skiff_verify_pause_seconds{stage=\"%s\"} %.3f\n", STAGE_NAMES[i], in_seconds(totals.pauses[i].current_ms));
    print_metric_head(out, "longest_pause_seconds", false, "The longest pause since the start");
    for (size_t i = 0; i < JUDGE_STAGES; i++)
        (void)fprintf(out, "skiff_verify_longest_pause_seconds{stage=\"%s\"} %.3f\n", STAGE_NAMES[i],
                      in_seconds(totals.pauses[i].longest_ms));
}
