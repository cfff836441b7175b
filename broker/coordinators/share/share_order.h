/* Carries out what the coordinator of a share group orders (broker/coordinators/groups/core/base/group_request.h), and reports to it. One
 * owner thread: the broker's. */
#ifndef SKIFF_BROKER_COORDINATORS_SHARE_SHARE_ORDER_H
#define SKIFF_BROKER_COORDINATORS_SHARE_SHARE_ORDER_H

#include "broker/coordinators/groups/group_coordinator.h"
#include "broker/coordinators/share/state_call.h"

/* Takes the order of call->request. With `is_awaited`, call->done() comes once more when the report is committed, or has failed: then the
 * order's partitions have their errors. Otherwise the call is not used after this returns. */
void share_order_run(struct state_caller *caller, struct group_coordinator *groups, struct group_call *call, bool is_awaited);

#endif
