/* Reads a topology, and checks all that does not depend on the cluster. See streams_topology.h. */
#include "broker/coordinators/groups/core/streams/streams_topology.h"

#include "broker/coordinators/groups/core/base/group_records.h"
#include "common/assert.h"
#include "common/mem.h"
#include "common/mutant.h"

#include <stdio.h>
#include <stdlib.h>

/* Stands for false. */
#define FLAWED(flaw, ...) ((void)snprintf(flaw, EXPLANATION_MAX, __VA_ARGS__), false)

/* A hash with fixed seeds, so that a record can be read before the topology is known. Two ids with one key do not get into a topology. */
struct uuid task_key(struct slice subtopology_id, enum task_role role)
{
    const uint64_t halves[] = {map_hash(1, subtopology_id), map_hash(2, subtopology_id)};
    struct uuid key;
    for (size_t i = 0; i < sizeof key.bytes; i++) key.bytes[i] = (uint8_t)(halves[i / 8] >> (i % 8 * 8));
    return task_key_as(key, role);
}

const struct subtopology *topology_find(const struct topology *topology, struct uuid key)
{
    key = task_key_as(key, TASK_ACTIVE);
    return topology ? map_get(&topology->by_key, MAP_KEY(&key)) : NULL;
}

static int compare_told_subtopologies(const void *left, const void *right)
{
    const struct streams_group_topology_value_subtopologies *a = left, *b = right;
    if (a->subtopology_id.n != b->subtopology_id.n) return a->subtopology_id.n < b->subtopology_id.n ? -1 : 1;
    return slice_compare(a->subtopology_id, b->subtopology_id);
}

static bool copy_topology_value(struct topology *topology, const struct streams_group_topology_value *value, char *flaw)
{
    size_t count = (size_t)value->subtopologies_count;
    if (count > SUBTOPOLOGIES_MAX)
        return FLAWED(flaw, "The topology has %zu subtopologies; at most %d are possible. Split the application.", count,
                      SUBTOPOLOGIES_MAX);
    union consumer_value sorted = {.topology = {value->epoch, mem_calloc(count, sizeof *value->subtopologies), (int32_t)count}};
    for (size_t i = 0; i < count; i++) sorted.topology.subtopologies[i] = value->subtopologies[i];
    if (count > 1) qsort(sorted.topology.subtopologies, count, sizeof *value->subtopologies, compare_told_subtopologies);
    LOCAL_WRITER(w, 1024);
    enum err err = group_record_write_consumer(&w, GROUP_KIND_STREAMS, CONSUMER_RECORD_TOPOLOGY, &sorted);
    bool fits = err == ERR_OK && writer_size(&w) <= TOPOLOGY_BYTES_MAX;
    if (fits) topology->bytes = arena_copy(&topology->arena, writer_slice(&w));
    mem_free(sorted.topology.subtopologies);
    if (!fits) return FLAWED(flaw, "The topology takes more than %u bytes. Split the application.", TOPOLOGY_BYTES_MAX);
    err = group_record_parse_consumer(GROUP_KIND_STREAMS, CONSUMER_RECORD_TOPOLOGY, topology->bytes, &topology->arena, &sorted);
    ASSERT(err == ERR_OK);
    topology->value = sorted.topology;
    return true;
}

static struct topology_topic *topology_topic_named(struct topology *topology, struct slice name)
{
    struct topology_topic *topic = map_get(&topology->topics, name);
    if (topic) return topic;
    topic = arena_alloc(&topology->arena, sizeof *topic);
    topic->name = name;
    map_put(&topology->topics, name, topic);
    return topic;
}

/* With two readers, two active tasks would process one partition and overwrite each other's offsets. */
static bool add_subtopology_input(struct topology *topology, struct subtopology *part, struct slice name,
                                  const struct streams_group_topology_value_topic_info *internal, char *flaw)
{
    struct topology_topic *topic = topology_topic_named(topology, name);
    if (topic->reader && !MUTANT("streams_reads_topic_twice"))
        return FLAWED(flaw, "Topic %.*s is named twice as an input of a subtopology.", SLICE_ARG(name));
    if (internal && (internal->partitions < 0 || internal->partitions > TOPIC_PARTITIONS_MAX))
        return FLAWED(flaw, "Repartition topic %.*s is to have %d partitions; from 1 to %d are possible.", SLICE_ARG(name),
                      internal->partitions, TOPIC_PARTITIONS_MAX);
    *topic = (struct topology_topic){.name = name, .reader = part, .is_source = !internal, .internal = internal};
    part->inputs[part->input_count++] = topic;
    return true;
}

static bool are_indexes_below(const int16_t *indexes, int32_t count, int32_t limit)
{
    for (int32_t i = 0; i < count; i++)
        if (indexes[i] < 0 || indexes[i] >= limit) return false;
    return true;
}

