/* Where each group is after a step (verdict.h), and what it then repeats or skips. */
#include "broker/link/core/verdict.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mutant.h"
#include "proto/pb.h"

/* ---- moments ---- */

/* A second failover must judge as the first did, though that has put all names among the ended ones. */
static bool is_topic_expected(const Skiff__Link *link, const char *name)
{
    Skiff__Link open = *link;
    if (link_has_ended(link)) open.n_ended_topics = 0;
    return link_wants_topic(&open, slice_str(name));
}

/* NULL: the topic was deleted here, or is no longer linked. */
static struct verdict_topic *find_moment_topic(const struct verdict *verdict, const Skiff__LinkMomentTopic *listed)
{
    struct verdict_topic *topic = verdict_find_topic(verdict, slice_str(listed->name));
    struct uuid id;
    return topic && topic->linked && pb_uuid(listed->id, &id) && uuid_equal(id, topic->id) ? topic : NULL;
}

static bool has_reached_moment(const struct verdict *verdict, const struct verdict_topic *topic, const Skiff__LinkMomentTopic *listed)
{
    /* An earlier run with --exact has emptied the logs that began at the moment's end. */
    bool may_be_emptied = verdict->is_exact && (topic->linked->is_paused || topic->linked->has_ended);
    if (listed->n_ends > (size_t)topic->count) return false;
    for (size_t i = 0; i < listed->n_ends; i++) {
        int64_t end = topic->logs[i].end;
        /* The copy had reached the moment when that was stored, and each cut since has put its topic into LinkAhead. */
        bool is_short = end == VERDICT_NONE ? topic->is_ahead : end < listed->ends[i];
        if (is_short && !(end == 0 && may_be_emptied)) return false;
    }
    return true;
}

/* The name of a topic that lacks records of the moment, or NULL. */
static const char *find_short_topic(const struct verdict *verdict, const Skiff__LinkMoment *moment)
{
    for (size_t t = 0; t < moment->n_topics; t++) {
        const Skiff__LinkMomentTopic *listed = moment->topics[t];
        const struct verdict_topic *topic = find_moment_topic(verdict, listed);
        if (topic ? !has_reached_moment(verdict, topic, listed) : is_topic_expected(verdict->link, listed->name)) return listed->name;
    }
    return NULL;
}

static const Skiff__LinkMoment *newest_moment(const struct verdict *verdict)
{
    return verdict->later_moment ? verdict->later_moment : verdict->exact_moment;
}

static void choose_moment(struct verdict *verdict)
{
    const Skiff__LinkMoment *moments[] = {verdict->is_exact ? NULL : verdict->later_moment, verdict->exact_moment};
    if (newest_moment(verdict) && find_short_topic(verdict, newest_moment(verdict))) verdict->is_ahead = true;
    if (!verdict->is_exact && (!verdict->is_ahead || verdict->keeps_offsets)) return;
    for (int i = 0; i < 2 && !verdict->moment; i++)
        if (moments[i] && (verdict->is_exact || !find_short_topic(verdict, moments[i]))) verdict->moment = moments[i];
}

/* A group that has no offsets here, because they have expired or went with a deleted topic, is known only from the moments. */
static void take_moment_offsets(struct verdict *verdict, const Skiff__LinkMoment *moment)
{
    for (size_t g = 0; moment && g < moment->n_groups; g++) {
        const Skiff__LinkMomentGroup *listed = moment->groups[g];
        if (!link_wants_group(verdict->link, slice_str(listed->name))) continue;
        struct verdict_group *group = verdict_open_group(verdict, slice_str(listed->name));
        if (group->coordinator == VERDICT_NONE) group->is_share = listed->is_share;
        for (size_t i = 0; i < listed->n_offsets; i++) {
            const Skiff__LinkMomentOffset *stored = listed->offsets[i];
            const struct verdict_topic *topic =
                stored->topic < moment->n_topics ? verdict_find_topic(verdict, slice_str(moment->topics[stored->topic]->name)) : NULL;
            if (!topic || !topic->is_in_step || stored->partition < 0 || stored->partition >= topic->count) continue;
            struct verdict_reader *reader = verdict_open_reader(verdict, group, topic);
            struct verdict_offset *offset = &reader->offsets[stored->partition];
            reader->is_in_moment = true;
            if (stored->offset < 0) continue;
            if (moment == verdict->moment) offset->moment = stored;
            if (moment == newest_moment(verdict)) offset->last_seen = stored->offset;
        }
    }
}

