/* The course of a scenario. See scenario.h. */
#include "tests/sim/tier_scenario/scenario.h"

#include <stdarg.h>
#include <unistd.h>

static const char scenario_settings[] = "remote.log.storage.system.enable=true\nremote.log.manager.task.interval.ms=100\n"
                                        "remote.log.cache.bytes=32768\nlog.retention.check.interval.ms=100\nreplica.fetch.backoff.ms=100";

void scenario_fail(const struct scenario *s, const char *id, const char *format, ...)
{
    char text[512];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    verdict_fail(&s->run->verdict, id, "at %lld ms: %s", (long long)sim_now_us(s->sim) / SIM_MS, text);
    _exit(1);
}

static void note_step(const struct scenario *s, const char *name)
{
    seed_tell(s->run, "%s at %lld ms", name, (long long)sim_now_us(s->sim) / SIM_MS);
}

/* The two clusters share nothing but the store. */
static void add_scenario_nodes(struct scenario *s, int32_t count)
{
    uint64_t hosts = (UINT64_C(1) << (count + 1)) - 1;
    s->cluster = fixture_add_nodes(s->sim, "node", scenario_settings, count);
    s->clone = fixture_add_nodes(s->sim, "clone", scenario_settings, count);
    sim_net_partition(s->sim, hosts, hosts << (count + 1));
    for (int32_t id = 0; id < count; id++) {
        s->cluster->nodes[id].own_settings = SCENARIO_STORE;
        s->clone->nodes[id].own_settings = SCENARIO_STORE;
        sim_node_start(s->cluster->nodes[id].host.node);
    }
    SCENARIO_AWAIT(s, "N-STUCK", fixture_is_active(s->cluster));
}

static void begin_scenario(struct scenario *s)
{
    int32_t brokers[] = {0, 1, 2}, count = prng_chance(&s->prng, 1, 4) ? 1 : 3;
    sim_store_faults(s->sim)->ignores_conditions = prng_chance(&s->prng, 1, 3);
    sim_store_faults(s->sim)->checksums = (enum sim_checksums)prng_below(&s->prng, SIM_CHECKSUMS_KINDS);
    sim_store_faults(s->sim)->late_us = prng_range(&s->prng, 0, 1000) * SIM_MS;
    add_scenario_nodes(s, count);
    fixture_connect(s->cluster);
    fixture_create_topic_on(s->cluster, SCENARIO_TOPIC, brokers, count);
    s->topic_id = fixture_topic(s->cluster, 0, SCENARIO_TOPIC)->id;
    (void)snprintf(s->cluster_id, sizeof s->cluster_id, "%s", scenario_image(s)->cluster_id);
    scenario_set_topic(s, s->cluster, "min.insync.replicas", count > 1 ? "2" : "1");
    scenario_set_topic(s, s->cluster, "segment.ms", "100");
    scenario_set_topic(s, s->cluster, "remote.log.delete.on.disable", "true");
    scenario_write(s);
    scenario_snapshot_for_clone(s);
    scenario_set_topic(s, s->cluster, "remote.storage.enable", "true");
    SCENARIO_AWAIT(s, "N-STUCK", scenario_image(s)->store_owner.generation > 0);
}

static void check_clone_keeps_out(const struct scenario *s)
{
    uint64_t changes = sim_store_change_count(s->sim, s->clone->nodes[s->cloned_id].host.node);
    if (changes > 0) scenario_fail(s, "O-OWNER", "the clone has written or deleted %llu objects", (unsigned long long)changes);
}

static void take_scenario_step(struct scenario *s)
{
    enum scenario_fault fault = (enum scenario_fault)prng_below(&s->prng, SCENARIO_FAULTS);
    scenario_set_topic(s, s->cluster, "local.retention.bytes", prng_chance(&s->prng, 2, 3) ? "0" : "-2");
    scenario_write(s);
    sim_run_for(s->sim, prng_range(&s->prng, 0, 500) * SIM_MS);
    if (prng_chance(&s->prng, 1, 3)) scenario_snapshot_for_clone(s);
    note_step(s, scenario_fault_name(fault));
    s->counts[fault] += scenario_inject(s, fault);
    check_clone_keeps_out(s);
    if (prng_chance(&s->prng, 1, 3)) scenario_read_all(s);
}

void scenario_run(struct seed_run *run)
{
    struct scenario *s = mem_alloc(sizeof *s);
    s->sim = seed_create_sim(run);
    s->prng = sim_prng(s->sim, "tier scenario");
    s->run = run;
    s->only_voter = -1;
    begin_scenario(s);
    for (int64_t steps = prng_range(&s->prng, 3, 7); steps > 0; steps--)
        if (seed_allows(run, "step", &s->prng)) take_scenario_step(s);
    note_step(s, "the end");
    scenario_offload(s);
    scenario_read_all(s);
    check_clone_keeps_out(s);
    for (enum scenario_fault fault = 0; fault < SCENARIO_FAULTS; fault++) seed_count(run, scenario_fault_name(fault), s->counts[fault], 30);
    run->hash = sim_hash(s->sim);
    caller_end(&s->clone->caller);
    fixture_end(s->cluster);
    mem_free(s->clone);
    mem_free(s);
}
