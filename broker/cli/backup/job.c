#include "broker/cli/backup/job.h"

#include "common/charset.h"
#include "common/mem.h"
#include "common/os/terminal.h"

#include <stdarg.h>
#include <stdio.h>

#define ANSWER_WAIT_MS 10000

void job_init(struct job *job, const struct backup_options *options)
{
    *job = (struct job){.options = options};
    /* The arena holds the manifest, whose size is checked with an error message where it grows. */
    arena_init(&job->arena, SIZE_MAX / 2);
}

void job_deinit(struct job *job)
{
    if (job->client) client_destroy(job->client);
    arena_deinit(&job->arena);
}

void job_print_done(const struct job *job, const char *message)
{
    if (job->options->is_json)
        json_put_pair(&(struct json){.print = terminal_print_json}, "event", SLICE_LITERAL("done"), "message", message);
    else
        terminal_printf(stdout, "%s\n", message);
}

bool job_fail(struct job *job, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    char *reason = terminal_vformat(format, arguments);
    va_end(arguments);
    (void)snprintf(job->reason, sizeof job->reason, "%s", reason);
    mem_free(reason);
    return false;
}

const char *job_printable(struct job *job, struct slice text)
{
    uint8_t *copy = arena_alloc(job->client ? job_scratch(job) : &job->arena, text.n + 1);
    if (text.n) charset_make_printable(memcpy(copy, text.p, text.n), text.n);
    return (const char *)copy;
}

struct arena *job_scratch(struct job *job) { return client_arena(job->client); }

/* ---- steps --------------------------------------------------------------------------------------------------------- */

/* Keeps the client that the job has if no address answers. */
static bool look_up_brokers(struct job *job, const char *addresses)
{
    struct refusal why;
    struct client *client = client_create(addresses, ANSWER_WAIT_MS, &why);
    if (!client) return job_fail(job, "%.*s", SLICE_ARG(why.message));
    if (!job->cluster_id) job->cluster_id = arena_text(&job->arena, client_cluster_id(client));
    if (!slice_equal_str(client_cluster_id(client), job->cluster_id)) {
        job_fail(job, "a broker of cluster %.*s answers instead of one of %s", SLICE_ARG(client_cluster_id(client)), job->cluster_id);
        client_destroy(client);
        return false;
    }
    if (job->client) client_destroy(job->client);
    job->client = client;
    client_route_to(client, ++job->connects);
    client_try_only_once(client); /* so a broker costs at most one timeout between two look-ups */
    return true;
}

bool job_connect(struct job *job) { return look_up_brokers(job, job->options->bootstrap); }

/* Asks another broker first each time, since one that is cut off has old news. Silent ones come last: they may cost a timeout. */
static void look_up_brokers_again(struct job *job)
{
    size_t count = 0;
    const struct client_node *nodes = client_nodes(job->client, &count);
    LOCAL_WRITER(list, 0);
    for (size_t i = 0; count > 0 && i < 2 * count; i++) {
        size_t at = (job->connects + i) % count;
        if (nodes[at].is_silent != (i >= count)) continue;
        writer_bytes(&list, slice_str(client_address_text(job_scratch(job), slice_str(nodes[at].host), nodes[at].port)));
        writer_u8(&list, ',');
    }
    writer_bytes(&list, slice_str(job->options->bootstrap));
    writer_u8(&list, 0);
    (void)look_up_brokers(job, (const char *)writer_slice(&list).p);
}

bool job_run(struct job *job, job_step_fn *step, void *context)
{
    int64_t failed_us = -1;
    for (;;) {
        struct arena_mark mark = arena_mark(job_scratch(job));
        enum attempt attempt = step(job, context);
        arena_rewind(job_scratch(job), mark);
        if (attempt != ATTEMPT_AGAIN) return attempt == ATTEMPT_DONE;
        int64_t now_us = client_now_us(job->client);
        if (failed_us < 0) failed_us = now_us;
        if ((now_us - failed_us) / 1000 >= job->options->timeout_ms || !client_may_try_again(job->client, now_us))
            return job_fail(job, "%s (tried for %lld s: --timeout)", job->reason, (long long)job->options->timeout_ms / 1000);
        look_up_brokers_again(job);
    }
}

enum attempt job_judge(struct job *job, enum kafka_error error, struct slice message)
{
    if (!error) return ATTEMPT_DONE;
    job_fail(job, "%s: %s", kafka_error_name(error), message.n ? job_printable(job, message) : kafka_error_message(error));
    return kafka_error_is_retriable(error) ? ATTEMPT_AGAIN : ATTEMPT_FAILED;
}

enum attempt job_outcome(struct job *job, enum kafka_error error)
{
    enum err failure = client_failure(job->client);
    if (!error || !failure) return job_judge(job, error, slice_str(client_reason(job->client)));
    job_fail(job, "%s", client_reason(job->client));
    return failure == ERR_INVALID ? ATTEMPT_FAILED : ATTEMPT_AGAIN;
}

/* ---- leaders ------------------------------------------------------------------------------------------------------- */

struct topic_route topic_route_make(struct arena *arena, const char *name, struct uuid id, int32_t count)
{
    struct topic_route route = {.name = name, .id = id, .count = count};
    route.leaders = arena_calloc(arena, (size_t)count, sizeof *route.leaders);
    for (int32_t p = 0; p < count; p++) route.leaders[p] = (struct partition_leader){-1, -1};
    return route;
}

bool job_find_leader(struct job *job, struct topic_route *route, int32_t partition)
{
    if (route->connects != job->connects &&
        admin_agreed_leaders(job->client, slice_str(route->name), route->id, route->leaders, route->count))
        return job_fail(job, "%s", client_reason(job->client));
    route->connects = job->connects;
    return route->leaders[partition].id >= 0 || job_fail(job, "%s-%d has no leader: start a broker that holds it", route->name, partition);
}

enum attempt job_ask_offset(struct job *job, struct topic_route *route, int32_t index, int64_t which, int64_t *offset)
{
    if (!job_find_leader(job, route, index)) return ATTEMPT_AGAIN;
    struct partition_leader leader = route->leaders[index];
    struct list_offsets_request_partitions partition = {.partition_index = index, .current_leader_epoch = leader.epoch, .timestamp = which};
    struct list_offsets_request_topics topic = {.name = slice_str(route->name), .partitions = &partition, .partitions_count = 1};
    struct list_offsets_response *answer;
    enum kafka_error error = admin_list_offsets(job->client, leader.id, &topic, 1, ADMIN_READ_UNCOMMITTED, &answer);
    if (error) return job_outcome(job, error);
    if (answer->topics_count != 1 || answer->topics->partitions_count != 1)
        return JOB_GIVE_UP(job, "the response to ListOffsets does not match the request");
    *offset = answer->topics->partitions->offset;
    return job_judge(job, answer->topics->partitions->error_code, SLICE_NULL);
}
