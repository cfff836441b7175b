/* The main program of the simulators that run one kind of workload on whole clusters, one seed after the other. It reports in TAP.
 *
 *     NAME [--seeds FROM-TO] [--seconds N] [--mutant NAME]
 *
 * Without arguments: what `make check` runs. A failing seed prints the line that runs it alone. No seed begins after N seconds. With
 * --mutant (a build with planted bugs: make mutant-programs) some seed must fail. */
#ifndef SKIFF_TESTS_SIM_SEED_RUNNER_H
#define SKIFF_TESTS_SIM_SEED_RUNNER_H

#include "tests/sim/cluster.h"

struct seed_runner {
    const char *program, *subject;
    struct cluster_options (*options_of)(uint64_t seed);
    void (*add)(const struct cluster_result *result);
    /* Prints the sums of what add() got. Returns false if they are too small for that many seeds to have shown anything. */
    bool (*summarize)(uint64_t count);
    /* Defaults, which the arguments replace. */
    uint64_t from, to;
    int64_t seconds;
    const char *mutant;
};
/* Returns the exit status. */
int seed_runner_main(struct seed_runner *runner, int argc, char **argv);

#endif
