/* What follows when the log commits or refuses a batch: its records take effect, and the requests that waited go on. */
#include "broker/coordinators/groups/core/consumer_steps.h"

#include "common/assert.h"
#include "common/mutant.h"

static void answer_readers(struct group_shard *shard, struct group_batch *batch, enum kafka_error error)
{
    struct list_node *node = NULL;
    while ((node = list_pop_front(&batch->readers))) {
        struct group_request *request = CONTAINER_OF(node, struct group_request, node);
        if (error == KAFKA_NONE && request->type == GROUP_OFFSET_FETCH)
            answer_offset_fetch(shard, request);
        else if (error == KAFKA_NONE)
            request_route(shard, request);
        else
            request_fail(shard, request, error);
    }
}

/* A batch can be refused while earlier ones of its group are still on their way. Its readers must wait for those. */
static void pass_readers_on(struct group_shard *shard, struct group_batch *refused)
{
    if (MUTANT("refusal_frees_readers")) answer_readers(shard, refused, KAFKA_NONE);
    for (struct list_node *node; (node = list_pop_front(&refused->readers));) {
        struct group_request *request = CONTAINER_OF(node, struct group_request, node);
        if (request->type == GROUP_OFFSET_FETCH)
            on_offset_fetch(shard, request);
        else
            request_fail(shard, request, KAFKA_COORDINATOR_NOT_AVAILABLE);
    }
}

static void answer_request(struct group_shard *shard, struct group_batch *batch, enum kafka_error error)
{
    struct group_request *request = batch->request;
    if (!request) return;
    batch->request = NULL;
    if (error == KAFKA_NONE)
        request_complete(shard, request);
    else
        request_fail(shard, request, error);
}

/* Goes on with what waited for the batch: the SyncGroups of a generation, or the JoinGroup of a static member. */
static void run_continuation(struct group_shard *shard, struct group_batch *batch, enum kafka_error error)
{
    if (batch->is_given_up || batch->kind == BATCH_OFFSETS || batch->kind == BATCH_DELETE || batch->kind == BATCH_SNAPSHOT) return;
    if (batch->kind == BATCH_ASSIGNMENT)
        on_assignment_stored(shard, batch, error);
    else if (batch->kind == BATCH_STATIC)
        on_static_stored(shard, batch, error);
    group_account(shard, batch->group);
}

static void note_logged(struct group_batch *batch)
{
    for (size_t i = 0; i < batch->append.count; i++) {
        const struct group_record *record = &batch->append.records[i];
        struct group_record_key key;
        bool is_key = group_record_parse_key(record->key, &key) == ERR_OK;
        ASSERT(is_key);
        if (key.type == GROUP_RECORD_METADATA) group_note_logged(batch->group, record->value);
    }
}

/* Lets the records take effect, with the code that also reads them when the log is loaded. */
static void apply_committed(struct group_shard *shard, struct group_batch *batch)
{
    if (batch->kind == BATCH_SNAPSHOT) return;
    if (batch->kind == BATCH_OFFSETS || batch->kind == BATCH_DELETE)
        for (size_t i = 0; i < batch->append.count; i++) apply_txn_record(shard, &batch->append.records[i], batch->producer_id);
    else if (batch->kind == BATCH_CONSUMER)
        consumer_on_committed(shard, batch);
    else {
        batch->group->is_committed = true;
        note_logged(batch);
        group_account(shard, batch->group);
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

static void list_move(struct list *from, struct list *to)
{
    struct list_node *node = NULL;
    list_init(to);
    while ((node = list_pop_front(from))) list_push_back(to, node);
}

/* Forgets a group of which nothing was ever committed, once it has no members and nothing on its way to the log. */
static void forget_unborn(struct group_shard *shard, struct group *group)
{
    if (group->is_committed || group->batch_count > 0 || group_member_count(group) > 0 || map_count(&group->pending) > 0) return;
    ASSERT(group->offsets.count == 0);
    group_destroy(shard, group);
}

/* If offsets are left, the log has refused their tombstones, and the client must ask again. */
static void finish_large_deletion(struct group_shard *shard, struct group_batch *committed)
{
    if (committed->group->offsets.count > 0 || committed->group->staged_count > 0) {
        answer_request(shard, committed, KAFKA_COORDINATOR_NOT_AVAILABLE);
        return;
    }
    struct group_batch *last = batch_create(committed->group, BATCH_DELETE);
    batch_add_group_tombstone(last);
    batch_submit(shard, last, committed->request);
    committed->request = NULL;
}

static void on_group_committed(struct group_shard *shard, struct group_batch *batch)
{
    struct list waiting;
    list_init(&waiting);
    if (batch->kind == BATCH_DELETE) {
        list_move(&batch->group->waiting, &waiting);
        batch->group->is_deleting = false;
    }
    apply_committed(shard, batch);
    if (batch->lacks_group_tombstone) finish_large_deletion(shard, batch);
    run_continuation(shard, batch, KAFKA_NONE);
    answer_request(shard, batch, KAFKA_NONE);
    answer_readers(shard, batch, KAFKA_NONE);
    release_waiting(shard, &waiting);
}

static void on_group_refused(struct group_shard *shard, struct group_batch *batch, enum kafka_error error)
{
    struct group *group = batch->group;
    struct list waiting;
    list_init(&waiting);
    if (batch->kind == BATCH_DELETE) {
        list_move(&group->waiting, &waiting);
        group->is_deleting = false;
    }
    if (batch->kind == BATCH_CREATE) on_create_failed(shard, group, error);
    if (batch->kind == BATCH_CONSUMER) consumer_on_refused(shard, batch, error);
    run_continuation(shard, batch, error);
    answer_request(shard, batch, error);
    pass_readers_on(shard, batch);
    forget_unborn(shard, group);
    release_waiting(shard, &waiting);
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
    if (error == KAFKA_NONE)
        snapshot_on_committed(shard, batch);
    else
        snapshot_on_refused(shard, batch);
    if (error == KAFKA_NONE)
        on_group_committed(shard, batch);
    else
        on_group_refused(shard, batch, append_error_to_client(error));
    batch_destroy(batch);
    snapshot_go_on(shard);
}

/* The batch is neither committed nor refused yet. Its clients get an error now, and its records take effect if they are committed later. */
void on_batch_timeout(struct group_shard *shard, struct group_batch *batch)
{
    enum kafka_error error = append_error_to_client(KAFKA_REQUEST_TIMED_OUT);
    run_continuation(shard, batch, error);
    batch->is_given_up = true;
    if (batch->kind == BATCH_CONSUMER) consumer_fail_answers(shard, batch->group, error);
    answer_request(shard, batch, error);
    answer_readers(shard, batch, error);
    struct list_node *node = NULL;
    while (batch->group->is_deleting && (node = list_pop_front(&batch->group->waiting))) {
        shard->waiting_count--;
        request_fail(shard, CONTAINER_OF(node, struct group_request, node), error);
    }
}
