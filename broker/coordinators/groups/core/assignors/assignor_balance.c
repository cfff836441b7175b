/* How many partitions of each pool a member gets from the uniform assignor.
 *
 * A member's load is the sum of its shares. Members keep what they hold, and partitions without an owner go to the lightest subscribers.
 * Then the heaviest member gives one partition at a time to a member that is lighter by two or more.
 *
 * A chain does that for two members without a common pool: each member between them takes one partition and gives another. When no chain
 * is left, no assignment is more even. */
#include "broker/coordinators/groups/core/assignors/assignor_internal.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/heap.h"

/* Bounds the search for chains to some tens of milliseconds. The group's next assignment goes on from where this one stopped. */
#define CHAIN_STEPS_MAX 10000000

/* A giver compares all its stakes for each partition, which takes seconds with thousands of pools. So after this many looks in all it
 * chooses among a few. The loads get as even, but more partitions may move. */
#define THOROUGH_LOOKS_MAX 2000000
#define HASTY_CHOICES      4

/* The search number of what can reach no light member. Givers only get lighter, so no later search needs to go there. */
#define DEAD_END UINT32_MAX

struct member_load {
    struct heap_node node;
    struct stake **stakes;
    uint32_t stake_count;
    uint32_t last_given; /* the stake at which a hasty choice begins */
    int32_t load;
    bool needs_chain;     /* at this load it has found no taker in its own pools */
    uint32_t search;      /* the last one that came here */
    struct stake *taking; /* in that search's chain; NULL at its beginning */
};
struct pool_load {
    struct heap_node node;
    int32_t least;   /* no subscriber that can take is lighter */
    uint32_t cursor; /* the stakes before it are heavier than that */
    uint32_t search;
    struct stake *giving; /* in that search's chain */
};
struct balancing {
    struct assignor_job *job;
    struct member_load *members, **queue;
    struct pool_load *pools;
    uint32_t search;
    uint64_t steps, looks;
};

static void gather_stakes(struct balancing *b)
{
    struct topic_pool *pools = b->job->pools, *end = pools + b->job->pool_count;
    for (const struct topic_pool *pool = pools; pool < end; pool++)
        for (uint32_t i = 0; i < pool->stake_count; i++) b->members[pool->stakes[i].member].stake_count++;
    for (struct member_load *member = b->members; member < b->members + b->job->spec->member_count; member++)
        *member = (struct member_load){.stakes = arena_calloc(&b->job->arena, member->stake_count, sizeof *member->stakes)};
    for (struct topic_pool *pool = pools; pool < end; pool++) {
        for (struct stake *stake = pool->stakes; stake < pool->stakes + pool->stake_count; stake++) {
            struct member_load *member = &b->members[stake->member];
            ASSERT(member->stakes != NULL);
            member->stakes[member->stake_count++] = stake;
            stake->share = stake->held;
            member->load += stake->held;
        }
    }
}

static int32_t load_at_stake(const struct balancing *b, const struct stake *stake) { return b->members[stake->member].load; }

static void change_share(struct balancing *b, struct stake *stake, int32_t change)
{
    stake->share += change;
    b->members[stake->member].load += change;
}

/* The cursor need not go back: a member gets lighter only while it is the heaviest, and then is too heavy to take for good. */
static struct stake *lightest_stake(struct balancing *b, uint32_t index)
{
    const struct topic_pool *pool = &b->job->pools[index];
    struct pool_load *state = &b->pools[index];
    while (load_at_stake(b, &pool->stakes[state->cursor]) > state->least) {
        if (++state->cursor < pool->stake_count) continue;
        state->cursor = 0;
        state->least = INT32_MAX;
        for (uint32_t i = 0; i < pool->stake_count; i++) state->least = min_i32(state->least, load_at_stake(b, &pool->stakes[i]));
    }
    return &pool->stakes[state->cursor];
}

/* Pools with few subscribers come first, since they leave the least choice. */
static void share_out_unowned(struct balancing *b)
{
    struct heap order;
    heap_init(&order);
    for (uint32_t p = 0; p < b->job->pool_count; p++)
        if (b->job->pools[p].stake_count > 0) heap_insert(&order, &b->pools[p].node, b->job->pools[p].stake_count);
    for (struct heap_node *node; (node = heap_first(&order));) {
        uint32_t index = (uint32_t)(CONTAINER_OF(node, struct pool_load, node) - b->pools);
        const struct topic_pool *pool = &b->job->pools[index];
        int32_t unowned = pool->partition_count;
        heap_remove(&order, node);
        for (uint32_t i = 0; i < pool->stake_count; i++) unowned -= pool->stakes[i].held;
        for (; unowned > 0; unowned--) change_share(b, lightest_stake(b, index), 1);
    }
    heap_deinit(&order);
}

/* The member's stake in the pool with the lightest subscriber, if that one's load is at most `limit`; otherwise NULL. Partitions that the
 * member did not hold come first: they move anyway. */
