/* D-OWN: disks that ignore case, and that cannot rename the directories which they had at a node's start, as in a container's image.
 *
 * An admin asks for topics whose names differ only in case from those in use. A controller that has just been elected may not know of such
 * disks yet, and creates one. The admin then deletes it, which must cost the other topic nothing. */
#include "tests/sim/features/admin_session.h"

#include <ctype.h>
#include <stdio.h>

struct file_systems {
    struct admin_session session;
    bool has_images, may_have_twin;
    char twin[32];
    uint64_t refusals;
};
static struct file_systems *file_systems_of(const struct cluster *cluster) { return cluster_state(cluster, SIM_FEATURE_FILE_SYSTEMS); }

static void draw_file_systems(struct cluster *cluster, struct prng *prng)
{
    file_systems_of(cluster)->has_images = prng_chance(prng, 2, 3);
}

static void prepare_disk(const struct cluster_node *node, struct config *)
{
    sim_disk_ignore_case(node->node);
    if (file_systems_of(node->cluster)->has_images) sim_disk_make_image(node->node);
}

static void check_twin_creation(struct admin_session *session, int16_t error, const void *)
{
    struct file_systems *state = file_systems_of(session->cluster);
    state->refusals += error == KAFKA_INVALID_TOPIC_EXCEPTION;
    state->may_have_twin = error != KAFKA_INVALID_TOPIC_EXCEPTION;
}

static void check_twin_deletion(struct admin_session *session, int16_t error, const void *)
{
    file_systems_of(session->cluster)->may_have_twin = error != KAFKA_NONE && error != KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
}

static void create_or_delete_twin(struct admin_session *session)
{
    struct file_systems *state = file_systems_of(session->cluster);
    const struct workload *workload = &session->cluster->workload;
    if (state->may_have_twin) {
        struct delete_topics_request_topics topic = {.name = slice_str(state->twin)};
        session_send(session, API_DELETE_TOPICS, 6, &(struct delete_topics_request){&topic, 1, .timeout_ms = ADMIN_TIMEOUT_MS},
                     check_twin_deletion);
        return;
    }
    if (session->cluster->phase == PHASE_END) return;
    const struct workload_topic *original = &workload->topics[session_draw(session, workload->topic_count)];
    if (!original->is_created || original->is_expendable || original->is_undeletable || !islower((unsigned char)original->name[0])) return;
    (void)snprintf(state->twin, sizeof state->twin, "%c%s", toupper((unsigned char)original->name[0]), original->name + 1);
    struct create_topics_request_topics topic = {slice_str(state->twin), original->partition_count,
                                                 .replication_factor = original->replication_factor};
    state->may_have_twin = true;
    session_send(session, API_CREATE_TOPICS, 2, &(struct create_topics_request){&topic, 1, .timeout_ms = ADMIN_TIMEOUT_MS},
                 check_twin_creation);
}

static void begin_twin_admin(struct cluster *cluster, struct client *client)
{
    struct file_systems *state = file_systems_of(cluster);
    if (client->index > 0) return;
    state->session = (struct admin_session){"twins", NULL, create_or_delete_twin, .pause_ms = 200, .outlasts_faults = true};
    session_begin(&state->session, cluster, client);
}

static void report_file_systems(struct cluster *cluster, struct seed_run *run)
{
    seed_count(run, "names refused for their case", file_systems_of(cluster)->refusals, 10);
    seed_count(run, "directories renamed by links", sim_mark_count(cluster->sim, "a directory was renamed by links"), 60);
}

const struct sim_feature with_file_systems = {
    "file-systems",
    10,
    .state_size = sizeof(struct file_systems),
    .draw = draw_file_systems,
    .configure = prepare_disk,
    .begin_client = begin_twin_admin,
    .report = report_file_systems,
};
