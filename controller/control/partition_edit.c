#include "controller/control/partition_edit.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/config/config.h"
#include "common/mutant.h"
#include "controller/control/reach.h"
#include "controller/control/told_replicas.h"
#include "controller/metadata/demotion.h"
#include "controller/metadata/image_deleted.h"
#include "controller/metadata/image_losses.h"
#include "controller/metadata/offline_notes.h"
#include "controller/metadata/salvage.h"
#include "controller/metadata/topic_rules.h"

#include <stdio.h>

#define REFUSAL_WAIT_US 1000000 /* all running followers learn at about the same time that the leader lacks records */
#define CRASHED_WAIT_US 5000000

void partition_edit_begin(struct partition_edit *edit, const struct control *control, const struct image_topic *topic, int32_t partition)
{
    const struct image *image = control->image;
    ASSERT(partition >= 0 && partition < topic->partition_count);
    *edit = (struct partition_edit){.image = image,
                                    .offline = control->offline,
                                    .logs = log_reports_get(control->logs, topic, partition),
                                    .reach = control->reach,
                                    .unclean_recovery_us = control->settings->unclean_recovery_ms * 1000,
                                    .wall_ms = control->wall_ms,
                                    .refusals = &control->refusals,
                                    .topic = topic,
                                    .partition = partition,
                                    .before = &topic->partitions[partition],
                                    .leaving = NO_BROKER,
                                    .arriving = NO_BROKER,
                                    .dropped = NO_BROKER,
                                    .is_unclean_allowed = topic_allows_unclean(image, topic, control->settings->file)};
    partition_state_of(image, topic, partition, &edit->after);
    edit->min_isr = image_min_isr_configured(image, topic);
    if (image_deleted_get(image, topic->id)) edit->barred = image_replicas(edit->before);
}

static struct node_ids state_isr(const struct partition_state *state) { return (struct node_ids){state->isr, state->isr_count}; }
static struct node_ids state_replicas(const struct partition_state *state)
{
    return (struct node_ids){state->replicas, state->replica_count};
}
static struct node_ids state_elr(const struct partition_state *state) { return (struct node_ids){state->elr, state->elr_count}; }

static void remove_id(int32_t *ids, uint32_t *count, int32_t id)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < *count; i++)
        if (ids[i] != id) ids[kept++] = ids[i];
    *count = kept;
}

void partition_edit_leave(struct partition_edit *edit, int32_t broker_id)
{
    edit->leaving = broker_id;
    remove_id(edit->after.isr, &edit->after.isr_count, broker_id);
}

void partition_edit_drop(struct partition_edit *edit, int32_t broker_id)
{
    edit->dropped = edit->leaving = broker_id;
    remove_id(edit->after.isr, &edit->after.isr_count, broker_id);
    remove_id(edit->after.elr, &edit->after.elr_count, broker_id);
}

void partition_edit_set_isr(struct partition_edit *edit, struct node_ids isr)
{
    ASSERT(isr.count > 0 && isr.count <= edit->before->replica_count);
    memcpy(edit->after.isr, isr.ids, isr.count * sizeof *isr.ids);
    edit->after.isr_count = isr.count;
}

static bool do_all_replicas_flush(const struct partition_edit *edit)
{
    for (uint32_t i = 0; i < edit->after.replica_count; i++) {
        const struct image_broker *broker = image_broker_get(edit->image, edit->after.replicas[i]);
        if (!broker || !broker->is_flushing) return false;
    }
    return true;
}

bool partition_edit_set_flush_rule(struct partition_edit *edit, enum flush_rule rule)
{
    enum flush_rule before = edit->after.flush_rule;
    if (rule != FLUSH_PENDING && rule != flush_rule_next(before, rule)) return false;
    if (rule == FLUSH_PENDING && before == FLUSH_BY_NODE && do_all_replicas_flush(edit)) rule = FLUSH_FSYNC;
    /* The leader vouches only for the ISR. A minimum that it does not know yet may have left it an ELR. */
    bool has_elr = edit->before->elr_count > 0 || edit->after.isr_count < edit->before->isr_count;
    if (before == FLUSH_PENDING && rule != FLUSH_OS && has_elr && !MUTANT("flush_forgets_elr")) rule = FLUSH_PENDING;
    edit->moves_on |= rule == before; /* so that the leader learns that its proposal has ended */
    edit->after.flush_rule = rule;
    return true;
}

