/* Makes the objects of the catalog from the image and from the coordinators' state. See catalog.h. */
#include "broker/server/catalog_internal.h"
#include "broker/storage/tier/tier_format.h"
#include "common/config/topic_config.h"
#include "common/crc32c.h"
#include "common/mem.h"
#include "controller/metadata/config_describe.h"
#include "controller/metadata/config_resource.h"
#include "gen/catalog.pb-c.h"
#include "proto/codec.h"

#define SCRATCH_BYTES_MAX (SIZE_MAX / 2) /* what goes there is in the broker's memory already */

bool catalog_has_topic(const struct image *image, const struct image_topic *topic)
{
    return topic && image_tier_get(image, topic->id, 0)->is_on;
}

/* ---- topics ---- */

/* Throttles name the brokers of this cluster. */
static bool is_setting_for_catalog(const struct describe_configs_response_configs *told)
{
    return !slice_is_null(told->value) &&
           !slice_equal_str(told->name, topic_config_table[TOPIC_CONFIG_LEADER_REPLICATION_THROTTLED_REPLICAS].name) &&
           !slice_equal_str(told->name, topic_config_table[TOPIC_CONFIG_FOLLOWER_REPLICATION_THROTTLED_REPLICAS].name);
}

/* As DescribeConfigs tells them, so that a restore can name the defaults that differ in the new cluster. */
static void add_catalog_settings(const struct catalog_sources *sources, struct arena *arena, Skiff__CatalogTopic *out)
{
    struct asked_node node = {.image = sources->image, .file = sources->config, .id = config_node_id(sources->config), .arena = arena};
    struct describe_configs_request_resources asked = {.resource_type = CONFIG_RESOURCE_TOPIC, .resource_name = slice_str(out->name)};
    struct describe_configs_request request = {.resources = &asked, .resources_count = 1};
    struct describe_configs_response answer = {0};
    bool is_described = config_describe(&node, &request, &answer);
    ASSERT(is_described && answer.results_count == 1 && !answer.results->error_code);
    out->settings = arena_calloc(arena, (size_t)answer.results->configs_count, sizeof(void *));
    for (int32_t i = 0; i < answer.results->configs_count; i++) {
        const struct describe_configs_response_configs *told = &answer.results->configs[i];
        if (!is_setting_for_catalog(told)) continue;
        Skiff__BackupSetting *setting = out->settings[out->n_settings++] = arena_alloc(arena, sizeof *setting);
        skiff__backup_setting__init(setting);
        setting->name = arena_text(arena, told->name);
        setting->value = arena_text(arena, told->value);
        setting->is_own = told->config_source == CONFIG_SOURCE_TOPIC;
    }
}

/* A restore could not tell a partition whose objects are all lost from one that has none yet. */
static void add_copied_partitions(const struct image *image, const struct image_topic *topic, Skiff__CatalogTopic *out)
{
    out->copied_partitions = mem_calloc((size_t)topic->partition_count, sizeof *out->copied_partitions);
    for (int32_t i = 0; i < topic->partition_count; i++)
        if (image_tier_get(image, topic->id, i)->manifest_token != 0) out->copied_partitions[out->n_copied_partitions++] = i;
}

struct catalog_content catalog_describe_topic(const struct catalog_sources *sources, const struct image_topic *topic)
{
    Skiff__CatalogTopic message;
    struct node_ids leaving = image_removing(image_reassignment_get(sources->image, topic->id, 0));
    LOCAL_ARENA(arena, SCRATCH_BYTES_MAX);
    skiff__catalog_topic__init(&message);
    message.name = topic->name;
    message.partitions = topic->partition_count;
    message.replication_factor = topic->partitions[0].replica_count - (int32_t)leaving.count;
    add_catalog_settings(sources, &arena, &message);
    add_copied_partitions(sources->image, topic, &message);
    /* The index rises with every change of the cluster, so the hash is made without it. */
    struct buf *lasting = pb_pack(&message.base);
    message.metadata_index = sources->image->index;
    struct catalog_content content = {.bytes = tier_encode(&message.base), .hash = map_hash(0, buf_slice(lasting))};
    content.crc = crc32c(buf_slice(content.bytes));
    buf_unref(lasting);
    mem_free(message.copied_partitions);
    return content;
}

/* ---- offsets ---- */

