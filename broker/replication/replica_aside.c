/* Q-ASIDE. A replica that is told to give up records which may have been acknowledged first copies them to a directory beside its log. Its
 * leader may lack them only because it has lost them, and then this may be the last copy. */
#include "broker/replication/replica_fetcher_internal.h"
#include "broker/replication/replica_internal.h"
#include "broker/replication/replica_link_internal.h"
#include "broker/replication/replica_tier_internal.h"
#include "broker/storage/log/log_aside.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "controller/metadata/salvage.h"

#include <stdio.h>

#define ASIDE_AGAIN_US 1000000
/* A copy holds two descriptors and a buffer, and thousands of partitions may be cut at once. So the copies take turns. */
#define ASIDE_FILES_SHARE 32
#define ASIDE_COPIES_MAX  64

struct replica_aside {
    struct list_node node; /* in a list of struct aside_turns, or in none */
    const struct replica *replica;
    const struct log_dir *dir; /* of the copy: the log may move meanwhile */
    struct plog_aside *copy;   /* under way, or NULL */
    int64_t from, end, bytes;
    uint32_t truncations; /* of the partition when the copy was asked for */
    int32_t leader_epoch; /* likewise */
    bool is_unconfirmed, is_durable, has_told_failure;
    int64_t again_us;
};
static struct aside_part *aside_part(const struct replica *replica) { return REPLICA_PART(replica, aside); }

static void end_aside_turn(struct replica_aside *aside)
{
    aside->replica->manager->asides.copying_count -= aside->copy != NULL;
    aside->copy = NULL;
    list_remove(&aside->node);
}

void replica_aside_forget(const struct replica *replica)
{
    struct replica_aside *aside = aside_part(replica)->aside;
    if (aside && aside->copy) plog_aside_cancel(aside->copy);
    if (aside && list_is_linked(&aside->node)) end_aside_turn(aside);
    mem_free(aside);
    aside_part(replica)->aside = NULL;
}

static bool has_unclean_election_since(const struct replica_manager *m, struct topic_id_partition target, int32_t epoch)
{
    const struct image_partition *now = image_partition_get(m->image, target.topic_id, target.partition);
    if (!now) return false;
    const struct replica *replica = replica_find(m, target.topic_id, target.partition);
    bool ends_in_cut = replica && replica_link_state(replica) == LINK_ENDING && now->unclean_epoch >= replica_link_note(replica)->own_epoch;
    if (replica && replica_is_linked(replica) && !ends_in_cut) return now->recovering;
    int32_t first_epoch = max_i32(MUTANT("unclean_election_is_forgotten") ? 0 : now->unclean_epoch, salvage_first_epoch(now->leader_epoch));
    return now->recovering || (first_epoch > 0 && epoch < first_epoch);
}

bool replica_follows_unclean_election(const struct replica *replica)
{
    return has_unclean_election_since(replica->manager, replica->target, plog_last_epoch(replica->log));
}

bool replica_is_start_doubtful(const struct replica *replica, int64_t start, int32_t last_epoch, int64_t leader_start)
{
    return start > leader_start && start > replica_tier_state(replica)->end &&
           has_unclean_election_since(replica->manager, replica->target, last_epoch) && !MUTANT("start_outlives_unclean_election");
}

/* A broker epoch that has gone back or jumped shows metadata from an old copy or from `skiff recover`, which may lack the log's topic. */
bool replica_may_be_last_copy(void *manager, const struct plog *log, int64_t earlier_broker_epoch)
{
    const struct replica_manager *m = manager;
    bool is_recovered = m->broker_epoch / SALVAGE_EPOCH_JUMP > earlier_broker_epoch / SALVAGE_EPOCH_JUMP;
    return is_recovered || m->broker_epoch <= earlier_broker_epoch ||
           has_unclean_election_since(m, (struct topic_id_partition){plog_topic_id(log), plog_partition(log)}, plog_last_epoch(log));
}

/* Records below the partition's start have gone by retention or DeleteRecords. */
static bool has_history_of(const struct replica *replica, const struct aside_refill *refill)
{
    const struct partition *p = &replica->partition;
    int64_t last = refill->end - 1;
    if (MUTANT("refill_believes_isr")) return true;
    if (replica_missing_from(replica) >= 0 || last >= p->durable_end) return false;
    if (last < replica_first_offset(replica)) return true;
    return (last >= p->log_start ? plog_epoch_at(replica->log, last) : replica_tier_epoch_at(replica, last)) == refill->end_epoch;
}

/* A replica in the ISR has all that was committed, unless an unclean election came between, or its leader has lost records, too. */
static bool is_refilled(void *manager, const struct aside_refill *refill)
{
    const struct replica_manager *m = manager;
    const struct replica *replica = replica_find(m, refill->topic_id, refill->partition);
    if (!replica) return false;
    const struct partition *p = &replica->partition;
    bool is_in_sync = (p->role == PARTITION_FOLLOWER || p->role == PARTITION_LEADER) && isr_has(p->isr, p->local);
    return is_in_sync && p->durable_end >= refill->committed_end && !has_unclean_election_since(m, replica->target, refill->last_epoch) &&
           has_history_of(replica, refill);
}

