#ifndef SKIFF_BROKER_PROCESS_OWN_ADDRESS_H
#define SKIFF_BROKER_PROCESS_OWN_ADDRESS_H

#include "common/slice.h"

/* Whether this machine could listen on `host`; an empty one stands for all interfaces. Looks the name up, and takes no port. */
bool is_own_address(struct slice host);
/* Whether the host stands for all interfaces. */
bool is_any_address(const char *host);
/* Whether `host` leads to a listener on `bound_host`, and to no other machine. One name may stand for several. */
bool leads_only_to_listener(struct slice host, const char *bound_host);

#endif
