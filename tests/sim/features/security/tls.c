/* Nodes and clients use mutual TLS. The operator replaces the CA again and again, in the steps of docs/operate/security.md, points
 * listeners to other keystores, and gives a node a wrong certificate for a while.
 *
 *   U-TLS    a client without a trusted certificate gets no response, and nobody accepts a certificate for another host
 *   U-RENEW  each shard presents the keystore that its metadata names */
#include "broker/server/broker_node.h"
#include "common/metrics.h"
#include "controller/metadata/config_resource.h"
#include "controller/metadata/features.h"
#include "tests/sim/features/security/security.h"

#include <stdio.h>

#define KEYSTORE_SETTING "listener.name.secure.ssl.keystore.location"
#define CLIENTS          WORKLOAD_NODES_MAX /* their place among the nodes */
#define UNKNOWN_ISSUER   (UINT64_C(1) << 63)
#define ROTATION_TICKS   10
#define MISTAKE_TICKS    600

enum rotation_step { TRUSTS_ONE, TRUSTS_NEXT, PRESENTS_NEXT, ROTATION_STEPS };
/* The first is in the config file. The expiry of a node's certificate is the number of its keystore. */
enum { FIRST_KEYSTORE, SECOND_KEYSTORE, MISSING_KEYSTORE, TRUSTSTORE };
enum intruder { WITHOUT_TLS, WITHOUT_CERTIFICATE, WITH_UNKNOWN_ISSUER, INTRUDER_COUNT };

struct tls_feature {
    struct metadata_history history; /* an object for each node; its field is the keystore */
    struct admin_session admin, intruder;
    struct dialer *intruders[INTRUDER_COUNT];
    struct prng prng;
    bool is_optional;     /* ssl.transition=use */
    uint32_t steps_taken; /* each node, and then the clients, take one step before any takes the next */
    const struct cluster_node *misconfigured;
    bool has_wrong_host; /* otherwise a wrong issuer */
    int64_t repair_at_us;
    uint64_t mistakes;
};
static struct tls_feature *tls_of(const struct cluster *cluster) { return cluster_state(cluster, SIM_FEATURE_TLS); }

/* ---- certificates ---- */

#define STORE_PATH(node, store) print_store_path(node, store, (char[SIM_DOCUMENT_NAME_MAX]){0})
static const char *print_store_path(uint32_t node, uint32_t store, char *path)
{
    (void)snprintf(path, SIM_DOCUMENT_NAME_MAX, "/node%u/store%u", node, store);
    return path;
}

static uint32_t steps_of(const struct tls_feature *tls, uint32_t party) { return (tls->steps_taken + CLIENTS - party) / (CLIENTS + 1); }
static uint64_t issuer_after(uint32_t steps) { return UINT64_C(1) << (steps + ROTATION_STEPS - PRESENTS_NEXT) / ROTATION_STEPS % 63; }

static uint64_t trusted_after(uint32_t steps)
{
    return issuer_after(steps - steps % ROTATION_STEPS) | issuer_after(steps + PRESENTS_NEXT - TRUSTS_NEXT);
}

/* Subjects are bare names, which need no mapping rules: the memory of PCRE2 would outlive a crashed process. */
static void write_node_stores(const struct cluster_node *node)
{
    struct sim *sim = node->cluster->sim;
    const struct tls_feature *tls = tls_of(node->cluster);
    struct sim_certificate certificate = {"node", .issuer = issuer_after(steps_of(tls, node->index))};
    const bool is_wrong = tls->misconfigured == node;
    (void)snprintf(certificate.host, sizeof certificate.host, "%s", is_wrong && tls->has_wrong_host ? "other" : sim_node_host(node->node));
    if (is_wrong && !tls->has_wrong_host) certificate.issuer = UNKNOWN_ISSUER;
    for (uint32_t store = FIRST_KEYSTORE; store <= SECOND_KEYSTORE; store++) {
        certificate.expiry_s = store;
        sim_document_of(sim, STORE_PATH(node->index, store))->certificate = certificate;
    }
    sim_document_of(sim, STORE_PATH(node->index, TRUSTSTORE))->trusted_issuers = trusted_after(steps_of(tls, node->index));
}

