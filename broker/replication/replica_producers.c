#include "broker/replication/replica_internal.h"
#include "common/checked.h"

#define PRODUCER_BYTES      (sizeof(struct producer) + (2 * sizeof(struct map_entry))) /* with its part of the log's map */
#define EARLY_FROM_PERCENT  90
#define EARLY_EXPIRATION_MS 3600000 /* far longer than a transaction's requests stay under way */
#define COUNT_PERIOD_US     10000000

/* NULL while another thread may work on its producers. */
static struct plog *log_with_producers(const struct replica *replica)
{
    struct plog *log = replica_used_log(replica);
    return log && replica->partition.role != PARTITION_OFFLINE && !plog_is_busy(log) ? log : NULL;
}

static void add_producers_of_log(const struct replica *replica, void *count)
{
    const struct plog *log = log_with_producers(replica);
    if (log) *(size_t *)count += producer_state_count(plog_producers(log));
}

static void expire_producers_of_log(const struct replica *replica, void *transactional_ms)
{
    struct plog *log = log_with_producers(replica);
    if (log) plog_expire_producers(log, *(int64_t *)transactional_ms);
}

static size_t count_producers_of_logs(const struct replica_manager *m)
{
    size_t count = 0;
    replica_table_visit(m->table, add_producers_of_log, &count);
    return count;
}

static int32_t percent_of_producer_budget(const struct replica_manager *m, size_t count, bool with_share)
{
    if (with_share) count = max_size(count, min_size(m->producers.lead, count) * 4 / 3);
    return (int32_t)min_size(count * PRODUCER_BYTES * 100 / replica_budget(m, BUDGET_PRODUCER_BYTES), INT32_MAX);
}

int32_t replica_manager_producers_percent(const struct replica_manager *m)
{
    return percent_of_producer_budget(m, count_producers_of_logs(m), true);
}

static void recount_producers(struct replica_manager *m)
{
    m->producers.count = count_producers_of_logs(m);
    m->producers.lead = min_size(m->producers.lead, m->producers.count);
    m->producers.next_count_us = env_now_us(m->env) + COUNT_PERIOD_US;
}

void replica_producers_sweep(struct replica_manager *m)
{
    int64_t transactional_ms = replica_manager_producers_percent(m) >= EARLY_FROM_PERCENT ? EARLY_EXPIRATION_MS : INT64_MAX;
    replica_table_visit(m->table, expire_producers_of_log, &transactional_ms);
    recount_producers(m);
}

static void count_new_producer(struct producer_census *census, uint64_t user)
{
    census->count++;
    if (census->lead == 0) census->largest_user = user;
    census->lead = user == census->largest_user ? census->lead + 1 : census->lead - 1;
}

bool replica_producers_admit(struct replica_manager *m, uint64_t user)
{
    if (env_now_us(m->env) >= m->producers.next_count_us)
        (replica_manager_producers_percent(m) >= EARLY_FROM_PERCENT ? replica_producers_sweep : recount_producers)(m);
    if (percent_of_producer_budget(m, m->producers.count, user == m->producers.largest_user) < 100) {
        count_new_producer(&m->producers, user);
        return true;
    }
    budget_reached(env_budgets(m->env), BUDGET_PRODUCER_BYTES, "the logs remember %zu producers. " NO_ROOM_FOR_PRODUCERS,
                   m->producers.count);
    return false;
}
