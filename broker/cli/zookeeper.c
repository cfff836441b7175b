/* `skiff zookeeper`, which stands behind the names of ZooKeeper's scripts. Tutorials begin with them, so starting and stopping succeed. */
#include "broker/cli/command/cli.h"
#include "broker/cli/command/options.h"

#include <stdio.h>
#include <string.h>

static const char USAGE[] = "usage: skiff zookeeper start|stop|shell\n\n"
                            "Skiff has no ZooKeeper: its nodes keep the metadata themselves. What tutorials look up there:\n\n"
                            "  ls /brokers/ids              skiff node list\n"
                            "  ls /brokers/topics           skiff topics --bootstrap-server localhost:9092 --list\n"
                            "  get /brokers/topics/NAME     skiff topics --bootstrap-server localhost:9092 --describe --topic NAME\n"
                            "  get /controller              skiff quorum status\n"
                            "  ls /consumers                skiff consumer-groups --bootstrap-server localhost:9092 --list\n";

int command_zookeeper(int argc, char **argv)
{
    struct cli_command command = {.name = "zookeeper",
                                  .usage = USAGE,
                                  .dialect = CLI_KAFKA_ARGPARSE,
                                  .verbs = "start stop shell",
                                  .takes_words = true,
                                  .example = "start"};
    const char *slash = strrchr(argv[0], '/'), *verb = slash ? slash + 1 : argv[0];
    int status = CLI_OK;
    bool is_script = strcmp(verb, "zookeeper") != 0;
    bool is_question = argc == 2 && strncmp(argv[1], "--", 2) == 0;
    if ((!is_script || is_question) && !cli_parse(&command, argc, argv, &status)) return status;
    if (command.word_count > 0) verb = command.words[0];
    if (!strstr(verb, "start") && !strstr(verb, "stop")) {
        (void)fputs(USAGE, stderr);
        return CLI_FAILED;
    }
    (void)printf("Skiff has no ZooKeeper: nothing to %s\n", strstr(verb, "start") ? "start" : "stop");
    return CLI_OK;
}
