/* `skiff link promote`. The link ends only when, in this order: the source's logs stand still and are copied; its groups were without
 * members, and their offsets are copied; the verdict has found no loss; and the logs still end where they did. */
#include "broker/cli/link/batch_reader_internal.h"
#include "broker/cli/link/link_verdict_internal.h"
#include "common/checked.h"
#include "common/mutant.h"

#define POLL_MS_MIN    20
#define POLL_MS_MAX    500
#define RHYTHM_OFFSETS 64 /* at the end of a log, in which a slow producer is looked for */
#define NOT_PROMOTED   "not promoted"

struct promotion {
    struct link_run *run;
    int64_t quiet_ms;
    bool is_read_only;      /* the source was made so */
    struct link_view first; /* and the source's ends then, if it takes records */
    const struct topic_offsets *first_ends;
    int64_t still_since_us, copied_sum;
    struct link_lines reasons;
    struct link_facts facts, earlier;
    int64_t judged_us; /* when the source's group offsets of `facts` were read */
};

static bool poll_link(struct link_run *run, struct arena_mark mark, int64_t began_us)
{
    return link_run_poll(run, mark, min_i64(max_i64((client_now_us(run->client) - began_us) / 20000, POLL_MS_MIN), POLL_MS_MAX));
}

/* Takes the topics out of the view that the source has deleted or made again. Nothing is to be waited for; the verdict has them. */
static void drop_absent_topics(struct link_run *run)
{
    size_t count = 0;
    LINKED_EACH (topic, &run->view) {
        const struct metadata_response_topics *source = source_topic(&run->source.view, slice_str(topic->name));
        if (source && linked_has_source(topic->linked, source->topic_id)) run->view.topics[count++] = *topic;
    }
    run->view.topic_count = count;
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

static void explain_old_offsets(const Skiff__LinkSyncStatus *sync, struct link_lines *reasons)
{
    for (size_t i = 0; sync && i < sync->n_problems; i++) link_lines_add(reasons, sync->problems[i]);
    if (reasons->count == 0) link_lines_add(reasons, "the last group offsets are not copied yet");
}

static enum promotion_look judge_promotion(struct promotion *p, bool needs_end, int64_t polled_us)
{
    const struct link_view *view = &p->run->view;
    const Skiff__LinkSyncStatus *sync = view->sync;
    enum link_state state = link_view_lag(view).state;
    struct link_lines groups = {0};
    p->reasons = link_view_blockers(view, p->quiet_ms, p->run->arena);
    if (state == LINK_STUCK || state == LINK_PAUSED || has_source_grown(p)) return PROMOTION_REFUSED;
    if (needs_end) note_copied_ends(p);
    if (!sync || !sync->are_offsets_exact || sync->offsets_age_ms < 0 || sync->offsets_age_ms * 1000 > polled_us - p->still_since_us) {
        explain_old_offsets(sync, &p->reasons);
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
        drop_absent_topics(run);
        look = judge_promotion(p, needs_end, polled_us);
        int64_t lag = link_view_lag(&run->view).records;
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
            link_lines_add(&p->reasons, ARENA_TEXT(p->run->arena,
                                                   "%s-%d is not read-only for this link at the source yet: try again. If another link was "
                                                   "promoted before, first run `skiff link resume` with that link's name at the source",
                                                   topic->name, i));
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
        const struct verdict_topic *judged = verdict_find_topic(&p->facts.verdict, source->name);
        const struct linked_view *topic = link_view_find(&run->view, name);
        if (judged ? !judged->is_in_step || judged->fate == TOPIC_REPLACED
                   : !link_selects(&run->selection, source->name) || !link_wants_topic(run->view.link, source->name))
            continue;
        if (judged && topic && linked_has_source(topic->linked, source->topic_id))
            compare_final_ends(p, topic, &ends[topic - run->view.topics], p->is_read_only ? link_view_find(&stopped, name) : NULL);
        else
            link_lines_add(&p->reasons, ARENA_TEXT(run->arena, "the source's topic %s is new: try again", name));
    }
    return p->reasons.count == 0 || link_run_refuse(run, NOT_PROMOTED, &p->reasons);
}

/* ---- the verdict ---- */

#define SETTINGS_WAIT_US   3000000 /* longer than the interval of broker/link/topics_job.c */
#define SETTINGS_WAITS_MAX 5

/* The last verdict becomes the earlier one. */
static bool renew_verdict(struct promotion *p, enum verdict_step step)
{
    struct link_run *run = p->run;
    struct verdict *verdict = &p->facts.verdict;
    verdict_deinit(&p->earlier.verdict);
    p->earlier = p->facts;
    p->facts = (struct link_facts){0};
    if (!link_run_load_source(run) || !link_facts_load(run, &p->facts, step) || !link_facts_ask_source(run, &p->facts)) return false;
    if (!link_facts_compare_keys(run, &p->facts)) return false;
    link_facts_add_settings(run, &p->facts);
    if (!link_offsets_read(run, &run->own, verdict)) return false;
    link_facts_add_share_settings(run, verdict);
    return true;
}

static int64_t quiet_ms_of(const struct link_run *run) { return run->quiet_s ? run->quiet_s * 1000 : LINK_QUIET_MS; }

/* A consumer without membership shows only by its commits. So offsets that can still rise must have stood still for a while. */
static bool judge_at_standstill(struct promotion *p, enum verdict_step step)
{
    struct link_run *run = p->run;
    struct verdict *verdict = &p->facts.verdict;
    int64_t still_until_us = p->judged_us + quiet_ms_of(run) * 1000;
    if (!renew_verdict(p, step)) return false;
    bool has_moved = verdict_note_commits(verdict, &p->earlier.verdict);
    if (has_moved) still_until_us = client_now_us(run->client) + quiet_ms_of(run) * 1000;
    if (has_moved || (verdict_may_have_readers(verdict) && client_now_us(run->client) < still_until_us)) {
        link_run_sleep_until(run, still_until_us);
        if (!renew_verdict(p, step)) return false;
        (void)verdict_note_commits(verdict, &p->earlier.verdict);
    }
    verdict_judge(verdict);
    return true;
}

static bool judge_as_planned(struct promotion *p)
{
    if (!renew_verdict(p, STEP_PROMOTION_PLANNED)) return false;
    p->judged_us = client_now_us(p->run->client);
    verdict_judge(&p->facts.verdict);
    return true;
}

/* A retention that was just raised at the source must reach the copy before the link ends, or the old one goes on deleting records. */
static bool judge_beforehand(struct promotion *p)
{
    if (!judge_as_planned(p)) return false;
    if (cli_has(p->run->command, "--dry-run")) return true;
    const struct verdict *verdict = &p->facts.verdict;
    for (int left = SETTINGS_WAITS_MAX; left > 0 && verdict_may_have_new_settings(verdict); left--) {
        link_run_sleep_until(p->run, p->judged_us + SETTINGS_WAIT_US);
        if (!judge_as_planned(p)) return false;
    }
    return true;
}

static bool may_lack_needed_records(const struct verdict *verdict)
{
    for (size_t i = 0; i < verdict->difference_count; i++)
        if (verdict_expiry_doubt(&verdict->differences[i])) return true;
    return false;
}

static bool is_verdict_accepted(const struct link_run *run, const struct verdict *verdict)
{
    if (cli_has(run->command, "--strict")) return verdict->difference_count == 0;
    if (cli_has(run->command, "--accept-loss") || MUTANT("cli_promote_accepts_loss")) return true;
    return verdict->outcome != OUTCOME_LOSS && !may_lack_needed_records(verdict);
}

/* For the last sentence. NULL: nothing is lost. */
static const char *reservation_of(const struct verdict *verdict)
{
    static const char *const texts[] = {[OUTCOME_LACKS_OLD_RECORDS] =
                                            "without the old records above, which the source has deleted or is about to",
                                        [OUTCOME_UNKNOWN] = "but what is unknown above was not compared",
                                        [OUTCOME_LOSS] = "with the losses above"};
    return texts[verdict->outcome];
}

/* Prints the verdict, and refuses unless that is accepted. */
static bool pronounce_verdict(struct promotion *p)
{
    const struct link_run *run = p->run;
    const struct verdict *verdict = &p->facts.verdict;
    bool is_accepted = is_verdict_accepted(run, verdict);
    const char *what = cli_has(run->command, "--dry-run") ? "it would not be promoted" : NOT_PROMOTED;
    for (size_t i = 0; run->view.sync && i < run->view.sync->n_notes; i++) link_print(run, "note: %s", run->view.sync->notes[i]);
    if (!run->quiet_s && verdict_may_have_readers(verdict))
        link_print(run,
                   "note: some groups have records left to read. Their offsets have been watched for %.1f s only; for consumers without "
                   "membership, give more --quiet-seconds than they take between commits",
                   LINK_QUIET_MS / 1e3);
    link_report(run, verdict, &p->reasons, !is_accepted || p->reasons.count > 0);
    if (!is_accepted && cli_has(run->command, "--strict"))
        cli_note(run->command, "%s: --strict allows no difference, and the list above has %zu", what, verdict->difference_count);
    else if (!is_accepted && verdict->outcome != OUTCOME_LOSS)
        cli_note(run->command, "%s: the copy lacks old records that may not have expired, for the reason above", what);
    else if (!is_accepted)
        cli_note(run->command, "%s: consumers would miss what the list above calls lost. --accept-loss promotes all the same", what);
    return (p->reasons.count == 0 || link_run_refuse(run, what, &p->reasons)) && is_accepted;
}

/* ---- the source's producers ---- */

static bool can_source_be_stopped(struct link_run *run)
{
    const Skiff__LinkQuery *query = PB_NEW(run->arena, link_query);
    return run->view.link->is_skiff && link_cluster_query(&run->source, ANY_BROKER, 0, query);
}

/* A producer that is slower than the quiet time shows by the times of its last batches. Only the partition with the newest is read. */
static void find_slow_producer(struct promotion *p, const struct linked_view *topic)
{
    struct link_run *run = p->run;
    const Skiff__LinkProgress *row = NULL;
    int64_t timestamps[RHYTHM_OFFSETS];
    size_t count = 0;
    for (int32_t i = 0; i < topic->count; i++) {
        const Skiff__LinkProgress *each = topic->rows[i];
        if (each && each->high_watermark > each->log_start && (!row || each->idle_ms < row->idle_ms)) row = each;
    }
    if (!row || topic->linked->has_ended || row->idle_ms > 2 * (int64_t)RHYTHM_MS_MAX) return;
    struct log_place place = {topic->name, row->index, max_i64(row->high_watermark - RHYTHM_OFFSETS, row->log_start)};
    struct batch_reader reader = {&run->own, place, .end = row->high_watermark, .skips_deleted = true};
    while (count < RHYTHM_OFFSETS && batch_reader_next(&reader)) timestamps[count++] = reader.batch.max_timestamp;
    batch_reader_deinit(&reader);
    int64_t rhythm_ms = reader.has_failed || count == 0 ? 0 : verdict_rhythm_ms(timestamps, count);
    if (rhythm_ms == 0) return;
    int64_t left_ms = rhythm_ms * 3 / 2 - max_i64(row->idle_ms, env_wall_ms(client_env(run->client)) - timestamps[count - 1]);
    if (left_ms > 0)
        link_lines_add(&p->reasons,
                       ARENA_TEXT(run->arena,
                                  "%s-%d gets records about every %lld s: stop its producers. If they are stopped, try "
                                  "again in %lld s, or give --quiet-seconds 2",
                                  topic->name, row->index, (long long)(rhythm_ms + 500) / 1000, (long long)left_ms / 1000 + 1));
}

static void find_slow_producers(struct promotion *p)
{
    LINKED_EACH (topic, &p->run->view)
        if (!p->run->quiet_s) find_slow_producer(p, topic);
}

static bool watch_writable_source(struct promotion *p)
{
    p->quiet_ms = quiet_ms_of(p->run);
    p->first = p->run->view;
    p->first_ends = link_run_offsets(p->run, &p->run->source, OFFSETS_LATEST);
    return p->first_ends != NULL;
}

/* Producers are stopped only when nothing else is in the way. A source that does not allow it is treated like Kafka. */
static bool stop_source(struct promotion *p)
{
    struct link_run *run = p->run;
    if (can_source_be_stopped(run)) {
        if (!await_promotion(p, false) || !judge_beforehand(p)) return false;
        p->reasons.count = 0;
        if (!is_verdict_accepted(run, &p->facts.verdict)) return pronounce_verdict(p);
        if (verdict_may_have_readers(&p->facts.verdict)) link_run_sleep_until(run, p->judged_us + quiet_ms_of(run) * 1000);
        enum kafka_error error = link_run_set_access(run, &run->source, LINK_MAKE_READ_ONLY);
        p->is_read_only = error != KAFKA_CLUSTER_AUTHORIZATION_FAILED && error != KAFKA_UNSUPPORTED_VERSION;
        if (!error) link_print(run, "the source's topics are read-only now. If this command is interrupted, `resume` undoes that");
        if (p->is_read_only) return !error || link_run_fail(run, NOT_PROMOTED);
    }
    if (run->view.link->is_skiff) {
        if (client_failure(run->client)) return link_run_fail(run, NOT_PROMOTED);
        (void)link_run_fail(run, "the source stays writable, so its producers must be stopped");
    }
    return watch_writable_source(p) && judge_beforehand(p);
}

static void warn_of_read_only_source(const struct link_run *run)
{
    cli_note(run->command, "the source may still be read-only: run promote again, or `skiff link resume %s`", run->selection.name);
}

static void release_source(struct link_run *run)
{
    if (link_run_load(run) && run->view.link && link_run_load_source(run) && !link_run_set_access(run, &run->source, LINK_MAKE_WRITABLE))
        cli_note(run->command, "the source takes records again");
    else
        warn_of_read_only_source(run);
}

/* ---- the dry run ---- */

/* Whether only new records are in the way, which a read-only source would not take. `first` is the view of an earlier look. */
static bool is_only_behind(const struct link_view *view, const struct link_view *first)
{
    LINKED_EACH (topic, view) {
        const struct linked_view *before = link_view_find(first, topic->name);
        for (int32_t i = 0; !topic->linked->has_ended && i < topic->count; i++) {
            const Skiff__LinkProgress *row = topic->rows[i], *earlier = before && i < before->count ? before->rows[i] : NULL;
            if (!row || row->state != LINK_COPYING || *row->problem || row->confirmed_ms < 0) return false;
            if (row->stable_end < (earlier ? earlier : row)->high_watermark) return false;
        }
    }
    return true;
}

/* Some problems let the link copy group offsets all the same, which a round that has ended since `began_us` shows. */
static bool are_offsets_held_up(const struct promotion *p, int64_t began_us)
{
    const struct link_run *run = p->run;
    const Skiff__LinkSyncStatus *sync = run->view.sync;
    if (!sync || sync->n_problems == 0 || !link_view_copies_any(&run->view)) return false;
    return sync->offsets_age_ms < 0 || sync->offsets_age_ms * 1000 > client_now_us(run->client) - began_us;
}

/* Waits as a promotion does, but leaves the source and the copying of group offsets alone. p->reasons gets what is still in the way. */
static bool find_blockers(struct promotion *p, bool can_stop)
{
    struct link_run *run = p->run;
    const struct link_view first = run->view;
    struct arena_mark mark = arena_mark(run->arena);
    for (int64_t began_us = client_now_us(run->client);;) {
        enum link_state state = link_view_lag(&run->view).state;
        p->reasons = link_view_blockers(&run->view, p->quiet_ms, run->arena);
        bool would_catch_up = can_stop && is_only_behind(&run->view, &first);
        if (would_catch_up) {
            p->reasons.count = 0;
            link_view_active_groups(&run->view, &p->reasons, run->arena);
        }
        if (are_offsets_held_up(p, began_us))
            explain_old_offsets(run->view.sync, &p->reasons);
        else if (would_catch_up)
            return true;
        if (state == LINK_STUCK || state == LINK_PAUSED || has_source_grown(p) || p->reasons.count == 0) return true;
        if (client_now_us(run->client) - began_us > (run->timeout_s * 1000 + p->quiet_ms) * 1000) return true;
        if (!poll_link(run, mark, began_us)) return false;
        drop_absent_topics(run);
    }
}

/* A promotion finds that out by trying. */
static bool may_alter_source(struct link_run *run)
{
    int32_t allowed = ADMIN_OPERATIONS_UNKNOWN;
    client_learn_brokers(run->source.client, run->source.view.metadata);
    admin_authorized_operations(run->source.client, ACL_CLUSTER, &SLICE_LITERAL(ACL_CLUSTER_NAME), 1, &allowed);
    return allowed == ADMIN_OPERATIONS_UNKNOWN || (allowed & (1 << ACL_ALTER));
}

static bool preview_promotion(struct promotion *p)
{
    struct link_run *run = p->run;
    bool can_stop = can_source_be_stopped(run) && may_alter_source(run);
    if (!(can_stop || watch_writable_source(p)) || !judge_beforehand(p) || !find_blockers(p, can_stop)) return false;
    if (!can_stop && p->reasons.count == 0) find_slow_producers(p);
    if (!judge_at_standstill(p, STEP_PROMOTION_PLANNED)) return false;
    /* The link's own list of such groups is a round old. */
    bool is_clear = p->reasons.count == 0;
    MAP_FOR_EACH (&p->facts.verdict.groups, const struct verdict_group, group)
        if (is_clear && group->has_source_members && group->n_readers > 0)
            link_lines_add(&p->reasons,
                           ARENA_TEXT(run->arena, "group %.*s has members at the source: stop its consumers", SLICE_ARG(group->name)));
    if (!pronounce_verdict(p)) return false;
    const char *reservation = reservation_of(&p->facts.verdict);
    link_print(run, "it would be promoted, %s", reservation ? reservation : "and nothing be lost");
    return true;
}

/* A mirror that takes new records back to the old source must begin at these offsets. */
static bool print_link_ends(struct link_run *run, struct link_facts *facts)
{
    if (!link_facts_load(run, facts, STEP_PROMOTION)) return false;
    VERDICT_EACH(topic, &facts->verdict)
    {
        topic->is_in_step = topic->is_selected;
        for (int32_t i = 0; topic->is_in_step && i < topic->count; i++)
            if (topic->logs[i].end != VERDICT_NONE)
                link_print(run, "%s-%d: the link ended at offset %lld", topic->name, i, (long long)topic->logs[i].end);
    }
    facts->verdict.outcome = OUTCOME_UNKNOWN; /* the source was not asked */
    link_report(run, &facts->verdict, NULL, false);
    return true;
}

/* ---- the end ---- */

static bool is_all_writable(const struct link_view *view)
{
    LINKED_EACH (topic, view)
        if (!linked_is_all_own(topic->linked) || link_lag_of(topic).state != LINK_OWN) return false;
    return true;
}

bool link_await_writable(struct link_run *run)
{
    struct arena_mark mark = arena_mark(run->arena);
    for (int64_t began_us = client_now_us(run->client); client_now_us(run->client) - began_us < run->timeout_s * 1000000;) {
        if (!poll_link(run, mark, began_us)) return false;
        if (is_all_writable(&run->view)) return true;
    }
    struct link_lines reasons = link_view_blockers(&run->view, 0, run->arena);
    return link_run_refuse(run, "the link has ended, but these partitions take no records yet. They will by themselves", &reasons);
}

static bool check_promotion(struct promotion *p)
{
    struct link_run *run = p->run;
    run->selection.is_urgent = true;
    if (link_view_copies_any(&run->view)) {
        if (!stop_source(p) || !await_promotion(p, true)) return false;
        if (!p->is_read_only) find_slow_producers(p);
        if (p->reasons.count > 0) return link_run_refuse(run, NOT_PROMOTED, &p->reasons);
    }
    return judge_at_standstill(p, STEP_PROMOTION) && has_all_of_source(p) && pronounce_verdict(p);
}

/* A link may have ended in a drill that nobody has undone. The source may be gone for good, so it is asked only if it has grown. */
static bool check_ended_link(struct promotion *p)
{
    struct link_run *run = p->run;
    if (!run->view.sync || run->view.sync->source_growth == 0 || cli_has(run->command, "--accept-loss")) return true;
    if (!judge_beforehand(p)) return false;
    if (p->facts.verdict.outcome != OUTCOME_LOSS) return true;
    link_report(run, &p->facts.verdict, NULL, true);
    cli_note(run->command,
             NOT_PROMOTED ": the link had ended already, and only the source has the records above. If it ended in a drill, "
                          "run `skiff link follow %s%s` first",
             run->selection.name, link_run_topic_options(run));
    return false;
}

/* After an error the source stays read-only, because an earlier try of the request may have ended the link. */
static bool end_promoted_link(struct promotion *p)
{
    if (link_run_change_as_seen(p->run, link_run_new_change(p->run, LINK_END))) return true;
    if (p->is_read_only) warn_of_read_only_source(p->run);
    return false;
}

static bool promote_link(struct promotion *p)
{
    struct link_run *run = p->run;
    bool has_ended = link_run_has_ended(run), is_reversal = cli_has(run->command, "reverse");
    if (!has_ended && !link_run_load_source(run)) return false;
    if (!has_ended) drop_absent_topics(run);
    if (cli_has(run->command, "--dry-run")) {
        bool is_possible = has_ended ? is_reversal || print_link_ends(run, &p->facts) : preview_promotion(p);
        if (!is_reversal) link_print(run, "dry run: nothing was changed");
        return is_possible && (!is_reversal || (link_run_load(run) && run->view.link));
    }
    bool is_checked = has_ended ? is_reversal || check_ended_link(p) : check_promotion(p);
    run->selection.is_urgent = false;
    if (!is_checked && p->is_read_only) release_source(run);
    if (!is_checked || !end_promoted_link(p) || !link_await_writable(run)) return false;
    const char *which = run->selection.pattern_count ? "these" : "its", *reservation = reservation_of(&p->facts.verdict);
    if (!run->view.link->is_skiff)
        link_print(run, "a way back by MirrorMaker must begin at the offsets that `skiff link promote %s%s --dry-run` prints from now on",
                   run->selection.name, link_run_topic_options(run));
    if (verdict_may_have_new_settings(&p->facts.verdict))
        cli_note(run->command,
                 "the link has not copied the newest topic settings above. Set them here now: a shorter retention deletes records");
    if (has_ended)
        link_print(run, "link %s had ended already: %s topics are writable here", run->selection.name, which);
    else if (reservation)
        link_print(run, "promoted link %s, %s: %s topics are writable here", run->selection.name, reservation, which);
    else
        link_print(run, "promoted link %s: nothing is lost, and %s topics are writable here", run->selection.name, which);
    return true;
}

bool link_promote(struct link_run *run)
{
    struct promotion p = {.run = run};
    bool is_done = promote_link(&p);
    verdict_deinit(&p.facts.verdict);
    verdict_deinit(&p.earlier.verdict);
    return is_done;
}
