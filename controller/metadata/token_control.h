/* Delegation tokens (KIP-48, KIP-373). A token's password is the HMAC of its id under delegation.token.secret.key. The metadata has only
 * a hash of that, and the keys of SCRAM, so a copy of the metadata lets nobody log in. */
#ifndef SKIFF_CONTROLLER_METADATA_TOKEN_CONTROL_H
#define SKIFF_CONTROLLER_METADATA_TOKEN_CONTROL_H

#include "controller/metadata/control.h"
#include "gen/kmsg.h"

#define TOKEN_REQUESTER_FROM 3 /* older versions of the answers have no requester */

void token_create(struct control *control, int64_t wall_ms, const struct create_delegation_token_request *request,
                  struct create_delegation_token_response *response);
/* These two return the token's id, or NULL if they refuse. */
const char *token_renew(struct control *control, int64_t wall_ms, const struct renew_delegation_token_request *request,
                        struct renew_delegation_token_response *response);
const char *token_expire(struct control *control, int64_t wall_ms, const struct expire_delegation_token_request *request,
                         struct expire_delegation_token_response *response);
/* Uses only the image, the file of the settings, the arena and the access of `control`. The response points into the image. */
void token_describe(const struct control *control, const struct describe_delegation_token_request *request,
                    struct describe_delegation_token_response *response);
/* NULL: there is no such token, or it was made under another secret than that of `file`. */
const Skiff__TokenRecord *token_find(const struct image *image, const struct config *file, struct slice id);

#endif
