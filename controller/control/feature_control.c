#include "controller/control/feature_control.h"

#include "common/array.h"
#include "common/mutant.h"
#include "controller/control/deletion_control.h"
#include "controller/control/partition_edit.h"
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

struct refusal feature_check_level(struct control *control, uint32_t level, const char *what)
{
    uint32_t now = image_feature_level(control->image, FEATURE_SKIFF);
    if (now >= level) return NOT_REFUSED;
    return REFUSE(control, UNSUPPORTED_VERSION,
                  "%s need skiff.version %u, and the cluster runs %u: when all nodes are of this version, run `skiff features upgrade` or "
                  "kafka-features upgrade "
                  "--feature skiff.version=%u.",
                  what, level, now, level);
}

/* ---- UpdateFeatures -------------------------------------------------------------------------------------------------- */

enum upgrade_type { UPGRADE = 1, SAFE_DOWNGRADE = 2, UNSAFE_DOWNGRADE = 3 };

/* Our other features change no record, so every controller can follow them. */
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
    /* The lower level would not understand what higher levels wrote. */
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
    if (control->failed_login && strcmp(feature->name, FEATURE_SKIFF) == 0 && now < SKIFF_LEVEL_IMPLIED_LOGIN &&
        wanted >= SKIFF_LEVEL_IMPLIED_LOGIN)
        return REFUSE(control, INVALID_UPDATE_VERSION,
                      "Invalid update version %d for feature %s. From level %d on, controllers demand TLS and SASL, but %s.", level,
                      feature->name, SKIFF_LEVEL_IMPLIED_LOGIN, control->failed_login);
    struct refusal refusal = check_feature_direction(control, feature, now, wanted, type);
    if (!is_refused(refusal) && wanted != now) records_add_feature(control->records, feature->name, wanted);
    return refusal;
}

/* The last level that changes the feature, if the request names it more than once; -1: it does not name it. */
static int32_t level_in_request(const struct control *control, const struct update_features_request *request, const char *name)
{
    int32_t level = -1, now = (int32_t)image_feature_level(control->image, name);
    for (int32_t i = 0; i < request->feature_updates_count; i++) {
        const struct update_features_request_feature_updates *asked = &request->feature_updates[i];
        if (slice_equal_str(asked->feature, name) && (level < 0 || asked->max_version_level != now)) level = asked->max_version_level;
    }
    return level;
}

/* A feature that needs a higher skiff.version comes with that level, and cannot come before it. Every node that has the level has the
 * feature, too. */
static struct refusal update_dependent_features(struct control *control, const struct update_features_request *request)
{
    uint32_t before = image_feature_level(control->image, FEATURE_SKIFF);
    for (const struct feature *feature = FEATURES; feature < FEATURES + FEATURE_COUNT; feature++) {
        if (feature->skiff_level <= before) continue;
        int32_t asked = level_in_request(control, request, feature->name);
        bool is_brought = level_in_request(control, request, FEATURE_SKIFF) >= (int32_t)feature->skiff_level;
        if (is_brought && asked < 0) records_add_feature(control->records, feature->name, feature->level_first);
        if (!is_brought && asked > 0 && !MUTANT("feature_before_its_level"))
            return REFUSE(control, INVALID_UPDATE_VERSION,
                          "Invalid update version %d for feature %s. It needs skiff.version %u, and the cluster runs %u: run `skiff "
                          "features upgrade`.",
                          asked, feature->name, feature->skiff_level, before);
    }
    return NOT_REFUSED;
}

/* Q-REFUSE. Unclean elections are recorded from SKIFF_LEVEL_SAFE_DELETION on. A replica that is out of sync at that step may have missed
 * one, and must not undo it later: the leader has acknowledged other records since. */
static void assume_unclean_elections(struct control *control, const struct update_features_request *request)
{
    const struct image_topic *topic = NULL;
    if (image_feature_level(control->image, FEATURE_SKIFF) >= SKIFF_LEVEL_SAFE_DELETION ||
        level_in_request(control, request, FEATURE_SKIFF) < (int32_t)SKIFF_LEVEL_SAFE_DELETION)
        return;
    for (uint32_t at = 0; (topic = image_next_topic(control->image, &at));)
        for (int32_t i = 0; i < topic->partition_count; i++) {
            const struct image_partition *now = &topic->partitions[i];
            struct partition_edit edit;
            if (now->leader_epoch == 0 || now->isr_count + now->elr_count == now->replica_count) continue;
            records_cut(control->records);
            partition_edit_begin(&edit, control, topic, i);
            edit.after.unclean_epoch = now->leader_epoch;
            edit.moves_on = true;
            partition_edit_commit(&edit, control->records);
        }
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
    if (!is_refused(first)) first = update_dependent_features(control, request);
    /* All or nothing (KIP-584). */
    if (is_refused(first) || request->validate_only)
        records_rollback(control->records);
    else
        assume_unclean_elections(control, request);
    response->error_message = SLICE_NULL;
    if (!is_refused(first)) return;
    response->results_count = 0;
    response->error_code = first.error;
    response->error_message = arena_explain(
        control->arena, "The update failed for all features since the following feature had an error: %.*s", QUOTE_ARG(first.message));
}

/* ---- a new cluster --------------------------------------------------------------------------------------------------- */

void feature_bootstrap(struct control *control)
{
    const struct config *file = control->settings->file;
    struct slice list = file ? file->values[CONFIG_INITIAL_FEATURES].text : SLICE_NULL;
    uint32_t skiff_level = 0;
    for (const struct feature *feature = FEATURES; feature < FEATURES + FEATURE_COUNT; feature++) {
        uint32_t level = feature_initial_level(list, feature, feature->level_first), limit = limit_of_controllers(control, feature);
        if (level > limit) level = limit;
        if (strcmp(feature->name, FEATURE_SKIFF) == 0) skiff_level = level;
        if (level && feature->skiff_level <= skiff_level) records_add_feature(control->records, feature->name, level);
    }
    if (skiff_level >= SKIFF_LEVEL_SECURITY) scram_bootstrap(control);
    if (skiff_level >= SKIFF_LEVEL_SAFE_DELETION) deletion_bootstrap(control);
}
