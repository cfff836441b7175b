#include "broker/http/question.h"

#include "common/assert.h"
#include "common/mem.h"

#include <pthread.h>
#include <time.h>
#include <uv.h>

struct question_gate {
    pthread_mutex_t mutex;
    uv_cond_t changed;
    uint32_t references; /* under the mutex */
    bool is_closed;
};

struct question {
    struct env_message message;
    struct env *env;
    struct question_gate *gate;
    report_fn *fill;
    void *user;
    struct report report;
    const struct inquiry_type *inquiry_type; /* in place of `fill`, with `user` as the inquiry */
    /* Under the gate's mutex. */
    bool is_answered, is_dropped;
    bool is_given_up; /* the thread that asked has gone: the loop frees the question */
};

int64_t admin_now_ms(void)
{
    struct timespec now;
    int failed = clock_gettime(CLOCK_MONOTONIC, &now);
    ASSERT(!failed);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* ---- the gate ------------------------------------------------------------------------------------------------------ */

static void must(int failed) { ASSERT(!failed); }

struct question_gate *gate_create(void)
{
    struct question_gate *gate = mem_alloc(sizeof *gate);
    must(pthread_mutex_init(&gate->mutex, NULL));
    must(uv_cond_init(&gate->changed));
    gate->references = 1;
    return gate;
}

static void lock_question(struct question_gate *gate) { must(pthread_mutex_lock(&gate->mutex)); }
static void unlock_question(struct question_gate *gate) { must(pthread_mutex_unlock(&gate->mutex)); }

void gate_close(struct question_gate *gate)
{
    lock_question(gate);
    gate->is_closed = true;
    must(pthread_cond_broadcast(&gate->changed));
    unlock_question(gate);
}

bool gate_is_closed(struct question_gate *gate)
{
    lock_question(gate);
    bool is_closed = gate->is_closed;
    unlock_question(gate);
    return is_closed;
}

void gate_unref(struct question_gate *gate)
{
    lock_question(gate);
    ASSERT(gate->references > 0);
    uint32_t left = --gate->references;
    unlock_question(gate);
    if (left > 0) return;
    must(pthread_cond_destroy(&gate->changed));
    must(pthread_mutex_destroy(&gate->mutex));
    mem_free(gate);
}

/* ---- on the loop --------------------------------------------------------------------------------------------------- */

static void free_question(struct question *question)
{
    struct question_gate *gate = question->gate;
    metrics_deinit(&question->report.metrics);
    writer_deinit(&question->report.quorum);
    if (question->inquiry_type) question->inquiry_type->destroy(question->user);
    mem_free(question);
    gate_unref(gate);
}

static void stop_question(struct question *question, bool is_answered)
{
    struct question_gate *gate = question->gate;
    lock_question(gate);
    bool is_given_up = question->is_given_up;
    question->is_answered = is_answered;
    question->is_dropped = !is_answered;
    must(pthread_cond_broadcast(&gate->changed));
    unlock_question(gate); /* from here on the question belongs to the thread that asked, unless it has given up */
    if (is_given_up) free_question(question);
}

static bool is_question_wanted(struct question *question)
{
    lock_question(question->gate);
    bool is_wanted = !question->is_given_up;
    unlock_question(question->gate);
    return is_wanted;
}

static void deliver_question(struct env_message *message, int64_t now_us)
{
    struct question *question = CONTAINER_OF(message, struct question, message);
    bool is_answered = is_question_wanted(question);
    question->report.metrics.now_us = now_us;
    memcpy(question->report.limits_reached, env_budgets(question->env)->counts, sizeof question->report.limits_reached);
    if (is_answered && question->inquiry_type) question->inquiry_type->run(question->user);
    if (is_answered && question->fill) question->fill(question->user, &question->report);
    stop_question(question, is_answered);
}

static void drop_question(struct env_message *message) { stop_question(CONTAINER_OF(message, struct question, message), false); }

/* ---- who asks ------------------------------------------------------------------------------------------------------ */

static struct question *create_question(struct question_gate *gate, struct env *loop, void *user, uint32_t series_max)
{
    struct question *question = mem_alloc(sizeof *question);
    question->message = (struct env_message){.deliver = deliver_question, .dropped = drop_question};
    question->gate = gate;
    question->env = loop;
    question->user = user;
    metrics_init(&question->report.metrics, series_max);
    lock_question(gate);
    gate->references++;
    unlock_question(gate);
    return question;
}

struct question *question_ask(struct question_gate *gate, struct env *loop, report_fn *fill, void *user, bool wants_metrics,
                              uint32_t series_max, const struct metrics *offsets)
{
    struct question *question = create_question(gate, loop, user, series_max);
    question->fill = fill;
    question->report.wants_metrics = wants_metrics;
    if (offsets) metrics_merge_one(&question->report.metrics, offsets, METRIC_GROUP_OFFSET);
    env_post(loop, &question->message);
    return question;
}

bool question_inquire(struct question_gate *gate, struct env *loop, const struct inquiry_type *type, void *inquiry)
{
    struct question *question = create_question(gate, loop, inquiry, 0);
    question->inquiry_type = type;
    env_post(loop, &question->message);
    questions_await(gate, &question, 1, ADMIN_PATIENCE_MS);
    if (!question) return false;
    question->inquiry_type = NULL;
    free_question(question);
    return true;
}

static bool are_over(struct question *const *questions, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!questions[i]->is_answered && !questions[i]->is_dropped) return false;
    return true;
}

void questions_await(struct question_gate *gate, struct question **questions, size_t count, int64_t timeout_ms)
{
    struct list dropped; /* questions whose loop has ended: freed here */
    uint64_t now_ns = uv_hrtime(), until_ns = now_ns + (uint64_t)timeout_ms * 1000000;
    list_init(&dropped);
    lock_question(gate);
    for (; now_ns < until_ns && !gate->is_closed && !are_over(questions, count); now_ns = uv_hrtime())
        (void)uv_cond_timedwait(&gate->changed, &gate->mutex, until_ns - now_ns);
    for (size_t i = 0; i < count; i++) {
        struct question *question = questions[i];
        if (question->is_answered) continue;
        questions[i] = NULL;
        question->is_given_up = true;
        if (question->is_dropped) list_push_back(&dropped, &question->message.node);
    }
    unlock_question(gate);
    for (struct list_node *node; (node = list_pop_front(&dropped));) free_question(CONTAINER_OF(node, struct question, message.node));
}

const struct report *question_report(const struct question *question) { return question ? &question->report : NULL; }

void question_done(struct question *question)
{
    if (question) free_question(question);
}
