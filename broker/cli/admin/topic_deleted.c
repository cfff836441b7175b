/* The verbs of `skiff topic` for deleted topics that are kept (docs/use/topics.md). A change names its topic by the id from the list, so a
 * request that is repeated cannot hit another one. */
#include "broker/cli/admin/tool.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/confirm.h"
#include "broker/cli/command/table.h"
#include "broker/cli/command/units.h"
#include "broker/client/client.h"
#include "common/array.h"
#include "common/checked.h"
#include "gen/kmsg.h"
#include "proto/api.h"
#include "proto/deleted_action.h"
#include "proto/errors.h"

#include <stdio.h>

#define DELETED_TIMEOUT_MS     30000
#define DELETED_ACTION_VERSION 6

/* NULL: client_reason() says why. */
static const struct delete_topics_response *ask_about_deleted(struct client *client, enum deleted_action action, struct uuid id)
{
    struct delete_topics_request request = {.timeout_ms = DELETED_TIMEOUT_MS / 2, .skiff_action = (int8_t)action, .skiff_topic_id = id};
    const struct delete_topics_response *response = router_ask_any(&(struct router){.client = client, .index = client_seed_index(client)},
                                                                   API_DELETE_TOPICS, DELETED_ACTION_VERSION, &request);
    if (!response || (response->skiff_action && !response->skiff_error_code)) return response;
    if (!response->skiff_action)
        client_complain(client, "this cluster keeps no deleted topics: that needs skiff.version 8, see docs/operate/upgrade.md");
    else if (response->skiff_error_message.n > 0)
        client_complain(client, "%.*s", SLICE_ARG(response->skiff_error_message));
    else
        client_complain(client, "%s. `skiff topic deleted` shows what is kept now", kafka_error_name(response->skiff_error_code));
    return NULL;
}

/* ---- the list ---- */

static struct slice deleted_id_text(struct arena *arena, struct uuid id)
{
    char text[UUID_TEXT_SIZE];
    uuid_text(id, text);
    return arena_copy(arena, slice_str(text));
}

static struct slice deleted_state_text(struct arena *arena, const struct delete_topics_response_skiff_topics *topic)
{
    if (topic->incomplete_partitions > 0) return arena_printf(arena, "incomplete in %d", topic->incomplete_partitions);
    return topic->offline_partitions > 0 ? arena_printf(arena, "offline in %d", topic->offline_partitions) : SLICE_LITERAL("complete");
}

static int64_t kept_until_ms(struct client *client, const struct delete_topics_response_skiff_topics *topic)
{
    return saturating_add_i64(env_wall_ms(client_env(client)), topic->left_ms);
}

static void put_deleted_topic(struct tool *tool, const struct delete_topics_response_skiff_topics *topic)
{
    json_begin_object(&tool->json, NULL);
    json_put_text(&tool->json, "topic", topic->name);
    json_put_text(&tool->json, "id", deleted_id_text(tool->arena, topic->topic_id));
    json_put_number(&tool->json, "partitions", topic->partitions);
    json_put_number(&tool->json, "incomplete_partitions", topic->incomplete_partitions);
    json_put_number(&tool->json, "offline_partitions", topic->offline_partitions);
    json_put_number(&tool->json, "deleted_ms", topic->deleted_ms);
    json_put_number(&tool->json, "kept_until_ms", kept_until_ms(tool->client, topic));
    json_end(&tool->json);
}

static void print_deleted_topics(struct client *client, const struct delete_topics_response *list)
{
    static const char *const titles[] = {"TOPIC", "ID", "PARTITIONS", "RECORDS", "DELETED", "KEPT-UNTIL"};
    struct arena *arena = client_arena(client);
    struct table table;
    if (list->skiff_topics_count == 0) {
        (void)printf("No deleted topic is kept.\n");
        return;
    }
    table_begin(&table, arena, titles, ARRAY_COUNT(titles));
    for (int32_t i = 0; i < list->skiff_topics_count; i++) {
        const struct delete_topics_response_skiff_topics *topic = &list->skiff_topics[i];
        table_put(&table, topic->name);
        table_put(&table, deleted_id_text(arena, topic->topic_id));
        table_put_number(&table, topic->partitions);
        table_put(&table, deleted_state_text(arena, topic));
        table_put(&table, slice_str(units_time_text(arena, topic->deleted_ms)));
        table_put(&table, slice_str(units_time_text(arena, kept_until_ms(client, topic))));
    }
    table_print(&table);
}

/* ---- changes ---- */

