#include "controller/control/cluster_control.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/config/listeners.h"
#include "common/ip_text.h"
#include "common/mutant.h"
#include "controller/control/feature_control.h"
#include "controller/control/link_old_copies.h"
#include "controller/control/move_control.h"
#include "controller/control/note_control.h"
#include "controller/control/replica_claims.h"
#include "controller/control/replication_control.h"
#include "controller/metadata/offline_notes.h"
#include "controller/metadata/safe_defaults.h"
#include "controller/metadata/salvage.h"
#include "proto/pb.h"

#include <stdio.h>

/* ---- registration ---------------------------------------------------------------------------------------------------- */

static void refuse_broker(Skiff__Outcome *outcome, struct refusal refusal)
{
    outcome->error_code = refusal.error;
    if (refusal.message.p) outcome->error_message = pb_lend((const char *)refusal.message.p);
}

static const Skiff__LogDirectory *directory_of(const Skiff__RegisterBrokerRequest *request, struct uuid id)
{
    for (size_t i = 0; i < request->n_directories; i++)
        if (slice_equal(pb_slice(request->directories[i]->directory_id), slice_make(id.bytes, sizeof id.bytes)))
            return request->directories[i];
    return NULL;
}

bool cluster_has_directories(const struct image_broker *before, const Skiff__RegisterBrokerRequest *request)
{
    for (uint32_t i = 0; i < before->directory_count; i++)
        if (!directory_of(request, before->directories[i])) return false;
    return true;
}

bool cluster_has_endpoint(const struct image_broker *before, const Skiff__RegisterBrokerRequest *request)
{
    const Skiff__Listener *now = request->n_listeners ? request->listeners[0] : NULL;
    return now && now->port == before->listeners[0].port && strcmp(now->host, before->listeners[0].host) == 0;
}

/* A directory that is new to this broker may have served another one, under that one's epoch. */
static bool is_epoch_forgotten(const struct image *image, const struct image_broker *before, const Skiff__RegisterBrokerRequest *request,
                               const Skiff__LogDirectory *dir)
{
    bool is_own = false;
    for (uint32_t i = 0; before && i < before->directory_count; i++) is_own |= directory_of(request, before->directories[i]) == dir;
    bool is_before_recovery = dir->written_epoch < image->last_broker_epoch - SALVAGE_EPOCH_JUMP / 2;
    return dir->written_epoch > image->last_broker_epoch || (is_own && dir->written_epoch > before->epoch && !is_before_recovery);
}

int64_t cluster_forgotten_epoch(const struct image *image, const Skiff__RegisterBrokerRequest *request)
{
    const struct image_broker *before = image_broker_get(image, request->broker_id);
    int64_t highest = 0;
    for (size_t i = 0; i < request->n_directories && !MUTANT("broker_epoch_goes_back"); i++)
        if (is_epoch_forgotten(image, before, request, request->directories[i]))
            highest = max_i64(highest, request->directories[i]->written_epoch);
    return highest;
}

/* NULL if all directories of the last registration are here, and each has the last epoch in which the broker was unfenced. */
static const char *why_directories_fail(const struct image_broker *before, const Skiff__RegisterBrokerRequest *request)
{
    if (!cluster_has_directories(before, request)) return "one of its log directories is missing or new";
    if (MUTANT("old_copy_keeps_claim")) return NULL;
    for (uint32_t i = 0; i < before->directory_count; i++) {
        int64_t epoch = directory_of(request, before->directories[i])->written_epoch;
        if (epoch >= before->unfenced_epoch) continue;
        return epoch < 0 ? "one of its log directories has no broker epoch, as after damage"
                         : "one of its log directories is an older copy";
    }
    return NULL;
}

/* NULL if the broker still holds everything that it held in its last unfenced epoch. That is certain for the same process that registers
 * again. Another process proves it by all the log directories that the broker had then, each written in that epoch, if nothing can have
 * been lost in memory: the broker was shut down cleanly, or flushes before it acknowledges. */
static const char *why_claim_fails(const struct image_broker *before, const Skiff__RegisterBrokerRequest *request)
{
    if (slice_equal(pb_slice(request->incarnation_id), slice_make(before->incarnation.bytes, 16))) return NULL;
    if (!request->clean_shutdown && !before->is_flushing) return "it did not shut down cleanly, and ran with log.flush.policy=os";
    return why_directories_fail(before, request);
}

