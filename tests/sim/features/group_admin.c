/* See group_admin.h. */
#include "tests/sim/features/group_admin.h"

#include "tests/sim/cluster/faults_internal.h"
#include "tests/sim/features/streams.h"
#include "tests/sim/workloads/counted_offsets.h"

#define PAUSE_US        (40L * SIM_MS)
#define RETENTION_MS    600
#define SURELY_KEPT_US  (300L * SIM_MS)   /* of the retention: the wall clocks of two nodes differ */
#define SURE_SESSION_US (2L * SIM_SECOND) /* less than any session timeout here */
#define TOPIC_IDS_FROM  10                /* OffsetCommit, OffsetFetch */

static const char *const topic_names[ADMIN_TOPICS] = {"lasting", "recreated"};

static struct group_admin *admin_in(const struct cluster *cluster) { return cluster_state(cluster, SIM_FEATURE_GROUP_ADMIN); }

/* Drift adds up, and ages are exact only to CLOCK_TRUST_STEP_MS (clock_trust.h), which is more than the retention here. */
static bool may_clocks_differ(const struct cluster *cluster)
{
    return cluster->is_enabled[FAULT_CLOCK] || cluster->is_enabled[FAULT_CALENDAR] || cluster->is_enabled[FAULT_DRIFT];
}

static struct slice metadata_of(const struct group_admin *admin, int64_t offset, char text[static COUNTER_TEXT_SIZE])
{
    struct slice metadata = counter_metadata(&admin->cluster->workload, offset, text, SLICE_LITERAL(""));
    if (offset <= 0) return SLICE_LITERAL("");
    return offset % 2 ? slice_str(text) : metadata;
}

/* ---- requests ---- */

/* A failed write to the share group stays open for ever, which weakens the model. So those go only to the coordinator. */
static void send_for_group(struct group_admin *admin, int16_t api_key, uint32_t version, const void *request)
{
    const bool may_stray = !admin->group->is_share || api_key == API_DESCRIBE_SHARE_GROUP_OFFSETS;
    const bool is_astray = may_stray && admin->cluster->phase == PHASE_FAULTS && poller_draw(&admin->poller, 4) == 0;
    poller_send(&admin->poller, is_astray ? NULL : &admin->group->key, api_key, (int16_t)version, request);
}

static void send_share_alter(struct group_admin *admin)
{
    struct alter_share_group_offsets_request_partitions partition = {0, admin->write.value};
    struct alter_share_group_offsets_request_topics topic = {slice_str(topic_names[admin->topic]), &partition, 1};
    send_for_group(admin, API_ALTER_SHARE_GROUP_OFFSETS, 0,
                   &(struct alter_share_group_offsets_request){slice_str(admin->group->key.name), &topic, 1});
}

/* Only versions up to 4 have a retention. A commit that names its topic may come late, and hit the next one of that name. */
static void send_commit(struct group_admin *admin)
{
    char text[COUNTER_TEXT_SIZE];
    const uint32_t version = admin->topic == TOPIC_RECREATED ? TOPIC_IDS_FROM : 2 + poller_draw(&admin->poller, 9);
    struct offset_commit_request_partitions partition = {.partition_index = 0,
                                                         .committed_offset = admin->write.value,
                                                         .committed_leader_epoch = -1,
                                                         .committed_metadata = metadata_of(admin, admin->write.value, text)};
    struct offset_commit_request_topics topic = {slice_str(topic_names[admin->topic]), admin->topic_ids[admin->topic], &partition, 1};
    struct offset_commit_request request = {
        slice_str(admin->group->key.name), -1, SLICE_LITERAL(""), SLICE_NULL, -1, &topic, .topics_count = 1};
    if (version <= 4 && admin->cluster->phase == PHASE_FAULTS) {
        request.retention_time_ms = RETENTION_MS;
        admin->write.expires_us = poller_now_us(&admin->poller) + (may_clocks_differ(admin->cluster) ? 0 : SURELY_KEPT_US);
    }
    send_for_group(admin, API_OFFSET_COMMIT, version, &request);
}

static void send_offset(struct group_admin *admin)
{
    admin->group->is_deleted = false;
    admin->write.value = ++admin->last_value;
    (admin->group->is_share ? send_share_alter : send_commit)(admin);
}

