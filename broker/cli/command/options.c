#include "broker/cli/command/options.h"

#include "broker/cli/command/catalog.h"
#include "broker/cli/command/units.h"
#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/os/terminal.h"
#include "common/str.h"
#include "common/version.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define HELP_COLUMN 36
#define SERVER_HELP_COLUMN 26
#define SLIP_MAX    2 /* letters by which a name may be off for "did you mean" */
#define EN_DASH     "\u2013"
#define EM_DASH     "\u2014"

static bool has_kafka_dialect(const struct cli_command *command)
{
    return command->dialect == CLI_KAFKA || command->dialect == CLI_KAFKA_ARGPARSE;
}

static bool is_strict_verb(const struct cli_command *command) { return command->dialect == CLI_SKIFF && command->arguments; }

/* "drain" of "node drain"; NULL for a command without a verb in its name. */
static const char *verb_in_name(const struct cli_command *command)
{
    const char *blank = strchr(command->name, ' ');
    return blank ? blank + 1 : NULL;
}

static bool has_listed_word(const char *words, const char *wanted)
{
    for (struct slice rest = slice_str(words), word; str_split(&rest, ' ', &word);)
        if (slice_equal_str(word, wanted)) return true;
    return false;
}

/* Several verbs may share a table of options. One that is for other verbs does not exist for this one. */
static bool is_option_of_verb(const struct cli_command *command, const struct cli_option *option)
{
    const char *verb = verb_in_name(command);
    if (!verb) return true;
    if (has_listed_word(option->not_with, verb)) return false;
    return !option->only_with || strstr(option->only_with, "--") || has_listed_word(option->only_with, verb);
}

/* ---- messages and help ---- */

static void print_invocation(FILE *out, const struct cli_command *command)
{
    (void)fprintf(out, "%s%s", command->kafka_name ? "" : "skiff ", command->kafka_name ? command->kafka_name : command->name);
}

static void begin_cli_message(const struct cli_command *command)
{
    (void)fflush(stdout); /* keeps the order where both streams go to one file */
    (void)fprintf(stderr, "skiff %s: ", command->name);
}

int cli_misused(const struct cli_command *command, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    begin_cli_message(command);
    terminal_vprintf(stderr, format, arguments);
    (void)fputs(command->dialect == CLI_SERVER ? "; " : "; see ", stderr);
    print_invocation(stderr, command);
    (void)fputs(command->dialect == CLI_SERVER ? " --help lists the options\n" : " --help\n", stderr);
    va_end(arguments);
    return command->dialect == CLI_SKIFF ? CLI_MISUSED : CLI_FAILED;
}

int cli_failed(const struct cli_command *command, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    begin_cli_message(command);
    terminal_vprintf(stderr, format, arguments);
    (void)fputc('\n', stderr);
    va_end(arguments);
    return CLI_FAILED;
}

static enum kafka_error first_error;

void cli_set_error(enum kafka_error error)
{
    if (!first_error) first_error = error;
}

enum kafka_error cli_error(void) { return first_error; }

int cli_refused(const struct cli_command *command, struct refusal refusal)
{
    cli_set_error(refusal.error);
    return cli_failed(command, "%.*s", SLICE_ARG(refusal.message));
}

static void print_command_usage(FILE *out, const struct cli_command *command)
{
    const struct catalog_entry *entry = command->arguments ? catalog_find(command->name) : NULL;
    if (entry)
        (void)fprintf(out, "usage: skiff %s %s%s[OPTION]...\n\n%c%s.\n", command->name, command->arguments, *command->arguments ? " " : "",
                      toupper((unsigned char)*entry->summary), entry->summary + 1);
    (void)fprintf(out, "%s\n", command->usage ? command->usage : "");
}

