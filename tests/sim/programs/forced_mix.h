/* The features, faults and nodes that the command line forces on the seeds of a preset. */
#ifndef SKIFF_TESTS_SIM_PROGRAMS_FORCED_MIX_H
#define SKIFF_TESTS_SIM_PROGRAMS_FORCED_MIX_H

#include "tests/sim/programs/presets.h"

struct forced_mix {
    uint64_t with, without, faults; /* as bits */
    uint64_t nodes;
    bool is_calm;
};

bool forced_mix_is_empty(const struct forced_mix *forced);
struct cluster_options forced_mix_apply(const struct forced_mix *forced, const struct preset *preset, uint64_t seed);
/* Returns false, and says why on stderr, if no seed could have all that is asked for. */
bool forced_mix_check(const struct forced_mix *forced, const struct preset *preset);

#endif