static void send_offset_deletion(struct group_admin *admin)
{
    const struct slice group_id = slice_str(admin->group->key.name);
    struct offset_delete_request_partitions partition = {0};
    struct offset_delete_request_topics topic = {slice_str(topic_names[admin->topic]), &partition, 1};
    struct delete_share_group_offsets_request_topics shared = {topic.name};
    if (admin->group->is_share)
        send_for_group(admin, API_DELETE_SHARE_GROUP_OFFSETS, 0, &(struct delete_share_group_offsets_request){group_id, &shared, 1});
    else
        send_for_group(admin, API_OFFSET_DELETE, 0, &(struct offset_delete_request){group_id, &topic, 1});
}

static void send_group_deletion(struct group_admin *admin)
{
    struct slice group_id = slice_str(admin->group->key.name);
    send_for_group(admin, API_DELETE_GROUPS, poller_draw(&admin->poller, 3), &(struct delete_groups_request){&group_id, 1});
}

static void send_read(struct group_admin *admin)
{
    struct offset_fetch_request_groups group = {slice_str(admin->group->key.name), SLICE_NULL, -1, NULL, -1};
    struct describe_share_group_offsets_request_groups shared = {group.group_id, NULL, -1};
    const struct offset_fetch_request request = {
        .group_id = SLICE_LITERAL(""), .groups = &group, .groups_count = 1, .require_stable = poller_draw(&admin->poller, 2)};
    if (admin->group->is_share)
        send_for_group(admin, API_DESCRIBE_SHARE_GROUP_OFFSETS, 1, &(struct describe_share_group_offsets_request){&shared, 1});
    else
        send_for_group(admin, API_OFFSET_FETCH, TOPIC_IDS_FROM, &request);
}

/* The member subscribes to the lasting topic. It never syncs, or from version 4 on never uses its id, so it times out. */
static void send_classic_join(struct group_admin *admin)
{
    struct join_group_request_protocols protocol = {SLICE_LITERAL("range"), SLICE_LITERAL("\0\0\0\0\0\1\0\7lasting\0\0\0\0")};
    const struct join_group_request request = {.group_id = slice_str(admin->group->key.name),
                                               .session_timeout_ms = 1000,
                                               .rebalance_timeout_ms = 300,
                                               .member_id = SLICE_LITERAL(""),
                                               .protocol_type = SLICE_LITERAL("consumer"),
                                               .protocols = &protocol,
                                               .protocols_count = 1};
    send_for_group(admin, API_JOIN_GROUP, 3 + poller_draw(&admin->poller, 2), &request);
}

/* `epoch` 0 joins, with the lasting topic, and -1 leaves. */
static void send_heartbeat(struct group_admin *admin, int32_t epoch)
{
    struct admin_group *group = admin->group;
    struct streams_join join;
    streams_join_init(&join, group->key.name, "admin");
    join.sources[0] = slice_str(topic_names[TOPIC_LASTING]);
    join.topology.subtopologies_count = 1;
    join.parts[0].repartition_sink_topics_count = 0;
    join.request.member_epoch = epoch;
    if (epoch != 0) join.request.topology = NULL;
    const struct consumer_group_heartbeat_request request = {.group_id = join.request.group_id,
                                                             .member_id = join.request.member_id,
                                                             .member_epoch = epoch,
                                                             .rebalance_timeout_ms = MEMBER_REBALANCE_MS,
                                                             .subscribed_topic_names = join.sources,
                                                             .subscribed_topic_names_count = 1};
    group->member_until_us = 0;
    send_for_group(admin, group->member_api, 0, group->member_api == API_STREAMS_GROUP_HEARTBEAT ? (const void *)&join.request : &request);
}

static void send_join(struct group_admin *admin)
{
    static const int16_t apis[] = {0, API_CONSUMER_GROUP_HEARTBEAT, API_STREAMS_GROUP_HEARTBEAT};
    admin->group->is_deleted = false;
    admin->group->member_api = apis[poller_draw(&admin->poller, 3)];
    if (admin->group->member_api)
        send_heartbeat(admin, 0);
    else
        send_classic_join(admin);
}

