/* Replaces common/version.c. Nodes send their version to commands, and its length changes the timing of a run. With the real one, a seed
 * would run differently after each release, and in sources without a commit. */
#include "common/version.h"

const char SKIFF_VERSION[] = "0.0.0-alpha.0+0000000";
