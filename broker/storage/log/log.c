/* Life of a log: creation, its directory, its segments, rolling. */
#include "broker/storage/log/log_internal.h"

#include "broker/storage/log/journal.h"
#include "broker/storage/log/log_direct_internal.h"
#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/str.h"

#include <stdio.h>

#define INDEX_CACHE_BYTES ((size_t)32 * 1024 * 1024) /* indexes of closed segments of all logs of a node */

const struct plog_config plog_config_default = {
    .segment_bytes = 1024LL * 1024 * 1024,
    .segment_ms = 7LL * 24 * 3600 * 1000,
    .segment_index_bytes = 10LL * 1024 * 1024,
    .index_interval_bytes = 4096,
    .producer_id_expiration_ms = 24LL * 3600 * 1000,
};

void plog_shared_init(struct plog_shared *shared, struct env *env, uint32_t files_max, size_t tail_bytes_max)
{
    *shared = (struct plog_shared){.env = env};
    clock_trust_init(&shared->clock, env_wall_ms(env), env_now_us(env));
    file_cache_init(&shared->files, files_max, INDEX_CACHE_BYTES);
    tail_cache_init(&shared->tails, tail_bytes_max);
}

void plog_shared_deinit(struct plog_shared *shared)
{
    file_cache_deinit(&shared->files);
    tail_cache_deinit(&shared->tails);
}

/* ---- names --------------------------------------------------------------------------------------------------------- */

bool plog_parse_name(struct slice name, struct slice *topic, int32_t *partition)
{
    size_t dash = name.n;
    while (dash > 0 && name.p[dash - 1] != '-') dash--;
    if (dash < 2 || dash == name.n) return false;
    struct slice number = slice_make(name.p + dash, name.n - dash);
    int64_t value = 0;
    /* "a--5" is partition 5 of topic "a-", not partition -5 of "a". No partition has a leading zero in its name. */
    if (number.p[0] < '0' || number.p[0] > '9' || (number.p[0] == '0' && number.n > 1)) return false;
    *topic = slice_make(name.p, dash - 1);
    return str_parse_i64(number, &value) && checked_narrow_i32(value, partition);
}

static bool has_name_parts(const char *name, const char *prefix, const char *suffix)
{
    size_t size = strlen(name);
    return strncmp(name, prefix, strlen(prefix)) == 0 && size >= strlen(suffix) && strcmp(name + size - strlen(suffix), suffix) == 0;
}

bool plog_is_skiffs_note(const char *name)
{
    return has_name_parts(name, GENERATION_PREFIX, "") || has_name_parts(name, KAFKA_PREFIX, "") || has_name_parts(name, "", SEAL_SUFFIX) ||
           strcmp(name, ABORT_LIST_FILE) == 0 || strcmp(name, SAVED_INDEX_FILE) == 0 || strcmp(name, RECOVERY_LIMIT_FILE) == 0;
}

bool log_dir_is_skiffs_note(const char *name)
{
    return strcmp(name, JOURNAL_FILE) == 0 || strcmp(name, INVENTORY_FILE) == 0 || strcmp(name, SCRUB_NOTES_FILE) == 0 ||
           strcmp(name, KEPT_SPACE_FILE) == 0 || strcmp(name, HISTORY_FILE) == 0;
}

bool plog_is_unfinished_work(const char *name) { return has_name_parts(name, "", ".swap") || has_name_parts(name, "", SKIPPED_SUFFIX); }

static char *join_name(const char *directory, const char *name)
{
    size_t size = strlen(directory) + strlen(name) + 2;
    char *path = mem_alloc(size);
    (void)snprintf(path, size, "%s/%s", directory, name);
    return path;
}

/* ---- life ---------------------------------------------------------------------------------------------------------- */

struct plog *plog_alloc(struct plog_shared *shared, const char *log_dir, const char *name, const struct plog_config *config)
{
    struct plog *log = mem_alloc(sizeof *log);
    struct slice topic = SLICE_NULL;
    bool is_name = plog_parse_name(slice_str(name), &topic, &log->partition);
    ASSERT(is_name);
    log->shared = shared;
    log->log_dir = mem_strdup(log_dir);
    log->name = mem_strdup(name);
    log->directory = join_name(log_dir, name);
    log->config = *config;
    log->references = 1;
    log->epochs_missing = log->skipped_from = INT64_MAX;
    log->start_on_disk = -1;
    log->missing_from = INT64_MAX;
    tail_init(&log->tail, &shared->tails);
    epoch_cache_init(&log->epochs);
    producer_state_init(&log->producers, env_random64(shared->env));
    file_set_init(&log->unsynced);
    file_set_init(&log->flushing);
    list_init(&log->removals);
    return log;
}

