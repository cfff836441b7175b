/* The rounds of the catalog, and its calls to the store. See catalog.h. */
#include "broker/server/catalog_internal.h"
#include "broker/storage/tier/catalog_key.h"
#include "common/checked.h"
#include "common/log_limit.h"
#include "common/mem.h"
#include "controller/metadata/image_deleted.h"

#define CATALOG_CALLS_MAX 8
/* The work of one turn, about a millisecond, counted in offsets. */
#define TURN_WORK     10000
#define TOPIC_WORK    500
#define TURN_PAUSE_US 1000
/* S3 refuses a request that is more than 15 minutes old. */
#define LATE_WRITE_US   ((int64_t)16 * 60 * 1000000)
#define INTERVAL_MS_MAX ((int64_t)365 * 24 * 3600 * 1000)
#define NO_LEADER_EPOCH (-1)

/* An object that this shard writes. */
struct catalog_entry {
    char key[STORE_KEY_MAX];
    struct uuid topic_id; /* with `partition`: the partition whose leader writes it */
    int32_t partition, leader_epoch;
    bool is_of_topic;
    bool is_stored;     /* the last write has succeeded */
    uint64_t hash;      /* of what it wrote */
    int64_t rewrite_us; /* INT64_MAX: no late write is to be feared */
    struct catalog *catalog;
    struct catalog_call *call; /* NULL: none is under way */
};

struct catalog_call {
    struct store_call call;
    struct catalog_entry *entry;
};

enum catalog_phase { CATALOG_RESTING, CATALOG_FORGETTING, CATALOG_TOPICS, CATALOG_OFFSETS };

struct catalog {
    struct catalog_sources sources;
    struct store *store;
    struct map entries; /* by key */
    uint32_t call_count;
    struct env_timer turn;
    struct log_limit failures;
    /* The round. */
    enum catalog_phase phase;
    int64_t began_us;
    uint32_t position; /* in the entries, the topics or the partitions of __consumer_offsets */
    bool has_topics;   /* the cluster has a tiered topic */
    struct offset_harvest harvest;
    int32_t harvest_epoch;
};

/* NO_LEADER_EPOCH: this shard does not lead the partition. */
static int32_t epoch_led_by_catalog(const struct catalog *catalog, struct uuid topic_id, int32_t partition)
{
    const struct image_partition *led = image_partition_get(catalog->sources.image, topic_id, partition);
    bool is_here = led && led->leader == config_node_id(catalog->sources.config) &&
                   replica_share_has(replica_manager_share(catalog->sources.replicas), topic_id, partition);
    return is_here ? led->leader_epoch : NO_LEADER_EPOCH;
}

/* ---- calls ---- */

static void forget_catalog_entry(struct catalog_entry *entry)
{
    (void)map_remove(&entry->catalog->entries, slice_str(entry->key));
    if (entry->call) store_cancel(entry->catalog->store, &entry->call->call);
    mem_free(entry->call);
    mem_free(entry);
}

static void on_catalog_call_done(struct store_call *call, enum err err, int64_t now_us)
{
    struct catalog_entry *entry = CONTAINER_OF(call, struct catalog_call, call)->entry;
    struct catalog *catalog = entry->catalog;
    bool is_deleted = !err && call->verb == STORE_DELETE;
    if (err) {
        log_line_limited(env_logger(catalog->sources.env), &catalog->failures, now_us, "failed writes of the backup index", "tier",
                         "the object store's %s is out of date, and a restore would use it; the next round tries again: %s", entry->key,
                         call->reason);
        replica_manager_count_store_error(catalog->sources.replicas);
        entry->rewrite_us = now_us + LATE_WRITE_US;
    }
    entry->is_stored = !err;
    mem_free(entry->call);
    entry->call = NULL;
    if (is_deleted) forget_catalog_entry(entry);
    catalog->call_count--;
    if (catalog->phase != CATALOG_RESTING) env_timer_set(catalog->sources.env, &catalog->turn, now_us + TURN_PAUSE_US);
}

