/* What is wrong now, and what to do. A problem has the name and the threshold of its alert in deploy/monitoring/alerts.yml, which is also
 * its heading in docs/operate/runbook.md. They come in the runbook's order: the first one is the one to begin with. */
#include "broker/cli/console/page_internal.h"
#include "broker/client/views/diagnosis.h"
#include "broker/client/views/link_view.h"
#include "common/checked.h"

#include <ctype.h>
#include <stdarg.h>

#define FILLING_BELOW_PERCENT 20
#define SLOW_FLUSH_US         250000
#define FILES_USED_PERCENT    80
#define STORE_FAILING_S       900
#define LINK_LAG_MS           60000
#define LINK_OFFSETS_AGE_MS   300000
#define NAME_BYTES_MAX        200

struct problem_kind {
    const char *alert, *severity, *advice;
};
/* What the console links to. */
struct problem_subject {
    const char *key; /* "topic" or "group"; NULL: there is none */
    struct slice name;
    int32_t partition; /* of a topic */
};
static const struct problem_kind NO_CONTROLLER = {
    "SkiffNoActiveController", "critical",
    "Start the controllers that are down, or fix the network, until a majority runs. Do not empty any disk. If a majority of the disks is "
    "permanently lost, see `skiff recover --help`."};
static const struct problem_kind ROLLED_BACK = {
    "SkiffMetadataRolledBack", "critical",
    "Start all nodes, and run the command that `skiff doctor` names. Do not empty or restore any disk."};
static const struct problem_kind NO_BROKER_ANSWERS = {
    "SkiffNodeDown", "critical", "Start the brokers. If they run, read their logs and check their addresses with `skiff doctor`."};
static const struct problem_kind OFFLINE = {
    "SkiffPartitionsOffline", "critical",
    "Bring back the brokers that have their replicas, with their disks. The log of the active controller says which one each waits for."};
static const struct problem_kind UNDER_MIN_ISR = {
    "SkiffUnderMinIsr", "critical", "Start the missing brokers. A lower `min.insync.replicas` would put new records at risk."};
static const struct problem_kind DISK_FAILED = {"SkiffDiskFailed", "critical",
                                                "Read the error in the node's log, repair or replace the disk, and restart the node."};
static const struct problem_kind DISK_FULL = {
    "SkiffDiskFull", "critical",
    "Enlarge the file system, or lower `retention.bytes` of a large topic, which deletes its oldest whole segments; 0 deletes all its "
    "records. Do not delete files by hand."};
static const struct problem_kind NODE_DOWN = {
    "SkiffNodeDown", "warning", "Read in its log why it exited, and start it. If it runs, check its address with `skiff doctor`."};
static const struct problem_kind FENCED = {
    "SkiffBrokerFenced", "warning", "Start it. If it runs, read its log: let a recovery finish, or fix its connection to the controllers."};
static const struct problem_kind UNDER_REPLICATED = {
    "SkiffUnderReplicated", "warning",
    "Start the missing broker if it is down, and let it catch up. Do not restart another node meanwhile."};
static const struct problem_kind DAMAGED = {
    "SkiffReplicaDamaged", "critical",
    "The node's log names the partition. If a broker with another replica is down, start it: the repair follows."};
static const struct problem_kind SET_ASIDE = {
    "SkiffRecordsSetAside", "critical",
    "The node's log names the directories. Print their records with `skiff dump-log`, send those that count again, and remove them."};
static const struct problem_kind TRANSACTION_HANGS = {
    "SkiffTransactionHangs", "critical",
    "The node's log names the partition. Bring back the replicas of `__transaction_state`, or see `skiff transactions find-hanging`."};
static const struct problem_kind DISK_FULL_SOON = {
    "SkiffDiskFullSoon", "warning",
    "Find what grows. Enlarge the file system, or set `disk.priority=low` on a topic whose producers may be refused first."};
static const struct problem_kind DISK_FILLING = {
    "SkiffDiskFilling", "warning",
    "Enlarge the file system, add a node, or lower `retention.ms` of a large topic, which deletes its older records."};
static const struct problem_kind DISK_SLOW = {
    "SkiffDiskSlow", "warning", "If only this node is slow, repair or replace its disk. Otherwise get faster disks or more nodes."};
static const struct problem_kind OUT_OF_FILES = {
    "SkiffOutOfFiles", "warning", "Look for a client that leaks connections, or raise the limit (`LimitNOFILE` under systemd)."};
static const struct problem_kind STORE_FAILING = {
    "SkiffStoreFailing", "warning",
    "The node's log has the store's response. Until that is fixed, the brokers keep the records, and their disks fill."};
