/* Kafka's error codes, which other nodes and clients see. The values are those on the wire. KAFKA_NONE is 0 and means success. */
#ifndef SKIFF_PROTO_ERRORS_H
#define SKIFF_PROTO_ERRORS_H

#include "common/slice.h"

#include <stdbool.h>
#include <stdint.h>

/* GCC warns of the attribute on a definition that has a fixed type, so it stands on a declaration of its own. */
enum [[nodiscard]] kafka_error : int16_t;
enum kafka_error : int16_t {
#define KAFKA_ERROR(name, code, retriable, message) KAFKA_##name = (code),
#include "proto/errors.def"
#undef KAFKA_ERROR
};

/* For example "NOT_LEADER_OR_FOLLOWER". "UNKNOWN_ERROR_CODE" for an unknown code, which a newer peer may send. */
const char *kafka_error_name(enum kafka_error code);
const char *kafka_error_message(enum kafka_error code);
/* Whether the same request may succeed later, perhaps on another broker. */
bool kafka_error_is_retriable(enum kafka_error code);
/* The code to send to a client that uses this version of the API: the same one, or an older one if the version does not know it
 * (error_versions.def). codec_encode_answer() does this for every error in an answer. */
enum kafka_error kafka_error_for(int16_t api_key, int16_t api_version, enum kafka_error code);

/* Why one item of a request is refused: a code and a text (in the arena, or static). KAFKA_NONE: it is not refused. */
struct refusal {
    enum kafka_error error;
    struct slice message;
};
#define NOT_REFUSED ((struct refusal){KAFKA_NONE, SLICE_NULL})
/* Has the error's own text, which tells nothing of the resource. */
static inline struct refusal refusal_of_error(enum kafka_error error)
{
    return error ? (struct refusal){error, slice_str(kafka_error_message(error))} : NOT_REFUSED;
}
static inline bool is_refused(struct refusal refusal) { return refusal.error != KAFKA_NONE; }

#endif
