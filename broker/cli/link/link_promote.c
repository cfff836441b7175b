/* `skiff link promote`. The link ends only when, in this order: the source's logs stand still and are copied; its groups were without
 * members, and their offsets are copied; and the logs still end where they did. */
#include "broker/cli/link/link_run_internal.h"
#include "common/checked.h"

#define POLL_MS_MIN  20
#define POLL_MS_MAX  500
#define NOT_PROMOTED "not promoted"

struct promotion {
    struct link_run *run;
    int64_t quiet_ms;
    bool is_read_only;      /* the source was made so */
    struct link_view first; /* and the source's ends then, if it takes records */
    const struct topic_offsets *first_ends;
    int64_t still_since_us, copied_sum;
    struct link_lines reasons;
};

static bool poll_link(struct link_run *run, struct arena_mark mark, int64_t began_us)
{
    return link_run_poll(run, mark, min_i64(max_i64((client_now_us(run->client) - began_us) / 20000, POLL_MS_MIN), POLL_MS_MAX));
}

static bool is_any_linked(const struct link_view *view)
{
    LINKED_EACH (topic, view)
        if (!topic->linked->has_ended) return true;
    return false;
}

/* ---- waiting ---- */

/* An end that a Kafka source has passed during the promotion proves that a producer still runs, however slowly. */
static bool has_source_grown(struct promotion *p)
{
    struct link_lines grown = {0};
    LINKED_EACH (topic, &p->run->view) {
        const struct linked_view *first = p->first_ends && !topic->linked->has_ended ? link_view_find(&p->first, topic->name) : NULL;
        const struct topic_offsets *ends = first ? &p->first_ends[first - p->first.topics] : NULL;
        for (int32_t i = 0; ends && i < min_i32(ends->count, topic->count); i++)
            if (topic->rows[i] && topic->rows[i]->source_end > ends->of[i])
                link_lines_add(&grown, ARENA_TEXT(p->run->arena, "%s-%d still grows at the source: stop its producers", topic->name, i));
    }
    if (grown.count > 0) p->reasons = grown;
    return grown.count > 0;
}

static void note_copied_ends(struct promotion *p)
{
    int64_t sum = 0;
    LINKED_EACH (topic, &p->run->view)
        for (int32_t i = 0; !topic->linked->has_ended && i < topic->count; i++) sum += topic->rows[i] ? topic->rows[i]->stable_end + 1 : 0;
    if (sum != p->copied_sum) p->still_since_us = client_now_us(p->run->client);
    p->copied_sum = sum;
}

enum promotion_look { PROMOTION_WAITS, PROMOTION_GOES_ON, PROMOTION_REFUSED };

static enum promotion_look judge_promotion(struct promotion *p, bool needs_end, int64_t polled_us)
{
    const struct link_view *view = &p->run->view;
    const Skiff__LinkSyncStatus *sync = view->sync;
    enum link_state state = link_lag_of(view->topics, view->topic_count).state;
    struct link_lines groups = {0};
    p->reasons = link_view_blockers(view, p->quiet_ms, p->run->arena);
    if (state == LINK_STUCK || state == LINK_PAUSED || has_source_grown(p)) return PROMOTION_REFUSED;
    if (needs_end) note_copied_ends(p);
    if (!sync || !sync->are_offsets_exact || sync->offsets_age_ms < 0 || sync->offsets_age_ms * 1000 > polled_us - p->still_since_us) {
        for (size_t i = 0; sync && i < sync->n_problems; i++) link_lines_add(&p->reasons, sync->problems[i]);
        if (p->reasons.count == 0) link_lines_add(&p->reasons, "the last group offsets are not copied yet");
        return PROMOTION_WAITS;
    }
    link_view_active_groups(view, &groups, p->run->arena);
    if (groups.count > 0) return PROMOTION_REFUSED;
    return p->reasons.count == 0 || !needs_end ? PROMOTION_GOES_ON : PROMOTION_WAITS;
}

