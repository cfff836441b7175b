/* Log directories and brokers that take no new replicas.
 *
 * cordoned.log.dirs (KIP-1066) is "*" or a list of a broker's directories. A broker whose directories are all cordoned says so in its
 * heartbeats, and the controller notes that (notes.h). A broker is *closed* if it is cordoned in this way, or drained. No state. */
#ifndef SKIFF_CONTROLLER_METADATA_CORDON_H
#define SKIFF_CONTROLLER_METADATA_CORDON_H

#include "controller/metadata/image.h"

/* The broker's cordoned.log.dirs: the value in the metadata, otherwise that of its file. */
struct slice cordon_list(const struct image *image, int32_t broker_id, struct slice of_file);
/* Blanks around a path and slashes at its end do not count. */
bool cordon_is_same_path(struct slice a, struct slice b);
bool cordon_has(struct slice cordoned, struct slice path);
/* Whether every directory of the list `log_dirs` is cordoned. */
bool cordon_has_all(struct slice cordoned, struct slice log_dirs);
/* The first cordoned directory that is not among `log_dirs`; null if there is none. */
struct slice cordon_find_unknown(struct slice cordoned, struct slice log_dirs);

/* The value of drained.brokers (common/config/drain_order.h); null if it is not set. */
struct slice cordon_drain_orders(const struct image *image);
bool cordon_is_drained(const struct image *image, int32_t broker_id);
bool cordon_is_closed(const struct image *image, int32_t broker_id);
/* Of the registered brokers. */
uint32_t cordon_count_closed(const struct image *image);

/* For brokers: the bytes a second that each may copy for moves; 0: there are none. */
int64_t move_throttle_rate(const struct image *image);
/* Whether that rate holds for the broker's replica of this partition while it is not in sync. */
bool move_is_throttled(const struct image *image, const struct image_topic *topic, int32_t partition, int32_t broker_id);

#endif
