#include "broker/cli/backup/job.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/charset.h"
#include "common/map.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/os/terminal.h"

#include <stdarg.h>
#include <stdio.h>

#define ANSWER_WAIT_MS (JOB_BROKER_WAIT_MS + 2000)

/* Fetch and Produce name topics by id from version 13 on: a topic that is deleted and created again is not taken for the old one. */
static const int16_t job_versions[] = {
    [API_PRODUCE] = 13,         [API_FETCH] = 13,         [API_LIST_OFFSETS] = 6,
    [API_METADATA] = 12,        [API_OFFSET_COMMIT] = 9,  [API_OFFSET_FETCH] = 9,
    [API_DESCRIBE_GROUPS] = 5,  [API_LIST_GROUPS] = 4,    [API_API_VERSIONS] = 4,
    [API_CREATE_TOPICS] = 7,    [API_DELETE_RECORDS] = 2, [API_INIT_PRODUCER_ID] = 4,
    [API_DESCRIBE_CONFIGS] = 4, [API_ALTER_CONFIGS] = 2,  [API_LIST_PARTITION_REASSIGNMENTS] = 0,
};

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
    struct json json = {.print = terminal_print_json};
    if (!job->options->is_json) {
        terminal_printf(stdout, "%s\n", message);
        return;
    }
    json_begin_object(&json, NULL);
    json_put_text(&json, "event", SLICE_LITERAL("done"));
    json_put_text(&json, "message", slice_str(message));
    json_end(&json);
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

/* A broker costs at most one timeout between two look-ups. */
static void *ask_unless_silent(struct client *client, int32_t broker, int16_t api_key, int16_t version, const void *request)
{
    const struct client_node *node = client_find_node(client, broker);
    if (node && !node->is_silent) return client_ask(client, broker, api_key, version, request);
    client_complain(client, "broker %d does not answer", broker);
    return NULL;
}

/* Keeps the client that the job has if no address answers. */
static bool look_up_brokers(struct job *job, const char *addresses)
{
    const char *reason = NULL;
    struct client *client = client_create(addresses, ANSWER_WAIT_MS, &reason);
    if (!client) return job_fail(job, "%s", reason);
    if (job->client) client_destroy(job->client);
    job->client = client;
    job->connects++;
    job->router = (struct router){.client = client, .index = job->connects, .ask = ask_unless_silent, .is_single_try = true};
    return true;
}

bool job_connect(struct job *job) { return look_up_brokers(job, job->options->bootstrap); }