static void print_command_help(FILE *out, const struct cli_command *command)
{
    print_command_usage(out, command);
    for (size_t i = 0; i < command->option_count; i++) {
        const struct cli_option *option = &command->options[i];
        if (!is_option_of_verb(command, option)) continue;
        int width = option->letter ? fprintf(out, "  -%c, ", option->letter) : fprintf(out, "  ");
        width += fprintf(out, "%s %s", option->name, option->argument ? option->argument : "");
        (void)fprintf(out, "%*s%s\n", max_i32((command->dialect == CLI_SERVER ? SERVER_HELP_COLUMN : HELP_COLUMN) - width, 2), "",
                      option->help);
    }
    if (command->example) (void)fputs("\nexample:\n", out);
    for (struct slice rest = slice_str(command->example), line; str_split(&rest, '\n', &line) && line.n;) {
        (void)fputs("  ", out);
        print_invocation(out, command);
        (void)fprintf(out, " %.*s\n", SLICE_ARG(line));
    }
    if (command->epilogue) (void)fprintf(out, "\n%s", command->epilogue);
}

static void list_command_options(const struct cli_command *command)
{
    for (struct slice rest = slice_str(command->verbs), verb; str_split(&rest, ' ', &verb);) (void)printf("%.*s\t\n", SLICE_ARG(verb));
    for (size_t i = 0; i < command->option_count; i++)
        if (command->options[i].letter && command->options[i].argument && is_option_of_verb(command, &command->options[i]))
            (void)printf("-%c\t%s\n", command->options[i].letter, command->options[i].argument);
    if (command->arguments) (void)printf(CLI_LISTED_ARGUMENTS "\t%s\n", command->arguments);
    for (size_t i = 0; i < command->option_count; i++)
        if (is_option_of_verb(command, &command->options[i]))
            (void)printf("%s\t%s\n", command->options[i].name, command->options[i].argument ? command->options[i].argument : "");
    (void)printf("--help\t\n");
}

/* ---- what was given ---- */

static const char *given_value(const struct cli_command *command, struct slice name)
{
    for (size_t i = 0; i < command->option_count; i++)
        if (slice_equal_str(name, command->options[i].name) && is_option_of_verb(command, &command->options[i])) return command->values[i];
    const char *verb = verb_in_name(command);
    if (!verb && command->word_count) verb = command->words[0];
    return verb && slice_equal_str(name, verb) ? "" : NULL;
}

const char *cli_value(const struct cli_command *command, const char *name) { return given_value(command, slice_str(name)); }
bool cli_has(const struct cli_command *command, const char *name) { return cli_value(command, name) != NULL; }

size_t cli_count(const struct cli_command *command, const char *names)
{
    size_t count = 0;
    for (struct slice rest = slice_str(names), name; str_split(&rest, ' ', &name);) count += given_value(command, name) != NULL;
    return count;
}

const char *cli_kafka_name(const char *program)
{
    const char *slash = strrchr(program, '/'), *name = slash ? slash + 1 : program;
    return strncmp(name, "kafka-", strlen("kafka-")) == 0 ? name : NULL;
}

/* ---- parsing ---- */

/* Under Kafka's names a number has no unit, as there. */
static bool parse_option_number(const struct cli_command *command, const struct cli_option *option, const char *value, int64_t *number)
{
    static const struct {
        const char *argument;
        int64_t ms;
    } TIME_ARGUMENTS[] = {{"MS", 1}, {"SECONDS", 1000}, {"MINUTES", 60000}};
    if (str_parse_i64(slice_str(value), number)) return true;
    if (command->kafka_name) return false;
    for (size_t i = 0; i < ARRAY_COUNT(TIME_ARGUMENTS); i++) {
        if (strcmp(option->argument, TIME_ARGUMENTS[i].argument) != 0) continue;
        if (!units_parse_duration(slice_str(value), number) || *number % TIME_ARGUMENTS[i].ms) return false;
        *number /= TIME_ARGUMENTS[i].ms;
        return true;
    }
    return strcmp(option->argument, "BYTES") == 0 && units_parse_bytes(slice_str(value), number);
}

