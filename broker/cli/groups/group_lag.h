/* How far a group of any kind is behind, and whether it catches up. For `skiff group`. */
#ifndef SKIFF_BROKER_CLI_GROUPS_GROUP_LAG_H
#define SKIFF_BROKER_CLI_GROUPS_GROUP_LAG_H

#include "broker/client/group_questions.h"

struct group_lag {
    struct group_rows rows; /* sorted: the partitions with an offset or an owner */
    int64_t records;        /* the sum of the rows whose lag is known */
    size_t unknown;         /* rows whose lag is not */
    size_t uncommitted;     /* rows without an offset, which count from the start of their log */
};
/* Returns a Kafka error. */
int16_t group_lag_load(struct client *client, const struct group_description *described, struct group_lag *lag);
/* ROW_UNKNOWN if the leader has not responded. */
int64_t group_lag_of_row(const struct group_row *row);

/* What the samples of a partition have shown. Zero at the start. */
struct partition_pace {
    int64_t first_end, last_end, first_position, last_position;
    int64_t first_us, last_us;
    /* A consumer commits every few seconds, so its speed is that from one commit to a later one. */
    int64_t commits, first_commit_us, last_commit_us, first_commit_position;
    bool has_begun;
};
void partition_pace_add(struct partition_pace *pace, int64_t now_us, int64_t position, int64_t end);

enum lag_direction { LAG_NOT_MEASURED, LAG_NONE, LAG_SHRINKS, LAG_STEADY, LAG_GROWS, LAG_STALLED };
struct lag_trend {
    enum lag_direction direction;
    double read_rate, write_rate; /* records a second */
    int64_t gone_in_ms;           /* when the last partition has caught up; -1: not at this speed */
    int64_t window_ms;
    size_t stalled; /* partitions with a lag whose offset has not moved */
};
struct lag_trend lag_trend_of(const struct partition_pace *paces, size_t count);
/* Samples the group for at most that long. It stops earlier once each partition with a lag has shown its speed. */
struct lag_trend group_lag_watch(struct client *client, const struct group_description *described, const struct group_lag *lag,
                                 int64_t window_ms);

#endif
