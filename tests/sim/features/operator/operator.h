/* An operator who runs the real commands of `skiff` against the simulated cluster, on a host that no network partition cuts off.
 *
 * Some work cannot end while faults go on. So they pause some seconds after operator_begin(), and from then on the work must end.
 *
 *   N-SAYS  a command that fails says why */
#ifndef SKIFF_TESTS_SIM_FEATURES_OPERATOR_OPERATOR_H
#define SKIFF_TESTS_SIM_FEATURES_OPERATOR_OPERATOR_H

#include "tests/sim/kernel/seed.h"

struct client;
struct cluster;
struct cluster_node;

struct cluster_operator {
    struct sim_node *host;
    struct prng prng;
    int64_t calm_at_us; /* 0: no work is under way */
    bool is_calm;
    int64_t move_us;     /* of the workload, outside the calm */
    int64_t lag_us;      /* the most that a command waits before a request, so that faults fall between two of them */
    char command[512];   /* the last one ... */
    char complaint[256]; /* ... and the end of its stderr */
};

/* operator.c */
void operator_begin(struct cluster *cluster, const char *purpose);
void operator_end(struct cluster *cluster);
/* Whether to take a step that so many percent of the seeds take. `node` may be NULL. */
bool operator_decides(struct cluster *cluster, uint32_t percent, const char *step, const struct cluster_node *node);
void operator_rest(struct cluster *cluster, int64_t most_ms);
/* Waits a moment before the last command is repeated. Returns false if the run has failed, as it does when the calm has lasted too long. */
bool operator_may_retry(struct cluster *cluster);
bool operator_await(struct cluster *cluster, bool (*holds)(struct cluster *cluster), const char *what);
/* The node stays off until operator_switch_on(). */
void operator_switch_off(struct cluster_node *node, enum sim_crash how);
void operator_switch_on(struct cluster_node *node);
void operator_replace_disk(struct cluster_node *node);
/* Runs `skiff quorum add` until each controller votes. */
void operator_give_votes(struct cluster *cluster);

/* command.c. While faults go on, some of these are killed half-way. */
/* Runs `skiff` with these words. Returns whether it reported success. */
bool operator_run(struct cluster *cluster, const char *format, ...) PRINTF_LIKE(2, 3);
/* Calls `ask` with a client of broker/client, unless no broker answers. */
void operator_ask(struct cluster *cluster, void (*ask)(struct cluster *cluster, struct client *client));

#endif
