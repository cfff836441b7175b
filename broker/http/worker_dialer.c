#include "broker/http/worker_dialer.h"

#include "common/base64.h"
#include "common/config/listener_settings.h"
#include "common/io/io.h"
#include "common/mem.h"
#include "common/os/os.h"
#include "common/str.h"
#include "controller/security/act_as.h"

#include <stdio.h>
#include <unistd.h>

void worker_dialer_init(struct worker_dialer *dialer, const struct site_node *node, const struct console_user *user, struct env *env)
{
    *dialer = (struct worker_dialer){.node = node, .user = user, .env = env};
    arena_init(&dialer->arena, SIZE_MAX);
}

void worker_dialer_deinit(struct worker_dialer *dialer)
{
    for (size_t i = 0; i < 2; i++) {
        if (dialer->dialers[i].tls) env_tls_destroy(dialer->env, dialer->dialers[i].tls);
        if (dialer->registry_tls[i]) env_tls_destroy(dialer->env, dialer->registry_tls[i]);
    }
    arena_deinit(&dialer->arena);
}

/* The file is read for each request, so that a new password or certificate needs no restart. */
bool worker_dialer_read_client_config(struct worker_dialer *dialer)
{
    struct slice path = dialer->node->config->values[CONFIG_ADMIN_HTTP_COMMAND_CONFIG].text;
    if (dialer->client_config == CLIENT_CONFIG_UNREAD && path.n > 0) {
        const char *wrong = dialer->node->read_credentials((const char *)path.p, SLICE_NULL, NULL, &dialer->arena, &dialer->configured);
        if (wrong) log_line(env_logger(dialer->env), LOG_ERROR, "admin", "admin.http.command.config=%s: %s", path.p, wrong);
        if (wrong) dialer->configured = (struct credentials){0};
        dialer->configured.tls.name = "the console";
        dialer->client_config = wrong ? CLIENT_CONFIG_WRONG : CLIENT_CONFIG_READ;
    }
    return dialer->client_config != CLIENT_CONFIG_WRONG;
}

/* ---- addresses ---- */

struct target_inquiry {
    struct site_node node;
    struct dial_target target;
    bool is_found;
};

static bool is_target(const struct dial_target *target, const char *host, uint16_t port)
{
    return target->port == port && strcmp(target->host, host) == 0;
}

static bool set_target(struct dial_target *target, const char *host, uint16_t port, const char *advertised_host)
{
    (void)snprintf(target->host, sizeof target->host, "%s", host);
    (void)snprintf(target->advertised_host, sizeof target->advertised_host, "%s", advertised_host);
    (void)snprintf(target->registry_host, sizeof target->registry_host, "%s", host);
    target->port = port;
    return true;
}

static void aim_at_own_registry(const struct config *config, struct dial_target *target)
{
    struct listener_config registry = {0};
    struct slice host;
    if (!str_parse_host_port(config->values[CONFIG_SCHEMA_REGISTRY_LISTENER].text, &host, &registry.port)) return;
    (void)snprintf(registry.host, sizeof registry.host, "%.*s", SLICE_ARG(host));
    (void)snprintf(target->registry_host, sizeof target->registry_host, "%s", site_own_host(&registry));
}

static const struct image_broker *find_target_broker(const struct image *image, const struct dial_target *target)
{
    const struct image_broker *broker = NULL;
    for (uint32_t at = 0; (broker = image_next_broker(image, &at));)
        for (uint32_t i = 0; i < broker->listener_count; i++)
            if (is_target(target, broker->listeners[i].host, broker->listeners[i].port)) return broker;
    return NULL;
}

/* Returns its id, or -1. */
static int32_t find_target_controller(const struct site_node *node, const struct dial_target *target)
{
    const struct listeners *listeners = node->listeners;
    struct raft_quorum_view view;
    raft_node_quorum_view(controller_node_raft(*node->controller), &view);
    for (size_t i = 0; i < view.count; i++)
        if (is_target(target, view.controllers[i].host, view.controllers[i].port)) return view.controllers[i].id;
    for (size_t i = 0; i < listeners->voter_count; i++)
        if (is_target(target, listeners->voters[i].host, listeners->voters[i].port)) return listeners->voters[i].id;
    for (const struct listener_config *own = listeners->items; own < listeners->items + listeners->count; own++)
        if (own->is_controller && is_target(target, own->advertised_host, own->advertised_port ? own->advertised_port : own->port))
            return config_node_id(node->config);
    return -1;
}

