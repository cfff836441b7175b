/* Whether a login at one of this node's listeners would also be good at its schema registry. The password or the token is gone by then,
 * so the settings of the two are compared. No state. */
#ifndef SKIFF_CONTROLLER_SECURITY_REGISTRY_LOGINS_H
#define SKIFF_CONTROLLER_SECURITY_REGISTRY_LOGINS_H

#include "controller/security/node_security.h"

struct listener_login {
    const char *listener;
    const char *principal; /* begins with "User:" */
    const char *mechanism; /* empty: a certificate */
};
bool registry_takes_login(const struct node_security *security, enum security_protocol of_registry, struct listener_login login);

#endif
