/* The loop around raft_step(). One event goes through raft_node_process():
 *
 *     event -> raft_step() -> store (queued) -> messages that may leave -> deadline -> committed entries to the owner
 *
 * At the end of the turn comes, once, RAFT_REPLICATE for what was proposed, and then one commit for all that was queued. When that is
 * durable, RAFT_PERSISTED follows, and the messages that waited for it.
 *
 * The owner's callbacks run last, outside raft_step(). They may propose entries, and the same loop applies what follows from that. */
#include "controller/quorum/raft_node.h"

#include "common/assert.h"
#include "common/backoff.h"
#include "common/mem.h"
#include "controller/quorum/raft_contacts.h"
#include "controller/quorum/raft_node_internal.h"
#include "controller/quorum/raft_outbox.h"
#include "controller/quorum/raft_wire.h"
#include "proto/pb.h"
#include "proto/private_api.h"

#include <inttypes.h>
#include <stdio.h>

#define HEARTBEAT_MS        100
#define ELECTION_TIMEOUT_MS 1000 /* Kafka's controller.quorum.election.timeout.ms */
#define FETCH_TIMEOUT_MS    2000 /* Kafka's controller.quorum.fetch.timeout.ms */
#define SNAPSHOT_LOG_BYTES  (4 << 20)
#define MESSAGE_BYTES_MAX   (1 << 20) /* a few ms of a slow network; further entries travel in the next message */
#define TRAILING_ENTRIES    1000      /* a follower that was away for a moment needs no snapshot */
#define UNCOMMITTED_MAX     10000     /* entries: beyond that the majority is not keeping up, and the proposer must wait */
/* After a snapshot that could not be written the next try waits so long, then twice that: making one takes time on a full volume, too. */
#define SNAPSHOT_RETRY_US ((struct backoff){1000000, 300000000})
#define LARGE_ENTRY_BYTES (32 << 10)
#define BURST_GAP_US      1000000
#define SNAPSHOT_FACTOR   2 /* the log may grow to this many snapshots before the next one */

#define FOUNDINGS_TELL_AGAIN_US 60000000

struct raft_event raft_node_event(struct raft_node *node, enum raft_event_type type)
{
    return (struct raft_event){
        .type = type, .now_us = env_now_us(node->env), .wall_ms = env_wall_ms(node->env), .random = env_random64(node->env)};
}

static void fail_raft(struct raft_node *node, enum err err, const char *text)
{
    if (node->has_failed) return;
    node->has_failed = true;
    node->failure = err;
    node->failure_text = text;
    env_timer_clear(node->env, &node->timer);
    env_at_turn_end(node->env, &node->turn_end); /* the owner is told from there: it may destroy the node */
}

/* ---- what the owner sees --------------------------------------------------------------------------------------------- */

static void tell_cluster(struct raft_node *node)
{
    if (node->has_told_cluster || node->applied_index == 0) return;
    struct raft_status status;
    raft_status(node->raft, &status);
    node->has_told_cluster = true;
    if (node->callbacks.cluster)
        node->callbacks.cluster(node->callbacks.user, status.cluster_id, node->identity.directory_id, env_now_us(node->env));
}

static void tell_leader(struct raft_node *node)
{
    struct raft_status status;
    raft_status(node->raft, &status);
    struct raft_node_leader leader = {.id = status.leader.id, .term = status.term};
    leader.is_self = status.role == RAFT_LEADER && node->applied_index >= status.term_first_index;
    raft_peers_watch(node->peers, status.role == RAFT_FOLLOWER || status.role == RAFT_LEARNER ? leader.id : RAFT_NOBODY);
    bool is_news =
        leader.id != node->told_leader.id || leader.term != node->told_leader.term || leader.is_self != node->told_leader.is_self;
    if (!is_news) return;
    node->told_leader = leader;
    node->has_found_leader |= leader.id != RAFT_NOBODY;
    raft_contacts_leader(node->contacts, leader.id);
    log_line(env_logger(node->env), LOG_INFO, "raft", "%s, term %" PRId64 ", leader %d%s", raft_role_name(status.role), status.term,
             leader.id, leader.is_self ? ", serving" : "");
    if (node->callbacks.leader) node->callbacks.leader(node->callbacks.user, &leader, env_now_us(node->env));
}

static void tell_terms(struct raft_node *node)
{
    const struct term_history *committed = raft_committed_terms(node->raft);
    int64_t term = term_history_last(committed).term;
    if (term == node->told_term) return;
    node->told_term = term;
    if (node->callbacks.terms) node->callbacks.terms(node->callbacks.user, committed);
}

