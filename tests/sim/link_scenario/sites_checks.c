/* The invariants of sites.h. */
#include "common/checked.h"
#include "common/mem.h"
#include "common/str.h"
#include "proto/records/record_batch.h"
#include "tests/sim/link_scenario/sites.h"

/* ---- reading ---- */

/* There is one transactional producer at a time. */
static void take_site_batch(struct site_records *records, const struct record_batch *batch, int64_t *txn_start)
{
    struct record_iterator iterator;
    struct record record;
    struct txn_marker marker;
    CHECK(record_batch_next_offset(batch) <= SITE_OFFSETS_MAX);
    records->batches[batch->base_offset] = map_hash(0, batch->bytes);
    records->epoch = batch->partition_leader_epoch;
    if (record_batch_read_marker(batch, &marker))
        while (*txn_start < batch->base_offset) records->is_committed[(*txn_start)++] = !marker.is_abort;
    if (record_batch_is_control(batch)) return;
    CHECK_EQ(record_iterator_init(&iterator, batch, SIZE_MAX), ERR_OK);
    while (record_iterator_next(&iterator, &record)) {
        if (record.value.n > 0) CHECK(str_parse_i64(slice_make(record.value.p + 1, record.value.n - 2), &records->serials[record.offset]));
        records->values[record.key.p[0]] = records->serials[record.offset];
    }
    record_iterator_deinit(&iterator);
}

static struct replica_info site_replica(const struct fixture_node *node, enum site_log log)
{
    struct replica_info info = {.role = PARTITION_OFFLINE, .log_end = -1};
    const struct image_topic *topic =
        node && sim_node_is_running(node->host.node) ? fixture_topic(node->fixture, node->id, site_topic(log)) : NULL;
    if (topic)
        (void)replica_manager_info(replicas_with(node->broker, topic->id, site_partition(log)), topic->id, site_partition(log), &info);
    return info;
}

static bool try_site_read(struct fixture *f, const struct fixture_node *node, enum site_log log, struct site_records *records)
{
    struct fetch_request request;
    struct fetch_request_partitions wanted;
    struct replica_info info = site_replica(node, log);
    struct record_batch batch;
    if (info.log_end < 0) return false;
    CODEC_INIT(fetch_request, &request);
    CODEC_INIT(fetch_request_partitions, &wanted);
    memset(records, 0, sizeof *records);
    request.replica_id = DEBUGGING_CONSUMER;
    request.topics = &(struct fetch_request_topics){.topic = slice_str(site_topic(log)), .partitions = &wanted, .partitions_count = 1};
    request.topics_count = 1;
    wanted.partition = site_partition(log);
    wanted.partition_max_bytes = 1 << 19;
    records->start = records->end = info.log_start;
    for (int64_t txn_start = 0; records->end < info.log_end;) {
        wanted.fetch_offset = records->end;
        const struct fetch_response *response = site_request(f, node, API_FETCH, 12, &request);
        struct slice rest = response && response->responses_count ? response->responses->partitions->records : SLICE_NULL;
        if (rest.n == 0) return false;
        for (; record_batch_parse(rest, &batch) == ERR_OK; rest = slice_make(rest.p + batch.bytes.n, rest.n - batch.bytes.n)) {
            take_site_batch(records, &batch, &txn_start);
            records->end = record_batch_next_offset(&batch);
        }
    }
    return true;
}

struct site_records *site_read(struct sites *s, struct fixture *f, const struct fixture_node *node, enum site_log log)
{
    struct site_records *records = mem_alloc(sizeof *records);
    SITES_AWAIT(s, "N-STUCK", try_site_read(f, node ? node : site_leader(f, site_topic(log), site_partition(log)), log, records));
    return records;
}

static bool try_group_offset(struct fixture *f, int64_t *offset)
{
    struct offset_fetch_request_topics topic = {
        .name = SLICE_LITERAL("in"), .partition_indexes = &(int32_t){0}, .partition_indexes_count = 1};
    struct offset_fetch_request request = {.group_id = SLICE_LITERAL(SITE_GROUP), .topics = &topic, .topics_count = 1};
    if (!image_topic_by_name(site_image(f), SLICE_LITERAL("__consumer_offsets"))) return true;
    const struct offset_fetch_response *response = site_request(f, site_leader(f, "__consumer_offsets", 0), API_OFFSET_FETCH, 7, &request);
    if (!response || response->error_code || response->topics->partitions->error_code) return false;
    *offset = response->topics->partitions->committed_offset;
    return true;
}

int64_t site_group_offset(struct sites *s, struct fixture *f)
{
    int64_t offset = -1;
    SITES_AWAIT(s, "N-STUCK", try_group_offset(f, &offset));
    return offset;
}