static bool are_listeners_valid(const Skiff__RegisterBrokerRequest *request)
{
    for (size_t i = 0; i < request->n_listeners; i++) {
        const Skiff__Listener *listener = request->listeners[i];
        if (listener->port == 0 || listener->port > UINT16_MAX || listener->security_protocol > 3) return false;
        if (!listener->host[0] || strlen(listener->host) > HOST_MAX) return false;
    }
    return request->n_listeners > 0 && request->n_listeners <= LISTENERS_MAX;
}

static bool are_directories_valid(const Skiff__RegisterBrokerRequest *request)
{
    for (size_t i = 0; i < request->n_directories; i++)
        if (request->directories[i]->directory_id.len != sizeof(struct uuid)) return false;
    return request->n_directories > 0 && request->n_directories <= LOG_DIRS_MAX;
}

/* A broker that is unregistered while it runs registers again. Without this check it would undo its removal. The note names only its
 * first log directory, and a registration leaves out those that have failed. */
static bool was_removed(const struct image *image, const Skiff__RegisterBrokerRequest *request)
{
    const char *text = note_of_broker(image, request->broker_id, NOTE_REMOVED);
    struct uuid directory;
    if (!text || !uuid_parse(slice_str(text), &directory)) return false;
    for (size_t i = 0; request->has_offline_directory && i < request->n_directories; i++)
        if (request->directories[i]->written_epoch >= 0) return true;
    return directory_of(request, directory) != NULL;
}

static bool advertises(const struct image_broker *broker, const char *host, uint32_t port)
{
    for (uint32_t i = 0; broker && i < broker->listener_count; i++)
        if (broker->listeners[i].port == port && listener_names_equal(slice_str(broker->listeners[i].host), slice_str(host))) return true;
    return false;
}

/* Brokers that differ in some listener may share another one in two cases: it is for tools on each of their hosts, or they have shared it
 * before, so that no upgrade fails half-way. */
static const Skiff__Listener *find_taken_address(const struct image_broker *other, const struct image_broker *before,
                                                 const Skiff__RegisterBrokerRequest *request)
{
    bool has_own = false, has_own_host = false;
    for (size_t i = 0; i < request->n_listeners; i++) {
        if (advertises(other, request->listeners[i]->host, request->listeners[i]->port)) continue;
        has_own = true;
        has_own_host |= !is_loopback_host(request->listeners[i]->host);
    }
    for (size_t i = 0; i < request->n_listeners; i++) {
        const Skiff__Listener *each = request->listeners[i];
        bool may_share = (has_own_host && is_loopback_host(each->host)) || (has_own && advertises(before, each->host, each->port));
        if (advertises(other, each->host, each->port) && !may_share) return each;
    }
    return NULL;
}

/* The broker asks again for a while after this error, so it may take over from one that has just died. */
static struct refusal check_addresses(struct control *control, const struct image_broker *before,
                                      const Skiff__RegisterBrokerRequest *request)
{
    const struct image_broker *other = NULL;
    for (uint32_t at = 0; (other = image_next_broker(control->image, &at));) {
        const Skiff__Listener *taken = other->fenced || other == before ? NULL : find_taken_address(other, before, request);
        if (taken)
            return REFUSE(control, DUPLICATE_BROKER_REGISTRATION,
                          "Broker %d is running and advertises %s:%u already: give broker %d its own advertised.listeners.", other->id,
                          taken->host, taken->port, request->broker_id);
    }
    return NOT_REFUSED;
}

/* Two brokers that register at the same moment are both fenced, and pass check_addresses(). */
static bool has_running_twin(const struct image *image, const struct image_broker *broker)
{
    const struct image_broker *other = NULL;
    for (uint32_t at = 0; (other = image_next_broker(image, &at));) {
        uint32_t shared = 0;
        while (shared < broker->listener_count && advertises(other, broker->listeners[shared].host, broker->listeners[shared].port))
            shared++;
        if (!other->fenced && other != broker && shared == broker->listener_count) return true;
    }
    return false;
}

