/* /links: what `skiff link list --json` prints. */
#include "broker/cli/console/page_internal.h"
#include "broker/client/views/link_health.h"

void page_links(struct page_job *job)
{
    size_t count = 0;
    if (!page_connect(job, PAGE_QUESTION_MS)) return;
    const struct link_view *views = link_view_load_all(job->client, &count);
    if (!views) {
        bool is_denied = client_error(job->client) == KAFKA_CLUSTER_AUTHORIZATION_FAILED;
        (void)page_fail(job, is_denied ? HTTP_FORBIDDEN : HTTP_UNAVAILABLE, "%s", client_reason(job->client));
        return;
    }
    json_begin_object(&job->json, NULL);
    json_begin_array(&job->json, "links");
    for (size_t i = 0; i < count; i++) {
        json_begin_object(&job->json, NULL);
        link_put_json(&views[i], &job->json, job->arena);
        json_end(&job->json);
    }
    json_end(&job->json);
    json_end(&job->json);
}
