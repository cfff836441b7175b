/* The cluster begins at the lowest skiff.version that its other features allow, and an admin raises it. The admin also raises and lowers
 * Kafka's features, and asks for things that need a higher level. metadata_history.h has more invariants.
 *
 *   M-LEVEL  the metadata has nothing that nodes of its skiff.version could not read */
#include "common/checked.h"
#include "controller/metadata/config_resource.h"
#include "controller/metadata/features.h"
#include "proto/private_api.h"
#include "tests/sim/features/admin_session.h"

enum { UPGRADE = 1, SAFE_DOWNGRADE, UNSAFE_DOWNGRADE };

/* The fields of the one object. The numbers are those of docs/operate/upgrade.md. */
enum { SKIFF, METADATA, ELR, TRANSACTION, GROUP, SHARE, STREAMS, LEVEL_COUNT };
static const struct {
    const char *name;
    uint8_t max, skiff_level;
} levels[LEVEL_COUNT] = {
    {FEATURE_SKIFF, SKIFF_LEVEL_MAX, 0},
    {FEATURE_METADATA, 30, 0},
    {"eligible.leader.replicas.version", 1, 0},
    {FEATURE_TRANSACTION, 2, 5},
    {FEATURE_GROUP, 1, 5},
    {FEATURE_SHARE, 2, 7},
    {FEATURE_STREAMS, 1, 7},
};
#define METADATA_LEVEL_FIRST 22 /* from 23 and from 30 there is no way back */

struct levels {
    struct metadata_history history;
    struct admin_session session;
    uint32_t first_level;
    uint32_t kept; /* the fields that other features count on */
    uint64_t raised;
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
        const bool is_available = after->fields[SKIFF] >= levels[i].skiff_level;
        const bool is_irreversible = i == SKIFF || (i == METADATA && (from == levels[i].max || to == METADATA_LEVEL_FIRST));
        if (to > levels[i].max || (to > 0 && !is_available) || (to < from && is_irreversible)) return KAFKA_INVALID_UPDATE_VERSION;
        if (change->argument & FIELD_BIT(i) ? to > from : to < from) return KAFKA_INVALID_UPDATE_VERSION;
        if (is_available && before->fields[SKIFF] < levels[i].skiff_level && !(change->mask & FIELD_BIT(i)))
            after->fields[i] = levels[i].max;
    }
    return KAFKA_NONE;
}

/* The argument is the skiff.version that the request needs. */
static enum kafka_error gate_rule(const struct object_change *change, const struct object_state *before, struct object_state *)
{
    return before->fields[SKIFF] < change->argument ? KAFKA_UNSUPPORTED_VERSION : KAFKA_NONE;
}

static bool has_election_epochs(const struct image *image)
{
    MAP_FOR_EACH (&image->topics, const struct image_topic, topic)
        for (int32_t i = 0; i < topic->partition_count; i++)
            if (topic->partitions[i].unclean_epoch || topic->partitions[i].elr_epoch) return true;
    return false;
}

static uint32_t level_needed_by(const struct image *image)
{
    if (map_count(&image->deleted) || map_count(&image->markers) || image->store_owner.sequence || has_election_epochs(image)) return 8;
    if (map_count(&image->tiers) || map_count(&image->leftovers) || image_topic_by_name(image, SLICE_LITERAL("__share_group_state")))
        return 7;
    if (map_count(&image->acls.entries) || map_count(&image->tokens) || map_count(&image->scram_users[0]) ||
        map_count(&image->scram_users[1]))
        return 6;
    const bool has_named = map_count(&image->named[NAMED_GROUP]) || map_count(&image->named[NAMED_CLIENT_METRICS]);
    return has_named || image_topic_by_name(image, SLICE_LITERAL("__transaction_state")) ? 5 : 0;
}

