/* An admin raises and lowers Kafka's features. metadata_history.h has the invariants. */
#include "controller/metadata/features.h"
#include "proto/private_api.h"
#include "tests/sim/features/admin_session.h"

enum { UPGRADE = 1, SAFE_DOWNGRADE, UNSAFE_DOWNGRADE };

/* The fields of the one object. */
enum { SKIFF, METADATA, ELR, TRANSACTION, GROUP, SHARE, STREAMS, LEVEL_COUNT };
static const struct {
    const char *name;
    uint8_t max;
} levels[LEVEL_COUNT] = {
    {FEATURE_SKIFF, SKIFF_LEVEL_MAX},
    {FEATURE_METADATA, 30},
    {"eligible.leader.replicas.version", 1},
    {FEATURE_TRANSACTION, 2},
    {FEATURE_GROUP, 1},
    {FEATURE_SHARE, 2},
    {FEATURE_STREAMS, 1},
};
#define METADATA_LEVEL_FIRST 22 /* from 23 and from 30 there is no way back */

struct levels {
    struct metadata_history history;
    struct admin_session session;
    uint32_t kept; /* the fields that other features count on */
};
static struct levels *levels_of(const struct cluster *cluster) { return cluster_state(cluster, SIM_FEATURE_LEVELS); }

/* ---- the model ---- */

static void read_levels(void *, const struct image *image, struct object_state *states)
{
    for (int i = 0; i < LEVEL_COUNT; i++) states->fields[i] = (uint8_t)image_feature_level(image, levels[i].name);
}

/* The argument has the fields that the request calls downgrades. */
static enum kafka_error update_rule(const struct object_change *change, const struct object_state *before, struct object_state *after)
{
    for (int i = 0; i < LEVEL_COUNT; i++) {
        const uint8_t from = before->fields[i], to = after->fields[i];
        const bool is_irreversible = i == SKIFF || (i == METADATA && (from == levels[i].max || to == METADATA_LEVEL_FIRST));
        if (to > levels[i].max || (to < from && is_irreversible)) return KAFKA_INVALID_UPDATE_VERSION;
        if (change->argument & FIELD_BIT(i) ? to > from : to < from) return KAFKA_INVALID_UPDATE_VERSION;
    }
    return KAFKA_NONE;
}

static void look_at_levels(struct cluster *cluster, const struct checker_view *, const struct image *newest)
{
    (void)metadata_history_look(&levels_of(cluster)->history, newest);
}

/* ---- requests ---- */

static void add_update(struct admin_session *session, struct update_features_request *request, struct object_change *change, uint32_t field,
                       uint32_t level)
{
    const bool is_downgrade = (level < metadata_history_now(session->history, 0)->fields[field]) != session_one_in(session, 10);
    change_set(change, field, level);
    if (is_downgrade) change->argument |= FIELD_BIT(field);
    request->feature_updates[request->feature_updates_count++] = (struct update_features_request_feature_updates){
        .feature = slice_str(levels[field].name),
        .max_version_level = (int16_t)level,
        .upgrade_type = (int8_t)(is_downgrade ? SAFE_DOWNGRADE + session_draw(session, 2) : UPGRADE)};
}

static void update_levels(struct admin_session *session)
{
    static const struct update_features_request_feature_updates mistakes[] = {{.max_version_level = -1, .upgrade_type = SAFE_DOWNGRADE},
                                                                              {.max_version_level = 1, .upgrade_type = UPGRADE},
                                                                              {.upgrade_type = UNSAFE_DOWNGRADE + 1}};
    struct cluster *cluster = session->cluster;
    struct update_features_request_feature_updates updates[3];
    struct update_features_request request = {ADMIN_TIMEOUT_MS, updates, .validate_only = session_one_in(session, 8)};
    struct object_change change = {.rule = update_rule, .is_validate_only = request.validate_only};
    uint32_t field = 1 + session_draw(session, LEVEL_COUNT - 1);
    if (levels_of(cluster)->kept & FIELD_BIT(field)) field = ELR;
    if (session_one_in(session, 10)) add_update(session, &request, &change, SKIFF, SKIFF_LEVEL_MIN - 1);
    const int64_t level = prng_range(&session->prng, field == METADATA ? METADATA_LEVEL_FIRST : 0, levels[field].max);
    if (!change.mask || session_one_in(session, 3)) add_update(session, &request, &change, field, (uint32_t)level);
    if (session_one_in(session, 10)) {
        updates[request.feature_updates_count] = SESSION_PICK(session, mistakes);
        updates[request.feature_updates_count++].feature = slice_str(session_one_in(session, 4) ? "unknown.version" : FEATURE_METADATA);
        change.refusal = KAFKA_INVALID_UPDATE_VERSION;
    }
    session_change(session, API_UPDATE_FEATURES, 1, &request, &change);
}

