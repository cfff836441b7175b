#include "broker/client/key_placement.h"

#include "broker/client/client_internal.h"
#include "broker/client/group_questions.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/crc32c.h"
#include "proto/records/record_batch.h"

#include <stdlib.h>
#include <zlib.h>

#define MURMUR_SEED   0x9747b28cu
#define MURMUR_FACTOR 0x5bd1e995u
#define FNV_BASIS     0x811c9dc5u
#define FNV_PRIME     0x01000193u

#define SAMPLE_PARTITIONS   64u
#define SAMPLE_RECORDS      200 /* of a partition */
#define SAMPLE_FETCH_BYTES  (128 << 10)
#define SAMPLE_BYTES        (8u << 20)
#define SAMPLE_OPENED_BYTES (4u << 20) /* of a batch; the console's workers have little memory */
#define SAMPLE_TIME_US      1000000
#define EVIDENT_KEYS        8u /* fewer could follow a partitioner by chance */

/* ---- partitioners ---- */

static const char *const PARTITIONER_NAMES[PARTITIONER_COUNT][4] = {
    [PARTITIONER_MURMUR2] = {"murmur2", "java", "murmur2_random"},
    [PARTITIONER_CRC32] = {"crc32", "librdkafka", "consistent_random", "consistent"},
    [PARTITIONER_FNV1A] = {"fnv1a", "sarama", "fnv1a_random"},
};

const char *partitioner_name(enum partitioner partitioner) { return PARTITIONER_NAMES[partitioner][0]; }

bool partitioner_parse(struct slice name, enum partitioner *partitioner)
{
    for (enum partitioner each = 0; each < PARTITIONER_COUNT; each++) {
        for (size_t i = 0; i < ARRAY_COUNT(PARTITIONER_NAMES[each]) && PARTITIONER_NAMES[each][i]; i++) {
            if (!slice_equal_str(name, PARTITIONER_NAMES[each][i])) continue;
            *partitioner = each;
            return true;
        }
    }
    return false;
}

static uint32_t murmur2_word(const uint8_t *bytes, size_t count)
{
    uint32_t word = 0;
    for (size_t i = 0; i < count; i++) word |= (uint32_t)bytes[i] << (8 * i);
    return word;
}

/* MurmurHash2 with the seed of Kafka's Java client, and without the sign bit. */
static uint32_t murmur2_key_hash(struct slice key)
{
    uint32_t hash = MURMUR_SEED ^ (uint32_t)key.n;
    size_t at = 0;
    for (; at + 4 <= key.n; at += 4) {
        uint32_t word = murmur2_word(key.p + at, 4) * MURMUR_FACTOR;
        hash = (hash * MURMUR_FACTOR) ^ ((word ^ word >> 24) * MURMUR_FACTOR);
    }
    if (at < key.n) hash = (hash ^ murmur2_word(key.p + at, key.n - at)) * MURMUR_FACTOR;
    hash = (hash ^ hash >> 13) * MURMUR_FACTOR;
    return (hash ^ hash >> 15) & INT32_MAX;
}

/* FNV-1a, as the absolute value of a signed number. */
static uint32_t fnv1a_key_hash(struct slice key)
{
    uint32_t hash = FNV_BASIS;
    for (size_t i = 0; i < key.n; i++) hash = (hash ^ key.p[i]) * FNV_PRIME;
    return hash > INT32_MAX ? 0 - hash : hash;
}

int32_t partitioner_choose(enum partitioner partitioner, struct slice key, int32_t partition_count)
{
    uint32_t hash = partitioner == PARTITIONER_CRC32   ? (uint32_t)crc32_z(0, key.p, key.n)
                    : partitioner == PARTITIONER_FNV1A ? fnv1a_key_hash(key)
                                                       : murmur2_key_hash(key);
    return (int32_t)(hash % (uint32_t)partition_count);
}

/* ---- the sample ---- */

struct sampled_key {
    uint64_t hash;
    int32_t partition;
    unsigned partitioners; /* a bit for each that chooses this partition */
};

