#include "controller/metadata/salvage.h"

#include "common/limits.h"
#include "common/mutant.h"
#include "controller/metadata/image_deleted.h"
#include "controller/metadata/image_edit.h"
#include "controller/metadata/notes.h"
#include "controller/metadata/topic_rules.h"

#define PRODUCER_ID_JUMP INT64_C(1000000000000)

static int32_t first_survivor(struct node_ids nodes, struct node_ids lost)
{
    for (uint32_t i = 0; i < nodes.count; i++)
        if (!node_ids_contain(lost, nodes.ids[i])) return nodes.ids[i];
    return NO_BROKER;
}

static void put_survivors_first(struct image_partition *partition, struct node_ids lost)
{
    int32_t ordered[REPLICAS_MAX] = {0};
    uint32_t count = 0;
    struct node_ids replicas = image_replicas(partition);
    for (int is_lost = 0; is_lost <= 1; is_lost++)
        for (uint32_t i = 0; i < replicas.count; i++)
            if (node_ids_contain(lost, replicas.ids[i]) == is_lost) ordered[count++] = replicas.ids[i];
    image_partition_set_replicas(partition, (struct node_ids){ordered, count});
}

static uint32_t keep_survivors(int32_t *ids, uint32_t count, struct node_ids lost)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < count; i++)
        if (!node_ids_contain(lost, ids[i])) ids[kept++] = ids[i];
    return kept;
}

static void salvage_partition(struct image_partition *partition, int32_t jump, struct node_ids lost)
{
    int32_t complete[REPLICAS_MAX] = {0};
    uint32_t count = 0;
    struct node_ids replicas = image_replicas(partition);
    for (uint32_t i = 0; i < replicas.count; i++)
        if (node_ids_contain(image_isr(partition), replicas.ids[i]) || node_ids_contain(image_elr(partition), replicas.ids[i]))
            complete[count++] = replicas.ids[i];
    int32_t best = first_survivor((struct node_ids){complete, count}, lost);
    if (best == NO_BROKER) {
        best = first_survivor(replicas, lost);
        put_survivors_first(partition, lost);
    } else if (flush_rule_risks_records((enum flush_rule)partition->flush_rule)) {
        count = keep_survivors(complete, count, lost); /* after a crash the election would wait for the lost ones */
    }
    image_partition_set_isr(partition, (struct node_ids){complete, 0}, (struct node_ids){complete, count});
    if (partition->leader != NO_LEADER) partition->last_known_leader = partition->leader;
    if (node_ids_contain(lost, partition->last_known_leader)) partition->last_known_leader = best;
    partition->leader = NO_LEADER;
    partition->leader_epoch += jump;
    partition->partition_epoch += jump;
}

void salvage_store_owner(struct image *image)
{
    image->store_owner.sequence++;
    image->store_owner.is_recovered = true;
}

void image_salvage(struct image *image, int32_t generations, struct node_ids lost, const struct config *file)
{
    int32_t jump = generations * SALVAGE_EPOCH_JUMP;
    struct image_topic *topic = NULL;
    for (uint32_t at = 0; (topic = image_next_topic_or_deleted(image, &at));) {
        for (int32_t i = 0; i < topic->partition_count; i++) salvage_partition(&topic->partitions[i], jump, lost);
        if (topic_allows_unclean(image, topic, file)) (void)image_configs_set(&topic->configs, "unclean.leader.election.enable", "false");
    }
    /* The lost quorum may have undeleted a topic. The operator needs time to do that again. */
    MAP_FOR_EACH (&image->deleted, struct image_deleted_topic, deleted) deleted->left_ms = deleted->delay_ms;
    MAP_FOR_EACH (&image->brokers, struct image_broker, broker) broker->fenced = true;
    image->last_broker_epoch += jump;
    image->next_producer_id += generations * PRODUCER_ID_JUMP;
    salvage_store_owner(image);
    (void)image_set_broker_config(image, NO_BROKER, NOTE_ROLLBACK, NULL);
    image_check(image);
}

static void choose_eligible(const struct image *image, struct image_partition *partition, const struct node_bits *diverged,
                            bool keeps_diverged, struct node_ids lost)
{
    int32_t eligible[REPLICAS_MAX] = {0};
    uint32_t count = 0;
    struct node_ids replicas = image_replicas(partition);
    for (int takes_any = MUTANT("diverged_replicas_are_eligible"); takes_any <= 1 && count == 0; takes_any++)
        for (const int32_t *id = replicas.ids; id < replicas.ids + replicas.count; id++)
            if (!node_ids_contain(lost, *id) && image_broker_get(image, *id) &&
                (takes_any || node_bits_has(diverged, *id) == keeps_diverged))
                eligible[count++] = *id;
    if (count > 0) image_partition_set_isr(partition, (struct node_ids){eligible, 0}, (struct node_ids){eligible, count});
}

void image_salvage_rollback(struct image *image, const struct node_bits *diverged, bool keeps_diverged, struct node_ids lost)
{
    struct image_topic *topic = NULL;
    for (uint32_t at = 0; (topic = image_next_topic_or_deleted(image, &at));)
        for (int32_t i = 0; i < topic->partition_count; i++) choose_eligible(image, &topic->partitions[i], diverged, keeps_diverged, lost);
    (void)image_set_broker_config(image, NO_BROKER, NOTE_ROLLBACK, NOTE_SET);
    image_check(image);
}

bool salvage_follows_rollback(const struct image *image) { return note_of_broker(image, NO_BROKER, NOTE_ROLLBACK) != NULL; }

bool salvage_awaits_first_leader(const struct image *image, const struct image_partition *partition)
{
    int32_t first = salvage_first_epoch(partition->leader_epoch);
    return partition->elr_epoch < first && partition->unclean_epoch < first && salvage_follows_rollback(image);
}
