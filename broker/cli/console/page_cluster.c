/* GET /cluster: the nodes, their traffic, and what is wrong. It has an answer even if no broker has one. */
#include "broker/cli/command/node_json.h"
#include "broker/cli/console/page_internal.h"
#include "proto/api.h"

/* Counters since the broker's start, with the clock to divide their differences by. */
static void put_page_traffic(struct json *json, const struct api_versions_response *vitals)
{
    if (vitals->skiff_clock_ms == 0) {
        json_put_text(json, "traffic", SLICE_NULL);
        return;
    }
    json_begin_object(json, "traffic");
    json_put_number(json, "clock_ms", vitals->skiff_clock_ms);
    json_put_number(json, "records_in", vitals->skiff_records_in);
    json_put_number(json, "bytes_in", vitals->skiff_bytes_in);
    json_put_number(json, "bytes_out", vitals->skiff_bytes_out);
    json_end(json);
}

static void put_page_nodes(struct json *json, const struct cluster_view *view, const struct api_versions_response *vitals)
{
    json_begin_array(json, "nodes");
    for (size_t i = 0; i < view->node_count; i++) {
        json_begin_object(json, NULL);
        view_put_node(json, &view->nodes[i]);
        json_put_known(json, "free_bytes", view->nodes[i].free_bytes);
        put_page_traffic(json, &vitals[i]);
        json_end(json);
    }
    json_end(json);
}

static void survey_for_page(struct page_job *job, struct cluster_view *view, struct page_laggards *laggards)
{
    if (!page_load_view(job, view)) {
        *view = (struct cluster_view){.active_controller = job->order.outlook.controller};
        if (job->status != HTTP_UNAUTHORIZED) job->status = HTTP_OK;
        return;
    }
    /* Without a controller both of these would only wait for their timeouts. */
    if (job->order.outlook.controller >= 0) {
        view_load_quorum(view); /* first, because a request about a group may get stuck on the same connection */
        if (view->is_denied) view->active_controller = job->order.outlook.controller;
        *laggards = page_find_laggards(job, PAGE_LAG_MAX);
    }
    view_load_versions(view);
}

/* Returns an answer for each node of the view; all zero if the node gives none. */
static const struct api_versions_response *list_page_vitals(struct page_job *job, struct cluster_view *view)
{
    struct api_versions_response *vitals = arena_calloc(job->arena, view->node_count, sizeof *vitals);
    for (size_t i = 0; i < view->node_count; i++)
        if (view->nodes[i].facts) vitals[i] = *view->nodes[i].facts;
    return vitals;
}

void page_cluster(struct page_job *job)
{
    struct json *json = &job->json;
    struct cluster_view view = {0};
    struct page_laggards laggards = {0};
    survey_for_page(job, &view, &laggards);
    if (job->status != HTTP_OK) return;
    const struct api_versions_response *vitals = list_page_vitals(job, &view);
    json_begin_object(json, NULL);
    json_put_text(json, "cluster_id", view.cluster_id);
    json_put_number(json, "node", job->order.node_id);
    json_put_known(json, "active_controller", view.active_controller);
    json_put_known(json, "partitions", view.node_count ? (int64_t)view.partition_count : VIEW_UNKNOWN);
    page_put_problems(job, &view, vitals, &laggards);
    put_page_nodes(json, &view, vitals);
    json_end(json);
}
