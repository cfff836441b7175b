/* A request to S3: its signature (Signature Version 4), and what to tell an operator if it is refused.
 *
 * libcurl can sign, too, but that of Debian 12 does not bring a query into the canonical form. */
#include "common/crypto/crypto.h"
#include "common/io/aws_internal.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define SIGNING_ALGORITHM "AWS4-HMAC-SHA256"
#define SKEW_MAX_S        900 /* S3's */

/* ---- the signature ------------------------------------------------------------------------------------------------- */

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
static void sign_s3_request(struct s3_request *request, const char *path, const struct aws_credentials *credentials)
{
    struct aws_exchange *exchange = &request->exchange;
    struct arena *arena = &request->arena;
    const char *payload = strcmp(exchange->method, "PUT") == 0 ? "UNSIGNED-PAYLOAD" : sha256_in_hex(arena, ""), *names = "", *lines = "";
    char stamp[32];
    struct tm parts;
    time_t now_s = time(NULL);
    (void)strftime(stamp, sizeof stamp, "%Y%m%dT%H%M%SZ", gmtime_r(&now_s, &parts));
    aws_add_header(exchange, "host", request->place->host);
    aws_add_header(exchange, "x-amz-content-sha256", payload);
    aws_add_header(exchange, "x-amz-date", AWS_FORMAT(arena, "%s", stamp));
    if (credentials->token) aws_add_header(exchange, "x-amz-security-token", credentials->token);
    qsort(exchange->headers, exchange->header_count, sizeof *exchange->headers, compare_header_names);
    for (size_t i = 0; i < exchange->header_count; i++) {
        names = AWS_FORMAT(arena, "%s%s%s", names, i ? ";" : "", exchange->headers[i].name);
        lines = AWS_FORMAT(arena, "%s%s:%s\n", lines, exchange->headers[i].name, exchange->headers[i].value);
    }
    const char *canonical = AWS_FORMAT(arena, "%s\n%s\n%s\n%s\n%s\n%s", exchange->method, path, request->query, lines, names, payload);
    const char *scope = AWS_FORMAT(arena, "%.8s/%s/s3/aws4_request", stamp, request->place->region);
    const char *text = AWS_FORMAT(arena, SIGNING_ALGORITHM "\n%s\n%s\n%s", stamp, scope, sha256_in_hex(arena, canonical));
    aws_add_header(exchange, "authorization",
                   AWS_FORMAT(arena, SIGNING_ALGORITHM " Credential=%s/%s, SignedHeaders=%s, Signature=%s", credentials->key_id, scope,
                              names, sign_in_scope(arena, credentials->secret, scope, text)));
}

/* ---- refusals ------------------------------------------------------------------------------------------------------ */

static bool is_about_credentials(const char *code)
{
    static const char *const CODES[] = {"InvalidAccessKeyId", "SignatureDoesNotMatch", "ExpiredToken", "InvalidToken",
                                        "TokenRefreshRequired"};
    for (size_t i = 0; i < sizeof CODES / sizeof *CODES; i++)
        if (strcmp(code, CODES[i]) == 0) return true;
    return false;
}

static enum err err_of_s3_status(long status)
{
    if (status == 401 || status == 403) return ERR_DENIED;
    if (status == 429 || status == 503) return ERR_AGAIN;
    return status == 507 ? ERR_NO_SPACE : ERR_IO;
}

/* Empty if there is nothing to do but to try again. */
static const char *advise_on_refusal(struct s3_request *request, const char *from)
{
    static const char *const RIGHTS[] = {[STORE_PUT] = "s3:PutObject",
                                         [STORE_GET] = "s3:GetObject and s3:ListBucket",
                                         [STORE_DELETE] = "s3:DeleteObject",
                                         [STORE_LIST] = "s3:ListBucket"};
    const struct aws_exchange *exchange = &request->exchange;
    struct arena *arena = &request->arena;
    const char *region =
        *exchange->bucket_region ? exchange->bucket_region : aws_xml_text(arena, writer_slice(&exchange->answer), "Region");
    int64_t ahead_s = exchange->date_s < 0 ? 0 : time(NULL) - exchange->date_s;
    if (exchange->status >= 500) return "";
    if (strcmp(request->code, "NoSuchBucket") == 0) return "Create the bucket, or correct the store's URL. ";
    if (*region && strcmp(region, request->place->region) != 0)
        return AWS_FORMAT(arena, "Set the region to %.32s, not %s (remote.log.storage.s3.region or AWS_REGION). ", region,
                          request->place->region);
    if (strcmp(request->code, "RequestTimeTooSkewed") == 0 || (exchange->status == 403 && imaxabs(ahead_s) > SKEW_MAX_S))
        return AWS_FORMAT(arena, "Set this machine's clock, which is %jd s %s the store's. ", imaxabs(ahead_s),
                          ahead_s < 0 ? "behind" : "ahead of");
    if (is_about_credentials(request->code)) return AWS_FORMAT(arena, "Check the credentials from %s. ", from);
    if (exchange->status == 403 && (!*request->code || strcmp(request->code, "AccessDenied") == 0))
        return AWS_FORMAT(arena, "The credentials from %s need %s. ", from, RIGHTS[exchange->task->call.verb]);
    return exchange->status < 400 || !*request->code ? "Check the endpoint and the region. " : "";
}

/* The advice comes first, because a long reason loses its end. */
static enum err fail_s3_request(struct s3_request *request, const struct aws_credentials *credentials)
{
    const struct aws_exchange *exchange = &request->exchange;
    struct slice document = writer_slice(&exchange->answer);
    request->code = aws_xml_text(&request->arena, document, "Code");
    if (is_about_credentials(request->code)) aws_keyring_doubt(request->keyring);
    return store_fail(exchange->reason, err_of_s3_status(exchange->status), "%s%s answers %ld %s (%s s3://%s/%s%s)",
                      advise_on_refusal(request, credentials->from), request->place->host, exchange->status,
                      aws_error_words(&request->arena, document, credentials->secret, credentials->token),
                      request->key ? exchange->method : "LIST", request->place->bucket, request->place->prefix, exchange->task->call.key);
}

enum err s3_send(struct s3_request *request)
{
    struct aws_exchange *exchange = &request->exchange;
    const struct s3_place *place = request->place;
    struct aws_credentials credentials;
    if (!crypto_load()) return store_fail(exchange->reason, ERR_IO, CRYPTO_MISSING);
    enum err err = aws_keyring_get(request->keyring, &request->arena, &credentials, exchange->reason);
    if (err) return err;
    const char *path = place->bucket_path;
    if (request->key || !*path) path = AWS_FORMAT(&request->arena, "%s/%s", path, request->key ? request->key : "");
    exchange->url = AWS_FORMAT(&request->arena, "%s%s%s%s", place->origin, path, *request->query ? "?" : "", request->query);
    sign_s3_request(request, path, &credentials);
    err = aws_perform(exchange, &request->arena, request->session);
    return err || aws_is_success(exchange) ? err : fail_s3_request(request, &credentials);
}
