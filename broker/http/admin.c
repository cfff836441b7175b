#include "broker/http/admin.h"

#include "broker/http/http_port.h"
#include "broker/http/process_metrics.h"
#include "broker/http/site.h"
#include "broker/http/visitor_address.h"
#include "common/assert.h"
#include "common/json.h"
#include "common/mem.h"

#include <stdatomic.h>
#include <stdio.h>

#define TEXT    "text/plain; charset=utf-8"
#define METRICS "text/plain; version=0.0.4; charset=utf-8"

struct answer {
    unsigned status;
    const char *type;
    struct writer body;
    int64_t made_ms;
    bool is_made;
};

/* The answers of the loops to one request. */
struct round {
    struct question *questions[ADMIN_LOOPS_MAX];
    const struct admin_loop *loops[ADMIN_LOOPS_MAX]; /* the loop of each question */
    size_t count;
    bool is_starting; /* some loops do not run yet */
    bool is_complete; /* all loops that run have answered */
};

struct page {
    const char *path, *parameter; /* parameter NULL: it needs none */
    void (*make)(struct admin *admin, struct answer *answer);
};
#define PAGE_COUNT 4

struct admin {
    struct admin_options options;
    char version[32];
    struct http_port monitoring, console; /* the second is open only with admin.http.console.listener */
    struct question_gate *gate;
    struct site *site;
    _Atomic size_t loop_count;
    atomic_bool runs[ADMIN_LOOPS_MAX];
    struct answer answers[PAGE_COUNT]; /* libmicrohttpd's thread */
    bool was_in_sync;                  /* since the start; libmicrohttpd's thread */
};

static void say_http(struct answer *answer, unsigned status, const char *type, const char *text)
{
    answer->status = status;
    answer->type = type;
    writer_bytes(&answer->body, slice_str(text));
}

/* ---- asking the loops ---------------------------------------------------------------------------------------------- */

static void round_await(struct admin *admin, struct round *round)
{
    questions_await(admin->gate, round->questions, round->count, ADMIN_PATIENCE_MS);
    round->is_complete = true;
    for (size_t i = 0; i < round->count; i++) round->is_complete &= round->questions[i] != NULL;
}

static void round_begin(struct admin *admin, struct round *round, bool wants_metrics)
{
    *round = (struct round){0};
    for (size_t i = 0; i < atomic_load(&admin->loop_count); i++) {
        const struct admin_loop *loop = &admin->options.loops[i];
        if (!atomic_load(&admin->runs[i])) {
            round->is_starting = true;
            continue;
        }
        round->loops[round->count] = loop;
        round->questions[round->count++] =
            question_ask(admin->gate, loop->env, loop->fill, loop->user, wants_metrics, admin->options.series_max, NULL);
    }
    round_await(admin, round);
}

static void round_end(struct round *round)
{
    for (size_t i = 0; i < round->count; i++) question_done(round->questions[i]);
}

/* ---- pages --------------------------------------------------------------------------------------------------------- */

static void fill_process_page(const struct admin *admin, uint64_t left_out, struct metrics *metrics)
{
    char node_id[16];
    (void)snprintf(node_id, sizeof node_id, "%d", admin->options.node_id);
    struct slice labels[] = {slice_str(admin->version), slice_str(node_id)};
    metrics_put(metrics, METRIC_SERIES_LEFT_OUT, (double)left_out);
    metrics_put_labelled(metrics, METRIC_BUILD_INFO, labels, 1);
    process_measure(metrics);
}

static void put_limits_reached(const struct admin *admin, const struct round *round, struct metrics *metrics)
{
    for (enum budget budget = 0; budget < BUDGET_COUNT; budget++) {
        uint64_t count = site_limit_count(admin->site, budget);
        if (budget == BUDGET_HTTP_CONNECTIONS) count += admin->monitoring.server.closed_count + admin->console.server.closed_count;
        for (size_t i = 0; i < round->count; i++) count += question_report(round->questions[i])->limits_reached[budget];
        metrics_put_one(metrics, METRIC_LIMIT_REACHED, budget_label(budget), (double)count);
    }
}

