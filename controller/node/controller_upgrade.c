/* A cluster that an earlier release has left below SKIFF_LEVEL_MIN raises itself to that level before it serves (M-UPGRADE).
 *
 * A node is *pending* while its metadata is below that level. The rules are:
 *
 *  1. A pending node exchanges no Raft message with a node of an earlier release, and its broker does not open its logs. So it changes
 *     nothing in a cluster that still runs, and the earlier release can start on its data again.
 *
 *  2. Its metadata may only be outdated, because the cluster was raised while this node was down. So it asks such a peer for the cluster's
 *     level, and follows it if that is high enough.
 *
 *  3. A leader below the level does not become the active controller. No broker can register, so nothing is served.
 *
 *  4. Each node that has caught up checks the step against its own config, and agrees to it in the card of its Raft messages.
 *
 *  5. The leader writes the step when all voters and all registered brokers agree, except those in upgrade.lost.nodes. */
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "controller/control/upgrade_control.h"
#include "controller/node/controller_internal.h"
#include "controller/raft/raft_membership.h"
#include "proto/api.h"
#include "proto/net/channel.h"
#include "proto/pb.h"

#include <stdio.h>

#define CHECK_US           20000
#define PEER_FRESH_US      5000000 /* longer than a learner's long poll */
#define QUESTION_US        1000000
#define QUESTION_FRAME_MAX 65536
#define QUESTION_VERSION   3        /* the first of ApiVersions that has features */
#define FIRST_LINE_US      3000000  /* nodes that are started together need less */
#define LINE_AGAIN_US      60000000 /* a line that has not changed */
#define NAMED_MAX          20
#define MANUAL             " (docs/operate/upgrade.md#from-a-lower-level)"

enum peer_state { PEER_SILENT, PEER_OLD, PEER_UNDECIDED, PEER_AGREES };

struct upgrade_peer {
    int32_t id;
    enum peer_state state;
    int64_t heard_us;
};

struct upgrade {
    struct controller_node *node;
    struct upgrade_calls calls;
    uint32_t from;            /* the level of a pending node; 0: the node is not pending */
    bool is_raised_elsewhere; /* rule 2 */
    struct map peers;         /* node id -> struct upgrade_peer; only while pending */
    int64_t proposed_term;
    struct env_timer timer;
    struct channel *channel; /* of the question of rule 2, or NULL */
    struct typed_call question;
    int64_t question_us; /* no question before this time */
    int64_t began_us, line_us;
    uint64_t line_hash;
};

/* ---- peers ---- */

static void end_level_question(struct upgrade *upgrade)
{
    if (upgrade->channel) channel_close(upgrade->channel);
    upgrade->channel = NULL;
}

static void on_level_answer(struct typed_call *call, enum err err, const void *message, int64_t)
{
    struct upgrade *upgrade = CONTAINER_OF(call, struct upgrade, question);
    const struct api_versions_response *response = message;
    for (int32_t i = 0; response && i < response->finalized_features_count; i++)
        if (slice_equal_str(response->finalized_features[i].name, FEATURE_SKIFF))
            upgrade->is_raised_elsewhere |= response->finalized_features[i].max_version_level >= SKIFF_LEVEL_MIN;
    if (err == ERR_OK || err == ERR_TIMEOUT) end_level_question(upgrade);
}

/* Rule 2. Only a controller whose release has the level can be in a cluster that has it. */
static void request_cluster_level(struct upgrade *upgrade, int32_t node_id, const struct raft_card *card)
{
    struct controller_node *node = upgrade->node;
    int64_t now_us = env_now_us(node->env);
    if (card->level < SKIFF_LEVEL_MIN || card->address.port == 0 || now_us < upgrade->question_us) return;
    const struct raft_node_voter *known = raft_node_address(node->raft, node_id), *address = known ? known : &card->address;
    struct api_versions_request request = {SLICE_LITERAL("skiff"), SLICE_LITERAL("upgrade"), .node_id = -1};
    end_level_question(upgrade);
    upgrade->question_us = now_us + QUESTION_US;
    upgrade->question = (struct typed_call){API_API_VERSIONS, QUESTION_VERSION, .done = on_level_answer};
    upgrade->channel = channel_open(node->env, node->config.raft.dialer, address->host, address->port, "controller", QUESTION_US,
                                    QUESTION_FRAME_MAX, &(struct channel_handler){.on_closed = channel_clear_pointer, &upgrade->channel});
    if (channel_request(upgrade->channel, &upgrade->question, &request, QUESTION_US) != ERR_OK) end_level_question(upgrade);
}

