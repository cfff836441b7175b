/* An admin changes flush.policy of topics in use. Transactions must notice nothing. For other records checker.h has Q-POLICY.
 *
 * The admin also commits the end of such a partition for a group, until a crash or an unclean election has shortened the log.
 *
 *   G-LOSS  in the end the group's offset is not beyond where that log went on, and is not lower without need */
#include "broker/coordinators/runtime/coordinator_shell.h"
#include "broker/server/broker_node.h"
#include "common/checked.h"
#include "controller/metadata/config_resource.h"
#include "controller/metadata/image_losses.h"
#include "tests/sim/features/admin_session.h"

#define GROUP_OF_LOSSES "at-the-end"

struct flush_policy {
    struct admin_session session;
    uint64_t changes, lowered;
    int64_t partition;              /* of the group; -1: there is none */
    int64_t watermark;              /* of its leader; the checker has none for a topic that allows unclean elections */
    int64_t least, most;            /* the group's offset may be */
    int64_t unanswered;             /* the highest commit that may still come */
    int64_t committing;             /* the one under way, or -1 */
    int32_t loss_epoch, seen_epoch; /* of the last loss that a leader has shown, and that the metadata has */
    bool is_shortened, has_fetched;
};
static struct flush_policy *flush_policy_of(const struct cluster *cluster) { return cluster_state(cluster, SIM_FEATURE_FLUSH_POLICY); }

/* Which commits came before a loss is told by the wall clock. The other features with groups have models that this one would upset. */
static bool can_judge_group(const struct cluster *cluster)
{
    bool has_right_clocks = !cluster->is_enabled[FAULT_CLOCK] && !cluster->is_enabled[FAULT_CALENDAR] && !cluster->is_enabled[FAULT_DRIFT];
    bool keeps_topics = !cluster->is_enabled[FAULT_RECREATE] && !cluster_has(cluster, WITH(UNDELETES));
    return has_right_clocks && keeps_topics && cluster_has(cluster, WITH(TRANSACTIONS)) &&
           !cluster_has(cluster, WITH(GROUP_ADMIN) | WITH(BACKUP));
}

static void draw_flush_policy(struct cluster *cluster, struct prng *prng)
{
    struct workload *workload = &cluster->workload;
    struct flush_policy *state = flush_policy_of(cluster);
    *state = (struct flush_policy){.partition = -1, .least = -1, .most = -1, .unanswered = -1, .committing = -1};
    state->session.pause_ms = prng_chance(prng, 1, 3) ? 40 : 400;
    for (struct workload_topic *topic = workload->topics; topic < workload->topics + workload->topic_count; topic++) {
        if (topic->is_unclean && can_judge_group(cluster) && state->partition < 0) state->partition = topic->first;
        if (!topic->is_expendable || topic->is_unclean) continue;
        topic->is_unclean = topic->loses_only_unflushed = true;
        topic->records_max = 2000;
        if (can_judge_group(cluster)) state->partition = topic->first;
    }
}

/* ---- requests ---- */

static void count_policy_change(struct admin_session *session, int16_t error, const void *)
{
    flush_policy_of(session->cluster)->changes += error == KAFKA_NONE;
}

static void change_flush_policy(struct admin_session *session)
{
    static const char *const policies[] = {"os", "os", "os", "os", "fsync", "fsync", "node", NULL};
    const struct workload *workload = &session->cluster->workload;
    const struct workload_topic *topic = &workload->topics[session_draw(session, workload->topic_count)];
    const char *policy = SESSION_PICK(session, policies);
    if (!topic->is_created || topic->is_deleted || !(topic->is_expendable || topic->is_transactional)) return;
    /* Transactions commit their numbers as offsets of their first topic. Those lie beyond its end, and would rightly be lowered. */
    if (topic->is_transactional && topic->first == 0) return;
    struct incremental_alter_configs_request_configs config = {SLICE_LITERAL("flush.policy"), policy ? CONFIG_SET : CONFIG_DELETE,
                                                               slice_str(policy)};
    struct incremental_alter_configs_request_resources altered = {CONFIG_RESOURCE_TOPIC, slice_str(topic->name), &config, 1};
    session_send(session, API_INCREMENTAL_ALTER_CONFIGS, 0, &(struct incremental_alter_configs_request){&altered, 1, false},
                 count_policy_change);
}

