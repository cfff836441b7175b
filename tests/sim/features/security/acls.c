#include "tests/sim/features/security/acls.h"

#include "common/checked.h"
#include "controller/node/controller_internal.h"

#define AUDITED_PER_SECOND 100 /* refusals, by docs/operate/security.md */

static void read_acls_objects(void *acls, const struct image *image, struct object_state *states)
{
    acls_read_rules(acls, image, &states[OBJECT_ACLS]);
    acls_read_credentials(acls, image, states);
}

static bool line_has(struct slice line, const char *text) { return memmem(line.p, line.n, text, strlen(text)) != NULL; }

static void on_audit_line(void *context, struct slice line)
{
    struct cluster *cluster = context;
    struct acls *acls = acls_of(cluster);
    const int64_t now_us = sim_now_us(cluster->sim);
    if (line_has(line, "\"allowed\":false"))
        acls->refusals_paid_us = max_i64(acls->refusals_paid_us, now_us) + 2 * SIM_SECOND / AUDITED_PER_SECOND;
    if (line_has(line, PLAIN_PASSWORD)) verdict_fail(&cluster->verdict, "U-AUDIT", "a line has a password: %.*s", SLICE_ARG(line));
    if (line_has(line, "\"allowed\":false,\"principal\":\"User:" PROBING_USER "\"")) acls->denial_audited_us = now_us;
    if (line_has(line, "\"event\":\"authentication\"")) acls->refusal_audited_us = now_us;
    if (line_has(line, "\"event\":\"change\"") && line_has(line, "acl-admin")) acls->change_audited_us = now_us;
}

static void check_change_is_audited(struct admin_session *session, int16_t, const void *)
{
    session_demand(session, !session->has_changed || acls_of(session->cluster)->change_audited_us >= session->sent_us, "U-AUDIT",
                   "the change has no line");
}

static void take_acls_step(struct admin_session *session)
{
    static session_step_fn *const steps[] = {acls_create,      acls_create,      acls_create,         acls_delete,     acls_delete,
                                             acls_delete,      acls_describe,    acls_alter_user,     acls_alter_user, acls_describe_users,
                                             acls_alter_token, acls_alter_token, acls_describe_tokens};
    acls_serve_issuer_keys(session->cluster->sim, !session->cluster->injects || !session_one_in(session, 4));
    SESSION_PICK(session, steps)(session);
    if (!session->check) session->check = check_change_is_audited;
}

static void draw_acls(struct cluster *cluster, struct prng *prng)
{
    struct acls *acls = acls_of(cluster);
    const bool has_crypto = crypto_load();
    ASSERT(has_crypto);
    acls->history = (struct metadata_history){"acls", &cluster->verdict, ACLS_OBJECT_COUNT, read_acls_objects, .context = acls};
    acls->allows_without_acl = prng_chance(prng, 1, 4);
    acls->brokers_use_scram = prng_chance(prng, 1, 3);
    acls->has_oauth = prng_chance(prng, 1, 2);
    acls->reauth_ms = prng_chance(prng, 1, 3) ? prng_range(prng, 3000, 10000) : 0;
    acls_draw_candidates(acls, prng);
    acls_serve_issuer_keys(cluster->sim, true);
    cluster->workload.has_sasl = prng_chance(prng, 2, 3) || !cluster_has(cluster, WITH(TLS));
    cluster->workload.port = SECURE_PORT;
    cluster->audit = (struct audit_sink){on_audit_line, cluster};
}

