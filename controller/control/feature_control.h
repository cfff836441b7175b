/* Decisions about feature levels (controller/metadata/features.h). */
#ifndef SKIFF_CONTROLLER_CONTROL_FEATURE_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_FEATURE_CONTROL_H

#include "controller/control/control.h"
#include "controller/metadata/features.h"
#include "gen/controller_rpc.pb-c.h"
#include "gen/kmsg.h"

/* Refuses a broker that does not support one of the image's finalized levels, and says which. */
struct refusal feature_check_broker(struct control *control, Skiff__FeatureRange *const *ranges, size_t count);
/* Refuses `what` with UNSUPPORTED_VERSION while the finalized skiff.version is below `level`: it cannot be written yet. */
struct refusal feature_check_level(struct control *control, uint32_t level, const char *what);
/* UpdateFeatures. Raising skiff.version also switches on the features that it brings, unless the request names them. */
void feature_update(struct control *control, int16_t version, const struct update_features_request *request,
                    struct update_features_response *response);
/* Finalizes the levels of a new cluster, and writes its first users if the level allows that. */
void feature_bootstrap(struct control *control);

#endif