struct plog *plog_create(struct plog_shared *shared, const char *log_dir, const char *topic, int32_t partition, struct uuid topic_id,
                         const struct plog_config *config)
{
    char name[TOPIC_NAME_MAX + 16];
    ASSERT(partition >= 0 && strlen(topic) <= TOPIC_NAME_MAX);
    (void)snprintf(name, sizeof name, "%s-%d", topic, partition);
    struct plog *log = plog_alloc(shared, log_dir, name, config);
    log->topic_id = topic_id;
    (void)plog_push_segment(log, 0);
    plog_invariants(log);
    return log;
}

void plog_ref(struct plog *log)
{
    ASSERT(log->references > 0);
    log->references++;
}

void plog_unref(struct plog *log)
{
    ASSERT(log->references > 0);
    if (--log->references > 0) return;
    ASSERT(!log->is_flushing && !log->epochs_write && !log->is_removing && log->truncation == TRUNCATION_NONE);
    for (struct list_node *node; (node = list_pop_front(&log->removals));) mem_free(CONTAINER_OF(node, struct removal, node));
    for (uint32_t i = 0; i < log->segment_count; i++) segment_destroy(log->segments[i]);
    mem_free(log->segments);
    mem_free(log->snapshots);
    plog_free_journal(log);
    plog_release_direct_file(log);
    plog_forget_delayed(log);
    plog_free_txns(log);
    tail_deinit(&log->tail);
    epoch_cache_deinit(&log->epochs);
    producer_state_deinit(&log->producers);
    file_set_deinit(&log->unsynced);
    file_set_deinit(&log->flushing);
    mem_free(log->marks);
    mem_free(log->arrivals);
    mem_free(log->deletion);
    mem_free(log->directory);
    mem_free(log->spare_directory);
    mem_free(log->name);
    mem_free(log->log_dir);
    mem_free(log);
}

void plog_destroy(struct plog *log)
{
    plog_stop_cleaning(log);
    tail_truncate(&log->tail, INT64_MIN);
    plog_unref(log);
}

void plog_abandon(struct plog *log)
{
    ASSERT(!log->cleaning);
    if (log->epochs_write) file_replace_abandon(&log->epochs_write->replace);
    mem_free(log->epochs_write);
    log->epochs_write = NULL;
    plog_abandon_truncation_wait(log);
    plog_abandon_copy(log);
    plog_abandon_replay(log);
    log->is_flushing = log->is_removing = false;
    log->truncation = TRUNCATION_NONE;
    log->references = 1;
    plog_unref(log);
}

void plog_fail(struct plog *log, enum err err)
{
    if (!log->is_failed && !log->is_deleted)
        log_line(env_logger(log->shared->env), LOG_ERROR, "log", "%s: %s: taking it offline", log->directory, err_text(err));
    log->is_failed = true;
}

enum err plog_check(struct plog *log, enum err err)
{
    if (err == ERR_OK || err == ERR_NO_SPACE || err == ERR_AGAIN) return err;
    plog_fail(log, err);
    return ERR_IO;
}

/* ---- accessors ----------------------------------------------------------------------------------------------------- */

void plog_configure(struct plog *log, const struct plog_config *config)
{
    if (!config->is_compacted) plog_stop_cleaning(log);
    log->config = *config;
    plog_plan_delayed(log);
}

const char *plog_name(const struct plog *log) { return log->name; }
int32_t plog_partition(const struct plog *log) { return log->partition; }
struct slice plog_topic(const struct plog *log) { return slice_make(log->name, (size_t)(strrchr(log->name, '-') - log->name)); }
bool plog_is_blank(const struct plog *log)
{
    if (log->is_name_taken) return true;
    return log->flushed_end == 0 && log->start == 0 && !log->has_directory && !log->has_made_directory && !log->is_failed;
}
struct uuid plog_topic_id(const struct plog *log) { return log->topic_id; }
int64_t plog_start(const struct plog *log) { return log->start; }
int64_t plog_end(const struct plog *log) { return plog_active(log)->next_offset; }
int64_t plog_flushed_end(const struct plog *log) { return log->flushed_end; }
bool plog_is_failed(const struct plog *log) { return log->is_failed; }
bool plog_is_name_taken(const struct plog *log) { return log->is_name_taken; }
bool plog_is_busy(const struct plog *log) { return log->truncation != TRUNCATION_NONE || log->is_frozen; }