static void write_client_stores(struct cluster *cluster)
{
    const uint32_t steps = steps_of(tls_of(cluster), CLIENTS);
    struct sim *sim = cluster->sim;
    sim_document_of(sim, CLIENT_TRUSTSTORE)->trusted_issuers = trusted_after(steps);
    sim_document_of(sim, CLIENT_KEYSTORES SUPER_USER)->certificate = (struct sim_certificate){SUPER_USER, .issuer = issuer_after(steps)};
    sim_document_of(sim, CLIENT_KEYSTORES PROBING_USER)->certificate =
        (struct sim_certificate){PROBING_USER, .issuer = issuer_after(steps)};
    sim_document_of(sim, CLIENT_KEYSTORES "untrusted")->certificate = (struct sim_certificate){"node", .issuer = UNKNOWN_ISSUER};
    sim_document_of(sim, CLIENT_KEYSTORES "empty")->certificate = (struct sim_certificate){0};
}

/* Open connections go on, so it shows at once only if they are cut. */
static void install_wrong_certificate(struct cluster *cluster)
{
    struct tls_feature *tls = tls_of(cluster);
    tls->misconfigured = faults_draw_target(cluster);
    tls->has_wrong_host = prng_chance(&cluster->faults, 1, 2);
    tls->repair_at_us = faults_later(cluster, 100, 2 * cluster->session_timeout_ms);
    tls->mistakes++;
    faults_tell(cluster, tls->has_wrong_host ? "certificate for another host" : "certificate of an unknown issuer", tls->misconfigured);
    write_node_stores(tls->misconfigured);
    if (prng_chance(&cluster->faults, 2, 3)) sim_net_cut(cluster->sim, tls->misconfigured->node, NULL);
}

static void tick_tls(struct cluster *cluster)
{
    struct tls_feature *tls = tls_of(cluster);
    const struct cluster_node *misconfigured = tls->misconfigured;
    const int64_t now_us = sim_now_us(cluster->sim);
    if (sim_tls_of(cluster->sim)->wrong_hosts)
        verdict_fail(&cluster->verdict, "U-TLS", "a node has accepted a certificate for another host");
    if (misconfigured && (now_us >= tls->repair_at_us || !cluster->injects)) {
        tls->misconfigured = NULL;
        write_node_stores(misconfigured);
    }
    if (prng_chance(&tls->prng, 1, MISTAKE_TICKS) && cluster->injects && !misconfigured && now_us >= cluster->quiet_until &&
        faults_allow(cluster, "certificate"))
        install_wrong_certificate(cluster);
    if (!prng_chance(&tls->prng, 1, ROTATION_TICKS)) return;
    const uint32_t party = tls->steps_taken++ % (CLIENTS + 1);
    if (party < cluster->node_count) write_node_stores(&cluster->nodes[party]);
    if (party == CLIENTS) write_client_stores(cluster);
}

/* ---- keystores as dynamic configs ---- */

static uint8_t keystore_in(const struct image *image, uint32_t node)
{
    const char *path = image_configs_get(image_broker_configs(image, (int32_t)node), KEYSTORE_SETTING);
    return !path ? FIRST_KEYSTORE : strcmp(path, STORE_PATH(node, SECOND_KEYSTORE)) == 0 ? SECOND_KEYSTORE : FIELD_UNKNOWN;
}

static void read_keystores(void *, const struct image *image, struct object_state *states)
{
    for (uint32_t node = 0; node < WORKLOAD_NODES_MAX; node++) states[node].fields[0] = keystore_in(image, node);
}

static void check_presented_keystore(const struct cluster_node *node)
{
    for (uint32_t i = 0; node->broker && broker_node_shard(node->broker, i); i++) {
        const struct broker_shard *shard = broker_node_shard(node->broker, i);
        struct metrics page;
        metrics_init(&page, 1);
        broker_shard_measure(shard, &page);
        if ((uint8_t)page.series[METRIC_CERTIFICATE_EXPIRY].first->value != keystore_in(broker_shard_image(shard), node->index))
            verdict_fail(&node->cluster->verdict, "U-RENEW", "shard %u of node %u presents another keystore than its config names", i,
                         node->index);
        metrics_deinit(&page);
    }
}

