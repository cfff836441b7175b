/* The cluster of a table's world: the topic's records, their schemas, and the group that has the table's offsets. Main thread. */
#ifndef SKIFF_BROKER_CLI_TABLES_TABLE_SOURCE_H
#define SKIFF_BROKER_CLI_TABLES_TABLE_SOURCE_H

#include "broker/cli/schemas/record_codec.h"
#include "broker/cli/schemas/schema_fetch.h"
#include "broker/cli/tables/warehouse.h"
#include "broker/client/admin.h"

#define OLDER_SCHEMAS_MAX 20 /* each bad row of plain JSON is checked against all of them */

struct table_source {
    struct warehouse warehouse;
    struct registry_options registry_options; /* with the client */
    struct registry_client *registry;
    struct record_codec *codec;                            /* of one round */
    struct loaded_schema older_schemas[OLDER_SCHEMAS_MAX]; /* likewise, and the newest is the first */
    size_t older_count;
    bool has_older_schemas; /* they are all loaded */
    /* The topic that was described last. */
    struct slice topic;
    struct uuid topic_id;
    struct partition_leader *leaders;
    const struct offset_range *ranges;
    int32_t partition_count;
};

/* Adds the cluster to the world of its warehouse, which may be closed. `options` has the client. */
void table_source_init(struct table_source *source, const struct registry_options *options);
/* Frees the schemas that a round has fetched. */
void table_source_end_round(struct table_source *source);

/* What the table's group has. It lives in the client's arena. */
struct table_report {
    struct offset_commit_request_topics offsets; /* by partition */
    struct table_status status;
    bool asks_to_resume, keeps_offsets;
};
/* These two set the world's reason after a failure. */
NODISCARD bool table_source_read_report(struct table_source *source, const char *topic, struct table_report *out);
/* `metadata` is that of partition 0. */
NODISCARD bool table_source_commit(struct table_source *source, struct offset_commit_request_topics offsets, struct slice metadata);
/* Offsets of 0, which release nothing. */
struct offset_commit_request_topics table_source_make_offsets(const char *topic, int32_t count, struct arena *arena);

#endif
