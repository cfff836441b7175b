/* The operator of backups.h. The archive is in a temporary folder of the real file system. */
#include "tests/sim/features/operator/backups.h"

#include "broker/client/client.h"
#include "broker/client/versions_internal.h"
#include "common/checked.h"
#include "tests/sim/cluster/faults_internal.h"
#include "tests/sim/kernel/sim_internal.h"

#include <ftw.h>
#include <stdlib.h>

#define COPY "topic9" /* the name of the restored topic, and the prefix of its groups */
/* The copy must keep all its records, and outlast a lost disk. The nodes' default segments are smaller than a user may set. */
#define COPY_SETTINGS                                                                                                                      \
    "--config retention.ms=-1 --config cleanup.policy=delete --config min.insync.replicas=2 --config file.delete.delay.ms=0 "              \
    "--config unclean.leader.election.enable=false --config segment.bytes=1048576"

_Static_assert(WORKLOAD_TOPICS_MAX <= 9, "no topic of the clients has the name of the copy");

static int remove_inner_entry(const char *path, const struct stat *, int, struct FTW *place) { return place->level > 0 ? remove(path) : 0; }

static void empty_folder(const char *folder) { ASSERT(nftw(folder, remove_inner_entry, 4, FTW_DEPTH | FTW_PHYS) == 0); }

/* Full disks may have dropped each topic that was deleted by mistake. */
static bool has_topic_left(const struct workload *workload)
{
    for (uint32_t t = 0; t < workload->topic_count; t++)
        if (!workload->topics[t].is_deleted && !workload->topics[t].is_expendable) return true;
    return false;
}

/* Returns the manifest, or NULL if the run has failed or nothing is left to back up. */
static Skiff__Backup *back_up(struct cluster *cluster, struct job *job)
{
    struct backups *backups = backups_of(cluster);
    for (;;) {
        empty_folder(backups->folder);
        backups_note_beginning(cluster);
        if (operator_run(cluster, "backup %s --timeout 5 --topic topic[0-9]", backups->folder)) break;
        backups->failed_backups++;
        if (!has_topic_left(&cluster->workload) || !operator_may_retry(cluster)) return NULL;
        if (operator_run(cluster, "restore %s --verify", backups->folder))
            verdict_fail(&cluster->verdict, "A-WHOLE", "a backup that has failed passes --verify");
    }
    Skiff__Backup *manifest = archive_read_manifest(job);
    if (!manifest) verdict_fail(&cluster->verdict, "A-WHOLE", "%s", job->reason);
    return manifest;
}

/* A restore keeps the names, so they are changed in the archive. */
static void keep_one_topic_renamed(struct cluster *cluster, struct job *job, Skiff__Backup *manifest)
{
    Skiff__BackupTopic *topic = manifest->topics[prng_below(&cluster->ops.prng, manifest->n_topics)];
    const char *folder = backups_of(cluster)->folder;
    const struct slice from = arena_printf(&job->arena, "%s/records/%s", folder, topic->name);
    ASSERT(rename((const char *)from.p, (const char *)arena_printf(&job->arena, "%s/records/" COPY, folder).p) == 0);
    topic->name = pb_lend(COPY);
    for (size_t g = 0; g < topic->n_groups; g++)
        topic->groups[g]->name = pb_lend_bytes(arena_printf(&job->arena, COPY "-%.*s", SLICE_ARG(pb_slice(topic->groups[g]->name))));
    manifest->topics[0] = topic;
    manifest->n_topics = 1;
    ASSERT(archive_finish(job, manifest));
}

/* By its id, so that a late request cannot hit the next copy. */
static void delete_copy(struct cluster *cluster, struct client *client)
{
    const struct image *image = cluster_newest_image(cluster);
    const struct image_topic *copy = image ? image_topic_by_name(image, SLICE_LITERAL(COPY)) : NULL;
    if (!copy) return;
    struct delete_topics_request_topics topic = {.name = SLICE_NULL, .topic_id = copy->id};
    const struct delete_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = 1000};
    (void)client_ask(client, CLIENT_ANY_NODE, VERSIONS(DELETE_TOPICS, 6, 6), &request);
}

/* The broker does not learn of the copy, and still answers the backup that follows. */
static void cut_off_broker(struct cluster *cluster, const struct cluster_node *node)
{
    faults_isolate(node, true, true, false);
    cluster->undo_network_at = sim_now_us(cluster->sim) + 10L * SIM_SECOND;
    cluster->ops.lag_us = 0;
    cluster_pass(cluster, cluster->session_timeout_ms * SIM_MS);
}

