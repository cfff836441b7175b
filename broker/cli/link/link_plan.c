/* What a new link would copy, and what it cannot. */
#include "broker/cli/command/table.h"
#include "broker/cli/link/link_run_internal.h"
#include "broker/client/views/cluster_view.h"
#include "broker/link/core/acl_scope.h"
#include "broker/link/core/copy.h"
#include "broker/link/core/settings.h"
#include "common/checked.h"
#include "common/os/terminal.h"
#include "controller/metadata/config_resource.h"

struct link_plan {
    struct link_run *run;
    Skiff__LinkChange *change;
    struct topic_offsets *starts, *ends, *own_ends;
    size_t count;
    struct link_lines obstacles;
    const struct link_view *links; /* this cluster's others; loaded for the first topic that exists here */
    size_t link_count;
    const char *defaults[TOPIC_CONFIG_COUNT]; /* of this cluster; NULL: unknown */
    bool has_differences;
};

static struct topic_offsets *list_planned_offsets(struct link_plan *plan, struct link_cluster *cluster, int64_t timestamp)
{
    const struct map *topics = &plan->run->source.view.by_name;
    struct topic_offsets *offsets = arena_calloc(plan->run->arena, map_count(topics), sizeof *offsets);
    plan->count = 0;
    MAP_FOR_EACH (topics, const struct metadata_response_topics, topic)
        if (link_wants_topic(plan->change->link, topic->name)) offsets[plan->count++].name = arena_text(plan->run->arena, topic->name);
    return link_cluster_offsets(cluster, offsets, plan->count, timestamp) ? offsets : NULL;
}

/* NULL: none does. */
static const char *link_that_copies(struct link_plan *plan, const char *name)
{
    if (!plan->links) plan->links = link_view_load_all(plan->run->client, &plan->link_count);
    for (size_t i = 0; i < plan->link_count; i++) {
        const struct linked_view *topic = link_view_find(&plan->links[i], name);
        if (topic && !topic->linked->has_ended) return plan->links[i].link->name;
    }
    return NULL;
}

/* An empty topic is taken over, so that an operator can create it with other replicas or settings. */
static void plan_existing_topic(struct link_plan *plan, const struct topic_offsets *here, const struct metadata_response_topics *source)
{
    struct arena *arena = plan->run->arena;
    const struct metadata_response_topics *own = source_topic(&plan->run->own.view, source->name);
    Skiff__LinkTopicChange *entry = link_change_add_topic(arena, plan->change, here->name, &source->topic_id);
    const char *why = here->count > source->partitions_count ? "more partitions" : NULL;
    for (int32_t i = 0; i < here->count; i++) {
        if (here->of[i] > 0) why = "records";
        link_change_add_cut(arena, entry, i, own->partitions[i].leader_epoch, 0);
    }
    const char *other = link_that_copies(plan, here->name);
    if (other)
        link_lines_add(&plan->obstacles,
                       ARENA_TEXT(arena, "link %s copies topic %s already: give `--exclude-topic %s`", other, here->name, here->name));
    else if (why)
        link_lines_add(&plan->obstacles,
                       ARENA_TEXT(arena, "topic %s exists here, with %s: run `skiff topic delete %s`, or give `--exclude-topic %s`",
                                  here->name, why, here->name, here->name));
}

/* Shows a missing right to read, and old formats, which are at the start of a log. Only a dry run takes the time for all partitions. */
static void try_first_batches(struct link_plan *plan, const struct topic_offsets *starts, const struct topic_offsets *ends)
{
    struct link_run *run = plan->run;
    for (int32_t i = 0; i < starts->count; i++) {
        if (starts->of[i] >= ends->of[i]) continue;
        struct arena_mark mark = arena_mark(run->arena);
        const struct fetch_response_partitions *first =
            link_cluster_fetch(&run->source, (struct log_place){starts->name, i, starts->of[i]}, 1, false);
        bool is_old = first && first->records.n > RECORD_BATCH_MAGIC_AT && first->records.p[RECORD_BATCH_MAGIC_AT] < RECORD_BATCH_MAGIC;
        bool is_forbidden = !first && client_error(run->client) == KAFKA_TOPIC_AUTHORIZATION_FAILED;
        arena_rewind(run->arena, mark);
        if (is_forbidden)
            link_lines_add(&plan->obstacles, ARENA_TEXT(run->arena, "the link's login lacks permission to Read topic %s", starts->name));
        if (is_old)
            link_lines_add(&plan->obstacles,
                           ARENA_TEXT(run->arena, "%s-%d has a format from before Kafka 0.11 at offset %lld: give --exclude-topic",
                                      starts->name, i, (long long)starts->of[i]));
        if (is_old || is_forbidden || !cli_has(run->command, "--dry-run")) return;
    }
}

