/* `skiff link resync`: finds for each stuck partition how much of it the source still shares. */
#include "broker/cli/link/batch_reader_internal.h"
#include "broker/cli/link/link_verdict_internal.h"
#include "broker/link/core/copy.h"
#include "broker/link/core/shell_word.h"
#include "common/checked.h"

/* Bisects from place.offset up to `end`. *shared_end is 0 if no batch is the same. */
static bool find_shared_end(struct link_run *run, struct log_place place, int64_t end, int64_t *shared_end)
{
    bool has_failed = false;
    for (int64_t low = place.offset; low < end && !has_failed;) {
        place.offset = low + (end - low) / 2;
        struct batch_reader ours = {&run->own, place, .end = place.offset + 1}, theirs = {&run->source, place, .end = place.offset + 1};
        if (batch_reader_next(&ours) && batch_reader_next(&theirs) && copy_match_batches(&ours.batch, &theirs.batch) == BATCHES_EQUAL)
            *shared_end = low = ours.place.offset;
        else if (ours.new_start > 0 || theirs.new_start > 0)
            low = max_i64(ours.new_start, theirs.new_start);
        else if (ours.has_failed || theirs.has_failed)
            has_failed = true;
        else
            end = place.offset;
        batch_reader_deinit(&ours);
        batch_reader_deinit(&theirs);
    }
    return !has_failed || link_run_fail(run, "nothing was changed");
}

/* While the copy is still compacted, a new one would lose those records again. */
static bool may_regain_records(const struct linked_view *topic, int32_t partition)
{
    return linked_view_may_lack_records(topic, partition) && !linked_view_is_compacted(topic);
}

/* `end` is where the shorter of both logs ends. *cut is -1 if the partition stays as it is. */
static bool find_resync_cut(struct link_run *run, const struct linked_view *topic, struct log_place start, int64_t end, int64_t *cut)
{
    const Skiff__LinkProgress *row = topic->rows[start.partition];
    struct compared_log log = {topic, start.partition, start.offset, end};
    const char *difference = NULL;
    if (row->fault == LINK_OTHER_CLUSTER) {
        link_print(run, "%s-%d stays as it is, because its source answers again. An address in --source may be stale", topic->name,
                   start.partition);
        *cut = -1;
        return true;
    }
    if (row->state == LINK_STUCK)
        return row->fault != LINK_DIVERGED || linked_view_is_compacted(topic) || find_shared_end(run, start, end, cut);
    /* Compaction may have removed the batch by which the link would have noticed another history. */
    if (row->state == LINK_COPYING && !link_compare(run, &log, may_regain_records(topic, start.partition), &difference))
        return link_run_fail(run, "nothing was changed");
    if (difference) link_print(run, "%s-%d: %s", topic->name, start.partition, difference);
    if (!difference && row->state == LINK_COPYING) link_clear_unsure_end(run, topic, start.partition, end);
    *cut = difference ? 0 : -1;
    return true;
}

static bool may_have_other_keys(const struct linked_view *topic)
{
    for (int32_t i = 0; i < topic->count; i++)
        if (link_unsure_end(topic->linked, i) > 0 || may_regain_records(topic, i)) return true;
    return linked_view_is_compacted(topic);
}

static bool plan_resync(struct link_run *run, const struct linked_view *topic, Skiff__LinkChange *change, bool is_other_cluster)
{
    const struct metadata_response_topics *source = source_topic(&run->source.view, slice_str(topic->name));
    struct topic_offsets starts = {.name = topic->name}, ends = starts;
    Skiff__LinkTopicChange *entry = NULL;
    if (!source) {
        link_print(run, "%s stays as it is, because the source lacks it. `skiff link failover %s --topic %s` makes it writable",
                   topic->name, run->selection.name, topic->name);
        return true;
    }
    if (!link_cluster_offsets(&run->source, &starts, 1, OFFSETS_EARLIEST) || !link_cluster_offsets(&run->source, &ends, 1, OFFSETS_LATEST))
        return link_run_fail(run, "nothing was changed");
    bool is_keyed = may_have_other_keys(topic);
    bool is_replaced = is_other_cluster || !linked_has_source(topic->linked, source->topic_id);
    for (int32_t i = 0; i < topic->count; i++) {
        const Skiff__LinkProgress *row = topic->rows[i];
        bool may_share = !is_replaced && i < starts.count;
        int64_t cut = 0;
        if (!is_replaced && linked_view_state(topic, i) != LINK_STUCK && !(may_share && is_keyed)) continue;
        if (!row) {
            cli_note(run->command, "%s-%d has no leader here; nothing was changed", topic->name, i);
            return false;
        }
        if (may_share && !find_resync_cut(run, topic, (struct log_place){topic->name, i, max_i64(starts.of[i], row->log_start)},
                                          min_i64(ends.of[i], row->high_watermark), &cut))
            return false;
        if (cut < 0) continue;
        if (!entry) entry = link_change_add_topic(run->arena, change, topic->name, &source->topic_id);
        link_change_add_cut(run->arena, entry, i, row->leader_epoch, cut);
    }
    return true;
}