static bool is_offline(const struct partition_edit *edit, int32_t broker_id)
{
    return told_replicas_has(edit->offline, broker_id, edit->topic->id, edit->partition) ||
           offline_note_is_away(edit->topic, edit->partition, broker_id);
}

static bool may_lead(const struct partition_edit *edit, int32_t broker_id)
{
    if (broker_id == edit->leaving || broker_id == NO_BROKER) return false;
    if (is_offline(edit, broker_id) || node_ids_contain(edit->barred, broker_id)) return false;
    return broker_id == edit->arriving || image_is_active(edit->image, broker_id);
}

static int32_t effective_edit_minimum(const struct partition_edit *edit)
{
    return edit->min_isr < (int32_t)edit->after.replica_count ? edit->min_isr : (int32_t)edit->after.replica_count;
}

/* E7, with any change of the partition. If this change brings such a replica into the ISR (after a late fetch), the next one removes it. */
static void leave_offline(struct partition_edit *edit)
{
    struct node_ids before = image_isr(edit->before);
    for (uint32_t i = 0; i < before.count; i++)
        if (is_offline(edit, before.ids[i])) remove_id(edit->after.isr, &edit->after.isr_count, before.ids[i]);
}

/* E1. */
static void derive_elr(struct partition_edit *edit)
{
    struct partition_state *after = &edit->after;
    after->elr_count = 0;
    if ((int32_t)after->isr_count >= effective_edit_minimum(edit)) return;
    struct node_ids replicas = state_replicas(&edit->after);
    for (uint32_t i = 0; i < replicas.count; i++) {
        int32_t id = replicas.ids[i];
        bool was_in_sync = node_ids_contain(image_isr(edit->before), id) && !edit->is_isr_dropped;
        bool held_all = was_in_sync || node_ids_contain(image_elr(edit->before), id);
        if (held_all && (id != edit->dropped || MUTANT("elr_keeps_dropped")) && !node_ids_contain(state_isr(after), id))
            after->elr[after->elr_count++] = id;
    }
}

static bool is_less_demoted(const struct partition_edit *edit, int32_t broker_id, int32_t other_id)
{
    return demotion_of(edit->image, broker_id).level < demotion_of(edit->image, other_id).level;
}

/* The first of the least demoted replicas that may lead and are among `candidates`; a silent one only if all of them are. */
static int32_t first_of(const struct partition_edit *edit, struct node_ids candidates)
{
    struct node_ids replicas = state_replicas(&edit->after);
    int32_t best = NO_LEADER;
    for (uint32_t i = 0; i < replicas.count; i++) {
        int32_t id = replicas.ids[i];
        if (!node_ids_contain(candidates, id) || !may_lead(edit, id)) continue;
        if (demotion_of(edit->image, id).level == DEMOTION_NONE && !reach_is_silent(edit->reach, id)) return id;
        if (best == NO_LEADER || is_less_demoted(edit, id, best)) best = id;
    }
    return best;
}

static void become_whole_isr(struct partition_edit *edit, int32_t leader, bool is_unclean)
{
    edit->after.leader = leader;
    edit->after.isr[0] = leader;
    edit->after.isr_count = 1;
    if (is_unclean) {
        edit->after.elr_count = 0;
        edit->after.recovering = edit->is_unclean = true;
        return;
    }
    remove_id(edit->after.elr, &edit->after.elr_count, leader);
    if (effective_edit_minimum(edit) <= 1) edit->after.elr_count = 0;
}

/* NULL unless the replica has reported its log, and may lead. */
static const struct log_report *candidate_log(const struct partition_edit *edit, int32_t broker_id)
{
    return may_lead(edit, broker_id) ? log_report_of(edit->logs, edit->image, broker_id) : NULL;
}

/* Of equal logs, the first in the order of preference. Sets *count to the number of candidates. */
static const struct log_report *longest_log(const struct partition_edit *edit, struct node_ids replicas, uint32_t *count)
{
    const struct log_report *longest = NULL;
    *count = 0;
    for (uint32_t i = 0; i < replicas.count; i++) {
        const struct log_report *log = candidate_log(edit, replicas.ids[i]);
        if (!log) continue;
        ++*count;
        if (!longest || (log_report_is_ahead(log, longest) && !MUTANT("first_log_wins_election"))) longest = log;
    }
    return longest;
}

