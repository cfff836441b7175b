/* The operator of the streams group, and a second application whose topology is wrong. See streams.h. */
#include "tests/sim/features/streams.h"

#include "broker/coordinators/groups/core/streams/streams_topology.h"
#include "tests/sim/cluster/faults_internal.h"

#define PAUSE_US        (200L * SIM_MS)
#define SESSION_MS      3000
#define USER_PARTITIONS 2
#define CLICKS_AT_LAST  3 /* partitions; one at first, so never as many as `users` */

/* Topologies that are valid, but do not fit the topics. */
enum misfit { MISFIT_SOURCES, MISFIT_REPARTITION, MISFIT_CHANGELOG, MISFIT_COUNT };

struct streams {
    struct streams_app app;
    struct poller poller;
    struct coordinator_key group, wrong_group;
    enum misfit misfit;
    int64_t grow_at_us;
    int32_t click_partitions; /* that the operator wants */
    int32_t epoch_floor;      /* the app's, when the request left */
    int16_t expected_error;
    bool is_described; /* as stable, and just as the members know it */
    uint64_t descriptions, refusals;
};
static struct streams *streams_in(const struct cluster *cluster) { return cluster_state(cluster, SIM_FEATURE_STREAMS); }

/* 0: there is no such topic, or no controller runs. */
static int32_t partitions_of(struct cluster *cluster, const char *name)
{
    const struct image *image = cluster_newest_image(cluster);
    const struct image_topic *topic = image ? image_topic_by_name(image, slice_str(name)) : NULL;
    return topic ? topic->partition_count : 0;
}

/* ---- the wrong application ---- */

static void make_misfit(struct streams_join *join, enum misfit misfit)
{
    if (misfit == MISFIT_REPARTITION) {
        join->repartition.name = SLICE_LITERAL("wrong-repartition");
        join->repartition.partitions = USER_PARTITIONS + 1;
        return;
    }
    join->topology.subtopologies = &join->parts[1];
    join->topology.subtopologies_count = 1;
    join->parts[1].source_topics = join->sources;
    join->parts[1].source_topics_count = join->copartition.source_topics_count = misfit == MISFIT_SOURCES ? 2 : 1;
    join->parts[1].repartition_source_topics_count = join->copartition.repartition_source_topics_count = 0;
    join->parts[1].state_changelog_topics_count = misfit == MISFIT_CHANGELOG;
}

/* Returns the error that the app's group must respond with. */
static int16_t make_invalid(struct streams_join *join, const struct poller *poller)
{
    switch (poller_draw(poller, 9)) {
    case 0: join->sources[1] = join->sources[0]; break;
    case 1: join->changelog.partitions = 1; break;
    case 2: join->repartition.partitions = -1; break;
    case 3: join->indexes[0] = 1; break;
    case 4: join->parts[0].repartition_sink_topics_count = 0; break;
    case 5: join->topology.epoch++; return KAFKA_INVALID_REQUEST;
    case 6: join->request.member_epoch = -3; return KAFKA_INVALID_REQUEST;
    case 7: join->request.topology = NULL; return KAFKA_INVALID_REQUEST;
    default: join->request.instance_id = join->request.member_id; return KAFKA_INVALID_REQUEST;
    }
    return KAFKA_STREAMS_INVALID_TOPOLOGY;
}

static void send_wrong_join(struct streams *streams, struct coordinator_key *group)
{
    struct streams_join join;
    if (!poller_find(&streams->poller, group)) return;
    streams_join_init(&join, group->name, "wrong");
    join.request.shutdown_application = true;
    streams->expected_error = KAFKA_NONE;
    if (group == &streams->group)
        streams->expected_error = make_invalid(&join, &streams->poller);
    else
        make_misfit(&join, streams->misfit);
    poller_send(&streams->poller, group, API_STREAMS_GROUP_HEARTBEAT, 0, &join.request);
}

static void on_wrong_join(struct streams *streams, const struct streams_group_heartbeat_response *response)
{
    const uint32_t expected = streams->expected_error ? 0 : 1u << STREAMS_INCORRECTLY_PARTITIONED | 1u << STREAMS_SHUTDOWN_APPLICATION;
    uint32_t statuses = 0;
    if (poller_must_retry(&streams->poller, response->error_code)) return;
    for (int32_t i = 0; i < response->status_count; i++) statuses |= 1u << response->status[i].status_code;
    if (response->error_code != streams->expected_error || (expected & ~statuses) || response->active_tasks_count > 0)
        verdict_fail(&streams->app.cluster->verdict, "G-TOPOLOGY", "a wrong topology gets %s and the statuses %#x; expected: %s and %#x",
                     kafka_error_name(response->error_code), statuses, kafka_error_name(streams->expected_error), expected);
    streams->refusals++;
}

/* ---- the operator ---- */

