/* See tier_cache.h. */
#include "broker/storage/tier/tier_cache.h"

#include "common/backoff.h"
#include "common/checked.h"
#include "common/map.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/token_bucket.h"

#define WANTED_MAX       4096     /* further wishes are ignored; their readers ask again */
#define INDEX_COST       8        /* a decoded index takes about so many times its bytes */
#define CACHE_TICK_US    100000   /* while there are items */
#define UNUSED_US        2000000  /* an item that nobody has asked for so long makes room for another */
#define ABANDONED_US     300000   /* so does one whose reader has not come for it so long after the load */
#define FORGOTTEN_US     20000000 /* after this time an unused item goes anyway */
#define HELD_US          10000000 /* a chunk that has been here so long makes room, too, though it is still read */
#define LOAD_AGAIN_US    ((struct backoff){100000, 3200000})

/* Each state has a list. READY and SPENT are in the order of their last use. */
enum cached_state { CACHED_WANTED, CACHED_AHEAD, CACHED_LOADING, CACHED_FAILED, CACHED_READY, CACHED_SPENT, CACHED_STATES };

struct cached {
    struct tier_item item;
    struct cached_key {
        uint64_t token;
        int64_t position; /* -1: the index */
    } key;
    struct tier_cache *cache;
    enum cached_state state;
    struct list_node node;
    struct uuid topic_id;
    int32_t partition;
    int64_t cost, segment_bytes;
    int64_t used_us; /* FAILED: when it may be loaded again */
    int64_t loaded_us;
    bool is_awaited; /* a reader has asked for it, and not got it yet */
    uint32_t crc;
    struct store_call call;
    struct arena arena;
};

struct tier_cache {
    struct env *env;
    struct tier_cache_options options;
    struct map by_key;
    struct list lists[CACHED_STATES];
    size_t counts[CACHED_STATES];
    int64_t costs[CACHED_STATES];
    size_t held_chunks; /* LOADING or READY */
    uint32_t failures;  /* in a row */
    struct env_turn_end pump;
    struct env_timer tick;
    double rate;
    struct token_bucket bucket;
    uint64_t loaded_bytes;
};

static struct cached *first_cached(const struct tier_cache *cache, enum cached_state state)
{
    struct list_node *node = list_first(&cache->lists[state]);
    return node ? CONTAINER_OF(node, struct cached, node) : NULL;
}

static bool is_held_chunk(const struct cached *cached)
{
    return cached->key.position >= 0 && (cached->state == CACHED_LOADING || cached->state == CACHED_READY);
}

static void unlist_cached(struct cached *cached)
{
    struct tier_cache *cache = cached->cache;
    if (!list_is_linked(&cached->node)) return;
    list_remove(&cached->node);
    cache->counts[cached->state]--;
    cache->costs[cached->state] -= cached->cost;
    cache->held_chunks -= is_held_chunk(cached);
}

static void list_cached(struct cached *cached, enum cached_state state)
{
    struct tier_cache *cache = cached->cache;
    unlist_cached(cached);
    cached->state = state;
    list_push_back(&cache->lists[state], &cached->node);
    cache->counts[state]++;
    cache->costs[state] += cached->cost;
    cache->held_chunks += is_held_chunk(cached);
}

static void drop_cached(struct cached *cached)
{
    struct tier_cache *cache = cached->cache;
    unlist_cached(cached);
    (void)map_remove(&cache->by_key, MAP_KEY(&cached->key));
    store_cancel(cache->options.store, &cached->call);
    buf_unref(cached->item.batches);
    arena_deinit(&cached->arena);
    mem_free(cached);
}

int64_t tier_cache_bytes(const struct tier_cache *cache)
{
    return cache->costs[CACHED_LOADING] + cache->costs[CACHED_READY] + cache->costs[CACHED_SPENT];
}

uint64_t tier_cache_loaded_bytes(const struct tier_cache *cache) { return cache->loaded_bytes; }

/* ---- loading ---- */

/* Returns why the bytes cannot be used, or NULL. */
static const char *take_loaded(struct cached *cached)
{
    struct store_call *call = &cached->call;
    if (cached->key.position < 0) {
        cached->item.index = tier_decode_index(buf_slice(call->bytes), cached->segment_bytes, &cached->arena);
        return cached->item.index ? NULL : "the index is damaged";
    }
    if (call->crc != cached->crc && !MUTANT("tier_believes_store")) return "the bytes have a wrong checksum";
    cached->item.batches = buf_ref(call->bytes);
    return NULL;
}

static void on_cached_loaded(struct store_call *call, enum err err, int64_t now_us)
{
    struct cached *cached = CONTAINER_OF(call, struct cached, call);
    struct tier_cache *cache = cached->cache;
    const char *reason = err ? call->reason : take_loaded(cached);
    buf_unref(call->bytes);
    call->bytes = NULL;
    list_cached(cached, reason ? CACHED_FAILED : CACHED_READY);
    env_at_turn_end(cache->env, &cache->pump);
    if (reason) {
        cached->used_us = now_us + backoff_after(LOAD_AGAIN_US, cache->failures++);
        cache->options.on_error(cache->options.user, call->key, reason);
        return;
    }
    cached->used_us = cached->loaded_us = now_us;
    cache->failures = 0;
    cache->loaded_bytes += (uint64_t)call->size;
    cache->options.on_change(cache->options.user, cached->topic_id, cached->partition);
}

