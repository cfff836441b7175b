#include "broker/coordinators/groups/core/assignors/assignor_internal.h"

#include "common/str.h"

#define KAFKA_PACKAGE "org.apache.kafka.coordinator.group.assignor."

/* ---- pools ----------------------------------------------------------------------------------------------------------- */

static bool subscribes_like_previous(const struct assignor_spec *spec, uint32_t index)
{
    if (index == 0) return false;
    const struct assignor_member *a = &spec->members[index - 1], *b = &spec->members[index];
    if (a->topic_count != b->topic_count) return false;
    return a->topics == b->topics || a->topic_count == 0 || memcmp(a->topics, b->topics, a->topic_count * sizeof *a->topics) == 0;
}

/* Returns the pool of each topic. All begin in one pool, and each member splits the pools of which it subscribes to a part. */
static const uint32_t *split_into_pools(struct assignor_job *job)
{
    const struct assignor_spec *spec = job->spec;
    uint32_t *pool_of = arena_calloc(&job->arena, spec->topic_count, sizeof *pool_of);
    uint32_t *wanted = arena_calloc(&job->arena, spec->topic_count, sizeof *wanted);
    uint32_t *successor = arena_calloc(&job->arena, spec->topic_count, sizeof *successor);
    job->pools = arena_calloc(&job->arena, spec->topic_count, sizeof *job->pools);
    job->pools[job->pool_count++].topic_count = spec->topic_count;
    for (uint32_t m = 0; m < spec->member_count; m++) {
        const struct assignor_member *member = &spec->members[m];
        if (subscribes_like_previous(spec, m)) continue;
        for (uint32_t i = 0; i < member->topic_count; i++) wanted[pool_of[member->topics[i]]]++;
        for (uint32_t i = 0; i < member->topic_count; i++) {
            uint32_t old = pool_of[member->topics[i]];
            if (wanted[old]) successor[old] = wanted[old] == job->pools[old].topic_count ? old : job->pool_count++;
            wanted[old] = 0;
            job->pools[old].topic_count--;
            job->pools[successor[old]].topic_count++;
            pool_of[member->topics[i]] = successor[old];
        }
    }
    return pool_of;
}

/* Counts the stakes of each pool, and writes them if the pool has memory for them. */
static void list_stakes(struct assignor_job *job, const uint32_t *pool_of)
{
    uint32_t *pools = arena_calloc(&job->arena, job->pool_count, sizeof *pools), count = 0;
    for (uint32_t m = 0; m < job->spec->member_count; m++) {
        const struct assignor_member *member = &job->spec->members[m];
        if (!subscribes_like_previous(job->spec, m)) {
            count = 0;
            for (uint32_t i = 0; i < member->topic_count; i++)
                if (job->pools[pool_of[member->topics[i]]].topics[0] == member->topics[i]) pools[count++] = pool_of[member->topics[i]];
        }
        for (uint32_t i = 0; i < count; i++) {
            struct topic_pool *pool = &job->pools[pools[i]];
            if (pool->stakes) pool->stakes[pool->stake_count] = (struct stake){.member = m, .pool = pools[i]};
            pool->stake_count++;
        }
    }
}

static void form_pools(struct assignor_job *job)
{
    const uint32_t *pool_of = split_into_pools(job);
    for (struct topic_pool *pool = job->pools; pool < job->pools + job->pool_count; pool++)
        *pool = (struct topic_pool){.topics = arena_calloc(&job->arena, pool->topic_count, sizeof *pool->topics)};
    for (uint32_t t = 0; t < job->spec->topic_count; t++) {
        struct topic_pool *pool = &job->pools[pool_of[t]];
        pool->topics[pool->topic_count++] = t;
        pool->partition_count += job->spec->topics[t].partition_count;
    }
    list_stakes(job, pool_of);
    for (struct topic_pool *pool = job->pools; pool < job->pools + job->pool_count; pool++) {
        pool->stakes = arena_calloc(&job->arena, pool->stake_count, sizeof *pool->stakes);
        pool->stake_count = 0;
    }
    list_stakes(job, pool_of);
}

static void write_owners(const struct assignor_topic *topic, const struct topic_pool *pool, const struct dealt_partition *partitions)
{
    for (int32_t i = 0; i < topic->partition_count; i++)
        topic->owners[i] = pool->stake_count ? (int32_t)pool->stakes[partitions[i].stake].member : ASSIGNOR_NOBODY;
}

/* ---- uniform --------------------------------------------------------------------------------------------------------- */

static int32_t find_stake(const struct topic_pool *pool, int32_t member)
{
    uint32_t low = 0, high = member == ASSIGNOR_NOBODY ? 0 : pool->stake_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (pool->stakes[middle].member == (uint32_t)member) return (int32_t)middle;
        if (pool->stakes[middle].member < (uint32_t)member)
            low = middle + 1;
        else
            high = middle;
    }
    return ASSIGNOR_NOBODY;
}

