#include "tests/sim/programs/seed_runner.h"

#include "common/assert.h"
#include "tests/sim/kernel/shrink.h"
#include "tests/sim/kernel/sim_internal.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define SLOTS               256 /* seeds between the oldest that runs and the newest */
#define VACUOUS_PERCENT_MAX 10
/* Seeds 20, 70, 120 ... run twice, so that short runs have one, too. */
#define REPEAT_EVERY 50
#define REPEAT_FIRST 20

/* One seed, in memory that its process shares with the runner. */
struct slot {
    struct seed_run run;
    pid_t child; /* 0: it has ended */
};

struct count_sum {
    struct seed_count total;
    uint64_t seeds;
};

struct runner {
    const struct seed_batch *batch;
    struct slot *slots;
    uint64_t begun, reported, failed, vacuous;
    struct count_sum sums[SEED_COUNTS_MAX];
    size_t sum_count;
    struct sim_standstill standstill;
    struct seed_run first_failure;
};

/* ---- one seed ---- */

static void check_repeats(const struct seed_batch *batch, struct seed_run *run)
{
    struct seed_run *again = sim_alloc(sizeof *again);
    again->input = run->input;
    batch->run(batch->context, again);
    if (again->hash != run->hash) verdict_fail(&run->verdict, "N-SAME", "the same seed ran differently");
    sim_free(again);
}

static void begin_seed(const struct seed_batch *batch, struct slot *slot, const struct seed_input *input, bool is_silent)
{
    memset(slot, 0, sizeof *slot);
    slot->run.input = *input;
    (void)fflush(stdout);
    const pid_t child = fork();
    ASSERT(child >= 0);
    if (child > 0) {
        slot->child = child;
        return;
    }
    if (is_silent) ASSERT(freopen("/dev/null", "w", stderr) != NULL);
    batch->run(batch->context, &slot->run);
    if (!slot->run.verdict.id && input->seed % REPEAT_EVERY == REPEAT_FIRST) check_repeats(batch, &slot->run);
    exit(0); /* not _exit(): the leak sanitizer runs here */
}

/* Waits for any seed to end. */
static void await_seed(struct runner *runner)
{
    int status = 0;
    const pid_t child = wait(&status);
    ASSERT(child > 0);
    struct slot *slot = runner->slots;
    while (slot->child != child) ASSERT(++slot < runner->slots + SLOTS);
    slot->child = 0;
    if (status != 0)
        verdict_fail(&slot->run.verdict, "N-CRASH", "died of %s",
                     WIFSIGNALED(status) ? "an assertion or a signal" : "a sanitizer's report");
}

static void print_command(const struct seed_batch *batch, const struct seed_input *input)
{
    char only[SHRINK_TEXT_MAX];
    printf("# %s --seed %" PRIu64, batch->command, input->seed);
    if (input->timing) printf(" --timing %" PRIu64, input->timing);
    if (input->is_limited) printf(" --only '%s'", shrink_format(&input->only, only));
    printf("\n");
}

/* ---- many seeds ---- */

static void add_count(struct runner *runner, const struct seed_count *count)
{
    size_t i = 0;
    while (i < runner->sum_count && strcmp(runner->sums[i].total.what, count->what) != 0) i++;
    ASSERT(i < SEED_COUNTS_MAX);
    if (i == runner->sum_count) runner->sums[runner->sum_count++].total = (struct seed_count){count->what, 0, count->seeds_min};
    runner->sums[i].total.value += count->value;
    runner->sums[i].seeds++;
}

static void report_seed(struct runner *runner)
{
    const struct seed_run *run = &runner->slots[runner->reported++ % SLOTS].run;
    if (runner->batch->is_verbose || run->verdict.id)
        printf("# seed %" PRIu64 ": hash %016" PRIx64 ", %s\n", run->input.seed, run->hash, run->story);
    if (run->verdict.id) {
        printf("not ok - seed %" PRIu64 ": %s: %s\n", run->input.seed, run->verdict.id, run->verdict.text);
        print_command(runner->batch, &run->input);
        if (runner->failed++ == 0) runner->first_failure = *run;
    }
    runner->vacuous += run->is_vacuous;
    if (run->standstill.duration_us > runner->standstill.duration_us) runner->standstill = run->standstill;
    for (size_t i = 0; i < run->count_count; i++) add_count(runner, &run->counts[i]);
}

