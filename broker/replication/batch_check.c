#include "broker/replication/batch_check_internal.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "proto/records/record_walk.h"

#define LONG_FROM            ((size_t)16 << 10)  /* from this size on, decompressing and compressing take some hundred microseconds */
#define BRIEFLY_OPENED_MAX   ((size_t)256 << 10) /* the most that a shorter one may expand to on the loop ... */
#define BRIEFLY_CONVERTED    ((size_t)32 << 10)  /* ... and the same if it must also be compressed again */
#define EXPANSION_MAX        64
#define DECOMPRESSED_LEAST   ((int64_t)64 << 20)
#define CONVERTED_MAX        ((size_t)64 << 20) /* the limit for a batch that is compressed again or has schemas, because it is held in memory */
#define ZSTD_FROM_VERSION    7
#define FAULTS_MAX           1000
#define COMPRESSION_OF(head) ((enum compression)((head)[RECORD_BATCH_CRC_FROM + 1] & RECORD_BATCH_COMPRESSION))

size_t batch_check_decompressed_max(int64_t message_bytes_max)
{
    return (size_t)max_i64(message_bytes_max * EXPANSION_MAX, DECOMPRESSED_LEAST);
}

/* ---- one batch ----------------------------------------------------------------------------------------------------- */

static struct record_batch_verdict refuse_checked(enum kafka_error error, const char *message)
{
    return (struct record_batch_verdict){.error = error, .record_index = -1, .message = message};
}

/* Lists all invalid records. If the timestamp of one is out of range, that is the error of the whole batch, as in Kafka. */
static void list_faults(struct batch_check *check, struct record_walker *walker, const struct record_batch *batch)
{
    struct record_fault *faults = mem_calloc(FAULTS_MAX, sizeof *faults);
    int32_t count = record_batch_list_faults(walker, batch, &check->rules, faults, FAULTS_MAX);
    check->faults = faults;
    check->fault_count = count;
    for (int32_t i = 0; i < count && check->verdict.error != KAFKA_INVALID_TIMESTAMP; i++) {
        if (faults[i].error != KAFKA_INVALID_TIMESTAMP) continue;
        check->verdict.error = faults[i].error;
        check->verdict.message = faults[i].message;
    }
}

/* Makes a new batch from the records, with another codec or corrected offsets. Timestamps, producer and sequence number stay, so that the
 * log checks them as the producer sent them. */
static void rewrite(struct batch_check *check, const struct record_batch *batch, struct slice records, enum compression codec,
                    int32_t level)
{
    struct record_batch head = *batch;
    struct writer renumbered;
    writer_init(&renumbered, 0);
    if (check->verdict.is_misnumbered) {
        record_batch_renumber(records, batch->count, &renumbered);
        records = writer_slice(&renumbered);
    }
    head.max_timestamp = check->verdict.max_timestamp;
    enum err err = record_batch_convert(&head, records, codec, level, &check->converted);
    writer_deinit(&renumbered);
    if (err) {
        check->verdict =
            refuse_checked(KAFKA_UNSUPPORTED_COMPRESSION_TYPE, "This broker lacks the library for the topic's compression.type.");
    } else if (check->converted->size > check->rules.bytes_max) {
        buf_unref(check->converted);
        check->converted = NULL;
        check->verdict = refuse_checked(KAFKA_MESSAGE_TOO_LARGE,
                                        "In the topic's compression.type the record batch is larger than the topic's max.message.bytes.");
    }
}

/* Validates the batch. Returns its decompressed records, or NULL if it is invalid or not compressed. */
static struct buf *open_checked(struct batch_check *check, struct record_walker *walker, const struct record_batch *batch)
{
    struct record_batch_rules rules = check->rules;
    struct buf *opened = NULL;
    rules.decompressed_max = min_size(rules.decompressed_max, CONVERTED_MAX);
    check->verdict = record_batch_validate_and_open(walker, batch, &rules, &opened);
    return opened;
}

static void convert(struct batch_check *check, struct record_walker *walker, const struct record_batch *batch, enum compression codec,
                    int32_t level)
{
    struct buf *opened = open_checked(check, walker, batch);
    if (check->verdict.error == KAFKA_NONE) rewrite(check, batch, opened ? buf_slice(opened) : record_batch_payload(batch), codec, level);
    buf_unref(opened);
}

/* Corrects the largest timestamp in the header, on which look-ups by time and retention rely. Some clients write -1 there, or the time of
 * the last record. */
static void correct_time(const struct batch_check *check, const struct record_batch *batch)
{
    if (check->is_timed_by_log || check->verdict.max_timestamp == batch->max_timestamp) return;
    uint8_t *bytes = check->buf->data + (check->records.p - check->buf->data);
    record_batch_set_max_timestamp(bytes, check->records.n, check->verdict.max_timestamp);
}

