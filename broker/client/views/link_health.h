/* Whether a link is fit to be a standby, and what a failover would lose. Clients at the source are its normal life, and no trouble. */
#ifndef SKIFF_BROKER_CLIENT_VIEWS_LINK_HEALTH_H
#define SKIFF_BROKER_CLIENT_VIEWS_LINK_HEALTH_H

#include "broker/client/views/link_view.h"

/* These two as in the alert SkiffLinkBehind. Group offsets wait for the source's open transactions, which may last 15 minutes. */
#define LINK_LAG_ALERT_MS     60000
#define LINK_OFFSETS_ALERT_MS 1200000

struct link_health {
    /* Each of the first three is worse than the one before. */
    enum link_fitness { LINK_HEALTHY, LINK_CATCHING_UP, LINK_UNHEALTHY, LINK_HAS_ENDED } fitness;
    /* The next two leave out the topics that the source no longer has. -1 means unknown. */
    int64_t loss_ms; /* the copy has all that the source had so long ago */
    int64_t loss_records;
    bool may_lack_topics;       /* which those two figures would leave out */
    struct link_lines reasons;  /* why it is not healthy */
    struct link_lines warnings; /* about single topics, which leave the rest healthy */
    size_t dropped_count;       /* topics that the source has deleted */
};
struct link_health link_health_of(const struct link_view *view, struct arena *arena);
const char *link_fitness_name(enum link_fitness fitness);

/* The members of an object: those of link_view_put_json(), the health and the options. */
void link_put_json(const struct link_view *view, struct json *json, struct arena *arena);

#endif
