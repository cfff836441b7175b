#include "broker/client/views/link_health.h"

#include "common/checked.h"

#define CATCHING_UP_MS 5000

const char *link_fitness_name(enum link_fitness fitness)
{
    static const char *const names[] = {"healthy", "catching up", "not healthy", "ended"};
    return names[fitness];
}

static void add_health_reason(struct link_health *health, enum link_fitness fitness, const char *reason)
{
    if (fitness > health->fitness) health->fitness = fitness;
    link_lines_add(&health->reasons, reason);
}

/* ---- topics ---- */

static enum link_fitness judge_partition(const Skiff__LinkProgress *row, const char **reason, struct arena *arena)
{
    *reason = NULL;
    if (!row || row->state != LINK_COPYING || *row->problem || row->confirmed_ms < 0) {
        *reason = link_partition_blocker(row, 0, arena);
        return *reason ? LINK_UNHEALTHY : LINK_HEALTHY;
    }
    if (row->lag_ms > CATCHING_UP_MS && row->high_watermark >= row->source_end) {
        *reason = "the source is slow to answer";
        return LINK_UNHEALTHY;
    }
    if (row->lag_ms > CATCHING_UP_MS || row->lag_ms < 0) *reason = "it is behind the source";
    return *reason ? LINK_CATCHING_UP : LINK_HEALTHY;
}

/* Adjacent partitions with the same reason share a line. */
static void judge_partitions(struct link_health *health, const struct linked_view *topic, struct arena *arena)
{
    for (int32_t first = 0, end = 1; first < topic->count; first = end++) {
        const char *reason = NULL, *next = NULL;
        enum link_fitness fitness = judge_partition(topic->rows[first], &reason, arena);
        if (!reason) continue;
        while (end < topic->count && judge_partition(topic->rows[end], &next, arena) == fitness && strcmp(reason, next) == 0) end++;
        add_health_reason(health, fitness, link_partitions_line(arena, topic->name, first, end, reason));
    }
}

static void add_topic_loss(struct link_health *health, const struct linked_view *topic)
{
    struct link_lag lag = link_lag_of(topic);
    health->loss_records = health->loss_records < 0 || lag.records < 0 ? -1 : health->loss_records + lag.records;
    health->loss_ms = health->loss_ms < 0 || lag.ms < 0 ? -1 : max_i64(health->loss_ms, lag.ms);
    /* A copy without lag may still lack what came after the source's last response. */
    for (int32_t i = 0; i < topic->count && health->loss_ms >= 0; i++)
        health->loss_ms = max_i64(health->loss_ms, topic->rows[i]->confirmed_ms);
}

static void add_copy_warnings(struct link_health *health, const struct link_view *view, const struct linked_view *topic,
                              struct arena *arena)
{
    size_t unsure_count = 0, thinned_count = 0;
    for (int32_t i = 0; i < topic->count; i++) thinned_count += linked_view_may_lack_records(topic, i);
    if (thinned_count > 0)
        link_lines_add(&health->warnings,
                       ARENA_TEXT(arena, "topic %s may lack records: it is compacted here, but not at the source", topic->name));
    for (int32_t i = 0; i < topic->count && (size_t)i < topic->linked->n_partitions; i++) {
        const Skiff__LinkedPartition *stored = topic->linked->partitions[i];
        int64_t start = topic->rows[i] ? topic->rows[i]->log_start : 0;
        unsure_count += stored->unsure_end > start;
        const struct link_gaps gaps = link_gaps_of(stored);
        for (const struct link_gap *gap = gaps.at; gap < gaps.at + gaps.count; gap++)
            if (gap->end > start)
                link_lines_add(&health->warnings,
                               ARENA_TEXT(arena, "%s-%d lacks offsets %lld to %lld: the source deleted them before they were copied",
                                          topic->name, i, (long long)gap->start, (long long)gap->end - 1));
    }
    if (unsure_count > 0)
        link_lines_add(&health->warnings,
                       ARENA_TEXT(arena,
                                  "topic %s may have keys that the source has deleted, in %zu partition(s). To find out, "
                                  "run `skiff link verify %s --topic %s`",
                                  topic->name, unsure_count, view->link->name, topic->name));
}

static void add_topic_health(struct link_health *health, const struct link_view *view, const struct linked_view *topic, struct arena *arena)
{
    if (linked_view_is_deleted(topic)) {
        health->dropped_count++;
        link_lines_add(&health->warnings, ARENA_TEXT(arena, "topic %s: %s. To delete the copy, run `skiff topic delete %s`", topic->name,
                                                     topic->rows[0]->problem, topic->name));
        return;
    }
    judge_partitions(health, topic, arena);
    add_topic_loss(health, topic);
    add_copy_warnings(health, view, topic, arena);
}

/* ---- the link ---- */

