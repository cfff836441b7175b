#include "tests/sim/kernel/shrink.h"

#include "common/assert.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TIMINGS_MAX 4

struct shrinker {
    struct seed_run *best;
    shrink_run_fn *run;
    void *context;
    uint32_t tries;
};

/* A unit is a whole kind of fault, or one time of it. */
enum shrink_unit { UNIT_KIND, UNIT_TIME };

/* Leaves out the units from `from` to before `to`. Returns how many there were in all. */
static uint32_t drop_units(struct seed_choices *choices, enum shrink_unit unit, uint32_t from, uint32_t to)
{
    uint32_t count = 0;
    for (struct seed_choice *choice = choices->all; choice < choices->all + choices->count; choice++) {
        for (uint64_t left = choice->times; left != 0; count++) {
            const uint64_t bits = unit == UNIT_KIND ? left : left & -left;
            if (count >= from && count < to) choice->times &= ~bits;
            left &= ~bits;
        }
    }
    return count;
}

static uint32_t count_units(const struct shrinker *shrinker, enum shrink_unit unit)
{
    return drop_units(&shrinker->best->taken, unit, 0, 0);
}

static bool fails_without(struct shrinker *shrinker, enum shrink_unit unit, uint32_t from, uint32_t to, uint64_t timing_shift)
{
    struct seed_run *best = shrinker->best;
    struct seed_input input = {best->input.seed, best->input.timing + timing_shift, true, best->taken};
    (void)drop_units(&input.only, unit, from, to);
    shrinker->tries++;
    const struct seed_run *run = shrinker->run(shrinker->context, &input);
    if (!run->verdict.id || strcmp(run->verdict.id, best->verdict.id) != 0) return false;
    *best = *run;
    best->input.only = best->taken;
    return true;
}

static void shrink_units(struct shrinker *shrinker, enum shrink_unit unit, uint64_t timing_shift)
{
    for (uint32_t size = (count_units(shrinker, unit) + 1) / 2; size > 0; size /= 2)
        for (uint32_t from = 0; from < count_units(shrinker, unit) && shrinker->tries < SHRINK_TRIES_MAX;)
            if (!fails_without(shrinker, unit, from, from + size, timing_shift)) from += size;
}

uint32_t shrink_seed(struct seed_run *failure, shrink_run_fn *run, void *context)
{
    struct shrinker shrinker = {failure, run, context, 0};
    for (uint64_t timing_shift = 0; timing_shift < TIMINGS_MAX; timing_shift++) {
        shrink_units(&shrinker, UNIT_KIND, timing_shift);
        if (count_units(&shrinker, UNIT_TIME) > count_units(&shrinker, UNIT_KIND)) shrink_units(&shrinker, UNIT_TIME, timing_shift);
    }
    return shrinker.tries;
}

/* ---- as text ---- */

const char *shrink_format(const struct seed_choices *choices, char text[static SHRINK_TEXT_MAX])
{
    size_t used = 0;
    text[0] = '\0';
    for (const struct seed_choice *choice = choices->all; choice < choices->all + choices->count; choice++) {
        for (unsigned last = 0; last < SEED_TIMES_MAX; last++) {
            if (!(choice->times >> last & 1)) continue;
            const unsigned first = last;
            char times[32] = "";
            while (last + 1 < SEED_TIMES_MAX && (choice->times >> (last + 1) & 1)) last++;
            if (last > first) (void)snprintf(times, sizeof times, ":%u-%u", first, last);
            if (last == first && first > 0) (void)snprintf(times, sizeof times, ":%u", first);
            used += (size_t)snprintf(text + used, SHRINK_TEXT_MAX - used, "%s%s%s", used ? "," : "", choice->name, times);
            ASSERT(used < SHRINK_TEXT_MAX);
        }
    }
    return text;
}

/* Reads the number behind `sign`, if `*text` begins with that. */
static unsigned long take_time(const char **text, char sign, unsigned long otherwise)
{
    char *end = NULL;
    if (**text != sign || strspn(*text + 1, "0123456789") == 0) return otherwise;
    const unsigned long time = strtoul(*text + 1, &end, 10);
    *text = end;
    return time;
}

bool shrink_parse(const char *text, struct seed_choices *choices)
{
    while (*text) {
        char name[sizeof choices->all->name] = "";
        const size_t length = strcspn(text, ":,");
        if (length == 0 || length >= sizeof name || choices->count == SEED_CHOICES_MAX) return false;
        memcpy(name, text, length);
        text += length;
        const unsigned long first = take_time(&text, ':', 0), last = take_time(&text, '-', first);
        if (first > last || last >= SEED_TIMES_MAX || (*text && *text != ',')) return false;
        text += *text == ',';
        for (unsigned long time = first; time <= last; time++) seed_choice_of(choices, name)->times |= UINT64_C(1) << time;
    }
    return true;
}
