/* What --prune leaves although the file lacks it: what other owners manage, and what the caller needs to finish and to run again. */
#ifndef SKIFF_BROKER_CLI_APPLY_SPARED_H
#define SKIFF_BROKER_CLI_APPLY_SPARED_H

#include "broker/cli/apply/state.h"

struct spared {
    const struct cluster_state *found;
    const char *user, *mechanism; /* of the caller's login; NULL without one */
    /* The caller's principal. Where only the brokers know it, as with a certificate, these are all that may change ACLs. */
    struct names callers;
    bool is_caller_known;
    struct names super_users; /* principals */
    bool hides_super_users;   /* as Apache Kafka does */
};

/* Whether a pattern under the file's `keep` matches this entry of the cluster. */
bool spared_by_file(struct arena *arena, const struct cluster_state *wanted, const struct state_entry *entry);
/* Such a pattern may be a mistake, which would let the entries go that it was meant to keep. */
void spared_note_unused_patterns(struct tool *tool, const struct names *patterns, const struct state_section *found);
NODISCARD bool spared_find(struct tool *tool, const struct cluster_state *found, struct spared *spared);
/* These two print a note if they return true. */
bool spared_keeps_entry(struct tool *tool, const struct spared *spared, const struct state_entry *entry);
bool spared_keeps_setting(struct tool *tool, const struct spared *spared, const struct state_entry *entry, const char *name);

#endif
