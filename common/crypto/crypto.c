#include "common/crypto/crypto.h"

#include "common/assert.h"
#include "common/library.h"
#include "common/mem.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>

#define RSA_BYTES_MIN        256  /* 2048 bits (RFC 7518, 3.3) */
#define RSA_BYTES_MAX        1024 /* a longer key would let strangers keep the loop busy */
#define RSA_EXPONENT_MAX     8    /* bytes; the same */
#define COORDINATE_BYTES_MAX 66   /* of P-521 */
#define ECDSA_DER_BYTES_MAX  (2 * COORDINATE_BYTES_MAX + 16)

/* clang-format off */
#define CRYPTO_FUNCTIONS(F) \
    F(BN_bin2bn) F(BN_free) F(CRYPTO_memcmp) F(ECDSA_SIG_free) F(ECDSA_SIG_new) F(ECDSA_SIG_set0) F(ERR_clear_error) F(EVP_Digest) \
    F(EVP_DigestFinal_ex) F(EVP_DigestInit_ex) F(EVP_DigestUpdate) \
    F(EVP_DigestVerify) F(EVP_DigestVerifyInit) F(EVP_MD_CTX_free) F(EVP_MD_CTX_new) F(EVP_PKEY_CTX_free) F(EVP_PKEY_CTX_new_from_name) \
    F(EVP_PKEY_CTX_set_rsa_padding) F(EVP_PKEY_CTX_set_rsa_pss_saltlen) F(EVP_PKEY_free) F(EVP_PKEY_fromdata) F(EVP_PKEY_fromdata_init) \
    F(EVP_md5) F(EVP_sha1) F(EVP_sha256) F(EVP_sha384) F(EVP_sha512) F(HMAC) F(OPENSSL_init_crypto) \
    F(OSSL_PARAM_BLD_free) F(OSSL_PARAM_BLD_new) F(OSSL_PARAM_BLD_push_BN) \
    F(OSSL_PARAM_BLD_push_octet_string) F(OSSL_PARAM_BLD_push_utf8_string) F(OSSL_PARAM_BLD_to_param) F(OSSL_PARAM_free) \
    F(PKCS5_PBKDF2_HMAC) F(i2d_ECDSA_SIG)
/* clang-format on */
struct libcrypto {
    CRYPTO_FUNCTIONS(LIBRARY_POINTER)
};
LIBRARY_DEFINE(static, load_libcrypto, struct libcrypto, "libcrypto.so." OPENSSL_MSTR(OPENSSL_SHLIB_VERSION), CRYPTO_FUNCTIONS)

/* By default OpenSSL frees its state at exit, when the threads of an object store may still be using it. */
bool crypto_load(void)
{
    const struct libcrypto *lib = load_libcrypto();
    return lib && lib->OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL) == 1;
}

static const struct libcrypto *libcrypto(void)
{
    const struct libcrypto *lib = load_libcrypto();
    ASSERT(lib != NULL);
    return lib;
}

/* ---- hashes ---- */

static const EVP_MD *digest_method(enum digest_type type)
{
    const struct libcrypto *lib = libcrypto();
    return type == DIGEST_SHA256 ? lib->EVP_sha256() : type == DIGEST_SHA384 ? lib->EVP_sha384() : lib->EVP_sha512();
}

/* OpenSSL takes NULL for "the key of the last call". */
static const uint8_t *bytes_or_empty(struct slice bytes) { return bytes.p ? bytes.p : (const uint8_t *)""; }

struct digest crypto_hash(enum digest_type type, struct slice bytes)
{
    struct digest digest = {.size = digest_size(type)};
    int is_done = libcrypto()->EVP_Digest(bytes.p, bytes.n, digest.bytes, NULL, digest_method(type), NULL);
    ASSERT(is_done);
    return digest;
}

