/* Consumer groups in whole clusters under faults. member.h has the invariants, seed_runner.h the arguments. */
#include "tests/sim/programs/seed_runner.h"

static struct cluster_options options_of(uint64_t seed)
{
    static const enum member_protocols protocols[] = {MEMBERS_MIXED, MEMBERS_CLASSIC, MEMBERS_CONSUMER};
    return (struct cluster_options){.seed = seed,
                                    .shape = {3, 3, 0},
                                    .has_groups = true,
                                    .protocols = protocols[seed % 3],
                                    .faults = seed % 2 ? group_faults : group_usurping_faults};
}

static void run_one(uint64_t seed, struct seed_result *result)
{
    const struct cluster_options options = options_of(seed);
    const struct cluster_result run = seed_run_cluster(&options, result);
    seed_add_count(result, (struct seed_count){"commits acknowledged", run.group_commits, .runs_min = 1, .per_seed_min = 1});
    seed_add_count(result, (struct seed_count){"offsets read", run.group_reads, .runs_min = 1});
    seed_add_count(result, (struct seed_count){"rebalances", run.rebalances, .runs_min = 1, .per_seed_min = 2});
    seed_add_count(result, (struct seed_count){"heartbeats of KIP-848", run.consumer_heartbeats, .runs_min = 3});
    seed_add_count(result, (struct seed_count){"cleanings", run.offsets_cleanings, .runs_min = 20});
}

int main(int argc, char **argv)
{
    const struct simulator simulator = {.subject = "groups", .runs = 20, .vacuous_percent_max = 20, .run = run_one};
    return seed_runner_main(&simulator, argc, argv);
}
