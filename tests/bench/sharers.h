/* The members of a share group over plain sockets, all driven by one thread: ShareGroupHeartbeat v1, ShareFetch v2.
 *
 * Like a real client, a member has one connection to the coordinator and one to a leader, and acknowledges the records of a fetch with its
 * next fetch. After an error it connects anew and forgets the records that it held. The number of members is a multiple of the number of
 * partitions, so that each member is assigned one. */
#ifndef SKIFF_TESTS_BENCH_SHARERS_H
#define SKIFF_TESTS_BENCH_SHARERS_H

#include "tests/bench/raw.h"
#include "tests/bench/receipts.h"

enum { SHARER_RECORDS = 10, SHARER_HELD_MAX = 256 };

struct sharer_link {
    struct sharer *member;
    struct wire wire;
    int64_t due_us; /* of the next request; INT64_MAX while one is under way */
};

struct sharer {
    char id[24];
    struct sharer_link coordinator, leader;
    int32_t member_epoch, session_epoch;
    int32_t partition; /* -1 unless exactly one is assigned */
    bool has_beaten;   /* a heartbeat has succeeded; the caller may clear it */
    int64_t confirmed_before;
    struct held_record {
        int64_t offset;
        bool is_released;
    } held[SHARER_HELD_MAX];
    int held_count;
};

struct sharers {
    /* The caller sets these. */
    const char *addresses; /* of nodes, with commas between */
    const char *topic, *group;
    int32_t count;
    bool is_exact;          /* record_limit: a fetch may take a part of a record batch */
    int64_t released_every; /* offsets that are multiples of this are released at their first delivery; 0: none */

    int32_t partitions;
    uint8_t topic_id[16];
    struct sharer *members;
    struct receipts *receipts; /* by partition */
    int64_t setbacks;          /* fetches that ended in an error or a lost connection */
    int poller;
    int64_t due_us; /* no link is due before this */
    bool is_settled;
};

/* Returns when the group has settled and each member has sent its first fetch. The caller closes the group in any case. */
bool sharers_open(struct sharers *group);
/* Sends what is due, and takes the answers that come within a few milliseconds. Returns false after a message on stderr. */
bool sharers_turn(struct sharers *group);
/* The members leave. */
void sharers_close(struct sharers *group);
/* Finds a node that answers. */
bool sharers_find_node(const struct sharers *group, char address[RAW_ADDRESS_MAX]);

#endif
