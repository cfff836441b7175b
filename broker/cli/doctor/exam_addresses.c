/* A client uses the bootstrap address once, and from then on the addresses that the brokers advertise. This follows it on that way. */
#include "broker/cli/doctor/exam_internal.h"
#include "broker/client/admin.h"
#include "common/array.h"
#include "common/ip_text.h"
#include "common/os/host_lookup.h"
#include "common/str.h"
#include "controller/metadata/config_resource.h"
#include "gen/kmsg.h"

#include <netdb.h>
#include <stdlib.h>

#define OWN_ID_BEHIND "broker id, expected "

/* Who has answered at an address. */
struct visit {
    struct visit *next;
    const char *host, *address;
    enum err err;
    struct slice cluster_id;
    int32_t node;
};

/* No answer of Kafka's protocol says who gives it. But a broker describes only its own settings, and names itself when it refuses. */
static int32_t ask_own_node_id(struct findings *exam, const char *host, uint16_t port, int32_t guess)
{
    struct client *client = exam->client;
    struct slice name = slice_str(EXAM_TEXT(exam, "%d", guess)), value;
    if (!admin_read_setting(client, client_node_at(client, slice_str(host), port), CONFIG_RESOURCE_BROKER, name, "broker.id", &value))
        return guess;
    const char *named = client_failure(client) ? NULL : strstr(client_reason(client), OWN_ID_BEHIND);
    return named ? (int32_t)strtol(named + strlen(OWN_ID_BEHIND), NULL, 10) : FINDING_NO_NODE;
}

static struct visit *visit_address(struct findings *exam, const char *host, uint16_t port, int32_t guess)
{
    struct visit *visit = arena_alloc(client_arena(exam->client), sizeof *visit);
    visit->host = host;
    visit->address = client_address_text(client_arena(exam->client), slice_str(host), port);
    struct metadata_response *answer;
    (void)admin_metadata(exam->client, client_node_at(exam->client, slice_str(host), port), NULL, 0, &answer);
    visit->err = answer ? ERR_OK : client_failure(exam->client);
    visit->cluster_id = answer ? answer->cluster_id : SLICE_NULL;
    visit->node = answer ? ask_own_node_id(exam, host, port, guess) : FINDING_NO_NODE;
    return visit;
}

static bool is_of_examined_cluster(const struct findings *exam, const struct visit *visit)
{
    return !visit->err && slice_equal(visit->cluster_id, client_cluster_id(exam->client));
}

static bool resolves_to_loopback(const char *host)
{
    struct addrinfo *found = NULL;
    char text[NI_MAXHOST] = "";
    if (host_lookup(host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found) != 0) return false;
    (void)getnameinfo(found->ai_addr, found->ai_addrlen, text, sizeof text, NULL, 0, NI_NUMERICHOST);
    freeaddrinfo(found);
    return is_loopback_host(text);
}

/* Returns the visits that have led into the cluster. */
static const struct visit *examine_bootstrap(struct findings *exam, const char *bootstrap)
{
    struct visit *good = NULL;
    uint16_t port = 0;
    for (struct slice rest = slice_str(bootstrap), address, host;
         str_split(&rest, ',', &address) && str_parse_host_port(address, &host, &port);) {
        struct visit *visit = visit_address(exam, EXAM_TEXT(exam, "%.*s", SLICE_ARG(host)), port, 0);
        if (visit->err) {
            findings_add(exam, PROBLEM_DEAD_BOOTSTRAP, FINDING_NO_NODE, "no broker answers at %s: %s", visit->address,
                         err_text(visit->err));
        } else if (!is_of_examined_cluster(exam, visit)) {
            findings_add(exam, PROBLEM_FOREIGN_BOOTSTRAP, FINDING_NO_NODE, "%s belongs to cluster %.*s, not to %.*s", visit->address,
                         SLICE_ARG(visit->cluster_id), SLICE_ARG(client_cluster_id(exam->client)));
        } else {
            visit->next = good;
            good = visit;
        }
    }
    return good;
}

/* `other` is a cure besides another address. */
struct address_fault {
    enum problem_id id;
    const char *text, *other;
};

