/* Where keys belong. Clients differ in their hash, so a record that is sent by hand can miss the partition of its key: it is then read out
 * of order, and as a tombstone it deletes nothing. A sample of a topic's newest keys shows that beforehand. Main thread. */
#ifndef SKIFF_BROKER_CLIENT_KEY_PLACEMENT_H
#define SKIFF_BROKER_CLIENT_KEY_PLACEMENT_H

#include "broker/client/client.h"

enum partitioner { PARTITIONER_MURMUR2, PARTITIONER_CRC32, PARTITIONER_FNV1A, PARTITIONER_COUNT };
#define PARTITIONER_CHOICES "murmur2 (Java, the default), crc32 (librdkafka) or fnv1a (Sarama)"

const char *partitioner_name(enum partitioner partitioner);
/* Takes its name, that of its client, or librdkafka's for it, such as "consistent_random". */
NODISCARD bool partitioner_parse(struct slice name, enum partitioner *partitioner);
/* Any thread. */
int32_t partitioner_choose(enum partitioner partitioner, struct slice key, int32_t partition_count);

struct key_sample;
/* Reads about 200 of the newest records of up to 64 partitions, beginning with those where `key` may be. It stops after 8 MiB or a second,
 * and reads nothing without the right to. The sample lives in the client's arena, and may be empty. */
struct key_sample *key_sample_take(struct client *client, struct slice topic, int32_t partition_count, struct slice key);
/* Why the sample may lack keys that it should have, or NULL. */
const char *key_sample_doubt(const struct key_sample *sample);

struct key_home {
    int32_t partition;            /* -1: the sample knows no better one */
    bool is_seen;                 /* the key is there; otherwise the other keys of the topic suggest it */
    enum partitioner partitioner; /* that chooses it; PARTITIONER_COUNT: none does */
};
/* Whether the key belongs elsewhere than in partition `chosen`. It sends no request. */
struct key_home key_sample_find(const struct key_sample *sample, struct slice key, int32_t chosen);
/* "its key has records in partition 2, which the partitioner crc32 chooses, but it goes to partition 0" */
const char *key_home_text(struct arena *arena, struct key_home home, int32_t chosen);

#endif
