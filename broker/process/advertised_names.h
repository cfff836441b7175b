/* Clients connect to the addresses that a broker tells them. One that does not work even on this machine is mostly a mistake in the config.
 * Without these log lines it would show only at the clients, as a connection that times out. */
#ifndef SKIFF_BROKER_PROCESS_ADVERTISED_NAMES_H
#define SKIFF_BROKER_PROCESS_ADVERTISED_NAMES_H

#include "common/config/listeners.h"

#define ADVERTISED_LOG_COMPONENT "doctor"

/* Logs what clients are told for this open listener, whose ports must be filled in, and whether that works from here. What needs the
 * network happens on a thread of its own, and is repeated for some seconds: a name may be published a moment after its node has started. */
void advertised_names_check(const struct listener_config *listener);

#endif
