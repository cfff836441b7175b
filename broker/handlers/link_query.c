/* QueryLinks: the queries of `skiff link` (proto/link.proto), and the requests that it has this broker relay to a source. */
#include "broker/handlers/handler.h"
#include "broker/link/links.h"
#include "common/array.h"
#include "common/str.h"
#include "controller/metadata/config_resource.h"
#include "proto/api.h"
#include "proto/pb_build.h"

struct link_relay {
    struct source_call source;
    struct source_client *client;
    struct call *call;
};

static enum request_progress respond_to_link_query(struct call *call, enum kafka_error error, const char *message,
                                                   const Skiff__LinkAnswer *answer)
{
    struct describe_cluster_response response;
    struct buf *packed = answer ? pb_pack(&answer->base) : NULL;
    CODEC_INIT(describe_cluster_response, &response);
    response.error_code = error;
    response.error_message = slice_str(message);
    if (packed) response.skiff_link = buf_slice(packed);
    call_respond(call, &response);
    buf_unref(packed);
    return REQUEST_DONE;
}

static void on_link_relayed(struct source_call *source, struct buf *frame, struct slice body)
{
    const struct link_relay *relay = CONTAINER_OF(source, struct link_relay, source);
    Skiff__LinkAnswer answer = SKIFF__LINK_ANSWER__INIT;
    answer.relayed = pb_lend_bytes(body);
    if (frame)
        (void)respond_to_link_query(relay->call, KAFKA_NONE, NULL, &answer);
    else
        (void)respond_to_link_query(relay->call, KAFKA_NETWORK_EXCEPTION, source_client_problem(relay->client), NULL);
}

static void on_link_relay_abandoned(struct request *request)
{
    struct link_relay *relay = request->user;
    source_cancel(&relay->source);
    call_finish(relay->call);
}

/* A reversal makes settings of the old source's topics their own. */
static bool alters_only_topics(const Skiff__LinkRelay *relay, struct arena *arena)
{
    struct incremental_alter_configs_request request;
    if (codec_decode_exact(KMSG_INCREMENTAL_ALTER_CONFIGS_REQUEST, (int16_t)relay->api_version, pb_slice(relay->body), arena, &request))
        return false;
    for (int32_t i = 0; i < request.resources_count; i++)
        if (request.resources[i].resource_type != CONFIG_RESOURCE_TOPIC) return false;
    return true;
}

/* Only reads, and what a promotion or a reversal changes. A private key is judged like Kafka's API with the same messages. */
static bool may_be_relayed(const Skiff__LinkRelay *relay, struct arena *arena)
{
    static const int16_t allowed[] = {API_API_VERSIONS,
                                      API_METADATA,
                                      API_LIST_OFFSETS,
                                      API_FETCH,
                                      API_DESCRIBE_CONFIGS,
                                      API_LIST_GROUPS,
                                      API_DESCRIBE_CLUSTER,
                                      API_DESCRIBE_USER_SCRAM_CREDENTIALS,
                                      API_OFFSET_FETCH,
                                      API_OFFSET_COMMIT,
                                      API_DESCRIBE_ACLS,
                                      API_DESCRIBE_LOG_DIRS,
                                      API_DESCRIBE_CLIENT_QUOTAS,
                                      API_DESCRIBE_SHARE_GROUP_OFFSETS,
                                      API_ALTER_SHARE_GROUP_OFFSETS};
    struct update_features_request update;
    int16_t key = (int16_t)relay->api_key;
    if (key != relay->api_key || relay->api_version < 0 || relay->api_version > api_version_max(key)) return false;
    for (size_t i = 0; i < ARRAY_COUNT(allowed); i++)
        if (allowed[i] == api_kafka_key(key)) return true;
    if (key == API_INCREMENTAL_ALTER_CONFIGS) return alters_only_topics(relay, arena);
    return key == PRIVATE_API_CHANGE_LINK && relay->api_version == 0 &&
           codec_decode_exact(KMSG_UPDATE_FEATURES_REQUEST, 0, pb_slice(relay->body), arena, &update) == ERR_OK &&
           update.feature_updates_count == 0;
}

static enum request_progress relay_to_source(struct call *call, const Skiff__LinkRelay *wanted)
{
    struct link_relay *relay = arena_alloc(&call->arena, sizeof *relay);
    struct slice host;
    uint16_t port = 0;
    if (!str_parse_host_port(slice_str(wanted->address), &host, &port) || !may_be_relayed(wanted, &call->arena))
        return respond_to_link_query(call, KAFKA_INVALID_REQUEST, "this request is not passed on to a source", NULL);
    relay->client = links_relay_client(call->dispatch->links, wanted->config_path);
    if (!relay->client)
        return respond_to_link_query(call, KAFKA_THROTTLING_QUOTA_EXCEEDED, "too many logins were tried: wait a minute", NULL);
    /* Each command begins with this request, and must see the file as it is now. */
    if (wanted->api_key == API_API_VERSIONS) source_client_forget_login(relay->client);
    relay->call = call;
    relay->source =
        (struct source_call){(int16_t)wanted->api_key, (int16_t)wanted->api_version, .done = on_link_relayed, .asker = &call->access};
    if (*wanted->cluster_id) relay->source.cluster = (struct source_cluster){wanted->cluster_id, wanted->is_skiff};
    call->request->user = relay;
    call->request->on_abandoned = on_link_relay_abandoned;
    source_send_encoded(relay->client, &relay->source, host, port, buf_copy(pb_slice(wanted->body)));
    return REQUEST_BLOCKED;
}

enum request_progress handle_link_query(struct call *call, const void *message)
{
    const struct describe_cluster_request *request = message;
    const Skiff__LinkQuery *query = pb_unpack(&skiff__link_query__descriptor, request->skiff_link, &call->arena);
    if (!query) return respond_to_link_query(call, KAFKA_INVALID_REQUEST, "the query about links is malformed", NULL);
    bool is_change = query->relay || query->is_urgent;
    if (!access_allows_cluster(&call->access, is_change ? ACL_ALTER : ACL_DESCRIBE))
        return respond_to_link_query(call, KAFKA_CLUSTER_AUTHORIZATION_FAILED,
                                     is_change ? "not authorized to Alter the cluster" : "not authorized to Describe the cluster", NULL);
    if (query->relay) return relay_to_source(call, query->relay);
    LOCAL_ARENA(arena, SIZE_MAX);
    Skiff__LinkAnswer *answer = links_answer(call->dispatch->links, query, &arena);
    (void)respond_to_link_query(call, KAFKA_NONE, NULL, answer);
    return REQUEST_DONE;
}
