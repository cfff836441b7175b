/* Finds the topics that match the regular expressions of consumer groups. See consumer_steps.h.
 *
 * A scan tries one expression on every topic of the cluster. That can take seconds, so the expressions of a shard stand in line, and the
 * first one gets a share of work in each period. In a small cluster a scan ends within the heartbeat that began it. */
#include "broker/coordinators/groups/core/consumer/consumer_steps.h"

#include "common/array.h"
#include "common/mem.h"
#include "common/pattern.h"

#define SCAN_PERIOD_MS      4
#define SCAN_STEPS          200000 /* of the matcher in a period: about a millisecond */
#define SCAN_STEPS_OF_TOPIC 20     /* what it costs to get a name, and to keep it */

/* That of the first regex in the line. */
struct regex_scan {
    struct pattern *pattern; /* NULL: an expression from the log that cannot be compiled; it finds no new topics */
    int64_t names_version;
    uint32_t position;
    struct arena arena; /* the bytes of the names */
    struct slice *names;
    int32_t count, capacity;
};

struct consumer_regex *consumer_regex_of(const struct consumer_member *member)
{
    return member->profile.regex.n ? map_get(&member->group->consumer->regexes, member->profile.regex) : NULL;
}

void consumer_regex_release(struct group_shard *shard, struct group *group, struct slice text)
{
    const struct consumer_regex *regex = map_get(&group->consumer->regexes, text);
    if (regex && regex->member_count == 0) consumer_write(shard, group, CONSUMER_RECORD_REGEX, text, SLICE_NULL);
}

void consumer_regex_cancel(struct group_shard *shard, struct consumer_regex *regex)
{
    struct regex_scan *scan = shard->scans.running;
    if (!list_is_linked(&regex->in_line)) return;
    if (scan && list_first(&shard->scans.line) == &regex->in_line) {
        pattern_destroy(scan->pattern);
        arena_deinit(&scan->arena);
        mem_free(scan->names);
        mem_free(scan);
        shard->scans.running = NULL;
    }
    list_remove(&regex->in_line);
    if (list_is_empty(&shard->scans.line)) timer_cancel(shard, &shard->scans.timer);
}

static void begin_regex_scan(struct group_shard *shard, const struct consumer_regex *regex)
{
    char reason[PATTERN_REASON_MAX];
    struct regex_scan *scan = mem_alloc(sizeof *scan);
    scan->pattern = pattern_create(regex->text, reason);
    scan->names_version = shard->config->cluster->names_version;
    arena_init(&scan->arena, SIZE_MAX);
    shard->scans.running = scan;
    shard->scans.steps += SCAN_STEPS_OF_TOPIC * (regex->text.n + (scan->pattern ? pattern_size(scan->pattern) : 0));
}

static void keep_matched_name(struct regex_scan *scan, struct slice name)
{
    ARRAY_GROW(scan->names, scan->count, scan->capacity, 16);
    scan->names[scan->count++] = arena_copy(&scan->arena, name);
}

static bool may_match_topic(const struct group_cluster *cluster, const struct consumer_regex *regex, struct slice topic)
{
    return regex->subscriber.n == 0 || cluster->may_see(cluster, regex->subscriber, topic);
}

/* Returns false if the period's share is used up before the last topic. */
static bool match_more_topics(struct group_shard *shard, const struct consumer_regex *regex, struct regex_scan *scan)
{
    const struct group_cluster *cluster = shard->config->cluster;
    while (shard->scans.steps < SCAN_STEPS) {
        struct known_topic topic;
        if (!scan->pattern || !cluster->next_topic(cluster, &scan->position, &topic)) return true;
        uint64_t before = pattern_steps(scan->pattern);
        if (pattern_matches(scan->pattern, topic.name) && may_match_topic(cluster, regex, topic.name)) keep_matched_name(scan, topic.name);
        shard->scans.steps += SCAN_STEPS_OF_TOPIC + pattern_steps(scan->pattern) - before;
    }
    return false;
}

/* A scan may miss topics while others come or go. Without this, members would lose those until the next scan. */
static void keep_earlier_matches(const struct group_cluster *cluster, const struct consumer_regex *regex, struct regex_scan *scan)
{
    struct known_topic topic;
    if (scan->pattern && scan->names_version == cluster->names_version) return;
    for (int32_t i = 0; i < regex->topics.count; i++)
        if (cluster->topic_by_name(cluster, regex->topics.items[i], &topic) && may_match_topic(cluster, regex, topic.name))
            keep_matched_name(scan, topic.name);
}

static void end_regex_scan(struct group_shard *shard, struct consumer_regex *regex, struct regex_scan *scan)
{
    keep_earlier_matches(shard->config->cluster, regex, scan);
    struct name_set topics = name_set_make(scan->names, scan->count);
    bool is_changed = !name_set_equal(&topics, &regex->topics);
    regex->is_too_wide = (is_changed || slice_is_null(regex->bytes)) &&
                         (!consumer_has_room_for_topics(regex->group, &topics) || !consumer_write_regex(shard, regex, &topics));
    if (is_changed && !regex->is_too_wide) {
        consumer_remember(shard, regex->group, REBALANCE_TOPICS_CHANGED, NULL);
        consumer_raise_epoch(shard, regex->group);
    }
    regex->names_version = scan->names_version;
    name_set_deinit(&topics);
}

/* Works on the first regex in the line, and returns whether it has left the line. A result that cannot be written now is dropped: the
 * next heartbeat asks for it again. */
static bool scan_first_regex(struct group_shard *shard, struct consumer_regex *regex)
{
    if (shard->now_ms >= shard->scans.period_end_ms) {
        /* One name can cost fifty shares. The next periods pay for it. */
        uint64_t paid = SCAN_STEPS * (uint64_t)(1 + (shard->now_ms - shard->scans.period_end_ms) / SCAN_PERIOD_MS);
        shard->scans.period_end_ms = shard->now_ms + SCAN_PERIOD_MS;
        shard->scans.steps = shard->scans.steps > paid ? shard->scans.steps - paid : 0;
    }
    if (shard->scans.steps >= SCAN_STEPS) return false;
    if (!shard->scans.running) begin_regex_scan(shard, regex);
    if (!match_more_topics(shard, regex, shard->scans.running)) return false;
    if (!regex->group->consumer->is_downgrading && !shard_is_exhausted(shard)) end_regex_scan(shard, regex, shard->scans.running);
    consumer_regex_cancel(shard, regex);
    return true;
}

void consumer_regex_refresh(struct group_shard *shard, struct consumer_regex *regex, struct slice subscriber)
{
    if (regex->names_version == shard->config->cluster->names_version || list_is_linked(&regex->in_line)) return;
    bool is_first = list_is_empty(&shard->scans.line);
    text_free(regex->subscriber);
    regex->subscriber = subscriber.n ? text_copy(subscriber) : SLICE_NULL;
    list_push_back(&shard->scans.line, &regex->in_line);
    if (is_first && !scan_first_regex(shard, regex)) timer_set(shard, &shard->scans.timer, SCAN_PERIOD_MS);
}

void on_regex_timer(struct group_shard *shard, struct group_timer *timer)
{
    struct list_node *node = NULL;
    while ((node = list_first(&shard->scans.line))) {
        struct consumer_regex *regex = CONTAINER_OF(node, struct consumer_regex, in_line);
        if (!scan_first_regex(shard, regex)) {
            timer_set(shard, timer, SCAN_PERIOD_MS);
            return;
        }
        consumer_flush(shard, regex->group);
    }
}
