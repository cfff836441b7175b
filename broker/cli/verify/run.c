#include "broker/cli/verify/run.h"

#include "broker/cli/verify/chaos.h"
#include "broker/cli/verify/exporter.h"
#include "broker/cli/verify/own_topics.h"
#include "broker/cli/verify/report.h"
#include "broker/cli/verify/workloads.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/os/os.h"

#include <inttypes.h>
#include <signal.h>
#include <unistd.h>

#define CLIENT_THREADS_MAX (VERIFY_PRODUCERS_MAX + 5)
#define CLIENTS_STOP_MS    4000
#define JOIN_POLL_US       10000

struct verify_run {
    struct verifier *v;
    struct client_thread {
        pthread_t thread;
        struct verifier *v;
        void (*work)(struct verifier *v, int32_t index);
        int32_t index;
        _Atomic bool has_ended;
    } threads[CLIENT_THREADS_MAX];
    size_t thread_count;
    sigset_t stop_signals;
    struct judge_totals totals; /* at the last tick */
    int64_t second, shown_replacements;
    struct chaos chaos;
    bool has_started; /* each client has worked once */
    bool is_interrupted;
    bool wants_move;
};

static void *run_client_thread(void *user)
{
    struct client_thread *thread = user;
    while (thread->v->phase != VERIFY_ENDED) thread->work(thread->v, thread->index);
    thread->has_ended = true;
    return NULL;
}

static bool start_client_threads(struct verify_run *run, void (*work)(struct verifier *v, int32_t index), int64_t count)
{
    for (int32_t i = 0; i < count; i++) {
        struct client_thread *thread = &run->threads[run->thread_count];
        *thread = (struct client_thread){.v = run->v, .work = work, .index = i};
        if (pthread_create(&thread->thread, NULL, run_client_thread, thread) != 0) return false;
        run->thread_count++;
    }
    return true;
}

/* librdkafka can block for minutes while the cluster is down. This polls, because POSIX has no join with a timeout. */
static void join_client_threads(struct verify_run *run)
{
    int64_t deadline_ms = verifier_now_ms() + CLIENTS_STOP_MS;
    verifier_set_phase(run->v, VERIFY_ENDED);
    while (run->thread_count > 0 && verifier_now_ms() < deadline_ms) {
        if (run->threads[run->thread_count - 1].has_ended)
            (void)pthread_join(run->threads[--run->thread_count].thread, NULL);
        else
            (void)usleep(JOIN_POLL_US);
    }
}

/* Waits a moment, and shows what is new. Returns false after a signal. */
static bool tick_run(struct verify_run *run)
{
    struct verifier *v = run->v;
    int signal_number = os_await_signal(&run->stop_signals, VERIFY_POLL_MS);
    run->wants_move = signal_number == SIGUSR1;
    size_t shown = run->totals.finding_count;
    int64_t second = (verifier_now_ms() - v->began_ms) / 1000;
    run->totals = verifier_totals(v);
    for (; shown < run->totals.finding_count; shown++) verify_report_finding(v, &run->totals.findings[shown]);
    for (; run->shown_replacements < v->replaced_consumers; run->shown_replacements++)
        verify_report_event(v, "a consumer was replaced after a long pause");
    if (second > run->second) verify_report_progress(v, &run->totals);
    run->second = second;
    return signal_number <= 0 || run->wants_move;
}

static const char *copy_client_error(struct verifier *v, const char *error)
{
    (void)verifier_lock(v);
    const char *copy = *error ? CONSOLE_TEXT(&v->console, "%s", error) : NULL;
    verifier_unlock(v);
    return copy;
}

static const char *explain_stall(struct verifier *v, const char *client)
{
    const char *error = copy_client_error(v, v->last_error);
    return CONSOLE_TEXT(&v->console,
                        "%s made no progress for %" PRId64
                        " s (--timeout). Last error: %s. To find the cause: skiff doctor --bootstrap-server %s",
                        client, v->options.timeout_ms / 1000, error ? error : "none", v->console.bootstrap.addresses);
}

