#include "controller/control/demotion_control.h"

#include "common/backoff.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "controller/control/partition_edit.h"
#include "controller/control/replication_control.h"

#define DELAY_TIMEOUTS  ((struct backoff){4, 256})
#define FORGET_TIMEOUTS 1024

struct broker_evidence {
    int32_t id;
    struct health_reports reports; /* by this broker */
    int64_t reported_us;
    int64_t unhealthy_us; /* when this broker was last seen unhealthy */
};

void demotions_init(struct demotions *demotions, int64_t configured_ms, int64_t now_us)
{
    *demotions = (struct demotions){.since_us = now_us, .configured_ms = configured_ms};
    map_init(&demotions->brokers, 0);
}

void demotions_deinit(struct demotions *demotions)
{
    MAP_FOR_EACH (&demotions->brokers, struct broker_evidence, evidence) mem_free(evidence);
    map_deinit(&demotions->brokers);
}

/* ---- brokers ---- */

static struct broker_evidence *ensure_evidence(struct demotions *demotions, int32_t id)
{
    struct broker_evidence *evidence = map_get(&demotions->brokers, MAP_KEY(&id));
    if (evidence) return evidence;
    evidence = mem_alloc(sizeof *evidence);
    *evidence = (struct broker_evidence){.id = id, .unhealthy_us = demotions->since_us};
    map_put(&demotions->brokers, MAP_KEY(&evidence->id), evidence);
    return evidence;
}

void demotions_on_reports(struct demotions *demotions, int32_t witness, const struct health_reports *reports, int64_t now_us)
{
    struct broker_evidence *evidence = ensure_evidence(demotions, witness);
    evidence->reports = *reports;
    evidence->reported_us = now_us;
}

static enum health reported_health(const struct demotions *demotions, int32_t witness, const struct image_broker *broker, int64_t now_us)
{
    const struct broker_evidence *evidence = map_get(&demotions->brokers, MAP_KEY(&witness));
    if (!evidence || now_us - evidence->reported_us >= DEMOTION_REPORT_US) return HEALTH_GOOD;
    for (uint32_t i = 0; i < evidence->reports.count; i++) {
        const struct health_report *report = &evidence->reports.items[i];
        if (report->broker_id == broker->id && report->broker_epoch == broker->epoch) return report->health;
    }
    return HEALTH_GOOD;
}

/* Returns the level for which there is a majority. */
static enum demotion_level tally_reports(const struct demotions *demotions, const struct image *image, const struct image_broker *broker,
                                         struct demotion_verdict *verdict, int64_t now_us)
{
    int32_t neighbours[NEIGHBOURS_MAX];
    uint32_t stalls = 0;
    verdict->neighbour_count = demotion_neighbours(image, broker->id, neighbours);
    for (uint32_t i = 0; i < verdict->neighbour_count; i++) {
        enum health health = reported_health(demotions, neighbours[i], broker, now_us);
        verdict->witness_count += health != HEALTH_GOOD;
        stalls += health > HEALTH_CLOCK_BEHIND;
        if (health > verdict->health) verdict->health = health;
    }
    if (demotion_is_majority(stalls, verdict->neighbour_count)) return DEMOTION_STALLED;
    return demotion_is_majority(verdict->witness_count, verdict->neighbour_count) ? DEMOTION_CLOCK : DEMOTION_NONE;
}

