/* The changes that make a cluster match a file, and the requests that make them. */
#ifndef SKIFF_BROKER_CLI_APPLY_PLAN_H
#define SKIFF_BROKER_CLI_APPLY_PLAN_H

#include "broker/cli/apply/state.h"

/* In the order in which they are made: what cannot be taken back comes last. */
enum plan_action { PLAN_CREATE, PLAN_ALTER, PLAN_GROW, PLAN_DELETE, PLAN_ACTIONS };

struct plan_change {
    enum plan_action action;
    const struct state_entry *entry;  /* the file's; for PLAN_DELETE the cluster's */
    const struct state_entry *before; /* the cluster's; NULL for PLAN_CREATE */
    /* To set, or with a NULL value to remove. For a user these are mechanisms, which get its password. */
    struct state_setting *settings;
    size_t setting_count;
    const char *detail; /* for people; may be empty */
};

struct plan {
    const char *path; /* of the file */
    struct plan_step {
        struct plan_change *at;
        size_t count, capacity;
    } steps[PLAN_ACTIONS][STATE_KINDS];
    size_t change_count;
    struct names removals; /* all that --prune deletes: "topic orders", "retention.ms of topic events". Without it these stay. */
};

/* Does not contact the cluster. `kept_users` are never deleted. Fails if the file asks for what cannot be done. */
NODISCARD bool plan_make(struct tool *tool, const struct cluster_state *wanted, const struct cluster_state *found, bool prunes,
                         const struct names *kept_users, struct plan *plan);
void plan_print_change(struct tool *tool, const struct plan_change *change);

/* ---- plan_apply.c ---- */

/* Has the cluster validate the changes of topics and quotas, and changes nothing. */
NODISCARD bool plan_validate(struct tool *tool, const struct plan *plan);
/* Prints each change when it is made, and stops after the first request that has a failure. */
NODISCARD bool plan_apply(struct tool *tool, const struct plan *plan);

#endif
