/* What Kafka's metadata records add up to: the last record of each thing that still exists, with later changes applied to it. */
#ifndef SKIFF_BROKER_CLI_MIGRATE_KRAFT_STATE_H
#define SKIFF_BROKER_CLI_MIGRATE_KRAFT_STATE_H

#include "broker/cli/migrate/kraft_log.h"
#include "common/map.h"

struct kraft_topic {
    const struct topic_record *record;
    struct map partitions; /* number -> struct partition_record */
    struct map configs;    /* -> struct config_record */
};

/* Each map has the records that its name says, in the order of their last change. */
struct kraft_state {
    struct arena arena;
    struct map topics, topics_by_name; /* -> struct kraft_topic */
    struct map features, brokers, quotas, acls, scram_users, tokens;
    struct map configs; /* but for those of topics */
    int64_t next_producer_id;
    bool is_leaving_zookeeper;
};

/* The state points into the log, and changes its records. Call kraft_state_deinit() also after a refusal. */
NODISCARD bool kraft_state_replay(struct kraft_state *state, const struct kraft_log *log, struct findings *findings);
void kraft_state_deinit(struct kraft_state *state);

#endif
