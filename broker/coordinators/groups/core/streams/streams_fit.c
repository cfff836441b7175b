/* How many partitions the internal topics of a topology need, and whether the cluster has them. See streams_topology.h.
 *
 * The steps are Kafka's, in its order, so that topics which either broker has created suit the other one:
 *
 *  1. A repartition topic without a number of its own gets as many partitions as the widest known input of its first writer.
 *
 *  2. Topics that are joined must be co-partitioned. Repartition topics take the number of the source topics among them; without those, of
 *     the ones with a number of their own; without those, the greatest.
 *
 *  3. A changelog has a partition for each task.
 *
 * The texts are Kafka's where it has one, because applications show them. */
#include "broker/coordinators/groups/core/streams/streams_topology.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mutant.h"

#include <stdarg.h>
#include <stdio.h>

#define TOPICS_NAMED 3 /* in a status */

__attribute__((format(printf, 3, 4))) static void add_to_status(struct topology *topology, enum streams_status status, const char *format,
                                                                ...)
{
    size_t used = strlen(topology->detail);
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(topology->detail + used, sizeof topology->detail - used, format, arguments);
    va_end(arguments);
    topology->status = status;
}

static int32_t partitions_now(const struct topology_topic *topic) { return topic->found ? topic->found : topic->planned; }

/* ---- topics that are missing ---- */

static bool is_missing_as(const struct topology_topic *topic, enum streams_status status)
{
    return topic->found == 0 && topic->is_source == (status == STREAMS_MISSING_SOURCE_TOPICS);
}

/* The least name behind `after`, which may be NULL. */
static const struct topology_topic *next_missing_topic(const struct topology *topology, enum streams_status status,
                                                       const struct topology_topic *after)
{
    const struct topology_topic *least = NULL;
    MAP_FOR_EACH (&topology->topics, const struct topology_topic, topic) {
        if (!is_missing_as(topic, status) || (after && slice_compare(topic->name, after->name) <= 0)) continue;
        if (!least || slice_compare(topic->name, least->name) < 0) least = topic;
    }
    return least;
}

static bool reports_missing_topics(struct topology *topology, enum streams_status status, const char *before, const char *after)
{
    int32_t count = 0;
    const struct topology_topic *named = NULL;
    MAP_FOR_EACH (&topology->topics, const struct topology_topic, topic) count += is_missing_as(topic, status);
    if (count == 0) return false;
    for (int32_t i = 0; i < TOPICS_NAMED && (named = next_missing_topic(topology, status, named)); i++)
        add_to_status(topology, status, "%s%.*s", i ? ", " : before, SLICE_ARG(named->name));
    if (count > TOPICS_NAMED) add_to_status(topology, status, " and %d additional topics", count - TOPICS_NAMED);
    add_to_status(topology, status, "%s", after);
    return true;
}

/* ---- step 1 ---- */

static void plan_topic_partitions(struct topology_topic *topic, int32_t count)
{
    topic->planned = count;
    if (topic->reader && count > 0) topic->reader->is_fed = true;
}

static void feed_repartition_sinks(struct topology *topology, struct subtopology *part)
{
    int32_t widest = 0;
    for (int32_t i = 0; i < part->input_count; i++) widest = max_i32(widest, part->inputs[i]->planned);
    for (int32_t i = 0; i < part->told->repartition_sink_topics_count; i++) {
        struct topology_topic *sink = map_get(&topology->topics, part->told->repartition_sink_topics[i]);
        if (sink && sink->reader && sink->planned == 0) plan_topic_partitions(sink, widest);
    }
    part->has_fed = true;
}

const char *topology_plan_repartitions(struct topology *topology)
{
    struct subtopology *const end = topology->subtopologies + topology->count;
    for (struct subtopology *part = topology->subtopologies; part < end; part++) part->is_fed = part->has_fed = false;
    MAP_FOR_EACH (&topology->topics, struct topology_topic, topic)
        plan_topic_partitions(topic, topic->internal ? topic->internal->partitions : topic->found);
    for (bool has_moved = true; has_moved;) {
        has_moved = false;
        for (struct subtopology *part = topology->subtopologies; part < end; part++) {
            if (!part->is_fed || part->has_fed) continue;
            feed_repartition_sinks(topology, part);
            has_moved = true;
        }
    }
    for (const struct subtopology *part = topology->subtopologies; part < end; part++)
        if (!part->has_fed && part->told->repartition_sink_topics_count > 0)
            return ". There may be loops in the topology that cannot be resolved.";
    MAP_FOR_EACH (&topology->topics, const struct topology_topic, topic)
        if (topic->reader && topic->planned == 0) return ", because a repartition source topic is never used as a sink topic.";
    return NULL;
}

/* ---- step 2 ---- */

struct joined_topics {
    const struct subtopology *part;
    const struct streams_group_topology_value_copartition_groups *told;
    int32_t count;
};

static struct topology_topic *joined_topic(const struct joined_topics *joined, int32_t i)
{
    int32_t sources = joined->told->source_topics_count;
    if (i < sources) return joined->part->inputs[joined->told->source_topics[i]];
    return joined->part->inputs[joined->part->told->source_topics_count + joined->told->repartition_source_topics[i - sources]];
}

/* The topics of the highest rank decide. */
enum topic_rank { RANK_FLEXIBLE, RANK_FIXED, RANK_SOURCE };
static enum topic_rank rank_of_topic(const struct topology_topic *topic)
{
    if (topic->is_source) return RANK_SOURCE;
    return topic->internal->partitions > 0 ? RANK_FIXED : RANK_FLEXIBLE;
}

