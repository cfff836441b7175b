/* Regular expressions: the input is an expression, a line break and a text.
 * A match keeps to its bound of steps, and expressions that mean the same agree. */
#include "common/arena.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/limits.h"
#include "common/pattern.h"
#include "common/str.h"
#include "tests/fuzz/fuzz.h"

static void check_wrapped(const char *before, struct slice expression, const char *behind, struct slice text, bool expected)
{
    char reason[PATTERN_REASON_MAX];
    struct arena arena;
    arena_init(&arena, 2 * (size_t)PATTERN_BYTES_MAX);
    struct pattern *pattern = pattern_create(arena_printf(&arena, "%s%.*s%s", before, SLICE_ARG(expression), behind), reason);
    /* The wrapping may pass a limit, or fall into an open \Q. */
    ASSERT(pattern || strncmp(reason, "expression ", 11) == 0 || memchr(expression.p, 'Q', expression.n));
    ASSERT(!pattern || pattern_matches(pattern, text) == expected);
    pattern_destroy(pattern);
    arena_deinit(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char reason[PATTERN_REASON_MAX] = "";
    struct slice text = slice_make(data, size), expression;
    if (!str_split(&text, '\n', &expression)) return 0;
    struct pattern *pattern = pattern_create(expression, reason);
    ASSERT(pattern || reason[0]);
    if (!pattern) return 0;
    text.n = min_size(text.n, TOPIC_NAME_MAX);
    bool matches = pattern_matches(pattern, text);
    ASSERT(pattern_size(pattern) <= PATTERN_SIZE_MAX && pattern_steps(pattern) <= (text.n + 1) * pattern_size(pattern));
    ASSERT(pattern_matches(pattern, text) == matches);
    pattern_destroy(pattern);
    if (memchr(expression.p, 0, expression.n)) return 0;
    check_wrapped("^(?:\\b\\B|", expression, ")?$", text, matches || text.n == 0);
    if (matches) check_wrapped("(", expression, "){1,3}", text, true);
    return 0;
}
