/* `skiff user`: SCRAM users. A password is never an argument, which other users of the host could see. */
#include "broker/cli/admin/config_users.h"
#include "broker/cli/admin/listing.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/confirm.h"
#include "broker/cli/nouns/access.h"
#include "common/mutant.h"
#include "proto/auth/sasl.h"

#include <signal.h>
#include <termios.h>
#include <unistd.h>

#define PASSWORD_BYTES_MAX 1024
#define DEFAULT_MECHANISM  "SCRAM-SHA-512"

struct user_options {
    struct cli_texts mechanisms;
    int64_t iterations; /* 0: not given */
};

/* ---- passwords ---- */

static struct termios terminal_before; /* for the signal handler */

static void restore_terminal_and_exit(int number)
{
    (void)tcsetattr(STDIN_FILENO, TCSANOW, &terminal_before);
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

static const char *prompt_for_password(struct tool *tool, const char *prompt)
{
    char *line = arena_alloc(tool->arena, PASSWORD_BYTES_MAX + 2);
    if (tcgetattr(STDIN_FILENO, &terminal_before) != 0) return "";
    struct termios silent = terminal_before;
    silent.c_lflag &= ~(tcflag_t)ECHO;
    void (*before)(int) = signal(SIGINT, restore_terminal_and_exit);
    (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent);
    (void)fputs(prompt, stderr);
    if (!fgets(line, PASSWORD_BYTES_MAX + 2, stdin)) *line = '\0';
    (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &terminal_before);
    (void)signal(SIGINT, before);
    (void)fputc('\n', stderr);
    line[strcspn(line, "\r\n")] = '\0';
    return line;
}

static bool read_new_password(struct tool *tool, const char *path, const char **password)
{
    struct slice text;
    if (!text_file_read(&tool->command, path ? path : "/dev/stdin", tool->arena, &text)) return false;
    while (text.n && (text.p[text.n - 1] == '\n' || text.p[text.n - 1] == '\r')) text.n--;
    *password = TEXT_OF_SLICE(tool->arena, text);
    return !strpbrk(*password, "\r\n") || TOOL_FAIL(tool, "a password is one line, and %s has more", path ? path : "stdin");
}

static bool take_password(struct tool *tool, const char **password)
{
    const char *path = tool_value(tool, "--password-file");
    if (path || !isatty(STDIN_FILENO)) {
        if (!read_new_password(tool, path, password)) return false;
    } else {
        *password = prompt_for_password(tool, "Password: ");
        if (**password && strcmp(*password, prompt_for_password(tool, "Again: ")) != 0)
            return TOOL_FAIL(tool, "the passwords differ; nothing was changed");
    }
    if (strlen(*password) > PASSWORD_BYTES_MAX) return TOOL_FAIL(tool, "a password has at most %d bytes", PASSWORD_BYTES_MAX);
    return **password || TOOL_FAIL(tool, "the password is empty: type it, pipe it in, or give --password-file");
}

/* ---- credentials ---- */

static struct names mechanisms_of_user(struct tool *tool, const struct describe_user_scram_credentials_response_results *user)
{
    struct names names = {.arena = tool->arena};
    for (int32_t i = 0; i < user->credential_infos_count; i++)
        names_add(&names, scram_name((enum scram_mechanism)user->credential_infos[i].mechanism));
    return names;
}

/* It has no credentials if it does not exist. NULL: the request has failed. */
static const struct describe_user_scram_credentials_response_results *look_up_user(struct tool *tool, const char *name)
{
    if (!*name) {
        (void)TOOL_MISUSED(tool, "the user's name is empty");
        return NULL;
    }
    const struct describe_user_scram_credentials_response *answer = config_users_read(tool, name);
    if (!answer) return NULL;
    enum kafka_error error = answer->results->error_code;
    return error == KAFKA_RESOURCE_NOT_FOUND || tool_check(tool, error, answer->results->error_message) ? answer->results : NULL;
}

static void put_password(struct tool *tool, struct config_edit *edit, const char *mechanism, int64_t iterations, const char *password)
{
    config_edit_put(edit, mechanism, TEXT_OF(tool->arena, "iterations=%lld,password=%s", (long long)iterations, password));
}

/* Each mechanism that the user has gets the new password, or the old one would stay valid. */
static bool store_user_password(struct tool *tool, const struct describe_user_scram_credentials_response_results *user)
{
    const struct user_options *options = tool->user;
    struct config_edit edit = config_edit_begin(tool);
    const char *password = NULL;
    if (!take_password(tool, &password)) return false;
    for (size_t i = 0; i < options->mechanisms.count; i++)
        put_password(tool, &edit, options->mechanisms.at[i], options->iterations ? options->iterations : SCRAM_ITERATIONS_MIN, password);
    for (int32_t i = 0; i < user->credential_infos_count; i++)
        put_password(tool, &edit, scram_name((enum scram_mechanism)user->credential_infos[i].mechanism),
                     options->iterations ? options->iterations : user->credential_infos[i].iterations, password);
    if (!config_users_alter(tool, tool->command.words[0], &edit)) return false;
    tool_print(tool, user->credential_infos_count ? "Changed the password of %s, for %s.\n" : "Created user %s, for %s.\n",
               tool->command.words[0], names_join(&edit.keys, " and "));
    tool_put_result(tool, "user", tool->command.words[0], user->credential_infos_count ? "altered" : "created");
    config_users_settle_tokens(tool, tool->command.words[0], false);
    return true;
}

static bool run_user_password(struct tool *tool)
{
    struct user_options *options = tool->user;
    const char *name = tool->command.words[0];
    bool is_new = tool_has(tool, "create");
    for (size_t i = 0; i < options->mechanisms.count; i++)
        if (!scram_is_mechanism(sasl_mechanism_find(slice_str(options->mechanisms.at[i]))))
            return TOOL_MISUSED(tool, "--mechanism takes SCRAM-SHA-256 or SCRAM-SHA-512, not '%s'", options->mechanisms.at[i]);
    if (is_new && !options->mechanisms.count) options->mechanisms.at[options->mechanisms.count++] = DEFAULT_MECHANISM;
    const struct describe_user_scram_credentials_response_results *user = look_up_user(tool, name);
    if (!user) return false;
    if (is_new && user->credential_infos_count && !MUTANT("cli_create_replaces_user"))
        return TOOL_FAIL(tool, "user %s exists already: skiff user set-password changes it", name);
    if (!is_new && !user->credential_infos_count)
        return TOOL_FAIL_AS(tool, KAFKA_RESOURCE_NOT_FOUND, "there is no user %s: skiff user create makes one", name);
    return store_user_password(tool, user);
}

static bool run_user_delete(struct tool *tool)
{
    const struct cli_command *command = &tool->command;
    struct names users = {.arena = tool->arena};
    for (size_t i = 0; i < command->word_count; i++) names_add(&users, command->words[i]);
    names_sort(&users);
    struct config_edit *edits = arena_calloc(tool->arena, users.count, sizeof *edits);
    for (size_t i = 0; i < users.count; i++) {
        const struct describe_user_scram_credentials_response_results *user = look_up_user(tool, users.at[i]);
        if (!user) return false;
        struct names mechanisms = mechanisms_of_user(tool, user);
        if (!mechanisms.count) return TOOL_FAIL_AS(tool, KAFKA_RESOURCE_NOT_FOUND, "there is no user %s; nothing was changed", users.at[i]);
        edits[i] = config_edit_begin(tool);
        for (size_t m = 0; m < mechanisms.count; m++) config_edit_put(&edits[i], mechanisms.at[m], NULL);
    }
    if (!confirm(command, tool->client, "delete the credentials and delegation tokens of %s; ACLs, quotas and open connections stay",
                 names_join(&users, ", ")))
        return false;
    for (size_t i = 0; i < users.count; i++) {
        if (!config_users_alter(tool, users.at[i], &edits[i])) return false;
        tool_print(tool, "Deleted user %s.\n", users.at[i]);
        tool_put_result(tool, "user", users.at[i], "deleted");
        config_users_settle_tokens(tool, users.at[i], true);
    }
    return true;
}

/* ---- list, describe ---- */

static bool run_user_list(struct tool *tool)
{
    const struct describe_user_scram_credentials_response *answer = config_users_read(tool, NULL);
    struct listing listing;
    if (!answer) return false;
    listing_begin(&listing, tool, "user,mechanisms");
    for (int32_t i = 0; i < answer->results_count; i++) {
        struct names mechanisms = mechanisms_of_user(tool, &answer->results[i]);
        listing_text(&listing, answer->results[i].user);
        listing_names(&listing, &mechanisms);
    }
    listing_end(&listing, "There is no SCRAM user.");
    return true;
}

static void print_user_acls(struct tool *tool, const struct acl_list *acls, bool has_authorizer)
{
    tool_print(tool, "\n");
    if (tool->is_json) json_begin_array(&tool->json, "acls");
    access_print_acls(tool, acls, has_authorizer ? "No ACL names it." : "The cluster has no authorizer, so it may do everything.");
    if (tool->is_json) json_end(&tool->json);
}

/* Users of PLAIN, Kerberos, OAuth and mTLS have no credentials here, but ACLs and quotas. */
static bool run_user_describe(struct tool *tool)
{
    const char *name = tool->command.words[0];
    struct acl filter = {ACL_ANY, ACL_ANY, ACL_ANY, ACL_ANY, .principal = arena_printf(tool->arena, "User:%s", name)};
    struct acl_list acls = {.may_lack_authorizer = true};
    const struct describe_user_scram_credentials_response_results *user = look_up_user(tool, name);
    if (!user || !acl_send_describe(tool, &filter, &acls)) return false;
    const struct describe_client_quotas_response *quotas =
        config_quotas_read(tool, &(struct quota_subject){.types = {"user"}, .names = {name}, .count = 1, .is_partial = true});
    struct names mechanisms = mechanisms_of_user(tool, user);
    if (!quotas) return false;
    if (!mechanisms.count && !acls.count && !quotas->entries_count)
        return TOOL_FAIL_AS(tool, KAFKA_RESOURCE_NOT_FOUND, "no credential, ACL or quota names the user %s", name);
    tool_print(tool, "%s: %s\n", name, mechanisms.count ? names_join(&mechanisms, ", ") : "no SCRAM credentials");
    if (tool->is_json) {
        json_begin_object(&tool->json, NULL);
        json_put_text(&tool->json, "user", slice_str(name));
        json_put_texts(&tool->json, "mechanisms", mechanisms.at, mechanisms.count);
    }
    print_user_acls(tool, &acls, !acls.lacks_authorizer);
    tool_print(tool, "\n");
    if (tool->is_json) json_begin_array(&tool->json, "quotas");
    access_print_quotas(tool, quotas, "It has no quota of its own.");
    while (tool->json.depth) json_end(&tool->json);
    return true;
}

#define PASSWORD_USAGE "It asks for the password on a terminal, and otherwise reads it from stdin.\n"

int verb_user(int argc, char **argv)
{
    static const struct tool_verb VERBS[] = {
        {{"user list", "", "--json", "Users of PLAIN, Kerberos, OAuth and mTLS are not stored in the cluster.\n"}, run_user_list},
        {{"user describe", "USER", "alice", NULL}, run_user_describe},
        {{"user create", "NAME", "alice\nbob --password-file bob.txt --mechanism SCRAM-SHA-256", PASSWORD_USAGE}, run_user_password},
        {{"user set-password", "USER", "alice", PASSWORD_USAGE "It changes that of each mechanism that the user has.\n"},
         run_user_password},
        {{"user delete", "USER...", "alice", NULL}, run_user_delete},
    };
    struct user_options to = {0};
    struct tool tool = {.user = &to};
    const struct cli_option options[] = {
        {"--password-file", "FILE", "has the password as its only line", .only_with = "create set-password"},
        {"--mechanism", "SCRAM-SHA-256|SCRAM-SHA-512", "may be repeated (" DEFAULT_MECHANISM " for a new user)", .texts = &to.mechanisms,
         .only_with = "create set-password"},
        {"--iterations", "N", "of the password's hash (4096 for a new user)", .integer = &to.iterations, .min = SCRAM_ITERATIONS_MIN,
         .max = SCRAM_ITERATIONS_MAX, .only_with = "create set-password"},
        CLI_OPTION_YES_FOR("delete"),
        VERB_OPTIONS(tool),
    };
    return TOOL_RUN_VERB(&tool, VERBS, options, argc, argv);
}
