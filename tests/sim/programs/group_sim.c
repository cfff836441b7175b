/* Consumer groups in whole clusters under faults. member.h has the invariants, seed_runner.h the arguments. */
#include "common/mutant.h"
#include "tests/sim/seed_runner.h"

#include <inttypes.h>
#include <stdio.h>

static struct {
    uint64_t acked, read, rebalances, heartbeats, cleanings;
} sums;

static struct cluster_options options_of(uint64_t seed)
{
    static const enum member_protocols protocols[] = {MEMBERS_MIXED, MEMBERS_CLASSIC, MEMBERS_CONSUMER};
    return (struct cluster_options){.seed = seed,
                                    .shape = {3, 3, 0},
                                    .has_groups = true,
                                    .protocols = protocols[seed % 3],
                                    .faults = seed % 2 ? group_faults : group_usurping_faults};
}

static void add(const struct cluster_result *result)
{
    sums.acked += result->group_commits;
    sums.read += result->group_reads;
    sums.rebalances += result->rebalances;
    sums.heartbeats += result->consumer_heartbeats;
    sums.cleanings += result->offsets_cleanings;
}

static bool summarize(uint64_t count)
{
    printf("# %" PRIu64 " commits acknowledged, %" PRIu64 " offsets read, %" PRIu64 " rebalances, %" PRIu64
           " heartbeats of KIP-848, %" PRIu64 " cleanings\n",
           sums.acked, sums.read, sums.rebalances, sums.heartbeats, sums.cleanings);
    return sums.acked >= count && sums.rebalances >= 2 * count && (count < 3 || sums.heartbeats > 0) && (count < 20 || sums.cleanings > 0);
}

static struct seed_runner runner = {"group_sim", "groups", options_of, add, summarize, .from = 1, .to = 40, .seconds = 15};

#ifdef SKIFF_MUTANTS
bool mutant_is_on(const char *name) { return runner.mutant && strcmp(name, runner.mutant) == 0; }
#endif

int main(int argc, char **argv) { return seed_runner_main(&runner, argc, argv); }
