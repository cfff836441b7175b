/* See state_coordinator.h.
 *
 * As in Kafka the topic is not compacted, since an update does not replace the one before. To keep a log small, the coordinator notes up to
 * where all is committed, gives every state a new snapshot, and then lets the log begin at the noted offset. */
#include "broker/coordinators/share/state_coordinator.h"

#include "broker/coordinators/runtime/snapshot_policy.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "controller/metadata/image_deleted.h"
#include "controller/metadata/image_losses.h"

#define NO_OFFSET          (-1)
#define REWRITE_LOT        512 /* snapshots on their way at a time */
#define REWRITE_LOT_RANGES 50000

/* One request. Those of a key stand in a line, and only the first has a record on its way. */
struct state_job {
    struct list_node in_line;
    struct state_line *line;
    struct state_visit *visit; /* NULL: cancelled, or the coordinator's own */
    enum state_op op;
};

struct state_line {
    struct state_key key; /* its group is owned */
    struct writer name;
    struct list jobs;
    uint64_t token; /* of the record on its way */
    struct writer record_key, record_value;
};

/* What an office holds. */
struct state_core {
    struct state_table table;
    struct map lines, by_token; /* -> struct state_line */
    uint64_t last_token;
    struct snapshot_policy snapshot;
    uint32_t rewrite_count;
};

static struct state_core *states_in(const struct office *office) { return office->core; }

static const struct log_losses *losses_of_key(const struct office *office, const struct state_key *key)
{
    return image_losses_get(image_topic_by_id(office->shell->image, key->topic_id), key->partition);
}

/* A read stores its leader epoch, and the state would then count as newer than a loss that this broker has yet to learn of. */
static bool may_lack_loss(const struct office *office, const struct state_request *request)
{
    const struct image_partition *now = image_partition_get(office->shell->image, request->key.topic_id, request->key.partition);
    return request->op == STATE_READ && now && now->leader_epoch < request->leader_epoch &&
           (now->flush_rule != FLUSH_BY_NODE || now->leader == NO_LEADER);
}

/* ---- jobs ---- */

static void end_state_job(struct state_core *core, struct state_job *job, enum kafka_error error)
{
    struct state_visit *visit = job->visit;
    core->rewrite_count -= job->op == STATE_REWRITE;
    list_remove(&job->in_line);
    mem_free(job);
    if (!visit) return;
    visit->job = NULL;
    visit->request->error = error;
    if (!error && visit->request->op == STATE_READ) state_table_answer(&core->table, visit->request, NULL);
    visit->done(visit);
}

static struct state_job *first_state_job(const struct state_line *line)
{
    struct list_node *node = list_first(&line->jobs);
    return node ? CONTAINER_OF(node, struct state_job, in_line) : NULL;
}

static void destroy_state_line(struct state_core *core, struct state_line *line)
{
    map_remove(&core->lines, writer_slice(&line->name));
    writer_deinit(&line->name);
    mem_free((void *)(uintptr_t)line->key.group.p);
    mem_free(line);
}

static void forget_state_record(struct state_core *core, struct state_line *line)
{
    map_remove(&core->by_token, MAP_KEY(&line->token));
    writer_deinit(&line->record_key);
    writer_deinit(&line->record_value);
}

static struct slice state_record_value(const struct state_line *line)
{
    return writer_size(&line->record_value) ? writer_slice(&line->record_value) : SLICE_NULL;
}

/* Starts the first job that gives a record. A refusal is an answer from memory, and so needs the lease. */
static void advance_state_line(struct office *office, struct state_line *line)
{
    struct state_core *core = states_in(office);
    for (struct state_job *job; (job = first_state_job(line));) {
        const struct state_request own = {.op = job->op, .key = line->key};
        writer_init(&line->record_key, 128);
        writer_init(&line->record_value, 64);
        enum kafka_error error =
            state_table_decide(&core->table, job->visit ? job->visit->request : &own, losses_of_key(office, &line->key),
                               env_wall_ms(office->shell->env), &line->record_key, &line->record_value);
        if (!error) {
            line->token = ++core->last_token;
            map_put(&core->by_token, MAP_KEY(&line->token), line);
            office_append(office, line->token, writer_size(&line->record_key) + writer_size(&line->record_value));
            office_add_record(office, writer_slice(&line->record_key), state_record_value(line));
            return;
        }
        writer_deinit(&line->record_key);
        writer_deinit(&line->record_value);
        if (job->op == STATE_INITIALIZE && error == KAFKA_COORDINATOR_NOT_AVAILABLE)
            budget_reached(env_budgets(office->shell->env), BUDGET_SHARE_STATE_BYTES,
                           "share group %.*s gets no more partitions: the states take %zu of %zu bytes, of which one group may have three "
                           "quarters. Delete share groups, or raise the node's memory limit",
                           (int)min_size(line->key.group.n, CLIENT_ID_MAX), (const char *)line->key.group.p, core->table.pool->used,
                           core->table.pool->size);
        end_state_job(core, job, shell_holds_lease(office->shell) ? error : KAFKA_NOT_COORDINATOR);
    }
    destroy_state_line(core, line);
}

