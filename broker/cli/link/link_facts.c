/* Gathers the facts of a verdict about topics, settings and ACLs. */
#include "broker/cli/link/link_verdict_internal.h"
#include "broker/link/core/acl_scope.h"
#include "broker/link/core/settings.h"
#include "common/checked.h"
#include "common/config/topic_config.h"
#include "common/str.h"

#define DESCRIBED_TOPICS_MAX  200 /* in one request */
#define OFFSETS_LATEST_TIERED (-5)

void link_facts_add_unknown(struct verdict *verdict, enum difference_kind kind, const char *what, const char *why)
{
    verdict_add_difference(verdict,
                           (struct difference){kind, .partition = VERDICT_NONE, .name = ARENA_TEXT(verdict->arena, "%s: %s", what, why)});
}

/* ---- this cluster ---- */

static void take_own_log(struct verdict_log *log, const struct linked_view *topic, int32_t partition)
{
    const Skiff__LinkProgress *row = topic->rows[partition];
    const Skiff__LinkedPartition *stored = (size_t)partition < topic->linked->n_partitions ? topic->linked->partitions[partition] : NULL;
    enum link_state state = linked_state(topic->linked, partition);
    log->gaps = link_gaps_of(stored);
    log->may_have_deleted_keys = link_unsure_end(topic->linked, partition) > 0;
    if (!row) return;
    log->start = log->log_start = row->log_start;
    log->end = log->log_end = row->log_end;
    log->lowest_cut = row->lowest_cut;
    log->may_lack_records = linked_view_may_lack_records(topic, partition);
    log->has_open_transaction = row->stable_end < row->high_watermark;
    if (!topic->linked->has_ended) log->source_end = max_i64(row->source_end, VERDICT_NONE);
    if (state == LINK_OWN) log->end = stored ? stored->offset : 0;
    if (state == LINK_ENDING) log->end = VERDICT_NONE;
    if (state == LINK_CUTTING && stored && stored->offset < log->end) {
        verdict_cut(log, stored->offset);
        log->cut = VERDICT_NONE; /* that is no work of this step */
    }
}

static void take_own_topic(struct link_run *run, struct verdict *verdict, const struct linked_view *linked)
{
    struct verdict_topic *topic = verdict_add_topic(verdict, linked->name, linked->count);
    const struct metadata_response_topics *own = source_topic(&run->own.view, slice_str(linked->name));
    topic->linked = linked->linked;
    topic->id = own ? own->topic_id : UUID_ZERO;
    topic->was_own = topic->ended_earlier = linked->linked->has_ended;
    topic->is_compacted = linked_view_is_compacted(linked);
    topic->is_selected = link_selects(&run->selection, slice_str(topic->name));
    topic->is_in_step = topic->is_selected && topic->was_own == (verdict->step == STEP_FOLLOW);
    for (int32_t i = 0; i < topic->count; i++) take_own_log(&topic->logs[i], linked, i);
    uint32_t fault = topic->count > 0 && linked->rows[0] ? linked->rows[0]->fault : LINK_NO_FAULT;
    topic->fate = fault == LINK_TOPIC_REPLACED ? TOPIC_REPLACED : TOPIC_COPIED;
    if (linked_view_is_deleted(linked)) topic->fate = TOPIC_DELETED;
}

bool link_facts_load(struct link_run *run, struct link_facts *facts, enum verdict_step step)
{
    struct verdict *verdict = &facts->verdict;
    struct link_selection whole = {.name = run->selection.name, .wants_moments = step == STEP_FAILOVER};
    whole.wants_last_failover = whole.wants_moments && link_run_has_ended(run);
    verdict_deinit(verdict);
    /* The metadata comes second, so that it has each topic of the view. */
    if (!link_view_load(&facts->view, &run->own, &whole) || !link_cluster_load(&run->own))
        return link_run_fail(run, "the status is unknown");
    if (!facts->view.link) cli_note(run->command, "link %s is not there any more", whole.name);
    if (!facts->view.link) return false;
    verdict_init(verdict, run->arena, step, facts->view.link, env_random64(client_env(run->client)));
    verdict->exact_moment = facts->view.exact_moment;
    verdict->later_moment = facts->view.later_moment;
    LINKED_EACH (topic, &facts->view) take_own_topic(run, verdict, topic);
    for (size_t i = 0; facts->view.ahead && i < facts->view.ahead->n_topics; i++) {
        struct verdict_topic *topic = verdict_find_topic(verdict, slice_str(facts->view.ahead->topics[i]));
        if (topic) topic->is_ahead = true;
        verdict->is_ahead = true;
    }
    for (size_t i = 0; facts->view.ahead && i < facts->view.ahead->n_ended_topics; i++) {
        struct verdict_topic *topic = verdict_find_topic(verdict, slice_str(facts->view.ahead->ended_topics[i]));
        if (topic) topic->ended_earlier = false;
    }
    return true;
}

