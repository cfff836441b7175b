#include "broker/cli/apply/plan.h"

#include "broker/cli/admin/acl_change.h"
#include "broker/cli/admin/topic_change.h"
#include "broker/cli/command/units.h"

struct planner {
    struct tool *tool;
    struct plan *plan;
    const struct cluster_state *wanted;
    const struct spared *spared; /* NULL: nothing is pruned */
    bool is_possible;
};

static void add_plan_change(struct planner *planner, struct plan_change change)
{
    struct plan_step *step = &planner->plan->steps[change.action][change.entry->kind];
    ARRAY_GROW_IN(planner->tool->arena, step->at, step->count, step->capacity, 16);
    step->at[step->count++] = change;
    planner->plan->change_count++;
}

void plan_report(struct tool *tool, const struct plan *plan, const struct state_entry *entry, const char *separator, const char *reason)
{
    const char *place = entry->line ? TEXT_OF(tool->arena, "%s:%zu: ", plan->path, entry->line) : "";
    if (plan->path)
        tool_report_failure(tool, "%s%s %s%s%s", place, state_kind_name(entry->kind), entry->title, separator, reason);
    else
        tool_report_failure(tool, "%s: %s", entry->title, reason);
}

/* Planning goes on, so that one run reports all such entries. */
static void refuse_plan_entry(struct planner *planner, const struct state_entry *entry, const char *reason)
{
    plan_report(planner->tool, planner->plan, entry, " ", reason);
    planner->is_possible = false;
}

static const char *setting_with_unit(struct arena *arena, const char *name, const char *value)
{
    const char *text = units_setting_text(arena, name, slice_str(value));
    return text ? text : *value ? value : "\"\"";
}

/* Such an entry is not refused, because an exported file may have it. */
static void note_futile_entry(const struct planner *planner, const struct state_entry *entry)
{
    const char *why = entry->kind == STATE_ACL ? acl_why_futile(&entry->acl) : NULL;
    if (entry->kind == STATE_QUOTA) why = config_quotas_doubt(&entry->quota);
    if (entry->kind == STATE_ACL && entry->acl.name.n > 1 && entry->acl.name.p[entry->acl.name.n - 1] == '*')
        cli_note(&planner->tool->command, "%s:%zu: the star in %.*s is no wildcard: for a prefix, leave it out and add prefixed: true",
                 planner->plan->path, entry->line, SLICE_ARG(entry->acl.name));
    if (why)
        cli_note(&planner->tool->command, "%s:%zu: %s %s has no effect: %s", planner->plan->path, entry->line, state_kind_name(entry->kind),
                 entry->title, why);
}

static void plan_creation(struct planner *planner, const struct state_entry *entry)
{
    struct arena *arena = planner->tool->arena;
    struct names details = {.arena = arena};
    struct plan_change change = {.action = PLAN_CREATE, .entry = entry, .edit = config_edit_begin(planner->tool)};
    if (entry->kind == STATE_USER && !entry->user.password) {
        refuse_plan_entry(planner, entry, "does not exist, so it needs passwordFile or passwordEnv");
        return;
    }
    note_futile_entry(planner, entry);
    if (entry->kind == STATE_TOPIC && entry->topic.partitions != STATE_UNSET) NAMES_ADD(&details, "partitions %d", entry->topic.partitions);
    if (entry->kind == STATE_TOPIC && entry->topic.replication_factor != STATE_UNSET)
        NAMES_ADD(&details, "replication factor %d", entry->topic.replication_factor);
    for (const struct state_setting *setting = entry->settings; setting < entry->settings + entry->setting_count; setting++) {
        config_edit_put(&change.edit, setting->name, setting->value);
        if (entry->kind == STATE_USER)
            names_add(&details, setting->name);
        else
            NAMES_ADD(&details, "%s %s", setting->name, setting_with_unit(arena, setting->name, setting->value));
    }
    change.detail = names_join(&details, ", ");
    add_plan_change(planner, change);
}

