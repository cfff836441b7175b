/* `skiff link failover`. It ends the link first, then sets the groups so that they skip nothing, and then reads from the logs which
 * transactions that has aborted. So a second run finishes an interrupted one. Only a dry run asks the source. */
#include "broker/cli/link/batch_reader_internal.h"
#include "broker/cli/link/link_verdict_internal.h"
#include "broker/link/core/shell_word.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/str.h"

#define POLL_MS          50
#define CUT_STALL_US     5000000
#define NOT_EXACT        "the link cannot go back to an exact moment. A failover without --exact is possible"
#define SEARCHED_OFFSETS 10000 /* at the end of each partition, for commits */

struct aborted_copy {
    struct log_place place, commit; /* commit.topic NULL: none was found */
    int64_t producer_id, began_ms;
    int16_t epoch;
};

struct failover_report {
    struct link_run *run;
    struct aborted_copy *aborted;
    size_t count, capacity;
};

/* ---- aborted transactions ---- */

/* `place` is where the copy ends. */
static bool find_aborted_copies(struct failover_report *report, struct log_place place, const Skiff__LinkProgress *row)
{
    struct link_run *run = report->run;
    if (row->log_end <= place.offset + 1 || row->log_start > place.offset) return true;
    const struct fetch_response_partitions *fetched = link_cluster_fetch(&run->own, place, 1, true);
    if (!fetched) return false;
    CODEC_EACH (txn, fetched, aborted_transactions) {
        if (txn->first_offset >= place.offset) continue;
        struct batch_reader first = {&run->own, {place.topic, place.partition, txn->first_offset}, .end = txn->first_offset + 1};
        struct aborted_copy found = {.place = first.place, .producer_id = txn->producer_id};
        if (txn->first_offset >= row->log_start && batch_reader_next(&first)) {
            found.began_ms = first.batch.max_timestamp;
            found.epoch = first.batch.producer_epoch;
        }
        batch_reader_deinit(&first);
        ARRAY_GROW_IN(run->arena, report->aborted, report->count, report->capacity, 16);
        report->aborted[report->count++] = found;
    }
    return true;
}

static bool find_later_commits(struct failover_report *report, struct log_place place, const Skiff__LinkProgress *row)
{
    struct batch_reader reader = {&report->run->own, place, .end = place.offset, .skips_deleted = true};
    const struct record_batch *batch = &reader.batch;
    reader.place.offset = max_i64(place.offset - SEARCHED_OFFSETS, row->log_start);
    while (batch_reader_next(&reader)) {
        struct txn_marker marker;
        if (!record_batch_read_marker(batch, &marker) || marker.is_abort) continue;
        for (struct aborted_copy *txn = report->aborted; txn < report->aborted + report->count; txn++) {
            bool is_elsewhere = txn->place.topic != place.topic || txn->place.partition != place.partition;
            bool is_later =
                batch->producer_epoch > txn->epoch || (batch->producer_epoch == txn->epoch && batch->max_timestamp >= txn->began_ms);
            if (txn->producer_id == batch->producer_id && is_elsewhere && is_later)
                txn->commit = (struct log_place){place.topic, place.partition, batch->base_offset};
        }
    }
    batch_reader_deinit(&reader);
    return !reader.has_failed;
}

static bool search_ended_copies(struct failover_report *report,
                                bool (*search)(struct failover_report *, struct log_place, const Skiff__LinkProgress *))
{
    LINKED_EACH (topic, &report->run->view)
        for (size_t i = 0; i < topic->linked->n_partitions; i++) {
            if (!topic->rows[i]) client_complain(report->run->client, "%s-%zu has no leader", topic->name, i);
            if (!topic->rows[i] ||
                !search(report, (struct log_place){topic->name, (int32_t)i, topic->linked->partitions[i]->offset}, topic->rows[i]))
                return false;
        }
    return true;
}

