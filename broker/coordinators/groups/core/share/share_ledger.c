/* Which partitions of a share group have a state, and the orders that make and delete states. See share_internal.h.
 *
 * The states are in another log, perhaps on another broker. So each change has three steps, and may be broken off after any of them:
 *
 *  1. The ledger notes what is about to happen. So it names every state that may exist, and the group's deletion finds them all.
 *
 *  2. When that is committed, the order leaves with the answer to the request. A group has one order at a time, and the share coordinator
 *     refuses an older one that comes late (broker/coordinators/share/core/order_fence.h).
 *
 *  3. Its report makes partitions ready, or takes topics out of the ledger. Without a report, the next such request tries again. */
#include "broker/coordinators/groups/core/share/share_internal.h"

#include "common/mem.h"
#include "common/mutant.h"

#include <stdlib.h>

#define WHOLE_TOPIC           (-1)
#define LEDGER_PARTITIONS_MAX 100000 /* the record must fit into max.message.bytes */

/* ---- the entries ---- */

static int compare_ledger_entries(const void *left, const void *right)
{
    const struct ledger_entry *a = left, *b = right;
    int order = memcmp(a->topic_id.bytes, b->topic_id.bytes, sizeof a->topic_id.bytes);
    return order ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

/* ledger_sort() must follow. The array grows by half, because its capacity counts towards the limit of memory. */
static void ledger_add(struct share_ledger *ledger, struct uuid topic_id, int32_t partition, enum ledger_status status)
{
    if (ledger->count == ledger->capacity) {
        ledger->capacity += ledger->capacity / 2 + 2;
        ledger->items = mem_realloc(ledger->items, ledger->capacity, sizeof *ledger->items);
    }
    ledger->items[ledger->count++] = (struct ledger_entry){topic_id, partition, status};
}

/* Keeps one entry for each partition. INITIALIZED wins over INITIALIZING. */
static void ledger_sort(struct share_ledger *ledger)
{
    if (ledger->count < 2) return;
    qsort(ledger->items, ledger->count, sizeof *ledger->items, compare_ledger_entries);
    uint32_t kept = 1;
    for (uint32_t i = 1; i < ledger->count; i++)
        if (compare_ledger_entries(&ledger->items[kept - 1], &ledger->items[i]) != 0)
            ledger->items[kept++] = ledger->items[i];
        else if (ledger->items[i].status == LEDGER_INITIALIZED)
            ledger->items[kept - 1].status = LEDGER_INITIALIZED;
    ledger->count = kept;
}

static const struct ledger_entry *ledger_find(const struct share_ledger *ledger, struct uuid topic_id, int32_t partition)
{
    struct ledger_entry key = {.topic_id = topic_id, .partition = partition};
    return ledger->count ? bsearch(&key, ledger->items, ledger->count, sizeof key, compare_ledger_entries) : NULL;
}

/* ---- the record ---- */

static void add_ledger_topics(struct share_ledger *ledger,
                              const struct share_group_state_partition_metadata_value_topic_partitions_info *topics, int32_t count,
                              enum ledger_status status)
{
    for (int32_t i = 0; i < count; i++)
        for (int32_t k = 0; k < topics[i].partitions_count; k++)
            if (topics[i].partitions[k] >= 0) ledger_add(ledger, topics[i].topic_id, topics[i].partitions[k], status);
}

/* Kafka has a partition in both lists while its offset is being set. Then it is ready. */
void share_apply_ledger(struct group *group, const struct share_group_state_partition_metadata_value *value)
{
    struct share_ledger *ledger = &share_of(group)->ledger;
    group->consumer->bytes -= ledger->capacity * sizeof *ledger->items;
    share_of(group)->has_new_ledger = true;
    mem_free(ledger->items);
    *ledger = (struct share_ledger){0};
    if (!value) return;
    add_ledger_topics(ledger, value->initialized_topics, value->initialized_topics_count, LEDGER_INITIALIZED);
    add_ledger_topics(ledger, value->initializing_topics, value->initializing_topics_count, LEDGER_INITIALIZING);
    for (int32_t i = 0; i < value->deleting_topics_count; i++)
        ledger_add(ledger, value->deleting_topics[i].topic_id, WHOLE_TOPIC, LEDGER_DELETING);
    ledger_sort(ledger);
    group->consumer->bytes += ledger->capacity * sizeof *ledger->items;
}

/* The states of a deleted topic stay as long as it is kept. */
static bool find_ledger_topic(const struct group_cluster *cluster, struct uuid id, struct known_topic *out)
{
    return cluster->topic_by_id(cluster, id, out) || cluster_has_deleted(cluster, id, out);
}

static struct share_group_state_partition_metadata_value_topic_partitions_info *ledger_topics(const struct group_cluster *cluster,
                                                                                              const struct share_ledger *ledger,
                                                                                              enum ledger_status status,
                                                                                              struct arena *arena, int32_t *count)
{
    struct held_set part = {0};
    int32_t topic_count = 0;
    for (uint32_t i = 0; i < ledger->count; i++)
        if (ledger->items[i].status == status) held_set_add(&part, ledger->items[i].topic_id, ledger->items[i].partition, 0);
    const struct held_topic *topics = held_set_by_topic(&part, arena, &topic_count);
    struct share_group_state_partition_metadata_value_topic_partitions_info *out = arena_calloc(arena, (size_t)topic_count, sizeof *out);
    for (int32_t i = 0; i < topic_count; i++) {
        struct known_topic topic;
        if (find_ledger_topic(cluster, topics[i].id, &topic))
            out[(*count)++] = (struct share_group_state_partition_metadata_value_topic_partitions_info){
                topic.id, topic.name, topics[i].partitions, topics[i].count};
    }
    held_set_deinit(&part);
    return out;
}

/* Leaves out topics that are gone: their states go with them. */
static void write_ledger(struct group_shard *shard, struct group *group, struct share_ledger *ledger)
{
    const struct group_cluster *cluster = shard->config->cluster;
    union consumer_value value = {.ledger = {0}};
    struct share_group_state_partition_metadata_value *out = &value.ledger;
    LOCAL_ARENA(arena, SIZE_MAX);
    ledger_sort(ledger);
    out->initializing_topics = ledger_topics(cluster, ledger, LEDGER_INITIALIZING, &arena, &out->initializing_topics_count);
    out->initialized_topics = ledger_topics(cluster, ledger, LEDGER_INITIALIZED, &arena, &out->initialized_topics_count);
    const struct share_group_state_partition_metadata_value_topic_partitions_info *erasing =
        ledger_topics(cluster, ledger, LEDGER_DELETING, &arena, &out->deleting_topics_count);
    out->deleting_topics = arena_calloc(&arena, (size_t)out->deleting_topics_count, sizeof *out->deleting_topics);
    for (int32_t i = 0; i < out->deleting_topics_count; i++)
        out->deleting_topics[i] =
            (struct share_group_state_partition_metadata_value_deleting_topics){erasing[i].topic_id, erasing[i].topic_name};
    consumer_write_value(shard, group, CONSUMER_RECORD_LEDGER, SLICE_NULL, &value);
    mem_free(ledger->items);
}

int32_t share_ready_count(const struct group *group, const struct known_topic *topic)
{
    const struct share_ledger *ledger = &share_of(group)->ledger;
    const struct ledger_entry *first = ledger_find(ledger, topic->id, 0);
    int32_t count = 0;
    while (first && first + count < ledger->items + ledger->count && count < topic->partition_count && first[count].partition == count &&
           uuid_equal(first[count].topic_id, topic->id) && (first[count].status == LEDGER_INITIALIZED || MUTANT("share_assigns_unready")))
        count++;
    return count;
}

/* The partitions that are ready by the committed record. In memory a deletion may have begun that the log will not keep. */
static struct share_ledger committed_ready_partitions(const struct group *group)
{
    struct share_ledger ready = {0};
    union consumer_value value;
    LOCAL_WRITER(key, 128);
    LOCAL_ARENA(arena, SIZE_MAX);
    group_record_write_consumer_key(&key, GROUP_KIND_SHARE, CONSUMER_RECORD_LEDGER, group->id, SLICE_NULL);
    const struct logged_record *logged = map_get(&group->consumer->logged, writer_slice(&key));
    if (logged && group_record_parse_consumer(GROUP_KIND_SHARE, CONSUMER_RECORD_LEDGER, logged->value, &arena, &value) == ERR_OK)
        add_ledger_topics(&ready, value.ledger.initialized_topics, value.ledger.initialized_topics_count, LEDGER_INITIALIZED);
    ledger_sort(&ready);
    return ready;
}

void group_shard_share_topics(const struct group_shard *shard, struct arena *arena,
                              struct describe_share_group_offsets_request_groups *question)
{
    const struct group *group = group_shard_find(shard, question->group_id);
    question->topics_count = 0;
    if (!group_is_of_kind(group, GROUP_KIND_SHARE)) return;
    int32_t count = 0;
    struct share_ledger ready = committed_ready_partitions(group);
    const struct share_group_state_partition_metadata_value_topic_partitions_info *topics =
        ledger_topics(shard->config->cluster, &ready, LEDGER_INITIALIZED, arena, &count);
    mem_free(ready.items);
    question->topics = arena_calloc(arena, (size_t)count, sizeof *question->topics);
    for (int32_t i = 0; i < count; i++) {
        struct known_topic deleted;
        if (cluster_has_deleted(shard->config->cluster, topics[i].topic_id, &deleted)) continue;
        question->topics[question->topics_count++] =
            (struct describe_share_group_offsets_request_topics){topics[i].topic_name, topics[i].partitions, topics[i].partitions_count};
    }
}

/* ---- orders ---- */

static bool is_order_out(const struct group_shard *shard, const struct group *group)
{
    return shard->now_ms < share_of(group)->order_until_ms;
}

static void add_to_order(struct group_request *request, struct uuid topic_id, int32_t partition, int64_t start_offset)
{
    struct share_order *order = &request->order;
    if ((order->count & (order->count - 1)) == 0) { /* the array is full at each power of two */
        struct order_partition *more = arena_calloc(&request->arena, order->count ? 2 * order->count : 1, sizeof *more);
        if (order->count) memcpy(more, order->partitions, order->count * sizeof *more);
        order->partitions = more;
    }
    order->partitions[order->count++] = (struct order_partition){topic_id, partition, start_offset, KAFKA_NONE};
}

/* The topics of the order as a set of WHOLE_TOPIC; with `is_failed`, only those of which a partition has failed. */
static struct share_ledger order_topics(const struct share_order *order, bool is_failed)
{
    struct share_ledger topics = {0};
    for (uint32_t i = 0; i < order->count; i++)
        if (!is_failed || order->partitions[i].error) ledger_add(&topics, order->partitions[i].topic_id, WHOLE_TOPIC, LEDGER_DELETING);
    ledger_sort(&topics);
    return topics;
}

/* Step 1. A topic whose deletion was broken off is made anew: the order's epoch overwrites what is left. */
static void begin_order(struct group_shard *shard, struct group *group, struct group_request *request, bool is_erasing)
{
    struct share_group *share = share_of(group);
    struct share_order *order = &request->order;
    struct share_ledger topics = order_topics(order, false), ledger = {0};
    for (uint32_t i = 0; i < share->ledger.count; i++) {
        const struct ledger_entry *entry = &share->ledger.items[i];
        if (!ledger_find(&topics, entry->topic_id, WHOLE_TOPIC) || (!is_erasing && entry->status != LEDGER_DELETING))
            ledger_add(&ledger, entry->topic_id, entry->partition, entry->status);
    }
    for (uint32_t i = 0; is_erasing && i < topics.count; i++) ledger_add(&ledger, topics.items[i].topic_id, WHOLE_TOPIC, LEDGER_DELETING);
    for (uint32_t i = 0; !is_erasing && i < order->count; i++)
        ledger_add(&ledger, order->partitions[i].topic_id, order->partitions[i].partition, LEDGER_INITIALIZING);
    write_ledger(shard, group, &ledger);
    mem_free(topics.items);
    order->is_erasing = is_erasing;
    order->state_epoch = group->consumer->epoch;
    order->token = share->order_token = request->random[0];
    share->order_until_ms = shard->now_ms + SHARE_ORDER_MS;
}

/* Topics that are gone take no room: the next record leaves them out. */
static int64_t room_in_ledger(const struct group_cluster *cluster, const struct share_ledger *ledger)
{
    int64_t room = LEDGER_PARTITIONS_MAX;
    bool exists = false;
    for (uint32_t i = 0; i < ledger->count; i++) {
        struct known_topic topic;
        if (i == 0 || !uuid_equal(ledger->items[i].topic_id, ledger->items[i - 1].topic_id))
            exists = find_ledger_topic(cluster, ledger->items[i].topic_id, &topic);
        room -= exists;
    }
    return room;
}

/* Partitions that were added to a topic of the group begin at their first record, so that none is skipped. */
bool share_make_states(struct group_shard *shard, struct group *group, struct group_request *request)
{
    const struct group_cluster *cluster = shard->config->cluster;
    struct consumer_group *consumer = group->consumer;
    bool is_any_missing = false;
    int64_t room = 0;
    MAP_FOR_EACH (&consumer->topics.keys, const struct counted_key, name) {
        struct known_topic topic;
        if (!cluster->topic_by_name(cluster, counted_key_text(name), &topic)) continue;
        int32_t ready = share_ready_count(group, &topic);
        if (ready == topic.partition_count) continue;
        if (is_order_out(shard, group)) return true;
        if (!is_any_missing) room = room_in_ledger(cluster, &share_of(group)->ledger);
        is_any_missing = true;
        for (int32_t p = ready; p < topic.partition_count; p++) {
            const struct ledger_entry *entry = ledger_find(&share_of(group)->ledger, topic.id, p);
            if (!entry && room-- <= 0) break;
            if (!entry || entry->status != LEDGER_INITIALIZED) add_to_order(request, topic.id, p, ready > 0 ? 0 : -1);
        }
    }
    if (request->order.count > 0) begin_order(shard, group, request, false);
    return is_any_missing;
}

/* A new topic becomes ready as a whole. Otherwise its other partitions would look like added ones, and begin at 0. */
static bool is_made_ready(const struct order_partition *done, const struct share_ledger *failed_topics)
{
    bool waits_for_topic = done->start_offset == -1 && !MUTANT("share_topic_half_ready");
    return !done->error && !(waits_for_topic && ledger_find(failed_topics, done->topic_id, WHOLE_TOPIC));
}

static void note_order_done(struct group_shard *shard, struct group *group, const struct share_order *order)
{
    const struct share_ledger *before = &share_of(group)->ledger;
    struct share_ledger ledger = {0}, topics = order_topics(order, false), failed = order_topics(order, true);
    for (uint32_t i = 0; !order->is_erasing && i < order->count; i++)
        if (is_made_ready(&order->partitions[i], &failed))
            ledger_add(&ledger, order->partitions[i].topic_id, order->partitions[i].partition, LEDGER_INITIALIZED);
    for (uint32_t i = 0; i < before->count; i++) {
        const struct ledger_entry *entry = &before->items[i];
        if (!order->is_erasing || !ledger_find(&topics, entry->topic_id, WHOLE_TOPIC) || ledger_find(&failed, entry->topic_id, WHOLE_TOPIC))
            ledger_add(&ledger, entry->topic_id, entry->partition, entry->status);
    }
    write_ledger(shard, group, &ledger);
    mem_free(topics.items);
    mem_free(failed.items);
}

void on_share_report(struct group_shard *shard, struct group_request *request)
{
    struct group *group = group_get(shard, request->group_id);
    if (!group_is_of_kind(group, GROUP_KIND_SHARE) ||
        (share_of(group)->order_token != request->in.share_report->token && !MUTANT("share_trusts_old_report"))) {
        request_fail(shard, request, KAFKA_COORDINATOR_NOT_AVAILABLE);
        return;
    }
    share_of(group)->order_until_ms = 0;
    if (consumer_defers(shard, group, request)) return;
    note_order_done(shard, group, request->in.share_report);
    consumer_answer(shard, group, request, KAFKA_NONE);
}

/* ---- requests of tools ---- */

static enum kafka_error check_share_is_idle(const struct group_shard *shard, const struct group *group)
{
    if (group_size(group) > 0) return KAFKA_NON_EMPTY_GROUP;
    return is_order_out(shard, group) ? KAFKA_COORDINATOR_LOAD_IN_PROGRESS : KAFKA_NONE;
}

static void erase_whole_topic(struct group_request *request, const struct known_topic *topic)
{
    for (int32_t p = 0; p < topic->partition_count; p++) add_to_order(request, topic->id, p, -1);
}

bool share_defers_delete(struct group_shard *shard, struct group *group, struct group_request *request)
{
    const struct group_cluster *cluster = shard->config->cluster;
    const struct share_ledger *ledger = &share_of(group)->ledger;
    if (consumer_defers_delete(shard, group, request) || consumer_defers(shard, group, request)) return true;
    enum kafka_error error = check_share_is_idle(shard, group);
    for (uint32_t i = 0; !error && i < ledger->count; i++) {
        struct known_topic topic;
        bool is_first = i == 0 || !uuid_equal(ledger->items[i].topic_id, ledger->items[i - 1].topic_id);
        if (is_first && find_ledger_topic(cluster, ledger->items[i].topic_id, &topic)) erase_whole_topic(request, &topic);
    }
    if (!error && request->order.count == 0) return false;
    if (!error) begin_order(shard, group, request, true);
    consumer_answer(shard, group, request, error);
    return true;
}

static bool has_ledger_topic(const struct share_ledger *ledger, const struct known_topic *topic)
{
    for (int32_t p = WHOLE_TOPIC; p < topic->partition_count; p++)
        if (ledger_find(ledger, topic->id, p)) return true;
    return false;
}

static void erase_named_topics(const struct group_shard *shard, const struct group *group, struct group_request *request)
{
    const struct delete_share_group_offsets_request *in = request->in.share_erase;
    struct delete_share_group_offsets_response *out = &request->out.share_erase;
    LOCAL_MAP(seen, shard->seed);
    out->responses = CODEC_NEW(&request->arena, delete_share_group_offsets_response_responses, (size_t)in->topics_count);
    for (int32_t i = 0; i < in->topics_count; i++) {
        struct known_topic topic;
        if (map_get(&seen, in->topics[i].topic_name)) continue;
        struct delete_share_group_offsets_response_responses *to = &out->responses[out->responses_count++];
        to->topic_name = in->topics[i].topic_name;
        map_put(&seen, to->topic_name, to);
        bool exists = shard->config->cluster->topic_by_name(shard->config->cluster, to->topic_name, &topic);
        if (exists && has_ledger_topic(&share_of(group)->ledger, &topic)) {
            to->topic_id = topic.id;
            erase_whole_topic(request, &topic);
            continue;
        }
        to->error_code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        if (exists) to->error_message = SLICE_LITERAL("There is no offset information to delete.");
    }
}

void on_share_erase(struct group_shard *shard, struct group_request *request)
{
    struct group *group = group_get(shard, request->group_id);
    if (share_turns_away(shard, group, request, &request->out.share_erase.error_message)) return;
    if (!group) {
        request->out.share_erase.error_message = arena_explain(&request->arena, "Group %.*s not found.", QUOTE_ARG(request->group_id));
        request_fail(shard, request, KAFKA_GROUP_ID_NOT_FOUND);
        return;
    }
    enum kafka_error error = check_share_is_idle(shard, group);
    if (!error) erase_named_topics(shard, group, request);
    if (request->order.count > 0) begin_order(shard, group, request, true);
    consumer_answer(shard, group, request, error);
}

static void alter_named_topic(const struct group_cluster *cluster, const struct alter_share_group_offsets_request_topics *from,
                              struct group_request *request, struct alter_share_group_offsets_response_responses *to)
{
    struct known_topic topic = {0};
    (void)cluster->topic_by_name(cluster, from->topic_name, &topic);
    to->topic_name = from->topic_name;
    to->topic_id = topic.id;
    to->partitions_count = from->partitions_count;
    to->partitions = CODEC_NEW(&request->arena, alter_share_group_offsets_response_partitions, (size_t)to->partitions_count);
    for (int32_t k = 0; k < from->partitions_count; k++) {
        int32_t index = to->partitions[k].partition_index = from->partitions[k].partition_index;
        if (index < 0 || index >= topic.partition_count)
            to->partitions[k].error_code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        else if (from->partitions[k].start_offset < -1)
            to->partitions[k].error_code = KAFKA_INVALID_REQUEST;
        else
            add_to_order(request, topic.id, index, from->partitions[k].start_offset);
    }
}

/* New offsets create the group, as in Kafka. The epoch rises, so that the new states are newer than those that leaders still have in
 * memory. */
void on_share_alter(struct group_shard *shard, struct group_request *request)
{
    const struct alter_share_group_offsets_request *in = request->in.share_alter;
    struct alter_share_group_offsets_response *out = &request->out.share_alter;
    struct group *group = group_get(shard, request->group_id);
    if (share_turns_away(shard, group, request, &out->error_message)) return;
    if (shard_is_full(shard)) {
        request_fail(shard, request, KAFKA_COORDINATOR_NOT_AVAILABLE);
        return;
    }
    enum kafka_error error = group ? check_share_is_idle(shard, group) : KAFKA_NONE;
    if (!error) {
        out->responses_count = in->topics_count;
        out->responses = CODEC_NEW(&request->arena, alter_share_group_offsets_response_responses, (size_t)in->topics_count);
        for (int32_t i = 0; i < in->topics_count; i++)
            alter_named_topic(shard->config->cluster, &in->topics[i], request, &out->responses[i]);
    }
    if (request->order.count > 0) {
        if (!group) group = share_create(shard, request->group_id);
        if (!MUTANT("share_reset_keeps_epoch")) consumer_raise_epoch(shard, group);
        begin_order(shard, group, request, false);
    }
    if (group)
        consumer_answer(shard, group, request, error);
    else
        request_complete(shard, request);
}
