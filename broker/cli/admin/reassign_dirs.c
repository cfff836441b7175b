/* The "log_dirs" of a plan: moves between the directories of one broker. */
#include "broker/cli/admin/reassign_internal.h"
#include "controller/metadata/cordon.h"

/* NULL: the plan leaves the directory to the broker. */
static const char *planned_dir(const struct partition_entry *entry, size_t replica)
{
    return strcmp(entry->log_dirs.at[replica], REASSIGN_ANY_DIR) == 0 ? NULL : entry->log_dirs.at[replica];
}

struct names reassign_dir_brokers(const struct reassign_run *run)
{
    struct names brokers = {.arena = run->tool->arena};
    for (const struct partition_entry *entry = run->plan.at; entry < run->plan.at + run->plan.count; entry++)
        for (size_t r = 0; r < entry->log_dirs.count; r++)
            if (planned_dir(entry, r)) NAMES_ADD(&brokers, "%d", entry->replicas.at[r]);
    names_sort(&brokers);
    return brokers;
}

static const char *explain_dir_refusal(const struct tool *tool, enum kafka_error error)
{
    if (error == KAFKA_INVALID_REPLICA_ASSIGNMENT) return "that directory is cordoned (cordoned.log.dirs)";
    if (error == KAFKA_KAFKA_STORAGE_ERROR) return "a directory is offline, or has too little space. The broker's log says more";
    if (error == KAFKA_INVALID_TOPIC_EXCEPTION) return "the topic's name is too long for a move";
    return tool_error_text(tool, error, SLICE_NULL);
}

/* A broker that has no such replica yet remembers the directory, and makes the replica there. */
static bool ask_for_dir(struct tool *tool, const struct partition_entry *entry, int32_t broker, const char *path)
{
    enum kafka_error error = admin_move_log(tool->client, broker, entry->topic, entry->partition, path);
    if (client_failure(tool->client)) return tool_accept(tool, error);
    return error == KAFKA_NONE || error == KAFKA_REPLICA_NOT_AVAILABLE ||
           TOOL_FAIL(tool, "%s cannot move to %s on broker %d: %s", entry->label, path, broker, explain_dir_refusal(tool, error));
}

static bool is_same_log_dir(const char *one, const char *other) { return cordon_is_same_path(slice_str(one), slice_str(other)); }

/* Asks only where there is something to do, because older brokers do not know the request. */
static bool send_dir_move(const struct reassign_run *run, const struct partition_entry *entry, int32_t broker, const char *path)
{
    bool is_there = is_same_log_dir(reassign_replica_dir(run, entry, broker), path) && !reassign_future(run, entry, broker);
    bool has_choice = run->log_dirs[reassign_broker_index(run, broker)].count > 1;
    if (!is_there && has_choice && !ask_for_dir(run->tool, entry, broker, path)) return false;
    tool_print(run->tool, "Successfully started moving log directory to %s for replica %s with broker %d \n", path, entry->label, broker);
    return true;
}

bool reassign_start_dirs(const struct reassign_run *run)
{
    bool is_whole = true;
    for (const struct partition_entry *entry = run->plan.at; entry < run->plan.at + run->plan.count; entry++)
        for (size_t r = 0; r < entry->log_dirs.count; r++)
            if (planned_dir(entry, r)) is_whole &= send_dir_move(run, entry, entry->replicas.at[r], planned_dir(entry, r));
    return is_whole;
}

bool reassign_cancel_dirs(const struct reassign_run *run)
{
    bool is_whole = true, is_any = false;
    for (const struct partition_entry *entry = run->plan.at; run->futures && entry < run->plan.at + run->plan.count; entry++)
        for (size_t r = 0; r < entry->log_dirs.count; r++) {
            int32_t broker = entry->replicas.at[r];
            if (!planned_dir(entry, r) || !reassign_future(run, entry, broker)) continue;
            is_any = true;
            is_whole &= send_dir_move(run, entry, broker, reassign_replica_dir(run, entry, broker));
        }
    if (!is_any) tool_print(run->tool, "None of the specified partition moves are active."); /* Kafka ends no line here */
    return is_whole;
}

static enum plan_state verify_planned_dir(const struct reassign_run *run, const struct partition_entry *entry, int32_t broker,
                                          const char *wanted, struct names *lines)
{
    const struct partition_entry *future = reassign_future(run, entry, broker);
    const char *now = reassign_replica_dir(run, entry, broker), *next = future ? future->log_dirs.at[0] : NULL;
    ASSERT(now != NULL);
    if (next && is_same_log_dir(next, wanted))
        NAMES_ADD(lines, "Reassignment of replica %s-%d is still in progress.", entry->label, broker);
    else if (next)
        NAMES_ADD(lines, "Partition %s on broker %d is being moved to log dir %s instead of %s.", entry->label, broker, next, wanted);
    else if (is_same_log_dir(now, wanted))
        NAMES_ADD(lines, "Reassignment of replica %s-%d completed successfully.", entry->label, broker);
    else if (strcmp(now, REASSIGN_ANY_DIR) == 0)
        NAMES_ADD(lines, "Partition %s cannot be found in any live log directory on broker %d.", entry->label, broker);
    else
        NAMES_ADD(lines, "Partition %s on broker %d is not being moved from log dir %s to %s.", entry->label, broker, now, wanted);
    return next ? PLAN_MOVING : is_same_log_dir(now, wanted) ? PLAN_COMPLETED : PLAN_DIFFERENT;
}

enum plan_state reassign_verify_dirs(const struct reassign_run *run, const struct partition_entry *entry, struct names *lines)
{
    enum plan_state all = PLAN_COMPLETED;
    for (size_t r = 0; r < entry->log_dirs.count; r++) {
        if (!planned_dir(entry, r)) continue;
        enum plan_state state = verify_planned_dir(run, entry, entry->replicas.at[r], planned_dir(entry, r), lines);
        if (state > all) all = state;
    }
    return all;
}
