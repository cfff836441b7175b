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

static const char *signing_stamp(struct arena *arena, time_t now_s)
{
    char stamp[32];
    struct tm parts;
    (void)strftime(stamp, sizeof stamp, "%Y%m%dT%H%M%SZ", gmtime_r(&now_s, &parts));
    return AWS_FORMAT(arena, "%s", stamp);
}

static const char *signing_scope(struct arena *arena, const char *stamp, const char *region, const char *service)
{
    return AWS_FORMAT(arena, "%.8s/%s/%s/aws4_request", stamp, region, service);
}

static const char *sign_canonical_request(struct arena *arena, const char *secret, const char *stamp, const char *scope,
                                          const char *canonical)
{
    return sign_in_scope(arena, secret, scope,
                         AWS_FORMAT(arena, SIGNING_ALGORITHM "\n%s\n%s\n%s", stamp, scope, sha256_in_hex(arena, canonical)));
}

/* A PUT's body is not hashed, which would cost more than all the rest. Its checksum is in a header, and so is signed. */
void aws_sign(struct aws_exchange *exchange, struct arena *arena, const struct aws_credentials *credentials, const char *region,
              const char *service)
{
    struct slice host = aws_url_host(exchange->url);
    const char *path = (const char *)host.p + host.n, *mark = path + strcspn(path, "?"), *names = "", *lines = "";
    const char *payload =
        strcmp(exchange->method, "PUT") == 0 ? "UNSIGNED-PAYLOAD" : sha256_in_hex(arena, exchange->form ? exchange->form : "");
    const char *stamp = signing_stamp(arena, time(NULL)), *scope = signing_scope(arena, stamp, region, service);
    aws_add_header(exchange, "host", AWS_FORMAT(arena, "%.*s", SLICE_ARG(host)));
    aws_add_header(exchange, "x-amz-content-sha256", payload);
    aws_add_header(exchange, "x-amz-date", stamp);
    if (credentials->token) aws_add_header(exchange, "x-amz-security-token", credentials->token);
    qsort(exchange->headers, exchange->header_count, sizeof *exchange->headers, compare_header_names);
    for (size_t i = 0; i < exchange->header_count; i++) {
        names = AWS_FORMAT(arena, "%s%s%s", names, i ? ";" : "", exchange->headers[i].name);
        lines = AWS_FORMAT(arena, "%s%s:%s\n", lines, exchange->headers[i].name, exchange->headers[i].value);
    }
    const char *signed_path = AWS_FORMAT(arena, "%.*s", (int)(mark - path), path);
    /* All services but S3 sign a path that is encoded twice. */
    if (strcmp(service, "s3") != 0) signed_path = aws_encode_path(arena, signed_path);
    const char *canonical =
        AWS_FORMAT(arena, "%s\n%s\n%s\n%s\n%s\n%s", exchange->method, signed_path, *mark ? mark + 1 : "", lines, names, payload);
    aws_add_header(exchange, "authorization",
                   AWS_FORMAT(arena, SIGNING_ALGORITHM " Credential=%s/%s, SignedHeaders=%s, Signature=%s", credentials->key_id, scope,
                              names, sign_canonical_request(arena, credentials->secret, stamp, scope, canonical)));
}

/* The URL has its fields in the order of Amazon's signer for Python. Only the text that is signed must have them sorted. */
const char *aws_presign(const struct aws_presigning *request, struct arena *arena, const struct aws_credentials *credentials)
{
    const char *stamp = signing_stamp(arena, (time_t)request->now_s),
               *scope = signing_scope(arena, stamp, request->region, request->service);
    const char *first =
        AWS_FORMAT(arena, "%s&X-Amz-Algorithm=" SIGNING_ALGORITHM "&X-Amz-Credential=%s&X-Amz-Date=%s&X-Amz-Expires=%lld", request->query,
                   aws_encode(arena, AWS_FORMAT(arena, "%s/%s", credentials->key_id, scope)), stamp, (long long)request->lifetime_s);
    const char *token = credentials->token ? AWS_FORMAT(arena, "&X-Amz-Security-Token=%s", aws_encode(arena, credentials->token)) : "";
    const char *canonical = AWS_FORMAT(arena, "GET\n/\n%s%s&X-Amz-SignedHeaders=host\nhost:%s\n\nhost\n%s", first, token, request->host,
                                       sha256_in_hex(arena, ""));
    return AWS_FORMAT(arena, "https://%s/?%s&X-Amz-SignedHeaders=host%s&X-Amz-Signature=%s", request->host, first, token,
                      sign_canonical_request(arena, credentials->secret, stamp, scope, canonical));
}
