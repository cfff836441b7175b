/* The controller listener that a config implies, and the way of a node's own broker to its controller. DESIGN.md has the rules. */
#include "common/array.h"
#include "controller/metadata/features.h"
#include "controller/security/security_internal.h"

#define OWN_USER "own-broker"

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

/* Returns NULL if no node of the cluster connects without TLS and SASL, and otherwise what must happen first. */
static const char *find_transition_obstacle(const struct image *image)
{
    const struct image_broker *broker = NULL;
    if (!*image->cluster_id) return "this node has joined a cluster";
    if (image_feature_level(image, FEATURE_SKIFF) < SKIFF_LEVEL_IMPLIED_LOGIN)
        return "all nodes are upgraded and you have run `skiff cluster upgrade`";
    for (uint32_t at = 0; (broker = image_next_broker(image, &at));)
        if (broker->listener_count > 0 && broker->listeners[0].security_protocol == PROTOCOL_PLAINTEXT)
            return "no broker has a PLAINTEXT inter-broker listener: restart or remove those that have one";
    return NULL;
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
