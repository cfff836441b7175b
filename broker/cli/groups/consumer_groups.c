/* `skiff consumer-groups`: does what Kafka's kafka-consumer-groups does, with the same options. It asks as any client does. Only the
 * reasons for rebalances come from an extension of DescribeGroups, which a Kafka broker does not answer. */
#include "broker/cli/admin/names.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/list_gaps.h"
#include "broker/cli/command/progress.h"
#include "broker/cli/command/table.h"
#include "broker/cli/groups/group_commands.h"
#include "broker/client/client.h"
#include "broker/client/group_questions.h"
#include "broker/client/group_text.h"
#include "common/os/terminal.h"
#include "common/pattern.h"
#include "proto/errors.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define OPTIONS_BYTES_MAX (16 << 20)

/* ---- for all actions ----------------------------------------------------------------------------------------------- */

int group_command_complain_of(const struct group_options *options, struct client *client, struct slice name, enum kafka_error error)
{
    bool is_unanswered = error == KAFKA_COORDINATOR_NOT_AVAILABLE || error == KAFKA_REQUEST_TIMED_OUT;
    const char *reason = is_unanswered ? client_reason(client) : "";
    cli_set_error(error);
    return cli_failed(&options->command, "%.*s: %s (%s)%s%s", SLICE_ARG(name), kafka_error_message(error), kafka_error_name(error),
                      *reason ? "; " : "", reason);
}

/* --all-groups and --list leave out groups of Connect and the like. --describe shows such a group if it is named. Kafka's tool also leaves
 * out streams groups. */
static bool is_consumers(const struct group_listing *listing, enum group_style style)
{
    if (style != GROUP_STYLE_KAFKA && group_has_readers(listing->protocol_type)) return true;
    return listing->protocol_type.n == 0 || slice_equal_str(listing->protocol_type, "consumer");
}

/* The groups of consumers, by name. False: some are missing, and stderr says why. */
static bool list_consumers(struct client *client, const struct group_options *options, struct group_listing **listings, size_t *count)
{
    size_t all = 0;
    struct progress *progress = progress_begin("asking each broker for its groups");
    bool is_whole = group_list(client, listings, &all);
    progress_end(progress);
    if (is_whole) (void)list_gaps_note_coordinator(&options->command, client, COORDINATORS_OF_GROUPS);
    *count = 0;
    for (size_t i = 0; i < all; i++)
        if (is_consumers(&(*listings)[i], options->style)) (*listings)[(*count)++] = (*listings)[i];
    return is_whole || !cli_failed(&options->command, "not every broker said which groups it coordinates: %s", client_reason(client));
}

bool group_command_groups(struct client *client, const struct group_options *options, struct slice **groups, size_t *count)
{
    struct group_listing *listings = NULL;
    *groups = options->groups;
    *count = options->group_count;
    if (!options->has[GROUP_OPTION_ALL_GROUPS]) return true;
    bool is_whole = list_consumers(client, options, &listings, count);
    *groups = arena_calloc(client_arena(client), *count, sizeof **groups);
    for (size_t i = 0; i < *count; i++) (*groups)[i] = listings[i].group;
    return is_whole;
}

/* ---- --list -------------------------------------------------------------------------------------------------------- */

/* "Classic": brokers write it in small letters. */
static struct slice capitalized(struct arena *arena, struct slice text)
{
    return text.n ? arena_printf(arena, "%c%.*s", toupper(text.p[0]), (int)text.n - 1, (const char *)text.p + 1) : SLICE_LITERAL("-");
}

