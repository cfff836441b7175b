#include "broker/process/zookeeper_connect.h"

#include "common/str.h"

#include <stdio.h>

#define DEFAULT_PORT 2181

/* Returns what is wrong with the address, or NULL. */
static const char *add_zookeeper_address(struct zookeeper_connect *connect, struct slice text)
{
    struct slice host = text;
    uint16_t port = DEFAULT_PORT;
    bool is_parsed = !memchr(text.p, ':', text.n) || str_parse_host_port(text, &host, &port);
    if (!is_parsed || port == 0 || host.n > HOST_MAX) return "write HOST:PORT with a port from 1 to 65535, and commas between several";
    if (host.n == 0 || slice_equal_str(host, "0.0.0.0")) host = SLICE_LITERAL("localhost");
    const char *why = listeners_explain_host(host);
    if (why) return why;
    for (uint32_t i = 0; i < connect->count; i++)
        if (connect->addresses[i].port == port && slice_equal_str(host, connect->addresses[i].host)) return NULL;
    if (connect->count == VOTERS_MAX) return "the list is too long from here on: three addresses are enough";
    struct voter_config *address = &connect->addresses[connect->count++];
    address->port = port;
    (void)snprintf(address->host, sizeof address->host, "%.*s", SLICE_ARG(host));
    return NULL;
}

bool zookeeper_connect_parse(struct zookeeper_connect *connect, const struct config *config, char reason[static CONFIG_LINE_MAX])
{
    struct slice whole = config->values[CONFIG_ZOOKEEPER_CONNECT].text, rest = whole, part = whole, address;
    const char *why = config_slip(whole);
    connect->count = 0;
    connect->path = SLICE_LITERAL("");
    while (!why && str_split(&rest, ',', &part)) {
        struct slice path = str_trim(part); /* it belongs behind the last address, but people also write it behind each */
        if (path.n == 0 || !str_split(&path, '/', &address)) continue;
        if (path.n > 0) connect->path = path;
        why = add_zookeeper_address(connect, address);
    }
    if (!why && connect->count == 0) why = "name an address, such as localhost:2181";
    if (why) (void)snprintf(reason, CONFIG_LINE_MAX, "zookeeper.connect: '%.*s': %s", SLICE_ARG(part), why);
    return !why;
}

const struct voter_config *zookeeper_connect_odd_port(const struct zookeeper_connect *connect, uint16_t *usual)
{
    const struct voter_config *all = connect->addresses, *odd = NULL;
    if (connect->count < 3) return NULL;
    *usual = all[0].port == all[1].port ? all[0].port : all[2].port;
    for (uint32_t i = 0; i < connect->count; i++) {
        if (all[i].port == *usual) continue;
        if (odd) return NULL;
        odd = &all[i];
    }
    return odd;
}
