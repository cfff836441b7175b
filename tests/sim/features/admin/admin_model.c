#include "tests/sim/features/admin/admin_model.h"

#include "controller/metadata/features.h"

_Static_assert(OBJECT_COUNT <= OBJECTS_MAX, "the history has room");

static void read_admin_objects(void *cluster, const struct image *image, struct object_state *states)
{
    admin_read_topics(cluster, image, states);
    admin_read_configs(image, states);
    admin_read_quotas(image, states);
}

static void take_admin_step(struct admin_session *session)
{
    static session_step_fn *const frequent[] = {admin_create_topic,    admin_grow_topic,      step_alter_configs, step_alter_configs,
                                                admin_replace_configs, step_describe_configs, admin_alter_quotas};
    static session_step_fn *const others[] = {
        admin_delete_topic,   admin_describe_topics, step_elect_leaders,    admin_reassign_wrongly, admin_alter_wrong_resource,
        admin_list_resources, step_describe_quotas,  step_describe_cluster, step_describe_quorum,   step_list_reassignments};
    (session_one_in(session, 3) ? SESSION_PICK(session, others) : SESSION_PICK(session, frequent))(session);
}

static void draw_admin(struct cluster *cluster, struct prng *prng)
{
    struct admin_model *model = admin_model_of(cluster);
    model->history = (struct metadata_history){"admin", &cluster->verdict, OBJECT_COUNT, read_admin_objects, .context = cluster};
    model->rack_count = (uint32_t)prng_below(prng, 4);
    model->first_broker = cluster->workload.first_broker;
    model->broker_count = cluster->node_count - model->first_broker;
    model->scrape_draws = *prng;
}

static void configure_rack(const struct cluster_node *node, struct config *config)
{
    const uint32_t rack_count = admin_model_of(node->cluster)->rack_count;
    if (rack_count) cluster_set_config(config, "broker.rack=%u", node->index % rack_count);
}

static void begin_admins(struct cluster *cluster, struct client *client)
{
    struct admin_model *model = admin_model_of(cluster);
    for (uint32_t i = client->index; i < ARRAY_COUNT(model->sessions); i += cluster->workload.client_count) {
        model->sessions[i] =
            (struct admin_session){i ? "second-admin" : ADMIN_CLIENT_ID, &model->history, take_admin_step, .pause_ms = 120};
        session_begin(&model->sessions[i], cluster, client);
    }
}

static void look_at_admin(struct cluster *cluster, const struct checker_view *, const struct image *newest)
{
    (void)metadata_history_look(&admin_model_of(cluster)->history, newest);
}

static bool has_admin_progressed(struct cluster *cluster, int64_t since_us)
{
    return admin_model_of(cluster)->history.progress_us >= since_us;
}

static void report_admin(struct cluster *cluster, struct seed_run *run)
{
    struct admin_model *model = admin_model_of(cluster);
    seed_count_work(run, "changes by admins", model->history.committed, 2);
    seed_count(run, "refusals of admins", model->history.refused, 2);
    seed_count(run, "objects described to admins", model->history.described, 2);
    seed_count(run, "placements checked", model->placed_count, 3);
    seed_count(run, "scrapes of metrics", model->scrape_count, 2);
    metadata_history_deinit(&model->history);
}

const struct sim_feature with_admin = {
    "admin",
    20,
    .state_size = sizeof(struct admin_model),
    .draw = draw_admin,
    .configure = configure_rack,
    .begin_client = begin_admins,
    .tick = admin_scrape_metrics,
    .look = look_at_admin,
    .has_progressed = has_admin_progressed,
    .report = report_admin,
};
