/* The checks of what nodes tell about their program, machine and object store. Kafka and older nodes leave some of it out. The thresholds
 * are those of the alerts. See problems.h. */
#include "broker/client/views/problems.h"

#include "common/array.h"
#include "common/budget.h"
#include "proto/store_access.h"

#define FILES_SHARE_MAX   0.8
#define FILES_LIMIT_MIN   4096
#define NOTICED_FLUSH_US  500 /* a shorter one is lost in the round trips */
#define SLOW_FLUSH_US     250000
#define SATURATED_PERCENT 90
#define FREE_SHARE_MIN    0.2
#define LIMIT_PERCENT_MAX 70

/* ---- the process ---- */

static void check_version(struct findings *findings, const struct view_node *node, const struct view_node *first)
{
    if (slice_equal(node->version, first->version))
        findings_note(findings, "version", node->id, "node %d runs Skiff %.*s", node->id, SLICE_ARG(node->version));
    else
        findings_add(findings, PROBLEM_MIXED_VERSIONS, node->id, "node %d runs Skiff %.*s, but node %d runs %.*s", node->id,
                     SLICE_ARG(node->version), first->id, SLICE_ARG(first->version));
}

static void check_open_files(struct findings *findings, int32_t node, long long used, long long max)
{
    const char *text = ARENA_TEXT(client_arena(findings->client), "node %d has %lld of %lld files open", node, used, max);
    bool is_short = (double)used > FILES_SHARE_MAX * (double)max;
    if (is_short || max < FILES_LIMIT_MIN)
        findings_add(findings, is_short ? PROBLEM_OUT_OF_FILES : PROBLEM_FEW_FILES, node, "%s", text);
    else
        findings_note(findings, "open-files", node, "%s", text);
}

static void check_limits(struct findings *findings, int32_t node, const struct api_versions_response *facts)
{
    static const char *const REMEDIES[BUDGET_COUNT] = {
        [BUDGET_TRANSACTION_BYTES] =
            "let unused ids expire sooner: `skiff cluster config transactional.id.expiration.ms=1d`. From 90% on the oldest expire early",
        [BUDGET_GROUP_BYTES] =
            "delete groups that are no longer used (`skiff group list`, `skiff group delete`). At 100% new ones are refused",
        [BUDGET_PRODUCER_BYTES] =
            "let unused producers expire sooner: `skiff cluster config producer.id.expiration.ms=1h`. At 100% new ones are refused",
        [BUDGET_SHARE_STATE_BYTES] = "delete share groups that are no longer used: `skiff group delete`",
        [BUDGET_GROUP_SETTINGS_BYTES] = "remove the settings of groups that are no longer used",
        [BUDGET_TOKENS] = "let delegation tokens expire that are no longer used",
        [BUDGET_ACLS] = "remove ACLs that are no longer used, or replace many by one with a prefix",
        [BUDGET_SCHEMA_BYTES] =
            "permanently delete versions of schemas that no record uses, or raise schema.registry.max.bytes and restart",
    };
    for (int32_t i = 0; i < facts->skiff_limits_count; i++) {
        struct slice name = facts->skiff_limits[i].name;
        int32_t percent = facts->skiff_limits[i].percent_used;
        if (percent <= LIMIT_PERCENT_MAX) continue;
        struct finding *finding =
            findings_add(findings, PROBLEM_LIMIT_NEAR, node, "node %d uses %d%% of its limit %.*s", node, percent, SLICE_ARG(name));
        for (enum budget budget = 0; budget < BUDGET_COUNT; budget++)
            if (REMEDIES[budget] && slice_equal_str(name, budget_label(budget))) finding->kind.advice = REMEDIES[budget];
    }
}

static void check_loops(struct findings *findings, int32_t node, const int32_t *percents, int32_t count)
{
    int32_t busiest = 0;
    int64_t sum = 0;
    for (int32_t i = 0; i < count; i++) {
        if (percents[i] > percents[busiest]) busiest = i;
        sum += percents[i];
    }
    if (percents[busiest] < SATURATED_PERCENT) return;
    long long others = count > 1 ? (sum - percents[busiest]) / (count - 1) : percents[busiest];
    struct finding *finding = count > 1
                                  ? findings_add(findings, PROBLEM_SATURATED, node,
                                                 "shard %d of node %d is saturated: busy %d%% of the time, the other shards %lld%%",
                                                 busiest, node, percents[busiest], others)
                                  : findings_add(findings, PROBLEM_SATURATED, node,
                                                 "the only shard of node %d is saturated: busy %d%% of the time", node, percents[busiest]);
    finding->kind.advice =
        ARENA_TEXT(client_arena(findings->client), "%s. If `top -H` shows no busy thread, the loop waits for the disk or for a core",
                   others < SATURATED_PERCENT / 2 ? "spread the load over more partitions and connections: each uses one shard"
                                                  : "raise num.shards and restart the node if it has idle cores, or add nodes");
}

