/* Client quotas: AlterClientQuotas and DescribeClientQuotas, with Kafka's codes and texts. controller/metadata/quota.h says what quotas do.
 * Answers live in the arena. */
#ifndef SKIFF_CONTROLLER_METADATA_QUOTA_CONTROL_H
#define SKIFF_CONTROLLER_METADATA_QUOTA_CONTROL_H

#include "controller/metadata/control.h"
#include "gen/kmsg.h"

extern const char *const QUOTA_ENTITY_NAMES[QUOTA_ENTITY_TYPES];
/* QUOTA_ENTITY_TYPES: the type is unknown. */
enum quota_entity_type quota_type_of(struct slice name);

/* An entry that is refused does not affect the others. */
void quota_alter(struct control *control, const struct alter_client_quotas_request *request, struct alter_client_quotas_response *response);
/* Needs only an image, so any node can answer it. */
void quota_describe(const struct image *image, const struct describe_client_quotas_request *request, struct arena *arena,
                    struct describe_client_quotas_response *response);

#endif