/* `content` NULL: deletes the object. */
static void begin_catalog_call(struct catalog_entry *entry, const struct catalog_content *content)
{
    entry->call = mem_alloc(sizeof *entry->call);
    entry->call->entry = entry;
    struct store_call *call = &entry->call->call;
    call->verb = content ? STORE_PUT : STORE_DELETE;
    call->done = on_catalog_call_done;
    memcpy(call->key, entry->key, sizeof call->key);
    if (content) {
        call->body = env_piece_buf(content->bytes);
        call->crc = content->crc;
        entry->hash = content->hash;
    }
    entry->catalog->call_count++;
    store_begin(entry->catalog->store, call);
}

/* Writes the object unless the store has it. `place` has the fields up to is_of_topic. Takes over the content's reference. Returns whether
 * the last write before this call has succeeded. */
static bool offer_to_catalog(struct catalog *catalog, const struct catalog_entry *place, struct catalog_content content, int64_t now_us)
{
    struct catalog_entry *entry = map_get(&catalog->entries, slice_str(place->key));
    if (!entry) {
        entry = mem_alloc(sizeof *entry);
        *entry = *place;
        entry->catalog = catalog;
        entry->rewrite_us = place->leader_epoch > 0 ? now_us + LATE_WRITE_US : INT64_MAX;
        map_put(&catalog->entries, slice_str(entry->key), entry);
    }
    bool is_rewrite = now_us >= entry->rewrite_us;
    if (!entry->call && (is_rewrite || !entry->is_stored || entry->hash != content.hash)) {
        if (is_rewrite) entry->rewrite_us = INT64_MAX;
        begin_catalog_call(entry, &content);
    }
    buf_unref(content.bytes);
    return entry->is_stored;
}

/* ---- the steps of a round. Each returns its work. ---- */

static size_t enter_catalog_phase(struct catalog *catalog, enum catalog_phase phase)
{
    catalog->phase = phase;
    catalog->position = 0;
    return 1;
}

/* The deletion of a topic's objects may have come before the last write of this shard, so this shard deletes what it wrote. A topic
 * that is kept for an undelete keeps its description: a restore fails on segments without one. */
static size_t review_catalog_entry(struct catalog *catalog)
{
    const struct image *image = catalog->sources.image;
    struct catalog_entry *entry = map_next(&catalog->entries, &catalog->position);
    if (!entry) return enter_catalog_phase(catalog, CATALOG_TOPICS);
    if (entry->call) return 1;
    if (entry->is_of_topic && !catalog_has_topic(image, image_topic_or_deleted(image, entry->topic_id)))
        begin_catalog_call(entry, NULL);
    else if (epoch_led_by_catalog(catalog, entry->topic_id, entry->partition) != entry->leader_epoch)
        forget_catalog_entry(entry);
    return 1;
}

static bool ensure_sign_of_life(struct catalog *catalog, struct catalog_entry place, int64_t now_us)
{
    if (image_tier_get(catalog->sources.image, place.topic_id, 0)->manifest_token != 0) return true;
    catalog_sign_key(catalog->sources.image->cluster_id, place.topic_id, place.key);
    return offer_to_catalog(catalog, &place, (struct catalog_content){.bytes = buf_create(0)}, now_us);
}

/* If topics come and go between two turns, a round may miss one. The next round has it. */
static size_t review_catalog_topic(struct catalog *catalog, int64_t now_us)
{
    const struct image *image = catalog->sources.image;
    const struct image_topic *topic = image_next_topic(image, &catalog->position);
    if (!topic) return enter_catalog_phase(catalog, catalog->has_topics ? CATALOG_OFFSETS : CATALOG_RESTING);
    if (!catalog_has_topic(image, topic)) return 1;
    catalog->has_topics = true;
    struct catalog_entry place = {.topic_id = topic->id, .leader_epoch = epoch_led_by_catalog(catalog, topic->id, 0), .is_of_topic = true};
    if (place.leader_epoch == NO_LEADER_EPOCH || !ensure_sign_of_life(catalog, place, now_us)) return 1;
    catalog_topic_key(image->cluster_id, topic->id, place.key);
    (void)offer_to_catalog(catalog, &place, catalog_describe_topic(&catalog->sources, topic), now_us);
    return TOPIC_WORK;
}

