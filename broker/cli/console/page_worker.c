/* A worker from its start to its end: limits itself, reads the order, runs the route, reports the status (page_order.h). */
#include "broker/cli/console/page_internal.h"
#include "broker/cli/schemas/record_codec.h"
#include "broker/cli/tables/warehouse.h"
#include "broker/http/http_form.h"
#include "common/array.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/os/os.h"
#include "common/os/terminal.h"
#include "common/reader.h"
#include "common/str.h"

#include <ctype.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#define OUTPUT_BYTES_MAX ((rlim_t)8 << 20)

static const struct worker_route {
    const char *method, *path, *parameters;
    enum page_need need;
    void (*run)(struct page_job *job);
} worker_routes[] = {
#define ROUTE(method, path, need, function, parameters) {(method), (path), (parameters), PAGE_NEEDS_##need, (function)},
#include "broker/http/routes.def"
#undef ROUTE
};

/* ---- parameters ---------------------------------------------------------------------------------------------------- */

static bool route_takes(const struct worker_route *route, struct slice name, const char *mark)
{
    char marked[64];
    return !memchr(name.p, 0, name.n) && name.n > 0 && isalpha(name.p[name.n - 1]) &&
           snprintf(marked, sizeof marked, "%.*s%s", SLICE_ARG(name), mark) < (int)sizeof marked &&
           str_list_has(slice_str(route->parameters), slice_str(marked));
}

/* Without this check a misspelled "key" would send a record without one. */
static bool check_page_parameters(struct page_job *job, const struct worker_route *route)
{
    for (size_t i = strstr(route->path, "NAME") ? 1 : 0; i < job->order.parameter_count; i++) {
        struct slice name = job->parameters[i].name;
        if (route_takes(route, name, "*")) continue;
        if (!route_takes(route, name, "") && !route_takes(route, name, "?") && !MUTANT("cli_console_takes_any_parameter"))
            return page_fail(job, HTTP_BAD_REQUEST, "there is no parameter '%.*s': %s %s takes %s", SLICE_ARG(name), route->method,
                             route->path, *route->parameters ? route->parameters : "none");
        for (size_t k = 0; k < i; k++)
            if (slice_equal(job->parameters[k].name, name))
                return page_fail(job, HTTP_BAD_REQUEST, "the parameter %.*s is given twice", SLICE_ARG(name));
    }
    return true;
}

/* The body of a change is a form, so that passwords and schemas stay out of URLs and the logs of proxies. */
static bool add_form_parameters(struct page_job *job)
{
    for (struct slice rest = job->body, name, value; http_form_next(&rest, &job->texts, &name, &value);) {
        if (job->order.parameter_count == PAGE_PARAMETERS_MAX)
            return page_fail(job, HTTP_BAD_REQUEST, "the request has more than %d parameters", PAGE_PARAMETERS_MAX);
        if (slice_equal_str(name, "name") && !MUTANT("cli_console_name_escapes_audit"))
            return page_fail(job, HTTP_BAD_REQUEST, "name belongs in the URL, where the audit log finds it");
        job->parameters[job->order.parameter_count++] = (struct page_parameter){name, value};
    }
    return true;
}

/* ---- the process --------------------------------------------------------------------------------------------------- */

static void limit_worker(const struct page_job *job)
{
    os_become_expendable("skiff-http", PAGE_NODE_FD + 1);
    (void)setrlimit(RLIMIT_FSIZE, &(struct rlimit){OUTPUT_BYTES_MAX, OUTPUT_BYTES_MAX});
    (void)signal(SIGXFSZ, SIG_IGN); /* a command with a longer output goes on, and the answer has its beginning */
#ifdef SKIFF_VERIFY                 /* sanitizers reserve terabytes and read /proc, and coverage writes files */
    (void)job;
#else
    (void)setrlimit(RLIMIT_DATA, &(struct rlimit){job->order.memory_bytes, job->order.memory_bytes});
    if (job->order.table_bytes > 0)
        warehouse_confine(&job->warehouse, false, (const char *[]){NULL});
    else
        os_confine();
#endif
}

/* An empty file instead of /dev/null, which a root with only the binary in it does not have. */
static bool empty_stdin(void)
{
    int empty = os_anonymous_file("empty");
    if (empty < 0) return false;
    bool is_replaced = dup2(empty, STDIN_FILENO) >= 0;
    (void)close(empty);
    return is_replaced;
}

/* The order stays mapped until the process ends. It is taken off stdin, which a command may read. */
static bool read_page_order(struct page_job *job)
{
    off_t size = lseek(STDIN_FILENO, 0, SEEK_END);
    if (size < (off_t)sizeof job->order) return false;
    const uint8_t *bytes = mmap(NULL, (size_t)size, PROT_READ, MAP_PRIVATE, STDIN_FILENO, 0);
    if (bytes == MAP_FAILED || !empty_stdin()) return false;
    memcpy(&job->order, bytes, sizeof job->order);
    if (job->order.route >= ARRAY_COUNT(worker_routes) || job->order.parameter_count > PAGE_PARAMETERS_MAX) return false;
    struct reader r = reader_make(slice_make(bytes + sizeof job->order, (size_t)size - sizeof job->order));
    job->warehouse = table_order_parse(reader_bytes(&r, job->order.table_bytes), &job->texts).warehouse;
    for (size_t i = 0; i < job->order.parameter_count; i++) {
        job->parameters[i].name = reader_bytes(&r, reader_u32(&r));
        job->parameters[i].value = reader_bytes(&r, reader_u32(&r));
    }
    job->body = reader_bytes(&r, r.left);
    return reader_ok(&r);
}

static bool answer_page_order(struct page_job *job)
{
    const struct worker_route *route = &worker_routes[job->order.route];
    job->json = (struct json){.print = terminal_print_json};
    job->status = HTTP_OK;
    job->path = route->path;
    job->parameter_names = route->parameters;
    if ((route->need < PAGE_NEEDS_CHANGE || add_form_parameters(job)) && check_page_parameters(job, route)) route->run(job);
    if (job->status != HTTP_OK && route->run == page_catalog) {
        catalog_put_error(&job->json, job->status, job->error_type, job->error);
    } else if (job->status != HTTP_OK) {
        json_begin_object(&job->json, NULL);
        json_put_text(&job->json, "error", slice_str(job->error));
        if (job->wrong_parameter) json_put_text(&job->json, "parameter", slice_str(job->wrong_parameter));
        if (job->wrong_parameter) json_put_number(&job->json, "at", (int64_t)job->wrong_at);
        json_end(&job->json);
    }
    record_filter_destroy(job->filter);
    record_reader_destroy(job->reader);
    record_codec_destroy(job->codec);
    registry_client_destroy(job->registry);
    if (job->client) client_destroy(job->client);
    return fflush(stdout) == 0 && !ferror(stdout) && page_send_status(job);
}

int page_worker_main(int (*run_verb)(int argc, char **argv))
{
    struct page_job *job = mem_alloc(sizeof *job);
    job->run_verb = run_verb;
    client_set_connector(page_ask_for_socket);
    arena_init(&job->texts, SIZE_MAX);
    bool is_ordered = read_page_order(job);
    if (is_ordered)
        limit_worker(job);
    else
        (void)fprintf(stderr, "skiff internal %s: only a node starts this, for a request to admin.http.listener\n", PAGE_WORKER_COMMAND);
    bool is_answered = is_ordered && answer_page_order(job);
    arena_deinit(&job->texts);
    mem_free(job);
    return !is_answered;
}
