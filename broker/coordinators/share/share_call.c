/* A ShareFetch or ShareAcknowledge while it waits. See queues.h. */
#include "broker/coordinators/share/queues_internal.h"

#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#define FIRST_LOOK_MS 50 /* a fetch waits at least this long, since even records that are there must first be read */
#define LOCK_PARTS    2  /* a fetch that has records waits for this part of their lock at most */

static void look_at_share_call(struct share_call *call)
{
    if (!list_is_linked(&call->in_due)) list_push_back(&call->queues->due, &call->in_due);
    soon_ask(&call->queues->work);
}

void share_part_stop_fetching(struct share_part *part, enum kafka_error error)
{
    struct share_call *call = part->call;
    if (!part->fetched) return;
    if (part->fetched->users == 0) queue_wake(part->fetched);
    part->fetched->fetch_ended_us = env_now_us(part->fetched->queues->env);
    list_remove(&part->in_fetchers);
    part->fetched = NULL;
    if (part->bytes == 0) part->error = error;
    call->fetching--;
    call->has_waited |= error != KAFKA_NONE; /* the client must learn of it at once */
    look_at_share_call(call);
}

void share_part_saved(struct share_part *part, enum kafka_error error)
{
    list_remove(&part->in_savers);
    part->ack_error = error;
    part->call->saving--;
    look_at_share_call(part->call);
}

static void end_share_wait_at(struct share_call *call, int64_t at_us)
{
    call->wait_until_us = at_us;
    env_timer_set(call->queues->env, &call->timer, at_us);
}

/* The locks run while the fetch waits for its min_bytes. If they ran out, records would use up their deliveries on the way. */
void share_part_fed(struct share_part *part, int64_t bytes)
{
    int64_t latest_us = env_now_us(part->call->queues->env) + part->fetched->rules.lock_ms * INT64_C(1000) / LOCK_PARTS;
    if (latest_us < part->call->wait_until_us && !MUTANT("share_waits_out_lock")) end_share_wait_at(part->call, latest_us);
    part->bytes += bytes;
    part->call->bytes += bytes;
    look_at_share_call(part->call);
}

void share_call_stop_fetching(struct share_call *call)
{
    for (size_t i = 0; call->fetching > 0 && i < call->part_count; i++) share_part_stop_fetching(&call->parts[i], KAFKA_NONE);
    if (call->session) call->session->fetch = NULL;
    call->session = NULL;
    env_timer_clear(call->queues->env, &call->timer);
}

/* A fetch that has room for more stays for one more round. The reads that its queues have just begun are back by then, unless they need the
 * disk or new records. */
void share_calls_answer(struct queues *queues, int64_t now_us)
{
    struct list lingering;
    list_init(&lingering);
    for (struct list_node *node; (node = list_first(&queues->due));) {
        struct share_call *call = CONTAINER_OF(node, struct share_call, in_due);
        bool is_full = call->bytes > 0 && call->wish.records <= 0, has_enough = call->bytes > 0 && call->bytes >= call->min_bytes;
        if (is_full || (has_enough && call->has_lingered) || call->has_waited || call->fetching == 0) share_call_stop_fetching(call);
        list_remove(node);
        call->has_lingered = has_enough;
        if (call->fetching > 0 && has_enough) list_push_back(&lingering, node);
        if (call->fetching == 0 && call->saving == 0) call->done(call, now_us);
    }
    for (struct list_node *node; (node = list_pop_front(&lingering));) list_push_back(&queues->due, node);
}

static void on_share_wait_over(struct env_timer *timer, int64_t)
{
    struct share_call *call = CONTAINER_OF(timer, struct share_call, timer);
    call->has_waited = true;
    look_at_share_call(call);
}

static enum kafka_error acknowledge_part(struct share_session *session, struct share_part *part)
{
    struct queues *queues = session->queues;
    enum kafka_error error = queues_check_leader(queues, part->target);
    struct queue *queue = error ? NULL : queue_find(queues, session->group, part->target, false);
    if (!queue || queue->phase != QUEUE_SERVING) return error ? error : KAFKA_INVALID_RECORD_STATE;
    queue_look_at_settings(queue);
    error = share_window_acknowledge(&queue->window, &queue->rules, session->member, part->acks, part->ack_count,
                                     env_now_us(queues->env) / 1000, &part->ack_message);
    if (error) return error;
    part->save = share_window_save_needed(&queue->window);
    list_push_back(&queue->savers, &part->in_savers);
    part->call->saving++;
    queue_wake(queue);
    return KAFKA_NONE;
}

static void begin_fetching_part(struct share_session *session, struct share_part *part)
{
    struct session_entry *entry = part->entry;
    part->error = queues_check_leader(session->queues, part->target);
    part->call->has_waited |= part->error != KAFKA_NONE;
    if (part->error) return;
    bool is_new_user = !entry->queue;
    if (is_new_user) {
        entry->queue = queue_find(session->queues, session->group, part->target, true);
        entry->queue->users++;
    }
    queue_check_for_reset(entry->queue, is_new_user);
    part->fetched = entry->queue;
    list_push_back(&entry->queue->fetchers, &part->in_fetchers);
    part->call->fetching++;
    queue_wake(entry->queue);
}

/* Another partition comes first each time, so that a busy one does not starve the others. */
void share_call_start(struct share_session *session, struct share_call *call)
{
    struct queues *queues = call->queues = session->queues;
    call->wish.member = session->member;
    env_timer_init(&call->timer, on_share_wait_over);
    for (size_t i = 0; i < call->part_count; i++) {
        struct share_part *part = &call->parts[(i + (size_t)session->epoch) % call->part_count];
        part->call = call;
        if (part->ack_count > 0) part->ack_error = acknowledge_part(session, part);
        if (part->entry) begin_fetching_part(session, part);
    }
    if (call->fetching > 0) {
        call->session = session;
        session->fetch = call;
        end_share_wait_at(call, env_now_us(queues->env) + max_i64(call->max_wait_ms, FIRST_LOOK_MS) * 1000);
    }
    look_at_share_call(call);
}

void share_call_end(struct share_call *call)
{
    share_call_stop_fetching(call);
    for (struct share_part *part = call->parts; part < call->parts + call->part_count; part++) {
        if (list_is_linked(&part->in_savers)) list_remove(&part->in_savers);
        for (size_t i = 0; i < part->piece_count; i++) buf_unref(part->pieces[i].buf);
        mem_free(part->pieces);
        mem_free(part->grant.bytes);
        share_progress_deinit(&part->grant.acquired);
    }
    if (list_is_linked(&call->in_due)) list_remove(&call->in_due);
}
