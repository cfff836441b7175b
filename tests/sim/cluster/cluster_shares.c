/* A run with share groups: what its seed draws, and its end. See share_history.h.
 *
 * In the end the logs are read from the leaders' disks: they say which records a group had to get, and which letters were written. */
#include "tests/sim/cluster/faults_internal.h"
#include "tests/sim/workloads/share_client.h"

#include "broker/server/broker_node.h"
#include "common/checked.h"
#include "common/str.h"
#include "tests/sim/kernel/sim_internal.h"

#include <stdio.h>

#define DRAIN_US         (120 * (int64_t)SIM_SECOND)
#define REPEATED_RECORDS 10

/* ---- what the clients see of the cluster --------------------------------------------------------------------------- */

/* Of a node's shards, the one that knows least counts. */
static int32_t leader_epoch_on(void *context, int32_t node, uint32_t partition)
{
    struct cluster *cluster = context;
    if (node < 0) return cluster->checker.partitions[partition].leader_epoch;
    const struct workload_topic *topic = workload_topic_of(&cluster->workload, partition);
    const struct broker_node *broker = cluster->nodes[node].broker;
    const struct broker_shard *shard = NULL;
    int32_t epoch = -1;
    for (uint32_t i = 0; broker && (shard = broker_node_shard(broker, i)); i++) {
        const struct image_partition *known =
            image_partition_get(broker_shard_image(shard), topic->id, (int32_t)(partition - topic->first));
        if (!known) return -1;
        epoch = i == 0 ? known->leader_epoch : min_i32(epoch, known->leader_epoch);
    }
    return epoch;
}

/* The ambush is for the node that is asked, or for a coordinator of states. */
static void on_share_request(void *context, int16_t api_key, int32_t node)
{
    struct cluster *cluster = context;
    const struct image *image = cluster_newest_image(cluster);
    const struct image_topic *states = image ? image_topic_by_name(image, SLICE_LITERAL("__share_group_state")) : NULL;
    bool may_usurp = cluster->injects && cluster->is_enabled[FAULT_USURP] && sim_now_us(cluster->sim) >= cluster->quiet_until;
    if (may_usurp && prng_chance(&cluster->faults, 1, 100)) cluster->fault_counts[FAULT_USURP] += plot_estrange(&cluster->nodes[node]);
    plot_on_request(cluster, api_key, node,
                    states ? states->partitions[prng_below(&cluster->faults, (uint64_t)states->partition_count)].leader : node);
}

/* ---- drawing ------------------------------------------------------------------------------------------------------- */

static void draw_share_group(struct shared_group *group, uint32_t index, struct prng *prng)
{
    (void)snprintf(group->name, sizeof group->name, "share%u", index);
    group->delivery_limit = (int32_t)prng_range(prng, 2, 7);
    group->is_committed = prng_chance(prng, 2, 3);
    group->begins_at_latest = prng_chance(prng, 1, 3);
    group->has_letters = prng_chance(prng, 2, 3);
    group->copies_records = group->has_letters && prng_chance(prng, 1, 2);
    for (uint32_t p = 0; p < SHARE_PARTITIONS; p++)
        group->partitions[p] = (struct shared_partition){
            .records = sim_alloc(SHARE_OFFSETS * sizeof(struct shared_record)), .lowest_delivered = INT64_MAX, .start = -1};
}

static void draw_share_topic(struct workload *workload, struct prng *prng)
{
    workload->client_count = 3;
    workload->topic_count = workload->first_life_count = 1;
    workload->partition_count = (uint32_t)prng_range(prng, 1, 3);
    workload->topics[0] = (struct workload_topic){
        .name = "topic0", .partition_count = (int32_t)workload->partition_count, .replication_factor = 3, .min_insync = 2};
    workload->reads_only_at_end = true;
    workload->records_max = 300;
    workload->think_us = prng_range(prng, 50, 200) * SIM_MS;
}

