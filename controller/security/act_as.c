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

#define REQUEST_BYTES_MAX       ((size_t)2 * PRINCIPAL_BYTES_MAX)
#define VIA_PRINCIPAL_CHARS_MAX 200 /* so that a ticket stays short */

/* ---- tickets: "EXPIRY IS_REGISTRY_USER ADDRESS BASE64(VIA) PRINCIPAL" and its HMAC, both in base64, with a dot between them ---- */

static bool can_sign_tickets(const struct config *config) { return config && config->ticket_key.n > 0 && crypto_load(); }

static struct slice sign_ticket_claims(const struct config *config, struct slice claims, struct arena *arena)
{
    struct digest signature = crypto_hmac(DIGEST_SHA256, config->ticket_key, claims);
    return base64_encode(arena, BASE64_URL, digest_slice(&signature));
}

const char *act_as_sign_ticket(const struct config *config, struct acting_user user, int64_t wall_ms, struct arena *arena)
{
    if (!can_sign_tickets(config)) return "";
    struct slice text = arena_printf(arena, "%lld %d %s %s %s", (long long)wall_ms + ACT_AS_TICKET_MS, user.is_registry_user, user.address,
                                     base64_encode(arena, BASE64_URL, slice_str(user.via)).p, user.principal);
    struct slice claims = base64_encode(arena, BASE64_URL, text);
    return ARENA_TEXT(arena, "%s.%s", claims.p, sign_ticket_claims(config, claims, arena).p);
}

struct acting_user act_as_read_ticket(const struct config *config, struct slice ticket, int64_t wall_ms, struct arena *arena)
{
    enum { EXPIRY, IS_REGISTRY_USER, ADDRESS, VIA, WORD_COUNT };
    struct slice claims;
    struct slice words[WORD_COUNT];
    int64_t expiry_ms = 0;
    if (!can_sign_tickets(config) || !str_split(&ticket, '.', &claims) || !secret_equal(ticket, sign_ticket_claims(config, claims, arena)))
        return (struct acting_user){0};
    struct slice rest = base64_decode(arena, BASE64_URL, claims);
    for (size_t i = 0; i < WORD_COUNT; i++)
        if (!str_split(&rest, ' ', &words[i])) return (struct acting_user){0};
    if (!str_parse_i64(words[EXPIRY], &expiry_ms) || expiry_ms <= wall_ms) return (struct acting_user){0};
    return (struct acting_user){arena_text(arena, rest), arena_text(arena, words[ADDRESS]), slice_equal_str(words[IS_REGISTRY_USER], "1"),
                                arena_text(arena, base64_decode(arena, BASE64_URL, words[VIA]))};
}

/* ---- the request ---- */

static bool has_login_of_this_node(const struct node_security *security, const struct connection *connection)
{
    const struct sasl_login *own = security->to_brokers ? &security->to_brokers->login : NULL;
    return own && own->user && connection_proof(connection) == PROOF_CREDENTIAL &&
           strcmp(connection_principal(connection) + strlen("User:"), own->user) == 0;
}

/* Closes the connection of anybody else. At a controller ClusterAction is enough, since it also allows forwarding any principal there. */
static bool admit_actor(struct node_security *security, const char *listener, struct request *request)
{
    struct connection *connection = request->connection;
    if (connection && connection_is_own(connection)) return true;
    if (!connection || (listener && !listener_names_equal(slice_str(listener), slice_str(connection_listener(connection))))) {
        request_close(request, "only the listener between brokers lets a node act for a user");
        return false;
    }
    if (!authorizer_admits_node(&security->authorizer, request)) return false;
    struct access access = authorizer_access_of_request(&security->authorizer, request);
    if (!listener || access_is_unlimited(&access) || has_login_of_this_node(security, connection)) return true;
    request_close(request, "%s may not act for other users: if it is a node, add it to super.users", access.principal);
    return false;
}

/* Without an authorizer every user of the listener may act for others, and a node may be any of them. That gives no new right at a broker,
 * and must not open the registry. */
static bool may_vouch_at_registry(const struct node_security *security, const struct listener_config *registry,
                                  const struct connection *connection)
{
    if (security->authorizer.is_on || connection_is_own(connection) || has_login_of_this_node(security, connection)) return true;
    struct listener_login login = {connection_listener(connection), connection_principal(connection), connection_mechanism(connection)};
    return connection_proof(connection) == PROOF_CREDENTIAL && registry_takes_login(security, registry->protocol, login);
}

static const char *name_actor(const struct node_security *security, const struct connection *connection, struct arena *arena)
{
    if (connection_is_own(connection)) return ARENA_TEXT(arena, "Node:%d", security->authorizer.audit.node_id);
    return ARENA_TEXT(arena, "%.*s at %s", VIA_PRINCIPAL_CHARS_MAX, connection_principal(connection), connection_peer(connection));
}

/* Returns the ticket, or NULL if the request is wrong. */
static const char *adopt_acting_user(const struct node_security *security, const struct listener_config *registry,
                                     struct connection *connection, const Skiff__ActAsRequest *asked, struct arena *arena)
{
    const struct config *config = security->config;
    char address[IP_TEXT_MAX];
    if (!asked || !asked->principal || !str_begins_with(slice_str(asked->principal), "User:") ||
        strlen(asked->principal) > PRINCIPAL_BYTES_MAX || strlen(asked->listener) > LISTENER_NAME_MAX ||
        !ip_text_canonical(slice_str(asked->address), address))
        return NULL;
    struct listener_login login = {*asked->listener ? asked->listener : connection_listener(connection), asked->principal,
                                   asked->mechanism};
    struct acting_user user = {.principal = asked->principal, .address = address, .via = name_actor(security, connection, arena)};
    user.is_registry_user =
        registry && (config_console_goes_without(config, "registry") ||
                     (may_vouch_at_registry(security, registry, connection) && registry_takes_login(security, registry->protocol, login)));
    if (!connection_act_as(connection, user.principal, address, login.listener, user.via)) return NULL;
    return registry ? act_as_sign_ticket(config, user, env_wall_ms(security->env), arena) : "";
}

enum request_progress act_as_serve(struct node_security *security, const char *listener, const struct listener_config *registry,
                                   struct request *request)
{
    if (!admit_actor(security, listener, request)) return REQUEST_DONE;
    LOCAL_ARENA(arena, SIZE_MAX);
    const Skiff__ActAsRequest *asked =
        request->body.n <= REQUEST_BYTES_MAX ? pb_unpack(&skiff__act_as_request__descriptor, request->body, &arena) : NULL;
    const char *ticket = adopt_acting_user(security, registry, request->connection, asked, &arena);
    if (ticket) {
        Skiff__ActAsResponse response;
        skiff__act_as_response__init(&response);
        response.ticket = pb_lend(ticket);
        request_respond_buf(request, pb_pack(&response.base));
    } else {
        request_close(request, "a request to act for a user is malformed, or comes twice");
    }
    return REQUEST_DONE;
}
