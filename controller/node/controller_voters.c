/* AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter (KIP-853) on the active controller, and the feature level that controllers support.
 *
 * These requests write no records. One of them at a time is looked at again and again: first until Raft begins the change, then until the
 * change is committed. As in Kafka, a second request meanwhile gets REQUEST_TIMED_OUT. */
#include "common/checked.h"
#include "common/config/listeners.h"
#include "common/mem.h"
#include "controller/node/controller_internal.h"
#include "controller/quorum/raft_addresses.h"
#include "controller/raft/raft_membership.h"
#include "proto/api.h"

#define LOOK_AGAIN_US 20000
#define WAIT_MAX_MS   5000 /* other requests that the same broker forwards wait behind this one */

/* What the three requests have in common. In the operation's arena. */
struct voter_request {
    struct operation *operation;
    int16_t api_key;
    struct slice cluster_id; /* null: not said */
    struct raft_member voter;
    struct raft_node_voter address; /* of its listener for controllers; port 0: the request has none */
    int64_t until_us;
    bool waits_for_commit;
    bool has_begun;
};

/* REQUEST_TIMED_OUT means "not yet" until the time is over. */
#define NOT_YET(control, ...) REFUSE(control, REQUEST_TIMED_OUT, __VA_ARGS__)

static const struct raft_voters *current_voters(const struct controller_node *node)
{
    return &raft_membership_now(raft_node_raft(node->raft))->current;
}

/* This node first. Free it with mem_free(). */
static struct raft_peer_status *list_members(const struct controller_node *node, size_t *count)
{
    *count = raft_node_peers_status(node->raft, NULL, 0);
    struct raft_peer_status *peers = mem_calloc(*count, sizeof *peers);
    (void)raft_node_peers_status(node->raft, peers, *count);
    return peers;
}

struct controllers_level voters_lowest_level(const struct controller_node *node, uint32_t level_if_unheard)
{
    struct controllers_level lowest = {.level = node->config.raft.level, .node_id = node->config.raft.node_id};
    size_t count = 0;
    struct raft_peer_status *peers = list_members(node, &count);
    for (size_t i = 1; i < count; i++) {
        const struct raft_card *card = raft_node_card(node->raft, peers[i].member);
        bool is_broker = peers[i].is_broker_only || image_broker_get(&node->image, peers[i].member.id);
        if (!card && is_broker) continue; /* its registration has its range */
        uint32_t level = card ? card->level : level_if_unheard;
        if (level < lowest.level) lowest = (struct controllers_level){level, peers[i].member.id};
    }
    mem_free(peers);
    return lowest;
}

/* ---- which voters are wanted ----------------------------------------------------------------------------------------- */

/* DescribeQuorum shows the directory id that Raft uses. Kafka's tool sends the one in meta.properties instead, which is another. */
static bool is_named_member(const struct controller_node *node, struct raft_member member, struct raft_member named)
{
    const struct raft_card *card = raft_node_card(node->raft, member);
    const struct image_broker *broker = image_broker_get(&node->image, member.id);
    if (member.id != named.id) return false;
    if (card && uuid_equal(card->formatted_id, named.directory_id)) return true;
    if (member.id == node->config.raft.node_id && uuid_equal(node->config.raft.formatted_id, named.directory_id)) return true;
    for (uint32_t i = 0; broker && i < broker->directory_count; i++)
        if (uuid_equal(broker->directories[i], named.directory_id)) return true;
    return uuid_equal(member.directory_id, named.directory_id);
}

static struct raft_peer_status find_named_member(const struct controller_node *node, struct raft_member named)
{
    struct raft_peer_status found = {.member = RAFT_NO_MEMBER, .last_contact_us = INT64_MIN};
    size_t count = 0;
    struct raft_peer_status *peers = list_members(node, &count);
    for (size_t i = 0; i < count; i++)
        if (is_named_member(node, peers[i].member, named) && peers[i].last_contact_us >= found.last_contact_us) found = peers[i];
    mem_free(peers);
    return found;
}