/* Asks another broker first each time, since one that is cut off has old news. Silent ones come last: they may cost a timeout. */
static void look_up_brokers_again(struct job *job)
{
    size_t count = 0;
    const struct client_node *nodes = client_nodes(job->client, &count);
    struct writer list;
    writer_init(&list, 0);
    for (size_t i = 0; count > 0 && i < 2 * count; i++) {
        size_t at = (job->connects + i) % count;
        char address[sizeof nodes->host + sizeof "[]:65535,"];
        if (nodes[at].is_silent != (i >= count)) continue;
        (void)snprintf(address, sizeof address, strchr(nodes[at].host, ':') ? "[%s]:%u," : "%s:%u,", nodes[at].host, nodes[at].port);
        writer_bytes(&list, slice_str(address));
    }
    writer_bytes(&list, slice_str(job->options->bootstrap));
    writer_u8(&list, 0);
    (void)look_up_brokers(job, (const char *)writer_slice(&list).p);
    writer_deinit(&list);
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

enum attempt job_judge(struct job *job, int16_t error, struct slice message)
{
    if (!error) return ATTEMPT_DONE;
    job_fail(job, "%s: %s", kafka_error_name(error), message.n ? job_printable(job, message) : kafka_error_message(error));
    return kafka_error_is_retriable(error) ? ATTEMPT_AGAIN : ATTEMPT_FAILED;
}

enum attempt job_misfit(struct job *job, int16_t api_key)
{
    return JOB_GIVE_UP(job, "the response to %s does not match the request", api_name(api_key));
}

/* ---- questions ----------------------------------------------------------------------------------------------------- */

const void *job_ask(struct job *job, int32_t broker, int16_t api_key, const void *request)
{
    ASSERT((size_t)api_key < ARRAY_COUNT(job_versions));
    int16_t version = job_versions[api_key];
    const void *response = broker == JOB_ANY_BROKER ? router_ask_any(&job->router, api_key, version, request)
                                                    : ask_unless_silent(job->client, broker, api_key, version, request);
    if (!response) job_fail(job, "%s", client_reason(job->client));
    return response;
}

const void *job_ask_coordinator(struct job *job, struct slice group, int16_t api_key, const void *request)
{
    const struct find_coordinator_response *found = router_find_coordinator(&job->router, CLIENT_KEY_GROUP, group);
    if (!found) job_fail(job, "%s", client_reason(job->client));
    if (!found || job_judge(job, found->error_code, found->error_message) != ATTEMPT_DONE) return NULL;
    return job_ask(job, found->node_id, api_key, request);
}

const struct metadata_response *job_ask_metadata(struct job *job, int32_t broker, const char *topic)
{
    struct metadata_request_topics asked = {.name = slice_str(topic)};
    struct metadata_request request = {.topics = &asked, .topics_count = topic ? 1 : -1};
    const struct metadata_response *answer = job_ask(job, broker, API_METADATA, &request);
    if (!answer) return NULL;
    if (!job->cluster_id) job->cluster_id = arena_text(&job->arena, answer->cluster_id);
    if (!slice_equal_str(answer->cluster_id, job->cluster_id)) {
        job_fail(job, "a broker of cluster %s answers instead of one of %s", job_printable(job, answer->cluster_id), job->cluster_id);
        return NULL;
    }
    if (!topic || answer->topics_count == 1) return answer;
    job_misfit(job, API_METADATA);
    return NULL;
}

/* `known` has the topics of another broker's answer, by name. */
static bool knows_more_partitions(struct job *job, int32_t broker, const struct metadata_response *answer, const struct map *known)
{
    for (int32_t t = 0; answer && t < answer->topics_count; t++) {
        const struct metadata_response_topics *told = &answer->topics[t], *same = map_get(known, told->name);
        if (told->partitions_count <= (same ? same->partitions_count : 0)) continue;
        job_fail(job, "brokers %d and %d disagree about the topic %s: see whether both reach the controllers", router_node(&job->router),
                 broker, job_printable(job, told->name));
        return true;
    }
    return false;
}

const struct metadata_response *job_ask_whole_metadata(struct job *job, const char *topic)
{
    const struct metadata_response *answer = job_ask_metadata(job, JOB_ANY_BROKER, topic);
    if (!answer || MUTANT("backup_believes_stale_broker")) return answer;
    size_t count = 0;
    const struct client_node *nodes = client_nodes(job->client, &count);
    int32_t answered = 0;
    struct map known;
    map_init(&known, env_random64(client_env(job->client)));
    for (int32_t t = 0; t < answer->topics_count; t++)
        if (!map_get(&known, answer->topics[t].name)) map_put(&known, answer->topics[t].name, &answer->topics[t]);
    for (size_t i = 0; answer && i < count; i++) {
        struct arena_mark mark = arena_mark(job_scratch(job));
        const struct metadata_response *other =
            nodes[i].id == router_node(&job->router) ? answer : job_ask_metadata(job, nodes[i].id, topic);
        answered += other != NULL;
        if (knows_more_partitions(job, nodes[i].id, other, &known)) answer = NULL;
        arena_rewind(job_scratch(job), mark);
    }
    map_deinit(&known);
    /* Dead brokers soon leave current metadata, but stay in that of a broker which is cut off. */
    if (!answer || 2 * answered > answer->brokers_count) return answer;
    job_fail(job, "only %d of %d brokers answer, and these may not know the newest topics: start the others, or check the network to them",
             answered, answer->brokers_count);
    return NULL;
}

/* ---- leaders ------------------------------------------------------------------------------------------------------- */

struct topic_route topic_route_make(struct arena *arena, const char *name, struct uuid id, int32_t count)
{
    struct topic_route route = {.name = name, .id = id, .count = count};
    route.leaders = arena_calloc(arena, (size_t)count, sizeof *route.leaders);
    for (int32_t p = 0; p < count; p++) route.leaders[p] = (struct route_leader){-1, -1};
    return route;
}

static bool learn_leaders_from(struct job *job, struct topic_route *route, int32_t broker)
{
    const struct metadata_response *answer = job_ask_metadata(job, broker, route->name);
    if (!answer) return false;
    if (!uuid_equal(answer->topics->topic_id, route->id)) return job_fail(job, "the topic was deleted meanwhile");
    for (int32_t i = 0; i < answer->topics->partitions_count; i++) {
        const struct metadata_response_partitions *told = &answer->topics->partitions[i];
        if (told->partition_index < 0 || told->partition_index >= route->count) continue;
        struct route_leader *known = &route->leaders[told->partition_index];
        if (told->leader_epoch > known->epoch || (told->leader_epoch == known->epoch && known->id < 0))
            *known = (struct route_leader){told->leader_id, told->leader_epoch};
    }
    return true;
}

/* Asks all brokers and believes the highest epoch. A deposed leader that is cut off still names itself, and would tell an old log end. */
static bool learn_leaders(struct job *job, struct topic_route *route)
{
    size_t count = 0;
    const struct client_node *nodes = client_nodes(job->client, &count);
    bool is_known = job_fail(job, "no broker answers");
    for (size_t i = 0; i < count; i++) {
        struct arena_mark mark = arena_mark(job_scratch(job));
        is_known |= learn_leaders_from(job, route, nodes[i].id);
        arena_rewind(job_scratch(job), mark);
    }
    if (is_known) route->connects = job->connects;
    return is_known;
}

bool job_find_leader(struct job *job, struct topic_route *route, int32_t partition)
{
    if (route->connects != job->connects && !learn_leaders(job, route)) return false;
    return route->leaders[partition].id >= 0 || job_fail(job, "%s-%d has no leader: start a broker that holds it", route->name, partition);
}
