/* Moves a log from one log directory, the source, to another, the target. Each target takes one log at a time. See disks.h.
 *
 *   COPY      Passes (log_mirror.h) fill TOPIC-PARTITION.UNIQUE-future in the target, until little is left.
 *
 *   REST      The log is frozen, and flushed in the source. That also shows that the copied bytes were not lost from the page cache.
 *
 *   FINISH    The last pass.
 *
 *   LIST      The target's checkpoints get the log's offsets.
 *
 *   ARRIVE    The copy is renamed to TOPIC-PARTITION, and that is committed.
 *
 *   LEAVE     The original is renamed to -delete, and that is committed. Then the log thaws.
 *
 * Why a crash loses nothing (D-MOVE):
 *
 *   1. Before ARRIVE only the original has the log's name, and after LEAVE only the copy.
 *
 *   2. In between both may have it. They are then equal, because the log is frozen. disk_place.c keeps one at the next start.
 *
 *   3. If either directory fails in between, the move is STUCK: the log stays frozen, and its replica goes offline. Otherwise the failed
 *      directory could come back with an outdated log that nothing tells from the right one. */
#include "broker/storage/disks/disks_internal.h"
#include "broker/storage/log/log_clean.h"
#include "broker/storage/log/log_mirror.h"
#include "broker/storage/log/relink.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/metrics.h"

#include <stdio.h>

#define MOVE_PIECE_BYTES ((int64_t)1 << 20)
#define FROZEN_BYTES_MAX ((int64_t)16 << 20) /* what may be left for the last pass */
#define CHECKPOINT_ROOM  ((int64_t)1 << 20)
#define LOOK_AGAIN_US    500 /* the first pause of a move that waits; each further one is a quarter longer */
#define LOOK_LATEST_US   1000000

enum move_step { MOVE_QUEUED, MOVE_COPY, MOVE_REST, MOVE_FINISH, MOVE_LIST, MOVE_ARRIVE, MOVE_LEAVE, MOVE_STUCK, MOVE_OVER };

struct disk_move {
    struct list_node node; /* in target->moves; from MOVE_STUCK on in disks->ended_moves */
    enum move_step step;
    struct disk_log *log; /* NULL when it is over */
    struct log_dir *source, *target;
    char *spare; /* the name of the copy; from LEAVE on that of the original */
    struct plog_mirror *mirror;
    uint64_t ticket;  /* for the source's inventory, which must no longer call the log unused (D-HOME) */
    uint64_t listing; /* the value of log_dir.dropped that the awaited checkpoints must cover */
    uint64_t repairs; /* of the source's journal, when the copy was begun */
    struct env_op op;
    bool is_op_under_way;
    struct env_timer timer;
    int64_t pause_us;
    struct patience stall;    /* from the freeze to the switch */
    struct flush_watch watch; /* of the switch, which cannot be given up */
};

static struct disk_move *move_in_list(struct list_node *node) { return CONTAINER_OF(node, struct disk_move, node); }
static bool is_move_switching(const struct disk_move *move) { return move->step == MOVE_ARRIVE || move->step == MOVE_LEAVE; }
static struct log_dir *dir_of_spare(const struct disk_move *move) { return move->log->dir == move->source ? move->target : move->source; }

static void wake_move(struct disk_move *move, int64_t after_us)
{
    env_timer_set(move->target->env, &move->timer, env_now_us(move->target->env) + after_us);
}

static void pause_move(struct disk_move *move)
{
    move->pause_us = min_i64(max_i64(move->pause_us + move->pause_us / 4, LOOK_AGAIN_US), LOOK_LATEST_US);
    wake_move(move, move->pause_us);
}

static void enter_move_step(struct disk_move *move, enum move_step step)
{
    move->step = step;
    move->pause_us = 0;
    wake_move(move, 0);
}

/* ---- the end ---- */

static void free_move(struct disk_move *move)
{
    env_timer_clear(move->target->env, &move->timer);
    patience_end(&move->stall);
    flush_watch_end(&move->watch, false);
    list_remove(&move->node);
    plog_mirror_destroy(move->mirror);
    mem_free(move->spare);
    mem_free(move);
}

