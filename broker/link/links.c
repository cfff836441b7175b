#include "broker/link/links.h"

#include "broker/link/link_internal.h"
#include "common/backoff.h"
#include "common/mem.h"
#include "controller/metadata/demotion.h"
#include "proto/codec_build.h"
#include "proto/pb_build.h"

#define RELAY_CLIENTS_MAX 16
#define RELAY_IDLE_US     60000000

/* Ticks are frequent after a change of the metadata, when cuts and endings wait for disks and followers. */
static const struct backoff tick_pause_us = {2000, 250000};

/* ---- links and topics come and go ---- */

static void destroy_link_topic(struct link_topic *topic)
{
    link_topic_drop_partitions(topic);
    (void)map_remove(&topic->link->topics, slice_str(topic->name));
    arena_deinit(&topic->arena);
    mem_free(topic->partitions);
    mem_free(topic->name);
    mem_free(topic);
}

/* A single topic can be resumed in a paused link. Its records must not come without its groups. */
static bool is_wholly_paused(const struct link *link)
{
    if (!link->options->is_paused) return false;
    MAP_FOR_EACH (&link->topics, const struct link_topic, topic)
        if (!topic->linked->is_paused && !topic->linked->has_ended) return false;
    return true;
}

static void set_link_jobs(struct link *link, bool has_jobs)
{
    bool follows_source = has_jobs && !is_wholly_paused(link);
    if (has_jobs == (link->topics_job != NULL) && follows_source == (link->offsets_job != NULL)) return;
    if (link->topics_job) topics_job_destroy(link->topics_job);
    if (link->offsets_job) offsets_job_destroy(link->offsets_job);
    link->topics_job = has_jobs ? topics_job_create(link) : NULL;
    link->offsets_job = follows_source ? offsets_job_create(link) : NULL;
}

static void destroy_link(struct link *link)
{
    set_link_jobs(link, false);
    MAP_FOR_EACH (&link->topics, struct link_topic, topic) destroy_link_topic(topic);
    peer_cancel(&link->report);
    source_metadata_deinit(&link->source);
    source_client_destroy(link->source.client);
    (void)map_remove(&link->links->by_name, slice_str(link->options->name));
    map_deinit(&link->topics);
    map_deinit(&link->fetchers);
    arena_deinit(&link->arena);
    mem_free(link);
}

static void on_source_refreshed(struct source_metadata *source)
{
    links_tick_by(CONTAINER_OF(source, struct link, source)->links, env_now_us(source->env));
}

static void add_missing_topics(struct source_metadata *source, struct arena *arena, struct metadata_request *request)
{
    MAP_FOR_EACH (&CONTAINER_OF(source, struct link, source)->topics, const struct link_topic, topic)
        if (!topic->linked->has_ended && !source_topic(&source->view, slice_str(topic->name)))
            CODEC_ADD(arena, request, topics, metadata_request_topics)->name = slice_str(topic->name);
}

static const char *note_of_link(const struct links *links, const char *name, struct arena *arena)
{
    return note_of_broker(links->options.image, NO_BROKER, ARENA_TEXT(arena, NOTE_LINK "%s", name));
}

static struct link *find_or_add_link(struct links *links, const char *name)
{
    struct link *link = map_get(&links->by_name, slice_str(name));
    if (link) return link;
    link = mem_alloc(sizeof *link);
    link->links = links;
    arena_init(&link->arena, SIZE_MAX);
    Skiff__Link *options = link_find(links->options.image, name, &link->arena);
    if (options) link->note = arena_text(&link->arena, slice_str(note_of_link(links, name, &link->arena)));
    if (!options) options = PB_NEW(&link->arena, link);
    options->name = arena_text(&link->arena, slice_str(name));
    link->options = options;
    map_init(&link->topics, image_seed(links->options.image));
    map_init(&link->fetchers, image_seed(links->options.image));
    link->source = (struct source_metadata){.env = links->env,
                                            .client = source_client_create(links->env, &links->source_rules, name, options->config_path),
                                            .bootstrap = options->source,
                                            .cluster_id = options->cluster_id,
                                            .on_refreshed = on_source_refreshed,
                                            .add_missing = add_missing_topics};
    source_client_expect_cluster(link->source.client, (struct source_cluster){options->cluster_id, options->is_skiff});
    source_metadata_init(&link->source);
    map_put(&links->by_name, slice_str(options->name), link);
    return link;
}

/* False: the topic is not this link's any more. */
static bool renew_link_topic(struct link_topic *topic)
{
    const struct image_topic *own = image_topic_by_name(topic->link->links->options.image, slice_str(topic->name));
    const char *note = own && uuid_equal(own->id, topic->id) ? image_configs_get(&own->configs, NOTE_LINKED) : NULL;
    if (!note) return false;
    if (slice_equal_str(slice_str(note), topic->note)) return true;
    arena_deinit(&topic->arena);
    arena_init(&topic->arena, SIZE_MAX);
    topic->note = arena_text(&topic->arena, slice_str(note));
    topic->linked = linked_topic_read(own, &topic->arena);
    return topic->linked && strcmp(topic->linked->link, topic->link->options->name) == 0;
}

static void add_link_topic(struct links *links, const struct image_topic *own, struct arena *arena)
{
    MAP_FOR_EACH (&links->by_name, const struct link, link)
        if (map_get(&link->topics, slice_str(own->name))) return;
    const Skiff__LinkedTopic *linked = linked_topic_read(own, arena);
    if (!linked) return;
    struct link_topic *topic = mem_alloc(sizeof *topic);
    *topic = (struct link_topic){.link = find_or_add_link(links, linked->link), .id = own->id, .name = mem_strdup(own->name)};
    map_put(&topic->link->topics, slice_str(topic->name), topic);
    (void)renew_link_topic(topic);
}

