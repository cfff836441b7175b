/* The window of a share group. The input is a log, and then what members, the clock, saves and leaders do. A model with one entry for each
 * offset says what may be handed out, which acknowledgements succeed, and what a save stores. */
#include "broker/coordinators/share/core/share_window.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/reader.h"
#include "tests/fuzz/fuzz.h"

#define RUNS      12
#define OFFSETS   (RUNS * 8)
#define MEMBERS   3
#define STEPS_MAX 400

struct modelled {
    enum delivery_state state;
    int deliveries;
    uint64_t owner;
    int64_t until_ms;
};

struct play {
    struct reader input;
    struct share_rules rules;
    struct share_run runs[RUNS];
    const struct share_run *run_of[OFFSETS];
    struct share_window window;
    struct share_counters counters;
    struct share_progress stored, saving;
    int64_t now_ms, end;
    /* Each offset now; as the next save will have it; as the running one has it; as it is stored. Runs without records stay available. */
    struct modelled now[OFFSETS], noted[OFFSETS], on_its_way[OFFSETS], kept[OFFSETS];
};

static uint32_t draw_below(struct play *play, uint32_t count) { return reader_u8(&play->input) % count; }

static void draw_share_rules(struct play *play)
{
    play->rules.delivery_limit = 2 + (int32_t)draw_below(play, 6);
    play->rules.locks_max = 1 + (int32_t)draw_below(play, OFFSETS);
    play->rules.lock_ms = 1 + (int32_t)draw_below(play, 100);
    play->rules.has_dead_letters = draw_below(play, 2);
    play->rules.may_renew = true;
}

/* A run continues the batch before it, begins one, or has no records. */
static void draw_share_log(struct play *play)
{
    for (uint32_t i = 0; i < RUNS; i++) {
        uint32_t bits = reader_u8(&play->input), kind = bits >> 3 & 3;
        struct share_run run = {.first = play->end, .last = play->end + (bits & 7)};
        if (kind > 0) {
            run.at = kind == 1 && i > 0 && play->runs[i - 1].size > 0 ? play->runs[i - 1].at : 10 * i;
            run.size = 10;
            run.due_ms = bits >> 7 ? 100 * (bits >> 5 & 3) : 0;
        }
        play->runs[i] = run;
        while (play->end <= run.last) play->run_of[play->end++] = &play->runs[i];
    }
}

static void model_state(struct play *play, int64_t offset, enum delivery_state state)
{
    play->noted[offset] = play->now[offset] = (struct modelled){.state = state, .deliveries = play->now[offset].deliveries};
}

static void model_end(struct play *play, int64_t offset, enum share_ack_type type)
{
    bool is_dead = type == SHARE_ACK_REJECT || (type == SHARE_ACK_RELEASE && play->now[offset].deliveries >= play->rules.delivery_limit);
    static const enum delivery_state states[] = {DELIVERY_ARCHIVED, DELIVERY_ACCEPTED, DELIVERY_AVAILABLE};
    if (type == SHARE_ACK_RENEW)
        play->now[offset].until_ms = play->now_ms + play->rules.lock_ms;
    else
        model_state(play, offset, !is_dead ? states[type] : play->rules.has_dead_letters ? DELIVERY_ARCHIVING : DELIVERY_ARCHIVED);
}

/* ---- steps ---- */

static void model_granted(struct play *play, const struct share_grant *grant, const struct share_range *range, uint64_t member)
{
    for (int64_t offset = range->first_offset; offset <= range->last_offset; offset++) {
        const struct share_run *run = play->run_of[offset];
        struct modelled *record = &play->now[offset];
        bool is_sent = false;
        for (uint32_t i = 0; i < grant->bytes_count; i++) is_sent |= run->at - grant->bytes[i].at < grant->bytes[i].size;
        ASSERT(run->size > 0 && is_sent && run->due_ms <= play->now_ms);
        ASSERT(record->state == DELIVERY_AVAILABLE && range->delivery_count == record->deliveries + 1);
        *record = (struct modelled){DELIVERY_ACQUIRED, range->delivery_count, member, play->now_ms + play->rules.lock_ms};
    }
}

