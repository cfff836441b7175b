#include "controller/metadata/features.h"

#include "common/array.h"
#include "common/str.h"
#include "controller/metadata/image.h"
#include "proto/api.h"

#include <stdio.h>

/* metadata.version 30 is Kafka's 4.3-IV0: the newest level that both 4.3's and 4.4's tools have a name for. skiff.version is the level
 * of our own records and requests, and stands before the features that need it. */
const struct feature FEATURES[] = {
    {FEATURE_METADATA, 7, 30, 30, 0},
    {"eligible.leader.replicas.version", 0, 1, 1, 0},
    {FEATURE_SKIFF, 1, SKIFF_LEVEL_MAX, SKIFF_LEVEL_MAX, 0},
    {FEATURE_TRANSACTION, 0, 2, 2, SKIFF_LEVEL_TRANSACTIONS},
    {FEATURE_GROUP, 0, 1, 1, SKIFF_LEVEL_TRANSACTIONS},
    {FEATURE_SHARE, 0, 2, 2, SKIFF_LEVEL_QUEUES},
    {FEATURE_STREAMS, 0, 1, 1, SKIFF_LEVEL_QUEUES},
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
        /* The levels below are only for clusters with nodes of 0.1.0. */
        uint32_t least = feature == skiff ? SKIFF_LEVEL_STORAGE : feature->level_min;
        (void)snprintf(reason, SETTING_REASON_MAX, "%s must be from %u to %u", feature->name, least, feature->level_max);
        if (level < least || level > feature->level_max) return false;
        (void)snprintf(reason, SETTING_REASON_MAX, "%s above 0 needs skiff.version %u", feature->name, feature->skiff_level);
        if (level > 0 && feature->skiff_level > feature_initial_level(list, skiff, SKIFF_LEVEL_MAX)) return false;
    }
    return true;
}

int16_t feature_key_between_nodes(const struct image *image, int16_t api_key)
{
    if (image_feature_level(image, FEATURE_SKIFF) >= SKIFF_LEVEL_TOOL_APIS) return api_key;
    return api_kafka_key(api_key);
}
