#include "tests/sim/programs/seed_search.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define FRESH_SEEDS  UINT64_C(1000000000000)
#define FAILURES_MAX 100 /* end the search: a bug that breaks every seed must not fill the file */

static const int stop_signals[] = {SIGINT, SIGTERM, SIGHUP};

struct searcher {
    const struct seed_batch *batch;
    const struct seed_search *search;
    struct seed_slot *slots;
    struct activity activity;
    pid_t pid;
    volatile sig_atomic_t is_stopped;
};
/* The handler of signals needs it. */
static struct searcher searcher;

uint64_t seed_search_draw(void)
{
    uint64_t random = 0;
    ASSERT(getentropy(&random, sizeof random) == 0);
    return FRESH_SEEDS + random % (8 * FRESH_SEEDS);
}

static void stop_seeds(void)
{
    searcher.is_stopped = true;
    for (const struct seed_slot *slot = searcher.slots; slot < searcher.slots + SEED_SLOTS; slot++) {
        const pid_t child = slot->child;
        if (child > 0) (void)kill(child, SIGTERM);
    }
}

/* The processes of the seeds inherit this handler, and must die of the signal. */
static void on_stop_signal(int number)
{
    if (getpid() == searcher.pid) {
        stop_seeds();
        return;
    }
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

static bool was_cut_short(const struct seed_slot *slot)
{
    for (size_t i = 0; searcher.is_stopped && i < ARRAY_COUNT(stop_signals); i++)
        if (slot->signal == stop_signals[i]) return strcmp(slot->run.verdict.id, "N-CRASH") == 0;
    return false;
}

/* The file is opened for each entry, because git and editors replace it while a search runs. */
static bool append_to_file(const char *text)
{
    FILE *file = fopen(searcher.search->path, "a");
    bool is_written = file != NULL;
    if (file) {
        is_written = fputs(text, file) >= 0;
        is_written &= fclose(file) == 0;
    }
    if (!is_written) printf("not ok - cannot keep failures in %s: %s\n", searcher.search->path, strerror(errno));
    return is_written;
}

static void keep_failure(struct seed_run *run)
{
    char entry[2048];
    for (char *at = run->verdict.text; *at; at++)
        if ((unsigned char)*at < ' ') *at = ' ';
    (void)snprintf(entry, sizeof entry, "\n%s --seed %" PRIu64 "\n  failed: at %.64s, %s: %s\n", searcher.batch->command, run->input.seed,
                   searcher.search->commit, run->verdict.id, run->verdict.text);
    if (!append_to_file(entry)) stop_seeds();
}

static void end_seed(struct seed_slot *slot)
{
    if (was_cut_short(slot)) {
        printf("# seed %" PRIu64 " was cut short, and does not count\n", slot->run.input.seed);
        return;
    }
    if (slot->run.verdict.id) keep_failure(&slot->run);
    seed_print_result(searcher.batch, &slot->run);
    activity_add(&searcher.activity, &slot->run);
}

static int64_t search_clock_ms(void)
{
    struct timespec now;
    ASSERT(clock_gettime(CLOCK_MONOTONIC, &now) == 0);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* Takes seeds as they end, not in their order: otherwise a seed that hangs would hold back the failures behind it. */
static void search_until(int64_t end_ms)
{
    const struct seed_batch *batch = searcher.batch;
    struct seed_input next = batch->first;
    int64_t running = 0;
    for (; running < min_i64((int64_t)batch->jobs, SEED_SLOTS); running++, next.seed++)
        seed_begin(batch, &searcher.slots[running], &next, false);
    while (running > 0) {
        if (searcher.is_stopped) stop_seeds(); /* again, for a seed that was just beginning when the signal came */
        struct seed_slot *slot = seed_await(batch, searcher.slots);
        end_seed(slot);
        if (searcher.is_stopped || searcher.activity.failed >= FAILURES_MAX || search_clock_ms() >= end_ms) {
            running--;
            continue;
        }
        seed_begin(batch, slot, &next, false);
        next.seed++;
    }
}

static void print_rate(int64_t elapsed_ms)
{
    const uint64_t seeds = searcher.activity.seeds, failed = searcher.activity.failed;
    const bool is_ok = failed == 0 && !searcher.is_stopped;
    printf("%s - the search %s %" PRId64 " s: %" PRIu64 " seeds, %" PRIu64 " failed", is_ok ? "ok" : "not ok",
           searcher.is_stopped || failed >= FAILURES_MAX ? "was stopped after" : "ran for", elapsed_ms / 1000, seeds, failed);
    if (failed > 0) printf(", a rate of 1 in %.1f. Explain each in %s", (double)seeds / (double)failed, searcher.search->path);
    /* The rule of three: a rate of 3 in N gives N seeds without a failure in only 5 % of all searches. */
    if (failed == 0 && seeds >= 6) printf(", a rate below 1 in %" PRIu64 " with 95 %% confidence", seeds / 3);
    printf("\n");
}

bool seed_search_run(const struct seed_batch *batch, const struct seed_search *search)
{
    const struct sigaction action = {.sa_handler = on_stop_signal, .sa_flags = SA_RESTART};
    const int64_t began_ms = search_clock_ms();
    searcher.batch = batch;
    searcher.search = search;
    searcher.slots = seed_slots_create();
    searcher.activity.mix = batch->mix;
    searcher.pid = getpid();
    if (!append_to_file("")) return false;
    for (size_t i = 0; i < ARRAY_COUNT(stop_signals); i++) {
        struct sigaction before;
        ASSERT(sigaction(stop_signals[i], NULL, &before) == 0);
        const bool is_nohup = stop_signals[i] == SIGHUP && before.sa_handler == SIG_IGN;
        if (!is_nohup) ASSERT(sigaction(stop_signals[i], &action, NULL) == 0);
    }
    printf("# searching %s for %" PRIu64 " s, from seed %" PRIu64 "\n", batch->subject, search->seconds, batch->first.seed);
    search_until(began_ms + (int64_t)search->seconds * 1000);
    activity_print(&searcher.activity);
    /* A seed that fails ends early, so the sums of such a run say nothing. */
    const bool is_ok = searcher.activity.failed == 0 && activity_is_enough(&searcher.activity);
    print_rate(search_clock_ms() - began_ms);
    return is_ok && !searcher.is_stopped;
}
