#include "controller/metadata/salvage.h"

#include "common/limits.h"
#include "controller/metadata/feature_control.h"
#include "controller/metadata/image_edit.h"

#define EPOCH_JUMP       1000000
#define PRODUCER_ID_JUMP INT64_C(1000000000000)

static void salvage_partition(struct image_partition *partition, int32_t jump)
{
    int32_t complete[REPLICAS_MAX] = {0};
    uint32_t count = 0;
    struct node_ids replicas = image_replicas(partition);
    for (uint32_t i = 0; i < replicas.count; i++)
        if (node_ids_contain(image_isr(partition), replicas.ids[i]) || node_ids_contain(image_elr(partition), replicas.ids[i]))
            complete[count++] = replicas.ids[i];
    image_partition_set_isr(partition, (struct node_ids){complete, 0}, (struct node_ids){complete, count});
    if (partition->leader != NO_LEADER) partition->last_known_leader = partition->leader;
    partition->leader = NO_LEADER;
    partition->leader_epoch += jump;
    partition->partition_epoch += jump;
}

void image_salvage(struct image *image, int32_t generations)
{
    int32_t jump = generations * EPOCH_JUMP;
    MAP_FOR_EACH (&image->topics, struct image_topic, topic)
        for (int32_t i = 0; i < topic->partition_count; i++) salvage_partition(&topic->partitions[i], jump);
    MAP_FOR_EACH (&image->brokers, struct image_broker, broker) broker->fenced = true;
    image->last_broker_epoch += jump;
    image->next_producer_id += generations * PRODUCER_ID_JUMP;
    if (image_feature_level(image, "skiff.version") < SKIFF_LEVEL_VOTER_CHANGES)
        image_set_feature(image, "skiff.version", SKIFF_LEVEL_VOTER_CHANGES);
    image_check(image);
}
