/* Turns the records of a consumer group into its state. Nothing else changes what the records say. See consumer_group.h.
 *
 * The state depends only on the newest value of each key, not on the order of the keys. So a compacted log and a snapshot load like any
 * log, and a change is taken back by applying the older values of its keys. */
#include "broker/coordinators/groups/core/consumer/consumer_steps.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"

/* ---- regular expressions ---- */

static size_t regex_heap_bytes(const struct consumer_regex *regex)
{
    return sizeof *regex + regex->text.n + regex->bytes.n + (size_t)regex->topics.count * sizeof(struct slice);
}

/* close_regex() must follow each change. */
static struct consumer_regex *open_regex(struct group *group, struct slice text)
{
    struct consumer_regex *regex = map_get(&group->consumer->regexes, text);
    if (regex) {
        group->consumer->bytes -= regex_heap_bytes(regex);
        return regex;
    }
    regex = mem_alloc(sizeof *regex);
    *regex = (struct consumer_regex){.group = group, .text = text_copy(text), .names_version = -1};
    map_put(&group->consumer->regexes, regex->text, regex);
    return regex;
}

static void close_regex(struct group_shard *shard, struct consumer_regex *regex)
{
    struct consumer_group *consumer = regex->group->consumer;
    if (regex->member_count == 0) consumer_regex_cancel(shard, regex);
    if (regex->member_count > 0 || !slice_is_null(regex->bytes)) {
        consumer->bytes += regex_heap_bytes(regex);
        return;
    }
    map_remove(&consumer->regexes, regex->text);
    text_free(regex->text);
    text_free(regex->subscriber);
    mem_free(regex);
}

/* The new names are counted first, so that one in both sets never leaves the group's. */
static void recount_topic_names(struct consumer_group *consumer, const struct name_set *before, const struct name_set *after)
{
    for (int32_t i = 0; i < after->count; i++) counted_set_add(&consumer->topics, after->items[i]);
    for (int32_t i = 0; i < before->count; i++) counted_set_remove(&consumer->topics, before->items[i]);
}

static void apply_regex_record(struct group_shard *shard, struct group *group, struct slice text,
                               const struct consumer_group_regular_expression_value *value, struct slice bytes)
{
    struct consumer_regex *regex = open_regex(group, text);
    struct name_set topics = value ? name_set_make(value->topics, value->topics_count) : (struct name_set){0};
    recount_topic_names(group->consumer, &regex->topics, &topics);
    name_set_deinit(&regex->topics);
    text_free(regex->bytes);
    regex->topics = topics;
    regex->bytes = bytes;
    regex->names_version = -1;
    close_regex(shard, regex);
}

/* ---- members ---- */

struct consumer_profile consumer_blank_profile(void)
{
    return (struct consumer_profile){
        .client_id = SLICE_LITERAL(""), .client_host = SLICE_LITERAL(""), .regex = SLICE_LITERAL(""), .rebalance_timeout_ms = -1};
}

static size_t consumer_member_heap_bytes(const struct consumer_member *m)
{
    size_t arrays = (size_t)m->profile.topics.count * sizeof(struct slice) + m->profile.protocol_count * sizeof *m->profile.protocols;
    size_t sets = held_set_bytes(&m->target) + held_set_bytes(&m->holding.assigned) + held_set_bytes(&m->holding.revoking);
    return CONSUMER_MEMBER_BYTES + m->id.n + m->profile_bytes.n + arrays + sets;
}

/* close_consumer_member() must follow each change. */
static struct consumer_member *open_consumer_member(struct group *group, struct slice id)
{
    struct consumer_member *member = consumer_find_member(group, id);
    if (member) {
        group->consumer->bytes -= consumer_member_heap_bytes(member);
        return member;
    }
    member = mem_alloc(group->consumer->type->member_bytes);
    *member = (struct consumer_member){.group = group,
                                       .id = text_copy(id),
                                       .profile = consumer_blank_profile(),
                                       .session.on_timeout = consumer_on_session_timeout,
                                       .deadline.on_timeout = consumer_on_rebalance_timeout};
    map_put(&group->consumer->members, member->id, member);
    return member;
}

