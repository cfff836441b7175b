/* The command asks every node what it supports, to find the newest levels and to name the nodes that lack them. Whether a level may be
 * raised is decided by the active controller alone. */
#include "broker/cli/admin/feature_survey.h"
#include "broker/cli/admin/listing.h"
#include "broker/cli/command/confirm.h"
#include "broker/cli/command/progress.h"
#include "broker/cli/command/table.h"
#include "broker/client/views/cluster_view.h"
#include "controller/metadata/features.h"
#include "controller/metadata/safe_defaults.h"
#include "gen/kmsg.h"
#include "proto/codec.h"
#include "proto/errors.h"

#define TIMEOUT_MS              15000
#define UPGRADE_TYPE            1

struct feature_row {
    struct slice name;
    int16_t level;  /* in force; 0: the feature is off */
    int16_t newest; /* the highest that some node supports */
};
struct feature_survey {
    struct cluster_view view;
    const struct api_versions_response **answers; /* for each node of the view; NULL: it has not answered */
    struct feature_row *rows;
    size_t row_count;
};

/* ---- asking the nodes ---------------------------------------------------------------------------------------------- */

static const struct api_versions_response *ask_features(struct client *client, const struct view_node *node)
{
    struct api_versions_response *answer;
    if (!node->is_up || slice_is_null(node->host)) return NULL;
    return admin_api_versions(client, client_node_at(client, node->host, node->port), &answer) ? NULL : answer;
}

int16_t feature_survey_level(const struct api_versions_response *answer, struct slice name)
{
    for (int32_t i = 0; i < answer->finalized_features_count; i++)
        if (slice_equal(answer->finalized_features[i].name, name)) return answer->finalized_features[i].max_version_level;
    return 0;
}

static void note_supported_feature(struct feature_survey *survey, const struct api_versions_response_supported_features *range)
{
    size_t at = 0;
    while (at < survey->row_count && !slice_equal(survey->rows[at].name, range->name)) at++;
    if (at == survey->row_count) survey->rows[survey->row_count++].name = range->name;
    if (range->max_version > survey->rows[at].newest) survey->rows[at].newest = range->max_version;
}

static bool survey_features(struct feature_survey *survey, struct client *client)
{
    const struct api_versions_response *freshest = NULL;
    size_t range_count = 0;
    *survey = (struct feature_survey){0};
    if (!view_load(&survey->view, client)) return false;
    survey->answers = arena_calloc(client_arena(client), survey->view.node_count, sizeof(void *));
    for (size_t n = 0; n < survey->view.node_count; n++) {
        const struct api_versions_response *answer = survey->answers[n] = ask_features(client, &survey->view.nodes[n]);
        if (!answer) continue;
        range_count += (size_t)answer->supported_features_count;
        if (!freshest || answer->finalized_features_epoch > freshest->finalized_features_epoch) freshest = answer;
    }
    if (!freshest) {
        client_complain(client, "no node reports its features");
        return false;
    }
    survey->rows = arena_calloc(client_arena(client), range_count, sizeof *survey->rows);
    for (size_t n = 0; n < survey->view.node_count; n++)
        for (int32_t i = 0; survey->answers[n] && i < survey->answers[n]->supported_features_count; i++)
            note_supported_feature(survey, &survey->answers[n]->supported_features[i]);
    for (size_t i = 0; i < survey->row_count; i++) survey->rows[i].level = feature_survey_level(freshest, survey->rows[i].name);
    return true;
}

/* With a row: whether the node has answered and lacks its newest level. Without: whether the node has not answered. */
static bool is_node_in_the_way(const struct feature_survey *survey, size_t node, const struct feature_row *row)
{
    const struct api_versions_response *answer = survey->answers[node];
    if (!row || !answer) return !row && !answer;
    for (int32_t i = 0; i < answer->supported_features_count; i++)
        if (slice_equal(answer->supported_features[i].name, row->name)) return answer->supported_features[i].max_version < row->newest;
    return true;
}