static void leave_move_queue(struct disk_move *move, enum move_step step)
{
    struct log_dir *target = move->target;
    patience_end(&move->stall);
    list_remove(&move->node);
    list_push_back(&target->disks->ended_moves, &move->node);
    enter_move_step(move, step);
    if (!list_is_empty(&target->moves)) wake_move(move_in_list(list_first(&target->moves)), 0);
}

static void thaw_moved_log(struct disk_log *log)
{
    plog_freeze(log->log, false);
    disk_log_confirm_start(log);
    if (log->owner) log->dir->disks->options.events->on_moved(log->owner);
}

/* Leaves the spare directory as it is. */
static void part_from_log(struct disk_move *move)
{
    struct disk_log *log = move->log;
    if (list_is_linked(&log->in_target)) {
        list_remove(&log->in_target);
        log_dir_note_departure(move->target, log);
    }
    if (move->step > MOVE_QUEUED) plog_hold_cleaning(log->log, false);
    dir_of_spare(move)->log_count--;
    log->move = NULL;
    move->log = NULL;
    leave_move_queue(move, MOVE_OVER);
    if (plog_is_frozen(log->log)) thaw_moved_log(log);
}

void disk_log_end_move(struct disk_log *log)
{
    struct disk_move *move = log->move;
    if (!move) return;
    struct log_dir *dir = dir_of_spare(move);
    struct removal_cause moved = {.reason = REMOVE_MOVED, .has_own_line = true};
    struct removal_permit permit = dir == move->source ? disks_permit(dir->disks, moved, move->spare) : removal_without_loss(dir->env);
    part_from_log(move);
    log_dir_discard(dir, move->spare, permit);
}

bool disk_log_cancel_move(struct disk_log *log)
{
    if (log->move && log->move->step < MOVE_ARRIVE) disk_log_end_move(log);
    return !log->move;
}

bool disk_log_is_stranded(const struct disk_log *log) { return log->move && log->move->step == MOVE_STUCK; }

static void give_up_move(struct disk_move *move, const char *why)
{
    log_line(env_logger(move->source->env), LOG_WARN, "log", "%s stays in %s, and does not move to %s: %s", plog_name(move->log->log),
             move->source->path, move->target->path, why);
    move->source->disks->failed_moves++;
    disk_log_end_move(move->log);
}

static void on_copy_error(struct disk_move *move, enum err err)
{
    if (err == ERR_IO)
        log_dir_fail(move->target, "copying a log there", err);
    else
        give_up_move(move, err == ERR_CORRUPT ? "its files cannot be read" : err_text(err));
}

static void strand_move(struct disk_move *move)
{
    struct disk_log *log = move->log;
    log_line(env_logger(log->dir->env), LOG_ERROR, "log", "%s was just changing from %s to %s, and is offline until this node is restarted",
             plog_name(log->log), move->source->path, move->target->path);
    log->dir->disks->failed_moves++;
    leave_move_queue(move, MOVE_STUCK);
    if (log->owner && log->dir->is_online) log->dir->disks->options.events->on_stranded(log->owner);
}

/* Ending a move can make another directory fail, and so end other moves. That is why this is not done inside log_dir_fail(). */
static bool end_if_offline(struct disk_move *move)
{
    if (move->source->is_online && move->target->is_online) return false;
    if (is_move_switching(move))
        strand_move(move);
    else
        give_up_move(move, "one of the two is offline");
    return true;
}

static void on_move_stall(struct patience *patience, int64_t)
{
    struct disk_move *move = CONTAINER_OF(patience, struct disk_move, stall);
    if (!is_move_switching(move)) give_up_move(move, "the disks have not finished it within log.flush.stall.ms");
}

bool disk_log_is_stalled(const struct disk_log *log) { return log_dir_is_stalled(log->dir) || (log->move && log->move->watch.is_overdue); }

/* ---- copying ---- */

