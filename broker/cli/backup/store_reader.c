/* See store_reader.h. The store works on threads of its own, so its loop only runs while the command waits for an answer. */
#include "broker/cli/backup/store_reader.h"

#include "common/backoff.h"
#include "common/checked.h"
#include "common/crc32c.h"
#include "common/io/io.h"
#include "common/mem.h"
#include "common/reader.h"
#include "common/str.h"

#include <stdio.h>

#define PAUSE_US       ((struct backoff){50000, 2000000})
#define PAUSE_US_NOTED (INT64_C(16) * PAUSE_US.first) /* before this pause the user hears why nothing happens */
/* Bytes can be damaged on their way. If that happens again and again, the object is. */
#define DAMAGED_READS_MAX 5

struct store_reader {
    struct job *job;
    struct logger logger;
    struct io *io;
    struct store *store;
    struct env_timer alarm;
    bool has_worked; /* a call has succeeded */
};

static void on_reader_alarm(struct env_timer *timer, int64_t) { io_stop(CONTAINER_OF(timer, struct store_reader, alarm)->io); }

struct store_reader *store_reader_open(struct job *job)
{
    const struct backup_options *options = job->options;
    struct store_options place = {
        .url = options->store_url, .endpoint = options->s3_endpoint, .region = options->s3_region, .awaited_max = STORE_READS_MAX};
    char reason[STORE_REASON_MAX];
    struct store_reader *reader = mem_alloc(sizeof *reader);
    reader->job = job;
    reader->logger = io_stderr_logger(LOG_ERROR);
    reader->io = io_create(&reader->logger);
    env_timer_init(&reader->alarm, on_reader_alarm);
    reader->store = store_open(io_env(reader->io), &place, reason);
    if (reader->store) return reader;
    job_fail(job, "%s", reason);
    store_reader_close(reader);
    return NULL;
}

void store_reader_close(struct store_reader *reader)
{
    if (!reader) return;
    store_close(reader->store);
    io_destroy(reader->io);
    mem_free(reader);
}

/* ---- one call ------------------------------------------------------------------------------------------------------ */

/* env_now_us() stands still while the loop does. */
static int64_t reader_now_us(struct store_reader *reader) { return env_clock_ns(io_env(reader->io)) / 1000; }

/* Until `until_us`, or until the read is done. It may be NULL. */
static void run_reader_loop(struct store_reader *reader, const struct store_read *read, int64_t until_us)
{
    while ((!read || read->call.internal) && reader_now_us(reader) < until_us) {
        env_timer_set(io_env(reader->io), &reader->alarm, until_us);
        io_run(reader->io);
    }
    env_timer_clear(io_env(reader->io), &reader->alarm);
}

static bool are_read_bytes_intact(const struct store_read *read)
{
    struct slice bytes = buf_slice(read->call.bytes);
    if (!read->call.is_whole) return read->call.crc == read->crc;
    struct reader r = reader_make(bytes);
    struct slice sealed = reader_bytes(&r, bytes.n - min_size(bytes.n, sizeof(uint32_t)));
    return reader_u32(&r) == crc32c(sealed) && reader_done(&r);
}

static void on_store_read_done(struct store_call *call, enum err err, int64_t)
{
    struct store_read *read = CONTAINER_OF(call, struct store_read, call);
    read->err = err;
    read->reader->has_worked |= !err;
    if (!err && call->verb == STORE_GET && !are_read_bytes_intact(read)) {
        read->err = ERR_CORRUPT;
        (void)snprintf(call->reason, sizeof call->reason, "the checksum of the %zu bytes from byte %lld on does not match",
                       call->bytes->size, (long long)call->position);
    }
    io_stop(read->reader->io);
}

static void send_store_read(struct store_read *read)
{
    buf_unref(read->call.bytes);
    read->call.bytes = NULL;
    store_begin(read->reader->store, &read->call);
}

static void begin_store_read(struct store_reader *reader, struct store_read *read, const char *key)
{
    (void)snprintf(read->call.key, sizeof read->call.key, "%s", key);
    read->call.is_awaited = true;
    read->call.done = on_store_read_done;
    read->reader = reader;
    send_store_read(read);
}

void store_read_sealed(struct store_reader *reader, struct store_read *read, const char *key, int64_t bytes_max)
{
    *read = (struct store_read){.call = {.verb = STORE_GET, .is_whole = true, .size = bytes_max}};
    begin_store_read(reader, read, key);
}

void store_read_range(struct store_reader *reader, struct store_read *read, const char *key, int64_t position, int64_t size, uint32_t crc)
{
    *read = (struct store_read){.call = {.verb = STORE_GET, .position = position, .size = size}, .crc = crc};
    begin_store_read(reader, read, key);
}

