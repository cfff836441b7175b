/* The settings of a topic, shared by its replicas. They never change: after a change of the metadata each replica takes new ones. */
#include "broker/registry/check/schema_rules.h"
#include "broker/replication/replica_internal.h"
#include "common/mem.h"
#include "controller/metadata/links.h"

struct shared_settings {
    struct topic_settings settings;
    struct uuid topic_id;
    uint32_t references;
    struct arena arena; /* for the settings of a link, and the schema rules */
};

struct settings_cache {
    struct shared_settings *last; /* replicas come topic by topic, so one is enough; NULL: none */
};

static void take_link_notes(struct shared_settings *shared, const struct image_topic *topic)
{
    const char *read_only_for = image_configs_get(&topic->configs, NOTE_READ_ONLY);
    arena_init(&shared->arena, SIZE_MAX);
    shared->settings.linked = linked_topic_read(topic, &shared->arena);
    shared->settings.read_only_for = read_only_for ? arena_text(&shared->arena, slice_str(read_only_for)) : NULL;
}

const struct topic_settings *replica_settings_ref(struct replica_manager *m, const struct image_topic *topic)
{
    struct settings_cache *cache = m->settings;
    if (!cache->last || !uuid_equal(cache->last->topic_id, topic->id)) {
        settings_cache_clear(cache);
        cache->last = mem_alloc(sizeof *cache->last);
        cache->last->topic_id = topic->id;
        cache->last->references = 1;
        topic_settings_resolve(&m->options.topic_defaults, m->image, m->options.node_id, topic, &cache->last->settings);
        take_link_notes(cache->last, topic);
        cache->last->settings.schema_rules = schema_rules_read(topic, &cache->last->arena);
    }
    cache->last->references++;
    return &cache->last->settings;
}

void replica_settings_unref(const struct topic_settings *settings)
{
    struct shared_settings *shared = CONTAINER_OF((struct topic_settings *)(uintptr_t)settings, struct shared_settings, settings);
    ASSERT(shared->references > 0);
    if (--shared->references > 0) return;
    arena_deinit(&shared->arena);
    mem_free(shared);
}

struct settings_cache *settings_cache_create(void) { return mem_alloc(sizeof(struct settings_cache)); }

void settings_cache_clear(struct settings_cache *cache)
{
    if (cache->last) replica_settings_unref(&cache->last->settings);
    cache->last = NULL;
}

void settings_cache_destroy(struct settings_cache *cache)
{
    settings_cache_clear(cache);
    mem_free(cache);
}