static NOINLINE void check_with_schemas(struct batch_check *check, struct record_walker *walker, const struct record_batch *batch)
{
    struct buf *opened = open_checked(check, walker, batch);
    struct slice records = opened ? buf_slice(opened) : record_batch_payload(batch);
    enum compression own = record_batch_compression(batch), codec = check->is_recompressed ? check->compression : own;
    if (check->verdict.error == KAFKA_NONE) record_check_run(check->schemas, batch, records, check->is_on_loop);
    if (check->schemas->state == RECORD_CHECK_PASSED && (codec != own || check->verdict.is_misnumbered))
        rewrite(check, batch, records, codec, check->is_recompressed ? check->level : compression_default_level(codec));
    else if (check->schemas->state == RECORD_CHECK_PASSED)
        correct_time(check, batch);
    buf_unref(opened);
}

static bool is_in_schema_state(const struct batch_check *check, enum record_check_state state)
{
    return check->schemas && check->verdict.error == KAFKA_NONE && check->schemas->state == state;
}

void batch_check_run(struct batch_check *check, struct record_walker *walker)
{
    struct record_batch batch;
    check->converted = NULL;
    check->faults = NULL;
    check->fault_count = 0;
    check->verdict = record_batch_parse_produced(check->records, &batch);
    if (check->verdict.error != KAFKA_NONE) return;
    check->last_offset_delta = batch.last_offset_delta;
    enum compression codec = record_batch_compression(&batch);
    if (check->api_version < ZSTD_FROM_VERSION && codec == COMPRESSION_ZSTD) {
        check->verdict = refuse_checked(KAFKA_UNSUPPORTED_COMPRESSION_TYPE, "zstd requires Produce version 7 or later.");
        return;
    }
    if (check->schemas) {
        check_with_schemas(check, walker, &batch);
    } else if (check->is_recompressed && codec != check->compression) {
        convert(check, walker, &batch, check->compression, check->level);
    } else {
        check->verdict = record_batch_validate(walker, &batch, &check->rules);
        if (check->verdict.is_misnumbered)
            convert(check, walker, &batch, codec, check->is_recompressed ? check->level : compression_default_level(codec));
        else if (check->verdict.error == KAFKA_NONE)
            correct_time(check, &batch);
    }
    if (check->verdict.record_index >= 0) list_faults(check, walker, &batch);
}

void batch_check_deinit(struct batch_check *check)
{
    mem_free(check->faults);
    check->faults = NULL;
    if (check->schemas) record_check_destroy(check->schemas);
    check->schemas = NULL;
}

static void check_free(struct batch_check *check)
{
    batch_check_deinit(check);
    buf_unref(check->buf);
    mem_free(check);
}

/* ---- on another thread --------------------------------------------------------------------------------------------- */

/* More than there are threads for such work, so that a thread that becomes free finds the next job ready. */
#define JOBS          5
#define JOB_BYTES_MAX ((size_t)1 << 20) /* batches of one job, which are answered together; at least one batch */

/* If the checker is destroyed while a job runs, the job is freed later. */
struct check_job {
    struct env_op op;
    struct batch_checker *checker; /* NULL: it was destroyed */
    struct list checks;            /* not empty: under way */
    struct record_walker *walker;
};

struct batch_checker {
    struct env *env;
    struct record_walker *walker; /* the loop's */
    struct list waiting;          /* for a job */
    struct list looking_up;       /* checks that wait for schemas */
    struct check_job *jobs[JOBS];
};

static struct batch_check *check_of(struct list_node *node) { return CONTAINER_OF(node, struct batch_check, node); }

static void job_work(void *arg)
{
    struct check_job *job = arg;
    LIST_FOR_EACH (&job->checks, node) batch_check_run(check_of(node), job->walker);
}

static void job_free(struct check_job *job)
{
    record_walker_destroy(job->walker);
    mem_free(job);
}

static void job_start(struct check_job *job)
{
    struct batch_checker *checker = job->checker;
    size_t bytes = 0;
    while (!list_is_empty(&checker->waiting)) {
        struct batch_check *check = check_of(list_first(&checker->waiting));
        bytes += check->records.n;
        if (bytes > JOB_BYTES_MAX && !list_is_empty(&job->checks)) break;
        list_remove(&check->node);
        list_push_back(&job->checks, &check->node);
    }
    if (!list_is_empty(&job->checks)) env_work(checker->env, &job->op, job_work, job);
}

static void on_schemas_looked_up(void *user);