/* Sets the job's reason. Returns whether another try may succeed. */
static bool judge_store_read(const struct store_read *read, int *damaged_count)
{
    struct job *job = read->reader->job;
    const struct store_call *call = &read->call;
    if (call->verb == STORE_GET && read->err == ERR_NOT_FOUND)
        return job_fail(job, "%s was deleted meanwhile. " STORE_IS_CHANGING, call->key);
    if (call->verb == STORE_GET && (read->err == ERR_CORRUPT || read->err == ERR_LIMIT)) {
        job_fail(job, "%s is damaged: %s", call->key, call->reason);
        return ++*damaged_count < DAMAGED_READS_MAX;
    }
    job_fail(job, "cannot read %s: %s", job->options->store_url, call->reason);
    /* At first these mean wrong options. Hours later they may be credentials that are being renewed. */
    bool is_refused = read->err == ERR_DENIED || read->err == ERR_LOGIN || read->err == ERR_TLS || read->err == ERR_INVALID;
    return read->reader->has_worked || !is_refused;
}

struct slice store_read_await(struct store_read *read)
{
    struct store_reader *reader = read->reader;
    struct job *job = reader->job;
    int64_t deadline_us = reader_now_us(reader) + job->options->timeout_ms * 1000;
    int damaged_count = 0;
    job_fail(job, "%s does not answer", job->options->store_url);
    for (int64_t pause_us = PAUSE_US.first;; pause_us = backoff_next(PAUSE_US, pause_us)) {
        run_reader_loop(reader, read, deadline_us);
        if (read->call.internal) break;
        if (!read->err) return buf_slice(read->call.bytes);
        if (!judge_store_read(read, &damaged_count)) return SLICE_NULL;
        if (pause_us == PAUSE_US_NOTED) (void)fprintf(stderr, "note: %s (trying again)\n", job->reason);
        run_reader_loop(reader, NULL, min_i64(reader_now_us(reader) + pause_us, deadline_us));
        send_store_read(read);
    }
    read->err = ERR_TIMEOUT;
    job_fail(job, "%s (tried for %lld s: --timeout)", job->reason, (long long)job->options->timeout_ms / 1000);
    return SLICE_NULL;
}

void store_read_end(struct store_read *read)
{
    if (read->reader) store_cancel(read->reader->store, &read->call);
    buf_unref(read->call.bytes);
    *read = (struct store_read){0};
}

/* ---- lists --------------------------------------------------------------------------------------------------------- */

struct store_listing {
    const char *prefix;
    bool is_of_folders;
    store_key_fn *each;
    void *context;
    char after[STORE_KEY_MAX]; /* the keys up to this one are done */
};

static bool take_listed_key(struct store_listing *listing, struct slice key)
{
    size_t depth = strlen(listing->prefix);
    if (key.n <= depth || key.n >= STORE_KEY_MAX || slice_compare(key, slice_str(listing->after)) <= 0) return true;
    struct slice rest = slice_make(key.p + depth, key.n - depth), folder;
    (void)snprintf(listing->after, sizeof listing->after, "%.*s", SLICE_ARG(key));
    if (!listing->is_of_folders) return listing->each(listing->context, rest);
    if (!str_split(&rest, '/', &folder) || slice_is_null(rest)) return true;
    /* '0' follows '/', so this is above all keys in the folder, and below those of the next one. */
    memcpy(listing->after + depth + folder.n, "0", 2);
    return listing->each(listing->context, folder);
}

static bool list_store_page(struct store_reader *reader, struct store_listing *listing, bool *has_more)
{
    struct store_read read = {.call.verb = STORE_LIST};
    memcpy(read.call.after, listing->after, sizeof read.call.after);
    begin_store_read(reader, &read, listing->prefix);
    struct slice keys = store_read_await(&read), key;
    bool ok = !slice_is_null(keys);
    while (ok && str_split(&keys, '\n', &key)) ok = take_listed_key(listing, key);
    *has_more = read.call.has_more;
    if (ok && *has_more && strcmp(listing->after, read.call.after) == 0)
        ok = job_fail(reader->job, "the store's list of %s does not advance", listing->prefix);
    store_read_end(&read);
    return ok;
}

static bool list_store(struct store_reader *reader, struct store_listing listing)
{
    for (bool has_more = true; has_more;)
        if (!list_store_page(reader, &listing, &has_more)) return false;
    return true;
}

bool store_each_key(struct store_reader *reader, const char *prefix, store_key_fn *each, void *context)
{
    return list_store(reader, (struct store_listing){.prefix = prefix, .each = each, .context = context});
}

bool store_each_folder(struct store_reader *reader, const char *prefix, store_key_fn *each, void *context)
{
    return list_store(reader, (struct store_listing){.prefix = prefix, .is_of_folders = true, .each = each, .context = context});
}

static bool note_any_key(void *has_keys, struct slice) { return *(bool *)has_keys = true; }

bool store_has_folder(struct store_reader *reader, const char *prefix, bool *has_keys)
{
    bool has_more = false;
    *has_keys = false;
    return list_store_page(reader, &(struct store_listing){.prefix = prefix, .each = note_any_key, .context = has_keys}, &has_more);
}