static bool print_aborted_copies(struct link_run *run)
{
    struct failover_report report = {.run = run};
    if (!search_ended_copies(&report, find_aborted_copies) || (report.count > 0 && !search_ended_copies(&report, find_later_commits)))
        return link_run_fail(run, "the aborted transactions could not be listed, so run this again");
    if (report.count == 0) link_print(run, "no transaction was aborted");
    for (size_t i = 0; i < report.count; i++) {
        const struct aborted_copy *txn = &report.aborted[i];
        const char *elsewhere = "no later commit of it was found";
        if (txn->commit.topic)
            elsewhere = ARENA_TEXT(run->arena, "it has committed in %s-%d since, at offset %lld, so this transaction may be torn",
                                   txn->commit.topic, txn->commit.partition, (long long)txn->commit.offset);
        link_print(run, "aborted: %s-%d from offset %lld, producer %lld; %s", txn->place.topic, txn->place.partition,
                   (long long)txn->place.offset, (long long)txn->producer_id, elsewhere);
    }
    return true;
}

/* ---- the verdict ---- */

static bool has_source_just_answered(const struct link_view *view)
{
    LINKED_EACH (topic, view)
        for (int32_t i = 0; !topic->linked->has_ended && i < topic->count; i++)
            if (topic->rows[i] && topic->rows[i]->confirmed_ms >= 0 && topic->rows[i]->confirmed_ms < LINK_QUIET_MS) return true;
    return false;
}

/* Topics that were promoted earlier keep their offsets. If the link has ended for all, this is the second run of a failover. */
static bool load_failover_facts(struct link_run *run, struct link_facts *facts)
{
    struct verdict *verdict = &facts->verdict;
    bool is_second_run = link_run_has_ended(run);
    if (!link_facts_load(run, facts, STEP_FAILOVER)) return false;
    verdict->keeps_offsets = cli_has(run->command, "--keep-offsets");
    verdict->is_exact = cli_has(run->command, "--exact");
    VERDICT_EACH(topic, verdict) topic->is_in_step |= is_second_run && topic->is_selected && !link_run_leaves_alone(run, topic->name);
    return true;
}

/* The link forgets what it knew of the source when it ends. False: the broker that was asked has not heard of this failover yet. */
static bool keep_earlier_facts(struct link_facts *facts, const struct link_facts *earlier)
{
    struct verdict *verdict = &facts->verdict;
    verdict->link = earlier->verdict.link;
    VERDICT_EACH(topic, verdict)
    {
        const struct verdict_topic *before = verdict_find_topic(&earlier->verdict, slice_str(topic->name));
        topic->is_in_step = before ? before->is_in_step : topic->is_selected;
        topic->was_own = before && before->was_own;
        if (!before) continue;
        if (topic->is_in_step && !before->was_own && topic->ended_earlier) return false;
        topic->fate = before->fate;
        for (int32_t i = 0; i < min_i32(topic->count, before->count); i++) {
            topic->logs[i].source_end = before->logs[i].source_end;
            topic->logs[i].emptied_at = before->logs[i].emptied_at;
            topic->logs[i].may_lack_records |= before->logs[i].may_lack_records;
            topic->logs[i].may_have_deleted_keys |= before->logs[i].may_have_deleted_keys;
        }
    }
    return true;
}

/* The link cannot copy a topic whose name is taken here, and only the source could tell whether it has one. False: no name is taken. */
static bool print_taken_names(const struct link_run *run, const struct link_view *before)
{
    bool is_any = false;
    MAP_FOR_EACH (&run->own.view.by_name, const struct metadata_response_topics, own) {
        const char *name = arena_text(run->arena, own->name);
        if (!link_view_find(before, name) && !link_view_find(&run->view, name) && link_selects(&run->selection, own->name) &&
            link_wants_topic(before->link, own->name)) {
            is_any = true;
            link_print(run,
                       "%s: this topic is no copy of this link. If the source has a topic of that name, all its records are missing here",
                       name);
        }
    }
    return is_any;
}

/* Group offsets do not wait for a topic that needs a person, so no moment is sure to be older than its records. */
static void warn_of_missing_output(const struct link_run *run, const struct verdict *verdict, const struct link_view *before)
{
    bool lacks_topic = !verdict->is_source_known && print_taken_names(run, before);
    VERDICT_EACH(topic, verdict) lacks_topic |= topic->is_selected && (topic->fate == TOPIC_REPLACED || topic->fate == TOPIC_NOT_COPIED);
    if (lacks_topic)
        link_print(run, "warning: a group that writes to a topic whose records are missing may skip the input of those records. Set it "
                        "back with `skiff group reset` before its consumers start");
}