static const struct problem_kind GROUP_LAG = {
    "SkiffGroupLag", "warning",
    "Start its consumers, or add some, up to one for each partition. Retention may delete records before the group has read them."};
static const struct problem_kind REBALANCING = {"SkiffGroupLag", "warning", "It reads little meanwhile: " REBALANCES_ADVICE "."};
static const struct problem_kind LINK_BEHIND = {"SkiffLinkBehind", "warning", "`skiff link status` gives the reason."};
static const struct problem_kind SOURCE_GROWS = {"SkiffLinkSourceGrows", "critical",
                                                 "Move the remaining producers here. `skiff link status` lists their records."};
static const struct problem_kind NOT_CHECKED = {"NotChecked", "warning",
                                                "Use a login with Describe on the cluster; for visitors, in `admin.http.command.config`."};
static const struct problem_kind UNFINISHED_UPGRADE = {
    "SkiffMixedVersions", "warning", "Run `skiff features upgrade` when you no longer need to downgrade to the old version."};
static const struct problem_kind FEW_VOTERS = {"SkiffFewVoters", "warning", "Give another controller a vote with `skiff quorum add`."};
static const struct problem_kind MIXED_VERSIONS = {"SkiffMixedVersions", "warning", "Finish the upgrade, one node at a time."};

#define put_problem(json, kind, ...) put_problem_of(json, kind, (struct problem_subject){0}, __VA_ARGS__)
static void put_problem_of(struct json *json, const struct problem_kind *kind, struct problem_subject subject, const char *format, ...)
    PRINTF_LIKE(4, 5);
static void put_problem_of(struct json *json, const struct problem_kind *kind, struct problem_subject subject, const char *format, ...)
{
    char text[2048];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    json_begin_object(json, NULL);
    json_put_text(json, "alert", slice_str(kind->alert));
    json_put_text(json, "severity", slice_str(kind->severity));
    json_put_text(json, "text", slice_str(text));
    json_put_text(json, "advice", slice_str(kind->advice));
    if (subject.key) json_put_text(json, subject.key, subject.name);
    if (subject.key && subject.partition >= 0) json_put_number(json, "partition", subject.partition);
    json_end(json);
}

/* ---- partitions ---------------------------------------------------------------------------------------------------- */

/* Without a controller the metadata goes on naming dead brokers as leaders and as in sync. */
static bool is_broker_lost(const struct cluster_view *view, int32_t id)
{
    const struct view_node *node = view_node(view, id);
    return !node || (view->active_controller < 0 && !node->has_answered);
}

static bool lacks_live_leader(const struct cluster_view *view, const struct view_partition *partition)
{
    return is_broker_lost(view, partition->leader);
}

static bool lacks_min_isr(const struct cluster_view *view, const struct view_partition *partition)
{
    bool is_stuck = (int32_t)partition->isr.count < min_i32(partition->min_isr, (int32_t)partition->replicas.count);
    /* acks=all waits for every member of the ISR, and only a controller can remove a dead one. */
    for (uint32_t i = 0; i < partition->isr.count; i++) is_stuck |= is_broker_lost(view, partition->isr.ids[i]);
    return is_stuck && !lacks_live_leader(view, partition);
}

static bool lacks_some_replica(const struct cluster_view *view, const struct view_partition *partition)
{
    return !lacks_live_leader(view, partition) && view_is_under_replicated(partition);
}

static void put_partitions_of_cause(struct json *json, const struct cluster_view *view, const struct problem_kind *kind,
                                    enum partition_cause cause, bool (*is_hit)(const struct cluster_view *, const struct view_partition *),
                                    const char *what)
{
    const struct view_partition *example = NULL;
    size_t count = 0;
    for (size_t i = 0; i < view->partition_count; i++) {
        if (!is_hit(view, &view->partitions[i]) || diagnose_partition(view, &view->partitions[i]) != cause) continue;
        if (!example || example->is_internal) example = &view->partitions[i];
        count++;
    }
    if (!example) return;
    struct problem_subject subject = {"topic", example->topic, example->index};
    if (count == 1)
        put_problem_of(json, kind, subject, "Partition %.*s-%d has %s.", SLICE_ARG(example->topic), example->index, what);
    else
        put_problem_of(json, kind, subject, "%zu partitions, such as %.*s-%d, have %s.", count, SLICE_ARG(example->topic), example->index,
                       what);
}