/* `id` is zero if none was given. NULL: client_reason() says why. */
static const struct delete_topics_response_skiff_topics *choose_deleted(struct client *client, const struct delete_topics_response *list,
                                                                        const char *name, struct uuid id)
{
    const struct delete_topics_response_skiff_topics *found = NULL;
    int count = 0;
    for (int32_t i = 0; i < list->skiff_topics_count; i++) {
        const struct delete_topics_response_skiff_topics *topic = &list->skiff_topics[i];
        if (!slice_equal_str(topic->name, name) || (!uuid_is_zero(id) && !uuid_equal(id, topic->topic_id))) continue;
        found = topic;
        count++;
    }
    if (count == 0)
        client_complain(client,
                        "no deleted topic of this name%s is kept, or you may not see it. `skiff topic deleted` lists those that are; "
                        "file.delete.delay.ms says for how long",
                        uuid_is_zero(id) ? "" : " and id");
    if (count > 1)
        client_complain(client, "%d deleted topics have this name. Choose one with --id; `skiff topic deleted` lists them", count);
    return count == 1 ? found : NULL;
}

static bool change_deleted(struct tool *tool, const struct delete_topics_response *list, struct uuid id)
{
    const struct cli_command *command = &tool->command;
    const char *name = command->words[0];
    const struct delete_topics_response_skiff_topics *topic = choose_deleted(tool->client, list, name, id);
    enum deleted_action action = cli_has(command, "--unclean") ? DELETED_UNDELETE_UNCLEAN : DELETED_UNDELETE;
    if (cli_has(command, "purge")) action = DELETED_PURGE;
    if (topic && action == DELETED_PURGE &&
        !confirm_on_terminal(command, tool->client, "permanently remove the deleted topic %s with %d partition(s)", name,
                             topic->partitions))
        return false;
    const struct delete_topics_response *answer = topic ? ask_about_deleted(tool->client, action, topic->topic_id) : NULL;
    if (!answer) return TOOL_FAIL(tool, "%s: %s", name, client_reason(tool->client));
    tool_put_result(tool, "topic", name, action == DELETED_PURGE ? "purged" : "undeleted");
    if (action == DELETED_PURGE) {
        tool_print(tool, "%s: purged\n", name);
        return true;
    }
    if (answer->skiff_topics_count == 1) topic = answer->skiff_topics;
    tool->has_changed = true;
    tool_print(tool, "%s: undeleted, partitions %d\n", name, topic->partitions);
    if (topic->incomplete_partitions > 0)
        cli_note(command, "%d of them had no complete replica, and may lack records", topic->incomplete_partitions);
    if (topic->offline_partitions > 0)
        cli_note(command, "%d of them stay offline until a broker that has their records runs", topic->offline_partitions);
    return true;
}

static bool run_deleted_verb(struct tool *tool)
{
    const char *id_text = tool_value(tool, "--id");
    struct uuid id = UUID_ZERO;
    if (id_text && (!uuid_parse(slice_str(id_text), &id) || uuid_is_zero(id)))
        return TOOL_MISUSED(tool, "'%s' is not a topic id; `skiff topic deleted` lists them", id_text);
    if (!tool_connect(tool)) return false;
    const struct delete_topics_response *list = ask_about_deleted(tool->client, DELETED_LIST, UUID_ZERO);
    if (!list) return TOOL_FAIL(tool, "%s", client_reason(tool->client));
    if (!tool_has(tool, "deleted")) return change_deleted(tool, list, id);
    if (!tool->is_json) print_deleted_topics(tool->client, list);
    for (int32_t i = 0; tool->is_json && i < list->skiff_topics_count; i++) put_deleted_topic(tool, &list->skiff_topics[i]);
    return true;
}

int verb_topic_deleted(int argc, char **argv)
{
    static const struct cli_verb VERBS[] = {{"topic deleted", "", "-b localhost:9092", NULL},
                                            {"topic undelete", "DELETED-TOPIC", "orders", NULL},
                                            {"topic purge", "DELETED-TOPIC", "orders --yes", NULL}};
    struct tool tool = {0};
    const struct cli_option options[] = {
        {"--id", "ID", "which one, if several deleted topics have the name", .only_with = "undelete purge"},
        {"--unclean", NULL, "undelete it even if records may be missing", .only_with = "undelete"},
        CLI_OPTION_YES_FOR("purge"),
        VERB_OPTIONS(tool),
    };
    tool.command = CLI_COMMAND_OF_VERB(VERBS, argv[0], options);
    tool.command.is_lenient = true;
    return tool_run(&tool, argc, argv, run_deleted_verb);
}
