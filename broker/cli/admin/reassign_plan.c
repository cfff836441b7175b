/* Where replicas are, and where they could go. */
#include "broker/cli/admin/reassign_internal.h"
#include "controller/metadata/cordon.h"

int32_t reassign_broker_index(const struct reassign_run *run, int32_t id)
{
    for (int32_t b = 0; b < run->metadata->brokers_count; b++)
        if (run->metadata->brokers[b].node_id == id) return b;
    return -1;
}

static void note_stored_replicas(struct arena *arena, const struct describe_log_dirs_response *answer, struct partition_entries *stored,
                                 struct partition_entries *futures, struct names *dirs)
{
    size_t count = 0;
    for (int32_t d = 0; d < answer->results_count; d++)
        for (int32_t t = 0; t < answer->results[d].topics_count; t++) count += (size_t)answer->results[d].topics[t].partitions_count;
    stored->at = arena_calloc(arena, count, sizeof *stored->at);
    futures->at = arena_calloc(arena, count, sizeof *futures->at);
    dirs->arena = arena;
    for (int32_t d = 0; d < answer->results_count; d++) {
        const struct describe_log_dirs_response_results *dir = &answer->results[d];
        NAMES_ADD(dirs, "%.*s", SLICE_ARG(dir->log_dir));
        for (int32_t t = 0; t < dir->topics_count; t++)
            for (int32_t p = 0; p < dir->topics[t].partitions_count; p++) {
                struct partition_entries *list = dir->topics[t].partitions[p].is_future_key ? futures : stored;
                list->at[list->count] = partition_entry_make(arena, dir->topics[t].name, dir->topics[t].partitions[p].partition_index);
                names_add(&list->at[list->count++].log_dirs, dirs->at[d]);
            }
    }
    partition_entries_sort(stored);
    partition_entries_sort(futures);
}

const struct partition_entry *reassign_future(const struct reassign_run *run, const struct partition_entry *entry, int32_t broker)
{
    int32_t index = reassign_broker_index(run, broker);
    return index < 0 ? NULL : partition_entries_find(&run->futures[index], entry->topic, entry->partition);
}

const char *reassign_replica_dir(const struct reassign_run *run, const struct partition_entry *entry, int32_t broker)
{
    int32_t index = reassign_broker_index(run, broker);
    const struct partition_entry *stored = index < 0 ? NULL : partition_entries_find(&run->stored[index], entry->topic, entry->partition);
    return stored ? stored->log_dirs.at[0] : REASSIGN_ANY_DIR;
}

bool reassign_load_current(struct reassign_run *run)
{
    struct arena *arena = run->tool->arena;
    run->stored = arena_calloc(arena, (size_t)run->metadata->brokers_count, sizeof *run->stored);
    run->futures = arena_calloc(arena, (size_t)run->metadata->brokers_count, sizeof *run->futures);
    run->log_dirs = arena_calloc(arena, (size_t)run->metadata->brokers_count, sizeof *run->log_dirs);
    for (int32_t b = 0; b < run->metadata->brokers_count; b++) {
        const struct describe_log_dirs_response *answer = topic_lookup_log_dirs(run->tool, run->metadata->brokers[b].node_id);
        if (!answer) return false;
        note_stored_replicas(arena, answer, &run->stored[b], &run->futures[b], &run->log_dirs[b]);
    }
    run->current = (struct partition_entries){arena_calloc(arena, run->plan.count, sizeof *run->current.at), run->plan.count};
    for (size_t i = 0; i < run->plan.count; i++) {
        struct partition_entry *entry = &run->current.at[i];
        *entry = partition_entry_make(arena, run->plan.at[i].topic, run->plan.at[i].partition);
        const struct metadata_response_partitions *now = topic_lookup_partition(run->metadata, entry->topic, entry->partition);
        if (now) entry->replicas = IDS_OF(now->replica_nodes);
        for (int32_t r = 0; r < entry->replicas.count; r++)
            names_add(&entry->log_dirs, reassign_replica_dir(run, entry, entry->replicas.at[r]));
    }
    return true;
}

static bool check_planned_replica(const struct reassign_run *run, const struct partition_entry *entry, int32_t replica)
{
    int32_t broker = entry->replicas.at[replica], index = reassign_broker_index(run, broker);
    const char *dir = entry->log_dirs.count ? entry->log_dirs.at[replica] : REASSIGN_ANY_DIR;
    if (index < 0) return TOOL_FAIL(run->tool, "Unknown broker id %d", broker);
    if (strcmp(dir, REASSIGN_ANY_DIR) == 0) return true;
    for (size_t i = 0; i < run->log_dirs[index].count; i++)
        if (cordon_is_same_path(slice_str(run->log_dirs[index].at[i]), slice_str(dir))) return true;
    return TOOL_FAIL(run->tool, "%s cannot be put into %s: broker %d has only %s%s", entry->label, dir, broker,
                     names_join(&run->log_dirs[index], ", "),
                     tool_has(run->tool, "--dir") ? "" : ". Write one of those, or \"any\", in \"log_dirs\"");
}