/* E4, with log.flush.policy=os. */
static int32_t longest_after_crashes(const struct partition_edit *edit)
{
    uint32_t count = 0;
    int32_t last = edit->before->last_known_leader;
    const struct log_report *longest = longest_log(edit, state_replicas(&edit->after), &count);
    if (!longest || image_broker_get(edit->image, longest->broker_id)->is_flushing) return NO_LEADER;
    if (count == edit->after.replica_count) return longest->broker_id;
    /* The wait begins anew with each change, so that a replica whose return has just emptied the ELR has the time to report. */
    bool has_waited = edit->before->elr_count == 0 && edit->logs->partition_epoch == edit->before->partition_epoch &&
                      edit->logs->waited_us >= edit->unclean_recovery_us;
    bool lacks_last_leader = node_ids_contain(state_replicas(&edit->after), last) && !candidate_log(edit, last);
    return has_waited && !lacks_last_leader && longest->last_epoch >= 0 ? longest->broker_id : NO_LEADER;
}

int32_t partition_edit_awaited_replica(const struct partition_edit *edit)
{
    struct node_ids replicas = state_replicas(&edit->after);
    if (edit->before->leader != NO_LEADER) return NO_BROKER;
    for (uint32_t i = 0; i < replicas.count; i++)
        if (may_lead(edit, replicas.ids[i]) && !candidate_log(edit, replicas.ids[i])) return replicas.ids[i];
    return NO_BROKER;
}

/* E4, E12. */
static int32_t unclean_candidate(const struct partition_edit *edit)
{
    bool needs_report = !edit->needs_no_report && !MUTANT("unclean_election_records_no_loss");
    if (edit->is_unclean_allowed) {
        uint32_t count = 0;
        const struct log_report *longest = longest_log(edit, state_replicas(&edit->after), &count);
        if (longest) return longest->broker_id;
        return needs_report ? NO_LEADER : first_of(edit, state_replicas(&edit->after));
    }
    if (edit->after.isr_count || edit->after.elr_count || edit->after.flush_rule != FLUSH_BY_NODE) return NO_LEADER;
    if (edit->after.replica_count > 1) return longest_after_crashes(edit);
    int32_t last = edit->before->last_known_leader;
    const struct image_broker *broker = image_broker_get(edit->image, last);
    if (needs_report && !candidate_log(edit, last)) return NO_LEADER;
    return broker && !broker->is_flushing && may_lead(edit, last) ? last : NO_LEADER;
}

/* E11, and E10 after a rollback. Any member of the ELR may have the most, whether it has crashed or not. The other replicas get the time
 * that a person needs to restart their nodes. */
static bool has_waited_for_whole_elr(const struct partition_edit *edit)
{
    struct node_ids elr = state_elr(&edit->after);
    for (uint32_t i = 0; i < elr.count; i++)
        if (!candidate_log(edit, elr.ids[i])) return false;
    return edit->logs->waited_us >= edit->unclean_recovery_us;
}

/* Under E11 the records at stake are acknowledged ones. They count for more than deleted ones, which may come back with an earlier start.
 */
static bool has_more_than_elr(const struct partition_edit *edit, const struct log_report *log, struct log_report best)
{
    if (edit->after.has_crashed_elr && !MUTANT("earlier_start_bars_longest_log"))
        best.start_offset = min_i64(best.start_offset, log->start_offset);
    if (log->end_offset <= best.end_offset) return false;
    return salvage_awaits_first_leader(edit->image, edit->before) ? log_report_continues(log, &best) : log_report_contains(log, &best);
}

/* E10. NO_LEADER: not yet. */
static int32_t longest_of_elr(const struct partition_edit *edit)
{
    struct node_ids replicas = state_replicas(&edit->after), elr = state_elr(&edit->after);
    uint32_t count = 0;
    const struct log_report *best = longest_log(edit, elr, &count), *longest = best;
    bool have_all_reported = true, has_waited = false, follows_rollback = salvage_awaits_first_leader(edit->image, edit->before);
    if (!best) return edit->elects_at_once && !edit->after.has_crashed_elr ? first_of(edit, elr) : NO_LEADER;
    int64_t reported_us = edit->logs->since_us + edit->logs->waited_us;
    bool awaits_running = false;
    for (uint32_t i = 0; i < elr.count; i++) awaits_running |= may_lead(edit, elr.ids[i]) && !candidate_log(edit, elr.ids[i]);
    for (uint32_t i = 0; i < replicas.count; i++) {
        const struct log_report *log = candidate_log(edit, replicas.ids[i]);
        have_all_reported &= log != NULL;
        if (!log) continue;
        if (node_ids_contain(elr, log->broker_id))
            has_waited |= (!log->has_crashed && !awaits_running) || reported_us - log->first_us >= CRASHED_WAIT_US;
        if (has_more_than_elr(edit, log, *best) && log_report_is_ahead(log, longest)) longest = log;
    }
    bool needs_all = edit->after.has_crashed_elr && !edit->is_unclean_allowed && !MUTANT("crashed_elr_waits_for_nobody");
    if (follows_rollback || needs_all) has_waited = has_waited_for_whole_elr(edit);
    return have_all_reported || has_waited || (edit->elects_at_once && !needs_all) ? longest->broker_id : NO_LEADER;
}

