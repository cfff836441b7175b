/* Runs a fixed number of seeds on all cores, each in a process of its own, and reports in TAP.
 *
 * One seed in 50 runs twice, and must give the same hash. The run also fails if its seeds did too little. A run with too few seeds to
 * expect some rare event says that it does not check that one. */
#ifndef SKIFF_TESTS_SIM_PROGRAMS_SEED_RUNNER_H
#define SKIFF_TESTS_SIM_PROGRAMS_SEED_RUNNER_H

#include "tests/sim/kernel/seed.h"

struct seed_batch {
    const char *subject;
    const char *command; /* that runs this batch, without the options that pick seeds and faults */
    void (*run)(const void *context, struct seed_run *run);
    const void *context;
    struct seed_input first;
    uint64_t runs, jobs;
    bool is_verbose;
    bool shrinks; /* the first seed that fails */
};
/* Returns whether all have passed. */
bool seed_batch_run(const struct seed_batch *batch);

#endif