void cluster_draw_shares(struct cluster *cluster, const struct cluster_options *options)
{
    const uint64_t wrong_clocks = FAULT_BIT(FAULT_CLOCK) | FAULT_BIT(FAULT_CALENDAR) | FAULT_BIT(FAULT_DRIFT);
    struct prng prng = sim_prng(cluster->sim, "shares");
    struct share_history *history = cluster->workload.shares = &cluster->shares;
    *history = (struct share_history){.workload = &cluster->workload, .epoch_on = leader_epoch_on, .on_request = on_share_request};
    if (!options->has_transactions) draw_share_topic(&cluster->workload, &prng);
    for (uint32_t i = 0; i < SHARE_GROUPS; i++) draw_share_group(&history->groups[i], i, &prng);
    history->lock_ms = (int32_t)prng_range(&prng, 400, 2000);
    history->locks_max = 4 << prng_below(&prng, 6);
    history->mishap_percent = (uint32_t)prng_range(&prng, 0, 4) * 5;
    history->has_backlog = prng_chance(&prng, 1, 3);
    history->is_calm = options->is_calm;
    if (options->is_calm) {
        cluster->workload.move_us = 0;
        cluster->directory_count = 1;
    }
    if (options->faults & wrong_clocks) return;
    history->delay_ms = prng_chance(&prng, 1, 3) ? (int32_t)prng_range(&prng, 200, 2000) : 0;
    history->heeds_headers = prng_chance(&prng, 1, 2);
}

void cluster_free_shares(struct cluster *cluster)
{
    for (uint32_t i = 0; i < SHARE_GROUPS; i++)
        for (uint32_t p = 0; p < SHARE_PARTITIONS; p++) sim_free(cluster->shares.groups[i].partitions[p].records);
}

/* ---- the logs ------------------------------------------------------------------------------------------------------ */

struct logged_record {
    enum { LOGGED_NOTHING, LOGGED_MARKER, LOGGED_ABORTED, LOGGED_RECORD } kind;
    bool may_be_cleaned;   /* by some replica, before the group has read it there */
    int64_t open_producer; /* whose marker is still to come; 0: none, else its id + 1 */
    uint64_t key, content; /* hashes of the key, and of key and value */
};
struct ending {
    struct cluster *cluster;
    struct logged_record logs[SHARE_PARTITIONS][SHARE_OFFSETS];
    int64_t ends[SHARE_PARTITIONS]; /* behind the last record that is sure to stay */
    uint32_t partition;             /* that is being read */
};

static uint64_t hash_content(const struct record *record) { return map_hash(map_hash(1, record->key), record->value); }

static void note_logged_record(void *context, const struct record_batch *batch, const struct record *record)
{
    struct ending *ending = context;
    struct logged_record *log = ending->logs[ending->partition];
    struct txn_marker marker;
    ASSERT(record->offset < SHARE_OFFSETS);
    if (!record_batch_is_control(batch)) {
        log[record->offset] = (struct logged_record){LOGGED_RECORD, slice_is_null(record->value), batch->producer_id + 1,
                                                     map_hash(1, record->key), hash_content(record)};
        return;
    }
    log[record->offset].kind = LOGGED_MARKER;
    bool is_abort = record_batch_read_marker(batch, &marker) && marker.is_abort;
    for (struct logged_record *earlier = log; earlier < log + record->offset; earlier++) {
        if (earlier->open_producer != batch->producer_id + 1) continue;
        earlier->open_producer = 0;
        if (is_abort) earlier->kind = LOGGED_ABORTED;
    }
}

static void read_shared_partition(struct ending *ending, uint32_t partition)
{
    const struct workload *workload = &ending->cluster->workload;
    const struct workload_topic *topic = workload_topic_of(workload, partition);
    struct logged_record *log = ending->logs[partition];
    ending->partition = partition;
    cluster_read_leader(ending->cluster, topic->name, (int32_t)(partition - topic->first), note_logged_record, ending);
    for (int64_t offset = 0; offset < SHARE_OFFSETS; offset++) {
        struct logged_record *record = &log[offset];
        if (offset < workload->history.partitions[partition].trim_asked) record->kind = LOGGED_NOTHING;
        if (record->kind < LOGGED_ABORTED) continue;
        record->may_be_cleaned |= topic->is_compacted && record->kind == LOGGED_ABORTED;
        for (int64_t later = offset + 1; topic->is_compacted && !record->may_be_cleaned && later < SHARE_OFFSETS; later++)
            record->may_be_cleaned = log[later].kind == LOGGED_RECORD && log[later].key == record->key;
        if (!record->may_be_cleaned) ending->ends[partition] = offset + 1;
    }
}