/* Returns whether the topic is as it should be. If not, it may have sent a request. */
static bool tend_topic(struct group_admin *admin, enum admin_topic t)
{
    const struct image *image = cluster_newest_image(admin->cluster);
    if (!uuid_is_zero(admin->topic_ids[t]) && !(t == TOPIC_RECREATED && admin->is_recreating)) return true;
    if (!image || image->index < admin->cluster->learned_index) return false;
    const struct image_topic *topic = image_topic_by_name(image, slice_str(topic_names[t]));
    struct delete_topics_request_topics old = {SLICE_NULL, admin->topic_ids[t]};
    if (!topic) {
        poller_create_topic(&admin->poller, topic_names[t], 1, poller_draw(&admin->poller, 2) ? "0" : "1000");
    } else if (uuid_equal(topic->id, old.topic_id)) {
        poller_send(&admin->poller, NULL, API_DELETE_TOPICS, 6,
                    &(struct delete_topics_request){.topics = &old, .topics_count = 1, .timeout_ms = 2000});
    } else {
        admin->topic_ids[t] = topic->id;
        admin->recreations += admin->is_recreating;
        admin->is_recreating = false;
        for (uint32_t g = 0; g < OWN_GROUPS; g++) offset_model_reset(&admin->groups[g].offsets[t]);
    }
    return false;
}

static void send_change(struct group_admin *admin)
{
    const struct admin_group *group = admin->group;
    const uint32_t what = poller_draw(&admin->poller, 10);
    admin->topic = group->is_share || admin->is_recreating ? TOPIC_LASTING : (enum admin_topic)poller_draw(&admin->poller, ADMIN_TOPICS);
    admin->write = (struct offset_write){.value = OFFSET_MODEL_NONE};
    if (offset_model_is_full(&group->offsets[TOPIC_LASTING]) || offset_model_is_full(&group->offsets[TOPIC_RECREATED]))
        send_read(admin);
    else if (what < 2)
        send_offset_deletion(admin);
    else if (what < 4)
        send_group_deletion(admin);
    else if (group->member_api)
        send_heartbeat(admin, -1);
    else if (what == 4 && !group->is_share)
        send_join(admin);
    else
        send_offset(admin);
}

static bool is_in_use(const struct group_admin *admin, const struct admin_group *group)
{
    return group >= admin->groups + OWN_GROUPS || group->offsets[TOPIC_LASTING].current.value >= 0;
}

/* An offset that was stamped in the future does not expire before that time. */
static bool needs_final_read(const struct group_admin *admin, const struct admin_group *group)
{
    const bool must_expire = group->offsets[TOPIC_LASTING].current.expires_us > 0 && !may_clocks_differ(admin->cluster);
    return group < admin->groups + OWN_GROUPS && (!group->is_read || must_expire);
}

static bool is_checked(const struct group_admin *admin, const struct admin_group *group)
{
    return !needs_final_read(admin, group) && (!is_in_use(admin, group) || (group->is_listed && group->is_described));
}

static struct admin_group *draw_group(struct group_admin *admin)
{
    for (uint32_t g = 0; admin->cluster->phase == PHASE_END && g < admin->group_count; g++)
        if (!is_checked(admin, &admin->groups[g])) return &admin->groups[g];
    return &admin->groups[poller_draw(&admin->poller, poller_draw(&admin->poller, 3) ? OWN_GROUPS : admin->group_count)];
}

static void step_admin(struct poller *poller)
{
    struct group_admin *admin = CONTAINER_OF(poller, struct group_admin, poller);
    struct cluster *cluster = admin->cluster;
    if (cluster->phase == PHASE_FAULTS && !admin->is_recreating && poller_draw(poller, 150) == 0 &&
        seed_allows(cluster->run, "delete-topic", NULL)) {
        faults_tell(cluster, "delete-topic", NULL);
        admin->is_recreating = true;
    }
    /* The topic cannot be created while a broker is missing, so other requests go on meanwhile. */
    if ((!admin->is_recreating || poller_draw(poller, 4) == 0) && !(tend_topic(admin, TOPIC_LASTING) && tend_topic(admin, TOPIC_RECREATED)))
        return;
    admin->group = draw_group(admin);
    if (!poller_find(poller, &admin->group->key)) return;
    const uint32_t what = poller_draw(poller, admin->group >= admin->groups + OWN_GROUPS ? 2 : cluster->phase == PHASE_END ? 3 : 12);
    (what == 0 ? group_admin_list : what == 1 ? group_admin_describe : what < 6 ? send_read : send_change)(admin);
}