static void configure_acls(const struct cluster_node *node, struct config *config)
{
    static const char lines[] =
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n"
        "super.users=User:node;User:" SUPER_USER ";User:ANONYMOUS\n"
        "sasl.mechanism.controller.protocol=PLAIN\n"
        "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=node password=" PLAIN_PASSWORD
        " user_node=" PLAIN_PASSWORD " user_" SUPER_USER "=" PLAIN_PASSWORD " user_" PROBING_USER "=" PLAIN_PASSWORD ";\n"
        "listener.name.secure.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required"
        " username=node password=" PLAIN_PASSWORD ";\n"
        "initial.scram.credentials=SCRAM-SHA-256=[name=node,password=" PLAIN_PASSWORD "]\n"
        "sasl.oauthbearer.jwks.endpoint.url=" JWKS_URL "\n"
        "sasl.oauthbearer.expected.issuer=" JWT_ISSUER "\n"
        "sasl.oauthbearer.expected.audience=" JWT_AUDIENCE "\n"
        "delegation.token.secret.key=" TOKEN_SECRET "\n";
    struct acls *acls = acls_of(node->cluster);
    acls->catching_up_us[node->index] = INT64_MAX;
    enum err err = config_load(config, "simulated", slice_str(lines));
    ASSERT(err == ERR_OK);
    if (!cluster_has(node->cluster, WITH(TLS))) configure_secure_listeners(node, config);
    cluster_set_config(config, "allow.everyone.if.no.acl.found=%s", acls->allows_without_acl ? "true" : "false");
    cluster_set_config(config, "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512%s", acls->has_oauth ? ",OAUTHBEARER" : "");
    cluster_set_config(config, "sasl.mechanism.inter.broker.protocol=%s", acls->brokers_use_scram ? "SCRAM-SHA-256" : "PLAIN");
    cluster_set_config(config, "connections.max.reauth.ms=%lld", (long long)acls->reauth_ms);
    cluster_set_config(config, "delegation.token.max.lifetime.ms=%lld", 2 * (long long)YEAR_MS);
    cluster_set_config(config, "delegation.token.expiry.time.ms=%lld", 3 * (long long)YEAR_MS);
}

static void begin_acls_clients(struct cluster *cluster, struct client *client)
{
    struct acls *acls = acls_of(cluster);
    if (client->index == 0) {
        acls->admin = (struct admin_session){"acl-admin", &acls->history, take_acls_step, .pause_ms = 150};
        session_begin(&acls->admin, cluster, client);
    }
    if (client->index + 1 < cluster->workload.client_count) return;
    acls->prober = (struct admin_session){"prober", &acls->history, acls_probe, .pause_ms = 50,
                                          .dialer = workload_dialer(&cluster->workload, client->env, PROBING_USER)};
    acls->visitor = (struct admin_session){"visitor",         &acls->history,
                                           acls_visit,        acls_on_failed_visit,
                                           .pause_ms = 200,   .dialer = workload_dialer(&cluster->workload, client->env, PROBING_USER),
                                           .reconnects = true};
    session_begin(&acls->prober, cluster, client);
    if (cluster->workload.has_sasl) session_begin(&acls->visitor, cluster, client);
}

/* A controller catches up too fast for probes to meet that moment often. */
static void look_at_authorizer(const struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    int64_t *until_us = &acls_of(cluster)->catching_up_us[node->index];
    const bool is_loaded = node->controller->authorizer->is_loaded;
    *until_us = is_loaded ? min_i64(*until_us, sim_now_us(cluster->sim)) : INT64_MAX;
    if (is_loaded && node->controller->image.index < node->controller_start_index)
        verdict_fail(&cluster->verdict, "U-DENY", "controller %u decides by ACLs from before its start", node->index);
}

static bool have_controllers_caught_up(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->workload.voter_count; i++)
        if (cluster->nodes[i].controller && !cluster->nodes[i].controller->authorizer->is_loaded) return false;
    return true;
}

static void look_at_acls(struct cluster *cluster, const struct checker_view *view, const struct image *newest)
{
    if (view->image) look_at_authorizer(&cluster->nodes[cluster->checker.current_node]);
    (void)metadata_history_look(&acls_of(cluster)->history, newest);
}

static bool have_acls_progressed(struct cluster *cluster, int64_t since_us)
{
    return acls_of(cluster)->history.progress_us >= since_us && acls_of(cluster)->probed_us >= since_us;
}

static void report_acls(struct cluster *cluster, struct seed_run *run)
{
    struct acls *acls = acls_of(cluster);
    seed_count_work(run, "changes of ACLs and credentials", acls->history.committed, 2);
    seed_count(run, "requests allowed", acls->allowed, 3);
    seed_count_work(run, "requests denied", acls->denied, 3);
    seed_count(run, "logins accepted", acls->logins, 6);
    seed_count(run, "logins refused", acls->refused_logins, 6);
    metadata_history_deinit(&acls->history);
}

const struct sim_feature with_acls = {
    "acls",
    15,
    .state_size = sizeof(struct acls),
    .draw = draw_acls,
    .configure = configure_acls,
    .begin_client = begin_acls_clients,
    .look = look_at_acls,
    .has_progressed = have_acls_progressed,
    .is_settled = have_controllers_caught_up,
    .report = report_acls,
};