static struct digest hash_if_allowed(const EVP_MD *method, struct slice bytes)
{
    struct digest digest = {0};
    unsigned size = 0;
    if (libcrypto()->EVP_Digest(bytes.p, bytes.n, digest.bytes, &size, method, NULL)) digest.size = size;
    libcrypto()->ERR_clear_error();
    return digest;
}

struct digest crypto_sha1(struct slice bytes) { return hash_if_allowed(libcrypto()->EVP_sha1(), bytes); }
struct digest crypto_md5(struct slice bytes) { return hash_if_allowed(libcrypto()->EVP_md5(), bytes); }

struct digest crypto_md5_of_pieces(struct slice (*next)(void *context), void *context)
{
    const struct libcrypto *lib = libcrypto();
    struct digest digest = {0};
    unsigned size = 0;
    EVP_MD_CTX *state = lib->EVP_MD_CTX_new();
    bool ok = state && lib->EVP_DigestInit_ex(state, lib->EVP_md5(), NULL);
    for (struct slice piece; ok && (piece = next(context)).n > 0;) ok = lib->EVP_DigestUpdate(state, piece.p, piece.n);
    if (ok && lib->EVP_DigestFinal_ex(state, digest.bytes, &size)) digest.size = size;
    lib->EVP_MD_CTX_free(state);
    lib->ERR_clear_error();
    return digest;
}

struct digest crypto_hmac(enum digest_type type, struct slice key, struct slice bytes)
{
    struct digest digest = {.size = digest_size(type)};
    const uint8_t *done = libcrypto()->HMAC(digest_method(type), bytes_or_empty(key), (int)key.n, bytes.p, bytes.n, digest.bytes, NULL);
    ASSERT(done != NULL);
    return digest;
}

struct digest crypto_pbkdf2(enum digest_type type, struct slice password, struct slice salt, int32_t iterations)
{
    struct digest digest = {.size = digest_size(type)};
    int is_done = libcrypto()->PKCS5_PBKDF2_HMAC((const char *)bytes_or_empty(password), (int)password.n, bytes_or_empty(salt), (int)salt.n,
                                                 iterations, digest_method(type), (int)digest.size, digest.bytes);
    ASSERT(is_done);
    return digest;
}

bool secret_equal(struct slice a, struct slice b) { return a.n == b.n && libcrypto()->CRYPTO_memcmp(a.p, b.p, a.n) == 0; }

/* ---- signatures ---- */

struct public_key {
    EVP_PKEY *key;
    size_t coordinate_bytes; /* 0: RSA */
};

/* Frees `builder`. */
static struct public_key *build_public_key(const char *algorithm, OSSL_PARAM_BLD *builder, size_t coordinate_bytes)
{
    const struct libcrypto *lib = libcrypto();
    OSSL_PARAM *parameters = lib->OSSL_PARAM_BLD_to_param(builder);
    EVP_PKEY_CTX *context = lib->EVP_PKEY_CTX_new_from_name(NULL, algorithm, NULL);
    EVP_PKEY *built = NULL;
    if (parameters && context && lib->EVP_PKEY_fromdata_init(context) == 1)
        (void)lib->EVP_PKEY_fromdata(context, &built, EVP_PKEY_PUBLIC_KEY, parameters);
    lib->EVP_PKEY_CTX_free(context);
    lib->OSSL_PARAM_free(parameters);
    lib->OSSL_PARAM_BLD_free(builder);
    lib->ERR_clear_error();
    if (!built) return NULL;
    struct public_key *key = mem_alloc(sizeof *key);
    *key = (struct public_key){built, coordinate_bytes};
    return key;
}