static void check_described_levels(struct admin_session *session, int16_t error, const void *message)
{
    const struct api_versions_response *response = message;
    struct object_state seen = {0};
    for (int32_t i = 0; i < response->finalized_features_count; i++)
        for (int field = 0; field < LEVEL_COUNT; field++)
            if (slice_equal_str(response->finalized_features[i].name, levels[field].name))
                seen.fields[field] = (uint8_t)response->finalized_features[i].max_version_level;
    if (session_demand(session, !error, "M-READ", "it is refused")) session_saw(session, 0, ALL_FIELDS, &seen);
}

static void describe_levels(struct admin_session *session)
{
    const struct api_versions_request request = {SLICE_LITERAL(PRIVATE_SOFTWARE_NAME), SLICE_LITERAL("1"), .node_id = -1};
    session_send(session, API_API_VERSIONS, 3, &request, check_described_levels);
}

static void take_levels_step(struct admin_session *session)
{
    static session_step_fn *const steps[] = {update_levels, update_levels, update_levels, describe_levels};
    SESSION_PICK(session, steps)(session);
}

/* ---- the feature ---- */

static void draw_levels(struct cluster *cluster, struct prng *)
{
    struct levels *state = levels_of(cluster);
    state->history = (struct metadata_history){"levels", &cluster->verdict, 1, .read = read_levels};
    /* At level 0 of its feature, a kind of group is switched off. */
    if (cluster->has_coordinator) state->kept = FIELD_BIT(GROUP) | FIELD_BIT(SHARE) | FIELD_BIT(STREAMS);
    if (!cluster_has(cluster, WITH(TRANSACTIONS)) || cluster->txns.version == levels[TRANSACTION].max) return;
    /* The transactional clients lower their feature themselves. */
    struct object_change lowering = {0};
    change_set(&lowering, TRANSACTION, (uint64_t)cluster->txns.version);
    (void)metadata_history_open(&state->history, &lowering);
    state->kept |= FIELD_BIT(TRANSACTION);
}

static void configure_levels(const struct cluster_node *, struct config *config)
{
    char reason[SETTING_REASON_MAX];
    cluster_set_config(config, "initial.features=metadata.version=%d", METADATA_LEVEL_FIRST);
    const bool is_valid = feature_check_initial(config->values[CONFIG_INITIAL_FEATURES].text, reason);
    ASSERT(is_valid);
}

static void begin_levels(struct cluster *cluster, struct client *client)
{
    struct levels *state = levels_of(cluster);
    if (client->index > 0) return;
    state->session = (struct admin_session){"upgrader", &state->history, take_levels_step, .pause_ms = 120};
    session_begin(&state->session, cluster, client);
}

static bool have_levels_changed(struct cluster *cluster, int64_t since_us) { return levels_of(cluster)->history.progress_us >= since_us; }

static void report_levels(struct cluster *cluster, struct seed_run *run)
{
    struct levels *state = levels_of(cluster);
    seed_count_work(run, "changes of feature levels", state->history.committed, 3);
    metadata_history_deinit(&state->history);
}

const struct sim_feature with_levels = {
    "levels",
    15,
    .state_size = sizeof(struct levels),
    .draw = draw_levels,
    .configure = configure_levels,
    .begin_client = begin_levels,
    .look = look_at_levels,
    .has_progressed = have_levels_changed,
    .report = report_levels,
};