static void tell_rollback(struct raft_node *node)
{
    char text[ROLLBACK_TEXT_MAX];
    if (!raft_stays_halted(node->raft)) return;
    raft_rollback_describe(raft_rollback(node->raft), text);
    if (strcmp(text, node->told_rollback) == 0) return;
    memcpy(node->told_rollback, text, sizeof text);
    raft_contacts_stop_waiting(node->contacts);
    env_mark(node->env, "a node halted for a rollback");
    log_line(env_logger(node->env), LOG_ERROR, "raft", "%s (docs/operate/runbook.md#skiffmetadatarolledback)", text);
    if (node->callbacks.rolled_back) node->callbacks.rolled_back(node->callbacks.user, text);
}

/* `bytes` NULL: there is no snapshot yet. */
static enum err give_snapshot(struct raft_node *node, const struct buf *bytes)
{
    struct raft_status status;
    int64_t now_us = env_now_us(node->env);
    raft_status(node->raft, &status);
    struct slice state = bytes ? raft_addresses_take_from(node->addresses, buf_slice(bytes)) : SLICE_NULL;
    node->applied_index = status.snapshot.index;
    node->bytes_since_snapshot = 0;
    raft_addresses_read_log(node->addresses, node->applied_index, now_us);
    return bytes ? node->callbacks.load_snapshot(node->callbacks.user, status.snapshot.index, status.snapshot.term, state, now_us) : ERR_OK;
}

static void load_snapshot(struct raft_node *node)
{
    struct buf *bytes = NULL;
    node->must_load = false;
    enum err err = raft_store_load_snapshot(node->store, &bytes);
    if (err == ERR_OK) err = give_snapshot(node, bytes);
    buf_unref(bytes);
    if (err != ERR_OK) fail_raft(node, err, "loading a snapshot");
}

static void take_raft_snapshot(struct raft_node *node)
{
    struct raft_snapshot snapshot;
    struct raft_status status;
    int64_t enough = node->config.snapshot_log_bytes;
    int64_t now_us = env_now_us(node->env);
    if (node->bytes_since_snapshot < enough || now_us < node->snapshot_at_us) return;
    raft_status(node->raft, &status);
    if (enough < SNAPSHOT_FACTOR * status.snapshot.size) enough = SNAPSHOT_FACTOR * status.snapshot.size;
    if (node->bytes_since_snapshot < enough || node->applied_index <= status.snapshot.index) return;
    /* A snapshot of many partitions holds up the loop, and their failover writes enough to make one due. */
    if (now_us < node->burst_ends_us && node->bytes_since_snapshot / 2 < enough) return;
    struct buf *state = node->callbacks.take_snapshot(node->callbacks.user);
    if (!state) return;
    raft_describe_snapshot(node->raft, node->applied_index, &snapshot);
    struct buf *bytes = raft_addresses_put_before(node->addresses, state);
    raft_store_note_committed(node->store, raft_committed_terms(node->raft));
    bool is_taken = raft_store_take_snapshot(node->store, &snapshot, bytes);
    buf_unref(bytes);
    if (is_taken) node->bytes_since_snapshot = 0;
    node->snapshot_delay_us = backoff_next(SNAPSHOT_RETRY_US, is_taken ? 0 : node->snapshot_delay_us);
    node->snapshot_at_us = is_taken ? 0 : now_us + node->snapshot_delay_us;
}

static void apply_next(struct raft_node *node)
{
    int64_t index = node->applied_index + 1;
    const struct raft_entry *entry = raft_entry_at(node->raft, index);
    int64_t term = entry->term;
    if (entry->type == RAFT_ENTRY_VOTERS) raft_voters_log(node, entry);
    raft_addresses_on_applied(node->addresses, entry);
    struct buf *bytes = entry->type == RAFT_ENTRY_DATA ? buf_ref(entry->bytes) : NULL; /* the log may move under the callback */
    node->applied_index = index;
    node->bytes_since_snapshot += (int64_t)entry->bytes->size;
    if (entry->bytes->size >= LARGE_ENTRY_BYTES) node->burst_ends_us = env_now_us(node->env) + BURST_GAP_US;
    node->callbacks.committed(node->callbacks.user, index, term, bytes, env_now_us(node->env));
    buf_unref(bytes);
}