bool reassign_check_plan(const struct reassign_run *run)
{
    if (run->plan.count == 0) return TOOL_FAIL(run->tool, "Partition reassignment list cannot be empty");
    for (size_t i = 0; i < run->plan.count; i++) {
        if (run->current.at[i].replicas.count == 0) return TOOL_FAIL(run->tool, "Unable to find partition: %s", run->plan.at[i].label);
        for (int32_t r = 0; r < run->plan.at[i].replicas.count; r++)
            if (!check_planned_replica(run, &run->plan.at[i], r)) return false;
    }
    return true;
}

void reassign_put_plan(struct tool *tool, const char *key, const struct partition_entries *plan)
{
    struct json *json = &tool->json;
    json_begin_object(json, json->depth ? key : NULL);
    json_put_number(json, "version", 1);
    json_begin_array(json, "partitions");
    for (size_t i = 0; i < plan->count; i++) {
        const struct partition_entry *entry = &plan->at[i];
        tool_begin_partition(tool, entry->topic, entry->partition);
        tool_put_ids(tool, "replicas", entry->replicas);
        json_begin_array(json, "log_dirs");
        for (int32_t r = 0; r < entry->replicas.count; r++)
            json_put_text(json, NULL, slice_str(entry->log_dirs.count ? entry->log_dirs.at[r] : REASSIGN_ANY_DIR));
        json_end(json);
        json_end(json);
    }
    json_end(json);
    json_end(json);
}

/* ---- --generate ---- */

struct plan_target {
    int32_t id;
    struct slice rack;
    int64_t replicas, leaders; /* in the plan so far */
    int32_t in_rack;           /* replicas of the partition at hand that its rack has got */
    bool is_holder;            /* it has that partition now */
};
struct plan_targets {
    struct plan_target *at;
    int32_t count;
};

static bool choose_plan_targets(const struct reassign_run *run, struct plan_targets *targets)
{
    struct tool *tool = run->tool;
    struct ids ids;
    int32_t with_rack = 0;
    if (!ids_parse(tool->arena, tool_value(tool, "--broker-list"), ',', &ids) || ids.count == 0 || ids_repeat(ids))
        return TOOL_MISUSED(tool, "--generate needs --broker-list with different ids, such as 0,1,2");
    *targets = (struct plan_targets){arena_calloc(tool->arena, (size_t)ids.count, sizeof *targets->at), ids.count};
    for (int32_t i = 0; i < ids.count; i++) {
        int32_t index = reassign_broker_index(run, ids.at[i]);
        if (index < 0) return TOOL_FAIL(tool, "Unknown broker id %d", ids.at[i]);
        targets->at[i].id = ids.at[i];
        if (!tool_has(tool, "--disable-rack-aware")) targets->at[i].rack = run->metadata->brokers[index].rack;
        with_rack += !slice_is_null(targets->at[i].rack);
    }
    return with_rack == 0 || with_rack == ids.count ||
           TOOL_FAIL(tool, "only %d of %d brokers have a broker.rack: set it on all, or add --disable-rack-aware", with_rack, ids.count);
}

static bool is_better_target(const struct plan_target *a, const struct plan_target *b, bool is_for_leader)
{
    if (a->in_rack != b->in_rack) return a->in_rack < b->in_rack;
    if (is_for_leader && a->leaders != b->leaders) return a->leaders < b->leaders;
    if (a->replicas != b->replicas) return a->replicas < b->replicas;
    /* A broker with fewer leaders will get the next one, and a replica with it. */
    if (a->leaders != b->leaders) return a->leaders > b->leaders;
    return a->is_holder && !b->is_holder;
}

static void propose_target(struct plan_targets targets, struct plan_target *chosen, struct ids *proposed)
{
    chosen->replicas++;
    chosen->leaders += proposed->count == 0;
    proposed->at[proposed->count++] = chosen->id;
    for (int32_t i = 0; i < targets.count; i++) targets.at[i].in_rack += slice_equal(targets.at[i].rack, chosen->rack);
}

/* Fills `proposed` up to `count`. Returns false, and says nothing, if there are too few targets. */
static bool propose_further_replicas(struct plan_targets targets, int32_t count, struct ids *proposed)
{
    while (proposed->count < count) {
        struct plan_target *best = NULL;
        for (struct plan_target *target = targets.at; target < targets.at + targets.count; target++)
            if (!ids_contain(*proposed, target->id) && (!best || is_better_target(target, best, proposed->count == 0))) best = target;
        if (!best) return false;
        propose_target(targets, best, proposed);
    }
    return true;
}

