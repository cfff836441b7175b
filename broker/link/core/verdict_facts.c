/* Holds the facts of a verdict (verdict.h). */
#include "broker/link/core/verdict.h"
#include "common/array.h"
#include "proto/pb_build.h"

#include <stdlib.h>

void verdict_init(struct verdict *verdict, struct arena *arena, enum verdict_step step, const Skiff__Link *link, uint64_t seed)
{
    *verdict = (struct verdict){.arena = arena, .step = step, .link = link};
    map_init(&verdict->groups, seed);
    map_init(&verdict->readers, seed);
}

void verdict_deinit(struct verdict *verdict)
{
    map_deinit(&verdict->groups);
    map_deinit(&verdict->readers);
    *verdict = (struct verdict){0};
}

struct verdict_topic *verdict_add_topic(struct verdict *verdict, const char *name, int32_t count)
{
    ASSERT(count >= 0 && map_count(&verdict->readers) == 0 && verdict->difference_count == 0); /* those point at topics, which move */
    verdict->topics = pb_grow(verdict->arena, verdict->topics, verdict->topic_count, sizeof *verdict->topics);
    struct verdict_topic *topic = &verdict->topics[verdict->topic_count++];
    *topic = (struct verdict_topic){.name = name, .count = count, .source_count = VERDICT_NONE};
    topic->logs = arena_calloc(verdict->arena, (size_t)count, sizeof *topic->logs);
    for (struct verdict_log *log = topic->logs; log < topic->logs + count; log++) {
        log->log_start = log->log_end = log->start = log->end = log->cut = log->source_start = log->source_end = VERDICT_NONE;
        log->first_unread = INT64_MAX;
    }
    return topic;
}

ORDER_BY(compare_verdict_topics, verdict_topic, name)

void verdict_sort_topics(struct verdict *verdict)
{
    if (verdict->topic_count > 0) qsort(verdict->topics, verdict->topic_count, sizeof *verdict->topics, compare_verdict_topics);
}

static int compare_name_with_topic(const void *name, const void *topic)
{
    return slice_compare(*(const struct slice *)name, slice_str(((const struct verdict_topic *)topic)->name));
}

struct verdict_topic *verdict_find_topic(const struct verdict *verdict, struct slice name)
{
    if (verdict->topic_count == 0) return NULL;
    return bsearch(&name, verdict->topics, verdict->topic_count, sizeof *verdict->topics, compare_name_with_topic);
}

struct verdict_group *verdict_open_group(struct verdict *verdict, struct slice name)
{
    struct verdict_group *group = map_get(&verdict->groups, name);
    if (group) return group;
    group = arena_alloc(verdict->arena, sizeof *group);
    *group = (struct verdict_group){.name = name, .coordinator = VERDICT_NONE, .is_source_known = verdict->is_source_known};
    map_put(&verdict->groups, name, group);
    return group;
}

struct verdict_reader *verdict_open_reader(struct verdict *verdict, struct verdict_group *group, const struct verdict_topic *topic)
{
    struct verdict_reader_key key = {group, topic};
    struct verdict_reader *reader = map_get(&verdict->readers, MAP_KEY(&key));
    if (reader) return reader;
    ASSERT(topic->is_in_step);
    reader = arena_alloc(verdict->arena, sizeof *reader + (size_t)topic->count * sizeof *reader->offsets);
    reader->key = key;
    for (struct verdict_offset *offset = reader->offsets; offset < reader->offsets + topic->count; offset++)
        offset->before = offset->source = offset->last_seen = offset->after = VERDICT_NONE;
    map_put(&verdict->readers, MAP_KEY(&reader->key), reader);
    PB_ADD(verdict->arena, group, readers, reader);
    return reader;
}

void verdict_cut(struct verdict_log *log, int64_t offset)
{
    ASSERT(offset >= 0);
    bool is_whole = offset <= log->log_start || offset < log->lowest_cut;
    log->cut = offset;
    log->emptied_at = offset <= log->log_start ? offset : 0;
    log->start = is_whole ? 0 : log->log_start;
    log->end = is_whole ? 0 : offset;
}

const char *verdict_expiry_doubt(const struct difference *difference)
{
    return difference->kind == DIFFERENCE_OLD_RECORDS ? difference->topic->logs[difference->partition].expiry_doubt : NULL;
}

static enum verdict_outcome outcome_of_difference(const struct difference *difference)
{
    if (difference->is_loss) return OUTCOME_LOSS;
    if (verdict_expiry_doubt(difference)) return OUTCOME_UNKNOWN;
    if (difference->kind == DIFFERENCE_UNKNOWN_OFFSETS || (difference->topic && difference->topic->is_forgotten)) return OUTCOME_UNKNOWN;
    return difference->kind == DIFFERENCE_GAP || difference->kind == DIFFERENCE_OLD_RECORDS ? OUTCOME_LACKS_OLD_RECORDS : OUTCOME_WHOLE;
}

void verdict_add_difference(struct verdict *verdict, struct difference difference)
{
    ASSERT(difference.first <= difference.end);
    ARRAY_GROW_IN(verdict->arena, verdict->differences, verdict->difference_count, verdict->difference_capacity, 16);
    verdict->differences[verdict->difference_count++] = difference;
    if (outcome_of_difference(&difference) > verdict->outcome) verdict->outcome = outcome_of_difference(&difference);
}
