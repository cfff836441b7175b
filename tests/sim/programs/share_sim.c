/* Share groups in whole clusters under faults. share_history.h has the invariants, seed_runner.h the arguments.
 *
 * With SIM_LOG=INFO members tell what they get and acknowledge. */
#include "common/mutant.h"
#include "tests/sim/seed_runner.h"

#include <inttypes.h>
#include <stdio.h>

#define BIT(name) FAULT_BIT(FAULT_##name)

static const struct {
    size_t at;
    const char *what;
} lines[] = {
#define LINE(field, what)                                                                                                                  \
    {                                                                                                                                      \
        offsetof(struct share_counts, field), what                                                                                         \
    }
    LINE(delivered, "deliveries"),
    LINE(accepted, "records accepted"),
    LINE(released, "records released"),
    LINE(rejected, "records rejected"),
    LINE(renewed, "locks renewed"),
    LINE(refused, "late acknowledgements refused"),
    LINE(letters, "dead letters"),
    LINE(exhausted, "of them after the last delivery"),
    LINE(delayed, "deliveries of delayed records"),
    LINE(markers, "markers handed out"),
    LINE(deaths, "deaths of members"),
    LINE(rewrites, "logs of states written again"),
#undef LINE
};
#define LINE_COUNT (sizeof lines / sizeof *lines)
static uint64_t sums[LINE_COUNT], stale, vacuous;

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

static void add(const struct cluster_result *result)
{
    for (size_t i = 0; i < LINE_COUNT; i++) {
        uint64_t count;
        memcpy(&count, (const char *)&result->shares + lines[i].at, sizeof count);
        sums[i] += count;
    }
    stale += result->shares.stale;
    vacuous += result->outcome == OUTCOME_VACUOUS;
}

static bool summarize(uint64_t count)
{
    bool has_all = true;
    for (size_t i = 0; i < LINE_COUNT; i++) {
        printf("# %" PRIu64 " %s\n", sums[i], lines[i].what);
        has_all &= sums[i] > 0;
    }
    printf("# %" PRIu64 " deliveries of finished records, by a leader that was cut off or in an answer that was late\n", stale);
    printf("# %" PRIu64 " seeds with too few records accepted\n", vacuous);
    return count < 20 ? vacuous < count : has_all && vacuous * 5 <= count;
}

static struct seed_runner runner = {"share_sim", "share groups", options_of, add, summarize, .from = 1, .to = 24, .seconds = 15};

#ifdef SKIFF_MUTANTS
bool mutant_is_on(const char *name) { return runner.mutant && strcmp(name, runner.mutant) == 0; }
#endif

int main(int argc, char **argv) { return seed_runner_main(&runner, argc, argv); }
