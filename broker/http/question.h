/* Asks a loop of this process from another thread. The loop fills a report when its turn comes, which may be too late.
 *
 *   HTTP thread: question_ask() --env_post--> loop: fills the report --> HTTP thread: questions_await(), question_done()
 *
 * A report belongs to the loop until it is answered, and then to the thread that asked. If that thread gives up, the loop frees the report.
 * Both share only the gate: a lock around a few flags. It has a count of references, because a loop may answer late. */
#ifndef SKIFF_BROKER_HTTP_QUESTION_H
#define SKIFF_BROKER_HTTP_QUESTION_H

#include "broker/http/page_order.h"
#include "common/env.h"
#include "common/metrics.h"
#include "common/writer.h"

#define REPORT_REASON_MAX 160
#define ADMIN_PATIENCE_MS 3000 /* a healthy loop always answers sooner */

struct report {
    bool wants_metrics;     /* in: fill `metrics`, too */
    struct metrics metrics; /* out */
    uint64_t limits_reached[BUDGET_COUNT]; /* begins with the counts of the loop's env */
    bool is_ready;
    char reason[REPORT_REASON_MAX]; /* why it is not ready */
    size_t lagging_count;           /* replicas that have yet to join their ISR */
    bool awaits_upgrade;            /* then `reason` says so, and no logs are being recovered */
    bool awaits_vote;               /* see raft_node_awaits_vote() */
    struct writer quorum;           /* out, unless metrics are wanted: members of a JSON object about the controllers; may be empty */
    struct page_outlook outlook;    /* out, together with `quorum` */
};
/* Runs on the loop. */
typedef void report_fn(void *user, struct report *report);

/* The monotonic clock, for threads without a loop. */
int64_t admin_now_ms(void);

struct question_gate;
struct question_gate *gate_create(void);
/* Ends all waiting, now and later. */
void gate_close(struct question_gate *gate);
bool gate_is_closed(struct question_gate *gate);
void gate_unref(struct question_gate *gate);

struct question;
/* `offsets` may be NULL. Otherwise the page begins with the committed offsets of that one. */
struct question *question_ask(struct question_gate *gate, struct env *loop, report_fn *fill, void *user, bool wants_metrics,
                              uint32_t series_max, const struct metrics *offsets);
/* Waits for all answers, at most timeout_ms. Gives up questions without an answer by then: they become NULL in `questions`. */
void questions_await(struct question_gate *gate, struct question **questions, size_t count, int64_t timeout_ms);
/* After questions_await(). */
const struct report *question_report(const struct question *question);
/* Frees it; NULL is a no-op. */
void question_done(struct question *question);

/* An inquiry is a struct on the heap, with which a function runs on a loop. */
struct inquiry_type {
    void (*run)(void *inquiry);
    void (*destroy)(void *inquiry);
};
/* Waits for it. After false the loop has not answered in time, and the inquiry is no longer the caller's. */
NODISCARD bool question_inquire(struct question_gate *gate, struct env *loop, const struct inquiry_type *type, void *inquiry);

#endif
