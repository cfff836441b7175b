#include "broker/client/views/link_view.h"

#include "broker/link/core/settings.h"
#include "common/array.h"
#include "common/checked.h"

#include <stdlib.h>

ORDER_BY(compare_linked_views, linked_view, name)

const struct linked_view *link_view_find(const struct link_view *view, const char *topic)
{
    return bsearch(&(struct linked_view){.name = topic}, view->topics, view->topic_count, sizeof *view->topics, compare_linked_views);
}

static void take_link_topics(struct link_view *view, const Skiff__LinkAnswer *answer, const struct link_selection *selection,
                             struct arena *arena)
{
    for (size_t i = 0; i < answer->n_links; i++)
        if (strcmp(answer->links[i]->name, selection->name) == 0) view->link = answer->links[i];
    view->ahead = answer->ahead;
    view->exact_moment = answer->exact_moment;
    view->later_moment = answer->later_moment;
    view->topics = arena_calloc(arena, answer->n_topics, sizeof *view->topics);
    for (size_t i = 0; i < answer->n_topics; i++) {
        const Skiff__LinkTopicStatus *topic = answer->topics[i];
        if (link_selects(selection, slice_str(topic->name)))
            view->topics[view->topic_count++] = (struct linked_view){
                topic->name, topic->linked, arena_calloc(arena, (size_t)topic->partition_count, sizeof(void *)), topic->partition_count};
    }
    qsort(view->topics, view->topic_count, sizeof *view->topics, compare_linked_views);
}

static void take_link_rows(struct link_view *view, const Skiff__LinkAnswer *answer)
{
    if (answer->sync) view->sync = answer->sync;
    if (answer->ahead && answer->ahead->generation > view->generation) view->generation = answer->ahead->generation;
    for (size_t t = 0; t < answer->n_topics; t++) {
        const struct linked_view *topic = link_view_find(view, answer->topics[t]->name);
        for (size_t p = 0; topic && p < answer->topics[t]->n_partitions; p++) {
            const Skiff__LinkProgress *row = answer->topics[t]->partitions[p];
            if (row->index < 0 || row->index >= topic->count) continue;
            if (!topic->rows[row->index] || topic->rows[row->index]->leader_epoch < row->leader_epoch) topic->rows[row->index] = row;
        }
    }
}

bool link_view_load(struct link_view *view, struct link_cluster *cluster, const struct link_selection *selection)
{
    struct arena *arena = client_arena(cluster->client);
    Skiff__LinkQuery *query = PB_NEW(arena, link_query);
    query->name = pb_lend(selection->name);
    query->is_urgent = selection->is_urgent;
    query->patterns = selection->patterns;
    query->n_patterns = selection->is_urgent ? selection->pattern_count : 0;
    query->wants_read_only = selection->wants_read_only;
    query->wants_last_failover = selection->wants_last_failover;
    *view = (struct link_view){0};
    CODEC_EACH (broker, cluster->view.metadata, brokers)
        for (uint32_t shard = 0, count = 1; shard < count; shard++) {
            query->wants_topics = !view->topics;
            query->wants_moments = selection->wants_moments && !view->topics;
            const Skiff__LinkAnswer *answer = link_cluster_query(cluster, broker->node_id, shard, query);
            if (!answer) break;
            count = answer->shard_count;
            if (!view->topics) take_link_topics(view, answer, selection, arena);
            take_link_rows(view, answer);
        }
    return view->topics != NULL;
}

/* The list needs no metadata, so a cluster without links pays one small request. */
const struct link_view *link_view_load_all(struct client *client, size_t *count)
{
    const Skiff__LinkAnswer *all;
    struct link_cluster cluster = {.client = client};
    int32_t broker = client_any_node(client);
    *count = 0;
    if (admin_query_links(client, broker, 0, PB_NEW(client_arena(client), link_query), &all) && !client_failure(client))
        client_complain(client, "broker %d shows no links. %s", broker, client_reason(client));
    if (!all || (all->n_links > 0 && !link_cluster_load(&cluster))) return NULL;
    struct link_view *views = arena_calloc(client_arena(client), all->n_links, sizeof *views);
    for (size_t i = 0; i < all->n_links; i++)
        if (link_view_load(&views[*count], &cluster, &(struct link_selection){.name = all->links[i]->name}) && views[*count].link) ++*count;
    link_cluster_deinit(&cluster);
    return views;
}

