#include "proto/auth/scram.h"

#include "common/assert.h"
#include "common/base64.h"
#include "common/str.h"

#include <stdio.h>

#define SALT_CHARACTERS 26

struct scram_keys scram_derive_keys(enum scram_mechanism mechanism, struct slice salted_password)
{
    enum digest_type type = scram_digest(mechanism);
    struct scram_keys keys = {.client = crypto_hmac(type, salted_password, SLICE_LITERAL("Client Key")),
                              .server = crypto_hmac(type, salted_password, SLICE_LITERAL("Server Key"))};
    keys.stored = crypto_hash(type, digest_slice(&keys.client));
    return keys;
}

struct slice scram_salt(const uint8_t random[static SCRAM_RANDOM_BYTES], struct arena *arena)
{
    struct digest bits = crypto_hash(DIGEST_SHA512, slice_make(random, SCRAM_RANDOM_BYTES));
    char *salt = arena_alloc(arena, SALT_CHARACTERS + 1);
    for (size_t i = 0; i < SALT_CHARACTERS; i++)
        salt[i] = "0123456789abcdefghijklmnopqrstuvwxyz"[(bits.bytes[2 * i] << 8 | bits.bytes[2 * i + 1]) % 36];
    return slice_make(salt, SALT_CHARACTERS);
}

struct digest scram_mask(enum scram_mechanism mechanism, struct slice stored_key, struct slice conversation, struct slice bytes)
{
    struct digest masked = crypto_hmac(scram_digest(mechanism), stored_key, conversation);
    ASSERT(bytes.n == masked.size);
    for (size_t i = 0; i < bytes.n; i++) masked.bytes[i] ^= bytes.p[i];
    return masked;
}

struct slice scram_take_attribute(struct slice *rest, char name)
{
    struct slice attribute;
    if (rest->n < 2 || rest->p[0] != (uint8_t)name || rest->p[1] != '=' || !str_split(rest, ',', &attribute)) return SLICE_NULL;
    return slice_make(attribute.p + 2, attribute.n - 2);
}

/* ---- users as text ---- */

/* Cuts off what stands before one of `ends`, which stays. Between quotes the ends count as text. */
static struct slice take_user_text(struct slice *rest, const char *ends)
{
    size_t size = 0;
    for (bool is_quoted = false; size < rest->n && (is_quoted || !strchr(ends, rest->p[size])); size++) is_quoted ^= rest->p[size] == '"';
    struct slice text = str_trim(slice_make(rest->p, size));
    *rest = slice_make(rest->p + size, rest->n - size);
    return text.n >= 2 && text.p[0] == '"' && text.p[text.n - 1] == '"' ? slice_make(text.p + 1, text.n - 2) : text;
}

static bool take_user_mark(struct slice *rest, char mark)
{
    *rest = str_trim(*rest);
    if (rest->n == 0 || rest->p[0] != (uint8_t)mark) return false;
    *rest = slice_make(rest->p + 1, rest->n - 1);
    return true;
}

static const char *set_user_field(struct scram_user *user, struct slice name, struct slice value, struct arena *arena)
{
    int64_t number = 0;
    if (slice_equal_str(name, "name")) {
        user->name = value;
    } else if (slice_equal_str(name, "password")) {
        user->password = value;
    } else if (slice_equal_str(name, "iterations")) {
        if (!str_parse_i64(value, &number) || number < SCRAM_ITERATIONS_MIN || number > SCRAM_ITERATIONS_MAX)
            return "iterations must be from 4096 to 16384";
        user->iterations = (int32_t)number;
    } else if (slice_equal_str(name, "salt") || slice_equal_str(name, "saltedpassword")) {
        struct slice *bytes = slice_equal_str(name, "salt") ? &user->salt : &user->salted_password;
        *bytes = base64_decode(arena, BASE64_PADDED, value);
        if (bytes->n == 0) return "salt and saltedpassword must be base64";
    } else {
        return "its fields are name, password, iterations, salt and saltedpassword; put quotes around a value with a comma";
    }
    return NULL;
}

const char *scram_take_user(struct slice *rest, struct arena *arena, struct scram_user *user)
{
    static const char form[] = "write SCRAM-SHA-256=[name=NAME,password=PASSWORD], or the same with SCRAM-SHA-512";
    struct slice mechanism = take_user_text(rest, "=");
    *user = (struct scram_user){.mechanism = slice_equal_str(mechanism, scram_name(SCRAM_SHA_256)) ? SCRAM_SHA_256 : SCRAM_SHA_512,
                                .iterations = SCRAM_ITERATIONS_MIN};
    if (!slice_equal_str(mechanism, scram_name(user->mechanism)) || !take_user_mark(rest, '=') || !take_user_mark(rest, '[')) return form;
    do {
        struct slice name = take_user_text(rest, "=,]");
        const char *wrong = take_user_mark(rest, '=') ? set_user_field(user, name, take_user_text(rest, ",]"), arena) : form;
        if (wrong) return wrong;
    } while (take_user_mark(rest, ','));
    if (!take_user_mark(rest, ']')) return form;
    if (!take_user_mark(rest, ',')) (void)take_user_mark(rest, ';');
    *rest = str_trim(*rest);
    if (user->name.n == 0) return "it has no name";
    if (user->salted_password.n > 0) return user->salt.n > 0 ? NULL : "saltedpassword needs its salt";
    return user->password.n > 0 ? NULL : "it has no password";
}

void scram_salt_user(struct scram_user *user, const uint8_t random[static SCRAM_RANDOM_BYTES], struct arena *arena)
{
    if (user->salt.n == 0) user->salt = scram_salt(random, arena);
    if (user->salted_password.n > 0) return;
    struct digest salted = crypto_pbkdf2(scram_digest(user->mechanism), user->password, user->salt, user->iterations);
    user->salted_password = arena_copy(arena, digest_slice(&salted));
}

#define USER_NAME_BYTES_MAX 1024
bool scram_is_storable_name(struct slice name) { return name.n > 0 && name.n <= USER_NAME_BYTES_MAX && !memchr(name.p, 0, name.n); }

bool scram_check_initial(struct slice list, char reason[static SETTING_REASON_MAX])
{
    const char *wrong = list.n > 0 && !crypto_load() ? CRYPTO_MISSING : NULL;
    struct scram_user user;
    int count = 0;
    LOCAL_ARENA(arena, SIZE_MAX);
    for (; !wrong && list.n > 0; count++) {
        wrong = scram_take_user(&list, &arena, &user);
        if (!wrong && !scram_is_storable_name(user.name)) wrong = "it has no name";
    }
    if (wrong) (void)snprintf(reason, SETTING_REASON_MAX, "user %d: %s", count, wrong);
    return !wrong;
}