static struct refusal check_registration(struct control *control, const Skiff__RegisterBrokerRequest *request,
                                         enum previous_session previous)
{
    const struct image *image = control->image;
    if (request->sender->cluster_id[0] && strcmp(request->sender->cluster_id, image->cluster_id) != 0)
        return REFUSE(control, INCONSISTENT_CLUSTER_ID, "Broker %d belongs to cluster %s, but this is cluster %s.", request->broker_id,
                      request->sender->cluster_id, image->cluster_id);
    if (request->broker_id < 0 || request->incarnation_id.len != sizeof(struct uuid) || !are_listeners_valid(request) ||
        !are_directories_valid(request))
        return REFUSE(control, INVALID_REQUEST, "The registration of broker %d lacks a valid incarnation, listener or log directory.",
                      request->broker_id);
    const struct image_broker *before = image_broker_get(image, request->broker_id);
    if (!before && was_removed(image, request) && !MUTANT("removed_broker_registers"))
        return REFUSE(control, INVALID_REGISTRATION,
                      "Broker %d was drained and removed from the cluster. To add it again, empty its log.dirs.", request->broker_id);
    if (!before && map_count(&image->brokers) >= BROKERS_MAX)
        return REFUSE(control, INVALID_REQUEST, "A cluster has at most %d brokers.", BROKERS_MAX);
    bool is_other = before && !slice_equal(pb_slice(request->incarnation_id), slice_make(before->incarnation.bytes, 16));
    if (is_other && previous == PREVIOUS_MAY_LIVE)
        return REFUSE(control, DUPLICATE_BROKER_REGISTRATION, "Another broker is registered with id %d and may be running, at %s:%u.",
                      request->broker_id, before->listeners[0].host, before->listeners[0].port);
    struct refusal refusal = feature_check_broker(control, request->features, request->n_features);
    if (!is_refused(refusal)) refusal = check_addresses(control, before, request);
    return is_refused(refusal) ? refusal : replica_claims_check(control, before, request);
}

static void add_registration(struct control *control, const Skiff__RegisterBrokerRequest *request, int64_t epoch)
{
    Skiff__RegisterBrokerRecord body;
    skiff__register_broker_record__init(&body);
    body.broker_id = request->broker_id;
    body.broker_epoch = epoch;
    body.incarnation_id = request->incarnation_id;
    body.n_listeners = request->n_listeners, body.listeners = request->listeners;
    body.rack = request->rack;
    body.n_directory_ids = request->n_directories;
    body.directory_ids = arena_calloc(control->arena, request->n_directories, sizeof *body.directory_ids);
    for (size_t i = 0; i < request->n_directories; i++) body.directory_ids[i] = request->directories[i]->directory_id;
    body.flush_policy = request->flush_policy == SKIFF__FLUSH_POLICY__FLUSH_POLICY_FSYNC ? SKIFF__FLUSH_POLICY__FLUSH_POLICY_FSYNC
                                                                                         : SKIFF__FLUSH_POLICY__FLUSH_POLICY_OS;
    body.n_features = request->n_features, body.features = request->features;
    RECORDS_ADD(control->records, REGISTER_BROKER, register_broker, &body);
    records_cut(control->records);
}

/* The broker is fenced until it has recovered, so it leaves every ISR. It leaves the ELRs, too, where it cannot prove what it holds. */
static void judge_previous_replicas(struct control *control, const struct image_broker *before, const Skiff__RegisterBrokerRequest *request)
{
    const char *doubt = why_claim_fails(before, request);
    bool has_all_directories = doubt ? !why_directories_fail(before, request) : cluster_has_directories(before, request);
    uint32_t count = replica_claims_judge(control, before, request, has_all_directories);
    if (count > 0)
        refusal_log_write(&control->refusals, REFUSAL_REGISTRATION,
                          "broker %d may have lost records, so %u of its replicas no longer count as complete: %s", before->id, count,
                          doubt ? doubt : "their logs are damaged, outdated or gone");
}

void cluster_register_broker(struct control *control, const Skiff__RegisterBrokerRequest *request, enum previous_session previous,
                             Skiff__RegisterBrokerResponse *response)
{
    struct refusal refusal = check_registration(control, request, previous);
    if (is_refused(refusal)) {
        refusal_log_write(&control->refusals, REFUSAL_REGISTRATION, "broker %d may not register: %.*s", request->broker_id,
                          SLICE_ARG(refusal.message));
        refuse_broker(response->outcome, refusal);
        return;
    }
    const struct image_broker *before = image_broker_get(control->image, request->broker_id);
    link_old_copies_on_registration(control, before, request);
    if (before)
        judge_previous_replicas(control, before, request);
    else
        move_on_broker_added(control, request->broker_id);
    int64_t epoch = control->image->last_broker_epoch + 1;
    add_registration(control, request, epoch);
    response->broker_epoch = epoch;
    response->cluster_id = control->image->cluster_id;
}

