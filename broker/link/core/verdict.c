/* Finds what differs between a copy and its source, and which of that is a loss. */
#include "broker/link/core/verdict.h"

#include "broker/link/core/settings.h"
#include "common/assert.h"
#include "common/checked.h"

#define BURST_MS      1000 /* batches that are closer count as one */
#define RHYTHM_PAUSES 3

static bool is_promotion(const struct verdict *verdict) { return verdict->step <= STEP_PROMOTION; }

/* ---- topics ---- */

static void add_range(struct verdict *verdict, struct difference difference, int64_t first, int64_t end)
{
    difference.first = first;
    difference.end = end;
    if (first >= 0 && first < end) verdict_add_difference(verdict, difference);
}

bool verdict_has_keys_before_gap(const struct verdict_topic *topic, int32_t partition, int64_t gap_start)
{
    return topic->is_compacted && topic->logs[partition].start < gap_start;
}

/* The link will copy the source's last records. If the source has deleted the first of them, that leaves a gap. */
static void foresee_last_copy(struct verdict_log *log)
{
    ASSERT(log->gaps.count <= LINK_GAPS_MAX);
    if (log->start < log->end && log->end < log->source_start)
        log->gaps.at[log->gaps.count++] = (struct link_gap){log->end, log->source_start};
    log->end = max_i64(log->end, log->source_end);
}

static void judge_log(struct verdict *verdict, const struct verdict_topic *topic, int32_t partition)
{
    const struct verdict_log *log = &topic->logs[partition];
    struct difference found = {DIFFERENCE_NEW_RECORDS, true, topic, .partition = partition};
    if (topic->fate == TOPIC_COPIED) add_range(verdict, found, log->end == 0 ? log->emptied_at : log->end, log->source_end);
    /* No link watches the history of such a topic, so the source may have taken other records in place of those that it has lost. */
    found.kind = DIFFERENCE_SHORTER_SOURCE;
    if (topic->fate == TOPIC_COPIED && topic->was_own && verdict->step <= STEP_PROMOTION && log->source_end != VERDICT_NONE)
        add_range(verdict, found, log->source_end, log->end);
    if (!topic->is_in_step) return;
    /* Each cluster deletes whole segments, and theirs end at other offsets. A group that has yet to read these is a loss of its own. */
    found.kind = DIFFERENCE_OLD_RECORDS;
    found.is_loss = !log->lacks_only_expired && !log->expiry_doubt;
    add_range(verdict, found, log->source_start, min_i64(log->start, log->source_end));
    found.kind = DIFFERENCE_DELETED_KEYS;
    found.is_loss = true;
    if (log->may_have_deleted_keys) verdict_add_difference(verdict, found);
    found.kind = DIFFERENCE_COMPACTED_RECORDS;
    if (log->may_lack_records) verdict_add_difference(verdict, found);
    found.kind = DIFFERENCE_GAP;
    for (const struct link_gap *gap = log->gaps.at; gap < log->gaps.at + log->gaps.count; gap++) {
        found.is_loss = log->first_unread < gap->end || verdict_has_keys_before_gap(topic, partition, gap->start);
        if (gap->end > log->start) add_range(verdict, found, gap->start, gap->end);
    }
}

static void judge_cut(struct verdict *verdict, const struct verdict_topic *topic, int32_t partition)
{
    const struct verdict_log *log = &topic->logs[partition];
    bool has_only_ending = topic->was_own && log->end > 0 && log->log_end == log->cut + 1;
    if (log->cut == VERDICT_NONE || has_only_ending) return;
    add_range(verdict, (struct difference){DIFFERENCE_SET_ASIDE, false, topic, .partition = partition}, max_i64(log->end, log->log_start),
              log->log_end);
}

static void judge_settings(struct verdict *verdict, const struct verdict_topic *topic)
{
    for (size_t i = 0; topic->n_settings > 0 && i < topic->n_source_settings; i++) {
        const Skiff__LinkSetting *theirs = topic->source_settings[i];
        const char *here = link_setting_find(topic->settings, topic->n_settings, theirs->name);
        if (here && strcmp(here, theirs->value) == 0) continue;
        verdict_add_difference(verdict, (struct difference){DIFFERENCE_SETTING, false, topic, VERDICT_NONE, .name = theirs->name,
                                                            .here = here, .source = theirs->value});
    }
}

