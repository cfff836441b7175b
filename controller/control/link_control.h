/* Changes of links and linked topics (broker/link/DESIGN.md). A change that comes twice has its effect once. The caller has checked the
 * right to alter the cluster. */
#ifndef SKIFF_CONTROLLER_CONTROL_LINK_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_LINK_CONTROL_H

#include "controller/control/control.h"
#include "controller/metadata/links.h"

/* `bytes` is a LinkChange. *summary is for the log, and stays as it is for a leader's report. */
struct refusal link_change(struct control *control, struct slice bytes, struct slice *summary);

#endif