/* ---- conclusions ---- */

bool linked_view_is_compacted(const struct linked_view *topic)
{
    const char *policy = link_setting_find(topic->linked->settings, topic->linked->n_settings, "cleanup.policy");
    return policy && strstr(policy, "compact");
}

bool linked_view_may_lack_records(const struct linked_view *topic, int32_t partition)
{
    const Skiff__LinkProgress *row = topic->rows[partition];
    return row && row->lowest_cut > row->log_start && !topic->linked->has_ended &&
           !strstr(link_source_setting(topic->linked, "cleanup.policy"), "compact");
}

/* Further partitions also have this fault if the source has the topic with fewer of them. */
bool linked_view_is_deleted(const struct linked_view *topic)
{
    return topic->count > 0 && topic->rows[0] && topic->rows[0]->fault == LINK_TOPIC_GONE;
}

enum link_state linked_view_state(const struct linked_view *topic, int32_t partition)
{
    return topic->rows[partition] ? (enum link_state)topic->rows[partition]->state : linked_state(topic->linked, partition);
}

static int urgency_of_state(enum link_state state)
{
    static const int urgencies[] = {[LINK_COPYING] = 1, [LINK_PAUSED] = 2, [LINK_ENDING] = 3, [LINK_CUTTING] = 4, [LINK_STUCK] = 5};
    return state <= LINK_PAUSED ? urgencies[state] : 0;
}

static void add_topic_lag(struct link_lag *lag, const struct linked_view *topic)
{
    for (int32_t i = 0; i < topic->count; i++) {
        const Skiff__LinkProgress *row = topic->rows[i];
        if (urgency_of_state(linked_view_state(topic, i)) > urgency_of_state(lag->state)) lag->state = linked_view_state(topic, i);
        if (topic->linked->has_ended) continue;
        lag->records =
            lag->records < 0 || !row || row->confirmed_ms < 0 ? -1 : lag->records + max_i64(row->source_end - row->high_watermark, 0);
        lag->ms = lag->ms < 0 || !row || row->lag_ms < 0 ? -1 : max_i64(lag->ms, row->lag_ms);
        if (row) lag->least_ms = max_i64(lag->least_ms, max_i64(row->lag_ms, row->least_lag_ms));
    }
}

struct link_lag link_lag_of(const struct linked_view *topic)
{
    struct link_lag lag = {.state = LINK_OWN};
    add_topic_lag(&lag, topic);
    return lag;
}

struct link_lag link_view_lag(const struct link_view *view)
{
    struct link_lag lag = {.state = view->topic_count ? LINK_OWN : LINK_COPYING};
    bool has_others = false;
    LINKED_EACH (topic, view) has_others |= !topic->linked->has_ended && !linked_view_is_deleted(topic);
    LINKED_EACH (topic, view)
        if (!has_others || !linked_view_is_deleted(topic)) add_topic_lag(&lag, topic);
    return lag;
}

void link_lines_add(struct link_lines *lines, const char *line)
{
    if (lines->count < LINK_LINES_MAX) lines->first[lines->count] = line;
    lines->count++;
}

const char *link_partitions_line(struct arena *arena, const char *topic, int32_t first, int32_t end, const char *text)
{
    return ARENA_TEXT(arena, "%s-%d%s: %s", topic, first, end > first + 1 ? ARENA_TEXT(arena, " to -%d", end - 1) : "", text);
}

const char *link_partition_blocker(const Skiff__LinkProgress *row, int64_t quiet_ms, struct arena *arena)
{
    if (!row) return "no leader here has answered; `skiff doctor` says why";
    if (row->state == LINK_OWN) return NULL;
    if (row->state != LINK_COPYING)
        return ARENA_TEXT(arena, "%s%s%s", link_state_name((enum link_state)row->state), *row->problem ? ": " : "", row->problem);
    if (*row->problem) return row->problem;
    if (row->confirmed_ms < 0) return "the source has not answered yet";
    if (row->high_watermark < row->source_end) return "it is behind the source";
    if (row->lag_ms != 0) return "the source is slow to answer";
    if (row->stable_end < row->high_watermark)
        return ARENA_TEXT(arena, "a transaction is open since offset %lld", (long long)row->stable_end);
    return row->idle_ms < quiet_ms ? "records have just come: stop the source's producers" : NULL;
}

