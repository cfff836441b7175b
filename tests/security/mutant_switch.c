/* MUTANT=NAME switches a planted bug on in a whole node. */
#include "common/mutant.h"
#include "common/slice.h"

#include <stdlib.h>

#ifdef SKIFF_MUTANTS
bool mutant_is_on(const char *name) { return slice_equal_str(slice_str(getenv("MUTANT")), name); }
#endif