/* An object without offsets is written, too: the coordinator before may have left some that are deleted by now. */
static size_t review_catalog_offsets(struct catalog *catalog, int64_t now_us)
{
    const struct image *image = catalog->sources.image;
    const struct image_topic *topic = image_topic_by_name(image, SLICE_LITERAL(OFFSETS_TOPIC));
    struct offset_harvest *harvest = &catalog->harvest;
    int32_t partition = (int32_t)catalog->position;
    if (!topic || partition >= topic->partition_count) return enter_catalog_phase(catalog, CATALOG_RESTING);
    const struct group_shard *shard = group_coordinator_shard_at(catalog->sources.groups, partition);
    int32_t epoch = topic->partitions[partition].leader_epoch;
    if (shard && !harvest->names) {
        offset_harvest_begin(harvest, shard);
        catalog->harvest_epoch = epoch;
        return 1 + map_count(&shard->groups);
    }
    if (shard && epoch == catalog->harvest_epoch) {
        if (harvest->left.left > 0) return offset_harvest_step(harvest, shard, image, partition);
        struct catalog_entry place = {.topic_id = topic->id, .partition = partition, .leader_epoch = epoch};
        catalog_offsets_key(image->cluster_id, partition, place.key);
        (void)offer_to_catalog(catalog, &place, offset_harvest_take(harvest), now_us);
    }
    offset_harvest_deinit(harvest);
    catalog->position++;
    return 1;
}

static size_t step_catalog(struct catalog *catalog, int64_t now_us)
{
    switch (catalog->phase) {
    case CATALOG_FORGETTING: return review_catalog_entry(catalog);
    case CATALOG_TOPICS: return review_catalog_topic(catalog, now_us);
    case CATALOG_OFFSETS: return review_catalog_offsets(catalog, now_us);
    case CATALOG_RESTING: break;
    }
    return 0;
}

static void rest_catalog(struct catalog *catalog)
{
    int64_t interval_ms = config_number(catalog->sources.config, CONFIG_REMOTE_LOG_MANAGER_TASK_INTERVAL_MS);
    offset_harvest_deinit(&catalog->harvest);
    catalog->phase = CATALOG_RESTING;
    env_timer_set(catalog->sources.env, &catalog->turn, catalog->began_us + min_i64(interval_ms, INTERVAL_MS_MAX) * 1000);
}

static void on_catalog_turn(struct env_timer *timer, int64_t now_us)
{
    struct catalog *catalog = CONTAINER_OF(timer, struct catalog, turn);
    if (catalog->phase == CATALOG_RESTING) {
        catalog->began_us = now_us;
        catalog->has_topics = false;
        (void)enter_catalog_phase(catalog, CATALOG_FORGETTING);
    }
    if (!controller_channel_holds_lease(catalog->sources.controller)) catalog->phase = CATALOG_RESTING;
    for (size_t work = 0; work < TURN_WORK && catalog->phase != CATALOG_RESTING && catalog->call_count < CATALOG_CALLS_MAX;)
        work += step_catalog(catalog, now_us);
    if (catalog->phase == CATALOG_RESTING)
        rest_catalog(catalog);
    else if (catalog->call_count < CATALOG_CALLS_MAX)
        env_timer_set(catalog->sources.env, timer, now_us + TURN_PAUSE_US);
}

/* ---- life ---- */

struct catalog *catalog_create(const struct catalog_sources *sources)
{
    struct store *store = replica_manager_store(sources->replicas);
    if (!store) return NULL;
    struct catalog *catalog = mem_alloc(sizeof *catalog);
    *catalog = (struct catalog){.sources = *sources, .store = store, .began_us = env_now_us(sources->env)};
    map_init(&catalog->entries, image_seed(sources->image));
    env_timer_init(&catalog->turn, on_catalog_turn);
    rest_catalog(catalog);
    return catalog;
}

void catalog_destroy(struct catalog *catalog)
{
    if (!catalog) return;
    env_timer_clear(catalog->sources.env, &catalog->turn);
    MAP_FOR_EACH (&catalog->entries, struct catalog_entry, entry) forget_catalog_entry(entry);
    map_deinit(&catalog->entries);
    offset_harvest_deinit(&catalog->harvest);
    mem_free(catalog);
}
