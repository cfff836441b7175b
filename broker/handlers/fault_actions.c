/* `skiff fault do`: has a coordinator rebalance a group, evict a member, fence a producer or abort its transaction. */
#include "broker/coordinators/transactions/txn_coordinator.h"
#include "broker/handlers/faults.h"
#include "broker/handlers/shards.h"
#include "common/array.h"
#include "proto/pb.h"

struct action_call {
    struct dispatch *dispatch;
    struct request *request;
    Skiff__FaultAction *action;
    struct slice member;
    struct group_call group;
    struct txn_call txn;
};

static enum request_progress refuse_action(struct request *request, const Skiff__FaultAction *action, enum kafka_error error)
{
    const enum kafka_error not_found = KAFKA_RESOURCE_NOT_FOUND;
    if (error == KAFKA_GROUP_ID_NOT_FOUND)
        return fault_admin_refuse(request, not_found, "the group '%s' has no members: wait until one has joined", action->group);
    if (error == KAFKA_UNKNOWN_MEMBER_ID)
        return fault_admin_refuse(request, not_found, "no member of '%s' has the member id, instance id or client id '%s'", action->group,
                                  action->member);
    if (error == KAFKA_TRANSACTIONAL_ID_NOT_FOUND)
        return fault_admin_refuse(request, not_found, "no producer has the transactional id '%s'", action->transactional_id);
    if (error == KAFKA_INVALID_TXN_STATE)
        return fault_admin_refuse(request, not_found, "'%s' has no open transaction: one begins when the producer has flushed a record",
                                  action->transactional_id);
    return fault_admin_refuse(request, error, "%s", kafka_error_message(error));
}

static void end_action_call(struct action_call *call, enum kafka_error error, const char *member)
{
    Skiff__FaultResponse response;
    skiff__fault_response__init(&response);
    response.member = pb_lend(member);
    (void)(error ? refuse_action(call->request, call->action, error) : fault_admin_respond(call->request, &response));
    if (call->group.done) group_request_deinit(&call->group.request);
    pb_free(call->action);
    mem_free(call);
}

/* ---- groups ---- */

static void on_group_action_done(struct group_call *group, int64_t)
{
    struct group_request *done = &group->request;
    end_action_call(CONTAINER_OF(group, struct action_call, group), done->out.forced.error,
                    arena_text(&done->arena, done->out.forced.member_id));
}

static void send_group_action(struct action_call *call, enum group_request_type type)
{
    group_request_init(&call->group.request, type, 0, slice_str(call->action->group));
    call->member = slice_str(call->action->member);
    call->group.request.in.evict = &call->member;
    call->group.done = on_group_action_done;
    group_coordinator_send(call->dispatch->groups, &call->group, env_now_us(call->dispatch->env));
}

static void force_rebalance(struct action_call *call) { send_group_action(call, GROUP_REBALANCE); }
static void force_eviction(struct action_call *call) { send_group_action(call, GROUP_EVICT); }

/* ---- transactions ---- */

static void on_txn_action_done(struct txn_call *txn)
{
    end_action_call(CONTAINER_OF(txn, struct action_call, txn), txn->request.error, "");
}

static void send_txn_action(struct action_call *call, enum txn_request_type type)
{
    struct slice id = slice_str(call->action->transactional_id);
    enum kafka_error error = KAFKA_NONE;
    const struct txn_value *value = txn_coordinator_find(call->dispatch->transactions, id, &error);
    if (!value || (type == TXN_ABORT && value->state != TXN_ONGOING)) {
        end_action_call(call, value ? KAFKA_INVALID_TXN_STATE : error, "");
        return;
    }
    call->txn.request = (struct txn_request){.type = type,
                                             .transactional_id = id,
                                             .producer = type == TXN_INIT ? TXN_NO_PRODUCER : value->producer,
                                             .is_v2 = true,
                                             .timeout_ms = value->timeout_ms};
    call->txn.done = on_txn_action_done;
    txn_coordinator_send(call->dispatch->transactions, &call->txn);
}

/* What a second producer with the same id would do. */
static void force_fence(struct action_call *call) { send_txn_action(call, TXN_INIT); }
/* An abort of KIP-890 raises the epoch, and so writes the same record as a timeout. */
static void force_expiry(struct action_call *call) { send_txn_action(call, TXN_ABORT); }

/* ---- the request ---- */

static const struct action_type {
    const char *name, *arguments;
    bool takes_group, takes_member;
    void (*run)(struct action_call *call);
} ACTION_TYPES[] = {
    {"rebalance", "a group", true, false, force_rebalance},
    {"evict-member", "a group and optionally a member", true, true, force_eviction},
    {"fence-producer", "a transactional id", false, false, force_fence},
    {"expire-transaction", "a transactional id", false, false, force_expiry},
};

static enum request_progress start_action(struct dispatch *dispatch, struct request *request, const Skiff__FaultAction *action,
                                          const struct action_type *type)
{
    const char *key = type->takes_group ? action->group : action->transactional_id;
    if (!*key || (*action->group && *action->transactional_id) || (*action->member && !type->takes_member))
        return fault_admin_refuse(request, KAFKA_INVALID_REQUEST, "%s takes %s, and nothing else", type->name, type->arguments);
    const struct image_topic *log = image_topic_by_name(dispatch->image, slice_str(type->takes_group ? OFFSETS_TOPIC : TRANSACTIONS_TOPIC));
    if (!log) return refuse_action(request, action, type->takes_group ? KAFKA_GROUP_ID_NOT_FOUND : KAFKA_TRANSACTIONAL_ID_NOT_FOUND);
    shard_set owner = shard_set_of_owner(dispatch, log->id, partition_of_key(log, slice_str(key)));
    if (owner != shard_set_of_home(dispatch)) return shard_relay(dispatch, request, NULL, owner);
    struct action_call *call = mem_alloc(sizeof *call);
    *call = (struct action_call){.dispatch = dispatch, .request = request, .action = pb_clone(&action->base)};
    type->run(call);
    return REQUEST_BLOCKED;
}

enum request_progress fault_action_serve(struct dispatch *dispatch, struct request *request, const Skiff__FaultAction *action)
{
    for (size_t i = 0; i < ARRAY_COUNT(ACTION_TYPES); i++)
        if (strcmp(action->action, ACTION_TYPES[i].name) == 0) return start_action(dispatch, request, action, &ACTION_TYPES[i]);
    return fault_admin_refuse(request, KAFKA_INVALID_REQUEST,
                              "there is no action '%s': use rebalance, evict-member, fence-producer or expire-transaction", action->action);
}
