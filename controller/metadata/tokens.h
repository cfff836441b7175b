/* Delegation tokens (KIP-48, KIP-373). A token's password is the HMAC of its id under delegation.token.secret.key. The metadata has only
 * a hash of that, and the keys of SCRAM, so a copy of the metadata lets nobody log in. */
#ifndef SKIFF_CONTROLLER_METADATA_TOKENS_H
#define SKIFF_CONTROLLER_METADATA_TOKENS_H

#include "common/config/config.h"
#include "common/crypto/crypto.h"
#include "controller/metadata/access.h"
#include "controller/metadata/image.h"
#include "gen/kmsg.h"
#include "gen/metadata.pb-c.h"

#define TOKEN_REQUESTER_FROM 3 /* older versions of the answers have no requester */

struct digest token_hmac(const struct config *file, const char *id);
bool token_has_fingerprint(const Skiff__TokenRecord *token, const struct digest *fingerprint);
/* NULL: there is no such token, or it was made under another secret than that of `file`. */
const Skiff__TokenRecord *token_find(const struct image *image, const struct config *file, struct slice id);
/* Whoever has logged in with a token gets no other: it could then keep its access for ever. */
enum kafka_error token_check_request(const struct config *file, const struct access *access);
bool token_has_party(const Skiff__TokenRecord *token, const char *principal);
/* NULL: such a principal cannot be stored. */
char *token_join_principal(struct arena *arena, struct slice type, struct slice name);
void token_split_principal(const char *principal, struct slice *type, struct slice *name);
/* The response points into the image. */
void token_describe(const struct image *image, const struct config *file, const struct access *access, struct arena *arena,
                    const struct describe_delegation_token_request *request, struct describe_delegation_token_response *response);

#endif