static bool propose_replicas(struct arena *arena, struct plan_targets targets, struct ids now, struct ids *proposed)
{
    proposed->at = arena_calloc(arena, (size_t)now.count, sizeof *proposed->at);
    for (struct plan_target *target = targets.at; target < targets.at + targets.count; target++) {
        target->in_rack = 0;
        target->is_holder = ids_contain(now, target->id);
    }
    return propose_further_replicas(targets, now.count, proposed);
}

/* Replicas that are in sync are kept first, so that a lower factor never drops the only complete copies. */
static void keep_current_replicas(struct plan_targets targets, const struct metadata_response_partitions *now, int32_t factor,
                                  struct ids *proposed)
{
    for (int pass = 0; pass < 2; pass++)
        for (int32_t r = 0; r < now->replica_nodes_count && proposed->count < factor; r++) {
            int32_t id = now->replica_nodes[r], t = 0;
            bool is_first_choice = factor >= now->replica_nodes_count || ids_contain(IDS_OF(now->isr_nodes), id);
            if (is_first_choice != (pass == 0)) continue;
            while (t < targets.count && targets.at[t].id != id) t++;
            if (t < targets.count)
                propose_target(targets, &targets.at[t], proposed);
            else
                proposed->at[proposed->count++] = id;
        }
}

bool reassign_plan_factor(struct reassign_run *run, struct ids brokers, int32_t factor)
{
    struct arena *arena = run->tool->arena;
    struct plan_targets targets = {arena_calloc(arena, (size_t)brokers.count, sizeof *targets.at), 0};
    for (int32_t i = 0; i < brokers.count; i++) {
        int32_t index = reassign_broker_index(run, brokers.at[i]);
        if (index >= 0) targets.at[targets.count++] = (struct plan_target){.id = brokers.at[i], .rack = run->metadata->brokers[index].rack};
    }
    for (struct partition_entry *entry = run->plan.at; entry < run->plan.at + run->plan.count; entry++) {
        entry->replicas = (struct ids){arena_calloc(arena, (size_t)factor, sizeof(int32_t)), 0};
        for (int32_t i = 0; i < targets.count; i++) targets.at[i].in_rack = 0;
        keep_current_replicas(targets, topic_lookup_partition(run->metadata, entry->topic, entry->partition), factor, &entry->replicas);
        if (!propose_further_replicas(targets, factor, &entry->replicas))
            return TOOL_FAIL(run->tool, "%s cannot have %d replicas: only %d broker(s) run and take new ones", entry->label, factor,
                             targets.count);
    }
    return true;
}

static bool plan_whole_topics(struct reassign_run *run, const struct partition_entries *topics)
{
    size_t count = 0;
    for (int32_t t = 0; t < run->metadata->topics_count; t++) count += (size_t)run->metadata->topics[t].partitions_count;
    run->plan.at = arena_calloc(run->tool->arena, count, sizeof *run->plan.at);
    for (size_t i = 0; i < topics->count; i++) {
        const struct metadata_response_topics *topic = topic_lookup(run->metadata, topics->at[i].topic);
        if (!topic) return TOOL_FAIL(run->tool, "Topic %s not found.", topics->at[i].label);
        for (int32_t p = 0; p < topic->partitions_count; p++)
            run->plan.at[run->plan.count++] = partition_entry_make(run->tool->arena, topic->name, p);
    }
    return true;
}

bool reassign_generate(struct reassign_run *run)
{
    struct tool *tool = run->tool;
    struct partition_entries topics;
    struct plan_targets targets;
    if (!partition_file_read(tool, tool_value(tool, "--topics-to-move-json-file"), FILE_OF_TOPICS, &topics)) return false;
    if (!choose_plan_targets(run, &targets) || !plan_whole_topics(run, &topics) || !reassign_load_current(run)) return false;
    for (size_t i = 0; i < run->plan.count; i++) {
        const struct partition_entry *now = &run->current.at[i];
        /* Its old and new replicas together would pass for its replication factor. */
        if (topic_lookup_move(run->moves, now->topic, now->partition))
            return TOOL_FAIL(tool, "%s is being moved: wait for that, or cancel it", now->label);
        if (!propose_replicas(tool->arena, targets, now->replicas, &run->plan.at[i].replicas))
            return TOOL_FAIL(tool, "%s has %d replicas, but --broker-list names only %d", now->label, now->replicas.count, targets.count);
    }
    if (tool->is_json) json_begin_object(&tool->json, NULL);
    tool_print(tool, "Current partition replica assignment\n");
    reassign_put_plan(tool, "current", &run->current);
    tool_print(tool, "\nProposed partition reassignment configuration\n");
    reassign_put_plan(tool, "proposed", &run->plan);
    if (tool->is_json) json_end(&tool->json);
    return true;
}
