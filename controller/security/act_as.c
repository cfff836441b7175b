#include "controller/security/act_as.h"

#include "common/base64.h"
#include "common/config/listeners.h"
#include "common/crypto/crypto.h"
#include "common/ip_text.h"
#include "common/str.h"
#include "gen/act_as.pb-c.h"
#include "proto/auth/principal_rules.h"
#include "proto/pb.h"

#define REQUEST_BYTES_MAX ((size_t)2 * PRINCIPAL_BYTES_MAX)

/* ---- tickets: "EXPIRY ADDRESS PRINCIPAL" and its HMAC, both in base64, with a dot between them ---- */

static bool can_sign_tickets(const struct config *config) { return config && config->ticket_key.n > 0 && crypto_load(); }

static struct slice sign_ticket_claims(const struct config *config, struct slice claims, struct arena *arena)
{
    struct digest signature = crypto_hmac(DIGEST_SHA256, config->ticket_key, claims);
    return base64_encode(arena, BASE64_URL, digest_slice(&signature));
}

const char *act_as_sign_ticket(const struct config *config, struct acting_user user, int64_t wall_ms, struct arena *arena)
{
    if (!can_sign_tickets(config)) return "";
    struct slice text = arena_printf(arena, "%lld %s %s", (long long)wall_ms + ACT_AS_TICKET_MS, user.address, user.principal);
    struct slice claims = base64_encode(arena, BASE64_URL, text);
    return ARENA_TEXT(arena, "%s.%s", claims.p, sign_ticket_claims(config, claims, arena).p);
}

struct acting_user act_as_read_ticket(const struct config *config, struct slice ticket, int64_t wall_ms, struct arena *arena)
{
    struct slice claims;
    struct slice expiry;
    struct slice address;
    int64_t expiry_ms = 0;
    if (!can_sign_tickets(config) || !str_split(&ticket, '.', &claims) || !secret_equal(ticket, sign_ticket_claims(config, claims, arena)))
        return (struct acting_user){0};
    struct slice rest = base64_decode(arena, BASE64_URL, claims);
    if (!str_split(&rest, ' ', &expiry) || !str_split(&rest, ' ', &address) || !str_parse_i64(expiry, &expiry_ms) || expiry_ms <= wall_ms)
        return (struct acting_user){0};
    return (struct acting_user){arena_text(arena, rest), arena_text(arena, address)};
}

/* ---- the request ---- */

static bool adopt_acting_user(struct connection *connection, const Skiff__ActAsRequest *asked, char address[static IP_TEXT_MAX])
{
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

enum request_progress act_as_serve(struct env *env, const struct config *config, struct authorizer *authorizer, const char *listener,
                                   struct request *request)
{
    struct connection *connection = request->connection;
    char address[IP_TEXT_MAX];
    struct arena arena;
    if (!admit_actor(authorizer, listener, request)) return REQUEST_DONE;
    arena_init(&arena, SIZE_MAX);
    const Skiff__ActAsRequest *asked =
        request->body.n <= REQUEST_BYTES_MAX ? pb_unpack(&skiff__act_as_request__descriptor, request->body, &arena) : NULL;
    if (adopt_acting_user(connection, asked, address)) {
        Skiff__ActAsResponse response;
        skiff__act_as_response__init(&response);
        response.ticket = pb_lend(act_as_sign_ticket(config, (struct acting_user){asked->principal, address}, env_wall_ms(env), &arena));
        request_respond_buf(request, pb_pack(&response.base));
    } else {
        request_close(request, "a request to act for a user is malformed, or comes twice");
    }
    arena_deinit(&arena);
    return REQUEST_DONE;
}
