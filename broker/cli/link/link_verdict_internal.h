/* How the verbs gather the facts of a verdict (broker/link/core/verdict.h), print it, and carry it out. A function that returns false has
 * printed why. */
#ifndef SKIFF_BROKER_CLI_LINK_LINK_VERDICT_INTERNAL_H
#define SKIFF_BROKER_CLI_LINK_LINK_VERDICT_INTERNAL_H

#include "broker/cli/link/link_run_internal.h"
#include "broker/link/core/verdict.h"

/* A verdict, with the view of the whole link that it was made from. It begins as zeros. */
struct link_facts {
    struct verdict verdict;
    struct link_view view;
};

/* ---- link_facts.c, in the order in which they are called ---- */

/* Forgets the old facts, and takes those that this cluster has about topics. The step is about the selected ones that are linked, or for
 * STEP_FOLLOW about those that have ended. */
bool link_facts_load(struct link_run *run, struct link_facts *facts, enum verdict_step step);
/* Adds the source's topics and their offsets. Its view must be loaded. */
bool link_facts_ask_source(struct link_run *run, struct link_facts *facts);
/* Adds the topics that the link's patterns select at the source and that the view lacks. `theirs` is the source's link of this name. */
void link_facts_add_uncopied(struct link_run *run, struct verdict *verdict, const struct link_view *view, const struct link_view *theirs);
/* Adds the source's log starts and ends, for the selected topics. */
bool link_facts_add_source_logs(struct link_run *run, struct verdict *verdict);
/* Compares the partitions that may have deleted keys, or may lack records, with the source. */
bool link_facts_compare_keys(struct link_run *run, struct link_facts *facts);
/* Adds the settings of the step's topics in both clusters, or that they are unknown. */
void link_facts_add_topic_settings(struct link_run *run, struct verdict *verdict);
/* Adds settings and ACLs, or that they are unknown, and which records have expired by the source's settings. */
void link_facts_add_settings(struct link_run *run, struct link_facts *facts);
/* Compares the settings that decide which records a share group gets. The groups of both clusters must have been read. */
void link_facts_add_share_settings(struct link_run *run, struct verdict *verdict);
/* Notes that `what` could not be compared. */
void link_facts_add_unknown(struct verdict *verdict, enum difference_kind kind, const char *what, const char *why);
/* Adds a reason for each cut that the controller would refuse, because the object store has later records. */
void link_facts_check_tiers(struct link_run *run, const struct verdict *verdict, struct link_lines *reasons);
/* Notes the cuts that the change lists. The step is about no other topics. */
void link_facts_add_cuts(struct verdict *verdict, const Skiff__LinkChange *change);

/* ---- link_offsets.c ---- */

/* Adds the groups of the cluster that the step changes, and those of the source if that is known. */
bool link_offsets_read(struct link_run *run, struct link_cluster *cluster, struct verdict *verdict);
/* Refuses if members keep the step from setting a group's offsets, or anything is in the way of its cuts. `what` begins that message. */
bool link_offsets_can_be_set(struct link_run *run, const struct verdict *verdict, const char *what);
/* Commits what the verdict has planned. It goes on after a group that fails. */
bool link_offsets_commit(struct link_run *run, struct link_cluster *cluster, const struct verdict *verdict, const char *what);
/* Commits first, so that an interrupted run leaves no offset above a cut, and then sends the change with the cuts. */
bool link_offsets_commit_and_cut(struct link_run *run, struct link_cluster *cluster, const struct verdict *verdict,
                                 const Skiff__LinkChange *change, const char *what);

/* ---- link_report.c ---- */

/* `blockers` may be NULL. They are printed only as JSON. */
void link_report(const struct link_run *run, const struct verdict *verdict, const struct link_lines *blockers, bool is_refused);

#endif
