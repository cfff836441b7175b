#include "broker/http/visitor_address.h"

#include "common/mutant.h"
#include "common/str.h"

#include <arpa/inet.h>
#include <stdio.h>

#define IPV4_BYTES 4
#define IPV6_BYTES 16

struct ip_prefix {
    uint8_t bytes[IPV6_BYTES];
    size_t size;
    int64_t bits;
};

/* "ADDRESS" or "ADDRESS/BITS" */
static bool parse_ip_prefix(struct slice text, struct ip_prefix *prefix)
{
    char canonical[IP_TEXT_MAX];
    struct slice address;
    if (!str_split(&text, '/', &address) || !ip_text_canonical(address, canonical)) return false;
    prefix->size = strchr(canonical, ':') ? IPV6_BYTES : IPV4_BYTES;
    prefix->bits = 8 * (int64_t)prefix->size;
    if (inet_pton(prefix->size == IPV6_BYTES ? AF_INET6 : AF_INET, canonical, prefix->bytes) != 1) return false;
    return slice_is_null(text) || (str_parse_i64(text, &prefix->bits) && prefix->bits >= 0 && prefix->bits <= 8 * (int64_t)prefix->size);
}

static bool is_in_ip_prefix(const struct ip_prefix *address, const struct ip_prefix *prefix)
{
    for (int64_t bit = 0; bit < prefix->bits; bit++)
        if ((address->bytes[bit / 8] ^ prefix->bytes[bit / 8]) & (0x80 >> (bit % 8))) return false;
    return address->size == prefix->size;
}

static bool is_trusted_proxy(struct slice proxies, const char *text)
{
    struct ip_prefix address = {0};
    struct ip_prefix prefix = {0};
    if (!parse_ip_prefix(slice_str(text), &address)) return false;
    for (struct slice item; str_split(&proxies, ',', &item);)
        if (parse_ip_prefix(str_trim(item), &prefix) && is_in_ip_prefix(&address, &prefix)) return true;
    return false;
}

/* Cuts the last item off the list. Some proxies add the port. */
static bool take_last_forwarded(struct slice *list, char address[static IP_TEXT_MAX])
{
    size_t at = list->n;
    while (at > 0 && list->p[at - 1] != ',') at--;
    struct slice item = str_trim(slice_make(list->p + at, list->n - at));
    struct slice host;
    list->n = at > 0 ? at - 1 : 0;
    return ip_text_canonical(item, address) || (str_parse_host_port(item, &host, &(uint16_t){0}) && ip_text_canonical(host, address));
}

/* Each proxy appends the address of its own client. What stands before that of the first untrusted one may be invented. */
bool visitor_address_find(struct slice proxies, const char *peer, struct slice forwarded, struct visitor_address *address)
{
    struct ip_prefix parsed = {0};
    if (!ip_text_canonical(slice_str(peer), address->text)) return false;
    address->is_proxied = is_trusted_proxy(proxies, address->text);
    while (forwarded.n > 0 && (is_trusted_proxy(proxies, address->text) || MUTANT("http_believes_any_proxy")))
        if (!take_last_forwarded(&forwarded, address->text)) return false;
    memcpy(address->network, address->text, sizeof address->network);
    if (!parse_ip_prefix(slice_str(address->text), &parsed) || parsed.size == IPV4_BYTES) return true;
    memset(parsed.bytes + IPV6_BYTES / 2, 0, IPV6_BYTES / 2);
    return inet_ntop(AF_INET6, parsed.bytes, address->network, sizeof address->network) != NULL;
}

bool visitor_address_check_proxies(struct slice proxies, char reason[static CONFIG_LINE_MAX])
{
    struct ip_prefix prefix;
    for (struct slice item; proxies.n > 0 && str_split(&proxies, ',', &item);) {
        item = str_trim(item);
        if (parse_ip_prefix(item, &prefix)) continue;
        (void)snprintf(reason, CONFIG_LINE_MAX,
                       "admin.http.trusted.proxies: '%.*s' is no IP address or network: write 10.0.0.7 or 10.0.0.0/24", SLICE_ARG(item));
        return false;
    }
    return true;
}
