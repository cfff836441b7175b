#ifndef SKIFF_BROKER_PROCESS_OWN_ADDRESS_H
#define SKIFF_BROKER_PROCESS_OWN_ADDRESS_H

#include "common/slice.h"

/* Whether this machine could listen on `host`; an empty one stands for all interfaces. Looks the name up, and takes no port. */
bool is_own_address(struct slice host);

#endif