/* Kafka Streams trusts the stores on its disk, and no broker can make it read them anew. */
static void warn_of_local_state(const struct link_run *run, const struct verdict *verdict)
{
    VERDICT_EACH(topic, verdict)
    if (topic->is_in_step && str_ends_with(topic->name, "-changelog")) {
        link_print(run, "warning: a Kafka Streams application may have local state that is ahead of its changelog here, and would then "
                        "count records twice. Empty its state.dir before it starts, and again after a drill");
        return;
    }
}

/* Connect has no fixed name for the topic of its positions. The usual names have this word in them. */
static void warn_of_source_connectors(const struct link_run *run, const struct verdict *verdict)
{
    VERDICT_EACH(topic, verdict)
    if (!verdict->is_exact && topic->is_in_step && strstr(topic->name, "offset"))
        link_print(run,
                   "warning: if Kafka Connect keeps its positions in %s, a source connector may skip the records that are lost here. "
                   "Set the connector back before it starts%s",
                   topic->name, cli_has(run->command, "--dry-run") ? ", or fail over with --exact" : "");
}

static bool has_unseen_offset(const struct verdict_reader *reader)
{
    for (int32_t i = 0; i < reader->key.topic->count; i++) {
        const struct verdict_offset *offset = &reader->offsets[i];
        if (offset->is_copied && offset->last_seen == VERDICT_NONE && offset->after > reader->key.topic->logs[i].start) return true;
    }
    return false;
}

/* The link deletes no offsets. Without the source, only the newest moment can show that one is gone there. */
static void warn_of_deleted_offsets(const struct link_run *run, const struct verdict *verdict)
{
    if (!verdict->later_moment && !verdict->exact_moment) return;
    MAP_FOR_EACH (&verdict->readers, const struct verdict_reader, reader)
        if (reader->key.topic->is_in_step && !reader->key.topic->ended_earlier &&
            link_wants_group(verdict->link, reader->key.group->name) && has_unseen_offset(reader))
            link_print(run,
                       "warning: group %s has offsets in %s that are either very new, or were deleted at the source. If it was meant to "
                       "start over, reset it with `skiff group reset`",
                       link_shell_word(run->arena, reader->key.group->name), reader->key.topic->name);
}

static void print_failover_cost(const struct link_run *run, const struct verdict *verdict, const struct link_view *before)
{
    int64_t now_ms = env_wall_ms(client_env(run->client));
    if (verdict->moment)
        link_print(run, "%s go back to where they were %lld s ago",
                   verdict->is_exact ? "logs and groups" : "output may be missing, so the groups",
                   (long long)max_i64(now_ms - verdict->moment->wall_ms, 0) / 1000 + 1);
    else if (verdict->is_ahead)
        link_print(run, verdict->keeps_offsets
                            ? "warning: the groups may skip input whose output is missing"
                            : "output may be missing, and no earlier offsets are known, so the groups go back to the log starts");
    warn_of_missing_output(run, verdict, before);
    warn_of_local_state(run, verdict);
    warn_of_source_connectors(run, verdict);
    if (verdict->is_source_known) return;
    warn_of_deleted_offsets(run, verdict);
    for (size_t i = 0; before->ahead && i < before->ahead->n_topics; i++) {
        const char *name = before->ahead->topics[i];
        if (!link_view_find(before, name) && link_selects(&run->selection, slice_str(name)) &&
            link_wants_topic(before->link, slice_str(name)))
            link_print(run, "%s: this cluster has no copy of that topic, so all its records may be lost", name);
    }
    if (before->sync && before->sync->lacking_records > 0)
        link_print(run, "the link's topics lack %lld old record(s) that the source still had", (long long)before->sync->lacking_records);
    link_print(run, "a group that the link has never seen in a topic starts where its auto.offset.reset says: `latest` skips records");
    if (verdict->is_exact) return;
    LINKED_EACH (topic, before) {
        int64_t lag_ms = link_lag_of(topic).ms;
        if (topic->linked->has_ended || !link_selects(&run->selection, slice_str(topic->name))) continue;
        if (lag_ms < 0)
            link_print(run, "%s: how much the copy lacks is unknown", topic->name);
        else
            link_print(run, "%s: what the source took in the last %lld s may be lost", topic->name,
                       (long long)max_i64(lag_ms, LINK_QUIET_MS) / 1000 + 1);
    }
    if (before->sync && before->sync->offsets_age_ms >= 0 && (!verdict->is_ahead || verdict->keeps_offsets))
        link_print(run, "groups repeat what they committed in the last %lld s", (long long)before->sync->offsets_age_ms / 1000 + 1);
}