static const char *find_described(struct arena *arena, const struct describe_configs_response_results *described, const char *name)
{
    struct slice value = name ? admin_setting_value(described, name) : SLICE_NULL;
    return value.p ? arena_text(arena, value) : NULL;
}

static void find_own_defaults(struct link_plan *plan)
{
    struct link_run *run = plan->run;
    int32_t broker = run->own.view.metadata->brokers[0].node_id;
    struct slice name = arena_printf(run->arena, "%d", broker);
    struct describe_configs_response *response;
    struct admin_configs_query query = {.type = CONFIG_RESOURCE_BROKER, .names = &name, .count = 1};
    if (admin_describe_configs(run->client, link_cluster_node(&run->own, broker), query, &response)) return;
    for (size_t key = 0; key < TOPIC_CONFIG_COUNT; key++)
        plan->defaults[key] = find_described(run->arena, response->results, topic_config_table[key].broker_name);
}

/* The settings that an operator has given to a topic that exists here. They do not follow the source. */
static struct describe_configs_response_results *settings_made_here(struct link_run *run, struct slice topic)
{
    struct describe_configs_response_results *own = NULL;
    if (source_topic(&run->own.view, topic)) (void)admin_topic_configs(run->client, link_cluster_node(&run->own, ANY_BROKER), topic, &own);
    for (int32_t i = 0; own && i < own->configs_count; i++)
        if (own->configs[i].config_source != CONFIG_SOURCE_TOPIC) own->configs[i].value = SLICE_NULL;
    return own;
}

static const char *remark_on_settings(struct link_plan *plan, struct slice topic)
{
    struct link_run *run = plan->run;
    struct describe_configs_response_results *settings;
    Skiff__LinkTopicChange *chosen = PB_NEW(run->arena, link_topic_change);
    (void)admin_topic_configs(run->source.client, link_cluster_node(&run->source, ANY_BROKER), topic, &settings);
    if (!settings) return "its settings could not be read";
    const char *remark = link_choose_settings(run->arena, plan->change->link, settings, chosen);
    const struct describe_configs_response_results *own = settings_made_here(run, topic);
    for (enum topic_config key = 0; key < chosen->n_source_settings; key++) {
        const char *name = topic_config_table[key].name, *theirs = chosen->source_settings[key]->value;
        const char *set = find_described(run->arena, own, name), *copied = link_setting_find(chosen->settings, chosen->n_settings, name);
        const char *here = set ? set : copied ? copied : plan->defaults[key];
        if (!here || !link_setting_differs(plan->change->link, key, here, theirs)) continue;
        plan->has_differences |= !set;
        remark = ARENA_TEXT(run->arena, "%s%s%s is %s at the source, and %s %s here", remark ? remark : "", remark ? "; " : "", name,
                            theirs, set ? "was set to" : "will be", here);
    }
    return remark ? remark : "";
}

/* `sizes` is NULL for a topic that is not planned. */
static void note_replica_sizes(struct topic_offsets *sizes, const struct describe_log_dirs_response_topics *topic)
{
    CODEC_EACH (replica, topic, partitions)
        if (sizes && replica->partition_index >= 0 && replica->partition_index < sizes->count)
            sizes->of[replica->partition_index] = max_i64(sizes->of[replica->partition_index], replica->partition_size);
}