/* Returns how a setting of the file changes the cluster, or NULL. */
static const char *describe_setting_change(struct planner *planner, const struct plan_change *change, const struct state_setting *setting)
{
    struct arena *arena = planner->tool->arena;
    const struct state_entry *entry = change->entry;
    const char *name = setting->name, *now = state_find_setting(change->before, name);
    if (entry->kind == STATE_USER) {
        if (!now && !entry->user.password)
            refuse_plan_entry(planner, entry, TEXT_OF(arena, "lacks %s, so it needs passwordFile or passwordEnv", name));
        return !now ? TEXT_OF(arena, "add %s", name) : entry->user.has_other_password ? TEXT_OF(arena, "new password for %s", name) : NULL;
    }
    if (now && strcmp(now, setting->value) == 0) return NULL;
    return TEXT_OF(arena, "%s %s -> %s", name, now ? setting_with_unit(arena, name, now) : "(default)",
                   setting_with_unit(arena, name, setting->value));
}

static void plan_settings(struct planner *planner, const struct state_entry *entry, const struct state_entry *before)
{
    struct arena *arena = planner->tool->arena;
    struct names details = {.arena = arena};
    struct plan_change change = {.action = PLAN_ALTER, .entry = entry, .before = before, .edit = config_edit_begin(planner->tool)};
    for (const struct state_setting *setting = entry->settings; setting < entry->settings + entry->setting_count; setting++) {
        const char *detail = describe_setting_change(planner, &change, setting);
        if (!detail) continue;
        names_add(&details, detail);
        config_edit_put(&change.edit, setting->name, setting->value);
    }
    /* A user that is only named keeps its mechanisms. */
    bool names_all = planner->plan->path && (entry->kind != STATE_USER || entry->setting_count > 0);
    for (const struct state_setting *setting = before->settings; names_all && setting < before->settings + before->setting_count;
         setting++) {
        if (state_find_setting(entry, setting->name) || state_is_internal_setting(setting->name)) continue;
        if (planner->spared && spared_keeps_setting(planner->tool, planner->spared, entry, setting->name)) continue;
        NAMES_ADD(&planner->plan->removals, "%s of %s %s", setting->name, state_kind_name(entry->kind), entry->title);
        if (!planner->spared) continue;
        if (entry->kind == STATE_USER)
            NAMES_ADD(&details, "remove %s", setting->name);
        else
            NAMES_ADD(&details, "%s %s -> (default)", setting->name, setting_with_unit(arena, setting->name, setting->value));
        config_edit_put(&change.edit, setting->name, NULL);
    }
    change.detail = names_join(&details, ", ");
    if (change.edit.keys.count) add_plan_change(planner, change);
}

static void plan_topic_shape(struct planner *planner, const struct state_entry *entry, const struct state_entry *before)
{
    struct arena *arena = planner->tool->arena;
    int32_t partitions = entry->topic.partitions, factor = entry->topic.replication_factor;
    bool has_file = planner->plan->path != NULL;
    if (partitions > before->topic.partitions && before->topic.is_internal)
        refuse_plan_entry(planner, entry, has_file ? TOPIC_MUST_NOT_GROW : "it " TOPIC_MUST_NOT_GROW);
    else if (partitions > before->topic.partitions)
        add_plan_change(planner,
                        (struct plan_change){.action = PLAN_GROW,
                                             .entry = entry,
                                             .before = before,
                                             .detail = TEXT_OF(arena, "partitions %d -> %d", before->topic.partitions, partitions)});
    if (partitions != STATE_UNSET && partitions < before->topic.partitions && !entry->topic.may_have_more)
        refuse_plan_entry(
            planner, entry,
            TEXT_OF(arena, "%shas %d partitions and cannot shrink to %d", has_file ? "" : "it ", before->topic.partitions, partitions));
    if (factor > before->topic.replication_factor)
        refuse_plan_entry(planner, entry,
                          TEXT_OF(arena, "%shas %d of %d replicas: add the others with skiff topic move",
                                  has_file ? "" : TEXT_OF(arena, "partition %d ", before->topic.thinnest), before->topic.replication_factor,
                                  factor));
    if (has_file && factor != STATE_UNSET && factor < before->topic.replication_factor)
        cli_note(&planner->tool->command, "topic %s keeps its %d replicas, although the file says %d", entry->title,
                 before->topic.replication_factor, factor);
}