/* `listed` is NULL for a topic that is newer than the moment. */
static const char *cut_topic_at_moment(struct verdict *verdict, struct verdict_topic *topic, const Skiff__LinkMomentTopic *listed)
{
    for (int32_t i = 0; i < topic->count; i++) {
        struct verdict_log *log = &topic->logs[i];
        int64_t end = listed && (size_t)i < listed->n_ends ? max_i64(listed->ends[i], 0) : 0;
        if (log->end == VERDICT_NONE) return ARENA_TEXT(verdict->arena, "%s-%d has no leader here", topic->name, i);
        if (log->end <= end || MUTANT("exact_failover_cuts_nothing")) continue;
        if (topic->linked->has_ended)
            return ARENA_TEXT(verdict->arena, "the link of %s-%d has ended already, at offset %lld instead of %lld", topic->name, i,
                              (long long)log->end, (long long)end);
        /* If all that it had then has been deleted, an empty log is exact. */
        if (end > log->log_start && end < log->lowest_cut)
            return ARENA_TEXT(verdict->arena, "%s-%d is compacted beyond offset %lld, where it ended at the last exact moment", topic->name,
                              i, (long long)end);
        verdict_cut(log, end);
    }
    return NULL;
}

const char *verdict_cut_at_moment(struct verdict *verdict)
{
    const Skiff__LinkMoment *moment = verdict->exact_moment;
    ASSERT(verdict->step == STEP_FAILOVER && verdict->is_exact);
    if (!moment) return "the link has stored no exact moment. That needs Kafka 3.0 or Skiff, and Describe on all transactional ids";
    const char *why = find_short_topic(verdict, moment);
    if (why) return ARENA_TEXT(verdict->arena, "topic %s lacks records that it had at the last exact moment", why);
    const Skiff__LinkMomentTopic **listed = arena_calloc(verdict->arena, verdict->topic_count, sizeof(void *));
    for (size_t t = 0; t < moment->n_topics; t++) {
        const struct verdict_topic *topic = find_moment_topic(verdict, moment->topics[t]);
        if (topic) listed[topic - verdict->topics] = moment->topics[t];
    }
    /* An older topic that the moment lacks is one that the source had deleted, and it stays. */
    VERDICT_EACH(topic, verdict)
    if (!why && topic->is_in_step && (listed[topic - verdict->topics] || topic->linked->began_ms > moment->wall_ms))
        why = cut_topic_at_moment(verdict, topic, listed[topic - verdict->topics]);
    return why;
}

/* ---- the offset after each step ---- */

struct offset_place {
    const struct verdict *verdict;
    const struct verdict_reader *reader;
    const struct verdict_log *log;
    bool is_linked;    /* the link copies the group */
    bool is_at_source; /* it has an offset in the topic there */
    bool is_running;   /* it has members here, and none of its offsets in the topic is a copy */
};

static bool is_consumers_own(const struct verdict_offset *offset) { return offset->before != VERDICT_NONE && !offset->is_copied; }

static int64_t offset_after_last_copy(const struct offset_place *at, const struct verdict_offset *offset)
{
    if (offset->source == VERDICT_NONE || at->reader->is_assigned) return offset->before;
    return offset->is_copied ? offset->source : max_i64(offset->before, offset->source);
}

