/* /links: what `skiff link list --json` prints. */
#include "broker/cli/console/page_internal.h"
#include "broker/client/views/link_view.h"

/* Needs no metadata, so a cluster without links pays one small request. NULL: it has failed. */
static const Skiff__LinkAnswer *list_page_links(struct page_job *job)
{
    const Skiff__LinkAnswer *links;
    int32_t broker = client_any_node(job->client);
    if (admin_query_links(job->client, broker, 0, PB_NEW(job->arena, link_query), &links) && !client_failure(job->client))
        client_complain(job->client, "broker %d shows no links. %s", broker, client_reason(job->client));
    return links;
}

const struct link_view *page_load_links(struct page_job *job, size_t *count)
{
    const Skiff__LinkAnswer *all = list_page_links(job);
    struct link_cluster cluster = {.client = job->client};
    *count = 0;
    if (!all || (all->n_links > 0 && !link_cluster_load(&cluster))) return NULL;
    struct link_view *views = arena_calloc(job->arena, all->n_links, sizeof *views);
    for (size_t i = 0; i < all->n_links; i++)
        if (link_view_load(&views[*count], &cluster, &(struct link_selection){.name = all->links[i]->name}) && views[*count].link) ++*count;
    link_cluster_deinit(&cluster);
    return views;
}

void page_links(struct page_job *job)
{
    size_t count = 0;
    if (!page_connect(job, PAGE_QUESTION_MS)) return;
    const struct link_view *views = page_load_links(job, &count);
    if (!views) {
        (void)page_fail(job, HTTP_UNAVAILABLE, "%s", client_reason(job->client));
        return;
    }
    json_begin_object(&job->json, NULL);
    json_begin_array(&job->json, "links");
    for (size_t i = 0; i < count; i++) {
        json_begin_object(&job->json, NULL);
        link_view_put_json(&views[i], &job->json, job->arena);
        json_end(&job->json);
    }
    json_end(&job->json);
    json_end(&job->json);
}
