#include "proto/released_forms.h"

#include "common/array.h"
#include "common/assert.h"
#include "proto/api.h"

static const struct software_mark {
    int16_t key;
    const char *version;
} SOFTWARE_MARKS[] = {
    {PRIVATE_API_NODE_FACTS, "doctor"}, {PRIVATE_API_LIST_CONNECTIONS, "connections"}, {PRIVATE_API_READ_HISTORY, "history"}};

static int16_t key_of_software(const struct api_versions_request *request)
{
    if (!slice_equal_str(request->client_software_name, PRIVATE_SOFTWARE_NAME)) return API_API_VERSIONS;
    for (size_t i = 0; i < ARRAY_COUNT(SOFTWARE_MARKS); i++)
        if (slice_equal_str(request->client_software_version, SOFTWARE_MARKS[i].version)) return SOFTWARE_MARKS[i].key;
    return API_API_VERSIONS;
}

int16_t released_form_key(int16_t api_key, const void *request)
{
    if (api_key == API_API_VERSIONS) return key_of_software(request);
    if (api_key == API_DESCRIBE_CLUSTER && !slice_is_null(((const struct describe_cluster_request *)request)->skiff_link))
        return PRIVATE_API_QUERY_LINKS;
    if (api_key == API_UPDATE_FEATURES && !slice_is_null(((const struct update_features_request *)request)->skiff_link))
        return PRIVATE_API_CHANGE_LINK;
    return api_key;
}

const char *released_form_software_version(int16_t tool_key)
{
    for (size_t i = 0; i < ARRAY_COUNT(SOFTWARE_MARKS); i++)
        if (SOFTWARE_MARKS[i].key == tool_key) return SOFTWARE_MARKS[i].version;
    UNREACHABLE();
}