static void add_state_job(struct office *office, const struct state_key *key, enum state_op op, struct state_visit *visit)
{
    struct state_core *core = states_in(office);
    struct writer name;
    writer_init(&name, 128);
    state_key_write(key, &name);
    struct state_line *line = map_get(&core->lines, writer_slice(&name));
    bool is_first = !line;
    if (line)
        writer_deinit(&name);
    else {
        line = mem_alloc(sizeof *line);
        *line = (struct state_line){.key = *key, .name = name};
        line->key.group.p = memcpy(mem_alloc(key->group.n + 1), key->group.p, key->group.n);
        list_init(&line->jobs);
        map_put(&core->lines, writer_slice(&line->name), line);
    }
    struct state_job *job = mem_alloc(sizeof *job);
    *job = (struct state_job){.line = line, .visit = visit, .op = op};
    if (visit) visit->job = job;
    core->rewrite_count += op == STATE_REWRITE;
    list_push_back(&line->jobs, &job->in_line);
    if (is_first) advance_state_line(office, line);
}

static void on_state_appended(struct office *office, uint64_t token, enum kafka_error error, int64_t)
{
    struct state_core *core = states_in(office);
    struct state_line *line = map_get(&core->by_token, MAP_KEY(&token));
    ASSERT(line != NULL);
    bool is_sound = error || state_table_apply(&core->table, writer_slice(&line->record_key), state_record_value(line));
    ASSERT(is_sound);
    forget_state_record(core, line);
    end_state_job(core, first_state_job(line), error ? KAFKA_COORDINATOR_NOT_AVAILABLE : KAFKA_NONE);
    advance_state_line(office, line);
}

/* ---- keeping the log small ---- */

/* Returns false if all states have their new snapshot. */
static bool rewrite_next_states(struct office *office)
{
    const struct state_table *table = &states_in(office)->table;
    uint32_t count = 0, ranges = 0;
    LIST_FOR_EACH (&table->by_snapshot, node) {
        const struct share_state *state = CONTAINER_OF(node, struct share_state, by_snapshot);
        if (state->round == table->round || count == REWRITE_LOT || ranges > REWRITE_LOT_RANGES) break;
        add_state_job(office, &state->key, STATE_REWRITE, NULL);
        count++;
        ranges += state->progress.count;
    }
    return count > 0;
}

static void on_state_log_grown(struct office *office, int64_t bytes, int64_t end, int64_t)
{
    struct state_core *core = states_in(office);
    bool is_understood = !office->has_skipped_records && office->unreadable_count == 0;
    snapshot_policy_grown(&core->snapshot, bytes, end);
    if (is_understood && end != NO_OFFSET && snapshot_policy_is_due(&core->snapshot, core->table.bytes, 0)) {
        snapshot_policy_begin(&core->snapshot);
        core->table.round++;
    }
    if (!core->snapshot.is_running || core->rewrite_count > 0 || (!MUTANT("share_log_cut_early") && rewrite_next_states(office))) return;
    env_mark(office->shell->env, "queues: the log of states was written again");
    (void)replica_manager_advance_start(office->shell->replicas, office->topic_id, office->partition,
                                        snapshot_policy_end(&core->snapshot, true));
}

/* The coordinator before this one knew no topic that this broker does not know by now. So an unknown topic is gone for good. */
static void delete_orphaned_states(struct office *office)
{
    MAP_FOR_EACH (&states_in(office)->table.states, const struct share_state, state)
        if (!image_topic_or_deleted(office->shell->image, state->key.topic_id)) add_state_job(office, &state->key, STATE_DELETE, NULL);
}

/* The metadata keeps only the last losses, so they are applied also for a group that does not read now. */
static void rewrite_states_after_losses(struct office *office)
{
    MAP_FOR_EACH (&states_in(office)->table.states, const struct share_state, state)
        if (share_state_precedes_loss(state, losses_of_key(office, &state->key))) add_state_job(office, &state->key, STATE_REWRITE, NULL);
}

