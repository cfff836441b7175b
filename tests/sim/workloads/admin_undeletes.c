/* The model admin deletes a topic that is in use, and brings it back. A deletion that had no answer may come late, so the admin undeletes
 * whatever the committed metadata shows as deleted. See undeletes.h. */
#include "proto/deleted_action.h"
#include "tests/sim/features/undeletes.h"

#include <stdio.h>

#define REQUEST_TIMEOUT_US (3L * SIM_SECOND)
#define DELETE_PAUSE_US    (1500L * SIM_MS)
#define RETRY_PAUSE_US     (100L * SIM_MS)

/* Some undeletes come while the logs are still being renamed. */
static void on_deleted_by_mistake(struct client_call *call, enum err, const void *, int64_t now_us)
{
    struct client *client = call->client;
    int64_t most_ms = prng_chance(&client->prng, 1, 3) ? 20 : 3000;
    client->workload->undeletes->next_us = now_us + prng_range(&client->prng, 0, most_ms) * SIM_MS;
}

static void give_up_topic(struct workload *workload, struct slice reason)
{
    struct undeletes *undeletes = workload->undeletes;
    struct workload_topic *topic = &workload->topics[undeletes->topic];
    if (!undeletes->has_drop[undeletes->topic] && undeletes->may_lack_proof && !undeletes->is_unclean) {
        undeletes->is_unclean = true; /* as the message advises; the records are all there, and are still owed */
        return;
    }
    if (!undeletes->has_drop[undeletes->topic])
        verdict_fail(workload->verdict, "D-UNDELETE", "no broker has dropped %s, but: %.*s", topic->name, SLICE_ARG(reason));
    undeletes->counts.refusals++;
    topic->is_deleted = topic->is_gone = true;
}

static void on_undeleted(struct client_call *call, enum err err, const void *message, int64_t now_us)
{
    struct client *client = call->client;
    struct workload *workload = client->workload;
    const struct delete_topics_response *response = message;
    int16_t error = (int16_t)(err == ERR_OK ? response->skiff_error_code : KAFKA_NETWORK_EXCEPTION);
    workload->undeletes->next_us = now_us + client_pause_us(client, error == KAFKA_NONE ? DELETE_PAUSE_US : RETRY_PAUSE_US);
    if (error == KAFKA_NONE) workload->undeletes->is_unclean = false;
    if (error == KAFKA_POLICY_VIOLATION && workload->undeletes->is_away[workload->undeletes->topic])
        give_up_topic(workload, response->skiff_error_message);
    if (error == KAFKA_UNKNOWN_TOPIC_ID)
        verdict_fail(workload->verdict, "D-UNDELETE", "%s is not kept", workload->topics[workload->undeletes->topic].name);
}

static void send_about_topic(struct client *client, uint32_t t, bool is_undelete)
{
    struct undeletes *undeletes = client->workload->undeletes;
    const struct workload_topic *topic = &client->workload->topics[t];
    struct delete_topics_request_topics wanted = {.name = SLICE_NULL, .topic_id = topic->id};
    struct delete_topics_request request = {.topics = &wanted, .topics_count = !is_undelete, .timeout_ms = 2000};
    char other_name[TOPIC_NAME_MAX + 1];
    if (is_undelete && undeletes->may_rename) {
        (void)snprintf(other_name, sizeof other_name, "old-%s", topic->name);
        request.skiff_new_name = slice_str(undeletes->may_delete && prng_chance(&client->prng, 1, 2) ? other_name : topic->name);
    }
    if (is_undelete) {
        request.skiff_action = (topic->is_unclean && !topic->loses_only_unflushed) || (undeletes->is_unclean && !undeletes->has_drop[t])
                                   ? DELETED_UNDELETE_UNCLEAN
                                   : DELETED_UNDELETE;
        request.skiff_topic_id = topic->id;
    }
    undeletes->topic = t;
    undeletes->call = (struct client_call){.client = client, .done = is_undelete ? on_undeleted : on_deleted_by_mistake};
    client_send(&undeletes->call, -1, API_DELETE_TOPICS, 6, &request, REQUEST_TIMEOUT_US);
}

/* -1: none. */
static int32_t find_topic_away(const struct workload *workload)
{
    for (uint32_t t = 0; t < workload->topic_count; t++)
        if (workload->undeletes->is_away[t] && !workload->topics[t].is_deleted) return (int32_t)t;
    return -1;
}

void admin_delete_and_undelete(struct client *client)
{
    const struct workload *workload = client->workload;
    struct undeletes *undeletes = workload->undeletes;
    int64_t now_us = env_now_us(client->env);
    if (!undeletes || client_call_is_pending(&undeletes->call)) return;
    if (undeletes->next_us == 0) undeletes->next_us = now_us + client_pause_us(client, DELETE_PAUSE_US);
    if (now_us < undeletes->next_us) return;
    int32_t away = find_topic_away(workload);
    uint32_t t = away >= 0 ? (uint32_t)away : (uint32_t)prng_below(&client->prng, workload->topic_count);
    if (away >= 0 || (undeletes->may_delete && workload->topics[t].is_undeletable && !workload->topics[t].is_deleted))
        send_about_topic(client, t, away >= 0 && !undeletes->is_renamed[t]);
}

bool undeletes_are_over(const struct workload *workload)
{
    return !workload->undeletes || (!client_call_is_pending(&workload->undeletes->call) && find_topic_away(workload) < 0);
}

bool undeletes_hide_offset(const struct workload *workload, int64_t offset, int64_t asked_us)
{
    return offset == -1 && workload->undeletes && workload->undeletes->hidden_us >= asked_us;
}
