#include "proto/net/request_memory.h"

#include "common/assert.h"
#include "common/mem.h"
#include "proto/net/connection_internal.h"

/* ---- accounts ------------------------------------------------------------------------------------------------------ */

static struct memory_account *open_account(struct request_memory *memory, uint64_t sender)
{
    struct memory_account *account = map_get(&memory->accounts, MAP_KEY(&sender));
    if (account) return account;
    account = mem_alloc(sizeof *account);
    account->memory = memory;
    account->sender = sender;
    list_init(&account->waiting);
    map_put(&memory->accounts, MAP_KEY(&account->sender), account);
    return account;
}

static void close_account_if_unused(struct memory_account *account)
{
    struct request_memory *memory = account->memory;
    if (account == &memory->overdraft || account->used > 0 || !list_is_empty(&account->waiting)) return;
    mem_free(map_remove(&memory->accounts, MAP_KEY(&account->sender)));
}

static void add_to_account(struct memory_account *account, int64_t bytes)
{
    account->used += bytes;
    account->memory->used += bytes;
    ASSERT(account->used >= account->held_by_waiting && account->memory->used >= account->used);
}

/* ---- what fits ----------------------------------------------------------------------------------------------------- */

static int64_t share_of_sender(const struct request_memory *memory) { return memory->limit / 4 * 3; }

static bool fits_share(const struct memory_account *account, int64_t bytes)
{
    return account->used + bytes <= share_of_sender(account->memory);
}

static bool fits_budget(const struct memory_account *account, int64_t bytes)
{
    const struct request_memory *memory = account->memory;
    return fits_share(account, bytes) && memory->used - memory->overdraft.used + bytes <= memory->limit;
}

/* A sender that holds much does not get the overdraft as well, which the large frames of others need. */
static bool may_overdraw(const struct memory_account *account)
{
    return account->used - account->held_by_waiting <= share_of_sender(account->memory) / 2;
}

static bool take_overdraft(struct request_memory *memory, const struct connection *connection)
{
    size_t bytes = (size_t)connection->assembler.frame_size;
    if (memory->overdraft.used > 0 || !may_overdraw(connection->account)) return false;
    if (!memory->large_claim.shared || connection->assembler.frame_size <= memory->limit) return true;
    if (!shared_claim_take(&memory->large_claim, bytes, memory->large_bytes_max)) return false;
    memory->large_bytes = bytes;
    return true;
}

/* ---- waiting ------------------------------------------------------------------------------------------------------- */

size_t memory_next_waiting(const struct request_memory *memory, struct connection *next[static MEMORY_SENDERS_PASSED_MAX])
{
    size_t count = 0;
    LIST_FOR_EACH (&memory->turns, turn) {
        const struct memory_account *account = CONTAINER_OF(turn, struct memory_account, turn);
        next[count++] = CONTAINER_OF(list_first(&account->waiting), struct connection, waiting_node);
        if (count == MEMORY_SENDERS_PASSED_MAX) break;
    }
    return count;
}

static void begin_memory_wait(struct connection *connection)
{
    struct memory_account *account = connection->account;
    /* The connection gets all that its frame still needs at once. Otherwise it could wait again for each piece, and hold more each time. */
    connection->wanted = connection->assembler.frame_size - connection->charged;
    account->held_by_waiting += connection->charged;
    if (list_is_empty(&account->waiting)) list_push_back(&account->memory->turns, &account->turn);
    list_push_back(&account->waiting, &connection->waiting_node);
    env_mark(connection->server->env, "connection: request memory is used up");
}

static void end_memory_wait(struct connection *connection)
{
    struct memory_account *account = connection->account;
    list_remove(&connection->waiting_node);
    account->held_by_waiting -= connection->charged;
    if (list_is_empty(&account->waiting)) list_remove(&account->turn);
}

static struct connection *next_to_serve(struct request_memory *memory)
{
    struct connection *next[MEMORY_SENDERS_PASSED_MAX];
    for (size_t i = 0, count = memory_next_waiting(memory, next); i < count; i++)
        if (fits_budget(next[i]->account, next[i]->wanted) || take_overdraft(memory, next[i])) return next[i];
    return NULL;
}

