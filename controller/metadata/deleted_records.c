#include "controller/metadata/deleted_records.h"

#include "proto/pb.h"

void records_add_deleted_topic(struct records *records, Skiff__DeletionStep step, struct uuid topic_id,
                               const struct image_deleted_topic *deleted)
{
    Skiff__DeletedTopicRecord body;
    skiff__deleted_topic_record__init(&body);
    body.topic_id = pb_uuid_data(&topic_id);
    body.step = step;
    if (deleted) {
        body.deleted_ms = deleted->deleted_ms;
        body.delay_ms = deleted->delay_ms;
        body.left_ms = deleted->left_ms;
        body.next_producer_id = deleted->next_producer_id;
        body.was_name_reused = deleted->was_name_reused;
        body.dropped_by = deleted->dropped_by;
        body.n_dropped_by = deleted->dropped_count;
        if (deleted->name) body.name = deleted->name;
    }
    RECORDS_ADD(records, DELETED_TOPIC, deleted_topic, &body);
    records_cut(records);
}

void records_add_deletion_clock(struct records *records, int64_t elapsed_ms)
{
    Skiff__DeletionClockRecord body = SKIFF__DELETION_CLOCK_RECORD__INIT;
    body.elapsed_ms = elapsed_ms;
    RECORDS_ADD(records, DELETION_CLOCK, deletion_clock, &body);
    records_cut(records);
}

void records_add_pending_marker(struct records *records, struct image_marker marker, bool is_removed)
{
    Skiff__PendingMarkerRecord body = marker_to_record(&marker, is_removed);
    RECORDS_ADD(records, PENDING_MARKER, pending_marker, &body);
    records_cut(records);
}

Skiff__PendingMarkerRecord marker_to_record(struct image_marker *marker, bool is_removed)
{
    Skiff__PendingMarkerRecord record = SKIFF__PENDING_MARKER_RECORD__INIT;
    record.topic_id = pb_uuid_data(&marker->key.topic_id);
    record.partition = marker->key.partition;
    record.leader_epoch = marker->key.leader_epoch;
    record.producer_id = marker->key.producer_id;
    record.producer_epoch = marker->producer_epoch;
    record.coordinator_epoch = marker->coordinator_epoch;
    record.is_abort = marker->is_abort;
    record.removed = is_removed;
    return record;
}

bool marker_from_record(const Skiff__PendingMarkerRecord *record, struct image_marker *marker)
{
    if (record->partition < 0 || record->leader_epoch < 0 || record->producer_id < 0) return false;
    if (record->producer_epoch < 0 || record->producer_epoch > INT16_MAX || record->coordinator_epoch < 0) return false;
    *marker = (struct image_marker){
        .key = {.partition = record->partition, .leader_epoch = record->leader_epoch, .producer_id = record->producer_id},
        .producer_epoch = (int16_t)record->producer_epoch,
        .coordinator_epoch = record->coordinator_epoch,
        .is_abort = record->is_abort};
    return pb_uuid(record->topic_id, &marker->key.topic_id);
}