static void change_keystore(struct admin_session *session)
{
    session_target_broker(session);
    check_presented_keystore(session->node);
    const uint32_t node = session->node->index, store = session_draw(session, MISSING_KEYSTORE + 1);
    struct object_change change = {node, .excused = KAFKA_BROKER_ID_NOT_REGISTERED,
                                   .refusal = store == MISSING_KEYSTORE ? KAFKA_INVALID_REQUEST : KAFKA_NONE};
    char id[12];
    (void)snprintf(id, sizeof id, "%u", node);
    change_set(&change, 0, store);
    session_change_config(session, CONFIG_RESOURCE_BROKER, id, KEYSTORE_SETTING, store == FIRST_KEYSTORE ? NULL : STORE_PATH(node, store),
                          &change);
}

/* ---- clients that must not get in ---- */

static void check_intrusion(struct admin_session *session, int16_t, const void *)
{
    session_demand(session, !session->dialer->tls && tls_of(session->cluster)->is_optional, "U-TLS",
                   "it is served without a trusted certificate");
}

static void try_intrusion(struct admin_session *session)
{
    session->dialer = SESSION_PICK(session, tls_of(session->cluster)->intruders);
    session_send(session, API_LIST_CONFIG_RESOURCES, 0, &(struct list_config_resources_request){0}, check_intrusion);
}

/* ---- the feature ---- */

static void draw_tls(struct cluster *cluster, struct prng *prng)
{
    struct tls_feature *tls = tls_of(cluster);
    cluster->workload.has_tls = true;
    cluster->workload.port = SECURE_PORT;
    tls->history = (struct metadata_history){"tls", &cluster->verdict, WORKLOAD_NODES_MAX, .read = read_keystores};
    tls->is_optional = prng_chance(prng, 1, 4);
    tls->prng = *prng;
    write_client_stores(cluster);
}

static void configure_tls(const struct cluster_node *node, struct config *config)
{
    write_node_stores(node);
    configure_secure_listeners(node, config);
    cluster_set_config(config, "ssl.keystore.location=%s", STORE_PATH(node->index, FIRST_KEYSTORE));
    cluster_set_config(config, "ssl.truststore.location=%s", STORE_PATH(node->index, TRUSTSTORE));
    cluster_set_config(config, "ssl.transition=%s", tls_of(node->cluster)->is_optional ? "use" : "off");
    cluster_set_config(config, "listener.name.secure.ssl.client.auth=required");
    cluster_set_config(config, "listener.name.controller.ssl.client.auth=required");
}

static void begin_tls_clients(struct cluster *cluster, struct client *client)
{
    struct tls_feature *tls = tls_of(cluster);
    if (client->index > 0) return;
    for (int i = 0; i < INTRUDER_COUNT; i++) {
        tls->intruders[i] = workload_dialer(&cluster->workload, client->env, i == WITH_UNKNOWN_ISSUER ? "untrusted" : "empty");
        tls->intruders[i]->login = client->dialer->login; /* only TLS keeps them out */
    }
    tls->intruders[WITHOUT_TLS]->tls = NULL;
    tls->admin = (struct admin_session){"keystore-admin", &tls->history, change_keystore, .pause_ms = 600};
    tls->intruder = (struct admin_session){"intruder", &tls->history, try_intrusion, .pause_ms = 400, .reconnects = true};
    session_begin(&tls->admin, cluster, client);
    session_begin(&tls->intruder, cluster, client);
}

static void look_at_keystores(struct cluster *cluster, const struct checker_view *, const struct image *newest)
{
    (void)metadata_history_look(&tls_of(cluster)->history, newest);
}

static void report_tls(struct cluster *cluster, struct seed_run *run)
{
    struct tls_feature *tls = tls_of(cluster);
    seed_count_work(run, "TLS handshakes", sim_tls_of(cluster->sim)->handshakes, 1);
    seed_count(run, "TLS handshakes that failed", sim_tls_of(cluster->sim)->failures, 3);
    seed_count(run, "CAs replaced", steps_of(tls, CLIENTS) / ROTATION_STEPS, 2);
    seed_count(run, "keystores changed by config", tls->history.committed, 4);
    if (!cluster->options->is_calm) seed_count(run, "wrong certificates", tls->mistakes, 8);
    metadata_history_deinit(&tls->history);
}

const struct sim_feature with_tls = {
    "tls",
    15,
    .state_size = sizeof(struct tls_feature),
    .draw = draw_tls,
    .configure = configure_tls,
    .begin_client = begin_tls_clients,
    .tick = tick_tls,
    .look = look_at_keystores,
    .report = report_tls,
};
