/* Which files and addresses a broker's settings allow its links. An empty list allows all. No state: any thread. */
#ifndef SKIFF_BROKER_LINK_CORE_ALLOWED_H
#define SKIFF_BROKER_LINK_CORE_ALLOWED_H

#include "common/slice.h"

/* `list` is link.allowed.paths. Only the text counts here, so that the file system is not asked about a path outside the list. */
bool link_allows_path(struct slice list, const char *path);
/* `list` is link.allowed.addresses, and `address` is HOST:PORT. */
bool link_allows_address(struct slice list, const char *address);

#endif
