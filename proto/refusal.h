/* Makes the answer to a request that is refused as a whole, in the format of its API and version. It uses only the schema, so it works for
 * APIs without a handler, too. */
#ifndef SKIFF_PROTO_REFUSAL_H
#define SKIFF_PROTO_REFUSAL_H

#include "common/arena.h"
#include "common/attr.h"
#include "gen/kmsg.h"
#include "proto/errors.h"

/* Whether the response of that version has a field for an error, at its top or in a list. */
bool refusal_is_possible(int16_t api_key, int16_t api_version);
/* Fills `response`, the API's response struct, with the error. If the errors of this API are in lists, each thing that the request names
 * gets an entry with the error. `message` goes into all fields for an error message. All other fields have their defaults.
 *
 * `request` is the decoded request. It and `message` must outlive the response. Returns false if the response needs more than the arena's
 * limit. */
NODISCARD bool refusal_fill(int16_t api_key, int16_t api_version, const void *request, int16_t error, struct slice message,
                            struct arena *arena, void *response);

#endif
