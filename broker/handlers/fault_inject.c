/* Finds the rule that hits a request, and applies the effects that come before its handler. See faults.h. */
#include "broker/handlers/faults.h"
#include "broker/handlers/shards.h"
#include "proto/api.h"

/* The connection answers SASL itself. */
bool fault_can_hit_api(int16_t api_key)
{
    static const bool is_served[API_INDEX_COUNT] = {
#define HANDLER(key, ...) [API_INDEX(key)] = true,
#include "broker/handlers/handlers.def"
#undef HANDLER
    };
    return is_served[API_INDEX(api_key)] && api_key != API_SASL_HANDSHAKE && api_key != API_SASL_AUTHENTICATE;
}

/* A fetch session may be spread over shards, so its topics are not known here. The client is told that its session is gone instead, and
 * repeats the fetch with all topics. Returns true in that case. */
static bool ends_fetch_session(struct call *call, const struct fault_candidate *request)
{
    const struct shard_faults *faults = call->dispatch->faults;
    for (size_t i = 0; i < faults->rule_count; i++) call->needs_full_fetch |= fault_rule_needs_full_fetch(faults->rules[i], request);
    return call->needs_full_fetch && ((const struct fetch_request *)request->message)->session_epoch > 0;
}

static struct fault_rule *find_hitting_rule(struct call *call, const void *message)
{
    const struct shard_faults *faults = call->dispatch->faults;
    const struct fault_candidate request = {call->api_key, call->api_version, call->request->client_id, message, call_image(call)};
    if (!fault_can_hit_api(call->api_key) || ends_fetch_session(call, &request)) return NULL;
    for (size_t i = 0; i < faults->rule_count; i++)
        if (fault_rule_matches(faults->rules[i], &request) && call_may_begin(call, message) && fault_rule_hit(faults->rules[i]))
            return faults->rules[i];
    return NULL;
}

/* The refusal repeats names from the request, whose frame may be released before the real answer is there. */
static bool prepare_fault_refusal(struct call *call, const void *message)
{
    const void *response = call_make_refusal(call, message, call->fault->error);
    struct writer w = {0};
    if (api_response_header_version(call->api_key, call->api_version) > 0) writer_u8(&w, 0);
    bool is_encoded = response && codec_encode_answer(call->api_key, call->api_version, response, &w) == ERR_OK;
    if (is_encoded) call->fault_refusal = arena_copy(&call->arena, writer_slice(&w));
    writer_deinit(&w);
    return is_encoded;
}

bool fault_inject(struct call *call, const void *message)
{
    bool is_relayed = call->request->stand_in != NULL;
    call->fault = fault_rule_ref(is_relayed ? shard_relay_fault(call->request) : find_hitting_rule(call, message));
    if (!call->fault || is_relayed) return false;
    call->dispatch->faults->injected_count++;
    enum fault_effect effect = call->fault->effect;
    bool fails_whole = effect == EFFECT_REQUEST_ERROR || (effect == EFFECT_ERROR_AFTER && call->api_key != API_PRODUCE);
    if (fails_whole && !prepare_fault_refusal(call, message))
        call_close(call, "the error of fault %lld does not fit into the response", (long long)call->fault->id);
    else if (effect == EFFECT_REQUEST_ERROR || effect == EFFECT_CLOSE || effect == EFFECT_HANG)
        call_finish(call);
    else
        return false;
    return true;
}