/* ---- what the shell calls ---- */

static void open_states(struct office *office)
{
    struct state_core *core = states_in(office);
    uint64_t seed = env_random64(office->shell->env);
    state_table_init(&core->table, seed);
    struct state_coordinator *c = CONTAINER_OF(office->shell, struct state_coordinator, shell);
    core->table.pool = &c->pool;
    if (!MUTANT("share_successor_takes_late_order")) order_fence_raise(&c->fence, office->shell->image->index);
    map_init(&core->lines, seed);
    map_init(&core->by_token, seed);
}

static void replay_state_record(struct office *office, const struct record_batch *, const struct record *record, int64_t)
{
    if (!state_table_apply(&states_in(office)->table, record->key, record->value)) office->has_skipped_records = true;
}

static void on_states_loaded(struct office *office, int64_t)
{
    const struct state_coordinator *c = CONTAINER_OF(office->shell, struct state_coordinator, shell);
    states_in(office)->snapshot =
        (struct snapshot_policy){.bytes_min = c->rewrite_bytes_min, .applied_end = office->end_offset, .grown_bytes = office->log_bytes};
    if (office->has_skipped_records || office->unreadable_count > 0)
        log_line(env_logger(office->shell->env), LOG_WARN, "queues",
                 SHARE_STATE_TOPIC "-%d holds records that this version cannot read: they are skipped, and the log is not trimmed",
                 office->partition);
    delete_orphaned_states(office);
    rewrite_states_after_losses(office);
}

static void close_states(struct office *office, int64_t)
{
    struct state_core *core = states_in(office);
    MAP_FOR_EACH (&core->lines, struct state_line, line) {
        forget_state_record(core, line);
        for (struct state_job *job; (job = first_state_job(line));) end_state_job(core, job, KAFKA_NOT_COORDINATOR);
        destroy_state_line(core, line);
    }
    map_deinit(&core->lines);
    map_deinit(&core->by_token);
    state_table_deinit(&core->table);
}

static const struct shell_binding state_binding = {
    .topic = SHARE_STATE_TOPIC,
    .core_size = sizeof(struct state_core),
    .open = open_states,
    .replay = replay_state_record,
    .loaded = on_states_loaded,
    .appended = on_state_appended,
    .grown = on_state_log_grown,
    .close = close_states,
};

/* ---- from outside ---- */

void state_coordinator_init(struct state_coordinator *c)
{
    c->shell.binding = &state_binding;
    shell_init(&c->shell);
}

void state_coordinator_deinit(struct state_coordinator *c)
{
    shell_deinit(&c->shell);
    order_fence_deinit(&c->fence);
}

void state_coordinator_apply(struct state_coordinator *c, const struct image_delta *delta, int64_t now_us)
{
    uint32_t at = 0;
    shell_apply(&c->shell, delta, now_us);
    bool may_have_orphans = delta->topics_removed.count > 0 || delta->deleted_changed;
    for (struct office *office; may_have_orphans && (office = shell_next_office(&c->shell, &at));) delete_orphaned_states(office);
    if (!image_delta_has_loss(delta)) return;
    at = 0;
    for (struct office *office; (office = shell_next_office(&c->shell, &at));) rewrite_states_after_losses(office);
}

void state_coordinator_send(struct state_coordinator *c, int32_t partition, struct state_visit *visit)
{
    struct state_request *request = visit->request;
    struct office *office = shell_office_at(&c->shell, partition, &request->error);
    if (office && (may_lack_loss(office, request) || !order_fence_admit(&c->fence, request->stamp))) {
        request->error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
        office = NULL;
    }
    if (office && request->op != STATE_SUMMARY) {
        add_state_job(office, &request->key, request->op, visit);
        return;
    }
    if (office) request->error = shell_holds_lease(&c->shell) ? KAFKA_NONE : KAFKA_NOT_COORDINATOR;
    if (office && !request->error) state_table_answer(&states_in(office)->table, request, losses_of_key(office, &request->key));
    visit->done(visit);
}

void state_coordinator_cancel(struct state_visit *visit)
{
    struct state_job *job = visit->job;
    if (!job) return;
    visit->job = NULL;
    job->visit = NULL;
    if (job == first_state_job(job->line)) return;
    list_remove(&job->in_line);
    mem_free(job);
}
