/* See sim_store.h. A call has two moments: the store acts, and some time later the caller is told. */
#include "tests/sim/kernel/sim_store.h"

#include "common/checked.h"
#include "common/crc32c.h"
#include "common/map.h"
#include "common/mem.h"
#include "tests/sim/kernel/sim_internal.h"

#include <stdio.h>

#define PAGE_KEYS_MAX 40

struct sim_store {
    struct prng prng;
    struct sim_store_faults faults;
    struct sim_object *objects; /* by key */
    size_t count;
    struct list changes; /* that have not taken effect yet */
    uint64_t call_counts[STORE_LIST + 1];
    uint64_t change_counts[SIM_NODES_MAX];
    void (*on_change)(void *context, const char *key, const struct sim_object *object);
    void *context;
};

static struct sim_store *store_of_sim(struct sim *sim)
{
    if (sim->store) return sim->store;
    struct sim_store *store = sim->store = sim_alloc(sizeof *store);
    store->prng = sim_prng(sim, "object store");
    store->faults = (struct sim_store_faults){.least_us = 500, .mean_us = SIM_MS, .timeout_us = 3 * SIM_SECOND};
    list_init(&store->changes);
    return store;
}

struct sim_store_faults *sim_store_faults(struct sim *sim) { return &store_of_sim(sim)->faults; }
uint64_t sim_store_call_count(struct sim *sim, enum store_verb verb) { return store_of_sim(sim)->call_counts[verb]; }
uint64_t sim_store_change_count(struct sim *sim, const struct sim_node *node) { return store_of_sim(sim)->change_counts[node->index]; }
bool sim_store_is_changing(struct sim *sim) { return !list_is_empty(&store_of_sim(sim)->changes); }

void sim_store_watch(struct sim *sim, void (*on_change)(void *context, const char *key, const struct sim_object *object), void *context)
{
    store_of_sim(sim)->on_change = on_change;
    store_of_sim(sim)->context = context;
}

/* ---- objects ---- */

