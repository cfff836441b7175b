/* Who is connected to a server, for `skiff cluster connections`. Runs on the server's thread. */
#ifndef SKIFF_PROTO_NET_CONNECTION_LIST_H
#define SKIFF_PROTO_NET_CONNECTION_LIST_H

#include "common/arena.h"
#include "gen/kmsg.h"
#include "proto/net/connection.h"

/* A connection keeps the first software that it is given. */
void connection_set_software(struct connection *connection, struct slice name, struct slice version);
/* Lists the oldest `count_max` connections in the arena, and returns how many these are. */
int32_t server_list_connections(const struct server *server, uint32_t count_max, struct arena *arena,
                                struct api_versions_response_skiff_connections **list);

#endif
