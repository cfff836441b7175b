/* Transactions in whole clusters under faults. txn_history.h has the invariants, seed_runner.h the arguments.
 *
 * With SIM_LOG=INFO producers and consumers tell the answers that they get. */
#include "tests/sim/programs/seed_runner.h"

#define BIT(name) FAULT_BIT(FAULT_##name)

/* A quarter of the seeds has only ambushes, and a quarter only what makes a log recover, cut or repair its state of transactions.
 * The rest has ambushes and about a third of all other faults. */
static struct cluster_options options_of(uint64_t seed)
{
    const uint64_t others = group_faults | BIT(TRIM) | BIT(SETTING) | BIT(FULL) | BIT(EIO) | BIT(EIO_READ) | BIT(EIO_WRITE) | BIT(ROT) |
                            BIT(WIPE) | BIT(RESTORE);
    struct cluster_options options = {.seed = seed, .shape = {seed % 5 ? 3 : 5, 3, 0}, .has_transactions = true, .faults = BIT(AMBUSH)};
    struct prng prng;
    prng_init(&prng, seed);
    for (int fault = 0; seed % 2 && fault < FAULT_COUNT; fault++)
        if (prng_chance(&prng, 1, 3)) options.faults |= FAULT_BIT(fault) & others;
    if (seed % 4 == 2) options.faults = BIT(POWER) | (seed % 8 == 2 ? BIT(ROT) : BIT(POWER_ALL) | BIT(DEPOSE) | BIT(TRIM) | BIT(STOP));
    return options;
}

static void run_one(uint64_t seed, struct seed_result *result)
{
    const struct cluster_options options = options_of(seed);
    const struct cluster_result run = seed_run_cluster(&options, result);
    seed_add_count(result, (struct seed_count){"commits", run.txns.commits, .runs_min = 1});
    seed_add_count(result, (struct seed_count){"aborts", run.txns.aborts, .runs_min = 1});
    seed_add_count(result, (struct seed_count){"refusals of zombies", run.txns.fencings, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"refusals after a timeout", run.txns.timeouts, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"changes of the producer id", run.txns.new_producer_ids, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"committed records read", run.txns.records_read, .runs_min = 4});
    seed_add_count(result, (struct seed_count){"aborted records skipped", run.txns.records_skipped, .runs_min = 4});
    seed_add_count(result, (struct seed_count){"offsets read", run.txns.offsets_read, .runs_min = 4});
    seed_add_count(result, (struct seed_count){"unstable offsets", run.txns.offsets_unstable, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"ambushes", run.faults[FAULT_AMBUSH], .runs_min = 4});
}

int main(int argc, char **argv)
{
    const struct simulator simulator = {.subject = "transactions", .runs = 20, .vacuous_percent_max = 20, .run = run_one};
    return seed_runner_main(&simulator, argc, argv);
}
