/* Decides where and when a batch is checked, so that one sender's costly batches delay nobody else's. See batch_check_internal.h. */
#include "broker/replication/batch_check_internal.h"

#include "common/assert.h"
#include "common/budget.h"
#include "common/checked.h"
#include "common/map.h"
#include "common/mem.h"
#include "proto/records/record_walk.h"

#define LOOP_BATCH_MAX     ((size_t)16 << 10)  /* from this size on, decompressing and compressing take some hundred microseconds */
#define LOOP_OPENED_MAX    ((size_t)256 << 10) /* the most that a shorter one may expand to on the loop ... */
#define LOOP_CONVERTED_MAX ((size_t)32 << 10)  /* ... and the same if it must also be compressed again */
#define LOOP_STEPS         100000u             /* some hundred microseconds */
#define SHORT_OPENED_MAX   ((size_t)16 << 20)  /* with gzip, this and the steps take some ten milliseconds each */
#define SHORT_STEPS        4000000u
#define SHORT_MEMORY_PARTS 16                  /* of a shard's part of the budget, for each short job */
#define LONG_MEMORY_MAX    ((size_t)128 << 20) /* the largest batch, and as much for its values */
#define LONG_MEMORY_PARTS  4                   /* a long job is first tried with so small a part, which fits beside one that has the most */
#define JOB_BYTES_MAX      ((size_t)1 << 20)   /* batches of one job, which are answered together; at least one batch */
#define JOB_BATCHES_MAX    64
#define JOB_NS             TURN_TIME_NS /* then a job hands back the batches that it has not begun; a batch that takes longer is slow */

/* A shared job takes one batch from each quick sender in turn. A sender whose batch was slow gets jobs of its own, which cannot take all
 * threads. A batch that is too much for these short jobs is checked again, alone, in a long one. */
enum job_kind { JOB_SHARED, JOB_OWN, JOB_LONG, JOB_KINDS };
#define SHORT_JOBS 5
#define OWN_JOBS   (SHORT_JOBS - 1)
#define LONG_JOBS  2 /* and one for a sender */
#define JOBS       (SHORT_JOBS + LONG_JOBS)
_Static_assert(JOBS < ENV_WORK_THREADS, "a login must find a free thread");
_Static_assert(SHORT_JOBS * 3 <= SHORT_MEMORY_PARTS, "short jobs must leave two thirds of the budget to the long ones");

/* It exists while it has submitted checks. */
struct check_sender {
    uint64_t id;
    size_t check_count;
    struct list short_checks, long_checks; /* that wait for a job */
    struct list_node short_turn, long_turn;
    bool is_slow, has_long_job;
};

/* If the checker is destroyed while a job runs, the job is freed later. */
struct check_job {
    struct env_op op;
    struct env *env;
    struct batch_checker *checker; /* NULL: it was destroyed */
    enum job_kind kind;
    struct list checks; /* not empty: under way */
    size_t run_count;   /* of the first checks */
    struct record_walker *walker;
};

struct batch_checker {
    struct env *env;
    size_t short_bytes, largest_bytes; /* for one job */
    size_t node_long_bytes;            /* for the long jobs of all shards, since a shard's part would not suffice for one large record */
    struct shared_claim long_claim;
    struct shared_bytes own_long_jobs; /* for a node without other shards */
    struct record_walker *walker;      /* the loop's */
    int64_t turn_ns;                   /* that checks have taken on the loop in this turn */
    struct env_turn_end turn_end;
    struct map senders;
    struct list turns[JOB_KINDS]; /* senders with waiting checks; the first is next */
    struct list looking_up;       /* checks that wait for schemas */
    size_t running[JOB_KINDS];
    struct check_job *jobs[JOBS]; /* each is made on first use */
};

static struct batch_check *check_of(struct list_node *node) { return CONTAINER_OF(node, struct batch_check, node); }

static void free_check(struct batch_check *check)
{
    batch_check_deinit(check);
    buf_unref(check->buf);
    mem_free(check);
}

/* ---- senders ---- */

static struct check_sender *join_sender(struct batch_checker *checker, uint64_t id)
{
    struct check_sender *sender = map_get(&checker->senders, MAP_KEY(&id));
    if (!sender) {
        sender = mem_alloc(sizeof *sender);
        sender->id = id;
        list_init(&sender->short_checks);
        list_init(&sender->long_checks);
        map_put(&checker->senders, MAP_KEY(&sender->id), sender);
    }
    sender->check_count++;
    return sender;
}

