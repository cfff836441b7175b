/* Reports on deleted topics on their way to the controller. See controller_channel.h. */
#include "broker/cluster/controller_internal.h"
#include "common/checked.h"
#include "common/mem.h"
#include "controller/metadata/deleted_records.h"

#define REPORTS_PER_REQUEST 1000 /* of each kind */

struct topic_report {
    struct uuid topic_id;
    bool wants_drop;
    int64_t delay_ms;
};

struct marker_report {
    struct image_marker marker;
    bool is_removed;
};

void controller_channel_report_deleted(struct controller_channel *cc, struct uuid topic_id, bool wants_drop, int64_t delay_ms)
{
    struct topic_report *report = map_get(&cc->topic_reports, MAP_KEY(&topic_id));
    if (!report) {
        report = mem_alloc(sizeof *report);
        report->topic_id = topic_id;
        map_put(&cc->topic_reports, MAP_KEY(&report->topic_id), report);
    }
    report->wants_drop |= wants_drop;
    report->delay_ms = max_i64(report->delay_ms, delay_ms);
    controller_schedule(cc);
}

void controller_channel_report_marker(struct controller_channel *cc, const struct image_marker *marker, bool is_removed)
{
    if (map_get(&cc->marker_reports, MAP_KEY(&marker->key))) return;
    struct marker_report *report = mem_alloc(sizeof *report);
    *report = (struct marker_report){*marker, is_removed};
    map_put(&cc->marker_reports, MAP_KEY(&report->marker.key), report);
    controller_schedule(cc);
}

void controller_drop_reports(struct controller_channel *cc)
{
    MAP_FOR_EACH (&cc->topic_reports, struct topic_report, report) mem_free(map_remove(&cc->topic_reports, MAP_KEY(&report->topic_id)));
    MAP_FOR_EACH (&cc->marker_reports, struct marker_report, report)
        mem_free(map_remove(&cc->marker_reports, MAP_KEY(&report->marker.key)));
}

static void on_report_answer(struct controller_rpc *rpc, const void *message, int64_t now_us)
{
    const Skiff__ReportDeletedResponse *response = message;
    if (!response) controller_rpc_failed(rpc, now_us);
    if (response) (void)controller_handle_outcome(rpc->owner, rpc, response->outcome, now_us);
    controller_schedule(rpc->owner);
}

struct packed_reports {
    Skiff__DeletedTopicReport topics[REPORTS_PER_REQUEST], *topic_pointers[REPORTS_PER_REQUEST];
    Skiff__PendingMarkerRecord markers[REPORTS_PER_REQUEST], *marker_pointers[REPORTS_PER_REQUEST];
};

static void pack_reports(const struct controller_channel *cc, struct packed_reports *packed, Skiff__ReportDeletedRequest *request)
{
    request->topics = packed->topic_pointers;
    request->markers = packed->marker_pointers;
    MAP_FOR_EACH (&cc->topic_reports, struct topic_report, report) {
        if (request->n_topics == REPORTS_PER_REQUEST) break;
        Skiff__DeletedTopicReport *row = &packed->topics[request->n_topics];
        skiff__deleted_topic_report__init(row);
        row->topic_id = pb_uuid_data(&report->topic_id);
        row->wants_drop = report->wants_drop;
        row->delay_ms = report->delay_ms;
        request->topics[request->n_topics++] = row;
    }
    MAP_FOR_EACH (&cc->marker_reports, struct marker_report, report) {
        if (request->n_markers == REPORTS_PER_REQUEST) break;
        Skiff__PendingMarkerRecord *row = &packed->markers[request->n_markers];
        *row = marker_to_record(&report->marker, report->is_removed);
        request->markers[request->n_markers++] = row;
    }
}

/* Reports that do not fit are dropped, too: their callers repeat them. */
void controller_send_reports(struct controller_channel *cc)
{
    struct packed_reports *packed = mem_alloc(sizeof *packed);
    Skiff__ReportDeletedRequest request = SKIFF__REPORT_DELETED_REQUEST__INIT;
    Skiff__Sender sender = controller_sender(cc);
    request.sender = &sender;
    request.broker_id = cc->options.node_id;
    pack_reports(cc, packed, &request);
    controller_send(cc, &cc->reporting, PRIVATE_API_REPORT_DELETED, &request.base, &skiff__report_deleted_response__descriptor,
                    on_report_answer);
    controller_drop_reports(cc);
    mem_free(packed);
}
