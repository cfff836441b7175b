/* Faults in both clusters and between them, and the operator's commands. See sites.h. */
#include "tests/sim/link_scenario/sites.h"

#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#define FAULT_TICK_US (100L * SIM_MS)

void sites_fail(const struct sites *s, const char *id, const char *format, ...)
{
    char text[480];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    verdict_fail(&s->run->verdict, id, "at %lld ms: %s", (long long)sim_now_us(s->sim) / SIM_MS, text);
    _exit(1);
}

const struct image *site_image(const struct fixture *f)
{
    const struct image *newest = NULL;
    for (const struct fixture_node *node = f->nodes; node < f->nodes + SITE_NODES; node++) {
        const struct image *image = sim_node_is_running(node->host.node) ? broker_node_image(node->broker) : NULL;
        if (image && (!newest || image->index > newest->index)) newest = image;
    }
    return newest;
}

const struct fixture_node *site_leader(const struct fixture *f, const char *topic, int32_t partition)
{
    const struct image *image = site_image(f);
    const struct image_topic *found = image ? image_topic_by_name(image, slice_str(topic)) : NULL;
    int32_t leader = found && partition < found->partition_count ? found->partitions[partition].leader : NO_LEADER;
    return leader == NO_LEADER ? NULL : &f->nodes[leader];
}

void site_crash(const struct fixture *f, enum sim_crash how)
{
    for (int i = 0; i < SITE_NODES; i++) sim_node_crash(f->nodes[i].host.node, how);
}

static void cut_off_from(struct sites *s, const struct sim_node *node, const struct fixture *others)
{
    for (int i = 0; i < SITE_NODES; i++) {
        if (others->nodes[i].host.node == node) continue;
        sim_net_block(s->sim, node, others->nodes[i].host.node);
        sim_net_block(s->sim, others->nodes[i].host.node, node);
    }
}

void sites_separate(struct sites *s)
{
    for (int i = 0; i < SITE_NODES; i++) cut_off_from(s, s->standby->nodes[i].host.node, s->active);
}

void sites_heal(struct sites *s)
{
    sim_net_heal(s->sim);
    s->heal_at_us = 0;
    for (int i = 0; i < 2 * SITE_NODES; i++) {
        const struct fixture *f = i < SITE_NODES ? s->active : s->standby;
        struct sim_node *node = f->nodes[i % SITE_NODES].host.node;
        sim_disk_set_capacity(node, INT64_C(1) << 40);
        if (sim_node_is_running(node))
            sim_node_resume(node);
        else if (f != s->lost)
            sim_node_start(node);
    }
}

static void inject_site_fault(struct sites *s, struct prng *prng)
{
    bool is_active = prng_chance(prng, 1, 2);
    const struct fixture *f = is_active ? s->active : s->standby;
    struct sim_node *node = f->nodes[prng_below(prng, SITE_NODES)].host.node;
    if (!sim_node_is_running(node)) return;
    if (!s->heal_at_us) s->heal_at_us = sim_now_us(s->sim) + prng_range(prng, 100, 4000) * SIM_MS;
    s->fault_count++;
    switch (prng_below(prng, 11)) {
    case 0: sim_node_crash(node, SIM_CRASH_POWER); break;
    case 1: site_crash(f, SIM_CRASH_POWER); break;
    case 2: sim_node_pause(node); break;
    case 3: cut_off_from(s, node, f); break;
    case 4: cut_off_from(s, node, is_active ? s->standby : s->active); break;
    case 5: sites_separate(s); break;
    case 6: sim_net_cut(s->sim, node, NULL); break;
    case 7: sim_disk_stall_commits(node, s->heal_at_us); break;
    case 8: sim_disk_set_capacity(node, sim_disk_used(node)); break;
    default: sim_node_crash(node, SIM_CRASH_PROCESS);
    }
}

static void on_sites_tick(void *context)
{
    struct sites *s = context;
    struct prng prng;
    if (s->heal_at_us && sim_now_us(s->sim) >= s->heal_at_us) sites_heal(s);
    if (prng_chance(&s->faults, 1, s->heal_at_us ? 40 : 15) && s->injects && seed_allows(s->run, "fault", &prng))
        inject_site_fault(s, &prng);
    sim_at(s->sim, sim_now_us(s->sim) + FAULT_TICK_US, on_sites_tick, s);
}

void sites_begin_faults(struct sites *s) { on_sites_tick(s); }

bool sites_command(struct sites *s, const char *words)
{
    struct command_host host = {s->sim, s->console.node, &s->prng, .verdict = &s->run->verdict};
    char line[256];
    if (s->injects) host.lag_us = prng_range(&s->prng, 0, 20) * SIM_MS;
    if (s->injects && prng_chance(&s->prng, 1, 4)) host.waits_left = prng_range(&s->prng, 4, 16 << prng_below(&s->prng, 5));
    (void)snprintf(host.brokers, sizeof host.brokers, "%s:%d", s->standby->nodes[prng_below(&s->prng, SITE_NODES)].host.name, BROKER_PORT);
    (void)snprintf(line, sizeof line, "link %s", words);
    bool has_succeeded = command_run(&host, line, s->complaint);
    if (s->run->verdict.id) _exit(1);
    return has_succeeded;
}