static struct ids list_nodes_in_the_way(const struct feature_survey *survey, const struct feature_row *row)
{
    struct ids ids = {arena_calloc(client_arena(survey->view.client), survey->view.node_count, sizeof *ids.at), 0};
    for (size_t n = 0; n < survey->view.node_count; n++)
        if (is_node_in_the_way(survey, n, row)) ids.at[ids.count++] = survey->view.nodes[n].id;
    return ids;
}

/* A feature that an operator has switched off stays off. */
static bool is_to_raise(const struct feature_row *row) { return row->level > 0 && row->level < row->newest; }

/* ---- describe ------------------------------------------------------------------------------------------------------ */

static void print_features(struct tool *tool, const struct feature_survey *survey, bool is_raised)
{
    struct ids silent = list_nodes_in_the_way(survey, NULL);
    struct listing listing;
    if (tool->is_json) {
        json_begin_object(&tool->json, NULL);
        json_begin_array(&tool->json, "features");
    }
    listing_begin(&listing, tool, "name:FEATURE,level,newest,too_old:NODES-TOO-OLD");
    for (const struct feature_row *row = survey->rows; row < survey->rows + survey->row_count; row++) {
        listing_text(&listing, row->name);
        listing_number(&listing, is_raised && is_to_raise(row) ? row->newest : row->level);
        listing_number(&listing, row->newest);
        listing_ids(&listing, list_nodes_in_the_way(survey, row));
    }
    if (!tool->is_json) table_print(&listing.table); /* also without a row */
    if (silent.count) tool_print(tool, "Nodes that have not answered: %s\n", ids_text(tool->arena, silent));
    if (survey->view.is_denied)
        tool_print(tool, "Only brokers were asked, because " VIEW_DENIED_TEXT ".\n");
    else if (survey->view.active_controller == VIEW_UNKNOWN)
        tool_print(tool, "No controller is active, so only brokers were asked.\n");
    if (!tool->is_json) return;
    json_end(&tool->json);
    tool_put_ids(tool, "silent", silent);
    json_put_flag(&tool->json, "changed", is_raised);
    json_end(&tool->json);
}

/* ---- upgrade ------------------------------------------------------------------------------------------------------- */

/* Returns false with client_reason(). A controller that has just taken office refuses until it has heard from the others, so a refusal is
 * final at once only if the survey has found a node that is too old. */
static bool send_feature_update(const struct feature_survey *survey, struct update_features_request_feature_updates *updates, int32_t count,
                                bool is_dry_run, struct slice too_old)
{
    struct client *client = survey->view.client;
    int64_t began_us = client_now_us(client);
    enum kafka_error error = KAFKA_NONE;
    do error = admin_update_features(client, survey->view.source, updates, count, is_dry_run);
    while (error && !(too_old.n && error == KAFKA_INVALID_UPDATE_VERSION) && client_may_try_again(client, began_us));
    return !error;
}

static bool has_new_levels(const struct feature_survey *survey, const struct api_versions_response *answer)
{
    for (size_t i = 0; i < survey->row_count; i++)
        if (is_to_raise(&survey->rows[i]) && feature_survey_level(answer, survey->rows[i].name) < survey->rows[i].newest) return false;
    return true;
}

/* The change is committed. Waits for the running nodes to apply it, so that the next command finds it on each. */
static void await_new_levels(const struct feature_survey *survey)
{
    struct client *client = survey->view.client;
    int64_t began_us = client_now_us(client);
    for (size_t n = 0; n < survey->view.node_count; n++)
        for (const struct api_versions_response *answer = survey->answers[n];
             answer && !has_new_levels(survey, answer) && client_may_try_again(client, began_us);)
            answer = ask_features(client, &survey->view.nodes[n]);
}

/* The controller knows only which release a stopped node ran last. */
static void warn_of_unwell_cluster(struct tool *tool, const struct feature_survey *survey)
{
    struct ids silent = list_nodes_in_the_way(survey, NULL);
    if (silent.count)
        cli_note(&tool->command, "node(s) %s have not answered. With the new levels, they cannot return with an older release",
                 ids_text(tool->arena, silent));
    if (survey->view.under_replicated || survey->view.offline)
        cli_note(&tool->command,
                 "%lld partition(s) are under-replicated, and %lld are offline. Levels should be raised only while all replicas are in "
                 "sync, which `skiff cluster wait` checks",
                 (long long)survey->view.under_replicated, (long long)survey->view.offline);
}

