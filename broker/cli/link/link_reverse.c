/* `skiff link reverse`. */
#include "broker/cli/link/link_verdict_internal.h"
#include "broker/link/core/acl_scope.h"
#include "broker/link/core/settings.h"
#include "common/checked.h"
#include "controller/metadata/features.h"

#define KEPT_TOPICS_MAX 200 /* in one request */
#define NOT_REVERSED    "not reversed"

/* The other cluster's link keeps its options, and copies these topics too, even if it has ended for them before. */
static Skiff__Link *widened_link(const struct link_run *run, const Skiff__Link *existing, char *const *patterns, size_t count)
{
    Skiff__Link *link = PB_NEW(run->arena, link);
    *link = *existing;
    link->n_topics = link->n_ended_topics = 0;
    for (size_t i = 0; i < existing->n_topics; i++) PB_ADD(run->arena, link, topics, existing->topics[i]);
    for (size_t i = 0; i < count; i++)
        if (!link_patterns_match(link->topics, link->n_topics, slice_str(patterns[i]))) PB_ADD(run->arena, link, topics, patterns[i]);
    for (size_t i = 0; i < existing->n_ended_topics; i++)
        if (!link_patterns_match(patterns, count, slice_str(existing->ended_topics[i])))
            PB_ADD(run->arena, link, ended_topics, existing->ended_topics[i]);
    return link;
}

static bool selects_further_topics(const Skiff__Link *existing, const Skiff__Link *ours)
{
    for (size_t i = 0; !link_has_ended(existing) && i < existing->n_topics; i++)
        if (!link_patterns_match(ours->topics, ours->n_topics, slice_str(existing->topics[i]))) return true;
    return false;
}

/* `existing` is the other cluster's link of this name, or NULL. After a reversal of some topics, both clusters have one. */
static Skiff__Link *reversed_link(const struct link_run *run, const Skiff__Link *existing)
{
    Skiff__Link *link = PB_NEW(run->arena, link);
    bool is_partial = run->selection.pattern_count > 0;
    *link = *run->view.link;
    if (is_partial) link->n_topics = 0;
    for (size_t i = 0; i < run->selection.pattern_count; i++) PB_ADD(run->arena, link, topics, run->selection.patterns[i]);
    if (existing && (is_partial || selects_further_topics(existing, link)))
        return widened_link(run, existing, link->topics, link->n_topics);
    link->n_ended_topics = link->n_upstream = link->n_settings = 0;
    link->replication_factor = link->is_paused = 0;
    link->source = link->config_path = pb_lend("");
    CODEC_EACH (broker, run->own.view.metadata, brokers)
        link->source = pb_lend(ARENA_TEXT(run->arena, "%s%s%s", link->source, *link->source ? "," : "",
                                          client_address_text(run->arena, broker->host, broker->port)));
    return link;
}

/* The old source keeps what was copied from it. */
static void add_reversed_topic(const struct link_run *run, const struct linked_view *topic, const struct topic_offsets *ends,
                               Skiff__LinkChange *change, struct link_lines *losses)
{
    const struct metadata_response_topics *ours = source_topic(&run->own.view, slice_str(topic->name));
    const struct metadata_response_topics *theirs = source_topic(&run->source.view, slice_str(topic->name));
    const Skiff__LinkedTopic *linked = topic->linked;
    if (!theirs) return;
    Skiff__LinkTopicChange *entry = link_change_add_topic(run->arena, change, topic->name, ours ? &ours->topic_id : NULL);
    /* --config may have added settings that no link copies. The reversed link would remove those there, and so switch tiering off. */
    for (size_t i = 0; i < linked->n_settings; i++)
        if (link_copies_setting(linked->settings[i]->name)) PB_ADD(run->arena, entry, settings, linked->settings[i]);
    for (int32_t i = 0; i < theirs->partitions_count; i++) {
        int64_t offset =
            (size_t)i < linked->n_partitions && linked_has_source(linked, theirs->topic_id) ? linked->partitions[i]->offset : 0;
        link_change_add_cut(run->arena, entry, i, theirs->partitions[i].leader_epoch, offset);
        if (ends->of[i] > offset)
            link_lines_add(losses, ARENA_TEXT(run->arena, "%s-%d: offsets %lld to %lld", topic->name, i, (long long)offset,
                                              (long long)ends->of[i] - 1));
    }
}

