/* L-LOOKUP: ListOffsets and OffsetForLeaderEpoch agree with the log.
 *
 * A client looks up times, the ends of a log and the ends of leader epochs. Each response is later compared with each record of the final
 * read. A record that is there in the end was there when the request left, if it had been acknowledged or read by then. */
#include "tests/sim/cluster/cluster.h"

#include "common/checked.h"

#define LOOKUPS_MAX        512
#define PAUSE_US           (100L * SIM_MS)
#define REQUEST_TIMEOUT_US (2L * SIM_SECOND)

/* The negative ones are timestamps of ListOffsets. */
enum lookup_kind {
    LOOKUP_LAST_TIERED = -5,
    LOOKUP_FIRST_LOCAL,
    LOOKUP_MAX_TIME,
    LOOKUP_EARLIEST,
    LOOKUP_LATEST,
    LOOKUP_TIME,
    LOOKUP_EPOCH_END
};

struct lookup {
    enum lookup_kind kind;
    uint32_t partition;
    int64_t wanted;            /* a time, or an epoch */
    int64_t known_end;         /* the leader that has responded had to know the records below it */
    int64_t offset, timestamp; /* of the response */
    bool is_estimate;          /* an end of an epoch that may be too high: replica_tier_epoch_end() says why */
};

struct lookups {
    struct client_call call;
    struct env_timer timer;
    struct client_partition asked;
    struct lookup all[LOOKUPS_MAX]; /* all[count] is under way */
    uint32_t count;
    uint64_t hits, estimates;
};

/* ---- requests ---- */

static void send_lookup(struct lookups *lookups, const struct lookup *lookup, const struct workload_topic *topic)
{
    const int32_t index = (int32_t)(lookup->partition - topic->first), epoch = lookups->asked.leader_epoch;
    if (lookup->kind == LOOKUP_EPOCH_END) {
        struct offset_for_leader_epoch_request_partitions partition = {index, epoch, (int32_t)lookup->wanted};
        struct offset_for_leader_epoch_request_topics topics = {slice_str(topic->name), &partition, 1};
        const struct offset_for_leader_epoch_request request = {-1, &topics, 1};
        client_send(&lookups->call, lookups->asked.leader, API_OFFSET_FOR_LEADER_EPOCH, 4, &request, REQUEST_TIMEOUT_US);
        return;
    }
    struct list_offsets_request_partitions partition = {
        .partition_index = index, .current_leader_epoch = epoch, .timestamp = lookup->kind == LOOKUP_TIME ? lookup->wanted : lookup->kind};
    struct list_offsets_request_topics topics = {slice_str(topic->name), &partition, 1};
    const struct list_offsets_request request = {.replica_id = -1, .topics = &topics, .topics_count = 1, .timeout_ms = 1000};
    client_send(&lookups->call, lookups->asked.leader, API_LIST_OFFSETS, 10, &request, REQUEST_TIMEOUT_US);
}

/* These requests name a topic, so a broker may respond for an earlier one of that name. */
static void on_lookup_timer(struct env_timer *timer, int64_t now_us)
{
    struct lookups *lookups = CONTAINER_OF(timer, struct lookups, timer);
    struct client *client = lookups->call.client;
    const struct workload *workload = client->workload;
    if (workload->is_stopping || lookups->count == LOOKUPS_MAX) return;
    env_timer_set(client->env, timer, now_us + client_pause_us(client, PAUSE_US));
    const struct workload_topic *topic = &workload->topics[prng_below(&client->prng, workload->first_life_count)];
    const uint32_t partition = topic->first + (uint32_t)prng_below(&client->prng, (uint64_t)topic->partition_count);
    if (client_call_is_pending(&lookups->call) || client->partitions[partition].leader < 0 || topic->is_unclean || topic->is_deleted)
        return;
    struct lookup *lookup = &lookups->all[lookups->count];
    lookups->asked = client->partitions[partition];
    *lookup = (struct lookup){.partition = partition, .known_end = workload->history.partitions[partition].count};
    if (prng_chance(&client->prng, 2, 3)) lookup->kind = (enum lookup_kind)prng_range(&client->prng, LOOKUP_LAST_TIERED, LOOKUP_EPOCH_END);
    if (lookup->kind == LOOKUP_TIME)
        lookup->wanted = env_wall_ms(client->env) - prng_range(&client->prng, 0, sim_now_us(workload->sim) / SIM_MS);
    if (lookup->kind == LOOKUP_EPOCH_END) lookup->wanted = prng_range(&client->prng, 0, lookups->asked.leader_epoch);
    send_lookup(lookups, lookup, topic);
}

static int16_t read_lookup(struct lookup *lookup, const void *response)
{
    if (lookup->kind == LOOKUP_EPOCH_END) {
        const struct offset_for_leader_epoch_response_partitions *end =
            ((const struct offset_for_leader_epoch_response *)response)->topics->partitions;
        lookup->offset = end->end_offset;
        return end->error_code;
    }
    const struct list_offsets_response_partitions *found = ((const struct list_offsets_response *)response)->topics->partitions;
    lookup->offset = found->offset;
    lookup->timestamp = found->timestamp;
    return found->error_code;
}

