/* Changes of tiered storage on their way to the controller. See controller_channel.h. */
#include "broker/cluster/controller_internal.h"
#include "common/mem.h"
#include "controller/metadata/records.h"

#define TIER_CHANGES_PER_REQUEST 1000

static void on_tier_answer(struct controller_rpc *rpc, const void *message, int64_t now_us)
{
    const Skiff__AlterTierResponse *response = message;
    if (!response) controller_rpc_failed(rpc, now_us);
    if (response) (void)controller_handle_outcome(rpc->owner, rpc, response->outcome, now_us);
    controller_schedule(rpc->owner);
}

struct packed_tier_changes {
    Skiff__TierChange changes[TIER_CHANGES_PER_REQUEST], *pointers[TIER_CHANGES_PER_REQUEST];
    Skiff__TierRecord records[TIER_CHANGES_PER_REQUEST];
    ProtobufCBinaryData cleared[TIER_CHANGES_PER_REQUEST];
    Skiff__StoreOwnerRecord owner;
};

static void pack_tier_change(struct alter_tier *item, struct packed_tier_changes *packed, Skiff__AlterTierRequest *request)
{
    if (item->owner.sequence > 0) {
        packed->owner = store_owner_to_record(&item->owner);
        request->store_owner = &packed->owner;
        return;
    }
    if (item->is_topic_cleared) {
        packed->cleared[request->n_cleared_topics++] = pb_uuid_data(&item->wanted.key.topic_id);
        return;
    }
    size_t i = request->n_changes++;
    Skiff__TierChange *change = packed->pointers[i] = &packed->changes[i];
    packed->records[i] = tier_to_record(&item->wanted);
    skiff__tier_change__init(change);
    change->leader_epoch = item->leader_epoch;
    change->prior_sequence = item->prior_sequence;
    change->wanted = &packed->records[i];
}

void controller_send_tier_changes(struct controller_channel *cc)
{
    struct packed_tier_changes *packed = mem_alloc(sizeof *packed);
    Skiff__AlterTierRequest request = SKIFF__ALTER_TIER_REQUEST__INIT;
    Skiff__Sender sender = controller_sender(cc);
    request.sender = &sender;
    request.broker_id = cc->options.node_id;
    request.changes = packed->pointers;
    request.cleared_topics = packed->cleared;
    struct list_node *node = NULL;
    for (int i = 0; i < TIER_CHANGES_PER_REQUEST && (node = list_pop_front(&cc->tier_changes)) != NULL; i++)
        pack_tier_change(CONTAINER_OF(node, struct alter_tier, node), packed, &request);
    controller_send(cc, &cc->tiering, PRIVATE_API_ALTER_TIER, &request.base, &skiff__alter_tier_response__descriptor, on_tier_answer);
    mem_free(packed);
}

void controller_channel_alter_tier(struct controller_channel *cc, struct alter_tier *item)
{
    if (!list_is_linked(&item->node)) list_push_back(&cc->tier_changes, &item->node);
    controller_schedule(cc);
}

void controller_channel_cancel_tier(struct alter_tier *item)
{
    if (list_is_linked(&item->node)) list_remove(&item->node);
}
