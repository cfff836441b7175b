/* The users of SCRAM. The caller has checked the client's right. */
#ifndef SKIFF_CONTROLLER_CONTROL_SCRAM_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_SCRAM_CONTROL_H

#include "controller/control/control.h"
#include "gen/kmsg.h"

struct scram_user;

void scram_alter(struct control *control, const struct alter_user_scram_credentials_request *request,
                 struct alter_user_scram_credentials_response *response);
/* Writes the users of a new cluster. */
void scram_bootstrap(struct control *control);
/* What a server keeps of the user's password, in the arena. */
Skiff__ScramRecord *scram_record_of(struct control *control, struct scram_user *user);

#endif