/* For a leader that could stay. */
static bool has_better_leader(const struct partition_edit *edit)
{
    if (!edit->wants_preferred && !edit->replaces_demoted) return false;
    int32_t best = first_of(edit, state_isr(&edit->after)), leader = edit->after.leader;
    if (reach_is_silent(edit->reach, best)) return false;
    return (edit->wants_preferred && best == edit->after.replicas[0] && best != leader) ||
           (edit->replaces_demoted && is_less_demoted(edit, best, leader));
}

/* E3, E4, E9. */
static void elect(struct partition_edit *edit)
{
    struct partition_state *after = &edit->after;
    bool can_keep = may_lead(edit, after->leader) && node_ids_contain(state_isr(after), after->leader);
    if (can_keep && !has_better_leader(edit)) return;
    if (can_keep && after->leader_acks != LEADER_ACKS_OFF && !edit->elects_at_once && !MUTANT("handover_ignores_leader_acks")) {
        after->leader_acks = LEADER_ACKS_ENDING;
        return;
    }
    after->leader = first_of(edit, state_isr(after));
    if (after->leader != NO_LEADER) return;
    int32_t eligible = first_of(edit, state_elr(after));
    if (eligible != NO_LEADER) {
        if ((after->replica_count > 1 && !MUTANT("first_of_elr_leads")) || after->has_crashed_elr) eligible = longest_of_elr(edit);
        edit->is_from_elr = eligible != NO_LEADER;
        if (edit->is_from_elr) become_whole_isr(edit, eligible, after->has_crashed_elr);
        return;
    }
    int32_t unclean = unclean_candidate(edit);
    if (unclean != NO_LEADER) become_whole_isr(edit, unclean, true);
}

/* ---- E8 ---- */

static int32_t first_refusing(const struct partition_edit *edit, struct node_ids replicas)
{
    for (uint32_t i = 0; i < replicas.count; i++) {
        const struct log_report *log = candidate_log(edit, replicas.ids[i]);
        bool is_complete =
            node_ids_contain(state_isr(&edit->after), replicas.ids[i]) || node_ids_contain(state_elr(&edit->after), replicas.ids[i]);
        if (log && log->refuses_truncation && (is_complete || !log->lacks_only_oldest)) return log->broker_id;
    }
    return NO_BROKER;
}

static bool awaits_more_refusals(const struct partition_edit *edit)
{
    struct node_ids replicas = state_replicas(&edit->after);
    for (uint32_t i = 0; i < replicas.count && edit->logs->waited_us < REFUSAL_WAIT_US; i++) {
        int32_t id = replicas.ids[i];
        if (id != edit->before->leader && may_lead(edit, id) && !candidate_log(edit, id)) return true;
    }
    return false;
}

int32_t partition_edit_obey_refusal(struct partition_edit *edit)
{
    struct partition_state *after = &edit->after;
    int32_t refusing = first_refusing(edit, state_replicas(after));
    if (after->leader == NO_LEADER || refusing == NO_BROKER) return NO_BROKER;
    int32_t complete = first_refusing(edit, state_isr(after));
    if (complete == NO_BROKER) complete = first_refusing(edit, state_elr(after));
    if (complete == NO_BROKER && after->elr_count == 0 && awaits_more_refusals(edit)) return NO_BROKER;
    edit->is_isr_dropped = true;
    if (complete != NO_BROKER) {
        become_whole_isr(edit, complete, after->has_crashed_elr && node_ids_contain(state_elr(after), complete));
        return complete;
    }
    after->isr_count = 0;
    if (after->elr_count > 0) return refusing;
    uint32_t count = 0;
    refusing = longest_log(edit, state_replicas(after), &count)->broker_id;
    become_whole_isr(edit, refusing, true);
    return refusing;
}

