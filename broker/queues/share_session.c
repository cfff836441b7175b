/* See queues.h. */
#include "broker/queues/queues_internal.h"

#include "common/mem.h"

#define SESSION_ENTRIES_MAX 100000 /* of all sessions; each may have a queue */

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
            share_window_release(&entry->queue->window, &entry->queue->rules, session->member);
        }
    destroy_share_session(session);
}

void queues_on_disconnect(struct queues *queues, uint64_t tag)
{
    for (const struct share_connection *connection; (connection = map_get(&queues->connections, MAP_KEY(&tag)));)
        share_session_close(CONTAINER_OF(list_first(&connection->sessions), struct share_session, in_connection));
}

/* Takes over the name. */
static struct share_session *open_share_session(struct queues *queues, struct writer name, size_t group_size, uint64_t tag)
{
    struct share_connection *connection = map_get(&queues->connections, MAP_KEY(&tag));
    if (!connection) {
        connection = mem_alloc(sizeof *connection);
        connection->tag = tag;
        list_init(&connection->sessions);
        map_put(&queues->connections, MAP_KEY(&connection->tag), connection);
    }
    struct share_session *session = mem_alloc(sizeof *session);
    *session = (struct share_session){.queues = queues, .name = name, .epoch = 1, .connection = connection};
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
                                          uint64_t connection, enum kafka_error *error)
{
    struct writer name;
    writer_init(&name, 96);
    writer_bytes(&name, group);
    writer_bytes(&name, member);
    writer_i32(&name, (int32_t)group.n);
    struct share_session *session = map_get(&queues->sessions, writer_slice(&name));
    *error = KAFKA_NONE;
    if (epoch == SHARE_EPOCH_OPEN) {
        if (session) destroy_share_session(session);
        if (map_count(&queues->sessions) < config_number(queues->options.config, CONFIG_GROUP_SHARE_MAX_SHARE_SESSIONS))
            return open_share_session(queues, name, group.n, connection);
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
    if (queues->entry_count + entry_weight(session) > SESSION_ENTRIES_MAX || map_count(&queues->all) >= 2 * SESSION_ENTRIES_MAX)
        return false;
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