/* ---- responses ---- */

static void check_offset(struct group_admin *admin, enum admin_topic t, int64_t value)
{
    struct offset_model *model = &admin->group->offsets[t];
    if (t == TOPIC_RECREATED && admin->is_recreating) return;
    admin->reads++;
    admin->expiries += value == OFFSET_MODEL_NONE && model->current.expires_us > 0;
    if (offset_model_read(model, value, poller_now_us(&admin->poller))) return;
    verdict_fail(&admin->cluster->verdict,
                 model->current.value < 0                 ? "G-DELETE"
                 : value < 0 && model->current.expires_us ? "G-EXP"
                                                          : "G-OFFMON",
                 "%s shows the offset %lld for group %s and topic %s; it was %lld", api_name(admin->poller.call.call.api_key),
                 (long long)value, admin->group->key.name, topic_names[t], (long long)model->current.value);
}

static void on_missing_group(struct group_admin *admin)
{
    for (enum admin_topic t = 0; t < ADMIN_TOPICS; t++) check_offset(admin, t, OFFSET_MODEL_NONE);
}

static void fail_for_error(struct group_admin *admin, int16_t error)
{
    verdict_fail(&admin->cluster->verdict, "G-ERROR", "%s for %s gets %s", api_name(admin->poller.call.call.api_key),
                 admin->group->key.name, kafka_error_name(error));
}

static void on_fetched(struct group_admin *admin, const struct offset_fetch_response *response)
{
    const struct offset_fetch_response_groups *group = response->groups;
    if (poller_must_retry(&admin->poller, group->error_code)) return;
    if (group->error_code) fail_for_error(admin, group->error_code);
    for (enum admin_topic t = 0; t < ADMIN_TOPICS; t++) {
        struct offset_fetch_response_groups_topics_partitions found = {.committed_offset = OFFSET_MODEL_NONE,
                                                                       .metadata = SLICE_LITERAL("")};
        char text[COUNTER_TEXT_SIZE];
        for (int32_t i = 0; i < group->topics_count; i++)
            if (uuid_equal(group->topics[i].topic_id, admin->topic_ids[t])) found = *group->topics[i].partitions;
        found.committed_offset = counter_of_offset(&admin->cluster->workload, found.committed_offset, found.metadata);
        check_offset(admin, t, found.committed_offset);
        if (!slice_equal(found.metadata, metadata_of(admin, found.committed_offset, text)))
            verdict_fail(&admin->cluster->verdict, "G-OFFMON", "offset %lld has the metadata '%.*s'", (long long)found.committed_offset,
                         SLICE_ARG(found.metadata));
    }
    admin->group->is_read = admin->cluster->phase == PHASE_END;
}

static void on_share_offsets(struct group_admin *admin, const struct describe_share_group_offsets_response *response)
{
    const struct describe_share_group_offsets_response_groups *group = response->groups;
    if (poller_must_retry(&admin->poller, group->error_code) || (group->topics_count > 0 && group->topics->partitions->error_code)) return;
    if (group->error_code) fail_for_error(admin, group->error_code);
    const int64_t start = group->topics_count > 0 ? group->topics->partitions->start_offset : OFFSET_MODEL_NONE;
    /* The topic is empty, so an unclean election lowers any start to 0. */
    if (start != 0 || !admin->cluster->workload.has_lowered_counters) check_offset(admin, TOPIC_LASTING, start);
    admin->group->is_read = admin->cluster->phase == PHASE_END;
}

