/* Client quotas: AlterClientQuotas, with Kafka's codes and texts. controller/metadata/quota.h says what quotas do.
 * Answers live in the arena. */
#ifndef SKIFF_CONTROLLER_CONTROL_QUOTA_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_QUOTA_CONTROL_H

#include "controller/control/control.h"
#include "gen/kmsg.h"

/* An entry that is refused does not affect the others. */
void quota_alter(struct control *control, const struct alter_client_quotas_request *request, struct alter_client_quotas_response *response);

#endif
