/* What a broker tells about its program and its machine. Kafka and older nodes leave some of it out. */
#include "broker/cli/command/table.h"
#include "broker/cli/doctor/exam_internal.h"
#include "broker/client/views/cluster_view.h"
#include "common/config/review.h"
#include "proto/codec.h"
#include "proto/errors.h"

#define SKEW_MS_MAX               2000
#define FILES_SHARE_MAX           0.8
#define FILES_LIMIT_MIN           4096
#define NOTICED_FLUSH_US          500 /* a shorter one is lost in the round trips */
#define SATURATED_PERCENT         90
#define FREE_SHARE_MIN            0.1

static void examine_version(struct exam *exam, int32_t node, struct slice version)
{
    if (slice_is_null(version)) return;
    if (slice_is_null(exam->version)) {
        exam->version = version;
        exam->version_node = node;
    }
    const char *text = EXAM_TEXT(exam, "node %d runs Skiff %.*s", node, SLICE_ARG(version));
    if (slice_equal(version, exam->version))
        exam_add(exam, FINDING_OK, "version", node, text, NULL);
    else
        exam_add(exam, FINDING_WARNING, "version", node,
                 EXAM_TEXT(exam, "%s, but node %d runs %.*s", text, exam->version_node, SLICE_ARG(exam->version)),
                 "finish the upgrade: install one version on all nodes, a node at a time");
}

/* The node has read its clock between the question and the answer, so a slow network cannot look like skew. */
static void examine_clock(struct exam *exam, int32_t node, int64_t told_ms, int64_t asked_ms)
{
    int64_t ahead_ms = told_ms - env_wall_ms(client_env(exam->client)), behind_ms = asked_ms - told_ms;
    if (ahead_ms <= SKEW_MS_MAX && behind_ms <= SKEW_MS_MAX)
        exam_add(exam, FINDING_OK, "clock", node, EXAM_TEXT(exam, "the clock of node %d agrees with this host's", node), NULL);
    else
        exam_add(exam, FINDING_WARNING, "clock", node,
                 EXAM_TEXT(exam, "the clock of node %d is %.0f s %s this host's", node,
                           (double)(ahead_ms > 0 ? ahead_ms : behind_ms) / 1000, ahead_ms > 0 ? "ahead of" : "behind"),
                 "run NTP on both (timedatectl set-ntp true): retention goes by timestamps, and records from an hour ahead are refused");
}

static void examine_open_files(struct exam *exam, int32_t node, int64_t used, int64_t max)
{
    const char *cure = NULL;
    if ((double)used > FILES_SHARE_MAX * (double)max)
        cure = "near the limit it takes no connections: look for a client that leaks them (ss -tn), or raise it (prlimit --pid PID "
               "--nofile=N)";
    else if (max < FILES_LIMIT_MIN)
        cure = "each connection needs one: raise the limit to 100000 (LimitNOFILE in the unit, or ulimit -n), and restart the node";
    exam_add(exam, cure ? FINDING_WARNING : FINDING_OK, "open-files", node,
             EXAM_TEXT(exam, "node %d has %lld of %lld files open", node, (long long)used, (long long)max), cure);
}

static void examine_loops(struct exam *exam, int32_t node, const int32_t *percents, int32_t count)
{
    int32_t busiest = 0;
    int64_t sum = 0;
    for (int32_t i = 0; i < count; i++) {
        if (percents[i] > percents[busiest]) busiest = i;
        sum += percents[i];
    }
    if (percents[busiest] < SATURATED_PERCENT) return;
    long long others = count > 1 ? (sum - percents[busiest]) / (count - 1) : percents[busiest];
    const char *text = count > 1
                           ? EXAM_TEXT(exam, "shard %d of node %d is saturated: busy %d%% of the time, the other shards %lld%%", busiest,
                                       node, percents[busiest], others)
                           : EXAM_TEXT(exam, "the only shard of node %d is saturated: busy %d%% of the time", node, percents[busiest]);
    const char *cure = others < SATURATED_PERCENT / 2 ? "spread the load over more partitions and connections: each uses one shard"
                                                      : "raise num.shards and restart the node if it has idle cores, or add nodes";
    exam_add(exam, FINDING_WARNING, "saturated", node, text,
             EXAM_TEXT(exam, "%s. If `top -H` shows no busy thread, the loop waits for the disk or for a core", cure));
}