static int error_of_write(int16_t api_key, const void *response)
{
    const struct offset_delete_response *deleted = response;
    const struct alter_share_group_offsets_response *altered = response;
    const struct delete_share_group_offsets_response *erased = response;
    switch (api_key) {
    case API_OFFSET_COMMIT: return ((const struct offset_commit_response *)response)->topics->partitions->error_code;
    case API_DELETE_GROUPS: return ((const struct delete_groups_response *)response)->results->error_code;
    case API_OFFSET_DELETE: return deleted->error_code ? deleted->error_code : deleted->topics->partitions->error_code;
    case API_ALTER_SHARE_GROUP_OFFSETS: return altered->error_code ? altered->error_code : altered->responses->partitions->error_code;
    default: return erased->error_code ? erased->error_code : erased->responses->error_code;
    }
}

/* The coordinator of a share group passes a write on to that of the state, where it may arrive after the error has been sent. */
static enum write_outcome outcome_of(struct group_admin *admin, int16_t error)
{
    const bool is_open = poller_must_retry(&admin->poller, error);
    switch (error) {
    case KAFKA_NONE: return WRITE_ACKED;
    case KAFKA_GROUP_ID_NOT_FOUND: on_missing_group(admin); return WRITE_REFUSED;
    case KAFKA_NON_EMPTY_GROUP:
    case KAFKA_GROUP_SUBSCRIBED_TO_TOPIC:
    case KAFKA_UNKNOWN_MEMBER_ID: admin->refusals++; return WRITE_REFUSED;
    case KAFKA_UNKNOWN_TOPIC_ID:
    case KAFKA_UNKNOWN_TOPIC_OR_PARTITION: return WRITE_REFUSED;
    default:
        if (!is_open && !admin->group->is_share) fail_for_error(admin, error);
        return admin->group->is_share ? WRITE_LINGERING : WRITE_FAILED;
    }
}

static void on_written(struct group_admin *admin, int16_t api_key, const void *response)
{
    struct admin_group *group = admin->group;
    admin->write.outcome = response ? outcome_of(admin, (int16_t)error_of_write(api_key, response)) : WRITE_LINGERING;
    log_line(env_logger(admin->poller.call.client->env), LOG_INFO, "admin", "%s, %s: %s of %lld has the outcome %d", group->key.name,
             topic_names[admin->topic], api_name(api_key), (long long)admin->write.value, (int)admin->write.outcome);
    for (enum admin_topic t = 0; t < ADMIN_TOPICS; t++)
        if (t == admin->topic || api_key == API_DELETE_GROUPS) offset_model_write(&group->offsets[t], admin->write);
    if (admin->write.outcome != WRITE_ACKED) return;
    const bool is_unsubscribed = api_key == API_OFFSET_DELETE && admin->topic != TOPIC_LASTING;
    if (poller_now_us(&admin->poller) < group->member_until_us && !group->may_linger && !is_unsubscribed)
        verdict_fail(&admin->cluster->verdict, "G-DELETE", "%s succeeds while %s has a member", api_name(api_key), group->key.name);
    group->is_deleted |= api_key == API_DELETE_GROUPS;
    admin->deletions += admin->write.value == OFFSET_MODEL_NONE;
    admin->acked_sent_us = admin->poller.sent_us;
}

static void on_heartbeat(struct group_admin *admin, int16_t error, int32_t epoch)
{
    if (poller_must_retry(&admin->poller, error)) return;
    if (error && error != KAFKA_GROUP_ID_NOT_FOUND && error != KAFKA_UNKNOWN_MEMBER_ID) fail_for_error(admin, error);
    if (error || epoch < 0)
        admin->group->member_api = 0;
    else
        admin->group->member_until_us = admin->poller.sent_us + SURE_SESSION_US;
}

static void on_admin_response(struct poller *poller, int16_t api_key, const void *response)
{
    struct group_admin *admin = CONTAINER_OF(poller, struct group_admin, poller);
    const struct consumer_group_heartbeat_response *consumer = response;
    const struct streams_group_heartbeat_response *streams = response;
    switch (api_key) {
    case API_OFFSET_COMMIT:
    case API_OFFSET_DELETE:
    case API_DELETE_GROUPS:
    case API_ALTER_SHARE_GROUP_OFFSETS:
    case API_DELETE_SHARE_GROUP_OFFSETS: on_written(admin, api_key, response); break;
    case API_CONSUMER_GROUP_HEARTBEAT:
        if (response) on_heartbeat(admin, consumer->error_code, consumer->member_epoch);
        break;
    case API_STREAMS_GROUP_HEARTBEAT:
        if (response) on_heartbeat(admin, streams->error_code, streams->member_epoch);
        break;
    case API_JOIN_GROUP: break;
    case API_CREATE_TOPICS:
    case API_DELETE_TOPICS: return;
    case API_OFFSET_FETCH:
        if (response) on_fetched(admin, response);
        return;
    case API_DESCRIBE_SHARE_GROUP_OFFSETS:
        if (response) on_share_offsets(admin, response);
        return;
    default:
        if (response) group_admin_on_view(admin, api_key, response);
        return;
    }
    admin->group->may_linger |= !response;
}

