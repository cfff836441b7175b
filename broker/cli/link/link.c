/* `skiff link`: the options, and the verbs that are one change. */
#include "broker/cli/command/bootstrap.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/confirm.h"
#include "broker/cli/link/link_run_internal.h"
#include "common/array.h"
#include "common/mem.h"
#include "controller/metadata/features.h"

#define TIMEOUT_S       10
#define LINK_CONNECT_MS 5000

static bool steer_selected(struct link_run *run, enum link_action action, const char *done)
{
    size_t count = 0;
    if (link_run_has_ended(run)) {
        link_print(run, "link %s has ended%s, so nothing was changed. `skiff link follow %s%s` copies from the source again",
                   run->selection.name, run->selection.pattern_count ? " for these topics" : "", run->selection.name,
                   link_run_topic_options(run));
        return true;
    }
    if (!link_run_change(run, &run->own, link_run_new_change(run, action))) return false;
    LINKED_EACH (topic, &run->view) count += !topic->linked->has_ended;
    link_print(run, "%s link %s, for %zu topic%s", done, run->selection.name, count, count == 1 ? "" : "s");
    return true;
}

static bool link_pause(struct link_run *run) { return steer_selected(run, LINK_PAUSE, "paused"); }

/* A promotion that was interrupted may have left a Skiff source read-only. */
static bool link_resume(struct link_run *run)
{
    if (!steer_selected(run, LINK_RESUME, "resumed")) return false;
    if (!run->view.link->is_skiff || link_run_has_ended(run)) return true;
    if (!link_run_load(run) || !run->view.link || !link_run_load_source(run)) return true;
    enum kafka_error error = link_run_set_access(run, &run->source, LINK_MAKE_WRITABLE);
    if (error && error != KAFKA_CLUSTER_AUTHORIZATION_FAILED)
        (void)link_run_fail(run, "if a promotion has made the source read-only, it stays so");
    return true;
}

/* At a source, `resume` ends what another cluster's link of this name has done there. */
static bool take_unknown_link(struct link_run *run)
{
    run->selection.wants_read_only = true;
    if (!link_run_load(run)) return false;
    if (!cli_has(run->command, "resume") || run->view.topic_count == 0) {
        cli_set_error(KAFKA_RESOURCE_NOT_FOUND);
        cli_note(run->command, "this cluster has no link %s: %s", run->selection.name,
                 run->view.topic_count ? "it is that link's source, and commands go to the destination" : "see `skiff link list`");
        return false;
    }
    if (link_run_set_access(run, &run->own, LINK_MAKE_WRITABLE)) return link_run_fail(run, "the topics stay read-only");
    LINKED_EACH (topic, &run->view) link_print(run, "%s takes records again", topic->name);
    return true;
}

static bool is_each_pattern_used(const struct link_run *run)
{
    for (size_t i = 0; i < run->selection.pattern_count; i++) {
        const Skiff__Link *link = run->view.link;
        bool is_used = cli_has(run->command, "follow") &&
                       link_patterns_match(link->ended_topics, link->n_ended_topics, slice_str(run->selection.patterns[i]));
        LINKED_EACH (topic, &run->view) is_used |= link_patterns_match(&run->selection.patterns[i], 1, slice_str(topic->name));
        if (is_used) continue;
        cli_note(run->command, "link %s has no topic %s; nothing was changed", run->selection.name, run->selection.patterns[i]);
        return false;
    }
    return true;
}

/* The question comes before the source is asked, so that the command acts on what it finds after the answer. */
static const char *describe_resync(const struct link_run *run)
{
    const char *linked = run->view.link->cluster_id;
    bool is_other = run->cluster_id && strcmp(run->cluster_id, linked) != 0;
    LINKED_EACH (topic, &run->view)
        for (int32_t i = 0; !run->cluster_id && i < topic->count; i++)
            is_other |= topic->rows[i] && topic->rows[i]->fault == LINK_OTHER_CLUSTER;
    if (!is_other) return "set aside the records of stuck partitions that differ from the source's";
    return ARENA_TEXT(run->arena, "copy another cluster in place of %s, and set aside all records of stuck partitions", linked);
}

static bool is_link_verb_confirmed(const struct link_run *run)
{
    const char *what = cli_has(run->command, "--exact")    ? "stop copying, and set aside the records since the last exact moment"
                       : cli_has(run->command, "failover") ? "stop copying, without the records that have not arrived yet"
                       : cli_has(run->command, "resync")   ? describe_resync(run)
                       : cli_has(run->command, "delete")   ? "forget the link, and stop watching its source"
                                                           : NULL;
    return !what || cli_count(run->command, "--dry-run --with-copies") ||
           confirm(run->command, run->client, "%s: link %s from %s, %zu topic(s)", what, run->selection.name, run->view.link->source,
                   run->view.topic_count);
}