struct key_sample {
    int32_t partition_count;
    enum partitioner usual; /* that nearly all keys follow; PARTITIONER_COUNT: none */
    struct sampled_key *keys;
    size_t count;
    bool lacks_snappy;
};

static uint64_t sampled_hash(struct slice key) { return (uint64_t)crc32c(key) << 32 | murmur2_key_hash(key); }

static int compare_sampled_hashes(const void *a, const void *b)
{
    uint64_t one = ((const struct sampled_key *)a)->hash, other = ((const struct sampled_key *)b)->hash;
    return (one > other) - (one < other);
}

static int compare_sampled_keys(const void *a, const void *b)
{
    int order = compare_sampled_hashes(a, b);
    return order ? order : compare_i32(&((const struct sampled_key *)a)->partition, &((const struct sampled_key *)b)->partition);
}

static unsigned partitioners_choosing(const struct key_sample *sample, struct slice key, int32_t partition)
{
    unsigned bits = 0;
    for (enum partitioner each = 0; each < PARTITIONER_COUNT; each++)
        bits |= (unsigned)(partitioner_choose(each, key, sample->partition_count) == partition) << each;
    return bits;
}

static void sample_batches(struct key_sample *sample, int32_t partition, int64_t from, struct slice batches)
{
    size_t end = sample->count + SAMPLE_RECORDS;
    for (struct record_batch batch; sample->count < end && !record_batch_parse(batches, &batch);) {
        batches = slice_make(batches.p + batch.bytes.n, batches.n - batch.bytes.n);
        if (record_batch_is_control(&batch)) continue;
        struct record_iterator it;
        struct record record;
        enum err err = record_iterator_init(&it, &batch, SAMPLE_OPENED_BYTES);
        sample->lacks_snappy |= err == ERR_NO_SNAPPY;
        while (!err && sample->count < end && record_iterator_next(&it, &record)) {
            /* A tombstone may be an earlier try that has missed its key. */
            if (record.offset < from || !record.key.p || !record.value.p) continue;
            sample->keys[sample->count++] =
                (struct sampled_key){sampled_hash(record.key), partition, partitioners_choosing(sample, record.key, partition)};
        }
        record_iterator_deinit(&it);
    }
}

/* Returns the bytes that it has fetched. A row is read only once. */
static size_t sample_partition(struct client *client, struct key_sample *sample, struct group_row *row)
{
    if (row->leader < 0 || row->end <= row->start) return 0;
    struct arena_mark mark = arena_mark(client_arena(client));
    struct admin_fetch fetch = {.partition = {.topic = row->topic, .index = row->partition},
                                .leader_epoch = -1,
                                .last_fetched_epoch = -1,
                                .offset = max_i64(row->start, row->end - SAMPLE_RECORDS),
                                .bytes = SAMPLE_FETCH_BYTES};
    struct fetch_response_partitions *fetched;
    struct slice batches = admin_fetch(client, row->leader, fetch, &fetched) ? SLICE_NULL : fetched->records;
    sample_batches(sample, row->partition, fetch.offset, batches);
    arena_rewind(client_arena(client), mark);
    row->leader = LEADER_NONE;
    return batches.n;
}

/* A refused fetch would be logged as a denial, although the user has only asked to write. */
static bool may_sample_topic(struct client *client, struct slice topic)
{
    struct describe_topic_partitions_response *described;
    (void)admin_describe_partitions(client, CLIENT_ANY_NODE, topic, 0, 1, &described);
    return !described || (described->topics_count == 1 && (uint32_t)described->topics->topic_authorized_operations >> ACL_READ & 1);
}