static bool refuse_exact(const struct link_run *run, const char *why)
{
    struct link_lines reasons = {0};
    link_lines_add(&reasons, why);
    return link_run_refuse(run, NOT_EXACT, &reasons);
}

/* A group would skip the input that retention or a purge has deleted since the moment. NULL: there is none. */
static const char *find_deleted_input(const struct verdict *verdict)
{
    MAP_FOR_EACH (&verdict->readers, const struct verdict_reader, reader) {
        const struct verdict_topic *topic = reader->key.topic;
        for (int32_t i = 0; !topic->was_own && i < topic->count; i++) {
            const struct verdict_offset *offset = &reader->offsets[i];
            const struct verdict_log *log = &topic->logs[i];
            int64_t deleted_end = log->cut == VERDICT_NONE ? log->log_start : min_i64(log->log_start, log->cut);
            if (offset->moment && offset->moment->offset < min_i64(deleted_end, offset->before))
                return ARENA_TEXT(verdict->arena, "group %.*s was at offset %lld of %s-%d then, which is deleted",
                                  SLICE_ARG(reader->key.group->name), (long long)offset->moment->offset, topic->name, i);
        }
    }
    return NULL;
}

/* Judges the failover before the link has ended. */
static bool foresee_failover(struct link_run *run, struct link_facts *facts)
{
    struct verdict *verdict = &facts->verdict;
    const char *why = verdict->is_exact ? verdict_cut_at_moment(verdict) : NULL;
    if (why) return refuse_exact(run, why);
    if (!link_offsets_read(run, &run->own, verdict)) return false;
    if (cli_has(run->command, "--dry-run")) link_facts_add_settings(run, facts);
    verdict_judge(verdict);
    if (verdict->is_exact && !verdict->moment) return refuse_exact(run, "the login needs Describe on all topics of the link");
    why = verdict->is_exact ? find_deleted_input(verdict) : NULL;
    return !why || refuse_exact(run, why);
}

static bool preview_failover(struct link_run *run, struct link_facts *facts)
{
    struct verdict *verdict = &facts->verdict;
    if (!load_failover_facts(run, facts)) return false;
    bool is_asked = has_source_just_answered(&facts->view);
    if (is_asked && !(link_run_load_source(run) && link_facts_ask_source(run, facts)) && !load_failover_facts(run, facts)) return false;
    if (!verdict->is_source_known)
        link_facts_add_unknown(verdict, DIFFERENCE_UNKNOWN_OFFSETS,
                               "the source's newest records, topics, partitions, offsets and settings, and its ACLs",
                               "it has not answered just now");
    if (!foresee_failover(run, facts)) return false;
    bool can_be_set =
        link_offsets_can_be_set(run, verdict, verdict->is_exact ? NOT_EXACT : "the link would end, but not all groups be set");
    link_report(run, verdict, NULL, !can_be_set && verdict->is_exact);
    print_failover_cost(run, verdict, &facts->view);
    LINKED_EACH (topic, &run->view)
        for (int32_t i = 0; !verdict->is_exact && !topic->linked->has_ended && i < topic->count; i++)
            if (topic->rows[i] && topic->rows[i]->stable_end < topic->rows[i]->high_watermark)
                link_print(run, "%s-%d: the transactions that are open from offset %lld on are aborted", topic->name, i,
                           (long long)topic->rows[i]->stable_end);
    link_print(run, "dry run: nothing was changed");
    return can_be_set;
}

/* ---- going back to the exact moment ---- */

static bool is_all_at_rest(const struct link_view *view)
{
    LINKED_EACH (topic, view)
        for (int32_t i = 0; !topic->linked->has_ended && i < topic->count; i++)
            if (!topic->linked->is_paused || !topic->rows[i] ||
                (topic->rows[i]->state != LINK_PAUSED && topic->rows[i]->state != LINK_STUCK))
                return false;
    return true;
}