/* Adjacent partitions with the same reason share a line. */
static void add_topic_blockers(const struct linked_view *topic, int64_t quiet_ms, struct link_lines *lines, struct arena *arena)
{
    for (int32_t first = 0, end = 1; first < topic->count; first = end++) {
        const char *why = link_partition_blocker(topic->rows[first], quiet_ms, arena);
        while (end < topic->count && slice_equal_str(slice_str(why), link_partition_blocker(topic->rows[end], quiet_ms, arena))) end++;
        if (why) link_lines_add(lines, link_partitions_line(arena, topic->name, first, end, why));
    }
}

struct link_lines link_view_active_group_names(const struct link_view *view)
{
    struct link_lines names = {0};
    const char *last = NULL;
    for (size_t i = 0; view->sync && i < view->sync->n_active_groups; i++) {
        const Skiff__LinkActiveGroup *group = view->sync->active_groups[i];
        const struct linked_view *topic = link_view_find(view, group->topic);
        if (!topic || topic->linked->has_ended || slice_equal_str(slice_str(group->name), last)) continue;
        last = group->name;
        link_lines_add(&names, group->name);
    }
    return names;
}

void link_view_active_groups(const struct link_view *view, struct link_lines *lines, struct arena *arena)
{
    struct link_lines names = link_view_active_group_names(view);
    size_t shown = min_size(names.count, LINK_LINES_MAX);
    for (size_t i = 0; i < shown; i++)
        link_lines_add(lines,
                       ARENA_TEXT(arena, "group %s has members or an open transaction at the source: stop its consumers", names.first[i]));
    lines->count += names.count - shown;
}

bool link_view_copies_any(const struct link_view *view)
{
    LINKED_EACH (topic, view)
        if (!topic->linked->has_ended) return true;
    return false;
}

struct link_lines link_view_blockers(const struct link_view *view, int64_t quiet_ms, struct arena *arena)
{
    struct link_lines lines = {0};
    for (int is_stuck = 1; is_stuck >= 0; is_stuck--)
        LINKED_EACH (topic, view)
            if ((link_lag_of(topic).state == LINK_STUCK) == is_stuck && !linked_is_all_own(topic->linked) && !linked_view_is_deleted(topic))
                add_topic_blockers(topic, quiet_ms, &lines, arena);
    link_view_active_groups(view, &lines, arena);
    return lines;
}

/* ---- JSON ---- */

static void put_link_lag(struct json *json, struct link_lag lag)
{
    json_put_text(json, "state", slice_str(link_state_name(lag.state)));
    json_put_known(json, "lag_records", lag.records);
    json_put_known(json, "lag_ms", lag.ms);
}

void link_view_put_json(const struct link_view *view, struct json *json, struct arena *arena)
{
    const Skiff__LinkSyncStatus *sync = view->sync ? view->sync : PB_NEW(arena, link_sync_status);
    struct link_lines blockers = link_view_blockers(view, view->link->is_skiff ? 0 : LINK_QUIET_MS, arena);
    json_put_text(json, "name", slice_str(view->link->name));
    json_put_text(json, "source", slice_str(view->link->source));
    json_put_text(json, "source_cluster", slice_str(view->link->cluster_id));
    put_link_lag(json, link_view_lag(view));
    json_put_known(json, "offsets_age_ms", view->sync ? sync->offsets_age_ms : -1);
    json_put_known(json, "source_growth", view->sync ? sync->source_growth : -1);
    json_put_texts(json, "blockers", blockers.first, min_size(blockers.count, LINK_LINES_MAX));
    json_put_texts(json, "problems", (const char *const *)sync->problems, sync->n_problems);
    json_put_texts(json, "notes", (const char *const *)sync->notes, sync->n_notes);
    json_begin_array(json, "topics");
    LINKED_EACH (topic, view) {
        json_begin_object(json, NULL);
        json_put_text(json, "name", slice_str(topic->name));
        json_put_number(json, "partitions", topic->count);
        put_link_lag(json, link_lag_of(topic));
        json_end(json);
    }
    json_end(json);
}
