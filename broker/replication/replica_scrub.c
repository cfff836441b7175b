/* The scrubber inspects all segments of the node, so that damage in records that nobody reads is found while other replicas are good.
 *
 *   pass    One inspection of each segment, in the order of topic id, partition and offset. Between two passes there is only a timer.
 *
 *   notes   The file skiff.scrub, with which the next process goes on. It is never flushed: without it, damage is only found later.
 *
 *               began WALL-CLOCK-MS                   the last pass, or else the first start of the node
 *               next TOPIC-ID PARTITION OFFSET        only during a pass
 *               damaged TOPIC-ID PARTITION OFFSET     for each damaged segment */
#include "broker/replication/replica_damage_internal.h"

#include "broker/storage/log/checkpoint.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/metrics.h"
#include "common/str.h"

#include <stdio.h>

#define NOTES_BYTES_MAX ((size_t)1 << 20)
#define NOTES_EVERY_US  ((int64_t)10 * 1000000)
#define SCRUB_DELAY_MS  60000 /* after a start the disks have better things to do */

struct scrub_place {
    struct topic_id_partition target;
    int64_t offset;
};

struct scrubber {
    struct replica_manager *manager;
    struct env_timer timer;
    struct plog_care care;
    struct buf *notes; /* between scrubber_load() and scrubber_start() */
    int64_t began_ms, saved_us;
    bool is_in_pass;
    struct scrub_place next;
    int64_t log_end; /* of that replica when the pass reached it. Without this limit a busy partition would keep the scrubber for ever. */
    uint64_t passes, errors;
};

/* ---- the notes ---- */

/* NULL: no directory is online. */
static const char *scrub_notes_directory(const struct scrubber *s)
{
    const struct log_dir *dir = NULL;
    for (size_t i = 0; (dir = disks_dir(s->manager->disks, i)) != NULL; i++)
        if (log_dir_is_online(dir)) return log_dir_path(dir);
    return NULL;
}

static void write_scrub_place(struct writer *w, const char *word, struct scrub_place place)
{
    char id[UUID_TEXT_SIZE], line[96];
    uuid_text(place.target.topic_id, id);
    (void)snprintf(line, sizeof line, "%s %s %d %lld\n", word, id, place.target.partition, (long long)place.offset);
    if (writer_size(w) + sizeof line <= NOTES_BYTES_MAX) writer_bytes(w, slice_str(line));
}

static void write_scrub_notes(const struct scrubber *s, struct writer *w)
{
    const struct replica *replica = NULL;
    writer_bytes(w, SLICE_LITERAL("began "));
    checkpoint_write_number(w, s->began_ms);
    writer_u8(w, '\n');
    if (s->is_in_pass) write_scrub_place(w, "next", s->next);
    for (uint32_t at = 0; (replica = replica_next_damaged(s->manager, &at)) != NULL;)
        for (int64_t base = -1; (base = plog_next_damaged(replica->log, base + 1)) >= 0;)
            write_scrub_place(w, "damaged", (struct scrub_place){replica->target, base});
}

void scrubber_save(struct scrubber *s)
{
    struct env *env = s->manager->env;
    const char *directory = scrub_notes_directory(s);
    char path[PATH_BYTES_MAX];
    struct env_file *file = NULL;
    if (!directory) return;
    s->saved_us = env_now_us(env);
    (void)snprintf(path, sizeof path, "%s/%s", directory, SCRUB_NOTES_FILE);
    LOCAL_WRITER(w, 128);
    write_scrub_notes(s, &w);
    struct slice text = writer_slice(&w);
    enum err err = env_open(env, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE, &file);
    if (!err) err = env_pwritev(env, file, &text, 1, 0);
    if (!err) err = env_truncate(env, file, (int64_t)text.n);
    if (err) log_line(env_logger(env), LOG_DEBUG, "log", "%s cannot be written: %s", path, err_text(err));
    env_file_unref(file);
}

static bool parse_scrub_place(struct slice text, struct scrub_place *place)
{
    struct slice id, partition;
    int64_t number = 0;
    return str_split(&text, ' ', &id) && str_split(&text, ' ', &partition) && !slice_is_null(text) &&
           uuid_parse(id, &place->target.topic_id) && str_parse_i64(partition, &number) &&
           checked_narrow_i32(number, &place->target.partition) && str_parse_i64(text, &place->offset);
}

static void take_scrub_note(struct scrubber *s, struct slice line)
{
    struct slice word;
    struct scrub_place place;
    int64_t began_ms = 0;
    if (!str_split(&line, ' ', &word) || slice_is_null(line)) return;
    if (slice_equal_str(word, "began") && str_parse_i64(line, &began_ms) && began_ms >= 0) s->began_ms = began_ms;
    if (!parse_scrub_place(line, &place)) return;
    const struct replica *replica = replica_find(s->manager, place.target.topic_id, place.target.partition);
    if (slice_equal_str(word, "damaged") && replica) plog_suspect(replica_use_log(replica), place.offset);
    if (!slice_equal_str(word, "next")) return;
    s->is_in_pass = true;
    s->next = place;
    s->log_end = replica ? plog_end(replica->log) : 0;
}

