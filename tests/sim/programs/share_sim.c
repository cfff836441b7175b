/* Share groups in whole clusters under faults. share_history.h has the invariants, seed_runner.h the arguments.
 *
 * With SIM_LOG=INFO members tell what they get and acknowledge. */
#include "tests/sim/programs/seed_runner.h"

#define BIT(name) FAULT_BIT(FAULT_##name)

/* An eighth of the seeds has no faults, an eighth only ambushes, and a quarter what replaces a leader that lives. The rest has ambushes and
 * about a third of all other faults. In every third seed the records come from transactions. */
static struct cluster_options options_of(uint64_t seed)
{
    const uint64_t others =
        group_faults | BIT(TRIM) | BIT(SETTING) | BIT(FULL) | BIT(EIO) | BIT(EIO_READ) | BIT(EIO_WRITE) | BIT(WIPE) | BIT(RESTORE);
    struct cluster_options options = {.seed = seed,
                                      .shape = {seed % 5 ? 3 : 5, 3, 0},
                                      .is_calm = seed % 8 == 0,
                                      .has_shares = true,
                                      .has_transactions = seed % 3 == 0,
                                      .faults = BIT(AMBUSH)};
    struct prng prng;
    prng_init(&prng, seed);
    for (int fault = 0; seed % 2 && fault < FAULT_COUNT; fault++)
        if (prng_chance(&prng, 1, 3)) options.faults |= FAULT_BIT(fault) & others;
    if (seed % 4 == 2) options.faults |= BIT(USURP) | BIT(PAUSE) | BIT(STOP);
    return options;
}

static void run_one(uint64_t seed, struct seed_result *result)
{
    const struct cluster_options options = options_of(seed);
    const struct cluster_result run = seed_run_cluster(&options, result);
    seed_add_count(result, (struct seed_count){"deliveries", run.shares.delivered, .runs_min = 1});
    seed_add_count(result, (struct seed_count){"records accepted", run.shares.accepted, .runs_min = 1});
    seed_add_count(result, (struct seed_count){"records released", run.shares.released, .runs_min = 2});
    seed_add_count(result, (struct seed_count){"records rejected", run.shares.rejected, .runs_min = 2});
    seed_add_count(result, (struct seed_count){"locks renewed", run.shares.renewed, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"late acknowledgements refused", run.shares.refused, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"dead letters", run.shares.letters, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"dead letters after the last delivery", run.shares.exhausted, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"deliveries of delayed records", run.shares.delayed, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"markers handed out", run.shares.markers, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"deaths of members", run.shares.deaths, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"logs of states written again", run.shares.rewrites, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"deliveries of finished records, by a cut-off leader or in a late answer", run.shares.stale,
                                               .runs_min = 0});
}

int main(int argc, char **argv)
{
    const struct simulator simulator = {.subject = "share groups", .runs = 20, .vacuous_percent_max = 20, .run = run_one};
    return seed_runner_main(&simulator, argc, argv);
}