static struct address_fault find_address_fault(struct findings *exam, const struct client_node *node, const struct visit *visit)
{
    static const char MEND_MAPPING[] = "fix the port mapping or the name";
    if (visit->err == ERR_UNRESOLVED)
        return (struct address_fault){PROBLEM_UNRESOLVED, "a name that does not resolve here",
                                      EXAM_TEXT(exam, "add %s to DNS or to /etc/hosts of every client", node->host)};
    if (visit->err == ERR_REFUSED)
        return (struct address_fault){PROBLEM_UNREACHABLE, "where nothing listens",
                                      "see that it runs, that its `listeners` cover this address, and that a container publishes the port"};
    if (visit->err == ERR_RESET || visit->err == ERR_CORRUPT || visit->err == ERR_LIMIT || visit->err == ERR_CLOSED)
        return (struct address_fault){PROBLEM_NOT_A_BROKER, "where something other than a broker answers", MEND_MAPPING};
    if (visit->err)
        return (struct address_fault){PROBLEM_UNREACHABLE, EXAM_TEXT(exam, "which is not reached from here (%s)", err_text(visit->err)),
                                      EXAM_TEXT(exam, "see that it runs, and that routes and firewalls let port %u through", node->port)};
    if (!is_of_examined_cluster(exam, visit))
        return (struct address_fault){PROBLEM_WRONG_CLUSTER,
                                      EXAM_TEXT(exam, "which leads to cluster %.*s, not to %.*s", SLICE_ARG(visit->cluster_id),
                                                SLICE_ARG(client_cluster_id(exam->client))),
                                      MEND_MAPPING};
    if (visit->node != node->id && visit->node != FINDING_NO_NODE)
        return (struct address_fault){PROBLEM_WRONG_NODE, EXAM_TEXT(exam, "which leads to node %d", visit->node), MEND_MAPPING};
    return (struct address_fault){.id = PROBLEM_NONE};
}

/* `known` is a bootstrap address that has led to this node, or NULL. Returns whether the node is where it says. */
static bool follow_advertised(struct findings *exam, const struct client_node *node, const struct visit *known)
{
    const struct visit *visit = visit_address(exam, node->host, node->port, node->id);
    struct address_fault fault = find_address_fault(exam, node, visit);
    const char *told = EXAM_TEXT(exam, "node %d sends clients to %s", node->id, visit->address);
    const char *cure = EXAM_TEXT(exam, "in advertised.listeners of node %d replace %s by %s, and restart it", node->id, visit->address,
                                 known ? known->address : "an address at which clients reach that node");
    if (fault.id != PROBLEM_NONE) {
        findings_add(exam, fault.id, node->id, "%s, %s", told, fault.text)->kind.advice =
            EXAM_TEXT(exam, "%s; or %s", known ? cure : fault.other, known ? fault.other : cure);
        return false;
    }
    if (known && resolves_to_loopback(node->host) && !resolves_to_loopback(known->host))
        findings_add(exam, PROBLEM_LOOPBACK, node->id, "%s, which works only on this host", told)->kind.advice = cure;
    else
        findings_note(exam, "address", node->id, "%s, %s", told,
                      visit->node == node->id ? "and answers there" : "and a broker of its cluster answers there");
    exam_machine(exam, node->id);
    return true;
}

ORDER_BY(compare_examined_nodes, client_node, id)

size_t exam_addresses(struct findings *exam, const char *bootstrap)
{
    const struct visit *visits = examine_bootstrap(exam, bootstrap);
    size_t count = 0, reached = 0;
    const struct client_node *told = client_nodes(exam->client, &count);
    struct client_node *nodes = memcpy(arena_calloc(client_arena(exam->client), count, sizeof *told), told, count * sizeof *told);
    qsort(nodes, count, sizeof *nodes, compare_examined_nodes);
    for (size_t i = 0; i < count; i++) {
        const struct visit *known = visits;
        while (known && known->node != nodes[i].id) known = known->next;
        reached += follow_advertised(exam, &nodes[i], known);
    }
    return reached;
}
