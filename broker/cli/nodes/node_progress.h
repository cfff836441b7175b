/* What a job of `skiff node` prints to stdout: lines for people, or one JSON object for each (docs/operate/scaling.md). */
#ifndef SKIFF_BROKER_CLI_NODES_NODE_PROGRESS_H
#define SKIFF_BROKER_CLI_NODES_NODE_PROGRESS_H

#include "broker/cli/nodes/node_checks.h"

struct progress_sample {
    int64_t at_us, bytes_left, replicas_left;
};

/* Zero but for `job` at the start. */
struct node_progress {
    const struct node_job *job;
    int64_t rate; /* the throttle; 0: none */
    bool has_begun;
    int64_t began_us, print_from_us;
    int64_t replicas_total, bytes_total, busiest_bytes;
    struct progress_sample base, next_base, latest; /* the speed is that from `base` to `latest` */
};

void node_progress_measure(struct node_progress *progress, const struct node_work *work, int64_t now_us);
/* By the speed of the last minute, in replicas if only empty ones are left, or at first by the throttle. -1: not known, because nothing was
 * gained. */
int64_t node_progress_seconds_left(const struct node_progress *progress);
/* Prints the last measurement, unless one was printed a moment ago. */
void node_progress_print(struct node_progress *progress, struct arena *arena);
/* `event` is for JSON. */
void node_progress_say(const struct node_progress *progress, const char *event, const char *format, ...) PRINTF_LIKE(3, 4);

#endif
