#include "tests/sim/programs/activity.h"

#include "common/assert.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define VACUOUS_PERCENT_MAX        10
#define VACUOUS_PERCENT_MAX_FORCED 50 /* forced faults may keep the cluster down in every seed, for most of the time */
#define VACUOUS_BY_CHANCE          2  /* seeds beyond that share, without which a short run would fail by bad luck */
/* Any one seed may miss any event, so a few seeds prove nothing. */
#define SEEDS_MIN        5
#define SEEDS_MIN_FORCED 20
#define DUE_ROUNDING     1e-9

static void add_count(struct activity *activity, const struct seed_count *count)
{
    struct activity_sum *sum = activity->sums;
    while (sum < activity->sums + activity->sum_count && strcmp(sum->what, count->what) != 0) sum++;
    ASSERT(sum < activity->sums + SEED_COUNTS_MAX);
    if (sum == activity->sums + activity->sum_count) activity->sum_count++;
    sum->what = count->what;
    sum->is_work = count->is_work;
    sum->value += count->value;
    if (count->seeds_min == 0) return;
    sum->seeds++;
    sum->due += 1.0 / (double)count->seeds_min;
}

void activity_add(struct activity *activity, const struct seed_run *run)
{
    activity->seeds++;
    activity->failed += run->verdict.id != NULL;
    activity->vacuous += run->is_vacuous;
    if (run->standstill.duration_us > activity->standstill.duration_us) activity->standstill = run->standstill;
    for (size_t i = 0; i < run->count_count; i++) add_count(activity, &run->counts[i]);
}

enum absence { ABSENCE_NONE, ABSENCE_BY_MIX, ABSENCE_BY_CHANCE, ABSENCE_WRONG };

static enum absence absence_of(const struct activity *activity, const struct activity_sum *sum)
{
    if (sum->value > 0 || sum->seeds == 0) return ABSENCE_NONE;
    if (activity->mix == MIX_LIMITED || (activity->mix == MIX_FORCED && !sum->is_work)) return ABSENCE_BY_MIX;
    const uint64_t seeds_min = activity->mix == MIX_OF_PRESET ? SEEDS_MIN : SEEDS_MIN_FORCED;
    return sum->seeds >= seeds_min && sum->due >= 1 - DUE_ROUNDING ? ABSENCE_WRONG : ABSENCE_BY_CHANCE;
}

static void print_absent(const struct activity *activity, enum absence absence, const char *heading)
{
    for (const struct activity_sum *sum = activity->sums; sum < activity->sums + activity->sum_count; sum++) {
        if (absence_of(activity, sum) != absence) continue;
        printf("%s%s", heading, sum->what);
        heading = ", ";
    }
}

void activity_print(const struct activity *activity)
{
    printf("# %" PRIu64 " seeds, %" PRIu64 " failed, %" PRIu64 " vacuous", activity->seeds, activity->failed, activity->vacuous);
    for (size_t i = 0; i < activity->sum_count; i++) printf(", %" PRIu64 " %s", activity->sums[i].value, activity->sums[i].what);
    print_absent(activity, ABSENCE_BY_CHANCE, "\n# too few seeds to check that these happen: ");
    print_absent(activity, ABSENCE_BY_MIX, "\n# these never happened, which a forced mix allows: ");
    printf("\n");
    if (activity->standstill.duration_us > 0)
        printf("# the longest standstill of a loop: %" PRId64 " ms, %s\n", activity->standstill.duration_us / SIM_MS,
               activity->standstill.call);
}

bool activity_is_enough(const struct activity *activity)
{
    const uint64_t percent = activity->mix == MIX_OF_PRESET ? VACUOUS_PERCENT_MAX : VACUOUS_PERCENT_MAX_FORCED;
    bool is_enough = activity->vacuous <= activity->seeds * percent / 100 + VACUOUS_BY_CHANCE;
    if (!is_enough)
        printf("not ok - the clients got too little done in %" PRIu64 " of %" PRIu64 " seeds\n", activity->vacuous, activity->seeds);
    for (const struct activity_sum *sum = activity->sums; sum < activity->sums + activity->sum_count; sum++) {
        if (absence_of(activity, sum) != ABSENCE_WRONG) continue;
        printf("not ok - the seeds did too little: 0 %s in %" PRIu64 " seeds\n", sum->what, sum->seeds);
        is_enough = false;
    }
    return is_enough;
}
