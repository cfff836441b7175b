/* Frames. Every request and every response is one frame: an int32 size, a header and a body. Responses come in the order of the requests.
 *
 * The API key and version determine the version of the header (api.h). Client ids never have a compact length, and ApiVersions responses
 * always have the oldest header. Private keys with protobuf bodies have request header 1 and response header 0. No
 * state: any thread. */
#ifndef SKIFF_PROTO_FRAME_H
#define SKIFF_PROTO_FRAME_H

#include "proto/codec.h"

/* -- reading ------------------------------------------------------------------------------------------------------- */

struct frame_request {
    int16_t api_key, api_version;
    int32_t correlation_id;
    struct slice client_id; /* may be null */
    struct slice body;
};
/* `frame` is the frame without its size field. Reads also requests with unknown keys and versions, as far as possible: the caller decides
 * about them. ERR_CORRUPT: the header is malformed. */
enum err frame_parse_request(struct slice frame, struct frame_request *out);
/* Parses the response to a request of that key and version. */
enum err frame_parse_response(struct slice frame, int16_t api_key, int16_t api_version, int32_t *correlation_id, struct slice *body);

/* -- writing ------------------------------------------------------------------------------------------------------- */

/* Writes a whole frame of a Kafka API, with its size. Errors are those of codec_encode(); after one, nothing is written. */
enum err frame_encode_request(int16_t api_key, int16_t api_version, int32_t correlation_id, struct slice client_id, const void *message,
                              struct writer *w);
/* The same for a response. Records are left out and reported to `on_records` (codec.h), or copied if that is NULL. The frame's size counts
 * them in both cases. */
enum err frame_encode_response(int16_t api_key, int16_t api_version, int32_t correlation_id, const void *message, struct writer *w,
                               codec_records_fn *on_records, void *context);

/* For bodies that are not Kafka messages: call one of the begin functions, append the body, and pass the returned value to frame_end().
 * `outside` is the number of bytes of the frame that are not in the writer. */
NODISCARD size_t frame_begin_request(struct writer *w, int16_t api_key, int16_t api_version, int32_t correlation_id,
                                     struct slice client_id);
NODISCARD size_t frame_begin_response(struct writer *w, int16_t api_key, int16_t api_version, int32_t correlation_id);
void frame_end(struct writer *w, size_t begin, size_t outside);

#endif
