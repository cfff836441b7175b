/* Reads a directory of records that were set aside: the one in the job's options. A function that returns false has set the job's reason.
 */
#ifndef SKIFF_BROKER_CLI_BACKUP_SET_ASIDE_FILES_H
#define SKIFF_BROKER_CLI_BACKUP_SET_ASIDE_FILES_H

#include "broker/cli/backup/archive.h"

/* In the job's arena. */
struct set_aside {
    const char *topic;
    struct uuid topic_id;
    int32_t partition;
    const char **paths; /* of the segment files, by offset */
    size_t path_count;
    int64_t bad_bytes; /* that the last reading has skipped */
};

bool set_aside_open(struct job *job, struct set_aside *out);
/* Hands each batch to `take`, after its CRC is checked. Only a file with PLOG_ASIDE_DAMAGED may have bad ones, which are skipped. */
bool set_aside_read(struct job *job, struct set_aside *aside, archive_take_fn *take, void *context);
/* The partition of `route` has the batches below *end at their offsets, or has had them. 0 if that is another topic. */
bool set_aside_find_shared_end(struct job *job, struct set_aside *aside, struct topic_route *route, int64_t *end);

#endif
