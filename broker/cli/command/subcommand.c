#include "broker/cli/command/subcommand.h"

#include "broker/cli/command/text_file.h"
#include "common/os/os.h"

#include <sys/wait.h>
#include <unistd.h>

void subcommand_run(struct subcommand *subcommand, struct arena *arena)
{
    char **argv = (char **)arena_calloc(arena, subcommand->count + 2, sizeof *argv);
    struct writer output = {0};
    int ends[2], status = 0;
    for (size_t i = 0; i <= subcommand->count; i++) argv[i] = arena_text(arena, slice_str(i ? subcommand->arguments[i - 1] : "skiff"));
    subcommand->output = "";
    subcommand->status = -1;
    if (pipe(ends) != 0) return;
    pid_t child = fork();
    if (child == 0) {
        (void)close(ends[0]);
        (void)alarm(subcommand->seconds_max);
        if (dup2(ends[1], STDOUT_FILENO) >= 0 && (!subcommand->takes_errors || dup2(ends[1], STDERR_FILENO) >= 0))
            (void)execv(os_program_path(), argv);
        _exit(CLI_FAILED);
    }
    (void)close(ends[1]);
    FILE *file = fdopen(ends[0], "r");
    if (file)
        (void)text_file_drain(file, subcommand->bytes_max, &output);
    else
        (void)close(ends[0]);
    bool has_exited = child > 0 && waitpid(child, &status, 0) == child && WIFEXITED(status);
    if (has_exited && writer_size(&output) <= subcommand->bytes_max) subcommand->status = WEXITSTATUS(status);
    subcommand->output = arena_text(arena, writer_slice(&output));
    writer_deinit(&output);
}