static void read_link_notes(struct links *links)
{
    const struct image *image = links->options.image;
    const struct image_topic *own = NULL;
    const Skiff__Link *stored = NULL;
    LOCAL_ARENA(arena, SIZE_MAX);
    MAP_FOR_EACH (&links->by_name, struct link, link) {
        MAP_FOR_EACH (&link->topics, struct link_topic, topic)
            if (!renew_link_topic(topic)) destroy_link_topic(topic);
        bool is_unused = !link->note && map_count(&link->topics) == 0;
        if (is_unused || !slice_equal_str(slice_str(link->note), note_of_link(links, link->options->name, &arena))) destroy_link(link);
    }
    for (uint32_t at = 0; (stored = link_next(image, &at, &arena));) (void)find_or_add_link(links, stored->name);
    for (uint32_t at = 0; (own = image_next_topic(image, &at));) add_link_topic(links, own, &arena);
}

/* ---- ticks ---- */

/* The first shard of the healthy broker with the lowest id does. Two at once do no harm. */
static bool runs_link_jobs(const struct links *links)
{
    const struct image *image = links->options.image;
    const struct image_broker *broker = NULL;
    int64_t lowest = INT64_MAX;
    for (uint32_t at = 0; (broker = image_next_broker(image, &at));)
        if (image_broker_is_active(broker) && !demotion_is_stalled(image, broker->id)) lowest = min_i64(lowest, broker->id);
    return lowest == links->node_id && replica_manager_share(links->options.replicas).index == 0;
}

static void on_links_tick(struct env_timer *timer, int64_t now_us)
{
    struct links *links = CONTAINER_OF(timer, struct links, tick);
    links->tick_at_us = INT64_MAX;
    links->tick_pause_us = backoff_next(tick_pause_us, links->tick_pause_us);
    MAP_FOR_EACH (&links->by_name, struct link, link) {
        set_link_jobs(link, link->note && runs_link_jobs(links));
        link_tend_partitions(link);
        links_tick_by(links, now_us + links->tick_pause_us);
    }
}

static bool has_linked_topic(const struct topic_list *topics)
{
    for (uint32_t i = 0; i < topics->count; i++)
        if (image_configs_get(&topics->items[i]->configs, NOTE_LINKED)) return true;
    return false;
}

static void tick_links_now(struct links *links)
{
    links->tick_pause_us = 0;
    if (map_count(&links->by_name) > 0) links_tick_by(links, env_now_us(links->env));
}

void links_apply(struct links *links, const struct image_delta *delta)
{
    if (!links->is_running) return;
    bool may_lose_topics = map_count(&links->by_name) > 0 && (delta->topics_configured.count || delta->topics_removed.count);
    if (may_lose_topics || delta->broker_configs.count || has_linked_topic(&delta->topics_configured) ||
        has_linked_topic(&delta->topics_created))
        read_link_notes(links);
    tick_links_now(links);
}

/* ---- clients for `skiff link` ---- */

struct relay_client {
    struct list_node node;
    struct env *env;
    struct source_client *client;
    struct env_timer idle;
};

static void destroy_relay_client(struct env_timer *idle, int64_t)
{
    struct relay_client *relay = CONTAINER_OF(idle, struct relay_client, idle);
    env_timer_clear(relay->env, idle);
    source_client_destroy(relay->client);
    list_remove(&relay->node);
    mem_free(relay);
}

struct source_client *links_relay_client(struct links *links, const char *config_path)
{
    struct relay_client *relay = NULL;
    size_t count = 0;
    LIST_FOR_EACH (&links->relays, node) {
        struct relay_client *known = CONTAINER_OF(node, struct relay_client, node);
        if (strcmp(source_client_config_path(known->client), config_path) == 0) relay = known;
        count++;
    }
    if (!relay && count == RELAY_CLIENTS_MAX) return NULL;
    if (!relay) {
        relay = mem_alloc(sizeof *relay);
        relay->env = links->env;
        relay->client = source_client_create(links->env, &links->source_rules, "", config_path);
        env_timer_init(&relay->idle, destroy_relay_client);
        list_push_back(&links->relays, &relay->node);
    }
    env_timer_set(links->env, &relay->idle, env_now_us(links->env) + RELAY_IDLE_US);
    return relay->client;
}

/* ---- life ---- */

struct links *links_create(const struct links_options *options)
{
    struct links *links = mem_alloc(sizeof *links);
    *links = (struct links){.options = *options, .env = options->env, .node_id = config_node_id(options->config), .tick_at_us = INT64_MAX};
    links->source_rules = (struct source_rules){options->config, options->read_credentials, options->audit};
    links->peers = peers_create(replica_manager_network(options->replicas), (struct peer_options){.purpose = "link"});
    map_init(&links->by_name, image_seed(options->image));
    list_init(&links->relays);
    env_timer_init(&links->tick, on_links_tick);
    return links;
}

void links_start(struct links *links)
{
    links->is_running = true;
    read_link_notes(links);
    tick_links_now(links);
}

void links_stop(struct links *links)
{
    links->is_running = false;
    MAP_FOR_EACH (&links->by_name, struct link, link) destroy_link(link);
    env_timer_clear(links->env, &links->tick);
}

void links_destroy(struct links *links)
{
    LIST_FOR_EACH (&links->relays, node) destroy_relay_client(&CONTAINER_OF(node, struct relay_client, node)->idle, 0);
    peers_destroy(links->peers);
    map_deinit(&links->by_name);
    mem_free(links);
}
