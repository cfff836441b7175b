/* An item of the setting drained.brokers, in which `skiff node` tells the controller what to do (docs/operate/scaling.md):
 *
 *   3            the replicas of broker 3 move to the other brokers
 *   3:5          they move to broker 5
 *   3:3          they stay: broker 3 has lost its logs, and copies them again
 *   ...@1000000  at so many bytes a second
 *
 * No state: any thread. */
#ifndef SKIFF_COMMON_CONFIG_DRAIN_ORDER_H
#define SKIFF_COMMON_CONFIG_DRAIN_ORDER_H

#include "common/arena.h"
#include "common/attr.h"

#define DRAIN_RATE_DEFAULT (50 << 20)
#define DRAIN_ORDERS_MAX   100 /* the controller looks through all partitions for each one */

struct drain_order {
    int32_t broker_id;
    int32_t successor; /* -1: none */
    int64_t rate;
};
static inline bool drain_order_is_refill(const struct drain_order *order) { return order->successor == order->broker_id; }

NODISCARD bool drain_order_parse(struct slice item, struct drain_order *order);
struct slice drain_order_text(struct arena *arena, const struct drain_order *order);
/* Of several items about one broker the last one counts, so an order can be changed by appending. */
bool drain_order_find(struct slice list, int32_t broker_id, struct drain_order *order);
/* Takes the next item that counts off the list. Returns false at its end. */
bool drain_order_next(struct slice *list, struct drain_order *order);
/* Whether the list tells the broker to give its replicas away. */
bool drain_order_empties(struct slice list, int32_t broker_id);
/* The items about that broker, or with `is_about` false all others, as a list that ends with NUL. */
struct slice drain_order_select(struct arena *arena, struct slice list, int32_t broker_id, bool is_about);

#endif
