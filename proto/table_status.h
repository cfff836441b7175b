/* What the writer of a topic's table tells the cluster. It commits the table's offsets to a group, and its status as the metadata of
 * partition 0. Replicas read the offsets to know what they must keep, and views read the status. No state: any thread. */
#ifndef SKIFF_PROTO_TABLE_STATUS_H
#define SKIFF_PROTO_TABLE_STATUS_H

#include "common/arena.h"
#include "common/json.h"

#define TABLE_GROUP_PREFIX       "skiff-table."
#define TABLE_RESUME_REQUEST     "resume" /* `skiff table resume` commits this in place of a status */
#define TABLE_RESUME_AT_OFFSETS  "resume-at-same-offsets"
#define TABLE_STATUS_TEXT_MAX    900u     /* of each text, so that the whole fits offset.metadata.max.bytes */
#define TABLE_HEARTBEAT_MS       30000    /* a writer repeats its status this often between two rounds */
#define TABLE_RETENTION_MS_LEAST 86400000 /* rows expire by the day */

enum table_mode { TABLE_OFF, TABLE_APPEND, TABLE_LATEST, TABLE_MODES };
extern const char *const table_mode_names[TABLE_MODES];
/* TABLE_OFF for any other text. */
enum table_mode table_mode_parse(struct slice name);

enum table_condition {
    TABLE_UNKNOWN, /* no writer has reported */
    TABLE_RUNNING,
    TABLE_WAITING, /* for something that is down; it tries again by itself */
    TABLE_STOPPED, /* until a person acts */
    TABLE_CONDITIONS
};
extern const char *const table_condition_names[TABLE_CONDITIONS];

/* A number is -1 if it is not known. Times are since 1970. */
struct table_status {
    enum table_condition condition;
    int64_t rows, bad_rows, files;
    int64_t missed_offsets; /* that were deleted before the table had them */
    int64_t missed_ms;      /* of the last gap */
    int64_t diverged_ms;    /* of the last gap of unknown size, which an unclean election has left */
    int64_t doubted_ms;     /* of the last change by another engine that may have been a rollback, and so a gap */
    int64_t committed_ms, reported_ms;
    int64_t troubled_ms; /* since when it waits or is stopped */
    int64_t writer_node; /* whose worker has reported; -1: `skiff table run` has */
    struct slice name;   /* in its catalog, with the namespace */
    struct slice location, reason;
    struct slice topic_id; /* to which the offsets belong; may be null */
    struct slice table_id; /* Iceberg's uuid; may be null */
};
#define TABLE_STATUS_UNKNOWN                                                                                                               \
    ((struct table_status){.rows = -1,                                                                                                     \
                           .bad_rows = -1,                                                                                                 \
                           .files = -1,                                                                                                    \
                           .missed_offsets = -1,                                                                                           \
                           .missed_ms = -1,                                                                                                \
                           .diverged_ms = -1,                                                                                              \
                           .doubted_ms = -1,                                                                                               \
                           .committed_ms = -1,                                                                                             \
                           .reported_ms = -1,                                                                                              \
                           .troubled_ms = -1,                                                                                              \
                           .writer_node = -1})

struct slice table_status_encode(const struct table_status *status, struct arena *arena);
/* Takes any text. The result points into it. */
struct table_status table_status_decode(struct slice text);
/* Adds its members to the open object. */
void table_status_put_json(const struct table_status *status, struct json *json);

/* For how long the table has been in trouble, or its writer silent; otherwise 0. Without any report that counts from `since_ms`. */
int64_t table_status_stuck_ms(const struct table_status *status, int64_t since_ms, int64_t now_ms);
/* Whether it has missed records within the last day. */
bool table_status_has_recent_gap(const struct table_status *status, int64_t now_ms);
/* Says what a table with a gap lacks, and why. */
const char *table_status_explain_gap(const struct table_status *status, struct arena *arena);

#endif
