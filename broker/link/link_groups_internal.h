/* Reads the offsets of the source's groups, and commits them here. offsets_job.c decides when. */
#ifndef SKIFF_BROKER_LINK_LINK_GROUPS_INTERNAL_H
#define SKIFF_BROKER_LINK_LINK_GROUPS_INTERNAL_H

#include "broker/link/link_job_internal.h"

struct link_groups {
    struct link_job *job;
    struct map known; /* name -> struct link_group */
    bool is_exact;    /* this round waits for transactions at the source, and compares all offsets with those here */
};

/* Three steps, in this order. */
void link_groups_list(struct link_groups *groups);
void link_groups_read(struct link_groups *groups);
void link_groups_commit(struct link_groups *groups);
void link_groups_deinit(struct link_groups *groups);

#endif
