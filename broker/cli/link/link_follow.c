/* `skiff link follow`: cuts the topics where their link ended, and copies them again. */
#include "broker/cli/command/confirm.h"
#include "broker/cli/link/link_verdict_internal.h"
#include "common/checked.h"

#define NOT_FOLLOWED "nothing was cut"

/* The retention may have changed in either cluster since the link ended. Without a response from this one, the link's values count. */
static struct link_expiry expiry_for_following(const struct link_run *run, const struct verdict_topic *topic,
                                               const struct linked_view *view)
{
    struct link_retention at_source = link_retention_in(topic->source_settings, topic->n_source_settings);
    struct link_retention own = link_retention_in(topic->settings, topic->n_settings);
    return (struct link_expiry){view, .retention = link_intended_retention(run, at_source),
                                .own = own.policy ? own : link_intended_retention(run, link_stored_retention(view))};
}

/* Whether the partition keeps its copied records, or must be copied anew. A drill may have purged records that the source's consumers have
 * yet to read, as Kafka Streams does. Retention may delete such records too. Each replica does that by itself and at any time before the
 * cut, so the leader's log start does not show it. */
static bool can_keep_copy(struct link_run *run, struct link_expiry *expiry, const struct verdict_topic *topic, int32_t partition)
{
    const struct verdict_log *log = &topic->logs[partition];
    expiry->doubt = NULL;
    if (topic->fate != TOPIC_COPIED || log->end <= 0) return false;
    if (log->source_start == VERDICT_NONE) return true;
    if (log->start > log->source_start && !link_has_expired(run, expiry, partition, log->end)) {
        if (expiry->lacks_timestamps) expiry->doubt = NULL;
        return false;
    }
    /* A new copy cannot bring back what the source no longer has, and a standby with a longer retention may have much of that. */
    struct link_range needed = {max_i64(log->start, log->source_start), log->end};
    return needed.start >= needed.end || !link_may_expire_early(run, expiry, partition, needed);
}

static void plan_followed_topic(struct link_run *run, const struct verdict_topic *topic, const struct linked_view *view,
                                Skiff__LinkChange *change, struct link_lines *obstacles)
{
    const struct metadata_response_topics *source = source_topic(&run->source.view, slice_str(topic->name));
    if (!source) {
        link_print(run, "%s stays as it is, because the source lacks it", topic->name);
        return;
    }
    if (source->partitions_count < topic->count)
        link_lines_add(obstacles,
                       ARENA_TEXT(run->arena, "topic %s has %d partitions here and %d at the source: run `skiff topic delete %s` first",
                                  topic->name, topic->count, source->partitions_count, topic->name));
    Skiff__LinkTopicChange *entry = link_change_add_topic(run->arena, change, topic->name, &source->topic_id);
    entry->settings = topic->linked->settings;
    entry->n_settings = topic->linked->n_settings;
    entry->source_settings = topic->linked->source_settings;
    entry->n_source_settings = topic->linked->n_source_settings;
    struct link_expiry expiry = expiry_for_following(run, topic, view);
    for (int32_t i = 0; i < topic->count; i++) {
        const struct verdict_log *log = &topic->logs[i];
        bool is_kept = can_keep_copy(run, &expiry, topic, i);
        if (expiry.doubt) {
            link_lines_add(obstacles, ARENA_TEXT(run->arena, "it is unknown whether the oldest records of %s have expired: %s", topic->name,
                                                 expiry.doubt));
            return;
        }
        if (log->end == VERDICT_NONE)
            link_lines_add(obstacles,
                           ARENA_TEXT(run->arena,
                                      "%s-%d has no leader here, or its link has not quite ended: try again, or ask `skiff doctor`",
                                      topic->name, i));
        else
            link_change_add_cut(run->arena, entry, i, view->rows[i]->leader_epoch, is_kept ? log->end : 0);
    }
}

static bool is_named_for_following(const struct link_run *run, const char *topic)
{
    return link_selects(&run->selection, slice_str(topic)) && !link_run_leaves_alone(run, topic);
}

/* With --topic, a pattern that may cover a followed name gives way to the names of the source's topics that stay ended. */
static void free_followed_names(struct link_run *run, const struct verdict *verdict, Skiff__Link *link)
{
    const Skiff__Link before = *link;
    link->n_ended_topics = 0;
    for (size_t i = 0; i < before.n_ended_topics; i++) {
        char *name = before.ended_topics[i];
        bool stays = run->selection.pattern_count == 0 ? strcmp(name, "*") != 0
                                                       : !strchr(name, '*') && !link_selects(&run->selection, slice_str(name));
        if (stays) PB_ADD(run->arena, link, ended_topics, name);
    }
    Skiff__Link open = *link;
    MAP_FOR_EACH (&run->source.view.by_name, const struct metadata_response_topics, source) {
        const struct verdict_topic *topic = verdict_find_topic(verdict, source->name);
        /* If the drill has made a topic of that name here, the status reports that only as long as the link wants the name. */
        bool is_followed = topic && (topic->is_in_step || topic->fate == TOPIC_NOT_COPIED);
        if (!is_followed && link_wants_topic(&open, source->name) &&
            link_patterns_match(before.ended_topics, before.n_ended_topics, source->name))
            PB_ADD(run->arena, link, ended_topics, arena_text(run->arena, source->name));
    }
}

static bool load_followed_facts(struct link_run *run, struct link_facts *facts)
{
    if (!link_run_load_source(run) || !link_facts_load(run, facts, STEP_FOLLOW) || !link_facts_ask_source(run, facts)) return false;
    link_facts_add_topic_settings(run, &facts->verdict);
    return true;
}