/* Adds the topics whose link has ended. After a failover the other cluster may have gone on taking records, as in a drill. */
static bool plan_reversal(struct link_run *run, const struct link_view *theirs, Skiff__LinkChange *change, struct link_lines *losses)
{
    const struct topic_offsets *ends = link_run_offsets(run, &run->source, OFFSETS_LATEST);
    if (!ends) return false;
    change->n_topics = losses->count = 0;
    LINKED_EACH (topic, &run->view) {
        const struct linked_view *reversed = link_view_find(theirs, topic->name);
        if (linked_is_all_own(topic->linked) && (!reversed || reversed->linked->has_ended))
            add_reversed_topic(run, topic, &ends[topic - run->view.topics], change, losses);
    }
    return true;
}

static bool may_set_aside(const struct link_run *run, const struct link_lines *losses)
{
    if (losses->count == 0 || cli_has(run->command, "--set-aside")) return true;
    (void)link_run_refuse(run, NOT_REVERSED ". Only the other cluster has these records; --set-aside takes them out of its topics", losses);
    cli_note(run->command, "if that cluster is still in use, as after a drill, run `skiff link follow %s%s` instead", run->selection.name,
             link_run_topic_options(run));
    return false;
}

/* The failover has aborted these transactions here, but their coordinator there would still confirm a commit. */
static bool note_their_open_transactions(struct link_run *run, const struct verdict *verdict)
{
    struct topic_offsets *ends = arena_calloc(run->arena, verdict->topic_count, sizeof *ends);
    struct topic_offsets *stable = arena_calloc(run->arena, verdict->topic_count, sizeof *stable);
    size_t count = verdict->topic_count;
    for (size_t t = 0; t < count; t++) ends[t].name = stable[t].name = verdict->topics[t].name;
    if (!link_cluster_offsets_for(&run->source, ends, count, OFFSETS_LATEST, ADMIN_READ_UNCOMMITTED) ||
        !link_cluster_offsets_for(&run->source, stable, count, OFFSETS_LATEST, ADMIN_READ_COMMITTED))
        return link_run_fail(run, "the other cluster does not show whether it has open transactions");
    for (size_t t = 0; t < count; t++)
        for (int32_t i = 0; i < min_i32(verdict->topics[t].count, ends[t].count); i++)
            verdict->topics[t].logs[i].has_open_transaction = stable[t].of[i] < ends[t].of[i];
    return true;
}

/* The other cluster's groups go back to the cuts, and their offsets become the link's. */
static bool judge_reversal(struct link_run *run, const struct link_view *theirs, const Skiff__LinkChange *change, struct verdict *verdict)
{
    for (size_t t = 0; t < change->n_topics; t++)
        verdict_add_topic(verdict, change->topics[t]->name, (int32_t)change->topics[t]->n_partitions)->is_selected = true;
    link_facts_add_uncopied(run, verdict, &run->view, theirs);
    if (!link_facts_add_source_logs(run, verdict) || !note_their_open_transactions(run, verdict)) return false;
    VERDICT_EACH(topic, verdict)
    for (struct verdict_log *log = topic->logs; log < topic->logs + topic->count; log++) {
        log->log_start = log->source_start;
        log->log_end = log->source_end;
    }
    link_facts_add_cuts(verdict, change);
    if (!link_offsets_read(run, &run->source, verdict)) return false;
    verdict_judge(verdict);
    return true;
}

static void add_kept_settings(struct link_run *run, const struct describe_configs_response_results *described,
                              struct incremental_alter_configs_request *request)
{
    const Skiff__Link *link = run->view.link;
    struct incremental_alter_configs_request_resources kept = {.resource_type = CONFIG_RESOURCE_TOPIC,
                                                               .resource_name = described->resource_name};
    CODEC_EACH (config, described, configs) {
        const char *ours = link_setting_find(link->settings, link->n_settings, arena_text(run->arena, config->name));
        if (!ours || config->config_source == CONFIG_SOURCE_TOPIC || slice_equal_str(config->value, ours)) continue;
        *CODEC_ADD(run->arena, &kept, configs, incremental_alter_configs_request_configs) =
            (struct incremental_alter_configs_request_configs){.name = config->name, .value = config->value};
    }
    if (kept.configs_count > 0) *CODEC_ADD(run->arena, request, resources, incremental_alter_configs_request_resources) = kept;
}

/* The values of --config are meant for this cluster alone. A topic's own setting does not follow its source, so the defaults that are in
 * effect in the other cluster become such settings. */
