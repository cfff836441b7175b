/* The broker's part in R-ROLLBACK (controller/raft/raft_rollback.c). See server_internal.h. */
#include "broker/server/server_internal.h"
#include "gen/kmsg.h"
#include "proto/api.h"
#include "proto/codec.h"

#define METADATA_VERSION_FLEXIBLE 9

/* Until the image has this process's registration, Raft may not have compared the leader's log with the history on the disks. */
static bool has_registration(const struct broker_node *node)
{
    const struct image_broker *self = image_broker_get(&node->shards[0]->image, config_node_id(node->options.config));
    return self && uuid_equal(self->incarnation, node->incarnation);
}

/* A block of producer ids goes to the disks at once. If it were given twice, new records would pass for retries. */
void broker_history_on_update(struct broker_node *node, const struct metadata_update *update)
{
    const struct broker_shard *first = node->shards[0];
    if (update->type == METADATA_UPDATE_TERMS && !term_history_parse(&node->terms, buf_slice(update->bytes))) UNREACHABLE();
    if (update->type != METADATA_UPDATE_RECORDS && update->type != METADATA_UPDATE_SNAPSHOT) return;
    if (first->state == BROKER_STOPPED || !has_registration(node)) return;
    struct term_range newest = term_history_last(&node->terms);
    newest.last = first->image.index;
    if (node->terms.count > 0) term_history_add(&node->terms, newest);
    replica_manager_note_history(first->replicas, &node->terms, first->image.next_producer_id != node->noted_producer_id);
    node->noted_producer_id = first->image.next_producer_id;
}

/* Skiff's commands begin with Metadata, and get the reason. Kafka's clients begin with ApiVersions, and keep trying to connect. */
void broker_answer_halted(const struct broker_shard *shard, struct request *request)
{
    struct metadata_response response;
    struct writer w;
    codec_set_defaults(KMSG_METADATA_RESPONSE, &response);
    response.cluster_id = slice_str(shard->image.cluster_id);
    response.skiff_rollback = buf_slice(shard->rollback);
    if (request->api_key != API_METADATA || request->api_version != METADATA_VERSION_FLEXIBLE) {
        connection_close(request->connection);
        request_finish(request);
        return;
    }
    writer_init(&w, 512);
    writer_u8(&w, 0); /* the header has no tagged fields */
    enum err err = codec_encode(KMSG_METADATA_RESPONSE, request->api_version, &response, &w);
    ASSERT(err == ERR_OK);
    request_respond_buf(request, writer_take(&w));
}
