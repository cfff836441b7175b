#include "controller/control/feature_control.h"

#include "common/array.h"
#include "common/checked.h"
#include "controller/control/deletion_control.h"
#include "controller/control/scram_control.h"

static const Skiff__FeatureRange *find_feature_range(Skiff__FeatureRange *const *ranges, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(ranges[i]->name, name) == 0) return ranges[i];
    return NULL;
}

struct refusal feature_check_broker(struct control *control, Skiff__FeatureRange *const *ranges, size_t count)
{
    for (uint32_t i = 0; i < control->image->feature_count; i++) {
        const struct image_feature *finalized = &control->image->features[i];
        const Skiff__FeatureRange *range = find_feature_range(ranges, count, finalized->name);
        if (range && finalized->level_max >= range->level_min && finalized->level_max <= range->level_max) continue;
        return REFUSE(control, UNSUPPORTED_VERSION, "The cluster runs %s at level %u, which this broker does not support.", finalized->name,
                      finalized->level_max);
    }
    return NOT_REFUSED;
}

/* ---- UpdateFeatures -------------------------------------------------------------------------------------------------- */

enum upgrade_type { UPGRADE = 1, SAFE_DOWNGRADE = 2, UNSAFE_DOWNGRADE = 3 };

static uint32_t limit_of_controllers(const struct control *control, const struct feature *feature)
{
    return strcmp(feature->name, FEATURE_SKIFF) == 0 && control->controllers.level ? control->controllers.level : feature->level_max;
}

/* NULL: all support it. */
static const struct image_broker *find_broker_without(const struct control *control, const struct feature *feature, uint32_t level)
{
    const struct image_broker *broker = NULL;
    for (uint32_t at = 0; (broker = image_next_broker(control->image, &at));) {
        bool has = false;
        for (uint32_t i = 0; i < broker->feature_count; i++) {
            const struct image_feature *range = &broker->features[i];
            has |= strcmp(range->name, feature->name) == 0 && level >= range->level_min && level <= range->level_max;
        }
        if (!has) return broker;
    }
    return NULL;
}

/* Kafka lowers metadata.version only past levels that changed none of its records. Nothing here depends on the level. */
static struct refusal check_metadata_downgrade(struct control *control, uint32_t now, uint32_t wanted, enum upgrade_type type)
{
    static const uint32_t changed_records[] = {8, 11, 13, 14, 15, 17, 23, 30};
    for (size_t i = 0; i < ARRAY_COUNT(changed_records); i++)
        if (wanted < changed_records[i] && changed_records[i] <= now)
            return REFUSE(control, INVALID_UPDATE_VERSION, "Unsupported metadata.version downgrade from %u to %u. %s", now, wanted,
                          type == UNSAFE_DOWNGRADE
                              ? "Unsafe metadata downgrade is not supported in this version."
                              : "Refusing to perform the requested downgrade because it might delete metadata information.");
    return NOT_REFUSED;
}

static struct refusal check_feature_direction(struct control *control, const struct feature *feature, uint32_t now, uint32_t wanted,
                                              enum upgrade_type type)
{
    if (wanted < now && type == UPGRADE)
        return REFUSE(control, INVALID_UPDATE_VERSION,
                      "Invalid update version %u for feature %s. Can't downgrade the version of this feature without setting the upgrade "
                      "type to either safe or unsafe downgrade.",
                      wanted, feature->name);
    /* The lower level would not understand what the higher one has written. */
    if (wanted < now && strcmp(feature->name, FEATURE_SKIFF) == 0)
        return REFUSE(control, INVALID_UPDATE_VERSION, "Invalid update version %u for feature %s. It cannot be downgraded.", wanted,
                      feature->name);
    if (wanted > now && type != UPGRADE)
        return REFUSE(control, INVALID_UPDATE_VERSION, "Invalid update version %u for feature %s. Can't downgrade to a newer version.",
                      wanted, feature->name);
    return strcmp(feature->name, FEATURE_METADATA) == 0 ? check_metadata_downgrade(control, now, wanted, type) : NOT_REFUSED;
}