/* Gives the owner everything that is committed, also what follows from its callbacks. */
static void apply_raft(struct raft_node *node)
{
    if (node->is_applying) return;
    node->is_applying = true;
    while (!node->has_failed) {
        tell_terms(node);
        if (node->must_load)
            load_snapshot(node);
        else if (node->applied_index < raft_commit_index(node->raft))
            apply_next(node);
        else
            break;
    }
    if (!node->has_failed) {
        tell_cluster(node);
        raft_voters_check_config(node);
        take_raft_snapshot(node);
        tell_leader(node);
        tell_rollback(node);
    }
    node->is_applying = false;
}

/* ---- lost entries ----------------------------------------------------------------------------------------------------- */

static void tell_loss(struct raft_node *node, const struct raft_actions *actions)
{
    log_line(env_logger(node->env), LOG_ERROR, "raft",
             "%s has lost metadata: this controller had confirmed entry %" PRId64
             ", and the log there ends earlier or has another one. An older copy of "
             "the directory was put back, or the disk lost what it had called durable. The controller gives up its vote, catches up from "
             "the leader, and gets a new one. Check the disk, and never restore such a directory from a copy; nothing else is to be done",
             raft_store_directory(node->store), actions->lost_index);
}

/* A broker that has worked with the old quorum may have partitions that the new one does not know. If it were given the new metadata now,
 * it would take them for deleted. At a start it keeps their logs instead. So a process that has known a leader, or has halted, ends. */
static void leave_old_generation(struct raft_node *node, uint64_t write)
{
    log_line(env_logger(node->env), LOG_WARN, "raft",
             "`skiff recover` has made a new quorum for this cluster (generation %u). This node gives up its metadata, and its vote if it "
             "had one, and takes the metadata of the new quorum",
             raft_generation(node->raft).number);
    if (node->has_found_leader || node->told_rollback[0]) node->last_write = write;
}

/* Warns of a controller that has lost entries, if its version does not find that out by itself. */
static void tell_forgetful(struct raft_node *node, int32_t id)
{
    log_line(env_logger(node->env), LOG_WARN, "raft",
             "controller %d refuses metadata that follows what it had confirmed: its disk has lost entries, or an older copy of its "
             "directory was put back; it has to catch up",
             id);
}

/* Refused votes are common in a failover. If an election never ends, these lines give the reason. */
static void tell_refusal(struct raft_node *node, const struct raft_actions *actions)
{
    const struct logger *logger = env_logger(node->env);
    if (log_limit_admits(logger, &node->refusals, env_now_us(node->env), "refused votes", "raft"))
        log_line(logger, LOG_INFO, "raft", "controller %d does not get the vote of this one: %s", actions->refused_id,
                 raft_refusal_text(actions->refusal));
}

/* ---- the loop -------------------------------------------------------------------------------------------------------- */

static bool has_changed_voters(const struct raft *raft, const struct raft_actions *actions)
{
    for (int64_t index = actions->persist.append_from; index <= actions->persist.append_to; index++)
        if (raft_entry_at(raft, index)->type == RAFT_ENTRY_VOTERS) return true;
    return actions->persist.truncate_from != 0;
}

void raft_node_process(struct raft_node *node, const struct raft_event *event)
{
    if (node->has_failed) return;
    struct raft_actions actions;
    raft_step(node->raft, event, &actions);
    raft_store_write(node->store, node->raft, &actions);
    if (actions.persist.directory_id) node->identity.directory_id = *actions.persist.directory_id;
    if (has_changed_voters(node->raft, &actions)) raft_addresses_read_log(node->addresses, node->applied_index, event->now_us);
    if (actions.persist.chunk) {
        raft_store_note_committed(node->store, raft_committed_terms(node->raft));
        raft_store_chunk(node->store, actions.persist.chunk);
    }
    for (size_t i = 0; i < actions.send_now_count; i++) raft_outbox_send(node->outbox, &actions.send_now[i]);
    for (size_t i = 0; i < actions.send_after_persist_count; i++)
        raft_outbox_send_after(node->outbox, actions.write, &actions.send_after_persist[i]);
    if (actions.compact_to) raft_store_compact(node->store, actions.compact_to);
    if (actions.is_superseded) leave_old_generation(node, actions.write);
    if (event->type == RAFT_CHANGE) node->voters.verdict = actions.change;
    if (actions.lost_index) tell_loss(node, &actions);
    if (actions.refusal != RAFT_REFUSES_NOTHING) tell_refusal(node, &actions);
    if (actions.forgetful_id != RAFT_NOBODY) tell_forgetful(node, actions.forgetful_id);
    if (actions.snapshot_installed) node->must_load = true;
    env_timer_set(node->env, &node->timer, actions.deadline_us);
    env_at_turn_end(node->env, &node->turn_end);
    /* These commit nothing, and their caller is not called back. */
    if (event->type != RAFT_PROPOSE && event->type != RAFT_CHANGE && event->type != RAFT_CONFIRM) apply_raft(node);
}