static bool plan_following(struct link_run *run, struct link_facts *facts, Skiff__LinkChange *change)
{
    struct verdict *verdict = &facts->verdict;
    struct link_lines obstacles = {0};
    if (!load_followed_facts(run, facts)) return false;
    VERDICT_EACH(topic, verdict)
    {
        if (topic->is_in_step && link_run_leaves_alone(run, topic->name))
            link_print(run, "%s stays as it is, because its link was ended with --topic. `skiff link follow %s --topic %s` undoes that",
                       topic->name, run->selection.name, topic->name);
        else if (topic->is_in_step)
            plan_followed_topic(run, topic, link_view_find(&facts->view, topic->name), change, &obstacles);
        if (topic->was_own && !topic->is_selected && is_named_for_following(run, topic->name))
            link_lines_add(&obstacles, ARENA_TEXT(run->arena, "the other cluster copies %s from here: run `skiff link reverse %s%s` again",
                                                  topic->name, run->selection.name, link_run_topic_options(run)));
    }
    if (obstacles.count > 0) return link_run_refuse(run, NOT_FOLLOWED, &obstacles);
    link_facts_add_cuts(verdict, change);
    change->link = PB_NEW(run->arena, link);
    *change->link = *facts->view.link;
    free_followed_names(run, verdict, change->link);
    if (!link_offsets_read(run, &run->own, verdict)) return false;
    verdict_judge(verdict);
    return true;
}

/* A promoted topic that was deleted here has no new copy yet, but it is read-only at the source, too. */
static enum kafka_error release_followed_topics(struct link_run *run, const Skiff__Link *link)
{
    Skiff__LinkChange *change = link_run_new_change(run, LINK_MAKE_WRITABLE);
    MAP_FOR_EACH (&run->source.view.by_name, const struct metadata_response_topics, source) {
        const char *name = arena_text(run->arena, source->name);
        const struct linked_view *topic = link_view_find(&run->view, name);
        bool is_awaited = link_selects(&run->selection, source->name) && link_wants_topic(link, source->name) &&
                          !source_topic(&run->own.view, source->name);
        if (topic ? !topic->linked->has_ended : is_awaited) (void)link_change_add_topic(run->arena, change, name, NULL);
    }
    return link_cluster_change(&run->source, change);
}

static void recheck_kept_copies(struct link_run *run, const struct link_facts *facts, const Skiff__LinkTopicChange *entry,
                                struct link_lines *obstacles)
{
    const struct verdict_topic *topic = verdict_find_topic(&facts->verdict, slice_str(entry->name));
    const struct linked_view *view = link_view_find(&facts->view, entry->name);
    if (!topic || !view) return;
    struct link_expiry expiry = expiry_for_following(run, topic, view);
    for (size_t i = 0; i < entry->n_partitions; i++) {
        int32_t partition = entry->partitions[i]->index;
        if (entry->partitions[i]->to->offset > 0 && partition < topic->count && !can_keep_copy(run, &expiry, topic, partition))
            link_lines_add(obstacles, ARENA_TEXT(run->arena, "%s-%d may have lost its oldest records meanwhile: run this command again",
                                                 topic->name, partition));
    }
}

/* The drill's clients can go on while a person reads the plan. */
static bool is_plan_still_good(struct link_run *run, const Skiff__LinkChange *change)
{
    if (cli_has(run->command, "--yes") || !confirm_has_terminal()) return true;
    struct link_facts facts = {0};
    struct link_lines obstacles = {0};
    bool is_loaded = load_followed_facts(run, &facts);
    for (size_t t = 0; is_loaded && t < change->n_topics; t++) recheck_kept_copies(run, &facts, change->topics[t], &obstacles);
    verdict_deinit(&facts.verdict);
    return is_loaded && (obstacles.count == 0 || link_run_refuse(run, NOT_FOLLOWED, &obstacles));
}

static bool carry_out_following(struct link_run *run, const struct verdict *verdict, const Skiff__LinkChange *change)
{
    if (!confirm(run->command, run->client, "set aside what was written here: link %s from %s, %zu topic(s)", change->name,
                 change->link->source, change->n_topics))
        return false;
    if (!is_plan_still_good(run, change) || !link_offsets_commit_and_cut(run, &run->own, verdict, change, NOT_FOLLOWED)) return false;
    admin_await_metadata(run->client);
    if (change->link->is_skiff) {
        if (!link_run_load(run) || !run->view.link) return false;
        enum kafka_error error = release_followed_topics(run, change->link);
        if (error && error != KAFKA_CLUSTER_AUTHORIZATION_FAILED)
            return link_run_fail(run, "the link follows, but the source may still be read-only, so run this again");
    }
    link_print(run, "link %s follows its source again: %zu more topic(s) are read-only here", change->name, change->n_topics);
    return true;
}

bool link_follow(struct link_run *run)
{
    struct link_facts facts = {0};
    Skiff__LinkChange *change = link_run_new_change(run, LINK_ALTER);
    bool is_planned = plan_following(run, &facts, change);
    bool is_done = is_planned && link_offsets_can_be_set(run, &facts.verdict, NOT_FOLLOWED);
    if (is_planned) link_report(run, &facts.verdict, NULL, !is_done);
    if (is_done && cli_has(run->command, "--dry-run"))
        link_print(run, "dry run: nothing was changed");
    else if (is_done)
        is_done = carry_out_following(run, &facts.verdict, change);
    verdict_deinit(&facts.verdict);
    return is_done;
}