/* The place of the first key that is not below `key`. */
static size_t place_of_key(const struct sim_store *store, const char *key)
{
    size_t low = 0, high = store->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (strcmp(store->objects[middle].key, key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct sim_object *sim_store_find(struct sim *sim, const char *key)
{
    struct sim_store *store = store_of_sim(sim);
    size_t at = place_of_key(store, key);
    return at < store->count && strcmp(store->objects[at].key, key) == 0 ? &store->objects[at] : NULL;
}

struct sim_object *sim_store_list(struct sim *sim, const char *prefix, size_t *count)
{
    struct sim_store *store = store_of_sim(sim);
    size_t first = place_of_key(store, prefix), end = first;
    while (end < store->count && strncmp(store->objects[end].key, prefix, strlen(prefix)) == 0) end++;
    *count = end - first;
    return *count > 0 ? &store->objects[first] : NULL;
}

void sim_store_put(struct sim *sim, const char *key, struct slice bytes)
{
    struct sim_store *store = store_of_sim(sim);
    struct sim_object *object = sim_store_find(sim, key), added = {.bytes = sim_alloc(bytes.n + 1), .size = bytes.n};
    (void)snprintf(added.key, sizeof added.key, "%s", key);
    if (bytes.n > 0) memcpy(added.bytes, bytes.p, bytes.n);
    if (object) {
        sim_free(object->bytes);
    } else {
        size_t at = place_of_key(store, key);
        store->objects = sim_realloc(store->objects, (store->count + 1) * sizeof *store->objects);
        object = &store->objects[at];
        memmove(object + 1, object, (store->count++ - at) * sizeof *object);
    }
    *object = added;
    sim_hash_add(sim, crc32c(sim_object_bytes(object)));
    if (store->on_change) store->on_change(store->context, added.key, object);
}

void sim_store_delete(struct sim *sim, const char *key)
{
    struct sim_store *store = store_of_sim(sim);
    struct sim_object *object = sim_store_find(sim, key);
    if (!object) return;
    const struct sim_object gone = *object;
    memmove(object, object + 1, (size_t)(store->objects + --store->count - object) * sizeof *object);
    sim_free(gone.bytes);
    sim_hash_add(sim, crc32c(slice_str(gone.key)));
    if (store->on_change) store->on_change(store->context, gone.key, NULL);
}

/* ---- writes and deletions on their way. They need no process ---- */

struct store_change {
    struct sim_event event;
    struct list_node node;
    char key[STORE_KEY_MAX];
    bool is_deletion;
    uint32_t node_index;
    enum store_condition condition;
    enum sim_checksums checksums;
    uint32_t told_checksum;
    char version[STORE_VERSION_MAX];
    enum err *outcome; /* the call's; valid while known_at is set */
    struct bytes body;
    struct store_change **known_at; /* the call's pointer to it; NULL: the call has ended */
};

static void free_store_change(struct sim *sim, struct store_change *change)
{
    if (change->known_at) *change->known_at = NULL;
    sim_event_cancel(sim, &change->event);
    list_remove(&change->node);
    bytes_free(&change->body);
    sim_free(change);
}

static void write_sim_version(struct slice bytes, char version[static STORE_VERSION_MAX])
{
    (void)snprintf(version, STORE_VERSION_MAX, "%016llx", (unsigned long long)map_hash(0, bytes));
}

static bool is_change_allowed(struct sim *sim, const struct store_change *change)
{
    const struct sim_object *object = sim_store_find(sim, change->key);
    char version[STORE_VERSION_MAX] = "";
    if (change->condition == STORE_ALWAYS || sim->store->faults.ignores_conditions) return true;
    if (change->condition == STORE_IF_ABSENT) return !object;
    if (object) write_sim_version(sim_object_bytes(object), version);
    return !change->version[0] || strcmp(version, change->version) == 0;
}

static void apply_store_change(struct sim *sim, struct sim_event *event)
{
    struct store_change *change = CONTAINER_OF(event, struct store_change, event);
    if (!is_change_allowed(sim, change)) {
        if (change->known_at && !*change->outcome) *change->outcome = ERR_STALE;
        free_store_change(sim, change);
        return;
    }
    sim->store->change_counts[change->node_index]++;
    if (!change->known_at) sim_mark_add(sim, "store: a call took effect after its end");
    if (change->is_deletion) {
        sim_store_delete(sim, change->key);
    } else {
        sim_store_put(sim, change->key, slice_make(change->body.p, change->body.size));
        struct sim_object *object = sim_store_find(sim, change->key);
        object->checksums = change->checksums;
        object->told_checksum = change->told_checksum;
    }
    free_store_change(sim, change);
}

/* False: the body is not what the caller has checked. */
static bool copy_store_body(const struct store_call *call, struct bytes *body)
{
    const struct env_piece *piece = &call->body;
    if (piece->buf) {
        bytes_write(body, piece->buf->data + piece->position, (size_t)piece->length, 0);
    } else {
        bytes_resize(body, (size_t)piece->length);
        if (sim_file_read_live(piece->file, body->p, body->size, piece->position) < body->size) return false;
    }
    return crc32c(slice_make(body->p, body->size)) == call->crc;
}

/* The change happens at some time up to `within_us` from now, or never. */
static void leave_change_to_chance(struct sim *sim, struct store_change *change, int64_t within_us)
{
    if (prng_chance(&sim->store->prng, 1, 2))
        free_store_change(sim, change);
    else
        sim_event_schedule(sim, &change->event, sim->now_us + prng_range(&sim->store->prng, 0, within_us));
}

/* ---- calls ---- */

struct store_handle {
    struct store store;
    struct sim_env *env;
    uint32_t under_way;
    char prefix[16];
};

struct store_transfer {
    struct sim_operation operation;
    struct env_op op;
    struct sim *sim;
    struct store_handle *handle;
    struct store_call *call; /* NULL: cancelled */
    char key[STORE_KEY_MAX]; /* with the handle's prefix */
    struct store_change *change;
    struct buf *bytes;
    const char *reason;
    bool is_wrong, has_more;
};

static enum err get_sim_object(struct store_transfer *transfer)
{
    struct store_call *call = transfer->call;
    struct sim_object *object = sim_store_find(transfer->sim, transfer->key);
    if (!object) return ERR_NOT_FOUND;
    if (call->is_whole && (int64_t)object->size > call->size) return ERR_LIMIT;
    if (!call->is_whole && call->position + call->size > (int64_t)object->size) return ERR_CORRUPT;
    struct slice bytes = call->is_whole ? sim_object_bytes(object) : slice_make(object->bytes + call->position, (size_t)call->size);
    if (!transfer->bytes || transfer->bytes->capacity < bytes.n) {
        buf_unref(transfer->bytes);
        transfer->bytes = buf_create(bytes.n);
    }
    memcpy(transfer->bytes->data, bytes.p, bytes.n);
    transfer->bytes->size = bytes.n;
    object->sent_bytes += bytes.n;
    call->facts.has_checksum = call->wants_checksum && object->checksums != SIM_CHECKSUMS_IGNORED;
    if (call->facts.has_checksum)
        call->facts.checksum = object->checksums == SIM_CHECKSUMS_VERIFIED ? crc32c(sim_object_bytes(object)) : object->told_checksum;
    if (call->is_whole && bytes.n <= STORE_VERSIONED_BYTES_MAX) write_sim_version(bytes, call->version);
    if (transfer->is_wrong && bytes.n > 0) transfer->bytes->data[prng_below(&transfer->sim->store->prng, bytes.n)] ^= 0x10;
    return ERR_OK;
}

static void list_sim_objects(struct store_transfer *transfer)
{
    size_t count = 0, at = 0, skip = strlen(transfer->handle->prefix);
    const struct sim_object *objects = sim_store_list(transfer->sim, transfer->key, &count);
    while (at < count && strcmp(objects[at].key + skip, transfer->call->after) <= 0) at++;
    size_t end = min_size(count, at + (size_t)prng_range(&transfer->sim->store->prng, 1, PAGE_KEYS_MAX));
    struct buf *page = transfer->bytes = buf_create((end - at) * STORE_KEY_MAX + 1);
    for (; at < end; at++) page->size += (size_t)sprintf((char *)page->data + page->size, "%s\n", objects[at].key + skip);
    transfer->has_more = end < count;
}

static void perform_store_read(struct sim_operation *operation)
{
    struct store_transfer *transfer = CONTAINER_OF(operation, struct store_transfer, operation);
    if (!transfer->call || operation->err) return;
    if (transfer->call->verb == STORE_GET) operation->err = get_sim_object(transfer);
    if (transfer->call->verb == STORE_LIST) list_sim_objects(transfer);
}

static void detach_store_call(struct store_transfer *transfer)
{
    if (!transfer->call) return;
    transfer->call->internal = NULL;
    transfer->call = NULL;
    transfer->handle->under_way--;
}

static void free_store_transfer(struct store_transfer *transfer)
{
    detach_store_call(transfer);
    if (transfer->change) transfer->change->known_at = NULL;
    buf_unref(transfer->bytes);
    sim_free(transfer);
}

static void on_store_transfer_end(struct env_op *op, enum err err, int64_t now_us)
{
    struct store_transfer *transfer = CONTAINER_OF(op, struct store_transfer, op);
    struct store_call *call = transfer->call;
    if (call && err) (void)snprintf(call->reason, sizeof call->reason, "%s", transfer->reason ? transfer->reason : err_text(err));
    if (call && !err && transfer->bytes) {
        call->bytes = buf_ref(transfer->bytes);
        call->crc = crc32c(buf_slice(call->bytes));
        call->has_more = transfer->has_more;
    }
    free_store_transfer(transfer);
    if (call) call->done(call, err, now_us);
}

static void on_store_transfer_dropped(struct env_op *op)
{
    struct store_transfer *transfer = CONTAINER_OF(op, struct store_transfer, op);
    if (transfer->change) leave_change_to_chance(transfer->sim, transfer->change, transfer->sim->store->faults.late_us);
    free_store_transfer(transfer);
}

/* `op` still needs the transfer. */
static void keep_store_transfer(struct sim_operation *) {}

static void begin_store_change(struct store_transfer *transfer, int64_t duration_us)
{
    struct sim *sim = transfer->sim;
    struct store_change *change = transfer->change = sim_alloc(sizeof *change);
    *change = (struct store_change){
        .event.run = apply_store_change, .is_deletion = transfer->call->verb == STORE_DELETE, .known_at = &transfer->change};
    change->node_index = transfer->handle->env->node->index;
    change->condition = transfer->call->condition;
    change->checksums = sim->store->faults.checksums;
    change->told_checksum = transfer->call->crc;
    change->outcome = &transfer->operation.err;
    memcpy(change->version, transfer->call->version, sizeof change->version);
    memcpy(change->key, transfer->key, sizeof change->key);
    list_push_back(&sim->store->changes, &change->node);
    if (!change->is_deletion && !copy_store_body(transfer->call, &change->body)) {
        transfer->reason = "the body has a wrong checksum";
        free_store_change(sim, change);
    } else if (transfer->reason) {
        leave_change_to_chance(sim, change, min_i64(duration_us, SIM_SECOND / 10) + sim->store->faults.late_us);
    } else {
        sim_event_schedule(sim, &change->event, sim->now_us + prng_range(&sim->store->prng, 0, duration_us - 1));
    }
}

static void begin_sim_call(struct store *base, struct store_call *call)
{
    struct store_handle *handle = CONTAINER_OF(base, struct store_handle, store);
    struct sim_node *node = handle->env->node;
    struct sim_store *store = store_of_sim(node->sim);
    struct sim_store_faults *faults = &store->faults;
    ASSERT(!call->internal && call->done && (!call->bytes || call->verb == STORE_GET));
    if (sim_node_is_dead(node)) return;
    struct store_transfer *transfer = call->internal = sim_alloc(sizeof *transfer);
    *transfer = (struct store_transfer){.operation = {.perform = perform_store_read, .release = keep_store_transfer},
                                        .op = {.done = on_store_transfer_end, .dropped = on_store_transfer_dropped},
                                        .sim = node->sim,
                                        .handle = handle,
                                        .call = call,
                                        .bytes = call->bytes,
                                        .is_wrong = prng_chance(&store->prng, faults->wrong_percent, 100)};
    (void)snprintf(transfer->key, sizeof transfer->key, "%s%.140s", handle->prefix, call->key);
    call->bytes = NULL;
    handle->under_way++;
    store->call_counts[call->verb]++;
    bool is_forbidden = faults->forbidden >> call->verb & 1, is_refused = is_forbidden || (faults->refused >> node->index & 1);
    bool is_unanswered = !is_refused && (faults->unanswered >> node->index & 1);
    if (is_refused || is_unanswered || prng_chance(&store->prng, faults->failing_percent, 100))
        transfer->reason = is_refused ? "the connection was refused" : is_unanswered ? "no answer came in time" : "an internal error";
    int64_t duration_us = is_unanswered ? faults->timeout_us : 1 + sim_delay(&store->prng, faults->least_us, faults->mean_us);
    bool is_change = call->is_probe ? faults->checksums == SIM_CHECKSUMS_REPEATED : call->verb == STORE_PUT || call->verb == STORE_DELETE;
    if (!is_refused && is_change) begin_store_change(transfer, duration_us);
    transfer->operation.err = is_forbidden ? ERR_DENIED : transfer->reason ? ERR_IO : ERR_OK;
    if (!transfer->operation.err && call->is_probe && faults->checksums == SIM_CHECKSUMS_VERIFIED) transfer->operation.err = ERR_CORRUPT;
    if ((call->is_probe || call->body.file) && faults->uploads_until_next > 0 && --faults->uploads_until_next == 0)
        faults->checksums = faults->next_checksums;
    sim_operation_begin(handle->env, &transfer->operation, &transfer->op, duration_us);
}

static void cancel_sim_call(struct store *, struct store_call *call)
{
    struct store_transfer *transfer = call->internal;
    if (transfer->change) leave_change_to_chance(transfer->sim, transfer->change, transfer->sim->store->faults.late_us);
    detach_store_call(transfer);
}

static void close_sim_store(struct store *base)
{
    struct store_handle *handle = CONTAINER_OF(base, struct store_handle, store);
    ASSERT(handle->under_way == 0);
    mem_free(handle);
}

struct store *sim_store_open(struct env *env, const struct store_options *options, char *reason)
{
    static const struct store_ops store_ops = {begin_sim_call, cancel_sim_call, close_sim_store};
    if (!strstr(options->url, "://")) {
        (void)snprintf(reason, STORE_REASON_MAX, "%s is no URL", options->url);
        return NULL;
    }
    struct store_handle *handle = mem_alloc(sizeof *handle);
    *handle = (struct store_handle){.store.ops = &store_ops, .env = sim_env_of(env)};
    const char *slash = strchr(strstr(options->url, "://") + strlen("://"), '/');
    (void)snprintf(handle->prefix, sizeof handle->prefix, "%s", slash ? slash + 1 : "");
    return &handle->store;
}

void sim_store_free(struct sim *sim)
{
    struct sim_store *store = sim->store;
    if (!store) return;
    LIST_FOR_EACH (&store->changes, node) free_store_change(sim, CONTAINER_OF(node, struct store_change, node));
    for (size_t i = 0; i < store->count; i++) sim_free(store->objects[i].bytes);
    sim_free(store->objects);
    sim_free(store);
}
