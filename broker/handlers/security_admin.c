/* Requests about ACLs, SCRAM users and delegation tokens that this broker answers from its image. Changes go to the controller. */
#include "broker/handlers/handler.h"
#include "common/crypto/crypto.h"
#include "controller/metadata/describe.h"
#include "controller/metadata/tokens.h"
#include "gen/metadata.pb-c.h"

enum request_progress handle_describe_acls(struct call *call, const void *message)
{
    struct describe_acls_response response;
    acl_describe(call_image(call), call->access.has_authorizer, message, &call->arena, &response);
    call_respond(call, &response);
    return REQUEST_DONE;
}

static void compare_stored_keys(const struct image *image, const struct describe_user_scram_credentials_request_users *user,
                                struct describe_user_scram_credentials_response_results *result)
{
    for (int32_t i = 0; i < result->credential_infos_count; i++) {
        struct describe_user_scram_credentials_response_credential_infos *info = &result->credential_infos[i];
        const Skiff__ScramRecord *stored = image_scram_user(image, info->mechanism, result->user);
        info->skiff_salt = slice_make(stored->salt.data, stored->salt.len);
        info->skiff_is_same = i < user->skiff_stored_keys_count && crypto_load() &&
                              secret_equal(user->skiff_stored_keys[i].key, slice_make(stored->stored_key.data, stored->stored_key.len));
    }
}

enum request_progress handle_describe_user_scram_credentials(struct call *call, const void *message)
{
    const struct describe_user_scram_credentials_request *request = message;
    struct describe_user_scram_credentials_response response;
    scram_describe(call_image(call), request, &call->arena, &response);
    /* A user that is named twice has only one result. */
    if (request->skiff_compares_passwords && response.results_count == request->users_count &&
        access_allows_cluster(&call->access, ACL_ALTER))
        for (int32_t i = 0; i < request->users_count; i++) compare_stored_keys(call_image(call), &request->users[i], &response.results[i]);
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
