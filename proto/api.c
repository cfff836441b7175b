#include "proto/api.h"

#include "common/assert.h"
#include "proto/schema.h"

static const struct tool_api_row {
    const char *name;
    int16_t kafka_key, version;
} TOOL_API_ROWS[PRIVATE_API_TOOL_COUNT] = {
#define TOOL_API(constant, key, name, kafka_key, version) [(key) - PRIVATE_API_TOOLS_FIRST] = {name, kafka_key, version},
#include "proto/tool_apis.def"
#undef TOOL_API
};

static const struct tool_api_row *tool_api_row(int16_t key) { return &TOOL_API_ROWS[key - PRIVATE_API_TOOLS_FIRST]; }

int16_t api_kafka_key(int16_t key)
{
    if (private_api_is_of_tools(key)) return tool_api_row(key)->kafka_key;
    return key;
}

static const struct schema_api *find_api(int16_t key)
{
    key = api_kafka_key(key);
    if (key < 0 || key >= API_KEY_COUNT || !schema_apis[key].name) return NULL;
    return &schema_apis[key];
}

static const struct schema_message *request_of(int16_t key)
{
    const struct schema_api *api = find_api(key);
    return api ? &schema_messages[api->request] : NULL;
}

bool api_is_known(int16_t key) { return api_version_max(key) >= api_version_min(key); }

const char *api_name(int16_t key)
{
    if (private_api_is_of_tools(key)) return tool_api_row(key)->name;
    const struct schema_api *api = find_api(key);
    return api ? schema_names + api->name : "unknown";
}

int16_t api_version_min(int16_t key)
{
    if (private_api_is_of_tools(key)) return tool_api_row(key)->version;
    const struct schema_message *m = request_of(key);
    return (int16_t)(m ? m->version_min : 0);
}

int16_t api_version_max(int16_t key)
{
    if (private_api_is_of_tools(key)) return tool_api_row(key)->version;
    const struct schema_message *m = request_of(key);
    return (int16_t)(m ? m->version_max : -1);
}

int16_t api_version_max_stable(int16_t key)
{
    const struct schema_message *m = request_of(key);
    return (int16_t)(api_version_max(key) - (m && m->is_latest_unstable ? 1 : 0));
}

bool api_has_version(int16_t key, int16_t version) { return api_version_min(key) <= version && version <= api_version_max(key); }

int16_t api_flexible_min(int16_t key)
{
    const struct schema_message *m = request_of(key);
    return (int16_t)(m ? m->flexible_min : SCHEMA_FLEXIBLE_NEVER);
}

enum kmsg api_request(int16_t key)
{
    ASSERT(api_is_known(key));
    return (enum kmsg)schema_apis[api_kafka_key(key)].request;
}

enum kmsg api_response(int16_t key)
{
    ASSERT(api_is_known(key));
    return (enum kmsg)schema_apis[api_kafka_key(key)].response;
}

int16_t api_request_header_version(int16_t key, int16_t version) { return version >= api_flexible_min(key) ? 2 : 1; }

int16_t api_response_header_version(int16_t key, int16_t version)
{
    /* A client must be able to read this answer before it knows our versions (KIP-511). */
    if (key == API_API_VERSIONS) return 0;
    return version >= api_flexible_min(key) ? 1 : 0;
}