static void leave_sender(struct batch_checker *checker, struct check_sender *sender)
{
    if (--sender->check_count > 0) return;
    ASSERT(!list_is_linked(&sender->short_turn) && !list_is_linked(&sender->long_turn) && !sender->has_long_job);
    mem_free(map_remove(&checker->senders, MAP_KEY(&sender->id)));
}

/* Gives the sender its place at the end of each line for which it has checks. */
static void line_up(struct batch_checker *checker, struct check_sender *sender)
{
    if (!list_is_empty(&sender->short_checks) && !list_is_linked(&sender->short_turn))
        list_push_back(&checker->turns[sender->is_slow ? JOB_OWN : JOB_SHARED], &sender->short_turn);
    if (!list_is_empty(&sender->long_checks) && !list_is_linked(&sender->long_turn) && !sender->has_long_job)
        list_push_back(&checker->turns[JOB_LONG], &sender->long_turn);
}

static void mark_slow(struct batch_checker *checker, struct check_sender *sender)
{
    if (sender->is_slow) return;
    sender->is_slow = true;
    if (list_is_linked(&sender->short_turn)) list_remove(&sender->short_turn);
    line_up(checker, sender);
}

/* ---- jobs ---- */

static void run_job(void *arg)
{
    struct check_job *job = arg;
    int64_t began_ns = env_clock_ns(job->env), now_ns = began_ns;
    LIST_FOR_EACH (&job->checks, node) {
        int64_t before_ns = now_ns;
        batch_check_run(check_of(node), job->walker);
        job->run_count++;
        now_ns = env_clock_ns(job->env);
        check_of(node)->was_slow = now_ns - before_ns > JOB_NS;
        if (now_ns - began_ns > JOB_NS) break;
    }
}

static void free_job(struct check_job *job)
{
    record_walker_destroy(job->walker);
    mem_free(job);
}

static struct check_allowance allowance_of_check(const struct batch_checker *checker, const struct batch_check *check)
{
    if (check->is_long)
        return (struct check_allowance){.memory_bytes = checker->largest_bytes / (check->is_largest ? 1 : LONG_MEMORY_PARTS)};
    size_t memory_bytes = checker->short_bytes;
    return (struct check_allowance){
        .memory_bytes = memory_bytes, .opened_max = min_size(memory_bytes, SHORT_OPENED_MAX), .steps = SHORT_STEPS};
}

static void fill_short_job(struct batch_checker *checker, struct check_job *job)
{
    struct list *line = &checker->turns[job->kind];
    struct check_sender *sender = NULL;
    size_t bytes = 0;
    for (size_t count = 0; count < JOB_BATCHES_MAX && !list_is_empty(line); count++) {
        if (job->kind == JOB_SHARED || !sender) sender = CONTAINER_OF(list_first(line), struct check_sender, short_turn);
        struct list_node *next = list_first(&sender->short_checks);
        if (next) bytes += check_of(next)->records.n;
        if (!next || (bytes > JOB_BYTES_MAX && count > 0)) break;
        list_remove(next);
        list_push_back(&job->checks, next);
        list_remove(&sender->short_turn);
        line_up(checker, sender);
    }
}

static void fill_long_job(struct batch_checker *checker, struct check_job *job)
{
    struct list_node *turn = list_pop_front(&checker->turns[JOB_LONG]);
    ASSERT(turn != NULL);
    struct check_sender *sender = CONTAINER_OF(turn, struct check_sender, long_turn);
    struct list_node *next = list_pop_front(&sender->long_checks);
    ASSERT(next != NULL);
    sender->has_long_job = true;
    list_push_back(&job->checks, next);
}

/* Takes the memory for the check of the first sender for which there is enough, and moves that sender to the front. */
static bool take_long_memory(struct batch_checker *checker)
{
    LIST_FOR_EACH (&checker->turns[JOB_LONG], turn) {
        struct list_node *next = list_first(&CONTAINER_OF(turn, struct check_sender, long_turn)->long_checks);
        ASSERT(next != NULL);
        const struct batch_check *check = check_of(next);
        if (shared_claim_take(&checker->long_claim, allowance_of_check(checker, check).memory_bytes, checker->node_long_bytes)) {
            list_remove(turn);
            list_push_front(&checker->turns[JOB_LONG], turn);
            return true;
        }
        if (!check->is_largest) break;
    }
    return false;
}

