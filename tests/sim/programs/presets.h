/* A preset narrows what seeds draw, so that they reach the deep states of one subject sooner. */
#ifndef SKIFF_TESTS_SIM_PROGRAMS_PRESETS_H
#define SKIFF_TESTS_SIM_PROGRAMS_PRESETS_H

#include "tests/sim/cluster/cluster.h"

struct preset {
    const char *name, *subject;
    uint64_t runs; /* unless --runs says otherwise */
    /* It has one of these two. `narrow` changes the options of a cluster, and `run` takes the place of cluster_run(). */
    void (*narrow)(uint64_t seed, struct cluster_options *options);
    void (*run)(struct seed_run *run);
};
/* The first draws from everything. The last has no name. */
extern const struct preset PRESETS[];

#endif
