#include "broker/http/http_guard.h"

#include "common/ip_text.h"
#include "common/mutant.h"
#include "common/str.h"

#include <strings.h>

static struct slice host_without_port(struct slice text)
{
    struct slice host;
    uint16_t port = 0;
    if (text.n >= 2 && text.p[0] == '[' && text.p[text.n - 1] == ']') return slice_make(text.p + 1, text.n - 2);
    return str_parse_host_port(text, &host, &port) ? host : text;
}

static bool is_same_host_name(struct slice a, struct slice b)
{
    return a.n > 0 && a.n == b.n && strncasecmp((const char *)a.p, (const char *)b.p, a.n) == 0;
}

/* The port does not count: tunnels and containers change it. */
static bool is_host_of_node(const char *header, const char *names)
{
    char address[IP_TEXT_MAX];
    struct slice host = host_without_port(slice_str(header)), rest = slice_str(names), name;
    if (ip_text_canonical(host, address) || is_same_host_name(host, SLICE_LITERAL("localhost"))) return true;
    while (str_split(&rest, ',', &name))
        if (is_same_host_name(host, host_without_port(str_trim(name)))) return true;
    return false;
}

static bool is_from_other_site(const struct http_caller *caller)
{
    if (caller->origin && !MUTANT("http_takes_any_origin")) {
        const char *scheme_end = strstr(caller->origin, "://");
        if (!scheme_end || !caller->host || strcasecmp(scheme_end + 3, caller->host) != 0) return true;
    }
    if (!caller->fetch_site || strcmp(caller->fetch_site, "same-origin") == 0 || strcmp(caller->fetch_site, "none") == 0) return false;
    return (caller->is_post && !MUTANT("http_takes_foreign_form")) || !caller->fetch_dest || strcmp(caller->fetch_dest, "document") != 0;
}

const char *http_guard_refusal(const struct http_caller *caller, const char *names)
{
    if (caller->host && !is_host_of_node(caller->host, names) && !MUTANT("http_takes_any_host"))
        return "this node does not know the name in the Host header: use its IP address, or add the name to admin.http.hosts";
    if (is_from_other_site(caller))
        return "requests from other web sites are refused: Origin must agree with Host, which a proxy has to pass on unchanged";
    return NULL;
}
