/* See topic_deleted.h. A change names its topic by the id from the list, so a request that is repeated cannot hit another one. */
#include "broker/cli/admin/topic_deleted.h"

#include "broker/cli/command/table.h"
#include "broker/client/client.h"
#include "common/array.h"
#include "common/checked.h"
#include "gen/kmsg.h"
#include "proto/api.h"
#include "proto/deleted_action.h"
#include "proto/errors.h"

#include <stdio.h>
#include <time.h>

#define DELETED_TIMEOUT_MS     30000
#define DELETED_ACTION_VERSION 6
#define SHOWN_SECONDS_MAX      INT64_C(253402300799) /* the end of the year 9999 */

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

static struct slice deleted_time_text(struct arena *arena, int64_t at_ms)
{
    char text[32] = "-";
    struct tm parts;
    time_t seconds = (time_t)min_i64(at_ms / 1000, SHOWN_SECONDS_MAX);
    if (gmtime_r(&seconds, &parts)) (void)strftime(text, sizeof text, "%Y-%m-%d %H:%M:%SZ", &parts);
    return arena_copy(arena, slice_str(text));
}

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
        table_put(&table, deleted_time_text(arena, topic->deleted_ms));
        table_put(&table, deleted_time_text(arena, saturating_add_i64(env_wall_ms(client_env(client)), topic->left_ms)));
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

static bool change_deleted(struct client *client, const struct cli_command *command, const struct delete_topics_response *list,
                           struct uuid id)
{
    const char *name = command->words[1];
    const struct delete_topics_response_skiff_topics *topic = choose_deleted(client, list, name, id);
    enum deleted_action action = cli_has(command, "--unclean") ? DELETED_UNDELETE_UNCLEAN : DELETED_UNDELETE;
    if (cli_has(command, "purge")) action = DELETED_PURGE;
    const struct delete_topics_response *answer = topic ? ask_about_deleted(client, action, topic->topic_id) : NULL;
    if (!answer) return false;
    if (action == DELETED_PURGE) {
        (void)printf("%s: purged\n", name);
        return true;
    }
    if (answer->skiff_topics_count == 1) topic = answer->skiff_topics;
    (void)printf("%s: undeleted, partitions %d\n", name, topic->partitions);
    if (topic->incomplete_partitions > 0)
        cli_note(command, "%d of them had no complete replica, and may lack records", topic->incomplete_partitions);
    if (topic->offline_partitions > 0)
        cli_note(command, "%d of them stay offline until a broker that has their records runs", topic->offline_partitions);
    return true;
}

int topic_deleted_run(const struct cli_command *command, const char *bootstrap)
{
    const char *reason = NULL, *id_text = cli_value(command, "--id");
    bool is_list = cli_has(command, "deleted");
    struct uuid id = UUID_ZERO;
    if (command->word_count != (is_list ? 1 : 2))
        return cli_misused(command, "%s takes %s", command->words[0], is_list ? "no name" : "the name of one topic");
    if (id_text && (!uuid_parse(slice_str(id_text), &id) || uuid_is_zero(id)))
        return cli_misused(command, "'%s' is not a topic id; `skiff topic deleted` lists them", id_text);
    struct client *client = client_create(bootstrap, DELETED_TIMEOUT_MS, &reason);
    if (!client) return cli_failed(command, "%s", reason);
    const struct delete_topics_response *list = ask_about_deleted(client, DELETED_LIST, UUID_ZERO);
    int status = CLI_OK;
    if (!list)
        status = cli_failed(command, "%s", client_reason(client));
    else if (is_list)
        print_deleted_topics(client, list);
    else if (!change_deleted(client, command, list, id))
        status = cli_failed(command, "%s: %s", command->words[1], client_reason(client));
    client_destroy(client);
    return status;
}
