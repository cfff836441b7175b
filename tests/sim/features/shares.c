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
#define ACCEPTED_MIN     20 /* with fewer a run has shown nothing */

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
    if (may_usurp && prng_chance(&cluster->faults, 1, 100) && faults_allow(cluster, "estrange") && plot_estrange(&cluster->nodes[node]))
        faults_count(FAULT_USURP, &cluster->nodes[node]);
    plot_on_request(cluster, api_key, node,
                    states ? states->partitions[prng_below(&cluster->faults, (uint64_t)states->partition_count)].leader : node);
}

/* ---- drawing ------------------------------------------------------------------------------------------------------- */

static void draw_share_group(struct shared_group *group, uint32_t index, struct prng *prng)
{
    (void)snprintf(group->name, sizeof group->name, "share%u", index);
    group->delivery_limit = (int32_t)prng_range(prng, 2, 7);
    group->backoff_ms = prng_chance(prng, 1, 3) ? 0 : (int32_t)prng_range(prng, 1, 4000 >> (2 * (group->delivery_limit - 2)));
    group->is_committed = prng_chance(prng, 2, 3);
    group->begins_at_latest = prng_chance(prng, 1, 3);
    group->has_letters = prng_chance(prng, 2, 3);
    group->copies_records = group->has_letters && prng_chance(prng, 1, 2);
    for (uint32_t p = 0; p < SHARE_PARTITIONS; p++)
        group->partitions[p] = (struct shared_partition){
            .records = sim_alloc(SHARE_OFFSETS * sizeof(struct shared_record)), .lowest_delivered = INT64_MAX, .start = -1};
}

/* The groups read the topics of the features before this one, and perhaps one of their own. */
static void draw_share_topics(struct workload *workload, struct prng *prng)
{
    if (workload->topic_count == 0 || (!workload->groups && prng_chance(prng, 1, 3))) {
        struct workload_topic *topic = workload_add_topic(workload, (int32_t)prng_range(prng, 1, 3));
        topic->records_max = 300;
        topic->think_us = prng_range(prng, 50, 200) * SIM_MS;
    }
    workload->client_count = 3;
    workload->shares->topic_count = workload->topic_count;
    workload->shares->partition_count = workload->partition_count;
    ASSERT(workload->partition_count <= SHARE_PARTITIONS);
}

static void draw_shares(struct cluster *cluster, struct prng *prng)
{
    struct share_history *history = cluster->workload.shares = &cluster->shares;
    *history = (struct share_history){.workload = &cluster->workload, .epoch_on = leader_epoch_on, .on_request = on_share_request};
    draw_share_topics(&cluster->workload, prng);
    for (uint32_t i = 0; i < SHARE_GROUPS; i++) draw_share_group(&history->groups[i], i, prng);
    history->lock_ms = (int32_t)prng_range(prng, 400, 2000);
    history->locks_max = 4 << prng_below(prng, 6);
    history->mishap_percent = (uint32_t)prng_range(prng, 0, 4) * 5;
    history->has_backlog = prng_chance(prng, 1, 3);
    history->requires_letters = prng_chance(prng, 1, 2);
    history->is_calm = cluster->options->is_calm && !cluster_has(cluster, WITH(MOVES) | WITH(DISKS) | WITH(TIERS) | WITH(UNDELETES));
    if (cluster->is_enabled[FAULT_CLOCK] || cluster->is_enabled[FAULT_CALENDAR] || cluster->is_enabled[FAULT_DRIFT]) return;
    history->delay_ms = prng_chance(prng, 1, 3) ? (int32_t)prng_range(prng, 200, 2000) : 0;
    history->heeds_headers = prng_chance(prng, 1, 2);
}

static void choose_letters_rule(const struct cluster_node *node, struct config *config)
{
    if (!node->cluster->shares.requires_letters) cluster_set_config(config, "errors.deadletterqueue.required=false");
}

static void configure_share_groups(const struct cluster_node *node, struct config *config)
{
    const struct cluster *cluster = node->cluster;
    config->values[CONFIG_LOG_SEGMENT_BYTES].number = max_i64(cluster->segment_bytes, 2200); /* a batch with delay headers must fit */
    config->values[CONFIG_SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS].number = 2;
    config->values[CONFIG_SHARE_COORDINATOR_WRITE_TIMEOUT_MS].number = 1000;
    config->values[CONFIG_GROUP_SHARE_ASSIGNMENT_INTERVAL_MS].number = 100;
    config->values[CONFIG_GROUP_SHARE_SESSION_TIMEOUT_MS].number = SHARE_SESSION_MS;
    config->values[CONFIG_GROUP_SHARE_MIN_SESSION_TIMEOUT_MS].number = SHARE_SESSION_MS;
    config->values[CONFIG_GROUP_SHARE_RECORD_LOCK_DURATION_MS].number = cluster->shares.lock_ms;
    config->values[CONFIG_GROUP_SHARE_MIN_RECORD_LOCK_DURATION_MS].number = cluster->shares.lock_ms;
    config->values[CONFIG_GROUP_SHARE_PARTITION_MAX_RECORD_LOCKS].number = cluster->shares.locks_max;
    config->values[CONFIG_GROUP_SHARE_MIN_PARTITION_MAX_RECORD_LOCKS].number = cluster->shares.locks_max;
}

