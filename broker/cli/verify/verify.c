/* `skiff verify`: its options. */
#include "broker/cli/command/cli.h"
#include "broker/cli/command/units.h"
#include "broker/cli/verify/run.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/str.h"

#include <stdlib.h>

#define DURATION_MS_MAX   (365 * 86400000LL)
#define CLOCK_SKEW_MS     60000 /* how far a broker's clock may be ahead of ours */
#define PREFIX_MAX        200
#define PREFIX_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

static bool parse_time_option(const struct cli_command *command, const char *option, int64_t *ms)
{
    const char *text = cli_value(command, option);
    if (!text || (units_parse_duration(slice_str(text), ms) && *ms >= 1000 && *ms <= DURATION_MS_MAX)) return true;
    (void)cli_misused(command, "%s takes a time from 1s to 365d, such as 30s, 10m or 2h, not '%s'", option, text);
    return false;
}

static int check_verify_options(const struct cli_command *command, struct verify_options *options)
{
    const char *acks = cli_value(command, "--acks");
    struct slice host;
    uint16_t port = 0;
    if (command->word_count)
        return cli_misused(command, "'%s' belongs to no option: an address goes after --bootstrap-server", command->words[0]);
    if (!parse_time_option(command, "--duration", &options->duration_ms) || !parse_time_option(command, "--timeout", &options->timeout_ms))
        return CLI_MISUSED;
    if (acks && !str_list_has(SLICE_LITERAL("all,-1,1"), slice_str(acks)))
        return cli_misused(command, "--acks takes all or 1, not '%s'", acks);
    options->is_acks_one = acks && strcmp(acks, "1") == 0;
    if (options->metrics && !str_parse_host_port(slice_str(options->metrics), &host, &port))
        return cli_misused(command, "--metrics takes HOST:PORT, not '%s'", options->metrics);
    size_t length = strspn(options->prefix, PREFIX_CHARACTERS);
    if (length == 0 || length > PREFIX_MAX || options->prefix[length])
        return cli_misused(command, "--prefix takes 1 to %d letters, digits, '.', '_' and '-'", PREFIX_MAX);
    if (strstr(pairs_get(&options->topic_config, "cleanup.policy", ""), "compact"))
        return cli_misused(command, "compacted topics cannot be checked: leave out cleanup.policy");
    return CLI_OK;
}

/* Retention is always set on the topics, so that the judge knows it. Returns the judge's `kept_ms`. */
static int64_t choose_retention(struct pairs *config)
{
    pairs_default(config, "cleanup.policy", "delete");
    pairs_default(config, "retention.ms", "3600000");
    pairs_default(config, "retention.bytes", "-1");
    pairs_default(config, "segment.ms", "600000");
    if (pairs_number(config, "retention.bytes", 0) >= 0) return 0;
    int64_t retention_ms = pairs_number(config, "retention.ms", 0);
    return retention_ms < 0 ? INT64_MAX : max_i64(0, retention_ms - CLOCK_SKEW_MS);
}

static int start_verifier(struct verifier *v, struct cli_texts topic_config)
{
    struct console *console = &v->console;
    console->settings.arena = &console->arena;
    v->options.topic_config.arena = &console->arena;
    if (v->options.is_chaos) (void)unsetenv("SKIFF_COMMAND_CONFIG"); /* it is for another cluster */
    if (!pairs_load(&v->options.topic_config, console->command, NULL, topic_config) ||
        check_verify_options(console->command, &v->options) != CLI_OK || !console_load_settings(console))
        return CLI_MISUSED;
    console->bootstrap.start_wait_ms = min_i64(v->options.timeout_ms, VERIFY_REQUEST_MS);
    v->rd = &console->rd;
    v->id = console_random();
    v->name = CONSOLE_TEXT(console, "%s-%08x", v->options.prefix, v->id);
    v->topics[JUDGE_INPUT] = CONSOLE_TEXT(console, "%s-in", v->name);
    v->topics[JUDGE_OUTPUT] = CONSOLE_TEXT(console, "%s-out", v->name);
    v->group = CONSOLE_TEXT(console, "%s-group", v->name);
    v->pipeline = CONSOLE_TEXT(console, "%s-pipeline", v->name);
    v->began_ms = verifier_now_ms();
    judge_init(&v->judge, (int32_t)v->options.partitions, choose_retention(&v->options.topic_config));
    int status = verify_run(v);
    if (v->conf) v->rd->conf_destroy(v->conf);
    judge_deinit(&v->judge);
    return status;
}

