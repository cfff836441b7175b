/* See share_calls.h. */
#include "broker/handlers/share_calls.h"

#include "controller/metadata/features.h"
#include "proto/api.h"

bool has_share_groups(const struct call *call) { return image_feature_level(call_image(call), FEATURE_SHARE) > 0; }

enum request_progress refuse_share_call(struct call *call, const void *message, enum kafka_error error, struct slice text)
{
    void *response = arena_alloc(&call->arena, codec_struct_size(api_response(call->api_key)));
    if (!call_fill_refusal(call, message, error, text, response)) return call_refuse_too_much(call);
    call_respond(call, response);
    return REQUEST_DONE;
}

/* The answer has no message, as Kafka's has none. */
enum request_progress refuse_without_share_groups(struct call *call, const void *message)
{
    return refuse_share_call(call, message, KAFKA_UNSUPPORTED_VERSION, SLICE_NULL);
}

void share_tag_connection(struct dispatch *dispatch, struct request *request)
{
    struct connection_notes *notes = request->connection ? connection_notes(request->connection) : NULL;
    if (notes && notes->tag == 0) notes->tag = ++dispatch->tag_count * SHARDS_MAX + dispatch->shard;
}

struct disconnection {
    struct env_message message;
    struct dispatch *shard;
    uint64_t tag;
};

static void drop_disconnection(struct env_message *message) { mem_free(CONTAINER_OF(message, struct disconnection, message)); }

static void on_disconnection(struct env_message *message, int64_t)
{
    struct disconnection *news = CONTAINER_OF(message, struct disconnection, message);
    queues_on_disconnect(news->shard->queues, news->tag);
    mem_free(news);
}

void share_on_closed(struct dispatch *dispatch, struct connection *connection)
{
    uint64_t tag = connection_notes(connection)->tag;
    if (tag == 0) return;
    queues_on_disconnect(dispatch->queues, tag);
    for (uint32_t i = 0; !dispatch->is_stopping && i < dispatch->shard_count; i++) {
        if (i == dispatch->shard) continue;
        struct disconnection *news = mem_alloc(sizeof *news);
        *news = (struct disconnection){{.deliver = on_disconnection, .dropped = drop_disconnection}, dispatch->shards[i], tag};
        env_post(news->shard->env, &news->message);
    }
}
