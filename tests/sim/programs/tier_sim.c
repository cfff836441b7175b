/* Tiered topics in whole clusters under faults. cluster_tiers.h has the invariants, seed_runner.h the arguments. */
#include "common/mutant.h"
#include "tests/sim/seed_runner.h"

#include <inttypes.h>
#include <stdio.h>

#define BIT(name) FAULT_BIT(FAULT_##name)

static struct tier_counts sums;
static uint64_t skipped_aborts;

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

static void add(const struct cluster_result *result)
{
    sums.copies += result->tiers.copies;
    sums.recopies += result->tiers.recopies;
    sums.reads += result->tiers.reads;
    sums.seeds += result->tiers.seeds;
    sums.lacking_leaders += result->tiers.lacking_leaders;
    sums.sweeps += result->tiers.sweeps;
    sums.late_changes += result->tiers.late_changes;
    sums.faults += result->tiers.faults;
    skipped_aborts += result->txns.records_skipped;
}

static bool summarize(uint64_t count)
{
    const struct {
        uint64_t sum;
        const char *what;
    } lines[] = {{sums.copies, "segments copied"},
                 {sums.recopies, "compacted segments copied again"},
                 {sums.reads, "reads from the store"},
                 {sums.seeds, "replicas that began at the store's end"},
                 {sums.lacking_leaders, "times a new leader lacked stored records"},
                 {sums.sweeps, "sweeps that found orphans"},
                 {sums.faults, "faults of the store"},
                 {sums.late_changes, "calls that took effect after their end"},
                 {skipped_aborts, "aborted records skipped"}};
    bool has_all = true;
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        printf("# %" PRIu64 " %s\n", lines[i].sum, lines[i].what);
        has_all &= lines[i].sum > 0;
    }
    return has_all || count < 20;
}

static struct seed_runner runner = {"tier_sim", "tiered storage", options_of, add, summarize, .from = 1, .to = 40, .seconds = 20};

#ifdef SKIFF_MUTANTS
bool mutant_is_on(const char *name) { return runner.mutant && strcmp(name, runner.mutant) == 0; }
#endif

int main(int argc, char **argv) { return seed_runner_main(&runner, argc, argv); }