int group_command_list(struct client *client, const struct group_options *options)
{
    struct arena *arena = client_arena(client);
    struct group_listing *listings = NULL;
    struct table table;
    size_t count = 0;
    bool has_type = options->has[GROUP_OPTION_TYPE], has_state = options->has[GROUP_OPTION_STATE];
    int status = !list_consumers(client, options, &listings, &count);
    bool is_bare = !has_type && !has_state && options->style != GROUP_STYLE_JSON;
    table_begin(&table, arena, TEXT_OF(arena, "GROUP%s%s", has_type ? ",TYPE" : "", has_state ? ",STATE" : ""));
    for (size_t i = 0; i < count; i++) {
        if (!group_options_choose(arena, listings[i].state, options->value[GROUP_OPTION_STATE])) continue;
        if (!group_options_choose(arena, listings[i].type, options->value[GROUP_OPTION_TYPE])) continue;
        if (is_bare) terminal_printf(stdout, "%.*s\n", SLICE_ARG(table_printable(arena, listings[i].group)));
        table_put(&table, listings[i].group);
        if (has_type) table_put(&table, capitalized(arena, listings[i].type));
        if (has_state) table_put(&table, listings[i].state);
    }
    if (!is_bare) group_table_print(&table, GROUP_TABLE_LIST, options->style);
    return status;
}

/* ---- --delete, --delete-offsets ------------------------------------------------------------------------------------ */

static enum kafka_error delete_group_with_progress(struct client *client, struct slice group)
{
    struct progress *progress = progress_begin("waiting for the coordinator");
    enum kafka_error error = group_delete(client, group);
    progress_end(progress);
    return error;
}

/* Kafka's tool ends with 0 when a coordinator refuses. */
static int delete_groups_as_kafka(struct client *client, const struct slice *groups, size_t count)
{
    struct names deleted = {.arena = client_arena(client)}, refused = deleted;
    int status = 0;
    for (size_t i = 0; i < count; i++) {
        enum kafka_error error = delete_group_with_progress(client, groups[i]);
        struct slice name = table_printable(deleted.arena, groups[i]);
        if (error)
            NAMES_ADD(&refused, "* Group '%.*s' could not be deleted due to: %s", SLICE_ARG(name), kafka_error_message(error));
        else
            NAMES_ADD(&deleted, "'%.*s'", SLICE_ARG(name));
        status |= kafka_error_is_retriable(error);
    }
    if (refused.count)
        terminal_printf(stdout, "\nError: Deletion of some consumer groups failed:\n");
    else
        terminal_printf(stdout, "Deletion of requested consumer groups (%s) was successful.\n", names_join(&deleted, ", "));
    for (size_t i = 0; i < refused.count; i++) terminal_printf(stdout, "%s\n", refused.at[i]);
    if (refused.count && deleted.count)
        terminal_printf(stdout, "\nThese consumer groups were deleted successfully: %s\n", names_join(&deleted, ", "));
    return status;
}

static void put_group_result(const char *key, struct slice name, const char *result)
{
    json_put_pair(&(struct json){.print = terminal_print_json}, key, name, "result", result);
}

int group_command_delete(struct client *client, const struct group_options *options)
{
    struct slice *groups = NULL;
    size_t count = 0;
    int status = !group_command_groups(client, options, &groups, &count);
    if (options->style == GROUP_STYLE_KAFKA) return status | delete_groups_as_kafka(client, groups, count);
    for (size_t i = 0; i < count; i++) {
        enum kafka_error error = delete_group_with_progress(client, groups[i]);
        if (error == KAFKA_NON_EMPTY_GROUP)
            status =
                cli_failed(&options->command, "group %.*s has members: it can be deleted only while it has none", SLICE_ARG(groups[i]));
        else if (error)
            status = group_command_complain_of(options, client, groups[i], error);
        else if (options->style == GROUP_STYLE_JSON)
            put_group_result("group", groups[i], "deleted");
        else
            terminal_printf(stdout, "Group '%.*s' is deleted.\n", SLICE_ARG(table_printable(client_arena(client), groups[i])));
    }
    return status;
}

/* Adds a row that says that the topic does not exist. */
static void put_missing(struct table *table, struct slice topic, enum kafka_error error)
{
    table_put(table, topic);
    table_put_number(table, -1);
    table_put(table, arena_printf(table->arena, "Error: %s", kafka_error_message(error)));
}

