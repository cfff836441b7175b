/* The routes below /faults (broker/faults/README.md). */
#include "broker/cli/console/page_internal.h"
#include "broker/cli/faults/fault_json.h"
#include "common/str.h"

static unsigned status_of_fault_error(enum kafka_error error)
{
    if (error == KAFKA_INVALID_REQUEST) return HTTP_BAD_REQUEST;
    if (error == KAFKA_POLICY_VIOLATION || error == KAFKA_CLUSTER_AUTHORIZATION_FAILED) return HTTP_FORBIDDEN;
    return error == KAFKA_RESOURCE_NOT_FOUND ? HTTP_NOT_FOUND : HTTP_UNAVAILABLE;
}

/* `body` is the part of the request that the HTTP body fills, or NULL. */
static void serve_fault_route(struct page_job *job, const Skiff__FaultRequest *request, ProtobufCMessage *body)
{
    if (!page_connect(job, PAGE_RECORDS_MS)) return;
    const char *reason = body ? fault_json_read(job->body, body, job->arena) : job->body.n > 0 ? "only POST takes a body" : NULL;
    if (reason) {
        (void)page_fail(job, HTTP_BAD_REQUEST, "%s", reason);
        return;
    }
    struct fault_result result = fault_client_send(job->client, request);
    result.is_partial |= job->lacks_brokers;
    if (result.error)
        (void)page_fail(job, status_of_fault_error(result.error), "%s", client_reason(job->client));
    else
        fault_json_put_result(&job->json, request, &result);
}

void page_list_faults(struct page_job *job) { serve_fault_route(job, &(Skiff__FaultRequest)SKIFF__FAULT_REQUEST__INIT, NULL); }

void page_add_fault(struct page_job *job)
{
    Skiff__FaultRequest request = SKIFF__FAULT_REQUEST__INIT;
    Skiff__FaultRule rule;
    skiff__fault_rule__init(&rule);
    request.body_case = SKIFF__FAULT_REQUEST__BODY_ADD;
    request.add = &rule;
    serve_fault_route(job, &request, &rule.base);
}

void page_remove_faults(struct page_job *job)
{
    Skiff__FaultRequest request = SKIFF__FAULT_REQUEST__INIT;
    struct slice id = page_parameter(job, "name");
    request.body_case = SKIFF__FAULT_REQUEST__BODY_REMOVE;
    if (slice_is_null(id) || (str_parse_i64(id, &request.id) && request.id > 0))
        serve_fault_route(job, &request, NULL);
    else
        (void)page_fail(job, HTTP_NOT_FOUND, "there is no fault '%.*s': GET /faults lists their ids", SLICE_ARG(id));
}

void page_do_fault(struct page_job *job)
{
    Skiff__FaultRequest request = SKIFF__FAULT_REQUEST__INIT;
    Skiff__FaultAction action;
    skiff__fault_action__init(&action);
    request.body_case = SKIFF__FAULT_REQUEST__BODY_ACTION;
    request.action = &action;
    serve_fault_route(job, &request, &action.base);
}