bool upgrade_admits(void *user, int32_t node_id, const struct raft_card *card)
{
    struct upgrade *upgrade = ((struct controller_node *)user)->upgrade;
    if (!upgrade->from) return true;
    struct upgrade_peer *peer = map_get(&upgrade->peers, MAP_KEY(&node_id));
    if (!peer && map_count(&upgrade->peers) < 2 * BROKERS_MAX) {
        peer = mem_alloc(sizeof *peer);
        peer->id = node_id;
        map_put(&upgrade->peers, MAP_KEY(&peer->id), peer);
    }
    bool is_old = card->level_min < SKIFF_LEVEL_MIN;
    if (peer) {
        peer->state = is_old ? PEER_OLD : card->agrees_to_upgrade ? PEER_AGREES : PEER_UNDECIDED;
        peer->heard_us = env_now_us(upgrade->node->env);
    }
    if (!is_old || upgrade->is_raised_elsewhere) return true;
    request_cluster_level(upgrade, node_id, card);
    return false;
}

static enum peer_state state_of_peer(const struct upgrade *upgrade, int32_t node_id)
{
    const struct upgrade_peer *peer = map_get(&upgrade->peers, MAP_KEY(&node_id));
    return peer && env_now_us(upgrade->node->env) - peer->heard_us < PEER_FRESH_US ? peer->state : PEER_SILENT;
}

/* ---- the checks: each returns what stands in the way and what to do, or NULL ---- */

static const char *check_running_release(const struct upgrade *upgrade, struct arena *arena)
{
    MAP_FOR_EACH (&upgrade->peers, const struct upgrade_peer, peer)
        if (state_of_peer(upgrade, peer->id) == PEER_OLD && !upgrade->is_raised_elsewhere)
            return ARENA_TEXT(arena,
                              "node %d runs an earlier release. Stop all nodes, and start them all on this release. To upgrade without "
                              "downtime instead, start the earlier release here again, upgrade all nodes to 0.3.0, and run "
                              "`skiff cluster upgrade` first",
                              peer->id);
    return NULL;
}

/* Rule 4. */
static const char *check_own_node(const struct upgrade *upgrade, struct arena *arena)
{
    const struct controller_node *node = upgrade->node;
    const struct config *file = node->config.settings.file;
    const struct image_topic *topic = file ? upgrade_find_newly_compacted(&node->image, file) : NULL;
    if (topic)
        return ARENA_TEXT(arena,
                          "topic %s has cleanup.policy=compact, and compaction would begin to delete the older records of each key. Start "
                          "all brokers with log.cleaner.enable=false. After the upgrade, change the policy of the topics that must keep "
                          "all records, and remove that setting",
                          topic->name);
    const char *login = node_security_failed_login(node->security, arena);
    return login ? ARENA_TEXT(arena, "controllers would then demand TLS and SASL, but %s", login) : NULL;
}

struct node_names {
    uint32_t count;
    const char *text;
};
struct missing_nodes {
    struct node_names silent, undecided;
};

static void check_peer(const struct upgrade *upgrade, int32_t id, struct missing_nodes *missing, struct arena *arena)
{
    const struct controller_node_config *config = &upgrade->node->config;
    struct slice lost = config->settings.file ? config->settings.file->values[CONFIG_UPGRADE_LOST_NODES].text : SLICE_NULL;
    enum peer_state state = state_of_peer(upgrade, id);
    if (id == config->raft.node_id || state == PEER_AGREES) return;
    if (state == PEER_SILENT && (upgrade_is_node_lost(lost, id) || MUTANT("upgrade_without_all_nodes"))) return;
    struct node_names *names = state == PEER_SILENT ? &missing->silent : &missing->undecided;
    if (++names->count <= NAMED_MAX) names->text = ARENA_TEXT(arena, "%s%s%d", names->text, *names->text ? ", " : "", id);
}

/* Rule 5. */
static const char *check_other_nodes(const struct upgrade *upgrade, struct arena *arena)
{
    const struct image *image = &upgrade->node->image;
    const struct raft_voters *voters = &raft_membership_now(raft_node_raft(upgrade->node->raft))->current;
    const struct image_broker *broker = NULL;
    struct missing_nodes missing = {{.text = ""}, {.text = ""}};
    for (uint32_t i = 0; i < voters->count; i++)
        if (!image_broker_get(image, voters->voters[i].id)) check_peer(upgrade, voters->voters[i].id, &missing, arena);
    for (uint32_t at = 0; (broker = image_next_broker(image, &at));) check_peer(upgrade, broker->id, &missing, arena);
    if (missing.silent.count > 0)
        return ARENA_TEXT(arena,
                          "node(s) %s have not started on this release. Start them. If they will never return, name them in "
                          "upgrade.lost.nodes on the controllers, and restart those",
                          missing.silent.text);
    if (missing.undecided.count > 0)
        return ARENA_TEXT(arena, "node(s) %s have not agreed to that. Their logs say why, and what to do", missing.undecided.text);
    return NULL;
}