int64_t plog_size(const struct plog *log) { return log->closed_bytes + plog_active(log)->size; }

int32_t plog_last_epoch(const struct plog *log)
{
    return MUTANT("emptied_log_forgets_epoch") && log->start == plog_end(log) ? -1 : epoch_cache_last(&log->epochs);
}
int32_t plog_epoch_at(const struct plog *log, int64_t offset) { return epoch_cache_at(&log->epochs, offset); }

void plog_epoch_end(const struct plog *log, int32_t epoch, int32_t *found_epoch, int64_t *end_offset)
{
    epoch_cache_end(&log->epochs, epoch, plog_end(log), found_epoch, end_offset);
}

void plog_expire_producers(struct plog *log, int64_t transactional_ms)
{
    producer_state_expire(&log->producers, plog_producer_time_us(log), log->config.producer_id_expiration_ms);
    if (transactional_ms < log->config.producer_id_expiration_ms)
        producer_state_expire_transactional(&log->producers, plog_producer_time_us(log), transactional_ms);
}

/* ---- directory, segments ------------------------------------------------------------------------------------------- */

enum err plog_write_metadata(struct plog *log, struct file_set *set)
{
    struct env_file *file = NULL;
    LOCAL_WRITER(w, 64);
    partition_metadata_write(log->topic_id, &w);
    struct slice text = writer_slice(&w);
    char *path = join_name(log->directory, CHECKPOINT_PARTITION);
    enum err err = env_open(log->shared->env, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE, &file);
    if (!err) err = env_pwritev(log->shared->env, file, &text, 1, 0);
    if (!err) file_set_add_file(set, file);
    env_file_unref(file);
    mem_free(path);
    return err;
}

/* D-OWN. Recovery has opened each directory by its name, so one that exists belongs to a log whose name the file system takes for equal. */
static enum err check_directory_is_free(struct plog *log)
{
    struct env *env = log->shared->env;
    if (log->has_made_directory || MUTANT("new_log_enters_directory")) return ERR_OK;
    int64_t free_bytes = 0, total_bytes = 0;
    enum err err = env_space(env, log->directory, &free_bytes, &total_bytes); /* unlike a listing, this needs no descriptor */
    if (err != ERR_OK) return err == ERR_NOT_FOUND ? ERR_OK : err;
    if (!log->is_name_taken) {
        env_mark(env, "a new log found its directory taken");
        log_line(env_logger(env), LOG_ERROR, "log",
                 "%s exists already, and does not belong to this topic: its replica here is offline. If the file system ignores case, "
                 "delete the newer topic and choose another name. Otherwise move that directory away, and restart this node",
                 log->directory);
    }
    log->is_name_taken = log->is_failed = true;
    return ERR_IO;
}

enum err plog_ensure_directory(struct plog *log)
{
    if (log->has_directory) return ERR_OK;
    enum err err = check_directory_is_free(log);
    if (err) return plog_check(log, err);
    err = env_mkdir(log->shared->env, log->directory);
    log->has_made_directory |= !err;
    /* Before the topic id. Otherwise a crash could leave a log that looks like a copy from the time before its entries (log_redo.c). */
    if (!err) err = plog_ensure_generation(log);
    if (!err) err = plog_write_metadata(log, &log->unsynced);
    if (err) return plog_check(log, err);
    file_set_add_directory(&log->unsynced, log->log_dir);
    file_set_add_directory(&log->unsynced, log->directory);
    log->has_directory = true;
    return ERR_OK;
}

struct segment *plog_push_segment(struct plog *log, int64_t base_offset)
{
    ASSERT_IMPLIES(log->segment_count > 0, plog_active(log)->base_offset < base_offset);
    ARRAY_GROW(log->segments, log->segment_count, log->segment_capacity, 1);
    if (log->segment_count > 0) log->closed_bytes += plog_active(log)->size;
    struct segment *segment = segment_create(log->shared, log->directory, base_offset);
    int64_t jitter_ms = min_i64(log->config.segment_jitter_ms, log->config.segment_ms);
    if (jitter_ms > 0) segment->jitter_ms = (int64_t)(env_random64(log->shared->env) % (uint64_t)jitter_ms);
    log->segments[log->segment_count++] = segment;
    return segment;
}

