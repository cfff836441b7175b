/* Inspections (damage.h): runs a flaw search, reports what it has found, and replaces a wrong index. */
#include "broker/storage/log/damage_internal.h"
#include "broker/storage/log/flaw_search.h"

#include "common/checked.h"
#include "common/mem.h"

#define STEP_COST_MIN ((int64_t)64 * 1024) /* a smaller read keeps a disk as busy as this one */
#define INDEX_FILES   2

static const struct {
    const char *suffix, *temporary;
    void (*write)(const struct segment_index *index, struct writer *w);
} index_files[INDEX_FILES] = {{".index", ".index.tmp", segment_index_write_offsets},
                              {".timeindex", ".timeindex.tmp", segment_index_write_times}};

struct inspection {
    struct care_job job;
    struct flaw_search search;
    struct epoch_cache epochs;
    struct segment_index index;
    struct batch_walk index_readers[INDEX_FILES]; /* of a closed segment; only for batch_walk_bytes() */
    bool was_closed, has_index;
    int64_t bytes_per_second; /* 0: no limit */
    int64_t counted_bytes;
};

static struct inspection *inspection_of(struct care_job *job) { return CONTAINER_OF(job, struct inspection, job); }

static void destroy_inspection(struct care_job *job)
{
    struct inspection *in = inspection_of(job);
    for (size_t i = 0; i < INDEX_FILES; i++) env_file_unref(in->index_readers[i].file);
    batch_walk_deinit(&in->search.walk);
    segment_index_deinit(&in->search.good.index);
    segment_index_deinit(&in->index);
    epoch_cache_deinit(&in->epochs);
    mem_free(in->search.known);
    mem_free(in->search.found);
    mem_free(in);
}

/* ---- a new index --------------------------------------------------------------------------------------------------- */

/* Adds the entries of `from` for batches at and after this position and relative offset. */
static void copy_index_from(struct segment_index *to, const struct segment_index *from, int64_t position, int64_t relative)
{
    for (uint32_t i = 0; i < from->offset_count; i++)
        if (from->offsets[i].position >= position && from->offsets[i].relative >= relative)
            segment_index_add_offset(to, from->offsets[i].relative, from->offsets[i].position);
    for (uint32_t i = 0; i < from->time_count; i++)
        if (from->times[i].relative >= relative) segment_index_add_time(to, from->times[i].timestamp_ms, from->times[i].relative);
}

static void end_inspection(struct care_job *job)
{
    enum err err = !job->segment->is_closed && job->segment->health.flaw_count > 0 ? plog_close_damaged(job->log) : ERR_OK;
    care_job_end(job, err ? err : inspection_of(job)->search.walk.err);
}

static void rename_new_index(struct care_job *job)
{
    const char *directory = job->log->directory;
    enum err err = ERR_OK;
    for (size_t i = 0; !err && i < INDEX_FILES; i++) err = care_job_rename(job, index_files[i].temporary, index_files[i].suffix);
    job->segment->edition = 0;
    if (err)
        care_job_end(job, err);
    else
        env_commit(job->env, care_job_then(job, end_inspection), NULL, 0, &directory, 1);
}

/* Recovery trusts these files, so they are whole before they get their names. */
static void write_new_index(struct care_job *job)
{
    struct env_file *files[INDEX_FILES] = {0};
    enum err err = ERR_OK;
    for (size_t i = 0; !err && i < INDEX_FILES; i++) {
        LOCAL_WRITER(w, segment_index_bytes(&job->segment->index));
        index_files[i].write(&job->segment->index, &w);
        struct slice bytes = writer_slice(&w);
        err = care_job_open(job, index_files[i].temporary, ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, &files[i]);
        if (!err && bytes.n > 0) err = env_pwritev(job->env, files[i], &bytes, 1, 0);
    }
    if (!err) env_commit(job->env, care_job_then(job, rename_new_index), files, INDEX_FILES, NULL, 0);
    for (size_t i = 0; i < INDEX_FILES; i++) env_file_unref(files[i]);
    if (err) care_job_end(job, err);
}

