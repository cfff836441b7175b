#include "controller/control/placement.h"

#include "common/assert.h"
#include "common/limits.h"
#include "common/mem.h"
#include "controller/metadata/cordon.h"

#define NOBODY UINT32_MAX

/* ---- the brokers ------------------------------------------------------------------------------------------------------ */

static uint32_t rack_of(struct placement *placement, const char **names, const char *name)
{
    uint32_t rack = 0;
    while (rack < placement->rack_count && strcmp(names[rack], name) != 0) rack++;
    if (rack == placement->rack_count) names[placement->rack_count++] = name;
    placement->racks[rack].brokers++;
    return rack;
}

void placement_init(struct placement *placement, const struct image *image, struct prng *prng)
{
    uint32_t total = map_count(&image->brokers) - cordon_count_closed(image);
    const char **names = mem_calloc(total, sizeof(char *));
    *placement = (struct placement){.brokers = mem_calloc(total, sizeof *placement->brokers),
                                    .racks = mem_calloc(total, sizeof *placement->racks),
                                    .pairs = mem_calloc((size_t)total * total, sizeof *placement->pairs),
                                    .start = total ? (uint32_t)prng_below(prng, total) : 0};
    struct image_broker *broker;
    for (uint32_t at = 0; (broker = image_next_broker(image, &at));) {
        if (cordon_is_closed(image, broker->id)) continue;
        uint32_t place = placement->count++; /* sorted by id: the order must not depend on that of registration */
        for (; place > 0 && placement->brokers[place - 1].id > broker->id; place--)
            placement->brokers[place] = placement->brokers[place - 1];
        placement->brokers[place] = (struct placement_broker){
            .id = broker->id, .rack = rack_of(placement, names, broker->rack), .is_active = image_broker_is_active(broker)};
        placement->active_count += placement->brokers[place].is_active;
    }
    mem_free(names);
}

void placement_deinit(struct placement *placement)
{
    mem_free(placement->brokers);
    mem_free(placement->racks);
    mem_free(placement->pairs);
}

/* ---- the replicas of one partition ------------------------------------------------------------------------------------ */

static struct placement_pair *pair_of(const struct placement *placement, uint32_t a, uint32_t b)
{
    return &placement->pairs[(size_t)a * placement->count + b];
}
static void count_up(uint16_t *count) { *count = (uint16_t)(*count + (*count < UINT16_MAX)); }

/* <0: the first is the better place for the next replica. */
static int compare_placement(const struct placement *placement, uint32_t first, uint32_t second)
{
    const struct placement_broker *a = &placement->brokers[first], *b = &placement->brokers[second];
    const struct placement_rack *ra = &placement->racks[a->rack], *rb = &placement->racks[b->rack];
    if (ra->chosen != rb->chosen) return ra->chosen < rb->chosen ? -1 : 1;
    if (a->is_active != b->is_active) return a->is_active ? -1 : 1;
    if (a->replicas != b->replicas) return a->replicas < b->replicas ? -1 : 1;
    uint64_t load_a = (uint64_t)ra->replicas * rb->brokers, load_b = (uint64_t)rb->replicas * ra->brokers;
    if (load_a != load_b) return load_a < load_b ? -1 : 1;
    if (a->met != b->met) return a->met < b->met ? -1 : 1;
    uint32_t n = placement->count;
    return (first + n - placement->start) % n < (second + n - placement->start) % n ? -1 : 1;
}

static uint32_t choose(const struct placement *placement, bool must_be_active)
{
    uint32_t best = NOBODY;
    for (uint32_t i = 0; i < placement->count; i++) {
        const struct placement_broker *broker = &placement->brokers[i];
        if (broker->is_chosen || (must_be_active && !broker->is_active)) continue;
        if (best == NOBODY || compare_placement(placement, i, best) < 0) best = i;
    }
    ASSERT(best != NOBODY);
    return best;
}

static void take_placement(struct placement *placement, uint32_t chosen)
{
    struct placement_broker *broker = &placement->brokers[chosen];
    broker->is_chosen = true;
    placement->racks[broker->rack].chosen++;
    for (uint32_t i = 0; i < placement->count; i++) placement->brokers[i].met += pair_of(placement, chosen, i)->together;
}

