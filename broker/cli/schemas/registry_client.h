/* A client of a schema registry's REST API, for commands. It blocks, and runs on the main thread.
 *
 * Without a URL it uses the registry of the cluster's brokers, with the login of this process. A URL gets that login only with
 * basic.auth.credentials.source=SASL_INHERIT, since it may be somebody else's server. */
#ifndef SKIFF_BROKER_CLI_SCHEMAS_REGISTRY_CLIENT_H
#define SKIFF_BROKER_CLI_SCHEMAS_REGISTRY_CLIENT_H

#include "broker/client/client.h"
#include "common/jansson_library.h"

#define REGISTRY_RESPONSE_BYTES_MAX (32 << 20)

/* clang-format off */
#define CLI_OPTION_REGISTRY(to) \
    {"--registry", "URL,...", "the schema registry (schema.registry.url, or that of the brokers)", .text = (to)}
/* clang-format on */

struct registry_options {
    struct client *client; /* connected, and outlives the registry client. May be NULL if there is a URL */
    const char *urls;      /* "URL,..." or NULL */
    /* Optional. Returns a client setting, such as schema.registry.url or basic.auth.user.info, or NULL. */
    const char *(*find)(const void *user, const char *name);
    const void *user;
    int64_t timeout_ms;          /* of one request; 0: 10 s */
    const int32_t *first_broker; /* the id of the one whose registry is tried first; NULL: the client's seed */
};

/* Valid until the next request. */
struct registry_response {
    long status; /* of HTTP; 0: no registry has responded */
    struct slice body;
    json_t *json; /* NULL unless the status is 200 and the body is JSON; registry_reason() then says why */
};

struct registry_client;

/* Contacts nobody before the first request. */
struct registry_client *registry_client_create(const struct registry_options *options);
/* Takes NULL. */
void registry_client_destroy(struct registry_client *registry);
/* `path` begins with a slash, and `body` is JSON or null. Tries the next server while one cannot be reached. */
const struct registry_response *registry_request(struct registry_client *registry, const char *method, const char *path, struct slice body);
/* Why the last request has failed, as a sentence for a person. */
const char *registry_reason(const struct registry_client *registry);
/* The server that has responded to the last request, without a password. */
const char *registry_url(struct registry_client *registry);
/* Whether the last request has failed because there is neither a URL nor a broker with a registry. */
bool registry_is_absent(const struct registry_client *registry);
/* Whether the URL of the server that has responded names a context, to which all requests then apply. */
bool registry_names_context(const struct registry_client *registry);
/* False if there is no URL, and the cluster lacks the topic of its registry. A request would create that topic. */
bool registry_may_have_schemas(struct registry_client *registry);
/* Of the next requests. Returns the one before. */
int64_t registry_set_timeout(struct registry_client *registry, int64_t timeout_ms);
/* Percent-encodes a subject or a version for a path. */
const char *registry_escape(struct arena *arena, struct slice text);

#endif
