/* IP addresses as text, for code that may not call the system. No state: any thread. */
#ifndef SKIFF_COMMON_IP_TEXT_H
#define SKIFF_COMMON_IP_TEXT_H

#include "common/attr.h"
#include "common/slice.h"

#define IP_TEXT_MAX 46 /* with the NUL */

/* Writes an IPv4 or IPv6 address in its one canonical form, as env_address() does: "::1" for "0:0::0001", "10.0.0.1" for "::ffff:10.0.0.1".
 * Returns false if the text is not an address; names are not looked up. */
NODISCARD bool ip_text_canonical(struct slice text, char address[static IP_TEXT_MAX]);
/* Whether the text is localhost or an address of the loopback interface. Looks nothing up. */
bool is_loopback_host(const char *host);

#endif