static void on_raft_turn_end(struct env_turn_end *turn_end, int64_t now_us)
{
    struct raft_node *node = CONTAINER_OF(turn_end, struct raft_node, turn_end);
    if (node->has_proposed) {
        node->has_proposed = false;
        struct raft_event event = raft_node_event(node, RAFT_REPLICATE);
        raft_node_process(node, &event);
    }
    if (!node->has_failed) raft_store_note_committed(node->store, raft_committed_terms(node->raft));
    if (!node->has_failed) raft_store_flush(node->store);
    if (node->has_failed && node->failure_text) {
        const char *text = node->failure_text;
        node->failure_text = NULL;
        node->callbacks.failed(node->callbacks.user, node->failure, text, now_us); /* may destroy the node */
    }
}

static void on_raft_timer(struct env_timer *timer, int64_t)
{
    struct raft_node *node = CONTAINER_OF(timer, struct raft_node, timer);
    struct raft_event event = raft_node_event(node, RAFT_TICK);
    raft_node_process(node, &event);
    raft_voters_tend(node);
}

static void on_durable(void *user, uint64_t write, int64_t)
{
    struct raft_node *node = user;
    if (node->last_write && write >= node->last_write)
        fail_raft(node, ERR_CLOSED, "its quorum was replaced by `skiff recover`: start it again, and it joins the new one");
    if (node->has_failed) return;
    raft_outbox_durable(node->outbox, write);
    struct raft_event event = raft_node_event(node, RAFT_PERSISTED);
    event.write = write;
    raft_node_process(node, &event);
}

static void on_snapshot_taken(void *user, int64_t index, int64_t size, int64_t)
{
    struct raft_node *node = user;
    struct raft_event event = raft_node_event(node, RAFT_SNAPSHOT_TAKEN);
    event.snapshot_taken.index = index;
    event.snapshot_taken.size = size;
    raft_node_process(node, &event);
}

static void on_snapshot_installed(void *user, int64_t index, int64_t)
{
    struct raft_node *node = user;
    struct raft_event event = raft_node_event(node, RAFT_SNAPSHOT_INSTALLED);
    event.snapshot_installed.index = index;
    raft_node_process(node, &event);
}

static void on_snapshot_refused(void *user, int64_t index, int64_t)
{
    struct raft_node *node = user;
    struct raft_event event = raft_node_event(node, RAFT_SNAPSHOT_INSTALLED);
    event.snapshot_installed.index = index;
    event.snapshot_installed.is_failed = true;
    raft_node_process(node, &event);
}

static void on_disk_full(void *user, bool is_full, int64_t)
{
    struct raft_node *node = user;
    struct raft_event event = raft_node_event(node, RAFT_DISK_FULL);
    event.is_full = is_full;
    raft_node_process(node, &event);
}

static void on_store_failed(void *user, enum err err, const char *what, int64_t) { fail_raft(user, err, what); }

/* ---- from the network ------------------------------------------------------------------------------------------------ */

static bool has_controller_listener(const struct raft_node *node) { return raft_node_address(node, node->config.node_id) != NULL; }

/* Keeps the answer for log lines and /ready. Raft itself ignores answers from other clusters. A voter that gets one goes on, because the
 * other controllers may be in the right cluster. A node that is only a broker, and has not found its own cluster, would wait for ever. So
 * would one whose zookeeper.connect has another cluster. Returns false if the answer is not from the controller that was asked. */
static bool note_peer_answer(struct raft_node *node, int32_t peer_id, const struct raft_message *answer)
{
    struct uuid own = raft_cluster_id(node->raft);
    bool is_unborn = uuid_is_zero(own);
    if (is_unborn) own = node->config.expected_cluster_id;
    bool is_stranger = raft_contacts_answered(node->contacts, peer_id, answer, own, is_unborn);
    bool is_other_node = answer && !raft_is_seed_id(peer_id) && answer->from.id != peer_id;
    bool is_repeated = is_unborn && !node->config.meeting && raft_addresses_is_repeated_seed(node->addresses, peer_id);
    if (is_stranger || is_other_node || is_repeated) raft_peers_doubt(node->peers, peer_id);
    bool is_strict =
        node->config.meeting ? raft_is_seed_id(peer_id) && !node->config.meeting->tolerates_strangers : !has_controller_listener(node);
    if (is_stranger && is_strict && !node->has_found_leader)
        fail_raft(node, ERR_INVALID, "the controllers that its config names belong to another cluster");
    return raft_is_seed_id(peer_id) || !(is_stranger || is_other_node);
}