/* A group's offsets and their partitions may be in different shards, so lags take a second round. Returns whether it was complete. */
static bool merge_shard_pages(struct admin *admin, const struct round *round, struct metrics *broker)
{
    struct round lags = {0};
    for (size_t i = 0; i < round->count; i++)
        if (round->loops[i]->add_lags) metrics_merge(broker, &question_report(round->questions[i])->metrics);
    for (size_t i = 0; i < round->count && broker->series[METRIC_GROUP_OFFSET].first; i++) {
        const struct admin_loop *loop = round->loops[i];
        if (loop->add_lags)
            lags.questions[lags.count++] =
                question_ask(admin->gate, loop->env, loop->add_lags, loop->user, true, broker->series_max, broker);
    }
    round_await(admin, &lags);
    for (size_t i = 0; lags.is_complete && i < lags.count; i++)
        metrics_merge_one(broker, &question_report(lags.questions[i])->metrics, METRIC_GROUP_LAG);
    round_end(&lags);
    return lags.is_complete;
}

static size_t count_shard_loops(const struct round *round)
{
    size_t count = 0;
    for (size_t i = 0; i < round->count; i++) count += round->loops[i]->add_lags != NULL;
    return count;
}

/* `broker` is the page of all shards, or NULL. */
static void write_metric_pages(const struct admin *admin, const struct round *round, const struct metrics *broker, struct answer *answer)
{
    struct metrics own;
    const struct metrics *pages[ADMIN_LOOPS_MAX + 1];
    size_t count = 0;
    uint64_t left_out = 0;
    if (broker) pages[count++] = broker;
    for (size_t i = 0; i < round->count; i++)
        if (!broker || !round->loops[i]->add_lags) pages[count++] = &question_report(round->questions[i])->metrics;
    for (size_t i = 0; i < count; i++) left_out += pages[i]->left_out;
    metrics_init(&own, BUDGET_COUNT);
    put_limits_reached(admin, round, &own);
    fill_process_page(admin, left_out, &own);
    pages[count++] = &own;
    answer->status = HTTP_OK;
    answer->type = METRICS;
    metrics_write(pages, count, &answer->body);
    metrics_deinit(&own);
}

static void make_metrics(struct admin *admin, struct answer *answer)
{
    struct round round;
    struct metrics broker;
    round_begin(admin, &round, true);
    metrics_init(&broker, admin->options.series_max);
    bool has_shards = count_shard_loops(&round) > 1;
    /* If a part were missing, the node's counters would seem to be gone. */
    if (round.is_complete && (!has_shards || merge_shard_pages(admin, &round, &broker)))
        write_metric_pages(admin, &round, has_shards ? &broker : NULL, answer);
    else
        say_http(answer, HTTP_UNAVAILABLE, TEXT, "a loop of this process does not answer\n");
    metrics_deinit(&broker);
    round_end(&round);
}

/* A loop that does not run yet is no sign of trouble, because recovery may take long. */
static void make_health(struct admin *admin, struct answer *answer)
{
    struct round round;
    round_begin(admin, &round, false);
    if (!round.is_complete)
        say_http(answer, HTTP_UNAVAILABLE, HTTP_JSON, "{\"status\":\"stuck\",\"reason\":\"a loop of this process does not answer\"}\n");
    else
        say_http(answer, HTTP_OK, HTTP_JSON, round.is_starting ? "{\"status\":\"starting\"}\n" : "{\"status\":\"ok\"}\n");
    round_end(&round);
}

/* Both answers also have what the controllers' loop says of the quorum, because a node may serve clients without a quorum. */
static void say_ready(struct answer *answer, const struct round *round, const char *reason)
{
    struct json json = {.buffer = &answer->body};
    answer->status = reason ? HTTP_UNAVAILABLE : HTTP_OK;
    answer->type = HTTP_JSON;
    json_begin_object(&json, NULL);
    json_put_text(&json, "status", slice_str(reason ? "not ready" : "ready"));
    if (reason) json_put_text(&json, "reason", slice_str(reason));
    for (size_t i = 0; i < round->count; i++) {
        const struct report *report = question_report(round->questions[i]);
        if (report) json_put_members(&json, writer_slice(&report->quorum));
    }
    json_end(&json);
}

