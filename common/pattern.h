/* Regular expressions in the syntax of RE2/J, which clients send for topics (KIP-848) and transactional ids.
 *
 * A match takes at most pattern_size() steps for each character of the text, whatever the expression is. Expression and text are UTF-8.
 * Unicode classes (\p{L}) and the flag i know only ASCII, of which names of topics consist. One owner thread. */
#ifndef SKIFF_COMMON_PATTERN_H
#define SKIFF_COMMON_PATTERN_H

#include "common/slice.h"

#define PATTERN_BYTES_MAX  32767 /* of an expression */
#define PATTERN_SIZE_MAX   40000 /* about one for each character of the expression, with x{n} written out */
#define PATTERN_REASON_MAX 128

struct pattern;

/* Returns NULL if the expression is wrong or too large. `reason` then says why, as RE2/J does: "missing closing ]". */
struct pattern *pattern_create(struct slice expression, char reason[static PATTERN_REASON_MAX]);
/* What is wrong with the expression, or NULL. Its time depends only on the length, since it writes no repetition out. */
const char *pattern_syntax_error(struct slice expression);
/* `pattern` may be NULL. */
void pattern_destroy(struct pattern *pattern);
/* Whether the whole text matches. Allocates nothing: the pattern has its working memory. */
bool pattern_matches(struct pattern *pattern, struct slice text);
/* Like pattern_matches(), but gives up with false once it has taken more than `steps_max` steps. */
bool pattern_matches_within(struct pattern *pattern, struct slice text, uint64_t steps_max);
uint32_t pattern_size(const struct pattern *pattern);
/* An upper bound of its memory. */
size_t pattern_bytes(const struct pattern *pattern);
/* The steps that pattern_create() took to write the repetitions out. Those that x{0} drops count here, but not in the size. */
uint32_t pattern_written(const struct pattern *pattern);
/* The steps of all matches so far, each some nanoseconds long. A caller with many texts bounds its work by it. */
uint64_t pattern_steps(const struct pattern *pattern);

#endif
