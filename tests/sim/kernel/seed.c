#include "tests/sim/kernel/seed.h"

#include "common/checked.h"
#include "common/map.h"
#include "tests/sim/kernel/sim_internal.h"

#include <stdarg.h>
#include <stdio.h>

void verdict_fail(struct verdict *verdict, const char *id, const char *format, ...)
{
    if (verdict->id) return;
    verdict->id = id;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(verdict->text, sizeof verdict->text, format, arguments);
    va_end(arguments);
}

struct seed_choice *seed_choice_of(struct seed_choices *choices, const char *name)
{
    for (size_t i = 0; i < choices->count; i++)
        if (strcmp(choices->all[i].name, name) == 0) return &choices->all[i];
    ASSERT(choices->count < SEED_CHOICES_MAX && strlen(name) < sizeof choices->all->name);
    struct seed_choice *choice = &choices->all[choices->count++];
    (void)snprintf(choice->name, sizeof choice->name, "%s", name);
    return choice;
}

struct sim *seed_create_sim(const struct seed_run *run)
{
    struct sim *sim = sim_create(run->input.seed);
    if (run->input.timing) prng_init(&sim->net, prng_next(&sim->net) + run->input.timing);
    return sim;
}

bool seed_allows(struct seed_run *run, const char *name, struct prng *prng)
{
    struct seed_choice *choice = seed_choice_of(&run->taken, name);
    const uint32_t time = choice->drawn++;
    const uint64_t bit = UINT64_C(1) << min_i64(time, SEED_TIMES_MAX - 1);
    if (run->input.is_limited && !(seed_choice_of(&run->input.only, name)->times & bit)) return false;
    choice->times |= bit;
    if (prng) prng_init(prng, map_hash(run->input.seed, slice_str(name)) + time);
    return true;
}

void seed_tell(struct seed_run *run, const char *format, ...)
{
    char item[256];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(item, sizeof item, format, arguments);
    va_end(arguments);
    const size_t used = strlen(run->story);
    (void)snprintf(run->story + used, sizeof run->story - used, "%s%s", used ? ", " : "", item);
}

void seed_count(struct seed_run *run, const char *what, uint64_t value, uint64_t seeds_min)
{
    ASSERT(run->count_count < SEED_COUNTS_MAX);
    run->counts[run->count_count++] = (struct seed_count){what, value, seeds_min, false};
}

void seed_count_work(struct seed_run *run, const char *what, uint64_t value, uint64_t seeds_min)
{
    seed_count(run, what, value, seeds_min);
    run->counts[run->count_count - 1].is_work = true;
}
