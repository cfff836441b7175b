/* The metadata records of deleted topics that are kept (image_deleted.h). Each records_add_...() ends with records_cut(). */
#ifndef SKIFF_CONTROLLER_METADATA_DELETED_RECORDS_H
#define SKIFF_CONTROLLER_METADATA_DELETED_RECORDS_H

#include "controller/metadata/image_deleted.h"
#include "controller/metadata/records.h"

/* `deleted` is NULL for PURGE. Its name is NULL, except in a snapshot and for an UNDELETE under another name. */
void records_add_deleted_topic(struct records *records, Skiff__DeletionStep step, struct uuid topic_id,
                               const struct image_deleted_topic *deleted);
void records_add_deletion_clock(struct records *records, int64_t elapsed_ms);
void records_add_pending_marker(struct records *records, struct image_marker marker, bool is_removed);

/* The record borrows from `marker`. */
Skiff__PendingMarkerRecord marker_to_record(struct image_marker *marker, bool is_removed);
/* False: the record has a value that no marker can have. */
NODISCARD bool marker_from_record(const Skiff__PendingMarkerRecord *record, struct image_marker *marker);

#endif
