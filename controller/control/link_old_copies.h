/* X-OLD-COPY. An old copy of a broker's disk may be from before a `resync`. Its linked logs then have the source's former records under
 * the same leader epochs, so truncation does not find them. NOTE_OLD_COPY makes that broker compare these logs with their leaders'. */
#ifndef SKIFF_CONTROLLER_CONTROL_LINK_OLD_COPIES_H
#define SKIFF_CONTROLLER_CONTROL_LINK_OLD_COPIES_H

#include "controller/control/control.h"
#include "gen/controller_rpc.pb-c.h"

/* `before` is NULL for a broker without a registration. */
void link_old_copies_on_registration(struct control *control, const struct image_broker *before,
                                     const Skiff__RegisterBrokerRequest *request);
/* To be called before the broker leaves the ISRs. */
void link_old_copies_on_leaving(struct control *control, int32_t broker_id);

#endif
