/* Opens and closes offices as the leaders change, and finds the office for a request. See coordinator_shell.h. */
#include "broker/coordinators/runtime/shell_internal.h"

#include "common/assert.h"
#include "common/mem.h"

/* ---- taking office and leaving it ---- */

static void on_office_deadline(struct env_timer *timer, int64_t now_us)
{
    struct office *office = CONTAINER_OF(timer, struct office, deadline);
    office->shell->binding->tick(office, now_us);
}

void office_wake_at(struct office *office, int64_t deadline_ms)
{
    if (deadline_ms > INT64_MAX / 1000)
        env_timer_clear(office->shell->env, &office->deadline);
    else
        env_timer_set(office->shell->env, &office->deadline, deadline_ms * 1000);
}

static void take_coordinator_office(struct coordinator_shell *shell, const struct image_topic *topic, int32_t partition, int64_t now_us)
{
    struct office *office = mem_alloc(sizeof *office);
    office->shell = shell;
    office->core = mem_alloc(shell->binding->core_size);
    office->topic_id = topic->id;
    office->partition = partition;
    office->leader_epoch = topic->partitions[partition].leader_epoch;
    env_timer_init(&office->deadline, on_office_deadline);
    shell->offices[partition] = office;
    office_begin_storing(office);
    office_begin_loading(office, now_us);
}

/* The office is taken off the table first: an answer that close() gives may bring the next request at once. */
static void leave_coordinator_office(struct office *office, int64_t now_us)
{
    struct coordinator_shell *shell = office->shell;
    shell->offices[office->partition] = NULL;
    office->is_serving = false;
    shell->binding->close(office, now_us);
    env_timer_clear(shell->env, &office->deadline);
    office_end_loading(office);
    office_end_storing(office, now_us);
    mem_free(office->core);
    mem_free(office);
}

bool shell_leads(const struct coordinator_shell *shell, const struct image_topic *topic, int32_t partition)
{
    return topic && partition >= 0 && partition < topic->partition_count && topic->partitions[partition].leader == shell->node_id &&
           replica_share_has(replica_manager_share(shell->replicas), topic->id, partition);
}

static bool is_led_here(const struct coordinator_shell *shell, const struct image_topic *topic, int32_t partition)
{
    return !shell->is_stopped && shell_leads(shell, topic, partition);
}

static bool is_same_office(const struct office *office, const struct image_topic *topic)
{
    return uuid_equal(office->topic_id, topic->id) && office->leader_epoch == topic->partitions[office->partition].leader_epoch;
}

static void grow_coordinator(struct coordinator_shell *shell, int32_t count)
{
    size_t before = (size_t)shell->partition_count, more = (size_t)count - before;
    shell->offices = mem_realloc(shell->offices, (size_t)count, sizeof(*shell->offices));
    shell->handovers = mem_realloc(shell->handovers, (size_t)count, sizeof(*shell->handovers));
    memset(shell->offices + before, 0, more * sizeof(*shell->offices));
    memset(shell->handovers + before, 0, more * sizeof(*shell->handovers));
    shell->partition_count = count;
}

static void note_handovers(struct coordinator_shell *shell, const struct image_delta *delta, int64_t now_us)
{
    for (uint32_t i = 0; i < delta->partition_count; i++) {
        const struct partition_change *change = &delta->partitions[i];
        if (strcmp(change->topic->name, shell->binding->topic) == 0)
            handover_on_change(&shell->handovers[change->partition], shell->image, shell->node_id, change, now_us);
    }
}

static void look_at_leaders(struct coordinator_shell *shell, const struct image_delta *delta, int64_t now_us)
{
    const struct image_topic *topic = shell_topic(shell);
    if (topic && topic->partition_count > shell->partition_count) grow_coordinator(shell, topic->partition_count);
    if (delta) note_handovers(shell, delta, now_us);
    for (int32_t p = 0; p < shell->partition_count; p++) {
        bool is_here = is_led_here(shell, topic, p);
        if (shell->offices[p] && !(is_here && is_same_office(shell->offices[p], topic)))
            leave_coordinator_office(shell->offices[p], now_us);
        if (is_here && !shell->offices[p]) take_coordinator_office(shell, topic, p, now_us);
    }
}

static bool touches_own_topic(const struct coordinator_shell *shell, const struct image_delta *delta)
{
    const char *last = NULL;
    for (uint32_t i = 0; i < delta->partition_count; i++) {
        const char *name = delta->partitions[i].topic->name;
        if (name != last && strcmp(name, shell->binding->topic) == 0) return true;
        last = name;
    }
    for (uint32_t i = 0; i < delta->topics_removed.count; i++)
        if (strcmp(delta->topics_removed.items[i]->name, shell->binding->topic) == 0) return true;
    return false;
}

