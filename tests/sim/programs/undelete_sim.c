/* Topics that are deleted and brought back, in whole clusters under faults. undeletes.h has the invariants, seed_runner.h the arguments. */
#include "tests/sim/programs/seed_runner.h"

#define BIT(name) FAULT_BIT(FAULT_##name)

enum { PLAIN, FILLING, GROUPS, TRANSACTIONS, TIERS, KINDS };

/* Only clients that can do without their topic get full disks, which may lose it. */
static struct cluster_options options_of(uint64_t seed)
{
    const uint64_t others = group_faults | BIT(TRIM) | BIT(SETTING) | BIT(EIO) | BIT(EIO_READ) | BIT(EIO_WRITE) | BIT(WIPE);
    const uint64_t kind = seed % KINDS;
    struct cluster_options options = {.seed = seed,
                                      .shape = {seed % 3 ? 3 : 5, 3, 0},
                                      .has_undeletes = true,
                                      .has_groups = kind == GROUPS,
                                      .has_transactions = kind == TRANSACTIONS,
                                      .has_tiers = kind == TIERS,
                                      .faults = kind == FILLING ? BIT(FULL) : BIT(POWER)};
    struct prng prng;
    prng_init(&prng, seed);
    for (int fault = 0; fault < FAULT_USURP; fault++)
        if (prng_chance(&prng, 1, kind == FILLING ? 8 : 3)) options.faults |= FAULT_BIT(fault) & (kind == GROUPS ? group_faults : others);
    return options;
}

static void run_one(uint64_t seed, struct seed_result *result)
{
    const struct cluster_options options = options_of(seed);
    const struct cluster_result run = seed_run_cluster(&options, result);
    seed_add_count(result, (struct seed_count){"deletions", run.undeletes.deletions, .runs_min = KINDS, .per_seed_min = 1});
    seed_add_count(result, (struct seed_count){"undeletes", run.undeletes.undeletes, .runs_min = KINDS, .per_seed_min = 1});
    seed_add_count(result, (struct seed_count){"drops for lack of space", run.undeletes.drops, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"undeletes refused after drops", run.undeletes.refusals, .runs_min = 200, .is_rare = true});
    seed_add_count(result, (struct seed_count){"markers appended after an undelete", run.undeletes.markers, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"offsets read", run.group_reads + run.txns.offsets_read, .runs_min = KINDS});
    seed_add_count(result, (struct seed_count){"reads from the store", run.tiers.reads, .runs_min = 20});
}

int main(int argc, char **argv)
{
    const struct simulator simulator = {.subject = "undeletes", .runs = 20, .vacuous_percent_max = 25, .run = run_one};
    return seed_runner_main(&simulator, argc, argv);
}