static void install_new_index(struct inspection *in)
{
    struct segment *segment = in->job.segment, *good = &in->search.good;
    const struct batch_walk *walk = &in->search.walk;
    /* A record that the search has not seen may be the newest one. Without its time, retention would come too early. */
    bool has_seen_all = in->search.found_count == 0 && walk->position == segment->size;
    if (has_seen_all || good->max_timestamp_ms >= segment->max_timestamp_ms) {
        segment->max_timestamp_ms = good->max_timestamp_ms;
        segment->max_timestamp_last = good->max_timestamp_last;
    }
    if (walk->position < segment->size) copy_index_from(&good->index, &segment->index, walk->position, walk->offset - walk->base_offset);
    segment_index_deinit(&segment->index);
    segment->index = good->index;
    segment_forget_index_files(segment);
    segment->is_index_loaded = true;
    segment_index_init(&good->index);
    segment_index_truncate(&segment->index, (uint32_t)max_i64(0, segment->max_timestamp_last - segment->base_offset + 1), UINT32_MAX);
    if (segment->is_closed) segment_finish_index(segment);
    segment_update_cache(segment);
}

/* Whether a closed segment or its time index lacks the largest timestamp, which decides about retention. */
static bool lacks_newest_time(const struct inspection *in)
{
    int64_t stated_ms = in->index.time_count ? in->index.times[in->index.time_count - 1].timestamp_ms : -1;
    return in->was_closed && min_i64(stated_ms, in->job.segment->max_timestamp_ms) < in->search.good.max_timestamp_ms;
}

/* ---- the result ---------------------------------------------------------------------------------------------------- */

static void report_flaw(const struct care_job *job, const struct found_flaw *found)
{
    const struct segment_health *health = &job->segment->health;
    const struct plog_flaw *flaw = &found->flaw;
    for (uint32_t i = 0; i < health->flaw_count; i++)
        if (health->flaws[i].position == flaw->position && health->flaws[i].size == flaw->size) return;
    job->care->found_flaws++;
    env_mark(job->env, "log: an inspection found a flaw");
    log_line(env_logger(job->env), LOG_ERROR, "log",
             "%s/%020lld.log is damaged at position %lld, %lld bytes, offsets %lld to %lld: %s. These records are not served until they "
             "are repaired. The disk may be failing: see the kernel's log",
             job->log->directory, (long long)flaw->segment, (long long)flaw->position, (long long)flaw->size, (long long)flaw->offset,
             (long long)flaw->next_offset - 1, found->reason);
}

static void take_found_flaws(struct inspection *in)
{
    const struct flaw_search *search = &in->search;
    struct segment_health *health = &in->job.segment->health;
    for (uint32_t i = 0; i < search->found_count; i++) report_flaw(&in->job, &search->found[i]);
    mem_free(health->flaws);
    health->flaws = NULL;
    health->flaw_count = (uint16_t)search->found_count;
    if (search->found_count == 0) return;
    health->flaws = mem_calloc(search->found_count, sizeof *health->flaws);
    for (uint32_t i = 0; i < search->found_count; i++) health->flaws[i] = search->found[i].flaw;
    segment_health_distrust(health);
    if (in->bytes_per_second > 0) plog_tell_damage(in->job.log);
}

/* The flaws before an unreadable place can be repaired all the same. Those behind it stay as they were known, and so does a suspicion. */
static void conclude_unreadable(struct inspection *in)
{
    const struct segment_health *health = &in->job.segment->health;
    for (uint32_t i = 0; i < health->flaw_count && in->search.found_count < SEGMENT_FLAWS_MAX; i++)
        if (health->flaws[i].position >= in->search.walk.position) flaw_search_add(&in->search, health->flaws[i]);
    take_found_flaws(in);
    end_inspection(&in->job);
}

