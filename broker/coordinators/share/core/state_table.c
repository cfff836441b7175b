/* See state_table.h. */
#include "broker/coordinators/share/core/state_table.h"

#include "broker/coordinators/share/core/share_window.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/limits.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "proto/codec.h"

#include <stdio.h>

enum { TYPE_SNAPSHOT, TYPE_UPDATE };
#define STORED_RANGES_MAX (SHARE_RANGES_MAX * 3 / 2) /* late writes of earlier leaders add to those of the window */

void state_key_write(const struct state_key *key, struct writer *w)
{
    enum err err = codec_encode(KMSG_SHARE_SNAPSHOT_KEY, 0, &(struct share_snapshot_key){key->group, key->topic_id, key->partition}, w);
    ASSERT(err == ERR_OK);
}

struct slice state_key_text(const struct state_key *key, struct arena *arena)
{
    char id[UUID_TEXT_SIZE];
    uuid_text(key->topic_id, id);
    /* arena_printf() measures first, which glibc does byte by byte, and a group's name may have 32 KB. */
    size_t room = key->group.n + sizeof id + sizeof "::-2147483648";
    char *text = arena_alloc(arena, room);
    (void)snprintf(text, room, "%.*s:%s:%d", (int)key->group.n, key->group.n ? (const char *)key->group.p : "", id, key->partition);
    return slice_str(text);
}

static bool parse_state_key(struct slice name, struct state_key *out)
{
    struct share_snapshot_key key;
    struct arena none;
    arena_init(&none, 0);
    if (codec_decode_exact(KMSG_SHARE_SNAPSHOT_KEY, 0, name, &none, &key) != ERR_OK) return false;
    *out = (struct state_key){key.group_id, key.topic_id, key.partition};
    return true;
}

static const struct share_state *find_share_state(const struct state_table *table, const struct state_key *key)
{
    LOCAL_WRITER(name, 128);
    state_key_write(key, &name);
    return map_get(&table->states, writer_slice(&name));
}

/* ---- records become state ---- */

static size_t share_state_bytes(const struct share_state *state)
{
    return sizeof *state + sizeof(struct map_entry) + state->name_size + state->progress.capacity * sizeof *state->progress.ranges;
}

static void drop_share_state(struct state_table *table, struct share_state *state)
{
    table->bytes -= share_state_bytes(state);
    if (table->pool) pool_release(table->pool, &state->memory);
    map_remove(&table->states, slice_make(state->name, state->name_size));
    list_remove(&state->by_snapshot);
    share_progress_deinit(&state->progress);
    mem_free(state);
}

static void merge_into_state(struct state_table *table, struct share_state *state, const struct share_progress *progress)
{
    table->bytes -= share_state_bytes(state);
    share_progress_merge(&state->progress, progress);
    table->bytes += share_state_bytes(state);
    if (!table->pool) return;
    pool_set(table->pool, &state->memory, share_state_bytes(state));
    if (!state->memory.user) pool_assign(table->pool, &state->memory, pool_user_of(state->key.group));
}

static bool apply_state_snapshot(struct state_table *table, struct slice name, const struct share_snapshot_value *value)
{
    struct share_progress progress = {.start = value->start_offset, .over_count = value->delivery_complete_count};
    SHARE_RANGES_FROM(&progress, value);
    bool is_sound = share_progress_is_sound(&progress);
    if (is_sound) {
        struct share_state *state = map_get(&table->states, name);
        if (state) drop_share_state(table, state);
        state = mem_alloc(sizeof *state + name.n);
        *state = (struct share_state){.snapshot_epoch = value->snapshot_epoch,
                                      .state_epoch = value->state_epoch,
                                      .leader_epoch = value->leader_epoch,
                                      .created_ms = value->create_timestamp,
                                      .progress.start = SHARE_UNKNOWN,
                                      .round = table->round,
                                      .name_size = name.n};
        name = slice_make(memcpy(state->name, name.p, name.n), name.n);
        (void)parse_state_key(name, &state->key);
        map_put(&table->states, name, state);
        list_push_back(&table->by_snapshot, &state->by_snapshot);
        table->bytes += share_state_bytes(state);
        table->newest_ms = max_i64(table->newest_ms, state->created_ms);
        merge_into_state(table, state, &progress);
    }
    share_progress_deinit(&progress);
    return is_sound;
}

/* Without a state the log begins behind its snapshot, and then a newer one follows. */
static bool apply_state_update(struct state_table *table, struct share_state *state, const struct share_update_value *value)
{
    struct share_progress progress = {.start = value->start_offset, .over_count = value->delivery_complete_count};
    SHARE_RANGES_FROM(&progress, value);
    bool is_sound = share_progress_is_sound(&progress);
    if (is_sound && state) {
        state->leader_epoch = max_i32(state->leader_epoch, value->leader_epoch);
        merge_into_state(table, state, &progress);
    }
    share_progress_deinit(&progress);
    return is_sound;
}