bool cli_parse_time(const struct cli_command *command, const char *text, int64_t *ms)
{
    int64_t now_ms = units_clock_us(CLOCK_REALTIME) / 1000;
    if (!units_parse_time(slice_str(text), now_ms, ms)) return false;
    LOCAL_ARENA(arena, SIZE_MAX);
    const char *note = units_future_note(&arena, *ms, now_ms);
    if (note) cli_note(command, "%s", note);
    return true;
}

static int store_option_value(const struct cli_command *command, const struct cli_option *option, const char *value)
{
    int64_t *number = option->number;
    if (option->text) *option->text = value;
    if (option->texts) option->texts->at[option->texts->count++] = value;
    if (number && (!parse_option_number(command, option, value, number) || *number < 1 || *number > INT32_MAX))
        return cli_misused(command, "%s takes a number from 1 to %d, not '%s'", option->name, INT32_MAX, value);
    if (option->integer && !parse_option_number(command, option, value, option->integer))
        return cli_misused(command, "%s takes a whole number, not '%s'", option->name, value);
    if (option->integer && (option->min || option->max) && (*option->integer < option->min || *option->integer > option->max))
        return cli_misused(command, "%s takes a number from %lld to %lld, not '%s'", option->name, (long long)option->min,
                           (long long)option->max, value);
    if (option->bytes && (!units_parse_bytes(slice_str(value), option->bytes) || *option->bytes == 0))
        return cli_misused(command, "%s takes a positive number of bytes such as 500000, 64KB, 50MB or 1GB, not '%s'", option->name, value);
    if (option->duration_ms && !units_parse_duration(slice_str(value), option->duration_ms))
        return cli_misused(command, "%s takes " UNITS_DURATION_HINT ", not '%s'", option->name, value);
    if (option->time_ms && !cli_parse_time(command, value, option->time_ms))
        return cli_misused(command, "%s takes " UNITS_TIME_HINT ", not '%s'", option->name, value);
    return CLI_OK;
}

static bool looks_like_option(const struct cli_command *command, const char *argument)
{
    if (command->dialect == CLI_SERVER) return argument[0] == '-';
    if (argument[0] != '-' || !isalpha((unsigned char)argument[1])) return argument[0] == '-' && argument[1] == '-';
    return has_kafka_dialect(command) || !argument[2] || argument[2] == '=';
}

/* "topic" of "--topic=a". */
static struct slice bare_option_name(const char *argument)
{
    argument += argument[1] == '-' ? 2 : 1;
    return slice_make(argument, strcspn(argument, "="));
}

/* Returns NULL, and sets *status, if the argument names no option or several. */
static const struct cli_option *match_option(const struct cli_command *command, const char *argument, int *status)
{
    struct slice name = bare_option_name(argument), typed = slice_make(argument, strcspn(argument, "="));
    const struct cli_option *longer = NULL, *rival = NULL, *nearest = NULL;
    unsigned least = SLIP_MAX + 1;
    for (size_t i = 0; i < command->option_count; i++) {
        const struct cli_option *option = &command->options[i];
        if (command->dialect == CLI_SERVER && strcmp(argument, option->name) != 0) continue;
        struct slice full = bare_option_name(option->name);
        if (!is_option_of_verb(command, option)) continue;
        if (slice_equal(name, full) || (name.n == 1 && name.p[0] == (uint8_t)option->letter)) return option;
        bool is_prefix = name.n && name.n < full.n && memcmp(name.p, full.p, name.n) == 0;
        /* Kafka's tools have no --profile, so it must not make their abbreviations ambiguous. */
        if (has_kafka_dialect(command) && is_prefix && !slice_equal_str(full, "profile")) rival = longer, longer = option;
        unsigned distance = is_prefix && name.n > SLIP_MAX ? 1 : str_distance(name, full);
        if (distance < least) least = distance, nearest = option;
    }
    if (longer && !rival) return longer;
    if (longer)
        *status = cli_misused(command, "%.*s could be %s or %s", SLICE_ARG(typed), rival->name, longer->name);
    else if (nearest)
        *status = cli_misused(command, "there is no option %.*s (did you mean %s?)", SLICE_ARG(typed), nearest->name);
    else
        *status = cli_misused(command, "there is no option %.*s", SLICE_ARG(typed));
    return NULL;
}

