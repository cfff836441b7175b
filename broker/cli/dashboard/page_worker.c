/* A worker from its start to its end: limits itself, reads the order, runs the route, reports the status (page_order.h). */
#include "broker/cli/dashboard/page_internal.h"
#include "broker/client/terminal.h"
#include "common/array.h"
#include "common/mem.h"
#include "common/os/os.h"
#include "common/reader.h"
#include "common/str.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#define MEMORY_BYTES_MAX ((rlim_t)256 << 20)
#define OUTPUT_BYTES_MAX ((rlim_t)8 << 20)

static const struct worker_route {
    const char *method, *path, *parameters;
    void (*run)(struct page_job *job);
} worker_routes[] = {
#define ROUTE(method, path, access, function, parameters) {(method), (path), (parameters), (function)},
#include "broker/http/routes.def"
#undef ROUTE
};

/* ---- parameters ---------------------------------------------------------------------------------------------------- */

static bool route_takes(const struct worker_route *route, struct slice name)
{
    struct slice rest = slice_str(route->parameters), known;
    while (str_split(&rest, ',', &known))
        if (slice_equal(str_trim(known), name)) return true;
    return false;
}

/* Without this check a misspelled "key" would send a record without one. */
static bool check_page_parameters(struct page_job *job, const struct worker_route *route)
{
    for (size_t i = strstr(route->path, "NAME") ? 1 : 0; i < job->order.parameter_count; i++) {
        struct slice name = job->parameters[i].name;
        if (!route_takes(route, name))
            return page_fail(job, HTTP_BAD_REQUEST, "there is no parameter '%.*s': %s %s takes %s", SLICE_ARG(name), route->method,
                             route->path, *route->parameters ? route->parameters : "none");
        for (size_t k = 0; k < i; k++)
            if (slice_equal(job->parameters[k].name, name) && !slice_equal_str(name, "header"))
                return page_fail(job, HTTP_BAD_REQUEST, "the parameter %.*s is given twice", SLICE_ARG(name));
    }
    return true;
}

/* ---- the process --------------------------------------------------------------------------------------------------- */

static void limit_worker(void)
{
    os_name_thread("skiff-http");
    os_die_with_parent();
    (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
    (void)setrlimit(RLIMIT_FSIZE, &(struct rlimit){OUTPUT_BYTES_MAX, OUTPUT_BYTES_MAX});
#ifndef SKIFF_VERIFY /* sanitizers reserve terabytes */
    (void)setrlimit(RLIMIT_DATA, &(struct rlimit){MEMORY_BYTES_MAX, MEMORY_BYTES_MAX});
#endif
    /* If the machine runs out of memory, the kernel is to end the worker rather than the node. */
    int score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
    if (score < 0) return;
    (void)dprintf(score, "1000");
    (void)close(score);
}

/* The order stays mapped until the process ends. */
static bool read_page_order(struct page_job *job)
{
    off_t size = lseek(STDIN_FILENO, 0, SEEK_END);
    if (size < (off_t)sizeof job->order) return false;
    const uint8_t *bytes = mmap(NULL, (size_t)size, PROT_READ, MAP_PRIVATE, STDIN_FILENO, 0);
    if (bytes == MAP_FAILED) return false;
    memcpy(&job->order, bytes, sizeof job->order);
    if (job->order.route >= ARRAY_COUNT(worker_routes) || job->order.parameter_count > PAGE_PARAMETERS_MAX) return false;
    struct reader r = reader_make(slice_make(bytes + sizeof job->order, (size_t)size - sizeof job->order));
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
    if (check_page_parameters(job, route)) route->run(job);
    if (job->status != HTTP_OK) {
        json_begin_object(&job->json, NULL);
        json_put_text(&job->json, "error", slice_str(job->error));
        json_end(&job->json);
    }
    if (job->client) client_destroy(job->client);
    return !ferror(stdout) && write(PAGE_STATUS_FD, &job->status, sizeof job->status) > 0;
}

int page_worker_main(void)
{
    struct page_job *job = mem_alloc(sizeof *job);
    bool is_ordered = read_page_order(job);
    if (is_ordered)
        limit_worker();
    else
        (void)fprintf(stderr, "skiff internal %s: only a node starts this, for a request to admin.http.listener\n", PAGE_WORKER_COMMAND);
    bool is_answered = is_ordered && answer_page_order(job);
    mem_free(job);
    return !is_answered;
}
