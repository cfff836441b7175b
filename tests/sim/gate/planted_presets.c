/* Made-up seeds with planted failures. They replace programs/presets.c in the program that test_search.py runs. */
#include "common/assert.h"
#include "tests/sim/programs/presets.h"

#include <unistd.h>

static void narrow_nothing(uint64_t, struct cluster_options *) {}

static void run_faulty(struct seed_run *run)
{
    const uint64_t seed = run->input.seed;
    if (seed == 2) verdict_fail(&run->verdict, "Q-LOST", "planted\nin two lines");
    ASSERT(seed != 3);
    for (volatile bool spins = seed == 4; spins;) continue;
    (void)usleep(20000); /* otherwise a search would spend its whole second of CPU time on forks */
}

static void run_blocked(struct seed_run *run)
{
    while (run->input.seed != 2 && run->input.seed != 3) (void)pause();
    run_faulty(run);
}

static void run_with_failure(struct seed_run *run) { verdict_fail(&run->verdict, "Q-LOST", "planted"); }

static void run_without_rare_event(struct seed_run *run)
{
    seed_count_work(run, "records", 1, 1);
    seed_count(run, "rare events", 0, 30);
}

static void run_without_work(struct seed_run *run) { seed_count_work(run, "records", 0, 1); }
static void run_often_vacuous(struct seed_run *run) { run->is_vacuous = run->input.seed % 3 == 1; }
static void run_always_vacuous(struct seed_run *run) { run->is_vacuous = true; }

const struct preset PRESETS[] = {
    {"faulty", "planted failures", 40, narrow_nothing, run_faulty},
    {"blocked", "two failures among seeds that never end", 40, narrow_nothing, run_blocked},
    {"broken", "seeds that all fail", 40, narrow_nothing, run_with_failure},
    {"no-rare-event", "seeds without a rare event", 40, narrow_nothing, run_without_rare_event},
    {"no-work", "seeds without work", 40, narrow_nothing, run_without_work},
    {"often-vacuous", "seeds of which a third is vacuous", 40, narrow_nothing, run_often_vacuous},
    {"always-vacuous", "vacuous seeds", 40, narrow_nothing, run_always_vacuous},
    {0},
};
