/* --chaos: a local cluster, and one fault after the other. The seed decides their kinds, nodes and lengths. Main thread.
 *
 * Both functions return NULL, or why the run cannot go on. */
#ifndef SKIFF_BROKER_CLI_VERIFY_CHAOS_H
#define SKIFF_BROKER_CLI_VERIFY_CHAOS_H

#include "broker/cli/command/local_cluster.h"
#include "broker/cli/verify/verifier.h"
#include "common/prng.h"

/* Zero at the start. The caller destroys `cluster`. */
struct chaos {
    struct local_cluster cluster;
    struct prng prng;
    const struct chaos_fault *fault; /* the current one, or NULL */
    uint32_t victims;                /* a bit for each node that has not been healed */
    uint32_t used;                   /* a bit for each kind of fault in this round */
    int64_t due_ms;                  /* when the fault ends, or the next begins */
};

/* Starts the cluster, and points the verifier at it. */
const char *chaos_start(struct chaos *chaos, struct verifier *v);
/* Does what is due, without blocking. Unless `wants_faults`, it only heals. */
const char *chaos_step(struct chaos *chaos, struct verifier *v, bool wants_faults);

#endif
