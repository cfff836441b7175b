#include "controller/security/act_as.h"

#include "common/base64.h"
#include "common/config/console_door.h"
#include "common/crypto/crypto.h"
#include "common/ip_text.h"
#include "common/str.h"
#include "controller/security/registry_logins.h"
#include "controller/security/security_internal.h"
#include "gen/act_as.pb-c.h"
#include "proto/auth/principal_rules.h"
#include "proto/pb.h"

#define REQUEST_BYTES_MAX ((size_t)2 * PRINCIPAL_BYTES_MAX)

/* ---- tickets: "EXPIRY IS_REGISTRY_USER ADDRESS PRINCIPAL" and its HMAC, both in base64, with a dot between them ---- */

static bool can_sign_tickets(const struct config *config) { return config && config->ticket_key.n > 0 && crypto_load(); }

static struct slice sign_ticket_claims(const struct config *config, struct slice claims, struct arena *arena)
{
    struct digest signature = crypto_hmac(DIGEST_SHA256, config->ticket_key, claims);
    return base64_encode(arena, BASE64_URL, digest_slice(&signature));
}

const char *act_as_sign_ticket(const struct config *config, struct acting_user user, int64_t wall_ms, struct arena *arena)
{
    if (!can_sign_tickets(config)) return "";
    struct slice text =
        arena_printf(arena, "%lld %d %s %s", (long long)wall_ms + ACT_AS_TICKET_MS, user.is_registry_user, user.address, user.principal);
    struct slice claims = base64_encode(arena, BASE64_URL, text);
    return ARENA_TEXT(arena, "%s.%s", claims.p, sign_ticket_claims(config, claims, arena).p);
}

struct acting_user act_as_read_ticket(const struct config *config, struct slice ticket, int64_t wall_ms, struct arena *arena)
{
    struct slice claims;
    struct slice expiry;
    struct slice is_user;
    struct slice address;
    int64_t expiry_ms = 0;
    if (!can_sign_tickets(config) || !str_split(&ticket, '.', &claims) || !secret_equal(ticket, sign_ticket_claims(config, claims, arena)))
        return (struct acting_user){0};
    struct slice rest = base64_decode(arena, BASE64_URL, claims);
    if (!str_split(&rest, ' ', &expiry) || !str_split(&rest, ' ', &is_user) || !str_split(&rest, ' ', &address) ||
        !str_parse_i64(expiry, &expiry_ms) || expiry_ms <= wall_ms)
        return (struct acting_user){0};
    return (struct acting_user){arena_text(arena, rest), arena_text(arena, address), slice_equal_str(is_user, "1")};
}

/* ---- the request ---- */

static bool adopt_acting_user(struct connection *connection, const Skiff__ActAsRequest *asked)
{
    char address[IP_TEXT_MAX];
    return asked && str_begins_with(slice_str(asked->principal), "User:") && strlen(asked->principal) <= PRINCIPAL_BYTES_MAX &&
           strlen(asked->listener) <= LISTENER_NAME_MAX && ip_text_canonical(slice_str(asked->address), address) &&
           connection_act_as(connection, asked->principal, address, *asked->listener ? asked->listener : connection_listener(connection));
}

/* Closes the connection of anybody else. */
static bool admit_actor(struct authorizer *authorizer, const char *listener, struct request *request)
{
    struct connection *connection = request->connection;
    if (connection && connection_is_own(connection)) return true;
    if (connection && (!listener || listener_names_equal(slice_str(listener), slice_str(connection_listener(connection)))))
        return authorizer_admits_node(authorizer, request);
    request_close(request, "only the listener between brokers lets a node act for a user");
    return false;
}

static const char *issue_ticket(const struct node_security *security, const struct listener_config *registry,
                                const struct connection *connection, const char *mechanism, struct arena *arena)
{
    const struct config *config = security->config;
    struct listener_login login = {connection_listener(connection), connection_principal(connection), mechanism};
    bool is_user = config_console_goes_without(config, "registry") || registry_takes_login(config, registry->protocol, login);
    struct acting_user user = {login.principal, connection_peer(connection), is_user};
    return act_as_sign_ticket(config, user, env_wall_ms(security->env), arena);
}

enum request_progress act_as_serve(struct node_security *security, const char *listener, const struct listener_config *registry,
                                   struct request *request)
{
    struct connection *connection = request->connection;
    struct arena arena;
    if (!admit_actor(&security->authorizer, listener, request)) return REQUEST_DONE;
    arena_init(&arena, SIZE_MAX);
    const Skiff__ActAsRequest *asked =
        request->body.n <= REQUEST_BYTES_MAX ? pb_unpack(&skiff__act_as_request__descriptor, request->body, &arena) : NULL;
    if (adopt_acting_user(connection, asked)) {
        Skiff__ActAsResponse response;
        skiff__act_as_response__init(&response);
        if (registry) response.ticket = pb_lend(issue_ticket(security, registry, connection, asked->mechanism, &arena));
        request_respond_buf(request, pb_pack(&response.base));
    } else {
        request_close(request, "a request to act for a user is malformed, or comes twice");
    }
    arena_deinit(&arena);
    return REQUEST_DONE;
}