/* ---- life ---- */

void shell_init(struct coordinator_shell *shell) { shell_init_stores(shell); }

void shell_apply(struct coordinator_shell *shell, const struct image_delta *delta, int64_t now_us)
{
    for (int32_t p = 0; delta->brokers.count > 0 && p < shell->partition_count; p++)
        handover_on_brokers(&shell->handovers[p], shell->image);
    if (touches_own_topic(shell, delta)) look_at_leaders(shell, delta, now_us);
}

void shell_stop(struct coordinator_shell *shell, int64_t now_us)
{
    shell->is_stopped = true;
    look_at_leaders(shell, NULL, now_us);
}

void shell_deinit(struct coordinator_shell *shell)
{
    for (int32_t p = 0; p < shell->partition_count; p++) ASSERT(shell->offices[p] == NULL);
    shell_deinit_stores(shell);
    mem_free(shell->offices);
    mem_free(shell->handovers);
}

/* ---- finding an office ---- */

static uint32_t next_code_point(struct slice text, size_t *at)
{
    static const uint8_t lead_bits[] = {0x7f, 0x1f, 0x0f, 0x07};
    uint8_t lead = text.p[(*at)++];
    int more = lead >= 0xf0 ? 3 : lead >= 0xe0 ? 2 : lead >= 0xc0 ? 1 : 0;
    uint32_t code = lead & lead_bits[more];
    for (; more > 0 && *at < text.n; more--) code = code << 6 | (text.p[(*at)++] & 0x3f);
    return code;
}

int32_t java_string_hash(struct slice text)
{
    uint32_t hash = 0;
    for (size_t at = 0; at < text.n;) {
        uint32_t code = text.p[at] < 0x80 ? text.p[at++] : next_code_point(text, &at);
        if (code >= 0x10000) {
            hash = 31 * hash + (0xd800 + ((code - 0x10000) >> 10));
            code = 0xdc00 + ((code - 0x10000) & 0x3ff);
        }
        hash = 31 * hash + code;
    }
    return (int32_t)hash;
}

int32_t partition_of_hash(const struct image_topic *topic, int32_t hash)
{
    return (hash == INT32_MIN ? 0 : hash < 0 ? -hash : hash) % topic->partition_count;
}

int32_t partition_of_key(const struct image_topic *topic, struct slice key) { return partition_of_hash(topic, java_string_hash(key)); }

enum kafka_error shell_partition_of(const struct coordinator_shell *shell, struct slice key, int32_t *partition)
{
    const struct image_topic *topic = shell_topic(shell);
    if (!topic) return KAFKA_COORDINATOR_NOT_AVAILABLE;
    *partition = partition_of_key(topic, key);
    return KAFKA_NONE;
}

/* A broker whose metadata log hangs has no lease, and may have been replaced. Its load then never ends, and COORDINATOR_LOAD_IN_PROGRESS
 * would keep clients here. A broker that has just started gets a session's time for its first lease. */
static enum kafka_error error_while_loading(const struct office *office)
{
    const struct coordinator_shell *shell = office->shell;
    int64_t session_us = controller_channel_lease(shell->controller)->session_timeout_us;
    bool is_late = session_us > 0 && env_now_us(shell->env) - office->began_us > session_us;
    return is_late && !shell_holds_lease(shell) ? KAFKA_NOT_COORDINATOR : KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
}

struct office *shell_office_at(const struct coordinator_shell *shell, int32_t partition, enum kafka_error *error)
{
    struct office *office = partition >= 0 && partition < shell->partition_count ? shell->offices[partition] : NULL;
    *error = !office ? KAFKA_NOT_COORDINATOR : office->is_serving ? KAFKA_NONE : error_while_loading(office);
    return *error ? NULL : office;
}

struct office *shell_office_of(const struct coordinator_shell *shell, struct slice key, enum kafka_error *error)
{
    int32_t partition = -1;
    (void)shell_partition_of(shell, key, &partition);
    return shell_office_at(shell, partition, error);
}

struct office *shell_next_office(const struct coordinator_shell *shell, uint32_t *position)
{
    while (*position < (uint32_t)shell->partition_count) {
        struct office *office = shell->offices[(*position)++];
        if (office && office->is_serving) return office;
    }
    return NULL;
}

bool shell_holds_lease(const struct coordinator_shell *shell) { return controller_channel_holds_lease(shell->controller); }

enum kafka_error shell_check_all(const struct coordinator_shell *shell)
{
    for (int32_t p = 0; p < shell->partition_count; p++) {
        if (!shell->offices[p]) continue;
        if (!shell->offices[p]->is_serving) return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
        if (!shell_holds_lease(shell)) return KAFKA_COORDINATOR_NOT_AVAILABLE;
    }
    return KAFKA_NONE;
}
