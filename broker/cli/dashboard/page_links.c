/* /links: what `skiff link list --json` prints. */
#include "broker/cli/dashboard/page_internal.h"
#include "broker/cli/link/link_view.h"

void page_links(struct page_job *job)
{
    if (!page_connect(job, PAGE_QUESTION_MS)) return;
    struct link_cluster cluster = {.client = job->client};
    const Skiff__LinkAnswer *all =
        link_cluster_load(&cluster) ? link_cluster_query(&cluster, ANY_BROKER, 0, PB_NEW(job->arena, link_query)) : NULL;
    if (all) {
        json_begin_object(&job->json, NULL);
        json_begin_array(&job->json, "links");
        for (size_t i = 0; i < all->n_links; i++) {
            struct link_view view;
            if (!link_view_load(&view, &cluster, &(struct link_selection){.name = all->links[i]->name}) || !view.link) continue;
            json_begin_object(&job->json, NULL);
            link_view_put_json(&view, &job->json, job->arena);
            json_end(&job->json);
        }
        json_end(&job->json);
        json_end(&job->json);
    } else {
        (void)page_fail(job, HTTP_UNAVAILABLE, "%s", client_reason(job->client));
    }
    link_cluster_deinit(&cluster);
}
