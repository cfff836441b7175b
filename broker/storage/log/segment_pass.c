/* The part of a cleaning that runs in chores: shows the batches of some segments to the compaction, and writes what it keeps.
 *
 * Most segments of a large compacted log lose nothing in a cleaning. So nothing is written until the first batch changes, and the bytes
 * before that are copied at the end. */
#include "broker/storage/log/clean_internal.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mutant.h"

static enum err read_pass_piece(struct segment_pass *pass, struct env_file *file, int64_t position, size_t size)
{
    if (!pass->piece || pass->piece->capacity < size) {
        buf_unref(pass->piece);
        pass->piece = buf_create(size);
    }
    enum err err = env_pread_wait(pass->env, file, pass->piece->data, size, position, &pass->piece->size);
    pass->read_bytes += (int64_t)size;
    return err ? ERR_IO : pass->piece->size < size ? ERR_CORRUPT : ERR_OK;
}

static enum err write_pass_bytes(struct segment_pass *pass, struct slice bytes, int64_t position)
{
    if (pass->target->size > pass->bytes_max) return ERR_NO_SPACE;
    pass->written_bytes += (int64_t)bytes.n;
    enum err err = bytes.n > 0 ? env_pwritev(pass->env, pass->file, &bytes, 1, position) : ERR_OK;
    return err && err != ERR_NO_SPACE ? ERR_IO : err;
}

/* A damaged batch must not get a new, right checksum, nor make the cleaner remove other records. */
static bool is_pass_batch_good(const struct segment_pass *pass, const struct record_batch *batch)
{
    const struct pass_source *source = &pass->sources[pass->source_at];
    bool is_last = pass->position + (int64_t)record_batch_size(batch) == source->size;
    if (batch->base_offset < pass->offset || batch->base_offset > max_i64(pass->offset, pass->gaps_end)) return false;
    int64_t delta_max = source->next_offset - batch->base_offset - 1;
    if (batch->last_offset_delta < 0 || batch->last_offset_delta > delta_max) return false;
    if (batch->last_offset_delta == delta_max ? !is_last : is_last && !source->may_end_early) return false;
    return record_batch_is_crc_valid(batch);
}

static enum err filter_pass_batch(struct segment_pass *pass, const struct record_batch *batch)
{
    struct record_batch head;
    struct producer_event event;
    size_t before = writer_size(&pass->out);
    bool is_last = record_batch_next_offset(batch) == pass->sources[pass->source_count - 1].next_offset;
    enum err err = pass->compaction ? compaction_filter(pass->compaction, batch, is_last, &pass->out) : ERR_OK;
    if (err) return err;
    bool is_live = record_batch_last_offset(batch) >= pass->kept_from + MUTANT("front_cut_takes_live_batch");
    if (!pass->compaction && is_live) writer_bytes(&pass->out, batch->bytes);
    struct slice kept = slice_make(writer_slice(&pass->out).p + before, writer_size(&pass->out) - before);
    pass->is_changed = pass->is_changed || !slice_equal(kept, batch->bytes);
    if (kept.n == 0) return ERR_OK;
    if (pass->target->size + (int64_t)kept.n > SEGMENT_POSITION_MAX) return ERR_LIMIT;
    err = record_batch_parse(kept, &head);
    if (err) return err;
    segment_add(pass->target, &head, kept.n, pass->index_interval_bytes);
    if (plog_producer_event(&head, &event) && !MUTANT("cleaner_forgets_aborts"))
        segment_add_abort(pass->target, producer_state_follow_txn(pass->kept_txns, &event));
    return ERR_OK;
}

static enum err take_pass_batch(struct segment_pass *pass, const struct record_batch *batch)
{
    bool wants_more = true;
    if (!is_pass_batch_good(pass, batch)) return ERR_CORRUPT;
    enum err err = pass->target ? filter_pass_batch(pass, batch) : compaction_learn(pass->compaction, batch, &wants_more);
    if (err) return err;
    pass->has_learned_all = !wants_more;
    pass->position += (int64_t)record_batch_size(batch);
    pass->offset = record_batch_next_offset(batch);
    return ERR_OK;
}