/* Adds the member's active tasks to `taken`. Returns whether one of the threads has just its id, epoch and active tasks. */
static bool check_described_member(struct streams *streams, const struct streams_group_describe_response_members *member,
                                   uint32_t taken[static SUBTOPOLOGIES])
{
    uint32_t active[SUBTOPOLOGIES] = {0};
    for (int32_t i = 0; i < member->assignment.active_tasks_count; i++) {
        const struct streams_group_describe_response_task_ids *ids = &member->assignment.active_tasks[i];
        const uint32_t s = subtopology_number(ids->subtopology_id);
        active[s] = member_set_of(ids->partitions, ids->partitions_count);
        if (taken[s] & active[s])
            verdict_fail(&streams->app.cluster->verdict, "G-OWN", "a task of %.*s is described with two owners",
                         SLICE_ARG(member->member_id));
        taken[s] |= active[s];
    }
    for (const struct stream_thread *thread = streams->app.threads; thread < streams->app.threads + STREAMS_MEMBERS; thread++)
        if (slice_equal_str(member->member_id, thread->id))
            return thread->epoch == member->member_epoch && memcmp(active, thread->owned.active, sizeof active) == 0;
    return false;
}

static void on_described(struct streams *streams, const struct streams_group_describe_response *response)
{
    const struct streams_group_describe_response_groups *group = response->groups;
    uint32_t taken[SUBTOPOLOGIES] = {0};
    if (poller_must_retry(&streams->poller, group->error_code) || streams->epoch_floor == 0) return;
    if (group->error_code || group->assignment_epoch < streams->epoch_floor || group->group_epoch < group->assignment_epoch ||
        group->topology->subtopologies_count != SUBTOPOLOGIES)
        verdict_fail(&streams->app.cluster->verdict, "G-VIEW", "the streams group is described with %s in epoch %d; a member had %d",
                     kafka_error_name(group->error_code), group->assignment_epoch, streams->epoch_floor);
    streams->descriptions++;
    streams->is_described = slice_equal_str(group->group_state, "Stable") && streams->app.cluster->phase == PHASE_END;
    for (int32_t i = 0; i < group->members_count; i++) streams->is_described &= check_described_member(streams, &group->members[i], taken);
}

static void on_operator_response(struct poller *poller, int16_t api_key, const void *response)
{
    struct streams *streams = CONTAINER_OF(poller, struct streams, poller);
    if (response && api_key == API_STREAMS_GROUP_DESCRIBE) on_described(streams, response);
    if (response && api_key == API_STREAMS_GROUP_HEARTBEAT) on_wrong_join(streams, response);
}

static void step_operator(struct poller *poller)
{
    struct streams *streams = CONTAINER_OF(poller, struct streams, poller);
    struct cluster *cluster = streams->app.cluster;
    struct slice name = SLICE_LITERAL(STREAMS_GROUP);
    struct create_partitions_request_topics more = {SLICE_LITERAL(CLICKS_TOPIC), streams->click_partitions, NULL, -1};
    streams->epoch_floor = streams->app.epoch_floor;
    if (partitions_of(cluster, USERS_TOPIC) == 0)
        poller_create_topic(poller, USERS_TOPIC, USER_PARTITIONS, "0");
    else if (partitions_of(cluster, CLICKS_TOPIC) == 0)
        poller_create_topic(poller, CLICKS_TOPIC, 1, "0");
    else if (partitions_of(cluster, CLICKS_TOPIC) < more.count)
        poller_send(poller, NULL, API_CREATE_PARTITIONS, 3, &(struct create_partitions_request){&more, 1, 2000, false});
    else if (cluster->phase == PHASE_FAULTS && poller_draw(poller, 3) == 0)
        send_wrong_join(streams, poller_draw(poller, 2) ? &streams->group : &streams->wrong_group);
    else if (poller_find(poller, &streams->group))
        poller_send(poller, poller_draw(poller, 3) ? &streams->group : NULL, API_STREAMS_GROUP_DESCRIBE, 0,
                    &(struct streams_group_describe_request){.group_ids = &name, .group_ids_count = 1});
}

/* ---- the feature ---- */

static void draw_streams(struct cluster *cluster, struct prng *prng)
{
    struct streams *streams = streams_in(cluster);
    streams->app.cluster = cluster;
    streams->app.standby_count = (int32_t)prng_range(prng, 0, 2);
    streams->poller = (struct poller){step_operator, on_operator_response, .pause_us = PAUSE_US};
    streams->group.name = STREAMS_GROUP;
    streams->wrong_group.name = "wrong-app";
    streams->misfit = (enum misfit)prng_below(prng, MISFIT_COUNT);
    streams->grow_at_us = prng_range(prng, 2, 20) * SIM_SECOND;
    streams->click_partitions = 1;
    for (uint32_t s = 0; s < SUBTOPOLOGIES; s++) {
        group_history_init(&streams->app.active[s], &cluster->verdict, MEMBERS_CONSUMER);
        group_history_init(&streams->app.in_process[s], &cluster->verdict, MEMBERS_CONSUMER);
    }
}