static struct stake *best_stake_to_give(struct balancing *b, struct member_load *member, int32_t limit)
{
    struct stake *best = NULL;
    int64_t best_rank = INT64_MAX;
    bool is_hasty = b->looks > THOROUGH_LOOKS_MAX;
    uint32_t first = is_hasty ? member->last_given : 0, end = member->stake_count;
    for (uint32_t i = 0; i < end; i++, b->looks++) {
        uint32_t at = (first + i) % member->stake_count;
        struct stake *stake = member->stakes[at];
        int64_t penalty = stake->share > stake->held ? 0 : INT32_MAX;
        if (stake->share == 0 || penalty + b->pools[stake->pool].least >= best_rank) continue;
        int32_t load = load_at_stake(b, lightest_stake(b, stake->pool));
        if (load > limit || penalty + load >= best_rank) continue;
        if (is_hasty && i + HASTY_CHOICES < end) end = i + HASTY_CHOICES;
        best = stake;
        best_rank = penalty + load;
        member->last_given = at;
    }
    return best;
}

/* Adds the members that can take from `member` to the queue, and returns its new length. */
static uint32_t queue_takers(struct balancing *b, const struct member_load *member, uint32_t length)
{
    for (uint32_t i = 0; i < member->stake_count; i++) {
        struct stake *giving = member->stakes[i];
        const struct topic_pool *pool = &b->job->pools[giving->pool];
        if (giving->share == 0 || b->pools[giving->pool].search == b->search) continue;
        b->pools[giving->pool].search = b->search;
        b->pools[giving->pool].giving = giving;
        b->steps += pool->stake_count;
        for (struct stake *taking = pool->stakes; taking < pool->stakes + pool->stake_count; taking++) {
            struct member_load *taker = &b->members[taking->member];
            if (taker->search >= b->search) continue;
            taker->search = b->search;
            taker->taking = taking;
            b->queue[length++] = taker;
        }
    }
    return length;
}

/* Searches breadth first, so that few partitions move. Returns the last stake that gives, or NULL if there is no chain. */
static struct stake *find_chain(struct balancing *b, struct member_load *giver)
{
    uint32_t length = 0;
    if (giver->search == DEAD_END || b->steps > CHAIN_STEPS_MAX) return NULL;
    giver->search = ++b->search;
    b->queue[length++] = giver;
    for (uint32_t tried = 0, expanded = 0; expanded < length; expanded++) {
        for (length = queue_takers(b, b->queue[expanded], length); tried < length; tried++) {
            struct stake *last = best_stake_to_give(b, b->queue[tried], giver->load - 2);
            b->steps += b->queue[tried]->stake_count;
            if (last) return last;
        }
    }
    for (uint32_t i = 0; i < length; i++) b->queue[i]->search = DEAD_END;
    return NULL;
}

/* Moves one partition over each link, from the end of the chain back to the giver. Returns the member that got heavier. */
static struct member_load *move_along_chain(struct balancing *b, struct stake *last)
{
    struct stake *end = lightest_stake(b, last->pool);
    b->pools[last->pool].giving = last;
    for (struct stake *taking = end; taking;) {
        struct stake *giving = b->pools[taking->pool].giving;
        change_share(b, taking, 1);
        change_share(b, giving, -1);
        taking = b->members[giving->member].taking;
    }
    return &b->members[end->member];
}

/* The heaviest member is first. All members of one load try without a chain before any tries with one. */
static void rank_giver(struct heap *givers, struct member_load *member, bool needs_chain)
{
    if (heap_is_linked(&member->node)) heap_remove(givers, &member->node);
    member->needs_chain = needs_chain;
    heap_insert(givers, &member->node, -2 * (int64_t)member->load + needs_chain);
}

static void even_out_loads(struct balancing *b)
{
    struct heap givers;
    heap_init(&givers);
    for (uint32_t m = 0; m < b->job->spec->member_count; m++) rank_giver(&givers, &b->members[m], false);
    for (struct heap_node *node; (node = heap_first(&givers));) {
        struct member_load *giver = CONTAINER_OF(node, struct member_load, node);
        giver->taking = NULL;
        struct stake *last = giver->needs_chain ? find_chain(b, giver) : best_stake_to_give(b, giver, giver->load - 2);
        if (last) rank_giver(&givers, move_along_chain(b, last), false);
        if (last || !giver->needs_chain)
            rank_giver(&givers, giver, !last);
        else
            heap_remove(&givers, node);
    }
    heap_deinit(&givers);
}

void assignor_balance(struct assignor_job *job)
{
    struct balancing b = {.job = job};
    b.members = arena_calloc(&job->arena, job->spec->member_count, sizeof *b.members);
    b.queue = arena_calloc(&job->arena, job->spec->member_count, sizeof *b.queue);
    b.pools = arena_calloc(&job->arena, job->pool_count, sizeof *b.pools);
    gather_stakes(&b);
    share_out_unowned(&b);
    even_out_loads(&b);
}