/* ---- the step ---- */

static void propose_upgrade(struct upgrade *upgrade)
{
    struct controller_node *node = upgrade->node;
    struct records records;
    uint32_t count = 0;
    int64_t index = 0, term = 0;
    enum err err = ERR_OK;
    records_init(&records);
    upgrade_write(&node->image, &records);
    struct buf **batches = records_take(&records, &count);
    for (uint32_t i = 0; i < count; i++) {
        if (err == ERR_OK) err = raft_node_propose(node->raft, batches[i], &index, &term);
        buf_unref(batches[i]);
    }
    if (err == ERR_OK) upgrade->proposed_term = term;
    mem_free((void *)batches);
    records_deinit(&records);
}

/* Entries that are not applied yet may be those of an earlier attempt, whose records must not be written twice. */
static bool may_propose_upgrade(const struct upgrade *upgrade)
{
    const struct controller_node *node = upgrade->node;
    return upgrade->proposed_term != node->raft_leader.term && node->image.index == raft_last_index(raft_node_raft(node->raft));
}

static void log_obstacle(struct upgrade *upgrade, enum log_level level, const char *obstacle, int64_t now_us)
{
    uint64_t hash = map_hash(0, slice_str(obstacle));
    int64_t pause_us = hash == upgrade->line_hash ? LINE_AGAIN_US : FIRST_LINE_US;
    bool is_due = upgrade->line_hash ? now_us - upgrade->line_us >= pause_us : now_us - upgrade->began_us >= FIRST_LINE_US;
    if (!is_due) return;
    upgrade->line_hash = hash;
    upgrade->line_us = now_us;
    log_line(env_logger(upgrade->node->env), level, "controller",
             "this node does not serve, because skiff.version must first rise from %u to %d. Nothing has been changed: %s" MANUAL,
             upgrade->from, SKIFF_LEVEL_MIN, obstacle);
}

static void advance_upgrade(struct upgrade *upgrade, struct arena *arena, int64_t now_us)
{
    struct controller_node *node = upgrade->node;
    bool has_caught_up = node->authorizer->is_loaded;
    const char *refusal = check_running_release(upgrade, arena);
    if (!refusal && has_caught_up) refusal = check_own_node(upgrade, arena);
    raft_node_agree_to_upgrade(node->raft, has_caught_up && !refusal);
    const char *wait = "start all nodes on this release. If they run, see the log of the controller that leads the quorum";
    if (node->raft_leader.is_self) wait = check_other_nodes(upgrade, arena);
    if (refusal)
        log_obstacle(upgrade, LOG_ERROR, refusal, now_us);
    else if (wait)
        log_obstacle(upgrade, LOG_WARN, wait, now_us);
    else if (has_caught_up && may_propose_upgrade(upgrade))
        propose_upgrade(upgrade);
}

static void forget_upgrade_peers(struct upgrade *upgrade)
{
    end_level_question(upgrade);
    MAP_FOR_EACH (&upgrade->peers, struct upgrade_peer, peer) mem_free(peer);
    map_deinit(&upgrade->peers);
}

static void warn_of_lagging_replicas(const struct controller_node *node)
{
    const struct image_topic *topic = NULL;
    int64_t count = 0;
    for (uint32_t at = 0; (topic = image_next_topic(&node->image, &at));)
        for (const struct image_partition *each = topic->partitions; each < topic->partitions + topic->partition_count; each++)
            count += each->isr_count + each->elr_count < each->replica_count;
    if (count > 0)
        log_line(env_logger(node->env), LOG_WARN, "controller",
                 "%lld partition(s) had a replica that was not in sync. It may now set aside records that were never acknowledged" MANUAL,
                 (long long)count);
}

static void finish_upgrade(struct upgrade *upgrade, int64_t now_us)
{
    struct controller_node *node = upgrade->node;
    env_mark(node->env, "a cluster was raised from a lower level");
    log_line(env_logger(node->env), LOG_INFO, "controller",
             "skiff.version has risen from %u to %d: earlier releases that lack this level "
             "can no longer run this cluster",
             upgrade->from, SKIFF_LEVEL_MIN);
    if (node->raft_leader.is_self && upgrade->proposed_term == node->raft_leader.term && node->authorizer->audit.sink.write) {
        char text[64];
        (void)snprintf(text, sizeof text, "raised skiff.version from %u to %d", upgrade->from, SKIFF_LEVEL_MIN);
        audit_own_change(&node->authorizer->audit, node->config.raft.node_id, "upgrade", slice_str(text));
    }
    if (node->raft_leader.is_self) warn_of_lagging_replicas(node);
    upgrade->from = 0;
    forget_upgrade_peers(upgrade);
    raft_node_agree_to_upgrade(node->raft, false);
    if (node->raft_leader.is_self) upgrade->calls.follow_leader(node, now_us);
    if (node->config.on_upgraded) node->config.on_upgraded(node->config.user);
}

