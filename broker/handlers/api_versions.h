/* ApiVersions: the first request of every client (docs/reference/protocol.md; KIP-511, KIP-584). */
#ifndef SKIFF_BROKER_HANDLERS_API_VERSIONS_H
#define SKIFF_BROKER_HANDLERS_API_VERSIONS_H

#include "broker/handlers/handler.h"

/* With unstable.api.versions.enable, which Kafka's tests set, InitProducerId has one more version than handlers.def lists. */
int16_t api_versions_served_max(const struct dispatch *dispatch, int16_t api_key, int16_t listed_max);
/* The broker's APIs and features. Skiff's tools also get its version, its private keys and the port of its schema registry. */
struct api_versions_response api_versions_describe(struct call *call, bool is_for_tool);

#endif
