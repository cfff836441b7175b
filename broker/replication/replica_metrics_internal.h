/* The counters of the replica manager, and its part of /metrics. Counters only grow. Those of a topic are dropped when its last partition
 * has left this broker. One owner thread: the env's. */
#ifndef SKIFF_BROKER_REPLICATION_REPLICA_METRICS_INTERNAL_H
#define SKIFF_BROKER_REPLICATION_REPLICA_METRICS_INTERNAL_H

#include "common/map.h"
#include "common/uuid.h"

struct replica;
struct replica_fetch;

struct traffic {
    uint64_t messages_in, bytes_in; /* from producers */
    uint64_t bytes_out;             /* to consumers */
};
struct topic_traffic {
    struct uuid topic_id; /* key in the map */
    uint32_t references;  /* replicas */
    struct traffic traffic;
    int64_t log_bytes; /* only used while a page of metrics is written */
    char topic_name[]; /* the image may have lost the topic already */
};

struct replica_counters {
    struct traffic traffic;
    struct map topics; /* id -> struct topic_traffic */
    uint64_t replication_bytes_in, replication_bytes_out;
    uint64_t sendfile_bytes_out; /* to consumers */
    uint64_t produce_batches, produce_failed, fetch_partitions, fetch_failed;
    uint64_t schema_refused_records, schema_postponed_batches;
    uint64_t isr_shrinks, isr_expands;
    uint64_t replicated_commits;
    uint64_t trimmed_bytes;
};

void replica_counters_init(struct replica_counters *counters, uint64_t seed);
/* Asserts that no topic is in use. */
void replica_counters_deinit(struct replica_counters *counters);
struct topic_traffic *topic_traffic_ref(struct replica_counters *counters, struct uuid topic_id, const char *topic_name);
void topic_traffic_unref(struct replica_counters *counters, struct topic_traffic *traffic);

/* Counts a producer's batch that was appended. */
void replica_count_appended(const struct replica *replica, int64_t messages, int64_t bytes);
/* Counts the results of a request. */
void replica_count_fetched(const struct replica_fetch *request);
/* Counts a change of the in-sync set, which had `before` members. */
void replica_count_isr(const struct replica *replica, int32_t before);

#endif
