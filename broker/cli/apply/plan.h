/* The changes that make a cluster match a file, and the requests that make them. */
#ifndef SKIFF_BROKER_CLI_APPLY_PLAN_H
#define SKIFF_BROKER_CLI_APPLY_PLAN_H

#include "broker/cli/admin/config_loss.h"
#include "broker/cli/apply/spared.h"

/* In the order in which they are made: what cannot be taken back comes last. */
enum plan_action { PLAN_CREATE, PLAN_ALTER, PLAN_GROW, PLAN_DELETE, PLAN_ACTIONS };

struct plan_change {
    enum plan_action action;
    const struct state_entry *entry;        /* the file's; for PLAN_DELETE the cluster's */
    const struct state_entry *before;       /* the cluster's; NULL for PLAN_CREATE */
    struct config_edit edit;                /* for a user the keys are mechanisms, which get its password */
    const char *detail;                     /* for people; may be empty */
    struct record_losses losses;            /* after plan_estimate_losses() */
    int32_t partitions, replication_factor; /* of a new topic, as the controller has chosen them */
};

struct plan {
    const char *path; /* of the file; NULL for `skiff topic apply`, which leaves alone what it does not name */
    struct plan_step {
        struct plan_change *at;
        size_t count, capacity;
    } steps[PLAN_ACTIONS][STATE_KINDS];
    size_t change_count;
    struct record_losses losses; /* of all changes */
    struct names removals;       /* all that --prune deletes: "topic orders", "retention.ms of topic events". Without it these stay. */
};

/* Does not contact the cluster. Without `spared` nothing is pruned. Fails if the file asks for what cannot be done. */
NODISCARD bool plan_make(struct tool *tool, const struct cluster_state *wanted, const struct cluster_state *found,
                         const struct spared *spared, struct plan *plan);
/* Finds out which records the new settings of topics delete. */
void plan_estimate_losses(struct tool *tool, struct plan *plan);
typedef void plan_printer(struct tool *tool, const struct plan_change *change);
plan_printer plan_print_change;
/* Reports why an entry cannot be applied. */
void plan_report(struct tool *tool, const struct plan *plan, const struct state_entry *entry, const char *separator, const char *reason);

/* ---- plan_apply.c: both print each change that succeeds, unless `print` is NULL ---- */

/* Has the cluster validate the changes of topics and quotas, and changes nothing. */
NODISCARD bool plan_validate(struct tool *tool, const struct plan *plan, plan_printer *print);
/* Stops after the first request that has a failure. */
NODISCARD bool plan_apply(struct tool *tool, const struct plan *plan, plan_printer *print);

#endif