/* A full disk is a problem of its own, which says all. */
static void put_partition_problem(struct json *json, const struct cluster_view *view, const struct problem_kind *kind,
                                  bool (*is_hit)(const struct cluster_view *, const struct view_partition *), const char *what)
{
    for (enum partition_cause cause = 0; cause < CAUSE_COUNT; cause++) {
        char advice[512];
        (void)snprintf(advice, sizeof advice, "%c%s.", toupper(*partition_cause_advice(cause)), partition_cause_advice(cause) + 1);
        struct problem_kind of_cause = {kind->alert, kind->severity, cause == CAUSE_BROKER_DOWN ? kind->advice : advice};
        if (cause != CAUSE_DISK_FULL) put_partitions_of_cause(json, view, &of_cause, cause, is_hit, what);
    }
}

/* ---- nodes --------------------------------------------------------------------------------------------------------- */

static void put_disk_failures(struct json *json, const struct view_node *node, const struct api_versions_response *vitals)
{
    if (!node->log_dirs) return;
    for (int32_t i = 0; i < node->log_dirs->results_count; i++)
        if (node->log_dirs->results[i].error_code)
            put_problem(json, &DISK_FAILED, "%.*s on node %d has failed.", SLICE_ARG(node->log_dirs->results[i].log_dir), node->id);
    if (vitals->skiff_stalled_log_dirs > 0) put_problem(json, &DISK_FAILED, "A log directory of node %d hangs.", node->id);
    if (vitals->skiff_full_log_dirs_count > 0)
        put_problem(json, &DISK_FULL, "A log directory of node %d is full and takes no records.", node->id);
}

static void put_shortages(struct json *json, const struct view_node *node, const struct api_versions_response *vitals)
{
    if (!node->log_dirs) return;
    for (int32_t i = 0; i < node->log_dirs->results_count; i++) {
        const struct describe_log_dirs_response_results *dir = &node->log_dirs->results[i];
        if (dir->error_code || dir->total_bytes < 100 || view_node_is_full(node)) continue;
        long long seconds = i < vitals->skiff_log_dirs_full_in_count ? vitals->skiff_log_dirs_full_in[i] : -1;
        if (seconds >= 0)
            put_problem(json, &DISK_FULL_SOON, "%.*s on node %d will be full in about %lld min.", SLICE_ARG(dir->log_dir), node->id,
                        (seconds + 59) / 60);
        long long percent = dir->usable_bytes / (dir->total_bytes / 100);
        if (percent < FILLING_BELOW_PERCENT)
            put_problem(json, &DISK_FILLING, "%.*s on node %d has %lld%% of its space left.", SLICE_ARG(dir->log_dir), node->id, percent);
    }
    long long flush_us = vitals->skiff_flush_us, files = vitals->skiff_open_files, files_max = vitals->skiff_open_files_max;
    if (flush_us > SLOW_FLUSH_US) put_problem(json, &DISK_SLOW, "A flush on node %d takes %lld ms.", node->id, flush_us / 1000);
    if (files_max > 0 && files * 100 / files_max >= FILES_USED_PERCENT)
        put_problem(json, &OUT_OF_FILES, "Node %d uses %lld of its %lld file descriptors.", node->id, files, files_max);
    if (vitals->skiff_damaged_replicas > 0)
        put_problem(json, &DAMAGED, "Replicas on node %d with damaged records: %d.", node->id, vitals->skiff_damaged_replicas);
    long long asides = (long long)vitals->skiff_set_aside_logs + vitals->skiff_unconfirmed_tails;
    if (asides > 0)
        put_problem(json, &SET_ASIDE, "Directories on node %d with records that their partition has lost: %lld.", node->id, asides);
    if (vitals->skiff_stuck_transactions > 0)
        put_problem(json, &TRANSACTION_HANGS, "Transactions on node %d that do not end: %d.", node->id, vitals->skiff_stuck_transactions);
    if (vitals->skiff_store_failing_seconds >= STORE_FAILING_S)
        put_problem(json, &STORE_FAILING, "Calls of node %d to the object store have been failing for %d min.", node->id,
                    vitals->skiff_store_failing_seconds / 60);
}

static void put_absence(struct json *json, const struct view_node *node)
{
    if (node->is_broker && !node->is_up)
        put_problem(json, &FENCED, "Node %d is down or cut off, and serves no clients.", node->id);
    else if (node->is_broker && !node->has_answered)
        put_problem(json, &NODE_DOWN, "Node %d does not answer at %.*s:%d.", node->id, SLICE_ARG(node->host), node->port);
    else if (node->is_voter && !node->is_voting)
        put_problem(json, &NODE_DOWN, "Node %d has a vote, but takes no part in the quorum.", node->id);
}

