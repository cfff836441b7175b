/* The headers of the console's responses, and the bodies that the node writes without a worker. See site_internal.h. */
#include "broker/http/site_internal.h"
#include "common/json.h"
#include "common/str.h"

#include <time.h>

/* Nothing but this port's own files may run or load, and no script may turn text into markup. */
#define CONTENT_POLICY                                                                                                                     \
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; "   \
    "frame-ancestors 'none'; require-trusted-types-for 'script'"

struct MHD_Response *site_json_response(struct writer *text)
{
    struct MHD_Response *response = microhttpd()->MHD_create_response_from_buffer(text->buf->size, text->buf->data, MHD_RESPMEM_MUST_COPY);
    writer_deinit(text);
    return response;
}

enum MHD_Result site_send(struct MHD_Connection *connection, unsigned status, const char *type, struct MHD_Response *response)
{
    const char *headers[][2] = {{"Content-Type", type},
                                {"Cache-Control", "no-store"},
                                {"Connection", "close"},
                                {"Content-Security-Policy", CONTENT_POLICY},
                                {"Cross-Origin-Resource-Policy", "same-origin"},
                                {"Referrer-Policy", "same-origin"},
                                {"X-Frame-Options", "DENY"},
                                {"X-Content-Type-Options", "nosniff"},
                                {NULL}};
    return http_respond(connection, status, response, headers);
}

struct MHD_Response *site_error(const char *error)
{
    struct writer text = {0};
    struct json json = {.buffer = &text};
    json_begin_object(&json, NULL);
    json_put_text(&json, "error", slice_str(error));
    json_end(&json);
    return site_json_response(&text);
}

enum MHD_Result site_refuse(struct MHD_Connection *connection, unsigned status, const char *error)
{
    return site_send(connection, status, HTTP_JSON, site_error(error));
}

bool site_is_catalog_path(const char *path) { return str_begins_with(slice_str(path), CATALOG_PATH); }

enum MHD_Result site_refuse_at(struct MHD_Connection *connection, const char *path, unsigned status, const char *error)
{
    struct writer text = {0};
    struct json json = {.buffer = &text};
    if (!site_is_catalog_path(path)) return site_refuse(connection, status, error);
    if (str_ends_with(path, "/oauth/tokens")) {
        json_begin_object(&json, NULL);
        json_put_text(&json, "error", slice_str(status == HTTP_UNAUTHORIZED ? "invalid_client" : "invalid_request"));
        json_put_text(&json, "error_description", slice_str(error));
        json_end(&json);
    } else {
        catalog_put_error(&json, status, NULL, error);
    }
    return site_send(connection, status, HTTP_JSON, site_json_response(&text));
}

enum MHD_Result site_send_catalog_token(const struct visit *visit)
{
    struct writer text = {0};
    struct json json = {.buffer = &text};
    LOCAL_ARENA(arena, SIZE_MAX);
    json_begin_object(&json, NULL);
    json_put_text(&json, "access_token", catalog_token_write(&visit->site->options.node, &visit->user, time(NULL), &arena));
    json_put_text(&json, "token_type", SLICE_LITERAL("bearer"));
    json_put_text(&json, "issued_token_type", SLICE_LITERAL("urn:ietf:params:oauth:token-type:access_token"));
    json_put_number(&json, "expires_in", CATALOG_TOKEN_LIFETIME_S);
    json_end(&json);
    return site_send(visit->connection, HTTP_OK, HTTP_JSON, site_json_response(&text));
}

enum MHD_Result site_send_session(struct site *site, struct MHD_Connection *connection, const struct web_session *session, bool sets_cookie)
{
    struct writer text = {0};
    struct json json = {.buffer = &text};
    json_begin_object(&json, NULL);
    site_access_describe(&site->access, session ? session->user.name : NULL, &json);
    if (session && sets_cookie) json_put_text(&json, "token", slice_str(session->token));
    json_end(&json);
    struct MHD_Response *response = site_json_response(&text);
    if (response && sets_cookie) site_login_set_cookie(site->options.node.config, connection, response, session ? session->id : NULL);
    return site_send(connection, HTTP_OK, HTTP_JSON, response);
}
