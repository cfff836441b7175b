/* Java's JKS keystores, for which OpenSSL has no reader. Passwords are UTF-8. Needs crypto_load(). No state: any thread. */
#ifndef SKIFF_COMMON_CRYPTO_JKS_H
#define SKIFF_COMMON_CRYPTO_JKS_H

#include "common/arena.h"
#include "common/attr.h"

/* A trusted certificate, or a private key with its chain. The slices point into the file. */
struct jks_entry {
    struct jks_entry *next;
    struct slice protected_key; /* null: none */
    struct slice *certificates; /* in DER; the key's own is the first */
    size_t certificate_count;
};

bool jks_has_magic(struct slice file);
/* False: the file is damaged. */
NODISCARD bool jks_parse(struct slice file, struct arena *arena, struct jks_entry **entries);
/* Whether the checksum of a parsed file fits. Reading certificates needs no password. */
bool jks_has_password(struct slice file, const char *password);
/* The key in PKCS #8. Null: the password is wrong, or the entry is damaged. */
struct slice jks_open_key(const struct jks_entry *entry, const char *password, struct arena *arena);

#endif