/* Counts a partition with these brokers, and forgets what was noted while they were chosen. */
static void finish_set(struct placement *placement, const uint32_t *set, uint32_t count)
{
    for (uint32_t i = 0; i < placement->count; i++) placement->brokers[i].is_chosen = false, placement->brokers[i].met = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct placement_rack *rack = &placement->racks[placement->brokers[set[i]].rack];
        placement->brokers[set[i]].replicas++;
        rack->replicas++;
        rack->chosen = 0;
        for (uint32_t k = 0; k < count; k++)
            if (k != i) count_up(&pair_of(placement, set[i], set[k])->together);
    }
}

/* ---- leaders ---------------------------------------------------------------------------------------------------------- */

/* The partitions of one topic. Each broker has a list of those that it leads. */
struct leading {
    struct placement *placement;
    const uint32_t *sets; /* replica_count brokers for each partition */
    uint32_t replica_count;
    uint32_t *leaders; /* of each partition */
    uint32_t *next;    /* partition -> the next one of the same leader */
    uint32_t *first;   /* broker -> the first one that it leads */
    /* The search: through which partition each broker was reached, and from whom. */
    uint32_t *reached_by, *reached_from, *queue;
};

static const uint32_t *set_of(const struct leading *l, uint32_t partition) { return l->sets + (size_t)partition * l->replica_count; }

static void lead(struct leading *l, uint32_t partition, uint32_t broker)
{
    l->leaders[partition] = broker;
    l->next[partition] = l->first[broker];
    l->first[broker] = partition;
    l->placement->brokers[broker].leaderships++;
    for (uint32_t i = 0; i < l->replica_count; i++) count_up(&pair_of(l->placement, broker, set_of(l, partition)[i])->led);
}

static void lead_no_more(struct leading *l, uint32_t partition)
{
    uint32_t broker = l->leaders[partition], *at = &l->first[broker];
    while (*at != partition) at = &l->next[*at];
    *at = l->next[partition];
    l->placement->brokers[broker].leaderships--;
    for (uint32_t i = 0; i < l->replica_count; i++) pair_of(l->placement, broker, set_of(l, partition)[i])->led--;
}

static void reach(struct leading *l, uint32_t partition, uint32_t from, uint32_t *queued)
{
    for (uint32_t i = 0; i < l->replica_count; i++) {
        uint32_t broker = set_of(l, partition)[i];
        if (!l->placement->brokers[broker].is_active || l->reached_by[broker] != NOBODY) continue;
        l->reached_by[broker] = partition;
        l->reached_from[broker] = from;
        l->queue[(*queued)++] = broker;
    }
}

/* A chain of partitions, each led by a replica of the next one, ends at the broker that leads the fewest. When every one hands its
 * leadership on, that broker leads one more, and nobody else does (Harvey et al., Semi-Matchings for Bipartite Graphs, 2006). */
static void lead_by_chain(struct leading *l, uint32_t partition)
{
    uint32_t queued = 0, best = NOBODY;
    for (uint32_t i = 0; i < l->placement->count; i++) l->reached_by[i] = NOBODY;
    reach(l, partition, NOBODY, &queued);
    for (uint32_t at = 0; at < queued; at++) {
        uint32_t broker = l->queue[at];
        if (best == NOBODY || l->placement->brokers[broker].leaderships < l->placement->brokers[best].leaderships) best = broker;
        for (uint32_t led = l->first[broker]; led != NOBODY; led = l->next[led]) reach(l, led, broker, &queued);
    }
    while (l->reached_from[best] != NOBODY) {
        uint32_t handed_on = l->reached_by[best];
        lead_no_more(l, handed_on);
        lead(l, handed_on, best);
        best = l->reached_from[best];
    }
    lead(l, partition, best);
}

static uint32_t least_leaderships(const struct placement *placement, const uint32_t *set, uint32_t count)
{
    uint32_t least = NOBODY;
    for (uint32_t i = 0; i < count; i++) {
        const struct placement_broker *broker = &placement->brokers[set ? set[i] : i];
        if (broker->is_active && broker->leaderships < least) least = broker->leaderships;
    }
    return least;
}

/* How often the broker already leads other brokers of the set. Its followers should be many different brokers, which take over its
 * leaderships when it is lost. */
