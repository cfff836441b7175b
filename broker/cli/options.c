#include "broker/cli/options.h"

#include "common/checked.h"
#include "common/str.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>

#define HELP_COLUMN 36

int cli_misused(const struct cli_command *command, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)fprintf(stderr, "skiff %s: ", command->name);
    (void)vfprintf(stderr, format, arguments);
    (void)fprintf(stderr, "; see skiff %s --help\n", command->name);
    va_end(arguments);
    return CLI_MISUSED;
}

int cli_failed(const struct cli_command *command, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)fprintf(stderr, "skiff %s: ", command->name);
    (void)vfprintf(stderr, format, arguments);
    (void)fputc('\n', stderr);
    va_end(arguments);
    return CLI_FAILED;
}

static void print_command_help(const struct cli_command *command)
{
    (void)printf("%s\n", command->usage);
    for (size_t i = 0; i < command->option_count; i++) {
        const struct cli_option *option = &command->options[i];
        int width = printf("  %s %s", option->name, option->argument ? option->argument : "");
        (void)printf("%*s%s\n", max_i32(HELP_COLUMN - width, 1), "", option->help);
    }
}

static bool parse_byte_count(struct slice text, int64_t *bytes)
{
    static const char UNITS[] = "KMG";
    const char *unit = text.n ? strchr(UNITS, toupper(text.p[text.n - 1])) : NULL;
    int64_t factor = unit ? INT64_C(1024) << (10 * (unit - UNITS)) : 1;
    if (unit) text.n--;
    return str_parse_i64(text, bytes) && *bytes > 0 && checked_mul_i64(*bytes, factor, bytes);
}

static int store_option_value(const struct cli_command *command, const struct cli_option *option, const char *value)
{
    int64_t *number = option->number;
    if (option->text) *option->text = value;
    if (option->texts) option->texts->at[option->texts->count++] = value;
    if (number && (!str_parse_i64(slice_str(value), number) || *number < 1 || *number > INT32_MAX))
        return cli_misused(command, "%s takes a number from 1 to %d, not '%s'", option->name, INT32_MAX, value);
    if (option->bytes && !parse_byte_count(slice_str(value), option->bytes))
        return cli_misused(command, "%s takes a positive number of bytes such as 500000, 64K, 50M or 1G, not '%s'", option->name, value);
    return CLI_OK;
}

/* Reads the option at argv[*at], and leaves *at on the last argument that belongs to it. */
static int read_command_option(const struct cli_command *command, int argc, char **argv, int *at)
{
    struct slice name = slice_make(argv[*at], strcspn(argv[*at], "="));
    const char *value = argv[*at][name.n] == '=' ? &argv[*at][name.n + 1] : NULL;
    const struct cli_option *option = NULL;
    for (size_t i = 0; i < command->option_count; i++)
        if (slice_equal_str(name, command->options[i].name)) option = &command->options[i];
    if (!option) return cli_misused(command, "there is no option %.*s", SLICE_ARG(name));
    if (option->flag) {
        *option->flag = true;
        return value ? cli_misused(command, "%s takes no value", option->name) : CLI_OK;
    }
    if (!value && *at + 1 < argc && strncmp(argv[*at + 1], "--", 2) != 0) value = argv[++*at];
    if (!value) return cli_misused(command, "%s needs a value: %s", option->name, option->argument);
    return store_option_value(command, option, value);
}

bool cli_parse(struct cli_command *command, int argc, char **argv, int *status)
{
    *status = CLI_OK;
    for (int at = 1; at < argc && *status == CLI_OK; at++) {
        if (strcmp(argv[at], "--help") == 0 || strcmp(argv[at], "-h") == 0) {
            print_command_help(command);
            return false;
        }
        if (strncmp(argv[at], "--", 2) == 0)
            *status = read_command_option(command, argc, argv, &at);
        else if (command->word_count < CLI_WORDS_MAX)
            command->words[command->word_count++] = argv[at];
        else
            *status = cli_misused(command, "too many arguments, from '%s' on", argv[at]);
    }
    return *status == CLI_OK;
}

bool cli_parse_node_id(const struct cli_command *command, const char *word, int32_t *id)
{
    int64_t number = 0;
    if (str_parse_i64(slice_str(word), &number) && number >= 0 && checked_narrow_i32(number, id)) return true;
    (void)cli_misused(command, "'%s' is no node id: give the number that node.id has", word);
    return false;
}
