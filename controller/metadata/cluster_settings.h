/* The settings of a node's file that decide what is deleted. If each node obeyed its own file, the one that lacks a line would delete the
 * records of all. So the cluster stores one value for each, as a note, and the files only propose it. A dynamic setting still overrides
 * that value. controller/control/settings_control.h decides when it changes. No state. */
#ifndef SKIFF_CONTROLLER_METADATA_CLUSTER_SETTINGS_H
#define SKIFF_CONTROLLER_METADATA_CLUSTER_SETTINGS_H

#include "common/config/review.h"
#include "common/config/topic_config.h"
#include "controller/metadata/image.h"

/* Values are handled as numbers, so that two spellings of one value are equal. */
struct cluster_setting {
    enum config_key key;
    const char *note;
    enum cluster_setting_kind {
        CLUSTER_LIMIT,      /* a higher number keeps more; -1 keeps most */
        CLUSTER_PROTECTION, /* a flag that keeps more if it is on */
        CLUSTER_PERMISSION, /* a flag that keeps more if it is off */
        CLUSTER_POLICY,     /* a bit for delete, and one for compact */
    } kind;
};
#define CLUSTER_SETTING_COUNT 8
extern const struct cluster_setting CLUSTER_SETTINGS[CLUSTER_SETTING_COUNT];

#define CLUSTER_SETTING_UNSET INT64_MIN

/* False below skiff.version 10, and until the first brokers have reported their files. Each node then obeys its own file. */
bool cluster_settings_are_stored(const struct image *image);
/* Whether the cluster decides this setting in place of the nodes' files. */
bool cluster_decides_setting(const struct image *image, enum config_key key);
/* The cluster's value if it decides, and otherwise that of the file, which may be NULL. Returns NULL if that has none. */
const char *cluster_setting_text(const struct image *image, const struct config *file, enum config_key key);
/* Whether the cluster decides this setting, and has another value than the file, or none. */
bool cluster_overrules_file(const struct image *image, const struct config *file, enum config_key key, struct arena *arena);
/* Like topic_config_of_file(), but with the cluster's value where it decides. */
struct slice cluster_topic_default(const struct image *image, const struct config *file, enum topic_config key, struct arena *arena,
                                   const char **name);
/* A finding for each setting in which the file differs from the cluster, followed by `rest`. */
const struct config_finding *cluster_settings_review(const struct image *image, const struct config *file, struct arena *arena,
                                                     const struct config_finding *rest);

/* ---- for the controller ---- */

/* What a broker's heartbeats say of its file: "NAME=VALUE;" for each of these settings, for min.insync.replicas, and for
 * schema.registry.listener without its value. Never empty. */
#define CLUSTER_REPORT_MAX 512
void cluster_settings_report(const struct config *file, char report[static CLUSTER_REPORT_MAX]);
/* Null if the file lacks the setting. */
struct slice cluster_report_value(const char *report, enum config_key key);

/* CLUSTER_SETTING_UNSET for a text that is null or not allowed. */
int64_t cluster_setting_parse(const struct cluster_setting *setting, struct slice text);
const char *cluster_setting_format(const struct cluster_setting *setting, int64_t value, struct arena *arena);
int64_t cluster_setting_default(const struct cluster_setting *setting);
/* A value that keeps all that either of the two keeps. One that is unset does not count. */
int64_t cluster_setting_safer(const struct cluster_setting *setting, int64_t a, int64_t b);

#endif