/* ---- disks ---- */

static void check_disk_space(struct findings *findings, const struct view_node *node, int32_t index)
{
    struct arena *arena = client_arena(findings->client);
    const struct api_versions_response *facts = node->facts;
    const struct describe_log_dirs_response_results *dir = &node->log_dirs->results[index];
    struct slice usable = view_bytes_text(arena, dir->usable_bytes), total = view_bytes_text(arena, dir->total_bytes);
    const char *text =
        ARENA_TEXT(arena, "node %d has %.*s of %.*s free in %.*s", node->id, SLICE_ARG(usable), SLICE_ARG(total), SLICE_ARG(dir->log_dir));
    long long full_in_seconds = index < facts->skiff_log_dirs_full_in_count ? facts->skiff_log_dirs_full_in[index] : -1;
    bool is_full = false;
    for (int32_t i = 0; i < facts->skiff_full_log_dirs_count; i++) is_full |= facts->skiff_full_log_dirs[i] == index;
    if (dir->error_code)
        findings_add(findings, PROBLEM_DISK_FAILED, node->id, "node %d cannot use %.*s", node->id, SLICE_ARG(dir->log_dir));
    else if (is_full)
        findings_add(findings, PROBLEM_DISK_FULL, node->id, "%s, and takes no records there (log.dir.reserved.bytes): the disk is full",
                     text);
    else if (full_in_seconds >= 0)
        findings_add(findings, PROBLEM_DISK_FULL_SOON, node->id, "%s, which will be full in about %lld min", text,
                     (full_in_seconds + 59) / 60);
    else if (dir->total_bytes > 0 && (double)dir->usable_bytes < FREE_SHARE_MIN * (double)dir->total_bytes)
        findings_add(findings, PROBLEM_DISK_FILLING, node->id, "%s", text);
    else if (dir->total_bytes > 0)
        findings_note(findings, "disk-space", node->id, "%s", text);
}

/* What a flush costs is a property of the disk and no fault. */
static void note_flushes(struct findings *findings, int32_t node, struct slice dir, int32_t flush_us)
{
    const char *gain = flush_us < NOTICED_FLUSH_US
                           ? "flush.policy=os on a topic would gain little"
                           : ARENA_TEXT(client_arena(findings->client),
                                        "a producer with acks=all that waits for each request sends at most %d a second. With "
                                        "flush.policy=os on its topic it does not wait, and a power cut can take the newest records",
                                        (1000000 + flush_us - 1) / flush_us);
    findings_note(findings, "flush", node, "node %d takes %.2f ms for a flush in %.*s: %s", node, flush_us / 1000.0, SLICE_ARG(dir), gain);
}

static void check_disks(struct findings *findings, const struct view_node *node)
{
    const struct api_versions_response *facts = node->facts;
    if (facts->skiff_stalled_log_dirs > 0)
        findings_add(findings, PROBLEM_DISK_HANGS, node->id, "node %d has log directories whose flushes hang (%d)", node->id,
                     facts->skiff_stalled_log_dirs);
    if (facts->skiff_flush_us > SLOW_FLUSH_US)
        findings_add(findings, PROBLEM_DISK_SLOW, node->id, "a flush on node %d takes %lld ms", node->id,
                     (long long)facts->skiff_flush_us / 1000);
    for (int32_t dir = 0; dir < node->log_dirs->results_count; dir++) {
        check_disk_space(findings, node, dir);
        if (dir < facts->skiff_log_dirs_flush_us_count && facts->skiff_log_dirs_flush_us[dir] > 0)
            note_flushes(findings, node->id, node->log_dirs->results[dir].log_dir, facts->skiff_log_dirs_flush_us[dir]);
    }
}

static void check_node_records(struct findings *findings, int32_t id, const struct api_versions_response *facts)
{
    if (facts->skiff_damaged_replicas > 0)
        findings_add(findings, PROBLEM_DAMAGED, id, "node %d has damaged records (%d replicas)", id, facts->skiff_damaged_replicas);
    if (facts->skiff_stuck_transactions > 0)
        findings_add(findings, PROBLEM_TRANSACTION_HANGS, id,
                     "node %d has transactions that do not end (%d), at which read_committed consumers stop", id,
                     facts->skiff_stuck_transactions);
    if (facts->skiff_table_partitions_behind > 0)
        findings_add(findings, PROBLEM_TABLE_BEHIND, id,
                     "node %d leads partitions (%d) of which the table lacks more than half of iceberg.hold.bytes", id,
                     facts->skiff_table_partitions_behind);
    if (facts->skiff_waiting_dead_letters > 0)
        findings_add(findings, PROBLEM_LETTERS_WAIT, id, "node %d cannot write dead letters of share groups (%lld)", id,
                     (long long)facts->skiff_waiting_dead_letters);
    if (facts->skiff_set_aside_logs > 0)
        findings_add(findings, PROBLEM_SET_ASIDE, id,
                     "node %d has set aside records that may have been acknowledged, and that their partition lacks (%d logs)", id,
                     facts->skiff_set_aside_logs);
    if (facts->skiff_unconfirmed_tails > 0)
        findings_add(findings, PROBLEM_UNCONFIRMED_TAILS, id,
                     "node %d came back after an outage with more records than the new leader has (%d logs)", id,
                     facts->skiff_unconfirmed_tails);
    if (facts->skiff_store_failing_seconds > 0)
        findings_add(findings, PROBLEM_STORE_FAILING, id,
                     "node %d has had errors of the object store for %d s, and keeps the records that it does not find there", id,
                     facts->skiff_store_failing_seconds);
}

