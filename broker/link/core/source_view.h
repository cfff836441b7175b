/* A cluster's metadata and API versions, as a link needs them. One owner thread. */
#ifndef SKIFF_BROKER_LINK_CORE_SOURCE_VIEW_H
#define SKIFF_BROKER_LINK_CORE_SOURCE_VIEW_H

#include "common/arena.h"
#include "common/map.h"
#include "gen/kmsg.h"

#define LINK_LIST_OFFSETS_VERSION 4
#define LINK_FETCH_VERSION_MIN    10 /* Kafka 2.1: the first with zstd */

struct source_view {
    const struct api_versions_response *versions;
    const struct metadata_response *metadata; /* NULL: none has come. Each topic's partitions are in order */
    struct map by_name, by_id;
    bool has_topic_ids;
};

/* The highest version of the API that the source has, but at most `max`; -1: it lacks the API. */
int16_t source_version(const struct api_versions_response *versions, int16_t api_key, int16_t max);
/* Fills the request for all topics, and returns its version. -1: the source is older than Kafka 2.1. */
int16_t source_metadata_request(const struct api_versions_response *versions, struct metadata_request *request);

/* Both responses must outlive the view. */
void source_view_init(struct source_view *view, const struct api_versions_response *versions, struct metadata_response *metadata,
                      uint64_t seed);
void source_view_deinit(struct source_view *view);
/* These return NULL if there is none. */
const struct metadata_response_topics *source_topic(const struct source_view *view, struct slice name);
const struct metadata_response_partitions *source_partition(const struct metadata_response_topics *topic, int32_t index);
const struct metadata_response_brokers *source_broker(const struct source_view *view, int32_t id);
/* A link checks a broker's address by a partition that the broker leads. This lists the ids of those that lead no visible one, and may
 * still have groups, because the offsets topic is not visible either. The text is empty if there are none. */
const char *source_unchecked_brokers(const struct source_view *view, struct arena *arena);

/* Adjacent partitions of one topic share its entry. */
void list_offsets_add(struct arena *arena, struct list_offsets_request *request, struct slice topic, int32_t partition,
                      int32_t leader_epoch, int64_t timestamp);

#endif
