/* Requests about ACLs, SCRAM users and delegation tokens that this broker answers from its image. Changes go to the controller. */
#include "broker/handlers/handler.h"
#include "controller/metadata/describe.h"
#include "controller/metadata/tokens.h"

enum request_progress handle_describe_acls(struct call *call, const void *message)
{
    struct describe_acls_response response;
    acl_describe(call_image(call), call->access.has_authorizer, message, &call->arena, &response);
    call_respond(call, &response);
    return REQUEST_DONE;
}

enum request_progress handle_describe_user_scram_credentials(struct call *call, const void *message)
{
    struct describe_user_scram_credentials_response response;
    scram_describe(call_image(call), message, &call->arena, &response);
    call_respond(call, &response);
    return REQUEST_DONE;
}

enum request_progress handle_describe_delegation_token(struct call *call, const void *message)
{
    struct describe_delegation_token_response response;
    token_describe(call_image(call), call->dispatch->config, &call->access, &call->arena, message, &response);
    for (int32_t i = 0; call->api_version < TOKEN_REQUESTER_FROM && i < response.tokens_count; i++)
        response.tokens[i].token_requester_principal_type = response.tokens[i].token_requester_principal_name = SLICE_LITERAL("");
    call_respond(call, &response);
    return REQUEST_DONE;
}
