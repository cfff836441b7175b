#include "common/pool.h"

#include "common/checked.h"
#include "common/mem.h"

struct pool_user {
    uint64_t id;
    size_t used, holding_count;
};

uint64_t pool_user_of(struct slice name) { return map_hash(0, name) | 1; }

void pool_set(struct pool *pool, struct pool_holding *holding, size_t used)
{
    pool->used = pool->used + used - holding->used;
    if (holding->user) holding->user->used = holding->user->used + used - holding->used;
    holding->used = used;
}

void pool_assign(struct pool *pool, struct pool_holding *holding, uint64_t user)
{
    if (holding->user || user == POOL_NO_USER) return;
    holding->user = map_get(&pool->users, MAP_KEY(&user));
    if (!holding->user) {
        holding->user = mem_alloc(sizeof *holding->user);
        holding->user->id = user;
        map_put(&pool->users, MAP_KEY(&holding->user->id), holding->user);
    }
    holding->user->used += holding->used;
    holding->user->holding_count++;
}

void pool_release(struct pool *pool, struct pool_holding *holding)
{
    pool_set(pool, holding, 0);
    if (holding->user && --holding->user->holding_count == 0) mem_free(map_remove(&pool->users, MAP_KEY(&holding->user->id)));
    holding->user = NULL;
    if (map_count(&pool->users) == 0) map_deinit(&pool->users);
}

size_t pool_percent_used_alone(const struct pool *pool, const struct pool_holding *holding, uint64_t user, size_t more)
{
    const struct pool_user *owner = holding && holding->user ? holding->user : map_get(&pool->users, MAP_KEY(&user));
    size_t share = max_size(((holding ? holding->used : 0) + more) * 2, ((owner ? owner->used : 0) + more) / 3 * 4);
    return max_size(pool->used + more, share) * 100 / pool->size;
}

size_t pool_percent_used(const struct pool *pool, const struct pool_holding *holding, uint64_t user, size_t more)
{
    size_t percent = pool_percent_used_alone(pool, holding, user, more);
    if (!pool->partner) return percent;
    const struct pool_user *owner = holding && holding->user ? holding->user : map_get(&pool->users, MAP_KEY(&user));
    if (owner) user = owner->id;
    const struct pool_user *there = map_get(&pool->partner->users, MAP_KEY(&user));
    size_t joint_share = ((owner ? owner->used : 0) + (there ? there->used : 0) + more) / 3 * 4;
    return max_size(percent, max_size(pool->used + pool->partner->used + more, joint_share) * 80 / pool->size);
}

size_t pool_percent_of_fullest(const struct pool *pool)
{
    bool is_smaller = pool->partner && pool->partner->used > pool->used;
    return (is_smaller ? pool_percent_used_alone : pool_percent_used)(pool, NULL, pool_user_id(pool_largest_user(pool)), 0);
}

uint64_t pool_user_id(const struct pool_user *user) { return user ? user->id : POOL_NO_USER; }

const struct pool_user *pool_largest_user(const struct pool *pool)
{
    const struct pool_user *largest = NULL;
    size_t without_user = pool->used;
    MAP_FOR_EACH (&pool->users, const struct pool_user, user) {
        without_user -= user->used;
        if (!largest || user->used > largest->used) largest = user;
    }
    return largest && largest->used >= without_user ? largest : NULL;
}
