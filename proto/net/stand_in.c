/* See stand_in.h. */
#include "proto/net/stand_in.h"

#include "common/assert.h"
#include "common/mem.h"
#include "proto/api.h"
#include "proto/frame.h"
#include "proto/net/connection_internal.h"

struct request_origin request_origin(const struct request *request)
{
    struct connection *connection = request->connection;
    if (request->stand_in) return request->stand_in->origin;
    if (!connection) return (struct request_origin){.principal = "", .peer = ""};
    return (struct request_origin){.principal = connection_principal(connection),
                                   .peer = connection_peer(connection),
                                   .via = connection->acts_as.via,
                                   .proof = connection_proof(connection),
                                   .sender = connection_sender(connection),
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
    *stand_in = (struct stand_in){.origin = {.principal = mem_strdup(origin.principal),
                                             .peer = mem_strdup(origin.peer),
                                             .via = origin.via ? mem_strdup(origin.via) : NULL,
                                             .proof = origin.proof,
                                             .sender = origin.sender,
                                             .tag = origin.tag},
                                  .is_local = original->stand_in && original->stand_in->is_local,
                                  .is_copy = true,
                                  .request = request};
}

void stand_in_init_local(struct stand_in *stand_in, struct buf *frame, int64_t now_us)
{
    struct frame_request header;
    enum err err = frame_parse_request(buf_slice(frame), &header);
    ASSERT(err == ERR_OK && !slice_is_null(header.client_id));
    const uint8_t *body = header.client_id.p + header.client_id.n;
    stand_in_init(stand_in, &(struct request){.api_key = header.api_key,
                                              .api_version = header.api_version,
                                              .client_id = header.client_id,
                                              .body = slice_make(body, frame->size - (size_t)(body - frame->data)),
                                              .frame = frame,
                                              .received_us = now_us});
    stand_in->is_local = true;
    stand_in->is_copy = false;
    buf_unref(frame);
}

/* A flexible header ends with the count of its tagged fields, of which there are none. */
struct slice stand_in_response_body(const struct buf *answer, int16_t api_key, int16_t api_version)
{
    size_t header = api_response_header_version(api_key, api_version) > 0;
    return slice_make(answer->data + header, answer->size - header);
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
    mem_free((void *)(uintptr_t)stand_in->origin.via);
}