/* A start notices a lost .txnindex, unless its seal and ABORT_LIST_FILE went with it. Then any other segment may have lost its own, too. */
static void doubt_missing_aborts(struct care_job *job)
{
    struct plog *log = job->log;
    log_line(env_logger(job->env), LOG_ERROR, "log",
             "%s/%020lld.log has an aborted transaction, but no " ABORTS_SUFFIX ". The missing indexes of this log are rebuilt. Until now, "
             "read_committed consumers of this replica may have received aborted records",
             log->directory, (long long)job->segment->base_offset);
    for (uint32_t i = 0; i < log->segment_count; i++)
        if (log->segments[i]->size > 0 && !log->segments[i]->aborts) plog_doubt_aborts(log, log->segments[i]);
    plog_update_abort_list(log);
    plog_tell_damage(log);
}

static void conclude_inspection(struct care_job *job)
{
    struct inspection *in = inspection_of(job);
    const struct logger *logger = env_logger(job->env);
    bool needs_index = in->search.is_index_wrong || lacks_newest_time(in);
    if (!in->search.walk.epochs) plog_doubt_epochs(job->log);
    if (in->bytes_per_second == 0) job->segment->health.is_suspect = job->segment->health.is_patched = false;
    if (in->search.found_count == 0) job->segment->is_time_unconfirmed = false;
    take_found_flaws(in);
    if (in->search.aborted_end > job->log->start && !job->segment->aborts) doubt_missing_aborts(job);
    if (needs_index) install_new_index(in);
    if (needs_index && !in->search.believes_offsets) {
        job->care->rebuilt_indexes++;
        log_line(logger, LOG_WARN, "log", "%s/%020lld.log had a wrong or missing index, which is rebuilt from its batches",
                 job->log->directory, (long long)job->segment->base_offset);
    }
    if (needs_index && job->segment->is_closed)
        write_new_index(job);
    else
        end_inspection(job);
}

/* ---- reading ------------------------------------------------------------------------------------------------------- */

static void read_inspected_index(struct inspection *in)
{
    struct slice bytes[INDEX_FILES];
    bool is_good = true;
    for (size_t i = 0; i < INDEX_FILES; i++) {
        struct batch_walk *reader = &in->index_readers[i];
        const uint8_t *all = reader->size > 0 ? batch_walk_bytes(reader, 0, reader->size) : NULL;
        bytes[i] = all ? slice_make(all, (size_t)reader->size) : SLICE_LITERAL("");
        is_good &= (int64_t)bytes[i].n == reader->size;
        in->search.walk.read_bytes += reader->read_bytes;
    }
    in->search.is_index_wrong = !is_good || !segment_index_parse(&in->index, bytes[0], bytes[1], in->search.walk.size);
    for (size_t i = 0; i < INDEX_FILES; i++) batch_walk_deinit(&in->index_readers[i]);
    in->has_index = true;
}

static void run_inspection_chore(void *inspection)
{
    struct inspection *in = inspection;
    if (!in->has_index) read_inspected_index(in);
    flaw_search_step(&in->search);
}

static void after_inspection_chore(struct care_job *job);

static void begin_inspection_chore(struct care_job *job)
{
    env_chore(job->env, care_job_then(job, after_inspection_chore), run_inspection_chore, inspection_of(job));
}

static void after_inspection_chore(struct care_job *job)
{
    struct inspection *in = inspection_of(job);
    const struct batch_walk *walk = &in->search.walk;
    int64_t bytes = walk->read_bytes - in->counted_bytes;
    in->counted_bytes = walk->read_bytes;
    job->care->read_bytes += (uint64_t)bytes;
    if (walk->err) {
        log_line(env_logger(job->env), LOG_ERROR, "log", "%s/%020lld.log cannot be read from position %lld, offset %lld on: %s",
                 job->log->directory, (long long)walk->base_offset, (long long)walk->position, (long long)walk->offset,
                 err_text(walk->err));
        conclude_unreadable(in);
        return;
    }
    void (*step)(struct care_job * job) = in->search.is_done ? conclude_inspection : begin_inspection_chore;
    bool is_urgent = in->bytes_per_second == 0 || in->search.found_count > job->segment->health.flaw_count;
    if (is_urgent)
        step(job);
    else
        care_job_pause(job, max_i64(bytes, STEP_COST_MIN) * 1000000 / in->bytes_per_second, step);
}

