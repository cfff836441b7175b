/* What the commands that produce and consume share: options, client settings, the way to the cluster, signals. Main thread.
 *
 * In this folder a function that returns false or NULL for a failure has printed why. */
#ifndef SKIFF_BROKER_CLI_RECORDS_CONSOLE_H
#define SKIFF_BROKER_CLI_RECORDS_CONSOLE_H

#include "broker/cli/command/bootstrap.h"
#include "broker/cli/records/pairs.h"
#include "broker/cli/records/rdkafka.h"

#define CONSOLE_ERROR_MAX          512
#define CONSOLE_POLL_MS            100 /* the longest wait before a signal is noticed */
#define CONSOLE_TEXT(console, ...) ((const char *)arena_printf(&(console)->arena, __VA_ARGS__).p)

/* Help texts that console_run() acts on. The first two cost a line on stderr; the third is followed by the name of a client setting. */
#define HELP_OLD_NAME  "the old name of "
#define HELP_NO_EFFECT "for old scripts; has no effect"
#define HELP_SETS      "sets "

/* `role` is "producer" or "consumer". */
/* clang-format off */
#define CONSOLE_OPTIONS(console, role) \
    BOOTSTRAP_OPTIONS(&(console)->bootstrap), \
    {"--" role ".config", "FILE", HELP_OLD_NAME "--command-config", .text = &(console)->bootstrap.config_path, \
     .not_with = "--command-config"}, \
    {"--command-property", "KEY=VALUE", "a client setting; may be repeated", .texts = &(console)->client_properties}, \
    {"--json", NULL, "print JSON, one object a line", .flag = &(console)->is_json}
/* clang-format on */

/* Zero before console_run(). */
struct console {
    struct bootstrap bootstrap;
    struct cli_texts client_properties, format_properties;
    bool is_json, prints_metrics;
    const struct cli_command *command;
    struct arena arena;
    struct pairs settings; /* under the names of the Java client */
    struct rdkafka rd;
    void *owner; /* the sender or receiver, for librdkafka's callbacks */
    const char *trusted; /* the truststore as PEM without line ends, or NULL */
    int chain_fd; /* of the file with the certificates of the newest client, if above 0 */
    int handle_count;
    int64_t quiet_until_us;
    bool is_login_refused; /* in java_login_check_scram() */
    bool is_broken; /* a client has had a fatal error */
    bool wants_metrics;
    int output_errno; /* of the first write to stdout that has failed */
};

/* Reads the options and settings, and calls `run`. Returns the exit status. */
int console_run(struct console *console, struct cli_command *command, int argc, char **argv, int (*run)(struct console *console));
/* The part of console_run() that reads the settings, for a command that has parsed its options and set up the arenas. */
NODISCARD bool console_load_settings(struct console *console);
/* Loads the library and finds the brokers. From then on ^C only sets console_signal(). */
NODISCARD bool console_connect(struct console *console, bool is_producer);
/* The next console_open() begins with the brokers that `client` knows. */
void console_use_brokers(struct console *console, const struct client *client);
/* Takes `conf`, and adds the settings. The opaque pointer of callbacks is the console. */
rd_kafka_t *console_open(struct console *console, rd_kafka_type_t type, rd_kafka_conf_t *conf);
/* Tells of trouble that the client may get over, at most every ten seconds. */
void console_warn(struct console *console, const char *text);
/* Flushes stdout. Returns false from its first failure on, and prints nothing. */
bool console_flush(struct console *console);
/* The last flush. A reader that has gone away, or a signal, is no failure. */
NODISCARD bool console_end_output(struct console *console);
/* With --print-metrics: prints librdkafka's statistics. */
void console_print_metrics(struct console *console, rd_kafka_t *handle);
/* The signal that asks the command to end, or 0. */
int console_signal(void);
int64_t console_now_us(void);
int64_t console_wall_ms(void);
uint32_t console_random(void);

#endif
