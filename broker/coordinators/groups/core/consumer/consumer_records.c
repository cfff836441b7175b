/* Writes the state of a consumer group as Kafka 4.3's records. See consumer_steps.h; consumer_state.c reads them. */
#include "broker/coordinators/groups/core/consumer/consumer_steps.h"

#include "common/assert.h"

struct slice consumer_encode_value(enum group_kind group_kind, enum consumer_record kind, const union consumer_value *value,
                                   size_t bytes_max, struct arena *arena)
{
    LOCAL_WRITER(w, 256);
    bool fits = group_record_write_consumer(&w, group_kind, kind, value) == ERR_OK && writer_size(&w) <= bytes_max;
    return fits ? arena_copy(arena, writer_slice(&w)) : SLICE_NULL;
}

void consumer_write_value(struct group_shard *shard, struct group *group, enum consumer_record kind, struct slice name,
                          const union consumer_value *value)
{
    LOCAL_WRITER(w, 256);
    enum err err = group_record_write_consumer(&w, group->consumer->kind, kind, value);
    ASSERT(err == ERR_OK);
    consumer_write(shard, group, kind, name, writer_slice(&w));
}

void consumer_write_epoch(struct group_shard *shard, struct group *group, int32_t epoch, int64_t topics_hash)
{
    union consumer_value value = {.epoch = {epoch, topics_hash}};
    consumer_write_value(shard, group, CONSUMER_RECORD_EPOCH, SLICE_NULL, &value);
}

void consumer_write_assignment_epoch(struct group_shard *shard, struct group *group, int32_t epoch)
{
    union consumer_value value = {.assignment_epoch = {epoch, shard->wall_ms}};
    consumer_write_value(shard, group, CONSUMER_RECORD_ASSIGNMENT_EPOCH, SLICE_NULL, &value);
}

void consumer_write_target(struct group_shard *shard, struct group *group, struct slice member_id, const struct held_set *target)
{
    int32_t count = 0;
    LOCAL_ARENA(arena, SIZE_MAX);
    const struct held_topic *topics = held_set_by_topic(target, &arena, &count);
    struct consumer_group_target_assignment_member_value_topic_partitions *out = arena_calloc(&arena, (size_t)count, sizeof *out);
    for (int32_t i = 0; i < count; i++)
        out[i] =
            (struct consumer_group_target_assignment_member_value_topic_partitions){topics[i].id, topics[i].partitions, topics[i].count};
    union consumer_value value = {.target = {out, count}};
    consumer_write_value(shard, group, CONSUMER_RECORD_TARGET, member_id, &value);
}

static struct consumer_group_current_member_assignment_value_topic_partitions *held_set_to_record(const struct held_set *set,
                                                                                                  struct arena *arena, int32_t *count)
{
    const struct held_topic *topics = held_set_by_topic(set, arena, count);
    struct consumer_group_current_member_assignment_value_topic_partitions *out = arena_calloc(arena, (size_t)*count, sizeof *out);
    for (int32_t i = 0; i < *count; i++)
        out[i] = (struct consumer_group_current_member_assignment_value_topic_partitions){
            topics[i].id, topics[i].partitions, topics[i].count, topics[i].epochs, topics[i].count};
    return out;
}

void consumer_write_holding(struct group_shard *shard, struct group *group, struct slice member_id, const struct consumer_holding *holding)
{
    LOCAL_ARENA(arena, SIZE_MAX);
    union consumer_value value = {
        .holding = {.member_epoch = holding->epoch, .previous_member_epoch = holding->previous_epoch, .state = (int8_t)holding->progress}};
    struct consumer_group_current_member_assignment_value *out = &value.holding;
    out->assigned_partitions = held_set_to_record(&holding->assigned, &arena, &out->assigned_partitions_count);
    out->partitions_pending_revocation = held_set_to_record(&holding->revoking, &arena, &out->partitions_pending_revocation_count);
    consumer_write_value(shard, group, CONSUMER_RECORD_HOLDING, member_id, &value);
}

void consumer_write_member_tombstones(struct group_shard *shard, struct consumer_member *member)
{
    struct group *group = member->group;
    struct slice id = text_copy(member->id); /* the member is freed with its last record */
    consumer_write(shard, group, CONSUMER_RECORD_HOLDING, id, SLICE_NULL);
    consumer_write(shard, group, CONSUMER_RECORD_TARGET, id, SLICE_NULL);
    consumer_write(shard, group, CONSUMER_RECORD_PROFILE, id, SLICE_NULL);
    text_free(id);
}

