/* One run of one seed: what it may do, what it did, and its verdict.
 *
 * Each feature and each fault asks seed_allows() before it takes effect. So a failing seed can run again with fewer of them. */
#ifndef SKIFF_TESTS_SIM_KERNEL_SEED_H
#define SKIFF_TESTS_SIM_KERNEL_SEED_H

#include "common/attr.h"
#include "tests/sim/kernel/sim.h"

struct verdict {
    const char *id; /* of the first invariant that broke; NULL: none */
    char text[512];
};
/* Later failures of the same run are dropped. */
void verdict_fail(struct verdict *verdict, const char *id, const char *format, ...) PRINTF_LIKE(3, 4);

#define SEED_CHOICES_MAX 96
#define SEED_COUNTS_MAX  192
#define SEED_TIMES_MAX   64

/* A feature, or a kind of fault. */
struct seed_choice {
    char name[24];
    uint64_t times; /* bit N: the Nth time that the seed draws it, from 0. The last bit stands for all later times, too. */
    uint32_t drawn;
};
struct seed_choices {
    struct seed_choice all[SEED_CHOICES_MAX];
    size_t count;
};
/* Adds the choice if it is new. */
struct seed_choice *seed_choice_of(struct seed_choices *choices, const char *name);

/* Events that show that the seeds did something. */
struct seed_count {
    const char *what;
    uint64_t value;
    uint64_t seeds_min; /* so many seeds that report it must have a sum above 0; 0: the sum is only printed */
    bool is_work;       /* it is demanded in every mix, not only in those of the presets */
};

struct seed_input {
    uint64_t seed;
    uint64_t timing; /* other values give the same features and faults, with other network delays */
    bool is_limited; /* to `only` */
    struct seed_choices only;
};

/* The runner reads this also when the seed's process has died. So its pointers are to string literals. */
struct seed_run {
    struct seed_input input;
    struct verdict verdict;
    bool is_vacuous; /* its clients got too little done */
    uint64_t hash;
    struct sim_standstill standstill;
    struct seed_choices taken;
    char story[2048];
    struct seed_count counts[SEED_COUNTS_MAX];
    size_t count_count;
};

struct sim *seed_create_sim(const struct seed_run *run);
/* Whether the feature or fault takes effect this time. If `prng` is not NULL, it becomes a stream for this one time, so that the fault
 * draws the same target and duration when others are left out. */
bool seed_allows(struct seed_run *run, const char *name, struct prng *prng);
/* Adds an item to the story, which is printed if the seed fails. */
void seed_tell(struct seed_run *run, const char *format, ...) PRINTF_LIKE(2, 3);
/* For an event that may need certain faults or other features. Choose `seeds_min` so that about ten of so many seeds have the event. */
void seed_count(struct seed_run *run, const char *what, uint64_t value, uint64_t seeds_min);
/* The same for the plain work of a feature, which it does in most seeds whatever the faults and the other features are. */
void seed_count_work(struct seed_run *run, const char *what, uint64_t value, uint64_t seeds_min);

#endif