/* The verdicts rely on what a link stores only from this level on. A cluster of release 0.3.0 may still run below it. */
static bool check_own_level(struct link_run *run)
{
    int32_t level = 0;
    if (!link_find_skiff_level(run, &run->own, &level)) return false;
    if (level <= 0 || level >= SKIFF_LEVEL_MIN) return true;
    cli_note(run->command,
             "this cluster has skiff.version %d, and this command needs %d: use the skiff of the cluster's release, or run `skiff cluster "
             "upgrade`",
             level, SKIFF_LEVEL_MIN);
    return false;
}

static bool run_link_verb(struct link_run *run)
{
    static const struct {
        const char *name;
        bool (*run)(struct link_run *run);
    } verbs[] = {{"status", link_status}, {"promote", link_promote}, {"failover", link_failover}, {"reverse", link_reverse},
                 {"pause", link_pause},   {"resume", link_resume},   {"resync", link_resync},     {"verify", link_verify},
                 {"delete", link_delete}, {"follow", link_follow}};
    run->selection.wants_moments = *run->selection.name && cli_has(run->command, "status");
    if (!link_run_load(run) || !check_own_level(run)) return false;
    if (!*run->selection.name) return link_list(run);
    if (cli_has(run->command, "create")) return link_create(run);
    if (!run->view.link) return take_unknown_link(run);
    for (size_t i = 0; i < ARRAY_COUNT(verbs); i++)
        if (cli_has(run->command, verbs[i].name)) return is_each_pattern_used(run) && is_link_verb_confirmed(run) && verbs[i].run(run);
    return link_alter(run);
}

static int connect_and_run_link(struct link_run *run, const struct cli_texts *topics, const char *servers, const char *config_path)
{
    const struct cli_command *command = run->command;
    struct refusal why;
    bool is_list = command->word_count == 0;
    if (!is_list && !link_is_valid_name(command->words[0])) return cli_misused(command, LINK_NAME_RULE);
    if (cli_has(command, "create") && cli_count(command, "--source --topic") < 2)
        return cli_misused(command, "create needs --source, and --topic NAME or --topic '*'");
    if (!bootstrap_resolve(command, config_path, &servers)) return CLI_FAILED;
    run->client = client_create(servers, LINK_CONNECT_MS, &why);
    if (!run->client) return cli_refused(command, why);
    run->arena = client_arena(run->client);
    run->own = (struct link_cluster){.client = run->client};
    run->source = link_cluster_behind(&run->own);
    run->selection =
        (struct link_selection){is_list ? "" : command->words[0], link_texts_of(run->arena, topics), .pattern_count = topics->count};
    bool has_succeeded = run_link_verb(run);
    link_cluster_deinit(&run->source);
    link_cluster_deinit(&run->own);
    client_destroy(run->client);
    return has_succeeded ? CLI_OK : CLI_FAILED;
}

static const struct cli_verb LINK_VERBS[] = {
    {"link create", "NAME", "old --source kafka1:9092 --source-config client.properties --topic '*'",
     "The source is a Kafka or Skiff cluster. All link commands go to the destination.\n"},
    {"link alter", "LINK", "old --rate 50MB\nold --add-excluded-topic 'scratch-*'",
     "--topic, --group, --config and the exclusions replace their whole lists. --add-... and --remove-... change one item.\n"},
    {"link list", "", "-b localhost:9092", NULL},
    {"link status", "[LINK]", "old", NULL},
    {"link verify", "LINK", "old --topic orders", NULL},
    {"link promote", "LINK", "old", NULL},
    {"link failover", "LINK", "standby", NULL},
    {"link follow", "LINK", "standby --dry-run", "Records that were written here since the link ended are set aside.\n"},
    {"link reverse", "LINK", "standby", NULL},
    {"link pause", "LINK", "old", NULL},
    {"link resume", "LINK", "old", NULL},
    {"link resync", "LINK", "standby --dry-run", "Records that differ from the source's are set aside.\n"},
    {"link delete", "LINK", "old", NULL},
};

/* clang-format off */
#define LIST_EDIT_OPTIONS(item, value, key, option, edit) \
    {"--add-" item, value, "one more " option "; may be repeated", .texts = &(edit).added, .only_with = "alter"}, \
    {"--remove-" item, key, "one " option " less; may be repeated", .texts = &(edit).removed, .only_with = "alter"}
/* clang-format on */