static struct cached *droppable_cached(const struct tier_cache *cache, int64_t now_us)
{
    struct cached *oldest = first_cached(cache, CACHED_READY);
    if (cache->counts[CACHED_SPENT] > 0) return first_cached(cache, CACHED_SPENT);
    if (!oldest || now_us - oldest->used_us > UNUSED_US) return oldest;
    LIST_FOR_EACH (&cache->lists[CACHED_READY], node) {
        struct cached *cached = CONTAINER_OF(node, struct cached, node);
        if (is_held_chunk(cached) && now_us - cached->loaded_us > HELD_US && !MUTANT("tier_cache_is_held_for_ever")) return cached;
    }
    return NULL;
}

/* Fresh memory costs more than the read itself, so the buffer of a dropped chunk is used again. One chunk always has room,
 * and so has one index in an empty cache. */
static bool make_room_for(struct cached *cached, int64_t now_us)
{
    struct tier_cache *cache = cached->cache;
    while (tier_cache_bytes(cache) + cached->cost > cache->options.bytes_max) {
        struct cached *dropped = droppable_cached(cache, now_us);
        if (!dropped) return cached->key.position >= 0 ? cache->held_chunks == 0 : tier_cache_bytes(cache) == 0;
        struct buf *old = dropped->item.batches;
        bool fits = old && (int64_t)old->capacity == cached->cost && atomic_load(&old->references) == 1;
        if (fits && !cached->call.bytes) cached->call.bytes = buf_ref(old);
        drop_cached(dropped);
    }
    return true;
}

/* While indexes fill the cache, their readers must get chunks, so that they come to an end and make room. */
static struct cached *first_wanted_chunk(struct tier_cache *cache)
{
    LIST_FOR_EACH (&cache->lists[CACHED_WANTED], node)
        if (CONTAINER_OF(node, struct cached, node)->key.position >= 0) return CONTAINER_OF(node, struct cached, node);
    return NULL;
}

static bool begin_next_load(struct tier_cache *cache, int64_t now_us)
{
    struct cached *cached = first_cached(cache, cache->counts[CACHED_WANTED] > 0 ? CACHED_WANTED : CACHED_AHEAD);
    if (!cached || cache->counts[CACHED_LOADING] >= cache->options.loads_max) return false;
    if (cache->rate > 0 && token_bucket_wait_us(&cache->bucket, cache->rate, now_us) > 0) return false;
    if (!make_room_for(cached, now_us)) {
        buf_unref(cached->call.bytes);
        cached->call.bytes = NULL;
        cached = cache->held_chunks == 0 ? first_wanted_chunk(cache) : NULL;
        if (!cached) return false;
    }
    if (cache->rate > 0) token_bucket_take(&cache->bucket, cache->rate, cached->call.size, now_us);
    if (!cached->call.bytes && cached->key.position >= 0) cached->call.bytes = buf_create((size_t)cached->cost);
    list_cached(cached, CACHED_LOADING);
    store_begin(cache->options.store, &cached->call);
    return true;
}

static void on_cache_pump(struct env_turn_end *pump, int64_t now_us)
{
    struct tier_cache *cache = CONTAINER_OF(pump, struct tier_cache, pump);
    while (begin_next_load(cache, now_us)) continue;
}

/* A reader that still waits for one of them is told, and asks again. */
static void drop_cached_older(struct tier_cache *cache, enum cached_state state, int64_t before_us)
{
    LIST_FOR_EACH (&cache->lists[state], node) {
        struct cached *cached = CONTAINER_OF(node, struct cached, node);
        struct uuid topic_id = cached->topic_id;
        int32_t partition = cached->partition;
        if (cached->used_us >= before_us) continue;
        drop_cached(cached);
        if (state == CACHED_WANTED || state == CACHED_FAILED) cache->options.on_change(cache->options.user, topic_id, partition);
    }
}

/* A reader that waits asks again at once. One that does not has gone elsewhere, as a share group does after a release. */
static void spend_abandoned(struct tier_cache *cache, int64_t now_us)
{
    LIST_FOR_EACH (&cache->lists[CACHED_READY], node) {
        struct cached *cached = CONTAINER_OF(node, struct cached, node);
        if (cached->is_awaited && now_us - cached->loaded_us > ABANDONED_US) list_cached(cached, CACHED_SPENT);
    }
}