/* NULL: the node is ready. */
static const char *why_not_ready(const struct round *round)
{
    if (!round->is_complete) return "a loop of this process does not answer";
    for (size_t i = 0; i < round->count; i++)
        if (question_report(round->questions[i])->awaits_upgrade) return question_report(round->questions[i])->reason;
    if (round->is_starting) return "the logs are being recovered";
    for (size_t i = 0; i < round->count; i++)
        if (!question_report(round->questions[i])->is_ready) return question_report(round->questions[i])->reason;
    return NULL;
}

static void make_ready(struct admin *admin, struct answer *answer)
{
    struct round round;
    round_begin(admin, &round, false);
    say_ready(answer, &round, why_not_ready(&round));
    round_end(&round);
}

/* NULL: the cluster can do without another node now. The round is complete. */
static const char *why_not_in_sync(const struct round *round, char text[static REPORT_REASON_MAX])
{
    size_t lagging_count = 0;
    for (size_t i = 0; i < round->count; i++) {
        const struct report *report = question_report(round->questions[i]);
        if (report->awaits_vote) return "this controller does not have its vote yet";
        lagging_count += report->lagging_count;
    }
    (void)snprintf(text, REPORT_REASON_MAX, "replicas that have not caught up since the start: %zu", lagging_count);
    return lagging_count > 0 ? text : NULL;
}

/* Later changes of the ISRs do not count. They may be another node's fault, and would take every node out of its service. */
static void make_in_sync(struct admin *admin, struct answer *answer)
{
    struct round round;
    char text[REPORT_REASON_MAX];
    round_begin(admin, &round, false);
    const char *reason = why_not_ready(&round);
    if (!reason && !admin->was_in_sync) reason = why_not_in_sync(&round, text);
    admin->was_in_sync |= !reason;
    say_ready(answer, &round, reason);
    round_end(&round);
}

static void describe_for_site(void *admin, struct page_order *order)
{
    struct round round;
    round_begin(admin, &round, false);
    const char *reason = why_not_ready(&round);
    (void)snprintf(order->not_ready, sizeof order->not_ready, "%s", reason ? reason : "");
    for (size_t i = 0; i < round.count; i++) {
        const struct report *report = question_report(round.questions[i]);
        if (report && writer_size(&report->quorum) > 0) order->outlook = report->outlook;
    }
    round_end(&round);
}

static const struct page pages[PAGE_COUNT] = {
    {"/metrics", NULL, make_metrics}, {"/health", NULL, make_health}, {"/ready", "in-sync", make_in_sync}, {"/ready", NULL, make_ready}};

/* ---- HTTP ---------------------------------------------------------------------------------------------------------- */

static enum MHD_Result send_page(struct admin *admin, struct MHD_Connection *connection, size_t page)
{
    struct answer *answer = &admin->answers[page];
    if (!answer->is_made || admin_now_ms() - answer->made_ms >= ADMIN_FRESH_MS) {
        writer_deinit(&answer->body);
        writer_init(&answer->body, 256);
        pages[page].make(admin, answer);
        answer->made_ms = admin_now_ms();
        answer->is_made = true;
    }
    const char *headers[][2] = {{"Content-Type", answer->type}, {"Cache-Control", "no-store"}, {NULL}};
    struct buf *body = answer->body.buf;
    struct MHD_Response *response = microhttpd()->MHD_create_response_from_buffer(body->size, body->data, MHD_RESPMEM_MUST_COPY);
    return http_respond(connection, answer->status, response, headers);
}

static bool is_request_for(const struct page *page, struct MHD_Connection *connection, const char *path)
{
    const char *name = page->parameter;
    return strcmp(path, page->path) == 0 &&
           (!name || microhttpd()->MHD_lookup_connection_value_n(connection, MHD_GET_ARGUMENT_KIND, name, strlen(name), NULL, NULL));
}

static enum MHD_Result refuse_at_closed_port(struct MHD_Connection *connection, const struct http_port *port)
{
    char text[CONFIG_LINE_MAX];
    (void)snprintf(text, sizeof text, "this port requires a certificate, but has no TLS: set %s=true", port->config.tls_setting);
    return site_refuse(connection, HTTP_FORBIDDEN, text);
}

