/* Tables for the docs, as Markdown, from the lists in the code; the names of the settings, for the image; and the workers that a node
 * starts for an HTTP request and for tables. */
#include "broker/cli/command/cli.h"
#include "broker/cli/server_cluster.h"
#include "broker/cli/tables/table_worker.h"
#include "broker/handlers/dispatch.h"
#include "broker/http/page_order.h"
#include "common/budget.h"
#include "common/config/client_metrics_config.h"
#include "common/config/group_config.h"
#include "common/config/table_order.h"
#include "common/config/topic_config.h"
#include "common/metrics.h"
#include "common/str.h"
#include "controller/metadata/dynamic_rules.h"
#include "proto/api.h"

#include <stdio.h>
#include <string.h>

#define LETTERS_PER_SLIP 4

static void print_api_table(void)
{
    (void)printf("| key | API | versions served | flexible from |\n|--:|---|---|---|\n");
    for (size_t i = 0; i < handler_count; i++) {
        const struct handler *handler = &handlers[i];
        int16_t flexible = api_flexible_min(handler->api_key);
        (void)printf("| %d | %s | %d-%d | ", handler->api_key, api_name(handler->api_key), handler->version_min, handler->version_max);
        if (flexible <= handler->version_max)
            (void)printf("%d |\n", flexible);
        else
            (void)printf("never |\n");
    }
}

/* A cell of a Markdown table: '|' would end it. */
static void print_cell(const char *text)
{
    for (; *text; text++) {
        if (*text == '|') putchar('\\');
        putchar(*text);
    }
}

static void print_config_table(void)
{
    static const char *const when[] = {
        [DYNAMIC_CONFIG_NEVER] = "", [DYNAMIC_CONFIG_CLUSTER] = "all brokers", [DYNAMIC_CONFIG_BROKER] = "one or all"};
    (void)printf("| setting | type | default | values | while running | description |\n|---|---|---|---|---|---|\n");
    for (size_t i = 0; i < CONFIG_COUNT; i++) {
        const struct setting *setting = &config_table[i];
        (void)printf("| %s | %s | %s | ", setting->name, setting_type_name(setting->type),
                     setting->default_text ? setting->default_text : "");
        print_cell(setting->range);
        (void)printf(" | %s | %s%s |\n", i == CONFIG_CORDONED_LOG_DIRS ? "one broker" : when[dynamic_config_mode(setting)],
                     setting->use == SETTING_WITHOUT_EFFECT ? "*without effect:* " : "", setting->doc);
    }
}

static void print_resource_table(const struct setting *table, size_t count)
{
    (void)printf("| setting | type | default | values | description |\n|---|---|---|---|---|\n");
    for (const struct setting *setting = table; setting < table + count; setting++) {
        (void)printf("| %s | %s | %s | ", setting->name, setting_type_name(setting->type), setting->default_text);
        print_cell(setting->range);
        (void)printf(" | %s%s |\n", setting->use == SETTING_WITHOUT_EFFECT ? "*without effect:* " : "", setting->doc);
    }
}

static void print_metrics_table(void)
{
    (void)printf("| metric | type | labels | in Kafka's dashboards | description |\n|---|---|---|---|---|\n");
    for (size_t i = 0; i < METRIC_COUNT; i++) {
        const struct metric *metric = &metric_table[i];
        (void)printf("| %s | %s | %s | %s | %s |\n", metric->name, metric_type_name(metric->type), metric->labels, metric->kafka_name,
                     metric->help);
    }
}

static void print_budget_size(enum budget budget, int64_t memory_bytes)
{
    size_t size = budget_size(budget, memory_bytes, 1);
    if (strstr(budget_label(budget), "_bytes"))
        (void)printf(" %zu MiB |", size >> 20);
    else
        (void)printf(" %.0zu |", size);
}

static void print_limits_table(void)
{
    static const char *const docs[] = {
#define BUDGET(id, label, kind, most, memory_per_unit, least, doc) doc,
#include "common/budgets.def"
#undef BUDGET
    };
    (void)printf("| limit | with 64 MiB | with 512 MiB | at most | description |\n|---|--:|--:|--:|---|\n");
    for (enum budget budget = 0; budget < BUDGET_COUNT; budget++) {
        (void)printf("| %s |", budget_label(budget));
        print_budget_size(budget, 64 << 20);
        print_budget_size(budget, 512 << 20);
        print_budget_size(budget, 0);
        (void)printf(" %s |\n", docs[budget]);
    }
}

/* Prints the setting of which `name` looks like a misspelling, if there is one. In a short name, a few letters make another word. */
static void print_similar_setting(struct slice name)
{
    const struct setting *nearest = setting_nearest(config_table, CONFIG_COUNT, name);
    struct slice similar = slice_str(nearest ? nearest->name : NULL);
    if (similar.p && (size_t)str_distance(name, similar) * LETTERS_PER_SLIP <= name.n) (void)printf("%.*s\n", SLICE_ARG(similar));
}

static int run_verb_for_worker(int argc, char **argv)
{
#define NOUN(name, summary)
#define VERB(noun, verb, function, summary)                                                                                                \
    if (strcmp(argv[0], noun " " verb) == 0) return function(argc, argv);
#include "broker/cli/command/verbs.def"
#undef NOUN
#undef VERB
    return 1;
}

int command_internal(int argc, char **argv)
{
    const char *what = argc > 1 ? argv[1] : "";
    if (strcmp(what, PAGE_WORKER_COMMAND) == 0) return page_worker_main(run_verb_for_worker);
    if (strcmp(what, TABLE_WORKER_COMMAND) == 0) return table_worker_main();
    if (strcmp(what, TEMPORARY_NODE_COMMAND) == 0) return temporary_node_main(argc - 1, argv + 1);
    if (strcmp(what, "api-table") == 0)
        print_api_table();
    else if (strcmp(what, "config-table") == 0)
        print_config_table();
    else if (strcmp(what, "config-names") == 0)
        for (size_t i = 0; i < CONFIG_COUNT; i++) (void)puts(config_table[i].name);
    else if (strcmp(what, "similar-setting") == 0 && argc > 2)
        print_similar_setting(slice_str(argv[2]));
    else if (strcmp(what, "topic-table") == 0)
        print_resource_table(topic_config_table, TOPIC_CONFIG_COUNT);
    else if (strcmp(what, "group-table") == 0)
        print_resource_table(group_config_table, GROUP_CONFIG_COUNT);
    else if (strcmp(what, "subscription-table") == 0)
        print_resource_table(client_metrics_config_table, CLIENT_METRICS_CONFIG_COUNT);
    else if (strcmp(what, "metrics-table") == 0)
        print_metrics_table();
    else if (strcmp(what, "limits-table") == 0)
        print_limits_table();
    else
        return fprintf(stderr, "skiff internal: give NAME-table, for api, config, topic, group, subscription, limits or metrics\n"), 1;
    return 0;
}