/* Waits until the group offsets of this moment are here, and with `needs_end` also all records. */
static bool await_promotion(struct promotion *p, bool needs_end)
{
    struct link_run *run = p->run;
    struct arena_mark mark = arena_mark(run->arena);
    int64_t began_us = client_now_us(run->client), progress_us = began_us, least_lag = INT64_MAX;
    enum promotion_look look = PROMOTION_WAITS;
    p->copied_sum = -1;
    p->still_since_us = began_us;
    if (needs_end) note_copied_ends(p);
    while (look == PROMOTION_WAITS && client_now_us(run->client) - progress_us < (run->timeout_s * 1000 + p->quiet_ms) * 1000) {
        int64_t polled_us = client_now_us(run->client);
        if (!poll_link(run, mark, began_us)) return false;
        look = judge_promotion(p, needs_end, polled_us);
        int64_t lag = link_lag_of(run->view.topics, run->view.topic_count).records;
        if (lag < 0 || lag >= least_lag) continue;
        if (least_lag == INT64_MAX && lag > 0 && look == PROMOTION_WAITS) link_print(run, "waiting for %lld records", (long long)lag);
        least_lag = lag;
        progress_us = client_now_us(run->client);
    }
    return look == PROMOTION_GOES_ON || link_run_refuse(run, NOT_PROMOTED, &p->reasons);
}

/* ---- the last look at the source ---- */

/* `stopped` has the rows of leaders that know their topic to be read-only, and may be NULL. */
static void compare_final_ends(struct promotion *p, const struct linked_view *topic, const struct topic_offsets *ends,
                               const struct linked_view *stopped)
{
    for (int32_t i = 0; i < ends->count; i++) {
        const Skiff__LinkProgress *theirs = stopped && i < stopped->count ? stopped->rows[i] : NULL;
        int64_t end = max_i64(ends->of[i], theirs ? theirs->log_end : 0), copied = i < topic->count ? topic->rows[i]->high_watermark : -1;
        if (p->is_read_only && !theirs)
            link_lines_add(&p->reasons, ARENA_TEXT(p->run->arena, "%s-%d is not read-only at the source yet: try again", topic->name, i));
        else if (end != copied)
            link_lines_add(&p->reasons,
                           ARENA_TEXT(p->run->arena, "%s-%d ends at offset %lld at the source, and at %lld here: stop its producers",
                                      topic->name, i, (long long)end, (long long)copied));
    }
}

static bool has_all_of_source(struct promotion *p)
{
    struct link_run *run = p->run;
    struct link_view stopped = {0};
    if (!link_run_load_source(run)) return false;
    if (p->is_read_only && !link_view_load(&stopped, &run->source, &(struct link_selection){run->selection.name, .wants_read_only = true}))
        return link_run_fail(run, NOT_PROMOTED);
    const struct topic_offsets *ends = link_run_offsets(run, &run->source, OFFSETS_LATEST);
    if (!ends) return false;
    MAP_FOR_EACH (&run->source.view.by_name, const struct metadata_response_topics, source) {
        const char *name = arena_text(run->arena, source->name);
        const struct linked_view *topic = link_view_find(&run->view, name);
        if (topic ? topic->linked->has_ended
                  : !link_selects(&run->selection, source->name) || !link_wants_topic(run->view.link, source->name))
            continue;
        if (topic && linked_has_source(topic->linked, source->topic_id))
            compare_final_ends(p, topic, &ends[topic - run->view.topics], p->is_read_only ? link_view_find(&stopped, name) : NULL);
        else
            link_lines_add(&p->reasons, ARENA_TEXT(run->arena, "the source's topic %s is not copied", name));
    }
    return p->reasons.count == 0 || link_run_refuse(run, NOT_PROMOTED, &p->reasons);
}

