/* The versions of each request that the client can use. It takes the highest of them that the node serves. A request with a field that this
 * version lacks fails like one that the node does not serve. */
#ifndef SKIFF_BROKER_CLIENT_VERSIONS_INTERNAL_H
#define SKIFF_BROKER_CLIENT_VERSIONS_INTERNAL_H

#include "proto/api.h"

struct request_versions {
    int16_t api_key, min, max;
    bool is_unnegotiated;
    bool is_change; /* see as_change() */
};
#define VERSIONS(api, min, max) ((struct request_versions){API_##api, min, max, false, false})

/* Such a request is announced, and goes only over a connection whose broker has named the client's cluster. */
static inline struct request_versions as_change(struct request_versions kind)
{
    kind.is_change = true;
    return kind;
}

/* Returns the response, or NULL. Not for CLIENT_COORDINATOR. The simulator calls this, and has a `struct client` of its own, so it
 * cannot include client_internal.h. */
struct client;
void *client_ask(struct client *client, int32_t node, struct request_versions kind, const void *request);

/* The first request of a client, for the list of brokers. A node that has halted for a rollback answers only this, with the reason. */
#define REQUEST_BROKERS ((struct request_versions){API_METADATA, 9, 9, true, false})

#define REQUEST_ADD_VOTER              VERSIONS(ADD_RAFT_VOTER, 0, 0)
#define REQUEST_ALTER_CONFIGS          VERSIONS(INCREMENTAL_ALTER_CONFIGS, 1, 1)
#define REQUEST_ALTER_LOG_DIRS         VERSIONS(ALTER_REPLICA_LOG_DIRS, 2, 2)
#define REQUEST_ALTER_QUOTAS           VERSIONS(ALTER_CLIENT_QUOTAS, 1, 1)
#define REQUEST_ALTER_REASSIGNMENTS    VERSIONS(ALTER_PARTITION_REASSIGNMENTS, 0, 1)
#define REQUEST_ALTER_SHARE_OFFSETS    VERSIONS(ALTER_SHARE_GROUP_OFFSETS, 0, 0)
#define REQUEST_ALTER_USERS            VERSIONS(ALTER_USER_SCRAM_CREDENTIALS, 0, 0)
#define REQUEST_API_VERSIONS           VERSIONS(API_VERSIONS, 0, 4)
#define REQUEST_COMMIT_OFFSETS         VERSIONS(OFFSET_COMMIT, 6, 9)
#define REQUEST_CREATE_ACLS            VERSIONS(CREATE_ACLS, 1, 3)
#define REQUEST_CREATE_PARTITIONS      VERSIONS(CREATE_PARTITIONS, 2, 3)
#define REQUEST_CREATE_TOPICS          VERSIONS(CREATE_TOPICS, 5, 7)
#define REQUEST_DELETE_ACLS            VERSIONS(DELETE_ACLS, 1, 3)
#define REQUEST_DELETE_GROUPS          VERSIONS(DELETE_GROUPS, 2, 2)
#define REQUEST_DELETE_OFFSETS         VERSIONS(OFFSET_DELETE, 0, 0)
#define REQUEST_DELETE_RECORDS         VERSIONS(DELETE_RECORDS, 2, 2)
#define REQUEST_DELETE_SHARE_OFFSETS   VERSIONS(DELETE_SHARE_GROUP_OFFSETS, 0, 0)
#define REQUEST_DELETE_TOPICS          VERSIONS(DELETE_TOPICS, 5, 5) /* by name */
#define REQUEST_DELETED_TOPICS         VERSIONS(DELETE_TOPICS, 6, 6)
#define REQUEST_DESCRIBE_ACLS          VERSIONS(DESCRIBE_ACLS, 1, 3)
#define REQUEST_DESCRIBE_CLUSTER       VERSIONS(DESCRIBE_CLUSTER, 0, 2)
#define REQUEST_DESCRIBE_CONFIGS       VERSIONS(DESCRIBE_CONFIGS, 2, 4)
#define REQUEST_DESCRIBE_CONSUMERS     VERSIONS(CONSUMER_GROUP_DESCRIBE, 0, 1)
#define REQUEST_DESCRIBE_GROUPS        VERSIONS(DESCRIBE_GROUPS, 5, 6)
#define REQUEST_DESCRIBE_LOG_DIRS      VERSIONS(DESCRIBE_LOG_DIRS, 4, 5)
#define REQUEST_DESCRIBE_PARTITIONS    VERSIONS(DESCRIBE_TOPIC_PARTITIONS, 0, 0)
#define REQUEST_DESCRIBE_PRODUCERS     VERSIONS(DESCRIBE_PRODUCERS, 0, 0)
#define REQUEST_DESCRIBE_QUORUM        VERSIONS(DESCRIBE_QUORUM, 2, 2)
#define REQUEST_DESCRIBE_QUOTAS        VERSIONS(DESCRIBE_CLIENT_QUOTAS, 0, 1)
#define REQUEST_DESCRIBE_SHARE_OFFSETS VERSIONS(DESCRIBE_SHARE_GROUP_OFFSETS, 0, 1)
#define REQUEST_DESCRIBE_SHARES        VERSIONS(SHARE_GROUP_DESCRIBE, 1, 1)
#define REQUEST_DESCRIBE_STREAMS       VERSIONS(STREAMS_GROUP_DESCRIBE, 0, 0)
#define REQUEST_DESCRIBE_TOKENS        VERSIONS(DESCRIBE_DELEGATION_TOKEN, 2, 3)
#define REQUEST_DESCRIBE_TRANSACTIONS  VERSIONS(DESCRIBE_TRANSACTIONS, 0, 0)
#define REQUEST_DESCRIBE_USERS         VERSIONS(DESCRIBE_USER_SCRAM_CREDENTIALS, 0, 0)
#define REQUEST_ELECT_LEADERS          VERSIONS(ELECT_LEADERS, 2, 2)
#define REQUEST_EPOCH_END              VERSIONS(OFFSET_FOR_LEADER_EPOCH, 4, 4)
#define REQUEST_EXPIRE_TOKEN           VERSIONS(EXPIRE_DELEGATION_TOKEN, 2, 2)
#define REQUEST_FETCH_BY_ID            VERSIONS(FETCH, 13, 13)
#define REQUEST_FETCH_BY_NAME          VERSIONS(FETCH, 10, 12)
#define REQUEST_FETCH_OFFSETS          VERSIONS(OFFSET_FETCH, 8, 9)
#define REQUEST_FETCH_OFFSETS_OLD      VERSIONS(OFFSET_FETCH, 5, 7) /* without a list of groups */
#define REQUEST_FIND_COORDINATOR       VERSIONS(FIND_COORDINATOR, 2, 3)
#define REQUEST_GROUP_OPERATIONS       VERSIONS(DESCRIBE_GROUPS, 5, 5) /* later ones tell them only for a classic group */
#define REQUEST_INIT_PRODUCER          VERSIONS(INIT_PRODUCER_ID, 4, 4)
#define REQUEST_LIST_CONFIG_RESOURCES  VERSIONS(LIST_CONFIG_RESOURCES, 1, 1)
#define REQUEST_LIST_GROUPS            VERSIONS(LIST_GROUPS, 2, 5)
#define REQUEST_LIST_OFFSETS           VERSIONS(LIST_OFFSETS, 4, 6)
#define REQUEST_LIST_REASSIGNMENTS     VERSIONS(LIST_PARTITION_REASSIGNMENTS, 0, 0)
#define REQUEST_LIST_SPECIAL_OFFSETS   VERSIONS(LIST_OFFSETS, 11, 11) /* knows the times below OFFSETS_EARLIEST */
#define REQUEST_LIST_TRANSACTIONS      VERSIONS(LIST_TRANSACTIONS, 0, 2)
#define REQUEST_METADATA               VERSIONS(METADATA, 7, 12)
#define REQUEST_PRODUCE_BY_ID          VERSIONS(PRODUCE, 13, 13)
#define REQUEST_PRODUCE_BY_NAME        VERSIONS(PRODUCE, 9, 9)
#define REQUEST_REMOVE_VOTER           VERSIONS(REMOVE_RAFT_VOTER, 0, 0)
#define REQUEST_REPLACE_CONFIGS        VERSIONS(ALTER_CONFIGS, 2, 2)
#define REQUEST_UNREGISTER_BROKER      VERSIONS(UNREGISTER_BROKER, 0, 0)
#define REQUEST_UPDATE_FEATURES        VERSIONS(UPDATE_FEATURES, 1, 2)
#define REQUEST_WRITE_MARKERS          VERSIONS(WRITE_TXN_MARKERS, 1, 1)

/* A key of proto/tool_apis.def. If the key has the messages of ApiVersions, a node that does not serve it gets ApiVersions. */
#define REQUEST_OF_TOOLS(key) ((struct request_versions){key, 0, api_version_max(key), false, false})

#endif