/* A topic cannot lose partitions, and with the old number keys would go to other ones than at the source. */
static bool has_too_many_partitions(const struct link_run *run, const struct linked_view *topic, struct link_lines *left)
{
    const struct metadata_response_topics *source = source_topic(&run->source.view, slice_str(topic->name));
    if (!source || source->partitions_count >= topic->count) return false;
    link_lines_add(left, ARENA_TEXT(run->arena,
                                    "topic %s has %d partitions here and %d at the source. After `skiff topic delete %s` the link "
                                    "copies it anew",
                                    topic->name, topic->count, source->partitions_count, topic->name));
    return true;
}

static bool carry_out_resync(struct link_run *run, struct link_facts *facts, const Skiff__LinkChange *change)
{
    struct verdict *verdict = &facts->verdict;
    if (!link_facts_load(run, facts, STEP_RESYNC)) return false;
    link_facts_add_cuts(verdict, change);
    if (!link_offsets_read(run, &run->own, verdict)) return false;
    verdict_judge(verdict);
    bool can_cut = link_offsets_can_be_set(run, verdict, "nothing was cut");
    link_report(run, verdict, NULL, !can_cut);
    if (!can_cut || cli_has(run->command, "--dry-run")) return can_cut;
    return link_offsets_commit_and_cut(run, &run->own, verdict, change, "nothing was cut");
}

/* ---- another cluster as the source ---- */

/* Each broker has its own list of the source's brokers, and loses it in a restart. So all topics count, whatever --topic says, and a
 * partition that is silent, paused or stuck for another reason may still reach the old source. NULL: each has met the other cluster. */
static const char *find_doubting_partition(struct link_run *run)
{
    struct link_view whole = {0};
    bool has_met = false;
    if (!link_view_load(&whole, &run->own, &(struct link_selection){.name = run->selection.name}))
        return ARENA_TEXT(run->arena, "The status of the whole link is unknown: %s", client_reason(run->client));
    LINKED_EACH (topic, &whole)
        for (int32_t i = 0; !topic->linked->has_ended && i < topic->count; i++) {
            has_met = topic->rows[i] && topic->rows[i]->fault == LINK_OTHER_CLUSTER;
            if (!has_met) return ARENA_TEXT(run->arena, "%s-%d may still reach the old source", topic->name, i);
        }
    return has_met ? NULL : "The link has no topic that could reach the old source";
}

static bool advise_cluster_id(const struct link_run *run, const char *doubt)
{
    const char *name = run->selection.name;
    cli_note(run->command,
             "nothing was changed, because another cluster answers at %s: its id is %s, not %s. %s. `skiff link alter %s --source "
             "HOST:PORT` corrects the address. If that cluster is the rebuilt source, name it with `skiff link resync %s%s%s "
             "--cluster-id=%s`",
             run->source.address, run->source.id, run->view.link->cluster_id, doubt, name, name, link_run_topic_options(run),
             cli_has(run->command, "--dry-run") ? " --dry-run" : "", link_shell_word(run->arena, slice_str(run->source.id)));
    return false;
}

/* A stale name must not move the link to a stranger. The link also uses the brokers that its source advertises, so it may still reach a
 * source to which no address of --source leads. And the source may only be down, if one of these addresses is silent. */