/* A consumer whose offset is missing or out of range begins at the log's end, unless it is set up otherwise. */
static int64_t offset_after_failover(const struct offset_place *at, const struct verdict_offset *offset)
{
    const struct verdict *verdict = at->verdict;
    const struct verdict_log *log = at->log;
    bool goes_back = !at->reader->key.topic->ended_earlier && (verdict->is_exact || (verdict->is_ahead && !verdict->keeps_offsets));
    int64_t after = offset->before, stored = offset->moment ? offset->moment->offset : 0;
    /* After the first run, consumers may have read what producers have written here. */
    int64_t limit = at->reader->key.topic->was_own && !offset->is_copied ? max_i64(log->log_end, log->end) : log->end;
    if (MUTANT("failover_keeps_offsets")) goes_back = verdict->is_exact;
    if (!at->is_linked || at->is_running) return verdict->is_exact && log->end != VERDICT_NONE && after > limit ? log->end : after;
    if (after == VERDICT_NONE)
        after = goes_back ? stored : max_i64(offset->last_seen, 0);
    else if (offset->is_copied && goes_back)
        after = verdict->is_exact ? stored : min_i64(after, stored);
    if (log->end == VERDICT_NONE) return after == offset->before || after > 0 ? after : VERDICT_NONE;
    if (after > limit || (after != offset->before && after > log->end)) after = log->end;
    after = max_i64(after, log->start);
    ASSERT(after >= log->start && after <= max_i64(limit, log->start));
    ASSERT_IMPLIES(offset->before >= log->start && !verdict->is_exact, after <= offset->before);
    ASSERT_IMPLIES(!offset->is_copied && offset->before >= log->start && offset->before <= limit, after == offset->before);
    return after;
}

/* Other records will get the offsets above a cut. And what consumers have read in a drill, the source's consumers have not. */
static int64_t offset_after_cut(const struct offset_place *at, const struct verdict_offset *offset)
{
    const struct verdict_group *group = at->reader->key.group;
    if (offset->before == VERDICT_NONE || at->log->cut == VERDICT_NONE) return offset->before;
    int64_t after = min_i64(offset->before, at->log->cut);
    if (at->verdict->step != STEP_FOLLOW || !at->is_linked || !group->is_source_known) return after;
    if (offset->source != VERDICT_NONE) return min_i64(after, offset->source);
    return offset->is_copied ? after : min_i64(after, max_i64(at->log->log_start, 0));
}

/* ---- what that costs ---- */

/* The offset up to which the group has done its work, as far as that is known. */
static int64_t offset_of_work(const struct verdict_offset *offset)
{
    bool may_have_moved = !offset->is_copied && offset->before > offset->source;
    if (offset->source != VERDICT_NONE) return may_have_moved ? offset->before : offset->source;
    return offset->before != VERDICT_NONE ? offset->before : offset->last_seen;
}

static void count_repeats_and_skips(const struct offset_place *at, struct verdict_offset *offset)
{
    const struct verdict_log *log = at->log;
    offset->is_withdrawn = at->verdict->step <= STEP_FAILOVER && at->is_linked && at->reader->key.group->is_source_known &&
                           offset->is_copied && offset->source == VERDICT_NONE && log->source_start != VERDICT_NONE;
    /* At the source, a group without an offset may begin at the log's start. */
    int64_t done = offset->is_withdrawn ? log->source_start : offset_of_work(offset), next = offset->after;
    offset->repeats = offset->skips = log->end == VERDICT_NONE ? VERDICT_NONE : 0;
    if (log->end == VERDICT_NONE || done == VERDICT_NONE) return;
    if (at->verdict->step > STEP_FAILOVER) {
        offset->repeats = max_i64(offset->before - next, 0);
        return;
    }
    int64_t end = at->reader->key.topic->was_own ? max_i64(log->end, log->log_end) : log->end;
    if (next < log->start || next > end) next = end;
    offset->repeats = max_i64(min_i64(done, end) - next, 0);
    if (at->verdict->step != STEP_FAILOVER && done < log->source_start) return; /* it is out of range at the source, too */
    offset->skips = max_i64(next - max_i64(done, log->source_start), 0);
    for (size_t i = 0; at->verdict->step == STEP_FAILOVER && i < log->gaps.count; i++)
        offset->skips += max_i64(log->gaps.at[i].end - max_i64(log->gaps.at[i].start, max_i64(done, next)), 0);
}

/* A share group also remembers which records above its start are acknowledged. Setting the start clears that, even to the same value. */
static bool has_void_acknowledgements(const struct offset_place *at)
{
    if (!at->reader->key.group->is_share || at->verdict->step <= STEP_FAILOVER || at->log->cut == VERDICT_NONE) return false;
    bool is_drill = at->verdict->step == STEP_FOLLOW && at->is_linked;
    return is_drill || at->log->log_end > at->log->cut + at->reader->key.topic->was_own; /* the batch that ends a link has no records */
}

