/* What leaders tell the controller of the object store (broker/storage/tier/DESIGN.md). Control functions: see control.h. */
#ifndef SKIFF_CONTROLLER_CONTROL_TIER_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_TIER_CONTROL_H

#include "controller/control/control.h"
#include "gen/controller_rpc.pb-c.h"

/* Ignores what is out of date. Leaders learn the outcome from the metadata. */
void tier_alter(struct control *control, const Skiff__AlterTierRequest *request);

#endif
