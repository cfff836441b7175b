#include "common/version.h"

/* The Makefile writes this header. No other file includes it, so that a new commit compiles nothing else. */
#include "gen/version_text.h"

const char SKIFF_VERSION[] = SKIFF_VERSION_TEXT;