static bool await_rest(struct link_run *run)
{
    admin_await_metadata(run->client);
    struct arena_mark mark = arena_mark(run->arena);
    for (int64_t until_us = client_now_us(run->client) + run->timeout_s * 1000000; client_now_us(run->client) < until_us;) {
        if (!link_run_poll(run, mark, POLL_MS)) return false;
        if (is_all_at_rest(&run->view)) return true;
    }
    struct link_lines reasons = {0};
    LINKED_EACH (topic, &run->view)
        for (int32_t i = 0; i < topic->count; i++)
            if (!topic->rows[i] || topic->rows[i]->state == LINK_CUTTING)
                link_lines_add(&reasons, ARENA_TEXT(run->arena, "%s-%d: %s", topic->name, i,
                                                    topic->rows[i] ? topic->rows[i]->problem : "it has no leader"));
    return link_run_refuse(run, "the link is paused, and has not ended. Run this again, or without --exact", &reasons);
}

static Skiff__LinkChange *change_of_exact_cuts(struct link_run *run, const struct link_facts *facts)
{
    Skiff__LinkChange *change = link_run_new_change(run, LINK_RESYNC);
    change->link = facts->view.link;
    change->keeps_moments = true;
    VERDICT_EACH(topic, &facts->verdict)
    {
        const struct linked_view *view = link_view_find(&facts->view, topic->name);
        Skiff__LinkTopicChange *entry = NULL;
        for (int32_t i = 0; i < topic->count; i++) {
            if (topic->logs[i].cut == VERDICT_NONE) continue;
            if (!entry) entry = link_change_add_topic(run->arena, change, topic->name, NULL);
            entry->source_id = topic->linked->source_id;
            link_change_add_cut(run->arena, entry, i, view->rows[i]->leader_epoch, topic->logs[i].cut);
        }
    }
    return change;
}

/* A paused link does not say which topics its source has deleted, so that is taken from `unpaused`, which may be NULL. */
static bool check_exact_moment(struct link_run *run, struct link_facts *facts, const struct verdict *unpaused)
{
    if (!load_failover_facts(run, facts)) return false;
    VERDICT_EACH(topic, &facts->verdict)
    {
        const struct verdict_topic *before = unpaused ? verdict_find_topic(unpaused, slice_str(topic->name)) : NULL;
        if (before && before->fate != TOPIC_COPIED) topic->fate = before->fate;
    }
    return foresee_failover(run, facts) && link_offsets_can_be_set(run, &facts->verdict, NOT_EXACT);
}

/* The first check spares the link a pause if it fails. The second one sees logs and a moment that no longer move. */
static bool cut_at_exact_moment(struct link_run *run, struct link_facts *facts)
{
    if (!check_exact_moment(run, facts, NULL)) return false;
    if (link_run_has_ended(run)) return true;
    if (!link_run_change_as_seen(run, link_run_new_change(run, LINK_PAUSE)) || !await_rest(run)) return false;
    struct verdict unpaused = facts->verdict;
    *facts = (struct link_facts){0};
    bool is_possible = check_exact_moment(run, facts, &unpaused);
    verdict_deinit(&unpaused);
    if (!is_possible) {
        cli_note(run->command, "the link is paused: `skiff link resume %s%s` lets it go on", run->selection.name,
                 link_run_topic_options(run));
        return false;
    }
    const Skiff__LinkChange *change = change_of_exact_cuts(run, facts);
    return change->n_topics == 0 || (link_run_change(run, &run->own, change) && await_rest(run));
}

/* ---- cuts that are under way ---- */

static struct link_lines list_uncut_partitions(struct link_run *run)
{
    struct link_lines uncut = {0};
    LINKED_EACH (topic, &run->view)
        for (int32_t i = 0; i < topic->count; i++) {
            if (linked_state(topic->linked, i) != LINK_CUTTING) continue;
            int64_t offset = topic->linked->partitions[i]->offset;
            link_lines_add(&uncut, ARENA_TEXT(run->arena, "%s-%d, from offset %lld on", topic->name, i, (long long)offset));
        }
    return uncut;
}

/* The end of the link cancels the cuts that are not durable yet, so a leader could serve the records of a drill. But a replica that is
 * down, or lacks the space to set them aside, must not hold up a failover. So this waits only while the cuts make progress. */