static void begin_share_client(struct cluster *, struct client *client) { share_client_begin(client); }

static bool are_shares_set_up(struct cluster *cluster) { return cluster->shares.is_set_up; }
static void let_members_join(struct cluster *cluster) { cluster->shares.is_open = true; }

static bool have_groups_accepted(struct cluster *cluster, int64_t since_us)
{
    for (uint32_t i = 0; i < SHARE_GROUPS; i++)
        if (cluster->shares.groups[i].accepted_us < since_us) return false;
    return true;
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
    if (log[record->offset].kind != LOGGED_NOTHING) return; /* the store has it, too */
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
    if (topic->is_tiered && !topic->is_compacted) tiers_read_store(ending->cluster, partition, note_logged_record, ending);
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

static void check_logged_letter(void *context, const struct record_batch *, const struct record *letter)
{
    const struct ending *ending = context;
    struct cluster *cluster = ending->cluster;
    struct share_place place = place_of_letter(cluster, letter);
    const struct shared_group *group = &cluster->shares.groups[place.group];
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
    /* The start of the store may have moved since the log was read: see workload_final_read(). */
    place.offset = max_i64(place.offset, cluster->workload.history.partitions[place.partition].trim_asked);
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
    for (uint32_t p = 0; p < workload->shares->partition_count; p++) {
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
        for (uint32_t p = 0; p < ending->cluster->shares.partition_count; p++)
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
        for (uint32_t p = 0; p < cluster->shares.partition_count; p++) {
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

/* When all records are written: waits until the groups are through, and checks what became of each record. */
static void finish_shares(struct cluster *cluster)
{
    struct ending *ending = sim_alloc(sizeof *ending);
    ending->cluster = cluster;
    for (uint32_t p = 0; p < cluster->shares.partition_count; p++) read_shared_partition(ending, p);
    cluster->shares.is_watched = true;
    if (drain_groups(ending)) {
        cluster_read_leader(cluster, SHARE_LETTER_TOPIC, 0, check_logged_letter, ending);
        check_owed_records(ending, share_history_check_record);
    }
    if (!cluster->verdict.id) repeat_last_records(ending);
    sim_free(ending);
}

static void report_shares(struct cluster *cluster, struct seed_run *run)
{
    const struct share_counts *counts = &cluster->shares.counts;
    run->is_vacuous |= counts->accepted < ACCEPTED_MIN;
    seed_count_work(run, "deliveries", counts->delivered, 1);
    seed_count_work(run, "records accepted", counts->accepted, 1);
    seed_count(run, "records released", counts->released, 2);
    seed_count(run, "records rejected", counts->rejected, 2);
    seed_count(run, "locks renewed", counts->renewed, 20);
    seed_count(run, "late acknowledgements refused", counts->refused, 20);
    seed_count(run, "dead letters", counts->letters, 20);
    seed_count(run, "dead letters after the last delivery", counts->exhausted, 20);
    seed_count(run, "deliveries of delayed records", counts->delayed, 20);
    if (cluster_has(cluster, WITH(TRANSACTIONS)) && !cluster->shares.requires_letters)
        seed_count(run, "markers handed out", counts->markers, 12);
    seed_count(run, "deaths of members", counts->deaths, 20);
    seed_count(run, "logs of share states written again", sim_mark_count(cluster->sim, "queues: the log of states was written again"), 20);
    seed_count(run, "deliveries of finished records by a cut-off leader or in a late response", counts->stale, 0);
    for (uint32_t i = 0; i < SHARE_GROUPS; i++)
        for (uint32_t p = 0; p < SHARE_PARTITIONS; p++) sim_free(cluster->shares.groups[i].partitions[p].records);
}

const struct sim_feature with_shares = {
    "shares",
    20,
    .has_coordinator = true,
    .draw = draw_shares,
    .configure = choose_letters_rule,
    .override = configure_share_groups,
    .begin_client = begin_share_client,
    .is_ready = are_shares_set_up,
    .operate = let_members_join,
    .has_progressed = have_groups_accepted,
    .finish = finish_shares,
    .report = report_shares,
};