static void note_commit(struct admin_session *session, int16_t error, const void *)
{
    struct flush_policy *state = flush_policy_of(session->cluster);
    if (error != KAFKA_NONE || state->committing < 0) return;
    state->least = state->unanswered >= 0 ? min_i64(state->least, state->committing) : state->committing;
    state->most = state->committing;
    state->committing = -1;
}

/* Only the coordinator is asked, because any other refusal leaves the outcome open. */
static bool target_coordinator(struct admin_session *session)
{
    const struct image *image = cluster_newest_image(session->cluster);
    const struct image_topic *offsets = image ? image_topic_by_name(image, SLICE_LITERAL("__consumer_offsets")) : NULL;
    int32_t leader = offsets ? offsets->partitions[partition_of_key(offsets, SLICE_LITERAL(GROUP_OF_LOSSES))].leader : NO_LEADER;
    if (leader != NO_LEADER) session->node = &session->cluster->nodes[leader];
    session->is_direct &= leader == NO_LEADER;
    return leader != NO_LEADER;
}

static void commit_log_end(struct admin_session *session)
{
    struct flush_policy *state = flush_policy_of(session->cluster);
    const struct workload *workload = &session->cluster->workload;
    const struct workload_topic *own = workload_topic_of(workload, (uint32_t)state->partition);
    const int64_t end = own->loses_only_unflushed ? session->cluster->checker.partitions[state->partition].watermark : state->watermark;
    if (!target_coordinator(session)) return;
    struct offset_commit_request_partitions partition = {.committed_offset = end, .committed_leader_epoch = -1};
    struct offset_commit_request_topics topic = {
        .name = slice_str(own->name), .topic_id = own->id, .partitions = &partition, .partitions_count = 1};
    struct offset_commit_request request;
    codec_set_defaults(KMSG_OFFSET_COMMIT_REQUEST, &request);
    request.group_id = SLICE_LITERAL(GROUP_OF_LOSSES);
    request.retention_time_ms = -1;
    request.topics = &topic;
    request.topics_count = 1;
    state->committing = end;
    session_send(session, API_OFFSET_COMMIT, 2, &request, note_commit);
}

static void check_group_offset(struct admin_session *session, int16_t error, const void *message)
{
    struct flush_policy *state = flush_policy_of(session->cluster);
    const struct offset_fetch_response *response = message;
    if (error != KAFKA_NONE) return;
    const int64_t offset = response->groups[0].topics_count > 0 ? response->groups[0].topics[0].partitions[0].committed_offset : -1;
    const int64_t most = max_i64(state->most, state->unanswered);
    state->has_fetched = true;
    if (offset < state->least || offset > most)
        verdict_fail(&session->cluster->verdict, "G-LOSS", "partition %lld: the group has offset %lld, and not %lld to %lld",
                     (long long)state->partition, (long long)offset, (long long)state->least, (long long)most);
}

static void fetch_group_offset(struct admin_session *session)
{
    struct offset_fetch_request_groups group = {.group_id = SLICE_LITERAL(GROUP_OF_LOSSES), .member_epoch = -1, .topics_count = -1};
    struct offset_fetch_request request;
    codec_set_defaults(KMSG_OFFSET_FETCH_REQUEST, &request);
    request.groups = &group;
    request.groups_count = 1;
    if (target_coordinator(session)) session_send(session, API_OFFSET_FETCH, 8, &request, check_group_offset);
}

