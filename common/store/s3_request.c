/* A request to S3, and what to tell an operator if it is refused. */
#include "common/array.h"
#include "common/crypto/crypto.h"
#include "common/store/aws_internal.h"
#include "common/str.h"

#include <inttypes.h>

#define SKEW_MAX_S 900 /* S3's */

#define USE_VIRTUAL_HOST "Set remote.log.storage.s3.addressing.style=virtual (for a restore: addressing_style in the AWS profile). "
#define CHECK_ACCOUNT    "The account or the bucket is disabled: ask the store's provider. "
#define CHECK_KMS_KEY    "Check remote.log.storage.s3.kms.key.id, and that the credentials may use that key. "

static const struct {
    const char *code_prefix, *advice;
} S3_ADVICE[] = {
    {"NoSuchBucket", "Create the bucket, or correct the store's URL. "},
    {"SecondLevelDomainForbidden", USE_VIRTUAL_HOST},
    {"PathStyleDomainForbidden", USE_VIRTUAL_HOST},
    {"VirtualHostDomainRequired", USE_VIRTUAL_HOST},
    {"InvalidObjectState", "The object is archived: restore it, and remove the bucket's rule that archives. "},
    {"AllAccessDisabled", CHECK_ACCOUNT},
    {"AccountProblem", CHECK_ACCOUNT},
    {"InvalidStorageClass", "Set remote.log.storage.s3.storage.class to a class that this store has. "},
    {"KMS.", CHECK_KMS_KEY},
    {"kms:", CHECK_KMS_KEY},
};

static bool is_about_credentials(const char *code)
{
    static const char *const CODES[] = {"InvalidAccessKeyId", "SignatureDoesNotMatch", "ExpiredToken", "InvalidToken",
                                        "TokenRefreshRequired"};
    for (size_t i = 0; i < ARRAY_COUNT(CODES); i++)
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
    static const char *const RIGHTS[] = {[STORE_PUT] =
                                             "s3:PutObject, or the bucket's policy wants another remote.log.storage.s3.encryption",
                                         [STORE_GET] = "s3:GetObject and s3:ListBucket",
                                         [STORE_DELETE] = "s3:DeleteObject",
                                         [STORE_LIST] = "s3:ListBucket"};
    const struct aws_exchange *exchange = &request->exchange;
    struct arena *arena = &request->arena;
    const char *region =
        *exchange->bucket_region ? exchange->bucket_region : aws_xml_text(arena, writer_slice(&exchange->answer), "Region");
    int64_t ahead_s = exchange->date_s < 0 ? 0 : time(NULL) - exchange->date_s;
    for (size_t i = 0; i < ARRAY_COUNT(S3_ADVICE); i++)
        if (str_begins_with(slice_str(request->code), S3_ADVICE[i].code_prefix)) return S3_ADVICE[i].advice;
    if (exchange->status >= 500) return "";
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
    if (request->key || !*path)
        path = AWS_FORMAT(&request->arena, "%s/%s", path, request->key ? aws_encode_path(&request->arena, request->key) : "");
    exchange->url = AWS_FORMAT(&request->arena, "%s%s%s%s", place->origin, path, *request->query ? "?" : "", request->query);
    aws_sign(exchange, &request->arena, &credentials, place->region, "s3");
    err = aws_perform(exchange, &request->arena, request->session);
    return err || aws_is_success(exchange) ? err : fail_s3_request(request, &credentials);
}