static void put_membership_problems(struct json *json, const struct cluster_view *view)
{
    struct slice version = SLICE_NULL, other = SLICE_NULL;
    struct quorum_size size;
    int level = 0, supported = 0;
    for (size_t i = 0; i < view->node_count; i++) {
        const struct view_node *node = &view->nodes[i];
        if (!version.n) version = node->version;
        if (node->version.n && !slice_equal(node->version, version)) other = node->version;
    }
    if (diagnose_few_voters(view, &size))
        put_problem(json, &FEW_VOTERS, "Only %zu of %zu nodes can vote: the quorum stops if one voter fails.", size.voters, size.nodes);
    if (other.n)
        put_problem(json, &MIXED_VERSIONS, "Some nodes run %.*s, others %.*s.", SLICE_ARG(version), SLICE_ARG(other));
    else if (diagnose_unfinished_upgrade(view, &level, &supported))
        put_problem(json, &UNFINISHED_UPGRADE, "The upgrade is not finished: skiff.version is %d, and the nodes support %d.", level,
                    supported);
}

static void put_link_problems(struct page_job *job)
{
    size_t count = 0;
    const struct link_view *views = page_load_links(job, &count);
    for (size_t i = 0; i < count; i++) {
        const Skiff__LinkSyncStatus *sync = views[i].sync;
        struct link_lag lag = link_lag_of(views[i].topics, views[i].topic_count);
        if (lag.state == LINK_STUCK || lag.ms > LINK_LAG_MS || (sync && sync->offsets_age_ms > LINK_OFFSETS_AGE_MS))
            put_problem(&job->json, &LINK_BEHIND, "Link %s is %s.", views[i].link->name, lag.state == LINK_STUCK ? "stuck" : "behind");
        if (sync && sync->source_growth > 0)
            put_problem(&job->json, &SOURCE_GROWS, "Link %s has ended, but its source has more records.", views[i].link->name);
    }
}

/* ---- all of them --------------------------------------------------------------------------------------------------- */

void page_put_problems(struct page_job *job, const struct cluster_view *view, const struct api_versions_response *vitals,
                       const struct page_laggards *laggards)
{
    struct json *json = &job->json;
    const struct page_order *order = &job->order;
    json_begin_array(json, "problems");
    if (order->outlook.is_rolled_back) {
        put_problem(json, &ROLLED_BACK, "The metadata has gone back in time, and no node serves clients.");
        json_end(json);
        return;
    }
    if (view->active_controller < 0)
        put_problem(json, &NO_CONTROLLER,
                    "Node %d reaches no active controller. Without one no failed leader is replaced, and groups stop.%s", order->node_id,
                    order->outlook.silent_controllers);
    if (view->node_count == 0)
        put_problem(json, job->lacks_login ? &NOT_CHECKED : &NO_BROKER_ANSWERS, "The cluster cannot be shown, because %s.", job->error);
    if (view->is_denied) put_problem(json, &NOT_CHECKED, "Voters and disks are not checked: " VIEW_DENIED_TEXT ".");
    for (size_t i = 0; i < view->node_count; i++) put_disk_failures(json, &view->nodes[i], &vitals[i]);
    put_partition_problem(json, view, &OFFLINE, lacks_live_leader, "no leader, and can be neither read nor written");
    put_partition_problem(json, view, &UNDER_MIN_ISR, lacks_min_isr, "too few replicas in sync for acks=all");
    if (*order->not_ready && order->port) put_problem(json, &FENCED, "Node %d is not ready: %s.", order->node_id, order->not_ready);
    for (size_t i = 0; i < view->node_count; i++) put_absence(json, &view->nodes[i]);
    put_partition_problem(json, view, &UNDER_REPLICATED, lacks_some_replica, "a replica that is not in sync");
    for (size_t i = 0; i < view->node_count; i++) put_shortages(json, &view->nodes[i], &vitals[i]);
    struct slice worst = slice_make(laggards->worst.p, min_size(laggards->worst.n, NAME_BYTES_MAX));
    if (laggards->count > 0)
        put_problem_of(json, &GROUP_LAG, (struct problem_subject){"group", laggards->worst, -1}, "Group %.*s is %lld records behind%s%s.",
                       SLICE_ARG(worst), (long long)laggards->worst_lag,
                       laggards->worst_uncommitted ? ", counting all of the partitions in which it has committed nothing" : "",
                       laggards->count > 1 ? ", and it is not the only one" : "");
    if (laggards->rebalancing)
        put_problem_of(json, &REBALANCING, (struct problem_subject){"group", laggards->rebalancing_group, -1}, "%s", laggards->rebalancing);
    if (view->node_count > 0 && !view->is_denied && !job->lacks_brokers) put_link_problems(job);
    put_membership_problems(json, view);
    json_end(json);
}
