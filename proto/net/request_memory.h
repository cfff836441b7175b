/* A budget for frames above FRAME_CHARGE_MIN, which are charged from their first byte until their request gives them back.
 *
 * A sender is a user, or a connection without a login. One sender may hold three quarters of the budget, so that its requests, however long
 * they wait, leave room for those of others. A connection whose frame does not fit stops reading, and waits for all the memory that the
 * frame still needs. Senders with waiting connections take turns.
 *
 * One frame at a time may lie outside the budget. So a frame of any size gets its turn, and unfinished frames that hold all the memory
 * cannot wait for each other for ever. Only the files of the server's side call these functions. */
#ifndef SKIFF_PROTO_NET_REQUEST_MEMORY_H
#define SKIFF_PROTO_NET_REQUEST_MEMORY_H

#include "common/list.h"
#include "common/map.h"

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
    int64_t used; /* with the overdraft */
    struct map accounts;
    struct list turns;
    struct memory_account overdraft; /* of the one frame outside the budget */
};

void memory_init(struct request_memory *memory, int64_t limit);
void memory_deinit(struct request_memory *memory);

/* Charges up to `capacity` bytes for the connection's unfinished frame. Returns false if the connection now waits. */
NODISCARD bool memory_charge(struct connection *connection, int64_t capacity);
/* `account` may be NULL if `bytes` is 0. */
void memory_release(struct memory_account *account, int64_t bytes);
/* Ends the connection's wait, and gives back the memory of its unfinished frame. */
void memory_abandon(struct connection *connection);

/* The first waiting connection of each sender that may be served next. Returns how many there are. */
size_t memory_next_waiting(const struct request_memory *memory, struct connection *next[static MEMORY_SENDERS_PASSED_MAX]);
/* Whether the unfinished frame of `holder` has memory that `waiting` could get. */
bool memory_is_in_the_way(const struct connection *holder, const struct connection *waiting);

#endif
