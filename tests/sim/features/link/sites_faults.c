/* Faults in both clusters and between them, and the operator's commands. See sites.h. */
#include "common/array.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/features/link/sites.h"

#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#define FAULT_TICK_US      (100L * SIM_MS)
#define TRIES_UNDER_FAULTS 3
#define SITE_SETTINGS                                                                                                                      \
    "offsets.topic.num.partitions=1\ntransaction.state.log.num.partitions=1\nlog.cleaner.backoff.ms=300\n"                                 \
    "log.cleaner.dedupe.buffer.size=1100000\nlog.retention.check.interval.ms=500\nlog.initial.task.delay.ms=500\n"                         \
    "broker.session.timeout.ms=3000\nbroker.heartbeat.interval.ms=500\nreplica.fetch.backoff.ms=100\nreplica.lag.time.max.ms=4000\n"       \
    "replica.socket.timeout.ms=4000\nlog.dir.reserved.bytes=0\nauto.leader.rebalance.enable=true\ntransaction.hanging.grace.ms=2000"

struct sites *sites_create(struct sim *sim, struct seed_run *run, struct cluster *cluster)
{
    struct sites *s = mem_alloc(sizeof *s);
    s->sim = sim;
    s->run = run;
    s->cluster = cluster;
    s->prng = sim_prng(sim, "sites");
    s->faults = sim_prng(sim, "faults of sites");
    host_add(&s->clients, sim, "site-clients", (struct host_program){0});
    host_add(&s->console, sim, "site-operator", (struct host_program){0});
    host_start_idle(&s->checker, sim, "site-checker");
    return s;
}

static void destroy_site(struct site *site)
{
    if (site->fixture) {
        site_crash(site, SIM_CRASH_PROCESS);
        sim_node_crash(site->fixture->client.node, SIM_CRASH_PROCESS);
    }
    mem_free(site->fixture);
    mem_free(site);
}

void sites_destroy(struct sites *s)
{
    caller_end(&s->active->caller);
    caller_end(&s->standby->caller);
    sim_node_crash(s->clients.node, SIM_CRASH_PROCESS);
    sim_node_crash(s->checker.node, SIM_CRASH_PROCESS);
    destroy_site(s->active);
    destroy_site(s->standby);
    mem_free(s);
}

struct site *sites_add_site(struct sites *s, const char *name, int32_t count)
{
    static const char *const variants[] = {"", "num.shards=2", "log.flush.direct.min.bytes=1\nreplica.fetch.max.bytes=300",
                                           "max.incremental.fetch.session.cache.slots=2"};
    struct fixture *f = fixture_add_nodes(s->sim, name, SITE_SETTINGS, count);
    for (int i = 0; i < count; i++) f->nodes[i].own_settings = variants[prng_below(&s->prng, ARRAY_COUNT(variants))];
    if (s->cluster) sim_net_set_window(s->sim, 4 << 10, 256 << 10); /* the fixture has widened it */
    return site_of_fixture(f, &s->checker);
}

void sites_fail(const struct sites *s, const char *id, const char *format, ...)
{
    char text[480];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (s->cluster && s->cluster->verdict.id) s->run->verdict = s->cluster->verdict;
    verdict_fail(&s->run->verdict, id, "at %lld ms: %s", (long long)sim_now_us(s->sim) / SIM_MS, text);
    _exit(1);
}

void sites_pass(const struct sites *s, int64_t duration_ms)
{
    sim_run_for(s->sim, duration_ms * SIM_MS);
    if (s->cluster && s->cluster->verdict.id) sites_fail(s, s->cluster->verdict.id, "%s", s->cluster->verdict.text);
}

/* ---- faults: the simulator's cluster has its own ---- */

void site_crash(const struct site *site, enum sim_crash how) { SITE_EACH(node, site) sim_node_crash(node->host.node, how); }

static void connect_with(struct sites *s, const struct sim_node *node, const struct site *others,
                         void (*change)(struct sim *sim, const struct sim_node *from, const struct sim_node *to))
{
    SITE_EACH(other, others)
    {
        if (other->host.node == node) continue;
        change(s->sim, node, other->host.node);
        change(s->sim, other->host.node, node);
    }
}

void sites_separate(struct sites *s) { SITE_EACH(node, s->standby) connect_with(s, node->host.node, s->active, sim_net_block); }

/* The nodes of the other site get a stale DNS answer for this node. `reached` NULL ends that. */
static void misdirect_other_site(const struct sites *s, const struct site *site, const struct sim_node *named, struct sim_node *reached)
{
    SITE_EACH(other, site == s->active ? s->standby : s->active) sim_net_misdirect(other->host.node, named, reached);
}

