/* See producer_gaps.h. */
#include "broker/replication/core/producer_gaps.h"

#include "common/mem.h"
#include "common/mutant.h"

struct producer_gap {
    struct list_node by_age;
    struct producer_gap_key key;
    struct producer_attempt first; /* that was refused */
    int64_t refused_us;            /* when that batch was last refused */
};

struct uuid producer_gaps_id_of_name(struct slice name)
{
    uint64_t hash = map_hash(0, name);
    struct uuid id = UUID_ZERO; /* the first half stays zero, which that of a real id never is */
    memcpy(id.bytes + sizeof hash, &hash, sizeof hash);
    return id;
}

void producer_gaps_init(struct producer_gaps *gaps, uint64_t seed)
{
    map_init(&gaps->by_key, seed);
    list_init(&gaps->by_age);
}

static void forget_gap(struct producer_gaps *gaps, struct producer_gap *gap)
{
    map_remove(&gaps->by_key, MAP_KEY(&gap->key));
    list_remove(&gap->by_age);
    mem_free(gap);
}

static struct producer_gap *oldest(struct producer_gaps *gaps)
{
    struct list_node *node = list_first(&gaps->by_age);
    return node ? CONTAINER_OF(node, struct producer_gap, by_age) : NULL;
}

void producer_gaps_deinit(struct producer_gaps *gaps)
{
    struct producer_gap *gap = NULL;
    while ((gap = oldest(gaps)) != NULL) forget_gap(gaps, gap);
    map_deinit(&gaps->by_key);
}

static bool must_wait_for(const struct producer_attempt *first, const struct producer_attempt *later)
{
    bool has_led_since = first->led_epoch >= 0 && first->led_epoch == later->led_epoch;
    if (!has_led_since && later->log_start > first->log_start) return false;
    return first->epoch == later->epoch && first->sequence < later->sequence;
}

void producer_gaps_note(struct producer_gaps *gaps, const struct producer_gap_key *key, struct producer_attempt attempt, int64_t now_us)
{
    ASSERT(key->producer_id >= 0);
    struct producer_gap *gap = map_get(&gaps->by_key, MAP_KEY(key));
    if (gap && must_wait_for(&gap->first, &attempt)) return;
    if (gap) forget_gap(gaps, gap);
    if (map_count(&gaps->by_key) >= PRODUCER_GAPS_MAX) forget_gap(gaps, oldest(gaps));
    gap = mem_alloc(sizeof *gap);
    *gap = (struct producer_gap){.key = *key, .first = attempt, .refused_us = now_us};
    map_put(&gaps->by_key, MAP_KEY(&gap->key), gap);
    list_push_back(&gaps->by_age, &gap->by_age);
}

void producer_gaps_expire(struct producer_gaps *gaps, int64_t until_us)
{
    struct producer_gap *gap = NULL;
    while ((gap = oldest(gaps)) != NULL && gap->refused_us <= until_us) forget_gap(gaps, gap);
}

bool producer_gaps_admit(struct producer_gaps *gaps, const struct producer_gap_key *key, struct producer_attempt attempt)
{
    struct producer_gap *gap = map_get(&gaps->by_key, MAP_KEY(key));
    if (!gap || MUTANT("refused_beginning_is_forgotten")) return true;
    if (must_wait_for(&gap->first, &attempt)) return false;
    forget_gap(gaps, gap);
    return true;
}
