/* Finds out which producer ids no transaction coordinator knows. A partition has no transactional id that would tell whom to ask, so
 * ListTransactions goes to all leaders of __transaction_state.
 *
 * An empty answer proves nothing by itself: that broker may not know yet that it leads a partition, or no longer lead it. So each answer
 * names the offices that it covers, which are loaded and under the broker's lease. A search is *complete* if these are all partitions of
 * the topic, each in the leader epoch that this broker knows when the search ends.
 *
 * One owner thread: the broker's. */
#ifndef SKIFF_BROKER_COORDINATORS_TRANSACTIONS_PRODUCER_SEARCH_H
#define SKIFF_BROKER_COORDINATORS_TRANSACTIONS_PRODUCER_SEARCH_H

#include "broker/cluster/peers.h"
#include "broker/coordinators/runtime/coordinator_shell.h"
#include "proto/codec.h"

struct producer_search;

/* Takes over `ids`, a block of mem_alloc() with at least one. done() comes once, and never inside this call. Returns NULL if no broker can
 * be asked. */
struct producer_search *producer_search_start(const struct image *image, struct peers *peers, int64_t *ids, size_t count,
                                              void (*done)(void *user, int64_t now_us), void *user);
/* At any time, also inside done(). Does nothing with NULL. */
void producer_search_destroy(struct producer_search *search);

enum producer_finding {
    PRODUCER_UNDECIDED, /* the search was not complete */
    PRODUCER_COORDINATED,
    PRODUCER_ORPHANED,
};
/* Inside done(). */
enum producer_finding producer_search_finding(const struct producer_search *search, int64_t producer_id);

/* The other side: names the offices in an answer that has no error. */
void producer_search_name_offices(const struct coordinator_shell *shell, struct arena *arena, struct list_transactions_response *response);

#endif