/* A failover fills in missing offsets. If they outlasted a drill, the group would get old records after a promotion. */
static bool is_left_by_drill(const struct offset_place *at, const struct verdict_offset *offset)
{
    const struct verdict_group *group = at->reader->key.group;
    if (at->verdict->step != STEP_FOLLOW || !at->is_linked || at->reader->key.topic->fate != TOPIC_COPIED) return false;
    /* A share group's offsets can be deleted only for a whole topic. */
    if (group->is_share && at->is_at_source) return false;
    return group->is_at_source && group->is_source_known && offset->source == VERDICT_NONE && offset->before != VERDICT_NONE;
}

static void plan_offset(const struct offset_place *at, struct verdict_offset *offset)
{
    enum verdict_step step = at->verdict->step;
    if (step == STEP_PROMOTION_PLANNED) offset->after = offset_after_last_copy(at, offset);
    if (step == STEP_PROMOTION) offset->after = offset->before;
    if (step <= STEP_PROMOTION && at->reader->key.group->has_other_type) offset->before = offset->after = VERDICT_NONE;
    if (step == STEP_FAILOVER) offset->after = offset_after_failover(at, offset);
    if (step > STEP_FAILOVER) offset->after = offset_after_cut(at, offset);
    ASSERT_IMPLIES(step > STEP_FAILOVER, offset->after <= offset->before);
    ASSERT_IMPLIES(step < STEP_FAILOVER && is_consumers_own(offset), offset->after >= offset->before);
    offset->needs_deletion = is_left_by_drill(at, offset);
    /* The link would never lower an offset that a consumer has committed. */
    bool is_handed_over = step >= STEP_FOLLOW && at->is_linked && !at->reader->key.group->is_share && is_consumers_own(offset);
    offset->needs_commit = step >= STEP_FAILOVER && offset->after != VERDICT_NONE &&
                           (offset->after != offset->before || is_handed_over || has_void_acknowledgements(at));
}

static struct offset_place place_of_reader(const struct verdict *verdict, const struct verdict_reader *reader)
{
    const struct verdict_group *group = reader->key.group;
    struct offset_place at = {verdict, reader, .is_linked = link_wants_group(verdict->link, group->name), .is_running = group->has_members};
    bool has_offsets = false;
    for (const struct verdict_offset *offset = reader->offsets; offset < reader->offsets + reader->key.topic->count; offset++) {
        at.is_running &= !offset->is_copied;
        has_offsets |= offset->before != VERDICT_NONE;
        at.is_at_source |= offset->source != VERDICT_NONE;
    }
    at.is_running &= has_offsets || reader->is_assigned;
    /* Only a dry run asks the source, so the failover will not know of this group. */
    if (verdict->step == STEP_FAILOVER && !has_offsets && !reader->is_in_moment) at.is_linked = false;
    /* A group that runs only here is no part of a drill. */
    if (verdict->step == STEP_FOLLOW && at.is_running && !at.is_at_source) at.is_linked = false;
    return at;
}

static void plan_group(const struct verdict *verdict, struct verdict_group *group)
{
    if (group->is_hidden) group->n_readers = 0;
    for (size_t r = 0; r < group->n_readers; r++) {
        struct verdict_reader *reader = group->readers[r];
        struct offset_place at = place_of_reader(verdict, reader);
        for (int32_t i = 0; i < reader->key.topic->count; i++) {
            struct verdict_offset *offset = &reader->offsets[i];
            at.log = &reader->key.topic->logs[i];
            plan_offset(&at, offset);
            group->is_blocked |= offset->needs_commit && group->has_members;
            if (group->has_members && verdict->step == STEP_FAILOVER) offset->after = offset->before;
            count_repeats_and_skips(&at, offset);
        }
    }
}

void verdict_plan_offsets(struct verdict *verdict)
{
    if (verdict->step == STEP_FAILOVER) {
        choose_moment(verdict);
        take_moment_offsets(verdict, newest_moment(verdict));
        if (verdict->moment != newest_moment(verdict)) take_moment_offsets(verdict, verdict->moment);
    }
    MAP_FOR_EACH (&verdict->groups, struct verdict_group, group) plan_group(verdict, group);
}
