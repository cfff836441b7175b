#include "broker/cli/link/link_run_internal.h"

#include "broker/cli/command/table.h"
#include "broker/link/core/shell_word.h"
#include "common/checked.h"
#include "common/os/terminal.h"
#include "common/str.h"
#include "controller/metadata/features.h"

#include <stdio.h>
#include <time.h>

#define LINE_BYTES_MAX 2048

bool link_run_fail(const struct link_run *run, const char *what)
{
    struct slice text = table_printable(run->arena, arena_printf(run->arena, "%s: %s", what, client_reason(run->client)));
    cli_set_error(client_error(run->client));
    cli_note(run->command, "%.*s", SLICE_ARG(text));
    return false;
}

bool link_run_fail_source(const struct link_run *run, const char *what)
{
    bool is_denied = client_error(run->client) == KAFKA_CLUSTER_AUTHORIZATION_FAILED;
    return link_run_fail(run, is_denied ? "a broker passes requests on to a source only for a user with Alter on its cluster" : what);
}

const char *link_acl_text(struct arena *arena, const struct acl *acl)
{
    return ARENA_TEXT(arena, "%s %.*s from %.*s %s on %s %s%.*s", acl->permission == ACL_ALLOW ? "allow" : "deny",
                      SLICE_ARG(acl->principal), SLICE_ARG(acl->host), acl_operation_name((enum acl_operation)acl->operation),
                      acl_resource_name((enum acl_resource)acl->resource), acl->pattern == ACL_PREFIXED ? "prefix " : "",
                      SLICE_ARG(acl->name));
}

void link_print(const struct link_run *run, const char *format, ...)
{
    char line[LINE_BYTES_MAX];
    STR_FORMAT_ARGUMENTS(line, format);
    if (cli_has(run->command, "--json")) {
        json_put_pair(&(struct json){.print = terminal_print_json}, "link", slice_str(run->selection.name), "message",
                      line + strspn(line, " "));
        return;
    }
    (void)puts(arena_text(run->arena, table_printable(run->arena, slice_str(line))));
    (void)fflush(stdout);
}

bool link_run_refuse(const struct link_run *run, const char *what, const struct link_lines *reasons)
{
    cli_note(run->command, "%s:", what);
    for (size_t i = 0; i < min_size(reasons->count, LINK_LINES_MAX); i++)
        (void)fprintf(stderr, "  %s\n", arena_text(run->arena, table_printable(run->arena, slice_str(reasons->first[i]))));
    if (reasons->count > LINK_LINES_MAX) (void)fprintf(stderr, "  and %zu more\n", reasons->count - LINK_LINES_MAX);
    return false;
}

/* ---- views ---- */

bool link_run_load(struct link_run *run)
{
    run->view = (struct link_view){0};
    return (link_cluster_load(&run->own) && link_view_load(&run->view, &run->own, &run->selection)) ||
           link_run_fail(run, "the status is unknown");
}

void link_run_sleep_until(struct link_run *run, int64_t until_us)
{
    int64_t us = max_i64(until_us - client_now_us(run->client), 0);
    (void)nanosleep(&(struct timespec){us / 1000000, us % 1000000 * 1000}, NULL);
}

bool link_run_poll(struct link_run *run, struct arena_mark mark, int64_t pause_ms)
{
    link_run_sleep_until(run, client_now_us(run->client) + pause_ms * 1000);
    arena_rewind(run->arena, mark);
    if (!link_run_load(run)) return false;
    if (!run->view.link) cli_note(run->command, "link %s is not there any more", run->selection.name);
    return run->view.link != NULL;
}

bool link_run_has_ended(const struct link_run *run)
{
    return !link_view_copies_any(&run->view) && (run->selection.pattern_count > 0 || link_has_ended(run->view.link));
}

bool link_run_leaves_alone(const struct link_run *run, const char *topic)
{
    const Skiff__Link *link = run->view.link;
    if (run->selection.pattern_count > 0) return false;
    const struct linked_view *copy = link_view_find(&run->view, topic);
    if (copy && copy->linked->has_freed_name) return true;
    for (size_t i = 0; i < link->n_ended_topics; i++)
        if (strcmp(link->ended_topics[i], "*") != 0 && link_patterns_match(&link->ended_topics[i], 1, slice_str(topic))) return true;
    return !link_has_ended(link);
}

const char *link_run_topic_options(const struct link_run *run)
{
    const char *text = "";
    for (size_t i = 0; i < run->selection.pattern_count; i++)
        text = ARENA_TEXT(run->arena, "%s --topic %s", text, link_shell_word(run->arena, slice_str(run->selection.patterns[i])));
    return text;
}