static void configure_streams(const struct cluster_node *node, struct config *config)
{
    config->values[CONFIG_GROUP_STREAMS_SESSION_TIMEOUT_MS].number = SESSION_MS;
    config->values[CONFIG_GROUP_STREAMS_MIN_SESSION_TIMEOUT_MS].number = SESSION_MS;
    config->values[CONFIG_GROUP_STREAMS_HEARTBEAT_INTERVAL_MS].number = 200;
    config->values[CONFIG_GROUP_STREAMS_MIN_HEARTBEAT_INTERVAL_MS].number = 200;
    config->values[CONFIG_GROUP_STREAMS_ASSIGNMENT_INTERVAL_MS].number = 100;
    config->values[CONFIG_GROUP_STREAMS_INITIAL_REBALANCE_DELAY_MS].number = 200;
    config->values[CONFIG_GROUP_STREAMS_NUM_STANDBY_REPLICAS].number = streams_in(node->cluster)->app.standby_count;
}

static void begin_streams(struct cluster *cluster, struct client *client)
{
    streams_start_threads(&streams_in(cluster)->app, client);
    if (client->index == 0) poller_start(&streams_in(cluster)->poller, client, CONNECTION_STREAMS);
}

static bool has_first_commit(struct cluster *cluster) { return streams_in(cluster)->app.epoch_floor > 0; }

static void grow_source(struct cluster *cluster)
{
    struct streams *streams = streams_in(cluster);
    if (cluster->phase != PHASE_FAULTS || sim_now_us(cluster->sim) < streams->grow_at_us) return;
    streams->grow_at_us = INT64_MAX;
    if (!seed_allows(cluster->run, "more-tasks", NULL)) return;
    faults_tell(cluster, "more-tasks", NULL);
    streams->click_partitions = CLICKS_AT_LAST;
}

static bool have_tasks_committed(struct cluster *cluster, int64_t since_us)
{
    const struct group_history *active = streams_in(cluster)->app.active;
    return group_history_has_commits(&active[0], 1, since_us) && group_history_has_commits(&active[1], USER_PARTITIONS, since_us);
}

static bool is_task_placed(const struct streams_app *app, uint32_t subtopology, int32_t partition)
{
    uint32_t owners = 0, standbys = 0;
    for (uint32_t i = 0; i < STREAMS_MEMBERS; i++) {
        owners += app->threads[i].owned.active[subtopology] >> partition & 1;
        standbys += app->threads[i].owned.standby[subtopology] >> partition & 1;
    }
    return owners == 1 && standbys == (subtopology == 1 ? (uint32_t)app->standby_count : 0);
}

static bool are_tasks_placed(struct cluster *cluster)
{
    const struct streams *streams = streams_in(cluster);
    for (uint32_t s = 0; s < SUBTOPOLOGIES; s++)
        for (int32_t p = 0; p < (s ? USER_PARTITIONS : streams->click_partitions); p++)
            if (!is_task_placed(&streams->app, s, p)) return false;
    return streams->is_described;
}

static void check_internal_topics(struct cluster *cluster)
{
    const int32_t repartition = partitions_of(cluster, REPARTITION_TOPIC), changelog = partitions_of(cluster, CHANGELOG_TOPIC);
    if (repartition != USER_PARTITIONS || changelog != USER_PARTITIONS)
        verdict_fail(&cluster->verdict, "G-TOPOLOGY", "the internal topics have %d and %d partitions", repartition, changelog);
}

static void report_streams(struct cluster *cluster, struct seed_run *run)
{
    const struct streams *streams = streams_in(cluster);
    const struct streams_app *app = &streams->app;
    seed_count_work(run, "heartbeats of streams members", app->heartbeats, 1);
    seed_count_work(run, "offsets of tasks committed", app->active[0].acked + app->active[1].acked, 1);
    seed_count(run, "standby tasks taken", app->standbys, 10);
    seed_count(run, "streams members removed", app->removals, 30);
    seed_count(run, "descriptions of the streams group", streams->descriptions, 1);
    seed_count(run, "wrong topologies", streams->refusals, 5);
}

const struct sim_feature with_streams = {
    "streams",
    12,
    .has_coordinator = true,
    .state_size = sizeof(struct streams),
    .draw = draw_streams,
    .override = configure_streams,
    .begin_client = begin_streams,
    .is_ready = has_first_commit,
    .tick = grow_source,
    .has_progressed = have_tasks_committed,
    .is_settled = are_tasks_placed,
    .read = check_internal_topics,
    .report = report_streams,
};
