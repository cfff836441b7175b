/* `skiff backup` and `skiff restore`: the command lines (docs/BACKUP.md). */
#include "broker/backup/backup.h"
#include "broker/cli/cli.h"
#include "broker/command/client_config.h"
#include "broker/command/options.h"
#include "common/mem.h"
#include "common/str.h"

#define DEFAULT_TIMEOUT_S 60
#define SHARED_OPTIONS    5 /* the first of the list; the others are only for a restore */

static const char BACKUP_USAGE[] =
    "usage: skiff backup DIR\n\n"
    "Copies topics with their settings, records and committed offsets into a new directory, while the cluster works.\n";
static const char RESTORE_USAGE[] =
    "usage: skiff restore DIR\n\n"
    "Checks a backup, then creates its topics. Records keep their offsets. Nothing that exists is overwritten.\n";

struct backup_line {
    struct backup_options options;
    struct cli_texts topics, configs;
    struct backup_setting *settings;
    int64_t timeout_s, replication_factor;
    bool only_verifies;
};

static int complete_backup_options(const struct cli_command *command, struct backup_line *line)
{
    if (command->word_count != 1 || !*command->words[0]) return cli_misused(command, "name one directory");
    if (line->replication_factor > INT16_MAX) return cli_misused(command, "--replication-factor is at most %d", INT16_MAX);
    for (size_t i = 0; i < line->configs.count; i++) {
        struct backup_setting *setting = &line->settings[i];
        setting->value = slice_str(line->configs.at[i]);
        if (setting->value.n > INT16_MAX || !str_split(&setting->value, '=', &setting->name) || slice_is_null(setting->value))
            return cli_misused(command, "--config takes KEY=VALUE, not '%.100s'", line->configs.at[i]);
    }
    line->options.directory = command->words[0];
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
        CLI_OPTION_BOOTSTRAP(&line->options.bootstrap),
        CLI_OPTION_CLIENT_CONFIG(&client_config),
        {"--topic", "NAME", "only this topic, or those that a pattern such as 'orders-*' matches; may be repeated", .texts = &line->topics},
        {"--no-offsets", NULL, "leave out what groups have committed", .flag = &line->options.is_without_offsets},
        {"--timeout", "SECONDS", "give up after this long without progress (60)", .number = &line->timeout_s},
        {"--verify", NULL, "only check and list the backup; needs no cluster", .flag = &line->only_verifies},
        {"--replication-factor", "N", "instead of the one that each topic had", .number = &line->replication_factor},
        {"--config", "KEY=VALUE", "a setting for each restored topic; may be repeated", .texts = &line->configs},
        {"--let-expire", NULL, "go on although retention.ms will delete old records", .flag = &line->options.may_expire},
    };
    struct cli_command command = {.name = argv[0],
                                  .usage = is_restore ? RESTORE_USAGE : BACKUP_USAGE,
                                  .options = options,
                                  .option_count = is_restore ? sizeof options / sizeof *options : SHARED_OPTIONS};
    int status = CLI_OK;
    if (!cli_parse(&command, argc, argv, &status)) return status;
    if (!client_config_use(&command, client_config)) return CLI_FAILED;
    status = complete_backup_options(&command, line);
    if (status != CLI_OK) return status;
    if (line->only_verifies) return backup_verify(&line->options) ? CLI_OK : CLI_FAILED;
    return (is_restore ? backup_restore : backup_save)(&line->options) ? CLI_OK : CLI_FAILED;
}

static int run_backup_command(bool is_restore, int argc, char **argv)
{
    struct backup_line line = {.options.bootstrap = CLI_DEFAULT_BOOTSTRAP, .timeout_s = DEFAULT_TIMEOUT_S};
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
