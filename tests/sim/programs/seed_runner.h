/* Runs a fixed number of seeds on all cores, and reports in TAP. The run also fails if its seeds did too little (activity.h). */
#ifndef SKIFF_TESTS_SIM_PROGRAMS_SEED_RUNNER_H
#define SKIFF_TESTS_SIM_PROGRAMS_SEED_RUNNER_H

#include "tests/sim/programs/seed_process.h"

/* Returns whether all have passed. */
bool seed_batch_run(const struct seed_batch *batch);

#endif