static void close_consumer_member(struct group_shard *shard, struct consumer_member *member)
{
    struct consumer_group *consumer = member->group->consumer;
    if (member->has_target || member->has_holding || !slice_is_null(member->profile_bytes)) {
        consumer->bytes += consumer_member_heap_bytes(member);
        return;
    }
    timer_cancel(shard, &member->session);
    timer_cancel(shard, &member->deadline);
    map_remove(&consumer->members, member->id);
    text_free(member->id);
    mem_free(member);
}

static struct consumer_profile profile_from_record(const struct consumer_group_member_metadata_value *value)
{
    const struct consumer_group_member_metadata_value_classic_member_metadata *classic = value->classic_member_metadata;
    struct consumer_profile profile = {
        .instance_id = value->instance_id,
        .rack = value->rack_id,
        .assignor = value->server_assignor,
        .client_id = value->client_id,
        .client_host = value->client_host,
        .topics = name_set_make(value->subscribed_topic_names, value->subscribed_topic_names_count),
        .regex = value->subscribed_topic_regex.n ? value->subscribed_topic_regex : SLICE_LITERAL(""),
        .rebalance_timeout_ms = value->rebalance_timeout_ms,
    };
    if (!classic) return profile;
    profile.session_timeout_ms = classic->session_timeout_ms;
    profile.protocol_count = (uint32_t)classic->supported_protocols_count;
    profile.protocols = mem_calloc(profile.protocol_count, sizeof *profile.protocols);
    for (uint32_t i = 0; i < profile.protocol_count; i++)
        profile.protocols[i] = (struct member_protocol){classic->supported_protocols[i].name, classic->supported_protocols[i].metadata};
    return profile;
}

static void count_regex_member(struct group_shard *shard, struct group *group, struct slice text, bool is_added)
{
    if (text.n == 0) return;
    struct consumer_regex *regex = open_regex(group, text);
    regex->member_count = is_added ? regex->member_count + 1 : regex->member_count - 1;
    close_regex(shard, regex);
}

/* Two members may name one instance id until the tombstone of the other one comes. The later record has it. */
static void move_instance_id(struct consumer_member *member, struct slice before, struct slice after)
{
    struct map *instances = &member->group->consumer->instances;
    if (consumer_find_instance(member->group, before) == member) map_remove(instances, before);
    if (slice_is_null(after)) return;
    map_remove(instances, after);
    map_put(instances, after, member);
}

static void apply_profile_record(struct group_shard *shard, struct consumer_member *member,
                                 const struct consumer_group_member_metadata_value *value, struct slice bytes)
{
    struct consumer_group *consumer = member->group->consumer;
    struct consumer_profile before = member->profile, after = value ? profile_from_record(value) : consumer_blank_profile();
    bool had_racks = consumer->rack_count > 0;
    recount_topic_names(consumer, &before.topics, &after.topics);
    count_regex_member(shard, member->group, after.regex, true);
    count_regex_member(shard, member->group, before.regex, false);
    move_instance_id(member, before.instance_id, after.instance_id);
    consumer->classic_count = consumer->classic_count + (after.protocol_count > 0) - (before.protocol_count > 0);
    consumer->rack_count = consumer->rack_count + (after.rack.n > 0) - (before.rack.n > 0);
    if (had_racks != (consumer->rack_count > 0)) consumer->hashed_version = -1;
    name_set_deinit(&before.topics);
    mem_free(before.protocols);
    text_free(member->profile_bytes);
    member->profile = after;
    member->profile_bytes = bytes;
}

static void apply_target_record(struct consumer_member *member, const struct consumer_group_target_assignment_member_value *value)
{
    held_set_deinit(&member->target);
    member->has_target = value != NULL;
    for (int32_t i = 0; value && i < value->topic_partitions_count; i++)
        for (int32_t k = 0; k < value->topic_partitions[i].partitions_count; k++)
            held_set_add(&member->target, value->topic_partitions[i].topic_id, value->topic_partitions[i].partitions[k], 0);
    held_set_sort(&member->target);
}

