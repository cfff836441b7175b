/* Requests about ACLs, quotas and users. See admin.h. */
#include "broker/client/client_internal.h"
#include "common/array.h"

/* DescribeAcls and DeleteAcls give the fields of a filter the same names. */
#define ACL_FILTER(acl)                                                                                                                    \
    .resource_type_filter = (acl)->resource, .resource_name_filter = (acl)->name, .pattern_type_filter = (acl)->pattern,                   \
    .principal_filter = (acl)->principal, .host_filter = (acl)->host, .operation = (acl)->operation, .permission_type = (acl)->permission

enum kafka_error admin_describe_acls(struct client *client, int32_t node, const struct acl *filter, struct acl **acls, size_t *count)
{
    const struct describe_acls_response *response =
        client_ask(client, node, REQUEST_DESCRIBE_ACLS, &(struct describe_acls_request){ACL_FILTER(filter)});
    size_t capacity = 0;
    *acls = NULL;
    *count = 0;
    for (int32_t r = 0; response && r < response->resources_count; r++) {
        const struct describe_acls_response_resources *of = &response->resources[r];
        CODEC_EACH (entry, of, acls) {
            ARRAY_GROW_IN(client_arena(client), *acls, *count, capacity, 16);
            (*acls)[(*count)++] = (struct acl){of->resource_type, of->pattern_type, entry->operation, entry->permission_type,
                                               of->resource_name, entry->principal, entry->host};
        }
    }
    return ERROR_AND_MESSAGE_OF(client, response);
}

static void ask_topic_operations(struct client *client, const struct slice *names, int32_t count, int32_t *allowed)
{
    struct metadata_request request = {.include_topic_authorized_operations = true};
    for (int32_t i = 0; i < count; i++) CODEC_ADD(client_arena(client), &request, topics, metadata_request_topics)->name = names[i];
    const struct metadata_response *response = client_ask(client, CLIENT_ANY_NODE, REQUEST_METADATA, &request);
    for (int32_t i = 0; response && i < count; i++)
        CODEC_EACH (topic, response, topics)
            if (slice_equal(topic->name, names[i]))
                allowed[i] = topic->error_code == KAFKA_TOPIC_AUTHORIZATION_FAILED ? 0 : topic->topic_authorized_operations;
}

static void ask_group_operations(struct client *client, struct slice name, int32_t *allowed)
{
    struct describe_groups_request request = {.groups = &name, .groups_count = 1, .include_authorized_operations = true};
    const struct describe_groups_response *response =
        client_ask_group(client, CLIENT_COORDINATOR, name, REQUEST_GROUP_OPERATIONS, &request);
    if (client_error(client) == KAFKA_GROUP_AUTHORIZATION_FAILED) *allowed = 0;
    if (!client_error(client)) *allowed = response->groups->authorized_operations;
}

void admin_authorized_operations(struct client *client, enum acl_resource resource, const struct slice *names, int32_t count,
                                 int32_t *allowed)
{
    for (int32_t i = 0; i < count; i++) allowed[i] = ADMIN_OPERATIONS_UNKNOWN;
    if (count > 0 && resource == ACL_TOPIC) ask_topic_operations(client, names, count, allowed);
    if (count > 0 && resource == ACL_GROUP) ask_group_operations(client, *names, allowed);
    if (count == 0 || resource != ACL_CLUSTER) return;
    struct describe_cluster_request request = {.endpoint_type = CLIENT_BROKERS, .include_cluster_authorized_operations = true};
    const struct describe_cluster_response *response = client_ask(client, CLIENT_ANY_NODE, REQUEST_DESCRIBE_CLUSTER, &request);
    if (response && !response->error_code) *allowed = response->cluster_authorized_operations;
}

enum kafka_error admin_create_acls(struct client *client, int32_t node, const struct acl *acls, size_t count)
{
    struct create_acls_request request = {.creations = CODEC_NEW(client_arena(client), create_acls_request_creations, count)};
    for (const struct acl *acl = acls; acl < acls + count; acl++)
        request.creations[request.creations_count++] = (struct create_acls_request_creations){.resource_type = acl->resource,
                                                                                              .resource_name = acl->name,
                                                                                              .resource_pattern_type = acl->pattern,
                                                                                              .principal = acl->principal,
                                                                                              .host = acl->host,
                                                                                              .operation = acl->operation,
                                                                                              .permission_type = acl->permission};
    const struct create_acls_response *response = client_change(client, node, REQUEST_CREATE_ACLS, &request);
    REQUIRE_FIT(client, REQUEST_CREATE_ACLS, response, response->results_count == request.creations_count);
    RETURN_FIRST_ERROR(client, response, results);
}