struct public_key *public_key_of_rsa(struct slice modulus, struct slice exponent)
{
    const struct libcrypto *lib = libcrypto();
    while (modulus.n > 0 && modulus.p[0] == 0) modulus = slice_make(modulus.p + 1, modulus.n - 1);
    if (modulus.n < RSA_BYTES_MIN || modulus.n > RSA_BYTES_MAX || exponent.n == 0 || exponent.n > RSA_EXPONENT_MAX) return NULL;
    OSSL_PARAM_BLD *builder = lib->OSSL_PARAM_BLD_new();
    BIGNUM *n = lib->BN_bin2bn(modulus.p, (int)modulus.n, NULL), *e = lib->BN_bin2bn(exponent.p, (int)exponent.n, NULL);
    ASSERT(builder && n && e);
    (void)lib->OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_N, n);
    (void)lib->OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_E, e);
    struct public_key *key = build_public_key("RSA", builder, 0);
    lib->BN_free(n);
    lib->BN_free(e);
    return key;
}

struct public_key *public_key_of_curve(const char *curve, struct slice x, struct slice y)
{
    const struct libcrypto *lib = libcrypto();
    uint8_t point[1 + 2 * COORDINATE_BYTES_MAX] = {POINT_CONVERSION_UNCOMPRESSED};
    size_t size = strcmp(curve, "P-256") == 0 ? 32 : strcmp(curve, "P-384") == 0 ? 48 : strcmp(curve, "P-521") == 0 ? 66 : 0;
    if (x.n == 0 || y.n == 0 || x.n > size || y.n > size) return NULL;
    memcpy(point + 1 + size - x.n, x.p, x.n);
    memcpy(point + 1 + 2 * size - y.n, y.p, y.n);
    OSSL_PARAM_BLD *builder = lib->OSSL_PARAM_BLD_new();
    ASSERT(builder != NULL);
    (void)lib->OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, curve, 0);
    (void)lib->OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point, 1 + 2 * size);
    return build_public_key("EC", builder, size);
}

void public_key_destroy(struct public_key *key)
{
    if (key) libcrypto()->EVP_PKEY_free(key->key);
    mem_free(key);
}

static struct slice ecdsa_signature_as_der(struct slice signature, uint8_t der[static ECDSA_DER_BYTES_MAX])
{
    const struct libcrypto *lib = libcrypto();
    int half = (int)signature.n / 2;
    ECDSA_SIG *numbers = lib->ECDSA_SIG_new();
    ASSERT(numbers != NULL);
    (void)lib->ECDSA_SIG_set0(numbers, lib->BN_bin2bn(signature.p, half, NULL), lib->BN_bin2bn(signature.p + half, half, NULL));
    uint8_t *end = der;
    (void)lib->i2d_ECDSA_SIG(numbers, &end);
    lib->ECDSA_SIG_free(numbers);
    return slice_make(der, (size_t)(end - der));
}

bool public_key_verifies(struct public_key *key, enum signature_type type, enum digest_type digest, struct slice bytes,
                         struct slice signature)
{
    const struct libcrypto *lib = libcrypto();
    uint8_t der[ECDSA_DER_BYTES_MAX];
    if ((type == SIGNATURE_ECDSA) != (key->coordinate_bytes > 0)) return false;
    if (type == SIGNATURE_ECDSA && signature.n != 2 * key->coordinate_bytes) return false;
    if (type == SIGNATURE_ECDSA) signature = ecdsa_signature_as_der(signature, der);
    EVP_MD_CTX *context = lib->EVP_MD_CTX_new();
    EVP_PKEY_CTX *of_key = NULL;
    bool is_valid = context && lib->EVP_DigestVerifyInit(context, &of_key, digest_method(digest), NULL, key->key) == 1;
    if (is_valid && type == SIGNATURE_RSA_PSS)
        is_valid = lib->EVP_PKEY_CTX_set_rsa_padding(of_key, RSA_PKCS1_PSS_PADDING) == 1 &&
                   lib->EVP_PKEY_CTX_set_rsa_pss_saltlen(of_key, RSA_PSS_SALTLEN_DIGEST) == 1;
    is_valid = is_valid && lib->EVP_DigestVerify(context, signature.p, signature.n, bytes.p, bytes.n) == 1;
    lib->EVP_MD_CTX_free(context);
    lib->ERR_clear_error();
    return is_valid;
}
