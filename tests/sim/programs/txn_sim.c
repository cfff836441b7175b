/* Transactions in whole clusters under faults. txn_history.h has the invariants, seed_runner.h the arguments.
 *
 * With SIM_LOG=INFO producers and consumers tell the answers that they get. */
#include "common/mutant.h"
#include "tests/sim/seed_runner.h"

#include <inttypes.h>
#include <stdio.h>

#define BIT(name) FAULT_BIT(FAULT_##name)

static struct txn_counts sums;
static uint64_t ambushes, vacuous;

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

static void add(const struct cluster_result *result)
{
    sums.commits += result->txns.commits;
    sums.aborts += result->txns.aborts;
    sums.fencings += result->txns.fencings;
    sums.timeouts += result->txns.timeouts;
    sums.new_producer_ids += result->txns.new_producer_ids;
    sums.records_read += result->txns.records_read;
    sums.records_skipped += result->txns.records_skipped;
    sums.offsets_read += result->txns.offsets_read;
    sums.offsets_unstable += result->txns.offsets_unstable;
    ambushes += result->faults[FAULT_AMBUSH];
    vacuous += result->outcome == OUTCOME_VACUOUS;
}

static bool summarize(uint64_t count)
{
    const struct {
        uint64_t sum;
        const char *what;
    } lines[] = {{sums.commits, "commits"},
                 {sums.aborts, "aborts"},
                 {sums.fencings, "refusals of zombies"},
                 {sums.timeouts, "refusals after a timeout"},
                 {sums.new_producer_ids, "changes of the producer id"},
                 {sums.records_read, "committed records read"},
                 {sums.records_skipped, "aborted records skipped"},
                 {sums.offsets_read, "offsets read"},
                 {sums.offsets_unstable, "unstable offsets"},
                 {ambushes, "ambushes"}};
    bool has_all = true;
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        printf("# %" PRIu64 " %s\n", lines[i].sum, lines[i].what);
        has_all &= lines[i].sum > 0;
    }
    printf("# %" PRIu64 " seeds with too few commits or aborts\n", vacuous);
    return count < 20 ? vacuous < count : has_all && vacuous * 5 <= count;
}

static struct seed_runner runner = {"txn_sim", "transactions", options_of, add, summarize, .from = 1, .to = 40, .seconds = 20};

#ifdef SKIFF_MUTANTS
bool mutant_is_on(const char *name) { return runner.mutant && strcmp(name, runner.mutant) == 0; }
#endif

int main(int argc, char **argv) { return seed_runner_main(&runner, argc, argv); }
