#include "broker/http/catalog_token.h"

#include "common/base64.h"
#include "common/config/listener_settings.h"
#include "common/mutant.h"
#include "common/reader.h"
#include "common/writer.h"

/* The signature also covers the settings on which the login has relied, because a restart may change them. */
static struct digest sign_catalog_claims(const struct site_node *node, const struct console_user *user, struct slice claims,
                                         struct arena *arena)
{
    const char *listener = user->listener->name;
    const char *password = user->mechanism == SASL_PLAIN ? node_security_plain_password(node->config, listener, user->name, arena) : NULL;
    struct slice mechanisms = config_of_listener(node->config, listener, NULL, CONFIG_SASL_ENABLED_MECHANISMS)->text;
    struct slice terms = arena_printf(arena, "catalog\n%s\n%.*s\n%d\n%s", listener, SLICE_ARG(mechanisms), user->relies_on_certificate,
                                      password ? password : "");
    struct digest key = crypto_hmac(DIGEST_SHA256, digest_slice(&node->login_key->secret), terms);
    return crypto_hmac(DIGEST_SHA256, digest_slice(&key), claims);
}

struct slice catalog_token_write(const struct site_node *node, const struct console_user *user, int64_t now_s, struct arena *arena)
{
    LOCAL_WRITER(w, 0);
    writer_i64(&w, now_s + CATALOG_TOKEN_LIFETIME_S);
    writer_u8(&w, (uint8_t)user->mechanism);
    writer_u8(&w, (uint8_t)user->account.size);
    writer_bytes(&w, digest_slice(&user->account));
    writer_u32(&w, (uint32_t)strlen(user->name));
    writer_bytes(&w, slice_str(user->name));
    struct digest signature = sign_catalog_claims(node, user, writer_slice(&w), arena);
    writer_bytes(&w, digest_slice(&signature));
    return base64_encode(arena, BASE64_URL, writer_slice(&w));
}

static bool read_catalog_claims(const struct site_node *node, struct slice bytes, int64_t now_s, struct console_user *user,
                                struct arena *arena)
{
    struct reader r = reader_make(bytes);
    int64_t expiry_s = reader_i64(&r);
    uint8_t mechanism = reader_u8(&r);
    struct slice account = reader_bytes(&r, reader_u8(&r));
    struct slice name = reader_bytes(&r, reader_u32(&r));
    struct slice signature = reader_bytes(&r, digest_size(DIGEST_SHA256));
    if (expiry_s <= now_s && !MUTANT("http_catalog_token_never_ends")) return false;
    if (!reader_done(&r) || mechanism >= SASL_MECHANISM_COUNT || account.n > DIGEST_BYTES_MAX || name.n > PAGE_USER_MAX) return false;
    user->mechanism = (enum sasl_mechanism)mechanism;
    user->account.size = account.n;
    if (account.n > 0) memcpy(user->account.bytes, account.p, account.n);
    if (name.n > 0) memcpy(user->name, name.p, name.n);
    struct digest expected = sign_catalog_claims(node, user, slice_make(bytes.p, bytes.n - signature.n), arena);
    return secret_equal(digest_slice(&expected), signature) || MUTANT("http_catalog_token_is_unsigned");
}

bool catalog_token_read(const struct site_node *node, const struct console_door *door, struct slice token, int64_t now_s,
                        struct console_user *user)
{
    if (!door->listener || token.n == 0) return false;
    *user = (struct console_user){
        .listener = door->listener, .method = CONSOLE_PASSWORD, .relies_on_certificate = door->checks_certificate, .is_of_catalog = true};
    LOCAL_ARENA(arena, SIZE_MAX);
    return read_catalog_claims(node, base64_decode(&arena, BASE64_URL, token), now_s, user, &arena);
}
