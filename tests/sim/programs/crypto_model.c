/* What the linker puts in the place of the costly parts of common/crypto (sim.mk). Salting one password would take as long as a virtual
 * second does, and OpenSSL's keys would outlive a crashed process. A signature is an HMAC with the key's x coordinate. */
#include "common/crypto/crypto.h"
#include "common/mem.h"

struct model_key {
    size_t size;
    uint8_t x[];
};

struct digest __wrap_crypto_pbkdf2(enum digest_type type, struct slice password, struct slice salt, int32_t iterations);
struct public_key *__wrap_public_key_of_curve(const char *curve, struct slice x, struct slice y);
void __wrap_public_key_destroy(struct public_key *key);
bool __wrap_public_key_verifies(struct public_key *key, enum signature_type type, enum digest_type digest, struct slice bytes,
                                struct slice signature);

struct digest __wrap_crypto_pbkdf2(enum digest_type type, struct slice password, struct slice salt, int32_t iterations)
{
    const struct digest salted = crypto_hmac(type, salt, password);
    return crypto_hmac(type, digest_slice(&salted), slice_make(&iterations, sizeof iterations));
}

struct public_key *__wrap_public_key_of_curve(const char *, struct slice x, struct slice)
{
    struct model_key *key = mem_alloc(sizeof *key + x.n);
    key->size = x.n;
    memcpy(key->x, x.p, x.n);
    return (struct public_key *)key;
}

void __wrap_public_key_destroy(struct public_key *key) { mem_free(key); }

bool __wrap_public_key_verifies(struct public_key *key, enum signature_type type, enum digest_type digest, struct slice bytes,
                                struct slice signature)
{
    const struct model_key *model = (const struct model_key *)key;
    const struct digest expected = crypto_hmac(digest, slice_make(model->x, model->size), bytes);
    return type == SIGNATURE_ECDSA && slice_equal(signature, digest_slice(&expected));
}
