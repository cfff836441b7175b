/* /links: what `skiff link list --json` prints. */
#include "broker/cli/console/page_internal.h"
#include "broker/cli/link/link_view.h"

/* Needs no metadata, so a cluster without links pays one small request. NULL: it has failed. */
static const Skiff__LinkAnswer *list_page_links(struct page_job *job)
{
    size_t count = 0;
    const struct client_node *nodes = client_nodes(job->client, &count);
    struct describe_cluster_request *request = CODEC_NEW(job->arena, describe_cluster_request, 1);
    request->skiff_link = SLICE_LITERAL("");
    const struct describe_cluster_response *response = count ? client_ask(job->client, nodes->id, API_DESCRIBE_CLUSTER, 0, request) : NULL;
    if (!response) return NULL;
    client_complain(job->client, "broker %d shows no links. %.*s", nodes->id, SLICE_ARG(response->error_message));
    return pb_unpack_in(job->arena, &skiff__link_answer__descriptor, response->skiff_link);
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