static void take_policy_step(struct admin_session *session)
{
    struct flush_policy *state = flush_policy_of(session->cluster);
    const struct cluster *cluster = session->cluster;
    state->unanswered = max_i64(state->unanswered, state->committing);
    if (state->committing >= 0) state->least = min_i64(state->least, state->committing);
    state->committing = -1;
    if (cluster->phase == PHASE_END) {
        if (state->is_shortened && !state->has_fetched) fetch_group_offset(session);
    } else if (state->partition >= 0 && !state->is_shortened && session_one_in(session, 2)) {
        commit_log_end(session);
    } else {
        change_flush_policy(session);
    }
}

static void begin_policy_admin(struct cluster *cluster, struct client *client)
{
    struct flush_policy *state = flush_policy_of(cluster);
    if (client->index > 0) return;
    state->session =
        (struct admin_session){"flusher", NULL, take_policy_step, .pause_ms = state->session.pause_ms, .outlasts_faults = true};
    session_begin(&state->session, cluster, client);
}

/* ---- losses ---- */

/* Where the log went on is asked of the new leader itself, at its first look. */
static void look_for_loss(struct cluster *cluster, const struct checker_view *view, const struct image *newest)
{
    struct flush_policy *state = flush_policy_of(cluster);
    struct replica_info info;
    if (state->partition < 0 || !newest) return;
    const struct uuid id = workload_topic_of(&cluster->workload, (uint32_t)state->partition)->id;
    const struct image_partition *now = image_partition_get(newest, id, 0);
    for (uint32_t i = 0; now && i < view->shard_count; i++)
        if (replica_manager_info(view->replicas[i], id, 0, &info) && info.role == PARTITION_LEADER &&
            info.leader_epoch == now->leader_epoch)
            state->watermark = info.high_watermark;
    for (uint32_t i = 0; now && now->unclean_epoch > state->loss_epoch && i < view->shard_count; i++) {
        if (!replica_manager_info(view->replicas[i], id, 0, &info) || info.role != PARTITION_LEADER ||
            info.leader_epoch < now->unclean_epoch)
            continue;
        state->loss_epoch = now->unclean_epoch;
        state->is_shortened |= info.log_end < state->most;
        state->lowered += info.log_end < state->most;
        state->most = min_i64(state->most, info.log_end);
    }
    const struct log_losses *losses = image_losses_get(image_topic_by_id(newest, id), 0);
    if (!losses || losses->items[losses->count - 1].leader_epoch <= state->seen_epoch) return;
    state->seen_epoch = losses->items[losses->count - 1].leader_epoch;
    state->watermark = min_i64(state->watermark, losses->items[losses->count - 1].end_offset);
    state->least = min_i64(state->least, losses->items[losses->count - 1].end_offset);
    state->unanswered = max_i64(state->unanswered, state->committing);
    state->committing = -1;
}

static bool has_checked_group(struct cluster *cluster)
{
    return !flush_policy_of(cluster)->is_shortened || flush_policy_of(cluster)->has_fetched;
}

static void report_flush_policy(struct cluster *cluster, struct seed_run *run)
{
    seed_count_work(run, "changes of a flush policy", flush_policy_of(cluster)->changes, 10);
    seed_count(run, "elections that could lose unflushed records", cluster->checker.lost_caches, 100);
    seed_count(run, "elections after crashes that had to keep all", cluster->checker.kept_caches, 300);
    seed_count(run, "offsets beyond a shortened log", flush_policy_of(cluster)->lowered, 300);
}

const struct sim_feature with_flush_policy = {
    "flush-policy",
    20,
    .excluded = WITH(LIVENESS) | WITH(OLD_LOGS),
    .state_size = sizeof(struct flush_policy),
    .draw = draw_flush_policy,
    .begin_client = begin_policy_admin,
    .look = look_for_loss,
    .is_settled = has_checked_group,
    .report = report_flush_policy,
};