/* Reads at least one whole batch. */
static enum err read_pass_batches(struct segment_pass *pass)
{
    const struct pass_source *source = &pass->sources[pass->source_at];
    size_t left = (size_t)(source->size - pass->position), size = 0;
    enum err err = read_pass_piece(pass, source->file, pass->position, min_size(left, pass->piece_bytes));
    if (err) return err;
    if (record_batch_peek_size(buf_slice(pass->piece), &size) != ERR_OK || size > left) return ERR_CORRUPT;
    if (size > COMPACTION_BATCH_BYTES_MAX) return ERR_LIMIT;
    return size <= pass->piece->size ? ERR_OK : read_pass_piece(pass, source->file, pass->position, size);
}

static enum err write_pass_batches(struct segment_pass *pass)
{
    struct slice bytes = writer_slice(&pass->out);
    if (pass->out.buf) pass->out.buf->size = 0;
    if (pass->is_changed) return write_pass_bytes(pass, bytes, pass->target->size - (int64_t)bytes.n);
    pass->same = pass->target->size;
    return ERR_OK;
}

/* Where Kafka's compaction has removed the last batches, an empty one takes the last offset: our segments end where the next begins. */
static enum err close_pass_target(struct segment_pass *pass)
{
    struct record_batch head;
    int64_t end = pass->sources[pass->source_count - 1].next_offset;
    if (pass->target->next_offset == end) return ERR_OK;
    struct buf *gap = record_batch_make_gap(1);
    record_batch_stamp(gap->data, end - 1, pass->last_epoch);
    enum err err = record_batch_parse(buf_slice(gap), &head);
    if (!err) segment_add(pass->target, &head, gap->size, pass->index_interval_bytes);
    if (!err) writer_bytes(&pass->out, buf_slice(gap));
    pass->is_changed = true;
    buf_unref(gap);
    return err;
}

static enum err walk_pass_piece(struct segment_pass *pass)
{
    struct record_batch batch;
    enum err err = read_pass_batches(pass);
    for (size_t at = 0; !err && !pass->has_learned_all;) {
        err = record_batch_parse(slice_make(pass->piece->data + at, pass->piece->size - at), &batch);
        if (!err) err = take_pass_batch(pass, &batch);
        if (!err) at += record_batch_size(&batch);
    }
    if (err && err != ERR_AGAIN) return err;
    if (pass->position == pass->sources[pass->source_at].size) {
        pass->source_at++;
        pass->position = 0;
    }
    if (!pass->target) return ERR_OK;
    err = pass->source_at == pass->source_count ? close_pass_target(pass) : ERR_OK;
    return err ? err : write_pass_batches(pass);
}

static enum err copy_same_piece(struct segment_pass *pass)
{
    size_t size = min_size((size_t)(pass->same - pass->copied), pass->piece_bytes);
    enum err err = read_pass_piece(pass, pass->sources[0].file, pass->copied, size);
    if (!err) err = write_pass_bytes(pass, buf_slice(pass->piece), pass->copied);
    pass->copied += (int64_t)size;
    return err;
}

void segment_pass_step(void *arg)
{
    struct segment_pass *pass = arg;
    pass->read_bytes = pass->written_bytes = 0;
    pass->err = pass->source_at < pass->source_count ? walk_pass_piece(pass) : copy_same_piece(pass);
    bool must_copy = pass->is_changed && pass->copied < pass->same;
    pass->is_over = pass->has_learned_all || (pass->source_at == pass->source_count && !must_copy);
}

void segment_pass_close(void *arg)
{
    struct segment_pass *pass = arg;
    while (pass->source_count > 0) env_file_unref(pass->sources[--pass->source_count].file);
    env_file_unref(pass->file);
    buf_unref(pass->piece);
    writer_deinit(&pass->out);
    pass->file = NULL;
    pass->piece = NULL;
}
