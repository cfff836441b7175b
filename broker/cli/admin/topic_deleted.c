/* The verbs of `skiff topic` for deleted topics that are kept (docs/use/topics.md). A change names its topic by the id from the list, so a
 * request that is repeated cannot hit another one. */
#include "broker/cli/admin/topic_deleted.h"

#include "broker/cli/admin/listing.h"
#include "broker/cli/admin/topic_lookup.h"
#include "broker/cli/admin/undelete_groups.h"
#include "broker/cli/admin/undelete_transactions.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/confirm.h"
#include "broker/cli/command/table.h"
#include "common/checked.h"
#include "gen/kmsg.h"
#include "proto/codec_build.h"
#include "proto/errors.h"

#define WARNING_TIMEOUT_MS 2000 /* a node that hangs must not hold up a deletion */

/* ---- before a deletion ---- */

static bool *ask_which_brokers_drop_deleted(struct tool *tool, const struct metadata_response *metadata)
{
    bool *drops = arena_calloc(tool->arena, (size_t)metadata->brokers_count, sizeof *drops);
    for (int32_t i = 0; i < metadata->brokers_count; i++) {
        struct api_versions_response *facts;
        (void)admin_node_facts(tool->client, client_node_at(tool->client, metadata->brokers[i].host, metadata->brokers[i].port), &facts);
        drops[i] = facts && facts->skiff_is_short_of_space;
    }
    return drops;
}

/* NULL: each partition has a replica on a broker that keeps it. */
static const struct metadata_response_partitions *find_dropped_partition(const struct metadata_response *metadata, const bool *drops,
                                                                         const struct metadata_response_topics *topic)
{
    for (const struct metadata_response_partitions *p = topic->partitions; p < topic->partitions + topic->partitions_count; p++) {
        int32_t dropping = 0;
        for (int32_t i = 0; i < metadata->brokers_count; i++)
            for (int32_t k = 0; drops[i] && k < p->isr_nodes_count; k++) dropping += p->isr_nodes[k] == metadata->brokers[i].node_id;
        if (dropping > 0 && dropping == p->isr_nodes_count) return p;
    }
    return NULL;
}

/* A release that does not know the question refuses it, and then nothing can be said. Apache Kafka ignores it. */
static void warn_of_each(struct tool *tool, const struct metadata_response *metadata, const struct names *names)
{
    const bool *drops = ask_which_brokers_drop_deleted(tool, metadata);
    for (size_t i = 0; i < names->count; i++) {
        const struct metadata_response_topics *topic = topic_lookup(metadata, slice_str(names->at[i]));
        if (!topic) continue;
        const struct delete_topics_response *answer = deleted_topics_send(tool->client, DELETED_PREVIEW, topic->topic_id, NULL);
        const struct metadata_response_partitions *dropped = find_dropped_partition(metadata, drops, topic);
        if (!answer) return;
        if (!answer->skiff_action)
            cli_note(&tool->command, "%.*s cannot be undeleted: this cluster keeps no deleted topics", SLICE_ARG(topic->name));
        else if (answer->skiff_error_code == KAFKA_POLICY_VIOLATION)
            cli_note(&tool->command, "%.*s cannot be undeleted: %.*s", SLICE_ARG(topic->name),
                     SLICE_ARG(table_printable(tool->arena, answer->skiff_error_message)));
        else if (dropped)
            cli_note(&tool->command,
                     "%.*s probably cannot be undeleted: the brokers of partition %d are short of space (log.dir.priority.bytes), and drop "
                     "deleted topics at once",
                     SLICE_ARG(topic->name), dropped->partition_index);
    }
}

void topic_warn_of_final_deletions(struct tool *tool, const struct names *names)
{
    const struct metadata_response *metadata = topic_lookup_all(tool);
    client_set_timeout(tool->client, WARNING_TIMEOUT_MS);
    if (metadata) warn_of_each(tool, metadata, names);
    client_set_timeout(tool->client, tool->bootstrap.timeout_ms);
}

/* ---- the list ---- */

