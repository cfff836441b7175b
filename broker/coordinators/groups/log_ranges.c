#include "broker/coordinators/groups/log_ranges.h"

#include "broker/replication/replica_manager.h"
#include "common/mem.h"
#include "proto/api.h"
#include "proto/codec_build.h"

#define RANGES_VERSION    5 /* of ListOffsets */
#define RANGES_TIMEOUT_MS 10000
#define RANGES_BATCH_MAX  1000
#define RANGES_KEPT_US    60000000
#define RANGE_UNKNOWN     (-1)

struct log_range {
    struct image_partition_key key;
    int64_t start, end;
    struct list_node node; /* in `wanted` or `asked` */
};

struct log_ranges {
    struct peer_network network;
    struct peers *peers;
    struct map all;            /* key -> struct log_range */
    struct list wanted, asked; /* the second has those of the call under way */
    struct peer_call call;
    int32_t leader;
    int64_t timestamp; /* of that call: one request asks for the ends, and the next one for the starts */
    struct env_timer send_timer, forget_timer;
    void (*on_learned)(void *user, int64_t now_us);
    void *user;
};

static int32_t leader_of_range(const struct log_ranges *ranges, const struct log_range *range)
{
    const struct image_partition *partition = image_partition_get(ranges->network.image, range->key.topic_id, range->key.partition);
    return partition ? partition->leader : NO_LEADER;
}

static void on_ranges_listed(struct peer_call *call, const void *message, int64_t now_us);

static bool send_range_request(struct log_ranges *ranges, int64_t timestamp)
{
    LOCAL_ARENA(arena, SIZE_MAX);
    struct list_offsets_request request = {.replica_id = -1};
    LIST_FOR_EACH (&ranges->asked, node) {
        const struct log_range *range = CONTAINER_OF(node, struct log_range, node);
        const struct image_topic *topic = image_topic_by_id(ranges->network.image, range->key.topic_id);
        if (!topic) continue;
        *CODEC_ADD_PARTITION(&arena, &request, list_offsets_request, name, slice_str(topic->name)) =
            (struct list_offsets_request_partitions){
                .partition_index = range->key.partition, .current_leader_epoch = -1, .timestamp = timestamp};
    }
    ranges->timestamp = timestamp;
    ranges->call = (struct peer_call){
        .api_key = API_LIST_OFFSETS, .api_version = RANGES_VERSION, .timeout_ms = RANGES_TIMEOUT_MS, .done = on_ranges_listed};
    return ranges->leader != NO_LEADER && peer_send(ranges->peers, &ranges->call, ranges->leader, &request);
}

static void end_range_call(struct log_ranges *ranges, int64_t now_us)
{
    while (list_pop_front(&ranges->asked)) {
    }
    env_timer_set(ranges->network.env, &ranges->send_timer, now_us);
}

static void on_ranges_listed(struct peer_call *call, const void *message, int64_t now_us)
{
    struct log_ranges *ranges = CONTAINER_OF(call, struct log_ranges, call);
    const struct list_offsets_response *response = message;
    for (int32_t t = 0; response && t < response->topics_count; t++) {
        const struct image_topic *topic = image_topic_by_name(ranges->network.image, response->topics[t].name);
        CODEC_EACH (listed, &response->topics[t], partitions) {
            struct image_partition_key key = {topic ? topic->id : UUID_ZERO, listed->partition_index};
            struct log_range *range = listed->error_code ? NULL : map_get(&ranges->all, MAP_KEY(&key));
            if (range) *(ranges->timestamp == LIST_OFFSETS_LATEST ? &range->end : &range->start) = listed->offset;
        }
    }
    if (!response || ranges->timestamp == LIST_OFFSETS_EARLIEST || !send_range_request(ranges, LIST_OFFSETS_EARLIEST))
        end_range_call(ranges, now_us);
}

static void on_send_timer(struct env_timer *timer, int64_t now_us)
{
    struct log_ranges *ranges = CONTAINER_OF(timer, struct log_ranges, send_timer);
    if (peer_call_is_pending(&ranges->call)) return;
    if (list_is_empty(&ranges->wanted)) {
        env_timer_set(ranges->network.env, &ranges->forget_timer, now_us + RANGES_KEPT_US);
        ranges->on_learned(ranges->user, now_us);
        return;
    }
    size_t count = 0;
    ranges->leader = leader_of_range(ranges, CONTAINER_OF(list_first(&ranges->wanted), struct log_range, node));
    LIST_FOR_EACH (&ranges->wanted, node) {
        if (leader_of_range(ranges, CONTAINER_OF(node, struct log_range, node)) != ranges->leader) continue;
        list_remove(node);
        list_push_back(&ranges->asked, node);
        if (++count == RANGES_BATCH_MAX) break;
    }
    if (!send_range_request(ranges, LIST_OFFSETS_LATEST)) end_range_call(ranges, now_us);
}

static void forget_ranges(struct log_ranges *ranges)
{
    peer_cancel(&ranges->call);
    MAP_FOR_EACH (&ranges->all, struct log_range, range) mem_free(range);
    map_deinit(&ranges->all);
    map_init(&ranges->all, image_seed(ranges->network.image));
    list_init(&ranges->wanted);
    list_init(&ranges->asked);
}

static void on_forget_timer(struct env_timer *timer, int64_t) { forget_ranges(CONTAINER_OF(timer, struct log_ranges, forget_timer)); }

bool log_ranges_may_contain(struct log_ranges *ranges, struct uuid topic_id, int32_t partition, int64_t offset)
{
    struct image_partition_key key = {topic_id, partition};
    struct log_range *range = map_get(&ranges->all, MAP_KEY(&key));
    if (range) return offset >= range->start && (range->end == RANGE_UNKNOWN || offset < range->end);
    range = mem_alloc(sizeof *range);
    *range = (struct log_range){.key = key, .start = RANGE_UNKNOWN, .end = RANGE_UNKNOWN};
    map_put(&ranges->all, MAP_KEY(&range->key), range);
    list_push_back(&ranges->wanted, &range->node);
    env_timer_set(ranges->network.env, &ranges->send_timer, env_now_us(ranges->network.env));
    return true;
}

struct log_ranges *log_ranges_create(const struct peer_network *network, void (*on_learned)(void *user, int64_t now_us), void *user)
{
    struct log_ranges *ranges = mem_alloc(sizeof *ranges);
    *ranges = (struct log_ranges){.network = *network, .on_learned = on_learned, .user = user};
    ranges->peers = peers_create(network, (struct peer_options){.purpose = "offset-expiry", .is_transient = true});
    map_init(&ranges->all, image_seed(network->image));
    list_init(&ranges->wanted);
    list_init(&ranges->asked);
    env_timer_init(&ranges->send_timer, on_send_timer);
    env_timer_init(&ranges->forget_timer, on_forget_timer);
    return ranges;
}

void log_ranges_destroy(struct log_ranges *ranges)
{
    if (!ranges) return;
    forget_ranges(ranges);
    map_deinit(&ranges->all);
    env_timer_clear(ranges->network.env, &ranges->send_timer);
    env_timer_clear(ranges->network.env, &ranges->forget_timer);
    peers_destroy(ranges->peers);
    mem_free(ranges);
}