static const char *find_unstarted_client(const struct judge_totals *totals)
{
    if (!totals->acked) return "the producers";
    if (!totals->commits) return "the consumer group";
    return totals->read[JUDGE_TAIL][JUDGE_OUTPUT] ? NULL : "the transactional pipeline";
}

/* Returns why the run cannot go on, or NULL. Until each client has worked once, trouble ends the run. Later it is a pause: a canary must
 * outlast an outage. */
static const char *supervise_run(struct verify_run *run)
{
    struct verifier *v = run->v;
    const char *failure = v->options.is_chaos ? chaos_step(&run->chaos, v, run->has_started && v->phase == VERIFY_RUNNING) : NULL;
    if (failure || run->has_started) return failure;
    const char *client = find_unstarted_client(&run->totals);
    if (!client) {
        run->has_started = true;
        judge_reset_pauses(verifier_lock(v));
        verifier_unlock(v);
        verify_report_event(v, "all clients are running");
        return NULL;
    }
    return verifier_now_ms() - v->began_ms > v->options.timeout_ms ? explain_stall(v, client) : copy_client_error(v, v->refusal);
}

/* Sets *client to the first one that the others wait for. */
static int64_t count_undrained(struct verifier *v, const char **client)
{
    const struct judge *judge = verifier_lock(v);
    int64_t input = judge_remaining(judge, JUDGE_TAIL, JUDGE_INPUT), output = judge_remaining(judge, JUDGE_TAIL, JUDGE_OUTPUT);
    int64_t final = judge_remaining(judge, JUDGE_FINAL, JUDGE_INPUT) + judge_remaining(judge, JUDGE_FINAL, JUDGE_OUTPUT);
    *client = "the read from the log start";
    if (output) *client = "the transactional pipeline";
    if (input) *client = "the consumer group";
    if (judge->totals.pauses[JUDGE_PRODUCE].current_ms > v->options.timeout_ms / 2) *client = "the producers";
    verifier_unlock(v);
    return input + output + final;
}

/* This function and the next return why the check is incomplete, or NULL. */
static const char *drain_run(struct verify_run *run)
{
    struct verifier *v = run->v;
    verify_report_event(v, "reading everything again; Ctrl-C skips this");
    judge_set_goal(verifier_lock(v), JUDGE_TAIL);
    judge_set_goal(&v->judge, JUDGE_FINAL);
    verifier_unlock(v);
    verifier_set_phase(v, VERIFY_DRAINING);
    for (int64_t before = INT64_MAX, progress_ms = 0; before > 0 || !run->has_started;) {
        run->is_interrupted = !tick_run(run);
        if (run->is_interrupted) return "the last read was interrupted";
        const char *client = NULL, *obstacle = supervise_run(run);
        if (obstacle) return obstacle;
        int64_t remaining = count_undrained(v, &client);
        if (remaining < before) progress_ms = verifier_now_ms();
        if (verifier_now_ms() - progress_ms > v->options.timeout_ms) return explain_stall(v, client);
        before = remaining;
    }
    int64_t expired = verifier_totals(v).expired;
    return expired ? CONSOLE_TEXT(&v->console,
                                  "retention deleted %" PRId64 " records before their first read: raise it with --topic-config", expired)
                   : NULL;
}

static const char *start_all_clients(struct verify_run *run)
{
    bool have_started = start_client_threads(run, workload_produce, min_i64(run->v->options.partitions, VERIFY_PRODUCERS_MAX)) &&
                        start_client_threads(run, workload_consume, 2) && start_client_threads(run, workload_pipeline, 1) &&
                        start_client_threads(run, workload_read_output, 1) && start_client_threads(run, workload_read_history, 1);
    return have_started ? NULL : "the system has no thread left: raise ulimit -u";
}

