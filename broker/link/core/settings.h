/* Which settings of a source's topic its copy gets. No state: any thread. */
#ifndef SKIFF_BROKER_LINK_CORE_SETTINGS_H
#define SKIFF_BROKER_LINK_CORE_SETTINGS_H

#include "common/config/topic_config.h"
#include "controller/metadata/links.h"
#include "gen/kmsg.h"

#define LINK_CONFIGS_VERSION 2 /* of DescribeConfigs */

enum link_setting_rule {
    LINK_SETTING_WITHOUT_RULE,
    LINK_SETTING_HARMLESS,
    /* The next two are never copied. */
    LINK_SETTING_OF_CLUSTER, /* producers notice a difference */
    LINK_SETTING_OF_STORAGE, /* no client does */
    /* The rest are copied, but a change in this direction waits for an operator. */
    LINK_SETTING_HELD_IF_LOWER, /* a negative value means no limit */
    LINK_SETTING_HELD_IF_HIGHER,
    LINK_SETTING_HELD_IF_LATER, /* in a list of its values */
    LINK_SETTING_HELD_IF_GAINED,
};
enum link_setting_rule link_setting_rule(enum topic_config key);
/* False for a setting that each cluster chooses for itself. */
bool link_copies_setting(const char *name);

/* Adds the copy's settings to `change`, and the source's value of each topic setting, by enum topic_config. `described` is a success, or
 * TOPIC_AUTHORIZATION_FAILED, which leaves the source's values out. Returns a remark on what is not copied, or NULL. */
const char *link_choose_settings(struct arena *arena, const Skiff__Link *link, const struct describe_configs_response_results *described,
                                 Skiff__LinkTopicChange *change);

/* A linked topic in this cluster. */
struct link_copy_settings {
    const Skiff__LinkedTopic *linked;
    const struct image_configs *configs;
    const char *const *defaults; /* by enum topic_config */
};
/* The value that is in effect here once the controller has applied `change`. */
const char *link_setting_after(const struct link_copy_settings *copy, const Skiff__LinkTopicChange *change, enum topic_config key);
/* X-KEEP: takes out of `change` what would let the copy delete or lose more than it does now. Returns the arguments with which
 * `skiff topic alter TOPIC` accepts all of that, or NULL if nothing is held back. */
const char *link_hold_settings(struct arena *arena, const Skiff__Link *link, const struct link_copy_settings *copy,
                               Skiff__LinkTopicChange *change);

/* Whether an operator should hear that the copy has the value `here`, and the source `theirs`. */
bool link_setting_differs(const Skiff__Link *link, enum topic_config key, const char *here, const char *theirs);
/* Leaves those of the source's settings in `change` that link_source_setting() cannot infer. */
void link_trim_source_settings(Skiff__LinkTopicChange *change);

/* Whether the copy of this topic deletes what DeleteRecords has deleted at the source. */
bool link_follows_start(const Skiff__Link *link, struct slice topic);

/* The value that was in effect for the source's topic when the link last looked. `name` is that of a topic setting. It never returns
 * NULL: if the link has not seen the settings of the source, it is the copied value, or else Kafka's default. */
const char *link_source_setting(const Skiff__LinkedTopic *linked, const char *name);

#endif