/* The bytes of each planned topic's largest replicas at the source. NULL: it does not tell. */
static int64_t *measure_planned_topics(const struct link_plan *plan)
{
    struct link_run *run = plan->run;
    int64_t *sums = arena_calloc(run->arena, plan->count, sizeof *sums);
    struct topic_offsets *sizes = arena_calloc(run->arena, plan->count, sizeof *sizes);
    LOCAL_MAP(by_name, 0);
    for (size_t t = 0; t < plan->count; t++) {
        sizes[t] = plan->starts[t];
        sizes[t].of = arena_calloc(run->arena, (size_t)sizes[t].count, sizeof *sizes[t].of);
        map_put(&by_name, slice_str(sizes[t].name), &sizes[t]);
    }
    CODEC_EACH (broker, run->source.view.metadata, brokers) {
        struct describe_log_dirs_response *response;
        if (admin_describe_log_dirs(run->source.client, link_cluster_node(&run->source, broker->node_id), true, &response)) sums = NULL;
        if (!sums) break;
        CODEC_EACH (dir, response, results)
            CODEC_EACH (topic, dir, topics) note_replica_sizes(map_get(&by_name, topic->name), topic);
    }
    for (size_t t = 0; sums && t < plan->count; t++)
        for (int32_t i = 0; i < sizes[t].count; i++) sums[t] = saturating_add_i64(sums[t], sizes[t].of[i]);
    return sums;
}

static void print_planned_space(const struct link_plan *plan, const int64_t *bytes)
{
    struct link_run *run = plan->run;
    int64_t total = 0, usable = 0;
    if (!bytes) {
        link_print(run, "the topics' bytes are unknown: the source tells them from Kafka 3.3 on, to a login with Describe on the cluster");
        return;
    }
    for (size_t t = 0; t < plan->count; t++) total = saturating_add_i64(total, bytes[t]);
    CODEC_EACH (broker, run->own.view.metadata, brokers) {
        struct describe_log_dirs_response *response;
        if (admin_describe_log_dirs(run->client, link_cluster_node(&run->own, broker->node_id), false, &response)) usable = -1;
        if (usable < 0) break;
        CODEC_EACH (dir, response, results) usable = saturating_add_i64(usable, max_i64(dir->usable_bytes, 0));
    }
    link_print(run, "each replica of these topics needs %s, and more if the source has tiered storage%s",
               arena_text(run->arena, view_bytes_text(run->arena, total)),
               usable < 0
                   ? ""
                   : ARENA_TEXT(run->arena, "; all disks here have %s free", arena_text(run->arena, view_bytes_text(run->arena, usable))));
}

static void put_planned_topic(const struct metadata_response_topics *source, int64_t offsets, int64_t bytes, const char *remark)
{
    struct json json = {.print = terminal_print_json};
    json_begin_object(&json, NULL);
    json_put_text(&json, "topic", source->name);
    json_put_number(&json, "partitions", source->partitions_count);
    json_put_number(&json, "offsets", offsets);
    json_put_known(&json, "bytes", bytes);
    json_put_text(&json, "remark", slice_str(*remark ? remark : NULL));
    json_end(&json);
}