enum kafka_error admin_delete_acls(struct client *client, int32_t node, const struct acl *filters, size_t count, int32_t *removed_count)
{
    struct delete_acls_request request = {.filters = CODEC_NEW(client_arena(client), delete_acls_request_filters, count)};
    for (size_t i = 0; i < count; i++)
        request.filters[request.filters_count++] = (struct delete_acls_request_filters){ACL_FILTER(&filters[i])};
    const struct delete_acls_response *response = client_change(client, node, REQUEST_DELETE_ACLS, &request);
    *removed_count = 0;
    REQUIRE_FIT(client, REQUEST_DELETE_ACLS, response, response->filter_results_count == request.filters_count);
    CODEC_EACH (result, response, filter_results) *removed_count += result->matching_acls_count;
    RETURN_FIRST_ERROR(client, response, filter_results);
}

enum kafka_error admin_describe_quotas(struct client *client, int32_t node, struct describe_client_quotas_request_components *components,
                                       int32_t count, bool is_strict, struct describe_client_quotas_response **out)
{
    struct describe_client_quotas_request request = {.components = components, .components_count = count, .strict = is_strict};
    *out = client_ask(client, node, REQUEST_DESCRIBE_QUOTAS, &request);
    return ERROR_AND_MESSAGE_OF(client, *out);
}

enum kafka_error admin_alter_quota(struct client *client, int32_t node, struct alter_client_quotas_request_entries *entry,
                                   bool only_validates)
{
    struct alter_client_quotas_request request = {.entries = entry, .entries_count = 1, .validate_only = only_validates};
    const struct alter_client_quotas_response *response =
        (only_validates ? client_ask : client_change)(client, node, REQUEST_ALTER_QUOTAS, &request);
    REQUIRE_FIT(client, REQUEST_ALTER_QUOTAS, response, response->entries_count == 1);
    RETURN_FIRST_ERROR(client, response, entries);
}

enum kafka_error admin_describe_users(struct client *client, int32_t node, struct describe_user_scram_credentials_request_users *user,
                                      bool compares_passwords, struct describe_user_scram_credentials_response **out)
{
    struct describe_user_scram_credentials_request request = {
        .users = user, .users_count = user ? 1 : -1, .skiff_compares_passwords = compares_passwords};
    *out = client_ask(client, node, REQUEST_DESCRIBE_USERS, &request);
    REQUIRE_FIT(client, REQUEST_DESCRIBE_USERS, *out, !user || (*out)->error_code || (*out)->results_count == 1);
    return client_judge(client, (*out)->error_code, (*out)->error_message);
}

enum kafka_error admin_alter_user(struct client *client, int32_t node, struct alter_user_scram_credentials_request_upsertions *credential)
{
    bool is_deletion = slice_is_null(credential->salted_password);
    struct alter_user_scram_credentials_request_deletions deletion = {.name = credential->name, .mechanism = credential->mechanism};
    struct alter_user_scram_credentials_request request = {
        .deletions = &deletion, .deletions_count = is_deletion, .upsertions = credential, .upsertions_count = !is_deletion};
    const struct alter_user_scram_credentials_response *response = client_change(client, node, REQUEST_ALTER_USERS, &request);
    REQUIRE_FIT(client, REQUEST_ALTER_USERS, response, response->results_count == 1);
    RETURN_FIRST_ERROR(client, response, results);
}

enum kafka_error admin_describe_tokens(struct client *client, int32_t node, struct slice user,
                                       struct describe_delegation_token_response **out)
{
    struct describe_delegation_token_request_owners owner = {.principal_type = SLICE_LITERAL("User"), .principal_name = user};
    struct describe_delegation_token_request request = {.owners = &owner, .owners_count = 1};
    *out = client_ask(client, node, REQUEST_DESCRIBE_TOKENS, &request);
    REQUIRE_FIT(client, REQUEST_DESCRIBE_TOKENS, *out, true);
    return client_judge(client, (*out)->error_code, SLICE_NULL);
}

enum kafka_error admin_expire_token(struct client *client, int32_t node, struct slice hmac)
{
    struct expire_delegation_token_request request = {.hmac = hmac, .expiry_time_period_ms = -1};
    const struct expire_delegation_token_response *response = client_change(client, node, REQUEST_EXPIRE_TOKEN, &request);
    REQUIRE_FIT(client, REQUEST_EXPIRE_TOKEN, response, true);
    return client_judge(client, response->error_code, SLICE_NULL);
}
