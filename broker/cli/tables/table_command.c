/* `skiff table`: its options, and the verb `run`. */
#include "broker/cli/command/cli.h"
#include "broker/cli/command/units.h"
#include "broker/cli/tables/table_runner.h"
#include "broker/cli/tables/table_tool.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/os/terminal.h"
#include "common/str.h"

#define COMMIT_MS_LEAST 1000

/* ---- run ---- */

/* The file may be a node's whole config. */
static bool read_warehouse_settings(struct tool *tool, struct warehouse_settings *settings)
{
    const struct table_tool *own = table_tool_of(tool);
    struct property_list list = {0};
    const char *wrong = NULL;
    if (own->config_path && !text_file_read_properties(&tool->command, own->config_path, tool->arena, &list)) return false;
    for (size_t i = 0; i < list.count; i++) {
        if (str_begins_with(list.at[i].key, "iceberg."))
            wrong = warehouse_settings_set(settings, list.at[i].key, list.at[i].value, tool->arena);
        if (wrong) return TOOL_MISUSED(tool, "%s:%d: %s", own->config_path, list.at[i].line, wrong);
    }
    if (own->warehouse)
        wrong = warehouse_settings_set(settings, slice_str(config_table[CONFIG_ICEBERG_WAREHOUSE].name), slice_str(own->warehouse),
                                       tool->arena);
    if (!wrong && !*warehouse_setting(settings, CONFIG_ICEBERG_WAREHOUSE) && !*warehouse_setting(settings, CONFIG_ICEBERG_CATALOG_URI))
        wrong = "give --warehouse, or --config with a file that has iceberg.warehouse or iceberg.catalog.uri";
    if (!wrong) wrong = warehouse_settings_check(settings);
    return !wrong || TOOL_MISUSED(tool, "%s", wrong);
}

static void print_new_gap(struct tool *tool, const char *topic, const struct table_status *status, bool has_changed)
{
    struct table_tool *own = table_tool_of(tool);
    if (!table_status_has_recent_gap(status, status->reported_ms) || (!has_changed && status->missed_ms <= own->printed_gap_ms)) return;
    struct arena_mark mark = arena_mark(tool->arena);
    own->printed_gap_ms = max_i64(own->printed_gap_ms, status->missed_ms);
    cli_note(&tool->command, "the table of %s %s missed records: %s", topic, status->missed_offsets > 0 ? "has" : "may have",
             table_status_explain_gap(status, tool->arena));
    arena_rewind(tool->arena, mark);
}

static void print_round(void *user, const char *topic, const struct table_status *status, bool has_changed)
{
    struct tool *tool = user;
    if (tool->is_json) {
        json_begin_object(&tool->json, NULL);
        json_put_text(&tool->json, "topic", slice_str(topic));
        table_status_put_json(status, &tool->json);
        json_end(&tool->json);
    } else if (status->condition == TABLE_RUNNING) {
        terminal_printf(stdout, "%s: %lld rows, of which %lld are bad, at %.*s\n", topic, (long long)status->rows,
                        (long long)status->bad_rows, SLICE_ARG(status->location));
        (void)fflush(stdout);
    }
    print_new_gap(tool, topic, status, has_changed);
    if (status->condition != TABLE_RUNNING)
        cli_note(&tool->command, "the table of %s is %s: %.*s", topic, table_condition_names[status->condition], SLICE_ARG(status->reason));
}

static bool table_verb_run(struct tool *tool)
{
    struct table_tool *own = table_tool_of(tool);
    struct warehouse_settings settings = {0};
    for (size_t i = 0; i < tool->command.word_count; i++) own->topics.at[own->topics.count++] = tool->command.words[i];
    if (own->topics.count == 0) return TOOL_MISUSED(tool, "name a topic");
    if (own->mode && table_mode_parse(slice_str(own->mode)) == TABLE_OFF)
        return TOOL_MISUSED(tool, "--mode is append or latest, not %s", own->mode);
    if (tool_has(tool, "--commit") && own->commit_ms < COMMIT_MS_LEAST) return TOOL_MISUSED(tool, "--commit is at least 1s");
    if (tool_has(tool, "--retention") && own->retention_ms < TABLE_RETENTION_MS_LEAST)
        return TOOL_MISUSED(tool, "--retention is at least 1d");
    if (!read_warehouse_settings(tool, &settings)) return false;
    if (own->keeps_offsets && !own->resumes) cli_note(&tool->command, "--same-offsets has no effect without --resume");
    struct table_settings *tables = arena_calloc(tool->arena, own->topics.count, sizeof *tables);
    bool is_ready = warehouse_open(&own->source.warehouse, &settings, true) || TOOL_FAIL(tool, "%s", own->source.warehouse.world.reason);
    is_ready = is_ready && table_tool_connect(tool);
    for (size_t i = 0; is_ready && i < own->topics.count; i++) {
        is_ready = table_tool_read_settings(tool, own->topics.at[i], &tables[i]);
        if (tables[i].options.mode == TABLE_LATEST && tool_has(tool, "--retention"))
            cli_note(&tool->command, "--retention deletes no rows of %s, whose table has the mode latest", own->topics.at[i]);
        tables[i].options.resumes = own->resumes;
        tables[i].options.keeps_offsets = own->keeps_offsets;
        tables[i].options.maintains = strcmp(warehouse_setting(&settings, CONFIG_ICEBERG_MAINTENANCE), "true") == 0;
    }
    bool has_run = is_ready && table_runner_run(&(struct table_runner){&own->source, tables, own->topics.count, own->runs_once, 0,
                                                                       print_round, tool, -1});
    warehouse_close(&own->source.warehouse);
    return has_run;
}

