/* The life of a window, and all that ends a delivery. See share_window.h; share_acquire.c begins deliveries. */
#include "broker/coordinators/share/core/spans_internal.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#define BACKOFF_FACTOR 4
#define BACKOFF_MS_MAX 3600000

void share_window_init(struct share_window *window, const struct share_progress *stored, struct share_counters *counters)
{
    ASSERT(stored->start >= 0);
    *window = (struct share_window){.start = stored->start, .end = stored->start, .capacity = 4, .counters = counters};
    window->spans = mem_calloc(window->capacity, sizeof *window->spans);
    for (uint32_t i = 0; i < stored->count; i++) {
        const struct share_range *range = &stored->ranges[i];
        int64_t first = max_i64(range->first_offset, window->end);
        if (range->last_offset < first) continue;
        if (first > window->end) spans_append(window, (struct share_span){.first = window->end, .last = first - 1});
        spans_append(window, (struct share_span){.first = first,
                                                 .last = range->last_offset,
                                                 .state = (enum delivery_state)range->delivery_state,
                                                 .deliveries = range->delivery_count,
                                                 .lot_first = first,
                                                 .lot_size = range->last_offset - first + 1});
    }
    spans_tidy(window, &(struct share_progress){0});
}

void share_window_deinit(struct share_window *window)
{
    mem_free(window->spans);
    share_progress_deinit(&window->unsaved);
    *window = (struct share_window){0};
}

/* ---- the end of a delivery ---- */

/* What has failed several times will probably fail again right now. So each wait is longer, and the deliveries outlast a short outage. */
static int64_t delivery_backoff_ms(const struct share_rules *rules, int16_t deliveries)
{
    int64_t wait_ms = rules->backoff_ms;
    for (int16_t i = 1; i < deliveries && wait_ms < BACKOFF_MS_MAX; i++) wait_ms = min_i64(wait_ms * BACKOFF_FACTOR, BACKOFF_MS_MAX);
    return wait_ms;
}

static void end_delivery(struct share_window *window, const struct share_rules *rules, struct share_span *span, enum share_ack_type type,
                         int64_t now_ms, struct share_progress *changes)
{
    bool is_dead = type == SHARE_ACK_REJECT ||
                   (type == SHARE_ACK_RELEASE && span->deliveries + MUTANT("share_gives_up_early") >= rules->delivery_limit);
    span->until_ms = 0;
    span->owner = 0;
    span->is_rejected = type == SHARE_ACK_REJECT;
    if (is_dead) window->counters->archived += (uint64_t)span_size(span);
    if (is_dead && rules->has_dead_letters) {
        span->state = DELIVERY_ARCHIVING;
        span->owner = MUTANT("share_letter_before_save") ? 0 : window->saves_begun + 1;
    } else if (is_dead || type == SHARE_ACK_GAP)
        span->state = DELIVERY_ARCHIVED;
    else
        span->state = type == SHARE_ACK_ACCEPT ? DELIVERY_ACCEPTED : DELIVERY_AVAILABLE;
    if (span->state == DELIVERY_AVAILABLE && rules->backoff_ms > 0 && !MUTANT("share_redelivers_at_once"))
        span->until_ms = now_ms + delivery_backoff_ms(rules, span->deliveries);
    if (span->state == DELIVERY_AVAILABLE && MUTANT("share_release_not_saved")) return;
    spans_note(changes, span);
}

bool share_acks_are_sound(const struct share_ack *acks, int32_t count, bool may_renew)
{
    int64_t before = -1;
    for (const struct share_ack *ack = acks; ack < acks + count; before = ack++->last) {
        if (ack->first <= before || ack->first > ack->last || ack->type_count < 1) return false;
        if (ack->type_count > 1 && ack->last - ack->first != ack->type_count - 1) return false;
        for (int32_t i = 0; i < ack->type_count; i++)
            if (ack->types[i] < 0 || ack->types[i] > (may_renew ? SHARE_ACK_RENEW : SHARE_ACK_REJECT)) return false;
    }
    return true;
}

/* Kafka takes an acknowledgement below the start for a success. Then two members would both hear that they have accepted a record. */
static enum kafka_error check_share_ack(const struct share_window *window, const struct share_rules *rules, uint64_t member,
                                        const struct share_ack *ack, const char **why)
{
    *why = "Batch record not found. The offsets in the request are past the acquired records.";
    if (ack->last >= window->end) return window->count ? KAFKA_INVALID_REQUEST : KAFKA_INVALID_RECORD_STATE;
    *why = "The record is not acquired by this member: its lock has run out, or it was acknowledged before.";
    if (ack->first < window->start && !MUTANT("share_trusts_late_ack")) return KAFKA_INVALID_RECORD_STATE;
    for (uint32_t at = spans_find(window, ack->first); at < window->count && window->spans[at].first <= ack->last; at++)
        if (window->spans[at].state != DELIVERY_ACQUIRED || (window->spans[at].owner != member && !MUTANT("share_ignores_owner")))
            return KAFKA_INVALID_RECORD_STATE;
    *why = "Renewing acquisition locks is not enabled for the group.";
    if (!rules->may_renew && memchr(ack->types, SHARE_ACK_RENEW, (size_t)ack->type_count)) return KAFKA_INVALID_RECORD_STATE;
    *why = NULL;
    return KAFKA_NONE;
}

static void count_share_ack(struct share_counters *counters, enum share_ack_type type, uint64_t records)
{
    if (type == SHARE_ACK_ACCEPT) counters->accepted += records;
    if (type == SHARE_ACK_RELEASE) counters->released += records;
    if (type == SHARE_ACK_REJECT) counters->rejected += records;
}

