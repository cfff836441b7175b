/* Learns a cluster's nodes from the addresses that a user has given. See client.h. */
#include "broker/client/client_internal.h"
#include "common/str.h"

#include <stdio.h>
#include <stdlib.h>

static bool find_client_controllers(struct client *client, struct slice host, uint16_t port)
{
    struct describe_cluster_response *answer;
    if (admin_describe_cluster(client, client_node_at(client, host, port), CLIENT_CONTROLLERS, false, &answer)) {
        if (answer) client_complain(client, "%.*s:%u says: %s", SLICE_ARG(host), port, client_reason(client));
        return false;
    }
    client_renew_nodes(client, answer->cluster_id, answer->brokers_count);
    for (int32_t i = 0; i < answer->brokers_count; i++) {
        client_add_node(client, answer->brokers[i].broker_id, answer->brokers[i].host, answer->brokers[i].port);
        if (answer->brokers[i].broker_id != answer->controller_id) continue;
        struct client_node active = client->nodes[i];
        client->nodes[i] = client->nodes[0];
        client->nodes[0] = active;
    }
    return true;
}

static bool find_brokers(struct client *client, struct slice host, uint16_t port)
{
    struct metadata_response *answer;
    if (admin_metadata(client, client_node_at(client, host, port), NULL, 0, &answer)) return false;
    if (answer->skiff_rollback.p) {
        client->rollback = answer->skiff_rollback;
        (void)client_judge(client, KAFKA_BROKER_NOT_AVAILABLE, client->rollback);
        return false;
    }
    client_learn_brokers(client, answer);
    /* The image sets this variable where Kafka's tools used ZooKeeper. A single broker may advertise an address that only the host has. */
    if (client->node_count == 1 && getenv("SKIFF_KEEP_ADDRESS")) {
        client_renew_nodes(client, answer->cluster_id, 1);
        client_add_node(client, answer->brokers[0].node_id, host, port);
    }
    for (size_t i = 0; i < client->node_count; i++) {
        if (client->nodes[i].port != port) continue;
        client->seed_index = client->route = i;
        if (slice_equal_str(host, client->nodes[i].host)) break;
    }
    return true;
}

/* Asks one address of the list for the nodes of the cluster. */
static bool try_client_address(struct client *client, struct slice address, enum client_endpoint endpoint)
{
    struct slice host;
    uint16_t port = 0;
    if (!str_parse_host_port(address, &host, &port)) {
        client_complain(client, "%.*s is not HOST:PORT", SLICE_ARG(address));
        return false;
    }
    client->cluster_id = SLICE_NULL;
    bool is_known = endpoint == CLIENT_BROKERS ? find_brokers(client, host, port) : find_client_controllers(client, host, port);
    client_disconnect_addresses(client);
    return is_known;
}

bool client_connect(struct client *client, const char *addresses, enum client_endpoint endpoint)
{
    client_complain(client, "no address is given");
    for (struct slice rest = slice_str(addresses), address; str_split(&rest, ',', &address);)
        if (address.n && try_client_address(client, str_trim(address), endpoint)) return true;
    return false;
}

struct client *client_create(const char *bootstrap, int64_t timeout_ms, struct refusal *why)
{
    static char reason[CLIENT_REASON_BYTES];
    struct client *client = client_create_unconnected(timeout_ms);
    if (client_connect(client, bootstrap, CLIENT_BROKERS)) return client;
    (void)snprintf(reason, sizeof reason, "%s", client_reason(client));
    *why = (struct refusal){client_error(client), slice_str(reason)};
    client_destroy(client);
    return NULL;
}