/* On the controller's loop. The own broker is dialed where it listens, since a container's advertised address often works only outside. */
static void look_up_target(void *subject)
{
    struct target_inquiry *inquiry = subject;
    const struct site_node *node = &inquiry->node;
    const struct listener_config *first = &node->listeners->items[node->listeners->inter_broker];
    struct dial_target *target = &inquiry->target;
    const struct image_broker *broker = find_target_broker(controller_node_image(*node->controller), target);
    bool is_own = broker ? broker->id == config_node_id(node->config)
                         : is_target(target, site_own_host(first), node->ports[node->listeners->inter_broker]);
    if (is_own && node->broker_security) {
        inquiry->is_found = set_target(target, site_own_host(first), node->ports[node->listeners->inter_broker], first->advertised_host);
        target->is_own = true;
        aim_at_own_registry(node->config, target);
    } else if (broker) {
        inquiry->is_found = set_target(target, broker->listeners->host, broker->listeners->port, broker->listeners->host);
    } else {
        int32_t id = find_target_controller(node, target);
        inquiry->is_found = target->is_controller = id >= 0;
        target->is_own = id == config_node_id(node->config) && config_has_role(node->config, "controller");
        memcpy(target->advertised_host, target->host, sizeof target->host);
    }
}

enum err worker_dialer_find(struct worker_dialer *dialer, struct dial_target *target)
{
    static const struct inquiry_type TYPE = {look_up_target, mem_free};
    struct target_inquiry *inquiry = mem_alloc(sizeof *inquiry);
    *inquiry = (struct target_inquiry){.node = *dialer->node, .target = *target};
    if (!question_inquire(dialer->node->gate, dialer->node->controller_loop, &TYPE, inquiry)) return ERR_TIMEOUT;
    enum err err = inquiry->is_found ? ERR_OK : ERR_UNRESOLVED;
    *target = inquiry->target;
    mem_free(inquiry);
    return err;
}

/* ---- this node ---- */

struct adoption {
    struct site_node node;
    bool is_for_controller, is_adopted;
    int socket; /* -1: the loop has taken it */
};

static void adopt_own_socket(void *subject)
{
    struct adoption *adoption = subject;
    const struct site_node *node = &adoption->node;
    struct io *io = adoption->is_for_controller ? node->controller_io : node->broker_io;
    struct server *server = adoption->is_for_controller ? controller_node_server(*node->controller) : node->broker_server;
    adoption->is_adopted = server_adopt_own(server, io_adopt_socket(io, adoption->socket, NULL, NULL));
    adoption->socket = -1;
}

static void destroy_adoption(void *subject)
{
    struct adoption *adoption = subject;
    if (adoption->socket >= 0) (void)close(adoption->socket);
    mem_free(adoption);
}

/* A loop that is held up takes its end later, so the socket is as good as a connection in a listener's queue. */
int worker_dialer_open_own(struct worker_dialer *dialer, const struct dial_target *target)
{
    static const struct inquiry_type TYPE = {adopt_own_socket, destroy_adoption};
    const struct site_node *node = dialer->node;
    int ends[2];
    if (os_socket_pair(ends) != 0) return -1;
    struct adoption *adoption = mem_alloc(sizeof *adoption);
    *adoption = (struct adoption){.node = *node, .is_for_controller = target->is_controller, .socket = ends[1]};
    if (!question_inquire(node->gate, target->is_controller ? node->controller_loop : node->broker_loop, &TYPE, adoption)) return ends[0];
    bool is_adopted = adoption->is_adopted;
    destroy_adoption(adoption);
    if (is_adopted) return ends[0];
    (void)close(ends[0]);
    return -1;
}

/* ---- credentials ---- */

struct credentials_inquiry {
    struct site_node node;
    bool is_for_controllers;
    struct arena arena;
    struct credentials credentials;
};

/* On the controller's loop. */
static void look_up_credentials(void *subject)
{
    struct credentials_inquiry *inquiry = subject;
    inquiry->credentials =
        node_security_credentials(controller_node_security(*inquiry->node.controller), inquiry->is_for_controllers, &inquiry->arena);
}

static void destroy_credentials_inquiry(void *subject)
{
    arena_deinit(&((struct credentials_inquiry *)subject)->arena);
    mem_free(subject);
}

static bool open_worker_dialer(struct worker_dialer *dialer, struct dialer *made, const struct credentials *credentials)
{
    if (credentials->has_tls && env_tls_create(dialer->env, &credentials->tls, &made->tls, dialer->failure)) return false;
    made->env = dialer->env;
    made->login = credentials->login;
    return true;
}