static struct slice letter_header(struct record letter, const char *name)
{
    for (struct record_header header; record_next_header(&letter, &header);)
        if (slice_equal_str(header.key, name)) return header.value;
    UNREACHABLE();
}

static int64_t letter_number(const struct record *letter, const char *name)
{
    int64_t number = 0;
    bool is_number = str_parse_i64(letter_header(*letter, name), &number);
    ASSERT(is_number);
    return number;
}

static struct share_place place_of_letter(const struct cluster *cluster, const struct record *letter)
{
    struct share_place place = {.offset = letter_number(letter, "__dlq.errors.offset")};
    const struct workload_topic *topic = cluster->workload.topics;
    while (!slice_equal_str(letter_header(*letter, "__dlq.errors.topic"), topic->name)) topic++;
    while (!slice_equal_str(letter_header(*letter, "__dlq.errors.group"), cluster->shares.groups[place.group].name)) place.group++;
    place.partition = topic->first + (uint32_t)letter_number(letter, "__dlq.errors.partition");
    return place;
}

static void check_logged_letter(void *context, const struct record_batch *batch, const struct record *letter)
{
    const struct ending *ending = context;
    struct cluster *cluster = ending->cluster;
    struct share_place place = place_of_letter(cluster, letter);
    const struct shared_group *group = &cluster->shares.groups[place.group];
    (void)batch;
    share_history_check_letter(&cluster->shares, place, letter_number(letter, "__dlq.errors.delivery.count"),
                               slice_equal_str(letter_header(*letter, "__dlq.errors.message"), "Offset rejected by client."));
    const struct logged_record *original = &ending->logs[place.partition][place.offset];
    bool is_kept = original->kind >= LOGGED_ABORTED, may_be_bare = !is_kept || original->may_be_cleaned;
    bool is_bare = slice_is_null(letter->key) && slice_is_null(letter->value);
    const char *flaw = NULL;
    if (!group->has_letters || original->kind == LOGGED_MARKER || (original->kind == LOGGED_ABORTED && group->is_committed))
        flaw = "should not exist";
    else if (!group->copies_records ? !is_bare : is_bare ? !may_be_bare : is_kept && hash_content(letter) != original->content)
        flaw = "has the wrong key or value";
    if (flaw)
        verdict_fail(&cluster->verdict, "S-LETTER", "%s, partition %u: the letter for offset %lld %s", group->name, place.partition,
                     (long long)place.offset, flaw);
}

typedef void check_record_fn(struct share_history *history, struct share_place place);

static void check_logged_records(const struct ending *ending, struct share_place place, check_record_fn *check)
{
    struct cluster *cluster = ending->cluster;
    bool gets_aborted = !cluster->shares.groups[place.group].is_committed;
    for (; place.offset < ending->ends[place.partition]; place.offset++) {
        const struct logged_record *logged = &ending->logs[place.partition][place.offset];
        if (!logged->may_be_cleaned && (logged->kind == LOGGED_RECORD || (logged->kind == LOGGED_ABORTED && gets_aborted)))
            check(&cluster->shares, place);
    }
}

/* ---- the end ------------------------------------------------------------------------------------------------------- */

/* A group that begins at the latest offset shows none until its first acknowledgement. If not, this fails the verdict unless that is NULL.
 */