static const char *why_not_elected(const struct partition_edit *edit, int32_t broker_id)
{
    const struct image_broker *broker = image_broker_get(edit->image, broker_id);
    if (!broker) return "is not registered";
    if (is_offline(edit, broker_id)) return "has it in a log directory that failed";
    if (may_lead(edit, broker_id) && edit->after.leader != NO_LEADER && is_less_demoted(edit, edit->after.leader, broker_id))
        return "is demoted";
    if (may_lead(edit, broker_id) && edit->after.leader != NO_LEADER && reach_is_silent(edit->reach, broker_id))
        return "does not reach the active controller";
    if (may_lead(edit, broker_id))
        return edit->after.leader == NO_LEADER ? "may lack acknowledged records, and unclean election is off" : "is not in sync";
    if (broker->fenced) return "is fenced";
    return broker->in_controlled_shutdown ? "is shutting down" : "is leaving";
}

void partition_edit_explain(const struct partition_edit *edit)
{
    const struct partition_state *after = &edit->after;
    bool has_leader = after->leader != NO_LEADER;
    char reasons[600] = "";
    size_t used = 0;
    for (uint32_t i = 0; i < (has_leader ? 1 : after->replica_count) && used < sizeof reasons; i++)
        used += (size_t)snprintf(reasons + used, sizeof reasons - used, "%sbroker %d %s", i ? "; " : "", after->replicas[i],
                                 why_not_elected(edit, after->replicas[i]));
    refusal_log_write(edit->refusals, REFUSAL_ELECTION, "%s-%d %s: %s", edit->topic->name, edit->partition,
                      has_leader ? "does not get its preferred leader" : "gets no leader", reasons);
}

/* Whether a running broker has a replica. If none has, the line about offline partitions (controller_news.c) says enough. */
static bool has_running_replica(const struct partition_edit *edit)
{
    for (uint32_t i = 0; i < edit->after.replica_count; i++)
        if (may_lead(edit, edit->after.replicas[i]) || is_offline(edit, edit->after.replicas[i])) return true;
    return false;
}

static bool awaits_unclean_report(const struct partition_edit *edit)
{
    struct partition_edit hasty = *edit;
    hasty.needs_no_report = true;
    return unclean_candidate(&hasty) != NO_LEADER;
}

/* ---- reassignment ---------------------------------------------------------------------------------------------------- */

static void remove_all(int32_t *ids, uint32_t *count, struct node_ids gone)
{
    for (uint32_t i = 0; i < gone.count; i++) remove_id(ids, count, gone.ids[i]);
}

static uint32_t without(int32_t *out, struct node_ids ids, struct node_ids excluded)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < ids.count; i++)
        if (!node_ids_contain(excluded, ids.ids[i])) out[count++] = ids.ids[i];
    return count;
}

/* A replica that left ISR or ELR held committed records. Then as many must stay as an acknowledgement promises (E1, E6). */
static bool keeps_enough(const struct partition_edit *edit)
{
    const struct partition_state *after = &edit->after;
    bool has_lost = after->isr_count < edit->before->isr_count || after->elr_count < edit->before->elr_count;
    return !has_lost || (int32_t)after->isr_count >= effective_edit_minimum(edit);
}

bool partition_edit_reassign(struct partition_edit *edit, struct node_ids target)
{
    struct partition_state *after = &edit->after;
    int32_t first[REPLICAS_MAX], leaving[REPLICAS_MAX];
    struct node_ids adding_now = {after->adding, after->adding_count};
    ASSERT(target.count > 0 && target.count <= REPLICAS_MAX);
    /* Replicas that an earlier reassignment was adding, and this one does not want, leave at once. */
    uint32_t leaving_count = without(leaving, adding_now, target);
    struct node_ids began_with = {first, without(first, state_replicas(after), adding_now)};
    after->adding_count = without(after->adding, target, began_with);
    after->removing_count = without(after->removing, began_with, target);
    ASSERT(target.count + after->removing_count <= REPLICAS_MAX);
    memcpy(after->replicas, target.ids, target.count * sizeof *target.ids);
    memcpy(after->replicas + target.count, after->removing, after->removing_count * sizeof *after->removing);
    after->replica_count = target.count + after->removing_count;
    remove_all(after->isr, &after->isr_count, (struct node_ids){leaving, leaving_count});
    remove_all(after->elr, &after->elr_count, (struct node_ids){leaving, leaving_count});
    return keeps_enough(edit);
}