static int put_rows(struct table *table, const struct group_rows *rows)
{
    int status = 0;
    for (size_t i = 0; i < rows->count; i++) {
        const struct group_row *row = &rows->at[i];
        table_put(table, row->topic);
        table_put_number(table, row->partition);
        table_put(table,
                  row->error ? arena_printf(table->arena, "Error: %s", kafka_error_message(row->error)) : SLICE_LITERAL("Successful"));
        status |= row->error != KAFKA_NONE;
    }
    return status;
}

int group_command_delete_offsets(struct client *client, const struct group_options *options)
{
    struct group_rows rows = {.arena = client_arena(client)};
    struct table table;
    int status = 0;
    table_begin(&table, client_arena(client), "TOPIC,PARTITION,STATUS");
    for (size_t i = 0; i < options->topic_count; i++) {
        const struct group_scope *scope = &options->topics[i];
        enum kafka_error error = group_add_scope(client, scope, &rows);
        if (error) put_missing(&table, scope->topic, error);
        status |= error != KAFKA_NONE;
    }
    group_rows_sort(&rows);
    struct progress *progress = progress_begin("waiting for the coordinator");
    enum kafka_error error = group_delete_offsets(client, options->groups[0], &rows);
    progress_end(progress);
    if (error == KAFKA_NON_EMPTY_GROUP)
        return cli_failed(&options->command,
                          "group %.*s has members, and not as consumers of topics: its offsets can be deleted only while it "
                          "has none",
                          SLICE_ARG(options->groups[0]));
    if (error) return group_command_complain_of(options, client, options->groups[0], error);
    status |= put_rows(&table, &rows);
    bool is_kafkas = options->style == GROUP_STYLE_KAFKA;
    if (is_kafkas && status) (void)printf("\nError: Encountered some partition-level error, see the follow-up details.\n");
    if (is_kafkas && !status)
        terminal_printf(stdout, "Request succeeded for deleting offsets from group %.*s.\n", SLICE_ARG(options->groups[0]));
    group_table_print(&table, GROUP_TABLE_RESULTS, options->style);
    return is_kafkas ? 0 : status;
}

/* ---- the command --------------------------------------------------------------------------------------------------- */

static int validate_topic_pattern(const struct group_options *options)
{
    char reason[PATTERN_REASON_MAX];
    const char *text = options->value[GROUP_OPTION_VALIDATE_REGEX];
    struct pattern *pattern = pattern_create(slice_str(text), reason);
    const char *problem = pattern ? NULL : reason;
    pattern_destroy(pattern);
    if (options->style == GROUP_STYLE_JSON)
        put_group_result("regex", slice_str(text), problem ? problem : "valid");
    else
        terminal_printf(stdout, "The regular expression `%s` is %s%s.\n", text, problem ? "invalid: " : "valid", problem ? problem : "");
    return problem && options->style != GROUP_STYLE_KAFKA;
}

static int run_groups(struct group_options *options)
{
    static int (*const actions[])(struct client * client, const struct group_options *options) = {
        [GROUP_OPTION_LIST] = group_command_list,
        [GROUP_OPTION_DESCRIBE] = group_command_describe,
        [GROUP_OPTION_RESET_OFFSETS] = group_command_reset,
        [GROUP_OPTION_DELETE] = group_command_delete,
        [GROUP_OPTION_DELETE_OFFSETS] = group_command_delete_offsets,
    };
    if (cli_has(&options->command, "--timeout")) options->bootstrap.start_wait_ms = options->bootstrap.timeout_ms;
    struct client *client = bootstrap_connect(&options->command, &options->bootstrap);
    if (!client) return CLI_FAILED;
    int status = actions[options->action](client, options);
    client_destroy(client);
    return status;
}

int command_consumer_groups(int argc, char **argv)
{
    struct group_options options;
    int status = CLI_OK;
    LOCAL_ARENA(arena, OPTIONS_BYTES_MAX);
    if (group_options_parse(argc, argv, &arena, &options, &status))
        status = options.action == GROUP_OPTION_VALIDATE_REGEX ? validate_topic_pattern(&options) : run_groups(&options);
    return status;
}