bool state_table_apply(struct state_table *table, struct slice key, struct slice value)
{
    struct reader key_reader = reader_make(key), r = reader_make(value);
    struct state_key parsed;
    int16_t type = reader_i16(&key_reader);
    if (!reader_ok(&key_reader) || (type != TYPE_SNAPSHOT && type != TYPE_UPDATE)) return false;
    struct slice name = slice_make(key.p + 2, key.n - 2);
    if (!parse_state_key(name, &parsed)) return false;
    struct share_state *state = map_get(&table->states, name);
    if (slice_is_null(value)) {
        if (state && type == TYPE_SNAPSHOT) drop_share_state(table, state);
        return true;
    }
    union {
        struct share_snapshot_value snapshot;
        struct share_update_value update;
    } message;
    LOCAL_ARENA(arena, codec_decode_budget(value.n));
    enum kmsg kmsg = type == TYPE_SNAPSHOT ? KMSG_SHARE_SNAPSHOT_VALUE : KMSG_SHARE_UPDATE_VALUE;
    bool is_sound = reader_i16(&r) == 0 && reader_ok(&r) && codec_decode(kmsg, 0, &r, &arena, &message) == ERR_OK && reader_done(&r);
    if (is_sound)
        is_sound = type == TYPE_SNAPSHOT ? apply_state_snapshot(table, name, &message.snapshot)
                                         : apply_state_update(table, state, &message.update);
    return is_sound;
}

/* ---- requests become records ---- */

static void write_state_value(enum kmsg kmsg, const void *message, struct writer *value)
{
    writer_i16(value, 0);
    enum err err = codec_encode(kmsg, 0, message, value);
    ASSERT(err == ERR_OK);
}

static void write_state_snapshot(const struct share_state *state, int32_t leader_epoch, int64_t wall_ms, struct arena *arena,
                                 struct writer *value)
{
    struct share_snapshot_value snapshot = {.snapshot_epoch = state->snapshot_epoch == INT32_MAX ? 0 : state->snapshot_epoch + 1,
                                            .state_epoch = state->state_epoch,
                                            .leader_epoch = max_i32(state->leader_epoch, leader_epoch),
                                            .start_offset = state->progress.start,
                                            .delivery_complete_count = state->progress.over_count,
                                            .create_timestamp = state->created_ms,
                                            .write_timestamp = wall_ms};
    SHARE_RANGES_TO(&snapshot, &state->progress, arena);
    write_state_value(KMSG_SHARE_SNAPSHOT_VALUE, &snapshot, value);
}

static void write_state_update(const struct share_state *state, const struct state_request *request, struct arena *arena,
                               struct writer *value)
{
    struct share_update_value update = {.snapshot_epoch = state->snapshot_epoch,
                                        .leader_epoch = max_i32(state->leader_epoch, request->leader_epoch),
                                        .start_offset = max_i64(state->progress.start, request->progress.start),
                                        .delivery_complete_count = request->progress.over_count};
    SHARE_RANGES_TO(&update, &request->progress, arena);
    write_state_value(KMSG_SHARE_UPDATE_VALUE, &update, value);
}

bool share_state_precedes_loss(const struct share_state *state, const struct log_losses *losses)
{
    return losses && state->leader_epoch < losses->items[losses->count - 1].leader_epoch && !MUTANT("share_ignores_loss");
}

static int32_t epoch_after_losses(int32_t leader_epoch, const struct log_losses *losses)
{
    return losses ? max_i32(leader_epoch, losses->items[losses->count - 1].leader_epoch) : leader_epoch;
}

/* The caller frees the result. */
static struct share_progress progress_after_losses(const struct share_state *state, const struct log_losses *losses)
{
    struct share_progress progress = share_progress_copy(&state->progress);
    for (uint32_t i = 0; share_state_precedes_loss(state, losses) && i < losses->count; i++)
        if (losses->items[i].leader_epoch > state->leader_epoch) share_progress_cut(&progress, losses->items[i].end_offset);
    return progress;
}

static void write_state_again(const struct share_state *state, int32_t leader_epoch, const struct log_losses *losses, int64_t wall_ms,
                              struct arena *arena, struct writer *value)
{
    struct share_state now = *state;
    now.progress = progress_after_losses(state, losses);
    write_state_snapshot(&now, epoch_after_losses(leader_epoch, losses), wall_ms, arena, value);
    share_progress_deinit(&now.progress);
}

static bool has_room_for_write(const struct share_state *state, const struct share_progress *write)
{
    if (state->progress.count + 2 * (size_t)write->count <= STORED_RANGES_MAX) return true;
    struct share_progress merged = share_progress_copy(&state->progress);
    share_progress_merge(&merged, write);
    bool has_room = merged.count <= STORED_RANGES_MAX;
    share_progress_deinit(&merged);
    return has_room;
}