int command_link(int argc, char **argv)
{
    size_t room = (size_t)argc;
    const char **texts = mem_calloc(3 * (size_t)LINK_LIST_COUNT * room, sizeof *texts), *servers = NULL, *config_path = NULL;
    struct link_run run = {.timeout_s = TIMEOUT_S};
    struct link_list_edit *lists = run.lists;
    for (size_t i = 0; i < LINK_LIST_COUNT; i++) {
        const char **first = texts + (3 * i * room);
        lists[i] = (struct link_list_edit){.given.at = first, .added.at = first + room, .removed.at = first + (2 * room)};
    }
    const struct cli_option options[] = {
        CLI_OPTION_BOOTSTRAP(&servers),
        CLI_OPTION_CLIENT_CONFIG(&config_path),
        {"--topic", "TOPIC", "only this topic; * stands for any text; may be repeated", .texts = &lists[LINK_TOPICS].given,
         .not_with = "list"},
        {"--source", "HOST:PORT,...", "brokers of the source; for reverse, of this cluster", .only_with = "create alter reverse"},
        {"--source-config", "FILE", "client settings for it; each broker that copies reads this file", .only_with = "create alter reverse"},
        {"--exclude-topic", "PATTERN", "not this topic; may be repeated", .texts = &lists[LINK_EXCLUDED_TOPICS].given,
         .only_with = "create alter"},
        {"--group", "PATTERN", "copy the offsets of this group; may be repeated (*)", .texts = &lists[LINK_GROUPS].given,
         .only_with = "create alter"},
        {"--exclude-group", "PATTERN", "not this group; may be repeated", .texts = &lists[LINK_EXCLUDED_GROUPS].given,
         .only_with = "create alter"},
        {"--config", "KEY=VALUE", "a topic setting in place of the source's; may be repeated", .texts = &lists[LINK_SETTINGS].given,
         .only_with = "create alter"},
        LIST_EDIT_OPTIONS("topic", "PATTERN", "PATTERN", "--topic", lists[LINK_TOPICS]),
        LIST_EDIT_OPTIONS("excluded-topic", "PATTERN", "PATTERN", "--exclude-topic", lists[LINK_EXCLUDED_TOPICS]),
        LIST_EDIT_OPTIONS("group", "PATTERN", "PATTERN", "--group", lists[LINK_GROUPS]),
        LIST_EDIT_OPTIONS("excluded-group", "PATTERN", "PATTERN", "--exclude-group", lists[LINK_EXCLUDED_GROUPS]),
        LIST_EDIT_OPTIONS("config", "KEY=VALUE", "KEY", "--config", lists[LINK_SETTINGS]),
        {"--replication-factor", "N", "of new topics (default.replication.factor if above 1, or up to 3)",
         .number = &run.replication_factor, .only_with = "create alter"},
        {"--rate", "BYTES", "a second, for the whole link, such as 50MB", .bytes = &run.rate, .only_with = "create alter"},
        {"--no-rate", NULL, "remove that limit", .only_with = "alter", .not_with = "--rate"},
        {"--acls", NULL, "copy the source's ACLs on the link's topics and groups", .only_with = "create alter"},
        {"--no-acls", NULL, "stop that, and keep those that were copied", .only_with = "alter", .not_with = "--acls"},
        {"--quotas", NULL, "set the source's quotas", .only_with = "create alter"},
        {"--no-quotas", NULL, "stop that, and keep those that were set", .only_with = "alter", .not_with = "--quotas"},
        {"--follow-start", NULL, "follow the source's DeleteRecords and shorter retention", .only_with = "create alter"},
        {"--no-follow-start", NULL, "stop that", .only_with = "alter", .not_with = "--follow-start"},
        {"--with-copies", NULL, "also delete the topics that it still copies; with --topic, exclude them", .only_with = "delete"},
        {"--set-aside", NULL, "also if the old source must give up records that only it has", .only_with = "reverse"},
        {"--cluster-id", "ID", "of a source that was rebuilt, to copy that cluster from now on", .text = &run.cluster_id,
         .only_with = "resync"},
        {"--dry-run", NULL, "say what would be done", .only_with = "create promote failover follow reverse resync"},
        {"--accept-loss", NULL, "also if records, keys or offsets would be lost or skipped", .only_with = "promote reverse"},
        {"--strict", NULL, "refuse any difference, also of settings and ACLs", .only_with = "promote reverse", .not_with = "--accept-loss"},
        {"--exact", NULL, "go back to the last moment at which logs and group offsets fit together", .only_with = "failover"},
        {"--keep-offsets", NULL, "do not set groups back whose output may be missing", .only_with = "failover", .not_with = "--exact"},
        {"--quiet-seconds", "SECONDS", "the source must have had no new records or commits for so long (1.5)", .number = &run.quiet_s,
         .only_with = "promote reverse"},
        {"--timeout", "SECONDS", "give up after so long without progress (10)", .number = &run.timeout_s,
         .only_with = "create promote failover follow reverse"},
        {"--json", NULL, .help = "print JSON, one object a line"},
        CLI_OPTION_YES_FOR("failover follow resync delete"),
    };
    struct cli_command command = CLI_COMMAND_OF_VERB(LINK_VERBS, argv[0], options);
    int status = CLI_OK;
    run.command = &command;
    if (cli_parse(&command, argc, argv, &status)) status = connect_and_run_link(&run, &lists[LINK_TOPICS].given, servers, config_path);
    mem_free(texts);
    return status;
}
