/* The commands of `skiff node` that change a cluster. The controller does the work (controller/control/move_control.h). A command checks
 * that it can be done, gives the order, and watches. It keeps nothing that it could not find out again, so it may be interrupted and
 * repeated at any point. */
#ifndef SKIFF_BROKER_CLI_NODES_NODE_JOB_H
#define SKIFF_BROKER_CLI_NODES_NODE_JOB_H

#include "broker/cli/command/options.h"

#define NODE_QUESTION_TIMEOUT_MS 5000

enum node_action {
    NODE_DRAIN,
    NODE_UNDRAIN,
    NODE_REMOVE, /* with a successor: `replace OLD NEW` */
    NODE_REFILL, /* `replace OLD` */
};

struct node_job {
    enum node_action action;
    int32_t id;
    int32_t successor; /* -1: none; for NODE_REFILL the node itself */
    const char *bootstrap;
    int64_t throttle;  /* bytes a second; 0: not given */
    int64_t timeout_s; /* 0: none */
    bool is_json, is_dry_run, allows_fewer_racks;
};

/* Returns the exit status. */
int node_job_run(const struct cli_command *command, const struct node_job *job);

#endif