static void examine_log_dir(struct exam *exam, int32_t node, const struct describe_log_dirs_response_results *dir, bool is_full,
                            int64_t full_in_seconds)
{
    static const char MAKE_ROOM[] =
        "enlarge the file system, delete topics, or lower retention.ms or retention.bytes; never delete files there";
    struct slice usable = table_bytes(client_arena(exam->client), dir->usable_bytes),
                 total = table_bytes(client_arena(exam->client), dir->total_bytes);
    const char *text =
        EXAM_TEXT(exam, "node %d has %.*s of %.*s free in %.*s", node, SLICE_ARG(usable), SLICE_ARG(total), SLICE_ARG(dir->log_dir));
    if (dir->error_code)
        exam_add(exam, FINDING_DEGRADED, "disk-failed", node, EXAM_TEXT(exam, "node %d cannot use %.*s", node, SLICE_ARG(dir->log_dir)),
                 "its log has the error: repair or replace the disk, and restart the node");
    else if (is_full)
        exam_add(exam, FINDING_ERROR, "disk-full", node,
                 EXAM_TEXT(exam, "%s, and takes no records there (log.dir.reserved.bytes): the disk is full", text), MAKE_ROOM);
    else if (full_in_seconds >= 0)
        exam_add(exam, FINDING_WARNING, "disk-filling", node,
                 EXAM_TEXT(exam, "%s, which will be full in about %lld min", text, (long long)(full_in_seconds + 59) / 60), MAKE_ROOM);
    else if (dir->total_bytes > 0 && (double)dir->usable_bytes < FREE_SHARE_MIN * (double)dir->total_bytes)
        exam_add(exam, FINDING_WARNING, "disk-space", node, text, MAKE_ROOM);
    else if (dir->total_bytes > 0)
        exam_add(exam, FINDING_OK, "disk-space", node, text, NULL);
}

/* A slow flush is a property of the disk and no fault, so this is never a warning. */
static void examine_flushes(struct exam *exam, int32_t node, struct slice dir, int32_t flush_us)
{
    const char *gain = flush_us < NOTICED_FLUSH_US
                           ? "flush.policy=os on a topic would gain little"
                           : EXAM_TEXT(exam,
                                       "a producer with acks=all that waits for each request sends at most %d a second. With "
                                       "flush.policy=os on its topic it does not wait, and a power cut can take the newest records",
                                       (1000000 + flush_us - 1) / flush_us);
    exam_add(exam, FINDING_OK, "flush", node,
             EXAM_TEXT(exam, "node %d takes %.2f ms for a flush in %.*s: %s", node, flush_us / 1000.0, SLICE_ARG(dir), gain), NULL);
}

static void add_silent_node(struct exam *exam, int32_t node)
{
    exam_add(exam, FINDING_WARNING, "not-checked", node, EXAM_TEXT(exam, "node %d: %s", node, client_reason(exam->client)),
             "see its log, or allow more time with --timeout-ms");
}

static void examine_disks(struct exam *exam, int32_t node, const struct api_versions_response *facts,
                          const struct describe_log_dirs_response *answer)
{
    if (!answer) add_silent_node(exam, node);
    if (facts->skiff_stalled_log_dirs > 0)
        exam_add(exam, FINDING_DEGRADED, "disk-hangs", node,
                 EXAM_TEXT(exam, "node %d has log directories whose flushes hang (%d)", node, facts->skiff_stalled_log_dirs),
                 "its log names them. Check their storage: they come back by themselves when it works again");
    for (int32_t dir = 0; answer && dir < answer->results_count; dir++) {
        bool is_full = false;
        for (int32_t i = 0; i < facts->skiff_full_log_dirs_count; i++) is_full |= facts->skiff_full_log_dirs[i] == dir;
        examine_log_dir(exam, node, &answer->results[dir], is_full,
                        dir < facts->skiff_log_dirs_full_in_count ? facts->skiff_log_dirs_full_in[dir] : -1);
        if (dir < facts->skiff_log_dirs_flush_us_count && facts->skiff_log_dirs_flush_us[dir] > 0)
            examine_flushes(exam, node, answer->results[dir].log_dir, facts->skiff_log_dirs_flush_us[dir]);
    }
}

