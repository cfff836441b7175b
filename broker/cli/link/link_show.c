/* `skiff link list` and `status`. */
#include "broker/cli/command/table.h"
#include "broker/cli/link/link_run_internal.h"
#include "broker/client/views/link_health.h"
#include "broker/client/views/problems.h"
#include "common/checked.h"
#include "common/os/terminal.h"

#define TREND_MS     1000
#define LINE_COLUMNS 120
#define NAMES_MAX    10 /* in one line */

static struct slice seconds_cell(struct arena *arena, int64_t ms)
{
    return ms < 0 ? SLICE_LITERAL("-") : arena_printf(arena, "%.1f", (double)ms / 1e3);
}

static void put_lag_cells(struct table *table, struct link_lag lag)
{
    table_put(table, slice_str(link_state_name(lag.state)));
    table_put_number(table, lag.records);
    table_put(table, seconds_cell(table->arena, lag.ms));
}

/* -1: the link has stored none, or the view is without it. */
static int64_t exact_moment_age_ms(const struct link_run *run)
{
    const Skiff__LinkMoment *moment = run->view.exact_moment;
    return moment ? max_i64(env_wall_ms(client_env(run->client)) - moment->wall_ms, 0) : -1;
}

static void print_link_json(const struct link_run *run, int64_t left_s)
{
    struct json json = {.print = terminal_print_json};
    json_begin_object(&json, NULL);
    link_put_json(&run->view, &json, run->arena);
    json_put_known(&json, "seconds_left", left_s);
    json_put_known(&json, "exact_moment_age_ms", exact_moment_age_ms(run));
    json_end(&json);
}

bool link_list(struct link_run *run)
{
    const Skiff__LinkAnswer *all = link_cluster_query(&run->own, ANY_BROKER, 0, PB_NEW(run->arena, link_query));
    struct table table;
    if (!all) return link_run_fail(run, "the links are unknown");
    table_begin(&table, run->arena, "LINK,SOURCE,TOPICS,STATE,LAG,SECONDS,FAILOVER-LOSS,HEALTH");
    for (size_t i = 0; i < all->n_links; i++) {
        run->selection.name = all->links[i]->name;
        if (!link_run_load(run)) return false;
        if (!run->view.link) continue;
        struct link_health health = link_health_of(&run->view, run->arena);
        if (cli_has(run->command, "--json")) print_link_json(run, -1);
        table_put(&table, slice_str(all->links[i]->name));
        table_put(&table, slice_str(all->links[i]->source));
        table_put_number(&table, (int64_t)run->view.topic_count);
        put_lag_cells(&table, link_view_lag(&run->view));
        table_put(&table, health.loss_ms < 0 ? SLICE_LITERAL("-") : arena_printf(run->arena, "%.1fs", (double)health.loss_ms / 1e3));
        table_put(&table, slice_str(link_fitness_name(health.fitness)));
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
        put_lag_cells(&table, link_lag_of(topic));
    }
    table_print(&table);
}

static void print_link_options(const struct link_run *run)
{
    struct cli_texts words = link_option_words(run->arena, run->view.link);
    const char *line = "options:";
    for (size_t i = 0; i < words.count; i++) {
        if (i > 0 && strlen(line) + strlen(words.at[i]) >= LINE_COLUMNS) {
            link_print(run, "%s", line);
            line = " ";
        }
        line = ARENA_TEXT(run->arena, "%s %s", line, words.at[i]);
    }
    link_print(run, "%s", line);
}

static void print_link_lines(const struct link_run *run, const char *prefix, const struct link_lines *lines)
{
    for (size_t i = 0; i < min_size(lines->count, LINK_LINES_MAX); i++) link_print(run, "%s%s", prefix, lines->first[i]);
    if (lines->count > LINK_LINES_MAX) link_print(run, "%sand %zu more; --topic narrows the list", prefix, lines->count - LINK_LINES_MAX);
}

static void print_link_health(const struct link_run *run, const struct link_health *health)
{
    const char *name = link_fitness_name(health->fitness);
    const char *but = health->dropped_count
                          ? ARENA_TEXT(run->arena, ", apart from %zu topic(s) that the source no longer has", health->dropped_count)
                          : "";
    double seconds = (double)health->loss_ms / 1e3;
    if (health->loss_ms < 0)
        link_print(run, "%s: it is unknown how much a failover would lose", name);
    else if (health->fitness == LINK_HEALTHY)
        link_print(run, "%s%s: a failover would lose at most the last %.1f s", name, but, seconds);
    else
        link_print(run, "%s: a failover would lose the last %.1f s%s%s", name, seconds,
                   health->loss_records > 0 ? ARENA_TEXT(run->arena, ", and at least %lld records", (long long)health->loss_records) : "",
                   health->may_lack_topics ? ", besides any topic that is not copied" : "");
    print_link_lines(run, "  ", &health->reasons);
    print_link_lines(run, "warning: ", &health->warnings);
}

