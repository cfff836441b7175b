/* Answers that several brokers must agree on. See admin.h. */
#include "broker/client/client_internal.h"
#include "broker/client/group_questions.h"
#include "common/map.h"
#include "common/mutant.h"

#define OFFSETS_TOPIC SLICE_LITERAL("__consumer_offsets")

/* The reason is set. Another try can succeed. */
static enum kafka_error disagree(struct client *client) { return client_fail(client, ERR_AGAIN, KAFKA_LEADER_NOT_AVAILABLE); }

/* ---- topics ---- */

/* `known` has the topics of the first broker's response, by name. */
static bool knows_more_partitions(struct client *client, int32_t first, const struct metadata_response *other, const struct map *known)
{
    CODEC_EACH (told, other, topics) {
        const struct metadata_response_topics *same = map_get(known, told->name);
        if (told->partitions_count <= (same ? same->partitions_count : 0)) continue;
        client_complain(client, "brokers %d and %d disagree about the topic %.*s: see whether both reach the controllers", first,
                        client->last_node, SLICE_ARG(told->name));
        return true;
    }
    return false;
}

/* Returns how many brokers have answered, or -1 if one knows more. */
static int32_t count_agreeing_brokers(struct client *client, struct slice topic, const struct metadata_response *metadata)
{
    int32_t first = client->last_node, answered = 1;
    LOCAL_MAP(known, env_random64(client_env(client)));
    CODEC_EACH (told, metadata, topics)
        if (!map_get(&known, told->name)) map_put(&known, told->name, told);
    for (size_t i = 0; answered > 0 && i < client->node_count; i++) {
        struct arena_mark mark = arena_mark(client_arena(client));
        struct metadata_response *other = NULL;
        if (client->nodes[i].id != first) (void)admin_metadata(client, client->nodes[i].id, &topic, topic.p ? 1 : ADMIN_ALL, &other);
        if (other) answered = knows_more_partitions(client, first, other, &known) ? -1 : answered + 1;
        arena_rewind(client_arena(client), mark);
    }
    return answered;
}

enum kafka_error admin_agreed_metadata(struct client *client, struct slice topic, struct metadata_response **out)
{
    struct metadata_response *metadata;
    *out = NULL;
    (void)admin_metadata(client, CLIENT_ANY_NODE, &topic, topic.p ? 1 : ADMIN_ALL, &metadata);
    REQUIRE_FIT(client, REQUEST_METADATA, metadata, !topic.p || metadata->topics_count == 1);
    int32_t answered = MUTANT("backup_believes_stale_broker") ? metadata->brokers_count : count_agreeing_brokers(client, topic, metadata);
    if (answered < 0) return disagree(client);
    /* Dead brokers soon leave current metadata, but stay in that of a broker which is cut off. */
    if (2 * answered <= metadata->brokers_count) {
        client_complain(
            client,
            "only %d of %d brokers answer, and these may not know the newest topics: start the others, or check the network to them",
            answered, metadata->brokers_count);
        return disagree(client);
    }
    *out = metadata;
    return client_judge(client, KAFKA_NONE, SLICE_NULL);
}

/* ---- leaders ---- */

static bool learn_leaders_from(struct client *client, int32_t broker, struct slice name, struct uuid id, struct partition_leader *leaders,
                               int32_t count)
{
    struct metadata_response_topics *topic;
    (void)admin_describe_topic(client, broker, name, &topic);
    if (!topic) return false;
    if (!uuid_equal(topic->topic_id, id)) {
        client_complain(client, "the topic was deleted meanwhile");
        return false;
    }
    CODEC_EACH (told, topic, partitions) {
        if (told->partition_index < 0 || told->partition_index >= count) continue;
        struct partition_leader *known = &leaders[told->partition_index];
        if (told->leader_epoch > known->epoch || (told->leader_epoch == known->epoch && known->id < 0))
            *known = (struct partition_leader){told->leader_id, told->leader_epoch};
    }
    return true;
}

enum kafka_error admin_agreed_leaders(struct client *client, struct slice topic, struct uuid id, struct partition_leader *leaders,
                                      int32_t count)
{
    bool is_known = false;
    client_complain(client, "no broker answers");
    for (size_t i = 0; i < client->node_count; i++) {
        struct arena_mark mark = arena_mark(client_arena(client));
        is_known |= learn_leaders_from(client, client->nodes[i].id, topic, id, leaders, count);
        arena_rewind(client_arena(client), mark);
    }
    if (!is_known) return disagree(client);
    return client_judge(client, KAFKA_NONE, SLICE_NULL);
}

/* ---- groups ---- */

/* Fails unless the broker has the same leader epochs of the offsets topic, and so the same coordinators. */
static enum kafka_error compare_coordinators(struct client *client, int32_t broker, const struct partition_leader *leaders, int32_t count)
{
    struct metadata_response_topics *topic;
    enum kafka_error error = admin_describe_topic(client, broker, OFFSETS_TOPIC, &topic);
    if (!topic) return error;
    bool agrees = topic->partitions_count == count;
    CODEC_EACH (told, topic, partitions)
        agrees = agrees && told->partition_index >= 0 && told->partition_index < count &&
                 told->leader_epoch == leaders[told->partition_index].epoch;
    if (agrees) return KAFKA_NONE;
    client_complain(client, "coordinators are moving");
    return disagree(client);
}

static bool is_first_of_its_leader(const struct partition_leader *leaders, int32_t partition)
{
    for (int32_t p = 0; p < partition; p++)
        if (leaders[p].id == leaders[partition].id) return false;
    return true;
}

/* A broker lists the groups that it coordinates at that moment. Without the two comparisons a group that moves from a broker that is asked
 * later to one that was asked earlier would be in no list. */
enum kafka_error admin_agreed_groups(struct client *client, struct group_listing **listings, size_t *count)
{
    struct metadata_response *metadata;
    *count = 0;
    enum kafka_error error = admin_agreed_metadata(client, OFFSETS_TOPIC, &metadata);
    if (!metadata) return error;
    const struct metadata_response_topics *topic = metadata->topics;
    if (topic->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) return KAFKA_NONE; /* the cluster never had a group */
    if (topic->error_code) return client_judge(client, topic->error_code, SLICE_NULL);
    struct partition_leader *leaders = arena_calloc(client_arena(client), (size_t)topic->partitions_count, sizeof *leaders);
    for (int32_t p = 0; p < topic->partitions_count; p++) leaders[p] = (struct partition_leader){-1, -1};
    error = admin_agreed_leaders(client, OFFSETS_TOPIC, topic->topic_id, leaders, topic->partitions_count);
    for (int32_t p = 0; !error && p < topic->partitions_count; p++) {
        if (leaders[p].id < 0) {
            client_complain(client, "%.*s-%d has no leader: start a broker that holds it", SLICE_ARG(OFFSETS_TOPIC), p);
            return disagree(client);
        }
        if (!is_first_of_its_leader(leaders, p)) continue;
        error = compare_coordinators(client, leaders[p].id, leaders, topic->partitions_count);
        if (!error) error = group_list_of(client, leaders[p].id, listings, count);
        if (!error) error = compare_coordinators(client, leaders[p].id, leaders, topic->partitions_count);
    }
    return error;
}