/* Returns the partitions of the pool, and counts what each stake holds. */
static struct dealt_partition *read_last_target(struct assignor_job *job, struct topic_pool *pool)
{
    struct dealt_partition *all = arena_calloc(&job->arena, (size_t)pool->partition_count, sizeof *all), *partition = all;
    for (uint32_t t = 0; t < pool->topic_count; t++) {
        const struct assignor_topic *topic = &job->spec->topics[pool->topics[t]];
        for (int32_t i = 0; i < topic->partition_count; i++, partition++) {
            *partition = (struct dealt_partition){topic->racks ? topic->racks[i] : 0, find_stake(pool, topic->owners[i])};
            if (partition->stake != ASSIGNOR_NOBODY) pool->stakes[partition->stake].held++;
        }
    }
    return all;
}

static void assign_uniformly(struct assignor_job *job)
{
    struct dealt_partition **partitions = arena_calloc(&job->arena, job->pool_count, sizeof *partitions);
    for (uint32_t p = 0; p < job->pool_count; p++) partitions[p] = read_last_target(job, &job->pools[p]);
    assignor_balance(job);
    for (uint32_t p = 0; p < job->pool_count; p++) {
        const struct topic_pool *pool = &job->pools[p];
        assignor_deal(job, pool, partitions[p], pool->partition_count);
        for (uint32_t t = 0; t < pool->topic_count; t++) {
            const struct assignor_topic *topic = &job->spec->topics[pool->topics[t]];
            write_owners(topic, pool, partitions[p]);
            partitions[p] += topic->partition_count;
        }
    }
}

/* ---- range ----------------------------------------------------------------------------------------------------------- */

/* Partitions with the same number go to one member, so their racks are those that they have in common. */
static void narrow_racks(struct dealt_partition *partitions, const struct assignor_topic *topic)
{
    for (int32_t i = 0; topic->racks && i < topic->partition_count; i++) {
        uint64_t common = partitions[i].racks ? partitions[i].racks & topic->racks[i] : topic->racks[i];
        if (common) partitions[i].racks = common;
    }
}

/* Assigns the pool's topics of `count` partitions, and takes them out of the pool. */
static void assign_equal_topics(struct assignor_job *job, struct topic_pool *pool, int32_t count)
{
    const struct assignor_topic *topics = job->spec->topics;
    struct dealt_partition *partitions = arena_calloc(&job->arena, (size_t)count, sizeof *partitions);
    int32_t stakes = (int32_t)pool->stake_count;
    uint32_t others = 0;
    for (int32_t i = 0; i < count; i++) partitions[i].stake = ASSIGNOR_NOBODY;
    for (int32_t i = 0; i < stakes; i++) pool->stakes[i].share = count / stakes + (i < count % stakes);
    for (uint32_t t = 0; t < pool->topic_count; t++)
        if (topics[pool->topics[t]].partition_count == count) narrow_racks(partitions, &topics[pool->topics[t]]);
    assignor_deal(job, pool, partitions, count);
    for (uint32_t t = 0; t < pool->topic_count; t++) {
        if (topics[pool->topics[t]].partition_count == count)
            write_owners(&topics[pool->topics[t]], pool, partitions);
        else
            pool->topics[others++] = pool->topics[t];
    }
    pool->topic_count = others;
}

static void assign_ranges(struct assignor_job *job)
{
    for (struct topic_pool *pool = job->pools; pool < job->pools + job->pool_count; pool++)
        while (pool->topic_count > 0) assign_equal_topics(job, pool, job->spec->topics[pool->topics[0]].partition_count);
}

/* ---- by name --------------------------------------------------------------------------------------------------------- */

static const struct {
    const char *name, *java_class;
    void (*assign)(struct assignor_job *job);
} assignors[ASSIGNOR_COUNT] = {
    [ASSIGNOR_UNIFORM] = {"uniform", KAFKA_PACKAGE "UniformAssignor", assign_uniformly},
    [ASSIGNOR_RANGE] = {"range", KAFKA_PACKAGE "RangeAssignor", assign_ranges},
};

const char *assignor_name(enum assignor assignor) { return assignors[assignor].name; }

enum assignor assignor_find(struct slice name)
{
    enum assignor assignor = 0;
    while (assignor < ASSIGNOR_COUNT && !slice_equal_str(name, assignors[assignor].name)) assignor++;
    return assignor;
}

uint32_t assignor_list(struct slice setting, enum assignor out[static ASSIGNOR_COUNT])
{
    bool is_listed[ASSIGNOR_COUNT] = {false};
    uint32_t count = 0;
    for (struct slice item; str_split(&setting, ',', &item);) {
        item = str_trim(item);
        for (enum assignor a = 0; a < ASSIGNOR_COUNT; a++) {
            if (is_listed[a] || !(slice_equal_str(item, assignors[a].name) || slice_equal_str(item, assignors[a].java_class))) continue;
            is_listed[a] = true;
            out[count++] = a;
        }
    }
    if (count > 0) return count;
    for (enum assignor a = 0; a < ASSIGNOR_COUNT; a++) out[a] = a;
    return ASSIGNOR_COUNT;
}

void assignor_assign(enum assignor assignor, const struct assignor_spec *spec)
{
    struct assignor_job job = {.spec = spec};
    if (spec->topic_count == 0) return;
    arena_init(&job.arena, SIZE_MAX / 2); /* the job takes memory in proportion to the spec */
    form_pools(&job);
    assignors[assignor].assign(&job);
    arena_deinit(&job.arena);
}
