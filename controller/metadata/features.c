#include "controller/metadata/features.h"

#include "common/array.h"
#include "common/str.h"

#include <stdio.h>

/* metadata.version 30 is Kafka's 4.3-IV0: the newest level that both 4.3's and 4.4's tools have a name for. skiff.version is the level
 * of our own records and requests. */
const struct feature FEATURES[] = {
    {FEATURE_METADATA, 7, 30, 30},
    {"eligible.leader.replicas.version", 0, 1, 1},
    {FEATURE_SKIFF, SKIFF_LEVEL_MIN, SKIFF_LEVEL_MAX, SKIFF_LEVEL_MAX},
    {FEATURE_TRANSACTION, 0, 2, 2},
    {FEATURE_GROUP, 0, 1, 1},
    {FEATURE_SHARE, 0, 2, 2},
    {FEATURE_STREAMS, 0, 1, 1},
};
const size_t FEATURE_COUNT = ARRAY_COUNT(FEATURES);

const struct feature *feature_find(struct slice name)
{
    for (size_t i = 0; i < FEATURE_COUNT; i++)
        if (slice_equal_str(name, FEATURES[i].name)) return &FEATURES[i];
    return NULL;
}

/* Reads one NAME=LEVEL. Returns NULL if it is not that. */
static const struct feature *parse_initial_level(struct slice item, int64_t *level)
{
    struct slice name;
    return str_split(&item, '=', &name) && item.n > 0 && str_parse_i64(str_trim(item), level) ? feature_find(str_trim(name)) : NULL;
}

uint32_t feature_initial_level(struct slice list, const struct feature *feature, uint32_t otherwise)
{
    int64_t level = 0;
    for (struct slice item; list.n > 0 && str_split(&list, ',', &item);)
        if (parse_initial_level(item, &level) == feature) return (uint32_t)level;
    return otherwise;
}

bool feature_check_initial(struct slice list, char reason[static SETTING_REASON_MAX])
{
    const struct feature *skiff = feature_find(SLICE_LITERAL(FEATURE_SKIFF));
    for (struct slice rest = list, item; rest.n > 0 && str_split(&rest, ',', &item);) {
        int64_t level = 0;
        const struct feature *feature = parse_initial_level(item, &level);
        (void)snprintf(reason, SETTING_REASON_MAX, "'%.*s' is not NAME=LEVEL with a name that `skiff features describe` lists",
                       SLICE_ARG(item));
        if (!feature) return false;
        (void)snprintf(reason, SETTING_REASON_MAX, "%s must be from %u to %u", feature->name, feature->level_min, feature->level_max);
        if (level < (feature == skiff ? 1 : feature->level_min) || level > feature->level_max) return false;
    }
    return true;
}
