/* Counts memory that users share, so that none can take all of it. A holding is what one group or transactional id has.
 * One owner thread. */
#ifndef SKIFF_COMMON_POOL_H
#define SKIFF_COMMON_POOL_H

#include "common/map.h"

#define POOL_NO_USER 0

/* All zeros but for `size` is an empty pool. Without holdings it owns no memory. */
struct pool {
    size_t size, used;
    struct map users;
    struct pool *partner; /* may be NULL; together the two have a quarter more than `size`, again with a share for each user */
};
struct pool_holding {
    size_t used;
    struct pool_user *user; /* NULL: it was loaded from a log, which does not say whose it is */
};

/* Never POOL_NO_USER. */
uint64_t pool_user_of(struct slice name);
void pool_set(struct pool *pool, struct pool_holding *holding, size_t used);
/* Does nothing if the holding has a user. */
void pool_assign(struct pool *pool, struct pool_holding *holding, uint64_t user);
void pool_release(struct pool *pool, struct pool_holding *holding);
/* How much would be used with `more` bytes, in percent, of the tightest of three limits: the pool, three quarters of it for a user, half of
 * it for a holding. `holding` may be NULL. `user` counts if the holding has none. */
size_t pool_percent_used(const struct pool *pool, const struct pool_holding *holding, uint64_t user, size_t more);
/* The same without the partner. */
size_t pool_percent_used_alone(const struct pool *pool, const struct pool_holding *holding, uint64_t user, size_t more);
/* The fuller of the pool and of the largest user's share. What partners take together counts for the larger one, where room can be made. */
size_t pool_percent_of_fullest(const struct pool *pool);
/* Who holds most. NULL: the holdings without a user together. */
const struct pool_user *pool_largest_user(const struct pool *pool);
uint64_t pool_user_id(const struct pool_user *user);

#endif