static void take_share_ack(struct share_window *window, const struct share_rules *rules, const struct share_ack *ack, int64_t now_ms,
                           struct share_progress *changes)
{
    for (int64_t first = max_i64(ack->first, window->start), last = -1; first <= ack->last;) {
        enum share_ack_type type = (enum share_ack_type)ack->types[ack->type_count > 1 ? first - ack->first : 0];
        if (last < first) last = ack->type_count > 1 ? first : ack->last;
        while (last < ack->last && ack->types[last + 1 - ack->first] == (int8_t)type) last++;
        struct share_span *span = spans_cut(window, first, last);
        count_share_ack(window->counters, type, (uint64_t)span_size(span));
        if (type == SHARE_ACK_RENEW)
            span->until_ms = MUTANT("share_renew_ignored") ? span->until_ms : now_ms + rules->lock_ms;
        else
            end_delivery(window, rules, span, type, now_ms, changes);
        first = span->last + 1;
    }
}

enum kafka_error share_window_acknowledge(struct share_window *window, const struct share_rules *rules, uint64_t member,
                                          const struct share_ack *acks, int32_t count, int64_t now_ms, const char **why)
{
    struct share_progress changes = {0};
    for (int32_t i = 0; i < count; i++) {
        enum kafka_error error = check_share_ack(window, rules, member, &acks[i], why);
        if (error) return error;
    }
    for (int32_t i = 0; i < count; i++) take_share_ack(window, rules, &acks[i], now_ms, &changes);
    spans_tidy(window, &changes);
    return KAFKA_NONE;
}

void share_window_release(struct share_window *window, const struct share_rules *rules, uint64_t member, int64_t now_ms)
{
    struct share_progress changes = {0};
    for (struct share_span *span = window->spans; span < window->spans + window->count; span++)
        if (span->state == DELIVERY_ACQUIRED && (span->owner == member || MUTANT("share_close_releases_all")))
            end_delivery(window, rules, span, SHARE_ACK_RELEASE, now_ms, &changes);
    spans_tidy(window, &changes);
}

void share_window_tick(struct share_window *window, const struct share_rules *rules, int64_t now_ms)
{
    struct share_progress changes = {0};
    if (share_window_deadline(window) > now_ms) return;
    for (struct share_span *span = window->spans; span < window->spans + window->count; span++) {
        if (span->until_ms > now_ms) continue;
        span->until_ms = 0;
        if (span->state != DELIVERY_ACQUIRED || MUTANT("share_lock_never_ends")) continue;
        window->counters->expired += (uint64_t)span_size(span);
        end_delivery(window, rules, span, SHARE_ACK_RELEASE, now_ms, &changes);
    }
    spans_tidy(window, &changes);
}

int64_t share_window_deadline(const struct share_window *window)
{
    int64_t deadline_ms = INT64_MAX;
    for (uint32_t i = 0; i < window->count; i++)
        if (window->spans[i].until_ms > 0) deadline_ms = min_i64(deadline_ms, window->spans[i].until_ms);
    return deadline_ms;
}

void share_window_forget_delays(struct share_window *window)
{
    for (uint32_t i = 0; i < window->count; i++)
        if (window->spans[i].state == DELIVERY_AVAILABLE && window->spans[i].deliveries == 0) window->spans[i].until_ms = 0;
}

static int64_t archive_spans(struct share_window *window, int64_t first, int64_t last, enum delivery_state state)
{
    struct share_progress changes = {0};
    int64_t count = 0;
    for (int64_t offset = max_i64(first, window->start); offset <= last;) {
        struct share_span *span = spans_cut(window, offset, last);
        offset = span->last + 1;
        if (span->state != state) continue;
        count += span_size(span);
        span->state = DELIVERY_ARCHIVED;
        span->until_ms = 0;
        spans_note(&changes, span);
    }
    spans_tidy(window, &changes);
    return count;
}

int64_t share_window_skip_to(struct share_window *window, int64_t log_start)
{
    return log_start > window->start ? archive_spans(window, window->start, log_start - 1, DELIVERY_AVAILABLE) : 0;
}

bool share_window_is_in_use(const struct share_window *window)
{
    for (const struct share_span *span = window->spans; span < window->spans + window->count; span++)
        if (span->state == DELIVERY_ARCHIVING || (span->deliveries > 0 && span->until_ms > 0)) return true;
    return false;
}

/* ---- dead letters ---- */

int64_t share_window_count_archiving(const struct share_window *window)
{
    int64_t count = 0;
    for (const struct share_span *span = window->spans; span < window->spans + window->count; span++)
        if (span->state == DELIVERY_ARCHIVING) count += span_size(span);
    return count;
}

/* Before the save, the next leader could deliver the record again, and it would be both accepted and a dead letter. */
const struct share_span *share_window_dead_letters(const struct share_window *window)
{
    for (const struct share_span *span = window->spans; span < window->spans + window->count; span++)
        if (span->state == DELIVERY_ARCHIVING && span->owner <= window->saves_done) return span;
    return NULL;
}

void share_window_archive(struct share_window *window, int64_t first, int64_t last)
{
    (void)archive_spans(window, first, last, DELIVERY_ARCHIVING);
}

/* ---- saving ---- */

struct share_progress share_window_begin_save(struct share_window *window)
{
    struct share_progress save = window->unsaved;
    int64_t over = 0;
    ASSERT(window->has_unsaved && window->saves_begun == window->saves_done && save.start == window->start);
    for (const struct share_span *span = window->spans; span < window->spans + window->count; span++)
        if (delivery_is_over(span->state)) over += span_size(span);
    save.over_count = (int32_t)min_i64(over, INT32_MAX);
    window->unsaved = (struct share_progress){0};
    window->has_unsaved = false;
    window->saves_begun++;
    return save;
}