/* Kafka before 4.3 wrote no epochs of partitions. Then the member's epoch stands for them. */
static struct held_set held_set_from_record(const struct consumer_group_current_member_assignment_value_topic_partitions *topics,
                                            int32_t count, int32_t member_epoch)
{
    struct held_set set = {0};
    for (int32_t i = 0; i < count; i++) {
        bool has_epochs = topics[i].assignment_epochs_count == topics[i].partitions_count;
        for (int32_t k = 0; k < topics[i].partitions_count; k++)
            held_set_add(&set, topics[i].topic_id, topics[i].partitions[k],
                         has_epochs ? topics[i].assignment_epochs[k] : max_i32(member_epoch, 0));
    }
    held_set_sort(&set);
    return set;
}

static void recount_held(struct consumer_group *consumer, struct held_set *before, const struct held_set *after)
{
    for (uint32_t i = 0; i < after->count; i++) counted_set_add(&consumer->held, held_partition_key(&after->items[i]));
    for (uint32_t i = 0; i < before->count; i++) counted_set_remove(&consumer->held, held_partition_key(&before->items[i]));
    held_set_deinit(before);
}

/* A state that is not known counts as a revocation, which ends when the member says what it has. */
static void apply_holding_record(struct consumer_member *member, const struct consumer_group_current_member_assignment_value *value)
{
    struct consumer_holding after = {0};
    if (value) {
        after.epoch = value->member_epoch;
        after.previous_epoch = value->previous_member_epoch;
        after.assigned = held_set_from_record(value->assigned_partitions, value->assigned_partitions_count, after.epoch);
        after.revoking =
            held_set_from_record(value->partitions_pending_revocation, value->partitions_pending_revocation_count, after.epoch);
        bool is_known = value->state == CONSUMER_SETTLED || value->state == CONSUMER_AWAITING;
        after.progress = is_known && after.revoking.count == 0 ? (enum consumer_progress)value->state : CONSUMER_REVOKING;
    }
    if (!held_set_equal(&member->holding.assigned, &after.assigned)) {
        member->knows_assignment = false;
        member->tell_again_ms = 0;
    }
    recount_held(member->group->consumer, &member->holding.assigned, &after.assigned);
    recount_held(member->group->consumer, &member->holding.revoking, &after.revoking);
    member->holding = after;
    member->has_holding = value != NULL;
}

/* ---- records ---- */

bool consumer_apply_value(struct group_shard *shard, struct group *group, const struct group_record_key *key,
                          const union consumer_value *value, struct slice bytes)
{
    struct consumer_group *consumer = group->consumer;
    struct consumer_member *member = NULL;
    switch (key->kind) {
    case CONSUMER_RECORD_EPOCH:
        consumer->epoch = value ? max_i32(value->epoch.epoch, CONSUMER_FIRST_EPOCH) : CONSUMER_FIRST_EPOCH;
        consumer->topics_hash = value ? value->epoch.metadata_hash : 0;
        consumer->hashed_version = -1;
        break;
    case CONSUMER_RECORD_ASSIGNMENT_EPOCH:
        consumer->assignment_epoch = value ? value->assignment_epoch.assignment_epoch : CONSUMER_FIRST_EPOCH;
        consumer->assigned_wall_ms = value ? value->assignment_epoch.assignment_timestamp : 0;
        break;
    case CONSUMER_RECORD_OLD_TOPICS:
    case CONSUMER_RECORD_LEDGER:
    case CONSUMER_RECORD_TOPOLOGY:
    case CONSUMER_RECORDS: break;
    case CONSUMER_RECORD_REGEX: apply_regex_record(shard, group, key->name, value ? &value->regex : NULL, bytes); break;
    case CONSUMER_RECORD_PROFILE:
        member = open_consumer_member(group, key->name);
        apply_profile_record(shard, member, value ? &value->profile : NULL, bytes);
        break;
    case CONSUMER_RECORD_TARGET:
        member = open_consumer_member(group, key->name);
        apply_target_record(member, value ? &value->target : NULL);
        break;
    case CONSUMER_RECORD_HOLDING:
        member = open_consumer_member(group, key->name);
        apply_holding_record(member, value ? &value->holding : NULL);
        break;
    }
    if (member) close_consumer_member(shard, member);
    return true;
}