bool partition_edit_revert(struct partition_edit *edit)
{
    struct partition_state *after = &edit->after;
    struct node_ids adding = {after->adding, after->adding_count};
    remove_all(after->replicas, &after->replica_count, adding);
    remove_all(after->isr, &after->isr_count, adding);
    remove_all(after->elr, &after->elr_count, adding);
    after->adding_count = after->removing_count = 0;
    ASSERT(after->replica_count > 0);
    return keeps_enough(edit);
}

/* Removes the last replicas of `from` that `spared` lacks, until the partition has `factor`. */
static void remove_surplus(struct partition_state *after, struct node_ids from, struct node_ids spared, uint32_t factor)
{
    for (uint32_t i = from.count; i-- > 0 && after->replica_count > factor;) {
        int32_t id = from.ids[i];
        if (node_ids_contain(spared, id)) continue;
        remove_id(after->replicas, &after->replica_count, id);
        remove_id(after->isr, &after->isr_count, id);
        remove_id(after->elr, &after->elr_count, id);
    }
}

void partition_edit_cut_short(struct partition_edit *edit)
{
    struct partition_state *after = &edit->after;
    const struct image_partition *before = edit->before;
    const uint32_t factor = after->replica_count - after->adding_count;
    int32_t ids[REPLICAS_MAX];
    struct node_ids outside_isr = {ids, without(ids, image_replicas(before), image_isr(before))};
    remove_surplus(after, outside_isr, image_elr(before), factor);
    remove_surplus(after, image_elr(before), (struct node_ids){0}, factor);
    remove_surplus(after, image_isr(before), (struct node_ids){&before->leader, 1}, factor);
    after->adding_count = after->removing_count = 0;
    ASSERT(after->replica_count == factor);
}

/* E6. */
static void complete_reassignment(struct partition_edit *edit)
{
    struct partition_state *after = &edit->after;
    struct node_ids removing = {after->removing, after->removing_count};
    int32_t staying[REPLICAS_MAX];
    if (after->adding_count + after->removing_count == 0) return;
    for (uint32_t i = 0; i < after->adding_count; i++)
        if (!node_ids_contain(state_isr(after), after->adding[i])) return;
    uint32_t staying_count = without(staying, state_isr(after), removing), replica_count = after->replica_count - removing.count;
    /* A late fetch may have brought in a replica whose directory is offline. It holds nothing that could replace the others. */
    for (uint32_t i = 0; i < staying_count; i++)
        if (is_offline(edit, staying[i])) return;
    uint32_t minimum = (uint32_t)edit->min_isr < replica_count ? (uint32_t)edit->min_isr : replica_count;
    if (staying_count < minimum) return;
    remove_all(after->replicas, &after->replica_count, removing);
    remove_all(after->isr, &after->isr_count, removing);
    remove_all(after->elr, &after->elr_count, removing);
    after->adding_count = after->removing_count = 0;
}

static bool is_reassignment_changed(const struct partition_edit *edit)
{
    const struct image_reassignment *before = image_reassignment_get(edit->image, edit->topic->id, edit->partition);
    const struct partition_state *after = &edit->after;
    return !node_ids_equal(state_replicas(after), image_replicas(edit->before)) ||
           !node_ids_equal((struct node_ids){after->adding, after->adding_count}, image_adding(before)) ||
           !node_ids_equal((struct node_ids){after->removing, after->removing_count}, image_removing(before));
}

/* ---- the end --------------------------------------------------------------------------------------------------------- */

static bool is_changed(const struct partition_edit *edit)
{
    const struct image_partition *before = edit->before;
    const struct partition_state *after = &edit->after;
    return edit->moves_on || after->leader != before->leader || after->recovering != before->recovering ||
           after->flush_rule != before->flush_rule || after->has_crashed_elr != before->has_crashed_elr ||
           after->leader_acks != before->leader_acks || after->last_known_leader != before->last_known_leader ||
           !node_ids_equal(state_isr(after), image_isr(before)) || !node_ids_equal(state_elr(after), image_elr(before)) ||
           is_reassignment_changed(edit);
}

