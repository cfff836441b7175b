/* Client quotas: how many bytes a second a user, a client id, or both may produce and consume on this broker (KIP-13, KIP-219), how much
 * time of the broker's thread their requests may take (KIP-124), how many partitions they may create and delete (KIP-599), and how often an
 * address may connect (KIP-612).
 *
 * The quotas are in the metadata (image.quotas) and have Kafka's order of precedence. A default quota holds for each user or client id
 * separately. A client that exceeds its quota gets its answer at once, and in it the time for which it should be silent. The broker does
 * not read from it for that time. The caller does both. Kafka takes the average of the last eleven seconds; here a bucket holds one
 * second's worth (common/token_bucket.h).
 *
 * With no quota set a charge costs one comparison. Memory: one small entry for each client that has a quota and was here. When there are
 * QUOTA_BUCKETS_MAX entries, those that owe nothing are removed. If all owe something, new clients share one bucket.
 * Pure; one owner thread: the broker's, or the controller's, which counts partitions. */
#ifndef SKIFF_CONTROLLER_METADATA_QUOTA_H
#define SKIFF_CONTROLLER_METADATA_QUOTA_H

#include "common/token_bucket.h"
#include "controller/metadata/image.h"

#define QUOTA_BUCKETS_MAX 4096

enum quota_kind { QUOTA_PRODUCE, QUOTA_FETCH, QUOTA_REQUEST, QUOTA_CONNECT, QUOTA_MUTATION, QUOTA_KINDS };

struct quotas {
    struct map buckets[QUOTA_KINDS];             /* key of the user, client id or address -> struct quota_bucket */
    struct token_bucket for_others[QUOTA_KINDS]; /* shared by all that have no entry because there are too many */
    uint64_t throttled[QUOTA_KINDS];             /* answers that told a client to wait */
};

void quotas_init(struct quotas *quotas, uint64_t seed);
void quotas_deinit(struct quotas *quotas);
/* Bytes a second (QUOTA_REQUEST: nanoseconds a second); INT64_MAX: no quota holds for them. `user` without "User:". */
int64_t quotas_rate(const struct image *image, enum quota_kind kind, struct slice user, struct slice client_id);
/* Counts bytes, or nanoseconds of the thread. Returns for how many microseconds the client must be silent. */
int64_t quotas_charge(struct quotas *quotas, const struct image *image, enum quota_kind kind, struct slice user, struct slice client_id,
                      int64_t bytes, int64_t now_us);
/* Gives "alice" for "User:alice". */
struct slice quota_user(const char *principal);

/* A request that creates or deletes partitions. */
struct quota_mutation {
    struct quotas *quotas;
    struct slice user, client_id;
    int64_t now_us;
    bool is_strict;  /* a client that must still be silent is refused; otherwise it only waits */
    int64_t wait_us; /* out: how long the client must be silent */
};
/* Returns false if the request is refused; then it does not count. Like Kafka's, this bucket holds eleven seconds' worth. */
bool quotas_mutate(struct quota_mutation *mutation, const struct image *image, int64_t partitions);

/* Counts a new connection. Returns 0 if the address may connect, otherwise for how many microseconds it should not. A connection that is
 * refused does not count. */
int64_t quotas_connect(struct quotas *quotas, const struct image *image, struct slice address, int64_t now_us);

extern const char *const QUOTA_ENTITY_NAMES[QUOTA_ENTITY_TYPES];
/* QUOTA_ENTITY_TYPES: the type is unknown. */
enum quota_entity_type quota_type_of(struct slice name);

#endif
