#include "common/store/msk_token.h"

#include "common/base64.h"
#include "common/checked.h"
#include "common/crypto/crypto.h"
#include "common/store/aws_internal.h"
#include "common/store/curl_library.h"
#include "common/str.h"

#define TOKEN_LIFETIME_S     900
#define TOKEN_LIFETIME_S_MIN 10 /* credentials that look expired are tried all the same, because our clock may be wrong */
#define REGION_BYTES_MAX     63

/* As in b-1.NAME.ID.c2.kafka.eu-west-1.amazonaws.com, or boot-ID.c1.kafka-serverless.eu-west-1.amazonaws.com. */
const char *msk_region_of_host(struct arena *arena, const char *host)
{
    struct slice service = SLICE_NULL, region = SLICE_NULL;
    for (struct slice rest = slice_str(host), label; str_split(&rest, '.', &label); service = region, region = label)
        if (slice_equal_str(label, "amazonaws") && str_begins_with(service, "kafka")) return arena_text(arena, region);
    return NULL;
}

/* Amazon's signers use this host for each region, also for those of China. Nobody connects to it. */
const char *msk_token_sign(struct arena *arena, const struct aws_credentials *credentials, const char *region, int64_t now_s,
                           const char *user_agent)
{
    struct aws_presigning request = {.host = AWS_FORMAT(arena, "kafka.%s.amazonaws.com", region),
                                     .query = "Action=kafka-cluster%3AConnect",
                                     .region = region,
                                     .service = "kafka-cluster",
                                     .now_s = now_s,
                                     .lifetime_s = TOKEN_LIFETIME_S};
    struct slice url = arena_printf(arena, "%s&User-Agent=%s", aws_presign(&request, arena, credentials), aws_encode(arena, user_agent));
    return arena_text(arena, base64_encode(arena, BASE64_URL, url));
}

static const char *find_msk_region(struct arena *arena, const struct msk_login *login)
{
    const char *region = login->region ? login->region : msk_region_of_host(arena, login->host);
    if (region) return region;
    struct aws_profile profile = aws_profile_read(arena, login->profile);
    region = aws_region_of_settings(arena, &profile, NULL);
    return region ? region : login->sts_region;
}

static bool is_region_name(const char *text) { return *text && strlen(text) <= REGION_BYTES_MAX && aws_has_only(slice_str(text), "-"); }

static enum err find_msk_credentials(struct aws_search *search, const struct msk_login *login)
{
    enum err err = ERR_OK;
    if (login->profile) return aws_search_profile(search, login->profile);
    search->found = (struct aws_credentials){.key_id = login->key_id, .secret = login->secret, .token = login->session_token};
    if (!login->key_id && !login->secret) err = aws_search_credentials(search);
    if (!err && !aws_are_usable(&search->found))
        return store_fail(search->reason, ERR_LOGIN, "awsRoleAccessKeyId and awsRoleSecretAccessKey must both be one line of text");
    return err || !login->role ? err : aws_assume_role(search, login->role, login->session_name, login->external_id);
}

static const char *make_msk_token(const struct msk_login *login, struct arena *arena, const char **token, int64_t *lifetime_s)
{
    char reason[STORE_REASON_MAX] = "";
    const char *region = find_msk_region(arena, login);
    if (!region) return "MSK's login needs a region, and the broker's name has none: add awsRegion to sasl.jaas.config, or set AWS_REGION";
    struct aws_search search = {
        .arena = arena, .region = login->sts_region ? login->sts_region : region, .reason = reason, .source = -1, .is_for_msk = true};
    if (!is_region_name(region) || !is_region_name(search.region)) return "the region for MSK's login is not a name such as eu-west-1";
    if (!crypto_load()) return CRYPTO_MISSING;
    if (find_msk_credentials(&search, login)) return AWS_FORMAT(arena, "%s", reason);
    int64_t now_s = time(NULL), left_s = search.found.expiry_s ? search.found.expiry_s - now_s : TOKEN_LIFETIME_S;
    *token = msk_token_sign(arena, &search.found, region, now_s, CURL_USER_AGENT);
    *lifetime_s = max_i64(min_i64(left_s, TOKEN_LIFETIME_S), TOKEN_LIFETIME_S_MIN);
    return NULL;
}

const char *msk_token_fetch(const struct msk_login *login, struct arena *arena, const char **token, int64_t *lifetime_s)
{
    LOCAL_ARENA(scratch, AWS_ARENA_BYTES);
    const char *wrong = make_msk_token(login, &scratch, token, lifetime_s);
    if (wrong)
        wrong = arena_text(arena, slice_str(wrong));
    else
        *token = arena_text(arena, slice_str(*token));
    return wrong;
}
