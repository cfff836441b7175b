/* `skiff features`: Kafka's kafka-features. */
#include "broker/cli/admin/feature_survey.h"
#include "broker/cli/command/cli.h"
#include "common/array.h"
#include "common/str.h"
#include "proto/codec.h"

#include <stdlib.h>

#define METADATA_FEATURE        "metadata.version"

/* Kafka's names for the levels of metadata.version. */
static const char *const RELEASES[] = {"3.3-IV3", "3.4-IV0", "3.5-IV0", "3.5-IV1", "3.5-IV2", "3.6-IV0", "3.6-IV1", "3.6-IV2",
                                       "3.7-IV0", "3.7-IV1", "3.7-IV2", "3.7-IV3", "3.7-IV4", "3.8-IV0", "3.9-IV0", "4.0-IV0",
                                       "4.0-IV1", "4.0-IV2", "4.0-IV3", "4.1-IV0", "4.1-IV1", "4.2-IV0", "4.2-IV1", "4.3-IV0"};
#define RELEASE_FIRST 7
#define RELEASE_LAST  (RELEASE_FIRST + (int)ARRAY_COUNT(RELEASES) - 1)

/* Kafka's other features. */
static const struct kafka_feature {
    const char *name;
    int level;
    int default_from, needs; /* levels of metadata.version */
} KAFKA_FEATURES[] = {
    {"kraft.version", 1, 21, 0}, {"transaction.version", 2, 24, 0},
    {"group.version", 1, 22, 0}, {"eligible.leader.replicas.version", 1, 26, 23},
    {"share.version", 1, 28, 0}, {"streams.version", 1, 29, 0},
};
#define KAFKA_FEATURE_COUNT ARRAY_COUNT(KAFKA_FEATURES)

enum feature_direction { DIRECTION_UP = 1, DIRECTION_DOWN, DIRECTION_DOWN_UNSAFE };

struct features_options {
    struct cli_texts features;
    int64_t node_id;
};

static const char *feature_level_text(struct arena *arena, struct slice feature, int level)
{
    if (!slice_equal_str(feature, METADATA_FEATURE)) return TEXT_OF(arena, "%d", level);
    return level >= RELEASE_FIRST && level <= RELEASE_LAST ? RELEASES[level - RELEASE_FIRST] : TEXT_OF(arena, "UNKNOWN %d", level);
}

/* ---- the levels that the options name ---- */

/* "4.0-IV1"; "4.0" and "4.0.2" mean the last level of that release. */
static bool parse_kafka_release(struct tool *tool, const char *text, int *level)
{
    for (*level = RELEASE_LAST; *level >= RELEASE_FIRST; --*level) {
        const char *name = RELEASES[*level - RELEASE_FIRST];
        size_t size = strcspn(name, "-");
        if (strcmp(text, name) == 0 || (strncmp(text, name, size) == 0 && (text[size] == '\0' || text[size] == '.'))) return true;
    }
    return TOOL_FAIL(tool, "'%s' is not a Kafka release from %s to %s", text, RELEASES[0], RELEASES[RELEASE_LAST - RELEASE_FIRST]);
}

struct feature_levels {
    struct update_features_request_feature_updates *at;
    int32_t count;
};

static void add_feature_level(struct feature_levels *levels, struct slice name, int64_t level)
{
    levels->at[levels->count++] = (struct update_features_request_feature_updates){.feature = name, .max_version_level = (int16_t)level};
}

static bool collect_feature_levels(struct tool *tool, struct feature_levels *levels)
{
    const struct features_options *options = tool->user;
    const char *release = tool_value(tool, tool_has(tool, "--metadata") ? "--metadata" : "--release-version");
    bool is_whole_release = cli_count(&tool->command, "--release-version version-mapping") > 0;
    int metadata_level = RELEASE_LAST;
    levels->at = CODEC_NEW(tool->arena, update_features_request_feature_updates, options->features.count + KAFKA_FEATURE_COUNT + 1);
    if (tool_has(tool, "--metadata")) tool_print(tool, " `metadata` flag is deprecated and may be removed in a future release.\n");
    if (release && !parse_kafka_release(tool, release, &metadata_level)) return false;
    if (release || is_whole_release) add_feature_level(levels, SLICE_LITERAL(METADATA_FEATURE), metadata_level);
    for (size_t i = 0; is_whole_release && i < KAFKA_FEATURE_COUNT; i++) {
        int level = metadata_level >= KAFKA_FEATURES[i].default_from ? KAFKA_FEATURES[i].level : 0;
        if (level || !tool_has(tool, "upgrade")) add_feature_level(levels, slice_str(KAFKA_FEATURES[i].name), level);
    }
    for (size_t i = 0; i < options->features.count; i++) {
        struct slice rest = slice_str(options->features.at[i]), name = rest;
        int64_t level = 0;
        if (!tool_has(tool, "disable") &&
            (!str_split(&rest, '=', &name) || !rest.n || !str_parse_i64(str_trim(rest), &level) || level < 0 || level > INT16_MAX))
            return TOOL_MISUSED(tool, "--feature takes NAME=LEVEL, not '%s'", options->features.at[i]);
        add_feature_level(levels, str_trim(name), level);
    }
    return levels->count > 0 || TOOL_MISUSED(tool, "%s needs --feature", tool->command.words[0]);
}

