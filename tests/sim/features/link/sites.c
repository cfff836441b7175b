/* The three ways in which a run has a link. See sites.h. */
#include "tests/sim/features/link/sites.h"

#include "tests/sim/cluster/cluster.h"

#define CLOSING_MS 100 /* the checks' connections close, and free their memory */

/* ---- the preset ---- */

void sites_run(struct seed_run *run)
{
    struct sim *sim = seed_create_sim(run);
    struct sites *s = sites_create(sim, run, NULL);
    s->active = sites_add_site(s, "east", SITE_NODES);
    s->standby = sites_add_site(s, "west", SITE_NODES);
    sites_begin(s);
    sites_take_steps(s, prng_range(&s->prng, 2, 3), true);
    bool shortens = prng_chance(&s->prng, 1, 4) && seed_allows(run, "step", &s->prng);
    if (shortens) sites_shorten_copy(s);
    seed_count(run, "shortened copies", shortens, 50);
    bool misses_cut = prng_chance(&s->prng, 1, 3) && seed_allows(run, "step", &s->prng);
    if (misses_cut) sites_miss_cut(s);
    seed_count(run, "missed cuts", misses_cut, 50);
    sites_report(s, 10);
    seed_count(run, "records acknowledged", (uint64_t)s->acked_count, 1);
    seed_count(run, "virtual seconds", (uint64_t)sim_now_us(sim) / SIM_SECOND, 1);
    run->hash = sim_hash(sim);
    sites_pass(s, CLOSING_MS);
    sites_destroy(s);
    sim_destroy(sim);
}

/* ---- both features: the link goes on while the operators of later features work, and is promoted in the end ---- */

static struct sites **sites_of(const struct cluster *cluster)
{
    return cluster_state(cluster, cluster_has(cluster, WITH(STANDBY)) ? SIM_FEATURE_STANDBY : SIM_FEATURE_LINK_SOURCE);
}

static struct sites *begin_operating(struct cluster *cluster)
{
    struct sites *s = *sites_of(cluster) = sites_create(cluster->sim, cluster->run, cluster);
    s->is_operating = true;
    return s;
}

static void end_operating(struct sites *s)
{
    s->injects = s->is_operating = false;
    sites_heal(s);
    s->cluster->injects = !s->cluster->options->is_calm;
}

static void report_link(struct cluster *cluster, struct seed_run *run)
{
    struct sites *s = *sites_of(cluster);
    if (!s) return;
    sites_report(s, 40);
    seed_count_work(run, "promotions", s->counts.whole_promotions + s->counts.accepted_losses, 10);
    sites_destroy(s);
}

/* ---- the cluster is the standby of a small one ---- */

static void operate_standby(struct cluster *cluster)
{
    struct sites *s = begin_operating(cluster);
    s->active = sites_add_site(s, "east", SITE_NODES);
    s->standby = site_of_cluster(cluster, &s->checker);
    sites_begin(s);
    sites_take_steps(s, 1, false);
    s->is_writing = true;
    end_operating(s);
}

/* The other features' checks of the end want logs that stand still. */
static bool is_standby_settled(struct cluster *cluster)
{
    struct sites *s = *sites_of(cluster);
    if (!s || cluster->phase != PHASE_END) return true;
    s->is_writing = false;
    return sites_are_clients_idle(s);
}

static void promote_standby(struct cluster *cluster)
{
    struct sites *s = *sites_of(cluster);
    sites_settle(s);
    sites_promote(s);
    sites_check_acked(s, false);
    sites_pass(s, CLOSING_MS);
}

const struct sim_feature with_standby = {
    "standby",
    2,
    .excluded = WITH(OS_FLUSH) | WITH(LINK_SOURCE),
    .has_coordinator = true,
    .state_size = sizeof(struct sites *),
    .operate = operate_standby,
    .is_settled = is_standby_settled,
    .finish = promote_standby,
    .report = report_link,
};

/* ---- a small cluster copies the topics and groups of all clients ---- */

static void operate_link_source(struct cluster *cluster)
{
    struct sites *s = begin_operating(cluster);
    char brokers[160], words[256];
    s->active = site_of_cluster(cluster, &s->checker);
    s->standby = sites_add_site(s, "west", prng_chance(&s->prng, 1, 2) ? SITE_NODES : 1);
    sites_heal(s);
    sites_begin_faults(s);
    sites_pass(s, prng_range(&s->prng, 1000, 3000));
    site_list_brokers(s->active, 0, brokers);
    (void)snprintf(words, sizeof words, "create link --source %s --topic topic* --topic _schemas", brokers);
    s->injects = true;
    sites_insist(s, words, "exists already");
    s->injects = true;
    sites_pass(s, prng_range(&s->prng, 1000, 8000));
    if (prng_chance(&s->prng, 1, 3) && seed_allows(s->run, "drill", NULL)) {
        s->counts.drills++;
        sites_insist(s, "failover link", NULL);
        sites_insist(s, "follow link", NULL);
    }
    end_operating(s);
}

static void promote_copy_of_cluster(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->workload.client_count; i++) sim_node_crash(cluster->workload.client_nodes[i], SIM_CRASH_PROCESS);
    sites_promote(*sites_of(cluster));
    sites_pass(*sites_of(cluster), CLOSING_MS);
}

const struct sim_feature with_link_source = {
    "link-source",
    .percent = 8,
    .state_size = sizeof(struct sites *),
    .operate = operate_link_source,
    .finish = promote_copy_of_cluster,
    .report = report_link,
};