bool verdict_may_have_new_settings(const struct verdict *verdict)
{
    for (const struct difference *d = verdict->differences; d && d < verdict->differences + verdict->difference_count; d++) {
        if (d->kind != DIFFERENCE_SETTING || d->group || !d->topic->is_in_step || !link_copies_setting(d->name)) continue;
        const char *seen = link_source_setting(d->topic->linked, d->name);
        if (!seen || strcmp(seen, d->source) != 0) return true;
    }
    return false;
}

static void judge_topic(struct verdict *verdict, const struct verdict_topic *topic)
{
    struct difference found = {DIFFERENCE_TOPIC, topic->fate != TOPIC_DELETED && !topic->is_forgotten, topic, .partition = VERDICT_NONE};
    for (int32_t i = 0; i < topic->count; i++) judge_cut(verdict, topic, i);
    if (verdict->step == STEP_REVERSAL && topic->fate == TOPIC_NOT_COPIED) {
        found.is_loss = false;
        verdict_add_difference(verdict, found);
    }
    if (verdict->step > STEP_FAILOVER) return;
    if (topic->fate != TOPIC_COPIED && (topic->is_in_step || topic->fate == TOPIC_NOT_COPIED || topic->fate == TOPIC_REPLACED))
        verdict_add_difference(verdict, found);
    /* With another number of partitions, producers send most keys to another one. */
    found.kind = DIFFERENCE_PARTITION_COUNT;
    if (topic->is_in_step && topic->fate == TOPIC_COPIED && topic->source_count != VERDICT_NONE && topic->source_count != topic->count)
        verdict_add_difference(verdict, found);
    for (int32_t i = 0; i < topic->count; i++) judge_log(verdict, topic, i);
    judge_settings(verdict, topic);
}

/* ---- groups ---- */

static bool is_offset_lost(const struct verdict_offset *offset)
{
    return (offset->source != VERDICT_NONE || offset->is_withdrawn) && (offset->after < offset->source || offset->skips > 0);
}

/* That is right if a consumer has moved here first. Only the operator knows whether one has. */
static bool is_offset_ahead(const struct verdict_offset *offset)
{
    return offset->source != VERDICT_NONE && !offset->is_copied && offset->after > offset->source;
}

/* One partition stands for the topic. */
static void add_first_offset(struct verdict *verdict, const struct verdict_reader *reader, enum difference_kind kind, bool is_loss,
                             bool (*differs)(const struct verdict_offset *offset))
{
    for (int32_t i = 0; i < reader->key.topic->count; i++) {
        if (!differs(&reader->offsets[i])) continue;
        verdict_add_difference(verdict,
                               (struct difference){kind, is_loss, reader->key.topic, i, reader->key.group, .offset = &reader->offsets[i]});
        return;
    }
}

static void judge_group(struct verdict *verdict, const struct verdict_group *group)
{
    /* A share group's start offset does not say whether a consumer here has moved it, or the source has set its own back. */
    bool may_be_stale = is_promotion(verdict) && group->is_share && !group->has_members;
    if (group->still_commits)
        verdict_add_difference(verdict, (struct difference){DIFFERENCE_GROUP_COMMITS, true, .partition = VERDICT_NONE, .group = group});
    for (size_t r = 0; r < group->n_readers; r++) {
        if (is_promotion(verdict)) add_first_offset(verdict, group->readers[r], DIFFERENCE_GROUP_OFFSETS, true, is_offset_lost);
        if (verdict->step <= STEP_FAILOVER)
            add_first_offset(verdict, group->readers[r], DIFFERENCE_GROUP_AHEAD, may_be_stale, is_offset_ahead);
    }
}

static void find_first_unread(const struct verdict *verdict)
{
    MAP_FOR_EACH (&verdict->readers, const struct verdict_reader, reader)
        for (int32_t i = 0; i < reader->key.topic->count; i++) {
            const struct verdict_offset *offset = &reader->offsets[i];
            struct verdict_log *log = &reader->key.topic->logs[i];
            bool counts = is_promotion(verdict) ? offset->source != VERDICT_NONE : offset->after != VERDICT_NONE;
            if (counts) log->first_unread = min_i64(log->first_unread, offset->after);
        }
}

/* ---- ACLs ---- */