/* The shell cuts "a:9092, b:9093" in two. The kernel lays arguments end to end, so putting the blank back joins them. */
static void rejoin_address_list(int argc, char **argv, int *at)
{
    for (; *at + 1 < argc && *argv[*at] && *argv[*at + 1] != '-' && strchr(argv[*at + 1], ':'); ++*at) {
        char *end = argv[*at] + strlen(argv[*at]);
        if (end[-1] != ',' || end + 1 != argv[*at + 1]) return;
        *end = ' ';
    }
}

/* A later option may replace the cluster that a shell alias names. */
static bool may_repeat_option(const struct cli_command *command, const struct cli_option *option)
{
    if (option->texts) return true;
    if (is_strict_verb(command)) return has_listed_word("--bootstrap-server --command-config --profile", option->name);
    return command->dialect != CLI_KAFKA;
}

/* Reads the option at argv[*at], and leaves *at on the last argument that belongs to it. */
static int read_command_option(struct cli_command *command, int argc, char **argv, int *at)
{
    int status = CLI_OK;
    const char *equals = strchr(argv[*at], '='), *value = equals ? equals + 1 : NULL, *next = *at + 1 < argc ? argv[*at + 1] : NULL;
    const struct cli_option *option = match_option(command, argv[*at], &status);
    if (!option) return status;
    const char **kept = &command->values[option - command->options];
    if (!option->argument) {
        *kept = "";
        if (option->flag) *option->flag = true;
        if (option->texts) option->texts->at[option->texts->count++] = NULL;
        return value ? cli_misused(command, "%s takes no value", option->name) : CLI_OK;
    }
    if (command->dialect == CLI_SERVER) {
        if (!next) return cli_misused(command, "a value is missing after %s", option->name);
        value = argv[++*at];
    }
    bool is_optional = option->argument[0] == '[';
    if (!value && next && strncmp(next, "--", 2) != 0 && !(is_optional && looks_like_option(command, next))) value = argv[++*at];
    if (!value && !is_optional) return cli_misused(command, "%s needs a value: %s", option->name, option->argument);
    if (*kept && !may_repeat_option(command, option)) return cli_misused(command, "%s is given twice", option->name);
    if (strcmp(option->argument, "HOST:PORT,...") == 0) rejoin_address_list(argc, argv, at);
    *kept = value ? value : "";
    return value ? store_option_value(command, option, value) : CLI_OK;
}

static bool begins_with_long_dash(const char *word)
{
    return str_begins_with(slice_str(word), EN_DASH) || str_begins_with(slice_str(word), EM_DASH);
}

/* Taken as a word, "-p3" would become a topic, and "-bstaging:9092" a record in another cluster. */
static int check_word_is_no_option(const struct cli_command *command, const char *word)
{
    if (word[0] == '-' && isalpha((unsigned char)word[1]))
        return cli_misused(command, "'%s' is no option: put a blank before an option's value, or -- before such an argument", word);
    if (begins_with_long_dash(word) && isalpha((unsigned char)word[strlen(EN_DASH)]))
        return cli_misused(command, "'%s' begins with a long dash, as web pages print it: type hyphens, or put -- before it", word);
    return CLI_OK;
}

/* Kafka's tools with jopt-simple ignore stray words, and health checks in exec form pass them `|| exit 1`. A command that changes something
 * refuses them, because they may be the rest of a name or of a value. */
static bool ignores_stray_words(const struct cli_command *command)
{
    if (!command->kafka_name || command->dialect != CLI_KAFKA || command->verbs) return false;
    return cli_count(command, "--list --describe") > 0 || has_listed_word("broker-api-versions get-offsets", command->name);
}

