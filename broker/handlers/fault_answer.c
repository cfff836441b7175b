/* Delays, replaces or drops the answer of a call that a rule has hit. See faults.h. */
#include "broker/handlers/faults.h"
#include "proto/api.h"
#include "proto/pb.h"

#include <stdarg.h>
#include <stdio.h>

/* Its call has ended, but its request is not finished. */
struct held_answer {
    struct list_node node;
    struct env *env;
    struct env_timer timer;
    struct request *request;
    struct fault_rule *rule;
    size_t count;
    struct env_piece pieces[];
};

static void drop_answer_pieces(const struct env_piece *pieces, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        buf_unref(pieces[i].buf);
        env_file_unref(pieces[i].file);
    }
}

static void pass_answer_on(struct request *request, struct env_piece *pieces, size_t count)
{
    if (count > 0)
        request_respond_with_room(request, pieces, count);
    else
        request_finish(request);
}

/* Clients expect answers in the order of their requests, so one can only be lost together with its connection. */
static void end_held_answer(struct request *request)
{
    struct held_answer *held = request->user;
    list_remove(&held->node);
    env_timer_clear(held->env, &held->timer);
    if (held->rule->effect == EFFECT_DELAY) {
        pass_answer_on(request, held->pieces, held->count);
    } else {
        drop_answer_pieces(held->pieces, held->count);
        /* This is no warning, because the test has asked for it. */
        log_line(env_logger(held->env), LOG_INFO, "faults", "fault %lld has hit %s, and closes its connection", (long long)held->rule->id,
                 api_name(request->api_key));
        request_end_connection(request);
    }
    fault_rule_unref(held->rule);
    mem_free(held);
}

static void on_held_answer_due(struct env_timer *timer, int64_t)
{
    end_held_answer(CONTAINER_OF(timer, struct held_answer, timer)->request);
}

/* A close waits for the timer, too: it abandons other requests, which must not happen inside a coordinator's callback. */
static void hold_answer(struct call *call, const struct env_piece *pieces, size_t count)
{
    struct held_answer *held = mem_alloc(sizeof *held + count * sizeof *pieces);
    *held = (struct held_answer){.env = call->dispatch->env, .request = call->request, .rule = fault_rule_ref(call->fault), .count = count};
    for (size_t i = 0; i < count; i++) held->pieces[i] = pieces[i];
    list_push_back(&call->dispatch->faults->held, &held->node);
    call->request->user = held;
    call->request->on_abandoned = end_held_answer;
    env_timer_init(&held->timer, on_held_answer_due);
    if (held->rule->is_removed)
        env_timer_set(held->env, &held->timer, env_now_us(held->env));
    else if (held->rule->effect != EFFECT_HANG)
        env_timer_set(held->env, &held->timer, env_now_us(held->env) + held->rule->spec->delay_ms * 1000);
}

void fault_answer(struct call *call, struct env_piece *pieces, size_t count)
{
    bool is_throttle = call->fault->effect == EFFECT_THROTTLE;
    if (call->watch && call->request->connection) call->watch->has_hit = true;
    if (is_throttle && count == 0) (void)call_throttle(call); /* acks=0 */
    if (!slice_is_null(call->fault_refusal)) {
        drop_answer_pieces(pieces, count);
        request_respond_buf(call->request, buf_copy(call->fault_refusal));
    } else if (is_throttle || call->fault->error || !call->request->connection) {
        pass_answer_on(call->request, pieces, count);
    } else {
        hold_answer(call, pieces, count);
    }
}

void fault_release_answers(struct dispatch *dispatch, const struct fault_rule *rule)
{
    LIST_FOR_EACH (&dispatch->faults->held, node) {
        struct held_answer *held = CONTAINER_OF(node, struct held_answer, node);
        if (held->rule == rule) env_timer_set(held->env, &held->timer, env_now_us(held->env));
    }
}

/* ---- answers to `skiff fault` ---- */

enum request_progress fault_admin_respond(struct request *request, const Skiff__FaultResponse *response)
{
    request_respond_buf(request, pb_pack(&response->base));
    return REQUEST_DONE;
}

enum request_progress fault_admin_refuse(struct request *request, enum kafka_error error, const char *format, ...)
{
    char message[LOG_LINE_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    Skiff__FaultResponse response;
    skiff__fault_response__init(&response);
    response.error = error;
    response.error_message = message;
    return fault_admin_respond(request, &response);
}
