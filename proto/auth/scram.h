/* What both sides of SCRAM (RFC 5802) compute, and what a server keeps of a password. Needs crypto_load(). No state: any thread. */
#ifndef SKIFF_PROTO_AUTH_SCRAM_H
#define SKIFF_PROTO_AUTH_SCRAM_H

#include "common/arena.h"
#include "common/config/setting.h"
#include "common/crypto/crypto.h"

#define SCRAM_ITERATIONS_MIN 4096
#define SCRAM_ITERATIONS_MAX 16384
#define SCRAM_RANDOM_BYTES   24 /* of a nonce or a salt */

/* Kafka's numbers. */
enum scram_mechanism { SCRAM_SHA_256 = 1, SCRAM_SHA_512 = 2 };
static inline bool scram_is_mechanism(int64_t number) { return number == SCRAM_SHA_256 || number == SCRAM_SHA_512; }
static inline enum digest_type scram_digest(enum scram_mechanism m) { return m == SCRAM_SHA_256 ? DIGEST_SHA256 : DIGEST_SHA512; }
static inline const char *scram_name(enum scram_mechanism m) { return m == SCRAM_SHA_256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512"; }

struct scram_keys {
    struct digest client, stored, server; /* a server must not keep `client`: it is as good as the password */
};
struct scram_keys scram_derive_keys(enum scram_mechanism mechanism, struct slice salted_password);
/* A salt that looks like those of Kafka's tools: 26 digits and small letters. */
struct slice scram_salt(const uint8_t random[static SCRAM_RANDOM_BYTES], struct arena *arena);
/* Turns the client's key into its proof, and the proof back into the key. */
struct digest scram_mask(enum scram_mechanism mechanism, struct slice stored_key, struct slice conversation, struct slice bytes);
/* Cuts "NAME=VALUE," off the front, and returns the value. Null: another attribute comes next. */
struct slice scram_take_attribute(struct slice *rest, char name);

/* A user as the option --add-scram of kafka-storage names it: SCRAM-SHA-256=[name=alice,password=secret]. */
struct scram_user {
    enum scram_mechanism mechanism;
    int32_t iterations;
    struct slice name, password, salt, salted_password; /* null: not given */
};
/* Cuts the first user off a list of them. Returns NULL, or what is wrong, without quoting the text. */
const char *scram_take_user(struct slice *rest, struct arena *arena, struct scram_user *user);
/* Gives the user a salt and a salted password, unless it has them. */
void scram_salt_user(struct scram_user *user, const uint8_t random[static SCRAM_RANDOM_BYTES], struct arena *arena);

bool scram_is_storable_name(struct slice name);
/* Checks a value of initial.scram.credentials. */
NODISCARD bool scram_check_initial(struct slice list, char reason[static SETTING_REASON_MAX]);

#endif