static int check_command_words(struct cli_command *command)
{
    size_t allowed = command->verbs ? 1 : 0;
    for (size_t i = 0; i < command->word_count; i++)
        if (begins_with_long_dash(command->words[i]))
            return cli_misused(command, "'%s' begins with a long dash, as web pages print it: type two hyphens", command->words[i]);
    if (command->verbs && cli_count(command, command->verbs) == 0)
        return cli_misused(command, "say what to do, one of: %s", command->verbs);
    if (command->word_count && ignores_stray_words(command)) {
        cli_note(command, "words that belong to no option are ignored, from '%s' on", command->words[0]);
        command->word_count = 0;
    }
    if (command->takes_words || command->arguments || command->word_count <= allowed) return CLI_OK;
    for (size_t i = 0; i < command->option_count; i++)
        if (strcmp(command->options[i].name + strlen("--"), command->words[allowed]) == 0)
            return cli_misused(command, "'%s' belongs to no option (did you mean %s?)", command->words[allowed], command->options[i].name);
    return cli_misused(command, "'%s' belongs to no option (a value with blanks needs quotes)", command->words[allowed]);
}

static int check_argument_count(const struct cli_command *command)
{
    size_t most = 0;
    for (struct slice rest = slice_str(command->arguments), name; str_split(&rest, ' ', &name) && name.n; most++)
        if (most >= command->word_count && name.p[0] != '[')
            return cli_misused(command, "%.*s is missing", (int)strcspn((const char *)name.p, ". "), (const char *)name.p);
    if (command->word_count <= most || str_ends_with(command->arguments, "...")) return CLI_OK;
    return cli_misused(command, "'%s' is one argument too many: it takes %s", command->words[most], most ? command->arguments : "none");
}

static int check_option_company(const struct cli_command *command, const struct cli_option *option)
{
    if (option->only_with && cli_count(command, option->only_with) == 0)
        return cli_misused(command, "%s needs %s%s", option->name, strchr(option->only_with, ' ') ? "one of " : "", option->only_with);
    for (struct slice rest = slice_str(option->not_with), name; str_split(&rest, ' ', &name);)
        if (given_value(command, name)) return cli_misused(command, "%s cannot be used with %.*s", option->name, SLICE_ARG(name));
    return CLI_OK;
}

/* Returns true if the argument asks about the command itself, and has been answered. */
static bool answer_about_command(const struct cli_command *command, const char *argument, int *status)
{
    struct slice name = looks_like_option(command, argument) ? bare_option_name(argument) : SLICE_NULL;
    bool is_help = command->dialect == CLI_SERVER ? strcmp(argument, "--help") == 0 : slice_equal_str(name, "help");
    if (is_help || strcmp(argument, "-h") == 0) {
        print_command_help(stdout, command);
        if (command->kafka_name && command->dialect == CLI_KAFKA) *status = CLI_FAILED;
    } else if (slice_equal_str(name, "version") && has_kafka_dialect(command)) {
        (void)printf("skiff %s\n", SKIFF_VERSION);
    } else if (strcmp(argument, CLI_LIST_OPTIONS) == 0) {
        list_command_options(command);
    } else {
        return false;
    }
    return true;
}

/* ---- profiles ---- */

/* The console tools take client settings as options, and the old ones also as words. */
static bool has_address_setting(const char *const *texts, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct slice text = str_trim(slice_str(texts[i]));
        if (str_begins_with(text, "bootstrap.servers") || str_begins_with(text, "metadata.broker.list")) return true;
    }
    return false;
}