static void keep_their_settings(struct link_run *run, const Skiff__LinkChange *change)
{
    struct client *client = run->source.client;
    enum kafka_error error = KAFKA_NONE;
    for (size_t at = 0; !error && run->view.link->n_settings > 0 && at < change->n_topics; at += KEPT_TOPICS_MAX) {
        struct slice names[KEPT_TOPICS_MAX];
        struct admin_configs_query query = {CONFIG_RESOURCE_TOPIC, names,
                                            .count = (int32_t)min_size(change->n_topics - at, KEPT_TOPICS_MAX)};
        struct describe_configs_response *described;
        struct incremental_alter_configs_request request = {0};
        struct incremental_alter_configs_response *altered;
        for (int32_t i = 0; i < query.count; i++) names[i] = slice_str(change->topics[at + (size_t)i]->name);
        error = admin_describe_configs(client, link_cluster_node(&run->source, ANY_BROKER), query, &described);
        for (int32_t i = 0; !error && i < described->results_count; i++) add_kept_settings(run, &described->results[i], &request);
        if (request.resources_count > 0)
            error = admin_alter_configs(client, link_cluster_node(&run->source, ANY_BROKER), request.resources, request.resources_count,
                                        false, &altered);
    }
    if (error) link_print(run, "warning: the other cluster's topics may get the values of this link's --config: %s", client_reason(client));
}

/* Whether the other cluster may have records below the log starts here that are within its retention. */
static bool has_older_records(struct link_run *run, const struct linked_view *topic, const struct verdict_topic *theirs)
{
    struct link_expiry expiry = {topic, .retention = link_stored_retention(topic)};
    for (int32_t i = 0; i < min_i32(topic->count, theirs->count); i++) {
        if (topic->rows[i] && topic->rows[i]->log_start <= theirs->logs[i].source_start) continue;
        if (!link_has_expired(run, &expiry, i, INT64_MAX)) return true;
    }
    return false;
}

/* --follow-start lets the source delete records of the standby. It is no consent that a standby which keeps less does so in return. */
static bool would_delete_their_records(struct link_run *run, const struct verdict *verdict)
{
    const Skiff__Link *link = run->view.link, plain = {.follows_start = false};
    if (link_setting_find(link->settings, link->n_settings, "retention.ms") ||
        link_setting_find(link->settings, link->n_settings, "retention.bytes"))
        return true;
    LINKED_EACH (topic, &run->view) {
        const struct verdict_topic *theirs = verdict_find_topic(verdict, slice_str(topic->name));
        if (theirs && !link_follows_start(&plain, slice_str(topic->name)) && has_older_records(run, topic, theirs)) return true;
    }
    return false;
}

/* Sets *acls to the cluster's valid ACLs, and adds them to the set. */
static bool read_acl_set(struct link_cluster *cluster, struct acl_set *set, struct acl **acls, size_t *count)
{
    struct acl all = {ACL_ANY, ACL_ANY, ACL_ANY, .permission = ACL_ANY};
    size_t found_count = 0;
    enum kafka_error error = admin_describe_acls(cluster->client, link_cluster_node(cluster, ANY_BROKER), &all, acls, &found_count);
    for (size_t i = 0; !error && i < found_count; i++) {
        if (acl_check(&(*acls)[i])) continue;
        acl_set_add(set, &(*acls)[i]);
        (*acls)[(*count)++] = (*acls)[i];
    }
    return !error || error == KAFKA_SECURITY_DISABLED;
}

/* A link withdraws only its own copies, and the other cluster has the originals. So the reversed link adopts those that both clusters
 * have, unless they cover more than it copies. */
