/* Imbalance is the sum, over the brokers, of (bytes / mean bytes)^2 + COUNT_WEIGHT * (replicas / mean replicas)^2. Both a drain and the
 * balancer choose the move that leaves the least of it. */
#include "controller/control/move_plan.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/limits.h"
#include "controller/metadata/safe_defaults.h"

#include <stdlib.h>

#define COUNT_WEIGHT      0.25      /* bytes matter most; the count spreads partitions that are still small */
#define SMALL_BYTES       65536.0   /* sizes say little while the mean replica is smaller */
#define TOLERANCE         0.05      /* a difference of this part of the mean bytes is not worth a move, since sizes keep changing */
#define RESERVE_BYTES_MAX (1 << 30) /* moves leave a tenth of a file system free, or this much */

/* ---- loads ----------------------------------------------------------------------------------------------------------- */

static int compare_plan_brokers(const void *first, const void *second)
{
    const struct plan_broker *a = first, *b = second;
    return (a->id > b->id) - (a->id < b->id);
}

static int compare_plan_partitions(const void *first, const void *second)
{
    const struct plan_partition *a = first, *b = second;
    if (a->bytes != b->bytes) return a->bytes > b->bytes ? -1 : 1;
    /* The index before the name, so that moves among equal partitions take from all topics. */
    return a->index != b->index ? (a->index < b->index ? -1 : 1) : slice_compare(a->topic, b->topic);
}

struct plan_broker *plan_broker(const struct plan *plan, int32_t id)
{
    struct plan_broker key = {.id = id};
    return bsearch(&key, plan->brokers, plan->broker_count, sizeof key, compare_plan_brokers);
}

/* `sign` is 1 to add the partition to the loads of its brokers, and -1 to take it out. */
static void count_plan_load(struct plan *plan, const struct plan_partition *partition, int64_t sign)
{
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        struct plan_broker *broker = plan_broker(plan, partition->replicas[i]);
        if (!broker) continue;
        broker->load.replicas += sign;
        broker->load.bytes += sign * partition->bytes;
        if (i > 0) continue;
        broker->load.leaders += sign;
        broker->load.led_bytes += sign * partition->bytes;
    }
}

void plan_begin(struct plan *plan)
{
    qsort(plan->brokers, plan->broker_count, sizeof *plan->brokers, compare_plan_brokers);
    qsort(plan->partitions, plan->partition_count, sizeof *plan->partitions, compare_plan_partitions);
    for (size_t i = 0; i < plan->broker_count; i++) plan->brokers[i].load = (struct plan_load){0};
    for (size_t i = 0; i < plan->partition_count; i++) count_plan_load(plan, &plan->partitions[i], 1);
}

int64_t plan_free_bytes(const struct describe_log_dirs_response *dirs)
{
    int64_t bytes = 0;
    for (int32_t i = 0; i < dirs->results_count; i++) {
        const struct describe_log_dirs_response_results *dir = &dirs->results[i];
        if (dir->error_code || dir->is_cordoned || dir->usable_bytes < 0 || dir->total_bytes < 0) continue;
        bytes = saturating_add_i64(bytes, max_i64(dir->usable_bytes - min_i64(dir->total_bytes / 10, RESERVE_BYTES_MAX), 0));
    }
    return bytes;
}

/* What each broker that is not drained would have in perfect balance. */
struct plan_means {
    double replicas, bytes, leaders;
    double partition_bytes;
};

static struct plan_means find_plan_means(const struct plan *plan)
{
    struct plan_load total = {0};
    int64_t staying = 0;
    for (size_t i = 0; i < plan->broker_count; i++) {
        const struct plan_broker *broker = &plan->brokers[i];
        staying += !broker->is_drained;
        total.replicas += broker->load.replicas;
        total.bytes += broker->load.bytes;
        total.leaders += broker->load.leaders;
        total.led_bytes += broker->load.led_bytes;
    }
    double count = (double)max_i64(staying, 1);
    struct plan_means means = {.replicas = (double)max_i64(total.replicas, 1) / count,
                               .bytes = (double)total.bytes / count,
                               .leaders = (double)total.leaders / count,
                               .partition_bytes = (double)total.led_bytes / (double)max_i64(total.leaders, 1)};
    if (means.bytes < means.replicas * SMALL_BYTES) means.bytes = means.replicas * SMALL_BYTES;
    return means;
}

