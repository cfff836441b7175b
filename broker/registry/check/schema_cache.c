#include "broker/registry/check/check_internal.h"

#include "common/array.h"
#include "common/map.h"

#include <stdlib.h>

#define IDLE_REFRESHES_MAX 60 /* then an unused schema is dropped */

struct cached_topic {
    struct schema_set *set;
    size_t first_query, query_count; /* in the refresh that is under way */
    char name[];
};

struct schema_cache {
    struct env *env;
    struct schema_finder *finder;
    struct map topics; /* by name */
    struct env_timer refresh;
    bool is_refreshing;
    size_t codec_bytes, codec_bytes_max;
    size_t references; /* the owner's, and those of entries with a codec, which a check on another thread may keep for longer */
};

const struct schema_finder *schema_cache_finder(const struct schema_cache *cache) { return cache->finder; }

/* ---- entries and sets ---- */

static struct schema_entry *create_schema_entry(const struct schema_query *query)
{
    struct slice subject = query->key.subject, refusal = slice_str(query->refusal);
    struct schema_entry *entry = mem_alloc(sizeof *entry + subject.n + refusal.n + 1);
    char *texts = (char *)(entry + 1);
    entry->key = query->key;
    entry->references = 1;
    if (subject.p) entry->key.subject.p = memcpy(texts, subject.p, subject.n);
    if (refusal.p) entry->refusal = memcpy(texts + subject.n, refusal.p, refusal.n);
    if (query->schema) entry->schema = shared_schema_ref(query->schema);
    return entry;
}

static void unref_schema_cache(struct schema_cache *cache)
{
    if (--cache->references == 0) mem_free(cache);
}

static void drop_entry_codec(struct schema_entry *entry)
{
    value_codec_destroy(entry->codec);
    entry->codec = NULL;
    if (!entry->cache) return;
    entry->cache->codec_bytes -= entry->codec_bytes;
    unref_schema_cache(entry->cache);
    entry->cache = NULL;
    entry->codec_bytes = 0;
}

void schema_cache_count_codec(struct schema_cache *cache, struct schema_entry *entry)
{
    cache->references += !entry->cache;
    entry->cache = cache;
    cache->codec_bytes += value_codec_memory(entry->codec) - entry->codec_bytes;
    entry->codec_bytes = value_codec_memory(entry->codec);
    if (cache->codec_bytes > cache->codec_bytes_max) drop_entry_codec(entry);
}

static void unref_schema_entry(struct schema_entry *entry)
{
    if (--entry->references > 0) return;
    drop_entry_codec(entry);
    shared_schema_unref(entry->schema);
    mem_free(entry);
}

void schema_set_unref(struct schema_set *set)
{
    if (!set || --set->references > 0) return;
    for (size_t i = 0; i < set->count; i++) unref_schema_entry(set->entries[i]);
    mem_free(set);
}

int64_t schema_set_find(const struct schema_set *set, const struct schema_key *key)
{
    for (size_t low = 0, high = set ? set->count : 0; low < high;) {
        size_t middle = low + (high - low) / 2;
        int order = schema_key_compare(key, &set->entries[middle]->key);
        if (order == 0) return (int64_t)middle;
        if (order > 0) low = middle + 1;
        if (order < 0) high = middle;
    }
    return -1;
}

static int compare_schema_entries(const void *a, const void *b)
{
    return schema_key_compare(&(*(struct schema_entry *const *)a)->key, &(*(struct schema_entry *const *)b)->key);
}

static bool is_entry_idle(const struct schema_entry *entry) { return entry->idle_refreshes > IDLE_REFRESHES_MAX; }

/* Replaces *set by one with the answers to the queries, which have different keys. An answer that is not known changes nothing. A cache
 * keeps neither refusals nor idle entries. */
static void update_schema_set(struct schema_set **set, const struct schema_query *queries, size_t count, bool is_cache)
{
    struct schema_set *old = *set;
    size_t old_count = old ? old->count : 0;
    struct schema_set *new = mem_alloc(sizeof *new + (old_count + count) * sizeof(struct schema_entry *));
    bool *is_replaced = mem_calloc(old_count + 1, sizeof *is_replaced);
    new->references = 1;
    for (const struct schema_query *query = queries; query < queries + count; query++) {
        int64_t at = schema_set_find(old, &query->key);
        if (query->schema ? old && at >= 0 && old->entries[at]->schema == query->schema : !query->refusal) continue;
        if (at >= 0) is_replaced[at] = true;
        if (query->schema || !is_cache) new->entries[new->count++] = create_schema_entry(query);
    }
    for (size_t i = 0; i < old_count; i++) {
        if (is_replaced[i] || (is_cache && is_entry_idle(old->entries[i]))) continue;
        old->entries[i]->references++;
        new->entries[new->count++] = old->entries[i];
    }
    qsort(new->entries, new->count, sizeof(struct schema_entry *), compare_schema_entries);
    mem_free(is_replaced);
    schema_set_unref(old);
    *set = new;
}