void replica_discard_refilled(struct replica_manager *m) { disks_discard_asides(m->disks, ASIDE_UNTIL_REFILLED, is_refilled, m); }

static bool is_tail_expired(void *manager, const struct aside_refill *tail)
{
    const struct replica *replica = replica_find(manager, tail->topic_id, tail->partition);
    return replica && replica_missing_from(replica) < 0 && replica_first_offset(replica) >= tail->end;
}

void replica_discard_expired_tails(struct replica_manager *m) { disks_discard_asides(m->disks, ASIDE_UNCONFIRMED, is_tail_expired, m); }

/* A leader from the ELR has come back with nobody to catch up from. If it runs on an old copy of its disk, nothing shows that but the
 * followers' longer logs. Writes that were under way during the outage look the same. */
static bool follows_election_from_elr(const struct replica *replica, int64_t from)
{
    const struct image_partition *now = image_partition_get(replica->manager->image, replica->target.topic_id, replica->target.partition);
    if (replica_is_linked(replica)) return false;
    return now && plog_epoch_at(replica->log, from) < now->elr_epoch && now->elr_epoch > 0 && !MUTANT("unconfirmed_tail_is_cut");
}

/* A follower learns the high watermark late, and a restart sets it back. The winner of a clean election has all that was committed above
 * it. Any other leader may not. */
static int64_t maybe_committed_end(const struct replica *replica)
{
    return replica_follows_unclean_election(replica) ? replica->partition.log_end : replica->partition.high_watermark;
}

static void tell_aside_failure(struct replica_aside *aside, const char *why)
{
    const struct replica *replica = aside->replica;
    aside->again_us = env_now_us(replica->manager->env) + ASIDE_AGAIN_US;
    if (aside->has_told_failure) return;
    aside->has_told_failure = true;
    log_line(env_logger(replica->manager->env), LOG_ERROR, "replica",
             "%s: offsets %lld to %lld may have been acknowledged, are not part of the partition's history, and cannot be set aside in %s: "
             "%s. This replica keeps them, and waits. Free space there, or stop the node and move the replica's directory away",
             REPLICA_NAME(replica), (long long)aside->from, (long long)aside->end - 1, log_dir_path(replica->dir), why);
}

static void tell_set_aside(const struct replica_aside *aside, const char *path)
{
    const struct replica *replica = aside->replica;
    struct env *env = replica->manager->env;
    if (aside->is_unconfirmed) {
        env_mark(env, "a replica kept an unconfirmed tail");
        log_line(env_logger(env), LOG_WARN, "replica",
                 "%s: the leader lacks offsets %lld to %lld. They were not acknowledged, unless it was started from an old copy of its "
                 "disk. A copy stays in %s",
                 REPLICA_NAME(replica), (long long)aside->from, (long long)aside->end - 1, path);
        return;
    }
    env_mark(env, "a replica set records aside");
    log_line(
        env_logger(env), LOG_ERROR, "replica",
        "%s: offsets %lld to %lld may have been acknowledged, but are not part of the partition's history any more. They are set aside "
        "in %s: see docs/operate/corruption.md#records-that-are-set-aside",
        REPLICA_NAME(replica), (long long)aside->from, (long long)aside->end - 1, path);
}

static void begin_waiting_copies(struct replica_manager *m);

static void on_set_aside(void *user, enum err err, const char *path)
{
    struct replica_aside *aside = user;
    const struct replica *replica = aside->replica;
    struct replica_manager *m = replica->manager;
    end_aside_turn(aside);
    aside->is_durable = !err;
    if (err == ERR_STALE) {
        replica_fetcher_end_delay(replica);
    } else if (err) {
        tell_aside_failure(aside, err_text(err));
        if (err == ERR_IO) disk_log_on_error(replica->disk, "setting records aside", err);
    } else {
        disks_note_aside(m->disks, aside->dir, strrchr(path, '/') + 1);
        tell_set_aside(aside, path);
        replica_fetcher_end_delay(replica);
        if (aside->dir == replica->dir) disk_log_count_written(replica->disk, aside->bytes);
    }
    begin_waiting_copies(m);
}

/* The copies that are under way have not written all their bytes yet. */
static int64_t room_for_copy(const struct replica *replica)
{
    int64_t room = log_dir_room(replica->dir);
    LIST_FOR_EACH (&replica->manager->asides.copying, node) {
        const struct replica_aside *other = CONTAINER_OF(node, struct replica_aside, node);
        if (other->dir == replica->dir) room -= other->bytes;
    }
    return max_i64(room, 0);
}

