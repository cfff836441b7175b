/* The controller listener that a config implies, and the way of a node's own broker to its controller. DESIGN.md has the rules. */
#include "common/array.h"
#include "common/config/review.h"
#include "common/str.h"
#include "controller/metadata/features.h"
#include "controller/security/security_internal.h"
#include "gen/kmsg.h"

#define OWN_USER     "own-broker"
#define REPAIR_LOGIN "correct the inter-broker TLS and SASL settings, and restart the node that cannot log in; its log has the reason"

/* ---- the node's own broker ---- */

void implied_guard_own_listener(struct guarded_listener *listener, const char *password)
{
    struct node_security *security = listener->security;
    struct jaas_option *user = arena_alloc(&security->arena, sizeof *user);
    struct jaas_entry *entry = arena_alloc(&security->arena, sizeof *entry);
    *user = (struct jaas_option){.name = SLICE_LITERAL("user_" OWN_USER), .value = slice_str(password)};
    entry->options = user;
    listener->sasl = (struct sasl_rules){.is_enabled[SASL_PLAIN] = true, .plain = entry};
    listener->gate.sasl = &listener->sasl;
    listener->gate.stranger_frame_bytes_max = STRANGER_FRAME_MIN;
    security->authorizer.own_listener = OWN_LISTENER_NAME;
}

static struct dialer *copy_dialer(struct node_security *security, struct dialer original)
{
    struct dialer *dialer = arena_alloc(&security->arena, sizeof *dialer);
    *dialer = original;
    return dialer;
}

/* ---- other nodes ---- */

static void keep_own_account(struct guarded_listener *listener, const struct sasl_login *login)
{
    struct node_security *security = listener->security;
    struct scram_user user = {(enum scram_mechanism)login->mechanism, SCRAM_ITERATIONS_MIN, .password = slice_str(login->password)};
    uint64_t random[SCRAM_RANDOM_BYTES / 8];
    for (size_t i = 0; i < ARRAY_COUNT(random); i++) random[i] = env_random64(security->env);
    scram_salt_user(&user, (const uint8_t *)random, &security->arena);
    struct scram_keys keys = scram_derive_keys(user.mechanism, user.salted_password);
    listener->own_login = login;
    listener->own_account = (struct scram_account){user.iterations, user.salt, arena_copy(&security->arena, digest_slice(&keys.stored)),
                                                   .server_key = arena_copy(&security->arena, digest_slice(&keys.server))};
}

void implied_open_dialers(struct node_security *security, const char *own_password)
{
    const struct dialer *to_brokers = security->to_brokers;
    if (*own_password && !security->is_of_controller)
        security->to_own_controller =
            copy_dialer(security, (struct dialer){.env = security->env, .login = {SASL_PLAIN, OWN_USER, .password = own_password}});
    security->meets_others = security->config->is_legacy;
    if (!security->meets_others || !to_brokers) return;
    security->to_controllers = copy_dialer(security, *to_brokers);
    if (!security->is_of_controller) return;
    security->to_seeds = copy_dialer(security, *to_brokers);
    if (to_brokers->login.user && scram_is_mechanism(to_brokers->login.mechanism)) keep_own_account(security->implied, &to_brokers->login);
}

/* ---- the transition ---- */

static const struct image_broker *find_plaintext_broker(const struct image *image)
{
    const struct image_broker *broker = NULL;
    for (uint32_t at = 0; (broker = image_next_broker(image, &at));)
        if (broker->listener_count > 0 && broker->listeners[0].security_protocol == PROTOCOL_PLAINTEXT) break;
    return broker;
}

/* Returns NULL if no node of the cluster connects without TLS and SASL, and otherwise what must happen first. */
static const char *find_transition_obstacle(const struct image *image)
{
    if (!*image->cluster_id) return "this node has joined a cluster";
    if (image_feature_level(image, FEATURE_SKIFF) < SKIFF_LEVEL_MIN) return "the cluster has raised its skiff.version";
    return find_plaintext_broker(image) ? "no broker has a PLAINTEXT inter-broker listener: restart or remove those that have one" : NULL;
}

static void tell_of_transition(struct node_security *security, const char *obstacle, bool has_cluster)
{
    const struct logger *logger = env_logger(security->env);
    if (obstacle)
        log_line(logger, has_cluster ? LOG_WARN : LOG_INFO, "controller",
                 "the controller's port and that of zookeeper.connect let anybody in without TLS and SASL, until %s", obstacle);
    else
        log_line(logger, LOG_INFO, "controller", "the controller's port and that of zookeeper.connect now have the security of listener %s",
                 security->implied->name);
}