/* The judge stays, so the other cluster must have all that this one has acknowledged. */
static const char *move_clients(struct verify_run *run)
{
    struct verifier *v = run->v;
    const char *next = v->options.move_to;
    char why[CONSOLE_ERROR_MAX];
    for (int64_t until_ms = verifier_now_ms() + v->options.timeout_ms; run->thread_count > 0; join_client_threads(run))
        if (verifier_now_ms() > until_ms) return explain_stall(v, "the stop of the clients");
    verify_report_event(v, "the clients have stopped; SIGUSR1 starts them at %s", next);
    do {
        if (!tick_run(run)) return "the move was interrupted";
    } while (!run->wants_move);
    v->options.move_to = v->console.bootstrap.addresses;
    v->console.bootstrap.addresses = next;
    if (v->rd->conf_set(v->conf, "bootstrap.servers", next, why, sizeof why)) return CONSOLE_TEXT(&v->console, "--move-to: %s", why);
    judge_reset_pauses(verifier_lock(v));
    verifier_unlock(v);
    verifier_set_phase(v, VERIFY_RUNNING);
    verify_report_event(v, "the clients have moved to %s", next);
    return start_all_clients(run);
}

static const char *run_workloads(struct verify_run *run)
{
    struct verifier *v = run->v;
    const struct verify_options *options = &v->options;
    verify_report_event(v, "topics %s-{in,out}: partitions %" PRId64 ", replication factor %" PRId64, v->name, options->partitions,
                        options->replication_factor);
    const char *obstacle = start_all_clients(run);
    while (!obstacle && tick_run(run) && !console_signal() && verifier_now_ms() - v->began_ms < options->duration_ms)
        obstacle = run->wants_move ? move_clients(run) : supervise_run(run);
    return obstacle ? obstacle : drain_run(run);
}

static void clean_up_topics(struct verifier *v, int status)
{
    bool keeps = status == CLI_FAILED || v->options.keeps_topics;
    if (!keeps && own_topics_delete(v)) return;
    cli_note(v->console.command, "the topics %s. To delete them: skiff topic delete -b %s --match '%s-*'",
             keeps ? "are kept" : "could not be deleted", v->console.bootstrap.addresses, v->name);
}

/* Threads inherit the mask, so only tick_run() gets these signals. */
static void block_stop_signals(sigset_t *signals, bool moves)
{
    struct sigaction hangup;
    (void)sigemptyset(signals);
    (void)sigaddset(signals, SIGINT);
    (void)sigaddset(signals, SIGTERM);
    if (moves) (void)sigaddset(signals, SIGUSR1);
    if (sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler != SIG_IGN) (void)sigaddset(signals, SIGHUP);
    (void)pthread_sigmask(SIG_BLOCK, signals, NULL);
    (void)signal(SIGPIPE, SIG_IGN); /* Ctrl-C also ends a `| tee` */
}

static int check_cluster(struct verify_run *run)
{
    struct verifier *v = run->v;
    struct exporter exporter = {0};
    if (!console_connect(&v->console, true)) return verify_report_verdict(v, "no connection to the cluster");
    if (!verifier_configure(v)) return CLI_MISUSED;
    block_stop_signals(&run->stop_signals, v->options.move_to != NULL);
    const char *obstacle = exporter_start(&exporter, v);
    if (!obstacle && !own_topics_create(v)) obstacle = copy_client_error(v, v->last_error);
    v->began_ms = verifier_now_ms();
    int status = verify_report_verdict(v, obstacle ? obstacle : run_workloads(run));
    join_client_threads(run);
    if (!obstacle && !v->options.is_chaos) clean_up_topics(v, status);
    exporter_stop(&exporter);
    return status;
}

static int check_local_cluster(struct verify_run *run)
{
    struct verifier *v = run->v;
    struct local_cluster *cluster = &run->chaos.cluster;
    const char *failure = chaos_start(&run->chaos, v);
    int status = failure ? verify_report_verdict(v, failure) : check_cluster(run);
    bool is_broken = failure || (status == VERIFY_UNKNOWN && run->totals.sent > 0 && !run->is_interrupted);
    bool keeps = cluster->directory && (status == CLI_FAILED || is_broken || v->options.keeps_topics);
    if (keeps) cli_note(v->console.command, "the logs and data of the nodes are kept in %s", cluster->directory);
    local_cluster_destroy(cluster, keeps);
    return status;
}

int verify_run(struct verifier *v)
{
    struct verify_run run = {.v = v};
    mem_use_one_arena();
    int status = v->options.is_chaos ? check_local_cluster(&run) : check_cluster(&run);
    if (run.thread_count > 0) _exit(status);
    return status;
}