bool link_run_reach_source(struct link_run *run, const char *preferred_id)
{
    run->source.link = run->view.link;
    return link_cluster_load_preferring(&run->source, preferred_id) || link_run_fail_source(run, "the source cannot be reached");
}

bool link_run_load_source(struct link_run *run)
{
    if (!link_run_reach_source(run, run->view.link->cluster_id)) return false;
    struct slice found = run->source.view.metadata->cluster_id;
    if (slice_equal_str(found, run->view.link->cluster_id)) return true;
    client_complain(run->client, "its id is %.*s, not %s", SLICE_ARG(found), run->view.link->cluster_id);
    return link_run_fail(run, "another cluster answers at the source's address");
}

bool link_find_skiff_level(struct link_run *run, struct link_cluster *cluster, int32_t *level)
{
    struct api_versions_response *response;
    if (admin_api_versions(cluster->client, link_cluster_node(cluster, ANY_BROKER), &response))
        return link_run_fail(run, "a cluster's version is unknown");
    *level = slice_is_null(response->skiff_version) ? -1 : 0;
    CODEC_EACH (feature, response, finalized_features)
        if (slice_equal_str(feature->name, FEATURE_SKIFF)) *level = feature->max_version_level;
    return true;
}

struct topic_offsets *link_run_offsets(struct link_run *run, struct link_cluster *cluster, int64_t timestamp)
{
    struct topic_offsets *offsets = arena_calloc(run->arena, run->view.topic_count, sizeof *offsets);
    for (size_t i = 0; i < run->view.topic_count; i++) offsets[i].name = run->view.topics[i].name;
    return link_cluster_offsets(cluster, offsets, run->view.topic_count, timestamp) || link_run_fail(run, "an offset is unknown") ? offsets
                                                                                                                                  : NULL;
}

/* ---- changes ---- */

char **link_texts_of(struct arena *arena, const struct cli_texts *texts)
{
    char **lent = arena_calloc(arena, texts->count, sizeof *lent);
    for (size_t i = 0; i < texts->count; i++) lent[i] = pb_lend(texts->at[i]);
    return lent;
}

Skiff__LinkChange *link_run_new_change(const struct link_run *run, enum link_action action)
{
    Skiff__LinkChange *change = PB_NEW(run->arena, link_change);
    change->action = action;
    change->name = pb_lend(run->selection.name);
    change->patterns = run->selection.patterns;
    change->n_patterns = action == LINK_CREATE || action == LINK_ALTER ? 0 : run->selection.pattern_count;
    return change;
}

Skiff__LinkTopicChange *link_change_add_topic(struct arena *arena, Skiff__LinkChange *change, const char *name,
                                              const struct uuid *source_id)
{
    Skiff__LinkTopicChange *topic = PB_NEW(arena, link_topic_change);
    topic->name = pb_lend(name);
    if (source_id) topic->source_id = pb_lend_bytes(MAP_KEY(source_id));
    PB_ADD(arena, change, topics, topic);
    return topic;
}

void link_change_add_cut(struct arena *arena, Skiff__LinkTopicChange *topic, int32_t partition, int32_t leader_epoch, int64_t offset)
{
    Skiff__LinkPartitionChange *cut = PB_NEW(arena, link_partition_change);
    cut->index = partition;
    cut->leader_epoch = leader_epoch;
    cut->to = PB_NEW(arena, linked_partition);
    cut->to->offset = offset;
    PB_ADD(arena, topic, partitions, cut);
}

bool link_run_change(struct link_run *run, struct link_cluster *cluster, const Skiff__LinkChange *change)
{
    enum kafka_error error = link_cluster_change(cluster, change);
    if (error == KAFKA_NETWORK_EXCEPTION || error == KAFKA_REQUEST_TIMED_OUT)
        return link_run_fail(run, "the outcome is unknown, so run the command again");
    if (error) return link_run_fail(run, cluster->via ? "the other cluster refuses" : "refused");
    /* A change of many partitions keeps the brokers busy. A command that gave up on them now would leave its work half done. */
    client_set_timeout(run->client, max_i64(client_timeout_ms(run->client), run->timeout_s * 1000));
    return true;
}

bool link_run_change_as_seen(struct link_run *run, Skiff__LinkChange *change)
{
    if (run->view.ahead) {
        change->ahead = PB_NEW(run->arena, link_ahead);
        change->ahead->generation = run->view.generation;
    }
    return link_run_change(run, &run->own, change);
}

enum kafka_error link_run_set_access(struct link_run *run, struct link_cluster *cluster, enum link_action action)
{
    Skiff__LinkChange *change = link_run_new_change(run, action);
    LINKED_EACH (topic, &run->view)
        if (!topic->linked || !topic->linked->has_ended) (void)link_change_add_topic(run->arena, change, topic->name, NULL);
    return link_cluster_change(cluster, change);
}