static double held_by(const struct plan_means *means, const struct plan_broker *broker)
{
    return (double)broker->load.bytes / means->bytes + COUNT_WEIGHT * (double)broker->load.replicas / means->replicas;
}

/* Half of what the imbalance falls by if a replica of this size moves, less the tolerance. */
static double gain_of_move(const struct plan_means *means, int64_t bytes, const struct plan_load *from, const struct plan_load *to)
{
    double byte_gap = (double)(from->bytes - to->bytes - bytes) / means->bytes - TOLERANCE;
    double count_gap = (double)(from->replicas - to->replicas - 1) / means->replicas;
    return byte_gap * (double)bytes / means->bytes + COUNT_WEIGHT * count_gap / means->replicas;
}

/* ---- one partition --------------------------------------------------------------------------------------------------- */

/* How many of the replicas, but for the one at `place` and those on drained brokers, are in this rack (M3). */
static uint32_t count_rack_mates(const struct plan *plan, struct node_ids replicas, uint32_t place, struct slice rack)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < replicas.count; i++) {
        const struct plan_broker *other = i == place ? NULL : plan_broker(plan, replicas.ids[i]);
        count += other && !other->is_drained && slice_compare(other->rack, rack) == 0;
    }
    return count;
}

static uint32_t count_plan_racks(const struct plan *plan, struct node_ids replicas)
{
    struct slice racks[REPLICAS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < replicas.count; i++) {
        const struct plan_broker *broker = plan_broker(plan, replicas.ids[i]);
        bool is_new = broker && broker->rack.n > 0;
        for (uint32_t k = 0; is_new && k < count; k++) is_new = !slice_equal(racks[k], broker->rack);
        if (is_new) racks[count++] = broker->rack;
    }
    return count;
}

static bool has_disk_space_for(const struct plan_broker *broker, const struct plan_partition *partition)
{
    return broker->free_bytes > partition->bytes;
}

static void make_preferred(int32_t *replicas, uint32_t place)
{
    int32_t id = replicas[place];
    memmove(replicas + 1, replicas, place * sizeof *replicas);
    replicas[0] = id;
}

/* For a partition that has lost its preferred leader: puts the active broker first that leads the fewest. */
static void choose_new_preferred(const struct plan *plan, int32_t *replicas, uint32_t count)
{
    int64_t fewest = INT64_MAX;
    uint32_t best = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct plan_broker *broker = plan_broker(plan, replicas[i]);
        if (!broker || !broker->is_active || broker->load.leaders >= fewest) continue;
        fewest = broker->load.leaders;
        best = i;
    }
    make_preferred(replicas, best);
}

static void copy_plan_replicas(const struct plan_partition *partition, int32_t target[static REPLICAS_MAX])
{
    ASSERT(partition->replica_count > 0 && partition->replica_count <= REPLICAS_MAX);
    memcpy(target, partition->replicas, partition->replica_count * sizeof *target);
}

static void set_plan_replicas(struct plan *plan, struct plan_partition *partition, const int32_t *target)
{
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        struct plan_broker *broker = plan_broker(plan, target[i]);
        if (broker && !node_ids_contain(plan_replicas(partition), broker->id)) broker->free_bytes -= partition->bytes;
    }
    count_plan_load(plan, partition, -1);
    memcpy(partition->replicas, target, partition->replica_count * sizeof *target);
    count_plan_load(plan, partition, 1);
    partition->is_changed = true;
}

/* ---- draining -------------------------------------------------------------------------------------------------------- */

/* A place among the replicas that a drained broker leaves. */
struct vacancy {
    const struct plan *plan;
    const struct plan_partition *partition;
    struct node_ids target; /* with the vacancies before this one filled */
    uint32_t place;
    const struct plan_broker *leaving;
};

