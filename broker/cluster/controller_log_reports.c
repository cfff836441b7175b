/* Reports of where logs end, on their way to the controller. See controller_channel.h. */
#include "broker/cluster/controller_internal.h"
#include "common/checked.h"
#include "common/mem.h"
#include "controller/metadata/salvage.h"

#define LOG_REPORTS_PER_REQUEST 1000

static void on_log_reports_answer(struct controller_rpc *rpc, const void *message, int64_t now_us)
{
    const Skiff__ReportLogsResponse *response = message;
    if (response)
        (void)controller_handle_outcome(rpc->owner, rpc, response->outcome, now_us);
    else
        controller_rpc_failed(rpc, now_us);
    controller_schedule(rpc->owner);
}

void controller_send_log_reports(struct controller_channel *cc)
{
    size_t count = min_size(cc->log_report_count, LOG_REPORTS_PER_REQUEST);
    Skiff__LogReport *logs = mem_calloc(count, sizeof *logs);
    Skiff__Sender sender = controller_sender(cc);
    Skiff__ReportLogsRequest request = SKIFF__REPORT_LOGS_REQUEST__INIT;
    request.sender = &sender;
    request.broker_id = cc->options.node_id;
    request.broker_epoch = cc->broker_epoch;
    request.logs = (Skiff__LogReport **)mem_calloc(count, sizeof(void *));
    for (; request.n_logs < count; request.n_logs++) {
        struct replica_log_report *report = &cc->log_reports[--cc->log_report_count];
        Skiff__LogReport *log = request.logs[request.n_logs] = &logs[request.n_logs];
        skiff__log_report__init(log);
        log->topic_id = pb_uuid_data(&report->target.topic_id);
        log->partition = report->target.partition;
        log->leader_epoch = report->leader_epoch;
        log->last_epoch = report->last_epoch;
        log->end_offset = report->end_offset;
        log->refuses_truncation = report->refuses_truncation;
        log->lacks_only_oldest = report->lacks_only_oldest;
        log->has_crashed = report->has_crashed;
        log->is_complete = report->is_complete;
        log->start_offset = report->start_offset;
        log->epochs = report->epochs.epochs;
        log->epoch_ends = report->epochs.ends;
        log->n_epochs = log->n_epoch_ends = report->epochs.count;
    }
    controller_send(cc, &cc->log_reporting, PRIVATE_API_REPORT_LOGS, &request.base, &skiff__report_logs_response__descriptor,
                    on_log_reports_answer);
    mem_free((void *)request.logs);
    mem_free(logs);
}

void controller_channel_report_logs(struct controller_channel *cc, struct replica_log_report *reports, size_t count)
{
    mem_free(cc->log_reports);
    cc->log_reports = reports;
    cc->log_report_count = count;
    controller_schedule(cc);
}
