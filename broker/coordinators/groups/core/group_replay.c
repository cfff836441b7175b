/* Turns committed records into state: all of them while the log is loaded, later those of offsets and deletions. Since the same code does
 * both, a coordinator knows exactly what the next one will read (A-REPLAY). See group_internal.h. */
#include "broker/coordinators/groups/core/consumer_steps.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"

static struct group *group_for(struct group_shard *shard, struct slice id)
{
    struct group *group = group_get(shard, id);
    return group ? group : group_create(shard, id);
}

static void skip_malformed(struct group_shard *shard) { shard->counters.records_malformed++; }

static void drop_offset(struct group_shard *shard, const struct group_record_key *key)
{
    struct group *group = group_get(shard, key->group);
    if (group) staged_delete(shard, group, key->topic, key->partition);
    if (!group || !group_offsets_remove(&group->offsets, key->topic, key->partition)) return;
    shard->offset_count--;
    group_account(shard, group);
}

void group_put_offset(struct group_shard *shard, struct group *group, struct slice topic, const struct committed_offset *offset)
{
    uint64_t before = group->offsets.count;
    group_offsets_put(&group->offsets, topic, offset);
    shard->offset_count += group->offsets.count - before;
    group_account(shard, group);
}

/* An offset of a group that does not exist creates a simple group, which has no members. */
static void apply_offset(struct group_shard *shard, const struct group_record_key *key, struct slice bytes, int64_t producer_id)
{
    struct offset_commit_value value;
    if (group_record_parse_offset(bytes, &value) != ERR_OK || (producer_id >= 0 && key->topic.n > TOPIC_NAME_MAX)) {
        skip_malformed(shard);
        return;
    }
    struct group *group = group_for(shard, key->group);
    group->is_committed = true;
    struct committed_offset offset = {
        .partition = key->partition,
        .leader_epoch = value.leader_epoch,
        .offset = value.offset,
        .commit_ms = value.commit_timestamp,
        .expire_ms = value.expire_timestamp,
        .topic_id = value.topic_id,
        .metadata = value.metadata,
    };
    if (producer_id >= 0) {
        staged_put(shard, group, key->topic, &offset, producer_id);
        return;
    }
    staged_overtake(group, key->topic, key->partition);
    group_put_offset(shard, group, key->topic, &offset);
}

static bool is_sane(const struct group_metadata_value *value)
{
    if (value->generation < 0) return false;
    if (value->members_count == 0) return true;
    if (slice_is_null(value->protocol) || value->protocol_type.n == 0) return false;
    struct map ids, instances;
    map_init(&ids, 0);
    map_init(&instances, 0);
    bool is_unique = true;
    for (int32_t i = 0; i < value->members_count && is_unique; i++) {
        struct group_metadata_value_members *member = &value->members[i];
        is_unique = !map_get(&ids, member->member_id);
        if (is_unique) map_put(&ids, member->member_id, member);
        if (!is_unique || slice_is_null(member->group_instance_id)) continue;
        is_unique = !map_get(&instances, member->group_instance_id);
        if (is_unique) map_put(&instances, member->group_instance_id, member);
    }
    map_deinit(&ids);
    map_deinit(&instances);
    return is_unique;
}

static void load_member(struct group *group, const struct group_metadata_value_members *from)
{
    struct member_identity identity = {
        .id = from->member_id,
        .instance_id = from->group_instance_id,
        .client_id = from->client_id,
        .client_host = from->client_host,
        .session_timeout_ms = from->session_timeout,
        .rebalance_timeout_ms = from->rebalance_timeout == -1 ? from->session_timeout : from->rebalance_timeout,
    };
    struct join_group_request_protocols protocol = {group->protocol_name, from->subscription};
    struct group_member *member = group_add_member(group, &identity, &protocol, 1);
    group_set_assignment(member, from->assignment);
}