bool consumer_write_regex(struct group_shard *shard, struct consumer_regex *regex, const struct name_set *topics)
{
    LOCAL_ARENA(arena, SIZE_MAX);
    union consumer_value value = {.regex = {topics->items, topics->count, shard->config->cluster->version, shard->wall_ms}};
    struct slice bytes = consumer_encode_value(GROUP_KIND_CONSUMER, CONSUMER_RECORD_REGEX, &value, CONSUMER_RECORD_BYTES_MAX, &arena);
    bool fits = !slice_is_null(bytes);
    if (fits) consumer_write(shard, regex->group, CONSUMER_RECORD_REGEX, regex->text, bytes);
    return fits;
}

struct slice consumer_encode_profile(enum group_kind kind, const struct consumer_profile *profile, struct arena *arena)
{
    struct consumer_group_member_metadata_value_supported_protocols protocols[CONSUMER_PROTOCOLS_MAX];
    if (profile->protocol_count > CONSUMER_PROTOCOLS_MAX) return SLICE_NULL;
    for (uint32_t i = 0; i < profile->protocol_count; i++)
        protocols[i] =
            (struct consumer_group_member_metadata_value_supported_protocols){profile->protocols[i].name, profile->protocols[i].metadata};
    struct consumer_group_member_metadata_value_classic_member_metadata classic = {profile->session_timeout_ms, protocols,
                                                                                   (int32_t)profile->protocol_count};
    union consumer_value value;
    value.profile = (struct consumer_group_member_metadata_value){
        .instance_id = profile->instance_id,
        .rack_id = profile->rack,
        .client_id = profile->client_id.n ? profile->client_id : SLICE_LITERAL(""),
        .client_host = profile->client_host.n ? profile->client_host : SLICE_LITERAL(""),
        .subscribed_topic_names = profile->topics.items,
        .subscribed_topic_names_count = profile->topics.count,
        .subscribed_topic_regex = profile->regex,
        .rebalance_timeout_ms = profile->rebalance_timeout_ms,
        .server_assignor = profile->assignor,
        .classic_member_metadata = profile->protocol_count ? &classic : NULL,
    };
    return consumer_encode_value(kind, CONSUMER_RECORD_PROFILE, &value, CONSUMER_RECORD_BYTES_MAX, arena);
}

struct key_walk {
    const struct group *group;
    void (*take)(void *context, struct slice key);
    void *context;
};

static void walk_consumer_key(const struct key_walk *walk, enum consumer_record kind, struct slice name)
{
    if (!group_kind_has_record(walk->group->consumer->kind, kind)) return;
    LOCAL_WRITER(w, 128);
    group_record_write_consumer_key(&w, walk->group->consumer->kind, kind, walk->group->id, name);
    walk->take(walk->context, writer_slice(&w));
}

void consumer_each_key(const struct group *group, void (*take)(void *context, struct slice key), void *context)
{
    const struct key_walk walk = {group, take, context};
    MAP_FOR_EACH (&group->consumer->members, const struct consumer_member, member) {
        walk_consumer_key(&walk, CONSUMER_RECORD_HOLDING, member->id);
        walk_consumer_key(&walk, CONSUMER_RECORD_TARGET, member->id);
        walk_consumer_key(&walk, CONSUMER_RECORD_PROFILE, member->id);
    }
    MAP_FOR_EACH (&group->consumer->regexes, const struct consumer_regex, regex)
        walk_consumer_key(&walk, CONSUMER_RECORD_REGEX, regex->text);
    walk_consumer_key(&walk, CONSUMER_RECORD_ASSIGNMENT_EPOCH, SLICE_NULL);
    walk_consumer_key(&walk, CONSUMER_RECORD_OLD_TOPICS, SLICE_NULL);
    walk_consumer_key(&walk, CONSUMER_RECORD_LEDGER, SLICE_NULL);
    walk_consumer_key(&walk, CONSUMER_RECORD_EPOCH, SLICE_NULL);
    walk_consumer_key(&walk, CONSUMER_RECORD_TOPOLOGY, SLICE_NULL);
}

static void add_key_tombstone(void *batch, struct slice key) { batch_add_record(batch, key, SLICE_NULL); }

void consumer_add_tombstones(struct group_batch *batch) { consumer_each_key(batch->group, add_key_tombstone, batch); }