void link_facts_add_cuts(struct verdict *verdict, const Skiff__LinkChange *change)
{
    VERDICT_EACH(topic, verdict) topic->is_in_step = false;
    for (size_t t = 0; t < change->n_topics; t++) {
        const Skiff__LinkTopicChange *entry = change->topics[t];
        struct verdict_topic *topic = verdict_find_topic(verdict, slice_str(entry->name));
        if (!topic) continue;
        topic->is_selected = topic->is_in_step = true;
        for (size_t i = 0; i < entry->n_partitions; i++)
            if (entry->partitions[i]->index < topic->count)
                verdict_cut(&topic->logs[entry->partitions[i]->index], entry->partitions[i]->to->offset);
    }
}

static bool has_any_cut(const struct verdict_topic *topic)
{
    for (int32_t i = 0; i < topic->count; i++)
        if (topic->logs[i].cut != VERDICT_NONE) return true;
    return false;
}

static const char *advice_on_stored_records(enum verdict_step step)
{
    if (step == STEP_FAILOVER) return ""; /* the source is lost, so this may be the only copy */
    if (step == STEP_REVERSAL) return ". To copy it anew, delete the topic in the other cluster, after saving the records that only it has";
    return ". To copy it anew, delete the topic here";
}

void link_facts_check_tiers(struct link_run *run, const struct verdict *verdict, struct link_lines *reasons)
{
    struct topic_offsets *stored = arena_calloc(run->arena, verdict->topic_count, sizeof *stored);
    size_t count = 0;
    VERDICT_EACH(topic, verdict)
    if (has_any_cut(topic)) stored[count++].name = topic->name;
    /* What cannot be found out here is left to the controller. */
    if (!link_cluster_offsets(verdict->step == STEP_REVERSAL ? &run->source : &run->own, stored, count, OFFSETS_LATEST_TIERED)) return;
    for (const struct topic_offsets *last = stored; last < stored + count; last++) {
        const struct verdict_topic *topic = verdict_find_topic(verdict, slice_str(last->name));
        for (int32_t i = 0; i < min_i32(topic->count, last->count); i++)
            if (topic->logs[i].cut != VERDICT_NONE && last->of[i] >= topic->logs[i].cut)
                link_lines_add(reasons,
                               ARENA_TEXT(run->arena, "%s-%d cannot be cut at offset %lld, because the object store has it up to %lld%s",
                                          topic->name, i, (long long)topic->logs[i].cut, (long long)last->of[i] + 1,
                                          advice_on_stored_records(verdict->step)));
    }
}

/* ---- the source's topics ---- */

static bool is_copy_of_ours(const struct link_view *theirs, const char *name)
{
    const struct linked_view *topic = theirs->topics ? link_view_find(theirs, name) : NULL;
    return topic && !topic->linked->has_ended;
}

void link_facts_add_uncopied(struct link_run *run, struct verdict *verdict, const struct link_view *view, const struct link_view *theirs)
{
    Skiff__Link open = *view->link;
    open.n_ended_topics = 0;
    MAP_FOR_EACH (&run->source.view.by_name, const struct metadata_response_topics, source) {
        const char *name = arena_text(run->arena, source->name);
        if (!link_selects(&run->selection, source->name) || !link_wants_topic(&open, source->name)) continue;
        if (link_view_find(view, name) || is_copy_of_ours(theirs, name)) continue;
        struct verdict_topic *topic = verdict_add_topic(verdict, name, source->partitions_count);
        topic->fate = TOPIC_NOT_COPIED;
        topic->is_forgotten = link_ended_pattern(view->link, source->name) && source_topic(&run->own.view, source->name);
        topic->is_selected = true;
    }
    verdict_sort_topics(verdict);
}

/* The list of all topics also lacks those that the login may not describe. */
static enum topic_fate find_topic_fate(struct link_run *run, const struct verdict_topic *topic)
{
    const struct metadata_response_topics *source = source_topic(&run->source.view, slice_str(topic->name));
    struct metadata_response_topics *described;
    if (source) return linked_has_source(topic->linked, source->topic_id) ? TOPIC_COPIED : TOPIC_REPLACED;
    enum kafka_error error =
        admin_describe_topic(run->source.client, link_cluster_node(&run->source, ANY_BROKER), slice_str(topic->name), &described);
    return error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION ? TOPIC_DELETED : TOPIC_HIDDEN;
}

