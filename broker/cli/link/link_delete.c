/* `skiff link delete`. */
#include "broker/cli/command/confirm.h"
#include "broker/cli/link/link_run_internal.h"
#include "common/mutant.h"

/* Otherwise the link would copy a deleted topic again. */
static bool stop_copying_selected(struct link_run *run)
{
    if (run->selection.pattern_count == 0) return link_run_change(run, &run->own, link_run_new_change(run, LINK_PAUSE));
    Skiff__LinkChange *change = link_run_new_change(run, LINK_ALTER);
    const Skiff__Link *before = run->view.link;
    change->link = PB_NEW(run->arena, link);
    *change->link = *before;
    change->link->n_excluded_topics = 0;
    for (size_t i = 0; i < before->n_excluded_topics; i++) PB_ADD(run->arena, change->link, excluded_topics, before->excluded_topics[i]);
    for (size_t i = 0; i < run->selection.pattern_count; i++)
        if (!link_patterns_match(before->excluded_topics, before->n_excluded_topics, slice_str(run->selection.patterns[i])))
            PB_ADD(run->arena, change->link, excluded_topics, run->selection.patterns[i]);
    return link_run_change(run, &run->own, change);
}

/* A topic whose link has ended may have records of its own, and so it stays. */
static bool delete_copies(struct link_run *run)
{
    struct slice *names = arena_calloc(run->arena, run->view.topic_count, sizeof *names);
    struct delete_topics_response *response;
    int32_t count = 0;
    LINKED_EACH (topic, &run->view)
        if (!topic->linked->has_ended || MUTANT("cli_link_deletes_promoted_topics")) names[count++] = slice_str(topic->name);
    if (!confirm(run->command, run->client, "delete the copies of %d topic(s) of link %s from %s", count, run->selection.name,
                 run->view.link->source))
        return false;
    if (!stop_copying_selected(run)) return false;
    if (count > 0 && admin_delete_topics(run->client, link_cluster_node(&run->own, ANY_BROKER), names, count, &response))
        return link_run_fail(run, run->selection.pattern_count ? "the topics are excluded, but not all copies are deleted"
                                                               : "the link is paused, but not all copies are deleted");
    for (int32_t i = 0; i < count; i++) link_print(run, "deleted the copy of topic %.*s", SLICE_ARG(names[i]));
    return true;
}

bool link_delete(struct link_run *run)
{
    size_t count = run->view.topic_count;
    if (cli_has(run->command, "--with-copies") && !delete_copies(run)) return false;
    if (!link_run_change(run, &run->own, link_run_new_change(run, LINK_DELETE))) return false;
    link_print(run, "deleted link %s, for %zu topic%s", run->selection.name, count, count == 1 ? "" : "s");
    return true;
}