static bool may_start_job(struct batch_checker *checker, enum job_kind kind)
{
    const size_t *running = checker->running;
    if (list_is_empty(&checker->turns[kind])) return false;
    if (kind == JOB_LONG) return running[JOB_LONG] < LONG_JOBS && take_long_memory(checker);
    return running[JOB_SHARED] + running[JOB_OWN] < SHORT_JOBS && running[kind] < (kind == JOB_OWN ? OWN_JOBS : SHORT_JOBS);
}

static void on_job_done(struct env_op *op, enum err err, int64_t now_us);
static void on_job_dropped(struct env_op *op);

static void start_job(struct batch_checker *checker, enum job_kind kind)
{
    struct check_job **slot = &checker->jobs[kind == JOB_LONG ? SHORT_JOBS : 0];
    while (*slot && !list_is_empty(&(*slot)->checks)) slot++;
    ASSERT(slot < checker->jobs + (kind == JOB_LONG ? JOBS : SHORT_JOBS));
    if (!*slot) {
        *slot = mem_alloc(sizeof **slot);
        **slot = (struct check_job){.op = {.done = on_job_done, .dropped = on_job_dropped}, .env = checker->env, .checker = checker};
        list_init(&(*slot)->checks);
    }
    struct check_job *job = *slot;
    job->kind = kind;
    job->run_count = 0;
    if (!job->walker) job->walker = record_walker_create();
    (kind == JOB_LONG ? fill_long_job : fill_short_job)(checker, job);
    LIST_FOR_EACH (&job->checks, node) check_of(node)->allowance = allowance_of_check(checker, check_of(node));
    checker->running[kind]++;
    env_work(checker->env, &job->op, run_job, job);
}

/* Slow senders come first, or a stream of quick ones would never leave them a job. */
static void start_jobs(struct batch_checker *checker)
{
    if (checker->running[JOB_OWN] == 0 && may_start_job(checker, JOB_OWN)) start_job(checker, JOB_OWN);
    for (enum job_kind kind = JOB_SHARED; kind < JOB_KINDS; kind++)
        while (may_start_job(checker, kind)) start_job(checker, kind);
}

static void on_long_retry(struct shared_claim *claim) { start_jobs(CONTAINER_OF(claim, struct batch_checker, long_claim)); }

/* ---- a check's way ---- */

static void on_schemas_looked_up(void *user);

static void queue_check(struct batch_checker *checker, struct batch_check *check)
{
    if (batch_check_needs_schemas(check)) {
        list_push_back(&checker->looking_up, &check->node);
        record_check_look_up(check->schemas, on_schemas_looked_up, check);
        return;
    }
    list_push_back(check->is_long ? &check->sender->long_checks : &check->sender->short_checks, &check->node);
    line_up(checker, check->sender);
}

static void end_or_queue_check(struct batch_checker *checker, struct batch_check *check)
{
    if (check->part && batch_check_is_open(check)) {
        queue_check(checker, check);
        return;
    }
    if (check->part && check->lacks_memory)
        budget_reached(env_budgets(checker->env), BUDGET_BATCH_CHECK_BYTES, BATCH_CHECK_LACKS_MEMORY, check->allowance.memory_bytes >> 20);
    leave_sender(checker, check->sender);
    check->done(check);
    free_check(check);
}

static void on_schemas_looked_up(void *user)
{
    struct batch_check *check = user;
    struct batch_checker *checker = check->checker;
    list_remove(&check->node);
    end_or_queue_check(checker, check);
    start_jobs(checker);
}

static void end_long_job(struct batch_checker *checker, struct check_job *job, struct batch_check *check)
{
    record_walker_destroy(job->walker); /* its codecs may have grown large */
    job->walker = NULL;
    shared_claim_give_back(&checker->long_claim, check->allowance.memory_bytes);
    check->sender->has_long_job = false;
    if (!check->lacks_memory || check->is_largest) return;
    check->lacks_memory = false;
    check->is_largest = check->needs_more = true;
}

