/* The verbs of `skiff topic` that create, change, empty and delete topics. A name is a name, never a pattern. */
#include "broker/cli/admin/config_loss.h"
#include "broker/cli/admin/listing.h"
#include "broker/cli/admin/partition_file.h"
#include "broker/cli/admin/topic_change.h"
#include "broker/cli/admin/topic_deleted.h"
#include "broker/cli/admin/topic_lookup.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/confirm.h"
#include "broker/cli/nouns/settings.h"
#include "broker/cli/nouns/view.h"
#include "broker/cli/schemas/unchecked_notes.h"
#include "broker/client/group_questions.h"
#include "broker/client/views/table_list.h"
#include "common/checked.h"
#include "common/mutant.h"
#include "common/str.h"

#include <fnmatch.h>

struct topic_edit_options {
    struct topic_shape shape;
    struct cli_texts unset;
    int64_t before_offset, before_ms; /* -1: not given */
};

static const struct metadata_response_topics *look_up_first_word(struct tool *tool)
{
    const struct metadata_response *metadata = topic_lookup_all(tool);
    return metadata ? topic_lookup_named(tool, metadata, tool->command.words[0]) : NULL;
}

/* ---- create, alter, add-partitions ---- */

static bool run_topic_create(struct tool *tool)
{
    struct topic_shape *shape = &((struct topic_edit_options *)tool->user)->shape;
    size_t count = 0;
    bool is_whole = true;
    while (count < tool->command.word_count && !strchr(tool->command.words[count], '=')) count++;
    if (count == 0) return TOOL_MISUSED(tool, "the topic's name comes before its settings");
    if (!settings_parse(tool, count, NULL, &shape->edit) || !topic_parse_assignment(tool, shape)) return false;
    if (!config_loss_check_new(tool, tool->command.words, count, &shape->edit)) return false;
    for (size_t i = 0; i < count; i++) {
        const char *name = tool->command.words[i];
        bool is_new = false, is_there = topic_send_create(tool, name, shape, &is_new);
        is_whole &= is_there;
        if (is_new) note_unchecked_topic(tool, name, &shape->edit);
        if (is_there) tool_print(tool, is_new ? "Created topic %s.\n" : "Topic %s exists already.\n", name);
        if (is_there) tool_put_result(tool, "topic", name, is_new ? "created" : "exists");
    }
    return is_whole;
}

/* Like compaction, the mode latest compares keys only within a partition. */
static void warn_of_moving_keys(struct tool *tool, struct slice topic)
{
    struct listed_table *table = NULL;
    size_t count = 0;
    if (!table_list_has_warehouse(tool->client) || table_list_load(tool->client, topic, false, &table, &count)) return;
    if (count == 0 || table->mode != TABLE_LATEST) return;
    cli_note(&tool->command,
             "the table of %.*s has the mode latest. A key that moves to another partition keeps its old row beside the new one, until you "
             "send a tombstone to its old partition",
             SLICE_ARG(topic));
}

static bool grow_named_topic(struct tool *tool, const struct metadata_response_topics *topic, int64_t partitions)
{
    const char *name = tool->command.words[0];
    if (partitions != topic->partitions_count && topic->is_internal) return TOOL_FAIL(tool, "%s " TOPIC_MUST_NOT_GROW, name);
    if (partitions != topic->partitions_count) warn_of_moving_keys(tool, topic->name);
    if (partitions != topic->partitions_count && !topic_send_grow(tool, topic, &(struct topic_shape){.partitions = partitions}))
        return false;
    tool_print(tool, "%s: %lld partitions\n", name, (long long)partitions);
    if (!tool->is_json) return true;
    json_begin_object(&tool->json, NULL);
    json_put_text(&tool->json, "topic", slice_str(name));
    json_put_number(&tool->json, "partition_count", partitions);
    json_end(&tool->json);
    return true;
}

/* Partitions come last, because they cannot be taken back. */
static bool run_topic_alter(struct tool *tool)
{
    struct topic_edit_options *options = tool->user;
    struct topic_shape *shape = &options->shape;
    if (!settings_parse(tool, 1, &options->unset, &shape->edit)) return false;
    if (!shape->edit.keys.count && shape->partitions < 0) return TOOL_MISUSED(tool, "give SETTING=VALUE, --unset or --partitions");
    const struct metadata_response_topics *topic = look_up_first_word(tool);
    if (!topic) return false;
    if (shape->partitions >= 0 && shape->partitions < topic->partitions_count)
        return TOOL_FAIL(tool, "it has %d partitions and cannot shrink; nothing was changed", topic->partitions_count);
    if (shape->edit.keys.count && !settings_change(tool, CONFIG_RESOURCE_TOPIC, tool->command.words[0], &shape->edit)) return false;
    return shape->partitions < 0 || grow_named_topic(tool, topic, shape->partitions);
}

