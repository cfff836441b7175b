/* Incremental fetch sessions (KIP-227), for consumers and followers, so that a fetch costs O(changed partitions).
 *
 * Terms
 *
 *   entry   What the client of a session wants of one partition, and what it was told last.
 *
 *   dirty   The entry may have news for the client: the client asked for another offset, or the partition has changed. A
 *           fetch looks only at dirty entries.
 *
 *   watch   Links the entry to a list of its partition. Code that changes the partition calls fetch_session_mark() for all entries there.
 *
 *   quiet   A follower's entry is quiet after it got records, a divergence or an error, until the follower names the partition again. Until
 *           then the follower is busy with that: it flushes, truncates or waits. A consumer's entry stays dirty after it got records, as in
 *           Kafka.
 *
 * A fetch outside any session (epoch -1, as librdkafka sends it) gets a session of its own, which is not in the cache.
 *
 * Knows no log, network or clock. One owner thread. */
#ifndef SKIFF_BROKER_REPLICATION_CORE_FETCH_SESSION_H
#define SKIFF_BROKER_REPLICATION_CORE_FETCH_SESSION_H

#include "common/budget.h"
#include "common/limits.h"
#include "common/list.h"
#include "common/map.h"
#include "common/uuid.h"
#include "proto/errors.h"
#include "proto/partition_ids.h"

#define FETCH_SESSION_NONE    0         /* id */
#define FETCH_EPOCH_INITIAL   0         /* a full fetch that asks for a session */
#define FETCH_EPOCH_FINAL     (-1)      /* a full fetch outside sessions; closes the session that it names */
#define FETCH_SESSION_IDLE_US 120000000 /* a session that was not used for so long may be replaced by any other (Kafka's 2 minutes) */

/* What a client wants of one partition. */
struct fetch_position {
    struct topic_id_partition target;
    int32_t current_leader_epoch; /* -1: the client does not say */
    int64_t offset;
    int32_t last_fetched_epoch; /* -1: no divergence check */
    int64_t log_start;          /* of the follower's log; -1 for consumers */
    int64_t kept_offsets;       /* how many offsets below `log_start` the follower keeps, because the leader lacks them */
    int32_t bytes_max;
};

struct fetch_session;
struct fetch_entry {
    struct fetch_position position;
    struct fetch_session *session;
    struct list_node in_session; /* in the list of all entries, which has the order of the first request */
    struct list_node dirty;      /* linked while the entry is dirty */
    struct list_node watch;      /* in the partition's list of watchers, by the caller */
    bool is_quiet;
    bool is_noted;          /* for the caller: this position of a follower has counted as its progress. False for each new position. */
    int64_t sent_watermark; /* the high watermark that the client was told last; -1: none */
    int64_t sent_log_start;
};

struct fetch_session_cache;
struct fetch_session {
    struct fetch_session_cache *cache; /* NULL: outside the cache */
    int32_t id;
    int32_t epoch; /* that the next request must have */
    bool is_follower;
    int32_t replica_id; /* of the last request; the caller's */
    uint64_t owner;
    int64_t used_us;
    struct list entries;
    struct list dirty;
    struct map by_target;
    struct list_node in_cache;
    void *parked; /* the request that waits for news in this session; the caller's */
};

struct fetch_session_cache {
    struct map sessions; /* by id */
    struct list by_use;  /* least recently used first */
    size_t entry_count, entries_max; /* of consumers */
    struct budget_watch *budgets;    /* may be NULL */
    uint32_t slots;
    uint64_t seed;
    /* The session ends, because it was evicted, replaced or closed: answer its parked request, and unlink the watches of its entries. */
    void (*on_end)(void *user, struct fetch_session *session);
    void *user;
};

void fetch_session_cache_init(struct fetch_session_cache *cache, uint32_t slots, uint64_t seed,
                              void (*on_end)(void *user, struct fetch_session *session), void *user);
void fetch_session_cache_deinit(struct fetch_session_cache *cache);

struct fetch_session_request {
    int32_t session_id, session_epoch;
    bool has_sessions; /* false: the request finds no session, and begins none */
    bool is_follower;
    bool is_partial; /* other caches have parts of the session, so it stays even without partitions */
    uint64_t owner;  /* a session is found only by the number with which it was made */
    const struct fetch_position *positions;
    size_t position_count;
    const struct topic_id_partition *forgotten;
    size_t forgotten_count;
    int64_t now_us;
    int32_t new_id;  /* that a new session must have: if it is in use, there is no session. 0: any */
    uint32_t random; /* for a new id */
};
/* Finds or creates the session for this request, and updates its entries. Returns NULL with *error. If an earlier request is parked in the
 * session, `on_parked` (may be NULL) gets it before anything changes, and must answer it. A session that is not in the cache is destroyed
 * by the caller after the answer. */
struct fetch_session *fetch_session_begin(struct fetch_session_cache *cache, const struct fetch_session_request *request,
                                          void (*on_parked)(void *user, void *parked), enum kafka_error *error);
/* Only for sessions that are not in the cache. */
void fetch_session_destroy(struct fetch_session *session);

/* Makes the entry dirty, because its partition has changed or has more records for it. Does nothing to a quiet entry. Returns whether the
 * entry is dirty now. */
bool fetch_session_mark(struct fetch_entry *entry);
/* The entry has no news for now: it is no longer dirty. */
void fetch_session_clear(struct fetch_entry *entry);
/* To be called when the entry got records, a divergence or an error. Moves it behind the others, so that each gets its turn. */
void fetch_session_given(struct fetch_entry *entry);
/* The session id for the answer: 0 if the session is not in the cache. */
static inline int32_t fetch_session_answer_id(const struct fetch_session *session)
{
    return session->cache ? session->id : FETCH_SESSION_NONE;
}

#endif