static void examine_records(struct exam *exam, int32_t id, const struct api_versions_response *facts)
{
    if (facts->skiff_damaged_replicas > 0)
        exam_add(exam, FINDING_DEGRADED, "damaged", id,
                 EXAM_TEXT(exam, "node %d has damaged records (%d replicas)", id, facts->skiff_damaged_replicas),
                 "its log names them. They are repaired from another replica, if one runs: see SkiffReplicaDamaged in the runbook");
    if (facts->skiff_stuck_transactions > 0)
        exam_add(exam, FINDING_WARNING, "hanging-transactions", id,
                 EXAM_TEXT(exam, "node %d has transactions that do not end (%d), at which read_committed consumers stop", id,
                           facts->skiff_stuck_transactions),
                 "its log names the partitions: see skiff txn hanging");
    if (facts->skiff_set_aside_logs > 0)
        exam_add(
            exam, FINDING_WARNING, "set-aside", id,
            EXAM_TEXT(exam, "node %d has set aside records that may have been acknowledged, and that their partition lacks (%d logs)", id,
                      facts->skiff_set_aside_logs),
            "they are in the directories LOG_DIR/{,shard*/}*-stray with a file skiff.set-aside. `skiff set-aside restore DIR` produces "
            "them again, and `print` shows them; remove the directory when they are dealt with");
    if (facts->skiff_unconfirmed_tails > 0)
        exam_add(exam, FINDING_WARNING, "unconfirmed-tails", id,
                 EXAM_TEXT(exam, "node %d came back after an outage with more records than the new leader has (%d logs)", id,
                           facts->skiff_unconfirmed_tails),
                 "they are in LOG_DIR/{,shard*/}*-stray. If a broker was started from an old copy of its disk, they may have been "
                 "acknowledged: run `skiff set-aside restore DIR`. Otherwise remove the directory");
    if (facts->skiff_store_failing_seconds > 0)
        exam_add(exam, FINDING_WARNING, "store", id,
                 EXAM_TEXT(exam, "node %d has had errors of the object store for %d s, and keeps the records that it does not find there",
                           id, facts->skiff_store_failing_seconds),
                 "read its log lines with [tier], and check that remote.log.storage.url leads to the same place on all nodes");
}

void exam_config(struct exam *exam, int32_t node, const struct api_versions_response *facts)
{
    if (!facts || facts->skiff_findings_count == 0)
        exam_add(exam, FINDING_OK, "not-checked", node,
                 EXAM_TEXT(exam, "node %d does not tell this client about its ports: run skiff server --check-config there", node), NULL);
    for (int32_t i = 0; facts && i < facts->skiff_findings_count; i++) {
        const struct api_versions_response_skiff_findings *found = &facts->skiff_findings[i];
        const char *advice = found->kind == CONFIG_PORT_AS_EXPECTED ? NULL : EXAM_TEXT(exam, "%.*s", SLICE_ARG(found->advice));
        const char *check = found->kind == CONFIG_ALLOWS_FAULTS ? "faults" : found->kind < CONFIG_IGNORED ? "port" : "ignored-setting";
        exam_add(exam, advice ? FINDING_WARNING : FINDING_OK, check, node, EXAM_TEXT(exam, "node %d, %.*s", node, SLICE_ARG(found->text)),
                 advice);
    }
}

void exam_machine(struct exam *exam, const struct client_node *node)
{
    int64_t asked_ms = env_wall_ms(client_env(exam->client));
    struct api_versions_response *facts;
    struct describe_log_dirs_response *dirs;
    if (admin_node_facts(exam->client, node->id, &facts)) {
        add_silent_node(exam, node->id);
        return;
    }
    examine_version(exam, node->id, view_version_of(facts));
    if (facts->skiff_clock_ms > 0) examine_clock(exam, node->id, facts->skiff_clock_ms, asked_ms);
    if (admin_describe_log_dirs(exam->client, node->id, false, &dirs) == KAFKA_CLUSTER_AUTHORIZATION_FAILED)
        return; /* exam_cluster() says so, once */
    if (facts->skiff_clock_ms <= 0)
        exam_add(exam, FINDING_WARNING, "not-checked", node->id,
                 EXAM_TEXT(exam, "node %d does not report its clock and its open files", node->id),
                 "upgrade it, or look at `date` and /proc/PID/limits on its host");
    if (facts->skiff_open_files > 0) examine_open_files(exam, node->id, facts->skiff_open_files, facts->skiff_open_files_max);
    if (facts->skiff_busy_percents_count > 0) examine_loops(exam, node->id, facts->skiff_busy_percents, facts->skiff_busy_percents_count);
    examine_disks(exam, node->id, facts, dirs);
    examine_records(exam, node->id, facts);
    exam_config(exam, node->id, facts);
    exam_note_store(exam, node->id, facts);
}