/* These are no reasons to refuse, because an operator has chosen them, or may have. */
static bool print_known_differences(struct link_run *run)
{
    const struct topic_offsets *starts = link_run_offsets(run, &run->source, OFFSETS_EARLIEST);
    if (starts) link_print_missing_starts(run, starts);
    for (size_t i = 0; run->view.sync && i < run->view.sync->n_notes; i++) link_print(run, "note: %s", run->view.sync->notes[i]);
    return starts != NULL;
}

/* ---- the source's producers ---- */

static bool can_source_be_stopped(struct link_run *run)
{
    const Skiff__LinkQuery *query = PB_NEW(run->arena, link_query);
    return run->view.link->is_skiff && link_cluster_query(&run->source, ANY_BROKER, 0, query);
}

/* Producers are stopped only when nothing else is in the way. A source that does not allow it is treated like Kafka. */
static bool stop_source(struct promotion *p)
{
    struct link_run *run = p->run;
    if (can_source_be_stopped(run)) {
        if (!await_promotion(p, false) || !link_run_load_source(run)) return false;
        enum kafka_error error = link_run_set_access(run, &run->source, LINK_MAKE_READ_ONLY);
        p->is_read_only = error != KAFKA_CLUSTER_AUTHORIZATION_FAILED && error != KAFKA_UNSUPPORTED_VERSION;
        if (!error) link_print(run, "the source's topics are read-only now. If this command is interrupted, `resume` undoes that");
        if (p->is_read_only) return !error || link_run_fail(run, NOT_PROMOTED);
    }
    if (run->view.link->is_skiff) {
        if (client_failure(run->client)) return link_run_fail(run, NOT_PROMOTED);
        (void)link_run_fail(run, "the source stays writable, so its producers must be stopped");
    }
    p->quiet_ms = run->quiet_s ? run->quiet_s * 1000 : LINK_QUIET_MS;
    p->first = run->view;
    p->first_ends = link_run_offsets(run, &run->source, OFFSETS_LATEST);
    return p->first_ends != NULL;
}

static void release_source(struct link_run *run)
{
    if (link_run_load(run) && run->view.link && link_run_load_source(run) && !link_run_set_access(run, &run->source, LINK_MAKE_WRITABLE))
        cli_note(run->command, "the source takes records again");
    else
        cli_note(run->command, "the source may still be read-only: run promote again, or `skiff link resume %s`", run->selection.name);
}

/* ---- the end ---- */

static bool is_all_writable(const struct link_view *view)
{
    LINKED_EACH (topic, view)
        if (!linked_is_all_own(topic->linked) || link_lag_of(topic, 1).state != LINK_OWN) return false;
    return true;
}

bool link_end(struct link_run *run)
{
    run->selection.is_urgent = false;
    if (!link_run_change(run, &run->own, link_run_new_change(run, LINK_END))) return false;
    struct arena_mark mark = arena_mark(run->arena);
    for (int64_t began_us = client_now_us(run->client); client_now_us(run->client) - began_us < run->timeout_s * 1000000;) {
        if (!poll_link(run, mark, began_us)) return false;
        if (is_all_writable(&run->view)) return true;
    }
    struct link_lines reasons = link_view_blockers(&run->view, 0, run->arena);
    return link_run_refuse(run, "the link has ended, but these partitions take no records yet. They will by themselves", &reasons);
}

bool link_promote(struct link_run *run)
{
    struct promotion p = {.run = run};
    bool is_linked = is_any_linked(&run->view),
         has_ended = !is_linked && (run->selection.pattern_count > 0 || link_has_ended(run->view.link));
    run->selection.is_urgent = true;
    if (!has_ended && !(link_run_load_source(run) && (!is_linked || (stop_source(&p) && await_promotion(&p, true))) &&
                        has_all_of_source(&p) && print_known_differences(run))) {
        if (p.is_read_only) release_source(run);
        return false;
    }
    if (!link_end(run)) return false;
    const char *which = run->selection.pattern_count ? "these" : "its";
    link_print(run,
               has_ended ? "link %s had ended already: %s topics are writable here"
                         : "promoted link %s: nothing is lost, and %s topics are writable here",
               run->selection.name, which);
    return true;
}