#define NO_CANDIDATE UINT32_MAX

/* The replicas that this broker would share its rack with; NO_CANDIDATE if it is closed or has a replica. */
static uint32_t mates_in_vacancy(const struct vacancy *vacancy, const struct plan_broker *broker)
{
    if (!broker || broker->is_closed || node_ids_contain(vacancy->target, broker->id)) return NO_CANDIDATE;
    return count_rack_mates(vacancy->plan, vacancy->target, vacancy->place, broker->rack);
}

/* M3. NO_CANDIDATE: no broker could ever fill the vacancy. */
static uint32_t most_mates_allowed(const struct vacancy *vacancy)
{
    uint32_t fewest = NO_CANDIDATE, now = count_rack_mates(vacancy->plan, vacancy->target, vacancy->place, vacancy->leaving->rack);
    for (size_t i = 0; i < vacancy->plan->broker_count; i++) {
        uint32_t mates = mates_in_vacancy(vacancy, &vacancy->plan->brokers[i]);
        if (mates < fewest) fewest = mates;
    }
    return fewest > now ? fewest : now;
}

static enum plan_obstacle fill_vacancy(const struct vacancy *vacancy, int32_t *chosen)
{
    const struct plan *plan = vacancy->plan;
    const struct plan_broker *successor = plan_broker(plan, vacancy->leaving->successor), *best = NULL;
    uint32_t mates_max = most_mates_allowed(vacancy);
    if (mates_max == NO_CANDIDATE) return PLAN_TOO_FEW_BROKERS;
    if (mates_in_vacancy(vacancy, successor) > mates_max) successor = NULL;
    struct plan_means means = find_plan_means(plan);
    enum plan_obstacle obstacle = PLAN_BROKER_DOWN;
    double best_gain = 0;
    for (size_t i = 0; i < plan->broker_count; i++) {
        const struct plan_broker *broker = &plan->brokers[i];
        uint32_t mates = mates_in_vacancy(vacancy, broker);
        if (mates > mates_max || (successor && broker != successor) || !broker->is_active) continue;
        obstacle = PLAN_NO_SPACE;
        double gain = gain_of_move(&means, vacancy->partition->bytes, &vacancy->leaving->load, &broker->load);
        if (!has_disk_space_for(broker, vacancy->partition) || (best && mates == mates_max && gain <= best_gain)) continue;
        best = broker;
        best_gain = gain;
        mates_max = mates;
    }
    if (!best) return obstacle;
    *chosen = best->id;
    return PLAN_NO_OBSTACLE;
}

enum plan_obstacle plan_drain(struct plan *plan, struct plan_partition *partition)
{
    int32_t target[REPLICAS_MAX];
    struct vacancy vacancy = {.plan = plan, .partition = partition, .target = {target, partition->replica_count}};
    bool needs_preferred = false;
    copy_plan_replicas(partition, target);
    for (; vacancy.place < partition->replica_count; vacancy.place++) {
        vacancy.leaving = plan_broker(plan, target[vacancy.place]);
        if (!vacancy.leaving || !vacancy.leaving->is_drained) continue;
        enum plan_obstacle obstacle = fill_vacancy(&vacancy, &target[vacancy.place]);
        if (obstacle != PLAN_NO_OBSTACLE) return obstacle;
        needs_preferred |= vacancy.place == 0 && target[0] != vacancy.leaving->successor;
    }
    if (node_ids_equal(vacancy.target, plan_replicas(partition))) return PLAN_NO_OBSTACLE;
    if (!partition->has_leader) return PLAN_NO_LEADER;
    if (plan_pauses_writes(partition) && partition->bytes > PLAN_PAUSE_BYTES_MAX) return PLAN_LONG_PAUSE;
    partition->loses_rack = count_plan_racks(plan, vacancy.target) < count_plan_racks(plan, plan_replicas(partition));
    if (partition->is_moving) return PLAN_NO_OBSTACLE;
    if (needs_preferred) choose_new_preferred(plan, target, partition->replica_count);
    set_plan_replicas(plan, partition, target);
    return PLAN_NO_OBSTACLE;
}

