/* See queues.h. */
#include "broker/coordinators/share/queues_internal.h"

#include "common/checked.h"
#include "common/mem.h"

struct share_connection {
    uint64_t tag;
    struct list sessions;
};

/* An entry counts for several if the group has a long id, of which its queue has a copy. */
static size_t entry_weight(const struct share_session *session) { return 1 + session->group.n / 512; }

static void drop_session_entry(struct share_session *session, struct session_entry *entry)
{
    if (entry->queue) {
        entry->queue->users--;
        queue_wake(entry->queue);
    }
    map_remove(&session->entries, share_target_key(&entry->target));
    session->queues->entry_count -= entry_weight(session);
    mem_free(entry);
}

/* The member keeps its records. */
static void destroy_share_session(struct share_session *session)
{
    struct queues *queues = session->queues;
    if (session->fetch) share_call_stop_fetching(session->fetch);
    MAP_FOR_EACH (&session->entries, struct session_entry, entry) drop_session_entry(session, entry);
    list_remove(&session->in_connection);
    if (list_is_empty(&session->connection->sessions)) mem_free(map_remove(&queues->connections, MAP_KEY(&session->connection->tag)));
    map_remove(&queues->sessions, writer_slice(&session->name));
    map_deinit(&session->entries);
    writer_deinit(&session->name);
    mem_free(session);
}

void share_session_close(struct share_session *session)
{
    MAP_FOR_EACH (&session->entries, const struct session_entry, entry)
        if (entry->queue && entry->queue->phase == QUEUE_SERVING) {
            queue_look_at_settings(entry->queue);
            share_window_release(&entry->queue->window, &entry->queue->rules, session->member, env_now_us(session->queues->env) / 1000);
        }
    destroy_share_session(session);
}

void queues_on_disconnect(struct queues *queues, uint64_t tag)
{
    for (const struct share_connection *connection; (connection = map_get(&queues->connections, MAP_KEY(&tag)));)
        share_session_close(CONTAINER_OF(list_first(&connection->sessions), struct share_session, in_connection));
}

void queues_end_waits(struct queues *queues)
{
    MAP_FOR_EACH (&queues->sessions, const struct share_session, session)
        if (session->fetch) share_call_stop_fetching(session->fetch);
}

/* ---- sharing the room ---- */

static size_t session_amount(const struct share_session *session, enum budget budget)
{
    return budget == BUDGET_SHARE_SESSIONS ? 1 : map_count(&session->entries) * entry_weight(session);
}

/* Looks at the sessions whose owners above `level` are those of `wanting`. If another owner at that level has more than the one of
 * `wanting` would have, returns its largest session. */
static struct share_session *session_of_larger_owner(const struct queues *queues, const uint64_t *wanting, size_t level, enum budget budget,
                                                     size_t wanted)
{
    struct owner_total {
        size_t amount;
        struct share_session *largest;
    } *totals = mem_calloc(map_count(&queues->sessions) + 1, sizeof *totals), *most = totals;
    LOCAL_MAP(owners, queues->seed);
    MAP_FOR_EACH (&queues->sessions, struct share_session, session) {
        if (memcmp(session->owners, wanting, level * sizeof *wanting) != 0) continue;
        struct owner_total *total = map_get(&owners, MAP_KEY(&session->owners[level]));
        if (!total) map_put(&owners, MAP_KEY(&session->owners[level]), total = &totals[map_count(&owners)]);
        total->amount += session_amount(session, budget);
        if (!total->largest || session_amount(session, budget) >= session_amount(total->largest, budget)) total->largest = session;
        if (total->amount > most->amount) most = total;
    }
    const struct owner_total *own = map_get(&owners, MAP_KEY(&wanting[level]));
    struct share_session *found = most->amount > (own ? own->amount : 0) + wanted ? most->largest : NULL;
    mem_free(totals);
    return found;
}

/* Closes a session of whoever has most, so that nobody can keep the others out. False: that is the one who wants more. */
static bool make_share_room(struct queues *queues, const uint64_t *wanting, struct slice group, enum budget budget, size_t wanted)
{
    struct share_session *other = NULL;
    for (size_t level = 0; !other && level < SHARE_OWNER_LEVELS; level++)
        other = session_of_larger_owner(queues, wanting, level, budget, wanted);
    if (other) group = other->group;
    budget_reached(env_budgets(queues->env), budget,
                   "this broker has %u share sessions with %zu partitions, and no room for more. A session of group %.*s is %s",
                   map_count(&queues->sessions), queues->entry_count, (int)min_size(group.n, CLIENT_ID_MAX), (const char *)group.p,
                   other ? "closed for one whose user, group or connection has less" : "refused");
    if (other) share_session_close(other);
    return other != NULL;
}

