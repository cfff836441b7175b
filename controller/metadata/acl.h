/* ACLs, and the set of them that an image holds. The rules are those of Kafka's StandardAuthorizer, and so are all numbers. A check costs a
 * few look-ups however many ACLs there are: one for the name, one for the wildcard, and one for each length that some prefix has. */
#ifndef SKIFF_CONTROLLER_METADATA_ACL_H
#define SKIFF_CONTROLLER_METADATA_ACL_H

#include "common/ip_text.h"
#include "common/list.h"
#include "common/map.h"

#define ACL_CLUSTER_NAME "kafka-cluster"
#define ACL_ANY          1 /* in filters, of each of the four enums */

enum acl_resource { ACL_TOPIC = 2, ACL_GROUP, ACL_CLUSTER, ACL_TRANSACTIONAL_ID, ACL_DELEGATION_TOKEN, ACL_USER, ACL_RESOURCE_END };
enum acl_pattern { ACL_MATCH = 2 /* only in filters */, ACL_LITERAL, ACL_PREFIXED };
enum acl_permission { ACL_DENY = 2, ACL_ALLOW };
enum acl_operation {
    ACL_ALL = 2,
    ACL_READ,
    ACL_WRITE,
    ACL_CREATE,
    ACL_DELETE,
    ACL_ALTER,
    ACL_DESCRIBE,
    ACL_CLUSTER_ACTION,
    ACL_DESCRIBE_CONFIGS,
    ACL_ALTER_CONFIGS,
    ACL_IDEMPOTENT_WRITE,
    ACL_CREATE_TOKENS,
    ACL_DESCRIBE_TOKENS,
    ACL_TWO_PHASE_COMMIT,
    ACL_OPERATION_END
};
/* As kafka-acls takes them: "DescribeConfigs", "TransactionalId". */
const char *acl_operation_name(enum acl_operation operation);
const char *acl_resource_name(enum acl_resource resource);

/* Also a filter: then numbers may be ACL_ANY, and texts null. */
struct acl {
    int8_t resource, pattern, operation, permission;
    struct slice name, principal, host;
};
/* Returns why this cannot be stored, or NULL. */
const char *acl_check(const struct acl *acl);
bool acl_matches_filter(const struct acl *acl, const struct acl *filter);

struct acl_entry {
    struct acl acl; /* its texts are NUL-terminated, and lie in `key` */
    struct list_node of_principal, of_host, in_grants;
    char address[IP_TEXT_MAX]; /* the host in the form that connections have; "": it is no address */
    size_t key_size;
    uint8_t key[];
};
struct acl_set {
    struct map entries;                       /* key -> struct acl_entry, in order of creation */
    struct map patterns[ACL_RESOURCE_END][2]; /* literal and prefixed: name -> struct acl_holders */
    struct map grants;                        /* resource type, operation and principal -> the ACLs that allow it */
    struct acl_length {
        uint32_t size, count;
    } * prefix_lengths; /* ascending */
    uint32_t prefix_length_count;
    size_t bytes;
    uint64_t fingerprint; /* of the content: it changes with each change */
};
void acl_set_init(struct acl_set *set, uint64_t seed);
void acl_set_deinit(struct acl_set *set);
bool acl_set_has(const struct acl_set *set, const struct acl *acl);
/* Both do nothing if that is so already. The ACL must pass acl_check(). */
void acl_set_add(struct acl_set *set, const struct acl *acl);
void acl_set_remove(struct acl_set *set, const struct acl *acl);
/* Visits the ACLs that match, those of one pattern in a row. Returns how many patterns and ACLs it has looked at: few if the filter has a
 * name. */
size_t acl_set_find(const struct acl_set *set, const struct acl *filter, void (*visit)(void *context, const struct acl *acl),
                    void *context);

struct acl_question {
    const char *principal, *address;
    enum acl_operation operation;
    enum acl_resource resource;
    struct slice name;
};
/* Each outranks those before it. */
enum acl_verdict { ACL_UNCOVERED /* no ACL of anybody covers the resource */, ACL_NOT_GRANTED, ACL_GRANTED, ACL_DENIED };
enum acl_verdict acl_set_judge(const struct acl_set *set, const struct acl_question *question);
/* The same for all operations, with a bit for each. Ignores that of the question. */
struct acl_rights {
    uint32_t granted, denied;
    bool is_covered;
};
struct acl_rights acl_set_rights(const struct acl_set *set, const struct acl_question *question);
/* Whether an ACL allows the operation on some resource of the type, and none denies it on all that this one covers. Ignores the name. */
bool acl_set_grants_any(const struct acl_set *set, const struct acl_question *question);

#define ACL_INVALID_FILTER "The filter has an unknown type, operation or permission."
bool acl_is_valid_filter(const struct acl *filter);

#endif
