#include "broker/coordinators/runtime/coordinator_call.h"

void coordinator_call_start(struct coordinator_caller *caller, struct coordinator_call *call)
{
    ASSERT(!call->caller);
    call->caller = caller;
    list_push_back(&caller->running, &call->node);
}

static int32_t leader_of_hash(const struct image_topic *topic, int32_t key_hash)
{
    return topic ? topic->partitions[partition_of_hash(topic, key_hash)].leader : NO_LEADER;
}

bool coordinator_call_route(struct coordinator_call *call, int32_t key_hash)
{
    const struct image_topic *topic = shell_topic(call->caller->shell);
    call->key_hash = key_hash;
    call->partition = topic ? partition_of_hash(topic, key_hash) : -1;
    call->broker_id = leader_of_hash(topic, key_hash);
    return shell_leads(call->caller->shell, topic, call->partition);
}

void coordinator_call_finish(struct coordinator_call *call)
{
    peer_cancel(&call->remote);
    list_remove(&call->node);
    list_push_back(&call->caller->finished, &call->node);
}

void coordinator_call_cancel(struct coordinator_call *call)
{
    peer_cancel(&call->remote);
    list_remove(&call->node);
    call->caller = NULL;
}

void coordinator_caller_init(struct coordinator_caller *caller, const char *purpose)
{
    caller->peers = peers_create(replica_manager_network(caller->shell->replicas), (struct peer_options){.purpose = purpose});
    list_init(&caller->running);
    list_init(&caller->finished);
}

void coordinator_caller_reroute(struct coordinator_caller *caller)
{
    const struct image_topic *topic = shell_topic(caller->shell);
    LIST_FOR_EACH (&caller->running, node) {
        struct coordinator_call *call = CONTAINER_OF(node, struct coordinator_call, node);
        if (call->is_pinned) continue;
        if (caller->shell->is_stopped || leader_of_hash(topic, call->key_hash) != call->broker_id) caller->on_moved(call);
    }
}

bool coordinator_caller_deliver(struct coordinator_caller *caller, int64_t now_us)
{
    struct list due;
    list_init(&due);
    for (struct list_node *node; (node = list_pop_front(&caller->finished));) list_push_back(&due, node);
    for (struct list_node *node; (node = list_pop_front(&due));) {
        struct coordinator_call *call = CONTAINER_OF(node, struct coordinator_call, node);
        call->caller = NULL;
        caller->done(call, now_us);
    }
    return !list_is_empty(&caller->finished);
}

void coordinator_caller_stop(struct coordinator_caller *caller, int64_t now_us)
{
    coordinator_caller_reroute(caller);
    while (coordinator_caller_deliver(caller, now_us)) continue;
}

void coordinator_caller_deinit(struct coordinator_caller *caller)
{
    ASSERT(list_is_empty(&caller->running) && list_is_empty(&caller->finished));
    peers_destroy(caller->peers);
}
