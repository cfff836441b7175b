/* An examination of a cluster. Each check adds a finding: what it saw and, unless that is fine, the cure. Texts live in the client's arena.
 */
#ifndef SKIFF_BROKER_CLI_DOCTOR_EXAM_INTERNAL_H
#define SKIFF_BROKER_CLI_DOCTOR_EXAM_INTERNAL_H

#include "broker/client/client.h"
#include "proto/store_access.h"

#define EXAM_NO_NODE         (-1)
#define EXAM_TEXT(exam, ...) ((const char *)arena_printf(client_arena((exam)->client), __VA_ARGS__).p)

enum finding_level {
    FINDING_OK,
    FINDING_WARNING,  /* everything works, for now or from here */
    FINDING_DEGRADED, /* clients are served, with fewer copies or nodes than planned */
    FINDING_ERROR,    /* some client fails */
};

struct finding {
    struct finding *next;
    enum finding_level level;
    const char *check;
    int32_t node;
    const char *text, *cure;
};

/* What a broker says about its object store. */
struct store_report {
    struct store_report *next;
    int32_t node;
    enum store_access access;
};

struct exam {
    struct client *client;
    struct finding *first, *last;
    enum finding_level level; /* the highest */
    const char *worst;        /* the text of the first finding of that level */
    size_t reached_count, partition_count;
    struct slice version; /* of the first node that has told one */
    int32_t version_node;
    struct store_report *store_reports;
    int32_t store_traits; /* that any broker has found */
};

/* `cure` is NULL with FINDING_OK. */
void exam_add(struct exam *exam, enum finding_level level, const char *check, int32_t node, const char *text, const char *cure);
/* The heading in the manual; NULL with FINDING_OK. */
const char *exam_link(const struct finding *finding);

/* Checks the bootstrap addresses and the advertised ones, and calls exam_machine() for each broker that is where it says. */
void exam_addresses(struct exam *exam, const char *bootstrap);
/* Version, clock, open files, disks, ports and settings. */
void exam_machine(struct exam *exam, const struct client_node *node);
/* Only the last two. `facts` may be NULL. */
void exam_config(struct exam *exam, int32_t node, const struct api_versions_response *facts);
/* Keeps a broker's report for exam_store(), which checks that all see one object store, and that it is this cluster's. */
void exam_note_store(struct exam *exam, int32_t node, const struct api_versions_response *facts);
void exam_store(struct exam *exam);
/* Nodes that are down, the quorum, the partitions and the groups. */
void exam_cluster(struct exam *exam);

#endif