/* ---- the command ---- */

static const struct tool_verb TABLE_VERBS[] = {
    {{"table status", "[TOPIC]", "orders",
      "Without --json it ends with status 1 if a table is stopped, has been waiting for five minutes, or has missed records in the last "
      "day."},
     table_verb_status},
    {{"table columns", "TOPIC", "orders\norders --value-field after",
      "They follow from the latest schema of TOPIC-value. An existing table may have more."},
     table_verb_columns},
    {{"table infer", "TOPIC", "clicks\nclicks --register",
      "It reads the newest records. Once the schema is registered, later records fill columns, and one with a member of another type is a "
      "bad row."},
     table_verb_infer},
    {{"table resume", "TOPIC", "orders", "`skiff table status` says why the table is stopped, and what this would do."}, table_verb_resume},
    {{"table run", "[TOPIC]...",
      "orders --config server.properties\norders --warehouse file:///var/lake --once\norders -b kafka:9092 --warehouse s3://lake/kafka "
      "--registry http://registry:8081",
      "For a cluster whose nodes do not write tables, such as Apache Kafka. There retention does not wait for the table."},
     table_verb_run},
};

int verb_table(int argc, char **argv)
{
    struct table_tool *own = mem_alloc(sizeof *own);
    struct tool *tool = &own->tool;
    const struct cli_option options[] = {
        VERB_OPTIONS(*tool),
        {"--registry", "URL,...", "the schema registry (schema.registry.url, or that of the brokers)", .text = &own->registry_urls,
         .only_with = "columns infer run"},
        {"--topic", "TOPIC", "one more topic", .texts = &own->topics, .only_with = "run"},
        {"--warehouse", "URL", "file:///FOLDER or s3://BUCKET/PREFIX", .text = &own->warehouse, .only_with = "run"},
        {"--config", "FILE", "a node's settings iceberg.*, as KEY=VALUE lines", .text = &own->config_path, .only_with = "run"},
        {"--mode", "append|latest", "a row for each record, or for each key (iceberg.mode, or append)", .text = &own->mode,
         .only_with = "run"},
        {"--commit", "DURATION", "the time between two commits (iceberg.commit.ms)", .duration_ms = &own->commit_ms, .only_with = "run"},
        {"--retention", "DURATION", "how long rows stay (iceberg.retention.ms)", .duration_ms = &own->retention_ms, .only_with = "run"},
        {"--value-field", "PATH", "the field of the value that has the row (iceberg.value.field)", .text = &own->value_field,
         .only_with = "columns run"},
        {"--once", NULL, "end when the table has all that the topic has now", .flag = &own->runs_once, .only_with = "run"},
        {"--resume", NULL, "first do what `skiff table resume` does", .flag = &own->resumes, .only_with = "run"},
        {"--same-offsets", NULL, "the topic is a link's copy of the table's topic, or was restored", .flag = &own->keeps_offsets,
         .only_with = "resume run"},
        {"--message", "NAME", "the Protobuf message (the first one)", .text = &own->message, .only_with = "columns"},
        {"--samples", "N", "how many records to read (1000)", .number = &own->samples, .only_with = "infer"},
        {"--register", NULL, "register the schema for TOPIC-value", .flag = &own->registers, .only_with = "infer"},
    };
    int status = TOOL_RUN_VERB(tool, TABLE_VERBS, options, argc, argv);
    mem_free(own);
    return status;
}