/* ---- heartbeats ------------------------------------------------------------------------------------------------------ */

enum heartbeat_wish cluster_heartbeat_wish(const struct image *image, const Skiff__BrokerHeartbeatRequest *request, int64_t others_applied,
                                           int64_t shutdown_index)
{
    const struct image_broker *broker = image_broker_get(image, request->broker_id);
    if (!broker || broker->epoch != request->broker_epoch) return HEARTBEAT_STALE;
    if (request->n_offline) return HEARTBEAT_LOSE_REPLICAS;
    if (request->want_shutdown) {
        if (broker->fenced) return HEARTBEAT_NOTHING;
        if (!broker->in_controlled_shutdown) return HEARTBEAT_SHUT_DOWN;
        return others_applied >= shutdown_index ? HEARTBEAT_LEAVE : HEARTBEAT_NOTHING;
    }
    if (request->want_fence) return broker->fenced ? HEARTBEAT_NOTHING : HEARTBEAT_FENCE;
    bool has_own_registration = request->applied_index >= broker->registered_index;
    return broker->fenced && has_own_registration && !has_running_twin(image, broker) ? HEARTBEAT_UNFENCE : HEARTBEAT_NOTHING;
}

void cluster_fence_broker(struct control *control, int32_t broker_id)
{
    const struct image_broker *broker = image_broker_get(control->image, broker_id);
    if (!broker || broker->fenced) return;
    link_old_copies_on_leaving(control, broker_id);
    replication_broker_leaves(control, broker_id, BROKER_LEAVES_ISR);
    records_add_broker_change(control->records, broker, true, broker->in_controlled_shutdown);
    records_cut(control->records);
}

static void unfence(struct control *control, const struct image_broker *broker)
{
    offline_notes_on_unfenced(control, broker->id);
    records_add_broker_change(control->records, broker, false, false);
    records_cut(control->records);
    replication_broker_arrives(control, broker->id);
}

void cluster_unfence_broker(struct control *control, int32_t broker_id)
{
    const struct image_broker *broker = image_broker_get(control->image, broker_id);
    if (broker && broker->fenced && !broker->in_controlled_shutdown) unfence(control, broker);
}

/* The leaderships move while the broker still serves. Nodes that have applied the records use the new leaders. */
static void shut_down(struct control *control, const struct image_broker *broker)
{
    control->records->announce = true;
    link_old_copies_on_leaving(control, broker->id);
    replication_broker_leaves(control, broker->id, BROKER_LEAVES_ISR);
    records_add_broker_change(control->records, broker, false, true);
    records_cut(control->records);
}

/* For a heartbeat that changes nothing: logs what the broker is waiting for, if anything. */
static void explain_unchanged_broker(const struct control *control, const struct image_broker *broker,
                                     const Skiff__BrokerHeartbeatRequest *request)
{
    const char *why = NULL;
    if (request->want_shutdown && !broker->fenced) why = "may not exit yet: another broker has not applied the moves of its leaderships";
    if (!request->want_shutdown && broker->fenced && has_running_twin(control->image, broker))
        why = "stays fenced: a running broker has the same advertised.listeners";
    else if (!request->want_shutdown && broker->fenced)
        why = request->applied_index < broker->registered_index ? "stays fenced: it has not applied the metadata up to its own registration"
                                                                : "stays fenced: it reports that it is still starting";
    if (why) refusal_log_write(&control->refusals, REFUSAL_FENCING, "broker %d (epoch %lld) %s", broker->id, (long long)broker->epoch, why);
}