static bool open_dialer_as_node(struct worker_dialer *dialer, bool is_for_controllers)
{
    static const struct inquiry_type TYPE = {look_up_credentials, destroy_credentials_inquiry};
    struct credentials_inquiry *inquiry = mem_alloc(sizeof *inquiry);
    *inquiry = (struct credentials_inquiry){.node = *dialer->node, .is_for_controllers = is_for_controllers};
    arena_init(&inquiry->arena, SIZE_MAX);
    if (!question_inquire(dialer->node->gate, dialer->node->controller_loop, &TYPE, inquiry)) {
        (void)snprintf(dialer->failure, sizeof dialer->failure, "a loop of this node does not answer");
        return false;
    }
    bool is_open = open_worker_dialer(dialer, &dialer->dialers[is_for_controllers], &inquiry->credentials);
    destroy_credentials_inquiry(inquiry);
    return is_open;
}

static const char *find_user_tls_setting(const void *user, enum config_key key)
{
    const struct worker_dialer *dialer = user;
    return (const char *)config_of_listener(dialer->node->config, dialer->user->listener->name, NULL, key)->text.p;
}

static void drop_tls_key(struct tls_options *tls)
{
    for (enum tls_text text = TLS_KEYSTORE_LOCATION; text <= TLS_KEYSTORE_CERTIFICATE_CHAIN; text++) tls->texts[text] = NULL;
}

/* The TLS settings of admin.http.command.config come first: an operator has written them for a client. Otherwise a user trusts what the
 * user's listener trusts, and shows the node's key only if that listener demands one. */
static struct credentials visitor_credentials(struct worker_dialer *dialer)
{
    const struct console_user *user = dialer->user;
    (void)worker_dialer_read_client_config(dialer);
    struct credentials credentials = dialer->configured;
    if (!user) return credentials;
    if (!credentials.has_tls) {
        credentials.tls = (struct tls_options){.name = "the console"};
        tls_options_fill(&credentials.tls, find_user_tls_setting, dialer);
        if (user->method != CONSOLE_CERTIFICATE && !config_requires_certificate(dialer->node->config, user->listener->name))
            drop_tls_key(&credentials.tls);
    }
    credentials.has_tls = protocol_has_tls(user->listener->protocol);
    credentials.login = (struct sasl_login){0}; /* a user has a ticket instead */
    return credentials;
}

struct dialer *worker_dialer_for(struct worker_dialer *dialer, const struct dial_target *target)
{
    struct dialer *made = &dialer->dialers[target->is_controller];
    if (!made->env && dialer->user) {
        if (!open_dialer_as_node(dialer, target->is_controller)) return NULL;
    } else if (!made->env) {
        struct credentials credentials = visitor_credentials(dialer);
        if (!open_worker_dialer(dialer, made, &credentials)) return NULL;
    }
    made->tls_name = target->advertised_host;
    *made->failure = '\0';
    return made;
}

/* ---- the registry ---- */

static const char *write_authorization(struct arena *arena, const struct sasl_login *login, const char *ticket)
{
    if (*ticket) return ARENA_TEXT(arena, ACT_AS_TICKET_SCHEME "%s", ticket);
    if (!login->user || login->mechanism == SASL_GSSAPI || !*login->password) return NULL;
    if (login->mechanism == SASL_OAUTHBEARER) return ARENA_TEXT(arena, "Bearer %s", login->password);
    return ARENA_TEXT(arena, "Basic %s", base64_encode(arena, BASE64_PADDED, arena_printf(arena, "%s:%s", login->user, login->password)).p);
}

/* A login that the brokers get only through TLS is not sent in the clear. Without a login the registry would take the console's
 * certificate for the user's, so a user shows it only together with one. */
bool worker_dialer_for_registry(struct worker_dialer *dialer, enum security_protocol protocol, const char *ticket,
                                struct registry_login *login)
{
    struct credentials credentials = visitor_credentials(dialer);
    bool has_tls = protocol_has_tls(protocol);
    bool has_certificate = dialer->user && dialer->user->method == CONSOLE_CERTIFICATE;
    bool logs_in = (protocol_has_sasl(protocol) || has_certificate) && (has_tls || !credentials.has_tls);
    *login = (struct registry_login){.authorization = logs_in ? write_authorization(&dialer->arena, &credentials.login, ticket) : NULL};
    if (!has_tls) return true;
    bool shows_key = login->authorization || !dialer->user;
    if (!dialer->user && !credentials.has_tls) credentials.tls = (struct tls_options){.name = "the console", .checks_host = true};
    if (!shows_key) drop_tls_key(&credentials.tls);
    struct env_tls **tls = &dialer->registry_tls[shows_key];
    if (!*tls && env_tls_create(dialer->env, &credentials.tls, tls, dialer->failure)) return false;
    login->tls = *tls;
    return true;
}