static void on_lookup_response(struct client_call *call, enum err err, const void *response, int64_t)
{
    struct lookups *lookups = CONTAINER_OF(call, struct lookups, call);
    struct lookup *lookup = &lookups->all[lookups->count];
    const struct workload *workload = call->client->workload;
    if (err != ERR_OK || read_lookup(lookup, response) != KAFKA_NONE) return;
    log_line(env_logger(call->client->env), LOG_INFO, "lookup", "%u: partition %u on node %d, kind %d: offset %lld", lookups->count,
             lookup->partition, lookups->asked.leader, lookup->kind, (long long)lookup->offset);
    if (!workload->leads(workload->context, lookup->partition, lookups->asked.leader, lookups->asked.leader_epoch)) lookup->known_end = 0;
    const uint64_t estimates = sim_mark_count(workload->sim, "the end of an epoch was told without the manifest");
    const bool may_lack_epochs = sim_mark_count(workload->sim, "a leader rebuilt a manifest") > 0; /* tier_rebuild.h */
    lookup->is_estimate = estimates > lookups->estimates || may_lack_epochs;
    lookups->estimates = estimates;
    lookups->count++;
}

/* ---- the check ---- */

static bool agrees(const struct lookup *lookup, const struct record *record, int32_t epoch)
{
    const bool is_known = record->offset < lookup->known_end, is_before = record->offset < lookup->offset;
    const bool is_found = record->offset == lookup->offset;
    switch (lookup->kind) {
    case LOOKUP_TIME:
        if (is_found) return record->timestamp == lookup->timestamp && record->timestamp >= lookup->wanted;
        return record->timestamp < lookup->wanted || !(lookup->offset < 0 ? is_known : is_before);
    case LOOKUP_MAX_TIME: /* as in Kafka, nothing is found while that record is above the high watermark */
        return !is_known || lookup->offset < 0 ||
               (is_found ? record->timestamp == lookup->timestamp : record->timestamp <= lookup->timestamp);
    case LOOKUP_EARLIEST: return !is_before;
    case LOOKUP_LATEST: return !is_known || is_before;
    case LOOKUP_EPOCH_END: return !is_known || is_before == (epoch <= lookup->wanted) || (is_before && lookup->is_estimate);
    case LOOKUP_FIRST_LOCAL:
    case LOOKUP_LAST_TIERED: return true; /* check_tier_lookups() */
    }
    UNREACHABLE();
}

static void check_lookups(void *context, const struct record_batch *batch, const struct record *record)
{
    struct cluster *cluster = context;
    struct lookups *lookups = cluster_state(cluster, SIM_FEATURE_LOOKUPS);
    const uint32_t partition = record_partition(record_identity(record));
    /* Each replica compacts at its own time. */
    if (workload_topic_of(&cluster->workload, partition)->is_compacted && !record_is_unique(record_identity(record))) return;
    for (const struct lookup *lookup = lookups->all; lookup < lookups->all + lookups->count; lookup++) {
        if (lookup->partition != partition) continue;
        lookups->hits += lookup->kind == LOOKUP_TIME && lookup->offset == record->offset;
        if (agrees(lookup, record, batch->partition_leader_epoch)) continue;
        verdict_fail(&cluster->verdict, "L-LOOKUP",
                     "partition %u: lookup %td of kind %d for %lld gave offset %lld and time %lld; offset %lld has time %lld and epoch %d",
                     partition, lookup - lookups->all, lookup->kind, (long long)lookup->wanted, (long long)lookup->offset,
                     (long long)lookup->timestamp, (long long)record->offset, (long long)record->timestamp, batch->partition_leader_epoch);
    }
}

/* No response may send a client to the store for records that it never got. */
static void check_tier_lookups(struct cluster *cluster)
{
    const struct lookups *lookups = cluster_state(cluster, SIM_FEATURE_LOOKUPS);
    for (const struct lookup *lookup = lookups->all; lookup < lookups->all + lookups->count; lookup++) {
        const uint32_t p = lookup->partition;
        const int64_t end = max_i64(cluster->tiers.states[p].end, cluster->workload.history.partitions[p].trim_asked);
        const bool is_wrong =
            (lookup->kind == LOOKUP_FIRST_LOCAL && lookup->offset > end) || (lookup->kind == LOOKUP_LAST_TIERED && lookup->offset >= end);
        if (is_wrong && !workload_topic_of(&cluster->workload, p)->is_deleted)
            verdict_fail(&cluster->verdict, "L-LOOKUP", "partition %u: a lookup of kind %d gave offset %lld; the store ends at %lld", p,
                         lookup->kind, (long long)lookup->offset, (long long)end);
    }
}

static void begin_lookups(struct cluster *cluster, struct client *client)
{
    struct lookups *lookups = cluster_state(cluster, SIM_FEATURE_LOOKUPS);
    if (client->index > 0) return;
    cluster->workload.on_final_record = check_lookups;
    lookups->call = (struct client_call){.client = client, .done = on_lookup_response, .connection = CONNECTION_LOOKUPS};
    env_timer_init(&lookups->timer, on_lookup_timer);
    env_timer_set(client->env, &lookups->timer, env_now_us(client->env));
}

static void report_lookups(struct cluster *cluster, struct seed_run *run)
{
    const struct lookups *lookups = cluster_state(cluster, SIM_FEATURE_LOOKUPS);
    seed_count_work(run, "offsets looked up", lookups->count, 3);
    seed_count(run, "records found by their time", lookups->hits, 8);
}

const struct sim_feature with_lookups = {
    "lookups",
    30,
    .state_size = sizeof(struct lookups),
    .begin_client = begin_lookups,
    .finish = check_tier_lookups,
    .report = report_lookups,
};