/* ---- requests ---- */

/* Takes over the name. */
static struct share_session *open_share_session(struct queues *queues, struct writer name, size_t group_size, const uint64_t *owners)
{
    uint64_t tag = owners[SHARE_OWNER_CONNECTION];
    struct share_connection *connection = map_get(&queues->connections, MAP_KEY(&tag));
    if (!connection) {
        connection = mem_alloc(sizeof *connection);
        connection->tag = tag;
        list_init(&connection->sessions);
        map_put(&queues->connections, MAP_KEY(&connection->tag), connection);
    }
    struct share_session *session = mem_alloc(sizeof *session);
    *session = (struct share_session){.queues = queues, .name = name, .epoch = 1, .connection = connection};
    memcpy(session->owners, owners, sizeof session->owners);
    struct slice bytes = writer_slice(&session->name);
    session->group = slice_make(bytes.p, group_size);
    session->member = map_hash(queues->seed, bytes);
    map_init(&session->entries, queues->seed);
    map_put(&queues->sessions, bytes, session);
    list_push_back(&connection->sessions, &session->in_connection);
    return session;
}

static enum kafka_error step_share_session(struct share_session *session, int32_t epoch)
{
    if (!session) return KAFKA_SHARE_SESSION_NOT_FOUND;
    if (epoch != SHARE_EPOCH_CLOSE && epoch != session->epoch) return KAFKA_INVALID_SHARE_SESSION_EPOCH;
    session->epoch = session->epoch == INT32_MAX ? 1 : session->epoch + 1;
    if (session->fetch) share_call_stop_fetching(session->fetch);
    return KAFKA_NONE;
}

struct share_session *share_session_enter(struct queues *queues, struct slice group, struct slice member, int32_t epoch,
                                          uint64_t connection, const char *principal, enum kafka_error *error)
{
    struct writer name;
    writer_init(&name, 96);
    writer_bytes(&name, group);
    writer_bytes(&name, member);
    writer_i32(&name, (int32_t)group.n);
    struct share_session *session = map_get(&queues->sessions, writer_slice(&name));
    *error = KAFKA_NONE;
    if (epoch == SHARE_EPOCH_OPEN) {
        const uint64_t owners[SHARE_OWNER_LEVELS] = {map_hash(queues->seed, slice_str(principal)), map_hash(queues->seed, group),
                                                     connection};
        if (session) destroy_share_session(session);
        if (map_count(&queues->sessions) < config_number(queues->options.config, CONFIG_GROUP_SHARE_MAX_SHARE_SESSIONS) ||
            make_share_room(queues, owners, group, BUDGET_SHARE_SESSIONS, 1))
            return open_share_session(queues, name, group.n, owners);
        *error = KAFKA_SHARE_SESSION_LIMIT_REACHED;
    } else
        *error = step_share_session(session, epoch);
    writer_deinit(&name);
    return *error ? NULL : session;
}

bool share_session_add(struct share_session *session, struct share_target target)
{
    struct queues *queues = session->queues;
    if (map_get(&session->entries, share_target_key(&target))) return true;
    size_t entries_max = config_budget(queues->options.config, BUDGET_SHARE_SESSION_ENTRIES);
    while (queues->entry_count + entry_weight(session) > entries_max)
        if (!make_share_room(queues, session->owners, session->group, BUDGET_SHARE_SESSION_ENTRIES, entry_weight(session))) return false;
    if (map_count(&queues->all) >= 2 * entries_max) return false; /* queues outlive their entries until their locks end */
    struct session_entry *entry = mem_alloc(sizeof *entry);
    *entry = (struct session_entry){.target = target, .must_tell = true};
    map_put(&session->entries, share_target_key(&entry->target), entry);
    queues->entry_count += entry_weight(session);
    return true;
}

void share_session_forget(struct share_session *session, struct share_target target)
{
    struct session_entry *entry = map_get(&session->entries, share_target_key(&target));
    if (entry) drop_session_entry(session, entry);
}

const struct map *share_session_entries(const struct share_session *session) { return &session->entries; }
