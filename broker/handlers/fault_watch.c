/* Follows a request from its arrival to its response, because rules come and go while it waits. See faults.h. */
#include "broker/handlers/faults.h"
#include "proto/api.h"

void fault_watch_begin(struct call *call, const struct fault_candidate *request)
{
    call->watch = arena_alloc(&call->arena, sizeof *call->watch);
    *call->watch = (struct fault_watch){
        .request = *request, .frame = buf_ref(call->request->frame), .last_serial = call->dispatch->faults->last_serial};
}

bool fault_watch_prepare_refusal(struct call *call)
{
    enum fault_effect effect = call->fault->effect;
    if (effect != EFFECT_REQUEST_ERROR && (effect != EFFECT_ERROR_AFTER || call->api_key == API_PRODUCE)) return true;
    const void *response = call_make_refusal(call, call->watch->request.message, call->fault->error);
    LOCAL_WRITER(w, 0);
    if (api_response_header_version(call->api_key, call->api_version) > 0) writer_u8(&w, 0);
    bool is_encoded = response && codec_encode_answer(call->api_key, call->api_version, response, &w) == ERR_OK;
    if (is_encoded) call->fault_refusal = arena_copy(&call->arena, writer_slice(&w));
    return is_encoded;
}

static void free_call_from_rule(struct call *call)
{
    fault_rule_settle(call->fault, false);
    fault_rule_unref(call->fault);
    call->fault = NULL;
    call->fault_refusal = SLICE_NULL;
}

/* An error, a close and a hang promise that the request is not carried out. That is too late for a write that waits for its replicas. The
 * APIs named here wait for something to hand to their client, and Kafka, too, may fail them during that wait. */
static bool may_take_waiting_request(const struct fault_rule *rule, int16_t api_key)
{
    enum fault_effect effect = rule->effect;
    if (effect == EFFECT_DELAY || effect == EFFECT_THROTTLE || effect == EFFECT_LOSE_ANSWER || effect == EFFECT_ERROR_AFTER) return true;
    return api_key == API_FETCH || api_key == API_SHARE_FETCH || api_key == API_JOIN_GROUP || api_key == API_SYNC_GROUP;
}

void fault_watch_review(struct call *call, const struct fetch_response *fetched)
{
    const struct shard_faults *faults = call->dispatch->faults;
    struct fault_watch *watch = call->watch;
    if (watch->is_reviewed) return;
    watch->is_reviewed = true;
    watch->request.fetched = fetched;
    if (call->fault && call->fault->is_removed && !watch->has_hit) free_call_from_rule(call);
    for (size_t i = 0; !call->fault && i < faults->rule_count; i++) {
        struct fault_rule *rule = faults->rules[i];
        if (rule->serial <= watch->last_serial || !may_take_waiting_request(rule, call->api_key)) continue;
        if (!fault_rule_matches(rule, &watch->request) || !fault_rule_take(rule)) continue;
        call->fault = fault_rule_ref(rule);
        if (!fault_watch_prepare_refusal(call)) free_call_from_rule(call);
    }
}

void fault_watch_end(struct call *call)
{
    if (call->fault) fault_rule_settle(call->fault, call->watch->has_hit);
    if (call->watch->has_hit) call->dispatch->faults->injected_count++;
    buf_unref(call->watch->frame);
}