static uint32_t count_led(const struct leading *l, const uint32_t *set, uint32_t broker)
{
    uint32_t led = 0;
    for (uint32_t i = 0; i < l->replica_count; i++)
        if (set[i] != broker) led += pair_of(l->placement, broker, set[i])->led;
    return led;
}

static void choose_leader(struct leading *l, uint32_t partition)
{
    const struct placement *placement = l->placement;
    const uint32_t *set = set_of(l, partition);
    uint32_t least = least_leaderships(placement, set, l->replica_count), best = NOBODY;
    if (least > least_leaderships(placement, NULL, placement->count)) {
        lead_by_chain(l, partition);
        return;
    }
    for (uint32_t i = 0; i < l->replica_count; i++) {
        const struct placement_broker *broker = &placement->brokers[set[i]];
        if (!broker->is_active || broker->leaderships != least) continue;
        if (best == NOBODY || count_led(l, set, set[i]) < count_led(l, set, best)) best = set[i];
    }
    lead(l, partition, best);
}

static void choose_leaders(struct placement *placement, const uint32_t *sets, uint32_t partitions, uint32_t replica_count,
                           uint32_t *leaders)
{
    uint32_t *lists = mem_calloc((size_t)placement->count * 4 + partitions, sizeof *lists), n = placement->count;
    struct leading l = {.placement = placement,
                        .sets = sets,
                        .replica_count = replica_count,
                        .first = lists,
                        .reached_by = lists + n,
                        .reached_from = lists + (size_t)2 * n,
                        .queue = lists + (size_t)3 * n,
                        .next = lists + (size_t)4 * n};
    l.leaders = leaders;
    for (uint32_t i = 0; i < n; i++) l.first[i] = NOBODY;
    for (uint32_t i = 0; i < partitions; i++) choose_leader(&l, i);
    mem_free(lists);
}

/* ---- the topic -------------------------------------------------------------------------------------------------------- */

/* Puts the leader first. The second one leads next, so it is the broker that has had this place behind this leader the least often. */
static void put_in_order(const struct placement *placement, uint32_t *set, uint32_t count, uint32_t leader, int32_t *ids)
{
    uint32_t next = 1;
    for (uint32_t i = 0; i < count; i++)
        if (set[i] == leader) set[i] = set[0], set[0] = leader;
    for (uint32_t i = 2; i < count; i++)
        if (pair_of(placement, leader, set[i])->next < pair_of(placement, leader, set[next])->next) next = i;
    if (count > 1) {
        uint32_t broker = set[next];
        set[next] = set[1], set[1] = broker;
        count_up(&pair_of(placement, leader, broker)->next);
    }
    for (uint32_t i = 0; i < count; i++) ids[i] = placement->brokers[set[i]].id;
}

void placement_assign(struct placement *placement, uint32_t partitions, uint32_t replica_count, int32_t *replicas)
{
    ASSERT(placement->active_count > 0);
    ASSERT(replica_count > 0 && replica_count <= placement->count && replica_count <= REPLICAS_MAX);
    uint32_t *sets = mem_calloc((size_t)partitions * (replica_count + 1), sizeof *sets),
             *leaders = sets + (size_t)partitions * replica_count;
    for (uint32_t p = 0; p < partitions; p++) {
        uint32_t *set = sets + (size_t)p * replica_count;
        for (uint32_t i = 0; i < replica_count; i++) take_placement(placement, set[i] = choose(placement, i == 0));
        finish_set(placement, set, replica_count);
    }
    choose_leaders(placement, sets, partitions, replica_count, leaders);
    for (uint32_t p = 0; p < partitions; p++) {
        size_t at = (size_t)p * replica_count;
        put_in_order(placement, sets + at, replica_count, leaders[p], replicas + at);
    }
    mem_free(sets);
}

void placement_note(struct placement *placement, struct node_ids replicas)
{
    uint32_t set[REPLICAS_MAX], count = 0;
    for (uint32_t i = 0; i < replicas.count; i++) {
        uint32_t at = 0;
        while (at < placement->count && placement->brokers[at].id != replicas.ids[i]) at++;
        if (at == placement->count) continue; /* unregistered or closed meanwhile */
        if (i == 0) placement->brokers[at].leaderships++;
        set[count++] = at;
    }
    finish_set(placement, set, count);
}
