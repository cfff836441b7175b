/* The setting zookeeper.connect: HOST[:PORT],...[/PATH] */
#ifndef SKIFF_BROKER_PROCESS_ZOOKEEPER_CONNECT_H
#define SKIFF_BROKER_PROCESS_ZOOKEEPER_CONNECT_H

#include "common/config/listeners.h"

struct zookeeper_connect {
    struct voter_config addresses[VOTERS_MAX]; /* without ids, each once */
    uint32_t count;
    struct slice path; /* in the config; empty: none */
};

/* False: `reason` says what is wrong. */
NODISCARD bool zookeeper_connect_parse(struct zookeeper_connect *connect, const struct config *config, char reason[static CONFIG_LINE_MAX]);
/* The address whose port differs from the one that all others have, at least two; NULL: none. */
const struct voter_config *zookeeper_connect_odd_port(const struct zookeeper_connect *connect, uint16_t *usual);

#endif
