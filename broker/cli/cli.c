#include "broker/cli/command/cli.h"

#include "broker/client/secret_sources.h"
#include "common/array.h"
#include "common/version.h"

#include <stdio.h>
#include <string.h>

struct command {
    const char *name;
    int (*run)(int argc, char **argv);
    const char *summary;
};
static const struct command commands[] = {
#define COMMAND(name, function, summary) {(name), (function), (summary)},
#include "broker/cli/command/commands.def"
#undef COMMAND
};

static void print_commands(FILE *out)
{
    (void)fprintf(out, "Skiff %s, a Kafka-compatible broker.\n\nusage: skiff COMMAND ...\n\n", SKIFF_VERSION);
    for (size_t i = 0; i < ARRAY_COUNT(commands); i++) (void)fprintf(out, "  %-20s %s\n", commands[i].name, commands[i].summary);
    (void)fprintf(out, "\nskiff server alone starts one broker on localhost:9092.\n");
}

static int run_named_command(const char *name, int argc, char **argv)
{
    for (size_t i = 0; i < ARRAY_COUNT(commands); i++)
        if (strcmp(name, commands[i].name) == 0) return commands[i].run(argc, argv);
    (void)fprintf(stderr, "skiff: there is no command %s; skiff --help lists them\n", name);
    return 1;
}

const char *cli_command_of_program(const char *path)
{
    const char *slash = strrchr(path, '/'), *program = slash ? slash + 1 : path;
#define KAFKA_NAME(name, command)                                                                                                          \
    if (strcmp(program, name) == 0 || strcmp(program, name ".sh") == 0) return command;
#include "broker/cli/kafka_names.def"
#undef KAFKA_NAME
    return NULL;
}

int cli_main(int argc, char **argv)
{
    const char *linked = argc > 0 ? cli_command_of_program(argv[0]) : NULL;
    java_options_export_kerberos();
    if (linked) return run_named_command(linked, argc, argv);
    if (argc < 2 || strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "help") == 0) {
        print_commands(stdout);
        return 0;
    }
    if (strcmp(argv[1], "--version") == 0) {
        (void)printf("skiff %s\n", SKIFF_VERSION);
        return 0;
    }
    return run_named_command(argv[1], argc - 1, argv + 1);
}