bool link_facts_add_source_logs(struct link_run *run, struct verdict *verdict)
{
    struct topic_offsets *starts = arena_calloc(run->arena, verdict->topic_count, sizeof *starts);
    struct topic_offsets *ends = arena_calloc(run->arena, verdict->topic_count, sizeof *ends);
    size_t count = 0;
    VERDICT_EACH(topic, verdict)
    {
        if (!topic->is_selected) continue;
        starts[count].name = ends[count].name = topic->name;
        count++;
    }
    if (!link_cluster_offsets(&run->source, starts, count, OFFSETS_EARLIEST) ||
        !link_cluster_offsets(&run->source, ends, count, OFFSETS_LATEST))
        return link_run_fail(run, "an offset is unknown");
    for (size_t t = 0; t < count; t++) {
        struct verdict_topic *topic = verdict_find_topic(verdict, slice_str(starts[t].name));
        if (topic->fate != TOPIC_COPIED && topic->fate != TOPIC_NOT_COPIED) continue;
        topic->source_count = starts[t].count;
        for (int32_t i = 0; i < min_i32(topic->count, topic->source_count); i++) {
            topic->logs[i].source_start = starts[t].of[i];
            topic->logs[i].source_end = ends[t].of[i];
        }
    }
    return true;
}

bool link_facts_ask_source(struct link_run *run, struct link_facts *facts)
{
    struct verdict *verdict = &facts->verdict;
    struct link_view theirs = {0};
    verdict->is_source_known = true;
    /* Only an earlier reversal can have made topics of the source copies of ours. */
    if (verdict->link->is_skiff && verdict->link->n_ended_topics > 0)
        if (!link_view_load(&theirs, &run->source, &(struct link_selection){.name = run->selection.name})) theirs = (struct link_view){0};
    VERDICT_EACH(topic, verdict)
    {
        if (topic->was_own && is_copy_of_ours(&theirs, topic->name)) topic->is_selected = topic->is_in_step = false;
        if (topic->is_selected) topic->fate = find_topic_fate(run, topic);
    }
    link_facts_add_uncopied(run, verdict, &facts->view, &theirs);
    return link_facts_add_source_logs(run, verdict);
}

bool link_facts_compare_keys(struct link_run *run, struct link_facts *facts)
{
    VERDICT_EACH(topic, &facts->verdict)
    for (int32_t i = 0; topic->is_in_step && i < topic->count; i++) {
        struct verdict_log *log = &topic->logs[i];
        if (!(log->may_have_deleted_keys || log->may_lack_records) || log->source_end == VERDICT_NONE || log->end == VERDICT_NONE) continue;
        if (topic->fate != TOPIC_COPIED) continue;
        const struct linked_view *view = link_view_find(&facts->view, topic->name);
        struct compared_log compared = {view, i, log->source_start, min_i64(log->source_end, log->end)};
        if (!link_compare(run, &compared, log->may_lack_records, &log->key_difference))
            return link_run_fail(run, "the keys could not be compared");
        if (view->rows[i]->log_start > log->log_start) log->start = log->log_start = view->rows[i]->log_start;
        log->source_start = compared.source_start;
        log->may_have_deleted_keys &= log->key_difference != NULL;
        log->may_lack_records &= log->key_difference != NULL;
        if (!log->key_difference) link_clear_unsure_end(run, view, i, compared.end);
    }
    return true;
}

/* ---- settings ---- */

static Skiff__LinkSetting *new_link_setting(struct arena *arena, const char *name, const char *value)
{
    Skiff__LinkSetting *setting = PB_NEW(arena, link_setting);
    setting->name = pb_lend(name);
    setting->value = pb_lend(value);
    return setting;
}

/* Throttles name a cluster's own replicas. */
static bool is_compared_setting(const char *name) { return !str_ends_with(name, ".throttled.replicas"); }

static void take_own_settings(struct arena *arena, struct verdict_topic *topic, const struct describe_configs_response_results *described)
{
    for (const struct setting *known = topic_config_table; known < topic_config_table + TOPIC_CONFIG_COUNT; known++) {
        const char *value = known->default_text;
        CODEC_EACH (config, described, configs)
            if (slice_equal_str(config->name, known->name)) value = arena_text(arena, config->value);
        PB_ADD(arena, topic, settings, new_link_setting(arena, known->name, value));
        if (strcmp(known->name, "cleanup.policy") == 0 && strstr(value, "compact")) topic->is_compacted = true;
    }
}

