/* Kafka's APIs: their keys, names, versions and messages, from the schema files. A broker serves only some of them
 * (broker/handlers/handlers.def). Keys from API_PRIVATE_FIRST on are Skiff's own (private_api.h). Of these, only those of tool_apis.def
 * are known here. */
#ifndef SKIFF_PROTO_API_H
#define SKIFF_PROTO_API_H

#include "gen/kmsg.h"
#include "proto/private_api.h"

#include <stddef.h>

#define API_PRIVATE_FIRST 1000
/* For tables with a row for each known key. */
#define API_INDEX(key)  ((int)(key) < API_PRIVATE_FIRST ? (int)(key) : (int)(key) - PRIVATE_API_TOOLS_FIRST + API_KEY_COUNT)
#define API_INDEX_COUNT (API_KEY_COUNT + PRIVATE_API_TOOL_COUNT)

/* Whether the schema has the key, and Kafka has not removed all versions of its messages. */
bool api_is_known(int16_t key);
/* For example "Produce". "unknown" if the key is not in the schema. */
const char *api_name(int16_t key);
/* The first and the last version in the schema, and the last one that Kafka calls stable. For unknown and removed APIs min is 0 and max
 * -1. */
int16_t api_version_min(int16_t key);
int16_t api_version_max(int16_t key);
int16_t api_version_max_stable(int16_t key);
bool api_has_version(int16_t key, int16_t version);
/* The first flexible version, which has compact lengths and tagged fields. INT16_MAX: there is none. */
int16_t api_flexible_min(int16_t key);
/* For a key of tool_apis.def, the API of Kafka whose messages it has. Any other key is returned as it is. */
int16_t api_kafka_key(int16_t key);
/* The key must be known. */
enum kmsg api_request(int16_t key);
enum kmsg api_response(int16_t key);
/* Works for newer versions than those in the schema, too, because a broker must read ApiVersions requests of any version. Unknown keys have
 * request header 1 and response header 0. */
int16_t api_request_header_version(int16_t key, int16_t version);
int16_t api_response_header_version(int16_t key, int16_t version);

#endif