/* As a queue does it: in several rounds, each of which sees a part of the log. Returns whether the window has changed. */
static bool play_fetch(struct play *play, struct share_wish wish, uint32_t runs_at_once)
{
    struct share_grant grant = {0};
    int64_t wanted = wish.records, count = 0, offset = 0;
    bool has_changed = false;
    while ((offset = share_window_next(&play->window, &play->rules, grant.next)) != SHARE_UNKNOWN && offset < play->end) {
        const struct share_run *first = play->run_of[offset];
        uint32_t run_count = (uint32_t)min_i64(runs_at_once, play->runs + RUNS - first);
        if (!share_window_acquire(&play->window, &play->rules, first, run_count, &wish, &grant, play->now_ms)) break;
        has_changed = true;
    }
    for (uint32_t i = 0; i < grant.acquired.count; i++) {
        ASSERT(i == 0 || grant.acquired.ranges[i].first_offset > grant.acquired.ranges[i - 1].last_offset);
        model_granted(play, &grant, &grant.acquired.ranges[i], wish.member);
        count += grant.acquired.ranges[i].last_offset - grant.acquired.ranges[i].first_offset + 1;
    }
    ASSERT(wish.records == wanted - count && (!wish.is_exact || count <= wanted));
    share_progress_deinit(&grant.acquired);
    mem_free(grant.bytes);
    return has_changed;
}

static void play_drawn_fetch(struct play *play)
{
    struct share_wish wish = {.member = 1 + draw_below(play, MEMBERS)};
    wish.records = 1 + draw_below(play, 32);
    wish.bytes = draw_below(play, 100);
    wish.lot_size = (int32_t)draw_below(play, 20) - 1;
    wish.is_exact = draw_below(play, 2);
    (void)play_fetch(play, wish, 1 + draw_below(play, RUNS));
}

/* Mostly by the member that has the first record. */
static void play_ack(struct play *play)
{
    int8_t types[4];
    const char *why = NULL;
    struct share_ack ack = {.first = (play->window.start + draw_below(play, 24) + OFFSETS - 1) % OFFSETS, .types = types};
    uint32_t count = 1 + draw_below(play, 4);
    uint64_t member = draw_below(play, 8) == 7 ? 1 + draw_below(play, MEMBERS) : play->now[ack.first].owner;
    bool is_held = true;
    ack.last = ack.first + count - 1;
    ack.type_count = draw_below(play, 2) ? 1 : (int32_t)count;
    for (int32_t i = 0; i < ack.type_count; i++) types[i] = (int8_t)draw_below(play, SHARE_ACK_RENEW + 1);
    for (int64_t offset = ack.first; offset <= ack.last; offset++)
        is_held &= offset < OFFSETS && play->now[offset].state == DELIVERY_ACQUIRED && play->now[offset].owner == member;
    ASSERT(share_acks_are_sound(&ack, 1, true));
    enum kafka_error error = share_window_acknowledge(&play->window, &play->rules, member, &ack, 1, play->now_ms, &why);
    ASSERT(is_held == (error == KAFKA_NONE));
    for (uint32_t i = 0; is_held && i < count; i++) model_end(play, ack.first + i, (enum share_ack_type)types[ack.type_count > 1 ? i : 0]);
}

static void play_release(struct play *play, uint64_t member)
{
    share_window_release(&play->window, &play->rules, member, play->now_ms);
    for (int64_t offset = 0; offset < OFFSETS; offset++)
        if (play->now[offset].owner == member) model_end(play, offset, SHARE_ACK_RELEASE);
}

static void play_time(struct play *play, int64_t ms)
{
    share_window_tick(&play->window, &play->rules, play->now_ms += ms);
    ASSERT(share_window_deadline(&play->window) > play->now_ms);
    for (int64_t offset = 0; offset < OFFSETS; offset++)
        if (play->now[offset].state == DELIVERY_ACQUIRED && play->now[offset].until_ms <= play->now_ms)
            model_end(play, offset, SHARE_ACK_RELEASE);
}

/* Begins a save, or ends the one that runs. */
static void play_save(struct play *play)
{
    struct share_window *window = &play->window;
    if (window->saves_begun > window->saves_done) {
        share_progress_merge(&play->stored, &play->saving);
        share_progress_deinit(&play->saving);
        memcpy(play->kept, play->on_its_way, sizeof play->kept);
        window->saves_done++;
    } else if (window->has_unsaved) {
        play->saving = share_window_begin_save(window);
        ASSERT(share_progress_is_sound(&play->saving));
        memcpy(play->on_its_way, play->noted, sizeof play->kept);
    }
}