static void print_planned_topics(struct link_plan *plan)
{
    bool is_json = cli_has(plan->run->command, "--json");
    struct table table;
    const int64_t *bytes = measure_planned_topics(plan);
    find_own_defaults(plan);
    table_begin(&table, plan->run->arena, "TOPIC,PARTITIONS,OFFSETS,BYTES,REMARK");
    for (size_t t = 0; t < plan->count; t++) {
        const struct metadata_response_topics *source = source_topic(&plan->run->source.view, slice_str(plan->starts[t].name));
        int64_t offsets = 0;
        for (int32_t i = 0; i < source->partitions_count; i++) offsets += plan->ends[t].of[i] - plan->starts[t].of[i];
        if (plan->own_ends[t].count > 0) plan_existing_topic(plan, &plan->own_ends[t], source);
        try_first_batches(plan, &plan->starts[t], &plan->ends[t]);
        const char *remark = remark_on_settings(plan, source->name);
        if (is_json) put_planned_topic(source, offsets, bytes ? bytes[t] : -1, remark);
        table_put(&table, source->name);
        table_put_number(&table, source->partitions_count);
        table_put_number(&table, offsets);
        table_put(&table, bytes ? view_bytes_text(plan->run->arena, bytes[t]) : SLICE_LITERAL("-"));
        table_put(&table, slice_str(remark));
    }
    if (plan->count > 0 && !is_json) table_print(&table);
    if (plan->count > 0) print_planned_space(plan, bytes);
    if (plan->has_differences) link_print(plan->run, "to keep such a value of the source for all topics, give --config KEY=VALUE");
    for (size_t i = 0; i < plan->change->link->n_topics; i++) {
        char **pattern = &plan->change->link->topics[i];
        bool is_used = false;
        for (size_t t = 0; t < plan->count; t++) is_used |= link_patterns_match(pattern, 1, slice_str(plan->starts[t].name));
        if (!is_used) link_print(plan->run, "no topic of the source matches %s yet, as far as the link's login may see", *pattern);
    }
}

static void print_planned_groups(struct link_run *run, const Skiff__Link *link)
{
    CODEC_EACH (broker, run->source.view.metadata, brokers) {
        struct list_groups_response *response;
        if (admin_list_groups(run->source.client, link_cluster_node(&run->source, broker->node_id), &response))
            link_print(run, "the groups of the source's broker %d could not be listed", broker->node_id);
        for (int32_t i = 0; response && i < response->groups_count; i++)
            if (link_wants_group(link, response->groups[i].group_id))
                link_print(run, "group %.*s: its offsets in these topics follow", SLICE_ARG(response->groups[i].group_id));
    }
}

static bool choose_planned_acls(struct link_run *run, const Skiff__Link *link, struct acl_scope *scope)
{
    struct acl all = {ACL_ANY, ACL_ANY, ACL_ANY, .permission = ACL_ANY}, *theirs = NULL;
    size_t count = 0, known_count = 0;
    *scope = (struct acl_scope){.arena = run->arena, .link = link};
    if (admin_describe_acls(run->source.client, link_cluster_node(&run->source, ANY_BROKER), &all, &theirs, &count)) {
        link_print(run, "the source's ACLs could not be listed: %s", client_reason(run->source.client));
        return false;
    }
    for (size_t i = 0; i < count; i++)
        if (!acl_check(&theirs[i])) theirs[known_count++] = theirs[i];
    if (known_count < count) link_print(run, "%zu ACLs are of a kind that Skiff does not have, and are left out", count - known_count);
    MAP_FOR_EACH (&run->source.view.by_name, const struct metadata_response_topics, topic)
        if (link_wants_topic(link, topic->name)) acl_scope_add_topic(scope, topic->name, true);
    MAP_FOR_EACH (&run->own.view.by_name, const struct metadata_response_topics, topic)
        if (!link_wants_topic(link, topic->name) || !source_topic(&run->source.view, topic->name))
            acl_scope_add_topic(scope, topic->name, false);
    if (acl_scope_choose(scope, theirs, known_count)) return true;
    link_print(run, "ACLs are not copied: narrowed to the link's topics, they are more than %d", LINK_ACLS_MAX);
    return false;
}

static void print_planned_acls(struct link_run *run, const Skiff__Link *link)
{
    struct acl_scope scope;
    if (!choose_planned_acls(run, link, &scope)) return;
    for (size_t i = 0; i < scope.copied_count; i++) link_print(run, "ACL %s: is copied", link_acl_text(run->arena, &scope.copied[i]));
    for (size_t i = 0; i < scope.left_out_count; i++) link_print(run, "ACL %s: is left out", link_acl_text(run->arena, &scope.left_out[i]));
}

/* Returns NULL if each pattern is a single name. */
static const char *find_open_pattern(char *const *patterns, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (strchr(patterns[i], '*')) return patterns[i];
    return NULL;
}

