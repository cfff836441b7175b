/* Finds a replica by topic and partition. An array for each topic keeps neighbours together: in one map of a million replicas, each
 * look-up missed the cache three times. */
#include "broker/replication/replica_internal.h"
#include "common/checked.h"
#include "common/mem.h"

struct table_topic {
    struct uuid id;
    const struct replica **replicas; /* by partition; NULL: none here */
    size_t capacity, count;
};

struct replica_table {
    struct map topics;
    const struct table_topic *last; /* that was found; requests and metadata name a topic's partitions in a row */
    size_t count;
};

const struct replica *replica_find(const struct replica_manager *m, struct uuid topic_id, int32_t partition)
{
    const struct table_topic *topic = m->table->last;
    if (!topic || !uuid_equal(topic->id, topic_id)) topic = m->table->last = map_get(&m->table->topics, MAP_KEY(&topic_id));
    return topic && partition >= 0 && (size_t)partition < topic->capacity ? topic->replicas[partition] : NULL;
}

size_t replica_manager_count(const struct replica_manager *m) { return m->table->count; }

void replica_table_add(struct replica_table *table, const struct replica *replica)
{
    struct table_topic *topic = map_get(&table->topics, MAP_KEY(&replica->target.topic_id));
    if (!topic) {
        topic = mem_alloc(sizeof *topic);
        topic->id = replica->target.topic_id;
        map_put(&table->topics, MAP_KEY(&topic->id), topic);
    }
    size_t index = (size_t)replica->target.partition;
    if (index >= topic->capacity) {
        size_t capacity = max_size(index + 1, 2 * topic->capacity);
        topic->replicas = mem_realloc(topic->replicas, capacity, sizeof(struct replica *));
        while (topic->capacity < capacity) topic->replicas[topic->capacity++] = NULL;
    }
    ASSERT(!topic->replicas[index]);
    topic->replicas[index] = replica;
    topic->count++;
    table->count++;
}

void replica_table_remove(struct replica_table *table, const struct replica *replica)
{
    struct table_topic *topic = map_get(&table->topics, MAP_KEY(&replica->target.topic_id));
    ASSERT(topic && topic->replicas[replica->target.partition] == replica);
    topic->replicas[replica->target.partition] = NULL;
    table->count--;
    if (--topic->count > 0) return;
    map_remove(&table->topics, MAP_KEY(&topic->id));
    table->last = NULL;
    mem_free(topic->replicas);
    mem_free(topic);
}

void replica_table_visit(const struct replica_table *table, void (*visit)(const struct replica *replica, void *user), void *user)
{
    MAP_FOR_EACH (&table->topics, const struct table_topic, topic)
        for (size_t i = 0; i < topic->capacity; i++)
            if (topic->replicas[i]) visit(topic->replicas[i], user);
}

struct replica_table *replica_table_create(uint64_t seed)
{
    struct replica_table *table = mem_alloc(sizeof *table);
    map_init(&table->topics, seed);
    return table;
}

void replica_table_destroy(struct replica_table *table)
{
    ASSERT(table->count == 0);
    map_deinit(&table->topics);
    mem_free(table);
}
