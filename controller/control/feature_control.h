/* Decisions about feature levels (controller/metadata/features.h). */
#ifndef SKIFF_CONTROLLER_CONTROL_FEATURE_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_FEATURE_CONTROL_H

#include "controller/control/control.h"
#include "controller/metadata/features.h"
#include "gen/controller_rpc.pb-c.h"
#include "gen/kmsg.h"

/* Refuses a broker that does not support one of the image's finalized levels, and says which. */
struct refusal feature_check_broker(struct control *control, Skiff__FeatureRange *const *ranges, size_t count);
/* UpdateFeatures. */
void feature_update(struct control *control, int16_t version, const struct update_features_request *request,
                    struct update_features_response *response);
/* Finalizes the levels of a new cluster, and writes its first users. */
void feature_bootstrap(struct control *control);
/* The level that feature_bootstrap() writes. */
uint32_t feature_first_level(const struct control *control, const struct feature *feature);

#endif