static void load_group(struct group_shard *shard, struct slice id, const struct group_metadata_value *value)
{
    struct group *group = group_for(shard, id);
    group_forget_members(shard, group);
    consumer_destroy(shard, group);
    group->is_committed = true;
    group->generation = value->generation;
    group->state_ms = value->current_state_timestamp;
    group_set_protocol_type(group, value->protocol_type.n ? value->protocol_type : SLICE_NULL);
    group_set_protocol_name(group, value->protocol);
    for (int32_t i = 0; i < value->members_count; i++) load_member(group, &value->members[i]);
    struct group_member *leader = slice_is_null(value->leader) ? NULL : group_find_member(group, value->leader);
    if (leader) group->leader = leader;
    group->must_rebalance = value->members_count > 0 && slice_is_null(value->leader);
    group->state = value->members_count ? GROUP_STABLE : GROUP_EMPTY;
    group->previous_state = group->state;
    group_account(shard, group);
}

static void apply_metadata(struct group_shard *shard, struct slice id, struct slice bytes)
{
    struct arena arena;
    arena_init(&arena, codec_decode_budget(bytes.n));
    struct group_metadata_value value;
    if (group_record_parse_metadata(bytes, &arena, &value) == ERR_OK && is_sane(&value)) {
        load_group(shard, id, &value);
        group_note_logged(group_get(shard, id), bytes);
        group_account(shard, group_get(shard, id));
    } else
        skip_malformed(shard);
    arena_deinit(&arena);
}

void group_resume(struct group_shard *shard, struct group *group)
{
    if (group->consumer) consumer_start_timers(shard, group);
    MAP_FOR_EACH (&group->members, struct group_member, member) member_heard(shard, member);
    if (group->must_rebalance || group_member_count(group) > (uint32_t)max_i32(shard->config->group_max_size, 0)) {
        group_remember(shard, group, group->must_rebalance ? REBALANCE_DOWNGRADED : REBALANCE_OVER_CAPACITY, NULL, SLICE_NULL);
        rebalance_prepare(shard, group);
    }
    group_account(shard, group);
}

void group_reload_classic(struct group_shard *shard, struct group *group)
{
    if (!slice_is_null(group->logged)) apply_metadata(shard, group->id, group->logged);
    group_resume(shard, group);
}

/* A group that changes its kind gets tombstones, too, and keeps its offsets. A deletion has written a tombstone for each of them. */
static void drop_group_if_void(struct group_shard *shard, struct group *group)
{
    if (group->consumer || !slice_is_null(group->logged) || group->offsets.count > 0 || group->staged_count > 0)
        group_account(shard, group);
    else
        group_destroy(shard, group);
}

static void forget_classic_record(struct group_shard *shard, struct group *group)
{
    group_forget_classic(shard, group);
    group_note_logged(group, SLICE_NULL);
}

static void apply_group_tombstone(struct group_shard *shard, struct slice id)
{
    struct group *group = group_get(shard, id);
    if (!group) return;
    forget_classic_record(shard, group);
    drop_group_if_void(shard, group);
}

static void apply_consumer_record(struct group_shard *shard, const struct group_record_key *key, const struct group_record *record)
{
    struct group *group = group_for(shard, key->group);
    if (!consumer_replay(shard, group, key, record)) skip_malformed(shard);
    if (group->consumer) {
        group->is_committed = true;
        forget_classic_record(shard, group);
    }
    drop_group_if_void(shard, group);
}

void apply_record(struct group_shard *shard, const struct group_record *record) { apply_txn_record(shard, record, -1); }

void apply_txn_record(struct group_shard *shard, const struct group_record *record, int64_t producer_id)
{
    struct group_record_key key;
    if (group_record_parse_key(record->key, &key) != ERR_OK) {
        skip_malformed(shard);
        return;
    }
    bool is_tombstone = slice_is_null(record->value);
    if (key.type == GROUP_RECORD_OTHER)
        shard->counters.records_skipped++;
    else if (key.type == GROUP_RECORD_CONSUMER)
        apply_consumer_record(shard, &key, record);
    else if (key.type == GROUP_RECORD_METADATA && is_tombstone)
        apply_group_tombstone(shard, key.group);
    else if (key.type == GROUP_RECORD_METADATA)
        apply_metadata(shard, key.group, record->value);
    else if (is_tombstone)
        drop_offset(shard, &key);
    else
        apply_offset(shard, &key, record->value, producer_id);
}
