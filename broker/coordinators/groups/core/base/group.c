/* The life of a group of any type. See group.h, group_effects.h. */
#include "broker/coordinators/groups/core/base/group_effects.h"

#include "common/assert.h"
#include "common/mem.h"

struct slice text_copy(struct slice text)
{
    if (slice_is_null(text)) return SLICE_NULL;
    uint8_t *copy = mem_alloc(text.n);
    if (text.n) memcpy(copy, text.p, text.n);
    return slice_make(copy, text.n);
}

void text_free(struct slice text)
{
    uintptr_t memory = (uintptr_t)text.p; /* text_copy() allocated it; a slice is read-only */
    mem_free((void *)memory);
}

struct group *group_get(const struct group_shard *shard, struct slice id) { return map_get(&shard->groups, id); }

struct group *group_create(struct group_shard *shard, struct slice id, const struct group_type *type)
{
    ASSERT(!group_get(shard, id));
    struct group *group = mem_alloc(sizeof *group);
    *group = (struct group){
        .type = type,
        .id = text_copy(id),
        .state = GROUP_EMPTY,
        .previous_state = GROUP_EMPTY,
        .state_ms = shard->wall_ms,
        .logged = SLICE_NULL,
    };
    map_init(&group->members, shard->seed);
    map_init(&group->instances, shard->seed);
    map_init(&group->pending, shard->seed);
    map_init(&group->votes, shard->seed);
    map_init(&group->staged, shard->seed);
    list_init(&group->waiting);
    list_node_init(&group->in_snapshot);
    group_offsets_init(&group->offsets, &shard->names, shard->seed);
    group->bytes = sizeof *group + id.n;
    map_put(&shard->groups, group->id, group);
    group_account(shard, group);
    return group;
}

void group_destroy(struct group_shard *shard, struct group *group)
{
    ASSERT(group->batch_count == 0);
    ASSERT(list_is_empty(&group->waiting));
    group->type->clear(shard, group);
    staged_deinit(shard, group);
    shard->bytes -= group->accounted.used;
    pool_release(shard->config->pool, &group->accounted);
    map_remove(&shard->groups, group->id);
    map_deinit(&group->members);
    map_deinit(&group->instances);
    map_deinit(&group->pending);
    map_deinit(&group->votes);
    group_offsets_deinit(&group->offsets);
    group_reasons_deinit(&group->reasons);
    text_free(group->id);
    text_free(group->protocol_type);
    text_free(group->protocol_name);
    text_free(group->logged);
    if (list_is_linked(&group->in_snapshot)) list_remove(&group->in_snapshot);
    mem_free(group);
}

void group_note_logged(struct group *group, struct slice value)
{
    struct slice before = group->logged;
    group->logged = text_copy(value);
    group->bytes += value.n;
    group->bytes -= before.n;
    text_free(before);
}

void group_add_reason(const struct group_shard *shard, struct group *group, enum rebalance_cause cause, int32_t generation,
                      struct slice member_id, int64_t heard_ms, struct slice client_reason)
{
    int64_t gap_ms = heard_ms > 0 ? shard->now_ms - heard_ms : -1;
    struct rebalance_reason reason = {.cause = cause, .generation = generation, .wall_ms = shard->wall_ms, .gap_ms = gap_ms};
    size_t before = group->reasons.capacity;
    group_reasons_add(&group->reasons, &reason, member_id, client_reason);
    group->bytes += (group->reasons.capacity - before) * sizeof reason;
}
