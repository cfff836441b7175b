/* What is wrong with a cluster: the checks that `skiff doctor`, `skiff health`, `skiff link` and the console share. problems.def has each
 * kind of problem. Findings live in the client's arena. Their texts are clauses in small letters, and may hold any bytes of a name. */
#ifndef SKIFF_BROKER_CLIENT_VIEWS_PROBLEMS_H
#define SKIFF_BROKER_CLIENT_VIEWS_PROBLEMS_H

#include "broker/client/views/cluster_view.h"

#define FINDING_NO_NODE (-1)

enum finding_level {
    FINDING_OK,
    FINDING_WARNING,  /* the cluster works, for now or from here */
    FINDING_DEGRADED, /* clients are served, with fewer copies or nodes than planned */
    FINDING_ERROR,    /* some client fails */
};

enum problem_id {
#define PROBLEM(id, ...) PROBLEM_##id,
#include "broker/client/views/problems.def"
#undef PROBLEM
    PROBLEM_NONE
};
struct problem_kind {
    const char *check;
    enum finding_level level;
    const char *name, *severity, *manual, *advice;
};

struct finding {
    struct finding *next;
    enum problem_id id;
    struct problem_kind kind; /* with `manual` filled in; of a finding that is fine, only `check` */
    int32_t node;
    const char *text;
    struct slice topic, group; /* what the console links to; null: nothing */
    int32_t partition;
};
struct findings {
    struct client *client;
    struct finding *first, *last;
    const struct finding *worst; /* the first of the highest level */
    size_t skipped_groups;       /* for lack of time */
};

/* The caller may then set the advice and the subject. */
struct finding *findings_add(struct findings *findings, enum problem_id id, int32_t node, const char *format, ...) PRINTF_LIKE(4, 5);
/* Something that is fine or, with the check "not-checked", that was left out. */
#define findings_note(findings, name, ...) ((void)(findings_add(findings, PROBLEM_NONE, __VA_ARGS__)->kind.check = (name)))
static inline enum finding_level findings_level(const struct findings *findings)
{
    return findings->worst ? findings->worst->kind.level : FINDING_OK;
}

/* All shared checks, for a view with versions and min.insync.replicas. Groups get about `groups_ms`. A node about which there is an error
 * already is left out, since its address may lead elsewhere. */
void findings_check_cluster(struct findings *findings, const struct cluster_view *view, bool lacks_controller, int64_t groups_ms);
/* Parts of it: the program, machine and object store of these nodes; one link. */
void findings_check_machines(struct findings *findings, const struct view_node *nodes, size_t count);
struct link_view;
void findings_check_link(struct findings *findings, const struct link_view *view);

#endif
