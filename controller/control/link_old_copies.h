/* X-RECOPY. An old copy of a broker's disk may be from before a link's cut. Truncation cannot repair its log: the source's new records
 * may have the same leader epochs as the former ones, and compaction may have removed values for the sake of records that were cut off. So
 * each topic with NOTE_WAS_CUT gets a NOTE_OLD_COPY for such a broker, which then copies its logs of that topic anew. */
#ifndef SKIFF_CONTROLLER_CONTROL_LINK_OLD_COPIES_H
#define SKIFF_CONTROLLER_CONTROL_LINK_OLD_COPIES_H

#include "controller/control/control.h"
#include "gen/controller_rpc.pb-c.h"

void link_old_copies_on_cut(struct control *control, const struct image_topic *topic);
/* To be called before the registration is written. `before` is NULL for a broker without a registration. */
void link_old_copies_on_registration(struct control *control, const struct image_broker *before,
                                     const Skiff__RegisterBrokerRequest *request);
/* To be called before the broker leaves the ISRs. */
void link_old_copies_on_leaving(struct control *control, int32_t broker_id);

#endif
