/* `skiff set-aside`: the command line (docs/operate/corruption.md). */
#include "broker/cli/backup/set_aside.h"
#include "broker/cli/command/bootstrap.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/options.h"
#include "common/array.h"
#include "common/mem.h"

static const char SET_ASIDE_USAGE[] =
    "usage: skiff set-aside print|restore DIR\n\n"
    "DIR has records that a replica kept when its leader lacked them: LOG_DIR/TOPIC-PARTITION.*-stray. The node may run.\n"
    "print shows them. restore produces them again at the end of their partition, with new offsets.\n";

static int print_set_aside(const struct cli_command *command, const char *directory, bool is_json)
{
    if (strchr(directory, ',')) return cli_failed(command, "the path has a comma: change into the directory, and name it as .");
    char *files = set_aside_list_files(directory);
    if (!files) return CLI_FAILED;
    char name[] = "dump-log", print[] = "--print-data-log", option[] = "--files", json[] = "--json";
    char *arguments[] = {name, print, option, files, is_json ? json : NULL, NULL};
    int status = command_dump_log(4 + is_json, arguments);
    mem_free(files);
    return status;
}

int command_set_aside(int argc, char **argv)
{
    struct backup_options options = {0};
    const char *client_config = NULL, *topic = NULL;
    int64_t timeout_s = 60;
    const struct cli_option known[] = {
        CLI_OPTION_BOOTSTRAP(&options.bootstrap),
        CLI_OPTION_CLIENT_CONFIG(&client_config),
        {"--topic", "TOPIC", "restore into the same partition of this topic instead", .text = &topic, .only_with = "restore"},
        {"--timeout", "SECONDS", "give up after this long without progress (60)", .number = &timeout_s},
        CLI_OPTION_JSON(&options.is_json),
    };
    struct cli_command command = {.name = argv[0],
                                  .usage = SET_ASIDE_USAGE,
                                  .options = known,
                                  .option_count = ARRAY_COUNT(known),
                                  .verbs = "print restore",
                                  .example = "print /var/lib/skiff/orders-0.5f1c-stray"};
    int status = CLI_OK;
    if (!cli_parse(&command, argc, argv, &status)) return status;
    bool prints = cli_has(&command, "print");
    if (command.word_count != 2 || !(prints || cli_has(&command, "restore")))
        return cli_misused(&command, "give print or restore, and one directory");
    if (prints) return print_set_aside(&command, command.words[1], options.is_json);
    if (!bootstrap_resolve(&command, client_config, &options.bootstrap)) return CLI_FAILED;
    options.directory = command.words[1];
    options.timeout_ms = timeout_s * 1000;
    options.topics = &topic;
    options.topic_count = topic ? 1 : 0;
    return set_aside_restore(&options) ? CLI_OK : CLI_FAILED;
}
