/* How a worker reaches the cluster. The page matters most when nodes are down, so a silent broker costs one timeout and is then left out.
 */
#include "broker/cli/console/page_internal.h"

#define HURRY_AFTER_MS 3000 /* a node that is cut off from many brokers must still answer in time */
#define HURRIED_MS     250

int64_t page_now_ms(const struct page_job *job) { return env_clock_ns(client_env(job->client)) / 1000000; }

static bool bootstrap_page_client(struct page_job *job)
{
    const struct page_order *order = &job->order;
    const char *own = order->port ? client_address_text(job->arena, slice_str(order->host), order->port) : "";
    /* A broker that does not serve may have old metadata, or none. */
    if (!*order->not_ready && client_connect(job->client, own, CLIENT_BROKERS)) return true;
    return client_connect(job->client, (const char *)arena_printf(job->arena, "%s,%s", order->outlook.brokers, own).p, CLIENT_BROKERS);
}

static bool keep_answering_brokers(struct page_job *job)
{
    size_t count = 0, kept = 0;
    const struct client_node *nodes = client_nodes(job->client, &count);
    int64_t began_ms = page_now_ms(job);
    client_complain(job->client, "all are fenced");
    for (size_t i = 0; i < count; i++) {
        if (page_now_ms(job) - began_ms > HURRY_AFTER_MS) client_set_timeout(job->client, HURRIED_MS);
        if (admin_probe(job->client, nodes[i].id) == KAFKA_NONE)
            kept++;
        else if (client_failure(job->client) == ERR_LOGIN || client_failure(job->client) == ERR_TLS)
            job->broker_refusal = ARENA_TEXT(job->arena, "%s", client_reason(job->client));
    }
    client_forget_silent_nodes(job->client);
    job->lacks_brokers = kept < count;
    return kept > 0;
}

bool page_connect(struct page_job *job, int64_t timeout_ms)
{
    const struct page_order *order = &job->order;
    job->client = client_create_unconnected(PAGE_QUESTION_MS);
    job->arena = client_arena(job->client);
    job->lacks_login = order->is_client_config_wrong;
    if (job->lacks_login) return page_fail(job, HTTP_UNAVAILABLE, "admin.http.command.config cannot be used: the node's log says why");
    if (!*order->outlook.brokers) return page_fail(job, HTTP_UNAVAILABLE, "this node knows of no broker that serves");
    bool is_reached = bootstrap_page_client(job) && keep_answering_brokers(job);
    enum err err = client_failure(job->client);
    job->lacks_login = !is_reached && (err == ERR_TLS || err == ERR_LOGIN || (err == ERR_RESET && !*order->not_ready));
    if (!is_reached) job->broker_refusal = NULL; /* these errors have the reason already */
    if (job->lacks_login)
        return page_fail(job, HTTP_UNAVAILABLE, "the brokers do not let the console in (%s)",
                         order->has_client_config || page_has_user(job) ? client_reason(job->client)
                                                                        : "admin.http.command.config is not set");
    if (!is_reached) return page_fail(job, HTTP_UNAVAILABLE, "no broker answers (%s)", client_reason(job->client));
    client_set_timeout(job->client, timeout_ms);
    return true;
}

bool page_load_view(struct page_job *job, struct cluster_view *view)
{
    if (!page_connect(job, PAGE_QUESTION_MS)) return false;
    if (view_load_without_quorum(view, job->client) && view_load_min_isr(view)) return true;
    return page_fail(job, HTTP_UNAVAILABLE, "%s", client_reason(job->client));
}

bool page_lacks_topic(struct page_job *job, struct slice topic)
{
    return page_fail(job, HTTP_NOT_FOUND,
                     "there is no topic '%.*s': /topics lists those that you may see, and skiff topics --create makes one",
                     SLICE_ARG(topic));
}

bool page_load_topic(struct page_job *job, struct group_rows *rows)
{
    return page_connect(job, PAGE_RECORDS_MS) && page_find_topic(job, page_parameter(job, "name"), rows);
}

bool page_find_topic(struct page_job *job, struct slice topic, struct group_rows *rows)
{
    struct group_scope scope = {.topic = topic};
    *rows = (struct group_rows){.arena = job->arena};
    enum kafka_error error = group_add_scope(job->client, &scope, rows);
    if (error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION || error == KAFKA_INVALID_TOPIC_EXCEPTION) return page_lacks_topic(job, scope.topic);
    if (error == KAFKA_TOPIC_AUTHORIZATION_FAILED) return page_lacks_right(job, "Describe the topic", scope.topic);
    group_rows_sort(rows);
    if (!error) error = group_find_leaders(job->client, rows);
    if (!error && rows->count > 0) return true;
    return page_fail(job, HTTP_UNAVAILABLE, "no broker describes the topic: %s", kafka_error_message(error));
}

void page_keep_partition(struct group_rows *rows, size_t partition)
{
    rows->at[0] = rows->at[partition];
    rows->count = 1;
}
