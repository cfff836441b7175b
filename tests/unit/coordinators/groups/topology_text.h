/* Topologies as short texts, over the topics of topics_fixture.h. Any bytes make one.
 *
 *   s0     reads the source topic t0            w2   writes the repartition topic t2
 *   r2     reads the repartition topic t2       c3   has the changelog t3
 *   =4     the last r or c has four partitions  j    its inputs are joined; j5: the join names input 5
 *   ;      begins the next subtopology. Their ids are "0", "1" and so on. */
#ifndef SKIFF_TESTS_UNIT_COORDINATORS_GROUPS_TOPOLOGY_TEXT_H
#define SKIFF_TESTS_UNIT_COORDINATORS_GROUPS_TOPOLOGY_TEXT_H

#include "proto/codec.h"

static inline void join_all_inputs(struct streams_group_heartbeat_request_subtopologies *part, int16_t also, struct arena *arena)
{
    int32_t count = part->source_topics_count + part->repartition_source_topics_count;
    int16_t *indexes = arena_calloc(arena, (size_t)count + 1, sizeof *indexes);
    for (int32_t i = 0; i < count; i++) indexes[i] = (int16_t)i;
    if (also > 0) indexes[0] = also;
    part->copartition_groups[part->copartition_groups_count++] = (struct streams_group_heartbeat_request_copartition_groups){
        .source_topics = indexes,
        .source_topics_count = part->source_topics_count,
        .repartition_source_topics = indexes,
        .repartition_source_topics_count = part->repartition_source_topics_count};
}

static inline void subtopology_from_text(struct slice text, struct arena *arena, struct streams_group_heartbeat_request_subtopologies *part)
{
    static struct streams_group_heartbeat_request_key_value compact = {{(const uint8_t *)"cleanup.policy", 14},
                                                                       {(const uint8_t *)"compact", 7}};
    struct streams_group_heartbeat_request_topic_info *last = NULL;
    part->source_topics = arena_calloc(arena, text.n, sizeof(struct slice));
    part->repartition_sink_topics = arena_calloc(arena, text.n, sizeof(struct slice));
    part->repartition_source_topics = arena_calloc(arena, text.n, sizeof *last);
    part->state_changelog_topics = arena_calloc(arena, text.n, sizeof *last);
    part->copartition_groups = arena_calloc(arena, text.n, sizeof *part->copartition_groups);
    for (size_t i = 0; i < text.n; i++) {
        int16_t digit = (int16_t)(i + 1 < text.n && text.p[i + 1] > '0' ? text.p[i + 1] & 15 : 0);
        struct streams_group_heartbeat_request_topic_info topic = {.name = arena_printf(arena, "t%d", digit)};
        if (text.p[i] == 's') part->source_topics[part->source_topics_count++] = topic.name;
        if (text.p[i] == 'w') part->repartition_sink_topics[part->repartition_sink_topics_count++] = topic.name;
        if (text.p[i] == 'r') *(last = &part->repartition_source_topics[part->repartition_source_topics_count++]) = topic;
        if (text.p[i] == 'c')
            *(last = &part->state_changelog_topics[part->state_changelog_topics_count++]) =
                (struct streams_group_heartbeat_request_topic_info){topic.name, 0, 3, &compact, 1};
        if (text.p[i] == '=' && last) last->partitions = digit;
        if (text.p[i] == 'j') join_all_inputs(part, digit, arena);
    }
}

static inline struct streams_group_heartbeat_request_topology *topology_from_text(struct slice text, int32_t epoch, struct arena *arena)
{
    struct streams_group_heartbeat_request_topology *topology = arena_alloc(arena, sizeof *topology);
    topology->epoch = epoch;
    topology->subtopologies = arena_calloc(arena, text.n + 1, sizeof *topology->subtopologies);
    for (size_t start = 0, end = 0; end <= text.n && text.n > 0; end++) {
        if (end < text.n && text.p[end] != ';') continue;
        struct streams_group_heartbeat_request_subtopologies *part = &topology->subtopologies[topology->subtopologies_count];
        part->subtopology_id = arena_printf(arena, "%d", topology->subtopologies_count++);
        subtopology_from_text(slice_make(text.p + start, end - start), arena, part);
        start = end + 1;
    }
    return topology;
}

#endif