static void judge_acls(struct verdict *verdict, bool is_here)
{
    const struct acl *lists[] = {verdict->source_acls, verdict->acls};
    const size_t counts[] = {verdict->source_acl_count, verdict->acl_count};
    uint64_t *hashes = arena_calloc(verdict->arena, counts[0] + counts[1], sizeof *hashes), *next = hashes + counts[!is_here];
    LOCAL_MAP(seen, verdict->groups.seed);
    for (size_t i = 0; i < counts[!is_here]; i++) hashes[i] = link_acl_hash(&lists[!is_here][i]);
    link_acls_put_hashes(&seen, hashes, counts[!is_here]);
    for (size_t i = 0; i < counts[is_here]; i++, next++) {
        *next = link_acl_hash(&lists[is_here][i]);
        if (map_get(&seen, MAP_KEY(next))) continue;
        map_put(&seen, MAP_KEY(next), next);
        verdict_add_difference(
            verdict, (struct difference){DIFFERENCE_ACL, .partition = VERDICT_NONE, .acl = &lists[is_here][i], .is_only_here = is_here});
    }
}

void verdict_judge(struct verdict *verdict)
{
    ASSERT_IMPLIES(is_promotion(verdict), verdict->is_source_known);
    VERDICT_EACH(topic, verdict)
    for (int32_t i = 0; verdict->step == STEP_PROMOTION_PLANNED && topic->is_in_step && topic->fate == TOPIC_COPIED && i < topic->count;
         i++)
        foresee_last_copy(&topic->logs[i]);
    verdict_plan_offsets(verdict);
    find_first_unread(verdict);
    VERDICT_EACH(topic, verdict)
    {
        ASSERT_IMPLIES(topic->is_in_step, topic->is_selected && topic->fate != TOPIC_NOT_COPIED);
        if (topic->is_selected) judge_topic(verdict, topic);
    }
    MAP_FOR_EACH (&verdict->groups, const struct verdict_group, group) judge_group(verdict, group);
    judge_acls(verdict, false);
    judge_acls(verdict, true);
}

/* ---- clients that still run at the source ---- */

bool verdict_may_have_readers(const struct verdict *verdict)
{
    MAP_FOR_EACH (&verdict->readers, const struct verdict_reader, reader)
        for (int32_t i = 0; !reader->key.group->is_share && i < reader->key.topic->count; i++)
            if (reader->offsets[i].source != VERDICT_NONE && reader->offsets[i].source < reader->key.topic->logs[i].source_end) return true;
    return false;
}

/* It does not depend on the order of the topics. */
static uint64_t hash_source_offsets(const struct verdict_group *group)
{
    uint64_t sum = 0;
    for (size_t r = 0; group && r < group->n_readers; r++) {
        const struct verdict_reader *reader = group->readers[r];
        uint64_t topic = map_hash(0, slice_str(reader->key.topic->name));
        for (int32_t i = 0; i < reader->key.topic->count; i++)
            if (reader->offsets[i].source != VERDICT_NONE) sum += map_hash(topic + (uint64_t)i, MAP_KEY(&reader->offsets[i].source));
    }
    return sum;
}

bool verdict_note_commits(struct verdict *verdict, const struct verdict *earlier)
{
    bool is_any = false;
    MAP_FOR_EACH (&verdict->groups, struct verdict_group, group) {
        uint64_t hash = hash_source_offsets(group);
        group->still_commits = hash != 0 && hash != hash_source_offsets(map_get(&earlier->groups, group->name));
        is_any |= group->still_commits;
    }
    return is_any;
}

int64_t verdict_rhythm_ms(const int64_t *timestamps, size_t count)
{
    int64_t shortest = INT64_MAX, longest = 0;
    int pauses = 0;
    for (size_t i = count; i > 1 && pauses < RHYTHM_PAUSES; i--) {
        if (timestamps[i - 1] < 0 || timestamps[i - 2] < 0) return 0;
        int64_t pause = timestamps[i - 1] - timestamps[i - 2];
        if (pause < BURST_MS) continue;
        shortest = min_i64(shortest, pause);
        longest = max_i64(longest, pause);
        pauses++;
    }
    return pauses == RHYTHM_PAUSES && longest <= RHYTHM_MS_MAX && 2 * longest <= 3 * shortest ? longest : 0;
}
