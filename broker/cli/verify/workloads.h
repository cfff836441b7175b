/* The clients of a run. Each function has a thread, which calls it again whenever it returns before the run has ended. `index` tells the
 * threads of one function apart. */
#ifndef SKIFF_BROKER_CLI_VERIFY_WORKLOADS_H
#define SKIFF_BROKER_CLI_VERIFY_WORKLOADS_H

#include "broker/cli/verify/verifier.h"

/* Writes every VERIFY_PRODUCERS_MAX-th partition of the input, from `index` on. */
void workload_produce(struct verifier *v, int32_t index);
/* Reads the input as a member of the group. Member 0 stays; the others leave and join. */
void workload_consume(struct verifier *v, int32_t index);
/* Copies the input to the output, exactly once. */
void workload_pipeline(struct verifier *v, int32_t index);
void workload_read_output(struct verifier *v, int32_t index);
/* Reads both topics from the log start: at a bounded rate while the run lasts, and at full speed when it drains. */
void workload_read_history(struct verifier *v, int32_t index);

#endif