/* A restore lowers these. The offsets that transactions commit here are their numbers, and can be beyond the end. */
static void expect_lowered_offsets(const Skiff__BackupTopic *topic)
{
    for (size_t g = 0; g < topic->n_groups; g++)
        for (size_t i = 0; i < topic->groups[g]->n_offsets; i++) {
            Skiff__BackupOffset *saved = topic->groups[g]->offsets[i];
            saved->offset = min_i64(saved->offset, topic->partitions[saved->partition]->end_offset);
        }
}

static void restore_and_compare(struct cluster *cluster, struct job *job, Skiff__Backup *manifest)
{
    struct backups *backups = backups_of(cluster);
    const struct cluster_node *second = &cluster->nodes[cluster->workload.first_broker + 1]; /* which a command asks first */
    int factor = (int)min_i64(cluster->node_count - cluster->workload.first_broker, 3);
    if (factor == 3 && cluster->injects && operator_decides(cluster, 30, "stale-broker", second)) {
        cut_off_broker(cluster, second);
        factor = 2;
    }
    keep_one_topic_renamed(cluster, job, manifest);
    expect_lowered_offsets(manifest->topics[0]);
    const struct topic_digest saved = backups_digest(cluster, job, manifest->topics[0]);
    while (!operator_run(cluster, "restore %s --timeout 5 --replication-factor %d " COPY_SETTINGS, backups->folder, factor)) {
        backups->failed_restores++;
        if (!operator_may_retry(cluster)) return;
        operator_ask(cluster, delete_copy);
    }
    cluster->ops.lag_us = 0;
    const Skiff__Backup *again = back_up(cluster, job);
    if (!again) return;
    const Skiff__BackupTopic *copy = manifest_find(again, SLICE_LITERAL(COPY));
    if (!copy) {
        verdict_fail(&cluster->verdict, "A-WHOLE", "the backup lacks a topic that was filled before it began");
        return;
    }
    const struct topic_digest restored = backups_digest(cluster, job, copy);
    if (restored.records != saved.records || restored.offsets != saved.offsets)
        verdict_fail(&cluster->verdict, "A-RESTORED", "the restored topic has other %s than the backup",
                     restored.records != saved.records ? "records" : "committed offsets");
    backups->restores++;
}

static void back_up_and_restore(struct cluster *cluster)
{
    struct backups *backups = backups_of(cluster);
    const struct backup_options options = {.directory = backups->folder};
    const char *parent = getenv("TMPDIR");
    struct job job;
    (void)snprintf(backups->folder, sizeof backups->folder, "%s/skiff-sim-XXXXXX", parent ? parent : "/tmp");
    ASSERT(mkdtemp(backups->folder) != NULL);
    job_init(&job, &options);
    operator_begin(cluster, "backup and restore");
    cluster->ops.lag_us *= 10;
    operator_rest(cluster, 5000);
    Skiff__Backup *manifest = operator_decides(cluster, 100, "back-up", NULL) ? back_up(cluster, &job) : NULL;
    if (manifest) backups_check_archive(cluster, &job, manifest);
    if (manifest && operator_decides(cluster, 70, "restore-backup", NULL)) restore_and_compare(cluster, &job, manifest);
    operator_end(cluster);
    job_deinit(&job);
    empty_folder(backups->folder);
    ASSERT(remove(backups->folder) == 0);
}

static void report_backups(struct cluster *cluster, struct seed_run *run)
{
    const struct backups *backups = backups_of(cluster);
    seed_count_work(run, "records in backups", backups->saved_records, 5);
    seed_count(run, "offsets in backups", backups->saved_offsets, cluster->workload.groups ? 5 : 0);
    seed_count(run, "backups that failed or were killed", backups->failed_backups, 40);
    seed_count(run, "restores", backups->restores, 10);
    seed_count(run, "restores that failed or were killed", backups->failed_restores, 60);
    for (uint32_t p = 0; p < WORKLOAD_PARTITIONS_MAX; p++) sim_free(backups->partitions[p].values);
}

const struct sim_feature with_backup = {
    "backup",
    12,
    .state_size = sizeof(struct backups),
    .operate = back_up_and_restore,
    .finish = backups_check_gaps,
    .report = report_backups,
};
