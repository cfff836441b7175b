/* See log_reports.h. */
#include "controller/control/log_reports.h"

#include "common/mem.h"
#include "proto/pb.h"

void log_reports_init(struct log_reports *reports) { map_init(&reports->partitions, 0); }

static void free_partition_reports(struct partition_reports *partition)
{
    mem_free(partition->logs);
    mem_free(partition);
}

void log_reports_deinit(struct log_reports *reports)
{
    MAP_FOR_EACH (&reports->partitions, struct partition_reports, partition) free_partition_reports(partition);
    map_deinit(&reports->partitions);
}

void log_reports_clear(struct log_reports *reports)
{
    log_reports_deinit(reports);
    log_reports_init(reports);
}

static struct partition_reports *find_or_create_reports(struct log_reports *reports, struct log_reports_key key)
{
    struct partition_reports *partition = map_get(&reports->partitions, MAP_KEY(&key));
    if (partition) return partition;
    partition = mem_alloc(sizeof *partition);
    *partition = (struct partition_reports){.key = key, .leader_epoch = -1};
    map_put(&reports->partitions, MAP_KEY(&partition->key), partition);
    return partition;
}

static void add_log_report(struct partition_reports *partition, const struct image_partition *now, struct log_report report, int64_t now_us)
{
    bool is_new_epoch = partition->leader_epoch != now->leader_epoch;
    if (is_new_epoch) partition->count = 0;
    if (is_new_epoch || (now->leader == NO_LEADER && partition->partition_epoch != now->partition_epoch)) partition->since_us = now_us;
    partition->leader_epoch = now->leader_epoch;
    partition->partition_epoch = now->partition_epoch;
    partition->waited_us = now_us - partition->since_us;
    uint32_t at = 0;
    while (at < partition->count && partition->logs[at].broker_id != report.broker_id) at++;
    bool is_repeated = at < partition->count && partition->logs[at].broker_epoch == report.broker_epoch;
    report.first_us = is_repeated ? partition->logs[at].first_us : now_us;
    if (at == partition->count) partition->logs = mem_realloc(partition->logs, ++partition->count, sizeof *partition->logs);
    partition->logs[at] = report;
}

void log_reports_add(struct log_reports *reports, const struct image *image, const Skiff__ReportLogsRequest *request, int64_t now_us)
{
    const struct image_broker *broker = image_broker_get(image, request->broker_id);
    if (!broker || broker->epoch != request->broker_epoch) return;
    for (size_t i = 0; i < request->n_logs; i++) {
        const Skiff__LogReport *log = request->logs[i];
        struct log_reports_key key = {.partition = log->partition};
        const struct image_partition *now =
            pb_uuid(log->topic_id, &key.topic_id) ? image_partition_get(image, key.topic_id, log->partition) : NULL;
        if (!now || now->leader_epoch != log->leader_epoch || !node_ids_contain(image_replicas(now), broker->id)) continue;
        struct log_report report = {.broker_id = broker->id,
                                    .last_epoch = log->last_epoch,
                                    .broker_epoch = broker->epoch,
                                    .has_crashed = log->has_crashed,
                                    .is_complete = log->is_complete,
                                    .start_offset = log->start_offset,
                                    .end_offset = log->end_offset,
                                    .refuses_truncation = log->refuses_truncation,
                                    .lacks_only_oldest = log->lacks_only_oldest};
        for (size_t e = 0; e < LOG_EPOCHS_MAX && e < log->n_epochs && e < log->n_epoch_ends; e++) {
            report.epochs.epochs[e] = log->epochs[e];
            report.epochs.ends[report.epochs.count++] = log->epoch_ends[e];
        }
        add_log_report(find_or_create_reports(reports, key), now, report, now_us);
    }
}

void log_reports_expire(struct log_reports *reports, const struct image *image)
{
    struct map kept;
    if (map_count(&reports->partitions) == 0) return;
    map_init(&kept, 0);
    MAP_FOR_EACH (&reports->partitions, struct partition_reports, partition) {
        const struct image_partition *now = image_partition_get(image, partition->key.topic_id, (int32_t)partition->key.partition);
        if (now && now->leader_epoch == partition->leader_epoch)
            map_put(&kept, MAP_KEY(&partition->key), partition);
        else
            free_partition_reports(partition);
    }
    map_deinit(&reports->partitions);
    reports->partitions = kept;
}

const struct partition_reports *log_reports_get(const struct log_reports *reports, const struct image_topic *topic, int32_t partition)
{
    struct log_reports_key key = {topic->id, partition};
    const struct partition_reports *found = reports ? map_get(&reports->partitions, MAP_KEY(&key)) : NULL;
    return found && found->leader_epoch == topic->partitions[partition].leader_epoch ? found : NULL;
}

const struct log_report *log_report_of(const struct partition_reports *reports, const struct image *image, int32_t broker_id)
{
    const struct image_broker *broker = image_broker_get(image, broker_id);
    for (uint32_t i = 0; reports && broker && i < reports->count; i++)
        if (reports->logs[i].broker_id == broker_id && reports->logs[i].broker_epoch == broker->epoch) return &reports->logs[i];
    return NULL;
}

bool log_report_is_ahead(const struct log_report *a, const struct log_report *b)
{
    return a->last_epoch != b->last_epoch ? a->last_epoch > b->last_epoch : a->end_offset > b->end_offset;
}

bool log_report_contains(const struct log_report *log, const struct log_report *other)
{
    if (!log->is_complete || log->start_offset < other->start_offset) return false;
    for (uint32_t i = 0; i < log->epochs.count; i++)
        if (log->epochs.epochs[i] == other->last_epoch && log->epochs.ends[i] >= other->end_offset) return true;
    return log->start_offset >= other->end_offset;
}

bool log_report_continues(const struct log_report *log, const struct log_report *other)
{
    for (uint32_t i = 0; i < log->epochs.count; i++)
        if (log->epochs.epochs[i] == other->last_epoch && log->epochs.ends[i] > other->end_offset) return false;
    return log_report_contains(log, other);
}
