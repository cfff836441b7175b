/* Demotion: an unhealthy broker loses its leaderships, and stays unfenced. This file has what brokers and controllers must agree on.
 * broker/cluster/neighbours.h collects the evidence, and controller/control/demotion_control.h decides. No state. */
#ifndef SKIFF_CONTROLLER_METADATA_DEMOTION_H
#define SKIFF_CONTROLLER_METADATA_DEMOTION_H

#include "common/config/config.h"
#include "controller/metadata/image.h"

#define NEIGHBOURS_MAX    4
#define DEMOTION_TEXT_MAX 48

/* A broker that sends heartbeats, but applies no new metadata for so long, loses its leaderships too. */
#define HEARTBEAT_STUCK_US 20000000

/* The numbers are sent between nodes. */
enum health { HEALTH_GOOD = 0, HEALTH_CLOCK_BEHIND = 1, HEALTH_DISK_HANGS = 2, HEALTH_UNRESPONSIVE = 3 };

struct health_reports {
    struct health_report {
        int32_t broker_id;
        int64_t broker_epoch;
        enum health health;
    } items[NEIGHBOURS_MAX];
    uint32_t count;
};

/* An in-sync replica of the lowest level leads. The numbers are stored. */
enum demotion_level {
    DEMOTION_NONE = 0,
    DEMOTION_RECOVERING = 1, /* healthy, but not yet for long enough */
    DEMOTION_CLOCK = 2,      /* as a leader it would refuse records, but it can follow */
    DEMOTION_STALLED = 3,    /* it also stays out of each ISR that has two members and min.insync.replicas without it */
};

/* A note of the broker, so it outlives the controller. It holds for one registration: a restart ends it. */
struct demotion {
    enum demotion_level level;
    uint32_t count; /* of recent demotions */
};

struct demotion demotion_of(const struct image *image, int32_t broker_id);
static inline bool demotion_is_stalled(const struct image *image, int32_t broker_id)
{
    return demotion_of(image, broker_id).level == DEMOTION_STALLED;
}
/* The value of NOTE_DEMOTION; NULL: none is needed. */
const char *demotion_text(struct demotion demotion, int64_t broker_epoch, char text[static DEMOTION_TEXT_MAX]);

/* broker.demotion.timeout.ms, or 0 if demotion is switched off. */
int64_t demotion_configured_ms(const struct config *config);
/* The timeout in this cluster; 0: nobody is demoted. It grows with the partitions, as do the cost of moving them and the time for which
 * large changes of the metadata hold up a healthy node. */
int64_t demotion_timeout_us(const struct image *image, int64_t configured_ms);

/* A broker's neighbours are the two active brokers before it and the two after it, in a ring ordered by id. So with up to five brokers they
 * are all others. A broker that is not active has none, nor has any in a cluster of two. Returns how many. */
uint32_t demotion_neighbours(const struct image *image, int32_t broker_id, int32_t out[static NEIGHBOURS_MAX]);
/* Whether so many neighbours are more than half of a broker and its neighbours together. */
static inline bool demotion_is_majority(uint32_t count, uint32_t neighbour_count) { return 2 * count > neighbour_count + 1; }

#endif
