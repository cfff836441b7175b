#include "controller/control/replica_claims.h"

#include "common/mutant.h"
#include "controller/control/partition_edit.h"
#include "controller/control/told_replicas.h"
#include "controller/metadata/image_deleted.h"
#include "controller/metadata/offline_notes.h"
#include "proto/pb.h"

#define LIST_OF_DAMAGED LOG_DIRS_MAX

enum claim { CLAIM_KEPT, CLAIM_CRASHED, CLAIM_DOUBTED, CLAIM_LOST };

struct claim_hearing {
    struct control *control;
    const struct image_broker *before;
    const Skiff__RegisterBrokerRequest *request;
    struct told_replicas lists; /* by the index of the directory, or LIST_OF_DAMAGED */
    bool is_same_process, has_all_directories;
    uint32_t failed_count;
};

static const Skiff__LogDirectory *find_listing_dir(const struct claim_hearing *hearing, struct uuid topic_id, int32_t partition)
{
    for (size_t i = 0; i < hearing->request->n_directories; i++)
        if (told_replicas_has(&hearing->lists, (int32_t)i, topic_id, partition)) return hearing->request->directories[i];
    return NULL;
}

static enum claim claim_by_flushes(const struct claim_hearing *hearing, enum flush_rule rule, bool was_clean)
{
    if (hearing->is_same_process || was_clean || rule == FLUSH_FSYNC) return CLAIM_KEPT;
    if (rule != FLUSH_BY_NODE && !MUTANT("claim_ignores_flush_rule")) return CLAIM_CRASHED;
    return hearing->before->is_flushing ? CLAIM_KEPT : CLAIM_DOUBTED;
}

static bool is_listing_outdated(const struct claim_hearing *hearing, const Skiff__LogDirectory *dir, int64_t served_epoch)
{
    return !hearing->is_same_process && dir->written_epoch < served_epoch && !MUTANT("old_copy_keeps_claim");
}

static enum claim judge_claim(const struct claim_hearing *hearing, const struct image_topic *topic, int32_t partition,
                              struct offline_note *note)
{
    struct uuid topic_id = topic->id;
    enum flush_rule rule = (enum flush_rule)topic->partitions[partition].flush_rule;
    const Skiff__LogDirectory *dir = find_listing_dir(hearing, topic_id, partition);
    bool was_offline = note->state != OFFLINE_NOT;
    if (!was_offline) note->served_epoch = hearing->before->unfenced_epoch;
    note->state = OFFLINE_NOT;
    bool is_damaged = told_replicas_has(&hearing->lists, LIST_OF_DAMAGED, topic_id, partition);
    if (dir) {
        if (is_damaged || is_listing_outdated(hearing, dir, note->served_epoch)) return CLAIM_DOUBTED;
        if (was_offline) note->state = OFFLINE_BACK;
        return claim_by_flushes(hearing, rule, dir->clean_shutdown);
    }
    /* The last registration lacks the directory of a replica that was offline before it. */
    bool was_in_registered_dir = !was_offline || note->served_epoch == hearing->before->epoch;
    if (!is_damaged && hearing->has_all_directories && was_in_registered_dir)
        return claim_by_flushes(hearing, rule, hearing->request->clean_shutdown);
    if (!hearing->request->has_offline_directory) return CLAIM_LOST;
    note->state = OFFLINE_AWAY;
    return claim_by_flushes(hearing, rule, false);
}

static void hear_claim(void *context, const struct image_topic *topic, int32_t partition, struct offline_note *note)
{
    struct claim_hearing *hearing = context;
    const struct image_partition *now = &topic->partitions[partition];
    int32_t id = hearing->before->id;
    if (!node_ids_contain(image_replicas(now), id)) {
        note->state = OFFLINE_NOT;
        return;
    }
    enum claim claim = judge_claim(hearing, topic, partition, note);
    bool has_claimed = node_ids_contain(image_isr(now), id) || node_ids_contain(image_elr(now), id);
    if (!has_claimed && now->last_known_leader != id) return;
    struct partition_edit edit;
    partition_edit_begin(&edit, hearing->control, topic, partition);
    bool stays_eligible = claim == CLAIM_KEPT || (claim == CLAIM_CRASHED && !MUTANT("crash_ends_flushed_claim"));
    if (stays_eligible)
        partition_edit_leave(&edit, id);
    else
        partition_edit_drop(&edit, id);
    edit.is_dropped_empty = claim == CLAIM_LOST;
    edit.after.has_crashed_elr |= has_claimed && claim == CLAIM_CRASHED;
    hearing->failed_count += has_claimed && !stays_eligible;
    partition_edit_commit(&edit, hearing->control->records);
    records_cut(hearing->control->records);
}

static void open_claim_hearing(struct claim_hearing *hearing)
{
    const Skiff__RegisterBrokerRequest *request = hearing->request;
    hearing->is_same_process = slice_equal(pb_slice(request->incarnation_id), MAP_KEY(&hearing->before->incarnation));
    told_replicas_init(&hearing->lists);
    told_replicas_tell(&hearing->lists, LIST_OF_DAMAGED, request->damaged, request->n_damaged);
    for (size_t i = 0; i < request->n_directories; i++)
        told_replicas_tell(&hearing->lists, (int32_t)i, request->directories[i]->replicas, request->directories[i]->n_replicas);
}

/* A directory without an epoch is damaged rather than old. */
static bool is_needed_and_outdated(const struct claim_hearing *hearing, const struct image_topic *topic, int32_t partition)
{
    const struct image_partition *now = &topic->partitions[partition];
    int32_t id = hearing->before->id;
    if (!node_ids_contain(image_isr(now), id) && !node_ids_contain(image_elr(now), id) && now->last_known_leader != id) return false;
    const Skiff__LogDirectory *dir = find_listing_dir(hearing, topic->id, partition);
    struct offline_note note = offline_note_get(topic, partition, id);
    int64_t served_epoch = note.state == OFFLINE_NOT ? hearing->before->unfenced_epoch : note.served_epoch;
    return dir && dir->written_epoch >= 0 && is_listing_outdated(hearing, dir, served_epoch);
}

struct refusal replica_claims_check(struct control *control, const struct image_broker *before, const Skiff__RegisterBrokerRequest *request)
{
    struct refusal refusal = {0};
    if (!before || !request->has_offline_directory) return refusal;
    struct claim_hearing hearing = {.control = control, .before = before, .request = request};
    const struct image_topic *topic;
    open_claim_hearing(&hearing);
    for (uint32_t at = 0; (topic = image_next_topic_or_deleted(control->image, &at));)
        for (int32_t i = 0; !is_refused(refusal) && i < topic->partition_count; i++)
            if (is_needed_and_outdated(&hearing, topic, i))
                refusal = REFUSE(control, KAFKA_STORAGE_ERROR,
                                 "Broker %d has an outdated copy of %s-%d, and the current one may be in its offline log directory. Repair "
                                 "that, or move the outdated copy away, and restart the broker.",
                                 before->id, topic->name, i);
    told_replicas_deinit(&hearing.lists);
    return refusal;
}

uint32_t replica_claims_judge(struct control *control, const struct image_broker *before, const Skiff__RegisterBrokerRequest *request,
                              bool has_all_directories)
{
    struct claim_hearing hearing = {.control = control, .before = before, .request = request, .has_all_directories = has_all_directories};
    open_claim_hearing(&hearing);
    offline_notes_edit(control->image, control->records, before->id, hear_claim, &hearing);
    told_replicas_deinit(&hearing.lists);
    return hearing.failed_count;
}