/* ---- refreshing ---- */

static void forget_cached_topic(struct schema_cache *cache, struct cached_topic *topic)
{
    (void)map_remove(&cache->topics, slice_str(topic->name));
    schema_set_unref(topic->set);
    mem_free(topic);
}

static void plan_cache_refresh(struct schema_cache *cache)
{
    if (map_count(&cache->topics) > 0 && !cache->is_refreshing && !heap_is_linked(&cache->refresh.node))
        env_timer_set(cache->env, &cache->refresh, env_now_us(cache->env) + SCHEMA_REFRESH_US);
}

static void on_cache_refreshed(struct schema_lookup *lookup, int64_t)
{
    struct schema_cache *cache = lookup->user;
    MAP_FOR_EACH (&cache->topics, struct cached_topic, topic) {
        if (topic->query_count > 0) update_schema_set(&topic->set, lookup->queries + topic->first_query, topic->query_count, true);
        if (topic->set->count == 0) forget_cached_topic(cache, topic);
    }
    cache->is_refreshing = false;
    plan_cache_refresh(cache);
}

static void on_cache_refresh_due(struct env_timer *timer, int64_t)
{
    struct schema_cache *cache = CONTAINER_OF(timer, struct schema_cache, refresh);
    struct schema_lookup *lookup = schema_lookup_create();
    MAP_FOR_EACH (&cache->topics, struct cached_topic, topic) {
        topic->first_query = lookup->query_count;
        topic->query_count = topic->set->count;
        for (size_t i = 0; i < topic->set->count; i++) {
            struct schema_entry *entry = topic->set->entries[i];
            entry->idle_refreshes = atomic_exchange(&entry->is_used, false) ? 0 : entry->idle_refreshes + 1;
            schema_lookup_add(lookup, &entry->key);
        }
    }
    lookup->done = on_cache_refreshed;
    lookup->user = cache;
    cache->is_refreshing = true;
    schema_cache_send(cache, lookup);
}

/* ---- for checks ---- */

struct schema_set *schema_cache_get(struct schema_cache *cache, const char *topic)
{
    const struct cached_topic *cached = map_get(&cache->topics, slice_str(topic));
    if (cached) cached->set->references++;
    return cached ? cached->set : NULL;
}

void schema_cache_send(struct schema_cache *cache, struct schema_lookup *lookup)
{
    lookup->home = cache->env;
    schema_finder_send(cache->finder, lookup);
}

void schema_cache_take(struct schema_cache *cache, const char *topic, const struct schema_lookup *lookup, struct schema_set **set)
{
    struct slice name = slice_make(topic, strlen(topic));
    struct cached_topic *cached = map_get(&cache->topics, name);
    if (!cached) {
        cached = mem_alloc(sizeof *cached + name.n + 1);
        memcpy(cached->name, name.p, name.n);
        map_put(&cache->topics, slice_str(cached->name), cached);
    }
    update_schema_set(&cached->set, lookup->queries, lookup->query_count, true);
    update_schema_set(set, lookup->queries, lookup->query_count, false);
    plan_cache_refresh(cache);
}

struct schema_cache *schema_cache_create(struct env *env, struct schema_finder *finder, size_t codec_bytes_max)
{
    struct schema_cache *cache = mem_alloc(sizeof *cache);
    cache->references = 1;
    cache->codec_bytes_max = codec_bytes_max;
    cache->env = env;
    cache->finder = finder;
    map_init(&cache->topics, env_random64(env));
    env_timer_init(&cache->refresh, on_cache_refresh_due);
    return cache;
}

void schema_cache_destroy(struct schema_cache *cache)
{
    if (!cache) return;
    MAP_FOR_EACH (&cache->topics, struct cached_topic, topic) forget_cached_topic(cache, topic);
    map_deinit(&cache->topics);
    env_timer_clear(cache->env, &cache->refresh);
    unref_schema_cache(cache);
}