/* The current profile is only for a command that names no cluster: its login must never go to another address. */
static bool is_cluster_unnamed(const struct cli_command *command)
{
    const char *file = getenv("SKIFF_COMMAND_CONFIG");
    bool takes_address = false;
    if (!command->arguments && has_address_setting(command->words, command->word_count)) return false;
    for (size_t i = 0; i < command->option_count; i++) {
        const struct cli_option *option = &command->options[i];
        bool is_address = has_listed_word("--bootstrap-server --bootstrap-controller --zookeeper --broker-list", option->name) &&
                          strcmp(option->argument, "HOST:PORT,...") == 0;
        takes_address |= is_address;
        if (option->texts && option->argument && strcmp(option->argument, "KEY=VALUE") == 0 &&
            has_address_setting(option->texts->at, option->texts->count))
            return false;
        if (command->values[i] && (is_address || has_listed_word(option->not_with, "--command-config"))) return false;
    }
    return takes_address && !command->kafka_name && !cli_has(command, "--command-config") && !(file && *file);
}

static int take_profile(struct cli_command *command, const struct cli_option *option)
{
    static char path[PATH_BYTES_MAX]; /* outlives the command's copy of its options */
    const char *given = cli_value(command, option->name);
    if (given)
        (void)snprintf(command->profile, sizeof command->profile, "%s", given);
    else if (is_cluster_unnamed(command))
        profile_current(command->profile);
    if (!given && !*command->profile) return CLI_OK;
    if (!profile_is_name(command->profile)) return cli_misused(command, "'%s' is no profile: " PROFILE_NAME_RULE, command->profile);
    if (!profile_path(command->profile, PROFILE_SUFFIX, path) || access(path, F_OK) != 0)
        return cli_failed(command, "there is no profile %s: skiff profile list shows them", command->profile);
    *option->text = path;
    return CLI_OK;
}

bool cli_parse(struct cli_command *command, int argc, char **argv, int *status)
{
    ASSERT(command->option_count <= CLI_OPTIONS_MAX);
    command->kafka_name = cli_kafka_name(argv[0]);
    *status = argc < 2 && has_kafka_dialect(command) && !verb_in_name(command) ? CLI_FAILED : CLI_OK;
    if (*status != CLI_OK) print_command_help(stderr, command);
    bool takes_options = true;
    for (int at = 1; at < argc && *status == CLI_OK; at++) {
        if (takes_options && answer_about_command(command, argv[at], status)) return false;
        if (takes_options && command->dialect == CLI_SKIFF && strcmp(argv[at], "--") == 0)
            takes_options = false;
        else if (takes_options && looks_like_option(command, argv[at]))
            *status = read_command_option(command, argc, argv, &at);
        else if (takes_options && is_strict_verb(command) && check_word_is_no_option(command, argv[at]) != CLI_OK)
            *status = CLI_MISUSED;
        else if (command->word_count < CLI_WORDS_MAX)
            command->words[command->word_count++] = argv[at];
        else
            *status = cli_misused(command, "too many arguments, from '%s' on", argv[at]);
    }
    if (*status == CLI_OK && has_kafka_dialect(command)) *status = check_command_words(command);
    if (*status == CLI_OK && command->arguments) *status = check_argument_count(command);
    for (size_t i = 0; i < command->option_count && *status == CLI_OK; i++)
        if (command->values[i]) *status = check_option_company(command, &command->options[i]);
    for (size_t i = 0; i < command->option_count && *status == CLI_OK; i++)
        if (strcmp(command->options[i].name, "--profile") == 0) *status = take_profile(command, &command->options[i]);
    return *status == CLI_OK;
}

struct cli_command cli_command_of_verb(const struct cli_verb *verbs, size_t count, const char *name, const struct cli_option *options,
                                       size_t option_count)
{
    const struct cli_verb *verb = verbs;
    while (strcmp(verb->name, name) != 0) {
        verb++;
        ASSERT(verb < verbs + count);
    }
    return (struct cli_command){verb->name, verb->usage, options, option_count, .example = verb->example, .arguments = verb->arguments};
}

bool cli_parse_node_id(const struct cli_command *command, const char *word, int32_t *id)
{
    int64_t number = 0;
    if (str_parse_i64(slice_str(word), &number) && number >= 0 && checked_narrow_i32(number, id)) return true;
    (void)cli_misused(command, "'%s' is not a node id: give the number that node.id has", word);
    return false;
}