static enum kafka_error check_state_request(const struct state_table *table, const struct share_state *state,
                                            const struct state_request *request)
{
    enum state_op op = request->op;
    if (op == STATE_DELETE) return KAFKA_NONE;
    if (op != STATE_READ && !share_progress_is_sound(&request->progress)) return KAFKA_INVALID_REQUEST;
    if (op == STATE_INITIALIZE && !state)
        return !table->pool || pool_percent_used(table->pool, NULL, pool_user_of(request->key.group), 0) < 100
                   ? KAFKA_NONE
                   : KAFKA_COORDINATOR_NOT_AVAILABLE;
    if (!state) return KAFKA_INVALID_REQUEST;
    if (op == STATE_INITIALIZE) return request->state_epoch < state->state_epoch ? KAFKA_FENCED_STATE_EPOCH : KAFKA_NONE;
    if (op == STATE_REWRITE) return KAFKA_NONE;
    if (request->leader_epoch != -1 && request->leader_epoch < state->leader_epoch && !MUTANT("share_old_leader_writes"))
        return KAFKA_FENCED_LEADER_EPOCH;
    if (op == STATE_READ) return KAFKA_NONE;
    /* A higher epoch is one of a group that had this name before. */
    if (request->state_epoch != -1 && request->state_epoch != state->state_epoch && !MUTANT("share_old_state_writes"))
        return KAFKA_FENCED_STATE_EPOCH;
    /* The epochs of such a group began at the same number, so they can be equal, too. */
    if (request->created_ms != 0 && request->created_ms != state->created_ms && !MUTANT("share_deleted_state_writes"))
        return KAFKA_FENCED_STATE_EPOCH;
    return has_room_for_write(state, &request->progress) ? KAFKA_NONE : KAFKA_INVALID_REQUEST;
}

/* An INITIALIZE of the state's own epoch is a repeat, and must not undo what the group has done since. */
enum kafka_error state_table_decide(const struct state_table *table, const struct state_request *request, const struct log_losses *losses,
                                    int64_t wall_ms, struct writer *key, struct writer *value)
{
    const struct share_state *state = find_share_state(table, &request->key);
    enum kafka_error error = check_state_request(table, state, request);
    if (error) return error;
    if (request->op == STATE_WRITE && share_state_precedes_loss(state, losses)) return KAFKA_FENCED_LEADER_EPOCH;
    LOCAL_ARENA(arena, SIZE_MAX);
    writer_i16(key, request->op == STATE_WRITE ? TYPE_UPDATE : TYPE_SNAPSHOT);
    state_key_write(&request->key, key);
    if (request->op == STATE_INITIALIZE && (!state || state->state_epoch != request->state_epoch || MUTANT("share_repeat_resets"))) {
        int64_t start = request->progress.start;
        const struct share_state fresh = {.snapshot_epoch = state ? state->snapshot_epoch : -1,
                                          .state_epoch = request->state_epoch,
                                          .created_ms = max_i64(wall_ms, saturating_add_i64(table->newest_ms, 1)),
                                          .progress = {.start = start, .over_count = start == SHARE_UNKNOWN ? SHARE_UNKNOWN : 0}};
        write_state_snapshot(&fresh, epoch_after_losses(state ? state->leader_epoch : 0, losses), wall_ms, &arena, value);
    } else if (request->op != STATE_DELETE) {
        ASSERT(state != NULL);
        if (request->op == STATE_WRITE)
            write_state_update(state, request, &arena, value);
        else
            write_state_again(state, request->op == STATE_READ ? request->leader_epoch : -1, losses, wall_ms, &arena, value);
    }
    return KAFKA_NONE;
}

void state_table_answer(const struct state_table *table, struct state_request *request, const struct log_losses *losses)
{
    static const struct share_state none = {.progress = {.start = SHARE_UNKNOWN, .over_count = SHARE_UNKNOWN}};
    const struct share_state *state = find_share_state(table, &request->key);
    if (!state) state = &none;
    request->state_epoch = state->state_epoch;
    request->created_ms = state->created_ms;
    share_progress_deinit(&request->progress);
    struct share_progress progress = progress_after_losses(state, losses);
    if (request->op == STATE_READ) {
        request->progress = progress;
        return;
    }
    request->leader_epoch = state->leader_epoch;
    request->progress = (struct share_progress){.start = progress.start, .over_count = progress.over_count};
    share_progress_deinit(&progress);
}

/* ---- life ---- */

void state_table_init(struct state_table *table, uint64_t seed)
{
    *table = (struct state_table){0};
    map_init(&table->states, seed);
    list_init(&table->by_snapshot);
}

void state_table_deinit(struct state_table *table)
{
    MAP_FOR_EACH (&table->states, struct share_state, state) drop_share_state(table, state);
    map_deinit(&table->states);
}
