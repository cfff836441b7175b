/* Signature Version 4. libcurl can sign, too, but that of Debian 12 does not bring a query into the canonical form. */
#include "common/crypto/crypto.h"
#include "common/store/aws_internal.h"

#include <stdio.h>
#include <stdlib.h>

#define SIGNING_ALGORITHM "AWS4-HMAC-SHA256"

static const char *digest_in_hex(struct arena *arena, struct digest digest)
{
    char *text = arena_alloc(arena, 2 * digest.size + 1);
    for (size_t i = 0; i < digest.size; i++) (void)snprintf(text + 2 * i, sizeof "00", "%02x", digest.bytes[i]);
    return text;
}

static const char *sha256_in_hex(struct arena *arena, const char *text)
{
    return digest_in_hex(arena, crypto_hash(DIGEST_SHA256, slice_str(text)));
}

static int compare_header_names(const void *a, const void *b)
{
    return strcmp(((const struct aws_header *)a)->name, ((const struct aws_header *)b)->name);
}

/* The first part of `scope` and each further one sign the key for the next. The last key signs the text. */
static const char *sign_in_scope(struct arena *arena, const char *secret, const char *scope, const char *text)
{
    struct digest key = crypto_hmac(DIGEST_SHA256, arena_printf(arena, "AWS4%s", secret), slice_make(scope, strcspn(scope, "/")));
    for (const char *slash = strchr(scope, '/'); slash; slash = strchr(slash + 1, '/'))
        key = crypto_hmac(DIGEST_SHA256, digest_slice(&key), slice_make(slash + 1, strcspn(slash + 1, "/")));
    return digest_in_hex(arena, crypto_hmac(DIGEST_SHA256, digest_slice(&key), slice_str(text)));
}

/* A PUT's body is not hashed, which would cost more than all the rest. Its checksum is in a header, and so is signed. */
void aws_sign(struct aws_exchange *exchange, struct arena *arena, const struct aws_credentials *credentials, const char *region,
              const char *service)
{
    struct slice host = aws_url_host(exchange->url);
    const char *path = (const char *)host.p + host.n, *mark = path + strcspn(path, "?"), *names = "", *lines = "";
    const char *payload =
        strcmp(exchange->method, "PUT") == 0 ? "UNSIGNED-PAYLOAD" : sha256_in_hex(arena, exchange->form ? exchange->form : "");
    char stamp[32];
    struct tm parts;
    time_t now_s = time(NULL);
    (void)strftime(stamp, sizeof stamp, "%Y%m%dT%H%M%SZ", gmtime_r(&now_s, &parts));
    aws_add_header(exchange, "host", AWS_FORMAT(arena, "%.*s", SLICE_ARG(host)));
    aws_add_header(exchange, "x-amz-content-sha256", payload);
    aws_add_header(exchange, "x-amz-date", AWS_FORMAT(arena, "%s", stamp));
    if (credentials->token) aws_add_header(exchange, "x-amz-security-token", credentials->token);
    qsort(exchange->headers, exchange->header_count, sizeof *exchange->headers, compare_header_names);
    for (size_t i = 0; i < exchange->header_count; i++) {
        names = AWS_FORMAT(arena, "%s%s%s", names, i ? ";" : "", exchange->headers[i].name);
        lines = AWS_FORMAT(arena, "%s%s:%s\n", lines, exchange->headers[i].name, exchange->headers[i].value);
    }
    const char *canonical = AWS_FORMAT(arena, "%s\n%.*s\n%s\n%s\n%s\n%s", exchange->method, (int)(mark - path), path, *mark ? mark + 1 : "",
                                       lines, names, payload);
    const char *scope = AWS_FORMAT(arena, "%.8s/%s/%s/aws4_request", stamp, region, service);
    const char *text = AWS_FORMAT(arena, SIGNING_ALGORITHM "\n%s\n%s\n%s", stamp, scope, sha256_in_hex(arena, canonical));
    aws_add_header(exchange, "authorization",
                   AWS_FORMAT(arena, SIGNING_ALGORITHM " Credential=%s/%s, SignedHeaders=%s, Signature=%s", credentials->key_id, scope,
                              names, sign_in_scope(arena, credentials->secret, scope, text)));
}
