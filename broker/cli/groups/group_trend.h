/* How fast the lag of a group changes while `skiff group describe` watches it. */
#ifndef SKIFF_BROKER_CLI_GROUPS_GROUP_TREND_H
#define SKIFF_BROKER_CLI_GROUPS_GROUP_TREND_H

#include "broker/client/views/group_lag.h"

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
/* Samples a judged group for at most that long. It stops earlier once each partition with a lag has shown its speed. */
struct lag_trend group_lag_watch(struct client *client, const struct group_description *described, const struct group_lag *lag,
                                 int64_t window_ms);

#endif
