/* What the features `tls` and `acls` share. With either, nodes and model clients use the listener SECURE, and the controllers' listener
 * has the same protocol. Principals come from SASL if there is any, and otherwise from certificates. */
#ifndef SKIFF_TESTS_SIM_FEATURES_SECURITY_SECURITY_H
#define SKIFF_TESTS_SIM_FEATURES_SECURITY_SECURITY_H

#include "proto/net/dialer.h"
#include "tests/sim/features/admin_session.h"
#include "tests/sim/kernel/sim_tls.h"

#define SECURE_PORT  9094
#define PROBING_USER "alice"

static inline void configure_secure_listeners(const struct cluster_node *node, struct config *config)
{
    const char *protocol = workload_protocol(&node->cluster->workload);
    cluster_set_config(config, "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SECURE:%s,CONTROLLER:%s", protocol, protocol);
    cluster_set_config(config, "inter.broker.listener.name=SECURE");
    if (cluster_is_broker(node))
        cluster_set_config(config, "listeners=%s,SECURE://%s:%d", config_text(config, CONFIG_LISTENERS), sim_node_host(node->node),
                           SECURE_PORT);
}

#endif