/* ---- the object store ---- */

/* For a cluster of which no broker sees its own store. */
static const char *advice_for_store(enum store_access access)
{
    if (access == STORE_ACCESS_OTHER_CLUSTER)
        return "give this cluster another remote.log.storage.url. Only if the other cluster is permanently lost: skiff store take-over";
    if (access == STORE_ACCESS_BEHIND)
        return "if the original still runs, stop this copy, or give it another remote.log.storage.url. If this cluster is an old copy and "
               "the original is lost: skiff recover. If this is the original, stop the copy, and run: skiff store take-over";
    return "check remote.log.storage.url on all nodes. If it is right: skiff store take-over";
}

static void check_store_access(struct findings *findings, int32_t node, enum store_access access, bool has_owner)
{
    const char *text = ARENA_TEXT(client_arena(findings->client), "the object store of node %d %s", node, store_access_text(access));
    const char *same_place = "give it the remote.log.storage settings of the other nodes, mount the directory if it is one, and restart it";
    if (store_access_keeps_out(access))
        findings_add(findings, PROBLEM_STORE_KEEPS_OUT, node, "%s: the node writes and deletes nothing there", text)->kind.advice =
            has_owner ? same_place : advice_for_store(access);
    else if (access == STORE_ACCESS_UNKNOWN)
        findings_add(findings, PROBLEM_STORE_UNSEEN, node, "%s", text);
    else if (access == STORE_ACCESS_NONE && has_owner)
        findings_add(findings, PROBLEM_STORE_UNSEEN, node, "%s", text)->kind.advice = same_place;
}

/* Whether all brokers see one object store, whether that is this cluster's, and what it lacks. */
static void check_store(struct findings *findings, const struct view_node *nodes, size_t count)
{
    static const struct {
        enum store_trait trait;
        enum problem_id id;
    } TRAITS[] = {{STORE_KEEPS_VERSIONS, PROBLEM_STORE_VERSIONS},
                  {STORE_LACKS_CONDITIONS, PROBLEM_STORE_CONDITIONS},
                  {STORE_LACKS_CHECKSUMS, PROBLEM_STORE_CHECKSUMS}};
    size_t brokers = 0, owners = 0;
    int32_t traits = 0;
    for (size_t i = 0; i < count; i++) {
        if (!nodes[i].log_dirs) continue;
        brokers++;
        owners += store_access_of(nodes[i].facts->skiff_store_access) == STORE_ACCESS_OWNER;
        traits |= nodes[i].facts->skiff_store_traits;
    }
    for (size_t i = 0; i < count; i++)
        if (nodes[i].log_dirs) check_store_access(findings, nodes[i].id, store_access_of(nodes[i].facts->skiff_store_access), owners > 0);
    if (brokers > 0 && owners == brokers)
        findings_note(findings, "store-owner", FINDING_NO_NODE, "all brokers see the same object store, and it is this cluster's");
    for (size_t i = 0; i < ARRAY_COUNT(TRAITS); i++) {
        struct store_trait_words words = store_trait_words(TRAITS[i].trait);
        if (traits & (int32_t)TRAITS[i].trait)
            findings_add(findings, TRAITS[i].id, FINDING_NO_NODE, "%s", words.text)->kind.advice = words.cure;
    }
}

void findings_check_machines(struct findings *findings, const struct view_node *nodes, size_t count)
{
    const struct view_node *versioned = NULL;
    for (const struct view_node *node = nodes; node < nodes + count; node++) {
        const struct api_versions_response *facts = node->facts;
        if (!versioned && node->version.n) versioned = node;
        if (versioned && node->version.n) check_version(findings, node, versioned);
        if (!node->log_dirs) continue; /* it is no broker, or the user may not see the rest */
        if (facts->skiff_open_files > 0) check_open_files(findings, node->id, facts->skiff_open_files, facts->skiff_open_files_max);
        if (facts->skiff_busy_percents_count > 0)
            check_loops(findings, node->id, facts->skiff_busy_percents, facts->skiff_busy_percents_count);
        check_limits(findings, node->id, facts);
        check_disks(findings, node);
        check_node_records(findings, node->id, facts);
    }
    check_store(findings, nodes, count);
}