static bool run_topic_add_partitions(struct tool *tool)
{
    int64_t count = 0;
    if (!str_parse_i64(slice_str(tool->command.words[1]), &count) || count < 1 || count > INT32_MAX / 2)
        return TOOL_MISUSED(tool, "'%s' is not a number of partitions to add", tool->command.words[1]);
    const struct metadata_response_topics *topic = look_up_first_word(tool);
    return topic && grow_named_topic(tool, topic, topic->partitions_count + count);
}

/* ---- elect ---- */

static bool run_topic_elect(struct tool *tool)
{
    bool is_unclean = tool_has(tool, "--unclean");
    struct partition_entries entries = {0};
    struct ids chosen, offline = {0};
    if (!tool->command.word_count && cli_count(&tool->command, "--unclean --partition"))
        return TOOL_MISUSED(tool, "--unclean and --partition need a topic");
    if (!tool->command.word_count) return topic_elect_leaders(tool, NULL, false);
    const struct metadata_response_topics *topic = look_up_first_word(tool);
    if (!topic || !topic_lookup_chosen_partitions(tool, topic, &chosen)) return false;
    entries.at = arena_calloc(tool->arena, (size_t)chosen.count, sizeof *entries.at);
    offline.at = arena_calloc(tool->arena, (size_t)chosen.count, sizeof *offline.at);
    for (int32_t i = 0; i < chosen.count; i++) {
        bool is_offline = topic->partitions[chosen.at[i]].leader_id < 0;
        if (is_offline) offline.at[offline.count++] = chosen.at[i];
        if (is_offline || !is_unclean) entries.at[entries.count++] = partition_entry_make(tool->arena, topic->name, chosen.at[i]);
    }
    if (entries.count == 0) {
        tool_print(tool, "Each of these partitions has a leader.\n");
        return true;
    }
    if (is_unclean && !confirm(&tool->command, tool->client,
                               "elect any running replica for partition(s) %s of %.*s; acknowledged records that it lacks are lost",
                               ids_text(tool->arena, offline), SLICE_ARG(topic->name)))
        return false;
    return topic_elect_leaders(tool, &entries, is_unclean);
}

/* ---- empty ---- */

static bool ask_emptied_offsets(struct tool *tool, struct group_rows *rows, int64_t timestamp)
{
    enum kafka_error error = group_ask_offsets(tool->client, rows, timestamp);
    return !error || TOOL_FAIL_AS(tool, error, "the offsets are unknown, so nothing was deleted: %s", kafka_error_message(error));
}

/* The targets are fixed before the prompt, so that records which arrive meanwhile stay. */
static bool aim_emptied_rows(struct tool *tool, struct group_rows *rows)
{
    const struct topic_edit_options *options = tool->user;
    if (!ask_emptied_offsets(tool, rows, OFFSETS_EARLIEST)) return false;
    for (size_t i = 0; i < rows->count; i++) rows->at[i].start = rows->at[i].found;
    if (!ask_emptied_offsets(tool, rows, OFFSETS_LATEST)) return false;
    for (size_t i = 0; i < rows->count; i++) rows->at[i].end = rows->at[i].found;
    if (options->before_ms >= 0 && !ask_emptied_offsets(tool, rows, options->before_ms)) return false;
    for (struct group_row *row = rows->at; row < rows->at + rows->count; row++) {
        if (options->before_offset > row->end)
            return TOOL_FAIL(tool, "partition %d ends at offset %lld; nothing was deleted", row->partition, (long long)row->end);
        row->target = options->before_offset >= 0 ? options->before_offset : row->found == ROW_UNKNOWN ? row->end : row->found;
        row->target = max_i64(row->target, row->start);
    }
    return true;
}

