#include "broker/cluster/neighbours.h"

#include "common/checked.h"

#define PINGS_BEHIND_MIN 2  /* a single one may have waited in a socket while this process was paused */
#define DRIFT_SHARE      10 /* of the timeout is not promised: clocks run alike only within a tenth (lease.h) */

void neighbours_init(struct neighbours *neighbours)
{
    *neighbours = (struct neighbours){0};
    for (uint32_t i = 0; i < NEIGHBOURS_MAX; i++) neighbours->slots[i].id = NO_BROKER;
}

struct neighbour *neighbours_find(struct neighbours *neighbours, int32_t broker_id)
{
    for (uint32_t i = 0; i < NEIGHBOURS_MAX; i++)
        if (neighbours->slots[i].id == broker_id) return &neighbours->slots[i];
    return NULL;
}

uint32_t neighbours_update(struct neighbours *neighbours, const struct image *image, int32_t node_id, int64_t timeout_us, int64_t now_us)
{
    int32_t ids[NEIGHBOURS_MAX] = {0};
    struct node_ids wanted = {ids, timeout_us > 0 ? demotion_neighbours(image, node_id, ids) : 0};
    uint32_t freed = 0;
    neighbours->count = wanted.count;
    neighbours->timeout_us = timeout_us;
    for (uint32_t i = 0; i < NEIGHBOURS_MAX; i++) {
        struct neighbour *slot = &neighbours->slots[i];
        if (slot->id == NO_BROKER || (node_ids_contain(wanted, slot->id) && image_broker_get(image, slot->id)->epoch == slot->epoch))
            continue;
        *slot = (struct neighbour){.id = NO_BROKER};
        freed |= 1u << i;
    }
    /* A new neighbour has one more timeout to learn of this broker, connect and log in. */
    int64_t start_us = now_us + timeout_us;
    for (uint32_t i = 0; i < wanted.count; i++) {
        if (neighbours_find(neighbours, ids[i])) continue;
        *neighbours_find(neighbours, NO_BROKER) = (struct neighbour){.id = ids[i],
                                                                     .epoch = image_broker_get(image, ids[i])->epoch,
                                                                     .timeout_us = timeout_us,
                                                                     .pinged_us = start_us,
                                                                     .answered_us = start_us,
                                                                     .flushed_us = start_us,
                                                                     .offset_us = INT64_MIN,
                                                                     .promised_us = start_us};
    }
    return freed;
}

/* ---- events ---- */

void neighbour_on_ping(struct neighbour *neighbour, const struct ping *ping, int64_t wall_min_ms, int64_t now_us)
{
    neighbour->pinged_us = now_us;
    neighbour->flushed_us = min_i64(max_i64(neighbour->flushed_us, saturating_add_i64(now_us, -max_i64(ping->flush_wait_us, 0))), now_us);
    neighbour->offset_us = saturating_add_i64(ping->sent_us, -now_us);
    neighbour->promised_us = max_i64(neighbour->promised_us, ping->promised_us);
    neighbour->pings_behind = ping->wall_ms < wall_min_ms ? neighbour->pings_behind + 1 : 0;
}

void neighbour_on_answer(struct neighbour *neighbour, int64_t its_timeout_us, int64_t now_us)
{
    neighbour->answered_us = now_us;
    neighbour->timeout_us = its_timeout_us;
}

void neighbour_on_refused(struct neighbour *neighbour, int64_t now_us)
{
    bool is_pinging = neighbour->pinged_us <= now_us && now_us - neighbour->pinged_us < neighbour->timeout_us / 3;
    if (!is_pinging) neighbour->promised_us = now_us + neighbour->timeout_us;
}

static void postpone_sign(int64_t *sign_us, int64_t by_us, int64_t now_us)
{
    *sign_us = max_i64(*sign_us, min_i64(*sign_us + by_us, now_us));
}

void neighbours_forgive(struct neighbours *neighbours, int64_t stalled_us, int64_t now_us)
{
    for (struct neighbour *slot = neighbours->slots; slot < neighbours->slots + NEIGHBOURS_MAX; slot++) {
        postpone_sign(&slot->pinged_us, stalled_us, now_us);
        postpone_sign(&slot->answered_us, stalled_us, now_us);
        postpone_sign(&slot->flushed_us, stalled_us, now_us);
    }
}

/* ---- conclusions ---- */

static int64_t overdue_at_us(const struct neighbours *neighbours, const struct neighbour *neighbour)
{
    if (neighbour->timeout_us == 0) return INT64_MAX;
    return min_i64(neighbour->answered_us, neighbour->flushed_us) + max_i64(neighbours->timeout_us, neighbour->timeout_us);
}

int64_t neighbours_promise_us(const struct neighbours *neighbours, const struct neighbour *neighbour)
{
    if (neighbour->offset_us == INT64_MIN) return INT64_MIN;
    return saturating_add_i64(overdue_at_us(neighbours, neighbour) - neighbours->timeout_us / DRIFT_SHARE, neighbour->offset_us);
}

static enum health health_of(const struct neighbours *neighbours, const struct neighbour *neighbour, int64_t now_us)
{
    if (now_us < overdue_at_us(neighbours, neighbour))
        return neighbour->pings_behind >= PINGS_BEHIND_MIN ? HEALTH_CLOCK_BEHIND : HEALTH_GOOD;
    bool responds = now_us - min_i64(neighbour->pinged_us, neighbour->answered_us) < neighbours->timeout_us / 2;
    return responds ? HEALTH_DISK_HANGS : HEALTH_UNRESPONSIVE;
}

struct health_reports neighbours_reports(const struct neighbours *neighbours, int64_t now_us)
{
    struct health_reports reports = {0};
    for (const struct neighbour *slot = neighbours->slots; slot < neighbours->slots + NEIGHBOURS_MAX; slot++) {
        enum health health = health_of(neighbours, slot, now_us);
        if (health != HEALTH_GOOD) reports.items[reports.count++] = (struct health_report){slot->id, slot->epoch, health};
    }
    if (demotion_is_majority(reports.count, neighbours->count)) reports.count = 0;
    return reports;
}

int64_t neighbours_deadline_us(const struct neighbours *neighbours, int64_t now_us)
{
    int64_t deadline_us = INT64_MAX;
    for (uint32_t i = 0; i < NEIGHBOURS_MAX; i++) {
        int64_t at_us = overdue_at_us(neighbours, &neighbours->slots[i]);
        if (at_us > now_us) deadline_us = min_i64(deadline_us, at_us);
    }
    return deadline_us;
}

int64_t neighbours_trusted_until_us(const struct neighbours *neighbours)
{
    const struct neighbour *slots = neighbours->slots;
    int64_t until_us = INT64_MAX;
    for (uint32_t i = 0; i < NEIGHBOURS_MAX; i++) {
        uint32_t lapsed = 0;
        for (uint32_t j = 0; j < NEIGHBOURS_MAX; j++) lapsed += slots[j].timeout_us > 0 && slots[j].promised_us <= slots[i].promised_us;
        if (demotion_is_majority(lapsed, neighbours->count)) until_us = min_i64(until_us, slots[i].promised_us);
    }
    return until_us;
}