static enum MHD_Result on_console_request(void *user, struct MHD_Connection *connection, const char *method, const char *path,
                                          struct slice body, void **request)
{
    struct admin *admin = user;
    if (http_port_is_closed(admin->console.config)) return refuse_at_closed_port(connection, &admin->console);
    return *request ? site_continue(*request, body) : site_begin(admin->site, connection, method, path, request);
}

/* Called when the head of a request has come. Only the site asks for more calls, by setting *request. */
static enum MHD_Result on_http_request(void *user, struct MHD_Connection *connection, const char *method, const char *path,
                                       struct slice body, void **request)
{
    struct admin *admin = user;
    if (*request) return site_continue(*request, body);
    if (http_port_is_closed(admin->monitoring.config)) return refuse_at_closed_port(connection, &admin->monitoring);
    bool is_get = strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0;
    for (size_t i = 0; is_get && i < PAGE_COUNT; i++)
        if (is_request_for(&pages[i], connection, path)) return send_page(admin, connection, i);
    if (!config_has_own_console_port(admin->options.node.config)) return site_begin(admin->site, connection, method, path, request);
    return site_refuse(connection, HTTP_NOT_FOUND,
                       "this port has /metrics, /health and /ready; the rest is on admin.http.console.listener");
}

/* ---- life ---------------------------------------------------------------------------------------------------------- */

static enum err open_admin_ports(struct admin *admin, char reason[static CONFIG_LINE_MAX])
{
    const struct config *config = admin->options.node.config;
    admin->monitoring.audit = admin->console.audit = admin->options.audit;
    admin->monitoring.config = config_monitoring_port(config);
    admin->monitoring.server = (struct http_server){.on_request = on_http_request, .on_completed = site_on_completed, .user = admin};
    admin->console.config = config_console_port(config);
    admin->console.server = (struct http_server){.on_request = on_console_request, .on_completed = site_on_completed, .user = admin};
    if (!visitor_address_check_proxies(config->values[CONFIG_ADMIN_HTTP_TRUSTED_PROXIES].text, reason)) return ERR_INVALID;
    enum err err = ERR_OK;
    if (*admin->monitoring.config.address) err = http_port_open(&admin->monitoring, config, admin->options.is_implicit, reason);
    return err || !config_has_own_console_port(config) ? err : http_port_open(&admin->console, config, false, reason);
}

enum err admin_open(const struct admin_options *options, struct admin **out, char reason[static CONFIG_LINE_MAX])
{
    ASSERT(options->loop_count > 0 && options->loop_count <= ADMIN_LOOPS_MAX);
    struct admin *admin = mem_alloc(sizeof *admin);
    admin->options = *options;
    admin->loop_count = options->loop_count;
    (void)snprintf(admin->version, sizeof admin->version, "%s", options->version);
    admin->options.node.gate = admin->gate = gate_create();
    admin->site =
        site_create(&(struct site_options){admin->options.node, options->audit, options->allows_faults, describe_for_site, admin});
    enum err err = open_admin_ports(admin, reason);
    if (err) admin_close(admin);
    *out = err ? NULL : admin;
    return err;
}

uint16_t admin_port(const struct admin *admin) { return admin->monitoring.number; }
uint16_t admin_console_port(const struct admin *admin) { return admin->console.number; }

void admin_loop_runs(struct admin *admin, size_t loop)
{
    ASSERT(loop < admin->options.loop_count);
    atomic_store(&admin->runs[loop], true);
}

void admin_add_loop(struct admin *admin, struct admin_loop loop)
{
    size_t at = atomic_load(&admin->loop_count);
    ASSERT(at < ADMIN_LOOPS_MAX);
    admin->options.loops[at] = loop;
    atomic_store(&admin->runs[at], true);
    atomic_store(&admin->loop_count, at + 1);
}

void admin_close(struct admin *admin)
{
    if (!admin) return;
    http_port_stop_listening(&admin->monitoring);
    http_port_stop_listening(&admin->console);
    gate_close(admin->gate);
    site_stop(admin->site);
    http_server_stop(&admin->monitoring.server);
    http_server_stop(&admin->console.server);
    site_destroy(admin->site);
    for (size_t i = 0; i < PAGE_COUNT; i++) writer_deinit(&admin->answers[i].body);
    gate_unref(admin->gate);
    mem_free(admin);
}