static void on_cache_tick(struct env_timer *tick, int64_t now_us)
{
    struct tier_cache *cache = CONTAINER_OF(tick, struct tier_cache, tick);
    for (enum cached_state state = 0; state < CACHED_STATES; state++)
        if (state != CACHED_LOADING) drop_cached_older(cache, state, state == CACHED_FAILED ? now_us : now_us - FORGOTTEN_US);
    spend_abandoned(cache, now_us);
    env_at_turn_end(cache->env, &cache->pump);
    if (map_count(&cache->by_key) > 0)
        env_timer_set(cache->env, tick, now_us + CACHE_TICK_US);
    else
        mem_give_back();
}

/* ---- wishes ---- */

/* Large chunks all cost the same, so that they can take each other's buffers. */
static int64_t cost_of_wish(const struct tier_wish *wish)
{
    if (!wish->chunk) return wish->segment->index_bytes * INDEX_COST + (int64_t)sizeof(struct cached);
    return max_i64(wish->chunk->bytes, wish->chunk->bytes > TIER_CHUNK_BYTES / 2 ? TIER_CHUNK_BYTES : (int64_t)sizeof(struct cached));
}

static bool admits_wish(const struct tier_cache *cache, const struct tier_wish *wish)
{
    if (!wish->is_ahead) return cache->counts[CACHED_WANTED] + cache->counts[CACHED_FAILED] < WANTED_MAX;
    int64_t unspent = cache->costs[CACHED_WANTED] + cache->costs[CACHED_AHEAD] + cache->costs[CACHED_LOADING] + cache->costs[CACHED_READY];
    return cache->failures == 0 && unspent + cost_of_wish(wish) <= cache->options.bytes_max / 4 * 3;
}

static void add_wish(struct tier_cache *cache, const struct tier_wish *wish, struct cached_key key)
{
    const Skiff__TierChunk *chunk = wish->chunk;
    struct cached *cached = mem_alloc(sizeof *cached);
    *cached = (struct cached){.key = key,
                              .cache = cache,
                              .topic_id = wish->place.topic_id,
                              .partition = wish->place.partition,
                              .cost = cost_of_wish(wish),
                              .segment_bytes = wish->segment->bytes,
                              .used_us = env_now_us(cache->env),
                              .is_awaited = !wish->is_ahead,
                              .crc = chunk ? chunk->crc : 0,
                              .call = {.verb = STORE_GET,
                                       .is_awaited = true,
                                       .position = chunk ? chunk->position : 0,
                                       .size = chunk ? chunk->bytes : wish->segment->index_bytes,
                                       .done = on_cached_loaded}};
    arena_init(&cached->arena, 0);
    tier_object_key(wish->place, tier_object_of(wish->segment, chunk ? TIER_LOG : TIER_INDEX), cached->call.key);
    if (map_count(&cache->by_key) == 0) env_timer_set(cache->env, &cache->tick, cached->used_us + CACHE_TICK_US);
    map_put(&cache->by_key, MAP_KEY(&cached->key), cached);
    list_cached(cached, wish->is_ahead ? CACHED_AHEAD : CACHED_WANTED);
    env_at_turn_end(cache->env, &cache->pump);
}

struct tier_item *tier_cache_get(struct tier_cache *cache, const struct tier_wish *wish)
{
    struct cached_key key = {wish->segment->token, wish->chunk ? wish->chunk->position : -1};
    struct cached *cached = map_get(&cache->by_key, MAP_KEY(&key));
    if (!cached && admits_wish(cache, wish)) add_wish(cache, wish, key);
    if (!cached || cached->state == CACHED_FAILED) return NULL;
    bool is_here = cached->state == CACHED_READY || cached->state == CACHED_SPENT;
    if (!wish->is_ahead) cached->used_us = env_now_us(cache->env);
    if (!wish->is_ahead) cached->is_awaited = !is_here;
    if (!wish->is_ahead && (is_here || cached->state == CACHED_AHEAD)) list_cached(cached, is_here ? CACHED_READY : CACHED_WANTED);
    return is_here ? &cached->item : NULL;
}

void tier_cache_note_spent(struct tier_cache *cache, struct tier_item *item)
{
    list_cached(CONTAINER_OF(item, struct cached, item), CACHED_SPENT);
    env_at_turn_end(cache->env, &cache->pump);
}

/* ---- life ---- */

void tier_cache_set_rate(struct tier_cache *cache, double rate) { cache->rate = rate; }

struct tier_cache *tier_cache_create(struct env *env, const struct tier_cache_options *options)
{
    struct tier_cache *cache = mem_alloc(sizeof *cache);
    cache->env = env;
    cache->options = *options;
    cache->pump.run = on_cache_pump;
    map_init(&cache->by_key, env_random64(env));
    env_timer_init(&cache->tick, on_cache_tick);
    for (size_t i = 0; i < CACHED_STATES; i++) list_init(&cache->lists[i]);
    return cache;
}

void tier_cache_destroy(struct tier_cache *cache)
{
    if (!cache) return;
    MAP_FOR_EACH (&cache->by_key, struct cached, cached) drop_cached(cached);
    map_deinit(&cache->by_key);
    env_timer_clear(cache->env, &cache->tick);
    env_cancel_turn_end(cache->env, &cache->pump);
    mem_free(cache);
}
