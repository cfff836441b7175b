/* `skiff link list` and `status`. */
#include "broker/cli/command/table.h"
#include "broker/cli/link/link_run_internal.h"
#include "broker/client/views/problems.h"
#include "common/checked.h"
#include "common/os/terminal.h"

#define TREND_MS 1000

static void put_lag_cells(struct table *table, struct link_lag lag)
{
    table_put(table, slice_str(link_state_name(lag.state)));
    table_put_number(table, lag.records);
    table_put(table, lag.ms < 0 ? SLICE_LITERAL("-") : arena_printf(table->arena, "%.1f", (double)lag.ms / 1e3));
}

static void print_link_json(const struct link_run *run, int64_t left_s)
{
    struct json json = {.print = terminal_print_json};
    json_begin_object(&json, NULL);
    link_view_put_json(&run->view, &json, run->arena);
    json_put_known(&json, "seconds_left", left_s);
    json_end(&json);
}

bool link_list(struct link_run *run)
{
    const Skiff__LinkAnswer *all = link_cluster_query(&run->own, ANY_BROKER, 0, PB_NEW(run->arena, link_query));
    struct table table;
    if (!all) return link_run_fail(run, "the links are unknown");
    table_begin(&table, run->arena, "LINK,SOURCE,TOPICS,STATE,LAG,SECONDS");
    for (size_t i = 0; i < all->n_links; i++) {
        run->selection.name = all->links[i]->name;
        if (!link_run_load(run)) return false;
        if (run->view.link && cli_has(run->command, "--json")) print_link_json(run, -1);
        table_put(&table, slice_str(all->links[i]->name));
        table_put(&table, slice_str(all->links[i]->source));
        table_put_number(&table, (int64_t)run->view.topic_count);
        put_lag_cells(&table, link_lag_of(run->view.topics, run->view.topic_count));
    }
    if (!cli_has(run->command, "--json")) table_print(&table);
    return true;
}

static void print_link_topics(const struct link_run *run)
{
    struct table table;
    table_begin(&table, run->arena, "TOPIC,PARTITIONS,STATE,LAG,SECONDS");
    LINKED_EACH (topic, &run->view) {
        table_put(&table, slice_str(topic->name));
        table_put_number(&table, topic->count);
        put_lag_cells(&table, link_lag_of(topic, 1));
    }
    table_print(&table);
}

static void print_link_outlook(const struct link_run *run, struct link_lag lag, int64_t left_s)
{
    const Skiff__LinkSyncStatus *sync = run->view.sync;
    struct link_lines blockers = link_view_blockers(&run->view, run->view.link->is_skiff ? 0 : LINK_QUIET_MS, run->arena);
    if (lag.records > 0 && left_s > 0) link_print(run, "lag: %lld records, about %lld s left", (long long)lag.records, (long long)left_s);
    if (lag.records > 0 && left_s < 0)
        link_print(run, "lag: %lld records, and it has not shrunk in the last second", (long long)lag.records);
    if (sync && sync->offsets_age_ms >= 0) link_print(run, "group offsets: as of %.1f s ago", (double)sync->offsets_age_ms / 1e3);
    for (size_t i = 0; sync && i < sync->n_problems; i++) link_lines_add(&blockers, sync->problems[i]);
    if (blockers.count == 0 && (!sync || sync->offsets_age_ms < 0))
        link_lines_add(&blockers, run->view.topic_count ? "the group offsets are not copied yet" : "it has no topic yet");
    link_print(run, blockers.count ? "a promotion is blocked:" : "ready for a promotion");
    for (size_t i = 0; i < min_size(blockers.count, LINK_LINES_MAX); i++) link_print(run, "  %s", blockers.first[i]);
    if (blockers.count > LINK_LINES_MAX) link_print(run, "  and %zu more; --topic narrows the list", blockers.count - LINK_LINES_MAX);
}

bool link_status(struct link_run *run)
{
    struct link_lag lag = link_lag_of(run->view.topics, run->view.topic_count);
    int64_t left_s = lag.ms == 0 ? 0 : -1;
    if (lag.records > 0 && lag.ms != 0) {
        int64_t before = lag.records, began_us = client_now_us(run->client);
        if (!link_run_poll(run, arena_mark(run->arena), TREND_MS)) return false;
        lag = link_lag_of(run->view.topics, run->view.topic_count);
        double seconds = (double)(client_now_us(run->client) - began_us) / 1e6;
        if (lag.records >= 0 && lag.records < before)
            left_s = (int64_t)(seconds * (double)lag.records / (double)(before - lag.records)) + (lag.records > 0);
    }
    if (cli_has(run->command, "--json")) {
        print_link_json(run, left_s);
        return true;
    }
    const Skiff__Link *link = run->view.link;
    const Skiff__LinkSyncStatus *sync = run->view.sync;
    link_print(run, "link %s from %s (cluster %s)%s", link->name, link->source, link->cluster_id, link->is_paused ? ", paused" : "");
    print_link_topics(run);
    if (lag.state != LINK_OWN)
        print_link_outlook(run, lag, left_s);
    else
        link_print(run, "ended: the topics are writable, and the source is watched until `skiff link delete %s`", link->name);
    struct findings findings = {.client = run->client};
    findings_check_link(&findings, &run->view);
    for (const struct finding *each = findings.first; each; each = each->next)
        link_print(run, "warning: %s; see %s", each->text, each->kind.manual);
    for (size_t i = 0; sync && lag.state == LINK_OWN && i < sync->n_problems; i++) link_print(run, "note: %s", sync->problems[i]);
    for (size_t i = 0; sync && i < sync->n_notes; i++) link_print(run, "note: %s", sync->notes[i]);
    return true;
}