static bool await_earlier_cuts(struct link_run *run)
{
    struct arena_mark mark = arena_mark(run->arena);
    struct link_lines uncut = list_uncut_partitions(run);
    int64_t progress_us = client_now_us(run->client), until_us = progress_us + run->timeout_s * 1000000;
    while (uncut.count > 0 && client_now_us(run->client) < min_i64(until_us, progress_us + CUT_STALL_US)) {
        size_t before = uncut.count;
        if (!link_run_poll(run, mark, POLL_MS)) return false;
        uncut = list_uncut_partitions(run);
        if (uncut.count < before) progress_us = client_now_us(run->client);
    }
    if (uncut.count > 0)
        link_print(run, "warning: an earlier command has not finished setting records aside, so consumers may read them in:");
    for (size_t i = 0; i < min_size(uncut.count, LINK_LINES_MAX); i++) link_print(run, "  %s", uncut.first[i]);
    if (uncut.count > LINK_LINES_MAX) link_print(run, "  and %zu more partitions", uncut.count - LINK_LINES_MAX);
    return true;
}

/* ---- the end ---- */

static bool names_only_deleted_topics(const struct link_run *run, const struct verdict *verdict)
{
    VERDICT_EACH(topic, verdict)
    if (topic->is_selected && topic->fate == TOPIC_COPIED) return false;
    return run->selection.pattern_count > 0;
}

static bool set_groups_after_failover(struct link_run *run, struct link_facts *facts, const struct link_facts *earlier)
{
    struct verdict *verdict = &facts->verdict;
    admin_await_metadata(run->client); /* after that, no coordinator takes the link's commits */
    if (!link_run_load(run) || !run->view.link || !load_failover_facts(run, facts) || !keep_earlier_facts(facts, earlier)) return false;
    const char *why = verdict->is_exact ? verdict_cut_at_moment(verdict) : NULL;
    if (why) return refuse_exact(run, why);
    if (!link_offsets_read(run, &run->own, verdict)) return false;
    link_facts_add_settings(run, facts);
    for (size_t i = 0; i < earlier->verdict.difference_count; i++)
        if (earlier->verdict.differences[i].kind == DIFFERENCE_SET_ASIDE) verdict_add_difference(verdict, earlier->verdict.differences[i]);
    verdict_judge(verdict);
    bool is_set = link_offsets_commit(run, &run->own, verdict, "not all groups are set");
    link_report(run, verdict, NULL, false);
    print_failover_cost(run, verdict, &earlier->view);
    return is_set;
}

static bool fail_over(struct link_run *run, struct link_facts *earlier, struct link_facts *facts)
{
    bool is_exact = cli_has(run->command, "--exact");
    if (!is_exact && !await_earlier_cuts(run)) return false;
    if (!(is_exact ? cut_at_exact_moment(run, earlier) : load_failover_facts(run, earlier))) return false;
    Skiff__LinkChange *change = link_run_new_change(run, LINK_END);
    change->is_failover = true;
    change->frees_names = names_only_deleted_topics(run, &earlier->verdict);
    if (!link_run_change_as_seen(run, change)) return false;
    bool is_writable = link_await_writable(run);
    if (is_writable)
        link_print(run, "failed over link %s: %s topics are writable here", run->selection.name,
                   run->selection.pattern_count ? "these" : "its");
    if (!run->view.link) return false;
    if (!set_groups_after_failover(run, facts, earlier) || !is_writable) {
        cli_note(run->command, "the link has ended, but groups may skip records: run this command again before their consumers start");
        return false;
    }
    return print_aborted_copies(run);
}

bool link_failover(struct link_run *run)
{
    struct link_facts earlier = {0}, facts = {0};
    bool is_dry = cli_has(run->command, "--dry-run"), is_alive = has_source_just_answered(&run->view);
    bool is_done = is_dry ? preview_failover(run, &facts) : fail_over(run, &earlier, &facts);
    if (is_done && is_alive && !is_dry)
        link_print(run,
                   "warning: the source has just answered. What its producers write is not copied any more. After a drill, "
                   "`skiff link follow %s%s` copies it again",
                   run->selection.name, link_run_topic_options(run));
    verdict_deinit(&earlier.verdict);
    verdict_deinit(&facts.verdict);
    return is_done;
}
