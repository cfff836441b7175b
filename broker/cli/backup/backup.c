/* `skiff backup` and `skiff restore`: the command lines (docs/operate/backup.md). */
#include "broker/cli/backup/backup.h"
#include "broker/cli/command/bootstrap.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/options.h"
#include "common/array.h"
#include "common/mem.h"
#include "common/str.h"

#define DEFAULT_TIMEOUT_S 60
#define SHARED_OPTIONS    8 /* after the first of the list, which is only for a backup; the others are only for a restore */

static const char BACKUP_USAGE[] =
    "usage: skiff backup DIR\n\n"
    "Copies topics with their settings, records, schemas and group offsets into a new directory, while the cluster works.\n";
static const char RESTORE_USAGE[] =
    "usage: skiff restore DIR | s3://BUCKET/PREFIX | file:///DIR\n\n"
    "Checks a backup, or the object store of a cluster's tiered topics, then creates the topics. Records keep their offsets.\n"
    "Nothing that exists is overwritten, and the store is only read.\n";

struct backup_line {
    struct backup_options options;
    struct cli_texts topics, configs;
    struct backup_setting *settings;
    int64_t timeout_s, replication_factor;
    bool only_verifies;
};

static int take_backup_place(const struct cli_command *command, struct backup_options *options, bool is_restore)
{
    if (command->word_count != 1 || !*command->words[0])
        return cli_misused(command, "name one directory%s", is_restore ? ", or the URL of an object store" : "");
    const char *place = command->words[0], *id = options->cluster_id;
    if (!strstr(place, "://"))
        options->directory = place;
    else if (is_restore)
        options->store_url = place;
    else
        return cli_misused(command,
                           "a backup goes to a directory; remote.storage.enable makes the brokers copy a topic to an object store");
    if (options->directory && (id || options->may_rebuild || options->s3_endpoint || options->s3_region))
        return cli_misused(command, "--cluster-id, --from-segments, --s3-endpoint and --s3-region are for an object store: "
                                    "s3://BUCKET/PREFIX or file:///DIR");
    if (id && !*id) return cli_misused(command, "'%.100s' is not a cluster id", id);
    return CLI_OK;
}

static int complete_backup_options(const struct cli_command *command, struct backup_line *line)
{
    if (line->replication_factor > INT16_MAX) return cli_misused(command, "--replication-factor is at most %d", INT16_MAX);
    for (size_t i = 0; i < line->configs.count; i++) {
        struct backup_setting *setting = &line->settings[i];
        setting->value = slice_str(line->configs.at[i]);
        if (setting->value.n > INT16_MAX || !str_split(&setting->value, '=', &setting->name) || slice_is_null(setting->value))
            return cli_misused(command, "--config takes KEY=VALUE, not '%.100s'", line->configs.at[i]);
    }
    line->options.timeout_ms = line->timeout_s * 1000;
    line->options.topics = line->topics.at;
    line->options.topic_count = line->topics.count;
    line->options.replication_factor = (int16_t)line->replication_factor;
    line->options.settings = line->settings;
    line->options.setting_count = line->configs.count;
    return CLI_OK;
}

static int run_backup_line(struct backup_line *line, bool is_restore, int argc, char **argv)
{
    const char *client_config = NULL;
    const struct cli_option options[] = {
        {"--yes", NULL, "succeed even if the backup may have only a part of a transaction",
         .flag = &line->options.accepts_split_transactions},
        CLI_OPTION_BOOTSTRAP(&line->options.bootstrap),
        CLI_OPTION_CLIENT_CONFIG(&client_config),
        CLI_OPTION_JSON(&line->options.is_json),
        {"--topic", "TOPIC", "only this topic, or those that a pattern such as 'orders-*' matches; may be repeated",
         .texts = &line->topics},
        {"--no-offsets", NULL, "leave out what groups have committed", .flag = &line->options.is_without_offsets},
        {"--no-schemas", NULL, "leave out the schemas of the registry", .flag = &line->options.is_without_schemas},
        {"--timeout", "SECONDS", "give up after this long without progress (60)", .number = &line->timeout_s},
        {"--verify", NULL, "only check and list the topics; needs no cluster", .flag = &line->only_verifies},
        {"--replication-factor", "N", "instead of the one that each topic had, or the cluster's default if higher",
         .number = &line->replication_factor},
        {"--config", "KEY=VALUE", "a setting for each restored topic; may be repeated", .texts = &line->configs},
        {"--let-expire", NULL, "continue although the cluster will delete old records", .flag = &line->options.may_expire},
        {"--cluster-id", "ID", "whose topics to take, if the store has those of several clusters", .text = &line->options.cluster_id},
        {"--from-segments", NULL, "take what the store has of a partition whose manifest is lost or old",
         .flag = &line->options.may_rebuild},
        {"--s3-endpoint", "URL", "http(s)://HOST:PORT of a store that is not Amazon's", .text = &line->options.s3_endpoint},
        {"--s3-region", "REGION", "of the bucket, if the environment or the AWS profile has none", .text = &line->options.s3_region},
    };
    struct cli_command command = {.name = argv[0],
                                  .usage = is_restore ? RESTORE_USAGE : BACKUP_USAGE,
                                  .example =
                                      is_restore ? "monday --verify\nmonday --topic orders -b new1:9092" : "monday --topic 'orders-*'",
                                  .options = is_restore ? options + 1 : options,
                                  .option_count = is_restore ? ARRAY_COUNT(options) - 1 : 1 + SHARED_OPTIONS};
    int status = CLI_OK;
    if (!cli_parse(&command, argc, argv, &status)) return status;
    if (!bootstrap_resolve(&command, client_config, &line->options.bootstrap)) return CLI_FAILED;
    status = take_backup_place(&command, &line->options, is_restore);
    if (status == CLI_OK) status = complete_backup_options(&command, line);
    if (status != CLI_OK) return status;
    if (line->only_verifies) return backup_verify(&line->options) ? CLI_OK : CLI_FAILED;
    return (is_restore ? backup_restore : backup_save)(&line->options) ? CLI_OK : CLI_FAILED;
}

static int run_backup_command(bool is_restore, int argc, char **argv)
{
    struct backup_line line = {.timeout_s = DEFAULT_TIMEOUT_S};
    line.topics.at = mem_calloc((size_t)argc, sizeof *line.topics.at);
    line.configs.at = mem_calloc((size_t)argc, sizeof *line.configs.at);
    line.settings = mem_calloc((size_t)argc, sizeof *line.settings);
    mem_keep_freed();
    int status = run_backup_line(&line, is_restore, argc, argv);
    mem_free(line.settings);
    mem_free(line.configs.at);
    mem_free(line.topics.at);
    return status;
}

int command_backup(int argc, char **argv) { return run_backup_command(false, argc, argv); }
int command_restore(int argc, char **argv) { return run_backup_command(true, argc, argv); }
