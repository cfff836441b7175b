/* What the finder, the caches and the checks pass to each other. */
#ifndef SKIFF_BROKER_REGISTRY_CHECK_CHECK_INTERNAL_H
#define SKIFF_BROKER_REGISTRY_CHECK_CHECK_INTERNAL_H

#include "broker/registry/check/schema_cache.h"
#include "broker/registry/check/schema_finder.h"
#include "broker/registry/formats/value.h"

#include <stdatomic.h>

/* A parsed schema. It no longer changes once a lookup has returned it, and any thread may hold a reference. */
struct shared_schema {
    _Atomic uint32_t references;
    struct schema *parsed; /* NULL: see `error` */
    char *error;
};
struct shared_schema *shared_schema_ref(struct shared_schema *schema);
/* `schema` may be NULL. */
void shared_schema_unref(struct shared_schema *schema);

/* How a record names its schema, and the subject that must have it. */
struct schema_key {
    int32_t id; /* -1: by `guid` */
    uint8_t guid[VALUE_GUID_SIZE];
    struct slice subject; /* null: any */
    bool is_parsed;       /* false: it is enough to know that the schema is registered */
};
int schema_key_compare(const struct schema_key *a, const struct schema_key *b);
#define SCHEMA_NAME_MAX 37
/* The id as a number, or the GUID as the registry writes it. */
void schema_key_print(const struct schema_key *key, char name[static SCHEMA_NAME_MAX]);

/* ---- schema_finder.c ---- */

struct schema_query {
    struct schema_key key; /* its subject is in the lookup's arena, and ends with a NUL */
    /* Out. Both are NULL if the answer is not known. */
    struct shared_schema *schema; /* a reference */
    const char *refusal;
};

/* Travels from its shard to the finder and back. */
struct schema_lookup {
    struct env_message message;
    struct arena arena;
    struct schema_query *queries;
    size_t query_count, query_capacity;
    const char *trouble; /* out: why an answer is not known */
    /* For the sender. */
    struct env *home;
    uint64_t user_id;                                           /* whose share pays for what is parsed */
    void (*done)(struct schema_lookup *lookup, int64_t now_us); /* at home; the lookup is freed afterwards */
    void *user;
    /* For the finder. */
    struct schema_finder *finder;
    struct list_node node;
    int64_t deadline_us;
};
struct schema_lookup *schema_lookup_create(void);
void schema_lookup_destroy(struct schema_lookup *lookup);
/* Copies the key. */
void schema_lookup_add(struct schema_lookup *lookup, const struct schema_key *key);
/* Any thread. Whether ACLs may hide a subject from a producer. */
bool schema_finder_has_authorizer(const struct schema_finder *finder);
/* Any thread. Takes the lookup over. */
void schema_finder_send(struct schema_finder *finder, struct schema_lookup *lookup);

/* ---- schema_cache.c ---- */

/* An answer of the finder. */
struct schema_entry {
    struct schema_key key;
    struct shared_schema *schema; /* NULL: see `refusal` */
    const char *refusal;
    _Atomic bool is_used; /* since the last refresh */
    /* Only for the shard's thread. */
    uint32_t references, idle_refreshes;
    struct value_codec *codec;
    struct schema_cache *cache; /* that counts `codec_bytes` */
    size_t codec_bytes;
};

/* Entries in the order of their keys. A set never changes, so another thread may read it. Only the shard's thread counts references. */
struct schema_set {
    uint32_t references;
    size_t count;
    struct schema_entry *entries[];
};
/* A set may be NULL, which means empty. */
void schema_set_unref(struct schema_set *set);
/* The index of the entry, or -1. */
int64_t schema_set_find(const struct schema_set *set, const struct schema_key *key);

/* Counts the memory of the entry's codec. Destroys the codec if the cache has no room for it. */
void schema_cache_count_codec(struct schema_cache *cache, struct schema_entry *entry);
/* Any thread. */
const struct schema_finder *schema_cache_finder(const struct schema_cache *cache);
/* A reference to the schemas that the topic's records have used lately. */
struct schema_set *schema_cache_get(struct schema_cache *cache, const char *topic);
/* Takes the lookup over. Its done() must call schema_cache_take(). */
void schema_cache_send(struct schema_cache *cache, struct schema_lookup *lookup);
/* Keeps the schemas that a lookup has found. Replaces *set by one that also has them, and the refusals. */
void schema_cache_take(struct schema_cache *cache, const char *topic, const struct schema_lookup *lookup, struct schema_set **set);

#endif