static bool run_topic_empty(struct tool *tool)
{
    struct group_rows rows = {.arena = tool->arena};
    struct listing listing;
    struct ids chosen;
    int64_t count = 0;
    bool is_whole = true;
    const struct metadata_response_topics *topic = look_up_first_word(tool);
    if (!topic || !topic_lookup_chosen_partitions(tool, topic, &chosen)) return false;
    if (tool_has(tool, "--before-offset") && chosen.count > 1 && !tool_has(tool, "--partition"))
        return TOOL_MISUSED(tool, "each partition has its own offsets: add --partition");
    for (int32_t i = 0; i < chosen.count; i++) {
        int32_t leader = topic->partitions[chosen.at[i]].leader_id;
        if (leader < 0)
            return TOOL_FAIL_AS(tool, KAFKA_LEADER_NOT_AVAILABLE, "partition %d has no leader; nothing was deleted", chosen.at[i]);
        group_rows_add(&rows, topic->name, chosen.at[i])->leader = leader;
    }
    if (!aim_emptied_rows(tool, &rows)) return false;
    for (size_t i = 0; i < rows.count; i++) count += rows.at[i].target - rows.at[i].start;
    if (count && !confirm(&tool->command, tool->client, "permanently delete up to %lld record(s) from %zu partition(s) of %.*s",
                          (long long)count, rows.count, SLICE_ARG(topic->name)))
        return false;
    topic_delete_records(tool, &rows);
    listing_begin(&listing, tool, "topic,partition,start_offset:START,end_offset:END");
    for (const struct group_row *row = rows.at; row < rows.at + rows.count; row++) {
        if (row->error) {
            is_whole = TOOL_FAIL_AS(tool, row->error, "partition %d: %s%s", row->partition, kafka_error_message(row->error),
                                    row->error == KAFKA_POLICY_VIOLATION ? " Its cleanup.policy must include delete." : "");
            continue;
        }
        listing_text(&listing, row->topic);
        listing_number(&listing, row->partition);
        listing_number(&listing, row->start);
        listing_number(&listing, row->end);
    }
    listing_end(&listing, NULL);
    return is_whole;
}

/* ---- delete ---- */

static bool is_matched_for_deletion(struct tool *tool, const struct view_partition *partition)
{
    const char *pattern = tool_value(tool, "--match");
    bool is_internal = partition->is_internal || slice_equal_str(partition->topic, "_schemas");
    if (!pattern || (is_internal && !MUTANT("cli_match_deletes_internal_topics"))) return false;
    return fnmatch(pattern, TEXT_OF_SLICE(tool->arena, partition->topic), 0) == 0;
}

/* The list of all topics leaves out those that the user may not describe. */
static void note_hidden_topic(struct tool *tool, struct slice name)
{
    struct metadata_response *metadata;
    (void)admin_metadata(tool->client, CLIENT_ANY_NODE, &name, 1, &metadata);
    if (metadata && metadata->topics_count == 1 && metadata->topics->error_code == KAFKA_TOPIC_AUTHORIZATION_FAILED)
        cli_note(&tool->command, "%.*s is not deleted: you may not see whether it exists", SLICE_ARG(name));
}

/* One missing name stops all, since it may be a typo for another topic. */
static bool choose_deleted_topics(struct tool *tool, struct names *names, struct names *descriptions)
{
    struct cluster_view view;
    struct topic_span topic = {0};
    struct names named = {.arena = tool->arena};
    if (!noun_view_load(tool, &view)) return false;
    for (size_t i = 0; i < tool->command.word_count; i++) {
        if (!tool_has(tool, "--if-exists") && !noun_view_find_topic(tool, &view, tool->command.words[i], &topic)) return false;
        names_add(&named, tool->command.words[i]);
    }
    for (size_t i = 0; i < view.partition_count; i += (size_t)topic.count) {
        topic = view_topic_at(&view, i);
        const char *name = TEXT_OF_SLICE(tool->arena, topic.at->topic);
        if (!names_contain(&named, name) && !is_matched_for_deletion(tool, topic.at)) continue;
        names_add(names, name);
        NAMES_ADD(descriptions, "%s (%d partition(s)%s%s%s)", name, topic.count, topic.bytes < 0 ? "" : ", ",
                  topic.bytes < 0 ? "" : TEXT_OF_SLICE(tool->arena, table_bytes(tool->arena, topic.bytes)),
                  topic.at->is_internal ? ", which the cluster itself needs" : "");
    }
    for (size_t i = 0; i < named.count; i++)
        if (!names_contain(names, named.at[i])) note_hidden_topic(tool, slice_str(named.at[i]));
    client_set_timeout(tool->client, tool->bootstrap.timeout_ms);
    return names->count || tool_has(tool, "--if-exists") || TOOL_FAIL(tool, "no topic matches %s", tool_value(tool, "--match"));
}