static void plan_deletion(struct planner *planner, const struct state_entry *entry)
{
    if (spared_by_file(planner->tool->arena, planner->wanted, entry)) return;
    if (planner->spared && spared_keeps_entry(planner->tool, planner->spared, entry)) return;
    NAMES_ADD(&planner->plan->removals, "%s %s", state_kind_name(entry->kind), entry->title);
    if (!planner->spared) return;
    struct plan_change change = {.action = PLAN_DELETE, .entry = entry, .before = entry, .edit = config_edit_begin(planner->tool)};
    for (size_t i = 0; i < entry->setting_count; i++) config_edit_put(&change.edit, entry->settings[i].name, NULL);
    change.detail = entry->kind == STATE_TOPIC ? "with all its records" : "";
    add_plan_change(planner, change);
}

bool plan_make(struct tool *tool, const struct cluster_state *wanted, const struct cluster_state *found, const struct spared *spared,
               struct plan *plan)
{
    struct planner planner = {tool, plan, wanted, spared, true};
    *plan = (struct plan){.path = wanted->path, .removals.arena = tool->arena};
    for (enum state_kind kind = 0; kind < STATE_KINDS; kind++) {
        for (size_t i = 0; i < found->sections[kind].count; i++)
            if (!state_find(wanted, kind, found->sections[kind].at[i].key)) plan_deletion(&planner, &found->sections[kind].at[i]);
        if (plan->steps[PLAN_DELETE][kind].count) spared_note_unused_patterns(tool, &wanted->sections[kind].kept, &found->sections[kind]);
        for (size_t i = 0; i < wanted->sections[kind].count; i++) {
            const struct state_entry *entry = &wanted->sections[kind].at[i], *before = state_find(found, kind, entry->key);
            if (!before) plan_creation(&planner, entry);
            if (before) plan_settings(&planner, entry, before);
            if (before && kind == STATE_TOPIC) plan_topic_shape(&planner, entry, before);
        }
    }
    return planner.is_possible;
}

void plan_estimate_losses(struct tool *tool, struct plan *plan)
{
    for (enum plan_action action = PLAN_CREATE; action <= PLAN_ALTER; action++)
        for (size_t i = 0; i < plan->steps[action][STATE_TOPIC].count; i++) {
            struct plan_change *change = &plan->steps[action][STATE_TOPIC].at[i];
            config_loss_estimate(tool, CONFIG_RESOURCE_TOPIC, change->entry->title, &change->edit, action == PLAN_CREATE, &change->losses);
            if (!change->losses.count) continue;
            ARRAY_GROW_IN(tool->arena, plan->losses.at, plan->losses.count, plan->losses.capacity, 4);
            plan->losses.at[plan->losses.count++] = *change->losses.at;
        }
}

void plan_print_change(struct tool *tool, const struct plan_change *change)
{
    static const char *const WORDS[PLAN_ACTIONS] = {"create", "change", "change", "delete"};
    static const char SIGNS[PLAN_ACTIONS] = {'+', '~', '~', '-'};
    const char *kind = state_kind_name(change->entry->kind);
    tool_print(tool, "%c %s %s%s%s\n", SIGNS[change->action], kind, change->entry->title, *change->detail ? ": " : "", change->detail);
    if (!tool->is_json) return;
    json_begin_object(&tool->json, NULL);
    json_put_text(&tool->json, "action", slice_str(WORDS[change->action]));
    json_put_text(&tool->json, "kind", slice_str(kind));
    json_put_text(&tool->json, "name", slice_str(change->entry->title));
    json_put_text(&tool->json, "detail", slice_str(change->detail));
    if (change->entry->kind == STATE_TOPIC && change->action <= PLAN_ALTER)
        json_put_known(&tool->json, LOSS_JSON_KEY, record_loss_sum(&change->losses));
    json_end(&tool->json);
}