static void sample_topic(struct client *client, struct key_sample *sample, struct slice topic, struct slice key)
{
    struct group_rows rows = {.arena = client_arena(client)};
    int64_t deadline_us = client_now_us(client) + SAMPLE_TIME_US;
    size_t partitions = min_size((size_t)sample->partition_count, SAMPLE_PARTITIONS - PARTITIONER_COUNT), bytes = 0;
    int32_t order[SAMPLE_PARTITIONS];
    for (size_t i = 0; i < PARTITIONER_COUNT + partitions; i++) {
        order[i] = i < PARTITIONER_COUNT ? partitioner_choose((enum partitioner)i, key, sample->partition_count)
                                         : (int32_t)(i - PARTITIONER_COUNT);
        (void)group_rows_add(&rows, topic, order[i]);
    }
    group_rows_sort(&rows);
    sample->keys = arena_calloc(client_arena(client), rows.count * SAMPLE_RECORDS, sizeof *sample->keys);
    if (group_find_leaders(client, &rows)) return;
    group_measure_logs(client, &rows);
    for (size_t i = 0; i < PARTITIONER_COUNT + partitions && bytes < SAMPLE_BYTES && client_now_us(client) < deadline_us; i++)
        bytes += sample_partition(client, sample, group_rows_find(&rows, topic, order[i]));
    qsort(sample->keys, sample->count, sizeof *sample->keys, compare_sampled_keys);
}

static enum partitioner find_usual_partitioner(const struct key_sample *sample)
{
    size_t distinct = 0, followers[PARTITIONER_COUNT] = {0};
    for (size_t i = 0; i < sample->count; i++) {
        if (i > 0 && compare_sampled_keys(&sample->keys[i - 1], &sample->keys[i]) == 0) continue;
        distinct++;
        for (enum partitioner each = 0; each < PARTITIONER_COUNT; each++) followers[each] += sample->keys[i].partitioners >> each & 1;
    }
    enum partitioner best = 0;
    for (enum partitioner each = 0; each < PARTITIONER_COUNT; each++) best = followers[each] > followers[best] ? each : best;
    return distinct >= EVIDENT_KEYS && 10 * followers[best] >= 9 * distinct ? best : PARTITIONER_COUNT;
}

struct key_sample *key_sample_take(struct client *client, struct slice topic, int32_t partition_count, struct slice key)
{
    struct key_sample *sample = arena_alloc(client_arena(client), sizeof *sample);
    int64_t timeout_us = client->core->timeout_us;
    *sample = (struct key_sample){.partition_count = partition_count};
    client->core->timeout_us = min_i64(timeout_us, SAMPLE_TIME_US);
    if (partition_count > 1 && may_sample_topic(client, topic)) sample_topic(client, sample, topic, key);
    client->core->timeout_us = timeout_us;
    sample->usual = find_usual_partitioner(sample);
    return sample;
}

const char *key_sample_doubt(const struct key_sample *sample)
{
    return sample->lacks_snappy ? "the partition of its key cannot be checked, because " SNAPPY_MISSING : NULL;
}

struct key_home key_sample_find(const struct key_sample *sample, struct slice key, int32_t chosen)
{
    const struct key_home none = {-1, false, PARTITIONER_COUNT};
    const struct sampled_key wanted = {sampled_hash(key), chosen, 0}, *seen;
    if (sample->count == 0 || bsearch(&wanted, sample->keys, sample->count, sizeof wanted, compare_sampled_keys)) return none;
    seen = bsearch(&wanted, sample->keys, sample->count, sizeof wanted, compare_sampled_hashes);
    int32_t usual = sample->usual < PARTITIONER_COUNT ? partitioner_choose(sample->usual, key, sample->partition_count) : -1;
    if (!seen || seen->partition == usual) return usual == chosen ? none : (struct key_home){usual, seen != NULL, sample->usual};
    return (struct key_home){seen->partition, true, (enum partitioner)__builtin_ctz(seen->partitioners | 1u << PARTITIONER_COUNT)};
}

const char *key_home_text(struct arena *arena, struct key_home home, int32_t chosen)
{
    if (!home.is_seen)
        return ARENA_TEXT(arena, "the topic's keys follow the partitioner %s, which chooses partition %d, but it goes to partition %d",
                          partitioner_name(home.partitioner), home.partition, chosen);
    const char *by = home.partitioner < PARTITIONER_COUNT
                         ? ARENA_TEXT(arena, ", which the partitioner %s chooses", partitioner_name(home.partitioner))
                         : "";
    return ARENA_TEXT(arena, "its key has records in partition %d%s, but it goes to partition %d", home.partition, by, chosen);
}