/* `key` and `text` are one more member, if `key` is not NULL. */
static void put_feature_level(struct tool *tool, const struct update_features_request_feature_updates *of, const char *key,
                              const char *text)
{
    if (!tool->is_json) return;
    json_begin_object(&tool->json, NULL);
    json_put_text(&tool->json, "name", of->feature);
    json_put_number(&tool->json, "level", of->max_version_level);
    if (key) json_put_text(&tool->json, key, slice_str(text));
    json_end(&tool->json);
}

/* ---- version-mapping, feature-dependencies ---- */

static const char *feature_assignment_text(struct arena *arena, struct slice name, int level)
{
    const char *text = TEXT_OF(arena, "%.*s=%d", SLICE_ARG(name), level);
    return slice_equal_str(name, METADATA_FEATURE) ? TEXT_OF(arena, "%s (%s)", text, feature_level_text(arena, name, level)) : text;
}

static bool print_feature_needs(struct tool *tool, const struct update_features_request_feature_updates *of)
{
    int level = of->max_version_level;
    const char *text = feature_assignment_text(tool->arena, of->feature, level), *needs = NULL;
    bool is_known = slice_equal_str(of->feature, METADATA_FEATURE) && level >= RELEASE_FIRST && level <= RELEASE_LAST;
    for (const struct kafka_feature *feature = KAFKA_FEATURES; feature < KAFKA_FEATURES + KAFKA_FEATURE_COUNT; feature++) {
        if (!slice_equal_str(of->feature, feature->name) || level > feature->level) continue;
        is_known = true;
        if (level && feature->needs) needs = feature_assignment_text(tool->arena, SLICE_LITERAL(METADATA_FEATURE), feature->needs);
    }
    if (!is_known) return TOOL_FAIL(tool, "Kafka has no %s; version-mapping lists its features", text);
    if (needs)
        tool_print(tool, "%s requires:\n    %s\n", text, needs);
    else
        tool_print(tool, "%s has no dependencies.\n", text);
    put_feature_level(tool, of, "requires", needs);
    return true;
}

static bool print_feature_facts(struct tool *tool, const struct feature_levels *levels)
{
    for (int32_t i = 0; i < levels->count; i++) {
        const struct update_features_request_feature_updates *of = &levels->at[i];
        if (tool_has(tool, "version-mapping")) {
            const char *typed = i == 0 ? tool_value(tool, "--release-version") : NULL;
            if (typed)
                tool_print(tool, METADATA_FEATURE "=%d (%s)\n", of->max_version_level, typed);
            else
                tool_print(tool, "%s\n", feature_assignment_text(tool->arena, of->feature, of->max_version_level));
            put_feature_level(tool, of, NULL, NULL);
        } else if (!print_feature_needs(tool, of)) {
            return false;
        }
    }
    return true;
}

/* ---- describe, upgrade, downgrade, disable ---- */

static bool describe_node_features(struct tool *tool)
{
    const struct features_options *options = tool->user;
    struct names lines = {.arena = tool->arena};
    if (!tool_connect(tool)) return false;
    struct api_versions_response *answer;
    if (!tool_accept(
            tool, admin_api_versions(tool->client, options->node_id < 0 ? tool_node_ids(tool).at[0] : (int32_t)options->node_id, &answer)))
        return false;
    const char *epoch =
        answer->finalized_features_epoch < 0 ? "-" : TEXT_OF(tool->arena, "%lld", (long long)answer->finalized_features_epoch);
    for (int32_t i = 0; i < answer->supported_features_count; i++) {
        const struct api_versions_response_supported_features *range = &answer->supported_features[i];
        struct update_features_request_feature_updates now = {.feature = range->name,
                                                              .max_version_level = feature_survey_level(answer, range->name)};
        NAMES_ADD(&lines,
                  "Feature: %-40.*s  SupportedMinVersion: %-15s  SupportedMaxVersion: %-15s  FinalizedVersionLevel: %-15s  Epoch: %s",
                  SLICE_ARG(range->name), feature_level_text(tool->arena, range->name, range->min_version),
                  feature_level_text(tool->arena, range->name, range->max_version),
                  feature_level_text(tool->arena, range->name, now.max_version_level), epoch);
        put_feature_level(tool, &now, NULL, NULL);
    }
    names_sort(&lines);
    for (size_t i = 0; i < lines.count; i++) tool_print(tool, "%s\n", lines.at[i]);
    return true;
}

