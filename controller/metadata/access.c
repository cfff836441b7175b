#include "controller/metadata/access.h"

#include "controller/metadata/config_resource.h"

#define BIT_OF(operation) (1 << ACL_##operation)

static struct acl_question question_of(const struct access *access, enum acl_operation operation, enum acl_resource resource,
                                       struct slice name)
{
    return (struct acl_question){access->principal, access->address, operation, resource, name};
}

bool access_would_allow(const struct access *access, enum acl_operation operation, enum acl_resource resource, struct slice name)
{
    if (access_is_unlimited(access)) return true;
    if (!access->acls) return false;
    struct acl_question question = question_of(access, operation, resource, name);
    enum acl_verdict verdict = acl_set_judge(access->acls, &question);
    return verdict == ACL_GRANTED || (verdict == ACL_UNCOVERED && access->allows_without_acl);
}

static bool note_decision(const struct access *access, enum acl_operation operation, enum acl_resource resource, struct slice name,
                          bool is_allowed)
{
    if (!access || !access->note) return is_allowed;
    struct acl_question question = question_of(access, operation, resource, name);
    access->note(access, &question, is_allowed);
    return is_allowed;
}

bool access_allows(const struct access *access, enum acl_operation operation, enum acl_resource resource, struct slice name)
{
    return note_decision(access, operation, resource, name, access_would_allow(access, operation, resource, name));
}

bool access_allows_cluster(const struct access *access, enum acl_operation operation)
{
    return access_allows(access, operation, ACL_CLUSTER, SLICE_LITERAL(ACL_CLUSTER_NAME));
}

bool access_would_allow_cluster(const struct access *access, enum acl_operation operation)
{
    return access_would_allow(access, operation, ACL_CLUSTER, SLICE_LITERAL(ACL_CLUSTER_NAME));
}

bool access_denies_cluster(const struct access *access, enum acl_operation operation)
{
    return !access_would_allow_cluster(access, operation) && !access_allows_cluster(access, operation);
}

bool access_allows_topic_or_cluster(const struct access *access, enum acl_operation operation, struct slice topic)
{
    bool is_allowed = access_would_allow_cluster(access, operation) || access_would_allow(access, operation, ACL_TOPIC, topic);
    return note_decision(access, operation, ACL_TOPIC, topic, is_allowed);
}

/* The empty name stands for the topics that only the wildcard covers, or nothing does. */
bool access_would_allow_some_topic(const struct access *access, enum acl_operation operation)
{
    if (access_would_allow(access, operation, ACL_TOPIC, SLICE_LITERAL(""))) return true;
    struct acl_question question = question_of(access, operation, ACL_TOPIC, SLICE_NULL);
    return access->acls && acl_set_grants_any(access->acls, &question);
}

int32_t access_operations(const struct access *access, enum acl_resource resource, struct slice name)
{
    static const int32_t of_all = BIT_OF(DESCRIBE) | BIT_OF(DESCRIBE_CONFIGS) | BIT_OF(ALTER_CONFIGS);
    static const int32_t own[ACL_RESOURCE_END] = {
        [ACL_TOPIC] = BIT_OF(READ) | BIT_OF(WRITE) | BIT_OF(CREATE) | BIT_OF(DELETE) | BIT_OF(ALTER),
        [ACL_GROUP] = BIT_OF(READ) | BIT_OF(DELETE),
        [ACL_CLUSTER] = BIT_OF(CREATE) | BIT_OF(ALTER) | BIT_OF(CLUSTER_ACTION) | BIT_OF(IDEMPOTENT_WRITE)};
    int32_t allowed = of_all | own[resource];
    if (access_is_unlimited(access)) return allowed;
    if (!access->acls) return 0;
    struct acl_question question = question_of(access, ACL_ALL, resource, name);
    struct acl_rights rights = acl_set_rights(access->acls, &question);
    return !rights.is_covered && access->allows_without_acl ? allowed : (int32_t)((uint32_t)allowed & rights.granted & ~rights.denied);
}

enum kafka_error access_error(enum acl_resource resource)
{
    return resource == ACL_TOPIC              ? KAFKA_TOPIC_AUTHORIZATION_FAILED
           : resource == ACL_GROUP            ? KAFKA_GROUP_AUTHORIZATION_FAILED
           : resource == ACL_TRANSACTIONAL_ID ? KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED
                                              : KAFKA_CLUSTER_AUTHORIZATION_FAILED;
}

enum kafka_error access_check_config(const struct access *access, enum acl_operation operation, int8_t type, struct slice name)
{
    enum acl_resource resource = type == CONFIG_RESOURCE_TOPIC ? ACL_TOPIC : type == CONFIG_RESOURCE_GROUP ? ACL_GROUP : ACL_CLUSTER;
    bool is_allowed = resource == ACL_CLUSTER ? access_allows_cluster(access, operation) : access_allows(access, operation, resource, name);
    return is_allowed ? KAFKA_NONE : access_error(resource);
}