/* A setting that Skiff lacks counts only if it was set on the topic. */
static void take_source_settings(struct arena *arena, struct verdict_topic *topic,
                                 const struct describe_configs_response_results *described)
{
    CODEC_EACH (config, described, configs) {
        const struct setting *known = setting_find(topic_config_table, TOPIC_CONFIG_COUNT, config->name);
        const char *name = arena_text(arena, config->name), *value = arena_text(arena, config->value);
        if (slice_is_null(config->value) || !is_compared_setting(name) || (!known && config->config_source != CONFIG_SOURCE_TOPIC))
            continue;
        if (known && setting_allows(known, value)) value = arena_text(arena, setting_canonical(known, config->value, arena));
        PB_ADD(arena, topic, source_settings, new_link_setting(arena, name, value));
    }
}

static void take_stored_settings(const struct verdict *verdict, struct verdict_topic *topic)
{
    const Skiff__LinkedTopic *linked = topic->linked;
    for (const struct setting *known = topic_config_table; known < topic_config_table + TOPIC_CONFIG_COUNT; known++)
        if (is_compared_setting(known->name))
            PB_ADD(verdict->arena, topic, source_settings,
                   new_link_setting(verdict->arena, known->name, link_source_setting(linked, known->name)));
}

static void describe_compared_topics(struct link_cluster *cluster, struct verdict *verdict, const struct slice *names, size_t count)
{
    const char *problem = NULL;
    for (size_t at = 0; at < count; at += DESCRIBED_TOPICS_MAX) {
        struct admin_configs_query query = {CONFIG_RESOURCE_TOPIC, names + at,
                                            .count = (int32_t)min_size(count - at, DESCRIBED_TOPICS_MAX)};
        struct describe_configs_response *response;
        if (admin_describe_configs(cluster->client, link_cluster_node(cluster, ANY_BROKER), query, &response))
            problem = ARENA_TEXT(verdict->arena, "%s", client_reason(cluster->client));
        if (!response) break;
        CODEC_EACH (described, response, results) {
            struct verdict_topic *topic = described->error_code ? NULL : verdict_find_topic(verdict, described->resource_name);
            if (topic) (cluster->via ? take_source_settings : take_own_settings)(verdict->arena, topic, described);
        }
    }
    if (problem)
        link_facts_add_unknown(verdict, DIFFERENCE_UNKNOWN, cluster->via ? "settings of the source's topics" : "settings of topics here",
                               problem);
}

static void find_expired_records(struct link_run *run, const struct link_view *view, struct verdict_topic *topic)
{
    struct link_expiry expiry = {link_view_find(view, topic->name),
                                 .retention = link_retention_in(topic->source_settings, topic->n_source_settings)};
    for (int32_t i = 0; topic->is_in_step && i < topic->count; i++) {
        struct verdict_log *log = &topic->logs[i];
        if (log->start <= log->source_start) continue;
        log->lacks_only_expired = link_has_expired(run, &expiry, i, INT64_MAX);
        log->expiry_doubt = expiry.doubt;
    }
}

/* ---- settings of share groups ---- */

static bool lacks_share_start(const struct verdict_group *group)
{
    for (size_t r = 0; r < group->n_readers; r++)
        for (int32_t i = 0; i < group->readers[r]->key.topic->count; i++)
            if (group->readers[r]->offsets[i].source == VERDICT_NONE && group->readers[r]->offsets[i].before == VERDICT_NONE) return true;
    return false;
}

/* NULL: the settings are unknown, and the verdict says so. */
static const struct describe_configs_response_results *describe_share_settings(struct link_cluster *cluster, struct verdict *verdict,
                                                                               const struct verdict_group *group)
{
    struct admin_configs_query query = {CONFIG_RESOURCE_GROUP, &group->name, .count = 1};
    struct describe_configs_response *response;
    if (!admin_describe_configs(cluster->client, link_cluster_node(cluster, ANY_BROKER), query, &response)) return response->results;
    link_facts_add_unknown(
        verdict, lacks_share_start(group) ? DIFFERENCE_UNKNOWN_OFFSETS : DIFFERENCE_UNKNOWN,
        ARENA_TEXT(verdict->arena, "settings of group %.*s %s", SLICE_ARG(group->name), cluster->via ? "at the source" : "here"),
        client_reason(cluster->client));
    return NULL;
}

