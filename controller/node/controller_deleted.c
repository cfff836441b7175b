/* Deleted topics that are kept (controller/metadata/image_deleted.h), while this node is the active controller.
 *
 * Their time is counted by the monotonic clock, and written to the metadata once a minute. So a new controller, or a restart, can only make
 * it longer. */
#include "common/checked.h"
#include "common/mem.h"
#include "controller/control/deletion_control.h"
#include "controller/control/undelete_control.h"
#include "controller/metadata/image_deleted.h"
#include "controller/node/controller_internal.h"
#include "proto/codec.h"
#include "proto/pb.h"

#define COUNT_EVERY_MS 60000

struct deletion_clock {
    struct controller_node *controller;
    struct env_timer timer;
    bool is_running;    /* some deleted topic is kept */
    int64_t counted_us; /* the left_ms in the metadata count from this time on */
};

/* ---- the clock ---- */

int64_t deletions_uncounted_ms(const struct controller_node *node)
{
    const struct deletion_clock *clock = node->deletions;
    return clock && clock->is_running ? (env_now_us(node->env) - clock->counted_us) / 1000 : 0;
}

static void set_deletion_timer(struct deletion_clock *clock, int64_t now_us)
{
    struct controller_node *node = clock->controller;
    int64_t after_ms = COUNT_EVERY_MS;
    if (!clock->is_running) clock->counted_us = now_us;
    clock->is_running = map_count(&node->image.deleted) > 0;
    MAP_FOR_EACH (&node->image.deleted, const struct image_deleted_topic, deleted) after_ms = min_i64(after_ms, deleted->left_ms);
    if (clock->is_running)
        env_timer_set(node->env, &clock->timer, clock->counted_us + after_ms * 1000);
    else
        env_timer_clear(node->env, &clock->timer);
}

static void decide_deletion_time(struct operation *operation)
{
    struct controller_node *node = operation->controller;
    struct control control = operation_control(operation);
    deletion_count_time(&control);
    node->deletions->counted_us += control.uncounted_ms * 1000;
    MAP_FOR_EACH (&node->image.deleted, const struct image_deleted_topic, deleted)
        if (deleted->left_ms <= control.uncounted_ms)
            log_line(env_logger(node->env), LOG_INFO, "controller", "deleted topic %s was kept for %lld s, and is purged", deleted->name,
                     (long long)(deleted->delay_ms / 1000));
}

static const struct operation_kind COUNT_DELETION_TIME = {"count the time of deleted topics", operation_lock_all_brokers,
                                                          decide_deletion_time, NULL, false};

static void on_deletion_timer(struct env_timer *timer, int64_t)
{
    operation_submit(operation_create(CONTAINER_OF(timer, struct deletion_clock, timer)->controller, &COUNT_DELETION_TIME, NULL, SIZE_MAX));
}

void deletions_on_committed(struct controller_node *node, int64_t now_us)
{
    if (node->deletions && node->delta.deleted_changed) set_deletion_timer(node->deletions, now_us);
}

void deletions_begin_office(struct controller_node *node, int64_t now_us)
{
    node->deletions = mem_alloc(sizeof *node->deletions);
    node->deletions->controller = node;
    env_timer_init(&node->deletions->timer, on_deletion_timer);
    set_deletion_timer(node->deletions, now_us);
}

void deletions_end_office(struct controller_node *node)
{
    if (node->deletions) env_timer_clear(node->env, &node->deletions->timer);
    mem_free(node->deletions);
    node->deletions = NULL;
}

/* ---- requests ---- */

void deletions_decide_action(struct operation *operation)
{
    struct control control = operation_control(operation);
    struct delete_topics_response response;
    codec_set_defaults(KMSG_DELETE_TOPICS_RESPONSE, &response);
    operation->change.summary = undelete_answer(&control, forward_request(operation), &response);
    forward_answer(operation, &response);
}

static void decide_deleted_report(struct operation *operation)
{
    struct control control = operation_control(operation);
    Skiff__Outcome outcome;
    Skiff__ReportDeletedResponse response = SKIFF__REPORT_DELETED_RESPONSE__INIT;
    skiff__outcome__init(&outcome);
    response.outcome = &outcome;
    deletion_take_report(&control, operation->message);
    operation->answer = pb_pack(&response.base);
}

const struct operation_kind REPORT_DELETED = {"report on deleted topics", operation_lock_all_brokers, decide_deleted_report, NULL, false};