/* ---- a pass ---- */

static bool is_scrubbed_before(const struct topic_id_partition *a, const struct topic_id_partition *b)
{
    int order = memcmp(a->topic_id.bytes, b->topic_id.bytes, sizeof a->topic_id.bytes);
    return order != 0 ? order < 0 : a->partition < b->partition;
}

static void scrub_after(struct scrubber *s, int64_t delay_ms)
{
    env_timer_set(s->manager->env, &s->timer, env_now_us(s->manager->env) + delay_ms * 1000);
}

/* Goes on to the next replica that has records, or ends the pass. */
static void leave_scrubbed_replica(struct scrubber *s)
{
    const struct replica *next = NULL;
    for (const struct replica *each = NULL; (each = replica_next(s->manager, each)) != NULL;) {
        bool is_nearer = is_scrubbed_before(&s->next.target, &each->target) && (!next || is_scrubbed_before(&each->target, &next->target));
        if (is_nearer && each->partition.log_start < each->partition.log_end) next = each;
    }
    s->is_in_pass = next != NULL;
    s->passes += next == NULL;
    s->next = (struct scrub_place){0};
    if (next) s->next.target = next->target;
    s->log_end = next ? next->partition.log_end : 0;
    scrub_after(s, 0);
}

/* A sector that cannot be read does not take the directory offline here. Nobody needs it now, and each restart would meet it again. */
static void on_segment_scrubbed(struct plog_care *care, enum err err, int64_t now_us)
{
    struct scrubber *s = CONTAINER_OF(care, struct scrubber, care);
    s->errors += err != ERR_OK && err != ERR_AGAIN;
    s->next.offset = care->next_offset;
    if (now_us - s->saved_us >= NOTES_EVERY_US) scrubber_save(s);
    scrub_after(s, 0);
}

static void await_scrub_pass(struct scrubber *s)
{
    int64_t now_ms = env_wall_ms(s->manager->env);
    s->began_ms = min_i64(s->began_ms, now_ms);
    int64_t wait_ms = max_i64(0, s->manager->options.scrub_interval_ms - (now_ms - s->began_ms));
    s->is_in_pass = wait_ms == 0;
    if (s->is_in_pass) s->began_ms = now_ms;
    scrubber_save(s);
    scrub_after(s, wait_ms);
}

static void on_scrub_timer(struct env_timer *timer, int64_t now_us)
{
    struct scrubber *s = CONTAINER_OF(timer, struct scrubber, timer);
    const struct replica *replica = replica_find(s->manager, s->next.target.topic_id, s->next.target.partition);
    bool has_more = replica && replica->partition.role != PARTITION_OFFLINE && s->next.offset < s->log_end;
    int64_t segment = has_more ? plog_next_segment(replica->log, s->next.offset) : -1;
    if (!s->is_in_pass) {
        await_scrub_pass(s);
    } else if (segment < 0) {
        leave_scrubbed_replica(s);
    } else {
        enum err err = plog_scrub(replica_use_log(replica), segment, s->manager->options.scrub_bytes_per_second, &s->care);
        if (err) on_segment_scrubbed(&s->care, err, now_us);
    }
}

/* ---- life ---- */

struct scrubber *scrubber_create(struct replica_manager *m)
{
    struct scrubber *s = mem_alloc(sizeof *s);
    *s = (struct scrubber){.manager = m, .care.done = on_segment_scrubbed, .began_ms = env_wall_ms(m->env), .saved_us = env_now_us(m->env)};
    env_timer_init(&s->timer, on_scrub_timer);
    return s;
}

void scrubber_load(struct scrubber *s)
{
    const char *directory = scrub_notes_directory(s);
    if (directory && file_read_wait(s->manager->env, directory, SCRUB_NOTES_FILE, NOTES_BYTES_MAX, &s->notes)) s->notes = NULL;
}

void scrubber_start(struct scrubber *s)
{
    const struct replica_manager_options *options = &s->manager->options;
    struct slice text = s->notes ? buf_slice(s->notes) : SLICE_LITERAL(""), line;
    while (checkpoint_next_line(&text, &line)) take_scrub_note(s, line);
    buf_unref(s->notes);
    s->notes = NULL;
    if (options->scrub_bytes_per_second > 0) scrub_after(s, min_i64(options->scrub_interval_ms, SCRUB_DELAY_MS));
}

void scrubber_stop(struct scrubber *s)
{
    env_timer_clear(s->manager->env, &s->timer);
    plog_care_cancel(&s->care);
}

void scrubber_destroy(struct scrubber *s)
{
    buf_unref(s->notes);
    mem_free(s);
}

void scrubber_measure(const struct scrubber *s, struct metrics *metrics)
{
    repairs_measure(s->manager->repairs, &s->care, s->errors, metrics);
    metrics_put(metrics, METRIC_SCRUB_BYTES, (double)s->care.read_bytes);
    metrics_put(metrics, METRIC_SCRUB_PASSES, (double)s->passes);
}
