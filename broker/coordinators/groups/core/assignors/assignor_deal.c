/* Which partitions of a pool a member gets, once it is known how many.
 *
 * First as many partitions as possible are placed: promised to the members of a rack in which they have a replica. A rack's room is what
 * its members' shares have left for that. Then owners keep what the places allow, and the rest is handed out in order. */
#include "broker/coordinators/groups/core/assignors/assignor_internal.h"

#include "common/assert.h"

#define NOWHERE ASSIGNOR_RACKS_MAX /* the rack of a member without one, and the place of a partition without one */

/* The state of one stake. */
struct hand {
    uint32_t rack;
    int32_t missing;                /* of its share */
    int32_t surplus, local_surplus; /* the partitions, and the local ones, that it holds beyond its share */
};
/* A partition that was placed in one rack, and is local to another one, too. It may have moved on since. */
struct movable {
    struct movable *next;
    int32_t partition;
};
struct dealing {
    struct arena *arena;
    struct dealt_partition *partitions;
    int32_t count;
    uint32_t *places; /* for each partition */
    struct hand *hands;
    uint32_t hand_count, rack_count;
    uint64_t racks; /* those of members, without the racks in which no room can be made any more */
    int32_t room[NOWHERE + 1];
    struct movable **movables; /* [from * rack_count + to], newest first: the oldest are with their owners */
};

static uint32_t lowest_rack(uint64_t racks) { return racks ? (uint32_t)__builtin_ctzll(racks) : NOWHERE; }

static struct hand *holding_hand(const struct dealing *d, int32_t partition)
{
    int32_t stake = d->partitions[partition].stake;
    return stake == ASSIGNOR_NOBODY ? NULL : &d->hands[stake];
}

/* NULL unless the partition is local to its last owner. */
static struct hand *local_hand(const struct dealing *d, int32_t partition)
{
    struct hand *hand = holding_hand(d, partition);
    return hand && hand->rack != NOWHERE && (d->partitions[partition].racks >> hand->rack & 1) ? hand : NULL;
}

/* ---- places ---------------------------------------------------------------------------------------------------------- */

static void set_place(struct dealing *d, int32_t partition, uint32_t rack)
{
    d->places[partition] = rack;
    for (uint64_t others = d->partitions[partition].racks & d->racks; others; others &= others - 1) {
        if (lowest_rack(others) == rack) continue;
        struct movable **first = &d->movables[rack * d->rack_count + lowest_rack(others)],
                       *movable = arena_alloc(d->arena, sizeof *movable);
        *movable = (struct movable){*first, partition};
        *first = movable;
    }
}

/* Places the partition in the rack with the most room, if one of its racks has any. */
static bool place_in_free_rack(struct dealing *d, int32_t partition)
{
    uint32_t best = NOWHERE;
    for (uint64_t racks = d->partitions[partition].racks & d->racks; racks; racks &= racks - 1)
        if (d->room[lowest_rack(racks)] > (best == NOWHERE ? 0 : d->room[best])) best = lowest_rack(racks);
    if (best == NOWHERE) return false;
    d->room[best]--;
    set_place(d, partition, best);
    return true;
}

static const struct movable *find_movable(struct dealing *d, uint32_t from, uint32_t to)
{
    struct movable **first = &d->movables[from * d->rack_count + to];
    while (*first && d->places[(*first)->partition] != from) *first = (*first)->next;
    return *first;
}

/* Makes room for the partition by moving others from rack to rack, along a shortest way to a rack with room. */
static bool place_by_moving_others(struct dealing *d, int32_t partition)
{
    struct {
        uint32_t rack;
        int32_t partition, previous; /* what would come into the rack, and the step with the rack that it would leave */
    } steps[ASSIGNOR_RACKS_MAX] = {{0}};
    int32_t count = 0;
    uint64_t unseen = d->racks & ~d->partitions[partition].racks;
    for (uint64_t racks = d->racks & ~unseen; racks; racks &= racks - 1, count++)
        steps[count].rack = lowest_rack(racks), steps[count].partition = partition, steps[count].previous = -1;
    for (int32_t at = 0; at < count; at++) {
        if (d->room[steps[at].rack] > 0) {
            d->room[steps[at].rack]--;
            for (int32_t i = at; i >= 0; i = steps[i].previous) set_place(d, steps[i].partition, steps[i].rack);
            return true;
        }
        for (uint64_t racks = unseen; racks; racks &= racks - 1) {
            const struct movable *movable = find_movable(d, steps[at].rack, lowest_rack(racks));
            if (!movable) continue;
            unseen &= ~(racks & -racks);
            steps[count].rack = lowest_rack(racks), steps[count].partition = movable->partition, steps[count].previous = at;
            count++;
        }
    }
    d->racks = unseen;
    return false;
}

