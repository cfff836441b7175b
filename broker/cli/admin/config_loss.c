#include "broker/cli/admin/config_loss.h"

#include "broker/cli/command/confirm.h"
#include "common/checked.h"
#include "common/mutant.h"

#define TOPICS_NAMED_MAX 5
#define QUESTION_MS      3000 /* a silent broker makes the number unknown, and must not hold up the change for long */

void config_loss_estimate(struct tool *tool, enum config_resource owner, const char *name, const struct config_edit *edit, bool is_new,
                          struct record_losses *losses)
{
    struct incremental_alter_configs_request_resources change = config_edit_request(tool, owner, name, edit);
    client_set_timeout(tool->client, min_i64(tool->bootstrap.timeout_ms, QUESTION_MS));
    record_loss_estimate(tool->client, &change, is_new, losses);
    client_set_timeout(tool->client, tool->bootstrap.timeout_ms);
    /* Controllers have no Metadata, so the client has tried each of them. The change must go to the active one, which is the first. */
    if (tool->bootstrap.controllers) client_route_to(tool->client, 0);
}

static const char *count_lost_records(struct arena *arena, int64_t records)
{
    return records == LOSS_UNKNOWN ? "an unknown number of records" : TEXT_OF(arena, "about %lld record(s)", (long long)records);
}

static const char *describe_topic_loss(struct arena *arena, const struct record_loss *loss)
{
    static const struct {
        enum loss_cause cause;
        const char *words;
    } CAUSES[] = {{LOSS_BY_AGE, "by age"},
                  {LOSS_BY_SIZE, "by size"},
                  {LOSS_BY_COMPACTION, "by compaction"},
                  {LOSS_OF_STORE, "only in the object store"},
                  {LOSS_OF_TABLE, "old rows of its table"},
                  {LOSS_OF_HOLD, "those that are kept only until its table has them"},
                  {LOSS_OF_STATE, "schemas, offsets or transactions that are still in use, once retention reaches them"},
                  {LOSS_AT_ONCE, "retention.ms is below a second: 30 means 30ms, and 30d means days"},
                  {LOSS_UNCHECKED, "perhaps none: the present settings cannot be read"}};
    struct names causes = {.arena = arena};
    for (size_t i = 0; i < ARRAY_COUNT(CAUSES); i++)
        if (loss->causes & CAUSES[i].cause) names_add(&causes, CAUSES[i].words);
    return TEXT_OF(arena, "%s of %s%.*s (%s)", loss->records ? count_lost_records(arena, loss->records) : "all future records",
                   loss->topic.p ? "topic " : "topics that you cannot list", SLICE_ARG(loss->topic.p ? loss->topic : SLICE_LITERAL("")),
                   names_join(&causes, "; "));
}

const char *config_loss_text(struct arena *arena, const struct record_losses *losses)
{
    struct names parts = {.arena = arena};
    for (size_t i = 0; i < losses->count && i < TOPICS_NAMED_MAX; i++) names_add(&parts, describe_topic_loss(arena, &losses->at[i]));
    if (losses->count > parts.count) {
        struct record_losses rest = {.at = losses->at + parts.count, .count = losses->count - parts.count};
        int64_t records = record_loss_sum(&rest);
        NAMES_ADD(&parts, "and %s of %zu more topic(s)", records ? count_lost_records(arena, records) : "all future records", rest.count);
    }
    return names_join(&parts, ", ");
}

bool config_loss_accept(struct tool *tool, const struct record_losses *losses, bool must_ask)
{
    if (!losses->count) return true;
    const char *text = config_loss_text(tool->arena, losses);
    bool is_own = tool->command.dialect == CLI_SKIFF;
    if (is_own && tool_has(tool, "--keep-records") && !MUTANT("cli_ignores_keep_records"))
        return TOOL_FAIL_AS(tool, KAFKA_OPERATION_NOT_ATTEMPTED, "the new settings would delete %s; nothing was changed", text);
    if (is_own && must_ask && !tool_has(tool, "--yes") && !MUTANT("cli_deletes_records_unasked"))
        return confirm_has_terminal()
                   ? confirm(&tool->command, tool->client, "delete %s", text)
                   : TOOL_FAIL_AS(tool, KAFKA_OPERATION_NOT_ATTEMPTED,
                                  "the new settings would delete %s; nothing was changed. If you want that, add --yes", text);
    cli_note(&tool->command, "the new settings delete %s", text);
    return true;
}

bool config_loss_check(struct tool *tool, enum config_resource owner, const char *name, const struct config_edit *edit, int64_t *records)
{
    struct record_losses losses = {0};
    if (!tool_connect(tool)) return false;
    config_loss_estimate(tool, owner, name, edit, false, &losses);
    if (records) *records = record_loss_sum(&losses);
    /* A change that the cluster refuses deletes nothing, so that refusal comes before any warning. */
    return !losses.count || (config_edit_validate(tool, owner, name, edit) && config_loss_accept(tool, &losses, true));
}

bool config_loss_check_new(struct tool *tool, const char *const *names, size_t count, const struct config_edit *edit)
{
    struct record_losses losses = {0};
    if (!tool_connect(tool)) return false;
    for (size_t i = 0; i < count; i++) config_loss_estimate(tool, CONFIG_RESOURCE_TOPIC, names[i], edit, true, &losses);
    return config_loss_accept(tool, &losses, true);
}
