#include "controller/control/told_replicas.h"

#include "common/mem.h"
#include "proto/pb.h"

struct replica_name {
    struct uuid topic_id;
    int32_t partition;
};
_Static_assert(sizeof(struct replica_name) == 20, "no padding: names are compared as bytes");

struct told_broker {
    int32_t id;
    uint32_t count;
    struct replica_name *names; /* in the order in which the broker told them */
    struct map set;             /* of the names */
};

static void forget_broker(struct told_replicas *told, struct told_broker *broker)
{
    map_remove(&told->brokers, MAP_KEY(&broker->id));
    map_deinit(&broker->set);
    mem_free(broker->names);
    mem_free(broker);
}

void told_replicas_init(struct told_replicas *told) { map_init(&told->brokers, 0); }

void told_replicas_clear(struct told_replicas *told)
{
    MAP_FOR_EACH (&told->brokers, struct told_broker, broker) forget_broker(told, broker);
}

void told_replicas_deinit(struct told_replicas *told)
{
    told_replicas_clear(told);
    map_deinit(&told->brokers);
}

/* The replicas of `before` (may be NULL) and those in the lists. */
static struct replica_name *copy_names(const struct told_broker *before, Skiff__PartitionList *const *lists, size_t list_count,
                                       uint32_t *count)
{
    size_t total = before ? before->count : 0;
    for (size_t l = 0; l < list_count; l++) total += lists[l]->n_partitions;
    struct replica_name *names = mem_calloc(total + 1, sizeof *names);
    *count = before ? before->count : 0;
    if (before) memcpy(names, before->names, before->count * sizeof *names);
    for (size_t l = 0; l < list_count; l++) {
        struct uuid id;
        if (!pb_uuid(lists[l]->topic_id, &id)) continue;
        for (size_t p = 0; p < lists[l]->n_partitions; p++) names[(*count)++] = (struct replica_name){id, lists[l]->partitions[p]};
    }
    return names;
}

static void remember(struct told_replicas *told, int32_t broker_id, struct replica_name *names, uint32_t count)
{
    struct told_broker *broker = mem_alloc(sizeof *broker);
    *broker = (struct told_broker){.id = broker_id, .count = count, .names = names};
    map_init(&broker->set, 0);
    for (uint32_t i = 0; i < count; i++)
        if (!map_get(&broker->set, MAP_KEY(&names[i]))) map_put(&broker->set, MAP_KEY(&names[i]), &names[i]);
    map_put(&told->brokers, MAP_KEY(&broker->id), broker);
}

bool told_replicas_tell(struct told_replicas *told, int32_t broker_id, Skiff__PartitionList *const *lists, size_t list_count)
{
    struct told_broker *before = map_get(&told->brokers, MAP_KEY(&broker_id));
    if (!before && list_count == 0) return false;
    uint32_t count = 0;
    struct replica_name *names = copy_names(NULL, lists, list_count, &count);
    bool is_same = count == (before ? before->count : 0) && (count == 0 || memcmp(names, before->names, count * sizeof *names) == 0);
    if (is_same || count == 0) mem_free(names);
    if (is_same) return false;
    if (before) forget_broker(told, before);
    if (count > 0) remember(told, broker_id, names, count);
    return true;
}

static bool has_all(const struct told_replicas *told, int32_t broker_id, Skiff__PartitionList *const *lists, size_t list_count)
{
    for (size_t l = 0; l < list_count; l++) {
        struct uuid id;
        for (size_t p = 0; pb_uuid(lists[l]->topic_id, &id) && p < lists[l]->n_partitions; p++)
            if (!told_replicas_has(told, broker_id, id, lists[l]->partitions[p])) return false;
    }
    return true;
}

void told_replicas_add(struct told_replicas *told, int32_t broker_id, Skiff__PartitionList *const *lists, size_t list_count)
{
    struct told_broker *before = map_get(&told->brokers, MAP_KEY(&broker_id));
    uint32_t count = 0;
    if (has_all(told, broker_id, lists, list_count)) return;
    struct replica_name *names = copy_names(before, lists, list_count, &count);
    if (before) forget_broker(told, before);
    remember(told, broker_id, names, count);
}

uint32_t told_replicas_count(const struct told_replicas *told, int32_t broker_id)
{
    const struct told_broker *broker = map_get(&told->brokers, MAP_KEY(&broker_id));
    return broker ? map_count(&broker->set) : 0;
}

bool told_replicas_has(const struct told_replicas *told, int32_t broker_id, struct uuid topic_id, int32_t partition)
{
    if (told_replicas_is_empty(told)) return false;
    const struct told_broker *broker = map_get(&told->brokers, MAP_KEY(&broker_id));
    const struct replica_name name = {topic_id, partition};
    return broker && map_get(&broker->set, MAP_KEY(&name)) != NULL;
}

bool told_replicas_is_empty(const struct told_replicas *told) { return !told || map_count(&told->brokers) == 0; }
