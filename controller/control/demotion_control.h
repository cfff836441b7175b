/* Decides which brokers are demoted (controller/metadata/demotion.h), from what their neighbours report in heartbeats.
 *
 *            a majority reports it                       healthy                     healthy for D
 *   NONE  --------------------------->  STALLED  --------------------->  RECOVERING  --------------->  NONE
 *                                       or CLOCK  <---------------------
 *                                                  a majority reports it
 *
 * The delay D is four timeouts, and doubles with each further demotion, up to 256. After 1,024 timeouts of health it starts over. A broker
 * counts as healthy while it is active and fewer than half of its neighbours report it. A new controller begins the current wait anew.
 *
 * A wrong verdict costs no acknowledged record, and no lease relies on a verdict: steps 1 to 4 of reach.h hold here, too. Nor does it take
 * a partition offline, since no ISR shrinks below two or min.insync.replicas, and a leader without a better in-sync replica stays.
 *
 * Pure: the caller tells the time. One owner thread: the controller's. */
#ifndef SKIFF_CONTROLLER_CONTROL_DEMOTION_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_DEMOTION_CONTROL_H

#include "controller/control/control.h"
#include "controller/metadata/demotion.h"

#define DEMOTION_REPORT_US 1000000 /* a report counts for so long; brokers repeat theirs several times meanwhile */

struct demotions {
    struct map brokers; /* broker id -> struct broker_evidence */
    int64_t since_us;   /* when this controller became active */
    int64_t configured_ms;
};

struct demotion_verdict {
    struct demotion before, after;
    enum health health; /* the worst that is reported */
    uint32_t witness_count, neighbour_count;
    int64_t delay_us; /* D */
};
static inline bool demotion_is_change(const struct demotion_verdict *verdict)
{
    return verdict->after.level != verdict->before.level || verdict->after.count != verdict->before.count;
}

void demotions_init(struct demotions *demotions, int64_t configured_ms, int64_t now_us);
void demotions_deinit(struct demotions *demotions);
/* Replaces the reports of `witness`. */
void demotions_on_reports(struct demotions *demotions, int32_t witness, const struct health_reports *reports, int64_t now_us);
/* What the broker's note should say now. It also notes when the broker was last unhealthy, so call it often while the broker has a note. */
struct demotion_verdict demotions_judge(struct demotions *demotions, const struct image *image, const struct image_broker *broker,
                                        int64_t now_us);

/* Takes leaderships and places in the ISR from the brokers that the image shows as demoted. Reads no partition if there are none. */
void demotion_move_partitions(struct control *control);
/* Counts only active brokers. */
uint32_t demotion_count_brokers(const struct image *image);

#endif