static void look_at_levels(struct cluster *cluster, const struct checker_view *, const struct image *newest)
{
    struct levels *state = levels_of(cluster);
    if (!metadata_history_look(&state->history, newest)) return;
    const uint32_t level = image_feature_level(newest, FEATURE_SKIFF), needed = level_needed_by(newest);
    state->raised = level - state->first_level;
    if (needed > level)
        verdict_fail(&cluster->verdict, "M-LEVEL", "at skiff.version %u the metadata has something of level %u", level, needed);
    if (state->raised && cluster->phase == PHASE_BIRTH) verdict_fail(&cluster->verdict, "M-LEVEL", "initial.features has no effect");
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
    const uint32_t skiff_level = metadata_history_now(session->history, 0)->fields[SKIFF];
    uint32_t field = 1 + session_draw(session, LEVEL_COUNT - 1);
    if (levels_of(cluster)->kept & FIELD_BIT(field)) field = ELR;
    if (skiff_level < SKIFF_LEVEL_MAX && session_one_in(session, 5) && seed_allows(cluster->run, "upgrade", NULL)) {
        faults_tell(cluster, "upgrade", NULL);
        add_update(session, &request, &change, SKIFF, session_one_in(session, 8) ? skiff_level - 1 : skiff_level + 1);
        change.excused = KAFKA_INVALID_UPDATE_VERSION; /* while a controller has not told its version */
    }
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
    const struct api_versions_request request = {SLICE_LITERAL(PRIVATE_SOFTWARE_NAME),
                                                 slice_str(session_one_in(session, 2) ? "doctor" : "1"), .node_id = -1};
    session_send(session, API_API_VERSIONS, 3, &request, check_described_levels);
}

static void try_gated_topic(struct admin_session *session)
{
    static const struct gated_config {
        const char *name, *value;
        uint32_t level;
    } gated[] = {{"share.delay.ms", "10", 7}, {"internal.segment.bytes", "100000", 8}, {"flush.policy", "os", 9}};
    const struct gated_config *drawn = &SESSION_PICK(session, gated);
    struct create_topics_request_configs config = {slice_str(drawn->name), slice_str(drawn->value)};
    struct create_topics_request_topics topic = {SLICE_LITERAL("gated"), 1, 1, .configs = &config, .configs_count = 1};
    session_change(session, API_CREATE_TOPICS, 1, &(struct create_topics_request){&topic, 1, ADMIN_TIMEOUT_MS, .validate_only = true},
                   &(struct object_change){.rule = gate_rule, .argument = drawn->level, .excused = KAFKA_INVALID_REPLICATION_FACTOR});
}

static void try_gated_record(struct admin_session *session)
{
    struct alter_user_scram_credentials_request_upsertions user = {SLICE_LITERAL("gated"), 1, 4096, SLICE_LITERAL("salt"),
                                                                   SLICE_LITERAL("key")};
    if (session_one_in(session, 2))
        session_change_config(session, CONFIG_RESOURCE_GROUP, "gated", "share.isolation.level", "read_committed",
                              &(struct object_change){.rule = gate_rule, .argument = 5});
    else
        session_change(session, API_ALTER_USER_SCRAM_CREDENTIALS, 0,
                       &(struct alter_user_scram_credentials_request){.upsertions = &user, .upsertions_count = 1},
                       &(struct object_change){.rule = gate_rule, .argument = 6});
}

static void take_levels_step(struct admin_session *session)
{
    static session_step_fn *const steps[] = {update_levels,   update_levels,   update_levels,
                                             describe_levels, try_gated_topic, try_gated_record};
    SESSION_PICK(session, steps)(session);
}

/* ---- the feature ---- */

static void draw_levels(struct cluster *cluster, struct prng *)
{
    struct levels *state = levels_of(cluster);
    state->history = (struct metadata_history){"levels", &cluster->verdict, 1, .read = read_levels};
    state->first_level = SKIFF_LEVEL_STORAGE; /* the lowest that initial.features takes */
    FEATURE_FOR_EACH (cluster, feature, skiff_level) state->first_level = (uint32_t)max_i64(state->first_level, feature->skiff_level);
    /* At level 0 of its feature, a kind of group is switched off. */
    if (cluster->has_coordinator) state->kept = FIELD_BIT(GROUP) | FIELD_BIT(SHARE) | FIELD_BIT(STREAMS);
    if (!cluster_has(cluster, WITH(TRANSACTIONS)) || cluster->txns.version == levels[TRANSACTION].max) return;
    /* The transactional clients lower their feature themselves. */
    struct object_change lowering = {0};
    change_set(&lowering, TRANSACTION, (uint64_t)cluster->txns.version);
    (void)metadata_history_open(&state->history, &lowering);
    state->kept |= FIELD_BIT(TRANSACTION);
}

static void configure_levels(const struct cluster_node *node, struct config *config)
{
    char reason[SETTING_REASON_MAX];
    cluster_set_config(config, "initial.features=skiff.version=%u,metadata.version=%d", levels_of(node->cluster)->first_level,
                       METADATA_LEVEL_FIRST);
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
    seed_count(run, "steps of skiff.version", state->raised, 16);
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