/* Level 0 removes a feature, if its lowest level is 0. */
static struct refusal update_one(struct control *control, struct slice name, int16_t level, enum upgrade_type type)
{
    const struct feature *feature = feature_find(name);
    if (!feature)
        return REFUSE(control, INVALID_UPDATE_VERSION,
                      "Invalid update version %d for feature %.*s. The controller does not support this feature.", level, SLICE_ARG(name));
    uint32_t now = image_feature_level(control->image, feature->name);
    if (type < UPGRADE || type > UNSAFE_DOWNGRADE)
        return REFUSE(control, INVALID_UPDATE_VERSION,
                      "Invalid update version %d for feature %s. The controller does not support the given upgrade type.", level,
                      feature->name);
    if (level < 0)
        return REFUSE(control, INVALID_UPDATE_VERSION, "Invalid update version %d for feature %s. A feature version cannot be less than 0.",
                      level, feature->name);
    uint32_t wanted = (uint32_t)level;
    if (wanted < feature->level_min || wanted > feature->level_max)
        return REFUSE(control, INVALID_UPDATE_VERSION,
                      "Invalid update version %d for feature %s. Local controller only supports versions %u-%u", level, feature->name,
                      feature->level_min, feature->level_max);
    const struct image_broker *broker = wanted > 0 ? find_broker_without(control, feature, wanted) : NULL;
    if (broker)
        return REFUSE(control, INVALID_UPDATE_VERSION,
                      "Invalid update version %d for feature %s. Not all brokers support it: upgrade broker %d.", level, feature->name,
                      broker->id);
    if (wanted > now && wanted > limit_of_controllers(control, feature))
        return REFUSE(control, INVALID_UPDATE_VERSION,
                      "Invalid update version %d for feature %s. Controller %d supports no more than %u, or has not answered: upgrade it, "
                      "or start it.",
                      level, feature->name, control->controllers.node_id, control->controllers.level);
    struct refusal refusal = check_feature_direction(control, feature, now, wanted, type);
    if (!is_refused(refusal) && wanted != now) records_add_feature(control->records, feature->name, wanted);
    return refusal;
}

void feature_update(struct control *control, int16_t version, const struct update_features_request *request,
                    struct update_features_response *response)
{
    struct refusal first = NOT_REFUSED;
    response->results_count = request->feature_updates_count;
    response->results = arena_calloc(control->arena, (size_t)request->feature_updates_count, sizeof *response->results);
    for (int32_t i = 0; i < request->feature_updates_count; i++) {
        const struct update_features_request_feature_updates *asked = &request->feature_updates[i];
        enum upgrade_type type = version > 0 ? (enum upgrade_type)asked->upgrade_type : asked->allow_downgrade ? SAFE_DOWNGRADE : UPGRADE;
        struct refusal refusal = update_one(control, asked->feature, asked->max_version_level, type);
        response->results[i].feature = asked->feature;
        if (is_refused(refusal) && !is_refused(first)) first = refusal;
    }
    /* All or nothing (KIP-584). */
    if (is_refused(first) || request->validate_only) records_rollback(control->records);
    response->error_message = SLICE_NULL;
    if (!is_refused(first)) return;
    response->results_count = 0;
    response->error_code = first.error;
    response->error_message = arena_explain(
        control->arena, "The update failed for all features since the following feature had an error: %.*s", QUOTE_ARG(first.message));
}

/* ---- a new cluster --------------------------------------------------------------------------------------------------- */

uint32_t feature_first_level(const struct control *control, const struct feature *feature)
{
    const struct config *file = control->settings->file;
    uint32_t level = feature_initial_level(file ? file->values[CONFIG_INITIAL_FEATURES].text : SLICE_NULL, feature, feature->level_first);
    return (uint32_t)max_i64(min_i64(level, limit_of_controllers(control, feature)), feature->level_min);
}

void feature_bootstrap(struct control *control)
{
    for (const struct feature *feature = FEATURES; feature < FEATURES + FEATURE_COUNT; feature++) {
        uint32_t level = feature_first_level(control, feature);
        if (level) records_add_feature(control->records, feature->name, level);
    }
    scram_bootstrap(control);
    deletion_bootstrap(control);
}