/* Kafka stores a share group's start only with its first acknowledgement in the partition. Until then the group's settings decide it. */
static void compare_share_settings(struct link_run *run, struct verdict *verdict, const struct verdict_group *group)
{
    const struct describe_configs_response_results *theirs = describe_share_settings(&run->source, verdict, group);
    const struct describe_configs_response_results *ours = theirs ? describe_share_settings(&run->own, verdict, group) : NULL;
    if (!ours) return;
    CODEC_EACH (config, theirs, configs) {
        const char *name = arena_text(run->arena, config->name);
        struct slice here = admin_setting_value(ours, name);
        bool is_reset = strcmp(name, "share.auto.offset.reset") == 0;
        if ((!is_reset && strcmp(name, "share.isolation.level") != 0) || slice_equal(here, config->value)) continue;
        bool may_skip =
            is_reset && !slice_equal_str(config->value, "latest") && !slice_equal_str(here, "earliest") && lacks_share_start(group);
        verdict_add_difference(verdict,
                               (struct difference){DIFFERENCE_SETTING, may_skip, .partition = VERDICT_NONE, .group = group, .name = name,
                                                   .here = arena_text(run->arena, here), .source = arena_text(run->arena, config->value)});
    }
}

void link_facts_add_share_settings(struct link_run *run, struct verdict *verdict)
{
    MAP_FOR_EACH (&verdict->groups, const struct verdict_group, group)
        if (group->is_share && group->is_at_source && group->n_readers > 0) compare_share_settings(run, verdict, group);
}

/* ---- ACLs ---- */

static bool list_link_acls(struct link_run *run, struct link_cluster *cluster, struct verdict *verdict, const struct acl **acls,
                           size_t *count)
{
    Skiff__Link open = *verdict->link;
    struct acl_scope scope = {.arena = run->arena, .link = &open};
    struct acl all = {ACL_ANY, ACL_ANY, ACL_ANY, .permission = ACL_ANY}, *found = NULL;
    size_t found_count = 0, known_count = 0;
    enum kafka_error error = admin_describe_acls(cluster->client, link_cluster_node(cluster, ANY_BROKER), &all, &found, &found_count);
    if (error && error != KAFKA_SECURITY_DISABLED) {
        link_facts_add_unknown(verdict, DIFFERENCE_UNKNOWN, cluster->via ? "the source's ACLs" : "the ACLs here",
                               client_reason(cluster->client));
        return false;
    }
    for (size_t i = 0; i < found_count; i++)
        if (!acl_check(&found[i])) found[known_count++] = found[i];
    if (run->selection.pattern_count > 0) open.topics = run->selection.patterns, open.n_topics = run->selection.pattern_count;
    MAP_FOR_EACH (&run->own.view.by_name, const struct metadata_response_topics, own) {
        const struct verdict_topic *topic = verdict_find_topic(verdict, own->name);
        acl_scope_add_topic(&scope, own->name, topic && topic->is_in_step);
    }
    if (!acl_scope_choose(&scope, found, known_count)) {
        link_facts_add_unknown(verdict, DIFFERENCE_UNKNOWN, "ACLs", "narrowed to the link's topics, they are too many");
        return false;
    }
    *acls = scope.copied;
    *count = scope.copied_count;
    return true;
}

void link_facts_add_topic_settings(struct link_run *run, struct verdict *verdict)
{
    struct slice *names = arena_calloc(run->arena, verdict->topic_count, sizeof *names);
    size_t count = 0;
    VERDICT_EACH(topic, verdict)
    {
        if (!topic->is_in_step || topic->fate != TOPIC_COPIED) continue;
        names[count++] = slice_str(topic->name);
        if (!verdict->is_source_known) take_stored_settings(verdict, topic);
    }
    describe_compared_topics(&run->own, verdict, names, count);
    if (verdict->is_source_known) describe_compared_topics(&run->source, verdict, names, count);
}

void link_facts_add_settings(struct link_run *run, struct link_facts *facts)
{
    struct verdict *verdict = &facts->verdict;
    link_facts_add_topic_settings(run, verdict);
    if (!verdict->is_source_known) return;
    VERDICT_EACH(topic, verdict) find_expired_records(run, &facts->view, topic);
    if (!list_link_acls(run, &run->own, verdict, &verdict->acls, &verdict->acl_count) ||
        !list_link_acls(run, &run->source, verdict, &verdict->source_acls, &verdict->source_acl_count))
        verdict->acl_count = 0;
}