static void tell_of_safe_defaults(const struct cli_command *command, const struct feature_row *row)
{
    if (!slice_equal_str(row->name, FEATURE_SKIFF) || row->level >= SKIFF_LEVEL_SAFE_DEFAULTS || row->newest < SKIFF_LEVEL_SAFE_DEFAULTS)
        return;
    cli_note(command, "skiff.version %d changes these defaults. To keep one, first give all nodes the setting in brackets.",
             SKIFF_LEVEL_SAFE_DEFAULTS);
    for (const struct safe_default *each = SAFE_DEFAULTS; each < SAFE_DEFAULTS + SAFE_DEFAULT_COUNT; each++)
        (void)fprintf(stderr, "- %s [%s=%s]\n", each->change, config_table[each->key].name, each->kafka_text);
    (void)fputs("- The cluster stores the settings that decide about deletion. Where the nodes' files differ, it takes what keeps most.\n",
                stderr);
}

static int upgrade_features(struct tool *tool, const struct feature_survey *survey, bool is_dry_run)
{
    const struct cli_command *command = &tool->command;
    struct client *client = survey->view.client;
    int32_t count = 0;
    struct slice too_old = SLICE_LITERAL("");
    struct update_features_request_feature_updates *updates =
        CODEC_NEW(client_arena(client), update_features_request_feature_updates, survey->row_count);
    for (size_t i = 0; i < survey->row_count; i++) {
        const struct feature_row *row = &survey->rows[i];
        if (!is_to_raise(row)) continue;
        tell_of_safe_defaults(command, row);
        updates[count++] = (struct update_features_request_feature_updates){
            .feature = row->name, .max_version_level = row->newest, .upgrade_type = UPGRADE_TYPE};
        if (too_old.n == 0) too_old = slice_str(ids_text(tool->arena, list_nodes_in_the_way(survey, row)));
    }
    bool has_work = count > 0;
    if (has_work) warn_of_unwell_cluster(tool, survey);
    if (has_work && !is_dry_run && command->arguments &&
        !confirm(command, client, "raise %d feature level(s); afterwards no node can go back to an older release", count))
        return CLI_FAILED;
    if (has_work && !send_feature_update(survey, updates, count, is_dry_run, too_old))
        return cli_failed(command, too_old.n ? "%s\nUpgrade these nodes first: %.*s" : "%s%.*s", client_reason(client), SLICE_ARG(too_old));
    if (has_work && !is_dry_run) await_new_levels(survey);
    if (tool->is_json) {
        print_features(tool, survey, has_work && !is_dry_run);
        return CLI_OK;
    }
    if (has_work) cli_note(command, "there is no way back: releases that lack these levels can then no longer run this cluster");
    if (!has_work) (void)printf("Nothing to raise: each feature that is on has the newest level that a running node supports.\n");
    for (size_t i = 0; i < survey->row_count; i++) {
        const struct feature_row *row = &survey->rows[i];
        if (is_to_raise(row))
            (void)printf("%.*s %s raised from %d to %d.\n", SLICE_ARG(row->name), is_dry_run ? "can be" : "is", row->level, row->newest);
    }
    return CLI_OK;
}

bool feature_survey_run(struct tool *tool)
{
    struct feature_survey survey;
    tool->bootstrap.timeout_ms = TIMEOUT_MS;
    if (!tool_connect(tool)) return false;
    struct progress *progress = progress_begin("asking each node for its features");
    bool is_surveyed = survey_features(&survey, tool->client);
    progress_end(progress);
    if (!is_surveyed) return TOOL_FAIL(tool, "%s", client_reason(tool->client));
    if (tool_has(tool, "upgrade")) return upgrade_features(tool, &survey, tool_has(tool, "--dry-run")) == CLI_OK;
    print_features(tool, &survey, false);
    return true;
}