static void print_some_names(const struct link_run *run, const char *label, const struct link_lines *names)
{
    const char *text = "";
    for (size_t i = 0; i < min_size(names->count, NAMES_MAX); i++)
        text = ARENA_TEXT(run->arena, "%s%s%s", text, i ? ", " : "", names->first[i]);
    if (names->count > NAMES_MAX) text = ARENA_TEXT(run->arena, "%s and %zu more", text, names->count - NAMES_MAX);
    if (names->count > 0) link_print(run, "  %s %s", label, text);
}

/* In a healthy link, only the source's clients keep a partition from being promoted. */
static void print_source_clients(const struct link_run *run, int64_t quiet_ms)
{
    struct link_lines written = {0}, unfinished = {0}, groups = link_view_active_group_names(&run->view);
    LINKED_EACH (topic, &run->view) {
        bool is_written = false, is_unfinished = false;
        for (int32_t i = 0; i < topic->count && !topic->linked->has_ended && !linked_view_is_deleted(topic); i++) {
            is_written |= link_partition_blocker(topic->rows[i], quiet_ms, run->arena) != NULL;
            is_unfinished |= topic->rows[i]->stable_end < topic->rows[i]->high_watermark;
        }
        if (is_written) link_lines_add(is_unfinished ? &unfinished : &written, topic->name);
    }
    link_print(run, "the source is in use; before a promotion, stop these clients:");
    print_some_names(run, "producers of", &written);
    print_some_names(run, "producers with an open transaction in", &unfinished);
    print_some_names(run, "consumers of group", &groups);
}

static void print_link_outlook(const struct link_run *run, const struct link_health *health, struct link_lag lag, int64_t left_s)
{
    const Skiff__LinkSyncStatus *sync = run->view.sync;
    int64_t quiet_ms = run->view.link->is_skiff ? 0 : LINK_QUIET_MS;
    if (lag.records > 0 && left_s > 0) link_print(run, "lag: %lld records, about %lld s left", (long long)lag.records, (long long)left_s);
    if (lag.records > 0 && left_s < 0 && health->fitness != LINK_HEALTHY)
        link_print(run, "lag: %lld records, and it has not shrunk in the last second", (long long)lag.records);
    if (sync && sync->offsets_age_ms >= 0) link_print(run, "group offsets: as of %.1f s ago", (double)sync->offsets_age_ms / 1e3);
    if (run->view.exact_moment) link_print(run, "failover --exact: would go back %.1f s", (double)exact_moment_age_ms(run) / 1e3);
    if (health->fitness != LINK_HEALTHY)
        link_print(run, "a promotion is blocked: see above");
    else if (link_view_blockers(&run->view, quiet_ms, run->arena).count > 0)
        print_source_clients(run, quiet_ms);
    else
        link_print(run, "ready for a promotion");
}

bool link_status(struct link_run *run)
{
    struct link_lag lag = link_view_lag(&run->view);
    int64_t left_s = lag.ms == 0 ? 0 : -1;
    if (lag.records > 0 && lag.ms != 0) {
        int64_t before = lag.records, began_us = client_now_us(run->client);
        if (!link_run_poll(run, arena_mark(run->arena), TREND_MS)) return false;
        lag = link_view_lag(&run->view);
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
    struct link_health health = link_health_of(&run->view, run->arena);
    if (health.fitness == LINK_HAS_ENDED)
        link_print(run, "ended: the topics are writable, and the source is watched until `skiff link delete %s`", link->name);
    else
        print_link_health(run, &health);
    print_link_options(run);
    print_link_topics(run);
    if (health.fitness != LINK_HAS_ENDED) print_link_outlook(run, &health, lag, left_s);
    struct findings findings = {.client = run->client};
    findings_check_link(&findings, &run->view);
    for (const struct finding *each = findings.first; each; each = each->next)
        link_print(run, "warning: %s; see %s", each->text, each->kind.manual);
    for (size_t i = 0; sync && health.fitness == LINK_HAS_ENDED && i < sync->n_problems; i++)
        link_print(run, "note: %s", sync->problems[i]);
    for (size_t i = 0; sync && i < sync->n_notes; i++) link_print(run, "note: %s", sync->notes[i]);
    return true;
}