static void heal_site(struct sites *s, const struct site *site)
{
    if (!site->fixture) return;
    SITE_EACH(each, site)
    {
        struct sim_node *node = each->host.node;
        connect_with(s, node, s->active, sim_net_unblock);
        connect_with(s, node, s->standby, sim_net_unblock);
        misdirect_other_site(s, site, node, NULL);
        sim_disk_set_capacity(node, INT64_C(1) << 40);
        if (sim_node_is_running(node))
            sim_node_resume(node);
        else if (site != s->lost)
            sim_node_start(node);
    }
}

void sites_heal(struct sites *s)
{
    s->heal_at_us = 0;
    heal_site(s, s->active);
    heal_site(s, s->standby);
}

void sites_calm(struct sites *s)
{
    s->injects = false;
    sites_heal(s);
    if (s->cluster && s->cluster->injects) faults_heal(s->cluster);
    SITES_AWAIT(s, "N-STUCK", site_is_active(s->standby) && (s->lost || site_is_active(s->active)));
}

static void inject_site_fault(struct sites *s, struct prng *prng)
{
    bool is_active = prng_chance(prng, 1, 2);
    const struct site *site = is_active ? s->active : s->standby;
    struct sim_node *node = site->nodes[prng_below(prng, (uint64_t)site->count)].host.node;
    if (!site->fixture || !sim_node_is_running(node)) return;
    if (!s->heal_at_us) s->heal_at_us = sim_now_us(s->sim) + prng_range(prng, 100, 4000) * SIM_MS;
    s->counts.faults++;
    switch (prng_below(prng, 11)) {
    case 0: sim_node_crash(node, SIM_CRASH_POWER); break;
    case 1: site_crash(site, SIM_CRASH_POWER); break;
    case 2: sim_node_pause(node); break;
    case 3: connect_with(s, node, site, sim_net_block); break;
    case 4: connect_with(s, node, is_active ? s->standby : s->active, sim_net_block); break;
    case 5: sites_separate(s); break;
    case 6:
        sim_net_cut(s->sim, node, NULL);
        misdirect_other_site(s, site, node, site->nodes[prng_below(prng, (uint64_t)site->count)].host.node);
        break;
    case 7: sim_disk_stall_commits(node, s->heal_at_us); break;
    case 8: sim_disk_set_capacity(node, sim_disk_used(node)); break;
    default: sim_node_crash(node, SIM_CRASH_PROCESS);
    }
}

static void on_sites_tick(void *context)
{
    struct sites *s = context;
    struct prng prng;
    bool injects = s->injects && !(s->cluster && s->cluster->options->is_calm);
    if (s->cluster && s->is_operating && injects) s->cluster->injects = true;
    if (s->heal_at_us && sim_now_us(s->sim) >= s->heal_at_us) sites_heal(s);
    if (prng_chance(&s->faults, 1, s->heal_at_us ? 40 : 15) && injects && seed_allows(s->run, "fault", &prng)) inject_site_fault(s, &prng);
    sim_at(s->sim, sim_now_us(s->sim) + FAULT_TICK_US, on_sites_tick, s);
}

void sites_begin_faults(struct sites *s) { on_sites_tick(s); }

/* ---- commands ---- */

bool sites_command(struct sites *s, const char *format, ...)
{
    struct command_host host = {s->sim, s->console.node, &s->prng, .verdict = &s->run->verdict, .output = s->output};
    char line[512] = "link ";
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line + strlen(line), sizeof line - strlen(line), format, arguments);
    va_end(arguments);
    if (s->injects) host.lag_us = prng_range(&s->prng, 0, 20) * SIM_MS;
    if (s->injects && prng_chance(&s->prng, 1, 4)) host.waits_left = prng_range(&s->prng, 4, 16 << prng_below(&s->prng, 5));
    site_list_brokers(s->standby, prng_next(&s->prng) >> 1, host.brokers);
    bool has_succeeded = command_run(&host, line, s->complaint);
    if (s->run->verdict.id) _exit(1);
    return has_succeeded;
}

void sites_insist(struct sites *s, const char *words, const char *done)
{
    for (int i = 0; s->injects && i < TRIES_UNDER_FAULTS; i++) {
        if (sites_command(s, "%s", words)) return;
        sites_pass(s, 1000);
    }
    sites_calm(s);
    SITES_AWAIT(s, "N-STUCK", sites_try_command(s, words) || (done && strstr(s->complaint, done)));
}
