/* Answers for tools: finding groups, and ListGroups. See group_shard.h. */
#include "broker/coordinators/groups/core/base/group_effects.h"

#include "common/checked.h"
#include "common/str.h"

const struct group *group_shard_find(const struct group_shard *shard, struct slice group_id)
{
    const struct group *group = group_get(shard, group_id);
    return group && group->is_committed ? group : NULL;
}

const struct group *group_shard_next(const struct group_shard *shard, uint32_t *position)
{
    const struct group *group = NULL;
    while ((group = map_next(&shard->groups, position)) && !group->is_committed) continue;
    return group;
}

size_t group_shard_bytes(const struct group_shard *shard) { return shard->bytes + shard->names.bytes; }

static uint8_t lower(uint8_t c) { return c >= 'A' && c <= 'Z' ? (uint8_t)(c + ('a' - 'A')) : c; }

static bool is_same_group_word(struct slice told, struct slice b)
{
    struct slice a = str_trim(told);
    if (a.n != b.n) return false;
    for (size_t i = 0; i < a.n; i++)
        if (lower(a.p[i]) != lower(b.p[i])) return false;
    return true;
}

static bool names_any(const struct slice *words, int32_t count, struct slice name)
{
    if (count == 0) return true;
    for (int32_t i = 0; i < count; i++)
        if (is_same_group_word(words[i], name)) return true;
    return false;
}

bool group_matches_filters(const struct group *group, const struct slice *states, int32_t states_count, const struct slice *types,
                           int32_t types_count)
{
    struct list_groups_response_groups entry;
    group_list_entry(group, &entry);
    bool has_kafkas_spelling =
        slice_equal_str(entry.group_state, "NotReady") && names_any(states, states_count, SLICE_LITERAL("not_ready"));
    return (has_kafkas_spelling || names_any(states, states_count, entry.group_state)) && names_any(types, types_count, entry.group_type);
}

void group_list_entry(const struct group *group, struct list_groups_response_groups *out)
{
    CODEC_INIT(list_groups_response_groups, out);
    out->group_id = group->id;
    out->group_type = slice_str(group->type->name);
    group->type->describe(group, out);
}

bool group_offset_unused_since(const struct group *group, const struct committed_offset *offset, int64_t *since_ms)
{
    *since_ms = offset->commit_ms;
    if (!group->type->unused_since(group, since_ms)) return false;
    if (offset->is_copied) *since_ms = max_i64(*since_ms, offset->commit_ms); /* the group is in use at the source of a link */
    return true;
}

bool group_offset_is_overdue(const struct group_shard *shard, const struct group *group, const struct group_topic *topic,
                             const struct committed_offset *offset, int64_t wall_ms)
{
    int64_t since_ms = 0;
    if (!shard->config->may_have_record || offset->expire_ms >= 0 || (group_size(group) > 0 && !topic->is_abandoned)) return false;
    return group_offset_unused_since(group, offset, &since_ms) && since_ms <= wall_ms - shard->config->offsets_retention_ms;
}