static struct refusal plan_addition(struct control *control, const struct voter_request *request, struct raft_voters *wanted)
{
    const struct controller_node *node = request->operation->controller;
    int32_t id = request->voter.id;
    char directory[UUID_TEXT_SIZE];
    uuid_text(request->voter.directory_id, directory);
    if (raft_voters_find(wanted, id)) return REFUSE(control, DUPLICATE_VOTER, "Node %d is a voter already.", id);
    if (wanted->count == VOTERS_MAX) return REFUSE(control, INVALID_REQUEST, "A quorum has at most %d voters.", VOTERS_MAX);
    struct raft_peer_status found = find_named_member(node, request->voter);
    const struct raft_node_voter *address = raft_node_address(node->raft, id);
    if (found.member.id == RAFT_NOBODY)
        return NOT_YET(control, "Node %d with the directory %s does not follow the metadata log: start it first.", id, directory);
    if (!address || !raft_node_card(node->raft, found.member))
        return REFUSE(control, INVALID_REQUEST, "Node %d is not a controller of this version: check its process.roles and listeners.", id);
    if (address->port != request->address.port)
        return REFUSE(control, INVALID_REQUEST, "Node %d is at %s:%u, but the request names port %u.", id, address->host, address->port,
                      request->address.port);
    raft_voters_put(wanted, found.member);
    return NOT_REFUSED;
}

static struct refusal plan_voters(struct control *control, const struct voter_request *request, struct raft_voters *wanted)
{
    struct controller_node *node = request->operation->controller;
    int32_t id = request->voter.id;
    if (request->api_key == API_ADD_RAFT_VOTER) return plan_addition(control, request, wanted);
    const struct raft_member *voter = raft_voters_find(wanted, id);
    if (!voter || !is_named_member(node, *voter, request->voter))
        return REFUSE(control, VOTER_NOT_FOUND, "Node %d %s: `skiff quorum status` lists the voters.", id,
                      voter ? "votes with another directory id" : "is not a voter");
    if (request->api_key == API_REMOVE_RAFT_VOTER) {
        raft_voters_remove(wanted, id);
        return wanted->count > 0 ? NOT_REFUSED : REFUSE(control, INVALID_REQUEST, "Node %d is the only voter: add another one first.", id);
    }
    raft_node_move_voter(node->raft, *voter, &request->address);
    const struct raft_node_voter *address = raft_node_address(node->raft, id);
    if (address && raft_address_equal(address, &request->address)) return NOT_REFUSED;
    return REFUSE(control, INVALID_REQUEST, "The config of the active controller has another address for node %d.", id);
}

/* ---- the request under way ------------------------------------------------------------------------------------------- */

static void answer_voter_request(const struct voter_request *request, struct refusal refusal)
{
    struct operation *operation = request->operation;
    const struct controller_node *node = operation->controller;
    const struct raft_node_voter *own = raft_node_address(node->raft, node->leader.id);
    enum kafka_error code = refusal.error;
    struct update_raft_voter_response updated = {
        .error_code = code,
        .current_leader = {node->leader.id, (int32_t)node->leader.term, slice_str(own ? own->host : ""), own ? own->port : 0}};
    if (request->api_key == API_ADD_RAFT_VOTER)
        forward_finish(operation, &(struct add_raft_voter_response){.error_code = code, .error_message = refusal.message});
    else if (request->api_key == API_REMOVE_RAFT_VOTER)
        forward_finish(operation, &(struct remove_raft_voter_response){.error_code = code, .error_message = refusal.message});
    else
        forward_finish(operation, &updated);
}

static struct refusal advance_voter_request(struct controller_node *node, struct voter_request *request)
{
    struct control control = operation_control(request->operation);
    bool is_settled = raft_membership_is_settled(raft_node_raft(node->raft));
    enum raft_change_verdict verdict = request->has_begun ? RAFT_CHANGE_BEGUN : RAFT_CHANGE_BUSY;
    if (request->has_begun && is_settled) return NOT_REFUSED;
    if (is_settled) {
        struct raft_voters wanted = *current_voters(node);
        struct refusal refusal = plan_voters(&control, request, &wanted);
        if (is_refused(refusal)) return refusal;
        verdict = raft_node_change_voters(node->raft, &wanted);
        request->has_begun = verdict == RAFT_CHANGE_BEGUN;
    }
    if (request->has_begun && !request->waits_for_commit) return NOT_REFUSED;
    return NOT_YET(&control, "The voters have not changed for node %d: %s.", request->voter.id, raft_change_text(verdict));
}

void voters_on_timer(struct env_timer *timer, int64_t now_us)
{
    struct controller_node *node = CONTAINER_OF(timer, struct controller_node, voter_timer);
    struct voter_request *request = node->voter_request;
    struct operation *operation = request->operation;
    struct arena_mark mark = arena_mark(&operation->arena);
    struct refusal refusal = advance_voter_request(node, request);
    if (refusal.error == KAFKA_REQUEST_TIMED_OUT && now_us < request->until_us) {
        arena_rewind(&operation->arena, mark);
        env_timer_set(node->env, timer, now_us + LOOK_AGAIN_US);
        return;
    }
    const char *verb = request->api_key == API_ADD_RAFT_VOTER ? "added" : request->api_key == API_REMOVE_RAFT_VOTER ? "removed" : "moved";
    if (request->has_begun) operation->change.summary = arena_printf(&operation->arena, "%s voter %d", verb, request->voter.id);
    node->voter_request = NULL;
    answer_voter_request(request, refusal);
}

