/* Reads what members of consumer groups send as protocol metadata (ConsumerProtocolSubscription): the topics that they subscribe to.
 *
 * Only one question needs this: may the offsets of a topic be deleted while its group runs? For everything else these bytes are opaque, and
 * Connect and others send their own. They come from clients, so nothing in them is trusted and nothing is allocated (G-PROTO). All versions
 * begin with version 0, which is all that is read. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_CLASSIC_SUBSCRIPTION_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_CLASSIC_SUBSCRIPTION_H

#include "common/attr.h"
#include "common/map.h"

/* Sets those of `topics` (name -> bool) that are in the metadata. Returns false if it is malformed: then what is set means nothing. */
NODISCARD bool subscription_mark(struct slice metadata, const struct map *topics);

#endif