void offset_harvest_begin(struct offset_harvest *harvest, const struct group_shard *shard)
{
    struct writer names;
    uint32_t at = 0;
    writer_init(&names, 0);
    for (const struct group *group; (group = group_shard_next(shard, &at));) {
        writer_uvarint(&names, group->id.n);
        writer_bytes(&names, group->id);
    }
    *harvest = (struct offset_harvest){.names = writer_take(&names)};
    harvest->left = reader_make(buf_slice(harvest->names));
}

/* Encoded messages that follow each other are one message, with the elements of all. */
static void append_to_harvest(struct offset_harvest *harvest, struct uuid topic_id, Skiff__BackupGroup *group)
{
    Skiff__CatalogCommits commits = SKIFF__CATALOG_COMMITS__INIT, *list = &commits;
    Skiff__CatalogOffsets message = SKIFF__CATALOG_OFFSETS__INIT;
    commits.topic_id = pb_uuid_data(&topic_id);
    commits.group = group;
    message.commits = &list;
    message.n_commits = 1;
    uint8_t *room = writer_reserve(&harvest->out, skiff__catalog_offsets__get_packed_size(&message));
    struct slice packed = slice_make(room, skiff__catalog_offsets__pack(&message, room));
    harvest->crc = crc32c_extend(harvest->crc, packed);
    harvest->hash = map_hash(harvest->hash, packed);
}

static void harvest_group_topic(struct offset_harvest *harvest, const struct group *group, const struct group_topic *of,
                                struct uuid topic_id)
{
    Skiff__BackupGroup saved = SKIFF__BACKUP_GROUP__INIT;
    Skiff__BackupOffset *offsets = mem_calloc(group_topic_count(of), sizeof *offsets);
    saved.name = pb_lend_bytes(group->id);
    saved.offsets = mem_calloc(group_topic_count(of), sizeof(void *));
    for (uint32_t i = 0; i < group_topic_count(of); i++) {
        struct committed_offset committed = group_topic_at(of, i);
        bool is_of_earlier_topic = !uuid_is_zero(committed.topic_id) && !uuid_equal(committed.topic_id, topic_id);
        if (committed.offset < 0 || is_of_earlier_topic) continue;
        skiff__backup_offset__init(&offsets[i]);
        offsets[i].partition = committed.partition;
        offsets[i].offset = committed.offset;
        offsets[i].metadata = pb_lend_bytes(committed.metadata);
        saved.offsets[saved.n_offsets++] = &offsets[i];
    }
    if (saved.n_offsets > 0) append_to_harvest(harvest, topic_id, &saved);
    mem_free(saved.offsets);
    mem_free(offsets);
}

size_t offset_harvest_step(struct offset_harvest *harvest, const struct group_shard *shard, const struct image *image, int32_t partition)
{
    const struct group *group = group_shard_find(shard, reader_bytes(&harvest->left, reader_uvarint32(&harvest->left)));
    size_t looked_at = 1;
    /* After __consumer_offsets has got more partitions, a coordinator may have the old state of another one's group. */
    if (!group || partition_of_key(image_topic_by_name(image, SLICE_LITERAL(OFFSETS_TOPIC)), group->id) != partition) return looked_at;
    MAP_FOR_EACH (&group->offsets.topics, const struct group_topic, of) {
        const struct image_topic *topic = image_topic_by_name(image, group_topic_name(of));
        looked_at++;
        if (!catalog_has_topic(image, topic)) continue;
        harvest_group_topic(harvest, group, of, topic->id);
        looked_at += group_topic_count(of);
    }
    return looked_at;
}

/* Ends the bytes as tier_encode() does, without reading them again. */
struct catalog_content offset_harvest_take(struct offset_harvest *harvest)
{
    uint8_t *seal = writer_reserve(&harvest->out, sizeof harvest->crc);
    big_endian_store(seal, harvest->crc, sizeof harvest->crc);
    struct catalog_content content = {.crc = crc32c_extend(harvest->crc, slice_make(seal, sizeof harvest->crc)), .hash = harvest->hash};
    content.bytes = writer_take(&harvest->out);
    offset_harvest_deinit(harvest);
    return content;
}

void offset_harvest_deinit(struct offset_harvest *harvest)
{
    buf_unref(harvest->names);
    writer_deinit(&harvest->out);
    *harvest = (struct offset_harvest){0};
}