void node_security_on_cluster(struct node_security *security)
{
    const struct authorizer *authorizer = &security->authorizer;
    const struct image *image = authorizer->recalled && !authorizer->is_loaded ? authorizer->recalled : security->image;
    if (!security->meets_others) return;
    const char *obstacle = find_transition_obstacle(image);
    if (obstacle == security->obstacle) return;
    security->obstacle = obstacle;
    if (security->to_controllers) security->to_controllers->may_fall_back = obstacle != NULL;
    if (security->to_seeds) security->to_seeds->may_fall_back = obstacle != NULL;
    if (!security->implied) return;
    struct gate *gate = &security->implied->gate;
    gate->is_tls_optional = gate->tls && (obstacle || security->implied->has_tls_transition);
    gate->is_sasl_optional = gate->sasl && (obstacle || security->implied->has_sasl_transition);
    gate->was_optional |= obstacle != NULL;
    tell_of_transition(security, obstacle, *image->cluster_id != '\0');
}

/* ---- logins that fail meanwhile ---- */

static bool has_fallen_back(const struct dialer *dialer) { return dialer && dialer->fallen_back_count > 0; }

void node_security_on_node(struct node_security *security, struct connection *connection)
{
    struct guarded_listener *implied = security->implied;
    if (connection && security->obstacle && implied && !implied->has_tls_transition && !implied->has_sasl_transition)
        gate_note_node(&implied->gate, connection);
}

static bool has_several_brokers(const struct image *image)
{
    size_t count = 0;
    for (uint32_t at = 0; count < 2 && image_next_broker(image, &at);) count++;
    return count > 1;
}

/* A single node needs no login, and a broker with PLAINTEXT keeps the ports open at any level. */
const char *node_security_failed_login(const struct node_security *security, struct arena *arena)
{
    if (!security->obstacle || !security->implied || !has_several_brokers(security->image) || find_plaintext_broker(security->image))
        return NULL;
    const char *peer = gate_lenient_node(&security->implied->gate);
    int32_t id = config_node_id(security->config);
    if (has_fallen_back(security->to_controllers) || has_fallen_back(security->to_seeds))
        return ARENA_TEXT(arena, "node %d reaches another node only without them: " REPAIR_LOGIN, id);
    return peer ? ARENA_TEXT(arena, "the node at %s reaches controller %d only without them: " REPAIR_LOGIN, peer, id) : NULL;
}

/* ---- for skiff doctor ---- */

static void add_port_warning(struct arena *arena, struct api_versions_response *response, const char *text, const char *advice)
{
    size_t count = (size_t)response->skiff_findings_count++;
    struct api_versions_response_skiff_findings *all = arena_calloc(arena, count + 1, sizeof *all);
    for (size_t i = 0; i < count; i++) all[i] = response->skiff_findings[i];
    all[count] =
        (struct api_versions_response_skiff_findings){.kind = CONFIG_PORT_SURPRISING, .text = slice_str(text), .advice = slice_str(advice)};
    response->skiff_findings = all;
}

/* The config alone says that the ports are closed. */
static void correct_ports_finding(const struct node_security *security, struct arena *arena, struct api_versions_response *response)
{
    const struct image_broker *broker = find_plaintext_broker(security->image);
    const char *which = broker ? ARENA_TEXT(arena, " (broker %d has PLAINTEXT)", broker->id) : "";
    for (int32_t i = 0; i < response->skiff_findings_count; i++) {
        struct api_versions_response_skiff_findings *finding = &response->skiff_findings[i];
        if (finding->kind != CONFIG_PORT_AS_EXPECTED || !str_begins_with(finding->text, LEGACY_PORTS)) continue;
        finding->kind = CONFIG_PORT_SURPRISING;
        finding->text = arena_printf(arena, LEGACY_PORTS ": anybody is let in without TLS and SASL%s", which);
        finding->advice = arena_printf(arena, "they stay open until %s", security->obstacle);
    }
}

void node_security_review(const struct node_security *security, struct arena *arena, struct api_versions_response *response)
{
    if (!security || !security->obstacle) return;
    correct_ports_finding(security, arena, response);
    if (has_fallen_back(security->to_controllers))
        add_port_warning(arena, response, "its login at the active controller has failed, so it is connected without TLS and SASL",
                         REPAIR_LOGIN);
}