static void play_next_leader(struct play *play)
{
    share_progress_deinit(&play->saving);
    share_window_deinit(&play->window);
    share_window_init(&play->window, &play->stored, &play->counters);
    memcpy(play->now, play->kept, sizeof play->now);
    memcpy(play->noted, play->kept, sizeof play->now);
}

static void play_letters(struct play *play)
{
    const struct share_span *span = share_window_dead_letters(&play->window);
    if (!span) return;
    int64_t first = span->first, last = min_i64(span->last, first + draw_below(play, 4));
    share_window_archive(&play->window, first, last);
    for (int64_t offset = first; offset <= last; offset++) {
        ASSERT(play->kept[offset].state == DELIVERY_ARCHIVING);
        model_state(play, offset, DELIVERY_ARCHIVED);
    }
}

static void play_deletion(struct play *play)
{
    int64_t log_start = min_i64(play->window.start + draw_below(play, 8), play->end);
    share_window_skip_to(&play->window, log_start);
    for (int64_t offset = 0; offset < log_start; offset++)
        if (play->now[offset].state == DELIVERY_AVAILABLE) model_state(play, offset, DELIVERY_ARCHIVED);
}

/* ---- checks ---- */

static void compare_with_model(const struct play *play)
{
    const struct share_window *window = &play->window;
    const struct share_span *span = window->spans;
    for (uint32_t i = 0; i < window->count; i++)
        ASSERT(span[i].first == (i ? span[i - 1].last + 1 : window->start) && span[i].last >= span[i].first);
    ASSERT(window->end == (window->count ? span[window->count - 1].last + 1 : window->start) && window->end <= play->end);
    for (int64_t offset = 0; offset < play->end; offset++) {
        const struct modelled *record = &play->now[offset];
        if (play->run_of[offset]->size == 0) continue;
        while (offset < window->end && offset >= window->start && span->last < offset) span++;
        if (offset < window->start || delivery_is_over(record->state))
            ASSERT(delivery_is_over(record->state) && (offset < window->start || (offset < window->end && delivery_is_over(span->state))));
        else if (offset >= window->end)
            ASSERT(record->state == DELIVERY_AVAILABLE && record->deliveries == 0);
        else
            ASSERT(span->state == record->state && span->deliveries == record->deliveries);
    }
}

/* Whatever has happened, a member that releases everything gets the group to the end of the log. */
static void play_to_the_end(struct play *play)
{
    play_time(play, 1000);
    for (int round = 0; play->window.start < play->end; round++) {
        ASSERT(round < OFFSETS * 10);
        (void)play_fetch(play, (struct share_wish){.member = 1, .records = OFFSETS, .bytes = 1000, .lot_size = OFFSETS}, RUNS);
        play_release(play, 1);
        play_save(play);
        play_save(play);
        play_letters(play);
    }
    compare_with_model(play);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct play *play = mem_alloc(sizeof *play);
    *play = (struct play){.input = reader_make(slice_make(data, size)), .now_ms = 1};
    draw_share_rules(play);
    draw_share_log(play);
    play_next_leader(play);
    for (int steps = 0; steps < STEPS_MAX && reader_ok(&play->input); steps++) {
        uint32_t step = draw_below(play, 32);
        if (step < 8) play_drawn_fetch(play);
        if (step >= 8 && step < 18) play_ack(play);
        if (step >= 18 && step < 23) play_save(play);
        if (step == 23 || step == 24) play_letters(play);
        if (step == 25) play_release(play, 1 + draw_below(play, MEMBERS));
        if (step == 26 || step == 27) play_time(play, draw_below(play, 64));
        if (step == 28) play_next_leader(play);
        if (step == 29) play_deletion(play);
        if (step == 30) draw_share_rules(play);
        if (step == 31) share_window_forget_delays(&play->window);
        compare_with_model(play);
    }
    play_to_the_end(play);
    share_window_deinit(&play->window);
    share_progress_deinit(&play->stored);
    share_progress_deinit(&play->saving);
    mem_free(play);
    return 0;
}
