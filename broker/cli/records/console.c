#include "broker/cli/records/console.h"

#include "broker/cli/command/units.h"
#include "broker/cli/records/java_login.h"
#include "broker/cli/records/java_settings.h"
#include "broker/client/credentials.h"
#include "broker/client/secret_sources.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/prng.h"

#include <errno.h>
#include <signal.h>
#include <time.h>
#include <unistd.h>

#define ARENA_BYTES_MAX     (1u << 30)
#define WARNING_PERIOD_US   10000000
#define STATUS_AFTER_SIGNAL 128
#define BOOTSTRAP_NODES_MAX 100

static volatile sig_atomic_t ending_signal;

int console_signal(void) { return ending_signal; }
static void on_console_signal(int number) { ending_signal = number; }

/* Without SA_RESTART, so that a signal also ends a write to a full pipe. */
static void catch_console_signal(int number)
{
    struct sigaction action = {.sa_handler = on_console_signal}, before;
    bool is_under_nohup = number == SIGHUP && sigaction(number, NULL, &before) == 0 && before.sa_handler == SIG_IGN;
    if (!is_under_nohup) (void)sigaction(number, &action, NULL);
}

int64_t console_now_us(void) { return units_clock_us(CLOCK_MONOTONIC); }
int64_t console_wall_ms(void) { return units_clock_us(CLOCK_REALTIME) / 1000; }

uint32_t console_random(void)
{
    uint64_t seed = (uint64_t)units_clock_us(CLOCK_REALTIME) ^ (uint64_t)getpid() << 32;
    return (uint32_t)prng_splitmix(&seed);
}

static const char *help_behind(const struct cli_option *option, const char *prefix)
{
    return strncmp(option->help, prefix, strlen(prefix)) == 0 ? option->help + strlen(prefix) : NULL;
}

static void act_on_option(struct console *console, const struct cli_option *option, const char *value)
{
    const char *new_name = help_behind(option, HELP_OLD_NAME), *setting = help_behind(option, HELP_SETS);
    if (option->text == &console->bootstrap.broker_list) return; /* bootstrap_connect() tells of that one */
    if (new_name) cli_note(console->command, "%s is outdated: write %s", option->name, new_name);
    if (help_behind(option, HELP_NO_EFFECT)) cli_note(console->command, "%s is outdated and has no effect: leave it out", option->name);
    if (setting) pairs_set(&console->settings, setting, value);
}

static const char *fill_console_settings(struct console *console)
{
    struct providers providers = {&system_reader, pairs_find, .user = &console->settings};
    for (struct pair *pair = console->settings.first; pair; pair = pair->next) {
        struct slice value = slice_str(pair->value);
        const char *wrong = providers_fill(&providers, &console->arena, &value);
        if (wrong) return ARENA_TEXT(&console->arena, "%s: %s", pair->key, wrong);
        pair->value = (const char *)value.p;
    }
    return NULL;
}

/* The address may be among them. */
static void show_settings_to_bootstrap(struct console *console)
{
    struct property_list *list = &console->bootstrap.config;
    size_t capacity = 0;
    for (const struct pair *pair = console->settings.first; pair; pair = pair->next) {
        ARRAY_GROW_IN(&console->arena, list->at, list->count, capacity, 16);
        list->at[list->count++] = (struct property){.key = slice_str(pair->key), .value = slice_str(pair->value)};
    }
}

bool console_load_settings(struct console *console)
{
    const struct cli_command *command = console->command;
    for (size_t i = 0; !command->arguments && i < command->word_count; i++)
        console->client_properties.at[console->client_properties.count++] = command->words[i];
    if (!pairs_load(&console->settings, command, client_config_path(console->bootstrap.config_path), console->client_properties))
        return false;
    console->bootstrap.has_read_config = true; /* it may be a pipe, which can be read only once */
    for (size_t i = 0; i < command->option_count; i++)
        if (command->values[i]) act_on_option(console, &command->options[i], command->values[i]);
    const char *wrong = fill_console_settings(console);
    show_settings_to_bootstrap(console);
    if (!wrong) wrong = credentials_set(pairs_find, &console->settings);
    if (wrong) cli_note(command, "%s; nothing was sent", wrong);
    return !wrong;
}

int console_run(struct console *console, struct cli_command *command, int argc, char **argv, int (*run)(struct console *console))
{
    int status = CLI_OK;
    arena_init(&console->arena, ARENA_BYTES_MAX);
    console->command = command;
    console->settings.arena = &console->arena;
    console->client_properties.at = arena_calloc(&console->arena, (size_t)argc, sizeof(char *));
    for (size_t i = 0; i < command->option_count; i++)
        if (command->options[i].texts) command->options[i].texts->at = arena_calloc(&console->arena, (size_t)argc, sizeof(char *));
    if (cli_parse(command, argc, argv, &status)) status = console_load_settings(console) ? run(console) : CLI_FAILED;
    arena_deinit(&console->arena);
    return status == CLI_OK && ending_signal ? STATUS_AFTER_SIGNAL + ending_signal : status;
}

