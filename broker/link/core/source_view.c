#include "broker/link/core/source_view.h"

#include "common/assert.h"
#include "common/checked.h"
#include "proto/codec_build.h"

#include <stdlib.h>

#define METADATA_VERSION_MIN 7 /* with leader epochs */
#define METADATA_VERSION_MAX 12

int16_t source_version(const struct api_versions_response *versions, int16_t api_key, int16_t max)
{
    CODEC_EACH (api, versions, api_keys)
        if (api->api_key == api_key && api->max_version >= api_version_min(api_key)) return (int16_t)min_i32(api->max_version, max);
    return -1;
}

int16_t source_metadata_request(const struct api_versions_response *versions, struct metadata_request *request)
{
    int16_t version = source_version(versions, API_METADATA, METADATA_VERSION_MAX);
    *request = (struct metadata_request){.topics_count = -1};
    if (version < METADATA_VERSION_MIN || source_version(versions, API_FETCH, INT16_MAX) < LINK_FETCH_VERSION_MIN) return -1;
    return version;
}

static int compare_source_partitions(const void *a, const void *b)
{
    const struct metadata_response_partitions *x = a, *y = b;
    return (x->partition_index > y->partition_index) - (x->partition_index < y->partition_index);
}

void source_view_init(struct source_view *view, const struct api_versions_response *versions, struct metadata_response *metadata,
                      uint64_t seed)
{
    *view = (struct source_view){.versions = versions, .metadata = metadata, .has_topic_ids = true};
    map_init(&view->by_name, seed);
    map_init(&view->by_id, seed);
    CODEC_EACH (topic, metadata, topics) {
        if (topic->name.n == 0 || topic->partitions_count == 0 || map_get(&view->by_name, topic->name)) continue;
        qsort(topic->partitions, (size_t)topic->partitions_count, sizeof *topic->partitions, compare_source_partitions);
        map_put(&view->by_name, topic->name, topic);
        if (uuid_is_zero(topic->topic_id) || map_get(&view->by_id, MAP_KEY(&topic->topic_id)))
            view->has_topic_ids = false;
        else
            map_put(&view->by_id, MAP_KEY(&topic->topic_id), topic);
    }
    ASSERT(map_count(&view->by_id) <= map_count(&view->by_name));
    ASSERT_IMPLIES(view->has_topic_ids, map_count(&view->by_id) == map_count(&view->by_name));
}

void source_view_deinit(struct source_view *view)
{
    map_deinit(&view->by_name);
    map_deinit(&view->by_id);
}

const struct metadata_response_topics *source_topic(const struct source_view *view, struct slice name)
{
    return map_get(&view->by_name, name);
}

const struct metadata_response_partitions *source_partition(const struct metadata_response_topics *topic, int32_t index)
{
    bool is_there = topic && index >= 0 && index < topic->partitions_count && topic->partitions[index].partition_index == index;
    return is_there ? &topic->partitions[index] : NULL;
}

const struct metadata_response_brokers *source_broker(const struct source_view *view, int32_t id)
{
    ASSERT(view->metadata != NULL);
    CODEC_EACH (broker, view->metadata, brokers)
        if (broker->node_id == id) return broker;
    return NULL;
}

static bool leads_visible_partition(const struct source_view *view, int32_t broker_id)
{
    CODEC_EACH (topic, view->metadata, topics)
        CODEC_EACH (partition, topic, partitions)
            if (partition->leader_id == broker_id) return true;
    return false;
}

const char *source_unchecked_brokers(const struct source_view *view, struct arena *arena)
{
    const char *ids = "";
    if (view->metadata->brokers_count == 1 || source_topic(view, SLICE_LITERAL("__consumer_offsets"))) return ids;
    CODEC_EACH (broker, view->metadata, brokers)
        if (!leads_visible_partition(view, broker->node_id)) ids = ARENA_TEXT(arena, "%s%s%d", ids, *ids ? ", " : "", broker->node_id);
    return ids;
}

void list_offsets_add(struct arena *arena, struct list_offsets_request *request, struct slice topic, int32_t partition,
                      int32_t leader_epoch, int64_t timestamp)
{
    if (request->topics_count == 0 || !slice_equal(request->topics[request->topics_count - 1].name, topic))
        CODEC_ADD(arena, request, topics, list_offsets_request_topics)->name = topic;
    struct list_offsets_request_topics *last = &request->topics[request->topics_count - 1];
    *CODEC_ADD(arena, last, partitions, list_offsets_request_partitions) = (struct list_offsets_request_partitions){
        .partition_index = partition, .current_leader_epoch = leader_epoch, .timestamp = timestamp};
}
