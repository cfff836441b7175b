/* A budget for frames above FRAME_CHARGE_MIN, which are charged from their first byte until their request gives them back.
 *
 * A sender is a user, or a connection without a login. One sender may hold three quarters of the budget, so that its requests, however long
 * they wait, leave room for those of others. A connection whose frame does not fit stops reading, and waits for all the memory that the
 * frame still needs. Senders with waiting connections take turns.
 *
 * One frame at a time may lie outside the budget. So a frame of any size gets its turn, and unfinished frames that hold all the memory
 * cannot wait for each other for ever. If that frame is larger than the budget, it takes memory that all shards share.
 *
 * A request keeps its charge when its connection closes, since its handler still holds the frame. */
#ifndef SKIFF_PROTO_NET_REQUEST_MEMORY_H
#define SKIFF_PROTO_NET_REQUEST_MEMORY_H

#include "common/list.h"
#include "common/map.h"
#include "common/shared_bytes.h"

/* If a sender's frame does not fit, those behind it may go first, but only past so many senders: then memory gathers for these. */
#define MEMORY_SENDERS_PASSED_MAX 8

struct connection;

/* What one sender holds. It exists while the sender holds memory or waits for it. */
struct memory_account {
    struct request_memory *memory;
    uint64_t sender;
    int64_t used;
    int64_t held_by_waiting; /* the part of `used` that belongs to the unfinished frames of waiting connections */
    struct list waiting;     /* connections, oldest first */
    struct list_node turn;   /* in memory->turns, while there are any */
};

struct request_memory {
    int64_t limit;
    int64_t used;                                      /* with the overdraft */
    void (*on_granted)(struct connection *connection); /* its wait has ended */
    struct map accounts;
    struct list turns;
    struct memory_account overdraft;     /* of the one frame outside the budget */
    struct shared_claim large_claim;     /* without `shared` if there are no other shards */
    size_t large_bytes_max, large_bytes; /* what all shards may take for frames above their budgets, and what this one has */
};

void memory_init(struct request_memory *memory, int64_t limit, void (*on_granted)(struct connection *connection));
/* Divides the budget among `count` shards, whose frames above their part may take `frame_bytes_max` together. */
void memory_divide(struct request_memory *memory, int64_t count, struct shared_bytes *shared, size_t frame_bytes_max, struct env *env);
void memory_deinit(struct request_memory *memory);

/* Charges up to `capacity` bytes for the connection's unfinished frame. Returns false if the connection now waits. */
NODISCARD bool memory_charge(struct connection *connection, uint64_t sender, int64_t capacity);
/* `account` may be NULL if `bytes` is 0. */
void memory_release(struct memory_account *account, int64_t bytes);
/* Ends the connection's wait, and gives back the memory of its unfinished frame. */
void memory_abandon(struct connection *connection);

/* The first waiting connection of each sender that may be served next. Returns how many there are. */
size_t memory_next_waiting(const struct request_memory *memory, struct connection *next[static MEMORY_SENDERS_PASSED_MAX]);
/* Whether the connection's unfinished frame has memory that another shard waits for. */
bool memory_keeps_shards_waiting(const struct connection *connection);
/* Whether the unfinished frame of `holder` has memory that `waiting` could get. */
bool memory_is_in_the_way(const struct connection *holder, const struct connection *waiting);

#endif