static bool may_change_source(struct link_run *run, bool is_stuck)
{
    const char *name = run->selection.name;
    if (slice_equal_str(run->own.view.metadata->cluster_id, run->source.id)) {
        cli_note(run->command, "nothing was changed, because %s leads to this cluster. If the source is lost, run `skiff link failover %s`",
                 run->source.address, name);
    } else if (link_has_ended(run->view.link)) {
        cli_note(run->command, "nothing was changed, because the link has ended. To copy cluster %s, create a new link", run->source.id);
    } else if (!is_stuck && (run->selection.pattern_count > 0 || link_view_copies_any(&run->view))) {
        cli_note(run->command,
                 "nothing was changed, because another cluster answers at %s, with the id %s, but no partition%s is stuck. %s",
                 run->source.address, run->source.id, run->selection.pattern_count ? " of these topics" : "",
                 link_view_lag(&run->view).state == LINK_PAUSED
                     ? "If that is the rebuilt source, resume the link, and repeat this command when the status says stuck"
                     : "If that is the rebuilt source, repeat this command when the link has tried all old brokers, and says stuck");
    } else {
        const char *doubt = run->cluster_id ? NULL : find_doubting_partition(run);
        if (!run->cluster_id && !doubt && !link_cluster_is_at_each_address(&run->source))
            doubt = "Not every address in --source leads to it";
        return !doubt || advise_cluster_id(run, doubt);
    }
    return false;
}

static bool reach_resync_source(struct link_run *run, bool is_stuck)
{
    const char *linked = run->view.link->cluster_id, *wanted = run->cluster_id ? run->cluster_id : linked;
    if (!link_run_reach_source(run, wanted)) return false;
    if (!run->cluster_id || strcmp(run->source.id, wanted) == 0)
        return strcmp(run->source.id, linked) == 0 || may_change_source(run, is_stuck);
    cli_note(run->command, "nothing was changed, because no address in --source leads to a cluster with the id '%s'", wanted);
    return false;
}

static void print_source_change(const struct link_run *run, const char *old_id, const Skiff__LinkChange *change)
{
    link_print(run, "the link %s its source from cluster %s to cluster %s",
               cli_has(run->command, "--dry-run") ? "would change" : "has changed", old_id, change->link->cluster_id);
    if (run->selection.pattern_count > 0 || change->n_topics < run->view.topic_count)
        link_print(run, "topics that are not resynced now keep the old cluster's records, and are not copied until you resync them");
}

bool link_resync(struct link_run *run)
{
    Skiff__LinkChange *change = link_run_new_change(run, LINK_RESYNC);
    struct link_facts facts = {0};
    struct link_lines left = {0};
    bool is_stuck = link_view_lag(&run->view).state == LINK_STUCK, is_dry = cli_has(run->command, "--dry-run");
    if (!reach_resync_source(run, is_stuck)) return false;
    const char *old_id = run->view.link->cluster_id;
    bool is_other_cluster = !slice_equal_str(run->source.view.metadata->cluster_id, old_id);
    change->link = PB_NEW(run->arena, link);
    *change->link = *run->view.link;
    change->link->cluster_id = arena_text(run->arena, run->source.view.metadata->cluster_id);
    LINKED_EACH (topic, &run->view) {
        enum link_state state = link_lag_of(topic).state;
        bool is_suspect = state == LINK_STUCK || (state == LINK_COPYING && may_have_other_keys(topic));
        if (is_suspect && !has_too_many_partitions(run, topic, &left) && !plan_resync(run, topic, change, is_other_cluster)) return false;
    }
    bool has_change = change->n_topics > 0 || is_other_cluster;
    if (is_other_cluster && change->n_topics == 0 && !run->cluster_id)
        return advise_cluster_id(run, "It has none of these topics, or has them with fewer partitions");
    if (!has_change && left.count == 0) {
        cli_note(run->command, is_stuck ? "nothing can be resynced" : "no partition is stuck, and no compacted one differs");
        /* A link that has just started, or was altered, has yet to find its stuck partitions again. */
        struct link_lag lag = link_view_lag(&run->view);
        if (lag.state == LINK_COPYING && lag.records < 0)
            cli_note(run->command,
                     "the link has not checked each partition with the source yet. If one gets stuck, run this command again");
        return !is_stuck;
    }
    bool is_done = !has_change || carry_out_resync(run, &facts, change);
    verdict_deinit(&facts.verdict);
    if (is_done && is_other_cluster) print_source_change(run, old_id, change);
    if (is_done && is_dry)
        link_print(run, "dry run: nothing was changed");
    else if (is_done && change->n_topics > 0)
        link_print(run, "resyncing");
    return is_done && (left.count == 0 || link_run_refuse(run, "these topics cannot be resynced", &left));
}
