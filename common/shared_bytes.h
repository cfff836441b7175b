/* Memory that the loops of a node share, for things that are too large for one loop's part. A loop that gets none looks again by a timer,
 * and a loop that gives some back lets those that wait look first. */
#ifndef SKIFF_COMMON_SHARED_BYTES_H
#define SKIFF_COMMON_SHARED_BYTES_H

#include "common/env.h"

/* All zeros is unused. Any thread. */
struct shared_bytes {
    _Atomic size_t used;
    _Atomic uint32_t waiting_count;
};

/* One loop's way to them. One owner thread. */
struct shared_claim {
    struct shared_bytes *shared;
    struct env *env;
    void (*on_retry)(struct shared_claim *claim); /* comes some milliseconds after shared_claim_take() has failed */
    struct env_timer timer;
    int64_t from_us;
    bool is_waiting;
};

void shared_claim_init(struct shared_claim *claim, struct shared_bytes *shared, struct env *env,
                       void (*on_retry)(struct shared_claim *claim));
void shared_claim_deinit(struct shared_claim *claim);
/* `bytes` must be at most `limit`. */
NODISCARD bool shared_claim_take(struct shared_claim *claim, size_t bytes, size_t limit);
void shared_claim_give_back(struct shared_claim *claim, size_t bytes);
bool shared_claim_keeps_others_waiting(const struct shared_claim *claim);

#endif