static void begin_setting_aside(struct replica_aside *aside)
{
    const struct replica *replica = aside->replica;
    const struct partition *p = &replica->partition;
    char text[TOPIC_NAME_MAX + 512], id[UUID_TEXT_SIZE];
    int64_t from = aside->from, end = aside->end, room = room_for_copy(replica);
    aside->dir = replica->dir;
    uuid_text(replica->target.topic_id, id);
    (void)snprintf(text, sizeof text, "Offsets %lld to %lld of %s (topic id %s). Those below %lld were known to be committed.",
                   (long long)from, (long long)end - 1, REPLICA_NAME(replica), id, (long long)min_i64(p->high_watermark, end));
    if (aside->is_unconfirmed)
        (void)snprintf(text + strlen(text), sizeof text - strlen(text), PLOG_ASIDE_UNCONFIRMED "%s %d %d %lld %lld %d", id,
                       replica->target.partition, plog_epoch_at(replica->log, from), (long long)p->high_watermark, (long long)end,
                       plog_last_epoch(replica->log));
    aside->copy = plog_aside_begin(replica_use_log(replica), from, end, text, room, &aside->bytes, on_set_aside, aside);
    if (aside->copy) {
        list_push_back(&replica->manager->asides.copying, &aside->node);
        replica->manager->asides.copying_count++;
        return;
    }
    (void)snprintf(text, sizeof text, "they have %lld bytes, and there is room for %lld", (long long)aside->bytes, (long long)room);
    tell_aside_failure(aside, text);
}

/* A replica whose log or leader has changed meanwhile loses its turn. It asks again if it still needs a copy. */
static void begin_waiting_copies(struct replica_manager *m)
{
    size_t copies_max = max_size(1, min_size(ASIDE_COPIES_MAX, m->options.open_files_max / ASIDE_FILES_SHARE));
    for (struct list_node *node; !m->is_closing && m->asides.copying_count < copies_max && (node = list_pop_front(&m->asides.waiting));) {
        struct replica_aside *aside = CONTAINER_OF(node, struct replica_aside, node);
        const struct replica *replica = aside->replica;
        bool is_current = aside->truncations == replica->partition.truncations && aside->leader_epoch == replica->partition.leader_epoch;
        if (is_current && aside->from >= plog_start(replica->log) && !plog_is_busy(replica->log)) begin_setting_aside(aside);
    }
}

/* For a log that has nothing from `from` on. It begins again at the leader's log start, or behind what the object store has. */
static struct removal_cause cause_below(const struct replica *replica, int64_t from)
{
    const struct image_tier *tier = replica_tier_state(replica);
    bool is_stored = tier->is_on && from > max_i64(tier->start, replica->partition.log_start) && !replica->settings->log.is_compacted;
    return (struct removal_cause){.reason = is_stored ? REMOVE_IN_STORE : REMOVE_LOG_START, .offset = from};
}

struct removal_cause replica_take_drop_cause(const struct replica *replica)
{
    const struct partition *p = &replica->partition;
    struct removal_cause cause = aside_part(replica)->cause;
    aside_part(replica)->cause = (struct removal_cause){0};
    return p->log_start == p->log_end ? cause_below(replica, p->log_start) : cause;
}

static bool set_range_aside(const struct replica *replica, int64_t from, int64_t end, bool is_unconfirmed)
{
    const struct partition *p = &replica->partition;
    struct replica_aside *aside = aside_part(replica)->aside;
    bool is_saved = aside && aside->is_durable && aside->from <= from && aside->end == end && aside->truncations == p->truncations &&
                    (is_unconfirmed || !aside->is_unconfirmed);
    if (is_saved || MUTANT("nothing_is_set_aside")) {
        replica_aside_forget(replica);
        return true;
    }
    if (!aside) aside = aside_part(replica)->aside = mem_alloc(sizeof *aside);
    aside->replica = replica;
    if (aside->copy || env_now_us(replica->manager->env) < aside->again_us || plog_is_busy(replica->log)) return false;
    aside->from = from;
    aside->end = end;
    aside->truncations = p->truncations;
    aside->leader_epoch = p->leader_epoch;
    aside->is_unconfirmed = is_unconfirmed;
    aside->is_durable = false;
    if (!list_is_linked(&aside->node)) list_push_back(&replica->manager->asides.waiting, &aside->node);
    begin_waiting_copies(replica->manager);
    return false;
}

bool replica_set_aside(const struct replica *replica, int64_t from, int64_t end) { return set_range_aside(replica, from, end, false); }

bool replica_may_drop(const struct replica *replica, int64_t from)
{
    return replica_may_drop_committed(replica, from, maybe_committed_end(replica));
}

void replica_allow_drop(const struct replica *replica, struct removal_cause cause)
{
    aside_part(replica)->cause = cause;
    replica_aside_forget(replica);
}

bool replica_may_drop_committed(const struct replica *replica, int64_t from, int64_t committed_end)
{
    int64_t end = replica->partition.log_end;
    from = max_i64(from, replica->partition.log_start);
    bool needs_copy = from < committed_end || (from < end && follows_election_from_elr(replica, from));
    if (needs_copy && !set_range_aside(replica, from, end, from >= committed_end)) return false;
    struct removal_cause tail = {.reason = needs_copy ? REMOVE_SET_ASIDE : REMOVE_UNCOMMITTED, .offset = needs_copy ? from : committed_end};
    replica_allow_drop(replica, from < end ? tail : cause_below(replica, from));
    return true;
}
