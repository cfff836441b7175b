#include "broker/client/views/deleted_names.h"

#include "broker/client/views/cluster_view.h"

#define DELETED_TOPICS_SHOWN 10

enum deleted_choice { DELETED_ALL, DELETED_OFFLINE, DELETED_ONLY_ON_BROKER };

static struct slice name_deleted_topics(struct client *client, const struct delete_topics_response *list, enum deleted_choice choice,
                                        int32_t broker_id)
{
    struct slice text = SLICE_NULL;
    int32_t count = 0;
    for (int32_t i = 0; list && i < list->skiff_topics_count; i++) {
        const struct delete_topics_response_skiff_topics *topic = &list->skiff_topics[i];
        struct node_ids sole = {topic->sole_brokers, (uint32_t)topic->sole_brokers_count};
        if (choice == DELETED_OFFLINE && topic->offline_partitions == 0) continue;
        if (choice == DELETED_ONLY_ON_BROKER && !node_ids_contain(sole, broker_id)) continue;
        if (++count <= DELETED_TOPICS_SHOWN)
            text = arena_printf(client_arena(client), "%.*s%s%.*s", SLICE_ARG(text), text.n ? ", " : "", SLICE_ARG(topic->name));
    }
    if (count <= DELETED_TOPICS_SHOWN) return text;
    return arena_printf(client_arena(client), "%.*s and %d more", SLICE_ARG(text), count - DELETED_TOPICS_SHOWN);
}

struct deleted_names deleted_names_ask(struct client *client, int32_t broker_id)
{
    const struct delete_topics_response *list = deleted_topics_ask(client, DELETED_LIST, UUID_ZERO, NULL);
    return (struct deleted_names){.all = name_deleted_topics(client, list, DELETED_ALL, broker_id),
                                  .offline = name_deleted_topics(client, list, DELETED_OFFLINE, broker_id),
                                  .only_on_broker = name_deleted_topics(client, list, DELETED_ONLY_ON_BROKER, broker_id)};
}