/* Reports seeds in their order, so the output does not depend on the number of cores. */
static void run_seeds(struct runner *runner)
{
    const struct seed_batch *batch = runner->batch;
    struct seed_input next = batch->first;
    for (uint64_t running = 0; runner->reported < batch->runs; running--) {
        for (; runner->begun < batch->runs && running < batch->jobs && runner->begun < runner->reported + SLOTS; running++, next.seed++)
            begin_seed(batch, &runner->slots[runner->begun++ % SLOTS], &next, false);
        await_seed(runner);
        while (runner->reported < runner->begun && runner->slots[runner->reported % SLOTS].child == 0) report_seed(runner);
    }
}

static void print_sums(const struct runner *runner)
{
    const struct count_sum *end = runner->sums + runner->sum_count;
    const char *separator = "\n# too few seeds to check that these happen: ";
    printf("# %" PRIu64 " seeds, %" PRIu64 " failed, %" PRIu64 " vacuous", runner->reported, runner->failed, runner->vacuous);
    for (const struct count_sum *sum = runner->sums; sum < end; sum++) printf(", %" PRIu64 " %s", sum->total.value, sum->total.what);
    for (const struct count_sum *sum = runner->sums; sum < end; sum++) {
        if (sum->total.value > 0 || sum->seeds >= sum->total.seeds_min) continue;
        printf("%s%s", separator, sum->total.what);
        separator = ", ";
    }
    printf("\n");
    if (runner->standstill.duration_us > 0)
        printf("# the longest standstill of a loop: %" PRId64 " ms, %s\n", runner->standstill.duration_us / SIM_MS,
               runner->standstill.call);
}

/* One seed among several may always be vacuous. */
static bool check_activity(const struct runner *runner)
{
    const uint64_t count = runner->reported;
    bool is_ok = runner->vacuous <= count * VACUOUS_PERCENT_MAX / 100 + (count > 1);
    if (!is_ok) printf("not ok - the clients got too little done in %" PRIu64 " of %" PRIu64 " seeds\n", runner->vacuous, count);
    for (const struct count_sum *sum = runner->sums; sum < runner->sums + runner->sum_count; sum++) {
        if (sum->total.value > 0 || sum->total.seeds_min == 0 || sum->seeds < sum->total.seeds_min) continue;
        printf("not ok - the seeds did too little: 0 %s in %" PRIu64 " seeds\n", sum->total.what, sum->seeds);
        is_ok = false;
    }
    return is_ok;
}

static const struct seed_run *run_again(void *context, const struct seed_input *input)
{
    struct runner *runner = context;
    begin_seed(runner->batch, runner->slots, input, true);
    await_seed(runner);
    return &runner->slots->run;
}

static void shrink_first_failure(struct runner *runner)
{
    struct seed_run *run = &runner->first_failure;
    const uint32_t tries = shrink_seed(run, run_again, runner);
    printf("# after %u more runs, seed %" PRIu64 " fails with only this: %s\n", tries, run->input.seed, run->story);
    printf("# %s: %s\n", run->verdict.id, run->verdict.text);
    print_command(runner->batch, &run->input);
}

bool seed_batch_run(const struct seed_batch *batch)
{
    static struct runner runner;
    runner.batch = batch;
    runner.slots = mmap(NULL, SLOTS * sizeof *runner.slots, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    ASSERT(runner.slots != MAP_FAILED);
    run_seeds(&runner);
    print_sums(&runner);
    if (runner.failed > 0 && batch->shrinks) shrink_first_failure(&runner);
    /* A seed that fails ends early, so the sums of such a run say nothing. */
    if (runner.failed > 0 || !check_activity(&runner)) return false;
    printf("ok - %s under faults, %" PRIu64 " seeds from %" PRIu64 "\n", batch->subject, runner.reported, batch->first.seed);
    return true;
}
