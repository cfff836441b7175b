/* Runs each seed in a process of its own, so that a crash ends only that seed. One seed in 50 runs twice, and must give the same hash. */
#ifndef SKIFF_TESTS_SIM_PROGRAMS_SEED_PROCESS_H
#define SKIFF_TESTS_SIM_PROGRAMS_SEED_PROCESS_H

#include "tests/sim/programs/activity.h"

#include <sys/types.h>

/* What the command line asks for. */
struct seed_batch {
    const char *subject;
    const char *command; /* that runs this batch, without the options that pick seeds and faults */
    void (*run)(const void *context, struct seed_run *run);
    const void *context;
    struct seed_input first;
    uint64_t runs, jobs;
    uint64_t hang_seconds; /* of CPU time, after which a seed fails; 0: never */
    enum activity_mix mix;
    bool is_verbose;
    bool shrinks; /* the first seed that fails */
};

#define SEED_SLOTS 256

/* One seed, in memory that its process shares with the runner. */
struct seed_slot {
    struct seed_run run;
    pid_t child; /* 0: it has ended */
    int signal;  /* that has ended it, or 0 */
};

/* Returns SEED_SLOTS of them, which last as long as the process. */
struct seed_slot *seed_slots_create(void);
void seed_begin(const struct seed_batch *batch, struct seed_slot *slot, const struct seed_input *input, bool is_silent);
/* Waits for any seed to end. One whose process has died gets a verdict that says so. */
struct seed_slot *seed_await(const struct seed_batch *batch, struct seed_slot *slots);
void seed_print_command(const struct seed_batch *batch, const struct seed_input *input);
/* Prints a seed that has failed, and with --verbose any other. */
void seed_print_result(const struct seed_batch *batch, const struct seed_run *run);

#endif
