/* `skiff completion`: completion for bash and zsh. The scripts only pass on the words typed so far; the candidates come from each
 * command's own table of options, and the names of topics and groups from the cluster. */
#include "broker/cli/admin/names.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/options.h"
#include "common/os/os.h"

#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#define OUTPUT_BYTES_MAX (1 << 20)
#define ARENA_BYTES_MAX  (64 << 20)
#define PATIENCE_S       3
#define WANTS_FILES      3 /* exit status: the shell is to offer file names */
/* Clients choose the names of groups, and bash puts a candidate on the line unquoted. */
#define HARMLESS_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

static const char PROGRAMS[] = "skiff"
#define KAFKA_NAME(name, command) " " name " " name ".sh"
#include "broker/cli/kafka_names.def"
#undef KAFKA_NAME
    ;

/* Both scripts run skiff and never the typed program, which may be Apache Kafka's own. */
static const char BASH_FUNCTION[] = "_skiff() {\n"
                                    "  local words found skiff=${1%/*}/skiff line=${COMP_LINE:0:COMP_POINT}\n"
                                    "  [[ $1 == */* && -x $skiff ]] || skiff=skiff\n"
                                    "  read -ra words <<<\"$line\"\n"
                                    "  [[ $line != *' ' ]] || words+=('')\n"
                                    "  found=$(\"$skiff\" completion candidates \"${words[@]}\" 2>/dev/null) || compopt -o default\n"
                                    "  COMPREPLY=()\n"
                                    "  [[ -z $found ]] || mapfile -t COMPREPLY <<<\"$found\"\n"
                                    "}\n";
static const char ZSH_FUNCTION[] = "_skiff() {\n"
                                   "  local found skiff=${words[1]:h}/skiff\n"
                                   "  [[ $words[1] == */* && -x $skiff ]] || skiff=skiff\n"
                                   "  found=$($skiff completion candidates \"${(@Q)words[1,CURRENT]}\" 2>/dev/null) || { _files; return }\n"
                                   "  compadd -- ${(f)found}\n"
                                   "}\n";

/* The lines that `skiff COMMAND OPTION [--bootstrap-server SERVERS]` prints in time. */
static struct names lines_of_command(struct arena *arena, const char *command, const char *option, const char *servers)
{
    char *text = arena_alloc(arena, OUTPUT_BYTES_MAX + 1);
    int ends[2];
    if (pipe(ends) != 0) return (struct names){.arena = arena};
    pid_t child = fork();
    if (child == 0) {
        (void)close(ends[0]);
        (void)alarm(PATIENCE_S);
        if (dup2(ends[1], STDOUT_FILENO) >= 0)
            (void)execl(os_program_path(), "skiff", command, option, servers ? "--bootstrap-server" : NULL, servers, (char *)NULL);
        _exit(CLI_FAILED);
    }
    (void)close(ends[1]);
    size_t size = 0;
    for (ssize_t got; (got = read(ends[0], text + size, OUTPUT_BYTES_MAX - size)) > 0;) size += (size_t)got;
    (void)close(ends[0]);
    if (child > 0) (void)waitpid(child, NULL, 0);
    return names_split(arena, text, '\n');
}

/* Of a line with a tab, the part before it counts. */
static int offer_candidates(struct names candidates, const char *typed)
{
    for (size_t i = 0; i < candidates.count; i++) {
        const char *name = candidates.at[i];
        size_t size = strcspn(name, "\t");
        if (strncmp(name, typed, strlen(typed)) == 0 && strspn(name, HARMLESS_CHARACTERS) == size) (void)printf("%.*s\n", (int)size, name);
    }
    return CLI_OK;
}

static int offer_option_values(struct arena *arena, const char *argument, int count, char **words)
{
    const char *servers = NULL, *typed = words[count - 1];
    for (int i = 1; i + 2 < count; i++) {
        if (strcmp(words[i], "--bootstrap-server") == 0 || (!servers && strcmp(words[i], "--broker-list") == 0)) servers = words[i + 1];
        if (strncmp(words[i], "--bootstrap-server=", strlen("--bootstrap-server=")) == 0)
            servers = words[i] + strlen("--bootstrap-server=");
    }
    if (strncmp(argument, "FILE", strlen("FILE")) == 0 || strncmp(argument, "DIR", strlen("DIR")) == 0) return WANTS_FILES;
    if (strncmp(argument, "TOPIC", strlen("TOPIC")) == 0)
        return offer_candidates(lines_of_command(arena, "topics", "--list", servers), typed);
    if (strcmp(argument, "GROUP") == 0) return offer_candidates(lines_of_command(arena, "consumer-groups", "--list", servers), typed);
    return strchr(argument, '|') ? offer_candidates(names_split(arena, argument, '|'), typed) : CLI_OK;
}

/* words[0] is the program; the last word is the one to complete. */
static int complete_last_word(struct arena *arena, int count, char **words)
{
    const char *command = cli_command_of_program(words[0]), *typed = words[count - 1];
    if (!command && count == 2) {
        struct names commands = {.arena = arena};
#define COMMAND(name, function, summary) names_add(&commands, name);
#include "broker/cli/command/commands.def"
#undef COMMAND
        return offer_candidates(commands, typed);
    }
    struct names options = lines_of_command(arena, command ? command : words[1], CLI_LIST_OPTIONS, NULL);
    const char *before = TEXT_OF(arena, "%s\t", words[count - 2]);
    bool has_match = false;
    if (!*typed && strstr(command ? command : words[1], "server")) return WANTS_FILES; /* a config */
    for (size_t i = 0; i < options.count; i++) {
        if (*typed != '-' && strncmp(options.at[i], before, strlen(before)) == 0)
            return offer_option_values(arena, options.at[i] + strlen(before), count, words);
        has_match |= strncmp(options.at[i], typed, strlen(typed)) == 0;
    }
    return has_match ? offer_candidates(options, typed) : WANTS_FILES;
}

int command_completion(int argc, char **argv)
{
    struct cli_command command = {.name = "completion",
                                  .usage = "usage: skiff completion bash|zsh\nPrints a script that completes skiff and the kafka-* tools.",
                                  .verbs = "bash zsh",
                                  .example = "bash >~/.skiff.bash && echo '. ~/.skiff.bash' >>~/.bashrc"};
    int status = CLI_OK;
    if (argc > 3 && strcmp(argv[1], "candidates") == 0) {
        struct arena arena;
        arena_init(&arena, ARENA_BYTES_MAX);
        status = complete_last_word(&arena, argc - 2, argv + 2);
        arena_deinit(&arena);
        return status;
    }
    if (!cli_parse(&command, argc, argv, &status)) return status;
    if (cli_has(&command, "bash"))
        (void)printf("%scomplete -F _skiff %s\n", BASH_FUNCTION, PROGRAMS);
    else if (cli_has(&command, "zsh"))
        (void)printf("#compdef %s\n%sif [[ -n $CURRENT ]]; then _skiff; else compdef _skiff %s; fi\n", PROGRAMS, ZSH_FUNCTION, PROGRAMS);
    else
        status = cli_misused(&command, "name the shell: bash or zsh");
    return status;
}
