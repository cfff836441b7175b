/* A node acts for a user whose login its console has checked. It connects as itself, and then names the user and the visitor's address
 * (proto/act_as.proto). The schema registry speaks HTTP, so it gets the same in a ticket, which only the process that signed it accepts.
 * No state. */
#ifndef SKIFF_CONTROLLER_SECURITY_ACT_AS_H
#define SKIFF_CONTROLLER_SECURITY_ACT_AS_H

#include "controller/security/node_security.h"
#include "proto/net/connection.h"

#define ACT_AS_TICKET_SCHEME "Skiff " /* in the header Authorization */
#define ACT_AS_TICKET_MS     30000

/* Serves PRIVATE_API_ACT_AS. `listener` is the only one on which a broker takes it, and NULL for a controller. Without `registry` the
 * response has no ticket. */
enum request_progress act_as_serve(struct node_security *security, const char *listener, const struct listener_config *registry,
                                   struct request *request);

struct acting_user {
    const char *principal, *address;
    bool is_registry_user; /* false: the registry has other users, and says so */
    const char *via;       /* who acts for the user */
};
/* Empty if the process cannot sign. The texts of both results are in the arena. */
const char *act_as_sign_ticket(const struct config *config, struct acting_user user, int64_t wall_ms, struct arena *arena);
/* The principal is NULL if the ticket is forged, or has expired. */
struct acting_user act_as_read_ticket(const struct config *config, struct slice ticket, int64_t wall_ms, struct arena *arena);

#endif
