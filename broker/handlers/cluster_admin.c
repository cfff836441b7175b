/* Requests of admin tools that this broker answers from its metadata image: ListPartitionReassignments, ListConfigResources and
 * DescribeClientQuotas. DescribeAcls and DescribeUserScramCredentials have fixed answers, since the cluster has no security. */
#include "broker/handlers/handler.h"
#include "common/map.h"
#include "controller/metadata/config_describe.h"
#include "controller/metadata/quota_control.h"
#include "controller/metadata/reassign_control.h"

/* ---- ListPartitionReassignments -------------------------------------------------------------------------------------- */

enum request_progress handle_list_partition_reassignments(struct call *call, const void *message)
{
    struct list_partition_reassignments_response response = {0};
    reassign_list(call_image(call), message, &call->arena, &response);
    call_respond(call, &response);
    return REQUEST_DONE;
}

/* ---- ListConfigResources --------------------------------------------------------------------------------------------- */

enum request_progress handle_list_config_resources(struct call *call, const void *message)
{
    struct list_config_resources_response response;
    config_list_resources(call_image(call), call->api_version, message, &call->arena, &response);
    call_respond(call, &response);
    return REQUEST_DONE;
}

/* ---- quotas, ACLs, SCRAM --------------------------------------------------------------------------------------------- */

enum request_progress handle_describe_client_quotas(struct call *call, const void *message)
{
    struct describe_client_quotas_response response;
    codec_set_defaults(KMSG_DESCRIBE_CLIENT_QUOTAS_RESPONSE, &response);
    quota_describe(call_image(call), message, &call->arena, &response);
    call_respond(call, &response);
    return REQUEST_DONE;
}

enum request_progress handle_describe_acls(struct call *call, const void *message)
{
    (void)message;
    struct describe_acls_response response = {.error_code = KAFKA_SECURITY_DISABLED,
                                              .error_message = SLICE_LITERAL("No Authorizer is configured on the broker")};
    call_respond(call, &response);
    return REQUEST_DONE;
}

/* No user has credentials, so each user that the request names is unknown. */
enum request_progress handle_describe_user_scram_credentials(struct call *call, const void *message)
{
    const struct describe_user_scram_credentials_request *request = message;
    struct describe_user_scram_credentials_response response;
    int32_t count = request->users_count > 0 ? request->users_count : 0;
    struct map seen;
    map_init(&seen, image_seed(call_image(call)));
    codec_set_defaults(KMSG_DESCRIBE_USER_SCRAM_CREDENTIALS_RESPONSE, &response);
    response.results = arena_calloc(&call->arena, (size_t)count, sizeof *response.results);
    for (int32_t i = 0; i < count; i++) {
        struct slice user = request->users[i].name;
        struct describe_user_scram_credentials_response_results *result = map_get(&seen, user);
        const char *text = result ? "Cannot describe SCRAM credentials for the same user twice in a single request"
                                  : "Attempt to describe a user credential that does not exist";
        enum kafka_error error = result ? KAFKA_DUPLICATE_RESOURCE : KAFKA_RESOURCE_NOT_FOUND;
        if (!result) map_put(&seen, user, result = &response.results[response.results_count++]);
        *result = (struct describe_user_scram_credentials_response_results){
            .user = user,
            .error_code = (int16_t)error,
            .error_message = arena_printf(&call->arena, "%s: %.*s", text, SLICE_ARG(shown(user)))};
    }
    map_deinit(&seen);
    call_respond(call, &response);
    return REQUEST_DONE;
}
