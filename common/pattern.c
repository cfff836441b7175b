/* The matcher. A round belongs to one position in the text, and comes to each instruction at most once: that bounds the time. */
#include "common/pattern_internal.h"

#include "common/charset.h"
#include "common/mem.h"

#include <stdio.h>

struct pattern *pattern_create(struct slice expression, char reason[static PATTERN_REASON_MAX])
{
    if (expression.n > PATTERN_BYTES_MAX) {
        (void)snprintf(reason, PATTERN_REASON_MAX, "expression too large: %zu bytes, and at most %d are allowed", expression.n,
                       PATTERN_BYTES_MAX);
        return NULL;
    }
    struct pattern *pattern = mem_alloc(sizeof *pattern);
    const char *error = pattern_parse(pattern, expression);
    if (error) {
        (void)snprintf(reason, PATTERN_REASON_MAX, "%s", error);
        pattern_destroy(pattern);
        return NULL;
    }
    pattern->pending = mem_calloc(pattern->size, sizeof *pattern->pending);
    pattern->waiting = mem_calloc(pattern->size, sizeof *pattern->waiting);
    pattern->seen = mem_calloc(pattern->size, sizeof *pattern->seen);
    return pattern;
}

const char *pattern_syntax_error(struct slice expression)
{
    struct pattern *pattern = mem_alloc(sizeof *pattern);
    pattern->is_only_checked = true;
    const char *error = pattern_parse(pattern, expression);
    pattern_destroy(pattern);
    return error;
}

void pattern_destroy(struct pattern *pattern)
{
    if (!pattern) return;
    mem_free(pattern->program);
    mem_free(pattern->classes);
    mem_free(pattern->ranges);
    mem_free(pattern->pending);
    mem_free(pattern->waiting);
    mem_free(pattern->seen);
    mem_free(pattern);
}

uint32_t pattern_size(const struct pattern *pattern) { return pattern->size + pattern->range_count; }
size_t pattern_bytes(const struct pattern *pattern)
{
    size_t of_instruction = sizeof *pattern->program + sizeof *pattern->pending + sizeof *pattern->waiting + sizeof *pattern->seen;
    return 2 * (pattern->written * of_instruction + pattern->class_count * sizeof *pattern->classes +
                pattern->range_count * sizeof *pattern->ranges);
}
uint32_t pattern_written(const struct pattern *pattern) { return pattern->written; }
uint64_t pattern_steps(const struct pattern *pattern) { return pattern->steps; }

int32_t pattern_take_character(struct slice *text)
{
    if (text->n == 0) return NO_CHARACTER;
    int32_t c = text->p[0];
    size_t size = c < ASCII_COUNT ? 1 : charset_utf8_size(text->p, text->n);
    if (size > 1) c &= 0x7f >> size;
    for (size_t i = 1; i < size; i++) c = c << 6 | (text->p[i] & 0x3f);
    if (size == 0) c = 0xfffd, size = 1;
    *text = slice_make(text->p + size, text->n - size);
    return c;
}

static bool class_lists(struct pattern *pattern, struct pattern_class *set, int32_t c)
{
    if (c < ASCII_COUNT) return set->ascii[c / 64] >> c % 64 & 1;
    if (set->last_asked == c) return set->has_last_asked;
    set->last_asked = c;
    set->has_last_asked = false;
    pattern->steps += set->range_count;
    for (uint32_t i = set->first_range; i < set->first_range + set->range_count; i++)
        set->has_last_asked |= c >= pattern->ranges[i].low && c <= pattern->ranges[i].high;
    return set->has_last_asked;
}

static bool instruction_takes(struct pattern *pattern, struct pattern_instruction instruction, int32_t c)
{
    if (instruction.op != PATTERN_CLASS) return instruction.argument == (instruction.op == PATTERN_LETTER ? c | 0x20 : c);
    struct pattern_class *set = &pattern->classes[instruction.argument];
    return class_lists(pattern, set, c) != set->is_negated;
}

static int32_t position_between(int32_t before, int32_t behind)
{
    int32_t position = pattern_is_word(before) != pattern_is_word(behind) ? AT_WORD_EDGE : AT_NO_WORD_EDGE;
    if (before == NO_CHARACTER) position |= AT_TEXT_START | AT_LINE_START;
    if (behind == NO_CHARACTER) position |= AT_TEXT_END | AT_LINE_END;
    if (before == '\n') position |= AT_LINE_START;
    if (behind == '\n') position |= AT_LINE_END;
    return position;
}

static void reach_instruction(struct pattern *pattern, uint32_t *pending, uint32_t at)
{
    if (pattern->seen[at] == pattern->round) return;
    pattern->seen[at] = pattern->round;
    pattern->pending[(*pending)++] = at;
    pattern->steps++;
}

/* Goes on from the `count` waiting instructions over the character `c`. Returns how many wait behind it. */
static uint32_t run_pattern_round(struct pattern *pattern, uint32_t count, int32_t position, int32_t c)
{
    uint32_t pending = 0, waiting = 0;
    pattern->round++;
    for (uint32_t i = 0; i < count; i++) reach_instruction(pattern, &pending, pattern->waiting[i]);
    while (pending > 0) {
        uint32_t at = pattern->pending[--pending];
        struct pattern_instruction instruction = pattern->program[at];
        switch (instruction.op) {
        case PATTERN_CHARACTER:
        case PATTERN_LETTER:
        case PATTERN_CLASS:
            if (c != NO_CHARACTER && instruction_takes(pattern, instruction, c)) pattern->waiting[waiting++] = at + 1;
            break;
        case PATTERN_AT:
            if (position & instruction.argument) reach_instruction(pattern, &pending, at + 1);
            break;
        case PATTERN_FORK:
        case PATTERN_JUMP:
            if (instruction.op == PATTERN_FORK) reach_instruction(pattern, &pending, at + 1);
            reach_instruction(pattern, &pending, (uint32_t)((int32_t)at + instruction.argument));
            break;
        case PATTERN_MATCH: break;
        }
    }
    return waiting;
}

bool pattern_matches(struct pattern *pattern, struct slice text) { return pattern_matches_within(pattern, text, UINT64_MAX); }

bool pattern_matches_within(struct pattern *pattern, struct slice text, uint64_t steps_max)
{
    uint64_t steps_before = pattern->steps;
    int32_t c = NO_CHARACTER;
    pattern->waiting[0] = 0;
    for (uint32_t waiting = 1; waiting > 0;) {
        if (pattern->steps - steps_before > steps_max) return false;
        int32_t before = c;
        c = pattern_take_character(&text);
        waiting = run_pattern_round(pattern, waiting, position_between(before, c), c);
    }
    return c == NO_CHARACTER && pattern->seen[pattern->size - 1] == pattern->round;
}