static bool loses_replica(const struct partition_edit *edit)
{
    if (MUTANT("removal_without_leader_epoch")) return false;
    struct node_ids before = image_replicas(edit->before);
    for (uint32_t i = 0; i < before.count; i++)
        if (!node_ids_contain(state_replicas(&edit->after), before.ids[i])) return true;
    return false;
}

/* E5, E11. */
static int32_t next_leader_epoch(const struct partition_edit *edit)
{
    bool has_new_rule = edit->after.flush_rule != edit->before->flush_rule && flush_rule_risks_records(edit->after.flush_rule) &&
                        !MUTANT("flush_rule_without_leader_epoch");
    bool is_new = edit->after.leader != edit->before->leader || loses_replica(edit) || has_new_rule;
    return edit->before->leader_epoch + is_new;
}

bool partition_edit_finish(struct partition_edit *edit)
{
    const struct image_partition *before = edit->before;
    struct partition_state *after = &edit->after;
    leave_offline(edit);
    complete_reassignment(edit);
    derive_elr(edit);
    elect(edit);
    bool is_stuck = after->leader == NO_LEADER && first_of(edit, state_elr(after)) == NO_LEADER; /* E10 only waits */
    if (is_stuck && has_running_replica(edit) && !awaits_unclean_report(edit)) partition_edit_explain(edit);
    if (after->leader == NO_LEADER && after->isr_count > 0) { /* late fetches brought in only replicas whose directory is offline */
        after->isr_count = 0;
        derive_elr(edit);
    }
    after->has_new_replicas = !node_ids_equal(state_replicas(after), image_replicas(before));
    if (after->leader != NO_LEADER)
        after->last_known_leader = NO_BROKER;
    else if (before->leader != NO_LEADER)
        after->last_known_leader = before->leader;
    if (edit->is_isr_dropped || (edit->is_dropped_empty && after->last_known_leader == edit->dropped)) after->last_known_leader = NO_BROKER;
    if (after->leader != before->leader) after->leader_acks = LEADER_ACKS_OFF;
    if (after->elr_count == 0) after->has_crashed_elr = false;
    if (!is_changed(edit)) return false;
    after->leader_epoch = next_leader_epoch(edit);
    after->partition_epoch = before->partition_epoch + 1;
    if (edit->is_unclean) after->unclean_epoch = after->leader_epoch;
    bool is_from_elr = edit->is_from_elr || node_ids_contain(image_elr(before), after->leader);
    if (is_from_elr) after->elr_epoch = after->leader_epoch;
    ASSERT_IMPLIES(after->leader != NO_LEADER, node_ids_contain(state_isr(after), after->leader));
    ASSERT_IMPLIES((int32_t)after->isr_count >= effective_edit_minimum(edit), after->elr_count == 0);
    return true;
}

/* Whether the leadership moves away from a live broker. What the new leader may do then depends on when the old one knows. */
static bool is_edit_handed_over(const struct partition_edit *edit)
{
    int32_t from = edit->before->leader, to = edit->after.leader;
    return from != to && from != NO_LEADER && to != NO_LEADER && image_is_active(edit->image, from);
}

/* E12. The time must rise, because coordinators tell by it which commits came before. A leader goes on behind what the object store has. */
static void record_loss(const struct partition_edit *edit, struct records *records)
{
    const struct partition_state *after = &edit->after;
    const struct log_report *log = log_report_of(edit->logs, edit->image, after->leader);
    if (MUTANT("loss_is_not_recorded") || (!log && MUTANT("unclean_election_records_no_loss"))) return;
    ASSERT(log);
    const struct log_losses *earlier = image_losses_get(edit->topic, edit->partition);
    const struct image_tier *tier = image_tier_get(edit->image, edit->topic->id, edit->partition);
    struct log_loss loss = {.leader_epoch = after->leader_epoch,
                            .end_offset = max_i64(log->end_offset, tier->is_on ? tier->end : 0),
                            .wall_ms = max_i64(edit->wall_ms, earlier ? earlier->items[earlier->count - 1].wall_ms + 1 : 0)};
    records_add_log_loss(records, edit->topic->id, edit->partition, loss);
}

bool partition_edit_commit(struct partition_edit *edit, struct records *records)
{
    if (!partition_edit_finish(edit)) return false;
    records->announce |= is_edit_handed_over(edit);
    records_add_partition_change(records, edit->topic->id, edit->partition, &edit->after);
    if (edit->is_unclean) record_loss(edit, records);
    return true;
}
