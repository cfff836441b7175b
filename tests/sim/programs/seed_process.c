#include "tests/sim/programs/seed_process.h"

#include "common/assert.h"
#include "tests/sim/kernel/shrink.h"
#include "tests/sim/kernel/sim_internal.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

/* Seeds 20, 70, 120 ... run twice, so that short runs have one, too. */
#define REPEAT_EVERY 50
#define REPEAT_FIRST 20
/* A seed that is blocked uses no CPU time, so the clock ends it. That limit is longer, because a busy machine makes a seed wait, too. */
#define BLOCKED_FACTOR 20

struct seed_slot *seed_slots_create(void)
{
    struct seed_slot *slots = mmap(NULL, SEED_SLOTS * sizeof *slots, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    ASSERT(slots != MAP_FAILED);
    return slots;
}

static void check_repeats(const struct seed_batch *batch, struct seed_run *run)
{
    struct seed_run *again = sim_alloc(sizeof *again);
    again->input = run->input;
    batch->run(batch->context, again);
    if (again->hash != run->hash) verdict_fail(&run->verdict, "N-SAME", "the same seed ran differently");
    sim_free(again);
}

static void limit_seed_time(uint64_t seconds)
{
    const struct itimerval cpu = {.it_value.tv_sec = (time_t)seconds};
    ASSERT(setitimer(ITIMER_PROF, &cpu, NULL) == 0);
    (void)alarm((unsigned)seconds * BLOCKED_FACTOR);
}

void seed_begin(const struct seed_batch *batch, struct seed_slot *slot, const struct seed_input *input, bool is_silent)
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
    limit_seed_time(batch->hang_seconds);
    batch->run(batch->context, &slot->run);
    if (!slot->run.verdict.id && input->seed % REPEAT_EVERY == REPEAT_FIRST) check_repeats(batch, &slot->run);
    exit(0); /* not _exit(): the leak sanitizer runs here */
}

struct seed_slot *seed_await(const struct seed_batch *batch, struct seed_slot *slots)
{
    int status = 0;
    const pid_t child = wait(&status);
    ASSERT(child > 0);
    struct seed_slot *slot = slots;
    while (slot->child != child) ASSERT(++slot < slots + SEED_SLOTS);
    slot->child = 0;
    slot->signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    struct verdict *verdict = &slot->run.verdict;
    if (slot->signal == SIGPROF || slot->signal == SIGALRM)
        verdict_fail(verdict, "N-HANG", "did not end within %" PRIu64 " s", batch->hang_seconds);
    else if (slot->signal)
        verdict_fail(verdict, "N-CRASH", "died of %s", slot->signal == SIGABRT ? "an assertion" : strsignal(slot->signal));
    else if (status != 0)
        verdict_fail(verdict, "N-CRASH", "died of a sanitizer's report");
    return slot;
}

void seed_print_command(const struct seed_batch *batch, const struct seed_input *input)
{
    char only[SHRINK_TEXT_MAX];
    printf("# %s --seed %" PRIu64, batch->command, input->seed);
    if (input->timing) printf(" --timing %" PRIu64, input->timing);
    if (input->is_limited) printf(" --only '%s'", shrink_format(&input->only, only));
    printf("\n");
}

void seed_print_result(const struct seed_batch *batch, const struct seed_run *run)
{
    if (batch->is_verbose || run->verdict.id)
        printf("# seed %" PRIu64 ": hash %016" PRIx64 ", %s\n", run->input.seed, run->hash, run->story);
    if (!run->verdict.id) return;
    printf("not ok - seed %" PRIu64 ": %s: %s\n", run->input.seed, run->verdict.id, run->verdict.text);
    seed_print_command(batch, &run->input);
}