static bool is_group_through(const struct ending *ending, uint32_t index, struct verdict *verdict)
{
    const struct workload *workload = &ending->cluster->workload;
    const struct shared_group *group = &workload->shares->groups[index];
    uint32_t assigned = 0;
    for (uint32_t i = 0; i < workload->client_count; i++) assigned |= workload->clients[i]->shares->members[index].assigned;
    for (uint32_t p = 0; p < workload->partition_count; p++) {
        const struct shared_partition *partition = &group->partitions[p];
        bool is_idle = group->begins_at_latest && partition->lowest_delivered == INT64_MAX;
        if (group->is_described && (assigned >> p & 1) && (is_idle || max_i64(partition->start, 0) >= ending->ends[p])) continue;
        if (verdict)
            verdict_fail(verdict, "S-HANG", "%s stays at offset %lld of %lld in partition %u, which is %s", group->name,
                         (long long)partition->start, (long long)ending->ends[p], p, assigned >> p & 1 ? "assigned" : "not assigned");
        return false;
    }
    return true;
}

static bool are_groups_through(const struct ending *ending, struct verdict *verdict)
{
    for (uint32_t group = 0; group < SHARE_GROUPS; group++)
        if (!is_group_through(ending, group, verdict)) return false;
    return true;
}

static bool has_drain_ended(void *context)
{
    const struct ending *ending = context;
    return ending->cluster->verdict.id || (are_groups_through(ending, NULL) && cluster_is_converged(ending->cluster));
}

static bool drain_groups(struct ending *ending)
{
    struct cluster *cluster = ending->cluster;
    sim_wait(cluster->sim, has_drain_ended, ending, DRAIN_US);
    return !cluster->verdict.id && are_groups_through(ending, &cluster->verdict);
}

static void check_owed_records(const struct ending *ending, check_record_fn *check)
{
    for (uint32_t group = 0; group < SHARE_GROUPS; group++)
        for (uint32_t p = 0; p < ending->cluster->workload.partition_count; p++)
            check_logged_records(ending, (struct share_place){group, p, ending->cluster->shares.groups[group].partitions[p].old_end},
                                 check);
}

static bool are_groups_reset(void *context)
{
    const struct share_history *history = context;
    for (uint32_t i = 0; i < SHARE_GROUPS; i++)
        if (history->groups[i].wants_reset) return false;
    return true;
}

static void check_is_delivered_again(struct share_history *history, struct share_place place)
{
    if (share_history_record(history, place)->deliveries == 0)
        verdict_fail(history->workload->verdict, "S-RESET", "%s, partition %u: offset %lld is not handed out after the reset",
                     history->groups[place.group].name, place.partition, (long long)place.offset);
}

/* The members fall silent, and come back when the admin has set their groups back by some records. */
static void repeat_last_records(struct ending *ending)
{
    struct cluster *cluster = ending->cluster;
    struct share_history *history = &cluster->shares;
    history->is_open = false;
    sim_run_for(cluster->sim, SHARE_SESSION_MS * SIM_MS);
    history->forgotten_us = sim_now_us(cluster->sim);
    for (struct shared_group *group = history->groups; group < history->groups + SHARE_GROUPS; group++) {
        for (uint32_t p = 0; p < cluster->workload.partition_count; p++) {
            memset(group->partitions[p].records, 0, SHARE_OFFSETS * sizeof(struct shared_record));
            group->partitions[p].old_end = max_i64(ending->ends[p] - REPEATED_RECORDS, 0);
        }
        group->begins_at_latest = false;
        group->wants_reset = true;
    }
    if (!sim_wait(cluster->sim, are_groups_reset, history, DRAIN_US)) verdict_fail(&cluster->verdict, "S-RESET", "a reset is refused");
    for (uint32_t i = 0; i < SHARE_GROUPS; i++) history->groups[i].is_described = false;
    history->is_open = true;
    if (drain_groups(ending)) check_owed_records(ending, check_is_delivered_again);
}

void cluster_finish_shares(struct cluster *cluster)
{
    struct ending *ending = sim_alloc(sizeof *ending);
    ending->cluster = cluster;
    for (uint32_t p = 0; p < cluster->workload.partition_count; p++) read_shared_partition(ending, p);
    cluster->shares.is_watched = true;
    if (drain_groups(ending)) {
        cluster_read_leader(cluster, SHARE_LETTER_TOPIC, 0, check_logged_letter, ending);
        check_owed_records(ending, share_history_check_record);
    }
    if (!cluster->verdict.id) repeat_last_records(ending);
    sim_free(ending);
}