/* As for another cluster, only a broker that has not found its own ends. */
static void tell_other_founding(struct raft_node *node, int32_t peer_id)
{
    const struct logger *logger = env_logger(node->env);
    if (node->foundings_told_us == 0 || env_now_us(node->env) - node->foundings_told_us >= FOUNDINGS_TELL_AGAIN_US) {
        node->foundings_told_us = env_now_us(node->env);
        log_line(
            logger, LOG_ERROR, "raft",
            "node %d has this cluster's id, but one of the two has the data of an earlier cluster with that id. Empty the directories "
            "of the nodes whose data you do not want. If the controllers have lost their disks, run `skiff recover` on a node that has "
            "not (docs/operate/scaling.md#recover-from-a-lost-majority)",
            peer_id);
    }
    if (!has_controller_listener(node) && !node->has_found_leader)
        fail_raft(node, ERR_INVALID, "the controllers that its config names belong to another cluster with the same id");
}

static void take_raft_message(struct raft_node *node, const struct raft_message *message, const struct raft_card *card, int32_t peer_id)
{
    struct uuid own = raft_cluster_id(node->raft);
    struct raft_generation ours = raft_generation(node->raft), theirs = message->generation;
    struct raft_event event = raft_node_event(node, RAFT_RECEIVE);
    struct raft_voters listed;
    bool are_born = !uuid_is_zero(own) && !uuid_is_zero(message->cluster_id);
    bool is_foreign = are_born && !uuid_equal(own, message->cluster_id);
    bool is_outdated = are_born && !is_foreign && theirs.number <= ours.number && (theirs.number != ours.number || theirs.tag != ours.tag);
    if (raft_is_of_other_founding(node->raft, message)) {
        tell_other_founding(node, message->from.id);
        is_foreign = true;
        is_outdated = false;
    }
    if (is_outdated) raft_contacts_other_generation(node->contacts, peer_id, theirs.number, ours.number);
    if (!is_foreign && !is_outdated) raft_addresses_hear(node->addresses, message, card, peer_id, event.now_us);
    const char *obstacle = node->config.meeting ? raft_meeting_hear(node, message, card) : NULL;
    if (obstacle) fail_raft(node, ERR_INVALID, obstacle);
    event.now_us = env_now_us(node->env); /* the meeting may have taken a step */
    event.message = message;
    raft_node_process(node, &event);
    /* Scripts kill the founder as soon as the third node serves, so the votes cannot wait for the next tick. */
    if (node->config.meeting && message->type == RAFT_FOLLOW) raft_voters_tend(node);
    /* Only voters exchange heartbeats. If this node is removed later, it does not ask for a vote again before its next start. */
    bool is_heartbeat = message->type == RAFT_HEARTBEAT || message->type == RAFT_HEARTBEAT_ANSWER;
    if (is_heartbeat && raft_is_voter(node->raft) && raft_membership_is_settled(node->raft)) node->config.wants_vote = false;
    if (!uuid_is_zero(own) || !raft_addresses_of_empty_seeds(node->addresses, &listed)) return;
    raft_contacts_set_listed(node->contacts, &listed);
    event = raft_node_event(node, RAFT_LISTED);
    event.listed = &listed;
    raft_node_process(node, &event);
}

static void tell_send_failed(struct raft_node *node, int32_t node_id)
{
    struct raft_event event = raft_node_event(node, RAFT_SEND_FAILED);
    event.node_id = node_id;
    raft_node_process(node, &event);
}

static bool is_message_admitted(const struct raft_node *node, const struct raft_message *message, const struct raft_card *card)
{
    struct uuid own = raft_cluster_id(node->raft);
    bool is_foreign = !uuid_is_zero(own) && !uuid_is_zero(message->cluster_id) && !uuid_equal(own, message->cluster_id);
    return is_foreign || !node->callbacks.admits || node->callbacks.admits(node->callbacks.user, message->from.id, card);
}

enum reception { RECEPTION_TAKEN, RECEPTION_UNREADABLE, RECEPTION_NOT_ADMITTED };

