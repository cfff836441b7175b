/* Gives each request its struct access, by the node's settings and the ACLs of an image. Logs and counts what is denied. One owner
 * thread: the image's. */
#ifndef SKIFF_CONTROLLER_SECURITY_AUTHORIZER_H
#define SKIFF_CONTROLLER_SECURITY_AUTHORIZER_H

#include "common/config/config.h"
#include "common/log_limit.h"
#include "controller/metadata/image.h"
#include "controller/security/audit.h"

#define ANONYMOUS_PRINCIPAL "User:ANONYMOUS"

struct request;

struct authorizer {
    const struct image *image;
    bool is_on, allows_without_acl;
    /* Set by the owner once the image has caught up. Before that an ACL that is missing means nothing, and only super users get in. */
    bool is_loaded;
    struct image *recalled;   /* the owner's; may be NULL. Until is_loaded, its ACLs say who else may act as a node. */
    const char *own_listener; /* may be NULL. Only the broker of this process can log in there. */
    struct map super_users; /* principals; the keys lie in the config */
    struct audit audit;
    uint64_t denied_count;
    struct log_limit denials;
};

/* `config` may be NULL. After a failure `reason` says what is wrong; deinit it all the same. */
NODISCARD bool authorizer_init(struct authorizer *authorizer, struct env *env, const struct config *config, const struct image *image,
                               struct audit_sink sink, char reason[static CONFIG_LINE_MAX]);
void authorizer_deinit(struct authorizer *authorizer);
/* A config that has lost its security settings still starts on the old data. Call this once the image is current. */
void authorizer_warn_if_off(const struct authorizer *authorizer, const char *role);
/* The result borrows the texts, or the request and its connection. */
struct access authorizer_access(struct authorizer *authorizer, const char *principal, const char *address);
struct access authorizer_access_of_request(struct authorizer *authorizer, const struct request *request);
/* For requests that only nodes send. Closes the connection of anybody else, and returns false. */
NODISCARD bool authorizer_admits_node(struct authorizer *authorizer, struct request *request);
/* Decides by these rules from now on, in place of its own. */
void authorizer_adopt_rules(struct authorizer *authorizer, struct access *access, bool is_super_user, bool allows_without_acl);

#endif