static void on_job_done(struct env_op *op, enum err err, int64_t)
{
    struct check_job *job = CONTAINER_OF(op, struct check_job, op);
    struct batch_checker *checker = job->checker;
    struct list checked;
    ASSERT(err == ERR_OK && checker); /* a job is never cancelled */
    list_init(&checked);
    for (struct list_node *node; job->run_count > 0 && (node = list_pop_front(&job->checks)); job->run_count--)
        list_push_back(&checked, node);
    for (struct list_node *node; (node = list_last(&job->checks));) {
        list_remove(node);
        list_push_front(&check_of(node)->sender->short_checks, node);
        line_up(checker, check_of(node)->sender);
    }
    LIST_FOR_EACH (&checked, node) {
        struct batch_check *check = check_of(node);
        check->is_long |= check->needs_more;
        if (job->kind == JOB_LONG) end_long_job(checker, job, check);
        if (check->was_slow) mark_slow(checker, check->sender);
        line_up(checker, check->sender);
    }
    checker->running[job->kind]--;
    start_jobs(checker);
    for (struct list_node *node; (node = list_pop_front(&checked));) end_or_queue_check(checker, check_of(node));
    start_jobs(checker);
}

static void drop_checks(struct list *checks)
{
    for (struct list_node *node; (node = list_pop_front(checks));) {
        struct batch_check *check = check_of(node);
        check->dropped(check);
        buf_unref(check->converted);
        free_check(check);
    }
}

static void on_job_dropped(struct env_op *op)
{
    struct check_job *job = CONTAINER_OF(op, struct check_job, op);
    drop_checks(&job->checks);
    if (!job->checker) free_job(job);
}

void batch_checker_submit(struct batch_checker *checker, struct batch_check *check)
{
    (void)buf_ref(check->buf);
    check->checker = checker;
    check->sender = join_sender(checker, check->sender_id);
    queue_check(checker, check);
    start_jobs(checker);
}

/* ---- on the loop ---- */

static void on_checker_turn_end(struct env_turn_end *turn_end, int64_t)
{
    CONTAINER_OF(turn_end, struct batch_checker, turn_end)->turn_ns = 0;
}

bool batch_checker_try(struct batch_checker *checker, struct batch_check *check)
{
    enum batch_check_work work = batch_check_work(check);
    bool is_costly = work != BATCH_CHECK_PLAIN;
    if (is_costly && (check->records.n >= LOOP_BATCH_MAX || checker->turn_ns >= TURN_TIME_NS)) return false;
    int64_t began_ns = is_costly ? env_clock_ns(checker->env) : 0;
    check->allowance = (struct check_allowance){.memory_bytes = checker->short_bytes,
                                                .opened_max = work == BATCH_CHECK_CONVERTS ? LOOP_CONVERTED_MAX : LOOP_OPENED_MAX,
                                                .steps = LOOP_STEPS,
                                                .is_on_loop = true};
    batch_check_run(check, checker->walker);
    if (is_costly) {
        checker->turn_ns += env_clock_ns(checker->env) - began_ns;
        env_at_turn_end(checker->env, &checker->turn_end);
    }
    return !batch_check_is_open(check);
}

/* ---- life ---- */

struct batch_checker *batch_checker_create(struct env *env, struct check_memory memory)
{
    struct batch_checker *checker = mem_alloc(sizeof *checker);
    checker->env = env;
    checker->short_bytes = memory.node_bytes / memory.shard_count / SHORT_MEMORY_PARTS;
    checker->largest_bytes = min_size(memory.node_bytes / 3 * 2, LONG_MEMORY_MAX);
    checker->node_long_bytes = (memory.node_bytes / 3 * 2) + (checker->largest_bytes / LONG_MEMORY_PARTS);
    shared_claim_init(&checker->long_claim, memory.long_jobs ? memory.long_jobs : &checker->own_long_jobs, env, on_long_retry);
    checker->walker = record_walker_create();
    checker->turn_end.run = on_checker_turn_end;
    for (size_t i = 0; i < JOB_KINDS; i++) list_init(&checker->turns[i]);
    list_init(&checker->looking_up);
    return checker;
}

void batch_checker_destroy(struct batch_checker *checker)
{
    if (!checker) return;
    shared_claim_deinit(&checker->long_claim);
    env_cancel_turn_end(checker->env, &checker->turn_end);
    drop_checks(&checker->looking_up);
    MAP_FOR_EACH (&checker->senders, struct check_sender, sender) {
        drop_checks(&sender->short_checks);
        drop_checks(&sender->long_checks);
        mem_free(map_remove(&checker->senders, MAP_KEY(&sender->id)));
    }
    map_deinit(&checker->senders);
    for (size_t i = 0; i < JOBS; i++) {
        struct check_job *job = checker->jobs[i];
        if (job) job->checker = NULL;
        if (job && list_is_empty(&job->checks)) free_job(job);
    }
    record_walker_destroy(checker->walker);
    mem_free(checker);
}