/* `peer_id`: the controller that was asked, for an answer (token 0). */
static enum reception receive_message(struct raft_node *node, struct slice body, uint64_t token, int16_t api_key, int32_t peer_id)
{
    struct raft_message message;
    struct raft_wire_parts parts;
    LOCAL_ARENA(arena, pb_unpack_budget(body.n));
    bool is_sound = raft_wire_decode(body, &arena, &message, &parts);
    bool is_request = is_sound && raft_message_is_request(message.type);
    if (is_sound && token) is_sound = is_request && raft_wire_key(message.type) == api_key;
    /* FOLLOW is answered with APPEND or SNAPSHOT. No other request may come as an answer. */
    if (is_sound && !token && is_request) is_sound = message.type == RAFT_APPEND || message.type == RAFT_SNAPSHOT;
    bool is_misdirected = !token && !note_peer_answer(node, peer_id, is_sound ? &message : NULL);
    bool is_admitted = is_sound && is_message_admitted(node, &message, &parts.card);
    if (is_admitted) {
        message.request = token;
        take_raft_message(node, &message, &parts.card, peer_id);
    }
    /* Otherwise Raft would wait for that peer's answer for ever. */
    if (is_misdirected || (!token && !is_admitted)) tell_send_failed(node, peer_id);
    raft_wire_release(&parts);
    return is_admitted ? RECEPTION_TAKEN : is_sound ? RECEPTION_NOT_ADMITTED : RECEPTION_UNREADABLE;
}

static void on_raft_answered(void *user, int32_t node_id, struct slice body, int64_t)
{
    struct raft_node *node = user;
    if (receive_message(node, body, 0, 0, node_id) == RECEPTION_UNREADABLE)
        log_line(env_logger(node->env), LOG_WARN, "raft", "cannot read the response of node %d: it is not a Raft message", node_id);
}

static void on_send_failed(void *user, int32_t node_id, enum err err, int64_t)
{
    struct raft_node *node = user;
    raft_contacts_failed(node->contacts, node_id, err);
    if (node->config.meeting) raft_meeting_on_failure(node, node_id, err);
    tell_send_failed(node, node_id);
}

static void on_broken(void *user, int32_t node_id, int64_t)
{
    struct raft_node *node = user;
    struct raft_event event = raft_node_event(node, RAFT_CONNECTION_BROKEN);
    event.node_id = node_id;
    raft_node_process(node, &event);
}

enum request_progress raft_node_on_request(struct raft_node *node, struct request *request)
{
    ASSERT(private_api_is_raft(request->api_key));
    if (!node->is_started || node->has_failed) {
        request_close(request, "the controller does not serve");
        return REQUEST_DONE;
    }
    uint64_t token = raft_outbox_open(node->outbox, request);
    enum reception reception = RECEPTION_UNREADABLE;
    if (request->api_version == PRIVATE_API_VERSION) reception = receive_message(node, request->body, token, request->api_key, RAFT_NOBODY);
    if (!raft_outbox_is_open(node->outbox, token)) return REQUEST_DONE;
    if (reception == RECEPTION_TAKEN) return REQUEST_PARKED;
    raft_outbox_release(node->outbox, token);
    request_close(request, reception == RECEPTION_UNREADABLE ? "not a message of this version between controllers"
                                                             : "its node runs an earlier release");
    return REQUEST_DONE;
}

/* ---- life ------------------------------------------------------------------------------------------------------------ */

static void fill_defaults(struct raft_node_config *config)
{
    if (!config->heartbeat_ms) config->heartbeat_ms = HEARTBEAT_MS;
    if (!config->election_timeout_ms) config->election_timeout_ms = ELECTION_TIMEOUT_MS;
    if (!config->fetch_timeout_ms) config->fetch_timeout_ms = FETCH_TIMEOUT_MS;
    if (!config->snapshot_log_bytes) config->snapshot_log_bytes = SNAPSHOT_LOG_BYTES;
    config->directory = NULL; /* the store has its own copy */
}

static void make_raft_config(const struct raft_node *node, struct raft_config *config)
{
    *config = (struct raft_config){
        .self = {node->config.node_id, node->identity.directory_id},
        .is_broker_only = node->config.advertised.port == 0 && !raft_listed_address(&node->config, node->config.node_id),
        .seed_count = raft_count_seeds(node->config.seeds),
        .expected_cluster_id = node->config.expected_cluster_id,
        .proposed_cluster_id = node->identity.proposed_cluster_id,
        .heartbeat_us = node->config.heartbeat_ms * 1000,
        .election_timeout_us = node->config.election_timeout_ms * 1000,
        .fetch_timeout_us = node->config.fetch_timeout_ms * 1000,
        .message_bytes_max = MESSAGE_BYTES_MAX,
        .trailing_entries = TRAILING_ENTRIES,
    };
    for (uint32_t i = 0; i < node->config.voter_count; i++) { /* sorted */
        uint32_t at = config->listed_count++;
        for (; at > 0 && config->listed[at - 1] > node->config.voters[i].id; at--) config->listed[at] = config->listed[at - 1];
        config->listed[at] = node->config.voters[i].id;
    }
}

