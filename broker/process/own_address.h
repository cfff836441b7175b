#ifndef SKIFF_BROKER_PROCESS_OWN_ADDRESS_H
#define SKIFF_BROKER_PROCESS_OWN_ADDRESS_H

#include "common/ip_text.h"
#include "common/limits.h"
#include "common/slice.h"

/* Whether this machine could listen on `host`; an empty one stands for all interfaces. Looks the name up, and takes no port. */
bool is_own_address(struct slice host);
/* Whether the host stands for all interfaces. */
bool is_any_address(const char *host);
/* Whether `host` leads to a listener on `bound_host`, and to no other machine. One name may stand for several. */
bool leads_only_to_listener(struct slice host, const char *bound_host);
/* The address that a listener on `host` would get. False: the name is not known. */
bool find_ip_of_host(const char *host, char ip[static HOST_MAX + 1]);
/* The address at which machines of the same network reach this one: that of the interface with the default route, or else of another one
 * that is up. IPv4 comes before IPv6. 127.0.0.1 on a machine without a network. Sends nothing. */
void find_network_address(char address[static HOST_MAX + 1]);

#endif
