/* The record of a classic group: writes it from the members, and loads the members from it. */
#include "broker/coordinators/groups/core/classic/classic_internal.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"

/* ---- writing ---- */

static void fill_member(const struct group_member *member, struct slice assignment, struct group_metadata_value_members *out)
{
    *out = (struct group_metadata_value_members){
        .member_id = member->id,
        .group_instance_id = member->instance_id,
        .client_id = member->client_id,
        .client_host = member->client_host,
        .rebalance_timeout = member->rebalance_timeout_ms,
        .session_timeout = member->session_timeout_ms,
        .subscription = group_member_metadata(member, member->group->protocol_name),
        .assignment = assignment,
    };
    ASSERT(!slice_is_null(out->subscription));
}

/* Finds assignments by member id. If the leader names a member twice, the last assignment counts. */
static void index_assignments(struct map *by_member, const struct sync_group_request_assignments *assignments, int32_t count)
{
    for (int32_t i = count - 1; i >= 0; i--) {
        uintptr_t entry = (uintptr_t)&assignments[i];
        if (!map_get(by_member, assignments[i].member_id)) map_put(by_member, assignments[i].member_id, (void *)entry);
    }
}

void batch_add_metadata(struct group_batch *batch, const struct sync_group_request_assignments *assignments, int32_t count)
{
    struct group *group = batch->group;
    LOCAL_MAP(by_member, group->members.seed);
    index_assignments(&by_member, assignments, count);
    struct group_metadata_value_members *members = mem_calloc(group_member_count(group), sizeof *members);
    int32_t n = 0;
    MAP_FOR_EACH (&group->members, const struct group_member, member) {
        const struct sync_group_request_assignments *given = map_get(&by_member, member->id);
        struct slice own = batch->kind == BATCH_ASSIGNMENT ? SLICE_LITERAL("") : member->assignment;
        fill_member(member, given ? given->assignment : own, &members[n++]);
    }
    struct group_metadata_value value = {
        .protocol_type = slice_is_null(group->protocol_type) ? SLICE_LITERAL("") : group->protocol_type,
        .generation = batch->kind == BATCH_CREATE ? 0 : group->generation,
        .protocol = group->protocol_name,
        .leader = group->leader ? group->leader->id : SLICE_NULL,
        .current_state_timestamp = group->state_ms,
        .members = members,
        .members_count = n,
    };
    if (batch->kind == BATCH_CREATE) { /* without members: those are written with their assignments */
        value.protocol_type = SLICE_LITERAL("");
        value.protocol = value.leader = SLICE_NULL;
        value.members_count = 0;
    }
    LOCAL_WRITER(w, 256);
    group_record_write_metadata(&w, &value);
    batch_add_classic_record(batch, writer_slice(&w));
    mem_free(members);
}

/* ---- loading ---- */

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

static void load_group(struct group_shard *shard, struct slice id, const struct group_metadata_value *value, struct slice bytes)
{
    struct group *group = group_get_or_create(shard, id);
    group->type->clear(shard, group);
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
    group_note_logged(group, bytes);
    group_account(shard, group);
}

static bool apply_metadata(struct group_shard *shard, struct slice id, struct slice bytes)
{
    LOCAL_ARENA(arena, codec_decode_budget(bytes.n));
    struct group_metadata_value value;
    bool is_valid = group_record_parse_metadata(bytes, &arena, &value) == ERR_OK && is_sane(&value);
    if (is_valid) load_group(shard, id, &value, bytes);
    return is_valid;
}

void classic_resume(struct group_shard *shard, struct group *group)
{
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
    classic_resume(shard, group);
}

/* A group that changes its kind gets tombstones, too, and keeps its offsets. A deletion has written a tombstone for each of them. */
void group_drop_if_void(struct group_shard *shard, struct group *group)
{
    if (group->type != &classic_group_type || !slice_is_null(group->logged) || group->offsets.count > 0 || group->staged_count > 0)
        group_account(shard, group);
    else
        group_destroy(shard, group);
}

void classic_forget_record(struct group_shard *shard, struct group *group)
{
    group_forget_classic(shard, group);
    group_note_logged(group, SLICE_NULL);
}

bool classic_replay(const struct group_type *, struct group_shard *shard, const struct group_record_key *key,
                    const struct group_record *record)
{
    if (!slice_is_null(record->value)) return apply_metadata(shard, key->group, record->value);
    struct group *group = group_get(shard, key->group);
    if (!group) return true;
    classic_forget_record(shard, group);
    group_drop_if_void(shard, group);
    return true;
}
