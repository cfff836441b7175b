/* Whose object store a broker sees, and what is amiss with it: SkiffStoreAccess and SkiffStoreTraits in the answer to ApiVersions. The
 * numbers are sent, so they stay. */
#ifndef SKIFF_PROTO_STORE_ACCESS_H
#define SKIFF_PROTO_STORE_ACCESS_H

#include <stdbool.h>
#include <stdint.h>

enum store_access {
    STORE_ACCESS_NONE = 0,      /* it has no store, or is too old to tell */
    STORE_ACCESS_UNCLAIMED = 1, /* no topic has needed the store yet */
    STORE_ACCESS_UNKNOWN = 2,
    STORE_ACCESS_OWNER = 3,
    /* With these the broker neither writes nor deletes. */
    STORE_ACCESS_OTHER_CLUSTER = 4,
    STORE_ACCESS_BEHIND = 5,
    STORE_ACCESS_OLDER = 6,
    STORE_ACCESS_MISSING = 7,
    STORE_ACCESS_DAMAGED = 8,
};

static inline enum store_access store_access_of(int32_t number)
{
    return number >= STORE_ACCESS_NONE && number <= STORE_ACCESS_DAMAGED ? (enum store_access)number : STORE_ACCESS_UNKNOWN;
}

static inline bool store_access_keeps_out(enum store_access access) { return access >= STORE_ACCESS_OTHER_CLUSTER; }

/* Completes "the object store ...". */
static inline const char *store_access_text(enum store_access access)
{
    switch (access) {
    case STORE_ACCESS_NONE: return "is not set up";
    case STORE_ACCESS_UNCLAIMED: return "has no owner yet";
    case STORE_ACCESS_UNKNOWN: break;
    case STORE_ACCESS_OWNER: return "is this cluster's";
    case STORE_ACCESS_OTHER_CLUSTER: return "belongs to another cluster with the same cluster id";
    case STORE_ACCESS_BEHIND: return "belongs to a later state of this cluster, or to a copy of it";
    case STORE_ACCESS_OLDER: return "is an older copy of this cluster's store";
    case STORE_ACCESS_MISSING: return "lacks this cluster's owner object";
    case STORE_ACCESS_DAMAGED: return "has a damaged owner object";
    }
    return "could not be checked yet";
}

/* Bits. One that is not set may just not be known yet. */
enum store_trait {
    STORE_KEEPS_VERSIONS = 1,
    STORE_LACKS_CONDITIONS = 2,
    STORE_LACKS_CHECKSUMS = 4,
};

struct store_trait_words {
    const char *text, *cure;
};
static inline struct store_trait_words store_trait_words(enum store_trait trait)
{
    if (trait == STORE_KEEPS_VERSIONS)
        return (struct store_trait_words){
            "the object store's bucket keeps versions: deleted objects stay, and the owner object gains thousands a day",
            "suspend its versioning if you can, and give it a lifecycle rule with NoncurrentVersionExpiration (1 day) and "
            "ExpiredObjectDeleteMarker"};
    if (trait == STORE_LACKS_CONDITIONS)
        return (struct store_trait_words){
            "the object store's conditional writes do not work: two clusters that claim it at once can both write",
            "never start a copy of this cluster with the same remote.log.storage.url, or upgrade the store"};
    return (struct store_trait_words){
        "the object store does not verify CRC-32C: each replica downloads a segment before it deletes its own",
        "allow for that traffic and its price, or upgrade the store"};
}

#endif