static void judge_group_offsets(struct link_health *health, const struct link_view *view, struct arena *arena)
{
    const Skiff__LinkSyncStatus *sync = view->sync;
    for (size_t i = 0; sync && i < sync->n_problems; i++) add_health_reason(health, LINK_UNHEALTHY, sync->problems[i]);
    if (view->link->is_paused)
        add_health_reason(health, LINK_UNHEALTHY,
                          ARENA_TEXT(arena, "it is paused, until you run `skiff link resume %s`", view->link->name));
    else if (!sync)
        add_health_reason(health, LINK_UNHEALTHY, "the broker that copies topics and group offsets has not answered");
    else if (sync->offsets_age_ms < 0)
        add_health_reason(health, LINK_CATCHING_UP, "the group offsets are not copied yet");
    else if (sync->offsets_age_ms > LINK_OFFSETS_ALERT_MS)
        add_health_reason(health, LINK_UNHEALTHY,
                          ARENA_TEXT(arena, "the group offsets are %lld minutes old", (long long)sync->offsets_age_ms / 60000));
    for (size_t i = 0; view->ahead && i < view->ahead->n_topics; i++) {
        const struct linked_view *topic = link_view_find(view, view->ahead->topics[i]);
        if (topic && !topic->linked->has_ended && !linked_view_is_deleted(topic))
            add_health_reason(
                health, LINK_CATCHING_UP,
                ARENA_TEXT(arena, "the group offsets are ahead of topic %s, so a failover would set the groups back", topic->name));
    }
}

struct link_health link_health_of(const struct link_view *view, struct arena *arena)
{
    struct link_health health = {0};
    size_t copied_count = 0;
    LINKED_EACH (topic, view) copied_count += !linked_is_all_own(topic->linked);
    if (copied_count == 0 && (view->topic_count > 0 || link_has_ended(view->link)))
        return (struct link_health){.fitness = LINK_HAS_ENDED, .loss_ms = -1, .loss_records = -1};
    /* Stuck topics come first, because only some reasons are shown. */
    for (int is_stuck = 1; is_stuck >= 0; is_stuck--)
        LINKED_EACH (topic, view)
            if ((link_lag_of(topic).state == LINK_STUCK) == is_stuck && !linked_is_all_own(topic->linked))
                add_topic_health(&health, view, topic, arena);
    for (size_t i = 0; view->sync && i < view->sync->n_lacks; i++) add_health_reason(&health, LINK_UNHEALTHY, view->sync->lacks[i]);
    if (view->sync && health.loss_records >= 0) health.loss_records += view->sync->lacking_records;
    judge_group_offsets(&health, view, arena);
    health.may_lack_topics = view->sync && view->sync->n_problems > 0;
    if (copied_count > health.dropped_count) return health;
    add_health_reason(&health, LINK_UNHEALTHY, copied_count ? "the source has none of its topics any more" : "it has no topic yet");
    health.loss_ms = health.loss_records = -1;
    return health;
}

/* ---- JSON ---- */

static void put_link_options(const Skiff__Link *link, struct json *json)
{
    json_begin_object(json, "options");
    json_put_text(json, "source_config", slice_str(*link->config_path ? link->config_path : NULL));
    json_put_texts(json, "topics", (const char *const *)link->topics, link->n_topics);
    json_put_texts(json, "excluded_topics", (const char *const *)link->excluded_topics, link->n_excluded_topics);
    json_put_texts(json, "ended_topics", (const char *const *)link->ended_topics, link->n_ended_topics);
    json_put_texts(json, "groups", (const char *const *)link->groups, link->n_groups);
    json_put_texts(json, "excluded_groups", (const char *const *)link->excluded_groups, link->n_excluded_groups);
    json_begin_object(json, "configs");
    for (size_t i = 0; i < link->n_settings; i++) json_put_text(json, link->settings[i]->name, slice_str(link->settings[i]->value));
    json_end(json);
    json_put_known(json, "rate", link->rate ? link->rate : -1);
    json_put_known(json, "replication_factor", link->replication_factor ? link->replication_factor : -1);
    json_put_flag(json, "acls", link->copies_acls);
    json_put_flag(json, "quotas", link->copies_quotas);
    json_put_flag(json, "follow_start", link->follows_start);
    json_end(json);
}

void link_put_json(const struct link_view *view, struct json *json, struct arena *arena)
{
    struct link_health health = link_health_of(view, arena);
    link_view_put_json(view, json, arena);
    json_put_text(json, "health", slice_str(link_fitness_name(health.fitness)));
    json_put_known(json, "failover_loss_ms", health.loss_ms);
    json_put_known(json, "failover_loss_records", health.loss_records);
    json_put_texts(json, "reasons", health.reasons.first, min_size(health.reasons.count, LINK_LINES_MAX));
    json_put_texts(json, "warnings", health.warnings.first, min_size(health.warnings.count, LINK_LINES_MAX));
    json_put_texts(json, "ahead_of", view->ahead ? (const char *const *)view->ahead->topics : NULL,
                   view->ahead ? view->ahead->n_topics : 0);
    put_link_options(view->link, json);
}
