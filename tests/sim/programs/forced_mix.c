#include "tests/sim/programs/forced_mix.h"

#include <stdarg.h>
#include <stdio.h>

#define PRESET_PERIOD 240 /* after so many seeds each preset repeats its choices */

bool forced_mix_is_empty(const struct forced_mix *forced)
{
    return !forced->with && !forced->without && !forced->faults && !forced->nodes && !forced->is_calm;
}

struct cluster_options forced_mix_apply(const struct forced_mix *forced, const struct preset *preset, uint64_t seed)
{
    struct cluster_options options = {.feature_percent = 100};
    preset->narrow(seed, &options);
    options.with = (options.with | forced->with) & ~forced->without;
    options.without = (options.without | forced->without) & ~forced->with;
    options.is_calm |= forced->is_calm;
    /* A preset does not know the forced features, and may choose faults with which their checks do not hold. */
    for (int i = 0; i < SIM_FEATURE_COUNT; i++)
        if (forced->with >> i & 1) options.faults &= ~SIM_FEATURES[i]->excluded_faults;
    if (forced->faults) options.faults = forced->faults;
    if (forced->nodes) options.shape = (struct cluster_shape){(uint32_t)forced->nodes, (uint32_t)forced->nodes, 0};
    return options;
}

PRINTF_LIKE(1, 2) static bool refuse_mix(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vfprintf(stderr, format, arguments);
    va_end(arguments);
    (void)fputc('\n', stderr);
    return false;
}

static const char *first_feature(uint64_t features) { return SIM_FEATURES[__builtin_ctzll(features)]->name; }
static const char *first_fault(uint64_t faults) { return fault_name((enum fault)__builtin_ctzll(faults)); }

static bool check_exclusions(const struct forced_mix *forced, const struct preset *preset)
{
    uint64_t always = UINT64_MAX;
    for (uint64_t seed = 0; seed < PRESET_PERIOD; seed++) always &= forced_mix_apply(forced, preset, seed).with;
    for (int i = 0; i < SIM_FEATURE_COUNT; i++) {
        const struct sim_feature *feature = SIM_FEATURES[i];
        const uint64_t features = feature->excluded & always, faults = feature->excluded_faults & forced->faults;
        if (!(always >> i & 1)) continue;
        if (features) return refuse_mix("the features %s and %s exclude each other", feature->name, first_feature(features));
        if (faults) return refuse_mix("the feature %s excludes the fault %s", feature->name, first_fault(faults));
    }
    return true;
}

bool forced_mix_check(const struct forced_mix *forced, const struct preset *preset)
{
    const uint64_t both = forced->with & forced->without, of_media = forced->faults & faults_of_media;
    if (both) return refuse_mix("--with and --without both name %s", first_feature(both));
    if (forced->is_calm && forced->faults) return refuse_mix("--calm excludes --faults");
    if (forced->is_calm && forced->with & WITH(LIVENESS)) return refuse_mix("--calm excludes the feature liveness");
    if (forced->nodes == 3 && forced->with & WITH(NODES)) return refuse_mix("the feature nodes needs --nodes 4 or more");
    if (of_media && forced->with & WITH(OS_FLUSH)) return refuse_mix("the feature os-flush excludes the fault %s", first_fault(of_media));
    return forced_mix_is_empty(forced) || check_exclusions(forced, preset);
}