bool consumer_apply(struct group_shard *shard, struct group *group, const struct group_record_key *key, struct slice value)
{
    if (slice_is_null(value)) return group->consumer->type->apply(shard, group, key, NULL, SLICE_NULL);
    bool is_kept = key->kind == CONSUMER_RECORD_PROFILE || key->kind == CONSUMER_RECORD_REGEX;
    struct slice bytes = is_kept ? text_copy(value) : value;
    union consumer_value parsed;
    struct arena arena;
    arena_init(&arena, SIZE_MAX); /* the codec compares each count with the bytes that are left */
    bool is_sound = group_record_parse_consumer(key->group_kind, key->kind, bytes, &arena, &parsed) == ERR_OK;
    if (is_sound)
        is_sound = group->consumer->type->apply(shard, group, key, &parsed, bytes);
    else if (is_kept)
        text_free(bytes);
    arena_deinit(&arena);
    return is_sound;
}

/* ---- life ---- */

void consumer_create(struct group_shard *shard, struct group *group, const struct consumer_type *type)
{
    ASSERT(!group->consumer);
    struct consumer_group *consumer = mem_alloc(type->group_bytes);
    *consumer = (struct consumer_group){.type = type,
                                        .kind = type->kind,
                                        .epoch = CONSUMER_FIRST_EPOCH,
                                        .assignment_epoch = CONSUMER_FIRST_EPOCH,
                                        .hashed_version = -1,
                                        .assigned_ms = -1};
    map_init(&consumer->members, shard->seed);
    map_init(&consumer->regexes, shard->seed);
    map_init(&consumer->instances, shard->seed);
    map_init(&consumer->held.keys, shard->seed);
    map_init(&consumer->topics.keys, shard->seed);
    map_init(&consumer->logged, shard->seed);
    list_init(&consumer->queue);
    group->consumer = consumer;
    group->type = &type->group;
    if (type->reset) type->reset(group);
}

void consumer_destroy(struct group_shard *shard, struct group *group)
{
    struct consumer_group *consumer = group->consumer;
    MAP_FOR_EACH (&consumer->members, struct consumer_member, member) {
        (void)open_consumer_member(group, member->id);
        apply_profile_record(shard, member, NULL, SLICE_NULL);
        apply_target_record(member, NULL);
        apply_holding_record(member, NULL);
        close_consumer_member(shard, member);
    }
    MAP_FOR_EACH (&consumer->regexes, const struct consumer_regex, regex) apply_regex_record(shard, group, regex->text, NULL, SLICE_NULL);
    if (consumer->type->reset) consumer->type->reset(group);
    consumer_forget_log(consumer);
    ASSERT(consumer_bytes(group) == CONSUMER_GROUP_BYTES);
    map_deinit(&consumer->members);
    map_deinit(&consumer->regexes);
    map_deinit(&consumer->instances);
    map_deinit(&consumer->held.keys);
    map_deinit(&consumer->topics.keys);
    map_deinit(&consumer->logged);
    mem_free(consumer);
    group->consumer = NULL;
    group->type = &classic_group_type;
}

size_t consumer_bytes(const struct group *group)
{
    const struct consumer_group *consumer = group->consumer;
    return CONSUMER_GROUP_BYTES + consumer->bytes + consumer->queue_bytes + consumer->held.bytes + consumer->topics.bytes;
}

/* That no partition is held twice is not asserted: the log may be another program's. The tests check it. */
void consumer_invariants(const struct group *group)
{
    const struct consumer_group *consumer = group->consumer;
    uint32_t classic_count = 0;
    classic_group_type.invariants(group);
    ASSERT(group->state == GROUP_EMPTY && map_count(&group->pending) == 0);
    ASSERT(list_is_empty(&consumer->queue) == !consumer->batch);
    ASSERT_IMPLIES(consumer->is_downgrading || map_count(&consumer->logged) == 0, consumer->batch);
    ASSERT_IMPLIES(group->is_deleting, !consumer->batch && map_count(&consumer->members) == 0);
    MAP_FOR_EACH (&consumer->members, const struct consumer_member, member) {
        ASSERT(heap_is_linked(&member->session.node));
        classic_count += consumer_member_is_classic(member);
    }
    ASSERT(classic_count == consumer->classic_count);
}