static void grant_whole_frame(struct connection *connection)
{
    struct memory_account *account = connection->account;
    struct request_memory *memory = account->memory;
    end_memory_wait(connection);
    if (!fits_budget(account, connection->wanted)) connection->account = &memory->overdraft;
    add_to_account(account, -connection->charged);
    connection->charged += connection->wanted;
    connection->wanted = 0;
    add_to_account(connection->account, connection->charged);
    if (list_is_linked(&account->turn)) {
        list_remove(&account->turn);
        list_push_back(&memory->turns, &account->turn);
    }
    close_account_if_unused(account);
}

static void serve_waiting(struct request_memory *memory)
{
    for (struct connection *connection = NULL; (connection = next_to_serve(memory));) {
        grant_whole_frame(connection);
        connection->frame_started_us = env_now_us(connection->server->env); /* the wait does not make its frame a slow one */
        memory->on_granted(connection);
    }
}

/* ---- charges ------------------------------------------------------------------------------------------------------- */

bool memory_charge(struct connection *connection, uint64_t sender, int64_t capacity)
{
    int64_t bytes = capacity - connection->charged;
    ASSERT(!list_is_linked(&connection->waiting_node));
    if (bytes <= 0) return true; /* granted while it waited */
    if (!connection->account) connection->account = open_account(connection->memory, sender);
    if (list_is_empty(&connection->memory->turns) && fits_budget(connection->account, bytes)) {
        add_to_account(connection->account, bytes);
        connection->charged = capacity;
        return true;
    }
    begin_memory_wait(connection);
    serve_waiting(connection->memory);
    return !list_is_linked(&connection->waiting_node);
}

static void give_back_to_account(struct memory_account *account, int64_t bytes)
{
    struct request_memory *memory = account->memory;
    add_to_account(account, -bytes);
    if (account == &memory->overdraft && memory->large_bytes > 0) {
        shared_claim_give_back(&memory->large_claim, memory->large_bytes);
        memory->large_bytes = 0;
    }
    close_account_if_unused(account);
    serve_waiting(memory);
}

void memory_release(struct memory_account *account, int64_t bytes)
{
    if (bytes > 0) give_back_to_account(account, bytes);
}

void memory_abandon(struct connection *connection)
{
    struct memory_account *account = connection->account;
    int64_t charged = connection->charged;
    if (!account) return;
    if (list_is_linked(&connection->waiting_node)) end_memory_wait(connection);
    connection->account = NULL;
    connection->charged = 0;
    give_back_to_account(account, charged);
}

bool memory_keeps_shards_waiting(const struct connection *connection)
{
    const struct request_memory *memory = connection->memory;
    return connection->account == &memory->overdraft && memory->large_bytes > 0 && shared_claim_keeps_others_waiting(&memory->large_claim);
}

bool memory_is_in_the_way(const struct connection *holder, const struct connection *waiting)
{
    const struct memory_account *account = waiting->account;
    if (holder->memory != account->memory || holder->charged == 0 || list_is_linked(&holder->waiting_node)) return false;
    if (holder->account == &account->memory->overdraft) return may_overdraw(account);
    return holder->account == account || fits_share(account, waiting->wanted);
}

/* ---- life ---------------------------------------------------------------------------------------------------------- */

void memory_init(struct request_memory *memory, int64_t limit, void (*on_granted)(struct connection *connection))
{
    *memory = (struct request_memory){.limit = limit, .on_granted = on_granted, .overdraft.memory = memory};
    map_init(&memory->accounts, 0);
    list_init(&memory->turns);
}

static void on_large_frame_retry(struct shared_claim *claim) { serve_waiting(CONTAINER_OF(claim, struct request_memory, large_claim)); }

void memory_divide(struct request_memory *memory, int64_t count, struct shared_bytes *shared, size_t frame_bytes_max, struct env *env)
{
    memory->limit /= count;
    memory->large_bytes_max = frame_bytes_max;
    if (count > 1) shared_claim_init(&memory->large_claim, shared, env, on_large_frame_retry);
}

void memory_deinit(struct request_memory *memory)
{
    if (memory->large_claim.shared) shared_claim_deinit(&memory->large_claim);
    ASSERT(memory->used == 0 && map_count(&memory->accounts) == 0);
    map_deinit(&memory->accounts);
}