static void hand_over_acls(struct link_run *run, const struct link_view *view, const struct verdict *verdict, Skiff__LinkChange *change)
{
    struct acl_scope scope = {.arena = run->arena, .link = change->link};
    struct acl_set ours, theirs;
    struct acl *own_acls = NULL, *their_acls = NULL;
    size_t own_count = 0, their_count = 0;
    acl_set_init(&ours, verdict->groups.seed);
    acl_set_init(&theirs, verdict->groups.seed);
    MAP_FOR_EACH (&run->source.view.by_name, const struct metadata_response_topics, topic) {
        const struct linked_view *copy = link_view_find(view, arena_text(run->arena, topic->name));
        const struct verdict_topic *reversed = verdict_find_topic(verdict, topic->name);
        acl_scope_add_topic(&scope, topic->name, (reversed && reversed->is_in_step) || (copy && !copy->linked->has_ended));
    }
    bool is_known = read_acl_set(&run->own, &ours, &own_acls, &own_count) &&
                    read_acl_set(&run->source, &theirs, &their_acls, &their_count) && acl_scope_choose(&scope, their_acls, their_count);
    if (!is_known) link_print(run, "warning: the ACLs could not be compared, so the link will remove none that the other cluster has now");
    for (size_t i = 0; is_known && i < scope.copied_count; i++) {
        const struct acl *acl = &scope.copied[i];
        bool is_shared = run->selection.pattern_count > 0 && acl->resource != ACL_TOPIC; /* with topics that are not reversed */
        if (is_shared) continue;
        if (!acl_set_has(&theirs, acl))
            link_print(run,
                       "warning: the other cluster has the ACL %s as a part of a wider one, so if you remove it here, change it there too",
                       link_acl_text(run->arena, acl));
        else if (acl_set_has(&ours, acl))
            PB_ADD(run->arena, change, acls, link_acl_message(acl, run->arena));
        else
            link_print(run, "warning: only the other cluster has the ACL %s, and the link will not remove it",
                       link_acl_text(run->arena, acl));
    }
    acl_set_deinit(&ours);
    acl_set_deinit(&theirs);
}

static bool turn_link(struct link_run *run, const struct link_view *theirs, Skiff__LinkChange *change, struct verdict *verdict)
{
    struct link_lines losses = {0};
    if (!link_run_load_source(run) || !plan_reversal(run, theirs, change, &losses) || !judge_reversal(run, theirs, change, verdict))
        return false;
    bool can_turn = may_set_aside(run, &losses) && link_offsets_can_be_set(run, verdict, NOT_REVERSED);
    link_report(run, verdict, NULL, !can_turn);
    if (!can_turn) return false;
    if (change->link->follows_start && would_delete_their_records(run, verdict)) {
        change->link->follows_start = false;
        link_print(
            run,
            "warning: the reversed link has no --follow-start, because that could delete old records which only the other cluster keeps. "
            "To allow that, run `skiff link alter %s --follow-start` there",
            change->name);
    }
    if (change->link->copies_acls) hand_over_acls(run, theirs, verdict, change);
    if (cli_has(run->command, "--dry-run")) {
        link_print(run, "dry run: nothing was changed");
        return true;
    }
    keep_their_settings(run, change);
    if (!link_offsets_commit_and_cut(run, &run->source, verdict, change, NOT_REVERSED)) return false;
    if (!link_run_change(run, &run->own, link_run_new_change(run, LINK_DELETE))) return false;
    link_print(run, "reversed link %s: the other cluster copies from this one, so send further commands to %s", change->name,
               run->view.link->source);
    return true;
}

bool link_reverse(struct link_run *run)
{
    Skiff__LinkChange *change = link_run_new_change(run, LINK_CREATE);
    struct link_cluster back = link_cluster_behind(&run->source);
    struct link_view theirs;
    struct link_lines losses = {0};
    struct verdict verdict;
    int32_t level = -1;
    if (run->view.link->is_skiff && (!link_run_load_source(run) || !link_find_skiff_level(run, &run->source, &level))) return false;
    if (level < SKIFF_LEVEL_MIN) {
        cli_note(run->command, "only Skiff with skiff.version %d can follow. The way back to Kafka is `skiff export-kafka`, or MirrorMaker",
                 SKIFF_LEVEL_MIN);
        return false;
    }
    if (!link_view_load(&theirs, &run->source, &run->selection)) return link_run_fail(run, "the other cluster does not show its links");
    if (theirs.link && *theirs.link->cluster_id && !slice_equal_str(run->own.view.metadata->cluster_id, theirs.link->cluster_id)) {
        cli_note(run->command, NOT_REVERSED ": the other cluster has a link %s from a third cluster, at %s. Delete that link first",
                 change->name, theirs.link->source);
        return false;
    }
    change->link = reversed_link(run, theirs.link);
    change->link->cluster_id = arena_text(run->arena, run->own.view.metadata->cluster_id);
    bool can_follow = link_take_source_options(run, change->link) && link_reach_from_all_brokers(run, &back, change->link);
    link_cluster_deinit(&back);
    if (!can_follow) return false;
    if (!link_run_has_ended(run) && !(plan_reversal(run, &theirs, change, &losses) && may_set_aside(run, &losses))) return false;
    if (!link_promote(run)) return false;
    verdict_init(&verdict, run->arena, STEP_REVERSAL, change->link, env_random64(client_env(run->client)));
    bool is_done = turn_link(run, &theirs, change, &verdict);
    verdict_deinit(&verdict);
    return is_done;
}
