#include "common/config/group_config.h"

#include "common/array.h"
#include "common/checked.h"
#include "common/str.h"

#include <stdio.h>

const struct setting group_config_table[GROUP_CONFIG_COUNT] = {
#define GROUP_CONFIG(id, name_, type_, default_, range_, use_, broker, least, greatest, doc_)                                              \
    {.name = (name_), .type = SETTING_##type_, .default_text = (default_), .range = (range_), .use = SETTING_##use_, .doc = (doc_)},
#include "common/config/group_config.def"
#undef GROUP_CONFIG
};

static const struct {
    enum config_key broker, least, greatest;
} node_keys[GROUP_CONFIG_COUNT] = {
#define GROUP_CONFIG(id, name, type, default_text, range, use, broker, least, greatest, doc)                                               \
    {CONFIG_##broker, CONFIG_##least, CONFIG_##greatest},
#include "common/config/group_config.def"
#undef GROUP_CONFIG
};

static const struct {
    enum group_config_key heartbeat, session;
} sessions[] = {
    {GROUP_CONFIG_CONSUMER_HEARTBEAT_INTERVAL_MS, GROUP_CONFIG_CONSUMER_SESSION_TIMEOUT_MS},
    {GROUP_CONFIG_SHARE_HEARTBEAT_INTERVAL_MS, GROUP_CONFIG_SHARE_SESSION_TIMEOUT_MS},
    {GROUP_CONFIG_STREAMS_HEARTBEAT_INTERVAL_MS, GROUP_CONFIG_STREAMS_SESSION_TIMEOUT_MS},
};

enum config_key group_config_broker_key(enum group_config_key key) { return node_keys[key].broker; }

static int64_t node_number_or(const struct config *file, enum config_key key, int64_t otherwise)
{
    int64_t number = 0;
    if (key == CONFIG_COUNT) return otherwise;
    if (file) return config_number(file, key);
    return str_parse_i64(slice_str(config_table[key].default_text), &number) ? number : otherwise;
}

int64_t group_config_clamp(const struct config *file, enum group_config_key key, int64_t number)
{
    number = max_i64(number, node_number_or(file, node_keys[key].least, number));
    return min_i64(number, node_number_or(file, node_keys[key].greatest, number));
}

static int64_t own_or_node_number(const struct config *file, const struct slice *own, enum group_config_key key)
{
    int64_t number = 0;
    return str_parse_i64(own[key], &number) ? number : node_number_or(file, node_keys[key].broker, 0);
}

bool group_config_check(const struct config *file, const struct slice own[static GROUP_CONFIG_COUNT], char reason[static CONFIG_LINE_MAX])
{
    for (enum group_config_key key = 0; key < GROUP_CONFIG_COUNT; key++) {
        long long number = own_or_node_number(file, own, key), bound = group_config_clamp(file, key, number);
        if (number == bound) continue;
        (void)snprintf(reason, CONFIG_LINE_MAX, "%s must be %s than or equal to %s, which is %lld: it is %lld",
                       group_config_table[key].name, number < bound ? "greater" : "less",
                       config_table[number < bound ? node_keys[key].least : node_keys[key].greatest].name, bound, number);
        return false;
    }
    for (size_t i = 0; i < ARRAY_COUNT(sessions); i++) {
        long long heartbeat = own_or_node_number(file, own, sessions[i].heartbeat),
                  session = own_or_node_number(file, own, sessions[i].session);
        if (heartbeat < session) continue;
        (void)snprintf(reason, CONFIG_LINE_MAX, "%s must be greater than %s, which is %lld: it is %lld",
                       group_config_table[sessions[i].session].name, group_config_table[sessions[i].heartbeat].name, heartbeat, session);
        return false;
    }
    return true;
}