int command_verify(int argc, char **argv)
{
    struct verifier v = {.mutex = PTHREAD_MUTEX_INITIALIZER};
    (void)uv_cond_init(&v.phase_changed);
    struct console *console = &v.console;
    struct verify_options *to = &v.options;
    struct cli_texts topic_config = {0};
    int status = CLI_OK;
    *to = (struct verify_options){
        .duration_ms = INT64_MAX, .timeout_ms = 120000, .rate = 200, .record_size = 100, .partitions = 3, .prefix = "skiff-verify"};
    to->seed = console_random();
    const struct cli_option options[] = {
        CLI_OPTION_BOOTSTRAP(&console->bootstrap.servers),
        CLI_OPTION_CLIENT_CONFIG(&console->bootstrap.config_path),
        {"--duration", "TIME", .help = "how long to run, such as 30s or 2h (until Ctrl-C)"},
        {"--rate", "N", "records a second, at most (200)", .integer = &to->rate, .min = 1, .max = 100000},
        {"--record-size", "BYTES", "of each value (100)", .integer = &to->record_size, .min = 1, .max = 900000},
        {"--partitions", "N", "of each topic (3)", .integer = &to->partitions, .min = 1, .max = VERIFY_PARTITIONS_MAX},
        {"--replication-factor", "N", "of each topic (3, or all brokers if fewer)", .integer = &to->replication_factor, .min = 1,
         .max = 100},
        {"--topic-config", "KEY=VALUE", "a setting of the topics; may be repeated", .texts = &topic_config},
        {"--acks", "all|1", .help = "of the producers (all); 1 turns idempotence off"},
        {"--prefix", "NAME", "of the topics, groups and transactional id (skiff-verify)", .text = &to->prefix},
        {"--keep-topics", NULL, "keep the topics even if nothing was found", .flag = &to->keeps_topics},
        {"--timeout", "TIME", .help = "how long to wait for progress at the start and the end (2m)"},
        {"--metrics", "HOST:PORT", "serve /metrics for Prometheus", .text = &to->metrics},
        {"--move-to", "HOST:PORT,...", "for a link: SIGUSR1 stops the clients, the next starts them at the other cluster",
         .text = &to->move_to, .not_with = "--chaos"},
        {"--chaos", NULL, "check three local nodes under kills, pauses, full disks and restarts", .flag = &to->is_chaos,
         .not_with = "--bootstrap-server --command-config --profile"},
        {"--seed", "N", "of the faults (random)", .integer = &to->seed, .only_with = "--chaos"},
        CLI_OPTION_JSON(&console->is_json),
    };
    struct cli_command command = {
        .name = "verify",
        .usage =
            "usage: skiff verify [OPTION]...\n\n"
            "Runs producers, a consumer group and an exactly-once pipeline on two topics of its own, in any Kafka-compatible cluster.\n"
            "Reports lost, duplicated, reordered and corrupt records, aborted reads, offsets that go back, and the longest pause.\n"
            "Exit status: 0 no anomaly; 1 anomalies; 2 misuse; 3 could not check.\n",
        .options = options,
        .option_count = ARRAY_COUNT(options),
        .example = "--bootstrap-server kafka1:9092 --duration 10m\n--chaos --duration 1m"};
    console->owner = &v;
    console->command = &command;
    arena_init(&console->arena, SIZE_MAX);
    topic_config.at = arena_calloc(&console->arena, (size_t)argc, sizeof(char *));
    if (cli_parse(&command, argc, argv, &status)) status = start_verifier(&v, topic_config);
    arena_deinit(&console->arena);
    return status;
}