static bool check_copartition_indexes(const struct streams_group_topology_value_subtopologies *told, char *flaw)
{
    for (int32_t i = 0; i < told->copartition_groups_count; i++) {
        const struct streams_group_topology_value_copartition_groups *set = &told->copartition_groups[i];
        if (!are_indexes_below(set->source_topics, set->source_topics_count, told->source_topics_count) ||
            !are_indexes_below(set->repartition_source_topics, set->repartition_source_topics_count, told->repartition_source_topics_count))
            return FLAWED(flaw, "A copartition group of subtopology %.*s points to a topic that it does not have.",
                          SLICE_ARG(told->subtopology_id));
    }
    return true;
}

static bool read_subtopology(struct topology *topology, struct subtopology *part, char *flaw)
{
    const struct streams_group_topology_value_subtopologies *told = part->told;
    size_t input_count = (size_t)told->source_topics_count + (size_t)told->repartition_source_topics_count;
    part->key = task_key(told->subtopology_id, TASK_ACTIVE);
    if (topology_find(topology, part->key)) return FLAWED(flaw, "Two subtopologies have the id %.*s.", SLICE_ARG(told->subtopology_id));
    if (input_count == 0) return FLAWED(flaw, "No source topics found for subtopology %.*s", SLICE_ARG(told->subtopology_id));
    map_put(&topology->by_key, MAP_KEY(&part->key), part);
    part->inputs = arena_calloc(&topology->arena, input_count, sizeof(struct topology_topic *));
    for (int32_t i = 0; i < told->source_topics_count; i++)
        if (!add_subtopology_input(topology, part, told->source_topics[i], NULL, flaw)) return false;
    for (int32_t i = 0; i < told->repartition_source_topics_count; i++)
        if (!add_subtopology_input(topology, part, told->repartition_source_topics[i].name, &told->repartition_source_topics[i], flaw))
            return false;
    return check_copartition_indexes(told, flaw);
}

/* A table may use its input as its changelog. That stays an input. */
static bool read_changelogs(struct topology *topology, const struct streams_group_topology_value_subtopologies *told, char *flaw)
{
    for (int32_t i = 0; i < told->state_changelog_topics_count; i++) {
        const struct streams_group_topology_value_topic_info *info = &told->state_changelog_topics[i];
        struct topology_topic *topic = topology_topic_named(topology, info->name);
        if (info->partitions != 0)
            return FLAWED(flaw, "Changelog topic %.*s must have an undefined partition count, but it is set to %d.", SLICE_ARG(info->name),
                          info->partitions);
        if (!topic->reader) topic->internal = info;
    }
    return true;
}

static bool read_whole_topology(struct topology *topology, char *flaw)
{
    if (topology->value.epoch < 0) return FLAWED(flaw, "The topology epoch is %d, but must not be negative.", topology->value.epoch);
    topology->count = topology->value.subtopologies_count;
    topology->subtopologies = arena_calloc(&topology->arena, (size_t)topology->count, sizeof *topology->subtopologies);
    for (int32_t i = 0; i < topology->count; i++) {
        topology->subtopologies[i].told = &topology->value.subtopologies[i];
        if (!read_subtopology(topology, &topology->subtopologies[i], flaw)) return false;
    }
    for (int32_t i = 0; i < topology->count; i++)
        if (!read_changelogs(topology, &topology->value.subtopologies[i], flaw)) return false;
    /* Whether a plan exists does not depend on the numbers. */
    MAP_FOR_EACH (&topology->topics, struct topology_topic, topic) topic->found = topic->is_source;
    const char *obstacle = topology_plan_repartitions(topology);
    return !obstacle || FLAWED(flaw, "Failed to compute number of partitions for all repartition topics%s", obstacle);
}

struct topology *topology_create(const struct streams_group_topology_value *value, uint64_t seed, char flaw[static EXPLANATION_MAX])
{
    struct topology *topology = mem_alloc(sizeof *topology);
    topology->fitted_version = -1;
    topology->status = STREAMS_MISSING_SOURCE_TOPICS;
    arena_init(&topology->arena, SIZE_MAX);
    map_init(&topology->by_key, seed);
    map_init(&topology->topics, seed);
    if (copy_topology_value(topology, value, flaw) && read_whole_topology(topology, flaw)) return topology;
    topology_destroy(topology);
    return NULL;
}

void topology_destroy(struct topology *topology)
{
    if (!topology) return;
    map_deinit(&topology->by_key);
    map_deinit(&topology->topics);
    arena_deinit(&topology->arena);
    mem_free(topology);
}

size_t topology_heap_bytes(const struct topology *topology)
{
    if (!topology) return 0;
    size_t entries = (size_t)map_count(&topology->by_key) + map_count(&topology->topics);
    return sizeof *topology + topology->arena.used + 2 * entries * sizeof(struct map_entry);
}
