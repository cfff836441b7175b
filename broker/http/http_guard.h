/* Keeps other web sites from using a visitor's browser to reach this port. It is no authentication: curl can send any header. No state.
 *
 * 1. A site can point its own name at this address (DNS rebinding). The browser then sends that name as Host. So Host must be an IP
 *    address, localhost, or a name that is known to be this node's.
 *
 * 2. A site can send a form or a fetch here. The browser then names the site in Origin. So Origin must be absent, or equal to Host.
 *
 * 3. A site can load a URL as an image or a script, without Origin. It cannot read the answer, but it would cause work. So Sec-Fetch-Site
 *    must not name another site, unless a person follows a link. */
#ifndef SKIFF_BROKER_HTTP_HTTP_GUARD_H
#define SKIFF_BROKER_HTTP_HTTP_GUARD_H

#include <stdbool.h>

/* Headers; NULL: absent. */
struct http_caller {
    const char *host, *origin, *fetch_site, *fetch_dest;
    bool is_post;
};
/* Returns NULL, or why the request is refused. `names` are those of this node, separated by commas. */
const char *http_guard_refusal(const struct http_caller *caller, const char *names);

#endif