/* ---- growing --------------------------------------------------------------------------------------------------------- */

static enum plan_obstacle add_plan_replica(struct plan *plan, struct plan_partition *partition)
{
    struct plan_means means = find_plan_means(plan);
    struct vacancy vacancy = {.plan = plan, .partition = partition, .target = plan_replicas(partition), .place = partition->replica_count};
    struct plan_broker *best = NULL;
    enum plan_obstacle obstacle = PLAN_BROKER_DOWN;
    uint32_t fewest = NO_CANDIDATE;
    for (struct plan_broker *broker = plan->brokers; broker < plan->brokers + plan->broker_count; broker++) {
        uint32_t mates = mates_in_vacancy(&vacancy, broker);
        if (mates == NO_CANDIDATE || mates > fewest || !broker->is_active) continue;
        obstacle = PLAN_NO_SPACE;
        if (!has_disk_space_for(broker, partition) || (mates == fewest && held_by(&means, broker) >= held_by(&means, best))) continue;
        best = broker;
        fewest = mates;
    }
    if (!best) return obstacle;
    best->free_bytes -= partition->bytes;
    count_plan_load(plan, partition, -1);
    partition->replicas[partition->replica_count++] = best->id;
    count_plan_load(plan, partition, 1);
    partition->is_changed = true;
    return PLAN_NO_OBSTACLE;
}

enum plan_obstacle plan_grow(struct plan *plan, struct plan_partition *partition, uint32_t factor)
{
    enum plan_obstacle obstacle = PLAN_NO_OBSTACLE;
    ASSERT(factor <= SAFE_REPLICAS);
    if (partition->replica_count >= factor || partition->is_moving) return PLAN_NO_OBSTACLE;
    if (!partition->has_leader) return PLAN_NO_LEADER;
    if (plan_pauses_writes(partition) && partition->bytes > PLAN_PAUSE_BYTES_MAX) return PLAN_LONG_PAUSE;
    while (obstacle == PLAN_NO_OBSTACLE && partition->replica_count < factor) obstacle = add_plan_replica(plan, partition);
    return obstacle;
}

struct slice plan_explain(struct arena *arena, const struct plan_partition *partition, enum plan_obstacle obstacle)
{
    const char *name = (const char *)arena_printf(arena, "%.*s-%d", SLICE_ARG(partition->topic), partition->index).p;
    switch (obstacle) {
    case PLAN_TOO_FEW_BROKERS:
        return arena_printf(arena, "%s has replication factor %u, and fewer brokers than that would be left for it: add a broker first",
                            name, partition->replica_count);
    case PLAN_NO_LEADER:
        return arena_printf(arena, "%s has no leader, so its records cannot be copied: start the broker that has them, or delete the topic",
                            name);
    case PLAN_BROKER_DOWN: return arena_printf(arena, "every broker that could take %s is down: start one, or add one", name);
    case PLAN_NO_SPACE:
        return arena_printf(arena, "no broker that could take %s has space for its %lld bytes: free some, or add a broker", name,
                            (long long)partition->bytes);
    case PLAN_LONG_PAUSE:
        return arena_printf(arena,
                            "%s would refuse acks=all while its %lld bytes are copied, because min.insync.replicas=%d is above its "
                            "replication factor: set min.insync.replicas=%u on the topic",
                            name, (long long)partition->bytes, partition->min_isr, partition->replica_count);
    case PLAN_NO_OBSTACLE: break;
    }
    return SLICE_NULL;
}

/* ---- a broker's share ------------------------------------------------------------------------------------------------ */

struct plan_broker *plan_next_due(const struct plan *plan)
{
    struct plan_means means = find_plan_means(plan);
    struct plan_broker *best = NULL;
    double least = 0;
    for (size_t i = 0; i < plan->broker_count; i++) {
        struct plan_broker *broker = &plan->brokers[i];
        double held = held_by(&means, broker);
        if (!broker->is_due || !broker->is_active || broker->is_closed || (best && held >= least)) continue;
        best = broker;
        least = held;
    }
    return best;
}

