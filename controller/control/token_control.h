/* Creates, renews and expires delegation tokens (controller/metadata/tokens.h). */
#ifndef SKIFF_CONTROLLER_CONTROL_TOKEN_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_TOKEN_CONTROL_H

#include "controller/control/control.h"
#include "controller/metadata/tokens.h"
#include "gen/kmsg.h"

void token_create(struct control *control, int64_t wall_ms, const struct create_delegation_token_request *request,
                  struct create_delegation_token_response *response);
/* These two return the token's id, or NULL if they refuse. */
const char *token_renew(struct control *control, int64_t wall_ms, const struct renew_delegation_token_request *request,
                        struct renew_delegation_token_response *response);
const char *token_expire(struct control *control, int64_t wall_ms, const struct expire_delegation_token_request *request,
                         struct expire_delegation_token_response *response);

#endif
