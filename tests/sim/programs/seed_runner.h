/* The main program of all simulators. It runs a fixed number of seeds on all cores, each in a process of its own, and reports in TAP.
 *
 *     NAME [--seeds FROM-TO | --seed FIRST --runs COUNT] [--jobs N] [--verbose] [the simulator's own options]
 *
 * A failing seed prints the command that runs it alone. One seed in 50 runs twice, and must give the same hash. The run also fails if its
 * seeds did too little. A run with too few seeds to expect some rare event says that it does not check that one. */
#ifndef SKIFF_TESTS_SIM_PROGRAMS_SEED_RUNNER_H
#define SKIFF_TESTS_SIM_PROGRAMS_SEED_RUNNER_H

#include "tests/sim/cluster/cluster.h"

#define SEED_COUNTS_MAX 48

/* Events that show that the seeds did something. Their sum over a run of at least `runs_min` seeds must be above 0. */
struct seed_count {
    const char *what;
    uint64_t value;
    uint64_t runs_min;     /* 0: the sum is only printed */
    uint64_t per_seed_min; /* the sum must also reach this average */
    bool is_rare;          /* only long runs reach runs_min */
};

struct seed_result {
    char failure[640]; /* empty: the seed has passed */
    char details[1024];
    bool is_vacuous; /* its clients got too little done */
    uint64_t hash;
    struct sim_standstill standstill;
    struct seed_count counts[SEED_COUNTS_MAX]; /* the same ones, in the same order, for each seed */
    size_t count_count;
};
void seed_add_count(struct seed_result *result, struct seed_count count);
/* Runs a cluster, and fills in all of `result` but the counts. Returns what the cluster did. */
struct cluster_result seed_run_cluster(const struct cluster_options *options, struct seed_result *result);

struct simulator {
    const char *subject;
    uint64_t runs;                /* without arguments. Such a run must check every count. */
    uint64_t vacuous_percent_max; /* of the seeds. One seed among several may always be vacuous. */
    void (*run)(uint64_t seed, struct seed_result *result);
    /* Takes one of the simulator's own options. Returns how many arguments it used, or 0. `value` and the function may be NULL. */
    int (*take_option)(const char *name, const char *value);
    const char *usage; /* of these options */
};
/* Returns the exit status. */
int seed_runner_main(const struct simulator *simulator, int argc, char **argv);

/* Returns 0 if `text` is NULL or not a number. */
uint64_t seed_parse_number(const char *text);

#endif