static void begin_copying(struct disk_move *move)
{
    char path[PATH_BYTES_MAX];
    if (list_first(&move->target->moves) != &move->node) return;
    if (!log_dir_has_room(move->target, plog_size(move->log->log))) {
        give_up_move(move, "there is too little space for it");
        return;
    }
    bool is_name_held = log_dir_holds_name(move->target, plog_name(move->log->log));
    enum err err = is_name_held ? ERR_AGAIN : log_dir_await_inventory(move->source, move->ticket);
    if (err == ERR_AGAIN) pause_move(move);
    if (err == ERR_NO_SPACE)
        give_up_move(move, "its own directory has no space for " INVENTORY_FILE ". Free some, and ask for the move again");
    if (err != ERR_OK) return;
    plog_hold_cleaning(move->log->log, true);
    move->mirror = plog_mirror_create(move->log->log, move->target->path, log_dir_entry(move->target, move->spare, path));
    move->repairs = move->source->journal.repairs;
    enter_move_step(move, MOVE_COPY);
}

/* Returns true at the end of a pass. */
static bool step_move_mirror(struct disk_move *move, int64_t bytes_max)
{
    struct disks *disks = move->target->disks;
    int64_t bytes = 0;
    enum err err = plog_mirror_step(move->mirror, bytes_max, &move->op, &bytes);
    move->is_op_under_way = err == ERR_AGAIN;
    disks->moved_bytes += (uint64_t)bytes;
    rate_limit_passed(&disks->move_throttle, bytes, env_now_us(disks->env));
    log_dir_count_written(move->target, bytes);
    if (err != ERR_OK && err != ERR_AGAIN) on_copy_error(move, err);
    return err == ERR_OK;
}

static void end_copy_pass(struct disk_move *move)
{
    struct disks *disks = move->target->disks;
    disk_log_flush(move->log);
    /* The rename in the source may need a block, and the move is what will give it space. */
    if (log_dir_is_full(move->source) && move->source->space.free_bytes < CHECKPOINT_ROOM) (void)log_dir_free_kept_space(move->source);
    if (plog_mirror_lag(move->mirror).bytes > rate_limit_cut(&disks->move_throttle, FROZEN_BYTES_MAX)) {
        pause_move(move);
        return;
    }
    plog_freeze(move->log->log, true);
    patience_begin(&move->stall, disks->env, disks->options.flush_stall_ms * 1000, on_move_stall);
    list_push_back(&move->target->arriving, &move->log->in_target);
    move->listing = ++move->target->dropped;
    (void)log_dir_await_checkpoints(move->target, move->listing);
    enter_move_step(move, MOVE_REST);
}

static void continue_copying(struct disk_move *move, int64_t now_us)
{
    struct rate_limit *throttle = &move->target->disks->move_throttle;
    int64_t wait_us = rate_limit_wait_us(throttle, now_us);
    if (log_dir_is_full(move->target))
        give_up_move(move, "that directory has become full");
    else if (plog_is_busy(move->log->log) || plog_is_cleaning(move->log->log))
        pause_move(move);
    else if (wait_us > 0)
        wake_move(move, min_i64(wait_us, LOOK_LATEST_US));
    else if (step_move_mirror(move, rate_limit_cut(throttle, MOVE_PIECE_BYTES)))
        end_copy_pass(move);
}

static void await_log_rest(struct disk_move *move)
{
    struct disk_log *log = move->log;
    if (move->source->journal.repairs != move->repairs) {
        give_up_move(move, "a flush failed meanwhile, so the copy may be wrong. Ask for the move again");
    } else if (plog_is_at_rest(log->log)) {
        enter_move_step(move, MOVE_FINISH);
    } else {
        disk_log_flush(log);
        disk_log_hurry_write_back(log);
        pause_move(move);
    }
}

/* ---- the switch ---- */

static enum err rename_spare(struct disk_move *move, const char *name)
{
    struct log_dir *dir = dir_of_spare(move);
    const char *path = dir->path;
    char from[PATH_BYTES_MAX], to[PATH_BYTES_MAX];
    enum err err = removal_rename_other(dir->env, log_dir_entry(dir, move->spare, from), log_dir_entry(dir, name, to));
    /* An original that cannot be renamed is removed at once: its copy is durable. */
    if (err == ERR_CROSS_DEVICE && move->step == MOVE_LEAVE) err = relink_remove(removal_without_loss(dir->env), from);
    if (err != ERR_OK) return err;
    mem_free(move->spare);
    move->spare = mem_strdup(name);
    move->is_op_under_way = true;
    flush_watch_begin(&move->watch, dir);
    env_commit(dir->env, &move->op, NULL, 0, &path, 1);
    return ERR_OK;
}