void console_use_brokers(struct console *console, const struct client *client)
{
    pairs_set(&console->settings, "bootstrap.servers", client_list_addresses(client, &console->arena, BOOTSTRAP_NODES_MAX));
}

bool console_connect(struct console *console, bool is_producer)
{
    struct bootstrap *bootstrap = &console->bootstrap;
    struct pairs *settings = &console->settings;
    const char *missing = rdkafka_load(&console->rd);
    if (missing) {
        cli_note(console->command, "this command needs librdkafka 1.6 or later: install librdkafka1 (Debian, Ubuntu) or librdkafka (%s)",
                 missing);
        return false;
    }
    int64_t wait_ms = pairs_number(settings, "max.block.ms", pairs_number(settings, "default.api.timeout.ms", 0));
    if (wait_ms > 0) bootstrap->start_wait_ms = min_i64(wait_ms, INT32_MAX);
    struct client *client = bootstrap_connect(console->command, bootstrap);
    if (!client) return false;
    bootstrap->addresses = CONSOLE_TEXT(console, "%s", bootstrap->addresses);
    /* librdkafka gets the brokers that serve now. With the user's list it would pause after each dead one that it picks. */
    console_use_brokers(console, client);
    bool can_log_in = java_login_check_scram(console, client);
    if (can_log_in && is_producer) client_announce_change(client);
    client_destroy(client);
    if (!can_log_in) return false;
    pairs_default(settings, "socket.nagle.disable", "true");
    pairs_default(settings, "reconnect.backoff.ms", "50");
    pairs_default(settings, "reconnect.backoff.max.ms",
                  CONSOLE_TEXT(console, "%lld", (long long)max_i64(1000, pairs_number(settings, "reconnect.backoff.ms", 0))));
    if (!pairs_get(settings, "debug", NULL)) pairs_default(settings, "log_level", "0"); /* errors come through the callbacks */
    if (console->prints_metrics) pairs_set(settings, "statistics.interval.ms", "1000");
    catch_console_signal(SIGINT);
    catch_console_signal(SIGTERM);
    catch_console_signal(SIGHUP);
    return true;
}

void console_warn(struct console *console, const char *text)
{
    if (console_now_us() < console->quiet_until_us) return;
    console->quiet_until_us = console_now_us() + WARNING_PERIOD_US;
    cli_note(console->command, "%s; retrying. To find the cause: skiff doctor --bootstrap-server %s", text, console->bootstrap.addresses);
}

bool console_flush(struct console *console)
{
    if (!console->output_errno && (ferror(stdout) || fflush(stdout) != 0)) console->output_errno = errno ? errno : EIO;
    return !console->output_errno;
}

bool console_end_output(struct console *console)
{
    return console_flush(console) || console->output_errno == EPIPE || ending_signal ||
           !cli_failed(console->command, "cannot write the output: %s", strerror(console->output_errno));
}

static void on_console_error(rd_kafka_t *handle, int err, const char *reason, void *user)
{
    struct console *console = user;
    console->is_broken |= err == RD_KAFKA_RESP_ERR__FATAL;
    /* The record that has failed tells of this one. */
    if (console->rd.fatal_error(handle, (char[CONSOLE_ERROR_MAX]){0}, CONSOLE_ERROR_MAX) == RD_KAFKA_RESP_ERR__GAPLESS_GUARANTEE) return;
    if (err == RD_KAFKA_RESP_ERR__FATAL)
        cli_note(console->command, "the client cannot continue: %s", reason);
    else
        console_warn(console, reason);
}

static int on_console_statistics(rd_kafka_t *, char *json, size_t size, void *user)
{
    struct console *console = user;
    if (console->wants_metrics) (void)printf("%.*s\n", (int)size, json);
    console->wants_metrics = false;
    return 0;
}

void console_print_metrics(struct console *console, rd_kafka_t *handle)
{
    (void)console->rd.poll(handle, 0); /* drops older statistics */
    console->wants_metrics = console->prints_metrics;
    while (console->wants_metrics && !ending_signal) (void)console->rd.poll(handle, CONSOLE_POLL_MS);
}

rd_kafka_t *console_open(struct console *console, rd_kafka_type_t type, rd_kafka_conf_t *conf)
{
    const struct rdkafka *rd = &console->rd;
    char why[CONSOLE_ERROR_MAX] = "";
    rd->conf_set_opaque(conf, console);
    rd->conf_set_error_cb(conf, on_console_error);
    rd->conf_set_stats_cb(conf, on_console_statistics);
    rd_kafka_t *handle = java_settings_apply(console, conf) ? rd->new (type, conf, why, sizeof why) : NULL;
    console->handle_count++;
    if (handle) {
        java_login_give_token(handle, NULL, console);
        return handle;
    }
    if (*why) cli_note(console->command, "the client does not start with these settings: %s", why);
    rd->conf_destroy(conf);
    return NULL;
}
