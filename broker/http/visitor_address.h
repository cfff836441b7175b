/* Where a request comes from, also behind the proxies of admin.http.trusted.proxies. No state. */
#ifndef SKIFF_BROKER_HTTP_VISITOR_ADDRESS_H
#define SKIFF_BROKER_HTTP_VISITOR_ADDRESS_H

#include "common/config/config.h"
#include "common/ip_text.h"

struct visitor_address {
    char text[IP_TEXT_MAX];
    /* For limits: an IPv4 address, or the first 64 bits of an IPv6 address, since one machine can use all of the others. */
    char network[IP_TEXT_MAX];
    bool is_proxied; /* the connection, and so its certificate, is a trusted proxy's */
};

/* `proxies` is the setting, and `forwarded` has the values of all X-Forwarded-For headers, separated by commas, or is null. Returns false
 * if a trusted proxy has added something that is no address. */
NODISCARD bool visitor_address_find(struct slice proxies, const char *peer, struct slice forwarded, struct visitor_address *address);
NODISCARD bool visitor_address_check_proxies(struct slice proxies, char reason[static CONFIG_LINE_MAX]);

#endif
