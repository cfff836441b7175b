/* ApiVersions: the first request of every client (docs/reference/protocol.md; KIP-511, KIP-584). */
#ifndef SKIFF_BROKER_HANDLERS_API_VERSIONS_H
#define SKIFF_BROKER_HANDLERS_API_VERSIONS_H

#include "broker/handlers/handler.h"

/* The broker's APIs and features. Skiff's tools also get its version, its private keys and the port of its schema registry. */
struct api_versions_response api_versions_describe(struct call *call, bool is_for_tool);

#endif
