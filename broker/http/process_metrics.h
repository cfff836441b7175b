/* Metrics that the system has about this process: processor time, memory, descriptors. Any thread. */
#ifndef SKIFF_BROKER_HTTP_PROCESS_METRICS_H
#define SKIFF_BROKER_HTTP_PROCESS_METRICS_H

#include "common/metrics.h"

/* Adds the metrics. Leaves out those that cannot be found out. */
void process_measure(struct metrics *metrics);
/* The open file descriptors and their limit; 0 for what cannot be found out. */
void process_count_descriptors(int64_t *used, int64_t *max);

#endif