void voters_end_office(struct controller_node *node)
{
    struct voter_request *request = node->voter_request;
    node->voter_request = NULL;
    env_timer_clear(node->env, &node->voter_timer);
    if (request) forward_refuse(request->operation, KAFKA_NOT_CONTROLLER, "");
}

/* ---- requests that come ---------------------------------------------------------------------------------------------- */

static struct refusal check_voter_request(const struct voter_request *request)
{
    const struct controller_node *node = request->operation->controller;
    struct control control = operation_control(request->operation);
    if (!slice_is_null(request->cluster_id) && !slice_equal_str(request->cluster_id, node->image.cluster_id))
        return REFUSE(&control, INCONSISTENT_CLUSTER_ID, "The request is for another cluster. This one is %s.", node->image.cluster_id);
    if (request->voter.id < 0 || uuid_is_zero(request->voter.directory_id))
        return REFUSE(&control, INVALID_REQUEST, "A voter needs a node id and a directory id.");
    if (request->api_key != API_REMOVE_RAFT_VOTER && request->address.port == 0)
        return REFUSE(&control, INVALID_REQUEST, "The request has no valid address for the listener %s.", node->config.listener_name);
    if (node->voter_request)
        return NOT_YET(&control, "A change of voter %d is under way: try again after it.", node->voter_request->voter.id);
    return NOT_REFUSED;
}

static void submit_voter_request(const struct voter_request *request, int64_t wait_ms)
{
    struct controller_node *node = request->operation->controller;
    struct refusal refusal = check_voter_request(request);
    int64_t now_us = env_now_us(node->env);
    if (is_refused(refusal)) {
        answer_voter_request(request, refusal);
        return;
    }
    node->voter_request = arena_alloc(&request->operation->arena, sizeof *request);
    *node->voter_request = *request;
    node->voter_request->until_us = now_us + min_i64(wait_ms, WAIT_MAX_MS) * 1000;
    env_timer_set(node->env, &node->voter_timer, now_us);
}

static void take_voter_listener(struct voter_request *request, struct slice name, struct slice host, uint16_t port)
{
    if (listener_names_equal(name, slice_str(request->operation->controller->config.listener_name)))
        (void)raft_address_set(&request->address, request->voter.id, host, port);
}

void voters_on_add(struct operation *operation, const void *message)
{
    const struct add_raft_voter_request *add = message;
    struct voter_request request = {.operation = operation,
                                    .api_key = API_ADD_RAFT_VOTER,
                                    .cluster_id = add->cluster_id,
                                    .voter = {add->voter_id, add->voter_directory_id},
                                    .waits_for_commit = add->ack_when_committed};
    for (int32_t i = 0; i < add->listeners_count; i++)
        take_voter_listener(&request, add->listeners[i].name, add->listeners[i].host, add->listeners[i].port);
    submit_voter_request(&request, add->timeout_ms);
}

void voters_on_remove(struct operation *operation, const void *message)
{
    const struct remove_raft_voter_request *removal = message;
    struct voter_request request = {.operation = operation,
                                    .api_key = API_REMOVE_RAFT_VOTER,
                                    .cluster_id = removal->cluster_id,
                                    .voter = {removal->voter_id, removal->voter_directory_id},
                                    .waits_for_commit = true};
    submit_voter_request(&request, WAIT_MAX_MS);
}

void voters_on_update(struct operation *operation, const void *message)
{
    const struct update_raft_voter_request *update = message;
    int64_t term = operation->controller->leader.term;
    struct voter_request request = {.operation = operation,
                                    .api_key = API_UPDATE_RAFT_VOTER,
                                    .cluster_id = update->cluster_id,
                                    .voter = {update->voter_id, update->voter_directory_id},
                                    .waits_for_commit = true};
    for (int32_t i = 0; i < update->listeners_count; i++)
        take_voter_listener(&request, update->listeners[i].name, update->listeners[i].host, update->listeners[i].port);
    enum kafka_error wrong_term = update->current_leader_epoch < term ? KAFKA_FENCED_LEADER_EPOCH : KAFKA_UNKNOWN_LEADER_EPOCH;
    if (update->current_leader_epoch == term)
        submit_voter_request(&request, WAIT_MAX_MS);
    else
        answer_voter_request(&request, (struct refusal){wrong_term, SLICE_NULL});
}