static void report_unequal_topics(struct topology *topology, const struct joined_topics *joined, enum topic_rank rank)
{
    const char *before = "Following topics do not have the same number of partitions: [{";
    for (int32_t i = 0; i < joined->count && strlen(topology->detail) + 1 < sizeof topology->detail; i++) {
        const struct topology_topic *topic = joined_topic(joined, i);
        if (rank_of_topic(topic) != rank) continue;
        add_to_status(topology, STREAMS_INCORRECTLY_PARTITIONED, "%s%.*s=%d", before, SLICE_ARG(topic->name), partitions_now(topic));
        before = ", ";
    }
    add_to_status(topology, STREAMS_INCORRECTLY_PARTITIONED, "}]");
}

static bool copartition_joined_topics(struct topology *topology, const struct joined_topics *joined)
{
    enum topic_rank rank = RANK_FLEXIBLE;
    int32_t decided = 0;
    for (int32_t i = 0; i < joined->count; i++)
        if (rank_of_topic(joined_topic(joined, i)) > rank) rank = rank_of_topic(joined_topic(joined, i));
    for (int32_t i = 0; i < joined->count; i++)
        if (rank_of_topic(joined_topic(joined, i)) == rank) decided = max_i32(decided, partitions_now(joined_topic(joined, i)));
    for (int32_t i = 0; i < joined->count; i++) {
        struct topology_topic *topic = joined_topic(joined, i);
        if (rank_of_topic(topic) == RANK_FLEXIBLE) topic->planned = decided;
        if (rank_of_topic(topic) == RANK_FLEXIBLE || partitions_now(topic) == decided || MUTANT("streams_joins_unequal")) continue;
        if (rank_of_topic(topic) == rank)
            report_unequal_topics(topology, joined, rank);
        else
            add_to_status(
                topology, STREAMS_INCORRECTLY_PARTITIONED,
                "Number of partitions [%d] of repartition topic [%.*s] doesn't match number of partitions [%d] of the source topic.",
                partitions_now(topic), SLICE_ARG(topic->name), decided);
        return false;
    }
    return true;
}

static bool copartition_all_inputs(struct topology *topology)
{
    for (const struct subtopology *part = topology->subtopologies; part < topology->subtopologies + topology->count; part++)
        for (int32_t i = 0; i < part->told->copartition_groups_count; i++) {
            const struct streams_group_topology_value_copartition_groups *told = &part->told->copartition_groups[i];
            struct joined_topics joined = {part, told, told->source_topics_count + told->repartition_source_topics_count};
            if (!copartition_joined_topics(topology, &joined)) return false;
        }
    return true;
}

/* ---- step 3 ---- */

static bool count_topology_tasks(struct topology *topology)
{
    int64_t total = 0;
    for (struct subtopology *part = topology->subtopologies; part < topology->subtopologies + topology->count; part++) {
        part->task_count = 0;
        for (int32_t i = 0; i < part->input_count; i++) part->task_count = max_i32(part->task_count, partitions_now(part->inputs[i]));
        for (int32_t i = 0; i < part->told->state_changelog_topics_count; i++) {
            struct topology_topic *changelog = map_get(&topology->topics, part->told->state_changelog_topics[i].name);
            ASSERT(changelog != NULL);
            if (!changelog->reader) changelog->planned = max_i32(changelog->planned, part->task_count);
        }
        part->first_task = (int32_t)min_i64(total, TOPOLOGY_TASKS_MAX);
        total += part->task_count;
    }
    topology->task_count = (int32_t)min_i64(total, TOPOLOGY_TASKS_MAX);
    if (total <= TOPOLOGY_TASKS_MAX) return true;
    add_to_status(topology, STREAMS_INCORRECTLY_PARTITIONED,
                  "The topology has %lld tasks; at most %d are possible. Use fewer partitions, or split the application.", (long long)total,
                  TOPOLOGY_TASKS_MAX);
    return false;
}

static bool are_found_as_planned(struct topology *topology)
{
    MAP_FOR_EACH (&topology->topics, const struct topology_topic, topic) {
        if (topic->found == 0 || topic->found == topic->planned) continue;
        add_to_status(topology, STREAMS_INCORRECTLY_PARTITIONED,
                      "Existing topic %.*s has different number of partitions: expected %d, found %d", SLICE_ARG(topic->name),
                      topic->planned, topic->found);
        return false;
    }
    return true;
}

/* The hash is a sum with fixed seeds, so each coordinator finds the same. */
static int64_t find_topology_topics(struct topology *topology, const struct group_cluster *cluster)
{
    uint64_t hash = 0;
    MAP_FOR_EACH (&topology->topics, struct topology_topic, topic) {
        struct known_topic known;
        topic->found = cluster->topic_by_name(cluster, topic->name, &known) ? known.partition_count : 0;
        if (topic->found > 0) hash += map_hash((uint64_t)topic->found, MAP_KEY(&known.id));
    }
    return (int64_t)hash;
}

void topology_fit(struct topology *topology, const struct group_cluster *cluster)
{
    if (topology->fitted_version == cluster->version) return;
    int64_t hash = find_topology_topics(topology, cluster);
    bool is_same = topology->fitted_version >= 0 && hash == topology->topics_hash;
    topology->fitted_version = cluster->version;
    if (is_same) return;
    topology->topics_hash = hash;
    topology->status = STREAMS_READY;
    topology->detail[0] = '\0';
    if (reports_missing_topics(topology, STREAMS_MISSING_SOURCE_TOPICS, "Source topics ", " are missing.")) return;
    const char *obstacle = topology_plan_repartitions(topology);
    ASSERT(!obstacle);
    if (copartition_all_inputs(topology) && count_topology_tasks(topology) && are_found_as_planned(topology))
        (void)reports_missing_topics(topology, STREAMS_MISSING_INTERNAL_TOPICS, "Internal topics are missing: ", "");
}
