/* See bearer_token.h. */
#include "broker/client/bearer_token.h"

#include "common/base64.h"
#include "common/io/io.h"
#include "common/jansson_library.h"
#include "common/str.h"

#include <ctype.h>
#include <stdio.h>

#define RESPONSE_BYTES_MAX (256 << 10)
#define LIFETIME_S         60 /* if the issuer names none */
#define LIFETIME_S_MAX     86400
#define URL_SETTING        "sasl.oauthbearer.token.endpoint.url"

struct token_download {
    struct env_download download;
    struct io *io;
    struct arena *arena;
    const char *body, *wrong;
};

static const char *url_encoded(struct arena *arena, const char *text)
{
    char *encoded = arena_alloc(arena, 3 * strlen(text) + 1);
    for (char *end = encoded; *text; text++)
        end += snprintf(end, 4, isalnum((uint8_t)*text) || strchr("-._*", *text) ? "%c" : "%%%02X", (uint8_t)*text);
    return encoded;
}

static void add_grant_request(const struct bearer_source *source, struct arena *arena, struct env_download *download)
{
    struct slice login = source->encodes_header ? arena_printf(arena, "%s:%s", url_encoded(arena, source->client_id),
                                                               url_encoded(arena, source->client_secret))
                                                : arena_printf(arena, "%s:%s", source->client_id, source->client_secret);
    download->header = ARENA_TEXT(arena, "Authorization: Basic %s", base64_encode(arena, BASE64_PADDED, login).p);
    download->form = "grant_type=client_credentials";
    if (source->scope && *source->scope)
        download->form = ARENA_TEXT(arena, "%s&scope=%s", download->form, url_encoded(arena, source->scope));
}

static void on_token_downloaded(struct env_download *download, struct slice body, const char *reason, int64_t)
{
    struct token_download *job = CONTAINER_OF(download, struct token_download, download);
    if (slice_is_null(body))
        job->wrong = ARENA_TEXT(job->arena, "no token from " URL_SETTING ": %s", reason);
    else
        job->body = ARENA_TEXT(job->arena, "%.*s", SLICE_ARG(str_trim(body)));
    io_stop(job->io);
}

static const char *read_grant_response(struct slice body, struct arena *arena, struct bearer_token *token)
{
    const struct jansson *lib = jansson();
    if (!lib) return JANSSON_MISSING;
    json_t *root = lib->json_loadb((const char *)body.p, body.n, 0, NULL);
    const char *text = lib->json_string_value(lib->json_object_get(root, "access_token"));
    double seconds = lib->json_number_value(lib->json_object_get(root, "expires_in"));
    token->text = text ? ARENA_TEXT(arena, "%s", text) : NULL;
    if (seconds >= 1) token->lifetime_s = seconds < LIFETIME_S_MAX ? (int64_t)seconds : LIFETIME_S_MAX;
    if (root) lib->json_delete(root);
    return token->text ? NULL : "the response of " URL_SETTING " has no access_token";
}

const char *bearer_token_fetch(const struct bearer_source *source, struct arena *arena, struct bearer_token *token)
{
    struct slice url = slice_str(source->url);
    bool is_file = str_begins_with(url, "file:/");
    if (!is_file && !str_begins_with(url, "https://") && !str_begins_with(url, "http://"))
        return "OAUTHBEARER needs " URL_SETTING ", which begins with https://, http:// or file:/";
    if (!is_file && (!source->client_id || !source->client_secret))
        return "OAUTHBEARER needs sasl.oauthbearer.client.credentials.client.id and .client.secret: this tool signs no assertions";
    struct logger logger = io_stderr_logger(LOG_ERROR);
    struct token_download job = {
        .download = {.url = source->url, .trust = source->trust, .bytes_max = RESPONSE_BYTES_MAX, .done = on_token_downloaded},
        .io = io_create(&logger),
        .arena = arena};
    if (!is_file) add_grant_request(source, arena, &job.download);
    env_download(io_env(job.io), &job.download);
    io_run(job.io);
    io_destroy(job.io);
    *token = (struct bearer_token){job.body, LIFETIME_S};
    return job.wrong || is_file ? job.wrong : read_grant_response(slice_str(job.body), arena, token);
}
