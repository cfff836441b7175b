/* Requests of admin tools that this broker answers from its metadata image: ListPartitionReassignments, ListConfigResources and
 * DescribeClientQuotas. */
#include "broker/handlers/handler.h"
#include "controller/metadata/config_describe.h"
#include "controller/metadata/describe.h"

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

/* ---- quotas ---------------------------------------------------------------------------------------------------------- */

enum request_progress handle_describe_client_quotas(struct call *call, const void *message)
{
    struct describe_client_quotas_response response;
    codec_set_defaults(KMSG_DESCRIBE_CLIENT_QUOTAS_RESPONSE, &response);
    quota_describe(call_image(call), message, &call->arena, &response);
    call_respond(call, &response);
    return REQUEST_DONE;
}