ORDER_BY(compare_feature_updates, update_features_request_feature_updates, feature)

static void print_feature_update(struct tool *tool, const struct update_features_request_feature_updates *of, const char *error)
{
    const char *verb = tool->command.words[0],
               *target = tool_has(tool, "disable") ? "" : TEXT_OF(tool->arena, " to %d", of->max_version_level);
    bool is_dry_run = tool_has(tool, "--dry-run");
    if (error)
        tool_print(tool, "%s not %s %.*s%s. %s\n", is_dry_run ? "Can" : "Could", verb, SLICE_ARG(of->feature), target, error);
    else
        tool_print(tool, "%.*s %s %sd%s.\n", SLICE_ARG(of->feature), is_dry_run ? "can be" : "was", verb, target);
    put_feature_level(tool, of, "error", error);
}

static bool change_feature_levels(struct tool *tool, struct feature_levels *levels)
{
    struct update_features_request_feature_updates *updates = levels->at;
    enum feature_direction down = tool_has(tool, "--unsafe") ? DIRECTION_DOWN_UNSAFE : DIRECTION_DOWN;
    qsort(updates, (size_t)levels->count, sizeof *updates, compare_feature_updates);
    for (int32_t i = 0; i < levels->count; i++) {
        if (i && slice_equal(updates[i - 1].feature, updates[i].feature))
            return TOOL_MISUSED(tool, "%.*s is named twice", SLICE_ARG(updates[i].feature));
        updates[i].upgrade_type = (int8_t)(tool_has(tool, "upgrade") ? DIRECTION_UP : down);
    }
    if (!tool_connect(tool)) return false;
    enum kafka_error code = admin_update_features(tool->client, CLIENT_ANY_NODE, updates, levels->count, tool_has(tool, "--dry-run"));
    if (client_failure(tool->client)) return tool_accept(tool, code);
    const char *error = code ? client_reason(tool->client) : NULL;
    for (int32_t i = 0; i < levels->count; i++) print_feature_update(tool, &updates[i], error);
    return !error;
}

static bool run_features_tool(struct tool *tool)
{
    const struct cli_command *command = &tool->command;
    struct feature_levels levels = {0};
    if (command->word_count != 1 || cli_count(command, command->verbs) == 0)
        return TOOL_MISUSED(tool, "say what to do, one of: %s", command->verbs);
    bool is_kafkas_form =
        command->kafka_name || cli_count(command, "--feature --release-version --metadata --node-id --bootstrap-controller");
    if (!is_kafkas_form && cli_count(command, "describe upgrade")) return feature_survey_run(tool);
    if (tool_has(tool, "describe")) return describe_node_features(tool);
    if (!collect_feature_levels(tool, &levels)) return false;
    return cli_count(command, "version-mapping feature-dependencies") ? print_feature_facts(tool, &levels)
                                                                      : change_feature_levels(tool, &levels);
}

int command_features(int argc, char **argv)
{
    struct features_options to = {.node_id = -1};
    struct tool tool = {.user = &to};
    const struct cli_option options[] = {
        {"--feature", "NAME=LEVEL", "may be repeated; disable takes only the name", .texts = &to.features,
         .not_with = "describe version-mapping"},
        {"--release-version", "RELEASE", "the levels of a Kafka release, such as 4.3", .only_with = "upgrade downgrade version-mapping",
         .not_with = "--feature --metadata"},
        {"--metadata", "RELEASE", "only its metadata.version", .only_with = "upgrade downgrade"},
        {"--unsafe", NULL, "even if metadata is lost by it", .only_with = "downgrade disable"},
        {"--dry-run", .help = "only ask whether the controller would agree"},
        {"--node-id", "ID", "describe what this node says", .integer = &to.node_id, .max = INT32_MAX, .only_with = "describe"},
        TOOL_OPTIONS(tool),
        BOOTSTRAP_OPTION_CONTROLLER(&tool.bootstrap),
    };
    tool.command = (struct cli_command){
        .name = "features",
        .usage = "usage: skiff features describe    the levels in force, the newest ones, and the nodes that lack them\n"
                 "       skiff features upgrade     raise the levels; afterwards no node can go back to an older version\n"
                 "       skiff features upgrade|downgrade|disable --feature ...    change single levels\n"
                 "       skiff features version-mapping|feature-dependencies       look up Kafka's levels\n",
        .verbs = "describe upgrade downgrade disable version-mapping feature-dependencies",
        .example = "--bootstrap-server localhost:9092 describe",
        .dialect = cli_kafka_name(argv[0]) ? CLI_KAFKA_ARGPARSE : CLI_SKIFF,
        TOOL_OPTION_TABLE(options)};
    return tool_run(&tool, argc, argv, run_features_tool);
}