static void on_upgrade_timer(struct env_timer *timer, int64_t now_us)
{
    struct upgrade *upgrade = CONTAINER_OF(timer, struct upgrade, timer);
    struct controller_node *node = upgrade->node;
    if (node->has_failed) return;
    upgrade->calls.check_caught_up(node);
    if (node->authorizer->is_loaded && node->image.cluster_id[0] && !upgrade_is_needed(&node->image)) {
        finish_upgrade(upgrade, now_us);
        return;
    }
    env_timer_set(node->env, timer, now_us + CHECK_US);
    LOCAL_ARENA(arena, SIZE_MAX);
    advance_upgrade(upgrade, &arena, now_us);
}

static void become_pending(struct upgrade *upgrade, uint32_t level)
{
    struct env *env = upgrade->node->env;
    upgrade->from = level;
    upgrade->began_us = env_now_us(env);
    map_init(&upgrade->peers, image_seed(&upgrade->node->image));
    env_timer_set(env, &upgrade->timer, upgrade->began_us);
}

/* ---- the level on this node's disk ---- */

static bool mentions_level(struct slice batch)
{
    const struct slice name = SLICE_LITERAL(FEATURE_SKIFF);
    for (size_t at = 0; at + name.n <= batch.n; at++)
        if (batch.p[at] == name.p[0] && memcmp(batch.p + at, name.p, name.n) == 0) return true;
    return false;
}

/* 0: the batch does not set it. A batch that cannot be read is reported when it is committed. */
static uint32_t level_in_batch(struct slice bytes)
{
    uint32_t level = 0;
    if (!mentions_level(bytes)) return 0;
    LOCAL_ARENA(arena, SIZE_MAX);
    const Skiff__MetadataBatch *batch = pb_unpack(&skiff__metadata_batch__descriptor, bytes, &arena);
    for (size_t i = 0; batch && i < batch->n_records; i++) {
        const Skiff__MetadataRecord *record = batch->records[i];
        if (record->body_case == SKIFF__METADATA_RECORD__BODY_FEATURE && strcmp(record->feature->name, FEATURE_SKIFF) == 0)
            level = record->feature->level;
    }
    return level;
}

/* Nothing but the snapshot is applied before an election, so the log is searched. 0: the node has no metadata. */
static uint32_t find_stored_level(const struct controller_node *node)
{
    const struct raft *raft = raft_node_raft(node->raft);
    for (int64_t index = raft_last_index(raft); index > node->image.index; index--) {
        const struct raft_entry *entry = raft_entry_at(raft, index);
        uint32_t level = entry->type == RAFT_ENTRY_DATA ? level_in_batch(buf_slice(entry->bytes)) : 0;
        if (level > 0) return level;
    }
    return image_feature_level(&node->image, FEATURE_SKIFF);
}

/* ---- the controller's side ---- */

void upgrade_create(struct controller_node *node, struct upgrade_calls calls)
{
    node->upgrade = mem_alloc(sizeof *node->upgrade);
    node->upgrade->node = node;
    node->upgrade->calls = calls;
    env_timer_init(&node->upgrade->timer, on_upgrade_timer);
}

void upgrade_destroy(struct controller_node *node)
{
    env_timer_clear(node->env, &node->upgrade->timer);
    if (node->upgrade->from) forget_upgrade_peers(node->upgrade);
    mem_free(node->upgrade);
}

void upgrade_begin(struct controller_node *node)
{
    uint32_t level = find_stored_level(node);
    if (level > 0 && level < SKIFF_LEVEL_MIN) become_pending(node->upgrade, level);
}

/* For a node that had no metadata, or whose log had a step that was never committed. */
void upgrade_on_applied(struct controller_node *node)
{
    if (!node->upgrade->from && node->authorizer->is_loaded && upgrade_is_needed(&node->image))
        become_pending(node->upgrade, (uint32_t)max_i64(image_feature_level(&node->image, FEATURE_SKIFF), 1));
}

bool controller_node_awaits_upgrade(const struct controller_node *node) { return node->upgrade->from > 0; }
