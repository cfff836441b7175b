#include "broker/cli/command/confirm.h"

#include "broker/cli/command/bootstrap.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/os/terminal.h"
#include "common/str.h"

#include <strings.h>
#include <unistd.h>

bool confirm_has_terminal(void) { return isatty(STDIN_FILENO) && isatty(STDERR_FILENO); }

static bool is_answer_yes(void)
{
    char line[16] = "";
    (void)fputs("Continue? [y/N] ", stderr);
    if (!fgets(line, sizeof line, stdin)) (void)fputc('\n', stderr);
    /* The rest of a long line must not answer the next prompt. */
    for (int c = strchr(line, '\n') ? '\n' : 0; c != '\n' && c != EOF;) c = getchar();
    struct slice answer = str_trim(slice_str(line));
    return (answer.n == 1 || answer.n == 3) && strncasecmp((const char *)answer.p, "yes", answer.n) == 0;
}

static bool ask_for_confirmation(const struct cli_command *command, struct client *client, const char *format, va_list arguments)
    PRINTF_LIKE(3, 0);
static bool ask_for_confirmation(const struct cli_command *command, struct client *client, const char *format, va_list arguments)
{
    char *what = terminal_vformat(format, arguments);
    (void)fflush(stdout);
    if (client) terminal_printf(stderr, "Cluster %s:\n", bootstrap_name_cluster(command, client));
    (void)fprintf(stderr, "This will %s.\n", what);
    mem_free(what);
    if (confirm_has_terminal() ? is_answer_yes() : MUTANT("cli_no_terminal_means_yes")) return true;
    cli_note(command, "nothing was changed%s", confirm_has_terminal() ? "" : ": there is no terminal to ask on, so add --yes");
    return false;
}

bool confirm(const struct cli_command *command, struct client *client, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    bool is_confirmed = cli_has(command, "--yes") || ask_for_confirmation(command, client, format, arguments);
    va_end(arguments);
    return is_confirmed;
}
