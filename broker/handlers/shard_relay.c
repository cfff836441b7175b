/* Has a whole request served by other shards, each with a stand-in (proto/net/stand_in.h). See shards.h. */
#include "broker/handlers/faults.h"
#include "broker/handlers/shards.h"
#include "proto/api.h"
#include "proto/net/stand_in.h"

enum { RELAY_ABANDONED = 1 };
enum { RELAY_UNBLOCKED = 1, RELAY_FRAME_RELEASED = 2, RELAY_ALL_NOTES = 3 };

struct relay_leg {
    struct errand_leg leg;
    struct dispatch *shard;
    struct stand_in stand_in;
    struct list_node in_shard; /* in shard->visitors */
    uint32_t notes;            /* home's */
};

struct relay {
    struct errand errand;
    struct request *request;
    struct call *call;
    struct fault_rule *fault;
    uint32_t notes; /* that all legs have sent */
    size_t leg_count;
    struct relay_leg legs[];
};

static struct relay *relay_of(struct errand *errand) { return CONTAINER_OF(errand, struct relay, errand); }
static struct relay_leg *relay_leg_of(struct stand_in *stand_in) { return CONTAINER_OF(stand_in, struct relay_leg, stand_in); }

/* ---- at the shard that serves ---- */

static void on_stand_in_unblocked(struct stand_in *stand_in) { errand_note(&relay_leg_of(stand_in)->leg, RELAY_UNBLOCKED); }
static void on_stand_in_frame_released(struct stand_in *stand_in) { errand_note(&relay_leg_of(stand_in)->leg, RELAY_FRAME_RELEASED); }

static void on_stand_in_finished(struct stand_in *stand_in)
{
    struct relay_leg *leg = relay_leg_of(stand_in);
    if (list_is_linked(&leg->in_shard)) list_remove(&leg->in_shard);
    errand_return(&leg->leg);
}

static void begin_relay_leg(struct errand_leg *base, int64_t)
{
    struct relay_leg *leg = CONTAINER_OF(base, struct relay_leg, leg);
    list_push_back(&leg->shard->visitors, &leg->in_shard);
    enum request_progress progress = leg->shard->admit(leg->shard->admit_user, leg->stand_in.request);
    if (!base->has_returned && progress == REQUEST_PARKED) errand_note(base, RELAY_UNBLOCKED);
}

static void abandon_relay_leg(struct errand_leg *base, uint32_t) { stand_in_abandon(&CONTAINER_OF(base, struct relay_leg, leg)->stand_in); }

struct fault_rule *shard_relay_fault(const struct request *request)
{
    return request->stand_in->is_copy ? relay_of(relay_leg_of(request->stand_in)->leg.errand)->fault : NULL;
}

void dispatch_dismiss_visitors(struct dispatch *dispatch)
{
    for (struct list_node *node; (node = list_pop_front(&dispatch->visitors));)
        stand_in_abandon(&CONTAINER_OF(node, struct relay_leg, in_shard)->stand_in);
}

/* ---- at home ---- */

static void on_relay_note(struct errand_leg *base, uint32_t notes)
{
    struct relay *relay = relay_of(base->errand);
    uint32_t news = RELAY_ALL_NOTES & ~relay->notes;
    CONTAINER_OF(base, struct relay_leg, leg)->notes |= notes;
    for (size_t i = 0; i < relay->leg_count; i++) news &= relay->legs[i].notes;
    relay->notes |= news;
    if (news & RELAY_FRAME_RELEASED) request_release_frame(relay->request);
    if (news & RELAY_UNBLOCKED) request_unblock(relay->request);
}

static void on_relay_leg_back(struct errand_leg *leg, int64_t)
{
    if (leg->errand->pending > 1) on_relay_note(leg, RELAY_ALL_NOTES);
}

static void merge_relayed_answers(struct relay *relay)
{
    struct call *call = relay->call;
    enum kmsg kmsg = api_response(call->api_key);
    void *merged = NULL;
    call->arena.cap = call->arena.used + relay->leg_count * call->cost.size;
    for (size_t i = 0; i < relay->leg_count; i++) {
        void *answer = arena_alloc(&call->arena, codec_struct_size(kmsg));
        struct slice body = stand_in_response_body(relay->legs[i].stand_in.answer, call->api_key, call->api_version);
        if (codec_decode_exact(kmsg, call->api_version, body, &call->arena, answer) != ERR_OK || call_is_too_much(call)) {
            (void)call_refuse_too_much(call);
            return;
        }
        if (merged)
            shard_merge(call, merged, answer);
        else
            merged = answer;
    }
    call_respond(call, merged);
}

static void on_all_relayed(struct errand *errand, int64_t)
{
    struct relay *relay = relay_of(errand);
    struct buf *answer = relay->legs[0].stand_in.answer;
    for (const struct relay_leg *leg = relay->legs; leg < relay->legs + relay->leg_count; leg++) {
        if (leg->stand_in.answer) continue;
        request_close(relay->request, "%s", leg->stand_in.refusal ? leg->stand_in.refusal : "a shard has not responded");
        if (relay->call) call_end(relay->call);
        return;
    }
    if (relay->call && relay->legs[0].stand_in.is_of_broker) call_is_of_broker(relay->call);
    if (!relay->call)
        request_respond_buf(relay->request, buf_ref(answer));
    else if (relay->leg_count == 1)
        call_respond_encoded(relay->call, answer, stand_in_response_body(answer, relay->call->api_key, relay->call->api_version));
    else
        merge_relayed_answers(relay);
}

static void deinit_relay(struct errand *errand)
{
    struct relay *relay = relay_of(errand);
    for (size_t i = 0; i < relay->leg_count; i++) stand_in_deinit(&relay->legs[i].stand_in);
    if (relay->fault) fault_rule_unref(relay->fault);
}

static const struct errand_type RELAY_ERRAND = {.begin = begin_relay_leg,
                                                .on_signal = abandon_relay_leg,
                                                .on_note = on_relay_note,
                                                .on_back = on_relay_leg_back,
                                                .on_done = on_all_relayed,
                                                .deinit = deinit_relay};

static void on_relay_abandoned(struct request *request)
{
    struct relay *relay = request->user;
    struct call *call = relay->call;
    errand_abandon(&relay->errand, RELAY_ABANDONED);
    request_finish(request);
    if (call) call_end(call);
}

enum request_progress shard_relay(struct dispatch *dispatch, struct request *request, struct call *call, shard_set shards)
{
    ASSERT(shards != shard_set_of_home(dispatch));
    struct relay *relay = mem_alloc(sizeof *relay + shard_set_count(shards) * sizeof *relay->legs);
    errand_init(&relay->errand, &RELAY_ERRAND, dispatch->env);
    relay->request = request;
    relay->call = call;
    if (call && call->fault && call->fault->effect == EFFECT_ENTRY_ERROR) relay->fault = fault_rule_ref(call->fault);
    while (shards) {
        struct relay_leg *leg = &relay->legs[relay->leg_count++];
        leg->shard = shard_set_pop(dispatch, &shards);
        errand_add(&relay->errand, &leg->leg, leg->shard->env);
        stand_in_init(&leg->stand_in, request);
        leg->stand_in.origin.is_repeat = leg > relay->legs;
        leg->stand_in.on_unblocked = on_stand_in_unblocked;
        leg->stand_in.on_frame_released = on_stand_in_frame_released;
        leg->stand_in.on_finished = on_stand_in_finished;
    }
    request->user = relay;
    request->on_abandoned = on_relay_abandoned;
    if (call) call_pause(call);
    errand_start(&relay->errand);
    return REQUEST_BLOCKED;
}
