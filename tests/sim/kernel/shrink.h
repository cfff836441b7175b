/* Finds the few features and faults that a failing seed needs.
 *
 * It leaves out half of them, then a quarter and so on, and keeps each smaller run that breaks the same invariant. Leaving anything out
 * shifts all later events, which a narrow race may not survive. So it then tries the same with other network delays. */
#ifndef SKIFF_TESTS_SIM_KERNEL_SHRINK_H
#define SKIFF_TESTS_SIM_KERNEL_SHRINK_H

#include "tests/sim/kernel/seed.h"

#define SHRINK_TRIES_MAX 150
#define SHRINK_TEXT_MAX  4096

/* The result is valid until the next call. */
typedef const struct seed_run *shrink_run_fn(void *context, const struct seed_input *input);
/* Replaces `failure` with the smallest run that it finds. Returns how many it has tried. */
uint32_t shrink_seed(struct seed_run *failure, shrink_run_fn *run, void *context);

/* "tiers,kill:2,kill:5-7": a name alone is its time 0. */
const char *shrink_format(const struct seed_choices *choices, char text[static SHRINK_TEXT_MAX]);
NODISCARD bool shrink_parse(const char *text, struct seed_choices *choices);

#endif
