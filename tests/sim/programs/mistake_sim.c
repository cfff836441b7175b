/* Whole clusters whose brokers come back with fewer records than they had. mistakes.h has the invariants, seed_runner.h the arguments. */
#include "tests/sim/programs/seed_runner.h"

#define RUNS 60

static void run_one(uint64_t seed, struct seed_result *result)
{
    static const struct cluster_shape shapes[] = {{3, 3, 0}, {6, 3, 3}, {3, 3, 0}, {5, 5, 0}};
    const uint64_t faults = FAULT_BIT(FAULT_KILL) | FAULT_BIT(FAULT_POWER) | FAULT_BIT(FAULT_STOP) | FAULT_BIT(FAULT_PAUSE) |
                            FAULT_BIT(FAULT_ISOLATE) | FAULT_BIT(FAULT_SPLIT) | FAULT_BIT(FAULT_CUT) | FAULT_BIT(FAULT_SLOW) |
                            FAULT_BIT(FAULT_STALL);
    const struct cluster_options options = {
        .seed = seed, .shape = shapes[seed % (sizeof shapes / sizeof *shapes)], .has_mistakes = true, .faults = faults};
    const struct mistake_counts run = seed_run_cluster(&options, result).mistakes;
    const struct seed_count counts[] = {
        {"removals of files", run.made[MISTAKE_REMOVED_FILES], .runs_min = 20},
        {"old copies put back", run.made[MISTAKE_OLD_COPY], .runs_min = 20},
        {"kills and power cuts without flushes", run.made[MISTAKE_OS_POWER], .runs_min = 20},
        {"truncations refused", run.refusals, .runs_min = RUNS},
        {"tails set aside", run.set_aside, .runs_min = RUNS},
        {"acknowledged records only set aside", run.saved, .runs_min = RUNS},
        {"taken by a fault", run.lost, .runs_min = RUNS},
        {"unconfirmed tails kept", run.unconfirmed_tails, .runs_min = RUNS},
        {"elections by the operator", run.operator_elections, .runs_min = 0},
        {"disks replaced", run.replaced_disks, .runs_min = 0},
    };
    for (size_t i = 0; i < sizeof counts / sizeof *counts; i++) seed_add_count(result, counts[i]);
}

int main(int argc, char **argv)
{
    const struct simulator simulator = {.subject = "operators' mistakes", .runs = RUNS, .vacuous_percent_max = 20, .run = run_one};
    return seed_runner_main(&simulator, argc, argv);
}
