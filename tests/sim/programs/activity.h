/* Adds up what the seeds of a run did, and decides whether that was too little to prove anything.
 *
 * How often an event happens depends on the mix of features and faults. The numbers of seeds that seed_count() names were measured for the
 * presets, so they say nothing about a mix that the command line forces. */
#ifndef SKIFF_TESTS_SIM_PROGRAMS_ACTIVITY_H
#define SKIFF_TESTS_SIM_PROGRAMS_ACTIVITY_H

#include "tests/sim/kernel/seed.h"

enum activity_mix {
    MIX_OF_PRESET, /* every event is demanded */
    MIX_FORCED,    /* only the events of seed_count_work() are demanded */
    MIX_LIMITED,   /* no event is demanded, because --only can leave out a feature's work, too */
};

struct activity_sum {
    const char *what;
    uint64_t value, seeds;
    double due; /* each seed adds 1 / seeds_min, and the event is demanded from 1 on */
    bool is_work;
};

struct activity {
    enum activity_mix mix;
    uint64_t seeds, failed, vacuous;
    struct activity_sum sums[SEED_COUNTS_MAX];
    size_t sum_count;
    struct sim_standstill standstill;
};

void activity_add(struct activity *activity, const struct seed_run *run);
/* Prints the sums, and names the events that never happened and are not demanded. */
void activity_print(const struct activity *activity);
/* Prints a line of TAP for each thing that is missing. */
bool activity_is_enough(const struct activity *activity);

#endif