static bool is_alone(const struct raft_node_config *config) { return config->voter_count == 1 && config->voters[0].id == config->node_id; }

static enum err open_store(struct raft_node *node, const char *directory, struct raft_store_recovered *recovered)
{
    struct raft_store_callbacks callbacks = {
        .user = node,
        .durable = on_durable,
        .snapshot_taken = on_snapshot_taken,
        .snapshot_installed = on_snapshot_installed,
        .snapshot_refused = on_snapshot_refused,
        .full = on_disk_full,
        .failed = on_store_failed,
    };
    enum err err =
        raft_store_open(node->env, directory, node->config.node_id, node->config.proposed_cluster_id, &callbacks, &node->store, recovered);
    if (err != ERR_OK) return err;
    if (!is_alone(&node->config)) err = raft_store_settle(node->store);
    if (err != ERR_OK) raft_store_forget(recovered);
    return err;
}

static void log_start(const struct raft_node *node, const struct raft_store_recovered *recovered)
{
    char directory_id[UUID_TEXT_SIZE], cluster_id[UUID_TEXT_SIZE];
    uuid_text(recovered->identity.directory_id, directory_id);
    uuid_text(recovered->raft.hard_state.cluster_id, cluster_id);
    log_line(env_logger(node->env), LOG_INFO, "raft",
             "node %d, directory %s, cluster %s, term %" PRId64 ", snapshot up to %" PRId64 ", %" PRId64 " entries in the log",
             node->config.node_id, directory_id, uuid_is_zero(recovered->raft.hard_state.cluster_id) ? "none yet" : cluster_id,
             recovered->raft.hard_state.term, recovered->raft.snapshot.index, recovered->raft.count);
}

static struct raft_outbox *create_outbox(struct raft_node *node)
{
    struct raft_outbox_config config = {
        .env = node->env,
        .store = node->store,
        .peers = node->peers,
        .addresses = node->addresses,
        .fetch_timeout_us = node->config.fetch_timeout_ms * 1000,
        .failed = on_store_failed,
        .user = node,
    };
    return raft_outbox_create(&config);
}

static struct raft_node *allocate(struct env *env, const struct raft_node_config *config, const struct raft_node_callbacks *callbacks)
{
    struct raft_node *node = mem_alloc(sizeof *node);
    node->env = env;
    node->config = *config;
    node->callbacks = *callbacks;
    fill_defaults(&node->config);
    node->told_leader.id = RAFT_NOBODY;
    node->snapshot_delay_us = SNAPSHOT_RETRY_US.first;
    env_timer_init(&node->timer, on_raft_timer);
    env_timer_init(&node->meeting.timer, raft_meeting_on_timer);
    node->turn_end.run = on_raft_turn_end;
    return node;
}

/* Whether this node has a vote, but is no controller. A change of the config cannot give a vote back. */
static bool is_runaway_voter(const struct raft_node *node)
{
    struct raft_status status;
    raft_status(node->raft, &status);
    if (status.role == RAFT_UNBORN || status.role == RAFT_LEARNER || has_controller_listener(node)) return false;
    log_line(env_logger(node->env), LOG_ERROR, "raft",
             "node %d is one of the voters of its cluster: start it with the controller among its process.roles, and run `skiff quorum "
             "remove` before you take that role away",
             node->config.node_id);
    return true;
}

enum err raft_node_create(struct env *env, const struct raft_node_config *config, const struct raft_node_callbacks *callbacks,
                          struct raft_node **out)
{
    ASSERT((config->voter_count > 0 || config->seeds) && config->voter_count <= VOTERS_MAX);
    ASSERT(callbacks->committed && callbacks->take_snapshot && callbacks->load_snapshot && callbacks->failed);
    *out = NULL;
    struct raft_node *node = allocate(env, config, callbacks);
    struct raft_store_recovered recovered;
    enum err err = open_store(node, config->directory, &recovered);
    if (err == ERR_OK) {
        struct raft_config raft_config;
        struct raft_peers_handler handler = {node, on_raft_answered, on_send_failed, on_broken};
        node->identity = recovered.identity;
        make_raft_config(node, &raft_config);
        recovered.raft.witnessed = config->witnessed;
        node->raft = raft_create(&raft_config, &recovered.raft, env_now_us(env), env_random64(env));
        node->addresses = raft_addresses_create(&node->config, node->raft);
        node->peers = raft_peers_create(env, &node->config, node->addresses, &handler);
        node->contacts = raft_contacts_create(env, &node->config, node->addresses);
        node->outbox = create_outbox(node);
        log_start(node, &recovered);
        err = is_runaway_voter(node) ? ERR_INVALID : give_snapshot(node, recovered.snapshot_bytes);
        if (err != ERR_OK)
            raft_node_destroy(node);
        else
            *out = node;
    } else {
        if (node->store) raft_store_close(node->store);
        mem_free(node);
    }
    buf_unref(recovered.snapshot_bytes);
    mem_free(recovered.raft.entries);
    return err;
}