void cluster_heartbeat(struct control *control, const Skiff__BrokerHeartbeatRequest *request, enum heartbeat_wish wish,
                       Skiff__BrokerHeartbeatResponse *response)
{
    if (wish == HEARTBEAT_STALE) {
        refusal_log_write(&control->refusals, REFUSAL_REGISTRATION,
                          "a heartbeat of broker %d is refused: it has no registration with epoch %lld", request->broker_id,
                          (long long)request->broker_epoch);
        response->outcome->error_code = KAFKA_STALE_BROKER_EPOCH;
        return;
    }
    const struct image_broker *broker = image_broker_get(control->image, request->broker_id);
    ASSERT(broker);
    if (wish == HEARTBEAT_NOTHING) explain_unchanged_broker(control, broker, request);
    if (wish == HEARTBEAT_UNFENCE) unfence(control, broker);
    if (wish == HEARTBEAT_FENCE || wish == HEARTBEAT_LEAVE) cluster_fence_broker(control, broker->id);
    if (wish == HEARTBEAT_SHUT_DOWN) shut_down(control, broker);
    if (wish == HEARTBEAT_LOSE_REPLICAS) replication_directory_fails(control, broker->id, request->offline, request->n_offline);
    if (wish == HEARTBEAT_LOSE_REPLICAS) offline_notes_on_failed(control, broker);
    response->is_fenced = wish == HEARTBEAT_FENCE || wish == HEARTBEAT_LEAVE || (broker->fenced && wish != HEARTBEAT_UNFENCE);
    response->should_shutdown = request->want_shutdown && response->is_fenced;
}

/* ---- UnregisterBroker ------------------------------------------------------------------------------------------------ */

#define NAMED_MAX 3

/* Without its registration a broker cannot prove what its replicas hold when it comes back. So it cannot be removed while a partition has
 * no other complete replica: only an unclean election would be left. */
static struct refusal check_only_copies(struct control *control, int32_t broker_id)
{
    struct slice names = SLICE_LITERAL("");
    uint32_t count = 0;
    struct image_topic *topic;
    for (uint32_t at = 0; (topic = image_next_topic(control->image, &at));) {
        for (int32_t i = 0; i < topic->partition_count; i++) {
            struct node_ids isr = image_isr(&topic->partitions[i]), elr = image_elr(&topic->partitions[i]);
            bool holds_all = node_ids_contain(isr, broker_id) || node_ids_contain(elr, broker_id);
            if (!holds_all || isr.count + elr.count > 1) continue;
            if (count++ < NAMED_MAX)
                names = arena_printf(control->arena, "%.*s%s%s-%d", SLICE_ARG(names), names.n ? ", " : "", topic->name, i);
        }
    }
    if (count == 0) return NOT_REFUSED;
    return REFUSE(
        control, POLICY_VIOLATION,
        "Broker %d has the only copy of %u partition%s that is known to be complete: %.*s%s. Start it, so that others can catch up, "
        "or delete these topics first.",
        broker_id, count, count == 1 ? "" : "s", SLICE_ARG(names), count > NAMED_MAX ? " ..." : "");
}

void cluster_unregister_broker(struct control *control, int32_t broker_id, struct unregister_broker_response *response)
{
    const struct image_broker *broker = image_broker_get(control->image, broker_id);
    struct refusal refusal = broker ? move_check_removal(control, broker_id)
                                    : REFUSE(control, BROKER_ID_NOT_REGISTERED, "Broker ID %d is not currently registered", broker_id);
    if (!is_refused(refusal)) refusal = check_only_copies(control, broker_id);
    response->error_code = refusal.error;
    response->error_message = refusal.message;
    if (is_refused(refusal)) return;
    /* Without its registration the broker cannot prove what it holds when it comes back. */
    replication_broker_leaves(control, broker_id, BROKER_LEAVES_ISR_AND_ELR);
    offline_notes_on_removed(control, broker_id);
    move_on_broker_removed(control, broker);
    records_add_unregister_broker(control->records, broker);
    records_cut(control->records);
}

/* ---- birth ----------------------------------------------------------------------------------------------------------- */

static void add_default(struct control *control, const char *name, const char *value)
{
    records_add_config(control->records, SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_BROKER, "", name, value);
}

void cluster_bootstrap(struct control *control, const char *cluster_id, const struct cluster_defaults *defaults)
{
    if (control->image->cluster_id[0]) return;
    char text[16];
    records_add_cluster(control->records, cluster_id);
    feature_bootstrap(control);
    (void)snprintf(text, sizeof text, "%d", max_i32(defaults->min_insync_replicas, 1));
    /* Nodes of 0.3.0 need a stored value. */
    if (defaults->min_insync_replicas > 0 ||
        feature_first_level(control, feature_find(SLICE_LITERAL(FEATURE_SKIFF))) < SKIFF_LEVEL_SAFE_DEFAULTS)
        add_default(control, "min.insync.replicas", text);
    add_default(control, "log.flush.policy", defaults->is_flushing ? "fsync" : "os");
    note_put_broker(control, NO_BROKER, NOTE_BALANCER, NOTE_BALANCER_FOUNDED);
    records_cut(control->records);
}
