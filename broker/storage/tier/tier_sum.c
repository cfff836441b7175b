/* See tier_sum.h. */
#include "broker/storage/tier/tier_sum.h"

#include "common/crc32c.h"
#include "common/mem.h"

#define STEP_BYTES (1 << 20)

struct sum_step {
    struct env_op op;
    struct env *env;
    struct tier_sum *sum; /* NULL: cancelled */
    struct plog_read read;
    size_t got;
    uint32_t crc;
    enum err err;
};

static enum err add_file_range(struct sum_step *step, const struct env_piece *piece)
{
    struct buf *bytes = buf_create((size_t)piece->length);
    enum err err = env_pread_wait(step->env, piece->file, bytes->data, (size_t)piece->length, piece->position, &bytes->size);
    if (!err) step->crc = crc32c_extend(step->crc, buf_slice(bytes));
    buf_unref(bytes);
    return err;
}

/* On another thread. */
static void run_sum_step(void *arg)
{
    struct sum_step *step = arg;
    for (const struct env_piece *piece = step->read.pieces; !step->err && piece < step->read.pieces + step->read.piece_count; piece++) {
        if (piece->buf)
            step->crc = crc32c_extend(step->crc, slice_make(piece->buf->data + piece->position, (size_t)piece->length));
        else
            step->err = add_file_range(step, piece);
    }
}

static void free_sum_step(struct env_op *op)
{
    struct sum_step *step = CONTAINER_OF(op, struct sum_step, op);
    if (step->sum) step->sum->step = NULL;
    plog_read_release(&step->read);
    mem_free(step);
}

static void on_sum_step(struct env_op *op, enum err err, int64_t now_us)
{
    struct sum_step *step = CONTAINER_OF(op, struct sum_step, op);
    struct tier_sum *sum = step->sum;
    if (!err) err = step->err;
    if (sum) {
        sum->offset = step->read.next_offset;
        sum->bytes += step->read.bytes;
        sum->crc = step->crc;
    }
    free_sum_step(op);
    if (sum) sum->done(sum, err, now_us);
}

bool tier_sum_step(struct tier_sum *sum, struct env *env, struct plog *log, int64_t high_watermark)
{
    struct sum_step *step = sum->step = mem_alloc(sizeof *step);
    *step = (struct sum_step){
        .op = {.done = on_sum_step, .dropped = free_sum_step},
        .env = env,
        .sum = sum,
        .read = {.offset = sum->offset, .limit = sum->end, .file_limit = high_watermark, .bytes_max = STEP_BYTES, .is_first_whole = true},
        .crc = sum->crc};
    const struct plog_want *want = &step->read.want;
    enum err err = plog_read(log, &step->read);
    if (err == ERR_AGAIN && !want->waiters)
        env_pread(env, &step->op, want->file, NULL, want->size, want->position, &step->got);
    else if (!err && step->read.bytes > 0)
        env_chore(env, &step->op, run_sum_step, step);
    else
        free_sum_step(&step->op);
    return sum->step != NULL;
}

void tier_sum_cancel(struct tier_sum *sum)
{
    if (sum->step) sum->step->sum = NULL;
    sum->step = NULL;
}