struct demotion_verdict demotions_judge(struct demotions *demotions, const struct image *image, const struct image_broker *broker,
                                        int64_t now_us)
{
    struct demotion_verdict verdict = {.before = demotion_of(image, broker->id)};
    struct demotion *after = &verdict.after;
    int64_t timeout_us = demotion_timeout_us(image, demotions->configured_ms);
    if (timeout_us == 0) return verdict;
    *after = verdict.before;
    enum demotion_level reported = tally_reports(demotions, image, broker, &verdict, now_us);
    if (reported != DEMOTION_NONE) {
        after->count += after->level <= DEMOTION_RECOVERING;
        after->level = reported;
    }
    if (after->count == 0) return verdict;

    struct broker_evidence *evidence = ensure_evidence(demotions, broker->id);
    bool is_reported = verdict.witness_count > 0 && 2 * verdict.witness_count >= verdict.neighbour_count;
    bool is_healthy = !is_reported && image_broker_is_active(broker);
    if (!is_healthy) evidence->unhealthy_us = now_us;
    int64_t healthy_us = now_us - evidence->unhealthy_us;
    verdict.delay_us = backoff_after(DELAY_TIMEOUTS, after->count - 1) * timeout_us;
    /* Only the leaderships wait for the delay, because a missing replica is a risk. A new controller must first have had the reports. */
    if (after->level > DEMOTION_RECOVERING && is_healthy && now_us - demotions->since_us >= timeout_us / 2)
        after->level = DEMOTION_RECOVERING;
    if (healthy_us >= verdict.delay_us) after->level = DEMOTION_NONE;
    if (healthy_us >= FORGET_TIMEOUTS * timeout_us) after->count = 0;
    return verdict;
}

uint32_t demotion_count_brokers(const struct image *image)
{
    uint32_t count = 0;
    const struct image_broker *broker = NULL;
    for (uint32_t at = 0; (broker = image_next_broker(image, &at));)
        count += image_broker_is_active(broker) && demotion_of(image, broker->id).level != DEMOTION_NONE;
    return count;
}

/* ---- partitions ---- */

/* `stalled` and `demoted` have the ids of such brokers. */
static void demote_in_partition(struct control *control, const struct image_topic *topic, int32_t index, struct node_ids stalled,
                                struct node_ids demoted)
{
    const struct image_partition *partition = &topic->partitions[index];
    struct node_ids isr = image_isr(partition);
    /* E9. A leader that stalls could not hear a request to end its acks, and when it has recovered there is no reason to move. */
    bool keeps_leader = partition->leader_acks != LEADER_ACKS_OFF &&
                        demotion_of(control->image, partition->leader).level != DEMOTION_CLOCK && !MUTANT("demotion_ignores_leader_acks");
    int32_t staying[REPLICAS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < isr.count; i++)
        if (!node_ids_contain(stalled, isr.ids[i]) || (keeps_leader && isr.ids[i] == partition->leader)) staying[count++] = isr.ids[i];
    if (count == isr.count && (keeps_leader || !node_ids_contain(demoted, partition->leader))) return;
    /* Replicas that are full, cut off or offline are about to leave the ISR. That change brings another pass. */
    for (uint32_t i = 0; i < count; i++)
        if (!replication_can_take_over(control, staying[i], topic, index)) return;
    struct partition_edit edit;
    partition_edit_begin(&edit, control, topic, index);
    if ((int32_t)count >= demotion_isr_floor(min_i32(edit.min_isr, partition->replica_count)) && !MUTANT("stalled_follower_stays_in_sync"))
        partition_edit_set_isr(&edit, (struct node_ids){staying, count});
    edit.replaces_demoted = !keeps_leader;
    partition_edit_commit(&edit, control->records);
    records_cut(control->records);
}

void demotion_move_partitions(struct control *control)
{
    const struct image *image = control->image;
    uint32_t count = demotion_count_brokers(image);
    if (count == 0) return;
    int32_t *stalled_ids = arena_calloc(control->arena, count, sizeof *stalled_ids);
    int32_t *demoted_ids = arena_calloc(control->arena, count, sizeof *demoted_ids);
    struct node_ids stalled = {stalled_ids, 0}, demoted = {demoted_ids, 0};
    const struct image_broker *broker = NULL;
    for (uint32_t at = 0; (broker = image_next_broker(image, &at));) {
        enum demotion_level level = image_broker_is_active(broker) ? demotion_of(image, broker->id).level : DEMOTION_NONE;
        if (level != DEMOTION_NONE) demoted_ids[demoted.count++] = broker->id;
        if (level == DEMOTION_STALLED) stalled_ids[stalled.count++] = broker->id;
    }
    const struct image_topic *topic = NULL;
    for (uint32_t at = 0; (topic = image_next_topic(image, &at));)
        for (int32_t i = 0; i < topic->partition_count; i++) demote_in_partition(control, topic, i, stalled, demoted);
}