static void arrive_in_target(struct disk_move *move)
{
    if (!log_dir_await_checkpoints(move->target, move->listing)) {
        pause_move(move);
        return;
    }
    enum err err = rename_spare(move, plog_name(move->log->log));
    if (err == ERR_OK || err == ERR_IO) move->step = MOVE_ARRIVE; /* after ERR_IO nobody knows which name the copy has */
    if (err != ERR_OK) on_copy_error(move, err);
}

static void leave_source(struct disk_move *move)
{
    struct disk_log *log = move->log;
    char name[ENTRY_NAME_SIZE];
    plog_mirror_switch(move->mirror);
    if (list_is_linked(&log->to_sync)) list_remove(&log->to_sync);
    if (list_is_linked(&log->to_save)) list_remove(&log->to_save);
    list_remove(&log->in_target);
    list_remove(&log->in_dir);
    list_push_back(&move->target->attached, &log->in_dir);
    log->dir = move->target;
    log->dir->arrivals++;
    log->writing_start = 0;
    log_dir_note_departure(move->source, log);
    disk_log_note_moved(log, move->source);
    move->step = MOVE_LEAVE;
    if (log->owner) log->dir->disks->options.events->on_moved(log->owner);
    enum err err = rename_spare(move, log_dir_unique_name(move->source, move->spare, DELETE_ENDING, name));
    if (err != ERR_OK) log_dir_fail(move->source, "removing a log that has moved", err);
}

static void complete_move(struct disk_move *move)
{
    struct disk_log *log = move->log;
    char path[PATH_BYTES_MAX];
    log_line(env_logger(log->dir->env), LOG_INFO, "log", "%s has moved from %s to %s, with %lld bytes", plog_name(log->log),
             move->source->path, move->target->path, (long long)plog_size(log->log));
    env_mark(log->dir->env, "a log moved to another directory");
    disk_log_end_move(log);
    (void)snprintf(path, sizeof path, "%s/%s/" PLOG_MIRROR_MARK, log->dir->path, plog_name(log->log));
    if (removal_unlink_other(log->dir->env, path) == ERR_IO) log_dir_fail(log->dir, "ending a move", ERR_IO);
    disk_log_follow_wish(log);
}

/* ---- what comes next ---- */

static void on_move_timer(struct env_timer *timer, int64_t now_us)
{
    struct disk_move *move = CONTAINER_OF(timer, struct disk_move, timer);
    if ((move->step < MOVE_STUCK && end_if_offline(move)) || move->is_op_under_way) return;
    switch (move->step) {
    case MOVE_QUEUED: begin_copying(move); return;
    case MOVE_COPY: continue_copying(move, now_us); return;
    case MOVE_REST: await_log_rest(move); return;
    case MOVE_FINISH:
        if (step_move_mirror(move, MOVE_PIECE_BYTES)) enter_move_step(move, MOVE_LIST);
        return;
    case MOVE_LIST: arrive_in_target(move); return;
    case MOVE_ARRIVE: leave_source(move); return;
    case MOVE_LEAVE: complete_move(move); return;
    case MOVE_STUCK: return;
    case MOVE_OVER: free_move(move); return;
    }
}

static void on_move_op(struct env_op *op, enum err err, int64_t now_us)
{
    struct disk_move *move = CONTAINER_OF(op, struct disk_move, op);
    move->is_op_under_way = false;
    move->pause_us = 0;
    flush_watch_end(&move->watch, err == ERR_OK);
    if (err != ERR_OK && is_move_switching(move))
        log_dir_fail(dir_of_spare(move), "a flush", err);
    else if (err != ERR_OK && move->step < MOVE_STUCK)
        on_copy_error(move, err);
    on_move_timer(&move->timer, now_us);
}