/* An owner with too many local partitions gives up those for which another member's rack has room. The others stay in its rack. */
static void place_with_owners(struct dealing *d)
{
    for (int32_t i = 0; i < d->count; i++) {
        struct hand *hand = local_hand(d, i);
        if (hand && ++hand->local_surplus <= 0) d->room[hand->rack]--;
    }
    for (int32_t i = d->count - 1; i >= 0; i--) {
        struct hand *hand = local_hand(d, i);
        if (hand && hand->local_surplus > 0 && place_in_free_rack(d, i)) hand->local_surplus--, hand->surplus--;
    }
    for (int32_t i = d->count - 1; i >= 0; i--) {
        struct hand *hand = local_hand(d, i);
        if (hand && d->places[i] == NOWHERE && hand->local_surplus-- <= 0) set_place(d, i, hand->rack);
    }
}

static void place_the_rest(struct dealing *d, bool (*place)(struct dealing *d, int32_t partition), bool only_surplus)
{
    for (int32_t i = 0; i < d->count; i++) {
        struct hand *hand = holding_hand(d, i);
        if (d->places[i] != NOWHERE || (only_surplus && hand && hand->surplus <= 0)) continue;
        if (place(d, i) && hand) hand->surplus--;
    }
}

/* Racks make no difference if each partition is local to all members that have one. */
static void place_in_racks(struct dealing *d)
{
    uint64_t everywhere = d->racks;
    for (int32_t i = 0; i < d->count; i++) everywhere &= d->partitions[i].racks;
    if (everywhere == d->racks) return;
    d->rack_count = ASSIGNOR_RACKS_MAX - (uint32_t)__builtin_clzll(d->racks);
    d->movables = arena_calloc(d->arena, (size_t)d->rack_count * d->rack_count, sizeof *d->movables);
    place_with_owners(d);
    place_the_rest(d, place_in_free_rack, true);
    place_the_rest(d, place_in_free_rack, false);
    place_the_rest(d, place_by_moving_others, false);
}

/* ---- owners ---------------------------------------------------------------------------------------------------------- */

/* Goes over the partitions with a place, or those without. The latter can stay only in the room that the former have left. */
static void keep_or_disown(struct dealing *d, bool is_placed)
{
    for (int32_t i = 0; i < d->count; i++) {
        struct hand *hand = holding_hand(d, i);
        if (!hand || (d->places[i] != NOWHERE) != is_placed) continue;
        if (hand->missing > 0 && (is_placed ? d->places[i] == hand->rack : d->room[hand->rack] > 0)) {
            hand->missing--;
            d->room[hand->rack] -= !is_placed;
        } else {
            d->partitions[i].stake = ASSIGNOR_NOBODY;
        }
    }
}

static void hand_out_unowned(struct dealing *d, bool is_placed)
{
    uint32_t next[NOWHERE + 1] = {0};
    for (int32_t i = 0; i < d->count; i++) {
        uint32_t place = d->places[i], at = next[place];
        if (d->partitions[i].stake != ASSIGNOR_NOBODY || (place != NOWHERE) != is_placed) continue;
        while (at < d->hand_count && (d->hands[at].missing == 0 || (is_placed && d->hands[at].rack != place))) at++;
        ASSERT(at < d->hand_count);
        d->hands[at].missing--;
        d->partitions[i].stake = (int32_t)at;
        next[place] = at;
    }
}

void assignor_deal(struct assignor_job *job, const struct topic_pool *pool, struct dealt_partition *partitions, int32_t count)
{
    if (pool->stake_count == 0) return;
    struct arena_mark mark = arena_mark(&job->arena);
    struct dealing d = {.arena = &job->arena, .partitions = partitions, .count = count, .hand_count = pool->stake_count};
    d.places = arena_calloc(d.arena, (size_t)count, sizeof *d.places);
    d.hands = arena_calloc(d.arena, d.hand_count, sizeof *d.hands);
    for (int32_t i = 0; i < count; i++) d.places[i] = NOWHERE;
    for (uint32_t i = 0; i < d.hand_count; i++) {
        const struct stake *stake = &pool->stakes[i];
        uint64_t rack = job->spec->members[stake->member].rack;
        d.hands[i] = (struct hand){lowest_rack(rack), stake->share, stake->held - stake->share, -stake->share};
        d.room[d.hands[i].rack] += stake->share;
        d.racks |= rack;
    }
    place_in_racks(&d);
    keep_or_disown(&d, true);
    keep_or_disown(&d, false);
    hand_out_unowned(&d, true);
    hand_out_unowned(&d, false);
    arena_rewind(&job->arena, mark);
}
