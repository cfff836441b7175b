/* `skiff link create`. */
#include "broker/cli/link/link_run_internal.h"

#define CREATE_POLL_MS 50

/* ---- the source ---- */

/* Any broker may come to lead a linked partition, so each needs the file and the way to the source. */
bool link_reach_from_all_brokers(struct link_run *run, struct link_cluster *source, Skiff__Link *link)
{
    source->link = link;
    CODEC_EACH (broker, source->via->view.metadata, brokers) {
        const char *who = ARENA_TEXT(run->arena, "broker %d%s", broker->node_id, source->via->via ? " of the other cluster" : "");
        source->via_broker = broker->node_id;
        if (!link_cluster_load(source)) return link_run_fail_source(run, ARENA_TEXT(run->arena, "%s cannot reach %s", who, link->source));
        struct slice id = source->view.metadata->cluster_id;
        if (!*link->cluster_id) link->cluster_id = arena_text(run->arena, id);
        if (slice_equal_str(id, link->cluster_id)) continue;
        client_complain(run->client, "its id is %.*s, not %s", SLICE_ARG(id), link->cluster_id);
        return link_run_fail(run, ARENA_TEXT(run->arena, "%s finds another cluster at %s", who, link->source));
    }
    source->via_broker = ANY_BROKER;
    return source->view.metadata != NULL;
}

/* Without the right to describe the source, a circle shows only by the names of its topics. */
static bool is_no_circle(struct link_run *run, Skiff__Link *link)
{
    const Skiff__LinkAnswer *theirs =
        link->is_skiff ? link_cluster_query(&run->source, ANY_BROKER, 0, PB_NEW(run->arena, link_query)) : NULL;
    for (size_t i = 0; theirs && i < theirs->n_links; i++) {
        const Skiff__Link *upper = theirs->links[i];
        if (link_has_ended(upper)) continue;
        PB_ADD(run->arena, link, upstream, upper->cluster_id);
        for (size_t k = 0; k < upper->n_upstream; k++) PB_ADD(run->arena, link, upstream, upper->upstream[k]);
    }
    struct slice own = run->own.view.metadata->cluster_id;
    if (slice_equal_str(own, link->cluster_id))
        cli_note(run->command, "the source is this cluster, or has the same id (%s)", link->cluster_id);
    else if (link_patterns_match(link->upstream, link->n_upstream, own))
        cli_note(run->command, "the source copies from this cluster, so this link would close a circle. `reverse` turns a link around");
    else
        return true;
    return false;
}

/* ---- verbs ---- */

static bool await_new_topics(struct link_run *run, size_t count)
{
    struct arena_mark mark = arena_mark(run->arena);
    for (int64_t until_us = client_now_us(run->client) + run->timeout_s * 1000000; client_now_us(run->client) < until_us;) {
        if (!link_run_poll(run, mark, CREATE_POLL_MS)) return false;
        if (run->view.topic_count >= count) return true;
    }
    cli_note(run->command, "only %zu of its %zu topics are there yet. The link keeps trying, and `skiff link status %s` says why",
             run->view.topic_count, count, run->selection.name);
    return false;
}

bool link_create(struct link_run *run)
{
    Skiff__LinkChange *change = link_run_new_change(run, LINK_CREATE);
    Skiff__Link *link = change->link = PB_NEW(run->arena, link);
    int32_t source_level = 0;
    size_t count = 0;
    link->name = change->name;
    PB_ADD(run->arena, link, groups, pb_lend("*"));
    if (run->view.link) cli_note(run->command, "link %s exists already: `skiff link alter %s` changes it", link->name, link->name);
    if (run->view.link || !link_take_options(run, link)) return false;
    if (!link_reach_from_all_brokers(run, &run->source, link) || !link_find_skiff_level(run, &run->source, &source_level)) return false;
    link->is_skiff = source_level >= 0;
    if (!is_no_circle(run, link) || !link_plan(run, change, &count)) return false;
    if (cli_has(run->command, "--dry-run")) {
        link_print(run, "dry run: nothing was changed");
        return true;
    }
    if (!link_run_change(run, &run->own, change)) return false;
    link_print(run, "created link %s", link->name);
    return await_new_topics(run, count);
}
