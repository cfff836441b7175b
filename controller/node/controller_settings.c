/* Collects what the brokers' heartbeats say of their files, and has controller/control/settings_control.h decide on it. The reports are
 * not replicated: a new active controller waits until it has one from each running broker. */
#include "common/mem.h"
#include "controller/control/settings_control.h"
#include "controller/metadata/cluster_settings.h"
#include "controller/node/controller_internal.h"

#define SETTLE_US 10000000 /* rule C1 */
#define AGAIN_US  1000000

struct file_report {
    int32_t broker_id;
    int64_t broker_epoch;
    char text[];
};

struct file_reports {
    struct map by_broker; /* id -> struct file_report */
    int64_t brokers_changed_us;
};

/* A broker that is still opening its logs is fenced, but runs. Returns false if a report is missing. */
static bool collect_file_reports(const struct controller_node *node, struct arena *arena, struct settings_reports *out)
{
    const struct file_reports *all = node->file_reports;
    const struct image_broker *broker = NULL;
    const char **texts = (const char **)arena_calloc(arena, map_count(&node->image.brokers), sizeof *texts);
    *out = (struct settings_reports){.texts = texts};
    for (uint32_t at = 0; (broker = image_next_broker(&node->image, &at));) {
        if (broker->fenced && !heartbeats_is_connected(&node->heartbeats, broker)) continue;
        const struct file_report *report = map_get(&all->by_broker, MAP_KEY(&broker->id));
        if (!report || report->broker_epoch != broker->epoch) return false;
        texts[out->count++] = report->text;
    }
    out->is_settled = out->count == map_count(&node->image.brokers) || env_now_us(node->env) - all->brokers_changed_us >= SETTLE_US;
    return true;
}

struct slice file_reports_decide(struct controller_node *node, struct control *control)
{
    struct settings_reports reports;
    bool is_complete = collect_file_reports(node, control->arena, &reports);
    if (!is_complete || !reports.is_settled) env_timer_set(node->env, &node->settings_timer, env_now_us(node->env) + AGAIN_US);
    return is_complete ? settings_agree(control, reports) : SLICE_NULL;
}

void file_reports_on_heartbeat(struct controller_node *node, const Skiff__BrokerHeartbeatRequest *heartbeat, int64_t now_us)
{
    struct file_reports *all = node->file_reports;
    struct file_report *before = map_get(&all->by_broker, MAP_KEY(&heartbeat->broker_id));
    size_t size = strlen(heartbeat->file_settings) + 1;
    if (size == 1 || size > CLUSTER_REPORT_MAX || (before && before->broker_epoch == heartbeat->broker_epoch)) return;
    if (before) map_remove(&all->by_broker, MAP_KEY(&before->broker_id));
    mem_free(before);
    struct file_report *report = mem_alloc(sizeof *report + size);
    report->broker_id = heartbeat->broker_id;
    report->broker_epoch = heartbeat->broker_epoch;
    memcpy(report->text, heartbeat->file_settings, size);
    map_put(&all->by_broker, MAP_KEY(&report->broker_id), report);
    env_timer_set(node->env, &node->settings_timer, now_us);
}

void file_reports_on_committed(struct controller_node *node, int64_t now_us)
{
    struct file_reports *all = node->file_reports;
    if (!all || !(node->delta.brokers.count || node->delta.features_changed || node->delta.broker_configs.count)) return;
    if (node->delta.brokers.count) all->brokers_changed_us = now_us;
    env_timer_set(node->env, &node->settings_timer, now_us);
}

void file_reports_begin(struct controller_node *node, int64_t now_us)
{
    struct file_reports *all = node->file_reports = mem_alloc(sizeof *all);
    *all = (struct file_reports){.brokers_changed_us = now_us};
    map_init(&all->by_broker, image_seed(&node->image));
}

void file_reports_end(struct controller_node *node)
{
    struct file_reports *all = node->file_reports;
    if (!all) return;
    env_timer_clear(node->env, &node->settings_timer);
    MAP_FOR_EACH (&all->by_broker, struct file_report, report) mem_free(report);
    map_deinit(&all->by_broker);
    mem_free(all);
    node->file_reports = NULL;
}