static bool may_be_balanced(const struct plan_partition *partition)
{
    return partition->has_leader && partition->is_in_sync && !partition->is_moving && !partition->is_pinned;
}

struct replica_offer {
    struct plan_partition *partition;
    uint32_t place;
    double gain;
};

/* Replaces `best` if a replica of this partition is a better one for the receiver. */
static void offer_replicas(const struct plan *plan, const struct plan_means *means, struct plan_partition *partition,
                           const struct plan_broker *receiver, struct replica_offer *best)
{
    struct node_ids replicas = plan_replicas(partition);
    for (uint32_t place = 0; place < replicas.count; place++) {
        const struct plan_broker *donor = plan_broker(plan, replicas.ids[place]);
        if (!donor) continue;
        /* Only brokers that are due get leaderships, so a donor would not get this one back. */
        if (place == 0 && replicas.count > 1 && (double)donor->load.leaders <= means->leaders) continue;
        double gain = gain_of_move(means, partition->bytes, &donor->load, &receiver->load);
        if (gain <= best->gain) continue;
        if (count_rack_mates(plan, replicas, place, receiver->rack) > count_rack_mates(plan, replicas, place, donor->rack)) continue;
        *best = (struct replica_offer){partition, place, gain};
    }
}

static struct plan_partition *share_replica(struct plan *plan, const struct plan_means *means, const struct plan_broker *receiver)
{
    struct replica_offer best = {0};
    int32_t target[REPLICAS_MAX];
    for (size_t i = 0; i < plan->partition_count; i++) {
        struct plan_partition *partition = &plan->partitions[i];
        if (!may_be_balanced(partition) || plan_pauses_writes(partition) || !has_disk_space_for(receiver, partition)) continue;
        if (!node_ids_contain(plan_replicas(partition), receiver->id)) offer_replicas(plan, means, partition, receiver, &best);
    }
    if (!best.partition) return NULL;
    copy_plan_replicas(best.partition, target);
    target[best.place] = receiver->id;
    if (best.place == 0) choose_new_preferred(plan, target, best.partition->replica_count);
    set_plan_replicas(plan, best.partition, target);
    return best.partition;
}

/* Takes a leadership from the broker that has the most, at least two more than the receiver. It is that of the largest partition or of the
 * smallest, whichever brings the size of what the receiver leads closer to the mean. */
static struct plan_partition *share_leadership(struct plan *plan, const struct plan_means *means, const struct plan_broker *receiver)
{
    bool wants_small = (double)receiver->load.led_bytes > means->partition_bytes * (double)receiver->load.leaders;
    struct plan_partition *best = NULL;
    int64_t most = receiver->load.leaders + 1;
    int32_t target[REPLICAS_MAX];
    for (size_t i = 0; i < plan->partition_count; i++) {
        struct plan_partition *partition = &plan->partitions[wants_small ? plan->partition_count - 1 - i : i];
        if (!may_be_balanced(partition) || !node_ids_contain(plan_replicas(partition), receiver->id)) continue;
        const struct plan_broker *donor = plan_broker(plan, partition->replicas[0]);
        if (!donor || donor->load.leaders <= most) continue;
        best = partition;
        most = donor->load.leaders;
    }
    if (!best) return NULL;
    copy_plan_replicas(best, target);
    for (uint32_t place = 1; place < best->replica_count; place++)
        if (target[place] == receiver->id) make_preferred(target, place);
    set_plan_replicas(plan, best, target);
    return best;
}

struct plan_partition *plan_share(struct plan *plan, const struct plan_broker *receiver)
{
    ASSERT(receiver->is_active && !receiver->is_closed);
    struct plan_means means = find_plan_means(plan);
    struct plan_partition *partition = share_replica(plan, &means, receiver);
    return partition ? partition : share_leadership(plan, &means, receiver);
}
