/* Operations that change ACLs, SCRAM users and delegation tokens. controller_forward.c lists them. */
#include "controller/control/acl_control.h"
#include "controller/control/scram_control.h"
#include "controller/control/token_control.h"
#include "controller/node/change_text.h"
#include "controller/node/controller_internal.h"

void security_lock(struct operation *operation) { operation_lock_name(operation, "ACLs and credentials"); }

/* As in Kafka, nobody can store ACLs that would have no effect. */
static bool refuse_without_authorizer(struct operation *operation)
{
    const struct authorizer *own = operation->controller->authorizer; /* decides for the requests of a link, which have no client */
    if (operation->access ? operation->access->has_authorizer : own && own->is_on) return false;
    forward_answer_error(operation, KAFKA_SECURITY_DISABLED, SLICE_LITERAL("No Authorizer is configured."));
    return true;
}

void security_decide_create_acls(struct operation *operation)
{
    struct control control = operation_control(operation);
    struct create_acls_response response;
    if (refuse_without_authorizer(operation)) return;
    acl_create(&control, forward_request(operation), &response);
    operation->change = change_created_acls(&operation->arena, forward_request(operation), &response);
    forward_answer(operation, &response);
}

void security_decide_delete_acls(struct operation *operation)
{
    struct control control = operation_control(operation);
    struct delete_acls_response response;
    if (refuse_without_authorizer(operation)) return;
    acl_delete(&control, forward_request(operation), &response);
    operation->change = change_deleted_acls(&operation->arena, &response);
    forward_answer(operation, &response);
}

void security_decide_users(struct operation *operation)
{
    struct control control = operation_control(operation);
    struct alter_user_scram_credentials_response response;
    scram_alter(&control, forward_request(operation), &response);
    operation->change = change_users(&operation->arena, forward_request(operation), &response);
    forward_answer(operation, &response);
}

void security_decide_create_token(struct operation *operation)
{
    struct control control = operation_control(operation);
    struct create_delegation_token_response response;
    token_create(&control, env_wall_ms(operation->controller->env), forward_request(operation), &response);
    if (!response.error_code)
        operation->change.summary = arena_printf(&operation->arena, "created delegation token %.*s for User:%.*s",
                                                 SLICE_ARG(response.token_id), SLICE_ARG(response.principal_name));
    if (forward_version(operation) < TOKEN_REQUESTER_FROM)
        response.token_requester_principal_type = response.token_requester_principal_name = SLICE_LITERAL("");
    forward_answer(operation, &response);
}

void security_decide_renew_token(struct operation *operation)
{
    struct control control = operation_control(operation);
    struct renew_delegation_token_response response;
    const char *id = token_renew(&control, env_wall_ms(operation->controller->env), forward_request(operation), &response);
    if (id)
        operation->change.summary =
            arena_printf(&operation->arena, "renewed delegation token %s until %lld", id, (long long)response.expiry_timestamp_ms);
    forward_answer(operation, &response);
}

void security_decide_expire_token(struct operation *operation)
{
    struct control control = operation_control(operation);
    struct expire_delegation_token_response response;
    const char *id = token_expire(&control, env_wall_ms(operation->controller->env), forward_request(operation), &response);
    if (id)
        operation->change.summary =
            arena_printf(&operation->arena, "set the end of delegation token %s to %lld", id, (long long)response.expiry_timestamp_ms);
    forward_answer(operation, &response);
}
