/* GET /cluster: the nodes, their traffic, and what is wrong. It has an answer even if no broker has one. */
#include "broker/cli/command/node_json.h"
#include "broker/cli/console/page_internal.h"
#include "broker/client/views/problems.h"

#include <ctype.h>

#define GROUPS_MS 300 /* the overview is asked for often */

/* Counters since the broker's start, with the clock to divide their differences by. */
static void put_page_traffic(struct json *json, const struct api_versions_response *vitals)
{
    if (!vitals || vitals->skiff_clock_ms == 0) {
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

static void put_page_nodes(struct json *json, const struct cluster_view *view)
{
    json_begin_array(json, "nodes");
    for (size_t i = 0; i < view->node_count; i++) {
        json_begin_object(json, NULL);
        view_put_node(json, &view->nodes[i]);
        json_put_known(json, "free_bytes", view->nodes[i].free_bytes);
        put_page_traffic(json, view->nodes[i].facts);
        json_end(json);
    }
    json_end(json);
}

static void survey_for_page(struct page_job *job, struct cluster_view *view)
{
    if (!page_load_view(job, view)) {
        *view = (struct cluster_view){.active_controller = job->order.outlook.controller};
        job->status = HTTP_OK;
        return;
    }
    if (job->order.outlook.controller >= 0) { /* otherwise it would only wait for its timeout */
        view_load_quorum(view);
        if (view->is_denied) view->active_controller = job->order.outlook.controller;
    }
    view_load_versions(view);
}

/* Adds what only this node knows to the shared checks. */
static struct findings find_page_problems(struct page_job *job, const struct cluster_view *view)
{
    const struct page_order *order = &job->order;
    struct findings findings = {.client = job->client};
    if (order->outlook.is_rolled_back) {
        findings_add(&findings, PROBLEM_ROLLED_BACK, order->node_id, "the metadata has gone back in time, and no node serves clients");
        return findings;
    }
    if (view->node_count > 0) findings_check_cluster(&findings, view, view->active_controller < 0, GROUPS_MS);
    if (view->node_count == 0 && view->active_controller < 0)
        findings_add(&findings, PROBLEM_NO_CONTROLLER, FINDING_NO_NODE, "no controller is active, as far as node %d can tell",
                     order->node_id);
    if (view->node_count == 0)
        findings_add(&findings, job->lacks_login ? PROBLEM_DENIED : PROBLEM_NO_BROKER, FINDING_NO_NODE,
                     "the cluster cannot be shown, because %s", job->error);
    if (*order->not_ready && order->port)
        findings_add(&findings, PROBLEM_FENCED, order->node_id, "node %d is not ready: %s", order->node_id, order->not_ready);
    return findings;
}

static struct slice sentence_of(struct page_job *job, const char *clause, const char *details)
{
    return arena_printf(job->arena, "%c%s.%s", toupper((unsigned char)*clause), clause + 1, details);
}

static void put_page_problem(struct page_job *job, const struct finding *finding)
{
    struct json *json = &job->json;
    json_begin_object(json, NULL);
    json_put_text(json, "alert", slice_str(finding->kind.name));
    json_put_text(json, "severity", slice_str(finding->kind.severity));
    json_put_text(json, "text",
                  sentence_of(job, finding->text, finding->id == PROBLEM_NO_CONTROLLER ? job->order.outlook.silent_controllers : ""));
    json_put_text(json, "advice", sentence_of(job, finding->kind.advice, ""));
    json_put_text(json, "check", slice_str(finding->kind.check));
    json_put_text(json, "manual", slice_str(finding->kind.manual));
    if (finding->topic.p) json_put_text(json, "topic", finding->topic);
    if (finding->topic.p) json_put_number(json, "partition", finding->partition);
    if (finding->group.p) json_put_text(json, "group", finding->group);
    json_end(json);
}

static void put_page_problems(struct page_job *job, struct findings findings)
{
    json_begin_array(&job->json, "problems");
    for (enum problem_id id = 0; id < PROBLEM_NONE; id++)
        for (const struct finding *each = findings.first; each; each = each->next)
            if (each->id == id) put_page_problem(job, each);
    json_end(&job->json);
    json_begin_array(&job->json, "not_checked");
    for (const struct finding *each = findings.first; each; each = each->next)
        if (each->id == PROBLEM_NONE && strcmp(each->kind.check, "not-checked") == 0)
            json_put_text(&job->json, NULL, sentence_of(job, each->text, ""));
    json_end(&job->json);
}

void page_cluster(struct page_job *job)
{
    struct json *json = &job->json;
    struct cluster_view view = {0};
    survey_for_page(job, &view);
    json_begin_object(json, NULL);
    json_put_text(json, "cluster_id", view.cluster_id);
    json_put_number(json, "node", job->order.node_id);
    json_put_known(json, "active_controller", view.active_controller);
    json_put_known(json, "partitions", view.node_count ? (int64_t)view.partition_count : VIEW_UNKNOWN);
    put_page_problems(job, find_page_problems(job, &view));
    put_page_nodes(json, &view);
    json_end(json);
}