static struct slice deleted_state_text(struct arena *arena, const struct delete_topics_response_skiff_topics *topic)
{
    if (topic->incomplete_partitions > 0) return arena_printf(arena, "incomplete in %d", topic->incomplete_partitions);
    return topic->offline_partitions > 0 ? arena_printf(arena, "offline in %d", topic->offline_partitions) : SLICE_LITERAL("complete");
}

static bool print_deleted_topics(struct tool *tool, const struct delete_topics_response *list)
{
    struct listing listing;
    listing_begin(&listing, tool,
                  "topic,id,partitions,incomplete_partitions:,offline_partitions:,:RECORDS,deleted_ms:DELETED,kept_until_ms:KEPT-UNTIL");
    CODEC_EACH (topic, list, skiff_topics) {
        listing_text(&listing, topic->name);
        listing_text(&listing, slice_str(id_text_of(tool->arena, topic->topic_id)));
        listing_number(&listing, topic->partitions);
        listing_number(&listing, topic->incomplete_partitions);
        listing_number(&listing, topic->offline_partitions);
        listing_text(&listing, deleted_state_text(tool->arena, topic));
        listing_time(&listing, topic->deleted_ms);
        listing_time(&listing, saturating_add_i64(env_wall_ms(client_env(tool->client)), topic->left_ms));
    }
    listing_end(&listing, "No deleted topic is kept.");
    return true;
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
    if (count == 0) cli_set_error(KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    if (count == 0)
        client_complain(client,
                        "no deleted topic of this name%s is kept, or you may not see it. `skiff topic deleted` lists those that are; "
                        "file.delete.delay.ms says for how long",
                        uuid_is_zero(id) ? "" : " and id");
    if (count > 1)
        client_complain(client, "%d deleted topics have this name. Choose one with --id; `skiff topic deleted` lists them", count);
    return count == 1 ? found : NULL;
}

/* For a topic that was deleted before its cluster had skiff.version 9, only a later topic that is still kept shows that. */
static bool was_name_reused(const struct delete_topics_response *list, const struct delete_topics_response_skiff_topics *topic)
{
    for (const struct delete_topics_response_skiff_topics *later = topic + 1; later < list->skiff_topics + list->skiff_topics_count;
         later++)
        if (slice_equal(later->name, topic->name)) return true;
    return topic->was_name_reused;
}

static bool purge_deleted(struct tool *tool, const char *name, const struct delete_topics_response_skiff_topics *topic)
{
    if (!confirm(&tool->command, tool->client, "permanently remove the deleted topic %s with %d partition(s)", name, topic->partitions))
        return false;
    if (!deleted_topics_ask(tool->client, DELETED_PURGE, topic->topic_id, NULL))
        return TOOL_FAIL(tool, "%s: %s", name, client_reason(tool->client));
    tool_put_result(tool, "topic", name, "purged");
    tool_print(tool, "%s: purged\n", name);
    return true;
}

/* Whoever has deleted the newer topic to make room may not know that its records can be kept, too. */
static void note_later_namesakes(struct tool *tool, const struct delete_topics_response *list,
                                 const struct delete_topics_response_skiff_topics *topic)
{
    for (const struct delete_topics_response_skiff_topics *later = topic + 1; later < list->skiff_topics + list->skiff_topics_count;
         later++)
        if (slice_equal(later->name, topic->name))
            cli_note(&tool->command,
                     "a later topic of this name is still deleted. To keep its records: skiff topic undelete %.*s --id %s --as NAME",
                     SLICE_ARG(later->name), id_text_of(tool->arena, later->topic_id));
}

static bool undelete_deleted(struct tool *tool, const struct delete_topics_response *list,
                             const struct delete_topics_response_skiff_topics *topic)
{
    const struct cli_command *command = &tool->command;
    const char *old_name = command->words[0], *new_name = tool_value(tool, "--as"), *name = new_name ? new_name : old_name;
    enum deleted_action action = cli_has(command, "--unclean") ? DELETED_UNDELETE_UNCLEAN : DELETED_UNDELETE;
    bool is_renamed = strcmp(name, old_name) != 0;
    bool may_be_shorter = action == DELETED_UNDELETE_UNCLEAN && topic->incomplete_partitions > 0;
    bool may_mislead = !is_renamed && (may_be_shorter || was_name_reused(list, topic));
    if ((may_mislead || is_renamed) && !undelete_check_no_consumer_runs(tool, name)) return false;
    if (is_renamed && !undelete_await_transactions(tool, old_name)) return false;
    const struct delete_topics_response *answer = deleted_topics_ask(tool->client, action, topic->topic_id, new_name);
    if (!answer) return TOOL_FAIL(tool, "%s: %s", old_name, client_reason(tool->client));
    const struct delete_topics_response_skiff_topics *listed = topic;
    if (answer->skiff_topics_count == 1) topic = answer->skiff_topics;
    if (answer->skiff_topics_count == 1 && !slice_equal_str(topic->name, name))
        return TOOL_FAIL(tool, "%s has come back under its old name, because this cluster's release knows no --as", old_name);
    tool_put_result(tool, "topic", name, "undeleted");
    tool_print(tool, "%s: undeleted, partitions %d\n", name, topic->partitions);
    if (topic->incomplete_partitions > 0)
        cli_note(command, "%d of them had no complete replica, and may lack records", topic->incomplete_partitions);
    if (may_mislead)
        cli_note(command, "consumers that assign partitions themselves cannot be checked. Their positions may not fit this topic, so that "
                          "they skip records: restart them, and reset the offsets that they keep outside Kafka");
    if (topic->offline_partitions > 0)
        cli_note(command, "%d of them stay offline until a broker that has their records runs", topic->offline_partitions);
    note_later_namesakes(tool, list, listed);
    return topic->incomplete_partitions == 0 || undelete_lower_offsets(tool, name, topic->offline_partitions);
}

static bool change_deleted(struct tool *tool, const struct delete_topics_response *list, struct uuid id)
{
    const char *name = tool->command.words[0];
    const struct delete_topics_response_skiff_topics *topic = choose_deleted(tool->client, list, name, id);
    if (!topic) return TOOL_FAIL(tool, "%s: %s", name, client_reason(tool->client));
    return tool_has(tool, "purge") ? purge_deleted(tool, name, topic) : undelete_deleted(tool, list, topic);
}

static bool run_deleted_verb(struct tool *tool)
{
    const char *id_text = tool_value(tool, "--id");
    struct uuid id = UUID_ZERO;
    if (id_text && (!uuid_parse(slice_str(id_text), &id) || uuid_is_zero(id)))
        return TOOL_MISUSED(tool, "'%s' is not a topic id; `skiff topic deleted` lists them", id_text);
    if (!tool_connect(tool)) return false;
    const struct delete_topics_response *list = deleted_topics_ask(tool->client, DELETED_LIST, UUID_ZERO, NULL);
    if (!list) return TOOL_FAIL(tool, "%s", client_reason(tool->client));
    return tool_has(tool, "deleted") ? print_deleted_topics(tool, list) : change_deleted(tool, list, id);
}

int verb_topic_deleted(int argc, char **argv)
{
    static const struct cli_verb VERBS[] = {{"topic deleted", "", "-b localhost:9092", NULL},
                                            {"topic undelete", "DELETED-TOPIC", "orders", NULL},
                                            {"topic purge", "DELETED-TOPIC", "orders --yes", NULL}};
    struct tool tool = {0};
    const struct cli_option options[] = {
        {"--id", "ID", "which one, if several deleted topics have the name", .only_with = "undelete purge"},
        {"--as", "NAME", "bring it back under this name, as when a newer topic has its own", .only_with = "undelete"},
        {"--unclean", NULL, "undelete it even if records may be missing", .only_with = "undelete"},
        CLI_OPTION_YES_FOR("purge"),
        VERB_OPTIONS(tool),
    };
    tool.command = CLI_COMMAND_OF_VERB(VERBS, argv[0], options);
    return tool_run(&tool, argc, argv, run_deleted_verb);
}