static void queue_check(struct batch_checker *checker, struct batch_check *check)
{
    if (is_in_schema_state(check, RECORD_CHECK_NEEDS_SCHEMAS)) {
        check->checker = checker;
        list_push_back(&checker->looking_up, &check->node);
        record_check_look_up(check->schemas, on_schemas_looked_up, check);
        return;
    }
    list_push_back(&checker->waiting, &check->node);
    for (size_t i = 0; i < JOBS; i++) {
        struct check_job *job = checker->jobs[i];
        if (!list_is_empty(&job->checks)) continue;
        if (!job->walker) job->walker = record_walker_create();
        job_start(job);
        return;
    }
}

static bool is_check_open(const struct batch_check *check)
{
    return is_in_schema_state(check, RECORD_CHECK_NEEDS_SCHEMAS) || is_in_schema_state(check, RECORD_CHECK_NEEDS_TIME);
}

static void end_or_queue_check(struct batch_checker *checker, struct batch_check *check)
{
    if (check->part && is_check_open(check)) {
        queue_check(checker, check);
        return;
    }
    check->done(check);
    check_free(check);
}

static void on_schemas_looked_up(void *user)
{
    struct batch_check *check = user;
    list_remove(&check->node);
    end_or_queue_check(check->checker, check);
}

static void on_job_done(struct env_op *op, enum err err, int64_t now_us)
{
    struct check_job *job = CONTAINER_OF(op, struct check_job, op);
    struct list checked;
    ASSERT(err == ERR_OK && job->checker); /* a job is never cancelled */
    (void)now_us;
    list_init(&checked);
    for (struct list_node *node; (node = list_pop_front(&job->checks));) list_push_back(&checked, node);
    job_start(job);
    for (struct list_node *node; (node = list_pop_front(&checked));) end_or_queue_check(job->checker, check_of(node));
}

static void drop_checks(struct list *checks)
{
    for (struct list_node *node; (node = list_pop_front(checks));) {
        struct batch_check *check = check_of(node);
        check->dropped(check);
        buf_unref(check->converted);
        check_free(check);
    }
}

static void on_job_dropped(struct env_op *op)
{
    struct check_job *job = CONTAINER_OF(op, struct check_job, op);
    drop_checks(&job->checks);
    if (!job->checker) job_free(job);
}

struct batch_checker *batch_checker_create(struct env *env)
{
    struct batch_checker *checker = mem_alloc(sizeof *checker);
    checker->env = env;
    checker->walker = record_walker_create();
    list_init(&checker->waiting);
    list_init(&checker->looking_up);
    for (size_t i = 0; i < JOBS; i++) {
        struct check_job *job = mem_alloc(sizeof *job);
        *job = (struct check_job){.op = {.done = on_job_done, .dropped = on_job_dropped}, .checker = checker};
        list_init(&job->checks);
        checker->jobs[i] = job;
    }
    return checker;
}

void batch_checker_destroy(struct batch_checker *checker)
{
    if (!checker) return;
    drop_checks(&checker->waiting);
    drop_checks(&checker->looking_up);
    for (size_t i = 0; i < JOBS; i++) {
        struct check_job *job = checker->jobs[i];
        job->checker = NULL;
        if (list_is_empty(&job->checks)) job_free(job);
    }
    record_walker_destroy(checker->walker);
    mem_free(checker);
}

static bool is_converted(const struct batch_check *check)
{
    return check->is_recompressed && COMPRESSION_OF(check->records.p) != check->compression;
}

static bool is_opened(const struct batch_check *check)
{
    return COMPRESSION_OF(check->records.p) != COMPRESSION_NONE && (!check->rules.trusts_compressed || check->rules.needs_keys);
}

bool batch_checker_try(struct batch_checker *checker, struct batch_check *check)
{
    size_t size = check->records.n, cap = check->rules.decompressed_max;
    bool is_refused = size < RECORD_BATCH_HEADER || size > check->rules.bytes_max;
    bool converts = !is_refused && is_converted(check);
    if (!is_refused && size >= LONG_FROM && (converts || check->schemas || is_opened(check))) return false;
    size_t cap_here = min_size(cap, converts ? BRIEFLY_CONVERTED : BRIEFLY_OPENED_MAX);
    check->rules.decompressed_max = cap_here;
    check->is_on_loop = true;
    batch_check_run(check, checker->walker);
    check->rules.decompressed_max = cap;
    return (!check->verdict.is_beyond_cap || cap_here == cap) && !is_check_open(check);
}

void batch_checker_submit(struct batch_checker *checker, struct batch_check *check)
{
    (void)buf_ref(check->buf);
    check->is_on_loop = false;
    queue_check(checker, check);
}