/* The table outlives its topic, and never gets the rest. */
static void warn_of_lagging_tables(struct tool *tool, const struct names *names)
{
    if (!table_list_has_warehouse(tool->client)) return;
    for (size_t i = 0; i < names->count; i++) {
        struct listed_table *table = NULL;
        size_t count = 0;
        if (table_list_load(tool->client, slice_str(names->at[i]), true, &table, &count) || count == 0 || table->lag == 0) continue;
        cli_note(&tool->command, "the table of %s lacks %s, and will not get them: see `skiff table status %s`", names->at[i],
                 table->lag < 0 ? "an unknown number of records" : TEXT_OF(tool->arena, "the last %lld record(s)", (long long)table->lag),
                 names->at[i]);
    }
}

static bool run_topic_delete(struct tool *tool)
{
    struct names names = {.arena = tool->arena}, descriptions = names;
    bool is_whole = true;
    if (!tool->command.word_count && !tool_has(tool, "--match")) return TOOL_MISUSED(tool, "name a topic, or give --match");
    if (!choose_deleted_topics(tool, &names, &descriptions)) return false;
    if (names.count) topic_warn_of_final_deletions(tool, &names);
    if (names.count) warn_of_lagging_tables(tool, &names);
    if (names.count && !confirm(&tool->command, tool->client, "delete %zu topic(s): %s", names.count, names_join(&descriptions, ", ")))
        return false;
    for (size_t i = 0; i < names.count; i++) {
        bool is_deleted = topic_send_delete(tool, slice_str(names.at[i]));
        is_whole &= is_deleted;
        if (is_deleted) tool_print(tool, "Deleted topic %s.\n", names.at[i]);
        if (is_deleted) tool_put_result(tool, "topic", names.at[i], "deleted");
    }
    return is_whole;
}

int verb_topic_change(int argc, char **argv)
{
    static const struct tool_verb VERBS[] = {
        {{"topic create", "NAME... [SETTING=VALUE]...", "orders -p 6 -r 3 retention.ms=7d\nprices cleanup.policy=compact", NULL},
         run_topic_create},
        {{"topic alter", "TOPIC [SETTING=VALUE]...", "orders retention.bytes=10GB --partitions 12",
          "skiff topic move changes the replication factor.\n"},
         run_topic_alter},
        {{"topic add-partitions", "TOPIC COUNT", "orders 3", "Keys then go to other partitions than before.\n"}, run_topic_add_partitions},
        {{"topic elect", "[TOPIC]", "orders\norders --partition 0 --unclean", NULL}, run_topic_elect},
        {{"topic empty", "TOPIC", "orders\norders --before 7d\norders --partition 0 --before-offset 100",
          "Offsets go on from where they were.\n"},
         run_topic_empty},
        {{"topic delete", "[TOPIC]...", "orders returns\n--match 'test-*' --yes",
          "skiff topic undelete brings a topic back for a while.\n"},
         run_topic_delete},
    };
    struct topic_edit_options to = {.shape = {.partitions = -1, .factor = -1}, .before_offset = -1, .before_ms = -1};
    struct tool tool = {.user = &to};
    const struct cli_option options[] = {
        {"--partitions", "N", "how many partitions in all (num.partitions)", .number = &to.shape.partitions, .letter = 'p',
         .only_with = "create alter"},
        {"--replication-factor", "N", "copies of each partition (default.replication.factor)", .integer = &to.shape.factor, .min = 1,
         .max = INT16_MAX, .letter = 'r', .only_with = "create"},
        {"--replica-assignment", "ID:ID,...", "the brokers of each partition, the preferred leader first", .only_with = "create",
         .not_with = "--partitions --replication-factor"},
        {"--if-not-exists", NULL, "an existing topic is no failure", .only_with = "create"},
        {"--unset", "SETTING", "put this back to its default; may be repeated", .texts = &to.unset, .only_with = "alter"},
        {"--partition", "N,...", "only these partitions", .letter = 'p', .only_with = "empty elect"},
        {"--before", "TIME", "only records before a date, or older than 7d", .time_ms = &to.before_ms, .only_with = "empty"},
        {"--before-offset", "OFFSET", "only records before this offset", .integer = &to.before_offset, .max = INT64_MAX,
         .only_with = "empty", .not_with = "--before"},
        {"--unclean", NULL, "for offline partitions, even a replica that lacks records", .only_with = "elect"},
        {"--match", "PATTERN", "also the topics that match, except internal ones", .only_with = "delete"},
        {"--if-exists", NULL, "a missing topic is no failure", .only_with = "delete"},
        OPTION_KEEP_RECORDS_FOR("create alter"),
        CLI_OPTION_YES_FOR("create alter empty delete elect"),
        VERB_OPTIONS(tool),
    };
    return TOOL_RUN_VERB(&tool, VERBS, options, argc, argv);
}
