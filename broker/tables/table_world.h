/* All that a table's writer needs from outside. Each call blocks, and after a failure `reason` says why. A call that has failed may take
 * effect all the same, also later. broker/cli/tables implements this for a real cluster, and the simulator for its own. */
#ifndef SKIFF_BROKER_TABLES_TABLE_WORLD_H
#define SKIFF_BROKER_TABLES_TABLE_WORLD_H

#include "broker/cli/reader/schema_supplier.h"
#include "broker/tables/format/table_json.h"
#include "common/store.h"
#include "gen/kmsg.h"

#define TABLE_REASON_MAX 1000

/* Both are -1 while the partition has no leader. */
struct offset_range {
    int64_t start, end; /* the end is the last stable offset */
};

struct topic_facts {
    const char *cluster_id, *topic_id; /* the second is empty on a Kafka without topic ids */
    int32_t partition_count;
    struct offset_range *partitions;
};

struct log_position {
    int32_t partition;
    int32_t epoch; /* the leader epoch of the batch before the offset; -1: unknown */
    int64_t offset;
};
typedef void table_fetch_fn(void *user, struct fetch_response_partitions *response);

struct loaded_table {
    json_t *metadata; /* one reference */
    int64_t version;  /* of its file, in the built-in catalog; otherwise 0 */
};

struct table_catalog {
    /* ERR_NOT_FOUND: the catalog works, and has no table for the topic. */
    enum err (*load)(struct table_catalog *catalog, const char *topic, struct loaded_table *out);
    /* These take the bodies of the REST catalog's requests, the first one without a name and a location. ERR_STALE: another writer was
     * faster. */
    enum err (*create)(struct table_catalog *catalog, const char *topic, json_t *request);
    enum err (*commit)(struct table_catalog *catalog, const char *topic, const struct loaded_table *base, json_t *request);
};

struct table_world {
    int64_t (*now_ms)(struct table_world *world);
    uint64_t (*random)(struct table_world *world);
    /* The call's key is below `location`. It needs no done(). */
    enum err (*call_store)(struct table_world *world, const char *location, struct store_call *call);
    /* The facts are in the arena. After a failure in some partitions it returns true, with a reason. */
    bool (*describe)(struct table_world *world, const char *topic, struct arena *arena, struct topic_facts *out);
    /* Fetches the topic that was described last, once and with read_committed. `take` gets the response for each partition whose leader
     * has one, also an error. */
    void (*fetch)(struct table_world *world, const struct log_position *positions, size_t count, table_fetch_fn *take, void *user);
    struct table_catalog *catalog;
    struct schema_supplier schemas;
    /* The newest version of the topic's subject for values that is below `version`, or RELATION_MISSING. It is valid for the round. Only
     * called for plain JSON. */
    struct schema_match (*find_older_schema)(struct table_world *world, const char *subject, int32_t version);
    char reason[TABLE_REASON_MAX];
};

/* Sets the reason, which may be among the arguments. Returns false. */
bool world_fail(struct table_world *world, const char *format, ...) PRINTF_LIKE(2, 3);

/* ---- objects below a location. Each function sets the reason after an error. ---- */

/* Takes the reference to `bytes`. With `is_new`, ERR_STALE says that the object exists; a store that cannot tell fails. */
enum err world_put(struct table_world *world, const char *location, const char *key, struct buf *bytes, bool is_new);
enum err world_get(struct table_world *world, const char *location, const char *key, int64_t bytes_max, struct buf **out);
/* Calls `each` for the keys in `folder` that are above `after`, in byte order, until it returns false. */
typedef bool world_key_fn(void *user, struct slice key);
enum err world_list(struct table_world *world, const char *location, const char *folder, const char *after, world_key_fn *each, void *user);

#endif
