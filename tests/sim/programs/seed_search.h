/* Runs seeds on all cores for a given time, prints their rate of failures, and appends each failure to a file as soon as it is known.
 *
 * SIGINT, SIGTERM and SIGHUP end the search early. tests/sim/gate/seeds.py reads the file. */
#ifndef SKIFF_TESTS_SIM_PROGRAMS_SEED_SEARCH_H
#define SKIFF_TESTS_SIM_PROGRAMS_SEED_SEARCH_H

#include "tests/sim/programs/seed_process.h"

struct seed_search {
    uint64_t seconds; /* after which no further seed begins */
    const char *path; /* keeps the failures */
    const char *commit;
};

/* Returns a random seed far above those of the gate. */
uint64_t seed_search_draw(void);
/* Returns whether the search has run for its whole time, and all its seeds have passed. */
bool seed_search_run(const struct seed_batch *batch, const struct seed_search *search);

#endif