void plog_count_segments(struct plog *log)
{
    log->closed_bytes = 0;
    for (uint32_t i = 0; i + 1 < log->segment_count; i++) log->closed_bytes += log->segments[i]->size;
    log->settled_count = 0;
    plog_settle_segments(log);
}

static bool is_log_settled(const struct segment *segment)
{
    return segment->is_closed && !segment->is_dirty && segment->index_state == SEGMENT_INDEX_DURABLE;
}

void plog_settle_segments(struct plog *log)
{
    while (log->settled_count + 1 < log->segment_count && is_log_settled(log->segments[log->settled_count])) log->settled_count++;
}

int64_t plog_segment_ms(const struct plog *log, const struct segment *segment)
{
    return log->config.segment_ms - min_i64(segment->jitter_ms, log->config.segment_ms);
}

uint32_t plog_segment_at(const struct plog *log, int64_t offset)
{
    uint32_t low = 1, high = log->segment_count; /* first segment that begins above offset */
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (log->segments[middle]->base_offset <= offset)
            low = middle + 1;
        else
            high = middle;
    }
    return low - 1;
}

enum err plog_open_active(struct plog *log, struct env_file **file)
{
    bool is_created = false, was_open = plog_active(log)->file != NULL;
    enum err err = plog_ensure_directory(log);
    if (!err) err = segment_open_to_append(plog_active(log), true, &is_created, file);
    if (!err && is_created) file_set_add_directory(&log->unsynced, log->directory);
    if (!err && !was_open) log->shared->reserve_opens += (*file)->is_from_reserve;
    return plog_check(log, err);
}

enum err plog_create_files(struct plog *log)
{
    struct env_file *file = NULL;
    ASSERT(plog_is_blank(log) && !plog_is_busy(log));
    return plog_open_active(log, &file);
}

enum err plog_roll(struct plog *log)
{
    struct segment *active = plog_active(log);
    if (active->size == 0) return ERR_OK;
    int64_t end = plog_end(log);
    segment_end_direct(active);
    enum err err = log->is_failed ? ERR_IO : segment_close(active, &log->unsynced);
    if (!err) err = plog_write_snapshot(log);
    if (err) return plog_check(log, err);
    log->shared->reserve_opens += plog_holds_reserve(log);
    (void)plog_push_segment(log, end);
    return ERR_OK;
}

enum err plog_roll_early(struct plog *log)
{
    bool must_wait = plog_active(log)->size > 0 && plog_shared_lacks_descriptors(log->shared);
    if (must_wait) env_mark(log->shared->env, "a roll waited for descriptors");
    return must_wait ? ERR_AGAIN : plog_roll(log);
}

void plog_epochs_changed(struct plog *log, int64_t offset) { log->epochs_missing = min_i64(log->epochs_missing, offset); }

/* ---- invariants ---------------------------------------------------------------------------------------------------- */

static void check_segments(const struct plog *log)
{
    int64_t size = 0;
    for (uint32_t i = 0; i < log->segment_count; i++) size += log->segments[i]->size;
    ASSERT(size == plog_size(log) && log->settled_count < log->segment_count);
    for (uint32_t i = 0; i < log->settled_count; i++) ASSERT(is_log_settled(log->segments[i]));
    for (uint32_t i = 0; i + 1 < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];
        ASSERT(segment->is_closed && segment->size > 0);
        ASSERT(segment->next_offset <= log->segments[i + 1]->base_offset);
    }
}

void plog_invariants(const struct plog *log)
{
    /* A failed log may have stopped in the middle of a change, and a deleted one loses its segments one by one. */
    if (log->is_failed || log->is_deleted) return;
    const struct segment *active = plog_active(log);
    ASSERT(log->segment_count > 0);
    ASSERT(!active->is_closed && active->is_index_loaded);
    ASSERT(active->base_offset <= active->next_offset);
    ASSERT((active->size == 0) == (active->base_offset == active->next_offset));
    ASSERT(0 <= log->start && log->start <= plog_end(log));
    ASSERT(0 <= log->flushed_end && log->flushed_end <= plog_end(log));
    if (log->epochs.count > 0) {
        int64_t last_start = log->epochs.entries[log->epochs.count - 1].start;
        ASSERT(last_start < plog_end(log) || (last_start == plog_end(log) && log->start == plog_end(log)));
    }
#ifdef SKIFF_VERIFY
    check_segments(log);
#else
    (void)check_segments;
#endif
}