/* ---- the beginning ------------------------------------------------------------------------------------------------- */

/* A file that cannot be an index of this segment gets the size -1. */
static void open_inspected_index(struct inspection *in, unsigned flags)
{
    for (size_t i = 0; i < INDEX_FILES; i++) {
        struct batch_walk *reader = &in->index_readers[i];
        *reader = (struct batch_walk){.env = in->job.env, .may_wait = true};
        enum err err = care_job_open(&in->job, index_files[i].suffix, flags, &reader->file);
        if (!err) err = env_file_size(reader->file, &reader->size);
        if (err || reader->size > in->job.segment->size / RECORD_BATCH_HEADER * TIME_INDEX_ENTRY_BYTES) reader->size = -1;
    }
}

static void prepare_flaw_search(struct inspection *in, const struct plog *log, const struct segment *segment)
{
    struct flaw_search *search = &in->search;
    for (uint32_t i = 0; i < log->epochs.count; i++)
        (void)epoch_cache_assign(&in->epochs, log->epochs.entries[i].epoch, log->epochs.entries[i].start);
    search->walk = plog_walk_of(log, segment, in->job.file);
    search->walk.may_wait = true;
    search->walk.chunk_bytes = (size_t)CARE_STEP_BYTES;
    search->walk.index = &in->index;
    if (search->walk.epochs) search->walk.epochs = &in->epochs;
    search->index_interval_bytes = log->config.index_interval_bytes;
    search->believes_offsets = segment->health.is_patched;
    search->good =
        (struct segment){.base_offset = segment->base_offset, .max_timestamp_ms = -1, .max_timestamp_last = -1, .is_index_loaded = true};
    /* The page cache may hide a flaw of the medium, so only the scrubber may find that a known one is gone. */
    search->known_count = in->bytes_per_second ? 0 : segment->health.flaw_count;
    search->known = mem_calloc(search->known_count + 1, sizeof *search->known);
    for (uint32_t i = 0; i < search->known_count; i++) search->known[i] = segment->health.flaws[i];
}

static enum err begin_inspection(struct plog *log, struct segment *segment, int64_t bytes_per_second, struct plog_care *care)
{
    /* A suspicion comes from bytes in the page cache, which may be wrong even if the medium is right. */
    unsigned flags = ENV_OPEN_READ | (segment->health.is_suspect ? 0 : ENV_OPEN_DIRECT);
    struct inspection *in = mem_alloc(sizeof *in);
    in->job.destroy = destroy_inspection;
    care->next_offset = segment->next_offset;
    enum err err = care_job_begin(&in->job, log, segment, flags, care);
    if (err) return err;
    in->bytes_per_second = bytes_per_second;
    in->was_closed = segment->is_closed;
    in->has_index = !segment->is_closed;
    if (segment->is_closed)
        open_inspected_index(in, flags);
    else
        copy_index_from(&in->index, &segment->index, 0, 0);
    prepare_flaw_search(in, log, segment);
    begin_inspection_chore(&in->job);
    return ERR_OK;
}

enum err plog_inspect(struct plog *log, int64_t segment, struct plog_care *care)
{
    return begin_inspection(log, log->segments[plog_segment_at(log, segment)], 0, care);
}

enum err plog_scrub(struct plog *log, int64_t segment, int64_t bytes_per_second, struct plog_care *care)
{
    struct segment *found = log->segments[plog_segment_at(log, segment)];
    care->next_offset = found->next_offset;
    return found->health.job ? ERR_AGAIN : begin_inspection(log, found, bytes_per_second, care);
}
