/* What the sender of one request may do. Every function here takes NULL for a node's own work, which may do everything. */
#ifndef SKIFF_CONTROLLER_METADATA_ACCESS_H
#define SKIFF_CONTROLLER_METADATA_ACCESS_H

#include "controller/metadata/acl.h"
#include "proto/errors.h"

struct access {
    /* Who asks, and for what. */
    const char *principal, *address;
    const char *via; /* who acts for the principal; NULL or empty: nobody */
    struct slice client_id;
    int16_t api_key;
    const char *api;     /* names a request that is not one of Kafka's protocol; otherwise NULL */
    bool has_credential; /* the client has authenticated, and not with a delegation token */
    /* The rules. */
    bool has_authorizer, is_super_user, allows_without_acl;
    const struct acl_set *acls; /* NULL: they are not loaded yet, and only super users get in */
    /* Optional. Hears of each decision of access_allows(). */
    void (*note)(const struct access *access, const struct acl_question *question, bool is_allowed);
    void *user;
};

static inline bool access_is_unlimited(const struct access *access) { return !access || !access->has_authorizer || access->is_super_user; }
bool access_allows(const struct access *access, enum acl_operation operation, enum acl_resource resource, struct slice name);
/* The same without a trace in the audit log: for leaving things out of a list, and for the first of two rights of which one is enough. */
bool access_would_allow(const struct access *access, enum acl_operation operation, enum acl_resource resource, struct slice name);
bool access_allows_cluster(const struct access *access, enum acl_operation operation);
bool access_would_allow_cluster(const struct access *access, enum acl_operation operation);
/* Leaves a trace only of a denial. */
bool access_denies_cluster(const struct access *access, enum acl_operation operation);
/* Create and Delete on the cluster hold for every topic. */
bool access_allows_topic_or_cluster(const struct access *access, enum acl_operation operation, struct slice topic);
bool access_would_allow_some_topic(const struct access *access, enum acl_operation operation);
/* The allowed operations as a set of bits, for the fields AuthorizedOperations. */
int32_t access_operations(const struct access *access, enum acl_resource resource, struct slice name);
/* The error for a client that lacks a right on such a resource. */
enum kafka_error access_error(enum acl_resource resource);
/* Checks a right on a resource of DescribeConfigs or AlterConfigs, and returns the error. */
enum kafka_error access_check_config(const struct access *access, enum acl_operation operation, int8_t type, struct slice name);

#endif
