/* What follows when the log commits or refuses a batch: its records take effect, and the requests that waited go on. */
#include "broker/coordinators/groups/core/group_internal.h"

#include "common/assert.h"
#include "common/mutant.h"

static void answer_readers(struct group_shard *shard, struct group_batch *batch)
{
    for (struct list_node *node; (node = list_pop_front(&batch->readers));) {
        struct group_request *request = CONTAINER_OF(node, struct group_request, node);
        if (request->type == GROUP_OFFSET_FETCH)
            answer_offset_fetch(shard, request);
        else
            request_route(shard, request);
    }
}

/* A batch can be refused while earlier ones of its group are still on their way. Its readers must wait for those. */
static void pass_readers_on(struct group_shard *shard, struct group_batch *refused)
{
    if (MUTANT("refusal_frees_readers")) answer_readers(shard, refused);
    for (struct list_node *node; (node = list_pop_front(&refused->readers));) {
        struct group_request *request = CONTAINER_OF(node, struct group_request, node);
        if (request->type == GROUP_OFFSET_FETCH)
            on_offset_fetch(shard, request);
        else
            request_fail(shard, request, KAFKA_COORDINATOR_NOT_AVAILABLE);
    }
}

/* Goes on with the requests that came while the group was being deleted. They meet a new group of that name or, if the deletion was
 * refused, the old one. */
static void release_waiting(struct group_shard *shard, struct list *waiting)
{
    struct list_node *node = NULL;
    while ((node = list_pop_front(waiting))) {
        struct group_request *request = CONTAINER_OF(node, struct group_request, node);
        shard->waiting_count--;
        request_route(shard, request);
    }
}

/* Forgets a group of which nothing was ever committed, once it has no members and nothing on its way to the log. */
static void forget_uncommitted_group(struct group_shard *shard, struct group *group)
{
    if (group->is_committed || group->batch_count > 0 || group_member_count(group) > 0 || map_count(&group->pending) > 0) return;
    ASSERT(group->offsets.count == 0);
    group_destroy(shard, group);
}

/* If offsets are left, the log has refused their tombstones, and the client must ask again. */
static void finish_large_deletion(struct group_shard *shard, struct group_batch *committed)
{
    if (committed->group->offsets.count > 0 || committed->group->staged_count > 0) {
        batch_answer(shard, committed, KAFKA_COORDINATOR_NOT_AVAILABLE);
        return;
    }
    struct group_batch *last = batch_create(committed->group, BATCH_DELETE);
    last->group->type->add_tombstones(last);
    batch_submit(shard, last, committed->request);
    committed->request = NULL;
}

/* Offsets and deletions take effect through the code that also reads them when the log is loaded. */
static void on_group_committed(struct group_shard *shard, struct group_batch *batch)
{
    snapshot_on_committed(shard, batch);
    if (batch_has_metadata(batch))
        batch->group->type->on_committed(shard, batch);
    else if (batch->kind != BATCH_SNAPSHOT)
        for (size_t i = 0; i < batch->append.count; i++) apply_record(shard, &batch->append.records[i], batch->producer_id);
    if (batch->lacks_group_tombstone) finish_large_deletion(shard, batch);
    batch_answer(shard, batch, KAFKA_NONE);
    answer_readers(shard, batch);
}

static void on_group_refused(struct group_shard *shard, struct group_batch *batch, enum kafka_error error)
{
    snapshot_on_refused(shard, batch);
    if (batch_has_metadata(batch)) batch->group->type->on_refused(shard, batch, error);
    batch_answer(shard, batch, error);
    pass_readers_on(shard, batch);
    forget_uncommitted_group(shard, batch->group);
}

static struct group_batch *find_batch(struct group_shard *shard, uint64_t token)
{
    LIST_FOR_EACH (&shard->batches, node) {
        struct group_batch *batch = CONTAINER_OF(node, struct group_batch, node);
        if (batch->append.token == token) return batch;
    }
    return NULL;
}

void on_appended(struct group_shard *shard, uint64_t token, enum kafka_error error)
{
    struct group_batch *batch = find_batch(shard, token);
    ASSERT(batch != NULL);
    /* Effects come in the order of the log (S2 in group_step.c). */
    ASSERT_IMPLIES(error == KAFKA_NONE, list_first(&shard->batches) == &batch->node);
    list_remove(&batch->node);
    timer_cancel(shard, &batch->timer);
    ASSERT(batch->group->batch_count > 0);
    batch->group->batch_count--;
    struct list waiting; /* outlives the group */
    list_init(&waiting);
    if (batch->kind == BATCH_DELETE) {
        for (struct list_node *node; (node = list_pop_front(&batch->group->waiting));) list_push_back(&waiting, node);
        batch->group->is_deleting = false;
    }
    if (error == KAFKA_NONE)
        on_group_committed(shard, batch);
    else
        on_group_refused(shard, batch, append_error_to_client(error));
    release_waiting(shard, &waiting);
    batch_destroy(batch);
    snapshot_go_on(shard);
}
