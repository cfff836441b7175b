#include "broker/client/deleted_topics.h"

#include "broker/client/client_internal.h"
#include "proto/errors.h"

#define DELETED_TIMEOUT_MS 15000

const struct delete_topics_response *deleted_topics_send(struct client *client, enum deleted_action action, struct uuid id)
{
    struct delete_topics_request request = {.timeout_ms = DELETED_TIMEOUT_MS, .skiff_action = (int8_t)action, .skiff_topic_id = id};
    bool is_change = action != DELETED_LIST && action != DELETED_PREVIEW;
    return (is_change ? client_change : client_ask)(client, CLIENT_ANY_NODE, REQUEST_DELETED_TOPICS, &request);
}

const struct delete_topics_response *deleted_topics_ask(struct client *client, enum deleted_action action, struct uuid id)
{
    const struct delete_topics_response *response = deleted_topics_send(client, action, id);
    if (!response || (response->skiff_action && !response->skiff_error_code)) return response;
    client_judge(client, (int16_t)(response->skiff_action ? response->skiff_error_code : KAFKA_UNSUPPORTED_VERSION),
                 response->skiff_error_message);
    if (!response->skiff_action)
        client_complain(client, "this cluster keeps no deleted topics: that needs skiff.version 8, see docs/operate/upgrade.md");
    else if (response->skiff_error_message.n == 0)
        client_complain(client, "%s. `skiff topic deleted` shows what is kept now", kafka_error_name(response->skiff_error_code));
    return NULL;
}
