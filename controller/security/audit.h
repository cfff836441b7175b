/* The audit log (docs/operate/security.md): one JSON object for each refused and each administrative call. One owner thread. */
#ifndef SKIFF_CONTROLLER_SECURITY_AUDIT_H
#define SKIFF_CONTROLLER_SECURITY_AUDIT_H

#include "common/env.h"
#include "common/token_bucket.h"
#include "controller/metadata/access.h"

/* Gets the members of one object, without the braces and the time, which it adds. Any thread. */
struct audit_sink {
    void (*write)(void *context, struct slice members); /* NULL: there is no audit log */
    void *context;
};

struct audit {
    struct env *env;
    struct audit_sink sink;
    int32_t node_id;
    struct token_bucket refusals, permissions;
    uint64_t left_out; /* lines since the last one that was written */
};

/* Of the allowed operations only those that administer something are written. */
void audit_decision(struct audit *audit, const struct access *access, const struct acl_question *question, bool is_allowed);
/* A change is committed, and `change` says it in words. */
void audit_change(struct audit *audit, const struct access *access, struct slice change);
/* The same for a change that a node has made by itself. `cause` names the request or the controller's task. */
void audit_own_change(struct audit *audit, int32_t node_id, const char *cause, struct slice change);
struct audit_link_use {
    const struct access *asker; /* of a command that is relayed; NULL: the link itself */
    const char *link, *source, *file;
    const char *refusal; /* NULL: it is allowed */
};
/* A broker is to connect to a link's source, with the login in a file. */
void audit_link(struct audit *audit, const struct audit_link_use *use);
/* A client has failed to authenticate. */
void audit_stranger(struct audit *audit, const char *address, const char *listener, struct slice user, const char *reason);
struct audit_http_request {
    const char *address, *operation;
    const char *user; /* empty without a login */
    struct slice resource;
    unsigned status;
    bool is_allowed;
};
/* A visitor of the HTTP port has logged in or out, asked for a change, or read or written records. Needs no env. */
void audit_http(struct audit *audit, int64_t now_us, const struct audit_http_request *request);

#endif
