/* Tiered topics in whole clusters under faults. Each seed runs a cluster (cluster_tiers.h), and then a scenario
 * (tier_scenario/scenario.h). seed_runner.h has the arguments. */
#include "tests/sim/tier_scenario/scenario.h"

#define BIT(name) FAULT_BIT(FAULT_##name)

/* Half of the seeds draw their faults as those of `sim` do. The others have the few that make leaders meet an old log or an old store. */
static struct cluster_options options_of(uint64_t seed)
{
    static const struct cluster_shape shapes[] = {{3, 3, 0}, {5, 3, 0}, {3, 3, 0}, {6, 3, 3}, {3, 3, 0}};
    struct cluster_options options = {.seed = seed, .shape = shapes[seed % 5], .has_tiers = true};
    switch (seed % 8) {
    case 1: options.faults = BIT(UNCLEAN) | BIT(KILL) | BIT(TRIM); break;
    case 3: options.faults = BIT(ISOLATE) | BIT(PAUSE) | BIT(DEPOSE) | BIT(WIPE) | BIT(RECREATE); break;
    case 5: options.faults = BIT(AMBUSH) | BIT(KILL) | BIT(STOP) | BIT(WIPE) | BIT(ISOLATE); break;
    case 7: options.faults = BIT(POWER) | BIT(POWER_ALL) | BIT(DEPOSE) | BIT(TRIM) | BIT(ROT) | BIT(FULL); break;
    default: break;
    }
    options.has_transactions = seed % 8 >= 5 && seed % 2;
    if (options.has_transactions) options.shape.first_broker = 0;
    return options;
}

static void run_cluster(uint64_t seed, struct seed_result *result)
{
    const struct cluster_options options = options_of(seed);
    const struct cluster_result run = seed_run_cluster(&options, result);
    seed_add_count(result, (struct seed_count){"segments copied", run.tiers.copies, .runs_min = 4});
    seed_add_count(result, (struct seed_count){"compacted segments copied again", run.tiers.recopies, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"reads from the store", run.tiers.reads, .runs_min = 4});
    seed_add_count(result, (struct seed_count){"replicas that began at the store's end", run.tiers.seeds, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"times a new leader lacked stored records", run.tiers.lacking_leaders, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"sweeps that found orphans", run.tiers.sweeps, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"faults of the store", run.tiers.faults, .runs_min = 4});
    seed_add_count(result, (struct seed_count){"objects lost", run.tiers.losses, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"manifests rebuilt", run.tiers.rebuilds, .runs_min = 40});
    seed_add_count(result, (struct seed_count){"calls that took effect after their end", run.tiers.late_changes, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"aborted records skipped", run.txns.records_skipped, .runs_min = 20});
}

static bool runs_clusters = true, runs_scenarios = true;

static void run_one(uint64_t seed, struct seed_result *result)
{
    if (runs_clusters) run_cluster(seed, result);
    if (runs_scenarios && !result->failure[0]) scenario_run(seed, result);
}

static int take_option(const char *name, const char *value)
{
    if (strcmp(name, "--only") != 0 || !value) return 0;
    runs_clusters = strcmp(value, "clusters") == 0;
    runs_scenarios = strcmp(value, "scenarios") == 0;
    return runs_clusters || runs_scenarios ? 2 : 0;
}

int main(int argc, char **argv)
{
    const struct simulator simulator = {.subject = "tiered storage",
                                        .runs = 40,
                                        .vacuous_percent_max = 20,
                                        .run = run_one,
                                        .take_option = take_option,
                                        .usage = "[--only clusters|scenarios]"};
    return seed_runner_main(&simulator, argc, argv);
}