/* The copy's directory is made at once, so that the next start knows of a move that was still queued. */
static enum err queue_move(struct disk_log *log, struct log_dir *target)
{
    char name[ENTRY_NAME_SIZE], path[PATH_BYTES_MAX];
    log_dir_unique_name(target, plog_name(log->log), FUTURE_ENDING, name);
    enum err err = log_dir_has_room(target, plog_size(log->log)) ? env_mkdir(target->env, log_dir_entry(target, name, path)) : ERR_NO_SPACE;
    if (err != ERR_OK) {
        log_line(env_logger(target->env), LOG_WARN, "log", "%s, with %lld bytes, cannot move to %s: %s", plog_name(log->log),
                 (long long)plog_size(log->log), target->path, err_text(err));
        return err;
    }
    struct disk_move *move = log->move = mem_alloc(sizeof *move);
    *move = (struct disk_move){.log = log, .source = log->dir, .target = target, .spare = mem_strdup(name), .op.done = on_move_op};
    move->ticket = log_dir_inventory_ticket(log->dir);
    env_timer_init(&move->timer, on_move_timer);
    list_push_back(&target->moves, &move->node);
    target->log_count++;
    wake_move(move, 0);
    return ERR_OK;
}

enum err disk_log_move(struct disk_log *log, struct log_dir *target)
{
    const struct disk_move *move = log->move;
    if (!log->dir->is_online || !target->is_online || target->disks->is_stopped || (move && move->step == MOVE_STUCK)) return ERR_IO;
    if (move && is_move_switching(move)) {
        log_dir_wish(target, slice_str(plog_name(log->log)));
        return ERR_OK;
    }
    if (move && move->target == target) return ERR_OK;
    disk_log_end_move(log);
    return target == log->dir ? ERR_OK : queue_move(log, target);
}

struct disk_future disk_log_future(const struct disk_log *log)
{
    const struct disk_move *move = log->move;
    if (!move || move->step >= MOVE_LEAVE) return (struct disk_future){0};
    struct plog_mirror_lag lag = {plog_size(log->log), plog_end(log->log) - plog_start(log->log)};
    if (move->mirror) lag = plog_mirror_lag(move->mirror);
    return (struct disk_future){.dir = move->target, .bytes = plog_size(log->log) - lag.bytes, .offset_lag = lag.offsets};
}

/* ---- all moves ---- */

void disks_set_move_rate(struct disks *disks, double rate)
{
    if (rate != disks->move_throttle.rate) disks->move_throttle = (struct rate_limit){.rate = rate};
}

void disks_wake_moves(struct disks *disks)
{
    for (size_t i = 0; i < disks->dir_count; i++)
        LIST_FOR_EACH (&disks->dirs[i]->moves, node) wake_move(move_in_list(node), 0);
}

bool disks_close_moves(struct disks *disks)
{
    bool is_closed = true;
    for (size_t i = 0; i < disks->dir_count; i++) {
        LIST_FOR_EACH (&disks->dirs[i]->moves, node)
            if (!is_move_switching(move_in_list(node))) part_from_log(move_in_list(node));
        is_closed &= list_is_empty(&disks->dirs[i]->moves);
    }
    LIST_FOR_EACH (&disks->ended_moves, node) {
        const struct disk_move *move = move_in_list(node);
        if (move->log) plog_freeze(move->log->log, false);
        is_closed &= !move->is_op_under_way || !move->source->is_online || !move->target->is_online;
    }
    return is_closed;
}

void disks_abandon_moves(struct disks *disks)
{
    for (size_t i = 0; i < disks->dir_count; i++)
        LIST_FOR_EACH (&disks->dirs[i]->moves, node) free_move(move_in_list(node));
    LIST_FOR_EACH (&disks->ended_moves, node) free_move(move_in_list(node));
}

void disks_measure_moves(const struct disks *disks, struct metrics *metrics)
{
    int64_t count = 0, bytes_left = 0;
    for (size_t i = 0; i < disks->dir_count; i++)
        LIST_FOR_EACH (&disks->dirs[i]->moves, node) {
            const struct disk_log *log = move_in_list(node)->log;
            struct disk_future future = disk_log_future(log);
            count++;
            if (future.dir) bytes_left += plog_size(log->log) - future.bytes;
        }
    metrics_put(metrics, METRIC_DIR_MOVES, (double)count);
    metrics_put(metrics, METRIC_DIR_MOVE_LEFT_BYTES, (double)bytes_left);
    metrics_put(metrics, METRIC_DIR_MOVE_COPIED_BYTES, (double)disks->moved_bytes);
    metrics_put(metrics, METRIC_DIR_MOVE_FAILURES, (double)disks->failed_moves);
}