/* ---- the feature ---- */

static void add_group(struct group_admin *admin, const char *name, bool is_share)
{
    admin->groups[admin->group_count++] = (struct admin_group){.key.name = name, .is_share = is_share, .describe_api = API_DESCRIBE_GROUPS};
}

static void begin_admin(struct cluster *cluster, struct client *client)
{
    struct group_admin *admin = admin_in(cluster);
    if (client->index != 0) return;
    admin->cluster = cluster;
    admin->poller = (struct poller){step_admin, on_admin_response, .pause_us = PAUSE_US};
    add_group(admin, "admin0", false);
    add_group(admin, "admin\xc3\xa9", false); /* the partition of an id is that of its UTF-16 form */
    add_group(admin, "admin-share", true);
    if (cluster_has(cluster, WITH(GROUP))) add_group(admin, MEMBER_GROUP, false);
    if (cluster_has(cluster, WITH(STREAMS))) add_group(admin, STREAMS_GROUP, false);
    if (cluster_has(cluster, WITH(SHARES))) add_group(admin, cluster->shares.groups[0].name, true);
    poller_start(&admin->poller, client, CONNECTION_GROUP_ADMIN);
}

/* The features that have such groups come later, and may choose other values. */
static void configure_admin(const struct cluster_node *, struct config *config)
{
    config->values[CONFIG_GROUP_CONSUMER_SESSION_TIMEOUT_MS].number = MEMBER_SESSION_MS;
    config->values[CONFIG_GROUP_CONSUMER_MIN_SESSION_TIMEOUT_MS].number = MEMBER_SESSION_MS;
    config->values[CONFIG_GROUP_STREAMS_SESSION_TIMEOUT_MS].number = MEMBER_SESSION_MS;
    config->values[CONFIG_GROUP_STREAMS_MIN_SESSION_TIMEOUT_MS].number = MEMBER_SESSION_MS;
    config->values[CONFIG_SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS].number = 1;
    config->values[CONFIG_SHARE_COORDINATOR_WRITE_TIMEOUT_MS].number = 1000;
}

/* Then all its topics exist, the internal ones too. */
static bool has_share_offset(struct cluster *cluster) { return admin_in(cluster)->groups[OWN_GROUPS - 1].offsets->current.value > 0; }
static bool has_admin_written(struct cluster *cluster, int64_t since_us) { return admin_in(cluster)->acked_sent_us >= since_us; }

static bool are_groups_checked(struct cluster *cluster)
{
    const struct group_admin *admin = admin_in(cluster);
    for (uint32_t g = 0; g < admin->group_count; g++)
        if (!is_checked(admin, &admin->groups[g])) return false;
    return !admin->is_recreating;
}

static void report_admin(struct cluster *cluster, struct seed_run *run)
{
    const struct group_admin *admin = admin_in(cluster);
    seed_count_work(run, "offsets compared with the model", admin->reads, 1);
    seed_count(run, "offsets and groups deleted", admin->deletions, 3);
    seed_count(run, "changes refused for a member", admin->refusals, 10);
    seed_count(run, "offsets expired", admin->expiries, 20);
    seed_count(run, "topics with offsets deleted", admin->recreations, 10);
    seed_count(run, "groups listed or described", admin->views, 3);
}

const struct sim_feature with_group_admin = {
    "group-admin",
    18,
    .has_coordinator = true,
    .state_size = sizeof(struct group_admin),
    .override = configure_admin,
    .begin_client = begin_admin,
    .is_ready = has_share_offset,
    .has_progressed = has_admin_written,
    .is_settled = are_groups_checked,
    .report = report_admin,
};
