/* The switch for planted bugs: MUTANT=NAME in the environment. Only the build with -DSKIFF_MUTANTS has it. */
#include "common/mutant.h"

#include <stdlib.h>
#include <string.h>

#ifdef SKIFF_MUTANTS
static const char *chosen;

/* Runs before any thread starts. */
__attribute__((constructor)) static void choose_mutant(void) { chosen = getenv("MUTANT"); }

bool mutant_is_on(const char *name) { return chosen && strcmp(name, chosen) == 0; }
#endif