void link_warn_of_acls(const struct link_run *run, const Skiff__Link *link)
{
    const char *groups = find_open_pattern(link->groups, link->n_groups);
    const char *topics = find_open_pattern(link->topics, link->n_topics);
    if (link->copies_acls && groups)
        link_print(run,
                   "warning: the source's ACLs also apply to this cluster's own groups that match '%s', even with --exclude-group. "
                   "If it has such groups, narrow --group",
                   groups);
    if (link->copies_acls && topics)
        link_print(run,
                   "warning: if you create a topic here that matches '%s', the source's ACLs apply to it until the link has narrowed "
                   "them. Check `skiff acl list` before you write to it",
                   topics);
}

static void print_planned_quotas(struct link_run *run, const Skiff__Link *link)
{
    struct describe_client_quotas_response *response;
    if (admin_describe_quotas(run->source.client, link_cluster_node(&run->source, ANY_BROKER), NULL, 0, false, &response)) {
        link_print(run, "the source's quotas could not be listed: %s", client_reason(run->source.client));
        return;
    }
    CODEC_EACH (entry, response, entries) {
        const char *whose = "";
        CODEC_EACH (part, entry, entity) {
            struct slice name = slice_is_null(part->entity_name) ? SLICE_LITERAL("(default)") : part->entity_name;
            whose = ARENA_TEXT(run->arena, "%s %.*s %.*s", whose, SLICE_ARG(part->entity_type), SLICE_ARG(name));
        }
        CODEC_EACH (value, entry, values)
            link_print(run, "quota %.*s=%.15g of%s: %s", SLICE_ARG(value->key), value->value, whose,
                       link_copies_quota(link, entry) ? "is copied" : "is left out");
    }
}

static void print_what_stays_behind(struct link_run *run, const Skiff__Link *link)
{
    struct describe_user_scram_credentials_response *users;
    (void)admin_describe_users(run->source.client, link_cluster_node(&run->source, ANY_BROKER), NULL, false, &users);
    for (int32_t i = 0; users && i < users->results_count; i++)
        link_print(run, "user %.*s needs a password here", SLICE_ARG(users->results[i].user));
    link_print(run, "not copied: passwords%s, transactional ids, settings of brokers and groups%s%s",
               users && !users->error_code ? "" : " (the source does not list its users)", link->copies_acls ? "" : ", ACLs (--acls)",
               link->copies_quotas ? "" : ", quotas (--quotas)");
}

bool link_plan(struct link_run *run, Skiff__LinkChange *change, size_t *topic_count)
{
    struct link_plan plan = {.run = run, .change = change};
    int32_t brokers = run->own.view.metadata->brokers_count;
    plan.starts = list_planned_offsets(&plan, &run->source, OFFSETS_EARLIEST);
    plan.ends = plan.starts ? list_planned_offsets(&plan, &run->source, OFFSETS_LATEST) : NULL;
    plan.own_ends = plan.ends ? list_planned_offsets(&plan, &run->own, OFFSETS_LATEST) : NULL;
    if (!plan.own_ends) return link_run_fail(run, "nothing was changed");
    print_planned_topics(&plan);
    if (cli_has(run->command, "--dry-run")) print_planned_groups(run, change->link);
    if (cli_has(run->command, "--dry-run") && change->link->copies_acls) print_planned_acls(run, change->link);
    if (cli_has(run->command, "--dry-run") && change->link->copies_quotas) print_planned_quotas(run, change->link);
    print_what_stays_behind(run, change->link);
    link_warn_of_acls(run, change->link);
    if (change->link->replication_factor > brokers)
        link_lines_add(&plan.obstacles, ARENA_TEXT(run->arena, "--replication-factor is above the number of brokers here, %d", brokers));
    if (change->link->copies_quotas && source_version(run->source.view.versions, API_DESCRIBE_CLIENT_QUOTAS, 0) < 0)
        link_lines_add(&plan.obstacles, "--quotas needs Kafka 2.6 or later");
    *topic_count = plan.count;
    return plan.obstacles.count == 0 || link_run_refuse(run, "the link cannot be created", &plan.obstacles);
}
