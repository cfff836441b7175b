/* Feature levels: what this build supports and what a new cluster starts with (KIP-584). Constant: any thread. */
#ifndef SKIFF_CONTROLLER_METADATA_FEATURES_H
#define SKIFF_CONTROLLER_METADATA_FEATURES_H

#include "common/config/setting.h"

/* Levels of skiff.version. 2 brought quotas, reassignments and the removal of brokers. */
#define SKIFF_LEVEL_WITHOUT_CARDS 2 /* the highest one of controllers that do not say theirs (RaftCard in proto/raft.proto) */
#define SKIFF_LEVEL_VOTER_CHANGES 3 /* voters are added and removed, their addresses are in the log, quorums have generations */
#define SKIFF_LEVEL_STORAGE       4 /* logs are compacted, and replicas ask each other (proto/replica_rpc.proto) */
#define SKIFF_LEVEL_TRANSACTIONS  5 /* transactions, groups of the consumer protocol, settings of groups and of client metrics */
#define SKIFF_LEVEL_SECURITY      6 /* ACLs, SCRAM users, delegation tokens, stored settings of single listeners */
#define SKIFF_LEVEL_QUEUES        7 /* share groups, streams groups, conditional appends of the schema registry */
#define SKIFF_LEVEL_TIERS         7 /* tiered storage */
#define SKIFF_LEVEL_SAFE_DELETION 8 /* replicas that refuse a truncation, deleted topics that are kept, the owner of the object store */
#define SKIFF_LEVEL_DEMOTION      8 /* brokers ping each other, and unhealthy ones are demoted */
#define SKIFF_LEVEL_LINKS         8 /* links to other clusters, and the batch at which a log forgets its producers */
#define SKIFF_LEVEL_SCHEMA_CHECK  8 /* leaders check records against their schemas */
#define SKIFF_LEVEL_LEADER_ACKS   9 /* the metadata says which leaders acknowledge acks=1 alone */
#define SKIFF_LEVEL_LONGEST_LOG   9 /* elections from the ELR wait for the logs of crashed replicas */
#define SKIFF_LEVEL_STORE_PROBES  9 /* the index of a tiered segment says whether the store has verified its checksum */
#define SKIFF_LEVEL_FLUSH_POLICY  9 /* topics choose their flush policy, and the metadata says where crashes have shortened logs */
#define SKIFF_LEVEL_TOOL_APIS     9 /* nodes send each other the keys of proto/tool_apis.def, and not their released forms */
#define SKIFF_LEVEL_ID_EXPIRATION 9 /* transactional.id.expiration.ms is a dynamic setting */
#define SKIFF_LEVEL_IMPLIED_LOGIN 9 /* an implied controller listener demands the TLS and SASL of the listener for brokers */
#define SKIFF_LEVEL_LINK_ACLS     9 /* the metadata says which ACLs a link has made */
#define SKIFF_LEVEL_STANDBY       9 /* links store moments and gaps, and group offsets say whether a link has copied them */
#define SKIFF_LEVEL_ACT_AS        9 /* nodes act for the users of their console (proto/act_as.proto) */
#define SKIFF_LEVEL_TABLES        9 /* topics have tables, for which their replicas keep records */
#define SKIFF_LEVEL_ORDER_STAMPS  9 /* requests that make or delete the state of a share group say when they were sent */
#define SKIFF_LEVEL_MAX           9

/* Names for image_feature_level(). The last four are 0 below their level of skiff.version, and can be lowered at any time. */
#define FEATURE_METADATA    "metadata.version"
#define FEATURE_SKIFF       "skiff.version"
#define FEATURE_TRANSACTION "transaction.version" /* 1: flexible records in __transaction_state; 2: KIP-890 */
#define FEATURE_GROUP       "group.version"       /* 1: the consumer protocol (KIP-848) */
#define FEATURE_SHARE       "share.version"       /* 1: share groups (KIP-932); 2: with dead-letter topics (KIP-1191) */
#define FEATURE_STREAMS     "streams.version"     /* 1: streams groups (KIP-1071) */

struct feature {
    const char *name;
    uint32_t level_min, level_max;
    uint32_t level_first; /* in a new cluster; 0: not finalized */
    uint32_t skiff_level; /* the skiff.version that a level above 0 needs */
};
extern const struct feature FEATURES[];
extern const size_t FEATURE_COUNT;

/* NULL: this build has no such feature. */
const struct feature *feature_find(struct slice name);
/* Checks a value of initial.features. */
NODISCARD bool feature_check_initial(struct slice list, char reason[static SETTING_REASON_MAX]);
/* The level that a value of initial.features gives the feature. */
uint32_t feature_initial_level(struct slice list, const struct feature *feature, uint32_t otherwise);

/* The key under which a node sends a request to another. Below SKIFF_LEVEL_TOOL_APIS that one may know only the released forms. */
struct image;
int16_t feature_key_between_nodes(const struct image *image, int16_t api_key);

#endif