void raft_node_start(struct raft_node *node)
{
    ASSERT(!node->is_started);
    node->is_started = true;
    raft_contacts_leader(node->contacts, RAFT_NOBODY);
    if (node->config.meeting) env_timer_set(node->env, &node->meeting.timer, env_now_us(node->env));
    struct raft_event event = raft_node_event(node, RAFT_TICK);
    raft_node_process(node, &event);
}

void raft_node_destroy(struct raft_node *node)
{
    env_timer_clear(node->env, &node->timer);
    env_timer_clear(node->env, &node->meeting.timer);
    env_cancel_turn_end(node->env, &node->turn_end);
    raft_peers_destroy(node->peers);
    raft_contacts_destroy(node->contacts);
    raft_outbox_destroy(node->outbox);
    raft_store_close(node->store);
    raft_addresses_destroy(node->addresses);
    raft_destroy(node->raft);
    mem_free(node);
}

/* ---- the owner's side ------------------------------------------------------------------------------------------------ */

enum err raft_node_propose(struct raft_node *node, struct buf *bytes, int64_t *index, int64_t *term)
{
    if (node->has_failed || !node->is_started) return ERR_CLOSED;
    if (bytes->size > RAFT_ENTRY_BYTES_MAX) return ERR_LIMIT;
    if (!raft_is_leader(node->raft)) return ERR_CLOSED;
    int64_t before = raft_last_index(node->raft);
    if (before - raft_commit_index(node->raft) >= UNCOMMITTED_MAX) return ERR_LIMIT;
    struct raft_event event = raft_node_event(node, RAFT_PROPOSE);
    event.entry = bytes;
    raft_node_process(node, &event);
    if (raft_last_index(node->raft) == before) return ERR_CLOSED; /* handing over */
    node->has_proposed = true;
    *index = before + 1;
    *term = raft_term(node->raft);
    return ERR_OK;
}

void raft_node_confirm(struct raft_node *node)
{
    struct raft_event event = raft_node_event(node, RAFT_CONFIRM);
    raft_node_process(node, &event);
}

void raft_node_transfer(struct raft_node *node)
{
    struct raft_event event = raft_node_event(node, RAFT_TRANSFER);
    event.node_id = RAFT_NOBODY;
    raft_node_process(node, &event);
}

void raft_node_agree_to_upgrade(struct raft_node *node, bool agrees) { node->config.agrees_to_upgrade = agrees; }

void raft_node_on_silence(struct raft_node *node, int32_t node_id) { on_broken(node, node_id, env_now_us(node->env)); }

void raft_node_on_rollback(struct raft_node *node, int32_t broker_id, int64_t index, int32_t generation)
{
    struct raft_event event = raft_node_event(node, RAFT_ROLLED_BACK);
    event.rollback = &(struct raft_rollback){
        .fork_index = index, .highest_index = generation * RAFT_GENERATION_INDEXES, .witness_id = broker_id, .keeper.id = RAFT_NOBODY};
    raft_node_process(node, &event);
}

void raft_node_status(const struct raft_node *node, struct raft_status *status) { raft_status(node->raft, status); }

size_t raft_node_peers_status(const struct raft_node *node, struct raft_peer_status *peers, size_t capacity)
{
    return raft_peers_status(node->raft, peers, capacity);
}

void raft_node_quorum_view(const struct raft_node *node, struct raft_quorum_view *view) { raft_contacts_view(node->contacts, view); }

int64_t raft_node_confirmed_us(const struct raft_node *node) { return raft_confirmed_us(node->raft); }
int64_t raft_node_applied_index(const struct raft_node *node) { return node->applied_index; }
struct uuid raft_node_directory_id(const struct raft_node *node) { return node->identity.directory_id; }
const struct raft *raft_node_raft(const struct raft_node *node) { return node->raft; }
