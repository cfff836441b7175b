/* See stand_in.h. */
#include "proto/net/stand_in.h"

#include "common/assert.h"
#include "common/mem.h"
#include "proto/net/connection_internal.h"

struct request_origin request_origin(const struct request *request)
{
    struct connection *connection = request->connection;
    if (request->stand_in) return request->stand_in->origin;
    if (!connection) return (struct request_origin){.principal = "", .peer = ""};
    return (struct request_origin){.principal = connection_principal(connection),
                                   .peer = connection_peer(connection),
                                   .proof = connection_proof(connection),
                                   .tag = connection_notes(connection)->tag};
}

void stand_in_init(struct stand_in *stand_in, const struct request *original)
{
    struct request *request = mem_alloc(sizeof *request);
    struct request_origin origin = request_origin(original);
    *request = (struct request){.stand_in = stand_in,
                                .api_key = original->api_key,
                                .api_version = original->api_version,
                                .correlation_id = original->correlation_id,
                                .client_id = original->client_id,
                                .body = original->body,
                                .frame = buf_ref(original->frame),
                                .received_us = original->received_us};
    *stand_in = (struct stand_in){
        .origin = {.principal = mem_strdup(origin.principal), .peer = mem_strdup(origin.peer), .proof = origin.proof, .tag = origin.tag},
        .request = request};
}

void stand_in_abandon(struct stand_in *stand_in)
{
    if (stand_in->request && stand_in->request->on_abandoned) stand_in->request->on_abandoned(stand_in->request);
}

static void free_stood_in_request(struct stand_in *stand_in)
{
    if (stand_in->request) buf_unref(stand_in->request->frame);
    mem_free(stand_in->request);
    stand_in->request = NULL;
}

/* Only a ShareFetch with records is answered in several pieces. */
static struct buf *join_answer_pieces(const struct env_piece *pieces, size_t count)
{
    size_t size = 0;
    for (size_t i = 0; i < count; i++) {
        ASSERT(pieces[i].buf != NULL);
        size += (size_t)pieces[i].length;
    }
    if (count == 1 && size == pieces->buf->size) return pieces->buf;
    struct buf *answer = buf_create(size);
    for (size_t i = 0; i < count; answer->size += (size_t)pieces[i++].length) {
        memcpy(answer->data + answer->size, pieces[i].buf->data + pieces[i].position, (size_t)pieces[i].length);
        buf_unref(pieces[i].buf);
    }
    return answer;
}

void stand_in_finish(struct stand_in *stand_in, const struct env_piece *pieces, size_t count)
{
    if (count > 0) stand_in->answer = join_answer_pieces(pieces, count);
    free_stood_in_request(stand_in);
    stand_in->on_finished(stand_in);
}

void stand_in_deinit(struct stand_in *stand_in)
{
    free_stood_in_request(stand_in);
    buf_unref(stand_in->answer);
    mem_free(stand_in->refusal);
    mem_free((void *)(uintptr_t)stand_in->origin.principal);
    mem_free((void *)(uintptr_t)stand_in->origin.peer);
}
