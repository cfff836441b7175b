/* Feature levels: what this build supports and what a new cluster starts with (KIP-584). Constant: any thread. */
#ifndef SKIFF_CONTROLLER_METADATA_FEATURES_H
#define SKIFF_CONTROLLER_METADATA_FEATURES_H

#include "common/config/setting.h"

/* The levels of skiff.version at which this build serves. A cluster below them raises itself (controller/node/controller_upgrade.c). */
#define SKIFF_LEVEL_MIN 9
#define SKIFF_LEVEL_MAX 10

/* Names for image_feature_level(). The last four can be lowered at any time. */
#define FEATURE_METADATA    "metadata.version"
#define FEATURE_SKIFF       "skiff.version"
#define FEATURE_TRANSACTION "transaction.version" /* 1: flexible records in __transaction_state; 2: KIP-890 */
#define FEATURE_GROUP       "group.version"       /* 1: the consumer protocol (KIP-848) */
#define FEATURE_SHARE       "share.version"       /* 1: share groups (KIP-932); 2: with dead-letter topics (KIP-1191) */
#define FEATURE_STREAMS     "streams.version"     /* 1: streams groups (KIP-1071) */

struct feature {
    const char *name;
    uint32_t level_min, level_max;
    uint32_t level_first; /* in a new cluster; 0: not finalized */
};
extern const struct feature FEATURES[];
extern const size_t FEATURE_COUNT;

/* NULL: this build has no such feature. */
const struct feature *feature_find(struct slice name);
/* Checks a value of initial.features. It lets a skiff.version below SKIFF_LEVEL_MIN pass, which a node with metadata may still name. */
NODISCARD bool feature_check_initial(struct slice list, char reason[static SETTING_REASON_MAX]);
/* The level that a value of initial.features gives the feature. */
uint32_t feature_initial_level(struct slice list, const struct feature *feature, uint32_t otherwise);

#endif
