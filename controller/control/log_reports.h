/* Where the logs of a partition end, as brokers report it while the partition has no leader, or while they refuse to follow its leader
 * (Q-REFUSE). Elections use this (rules E4, E8 and E10 of partition_edit.h). Brokers repeat their reports, so they are kept only in the
 * memory of the active controller. Pure; one owner thread: the controller's. */
#ifndef SKIFF_CONTROLLER_CONTROL_LOG_REPORTS_H
#define SKIFF_CONTROLLER_CONTROL_LOG_REPORTS_H

#include "controller/metadata/image.h"
#include "gen/controller_rpc.pb-c.h"
#include "proto/partition_ids.h"

struct log_report {
    int32_t broker_id, last_epoch;
    int64_t broker_epoch, start_offset, end_offset;
    struct log_epochs epochs;
    int64_t first_us;                                                     /* when the broker first reported in its present registration */
    bool refuses_truncation, lacks_only_oldest, has_crashed, is_complete; /* as in LogReport of proto/controller_rpc.proto */
};

struct log_reports_key {
    struct uuid topic_id;
    int64_t partition; /* 64 bits, so that the key has no padding */
};

/* The reports of one leader epoch. */
struct partition_reports {
    struct log_reports_key key;
    int32_t leader_epoch, partition_epoch;
    int64_t since_us;  /* when the first report came; without a leader, the first one since the last change of the partition */
    int64_t waited_us; /* from then to the last report */
    uint32_t count;
    struct log_report *logs;
};

struct log_reports {
    struct map partitions; /* struct partition_reports by key */
};

void log_reports_init(struct log_reports *reports);
void log_reports_deinit(struct log_reports *reports);
void log_reports_clear(struct log_reports *reports);
/* Ignores reports of another leader epoch or broker epoch than the image has. */
void log_reports_add(struct log_reports *reports, const struct image *image, const Skiff__ReportLogsRequest *request, int64_t now_us);
/* Forgets the reports of leader epochs that have ended. */
void log_reports_expire(struct log_reports *reports, const struct image *image);
/* NULL if the current leader epoch has no reports, or if `reports` is NULL. */
const struct partition_reports *log_reports_get(const struct log_reports *reports, const struct image_topic *topic, int32_t partition);
/* NULL unless the broker has reported since its last registration. `reports` may be NULL. */
const struct log_report *log_report_of(const struct partition_reports *reports, const struct image *image, int32_t broker_id);
/* Whether `a` has a newer last epoch than `b`, or the same one and more records. */
bool log_report_is_ahead(const struct log_report *a, const struct log_report *b);
/* Whether `log` is shown to have every record of `other` that was not deleted on purpose. */
bool log_report_contains(const struct log_report *log, const struct log_report *other);
/* The same for logs that may be of two histories, whose epochs can collide: `log` must go on with a new epoch just where `other` ends. */
bool log_report_continues(const struct log_report *log, const struct log_report *other);

#endif