Skiff__LinkedPartition sites_link_state(const struct sites *s, enum site_log log)
{
    const struct image_topic *topic = image_topic_by_name(site_image(s->standby), slice_str(site_topic(log)));
    Skiff__LinkedPartition state = {0};
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    const Skiff__LinkedTopic *linked = topic ? linked_topic_read(topic, &arena) : NULL;
    if (linked && (size_t)site_partition(log) < linked->n_partitions) state = *linked->partitions[site_partition(log)];
    if (topic) state.state = linked_state(linked, site_partition(log));
    arena_deinit(&arena);
    return state;
}

bool sites_are_level(const struct sites *s)
{
    for (enum site_log log = 0; log < SITE_LOGS; log++) {
        struct replica_info source = site_replica(site_leader(s->active, site_topic(log), site_partition(log)), log);
        if (source.role != PARTITION_LEADER || sites_link_state(s, log).state != LINK_COPYING) return false;
        for (int i = 0; i < SITE_NODES; i++) {
            struct replica_info copy = site_replica(&s->standby->nodes[i], log);
            if (copy.isr_count < SITE_NODES || copy.log_end != source.log_end || copy.last_stable_offset != source.log_end) return false;
        }
    }
    return true;
}

/* ---- invariants ---- */

static void check_replica_of_copy(struct sites *s, const struct fixture_node *node, enum site_log log, const struct site_records *source)
{
    struct site_records *copy = site_read(s, s->standby, node, log);
    if (copy->end > copy->start && copy->epoch >= site_replica(node, log).leader_epoch)
        sites_fail(s, "X-EPOCH", "log %d on %s has a batch of epoch %d", log, node->host.name, copy->epoch);
    for (int64_t offset = source->start; log != LOG_KEYED && offset < min_i64(source->end, copy->end); offset++)
        if (copy->batches[offset] != source->batches[offset])
            sites_fail(s, "X-COPY", "log %d on %s differs at offset %lld", log, node->host.name, (long long)offset);
    for (int key = 0; log == LOG_KEYED && key < SITE_KEYS; key++)
        if (copy->values[key] != source->values[key])
            sites_fail(s, "X-COPY", "key %d is %lld on %s, not %lld", key, (long long)copy->values[key], node->host.name,
                       (long long)source->values[key]);
    mem_free(copy);
}

void sites_check_copy(struct sites *s)
{
    for (enum site_log log = 0; log < SITE_LOGS; log++) {
        struct site_records *source = site_read(s, s->active, NULL, log);
        for (int i = 0; i < SITE_NODES; i++) check_replica_of_copy(s, &s->standby->nodes[i], log, source);
        mem_free(source);
    }
}

void sites_check_offsets(struct sites *s)
{
    int64_t done = site_group_offset(s, s->standby);
    for (enum site_log log = LOG_OUT_0; done > 0 && log <= LOG_OUT_1; log++) {
        struct site_records *output = site_read(s, s->standby, NULL, log);
        bool is_found = false;
        for (int64_t offset = 0; offset < output->end; offset++)
            is_found |= output->serials[offset] == done && output->is_committed[offset];
        if (!is_found)
            sites_fail(s, "X-OFFSETS", "the group is at %lld, but out-%d lacks that output", (long long)done, site_partition(log));
        mem_free(output);
    }
}

void sites_check_acked(struct sites *s, bool may_lack_tail)
{
    for (enum site_log log = LOG_IN_0; log < LOG_KEYED; log++) {
        struct site_records *copy = site_read(s, s->standby, NULL, log);
        int64_t end = may_lack_tail ? sites_link_state(s, log).offset : INT64_MAX;
        for (int64_t offset = 0; offset < SITE_OFFSETS_MAX; offset++) {
            if (offset >= end && copy->serials[offset]) sites_fail(s, "X-COPY", "in-%d has a record behind the link's end", log);
            if (offset >= end) s->acked[log][offset] = 0;
            if (s->acked[log][offset] && s->acked[log][offset] != copy->serials[offset])
                sites_fail(s, may_lack_tail ? "X-COPY" : "X-PROMOTE", "in-%d lacks the record that was acknowledged at offset %lld", log,
                           (long long)offset);
        }
        mem_free(copy);
    }
}

struct value_search {
    char text[32];
    bool is_found;
};

static void search_site_file(void *context, const char *path, struct slice bytes)
{
    struct value_search *search = context;
    if (!search->is_found && str_ends_with(path, ".log") && strstr(path, "/in-") && bytes.n > 0)
        search->is_found = memmem(bytes.p, bytes.n, search->text, strlen(search->text)) != NULL;
}

void sites_check_kept(const struct sites *s, const struct site_records *records)
{
    for (int64_t offset = records->start; offset < records->end; offset++) {
        struct value_search search = {.is_found = !records->serials[offset]};
        (void)site_value(records->serials[offset], search.text);
        for (int i = 0; i < SITE_NODES && !search.is_found; i++)
            sim_disk_each_file(s->standby->nodes[i].host.node, search_site_file, &search);
        if (!search.is_found) sites_fail(s, "X-KEEP", "the record that was at offset %lld is on no disk", (long long)offset);
    }
}
