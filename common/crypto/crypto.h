/* Hashes and signatures, from OpenSSL's libcrypto. They need no clock, randomness or I/O. Any thread. */
#ifndef SKIFF_COMMON_CRYPTO_CRYPTO_H
#define SKIFF_COMMON_CRYPTO_CRYPTO_H

#include "common/attr.h"
#include "common/slice.h"

#define CRYPTO_MISSING   "OpenSSL 3 is not installed (Debian package libssl3; an image is made with TLS=1)"
#define DIGEST_BYTES_MAX 64

enum digest_type { DIGEST_SHA256, DIGEST_SHA384, DIGEST_SHA512 };
struct digest {
    size_t size;
    uint8_t bytes[DIGEST_BYTES_MAX];
};
static inline struct slice digest_slice(const struct digest *digest) { return slice_make(digest->bytes, digest->size); }
static inline size_t digest_size(enum digest_type type) { return 32 + 16 * (size_t)type; }

/* All other functions here need a call of this one that returned true. */
NODISCARD bool crypto_load(void);

struct digest crypto_hash(enum digest_type type, struct slice bytes);
/* Only for formats that demand it. Size 0: this OpenSSL forbids SHA-1. */
struct digest crypto_sha1(struct slice bytes);
/* Only for names that other programs make this way. Size 0: this OpenSSL forbids MD5. */
struct digest crypto_md5(struct slice bytes);
/* The same of all that next() gives, until that is empty. */
struct digest crypto_md5_of_pieces(struct slice (*next)(void *context), void *context);
struct digest crypto_hmac(enum digest_type type, struct slice key, struct slice bytes);
struct digest crypto_pbkdf2(enum digest_type type, struct slice password, struct slice salt, int32_t iterations);
/* The only way to compare secrets. The time tells nothing of where they differ. */
bool secret_equal(struct slice a, struct slice b);
/* Overwrites a secret with zeros, also if nothing reads it afterwards. */
static inline void secret_wipe(void *secret, size_t size)
{
    for (volatile uint8_t *byte = secret; size > 0; size--) *byte++ = 0;
}

struct public_key;
/* Numbers are big-endian. Both return NULL for what is no valid key. `curve` is "P-256", "P-384" or "P-521". */
struct public_key *public_key_of_rsa(struct slice modulus, struct slice exponent);
struct public_key *public_key_of_curve(const char *curve, struct slice x, struct slice y);
void public_key_destroy(struct public_key *key);

enum signature_type { SIGNATURE_RSA, SIGNATURE_RSA_PSS, SIGNATURE_ECDSA };
/* An ECDSA signature is r followed by s. False also if the key is not of that type. */
bool public_key_verifies(struct public_key *key, enum signature_type type, enum digest_type digest, struct slice bytes,
                         struct slice signature);

#endif
